//! Namespaces: the sandbox that holds a whole lab, and the hosts in it.
//!
//! A lab's processes, mounts, links and files all belong to one set of namespaces, whose PID 1 is
//! the director (the process that controls the lab). When it exits for any reason, the kernel
//! removes everything else.
//!
//! Only the *child* of a process can become PID 1 of a new namespace, so each step re-executes this
//! program with another subcommand. `lab-sandbox` creates the namespaces and starts the director.
//! `lab-host` creates a host's namespaces and starts its `lab-init`. `lab-exec` runs a command in a
//! host.
#![allow(unsafe_code)]

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};

use base::paths;
use fs_err as fs;
use rustix::process::{Pid, PidfdFlags, Signal, getgid, getuid, pidfd_open};
use rustix::thread::{ThreadNameSpaceType, UnshareFlags, move_into_thread_name_spaces};

/// Builds a command that re-executes this program with a subcommand.
pub fn reexec(word: &str) -> Command {
    let mut command = base::program::command("quorate");
    command.arg(word);
    command
}

/// Moves the calling process into new namespaces. A new PID namespace applies only to its children.
fn unshare(flags: UnshareFlags) -> io::Result<()> {
    // SAFETY: only `UnshareFlags::FILES` can break descriptors that threads share; it is never
    // among the flags of this module.
    unsafe { rustix::thread::unshare_unsafe(flags) }.map_err(io::Error::from)
}

/// In `lab-sandbox`: creates the sandbox's namespaces, starts `lab-director` in them with the
/// arguments `director`, and waits for it.
pub fn hold(director: &[String]) -> io::Result<ExitStatus> {
    isolate()?;
    let mut command = reexec("lab-director");
    command.args(director);
    let mut child = spawn_attached(&mut command)?;
    child.wait()
}

/// Returns why a sandbox cannot be created, or `None` if it can.
pub fn unavailable_reason() -> io::Result<Option<String>> {
    // With `probe`, the director performs the first privileged steps and exits.
    let output = reexec("lab-sandbox").args(["probe", "-", "end"]).stdin(Stdio::null()).output()?;
    let text = String::from_utf8_lossy(&output.stderr);
    let why = text.lines().next().unwrap_or("no reason was given");
    // Strip the subcommand's name.
    let why = why.split_once(": ").map_or(why, |(_, why)| why);
    let why = base::text::strerror(&why);
    Ok((!output.status.success()).then(|| why.to_owned()))
}

/// Puts this process's children into namespaces of their own. Without root a user namespace comes
/// first, in which we are root.
fn isolate() -> io::Result<()> {
    let (uid, gid) = (getuid().as_raw(), getgid().as_raw());
    let mut flags = UnshareFlags::NEWNS
        | UnshareFlags::NEWNET
        | UnshareFlags::NEWPID
        | UnshareFlags::NEWUTS
        | UnshareFlags::NEWIPC;
    if uid != 0 {
        unshare(UnshareFlags::NEWUSER).map_err(|error| match error.raw_os_error() {
            Some(libc::ENOSPC) => {
                io::Error::other("the limit sysctl user.max_user_namespaces is reached")
            }
            _ => error,
        })?;
        fs::write("/proc/self/setgroups", "deny")?;
        fs::write("/proc/self/uid_map", format!("0 {uid} 1"))?;
        fs::write("/proc/self/gid_map", format!("0 {gid} 1"))?;
    } else {
        flags |= UnshareFlags::NEWCGROUP;
    }
    unshare(flags)
}

/// Starts a process that is killed when this one exits, so that a sandbox cannot outlive its
/// creator.
pub(crate) fn spawn_attached(command: &mut Command) -> io::Result<Child> {
    // SAFETY: the closure only makes one system call, which is safe between fork and exec.
    unsafe {
        command.pre_exec(|| {
            rustix::process::set_parent_process_death_signal(Some(Signal::KILL))
                .map_err(io::Error::from)
        });
    }
    command.spawn()
}

/// Starts a process that may outlive this one.
pub fn spawn_detached(command: &mut Command) -> io::Result<Child> {
    command.process_group(0).spawn()
}

