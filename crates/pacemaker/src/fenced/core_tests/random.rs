//! Tests with random devices, levels, requests and power cuts. Every surviving client must get one
//! reply, all operations must end, and no node may fence itself without permission.

use super::net::Net;

struct Rng(u64);

impl Rng {
    fn random_below(&mut self, sides: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % sides
    }

    fn of<'a, T: ?Sized>(&mut self, choices: &[&'a T]) -> &'a T {
        choices[self.random_below(choices.len() as u64) as usize]
    }
}

#[test]
fn random_runs_end_and_answer_all_clients() {
    let (mut runs, mut cuts) = (0, 0);
    for seed in 1..=150 {
        let net = random_run(seed);
        runs += net.runs.len();
        cuts += net.dead.len();
    }
    assert!(runs > 500 && cuts > 150, "a calm: {runs} runs, {cuts} hosts lost");
}

fn random_run(seed: u64) -> Net {
    let mut rng = Rng(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let mut net = Net::new(4);
    let names = ["n1", "n2", "n3", "n4"];
    for id in ["a", "b", "c"] {
        let there: Vec<&str> = names.into_iter().filter(|_| rng.random_below(3) > 0).collect();
        let behave = rng.of(&["", "", "behave='fail'", "behave='mute'"]);
        let slow = rng.of(&["", "slow='3'", "slow='90' pcmk_off_timeout='200'"]);
        let real = rng.of(&["", "real='1'"]);
        let agent = rng.of(&["fence_x", "fence_x", "fence_reserve"]);
        let params = format!("pcmk_host_list='n1 n2 n3 n4' {behave} {slow} {real}");
        net.device(&there, id, agent, &params);
    }
    for target in ["n1", "n2"] {
        let levels = rng.of(&[&[][..], &["a", "b"], &["a,b", "c"]]);
        for (index, devices) in (1..).zip(levels) {
            net.level(target, index, devices);
        }
    }
    let mut asked = Vec::new();
    for call in 10..16 {
        let from = rng.of(&names);
        let target = rng.of(&["n1", "n2"]);
        let action = rng.of(&["off", "reboot", "on"]);
        if net.names().iter().any(|name| name == from) {
            net.fence((from, 1), call, action, target);
            asked.push((from, call));
        }
        if rng.random_below(5) == 0 {
            net.kill(rng.of(&names));
        }
        net.wait(rng.random_below(8));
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
