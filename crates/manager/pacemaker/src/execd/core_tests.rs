//! Tests of the executor's core with a simulated clock.

mod changes;

use agents::Outcome;
use agents::exit_status::ExecStatus;
use base::{Now, Time};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use xml::Element;

use super::command::JobId;
use super::core::{Core, Input, Output};

fn at(ms: u64) -> Now {
    Now { mono: Time::from_millis(ms), unix_seconds: 1_700_000_000 + (ms / 1000) as i64 }
}

struct Harness {
    core: Core,
}

impl Harness {
    fn new() -> Harness {
        let mut harness = Harness { core: Core::new() };
        for client in [1, 2] {
            let uuid = format!("uuid-{client}");
            harness.input(0, Input::Connected { client, uuid, privileged: true });
            let hello = "<lrmd_command lrmd_op='register' lrmd_clientname='crmd' lrmd_protocol_version='1.1'/>";
            let out = harness.request(0, client, hello);
            assert!(
                out[0].contains("lrmd_rc=\"0\"") && out[0].contains("lrmd_clientid"),
                "{out:?}"
            );
        }
        let out = harness.request(
            0,
            1,
            &rsc_command(
                "lrmd_rsc_register",
                "R",
                "lrmd_class='ocf' lrmd_provider='pacemaker' lrmd_type='Dummy'",
                "",
            ),
        );
        assert_eq!(out.len(), 3, "a reply and a notification for both: {out:?}");
        harness
    }

    fn input(&mut self, ms: u64, input: Input<'_>) -> Vec<String> {
        self.core.handle_input(at(ms), input);
        self.drain()
    }

    fn request(&mut self, ms: u64, client: u64, text: &str) -> Vec<String> {
        let request: Element = xml::parse(text).unwrap();
        self.input(ms, Input::Request { client, request: &request })
    }

    /// Requests an action on resource `R` as client 1. `more` has further XML attributes. `callopt`
    /// 4 is `OPT_NOTIFY_CHANGES`.
    fn exec(&mut self, ms: u64, action: &str, more: &str, callopt: u32) -> Vec<String> {
        let data = format!("lrmd_rsc_action='{action}' {more}");
        let text = rsc_command("lrmd_rsc_exec", "R", &data, &format!("lrmd_callopt='{callopt}'"));
        self.request(ms, 1, &text)
    }

    fn end(&mut self, ms: u64, job: u64, rc: i32) -> Vec<String> {
        let outcome = Outcome::new(rc, ExecStatus::Done);
        self.input(ms, Input::Ended { job: JobId(job), outcome, output: String::new() })
    }

    /// Advances the clock to `ms` and returns the outputs.
    fn time(&mut self, ms: u64) -> Vec<String> {
        self.core.handle_timeout(at(ms));
        self.drain()
    }

    fn drain(&mut self) -> Vec<String> {
        std::iter::from_fn(|| self.core.poll_output())
            .map(|output| match output {
                Output::Respond { client, reply } => format!("reply {client} {}", reply.to_text()),
                Output::Notify { client, event } => format!("event {client} {}", event.to_text()),
                Output::Start { job, call } => format!("start {} {}", job.0, call.action),
                Output::Fence { job, call } => format!("fence {} {}", job.0, call.action),
                Output::Kill { job, group, .. } => format!("kill {} {group}", job.0),
                Output::ProviderRegistered { client, .. } => format!("provides {client}"),
                Output::Forward { client, message } => {
                    format!("forward {client} {}", message.to_text())
                }
                Output::Watch { subjects, .. } => format!("watch {}", subjects.len()),
                Output::Alert { path, .. } => format!("alert {path}"),
                Output::CheckWatchdog { value } => format!("watchdog {value}"),
            })
            .collect()
    }

    fn deadline(&self) -> Option<u64> {
        self.core.next_deadline().map(Time::as_millis)
    }
}

