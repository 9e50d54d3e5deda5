//! Checks a password in a child process, `pacemaker-based check-login`.
//!
//! User name and password are passed on standard input to keep them out of the process list. The
//! exit status is the result, and standard error has the reason. The child isolates the daemon from
//! PAM modules that block, crash or leak. It is killed if it times out.

use std::io::{self, Read, Write};
use std::process::{Child, Stdio};

use pacemaker_client::remote::pam::{self, PamError};
use qb::mainloop::{ChildExit, ChildWatch};
use rustix::process::Signal;

use super::sessions::AuthResult;

/// The argument that selects this mode.
pub const SUBCOMMAND: &str = "check-login";
/// Larger than any user name plus password.
const INPUT_MAX: u64 = 8192;
const EXIT_REJECTED: i32 = 1;
const EXIT_UNAVAILABLE: i32 = 2;

/// The child's entry point.
pub fn main() -> i32 {
    let mut input = String::new();
    if io::stdin().lock().take(INPUT_MAX).read_to_string(&mut input).is_err() {
        return EXIT_UNAVAILABLE;
    }
    let Some((user, password)) = input.split_once('\0') else { return EXIT_UNAVAILABLE };
    let service = std::env::var("CIB_pam_service").ok().filter(|name| !name.is_empty());
    match pam::check(service.as_deref().unwrap_or("login"), user, password) {
        Ok(()) => 0,
        Err(error) => {
            eprintln!("{error}");
            if matches!(error, PamError::Unavailable(_)) { EXIT_UNAVAILABLE } else { EXIT_REJECTED }
        }
    }
}

/// A running check. Dropping it kills the child.
#[derive(Debug)]
pub struct Check {
    child: Child,
    watch: ChildWatch,
    done: bool,
}

impl Check {
    /// Spawns the child.
    ///
    /// # Errors
    /// The process cannot be created.
    pub fn start(user: &str, password: &str) -> io::Result<Check> {
        let mut command = base::program::command("pacemaker-based");
        command.arg(SUBCOMMAND).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
        agents::start::with_default_signals(&mut command);
        let mut child = command.spawn()?;
        let watch = match ChildWatch::new(child.id()) {
            Ok(watch) => watch,
            Err(error) => {
                // Without a descriptor we could not detect its exit.
                child.kill()?;
                child.wait()?;
                return Err(error);
            }
        };
        let mut check = Check { child, watch, done: false };
        if let Some(mut stdin) = check.child.stdin.take() {
            // This cannot block: the pipe buffer is larger than any login.
            stdin.write_all(&[user.as_bytes(), b"\0", password.as_bytes()].concat())?;
        }
        Ok(check)
    }

    /// The descriptor that becomes readable when the child exits.
    pub fn watch(&self) -> &ChildWatch {
        &self.watch
    }

    /// The result and the error text; `None` while the child runs.
    pub fn auth_result(&mut self) -> Option<(AuthResult, String)> {
        let exit = match self.watch.try_reap() {
            Ok(None) => return None,
            Ok(Some(exit)) => exit,
            Err(error) => {
                self.done = true;
                return Some((AuthResult::Unavailable, error.to_string()));
            }
        };
        self.done = true;
        let mut reason = Vec::new();
        if let Some(stderr) = self.child.stderr.take() {
            // The child has exited, so its output is in the pipe. Do not wait for EOF: processes
            // spawned by a PAM module may hold the pipe open.
            let mut buffer = [0; 512];
            if rustix::io::ioctl_fionread(&stderr).is_ok_and(|n| n > 0)
                && let Ok(n) = rustix::io::read(&stderr, &mut buffer)
            {
                reason.extend_from_slice(buffer.get(..n).unwrap_or(&[]));
            }
        }
        let reason = String::from_utf8_lossy(&reason).trim().to_owned();
        let auth_result = match exit {
            ChildExit::Code(0) => AuthResult::Accepted,
            ChildExit::Code(EXIT_REJECTED) => AuthResult::Rejected,
            ChildExit::Code(_) | ChildExit::Signal(_) => AuthResult::Unavailable,
        };
        Some((auth_result, reason))
    }
}

impl Drop for Check {
    fn drop(&mut self) {
        if !self.done {
            // Errors only mean that it has already exited.
            let _ = self.watch.kill(Signal::KILL);
            let _ = self.child.wait();
        }
    }
}