/// In `lab-host`: creates a host's namespaces, starts `lab-init` in them, and prints its PID as the
/// director sees it.
pub fn make_host(args: &[String]) -> io::Result<()> {
    unshare(
        UnshareFlags::NEWNS
            | UnshareFlags::NEWNET
            | UnshareFlags::NEWPID
            | UnshareFlags::NEWUTS
            | UnshareFlags::NEWIPC,
    )?;
    let child = reexec("lab-init").args(args).spawn()?;
    println!("{}", child.id());
    Ok(())
}

/// Runs `work` in a thread that has entered the network namespace of a process.
pub fn in_network_of<T: Send>(
    pid: u32,
    work: impl FnOnce() -> io::Result<T> + Send,
) -> io::Result<T> {
    std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            move_into_thread_name_spaces(pidfd(pid)?.as_fd(), ThreadNameSpaceType::NETWORK)?;
            work()
        });
        thread.join().unwrap_or_else(|_| {
            Err(io::Error::other("a lab thread panicked; please report this bug"))
        })
    })
}

/// Opens a process handle that is safe against PID reuse.
pub fn pidfd(pid: u32) -> io::Result<OwnedFd> {
    let pid = i32::try_from(pid).ok().and_then(Pid::from_raw);
    let pid = pid.ok_or_else(|| io::Error::other("invalid process ID"))?;
    Ok(pidfd_open(pid, PidfdFlags::empty())?)
}

/// In `lab-exec`: enters all namespaces of process `pid` and runs the command there.
pub fn enter(pid: u32, command: &[String]) -> io::Result<ExitStatus> {
    let Some((program, args)) = command.split_first() else {
        return Err(io::Error::other("expected a command"));
    };
    let here = |name: &str| {
        let link = |who: &str| fs::read_link(format!("/proc/{who}/ns/{name}")).ok();
        link("self") == link(&pid.to_string())
    };
    if here("mnt") {
        // Plain hosts and their client have no namespaces to enter.
        let environment = environment_of(pid).unwrap_or_default();
        return command_in(environment, program).args(args).status();
    }
    let process = pidfd(pid)?;
    let all = ThreadNameSpaceType::MOUNT
        | ThreadNameSpaceType::NETWORK
        | ThreadNameSpaceType::HOST_NAME_AND_NIS_DOMAIN_NAME
        | ThreadNameSpaceType::INTER_PROCESS_COMMUNICATION
        | ThreadNameSpaceType::PROCESS_ID;
    // To enter a rootless sandbox from outside, join its user namespace first.
    if !here("user") {
        move_into_thread_name_spaces(process.as_fd(), ThreadNameSpaceType::USER)?;
    }
    move_into_thread_name_spaces(process.as_fd(), all)?;
    std::env::set_current_dir("/")?;
    let mut child = Command::new(program).args(args).spawn()?;
    child.wait()
}

/// The environment of a plain host's first process. `None` if `pid` does not belong to a plain host
/// (a host without namespaces).
fn environment_of(pid: u32) -> Option<Vec<(String, String)>> {
    let environ = fs::read(format!("/proc/{pid}/environ")).ok()?;
    let all: Vec<(String, String)> = environ
        .split(|byte| *byte == 0)
        .filter_map(|entry| std::str::from_utf8(entry).ok()?.split_once('='))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect();
    all.iter().any(|(name, _)| name == paths::ROOT_VARIABLE).then_some(all)
}

/// Builds a command that runs with a plain host's environment and in its directory.
fn command_in(environment: Vec<(String, String)>, program: &str) -> Command {
    let mut command = Command::new(program);
    let root = environment.iter().find(|(name, _)| name == paths::ROOT_VARIABLE);
    if let Some((_, root)) = root {
        command.current_dir(root);
    }
    command.envs(environment);
    command
}

/// Reaps exited children, as PID 1 of a namespace must. With `block`, it waits for one child;
/// otherwise it reaps all that have exited. Returns false if there are no children.
pub fn reap(block: bool) -> bool {
    use rustix::process::{WaitOptions, wait};
    let options = if block { WaitOptions::empty() } else { WaitOptions::NOHANG };
    loop {
        match wait(options) {
            Ok(Some(_)) if !block => {}
            Ok(Some(_)) => return true,
            Ok(None) => return true,
            Err(rustix::io::Errno::INTR) => {}
            Err(_) => return false,
        }
    }
}

/// Whether a path is a directory.
pub fn is_dir(path: impl AsRef<Path>) -> bool {
    path.as_ref().is_dir()
}
