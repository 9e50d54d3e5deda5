//! Describes a program, and offers the ways to run it.

use std::ffi::OsStr;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitStatus, Output, Stdio};
use std::time::Duration;

use crate::running::{self, Kill};
use crate::{Cause, Error};

#[derive(Debug)]
#[must_use]
pub struct Program {
    name: String,
    command: Command,
    input: Option<Vec<u8>>,
    stdout: Option<Stdio>,
    stderr: Option<Stdio>,
    kill: Kill,
}

impl Program {
    /// A path, or a name to search in `PATH`.
    pub fn new(name: impl AsRef<OsStr>) -> Program {
        Program::of(name.as_ref(), Command::new(&name))
    }

    /// A command of this executable, in the release of this process.
    pub fn applet(name: &str) -> Program {
        Program::of(name.as_ref(), base::program::command(name))
    }

    pub fn shell(line: &str) -> Program {
        Program::new("/bin/sh").args(["-c", line])
    }

    fn of(name: &OsStr, command: Command) -> Program {
        let name = name.to_string_lossy().into_owned();
        Program { name, command, input: None, stdout: None, stderr: None, kill: Kill::Process }
    }

    pub fn arg(self, arg: impl AsRef<OsStr>) -> Program {
        self.args([arg])
    }

    pub fn args(mut self, args: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Program {
        self.command.args(args);
        self
    }

    pub fn env(mut self, name: impl AsRef<OsStr>, value: impl AsRef<OsStr>) -> Program {
        self.command.env(name, value);
        self
    }

    pub fn env_remove(mut self, name: impl AsRef<OsStr>) -> Program {
        self.command.env_remove(name);
        self
    }

    pub fn current_dir(mut self, folder: impl AsRef<Path>) -> Program {
        self.command.current_dir(folder);
        self
    }

    /// The standard input, which the program need not read.
    pub fn input(self, bytes: impl AsRef<[u8]>) -> Program {
        Program { input: Some(bytes.as_ref().to_vec()), ..self }
    }

    /// Redirects the standard output, which is then not captured.
    pub fn stdout(self, to: impl Into<Stdio>) -> Program {
        Program { stdout: Some(to.into()), ..self }
    }

    /// Redirects the standard error, which is then not captured.
    pub fn stderr(self, to: impl Into<Stdio>) -> Program {
        Program { stderr: Some(to.into()), ..self }
    }

    /// Makes the limit kill the program's children, too. In a process group of its own, the program
    /// cannot ask for a password, and Ctrl-C does not reach it.
    pub fn own_group(mut self) -> Program {
        self.command.process_group(0);
        Program { kill: Kill::Group, ..self }
    }

    /// Runs it without supplementary groups. That needs root.
    pub fn user(mut self, uid: u32, gid: u32) -> Program {
        self.command.uid(uid).gid(gid);
        self
    }

    /// Captures the output until the program exits, and kills the program at the limit.
    pub fn output(self, limit: Duration) -> Result<Output, Error> {
        self.run(Stdio::null(), Stdio::piped, limit)
    }

    /// The standard output of a program that must succeed.
    pub fn text(self, limit: Duration) -> Result<String, Error> {
        let program = self.name.clone();
        let Output { status, stdout, stderr } = self.output(limit)?;
        if status.success() {
            return Ok(String::from_utf8_lossy(&stdout).into_owned());
        }
        let stderr = String::from_utf8_lossy(&stderr).into_owned();
        Err(Error { program, cause: Cause::Failed { status, stderr } })
    }

    /// Like [`Program::output`], but the program prints where this process prints.
    pub fn status(self, limit: Duration) -> Result<ExitStatus, Error> {
        Ok(self.run(Stdio::null(), Stdio::inherit, limit)?.status)
    }

    /// Gives the terminal to a program that the user ends, such as an editor. It has no limit.
    pub fn interactive(self) -> Result<ExitStatus, Error> {
        Ok(self.run(Stdio::inherit(), Stdio::inherit, Duration::MAX)?.status)
    }

    fn run(self, stdin: Stdio, outputs: fn() -> Stdio, limit: Duration) -> Result<Output, Error> {
        let Program { name, mut command, input, stdout, stderr, kill } = self;
        command.stdin(stdin);
        command.stdout(stdout.unwrap_or_else(outputs)).stderr(stderr.unwrap_or_else(outputs));
        running::run(command, input.as_deref(), limit, kill)
            .map_err(|cause| Error { program: name, cause })
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, pipe};

    use needs::DEADLINE;

    use super::*;

    #[test]
    fn both_outputs_and_the_status_are_captured() {
        let program = Program::shell("cat; echo $A; echo err >&2; exit 7").env("A", "out");
        let Output { status, stdout, stderr } = program.output(Duration::MAX).unwrap();
        assert_eq!((status.code(), stdout, stderr), (Some(7), "out\n".into(), "err\n".into()));
    }

    #[test]
    fn errors_name_the_program_and_the_cause() {
        let why = |line| Program::shell(line).text(DEADLINE).unwrap_err().to_string();
        assert_eq!(why("printf '\\na\\nb\\n' >&2; false"), "/bin/sh failed: a");
        assert_eq!(why("exit 3"), "/bin/sh failed: exit status: 3");
        let missing = Program::new("/no/such").output(DEADLINE).unwrap_err();
        assert!(missing.is_missing() && missing.to_string().starts_with("cannot run /no/such: "));
    }

    #[test]
    fn input_may_be_empty_larger_than_a_pipe_or_ignored() {
        for text in [String::new(), "x".repeat(3 << 20)] {
            assert!(Program::new("cat").input(&text).text(DEADLINE).unwrap() == text);
            assert!(Program::new("true").input(&text).status(DEADLINE).unwrap().success());
        }
    }

    #[test]
    fn the_limit_ends_silent_and_flooding_programs() {
        for line in ["exec sleep 600", "exec sleep 600 >&- 2>&-", "exec yes"] {
            let error = Program::shell(line).output(Duration::from_millis(50)).unwrap_err();
            assert_eq!(error.to_string(), "/bin/sh failed: it did not finish within 0.05 s");
        }
    }

    #[test]
    fn the_limit_ends_a_whole_group() {
        let (mut reader, writer) = pipe().unwrap();
        let program = Program::shell("(sleep 60; echo survived) & wait").own_group().stdout(writer);
        assert!(program.status(Duration::from_millis(200)).is_err());
        assert_eq!(reader.read(&mut [0]).unwrap(), 0);
    }

    #[test]
    fn a_daemon_that_keeps_the_pipe_open_does_not_delay_the_result() {
        let pid = Program::shell("sleep 600 & echo $!").text(DEADLINE).unwrap();
        Program::shell(&format!("kill {pid}")).text(DEADLINE).unwrap();
    }
}
