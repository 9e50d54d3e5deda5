//! Applies operations to the local CIB, and sends replies and notifications.

use super::*;

impl Based {
    /// Performs an operation locally. With `answer`, a local client receives the result.
    pub(in crate::based) fn execute(&mut self, now: Now, op: Op, request: &Element, answer: bool) {
        let (rc, output) = match op {
            Op::Primary => {
                self.set_primary(true);
                (ResultCode::OK, None)
            }
            Op::Secondary | Op::AllSecondary => {
                self.set_primary(false);
                (ResultCode::OK, None)
            }
            Op::IsPrimary => (if self.primary { ResultCode::OK } else { ResultCode::EPERM }, None),
            Op::Ping => {
                (ResultCode::OK, Some(Arc::new(messages::ping_response(request, &self.cib))))
            }
            Op::Schemas => match messages::newer_schemas(request) {
                Some(schemas) => (ResultCode::OK, Some(Arc::new(schemas))),
                None => (ResultCode::EINVAL, None),
            },
            Op::Sync | Op::SyncOne if !self.stand_alone => {
                // The client gets its reply when the group delivers the copy.
                return self.send_copy(request, op == Op::Sync);
            }
            Op::Sync | Op::SyncOne | Op::Shutdown | Op::Noop => (ResultCode::OK, None),
            Op::Kept => return self.read_history(None, request),
            _ => self.perform(now, op, request),
        };
        if answer {
            self.answer_client(request, rc, output);
        }
    }

    /// Handles a request for this node's logs or scheduler inputs. `to` is the peer that sent it
    /// and gets the reply, unless a local client asks. The files may contain data that ACLs hide,
    /// so with ACLs enabled only root and the cluster user may read them. TCP clients never may.
    pub(in crate::based) fn read_history(&mut self, to: Option<&str>, request: &Element) {
        let user = request.get("cib_user").unwrap_or("");
        let client = request.get("cib_clientid").unwrap_or("");
        let is_remote = to.is_none()
            && self.clients.values().any(|state| state.uuid == client && state.is_remote);
        if is_remote || cib::acl::applies(&self.cib, user) {
            return self.on_history_read(to, request, Err(ResultCode::EACCES));
        }
        self.push(Output::ReadHistory { to: to.map(str::to_owned), request: request.clone() });
    }

    pub(super) fn on_history_read(
        &mut self,
        to: Option<&str>,
        request: &Element,
        found: Result<Element, ResultCode>,
    ) {
        let (rc, output) = match found {
            Ok(found) => (ResultCode::OK, Some(Arc::new(found))),
            Err(rc) => (rc, None),
        };
        match to {
            Some(peer) => self.answer_peer(peer, request, rc, output),
            None => self.answer_client(request, rc, output),
        }
    }

    pub(super) fn set_primary(&mut self, primary: bool) {
        if self.primary != primary {
            let role = if primary { "primary" } else { "secondary" };
            self.log(Priority::Info, format!("This CIB instance is now {role}"));
        }
        self.primary = primary;
    }

    /// Applies an operation, notifies subscribers, and returns the result for the reply.
    pub(in crate::based) fn perform(
        &mut self,
        now: Now,
        op: Op,
        message: &Element,
    ) -> (ResultCode, Option<Arc<Element>>) {
        let repairs = matches!(op, Op::Replace | Op::Erase | Op::Upgrade);
        if !self.status.is_ok() && !repairs && op != Op::Noop {
            return (self.status, Some(Arc::clone(&self.cib)));
        }
        let input = messages::field(message, "cib_calldata").cloned();
        let want_digest = self.last_digest.is_none_or(|last| now.mono.since(last) >= DIGEST_EVERY);
        let outcome = self.outcome(now, op, message, input.as_ref(), &self.cib, want_digest);
        let (rc, output) = (outcome.rc, outcome.output.clone());
        if op.modifies() {
            self.commit(now, op, message, input, outcome, want_digest);
        }
        let is_dry = messages::number(message, "cib_callopt") & call::DRYRUN != 0;
        if rc.is_ok() && is_dry && output.is_none() { (rc, None) } else { (rc, output) }
    }

    /// Computes the result of an operation without committing it.
    pub(in crate::based) fn outcome(
        &self,
        now: Now,
        op: Op,
        message: &Element,
        input: Option<&Arc<Element>>,
        document: &Arc<Element>,
        want_digest: bool,
    ) -> Outcome {
        let date = (self.format_date)(now.unix_seconds);
        // A sync between managers is not attributed to the user who requested it.
        let is_copy = op == Op::Replace && message.get("cib_update") == Some("true");
        let user = if is_copy { "" } else { message.get("cib_user").unwrap_or("") };
        let request = Request {
            section: message.get("cib_section").unwrap_or(""),
            input: input.map(Arc::as_ref),
            options: messages::number(message, "cib_callopt"),
            user,
            groups_of: Some(self.groups_of),
            schema_max: message.get("cib_schema_max"),
            digest: message.get("digest"),
            counters_given: is_copy,
            authors_given: is_copy && message.has(messages::KEEPS_AUTHORS),
            feature_set: Some(messages::cluster_feature_set(document)),
            origin: message.get("src"),
            client: message.get("cib_clientname"),
            now: &date,
            want_digest,
        };
        perform(document, op, &request)
    }

