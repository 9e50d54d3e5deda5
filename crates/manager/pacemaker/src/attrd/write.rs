//! The writer's part: stores attributes in the CIB and erases those of lost nodes.
//!
//! Source: `spec/pacemaker-cluster.md` §13.6.

use std::time::Duration;

use base::Now;
use base::log::Priority;

use crate::alerts::Event;

use super::core::{Attrd, Lost, Output, WRITE_RETRY};
use super::update::{Entry, modification, transaction};
use super::values::sanitize_id;

/// How long a lost manager has to rejoin before its node's attributes are erased.
const REJOIN_GRACE: Duration = Duration::from_secs(2);

impl Attrd {
    /// Writes all changed attributes; with `force`, also the unchanged and the dampened ones.
    pub(super) fn write_all(&mut self, force: bool) {
        let names: Vec<String> = self
            .attributes
            .values()
            .filter(|attribute| force || attribute.changed || attribute.unknown_peer)
            .map(|attribute| attribute.name.clone())
            .collect();
        for name in names {
            self.write(&name, force);
        }
    }

    /// Writes the attributes that waited for a node's id.
    pub(super) fn write_awaiting_node_id(&mut self) {
        let names: Vec<String> = self
            .attributes
            .values()
            .filter(|attribute| attribute.unknown_peer)
            .map(|attribute| attribute.name.clone())
            .collect();
        for name in names {
            self.write(&name, false);
        }
    }

    /// Writes one attribute unless it is private, already in flight, or dampened. `ignore_delay`
    /// overrides the dampening.
    pub(super) fn write(&mut self, name: &str, ignore_delay: bool) {
        let Some(attribute) = self.attributes.get(name) else { return };
        if self.stand_alone || attribute.is_private || attribute.in_flight.is_some() {
            return;
        }
        if attribute.timer.is_some() && !ignore_delay {
            return;
        }
        let mut entries = Vec::new();
        let mut unknown_peer = false;
        let mut written = Vec::new();
        for (key, value) in &attribute.values {
            let Some(uuid) = self.uuid_of(value) else {
                unknown_peer = true;
                continue;
            };
            let set = attribute.set.clone().unwrap_or_else(|| format!("status-{uuid}"));
            let id =
                attribute.key.clone().unwrap_or_else(|| format!("{}-{name}", sanitize_id(&set)));
            written.push(key.clone());
            entries.push(Entry {
                node: uuid,
                kind: attribute.kind,
                set,
                id,
                name: name.to_owned(),
                value: value.current.clone(),
            });
        }
        let tag = self.next_tag;
        let user = attribute.user.clone();
        if !written.is_empty() {
            self.send_alerts(name, &written);
        }
        let Some(attribute) = self.attributes.get_mut(name) else { return };
        attribute.unknown_peer = unknown_peer;
        attribute.changed = false;
        attribute.force_write = false;
        attribute.timer = None;
        if written.is_empty() {
            return;
        }
        attribute.in_flight = Some(tag);
        for key in &written {
            if let Some(value) = attribute.values.get_mut(key) {
                value.requested = value.current.clone();
            }
        }
        self.next_tag += 1;
        let has_transactions = self.election.feature_set().has_transactions();
        let update = if has_transactions { transaction(&entries) } else { modification(&entries) };
        let text = format!("Sent CIB request {tag} with {} values for {name}", written.len());
        self.log(Priority::Info, text);
        self.outputs.push_back(Output::Write { tag, user, update });
    }

    /// Raises alerts for the values that are being written.
    fn send_alerts(&mut self, name: &str, written: &[String]) {
        let Some(attribute) = self.attributes.get(name).filter(|_| !self.alerts.is_empty()) else {
            return;
        };
        let mut calls = Vec::new();
        for value in written.iter().filter_map(|key| attribute.values.get(key)) {
            let Some(id) = self.uuid_of(value) else { continue };
            calls.extend(self.alerts.calls(&Event::Attribute {
                node: &value.host,
                id: &id,
                name,
                value: value.current.as_deref().unwrap_or(""),
            }));
        }
        self.outputs.extend(calls.into_iter().map(Output::Alert));
    }

    pub(super) fn on_written(&mut self, now: Now, tag: u64, rc: i32) {
        let Some(attribute) =
            self.attributes.values_mut().find(|attribute| attribute.in_flight == Some(tag))
        else {
            return;
        };
        attribute.in_flight = None;
        let name = attribute.name.clone();
        if rc != 0 {
            attribute.changed = true;
        }
        let again = attribute.changed;
        let dampening = attribute.dampening;
        if rc != 0 {
            let text = format!(
                "CIB update {tag} for attribute {name} failed: {}; the attribute writer will retry",
                cib::ResultCode::from_wire(rc)
            );
            self.log(Priority::Warning, text);
        }
        if again && self.is_writer() {
            if rc == 0 {
                self.write(&name, false);
            } else if let Some(attribute) = self.attributes.get_mut(&name) {
                let wait = if dampening.is_zero() { WRITE_RETRY } else { dampening };
                attribute.timer = Some(now.mono + wait);
            }
        }
    }

    /// Rewrites the deleted attributes of a node that is still active. A new DC cannot distinguish
    /// a lost node from a crashed controller, and in the latter case the attributes are still
    /// valid.
    pub(super) fn on_erased(&mut self, node: &str) {
        let leaving = |host: &str| {
            self.attributes
                .get("shutdown")
                .and_then(|attribute| attribute.value(host))
                .is_some_and(|value| !value.is_empty() && value != "0")
        };
        let host = self.peers.iter().find(|peer| peer.uuid() == node && peer.is_active());
        let Some(host) = host.and_then(|peer| peer.name.clone()) else { return };
        if leaving(&host) || !self.is_writer() {
            return;
        }
        let mut names = Vec::new();
        for attribute in self.attributes.values_mut() {
            if !attribute.is_private && attribute.value(&host).is_some() {
                attribute.changed = true;
                names.push(attribute.name.clone());
            }
        }
        for name in names {
            self.write(&name, true);
        }
    }

    /// Schedules the erasure of lost nodes' attributes, if the feature set makes that the writer's
    /// job. The delay lets a respawned manager restore its attributes from the CIB.
    pub(super) fn erase_lost(&mut self, now: Now) {
        if self.election.feature_set().has_attributes_erased_by_writer() {
            for lost in self.lost.values_mut() {
                lost.until.get_or_insert(now.mono + REJOIN_GRACE);
            }
        }
    }

    /// Erases the attributes of nodes that did not rejoin in time.
    pub(super) fn erase_due(&mut self, now: Now) {
        let is_late = |lost: &mut Lost| lost.until.is_some_and(|until| until <= now.mono);
        let late = self.lost.extract_if(.., |_, lost| is_late(lost));
        let late: Vec<String> = late.map(|(_, lost)| lost.name).collect();
        if self.is_writer() {
            self.outputs.extend(late.into_iter().map(|node| Output::Erase { node }));
        }
    }

    /// Marks the attributes with a write in flight as changed, since no reply will arrive.
    pub(super) fn on_cib_lost(&mut self) {
        for attribute in self.attributes.values_mut() {
            if attribute.in_flight.take().is_some() {
                attribute.changed = true;
            }
        }
    }
}
