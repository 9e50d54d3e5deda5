//! Describes a [`Forecast`] in the terms of a plan.

use crate::comparison::{Announced, step};
use crate::{NotRunning, Outcome};
use cib::history::{Code, Entry};
use status::model::build::{history, role_of};
use status::model::{Location, ResourceRole};
use std::collections::{BTreeMap, HashMap};

use forecast::Forecast;
use scheduler::text::base_id;
use scheduler::whatif::{ExecutedAction, Locations};
use xml::Element;

/// What the cluster would do. The fields mean the same as in a [`Plan`](crate::Plan).
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Summary {
    pub steps: Vec<String>,
    pub in_the_end: Vec<Outcome>,
    pub not_running: Vec<NotRunning>,
    pub away_s: BTreeMap<String, f64>,
    pub fenced: Vec<String>,
    pub(crate) actions: Vec<ExecutedAction>,
    /// What the cluster would do without the change.
    pub(crate) anyway: Vec<ExecutedAction>,
    /// The journal records a confirmation as a fencing.
    pub(crate) confirmed_off: Vec<String>,
    /// False if the cluster would not become idle.
    pub stable: bool,
}

impl Summary {
    /// `measured` is a CIB whose history has the durations of earlier actions.
    pub fn of(forecast: &Forecast, measured: &Element) -> Summary {
        let end = &forecast.end;
        let fenced: Vec<String> = end.fenced.iter().map(ToString::to_string).collect();
        let mut steps: Vec<String> = fenced.iter().map(|node| format!("fence {node}")).collect();
        // A resource has several monitors, and each is cancelled.
        let mut cancelled = std::collections::HashSet::new();
        let is_new = |it: &&ExecutedAction| {
            it.task != "cancel"
                || cancelled.insert((base_id(&it.resource).to_owned(), it.node.clone()))
        };
        steps.extend(end.executed.iter().filter(is_new).filter_map(step));
        let outcome = |resource: &str, what: &str, from: &[_], to: &[_]| Outcome {
            resource: resource.to_owned(),
            what: what.to_owned(),
            from: locations(from),
            to: locations(to),
        };
        let changes = forecast.changes.iter();
        let mut in_the_end: Vec<Outcome> =
            changes.map(|it| outcome(&it.resource, it.what, &it.from, &it.to)).collect();
        for id in end.restarted.iter().map(|id| base_id(id)) {
            if !in_the_end.iter().any(|known| known.resource == id) {
                let places = forecast.placement.of(id);
                in_the_end.push(outcome(id, "restarts", places, places));
            }
        }
        let not_running = (forecast.lost.iter())
            .map(|it| NotRunning { resource: it.resource.to_string(), why: it.why.clone() });
        // The duration of fencing is not recorded, so there is no estimate that includes it.
        let away_s = match fenced.is_empty() {
            true => downtimes(&end.executed, &in_the_end, measured),
            false => BTreeMap::new(),
        };
        let not_running = not_running.collect();
        let (actions, stable) = (end.executed.clone(), end.stable);
        let rest = Summary::default();
        Summary { steps, in_the_end, not_running, away_s, fenced, actions, stable, ..rest }
    }

    /// What the journal should show afterwards.
    pub fn announced(&self) -> Announced {
        let fenced = self.fenced.iter().chain(&self.confirmed_off).cloned();
        Announced::new(&self.actions, fenced).with_unrelated(&self.anyway)
    }
}

fn locations(places: &[<Locations as IntoIterator>::Item]) -> Vec<Location> {
    let location = |(node, role): &<Locations as IntoIterator>::Item| Location {
        node: node.to_string(),
        role: role_of(*role),
    };
    places.iter().map(location).collect()
}

/// For each resource that stops and starts again, or is demoted and promoted again, the sum of the last durations of the actions from
/// its stop to its start. Independent actions run in parallel, so this is an upper estimate.
fn downtimes(
    executed: &[ExecutedAction],
    outcomes: &[Outcome],
    measured: &Element,
) -> BTreeMap<String, f64> {
    let mut took_ms: HashMap<(&str, &str), i64> = HashMap::new();
    for (_, id, entry) in history(measured) {
        let entry = Entry(entry);
        if let (Some(Code::Ok), Some(task), Some(ms)) =
            (entry.code(), entry.task_name(), entry.exec_ms())
        {
            took_ms.insert((id, task), ms);
        }
    }
    let downtime = |outcome: &Outcome| {
        let id = outcome.resource.as_str();
        let is = |it: &ExecutedAction, task: &str| it.task == task && base_id(&it.resource) == id;
        let is_promoted = outcome.from.iter().any(|it| it.role == ResourceRole::Promoted);
        let (down, up) = if is_promoted { ("demote", "promote") } else { ("stop", "start") };
        let stop = executed.iter().position(|it| is(it, down))?;
        let start = executed.iter().rposition(|it| is(it, up))?;
        took_ms.get(&(id, up)).filter(|_| is_promoted || outcome.from.len() == 1)?;
        let actions = executed.get(stop..=start)?.iter();
        let ms = actions.filter_map(|it| took_ms.get(&(base_id(&it.resource), it.task.as_str())));
        Some((id.to_owned(), ms.fold(0.0, |sum, ms| sum + *ms as f64) / 1000.0))
    };
    outcomes.iter().filter_map(downtime).collect()
}
