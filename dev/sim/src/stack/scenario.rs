//! Scripted clusters, for regression tests.

use std::collections::BTreeMap;
use std::time::Duration;

use cib::Op;
use xml::Element;

use super::agents::AgentFault;
use super::{BootMode, Cluster, Fencing};

/// A cluster with fencing. Hosts are indexed from 0 and named `n1`, `n2`, and so on.
pub struct Scenario {
    cluster: Cluster,
}

impl Scenario {
    /// Boots the hosts and waits until the cluster is healthy.
    ///
    /// # Errors
    /// The problems of a cluster that did not become healthy.
    pub fn new(seed: u64, hosts: usize, fencing: Fencing) -> Result<Scenario, Vec<String>> {
        let verbose = std::env::var_os("QUORATE_SIM_TALK").is_some();
        let mut cluster = Cluster::of(seed, hosts, Some(fencing), false, verbose)
            .map_err(|error| vec![format!("the configuration is not valid XML: {error}")])?;
        for at in 0..hosts {
            cluster.boot(at);
        }
        let mut scenario = Scenario { cluster };
        match scenario.settle() {
            problems if problems.is_empty() => Ok(scenario),
            problems => Err(problems),
        }
    }

    pub fn run_for(&mut self, span: Duration) {
        self.cluster.run_for(span);
    }

    /// Runs until the cluster is healthy, for at most 15 minutes. Returns the remaining problems
    /// and all invariant violations.
    pub fn settle(&mut self) -> Vec<String> {
        let mut problems = self.cluster.settle();
        problems.splice(0..0, self.cluster.invariants.take().iter().map(ToString::to_string));
        problems
    }

    /// The index of the DC.
    pub fn dc(&mut self) -> Option<usize> {
        self.cluster.dc()
    }

    /// Simulates a power failure.
    pub fn crash(&mut self, host: usize) {
        self.cluster.crash(host);
    }

    /// Sets whether the hosts can reach a device.
    pub fn set_reachable(&mut self, device: &str, works: bool) {
        for host in &mut self.cluster.hosts {
            if works {
                host.unreachable_devices.remove(device);
            } else {
                host.unreachable_devices.insert(device.to_owned());
            }
        }
    }

    /// Powers a host on manually.
    pub fn boot(&mut self, host: usize) {
        self.cluster.switch_on(host);
    }

    /// Partitions the network. Hosts with the same number can communicate.
    pub fn split_network(&mut self, sides: &[usize]) {
        self.cluster.split_network(sides);
    }

    /// Sets what a host does when a fence device powers it on again.
    pub fn boot_mode(&mut self, host: usize, how: BootMode) {
        self.cluster.boot_mode[host] = how;
    }

    /// `stonith_admin --reboot TARGET` on a host.
    pub fn reboot(&mut self, host: usize, target: usize) {
        self.cluster.ask_fencing(host, target, "reboot", false);
    }

    /// Makes an action of a resource fail on a host from now on.
    pub fn fail_action(&mut self, host: usize, resource: &str, action: &str) {
        self.cluster.hosts[host].running.set_fault(resource, action, Some(AgentFault::Fails));
    }

    /// Makes an action of a resource take this long on all hosts from now on.
    pub fn delay_action(&mut self, resource: &str, action: &str, span: Duration) {
        for host in &mut self.cluster.hosts {
            host.running.set_fault(resource, action, Some(AgentFault::Slow(span)));
        }
    }

    /// Crashes a resource.
    pub fn kill(&mut self, host: usize, resource: &str) {
        self.cluster.hosts[host].running.kill(resource);
    }

    /// Steps a host's wall clock.
    pub fn step_clock(&mut self, host: usize, seconds: i64) {
        self.cluster.hosts[host].clock.step(seconds);
    }

    /// `crm_resource --refresh` of a resource on a host.
    pub fn refresh(&mut self, host: usize, resource: &str) {
        self.cluster.refresh(host, resource);
    }

    /// Where a resource runs.
    pub fn places(&self, resource: &str) -> Vec<usize> {
        let hosts = self.cluster.hosts.iter().enumerate();
        hosts.filter(|(_, h)| h.running.resources().contains(resource)).map(|(at, _)| at).collect()
    }

    /// The DC's copy of the CIB.
    pub fn document(&mut self) -> Option<Element> {
        let dc = self.cluster.dc()?;
        self.cluster.hosts[dc].document().cloned()
    }

    /// An administrator changes a section of the configuration.
    pub fn configure(&mut self, op: Op, section: &str, data: Element) {
        self.cluster.invariants.on_external_event();
        self.cluster.administrate(0, op, section, data);
    }

    /// Returns and clears the recorded resource agent actions, as (host, action, resource).
    pub fn actions(&mut self) -> Vec<(String, String, String)> {
        self.cluster.take_actions()
    }

    /// Resets a host so quickly that the membership does not change.
    pub fn reset(&mut self, host: usize) {
        self.cluster.reset(host);
    }

    /// `attrd_updater -n NAME -U VALUE` on a host.
    pub fn set_attribute(&mut self, host: usize, name: &str, value: &str) {
        self.cluster.set_attribute(host, name, value);
    }

    /// A transient attribute's values in a host's CIB, by node.
    pub fn attribute(&self, host: usize, name: &str) -> BTreeMap<String, String> {
        self.cluster.attribute(host, name)
    }

    /// The wall clock of the first host, seconds since 1970.
    pub fn epoch(&self) -> i64 {
        self.cluster.hosts[0].clock.at(self.cluster.now).unix_seconds
    }

    /// How often a host was fenced.
    pub fn fencings(&self, host: usize) -> u32 {
        self.cluster.invariants.fencings(host)
    }

    /// The number of scheduler runs.
    pub fn plans(&self) -> u32 {
        self.cluster.invariants.total_plans()
    }
}
