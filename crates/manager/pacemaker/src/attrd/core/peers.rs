//! Handles peer messages: elections, updates and synchronization.
//!
//! Source: `spec/pacemaker-cluster.md` §13.3–13.6.

use super::*;

/// Seconds since 1970.
fn unix_seconds(now: Now) -> u64 {
    u64::try_from(now.unix_seconds).unwrap_or(0)
}

impl Attrd {
    pub(super) fn on_peer_message(&mut self, now: Now, message: &Element) {
        let from = message.get("src").unwrap_or("").to_owned();
        if message.has("crm_task") {
            self.on_ballot(now, &from, message);
            return;
        }
        let call = message.get("call-id").and_then(|call| call.parse().ok());
        match message.get("task") {
            None | Some("update" | "update-both" | "update-delay") => {
                if message.is_leaf() {
                    // The first message from Pacemaker 3.0.3 may lack `attr_host`.
                    let is_protocol = message.get("attr_name") == Some(PROTOCOL_ATTRIBUTE);
                    if is_protocol && !message.has("attr_host") {
                        let message = message.clone().with("attr_host", from.as_str());
                        self.apply(now, &message, false);
                    } else {
                        self.apply(now, message, false);
                    }
                } else {
                    for op in message.children() {
                        let mut op = op.clone();
                        inherit(&mut op, message);
                        op.set("src", from.as_str());
                        self.apply(now, &op, false);
                    }
                }
            }
            Some("clear-failure") => self.clear_failure(now, message),
            Some("peer-remove") => {
                let host = message.get("attr_host").unwrap_or("").to_owned();
                self.forget_host(&host);
                if message.get("reap").is_none_or(|reap| is_true(Some(reap))) {
                    self.remotes.remove(&host.to_ascii_lowercase());
                    self.lost.remove(&host.to_ascii_lowercase());
                }
            }
            Some("sync") => self.send_all_values(Some(&from)),
            Some("sync-response") => self.on_sync_response(now, &from, message),
            Some("confirm") => {
                if let Some(call) = call {
                    self.confirmed(call, &from);
                }
                return;
            }
            // Accepted without a warning, and ignored.
            Some("flush") => {}
            Some(task) => {
                let text = format!(
                    "Ignoring unknown message {task:?} from {from}; that node may run a newer \
                     version"
                );
                self.log(base::log::Priority::Warning, text);
            }
        }
        let Some(call) = call else { return };
        if from.eq_ignore_ascii_case(&self.own_name) {
            self.confirmed(call, &from);
        } else if is_true(message.get("confirm")) {
            let answer = Element::new("attrd_confirmation")
                .with("src", self.own_name.as_str())
                .with("task", "confirm")
                .with("call-id", call.to_string());
            self.send(Some(&from), answer);
        }
    }

    /// Records that `node` has applied an update that a local client waits for.
    fn confirmed(&mut self, call: u32, node: &str) {
        if self.waiting.confirmed(call, node) {
            self.finish_call(call, ACCEPTED);
        }
    }

    /// Handles a vote or no-vote.
    pub(super) fn on_ballot(&mut self, now: Now, from: &str, message: &Element) {
        let before = self.election.phase();
        let outcome =
            self.election.count(now.mono, unix_seconds(now), self.age, &self.peers, message, true);
        self.send_votes(outcome);
        match self.election.phase() {
            Phase::Start => {
                self.writer = None;
                self.start_election(now);
            }
            Phase::Lost => {
                if self.writer.is_none() || before != Phase::Lost {
                    self.writer = Some(from.to_owned());
                }
            }
            Phase::InProgress => self.check_election(now),
            Phase::Won | Phase::Error => {}
        }
    }

    pub(super) fn send_votes(&mut self, outcome: Outcome) {
        if let Some(vote) = outcome.vote {
            self.outputs.push_back(Output::Send { to: None, xml: vote });
        }
        if let Some((to, no_vote)) = outcome.no_vote {
            self.outputs.push_back(Output::Send { to: Some(to), xml: no_vote });
        }
    }

    pub(super) fn start_election(&mut self, now: Now) {
        if self.shutting_down {
            return;
        }
        let outcome = self.election.vote(now.mono, unix_seconds(now), self.age, &self.peers);
        self.send_votes(outcome);
    }

    pub(super) fn check_election(&mut self, now: Now) {
        if self.election.check(&self.peers).won {
            self.won(now);
        }
    }

