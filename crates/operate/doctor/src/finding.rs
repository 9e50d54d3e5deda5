//! The results of checks, and their text and JSON output.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::borrow::Cow;
use std::fmt::Write as _;

/// The severity of a finding.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Level {
    /// The check passed.
    Good,
    /// The check was skipped, or the finding is informational.
    Note,
    /// The cluster works, but may not survive a failure.
    Warning,
    /// The cluster cannot work, or may lose data.
    Problem,
}

impl Level {
    pub fn word(self) -> &'static str {
        match self {
            Level::Good => "ok",
            Level::Note => "note",
            Level::Warning => "warning",
            Level::Problem => "PROBLEM",
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Finding {
    pub level: Level,
    /// The name of the check: `configuration`, `names`, `votes`, …
    pub check: Cow<'static, str>,
    /// A sentence that describes the finding.
    pub what: String,
    /// How to fix it; empty if no action is needed.
    pub advice: String,
}

impl Finding {
    pub fn good(check: &'static str, what: impl Into<String>) -> Finding {
        Finding {
            level: Level::Good,
            check: check.into(),
            what: what.into(),
            advice: String::new(),
        }
    }

    pub fn note(check: &'static str, what: impl Into<String>) -> Finding {
        Finding { level: Level::Note, ..Finding::good(check, what) }
    }

    pub fn warning(
        check: &'static str,
        what: impl Into<String>,
        advice: impl Into<String>,
    ) -> Finding {
        Finding { level: Level::Warning, advice: advice.into(), ..Finding::good(check, what) }
    }

    pub fn problem(
        check: &'static str,
        what: impl Into<String>,
        advice: impl Into<String>,
    ) -> Finding {
        Finding { level: Level::Problem, ..Finding::warning(check, what, advice) }
    }
}

fn count(findings: &[Finding], level: Level) -> usize {
    findings.iter().filter(|finding| finding.level == level).count()
}

/// Formats one line per finding with its advice below. Passed checks need `verbose`.
pub fn lines(findings: &[Finding], verbose: bool) -> String {
    let mut out = String::new();
    for finding in findings.iter().filter(|finding| verbose || finding.level > Level::Good) {
        // Writing to a string does not fail.
        let _ = writeln!(out, "{:8} {}: {}", finding.level.word(), finding.check, finding.what);
        if !finding.advice.is_empty() {
            let _ = writeln!(out, "         -> {}", finding.advice);
        }
    }
    out
}

/// Formats the [`lines`], followed by a summary.
pub fn text(findings: &[Finding], verbose: bool) -> String {
    let mut out = lines(findings, verbose);
    let plural = |number: usize, word: &str| {
        format!("{number} {word}{}", if number == 1 { "" } else { "s" })
    };
    let _ = writeln!(
        out,
        "{}, {}, {} looked at and found right",
        plural(count(findings, Level::Problem), "problem"),
        plural(count(findings, Level::Warning), "warning"),
        plural(count(findings, Level::Good), "thing"),
    );
    out
}

/// Builds the `--json` output: `{"format": "quorate-doctor", "version": 1, "node", "findings":
/// [{"level", "check", "what", "advice"}], "token"}`.
pub fn json(node: &str, findings: &[Finding], token: Option<Value>) -> Value {
    let one = |finding: &Finding| {
        json!({
            "level": finding.level.word().to_lowercase(),
            "check": finding.check,
            "what": finding.what,
            "advice": finding.advice,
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
            Finding::good("key", "right"),
            Finding::warning("votes", "even", "add one"),
            Finding::problem("names", "gone", "write it"),
        ];
        let expected = "warning  votes: even\n         -> add one\nPROBLEM  names: gone\n         \
                        -> write it\n1 problem, 1 warning, 1 thing looked at and found right\n";
        assert_eq!(text(&findings, false), expected);
        assert!(text(&findings, true).starts_with("ok       key: right\n"));
    }
}
