//! Schedules a generated cluster, simulates the plan, and schedules the result again.
#![no_main]

use std::sync::Arc;

use libfuzzer_sys::fuzz_target;
use scheduler::simulate::execute;
use generate::{Dice, wild};
use scheduler::{Input, PlanOptions};

fuzz_target!(|data: &[u8]| {
    let mut cib = Arc::new(wild(&mut Dice::of(data)));
    let input =
        Input { now: generate::NOW, trace: data.len().is_multiple_of(2), ..Input::default() };
    let options = PlanOptions { input, transition_id: 1, compat_2_1: true };
    for _ in 0..2 {
        let plan = scheduler::schedule(&cib, options);
        let _ = plan.to_dot(true, true);
        let text = plan.graph_text();
        assert!(xml::parse(&text).is_ok(), "{text}");
        execute(&mut cib, &plan, &[], generate::NOW + 1);
    }
});
