//! Applies the [`forecast`] to a command: its change of the CIB, and its requests to the daemons.
//!
//! The result is a [`Prediction`], which has all that the command shows, and the harms for which it
//! refuses.

mod restart;
mod summary;
pub mod whole_cluster;

use std::collections::BTreeSet;
use std::sync::Arc;

use forecast::harm::{self, Asked, Harm};
use forecast::{Facts, Forecast, Forecaster, Voters};
use scheduler::text::base_id;
use scheduler::whatif::{Events, ExecutedAction, Settled};
use scheduler::{ClusterState, Input};
use status::model::{Time, build};
use status::problems::{Kind, Problem};
use status::secrets::Secrets;
use xml::Element;

use crate::{Effect, NotRunning, Op, changed_objects, refusal, warnings};

pub use summary::Summary;

/// What the cluster would do after a change.
pub struct Prediction {
    /// The resources, nodes, constraints and option sets that change.
    pub objects: Vec<String>,
    pub forecast: Forecast,
    pub summary: Summary,
    /// Why a command that is not forced [refuses](refusal).
    pub harms: Vec<Harm>,
    /// What was asked for and will not happen, with the reason.
    pub unmet: Vec<Problem>,
    /// Likely mistakes, and the assumptions of the simulation.
    pub warnings: Vec<Problem>,
}

impl Prediction {
    /// Simulates the change from `before` to `after`, followed by the effects. `ops` say what the
    /// change is meant to achieve. The resources of `stops` [stop](crate::jobs::stops) first.
    pub fn new(
        stops: &[String],
        change: (&Element, &Element),
        ops: &[Op],
        effects: &[Effect],
        known: (Input, Option<Voters>),
        secrets: &Secrets,
    ) -> Prediction {
        Prediction::with_goal(
            stops,
            change,
            (ops, &refusal::asked_by(ops)),
            effects,
            known,
            secrets,
        )
    }

    pub(crate) fn with_goal(
        stops: &[String],
        (before, after): (&Element, &Element),
        (ops, asked): (&[Op], &Asked),
        effects: &[Effect],
        (input, voters): (Input, Option<Voters>),
        secrets: &Secrets,
    ) -> Prediction {
        let objects = changed_objects(before, after);
        let was = scheduler::status(&Arc::new(secrets.mask_for_scheduler(before)), input);
        let mut cib = secrets.mask_for_scheduler(after);
        let stopped = (!stops.is_empty()).then(|| {
            let mut marked = Element::clone(&was.cib);
            admin::stop_marks::add(&mut marked, stops);
            Forecast::of(&Arc::new(marked), input).end
        });
        if let Some(status) = stopped.as_ref().and_then(|it| it.cib.child("status")) {
            cib.child_or_new("status").clone_from(status);
        }
        let mut notes = warnings::of_change(before, after, input.now);
        notes.extend(assume_promotion_scores(&mut cib, &was, input));
        let facts = Facts::of_voters(voters);
        let forecaster = Forecaster::new(&was, input, &facts);
        let (summary, forecast) =
            simulate(before, (&was, &forecaster), (stopped, cib), effects, &objects);
        let mut harms = harm::harms((&was, &facts), &forecaster, &forecast, asked);
        for harm in &mut harms {
            if let Harm::Stop { loss, .. } = harm {
                loss.why = secrets.redact(&loss.why);
            }
        }
        if !summary.stable {
            notes.push(Problem::warning(
                Kind::SchedulerComplaint,
                "The cluster would not become idle after this change: a transition cannot be \
                 completed, or the transitions never end.",
                "",
            ));
        }
        let redacted = |all: Vec<Problem>| {
            all.into_iter().map(|it| Problem { text: secrets.redact(&it.text), ..it }).collect()
        };
        let unmet = redacted(warnings::unmet(ops, &was, &forecast, input));
        Prediction { objects, forecast, summary, harms, unmet, warnings: redacted(notes) }
    }
}

