//! Drives the executor's core and runs the agent processes that it requests.
//!
//! The runner has its own epoll loop for the fencer connection and for the pidfd and pipes of each
//! running agent. The daemon watches that loop as a single descriptor.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use agents::call::Command;
use agents::exit_status::{ExecStatus, Rules, ocf};
use agents::watch::Watcher;
use agents::{AgentDirs, Call, Class, Outcome, Plan};
use base::Now;
use base::log::Priority;
use base::{CrmExit, Time};
use cib::task::Task;
use qb::mainloop::{Interest, Loop, Token};
use xml::Element;

use super::command::JobId;
use super::core::{Core, Input, Output as CoreOutput};
use super::fencer::{self, Fencer};
use super::job::Job;
use super::secrets;
use super::triggers::is_running;
use crate::journal::drafts;
use crate::watchdog;

const FENCER: Token = Token(1);
const WATCHER: Token = Token(2);
/// The event loop token of a job or an alert is this value plus its number.
const JOBS: u64 = 1000;
/// The numbers of alerts start here, above those of all jobs.
const ALERTS: u64 = 1 << 48;

/// The outputs of the core that concern clients. The daemon delivers them.
#[derive(Debug, PartialEq)]
pub enum Output {
    /// The response to the most recent request.
    Respond {
        client: u64,
        reply: Element,
    },
    Notify {
        client: u64,
        event: Element,
    },
    /// This controller now proxies IPC between local tools and the cluster.
    ProviderRegistered {
        client: u64,
        /// The cluster serves schemas to remote nodes.
        has_schemas: bool,
    },
    /// A proxied message from the cluster to a local tool.
    Forward {
        client: u64,
        message: Element,
    },
}

/// What a timeout report and the watcher need from a running operation.
struct Operation {
    resource: String,
    action: Task,
    /// The values to mask in the agent's output.
    secrets: Vec<String>,
    /// The processes of a unit are not watched, because they also end in a clean stop.
    is_unit: bool,
}

pub struct Runner {
    lp: Loop,
    core: Core,
    /// `None` if the administrator has turned it off.
    watcher: Option<Watcher>,
    agent_dirs: AgentDirs,
    jobs: BTreeMap<u64, Job>,
    /// Labels for the log: `RESOURCE ACTION`, or `alert ID`.
    labels: BTreeMap<u64, String>,
    operations: BTreeMap<u64, Operation>,
    alert_deadlines: BTreeMap<u64, Time>,
    last_alert: u64,
    /// False on remote nodes, which have no fencer.
    has_fencer: bool,
    fencer: Option<Fencer>,
    outputs: VecDeque<Output>,
}

impl Runner {
    /// The executor of a cluster node.
    ///
    /// # Errors
    /// Out of file descriptors.
    pub fn of_cluster_node() -> io::Result<Runner> {
        Runner::new(Core::new(), true)
    }

    /// The executor of a remote node.
    ///
    /// # Errors
    /// Out of file descriptors.
    pub fn of_remote_node(start_state: Option<String>) -> io::Result<Runner> {
        Runner::new(Core::of_remote_node(qb::mainloop::now(), start_state), false)
    }

    fn new(core: Core, has_fencer: bool) -> io::Result<Runner> {
        make_agents_directory();
        let lp = Loop::new()?;
        let watcher = monitors_on_events().then(Watcher::new).transpose()?;
        watcher.iter().try_for_each(|watcher| lp.add(watcher, WATCHER, Interest::READ))?;
        Ok(Runner {
            lp,
            core: if watcher.is_some() { core.following_changes() } else { core },
            watcher,
            agent_dirs: AgentDirs::system(),
            jobs: BTreeMap::new(),
            labels: BTreeMap::new(),
            operations: BTreeMap::new(),
            alert_deadlines: BTreeMap::new(),
            last_alert: ALERTS,
            has_fencer,
            fencer: None,
            outputs: VecDeque::new(),
        })
    }

    /// When to call [`handle_ready`](Self::handle_ready) even if the descriptor is not readable.
    pub fn next_deadline(&self) -> Option<Time> {
        let alerts = self.alert_deadlines.values().min().copied();
        let watcher = self.watcher.as_ref().and_then(Watcher::next_deadline);
        self.core.next_deadline().into_iter().chain(alerts).chain(watcher).min()
    }

