use super::*;
use crate::whole::faults::Fault;
use crate::whole::mix::{Fencing, Mix, Votes};
use crate::whole::run::Run;
use crate::whole::witness::State as Witness;

fn start(mix: Mix) -> (Run<()>, usize) {
    let run = Run::scripted(mix, ());
    let dc = run.cluster.all().find(|at| run.cluster.hosts[*at].is_dc()).unwrap();
    (run, dc)
}

/// Freezes the DC, and changes the CIB. Returns whether the DC's engine has ended.
fn is_removed(run: &mut Run<()>, dc: usize, span: Duration) -> bool {
    run.inject(Fault::Frozen(dc), span);
    run.run_for(seconds(1));
    run.inject(Fault::Change, Duration::ZERO);
    run.run_for(seconds(78));
    assert_eq!(run.cluster.found.violation, None);
    assert!(run.cluster.found.coverage.has_applied(MAY));
    run.cluster.world.nodes[dc].incarnations().iter().any(|it| !it.survived)
}

#[test]
fn a_dc_is_removed_after_a_minute() {
    for mix in [Mix::plain(2), Mix::plain(3), Mix { votes: Votes::Ffsplit, ..Mix::plain(2) }] {
        let (mut run, dc) = start(mix);
        assert!(is_removed(&mut run, dc, seconds(80)), "{mix:?}");
        assert!(run.cluster.found.coverage.has_applied(MUST));
        assert_eq!(run.end(), None);
    }
}

#[test]
fn a_dc_that_lacks_the_witness_is_removed() {
    let (mut run, dc) = start(Mix { votes: Votes::Ffsplit, ..Mix::plain(2) });
    run.inject(Fault::WitnessCut(dc), seconds(120));
    assert!(is_removed(&mut run, dc, seconds(80)));
    assert!(run.cluster.is_quorate(1 - dc));
    assert_eq!(run.end(), None);
}

#[test]
fn a_dc_that_continues_within_a_minute_stays() {
    let (mut run, dc) = start(Mix::plain(2));
    assert!(!is_removed(&mut run, dc, seconds(58)));
}

#[test]
fn a_dc_stays_without_fencing() {
    let (mut run, dc) = start(Mix { fencing: Fencing::None, ..Mix::plain(2) });
    assert!(!is_removed(&mut run, dc, seconds(80)));
}

#[test]
fn a_dc_stays_in_maintenance() {
    let (mut run, dc) = start(Mix::plain(2));
    run.inject(Fault::Setting(Setting::Maintenance), seconds(120));
    run.run_for(seconds(2));
    assert!(!is_removed(&mut run, dc, seconds(80)));
}

#[test]
fn a_dc_stays_if_quorum_needs_its_vote() {
    let (mut run, dc) = start(Mix::plain(3));
    run.inject(Fault::PowerCut((dc + 1) % 3), seconds(120));
    run.run_for(seconds(20));
    assert!(!is_removed(&mut run, dc, seconds(80)));
}

#[test]
fn a_dc_stays_if_the_other_node_lacks_the_witness() {
    for is_off in [true, false] {
        let (mut run, dc) = start(Mix { votes: Votes::Ffsplit, ..Mix::plain(2) });
        let fault = if is_off { Fault::Witness(Witness::Off) } else { Fault::WitnessCut(1 - dc) };
        run.inject(fault, seconds(120));
        assert!(!is_removed(&mut run, dc, seconds(80)), "{is_off}");
    }
}
