use agents::systemd::WATCH;
use generate::parts::{element, list, pairs};
use pacemaker_client::cib::Op;
use xml::Element;

use super::*;
use crate::stack::admin;
use crate::stack::agents::AgentFault;
use crate::stack::host::ADMIN;
use crate::whole::cib_jobs::CibJobs;
use crate::whole::commands::Setting;
use crate::whole::faults::Fault;
use crate::whole::mix::{BOUND, seconds};
use crate::whole::run::Run;

fn cluster(has_unit: bool) -> Run<CibJobs> {
    Run::scripted(Mix { has_unit, ..Mix::plain(3) }, CibJobs::default())
}

fn happen(run: &mut Run<CibJobs>, event: HostEvent, then: Duration) {
    run.inject(Fault::Event(event), Duration::ZERO);
    run.run_for(then);
}

fn copies(run: &Run<CibJobs>) -> Vec<usize> {
    run.cluster.all().filter(|at| run.cluster.hosts[*at].running.has_copy(SERVICE)).collect()
}

#[track_caller]
fn assert_untouched(mut run: Run<CibJobs>) {
    assert_eq!(run.end(), None);
    assert!(run.cluster.runs(0, SERVICE));
    assert_eq!(run.cluster.hosts[0].running.stops(SERVICE), 0);
}

#[test]
fn a_reported_crash_does_not_wait_for_the_interval() {
    for (has_unit, change) in [(false, Change::ProcessEnded), (true, Change::UnitFailed)] {
        let mut run = cluster(has_unit);
        for _ in 0..2 {
            // Each of the three actions takes up to 300 ms.
            happen(&mut run, HostEvent::Crash(change), millis(1100));
            let has_recovered = run.cluster.runs(0, SERVICE);
            run.run_for(seconds(2));
            assert_eq!(run.cluster.found.violation, None);
            assert!(has_recovered, "{change:?}");
        }
        run.inject(Fault::ServiceDies, Duration::ZERO);
        run.run_for(seconds(3));
        assert!(!run.cluster.runs(0, SERVICE));
        assert_eq!(run.end(), None);
    }
}

/// Changes the service's definition. The monitor keeps running unless its interval changes.
fn configure(run: &mut Run<CibJobs>, part: Element) {
    let service = element("primitive", &[("id", SERVICE)]).with_child(part);
    run.cluster.with_host(1, |host, env| {
        admin::configure(host, env, ADMIN, Op::Modify, "resources", service)
    });
    run.run_for(seconds(2));
}

fn is_managed(value: &str) -> Element {
    pairs("meta_attributes", "managed", &[("is-managed", value)])
}

/// The service's configured monitor, with a long interval.
fn monitor(run: &Run<CibJobs>, on_fail: &str) -> Element {
    let path = ["configuration", "resources", "primitive", "operations", "op"];
    let op = run.cluster.hosts[0].document().unwrap().at(&path).unwrap().clone();
    list("operations", [op.with("interval", "1h").with("on-fail", on_fail)])
}

fn failed_actions(run: &Run<CibJobs>) -> Vec<&str> {
    let all = run.cluster.hosts[1].document().unwrap().descendants();
    let failures = all.filter(|it| it.id() == Some("a_last_failure_0"));
    failures.filter_map(|it| it.get("operation")).collect()
}

#[test]
fn no_failure_is_recorded_early_where_an_administrator_may_be_at_work() {
    use Change::*;
    for (change, managed, on_fail, is_early) in [
        (UnitFailed, "true", "restart", true),
        (UnitInactive, "true", "restart", false),
        (UnitFailed, "false", "restart", false),
        (ProcessEnded, "false", "fence", false),
        (ProcessEnded, "true", "fence", false),
    ] {
        let mut run = cluster(change != ProcessEnded);
        // The executor receives neither the second nor the third change.
        for value in ["restart", on_fail] {
            let op = monitor(&run, value);
            configure(&mut run, op);
        }
        configure(&mut run, is_managed(managed));
        happen(&mut run, HostEvent::Crash(change), seconds(3));
        let is_noticed = !failed_actions(&run).is_empty() || !run.cluster.responds(0);
        assert_eq!(run.cluster.found.violation, None);
        assert_eq!(is_noticed, is_early, "{change:?} {managed} {on_fail}");
    }
}

#[test]
fn the_end_of_a_unit_just_after_its_start_fails_the_start_unless_it_is_unmanaged() {
    for (managed, failed) in [("true", &["start"][..]), ("false", &[])] {
        let mut run = cluster(true);
        let op = monitor(&run, "restart");
        configure(&mut run, op);
        run.inject(Fault::Agent(1, SERVICE, WATCH, AgentFault::Slow(seconds(6))), seconds(20));
        run.inject(Fault::Setting(Setting::Standby(2)), seconds(60));
        run.inject(Fault::Setting(Setting::Standby(0)), seconds(60));
        run.wait_for(|it| it.cluster.runs(1, SERVICE));
        run.run_for(seconds(1));
        configure(&mut run, is_managed(managed));
        happen(&mut run, HostEvent::Crash(Change::UnitInactive), seconds(5));
        assert_eq!(failed_actions(&run), failed, "{managed}");
    }
}

