//! Simulated resource agents, which track the resources that run on a host.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use agents::builtin::HEALTH_CHECK;
use agents::class::Class;
use agents::exit_status::{ExecStatus, ocf};
use agents::{Call, Outcome, systemd};
use base::Time;

use super::document::{CLONED, SCORES};
use super::steps::Steps;

/// The agents reject this parameter if it is `true`.
pub(crate) const INVALID: &str = "invalid";
/// Likewise, for a change on trial.
pub(crate) const BROKEN: &str = "broken";

/// A fault injected into an action.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum AgentFault {
    /// It fails and changes nothing.
    Fails,
    /// It succeeds after this delay.
    Slow(Duration),
    /// It runs until it is killed.
    Hangs,
}

/// The middle of an administrator's command on a unit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Gap {
    /// `systemctl restart`.
    Restart,
    /// Between `systemctl stop` and `start`. A monitor that meets it turns it into a crash.
    Stop,
    /// systemd does not answer, as during its update.
    Silence,
}

/// What runs on a host.
#[derive(Debug, Default)]
pub(crate) struct Running {
    resources: BTreeSet<String>,
    /// Whether the instance of the clone is promoted.
    is_promoted: bool,
    /// The resources that have crashed, and on which only their recurring monitor has run since.
    crashed: BTreeSet<String>,
    /// The unit of each health check. A check has no process, and the cluster does not probe it.
    /// So one that a dead engine has left counts only until its unit is stopped.
    checks: BTreeMap<String, String>,
    /// The units that were started by hand. The cluster is not to blame for them, so they are not
    /// among `resources`. The value says whether a monitor has found the unit.
    copies: BTreeMap<String, bool>,
    /// A unit stays among `resources` during its gap.
    pub(crate) gaps: BTreeMap<String, Gap>,
    pub(crate) steps: Steps,
    /// The resources whose changes the executor has asked for.
    watched: BTreeSet<String>,
    /// How often each resource was stopped while it ran.
    stops: BTreeMap<String, u32>,
    /// Action and resource of each call since the last `take_actions`. Monitors, metadata,
    /// notifications and failed calls are omitted.
    actions: Vec<(String, String)>,
    /// By resource and action.
    faults: BTreeMap<(String, String), AgentFault>,
    /// The last failure of each resource and action.
    failures: BTreeMap<(String, String), Time>,
    /// When each unit was last started.
    started: BTreeMap<String, Time>,
}

fn is_recurring(call: &Call) -> bool {
    call.params.get("CRM_meta_interval").is_some_and(|interval| interval != "0")
}

impl Running {
    pub(crate) fn resources(&self) -> &BTreeSet<String> {
        &self.resources
    }

    pub(crate) fn is_promoted(&self) -> bool {
        self.is_promoted && self.resources.contains(CLONED)
    }

    pub(crate) fn crashed(&self) -> &BTreeSet<String> {
        &self.crashed
    }

    /// How often a resource that ran was stopped.
    #[cfg(test)]
    pub(crate) fn stops(&self, resource: &str) -> u32 {
        self.stops.get(resource).copied().unwrap_or(0)
    }

    /// Takes the actions performed since the last call.
    pub(crate) fn take_actions(&mut self) -> Vec<(String, String)> {
        std::mem::take(&mut self.actions)
    }

    /// Crashes a resource. Returns false if it was not running.
    pub(crate) fn kill(&mut self, resource: &str) -> bool {
        self.gaps.remove(resource);
        self.crashed.extend(self.resources.get(resource).cloned());
        self.resources.remove(resource)
    }

    /// Starts a unit by hand. Returns false if it was running.
    pub(crate) fn start_copy(&mut self, resource: &str) -> bool {
        !self.resources.contains(resource)
            && !self.has_copy(resource)
            && self.copies.insert(resource.to_owned(), false).is_none()
    }

    pub(crate) fn has_copy(&self, resource: &str) -> bool {
        self.copies.contains_key(resource)
    }

    /// Makes a copy the cluster's own, if a monitor has found it.
    pub(crate) fn adopt_copy(&mut self, resource: &str) -> bool {
        let is_found = self.copies.get(resource) == Some(&true);
        if is_found {
            self.crashed.remove(resource);
            self.start(resource);
        }
        is_found
    }

    pub(crate) fn set_watched(&mut self, resource: String, is_watched: bool) {
        _ = if is_watched { self.watched.insert(resource) } else { self.watched.remove(&resource) };
    }

    pub(crate) fn is_watched(&self, resource: &str) -> bool {
        self.watched.contains(resource)
    }

    /// Sets or clears the fault for an action of a resource.
    pub(crate) fn set_fault(&mut self, resource: &str, action: &str, fault: Option<AgentFault>) {
        let key = (resource.to_owned(), action.to_owned());
        match fault {
            Some(fault) => self.faults.insert(key, fault),
            None => self.faults.remove(&key),
        };
    }

    /// Whether any fault is set.
    pub(crate) fn has_faults(&self) -> bool {
        !self.faults.is_empty()
    }

    /// The resource, the action and the fault of each fault that is set.
    pub(crate) fn faults(&self) -> impl Iterator<Item = (&str, &str, AgentFault)> {
        self.faults.iter().map(|((resource, action), fault)| (&**resource, &**action, *fault))
    }

    /// The resource, the action and the last time of each kind of failure since the boot.
    pub(crate) fn failures(&self) -> impl Iterator<Item = (&str, &str, Time)> {
        self.failures.iter().map(|((resource, action), at)| (&**resource, &**action, *at))
    }

