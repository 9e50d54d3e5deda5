//! `quorate bench engine`: compares our engine with Debian's on the same hosts, with the same
//! configuration and load generator. It measures throughput, latency, CPU time, memory, ring
//! formation, failure detection and scaling.
//!
//! Clients flood a group, with or without a limit on messages in flight. They run at the lowest
//! real-time priority, below the engines, so that other work on the machine cannot starve them. The
//! argument `ordinary` selects normal priority. CPU time is summed over all engines and divided by
//! the number of deliveries. All hosts share the machine, so only ratios within one run are
//! meaningful.
//!
//! On a shared machine, latency can vary by 50% within a minute. Both rings therefore run at the
//! same time, and their clients alternate every 250 ms. The clients of larger rings saturate the
//! machine, so those rings alternate every few seconds instead.

use std::io;
use std::path::Path;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use crate::bench::{Side, bare_tree, median, number, show};
use lab::{Lab, address, name, wait_until};

/// The token timeout. Rings of more than [`SMALL_RING_MAX`] nodes use five times this value.
const TOKEN: Duration = Duration::from_millis(1000);
/// Argument that runs the clients without real-time priority.
const ORDINARY: &str = "ordinary";
/// Argument that measures only latency.
const LATENCY: &str = "latency";
/// The largest ring that does not saturate the machine. Larger rings get a longer token timeout,
/// and their latency is measured one side at a time.
const SMALL_RING_MAX: usize = 4;
/// Throughput tests: message size in bytes, label, and the limit on messages in flight.
const LOADS: [(usize, &str, &str); 4] = [
    (64, "64 B", "1000"),
    (1024, "1 KiB", "1000"),
    (65_536, "64 KiB", "64"),
    (1_048_576, "1 MiB", "4"),
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Transport {
    Udpu,
    Knet,
    Encrypted,
}

impl Transport {
    fn text(self) -> &'static str {
        match self {
            Transport::Udpu => "udpu",
            Transport::Knet => "knet",
            Transport::Encrypted => "knet aes256/sha256",
        }
    }

    /// The `corosync.conf` for a ring of `nodes` hosts, starting at host `skipped + 1`.
    fn conf(self, skipped: usize, nodes: usize) -> String {
        let list: String = (skipped + 1..=skipped + nodes)
            .map(|n| {
                format!(
                    "  node {{\n    ring0_addr: {}\n    name: {}\n    nodeid: {n}\n  }}\n",
                    address(n),
                    name(n)
                )
            })
            .collect();
        let transport = match self {
            Transport::Udpu => "udpu",
            Transport::Knet => "knet\n  crypto_cipher: none\n  crypto_hash: none",
            Transport::Encrypted => "knet\n  crypto_cipher: aes256\n  crypto_hash: sha256",
        };
        let token = TOKEN.as_millis() as usize * if nodes > SMALL_RING_MAX { 5 } else { 1 };
        format!(
            "totem {{\n  version: 2\n  cluster_name: bench\n  transport: {transport}\n  token: {token}\n  \
             token_coefficient: 0\n}}\nnodelist {{\n{list}}}\nquorum {{\n  provider: \
             corosync_votequorum\n}}\nlogging {{\n  to_stderr: yes\n  to_syslog: no\n}}\n"
        )
    }
}

/// A table of results. It compares two *sides*: our engine and Debian's.
struct Table {
    title: &'static str,
    measures: &'static [&'static str],
    /// In insertion order: the label and, for each measure, our samples and Debian's.
    rows: Vec<(String, Vec<[Vec<f64>; 2]>)>,
}

