//! A simulation run of a whole cluster: random faults and administrator actions, then recovery.

use std::time::Duration;

use pacemaker_client::cib::Op;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use xml::Element;

use super::agents::AgentFault;
use super::check::{Nodes, check};
use super::document::{FAR, Fencing, GUEST, REMOTE, VM, WITHIN};
use super::engine::Daemon;
use super::host::ADMIN;
use super::{BootMode, Cluster, admin};

/// The parameters of a run.
#[derive(Clone, Debug)]
pub struct StackConfig {
    pub seed: u64,
    pub nodes: usize,
    /// How many faults, 20 ms to 12 s apart.
    pub faults: usize,
    /// Adds fence devices and their faults.
    pub fencing: bool,
    /// Always adds a remote node and a guest node; otherwise the seed decides.
    pub remotes: bool,
    /// Whether to print what the daemons log.
    pub verbose: bool,
}

/// How a run ended.
#[derive(Clone, Debug)]
pub struct StackOutcome {
    /// Empty if the run passed.
    pub problems: Vec<String>,
    /// The number of events and their checksum. Both are equal for equal seeds.
    pub trace: (u64, u64),
    /// Virtual time that passed.
    pub lasted: Duration,
}

/// The time allowed for recovery. It is well below the election timeout (2 minutes) and the join
/// timeout (3 minutes), so recovery cannot rely on them.
const RECOVERY_TIME: Duration = Duration::from_secs(60);
/// With fencing, recovery must also outlast slow agents, retries and failure timeouts.
const RECOVERY_TIME_FENCING: Duration = Duration::from_secs(900);

/// Long enough for failures to expire (30 s) and the resulting transitions to finish.
const EXPIRY: Duration = Duration::from_secs(60);

/// The number of the change made after recovery. Changes during faults have lower numbers.
const OTHER_CHANGES: u64 = 1_000_000;

/// The resources that have a recurring monitor.
const MONITORED: [&str; 3] = ["a", "d", "e"];

impl Cluster {
    /// Sends an administrator's request to a host's CIB manager.
    pub(super) fn administrate(&mut self, at: usize, op: Op, section: &str, data: Element) {
        self.with_host(at, |host, env| admin::configure(host, env, ADMIN, op, section, data));
    }

    /// Adds a constraint with score 0, which affects no resource. Once the CIB manager acknowledges
    /// it, the invariant checker tracks it.
    fn change(&mut self, at: usize, number: u64) {
        self.log(format!("n{}: change {number}", at + 1));
        self.with_host(at, |host, env| admin::change(host, env, number));
    }

    /// Runs `stonith_admin --reboot`, `--fence` or, with `is_confirmed`, `--confirm` on host `at`.
    pub(super) fn ask_fencing(
        &mut self,
        at: usize,
        target: usize,
        action: &str,
        is_confirmed: bool,
    ) {
        let what = if is_confirmed { "--confirm" } else { action };
        self.log(format!("n{}: stonith_admin {what} n{}", at + 1, target + 1));
        self.invariants.on_external_event();
        let is_asked =
            self.with_host(at, |host, env| admin::fence(host, env, target, action, is_confirmed));
        if is_asked && is_confirmed {
            let partitions = self.partitions();
            self.invariants.confirmed(&partitions, at, target);
        } else if is_asked {
            self.invariants.allow_fencing(target);
        }
    }

    /// `attrd_updater` on host `at`. Returns false if its attribute manager is not running.
    pub(super) fn set_attribute(&mut self, at: usize, name: &str, value: &str) -> bool {
        self.with_host(at, |host, env| admin::set_attribute(host, env, name, value))
    }

    /// `crm_resource --refresh` of a Dummy resource, on one host and for that host.
    pub(super) fn refresh(&mut self, at: usize, resource: &str) {
        let node = format!("n{}", at + 1);
        self.log(format!("{node}: refresh of {resource}"));
        self.invariants.on_external_event();
        self.with_host(at, |host, env| admin::refresh(host, env, resource, &node, true));
    }

