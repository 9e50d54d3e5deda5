//! Each run reaches a state in which a wrong wait breaks one of the rules.

use crate::whole::faults::Fault;
use crate::whole::mix::{Fencing, Mix, SERVICE, seconds};
use crate::whole::run::Run;
use crate::whole::sbd::Defect;

fn three() -> Run<()> {
    Run::scripted(Mix { fencing: Fencing::Watchdog, token_ms: 1000, ..Mix::plain(3) }, ())
}

fn alone(at: usize) -> Fault {
    Fault::Split { side: [at].into(), is_one_way: false }
}

/// Lets the time pass. No rule may fail. Returns whether another node has taken over from the first.
fn has_taken_over(run: &mut Run<()>, after_s: u32) -> bool {
    run.run_for(seconds(after_s));
    assert_eq!(run.cluster.found.violation, None);
    run.cluster.runs(1, SERVICE) || run.cluster.runs(2, SERVICE)
}

#[test]
fn a_lost_node_counts_as_fenced_after_the_wait() {
    for fault in [Fault::PowerCut(0), alone(0)] {
        let mut run = three();
        run.inject(fault, seconds(100));
        assert!(has_taken_over(&mut run, 45));
        let coverage = &run.cluster.found.coverage;
        assert!(coverage.has_applied(super::MUST) && coverage.has_applied(super::MAY));
    }
}

fn with_edited_token(fencing: Fencing) -> Run<()> {
    let tokens = Mix { token_ms: 10_000, earlier_token_ms: Some(1000), ..Mix::plain(3) };
    Run::scripted(Mix { fencing, ..tokens }, ())
}

#[test]
fn the_wait_fits_a_token_timeout_that_was_lengthened_by_hand() {
    for fault in [Fault::PowerCut(0), alone(0)] {
        let mut run = with_edited_token(Fencing::Watchdog);
        run.inject(fault, seconds(200));
        assert!(has_taken_over(&mut run, 90));
    }
}

#[test]
fn a_node_that_boots_during_the_longer_wait_is_not_reset_again() {
    for fencing in [Fencing::Watchdog, Fencing::SbdDisk] {
        let mut run = with_edited_token(fencing);
        run.inject(Fault::PowerCut(0), seconds(1));
        run.wait_for(|it| it.cluster.machines[0].is_on());
        let first_start = run.cluster.machines[0].pacemaker_at;
        run.run_for(seconds(150));
        assert_eq!(run.cluster.found.violation, None);
        assert_eq!(run.cluster.machines[0].pacemaker_at, first_start, "{fencing:?}");
    }
}

#[test]
fn the_wait_starts_again_when_another_node_leaves() {
    let mut run =
        Run::scripted(Mix { fencing: Fencing::Watchdog, token_ms: 1000, ..Mix::plain(5) }, ());
    run.inject(Fault::PowerCut(0), seconds(200));
    run.wait_for(|run| run.cluster.hosts.iter().any(|it| !it.fencing_attempts().is_empty()));
    run.run_for(seconds(10));
    let other = (3..5).find(|at| !run.cluster.hosts[*at].is_dc()).unwrap();
    run.inject(Fault::PowerCut(other), seconds(200));
    run.run_for(seconds(60));
    assert_eq!(run.cluster.found.violation, None);
    let mut pending = run.cluster.hosts.iter().flat_map(|it| it.fencing_attempts());
    assert!(pending.all(|it| it.target != 0));
}

#[test]
fn a_node_whose_sbd_has_a_flaw_does_not_count_as_fenced() {
    for defect in [Defect::NoDevice, Defect::SlowDevice, Defect::IgnoresPacemaker] {
        let mut run = three();
        run.cluster.machines[0].sbd.as_mut().unwrap().defect = Some(defect);
        run.run_for(seconds(12));
        run.inject(alone(0), seconds(100));
        assert!(!has_taken_over(&mut run, 45), "{defect:?}");
    }
}

/// The third node gives its vote to each of the others in turn, so that sbd resets neither.
#[test]
fn the_wait_starts_again_when_a_node_without_pacemaker_changes_sides() {
    let mut run = three();
    run.inject(Fault::PacemakerStopped(2), seconds(200));
    run.run_for(seconds(15));
    for at in [0, 1, 0, 1, 0, 1] {
        run.inject(alone(at), seconds(10));
        assert!(!has_taken_over(&mut run, 10));
    }
}
