//! Checks that date rules set `recheck-by`, wherever they appear.
#![allow(clippy::unwrap_used, reason = "test fixtures are valid")]

use std::sync::Arc;

use scheduler::{Input, PlanOptions};

const NOW: i64 = 1_700_000_000;
/// One second after 2040-01-01, because the rules use `gt`.
const THEN: &str = "2208988801";

/// A cluster with one attribute block, at `place`, whose rule passes in the future.
fn document(place: &str) -> String {
    let block = |here: &str, tag: &str| {
        if place != here {
            return String::new();
        }
        format!(
            "<{tag} id='b'><rule id='r'><date_expression id='e' operation='gt' start='2040-01-01'/>\
             </rule><nvpair id='n' name='x' value='1'/></{tag}>"
        )
    };
    format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-4.0' have-quorum='1' \
         admin_epoch='0' epoch='1' num_updates='1'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='o1' name='fencing-enabled' value='false'/>\
         </cluster_property_set></crm_config><nodes><node id='1' uname='n1'>{}{}</node></nodes>\
         <resources><primitive id='a' class='ocf' provider='pacemaker' type='Dummy'>{}{}{}\
         <operations><op id='m' name='monitor' interval='10s'>{}{}</op></operations></primitive>\
         </resources><constraints/><rsc_defaults>{}</rsc_defaults><op_defaults>{}</op_defaults>\
         </configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' \
         join='member' expected='member'/></status></cib>",
        block("node attributes", "instance_attributes"),
        block("node utilization", "utilization"),
        block("meta", "meta_attributes"),
        block("parameters", "instance_attributes"),
        block("utilization", "utilization"),
        block("operation's meta", "meta_attributes"),
        block("operation's parameters", "instance_attributes"),
        block("resource defaults", "meta_attributes"),
        block("operation defaults", "meta_attributes"),
    )
}

/// Matches Pacemaker 2.1.5 and `spec/scheduler-unpack.md` §3.3.
#[test]
fn every_date_rule_sets_recheck_time() {
    for (place, expected) in [
        ("nowhere", None),
        ("node attributes", Some(THEN)),
        ("node utilization", Some(THEN)),
        ("meta", Some(THEN)),
        ("parameters", Some(THEN)),
        ("utilization", Some(THEN)),
        ("operation's meta", Some(THEN)),
        ("operation's parameters", Some(THEN)),
        ("resource defaults", Some(THEN)),
        ("operation defaults", Some(THEN)),
    ] {
        let cib = Arc::new(xml::parse(&document(place)).unwrap());
        let input = Input { now: NOW, ..Input::default() }.in_cluster(&cib);
        let options = PlanOptions { input, transition_id: 1, compat_2_1: false };
        let plan = scheduler::schedule(&cib, options);
        let graph = xml::parse(&plan.graph_text()).unwrap();
        assert_eq!(graph.get("recheck-by"), expected, "{place}");
    }
}
