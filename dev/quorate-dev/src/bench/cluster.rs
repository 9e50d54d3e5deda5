//! `quorate bench cluster`: compares our whole stack with Debian's and prints Markdown tables (see
//! `docs/performance.md`). It measures the duration of each step, CPU time per daemon, daemon
//! crashes and memory.
//!
//! A step ends when the DC becomes idle and then stays idle. CPU time is summed over the daemons of
//! all hosts, so it is meaningful even on a busy machine.

mod commands;
mod daemons;
mod document;
mod remote;
mod table;
mod web;

use std::fmt;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use fs_err as fs;
use generate::{State, big};

use crate::bench::{DEBIAN_STACK, Side, bare_tree, first_missing};
use daemons::Daemons;
use lab::client::Client;
use lab::demo::engine_conf_with_token;
use lab::{Lab, floating_address, name, wait_until};
use table::Table;

/// How long the DC must stay idle for a step to count as finished.
const IDLE_MIN: Duration = Duration::from_millis(1500);
/// Time limit for one step.
const TIMEOUT: Duration = Duration::from_secs(600);
/// How long the cost of an idle cluster is measured.
const IDLE_PERIOD: Duration = Duration::from_secs(10);
/// Above this number of hosts, the token timeout is raised.
const LARGE_CLUSTER_NODES: usize = 16;

/// The quantity that a benchmark scales.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Load {
    /// Number of running resources.
    Resources(usize),
    /// CIB size in megabytes.
    Document(usize),
    /// Number of remote nodes.
    Remote(usize),
}

/// A measurement that replaces the usual steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Only {
    Commands,
    Web,
}

/// A cluster's size, written like `200x3` (resources), `10MBx3` (CIB size) or `100remotex3` (remote
/// nodes). The last number counts the cluster nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Size {
    load: Load,
    nodes: usize,
}

impl Size {
    fn parse(word: &str) -> Option<Size> {
        let (load, nodes) = word.split_once('x')?;
        let load = if let Some(megabytes) = load.strip_suffix("MB") {
            Load::Document(megabytes.parse().ok()?)
        } else if let Some(remote) = load.strip_suffix("remote") {
            Load::Remote(remote.parse().ok()?)
        } else {
            Load::Resources(load.parse().ok()?)
        };
        let is_in_range = match load {
            Load::Resources(resources) => resources <= 100_000,
            Load::Document(megabytes) => (1..=100).contains(&megabytes),
            Load::Remote(remote) => (1..=100).contains(&remote),
        };
        let nodes = nodes.parse().ok()?;
        // At least three nodes, so that quorum survives the loss of one.
        (is_in_range && (3..=99).contains(&nodes)).then_some(Size { load, nodes })
    }

    /// Number of hosts, including remote nodes.
    fn hosts(self) -> usize {
        match self.load {
            Load::Remote(remote) => self.nodes + remote,
            _ => self.nodes,
        }
    }

    /// Environment setting that makes IPC buffers large enough for the uncompressed CIB: 1.5 times
    /// its size, and at least the default of 128 KiB.
    fn ipc_buffer_env(self) -> String {
        let megabytes = match self.load {
            Load::Resources(_) | Load::Remote(_) => 0,
            Load::Document(megabytes) => megabytes,
        };
        format!("PCMK_ipc_buffer={}", (megabytes * 3_000_000 / 2).max(131_072))
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.load {
            Load::Resources(resources) => write!(f, "{resources} resources")?,
            Load::Document(megabytes) => write!(f, "a document of {megabytes} MB")?,
            Load::Remote(remote) => write!(f, "{remote} remote nodes")?,
        }
        write!(f, " on {} nodes", self.nodes)
    }
}

/// Whether this is a valid argument of `quorate bench` or `quorate bench cluster`.
pub(crate) fn is_known(word: &str) -> bool {
    matches!(word, "cluster" | "commands" | "web")
        || Size::parse(word).is_some()
        || rounds(word).is_some()
}

fn rounds(word: &str) -> Option<usize> {
    word.parse().ok().filter(|rounds| *rounds > 0)
}

