use events::{
    ActionResult, Cause, Clock, Draft, EventData, FencingResult, NodeState, Provision, Ran, Step,
};

use super::*;

mod causes;
mod downtime;
mod services;

/// 2026-12-23 00:00:00 UTC
const START_MS: i64 = 1_797_984_000_000;

/// Each line is `SECOND RECORDER WHAT`. A decision's steps are `VERB:RESOURCE:NODE`, and
/// `RESOURCE=NODE,NODE` says where a resource ran; `=` is `+=` if it is promotable. A step's
/// reason follows as a fourth part, with `~` for a space. `GROUP-PART` is a part of a service, and
/// `!CAUSE` follows the nodes. `ordered` is a decision because of the event before it.
fn events(lines: &str) -> Vec<Event> {
    let mut latest = events::EventId::default();
    let event = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let at = |word: &str| At(START_MS + axis::ms(word.parse().unwrap()));
        let action = |resource: &str, task: &str, result, interval_s| EventData::Action {
            resource: resource.into(),
            task: task.into(),
            interval_s,
            result,
            code: 7,
            says: None,
            took_s: None,
            transition: None,
        };
        let (node, data) = match words[2..] {
            ["token", after] => {
                (words[1], EventData::TokenLost { after_s: after.parse().unwrap() })
            }
            ["step", by] => (words[1], EventData::ClockStep { by_s: by.parse().unwrap() }),
            ["lost", node] => (node, EventData::Node { state: NodeState::Lost }),
            ["online", node] => (node, EventData::Node { state: NodeState::Online }),
            ["alone"] => {
                (words[1], EventData::Quorum { quorate: false, members: vec![words[1].into()] })
            }
            ["boot", alive, watchdog, ref within @ ..] => {
                let (watchdog, within_s) = (watchdog.parse().ok(), within.concat().parse().ok());
                (words[1], EventData::UncleanStart { last_alive: at(alive), within_s, watchdog })
            }
            ["link", peer] => (words[1], EventData::Link { peer: peer.into(), link: 0, up: false }),
            ["paused", for_s] => (words[1], EventData::Paused { for_s: for_s.parse().unwrap() }),
            ["killed", daemon, ref node @ ..] => (
                *node.first().unwrap_or(&words[1]),
                EventData::DaemonEnded {
                    daemon: daemon.into(),
                    signal: Some("KILL".into()),
                    status: None,
                    result: None,
                },
            ),
            ["change", with] => {
                let (with, objects) = (Some(with.into()), vec!["a".into()]);
                (words[1], EventData::Change { number: 1, by: None, with, objects })
            }
            ["silent", node] => (node, EventData::Unresponsive { for_s: 20.0 }),
            ["responds", node] => (node, EventData::Responsive {}),
            ["left", node] => (node, EventData::Node { state: NodeState::Offline }),
            ["twice", id] => (
                words[1],
                EventData::RanTwice { resource: id.into(), nodes: vec!["n1".into(), "n2".into()] },
            ),
            ["cleanup", ref ids @ ..] => (
                words[1],
                EventData::Cleanup { resources: ids.iter().map(|it| (*it).into()).collect() },
            ),
            ["settled", ref parts @ ..] => {
                let running = parts.iter().filter_map(|it| it.split_once('='));
                let running = running.map(|(id, node)| (node.into(), vec![id.into()])).collect();
                let down = parts.iter().filter(|it| !it.contains('=')).map(|it| (*it).into());
                (words[1], EventData::Settled { running, down: down.collect() })
            }
            [stage @ ("fence" | "fenced" | "unfenceable"), target] => {
                let result = match stage {
                    "fence" => FencingResult::Requested,
                    "fenced" => FencingResult::Ok,
                    _ => FencingResult::Failed,
                };
                let (target, action) = (target.into(), "reboot".into());
                (words[1], EventData::Fencing { target, action, device: None, result, says: None })
            }
            ["switched", target] => {
                let (target, action, device) = (target.into(), "reboot".into(), Some("pdu".into()));
                let result = FencingResult::Ok;
                (words[1], EventData::Fencing { target, action, device, result, says: None })
            }
            ["decide" | "ordered", ref parts @ ..] => (words[1], decision(parts)),
            ["failed", "monitor", id, node] => {
                (node, action(id, "monitor", ActionResult::Failed, 10.0))
            }
            ["failed", task, id, node] => (node, action(id, task, ActionResult::Failed, 0.0)),
            [task, id, node] => (node, action(id, task, ActionResult::Ok, 0.0)),
            _ => panic!("{line}"),
        };
        let mut clock = Clock::new(words[1]);
        clock.observe(latest);
        let because = (words[2] == "ordered").then_some(latest);
        latest = clock.issue(at(words[0]).0);
        Draft { at: at(words[0]), because, ..Draft::new(data).on(node) }
            .into_event(latest, words[1])
    };
    lines.split(';').map(event).collect()
}