fn rsc_command(op: &str, id: &str, data: &str, attrs: &str) -> String {
    format!(
        "<lrmd_command lrmd_op='{op}' {attrs}><lrmd_calldata>\
         <lrmd_rsc lrmd_rsc_id='{id}' {data}><attributes a='1' CRM_meta_timeout='20000'/></lrmd_rsc>\
         </lrmd_calldata></lrmd_command>"
    )
}

/// An attribute of the XML in a `reply` or `event` line; `-` if it is missing.
fn attr(text: &str, name: &str) -> String {
    let element = xml::parse(text.splitn(3, ' ').nth(2).unwrap()).unwrap();
    element.get(name).unwrap_or("-").to_owned()
}

#[test]
fn one_action_at_a_time_and_all_fields_in_the_notification() {
    let mut harness = Harness::new();
    let out = harness.exec(1000, "start", "lrmd_timeout='20000' lrmd_rsc_userdata_str='key'", 0);
    assert_eq!(out[1], "start 1 start");
    let call_id = attr(&out[0], "lrmd_rc");
    let out = harness.exec(1500, "monitor", "lrmd_timeout='20000'", 0);
    assert_eq!(out.len(), 1, "waits: {out:?}");
    let out = harness.end(3000, 1, 0);
    assert_eq!(out.len(), 3, "{out:?}");
    assert!(out[0].starts_with("event 1 ") && out[1].starts_with("event 2 "));
    for (name, want) in [
        ("lrmd_exec_rc", "0"),
        ("lrmd_exec_op_status", "0"),
        ("lrmd_callid", call_id.as_str()),
        ("lrmd_exec_time", "2000"),
        ("lrmd_queue_time", "0"),
        ("lrmd_timeout", "20000"),
        ("lrmd_rsc_interval", "0"),
        ("lrmd_rsc_deleted", "0"),
        ("lrmd_run_time", "1700000001"),
        ("lrmd_rsc_action", "start"),
        ("lrmd_rsc_userdata_str", "key"),
    ] {
        assert_eq!(attr(&out[0], name), want, "{name}");
    }
    assert!(out[0].contains("<attributes CRM_meta_timeout=\"20000\" a=\"1\"/>"));
    assert_eq!(out[2], "start 2 monitor");
    assert_eq!(attr(&harness.end(3100, 2, 7)[0], "lrmd_queue_time"), "1500");
}

#[test]
fn recurring_actions_report_only_changes() {
    let mut harness = Harness::new();
    let more = "lrmd_rsc_interval='10000' lrmd_timeout='20000'";
    assert_eq!(harness.exec(0, "monitor", more, 4)[1], "start 1 monitor");
    assert_eq!(harness.end(500, 1, 0).len(), 2, "the first result is reported");
    assert_eq!(harness.deadline(), Some(10_500), "counted from completion");
    assert_eq!(harness.time(10_499).len(), 0);
    assert_eq!(harness.time(10_500), ["start 2 monitor"]);
    assert_eq!(harness.end(10_600, 2, 0).len(), 0, "no change");
    assert_eq!(harness.time(20_600), ["start 3 monitor"]);
    let out = harness.end(20_700, 3, 7);
    assert_eq!(attr(&out[0], "lrmd_exec_rc"), "7");
    assert_eq!(attr(&out[0], "lrmd_rcchange_time"), "1700000020");
    // A duplicate request is merged, runs at once, and is reported even with an unchanged result.
    let out = harness.exec(21_000, "monitor", more, 4);
    assert_eq!(out[1], "start 4 monitor");
    assert_eq!(harness.end(21_100, 4, 7).len(), 2);
    assert_eq!(harness.deadline(), Some(31_100), "one of them, not two");
}

#[test]
fn agents_are_killed_on_timeout() {
    let mut harness = Harness::new();
    harness.exec(0, "start", "lrmd_timeout='5000'", 0);
    assert_eq!(harness.deadline(), Some(5000));
    assert_eq!(harness.time(4999).len(), 0);
    assert_eq!(harness.time(5000), ["kill 1 true"]);
    assert_eq!(harness.time(6000).len(), 0, "once");
    let outcome = Outcome::new(1, ExecStatus::Timeout);
    let out = harness.input(6000, Input::Ended { job: JobId(1), outcome, output: "x".into() });
    assert_eq!(attr(&out[0], "lrmd_exec_op_status"), "2");
    assert_eq!(attr(&out[0], "lrmd_rsc_output"), "x");
}

