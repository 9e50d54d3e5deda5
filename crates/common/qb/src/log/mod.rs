//! Writes log lines to files, stderr and syslog, in upstream's formats.
//!
//! [`install`] makes a [`Logger`] the process's sink for the macros of `base::log`. Its [`Config`]
//! can be replaced at any time with [`Logger::configure`]. Corosync does that on reload, and every
//! daemon does when debug output is requested.
//!
//! Two line formats exist. Corosync's has the subsystem in brackets, and each subsystem may have
//! priorities and a file of its own; Pacemaker's has the function's name.
//!
//! Source: `spec/corosync-conf-and-tools.md` §3.6, `spec/cli-pacemaker.md` §5.

pub mod blackbox;
mod dumps;
mod format;
mod pacemaker;
mod printf;
mod syslog;
mod wallclock;

pub use pacemaker::{DETAIL_LOG, is_enabled};
pub use syslog::{Facility, SyslogLine};

use crate::background::Background;
use base::log::{Priority, Record, Sink};
use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError, RwLock};
use std::time::Duration;

/// How long an exiting process waits for a slow disk, and for a slow log daemon.
const FLUSH_TIME: Duration = Duration::from_secs(1);

/// Writes a daemon's lines to its files and to stderr. The limit is a few megabytes.
static WRITER: Background = Background::new("log", 16_384);

/// The timestamp at the start of a line.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Timestamp {
    /// No time.
    Off,
    /// `Nov 21 00:50:06`.
    Seconds,
    /// `Nov 21 00:50:06.382`.
    #[default]
    Millis,
}

/// The line format.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    /// `notice  [TOTEM ] text`.
    Corosync {
        /// The leading timestamp (omitted for syslog).
        timestamp: Timestamp,
        /// Source file and line after the subsystem.
        fileline: bool,
        /// Function after the subsystem.
        function_name: bool,
    },
    /// `(function) <tab>notice: text`.
    Pacemaker,
}

/// The lowest priority that each target logs. `None` disables the target.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Targets {
    /// To stderr.
    pub stderr: Option<Priority>,
    /// To syslog.
    pub syslog: Option<Priority>,
    /// To this file.
    pub file: Option<(PathBuf, Priority)>,
}

impl Targets {
    fn max_priority(&self) -> Option<Priority> {
        let file = self.file.as_ref().map(|(_, priority)| *priority);
        [self.stderr, self.syslog, file].into_iter().flatten().max()
    }
}

/// The logging configuration.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "some names need no comment")]
pub struct Config {
    /// The program's name in syslog and files.
    pub ident: String,
    /// The host's name in files.
    pub host: String,
    pub format: Format,
    pub targets: Targets,
    /// Overrides for individual subsystems.
    pub subsystems: BTreeMap<String, Targets>,
    pub facility: Facility,
    /// Owner and group of new log files, if this process is allowed to set them.
    pub file_owner: Option<(u32, u32)>,
    /// Mode new log files are created with.
    pub file_mode: u32,
}

impl Config {
    /// Corosync's defaults: `info` and above to stderr and syslog, with millisecond timestamps.
    pub fn corosync() -> Config {
        Config {
            ident: "corosync".to_owned(),
            host: host_name(),
            format: Format::Corosync {
                timestamp: Timestamp::Millis,
                fileline: false,
                function_name: false,
            },
            targets: Targets {
                stderr: Some(Priority::Info),
                syslog: Some(Priority::Info),
                file: None,
            },
            subsystems: BTreeMap::new(),
            facility: Facility::DAEMON,
            file_owner: None,
            file_mode: 0o666,
        }
    }

    fn targets_of(&self, subsys: &str) -> &Targets {
        // Fast path for the common case.
        if self.subsystems.is_empty() {
            return &self.targets;
        }
        self.subsystems.get(subsys).unwrap_or(&self.targets)
    }

    fn all_targets(&self) -> impl Iterator<Item = &Targets> {
        std::iter::once(&self.targets).chain(self.subsystems.values())
    }
}

/// Formats a time since 1970 as in log lines: `Nov 21 00:50:06.382`, in the local time zone.
pub fn time_text(time: Duration) -> String {
    let seconds = i64::try_from(time.as_secs()).unwrap_or(i64::MAX);
    wallclock::at(seconds, i64::from(time.subsec_nanos())).millis()
}

pub use base::paths::host_name;

/// A log file that cannot be opened.
#[derive(Debug, thiserror::Error)]
#[error("Can't open logfile '{}' for reason: {}", path.display(), reason(source))]
pub struct FileError {
    /// The file's path.
    pub path: PathBuf,
    /// The cause.
    pub source: io::Error,
}