fn incidents(lines: &str) -> Vec<Incident> {
    all(&events(lines))
}

fn decision(parts: &[&str]) -> EventData {
    let (mut steps, mut ran) = (Vec::new(), Vec::new());
    for part in parts {
        if let Some((id, nodes)) = part.split_once('=') {
            let provision =
                if id.ends_with('+') { Provision::Promoted } else { Provision::Started };
            let (nodes, cause) = match nodes.split_once('!') {
                Some((nodes, "ticket")) => (nodes, Some(Cause::Ticket)),
                Some((nodes, _)) => (nodes, Some(Cause::Unknown)),
                None => (nodes, None),
            };
            let service = id.split_once('-').map(|it| it.0.into());
            let nodes = nodes.split_terminator(',').map(Into::into).collect();
            ran.push(Ran {
                resource: id.trim_end_matches('+').into(),
                nodes,
                provision,
                service,
                cause,
            });
        } else if let [action, id, node, ref reason @ ..] = part.split(':').collect::<Vec<_>>()[..]
        {
            let resource = (!id.is_empty()).then(|| id.into());
            let (from, node) = node.split_once('>').map_or((None, node), |it| (Some(it.0), it.1));
            let node = Some(node.into());
            steps.push(Step {
                action: action.into(),
                resource,
                from: from.map(Into::into),
                node,
                reason: reason.first().map(|it| it.replace('~', " ")),
            });
        }
    }
    EventData::Decision { transition: 1, input: None, steps, omitted: 0, ran }
}

/// The downtimes of each incident.
fn downtimes(lines: &str) -> Vec<String> {
    let one = |it: &Downtime| format!("{} {}", it.resource, it.length().unwrap_or("down".into()));
    let each = |it: &Incident| Vec::from_iter(it.services.iter().map(one)).join(", ");
    incidents(lines).iter().map(each).collect()
}

const POWER_CUT: &str = "105 n2 token 5; 111 n2 lost n1; 111 n2 decide fence::n1 move:web:n2 \
    move:db:n2 stop:cache:n1 web=n1 db=n1 cache=n1,n2; 124 n2 fenced n1; 126 n2 start db n2; \
    126 n2 start web n2";

#[test]
fn downtime_counts_from_the_last_token_and_a_clone_that_runs_has_none() {
    for history in ["", "0 n1 start cache n1; 0 n1 start web n1;"] {
        let [incident] = &incidents(&format!("{history}{POWER_CUT}"))[..] else { panic!() };
        let (cause, outcome) = incident.summary.split_once(" and fenced. ").unwrap();
        assert!(cause.starts_with("n1 was lost at "), "{cause}");
        assert_eq!(outcome, "db and web run on n2; they were down for 26.0 s.");
        assert_eq!((incident.since.ms() - START_MS, incident.finished), (100_000, true));
        assert_eq!(lost_nodes(std::slice::from_ref(incident))[0].node, "n1");
    }
}

#[test]
fn what_follows_a_finished_incident_is_routine() {
    let later = "; 140 n2 online n1; 141 n2 decide move:web:n1 web=n2; 142 n2 stop web n2; \
        150 n2 start web n1; 150 n1 boot 100.2 true";
    let all = incidents(&format!("{POWER_CUT}{later}"));
    assert_eq!((all.len(), all[0].away_s["web"]), (1, Some(26.0)));
    assert!(all[0].summary.contains("reset by its watchdog") && lost_nodes(&all).is_empty());
}

#[test]
fn a_failed_monitor_gives_bounds_and_an_ignored_one_no_downtime() {
    let failed = "0 n1 start ip n1; 0 n1 start web n1; 100 n1 failed monitor ip n1";
    assert_eq!(downtimes(failed), [""]);
    let recovery = "; 100 n1 decide recover:ip:n1 restart:web:n1 ip=n1 web=n1; 101 n1 stop web n1; \
        101 n1 stop ip n1; 102 n1 start ip n1; 103 n1 start web n1";
    assert_eq!(downtimes(&format!("{failed}{recovery}")), ["ip 2.0 s to 12.0 s, web 2.0 s"]);
    // With Pacemaker as the DC.
    assert_eq!(
        downtimes(&format!("{failed}; 101 n1 stop ip n1; 102 n1 start ip n1")),
        ["ip 2.0 s to 12.0 s"]
    );
}

