//! Runs our engine and Debian's in one ring, on every transport. All nodes send messages of mixed
//! sizes during power cuts, partitions, random faults and a rolling replacement. [`check`] then
//! verifies the test clients' records.
//!
//! Environment: `QUORATE_MIXED_MESSAGES` is the minimum number of messages per ring (default 3000).
//! `QUORATE_MIXED_SECONDS` (80) is the total time for the two rings with random faults, and
//! `QUORATE_MIXED_SEED` (1) their seed. `QUORATE_MIXED_ONLY` selects rings by a substring of their
//! name. `QUORATE_MIXED_KEEP` is a directory for the records and logs of failed runs.
//! `QUORATE_MIXED_DEBUG` enables debug logging.

mod check;
mod record;
mod storm;

use std::io;
use std::path::{Path, PathBuf};

use fs_err as fs;

use self::record::{Event, Record};
use super::Runner;
use super::knet::KEY;
use crate::acceptance::wait::{DEADLINE, wait_for};

/// A transport and its `corosync.conf` settings.
pub(super) struct Transport {
    pub name: &'static str,
    totem: &'static str,
    links: usize,
}

const TRANSPORTS: [Transport; 5] = [
    Transport { name: "udp", totem: "transport: udp", links: 1 },
    Transport { name: "udpu", totem: "transport: udpu", links: 1 },
    Transport { name: "knet", totem: "transport: knet", links: 1 },
    Transport {
        name: "knet aes256/sha256",
        totem: "transport: knet\n crypto_cipher: aes256\n crypto_hash: sha256",
        links: 1,
    },
    Transport { name: "knet on 2 links", totem: "transport: knet", links: 2 },
];

/// Incarnation numbers reserved for each start of a test client. Each connection to the engine is a
/// new incarnation.
const INCARNATIONS_PER_START: usize = 1000;
const TOKEN_MS: u64 = 3000;
/// Messages per second from each node after the initial burst.
const RATE: &str = "150";

struct Settings {
    messages: usize,
    seconds: u64,
    seed: u64,
    only: String,
}

impl Settings {
    fn read() -> Settings {
        let number = |name: &str, default: u64| {
            std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(default)
        };
        Settings {
            messages: number("QUORATE_MIXED_MESSAGES", 3000) as usize,
            seconds: number("QUORATE_MIXED_SECONDS", 80),
            seed: number("QUORATE_MIXED_SEED", 1),
            only: std::env::var("QUORATE_MIXED_ONLY").unwrap_or_default(),
        }
    }
}

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let Some(debian) = debian_tree(runner)? else { return Ok(()) };
    let ours = runner.lab.tree(1).to_owned();
    let settings = Settings::read();
    let result = rings(runner, &settings, &ours, &debian);
    runner.lab.set_impairment(None);
    for n in 1..=3 {
        runner.lab.power_off(n)?;
        runner.lab.set_tree(n, &ours, true);
    }
    result
}

/// Builds a tree (an overlay for `/usr`) for hosts that run Debian's engine. It has only `quorate`,
/// for the lab's own commands. Prints a notice and returns `None` if that engine is not installed.
pub(super) fn debian_tree(runner: &Runner) -> io::Result<Option<PathBuf>> {
    if !Path::new("/usr/sbin/corosync").exists() {
        println!("SKIPPED: Debian's corosync is not installed here, so NO mixed ring is tested");
        println!("         (apt-get install corosync, with a policy-rc.d that forbids starts)");
        return Ok(None);
    }
    let debian = runner.lab.shared().join("debian");
    fs::create_dir_all(debian.join("usr/bin"))?;
    for program in ["usr/bin/quorate", "usr/bin/quorate-dev"] {
        fs::copy(runner.lab.tree(1).join(program), debian.join(program))?;
    }
    Ok(Some(debian))
}

