//! The text and JSON output of the results of checks.

use serde_json::{Value, json};
use std::fmt::Write as _;

pub use status::problems::{Kind, Problem, Severity};

pub(crate) fn label(severity: Severity) -> &'static str {
    match severity {
        Severity::Good => "ok",
        Severity::Note => "note",
        Severity::Warning => "warning",
        Severity::Error => "PROBLEM",
    }
}

fn count(findings: &[Problem], level: Severity) -> usize {
    findings.iter().filter(|finding| finding.severity == level).count()
}

/// Formats one line per finding with its advice below. Passed checks need `verbose`.
pub fn lines(findings: &[Problem], verbose: bool) -> String {
    let mut out = String::new();
    for finding in findings.iter().filter(|finding| verbose || finding.severity > Severity::Good) {
        // Writing to a string does not fail.
        let _ = writeln!(out, "{:8} {}: {}", label(finding.severity), finding.check, finding.text);
        if !finding.help.is_empty() {
            let _ = writeln!(out, "         -> {}", finding.help);
        }
    }
    out
}

/// Formats the [`lines`], followed by a summary.
pub fn text(findings: &[Problem], verbose: bool) -> String {
    let mut out = lines(findings, verbose);
    let plural = |number: usize, word: &str| {
        format!("{number} {word}{}", if number == 1 { "" } else { "s" })
    };
    let _ = writeln!(
        out,
        "{}, {}, {} looked at and found right",
        plural(count(findings, Severity::Error), "problem"),
        plural(count(findings, Severity::Warning), "warning"),
        plural(count(findings, Severity::Good), "thing"),
    );
    out
}

/// Builds the `--json` output: `{"format": "quorate-doctor", "version": 1, "node", "findings":
/// [{"level", "check", "what", "advice", "kind"}], "token"}`.
pub fn json(node: &str, findings: &[Problem], token: Option<Value>) -> Value {
    let one = |finding: &Problem| {
        json!({
            "level": label(finding.severity).to_lowercase(),
            "check": finding.check,
            "what": finding.text,
            "advice": finding.help,
            "kind": finding.kind.word(),
        })
    };
    let mut document = json!({
        "format": "quorate-doctor",
        "version": 1,
        "node": node,
        "findings": Value::from_iter(findings.iter().map(one)),
    });
    if let Some(token) = token {
        document["token"] = token;
    }
    document
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shown_as_text() {
        let findings = [
            Problem::good(Kind::Key, "right"),
            Problem::warning(Kind::Votes, "even", "add one"),
            Problem::error(Kind::Names, "gone", "write it"),
        ];
        let expected = "warning  votes: even\n         -> add one\nPROBLEM  names: gone\n         \
                        -> write it\n1 problem, 1 warning, 1 thing looked at and found right\n";
        assert_eq!(text(&findings, false), expected);
        assert!(text(&findings, true).starts_with("ok       key: right\n"));
    }
}
