use corosync_conf::cmap::Value;
use rand::SeedableRng;
use rand::rngs::StdRng;
use totem::{Srp, State};

use super::*;
use crate::rule::{Behaviour, Rule};
use crate::whole::facts::ring_of;
use crate::whole::faults::Fault;
use crate::whole::mix::{Fencing, Mix, Older, SERVICE, Votes, seconds};
use crate::whole::run::Run;

const AT_ONCE: Duration = millis(200);

fn start(mix: Mix) -> Run<()> {
    Run::scripted(mix, ())
}

fn ring(run: &Run<()>, at: usize) -> &Srp {
    run.cluster.world.nodes[at].srp().unwrap()
}

/// Kills an engine. Its report reaches only the recipients in `reached`, twice.
fn kill_reaching(run: &mut Run<()>, at: usize, reached: &[usize]) -> Option<Prepared> {
    let delays = |_: &mut Cluster, to| match reached.contains(&to) {
        true => vec![millis(5), millis(15)],
        false => Vec::new(),
    };
    let prepared = report_with(&mut run.cluster, at, delays);
    run.cluster.end_engine(at);
    // This now only informs the judge.
    run.inject(Fault::EngineKilled(at), Duration::ZERO);
    prepared
}

/// The time until n2 has a ring without n1.
fn detection(run: &mut Run<()>) -> Duration {
    let begun = run.cluster.now();
    run.wait_for(|it| !ring_of(&it.cluster, 1).contains(&0));
    run.cluster.now().since(begun)
}

fn assert_waits_for_timeouts(mut run: Run<()>) {
    let config = ring(&run, 1).config().clone();
    let took = detection(&mut run);
    assert!(took >= config.token + config.consensus - config.token_retransmit, "{took:?}");
    assert_eq!(run.end(), None);
}

#[test]
fn one_report_is_enough_and_the_node_is_fenced() {
    for (mix, reached) in [
        (Mix { has_locks: true, ..Mix::plain(2) }, 1),
        (Mix { votes: Votes::Ffsplit, ..Mix::plain(2) }, 1),
        (Mix { links: 2, ..Mix::plain(3) }, 2),
        (Mix { older: Older::Node(1), ..Mix::plain(3) }, 2),
    ] {
        let mut run = start(mix);
        let prepared = kill_reaching(&mut run, 0, &[reached]).unwrap();
        assert_eq!(prepared.recipients.contains(&1), mix.older == Older::None);
        assert!(detection(&mut run) < AT_ONCE, "{mix:?}");
        run.run_for(mix.fencing_time(&run.cluster.timeouts) + seconds(1));
        assert!(run.cluster.found.coverage.has_applied(Rule::MustAct(Behaviour::DeathReport)));
        assert!(!run.cluster.runs(0, SERVICE), "{mix:?}");
        assert!((1..mix.nodes).any(|at| run.cluster.runs(at, SERVICE)), "{mix:?}");
        assert_eq!(run.end(), None);
    }
}

#[test]
fn two_engines_die_together() {
    let mut run = start(Mix::plain(3));
    kill_reaching(&mut run, 0, &[1]);
    kill_reaching(&mut run, 2, &[1]);
    assert!(detection(&mut run) < AT_ONCE);
}

#[test]
fn watchdogs_and_unfenced_locks_keep_their_margin() {
    for mix in [
        Mix { fencing: Fencing::Watchdog, ..Mix::plain(3) },
        Mix { fencing: Fencing::None, has_locks: true, ..Mix::plain(3) },
    ] {
        let mut run = start(mix);
        kill_reaching(&mut run, 0, &[1, 2]);
        assert_waits_for_timeouts(run);
    }
}

#[test]
fn the_watchdog_of_a_killed_sbd_keeps_its_margin() {
    let mut run = start(Mix { fencing: Fencing::Watchdog, ..Mix::plain(3) });
    run.cluster.machines[0].sbd = None;
    // The unit does not start sbd again.
    run.cluster.machines[0].pacemaker_at = run.cluster.now() + seconds(10);
    run.run_for(seconds(2));
    assert!(kill_reaching(&mut run, 0, &[1, 2]).is_none());
}

#[test]
fn a_setting_on_either_side_restores_the_timeouts() {
    for (at, key, value) in [
        (0, "totem.report_engine_death", Value::text("no")),
        (1, "totem.report_engine_death", Value::text("no")),
        (1, "quorum.device.sync_timeout", Value::U32(7000)),
    ] {
        let mut run = start(Mix { votes: Votes::Ffsplit, ..Mix::plain(2) });
        run.cluster.world.with_services(at, |it| it.core.map_mut().put(key, value));
        run.run_for(seconds(1));
        kill_reaching(&mut run, 0, &[1]);
        assert_waits_for_timeouts(run);
    }
}

#[test]
fn a_member_that_is_paused_meanwhile_keeps_both_timeouts() {
    let mut run = start(Mix::plain(3));
    run.inject(Fault::Pause(2), seconds(20));
    kill_reaching(&mut run, 0, &[1]);
    assert_waits_for_timeouts(run);
}

#[test]
fn a_damaged_report_counts_as_lost() {
    let mut run = start(Mix::plain(2));
    let mut prepared = kill_reaching(&mut run, 0, &[]).unwrap();
    for at in 0..prepared.report.len() {
        prepared.report[at] ^= 1;
        prepared.send(&mut run.cluster, 1, Duration::ZERO);
        prepared.report[at] ^= 1;
    }
    assert_waits_for_timeouts(run);
}

#[test]
fn a_late_copy_does_not_count_against_the_next_run() {
    let mut run = start(Mix { fencing: Fencing::None, ..Mix::plain(3) });
    // The pause keeps n2 in GATHER after it has heard the new engine.
    run.inject(Fault::Pause(2), seconds(3));
    let prepared = kill_reaching(&mut run, 0, &[]).unwrap();
    run.cluster.world.start(0);
    run.wait_for(|it| ring(it, 1).state() == State::Gather);
    for _ in 0..600 {
        run.cluster.world.inject(1, &prepared.report);
        assert_eq!(run.cluster.world.nodes[1].deaths, []);
        run.run_for(millis(10));
    }
    assert_eq!((ring(&run, 1).state(), ring(&run, 1).members().len()), (State::Operational, 3));
    kill_reaching(&mut run, 0, &[1]);
    assert!(detection(&mut run) < AT_ONCE);
}

/// Few ordinary seeds kill an engine.
#[test]
#[ignore = "takes minutes without --profile checked"]
fn long_engines_die_in_random_layouts() {
    for seed in 0..40 {
        let mut random = StdRng::seed_from_u64(seed);
        let mix = Mix::draw(&mut random, false);
        let mut run = start(mix);
        for _ in 0..4 {
            run.inject(Fault::Change, Duration::ZERO);
            run.run_for(millis(random.random_range(0..300)));
            run.inject(Fault::EngineKilled(random.random_range(0..mix.nodes)), Duration::ZERO);
            run.run_for(millis(pick(&mut random, &[1, 3000, 40_000, 90_000])));
        }
        assert_eq!(run.end(), None, "seed {seed}, {mix:?}");
    }
}
