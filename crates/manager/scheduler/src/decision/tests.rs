mod causes;

use super::*;
use crate::PlanOptions;

const WEB: &str = "<primitive id='web' class='ocf' provider='pacemaker' type='Dummy'/>";

/// `last` has the task, exit status and execution status of the last operation on n1 and on n2.
fn cib(resources: &str, last: [(&str, i32, i32); 2]) -> String {
    let state = |n: usize| {
        let (task, rc, status) = last[n - 1];
        let (expected, call) =
            (if task == "monitor" { 7 } else { 0 }, if status < 0 { -1 } else { 5 });
        format!(
            "<node_state id='{n}' uname='n{n}' in_ccm='true' crmd='online' join='member' \
             expected='member'><lrm><lrm_resources><lrm_resource id='web' class='ocf' \
             provider='pacemaker' type='Dummy'><lrm_rsc_op id='web_last_0' operation='{task}' \
             operation_key='web_{task}_0' transition-key='1:1:{expected}:x' call-id='{call}' \
             rc-code='{rc}' op-status='{status}' interval='0' migrate_source='n1' \
             migrate_target='n2'/></lrm_resource></lrm_resources></lrm></node_state>"
        )
    };
    format!(
        "<cib validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='2'><configuration><crm_config/>\
         <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>{resources}\
         <primitive id='power' class='stonith' type='fence_dummy'/></resources><constraints/>\
         </configuration><status>{}{}</status></cib>",
        state(1),
        state(2)
    )
}

fn plan(cib: &str) -> (Plan, Decision) {
    let cib = Arc::new(xml::parse(cib).unwrap());
    let input = Input { now: 1000, trace: true, ..Input::default() };
    let plan = crate::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
    let decision = Decision::of(&plan, &cib);
    (plan, decision)
}

#[test]
fn only_results_of_agents_show_that_a_resource_runs_twice() {
    let (started, found) = (("start", 0, 0), ("monitor", 0, 0));
    let (_, decision) = plan(&cib(WEB, [started, found]));
    assert_eq!(decision.twice, [("web".into(), vec!["n1".into(), "n2".into()])]);
    assert!(decision.steps[0].reason.as_ref().unwrap().ends_with("it runs on n1 and n2"));
    for (resources, last) in [
        (&*format!("<clone id='all'>{WEB}</clone>"), [started, found]),
        (WEB, [started, ("monitor", 1, 0)]),
        (WEB, [started, ("monitor", 1, 2)]),
        (WEB, [("migrate_to", 193, -1), found]),
        (WEB, [("migrate_to", 0, 0), found]),
        (WEB, [("migrate_to", 0, 0), ("migrate_from", 0, 0)]),
        (WEB, [("migrate_to", 1, 0), ("monitor", 7, 0)]),
    ] {
        assert_eq!(plan(&cib(resources, last)).1.twice, [], "{resources} {last:?}");
    }
}

#[test]
fn more_promoted_instances_than_allowed_run_twice() {
    let clone = |max: u32| {
        format!(
            "<clone id='all'><meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/>\
             <nvpair id='x' name='promoted-max' value='{max}'/></meta_attributes>{WEB}</clone>"
        )
    };
    let (promoted, found) = (("promote", 0, 0), ("monitor", 8, 0));
    for (max, last, count) in
        [(1, [promoted, found], 1), (2, [promoted, found], 0), (1, [promoted, promoted], 0)]
    {
        assert_eq!(plan(&cib(&clone(max), last)).1.twice.len(), count, "{max} {last:?}");
    }
}

#[test]
fn a_resource_of_a_lost_node_waits_for_the_fencing() {
    let cib = cib(WEB, [("start", 0, 0), ("monitor", 7, 0)]);
    let (plan, decision) = plan(&cib.replacen("'true' crmd='online'", "'false' crmd='offline'", 1));
    let web = plan.cluster().find_resource("web").unwrap();
    assert_eq!(
        crate::explain::explain_resource(&plan, web, None).summary[..2],
        [
            "web last ran on n1, which is lost and not fenced yet.",
            "It can start on n2 only after n1 has been fenced."
        ]
    );
    assert_eq!(decision.settled, None);
}