    /// Passes an input to the core: a client's request, or a result of an agent or the fencer. Drain
    /// [`poll_output`](Self::poll_output) afterwards.
    pub fn handle_input(&mut self, input: Input<'_>) {
        self.core.handle_input(now(), input);
        self.drain();
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Services the running jobs. Call when the descriptor is readable or the deadline has passed.
    ///
    /// # Errors
    /// Polling failed.
    pub fn handle_ready(&mut self) -> io::Result<()> {
        let mut events = Vec::new();
        self.lp.wait(Some(Time::ZERO), &mut events)?;
        for event in &events {
            match event.token {
                FENCER => self.on_fencer(),
                Token(token) if token >= JOBS => self.on_job(token - JOBS),
                Token(_) => {}
            }
        }
        if let Some(watcher) = &mut self.watcher
            && (events.iter().any(|event| event.token == WATCHER)
                || watcher.next_deadline().is_some_and(|due| due <= qb::mainloop::now()))
        {
            for (resource, change) in watcher.take(qb::mainloop::now())? {
                base::debug!("Event for {resource}: {change:?}");
                self.core.handle_input(now(), Input::Changed { resource: &resource, change });
            }
        }
        self.core.handle_timeout(now());
        self.drain();
        self.expire_alerts();
        Ok(())
    }

    fn drain(&mut self) {
        while let Some(output) = self.core.poll_output() {
            match output {
                CoreOutput::Respond { client, reply } => {
                    self.outputs.push_back(Output::Respond { client, reply })
                }
                CoreOutput::Notify { client, event } => {
                    self.outputs.push_back(Output::Notify { client, event })
                }
                CoreOutput::ProviderRegistered { client, has_schemas } => {
                    self.outputs.push_back(Output::ProviderRegistered { client, has_schemas });
                }
                CoreOutput::Forward { client, message } => {
                    self.outputs.push_back(Output::Forward { client, message });
                }
                CoreOutput::Start { job, call } => self.start(job, call),
                CoreOutput::Fence { job, call } => self.fence(job, call),
                CoreOutput::Kill { job, group, is_late } => {
                    if is_late {
                        self.report_timeout(job);
                    }
                    if let Some(running) = self.jobs.get_mut(&job.0) {
                        let label = self.labels.get(&job.0).map_or("?", String::as_str);
                        let why = if is_late { "timed out" } else { "was cancelled" };
                        base::warning!("Killing the agent of {label} because the action {why}");
                        running.kill(group);
                    }
                }
                CoreOutput::Watch { resource, subjects } => {
                    if let Some(watcher) = &mut self.watcher {
                        watcher.set(&resource, subjects);
                    }
                }
                CoreOutput::Alert { id, path, env, timeout } => self.alert(&id, path, env, timeout),
                CoreOutput::CheckWatchdog { value } => check_watchdog(&value),
            }
        }
    }

    // --- agents -----------------------------------------------------------------------------

    fn start(&mut self, job: JobId, mut call: Call) {
        let label = format!("{} {}", call.resource, call.action);
        let action = Task::from(call.action.as_str());
        let priority = priority_of(&action);
        base::log!(priority, "executing - rsc:{} action:{}", call.resource, call.action);
        let dir = secrets::SECRETS_DIR.path();
        let secret_names = secrets::names(&call.params);
        if let Err(error) = secrets::substitute(dir, &call.resource, &mut call.params) {
            // A stop is attempted even without its secrets.
            if action != Task::Stop {
                base::error!("{label}: {error}");
                let outcome = Outcome::new(ocf::INVALID_PARAM, ExecStatus::Done)
                    .with_reason("Unable to load CIB secrets");
                self.core.handle_input(now(), Input::Ended { job, outcome, output: String::new() });
                return;
            }
        }
        self.labels.insert(job.0, label);
        self.jobs.insert(job.0, Job::new(&call, &self.agent_dirs));
        let secrets = secret_names.iter().filter_map(|name| call.params.remove(name)).collect();
        let is_unit = self.agent_dirs.resolve(&call.agent).class == Class::Systemd;
        let operation = Operation { resource: call.resource, action, secrets, is_unit };
        self.operations.insert(job.0, operation);
        self.on_job(job.0);
    }

    /// Logs and records what an agent is waiting for, before it is killed.
    fn report_timeout(&mut self, job: JobId) {
        let Some(Operation { resource, action, secrets, .. }) = self.operations.get(&job.0) else {
            return;
        };
        let Some(stall) = self.jobs.get_mut(&job.0).and_then(|job| job.examine(secrets)) else {
            return;
        };
        let Some(summary) = stall.summary() else { return };
        base::warning!("{resource} {action} timed out {summary}");
        let details = stall.details();
        details.iter().for_each(|line| base::notice!("{resource} {action} {line}"));
        events::submit(&drafts::timeout(resource, action.as_str(), &summary, details));
    }

    /// Advances a job that is new or has a readable descriptor.
    fn on_job(&mut self, number: u64) {
        let Some(job) = self.jobs.get_mut(&number) else { return };
        let before = job.pid();
        match job.advance() {
            None => {
                if job.pid() != before {
                    let token = Token(JOBS + number);
                    let watched = job
                        .wakers()
                        .into_iter()
                        .try_for_each(|fd| self.lp.add(fd, token, Interest::READ));
                    if let Err(error) = watched {
                        let label = self.labels.get(&number).map_or("?", String::as_str);
                        base::error!(
                            "Killing the agent of {label}: cannot add its process to the event \
                             loop: {error}. Check that the node has enough memory and file \
                             descriptors"
                        );
                        job.kill(true);
                    }
                }
            }
            Some(mut end) => {
                self.jobs.remove(&number);
                // What the agent printed goes into logs, the CIB and events.
                if let Some(Operation { resource, action, secrets, is_unit }) =
                    self.operations.remove(&number)
                {
                    for text in end.outcome.reason.iter_mut().chain([&mut end.stderr]) {
                        *text = base::secrets::redact(text, &secrets);
                    }
                    let watcher =
                        self.watcher.as_mut().filter(|_| !is_unit && is_running(end.outcome.rc));
                    match (watcher, action, before) {
                        (Some(watcher), Task::Start | Task::MigrateFrom, Some(pid)) => {
                            watcher.note_start(&resource, pid)
                        }
                        (Some(watcher), Task::Monitor | Task::Status, _) => {
                            watcher.note_running(&resource)
                        }
                        _ => {}
                    }
                }
                let label = self.labels.remove(&number).unwrap_or_default();
                let pid = before.map_or_else(|| "none".to_owned(), |pid| pid.to_string());
                for line in end.stderr.lines().filter(|line| !line.trim().is_empty()) {
                    base::notice!("{label}[{pid}] error output [ {line} ]");
                }
                for line in end.stdout.lines().filter(|line| !line.trim().is_empty()) {
                    base::debug!("{label}[{pid}] output [ {line} ]");
                }
                let priority =
                    priority_of(&Task::from(label.rsplit(' ').next().unwrap_or_default()));
                base::log!(
                    priority,
                    "{label} (PID {pid}) ended with rc {} ({})",
                    end.outcome.rc,
                    end.outcome.status.description()
                );
                if number >= ALERTS {
                    self.alert_deadlines.remove(&number);
                    return;
                }
                let output = if end.stderr.is_empty() { end.stdout } else { end.stderr };
                let input = Input::Ended { job: JobId(number), outcome: end.outcome, output };
                self.handle_input(input);
            }
        }
    }

    // --- alerts -----------------------------------------------------------------------------

    fn alert(&mut self, id: &str, path: String, env: BTreeMap<String, String>, timeout: Duration) {
        let mut command = Command::new(path, &[]);
        // Skip variables that execve cannot pass.
        let is_exportable = |(name, value): &(String, String)| {
            !name.is_empty() && !name.contains(['=', '\0']) && !value.contains('\0')
        };
        command.env = env.into_iter().filter(is_exportable).collect();
        command.run_as = pacemaker_client::account::daemon_ids();
        self.last_alert += 1;
        let number = self.last_alert;
        let plan = Plan::Run(command, Rules::Plain);
        self.labels.insert(number, format!("alert {id}"));
        self.alert_deadlines.insert(number, qb::mainloop::now() + timeout);
        self.jobs.insert(number, Job::of_plan(plan, timeout));
        self.on_job(number);
    }

    /// Waits until every running alert has finished or timed out.
    ///
    /// # Errors
    /// Polling failed.
    pub fn finish_alerts(&mut self) -> io::Result<()> {
        if let Some(watcher) = self.watcher.take() {
            self.lp.remove(&watcher)?;
        }
        if let Some(fencer) = self.fencer.take() {
            self.lp.remove(fencer.fd())?;
        }
        let mut events = Vec::new();
        while let Some(deadline) = self.alert_deadlines.values().min().copied() {
            self.lp.wait(Some(deadline), &mut events)?;
            let ready: Vec<u64> = events.iter().map(|event| event.token.0).collect();
            for token in ready.into_iter().filter(|token| *token >= JOBS + ALERTS) {
                self.on_job(token - JOBS);
            }
            self.expire_alerts();
        }
        Ok(())
    }

    fn expire_alerts(&mut self) {
        let now = qb::mainloop::now();
        let late: Vec<u64> = self
            .alert_deadlines
            .iter()
            .filter(|(_, deadline)| **deadline <= now)
            .map(|(number, _)| *number)
            .collect();
        for number in late {
            self.alert_deadlines.remove(&number);
            if let Some(job) = self.jobs.get_mut(&number) {
                job.kill(true);
            }
        }
    }

    // --- fence devices ----------------------------------------------------------------------

    fn fence(&mut self, job: JobId, call: Call) {
        let immediate = match self.fencer() {
            Ok(fencer) => fencer.start(job, call),
            Err(error) => Some(fencer::not_connected(&error)),
        };
        if let Some(outcome) = immediate {
            self.core.handle_input(now(), Input::Ended { job, outcome, output: String::new() });
        }
    }

    fn fencer(&mut self) -> io::Result<&mut Fencer> {
        if !self.has_fencer {
            return Err(io::Error::other("remote nodes have no fencer"));
        }
        if self.fencer.is_none() {
            let fencer = Fencer::connect()?;
            self.lp.add(fencer.fd(), FENCER, Interest::READ)?;
            self.fencer = Some(fencer);
        }
        self.fencer.as_mut().ok_or_else(|| io::Error::from_raw_os_error(libc::ENOTCONN))
    }

    fn on_fencer(&mut self) {
        let Some(fencer) = &mut self.fencer else { return };
        match fencer.advance() {
            Ok(ended) => {
                for (job, outcome) in ended {
                    self.handle_input(Input::Ended { job, outcome, output: String::new() });
                }
            }
            Err(error) => {
                base::warning!(
                    "Lost connection to the fencer: {error}. Pending actions of fence devices \
                     fail; the next action reconnects"
                );
                let abandoned = self.fencer.take().map(Fencer::abandoned).unwrap_or_default();
                self.handle_input(Input::FencerLost);
                for job in abandoned {
                    let outcome = fencer::not_connected(&error);
                    self.handle_input(Input::Ended { job, outcome, output: String::new() });
                }
            }
        }
    }
}

impl AsFd for Runner {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.lp.as_fd()
    }
}

