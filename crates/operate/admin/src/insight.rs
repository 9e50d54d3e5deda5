//! The results of `quorate whatif` (how the cluster would react to events) and `quorate survive`
//! (which node failures it would survive), for the commands and the HTTP API.

use std::sync::Arc;

use ecow::EcoString;
use scheduler::explain::json;
use scheduler::model::Role;
use scheduler::simulate::OpSpec;
use scheduler::survive::{Baseline, Verdict};
use scheduler::whatif::{
    Change, Locations, Placement, SettleOptions, Settled, Unfenceable, settle, settle_with_fencing,
};
use scheduler::{ClusterState, Input, unready};
use serde_json::{Value, json};
use status::model::ReadyState;
use status::readiness::Readiness;
use status::survival;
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
    /// Sentences on the nodes that are not known to be ready for a resource that moves.
    pub readiness: Vec<String>,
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
        Report::of(events, before, end)
    }

    /// Like [`Report::new`], but for the whole cluster instead of one change: fencing fails if nothing
    /// can fence the node, a start fails on a node that is not ready, and `stopped` includes the
    /// services that were down before.
    pub fn whatif(
        events: Vec<String>,
        before: &ClusterState,
        cib: &Arc<Element>,
        input: Input,
        op_fail: &[OpSpec],
        readiness: Readiness,
    ) -> Report {
        let (was, readiness) =
            (before.placement(), Arc::new(readiness.valid_for(&before.cib, cib)));
        let judge = readiness.judge(&was, input.now);
        let unready = judge.unready();
        let cib = &unready::with_bans(cib, before, &unready);
        let options = SettleOptions { input, op_fail, stop_when_placed: false };
        let end = settle_with_fencing(cib, options, &survival::unfenceable(cib, input, &readiness));
        let mut report = Report::of(events, before, end);
        let down = survival::unavailable(&report.end.cib, input).into_iter().map(EcoString::from);
        let down: Vec<EcoString> = down.filter(|id| report.placement.of(id).is_empty()).collect();
        report.stopped.extend(report.end.reasons(&down));
        report.stopped.iter_mut().for_each(|(id, why)| unready::explain(&unready, id, why));
        for it in &unready {
            if it.is_used(&was, &report.placement) {
                report.stopped.push((it.resource.clone(), it.to_string()));
            } else if report
                .changes
                .iter()
                .any(|to| to.resource == it.resource && !to.to.is_empty())
            {
                report.readiness.push(format!("{it} The cluster may try that node first."));
            }
        }
        let unknown = judge
            .arrivals(&report.placement)
            .into_iter()
            .filter(|it| it.1.state == ReadyState::Unknown);
        report.readiness.extend(unknown.map(|(id, it)| it.sentence(id)));
        report.stopped.sort();
        report.stopped.dedup();
        report
    }

    fn of(events: Vec<String>, before: &ClusterState, end: Settled) -> Report {
        let (old_placement, new_placement) = (before.placement(), end.placement());
        Report {
            events,
            changes: old_placement.changes(&new_placement),
            stopped: stopped_resources(before, &old_placement, &end, &new_placement),
            readiness: Vec::new(),
            placement: new_placement,
            end,
        }
    }

    pub fn json(&self) -> Value {
        let change = |change: &Change| {
            json!({
                "resource": change.resource.as_str(),
                "what": change.what,
                "from": places_json(&change.from),
                "to": places_json(&change.to),
            })
        };
        let texts = |words: &[EcoString]| Value::from_iter(words.iter().map(|word| word.as_str()));
        let transitions = self
            .end
            .transitions
            .iter()
            .map(|summary| Value::from_iter(summary.iter().map(|line| line.text.as_str())));
        let stopped = self
            .stopped
            .iter()
            .map(|(rsc, why)| json!({ "resource": rsc.as_str(), "why": why.as_str() }));
        let mut notes = self.end.state.cluster_notes();
        notes.extend(self.end.not_fenced.iter().map(Unfenceable::to_string));
        notes.extend(self.readiness.iter().cloned());
        json::document(
            "whatif",
            notes,
            json!({
                "events": self.events,
                "transitions": Value::from_iter(transitions),
                "changes": Value::from_iter(self.changes.iter().map(change)),
                "restarted": texts(&self.end.restarted),
                "fenced": texts(&self.end.fenced),
                "operations": self.end.operations,
                "stable": self.end.stable,
                "not_running": Value::from_iter(stopped),
                "placement": placement_json(&self.placement),
            }),
        )
    }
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
pub fn survival_json(baseline: &Baseline, failures: usize, verdicts: &[Verdict]) -> Value {
    let texts = |names: &[EcoString]| Value::from_iter(names.iter().map(|name| name.as_str()));
    let exempt = baseline.exempt.iter().map(|(rsc, why)| {
        json!({
            "resource": rsc.as_str(),
            "reason": why.word(),
            "text": baseline.idle.get(rsc).map_or(why.text(), String::as_str),
        })
    });
    let verdict = |v: &Verdict| {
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
