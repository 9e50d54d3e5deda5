//! The results of `quorate whatif` (how the cluster would react to events) and `quorate survive`
//! (which node failures it would survive), for the commands and the HTTP API.

use ecow::EcoString;
use scheduler::explain::json;
use scheduler::model::Role;
use scheduler::whatif::{Change, Locations, Placement, Unfenceable};
use serde_json::{Value, json};

use crate::Forecast;
use crate::survival::{Baseline, FailureOutcome};

/// The output of `quorate whatif --json`.
pub fn whatif_json(forecast: &Forecast) -> Value {
    let change = |change: &Change| {
        json!({
            "resource": change.resource.as_str(),
            "what": change.what,
            "from": places_json(&change.from),
            "to": places_json(&change.to),
        })
    };
    let (end, texts) = (&forecast.end, |words: &[EcoString]| {
        Value::from_iter(words.iter().map(|word| word.as_str()))
    });
    let transitions = end.transitions.iter();
    let transitions =
        transitions.map(|summary| Value::from_iter(summary.iter().map(|line| line.text.as_str())));
    let lost =
        forecast.lost.iter().map(|it| json!({ "resource": it.resource.as_str(), "why": it.why }));
    let mut notes = end.state.cluster_notes();
    notes.extend(end.not_fenced.iter().map(Unfenceable::to_string));
    notes.extend(forecast.readiness.iter().cloned());
    json::document(
        "whatif",
        notes,
        json!({
            "events": forecast.events,
            "transitions": Value::from_iter(transitions),
            "changes": Value::from_iter(forecast.changes.iter().map(change)),
            "restarted": texts(&end.restarted),
            "fenced": texts(&end.fenced),
            "operations": end.operations,
            "stable": end.stable,
            "not_running": Value::from_iter(lost),
            "placement": placement_json(&forecast.placement),
        }),
    )
}

fn places_json(places: &[(EcoString, Role)]) -> Value {
    let place =
        |(node, role): &(EcoString, Role)| json!({ "node": node.as_str(), "role": role.name() });
    Value::from_iter(places.iter().map(place))
}

fn placement_json(placement: &Placement) -> Value {
    let resource = |(rsc, places): (&EcoString, &Locations)| json!({ "resource": rsc.as_str(), "on": places_json(places) });
    Value::from_iter(placement.0.iter().map(resource))
}

/// Sentences on the nodes that are not known to be ready.
pub fn readiness_notes(baseline: &Baseline) -> Vec<String> {
    let unknown = (!baseline.unchecked.is_empty()).then(|| {
        let names = status::problems::names(&baseline.unchecked);
        format!("It is unknown whether every node can run {names}. See `quorate status readiness`.")
    });
    baseline.unready.iter().map(ToString::to_string).chain(unknown).collect()
}

/// The output of `quorate survive --json`. `failures` is the value of `--failures`, and `verdicts`
/// has one entry per simulated set of failed nodes.
pub fn survival_json(baseline: &Baseline, failures: usize, verdicts: &[FailureOutcome]) -> Value {
    let texts = |names: &[EcoString]| Value::from_iter(names.iter().map(|name| name.as_str()));
    let exempt = baseline.exempt.iter().map(|(rsc, why)| {
        json!({
            "resource": rsc.as_str(),
            "reason": why.word(),
            "text": baseline.idle.get(rsc).map_or(why.text(), String::as_str),
        })
    });
    let verdict = |v: &FailureOutcome| {
        let lost = v.lost.iter().map(|loss| {
            json!({
                "resource": loss.resource.as_str(),
                "was_on": texts(&loss.was),
                "demoted": loss.demoted,
                "why": loss.why.as_str(),
            })
        });
        json!({
            "failed": texts(&v.failed),
            "survived": v.is_survived(),
            "quorum": v.quorate,
            "fenced": texts(&v.fenced),
            "not_fenced": Value::from_iter(v.not_fenced.iter().map(|it| it.node.as_str())),
            "operations": v.operations,
            "stable": v.stable,
            "moved": v.moved,
            "degraded": texts(&v.degraded),
            "lost": Value::from_iter(lost),
            "placement": placement_json(&v.placement),
        })
    };
    json::document(
        "survive",
        [baseline.notes.clone(), readiness_notes(baseline)].concat(),
        json!({
            "failures": failures,
            "survived": baseline.survives(verdicts),
            "unavailable": baseline.unavailable,
            "exempt": Value::from_iter(exempt),
            "cloned": texts(&baseline.cloned),
            "placement": placement_json(&baseline.placement),
            "sets": Value::from_iter(verdicts.iter().map(verdict)),
        }),
    )
}
