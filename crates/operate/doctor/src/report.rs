//! The findings of one node, and the output of `quorate doctor --all`.

use base::text::escape_lines;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::finding::{self, Kind, Level, Problem, Severity};

/// A result as nodes exchange it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sent {
    level: Severity,
    check: String,
    what: String,
    advice: String,
    /// The words of the kind and of the [`Level`]. Releases up to 0.4.0 send neither.
    #[serde(default)]
    kind: String,
    #[serde(default)]
    urgency: String,
}

impl From<Problem> for Sent {
    fn from(it: Problem) -> Sent {
        let (kind, urgency) = (it.kind.word().into(), it.level.word().into());
        Sent {
            level: it.severity,
            check: it.check.into(),
            what: it.text,
            advice: it.help,
            kind,
            urgency,
        }
    }
}

impl From<Sent> for Problem {
    fn from(Sent { level, check, what, advice, kind, urgency }: Sent) -> Problem {
        let problem = Problem::new(level, Kind::parse(&kind).unwrap_or(Kind::Unknown), what);
        let level = Level::parse(&urgency).unwrap_or(Level::Watch);
        Problem { check: check.into(), help: advice, level, ..problem }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub node: String,
    pub findings: Vec<Problem>,
}

impl Report {
    /// A node that could not be checked does not count as healthy.
    pub fn unchecked(node: &str, why: impl std::fmt::Display) -> Report {
        let advice = format!("run `quorate doctor` on {node}");
        let finding = not_checked(format!("{node} was not checked: {why}"), advice);
        Report { node: node.to_owned(), findings: vec![finding] }
    }

    pub fn has_problems(&self) -> bool {
        self.findings.iter().any(|finding| finding.severity == Severity::Error)
    }

    pub fn text(&self, verbose: bool) -> String {
        escape_lines(&finding::with_levels(&self.findings, verbose)).to_string()
    }
}

/// It fails the doctor, but says nothing about the services.
pub(crate) fn not_checked(what: String, advice: impl Into<String>) -> Problem {
    Problem { level: Level::Watch, ..Problem::error(Kind::NodeUnchecked, what, advice) }
}

pub(crate) fn text(reports: &[Report], verbose: bool) -> String {
    let section = |it: &Report| format!("[{}]\n{}", escape_lines(&it.node), it.text(verbose));
    Vec::from_iter(reports.iter().map(section)).join("\n")
}

pub(crate) fn json(reports: &[Report]) -> Value {
    let nodes = reports.iter().map(|it| finding::json(&it.node, &it.findings, None));
    json!({"format": "quorate-doctor-all", "version": 1, "nodes": Value::from_iter(nodes)})
}
