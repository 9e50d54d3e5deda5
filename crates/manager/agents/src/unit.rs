//! `quorate systemd-unit ACTION UNIT`: performs one action on a unit over D-Bus. The executor runs
//! it for resources of class systemd.
//!
//! It is a separate process so that timeouts and cancellation work as for any other agent. It exits
//! with an OCF code, [`PENDING`], [`TIMED_OUT`] or [`NO_BUS`], and prints an OCF exit reason to
//! stderr.
//!
//! Like Pacemaker 3, it waits for systemd's signal that a job has ended. Pacemaker 2.1 polls
//! instead.
//!
//! systemd re-executes itself when it or the C library is upgraded. It is then unreachable for
//! about a second, and signals are lost. Unanswered calls are therefore retried, and overdue jobs
//! are polled.
//!
//! Source: `spec/pacemaker-cluster.md` §16.4.

mod control;
mod copy;
mod definition;
mod drop_ins;
mod environment;
pub mod excerpt;
mod journal;
mod log;
mod reload;
mod service;
mod shutdown;
pub(crate) mod signals;
mod stop;
mod waiting;

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::time::{Duration, Instant};

use crate::exit_status::{EXIT_REASON_PREFIX, ocf};
use dbus::{Bus, CallError, Value};
pub use definition::{Definition, Definitions};
use drop_ins::DropIns;
pub use reload::{lacks_reload, reload};
use service::{Properties, Service, elements, number};

/// The exit status for a unit that is being started or stopped.
pub const PENDING: i32 = 193;
/// The exit status when there is no bus, or systemd does not answer on it.
pub const NO_BUS: i32 = 189;
/// The exit status when the job timed out in systemd.
pub const TIMED_OUT: i32 = 124;

/// The action that follows a start. It is a monitor that lasts for [`WATCH_TIME`].
pub const WATCH: &str = "watch";
/// A unit that ends within this time has failed to start. Pacemaker 2.1 checks after the same time.
pub const WATCH_TIME: Duration = Duration::from_secs(2);
/// The action that succeeds if the unit runs without the cluster, and no other unit needs it.
pub const FIND_COPY: &str = "find-copy";
/// A monitor with an interval. Unlike a probe, it waits for a queued job.
const RECURRING_MONITOR: &str = "recurring-monitor";
/// The variable that has the operation's interval in milliseconds.
pub(crate) const INTERVAL_VARIABLE: &str = "OCF_RESKEY_CRM_meta_interval";
/// The variable that has the operation's timeout in milliseconds.
pub(crate) const TIMEOUT_VARIABLE: &str = "OCF_RESKEY_CRM_meta_timeout";
/// The units that run an executor.
pub(crate) const PACEMAKER_UNITS: &str = "pacemaker.service pacemaker_remote.service";
/// How the exit reason begins for a failed stop that a later probe cannot detect.
pub(crate) const STOP_COMMAND_FAILED: &str = "ExecStop failed";

const PROPERTIES: &str = "org.freedesktop.DBus.Properties";
const SYSTEMD: &str = "org.freedesktop.systemd1";
const OBJECT: &str = "/org/freedesktop/systemd1";
const MANAGER: &str = "org.freedesktop.systemd1.Manager";
const UNIT: &str = "org.freedesktop.systemd1.Unit";
const BUS: &str = "org.freedesktop.DBus";

/// Exit status and exit reason.
type Exit = (i32, String);

/// The pause between the attempts of a start or stop while systemd is unavailable.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// How long to wait for a job's completion signal before polling.
const POLL_INTERVAL: Duration = Duration::from_secs(10);
/// Shorter for a stop, because each poll also checks for the deadlock of [`shutdown`].
const STOP_POLL_INTERVAL: Duration = Duration::from_secs(1);
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

/// How often to check a unit that has just started, or whose processes have not ended yet.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The part of an action that outlasts its retries.
struct Progress<'a> {
    /// When to stop waiting, so that the reason is reported before the operation times out.
    deadline: Instant,
    /// The state of each service before the first attempt to stop it.
    before_stop: BTreeMap<String, Service>,
    /// `None` if the action leaves the unit's drop-ins alone.
    files: Option<&'a DropIns<'a>>,
}

