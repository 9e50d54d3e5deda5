//! Calculates the downtime of services from the journal of events, the logs and operation history.

use std::collections::BTreeSet;

use events::{ActionResult, EventData, NodeState};
use scheduler::text::{base_id, scan_int};
use xml::Element;

use super::Problem;
use crate::history::lines::{self, Event};
use crate::history::records::Line;

/// The longest assumed delay between a node's failure and Pacemaker reporting it as lost.
pub const DETECTION_DELAY_MAX_MS: i64 = 60_000;
/// Token losses logged at most this far apart count as the same event.
const SAME_EVENT_MS: i64 = 3000;

/// A resource came up or went down, or a node was lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// In milliseconds since 1970.
    pub at: i64,
    pub node: String,
    /// `None` if the node was lost with all its resources.
    pub resource: Option<String>,
    pub is_up: bool,
    /// `true` for promote or demote, `false` for start or stop, `None` for a failure, which affects
    /// both roles.
    pub promotion: Option<bool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Downtime {
    /// If the service is still down, this counts up to the last known event.
    pub ms: i64,
    /// Whether the service is running again.
    pub is_over: bool,
}

/// Converts a node loss or an action result in the journal to its time and the matching log event.
fn of_journal(event: &events::Event) -> Option<(i64, Event<'_>)> {
    let node = &event.node;
    let found = match &event.data {
        EventData::Node { state: NodeState::Lost } => Event::Node { name: node, state: "lost" },
        EventData::Action { resource, task, result, .. } => {
            let expected = *result == ActionResult::Ok;
            Event::Operation { resource, task, node, outcome: "", expected }
        }
        _ => return None,
    };
    Some((event.at.0, found))
}

/// The events around an incident, with their times. If the journal reaches back to `begun`, the
/// start of the incident, it replaces the logs except for token losses, which only the logs have.
pub fn timed_events<'a>(
    lines: &'a [Line],
    journal: &'a [events::Event],
    begun: i64,
) -> Vec<(i64, Event<'a>)> {
    let logged =
        lines.iter().filter_map(|line| Some((line.at, lines::event(lines::split(&line.text).1)?)));
    // Without logs, the incident's start is known only to the second.
    if !journal.iter().any(|event| event.at.0 < begun + 1000) {
        return logged.collect();
    }
    let token_losses = logged.filter(|(_, event)| matches!(event, Event::TokenLost { .. }));
    let mut all: Vec<_> = token_losses.chain(journal.iter().filter_map(of_journal)).collect();
    all.sort_by_key(|(at, _)| *at);
    all
}

/// Returns the state changes found in the events or implied by the problems, and the lost nodes for
/// which only the time of detection is known.
pub fn of_events(
    timed: Vec<(i64, Event<'_>)>,
    begun: i64,
    problems: &[Problem],
) -> (Vec<Change>, Vec<String>) {
    let mut changes: Vec<Change> = Vec::new();
    let mut failure_time_unknown: Vec<String> = Vec::new();
    // When the token was last received: the time of each message minus the token timeout.
    let mut token_losses: Vec<i64> = Vec::new();
    for (at, event) in timed {
        match event {
            Event::TokenLost { after_ms } => token_losses.push(at - after_ms),
            Event::Node { name, state: "lost" } => {
                let is_known = changes.iter().any(|c| c.resource.is_none() && c.node == name);
                if !is_known && problems.contains(&Problem::Lost(name.to_owned())) {
                    let since = failure_time(&token_losses, at);
                    failure_time_unknown.extend(since.is_none().then(|| name.to_owned()));
                    changes.push(lost(name, since.unwrap_or(at)));
                }
            }
            Event::Operation { resource, task, node, expected, .. } if at >= begun - 1000 => {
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
                    changes.push(Change { at, node, resource, is_up, promotion });
                }
            }
            _ => {}
        }
    }
    let mut unlogged = Vec::new();
    for problem in problems {
        match problem {
            Problem::Lost(name) => {
                if !changes.iter().any(|c| c.resource.is_none() && c.node == *name) {
                    failure_time_unknown.push(name.clone());
                    unlogged.push(lost(name, begun));
                }
            }
            Problem::Failed { resource, task, node, at, duration_ms, .. } if task == "monitor" => {
                let is_match = |c: &Change| {
                    !c.is_up && c.node == *node && c.resource.as_deref() == Some(resource.as_str())
                };
                if !changes.iter().any(is_match) {
                    let (at, resource) = (at * 1000 + duration_ms, Some(resource.clone()));
                    let node = node.clone();
                    unlogged.push(Change { at, node, resource, is_up: false, promotion: None });
                }
            }
            Problem::Failed { .. } | Problem::NoQuorum => {}
        }
    }
    changes.extend(unlogged);
    (changes, failure_time_unknown)
}

