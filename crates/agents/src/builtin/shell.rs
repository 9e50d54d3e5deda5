//! Runs user commands with `sh -c`, optionally as another user and with a timeout.

use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use base::os_error::with_remedy;
use nix::unistd::User;
use rustix::process::{Pid, Signal, kill_process_group};

/// How a command ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Completion {
    /// The exit status. Death by a signal gives 128 plus the signal number, as in a shell.
    Ended(i32),
    /// The command and its children were killed.
    TimedOut,
}

const POLL_INTERVAL: Duration = Duration::from_millis(10);

pub(super) fn find_user(name: &str) -> Result<User, String> {
    match User::from_name(name) {
        Ok(Some(user)) => Ok(user),
        Ok(None) => Err(format!(
            "user `{name}` does not exist on this node; create it, or fix the parameter `user`"
        )),
        Err(error) => {
            Err(format!("cannot look up the user `{name}`: {error}; test it with `getent passwd`"))
        }
    }
}

fn shell(command: &str, user: Option<&str>) -> Result<Command, String> {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", command]).stdin(Stdio::null());
    crate::start::with_default_signals(&mut shell);
    crate::start::in_own_session(&mut shell);
    if let Some(user) = user {
        let user = find_user(user)?;
        // Switching users requires root, so skip it if we already run as that user.
        if user.uid != nix::unistd::getuid() {
            crate::start::as_user(&mut shell, &user).map_err(|error| {
                format!("cannot run the command as user {}: {error}", user.name)
            })?;
        }
    }
    Ok(shell)
}

/// Runs a command with its output redirected to `output`.
pub(super) fn run(
    command: &str,
    user: Option<&str>,
    timeout: Option<Duration>,
    output: fn() -> Stdio,
) -> Result<Completion, String> {
    let mut shell = shell(command, user)?;
    shell.stdout(output()).stderr(output());
    let mut child = shell
        .spawn()
        .map_err(|error| format!("cannot run `{command}`: {}", with_remedy(&error)))?;
    let Some(timeout) = timeout else {
        let ended = child
            .wait()
            .map_err(|error| format!("cannot wait for `{command}`: {}", with_remedy(&error)))?;
        return Ok(Completion::Ended(status(ended)));
    };
    let begun = Instant::now();
    loop {
        match child.try_wait() {
            Ok(Some(ended)) => return Ok(Completion::Ended(status(ended))),
            Ok(None) if begun.elapsed() < timeout => thread::sleep(POLL_INTERVAL),
            Ok(None) => {
                kill_group(&mut child);
                return Ok(Completion::TimedOut);
            }
            Err(error) => {
                return Err(format!("cannot wait for `{command}`: {}", with_remedy(&error)));
            }
        }
    }
}

/// Runs a command and returns its output.
pub(super) fn output(command: &str, user: Option<&str>) -> Result<String, String> {
    let output = shell(command, user)?
        .output()
        .map_err(|error| format!("cannot run `{command}`: {}", with_remedy(&error)))?;
    Ok(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

fn status(ended: std::process::ExitStatus) -> i32 {
    use std::os::unix::process::ExitStatusExt as _;
    ended.code().unwrap_or_else(|| 128 + ended.signal().unwrap_or(0))
}

/// Kills the command's process group.
fn kill_group(child: &mut Child) {
    if let Some(group) = i32::try_from(child.id()).ok().and_then(Pid::from_raw) {
        let _ = kill_process_group(group, Signal::KILL);
    }
    let _ = child.kill();
    let _ = child.wait();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_exit_or_time_out() {
        let run = |command: &str| run(command, None, Some(Duration::from_millis(500)), Stdio::null);
        assert_eq!(run("exit 3"), Ok(Completion::Ended(3)));
        let begun = Instant::now();
        assert_eq!(run("sleep 20 & sleep 20"), Ok(Completion::TimedOut));
        assert!(begun.elapsed() < Duration::from_secs(10));
        assert_eq!(output("echo a; echo b >&2", None).unwrap(), "a\nb\n");
        assert!(find_user("no-such-user-here").is_err());
    }
}