fn rings(runner: &mut Runner, settings: &Settings, ours: &Path, debian: &Path) -> io::Result<()> {
    type Case = fn(&mut Ring<'_>, &Settings) -> Result<(), String>;
    // Name, transport, the hosts that start with our engine, and the test.
    let mut cases: Vec<(String, &Transport, &[usize], Case)> = Vec::new();
    for transport in &TRANSPORTS {
        for nodes in [&[2][..], &[1, 3]] {
            let name = format!(
                "{}, {} of ours + {} upstream",
                transport.name,
                nodes.len(),
                3 - nodes.len()
            );
            cases.push((name, transport, nodes, power_cuts_and_partition));
        }
    }
    cases.push(("rolling replacement on knet".into(), &TRANSPORTS[3], &[], replace));
    cases.push(("rolling replacement on udpu".into(), &TRANSPORTS[1], &[], replace));
    cases.push(("random faults on knet".into(), &TRANSPORTS[3], &[1, 3], storm::run));
    cases.push(("random faults on udpu".into(), &TRANSPORTS[1], &[2], storm::run));
    for (name, transport, nodes, case) in cases {
        if !name.contains(&settings.only) {
            continue;
        }
        runner.lab.set_impairment(None);
        let mut ring = Ring::new(runner, transport, nodes, ours, debian)?;
        let result = case(&mut ring, settings).and_then(|()| ring.verify());
        let result = match result {
            Ok(text) => {
                println!("     {text}");
                Ok(())
            }
            Err(why) => Err(format!("{why}\n{}", ring.logs(&name))),
        };
        runner.verdict(&name, result);
    }
    Ok(())
}

/// Three hosts, each with an engine and a test client.
pub(super) struct Ring<'a> {
    pub runner: &'a mut Runner,
    transport: &'a Transport,
    /// The tree with our installation.
    ours: &'a Path,
    /// Where the clients write their records.
    dir: PathBuf,
    /// Whether the engine was Debian's, for each block of [`INCARNATIONS_PER_START`] incarnation
    /// numbers. Block 0 is not used.
    is_debian: Vec<bool>,
}

/// The content of a client's status file.
#[derive(Clone, Copy)]
struct Status {
    /// How many of its own messages were delivered to the client.
    own: usize,
    members: usize,
}

