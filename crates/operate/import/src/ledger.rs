//! Tracks the outcome of every directive: a line, statement or XML attribute of the input files.
//!
//! Parsers register each directive and get a [`Directive`] handle, often called `id`. The
//! conversion then assigns it an [`Outcome`]. The report iterates over directives, so each appears
//! exactly once, even if no rule handled it.

use std::collections::{BTreeMap, HashMap};

/// A handle to a registered directive, created by [`Ledger::read`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Directive(usize);

/// The sections of the report.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum List {
    /// Converted, but the behaviour differs.
    Different,
    /// Not converted.
    Dropped,
    /// The administrator must convert it by hand.
    Manual,
    /// Converted with the same behaviour.
    Carried,
    /// Had no effect in the old cluster either.
    NoEffect,
}

/// The consequence of ignoring a report entry. The report is sorted in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Risk {
    /// Data can be lost.
    Data,
    /// A service can stop, or not start.
    Service,
    /// Harmless.
    Low,
}

/// How a directive was handled.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    pub list: List,
    pub risk: Risk,
    /// The replacement, or the reason for dropping the directive and what to do.
    pub what: String,
}

/// A registered directive.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    /// The file, as the user gave it.
    pub file: String,
    /// Counted from 1.
    pub line: usize,
    /// The enclosing XML element or `corosync.conf` section; otherwise empty. Directives with the
    /// same line, head and outcome are reported together.
    pub head: String,
    /// The directive itself, without secrets.
    pub text: String,
    /// `None` if no rule handled the directive.
    pub outcome: Option<Outcome>,
    /// The latest [`File::reading`] in which the directive was found.
    last_reading: usize,
}

impl Entry {
    /// `FILE:LINE` and the directive, as the report names it.
    pub fn place(&self) -> String {
        let text = format!("{} {}", self.head, self.text);
        format!("{}:{} {}", self.file, self.line, text.trim())
    }
}

/// All directives, plus general notes for the user.
#[derive(Clone, Default, Debug)]
pub struct Ledger {
    entries: Vec<Entry>,
    /// Indexes into `entries`, by file, line, head and text.
    places: HashMap<(String, usize, String, String), Vec<usize>>,
    notes: Vec<Outcome>,
    headlines: Vec<Outcome>,
    /// For the index of an entry that repeats another directive, that directive.
    copies: BTreeMap<usize, Directive>,
    /// Directives that became a parameter, each with the resource and the parameter's name.
    parameters: Vec<(Directive, String, String)>,
    /// Resources whose definition the user must complete, each with what to do.
    incomplete: Vec<(String, String)>,
}

impl Ledger {
    /// Registers a directive. Reading the same file for several nodes creates no duplicates.
    pub fn read(&mut self, file: &File<'_>, line: usize, head: &str, text: &str) -> Directive {
        let key = (file.name.to_owned(), line, head.to_owned(), text.to_owned());
        let same = self.places.entry(key).or_default();
        // Reuse an entry from an earlier pass over the file, but not one from this pass: the same
        // text may occur twice on one line.
        let again = same.iter().find(|at| {
            let entry: &Entry = &self.entries[**at];
            entry.last_reading < file.reading
        });
        if let Some(at) = again {
            self.entries[*at].last_reading = file.reading;
            return Directive(*at);
        }
        let at = self.entries.len();
        same.push(at);
        self.entries.push(Entry {
            file: file.name.to_owned(),
            line,
            head: head.to_owned(),
            text: text.to_owned(),
            outcome: None,
            last_reading: file.reading,
        });
        Directive(at)
    }

    fn record_outcome(&mut self, directive: Directive, list: List, risk: Risk, what: String) {
        // The first outcome wins, for example if several services share a definition.
        self.entries[directive.0].outcome.get_or_insert(Outcome { list, risk, what });
    }

    /// Records a directive as converted with the same behaviour.
    pub fn carried(&mut self, directive: Directive, what: impl Into<String>) {
        self.record_outcome(directive, List::Carried, Risk::Low, what.into());
    }

    /// Records a directive as converted with different behaviour.
    pub fn different(&mut self, directive: Directive, risk: Risk, what: impl Into<String>) {
        self.record_outcome(directive, List::Different, risk, what.into());
    }

    /// Records a directive as dropped, with the reason and advice.
    pub fn dropped(&mut self, directive: Directive, risk: Risk, why: impl Into<String>) {
        self.record_outcome(directive, List::Dropped, risk, why.into());
    }

    /// Records a directive as dropped although it decides where a service runs. The report also
    /// names it at its top.
    pub fn dropped_placement(&mut self, directive: Directive, why: impl Into<String>) {
        if self.has_outcome(directive) {
            return;
        }
        let (place, why) = (self.entries[directive.0].place(), why.into());
        self.headline(Risk::Service, format!("{place} is not carried over: {why}"));
        self.dropped(directive, Risk::Service, why);
    }

    /// Records a directive as unnecessary in the new cluster.
    pub fn not_needed(&mut self, directive: Directive, why: &str) {
        self.record_outcome(directive, List::Dropped, Risk::Low, format!("not needed: {why}"));
    }

