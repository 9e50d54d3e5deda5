//! Formats the report of a crash test as text and JSON, in crmsh's format.

use serde_json::Value;

use super::{Cluster, expected, title};
use crate::cluster::options::Fault;

/// A test and its messages so far.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Record {
    title: String,
    started: String,
    messages: Vec<String>,
    /// Additional fields, which depend on the fault.
    fields: Vec<(&'static str, Value)>,
}

impl Record {
    /// `started` is a timestamp in crmsh's format.
    pub(super) fn new(fault: &Fault, kill_loop: bool, cluster: &Cluster, started: &str) -> Record {
        let fencing = [
            ("Fence action", Value::from(cluster.action.as_str())),
            // crmsh writes this number as a string.
            ("Fence timeout", Value::from(cluster.timeout.as_secs().to_string())),
        ];
        let fields = match fault {
            Fault::Kill(_) => {
                vec![
                    ("Looping Kill", kill_loop.into()),
                    ("Expected State", expected(fault, kill_loop).into()),
                ]
            }
            Fault::Fence(_) => fencing.into(),
            Fault::Split => [("Expected Result", expected(fault, kill_loop).into())]
                .into_iter()
                .chain(fencing)
                .collect(),
        };
        Record { title: title(fault), started: started.to_owned(), messages: Vec::new(), fields }
    }

    /// Appends a message with its time and severity (`INFO`, `ERROR`).
    pub(super) fn add(&mut self, time: &str, kind: &str, text: &str) {
        self.messages.push(format!("{time} {kind}:{text}"));
    }

    /// The header that is printed before the test.
    pub(super) fn head(&self) -> String {
        let mut text = format!("\n{}\n{:<19}{}\n", "=".repeat(46), "Testcase:", self.title);
        for (name, value) in &self.fields {
            let value = match value {
                Value::String(value) => value.clone(),
                Value::Bool(true) => "True".into(),
                _ => "False".into(),
            };
            text.push_str(&format!("{:<19}{value}\n", format!("{name}:")));
        }
        text.push('\n');
        text
    }

    /// The contents of the report file: a list with this test as its only entry.
    pub(super) fn json(&self) -> String {
        let mut members = vec![
            ("Timestamp", Value::from(self.started.as_str())),
            ("Description", Value::from(self.title.as_str())),
            ("Messages", Value::from(self.messages.clone())),
        ];
        members.extend(self.fields.iter().cloned());
        base::json::pretty(&Value::Array(vec![Value::from_iter(members)])) + "\n"
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::cluster::options::Daemon;

    #[test]
    fn report_matches_crmsh_format() {
        let cluster = Cluster {
            here: "n1".into(),
            nodes: Vec::new(),
            fencing_enabled: true,
            has_device: true,
            action: "reboot".into(),
            timeout: Duration::from_secs(60),
        };
        let fault = Fault::Kill(Daemon::Pacemakerd);
        let mut record = Record::new(&fault, false, &cluster, "2026/01/02 03:04:05");
        record.add("2026/01/02 03:04:06", "INFO", "Process pacemakerd(7) is running...");
        assert_eq!(
            record.head(),
            "\n==============================================\n\
             Testcase:          Force kill pacemakerd\n\
             Looping Kill:      False\n\
             Expected State:    pacemakerd process restarted\n\n"
        );
        assert_eq!(
            record.json(),
            r#"[
  {
    "Timestamp": "2026/01/02 03:04:05",
    "Description": "Force kill pacemakerd",
    "Messages": [
      "2026/01/02 03:04:06 INFO:Process pacemakerd(7) is running..."
    ],
    "Looping Kill": false,
    "Expected State": "pacemakerd process restarted"
  }
]
"#
        );
        let record = Record::new(&Fault::Fence("n2".into()), false, &cluster, "");
        assert!(
            record.json().contains("\"Fence action\": \"reboot\",\n    \"Fence timeout\": \"60\"")
        );
    }
}