impl Table {
    fn new(title: &'static str, measures: &'static [&'static str]) -> Table {
        Table { title, measures, rows: Vec::new() }
    }

    fn add(&mut self, label: &str, side: Side, values: &[Option<f64>]) {
        let output: Vec<String> = values.iter().map(|value| show(*value)).collect();
        eprintln!("  {side:?}: {label}: {}", output.join(", "));
        let at = self.rows.iter().position(|(known, _)| known == label).unwrap_or_else(|| {
            self.rows.push((label.to_owned(), vec![Default::default(); self.measures.len()]));
            self.rows.len() - 1
        });
        for (cell, value) in self.rows[at].1.iter_mut().zip(values) {
            cell[usize::from(side == Side::Debian)].extend(*value);
        }
    }

    fn print(&self) {
        if self.rows.is_empty() {
            return;
        }
        print!("| {} |", self.title);
        for measure in self.measures {
            print!(" {measure}: ours | Debian | ratio |");
        }
        println!("\n|---|{}", "---|".repeat(3 * self.measures.len()));
        for (label, cells) in &self.rows {
            print!("| {label} |");
            for [ours, debian] in cells {
                // Take ratios of samples adjacent in time, not of the medians. A failed sample
                // shifts the pairing slightly.
                let ratios: Vec<f64> =
                    ours.iter().zip(debian).map(|(ours, debian)| ours / debian).collect();
                let ratio = median(&ratios).filter(|ratio| ratio.is_finite());
                let ratio = ratio.map_or("–".into(), |ratio| format!("{ratio:.2}"));
                print!(" {} | {} | {ratio} |", show(median(ours)), show(median(debian)));
            }
            println!();
        }
        println!();
    }
}

struct Bench<'a> {
    lab: Lab,
    side: Side,
    /// Number of hosts before the first one of this ring.
    skipped: usize,
    tree: &'a Path,
    /// The tree for hosts that run Debian's engine. It adds only our test programs.
    bare: &'a Path,
    /// `chrt` arguments for the clients.
    priority: [&'static str; 2],
    throughput: Table,
    latency: Table,
    other: Table,
    /// Latency without an engine: the ring's label, and the samples of its median and p99.
    baseline: Vec<(String, [Vec<f64>; 2])>,
}

/// A ring to measure, with its entries of [`LOADS`].
struct Plan {
    wire: Transport,
    nodes: usize,
    loads: &'static [(usize, &'static str, &'static str)],
}

/// Whether this is a valid argument for [`run`].
pub(crate) fn is_known(word: &str) -> bool {
    ["full", ORDINARY, LATENCY].contains(&word)
        || parse_ring(word).is_some()
        || word.parse::<usize>().is_ok_and(|rounds| rounds > 0)
}

/// The ring that a word like `udpu:8`, `knet:3` or `aes:2` names.
fn parse_ring(word: &str) -> Option<Plan> {
    let (wire, nodes) = word.split_once(':')?;
    let wire = match wire {
        "udpu" => Transport::Udpu,
        "knet" => Transport::Knet,
        "aes" => Transport::Encrypted,
        _ => return None,
    };
    let nodes = nodes.parse().ok().filter(|nodes| (1..=32).contains(nodes))?;
    Some(Plan { wire, nodes, loads: &LOADS })
}

fn plans(is_full: bool) -> Vec<Plan> {
    let mut all = Vec::new();
    for wire in [Transport::Udpu, Transport::Knet, Transport::Encrypted] {
        for nodes in [1, 2, 3, 8] {
            let is_quick = wire == Transport::Udpu || nodes == 3;
            if is_full || is_quick {
                let loads = if nodes < 8 || is_full { &LOADS[..] } else { &LOADS[..3] };
                all.push(Plan { wire, nodes, loads });
            }
        }
    }
    all
}

/// Runs the benchmark. `args` may contain `full` (all combinations, up to 32 nodes), specific rings
/// (`udpu:8 aes:3`), a number of rounds, `ordinary` and `latency`.
pub(crate) fn run(tree: &Path, args: &[String]) -> io::Result<bool> {
    let is_full = args.iter().any(|word| word == "full");
    let mut plans: Vec<Plan> = args.iter().filter_map(|word| parse_ring(word)).collect();
    let mut scaling: Vec<usize> = Vec::new();
    if plans.is_empty() {
        plans = self::plans(is_full);
        scaling = if is_full { vec![4, 16, 32] } else { vec![4, 16] };
    }
    let only_latency = args.iter().any(|word| word == LATENCY);
    if only_latency {
        scaling.clear();
    }
    let rounds: usize = args.iter().find_map(|word| word.parse().ok()).unwrap_or(1);
    let sides: &[Side] = if Path::new("/usr/sbin/corosync").exists() {
        &[Side::Ours, Side::Debian]
    } else {
        println!("Debian's corosync is not installed: only ours is measured.");
        &[Side::Ours]
    };
    let hosts = |plan: &Plan| plan.nodes * sides.len();
    let sizes = plans.iter().map(hosts).chain(scaling.iter().copied());
    let largest = sizes.max().unwrap_or(1);
    let lab = Lab::new(largest, tree, &Transport::Udpu.conf(0, 1))?;
    let bare = bare_tree(&lab, tree)?;
    let mut bench = Bench {
        lab,
        side: Side::Ours,
        skipped: 0,
        tree,
        bare: &bare,
        priority: if args.iter().any(|word| word == ORDINARY) { ["-o", "0"] } else { ["-r", "1"] },
        throughput: Table::new(
            "flood by all nodes",
            &["messages/s", "MB/s", "engine µs per delivery"],
        ),
        latency: Table::new("latency, 64 B", &["median µs", "p99 µs"]),
        other: Table::new("other measurements", &["value"]),
        baseline: Vec::new(),
    };
    for plan in &plans {
        eprintln!("latency: {}, {}", plan.wire.text(), nodes(plan.nodes));
        if let Err(error) = bench.latency(plan, sides, rounds) {
            eprintln!("  failed, continuing with the next measurement: {error}");
        }
    }
    let rounds = if only_latency { 0 } else { rounds };
    for round in 1..=rounds {
        for plan in &plans {
            for side in sides {
                eprintln!("round {round}: {}, {}, {side:?}", plan.wire.text(), nodes(plan.nodes));
                bench.side = *side;
                if let Err(error) = bench.ring(plan) {
                    eprintln!("  failed, continuing with the next measurement: {error}");
                }
            }
        }
        for &count in &scaling {
            for side in sides {
                eprintln!("round {round}: scaling, {}, {side:?}", nodes(count));
                bench.side = *side;
                if let Err(error) = bench.scaling(count) {
                    eprintln!("  failed, continuing with the next measurement: {error}");
                }
            }
        }
    }
    bench.power_off_all()?;
    for table in [&bench.throughput, &bench.latency, &bench.other] {
        table.print();
    }
    bench.print_baseline();
    Ok(!bench.latency.rows.is_empty())
}

fn nodes(count: usize) -> String {
    format!("{count} node{}", if count == 1 { "" } else { "s" })
}

/// Waits for the clients and returns their outputs.
fn outputs(children: Vec<Child>) -> io::Result<Vec<String>> {
    let output = children
        .into_iter()
        .map(|child| Ok(String::from_utf8_lossy(&child.wait_with_output()?.stdout).into_owned()));
    output.collect()
}

impl Bench<'_> {
    fn power_off_all(&mut self) -> io::Result<()> {
        (1..=self.lab.hosts().len()).try_for_each(|n| self.lab.power_off(n))
    }

