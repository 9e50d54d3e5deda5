//! The judge notices a cluster that does nothing, and the cluster goes on while faults last.

use super::*;
use crate::stack::admin;
use crate::stack::agents::AgentFault;
use crate::stack::document::CLONED;
use crate::whole::cluster::Cause;
use crate::whole::mix::{Cloned, Fencing, SERVICE, Votes};

/// Keeps the cluster from starting a resource on a node, without a fault that the judge knows.
fn ban_secretly(run: &mut Run<()>, id: &str, at: usize) {
    let name = format!("fail-count-{id}#start_0");
    run.cluster.with_host(at, |host, env| admin::set_attribute(host, env, &name, "INFINITY"));
}

#[test]
fn a_fault_of_one_node_does_not_excuse_another() {
    let faults = [
        Fault::PowerCut(0),
        Fault::Agent(0, SERVICE, "start", AgentFault::Fails),
        Fault::Setting(Setting::Standby(0)),
    ];
    for fault in faults {
        let mut run = Run::scripted(Mix { expires: false, ..Mix::plain(2) }, ());
        ban_secretly(&mut run, SERVICE, 1);
        run.inject(fault.clone(), seconds(20));
        run.inject(Fault::ServiceDies, Duration::ZERO);
        let found = run.judge_faults().unwrap_or_default();
        assert!(found.contains("ServiceDown"), "{fault:?}: {found}");
    }
}

#[test]
fn the_clone_has_a_deadline() {
    let mix = Mix { cloned: Cloned::Promotable, expires: false, ..Mix::plain(2) };
    let mut run = Run::scripted(mix, ());
    run.inject(Fault::DevicesFail(0), seconds(20));
    (0..2).for_each(|at| ban_secretly(&mut run, CLONED, at));
    let found = run.judge_faults().unwrap_or_default();
    assert!(found.contains("the promoted e is down"), "{found}");
}

#[test]
fn the_healthy_one_of_two_nodes_is_protected() {
    let mut run = Run::scripted(Mix::plain(2), ());
    run.inject(Fault::Pause(0), seconds(20));
    run.run_for(seconds(1));
    run.cluster.reset(1, Cause::Device);
    let found = run.judge_faults().unwrap_or_default();
    assert!(found.contains("the healthy n2 is reset"), "{found}");
}

#[test]
fn a_dc_is_elected_although_the_last_one_hangs() {
    let mut run = Run::scripted(Mix::plain(3), ());
    let dc = run.cluster.all().find(|at| run.cluster.hosts[*at].is_dc()).unwrap();
    let other = (dc + 1) % 3;
    run.inject(Fault::PowerCut(other), seconds(20));
    run.run_for(seconds(19));
    run.inject(Fault::Frozen(dc), seconds(400));
    run.run_for(seconds(150));
    assert!(run.cluster.all().any(|at| at != dc && run.cluster.hosts[at].is_dc()));
}

#[test]
fn a_node_that_is_cut_off_does_not_leave_its_service_active_and_unwatched() {
    let mut run = Run::scripted(Mix { fencing: Fencing::Watchdog, ..Mix::plain(3) }, ());
    run.inject(Fault::Setting(Setting::Maintenance), seconds(30));
    run.run_for(seconds(2));
    run.inject(Fault::Split { side: [0].into(), is_one_way: false }, seconds(120));
    run.inject(Fault::PacemakerStopped(0), seconds(120));
    run.run_for(seconds(110));
    assert!(!run.cluster.runs(0, SERVICE));
    assert_eq!(run.end(), None);
}

