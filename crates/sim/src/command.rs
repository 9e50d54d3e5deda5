//! `quorate sim`: runs simulations for one or many seeds and reports violated invariants.
//!
//! A failing seed is printed with the command that replays it. Seeds run in parallel, and each run
//! is deterministic.

use crate::cable::Links;
use crate::stack::{StackStorm, run_stack_storm};
use crate::storm::{Outcome, Storm, run_storm};
use base::Applet;
use base::options::{self, Arg, Opt, UsageError, flag, old, value};
use knet::Policy;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

const USAGE: &str = "\
Usage: quorate sim [OPTIONS]            simulate many seeds
       quorate sim --seed SEED [...]    replay one run exactly

Each run (\"storm\") simulates nodes in one process, in virtual time. The network drops, delays,
duplicates and reorders packets, and it partitions. Nodes crash, leave, freeze and restart. After the
last fault all nodes must form one ring, and the delivered messages must satisfy its invariants.

  --seed SEED       run only this seed
  --seeds FROM..TO  run these seeds (default 0..200)
  --seconds S       start no new runs after S seconds
  --nodes N         number of nodes, 1 to 64 (default: chosen by the seed; 2 to 5, 8, 16 or 32)
  --stack           simulate the Pacemaker daemons on an ideal ring (2 to 5 nodes, 12 faults),
                    and check the invariants after every event
  --fencing         with --stack: add fence devices and their failures
  --remotes         with --fencing: add a remote node and a guest node to every run (default: to
                    every third and every fourth run)
  --knet            run over knet; the seed chooses 1 to 3 links, the policy and encryption
  --faults F        number of faults per run, 50 to 1500 ms apart (default 12)
  --verbose         print every node's log with time stamps (alias: --talk)
  --threads T       number of parallel runs (default: the number of cores)
  --help            print this help

Exit status: 0 if all invariants held, 1 if one was violated, 64 for an invalid command line.
";

/// The help for these options is in [`USAGE`].
const OPTIONS: &[Opt] = &[
    value("seed", ' ', "SEED", "", ""),
    value("seeds", ' ', "FROM..TO", "", ""),
    value("seconds", ' ', "S", "", ""),
    value("nodes", ' ', "N", "", ""),
    value("faults", ' ', "F", "", ""),
    value("threads", ' ', "T", "", ""),
    flag("stack", ' ', "", ""),
    flag("fencing", ' ', "", ""),
    flag("remotes", ' ', "", ""),
    flag("knet", ' ', "", ""),
    flag("verbose", ' ', "", ""),
    old("talk", ' ', "verbose", Arg::No),
];

#[derive(Clone, PartialEq, Eq, Debug)]
struct Wish {
    seeds: Range<u64>,
    seconds: Option<u64>,
    nodes: Option<usize>,
    faults: Option<usize>,
    threads: usize,
    talk: bool,
    knet: bool,
    stack: bool,
    fencing: bool,
    remotes: bool,
}

/// The node count for a seed. Small rings find the most bugs and are the cheapest.
fn nodes_of(seed: u64) -> usize {
    match seed % 100 {
        99 => 32,
        49 => 16,
        24 | 74 => 8,
        _ => 2 + (seed % 4) as usize,
    }
}

/// knet's links for a seed.
fn links_of(seed: u64) -> Links {
    let policy = [Policy::Passive, Policy::Active, Policy::RoundRobin][(seed / 3 % 3) as usize];
    Links { count: 1 + (seed % 3) as u8, policy, encrypted: seed.is_multiple_of(5) }
}

/// The fixed packet latency, for seeds without jitter. With a longer token rotation, the ring would
/// not have delivered everything by the end of the run.
fn steady_of(seed: u64, nodes: usize) -> Option<Duration> {
    let round = Duration::from_millis([1, 5, 10, 30][(seed / 6 % 4) as usize]);
    (seed % 6 == 3).then(|| round / nodes as u32)
}

/// The run parameters for a seed.
fn storm_of(seed: u64, nodes: usize) -> Storm {
    Storm {
        seed,
        nodes,
        faults: 12,
        long_messages: !seed.is_multiple_of(2),
        dialogues: seed % 5 == 1,
        laggards: seed % 5 == 2,
        bad_network: !seed.is_multiple_of(3),
        steady: steady_of(seed, nodes),
        links: None,
        talk: false,
    }
}

impl Wish {
    fn parse(args: &[String]) -> Result<Option<Wish>, String> {
        let parsed = match options::parse(OPTIONS, args) {
            Ok(parsed) => parsed,
            Err(UsageError::Unknown(option)) if option == "--help" || option == "-h" => {
                return Ok(None);
            }
            Err(error) => return Err(format!("{error}; see --help")),
        };
        if let Some(word) = parsed.rest.first() {
            return Err(format!("unexpected argument `{word}`; see --help"));
        }
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let mut wish = Wish {
            seeds: 0..200,
            seconds: None,
            nodes: None,
            faults: None,
            threads: cores,
            talk: parsed.has("verbose"),
            knet: parsed.has("knet"),
            stack: parsed.has("stack"),
            fencing: parsed.has("fencing"),
            remotes: parsed.has("remotes"),
        };
        for item in &parsed.items {
            let Some(value) = &item.value else { continue };
            let bad = |what: &str| format!("`{} {value}`: expected {what}", item.typed);
            let number = || value.parse::<u64>().map_err(|_| bad("a number"));
            match item.name {
                "seed" => {
                    let seed = number()?;
                    wish.seeds =
                        seed..seed.checked_add(1).ok_or_else(|| bad("a smaller number"))?;
                }
                "seeds" => {
                    wish.seeds = value
                        .split_once("..")
                        .and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?))
                        .filter(|seeds: &Range<u64>| !seeds.is_empty())
                        .ok_or_else(|| bad("FROM..TO, as 0..1000"))?;
                }
                "seconds" => wish.seconds = Some(number()?),
                "nodes" => {
                    let nodes = usize::try_from(number()?).ok().filter(|n| (1..=64).contains(n));
                    wish.nodes = Some(nodes.ok_or_else(|| bad("1 to 64 nodes"))?);
                }
                "faults" => {
                    wish.faults = Some(usize::try_from(number()?).map_err(|_| bad("a number"))?);
                }
                "threads" => {
                    let threads = usize::try_from(number()?).ok().filter(|n| (1..=256).contains(n));
                    wish.threads = threads.ok_or_else(|| bad("1 to 256"))?;
                }
                _ => {}
            }
        }
        if wish.knet && wish.stack {
            return Err("--stack has a perfect ring: --knet does not go with it".into());
        }
        if wish.fencing && !wish.stack {
            return Err("--fencing is for whole clusters: it needs --stack".into());
        }
        if wish.remotes && !wish.fencing {
            return Err("--remotes is for clusters that fence: it needs --fencing".into());
        }
        Ok(Some(wish))
    }

    fn stack_storm(&self, seed: u64) -> StackStorm {
        StackStorm {
            seed,
            nodes: self.nodes.unwrap_or(2 + (seed % 4) as usize),
            faults: self.faults.unwrap_or(12),
            fencing: self.fencing,
            remotes: self.remotes,
            talk: self.talk,
        }
    }

    fn storm(&self, seed: u64) -> Storm {
        let storm = storm_of(seed, self.nodes.unwrap_or_else(|| nodes_of(seed)));
        let links = self.knet.then(|| links_of(seed));
        Storm { links, faults: self.faults.unwrap_or(storm.faults), talk: self.talk, ..storm }
    }
}