    /// Sets the standby attribute of `node` through the CIB manager of host `at`.
    pub(super) fn standby(&mut self, at: usize, node: usize, on: bool) {
        self.with_host(at, |host, env| admin::set_node_attribute(host, env, node, "standby", on));
    }

    /// Returns and clears the recorded resource agent actions, as (host, action, resource).
    pub(super) fn take_actions(&mut self) -> Vec<(String, String, String)> {
        let hosts = self.hosts.iter_mut().map(|host| (host.name.clone(), &mut host.running));
        let remotes = self.remotes.hosts.iter_mut();
        let remotes = remotes.map(|(name, remote)| (name.clone(), &mut remote.running));
        hosts
            .chain(remotes)
            .flat_map(|(name, running)| {
                let done = running.take_actions().into_iter();
                done.map(move |(action, resource)| (name.clone(), action, resource))
            })
            .collect()
    }

    /// Makes changes that concern no resource, and checks that none is restarted.
    fn change_other_things(&mut self) {
        self.take_actions();
        for number in 0..3 {
            let at = self.random.random_range(0..self.hosts.len());
            self.invariants.on_external_event();
            match number {
                0 => self.set_delay(at),
                1 => self.change(at, OTHER_CHANGES),
                _ => drop(self.set_attribute(at, "y", "1")),
            }
            self.run_for(Duration::from_secs(15));
        }
        for (host, action, resource) in self.take_actions() {
            self.invariants.on_needless_action(&host, &action, &resource);
        }
    }

    /// Changes `cluster-delay`, as an example of an option that affects no resource.
    fn set_delay(&mut self, at: usize) {
        let text = format!(
            "<cluster_property_set id='cib-bootstrap-options'><nvpair id='o-2' \
             name='cluster-delay' value='{}s'/></cluster_property_set>",
            self.random.random_range(30..90)
        );
        if let Ok(data) = xml::parse(&text) {
            self.log(format!("n{}: an administrator changes cluster-delay", at + 1));
            self.administrate(at, Op::Modify, "crm_config", data);
        }
    }

    fn kill_resource(&mut self, at: usize) {
        let resource = MONITORED[self.random.random_range(0..MONITORED.len())];
        if self.hosts[at].running.kill(resource) {
            self.log(format!("n{}: {resource} dies", at + 1));
        }
    }

    /// A step of a clock in either direction, in seconds: up to a minute or up to ten hours.
    fn random_step(&mut self) -> i64 {
        let most = if self.random.random_bool(0.5) { 60 } else { 36_000 };
        self.random.random_range(-most..=most)
    }

    /// Steps a host's clock, which is never set right again. A step only matters if something fails
    /// afterwards, so a resource often does.
    fn step_clock(&mut self, at: usize) {
        let seconds = self.random_step();
        self.log(format!("n{}: the clock steps by {seconds:+} s", at + 1));
        self.hosts[at].clock.step(seconds);
        if self.random.random_bool(0.5) {
            self.kill_resource(at);
        }
    }

