//! Scripted clusters, for regression tests.

use std::collections::BTreeMap;
use std::time::Duration;

use cib::Op;
use xml::Element;

use super::agents::Mood;
use super::clock::epoch_at;
use super::{Cluster, Fencing, Return};

/// A cluster with fencing. Hosts are indexed from 0 and named `n1`, `n2`, and so on.
pub struct Stage {
    cluster: Cluster,
}

impl Stage {
    /// Boots the hosts and waits until the cluster is healthy.
    ///
    /// # Errors
    /// The problems of a cluster that did not become healthy.
    pub fn new(seed: u64, hosts: usize, fencing: Fencing) -> Result<Stage, Vec<String>> {
        let talk = std::env::var_os("QUORATE_SIM_TALK").is_some();
        let mut cluster = Cluster::of(seed, hosts, Some(fencing), talk)
            .map_err(|error| vec![format!("the configuration is no XML: {error}")])?;
        for at in 0..hosts {
            cluster.boot(at);
        }
        let mut stage = Stage { cluster };
        match stage.settle() {
            wrong if wrong.is_empty() => Ok(stage),
            wrong => Err(wrong),
        }
    }

    pub fn run_for(&mut self, span: Duration) {
        self.cluster.run_for(span);
    }

    /// Runs until the cluster is healthy, for at most 15 minutes. Returns the remaining problems
    /// and all invariant violations.
    pub fn settle(&mut self) -> Vec<String> {
        let mut wrong = self.cluster.settle();
        wrong.splice(0..0, self.cluster.watch.take().iter().map(ToString::to_string));
        wrong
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
    pub fn reaches(&mut self, device: &str, works: bool) {
        for host in &mut self.cluster.hosts {
            if works {
                host.broken.remove(device);
            } else {
                host.broken.insert(device.to_owned());
            }
        }
    }

    /// Powers a host on manually.
    pub fn boot(&mut self, host: usize) {
        self.cluster.switch_on(host);
    }

    /// Partitions the network. Hosts with the same number can communicate.
    pub fn part(&mut self, sides: &[usize]) {
        self.cluster.part(sides);
    }

    /// What a host does when a device has switched it on again.
    pub fn returns(&mut self, host: usize, how: Return) {
        self.cluster.returns[host] = how;
    }

    /// `stonith_admin --reboot TARGET` on a host.
    pub fn reboot(&mut self, host: usize, target: usize) {
        self.cluster.ask_fencing(host, target, "reboot", false);
    }

    /// An action of a resource fails on a host from now on.
    pub fn breaks(&mut self, host: usize, resource: &str, action: &str) {
        self.cluster.hosts[host].running.set_mood(resource, action, Some(Mood::Fails));
    }

    /// Crashes a resource.
    pub fn kill(&mut self, host: usize, resource: &str) {
        self.cluster.hosts[host].running.kill(resource);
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
        self.cluster.watch.happened();
        self.cluster.administrate(0, op, section, data);
    }

    /// Takes the agent calls since the last call, as (host, action, resource).
    pub fn deeds(&mut self) -> Vec<(String, String, String)> {
        self.cluster.take_deeds()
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

    /// The wall clock of the hosts, seconds since 1970.
    pub fn epoch(&self) -> i64 {
        i64::try_from(epoch_at(self.cluster.now)).unwrap_or(i64::MAX)
    }

    /// How often a host was fenced.
    pub fn shots(&self, host: usize) -> u32 {
        self.cluster.watch.shots(host)
    }

    /// The number of scheduler runs.
    pub fn plans(&self) -> u32 {
        self.cluster.watch.plans_in_all()
    }
}
