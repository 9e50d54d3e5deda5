//! The last lines that some units have logged on this node, for `quorate service logs`.
//!
//! The CIB manager receives the question, but only root may read the journal and the units' secrets.
//! So it lets the executor run the action [`ACTION`], which prints an [`Excerpt`].

use std::fmt;
use std::time::Duration;

use base::secrets::{mask_labelled, redact};
use base::text::{escape_line, for_xml};

use super::journal::{self, Entry};
use super::{log, read_properties};

/// The action of the class `systemd`. Its parameters are `units`, with spaces between them, and `lines`.
pub const ACTION: &str = "log";
/// The most lines that a node returns.
pub const LINES_MAX: usize = 1000;
/// The time that a node may need.
pub const TIMEOUT: Duration = Duration::from_secs(15);
/// An excerpt must fit into one message between the daemons.
const BYTES_MAX: usize = 96 << 10;
const LINE_CHARS_MAX: usize = 2000;
const UNITS_MAX: usize = 128;
const CUT: &str = "cut";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// Microseconds since 1970, on the node's clock.
    pub at_us: i64,
    /// The name of the program that has logged it.
    pub program: String,
    pub text: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Excerpt {
    /// Oldest first, without the units' secrets and without control characters.
    pub lines: Vec<Line>,
    /// Earlier lines were asked for, but would have exceeded the size limit.
    pub is_cut: bool,
}

impl fmt::Display for Excerpt {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_cut {
            writeln!(out, "{CUT}")?;
        }
        self.lines
            .iter()
            .try_for_each(|it| writeln!(out, "{} {} {}", it.at_us, it.program, it.text))
    }
}

impl Excerpt {
    /// Reads what [`Display`](fmt::Display) has written.
    pub fn parse(text: &str) -> Excerpt {
        let line = |line: &str| {
            let (at, rest) = line.split_once(' ')?;
            let (program, text) = rest.split_once(' ')?;
            Some(Line { at_us: at.parse().ok()?, program: program.into(), text: text.into() })
        };
        Excerpt { lines: text.lines().filter_map(line).collect(), is_cut: text.starts_with(CUT) }
    }

    fn of(entries: &[Entry], secrets: &[String], count: usize) -> Excerpt {
        // Secrets are masked before a line is cut.
        let shown = |text: &str, limit: usize| {
            let text = redact(text, secrets);
            let text = mask_labelled(&text).unwrap_or(text).replace('\t', " ");
            let text = String::from_iter(text.chars().take(limit));
            for_xml(&escape_line(&text)).into_owned()
        };
        let all = entries.iter().flat_map(|entry| entry.message.lines().map(move |it| (entry, it)));
        let (mut excerpt, mut size) = (Excerpt::default(), 0);
        for (entry, text) in all.rev().filter(|it| !it.1.trim().is_empty()).take(count) {
            let program = shown(&entry.program, 64).replace(' ', "_");
            let line = Line { at_us: entry.at_us, program, text: shown(text, LINE_CHARS_MAX) };
            // The time and the separators need about 20 bytes.
            size += line.program.len() + line.text.len() + 20;
            if size > BYTES_MAX {
                excerpt.is_cut = true;
                break;
            }
            excerpt.lines.push(line);
        }
        excerpt.lines.reverse();
        excerpt
    }
}

/// Includes the units that these trigger, and their parts. The error is a clause.
pub(super) fn read(units: &str, count: usize) -> Result<Excerpt, String> {
    let mut names = Vec::from_iter(units.split_whitespace().take(UNITS_MAX).map(str::to_owned));
    let (named, mut matches, mut secrets) = (names.len(), Vec::new(), Vec::new());
    while let Some(unit) = names.get(matches.len()).filter(|_| matches.len() < UNITS_MAX) {
        let properties = read_properties(unit)
            .map_err(|error| format!("cannot ask systemd about {unit}: {error}"))?;
        secrets.extend(log::secrets(&properties, TIMEOUT / 5).ok_or_else(|| {
            format!("cannot read the environment files of {unit}, whose secrets must be masked")
        })?);
        matches.push(format!("--unit={}", log::real_name(unit, &properties)));
        if matches.len() <= named {
            let others = properties.texts("Triggers").chain(properties.texts("ConsistsOf"));
            names.extend(others.map(str::to_owned));
        }
    }
    // Without a match, journalctl would print the lines of all units.
    if matches.is_empty() {
        return Ok(Excerpt::default());
    }
    let count = count.min(LINES_MAX);
    let entries = journal::last_entries(matches, count, TIMEOUT * 2 / 3);
    Ok(Excerpt::of(&entries.map_err(|it| it.to_string())?, &secrets, count))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn excerpt(messages: &[&str], count: usize) -> Excerpt {
        let entry = |(at, message): (i64, &&str)| Entry {
            at_us: at,
            program: "my app".into(),
            message: (*message).into(),
            ..Entry::default()
        };
        let entries = Vec::from_iter((1..).zip(messages).map(entry));
        let excerpt = Excerpt::of(&entries, &["hunter2".into()], count);
        assert_eq!(Excerpt::parse(&excerpt.to_string()), excerpt);
        excerpt
    }

    #[test]
    fn the_last_lines_have_no_secrets_and_no_control_characters() {
        let text = excerpt(&["old", "login hunter2\n\ntoken=ab", "a\u{1b}[2J\tb\0"], 3).to_string();
        assert!(
            text.starts_with("2 my_app login ******\n2 my_app token=******\n3 my_app a"),
            "{text}"
        );
        assert!(!text.contains(['\u{1b}', '\t', '\0']), "{text}");
    }

    #[test]
    fn the_size_is_bounded_and_a_cut_leaves_no_part_of_a_secret() {
        let long = "x".repeat(LINE_CHARS_MAX - 4) + "hunter2";
        let found = excerpt(&[&*long; 100], LINES_MAX);
        assert!(found.is_cut && found.to_string().len() <= BYTES_MAX);
        assert_eq!(found.lines.last().map(|it| it.at_us), Some(100));
        assert!(found.lines.iter().all(|it| it.text.ends_with("x****")));
    }

    #[test]
    fn no_unit_has_no_lines() {
        assert_eq!(read(" ", 10), Ok(Excerpt::default()));
    }
}