    /// Powers all hosts off and starts a new ring. Returns the time until its first host is quorate
    /// with all members.
    fn form(&mut self, wire: Transport, count: usize) -> io::Result<Duration> {
        self.power_off_all()?;
        self.skipped = 0;
        self.add_ring(wire, count)
    }

    /// Like [`form`](Self::form), but leaves the other hosts running.
    fn add_ring(&mut self, wire: Transport, count: usize) -> io::Result<Duration> {
        let conf = wire.conf(self.skipped, count);
        let hosts = self.skipped + 1..=self.skipped + count;
        for n in hosts.clone() {
            self.lab.reset(n, &conf)?;
            let ours = self.side == Side::Ours;
            self.lab.set_tree(n, if ours { self.tree } else { self.bare }, ours);
            self.lab.power_on(n)?;
            let key = self.lab.host(n).disk().join("etc/corosync/authkey");
            fs_err::write(key, [7u8; 256])?;
        }
        let begun = Instant::now();
        for n in hosts {
            self.lab.start_engine(n)?;
        }
        self.wait_for_members(count, 60)?;
        Ok(begun.elapsed())
    }

    /// Waits until the first host sees `count` members.
    fn wait_for_members(&self, count: usize, seconds: u64) -> io::Result<()> {
        let sees_all = || {
            self.lab.sh(self.skipped + 1, "corosync-quorumtool -s").is_ok_and(|output| {
                let has = |key: &str, value: &str| {
                    output.text.lines().any(|line| {
                        line.split_once(':').is_some_and(|(k, v)| k == key && v.trim() == value)
                    })
                };
                has("Quorate", "Yes") && has("Nodes", &count.to_string())
            })
        };
        let waited = wait_until(Duration::from_secs(seconds), sees_all);
        waited.map(|_| ()).ok_or_else(|| {
            let size = nodes(count);
            io::Error::other(format!("no quorate ring of {size} formed within {seconds} s"))
        })
    }

