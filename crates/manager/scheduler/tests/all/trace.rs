//! Checks on all conformance inputs that tracing does not affect the plan and that every score
//! change has a source.
#![allow(clippy::unwrap_used, reason = "a test that cannot read its cases must stop")]

use std::sync::Arc;

use crate::common::inputs;
use generate::{Dice, wild};
use scheduler::trace::Source;
use scheduler::{Input, Plan, PlanOptions, explain};
use serde_json::Value;
use xml::Element;

/// Asserts that every resource, node and action has an explanation.
fn everything_can_be_explained(plan: &Plan, name: &str) {
    for rsc in &plan.cluster().top {
        let report = explain::explain_resource(plan, *rsc, None);
        assert!(!report.summary.is_empty(), "{name}: no summary for {}", report.id);
        assert!(!explain::text::resource(&report, true).is_empty());
        assert!(!Value::from(&report).to_string().is_empty());
    }
    for node in plan.cluster().nodes.ids() {
        let report = explain::explain_node(plan, node);
        assert!(!report.summary.is_empty(), "{name}: no summary for {}", report.name);
        assert!(!explain::text::node(&report).is_empty());
        assert!(!Value::from(&report).to_string().is_empty());
    }
    for action in plan.actions.ids() {
        let report = explain::explain_action(plan, action);
        let explained = report.state == "not-needed" || !report.why.is_empty();
        assert!(explained, "{name}: no reason for {}", report.key);
        for wait in &report.waits_for {
            let known = report.state != "planned" || !wait.because.is_empty();
            assert!(known, "{name}: {} waits for {} without a reason", report.key, wait.key);
        }
    }
}

/// Compares the plans with and without tracing. Returns the score changes that lack a source.
fn check(cib: Element, name: &str) -> Vec<String> {
    let cib = Arc::new(cib);
    let input = Input { now: 1_500_000_000, show_scores: true, ..Input::default() };
    let options = PlanOptions { input, transition_id: 7, compat_2_1: false };
    let off = scheduler::schedule(&cib, options);
    assert!(off.trace.is_none());
    let traced = Input { trace: true, ..input };
    let on = scheduler::schedule(&cib, PlanOptions { input: traced, ..options });
    assert!(off.graph_text() == on.graph_text(), "{name}: graphs differ");
    assert_eq!(off.summary, on.summary, "{name}");
    assert_eq!(off.score_lines, on.score_lines, "{name}");
    everything_can_be_explained(&on, name);
    let trace = on.trace.as_ref().unwrap();
    trace
        .all_scores()
        .filter(|c| c.source == Source::Unknown)
        .map(|c| {
            let (rsc, node) = (&on.cluster().rscs[c.rsc].id, &on.cluster().nodes[c.node].name);
            format!("{name}: {rsc} on {node} {:?} -> {:?}", c.before, c.after)
        })
        .collect()
}

#[test]
#[ignore = "long"]
fn long_the_plan_is_the_same_with_and_without_the_trace() {
    let Some(all) = inputs() else { return };
    assert!(all.len() > 600, "only {} inputs", all.len());
    let mut gaps = Vec::new();
    for path in all {
        let name = path.file_stem().unwrap().to_string_lossy().into_owned();
        let Ok(cib) = xml::parse(&std::fs::read_to_string(&path).unwrap()) else { continue };
        gaps.extend(check(cib, &name));
    }
    assert!(gaps.is_empty(), "{} changes without a source:\n{}", gaps.len(), gaps.join("\n"));
}

#[test]
fn trace_is_complete_for_synthetic_clusters() {
    let mut gaps = Vec::new();
    for seed in 0..150 {
        gaps.extend(check(wild(&mut Dice::new(seed)), &format!("seed {seed}")));
    }
    assert!(gaps.is_empty(), "{} changes without a source:\n{}", gaps.len(), gaps.join("\n"));
}