#[test]
fn a_start_delay_holds_up_the_queue() {
    let mut harness = Harness::new();
    assert_eq!(harness.exec(0, "monitor", "lrmd_rsc_start_delay='3000'", 0).len(), 1);
    assert_eq!(harness.exec(100, "start", "", 0).len(), 1);
    assert_eq!(harness.deadline(), Some(3000));
    assert_eq!(harness.time(3000), ["start 1 monitor"]);
    assert_eq!(harness.end(3001, 1, 0).pop().as_deref(), Some("start 2 start"));
}

#[test]
fn cancelling_in_every_state() {
    let mut harness = Harness::new();
    let monitor = "lrmd_rsc_interval='10000' lrmd_timeout='20000'";
    let cancel = |harness: &mut Harness, ms: u64| {
        let data = "lrmd_rsc_action='monitor' lrmd_rsc_interval='10000'";
        harness.request(ms, 1, &rsc_command("lrmd_rsc_cancel", "R", data, ""))
    };
    let out = cancel(&mut harness, 0);
    assert_eq!(attr(&out[0], "lrmd_rc"), "-95", "no such action");
    // Waiting for its next run.
    harness.exec(0, "monitor", monitor, 4);
    harness.end(100, 1, 0);
    let out = cancel(&mut harness, 200);
    assert_eq!(out.iter().filter(|line| line.contains("lrmd_exec_op_status=\"1\"")).count(), 2);
    assert!(out.iter().any(|line| line.starts_with("reply 1") && attr(line, "lrmd_rc") == "0"));
    assert_eq!(harness.deadline(), None);
    // Running.
    harness.exec(300, "monitor", monitor, 4);
    let out = cancel(&mut harness, 400);
    assert!(out.contains(&"kill 2 true".to_owned()), "{out:?}");
    let out = harness.end(450, 2, 0);
    assert_eq!(attr(&out[0], "lrmd_exec_op_status"), "1");
    assert_eq!(harness.deadline(), None);
    // Queued behind another action.
    harness.exec(500, "start", "", 0);
    harness.exec(510, "monitor", monitor, 4);
    let out = cancel(&mut harness, 520);
    assert!(out.iter().any(|line| line.contains("lrmd_exec_op_status=\"1\"")));
    harness.end(600, 3, 0);
    assert!(!harness.core.is_busy());
}

#[test]
fn stop_cancels_recurring_actions() {
    let mut harness = Harness::new();
    harness.exec(0, "monitor", "lrmd_rsc_interval='10000'", 4);
    harness.end(100, 1, 0);
    let out = harness.exec(200, "stop", "", 0);
    assert!(out.iter().any(|line| line.contains("lrmd_exec_op_status=\"1\"")), "{out:?}");
    assert_eq!(out.last().map(String::as_str), Some("start 2 stop"));
}

#[test]
fn unregistering_while_active_reports_the_deletion() {
    let mut harness = Harness::new();
    harness.exec(0, "start", "", 0);
    let out = harness.request(10, 1, &rsc_command("lrmd_rsc_unregister", "R", "", ""));
    assert_eq!(attr(&out[0], "lrmd_rc"), "-115");
    let out = harness.request(20, 1, &rsc_command("lrmd_rsc_info", "R", "", ""));
    assert_eq!(attr(&out[0], "lrmd_rc"), "-19");
    let out = harness.end(30, 1, 0);
    assert_eq!(attr(&out[0], "lrmd_rsc_deleted"), "1");
}