    /// Injects a random fault or administrator action. `number` is its position in the run.
    fn fault(&mut self, number: u64) {
        let count = self.hosts.len();
        let pick = self.random.random_range(0..count);
        self.invariants.on_external_event();
        if self.has_fencing && self.random.random_bool(0.4) {
            return self.fault_of_fencing(pick, number);
        }
        match self.random.random_range(0..20) {
            0 | 1 => self.crash(pick),
            16 => self.reset(pick),
            18 | 19 => self.step_clock(pick),
            17 => {
                let resource = MONITORED[self.random.random_range(0..MONITORED.len())];
                self.refresh(pick, resource);
            }
            2 | 3 => (0..count).for_each(|at| self.switch_on(at)),
            4 => self.switch_on(pick),
            5..=7 => {
                let side: Vec<usize> =
                    (0..count).map(|_| usize::from(self.random.random_bool(0.4))).collect();
                self.split_network(&side);
            }
            8 | 9 => self.split_network(&vec![0; count]),
            10 => {
                let millis = self.random.random_range(100..8000);
                self.log(format!("n{} freezes for {millis} ms", pick + 1));
                self.freeze(pick, Duration::from_millis(millis));
            }
            11 => {
                let daemon_count = if self.has_fencing { 4 } else { 3 };
                let daemon = Daemon::ALL[self.random.random_range(0..daemon_count)];
                let is_up = self.hosts[pick].daemons.as_ref().is_some_and(|daemons| match daemon {
                    Daemon::Fenced => daemons.fenced.is_some(),
                    Daemon::Based => daemons.based.is_some(),
                    Daemon::Attrd => daemons.attrd.is_some(),
                    Daemon::Controld => daemons.controld.is_some(),
                });
                if is_up {
                    self.log(format!("n{}: {daemon:?} is killed", pick + 1).to_lowercase());
                    self.invariants.allow_fencing(pick);
                    if daemon == Daemon::Based {
                        let partitions = self.partitions();
                        self.invariants.status_lost(&partitions, pick);
                    }
                    if daemon == Daemon::Fenced {
                        let is_fencer_busy = self.hosts[pick].is_fencing();
                        self.invariants.agent_results_lost(pick, is_fencer_busy);
                        // Its agents keep running, while another peer repeats their actions.
                        let targets = self.hosts[pick].targets();
                        targets
                            .into_iter()
                            .for_each(|target| self.invariants.allow_fencing(target));
                    }
                    self.with_host(pick, |host, env| host.die(env, daemon));
                }
            }
            12 => self.kill_resource(pick),
            13 => {
                let value = self.random.random_range(0..1000).to_string();
                self.log(format!("n{}: attribute x = {value}", pick + 1));
                self.set_attribute(pick, "x", &value);
            }
            14 => {
                let node = self.random.random_range(0..count);
                let on = self.random.random_bool(0.5);
                self.log(format!(
                    "n{}: an administrator sets standby={on} for n{}",
                    pick + 1,
                    node + 1
                ));
                self.standby(pick, node, on);
            }
            _ => self.set_delay(pick),
        }
    }
}

impl Cluster {
    /// Injects a fault that involves or requires fencing.
    fn fault_of_fencing(&mut self, pick: usize, number: u64) {
        let count = self.hosts.len();
        let other = self.random.random_range(0..count);
        if self.has_remote && self.random.random_bool(0.2) {
            return self.fault_of_remote();
        }
        if self.has_guest && self.random.random_bool(0.2) {
            return self.fault_of_guest();
        }
        match self.random.random_range(0..16) {
            0 => self.ask_fencing(other, pick, "reboot", false),
            1 => self.ask_fencing(other, pick, "off", false),
            2 => self.confirm(other),
            // Losing the DC is the hardest case.
            3 | 4 => {
                if let Some(dc) = self.dc() {
                    self.crash(dc);
                }
            }
            5 => {
                if let Some(dc) = self.dc() {
                    self.ask_fencing(dc, dc, "reboot", false);
                }
            }
            6 | 7 => {
                let switches = self.switches();
                let switch = &switches[self.random.random_range(0..switches.len())];
                let everywhere = self.random.random_bool(0.3);
                self.log(format!(
                    "the fence device {switch} is unreachable{}",
                    if everywhere { String::new() } else { format!(" from n{}", pick + 1) }
                ));
                for (at, host) in self.hosts.iter_mut().enumerate() {
                    if everywhere || at == pick {
                        host.unreachable_devices.insert(switch.clone());
                    }
                }
            }
            8 => {
                self.log("all fence devices are reachable again");
                self.hosts.iter_mut().for_each(|host| host.unreachable_devices.clear());
            }
            9 | 10 => {
                let resource = ["a", "b", "c", "d", "e"][self.random.random_range(0..5)];
                let action = ["start", "stop", "stop"][self.random.random_range(0..3)];
                let fault = match self.random.random_range(0..3) {
                    0 => AgentFault::Hangs,
                    1 => AgentFault::Slow(Duration::from_secs(self.random.random_range(2..18))),
                    _ => AgentFault::Fails,
                };
                let effect = match fault {
                    AgentFault::Hangs => "hang".to_owned(),
                    AgentFault::Slow(delay) => format!("take {} s", delay.as_secs()),
                    AgentFault::Fails => "fail".to_owned(),
                };
                self.log(format!("n{}: {action} of {resource} will {effect}", pick + 1));
                self.hosts[pick].running.set_fault(resource, action, Some(fault));
            }
            11 => {
                // Vary the boot time, from manual start to almost immediate.
                self.boot_mode[pick] = match self.random.random_range(0..3) {
                    0 => BootMode::Manual,
                    1 => BootMode::After(Duration::from_millis(self.random.random_range(1..900))),
                    _ => BootMode::After(Duration::from_secs(self.random.random_range(5..60))),
                };
            }
            _ => self.change(pick, number),
        }
    }

