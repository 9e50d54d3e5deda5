//! The witness next to a removed node, and with a disk that fails.

use super::State;
use crate::whole::faults::Fault;
use crate::whole::mix::{Fencing, Mix, SERVICE, Votes, seconds};
use crate::whole::run::Run;

fn pair() -> Run<()> {
    Run::scripted(Mix { votes: Votes::Ffsplit, fencing: Fencing::Watchdog, ..Mix::plain(2) }, ())
}

fn troubles(run: &Run<()>) -> Vec<Option<String>> {
    Vec::from_iter(run.cluster.machines.iter().map(|it| it.voter.as_ref()?.trouble.clone()))
}

#[test]
fn a_removed_node_does_not_block_a_failover() {
    let split = Fault::Split { side: [0].into(), is_one_way: false };
    for (fault, survivor) in [(Fault::PowerCut(0), 1), (split, 0)] {
        let mut run = pair();
        let device = run.cluster.setups[0].device.clone().unwrap();
        run.cluster.witness.boot_removed_node(run.cluster.now(), &device.client);
        run.run_for(seconds(15));
        assert_eq!(troubles(&run), [None, None]);
        run.inject(fault, seconds(100));
        run.run_for(seconds(80));
        assert!(run.cluster.runs(survivor, SERVICE) && !run.cluster.is_quorate(1 - survivor));
        assert_eq!(run.end(), None);
    }
}

#[test]
fn a_witness_that_cannot_write_is_reported_and_passes_no_vote_on() {
    let mut run = pair();
    run.inject(Fault::Witness(State::ReadOnly), seconds(60));
    run.run_for(seconds(3));
    assert!(troubles(&run).iter().all(|it| it.as_ref().is_some_and(|it| it.contains("disk"))));
    run.inject(Fault::Split { side: [0].into(), is_one_way: false }, seconds(100));
    run.run_for(seconds(20));
    assert!(!run.cluster.is_quorate(0) && !run.cluster.is_quorate(1));
    assert_eq!((run.end(), troubles(&run)), (None, vec![None, None]));
}
