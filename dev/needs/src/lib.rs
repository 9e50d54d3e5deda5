//! Checks for test prerequisites: the conformance cases, programs and libraries.
//!
//! If one is missing, the test returns early and prints a line to stderr that `make test` counts:
//!
//! ```text
//! SKIPPED: the_name_of_the_test: no program xmllint
//! ```

use std::fmt::Display;
use std::io::Write;
use std::path::{Path, PathBuf};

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