/// The result of one run.
struct Report {
    summary: String,
    wrong: Vec<String>,
    /// The command that replays it.
    again: String,
    delivered: usize,
    events: u64,
    lasted: Duration,
}

fn ring(storm: &Storm) -> Report {
    let Outcome { violations, delivered, configurations, trace, lasted } = run_storm(storm);
    let Storm { seed, nodes, faults, .. } = storm;
    let knet = if storm.links.is_some() { " --knet" } else { "" };
    Report {
        summary: format!(
            "seed {seed}, {nodes} nodes, {faults} faults: {delivered} deliveries, \
             {configurations} configurations, {} events, {} s of their time, trace {:016x}",
            trace.0,
            lasted.as_secs(),
            trace.1
        ),
        wrong: violations.iter().map(|violation| format!("{violation:?}")).collect(),
        again: format!("quorate sim{knet} --seed {seed} --nodes {nodes} --faults {faults}"),
        delivered,
        events: trace.0,
        lasted,
    }
}

fn stack(storm: &StackStorm) -> Report {
    let outcome = run_stack_storm(storm);
    let StackStorm { seed, nodes, faults, fencing, remotes, .. } = storm;
    let options = match (fencing, remotes) {
        (true, true) => "--stack --fencing --remotes",
        (true, false) => "--stack --fencing",
        (false, _) => "--stack",
    };
    Report {
        summary: format!(
            "seed {seed}, {nodes} nodes, {faults} faults: {} events, {} s of their time, \
             trace {:016x}",
            outcome.trace.0,
            outcome.lasted.as_secs(),
            outcome.trace.1
        ),
        wrong: outcome.wrong,
        again: format!("quorate sim {options} --seed {seed} --nodes {nodes} --faults {faults}"),
        delivered: 0,
        events: outcome.trace.0,
        lasted: outcome.lasted,
    }
}

