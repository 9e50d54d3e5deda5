//! Shortens a service's output for an exit reason, which every reader of the CIB's status sees.

const SEPARATOR: &str = " | ";
const LINES_MAX: usize = 3;
/// For all lines together.
const BYTES_MAX: usize = 360;
/// Nothing longer is searched for secrets, or quoted.
const SEARCHED_MAX: usize = 4096;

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
    fn a_cut_leaves_no_part_of_a_secret() {
        let start = "x".repeat(BYTES_MAX - 4);
        let quoted = last_lines(&format!("{start}hunter2"), &["hunter2".into()]);
        assert_eq!(quoted, Some(start + "****"));
    }
}
