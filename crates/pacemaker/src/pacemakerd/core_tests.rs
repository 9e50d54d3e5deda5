//! Tests of daemon supervision with a simulated clock.

use std::time::Duration;

use base::{CrmExit, Time};

use super::Daemon;
use super::core::{Core, End, Event, Input, Look, Output, State, Work};

fn at(seconds: u64) -> Time {
    Time::from_millis(seconds * 1000)
}

struct Host {
    core: Core,
    last_pid: u32,
}

impl Host {
    fn new() -> Host {
        Host { core: Core::new(false), last_pid: 100 }
    }

    /// Feeds an input, simulates the requested spawns, and returns the outputs.
    fn input(&mut self, now: Time, input: Input) -> Vec<Output> {
        self.core.handle_input(now, input);
        self.drain(now)
    }

    fn drain(&mut self, now: Time) -> Vec<Output> {
        let mut seen = Vec::new();
        while let Some(output) = self.core.poll_output() {
            if let Output::Spawn(daemon) = output {
                self.last_pid += 1;
                self.core.handle_input(now, Input::Spawned(daemon, self.last_pid));
            }
            seen.push(output);
        }
        seen
    }

    fn begin(&mut self) -> Vec<Output> {
        self.input(at(0), Input::Begin { adopted: vec![], wait_for_sbd: false })
    }
}

fn spawned(outputs: &[Output]) -> Vec<Daemon> {
    outputs
        .iter()
        .filter_map(|output| if let Output::Spawn(daemon) = output { Some(*daemon) } else { None })
        .collect()
}

#[test]
fn all_start_in_order_and_stop_in_reverse() {
    let mut host = Host::new();
    assert_eq!(spawned(&host.begin()), Daemon::ALL);
    assert_eq!(host.core.state(), State::Running);
    let mut outputs = host.input(at(5), Input::Stop);
    let mut stopped = Vec::new();
    while let Some(Output::Terminate(daemon)) = outputs.first() {
        let daemon = *daemon;
        stopped.push(daemon);
        assert_eq!(host.core.state(), State::ShuttingDown);
        outputs = host.input(at(6), Input::Ended(daemon, End::Code(0)));
    }
    assert_eq!(stopped, Daemon::ALL.into_iter().rev().collect::<Vec<_>>());
    assert_eq!(outputs, [Output::Event(Event::AllStopped), Output::Exit(CrmExit::Ok)]);
    assert_eq!(host.core.state(), State::ShutdownComplete);
}

#[test]
fn the_dead_are_started_again() {
    let mut host = Host::new();
    host.begin();
    for end in [End::Code(0), End::Code(1), End::Signal(9), End::Gone] {
        let outputs = host.input(at(1), Input::Ended(Daemon::Execd, end));
        assert_eq!(spawned(&outputs), [Daemon::Execd], "{end:?}");
    }
    for _ in 0..96 {
        host.input(at(2), Input::Ended(Daemon::Execd, End::Code(1)));
    }
    let outputs = host.input(at(3), Input::Ended(Daemon::Execd, End::Code(1)));
    assert_eq!(spawned(&outputs), []);
    assert!(outputs.contains(&Output::Event(Event::GivenUp(Daemon::Execd))));
}

#[test]
fn a_fatal_exit_stops_everything_and_the_engine() {
    let mut host = Host::new();
    host.begin();
    let mut outputs = host.input(at(1), Input::Ended(Daemon::Based, End::Code(100)));
    assert_eq!(spawned(&outputs), []);
    for _ in 0..5 {
        let daemon = outputs.iter().find_map(|output| match output {
            Output::Terminate(daemon) => Some(*daemon),
            _ => None,
        });
        outputs = host.input(at(2), Input::Ended(daemon.unwrap(), End::Code(0)));
    }
    assert_eq!(outputs[1..], [Output::StopCluster, Output::Exit(CrmExit::Fatal)]);
}

#[test]
fn a_panic_resets_the_host() {
    let mut host = Host::new();
    host.begin();
    let outputs = host.input(at(1), Input::Ended(Daemon::Controld, End::Code(101)));
    assert!(outputs.contains(&Output::Panic));
    let mut host = Host { core: Core::new(true), last_pid: 0 };
    host.begin();
    let outputs = host.input(at(1), Input::Ended(Daemon::Attrd, End::Signal(11)));
    assert!(outputs.contains(&Output::Panic), "fail fast");
}

