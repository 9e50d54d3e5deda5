//! pacemakerd's state machine: starts the daemons, respawns them, and stops them in order.
//!
//! Source: `spec/pacemaker-cluster.md` §11.2–§11.5.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use base::{CrmExit, Time};

use super::Daemon;
pub use super::liveness::{Activity, Report};
use super::liveness::{Liveness, Unresponsive};

/// How many times a daemon is respawned before pacemakerd gives up.
const RESPAWN_MAX: u32 = 100;
/// Interval between health checks. Each check covers one daemon.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long a daemon may take to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(180);
/// Interval between log messages about a daemon that has not stopped yet.
const STOP_REMINDER: Duration = Duration::from_secs(30);

/// The state reported in ping replies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum State {
    /// Before the daemons are started.
    Init,
    Starting,
    /// Waiting for sbd's first ping.
    WaitForPing,
    Running,
    ShuttingDown,
    ShutdownComplete,
}

impl State {
    /// The name used in IPC messages.
    pub const fn as_str(self) -> &'static str {
        match self {
            State::Init => "init",
            State::Starting => "starting_daemons",
            State::WaitForPing => "wait_for_ping",
            State::Running => "running",
            State::ShuttingDown => "shutting_down",
            State::ShutdownComplete => "shutdown_complete",
        }
    }
}

/// How a daemon ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ExitStatus {
    Code(i32),
    Signal(i32),
    /// The status is unknown, because the process was not our child.
    Gone,
}

/// How an attempt to connect to a daemon has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HealthCheck {
    Healthy,
    /// No process accepts connections, for example because the daemon is still starting.
    Refused,
    /// An untrusted process serves the daemon's IPC endpoint.
    Untrusted,
    /// The attempt could not be made.
    Skipped,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Input {
    Begin {
        /// Daemons that survived an earlier pacemakerd, with their process ids.
        adopted: Vec<(Daemon, u32)>,
        /// Start nothing before sbd's first ping.
        wait_for_sbd: bool,
    },
    Spawned(Daemon, u32),
    /// The daemon could not be started.
    NotSpawned(Daemon),
    Ended(Daemon, ExitStatus),
    /// The result of [`Output::CheckHealth`].
    HealthChecked(Daemon, HealthCheck),
    /// The result of [`Output::ReadActivity`].
    Activity(Daemon, Activity),
    /// The cluster engine was lost (`false`) or is back.
    Cluster(bool),
    SbdPing,
    /// Shutdown was requested.
    Stop,
    /// This node is sick and empty, and leaves the ring. See [`Core::restarts`].
    Leave,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    Spawn(Daemon),
    /// Send SIGTERM.
    Terminate(Daemon),
    /// Send SIGKILL.
    Kill(Daemon),
    /// Send SIGSEGV to a daemon that did not stop, so that a core dump shows why.
    Abort(Daemon),
    /// Connect to a daemon. Report [`Input::HealthChecked`] when that ends, which may be never.
    CheckHealth(Daemon),
    /// Report the counters of the daemon with this process id at once, with [`Input::Activity`].
    ReadActivity(Daemon, u32),
    /// All daemons were started once: children started from now on are respawns.
    FirstStartDone,
    /// Stop the cluster engine at once.
    StopCluster,
    /// Reset this host.
    Panic,
    Exit(CrmExit),
    Event(Event),
}

/// Events to log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Event {
    AwaitingSbd,
    /// A daemon that was already running is now supervised.
    Adopted(Daemon, u32),
    /// The process id is `None` if the daemon could not be started.
    Died(Daemon, Option<u32>, ExitStatus),
    Respawning(Daemon),
    /// The daemon exceeded the respawn limit.
    GivenUp(Daemon),
    /// The daemon will be respawned when the cluster engine is back.
    Postponed(Daemon),
    /// The daemon is unresponsive but still working.
    Busy(Daemon, Report),
    /// The daemon is unresponsive and makes no progress, so it is being killed.
    Hung(Daemon, Report),
    /// An untrusted process serves the daemon's IPC endpoint, so pacemakerd exits.
    Untrusted(Daemon),
    Stopping(Daemon),
    StillStopping(Daemon),
    AllStopped,
    /// The daemons stop because of [`Input::Leave`].
    Leaving,
}

#[derive(Debug, Default)]
struct Child {
    pid: Option<u32>,
    respawns: u32,
    /// A health check has not ended yet.
    is_checked: bool,
    unresponsive: Option<Unresponsive>,
    /// Its respawn waits for the cluster engine.
    postponed: bool,
    given_up: bool,
}

/// The daemon that was sent SIGTERM and has not exited yet.
#[derive(Debug)]
struct Stopping {
    daemon: Daemon,
    remind_at: Time,
    abort_at: Option<Time>,
}

