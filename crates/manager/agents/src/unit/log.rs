//! Reads the last lines that a unit has logged.
//!
//! Source: systemd's "Journal Export Format".

use std::time::Duration;

use base::secrets::{is_secret, labelled_values};
use dbus::Value;
use programs::Program;

use super::environment;
use super::service::{COMMANDS, Properties, elements};
use crate::exit_status::quote;

/// Recovery waits for these lines, and a disk may hang.
const TIMEOUT: Duration = Duration::from_millis(500);

/// The last lines since the unit's start, joined into one, without secrets.
pub(super) fn last_lines(unit: &str, properties: &Properties) -> Option<String> {
    let since_us =
        Some(properties.number("InactiveExitTimestampMonotonic")).filter(|at| *at > 0)?;
    // journalctl cannot select the run. With `--since` or `--reverse`, systemd 239 returns other
    // lines than the last. The lines of a process that ends at once may lack the invocation id.
    let journalctl = Program::new("journalctl")
        .args(["--quiet", "--boot", "--output=export", "--lines=3"])
        .arg(format!("_SYSTEMD_UNIT={unit}"));
    let lines = messages_since(&journalctl.output(TIMEOUT).ok()?.stdout, since_us);
    quote::last_lines(&lines, &secrets(properties)?)
}

fn messages_since(mut export: &[u8], since_us: u64) -> String {
    let (mut lines, mut is_recent) = (String::new(), false);
    while let Some((name, value, rest)) = next_field(export) {
        let value = String::from_utf8_lossy(value);
        match name {
            // An entry begins with its times.
            b"__MONOTONIC_TIMESTAMP" => {
                is_recent = value.parse().is_ok_and(|at: u64| at >= since_us)
            }
            b"MESSAGE" if is_recent => lines.extend([&value, "\n"]),
            _ => {}
        }
        export = rest;
    }
    lines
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

/// The secrets in the unit's environment and commands. `None` if reading them hangs.
fn secrets(properties: &Properties) -> Option<Vec<String>> {
    let field = |name, at| properties.list(name).iter().filter_map(move |it| elements(it).get(at));
    let patterns = Vec::from_iter(field("EnvironmentFiles", 0).filter_map(Value::text));
    let mut files = String::new();
    if !patterns.is_empty() {
        // The shell expands wildcards, as systemd does.
        let script = r#"IFS=; for file in $@; do cat -- "$file"; printf '\n\0'; done"#;
        let read = Program::new("sh").args(["-c", script, "sh"]).args(patterns);
        files += &String::from_utf8_lossy(&read.output(TIMEOUT).ok()?.stdout);
    }
    let mut text = files.clone();
    for words in COMMANDS.into_iter().flat_map(|name| field(name, 1)) {
        text += &(Vec::from_iter(elements(words).iter().filter_map(Value::text)).join(" ") + "\n");
    }
    let mut found = labelled_values(&text);
    let of_files = Vec::from_iter(files.split('\0').flat_map(environment::variables));
    let of_unit = properties.texts("Environment").filter_map(|it| it.split_once('='));
    for (name, value) in of_unit.chain(of_files.iter().map(|(name, value)| (*name, &**value))) {
        found.extend(if is_secret(name) { vec![value] } else { labelled_values(value) });
    }
    // The journal has each line by itself, and the quote omits the spaces around it.
    Some(found.into_iter().flat_map(str::lines).map(|it| it.trim().to_owned()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_messages_of_this_run_are_read() {
        let export = b"__MONOTONIC_TIMESTAMP=9\nMESSAGE=old\n\n\
            __MONOTONIC_TIMESTAMP=10\n_CMDLINE\n\x0b\0\0\0\0\0\0\0\nMESSAGE=no\nMESSAGE=a=b\n\n\
            __MONOTONIC_TIMESTAMP=11\nMESSAGE\n\x03\0\0\0\0\0\0\0c\nd\n\n";
        assert_eq!(messages_since(export, 10), "a=b\nc\nd\n");
        for length in 0..export.len() {
            assert!("a=b\nc\nd\n".starts_with(&messages_since(&export[..length], 10)));
        }
    }
}