/// An agent sets its promotion score once it runs. Gives a score to the promotable clones that run
/// nowhere and have none, or only negative ones, so that the simulation promotes them. Returns a note for each.
fn assume_promotion_scores(cib: &mut Element, was: &ClusterState, input: Input) -> Vec<Problem> {
    let is_promotable =
        |it: &Element| it.get("name") == Some("promotable") || it.name() == "master";
    if !cib.child("configuration").is_some_and(|all| all.descendants().any(is_promotable)) {
        return Vec::new();
    }
    let state = scheduler::status(&Arc::new(cib.clone()), input);
    let mut notes = Vec::new();
    for clone in state.top.iter().copied().filter(|top| state.rscs[*top].promotable) {
        let (id, leaves) = (&state.rscs[clone].id, state.leaves(clone));
        let Some(name) =
            leaves.first().map(|it| format!("master-{}", base_id(&state.rscs[*it].id)))
        else {
            continue;
        };
        // What a lost node had does not count.
        let has_score = (state.nodes.iter().filter(|it| !it.unclean))
            .any(|it| it.attrs.get(&name).is_some_and(|it| !it.starts_with('-')));
        let mut active = leaves.iter().flat_map(|leaf| &state.rscs[*leaf].active);
        let runs = active.any(|node| !state.nodes[*node].unclean);
        let was_enabled = was.find_resource(id).is_some_and(|old| !was.is_disabled(old));
        let could_start = was_enabled && (was.quorate || !state.quorate);
        if has_score || runs || could_start || state.is_disabled(clone) {
            continue;
        }
        for node in cib.child_or_new("status").children_mut() {
            let pair =
                Element::new("nvpair").with("id", &name).with("name", &name).with("value", "1");
            let set = node.child_or_new("transient_attributes").child_or_new("instance_attributes");
            set.retain_children(|it| it.get("name") != Some(&name));
            set.push(pair);
        }
        let text =
            format!("The plan assumes that the agent of {id} allows a promotion on any node.");
        notes.push(Problem::note(Kind::Untested, text));
    }
    notes
}

