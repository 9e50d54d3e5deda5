//! Interrupts each job after each of its steps.

use std::time::Duration;

use super::change::version;
use super::*;
use crate::stack::agents::AgentFault;
use crate::whole::faults::Fault;
use crate::whole::mix::{Fencing, Mix, SERVICE, Votes, seconds};
use crate::whole::run::Run;

const GOOD: Command = Command::Apply(Change { is_broken: false, banned: None });
const BAD: Command = Command::Apply(Change { is_broken: true, banned: None });
/// Each command with the number of its steps. Those of a drain include `undrain`.
const JOBS: [(Command, usize); 9] = [
    (GOOD, 2),
    (BAD, 4),
    (Command::Move(1), 2),
    (Command::Drain(0), 4),
    (Command::Maintain(Work::Reboots), 6),
    (Command::AddService { is_broken: false }, 6),
    (Command::AddService { is_broken: true }, 9),
    (Command::TestService, 6),
    (Command::RemoveService, 2),
];

/// Waits until a step is written, but its writer has not got the reply.
fn run_until_step(run: &mut Run<CibJobs>, step: usize) {
    run.wait_for(|run| {
        let mut replies = run.cluster.hosts.iter().flat_map(|it| it.patch_replies.values());
        run.driver.steps + usize::from(replies.any(|is_written| *is_written)) >= step
    });
}

/// Cuts the power of the nodes `off`. Without any, stops the command.
fn interrupt(mix: Mix, (command, steps): (Command, usize), step: usize, off: &[usize]) {
    let case = format!("{command:?}, step {step}, without {off:?}, {mix:?}");
    println!("{case}");
    let mut run = Run::scripted(mix, CibJobs::default());
    let origin = run.cluster.all().find(|at| run.cluster.runs(*at, SERVICE)).unwrap();
    if matches!(command, Command::RemoveService) {
        run.driver.start(&run.cluster, 0, Command::AddService { is_broken: false });
        run.wait_for(|run| run.driver.terminals.is_empty());
        run.driver.steps = 0;
        // Longer than the default timeout, and than any delay of a job.
        let slow = Some(AgentFault::Slow(seconds(30)));
        for host in &mut run.cluster.hosts {
            host.running.set_fault(service::ADDED_UNIT, "stop", slow);
        }
    }
    run.driver.start(&run.cluster, 0, command);
    run_until_step(&mut run, 1);
    run.inject(Fault::Change, Duration::ZERO);
    if matches!(command, Command::Drain(_)) && step > 2 {
        run.wait_for(|run| run.driver.terminals.is_empty());
        run.driver.start(&run.cluster, 0, Command::Undrain);
    }
    run_until_step(&mut run, step);
    let has_job = run.cluster.hosts.iter().filter_map(|it| it.document()).all(has_any);
    // A test has two more steps for each further node.
    let is_last = step == steps && (mix.nodes == 2 || !matches!(command, Command::TestService));
    assert!(!is_last || !has_job, "more steps follow: {case}");
    if off.is_empty() {
        run.driver.terminals.clear();
    } else if off.len() == mix.nodes {
        // The CIB manager answers before the disks have the change.
        run.wait_for(|run| run.cluster.hosts.iter().all(|it| !it.has_unsynced_data()));
    }
    off.iter().for_each(|at| run.inject(Fault::PowerCut(*at), seconds(20)));
    assert_eq!(run.end(), None, "{case}");
    match command {
        Command::AddService { is_broken } => {
            let is_kept = group_of(&run.cluster.hosts[0].disk, service::ADDED).is_some();
            let (action, ran) = run.driver.last_task.expect(&case);
            assert_eq!((is_kept, action == Action::Disable), (!is_broken, !is_broken), "{case}");
            assert!(is_kept || !ran, "{case}");
        }
        Command::RemoveService => {
            assert_eq!(group_of(&run.cluster.hosts[0].disk, service::ADDED), None, "{case}");
        }
        Command::TestService if off.is_empty() => {
            assert!(run.cluster.runs(origin, SERVICE), "{case}")
        }
        _ => {}
    }
    let is_good = matches!(command, Command::Apply(it) if !it.is_broken);
    for host in &run.cluster.hosts {
        assert_eq!(version(&host.disk), is_good.then_some(1), "{case}");
    }
}

fn interrupt_each_step(mix: Mix, job: (Command, usize)) {
    let all = Vec::from_iter(0..mix.nodes);
    for step in 1..=job.1 {
        all.chunks(1).chain([&[][..], &all]).for_each(|off| interrupt(mix, job, step, off));
    }
}

fn pair() -> Mix {
    Mix { fencing: Fencing::PowerEach(500), ..Mix::plain(2) }
}

fn with_witness() -> Mix {
    Mix { votes: Votes::Ffsplit, fencing: Fencing::Watchdog, ..Mix::plain(2) }
}

#[test]
fn each_job_ends_without_its_command() {
    JOBS.into_iter().for_each(|job| interrupt(pair(), job, 1, &[]));
}

#[test]
fn a_test_returns_the_service_without_its_command() {
    interrupt(pair(), JOBS[7], 2, &[]);
}

#[test]
fn a_turn_ends_although_its_command_never_requests_the_reboot() {
    interrupt(pair(), JOBS[4], 4, &[]);
}

#[test]
fn a_revert_survives_a_power_cut_after_each_step() {
    (1..=JOBS[1].1).for_each(|step| interrupt(pair(), JOBS[1], step, &[0]));
}

