//! Finds the local devices that can perform an action on a target. This may run their agents.
//!
//! Source: `spec/pacemaker-cluster.md` §15.5, `spec/remote-and-fencing.md` §10.2.

use std::collections::BTreeSet;

use agents::Outcome;
use agents::exit_status::ExecStatus;
use base::Now;
use xml::Element;

use super::super::core::{Core, ReplyTo};
use super::super::device::Capability;
use super::super::query::{self, TargetRelation};
use super::super::wire::why;
use super::super::wire::{self, options};
use super::Purpose;

/// A search for capable devices that is in progress.
#[derive(Clone, Debug)]
pub(in crate::fenced) struct Search {
    target: Option<String>,
    action: String,
    /// Whether this node is the target, and may fence itself.
    relation: TargetRelation,
    /// Devices whose check has not finished.
    open: BTreeSet<String>,
    found: Vec<String>,
    /// Why a device that may cover the target cannot be used.
    obstacle: Option<Outcome>,
    purpose: SearchPurpose,
}

#[derive(Clone, Debug)]
pub(super) enum SearchPurpose {
    /// To answer a query.
    Answer(ReplyTo, Element),
    /// To perform the action with one of the devices.
    Do(ReplyTo, Element),
}

impl Core {
    pub(in crate::fenced) fn on_query(&mut self, now: Now, to: &ReplyTo, request: &Element) {
        let data = wire::with_attr(request, "st_device_action");
        let get = |name: &str| {
            data.and_then(|data| data.get(name))
                .or_else(|| request.get(name))
                .filter(|value| !value.is_empty())
                .map(str::to_owned)
        };
        let action = get("st_device_action").unwrap_or_else(|| "off".into());
        let purpose = SearchPurpose::Answer(to.clone(), request.clone());
        self.search(now, get("st_target"), &action, purpose);
    }

    pub(super) fn search(
        &mut self,
        now: Now,
        target: Option<String>,
        action: &str,
        purpose: SearchPurpose,
    ) {
        self.last_search += 1;
        let number = self.last_search;
        let relation = match &target {
            Some(target) if target.eq_ignore_ascii_case(&self.own) => {
                // The originator has already checked whether self-fencing is allowed.
                let allowed = match &purpose {
                    SearchPurpose::Do(..) => true,
                    SearchPurpose::Answer(_, request) => {
                        wire::number(request, "st_callopt") & options::ALLOW_SELF != 0
                    }
                };
                if allowed { TargetRelation::SelfAllowed } else { TargetRelation::SelfForbidden }
            }
            _ => TargetRelation::Other,
        };
        let open = self.devices.keys().cloned().collect();
        let (action, found) = (action.to_owned(), Vec::new());
        let search = Search { target, action, relation, open, found, obstacle: None, purpose };
        self.searches.insert(number, search);
        // A missing agent may have been installed since the last retry.
        for (agent, error) in self.metadata_errors.clone() {
            if error.status == ExecStatus::NotInstalled {
                self.read_metadata(&agent);
            }
        }
        let ids: Vec<String> = self.devices.keys().cloned().collect();
        for id in ids {
            self.check_device(now, number, &id);
        }
        self.finish_search(now, number);
    }

