//! Acceptance tests: tutorials and failure scenarios on three hosts that run our commands. The
//! agents come from Debian's `resource-agents`, and the web server is Debian's `apache2`.
//!
//! `quorate acceptance` runs all scenarios, `quorate acceptance NAME…` only the named ones. Each
//! step prints one line; the last line has the totals.
//!
//! Terms used in the scenarios:
//!
//! - The *lab* ([`Lab`]) simulates hosts 1 to 3 (`pacemaker01` to `pacemaker03`) on one real
//!   *machine*. All hosts see the lab's shared directory as `/run/lab`.
//! - *Plain hosts* ([`lab::plain`]) have no namespaces. They share the machine's network and run
//!   as one user, so some scenarios cannot use them.
//! - A *tree* is the result of `make install DESTDIR=…`, overlaid on a host's `/usr`.
//! - *Ours* is Quorate. *Debian's* is the Corosync or Pacemaker that is installed on the machine.

mod access_control;
mod changes;
mod clients;
pub(crate) mod command;
mod database;
mod doctor;
mod earlier_files;
mod engine;
mod engine_death;
mod events;
mod faults;
mod fence_agents;
mod fence_devices;
mod fencing;
mod files;
mod gray;
mod handbook;
mod history;
mod import;
mod input;
mod jobs;
mod keepalived;
mod knet;
mod links;
mod lost_nodes;
mod merges;
mod mixed;
mod monitoring;
mod node_jobs;
mod nozzle;
mod outage;
mod pages;
mod planned;
mod plans;
mod pload;
mod progress;
pub(crate) mod random_faults;
mod remote;
mod remote_admin;
mod report;
mod resources;
mod rotation;
mod safeguards;
mod score;
mod services;
mod shell;
mod start;
mod text;
mod timeline;
mod turn;
mod update;
mod versions;
pub(crate) mod wait;
mod web;
mod witness;
mod worker;

use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use lab::{CommandOutput, Lab};
use score::Score;

/// A scenario's name, description and entry point.
type Scenario = (&'static str, &'static str, fn(&mut Runner) -> io::Result<()>);

