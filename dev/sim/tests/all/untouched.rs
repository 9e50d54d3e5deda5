//! Regression tests for the side effects of unrelated changes and of host resets.

use std::time::Duration;

use cib::Op;
use sim::stack::{Device, Fencing, Scenario};
use xml::Element;

fn scenario(seed: u64) -> Scenario {
    let fencing = Fencing { devices: vec![Device::new("f")], ..Fencing::default() };
    Scenario::new(seed, 3, fencing)
        .unwrap_or_else(|problems| panic!("cannot connect to the cluster: {problems:#?}"))
}

/// Changes a cluster option that affects no resource.
fn change_something_else(scenario: &mut Scenario, delay: u32) {
    let pair = Element::new("nvpair")
        .with("id", "o-delay")
        .with("name", "cluster-delay")
        .with("value", format!("{delay}s"));
    let set = Element::new("cluster_property_set").with("id", "cib-bootstrap-options");
    scenario.configure(Op::Modify, "crm_config", set.with_child(pair));
    scenario.run_for(Duration::from_secs(15));
}

#[test]
#[ignore = "long"]
fn long_a_change_of_something_else_touches_no_resource() {
    for seed in 0..20 {
        let mut scenario = scenario(seed);
        scenario.actions();
        for delay in [40, 50] {
            change_something_else(&mut scenario, delay);
        }
        assert_eq!(scenario.actions(), [], "seed {seed}");
    }
}

#[test]
fn attributes_end_with_a_reset_that_the_ring_did_not_notice() {
    for seed in 0..5 {
        let mut scenario = scenario(seed);
        let dc = scenario.dc().expect("a healthy cluster has a DC");
        for host in [(dc + 1) % 3, dc] {
            for at in 0..3 {
                scenario.set_attribute(at, "note", "old");
            }
            scenario.run_for(Duration::from_secs(5));
            assert_eq!(scenario.attribute(0, "note").len(), 3);
            scenario.reset(host);
            let problems = scenario.settle();
            assert!(problems.is_empty(), "{problems:#?}");
            let name = format!("n{}", host + 1);
            for at in 0..3 {
                let left = scenario.attribute(at, "note");
                assert!(!left.contains_key(&name), "seed {seed}: n{} has {left:?}", at + 1);
                assert_eq!(left.len(), 2, "the others keep theirs: {left:?}");
            }
        }
    }
}

/// Changes a parameter of `a`, which restarts it.
fn change_parameter(scenario: &mut Scenario, value: &str) {
    let pair =
        Element::new("nvpair").with("id", "a-texts-text").with("name", "text").with("value", value);
    let set = Element::new("instance_attributes").with("id", "a-texts").with_child(pair);
    let primitive = Element::new("primitive").with("id", "a").with_child(set);
    scenario.configure(Op::Modify, "resources", primitive);
}

#[test]
fn a_cleanup_during_a_restart_does_not_hide_the_next_change() {
    let mut scenario = scenario(1);
    change_parameter(&mut scenario, "first");
    assert_eq!(scenario.settle(), [""; 0]);
    let host = scenario.places("a")[0];
    // A stop and a start take up to 300 ms each.
    for delay in (0..700).step_by(50) {
        change_parameter(&mut scenario, "before");
        scenario.run_for(Duration::from_millis(delay));
        scenario.refresh(host, "a");
        scenario.run_for(Duration::from_secs(5));
        scenario.actions();
        change_parameter(&mut scenario, "after");
        scenario.run_for(Duration::from_secs(5));
        let actions: Vec<String> = scenario.actions().into_iter().map(|(_, it, _)| it).collect();
        assert_eq!(actions, ["stop", "start"], "cleanup after {delay} ms");
    }
    assert_eq!(scenario.settle(), [""; 0]);
    assert_eq!(scenario.fencings(host), 0);
}
