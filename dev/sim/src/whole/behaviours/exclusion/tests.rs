use super::*;
use crate::whole::commands::Setting;
use crate::whole::mix::{Fencing, Mix, NoQuorum, Votes, millis};
use crate::whole::run::Run;

/// It runs the service.
const SICK: usize = 0;

fn excluding(nodes: usize) -> Mix {
    Mix { excludes: true, token_ms: 1000, ..Mix::plain(nodes) }
}

/// Repeats a fault. Each length is in percent of the token timeout.
fn flap(run: &mut Run<()>, fault: &Fault, lengths: &[u32]) {
    for percent in lengths {
        let span = millis(run.cluster.timeouts.token * percent / 100);
        run.inject(fault.clone(), span);
        run.run_for(span + seconds(3));
    }
}

fn is_out(run: &mut Run<()>) -> bool {
    run.run_for(LEAVE_MAX);
    assert_eq!(run.cluster.found.violation, None);
    has_left(&run.cluster, SICK)
}

#[test]
fn a_node_leaves_after_two_lost_tokens_and_returns() {
    let cut = Fault::Split { side: [SICK].into(), is_one_way: false };
    for (fault, fencing) in [(Fault::Pause(SICK), Fencing::Watchdog), (cut, Fencing::Power(500))] {
        let mut run = Run::scripted(Mix { fencing, ..excluding(3) }, ());
        flap(&mut run, &fault, &[130, 130]);
        assert!(run.cluster.found.coverage.has_applied(MUST));
        assert!(is_out(&mut run), "{fault:?}");
        run.run_for(seconds(40));
        assert_eq!(run.cluster.found.violation, None);
        assert!(run.cluster.responds(SICK));
        assert_eq!(run.end(), None);
    }
}

#[test]
fn a_node_that_has_lost_one_token_in_a_minute_stays() {
    let mut run = Run::scripted(excluding(3), ());
    for _ in 0..2 {
        flap(&mut run, &Fault::Pause(SICK), &[45, 45, 45, 130]);
        assert!(!run.cluster.verdicts(1).is_empty());
        assert!(!is_out(&mut run));
        run.run_for(seconds(45));
    }
}

#[test]
fn a_node_stays_if_the_layout_needs_it() {
    for mix in [
        Mix { excludes: false, ..excluding(3) },
        Mix { no_quorum: NoQuorum::Ignore, ..excluding(3) },
        Mix { only_node: Some(SICK), ..excluding(3) },
        Mix { votes: Votes::Lms, ..excluding(3) },
        excluding(2),
    ] {
        let mut run = Run::scripted(mix, ());
        flap(&mut run, &Fault::Pause(SICK), &[130, 130]);
        assert!(!is_out(&mut run), "{mix:?}");
    }
}

fn obstacles() -> [Vec<Fault>; 5] {
    [
        vec![Fault::Setting(Setting::Maintenance)],
        vec![Fault::Setting(Setting::Unmanaged)],
        [1, 2].map(|at| Fault::Setting(Setting::Standby(at))).into(),
        vec![Fault::PowerCut(1)],
        vec![Fault::Frozen(1)],
    ]
}

#[test]
fn a_node_stays_while_an_obstacle_lasts() {
    for faults in obstacles() {
        let mut run = Run::scripted(excluding(3), ());
        faults.iter().for_each(|it| run.inject(it.clone(), seconds(100)));
        run.run_for(seconds(25));
        flap(&mut run, &Fault::Pause(SICK), &[130, 130]);
        assert!(!is_out(&mut run), "{faults:?}");
    }
}

#[test]
fn a_node_returns_when_an_obstacle_appears() {
    for faults in obstacles() {
        let mut run = Run::scripted(excluding(3), ());
        flap(&mut run, &Fault::Pause(SICK), &[130, 130]);
        run.wait_for(|it| has_left(&it.cluster, SICK));
        faults.iter().for_each(|it| run.inject(it.clone(), seconds(100)));
        run.run_for(seconds(15));
        assert!(!is_out(&mut run), "{faults:?}");
    }
}
