//! Where Pacemaker releases differ, the cluster's feature set selects the behaviour.

use std::sync::Arc;

use scheduler::{Input, PlanOptions};

fn starts(feature_set: &str) -> (usize, String) {
    starts_with(feature_set, "")
}

/// Plans a clone with `clone-max` and `clone-node-max` 2 on one node. Returns the number of starts
/// and the feature set that the graph names.
fn starts_with(feature_set: &str, constraints: &str) -> (usize, String) {
    let cib = format!(
        "<cib crm_feature_set='{feature_set}' validate-with='pacemaker-3.9' have-quorum='1' \
         dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'><nvpair id='o1' \
         name='stonith-enabled' value='false'/></cluster_property_set></crm_config><nodes>\
         <node id='1' uname='n1'/></nodes><resources><clone id='c'><meta_attributes id='m'>\
         <nvpair id='m1' name='clone-max' value='2'/><nvpair id='m2' name='clone-node-max' \
         value='2'/></meta_attributes><primitive id='a' class='ocf' provider='pacemaker' \
         type='Dummy'/></clone></resources><constraints>{constraints}</constraints>\
         </configuration><status><node_state \
         id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'/></status>\
         </cib>"
    );
    let cib = xml::parse(&cib).expect("valid XML");
    let input = Input { now: 1_700_000_000, ..Input::default() }.in_cluster(&cib);
    let options = PlanOptions { input, ..PlanOptions::default() };
    let graph = scheduler::schedule(&Arc::new(cib), options).graph_element();
    let starts = graph
        .descendants()
        .filter(|e| e.name() == "rsc_op" && !e.is_leaf() && e.get("operation") == Some("start"));
    let sets = graph.descendants().filter_map(|e| e.get("crm_feature_set")).next();
    (starts.count(), sets.unwrap_or("").to_owned())
}

/// Pacemaker 3 treats this clone as globally unique. If that depended on the DC's own version, the
/// instances would restart whenever the DC changed.
#[test]
fn clone_node_max_implies_unique_since_pacemaker_3() {
    assert_eq!(starts("3.16.1"), (1, "3.16.1".to_owned()));
    assert_eq!(starts("3.19.6"), (1, "3.19.6".to_owned()));
    assert_eq!(starts("3.20.0"), (2, "3.20.0".to_owned()));
}

/// Whether a location rule bans the only node, with the feature sets of 2.1.5 and 3.0.0.
fn bans(score: &str, expression: &str) -> [bool; 2] {
    let constraint = format!(
        "<rsc_location id='l' rsc='c'><rule id='r' {score}>{expression}</rule></rsc_location>"
    );
    ["3.16.1", "3.20.0"].map(|set| starts_with(set, &constraint).0 == 0)
}

#[test]
fn a_missing_score_attribute_bans_the_node_in_pacemaker_2() {
    let always = "<expression id='e' attribute='#uname' operation='defined'/>";
    assert_eq!(bans("score-attribute='pingd'", always), [true, false]);
}

#[test]
fn invalid_expressions_pass_only_in_pacemaker_2() {
    let date = |rest| format!("<date_expression id='e' operation={rest}</date_expression>");
    for expression in [
        "<expression id='e' attribute='#uname' operation='ne'/>".to_owned(),
        "<expression id='e' attribute='#uname' operation='defined' value='x'/>".to_owned(),
        date("'in_range' start='2020-01-01' end='soon'>"),
        date("'in_range' start='x' end='2090-01-01'>"),
        date("'in_range' start='2020-01-01'><duration id='d' years='50' days='x'/>"),
        date("'date_spec'><date_spec id='d' weekdays='Wed'/>"),
    ] {
        assert_eq!(bans("score='-INFINITY'", &expression), [true, false], "{expression}");
    }
}

/// The expected values are those of `crm_simulate` 2.1.5 and 3.0.3.
#[test]
fn the_transient_set_with_the_lowest_score_wins_only_in_pacemaker_2() {
    let value = |feature_set: &str, [first, second]: [i32; 2]| {
        let cib = format!(
            "<cib crm_feature_set='{feature_set}' validate-with='pacemaker-3.9' have-quorum='1'>\
             <configuration><crm_config/><nodes><node id='1' uname='n1'/></nodes><resources/>\
             <constraints/></configuration><status><node_state id='1' uname='n1' in_ccm='true' \
             crmd='online' join='member' expected='member'><transient_attributes id='1'>\
             <instance_attributes id='a' score='{first}'><nvpair id='a1' name='x' value='first'/>\
             </instance_attributes><instance_attributes id='b' score='{second}'><nvpair id='b1' \
             name='x' value='second'/></instance_attributes></transient_attributes></node_state>\
             </status></cib>"
        );
        let cib = Arc::new(xml::parse(&cib).expect("valid XML"));
        let state = scheduler::status(&cib, Input::default().in_cluster(&cib));
        state.nodes[state.node_order[0]].attrs.get("x").expect("x is set").to_string()
    };
    let scores = [[1, 5], [5, 1], [0, 0]];
    assert_eq!(scores.map(|it| value("3.16.1", it)), ["first", "second", "first"]);
    assert_eq!(scores.map(|it| value("3.20.5", it)), ["second", "first", "second"]);
}