#[test]
fn a_deletion_survives_a_power_cut_during_its_stops() {
    [[0], [1]].iter().for_each(|off| interrupt(pair(), JOBS[8], 1, off));
}

#[test]
fn a_new_service_survives_a_power_cut_before_its_start() {
    interrupt(with_witness(), JOBS[5], 1, &[0]);
}

/// Runs a command on n1 while the clock of one node is off. Returns the number of steps, and the
/// seconds until the job has ended.
fn with_clock(command: Command, at: usize, step_s: i64) -> (usize, u64) {
    let mut run = Run::scripted(Mix::plain(3), CibJobs::default());
    run.cluster.hosts[at].clock.step(step_s);
    let began = run.cluster.now();
    run.driver.start(&run.cluster, 0, command);
    run_until_step(&mut run, 1);
    run.inject(Fault::Change, Duration::ZERO);
    // The nodes act only after a delay, so the first steps must take longer than that.
    run.driver.terminals.retain(|_| !matches!(command, Command::Apply(_)));
    for host in &mut run.cluster.hosts {
        host.running.set_fault(SERVICE, "stop", Some(AgentFault::Slow(seconds(12))));
    }
    run.wait_for(|run| !run.cluster.hosts[0].document().is_some_and(has_any));
    (run.driver.steps, run.cluster.now().since(began).as_secs())
}

#[test]
fn a_wrong_clock_changes_no_job() {
    for command in [GOOD, Command::Move(1), Command::Maintain(Work::Succeeds), Command::TestService]
    {
        let expected = with_clock(command, 0, 0);
        for (at, step_s) in [(2, 7200), (0, -7200)] {
            let (steps, took_s) = with_clock(command, at, step_s);
            assert!(
                steps == expected.0 && took_s.abs_diff(expected.1) <= 1,
                "{command:?}, n{} {step_s:+} s: {:?} instead of {expected:?}",
                at + 1,
                (steps, took_s)
            );
        }
    }
}

/// n1 has missed a change. It has quorum while Pacemaker is stopped on n2 for this long.
fn outdated_node(delay_s: u32) -> Run<CibJobs> {
    // Without a device, no node is reset for its late start.
    let mix = Mix { votes: Votes::Ffsplit, fencing: Fencing::None, ..Mix::plain(2) };
    let mut run = Run::scripted(mix, CibJobs::default());
    run.inject(Fault::PacemakerStopped(0), seconds(30));
    run.run_for(seconds(10));
    run.inject(Fault::Change, Duration::ZERO);
    run.run_for(seconds(10));
    run.inject(Fault::PacemakerStopped(1), seconds(10 + delay_s));
    run.wait_for(|run| has_joined(&run.cluster, 0));
    run
}

#[test]
fn a_job_waits_for_a_node_that_may_have_a_newer_cib() {
    let mut run = outdated_node(50);
    run.driver.start(&run.cluster, 0, GOOD);
    assert_eq!(run.end(), None);
    for host in &run.cluster.hosts {
        assert!(version(&host.disk) == Some(1) && host.disk.to_text().contains("\"change-"));
    }
}

#[test]
fn a_job_does_not_wait_for_a_node_that_stays_stopped() {
    let mut run = outdated_node(600);
    run.run_for(seconds(300));
    run.driver.start(&run.cluster, 0, GOOD);
    run.run_for(seconds(5));
    assert_eq!(version(&run.cluster.hosts[0].disk), Some(1));
}

#[test]
#[ignore = "long"]
fn long_jobs_survive_each_interruption() {
    for mix in [pair(), Mix::plain(3), with_witness()] {
        JOBS.into_iter().for_each(|job| interrupt_each_step(mix, job));
    }
}

/// Cuts the power of the nodes `off` after a step of a push on three nodes. A good push has nine.
fn interrupt_push(is_broken: bool, step: usize, off: &[usize]) {
    let case = format!("broken: {is_broken}, step {step}, without {off:?}");
    println!("{case}");
    let mut run = Run::scripted(Mix::plain(3), CibJobs::default());
    run.driver.start(&run.cluster, 0, Command::Push { is_broken });
    run_until_step(&mut run, step);
    if off.len() == 3 {
        run.wait_for(|run| run.cluster.hosts.iter().all(|it| !it.has_unsynced_data()));
    }
    run.inject(Fault::Change, Duration::ZERO);
    off.iter().for_each(|at| run.inject(Fault::PowerCut(*at), seconds(20)));
    assert_eq!(run.end(), None, "{case}");
    let pushes = &run.driver.pushes;
    let has_new_files = |at: usize| pushes.files.get(&at).is_some_and(|it| it.version.is_some());
    let is_kept = (0..3).any(has_new_files);
    assert!(!is_kept || !is_broken && !pushes.activated.is_empty(), "{case}");
    for at in 0..3 {
        // A node that is lost before it has confirmed the files is left out.
        assert!(has_new_files(at) == is_kept || off.contains(&at), "n{}: {case}", at + 1);
    }
    assert!(is_kept || is_broken || off.len() == 3, "{case}");
}

#[test]
fn a_push_ends_although_its_node_loses_power() {
    [false, true].into_iter().for_each(|is_broken| interrupt_push(is_broken, 3, &[0]));
}

#[test]
#[ignore = "long"]
fn long_a_push_survives_a_power_cut_after_each_step() {
    for (is_broken, steps) in [(false, 9), (true, 8)] {
        for step in 1..=steps {
            [&[0][..], &[1], &[2], &[0, 1, 2]]
                .iter()
                .for_each(|off| interrupt_push(is_broken, step, off));
        }
    }
}