fn lost(node: &str, at: i64) -> Change {
    Change { at, node: node.to_owned(), resource: None, is_up: false, promotion: None }
}

/// Estimates when a node failed, given that it was reported lost at time `lost`. The estimate is
/// the start of the last series of token losses before that.
fn failure_time(token_losses: &[i64], lost: i64) -> Option<i64> {
    let last = token_losses
        .iter()
        .filter(|at| (lost - DETECTION_DELAY_MAX_MS..=lost).contains(*at))
        .max()?;
    token_losses.iter().filter(|at| (last - SAME_EVENT_MS..=*last).contains(*at)).min().copied()
}

/// The state changes since `begun` that are in the CIB's operation history but not in `known`.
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

/// The downtime and final nodes of a service that initially ran on `from`. `None` if it had no
/// downtime.
pub fn measure(from: &[String], changes: &[&Change]) -> Option<(Downtime, Vec<String>)> {
    let mut running: BTreeSet<&str> = from.iter().map(String::as_str).collect();
    let (mut ms, mut since, mut was_down) = (0, None, false);
    for change in changes {
        if change.is_up {
            running.insert(&change.node);
            ms += since.take().map_or(0, |since| change.at - since);
        } else {
            running.remove(change.node.as_str());
            if running.is_empty() && since.is_none() {
                since = Some(change.at);
                was_down = true;
            }
        }
    }
    let last = changes.last().map_or(0, |change| change.at);
    let downtime =
        Downtime { ms: ms + since.map_or(0, |since| last - since), is_over: since.is_none() };
    was_down.then(|| (downtime, running.into_iter().map(str::to_owned).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(at: i64, node: &str, is_up: bool) -> Change {
        Change { at, node: node.into(), resource: Some("a".into()), is_up, promotion: Some(false) }
    }

    #[test]
    fn the_journal_replaces_logged_results_if_it_covers_the_incident() {
        let line =
            |at: i64, text: &str| Line { at, node: "n1".into(), text: format!("notice: {text}") };
        let lines = [
            line(5000, "A processor failed, forming new configuration: token timed out (2250ms)"),
            line(9000, "Transition 5 action 16 (web_start_0 on n1): expected 'ok' and got 'ok'"),
        ];
        let lost = events::Draft::new(EventData::Node { state: NodeState::Lost }).on("n2");
        let lost = events::Draft { at: events::At(8000), ..lost };
        let journal = [lost.into_event(events::EventId::default(), "n1")];
        let times = |begun: i64| -> Vec<i64> {
            timed_events(&lines, &journal, begun).into_iter().map(|(at, _)| at).collect()
        };
        assert_eq!((times(8000), times(6000)), (vec![5000, 8000], vec![5000, 9000]));
        let timed = timed_events(&lines, &journal, 8000);
        let (changes, unknown) = of_events(timed, 8000, &[Problem::Lost("n2".into())]);
        assert_eq!((changes, unknown), (vec![super::lost("n2", 2750)], Vec::new()));
    }

    #[test]
    fn downtime_counts_while_no_instance_runs() {
        let actual = |from: &[&str], changes: &[Change]| {
            let from: Vec<String> = from.iter().map(|node| (*node).to_owned()).collect();
            let changes: Vec<&Change> = changes.iter().collect();
            measure(&from, &changes)
                .map(|(downtime, to)| (downtime.ms, downtime.is_over, to.join(" ")))
        };
        let moved = [change(10, "n1", false), change(25, "n2", true)];
        assert_eq!(actual(&["n1"], &moved), Some((15, true, "n2".into())));
        assert_eq!(actual(&["n1", "n2"], &moved), None);
        let twice = [&moved[..], &[change(30, "n2", false), change(31, "n2", true)]].concat();
        assert_eq!(actual(&["n1"], &twice), Some((16, true, "n2".into())));
        assert_eq!(actual(&["n1"], &moved[..1]), Some((0, false, String::new())));
    }

    #[test]
    fn node_failure_is_dated_from_token_loss() {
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
        let problems = [Problem::Lost("n1".into())];
        let (changes, failure_time_unknown) =
            of_events(timed_events(&lines, &[], 0), 90_000, &problems);
        let actual: Vec<(i64, &str, bool)> =
            changes.iter().map(|change| (change.at, change.node.as_str(), change.is_up)).collect();
        assert_eq!(actual, [(97_000, "n1", false), (104_000, "n2", true)]);
        assert!(failure_time_unknown.is_empty());
        // A clean shutdown does not count as a loss.
        assert_eq!(of_events(timed_events(&lines, &[], 0), 90_000, &[]).0.len(), 1);
        // Without Corosync's log, only the time of detection is known.
        assert_eq!(of_events(timed_events(&lines[1..], &[], 0), 90_000, &problems).1, ["n1"]);
    }
}