    /// Adopts the new CIB, persists it, and notifies subscribers.
    pub(super) fn commit(
        &mut self,
        now: Now,
        op: Op,
        message: &Element,
        input: Option<Arc<Element>>,
        outcome: Outcome,
        had_digest: bool,
    ) {
        let options = messages::number(message, "cib_callopt");
        if options & call::DRYRUN != 0 {
            return;
        }
        let (origin, client) =
            (message.get("src").unwrap_or(""), message.get("cib_clientname").unwrap_or(""));
        let before = Arc::clone(&self.cib);
        if let Some(document) = outcome.document {
            self.cib = document;
            self.status = ResultCode::OK;
            // The witness compares epochs, also after a power cut.
            let has_new_epoch =
                ["admin_epoch", "epoch"].iter().any(|it| self.cib.get(it) != before.get(it));
            if outcome.persist || has_new_epoch {
                self.push(Output::Persist(Arc::clone(&self.cib)));
            }
            self.ping.document_changed(now.mono);
        }
        if outcome.diff.is_some() && had_digest {
            self.last_digest = Some(now.mono);
        }
        for problem in outcome.problems.iter().take(PROBLEMS_MAX) {
            let text = format!(
                "Rejecting the CIB update from {client} on {origin} because it violates the \
                 schema: {problem}"
            );
            self.log(Priority::Error, text);
        }
        for message in outcome.upgrade_steps.iter().flat_map(|step| &step.messages) {
            let priority = match message.level {
                cib::upgrade::Level::Warning => Priority::Warning,
                cib::upgrade::Level::Info => Priority::Info,
                cib::upgrade::Level::Debug => Priority::Debug,
            };
            self.log(priority, format!("CIB upgrade: {}", message.text));
        }
        let section = message.get("cib_section").filter(|section| !section.is_empty());
        let priority = if outcome.rc.is_ok() || outcome.rc == ResultCode::SCHEMA_UNCHANGED {
            Priority::Info
        } else {
            Priority::Warning
        };
        self.log(
            priority,
            format!(
                "Completed {} operation for section {}: {} (rc={}, origin={origin}/{client}/{}, \
                 version={})",
                op.as_str(),
                section.unwrap_or("'all'"),
                outcome.rc,
                outcome.rc.wire(),
                message.get("cib_callid").unwrap_or("0"),
                CibVersion::of(&self.cib),
            ),
        );
        if options & call::INHIBIT_NOTIFY == 0
            && let Some(diff) = &outcome.diff
        {
            let mut clients = self.subscribers("cib_diff_notify");
            if cib::patch::is_only_history(diff) {
                clients
                    .retain(|client| self.clients.get(client).is_some_and(|it| !it.skips_history));
            }
            let (redacted, clients): (Vec<u64>, Vec<u64>) =
                clients.into_iter().partition(|client| self.is_restricted(*client, &before));
            if !redacted.is_empty() {
                let version = CibVersion::of(&self.cib);
                let xml = messages::redacted_notification(op.as_str(), outcome.rc, version);
                self.push(Output::Notify { clients: redacted, xml });
            }
            if !clients.is_empty() {
                // For a transaction, the resulting patch is more useful than the input.
                let input = input.as_ref().filter(|_| op != Op::Transaction);
                let xml = messages::diff_notification(
                    message,
                    op.as_str(),
                    outcome.rc,
                    input,
                    &self.cib,
                    diff,
                );
                self.push(Output::Notify { clients, xml });
            }
        }
        let replaced = matches!(op, Op::Replace | Op::Erase) && outcome.rc.is_ok();
        if replaced && outcome.diff.is_some() {
            let sections = messages::changed_sections(&before, &self.cib);
            let clients = self.subscribers("cib_refresh_notify");
            if !clients.is_empty() && (sections != 0 || op == Op::Erase) {
                // 7 is the mask of all sections.
                let sections = if op == Op::Erase { 7 } else { sections };
                let xml = messages::refresh_notification(&self.cib, sections);
                self.push(Output::Notify { clients, xml });
            }
        }
    }

    /// Whether access control applies to a client, before a change or after it.
    fn is_restricted(&self, client: u64, before: &Element) -> bool {
        self.clients.get(&client).is_some_and(|state| {
            cib::acl::applies(before, &state.user) || cib::acl::applies(&self.cib, &state.user)
        })
    }

    /// Sends a result to the local client that the request came from.
    pub(in crate::based) fn answer_client(
        &mut self,
        request: &Element,
        rc: ResultCode,
        output: Option<Arc<Element>>,
    ) {
        if messages::number(request, "cib_callopt") & call::DISCARD_REPLY != 0 {
            return;
        }
        let reply = messages::reply(request, rc, output, None);
        self.deliver(reply);
    }

    /// Sends a reply to the local client named in `cib_clientid`.
    pub(in crate::based) fn deliver(&mut self, reply: Element) {
        let uuid = reply.get("cib_clientid").unwrap_or("");
        let Some((client, state)) = self.clients.iter_mut().find(|(_, state)| state.uuid == uuid)
        else {
            return;
        };
        let (client, is_remote) = (*client, state.is_remote);
        let sync = messages::number(&reply, "cib_callopt") & call::SYNC != 0;
        let pending = if sync { state.pending.take() } else { None };
        match pending {
            Some((id, flags)) => self.push(Output::Respond { client, id, flags, xml: reply }),
            None if sync && !is_remote => {
                self.log(
                    Priority::Debug,
                    "Discarding a reply without a pending request".to_owned(),
                );
            }
            None => self.push(Output::Notify { clients: vec![client], xml: reply }),
        }
    }
}
