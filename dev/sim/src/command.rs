//! `quorate sim`: runs simulations for one or many seeds and reports violated invariants.
//!
//! A failing seed is printed with the command that replays it. Seeds run in parallel, and each run
//! is deterministic.

use crate::run::{Outcome, RunConfig, run_ring};
use crate::stack::{StackConfig, run_stack};
use crate::transport::Links;
use crate::whole::{Coverage, Extra, WholeConfig, run_whole};
use base::Applet;
use base::options::{self, Arg, Opt, UsageError, flag, hidden_alias, value};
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
last fault all nodes must form one ring, and the deliveries must satisfy the ring's invariants.

  --seed SEED       run only this seed
  --seeds FROM..TO  run these seeds, excluding TO (default 0..200)
  --seconds S       start no new runs after S seconds
  --nodes N         number of nodes, 1 to 64 (default: chosen by the seed; 2 to 5, 8, 16 or 32)
  --stack           simulate the Pacemaker daemons on an ideal ring (2 to 5 nodes, 12 faults),
                    and check the invariants after every event
  --fencing         with --stack: add fence devices and their failures
  --remotes         with --fencing: add a remote node and a guest node to every run (default: to
                    every third and every fourth run)
  --knet            run over knet; the seed chooses 1 to 3 links, the policy and encryption
  --gray            simulate one node or link that is sick but not dead (3 to 5 nodes); the seed
                    chooses the fault. No healthy node may be excluded or blamed
  --whole           simulate whole nodes: the engine, the witness's client and all daemons. The
                    seed chooses the layout, the fencing and the faults. All safety rules must hold
  --witness         like --whole, but every layout has a witness
  --jobs            with --whole: also run jobs, such as a trial or a drain, two at a time
  --slow            with --whole: also run ordered resources that crash, and start or stop slowly
  --coverage        with --whole: print how many runs reached each rare state, had each rule in
                    force and used each exception; fail if a state or rule was never reached
  --faults F        number of faults per run (default 12), 50 to 1500 ms apart; with --stack,
                    20 ms to 12 s apart; with --whole, 8 that overlap
  --verbose         print every node's log with time stamps (alias: --talk)
  --threads T       number of parallel runs (default: the number of cores)
  --help            print this help

Exit status: 0 if all invariants held, 1 if one was violated, 64 for an invalid command line.
A violation is a bug. Please report it with the replay command that is printed after `again:`.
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
    flag("whole", ' ', "", ""),
    flag("jobs", ' ', "", ""),
    flag("slow", ' ', "", ""),
    flag("coverage", ' ', "", ""),
    flag("witness", ' ', "", ""),
    flag("gray", ' ', "", ""),
    flag("knet", ' ', "", ""),
    flag("verbose", ' ', "", ""),
    hidden_alias("talk", ' ', "verbose", Arg::None),
];