    /// Injects a fault on the remote node.
    fn fault_of_remote(&mut self) {
        match self.random.random_range(0..5) {
            4 => {
                let seconds = self.random_step();
                self.log(format!("{REMOTE}: the clock steps by {seconds:+} s"));
                self.remotes.step_clock(REMOTE, seconds);
            }
            0 => {
                self.log(format!("{REMOTE} crashes"));
                self.remotes.power_off(self.now, REMOTE);
            }
            1 => {
                self.log(format!("{REMOTE} is powered on"));
                self.remotes.power_on(REMOTE);
            }
            2 => {
                self.log(format!("the connections to {REMOTE} break"));
                self.remotes.break_links(self.now, REMOTE);
            }
            _ => {
                if self.remotes.kill(REMOTE, FAR) {
                    self.log(format!("{REMOTE}: {FAR} dies"));
                }
            }
        }
    }

    /// Injects a fault on the guest node.
    fn fault_of_guest(&mut self) {
        match self.random.random_range(0..3) {
            0 => {
                if self.hosts.iter_mut().any(|host| host.running.kill(VM)) {
                    self.log(format!("{VM} dies"));
                }
            }
            1 => {
                self.log(format!("the connections to {GUEST} break"));
                self.remotes.break_links(self.now, GUEST);
            }
            _ => {
                if self.remotes.kill(GUEST, WITHIN) {
                    self.log(format!("{GUEST}: {WITHIN} dies"));
                }
            }
        }
    }

    /// An administrator confirms that a powered-off host is down.
    fn confirm(&mut self, by: usize) {
        let off = (0..self.hosts.len()).find(|at| self.hosts[*at].daemons.is_none());
        if let Some(target) = off.filter(|target| *target != by) {
            self.supplies[target] = [false; 2];
            self.last_switched[target] = self.now;
            self.agenda.retain(|(_, plan)| *plan != super::HostEvent::Boots(target));
            self.ask_fencing(by, target, "off", true);
        }
    }

    pub(super) fn dc(&mut self) -> Option<usize> {
        (0..self.hosts.len())
            .find(|at| self.hosts[*at].controld().is_some_and(|side| side.core.is_dc()))
    }

    /// The names of the power switches, which equal the ids of their fence devices.
    fn switches(&self) -> Vec<String> {
        self.devices.iter().map(|device| device.id.clone()).collect()
    }

    /// Clears all injected faults and powers all hosts on.
    fn clear_faults(&mut self) {
        self.log("all faults are cleared");
        self.split_network(&vec![0; self.hosts.len()]);
        self.remotes.power_on(REMOTE);
        for at in 0..self.hosts.len() {
            self.hosts[at].unreachable_devices.clear();
            self.hosts[at].running.clear_faults();
            if self.boot_mode[at] == BootMode::Manual {
                self.boot_mode[at] = BootMode::After(Duration::from_secs(5));
            }
            self.switch_on(at);
        }
    }

    pub(super) fn check(&mut self) -> Vec<String> {
        let Cluster { now, has_remote, has_guest, .. } = *self;
        check(&mut Nodes {
            hosts: &mut self.hosts,
            remotes: &self.remotes,
            now,
            has_remote,
            has_guest,
        })
    }