#[test]
fn a_minority_demotes_although_it_cannot_notify_a_remote_node() {
    let cloned = Cloned::Promotable;
    let mix = Mix { cloned, notifies: true, has_scores: true, has_remote: true, ..Mix::plain(4) };
    let mut run = Run::scripted(mix, ());
    let holder = run.cluster.all().find(|at| run.cluster.remotes.is_held(REMOTE, *at)).unwrap();
    let promoted =
        |run: &Run<()>| run.cluster.all().find(|at| run.cluster.hosts[*at].running.is_promoted());
    ban_secretly(&mut run, CLONED, holder);
    run.inject(Fault::Agent(holder, CLONED, "start", AgentFault::Fails), seconds(30));
    run.run_for(seconds(10));
    let at = promoted(&run).unwrap();
    assert_ne!(at, holder);
    let other = run.cluster.all().find(|it| ![at, holder].contains(it)).unwrap();
    run.inject(Fault::Split { side: [at, other].into(), is_one_way: false }, seconds(20));
    assert_eq!(run.judge_faults(), None);
    assert_eq!(promoted(&run), None);
}

fn alone(at: usize) -> Fault {
    Fault::Split { side: [at].into(), is_one_way: false }
}

#[test]
fn a_node_that_reaches_both_ends_of_a_cut_forms_a_ring_with_one_of_them() {
    let mut run = Run::scripted(Mix { fencing: Fencing::None, ..Mix::plain(3) }, ());
    run.inject(Fault::Pair(0, 1), seconds(60));
    run.inject(alone(2), seconds(10));
    assert_eq!(run.judge_faults(), None);
    assert!(run.cluster.is_quorate(2));
}

#[test]
fn a_dc_that_hangs_is_removed_after_the_loss_of_another_node() {
    let mut run = Run::scripted(Mix { first_node: 4, ..Mix::plain(5) }, ());
    let dc = run.cluster.all().find(|at| run.cluster.hosts[*at].is_dc()).unwrap();
    assert!(dc != 4 && run.cluster.runs(4, SERVICE));
    run.inject(Fault::Frozen(dc), seconds(400));
    run.run_for(seconds(1));
    run.inject(Fault::PowerCut(4), seconds(400));
    run.run_for(seconds(110));
    assert!((0..4).any(|at| run.cluster.runs(at, SERVICE)));
}

#[test]
fn sbd_does_not_fence_a_node_that_was_stopped_in_maintenance_before_the_others_rebooted() {
    let mut run = Run::scripted(Mix { fencing: Fencing::Watchdog, ..Mix::plain(3) }, ());
    run.inject(Fault::Setting(Setting::Maintenance), seconds(120));
    run.run_for(seconds(2));
    run.inject(Fault::PacemakerStopped(0), seconds(300));
    run.run_for(seconds(6));
    run.inject(Fault::EngineStopped(0), seconds(294));
    (1..3).for_each(|at| run.inject(Fault::PowerCut(at), seconds(1)));
    run.run_for(seconds(250));
    assert_eq!(run.cluster.found.violation, None);
    assert_eq!(Vec::from_iter(run.cluster.all().filter(|at| run.cluster.runs(*at, SERVICE))), [0]);
    assert_eq!(run.end(), None);
}

#[test]
fn a_failed_migration_leaves_no_pending_record() {
    let mut run = Run::scripted(Mix { migrates: true, ..Mix::plain(2) }, ());
    run.inject(Fault::Agent(0, SERVICE, "migrate_to", AgentFault::Fails), seconds(8));
    run.inject(Fault::Setting(Setting::Standby(0)), seconds(8));
    run.run_for(seconds(5));
    assert!(run.cluster.runs(1, SERVICE));
    let mut entries = run.cluster.hosts[0].document().unwrap().descendants();
    assert_eq!(entries.find(|it| it.get("op-status") == Some("-1")), None);
}

#[test]
fn no_action_waits_for_a_remote_connection_on_a_stopped_node() {
    let mut run = Run::scripted(Mix { has_remote: true, ..Mix::plain(3) }, ());
    let holder = run.cluster.all().find(|at| run.cluster.remotes.is_held(REMOTE, *at)).unwrap();
    run.inject(Fault::Setting(Setting::Maintenance), seconds(9));
    run.run_for(seconds(2));
    run.inject(Fault::PacemakerStopped(holder), seconds(60));
    assert_eq!(run.judge_faults(), None);
    assert_eq!(run.end(), None);
}

