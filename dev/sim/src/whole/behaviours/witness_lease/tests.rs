//! Each run reaches a state in which a wrong lease breaks one of the rules.

use crate::whole::facts::Nodes;
use crate::whole::faults::Fault;
use crate::whole::mix::{Fencing, Mix, Older, SERVICE, Votes, seconds};
use crate::whole::run::Run;
use crate::whole::witness::State;

fn witnessed(nodes: usize) -> Mix {
    Mix { votes: Votes::Ffsplit, token_ms: 1000, ..Mix::plain(nodes) }
}

fn split<const N: usize>(side: [usize; N]) -> Fault {
    Fault::Split { side: side.into(), is_one_way: false }
}

/// Lets the time pass. No rule may fail, and these nodes must have quorum then.
fn expect<const N: usize>(run: &mut Run<()>, after_s: u32, quorate: [usize; N]) {
    run.run_for(seconds(after_s));
    assert_eq!(run.cluster.found.violation, None);
    let found = Nodes::from_iter(run.cluster.all().filter(|at| run.cluster.is_quorate(*at)));
    assert_eq!(found, quorate.into());
}

#[test]
fn the_survivor_gets_the_vote_and_keeps_it_without_the_witness() {
    let mut run = Run::scripted(witnessed(2), ());
    run.inject(Fault::PowerCut(0), seconds(100));
    expect(&mut run, 20, [1]);
    run.inject(Fault::Witness(State::Off), seconds(100));
    expect(&mut run, 10, [1]);
    run.inject(Fault::VoterStopped(1), seconds(1));
    expect(&mut run, 10, [1]);
    assert!(run.cluster.found.coverage.has_applied(super::MUST));
}

#[test]
fn a_new_ring_does_not_inherit_the_vote_without_the_witness() {
    let mut run = Run::scripted(witnessed(2), ());
    run.inject(Fault::Witness(State::Off), seconds(20));
    run.inject(Fault::PowerCut(1), seconds(100));
    expect(&mut run, 15, []);
    expect(&mut run, 20, [0]);
}

#[test]
fn the_other_half_gets_no_vote_while_the_holder_lacks_the_witness() {
    let mut run = Run::scripted(Mix { fencing: Fencing::None, ..witnessed(2) }, ());
    // The write must not hide a missing wait for the loser's confirmation.
    run.cluster.witness.sync_time = seconds(0);
    run.inject(split([0]), seconds(100));
    expect(&mut run, 10, [0]);
    run.inject(Fault::WitnessCut(0), seconds(100));
    expect(&mut run, 15, [0]);
}

#[test]
fn without_leases_the_vote_ends_with_the_connection() {
    let mut run = Run::scripted(Mix { older: Older::Witness, ..witnessed(2) }, ());
    run.inject(Fault::PowerCut(1), seconds(100));
    expect(&mut run, 10, [0]);
    run.inject(Fault::WitnessCut(0), seconds(100));
    expect(&mut run, 10, []);
}

#[test]
fn the_half_in_which_all_nodes_reach_the_witness_wins() {
    let mut run = Run::scripted(Mix { fencing: Fencing::None, ..witnessed(4) }, ());
    run.inject(Fault::WitnessCut(1), seconds(100));
    run.inject(Fault::WitnessCut(3), seconds(100));
    run.run_for(seconds(10));
    run.inject(split([0, 1]), seconds(100));
    // One connection is enough for a half.
    expect(&mut run, 20, [0, 1]);

    let mut run = Run::scripted(Mix { fencing: Fencing::None, ..witnessed(4) }, ());
    run.inject(Fault::WitnessCut(1), seconds(100));
    run.run_for(seconds(10));
    run.inject(split([0, 1]), seconds(100));
    expect(&mut run, 15, [2, 3]);
}

#[test]
fn a_node_that_has_rejoined_with_pacemaker_gets_the_vote() {
    let mut run = Run::scripted(witnessed(2), ());
    run.inject(Fault::PowerCut(1), seconds(10));
    expect(&mut run, 60, [0, 1]);
    run.inject(Fault::PowerCut(0), seconds(100));
    expect(&mut run, 25, [1]);
}

#[test]
fn a_node_that_has_missed_a_change_continues_only_by_force() {
    let mut run = Run::scripted(witnessed(2), ());
    run.inject(Fault::PacemakerStopped(1), seconds(50));
    run.run_for(seconds(10));
    run.inject(Fault::Change, seconds(0));
    expect(&mut run, 25, [0, 1]);
    run.inject(Fault::PowerCut(0), seconds(200));
    expect(&mut run, 20, []);
    force(&mut run, 1);
    expect(&mut run, 40, [1]);
    assert!(run.cluster.runs(1, SERVICE));
}

#[test]
fn a_forced_vote_outlasts_the_client_until_the_witness_stores_it() {
    let mut run = Run::scripted(witnessed(2), ());
    run.inject(Fault::Witness(State::Off), seconds(30));
    run.inject(Fault::PowerCut(0), seconds(100));
    expect(&mut run, 15, []);
    force(&mut run, 1);
    expect(&mut run, 2, [1]);
    run.inject(Fault::VoterStopped(1), seconds(1));
    expect(&mut run, 10, [1]);
    expect(&mut run, 15, [1]);
    assert_eq!(run.cluster.witness.ledger.holders().unwrap().members, [1].into());
}

fn force(run: &mut Run<()>, at: usize) {
    let (now, cluster) = (run.cluster.now(), &mut run.cluster);
    let voter = cluster.machines[at].voter.as_mut().unwrap();
    voter.force(now, &[at].into(), &mut cluster.witness.paths[at]);
}
