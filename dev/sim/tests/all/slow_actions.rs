//! Failures while a transition waits for a slow action.

use std::time::Duration;

use cib::Op;
use sim::stack::{Device, Fencing, Scenario};
use xml::Element;

/// Longer than the monitors' intervals, and shorter than the start's timeout.
const SLOW_START: Duration = Duration::from_secs(18);

fn set_all_stopped(scenario: &mut Scenario, is_stopped: bool) {
    let pair = Element::new("nvpair")
        .with("id", "o-stop")
        .with("name", "stop-all-resources")
        .with("value", is_stopped.to_string());
    let set = Element::new("cluster_property_set").with("id", "cib-bootstrap-options");
    scenario.configure(Op::Modify, "crm_config", set.with_child(pair));
}

/// One transition has started all resources and their monitors, and waits for the start of `b`.
fn during_a_slow_start() -> Scenario {
    let fencing = Fencing { devices: vec![Device::new("f")], ..Fencing::default() };
    let mut scenario = Scenario::new(1, 3, fencing).expect("the cluster starts");
    set_all_stopped(&mut scenario, true);
    scenario.run_for(Duration::from_secs(10));
    scenario.delay_action("b", "start", SLOW_START);
    set_all_stopped(&mut scenario, false);
    scenario.run_for(Duration::from_secs(3));
    assert!(scenario.places("b").is_empty());
    scenario
}

#[test]
fn a_crash_in_the_transition_that_started_the_monitor_is_counted_once_and_recovered() {
    // A primitive, a member of a group and an instance of a clone.
    for (resource, interval_ms) in [("a", 10_000), ("d", 5000), ("e", 7000)] {
        let mut scenario = during_a_slow_start();
        let places = scenario.places(resource);
        scenario.kill(places[0], resource);
        scenario.run_for(SLOW_START);
        assert_eq!(scenario.places(resource).len(), places.len(), "{resource} stays down");
        let counts = scenario.attribute(0, &format!("fail-count-{resource}#monitor_{interval_ms}"));
        assert_eq!(Vec::from_iter(counts.values()), ["1"], "{resource}");
        assert_eq!(scenario.settle(), [""; 0]);
    }
}

#[test]
fn monitors_that_keep_succeeding_cause_no_further_transition() {
    let mut scenario = during_a_slow_start();
    let plans = scenario.plans();
    scenario.run_for(SLOW_START);
    assert_eq!(scenario.places("b").len(), 1);
    assert_eq!(scenario.plans(), plans);
}