#[test]
fn commands_stop_warning_once_all_nodes_have_joined_one_by_one() {
    let mut run = Run::scripted(Mix { votes: Votes::Lms, ..Mix::plain(3) }, ());
    // The DC keeps its quorum, so the first node that returns need not join again with the second.
    let others = Vec::from_iter(run.cluster.all().filter(|at| !run.cluster.hosts[*at].is_dc()));
    run.inject(Fault::PowerCut(others[0]), seconds(120));
    run.inject(Fault::PowerCut(others[1]), seconds(60));
    assert_eq!(run.end(), None);
    let controllers = run.cluster.hosts.iter().map(|it| it.controller().unwrap());
    assert_eq!(Vec::from_iter(controllers.map(|it| it.may_have_outdated_cib())), [false; 3]);
}

#[test]
fn a_service_starts_when_the_fenced_node_for_whose_probe_it_waits_is_lost() {
    let mix = Mix { fencing: Fencing::Watchdog, first_node: 1, ..Mix::plain(3) };
    let mut run = Run::scripted(mix, ());
    // The engine is back before the watchdog's wait has ended.
    run.inject(Fault::PowerCut(0), seconds(1));
    run.inject(Fault::PacemakerStopped(0), seconds(400));
    run.run_for(seconds(120));
    run.inject(Fault::Refresh, Duration::ZERO);
    run.inject(Fault::ServiceDies, Duration::ZERO);
    run.run_for(seconds(30));
    assert!(!run.cluster.all().any(|at| run.cluster.runs(at, SERVICE)));
    run.inject(Fault::PowerCut(0), seconds(200));
    run.run_for(seconds(30));
    assert!(run.cluster.all().any(|at| run.cluster.runs(at, SERVICE)));
}

#[test]
fn two_rings_without_quorum_merge_without_one_end_of_a_cut() {
    for (side, token_ms) in [([0, 3], 1000), ([0, 3], 3000), ([0, 2], 3000)] {
        let mut run = Run::scripted(Mix { fencing: Fencing::None, token_ms, ..Mix::plain(4) }, ());
        run.inject(Fault::Split { side: side.into(), is_one_way: false }, seconds(20));
        run.inject(Fault::Pair(0, 1), seconds(200));
        run.run_for(seconds(50));
        let quorate = run.cluster.all().filter(|at| run.cluster.is_quorate(*at));
        assert_eq!(quorate.count(), 3, "{side:?}, {token_ms}");
        assert_eq!(run.end(), None);
    }
}

#[test]
fn a_ring_with_quorum_keeps_its_end_of_a_cut() {
    let mix = Mix { fencing: Fencing::None, votes: Votes::Ffsplit, ..Mix::plain(4) };
    let mut run = Run::scripted(mix, ());
    run.inject(Fault::WitnessCut(0), seconds(200));
    run.inject(Fault::WitnessCut(3), seconds(200));
    run.run_for(seconds(30));
    run.inject(Fault::Split { side: [0, 3].into(), is_one_way: false }, seconds(30));
    run.inject(Fault::Pair(0, 1), seconds(160));
    run.run_for(seconds(100));
    assert!(run.cluster.is_quorate(1) && !run.cluster.is_quorate(0));
    assert_eq!(run.end(), None);
}

