//! Reads and replaces the local `corosync.conf`. New contents are validated first.

use std::path::Path;

pub(crate) use corosync_conf::file::{PATH, read};

/// Validates `text` and replaces the file with it. On error, the file is unchanged.
pub(crate) fn replace(text: &[u8]) -> Result<(), String> {
    corosync_conf::file::replace(text, check)
}

/// Checks that corosync would start with this file.
pub(crate) fn check(file: &Path) -> Result<(), String> {
    let parsed = corosync_conf::machine::read_config(file);
    let checked =
        parsed.and_then(|read| corosync_conf::check(read, &corosync_conf::machine::Machine));
    checked.map(drop).map_err(|why| why.replace(&*file.to_string_lossy(), &PATH))
}
