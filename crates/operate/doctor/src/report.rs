//! The findings of one node, and the output of `quorate doctor --all`.

use base::text::escape_lines;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::finding::{self, Kind, Problem, Severity};

/// A result as nodes exchange it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sent {
    level: Severity,
    check: String,
    what: String,
    advice: String,
}

impl From<Problem> for Sent {
    fn from(it: Problem) -> Sent {
        Sent { level: it.severity, check: it.check.into(), what: it.text, advice: it.help }
    }
}

impl From<Sent> for Problem {
    fn from(Sent { level, check, what, advice }: Sent) -> Problem {
        Problem { check: check.into(), help: advice, ..Problem::new(level, Kind::Unknown, what) }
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
        let finding =
            Problem::error(Kind::NodeUnchecked, format!("{node} was not checked: {why}"), advice);
        Report { node: node.to_owned(), findings: vec![finding] }
    }

    pub fn has_problems(&self) -> bool {
        self.findings.iter().any(|finding| finding.severity == Severity::Error)
    }

    pub fn text(&self, verbose: bool) -> String {
        escape_lines(&finding::text(&self.findings, verbose)).to_string()
    }
}

pub(crate) fn text(reports: &[Report], verbose: bool) -> String {
    let section = |it: &Report| format!("[{}]\n{}", escape_lines(&it.node), it.text(verbose));
    Vec::from_iter(reports.iter().map(section)).join("\n")
}

pub(crate) fn json(reports: &[Report]) -> Value {
    let nodes = reports.iter().map(|it| finding::json(&it.node, &it.findings, None));
    json!({"format": "quorate-doctor-all", "version": 1, "nodes": Value::from_iter(nodes)})
}
