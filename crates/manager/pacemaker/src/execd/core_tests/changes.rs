//! When a change of the host runs a monitor, and when it does not.

use agents::watch::Change;

use super::*;
use crate::execd::wire;

const MONITOR: &str = "lrmd_rsc_interval='60000' lrmd_timeout='20000'";

fn following() -> Harness {
    Harness { core: Harness::new().core.following_changes() }
}

fn monitored(mut harness: Harness) -> Harness {
    harness.exec(0, "monitor", MONITOR, 4);
    harness.end(0, 1, 0);
    harness
}

/// Plays a controller that agrees to all. Returns the other outputs.
fn agree(harness: &mut Harness, ms: u64) -> Vec<String> {
    let (reports, others): (Vec<_>, Vec<_>) =
        harness.time(ms).into_iter().partition(|it| it.contains("quorate_crash"));
    for report in reports.iter().filter_map(|it| it.strip_prefix("event 1 ")) {
        let report = xml::parse(report).unwrap();
        let data = format!("lrmd_rsc_interval='{}'", wire::monitor_for_crash(&report).unwrap());
        let id = report.get("lrmd_rsc_id").unwrap();
        harness.request(ms, 1, &rsc_command(wire::ADVANCE_MONITOR, id, &data, ""));
    }
    others
}

/// Returns the next deadline.
fn change(harness: &mut Harness, ms: u64, change: Change) -> Option<u64> {
    assert_eq!(harness.input(ms, Input::Changed { resource: "R", change }), [""; 0]);
    assert_eq!(agree(harness, ms), [""; 0]);
    harness.deadline()
}

fn end_pending(harness: &mut Harness, ms: u64, job: u64) {
    let outcome = Outcome::new(1, ExecStatus::Pending);
    let ended = Input::Ended { job: JobId(job), outcome, output: String::new() };
    assert_eq!(harness.input(ms, ended), [""; 0]);
}

#[test]
fn a_change_needs_the_setting_and_an_active_monitor() {
    assert_eq!(change(&mut monitored(Harness::new()), 100, Change::ProcessEnded), Some(60_000));
    let mut harness = monitored(following());
    let data = format!("lrmd_rsc_action='monitor' {MONITOR}");
    harness.request(0, 1, &rsc_command("lrmd_rsc_cancel", "R", &data, ""));
    assert_eq!(change(&mut harness, 100, Change::ProcessEnded), None);
    harness.exec(100, "monitor", &format!("{MONITOR} lrmd_rsc_start_delay='9000'"), 4);
    assert_eq!(change(&mut harness, 200, Change::UnitFailed), Some(9100));
}

#[test]
fn only_the_controllers_answer_to_a_new_crash_advances_the_monitor() {
    let mut harness = monitored(following());
    harness.input(100, Input::Changed { resource: "R", change: Change::UnitFailed });
    assert!(harness.time(100)[0].contains("quorate_crash=\"60000\""));
    assert_eq!(harness.deadline(), Some(60_000));
    assert_eq!(harness.time(60_000), ["start 2 monitor"]);
    harness.end(60_000, 2, 0);
    harness.request(60_000, 1, &rsc_command(wire::ADVANCE_MONITOR, "R", MONITOR, ""));
    assert_eq!(harness.deadline(), Some(120_000));
}

#[test]
fn a_passed_monitor_is_repeated_once_after_a_process_has_ended() {
    let mut harness = monitored(following());
    assert_eq!(change(&mut harness, 100, Change::ProcessEnded), Some(150));
    assert_eq!(harness.time(150), ["start 2 monitor"]);
    harness.end(200, 2, 0);
    agree(&mut harness, 1150);
    assert_eq!(harness.time(1200), ["start 3 monitor"]);
    harness.end(1300, 3, 0);
    assert_eq!(harness.deadline(), Some(61_300));
}

#[test]
fn a_change_during_the_monitor_runs_it_again() {
    let mut harness = following();
    harness.exec(0, "monitor", MONITOR, 4);
    change(&mut harness, 50, Change::UnitFailed);
    harness.end(100, 1, 0);
    agree(&mut harness, 100);
    assert_eq!(harness.deadline(), Some(110));
}

#[test]
fn a_flood_of_changes_is_limited() {
    let (mut harness, mut runs) = (monitored(following()), 0);
    for ms in (0..59_000).step_by(10) {
        harness.input(ms, Input::Changed { resource: "R", change: Change::UnitFailed });
        if !agree(&mut harness, ms).is_empty() {
            runs += 1;
            harness.end(ms, runs + 1, 0);
        }
    }
    assert_eq!(runs, 5 + 29);
}

#[test]
fn many_failed_units_are_limited_and_delay_no_process() {
    let mut harness = monitored(following());
    for job in 2..102 {
        let (id, data) = (format!("r{job}"), format!("lrmd_rsc_action='monitor' {MONITOR}"));
        let agent = "lrmd_class='lsb' lrmd_type='r'";
        harness.request(0, 1, &rsc_command("lrmd_rsc_register", &id, agent, ""));
        harness.request(0, 1, &rsc_command("lrmd_rsc_exec", &id, &data, ""));
        harness.end(0, job, 0);
        harness.input(0, Input::Changed { resource: &id, change: Change::UnitFailed });
    }
    assert_eq!(agree(&mut harness, 2000).len() + harness.time(2000).len(), 20 + 20);
    assert_eq!(change(&mut harness, 2000, Change::ProcessEnded), Some(2050));
}

#[test]
fn a_neighbours_stop_delays_the_monitor() {
    let mut harness = monitored(following());
    harness.request(
        0,
        1,
        &rsc_command("lrmd_rsc_register", "N", "lrmd_class='lsb' lrmd_type='n'", ""),
    );
    harness.request(0, 1, &rsc_command("lrmd_rsc_exec", "N", "lrmd_rsc_action='stop'", ""));
    assert_eq!(change(&mut harness, 100, Change::ProcessEnded), Some(1050));
    agree(&mut harness, 1050);
    assert_eq!(harness.deadline(), Some(1100));
}

#[test]
fn a_clean_stop_or_start_advances_no_monitor() {
    let mut harness = monitored(following());
    assert_eq!(change(&mut harness, 0, Change::UnitInactive), Some(60_000));
    harness.time(60_000);
    harness.end(60_000, 2, 7);
    assert_eq!(change(&mut harness, 60_000, Change::UnitActive), Some(120_000));
}

#[test]
fn only_the_regular_monitor_polls_a_restarting_unit() {
    let mut harness = monitored(following());
    assert_eq!(change(&mut harness, 0, Change::UnitFailed), Some(10));
    harness.time(50);
    end_pending(&mut harness, 50, 2);
    assert_eq!(harness.deadline(), Some(60_000));
    harness.time(60_000);
    end_pending(&mut harness, 60_000, 3);
    assert_eq!(change(&mut harness, 60_100, Change::UnitInactive), Some(62_000));
    assert_eq!(change(&mut harness, 60_100, Change::UnitActive), Some(60_150));
    harness.time(60_150);
    end_pending(&mut harness, 60_150, 4);
    assert_eq!(change(&mut harness, 60_200, Change::UnitFailed), Some(60_210));
}
