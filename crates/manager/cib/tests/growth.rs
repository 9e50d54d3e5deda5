//! Checks that update time grows linearly, not quadratically, with the number of objects.

#![allow(clippy::unwrap_used)]
use std::sync::Arc;
use std::time::Duration;

use cib::request::{Request, perform};
use cib::{Op, patch};
use rustix::time::{ClockId, clock_gettime};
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

/// This thread's CPU time, which depends less on machine load than wall time does.
fn cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::try_from(time).unwrap()
}

/// Times each operation and its patch on `count` nodes.
fn run(count: usize) -> Vec<(String, Duration)> {
    let mut cib = Arc::new(cib::empty(0));
    let mut times = Vec::new();
    let steps = [
        (Op::Create, nodes(count, "red")),
        (Op::Modify, nodes(count, "green")),
        (Op::Delete, nodes(count, "green")),
        (Op::Modify, nodes(count, "blue")),
    ];
    for (op, input) in steps {
        let began = cpu_time();
        let outcome = perform(&cib, op, &request(&input, "nodes"));
        times.push((format!("{op:?}"), cpu_time() - began));
        assert!(outcome.rc.is_ok(), "{op:?}: {:?}", outcome.rc);
        let began = cpu_time();
        let patched = patch::apply(&cib, outcome.diff.as_ref().unwrap()).unwrap();
        times.push((format!("patch of {op:?}"), cpu_time() - began));
        let new = outcome.document.unwrap();
        let part = ["configuration", "nodes"];
        assert_eq!(patched.at(&part), new.at(&part), "{op:?}");
        cib = new;
    }
    times
}

#[test]
fn update_time_is_linear() {
    // Take the minimum of several runs. The sizes alternate, because a machine's speed varies.
    let (mut small, mut large) = (run(500), run(4000));
    for _ in 0..2 {
        for (least, count) in [(&mut small, 500), (&mut large, 4000)] {
            for (least, next) in least.iter_mut().zip(run(count)) {
                least.1 = least.1.min(next.1);
            }
        }
    }
    for ((what, small), (_, large)) in small.iter().zip(&large) {
        println!("{what}: {small:?}, {large:?}");
        // Eight times as many nodes, with a factor of 3 for noise.
        let limit = *small * 8 * 3 + Duration::from_millis(20);
        assert!(*large < limit, "{what}: {small:?} for 500, {large:?} for 4000");
    }
}
