//! Reads the last lines that a unit has logged.

use std::time::Duration;

use programs::Program;

/// Recovery waits for these lines, and the journal's disk may hang.
const TIMEOUT: Duration = Duration::from_millis(500);
const LINE_CHARS_MAX: usize = 130;

/// The last lines since a time in microseconds since 1970, joined into one.
pub(super) fn last_lines(unit: &str, since_us: u64) -> Option<String> {
    let since = format!("--since=@{}.{:06}", since_us / 1_000_000, since_us % 1_000_000);
    let journalctl = Program::new("journalctl")
        .args(["--quiet", "--boot", "--output=cat", "--reverse", "--lines=3", &since])
        .arg(format!("_SYSTEMD_UNIT={unit}"));
    one_line(&String::from_utf8_lossy(&journalctl.output(TIMEOUT).ok()?.stdout))
}

fn one_line(newest_first: &str) -> Option<String> {
    // The text goes into an XML attribute.
    let is_allowed = |c: char| !c.is_control() && !matches!(c, '\u{fffe}' | '\u{ffff}');
    let clean = |line: &str| -> String {
        line.chars().take(LINE_CHARS_MAX).map(|c| if is_allowed(c) { c } else { ' ' }).collect()
    };
    let lines = newest_first.lines().map(str::trim).filter(|line| !line.is_empty());
    let mut lines: Vec<String> = lines.take(3).map(clean).collect();
    lines.reverse();
    (!lines.is_empty()).then(|| lines.join(" | "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_short_printable_and_in_order() {
        assert_eq!(one_line("\n"), None);
        assert_eq!(one_line("b\x1bc\r\n\na\n").as_deref(), Some("a | b c"));
        assert_eq!(one_line(&"ä".repeat(999)), Some("ä".repeat(LINE_CHARS_MAX)));
    }
}