/// Totals over all runs.
#[derive(Default)]
struct Sum {
    storms: u64,
    failed: u64,
    delivered: usize,
    events: u64,
    lasted: Duration,
}

fn run(wish: &Wish) -> Sum {
    let start = Instant::now();
    let one = wish.seeds.end - wish.seeds.start == 1;
    let next = AtomicU64::new(wish.seeds.start);
    let sum = Mutex::new(Sum::default());
    let worker = || {
        loop {
            let late = wish.seconds.is_some_and(|seconds| start.elapsed().as_secs() >= seconds);
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if late || seed >= wish.seeds.end {
                return;
            }
            let report =
                if wish.stack { stack(&wish.stack_storm(seed)) } else { ring(&wish.storm(seed)) };
            let Ok(mut sum) = sum.lock() else { return };
            sum.storms += 1;
            sum.delivered += report.delivered;
            sum.events += report.events;
            sum.lasted += report.lasted;
            if one || !report.wrong.is_empty() {
                println!("{}", report.summary);
            }
            if !report.wrong.is_empty() {
                sum.failed += 1;
                for wrong in &report.wrong {
                    println!("  {wrong}");
                }
                println!("  again: {}", report.again);
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..wish.threads {
            scope.spawn(worker);
        }
    });
    sum.into_inner().unwrap_or_default()
}

fn sim(args: &[String]) -> i32 {
    let wish = match Wish::parse(args.get(1..).unwrap_or_default()) {
        Ok(Some(wish)) => wish,
        Ok(None) => {
            print!("{USAGE}");
            return 0;
        }
        Err(error) => {
            eprintln!("quorate sim: {error}");
            return 64;
        }
    };
    let start = Instant::now();
    let sum = run(&wish);
    println!(
        "{} storms, {} failed: {} deliveries, {} events, {} s of cluster time in {} s",
        sum.storms,
        sum.failed,
        sum.delivered,
        sum.events,
        sum.lasted.as_secs(),
        start.elapsed().as_secs()
    );
    i32::from(sum.failed > 0)
}

pub(crate) fn applets() -> Vec<Applet> {
    vec![Applet { name: "sim", dir: "", run: sim }]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn storms(seeds: Range<u64>, nodes: impl Fn(u64) -> usize) {
        let mut delivered = 0;
        for seed in seeds {
            let outcome = run_storm(&storm_of(seed, nodes(seed)));
            let first = &outcome.violations[..outcome.violations.len().min(4)];
            assert!(
                first.is_empty(),
                "quorate sim --seed {seed} --nodes {}: {first:#?}",
                nodes(seed)
            );
            delivered += outcome.delivered;
        }
        assert!(delivered > 1000, "a storm without messages tests nothing");
    }

    // CI runs many more seeds with `quorate sim` (`.ci/parts.sh`).
    #[test]
    fn promises_hold_in_small_clusters() {
        storms(0..20, |seed| 2 + (seed % 4) as usize);
    }

    #[test]
    fn promises_hold_in_large_clusters() {
        storms(1000..1002, |_| 16);
        storms(1002..1003, |_| 32);
    }

    #[test]
    fn promises_hold_over_links() {
        let mut delivered = 0;
        for seed in 0..6 {
            let nodes = 2 + (seed % 4) as usize;
            let storm = Storm { links: Some(links_of(seed)), ..storm_of(seed, nodes) };
            let outcome = run_storm(&storm);
            let first = &outcome.violations[..outcome.violations.len().min(4)];
            assert!(
                first.is_empty(),
                "quorate sim --knet --seed {seed} --nodes {nodes}: {first:#?}"
            );
            delivered += outcome.delivered;
        }
        assert!(delivered > 1000, "a storm without messages tests nothing");
    }

    /// Regression test: two large rings that formed concurrently kept disrupting each other.
    #[test]
    fn large_rings_merge() {
        for (seed, nodes) in [(1, 16), (173, 16), (14, 32)] {
            let outcome = run_storm(&storm_of(seed, nodes));
            let first = &outcome.violations[..outcome.violations.len().min(4)];
            assert!(first.is_empty(), "quorate sim --seed {seed} --nodes {nodes}: {first:#?}");
        }
    }

    /// Seeds for which a cluster once failed to recover:
    ///
    /// - 16: a vote was read before the membership that contained its sender.
    /// - 248: votes outbid each other.
    /// - 276, 277, 1039: the DC waited for actions of a killed controller.
    /// - 331, 369: a result was lost between a join and the DC's update for it.
    /// - 5016: attributes changed while the CIB manager was down.
    /// - 5036, 6014: after a rejoin, an older failure hid a newer one, or the reverse.
    /// - 7011: the CIB was synchronized from a node that had been offline.
    #[test]
    fn whole_clusters_recover() {
        let once_lost = [
            (16, 2, 12),
            (248, 2, 12),
            (276, 2, 12),
            (277, 3, 12),
            (331, 5, 12),
            (369, 3, 12),
            (1039, 5, 12),
            (5016, 3, 30),
            (5036, 3, 30),
            (6014, 4, 30),
            (7011, 5, 30),
        ];
        for (seed, nodes, faults) in once_lost {
            let storm =
                StackStorm { seed, nodes, faults, fencing: false, remotes: false, talk: false };
            let outcome = run_stack_storm(&storm);
            let wrong = outcome.wrong;
            assert!(
                wrong.is_empty(),
                "quorate sim --stack --seed {seed} --nodes {nodes} --faults {faults}: {wrong:#?}"
            );
        }
    }

    #[test]
    fn a_seed_replays_exactly() {
        let cluster =
            StackStorm { seed: 7, nodes: 3, faults: 6, fencing: true, remotes: true, talk: false };
        assert_eq!(run_stack_storm(&cluster).trace, run_stack_storm(&cluster).trace);
        let storm = storm_of(7, 4);
        assert_eq!(run_storm(&storm).trace, run_storm(&storm).trace);
        assert_ne!(run_storm(&storm).trace, run_storm(&Storm { seed: 8, ..storm }).trace);
    }

    /// Regression test: a thread without work prevented another from running its seed.
    #[test]
    fn every_seed_is_run() {
        let words = "--nodes 2 --faults 0 --threads 8 --seed".split(' ').map(str::to_owned);
        for seed in 0..20 {
            let words: Vec<_> = words.clone().chain([seed.to_string()]).collect();
            let wish = Wish::parse(&words).ok().flatten().expect("a good line");
            assert_eq!(run(&wish).storms, 1, "seed {seed}");
        }
    }

    #[test]
    fn the_command_line_is_checked() {
        let parse = |line: &str| {
            Wish::parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
        };
        let wish = parse("--seeds 5..9 --nodes 64 --faults 3 --threads 1 --seconds 7");
        let expected = Wish {
            seeds: 5..9,
            seconds: Some(7),
            nodes: Some(64),
            faults: Some(3),
            threads: 1,
            talk: false,
            knet: false,
            stack: false,
            fencing: false,
            remotes: false,
        };
        assert_eq!(wish, Ok(Some(expected)));
        assert_eq!(parse("--seed 3").map(|wish| wish.map(|wish| wish.seeds)), Ok(Some(3..4)));
        assert_eq!(parse("--help"), Ok(None));
        for bad in [
            "--seed",
            "--seed x",
            "--seeds 4..4",
            "--nodes 65",
            "--nodes 0",
            "--wrong 1",
            "--fencing",
            "--stack --remotes",
        ] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }
}
