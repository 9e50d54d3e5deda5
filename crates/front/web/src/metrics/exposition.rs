//! Writes Prometheus' text format, version 0.0.4.
//!
//! The crate `prometheus-client` writes only OpenMetrics, which `promtool check metrics` does not
//! read, and it writes infinity as `inf` where `ha_cluster_exporter` has `+Inf`.

use std::collections::HashSet;
use std::fmt::Write;
use std::time::Duration;

pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Where a group of series comes from, and whether it could be read.
pub struct Collector {
    pub name: &'static str,
    pub succeeded: bool,
    pub took: Duration,
}

#[derive(Default)]
pub struct Exposition(String);

/// A metric family: all series with the same name. `HELP` and `TYPE` are written with the first
/// one.
pub struct Family<'a> {
    out: &'a mut String,
    name: &'a str,
    kind: &'static str,
    help: &'a str,
    /// The label sets written so far.
    written: HashSet<String>,
}

impl Exposition {
    /// Adds the result of another [`finish`](Self::finish).
    pub fn append(&mut self, text: &str) {
        self.0.push_str(text);
    }

    pub fn gauge<'a>(&'a mut self, name: &'a str, help: &'a str) -> Family<'a> {
        Family { out: &mut self.0, name, kind: "gauge", help, written: HashSet::new() }
    }

    pub fn counter<'a>(&'a mut self, name: &'a str, help: &'a str) -> Family<'a> {
        Family { kind: "counter", ..self.gauge(name, help) }
    }

    pub fn finish(self) -> String {
        self.0
    }
}

impl Family<'_> {
    /// Adds a series. A repeated label set is dropped, because Prometheus rejects it; the stopped
    /// instances of a clone have the same labels.
    pub fn add(&mut self, labels: &[(&str, &str)], value: impl Into<f64>) {
        let Family { out, name, kind, help, written } = self;
        let labels = label_set(labels);
        if written.contains(&labels) {
            return;
        }
        // Writing to a string does not fail.
        if written.is_empty() {
            let _ = write!(out, "# HELP {name} {help}\n# TYPE {name} {kind}\n");
        }
        let _ = match value.into() {
            f64::INFINITY => writeln!(out, "{name}{labels} +Inf"),
            f64::NEG_INFINITY => writeln!(out, "{name}{labels} -Inf"),
            value => writeln!(out, "{name}{labels} {value}"),
        };
        written.insert(labels);
    }

    pub fn flag(&mut self, labels: &[(&str, &str)], value: bool) {
        self.add(labels, u8::from(value));
    }
}

fn label_set(labels: &[(&str, &str)]) -> String {
    let mut text = String::new();
    for (name, value) in labels {
        text.push(if text.is_empty() { '{' } else { ',' });
        text.extend([name, "=\""]);
        for c in value.chars() {
            match c {
                '\n' => text.push_str("\\n"),
                '\\' | '"' => text.extend(['\\', c]),
                c => text.push(c),
            }
        }
        text.push('"');
    }
    if !text.is_empty() {
        text.push('}');
    }
    text
}
