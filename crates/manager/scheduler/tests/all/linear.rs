//! Checks that the work grows linearly with the size of the cluster.

use std::sync::Arc;

use scheduler::{Input, PlanOptions, schedule, status};
use xml::Element;

fn cluster(count: usize) -> Arc<Element> {
    let (mut nodes, mut states) = (Element::new("nodes"), Element::new("status"));
    for at in 0..count {
        let (id, name) = (format!("Id{at}"), format!("Node{at}"));
        nodes.push(Element::new("node").with("id", &id).with("uname", &name));
        let state = Element::new("node_state").with("id", &id).with("uname", &name);
        states.push(state.with("in_ccm", "true").with("crmd", "online").with("join", "member"));
    }
    let configuration = Element::new("configuration")
        .with_child(Element::new("crm_config"))
        .with_child(nodes)
        .with_child(Element::new("resources"))
        .with_child(Element::new("constraints"));
    Arc::new(Element::new("cib").with_child(configuration).with_child(states))
}

#[test]
fn unpacking_scales_linearly_with_nodes() {
    growth::assert_linear(250, |count| {
        assert_eq!(status(&cluster(count), Input::default()).nodes.len(), count);
    });
}

#[test]
fn nodes_are_found_by_id_and_name_in_any_case() {
    let cluster_state = status(&cluster(30), Input::default());
    for at in [0, 3, 29] {
        let (id, name) = (format!("iD{at}"), format!("nODE{at}"));
        let found = cluster_state.find_node(Some(&id), None).unwrap();
        assert_eq!(cluster_state.nodes[found].name, format!("Node{at}"));
        assert_eq!(cluster_state.node_by_name(&name), Some(found));
    }
    assert_eq!(cluster_state.find_node(Some("Node3"), Some("Id3")), None);
    assert_eq!(cluster_state.node_by_name("node30"), None);
}

/// Checks that planning is about linear in the length of a chain of stopped resources.
/// `link` builds the constraint between a resource and the next one.
fn assert_chain_scales_linearly(link: fn(&str, &str) -> Element) {
    let input = Input { now: 1_700_000_000, ..Input::default() };
    let options = PlanOptions { input, ..PlanOptions::default() };
    growth::assert_linear(75, |length| {
        let mut cib = cluster(3);
        let root = Arc::make_mut(&mut cib);
        root.set("have-quorum", "1");
        let configuration = root.child_or_new("configuration");
        let no_fencing =
            Element::new("nvpair").with("name", "stonith-enabled").with("value", "false");
        configuration
            .child_or_new("crm_config")
            .child_or_new("cluster_property_set")
            .push(no_fencing);
        for index in 0..length {
            let id = format!("r{index}");
            let primitive =
                Element::new("primitive").with("id", &id).with("class", "lsb").with("type", "x");
            configuration.child_or_new("resources").push(primitive);
            if index > 0 {
                let constraint =
                    link(&format!("r{}", index - 1), &id).with("id", format!("c{index}"));
                configuration.child_or_new("constraints").push(constraint);
            }
        }
        assert_eq!(schedule(&cib, options).changes.len(), length);
    });
}

#[test]
fn chained_colocations_scale_linearly() {
    assert_chain_scales_linearly(|first, then| {
        Element::new("rsc_colocation").with("rsc", then).with("with-rsc", first).with("score", "50")
    });
}

#[test]
fn chained_mandatory_colocations_scale_linearly() {
    assert_chain_scales_linearly(|first, then| {
        let colocation = Element::new("rsc_colocation").with("rsc", then).with("with-rsc", first);
        colocation.with("score", "INFINITY")
    });
}

#[test]
fn chained_orderings_scale_linearly() {
    assert_chain_scales_linearly(|first, then| {
        Element::new("rsc_order").with("first", first).with("then", then)
    });
}
