//! Compares what the cluster has done, according to the journal of events, with a plan.

use std::collections::BTreeSet;

use admin::history::timeline::{OFFLINE, Timeline};
use events::{ActionResult, Event, EventData, FencingResult};
use scheduler::text::base_id;
use scheduler::whatif::ExecutedAction;
use status::model::Failure;

mod reader;
#[cfg(test)]
mod tests;

pub use reader::Reader;

/// The actions that change a resource's state.
const TASKS: [&str; 8] =
    ["start", "stop", "promote", "demote", "migrate_to", "migrate_from", "reload", "reload-agent"];
const DIFFERENCES_MAX: usize = 20;

/// What a plan has announced.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Announced {
    /// Without instance numbers, which the scheduler may change.
    actions: BTreeSet<ExecutedAction>,
    /// Those of `actions` that the cluster would perform without the command, too.
    unrelated: BTreeSet<ExecutedAction>,
    /// The stops of copies that ran outside the cluster. A copy may also have ended by itself.
    optional: BTreeSet<ExecutedAction>,
    fenced: BTreeSet<String>,
}

/// How the cluster has differed from a plan, as lines for the administrator.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Comparison {
    /// The plan's own actions that have failed, and the fencing that followed. The command fails.
    pub failures: Vec<String>,
    /// Whatever else was not as planned, or is unknown.
    pub differences: Vec<String>,
}

fn action(resource: &str, task: &str, node: &str) -> Option<ExecutedAction> {
    let (resource, node) = (base_id(resource).into(), node.into());
    TASKS.contains(&task).then(|| ExecutedAction { resource, task: task.into(), node })
}

fn compared<'a>(all: impl IntoIterator<Item = &'a ExecutedAction>) -> BTreeSet<ExecutedAction> {
    all.into_iter().filter_map(|it| action(&it.resource, &it.task, &it.node)).collect()
}

/// An action as a plan shows it.
pub(crate) fn step(action: &ExecutedAction) -> Option<String> {
    let (resource, node) = (base_id(&action.resource), &action.node);
    match action.task.as_str() {
        "migrate_to" => None,
        "cancel" => Some(format!("cancel the monitors of {resource} on {node}")),
        "migrate_from" => Some(format!("migrate {resource} to {node}")),
        "reload-agent" => Some(format!("reload {resource} on {node}")),
        task => Some(format!("{task} {resource} on {node}")),
    }
}

