//! Tests with random devices, levels, requests and power losses. Every surviving client must get
//! one reply, all operations must end, and no node may fence itself without permission.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::net::Net;

fn pick<'a, T: ?Sized>(rng: &mut StdRng, choices: &[&'a T]) -> &'a T {
    choices[rng.random_range(0..choices.len())]
}

#[test]
fn random_runs_end_and_answer_all_clients() {
    let (mut runs, mut lost) = (0, 0);
    for seed in 1..=150 {
        let net = random_run(seed);
        runs += net.runs.len();
        lost += net.dead.len();
    }
    assert!(runs > 500 && lost > 150, "too few faults: {runs} runs, {lost} hosts lost");
}

fn random_run(seed: u64) -> Net {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut net = Net::new(4);
    let names = ["n1", "n2", "n3", "n4"];
    for id in ["a", "b", "c"] {
        let there: Vec<&str> = names.into_iter().filter(|_| rng.random_range(0..3) > 0).collect();
        let behave = pick(&mut rng, &["", "", "behave='fail'", "behave='mute'"]);
        let slow = pick(&mut rng, &["", "slow='3'", "slow='90' pcmk_off_timeout='200'"]);
        let real = pick(&mut rng, &["", "real='1'"]);
        let agent = pick(&mut rng, &["fence_x", "fence_x", "fence_reserve"]);
        let params = format!("pcmk_host_list='n1 n2 n3 n4' {behave} {slow} {real}");
        net.device(&there, id, agent, &params);
    }
    for target in ["n1", "n2"] {
        let levels = pick(&mut rng, &[&[][..], &["a", "b"], &["a,b", "c"]]);
        for (index, devices) in (1..).zip(levels) {
            net.level(target, index, devices);
        }
    }
    let mut asked = Vec::new();
    for call in 10..16 {
        let from = pick(&mut rng, &names);
        let target = pick(&mut rng, &["n1", "n2"]);
        let action = pick(&mut rng, &["off", "reboot", "on"]);
        if net.names().iter().any(|name| name == from) {
            net.fence((from, 1), call, action, target);
            asked.push((from, call));
        }
        if rng.random_range(0..5) == 0 {
            net.kill(pick(&mut rng, &names));
        }
        net.wait(rng.random_range(0..8));
    }
    net.wait(10_000);
    let alive = net.names();
    for (from, call) in asked {
        let is_answered = net.answer((from, 1), call).is_some();
        assert!(
            is_answered || !alive.iter().any(|name| name == from),
            "seed {seed}: {from} {call}"
        );
    }
    assert!(!net.is_busy(), "seed {seed}");
    let own = net.runs.iter().find(|run| run.node == run.target && run.action != "on");
    assert_eq!(own, None, "seed {seed}");
    net
}