#[rustfmt::skip]
const SCENARIOS: &[Scenario] = &[
    ("start", "startup errors on a misconfigured host", start::run),
    ("engine", "every generation of corosync.conf, and the engine's tools", engine::run),
    ("clients", "a C program that calls every function of Corosync's libraries", clients::run),
    ("knet", "two encrypted links: link failures, a wrong key, a key change", knet::run),
    ("rotate-key", "a running ring becomes encrypted, then gets another key", rotation::run),
    ("node-jobs", "changes of all nodes: two at once, and with power cuts", node_jobs::run),
    ("links", "`crm corosync link` on a running ring", links::run),
    ("witness", "two nodes with a witness, ours and Debian's", witness::run),
    ("nozzle", "the nozzle network device, with our engine and Debian's", nozzle::run),
    ("pload", "the built-in load test, on our engine and Debian's", pload::run),
    ("mixed", "rings of ours and Debian's engines: order, faults, replacement", mixed::run),
    ("handbook", "a web server tutorial, command by command; power cuts", handbook::run),
    ("handbook-knet", "the same tutorial on encrypted links", handbook::run_on_knet),
    ("resources", "groups, rules, standby, clones, promotable clones, services", resources::run),
    ("faults", "failing resources, partitions, killed daemons", faults::run),
    ("events", "alerts, systemd units, no-quorum-policy=suicide, queries without a DC", events::run),
    ("monitoring", "problems, metrics, health checks and alerts, with Prometheus", monitoring::run),
    ("outage", "a service that fails on every node is reported after two minutes", outage::run),
    ("merges", "healing of partitions", merges::run),
    ("gray", "a node that pauses leaves and returns; a lossy link is named", gray::run),
    ("sick-dc", "a DC whose disk hangs, and one that does not respond", gray::sick_dc),
    ("random-faults", "seeded faults, judged from outside; routine work, compared with Debian's", random_faults::run),
    ("engine-only", "status, doctor and timeline without Pacemaker", gray::engine_only),
    ("doctor", "quorate doctor finds faults, and sets the token timeout", doctor::run),
    ("report", "cibsecret distributes secrets; crm_report omits them", report::run),
    ("shell", "crm cluster and crm corosync: services and files of all nodes", shell::run),
    ("history", "crm history, from live nodes and from a report", history::run),
    ("timeline", "the journal of events: failures, a timeout, a power cut, a full disk", timeline::run),
    ("import", "migration from Heartbeat, cman, keepalived and Corosync 1", import::run),
    ("keepalived", "an imported cluster and Debian's keepalived under the same faults", keepalived::run),
    ("remote-admin", "remote administration over TLS and in clear text", remote_admin::run),
    ("access-control", "access control of the daemons", access_control::run),
    ("web-access", "quorate web: TLS, logins, sessions, tokens and roles", web::access::run),
    ("incidents", "all outputs give the downtime that a client saw, and no secret", web::incidents::run),
    ("engine-death", "a host reports its dead engine, on each transport and next to Debian's", engine_death::run),
    ("host-events", "a crash runs the monitor at once, and work on the host does not", remote::host_events::run),
    ("lost-nodes", "incidents name why a node was lost, and a service that ran twice", lost_nodes::run),
    ("web-page", "the page in Chromium: a failed start, a change and its undo, a power cut", web::page::run),
    ("web-api", "the HTTP API: plans, events, fencing, lost daemons, random requests", web::api::run),
    ("text", "control characters, invalid files, full disks", text::run),
    ("changes", "several administrators change the configuration; nothing acknowledged is lost", changes::run),
    ("planned", "planned work, also when its command or node is lost", planned::run),
    ("plans", "commands show their plans, refuse harm, and report failed actions", plans::run),
    ("turn", "the turn with interrupted commands, backups, roles and a power cut", turn::run),
    ("worker", "the process that finishes jobs: idle, killed, and next to an old daemon", worker::run),
    ("files", "tools and pcs that change a CIB_file", files::run),
    ("remote", "remote nodes and guests: tools, moves, failures; mixed with Debian's", remote::run),
    ("bundles", "a service in containers, compared with Debian's", remote::bundles::run),
    ("progress", "repeated failures, slow agents and delayed monitors block nothing", progress::run),
    ("fencing", "levels, fencing of the originator, unfencing, slow devices", fencing::run),
    ("quick-reset", "a host is back from its reset within a second", fencing::quick_reset),
    ("database", "PostgreSQL fails over under load; no acknowledged row is lost", database::run),
    ("fence-devices", "all kinds of fence devices, secrets; fencing mixed with Debian's", fence_devices::run),
    ("safeguards", "typing errors and dangerous changes; a CIB that cannot be saved", safeguards::run),
    ("fence-agents", "Debian's fence_scsi, fence_ipmilan and dlm_stonith", fence_agents::run),
    ("services", "locks, shared data, events and the OpenAIS libraries, under faults", services::run),
    ("two-node-locks", "locks with two_node, while Pacemaker is stopped on one node", services::two_nodes::run),
    ("versions", "mixed clusters with Pacemaker's releases and our earlier ones", versions::run),
    ("update", "a hardened node with the RPMs' folders is updated while it runs", update::run),
    ("earlier-files", "nodes and a witness start on the files of earlier releases", earlier_files::run),
    ("pages", "the documentation's examples match the real output", pages::run),
    ("input", "bad configuration, bad updates, random bytes", input::run),
];

/// Earlier names of scenarios, which the command line still accepts.
const RENAMED: [(&str, &str); 3] =
    [("doors", "access-control"), ("notes", "resources"), ("outside", "remote-admin")];

/// The current name of a scenario.
pub(crate) fn current_name(name: &str) -> &str {
    RENAMED.iter().find(|(old, _)| *old == name).map_or(name, |(_, new)| new)
}

/// The capability to cut links and partition the network, which plain hosts lack.
pub(crate) const FAILING_NETWORK: &str = "network links that can be cut";

/// Why a scenario or a part is skipped on plain hosts, and the remedy.
const NOT_ON_PLAIN_HOSTS: &str = "run it without --plain, on a machine that allows namespaces";