/// Measures each size in `args` (default: 200 resources on 3 nodes). A number sets the rounds;
/// `commands` measures only crm shell commands, and `web` only the web server. Must run inside a
/// sandbox. Returns whether all measurements completed.
pub(crate) fn run(tree: &Path, args: &[String]) -> io::Result<bool> {
    let only = args.iter().find_map(|word| match word.as_str() {
        "commands" => Some(Only::Commands),
        "web" => Some(Only::Web),
        _ => None,
    });
    let mut sizes: Vec<Size> = args.iter().filter_map(|word| Size::parse(word)).collect();
    if sizes.is_empty() {
        let (resources, nodes) = match only {
            Some(Only::Commands) => (1, 3),
            Some(Only::Web) => (1000, 16),
            None => (200, 3),
        };
        sizes.push(Size { load: Load::Resources(resources), nodes });
    }
    let rounds = args.iter().find_map(|word| rounds(word)).unwrap_or(1);
    let mut sides = vec![Side::Ours];
    if only == Some(Only::Web) {
        println!("Debian's stack has no web server: only ours is measured.");
    } else if first_missing(&DEBIAN_STACK).is_none() {
        sides.push(Side::Debian);
    } else {
        println!("Debian's corosync and pacemaker are not installed: only ours is measured.");
    }
    let hosts = sizes.iter().map(|size| size.hosts()).max().unwrap_or(3);
    let mut lab = Lab::new(hosts, tree, &engine_conf_with_token(hosts, Duration::from_secs(1)))?;
    let bare = bare_tree(&lab, tree)?;
    let mut is_complete = true;
    let mut tables = Vec::new();
    for size in sizes {
        let mut table = Table::new(&size.to_string());
        for round in 1..=rounds {
            for side in &sides {
                let stack = if *side == Side::Ours { "Ours" } else { "Debian" };
                eprintln!("{size}, round {round} of {rounds}: {stack}");
                let tree = if *side == Side::Ours { tree } else { &bare };
                let (lab, table) = (&mut lab, &mut table);
                let mut cluster = Cluster { lab, size, side: *side, only, table };
                if let Err(error) = cluster.run_steps(tree) {
                    is_complete = false;
                    println!("{stack}: given up: {error}; the remaining steps are skipped");
                }
                for n in 1..=size.hosts() {
                    lab.power_off(n)?;
                }
            }
        }
        table.print();
        tables.push(table);
    }
    print!("{}", table::growth(&tables));
    Ok(is_complete)
}

struct Cluster<'a> {
    lab: &'a mut Lab,
    size: Size,
    side: Side,
    only: Option<Only>,
    table: &'a mut Table,
}

