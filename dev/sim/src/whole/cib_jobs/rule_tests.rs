//! Brings the rules for the drain, the revert and the plan into force.

use std::time::Duration;

use super::change::version;
use super::*;
use crate::rule::{Behaviour, Rule};
use crate::stack::agents::AgentFault;
use crate::whole::commands::Setting;
use crate::whole::faults::Fault;
use crate::whole::mix::{Cloned, Mix, SERVICE, seconds};
use crate::whole::run::Run;

const GOOD: Command = Command::Apply(Change { is_broken: false, banned: None });
const BAD: Command = Command::Apply(Change { is_broken: true, banned: None });

fn cluster(mix: Mix) -> Run<CibJobs> {
    let mut run = Run::scripted(mix, CibJobs::default());
    run.run_for(seconds(1));
    run
}

/// Runs the command on n2, until it has ended and the cluster is calm again.
fn command(run: &mut Run<CibJobs>, command: Command) {
    run.driver.start(&run.cluster, 1, command);
    run.wait_for(|it| it.driver.terminals.is_empty());
    run.run_for(seconds(10));
}

fn turn(run: &Run<CibJobs>) -> Option<Turn> {
    turn_of(run.cluster.hosts[1].document()?)
}

#[track_caller]
fn assert_kept(mut run: Run<CibJobs>, rules: &[Rule]) {
    assert_eq!(run.end(), None);
    for rule in rules {
        assert!(run.cluster.found.coverage.has_applied(*rule), "{rule:?}");
    }
}

#[test]
fn each_command_does_what_its_plan_says() {
    let mix = Mix { cloned: Cloned::Promotable, ..Mix::plain(3) };
    let mut run = cluster(mix);
    for it in [
        Command::Move(1),
        Command::Maintain(Work::Reboots),
        GOOD,
        Command::AddService { is_broken: false },
        Command::TestService,
        Command::RemoveService,
    ] {
        run.cluster.found.coverage = Default::default();
        command(&mut run, it);
        run.wait_for(|it| {
            it.cluster.hosts.iter().all(|it| it.document().is_some_and(|it| !has_any(it)))
        });
        run.run_for(seconds(8));
        assert_eq!(run.cluster.found.violation, None);
        assert!(run.cluster.found.coverage.has_applied(Rule::PlanUntrue), "{it:?}");
    }
}

#[test]
fn a_drain_ends_after_the_move_and_lasts_until_undrain() {
    let mut run = cluster(Mix::plain(3));
    for at in 0..3 {
        let action = if at == 0 { "stop" } else { "start" };
        run.cluster.hosts[at].running.set_fault(
            SERVICE,
            action,
            Some(AgentFault::Slow(seconds(5))),
        );
    }
    command(&mut run, Command::Drain(0));
    assert_eq!(run.cluster.found.violation, None);
    // Even a service without another node does not end it.
    (1..3).for_each(|at| run.inject(Fault::Setting(Setting::Standby(at)), seconds(20)));
    run.run_for(seconds(19));
    assert_eq!(run.cluster.found.violation, None);
    assert_eq!(turn(&run).map(|it| it.stage), Some(Stage::Drained));
    assert_kept(run, &[Rule::MustAct(Behaviour::Drain), Rule::MayAct(Behaviour::Drain)]);
}

#[test]
fn a_node_that_the_cluster_needs_is_not_drained() {
    for (mix, fault) in [
        (Mix { only_node: Some(0), ..Mix::plain(3) }, Fault::Change),
        (Mix::plain(1), Fault::Change),
        (Mix::plain(3), Fault::Setting(Setting::Standby(2))),
        (Mix::plain(3), Fault::Setting(Setting::NodeMaintenance(2))),
        (Mix::plain(3), Fault::PacemakerStopped(2)),
        (Mix { token_ms: 1000, ..Mix::plain(5) }, Fault::PowerCut(2)),
    ] {
        let mut run = cluster(mix);
        run.inject(fault.clone(), seconds(30));
        run.run_for(seconds(15));
        run.driver.start(&run.cluster, 0, Command::Drain(0));
        run.run_for(seconds(5));
        assert_eq!(run.cluster.found.violation, None);
        assert_eq!(run.driver.steps, 0, "{fault:?}");
    }
}

#[test]
fn a_node_stays_in_standby_after_failed_work_until_a_service_needs_it() {
    let mut run = cluster(Mix::plain(3));
    command(&mut run, Command::Maintain(Work::Fails));
    assert_eq!(run.cluster.found.violation, None);
    assert!(Setting::Standby(1).is_on(&run.cluster.hosts[1].disk));
    [0, 2]
        .into_iter()
        .for_each(|at| run.inject(Fault::Setting(Setting::Standby(at)), seconds(120)));
    run.wait_for(|it| it.cluster.runs(1, SERVICE));
    assert_eq!(run.cluster.found.violation, None);
    assert!(Setting::Standby(0).is_on(&run.cluster.hosts[1].disk));
}

#[test]
fn a_broken_change_is_reverted_at_once_also_without_its_command() {
    for has_command in [true, false] {
        let mut run = cluster(Mix::plain(3));
        run.driver.start(&run.cluster, 1, BAD);
        run.wait_for(|it| it.driver.steps > 0);
        run.driver.terminals.retain(|_| has_command);
        run.run_for(seconds(30));
        assert_eq!(run.cluster.found.violation, None);
        assert_eq!(version(&run.cluster.hosts[0].disk), None);
        assert_kept(run, &[Rule::PlanUntrue, Rule::MustAct(Behaviour::Revert)]);
    }
}

#[test]
fn a_good_change_stays_if_something_else_stops_the_service() {
    let standby = |at| Fault::Setting(Setting::Standby(at));
    for faults in [
        vec![Fault::Setting(Setting::Disabled)],
        vec![standby(0), standby(1), standby(2)],
        vec![Fault::PowerCut(0)],
    ] {
        let mut run = cluster(Mix::plain(3));
        run.driver.start(&run.cluster, 1, GOOD);
        run.wait_for(|it| it.driver.steps > 0);
        run.inject(Fault::Change, Duration::ZERO);
        faults.iter().for_each(|it| run.inject(it.clone(), seconds(50)));
        run.wait_for(|it| it.driver.terminals.is_empty());
        assert_eq!(run.cluster.found.violation, None);
        assert_eq!(version(&run.cluster.hosts[1].disk), Some(1), "{faults:?}");
        assert!(run.cluster.found.coverage.has_applied(Rule::MayAct(Behaviour::Revert)));
    }
}

#[test]
fn a_good_change_stays_if_its_start_waits_for_fencing_until_the_deadline() {
    let mut run = cluster(Mix::plain(3));
    run.inject(Fault::Agent(0, SERVICE, "stop", AgentFault::Slow(seconds(12))), seconds(20));
    run.driver.start(&run.cluster, 1, GOOD);
    run.wait_for(|it| it.cluster.hosts[0].faulty_calls().next().is_some());
    for fault in [Fault::DevicesFail(0), Fault::DevicesFail(1), Fault::PowerCut(2)] {
        run.inject(fault, seconds(TIMEOUT_S + 20));
    }
    assert_eq!(run.end(), None);
    assert_eq!(version(&run.cluster.hosts[1].disk), Some(1));
}