/// Scenarios that cannot run on plain hosts, with the capability that each needs.
const NEEDS: &[(&str, &str)] = &[
    ("clients", "Debian's libraries at their fixed paths"),
    ("knet", FAILING_NETWORK),
    ("rotate-key", "a second network"),
    ("node-jobs", "a second network"),
    ("links", "a second network"),
    ("witness", FAILING_NETWORK),
    ("nozzle", "network devices"),
    ("pload", "Debian's engine at its fixed paths"),
    ("mixed", "network links that can be cut, and Debian's engine"),
    ("handbook", "a network interface"),
    ("handbook-knet", "a network interface"),
    ("resources", "a network interface"),
    ("engine-death", FAILING_NETWORK),
    ("lost-nodes", FAILING_NETWORK),
    ("merges", FAILING_NETWORK),
    ("gray", FAILING_NETWORK),
    ("sick-dc", FAILING_NETWORK),
    ("random-faults", FAILING_NETWORK),
    ("engine-only", FAILING_NETWORK),
    ("doctor", "network interfaces with their own addresses and MTUs"),
    ("timeline", FAILING_NETWORK),
    ("import", "network interfaces"),
    ("keepalived", "network interfaces"),
    ("remote-admin", "several user accounts"),
    ("access-control", "several user accounts"),
    ("web-access", "several user accounts"),
    ("web-page", "several user accounts"),
    ("incidents", "several user accounts"),
    ("web-api", "several user accounts"),
    ("remote", FAILING_NETWORK),
    ("bundles", "containers"),
    ("host-events", "su, mounts and links of its own"),
    ("quick-reset", "fence agents at their fixed paths"),
    ("plans", "fence agents at their fixed paths"),
    ("database", "several user accounts"),
    ("turn", "several user accounts"),
    ("update", "several user accounts"),
    ("worker", "several user accounts"),
    ("earlier-files", "several user accounts"),
    ("fence-devices", "Debian's fencer at its fixed paths"),
    ("safeguards", "hosts with their own /etc"),
    ("fence-agents", "Debian's agents and libraries at their fixed paths"),
    ("two-node-locks", FAILING_NETWORK),
    ("versions", "other releases at their fixed paths"),
];

/// Scenarios of which only some parts run on plain hosts.
const PARTLY_SKIPPED: &[&str] = &["start", "faults", "events", "text", "services", "pages"];

/// Whether a scenario skips some parts on plain hosts.
pub(crate) fn is_partial(scenario: &str) -> bool {
    PARTLY_SKIPPED.contains(&scenario)
}

/// What a scenario needs that plain hosts do not have.
pub(crate) fn needs(scenario: &str) -> Option<&'static str> {
    NEEDS.iter().find(|(name, _)| *name == scenario).map(|(_, what)| *what)
}

/// Names and descriptions of all scenarios.
pub(crate) fn scenarios() -> impl Iterator<Item = (&'static str, &'static str)> {
    SCENARIOS.iter().map(|(name, about, _)| (*name, *about))
}

/// Runs the named scenarios, or all if none is named. Returns whether every step passed.
pub fn run(tree: &Path, names: &[String]) -> io::Result<bool> {
    if let Some(unknown) = names.iter().find(|name| SCENARIOS.iter().all(|(n, ..)| n != name)) {
        let known: Vec<&str> = SCENARIOS.iter().map(|(name, ..)| *name).collect();
        return Err(io::Error::other(format!(
            "unknown scenario `{unknown}`; expected one of: {}",
            known.join(", ")
        )));
    }
    let mut runner = Runner {
        lab: Lab::new(3, tree, HANDBOOK_CONF)?,
        tree: tree.to_owned(),
        log_folder: String::new(),
        uses_knet: false,
        deadline: wait::DEADLINE,
        score: Score::default(),
    };
    for (name, about, scenario) in SCENARIOS {
        if !names.is_empty() && !names.iter().any(|wanted| wanted == name) {
            continue;
        }
        if let Some(what) = needs(name).filter(|_| runner.lab.is_plain()) {
            runner.score.skipped.push(format!("{name} needs {what}; {NOT_ON_PLAIN_HOSTS}"));
            continue;
        }
        println!("== {name}: {about}");
        runner.log_folder = (*name).to_owned();
        let begun = Instant::now();
        for n in 1..=3 {
            runner.lab.reset(n, HANDBOOK_CONF)?;
        }
        runner.uses_knet = false;
        runner.deadline = wait::DEADLINE;
        if let Err(error) = scenario(&mut runner) {
            runner.verdict(name, Err(format!("the scenario was aborted: {error}")));
        }
        println!("   ({:.0} s)", begun.elapsed().as_secs_f64());
    }
    println!("{}", runner.score);
    Ok(runner.score.is_good())
}

