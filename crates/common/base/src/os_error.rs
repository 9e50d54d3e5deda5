//! Adds what to do to an error of the operating system, whose own text gives only the cause.

use std::io::{Error, ErrorKind};

/// The error's text, followed by a remedy.
pub fn with_remedy(error: &Error) -> String {
    let remedy = match error.kind() {
        ErrorKind::PermissionDenied => "run this as root, or correct the permissions",
        ErrorKind::NotFound => "check that the file or program and its directory exist",
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => "free some disk space",
        ErrorKind::ReadOnlyFilesystem => "mount the file system writable",
        ErrorKind::OutOfMemory | ErrorKind::WouldBlock => {
            "check that the node has enough memory and processes"
        }
        _ => "if the cause is unclear, look for related messages with `journalctl -e`",
    };
    format!("{error}; {remedy}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remedy_follows_the_cause() {
        let full = std::fs::write("/dev/full", "x").unwrap_err();
        assert_eq!(with_remedy(&full), format!("{full}; free some disk space"));
    }
}
