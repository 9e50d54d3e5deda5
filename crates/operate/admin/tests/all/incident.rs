//! Reconstructs incidents from scheduler inputs alone, without logs.

use admin::history::incident::{self, ConfigChange, Evidence};
use admin::history::records::Line;
use admin::history::transitions::Transition;
use status::incident::Incident;
use xml::Element;

/// 2026-11-21 08:00:00 UTC
const BEGUN: i64 = 1_795_248_000;

/// A node's name, whether it is online, and its history of `web`: operation, exit status, start in
/// seconds after `BEGUN`, and duration in milliseconds.
type State<'a> = (&'a str, bool, &'a [(&'a str, i32, i64, i64)]);

/// The CIB at `after` seconds after `BEGUN`.
fn document(after: i64, states: &[State<'_>]) -> Element {
    let mut status = String::new();
    for (n, (name, is_there, operations)) in states.iter().enumerate() {
        let (ccm, crmd, join) =
            if *is_there { ("true", "online", "member") } else { ("false", "offline", "down") };
        let mut ops = String::new();
        for (call, (task, rc, at, duration_ms)) in operations.iter().enumerate() {
            let interval = if *task == "monitor" { 10_000 } else { 0 };
            let id = if interval > 0 { "web_monitor_10000" } else { "web_last_0" };
            ops.push_str(&format!(
                "<lrm_rsc_op id='{id}' operation_key='web_{task}_{interval}' operation='{task}' \
                 crm_feature_set='3.16.1' transition-key='1:1:0:x' transition-magic='0:{rc};1:1:0:x' \
                 call-id='{call}' rc-code='{rc}' op-status='0' interval='{interval}' \
                 last-rc-change='{}' exec-time='{duration_ms}'/>",
                BEGUN + at
            ));
        }
        status.push_str(&format!(
            "<node_state id='{n}' uname='{name}' in_ccm='{ccm}' crmd='{crmd}' join='{join}' \
             expected='member'><lrm id='{n}'><lrm_resources><lrm_resource id='web' type='Dummy' \
             class='ocf' provider='pacemaker'>{ops}</lrm_resource></lrm_resources></lrm></node_state>"
        ));
    }
    xml::parse(&format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' admin_epoch='0' epoch='5' \
         num_updates='0' have-quorum='1' execution-date='{}'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='s' name='stonith-enabled' value='false'/>\
         </cluster_property_set></crm_config><nodes><node id='0' uname='n1'/><node id='1' uname='n2'/>\
         </nodes><resources><primitive id='web' class='ocf' provider='pacemaker' type='Dummy'>\
         <operations><op id='m' name='monitor' interval='10s'/></operations></primitive></resources>\
         <constraints/></configuration><status>{status}</status></cib>",
        BEGUN + after
    ))
    .unwrap()
}

struct Inputs(Vec<Element>);

impl Evidence for Inputs {
    fn last_change(&self, _: &Element) -> Option<ConfigChange> {
        let what = vec!["- primitive mail".to_owned(), "  web: port=80".to_owned()];
        let words = ["root", "crm", "n1"].map(str::to_owned);
        let [user, client, origin] = words;
        Some(ConfigChange { written: BEGUN - 60, user, client, origin, what })
    }
    fn input(&self, transition: &Transition) -> Option<Element> {
        self.0.get(transition.name.parse::<usize>().ok()?).cloned()
    }
    fn lines(&self, _: i64, _: i64) -> Vec<Line> {
        Vec::new()
    }
    fn current_cib(&self) -> Option<Element> {
        self.0.last().cloned()
    }
}

/// The last document is the current CIB; the others are scheduler inputs.
fn last_incident(documents: Vec<Element>) -> Option<Incident> {
    let transitions: Vec<Transition> = documents[..documents.len() - 1]
        .iter()
        .enumerate()
        .map(|(n, document)| Transition {
            node: "n2".into(),
            name: n.to_string(),
            file: Some("x".into()),
            begun: document.get("execution-date").unwrap().parse::<i64>().unwrap() * 1000,
            ended: None,
            outcome: None,
            tags: Default::default(),
        })
        .collect();
    incident::last(&transitions, &Inputs(documents)).map(|(incident, _)| incident)
}

const STARTED: (&str, i32, i64, i64) = ("start", 0, -100, 10);
const MONITOR_OK: (&str, i32, i64, i64) = ("monitor", 0, -99, 10);

#[test]
fn a_lost_node_is_reported_with_its_failover() {
    let before = document(-100, &[("n1", true, &[STARTED, MONITOR_OK]), ("n2", true, &[])]);
    let lost = document(0, &[("n1", false, &[STARTED, MONITOR_OK]), ("n2", true, &[])]);
    let after = document(
        9,
        &[("n1", false, &[STARTED, MONITOR_OK]), ("n2", true, &[("start", 0, 1, 2500)])],
    );
    let incident = last_incident(vec![before, lost, after]).unwrap();
    assert_eq!(incident.nodes, ["n1"]);
    let report_text = incident.report(None, (BEGUN + 60) * 1000);
    for line in [
        "  failed   n1 was lost",
        "  decided  start web on n2",
        "  away     web at least 3.5 s: n1 -> n2, counted from when the loss was detected",
        "  now      n1 is still away",
        "  more     crm history transition n2:1@2026-11-21T08:00:00Z",
    ] {
        assert!(
            report_text.iter().any(|actual| actual == line),
            "{line}\n{}",
            report_text.join("\n")
        );
    }
    let changed = "by root on n1 with crm: web: port=80, and 1 more";
    assert!(
        report_text.iter().any(|actual| actual.ends_with(changed)),
        "{}",
        report_text.join("\n")
    );
}

#[test]
fn a_recorded_failure_is_only_one_incident() {
    let failed = ("monitor", 7, 0, 20);
    let healthy = document(-100, &[("n1", true, &[STARTED, MONITOR_OK]), ("n2", true, &[])]);
    let bad = document(1, &[("n1", true, &[STARTED, failed]), ("n2", true, &[])]);
    let again = ("start", 0, 2, 1000);
    let recovered = document(9, &[("n1", true, &[failed, again]), ("n2", true, &[])]);
    // The failure stays in the CIB until a cleanup, but is not a new incident.
    let later = document(900, &[("n1", true, &[failed, again]), ("n2", true, &[])]);
    let incident = last_incident(vec![healthy.clone(), bad, recovered, later]).unwrap();
    assert_eq!(incident.transition.as_deref(), Some("n2:1"));
    let report_text = incident.report(None, (BEGUN + 60) * 1000).join("\n");
    assert!(report_text.contains("failed   monitor of web on n1: not running\n"), "{report_text}");
    assert!(report_text.contains("away     web 3.0 s to 13.0 s: on n1 again\n"), "{report_text}");
    assert!(report_text.contains("now      everything that should run runs\n"), "{report_text}");
    assert_eq!(last_incident(vec![healthy.clone(), healthy]), None);
}