/// The `corosync.conf` of the tutorial that [`handbook`] follows, verbatim: multicast, no node
/// list.
pub(crate) const HANDBOOK_CONF: &str = include_str!("../../conf/handbook.conf");

/// A `corosync.conf` in the style of Corosync 3: node list and unicast.
pub(crate) const MODERN_CONF: &str = include_str!("../../conf/modern.conf");

/// A `corosync.conf` with two encrypted knet links.
pub(crate) const KNET_CONF: &str = include_str!("../../conf/knet.conf");

/// Runs steps in a lab and counts their results.
pub(crate) struct Runner {
    pub lab: Lab,
    /// Whether the hosts use knet: two networks, a key, and node IDs 1, 2, 3.
    pub uses_knet: bool,
    /// The installed tree under test. Logs are saved next to it.
    tree: PathBuf,
    /// The folder below `acceptance-logs` for the logs of failed steps.
    log_folder: String,
    /// Seconds that a step may wait.
    deadline: u64,
    score: Score,
}

/// Builds one step: a command on a host, and its expected output. [`check`](Self::check) runs it.
pub(crate) struct Step<'a> {
    runner: &'a mut Runner,
    name: String,
    host: usize,
    line: String,
    has: Vec<String>,
    lacks: Vec<String>,
    /// For how many seconds the command is repeated.
    deadline: u64,
    /// Seconds that the command takes on purpose. One that takes much longer is ended.
    duration: u64,
    time_limit: Option<Duration>,
    status: Status,
}

/// The exit status that a step expects.
#[derive(Clone, Copy, PartialEq)]
enum Status {
    Ok,
    Fails,
    Any,
}

