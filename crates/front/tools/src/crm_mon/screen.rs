//! The continuous display, redrawn after a CIB change, a key press or the refresh interval.
//!
//! [`Terminal`] takes over the screen and restores it on exit. The main loop waits for keys,
//! signals, notifications and timeouts. Source: `spec/cli-pacemaker.md` §6.10.

use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::time::{Duration, Instant};

use admin::source::CibLocation;
use base::CrmExit;
use base::options::Parsed;
use cib::ResultCode;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::Signal;
use rustix::termios::{self, OptionalActions, Termios};
use status::{Show, text};

use super::keys;
use super::watch::Watch;
use crate::output::{Fail, print, print_best_effort};

/// Changes arrive in bursts, so wait this long before redrawing.
const REDRAW_DELAY: Duration = Duration::from_millis(250);
pub(super) const RECONNECT_DELAY: Duration = Duration::from_secs(2);

/// Switches to the alternate screen with unbuffered input and no echo, until dropped.
struct Terminal {
    /// The settings to restore.
    before: Termios,
}

impl Terminal {
    fn take() -> Result<Terminal, ResultCode> {
        let stdin = rustix::stdio::stdin();
        let before = termios::tcgetattr(stdin)
            .map_err(|error| ResultCode::from_standard(error.raw_os_error()))?;
        let mut raw = before.clone();
        raw.local_modes.remove(termios::LocalModes::ICANON | termios::LocalModes::ECHO);
        termios::tcsetattr(stdin, OptionalActions::Now, &raw)
            .map_err(|error| ResultCode::from_standard(error.raw_os_error()))?;
        // Enter the alternate screen and hide the cursor.
        print_best_effort("\x1b[?1049h\x1b[?25l");
        Ok(Terminal { before })
    }

    /// Draws as much of the text as fits, wrapping long lines.
    fn draw(&self, text: &str) -> io::Result<()> {
        let (columns, rows) = match termios::tcgetwinsize(rustix::stdio::stdout()) {
            Ok(size) if size.ws_row > 0 && size.ws_col > 0 => {
                (usize::from(size.ws_col), usize::from(size.ws_row))
            }
            _ => (80, 24),
        };
        // `H` moves to the top left; `K` and `J` erase to the end of the line and of the screen.
        let mut out = String::from("\x1b[H");
        for (at, line) in wrap_lines(text, columns).take(rows).enumerate() {
            if at > 0 {
                out.push_str("\r\n");
            }
            out.push_str(&line);
            // On a full line, erasing to the end would remove the last character.
            if line.chars().count() < columns {
                out.push_str("\x1b[K");
            }
        }
        out.push_str("\x1b[J");
        print(&out)
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        // Show the cursor and leave the alternate screen.
        // If the terminal has been closed, nothing needs restoring.
        let _ = print("\x1b[?25h\x1b[?1049l");
        let _ = termios::tcsetattr(rustix::stdio::stdin(), OptionalActions::Now, &self.before);
    }
}

/// Wraps a text at the window width.
fn wrap_lines(text: &str, columns: usize) -> impl Iterator<Item = String> {
    text.lines().flat_map(move |line| {
        let line: Vec<char> = expand_tabs(line).chars().collect();
        let parts: Vec<String> = line.chunks(columns.max(1)).map(String::from_iter).collect();
        if parts.is_empty() { vec![String::new()] } else { parts }
    })
}

/// Expands tabs to spaces, so that the line's width can be counted.
fn expand_tabs(line: &str) -> String {
    let mut out = String::new();
    let mut column = 0;
    for c in line.chars() {
        if c == '\t' {
            let blanks = 8 - column % 8;
            out.extend(std::iter::repeat_n(' ', blanks));
            column += blanks;
        } else {
            out.push(c);
            column += 1;
        }
    }
    out
}

/// The connection to the cluster, or a message to display while disconnected.
pub(super) enum Connection {
    Disconnected(String),
    Connected(Box<Watch>),
}

pub(super) fn connect(location: &CibLocation) -> Connection {
    match Watch::open(location) {
        Ok(watch) => Connection::Connected(Box::new(watch)),
        Err(ResultCode::ENOTCONN | ResultCode::ECONNREFUSED) => Connection::Disconnected(
            "Waiting until cluster is available on this node ...".to_owned(),
        ),
        Err(rc) => Connection::Disconnected(format!("Reconnecting... ({rc})")),
    }
}