impl Announced {
    pub fn new<'a>(
        actions: impl IntoIterator<Item = &'a ExecutedAction>,
        fenced: impl IntoIterator<Item = String>,
    ) -> Announced {
        let (actions, fenced) = (compared(actions), fenced.into_iter().collect());
        Announced { actions, fenced, ..Announced::default() }
    }

    /// `anyway` is what the cluster was about to do before the command.
    #[must_use]
    pub(crate) fn with_unrelated(self, anyway: &[ExecutedAction]) -> Announced {
        Announced { unrelated: compared(anyway), ..self }
    }

    /// Also announces that the cluster stops these resources on these nodes, if they run there.
    #[must_use]
    pub(crate) fn with_stops<'a>(
        self,
        copies: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> Announced {
        let optional = copies.filter_map(|(resource, node)| action(resource, "stop", node));
        Announced { optional: optional.collect(), ..self }
    }

    /// The actions of both plans.
    #[must_use]
    pub fn and(mut self, other: Announced) -> Announced {
        self.actions.extend(other.actions);
        self.unrelated.extend(other.unrelated);
        self.optional.extend(other.optional);
        self.fenced.extend(other.fenced);
        self
    }

    pub fn is_empty(&self) -> bool {
        self.actions.is_empty() && self.fenced.is_empty()
    }

    fn acts_on(&self, resource: &str) -> bool {
        self.actions.difference(&self.unrelated).any(|it| it.resource == base_id(resource))
    }

    /// The plan's own actions among failures that the CIB has recorded since the commit.
    fn own_failures<'a>(&self, recorded: impl Iterator<Item = &'a Failure>) -> Vec<String> {
        let own = recorded.filter(|it| TASKS.contains(&&*it.task) && self.acts_on(&it.resource));
        let result = ActionResult::Failed;
        own.map(|it| failure(&it.resource, &it.task, &it.node, result, it.says.as_deref()))
            .collect()
    }

    /// Whether every announced action has succeeded.
    pub fn is_done(&self, events: &[Event]) -> bool {
        let done = BTreeSet::from_iter(events.iter().filter_map(succeeded));
        self.fenced.is_empty() && self.actions.is_subset(&done)
    }

    /// `timeline` has the events since the plan was committed.
    pub fn compare(&self, timeline: &Timeline) -> Comparison {
        let mut found = Comparison::default();
        // The nodes that a failure of an own action can get fenced. A remote node has the name of
        // its connection.
        let mut endangered = BTreeSet::new();
        let mut tried = BTreeSet::new();
        for event in &timeline.events {
            let node = &event.node;
            match &event.data {
                EventData::Action { resource, task, result, says, interval_s, .. } => {
                    let (done, id) = (action(resource, task, node), base_id(resource));
                    if *result != ActionResult::Ok {
                        let text = failure(id, task, node, *result, says.as_deref());
                        if done.is_some() && self.acts_on(id) {
                            endangered.extend([node.as_str(), id]);
                            found.failures.push(text);
                        } else if done.is_some() || *interval_s > 0.0 {
                            found.differences.push(text);
                        }
                    } else if let Some(new) = done
                        .as_ref()
                        .filter(|it| !self.actions.contains(it) && !self.optional.contains(it))
                    {
                        found.differences.extend(step(new).map(|it| format!("not planned: {it}")));
                    }
                    tried.extend(done);
                }
                EventData::Fencing { target, action, result, .. }
                    if action != "on" && !self.fenced.contains(target) =>
                {
                    let text = match result {
                        FencingResult::Ok => format!("{target} was fenced"),
                        FencingResult::Failed => format!("The cluster has tried to fence {target}"),
                        FencingResult::Requested => continue,
                    };
                    match endangered.contains(target.as_str()) {
                        true => found.failures.push(format!("{text} after that.")),
                        false => found.differences.push(format!("{text}.")),
                    }
                }
                _ => {}
            }
        }
        self.add_missing(&mut found, &tried, timeline);
        found.shorten();
        found
    }

    fn add_missing(
        &self,
        found: &mut Comparison,
        tried: &BTreeSet<ExecutedAction>,
        timeline: &Timeline,
    ) {
        // The other nodes have the events of an offline one.
        let unread = timeline.unreachable.iter().filter(|it| it.why != OFFLINE);
        for missing in self.actions.difference(tried) {
            found.differences.extend(match unread.clone().find(|it| missing.node == it.node) {
                Some(it) => Some(format!("unknown: the actions on {}, as {}", it.node, it.why)),
                None => step(missing).map(|it| format!("not done: {it}")),
            });
        }
    }
}

fn succeeded(event: &Event) -> Option<ExecutedAction> {
    let EventData::Action { resource, task, result: ActionResult::Ok, .. } = &event.data else {
        return None;
    };
    action(resource, task, &event.node)
}

fn failure(id: &str, task: &str, node: &str, result: ActionResult, says: Option<&str>) -> String {
    let task = if task.starts_with("migrate_") { "live migration" } else { task };
    let verb = if result == ActionResult::Timeout { "timed out" } else { "failed" };
    let reason = says.and_then(|it| it.lines().next()).map(|it| it.trim_end_matches('.'));
    let reason = reason.map(|it| format!(": {it}")).unwrap_or_default();
    format!("The {task} of {id} {verb} on {node}{reason}.")
}

impl Comparison {
    fn shorten(&mut self) {
        for lines in [&mut self.failures, &mut self.differences] {
            let mut seen = BTreeSet::new();
            lines.retain(|it| seen.insert(it.clone()));
            if let Some(more) = lines.len().checked_sub(DIFFERENCES_MAX).filter(|it| *it > 0) {
                lines.truncate(DIFFERENCES_MAX);
                lines.push(format!("and {more} more; see `quorate timeline`"));
            }
        }
    }
}
