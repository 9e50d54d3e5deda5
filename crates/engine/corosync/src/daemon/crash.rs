//! Writes the flight recorder to disk when the process crashes.
//!
//! Source: `spec/corosync-conf-and-tools.md` §2.3 (signals), §7.
#![allow(unsafe_code)]

use std::ffi::CString;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use qb::log::{Logger, blackbox};

struct Prepared {
    logger: Logger,
    path: PathBuf,
    /// `path` as a C string.
    target: CString,
    /// The symlink `fdata`, which points to the latest dump.
    link: CString,
}

/// Prepared in advance, because a crashing process should not allocate.
static PREPARED: OnceLock<Prepared> = OnceLock::new();

/// Installs the handlers that write the flight recorder to `dir` on a crash.
pub(super) fn prepare(logger: &Logger, dir: &Path) {
    let path = blackbox::file_name(dir);
    let c_string = |path: &Path| CString::new(path.as_os_str().as_bytes()).unwrap_or_default();
    let (target, link) = (c_string(&path), c_string(&dir.join("fdata")));
    if PREPARED.set(Prepared { logger: logger.clone(), path, target, link }).is_err() {
        return;
    }
    std::panic::set_hook(Box::new(|panic| {
        base::crit!(sub: "MAIN", "Internal error (please report this bug): {panic}");
        std::process::abort();
    }));
    for signal in [libc::SIGSEGV, libc::SIGBUS, libc::SIGABRT, libc::SIGFPE, libc::SIGILL] {
        // SAFETY: the handler is a static function of the right type, and an all-zero `sigaction`
        // is valid. With SA_RESETHAND, a second signal terminates the process.
        unsafe {
            let mut action = std::mem::zeroed::<libc::sigaction>();
            action.sa_sigaction = on_fatal_signal as *const () as usize;
            action.sa_flags = libc::SA_RESETHAND | libc::SA_NODEFER | libc::SA_ONSTACK;
            libc::sigaction(signal, &raw const action, std::ptr::null_mut());
        }
    }
}

extern "C" fn on_fatal_signal(signal: libc::c_int) {
    if let Some(prepared) = PREPARED.get()
        && let Some(recorder) = prepared.logger.recorder()
        && recorder.dump(&prepared.path).is_ok()
    {
        // SAFETY: both are NUL-terminated strings with static lifetime.
        unsafe {
            libc::unlink(prepared.link.as_ptr());
            libc::symlink(prepared.target.as_ptr(), prepared.link.as_ptr());
        }
    }
    // SAFETY: the handler was reset when it was called; the default action ends the process.
    unsafe {
        libc::raise(signal);
    }
}