/// Opens a new connection to systemd.
type Connect<'a> = &'a mut dyn FnMut() -> Result<Bus, CallError>;

/// Runs the command: `systemd-unit ACTION [UNIT [START_S STOP_S]]`.
///
/// A start or stop sets the unit's drop-ins only if it has the two timeouts, of which 0 is none. The
/// executor of release 0.4.0, which calls this program during an update, sets them itself.
pub fn main(args: &[String]) -> i32 {
    let action = args.get(1).map_or("", String::as_str);
    let is_recurring = std::env::var(INTERVAL_VARIABLE).is_ok_and(|it| it != "0");
    let action = if action == "monitor" && is_recurring { RECURRING_MONITOR } else { action };
    let unit = args.get(2).map_or("", String::as_str);
    if action == excerpt::ACTION {
        return print_excerpt(unit, args.get(3).and_then(|it| it.parse().ok()).unwrap_or(0));
    }
    let timeout_ms = std::env::var(TIMEOUT_VARIABLE).ok().and_then(|it| it.parse::<u32>().ok());
    let timeout = Duration::from_millis(timeout_ms.unwrap_or(20_000).into());
    if matches!(action, "start" | "stop" | "restart") {
        waiting::report_in_background(unit.to_owned(), timeout);
    }
    let files = DropIns::new(base::paths::SYSTEMD.path(), unit);
    let act = |files| act_with_retries(&mut Bus::systemd, action, unit, files, timeout);
    let seconds = |at: usize| args.get(at)?.parse::<u32>().ok();
    let (code, reason) = match (action, seconds(3).zip(seconds(4))) {
        ("start", Some((start_s, stop_s))) => match files.set_for_start(start_s, stop_s) {
            Ok(()) => act(Some(&files)),
            Err(why) => (NO_BUS, why),
        },
        ("stop", Some((_, stop_s))) => {
            let _ = files.set_for_stop(stop_s);
            let end = act(Some(&files));
            // The stop may have ended before it reached the unit.
            let _ = files.remove_all();
            end
        }
        (control::RELEASE, _) => {
            std::thread::sleep(control::RELEASE_DELAY);
            act(Some(&files))
        }
        _ => act(None),
    };
    if !reason.is_empty() {
        eprintln!("{EXIT_REASON_PREFIX}{reason}");
    }
    code
}

fn print_excerpt(units: &str, lines: usize) -> i32 {
    match excerpt::read(units, lines) {
        Ok(excerpt) => {
            print!("{excerpt}");
            ocf::OK
        }
        Err(why) => {
            eprintln!("{EXIT_REASON_PREFIX}{why}");
            ocf::UNKNOWN_ERROR
        }
    }
}

/// The clock of systemd's properties that end with `Monotonic`.
pub(crate) fn monotonic_us() -> u64 {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
    u64::try_from(now.tv_sec * 1_000_000 + now.tv_nsec / 1000).unwrap_or(0)
}

/// Asks systemd once, over a connection of its own.
fn read_properties(unit: &str) -> Result<Properties, CallError> {
    read_properties_within(unit, Duration::from_secs(5))
}

fn read_properties_within(unit: &str, limit: Duration) -> Result<Properties, CallError> {
    let mut bus = Bus::systemd()?;
    bus.set_timeout(limit)?;
    let mut systemd = Systemd { bus, connect: &mut Bus::systemd, peer: String::new() };
    let path = systemd.load(unit)?;
    systemd.properties(&path)
}

/// When the latest start of a unit has ended, as for [`monotonic_us`]. That is now while a restart
/// runs. `None` if the unit does not run, or systemd does not answer within `limit`.
pub(crate) fn started_at_us(unit: &str, limit: Duration) -> Option<u64> {
    let properties = read_properties_within(unit, limit).ok()?;
    match properties.text("ActiveState") {
        "active" => Some(properties.number("ActiveEnterTimestampMonotonic")),
        _ => matches!(properties.list("Job"), [Value::U32(1..), _]).then(monotonic_us),
    }
}

