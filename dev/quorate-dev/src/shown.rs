//! Extracts examples from the documentation and compares them with actual output.
//!
//! An example is a code block that begins with a prompt: `$ COMMAND`, `# COMMAND` or `HOST#
//! COMMAND`. Input for `crm` follows as `crm(live/HOST)LEVEL# LINE`. The other lines are the
//! expected output. `…` matches any text or, on a line of its own, any number of lines.

use std::io;

use lab::control::report_error;

/// A documented command with its input and expected output.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Example {
    /// The host that the prompt names; empty if it names none.
    pub host: String,
    /// The command, without a trailing comment.
    pub command: String,
    /// Interactive input.
    pub typed: Vec<String>,
    /// Expected output.
    pub printed: Vec<String>,
}

/// All examples of a page (Markdown), in their order.
pub fn examples(page: &str) -> Vec<Example> {
    let mut found: Vec<Example> = Vec::new();
    let mut is_fenced = false;
    // Whether the current code block has had a shell prompt.
    let mut is_example = false;
    for line in page.lines() {
        if line.starts_with("```") {
            is_fenced = !is_fenced;
            is_example = false;
            continue;
        }
        let code = if is_fenced { Some(line) } else { line.strip_prefix("    ") };
        let Some(code) = code.or(line.is_empty().then_some(line)) else {
            is_example = false;
            continue;
        };
        match prompt(code) {
            Some(Prompt::Shell { host, command }) => {
                let command = command.split("  # ").next().unwrap_or(command).trim().to_owned();
                found.push(Example { host: host.to_owned(), command, ..Example::default() });
                is_example = true;
            }
            Some(Prompt::Crm(typed)) if is_example => {
                if let Some(example) = found.last_mut() {
                    example.typed.push(typed.to_owned());
                }
            }
            _ if is_example => {
                if let Some(example) = found.last_mut() {
                    example.printed.push(code.to_owned());
                }
            }
            _ => {}
        }
    }
    for example in &mut found {
        while example.printed.last().is_some_and(|line| line.trim().is_empty()) {
            example.printed.pop();
        }
    }
    found
}

enum Prompt<'a> {
    Shell { host: &'a str, command: &'a str },
    Crm(&'a str),
}

fn prompt(line: &str) -> Option<Prompt<'_>> {
    if let Some(command) = line.strip_prefix("$ ") {
        return Some(Prompt::Shell { host: "", command });
    }
    let (before, rest) = line.split_once("# ")?;
    if before.starts_with("crm(") {
        return Some(Prompt::Crm(rest));
    }
    let is_host = before.chars().all(|c| c.is_ascii_alphanumeric());
    is_host.then_some(Prompt::Shell { host: before, command: rest })
}

/// Describes where the actual output (`printed`) differs from the example's (`shown`). Numbers,
/// dates and join codes are ignored.
pub fn difference(shown: &[String], printed: &str) -> Option<String> {
    let wanted: Vec<String> = shown.iter().map(|line| normalize(line)).collect();
    let printed: Vec<&str> = printed.lines().collect();
    let normalized: Vec<String> = printed.iter().map(|line| normalize(line)).collect();
    let end = normalized.iter().rposition(|line| !line.is_empty()).map_or(0, |last| last + 1);
    let reached = furthest(&wanted, &normalized[..end]);
    let Reached::Line(shown_line, printed_line) = reached else { return None };
    let describe =
        |line: Option<&str>| line.map_or("nothing more".to_owned(), |line| format!("`{line}`"));
    Some(format!(
        "the page shows {}, but the output has {} (line {})",
        describe(shown.get(shown_line).map(String::as_str)),
        describe(printed[..end].get(printed_line).copied()),
        printed_line + 1
    ))
}

enum Reached {
    /// All lines match.
    End,
    /// Matching failed at these indexes of the expected and the actual lines.
    Line(usize, usize),
}

/// Matches expected lines against actual lines. `is_reachable[j]` is true if the expected lines so
/// far can match the first `j` actual lines.
fn furthest(shown: &[String], printed: &[String]) -> Reached {
    let mut is_reachable = vec![false; printed.len() + 1];
    is_reachable[0] = true;
    for (at, line) in shown.iter().enumerate() {
        let mut next = vec![false; printed.len() + 1];
        if line.trim_start() == "…" {
            let first =
                is_reachable.iter().position(|reachable| *reachable).unwrap_or(printed.len());
            next[first..].fill(true);
        } else {
            for (number, output) in printed.iter().enumerate() {
                next[number + 1] = is_reachable[number] && matches_pattern(output, line);
            }
        }
        if !next.contains(&true) {
            let last = is_reachable.iter().position(|reachable| *reachable).unwrap_or(0);
            return Reached::Line(at, last);
        }
        is_reachable = next;
    }
    if is_reachable[printed.len()] {
        return Reached::End;
    }
    Reached::Line(shown.len(), is_reachable.iter().rposition(|reachable| *reachable).unwrap_or(0))
}

