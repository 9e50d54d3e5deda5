//! Generates CIBs of any size for benchmarks and tests: primitives, groups, location rules and a
//! full resource history. Each resource adds about 2.3 KB of XML, and more with many nodes, since
//! every node has a history entry for it.

use xml::Element;

use crate::parts::{self, DUMMY, ONLINE, list};

/// The digest of an operation without parameters.
const DIGEST: &str = "f2317cad3d54cec5d7d7aa7d0bf35cf8";

/// A CIB in which each resource is started on one node and probed on all others. Of every ten
/// resources, the first four form a group with a location constraint.
pub fn document(resources: usize, nodes: usize) -> Element {
    let (mut all, mut constraints) = (Vec::new(), Vec::new());
    for first in (0..resources).step_by(10) {
        let [grouped, end] = [4, 10].map(|count| resources.min(first + count));
        let group = format!("group{first}");
        all.extend((grouped..end).map(primitive));
        all.push(list("group", (first..grouped).map(primitive)).with("id", &group));
        let test = [("attribute", "#uname"), ("operation", "eq"), ("value", "node1")];
        let id = format!("loc{first}");
        constraints.push(parts::ruled_location(&id, &group, &[("score", "100")], &test));
    }
    let sections = [list("resources", all), list("constraints", constraints)];
    let mut cib = parts::document(&[("stonith-enabled", "false")], sections).with("epoch", "5");
    let nodes = nodes.max(1);
    for node in 1..=nodes {
        let (name, mut call) = (format!("node{node}"), 0);
        let histories = (0..resources).map(|number| {
            let (id, is_active) = (format!("rsc{number}"), number % nodes + 1 == node);
            parts::history((&id, DUMMY), &name, is_active, [DIGEST; 2], &mut call)
        });
        parts::add_node(&mut cib, (&node.to_string(), &name), ONLINE, histories);
    }
    cib
}

fn primitive(number: usize) -> Element {
    let (id, state) = (format!("rsc{number}"), format!("/run/resource-agents/rsc{number}.state"));
    let parameters = [("state", &*state), ("fake", "a \"quoted\" value & more")];
    let operations = ["monitor 10s 20s", "start 0s 20s", "stop 0s 20s"];
    parts::primitive(&id, DUMMY, &parameters, &[("migration-threshold", "3")], &operations)
}

/// A document whose XML text has about `bytes` bytes. It has 4 nodes below 1 MB, otherwise 16.
pub fn of_size(bytes: usize) -> Element {
    let nodes = if bytes < 1_000_000 { 4 } else { 16 };
    let of = |resources: usize| document(resources, nodes);
    let mut resources = 10;
    loop {
        let length = of(resources).to_text().len();
        // 95% of the requested size is close enough.
        if length * 20 >= bytes * 19 {
            return of(resources);
        }
        resources = (resources * bytes / length).clamp(resources + 1, resources * 3);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_are_valid_and_as_large_as_asked() {
        for bytes in [100_000, 300_000] {
            let cib = of_size(bytes);
            assert_eq!(cib::schema::validate(&cib), Ok(()));
            let length = cib.to_text().len();
            assert!((bytes * 9 / 10..bytes * 12 / 10).contains(&length), "{bytes}: {length}");
        }
    }
}