/// Describes a part of the unit that has failed, with its log. A unit such as Postfix's stays active
/// then. `None` if there is none, or systemd does not answer within `limit`.
pub(crate) fn failed_part(unit: &str, limit: Duration) -> Option<String> {
    let whole = read_properties_within(unit, limit).ok()?;
    whole.texts("ConsistsOf").find_map(|part| {
        let properties = read_properties_within(part, limit).ok()?;
        (properties.text("ActiveState") == "failed").then(|| {
            let lines = log::last_lines(part, &properties).map(|it| format!("; log: {it}"));
            format!("{part} has failed{}", lines.unwrap_or_default())
        })
    })
}

/// Asks systemd whether a unit exists. Transient and generated units have no permanent file.
pub(crate) fn is_known(unit: &str) -> bool {
    let ask = || -> Result<bool, CallError> {
        let mut bus = Bus::systemd()?;
        bus.set_timeout(Duration::from_secs(5))?;
        let mut systemd = Systemd { bus, connect: &mut Bus::systemd, peer: String::new() };
        let path = systemd.load(unit)?;
        let state = systemd.property(&path, "LoadState")?;
        Ok(state
            .text()
            .is_some_and(|state| !matches!(state, "not-found" | "error" | "bad-setting")))
    };
    ask().unwrap_or(false)
}

/// Performs an action, retrying while systemd is temporarily unavailable.
fn act_with_retries(
    connect: Connect<'_>,
    action: &str,
    unit: &str,
    files: Option<&DropIns<'_>>,
    timeout: Duration,
) -> Exit {
    let deadline = Instant::now() + timeout * 4 / 5;
    let mut progress = Progress { deadline, before_stop: BTreeMap::new(), files };
    // A stop that gives up gets the node fenced, so the attempts use nearly all of the time.
    let last_attempt = Instant::now() + timeout * 19 / 20;
    loop {
        let done = match connect() {
            Ok(bus) => Systemd { bus, connect: &mut *connect, peer: String::new() }.act(
                action,
                unit,
                &mut progress,
            ),
            Err(error) => Err(error),
        };
        match done {
            Ok(end) => return end,
            Err(error) if !is_unavailable(&error) => return failure(&error),
            // The executor retries until the operation times out.
            Err(error)
                if matches!(
                    action,
                    "monitor" | "status" | RECURRING_MONITOR | WATCH | FIND_COPY
                ) =>
            {
                return (PENDING, format!("systemd is temporarily unavailable: {error}; retrying"));
            }
            Err(error) if Instant::now() >= last_attempt => return failure(&error),
            // Start and stop are idempotent, so retrying is safe.
            Err(_) => std::thread::sleep(RETRY_DELAY),
        }
    }
}

/// Whether the error means that systemd or the bus is temporarily unavailable.
fn is_unavailable(error: &CallError) -> bool {
    match error {
        // Only these errors last. Others include a lack of descriptors or memory.
        CallError::Io(error) => !matches!(
            error.kind(),
            ErrorKind::NotFound
                | ErrorKind::PermissionDenied
                | ErrorKind::Unsupported
                | ErrorKind::InvalidInput
                | ErrorKind::InvalidData
                | ErrorKind::Other
        ),
        CallError::Refused(name, _) => {
            let name = name.strip_prefix("org.freedesktop.DBus.Error.").unwrap_or("");
            matches!(
                name,
                "NoReply"
                    | "ServiceUnknown"
                    | "NameHasNoOwner"
                    | "Disconnected"
                    | "NoServer"
                    | "Timeout"
                    | "TimedOut"
                    | "LimitsExceeded"
                    | "NoMemory"
            ) || name.starts_with("Spawn.")
        }
    }
}

fn failure(error: &CallError) -> Exit {
    match error {
        CallError::Io(_) => (NO_BUS, error.to_string()),
        CallError::Refused(name, words) if is_absent(name) => {
            (ocf::NOT_INSTALLED, words.to_owned())
        }
        CallError::Refused(name, _) if name.starts_with("org.freedesktop.DBus.Error") => {
            (NO_BUS, error.to_string())
        }
        CallError::Refused(..) => (ocf::UNKNOWN_ERROR, error.to_string()),
    }
}