impl Runner {
    /// Begins a step that runs the shell command `line` on `host`. By default it must exit with 0.
    pub(crate) fn step(&mut self, name: &str, host: usize, line: &str) -> Step<'_> {
        Step {
            runner: self,
            name: name.to_owned(),
            host,
            line: line.to_owned(),
            has: Vec::new(),
            lacks: Vec::new(),
            deadline: 0,
            duration: 0,
            time_limit: None,
            status: Status::Ok,
        }
    }

    /// Whether `part` of a scenario can run. On plain hosts it cannot, and is recorded as skipped
    /// for lack of `need`.
    pub(crate) fn can(&mut self, part: &str, need: &str) -> bool {
        let is_plain = self.lab.is_plain();
        if is_plain {
            self.score.skipped.push(format!("{part} needs {need}; {NOT_ON_PLAIN_HOSTS}"));
        }
        !is_plain
    }

    /// Records the result of a check that the scenario made itself.
    pub(crate) fn verdict(&mut self, name: &str, result: Result<(), String>) {
        match result {
            Ok(()) => {
                self.score.passed += 1;
                println!("ok   {name}");
            }
            Err(why) => {
                println!("FAIL {name}");
                for line in why.lines() {
                    println!("     | {line}");
                }
                self.score.failed.push(name.to_owned());
                self.deadline = wait::DEADLINE_AFTER_FAILURE;
                self.keep_logs(name);
            }
        }
    }

    /// Checks a limit on time, if this run is a benchmark.
    pub(crate) fn time_limit(&mut self, name: &str, took: Duration, limit: Duration) {
        if wait::checks_time_limits() {
            let result = if took <= limit { Ok(()) } else { Err(format!("it took {took:.2?}")) };
            self.verdict(&format!("{name}: within {limit:?}"), result);
        }
    }

    /// The folder for the logs of this scenario's failed steps.
    fn logs(&self) -> PathBuf {
        self.tree.parent().unwrap_or(&self.tree).join("acceptance-logs").join(&self.log_folder)
    }

    /// Saves the hosts' logs next to the tree after a failed step. Also prints their last lines,
    /// since a CI machine's files may be gone when the output is read.
    fn keep_logs(&self, failed: &str) {
        let folder = self.logs();
        let _ = fs_err::create_dir_all(&folder);
        for n in 1..=self.lab.hosts().len() {
            for log in ["pacemaker/pacemaker.log", "cluster/corosync.log"] {
                let line = format!("cat /var/log/{log}");
                let Ok(output) = self.lab.sh(n, &line) else { continue };
                let kept = folder.join(format!(
                    "{}-{}-{}",
                    self.score.failed.len(),
                    lab::name(n),
                    log.rsplit('/').next().unwrap_or(log)
                ));
                let _ = fs_err::write(kept, format!("# {failed}\n{}", output.text));
                if self.score.failed.len() == 1 {
                    println!(
                        "     {}: end of {log} (full logs are in {}):",
                        lab::name(n),
                        folder.display()
                    );
                    for line in tail(&output.text, 12).lines() {
                        println!("     | {line}");
                    }
                }
            }
        }
    }

    /// The host that runs a resource, according to a query on host `asked`.
    pub(crate) fn host_of(&self, asked: usize, resource: &str) -> Option<usize> {
        let output = self.lab.sh(asked, &format!("crm_resource -W -r {resource}")).ok()?;
        (1..=3).find(|n| output.text.contains(&format!("is running on: {}", lab::name(*n))))
    }

    /// The DC, according to a query on host `asked`.
    pub(crate) fn dc(&self, asked: usize) -> Option<usize> {
        let output = self.lab.sh(asked, "crmadmin -D").ok()?;
        (1..=3).find(|n| output.text.contains(&lab::name(*n)))
    }

    /// Powers a host on, adding the key and second network if the scenario needs them.
    pub(crate) fn power_on(&mut self, n: usize) -> io::Result<()> {
        if self.uses_knet { knet::power_on(self, n, &knet::KEY) } else { self.lab.power_on(n) }
    }

    pub(crate) fn node_id(&self, n: usize) -> u32 {
        if self.uses_knet { n as u32 } else { self.lab.host(n).node_id() }
    }

    /// Starts `quorate-member`, and waits until it receives requests.
    pub(crate) fn start_member(&mut self, n: usize) -> io::Result<()> {
        self.lab.start(n, &["quorate", "cluster", "member"], "/var/log/member.log")?;
        let line = r"corosync-cpgtool | sed -n '/^quorate-setup/,/^\S/p'";
        let step = self.step("  quorate-member joins its group", n, line);
        step.has(&[&lab::address(n).to_string()]).eventually().check();
        Ok(())
    }

    /// Waits until a TCP port of a host is open.
    pub(crate) fn await_port(&mut self, program: &str, n: usize, port: u16) {
        self.step(&format!("  {program} listens"), n, &wait::listens(port)).eventually().check();
    }

    /// Powers on every host that is off and starts its daemons. Then waits for three online nodes.
    pub(crate) fn start_all(&mut self) -> io::Result<()> {
        for n in 1..=3 {
            if self.lab.host(n).pid().is_none() {
                self.power_on(n)?;
                self.lab.start_cluster(n)?;
            }
        }
        self.step("three nodes are online", 1, "crm_mon -1")
            .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]", "partition with quorum"])
            .eventually()
            .check();
        Ok(())
    }
}

