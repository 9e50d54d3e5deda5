//! Tests of the commands of `corosync-vqsim`, the votequorum simulator.

use super::*;
use crate::cmap::Value;

fn simulation(nodes: u32, keys: &[(&str, Value)]) -> Simulation {
    let mut map = Map::new();
    for node in 0..nodes {
        map.put(&format!("nodelist.node.{node}.nodeid"), Value::U32(node + 1));
    }
    for (key, value) in keys {
        map.put(key, value.clone());
    }
    let has_device = keys.iter().any(|(key, _)| *key == "quorum.device.model");
    let mut sim = Simulation { world: World::new(map), has_device, autofence: false };
    for id in 1..=nodes {
        sim.world.start(id, 0).unwrap();
    }
    sim.world.form();
    sim
}

/// The quorate nodes after these commands, as `PARTITION:NODE`.
fn quorate(sim: &mut Simulation, commands: &str) -> String {
    for line in commands.split(';') {
        let text = sim.execute(command::read(line).unwrap());
        assert!(!text.contains("ERR"), "{line}: {text}");
    }
    let state = sim.world.show();
    let lines = state.lines().filter(|line| line.contains("q=1"));
    let names: Vec<&str> = lines.filter_map(|line| line.split(": ").next()).collect();
    names.join(" ")
}

#[test]
fn the_larger_partition_keeps_quorum() {
    let mut sim = simulation(3, &[]);
    assert_eq!(
        sim.state().lines().next(),
        Some("0:1: q=1 ring=[1.4] nodes=[1 2 3]"),
        "upstream's line"
    );
    assert_eq!(quorate(&mut sim, "split 1:2,3"), "1:2 1:3");
    assert_eq!(quorate(&mut sim, "join 0 1"), "0:1 0:2 0:3");
    assert_eq!(quorate(&mut sim, "down 1;down 2"), "");
    assert_eq!(quorate(&mut sim, "up 1"), "0:1 0:3");
}

#[test]
fn options_of_votequorum_count() {
    let on = |key| (key, Value::U8(1));
    let mut two = simulation(2, &[on("quorum.two_node")]);
    assert_eq!(quorate(&mut two, "split 1:2"), "0:1 1:2");
    assert_eq!(quorate(&mut two, "down 1,2;up 1"), "");
    assert_eq!(quorate(&mut two, "up 2"), "0:1 0:2");

    let tie = [on("quorum.auto_tie_breaker"), ("quorum.auto_tie_breaker_node", "3".into())];
    assert_eq!(quorate(&mut simulation(4, &tie), "split 1:3,4"), "1:3 1:4");
    assert_eq!(quorate(&mut simulation(4, &[]), "split 1:3,4"), "");
}

#[test]
fn the_device_has_a_vote() {
    let device = [("quorum.device.model", "net".into()), ("quorum.device.votes", Value::U32(1))];
    let mut sim = simulation(2, &device);
    assert_eq!(quorate(&mut sim, "qdevice on 1;split 1:2"), "0:1");
    assert_eq!(quorate(&mut sim, "qdevice off 1"), "");
    assert!(simulation(2, &[]).execute(Command::Device(true, vec![1])).starts_with("ERR"));
}

#[test]
fn inquorate_nodes_are_fenced() {
    let mut sim = simulation(3, &[]);
    sim.execute(Command::Autofence(true));
    let text = sim.execute(command::read("split 1:3").unwrap());
    assert!(text.contains("1:3: Quit (autofenced)\n"), "{text}");
    assert_eq!(quorate(&mut sim, "show"), "0:1 0:2");
}
