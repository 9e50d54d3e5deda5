//! Sends lines to the local syslog socket without blocking the caller.

use super::wallclock::WallClock;
use crate::mainloop::without_signals;
use std::collections::VecDeque;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The most lines to queue for the log daemon; a few hundred kilobytes.
const BACKLOG_MAX: usize = 4096;
/// The sender thread's stack is small because corosync locks all its memory.
const STACK: usize = 64 << 10;

/// A syslog facility.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Facility(u8);

impl Facility {
    /// What daemons use by default.
    pub const DAEMON: Facility = Facility(3);

    /// Parses a facility name (`daemon`, `local0`, …), ignoring case.
    pub fn parse(word: &str) -> Option<Facility> {
        const NAMES: [(&str, u8); 20] = [
            ("kern", 0),
            ("user", 1),
            ("mail", 2),
            ("daemon", 3),
            ("auth", 4),
            ("syslog", 5),
            ("lpr", 6),
            ("news", 7),
            ("uucp", 8),
            ("cron", 9),
            ("authpriv", 10),
            ("ftp", 11),
            ("local0", 16),
            ("local1", 17),
            ("local2", 18),
            ("local3", 19),
            ("local4", 20),
            ("local5", 21),
            ("local6", 22),
            ("local7", 23),
        ];
        NAMES
            .iter()
            .find(|(name, _)| name.eq_ignore_ascii_case(word))
            .map(|(_, code)| Facility(*code))
    }
}

/// A syslog client with a backlog.
pub(crate) struct Syslog {
    state: Arc<Mutex<State>>,
}

impl Syslog {
    pub(crate) fn new() -> Syslog {
        Syslog::at(&base::paths::SYSLOG)
    }

    fn at(path: impl Into<PathBuf>) -> Syslog {
        let connection = Connection { path: path.into(), socket: None };
        let backlog = Backlog { lines: VecDeque::new(), dropped: None, sender: None };
        Syslog { state: Arc::new(Mutex::new(State { connection, backlog })) }
    }

    /// Sends one line without blocking. If the socket is full (the kernel may buffer only ten
    /// lines), a background thread sends it. Without a log daemon, the line is discarded.
    pub(crate) fn send(
        &self,
        facility: Facility,
        severity: u8,
        ident: &str,
        now: WallClock,
        text: &str,
    ) {
        let priority = u32::from(facility.0) * 8 + u32::from(severity);
        let pid = std::process::id();
        let head = format!("<{priority}>{} {ident}[{pid}]: ", now.syslog());
        let text = format!("{head}{text}");
        let mut state = lock(&self.state);
        // The thread does not survive a fork, so the child must start its own.
        let is_sending = state.backlog.sender == Some(pid);
        if !is_sending && state.backlog.lines.is_empty() && state.connection.send(&text, false) {
            return;
        }
        state.backlog.push(head, text);
        if is_sending {
            return;
        }
        let shared = Arc::clone(&self.state);
        let thread = std::thread::Builder::new().name("syslog".into()).stack_size(STACK);
        let started = without_signals(|| thread.spawn(move || send_backlog(&shared)));
        // If spawning failed, the next line tries again.
        state.backlog.sender = started.is_ok().then_some(pid);
    }

    /// Waits until the backlog is sent, for at most `limit`.
    pub(crate) fn flush(&self, limit: Duration) {
        let end = Instant::now() + limit;
        while lock(&self.state).backlog.sender == Some(std::process::id()) && Instant::now() < end {
            std::thread::sleep(Duration::from_millis(2));
        }
    }
}

struct State {
    connection: Connection,
    backlog: Backlog,
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The background thread: sends the backlog in order and exits when it is empty.
fn send_backlog(shared: &Mutex<State>) {
    let path = lock(shared).connection.path.clone();
    let mut connection = Connection { path, socket: None };
    loop {
        let next = {
            let mut state = lock(shared);
            let next = state.backlog.pop();
            if next.is_none() {
                state.backlog.sender = None;
            }
            next
        };
        let Some(next) = next else { return };
        connection.send(&next, true);
    }
}

/// Lines queued for a slow log daemon.
struct Backlog {
    lines: VecDeque<String>,
    /// The number of lines dropped since the last queued one, and the header for reporting that.
    dropped: Option<(usize, String)>,
    /// The id of the process whose thread is sending the backlog.
    sender: Option<u32>,
}

impl Backlog {
    /// `head` is the line's syslog header.
    fn push(&mut self, head: String, text: String) {
        if self.lines.len() >= BACKLOG_MAX {
            self.dropped.get_or_insert((0, head)).0 += 1;
            return;
        }
        let dropped = self.take_drop_notice();
        self.lines.extend(dropped);
        self.lines.push_back(text);
    }

    fn pop(&mut self) -> Option<String> {
        self.lines.pop_front().or_else(|| self.take_drop_notice())
    }

