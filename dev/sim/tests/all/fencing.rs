//! Regression tests for fencing bugs seen on real clusters.
//!
//! The simulated fence devices have two special parameters: `takes` is the duration of an action in
//! milliseconds, and `mood` selects a fault. The resource `a` is a primitive, and `e` is cloned on
//! all hosts. Hosts are numbered from 0, so host 0 is n1.

use std::time::Duration;

use sim::stack::{BootMode, Device, Fencing, Scenario};

/// A healthy cluster with these devices and topology levels.
fn scenario(hosts: usize, devices: Vec<Device>, levels: &[&[&str]]) -> Scenario {
    let owned = |level: &&[&str]| level.iter().map(|id| (*id).to_owned()).collect();
    let levels = levels.iter().map(owned).collect();
    let fencing = Fencing { devices, levels, ..Fencing::default() };
    Scenario::new(1, hosts, fencing)
        .unwrap_or_else(|problems| panic!("cannot connect to the cluster: {problems:#?}"))
}

/// Asserts that the cluster recovers without violations, and how often the host was fenced.
fn assert_recovers(mut scenario: Scenario, host: usize, fencings: u32) {
    let problems = scenario.settle();
    assert!(problems.is_empty(), "{problems:#?}");
    assert_eq!(scenario.fencings(host), fencings, "times that n{} was switched off", host + 1);
}

fn dc(scenario: &mut Scenario) -> usize {
    scenario.dc().expect("a healthy cluster has a DC")
}

#[test]
fn the_second_level_is_tried_when_the_first_fails_and_the_target_leads() {
    let devices = vec![Device::new("bad").with("mood", "fails"), Device::new("good")];
    let mut scenario = scenario(3, devices, &[&["bad"], &["good"]]);
    let dc = dc(&mut scenario);
    scenario.reboot(dc, dc);
    assert_recovers(scenario, dc, 1);
}

#[test]
fn a_dc_whose_stop_fails_is_fenced_by_the_second_level() {
    let devices = vec![Device::new("bad").with("mood", "fails"), Device::new("good")];
    let mut scenario = scenario(3, devices, &[&["bad"], &["good"]]);
    let dc = dc(&mut scenario);
    // The clone's instance runs there in any case.
    scenario.fail_action(dc, "e", "stop");
    scenario.kill(dc, "e");
    assert_recovers(scenario, dc, 1);
}

#[test]
fn a_dc_with_a_slow_switch_is_switched_off_once() {
    let mut scenario = scenario(3, vec![Device::new("slow").with("takes", 8000)], &[]);
    let dc = dc(&mut scenario);
    scenario.fail_action(dc, "e", "stop");
    scenario.kill(dc, "e");
    assert_recovers(scenario, dc, 1);
}

#[test]
fn a_dc_that_asks_for_its_own_reboot_is_switched_off_once() {
    for takes in [100, 8000] {
        let mut scenario = scenario(3, vec![Device::new("f").with("takes", takes)], &[]);
        let dc = dc(&mut scenario);
        scenario.reboot(dc, dc);
        assert_recovers(scenario, dc, 1);
    }
}

#[test]
fn a_node_that_is_back_at_once_is_not_switched_off_again() {
    for target in 0..3 {
        for millis in [1, 50, 400, 1500] {
            let mut scenario = scenario(3, vec![Device::new("f")], &[]);
            scenario.boot_mode(target, BootMode::After(Duration::from_millis(millis)));
            scenario.reboot((target + 1) % 3, target);
            assert_recovers(scenario, target, 1);
        }
    }
}

#[test]
fn an_agent_with_a_longer_timeout_than_the_clusters_is_waited_for() {
    let slow = Device::new("slow").with("takes", 200_000).with("pcmk_reboot_timeout", 300);
    let mut scenario = scenario(3, vec![slow], &[]);
    let dc = dc(&mut scenario);
    let target = (dc + 1) % 3;
    scenario.crash(target);
    scenario.run_for(Duration::from_secs(240));
    assert_recovers(scenario, target, 1);
}

#[test]
fn one_of_two_nodes_that_lose_each_other_survives() {
    let device = Device::new("f").with("pcmk_delay_base", "n1:5s;n2:0s");
    let mut scenario = scenario(2, vec![device], &[]);
    scenario.split_network(&[0, 1]);
    scenario.run_for(Duration::from_secs(40));
    assert_eq!((scenario.fencings(0), scenario.fencings(1)), (0, 1));
    assert_eq!(scenario.places("a"), [0]);
    scenario.split_network(&[0, 0]);
    assert_recovers(scenario, 1, 1);
}

