//! The results of `quorate whatif` (how the cluster would react to events) and `quorate survive`
//! (which node failures it would survive), for the commands and the HTTP API.

use std::sync::Arc;

use base::Json;
use ecow::EcoString;
use scheduler::explain::json;
use scheduler::model::Role;
use scheduler::simulate::OpSpec;
use scheduler::survive::{Baseline, Verdict};
use scheduler::whatif::{Change, Locations, Placement, SettleOptions, Settled, settle};
use scheduler::{ClusterState, Input};
use xml::Element;

/// The resources that ran and should still run, but do not, each with the reason.
fn stopped_resources(
    before: &ClusterState,
    old_placement: &Placement,
    end: &Settled,
    new_placement: &Placement,
) -> Vec<(EcoString, String)> {
    let missing: Vec<EcoString> = old_placement
        .0
        .iter()
        .filter(|(rsc_id, places)| !places.is_empty() && new_placement.of(rsc_id).is_empty())
        .filter(|(rsc_id, _)| end.state.should_run(rsc_id) && before.should_run(rsc_id))
        .map(|(rsc_id, _)| rsc_id.clone())
        .collect();
    end.reasons(&missing).into_iter().collect()
}

/// How the cluster reacts to events or to a change.
pub struct Report {
    /// A description of each event.
    pub events: Vec<String>,
    /// How the placement of resources changes.
    pub changes: Vec<Change>,
    /// The resources that ran and should still run, but do not, with the reason.
    pub stopped: Vec<(EcoString, String)>,
    /// Where the resources run at the end.
    pub placement: Placement,
    /// The simulated transitions and the final state.
    pub end: Settled,
}

impl Report {
    /// Simulates `cib` until it is stable. `before` is the state before the events. `op_fail` lists
    /// the operations that fail in the simulation.
    pub fn new(
        events: Vec<String>,
        before: &ClusterState,
        cib: &Arc<Element>,
        input: Input,
        op_fail: &[OpSpec],
    ) -> Report {
        let end = settle(cib, SettleOptions { input, op_fail, stop_when_placed: false });
        let (old_placement, new_placement) = (before.placement(), end.placement());
        Report {
            events,
            changes: old_placement.changes(&new_placement),
            stopped: stopped_resources(before, &old_placement, &end, &new_placement),
            placement: new_placement,
            end,
        }
    }

    pub fn json(&self) -> Json {
        let change = |change: &Change| {
            Json::Object(vec![
                ("resource", change.resource.as_str().into()),
                ("what", change.what.into()),
                ("from", places_json(&change.from)),
                ("to", places_json(&change.to)),
            ])
        };
        let texts = |words: &[EcoString]| {
            Json::List(words.iter().map(|word| word.as_str().into()).collect())
        };
        let transitions = self.end.transitions.iter().map(|summary| {
            Json::List(summary.iter().map(|line| line.text.as_str().into()).collect())
        });
        let stopped = self.stopped.iter().map(|(rsc, why)| {
            Json::Object(vec![("resource", rsc.as_str().into()), ("why", why.as_str().into())])
        });
        json::document(
            "whatif",
            self.end.state.cluster_notes(),
            vec![
                ("events", self.events.clone().into()),
                ("transitions", Json::List(transitions.collect())),
                ("changes", Json::List(self.changes.iter().map(change).collect())),
                ("restarted", texts(&self.end.restarted)),
                ("fenced", texts(&self.end.fenced)),
                ("operations", self.end.operations.into()),
                ("stable", self.end.stable.into()),
                ("not_running", Json::List(stopped.collect())),
                ("placement", placement_json(&self.placement)),
            ],
        )
    }
}

fn places_json(places: &[(EcoString, Role)]) -> Json {
    let place = |(node, role): &(EcoString, Role)| {
        Json::Object(vec![("node", node.as_str().into()), ("role", role.name().into())])
    };
    Json::List(places.iter().map(place).collect())
}

fn placement_json(placement: &Placement) -> Json {
    let resource = |(rsc, places): (&EcoString, &Locations)| {
        Json::Object(vec![("resource", rsc.as_str().into()), ("on", places_json(places))])
    };
    Json::List(placement.0.iter().map(resource).collect())
}

/// The output of `quorate survive --json`. `failures` is the value of `--failures`, and `verdicts`
/// has one entry per simulated set of failed nodes.
pub fn survival_json(baseline: &Baseline, failures: usize, verdicts: &[Verdict]) -> Json {
    let texts =
        |names: &[EcoString]| Json::List(names.iter().map(|name| name.as_str().into()).collect());
    let exempt = baseline.exempt.iter().map(|(rsc, why)| {
        Json::Object(vec![
            ("resource", rsc.as_str().into()),
            ("reason", why.word().into()),
            ("text", baseline.idle.get(rsc).map_or(why.text(), String::as_str).into()),
        ])
    });
    let verdict = |v: &Verdict| {
        let lost = v.lost.iter().map(|loss| {
            Json::Object(vec![
                ("resource", loss.resource.as_str().into()),
                ("was_on", texts(&loss.was)),
                ("demoted", loss.demoted.into()),
                ("why", loss.why.as_str().into()),
            ])
        });
        Json::Object(vec![
            ("failed", texts(&v.failed)),
            ("survived", v.is_survived().into()),
            ("quorum", v.quorate.into()),
            ("fenced", texts(&v.fenced)),
            ("operations", v.operations.into()),
            ("stable", v.stable.into()),
            ("moved", v.moved.into()),
            ("degraded", texts(&v.degraded)),
            ("lost", Json::List(lost.collect())),
            ("placement", placement_json(&v.placement)),
        ])
    };
    json::document(
        "survive",
        baseline.notes.clone(),
        vec![
            ("failures", failures.into()),
            ("survived", baseline.survives(verdicts).into()),
            ("exempt", Json::List(exempt.collect())),
            ("cloned", texts(&baseline.cloned)),
            ("placement", placement_json(&baseline.placement)),
            ("sets", Json::List(verdicts.iter().map(verdict).collect())),
        ],
    )
}