    pub(super) fn won(&mut self, now: Now) {
        self.writer = Some(self.own_name.clone());
        let text = "Recorded local node as attribute writer (was unset)".to_owned();
        self.log(base::log::Priority::Notice, text);
        self.send_all_values(None);
        self.write_all(false);
        self.erase_lost(now);
    }

    /// Sends all values of all attributes to one peer or to all.
    pub(super) fn send_all_values(&mut self, to: Option<&str>) {
        let mut sync = Element::new("attrd_peer_sync").with("task", "sync-response");
        for attribute in self.attributes.values() {
            for host in attribute.values.keys() {
                sync.push(sync_value_xml(attribute, host));
            }
        }
        self.send(to, sync);
    }

    pub(super) fn clear_failure(&mut self, now: Now, message: &Element) {
        let operation = message.get("attr_clear_operation").map(|operation| {
            let interval = message.get("attr_clear_interval").unwrap_or("0");
            (operation, base::interval::parse_ms(interval).unwrap_or(0))
        });
        let filter = FailureFilter::new(message.get("attr_resource"), operation);
        let names: Vec<String> =
            self.attributes.keys().filter(|name| filter.matches(name)).cloned().collect();
        for name in names {
            let mut update = message.clone().with("task", "update").with("attr_name", name);
            update.unset("attr_value");
            self.apply(now, &update, false);
        }
    }

    pub(super) fn forget_host(&mut self, host: &str) {
        let host = host.to_ascii_lowercase();
        for attribute in self.attributes.values_mut() {
            attribute.values.remove(&host);
        }
    }

    pub(super) fn on_sync_response(&mut self, now: Now, from: &str, message: &Element) {
        // 3 is `Phase::Won`.
        let sender_won = message.get("attr_writer") == Some("3");
        let own = from.eq_ignore_ascii_case(&self.own_name);
        if sender_won {
            if self.is_writer() && !own {
                let text =
                    format!("Detected another attribute writer ({from}), starting new election");
                self.log(base::log::Priority::Notice, text);
                self.start_election(now);
            } else if self.writer.as_deref() != Some(from) {
                let was = self.writer.as_deref().unwrap_or("unset");
                let text = format!("Recorded new attribute writer: {from} (was {was})");
                self.log(base::log::Priority::Notice, text);
                self.writer = Some(from.to_owned());
            }
        }
        if own {
            return;
        }
        if sender_won {
            for attribute in self.attributes.values_mut() {
                attribute.values.values_mut().for_each(|value| value.seen = false);
            }
        }
        for child in message.children() {
            self.apply(now, &child.clone().with("src", from), true);
        }
        if sender_won {
            self.send_unseen();
        }
    }

    /// Broadcasts local values that were missing from the writer's sync.
    pub(super) fn send_unseen(&mut self) {
        let own = self.own_name.to_ascii_lowercase();
        let mut sync = Element::new("attrd_peer_sync").with("task", "sync-response");
        for attribute in self.attributes.values() {
            if attribute.values.get(&own).is_some_and(|value| !value.seen) {
                sync.push(sync_value_xml(attribute, &own));
            }
        }
        if !sync.is_leaf() {
            self.send(None, sync);
        }
    }

