//! What the agent `Check` can test without running a command: links, files and processes.

use std::fs;
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use super::processes;

/// Whether a network card exists, is up and has a link.
pub(super) fn has_link(card: &str) -> bool {
    let is = |file: &str, value: &str| {
        let text = fs::read_to_string(format!("/sys/class/net/{card}/{file}"));
        text.is_ok_and(|text| text.trim() == value)
    };
    // Reading `carrier` fails while the card is down. A dormant card waits for authentication.
    is("carrier", "1") && !is("dormant", "1")
}

/// Whether a program, given as a path or as a name in `PATH`, is an executable file.
pub(super) fn is_installed(program: &str) -> bool {
    let is_executable = |path: &Path| {
        fs::metadata(path)
            .is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
    };
    if program.contains('/') {
        return is_executable(Path::new(program));
    }
    let folders =
        std::env::var_os("PATH").unwrap_or_else(|| "/usr/sbin:/usr/bin:/sbin:/bin".into());
    std::env::split_paths(&folders).any(|folder| is_executable(&folder.join(program)))
}

/// The number at the start of a file. A file that is missing, or starts with no number, gives 0.
pub(super) fn number_in(file: &Path) -> i64 {
    let mut bytes = Vec::new();
    let _ = fs::File::open(file).and_then(|file| file.take(128).read_to_end(&mut bytes));
    leading_number(&String::from_utf8_lossy(&bytes))
}

/// Reads a number as C's `strtol` does, and so keepalived: decimal, `0x` hexadecimal or `0` octal.
fn leading_number(text: &str) -> i64 {
    let text = text.trim_start();
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let text = text.strip_prefix(['-', '+']).unwrap_or(text);
    let (radix, digits) = match text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
        Some(digits) => (16, digits),
        None => (if text.starts_with('0') { 8 } else { 10 }, text),
    };
    let digits = digits.chars().map_while(|c| c.to_digit(radix));
    sign * digits
        .fold(0_i64, |sum, digit| sum.saturating_mul(radix.into()).saturating_add(digit.into()))
}

/// How a process is compared with the parameters `process` and `arguments`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Match {
    /// The kernel's name for the process.
    Name,
    /// The first word of its command line.
    Program,
    /// That word, and all arguments.
    Exact,
    /// That word, and the first arguments.
    Partial,
    /// Like `Partial`, but the last of these arguments may be longer.
    Initial,
}

/// Selects processes.
pub(super) struct Pattern {
    pub process: String,
    /// Joined by spaces.
    pub arguments: String,
    pub by: Match,
}

impl Pattern {
    /// The number of running processes that match.
    pub(super) fn count(&self) -> usize {
        let is_match = |one: &processes::Process| match self.by {
            Match::Name => one.name == self.process,
            _ => self.matches(&one.command_line()),
        };
        processes::all().filter(|one| !one.is_zombie).filter(is_match).count()
    }

    fn matches(&self, command_line: &[String]) -> bool {
        let Some((program, arguments)) = command_line.split_first() else { return false };
        let arguments = arguments.join(" ");
        let rest = arguments.strip_prefix(&self.arguments);
        *program == self.process
            && match self.by {
                Match::Name | Match::Program => true,
                Match::Exact => rest == Some(""),
                Match::Partial if self.arguments.is_empty() => true,
                Match::Partial => rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(' ')),
                Match::Initial => rest.is_some(),
            }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_hold_numbers_as_in_c() {
        for (text, number) in
            [("5\n", 5), (" -12abc", -12), ("0x10", 16), ("010", 8), ("x", 0), ("", 0), ("-", 0)]
        {
            assert_eq!(leading_number(text), number, "{text}");
        }
        assert_eq!(leading_number(&"9".repeat(50)), i64::MAX);
    }

    #[test]
    fn command_lines_are_compared_literally() {
        let line = ["java", "-jar", "app.jar"].map(str::to_owned);
        for (process, arguments, by, is_match) in [
            ("java", "", Match::Program, true),
            ("jav.", "", Match::Program, false),
            ("java", "-jar app.jar", Match::Exact, true),
            ("java", "-jar", Match::Exact, false),
            ("java", "", Match::Exact, false),
            ("java", "-jar", Match::Partial, true),
            ("java", "-jar app", Match::Partial, false),
            ("java", "-jar app", Match::Initial, true),
            ("java", "-jar other", Match::Initial, false),
        ] {
            let pattern = Pattern { process: process.into(), arguments: arguments.into(), by };
            assert_eq!(pattern.matches(&line), is_match, "{process} {arguments} {by:?}");
        }
    }
}
