//! Generates large, regular clusters for benchmarks.

use cib::digest::Escaping;
use scheduler::digest::digest_of;
use scheduler::model::Attrs;
use xml::Element;

use crate::parts::{self, DUMMY, ONLINE, SHUT_DOWN, element, list};

/// The state of the generated cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum State {
    /// Newly formed: every resource must be probed and started.
    Start,
    /// All resources are running, so the transition is empty.
    Running,
    /// Like `Running`, but the first node is offline.
    Failed,
}

const STATEFUL: &str = "ocf:pacemaker:Stateful";

#[derive(Default)]
struct Writer {
    nodes: usize,
    resources: Vec<Element>,
    constraints: Vec<Element>,
    /// Each primitive with its agent, and the nodes on which it runs.
    placed: Vec<(String, &'static str, Vec<usize>)>,
}

/// Generates a CIB with the given number of nodes (at least two) and primitives:
///
/// - 60 % are in blocks of four. The second is colocated with and ordered after the first, the
///   third prefers a node, and the fourth avoids the second.
/// - 30 % are in groups of five. Every second group is ordered after the previous one, and every
///   third is banned from one node.
/// - 10 % are clones with three instances. Every fourth clone is promotable.
pub fn big(nodes: usize, resources: usize, state: State) -> String {
    let mut w = Writer { nodes: nodes.max(2), ..Writer::default() };
    let (plain, grouped) = (resources * 6 / 10, resources * 3 / 10);
    for k in 0..plain.div_ceil(4) {
        w.block(k, (plain - 4 * k).min(4));
    }
    for k in 0..grouped.div_ceil(5) {
        w.group(k, (grouped - 5 * k).min(5));
    }
    for k in 0..resources - plain - grouped {
        w.clone_of(k);
    }
    w.document(state).to_text()
}

fn node_name(node: usize) -> String {
    format!("node{:02}", node + 1)
}

fn parameter(id: &str) -> String {
    format!("v{}", id.len())
}

impl Writer {
    /// A primitive that runs on `count` nodes, beginning with `first`.
    fn primitive(&mut self, id: &str, agent: &'static str, first: usize, count: usize) -> Element {
        let nodes = (first..first + count).map(|node| node % self.nodes).collect();
        self.placed.push((id.to_owned(), agent, nodes));
        let operations =
            ["monitor 10s 20s", "start 0s 40s", "stop 0s 60s", "monitor 11s 20s Promoted"];
        let operations = &operations[..if agent == STATEFUL { 4 } else { 3 }];
        parts::primitive(id, agent, &[("fake", &parameter(id))], &[], operations)
    }

    fn constraint(&mut self, kind: &str, attributes: &[(&str, &str)]) {
        let id = format!("{kind}-{}", self.constraints.len() + 1);
        self.constraints.push(element(&format!("rsc_{kind}"), attributes).with("id", id));
    }

    fn order(&mut self, first: &str, then: &str, kind: &str) {
        self.constraint("order", &[("first", first), ("then", then), ("kind", kind)]);
    }

    fn colocate(&mut self, id: &str, with: &str, score: &str) {
        self.constraint("colocation", &[("rsc", id), ("with-rsc", with), ("score", score)]);
    }

    fn locate(&mut self, id: &str, node: usize, score: &str) {
        let node = node_name(node % self.nodes);
        self.constraint("location", &[("rsc", id), ("node", &node), ("score", score)]);
    }

    /// Adds block number `k`: up to four primitives with the constraints that [`big`] describes.
    fn block(&mut self, k: usize, size: usize) {
        let ids = ['a', 'b', 'c', 'd'].map(|letter| format!("prim{k:05}{letter}"));
        for (j, id) in ids.iter().enumerate().take(size) {
            let primitive = self.primitive(id, DUMMY, k + usize::from(j == 3), 1);
            self.resources.push(primitive);
            match j {
                1 => {
                    self.colocate(id, &ids[0], "INFINITY");
                    self.order(&ids[0], id, "Mandatory");
                }
                2 => self.locate(id, k, "100"),
                3 => self.colocate(id, &ids[1], "-INFINITY"),
                _ => {}
            }
        }
    }