    /// Applies one update. During a sync (`is_sync`), this node keeps its own values.
    pub(super) fn apply(&mut self, now: Now, update: &Element, is_sync: bool) {
        let Some(name) = update.get("attr_name").filter(|name| !name.is_empty()) else {
            let text = "Ignoring a peer's update that has no attribute name. If this repeats, \
                        report it as a bug";
            self.log(base::log::Priority::Error, text.into());
            return;
        };
        let name = name.to_owned();
        let task = update.get("task");
        let dampening = update.get("attr_dampening").map(base::interval::parse);
        if !self.attributes.contains_key(&name) {
            if task == Some("update-delay") {
                return self.refuse_delay(&name);
            }
            let attribute = Attribute {
                name: name.clone(),
                kind: Kind::read(update.get("attr_set_type")),
                set: update.get("attr_set").map(str::to_owned),
                key: update.get("attr_key").map(str::to_owned),
                user: update.get("attr_user").map(str::to_owned),
                is_private: is_true(update.get("attr_is_private")),
                dampening: dampening.and_then(Result::ok).unwrap_or_default(),
                ..Attribute::default()
            };
            self.attributes.insert(name.clone(), attribute);
        } else if matches!(task, None | Some("update-both" | "update-delay")) {
            match dampening {
                None if task.is_none() => {}
                Some(Ok(wanted)) => {
                    let changed = self.attributes.get_mut(&name).is_some_and(|attribute| {
                        let changed = attribute.dampening != wanted;
                        attribute.dampening = wanted;
                        changed
                    });
                    if changed {
                        let text = format!(
                            "Update attribute {name} delay to {}ms ({})",
                            wanted.as_millis(),
                            update.get("attr_dampening").unwrap_or("")
                        );
                        self.log(base::log::Priority::Info, text);
                        self.write_or_elect(now, &name, true);
                    }
                }
                _ => {
                    let text = format!(
                        "Could not update {name}: dampening missing or invalid. Give a duration, \
                         such as `attrd_updater --delay 5s`"
                    );
                    self.log(base::log::Priority::Error, text);
                    return;
                }
            }
            if task == Some("update-delay") {
                return;
            }
        }
        match update.get("attr_host") {
            Some(host) => {
                let host = host.to_owned();
                self.apply_value(now, &name, &host, update, is_sync);
            }
            None => {
                let hosts: Vec<String> = self
                    .attributes
                    .get(&name)
                    .map(|attribute| {
                        attribute.values.values().map(|value| value.host.clone()).collect()
                    })
                    .unwrap_or_default();
                for host in hosts {
                    self.apply_value(now, &name, &host, update, is_sync);
                }
            }
        }
        if name == PROTOCOL_ATTRIBUTE
            && let Some(version) = update.get("attr_value").and_then(|text| text.parse().ok())
            && version > 0
        {
            if let Some(host) = update.get("attr_host") {
                self.protocols.insert(host.to_ascii_lowercase(), version);
            }
            let lowest = self.minimum_protocol.map_or(version, |minimum| minimum.min(version));
            self.minimum_protocol = Some(lowest);
        }
    }

    pub(super) fn refuse_delay(&mut self, name: &str) {
        let text = format!(
            "Could not update the delay of {name}: the attribute does not exist. Set a value too, \
             with `attrd_updater --update-both`"
        );
        self.log(base::log::Priority::Warning, text);
    }

    pub(super) fn apply_value(
        &mut self,
        now: Now,
        name: &str,
        host: &str,
        update: &Element,
        is_sync: bool,
    ) {
        let wanted = update.get("attr_value");
        let is_own = host.eq_ignore_ascii_case(&self.own_name);
        let is_remote = is_true(update.get("attr_is_remote"));
        if is_remote {
            self.remotes.insert(host.to_ascii_lowercase(), ());
        }
        if wanted.is_none() {
            self.deleted.note(now.mono, self.attributes.len());
        }
        let is_writer = self.is_writer();
        let Some(attribute) = self.attributes.get_mut(name) else { return };
        attribute.updated = now.mono;
        let dampening = attribute.dampening;
        // Pacemaker 2.1.5 does not name the kind of set, and has no stand-alone mode.
        let names_set = self.stand_alone || self.election.feature_set().has_transactions();
        let set = if names_set || attribute.kind != Kind::Instance {
            format!(" in {}", attribute.kind.element())
        } else {
            String::new()
        };
        let value = attribute.entry(host);
        value.is_remote |= is_remote;
        let differs = match (&value.current, wanted) {
            (None, None) => false,
            (Some(old), Some(new)) => !old.eq_ignore_ascii_case(new),
            _ => true,
        };
        let mut write = false;
        if is_sync && differs && is_own {
            let text = format!(
                "{name}[{host}]: local value '{}' takes priority over '{}' from {}",
                value.current.as_deref().unwrap_or("(unset)"),
                wanted.unwrap_or("(unset)"),
                update.get("src").unwrap_or("the writer"),
            );
            let mine = sync_value_xml(attribute, &host.to_ascii_lowercase());
            self.log(base::log::Priority::Notice, text);
            let sync = Element::new("attrd_broadcast_value").with("task", "sync-response");
            self.send(None, sync.with_child(mine));
        } else if differs {
            let shown = |value: Option<&str>| value.unwrap_or("(unset)").to_owned();
            let text = format!(
                "Setting {name}[{host}]{set}: {} -> {} | from {} with {} write delay",
                shown(value.current.as_deref()),
                shown(wanted),
                update.get("src").unwrap_or("an unknown node"),
                delay_text(dampening)
            );
            value.current = wanted.map(str::to_owned);
            attribute.changed = true;
            if dampening.is_zero() {
                write = true;
            } else {
                attribute.timer = Some(now.mono + dampening);
            }
            if is_own && name == FEATURE_SET_ATTRIBUTE {
                let set = wanted.and_then(|text| text.parse().ok());
                self.election.set_feature_set(set.unwrap_or(FeatureSet::MIN).within_supported());
            }
            if is_own && name == "shutdown" {
                self.requesting_shutdown =
                    wanted.is_some_and(|value| !value.is_empty() && value != "0");
            }
            // These reports are long, and are renewed every few minutes.
            if !name.starts_with(pacemaker_client::readiness::PREFIX) {
                self.log(base::log::Priority::Notice, text);
            }
        } else if is_true(update.get("attrd_is_force_write")) && attribute.timer.is_some() {
            attribute.force_write = true;
        }
        if write {
            self.write_or_elect(now, name, false);
        }
        let Some(attribute) = self.attributes.get_mut(name) else { return };
        let value = attribute.entry(host);
        value.seen = true;
        let reported_id: u32 =
            update.get("attr_host_id").and_then(|id| id.parse().ok()).unwrap_or(0);
        if value.node_id == 0 && reported_id != 0 && !is_remote {
            value.node_id = reported_id;
            if is_writer && attribute.unknown_peer {
                self.write(name, false);
            }
        }
    }

