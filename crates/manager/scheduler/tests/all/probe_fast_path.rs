//! Histories with only a "not running" probe take a fast path, which must give the same plan as the
//! general path. Writing the interval as `00` instead of `0` forces the general path.
#![allow(clippy::unwrap_used, reason = "a test that cannot read its cases must stop")]

use std::sync::Arc;

use generate::{Dice, realistic, wild};
use scheduler::{Input, PlanOptions};
use xml::Element;

/// Rewrites every interval `0` as `00` and returns the count.
fn force_general_path(element: &mut Element) -> usize {
    if element.name() == "lrm_rsc_op" && element.get("interval") == Some("0") {
        element.set("interval", "00");
        return 1;
    }
    element.children_mut().map(force_general_path).sum()
}

/// Compares the plans from both paths. Returns the number of rewritten operations.
fn check(name: &str, cib: Element, now: i64) -> usize {
    let plan = |cib: &Element| {
        let input = Input { now, ..Input::default() };
        let options = PlanOptions { input, transition_id: 1, compat_2_1: false };
        let plan = scheduler::schedule(&Arc::new(cib.clone()), options);
        let summary: Vec<String> = plan.summary.iter().map(|line| line.text.clone()).collect();
        (plan.graph_text(), summary)
    };
    let mut other = cib.clone();
    let count = force_general_path(&mut other);
    assert!(plan(&cib) == plan(&other), "{name}: plans differ");
    count
}

#[test]
#[ignore = "long"]
fn long_fast_path_matches_on_conformance_inputs() {
    let Some(inputs) = crate::common::inputs() else { return };
    let mut rewritten = 0;
    for path in inputs {
        let text = std::fs::read_to_string(&path).unwrap();
        // Some inputs are deliberately malformed.
        let Ok(cib) = xml::parse(&text) else { continue };
        rewritten += check(&path.display().to_string(), cib, 1_700_000_000);
    }
    assert!(rewritten > 1000, "{rewritten} operations in all conformance cases");
}

#[test]
fn fast_path_matches_on_synthetic_clusters() {
    for seed in 1..=40 {
        for make in [wild, realistic] {
            check(&format!("seed {seed}"), make(&mut Dice::new(seed)), generate::NOW);
        }
    }
}
