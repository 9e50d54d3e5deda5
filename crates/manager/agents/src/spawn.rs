//! Starts agent processes. A daemon starts hundreds per minute, so this prefers `posix_spawn` to
//! `fork`, which would copy the daemon's memory map each time.

use std::collections::BTreeMap;
use std::ffi::{CString, OsString};
use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::process::CommandExt;
use std::process::{Command as StdCommand, Stdio};

use nix::errno::Errno;
use nix::spawn::{PosixSpawnAttr, PosixSpawnFileActions, PosixSpawnFlags, posix_spawnp};
use nix::sys::signal::{SigSet, Signal};
use nix::unistd::Pid;

use crate::call::Command;

/// A process that was started, and our ends of its pipes.
pub(crate) struct Started {
    pub(crate) pid: i32,
    /// Set if the command has input.
    pub(crate) stdin: Option<File>,
    pub(crate) stdout: File,
    pub(crate) stderr: File,
}

/// Starts a command in a process group of its own, with no signal blocked.
pub(crate) fn start(command: &Command) -> io::Result<Started> {
    if command.run_as.is_none() {
        match with_posix_spawn(command) {
            // A script without a `#!` line: the fallback runs it with the shell.
            Err(error) if error.raw_os_error() == Some(Errno::ENOEXEC as i32) => {}
            other => return other,
        }
    }
    with_fork(command)
}

fn with_posix_spawn(command: &Command) -> io::Result<Started> {
    let input = match command.stdin {
        Some(_) => Some(io::pipe()?),
        None => None,
    };
    let dev_null = File::open("/dev/null")?;
    let (stdout, out) = io::pipe()?;
    let (stderr, err) = io::pipe()?;
    let mut files = PosixSpawnFileActions::init()?;
    let stdin = input.as_ref().map_or(dev_null.as_raw_fd(), |(read, _)| read.as_raw_fd());
    for (fd, at) in [(stdin, 0), (out.as_raw_fd(), 1), (err.as_raw_fd(), 2)] {
        files.add_dup2(fd, at)?;
    }
    let mut attributes = PosixSpawnAttr::init()?;
    attributes.set_pgroup(Pid::from_raw(0))?;
    attributes.set_sigmask(&SigSet::empty())?;
    attributes.set_sigdefault(&SigSet::from_iter([Signal::SIGPIPE]))?;
    attributes.set_flags(
        PosixSpawnFlags::POSIX_SPAWN_SETPGROUP
            | PosixSpawnFlags::POSIX_SPAWN_SETSIGMASK
            | PosixSpawnFlags::POSIX_SPAWN_SETSIGDEF,
    )?;
    let program = CString::new(command.program.as_os_str().as_bytes())?;
    let mut args = vec![program.clone()];
    for arg in &command.args {
        args.push(CString::new(arg.as_str())?);
    }
    let mut environment: BTreeMap<OsString, OsString> = std::env::vars_os().collect();
    environment.extend(command.env.iter().map(|(name, value)| (name.into(), value.into())));
    let environment = environment.into_iter().map(|(mut variable, value)| {
        variable.push("=");
        variable.push(value);
        CString::new(variable.into_vec())
    });
    let environment = environment.collect::<Result<Vec<CString>, _>>()?;
    let pid = posix_spawnp(&program, &files, &attributes, &args, &environment)?;
    let file = |end: OwnedFd| File::from(end);
    Ok(Started {
        pid: pid.as_raw(),
        stdin: input.map(|(_, write)| file(write.into())),
        stdout: file(stdout.into()),
        stderr: file(stderr.into()),
    })
}

fn with_fork(command: &Command) -> io::Result<Started> {
    let mut std_command = StdCommand::new(&command.program);
    std_command
        .args(&command.args)
        .envs(command.env.iter().map(|(name, value)| (name, value)))
        .stdin(if command.stdin.is_some() { Stdio::piped() } else { Stdio::null() })
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0);
    crate::start::with_default_signals(&mut std_command);
    if let Some((uid, gid)) = command.run_as {
        std_command.uid(uid).gid(gid);
    }
    let mut child = std_command.spawn()?;
    let no_pipe = || io::Error::from(io::ErrorKind::BrokenPipe);
    Ok(Started {
        pid: i32::try_from(child.id()).map_err(io::Error::other)?,
        stdin: child.stdin.take().map(|end| File::from(OwnedFd::from(end))),
        stdout: File::from(OwnedFd::from(child.stdout.take().ok_or_else(no_pipe)?)),
        stderr: File::from(OwnedFd::from(child.stderr.take().ok_or_else(no_pipe)?)),
    })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::exit_status::Ended;
    use crate::run::command as run;

    #[test]
    fn a_process_starts_in_a_group_of_its_own_with_no_signal_blocked() {
        // Use a separate thread, because the signal mask is per thread.
        let printed = std::thread::spawn(|| {
            SigSet::all().thread_block().unwrap();
            let script = "grep -h -e SigBlk -e SigIgn /proc/self/status; cut -d' ' -f5 /proc/$$/stat; echo $$";
            let mut command = Command::new("/bin/sh", &["-c", script]);
            command.env = vec![("PATH".into(), "/usr/bin:/bin".into())];
            run(&command, needs::DEADLINE).stdout
        });
        let printed = printed.join().unwrap();
        let lines: Vec<&str> = printed.lines().map(str::trim).collect();
        let [blocked, ignored, group, own] = lines[..] else { panic!("{printed}") };
        assert_eq!(blocked, "SigBlk:\t0000000000000000");
        // The C library ignores its internal signals 32 and 33 (bits 31 and 32) until it needs
        // them. Signals ignored by the test's parent, such as a shell running it in the background,
        // stay ignored. SIGPIPE, which this process ignores itself, must be reset.
        let mask = |line: &str| u64::from_str_radix(line.split_once('\t').unwrap().1, 16).unwrap();
        let own_status = std::fs::read_to_string("/proc/self/status").unwrap();
        let ours = mask(own_status.lines().find(|line| line.starts_with("SigIgn")).unwrap());
        let broken_pipe = 1 << (libc::SIGPIPE - 1);
        let inherited = (ours & !broken_pipe) | 0b11 << 31;
        assert_eq!(mask(ignored) & !inherited, 0, "{ignored}, here {ours:x}");
        assert_eq!(group, own);
    }

    #[test]
    fn a_script_without_shebang_runs_in_the_shell() {
        let temporary = tempfile::tempdir().unwrap();
        let path = temporary.path().join("path");
        std::fs::write(&path, "echo \"$1 $colour\"; cat; exit 7\n").unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
        let mut command = Command::new(&path, &["a"]);
        command.env = vec![("colour".into(), "red".into()), ("colour".into(), "blue".into())];
        command.stdin = Some(b"input".to_vec());
        let finished = run(&command, needs::DEADLINE);
        std::fs::remove_file(&path).unwrap();
        assert_eq!((finished.ended, finished.stdout.as_str()), (Ended::Exited(7), "a blue\ninput"));
    }

    #[test]
    fn a_missing_program_is_an_error() {
        let finished = run(&Command::new("/no/such", &[]), needs::DEADLINE);
        let errno = Errno::ENOENT as i32;
        assert_eq!(finished.ended, Ended::StartFailed { path: "/no/such".into(), errno });
    }
}
