//! The rules about a configuration, and the checkers that apply each.
//!
//! A rule gives every checker the same kind. Its words can differ, because scripts match them.

use std::cell::OnceCell;
use std::collections::HashSet;

use super::{Observed, Problem, Severity};
use crate::coverage::{Coverage, Known, coverage};
use crate::{FenceEvent, View};

mod circumstances;
mod fencing;
mod options;
mod readiness;
mod resources;
mod silenced;

pub(super) use fencing::no_fence_device;
pub use fencing::{of_node, of_risk};
pub use options::{INVALID_VALUE, invalid_values, of_message};
pub use readiness::{of_arrivals, of_late_nodes, of_rejoin, of_resource_risk, of_restarts};
pub use resources::unknown_node;
pub use silenced::silencing_command;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Checker {
    /// The problem list.
    Status,
    /// What the status shows below that list; see [`Kind::is_hint`](super::Kind::is_hint).
    Hints,
    Doctor,
    /// The review of every change, with or without a plan.
    Commit,
    Plan,
}

use Checker::{Commit, Doctor, Hints, Plan, Status};

type Rule = fn(&Setup<'_>, Checker) -> Vec<Problem>;

/// In the order of the doctor's output.
const RULES: &[(Rule, &[Checker])] = &[
    // A commit compares two states, and so calls `of_risk` and `of_node` itself.
    (fencing::risks, &[Status, Doctor]),
    (options::errors, &[Status, Doctor]),
    // The problem list calls this in place of the resources that cannot start.
    (no_fence_device, &[Doctor]),
    (fencing::nodes, &[Status, Doctor]),
    (fencing::disabled, &[Status, Doctor, Plan]),
    (options::quorum_ignored, &[Hints, Doctor, Plan]),
    (options::maintenance, &[Status, Doctor]),
    (fencing::unconfirmed, &[Hints, Doctor, Commit]),
    (resources::no_monitor, &[Hints, Doctor, Commit]),
    (resources::unknown_nodes, &[Hints, Doctor, Plan]),
    (readiness::devices, &[Status, Doctor]),
    // A plan and a commit call `of_arrivals` and `of_resource_risk` for what they change.
    (readiness::takeovers, &[Status, Doctor]),
    (readiness::hosts, &[Status, Doctor]),
    (readiness::hints, &[Hints, Doctor]),
];

/// What the rules read.
pub struct Setup<'a> {
    pub view: &'a View,
    pub known: Known,
    /// The number of nodes, for a caller that knows more than the CIB.
    pub node_count: Option<usize>,
    pub history: &'a [FenceEvent],
    /// Computed when a rule needs it, unless the caller has it.
    pub coverage: OnceCell<Coverage>,
}

impl<'a> Setup<'a> {
    pub fn new(view: &'a View) -> Setup<'a> {
        let history = view.live.as_ref().and_then(|it| it.fencing.as_deref().ok());
        let (known, node_count, coverage) = Default::default();
        Setup { view, known, node_count, history: history.unwrap_or_default(), coverage }
    }

    pub(super) fn observed(view: &'a View, observed: &'a Observed) -> Setup<'a> {
        let mut setup = Setup::new(view);
        setup.known.votes = observed.votes;
        setup.history = observed.fencing_history(view);
        setup
    }

    /// Applies the checker's rules. Leaves out the hints that are silenced.
    pub fn check(&self, checker: Checker) -> Vec<Problem> {
        self.shown_and_silenced(checker).0
    }

    /// The hints to show, and those that are silenced.
    pub fn hints(&self) -> (Vec<Problem>, Vec<Problem>) {
        self.shown_and_silenced(Hints)
    }

    fn shown_and_silenced(&self, checker: Checker) -> (Vec<Problem>, Vec<Problem>) {
        let selected = RULES.iter().filter(|(_, checkers)| checkers.contains(&checker));
        let mut found = Vec::from_iter(selected.flat_map(|(rule, _)| rule(self, checker)));
        circumstances::apply(&mut found, self, checker);
        found.into_iter().partition(|it| !silenced::is_silenced(&self.view.cib, it))
    }

    fn coverage(&self) -> &Coverage {
        self.coverage.get_or_init(|| coverage(self.view, &self.known))
    }
}

/// What the checker finds after a change, and did not find before.
pub fn added(before: &View, after: &View, checker: Checker) -> Vec<Problem> {
    let known = Setup::new(before).check(checker).into_iter();
    let known: HashSet<String> = known.map(|it| it.text).collect();
    Setup::new(after).check(checker).into_iter().filter(|it| !known.contains(&it.text)).collect()
}

impl Problem {
    /// The same problem in another checker's words, which include the reason and the command.
    fn worded(self, severity: Severity, text: impl Into<String>, help: &str) -> Problem {
        let (text, help) = (text.into(), help.into());
        Problem { severity, text, help, reason: None, command: None, ..self }
    }
}
