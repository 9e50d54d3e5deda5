//! Prompts for a password on the terminal, with echo disabled.
//!
//! Source: `spec/cli-pacemaker.md` §4 (`CIB_passwd`).

use std::io::{self, BufRead, IsTerminal, Write};

use pacemaker_client::cib::remote::Password;
use rustix::termios::{self, LocalModes, OptionalActions, Termios};

/// The maximum number of bytes read for a password.
const LEN_MAX: u64 = 1023;

/// Disables terminal echo until dropped.
struct EchoGuard {
    before: Termios,
}

impl EchoGuard {
    fn new() -> io::Result<EchoGuard> {
        let before = termios::tcgetattr(io::stdin())?;
        let mut quiet = before.clone();
        quiet.local_modes.remove(LocalModes::ECHO);
        termios::tcsetattr(io::stdin(), OptionalActions::Flush, &quiet)?;
        Ok(EchoGuard { before })
    }
}

impl Drop for EchoGuard {
    fn drop(&mut self) {
        // If the terminal has been closed, nothing needs restoring.
        let _ = termios::tcsetattr(io::stdin(), OptionalActions::Flush, &self.before);
    }
}

/// Returns `None` if stdin is not a terminal or nothing was typed.
pub fn ask() -> Option<Password> {
    ask_for("Password")
}

/// Like [`ask`], with this prompt.
pub fn ask_for(prompt: &str) -> Option<Password> {
    if !io::stdin().is_terminal() {
        return None;
    }
    let quiet = EchoGuard::new().ok()?;
    eprint!("{prompt}: ");
    io::stderr().flush().ok()?;
    let mut line = String::new();
    let read = io::Read::take(io::stdin().lock(), LEN_MAX).read_line(&mut line);
    drop(quiet);
    eprintln!();
    read.ok()?;
    let text = line.trim_end_matches(['\r', '\n']);
    (!text.is_empty()).then(|| Password::new(text))
}