impl Cluster<'_> {
    fn run_steps(&mut self, tree: &Path) -> io::Result<()> {
        let nodes = self.size.nodes;
        let token = Duration::from_secs(if nodes > LARGE_CLUSTER_NODES { 5 } else { 1 });
        for n in 1..=nodes {
            self.lab.reset(n, &engine_conf_with_token(nodes, token))?;
            self.lab.set_tree(n, tree, self.side == Side::Ours);
            if self.only == Some(Only::Web) {
                web::add_agents(self.lab, n)?;
            }
            self.lab.power_on(n)?;
        }
        self.step("start of all daemons to an idle DC", |c| {
            for n in 1..=nodes {
                c.start(n)?;
            }
            c.idle_with(1, nodes)
        })?;
        // Disable load throttling, because the hosts share one machine.
        for (option, value) in [("stonith-enabled", "false"), ("load-threshold", "10000%")] {
            self.run_checked(1, &format!("crm_attribute -t crm_config -n {option} -v {value}"))?;
        }
        self.idle_with(1, nodes)?;
        match (self.only, self.size.load) {
            (Some(Only::Commands), _) => return self.commands(),
            (Some(Only::Web), Load::Resources(resources)) => return web::measure(self, resources),
            (Some(Only::Web), _) => {
                return Err(io::Error::other(
                    "`web` needs a size of the form RESOURCESxNODES, such as 1000x16",
                ));
            }
            (None, _) => {}
        }
        match self.size.load {
            Load::Resources(0) => self.without_resources(),
            Load::Resources(resources) => self.with_resources(resources),
            Load::Document(megabytes) => self.with_document(megabytes),
            Load::Remote(remote) => self.with_remote_nodes(tree, remote),
        }
    }

    fn without_resources(&mut self) -> io::Result<()> {
        let nodes = self.size.nodes;
        self.measure_idle()?;
        self.step("10 changes of an option", |c| {
            c.run_checked(1, "for i in 1 2 3 4 5 6 7 8 9 10; do crm_attribute -t crm_config -n bench -v $i || exit; done")?;
            c.idle(1)
        })?;
        let dc = self.find_dc()?;
        let other = if dc == 1 { 2 } else { 1 };
        self.step("the DC's host lost", |c| {
            c.lab.power_off(dc)?;
            c.idle_with(other, nodes - 1)
        })
    }

    fn with_resources(&mut self, resources: usize) -> io::Result<()> {
        let nodes = self.size.nodes;
        self.step("first start of all resources", |c| {
            c.configure(resources)?;
            c.idle(1)
        })?;
        let output = self.run_checked(1, "crm_mon -1 --output-as=xml")?;
        let running = output.matches(r#" active="true""#).count();
        self.table.note("running instances", self.side, running as f64);
        self.measure_idle()?;
        let dc = self.find_dc()?;
        let victim = (1..=nodes).rev().find(|n| *n != dc).unwrap_or(nodes);
        self.step("a node lost", |c| {
            c.lab.power_off(victim)?;
            c.idle_with(dc, nodes - 1)
        })?;
        self.step("it is back (the node rejoins)", |c| {
            c.lab.power_on(victim)?;
            c.start(victim)?;
            c.idle_with(dc, nodes)
        })?;
        self.step("clean-up of all (crm_resource --refresh)", |c| {
            c.run_checked(dc, "crm_resource --refresh")?;
            c.idle(dc)
        })?;
        self.step("all removed (all resources are deleted)", |c| {
            c.configure(0)?;
            c.idle(dc)
        })?;
        self.outage()
    }

    /// Measures the downtime of a web page after its host fails.
    fn outage(&mut self) -> io::Result<()> {
        const PAGE: &str = "cibadmin -C -o resources -X '<group id=\"g\"><primitive id=\"ip\" class=\"ocf\" provider=\"quorate\" type=\"IPaddr\"><instance_attributes id=\"ip-i\"><nvpair id=\"ip-ip\" name=\"ip\" value=\"192.168.100.100\"/><nvpair id=\"ip-n\" name=\"cidr_netmask\" value=\"24\"/></instance_attributes><operations><op id=\"ip-m\" name=\"monitor\" interval=\"10s\"/></operations></primitive><primitive id=\"web\" class=\"ocf\" provider=\"quorate\" type=\"Web\"><operations><op id=\"web-m\" name=\"monitor\" interval=\"10s\"/></operations></primitive></group>'";
        self.run_checked(1, PAGE)?;
        let client = Client::start(floating_address(), 80);
        let begun = Instant::now();
        wait_until(Duration::from_secs(60), || client.first_good_after(begun).is_some())
            .ok_or_else(|| {
                io::Error::other("the test web server served no page within a minute")
            })?;
        self.idle(1)?;
        let address = format!("{}/", floating_address());
        let victim = (1..=self.size.nodes)
            .find(|n| self.lab.sh(*n, "ip addr").is_ok_and(|output| output.text.contains(&address)))
            .ok_or_else(|| io::Error::other("no host has the web server's address"))?;
        let cut = Instant::now();
        self.lab.power_off(victim)?;
        let is_back = || client.outage_after(cut).is_some_and(|outage| !outage.is_zero());
        wait_until(Duration::from_secs(60), is_back)
            .ok_or_else(|| io::Error::other("the page did not come back within a minute"))?;
        if let Some(outage) = client.outage_after(cut) {
            self.table.note(
                "downtime of a web page after its host fails, s (token 1 s + consensus 1.2 s)",
                self.side,
                outage.as_secs_f64(),
            );
        }
        Ok(())
    }

    fn measure_idle(&mut self) -> io::Result<()> {
        self.step("idle for 10 s", |_| {
            std::thread::sleep(IDLE_PERIOD);
            Ok(Instant::now())
        })?;
        let daemons = Daemons::of(self.lab)?;
        for (what, megabytes) in daemons.memory_of(self.find_dc()?) {
            self.table.note(&format!("memory of a node (PSS), MB: {what}"), self.side, megabytes);
        }
        Ok(())
    }

    /// Runs an action and records its cost. The action returns its completion time.
    fn step(
        &mut self,
        what: &str,
        action: impl FnOnce(&mut Self) -> io::Result<Instant>,
    ) -> io::Result<()> {
        let before = Daemons::of(self.lab)?;
        let begun = Instant::now();
        let done = action(self)?;
        let cost = Daemons::of(self.lab)?.since(&before, self.lab);
        let seconds = done.duration_since(begun).as_secs_f64();
        eprintln!("  {what}: {seconds:.1} s, {cost}");
        self.table.add(what, self.side, seconds, cost);
        Ok(())
    }

    /// Runs a shell command that must succeed on a host.
    fn run_checked(&self, n: usize, line: &str) -> io::Result<String> {
        crate::gray::must(self.lab, n, line)
    }

    fn find_dc(&self) -> io::Result<usize> {
        let output = self.run_checked(1, "crmadmin -D")?;
        (1..=self.size.nodes)
            .find(|n| output.split_whitespace().any(|word| word == name(*n)))
            .ok_or_else(|| io::Error::other(format!("`crmadmin -D` names no DC: {output}")))
    }

    /// Polls from host `n` until the DC has been idle for [`IDLE_MIN`]. Returns the time at which
    /// it became idle.
    fn idle(&self, n: usize) -> io::Result<Instant> {
        const LINE: &str =
            "timeout 5 crmadmin -S $(timeout 5 crmadmin -D 2>/dev/null | sed 's/.*: //')";
        let begun = Instant::now();
        let mut since = None;
        while begun.elapsed() < TIMEOUT {
            let asked = Instant::now();
            if self.lab.sh(n, LINE)?.text.contains("S_IDLE") {
                let since = *since.get_or_insert(asked);
                if since.elapsed() > IDLE_MIN {
                    return Ok(since);
                }
            } else {
                since = None;
            }
            std::thread::sleep(Duration::from_millis(200));
        }
        Err(io::Error::other(format!("the DC did not become idle within {} s", TIMEOUT.as_secs())))
    }

    /// Like [`idle`](Self::idle), but first waits for the given number of members.
    fn idle_with(&self, n: usize, members: usize) -> io::Result<Instant> {
        self.members(n, members)?;
        self.idle(n)
    }

    /// Waits until host `n` sees the given number of members.
    fn members(&self, n: usize, members: usize) -> io::Result<()> {
        let all_there = || {
            self.lab
                .sh(n, "timeout 30 crm_mon -1")
                .is_ok_and(|output| online(&output.text) == members)
        };
        wait_until(TIMEOUT, all_there)
            .ok_or_else(|| io::Error::other(format!("timed out waiting for {members} members")))?;
        Ok(())
    }

    fn start(&self, n: usize) -> io::Result<()> {
        self.lab.start_engine(n)?;
        let ipc_buffer_env = self.size.ipc_buffer_env();
        self.lab.start(
            n,
            &["/usr/bin/env", &ipc_buffer_env, "pacemakerd", "-f"],
            "/var/log/pacemakerd.out",
        )
    }

    /// Replaces all resources and constraints with a generated configuration of the given size.
    fn configure(&self, resources: usize) -> io::Result<()> {
        self.replace(&big(self.size.nodes, resources, State::Start), &[])
    }

    /// Replaces all resources and constraints with those of a generated CIB, and sets options.
    fn replace(&self, generated: &str, options: &[(&str, &str)]) -> io::Result<()> {
        let invalid = |error| io::Error::new(io::ErrorKind::InvalidData, error);
        // The generator names its nodes `node…`; the lab's hosts are `pacemaker…`.
        let generated = xml::parse(&generated.replace("\"node", "\"pacemaker")).map_err(invalid)?;
        let now = self.run_checked(1, "cibadmin -Q -o configuration")?;
        let mut configuration = xml::parse(&now).map_err(invalid)?;
        for section in ["resources", "constraints"] {
            if let Some(wanted) = generated.at(&["configuration", section]) {
                *configuration.child_or_new(section) = wanted.clone();
            }
        }
        let set = configuration.child_or_new("crm_config").child_or_new("cluster_property_set");
        for (name, value) in options {
            let nvpair = xml::Element::new("nvpair").with("id", format!("bench-{name}"));
            set.push(nvpair.with("name", *name).with("value", *value));
        }
        fs::write(self.lab.shared().join("configuration.xml"), configuration.to_text())?;
        let ipc_buffer_env = self.size.ipc_buffer_env();
        let file = "/run/lab/configuration.xml";
        self.run_checked(1, &format!("{ipc_buffer_env} cibadmin -R -o configuration -x {file}"))
            .map(drop)
    }
}

/// Counts the online nodes in the output of `crm_mon -1`.
fn online(text: &str) -> usize {
    text.lines()
        .find_map(|line| line.trim().strip_prefix("* Online: ["))
        .map_or(0, |names| names.trim_end_matches(']').split_whitespace().count())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_parsed() {
        let size = |load, nodes| Some(Size { load, nodes });
        assert_eq!(Size::parse("200x3"), size(Load::Resources(200), 3));
        assert_eq!(Size::parse("0x32"), size(Load::Resources(0), 32));
        assert_eq!(Size::parse("10MBx3"), size(Load::Document(10), 3));
        assert_eq!(Size::parse("100remotex3"), size(Load::Remote(100), 3));
        assert_eq!(Size::parse("0MBx3"), None);
        assert_eq!(Size::parse("200x2"), None);
        assert_eq!(Size::parse("200"), None);
        assert!(is_known("3") && is_known("cluster") && !is_known("0") && !is_known("x"));
    }

    #[test]
    fn members_are_counted() {
        assert_eq!(online("Node List:\n  * Online: [ a b c ]\n"), 3);
        assert_eq!(online("Node List:\n  * OFFLINE: [ a b c ]\n"), 0);
    }
}