    fn group(&mut self, k: usize, size: usize) {
        let id = format!("group{k:05}");
        let members = (0..size).map(|j| self.primitive(&format!("{id}-m{j}"), DUMMY, k, 1));
        let group = list("group", members).with("id", &id);
        self.resources.push(group);
        if k % 2 == 1 {
            self.order(&format!("group{:05}", k - 1), &id, "Mandatory");
        }
        if k % 3 == 2 {
            self.locate(&id, k + 1, "-INFINITY");
        }
    }

    fn clone_of(&mut self, k: usize) {
        let (id, instances) = (format!("clone{k:05}"), self.nodes.min(3));
        let meta = [("clone-max", &*instances.to_string()), ("promotable", "true")];
        let (agent, meta) = if k % 4 == 3 { (STATEFUL, &meta[..]) } else { (DUMMY, &meta[..1]) };
        let inner = self.primitive(&format!("{id}-r"), agent, k, instances);
        self.resources.push(parts::clone_of(&id, meta, inner));
        if k % 2 == 1 {
            self.order(&format!("clone{:05}", k - 1), &id, "Optional");
        }
    }

    fn document(self, state: State) -> Element {
        let options = [
            ("dc-version", "2.1.5"),
            ("cluster-infrastructure", "corosync"),
            ("stonith-enabled", "false"),
            ("have-watchdog", "false"),
            ("no-quorum-policy", "stop"),
            ("batch-limit", "0"),
        ];
        let sticky = [("resource-stickiness", "1000")];
        let sections = [
            list("resources", self.resources),
            list("constraints", self.constraints),
            list("rsc_defaults", [parts::pairs("meta_attributes", "rsc-options", &sticky)]),
        ];
        let mut cib = parts::document(&options, sections)
            .with("crm_feature_set", "3.16.1")
            .with("validate-with", "pacemaker-3.8")
            .with("epoch", "10")
            .with("have-quorum", "1")
            .with("dc-uuid", self.nodes.to_string());
        let placed = if state == State::Start { &[][..] } else { &self.placed };
        let digests: Vec<[String; 2]> = placed.iter().map(|(id, ..)| digests(id)).collect();
        for node in 0..self.nodes {
            let (name, mut call) = (node_name(node), 0);
            let histories = placed.iter().zip(&digests).map(|((id, agent, nodes), [a, b])| {
                parts::history((id, agent), &name, nodes.contains(&node), [a, b], &mut call)
            });
            let presence = if state == State::Failed && node == 0 { SHUT_DOWN } else { ONLINE };
            parts::add_node(&mut cib, (&(node + 1).to_string(), &name), presence, histories);
        }
        cib
    }
}

/// The digests of a primitive's start and of its monitor.
fn digests(id: &str) -> [String; 2] {
    let mut parameters = Attrs::new();
    [("fake", parameter(id)), ("CRM_meta_timeout", "20000".into())].map(|(name, value)| {
        parameters.insert(name.into(), value.into());
        digest_of(&parameters).escaped(Escaping::Old).to_owned()
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    fn count_changes(state: State) -> usize {
        let cib = Arc::new(xml::parse(&big(4, 40, state)).unwrap());
        let input = scheduler::Input { now: 1_700_000_100, ..Default::default() };
        let plan =
            scheduler::schedule(&cib, scheduler::PlanOptions { input, ..Default::default() });
        let wrong: Vec<_> = plan
            .messages
            .iter()
            .filter(|m| m.severity == scheduler::model::Severity::ConfigError)
            .collect();
        assert!(wrong.is_empty(), "{wrong:?}");
        plan.changes.len()
    }

    #[test]
    fn each_state_yields_the_expected_changes() {
        assert_eq!(count_changes(State::Running), 0);
        let (start, failed) = (count_changes(State::Start), count_changes(State::Failed));
        assert!(start > failed && failed > 0, "{start} {failed}");
    }
}
