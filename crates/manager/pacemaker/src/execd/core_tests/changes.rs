//! When a change of the host runs a monitor, and when it does not.

use agents::watch::Change;

use super::*;

const MONITOR: &str = "lrmd_rsc_interval='60000' lrmd_timeout='20000'";

fn following() -> Harness {
    Harness { core: Harness::new().core.following_changes() }
}

fn monitored(mut harness: Harness) -> Harness {
    harness.exec(0, "monitor", MONITOR, 4);
    harness.end(0, 1, 0);
    harness
}

/// Returns the next deadline.
fn change(harness: &mut Harness, ms: u64, change: Change) -> Option<u64> {
    assert_eq!(harness.input(ms, Input::Changed { resource: "R", change }), [""; 0]);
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
fn a_passed_monitor_is_repeated_once_after_a_process_has_ended() {
    let mut harness = monitored(following());
    assert_eq!(change(&mut harness, 100, Change::ProcessEnded), Some(150));
    assert_eq!(harness.time(150), ["start 2 monitor"]);
    harness.end(200, 2, 0);
    assert_eq!(harness.time(1200), ["start 3 monitor"]);
    harness.end(1300, 3, 0);
    assert_eq!(harness.deadline(), Some(61_300));
}

#[test]
fn a_change_during_the_monitor_runs_it_again() {
    let mut harness = following();
    harness.exec(0, "monitor", MONITOR, 4);
    change(&mut harness, 50, Change::AddressRemoved);
    harness.end(100, 1, 0);
    assert_eq!(harness.deadline(), Some(150));
}

#[test]
fn a_flood_of_changes_is_limited() {
    let (mut harness, mut runs) = (monitored(following()), 0);
    for ms in (0..59_000).step_by(10) {
        change(&mut harness, ms, Change::AddressRemoved);
        if !harness.time(ms).is_empty() {
            runs += 1;
            harness.end(ms, runs + 1, 0);
        }
    }
    assert_eq!(runs, 5 + 29);
}

#[test]
fn a_link_with_many_addresses_is_limited_and_delays_no_other_change() {
    let mut harness = monitored(following());
    for job in 2..102 {
        let (id, data) = (format!("ip{job}"), format!("lrmd_rsc_action='monitor' {MONITOR}"));
        let agent = "lrmd_class='lsb' lrmd_type='ip'";
        harness.request(0, 1, &rsc_command("lrmd_rsc_register", &id, agent, ""));
        harness.request(0, 1, &rsc_command("lrmd_rsc_exec", &id, &data, ""));
        harness.end(0, job, 0);
        harness.input(0, Input::Changed { resource: &id, change: Change::Link });
    }
    assert_eq!(harness.time(2000).len(), 20 + 20);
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
    assert_eq!(change(&mut harness, 100, Change::ProcessEnded), Some(1100));
}

#[test]
fn only_the_regular_monitor_polls_a_restarting_unit() {
    let mut harness = monitored(following());
    assert_eq!(change(&mut harness, 0, Change::UnitActive), Some(60_000));
    assert_eq!(change(&mut harness, 0, Change::UnitInactive), Some(1000));
    harness.time(1000);
    end_pending(&mut harness, 1000, 2);
    assert_eq!(harness.deadline(), Some(60_000));
    harness.time(60_000);
    end_pending(&mut harness, 60_000, 3);
    assert_eq!(harness.deadline(), Some(62_000));
    assert_eq!(change(&mut harness, 60_100, Change::UnitActive), Some(60_150));
}
