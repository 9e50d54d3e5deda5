//! Resets the host. This is the last resort when its resources can no longer be controlled.
//!
//! Source: `spec/pacemaker-cluster.md` §19.

use std::fs;
use std::io;

use base::CrmExit;
use rustix::process::{Pid, Signal, kill_process};
use rustix::system::RebootCommand;

use crate::watchdog;

/// What `PCMK_panic_action` asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Action {
    /// Flush the file systems first.
    pub sync: bool,
    pub mode: ResetMode,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ResetMode {
    Reboot,
    Off,
    /// Crash, for a kernel dump.
    Crash,
}

impl Action {
    /// Reads the option; anything unknown means `reboot`.
    pub fn parse(text: Option<&str>) -> Action {
        let (sync, mode) = match text.unwrap_or_default().trim() {
            "crash" => (false, ResetMode::Crash),
            "sync-crash" => (true, ResetMode::Crash),
            "sync-reboot" => (true, ResetMode::Reboot),
            "off" => (false, ResetMode::Off),
            "sync-off" => (true, ResetMode::Off),
            _ => (false, ResetMode::Reboot),
        };
        Action { sync, mode }
    }

    const fn sysrq(self) -> &'static str {
        match self.mode {
            ResetMode::Reboot => "b",
            ResetMode::Off => "o",
            ResetMode::Crash => "c",
        }
    }
}

/// The inode of the initial PID namespace, a constant of the kernel ABI.
const INITIAL_PID_NAMESPACE: &str = "pid:[4026531836]";

/// In a container, SysRq would reset the whole host, whereas reboot(2) ends only the container.
fn in_container() -> bool {
    fs::read_link("/proc/self/ns/pid")
        .map_or(true, |link| link.to_string_lossy() != INITIAL_PID_NAMESPACE)
}

/// Resets the host. If this process survives, returns the status that it should exit with.
pub fn panic(action: Action, cause: &str) -> CrmExit {
    if let Some(pid) = watchdog::sbd_pid().and_then(|pid| i32::try_from(pid).ok())
        && let Some(pid) = Pid::from_raw(pid)
    {
        base::crit!("Killing sbd to have the watchdog reset this host, because {cause}");
        // The watchdog fires once sbd no longer feeds it.
        if kill_process(pid, Signal::KILL).is_ok() {
            return CrmExit::Panic;
        }
    }
    let mode = match action.mode {
        ResetMode::Reboot => "reboot",
        ResetMode::Off => "power off",
        ResetMode::Crash => "kernel crash",
    };
    base::crit!("Resetting this host ({mode}), because {cause}");
    // If this is one of several simulated hosts on a machine, kill only its processes.
    base::processes::power_off();
    if action.sync {
        base::log::flush();
        rustix::fs::sync();
    }
    if !in_container()
        && let Err(error) = trigger(action)
    {
        base::error!(
            "Could not reset this host through SysRq: {error}; trying the reboot system call"
        );
    }
    let command = match action.mode {
        ResetMode::Off => RebootCommand::PowerOff,
        ResetMode::Reboot | ResetMode::Crash => RebootCommand::Restart,
    };
    if let Err(error) = rustix::system::reboot(command) {
        base::crit!(
            "Could not reset this host: {error}. Resources may still be running here; power the \
             host off or reboot it now"
        );
    }
    CrmExit::Panic
}

fn trigger(action: Action) -> io::Result<()> {
    fs::write("/proc/sys/kernel/sysrq", "1")?;
    fs::write("/proc/sysrq-trigger", action.sysrq())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn actions_are_read() {
        for (text, sync, mode) in [
            (None, false, ResetMode::Reboot),
            (Some("crash"), false, ResetMode::Crash),
            (Some("sync-off"), true, ResetMode::Off),
            (Some("nonsense"), false, ResetMode::Reboot),
        ] {
            assert_eq!(Action::parse(text), Action { sync, mode });
        }
    }
}