impl Step<'_> {
    /// Each pattern must occur within some line of the output; `*` stands for anything.
    pub(crate) fn has(mut self, patterns: &[&str]) -> Self {
        self.has.extend(patterns.iter().map(|p| (*p).to_owned()));
        self
    }

    /// Patterns that no line may match.
    pub(crate) fn lacks(mut self, patterns: &[&str]) -> Self {
        self.lacks.extend(patterns.iter().map(|p| (*p).to_owned()));
        self
    }

    /// Repeats the command until its result is the expected one. It must only read: a repeated
    /// change would hide its first failure.
    pub(crate) fn eventually(mut self) -> Self {
        self.deadline = self.runner.deadline;
        self
    }

    /// Like [`eventually`](Self::eventually), with a [limit](Runner::time_limit) in seconds.
    pub(crate) fn promptly(mut self, seconds: u64) -> Self {
        self.time_limit = Some(Duration::from_secs(seconds));
        self.eventually()
    }

    pub(crate) fn takes(mut self, seconds: u64) -> Self {
        self.duration = seconds;
        self
    }

    /// The exit status must not be 0.
    pub(crate) fn fails(mut self) -> Self {
        self.status = Status::Fails;
        self
    }

    /// The exit status does not matter.
    pub(crate) fn any_status(mut self) -> Self {
        self.status = Status::Any;
        self
    }

    /// Runs the step and returns the output of its last attempt.
    pub(crate) fn check(self) -> String {
        let begun = Instant::now();
        let limit = (self.duration + 2 * wait::DEADLINE).to_string();
        let words = ["timeout", &limit, "/bin/sh", "-c", &self.line];
        loop {
            let output =
                self.runner.lab.run(self.host, &words).unwrap_or_else(|error| CommandOutput {
                    status: 255,
                    text: format!("the command could not be run: {error}"),
                });
            let problem = self.problem(&output);
            if problem.is_none() || begun.elapsed().as_secs() >= self.deadline {
                let result = match problem {
                    None => Ok(()),
                    Some(problem) => Err(format!(
                        "{}# {}   (status {})\n{problem}{}",
                        lab::name(self.host),
                        self.line,
                        output.status,
                        tail(&output.text, 25)
                    )),
                };
                self.runner.verdict(&self.name, result);
                if let Some(limit) = self.time_limit {
                    self.runner.time_limit(&self.name, begun.elapsed(), limit);
                }
                return output.text;
            }
            // Each attempt starts processes: poll less often in a long wait.
            std::thread::sleep(
                (begun.elapsed() / 8).clamp(Duration::from_millis(100), Duration::from_secs(1)),
            );
        }
    }

    /// Describes how the output differs from what the step expects; `None` if it does not.
    fn problem(&self, output: &CommandOutput) -> Option<String> {
        let mut text = String::new();
        let translate = |pattern: &String| self.runner.lab.translate(self.host, pattern);
        for pattern in self.has.iter().map(translate) {
            if !output.text.lines().any(|line| matches(line, &pattern)) {
                text.push_str(&format!("missing from the output: {pattern}\n"));
            }
        }
        for pattern in self.lacks.iter().map(translate) {
            if output.text.lines().any(|line| matches(line, &pattern)) {
                text.push_str(&format!("unexpected output: {pattern}\n"));
            }
        }
        match self.status {
            Status::Ok if output.status != 0 => text.push_str("expected the command to succeed\n"),
            Status::Fails if output.status == 0 => text.push_str("expected the command to fail\n"),
            _ => {}
        }
        (!text.is_empty()).then_some(text)
    }
}

fn tail(text: &str, n: usize) -> String {
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(n)..].join("\n")
}

/// Whether `pattern` is somewhere in `line`; `*` in it stands for anything.
pub(crate) fn matches(line: &str, pattern: &str) -> bool {
    let mut rest = line;
    for part in pattern.split('*') {
        match rest.find(part) {
            Some(at) => rest = &rest[at + part.len()..],
            None => return false,
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::{NEEDS, PARTLY_SKIPPED, SCENARIOS, matches};

    #[test]
    fn requirements_name_existing_scenarios() {
        for name in NEEDS.iter().map(|(name, _)| name).chain(PARTLY_SKIPPED) {
            assert!(SCENARIOS.iter().any(|(known, ..)| known == name), "{name}");
        }
    }

    #[test]
    fn stars_stand_for_anything() {
        assert!(matches(
            "  * ClusterIP\t(ocf:heartbeat:IPaddr2):\t Started n1",
            "ClusterIP*Started n1"
        ));
        assert!(!matches("ClusterIP (x): Stopped", "ClusterIP*Started"));
        assert!(matches("abc", "b"));
        assert!(!matches("started x", "x*started"));
    }
}