/// Whether the error means that the unit does not exist.
fn is_absent(name: &str) -> bool {
    ["NoSuchUnit", "LoadFailed"]
        .iter()
        .any(|known| name.strip_prefix("org.freedesktop.systemd1.") == Some(known))
        || name == "org.freedesktop.DBus.Error.InvalidName"
        || name == "org.freedesktop.systemd1.InvalidName"
}

struct Systemd<'a> {
    bus: Bus,
    connect: Connect<'a>,
    /// systemd's unique bus name, which is the sender of its signals.
    peer: String,
}

impl Systemd<'_> {
    fn manager(&mut self, method: &str, args: &[&str]) -> Result<Vec<Value>, CallError> {
        let args: Vec<Value> = args.iter().map(|arg| Value::Str((*arg).to_owned())).collect();
        self.bus.call(SYSTEMD, OBJECT, Some(MANAGER), method, &args)
    }

    /// The path of a unit's object.
    fn load(&mut self, unit: &str) -> Result<String, CallError> {
        let answer = self.manager("LoadUnit", &[unit])?;
        Ok(answer.first().and_then(Value::text).unwrap_or_default().to_owned())
    }

    /// Unlike [`Systemd::load`], this does not read the unit's files. A unit that is not in memory is
    /// inactive, has not failed, and has no process.
    fn path_in_memory(&mut self, unit: &str) -> Result<Option<String>, CallError> {
        match self.manager("GetUnit", &[unit]) {
            Err(CallError::Refused(name, _)) if is_absent(&name) => Ok(None),
            answer => {
                Ok(Some(answer?.first().and_then(Value::text).unwrap_or_default().to_owned()))
            }
        }
    }

    fn property(&mut self, path: &str, name: &str) -> Result<Value, CallError> {
        let which = [UNIT, name].map(|arg| Value::Str(arg.to_owned()));
        let answer = self.bus.call(SYSTEMD, path, Some(PROPERTIES), "Get", &which)?;
        Ok(answer.into_iter().next().unwrap_or(Value::Str(String::new())))
    }

    fn properties(&mut self, path: &str) -> Result<Properties, CallError> {
        let all_interfaces = [Value::Str(String::new())];
        self.bus.call(SYSTEMD, path, Some(PROPERTIES), "GetAll", &all_interfaces).map(Properties)
    }

    fn service(&mut self, unit: &str, path: &str) -> Result<Service, CallError> {
        let list = match self.manager("GetUnitProcesses", &[unit]) {
            // systemd unloads an inactive unit only when its control group is empty.
            Err(CallError::Refused(name, _)) if is_absent(&name) => Vec::new(),
            list => list?,
        };
        // Each entry is (control group, process id, command line).
        let processes =
            list.iter().flat_map(elements).filter_map(|it| number(elements(it).get(1)?));
        Ok(Service { processes: processes.collect(), properties: self.properties(path)? })
    }

    fn act(
        &mut self,
        action: &str,
        unit: &str,
        progress: &mut Progress<'_>,
    ) -> Result<Exit, CallError> {
        if action == "reload" {
            return match self.reload() {
                // Waiting out `ReloadLimitBurst` would use up the time of the start or stop.
                Err(CallError::Refused(name, words)) if name.ends_with(".LimitsExceeded") => {
                    Ok((NO_BUS, words))
                }
                answer => answer.map(|()| done()),
            };
        }
        match (action, progress.files) {
            (control::RELEASE, Some(files)) => return self.release(files).map(|()| done()),
            ("start", Some(files)) => {
                if let Some(end) = self.take_control(files)? {
                    return Ok(end);
                }
            }
            _ => {}
        }
        let path = match self.load(unit) {
            // A unit that does not exist, or whose name is invalid, counts as stopped.
            Err(CallError::Refused(name, words))
                if is_absent(&name) || name == "org.freedesktop.DBus.Error.InvalidArgs" =>
            {
                return Ok(if action == "stop" { done() } else { (ocf::NOT_INSTALLED, words) });
            }
            path => path?,
        };
        match action {
            "monitor" | "status" => self.monitor(unit, &path),
            RECURRING_MONITOR => self.monitor_unless_restarting(unit, &path),
            FIND_COPY => self.find_copy(unit, &path),
            WATCH => self.watch(unit, &path, progress.deadline),
            "start" => self.job("StartUnit", unit, &path),
            "stop" => match progress.files {
                Some(files) => self.stop_and_release(files, &path, progress),
                None => self.stop(unit, &path, progress),
            },
            "restart" => self.job("RestartUnit", unit, &path),
            _ => Ok((ocf::UNIMPLEMENTED, String::new())),
        }
    }

    fn monitor(&mut self, unit: &str, path: &str) -> Result<Exit, CallError> {
        let (code, state) = self.state(path)?;
        if state != "failed" {
            return Ok((code, state));
        }
        let service = self.service(unit, path)?;
        Ok(match service.remaining_process() {
            // systemd has given up on stopping it.
            Some(pid) if service.properties.text("Result") == "timeout" => still_runs(unit, pid),
            _ => (code, format!("{state}: {}", evidence(unit, &service.properties))),
        })
    }

    /// Between the two halves of a restart, a unit is inactive or failed, and has a job.
    fn monitor_unless_restarting(&mut self, unit: &str, path: &str) -> Result<Exit, CallError> {
        let end = self.monitor(unit, path)?;
        if end.0 != ocf::NOT_RUNNING {
            return Ok(end);
        }
        // One call reads both, because the job may end between two calls.
        let now = self.properties(path)?;
        let has_job = matches!(now.list("Job"), [Value::U32(1..), _]);
        let has_changed = !end.1.starts_with(now.text("ActiveState"));
        Ok(if has_job || has_changed { (PENDING, "restarting".into()) } else { end })
    }

    fn watch(&mut self, unit: &str, path: &str, deadline: Instant) -> Result<Exit, CallError> {
        let until = Instant::now() + WATCH_TIME;
        loop {
            std::thread::sleep(CHECK_INTERVAL);
            let end = self.monitor_unless_restarting(unit, path)?;
            match end.0 {
                ocf::OK if Instant::now() < until => {}
                // A unit that has died may still be running its stop commands.
                PENDING if Instant::now() < deadline => {}
                _ => return Ok(end),
            }
        }
    }

    fn state(&mut self, path: &str) -> Result<Exit, CallError> {
        let state = self.property(path, "ActiveState")?.text().unwrap_or_default().to_owned();
        Ok(match state.as_str() {
            // A unit keeps running while it reloads its configuration or mounts.
            "active" | "reloading" | "refreshing" => done(),
            "activating" | "deactivating" => (PENDING, state),
            _ => (ocf::NOT_RUNNING, state),
        })
    }

    /// Subscribes to the signals for finished jobs.
    fn subscribe(&mut self) -> Result<(), CallError> {
        // systemd sends all signals to the clients of its own socket.
        if self.bus.is_direct() {
            return Ok(());
        }
        let job_rule = "type='signal',sender='org.freedesktop.systemd1',\
                    interface='org.freedesktop.systemd1.Manager',member='JobRemoved'";
        let rule = [Value::Str(job_rule.to_owned())];
        self.bus.call(BUS, "/org/freedesktop/DBus", None, "AddMatch", &rule)?;
        self.manager("Subscribe", &[])?;
        self.peer = self.bus.answered_by().to_owned();
        Ok(())
    }

    /// Returns the job's path.
    fn queue_job(&mut self, method: &str, unit: &str) -> Result<String, CallError> {
        if self.peer.is_empty() {
            self.subscribe()?;
        }
        let answer = self.manager(method, &[unit, "replace"])?;
        Ok(answer.first().and_then(Value::text).unwrap_or_default().to_owned())
    }

    /// Starts a job and waits for it to finish.
    fn job(&mut self, method: &str, unit: &str, path: &str) -> Result<Exit, CallError> {
        let is_stop = method == "StopUnit";
        let job = match self.queue_job(method, unit) {
            Ok(job) => job,
            Err(CallError::Refused(name, _)) if is_stop && is_absent(&name) => return Ok(done()),
            // `RefuseManualStop` also applies to a unit that does not run.
            Err(CallError::Refused(name, _))
                if is_stop
                    && name.ends_with(".OnlyByDependency")
                    && self.state(path)?.0 == ocf::NOT_RUNNING =>
            {
                return Ok(done());
            }
            Err(error) => return Err(error),
        };
        if is_stop {
            // This fails if the job has ended already.
            let _ = self.stop_before_pacemaker(unit, &job);
        }
        self.result_of_job(&job, unit, path, is_stop)
    }

    fn result_of_job(
        &mut self,
        job: &str,
        unit: &str,
        path: &str,
        is_stop: bool,
    ) -> Result<Exit, CallError> {
        let result = self.finish_job(job, unit, path, is_stop)?;
        if result == "timeout" {
            let why = evidence(unit, &self.properties(path).unwrap_or_default());
            let reason = format!("the systemd job for {unit} timed out; {why}");
            return Ok((TIMED_OUT, reason));
        }
        if is_stop && self.path_in_memory(unit)?.is_none() {
            return Ok(done());
        }
        let (code, state) = self.state(path)?;
        Ok(match (is_stop, code) {
            (true, ocf::NOT_RUNNING) | (false, ocf::OK) => done(),
            (false, PENDING) if result == "done" => done(),
            _ => {
                let why = evidence(unit, &self.properties(path)?);
                (ocf::UNKNOWN_ERROR, format!("{unit} is {state} (job result: {result}); {why}"))
            }
        })
    }

    /// Waits for a job to end, and returns its result.
    fn finish_job(
        &mut self,
        job: &str,
        unit: &str,
        path: &str,
        is_stop: bool,
    ) -> Result<String, CallError> {
        let interval = if is_stop { STOP_POLL_INTERVAL } else { POLL_INTERVAL };
        let result = loop {
            if let Some(result) = self.wait_for_job(job, interval) {
                break result;
            }
            self.bus = (self.connect)()?;
            self.subscribe()?;
            let Some((id, _)) = self.job_of(path)?.filter(|(_, current)| current == job) else {
                break "unknown after a D-Bus reconnection".to_owned();
            };
            if is_stop {
                // This fails if a job ends meanwhile. The next poll tries again.
                let _ = self.unblock_stop(unit, id);
            }
        };
        self.bus.set_timeout(REPLY_TIMEOUT)?;
        Ok(result)
    }

    /// Waits for a job's result; `None` after `interval` or if the bus disconnects.
    fn wait_for_job(&mut self, job: &str, interval: Duration) -> Option<String> {
        let until = Instant::now() + interval;
        self.bus.set_timeout(interval).ok()?;
        while Instant::now() < until {
            let signal = self.bus.signal().ok()?;
            // JobRemoved(id, job, unit, result)
            let is_ours = signal.member == "JobRemoved"
                && (self.bus.is_direct() || signal.sender == self.peer)
                && signal.body.get(1).and_then(Value::text) == Some(job);
            if is_ours {
                return Some(
                    signal.body.get(3).and_then(Value::text).unwrap_or_default().to_owned(),
                );
            }
        }
        None
    }

    /// The id and the path of a unit's job.
    fn job_of(&mut self, path: &str) -> Result<Option<(u32, String)>, CallError> {
        Ok(match elements(&self.property(path, "Job")?) {
            [Value::U32(id @ 1..), job] => job.text().map(|job| (*id, job.to_owned())),
            _ => None,
        })
    }
}