#[test]
fn disconnect_cancels_the_clients_recurring_actions() {
    let mut harness = Harness::new();
    harness.request(0, 1, &rsc_command("lrmd_rsc_unregister", "R", "", ""));
    let data = "lrmd_class='ocf' lrmd_provider='pacemaker' lrmd_type='Dummy'";
    harness.request(0, 1, &rsc_command("lrmd_rsc_register", "R", data, "lrmd_callopt='3'"));
    harness.exec(0, "monitor", "lrmd_rsc_interval='10000'", 4);
    harness.end(100, 1, 0);
    harness.input(200, Input::Disconnected { client: 1 });
    assert_eq!(harness.deadline(), None);
}

#[test]
fn device_actions_go_to_the_fencer_except_probes() {
    let mut harness = Harness::new();
    let data = "lrmd_class='stonith' lrmd_type='fence_x'";
    harness.request(0, 1, &rsc_command("lrmd_rsc_register", "F", data, ""));
    let exec = |harness: &mut Harness, action: &str| {
        harness.request(
            0,
            1,
            &rsc_command("lrmd_rsc_exec", "F", &format!("lrmd_rsc_action='{action}'"), ""),
        )
    };
    assert_eq!(attr(&exec(&mut harness, "monitor")[1], "lrmd_exec_rc"), "7");
    assert_eq!(exec(&mut harness, "start")[1], "fence 2 start");
    harness.end(1, 2, 0);
    assert_eq!(attr(&exec(&mut harness, "monitor")[1], "lrmd_exec_rc"), "0");
    let recurring = "lrmd_rsc_action='monitor' lrmd_rsc_interval='600000'";
    let outputs = harness.request(1, 1, &rsc_command("lrmd_rsc_exec", "F", recurring, ""));
    assert_eq!(outputs[1], "fence 4 monitor");
    harness.end(1, 4, 0);
    // The loss of the fencer fails the recurring monitor at once, and later probes.
    let failed = harness.input(2, Input::FencerLost);
    assert_eq!(attr(&failed[0], "lrmd_rsc_interval"), "600000");
    assert_eq!(attr(&failed[0], "lrmd_exec_op_status"), "8");
    assert_eq!(attr(&exec(&mut harness, "monitor")[1], "lrmd_exec_op_status"), "8");
}

/// A failed stop would get the node fenced.
#[test]
fn device_stop_succeeds_without_the_fencer() {
    let mut harness = Harness::new();
    let data = "lrmd_class='stonith' lrmd_type='fence_x'";
    harness.request(0, 1, &rsc_command("lrmd_rsc_register", "F", data, ""));
    for (action, rc) in [("start", "1"), ("stop", "0")] {
        let data = format!("lrmd_rsc_action='{action}'");
        let outputs = harness.request(0, 1, &rsc_command("lrmd_rsc_exec", "F", &data, ""));
        let job = outputs[1].split(' ').nth(1).and_then(|job| job.parse().ok()).unwrap();
        let error = std::io::Error::from(std::io::ErrorKind::NotConnected);
        let outcome = super::fencer::not_connected(&error);
        let out =
            harness.input(1, Input::Ended { job: JobId(job), outcome, output: String::new() });
        assert_eq!(attr(&out[0], "lrmd_exec_rc"), rc, "{action}: {out:?}");
    }
}

#[test]
fn unprivileged_clients_may_only_register_and_poke() {
    let mut harness = Harness::new();
    harness.input(0, Input::Connected { client: 9, uuid: "u".into(), privileged: false });
    let out =
        harness.request(0, 9, &rsc_command("lrmd_rsc_exec", "R", "lrmd_rsc_action='start'", ""));
    assert_eq!(out.len(), 1);
    assert_eq!(attr(&out[0], "lrmd_rc"), "-13");
}

