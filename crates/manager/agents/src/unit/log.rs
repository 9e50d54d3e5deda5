//! Quotes what a unit has logged, for the reason of its failure.

use std::time::Duration;

use base::secrets::{is_secret, labelled_values};
use dbus::Value;
use programs::Program;

use super::environment;
use super::journal::{self, Entry};
use super::service::{COMMANDS, Properties, elements};
use crate::exit_status::quote;

/// Recovery waits for these lines, and a disk may hang.
const TIMEOUT: Duration = Duration::from_millis(500);
/// How many entries are searched for the cause.
const SEARCHED: usize = 20;
/// An error that is older than the last line by more than this has not ended the unit.
const RELATED_US: u64 = 5_000_000;

/// The journal knows a unit only by this name, and not by an alias.
pub(super) fn real_name<'a>(unit: &'a str, properties: &'a Properties) -> &'a str {
    Some(properties.text("Id")).filter(|it| !it.is_empty()).unwrap_or(unit)
}

/// A few lines since the unit's start, joined into one, without secrets.
pub(super) fn last_lines(unit: &str, properties: &Properties) -> Option<String> {
    let since_us =
        Some(properties.number("InactiveExitTimestampMonotonic")).filter(|at| *at > 0)?;
    lines_since(unit, properties, since_us, TIMEOUT)
}

/// The same since a time after the boot.
pub(super) fn lines_since(
    unit: &str,
    properties: &Properties,
    since_us: u64,
    limit: Duration,
) -> Option<String> {
    // journalctl cannot select the run. The lines of a process that ends at once may lack the
    // invocation id.
    let matches = ["--boot".into(), format!("_SYSTEMD_UNIT={}", real_name(unit, properties))];
    let entries = journal::last_entries(matches, SEARCHED, limit).ok()?;
    quote::lines_with_cause(&messages_since(&entries, since_us), &secrets(properties, limit)?)
}

/// The last three messages, and those that were logged shortly before the last.
fn messages_since(entries: &[Entry], since_us: u64) -> String {
    let related_us = entries.last().map_or(0, |it| it.monotonic_us.saturating_sub(RELATED_US));
    let is_wanted = |(at, it): &(usize, &Entry)| {
        it.monotonic_us >= since_us
            && (it.monotonic_us >= related_us || at + quote::LINES_MAX >= entries.len())
    };
    entries.iter().enumerate().filter(is_wanted).flat_map(|(_, it)| [&*it.message, "\n"]).collect()
}

/// The secrets in the unit's environment and commands. `None` if reading them hangs.
pub(super) fn secrets(properties: &Properties, limit: Duration) -> Option<Vec<String>> {
    let field = |name, at| properties.list(name).iter().filter_map(move |it| elements(it).get(at));
    let patterns = Vec::from_iter(field("EnvironmentFiles", 0).filter_map(Value::text));
    let mut files = String::new();
    if !patterns.is_empty() {
        // The shell expands wildcards, as systemd does.
        let script = r#"IFS=; for file in $@; do cat -- "$file"; printf '\n\0'; done"#;
        let read = Program::new("sh").args(["-c", script, "sh"]).args(patterns);
        files += &String::from_utf8_lossy(&read.output(limit).ok()?.stdout);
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
    fn only_the_messages_of_this_run_and_of_its_end_are_read() {
        let entries = [1, 2, 10, 11, 12, 13].map(|at_s: u64| Entry {
            monotonic_us: at_s * 1_000_000,
            message: at_s.to_string(),
            ..Entry::default()
        });
        assert_eq!(messages_since(&entries, 12_000_000), "12\n13\n");
        assert_eq!(messages_since(&entries, 1), "10\n11\n12\n13\n");
        assert_eq!(messages_since(&entries[..3], 1), "1\n2\n10\n");
    }
}