    /// Writes an attribute if we are the writer. Starts an election if no writer is known.
    pub(super) fn write_or_elect(&mut self, now: Now, name: &str, ignore_delay: bool) {
        if self.is_writer() {
            self.write(name, ignore_delay);
        } else if self.writer.is_none()
            && self.election.phase() != Phase::InProgress
            && !self.shutting_down
        {
            self.start_election(now);
        }
    }

    /// Writes issued while disconnected were dropped and will get no reply.
    pub(super) fn on_cib_reconnected(&mut self) {
        self.on_cib_lost();
        self.on_cib_replaced();
    }

    /// Rewrites all attributes, since the new CIB may lack them.
    pub(super) fn on_cib_replaced(&mut self) {
        if self.is_writer() && !self.requesting_shutdown {
            self.write_all(true);
        }
    }

    pub(super) fn on_peer_changed(&mut self, now: Now, change: &PeerChange) {
        let Some(name) = change.peer.name.clone() else { return };
        match (change.what, change.peer.state) {
            (Change::Name, _) => {
                if self.is_writer() {
                    self.write_awaiting_node_id();
                }
            }
            (Change::State(_), Some(State::Member)) => {
                self.lost.remove(&name.to_ascii_lowercase());
                if name.eq_ignore_ascii_case(&self.own_name) {
                    return;
                }
                if self.is_writer() {
                    self.send_all_values(Some(&name));
                } else {
                    self.announce_protocol(Some(&name));
                }
            }
            (Change::State(_), _) => {
                self.forget_host(&name);
                self.protocols.remove(&name.to_ascii_lowercase());
                for call in self.waiting.left(&name) {
                    self.finish_call(call, ACCEPTED);
                }
                let lost = Lost { name: name.clone(), until: None };
                self.lost.insert(name.to_ascii_lowercase(), lost);
                if self.is_writer() {
                    // The controller deletes these too, but a write that we sent before this event
                    // may restore them. Our own deletion follows all such writes, and precedes
                    // those for the node's next boot.
                    if change.peer.went_down {
                        self.outputs.push_back(Output::Erase { node: name.clone() });
                    }
                    self.erase_lost(now);
                }
                self.election.remove_voter(&name);
                if self.writer.as_deref().is_some_and(|writer| writer.eq_ignore_ascii_case(&name)) {
                    self.writer = None;
                    let text = format!("Lost attribute writer {name}");
                    self.log(base::log::Priority::Notice, text);
                    self.election.clear_dampening();
                    self.start_election(now);
                } else {
                    self.check_election(now);
                }
            }
            (Change::Online(_), _) => {}
        }
    }

    pub fn handle_timeout(&mut self, now: Now) {
        if self.election.handle_timeout(now.mono).won {
            self.won(now);
        }
        for call in self.waiting.expired(now.mono) {
            self.finish_call(call, TIMED_OUT);
        }
        self.erase_due(now);
        let due: Vec<String> = self
            .attributes
            .values()
            .filter(|attribute| attribute.timer.is_some_and(|timer| timer <= now.mono))
            .map(|attribute| attribute.name.clone())
            .collect();
        for name in due {
            if let Some(attribute) = self.attributes.get_mut(&name) {
                attribute.timer = None;
            }
            self.write_or_elect(now, &name, false);
        }
        let is_writer = self.is_writer();
        self.deleted.handle_timeout(now.mono, &mut self.attributes, is_writer);
    }
}