#[derive(Debug)]
pub struct Core {
    state: State,
    children: BTreeMap<Daemon, Child>,
    cluster: bool,
    fail_fast: bool,
    first_start_done: bool,
    /// The status to exit with, after a daemon has exited with a fatal error.
    fatal: Option<CrmExit>,
    restarts: bool,
    stopping: Option<Stopping>,
    check_at: Option<Time>,
    /// The index in [`Daemon::ALL`] of the daemon to check next.
    next_check: usize,
    last_good: Option<Time>,
    outputs: VecDeque<Output>,
}

impl Core {
    /// With `fail_fast` (`PCMK_fail_fast`), the failure of a daemon resets the host.
    pub fn new(fail_fast: bool) -> Core {
        Core {
            state: State::Init,
            children: Daemon::ALL.map(|daemon| (daemon, Child::default())).into(),
            cluster: true,
            fail_fast,
            first_start_done: false,
            fatal: None,
            restarts: false,
            stopping: None,
            check_at: None,
            next_check: 0,
            last_good: None,
            outputs: VecDeque::new(),
        }
    }

    pub fn state(&self) -> State {
        self.state
    }

    /// When a health check last passed.
    pub fn last_good(&self) -> Option<Time> {
        self.last_good
    }

    /// Whether the only reason to stop is [`Input::Leave`]. Instead of exiting, the shell then waits
    /// until the node may return, and begins again with a new core.
    pub fn restarts(&self) -> bool {
        self.restarts
    }

    pub fn pid(&self, daemon: Daemon) -> Option<u32> {
        self.children.get(&daemon).and_then(|child| child.pid)
    }

    pub fn handle_input(&mut self, now: Time, input: Input) {
        match input {
            Input::Begin { adopted, wait_for_sbd } => {
                for (daemon, pid) in adopted {
                    self.child(daemon).pid = Some(pid);
                    self.event(Event::Adopted(daemon, pid));
                }
                if wait_for_sbd {
                    self.state = State::WaitForPing;
                    self.event(Event::AwaitingSbd);
                } else {
                    self.start_all(now);
                }
            }
            Input::Spawned(daemon, pid) => {
                let child = self.child(daemon);
                child.pid = Some(pid);
                child.unresponsive = None;
                // Shutdown was requested while this daemon was being started.
                if self.state == State::ShuttingDown && self.stopping.is_none() {
                    self.stop_next(now);
                }
            }
            Input::NotSpawned(daemon) => self.on_end(now, daemon, ExitStatus::Gone),
            Input::Ended(daemon, end) => self.on_end(now, daemon, end),
            Input::HealthChecked(daemon, check) => self.on_health_check(now, daemon, check),
            Input::Activity(daemon, activity) => self.on_unresponsive(now, daemon, activity),
            Input::Cluster(is_connected) => {
                self.cluster = is_connected;
                if is_connected && self.is_up() {
                    for daemon in Daemon::ALL {
                        if std::mem::take(&mut self.child(daemon).postponed) {
                            self.spawn(daemon);
                        }
                    }
                }
            }
            Input::SbdPing => {
                if self.state == State::WaitForPing {
                    self.start_all(now);
                }
            }
            Input::Stop => {
                self.restarts = false;
                self.stop(now);
            }
            Input::Leave if self.is_stopping() => {}
            Input::Leave => {
                self.restarts = true;
                self.event(Event::Leaving);
                self.stop(now);
            }
        }
        debug_assert!(!self.restarts || self.is_stopping() && self.fatal.is_none(), "{self:?}");
    }

