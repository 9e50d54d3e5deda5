//! Tests failures of recurring operations that are older than `failure-timeout`.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::{Input, PlanOptions};

const NOW: i64 = 1_700_000_000;

/// A CIB with a started resource whose monitor failed 100,000 s ago, with call id 20. `success` is
/// the call id of a successful monitor, before or after the failure. `secure` holds additional
/// attributes for each history entry.
fn document(success: u32, secure: &str) -> String {
    let entry = |id: &str, task: &str, interval: u32, call: u32, rc: u32, digest: &str| {
        format!(
            "<lrm_rsc_op id='a_{id}' operation='{task}' operation_key='a_{task}_{interval}' \
             interval='{interval}' call-id='{call}' rc-code='{rc}' op-status='0' \
             transition-key='{call}:1:0:x' transition-magic='0:{rc};{call}:1:0:x' \
             last-rc-change='{}' op-digest='{digest}' crm_feature_set='3.16.1' {secure}/>",
            NOW - 100_000 + i64::from(call)
        )
    };
    let recurring = "4811cef7f7f94e3a35a70be7916cb2fd";
    let history = [
        entry("last_0", "start", 0, 10, 0, "f2317cad3d54cec5d7d7aa7d0bf35cf8"),
        entry("monitor_10000", "monitor", 10_000, success, 0, recurring),
        entry("last_failure_0", "monitor", 10_000, 20, 1, recurring),
    ]
    .concat();
    format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-4.0' have-quorum='1' \
         admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='o1' name='fencing-enabled' value='false'/>\
         </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/></nodes><resources>\
         <primitive id='a' class='ocf' provider='pacemaker' type='Dummy'><meta_attributes id='m'>\
         <nvpair id='m1' name='failure-timeout' value='60s'/></meta_attributes><operations>\
         <op id='o2' name='monitor' interval='10s'/></operations></primitive></resources>\
         <constraints/></configuration><status><node_state id='1' uname='n1' in_ccm='true' \
         crmd='online' join='member' expected='member'><lrm id='1'><lrm_resources>\
         <lrm_resource id='a' class='ocf' provider='pacemaker' type='Dummy'>{history}\
         </lrm_resource></lrm_resources></lrm></node_state></status></cib>"
    )
}

/// With a later success, the results match Pacemaker 2.1.5. If the failure is the latest entry,
/// Pacemaker assumes indefinitely that the resource is running, whereas Quorate checks again.
#[test]
fn expired_failure_reschedules_the_operation() {
    let same = "op-secure-params=' x ' op-secure-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8'";
    for (success, secure, expected) in
        [(11, "", true), (11, same, true), (30, "", true), (30, same, false)]
    {
        let cib = Arc::new(xml::parse(&document(success, secure)).unwrap());
        let input = Input { now: NOW, sanitized: true, ..Input::default() };
        let options = PlanOptions { input, transition_id: 1, compat_2_1: false };
        let graph = scheduler::schedule(&cib, options).graph_text();
        assert_eq!(graph.contains("a_monitor_10000"), expected, "{success} {secure}\n{graph}");
    }
}

/// `recheck-by` follows the configured timeout even for a blocking failure, which never expires.
/// This matches Pacemaker 2.1.5.
#[test]
fn blocking_failure_sets_recheck_time() {
    for on_fail in ["block", "restart"] {
        let text = document(11, "")
            .replace(
                "name='monitor' interval='10s'",
                &format!("name='monitor' interval='10s' on-fail='{on_fail}'"),
            )
            .replace(
                &format!("last-rc-change='{}'", NOW - 100_000 + 20),
                &format!("last-rc-change='{NOW}'"),
            )
            .replace(
                "</node_state>",
                &format!(
                    "<transient_attributes id='1'><instance_attributes id='t'>\
                     <nvpair id='t1' name='fail-count-a#monitor_10000' value='1'/>\
                     <nvpair id='t2' name='last-failure-a#monitor_10000' value='{NOW}'/>\
                     </instance_attributes></transient_attributes></node_state>"
                ),
            );
        let cib = Arc::new(xml::parse(&text).unwrap());
        let input = Input { now: NOW, ..Input::default() };
        let options = PlanOptions { input, transition_id: 1, compat_2_1: false };
        let graph = scheduler::schedule(&cib, options).graph_text();
        let expected = format!("recheck-by=\"{}\"", NOW + 61);
        assert!(graph.contains(&expected), "{on_fail}\n{graph}");
    }
}

/// Fail counts can be lost when the attribute manager restarts. Expiry must not be delayed until
/// `cluster-recheck-interval` in that case.
#[test]
fn failure_without_fail_count_sets_recheck_time() {
    let changed = format!("last-rc-change='{}'", NOW - 100_000 + 20);
    let text = document(11, "").replace(&changed, &format!("last-rc-change='{NOW}'"));
    let cib = Arc::new(xml::parse(&text).unwrap());
    let input = Input { now: NOW, ..Input::default() }.in_cluster(&cib);
    let options = PlanOptions { input, transition_id: 1, compat_2_1: false };
    let graph = scheduler::schedule(&cib, options).graph_text();
    assert!(graph.contains(&format!("recheck-by=\"{}\"", NOW + 60)), "{graph}");
}

