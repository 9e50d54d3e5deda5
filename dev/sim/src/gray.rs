//! A run with one node or link that is sick but not dead, at the default timeouts and
//! without Pacemaker.
//!
//! A healthy node sends a message twice a second. No healthy node may be excluded or blamed, the
//! culprit must be named in time, the stalls must stay within the limits of the fault, and the sick
//! node must return once it has recovered. The ring's invariants must hold throughout.

use std::time::Duration;

use base::{NodeId, Time};
use rand::RngExt;
use totem::{Config, ConfigKind};

use crate::check::check;
use crate::engine::{conf_text, map_of};
use crate::node::{Policy, Seen};
use crate::transport::Links;
use crate::world::{SickLink, World};

const FAULT_TIME: Duration = Duration::from_secs(45);
const STEP: Duration = Duration::from_millis(10);
const WRITE_INTERVAL: Duration = Duration::from_millis(500);
/// Covers the longest hold-down that one fault can cause.
const RETURN_TIME: Duration = Duration::from_secs(150);

#[derive(Clone, Copy, Debug)]
enum Fault {
    None,
    /// All nodes are slow to run, as under full processor load.
    Load,
    /// Per thousand, to the node and from it.
    Loss([u32; 2]),
    /// The mean delay each way and its jitter, in ms.
    Delay(u64, u64),
    /// Large packets are dropped. The sick node sends a large message, too.
    Mtu,
    /// The sick node and one other do not reach each other.
    Pair,
    /// The link is down, or the node pauses, for so many hundredths of the token timeout. Then it
    /// works for so many ms.
    Flap(u32, u64),
    Pause(u32, u64),
    Disk,
}

/// What the healthy node's writes may suffer.
#[derive(Clone, Copy, Debug)]
enum Limit {
    /// No new ring, and no write that takes longer than so many ms.
    Write(u64),
    /// No new ring, and no write that lasts 0.3 s beyond the fault.
    FaultTime,
    /// So many writes that take longer than a second, if the nodes exclude sick ones.
    Stalls(usize),
}

/// The name, the fault, the number of links, the limit, and whether the fault must be named.
#[rustfmt::skip]
const ROWS: [(&str, Fault, u8, Limit, bool); 25] = [
    ("none", Fault::None, 1, Limit::Write(50), false),
    ("load", Fault::Load, 1, Limit::Write(5000), false),
    ("loss1", Fault::Loss([10, 10]), 1, Limit::Write(500), true),
    ("loss5", Fault::Loss([50, 50]), 1, Limit::Write(500), true),
    ("loss20", Fault::Loss([200, 200]), 1, Limit::Stalls(2), true),
    ("loss50", Fault::Loss([500, 500]), 1, Limit::Stalls(usize::MAX), true),
    ("in50", Fault::Loss([500, 0]), 1, Limit::Stalls(usize::MAX), true),
    ("out50", Fault::Loss([0, 500]), 1, Limit::Stalls(usize::MAX), true),
    ("in100", Fault::Loss([1000, 0]), 1, Limit::Stalls(2), true),
    ("pair", Fault::Pair, 1, Limit::Stalls(2), true),
    ("flap-short", Fault::Flap(60, 3000), 1, Limit::FaultTime, true),
    ("flap-long", Fault::Flap(120, 3000), 1, Limit::Stalls(2), true),
    ("link0-loss20", Fault::Loss([200, 200]), 2, Limit::Write(500), true),
    ("link0-loss50", Fault::Loss([500, 500]), 2, Limit::Write(2000), true),
    ("link0-loss100", Fault::Loss([1000, 1000]), 2, Limit::Write(2000), false),
    ("link0-slow", Fault::Delay(200, 100), 2, Limit::Write(2000), true),
    ("link0-mtu", Fault::Mtu, 2, Limit::Write(2000), true),
    ("mtu-after", Fault::Mtu, 1, Limit::Write(2000), true),
    ("delay50", Fault::Delay(50, 25), 1, Limit::Write(1000), true),
    ("delay200", Fault::Delay(200, 100), 1, Limit::Write(3000), true),
    ("delay900", Fault::Delay(900, 600), 1, Limit::Stalls(usize::MAX), true),
    ("pause-short", Fault::Pause(80, 3000), 1, Limit::FaultTime, true),
    ("pause-long", Fault::Pause(130, 3000), 1, Limit::Stalls(2), true),
    ("starved", Fault::Pause(25, 20), 1, Limit::Write(3000), true),
    ("disk-hang", Fault::Disk, 1, Limit::Write(50), true),
];

#[derive(Clone, Debug)]
pub struct Outcome {
    pub summary: String,
    /// Empty if the run passed.
    pub problems: Vec<String>,
    pub events: u64,
    pub lasted: Duration,
}

