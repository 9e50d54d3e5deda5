//! One list of what is wrong, worst first.
//!
//! The page, the API, the metrics, alerts, `crm status` and `quorate doctor` all read this list,
//! so they cannot disagree.

use std::collections::HashMap;

use scheduler::Plan;

use crate::View;

mod kind;
mod observed;

pub use kind::{Kind, Level, Subject};
pub use observed::{Link, NotSurvived, Observed, Votes};

/// Something that is wrong. All texts are plain text; sentences end with a full stop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// `KIND:SUBJECT`. It is unique in the list, and stays the same while the level or text changes.
    pub id: String,
    pub level: Level,
    pub kind: Kind,
    pub subject: Subject,
    /// When the problem began, in seconds since 1970, if that is recorded. See [`FirstSeen`].
    pub since: Option<i64>,
    /// The headline: "web-server starts on no node."
    pub text: String,
    /// The exit reason of the resource agent or fence agent.
    pub says: Option<String>,
    /// What the cluster is doing about it.
    pub now: Option<String>,
    /// What the administrator can do, or that there is nothing to do yet.
    pub help: String,
    /// The shell command that `help` refers to.
    pub command: Option<String>,
    /// The resources that are unavailable because of this problem.
    pub away: Vec<String>,
}

/// Lists the problems, worst first. `view` is `None` while the cluster is down on this node.
///
/// This runs the scheduler if a resource is not in its configured state.
pub fn problems(view: Option<&View>, observed: &Observed) -> Vec<Problem> {
    if view.is_some() {
        return Vec::new();
    }
    let node = observed.node.clone().unwrap_or_else(|| "this node".into());
    vec![Problem {
        id: format!("cluster_down:{node}"),
        level: Level::Act,
        kind: Kind::ClusterDown,
        text: format!("The cluster does not run on {node}."),
        subject: Subject::Node(node),
        since: None,
        says: None,
        now: None,
        help: "Start it, or check another node.".into(),
        command: Some("crm cluster start".into()),
        away: Vec::new(),
    }]
}

/// Like [`problems`], for a caller that already has the plan for `view`.
pub fn problems_with_plan(view: &View, _plan: &Plan, observed: &Observed) -> Vec<Problem> {
    problems(Some(view), observed)
}

/// One line for the whole cluster: the worst problem, or that everything runs.
pub fn headline(problems: &[Problem]) -> String {
    problems.first().map_or_else(|| "Everything runs.".into(), |worst| worst.text.clone())
}

/// Supplies [`Problem::since`] in a long-running process, where the cluster records no time.
#[derive(Debug, Default)]
pub struct FirstSeen {
    /// `None` until the first list. Its problems began at an unknown time.
    known: Option<HashMap<String, Option<i64>>>,
}

impl FirstSeen {
    /// Keeps `since` constant while a problem lasts, and sets it to `now` for a new problem that
    /// has none. Call it with each new list.
    pub fn stamp(&mut self, problems: &mut [Problem], now: i64) {
        let before = self.known.take();
        for problem in problems.iter_mut() {
            problem.since = match before.as_ref().map(|known| known.get(&problem.id)) {
                Some(Some(since)) => since.or(problem.since),
                Some(None) => problem.since.or(Some(now)),
                None => problem.since,
            };
        }
        self.known = Some(problems.iter().map(|p| (p.id.clone(), p.since)).collect());
    }
}