#[test]
fn spurious_events_stop_nothing() {
    let mut run = cluster(true);
    for change in [Change::UnitFailed, Change::UnitActive, Change::UnitInactive].repeat(30) {
        happen(&mut run, HostEvent::Spurious(change), millis(130));
    }
    assert_untouched(run);
}

#[test]
fn only_the_new_copies_are_stopped() {
    let mut run = cluster(true);
    for _ in 0..2 {
        happen(&mut run, HostEvent::Copies, millis(1));
        assert_eq!(copies(&run), [1, 2]);
        run.run_for(seconds(3));
        assert_eq!(run.cluster.found.violation, None);
        assert!(copies(&run).is_empty());
    }
    assert_untouched(run);
}

#[test]
fn a_copy_stays_while_the_cluster_does_not_manage_the_service() {
    for (setting, staying) in [
        (Setting::Maintenance, &[1, 2][..]),
        (Setting::Unmanaged, &[1, 2]),
        (Setting::OnlyMonitored, &[1, 2]),
        (Setting::NodeMaintenance(0), &[1, 2]),
        (Setting::NodeMaintenance(1), &[1]),
        (Setting::Disabled, &[0, 1, 2]),
        (Setting::Standby(1), &[]),
    ] {
        let mut run = cluster(true);
        run.inject(Fault::Setting(setting), seconds(90));
        // The cluster is calm by then.
        run.run_for(seconds(12));
        happen(&mut run, HostEvent::Copies, seconds(10));
        assert_eq!(run.cluster.found.violation, None);
        assert_eq!(copies(&run), staying, "{setting:?}");
        run.inject(Fault::Unset(setting), Duration::ZERO);
        run.run_for(seconds(30));
        assert!(copies(&run).is_empty(), "{setting:?}");
    }
}

#[test]
fn a_copy_that_fails_to_stop_is_retried_without_fencing() {
    let mut run = cluster(true);
    run.inject(Fault::Agent(1, SERVICE, "stop", AgentFault::Fails), seconds(20));
    happen(&mut run, HostEvent::Copies, seconds(30));
    assert_eq!(run.cluster.found.violation, None);
    assert_eq!(copies(&run), [1]);
    run.run_for(seconds(40));
    assert!(copies(&run).is_empty());
    assert_untouched(run);
}

#[test]
fn the_stop_of_a_copy_never_follows_the_clusters_start() {
    for delay_ms in (1..700).step_by(100) {
        let mut run = cluster(true);
        run.inject(Fault::Setting(Setting::Standby(0)), seconds(20));
        run.run_for(millis(delay_ms));
        happen(&mut run, HostEvent::Copies, seconds(10));
        assert!(copies(&run).is_empty());
        assert!((1..3).any(|at| run.cluster.runs(at, SERVICE)));
        assert!((1..3).all(|at| run.cluster.hosts[at].running.stops(SERVICE) == 0));
    }
}

#[test]
fn a_command_between_two_monitors_stops_nothing() {
    use Change::*;
    let mut run = cluster(true);
    let op = monitor(&run, "restart");
    configure(&mut run, op);
    for (gap, change) in [
        (Gap::Stop, Some(UnitInactive)),
        (Gap::Restart, Some(UnitInactive)),
        (Gap::Restart, Some(UnitFailed)),
    ] {
        happen(&mut run, HostEvent::GapBegins(gap, change), seconds(5));
        happen(&mut run, HostEvent::GapEnds, seconds(1));
    }
    assert_untouched(run);
}

#[test]
fn a_monitor_waits_for_an_answer_until_its_timeout() {
    for gap in [Gap::Restart, Gap::Silence] {
        let mut run = cluster(true);
        // Longer than the interval, so a monitor meets it.
        happen(&mut run, HostEvent::GapBegins(gap, None), seconds(14));
        happen(&mut run, HostEvent::GapEnds, seconds(3));
        assert_untouched(run);
    }
}

#[test]
fn an_early_monitor_waits_while_the_node_stops_another_resource() {
    let mut run = Run::scripted(Mix { only_node: Some(0), ..Mix::plain(3) }, CibJobs::default());
    let op = monitor(&run, "restart");
    configure(&mut run, op);
    run.inject(Fault::Agent(0, BOUND, "stop", AgentFault::Slow(seconds(5))), seconds(15));
    run.cluster.hosts[0].running.kill(BOUND);
    run.wait_for(|it| it.cluster.hosts[0].faulty_calls().next().is_some());
    happen(&mut run, HostEvent::Crash(Change::ProcessEnded), seconds(3));
    assert_eq!(run.cluster.found.violation, None);
    assert_eq!(failed_actions(&run), ["monitor"]);
}

#[test]
fn a_probe_finds_the_copies_that_had_to_stay() {
    let mut run = cluster(true);
    run.inject(Fault::Setting(Setting::Maintenance), seconds(10));
    run.run_for(seconds(3));
    happen(&mut run, HostEvent::Copies, seconds(1));
    run.inject(Fault::Refresh, Duration::ZERO);
    run.run_for(seconds(3));
    assert_eq!(copies(&run), [1, 2]);
    assert_eq!(run.end(), None);
    assert!(copies(&run).is_empty());
}