/// Waits for input or the timeout. Returns, for each descriptor, whether it is ready.
pub(super) fn wait(fds: &[BorrowedFd<'_>], timeout: Duration) -> Vec<bool> {
    let mut polled: Vec<PollFd<'_>> = fds.iter().map(|fd| PollFd::new(fd, PollFlags::IN)).collect();
    let timeout = Timespec {
        tv_sec: i64::try_from(timeout.as_secs()).unwrap_or(i64::MAX),
        tv_nsec: i64::from(timeout.subsec_nanos()),
    };
    // Treat an interrupted poll like an early timeout.
    let count = poll(&mut polled, Some(&timeout)).unwrap_or(0);
    polled.iter().map(|fd| count > 0 && !fd.revents().is_empty()).collect()
}

/// Shows the status until a signal arrives or `q` is pressed. In console mode, it redraws in place
/// and handles keys; otherwise it prints each update after the previous one.
pub(super) fn run(
    location: &CibLocation,
    parsed: &Parsed,
    mut show: Show,
    interval: Duration,
    console: bool,
) -> Result<CrmExit, Fail> {
    let wanted =
        [Signal::INT, Signal::TERM, Signal::HUP, Signal::WINCH, Signal::QUIT].map(Signal::as_raw);
    let signals = super::watch::signals(&wanted)?;
    let terminal = match console && termios::isatty(rustix::stdio::stdin()) {
        true => Some(Terminal::take().map_err(|rc| {
            Fail::new(
                rc.exit(),
                format!(
                    "cannot set up the terminal: {rc}; use --one-shot or --output-as=text instead"
                ),
            )
        })?),
        false => None,
    };
    let mut connection = connect(location);
    let mut help = false;
    let mut next_poll = Instant::now() + interval;
    loop {
        match draw(parsed, &mut connection, &mut show, terminal.as_ref(), help) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(CrmExit::Ok),
            Err(error) => {
                return Err(Fail::new(CrmExit::Ioerr, format!("could not write output: {error}")));
            }
        }
        let drawn = Instant::now();
        let mut stale = false;
        loop {
            let until = match connection {
                Connection::Disconnected(_) => drawn + RECONNECT_DELAY,
                Connection::Connected(..) => next_poll,
            };
            let left = until.saturating_duration_since(Instant::now());
            let cluster = match &mut connection {
                Connection::Connected(watch) => watch.fds(),
                Connection::Disconnected(_) => Vec::new(),
            };
            let stdin = rustix::stdio::stdin();
            let mut fds = vec![signals.as_fd()];
            fds.extend(terminal.as_ref().map(|_| stdin));
            let (has_keys, n_cluster) = (terminal.is_some(), cluster.len());
            fds.extend(cluster);
            let ready = wait(&fds, left);
            if ready.first() == Some(&true)
                && let Some((number, _)) = signals.read()
            {
                if number == Signal::WINCH.as_raw() {
                    break;
                }
                return Ok(CrmExit::Ok);
            }
            if has_keys && ready.get(1) == Some(&true) {
                let mut byte = [0u8; 1];
                match rustix::io::read(stdin, &mut byte) {
                    Ok(1) => {}
                    // The terminal was closed.
                    _ => return Ok(CrmExit::Ok),
                }
                match keys::press(char::from(byte[0]), &mut show, &mut help) {
                    keys::KeyAction::Quit => return Ok(CrmExit::Ok),
                    keys::KeyAction::Redraw => {
                        stale = !help;
                        break;
                    }
                }
            }
            if ready.iter().rev().take(n_cluster).any(|ready| *ready) {
                // Wait for the rest of the burst, then redraw once. A signal ends the wait.
                wait(&[signals.as_fd()], REDRAW_DELAY);
                stale = true;
                break;
            }
            if Instant::now() >= until {
                stale = true;
                break;
            }
        }
        let due = Instant::now() >= next_poll;
        if due {
            next_poll = Instant::now() + interval;
        }
        if stale {
            connection = refresh_or_reconnect(location, connection, due);
        }
    }
}

/// Refreshes the state, or tries to reconnect if disconnected. `due` means that the refresh
/// interval has elapsed; see [`Watch::refresh`].
pub(super) fn refresh_or_reconnect(
    location: &CibLocation,
    connection: Connection,
    due: bool,
) -> Connection {
    let Connection::Connected(mut watch) = connection else { return connect(location) };
    match watch.drain_events(|_, _| {}).and_then(|()| watch.refresh(due)) {
        Ok(()) => Connection::Connected(watch),
        Err(_) => Connection::Disconnected("Reconnecting...".to_owned()),
    }
}

fn draw(
    parsed: &Parsed,
    connection: &mut Connection,
    show: &mut Show,
    terminal: Option<&Terminal>,
    help: bool,
) -> io::Result<()> {
    let page = match connection {
        _ if help => keys::help(show),
        Connection::Disconnected(why) => format!("{why}\n"),
        Connection::Connected(watch) => {
            super::restrict(parsed, &watch.view, show);
            text::render(&watch.view.blocks(show))
        }
    };
    match terminal {
        Some(terminal) => terminal.draw(&page),
        None => print(&page),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn tabs_reach_the_next_eighth_column() {
        assert_eq!(super::expand_tabs("a\tb"), "a       b");
        assert_eq!(super::expand_tabs("12345678\tx"), "12345678        x");
    }

    #[test]
    fn long_lines_are_folded() {
        let lines: Vec<String> = super::wrap_lines("abcdefg\n\nxyz\n1234\n", 3).collect();
        assert_eq!(lines, ["abc", "def", "g", "", "xyz", "123", "4"]);
        assert_eq!(super::wrap_lines("ab", 0).count(), 2);
    }
}
