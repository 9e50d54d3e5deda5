//! Interrupts each job after each of its steps.

use ::member::Error;
use ::member::job::Rank;

use super::Command::*;
use super::*;
use crate::whole::cib_jobs::CibJobs;
use crate::whole::mix::{Fencing, Mix, Votes, seconds};
use crate::whole::run::Run;

type Jobs = Run<(CibJobs, NodeJobs)>;
/// A layout and its commands. The last one is interrupted.
type Script = (Mix, &'static [Command]);

#[derive(Clone, Copy, PartialEq, Debug)]
enum Blow {
    CommandStopped,
    Cancelled,
    PowerCut(usize),
    AllOff,
}

#[derive(Clone, Copy, Debug)]
enum Moment {
    /// The first node has performed the step, and has not stored its verdict.
    Performed,
    /// The first node has stored that all have performed it.
    Ended,
}

fn rank(run: &Jobs) -> Rank {
    run.driver.1.record().map(Record::rank).unwrap_or_default()
}

fn begin((mix, commands): Script) -> Jobs {
    let mut run = Jobs::scripted(mix, Default::default());
    for (serial, command) in (1..).zip(commands) {
        if serial > 1 {
            assert_eq!(end(&mut run), Ok(()));
        }
        if *command == Sbd {
            // The judge must not count on fencing while it is turned on or off.
            run.cluster.mix.fencing = Fencing::None;
        }
        run.driver.1.start(&run.cluster, 0, *command);
        run.inject(Fault::Change, Duration::ZERO);
        run.wait_for(|run| rank(run).serial == serial);
    }
    run
}

fn end(run: &mut Jobs) -> Result<(), Error> {
    assert_eq!(run.end(), None);
    let (cluster, id) = (&run.cluster, rank(run).id);
    let nodes = cluster.hosts[0].disk.at(&["configuration", "nodes"]).unwrap();
    assert_eq!(nodes.children().count(), cluster.mix.nodes, "the CIB lists the nodes");
    run.driver.1.shared.rules.results[&id].clone()
}

/// Runs the job without a fault.
fn count_steps(script: Script) -> usize {
    println!("{script:?}");
    let mut run = begin(script);
    let result = end(&mut run);
    assert_eq!(result.is_ok(), script.1 != [WrongLink], "{result:?}");
    rank(&run).position
}

fn run_until(run: &mut Jobs, step: usize, moment: Moment) {
    run.wait_for(|run| {
        let (stored, done) = (rank(run), run.driver.1.shared.rules.performed);
        let is_performed = (done.serial, done.position) >= (stored.serial, step);
        stored.position > step || matches!(moment, Moment::Performed) && is_performed
    });
}

fn interrupt(script: Script, step: usize, moment: Moment, blow: Blow) {
    println!("{:?}, step {}, {moment:?}, {blow:?}", script.1, step + 1);
    let mut run = begin(script);
    run_until(&mut run, step, moment);
    match blow {
        Blow::CommandStopped => run.driver.1.lose_terminals(&mut run.cluster),
        Blow::Cancelled => {
            run.driver.1.start(&run.cluster, 1, Cancel);
            run.driver.1.on_round(&mut run.cluster, &[]);
        }
        Blow::PowerCut(at) => run.inject(Fault::PowerCut(at), seconds(20)),
        Blow::AllOff => {
            run.cluster.all().for_each(|at| run.inject(Fault::PowerCut(at), seconds(20)))
        }
    }
    let result = end(&mut run);
    // A node can lose the job's secret in the first step. Only a join needs its command later.
    let may_fail = blow == Blow::Cancelled
        || matches!(script.1, [.., Join | WrongLink])
        || step == 0 && blow != Blow::CommandStopped;
    assert!(result.is_ok() || may_fail, "{result:?}");
}

/// Cuts the power of one node after every `stride`th step. The nodes take turns.
fn interrupt_some(script: Script, stride: usize) {
    for (count, step) in (1..count_steps(script)).step_by(stride).enumerate() {
        interrupt(script, step, Moment::Ended, Blow::PowerCut(count % script.0.nodes));
    }
}

/// Names all cases that fail.
fn interrupt_each(scripts: &[Script]) {
    let (mut count, mut failed) = (0, Vec::new());
    for &script in scripts {
        let cuts = (0..script.0.nodes).map(Blow::PowerCut);
        let blows = cuts.chain([Blow::AllOff, Blow::CommandStopped, Blow::Cancelled]);
        let pairs = blows.flat_map(|it| [(Moment::Performed, it), (Moment::Ended, it)]);
        let all = (0..count_steps(script)).flat_map(|step| pairs.clone().map(move |it| (step, it)));
        for (step, (moment, blow)) in all {
            count += 1;
            if std::panic::catch_unwind(|| interrupt(script, step, moment, blow)).is_err() {
                failed.push((script.1, step + 1, moment, blow));
            }
        }
    }
    println!("{count} cases");
    assert!(failed.is_empty(), "{failed:?}");
}

fn pair() -> Mix {
    Mix { fencing: Fencing::PowerEach(500), ..Mix::plain(2) }
}

fn witnessed(fencing: Fencing) -> Mix {
    Mix { votes: Votes::Ffsplit, fencing, token_ms: 1500, ..Mix::plain(2) }
}

/// The service runs on the node that leaves.
fn three() -> Mix {
    Mix { first_node: 2, ..Mix::plain(3) }
}

#[test]
fn key_links_and_token_survive_interruptions() {
    interrupt_some((pair(), &[Key]), 1);
    interrupt_some((pair(), &[Link]), 2);
    interrupt((pair(), &[Key]), 2, Moment::Ended, Blow::Cancelled);
    interrupt((pair(), &[Token]), 1, Moment::Performed, Blow::AllOff);
}

#[test]
fn witness_and_sbd_survive_interruptions() {
    interrupt_some((pair(), &[Witness]), 2);
    interrupt((witnessed(Fencing::Power(500)), &[Witness]), 1, Moment::Ended, Blow::PowerCut(1));
    interrupt(
        (witnessed(Fencing::Watchdog), &[SbdTimeout]),
        7,
        Moment::Performed,
        Blow::PowerCut(1),
    );
}

#[test]
fn the_witness_client_runs_until_the_engines_have_reloaded_in_an_undo() {
    let mut run = begin((pair(), &[Witness]));
    run.inject(Fault::WitnessCut(1), seconds(20));
    run.wait_for(|run| rank(run).position >= 2);
    run.driver.1.start(&run.cluster, 1, Cancel);
    let reload = Some(&::member::job::Step::Reload);
    run.wait_for(|run| run.driver.1.record().and_then(Record::step) == reload);
    assert!(run.cluster.setups.iter().all(|it| it.device.is_some()));
    assert!(end(&mut run).is_err());
    assert!(run.cluster.setups.iter().all(|it| it.device.is_none()));
}

#[test]
#[ignore = "long"]
fn long_a_majority_has_quorum_while_the_removal_of_the_witness_waits_for_a_node() {
    let mut lacking = Vec::new();
    for (nodes, votes) in [(3, Votes::Lms), (4, Votes::Ffsplit)] {
        for (step, moment) in
            [(0, Moment::Ended), (1, Moment::Performed), (1, Moment::Ended), (2, Moment::Ended)]
        {
            let mut run = begin((Mix { votes, ..Mix::plain(nodes) }, &[Witness]));
            run_until(&mut run, step, moment);
            run.inject(Fault::PowerCut(nodes - 1), seconds(200));
            run.run_for(seconds(20));
            // It boots with the new file, while the others may still use the old one.
            run.inject(Fault::PowerCut(0), seconds(10));
            run.run_for(seconds(90));
            let without = (0..nodes - 1).filter(|at| !run.cluster.is_quorate(*at));
            lacking.extend(
                without.map(|at| format!("n{} of {nodes}, step {step}, {moment:?}", at + 1)),
            );
            assert_eq!(end(&mut run), Ok(()));
        }
    }
    assert!(lacking.is_empty(), "{lacking:#?}");
}

#[test]
fn a_node_does_not_leave_with_a_service_that_maintenance_keeps_on_it() {
    let mut run = begin((three(), &[Remove]));
    run.wait_for(|run| run.cluster.hosts[0].document().is_some_and(status::jobs::has_any));
    run.inject(Fault::Setting(crate::whole::commands::Setting::Maintenance), seconds(60));
    assert!(end(&mut run).is_err());
}

#[test]
fn a_node_runs_no_service_when_its_restart_begins() {
    use ::member::job::Step;
    let mut run = begin((witnessed(Fencing::Watchdog), &[SbdTimeout]));
    let restarts = |run: &Jobs| {
        run.driver
            .1
            .record()
            .and_then(Record::step)
            .and_then(Step::restarts)
            .map(|it| it.id.0 as usize - 1)
    };
    for _ in 0..2 {
        run.wait_for(|run| restarts(run).is_some());
        assert!(!run.cluster.runs(restarts(&run).unwrap(), crate::whole::mix::SERVICE));
        run.wait_for(|run| restarts(run).is_none());
    }
    assert_eq!(end(&mut run), Ok(()));
}

#[test]
fn removal_and_join_survive_interruptions() {
    interrupt((three(), &[Remove]), 2, Moment::Ended, Blow::PowerCut(2));
    // The node is purged while the DC integrates n2.
    interrupt((three(), &[Remove]), 3, Moment::Ended, Blow::PowerCut(1));
    interrupt((three(), &[Remove, Join]), 2, Moment::Ended, Blow::PowerCut(1));
}

#[test]
#[ignore = "long"]
fn long_key_links_and_token_survive_each_interruption() {
    let all: [&[Command]; 6] =
        [&[Key], &[Link], &[Link, Link], &[ReplaceLink], &[WrongLink], &[Token]];
    interrupt_each(&all.map(|it| (pair(), it)));
    interrupt_each(&[(three(), &[Key, Key])]);
}

#[test]
#[ignore = "long"]
fn long_witness_survives_each_interruption() {
    let all =
        [pair(), witnessed(Fencing::Power(500)), three(), Mix { votes: Votes::Lms, ..three() }];
    interrupt_each(&all.map(|it| (it, &[Witness][..])));
}

#[test]
#[ignore = "long"]
fn long_sbd_survives_each_interruption() {
    let (watchdog, disk) =
        (witnessed(Fencing::Watchdog), Mix { fencing: Fencing::SbdDisk, ..pair() });
    let all: [Script; 6] = [
        (watchdog, &[SbdTimeout]),
        (watchdog, &[Token]),
        (watchdog, &[Token, Token]),
        (watchdog, &[Sbd]),
        (witnessed(Fencing::None), &[Sbd]),
        (disk, &[SbdTimeout]),
    ];
    interrupt_each(&all);
}

#[test]
#[ignore = "long"]
fn long_removal_and_join_survive_each_interruption() {
    interrupt_each(&[(three(), &[Remove]), (three(), &[Remove, Join])]);
}

#[test]
fn a_power_cut_while_the_witness_clients_take_new_settings_costs_no_quorum() {
    let mut run = begin((Mix { votes: Votes::Lms, ..Mix::plain(3) }, &[Token]));
    run.wait_for(|run| run.driver.1.record().is_some_and(|it| it.step().is_none()));
    run.inject(Fault::PowerCut(0), seconds(60));
    // The survivors still count the lost node as a member.
    for at in 1..3 {
        let witness::voter::DesiredState::Vote(wanted) = &mut run.cluster.setups[at].desired else {
            panic!()
        };
        wanted.device.test_timeout += seconds(1);
        run.cluster.run_units(at);
    }
    for _ in 0..2000 {
        run.run_for(Duration::from_millis(10));
        assert!(run.cluster.is_quorate(1));
    }
}
