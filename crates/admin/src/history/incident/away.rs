//! How long services were away: what came up and went down, when, from logs and recorded operations.

use std::collections::BTreeSet;

use scheduler::text::{base_id, scan_int};
use xml::Element;

use super::Problem;
use crate::history::lines::{self, Event};
use crate::history::records::Line;

/// A ring that loses a node says so this long before the cluster does at most, in milliseconds.
pub const RING: i64 = 60_000;
/// The nodes of a ring notice the same within this time, in milliseconds.
const TOGETHER: i64 = 3000;

/// Something came up or went down.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// When, in milliseconds since 1970.
    pub at: i64,
    /// Where.
    pub node: String,
    /// What; all that ran there if it is the node that was lost.
    pub resource: Option<String>,
    /// Whether it came up.
    pub is_up: bool,
    /// Whether it was promoted or demoted, or started or stopped; `None`: both.
    pub promotion: Option<bool>,
}

/// How long something ran nowhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Absence {
    /// In milliseconds; if it is not over, until the end of what is known.
    pub ms: i64,
    /// Whether it runs again.
    pub is_over: bool,
}

/// What the logs tell, and what must have been for these troubles; and the nodes of which only is known
/// when they were missed.
pub fn of_lines(lines: &[Line], begun: i64, troubles: &[Problem]) -> (Vec<Change>, Vec<String>) {
    let mut changes: Vec<Change> = Vec::new();
    let mut missed: Vec<String> = Vec::new();
    let mut silent: Vec<i64> = Vec::new();
    for Line { at, text, .. } in lines {
        match lines::event(lines::split(text).1) {
            Some(Event::TokenLost { after_ms }) => silent.push(at - after_ms),
            Some(Event::Node { name, state: "lost" }) => {
                let is_known = changes.iter().any(|c| c.resource.is_none() && c.node == name);
                if !is_known && troubles.contains(&Problem::Lost(name.to_owned())) {
                    let since = fell_silent(&silent, *at);
                    missed.extend(since.is_none().then(|| name.to_owned()));
                    changes.push(lost(name, since.unwrap_or(*at)));
                }
            }
            Some(Event::Operation { resource, task, node, expected, .. })
                if *at >= begun - 1000 =>
            {
                let (is_up, promotion) = match task {
                    "start" | "migrate_from" => (true, Some(false)),
                    "stop" => (false, Some(false)),
                    "promote" => (true, Some(true)),
                    "demote" => (false, Some(true)),
                    "monitor" if !expected => (false, None),
                    _ => continue,
                };
                if expected || task == "monitor" {
                    let (node, resource) = (node.to_owned(), Some(resource.to_owned()));
                    changes.push(Change { at: *at, node, resource, is_up, promotion });
                }
            }
            _ => {}
        }
    }
    let mut untold = Vec::new();
    for trouble in troubles {
        match trouble {
            Problem::Lost(name) => {
                if !changes.iter().any(|c| c.resource.is_none() && c.node == *name) {
                    missed.push(name.clone());
                    untold.push(lost(name, begun));
                }
            }
            Problem::Failed { resource, task, node, at, took, .. } if task == "monitor" => {
                let is_it = |c: &Change| {
                    !c.is_up && c.node == *node && c.resource.as_deref() == Some(resource.as_str())
                };
                if !changes.iter().any(is_it) {
                    let (at, resource) = (at * 1000 + took, Some(resource.clone()));
                    let node = node.clone();
                    untold.push(Change { at, node, resource, is_up: false, promotion: None });
                }
            }
            Problem::Failed { .. } | Problem::NoQuorum => {}
        }
    }
    changes.extend(untold);
    (changes, missed)
}

fn lost(node: &str, at: i64) -> Change {
    Change { at, node: node.to_owned(), resource: None, is_up: false, promotion: None }
}

/// When the node fell silent that the cluster missed at `lost`.
fn fell_silent(silent: &[i64], lost: i64) -> Option<i64> {
    let last = silent.iter().filter(|at| (lost - RING..=lost).contains(*at)).max()?;
    silent.iter().filter(|at| (last - TOGETHER..=*last).contains(*at)).min().copied()
}