/// The options, for the shell's completion.
pub fn candidates() -> Vec<String> {
    OPTIONS.iter().map(|option| format!("--{}", option.long)).collect()
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Args {
    seeds: Range<u64>,
    seconds: Option<u64>,
    nodes: Option<usize>,
    faults: Option<usize>,
    threads: usize,
    verbose: bool,
    knet: bool,
    gray: bool,
    witness: bool,
    whole: bool,
    extra: Extra,
    coverage: bool,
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

/// The fixed packet latency, for seeds without jitter. A token rotation takes at most 30 ms; with a
/// longer one, the ring would not deliver everything by the end of the run.
fn latency_for(seed: u64, nodes: usize) -> Option<Duration> {
    let rotation = Duration::from_millis([1, 5, 10, 30][(seed / 6 % 4) as usize]);
    (seed % 6 == 3).then(|| rotation / nodes as u32)
}

/// The run parameters for a seed.
fn config_for(seed: u64, nodes: usize) -> RunConfig {
    RunConfig {
        seed,
        nodes,
        faults: 12,
        long_messages: !seed.is_multiple_of(2),
        ping_pong: seed % 5 == 1,
        slow_clients: seed % 5 == 2,
        bad_network: !seed.is_multiple_of(3),
        fixed_latency: latency_for(seed, nodes),
        links: None,
        verbose: false,
    }
}

impl Args {
    fn parse(args: &[String]) -> Result<Option<Args>, String> {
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
        let mut settings = Args {
            seeds: 0..200,
            seconds: None,
            nodes: None,
            faults: None,
            threads: cores,
            verbose: parsed.has("verbose"),
            knet: parsed.has("knet"),
            gray: parsed.has("gray"),
            witness: parsed.has("witness"),
            whole: parsed.has("whole") || parsed.has("witness"),
            extra: match (parsed.has("jobs"), parsed.has("slow")) {
                (false, false) => Extra::None,
                (true, false) => Extra::Jobs,
                (false, true) => Extra::SlowAgents,
                (true, true) => return Err("give either --jobs or --slow".into()),
            },
            coverage: parsed.has("coverage"),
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
                    settings.seeds =
                        seed..seed.checked_add(1).ok_or_else(|| bad("a smaller number"))?;
                }
                "seeds" => {
                    settings.seeds = value
                        .split_once("..")
                        .and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?))
                        .filter(|seeds: &Range<u64>| !seeds.is_empty())
                        .ok_or_else(|| bad("FROM..TO with FROM less than TO, such as 0..1000"))?;
                }
                "seconds" => settings.seconds = Some(number()?),
                "nodes" => {
                    let nodes = usize::try_from(number()?).ok().filter(|n| (1..=64).contains(n));
                    settings.nodes = Some(nodes.ok_or_else(|| bad("1 to 64 nodes"))?);
                }
                "faults" => {
                    settings.faults =
                        Some(usize::try_from(number()?).map_err(|_| bad("a number"))?);
                }
                "threads" => {
                    let threads = usize::try_from(number()?).ok().filter(|n| (1..=256).contains(n));
                    settings.threads = threads.ok_or_else(|| bad("1 to 256 threads"))?;
                }
                _ => {}
            }
        }
        if settings.knet && settings.stack {
            return Err("--knet cannot be combined with --stack".into());
        }
        let others = [settings.gray, settings.knet, settings.stack, settings.nodes.is_some()];
        if settings.whole && others.contains(&true) {
            return Err(
                "--whole and --witness cannot be combined with --gray, --knet, --stack or --nodes"
                    .into(),
            );
        }
        if settings.extra != Extra::None && !settings.whole {
            return Err(format!("{} requires --whole", settings.extra.option().trim()));
        }
        if settings.coverage && !settings.whole {
            return Err("--coverage requires --whole".into());
        }
        if settings.gray && (settings.knet || settings.stack || settings.faults.is_some()) {
            return Err("--gray cannot be combined with --knet, --stack or --faults".into());
        }
        if settings.fencing && !settings.stack {
            return Err("--fencing requires --stack".into());
        }
        if settings.remotes && !settings.fencing {
            return Err("--remotes requires --fencing".into());
        }
        Ok(Some(settings))
    }

    fn stack_config(&self, seed: u64) -> StackConfig {
        StackConfig {
            seed,
            nodes: self.nodes.unwrap_or(2 + (seed % 4) as usize),
            faults: self.faults.unwrap_or(12),
            fencing: self.fencing,
            remotes: self.remotes,
            verbose: self.verbose,
        }
    }

    fn ring_config(&self, seed: u64) -> RunConfig {
        let run_config = config_for(seed, self.nodes.unwrap_or_else(|| nodes_of(seed)));
        let links = self.knet.then(|| links_of(seed));
        RunConfig {
            links,
            faults: self.faults.unwrap_or(run_config.faults),
            verbose: self.verbose,
            ..run_config
        }
    }
}

/// The result of one run.
struct Report {
    summary: String,
    problems: Vec<String>,
    /// The command that replays it.
    replay: String,
    delivered: usize,
    events: u64,
    lasted: Duration,
}

fn ring(run_config: &RunConfig) -> Report {
    let Outcome { violations, delivered, configurations, trace, lasted } = run_ring(run_config);
    let RunConfig { seed, nodes, faults, .. } = run_config;
    let knet = if run_config.links.is_some() { " --knet" } else { "" };
    Report {
        summary: format!(
            "seed {seed}, {nodes} nodes, {faults} faults: {delivered} deliveries, \
             {configurations} configurations, {} events, {} s of their time, trace {:016x} \
             (the time is simulated)",
            trace.0,
            lasted.as_secs(),
            trace.1
        ),
        problems: violations.iter().map(ToString::to_string).collect(),
        replay: format!("quorate sim{knet} --seed {seed} --nodes {nodes} --faults {faults}"),
        delivered,
        events: trace.0,
        lasted,
    }
}