    /// Returns a line that reports the dropped lines, if any, and resets the count.
    fn take_drop_notice(&mut self) -> Option<String> {
        let (count, head) = self.dropped.take()?;
        Some(format!(
            "{head}dropped {count} log line(s) here because the syslog daemon read too slowly; see \
             this program's log file, if it has one"
        ))
    }
}

/// A connection to the log daemon, opened on first use and reopened after an error.
struct Connection {
    path: PathBuf,
    socket: Option<UnixDatagram>,
}

impl Connection {
    /// Returns false if sending would block and `may_wait` is false. Without a log daemon, the line
    /// counts as sent.
    fn send(&mut self, text: &str, may_wait: bool) -> bool {
        for _ in 0..2 {
            if self.socket.is_none() {
                self.socket = connect(&self.path, may_wait);
            }
            let Some(connected) = &self.socket else { return true };
            match connected.send(text.as_bytes()) {
                Ok(_) => return true,
                Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => return false,
                // The log daemon was restarted.
                Err(_) => self.socket = None,
            }
        }
        true
    }
}

fn connect(path: &Path, may_wait: bool) -> Option<UnixDatagram> {
    let socket = UnixDatagram::unbound().ok()?;
    socket.connect(path).ok()?;
    socket.set_nonblocking(!may_wait).ok()?;
    Some(socket)
}

/// Writes directly to syslog, for programs that do not need a full logger.
pub struct SyslogLine {
    ident: String,
    facility: Facility,
    syslog: Syslog,
}

impl SyslogLine {
    /// Creates a writer with this program name and facility.
    pub fn new(ident: &str, facility: Facility) -> SyslogLine {
        SyslogLine { ident: ident.to_owned(), facility, syslog: Syslog::new() }
    }

    /// Sends one line. Without a log daemon, it is discarded.
    pub fn send(&self, priority: base::log::Priority, text: &str) {
        // Syslog has nothing below debug.
        let severity = (priority as u8).min(7);
        let text = base::text::escape_line(text);
        self.syslog.send(self.facility, severity, &self.ident, super::wallclock::now(), &text);
    }
}

impl Drop for SyslogLine {
    fn drop(&mut self) {
        self.syslog.flush(super::FLUSH_TIME);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listener(name: &str) -> (PathBuf, UnixDatagram) {
        let path = tempfile::NamedTempFile::with_prefix(name).unwrap().path().to_owned();
        let listener = UnixDatagram::bind(&path).unwrap();
        listener.set_read_timeout(Some(needs::DEADLINE)).unwrap();
        (path, listener)
    }

    fn read(listener: &UnixDatagram) -> String {
        let mut line = [0; 512];
        let length = listener.recv(&mut line).unwrap();
        String::from_utf8_lossy(&line[..length]).into_owned()
    }

    fn send(syslog: &Syslog, text: &str) {
        syslog.send(Facility::DAEMON, 5, "it", super::super::wallclock::now(), text);
    }

    #[test]
    fn a_log_daemon_that_is_behind_gets_every_line_in_order() {
        let (path, listener) = listener("behind");
        let syslog = Syslog::at(&path);
        // Sending far more than the kernel buffers must not block, even without a reader.
        for nth in 0..2000 {
            send(&syslog, &format!("line {nth}."));
        }
        for nth in 0..2000 {
            let line = read(&listener);
            assert!(line.ends_with(&format!(": line {nth}.")), "{line}, not {nth}");
        }
        syslog.flush(needs::DEADLINE);
        send(&syslog, "direct");
        assert!(read(&listener).ends_with(": direct"));
        std::fs::remove_file(path).unwrap();
    }

    #[test]
    fn the_backlog_is_bounded_and_drops_are_reported() {
        let mut backlog = Backlog { lines: VecDeque::new(), dropped: None, sender: None };
        for nth in 0..BACKLOG_MAX + 7 {
            backlog.push("me: ".into(), format!("me: {nth}"));
        }
        assert_eq!(backlog.lines.len(), BACKLOG_MAX);
        assert_eq!(backlog.pop().as_deref(), Some("me: 0"));
        backlog.push("me: ".into(), "me: later".into());
        let end: Vec<&String> = backlog.lines.iter().rev().take(2).collect();
        assert_eq!(end[0], "me: later");
        assert!(end[1].starts_with("me: dropped 7 log line(s) "), "{end:?}");
        backlog.push("me: ".into(), "me: too much".into());
        while !backlog.lines.is_empty() {
            backlog.pop();
        }
        assert!(backlog.pop().unwrap().starts_with("me: dropped 1 log line(s) "));
        assert_eq!(backlog.pop(), None);
    }

    #[test]
    fn lines_are_discarded_without_a_log_daemon() {
        let syslog = Syslog::at("/nonexistent/log");
        send(&syslog, "x");
        syslog.flush(needs::DEADLINE);
        assert!(lock(&syslog.state).backlog.lines.is_empty());
    }
}