#[test]
fn without_the_engine_only_those_that_can_are_started() {
    let mut host = Host::new();
    host.begin();
    host.input(at(1), Input::Cluster(false));
    assert_eq!(spawned(&host.input(at(1), Input::Ended(Daemon::Based, End::Code(102)))), []);
    assert_eq!(spawned(&host.input(at(1), Input::Ended(Daemon::Controld, End::Code(102)))), []);
    let outputs = host.input(at(1), Input::Ended(Daemon::Execd, End::Signal(9)));
    assert_eq!(spawned(&outputs), [Daemon::Execd]);
    let outputs = host.input(at(9), Input::Cluster(true));
    assert_eq!(spawned(&outputs), [Daemon::Based, Daemon::Controld]);
}

#[test]
fn survivors_of_an_earlier_run_are_kept() {
    let mut host = Host::new();
    let adopted = vec![(Daemon::Based, 7), (Daemon::Execd, 8)];
    let outputs = host.input(at(0), Input::Begin { adopted, wait_for_sbd: false });
    assert_eq!(
        spawned(&outputs),
        [Daemon::Fenced, Daemon::Attrd, Daemon::Schedulerd, Daemon::Controld]
    );
    assert_eq!(host.core.pid(Daemon::Execd), Some(8));
}

#[test]
fn sbd_can_hold_the_start_back() {
    let mut host = Host::new();
    let outputs = host.input(at(0), Input::Begin { adopted: vec![], wait_for_sbd: true });
    assert_eq!(
        (outputs, host.core.state()),
        (vec![Output::Event(Event::AwaitingSbd)], State::WaitForPing)
    );
    assert_eq!(spawned(&host.input(at(3), Input::SbdPing)), Daemon::ALL);
    assert_eq!(spawned(&host.input(at(4), Input::SbdPing)), []);
}

/// Simulates an unresponsive fencer for `seconds`. `work` gives its counters at each second.
/// Returns the times at which it was killed, and the logged reports.
fn silent_fencer(seconds: u64, work: impl Fn(u64) -> Work) -> (Vec<u64>, Vec<String>) {
    let mut host = Host::new();
    host.begin();
    let (mut killed, mut told) = (Vec::new(), Vec::new());
    for second in 1..=seconds {
        host.core.handle_timeout(at(second));
        for output in host.drain(at(second)) {
            let Output::Look(daemon) = output else { continue };
            let is_silent = daemon == Daemon::Fenced;
            let look = if is_silent { Look::Silent(work(second)) } else { Look::Well };
            for output in host.input(at(second), Input::Looked(daemon, look)) {
                match output {
                    Output::Kill(Daemon::Fenced) => killed.push(second),
                    Output::Event(Event::Busy(_, report) | Event::Hung(_, report)) => {
                        told.push(report.to_string());
                    }
                    other => panic!("{other:?}"),
                }
            }
        }
    }
    (killed, told)
}

#[test]
fn who_does_nothing_is_killed_after_forty_seconds() {
    let (killed, told) = silent_fencer(60, |_| Work::default());
    assert_eq!(killed.len(), 1);
    assert!((42..50).contains(&killed[0]), "{killed:?}");
    let why = "no answer for 42 s; meanwhile it used 0.0 s of processor time";
    assert!(told.iter().any(|line| line == why), "{told:?}");
}

#[test]
fn who_works_is_never_killed_and_the_log_says_what_it_does() {
    let busy = |second| Work { steps: Some(second * 9), cpu: Duration::from_millis(second * 700) };
    let (killed, told) = silent_fencer(3600, busy);
    assert_eq!(killed, [0u64; 0]);
    assert_eq!(
        told[0],
        "no answer for 6 s; meanwhile it made 54 steps and used 4.2 s of processor time"
    );
    assert!(told.len() < 130, "{} lines in an hour", told.len());
    // On an overloaded machine it may get almost no CPU time.
    let (killed, _) = silent_fencer(3600, |second| Work { steps: Some(second), ..Work::default() });
    assert_eq!(killed, [0u64; 0]);
}

#[test]
fn who_turns_in_circles_gets_four_minutes() {
    for steps in [None, Some(7)] {
        let spinning = |second| Work { steps, cpu: Duration::from_secs(second) };
        let (killed, _) = silent_fencer(260, spinning);
        assert_eq!(killed.len(), 1, "{steps:?}");
        assert!(killed[0] > 240);
    }
}

#[test]
fn those_that_do_not_stop_are_aborted_but_never_the_controller() {
    let mut host = Host::new();
    host.begin();
    host.input(at(0), Input::Stop);
    let aborted = |host: &mut Host, from: u64| {
        (from..from + 400).any(|second| {
            host.core.handle_timeout(at(second));
            host.drain(at(second)).iter().any(|output| matches!(output, Output::Abort(_)))
        })
    };
    assert!(!aborted(&mut host, 1));
    host.input(at(500), Input::Ended(Daemon::Controld, End::Code(0)));
    assert!(aborted(&mut host, 501));
}