fn stack(run_config: &StackConfig) -> Report {
    let outcome = run_stack(run_config);
    let StackConfig { seed, nodes, faults, fencing, remotes, .. } = run_config;
    let options = match (fencing, remotes) {
        (true, true) => "--stack --fencing --remotes",
        (true, false) => "--stack --fencing",
        (false, _) => "--stack",
    };
    Report {
        summary: format!(
            "seed {seed}, {nodes} nodes, {faults} faults: {} events, {} s of their time, \
             trace {:016x} (the time is simulated)",
            outcome.trace.0,
            outcome.lasted.as_secs(),
            outcome.trace.1
        ),
        problems: outcome.problems,
        replay: format!("quorate sim {options} --seed {seed} --nodes {nodes} --faults {faults}"),
        delivered: 0,
        events: outcome.trace.0,
        lasted: outcome.lasted,
    }
}

fn report_of(outcome: crate::gray::Outcome, replay: String) -> Report {
    let crate::gray::Outcome { summary, problems, events, lasted } = outcome;
    Report { summary, problems, replay, delivered: 0, events, lasted }
}

/// Totals over all runs.
#[derive(Default)]
struct Totals {
    runs: u64,
    failed: u64,
    coverage: Coverage,
    delivered: usize,
    events: u64,
    lasted: Duration,
}