impl<'a> Ring<'a> {
    /// Prepares three powered-off hosts. Those in `nodes` get our engine.
    fn new(
        runner: &'a mut Runner,
        transport: &'a Transport,
        nodes: &[usize],
        ours: &'a Path,
        debian: &'a Path,
    ) -> io::Result<Ring<'a>> {
        let dir = runner.lab.shared().join("talk");
        match fs::remove_dir_all(&dir) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => fs::create_dir(&dir)?,
        }
        for n in 1..=3 {
            runner.lab.reset(n, &conf(transport))?;
            let is_ours = nodes.contains(&n);
            runner.lab.set_tree(n, if is_ours { ours } else { debian }, is_ours);
        }
        Ok(Ring { runner, transport, ours, dir, is_debian: vec![false] })
    }

    /// Starts a host, its engine and its client. The client waits until the group has `members`
    /// members, and then sends its first `burst` messages at full speed.
    pub fn power_on(&mut self, n: usize, burst: usize, members: usize) -> Result<(), String> {
        (|| {
            let lab = &mut self.runner.lab;
            lab.power_on(n)?;
            if self.transport.links > 1 {
                lab.second_cable(n)?;
            }
            fs::write(lab.host(n).disk().join("etc/corosync/authkey"), KEY)?;
            lab.start_engine(n)?;
            let incarnation = self.is_debian.len() * INCARNATIONS_PER_START;
            self.is_debian.push(lab.tree(n) != self.ours);
            let (incarnation, burst, members) =
                (incarnation.to_string(), burst.to_string(), members.to_string());
            let words =
                ["quorate-dev", "lab-talk", "/run/lab/talk", &incarnation, &burst, &members, RATE];
            lab.start(n, &words, "/var/log/talk.out")
        })()
        .map_err(|error: io::Error| format!("cannot power on host {n}: {error}"))
    }

    pub fn power_off(&mut self, n: usize) -> Result<(), String> {
        let off = self.runner.lab.power_off(n);
        off.map_err(|error| format!("cannot power off host {n}: {error}"))?;
        // Remove the stale status file.
        match fs::remove_file(self.dir.join(format!("status.{n}"))) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error.to_string()),
            _ => Ok(()),
        }
    }

    /// Cuts a host off from the others.
    pub fn partition(&mut self, n: usize) -> Result<(), String> {
        let lab = &mut self.runner.lab;
        let second = if self.transport.links > 1 { lab.plug_link(n, 1, false) } else { Ok(()) };
        second
            .and_then(|()| lab.partition(&[n]))
            .map_err(|error| format!("cannot cut off host {n}: {error}"))
    }

    /// Heals the partition.
    pub fn merge(&mut self, n: usize) -> Result<(), String> {
        let lab = &mut self.runner.lab;
        let second = if self.transport.links > 1 { lab.plug_link(n, 1, true) } else { Ok(()) };
        second
            .and_then(|()| lab.heal())
            .map_err(|error| format!("cannot reconnect host {n}: {error}"))
    }

    fn status(&self, n: usize) -> Option<Status> {
        let text = fs::read_to_string(self.dir.join(format!("status.{n}"))).ok()?;
        let words: Vec<usize> = text.split_whitespace().flat_map(str::parse).collect();
        let [_, _, own, _, members] = words[..] else { return None };
        Some(Status { own, members })
    }

    /// Waits until the clients on these hosts see the given number of members.
    pub fn wait_for_members(
        &self,
        what: &str,
        hosts: &[usize],
        members: usize,
    ) -> Result<(), String> {
        let sees = |n: &usize| self.status(*n).is_some_and(|status| status.members == members);
        wait_for(|| hosts.iter().all(sees)).map(|_| ()).ok_or_else(|| {
            let seen: Vec<String> = hosts
                .iter()
                .map(|n| {
                    self.status(*n)
                        .map_or("no status".into(), |status| format!("{} members", status.members))
                })
                .collect();
            format!(
                "{what}: expected {members} members on hosts {hosts:?}, found {}",
                seen.join(", ")
            )
        })
    }

    /// Starts all hosts and waits until each has sent `burst` messages.
    pub fn begin(&mut self, burst: usize) -> Result<(), String> {
        for n in 1..=3 {
            self.power_on(n, burst, 3)?;
        }
        self.wait_for_members("the ring forms", &[1, 2, 3], 3)?;
        // Keep waiting as long as there is progress.
        let mut last = 0;
        loop {
            let own = |n: usize| self.status(n).map_or(0, |status| status.own);
            if wait_for(|| (1..=3).all(|n| own(n) >= burst)).is_some() {
                return Ok(());
            }
            let sum = (1..=3).map(own).sum();
            if sum <= last {
                return Err(format!(
                    "delivery stopped after {sum} messages in total; expected {burst} from \
                     each host"
                ));
            }
            last = sum;
        }
    }

    /// Stops the clients, checks their records, and returns statistics.
    fn verify(&mut self) -> Result<String, String> {
        self.wait_for_members("at the end", &[1, 2, 3], 3)?;
        fs::write(self.dir.join("stop"), "").map_err(|error| error.to_string())?;
        let mut records = Vec::new();
        wait_for(|| {
            records = self.records().unwrap_or_default();
            records.iter().filter(|record| record.ended.is_some()).count() == 3
        });
        let records = self.records()?;
        let found = check::check(&records);
        let ended = records.iter().filter(|record| record.ended.is_some());
        let (ended, nodes) = (ended.clone().count(), ended.map(|r| r.node).collect::<Vec<_>>());
        if ended != 3 {
            let found = found.join("\n");
            return Err(format!(
                "only the clients on nodes {nodes:?} exited cleanly; expected all three\n{found}"
            ));
        }
        if !found.is_empty() {
            return Err(found.join("\n"));
        }
        let count = |is: fn(&Event) -> bool| -> usize {
            records.iter().map(|record| record.events.iter().filter(|e| is(e)).count()).sum()
        };
        let mut all: Vec<record::MessageId> = records.iter().flat_map(Record::messages).collect();
        all.sort_unstable();
        all.dedup();
        Ok(format!(
            "{} messages, {} deliveries and {} memberships seen in {} client connections",
            all.len(),
            count(|event| matches!(event, Event::Message(_))),
            count(|event| matches!(event, Event::Ring { .. })),
            records.len()
        ))
    }

    fn records(&self) -> Result<Vec<Record>, String> {
        let to_text = |error: io::Error| error.to_string();
        let mut records = Vec::new();
        for entry in fs::read_dir(&self.dir).map_err(to_text)? {
            let entry = entry.map_err(to_text)?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.starts_with("record.") {
                let text = fs::read_to_string(entry.path()).map_err(to_text)?;
                let mut record = Record::parse(&text).map_err(|why| format!("{name}: {why}"))?;
                let engine =
                    self.is_debian.get(record.incarnation as usize / INCARNATIONS_PER_START);
                record.is_debian = engine.copied().unwrap_or(false);
                records.push(record);
            }
        }
        records.sort_by_key(|record| (record.node, record.incarnation));
        Ok(records)
    }

    /// The last lines of the engines' logs.
    fn logs(&self, name: &str) -> String {
        let mut text = String::new();
        if let Some(dir) = std::env::var_os("QUORATE_MIXED_KEEP") {
            text.push_str(&self.keep(&Path::new(&dir).join(name.replace(['/', ' '], "-"))));
        }
        for n in 1..=3 {
            let log = self.runner.lab.host(n).disk().join("var/log/corosync.out");
            let log = fs::read_to_string(log).unwrap_or_default();
            text.push_str(&format!("host {n}:\n{}\n", super::tail(&log, 12)));
        }
        text
    }

    /// Saves records and logs for debugging.
    fn keep(&self, dir: &Path) -> String {
        let copy = || -> io::Result<()> {
            fs::create_dir_all(dir)?;
            for entry in fs::read_dir(&self.dir)? {
                let entry = entry?;
                fs::copy(entry.path(), dir.join(entry.file_name()))?;
            }
            for n in 1..=3 {
                let log = self.runner.lab.host(n).disk().join("var/log/corosync.out");
                fs::copy(log, dir.join(format!("corosync.{n}.log")))?;
            }
            Ok(())
        };
        match copy() {
            Ok(()) => format!("records and logs are in {}\n", dir.display()),
            Err(error) => format!("cannot save records and logs in {}: {error}\n", dir.display()),
        }
    }
}