/// Whether a line matches an expected line, in which `…` is a wildcard.
fn matches_pattern(output: &str, shown: &str) -> bool {
    let mut parts = shown.split('…');
    let Some(mut rest) = parts.next().and_then(|first| output.strip_prefix(first)) else {
        return false;
    };
    let parts: Vec<&str> = parts.collect();
    let Some((last, between)) = parts.split_last() else { return rest.is_empty() };
    for part in between {
        match rest.find(part) {
            Some(at) => rest = &rest[at + part.len()..],
            None => return false,
        }
    }
    rest.ends_with(last)
}

const DAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// Normalizes what varies between runs: numbers, dates, join codes and column widths.
fn normalize(line: &str) -> String {
    let indent = line.len() - line.trim_start().len();
    let words: Vec<String> = line.split_whitespace().map(normalize_word).collect();
    format!("{}{}", " ".repeat(indent), words.join(" "))
}

fn normalize_word(word: &str) -> String {
    if DAYS.contains(&word) {
        return "DAY".to_owned();
    }
    if MONTHS.contains(&word) {
        return "MONTH".to_owned();
    }
    let is_code = word.matches('-').count() > 2
        && word.chars().all(|c| c == '-' || c.is_ascii_uppercase() || c.is_ascii_digit());
    if is_code {
        return "CODE".to_owned();
    }
    let mut result = String::new();
    for c in word.chars() {
        let c = if c.is_ascii_digit() { '0' } else { c };
        if c != '0' || !result.ends_with('0') {
            result.push(c);
        }
    }
    result
}

/// `lab-shown PAGE COMMAND`: checks that standard input matches the output that the documentation
/// file PAGE shows for COMMAND.
pub(crate) fn main(args: &[String]) -> i32 {
    let [_, page, command] = args else {
        return report_error("lab-shown", &io::Error::other("expected PAGE COMMAND"));
    };
    match compare(page, command) {
        Ok(()) => 0,
        Err(error) => report_error("lab-shown", &error),
    }
}

fn compare(page: &str, command: &str) -> io::Result<()> {
    let text = fs_err::read_to_string(page)?;
    let example = examples(&text).into_iter().find(|it| it.command == command);
    let example =
        example.ok_or_else(|| io::Error::other(format!("{page} has no example of `{command}`")))?;
    let printed = io::read_to_string(io::stdin())?;
    match difference(&example.printed, &printed) {
        Some(difference) => Err(io::Error::other(format!("{page}: `{command}`: {difference}"))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = "\
Text with `# no prompt`.

    plain code
    # crm status      # where is it?
    one on n1

    two

More.

```text
$ crm configure
crm(live/n1)configure# property a=b
ERROR: no
n1# quorate undo 42
```
";

    #[test]
    fn pages_have_examples() {
        let found = examples(PAGE);
        let commands: Vec<&str> = found.iter().map(|example| example.command.as_str()).collect();
        assert_eq!(commands, ["crm status", "crm configure", "quorate undo 42"]);
        assert_eq!(found[0].printed, ["one on n1", "", "two"]);
        assert_eq!(found[1].typed, ["property a=b"]);
        assert_eq!(found[1].printed, ["ERROR: no"]);
        assert!(found[2].printed.is_empty());
        assert_eq!(Vec::from_iter(found.iter().map(|example| &example.host)), ["", "", "n1"]);
    }

    #[test]
    fn variable_output_is_ignored() {
        for (shown, printed, is_same) in [
            ("43  Tue Dec 22 07:30:12 2026  x", "7  Mon Jan  1 00:00:00 2029 x\n", true),
            ("took 2.28 s", "took 10.1 s", true),
            ("took 2.28 s", "took 10.1 min", false),
            (
                "join 10.0.0.1 2K0FH-GWKS8-E37SJ-QP14J",
                "join 10.1.0.3 AAAAA-BBBBB-CCCCC-11111",
                true,
            ),
            ("a … d", "a b c d", true),
            ("a … d", "a b c e", false),
            ("…\nlast", "one\ntwo\nlast", true),
            ("first\n…", "first", true),
            ("…\nlast", "one\nlast\ntwo", false),
            ("one\n  …\none\nend", "one\none\nx\none\nend", true),
            ("one", "one\ntwo", false),
            ("one\ntwo", "one", false),
            ("", "", true),
        ] {
            let lines: Vec<String> = shown.lines().map(str::to_owned).collect();
            assert_eq!(difference(&lines, printed).is_none(), is_same, "{shown} / {printed}");
        }
    }
}
