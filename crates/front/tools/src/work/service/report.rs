//! The report of `quorate service test`, as text, JSON and HTML.

use base::text::escape_line;
use plans::jobs::failover_test::Finding;
use serde::Serialize;
use status::last_test::TestResult;
use status::model::Time;

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(tag = "action", content = "node", rename_all = "snake_case")]
pub(super) enum Action {
    Move(String),
    Fence(String),
}

impl Action {
    pub fn text(&self) -> String {
        match self {
            Action::Move(node) => format!("move to {node}"),
            Action::Fence(node) => format!("fence {node}"),
        }
    }
}

#[derive(Serialize)]
pub(super) struct Step {
    #[serde(flatten)]
    pub action: Action,
    pub at: Time,
    pub passed: bool,
    /// Where the service ran afterwards.
    pub active_on: Option<String>,
    pub downtime_s: Option<f64>,
    pub measured_from: Option<String>,
    pub not_measured: Option<String>,
}

#[derive(Default, Serialize)]
pub(super) struct Report {
    pub service: String,
    pub cluster: Option<String>,
    pub by: String,
    pub version: &'static str,
    /// The version of the configuration at the beginning.
    pub configuration: String,
    pub began: Time,
    pub ended: Option<Time>,
    /// Null unless the test has run to its end.
    pub result: Option<TestResult>,
    pub planned: Vec<Action>,
    /// For each move.
    pub expected_downtime_s: Option<f64>,
    pub steps: Vec<Step>,
    pub failures: Vec<Finding>,
    pub left_out: Vec<Finding>,
    pub began_on: String,
    pub ended_on: Option<String>,
    pub error: Option<String>,
}

fn date(time: Time) -> String {
    format!("{} UTC", time.to_string().split('.').next().unwrap_or_default().replace('T', " "))
}

impl Step {
    pub fn text(&self) -> String {
        let place = self.active_on.as_ref().filter(|it| self.action != Action::Move((*it).clone()));
        let place = place.map(|it| format!(", then ran on {it}")).unwrap_or_default();
        let downtime = match (self.downtime_s, &self.measured_from) {
            (Some(seconds), Some(node)) => format!("down for {seconds:.1} s, measured from {node}"),
            _ => format!(
                "downtime not measured: {}",
                self.not_measured.as_deref().unwrap_or_default()
            ),
        };
        let verdict = if self.passed { "passed" } else { "did not pass" };
        format!("{}: {verdict}{place}; {downtime}", self.action.text())
    }
}

impl Report {
    fn title(&self) -> String {
        format!(
            "Failover test of {}: {}",
            self.service,
            self.result.map_or("interrupted", TestResult::word)
        )
    }

    fn rows(&self) -> Vec<(String, String)> {
        let row = |name: &str, text: String| (name.to_owned(), text);
        let finding = |name, it: &Finding| row(name, format!("{}: {}", it.node, it.why));
        let mut rows = vec![
            row(
                "Cluster",
                format!(
                    "{}, configuration {}",
                    self.cluster.as_deref().unwrap_or("unnamed"),
                    self.configuration
                ),
            ),
            row("By", format!("{}, with Quorate {}", self.by, self.version)),
            row("Began", format!("{}, on {}", date(self.began), self.began_on)),
        ];
        rows.extend((1..).zip(&self.steps).map(|(n, it)| (format!("Step {n}"), it.text())));
        rows.extend(self.failures.iter().map(|it| finding("Failure", it)));
        rows.extend(self.error.iter().map(|it| row("Error", it.clone())));
        rows.extend(self.left_out.iter().map(|it| finding("Not tested", it)));
        rows.push(row("Not tested", "running for longer than a few seconds on each node".into()));
        if !self.steps.iter().any(|it| matches!(it.action, Action::Fence(_))) {
            rows.push(row("Not tested", "fencing".into()));
        }
        let place = match (&self.ended_on, &self.error) {
            (Some(node), _) => format!("on {node}"),
            (None, Some(_)) => "in an unknown state".into(),
            (None, None) => "and the service does not run".into(),
        };
        rows.extend(self.ended.map(|at| row("Ended", format!("{}, {place}", date(at)))));
        rows
    }

    pub fn text(&self) -> String {
        let rows = self.rows().into_iter().map(|(name, text)| format!("  {name:10}  {text}"));
        [self.title()].into_iter().chain(rows).map(|it| format!("{}\n", escape_line(&it))).collect()
    }

    pub fn json(&self) -> String {
        format!("{}\n", serde_json::json!(self))
    }

    pub fn html(&self) -> String {
        let escaped = |text: &str| {
            let mut out = String::new();
            xml::escape_text(text, &mut out);
            out
        };
        let row = |(name, text): (String, String)| {
            format!("<tr><th scope=row>{name}</th><td>{}</td></tr>\n", escaped(&text))
        };
        let (title, rows) =
            (escaped(&self.title()), String::from_iter(self.rows().into_iter().map(row)));
        format!(
            "<!doctype html>\n<html lang=en>\n<meta charset=utf-8>\n\
             <meta name=viewport content='width=device-width'>\n<title>{title}</title>\n\
             <style>body{{font:1rem/1.5 sans-serif;max-width:50rem;margin:2rem auto;padding:0 1rem}}\
             table{{border-collapse:collapse;width:100%}}th{{white-space:nowrap}}\
             th,td{{border-top:1px solid #bbb;padding:.4rem 1rem .4rem 0;text-align:left;vertical-align:top}}\
             </style>\n<h1>{title}</h1>\n<table>\n{rows}</table>\n</html>\n"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_words_of_an_agent_stay_text() {
        let failures = vec![Finding::new("n2", "<script>\x1b[2J\nResult: passed")];
        let report = Report { failures, result: Some(TestResult::Failed), ..Report::default() };
        assert!(report.html().contains("n2: &lt;script"));
        assert!(!report.text().contains('\x1b') && !report.text().contains("\nResult"));
        assert!(report.text().contains("1970-01-01 00:00:00 UTC"));
    }
}
