//! The tests that decide between two halves of a cluster.

use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use admin::source::{CibLocation, OpenMode};
use rustix::process::{Pid, Signal, kill_process_group};
use status::View;
use status::partition::outweighs;

use crate::machine::TOOL;

/// Runs the commands at the same time. All must succeed within the limit.
pub(super) fn commands_pass(commands: &[String], limit: Duration) -> bool {
    let start = |line| {
        Command::new("/bin/sh").arg("-c").arg(line).stdin(Stdio::null()).process_group(0).spawn()
    };
    let children: Vec<_> = commands.iter().map(start).collect();
    let until = Instant::now() + limit;
    let succeeds = |mut child: Child| {
        while matches!(child.try_wait(), Ok(None)) {
            if Instant::now() >= until {
                // It may have ended meanwhile.
                let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        child.wait().is_ok_and(|status| status.success())
    };
    children.into_iter().map(|child| child.is_ok_and(succeeds)).filter(|is_ok| !is_ok).count() == 0
}

/// Whether the members run at least as much as the other nodes, according to the local CIB.
pub(super) fn runs_the_services(members: &[String]) -> bool {
    let source = CibLocation::from_environment().open(TOOL, OpenMode::ReadOnly);
    let cib = source.and_then(|mut source| source.document());
    cib.is_ok_and(|cib| outweighs(&View::new(cib, status::clock::now(), None), members))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_commands_must_succeed_in_time() {
        let pass = |lines: [&str; 2]| commands_pass(&lines.map(Into::into), needs::DEADLINE);
        assert!(pass(["true", "test a = a"]));
        assert!(!pass(["true", "false"]));
        assert!(!commands_pass(&["sleep 60".into()], Duration::from_millis(50)));
    }
}