/// Formats an error as upstream does: `description (errno)`.
fn reason(error: &io::Error) -> String {
    match error.raw_os_error() {
        Some(number) => format!("{} ({number})", base::text::strerror(error)),
        None => error.to_string(),
    }
}

struct Shared {
    config: RwLock<Config>,
    /// The most verbose priority of any target, plus one. Rejects other records without locking.
    max_priority: AtomicU8,
    files: Mutex<BTreeMap<PathBuf, Arc<File>>>,
    /// See [`Logger::write_in_background`].
    is_deferred: AtomicBool,
    /// Keeps recent records of all priorities while `is_recording` is set.
    recorder: blackbox::Recorder,
    is_recording: AtomicBool,
    /// Set by daemons that write numbered dumps.
    dumps: OnceLock<dumps::Dumps>,
    syslog: syslog::Syslog,
    /// Captured at creation, because corosync's log files show the pid from before daemonising.
    pid: u32,
}

/// A handle to the process's logger. Clones share their state.
#[derive(Clone)]
pub struct Logger {
    shared: Arc<Shared>,
}

/// Installs the process's logger; later calls reconfigure it. Also returns the files that could not
/// be opened. The logger works without them.
pub fn install(config: Config) -> (Logger, Vec<FileError>) {
    static INSTALLED: Mutex<Option<Logger>> = Mutex::new(None);
    let mut installed = INSTALLED.lock().unwrap_or_else(PoisonError::into_inner);
    let logger = match &*installed {
        Some(logger) => logger.clone(),
        None => {
            let logger = Logger::new();
            // If another sink is already installed, it stays in use.
            let _ = base::log::set_sink(Box::new(logger.clone()));
            *installed = Some(logger.clone());
            logger
        }
    };
    let errors = logger.configure(config);
    (logger, errors)
}

impl Logger {
    fn new() -> Logger {
        Logger {
            shared: Arc::new(Shared {
                config: RwLock::new(Config { targets: Targets::default(), ..Config::corosync() }),
                max_priority: AtomicU8::new(0),
                files: Mutex::new(BTreeMap::new()),
                is_deferred: AtomicBool::new(false),
                recorder: blackbox::Recorder::default(),
                is_recording: AtomicBool::new(false),
                dumps: OnceLock::new(),
                syslog: syslog::Syslog::new(),
                pid: std::process::id(),
            }),
        }
    }

    /// Replaces the configuration. Files are opened at once; those that cannot be are reported.
    pub fn configure(&self, config: Config) -> Vec<FileError> {
        let errors = self.open_files(&config, false);
        let max_priority = config.all_targets().filter_map(Targets::max_priority).max();
        *self.shared.config.write().unwrap_or_else(PoisonError::into_inner) = config;
        self.shared.max_priority.store(
            max_priority.map_or(0, |max_priority| max_priority as u8 + 1),
            Ordering::Relaxed,
        );
        errors
    }

    /// From now on, a thread writes the lines, so that a disk that hangs does not block the caller.
    /// If too many wait, further lines are dropped and counted.
    pub fn write_in_background(&self) {
        self.shared.is_deferred.store(true, Ordering::Relaxed);
    }

    /// Writes a line to a file, or without one to stderr.
    fn put(&self, file: Option<Arc<File>>, line: String) {
        let write = move || {
            let note = match WRITER.take_dropped() {
                0 => String::new(),
                count => format!("{count} log lines were dropped because the disk was too slow\n"),
            };
            // One write, so that lines of several processes do not mix. A full disk must not stop
            // a cluster, and a failure inside the logger cannot be logged.
            let text = note + &line;
            let _ = match file {
                Some(file) => (&*file).write_all(text.as_bytes()),
                None => io::stderr().lock().write_all(text.as_bytes()),
            };
        };
        if self.shared.is_deferred.load(Ordering::Relaxed) {
            WRITER.run(write);
        } else {
            write();
        }
    }