#[test]
fn invalid_requests_get_an_error_reply() {
    let mut harness = Harness::new();
    for (text, rc) in [
        ("<lrmd_command lrmd_op='what'/>", "-95"),
        ("<x/>", "-95"),
        ("<lrmd_command lrmd_op='lrmd_rsc_exec'/>", "-22"),
        (
            "<lrmd_command lrmd_op='lrmd_rsc_exec'><lrmd_rsc lrmd_rsc_id='none'/></lrmd_command>",
            "-19",
        ),
        ("<lrmd_command lrmd_op='lrmd_rsc_register'/>", "-22"),
        (
            "<lrmd_command lrmd_op='lrmd_rsc_register'><lrmd_rsc lrmd_rsc_id='x' lrmd_class='odd' lrmd_type='y'/></lrmd_command>",
            "-22",
        ),
        ("<lrmd_command lrmd_op='lrmd_rsc_unregister'/>", "-19"),
        ("<lrmd_command lrmd_op='lrmd_alert_exec'/>", "-22"),
    ] {
        assert_eq!(attr(&harness.request(0, 1, text)[0], "lrmd_rc"), rc, "{text}");
    }
}

/// Invariants under random requests: no panic, at most one running action per resource, no more
/// notifications of one-shot actions than accepted requests, and an empty queue at the end.
#[test]
fn random_sequences_keep_the_invariants() {
    for seed in 0..300u64 {
        let mut harness = Harness::new();
        let mut rng = StdRng::seed_from_u64(seed);
        let mut roll = |sides: u64| rng.random_range(0..sides);
        let (mut ms, mut running, mut accepted, mut reported) = (0, Vec::<u64>::new(), 0, 0);
        for _ in 0..60 {
            ms += roll(4000);
            let out = match roll(6) {
                0 | 1 => harness.exec(
                    ms,
                    ["start", "stop", "promote"][roll(3) as usize],
                    "lrmd_timeout='8000'",
                    0,
                ),
                2 => harness.exec(ms, "monitor", "lrmd_rsc_interval='3000' lrmd_timeout='8000'", 4),
                3 => harness.request(
                    ms,
                    1,
                    &rsc_command(
                        "lrmd_rsc_cancel",
                        "R",
                        "lrmd_rsc_action='monitor' lrmd_rsc_interval='3000'",
                        "",
                    ),
                ),
                4 => harness.time(ms),
                _ => match running.pop() {
                    Some(job) => harness.end(ms, job, [0, 7][roll(2) as usize]),
                    None => harness.time(ms),
                },
            };
            for line in out {
                if let Some(rest) = line.strip_prefix("start ") {
                    running.push(rest.split(' ').next().unwrap().parse().unwrap());
                    assert!(running.len() <= 1, "seed {seed}: {running:?}");
                }
                if line.starts_with("reply 1") && attr(&line, "lrmd_rc").parse::<i32>().unwrap() > 0
                {
                    accepted += 1;
                }
                if line.starts_with("event 1") && attr(&line, "lrmd_rsc_action") != "monitor" {
                    reported += 1;
                }
            }
        }
        while let Some(job) = running.pop() {
            for line in harness.end(ms, job, 0) {
                if let Some(rest) = line.strip_prefix("start ") {
                    running.push(rest.split(' ').next().unwrap().parse().unwrap());
                }
                if line.starts_with("event 1") && attr(&line, "lrmd_rsc_action") != "monitor" {
                    reported += 1;
                }
            }
        }
        assert!(reported <= accepted, "seed {seed}");
        assert!(!harness.core.is_busy(), "seed {seed}");
    }
}

