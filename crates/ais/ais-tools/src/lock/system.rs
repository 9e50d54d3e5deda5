//! The system calls of `quorate lock` for which no safe wrapper is at hand.
#![allow(unsafe_code)]

use std::io;
use std::os::fd::{AsFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::process::CommandExt;
use std::process::Command;

use qb::mainloop::Signals;
use rustix::process::{Signal, set_parent_process_death_signal};

/// All signals that a process can catch.
pub(super) fn catchable() -> Vec<i32> {
    let standard = (1..=libc::SIGSYS).filter(|it| ![libc::SIGKILL, libc::SIGSTOP].contains(it));
    standard.chain(libc::SIGRTMIN()..=libc::SIGRTMAX()).collect()
}

/// A signal that has arrived.
pub(super) struct Received {
    pub signal: i32,
    /// The terminal has sent it to the whole process group.
    pub is_from_terminal: bool,
}

/// Like [`Signals::read`]. The sender's pid does not identify the terminal, because it is also 0
/// for a process outside of this PID namespace.
pub(super) fn next_signal(signals: &Signals) -> Option<Received> {
    use libc::{SIGINT, SIGQUIT, SIGTSTP, SIGTTIN, SIGTTOU, SIGWINCH, signalfd_siginfo};
    let mut info = [0; size_of::<signalfd_siginfo>()];
    rustix::io::read(signals.as_fd(), &mut info).ok()?;
    let field = |at: usize| info[at..].first_chunk().copied().map(i32::from_ne_bytes);
    let signal = field(std::mem::offset_of!(signalfd_siginfo, ssi_signo))?;
    let is_from_terminal = field(std::mem::offset_of!(signalfd_siginfo, ssi_code))?
        == libc::SI_KERNEL
        && matches!(signal, SIGINT | SIGQUIT | SIGTSTP | SIGTTIN | SIGTTOU | SIGWINCH);
    Some(Received { signal, is_from_terminal })
}

/// Sends any signal, also a real-time one. The process may have ended already.
pub(super) fn send(pid: u32, signal: i32) {
    if let Ok(pid @ 1..) = i32::try_from(pid) {
        // SAFETY: `kill` takes no pointers, and the pid names a single process.
        unsafe { libc::kill(pid, signal) };
    }
}

pub(super) fn restore_default_action(signal: i32) {
    // SAFETY: this installs no handler.
    unsafe { libc::signal(signal, libc::SIG_DFL) };
}

/// The blocked signals of this thread.
#[derive(Clone, Copy)]
pub(super) struct Mask(libc::sigset_t);

impl Mask {
    pub fn current() -> Mask {
        // SAFETY: any bytes are a valid set, and without a new set the call only writes the old.
        unsafe {
            let mut set = std::mem::zeroed();
            libc::pthread_sigmask(libc::SIG_BLOCK, std::ptr::null(), &mut set);
            Mask(set)
        }
    }

    fn apply(&self) {
        // SAFETY: the set is initialized, and the old one is not requested.
        unsafe { libc::pthread_sigmask(libc::SIG_SETMASK, &self.0, std::ptr::null_mut()) };
    }
}

/// Lets a blocked signal end or suspend this process.
pub(super) fn raise(signal: i32) {
    let blocked = Mask::current();
    let mut open = blocked;
    // SAFETY: the set is initialized.
    unsafe { libc::sigdelset(&mut open.0, signal) };
    send(std::process::id(), signal);
    open.apply();
    blocked.apply();
}

/// Makes a command start with the signal mask `mask`, and die with this process. It is then also
/// started by `execvp`, which passes a script without `#!` to the shell.
pub(super) fn prepare(command: &mut Command, mask: Mask) {
    let in_child = move || {
        mask.apply();
        Ok(set_parent_process_death_signal(Some(Signal::KILL))?)
    };
    // SAFETY: the closure makes two system calls, and neither allocates nor locks.
    unsafe { command.pre_exec(in_child) };
}

/// Takes the descriptors above standard error that this process has inherited.
///
/// Call it once, before the process opens any descriptor that it keeps.
pub(super) fn take_inherited() -> io::Result<Vec<OwnedFd>> {
    let entries = std::fs::read_dir("/proc/self/fd")?.flatten();
    let numbers: Vec<RawFd> =
        entries.filter_map(|it| it.file_name().to_str()?.parse().ok()).collect();
    // SAFETY: `F_GETFD` accepts any number. A descriptor for which it returns 0 is open and lacks
    // `FD_CLOEXEC`, which all that this program opens have. So nothing else owns it.
    let take =
        |fd| unsafe { (libc::fcntl(fd, libc::F_GETFD) == 0).then(|| OwnedFd::from_raw_fd(fd)) };
    Ok(numbers.into_iter().filter(|fd| *fd > libc::STDERR_FILENO).filter_map(take).collect())
}
