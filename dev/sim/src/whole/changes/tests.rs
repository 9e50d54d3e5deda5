//! Changes that are made while the nodes compare their CIBs.

use std::time::Duration;

use cib::Op;
use generate::parts::pairs;
use pacemaker::controld::fsm::State;

use crate::stack::admin;
use crate::stack::agents::AgentFault;
use crate::stack::host::ADMIN;
use crate::whole::cib_jobs::CibJobs;
use crate::whole::commands::Setting;
use crate::whole::facts::has_joined;
use crate::whole::faults::Fault;
use crate::whole::mix::{Mix, SERVICE, millis, seconds};
use crate::whole::run::Run;

fn change(run: &mut Run<CibJobs>, at: usize) {
    let number = run.cluster.now().as_millis();
    run.cluster.with_host(at, |host, env| admin::change(host, env, number));
    run.run_for(seconds(1));
}

fn is_in(run: &Run<CibJobs>, at: usize, state: State) -> bool {
    run.cluster.hosts[at].controller().is_some_and(|it| it.state() == state)
}

#[track_caller]
fn assert_all_keep(mut run: Run<CibJobs>, count: usize) {
    assert_eq!(run.end(), None);
    for host in &run.cluster.hosts {
        let ids = host.disk.descendants().filter_map(xml::Element::id);
        assert_eq!(ids.filter(|id| id.starts_with("change-")).count(), count, "{}", host.name);
    }
}

#[test]
fn a_node_whose_join_waits_for_a_transition_keeps_a_change() {
    let mut run = Run::scripted(Mix::plain(3), CibJobs::default());
    // Otherwise a join waits only for fencing and for quick actions.
    let set = pairs("cluster_property_set", "more", &[("concurrent-transitions", "false")]);
    run.cluster.with_host(0, |host, env| {
        admin::configure(host, env, ADMIN, Op::Create, "crm_config", set)
    });
    run.inject(Fault::PacemakerStopped(2), seconds(40));
    run.run_for(seconds(10));
    (0..2).for_each(|_| change(&mut run, 0));
    run.inject(Fault::PacemakerStopped(1), seconds(50));
    run.run_for(seconds(17));
    run.inject(Fault::Agent(0, SERVICE, "start", AgentFault::Slow(seconds(18))), seconds(20));
    run.inject(Fault::ServiceDies, Duration::ZERO);
    run.wait_for(|run| is_in(run, 0, State::FinalizeJoin));
    change(&mut run, 0);
    assert!(is_in(&run, 2, State::Pending));
    run.inject(Fault::PowerCut(0), seconds(90));
    assert_all_keep(run, 3);
}

#[test]
fn a_change_between_two_join_requests_does_not_hide_the_newer_cib() {
    for (newer, delay_ms) in [0, 1].into_iter().flat_map(|at| (0..12).map(move |ms| (at, ms))) {
        println!("n{} is newer, {delay_ms} ms", newer + 1);
        let mut run = Run::scripted(Mix::plain(2), CibJobs::default());
        run.inject(Fault::PowerCut(1 - newer), seconds(31));
        run.run_for(seconds(20));
        change(&mut run, newer);
        run.inject(Fault::PowerCut(newer), seconds(10));
        run.run_for(seconds(10));
        let has_begun = (0..60_000).any(|_| {
            run.run_for(millis(1));
            (0..2).any(|at| is_in(&run, at, State::Integration))
        });
        assert!(has_begun);
        run.run_for(millis(delay_ms));
        // The outdated node applies both changes before it answers its offer.
        run.inject(Fault::Frozen(1 - newer), seconds(3));
        (0..2).for_each(|_| change(&mut run, newer));
        assert_all_keep(run, 3);
    }
}

/// n3 has missed a change, and has quorum with n2, which has it but runs only the engine.
fn outdated_with_quorum() -> Run<CibJobs> {
    let mut run = Run::scripted(Mix::plain(3), CibJobs::default());
    run.inject(Fault::PowerCut(2), seconds(20));
    run.run_for(seconds(12));
    change(&mut run, 0);
    run.inject(Fault::PowerCut(0), seconds(90));
    run.inject(Fault::PowerCut(1), seconds(5));
    run.inject(Fault::PacemakerStopped(1), seconds(70));
    run.wait_for(|run| run.cluster.is_quorate(2) && run.cluster.hosts[2].is_dc());
    run
}

#[test]
fn a_change_on_an_outdated_node_gets_a_warning() {
    let mut run = outdated_with_quorum();
    change(&mut run, 2);
    assert!(run.cluster.found.coverage.has_applied(crate::rule::Rule::ChangeLost));
    assert_all_keep(run, 1);
}

#[test]
fn a_setting_outlasts_the_outdated_node() {
    let mut run = Run::scripted(Mix::plain(3), CibJobs::default());
    run.inject(Fault::PowerCut(2), seconds(20));
    run.run_for(seconds(12));
    run.inject(Fault::Setting(Setting::Disabled), seconds(100));
    run.run_for(seconds(2));
    (0..2).for_each(|at| run.inject(Fault::PowerCut(at), seconds(40)));
    run.wait_for(|run| (0..3).all(|at| has_joined(&run.cluster, at)));
    run.run_for(seconds(2));
    assert!(run.cluster.found.coverage.has_applied(crate::rule::Rule::ChangeLost));
    assert_eq!(run.end(), None);
}
