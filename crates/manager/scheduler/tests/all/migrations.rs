//! What the history of a migration from n1 to n2 means. Source: `spec/scheduler-history.md` §8.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::ids::NodeIx;
use scheduler::{Input, PlanOptions};

/// The task, its exit status, and when it ran.
type Operation = (&'static str, u32, u32);

const START: Operation = ("start", 0, 1);
const PROBE: Operation = ("monitor", 7, 1);
const LEFT: Operation = ("migrate_to", 0, 2);

/// `clock` is the node's time at the start.
fn node(id: u32, history: &[Operation], clock: u32) -> String {
    let entries = String::from_iter(history.iter().map(|(task, code, at)| {
        let key = format!("1:{at}:{}:x", if *task == "monitor" { 7 } else { 0 });
        let ends = if task.starts_with("migrate") {
            "migrate_source='n1' migrate_target='n2'"
        } else {
            ""
        };
        format!(
            "<lrm_rsc_op id='vm_{task}_0' operation='{task}' operation_key='vm_{task}_0' \
             interval='0' call-id='{at}' rc-code='{code}' op-status='0' transition-key='{key}' \
             transition-magic='0:{code};{key}' last-rc-change='{}' on_node='n{id}' {ends}/>",
            clock + at
        )
    }));
    format!(
        "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' \
         expected='member'><lrm id='{id}'><lrm_resources><lrm_resource id='vm' class='ocf' \
         provider='pacemaker' type='Dummy'>{entries}</lrm_resource></lrm_resources></lrm>\
         </node_state>"
    )
}

fn document(source: &str, target: &str) -> Arc<xml::Element> {
    let text = format!(
        "<cib crm_feature_set='3.16.1' have-quorum='1'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/>\
         </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/>\
         <node id='2' uname='n2'/></nodes><resources><primitive id='vm' class='ocf' \
         provider='pacemaker' type='Dummy'><meta_attributes id='m'><nvpair id='m1' \
         name='allow-migrate' value='true'/></meta_attributes></primitive></resources>\
         </configuration><status>{source}{target}</status></cib>"
    );
    Arc::new(xml::parse(&text).unwrap())
}

fn describe(source: &[Operation], target: &[Operation], source_clock: u32) -> String {
    let cib = document(&node(1, source, source_clock), &node(2, target, 1000));
    let state = scheduler::status(&cib, Input { now: 2000, ..Input::default() }.in_cluster(&cib));
    let vm = state.find_resource("vm").unwrap();
    let name = |node: &NodeIx| state.nodes[*node].name.to_string();
    let mut words = Vec::from_iter(state.active_nodes(vm).iter().map(name));
    words.sort();
    let vm = &state.rscs[vm];
    words.extend(vm.dangling_sources.iter().map(|it| format!("dangling:{}", name(it))));
    words.extend(vm.partial_target.iter().map(|it| format!("partial:{}", name(it))));
    words.extend(vm.failed.then(|| "failed".into()));
    words.join(" ")
}

#[test]
fn each_stage_and_failure_of_a_migration_leaves_its_state() {
    let (arrived, lost) = (("migrate_from", 0, 3), ("migrate_from", 1, 3));
    let (stayed, stop) = (("migrate_to", 1, 2), ("stop", 0, 4));
    let cases: &[(&[Operation], &[Operation], &str)] = &[
        (&[START, LEFT], &[PROBE], "n1 n2 partial:n2"),
        (&[START, LEFT], &[PROBE, arrived], "n2 dangling:n1"),
        (&[START, LEFT, stop], &[PROBE, arrived], "n2"),
        // The target has not been probed.
        (&[START, LEFT], &[], "n1"),
        (&[START, LEFT], &[PROBE, stop], "n1 failed"),
        (&[START, LEFT, stop], &[PROBE, stop], ""),
        (&[START, LEFT], &[PROBE, lost], "n1 n2 failed"),
        (&[START, LEFT, stop], &[PROBE, lost], "n2 failed"),
        (&[START, stayed], &[PROBE], "n1 n2 failed"),
        (&[START, stayed], &[PROBE, stop], "n1 dangling:n1 failed"),
    ];
    for (source, target, expected) in cases {
        assert_eq!(describe(source, target, 1000), *expected, "{source:?} {target:?}");
    }
}

#[test]
fn a_failed_migration_is_recovered_once_although_the_clock_of_its_source_is_ahead() {
    let (stayed, stop) = (("migrate_to", 1, 2), ("stop", 0, 4));
    let runs_on_target = |source: &[Operation], target: &[Operation]| {
        describe(source, target, 37_000).contains("n2")
    };
    assert!(!runs_on_target(&[START, stayed, stop], &[PROBE, stop]));
    assert!(runs_on_target(&[START, stayed, stop], &[PROBE]));
    assert!(runs_on_target(&[START, stayed], &[PROBE, stop]));
}

#[test]
fn a_corrected_parameter_clears_the_failure_of_any_action_but_a_stop() {
    let is_cleared = |task: &'static str, status, digest| {
        let failure = format!("id='vm_last_failure_0' op-digest='{digest}'");
        let history = [START, (task, status, 3), ("stop", 0, 4)];
        let failed = node(1, &history, 1000).replacen(&format!("id='vm_{task}_0'"), &failure, 1);
        let cib = document(&failed, &node(2, &[PROBE], 1000));
        let input = Input { now: 2000, ..Input::default() }.in_cluster(&cib);
        let plan = scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
        plan.graph_element().to_text().contains("vm_clear_failcount_0")
    };
    let (other, same) = ("9bf22f29ff213ad9c6936e77a0ae279a", "f2317cad3d54cec5d7d7aa7d0bf35cf8");
    for task in ["migrate_from", "migrate_to", "promote", "demote"] {
        assert!(is_cleared(task, 6, other) && is_cleared(task, 2, other), "{task}");
        assert!(!is_cleared(task, 6, same) && !is_cleared(task, 1, other), "{task}");
    }
    assert!(!is_cleared("stop", 6, other));
}

#[test]
fn a_cleanup_on_the_target_does_not_reopen_a_migration_that_has_ended() {
    let (stop, found) = (("stop", 0, 4), ("monitor", 0, 6));
    assert_eq!(describe(&[START, LEFT, stop], &[found], 1000), "n2");
    assert_eq!(describe(&[START, LEFT], &[found], 1000), "n1 n2 partial:n2");
    // This probe is from before the migration, which may have reached the target.
    let earlier = [("monitor", 0, 0), ("stop", 0, 1)];
    assert_eq!(describe(&[START, LEFT, stop], &earlier, 1000), "n2 partial:n2");
}