struct Run {
    world: World,
    fault: Fault,
    token: Duration,
    sick: SickLink,
    observer: usize,
    /// The durations of the observer's writes.
    writes: Vec<Duration>,
}

/// The seed chooses the fault, the sick node, and whether the nodes exclude sick ones.
pub fn run_gray(seed: u64, nodes: Option<usize>, verbose: bool) -> Outcome {
    let (name, fault, links, limit, must_be_named) = ROWS[(seed % ROWS.len() as u64) as usize];
    let round = seed / ROWS.len() as u64;
    let count = nodes.unwrap_or([3, 5, 3, 4][(round % 4) as usize]).max(3);
    let acts = round % 5 != 4;
    let config =
        Config { net_mtu: 60_000, ..Config::with_token(Config::token_ms(3000, 650, count)) };
    let token = config.token;
    let mut world = World::new(seed, count, config);
    world.link(Links { count: links, policy: knet::Policy::Passive, encrypted: false });
    world.conf = Some(map_of(conf_text(count, "", "").as_bytes()));
    if verbose {
        world.verbose();
    }
    let node = world.random.random_range(0..count);
    let peer = (node + 1 + world.random.random_range(0..count - 1)) % count;
    let observer = (0..count).find(|it| ![node, peer].contains(it)).unwrap_or(0);
    for index in 0..count {
        world.nodes[index].policy = if acts { Policy::Exclude } else { Policy::Report };
        // Without a report from the sick node, the others must manage alone.
        if index == node && round % 7 == 6 && !matches!(fault, Fault::Disk | Fault::Pair) {
            world.nodes[index].policy = Policy::None;
        }
        world.start(index);
    }
    let start = Duration::from_millis(world.random.random_range(12_000..14_000));
    world.run(start);
    // The simulated nodes prefer the link with the highest number.
    let peer = matches!(fault, Fault::Pair).then_some(peer);
    let sick = SickLink { node, peer, link: links - 1, ..SickLink::default() };
    let seen: Vec<usize> = world.nodes.iter().map(|it| it.seen().len()).collect();
    let begin = world.now();
    // Such a node goes on sending large packets until the others make it measure the MTU.
    let is_slow = matches!(fault, Fault::Mtu) && world.nodes[node].policy == Policy::None;
    let limit = if is_slow { Limit::Write(token.as_millis() as u64 * 3) } else { limit };
    let mut run = Run { world, fault, token, sick, observer, writes: Vec::new() };
    run.suffer();
    let rings = run.rings(observer, &seen).count();
    let mut problems = run.harm(&seen);
    let named = run.world.nodes[observer].verdicts.first().map(|(at, _)| at.since(begin));
    if must_be_named && named.is_none_or(|after| after > run.naming_time()) {
        problems.push(format!("the culprit was not named in time: {named:?}"));
    }
    let longest = run.writes.iter().max().copied().unwrap_or_default();
    let stalls = run.writes.iter().filter(|took| took.as_secs() >= 1).count();
    let is_within = match (limit, fault) {
        (Limit::Write(ms), _) => rings == 0 && longest <= Duration::from_millis(ms),
        (Limit::FaultTime, Fault::Flap(share, _) | Fault::Pause(share, _)) => {
            rings == 0 && longest <= token * share / 100 + Duration::from_millis(300)
        }
        (Limit::Stalls(most), _) => !acts || stalls <= most,
        (Limit::FaultTime, _) => false,
    };
    let figures =
        format!("{rings} rings, {stalls} stalls, longest write {} ms", longest.as_millis());
    problems.extend((!is_within).then(|| format!("{figures} exceed {limit:?}")));
    problems.extend(run.recover());
    let mode = if acts { "excluding" } else { "reporting" };
    let named = named.map_or("never".into(), |after| format!("after {:.1} s", after.as_secs_f64()));
    Outcome {
        summary: format!(
            "seed {seed}, {name} on node {} of {count}, {mode}: {figures}, named {named}",
            node + 1
        ),
        problems,
        events: run.world.trace().0,
        lasted: run.world.now().since(Time::ZERO),
    }
}

impl Run {
    /// 15 s, or more where two faults or the detection of a failure take longer.
    fn naming_time(&self) -> Duration {
        let needed = match self.fault {
            Fault::Flap(share, ms) | Fault::Pause(share, ms) => {
                self.token * share / 50 + Duration::from_millis(ms + 2000)
            }
            // Whether a rare loss hits enough pings in time is a matter of chance.
            Fault::Loss([10, 10]) => Duration::from_secs(30),
            Fault::Pair | Fault::Delay(900, _) | Fault::Loss([500..=1000, _] | [_, 500..=1000]) => {
                self.token * 7
            }
            _ => Duration::ZERO,
        };
        needed.max(Duration::from_secs(15))
    }