    /// Records a directive as requiring manual work.
    pub fn by_hand(&mut self, directive: Directive, risk: Risk, what: impl Into<String>) {
        self.record_outcome(directive, List::Manual, risk, what.into());
    }

    /// Records a directive as having had no effect in the old cluster.
    pub fn no_effect(&mut self, directive: Directive, why: impl Into<String>) {
        self.record_outcome(directive, List::NoEffect, Risk::Low, why.into());
    }

    /// Gives a directive the outcome that `original`, its equal, has or will get.
    pub fn same_as(&mut self, directive: Directive, original: Directive) {
        if directive != original {
            self.copies.insert(directive.0, original);
        }
    }

    /// Records the outcomes that [`same_as`](Self::same_as) has deferred.
    pub(crate) fn resolve_copies(&mut self) {
        for (copy, original) in std::mem::take(&mut self.copies) {
            let Entry { file, line, outcome, .. } = &self.entries[original.0];
            if let Some(Outcome { list, risk, .. }) = *outcome {
                let what = if *file == self.entries[copy].file {
                    format!("as in line {line}")
                } else {
                    format!("as in {file}")
                };
                self.record_outcome(Directive(copy), list, risk, what);
            }
        }
    }

    /// Remembers which parameter a directive became, in case the agent does not have it.
    pub fn becomes_parameter(&mut self, directive: Directive, resource: &str, name: &str) {
        self.parameters.push((directive, resource.to_owned(), name.to_owned()));
    }

    /// Withdraws the outcome of the directives that became a parameter which the agent lacks.
    pub(crate) fn reject_parameter(&mut self, resource: &str, name: &str) {
        for (directive, of, known) in &self.parameters {
            if of == resource && known == name {
                let what = format!("the agent has no parameter {name}; see the top of this report");
                let outcome = Outcome { list: List::Dropped, risk: Risk::Service, what };
                self.entries[directive.0].outcome = Some(outcome);
            }
        }
    }

    /// Records that a resource does not load or start until the user has done `what`.
    pub fn incomplete(&mut self, resource: &str, what: impl Into<String>) {
        self.incomplete.push((resource.to_owned(), what.into()));
    }

    pub(crate) fn take_incomplete(&mut self) -> Vec<(String, String)> {
        std::mem::take(&mut self.incomplete)
    }

    /// Adds a note that belongs to no directive. Duplicates are ignored.
    pub fn note(&mut self, list: List, risk: Risk, what: impl Into<String>) {
        let note = Outcome { list, risk, what: what.into() };
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// Adds a warning at the top of the report. Duplicates are ignored.
    pub fn headline(&mut self, risk: Risk, what: impl Into<String>) {
        let headline = Outcome { list: List::Different, risk, what: what.into() };
        if !self.headlines.contains(&headline) {
            self.headlines.push(headline);
        }
    }

    /// The warnings for the top of the report, highest risk first.
    pub fn headlines(&self) -> Vec<&Outcome> {
        let mut all: Vec<&Outcome> = self.headlines.iter().collect();
        all.sort_by_key(|outcome| outcome.risk);
        all
    }

    /// Adds a manual task that belongs to no directive.
    pub fn to_do(&mut self, risk: Risk, what: impl Into<String>) {
        self.note(List::Manual, risk, what);
    }

    /// All directives in the order they were read.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// The notes that belong to no directive.
    pub fn notes(&self) -> &[Outcome] {
        &self.notes
    }

    pub fn has_outcome(&self, directive: Directive) -> bool {
        self.entries[directive.0].outcome.is_some() || self.copies.contains_key(&directive.0)
    }
}

/// The file that directives are read from.
#[derive(Clone, Copy, Debug)]
pub struct File<'a> {
    pub name: &'a str,
    /// Which pass over the file this is, from 1. A file can be read once for each of several nodes.
    pub reading: usize,
}

/// Returns the value for the report: asterisks if `name` suggests a secret.
pub fn mask_secret<'a>(name: &str, value: &'a str) -> &'a str {
    if base::secrets::is_secret(name) && !value.is_empty() { base::secrets::HIDDEN } else { value }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: File<'_> = File { name: "a", reading: 1 };

    #[test]
    fn every_directive_is_there_once() {
        let mut ledger = Ledger::default();
        let first = ledger.read(&FILE, 1, "", "x 1");
        ledger.read(&FILE, 1, "", "x 1");
        assert_eq!(ledger.entries().len(), 2, "a line can say the same twice");
        assert_eq!(ledger.read(&File { name: "a", reading: 2 }, 1, "", "x 1"), first);
        ledger.carried(first, "x: 1");
        ledger.no_effect(first, "again");
        assert_eq!(ledger.entries()[0].outcome.as_ref().unwrap().what, "x: 1");
        assert_eq!(ledger.entries()[1].outcome, None);
    }

    #[test]
    fn secrets_are_hidden() {
        assert_eq!(mask_secret("passwd", "x"), "******");
        assert_eq!(mask_secret("login", "x"), "x");
        assert_eq!(mask_secret("ip", "x"), "x");
    }
}