/// What a document records from `begun` on, where `known` does not tell it.
pub fn of_document(cib: &Element, begun: i64, known: &[Change]) -> Vec<Change> {
    let mut found = Vec::new();
    let states = cib.child("status").into_iter().flat_map(|all| all.children_named("node_state"));
    for state in states {
        let node = state.get("uname").unwrap_or("");
        let resources = state.at(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::children);
        for resource in resources {
            for op in resource.children() {
                let number = |name: &str| op.get(name).and_then(scan_int);
                let (is_up, promotion) = match op.get("operation") {
                    Some("start" | "migrate_from") => (true, Some(false)),
                    Some("stop") => (false, Some(false)),
                    Some("promote") => (true, Some(true)),
                    Some("demote") => (false, Some(true)),
                    _ => continue,
                };
                let at = number("last-rc-change").unwrap_or(0) * 1000;
                let at = at + number("exec-time").unwrap_or(0);
                let id = resource.id().unwrap_or("");
                let is_known = known.iter().any(|change| {
                    (change.is_up, change.promotion, change.node.as_str())
                        == (is_up, promotion, node)
                        && change.resource.as_deref().map(base_id) == Some(base_id(id))
                });
                if number("rc-code") == Some(0) && at >= begun && !is_known {
                    let (node, resource) = (node.to_owned(), Some(id.to_owned()));
                    found.push(Change { at, node, resource, is_up, promotion });
                }
            }
        }
    }
    found
}

/// How long something that ran on these nodes ran on none, and where it runs in the end. `None` if it
/// ran somewhere all the time.
pub fn absence(from: &[String], changes: &[&Change]) -> Option<(Absence, Vec<String>)> {
    let mut running: BTreeSet<&str> = from.iter().map(String::as_str).collect();
    let (mut ms, mut since, mut was_away) = (0, None, false);
    for change in changes {
        if change.is_up {
            running.insert(&change.node);
            ms += since.take().map_or(0, |since| change.at - since);
        } else {
            running.remove(change.node.as_str());
            if running.is_empty() && since.is_none() {
                since = Some(change.at);
                was_away = true;
            }
        }
    }
    let last = changes.last().map_or(0, |change| change.at);
    let absence =
        Absence { ms: ms + since.map_or(0, |since| last - since), is_over: since.is_none() };
    was_away.then(|| (absence, running.into_iter().map(str::to_owned).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(at: i64, node: &str, is_up: bool) -> Change {
        Change { at, node: node.into(), resource: Some("a".into()), is_up, promotion: Some(false) }
    }

    #[test]
    fn a_service_is_away_while_it_runs_nowhere() {
        let told = |from: &[&str], changes: &[Change]| {
            let from: Vec<String> = from.iter().map(|node| (*node).to_owned()).collect();
            let changes: Vec<&Change> = changes.iter().collect();
            absence(&from, &changes).map(|(away, to)| (away.ms, away.is_over, to.join(" ")))
        };
        let moved = [change(10, "n1", false), change(25, "n2", true)];
        assert_eq!(told(&["n1"], &moved), Some((15, true, "n2".into())));
        assert_eq!(told(&["n1", "n2"], &moved), None);
        let twice = [&moved[..], &[change(30, "n2", false), change(31, "n2", true)]].concat();
        assert_eq!(told(&["n1"], &twice), Some((16, true, "n2".into())));
        assert_eq!(told(&["n1"], &moved[..1]), Some((0, false, String::new())));
    }

    #[test]
    fn a_node_is_away_since_it_fell_silent() {
        let line = |at: i64, text: &str| Line { at, node: "n2".into(), text: text.into() };
        let lines = [
            line(
                100_000,
                "corosync notice [TOTEM ] A processor failed, forming new configuration: \
                           token timed out (3000ms), waiting 3600ms for consensus.",
            ),
            line(103_700, "x notice: Node n1 state is now lost | nodeid=1 previous=member"),
            line(
                104_000,
                "x info: Transition 0 action 1 (a_start_0 on n2): expected 'ok' and got 'ok'",
            ),
        ];
        let troubles = [Problem::Lost("n1".into())];
        let (changes, missed) = of_lines(&lines, 90_000, &troubles);
        let told: Vec<(i64, &str, bool)> =
            changes.iter().map(|change| (change.at, change.node.as_str(), change.is_up)).collect();
        assert_eq!(told, [(97_000, "n1", false), (104_000, "n2", true)]);
        assert!(missed.is_empty());
        // A node that was told to leave is not lost.
        assert_eq!(of_lines(&lines, 90_000, &[]).0.len(), 1);
        // Without the ring's log only this is known.
        assert_eq!(of_lines(&lines[1..], 90_000, &troubles).1, ["n1"]);
    }
}
