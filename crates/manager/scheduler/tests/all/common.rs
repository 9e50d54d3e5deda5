//! The inputs of the conformance cases.

#![allow(clippy::unwrap_used, reason = "a test that cannot read its cases must stop")]

use std::path::PathBuf;

/// All inputs, sorted by name; `None` where there are no cases, which skips the test.
pub fn inputs() -> Option<Vec<PathBuf>> {
    let found = std::fs::read_dir(needs::cases("scheduler/xml")?).unwrap();
    let mut all: Vec<PathBuf> = found.map(|entry| entry.unwrap().path()).collect();
    all.sort();
    Some(all)
}