/// Power-cycles each node, then partitions the network, all under load.
fn power_cuts_and_partition(ring: &mut Ring<'_>, settings: &Settings) -> Result<(), String> {
    ring.begin(settings.messages.div_ceil(3))?;
    for n in 1..=3 {
        let others: Vec<usize> = (1..=3).filter(|other| *other != n).collect();
        ring.power_off(n)?;
        ring.wait_for_members(&format!("host {n} is powered off"), &others, 2)?;
        ring.power_on(n, 0, 1)?;
        ring.wait_for_members(&format!("host {n} comes back"), &[1, 2, 3], 3)?;
    }
    ring.partition(1)?;
    ring.wait_for_members("the network is partitioned", &[2, 3], 2)?;
    ring.wait_for_members("the network is partitioned", &[1], 1)?;
    ring.merge(1)?;
    ring.wait_for_members("the partition heals", &[1, 2, 3], 3)
}

/// Replaces Debian's engine with ours, node by node.
fn replace(ring: &mut Ring<'_>, settings: &Settings) -> Result<(), String> {
    ring.begin(settings.messages.div_ceil(3))?;
    for n in 1..=3 {
        let others: Vec<usize> = (1..=3).filter(|other| *other != n).collect();
        let end = "kill -TERM $(cat /run/corosync.pid); while pidof corosync; do sleep 0.05; done";
        let output = ring.runner.lab.sh(n, &format!("timeout {DEADLINE} sh -c '{end}'"));
        let output = output.map_err(|error| error.to_string())?;
        if !output.is_ok() {
            return Err(format!("the engine of host {n} did not exit: {}", output.text));
        }
        ring.wait_for_members(&format!("host {n} leaves"), &others, 2)?;
        ring.power_off(n)?;
        ring.runner.lab.set_tree(n, ring.ours, true);
        ring.power_on(n, 0, 1)?;
        ring.wait_for_members(&format!("host {n} comes back with our engine"), &[1, 2, 3], 3)?;
        let output = ring.runner.lab.sh(n, "corosync -v");
        let output = output.map_err(|error| error.to_string())?;
        if !output.text.contains("Quorate") {
            return Err(format!("host {n} does not run our engine: {}", output.text));
        }
    }
    Ok(())
}

fn conf(transport: &Transport) -> String {
    let node = |n: usize| {
        let second = match transport.links {
            1 => String::new(),
            _ => format!("  ring1_addr: 192.168.101.{}\n", 9 + n),
        };
        format!(
            " node {{\n  nodeid: {n}\n  name: {}\n  ring0_addr: {}\n{second} }}\n",
            lab::name(n),
            lab::address(n)
        )
    };
    let debug = std::env::var_os("QUORATE_MIXED_DEBUG").map_or("off", |_| "on");
    format!(
        "totem {{\n version: 2\n cluster_name: mixed\n {}\n token: {TOKEN_MS}\n \
         token_coefficient: 0\n}}\nnodelist {{\n{}{}{}}}\nquorum {{\n provider: corosync_votequorum\n}}\n\
         logging {{\n to_stderr: yes\n to_syslog: no\n timestamp: hires\n debug: {debug}\n}}\n",
        transport.totem,
        node(1),
        node(2),
        node(3)
    )
}