    pub fn handle_timeout(&mut self, now: Time) {
        if self.check_at.is_some_and(|at| at <= now) {
            self.check_at = Some(now + CHECK_INTERVAL);
            self.check_next();
        }
        if let Some(stopping) = &mut self.stopping {
            if stopping.remind_at <= now {
                stopping.remind_at = now + STOP_REMINDER;
                self.outputs.push_back(Output::Event(Event::StillStopping(stopping.daemon)));
            }
            if stopping.abort_at.is_some_and(|at| at <= now) {
                stopping.abort_at = None;
                self.outputs.push_back(Output::Abort(stopping.daemon));
            }
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let stopping = self
            .stopping
            .iter()
            .flat_map(|stopping| std::iter::once(stopping.remind_at).chain(stopping.abort_at));
        self.check_at.into_iter().chain(stopping).min()
    }

    fn child(&mut self, daemon: Daemon) -> &mut Child {
        self.children.entry(daemon).or_default()
    }

    fn event(&mut self, event: Event) {
        self.outputs.push_back(Output::Event(event));
    }

    fn is_up(&self) -> bool {
        matches!(self.state, State::Starting | State::Running)
    }

    fn is_stopping(&self) -> bool {
        matches!(self.state, State::ShuttingDown | State::ShutdownComplete)
    }

    fn start_all(&mut self, now: Time) {
        self.state = State::Starting;
        for daemon in Daemon::ALL {
            if self.pid(daemon).is_none() {
                self.spawn(daemon);
            }
        }
        self.state = State::Running;
        if !self.first_start_done {
            self.first_start_done = true;
            self.outputs.push_back(Output::FirstStartDone);
        }
        self.last_good = Some(now);
        self.check_at = Some(now + CHECK_INTERVAL);
    }

    fn spawn(&mut self, daemon: Daemon) {
        self.outputs.push_back(Output::Spawn(daemon));
    }

    fn on_end(&mut self, now: Time, daemon: Daemon, end: ExitStatus) {
        let pid = self.child(daemon).pid.take();
        if self.state == State::ShuttingDown {
            if self.stopping.as_ref().is_some_and(|stopping| stopping.daemon == daemon) {
                self.stopping = None;
                self.stop_next(now);
            }
            return;
        }
        if !self.is_up() {
            return;
        }
        self.event(Event::Died(daemon, pid, end));
        match end {
            ExitStatus::Code(code) if code == CrmExit::Fatal.code() => {
                self.child(daemon).given_up = true;
                self.fatal = Some(CrmExit::Fatal);
                self.stop(now);
            }
            ExitStatus::Code(code) if code == CrmExit::Panic.code() => {
                self.outputs.push_back(Output::Panic);
                self.child(daemon).given_up = true;
                self.stop(now);
            }
            _ => self.respawn(daemon),
        }
    }

    fn respawn(&mut self, daemon: Daemon) {
        let (cluster, fail_fast) = (self.cluster, self.fail_fast);
        let child = self.child(daemon);
        child.respawns += 1;
        if child.respawns > RESPAWN_MAX {
            child.given_up = true;
            self.event(Event::GivenUp(daemon));
        } else if fail_fast {
            self.outputs.push_back(Output::Panic);
        } else if daemon.needs_cluster() && !cluster {
            child.postponed = true;
            self.event(Event::Postponed(daemon));
        } else {
            self.event(Event::Respawning(daemon));
            self.spawn(daemon);
        }
    }

    fn check_next(&mut self) {
        // Round robin, skipping daemons that are not running.
        for _ in 0..Daemon::ALL.len() {
            let daemon = Daemon::ALL[self.next_check % Daemon::ALL.len()];
            self.next_check = (self.next_check + 1) % Daemon::ALL.len();
            if let Some(pid) = self.pid(daemon) {
                let output = match std::mem::replace(&mut self.child(daemon).is_checked, true) {
                    true => Output::ReadActivity(daemon, pid),
                    false => Output::CheckHealth(daemon),
                };
                self.outputs.push_back(output);
                return;
            }
        }
    }

    fn on_health_check(&mut self, now: Time, daemon: Daemon, check: HealthCheck) {
        let child = self.child(daemon);
        child.is_checked = false;
        let Some(pid) = child.pid else { return };
        match check {
            HealthCheck::Healthy => {
                child.unresponsive = None;
                self.last_good = Some(now);
            }
            HealthCheck::Refused => self.outputs.push_back(Output::ReadActivity(daemon, pid)),
            HealthCheck::Untrusted => {
                self.event(Event::Untrusted(daemon));
                self.outputs.push_back(Output::Exit(CrmExit::Fatal));
            }
            HealthCheck::Skipped => {}
        }
    }

    fn on_unresponsive(&mut self, now: Time, daemon: Daemon, activity: Activity) {
        let running = self.is_up();
        let child = self.child(daemon);
        let unresponsive =
            child.unresponsive.get_or_insert_with(|| Unresponsive::new(now, activity));
        let verdict = unresponsive.check(now, activity);
        let report = unresponsive.report(now);
        if verdict == Liveness::Hung && running {
            child.unresponsive = None;
            self.event(Event::Hung(daemon, report));
            self.outputs.push_back(Output::Kill(daemon));
            return;
        }
        if unresponsive.should_log(now) {
            self.event(Event::Busy(daemon, report));
        }
        // A daemon that is starting or busy still counts as healthy.
        self.last_good = Some(now);
    }

    fn stop(&mut self, now: Time) {
        if self.is_stopping() {
            return;
        }
        self.state = State::ShuttingDown;
        self.stop_next(now);
    }

    /// Stops the next daemon in reverse starting order, or completes the shutdown if none runs.
    fn stop_next(&mut self, now: Time) {
        let last = Daemon::ALL.into_iter().rev().find(|daemon| self.pid(*daemon).is_some());
        if let Some(daemon) = last {
            self.outputs.push_back(Output::Terminate(daemon));
            self.event(Event::Stopping(daemon));
            // The controller has no timeout, because it must move all resources away first.
            let abort_at = (daemon != Daemon::Controld).then(|| now + STOP_TIMEOUT);
            self.stopping = Some(Stopping { daemon, remind_at: now + STOP_REMINDER, abort_at });
            return;
        }
        self.state = State::ShutdownComplete;
        self.check_at = None;
        self.event(Event::AllStopped);
        if self.fatal.is_some() {
            self.outputs.push_back(Output::StopCluster);
        }
        self.outputs.push_back(Output::Exit(self.fatal.unwrap_or(CrmExit::Ok)));
    }
}
