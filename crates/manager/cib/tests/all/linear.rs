//! Checks that the work of an update grows linearly, not quadratically, with the number of objects.

use std::sync::Arc;

use cib::request::{Request, perform};
use cib::{Op, patch};
use xml::Element;

fn nodes(count: usize, value: &str) -> Element {
    let mut nodes = Element::new("nodes");
    for at in 0..count {
        let id = format!("{}", at + 1);
        let set = Element::new("instance_attributes").with("id", format!("s{id}")).with_child(
            Element::new("nvpair")
                .with("id", format!("v{id}"))
                .with("name", "colour")
                .with("value", value),
        );
        nodes.push(
            Element::new("node").with("id", &id).with("uname", format!("n{id}")).with_child(set),
        );
    }
    nodes
}

fn request<'a>(input: &'a Element, section: &'a str) -> Request<'a> {
    Request {
        section,
        input: Some(input),
        now: "now",
        feature_set: Some(cib::FeatureSet::MIN),
        ..Request::default()
    }
}

/// Performs each operation and applies its patch, on `count` nodes.
fn run(count: usize) {
    let mut cib = Arc::new(cib::empty(0));
    let steps = [
        (Op::Create, nodes(count, "red")),
        (Op::Modify, nodes(count, "green")),
        (Op::Delete, nodes(count, "green")),
        (Op::Modify, nodes(count, "blue")),
    ];
    for (op, input) in steps {
        let outcome = perform(&cib, op, &request(&input, "nodes"));
        assert!(outcome.rc.is_ok(), "{op:?}: {:?}", outcome.rc);
        let patched = patch::apply(&cib, outcome.diff.as_ref().unwrap()).unwrap();
        let new = outcome.document.unwrap();
        let part = ["configuration", "nodes"];
        assert_eq!(patched.at(&part), new.at(&part), "{op:?}");
        cib = new;
    }
}

#[test]
fn updates_are_linear() {
    growth::assert_linear(150, run);
}
