//! One member or the witness is slow, or hangs, during other faults.

use super::*;
use crate::whole::mix::{Fencing, SERVICE, Votes};

#[test]
fn slow_heuristics_do_not_outlast_every_ring() {
    let (votes, first_node) = (Votes::Ffsplit, 2);
    let mix = Mix { votes, first_node, token_ms: 1000, excludes: true, ..Mix::plain(4) };
    let mut run = Run::scripted(mix, ());
    run.inject(Fault::Split { side: [2].into(), is_one_way: false }, seconds(200));
    run.inject(Fault::Frozen(0), seconds(200));
    run.run_for(seconds(7));
    run.inject(Fault::Pair(3, 0), seconds(190));
    assert_eq!(run.end(), None);
}

#[test]
fn a_minority_stops_its_service_although_a_member_hangs() {
    for is_dc in [false, true] {
        let mut run = Run::scripted(Mix::plain(5), ());
        let hung = (1..5).find(|at| run.cluster.hosts[*at].is_dc() == is_dc).unwrap();
        assert!(run.cluster.runs(0, SERVICE));
        // The other nodes cannot fence.
        run.inject(Fault::PowerCut((1..5).find(|at| *at != hung).unwrap()), seconds(200));
        run.inject(Fault::Split { side: [0, hung].into(), is_one_way: false }, seconds(200));
        run.inject(Fault::Frozen(hung), seconds(150));
        run.run_for(seconds(50));
        assert!(run.cluster.runs(0, SERVICE));
        run.run_for(seconds(50));
        assert!(!run.cluster.runs(0, SERVICE), "{is_dc}");
        assert_eq!(run.end(), None);
    }
}

#[test]
fn sbd_learns_of_lost_quorum_without_a_dc() {
    for fault in [Fault::Frozen(1), Fault::DaemonKilled(0, pacemaker::pacemakerd::Daemon::Controld)]
    {
        let mut run = Run::scripted(Mix { fencing: Fencing::Watchdog, ..Mix::plain(5) }, ());
        let side = if fault == Fault::Frozen(1) { [0, 1].into() } else { [0].into() };
        run.inject(Fault::Split { side, is_one_way: false }, seconds(200));
        run.run_for(seconds(5));
        run.inject(fault.clone(), seconds(100));
        run.wait_for(|it| !it.cluster.is_quorate(0));
        run.run_for(seconds(2));
        assert_eq!(
            run.cluster.hosts[0].document().unwrap().get("have-quorum"),
            Some("0"),
            "{fault:?}"
        );
        assert_eq!(run.end(), None);
    }
}

#[test]
fn a_slow_witness_leaves_a_ring_time_between_failed_merges() {
    let (votes, fencing) = (Votes::Lms, Fencing::None);
    for sync_ms in [480, 900] {
        let mut run = Run::scripted(Mix { votes, fencing, token_ms: 1000, ..Mix::plain(3) }, ());
        run.cluster.witness.sync_time = millis(sync_ms);
        run.inject(Fault::ServiceDies, Duration::ZERO);
        run.inject(Fault::Pair(0, 1), seconds(150));
        run.run_for(seconds(60));
        assert!(run.cluster.all().any(|at| run.cluster.runs(at, SERVICE)), "{sync_ms}");
        assert_eq!(run.end(), None);
    }
}

#[test]
fn a_dc_without_the_witness_has_the_quorum_of_its_ring() {
    for (votes, nodes) in [(Votes::Lms, 3), (Votes::Ffsplit, 4)] {
        let mut run = Run::scripted(Mix { votes, ..Mix::plain(nodes) }, ());
        let dc = run.cluster.all().find(|at| run.cluster.hosts[*at].is_dc()).unwrap();
        run.inject(Fault::WitnessCut(dc), seconds(200));
        (2..nodes).for_each(|it| run.inject(Fault::PowerCut((dc + it) % nodes), seconds(200)));
        run.run_for(seconds(40));
        assert!(run.cluster.is_quorate(dc), "{votes:?}");
        run.inject(Fault::PowerCut((dc + 1) % nodes), seconds(100));
        run.run_for(seconds(30));
        assert!(!run.cluster.is_quorate(dc), "{votes:?}");
        assert_eq!(run.end(), None);
    }
}

#[test]
fn a_member_without_the_witness_leaves_the_quorum_to_its_dc() {
    // Members do not share the vote of an older witness.
    let older = crate::whole::mix::Older::Witness;
    let mix = Mix { votes: Votes::Lms, fencing: Fencing::Watchdog, older, ..Mix::plain(3) };
    let mut run = Run::scripted(mix, ());
    let dc = run.cluster.all().find(|at| run.cluster.hosts[*at].is_dc()).unwrap();
    let (member, lost) = ((dc + 1) % 3, (dc + 2) % 3);
    run.inject(Fault::PowerCut(lost), seconds(200));
    run.run_for(seconds(90));
    run.inject(Fault::VoterStopped(member), seconds(60));
    run.wait_for(|it| !it.cluster.is_quorate(member));
    run.run_for(seconds(1));
    assert!(run.cluster.is_quorate(dc));
    assert_eq!(run.cluster.hosts[dc].document().unwrap().get("have-quorum"), Some("1"));
    assert_eq!(run.end(), None);
}
