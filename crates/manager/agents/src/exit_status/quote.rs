//! Shortens a service's output for an exit reason, which every reader of the CIB's status sees.

const SEPARATOR: &str = " | ";
pub(crate) const LINES_MAX: usize = 3;
/// For all lines together.
const BYTES_MAX: usize = 360;
/// Nothing longer is searched for secrets, or quoted.
const SEARCHED_MAX: usize = 4096;

/// Words of a line that names a cause, in lower case. Those of the first list are the more precise.
const CAUSES: [&[&str]; 2] = [
    &[
        "address already in use",
        "cannot assign requested address",
        "permission denied",
        "operation not permitted",
        "no such file",
        "no space left",
        "read-only file system",
        "input/output error",
        "cannot allocate memory",
        "too many open files",
        "connection refused",
        "is busy",
        "resource busy",
        "syntax error",
        "unknown directive",
        "unknown keyword",
        "unknown option",
        "unknown variable",
    ],
    &["[emerg]", ":emerg]", "[alert]", "[crit]", "[error]", "error:", "fatal", "panic"],
];

/// Like [`last_lines`]. But many programs end with general remarks, so if only an earlier line names
/// a cause, this quotes that line, the next one, and the last.
pub(crate) fn lines_with_cause(output: &str, secrets: &[String]) -> Option<String> {
    let lines = Vec::from_iter(output.lines().filter(|it| !it.trim().is_empty()));
    let (earlier, last) = lines.split_at(lines.len().saturating_sub(LINES_MAX));
    for words in CAUSES {
        let is_cause = |line: &&str| {
            let line = line.to_lowercase();
            words.iter().any(|it| line.contains(it)) && !line.contains("warn")
        };
        if last.iter().any(is_cause) {
            break;
        }
        if let Some(at) = earlier.iter().position(is_cause) {
            let chosen = lines.iter().skip(at).take(LINES_MAX - 1).chain(lines.last());
            return last_lines(&Vec::from_iter(chosen.copied()).join("\n"), secrets);
        }
    }
    last_lines(output, secrets)
}

/// The last lines, joined into one. Secrets are masked before a line is cut.
pub(crate) fn last_lines(output: &str, secrets: &[String]) -> Option<String> {
    let lines = output.lines().map(str::trim).filter(|it| (1..=SEARCHED_MAX).contains(&it.len()));
    let mut lines: Vec<&str> = lines.rev().take(LINES_MAX).collect();
    lines.reverse();
    let masked = base::secrets::redact_output(&lines.join("\n"), secrets);
    let total = |limit: usize| masked.lines().map(|it| it.len().min(limit)).sum::<usize>();
    let limit = (0..=BYTES_MAX).rfind(|limit| total(*limit) <= BYTES_MAX)?;
    // The text goes into an XML attribute.
    let is_invalid = |c: char| c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}');
    let lines = masked.lines().map(|line| super::cut(line, limit).replace(is_invalid, " "));
    Some(Vec::from_iter(lines).join(SEPARATOR)).filter(|it| !it.is_empty())
}

/// Splits an exit reason into its own text and the lines that it quotes from a unit or a command.
pub fn split_last_lines(reason: &str) -> (&str, Vec<&str>) {
    let splits = ["; log: ", ": log: ", "; output: "].map(|label| reason.split_once(label));
    match splits.into_iter().flatten().min_by_key(|(text, _)| text.len()) {
        Some((text, lines)) => (text, lines.splitn(LINES_MAX, SEPARATOR).collect()),
        None => (reason, Vec::new()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_short_printable_and_in_order() {
        assert_eq!(last_lines("\n", &[]), None);
        assert_eq!(last_lines("0\n1\na\n\nb\x1bc\r\n", &[]).as_deref(), Some("1 | a | b c"));
        let long = "ä".repeat(999) + "\nend";
        assert_eq!(last_lines(&long, &[]), Some("ä".repeat(178) + " | end"));
    }

    #[test]
    fn the_cause_is_quoted_although_general_remarks_follow_it() {
        let quoted = |output: &str| lines_with_cause(output, &[]).unwrap();
        let port =
            "(98)Address already in use: AH00072: make_sock: could not bind to address [::]:80";
        let end = "AH00015: Unable to open logs\nAction 'start' failed.\nSee the error log.";
        assert_eq!(
            quoted(&format!("AH00558: no name\n{port}\nno listening sockets\n{end}")),
            format!("{port} | no listening sockets | See the error log.")
        );
        assert_eq!(quoted("[ERROR] bad page\na\nb\nc"), "[ERROR] bad page | a | c");
        assert_eq!(quoted("[Warning] Permission denied\na\nb\nc"), "a | b | c");
        assert_eq!(quoted("x: No such file\na\ny: No such file\nc"), "a | y: No such file | c");
    }

    #[test]
    fn a_cut_leaves_no_part_of_a_secret() {
        let start = "x".repeat(BYTES_MAX - 4);
        let quoted = last_lines(&format!("{start}hunter2"), &["hunter2".into()]);
        assert_eq!(quoted, Some(start + "****"));
    }
}
