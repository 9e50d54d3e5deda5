//! Process setup: daemonising, scheduling, memory and systemd notification.
//!
//! Source: `spec/corosync-conf-and-tools.md` §2, §2.3, §3.5.
#![allow(unsafe_code)]

use std::fs;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use super::command_line::Scheduling;
use crate::cmap::Map;
use base::text::strerror;

/// Forks. The parent exits with status 0, and the child starts a new session.
pub(crate) fn go_to_background() -> io::Result<()> {
    base::log::flush();
    // SAFETY: the child can continue normally, because no other thread holds a lock. Usually only
    // one thread exists. If the syslog daemon is stuck, the log's writer thread is still waiting
    // for the syslog socket after `flush`, and it holds no lock while it waits.
    match unsafe { libc::fork() } {
        -1 => return Err(io::Error::last_os_error()),
        0 => {}
        _ => std::process::exit(0),
    }
    rustix::process::setsid()?;
    let null = fs::OpenOptions::new().read(true).write(true).open("/dev/null")?;
    rustix::stdio::dup2_stdin(&null)?;
    rustix::stdio::dup2_stdout(&null)?;
    rustix::stdio::dup2_stderr(&null)?;
    Ok(())
}

/// Applies real-time scheduling or a nice value from the command line and `system {}`.
pub(super) fn set_scheduling(wanted: Option<&Scheduling>, map: &Map) -> Result<(), String> {
    let text = |key: &str| map.get_text(&format!("system.{key}"));
    let cgroup = text("move_to_root_cgroup").unwrap_or_else(|| "auto".into());
    if cgroup == "yes" {
        move_to_root_cgroup();
    }
    let nice = match wanted {
        Some(Scheduling::Nice(value)) => Some(value.clone()),
        _ => text("priority"),
    };
    let real_time = match wanted {
        Some(Scheduling::RealTime) => true,
        Some(Scheduling::Normal | Scheduling::Nice(_)) => false,
        None => text("sched_rr").as_deref() != Some("no"),
    };
    if real_time {
        let mut result = round_robin();
        if result.is_err() && cgroup == "auto" {
            move_to_root_cgroup();
            result = round_robin();
        }
        if let Err((priority, error)) = result {
            base::warning!(
                sub: "MAIN",
                "Could not set SCHED_RR at priority {priority}: {} ({})",
                strerror(&error), error.raw_os_error().unwrap_or(0)
            );
            set_nice(i32::MIN);
        }
        return Ok(());
    }
    match nice.as_deref() {
        None => {}
        Some("max") => set_nice(i32::MIN),
        Some("min") => set_nice(i32::MAX),
        Some(word) => match word.parse() {
            Ok(value) => set_nice(value),
            Err(_) => return Err(format!("Priority value {word} is invalid")),
        },
    }
    Ok(())
}

/// Switches to SCHED_RR at the highest priority. The error includes that priority.
fn round_robin() -> Result<(), (i32, io::Error)> {
    // SAFETY: both calls only read their arguments.
    unsafe {
        let priority = libc::sched_get_priority_max(libc::SCHED_RR);
        let mut param = std::mem::zeroed::<libc::sched_param>();
        param.sched_priority = priority;
        if libc::sched_setscheduler(0, libc::SCHED_RR, &param) == 0 {
            Ok(())
        } else {
            Err((priority, io::Error::last_os_error()))
        }
    }
}

pub(super) fn is_real_time() -> bool {
    // SAFETY: the call takes no pointers.
    matches!(unsafe { libc::sched_getscheduler(0) }, libc::SCHED_RR | libc::SCHED_FIFO)
}

/// Resets a child to normal scheduling; only the ring needs real-time priority.
pub(super) fn reset_scheduling(child: u32) {
    let Ok(child) = libc::pid_t::try_from(child) else { return };
    // SAFETY: the call only reads its arguments, and this policy requires an all-zero parameter.
    let done = unsafe {
        let param = std::mem::zeroed::<libc::sched_param>();
        libc::sched_setscheduler(child, libc::SCHED_OTHER, &param)
    };
    if done < 0 {
        let error = io::Error::last_os_error();
        base::debug!(sub: "MAIN", "Can't reset a script's scheduling policy: {}", strerror(&error));
    }
}

fn set_nice(value: i32) {
    if let Err(error) = rustix::process::setpriority_process(None, value) {
        let error = io::Error::from(error);
        base::warning!(
            sub: "MAIN",
            "Could not set priority {value}: {} ({})",
            strerror(&error), error.raw_os_error().unwrap_or(0)
        );
    }
}