    /// The configuration in use.
    pub fn config(&self) -> Config {
        self.shared.config.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Starts or stops the flight recorder.
    pub fn set_recording(&self, wanted: bool) {
        if self.shared.is_recording.swap(wanted, Ordering::Relaxed) && !wanted {
            self.shared.recorder.clear();
        }
    }

    /// The flight recorder, when it is on.
    pub fn recorder(&self) -> Option<&blackbox::Recorder> {
        self.shared.is_recording.load(Ordering::Relaxed).then_some(&self.shared.recorder)
    }

    /// Makes the flight recorder write to `STEM.1`, `STEM.2`, …: on [`dump`](Self::dump), and when
    /// an error is logged while recording.
    pub fn set_dump_stem(&self, stem: PathBuf) {
        // Repeated calls pass the same stem.
        let _ = self.shared.dumps.set(dumps::Dumps::new(stem));
    }

    /// Dumps the flight recorder and returns the file's path.
    ///
    /// # Errors
    /// An I/O error, or `NotFound` if [`set_dump_stem`](Self::set_dump_stem) was not called.
    pub fn dump(&self) -> io::Result<PathBuf> {
        let dumps = self.shared.dumps.get().ok_or(io::ErrorKind::NotFound)?;
        dumps.write(&self.shared.recorder)
    }

    /// Reopens all files after log rotation.
    pub fn reopen(&self) -> Vec<FileError> {
        self.open_files(&self.config(), true)
    }

    fn open_files(&self, config: &Config, reopen: bool) -> Vec<FileError> {
        let wanted: Vec<&Path> = config
            .all_targets()
            .filter_map(|targets| targets.file.as_ref())
            .map(|(path, _)| path.as_path())
            .collect();
        let mut files = self.shared.files.lock().unwrap_or_else(PoisonError::into_inner);
        files.retain(|path, _| !reopen && wanted.contains(&path.as_path()));
        let mut errors = Vec::new();
        for path in wanted {
            if !files.contains_key(path) {
                match open_file(path, config) {
                    Ok(file) => {
                        files.insert(path.to_owned(), Arc::new(file));
                    }
                    Err(source) => errors.push(FileError { path: path.to_owned(), source }),
                }
            }
        }
        errors
    }
}

fn open_file(path: &Path, config: &Config) -> io::Result<File> {
    let is_new = !path.exists();
    // The path may be a pipe or terminal with a slow reader or none. Drop lines rather than block.
    // Opening a pipe for both reading and writing succeeds without a reader.
    let flags = libc::O_NONBLOCK | libc::O_NOCTTY;
    let file = OpenOptions::new()
        .read(true)
        .append(true)
        .create(true)
        .mode(config.file_mode)
        .custom_flags(flags)
        .open(path)?;
    if let (true, Some((uid, gid))) = (is_new, config.file_owner) {
        let mode = rustix::fs::Mode::from_raw_mode(config.file_mode);
        // Restore the bits that the umask cleared.
        let _ = rustix::fs::fchmod(&file, mode);
        // An unprivileged process remains the owner.
        let _ = std::os::unix::fs::fchown(&file, Some(uid), Some(gid));
    }
    Ok(file)
}

impl Sink for Logger {
    fn enabled(&self, priority: Priority, subsys: &str) -> bool {
        if self.shared.is_recording.load(Ordering::Relaxed) {
            return true;
        }
        if priority as u8 >= self.shared.max_priority.load(Ordering::Relaxed) {
            return false;
        }
        let config = self.shared.config.read().unwrap_or_else(PoisonError::into_inner);
        config
            .targets_of(subsys)
            .max_priority()
            .is_some_and(|max_priority| priority <= max_priority)
    }

    fn flush(&self) {
        WRITER.flush(FLUSH_TIME);
        self.shared.syslog.flush(FLUSH_TIME);
    }

    fn write(&self, record: &Record<'_>) {
        let config = self.shared.config.read().unwrap_or_else(PoisonError::into_inner);
        let targets = config.targets_of(record.subsys);
        let takes = |limit: Option<Priority>| limit.is_some_and(|limit| record.priority <= limit);
        let message = record.message.to_string();
        // Escape control characters so that a record is always one line.
        let message = &*base::text::escape_line(message.trim_end_matches('\n'));
        if let Some(recorder) = self.recorder() {
            let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
            recorder.record(record, message, since.unwrap_or_default());
            if let Some(dumps) = self.shared.dumps.get()
                && record.priority <= Priority::Error
            {
                dumps.write_for_error(recorder);
            }
            if targets.max_priority().is_none_or(|max_priority| record.priority > max_priority) {
                return;
            }
        }
        let now = wallclock::now();
        if takes(targets.stderr) {
            self.put(None, format::stderr(&config, record, message, now));
        }
        if takes(targets.syslog) {
            let text = format::syslog(&config, record, message);
            let severity = format::syslog_severity(&config, record.priority);
            self.shared.syslog.send(config.facility, severity, &config.ident, now, &text);
        }
        if let Some((path, limit)) = &targets.file
            && takes(Some(*limit))
        {
            let line = format::file(&config, record, message, now, self.shared.pid);
            let files = self.shared.files.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some(file) = files.get(path) {
                self.put(Some(Arc::clone(file)), line);
            }
        }
    }
}

#[cfg(test)]
mod tests;
