//! Reads entries from systemd's journal.
//!
//! Source: systemd's "Journal Export Format".

use std::time::Duration;

use programs::Program;

#[derive(Debug, Default, PartialEq)]
pub(super) struct Entry {
    /// Microseconds since 1970.
    pub at_us: i64,
    /// Microseconds since the boot.
    pub monotonic_us: u64,
    /// The name of the program that has logged it.
    pub program: String,
    pub message: String,
}

/// The last `count` entries that match the arguments of `journalctl`, oldest first.
pub(super) fn last_entries(
    matches: impl IntoIterator<Item = String>,
    count: usize,
    limit: Duration,
) -> Result<Vec<Entry>, programs::Error> {
    // With `--since` or `--reverse`, systemd 239 returns other lines than the last.
    let output = Program::new("journalctl")
        .args(["--quiet", "--output=export", "--output-fields=MESSAGE,SYSLOG_IDENTIFIER"])
        .arg(format!("--lines={count}"))
        .args(matches)
        .output(limit)?;
    if output.status.success() || !output.stdout.is_empty() {
        return Ok(entries(&output.stdout));
    }
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    let cause = programs::Cause::Failed { status: output.status, stderr };
    Err(programs::Error { program: "journalctl".into(), cause })
}

fn entries(mut export: &[u8]) -> Vec<Entry> {
    let mut all: Vec<Entry> = Vec::new();
    while let Some((name, value, rest)) = next_field(export) {
        let value = String::from_utf8_lossy(value);
        match (name, all.last_mut()) {
            // An entry begins with its times.
            (b"__REALTIME_TIMESTAMP", _) => {
                all.push(Entry { at_us: value.parse().unwrap_or(0), ..Entry::default() });
            }
            (b"__MONOTONIC_TIMESTAMP", Some(it)) => it.monotonic_us = value.parse().unwrap_or(0),
            (b"SYSLOG_IDENTIFIER", Some(it)) => it.program = value.into(),
            (b"MESSAGE", Some(it)) => it.message = value.into(),
            _ => {}
        }
        export = rest;
    }
    all
}

/// The name and value of the first field, and what follows it.
fn next_field(export: &[u8]) -> Option<(&[u8], &[u8], &[u8])> {
    let export = export.trim_ascii_start();
    let (name, rest) = export.split_at(export.iter().position(|it| b"=\n".contains(it))?);
    let (value, rest) = match rest.split_first()? {
        (b'=', rest) => rest.split_at(rest.iter().position(|it| *it == b'\n')?),
        // A value with a line break or another control character has its length in front.
        (_, rest) => {
            let (length, rest) = rest.split_first_chunk()?;
            rest.split_at_checked(u64::from_le_bytes(*length).try_into().ok()?)?
        }
    };
    Some((name, value, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binary_fields_and_a_cut_export_are_read() {
        let export = b"__REALTIME_TIMESTAMP=70\n__MONOTONIC_TIMESTAMP=10\n\
            _CMDLINE\n\x0b\0\0\0\0\0\0\0\nMESSAGE=no\nMESSAGE=a=b\nSYSLOG_IDENTIFIER=sh\n\n\
            __REALTIME_TIMESTAMP=71\n__MONOTONIC_TIMESTAMP=11\nMESSAGE\n\x03\0\0\0\0\0\0\0c\nd\n\n";
        let entry = |at_us, monotonic_us, program: &str, message: &str| Entry {
            at_us,
            monotonic_us,
            program: program.into(),
            message: message.into(),
        };
        assert_eq!(entries(export), [entry(70, 10, "sh", "a=b"), entry(71, 11, "", "c\nd")]);
        for length in 0..export.len() {
            let text =
                String::from_iter(entries(&export[..length]).into_iter().map(|it| it.message));
            assert!("a=bc\nd".starts_with(&text), "{text}");
        }
    }
}
