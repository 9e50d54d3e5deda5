//! Tests of daemon supervision with a simulated clock. The exit statuses are those of [`CrmExit`]:
//! 100 fatal, 101 panic, 102 disconnected.

use std::time::Duration;

use base::{CrmExit, Time};

use super::Daemon;
use super::core::{Activity, Core, Event, ExitStatus, HealthCheck, Input, Output, State};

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
        outputs = host.input(at(6), Input::Ended(daemon, ExitStatus::Code(0)));
    }
    assert_eq!(stopped, Daemon::ALL.into_iter().rev().collect::<Vec<_>>());
    assert_eq!(outputs, [Output::Event(Event::AllStopped), Output::Exit(CrmExit::Ok)]);
    assert_eq!(host.core.state(), State::ShutdownComplete);
}

#[test]
fn failed_daemons_are_respawned() {
    let mut host = Host::new();
    host.begin();
    for end in [ExitStatus::Code(0), ExitStatus::Code(1), ExitStatus::Signal(9), ExitStatus::Gone] {
        let outputs = host.input(at(1), Input::Ended(Daemon::Execd, end));
        assert_eq!(spawned(&outputs), [Daemon::Execd], "{end:?}");
    }
    // With the four above, this reaches the limit of 100 respawns.
    for _ in 0..96 {
        host.input(at(2), Input::Ended(Daemon::Execd, ExitStatus::Code(1)));
    }
    let outputs = host.input(at(3), Input::Ended(Daemon::Execd, ExitStatus::Code(1)));
    assert_eq!(spawned(&outputs), []);
    assert!(outputs.contains(&Output::Event(Event::GivenUp(Daemon::Execd))));
}

#[test]
fn a_fatal_exit_stops_everything_and_the_engine() {
    let mut host = Host::new();
    host.begin();
    let mut outputs = host.input(at(1), Input::Ended(Daemon::Based, ExitStatus::Code(100)));
    assert_eq!(spawned(&outputs), []);
    for _ in 0..5 {
        let daemon = outputs.iter().find_map(|output| match output {
            Output::Terminate(daemon) => Some(*daemon),
            _ => None,
        });
        outputs = host.input(at(2), Input::Ended(daemon.unwrap(), ExitStatus::Code(0)));
    }
    assert_eq!(outputs[1..], [Output::StopCluster, Output::Exit(CrmExit::Fatal)]);
}

#[test]
fn a_panic_resets_the_host() {
    let mut host = Host::new();
    host.begin();
    let outputs = host.input(at(1), Input::Ended(Daemon::Controld, ExitStatus::Code(101)));
    assert!(outputs.contains(&Output::Panic));
    let mut host = Host { core: Core::new(true), last_pid: 0 };
    host.begin();
    let outputs = host.input(at(1), Input::Ended(Daemon::Attrd, ExitStatus::Signal(11)));
    assert!(outputs.contains(&Output::Panic), "fail fast");
}

#[test]
fn respawn_waits_for_the_engine_where_needed() {
    let mut host = Host::new();
    host.begin();
    host.input(at(1), Input::Cluster(false));
    assert_eq!(spawned(&host.input(at(1), Input::Ended(Daemon::Based, ExitStatus::Code(102)))), []);
    assert_eq!(
        spawned(&host.input(at(1), Input::Ended(Daemon::Controld, ExitStatus::Code(102)))),
        []
    );
    let outputs = host.input(at(1), Input::Ended(Daemon::Execd, ExitStatus::Signal(9)));
    assert_eq!(spawned(&outputs), [Daemon::Execd]);
    let outputs = host.input(at(9), Input::Cluster(true));
    assert_eq!(spawned(&outputs), [Daemon::Based, Daemon::Controld]);
}