    /// Runs until the cluster is healthy or the time is up. Returns the remaining problems.
    pub(super) fn settle(&mut self) -> Vec<String> {
        if !self.has_fencing {
            self.run_for(RECOVERY_TIME);
            return self.check();
        }
        let end = self.now + RECOVERY_TIME_FENCING;
        let mut all_problems = Vec::new();
        loop {
            self.run_for(Duration::from_secs(15));
            // Restart hosts that an administrator or an off-only device left powered off.
            for at in 0..self.hosts.len() {
                self.switch_on(at);
            }
            self.remotes.power_on(REMOTE);
            for host in &mut self.hosts {
                all_problems.append(&mut host.errors);
            }
            let mut problems = self.check();
            problems.extend(
                self.hosts
                    .iter()
                    .filter(|host| host.is_fencing())
                    .map(|host| format!("{}: the fencer still has a pending operation", host.name)),
            );
            if problems.is_empty() || self.now >= end {
                all_problems.extend(problems);
                return all_problems;
            }
        }
    }
}

/// Performs one run.
pub fn run_stack(run_config: &StackConfig) -> StackOutcome {
    // The arbitrary constant separates these random numbers from the cluster's.
    let mut rng = StdRng::seed_from_u64(run_config.seed ^ 0x0066_656e_6365);
    let fencing = run_config.fencing.then(|| Fencing {
        has_remote: run_config.remotes || run_config.seed.is_multiple_of(3),
        has_guest: run_config.remotes || run_config.seed.is_multiple_of(4),
        ..Fencing::random(&mut rng, run_config.nodes)
    });
    let is_promotable = rng.random_bool(0.7);
    let Ok(mut cluster) =
        Cluster::of(run_config.seed, run_config.nodes, fencing, is_promotable, run_config.verbose)
    else {
        return StackOutcome {
            problems: vec!["the generated CIB is not valid XML; please report this bug".into()],
            trace: (0, 0),
            lasted: Duration::ZERO,
        };
    };
    for at in 0..run_config.nodes {
        cluster.boot(at);
        let pause = cluster.random.random_range(0..3000);
        cluster.run_for(Duration::from_millis(pause));
    }
    if cluster.random.random_bool(0.7) {
        cluster.run_for(Duration::from_secs(10));
    }
    for number in 0..run_config.faults {
        cluster.fault(number as u64);
        let pause = match cluster.random.random_range(0..4) {
            0 => cluster.random.random_range(20..300),
            1 | 2 => cluster.random.random_range(300..3000),
            _ => cluster.random.random_range(3000..12_000),
        };
        cluster.run_for(Duration::from_millis(pause));
    }
    cluster.clear_faults();
    // Recover first, since a request to a killed daemon would be lost.
    let mut problems = cluster.settle();
    for problems in &mut problems {
        problems.insert_str(0, "in the first check after the faults: ");
    }
    for node in 0..run_config.nodes {
        cluster.standby(0, node, false);
    }
    // Set an attribute on every host, and check below that all CIBs have the values.
    let mut wanted = Vec::new();
    for at in 0..run_config.nodes {
        let value = format!("last-{at}");
        if cluster.set_attribute(at, "x", &value) {
            wanted.push((at, format!("n{}", at + 1), value));
        }
    }
    let set = cluster.now;
    problems.append(&mut cluster.settle());
    // An agent that outlived its fencer may have cut the power only now.
    wanted.retain(|(at, ..)| cluster.last_switched[*at] <= set);
    for at in 0..run_config.nodes {
        let found = cluster.attribute(at, "x");
        for (_, node, value) in &wanted {
            if found.get(node) != Some(value) {
                let found = found.get(node).map_or("nothing", String::as_str);
                problems.push(format!(
                    "n{}: the CIB has {found} for attribute x of {node}; expected {value}",
                    at + 1
                ));
            }
        }
    }
    if problems.is_empty() {
        // Wait for failures to expire, since that may move resources.
        cluster.run_for(EXPIRY);
        cluster.change_other_things();
    }
    problems.append(&mut cluster.changes_missing());
    problems.append(&mut cluster.services.finish(cluster.now));
    let violations = cluster.invariants.take();
    problems.splice(0..0, violations.iter().map(ToString::to_string));
    if run_config.verbose
        && let Some(cib) = cluster.hosts[0].document()
    {
        println!("{}", cib.to_pretty());
    }
    StackOutcome {
        problems,
        trace: cluster.trace,
        lasted: cluster.now.since(base::Time::from_millis(1000)),
    }
}
