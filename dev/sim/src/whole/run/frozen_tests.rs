//! Pacemaker hangs on one member during other faults.

use super::*;
use crate::whole::mix::{SERVICE, Votes};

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
