//! Regression tests for fencing bugs seen on real clusters.

use std::time::Duration;

use sim::stack::{Device, Fencing, Return, Stage};

/// A healthy cluster with these devices and topology levels.
fn stage(hosts: usize, devices: Vec<Device>, levels: &[&[&str]]) -> Stage {
    let owned = |level: &&[&str]| level.iter().map(|id| (*id).to_owned()).collect();
    let levels = levels.iter().map(owned).collect();
    let fencing = Fencing { devices, levels, ..Fencing::default() };
    Stage::new(1, hosts, fencing).unwrap_or_else(|wrong| panic!("no cluster: {wrong:#?}"))
}

/// Asserts that the cluster recovers without violations, and how often the host was fenced.
fn ends_well(mut stage: Stage, host: usize, shots: u32) {
    let wrong = stage.settle();
    assert!(wrong.is_empty(), "{wrong:#?}");
    assert_eq!(stage.shots(host), shots, "times that n{} was switched off", host + 1);
}

fn dc(stage: &mut Stage) -> usize {
    stage.dc().expect("a healthy cluster has a DC")
}

#[test]
fn the_second_level_is_tried_when_the_first_fails_and_the_target_leads() {
    let devices = vec![Device::new("bad").with("mood", "fails"), Device::new("good")];
    let mut stage = stage(3, devices, &[&["bad"], &["good"]]);
    let dc = dc(&mut stage);
    stage.reboot(dc, dc);
    ends_well(stage, dc, 1);
}

#[test]
fn a_dc_whose_stop_fails_is_fenced_by_the_second_level() {
    let devices = vec![Device::new("bad").with("mood", "fails"), Device::new("good")];
    let mut stage = stage(3, devices, &[&["bad"], &["good"]]);
    let dc = dc(&mut stage);
    // The clone's instance runs there in any case.
    stage.breaks(dc, "e", "stop");
    stage.kill(dc, "e");
    ends_well(stage, dc, 1);
}

#[test]
fn a_dc_with_a_slow_switch_is_switched_off_once() {
    let mut stage = stage(3, vec![Device::new("slow").with("takes", 8000)], &[]);
    let dc = dc(&mut stage);
    stage.breaks(dc, "e", "stop");
    stage.kill(dc, "e");
    ends_well(stage, dc, 1);
}

#[test]
fn a_dc_that_asks_for_its_own_reboot_is_switched_off_once() {
    for takes in [100, 8000] {
        let mut stage = stage(3, vec![Device::new("f").with("takes", takes)], &[]);
        let dc = dc(&mut stage);
        stage.reboot(dc, dc);
        ends_well(stage, dc, 1);
    }
}

#[test]
fn a_node_that_is_back_at_once_is_not_switched_off_again() {
    for target in 0..3 {
        for millis in [1, 50, 400, 1500] {
            let mut stage = stage(3, vec![Device::new("f")], &[]);
            stage.returns(target, Return::After(Duration::from_millis(millis)));
            stage.reboot((target + 1) % 3, target);
            ends_well(stage, target, 1);
        }
    }
}

#[test]
fn an_agent_with_a_longer_timeout_than_the_clusters_is_waited_for() {
    let slow = Device::new("slow").with("takes", 200_000).with("pcmk_reboot_timeout", 300);
    let mut stage = stage(3, vec![slow], &[]);
    let dc = dc(&mut stage);
    let target = (dc + 1) % 3;
    stage.crash(target);
    stage.run_for(Duration::from_secs(240));
    ends_well(stage, target, 1);
}

#[test]
fn one_of_two_nodes_that_lose_each_other_survives() {
    let device = Device::new("f").with("pcmk_delay_base", "n1:5s;n2:0s");
    let mut stage = stage(2, vec![device], &[]);
    stage.part(&[0, 1]);
    stage.run_for(Duration::from_secs(40));
    assert_eq!((stage.shots(0), stage.shots(1)), (0, 1));
    assert_eq!(stage.places("a"), [0]);
    stage.part(&[0, 0]);
    ends_well(stage, 1, 1);
}

/// The next DC has never been DC, so the CIB is its only source of node history.
#[test]
fn a_node_that_is_lost_with_the_dc_is_fenced_too() {
    let mut stage = stage(5, vec![Device::new("f")], &[]);
    let dc = dc(&mut stage);
    let other = (dc + 1) % 5;
    stage.crash(dc);
    stage.crash(other);
    stage.run_for(Duration::from_secs(20));
    assert_eq!((stage.shots(dc), stage.shots(other)), (1, 1));
    ends_well(stage, other, 1);
}

/// The next DC must not assume that a node shut down cleanly just because it has no other record.
#[test]
fn a_node_that_was_lost_with_the_dc_stays_unclean_when_the_membership_changes() {
    let mut stage = stage(5, vec![Device::new("f")], &[]);
    let dc = dc(&mut stage);
    let other = (dc + 1) % 5;
    stage.reaches("f", false);
    stage.crash(dc);
    stage.crash(other);
    stage.run_for(Duration::from_secs(5));
    stage.boot(dc);
    stage.run_for(Duration::from_secs(20));
    stage.reaches("f", true);
    ends_well(stage, other, 1);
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
    let mut stage = Stage::new(1, 3, fencing).unwrap_or_else(|wrong| panic!("{wrong:#?}"));
    for host in 0..3 {
        stage.breaks(host, "a", "start");
    }
    let place = stage.places("a")[0];
    stage.kill(place, "a");
    let before = stage.plans();
    stage.run_for(Duration::from_secs(300));
    let plans = stage.plans() - before;
    assert!(plans < 100, "{plans} plans in five minutes");
}

/// The node rejoins during a fencing delay, as used in two-node clusters. It is still fenced, but
/// only once.
#[test]
fn a_node_that_is_back_before_a_delayed_fencing_is_switched_off_once() {
    let mut stage = stage(3, vec![Device::new("f").with("pcmk_delay_base", "5s")], &[]);
    let dc = dc(&mut stage);
    let target = (dc + 1) % 3;
    stage.crash(target);
    stage.run_for(Duration::from_secs(3));
    stage.boot(target);
    ends_well(stage, target, 1);
}

/// The failure has passed `failure-timeout` before the cluster can handle it, and the monitor
/// reports it only once.
#[test]
fn a_resource_that_dies_during_a_long_fencing_is_recovered_after_it() {
    let slow = Device::new("slow").with("takes", 50_000).with("pcmk_reboot_timeout", 100);
    let mut stage = stage(3, vec![slow], &[]);
    let dc = dc(&mut stage);
    stage.crash((dc + 1) % 3);
    stage.run_for(Duration::from_secs(5));
    stage.kill((dc + 2) % 3, "e");
    stage.run_for(Duration::from_secs(300));
    assert_eq!(stage.places("e"), [0, 1, 2]);
    ends_well(stage, (dc + 1) % 3, 1);
}