    /// Measures a ring's startup time, memory and throughput. With three nodes, it also measures an
    /// unlimited flood and failure detection.
    fn ring(&mut self, plan: &Plan) -> io::Result<()> {
        let (wire, count) = (plan.wire, plan.nodes);
        let took = self.form(wire, count)?;
        let at = format!("{}, {}", wire.text(), nodes(count));
        self.note(&format!("start to quorum, s: {at}"), took.as_secs_f64());
        if let Some(pss) = self.memory() {
            self.note(&format!("memory of an engine (PSS), MB: {at}"), pss);
        }
        for (size, label, window) in plan.loads {
            self.flood(&format!("{at}, {label}"), count, *size, window);
        }
        if count == 3 {
            self.flood(&format!("{at}, 64 B, unbounded"), count, 64, "0");
            // Give the engine time to release memory after the load.
            std::thread::sleep(Duration::from_secs(2));
            if let Some(pss) = self.memory() {
                self.note(&format!("the same after all floods, MB: {at}"), pss);
            }
            self.measure_node_loss(&at, count)?;
        }
        Ok(())
    }

    /// Measures the latency of both rings alternately.
    fn latency(&mut self, plan: &Plan, sides: &[Side], turns: usize) -> io::Result<()> {
        let (wire, count) = (plan.wire, plan.nodes);
        let at = format!("{}, {}", wire.text(), nodes(count));
        self.power_off_all()?;
        for side in sides {
            self.select_side(*side, count);
            self.add_ring(wire, count)?;
        }
        // Number of senders, `cpg-load` arguments, label.
        let measures = [
            (1, &["-w", "1"][..], format!("{at}, one message in flight")),
            (count, &["-r", "500"], format!("{at}, 500/s each")),
            (count, &["-r", "20"], format!("{at}, 20/s each")),
        ];
        for turn in 0..turns {
            for (senders, words, label) in &measures {
                // The clients of a large ring saturate the machine, so they run alone.
                if count <= SMALL_RING_MAX {
                    self.latency_of(sides, label, count, *senders, words)?;
                } else {
                    // Alternate which side runs first.
                    for side in sides.iter().cycle().skip(turn % sides.len()).take(sides.len()) {
                        self.latency_of(&[*side], label, count, *senders, words)?;
                    }
                }
            }
            if wire == Transport::Udpu {
                self.bare_sockets(count)?;
            }
        }
        Ok(())
    }

    /// Runs the clients of these sides concurrently, sending in alternate time slots.
    fn latency_of(
        &mut self,
        sides: &[Side],
        label: &str,
        count: usize,
        senders: usize,
        words: &[&str],
    ) -> io::Result<()> {
        let seconds = (2 * sides.len()).to_string();
        let mut running = Vec::new();
        for (n, side) in (1..).zip(sides) {
            self.select_side(*side, count);
            let spent = self.cpu_sample(count);
            let turn = format!("{n}/{}", sides.len());
            let words = [words, &["-t", &turn, "-d", &seconds]].concat();
            running.push((spent, self.start_load(count, senders, 64, &words)?));
        }
        for (side, (spent, children)) in sides.iter().zip(running) {
            self.select_side(*side, count);
            self.note_latency(label, children)?;
            self.note_cpu_usage(label, count, spent);
        }
        Ok(())
    }

    /// Waits for the clients and records the latency that the first one measured.
    fn note_latency(&mut self, label: &str, running: Vec<Child>) -> io::Result<()> {
        let output = outputs(running)?;
        let value = |name| output.first().and_then(|text| number(text, name));
        self.latency.add(label, self.side, &[value("p50"), value("p99")]);
        Ok(())
    }

    /// Selects the ring of this side. Ours uses the first hosts.
    fn select_side(&mut self, side: Side, count: usize) {
        self.side = side;
        self.skipped = if side == Side::Ours { 0 } else { count };
    }

    fn note(&mut self, what: &str, value: f64) {
        self.other.add(what, self.side, &[Some(value)]);
    }

