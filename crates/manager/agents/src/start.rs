//! Sets up the signals, session and user of child processes. Daemons block the signals that they
//! read from a signalfd, and children inherit that mask. A child with SIGTERM blocked could not be
//! stopped.
#![allow(unsafe_code)]

use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

/// Makes the command start with no signal blocked and the default action for SIGPIPE.
pub fn with_default_signals(command: &mut Command) {
    // SAFETY: between fork and exec only sigemptyset, sigprocmask and signal are called, all of
    // them async-signal-safe; the set is a local, initialised by sigemptyset.
    unsafe {
        command.pre_exec(|| {
            let mut set = std::mem::zeroed::<libc::sigset_t>();
            libc::sigemptyset(&mut set);
            if libc::sigprocmask(libc::SIG_SETMASK, &set, std::ptr::null_mut()) != 0 {
                return Err(io::Error::last_os_error());
            }
            libc::signal(libc::SIGPIPE, libc::SIG_DFL);
            Ok(())
        });
    }
}

/// Makes the command start in a new session.
pub fn in_own_session(command: &mut Command) {
    // SAFETY: between fork and exec only setsid is called, which is async-signal-safe.
    unsafe {
        command.pre_exec(|| rustix::process::setsid().map(|_| ()).map_err(io::Error::from));
    }
}

/// Makes the command run as `user`, with that user's supplementary groups.
///
/// # Errors
/// The groups cannot be looked up.
pub fn as_user(command: &mut Command, user: &nix::unistd::User) -> io::Result<()> {
    let name = std::ffi::CString::new(user.name.as_str())?;
    let groups = nix::unistd::getgrouplist(&name, user.gid)?;
    let groups: Vec<libc::gid_t> = groups.into_iter().map(nix::unistd::Gid::as_raw).collect();
    let (uid, gid) = (user.uid.as_raw(), user.gid.as_raw());
    // SAFETY: between fork and exec only setgroups, setgid and setuid are called, which allocate
    // nothing; the list of groups was made before.
    unsafe {
        command.pre_exec(move || {
            let done = libc::setgroups(groups.len(), groups.as_ptr()) == 0
                && libc::setgid(gid) == 0
                && libc::setuid(uid) == 0;
            if done { Ok(()) } else { Err(io::Error::last_os_error()) }
        });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocked_signals_are_not_inherited() {
        // Use a separate thread, because the signal mask is per thread.
        let blocked = std::thread::spawn(|| {
            // SAFETY: as above; this thread ends with the test.
            unsafe {
                let mut set = std::mem::zeroed::<libc::sigset_t>();
                libc::sigemptyset(&mut set);
                libc::sigaddset(&mut set, libc::SIGTERM);
                libc::pthread_sigmask(libc::SIG_BLOCK, &set, std::ptr::null_mut());
            }
            let mut command = Command::new("/bin/grep");
            command.args(["SigBlk", "/proc/self/status"]);
            with_default_signals(&mut command);
            in_own_session(&mut command);
            String::from_utf8(command.output().unwrap().stdout).unwrap()
        });
        assert_eq!(blocked.join().unwrap().trim(), "SigBlk:\t0000000000000000");
    }
}