#[test]
fn a_failed_start_counts_from_the_stop_and_until_the_repair() {
    let failed = "0 n1 start web n1; 50 n1 stop web n1; 52 n1 failed start web n2; \
        52 n1 decide stop:web:n2 web=n2; 53 n1 stop web n2";
    assert_eq!(downtimes(failed), ["web down"]);
    let repaired = "; 600 n1 decide start:web:n1 web=; 650 n1 start web n1";
    assert_eq!(downtimes(&format!("{failed}{repaired}")), ["web 10 min 0 s"]);
}

#[test]
fn the_write_of_an_agent_is_not_the_last_change() {
    let change = |lines: &str| {
        incidents(&format!("{lines}; 2 n1 change crm_attribute@db; 3 n1 failed monitor a n1"))[0]
            .change
            .clone()
    };
    assert!(change("1 n1 change crm").unwrap().contains("with crm."));
    assert_eq!(change("1 n1 change cibadmin@db"), None);
}

#[test]
fn unrelated_failures_are_separate_incidents() {
    let one = |at: u32, id: &str| {
        format!(
            "{at} n1 failed monitor {id} n1; {at} n1 decide recover:{id}:n1 {id}=n1; {at}.5 n1 start {id} n1"
        )
    };
    assert_eq!(incidents(&[one(100, "a"), one(155, "b"), one(170, "b")].join(";")).len(), 2);
}

#[test]
fn a_promotable_clone_is_down_until_an_instance_is_promoted() {
    let lines = "0 n1 start db n1; 0 n1 start db n2; 1 n1 promote db n1; 101 n2 token 1; \
        102 n2 lost n1; 102 n2 decide stop:db:n1 db+=n1; 108 n2 decide promote:db:n2 db+=; \
        109 n2 promote db n2";
    assert_eq!(downtimes(lines), ["db 9.0 s"]);
    assert_eq!(incidents(lines)[0].decisions, ["stop db on n1", "promote db on n2"]);
}

#[test]
fn a_reset_of_all_nodes_counts_from_the_last_sign_of_life() {
    let lines = "0 n1 online n1; 0 n1 start web n3; 0 n1 start old n1; 5 n1 stop old n1; \
        190 n1 boot 100 true; 290 n2 boot 100 unknown; 291 n1 online n1; 291 n2 online n2; \
        292 n1 decide fence::n3 start:web:n1 start:db:n2 start:old:n1 web= db= old=; \
        295 n1 fenced n3; 300 n1 start web n1; 301 n1 start db n2; 301 n1 start old n1";
    assert_eq!(downtimes(lines), ["db 3 min 21 s, web 3 min 20 s"]);
    let begin = "n1 was reset by its watchdog after its last sign of life at ";
    assert!(incidents(lines)[0].summary.starts_with(begin));
}

#[test]
fn clock_steps_do_not_change_the_downtime() {
    for lines in [
        // On one node, and on all.
        "101 n2 token 1; 102 n3 lost n1; 102 n3 decide start:web:n2 web=n1; 18103 n3 step 18000; 18104 n3 start web n2",
        "101 n2 token 1; -35899 n3 step -36000; -35899 n2 step -36000; -35898 n3 lost n1; -35898 n2 decide start:web:n2 web=n1; -35896 n2 start web n2",
        // A step that corrected a clock.
        "-18000 n2 online n2; 50 n2 step 18000; 60 n3 online n3; 101 n2 token 1; 102 n3 lost n1; 102 n3 decide start:web:n2 web=n1; 104 n3 start web n2",
    ] {
        assert_eq!(downtimes(lines), ["web 4.0 s"], "{lines}");
    }
}

#[test]
fn the_view_of_a_node_that_was_cut_off_is_ignored() {
    for end in ["102 n1 alone", "103 n2 fenced n1"] {
        let lines = format!(
            "0 n1 start web n1; 0 n1 start db n2; 101 n1 token 1; 102 n1 lost n2; 102 n2 lost n1; \
             102 n2 decide start:web:n2 web=n1; {end}; 104 n2 start web n2"
        );
        assert_eq!(downtimes(&lines), ["web 4.0 s"], "{end}");
    }
}

#[test]
fn durations_use_suitable_units() {
    let spans = [-5, 1440, 12_900, 200_000, 7_500_000, 259_200_000].map(span);
    assert_eq!(spans, ["0.0 s", "1.4 s", "12.9 s", "3 min 20 s", "2 h 5 min", "3 days"]);
}

#[test]
fn a_report_stays_short() {
    let each = |n| format!("0 n0 start r{n} n{n}; 100 n0 lost n{n}; 101 n0 fenced n{n}");
    let lines = Vec::from_iter((1..30).map(each)).join(";");
    let incident = incidents(&lines).pop().unwrap();
    assert!(incident.report(Some("why"), 0).len() <= 12 && incident.summary.len() < 600);
}