    /// Remembers a result if it is a failure.
    pub(crate) fn note_result(&mut self, now: Time, call: &Call, outcome: &Outcome) {
        let is_probe = call.action == "monitor" && !is_recurring(call);
        let is_good = matches!(outcome.rc, ocf::OK | ocf::RUNNING_PROMOTED)
            || outcome.rc == ocf::NOT_RUNNING && (is_probe || call.action == systemd::FIND_COPY);
        if !is_good {
            self.failures.insert((call.resource.clone(), call.action.clone()), now);
        }
        if call.action == "start" && call.agent.class == Class::Systemd {
            self.started.insert(call.resource.clone(), now);
        }
        // "A unit that ends within two seconds has failed to start."
        let is_new = |at: &Time| now.since(*at) <= systemd::WATCH_TIME;
        if !is_good && self.started.get(&call.resource).is_some_and(is_new) {
            self.failures.insert((call.resource.clone(), "start".into()), now);
        }
    }

    /// The promotion score that the agent sets after a call, if it sets any.
    pub(crate) fn score(&self, call: &Call) -> Option<&'static str> {
        let sets =
            call.action != "notify" && call.params.get(SCORES).is_some_and(|it| it == "true");
        sets.then(|| match self.resources.contains(&call.resource) {
            true if self.is_promoted => "10",
            true => "5",
            false => "-INFINITY",
        })
    }

    /// Makes all actions work again.
    pub(crate) fn clear_faults(&mut self) {
        self.faults.clear();
    }

    /// The fault that applies to a call.
    pub(crate) fn fault(&self, call: &Call) -> Option<AgentFault> {
        // An empty map is the usual case and needs no key.
        if self.faults.is_empty() {
            return None;
        }
        self.faults.get(&(call.resource.clone(), call.action.clone())).copied()
    }

    /// Performs an action.
    pub(crate) fn act(&mut self, call: &Call) -> Outcome {
        match (self.gaps.get(&call.resource), call.action.as_str()) {
            (Some(Gap::Restart | Gap::Silence), "monitor" | systemd::FIND_COPY) => {
                return Outcome::new(ocf::UNKNOWN_ERROR, ExecStatus::Pending);
            }
            (Some(Gap::Stop), "monitor") => _ = self.kill(&call.resource),
            (Some(_), "start" | "stop") => _ = self.gaps.remove(&call.resource),
            _ => {}
        }
        if matches!(call.action.as_str(), systemd::WATCH | systemd::FIND_COPY) {
            // As for a unit that was found running, no drop-in marks the cluster's own copy.
            let runs = self.has_copy(&call.resource) || self.resources.contains(&call.resource);
            // Only a watch that a fault has prolonged sees the unit's end.
            let is_ok = runs || call.action == systemd::WATCH && self.fault(call).is_none();
            return Outcome::new(if is_ok { ocf::OK } else { ocf::NOT_RUNNING }, ExecStatus::Done);
        }
        if !is_recurring(call) {
            self.crashed.remove(&call.resource);
        }
        if self.fault(call) == Some(AgentFault::Fails) {
            return Outcome::new(ocf::UNKNOWN_ERROR, ExecStatus::Done);
        }
        if self.has_copy(&call.resource) && matches!(call.action.as_str(), "monitor" | "stop") {
            _ = match call.action == "stop" {
                true => self.copies.remove(&call.resource),
                false => self.copies.insert(call.resource.clone(), true),
            };
            return Outcome::new(ocf::OK, ExecStatus::Done);
        }
        // As in our own agents, an invalid parameter fails neither a stop nor a probe that finds
        // nothing.
        let is_checked = matches!(call.action.as_str(), "start" | "migrate_from")
            || matches!(call.action.as_str(), "monitor" | "promote" | "demote" | "migrate_to")
                && self.resources.contains(&call.resource);
        let is_set = |name| call.params.get(name).is_some_and(|it| it == "true");
        if is_checked && (is_set(INVALID) || is_set(BROKEN)) {
            return Outcome::new(ocf::NOT_CONFIGURED, ExecStatus::Done);
        }
        if !matches!(call.action.as_str(), "monitor" | "meta-data" | "notify") {
            self.actions.push((call.action.clone(), call.resource.clone()));
        }
        let rc = match call.action.as_str() {
            "start" | "migrate_from" => {
                self.start(&call.resource);
                let unit = call
                    .params
                    .get("CRM_meta_container")
                    .filter(|_| call.agent.kind == HEALTH_CHECK);
                self.checks.extend(unit.map(|unit| (call.resource.clone(), unit.clone())));
                ocf::OK
            }
            "stop" => {
                self.resources.retain(|id| self.checks.get(id) != Some(&call.resource));
                if self.resources.remove(&call.resource) {
                    *self.stops.entry(call.resource.clone()).or_default() += 1;
                }
                ocf::OK
            }
            "migrate_to" if self.resources.remove(&call.resource) => ocf::OK,
            "monitor" | "promote" | "demote" | "migrate_to"
                if !self.resources.contains(&call.resource) =>
            {
                ocf::NOT_RUNNING
            }
            "promote" | "demote" => {
                self.is_promoted = call.action == "promote";
                ocf::OK
            }
            "monitor" if call.resource == CLONED && self.is_promoted => ocf::RUNNING_PROMOTED,
            _ => ocf::OK,
        };
        Outcome::new(rc, ExecStatus::Done)
    }

    /// Applies the worst case for a killed agent: a start takes effect, a stop does not.
    pub(crate) fn killed(&mut self, call: &Call) {
        if matches!(call.action.as_str(), "start" | "migrate_from") {
            self.start(&call.resource);
        }
    }

    fn start(&mut self, resource: &str) {
        self.copies.remove(resource);
        if self.resources.insert(resource.to_owned()) && resource == CLONED {
            self.is_promoted = false;
        }
    }
}
