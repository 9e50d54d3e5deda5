//! The text and JSON output of the results of checks.

use serde_json::{Value, json};

pub use status::problems::{Kind, Level, Problem, Severity};

pub(crate) fn label(severity: Severity) -> &'static str {
    match severity {
        Severity::Good => "ok",
        Severity::Note => "note",
        Severity::Warning => "warning",
        Severity::Error => "PROBLEM",
    }
}

/// The level of a finding that is a problem. A passed check and a remark have none.
fn level(finding: &Problem) -> Option<Level> {
    let is_problem = match finding.severity {
        Severity::Good => false,
        Severity::Note => finding.kind.is_listed(),
        Severity::Warning | Severity::Error => true,
    };
    is_problem.then_some(finding.level)
}

fn shown(findings: &[Problem], verbose: bool) -> impl Iterator<Item = &Problem> {
    findings.iter().filter(move |finding| verbose || finding.severity > Severity::Good)
}

fn line(label: &str, finding: &Problem) -> String {
    format!("{label:8} {}: {}\n", finding.check, finding.text)
}

fn with_advice(label: &str, finding: &Problem) -> String {
    let advice = (!finding.help.is_empty()).then(|| format!("         -> {}\n", finding.help));
    line(label, finding) + &advice.unwrap_or_default()
}

/// Formats the results of a command's own checks: one line for each, with its advice below. Passed
/// checks need `verbose`.
pub fn lines(findings: &[Problem], verbose: bool) -> String {
    shown(findings, verbose).map(|it| with_advice(label(it.severity), it)).collect()
}

/// Formats the [`lines`], followed by a summary.
pub fn text(findings: &[Problem], verbose: bool) -> String {
    lines(findings, verbose) + &summary(findings.iter().map(|it| it.severity))
}

/// Formats the doctor's findings with the levels of the status. Then it explains the exit status,
/// with the lines that scripts search for.
pub fn with_levels(findings: &[Problem], verbose: bool) -> String {
    let mut out = String::new();
    for finding in shown(findings, verbose) {
        out += &with_advice(level(finding).map_or(label(finding.severity), Level::word), finding);
        if level(finding).is_some() && finding.kind.is_listed() {
            out += &format!("         Manual: {}\n", base::program::manual(&finding.kind.manual()));
        }
    }
    let is_urgent = |it: &Problem| level(it).is_some_and(|it| it < Level::Watch);
    let failed = Vec::from_iter(findings.iter().filter(|it| it.severity == Severity::Error));
    if !failed.is_empty() {
        out += "\nThe exit status is 1, because these checks have failed:\n";
        out.extend(failed.iter().map(|it| line(label(it.severity), it)));
    } else if findings.iter().any(is_urgent) {
        out += "\nNo check of this node has failed, so the exit status is 0. For the cluster, use \
                that of `quorate status`.\n";
    }
    let counted_as = |it: &Problem| match level(it) {
        _ if is_urgent(it) => Severity::Error,
        Some(_) => it.severity.max(Severity::Warning),
        None => it.severity,
    };
    out + &summary(findings.iter().map(counted_as))
}

fn summary(all: impl Iterator<Item = Severity> + Clone) -> String {
    let count = |severity: Severity, word: &str| {
        let number = all.clone().filter(|it| *it == severity).count();
        format!("{number} {word}{}", if number == 1 { "" } else { "s" })
    };
    format!(
        "{}, {}, {} looked at and found right\n",
        count(Severity::Error, "problem"),
        count(Severity::Warning, "warning"),
        count(Severity::Good, "thing"),
    )
}

/// Builds the `--json` output: `{"format": "quorate-doctor", "version": 1, "node", "findings":
/// [{"level", "check", "what", "advice", "kind", "status_level", "manual"}], "token"}`.
pub fn json(node: &str, findings: &[Problem], token: Option<Value>) -> Value {
    let one = |finding: &Problem| {
        json!({
            "level": label(finding.severity).to_lowercase(),
            "check": finding.check,
            "what": finding.text,
            "advice": finding.help,
            "kind": finding.kind.word(),
            "status_level": level(finding).map(Level::word),
            "manual": level(finding).map(|_| finding.kind.manual()),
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

    #[test]
    fn a_problem_of_the_cluster_has_its_level_and_counts() {
        let stuck =
            Problem { level: Level::Act, ..Problem::warning(Kind::PlannedWorkStuck, "stuck", "") };
        let findings = [
            stuck,
            Problem::note(Kind::NodeStandby, "standby"),
            Problem::note(Kind::Ring, "remark"),
        ];
        let text = with_levels(&findings, false);
        let lines = Vec::from_iter(text.lines());
        assert_eq!(lines[0], "act      cluster: stuck");
        assert!(lines[1].ends_with("/docs/job-stuck.md"), "{text}");
        assert_eq!([lines[2], lines[4]], ["watch    cluster: standby", "note     ring: remark"]);
        assert!(
            text.ends_with("\n1 problem, 1 warning, 0 things looked at and found right\n"),
            "{text}"
        );
        assert!(!text.contains("PROBLEM"), "{text}");
        let first = &json("n1", &findings, None)["findings"][0];
        assert_eq!([&first["level"], &first["status_level"]], ["warning", "act"]);
    }

    #[test]
    fn a_failed_check_keeps_its_released_line() {
        let text = with_levels(&[Problem::error(Kind::Names, "gone", "write it")], false);
        assert!(text.starts_with("act      names: gone\n         -> write it\n"), "{text}");
        assert!(text.contains("\nPROBLEM  names: gone\n1 problem, "), "{text}");
    }
}