    /// Checks one device, running its agent if necessary.
    pub(super) fn check_device(&mut self, now: Now, number: u64, id: &str) {
        let Some(search) = self.searches.get(&number) else { return };
        let Some(device) = self.devices.get(id) else {
            return self.search_answered(now, number, id, false);
        };
        if device.capabilities.is_none() && self.reading_metadata.contains(&device.agent) {
            // `resume_searches` repeats the check when the metadata has been read.
            return;
        }
        let target = search.target.clone();
        let capabilities = device.capabilities.unwrap_or_default();
        if target.is_some() && !query::is_any_allowed(capabilities, &search.action, search.relation)
        {
            // Omit devices that may not act from this node.
            return self.search_answered(now, number, id, false);
        }
        if let Some(error) = self.metadata_errors.get(&device.agent).cloned()
            && target.as_ref().is_some_and(|node| device.covers(now.mono, node) != Capability::No)
        {
            self.record_obstacle(number, id, &error);
            return self.search_answered(now, number, id, false);
        }
        let action = match device.can(now.mono, target.as_deref(), &search.action) {
            Capability::Yes => return self.search_answered(now, number, id, true),
            Capability::No => return self.search_answered(now, number, id, false),
            Capability::AskList => "list",
            Capability::AskStatus => "status",
        };
        let target = target.filter(|_| action == "status");
        let id = id.to_owned();
        // The default timeout, and no delay.
        self.enqueue(now, &id, action, target, Purpose::Check { search: number }, 0, -1);
    }

    /// Repeats the checks that were waiting for an agent's metadata.
    pub(in crate::fenced) fn resume_searches(&mut self, now: Now) {
        let open: Vec<(u64, Vec<String>)> = self
            .searches
            .iter()
            .map(|(number, search)| (*number, search.open.iter().cloned().collect()))
            .collect();
        for (number, ids) in open {
            for id in ids {
                let asked = self.jobs.values().any(|job| {
                    job.device == id
                        && matches!(job.purpose, Purpose::Check { search } if search == number)
                });
                if !asked {
                    self.check_device(now, number, &id);
                }
            }
        }
    }

    /// Records why the device `id` is unusable, to report it if no other device is found.
    pub(super) fn record_obstacle(&mut self, number: u64, id: &str, error: &Outcome) {
        let Some(search) = self.searches.get_mut(&number) else { return };
        let status = match error.status {
            ExecStatus::NotInstalled => ExecStatus::NotInstalled,
            _ => ExecStatus::NoFenceDevice,
        };
        let reason = format!("{id} on {}: {}", self.own, why(error));
        search.obstacle.get_or_insert(Outcome::new(1, status).with_reason(reason));
    }

    /// Records whether the device `id` is capable, and finishes the search if it was the last.
    pub(super) fn search_answered(&mut self, now: Now, number: u64, id: &str, can: bool) {
        let Some(search) = self.searches.get_mut(&number) else { return };
        if search.open.remove(id) && can {
            search.found.push(id.to_owned());
        }
        self.finish_search(now, number);
    }

    fn finish_search(&mut self, now: Now, number: u64) {
        if self.searches.get(&number).is_none_or(|search| !search.open.is_empty()) {
            return;
        }
        let Some(search) = self.searches.remove(&number) else { return };
        let mut found = search.found;
        let priority = |id: &String| self.devices.get(id).map_or(0, |device| device.priority);
        found.sort_by_key(|id| (std::cmp::Reverse(priority(id)), id.clone()));
        match search.purpose {
            SearchPurpose::Answer(to, request) => {
                let mut list = Element::new("stonith_query_capable_device_cb");
                if let Some(target) = &search.target {
                    list.set("st_target", target.as_str());
                }
                list.set("st-available-devices", found.len().to_string());
                if let Some(obstacle) = &search.obstacle {
                    query::put_obstacle(&mut list, obstacle);
                }
                for device in found.iter().filter_map(|id| self.devices.get(id)) {
                    let target = search.target.as_deref();
                    let asked =
                        target.map(|target| (search.action.as_str(), target, search.relation));
                    let mut element =
                        query::describe(device, asked, self.disk_delay(device, target));
                    if search.target.is_none() {
                        element.push(crate::execd::wire::params_to(&device.params));
                    }
                    list.push(element);
                }
                self.answer(&to, &request, &wire::done(), Some(list));
            }
            SearchPurpose::Do(to, request) => {
                let target = search.target.unwrap_or_default();
                self.execute_with(now, to, &request, &target, &search.action, found.into());
            }
        }
    }
}