    fn suffer(&mut self) {
        let begin = self.world.now();
        // The start of the write in progress, and the number of writes before it.
        let (mut write, mut next_write) = (None, begin);
        while self.world.now() < begin + FAULT_TIME {
            let now = self.world.now();
            self.inject(now.since(begin));
            let done = &self.world.nodes[self.observer].own_deliveries;
            match write {
                Some((since, before)) if done.len() > before => {
                    self.writes.push(done[before].since(since));
                    (write, next_write) = (None, now + WRITE_INTERVAL);
                }
                _ if now >= next_write => {
                    write = write.or(Some((now, done.len())));
                    // A write waits while the services synchronize.
                    if self.world.send(self.observer, 2000) {
                        next_write = begin + FAULT_TIME;
                    }
                }
                _ => {}
            }
            self.world.run(STEP);
        }
        self.writes.extend(write.map(|(since, _)| self.world.now().since(since)));
    }

    fn inject(&mut self, after: Duration) {
        let (sick, world) = (self.sick, &mut self.world);
        let is_bad = |share: u32, ms: u64| {
            let bad = (self.token * share / 100).as_millis();
            after.as_millis() % (bad + u128::from(ms)) < bad
        };
        let cut = SickLink { loss: [1000; 2], ..sick };
        match self.fault {
            Fault::None => {}
            Fault::Load => {
                for node in 0..world.nodes.len() {
                    match world.random.random_range(0..10) {
                        0 | 1 => world.freeze(node),
                        2..=4 => world.thaw(node),
                        _ => {}
                    }
                }
            }
            Fault::Loss(loss) => world.network.sick = Some(SickLink { loss, ..sick }),
            Fault::Delay(mean, jitter) => {
                let delay = ((mean - jitter) * 1000, (mean + jitter) * 1000);
                world.network.sick = Some(SickLink { delay, ..sick });
            }
            Fault::Mtu => {
                world.network.sick = Some(SickLink { payload_max: Some(1172), ..sick });
                if after == STEP * 300 {
                    world.send(sick.node, 2000);
                }
            }
            Fault::Pair => world.network.sick = Some(cut),
            Fault::Flap(share, ms) => world.network.sick = is_bad(share, ms).then_some(cut),
            Fault::Pause(share, ms) if is_bad(share, ms) => world.freeze(sick.node),
            Fault::Pause(..) => world.thaw(sick.node),
            Fault::Disk => world.nodes[sick.node].disk_hangs = true,
        }
    }

    /// The members of each ring that a node has installed. `seen` has the length of each node's
    /// record at the start of the fault.
    fn rings(&self, node: usize, seen: &[usize]) -> impl Iterator<Item = &[NodeId]> {
        self.world.nodes[node].seen()[seen[node]..].iter().filter_map(|it| match it {
            Seen::Config(change) if change.kind == ConfigKind::Regular => Some(&change.members[..]),
            _ => None,
        })
    }

    /// The healthy nodes that were excluded or blamed.
    fn harm(&self, seen: &[usize]) -> Vec<String> {
        let count = self.world.nodes.len();
        let is_fault = !matches!(self.fault, Fault::None | Fault::Load);
        let is_sick = |id: u32| {
            is_fault && [Some(self.sick.node), self.sick.peer].contains(&Some(id as usize - 1))
        };
        let mut found = Vec::new();
        for node in (0..count).filter(|index| !is_sick(*index as u32 + 1)) {
            let lacks_healthy = |members: &&[NodeId]| {
                let missing = || (1..=count as u32).filter(|id| !members.contains(&NodeId(*id)));
                missing().count() > 1 || !missing().all(is_sick)
            };
            let ring = self.rings(node, seen).find(lacks_healthy);
            found.extend(ring.map(|it| format!("node {} formed the ring {it:?}", node + 1)));
            let verdicts = self.world.nodes[node].verdicts.iter().map(|(_, it)| it);
            let mut wrong = verdicts
                .filter(|it| !is_sick(it.place.node) && !it.place.peer.is_some_and(is_sick));
            found.extend(wrong.next().map(|it| format!("node {} blamed {it:?}", node + 1)));
        }
        found
    }

    /// Ends the fault, and checks that all nodes form one ring again.
    fn recover(&mut self) -> Vec<String> {
        let world = &mut self.world;
        world.network.sick = None;
        (0..world.nodes.len()).for_each(|node| world.thaw(node));
        let end = world.now() + RETURN_TIME;
        world.run(self.token * 3);
        while world.now() < end && !crate::run::converged(world).is_empty() {
            world.run(Duration::from_secs(5));
        }
        let violations = [crate::run::converged(world), check(&world.incarnations())].concat();
        violations.iter().map(ToString::to_string).collect()
    }
}