/// Requests built from random protocol fragments are answered or ignored, without a panic.
#[test]
fn random_requests_never_panic() {
    const NAMES: [&str; 14] = [
        "lrmd_op",
        "lrmd_rsc_id",
        "lrmd_class",
        "lrmd_provider",
        "lrmd_type",
        "lrmd_rsc_action",
        "lrmd_rsc_interval",
        "lrmd_rsc_start_delay",
        "lrmd_timeout",
        "lrmd_callopt",
        "lrmd_protocol_version",
        "lrmd_watchdog",
        "lrmd_alert_id",
        "lrmd_alert_path",
    ];
    const VALUES: [&str; 22] = [
        "register",
        "lrmd_rsc_register",
        "lrmd_rsc_unregister",
        "lrmd_rsc_exec",
        "lrmd_rsc_cancel",
        "lrmd_rsc_info",
        "lrmd_get_recurring",
        "lrmd_check",
        "lrmd_alert_exec",
        "R",
        "S",
        "ocf",
        "stonith",
        "service",
        "monitor",
        "stop",
        "0",
        "-1",
        "4294967296",
        "99999999999999999999",
        "",
        "\u{1}\u{fffd}",
    ];
    const TAGS: [&str; 5] =
        ["lrmd_command", "lrmd_calldata", "lrmd_rsc", "attributes", "lrmd_alert"];
    let mut harness = Harness::new();
    let mut rng = StdRng::seed_from_u64(1);
    let mut roll = |sides: usize| rng.random_range(0..sides);
    for round in 0..20_000u64 {
        let mut element = Element::new(TAGS[roll(TAGS.len())]);
        for _ in 0..3 {
            let mut outer = Element::new(TAGS[roll(TAGS.len())]);
            for _ in 0..roll(6) {
                outer.set(NAMES[roll(NAMES.len())], VALUES[roll(VALUES.len())]);
            }
            outer.push(element);
            element = outer;
        }
        // The first nine values are the operations.
        element.set("lrmd_op", VALUES[roll(9)]);
        harness.input(round, Input::Request { client: 1, request: &element });
        if roll(4) == 0 {
            harness.end(round, roll(500) as u64, roll(9) as i32);
        }
        if roll(50) == 0 {
            harness.time(round);
        }
    }
}

#[test]
fn many_resources_run_at_their_deadlines() {
    let mut harness = Harness::new();
    for at in 0..20 {
        let rsc = format!("r{at}");
        let known = "lrmd_class='ocf' lrmd_provider='pacemaker' lrmd_type='Dummy'";
        harness.request(0, 1, &rsc_command("lrmd_rsc_register", &rsc, known, ""));
        let data = "lrmd_rsc_action='monitor' lrmd_rsc_interval='1000' lrmd_timeout='700'";
        let out = harness.request(0, 1, &rsc_command("lrmd_rsc_exec", &rsc, data, ""));
        assert_eq!(out[1], format!("start {} monitor", at + 1));
        // The actions complete in reverse order of their requests.
        harness.end(100 - at, at + 1, 0);
    }
    harness.request(200, 1, &rsc_command("lrmd_rsc_unregister", "r10", "", ""));
    for at in (0..20).rev().filter(|at| *at != 10) {
        let due = 1100 - at;
        assert_eq!(harness.deadline(), Some(due), "r{at}");
        assert_eq!(harness.time(due - 1), Vec::<String>::new(), "r{at}");
        assert_eq!(harness.time(due).len(), 1, "r{at}");
    }
    // All are running now, so the next deadline is the earliest timeout.
    assert_eq!(harness.deadline(), Some(1081 + 700));
}

fn remote_node() -> Harness {
    let mut harness = Harness { core: Core::of_remote_node(Time::ZERO, Some("standby".into())) };
    harness.input(0, Input::Connected { client: 1, uuid: "tool".into(), privileged: true });
    harness.input(0, Input::ControllerConnected { client: 2, uuid: "controller".into() });
    harness
}

const PROVIDER: &str = "<lrmd_command lrmd_op='register' lrmd_clientname='pacemaker-remote-r:3121' \
                        lrmd_protocol_version='1.1' lrmd_is_ipc_provider='true'/>";

