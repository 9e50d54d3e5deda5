use admin::history::timeline::Unreachable;
use events::{Draft, EventId};

use super::*;

/// Each line is `TASK RESOURCE NODE [fails]`, or `fence NODE`.
fn events(lines: &[&str]) -> Vec<Event> {
    let event = |line: &&str| {
        let words = Vec::from_iter(line.split(' '));
        let (node, data) = match words[..] {
            ["fence", target] => {
                let (target, action, result) = (target.into(), "off".into(), FencingResult::Ok);
                ("n1", EventData::Fencing { target, action, device: None, result, says: None })
            }
            _ => {
                let result = if words.len() > 3 { ActionResult::Failed } else { ActionResult::Ok };
                let data = EventData::Action {
                    resource: words[1].into(),
                    task: words[0].replace("probe", "monitor"),
                    interval_s: if words[0] == "monitor" { 10.0 } else { 0.0 },
                    result,
                    code: 0,
                    says: (words.len() > 3).then(|| "no key".into()),
                    took_s: None,
                    transition: None,
                };
                (words[2], data)
            }
        };
        Draft::new(data).into_event(EventId::default(), node)
    };
    lines.iter().map(event).collect()
}

fn announced(lines: &[&str]) -> Announced {
    Announced::new(&Vec::from_iter(events(lines).iter().filter_map(succeeded)), [])
}

fn compared(plan: &[&str], done: &[&str]) -> Comparison {
    announced(plan).compare(&Timeline { events: events(done), unreachable: Vec::new() })
}

const MOVE: [&str; 2] = ["stop web:0 n1", "start web:0 n2"];

#[test]
fn the_order_the_instance_number_and_a_probe_do_not_matter() {
    let done = ["probe web n3 fails", "start web:1 n2", "stop web n1"];
    assert_eq!(compared(&MOVE, &done), Comparison::default());
    assert!(announced(&MOVE).is_done(&events(&done)));
    assert!(!announced(&MOVE).is_done(&events(&done[..2])));
}

#[test]
fn a_restart_in_place_of_a_live_migration_fails_the_command() {
    let plan = ["migrate_to vm n1", "migrate_from vm n2", "stop vm n1"];
    let found = compared(&plan, &["migrate_to vm n1 fails", "stop vm n1", "start vm n2"]);
    assert_eq!(found.failures, ["The live migration of vm failed on n1: no key."]);
    assert_eq!(found.differences, ["not planned: start vm on n2", "not done: migrate vm to n2"]);
}

#[test]
fn a_fencing_counts_only_after_an_own_failure() {
    let own = compared(&MOVE, &["stop web n1 fails", "fence n1", "start web n2"]);
    assert_eq!(own.failures[1], "n1 was fenced after that.");
    let other = compared(&MOVE, &[MOVE[0], "stop db n3 fails", "fence n3", MOVE[1]]);
    assert_eq!(other.failures, [""; 0]);
    assert_eq!(other.differences, ["The stop of db failed on n3: no key.", "n3 was fenced."]);
    let remote = compared(&["start far n2"], &["start far n2 fails", "fence far"]);
    assert_eq!(remote.failures[1], "far was fenced after that.");
}

#[test]
fn a_node_without_a_journal_is_unknown() {
    let unreachable = vec![Unreachable { node: "n2".into(), why: "it keeps none".into() }];
    let found = announced(&MOVE).compare(&Timeline { events: events(&MOVE[..1]), unreachable });
    assert_eq!(found.differences, ["unknown: the actions on n2, as it keeps none"]);
}

#[test]
fn an_action_that_was_due_before_the_command_is_not_its_own() {
    let due = Vec::from_iter(events(&["start slow n3"]).iter().filter_map(succeeded));
    let plan = announced(&[MOVE[0], MOVE[1], "start slow n3"]).with_unrelated(&due);
    let events = events(&[MOVE[0], MOVE[1], "start slow n3 fails"]);
    let found = plan.compare(&Timeline { events, unreachable: Vec::new() });
    assert_eq!(found.failures, [""; 0]);
    assert_eq!(found.differences, ["The start of slow failed on n3: no key."]);
}

#[test]
fn the_stop_of_a_copy_outside_the_cluster_may_happen_or_not() {
    let plan = announced(&["start web n1"]).with_stops([("web", "n2")].into_iter());
    let differences = |done: &[&str]| {
        plan.compare(&Timeline { events: events(done), unreachable: Vec::new() }).differences
    };
    assert!(differences(&["stop web n2", "start web n1"]).is_empty());
    assert!(differences(&["start web n1"]).is_empty());
    assert_eq!(differences(&["stop web n3", "start web n1"]), ["not planned: stop web on n3"]);
}
