//! The findings of one node, and the output of `quorate doctor --all`.

use base::text::escape_lines;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::finding::{self, Finding, Level};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub node: String,
    pub findings: Vec<Finding>,
}

impl Report {
    /// A node that could not be checked does not count as healthy.
    pub fn unchecked(node: &str, why: impl std::fmt::Display) -> Report {
        let advice = format!("run `quorate doctor` on {node}");
        let finding = Finding::problem("nodes", format!("{node} was not checked: {why}"), advice);
        Report { node: node.to_owned(), findings: vec![finding] }
    }

    pub fn has_problems(&self) -> bool {
        self.findings.iter().any(|finding| finding.level == Level::Problem)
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