/// The next DC has never been DC, so the CIB is its only source of node history.
#[test]
fn a_node_that_is_lost_with_the_dc_is_fenced_too() {
    let mut scenario = scenario(5, vec![Device::new("f")], &[]);
    let dc = dc(&mut scenario);
    let other = (dc + 1) % 5;
    scenario.crash(dc);
    scenario.crash(other);
    scenario.run_for(Duration::from_secs(20));
    assert_eq!((scenario.fencings(dc), scenario.fencings(other)), (1, 1));
    assert_recovers(scenario, other, 1);
}

/// The next DC must not assume that a node shut down cleanly just because it has no other record.
#[test]
fn a_node_that_was_lost_with_the_dc_stays_unclean_when_the_membership_changes() {
    let mut scenario = scenario(5, vec![Device::new("f")], &[]);
    let dc = dc(&mut scenario);
    let other = (dc + 1) % 5;
    scenario.set_reachable("f", false);
    scenario.crash(dc);
    scenario.crash(other);
    scenario.run_for(Duration::from_secs(5));
    scenario.boot(dc);
    scenario.run_for(Duration::from_secs(20));
    scenario.set_reachable("f", true);
    assert_recovers(scenario, other, 1);
}

/// Non-fatal start failures must not keep the cluster busy.
#[test]
fn a_start_that_fails_everywhere_is_tried_ever_less_often() {
    let fencing = Fencing {
        devices: vec![Device::new("f")],
        levels: Vec::new(),
        options: vec![("start-failure-is-fatal", "false".into())],
        ..Fencing::default()
    };
    let mut scenario =
        Scenario::new(1, 3, fencing).unwrap_or_else(|problems| panic!("{problems:#?}"));
    for host in 0..3 {
        scenario.fail_action(host, "a", "start");
    }
    let place = scenario.places("a")[0];
    scenario.kill(place, "a");
    let before = scenario.plans();
    scenario.run_for(Duration::from_secs(300));
    let plans = scenario.plans() - before;
    assert!(plans < 100, "{plans} plans in five minutes");
}

/// The node rejoins during a fencing delay, as used in two-node clusters. It is still fenced, but
/// only once.
#[test]
fn a_node_that_is_back_before_a_delayed_fencing_is_switched_off_once() {
    let mut scenario = scenario(3, vec![Device::new("f").with("pcmk_delay_base", "5s")], &[]);
    let dc = dc(&mut scenario);
    let target = (dc + 1) % 3;
    scenario.crash(target);
    scenario.run_for(Duration::from_secs(3));
    scenario.boot(target);
    assert_recovers(scenario, target, 1);
}

/// The failure has passed `failure-timeout` before the cluster can handle it, and the monitor
/// reports it only once.
#[test]
fn a_resource_that_dies_during_a_long_fencing_is_recovered_after_it() {
    let slow = Device::new("slow").with("takes", 50_000).with("pcmk_reboot_timeout", 100);
    let mut scenario = scenario(3, vec![slow], &[]);
    let dc = dc(&mut scenario);
    scenario.crash((dc + 1) % 3);
    scenario.run_for(Duration::from_secs(5));
    scenario.kill((dc + 2) % 3, "e");
    scenario.run_for(Duration::from_secs(300));
    assert_eq!(scenario.places("e"), [0, 1, 2]);
    assert_recovers(scenario, (dc + 1) % 3, 1);
}

#[test]
fn a_failure_after_a_step_of_the_clock_is_recovered_and_expires() {
    for (seconds, on_dc) in [(-36_000, false), (-36_000, true), (36_000, false)] {
        let mut scenario = scenario(3, vec![Device::new("f")], &[]);
        let host = (dc(&mut scenario) + usize::from(!on_dc)) % 3;
        scenario.step_clock(host, seconds);
        scenario.kill(host, "e");
        scenario.run_for(Duration::from_secs(15));
        assert_eq!(scenario.places("e"), [0, 1, 2]);
        let count = "fail-count-e#monitor_7000";
        assert_eq!(scenario.attribute(host, count).len(), 1);
        scenario.step_clock(host, seconds);
        scenario.run_for(Duration::from_secs(90));
        assert_eq!(scenario.attribute(host, count).len(), 0, "{seconds} {on_dc}");
        assert_recovers(scenario, host, 0);
    }
}