fn run(settings: &Args) -> Totals {
    let start = Instant::now();
    let one = settings.seeds.end - settings.seeds.start == 1;
    let next = AtomicU64::new(settings.seeds.start);
    let sum = Mutex::new(Totals::default());
    let worker = || {
        loop {
            let late = settings.seconds.is_some_and(|seconds| start.elapsed().as_secs() >= seconds);
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if late || seed >= settings.seeds.end {
                return;
            }
            let mut coverage = Coverage::default();
            let report = if settings.stack {
                stack(&settings.stack_config(seed))
            } else if settings.gray {
                let nodes =
                    settings.nodes.map(|nodes| format!(" --nodes {nodes}")).unwrap_or_default();
                let outcome = crate::gray::run_gray(seed, settings.nodes, settings.verbose);
                report_of(outcome, format!("quorate sim --gray --seed {seed}{nodes}"))
            } else if settings.whole {
                let Args { witness: needs_witness, extra, verbose, .. } = *settings;
                let faults = settings.faults.unwrap_or(8);
                let config = WholeConfig { seed, faults, needs_witness, extra, verbose };
                let option = if needs_witness { "--witness" } else { "--whole" };
                let extra = extra.option();
                let replay = format!("quorate sim {option}{extra} --seed {seed} --faults {faults}");
                report_of(run_whole(&config, &mut coverage), replay)
            } else {
                ring(&settings.ring_config(seed))
            };
            let Ok(mut sum) = sum.lock() else { return };
            sum.runs += 1;
            sum.coverage.add(&coverage);
            sum.delivered += report.delivered;
            sum.events += report.events;
            sum.lasted += report.lasted;
            if one || !report.problems.is_empty() {
                println!("{}", report.summary);
            }
            if !report.problems.is_empty() {
                sum.failed += 1;
                for problems in &report.problems {
                    println!("  {problems}");
                }
                println!("  again: {}", report.replay);
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..settings.threads {
            scope.spawn(worker);
        }
    });
    sum.into_inner().unwrap_or_default()
}

fn sim(args: &[String]) -> i32 {
    let settings = match Args::parse(args.get(1..).unwrap_or_default()) {
        Ok(Some(settings)) => settings,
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
    let sum = run(&settings);
    if settings.coverage {
        print!("{}", sum.coverage);
    }
    println!(
        "{} storms, {} failed: {} deliveries, {} events, {} s of cluster time in {} s",
        sum.runs,
        sum.failed,
        sum.delivered,
        sum.events,
        sum.lasted.as_secs(),
        start.elapsed().as_secs()
    );
    i32::from(sum.failed > 0 || settings.coverage && !sum.coverage.is_complete())
}

pub(crate) fn applets() -> Vec<Applet> {
    vec![Applet { name: "sim", dir: "", run: sim }]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn runs(seeds: Range<u64>, nodes: impl Fn(u64) -> usize) {
        let mut delivered = 0;
        for seed in seeds {
            let outcome = run_ring(&config_for(seed, nodes(seed)));
            let first = &outcome.violations[..outcome.violations.len().min(4)];
            assert!(
                first.is_empty(),
                "quorate sim --seed {seed} --nodes {}: {first:#?}",
                nodes(seed)
            );
            delivered += outcome.delivered;
        }
        assert!(delivered > 1000, "a run without messages tests nothing");
    }

    // CI runs many more seeds with `quorate sim` (`.ci/parts.sh`).
    #[test]
    fn invariants_hold_in_small_clusters() {
        runs(0..20, |seed| 2 + (seed % 4) as usize);
    }

    #[test]
    #[ignore = "long"]
    fn long_invariants_hold_in_large_clusters() {
        runs(1000..1002, |_| 16);
        runs(1002..1003, |_| 32);
    }

    #[test]
    fn invariants_hold_over_knet() {
        let mut delivered = 0;
        for seed in 0..6 {
            let nodes = 2 + (seed % 4) as usize;
            let run_config = RunConfig { links: Some(links_of(seed)), ..config_for(seed, nodes) };
            let outcome = run_ring(&run_config);
            let first = &outcome.violations[..outcome.violations.len().min(4)];
            assert!(
                first.is_empty(),
                "quorate sim --knet --seed {seed} --nodes {nodes}: {first:#?}"
            );
            delivered += outcome.delivered;
        }
        assert!(delivered > 1000, "a run without messages tests nothing");
    }

    /// Regression test: two large rings that formed concurrently kept disrupting each other.
    #[test]
    #[ignore = "long"]
    fn long_large_rings_merge() {
        for (seed, nodes) in [(1, 16), (173, 16), (14, 32)] {
            let outcome = run_ring(&config_for(seed, nodes));
            let first = &outcome.violations[..outcome.violations.len().min(4)];
            assert!(first.is_empty(), "quorate sim --seed {seed} --nodes {nodes}: {first:#?}");
        }
    }

    /// Seeds for which a cluster once failed to recover:
    ///
    /// - 16: a vote was read before the membership that contained its sender.
    /// - 248: the nodes outbid each other's election votes endlessly.
    /// - 276, 277, 1039: the DC waited for actions of a killed controller.
    /// - 331, 369: a result was lost between a join and the DC's update for it.
    /// - 5016: attributes changed while the CIB manager was down.
    /// - 5036, 6014: after a rejoin, an older failure hid a newer one, or the reverse.
    /// - 7011: the CIB was synchronized from a node that had been offline.
    #[test]
    fn whole_clusters_recover() {
        // Seed, nodes, faults.
        let regressions = [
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
        for (seed, nodes, faults) in regressions {
            let run_config =
                StackConfig { seed, nodes, faults, fencing: false, remotes: false, verbose: false };
            let outcome = run_stack(&run_config);
            let problems = outcome.problems;
            assert!(
                problems.is_empty(),
                "quorate sim --stack --seed {seed} --nodes {nodes} --faults {faults}: {problems:#?}"
            );
        }
    }

    #[test]
    fn a_seed_replays_exactly() {
        let cluster = StackConfig {
            seed: 7,
            nodes: 3,
            faults: 6,
            fencing: true,
            remotes: true,
            verbose: false,
        };
        assert_eq!(run_stack(&cluster).trace, run_stack(&cluster).trace);
        let run_config = config_for(7, 4);
        assert_eq!(run_ring(&run_config).trace, run_ring(&run_config).trace);
        assert_ne!(
            run_ring(&run_config).trace,
            run_ring(&RunConfig { seed: 8, ..run_config }).trace
        );
    }

    /// Regression test: a thread without work prevented another from running its seed.
    #[test]
    fn every_seed_is_run() {
        let words = "--nodes 2 --faults 0 --threads 8 --seed".split(' ').map(str::to_owned);
        for seed in 0..20 {
            let words: Vec<_> = words.clone().chain([seed.to_string()]).collect();
            let settings = Args::parse(&words).ok().flatten().expect("a good line");
            assert_eq!(run(&settings).runs, 1, "seed {seed}");
        }
    }

    #[test]
    fn the_command_line_is_checked() {
        let parse = |line: &str| {
            Args::parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
        };
        let settings = parse("--seeds 5..9 --nodes 64 --faults 3 --threads 1 --seconds 7");
        let expected = Args {
            seeds: 5..9,
            seconds: Some(7),
            nodes: Some(64),
            faults: Some(3),
            threads: 1,
            verbose: false,
            knet: false,
            gray: false,
            witness: false,
            whole: false,
            extra: Extra::None,
            coverage: false,
            stack: false,
            fencing: false,
            remotes: false,
        };
        assert_eq!(settings, Ok(Some(expected)));
        assert_eq!(
            parse("--seed 3").map(|settings| settings.map(|settings| settings.seeds)),
            Ok(Some(3..4))
        );
        assert_eq!(parse("--help"), Ok(None));
        for bad in [
            "--seed",
            "--seed x",
            "--seeds 4..4",
            "--nodes 65",
            "--nodes 0",
            "--wrong 1",
            "--fencing",
            "--coverage",
            "--jobs",
            "--slow",
            "--whole --jobs --slow",
            "--whole --stack",
            "--stack --remotes",
        ] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }
}
