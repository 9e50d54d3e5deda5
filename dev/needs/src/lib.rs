//! Checks for test prerequisites: the conformance cases, programs and libraries. Also waits for
//! conditions.
//!
//! If a prerequisite is missing, the test returns early and prints a line that `make test` counts:
//!
//! ```text
//! SKIPPED: the_name_of_the_test: no program xmllint
//! ```

use std::fmt::Display;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

/// How long a test may wait for anything. It is reached only if the test fails.
pub const DEADLINE: Duration = Duration::from_secs(120);

/// Whether `is_true` becomes true before the [`DEADLINE`].
#[must_use]
pub fn eventually(mut is_true: impl FnMut() -> bool) -> bool {
    let begun = Instant::now();
    while !is_true() {
        if begun.elapsed() > DEADLINE {
            return false;
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    true
}

/// Returns `is_there`. If it is false, reports the test as skipped because `what` is missing.
#[must_use = "a test without what it needs has to return"]
pub fn check(is_there: bool, what: impl Display) -> bool {
    if !is_there {
        let thread = std::thread::current();
        let test = thread.name().unwrap_or("a test");
        // Not with `eprintln!`: the test harness shows that only for tests that fail.
        let line = format!("\nSKIPPED: {test}: no {what}\n");
        let _ = std::io::stderr().write_all(line.as_bytes());
    }
    is_there
}

/// Whether a program is in one of the folders of `PATH`.
#[must_use = "a test without what it needs has to return"]
pub fn program(name: &str) -> bool {
    check(is_in_path(name), format_args!("program {name}"))
}

/// Runs the calling test again without the `QUORATE_ROOT` of `dev/isolate`. Only for a test that uses
/// no file and no socket.
///
/// # Panics
/// The test fails.
pub fn standard_paths(test: impl FnOnce()) {
    if std::env::var_os("QUORATE_ROOT").is_none() {
        return test();
    }
    run_again(|command| command.env_remove("QUORATE_ROOT"));
}

/// Runs the calling test in a new process, for example with another environment.
///
/// # Panics
/// The test fails.
pub fn run_again(prepare: impl FnOnce(&mut Command) -> &mut Command) {
    let mut command = Command::new(std::env::current_exe().expect("it has an executable"));
    command.args(["--exact", std::thread::current().name().expect("a test names its thread")]);
    let output = prepare(&mut command).output().expect("the test starts");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && text.contains(" 1 passed"), "{text}");
}

fn is_in_path(name: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|folder| folder.join(name).is_file())
}

/// A folder or file of the conformance cases, such as `scheduler/xml`.
///
/// A conformance case is a test input with the result that Pacemaker gives for it. The cases are
/// not part of the repository. They are in `$QUORATE_SHARED/cases`, or, if that variable is not
/// set, in `../shared/cases` relative to the repository's root.
#[must_use = "a test without what it needs has to return"]
pub fn cases(name: &str) -> Option<PathBuf> {
    let path = shared().join("cases").join(name);
    check(path.exists(), "conformance cases (set QUORATE_SHARED)").then_some(path)
}

/// The folder with the conformance cases and the scripts that some tests run. It need not exist.
pub fn shared() -> PathBuf {
    std::env::var_os("QUORATE_SHARED").map_or_else(
        || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared"),
        PathBuf::from,
    )
}

#[cfg(test)]
mod tests {
    #[test]
    fn programs_are_looked_for_in_path() {
        assert!(super::is_in_path("sh"));
        assert!(!super::is_in_path("no-such-program"));
    }
}