fn move_to_root_cgroup() {
    if base::paths::is_relocated() {
        // The environment variable `QUORATE_ROOT` moves a node's files into a folder, so that the
        // nodes of a test cluster can share this host. Each must keep all its processes in the
        // cgroup that it was started in.
        return;
    }
    let root = Path::new("/sys/fs/cgroup");
    let file = if root.join("cpu/cpu.rt_runtime_us").exists() {
        root.join("cpu/tasks")
    } else if root.join("cgroup.procs").exists() {
        root.join("cgroup.procs")
    } else {
        return;
    };
    match fs::OpenOptions::new().write(true).open(&file) {
        Ok(mut file) => {
            if io::Write::write_all(&mut file, format!("{}\n", std::process::id()).as_bytes())
                .is_err()
            {
                base::warning!(sub: "MAIN", "Can't write corosync pid into cgroups tasks file");
            }
        }
        Err(_) => base::warning!(sub: "MAIN", "Can't open cgroups tasks file for writing"),
    }
}

/// Locks the process in memory, because a page fault can cause a token timeout. Pages are locked
/// when they are first touched, so that untouched buffers cost nothing. Returns whether it
/// succeeded.
pub(super) fn lock_memory() -> bool {
    let unlimited = rustix::process::Rlimit { current: None, maximum: None };
    if let Err(error) = rustix::process::setrlimit(rustix::process::Resource::Memlock, unlimited) {
        if lock_beyond_limit() {
            return true;
        }
        let error = io::Error::from(error);
        base::warning!(
            sub: "MAIN",
            "Could not increase RLIMIT_MEMLOCK, not locking memory: {} ({})",
            strerror(&error), error.raw_os_error().unwrap_or(0)
        );
        return false;
    }
    if let Err(error) = lock_all() {
        let error = io::Error::from(error);
        base::warning!(
            sub: "MAIN",
            "Could not lock memory of service to avoid page faults: {} ({})",
            strerror(&error), error.raw_os_error().unwrap_or(0)
        );
        return false;
    }
    true
}

/// Whether [`lock_all`] has succeeded in this process.
static IS_LOCKED: AtomicBool = AtomicBool::new(false);

fn lock_all() -> rustix::io::Result<()> {
    use rustix::mm::MlockAllFlags;
    rustix::mm::mlockall(MlockAllFlags::CURRENT | MlockAllFlags::FUTURE | MlockAllFlags::ONFAULT)?;
    IS_LOCKED.store(true, Ordering::Relaxed);
    Ok(())
}

/// Returns free heap memory to the kernel, which takes no pages back while they are locked.
pub(super) fn release_memory() {
    let was_locked = IS_LOCKED.load(Ordering::Relaxed) && rustix::mm::munlockall().is_ok();
    qb::heap::trim();
    if was_locked && let Err(error) = lock_all() {
        IS_LOCKED.store(false, Ordering::Relaxed);
        base::warning!(
            "Cannot lock the memory again: {error}. Swapping may now delay the token; restart \
             corosync on this node"
        );
    }
}

/// Locks the memory if `CAP_IPC_LOCK` exempts this process from `RLIMIT_MEMLOCK`, as in containers
/// that may not raise limits. Without that exemption, allocations would fail at the limit. To test
/// for it, the limit is set to 0: the kernel then accepts `mlockall` only from an exempt process.
fn lock_beyond_limit() -> bool {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let limit = getrlimit(Resource::Memlock);
    let locked = setrlimit(Resource::Memlock, Rlimit { current: Some(0), ..limit })
        .and_then(|()| lock_all());
    // Returning to the previous soft limit needs no privilege.
    let _ = setrlimit(Resource::Memlock, limit);
    locked.is_ok()
}

/// Raises the limit of open files to the maximum, since each client needs several.
pub(super) fn raise_file_limit() {
    use rustix::process::{Resource, getrlimit, setrlimit};
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    if let Err(error) = setrlimit(Resource::Nofile, limit) {
        base::debug!(sub: "MAIN", "Can't raise the open file limit: {error}");
    }
}

/// Makes malloc keep freed memory. Otherwise every large message needs a new mapping and a fault
/// for each page. [`release_memory`] returns it when the ring is idle.
pub(super) fn keep_memory() {
    // SAFETY: this only sets tuning parameters of malloc and free.
    #[cfg(target_env = "gnu")]
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, 8 << 20);
        libc::mallopt(libc::M_TRIM_THRESHOLD, 32 << 20);
    }
}

/// Borrows a transport's descriptor for polling.
pub(super) fn borrow_fd(fd: std::os::fd::RawFd) -> std::os::fd::BorrowedFd<'static> {
    // SAFETY: the transport that just returned the descriptor keeps it open. The result is used for
    // one call of epoll_ctl or poll and not kept. Closing a descriptor removes it from the epoll
    // set.
    unsafe { std::os::fd::BorrowedFd::borrow_raw(fd) }
}