/// Creates the directory for agents' state files (`HA_RSCTMP`), which does not survive a reboot.
fn make_agents_directory() {
    use std::os::unix::fs::DirBuilderExt;
    let made = std::fs::DirBuilder::new().mode(0o755).create(&base::paths::AGENTS_RUN);
    if let Err(error) = made
        && error.kind() != io::ErrorKind::AlreadyExists
    {
        base::warning!(
            "Cannot create {}: {error}. Resource agents that keep their state there will fail \
             until you create it",
            base::paths::AGENTS_RUN
        );
    }
}

fn monitors_on_events() -> bool {
    const NAME: &str = "PCMK_monitor_on_events";
    let Some(value) = std::env::var(NAME).ok().filter(|it| !it.is_empty()) else { return true };
    base::value::parse_bool(value.trim()).unwrap_or_else(|| {
        base::warning!("Ignoring the invalid value '{value}' of {NAME}: expected yes or no");
        true
    })
}

/// Monitors are frequent, so they are logged only at debug priority.
fn priority_of(action: &Task) -> Priority {
    if action.is_monitor_or_status() { Priority::Debug } else { Priority::Info }
}

/// The current monotonic and wall-clock time.
fn now() -> Now {
    let epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO).as_secs();
    Now { mono: qb::mainloop::now(), unix_seconds: i64::try_from(epoch).unwrap_or(i64::MAX) }
}

/// Exits if the watchdog cannot be relied on (`spec/pacemaker-cluster.md` §19).
fn check_watchdog(value: &str) {
    // Any negative value means twice sbd's own timeout.
    let configured = match value.trim().strip_prefix('-') {
        Some(_) => -1,
        None => base::interval::parse_ms(value).map_or(0, i64::from),
    };
    let sbd = watchdog::SbdTimeout::of_environment();
    if let Err(error) =
        watchdog::effective_timeout_ms(configured, &sbd, watchdog::sbd_pid().is_some())
    {
        base::crit!("Shutting down: {error}");
        base::log::flush();
        std::process::exit(CrmExit::Fatal.code());
    }
}
