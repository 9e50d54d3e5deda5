//! Services that stay down until an administrator acts.

use std::time::Duration;

use status::problems::{Cause, Kind, Problem};

use crate::rule::Rule;
use crate::stack::agents::AgentFault;
use crate::whole::commands::Setting;
use crate::whole::faults::Fault;
use crate::whole::mix::{Fencing, Mix, SERVICE, seconds};
use crate::whole::report::status;
use crate::whole::run::Run;

const LONG: Duration = seconds(400);

/// The service has crashed once, and its failure does not expire.
fn with_old_failure(mix: Mix) -> Run<()> {
    let mut run = Run::scripted(Mix { expires: false, ..mix }, ());
    run.inject(Fault::ServiceDies, Duration::ZERO);
    run.run_for(seconds(15));
    assert!(run.cluster.runs(0, SERVICE));
    run
}

/// Waits until the status and the alert have been judged. Returns the service's problem on n1.
#[track_caller]
fn judged(run: &mut Run<()>) -> Problem {
    let is_judged = |run: &Run<()>, rule| run.cluster.found.coverage.has_applied(rule);
    run.wait_for(|run| is_judged(run, Rule::StatusUntrue) && is_judged(run, Rule::AlertMissing));
    run.run_for(seconds(8));
    assert_eq!(run.cluster.found.violation.as_ref().map(ToString::to_string), None);
    status(&mut run.cluster, 0).unwrap().into_iter().find(|it| super::lists(it, SERVICE)).unwrap()
}

#[test]
fn the_status_names_the_member_whose_probe_is_missing() {
    let mut run = with_old_failure(Mix::plain(3));
    run.inject(Fault::PowerCut(2), seconds(10));
    run.inject(Fault::PacemakerStopped(2), LONG);
    run.run_for(seconds(40));
    run.inject(Fault::Setting(Setting::Disabled), seconds(5));
    assert_eq!(judged(&mut run).causes, [Cause::Probe("n3".into())]);
}

#[test]
fn the_status_names_the_standby_and_not_an_old_failure() {
    let mut run = with_old_failure(Mix::plain(2));
    (0..2).for_each(|at| run.inject(Fault::Setting(Setting::Standby(at)), LONG));
    assert_eq!(judged(&mut run).causes, ["n1", "n2"].map(|it| Cause::Standby(it.into())));
}

#[test]
fn a_start_that_waits_for_failed_fencing_belongs_to_the_lost_node() {
    let mut run = with_old_failure(Mix::plain(3));
    (0..2).for_each(|at| run.inject(Fault::DevicesFail(at), LONG));
    run.inject(Fault::PowerCut(2), LONG);
    run.inject(Fault::Setting(Setting::Disabled), seconds(20));
    assert_eq!(judged(&mut run).id, "node_lost:n3");
}

#[test]
fn without_fencing_the_status_names_the_lock_of_a_lost_node() {
    let mix = Mix { shutdown_lock: true, first_node: 2, ..Mix::plain(3).without_fencing() };
    let mut run = Run::scripted(mix, ());
    run.inject(Fault::PowerCut(2), LONG);
    assert_eq!(judged(&mut run).causes, [Cause::Lock("n3".into())]);
}

#[test]
fn starts_that_fail_in_turn_need_action_after_two_minutes() {
    let mut run = Run::scripted(Mix::plain(1).without_fencing(), ());
    run.inject(Fault::Agent(0, SERVICE, "start", AgentFault::Fails), LONG);
    run.inject(Fault::ServiceDies, Duration::ZERO);
    run.run_for(seconds(210));
    let problem = judged(&mut run);
    assert!(problem.needs_action() && problem.kind == Kind::ResourceStopped, "{problem:?}");
}

#[test]
fn the_status_says_that_a_service_runs_twice_after_a_split_in_maintenance() {
    let mut run = Run::scripted(Mix::plain(2).without_fencing(), ());
    run.inject(Fault::Split { side: [0].into(), is_one_way: false }, seconds(30));
    run.run_for(seconds(25));
    // The command runs on any node, and either configuration may be kept.
    (0..8).for_each(|_| run.inject(Fault::Setting(Setting::Maintenance), LONG));
    run.run_for(seconds(40));
    assert!((0..2).all(|at| run.cluster.runs(at, SERVICE)));
    assert!(run.cluster.found.coverage.has_applied(Rule::StatusUntrue));
    assert_eq!(run.cluster.found.violation.as_ref().map(ToString::to_string), None);
}

impl Mix {
    fn without_fencing(self) -> Mix {
        Mix { fencing: Fencing::None, ..self }
    }
}