    /// Measures throughput while all nodes send, each with at most `window` messages in flight ("0"
    /// is unlimited).
    fn flood(&mut self, label: &str, count: usize, size: usize, window: &str) {
        let before = self.engine_cpu_seconds(count);
        let running = self.start_load(count, count, size, &["-w", window]);
        let output = running.and_then(outputs).unwrap_or_default();
        let spent =
            self.engine_cpu_seconds(count).zip(before).map(|(after, before)| after - before);
        let sum: f64 = output.iter().filter_map(|text| number(text, "delivered")).sum();
        // Members deliver at different rates; report the lowest.
        let rates: Option<Vec<f64>> =
            output.iter().map(|text| number(text, "msgs_per_s")).collect();
        let rate = rates.and_then(|rates| rates.into_iter().reduce(f64::min));
        let cost = spent.filter(|_| sum > 0.0).map(|spent| spent * 1e6 / sum);
        let megabytes = rate.map(|rate| rate * size as f64 / 1e6);
        self.throughput.add(label, self.side, &[rate, megabytes, cost]);
    }

    /// Starts `cpg-load` on the ring's hosts. The first `senders` send, with the arguments `words`;
    /// the others only receive.
    fn start_load(
        &self,
        count: usize,
        senders: usize,
        size: usize,
        words: &[&str],
    ) -> io::Result<Vec<Child>> {
        let (size, members) = (size.to_string(), count.to_string());
        let mut children = Vec::new();
        for n in 1..=count {
            // A member that never joins must not hold up the run.
            let [class, level] = self.priority;
            let mut line =
                vec!["chrt", class, level, "timeout", "40", "quorate", "cpg-load", "-d", "2"];
            line.extend(["-n", &members, "-s", &size]);
            if n <= senders {
                line.extend(words);
            } else {
                line.push("-l");
            }
            let mut command = self.lab.command(self.skipped + n, &line)?;
            command.stdin(Stdio::null()).stdout(Stdio::piped());
            children.push(command.spawn()?);
        }
        Ok(children)
    }

    /// Measures baseline latency with bare sockets (`quorate bare-ring`) while the engines are
    /// idle.
    fn bare_sockets(&mut self, count: usize) -> io::Result<()> {
        let all: Vec<String> = (1..=count).map(|n| format!("{}:9999", address(n))).collect();
        let mut children = Vec::new();
        for n in 1..=count {
            let number = n.to_string();
            let mut line = vec!["chrt", "-r", "99", "timeout", "20", "quorate", "bare-ring"];
            line.extend(["-i", &number]);
            line.extend(all.iter().map(String::as_str));
            let mut command = self.lab.command(n, &line)?;
            command.stdin(Stdio::null()).stdout(Stdio::piped());
            children.push(command.spawn()?);
        }
        let output: io::Result<Vec<_>> =
            children.into_iter().map(Child::wait_with_output).collect();
        let output =
            output?.first().map(|output| String::from_utf8_lossy(&output.stdout).into_owned());
        let value = |name| output.as_deref().and_then(|text| number(text, name));
        let (Some(p50), Some(p99)) = (value("p50"), value("p99")) else {
            return Err(io::Error::other("`quorate bare-ring` printed no latency"));
        };
        eprintln!("  bare sockets: {}, 500/s each: median {p50} µs, p99 {p99} µs", nodes(count));
        let label = nodes(count);
        let at = self.baseline.iter().position(|(known, _)| *known == label).unwrap_or_else(|| {
            self.baseline.push((label, Default::default()));
            self.baseline.len() - 1
        });
        let [medians, tails] = &mut self.baseline[at].1;
        medians.push(p50);
        tails.push(p99);
        Ok(())
    }

    fn print_baseline(&self) {
        if self.baseline.is_empty() {
            return;
        }
        println!("| bare sockets, 64 B, 500/s each | median µs | p99 µs |\n|---|---|---|");
        for (label, [medians, tails]) in &self.baseline {
            println!("| {label} | {} | {} |", show(median(medians)), show(median(tails)));
        }
        println!();
    }

    /// CPU time of all engine threads on all hosts so far.
    fn engine_cpu_seconds(&self, count: usize) -> Option<f64> {
        const LINE: &str = "cat /proc/$(pgrep -xo corosync)/task/*/schedstat | \
                            awk '{s += $1} END {print s}'";
        let of = |n| self.lab.sh(self.skipped + n, LINE).ok()?.text.trim().parse::<f64>().ok();
        (1..=count).map(of).sum::<Option<f64>>().map(|nanos| nanos / 1e9)
    }