/// `was` is the state of `before`, and `cib` the changed CIB. `stopped` precedes the change.
fn simulate(
    before: &Element,
    (was, forecaster): (&ClusterState, &Forecaster<'_>),
    (stopped, mut cib): (Option<Settled>, Element),
    effects: &[Effect],
    objects: &[String],
) -> (Summary, Forecast) {
    // The steps for the effects, which precede the scheduler's steps.
    let (mut effect_steps, mut events) = (Vec::new(), Events::default());
    let mut requested = Vec::new();
    let mut named: BTreeSet<String> = objects.iter().cloned().collect();
    for effect in effects {
        match effect {
            Effect::Cleanup { resource, node } => {
                let ids = resource.as_deref().map(|id| cleaned_primitives(was, id));
                let cleared = clear_failures(&mut cib, was, ids.as_ref(), node.as_deref());
                effect_steps.extend(
                    cleared
                        .iter()
                        .map(|(id, node)| format!("clear the failures of {id} on {node}")),
                );
                named.extend(cleared.into_iter().map(|(id, _)| id));
            }
            Effect::DeleteTransient { node, name } => {
                remove_transient(&mut cib, Some(node), |found| found == *name);
                effect_steps.push(format!("end the temporary {name} of {node}"));
            }
            Effect::Fence { node, .. } => {
                effect_steps.push(format!("fence {node}"));
                events.node_fail.push(node.clone());
                requested.push(node.clone());
            }
            Effect::ConfirmOff { node } => {
                effect_steps.push(format!("record that {node} is off"));
                events.node_down.push(node.clone());
            }
            Effect::Restart { .. } => {}
        }
    }
    let cib = Arc::new(cib);
    // This fails only for an unknown node, which must be one that the plan itself adds or removes.
    // Such a node runs no resources, so the error is ignored.
    let mut forecast =
        forecaster.predict(&cib, &events).unwrap_or_else(|_| forecaster.after_change(&cib));
    // The steps for the effects say the same.
    forecast.events.clear();
    if let Some(first) = stopped {
        prepend(&mut forecast.end, first);
    }
    let mut restarted = Vec::new();
    for effect in effects {
        if let Effect::Restart { resource } = effect {
            forecast = restart::after(forecast, resource, forecaster, &mut restarted);
        }
    }
    let mut summary = Summary::of(&forecast, before);
    restart::join_steps(&mut summary.steps, &restarted);
    summary.confirmed_off = events.node_down;
    if !summary.actions.is_empty() {
        summary.anyway = forecaster.after_change(&was.cib).end.executed;
    }
    summary.steps.retain(|step| !effect_steps.contains(step));
    summary.steps.splice(0..0, effect_steps);
    requested.retain(|it| !summary.fenced.contains(it));
    summary.fenced.extend(requested);
    add_not_started(&mut summary, &forecast, &named);
    (summary, forecast)
}

fn prepend(end: &mut Settled, first: Settled) {
    let starts_again = |stop: &&ExecutedAction| {
        let start = ExecutedAction { task: "start".into(), ..(*stop).clone() };
        stop.task == "stop" && end.executed.contains(&start)
    };
    end.restarted.extend(first.executed.iter().filter(starts_again).map(|it| it.resource.clone()));
    end.executed.splice(0..0, first.executed);
    end.transitions.splice(0..0, first.transitions);
    end.fenced.splice(0..0, first.fenced);
}

/// Simulates `cib` until it is idle, after a cleanup of each resource on its node.
pub(crate) fn settled(mut cib: Element, cleared: &[(&str, &str)], now: Time) -> Settled {
    let input = build::input(&cib, now.s());
    if !cleared.is_empty() {
        let state = scheduler::status(&Arc::new(cib.clone()), input);
        for (id, node) in cleared {
            clear_failures(&mut cib, &state, Some(&cleaned_primitives(&state, id)), Some(node));
        }
    }
    Forecast::of(&Arc::new(cib), input).end
}

/// Adds the resources that the plan names, and that do not start although they should.
fn add_not_started(summary: &mut Summary, forecast: &Forecast, named: &BTreeSet<String>) {
    let end = &forecast.end.state;
    let inside = named.iter().filter_map(|id| end.find_resource(id)).flat_map(|it| end.leaves(it));
    let mut ids: BTreeSet<&str> = inside.filter_map(|it| end.rscs[it].xml.id()).collect();
    ids.extend(named.iter().map(String::as_str));
    let is_listed = |id: &str| summary.not_running.iter().any(|it| it.resource == id);
    let stopped: Vec<_> = (forecast.placement.0.iter())
        .filter(|(id, places)| places.is_empty() && ids.contains(id.as_str()))
        .filter(|(id, _)| end.should_run(id) && !is_listed(id))
        .map(|(id, _)| id.clone())
        .collect();
    if !stopped.is_empty() {
        let reasons = forecast.end.reasons(&stopped).into_iter();
        summary
            .not_running
            .extend(reasons.map(|(id, why)| NotRunning { resource: id.into(), why }));
    }
}

/// A cleanup includes the whole group or clone that contains the resource.
fn cleaned_primitives(state: &ClusterState, id: &str) -> BTreeSet<String> {
    let named = state.rscs.ids().filter(|rsc| state.rscs[*rsc].xml.id() == Some(id)).take(1);
    let parts = named.flat_map(|rsc| state.tree(state.top_below_bundle(rsc)));
    parts.filter_map(|part| state.rscs[part].xml.id()).map(str::to_owned).collect()
}

/// Removes failed operations and fail counts. Returns the resources and nodes that had any.
fn clear_failures(
    cib: &mut Element,
    state: &ClusterState,
    ids: Option<&BTreeSet<String>>,
    node: Option<&str>,
) -> BTreeSet<(String, String)> {
    let is_selected = |id: &str| ids.is_none_or(|ids| ids.contains(base_id(id)));
    let mut cleared = BTreeSet::new();
    for failed in &state.failed_ops {
        if !is_selected(&failed.rsc) || node.is_some_and(|node| failed.node != node) {
            continue;
        }
        let states = cib.child_or_new("status").children_mut();
        let own = states.filter(|it| it.get("uname") == Some(&failed.node));
        for resources in own.filter_map(|it| it.at_mut(&["lrm", "lrm_resources"])) {
            let is_it = |it: &&mut Element| it.id().map(base_id) == Some(base_id(&failed.rsc));
            for history in resources.children_mut().filter(is_it) {
                history.retain_children(|entry| entry.get("call-id") != failed.xml.get("call-id"));
            }
        }
        cleared.insert((base_id(&failed.rsc).to_owned(), failed.node.to_string()));
    }
    remove_transient(cib, node, |name| {
        let rest = name.strip_prefix("fail-count-").or_else(|| name.strip_prefix("last-failure-"));
        rest.is_some_and(|rest| is_selected(rest.rsplit_once('#').map_or(rest, |(id, _)| id)))
    });
    cleared
}

fn remove_transient(cib: &mut Element, node: Option<&str>, is_selected: impl Fn(&str) -> bool) {
    let states = cib.child_or_new("status").children_mut();
    let own = states.filter(|state| node.is_none() || state.get("uname") == node);
    for set in
        own.filter_map(|it| it.child_mut("transient_attributes")).flat_map(Element::children_mut)
    {
        set.retain_children(|pair| !pair.get("name").is_some_and(&is_selected));
    }
}
