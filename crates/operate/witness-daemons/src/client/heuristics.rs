//! The tests that decide between two halves of a cluster.

use std::time::Duration;

use admin::source::{CibLocation, OpenMode};
use programs::Program;
use status::View;
use status::partition::outweighs;

use super::TOOL;

/// Runs the commands at the same time. All must succeed within the limit.
pub(super) fn commands_pass(commands: &[String], limit: Duration) -> bool {
    let passes = |line| Program::shell(line).own_group().status(limit).is_ok_and(|it| it.success());
    std::thread::scope(|scope| {
        let threads = Vec::from_iter(commands.iter().map(|line| scope.spawn(move || passes(line))));
        threads.into_iter().all(|it| it.join().unwrap_or(false))
    })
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