    /// [`Self::engine_cpu_seconds`] and the current time, for [`Self::note_cpu_usage`].
    fn cpu_sample(&self, count: usize) -> Option<(f64, Instant)> {
        self.engine_cpu_seconds(count).zip(Some(Instant::now()))
    }

    /// Records each engine's CPU usage since an earlier sample.
    fn note_cpu_usage(&mut self, what: &str, count: usize, since: Option<(f64, Instant)>) {
        let Some(((before, begun), (after, end))) = since.zip(self.cpu_sample(count)) else {
            return;
        };
        let share = (after - before) / end.duration_since(begun).as_secs_f64() / count as f64;
        self.note(&format!("% of a core for each engine: {what}"), share * 100.0);
    }

    /// Memory used by the first host's engine, in MB.
    fn memory(&self) -> Option<f64> {
        let line = "awk '/^Pss:/ {print $2}' /proc/$(pgrep -xo corosync)/smaps_rollup";
        let kib: f64 = self.lab.sh(1, line).ok()?.text.trim().parse().ok()?;
        Some(kib * 1024.0 / 1e6)
    }

    /// Powers the last host off and measures the time until the others form a new ring.
    fn measure_node_loss(&mut self, at: &str, count: usize) -> io::Result<()> {
        let cut = Instant::now();
        self.lab.power_off(count)?;
        self.wait_for_members(count - 1, 30)?;
        let beyond = cut.elapsed().saturating_sub(TOKEN);
        self.note(
            &format!(
                "node lost: new membership, s beyond the token timeout (consensus is 1.2 s): {at}"
            ),
            beyond.as_secs_f64(),
        );
        Ok(())
    }

    /// Measures the cost per node of a larger ring.
    fn scaling(&mut self, count: usize) -> io::Result<()> {
        let took = self.form(Transport::Udpu, count)?;
        let at = format!("{} (udpu)", nodes(count));
        self.note(&format!("scaling: start to quorum, s: {at}"), took.as_secs_f64());
        std::thread::sleep(Duration::from_secs(3));
        let spent = self.cpu_sample(count);
        std::thread::sleep(Duration::from_secs(4));
        self.note_cpu_usage(&format!("scaling: idle, {at}"), count, spent);
        if let Some(pss) = self.memory() {
            self.note(&format!("scaling: memory of an engine (PSS), MB: {at}"), pss);
        }
        let running = self.start_load(count, 1, 64, &["-w", "1"])?;
        self.note_latency(&format!("scaling: {at}, one message in flight"), running)?;
        self.flood(&format!("scaling: {at}, 1 KiB"), count, 1024, "100");
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plans_cover_the_documented_rings() {
        let full = plans(true);
        assert_eq!(full.len(), 12);
        assert!(full.iter().all(|plan| plan.loads.len() == 4));
        let quick = plans(false);
        for nodes in [1, 2, 3, 8] {
            assert!(quick.iter().any(|plan| plan.nodes == nodes));
        }
        let one = parse_ring("aes:5").expect("a ring");
        assert!(one.wire == Transport::Encrypted && one.nodes == 5);
        assert!(
            ["aes", "aes:0", "aes:33", "tcp:3", "3", "full"]
                .iter()
                .all(|w| parse_ring(w).is_none())
        );
        assert!(Transport::Encrypted.conf(0, 2).contains("crypto_cipher: aes256"));
        assert!(Transport::Udpu.conf(0, 8).contains("token: 5000"));
        assert!(Transport::Udpu.conf(3, 3).contains(&address(6).to_string()));
    }

    #[test]
    fn rows_keep_their_order_and_sides() {
        let mut table = Table::new("t", &["a", "b"]);
        table.add("second", Side::Debian, &[Some(2.0), None]);
        table.add("first", Side::Ours, &[Some(1.0), Some(3.0)]);
        table.add("second", Side::Ours, &[Some(4.0), Some(5.0)]);
        assert_eq!(table.rows[0].0, "second");
        assert_eq!(table.rows[0].1[0], [vec![4.0], vec![2.0]]);
        assert_eq!(table.rows[0].1[1], [vec![5.0], vec![]]);
    }
}