#[test]
fn only_controllers_can_be_proxy_providers() {
    let mut harness = remote_node();
    assert!(harness.request(0, 1, PROVIDER)[0].contains("lrmd_rc=\"-13\""));
    let out = harness.request(0, 2, PROVIDER);
    assert!(out[0].contains("lrmd_rc=\"0\"") && out[1] == "provides 2", "{out:?}");
    assert!(
        out[0].contains("uptime=\"0\" job_records=\"1\" node_start_state=\"standby\""),
        "{out:?}"
    );
    assert!(harness.request(61_999, 2, PROVIDER)[0].contains("uptime=\"61\""));
    let proxy = "<lrmd_ipc_proxy lrmd_ipc_op='event' lrmd_ipc_session='s' lrmd_op='ipc_fwd'/>";
    let out = harness.request(0, 2, proxy);
    assert!(out[0].starts_with("forward 2 <lrmd_ipc_proxy"), "{out:?}");
    assert!(out[1].contains("lrmd_rc=\"0\""), "{out:?}");
    // The executor of a cluster node rejects proxy providers and proxied messages.
    let mut harness = Harness::new();
    assert!(harness.request(0, 1, PROVIDER)[0].contains("lrmd_rc=\"-93\""));
    assert!(harness.request(0, 1, proxy)[0].contains("lrmd_rc=\"-95\""));
}

#[test]
fn remote_monitors_run_until_the_last_client_disconnects() {
    let mut harness = remote_node();
    harness.request(0, 2, PROVIDER);
    let agent = "lrmd_class='ocf' lrmd_provider='pacemaker' lrmd_type='Dummy'";
    harness.request(0, 2, &rsc_command("lrmd_rsc_register", "R", agent, "lrmd_callopt='3'"));
    let monitor = "lrmd_rsc_action='monitor' lrmd_rsc_interval='1000'";
    harness.request(0, 2, &rsc_command("lrmd_rsc_exec", "R", monitor, ""));
    harness.end(10, 1, 0);
    // Connected clients are notified of the new controller.
    let out = harness.input(20, Input::ControllerConnected { client: 3, uuid: "next".into() });
    assert_eq!(out.len(), 1);
    assert!(out[0].starts_with("event 2") && out[0].contains("lrmd_rsc_new_client"), "{out:?}");
    harness.input(30, Input::Disconnected { client: 2 });
    assert_eq!(harness.time(1010), ["start 2 monitor"]);
    harness.end(1020, 2, 0);
    harness.input(1030, Input::Disconnected { client: 3 });
    harness.input(1030, Input::Disconnected { client: 1 });
    harness.input(1030, Input::LastClientDisconnected);
    assert_eq!(harness.time(60_000), Vec::<String>::new());
}

/// `R` is a unit that job 1 has started, and that job 2 watches.
fn started_unit() -> Harness {
    let mut harness = Harness::new();
    harness.request(0, 1, &rsc_command("lrmd_rsc_unregister", "R", "", ""));
    let agent = "lrmd_class='systemd' lrmd_type='app'";
    harness.request(0, 1, &rsc_command("lrmd_rsc_register", "R", agent, ""));
    harness.exec(0, "start", "", 0);
    let out = harness.end(10, 1, 0);
    assert_eq!((&*attr(&out[0], "lrmd_exec_rc"), &*out[2]), ("0", "start 2 watch"));
    harness
}

#[test]
fn a_unit_that_dies_while_it_is_watched_fails_its_start_once() {
    for (first, second) in [(2, 3), (3, 2)] {
        let mut harness = started_unit();
        let monitor = harness.exec(20, "monitor", "lrmd_rsc_interval='10000'", 0);
        assert_eq!(monitor[1], "start 3 monitor");
        let mut out = [harness.end(500, first, 7), harness.end(600, second, 7)].concat();
        out.retain(|it| it.starts_with("event 1") && attr(it, "lrmd_rsc_action") == "start");
        assert_eq!((out.len(), &*attr(&out[0], "lrmd_exec_rc")), (1, "1"));
        let number = |text, name| attr(text, name).parse::<u32>().unwrap();
        assert!(number(&out[0], "lrmd_callid") > number(&monitor[0], "lrmd_rc"));
    }
}

#[test]
fn a_unit_that_lives_or_is_stopped_keeps_its_start() {
    assert_eq!(started_unit().end(2000, 2, 0), [""; 0]);
    let mut harness = started_unit();
    assert_eq!(harness.exec(20, "stop", "", 0)[1], "start 3 stop");
    assert_eq!(harness.end(100, 2, 7), [""; 0]);
}