/// systemd's result for the unit, and what the unit has logged last since its start.
fn evidence(unit: &str, properties: &Properties) -> String {
    let log = match log::last_lines(unit, properties) {
        Some(lines) => format!("log: {lines}"),
        None => format!("see `journalctl -u {}`", log::real_name(unit, properties)),
    };
    properties.failure().map(|it| it + "; ").unwrap_or_default() + &log
}

fn still_runs(unit: &str, pid: u64) -> Exit {
    let advice = "check the unit's ExecStop, KillMode and SendSIGKILL";
    (ocf::UNKNOWN_ERROR, format!("process {pid} of {unit} still runs after its stop; {advice}"))
}

fn done() -> Exit {
    (ocf::OK, String::new())
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::os::unix::net::{UnixListener, UnixStream};

    use dbus::{Kind, Message, read_message};

    use super::*;

    /// Scripts a mock bus: maps the connection's index and the method to a reaction.
    type Script = fn(usize, &str) -> Answer;

    enum Answer {
        Reply(Value),
        /// Replies, then sends job signals (sender and result).
        ReplyThenSignals(Value, Vec<(&'static str, &'static str)>),
        Failure(&'static str),
        /// Replies, then closes the connection.
        ReplyThenClose(Value),
        /// Closes the connection without a reply.
        Close,
    }

    fn text(text: &str) -> Answer {
        Answer::Reply(Value::Variant(Box::new(Value::Str(text.into()))))
    }

    fn path(path: &str) -> Value {
        Value::Path(path.into())
    }

    fn serve(
        stream: UnixStream,
        connection: usize,
        is_direct: bool,
        script: Script,
    ) -> std::io::Result<()> {
        let mut reader = BufReader::new(stream.try_clone()?);
        let mut writer = stream;
        let mut line = Vec::new();
        reader.read_until(b'\n', &mut line)?;
        writer.write_all(b"OK 0123456789abcdef0123456789abcdef\r\n")?;
        reader.read_until(b'\n', &mut line)?;
        while let Some(call) = read_message(&mut reader)? {
            let answer = match call.member.as_str() {
                "Hello" | "AddMatch" if is_direct => {
                    Answer::Failure("org.freedesktop.DBus.Error.UnknownObject")
                }
                "Hello" | "AddMatch" | "Subscribe" => Answer::Reply(Value::Str(":1.9".into())),
                "Get" => script(connection, call.body[1].text().unwrap()),
                method => script(connection, method),
            };
            let reply = Message {
                reply_to: call.serial,
                sender: ":1.1".into(),
                ..Message::new(Kind::Return)
            };
            let signal = |(sender, result): &(&str, &str)| Message {
                path: OBJECT.into(),
                interface: MANAGER.into(),
                member: "JobRemoved".into(),
                sender: (*sender).into(),
                body: vec![
                    Value::U32(7),
                    path("/job/7"),
                    Value::Str("a.service".into()),
                    Value::Str((*result).into()),
                ],
                ..Message::new(Kind::Signal)
            };
            let is_last = matches!(answer, Answer::ReplyThenClose(_));
            let messages = match answer {
                Answer::Reply(value) | Answer::ReplyThenClose(value) => {
                    vec![Message { body: vec![value], ..reply }]
                }
                Answer::ReplyThenSignals(value, signals) => {
                    let reply = Message { body: vec![value], ..reply };
                    std::iter::once(reply).chain(signals.iter().map(signal)).collect()
                }
                Answer::Failure(error) => {
                    vec![Message { kind: Kind::Error, error: error.into(), ..reply }]
                }
                Answer::Close => return Ok(()),
            };
            for message in messages {
                writer.write_all(&message.encode())?;
            }
            if is_last {
                break;
            }
        }
        Ok(())
    }

    /// Runs an action against a mock bus.
    fn ask(action: &str, script: Script) -> Exit {
        ask_over(false, action, script)
    }

    fn ask_over(is_direct: bool, action: &str, script: Script) -> Exit {
        let folder = tempfile::tempdir().unwrap();
        let socket = folder.path().join("bus");
        let listener = UnixListener::bind(&socket).unwrap();
        std::thread::spawn(move || {
            for (connection, stream) in listener.incoming().enumerate() {
                std::thread::spawn(move || serve(stream.unwrap(), connection, is_direct, script));
            }
        });
        let address = format!("unix:path={}", socket.display());
        let mut connect =
            || if is_direct { Ok(Bus::direct(&socket)?) } else { Bus::connect(&address) };
        let end = act_with_retries(&mut connect, action, "a.service", None, needs::DEADLINE);
        std::fs::remove_file(socket).unwrap();
        end
    }

    #[test]
    fn a_monitor_is_pending_while_systemd_is_unavailable() {
        for script in [
            |_, _| Answer::Close,
            |_, _| Answer::Failure("org.freedesktop.DBus.Error.NoReply"),
            |_, _| Answer::Failure("org.freedesktop.DBus.Error.ServiceUnknown"),
            |_, _| Answer::Failure("org.freedesktop.DBus.Error.LimitsExceeded"),
            |_, _| Answer::Failure("org.freedesktop.DBus.Error.NoMemory"),
            |_, method| match method {
                "LoadUnit" => Answer::Reply(path("/unit/a")),
                _ => Answer::Close,
            },
        ] as [Script; 6]
        {
            assert_eq!(ask("monitor", script).0, PENDING);
        }
        let refuses: Script = |_, _| Answer::Failure("org.freedesktop.DBus.Error.AccessDenied");
        assert_eq!(ask("monitor", refuses).0, NO_BUS);
    }

    #[test]
    fn a_lack_of_descriptors_or_memory_is_no_answer() {
        for errno in [libc::EMFILE, libc::ENFILE, libc::ENOMEM, libc::ENOBUFS] {
            let mut connect = || Err(std::io::Error::from_raw_os_error(errno).into());
            let mut act =
                |action| act_with_retries(&mut connect, action, "a", None, Duration::ZERO);
            assert_eq!(["monitor", "stop"].map(|it| act(it).0), [PENDING, NO_BUS]);
        }
    }

    #[test]
    fn a_stop_waits_out_a_limit_and_a_reload_does_not() {
        let script: Script = |connection, method| match (connection, method) {
            (0, _) => Answer::Failure("org.freedesktop.DBus.Error.LimitsExceeded"),
            (_, "LoadUnit") => Answer::Reply(path("/unit/a")),
            (_, "StopUnit") => Answer::ReplyThenSignals(path("/job/7"), vec![(":1.1", "done")]),
            _ => text("inactive"),
        };
        assert_eq!((ask("stop", script), ask("reload", script).0), (done(), NO_BUS));
    }

    #[test]
    fn signals_on_the_socket_of_systemd_need_no_rule_and_no_sender() {
        let end = ask_over(true, "start", |_, method| match method {
            "LoadUnit" => Answer::Reply(path("/unit/a")),
            "StartUnit" => Answer::ReplyThenSignals(path("/job/7"), vec![("", "timeout")]),
            _ => text("inactive"),
        });
        assert_eq!(end.0, TIMED_OUT);
    }

    #[test]
    fn states_map_to_exit_codes() {
        for (script, code) in [
            (
                (|_, m| {
                    if m == "LoadUnit" { Answer::Reply(path("/u")) } else { text("refreshing") }
                }) as Script,
                ocf::OK,
            ),
            (
                |_, m| if m == "LoadUnit" { Answer::Reply(path("/u")) } else { text("reloading") },
                ocf::OK,
            ),
            (
                |_, m| if m == "LoadUnit" { Answer::Reply(path("/u")) } else { text("activating") },
                PENDING,
            ),
            (
                |_, m| if m == "LoadUnit" { Answer::Reply(path("/u")) } else { text("failed") },
                ocf::NOT_RUNNING,
            ),
        ] {
            assert_eq!(ask("monitor", script).0, code);
        }
    }

    #[test]
    fn a_stop_survives_a_systemd_reexec() {
        // First the request is lost, then the job's completion signal.
        let end = ask("stop", |connection, method| match (connection, method) {
            (0, "StopUnit") => Answer::Failure("org.freedesktop.DBus.Error.NoReply"),
            (_, "LoadUnit") => Answer::Reply(path("/unit/a")),
            (1, "StopUnit") => Answer::ReplyThenClose(path("/job/7")),
            (_, "Job") => Answer::Reply(Value::Variant(Box::new(Value::Struct(vec![
                Value::U32(0),
                path("/"),
            ])))),
            _ => text("inactive"),
        });
        assert_eq!(end, done());
    }

    #[test]
    fn job_signals_from_other_senders_are_ignored() {
        let end = ask("stop", |_, method| match method {
            "LoadUnit" => Answer::Reply(path("/unit/a")),
            "StopUnit" => Answer::ReplyThenSignals(
                path("/job/7"),
                vec![(":1.66", "timeout"), (":1.1", "done")],
            ),
            _ => text("inactive"),
        });
        assert_eq!(end, done());
    }
}
