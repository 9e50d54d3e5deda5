//! Nodes leave and join in an order that random runs rarely reach.

use super::*;
use crate::whole::commands::Setting;
use crate::whole::mix::{Fencing, SERVICE, Votes};
use crate::whole::witness::State;

#[test]
fn the_last_node_to_join_does_not_overrule_a_later_change() {
    let mix = Mix { votes: Votes::Lms, fencing: Fencing::None, ..Mix::plain(3) };
    let mut run = Run::scripted(mix, ());
    run.inject(Fault::Witness(State::Off), seconds(60));
    run.inject(Fault::PowerCut(2), seconds(150));
    run.run_for(seconds(45));
    for _ in 0..3 {
        run.inject(Fault::Change, Duration::ZERO);
        run.run_for(seconds(1));
    }
    run.run_for(seconds(140));
    run.inject(Fault::Split { side: [2].into(), is_one_way: false }, seconds(90));
    run.run_for(seconds(40));
    run.inject(Fault::Change, Duration::ZERO);
    assert_eq!(run.end(), None);
}

#[test]
fn the_status_names_a_node_in_maintenance_whose_pacemaker_has_stopped() {
    let mut run = Run::scripted(Mix::plain(2), ());
    run.inject(Fault::Setting(Setting::NodeMaintenance(0)), seconds(400));
    run.run_for(seconds(5));
    run.inject(Fault::ServiceDies, Duration::ZERO);
    run.inject(Fault::PacemakerStopped(0), seconds(300));
    run.run_for(seconds(200));
    assert_eq!(run.end(), None);
}

#[test]
fn a_start_stops_waiting_for_a_fenced_node_that_returns_and_leaves() {
    let mut run = Run::scripted(Mix::plain(3), ());
    let other = (1..3).find(|at| !run.cluster.hosts[*at].is_dc()).unwrap();
    run.inject(Fault::PowerCut(other), seconds(30));
    run.run_for(seconds(20));
    run.inject(Fault::PacemakerStopped(other), seconds(300));
    run.run_for(seconds(40));
    run.inject(Fault::Setting(Setting::Disabled), seconds(10));
    run.run_for(seconds(30));
    let runs = |run: &Run<()>| run.cluster.all().any(|at| run.cluster.runs(at, SERVICE));
    assert!(!runs(&run));
    run.inject(Fault::PowerCut(other), seconds(100));
    run.run_for(seconds(15));
    assert!(runs(&run));
    assert_eq!(run.end(), None);
}

#[test]
fn a_sick_node_stays_while_pacemaker_is_stopped_everywhere() {
    let mut run = Run::scripted(Mix { excludes: true, ..Mix::plain(3) }, ());
    for (at, span) in [(0, 200), (2, 200), (1, 45)] {
        run.inject(Fault::PacemakerStopped(at), seconds(span));
    }
    run.run_for(seconds(20));
    for _ in 0..2 {
        run.inject(Fault::Pause(1), seconds(5));
        run.run_for(seconds(9));
    }
    run.run_for(seconds(12));
    assert!(run.cluster.hosts[1].controller().is_some());
    assert_eq!(run.end(), None);
}

#[test]
fn a_refresh_does_not_forget_a_service_on_a_node_that_was_stopped_in_maintenance() {
    for (nodes, setting) in [(3, Setting::Maintenance), (2, Setting::Unmanaged)] {
        let mut run = Run::scripted(Mix::plain(nodes), ());
        run.inject(Fault::Setting(setting), seconds(40));
        run.run_for(seconds(2));
        run.inject(Fault::PacemakerStopped(0), seconds(70));
        run.run_for(seconds(6));
        run.inject(Fault::EngineStopped(0), seconds(60));
        run.run_for(seconds(10));
        assert!(run.cluster.engine(0).is_none() && run.cluster.runs(0, SERVICE));
        run.inject(Fault::Refresh, Duration::ZERO);
        run.wait_for(|it| (1..nodes).any(|at| it.cluster.runs(at, SERVICE)));
        assert_eq!(run.end(), None);
    }
}
