//! Tests cloned groups with `collocated=false`.

use std::sync::Arc;

use scheduler::{Input, PlanOptions};

/// Three instances of a clone of a group of two, on three nodes.
fn document() -> String {
    let mut nodes = String::new();
    let mut states = String::new();
    for n in 1..=3 {
        nodes += &format!(r#"<node id="{n}" uname="n{n}"/>"#);
        states += &format!(
            r#"<node_state id="{n}" uname="n{n}" in_ccm="true" crmd="online" join="member" expected="member"/>"#
        );
    }
    format!(
        r#"<cib admin_epoch="0" epoch="1" num_updates="1" crm_feature_set="3.16.1" validate-with="pacemaker-3.9" have-quorum="1" dc-uuid="1"><configuration><crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes>{nodes}</nodes><resources><clone id="c"><group id="g"><meta_attributes id="gm"><nvpair id="gm1" name="collocated" value="false"/></meta_attributes><primitive id="a" class="ocf" provider="pacemaker" type="Dummy"/><primitive id="b" class="ocf" provider="pacemaker" type="Dummy"/></group></clone></resources><constraints/></configuration><status>{states}</status></cib>"#
    )
}

/// The group does not occupy its first member's node, so members of other instances can use it and
/// each node gets one `a` and one `b`. This matches Pacemaker 2.1.5.
#[test]
fn non_colocated_group_uses_no_clone_slot() {
    let cib = Arc::new(xml::parse(&document()).expect("well-formed"));
    let input = Input { now: 1_700_000_000, ..Input::default() };
    let options = PlanOptions { input, transition_id: 1, compat_2_1: false };
    let plan = scheduler::schedule(&cib, options);
    let cluster = plan.cluster();
    for member in ["a:", "b:"] {
        let mut nodes: Vec<&str> = cluster
            .rscs
            .ids()
            .filter(|rsc| cluster.rscs[*rsc].id.starts_with(member))
            .filter_map(|rsc| plan.assigned_node(rsc))
            .map(|node| cluster.nodes[node].name.as_str())
            .collect();
        nodes.sort_unstable();
        assert_eq!(nodes, ["n1", "n2", "n3"], "{member}");
    }
}