#[test]
fn running_daemons_are_adopted() {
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

/// Simulates an unresponsive fencer for `seconds`. `activity` gives its counters at each second.
/// Returns the times at which it was killed, and the logged reports.
fn unresponsive_fencer(
    seconds: u64,
    activity: impl Fn(u64) -> Activity,
) -> (Vec<u64>, Vec<String>) {
    let mut host = Host::new();
    host.begin();
    let (mut killed, mut logged) = (Vec::new(), Vec::new());
    for second in 1..=seconds {
        host.core.handle_timeout(at(second));
        for output in host.drain(at(second)) {
            let input = match output {
                Output::CheckHealth(Daemon::Fenced) => continue,
                Output::CheckHealth(daemon) => Input::HealthChecked(daemon, HealthCheck::Healthy),
                Output::ReadActivity(daemon, _) => Input::Activity(daemon, activity(second)),
                other => panic!("{other:?}"),
            };
            for output in host.input(at(second), input) {
                match output {
                    Output::Kill(Daemon::Fenced) => killed.push(second),
                    Output::Event(Event::Busy(_, report) | Event::Hung(_, report)) => {
                        logged.push(report.to_string());
                    }
                    other => panic!("{other:?}"),
                }
            }
        }
    }
    (killed, logged)
}

#[test]
fn an_inactive_daemon_is_killed_after_forty_seconds() {
    let (killed, logged) = unresponsive_fencer(60, |_| Activity::default());
    assert_eq!(killed.len(), 1);
    assert!((42..55).contains(&killed[0]), "{killed:?}");
    let why = "no answer to health checks for 42 s; meanwhile it used 0.0 s of processor time";
    assert!(logged.iter().any(|line| line == why), "{logged:?}");
}

#[test]
fn a_check_that_has_ended_is_repeated() {
    let activity = vec![Output::ReadActivity(Daemon::Based, 101)];
    for (check, outputs) in [
        (HealthCheck::Healthy, vec![]),
        (HealthCheck::Skipped, vec![]),
        (HealthCheck::Refused, activity),
    ] {
        let mut host = Host::new();
        host.begin();
        host.core.handle_timeout(at(1));
        assert_eq!(host.drain(at(1)), [Output::CheckHealth(Daemon::Based)]);
        assert_eq!(host.input(at(1), Input::HealthChecked(Daemon::Based, check)), outputs);
        (2..=7).for_each(|second| host.core.handle_timeout(at(second)));
        assert_eq!(host.drain(at(7)).last(), Some(&Output::CheckHealth(Daemon::Based)));
    }
}

#[test]
fn a_busy_daemon_is_logged_but_not_killed() {
    let busy =
        |second| Activity { steps: Some(second * 9), cpu: Duration::from_millis(second * 700) };
    let (killed, logged) = unresponsive_fencer(3600, busy);
    assert_eq!(killed, [0u64; 0]);
    assert_eq!(
        logged[0],
        "no answer to health checks for 6 s; meanwhile it advanced its progress counter by 54 and \
         used 4.2 s of processor time"
    );
    assert!(logged.len() < 130, "{} lines in an hour", logged.len());
    // On an overloaded machine it may get almost no CPU time.
    let (killed, _) =
        unresponsive_fencer(3600, |second| Activity { steps: Some(second), ..Activity::default() });
    assert_eq!(killed, [0u64; 0]);
}

#[test]
fn a_spinning_daemon_is_killed_after_four_minutes() {
    for steps in [None, Some(7)] {
        let spinning = |second| Activity { steps, cpu: Duration::from_secs(second) };
        let (killed, _) = unresponsive_fencer(260, spinning);
        assert_eq!(killed.len(), 1, "{steps:?}");
        assert!(killed[0] > 240);
    }
}

#[test]
fn stop_timeout_aborts_any_daemon_but_the_controller() {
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
    host.input(at(500), Input::Ended(Daemon::Controld, ExitStatus::Code(0)));
    assert!(aborted(&mut host, 501));
}

#[test]
fn a_sick_node_restarts_unless_an_administrator_has_stopped_it() {
    for (inputs, restarts) in [
        ([Input::Leave, Input::Leave], true),
        ([Input::Leave, Input::Stop], false),
        ([Input::Stop, Input::Leave], false),
    ] {
        let mut host = Host::new();
        host.begin();
        let outputs = inputs.map(|input| host.input(at(1), input));
        assert!(outputs[0].contains(&Output::Terminate(Daemon::Controld)) && outputs[1].is_empty());
        assert_eq!(host.core.restarts(), restarts);
    }
}