/// The monitor is cancelled if it was removed or the resource is in maintenance mode.
#[test]
fn expired_failure_does_not_prevent_cancellation() {
    for (from, to) in [
        ("<op id='o2' name='monitor' interval='10s'/>", ""),
        (
            "</meta_attributes>",
            "<nvpair id='m2' name='maintenance' value='true'/></meta_attributes>",
        ),
    ] {
        // The failure is the only record of the operation.
        let text = document(11, "").replace(from, to);
        let (before, rest) = text.split_once("<lrm_rsc_op id='a_monitor_10000'").unwrap();
        let text = format!("{before}{}", rest.split_once("/>").unwrap().1);
        let cib = Arc::new(xml::parse(&text).unwrap());
        let input = Input { now: NOW, ..Input::default() };
        let options = PlanOptions { input, transition_id: 1, compat_2_1: false };
        let graph = scheduler::schedule(&cib, options).graph_text();
        assert!(graph.contains(" operation=\"cancel\""), "{from}\n{graph}");
        assert!(!graph.contains(" operation=\"monitor\""), "{from}\n{graph}");
    }
}

#[test]
fn a_failed_stop_expires_from_its_end() {
    let stop = "id='a_last_failure_0' operation='stop' operation_key='a_stop_0' interval='0' \
                exec-time='120000'";
    let monitor = "id='a_last_failure_0' operation='monitor' operation_key='a_monitor_10000' \
                   interval='10000'";
    let cib = Arc::new(xml::parse(&document(11, "").replace(monitor, stop)).unwrap());
    for (since_beginning, has_expired) in [(121, false), (181, true)] {
        let now = NOW - 100_000 + 20 + since_beginning;
        let input = Input { now, ..Input::default() }.in_cluster(&cib);
        let options = PlanOptions { input, transition_id: 1, compat_2_1: false };
        let graph = scheduler::schedule(&cib, options).graph_text();
        assert_eq!(graph.contains("a_monitor_10000"), has_expired, "{graph}");
    }
}

/// The controller cancels a resource's monitors before each of these actions.
#[test]
fn an_expired_failure_of_any_action_restarts_the_monitor_and_nothing_else() {
    let monitor = "id='a_last_failure_0' operation='monitor' operation_key='a_monitor_10000' \
                   interval='10000'";
    for task in ["demote", "promote", "migrate_to", "stop"] {
        let failed = format!(
            "id='a_last_failure_0' operation='{task}' operation_key='a_{task}_0' interval='0'"
        );
        let text = document(11, "").replace(monitor, &failed);
        // The failed action has the digest of the start.
        let (before, after) = text.rsplit_once("4811cef7f7f94e3a35a70be7916cb2fd").unwrap();
        let text = format!("{before}f2317cad3d54cec5d7d7aa7d0bf35cf8{after}");
        let cib = Arc::new(xml::parse(&text).unwrap());
        let input = Input { now: NOW, ..Input::default() }.in_cluster(&cib);
        let options = PlanOptions { input, transition_id: 1, compat_2_1: false };
        let graph = scheduler::schedule(&cib, options).graph_text();
        assert!(graph.contains("a_monitor_10000"), "{task}\n{graph}");
        assert_eq!(graph.matches("<synapse").count(), 1, "{task}\n{graph}");
    }
}

/// The effective fail count of `a` at `NOW`, with these node attributes.
fn fail_count(document: &str, attributes: &[(&str, i64)]) -> i32 {
    let pairs = attributes.iter().enumerate();
    let pairs =
        String::from_iter(pairs.map(|(id, (name, value))| {
            format!("<nvpair id='t{id}' name='{name}' value='{value}'/>")
        }));
    let status = format!(
        "<transient_attributes id='1'><instance_attributes id='t'>{pairs}</instance_attributes>\
         </transient_attributes></node_state>"
    );
    let cib = Arc::new(xml::parse(&document.replace("</node_state>", &status)).unwrap());
    let state = scheduler::status(&cib, Input { now: NOW, ..Input::default() });
    state.failcount(state.find_resource("a").unwrap(), state.node_by_name("n1").unwrap(), false).0
}

#[test]
fn a_fail_count_expires_only_after_a_timeout_and_unless_it_blocks() {
    for (timeout, on_fail, last_failure, expected) in [
        ("60s", "restart", NOW - 60, 2),
        ("60s", "restart", NOW - 61, 0),
        ("60s", "restart", 0, 2),
        ("60s", "block", NOW - 61, 2),
        ("0", "restart", NOW - 61, 2),
    ] {
        let text = document(11, "")
            .replace("value='60s'", &format!("value='{timeout}'"))
            .replace("interval='10s'", &format!("interval='10s' on-fail='{on_fail}'"));
        let attributes =
            [("fail-count-a#monitor_10000", 2), ("last-failure-a#monitor_10000", last_failure)];
        assert_eq!(fail_count(&text, &attributes), expected, "{timeout} {on_fail} {last_failure}");
    }
}

#[test]
fn a_fail_count_is_the_sum_of_the_resources_own_operations() {
    for (name, expected) in [
        ("fail-count-a#start_0", 5),
        ("fail-count-ab#start_0", 2),
        ("fail-count-a:1#start_0", 2),
        ("fail-count-a#_0", 2),
        ("fail-count-a#start_", 2),
        ("fail-count-a#start_x", 2),
        ("fail-count-a", 2),
    ] {
        let attributes = [("fail-count-a#monitor_10000", 2), (name, 3)];
        assert_eq!(fail_count(&document(11, ""), &attributes), expected, "{name}");
    }
}