#[test]
fn sbd_does_not_fence_the_last_node_that_was_stopped_in_maintenance() {
    for fencing in [Fencing::Watchdog, Fencing::SbdDisk] {
        for setting in [Setting::Maintenance, Setting::NodeMaintenance(0), Setting::Unmanaged] {
            let mut run = Run::scripted(Mix { fencing, ..Mix::plain(3) }, ());
            run.inject(Fault::Setting(setting), seconds(120));
            run.run_for(seconds(2));
            (1..3).for_each(|at| run.inject(Fault::PacemakerStopped(at), seconds(60)));
            run.run_for(seconds(10));
            run.inject(Fault::PacemakerStopped(0), seconds(400));
            run.run_for(seconds(10));
            assert!(run.cluster.machines[0].has_stopped_cleanly);
            run.inject(Fault::EngineStopped(0), seconds(390));
            run.run_for(seconds(300));
            let hosts = run.cluster.all().filter(|at| run.cluster.runs(*at, SERVICE));
            assert_eq!(Vec::from_iter(hosts), [0], "{fencing:?}, {setting:?}");
            assert_eq!(run.end(), None, "{fencing:?}, {setting:?}");
        }
    }
}

#[test]
fn sbd_does_not_fence_a_node_whose_maintenance_began_while_the_others_ran_no_pacemaker() {
    for fencing in [Fencing::Watchdog, Fencing::SbdDisk] {
        for setting in [Setting::Maintenance, Setting::NodeMaintenance(0), Setting::Unmanaged] {
            let mut run = Run::scripted(Mix { fencing, ..Mix::plain(3) }, ());
            run.inject(Fault::PacemakerStopped(1), seconds(160));
            run.inject(Fault::PacemakerStopped(2), seconds(160));
            run.run_for(seconds(10));
            run.inject(Fault::EngineStopped(2), seconds(150));
            run.run_for(seconds(60));
            run.inject(Fault::Setting(setting), seconds(500));
            run.run_for(seconds(2));
            run.inject(Fault::PacemakerStopped(0), seconds(400));
            run.run_for(seconds(10));
            assert!(run.cluster.machines[0].has_stopped_cleanly && run.cluster.runs(0, SERVICE));
            run.inject(Fault::EngineStopped(0), seconds(390));
            run.inject(Fault::PowerCut(1), seconds(5));
            run.run_for(seconds(350));
            assert!(run.cluster.is_quorate(1) && run.cluster.responds(1));
            let hosts = run.cluster.all().filter(|at| run.cluster.runs(*at, SERVICE));
            assert_eq!(Vec::from_iter(hosts), [0], "{fencing:?}, {setting:?}");
            assert_eq!(run.end(), None, "{fencing:?}, {setting:?}");
        }
    }
}

#[test]
fn sbd_does_not_fence_a_stopped_node_whose_engine_has_given_quorum_to_an_outdated_one() {
    let mix = Mix { votes: Votes::TwoNode, fencing: Fencing::SbdDisk, ..Mix::plain(2) };
    let mut run = Run::scripted(mix, ());
    run.inject(Fault::PowerCut(1), seconds(160));
    run.run_for(seconds(120));
    run.inject(Fault::Setting(Setting::Maintenance), seconds(500));
    run.run_for(seconds(2));
    run.inject(Fault::PacemakerStopped(0), seconds(500));
    run.run_for(seconds(180));
    assert!(run.cluster.machines[0].has_stopped_cleanly && run.cluster.runs(0, SERVICE));
    assert!(run.cluster.is_quorate(1) && run.cluster.responds(1));
    run.inject(Fault::EngineStopped(0), seconds(320));
    run.run_for(seconds(280));
    assert!(!run.cluster.runs(1, SERVICE));
    assert_eq!(run.end(), None);
}

#[test]
fn two_nodes_that_pause_do_not_win_a_tie_against_the_healthy_two() {
    for (delay, span) in [(0, 5), (0, 9), (3, 2), (4, 3), (2, 12)] {
        let mut run = Run::scripted(Mix { votes: Votes::Ffsplit, ..Mix::plain(4) }, ());
        run.inject(Fault::Pause(1), seconds(delay + span));
        run.run_for(seconds(delay));
        run.inject(Fault::Pause(0), seconds(span));
        assert_eq!(run.end(), None, "{delay}, {span}");
    }
}
