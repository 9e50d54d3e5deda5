//! Reads events from Corosync, the other daemons and clients, and passes them to the core.
//!
//! Busy sources are read in limited batches, so that clients and pacemakerd's health checks are
//! still answered. Unread messages keep the descriptor readable.

use super::super::fencing::FencerReply;
use super::*;

/// The maximum number of messages per batch.
const BATCH_SIZE: usize = 50;
/// The time limit of a batch, because some messages are expensive.
const BATCH_TIME: Duration = Duration::from_millis(50);

/// Yields once for each message that may still be read in this batch.
pub(super) fn batch() -> impl Iterator<Item = ()> {
    let end = qb::mainloop::now() + BATCH_TIME;
    (0..BATCH_SIZE).take_while(move |at| *at == 0 || qb::mainloop::now() < end).map(|_| ())
}

impl Shell {
    /// Handles CPG messages, processing pending quorum events before each one.
    ///
    /// Corosync announces a new membership before it delivers the first message sent in it, but on
    /// a different connection. In the wrong order, the vote of a node that just rejoined would be
    /// dropped as coming from a non-member. Votes are not resent, so the election would stall until
    /// its two-minute timeout.
    pub(super) fn on_cluster(&mut self) {
        for () in batch() {
            match self.wire.receive() {
                Ok(Some(arrival)) => {
                    self.on_quorum();
                    let events = self.wire.apply(arrival, &mut self.core.group);
                    self.group_events(&events);
                }
                Ok(None) => return,
                Err(error) => {
                    base::debug!("The cluster connection failed: {error}");
                    return;
                }
            }
        }
    }

    fn group_events(&mut self, events: &[GroupEvent]) {
        for (at, event) in events.iter().enumerate() {
            self.observe(|observer, group| observer.on_group(group, event));
            if matches!(event, GroupEvent::Peer(_)) {
                self.input(Input::GroupLeaving(&group::leaving(&events[at..])));
            }
            self.input(Input::Group(event));
            self.drain();
        }
    }

    pub(super) fn on_quorum(&mut self) {
        while let Some(quorum) = self.quorum.as_mut() {
            match quorum.dispatch() {
                Ok(Some(quorum::Event::Quorum { quorate, ring, members })) => {
                    self.observe(|observer, group| {
                        observer.on_quorum(group, quorate, ring.seq, &members)
                    });
                    self.input(Input::Quorum { quorate, ring: ring.seq, members: &members });
                    self.drain();
                }
                Ok(Some(quorum::Event::NodeList { .. })) => {}
                Ok(None) => return,
                Err(error) if error == CsError::TRY_AGAIN => return,
                Err(error) => {
                    base::crit!(
                        "Lost connection to Corosync's quorum service: {error}; exiting. Check \
                         `systemctl status corosync`"
                    );
                    self.exit = Some(CrmExit::Disconnect.code());
                    return;
                }
            }
        }
    }

    pub(super) fn on_cib(&mut self) {
        for () in batch() {
            let Some(cib) = self.cib.as_mut() else { return };
            match cib.try_event() {
                Ok(Some(cib::Event::Reply { call, rc, output })) => {
                    if let Some(tag) = self.cib_calls.remove(&call) {
                        self.input(Input::CibReply { tag, rc: rc.wire(), output: output.as_ref() });
                    }
                }
                Ok(Some(cib::Event::Diff { rc, op, patch: Some(patch), .. })) if rc.is_ok() => {
                    let is_replacement = Op::parse(&op) == Some(Op::Replace);
                    self.observe(|observer, group| {
                        observer.on_patch(group, &patch, is_replacement)
                    });
                    self.input(Input::CibChanged(&patch));
                }
                Ok(Some(cib::Event::Refresh { sections })) => {
                    self.input(Input::CibReplaced(sections));
                }
                Ok(Some(_)) => {}
                Ok(None) => return,
                Err(error) if error.is_disconnect() => {
                    return self.on_connection_lost(Service::Cib);
                }
                Err(error) => {
                    base::warning!(
                        "Ignoring an invalid message from the CIB manager: {error}. If this \
                         repeats, report it as a bug"
                    )
                }
            }
            self.drain();
        }
    }

    pub(super) fn on_executor(&mut self) {
        for () in batch() {
            let Some(client) = self.executor.as_mut() else { return };
            match client.try_event() {
                Ok(Some(event)) => self.input(Input::ExecutorNotification(&event)),
                Ok(None) => return,
                Err(error) if error.is_disconnect() => {
                    return self.on_connection_lost(Service::Executor);
                }
                Err(error) => {
                    base::warning!(
                        "Ignoring an invalid message from the executor: {error}. If this repeats, \
                         report it as a bug"
                    )
                }
            }
            self.drain();
        }
    }

    pub(super) fn on_fencer(&mut self) {
        for () in batch() {
            let Some(fencer) = self.fencer.as_mut() else { return };
            match fencer.try_event() {
                Ok(Some(event)) if event.get("t") == Some("st_notify") => {
                    self.record(drafts::fencing_result(&event));
                    self.input(Input::FencerNotification(&event));
                }
                Ok(Some(event)) => {
                    let call = event.get("st_callid").and_then(|text| text.parse().ok());
                    let is_reply = event.name() == "st-reply" || event.has("op-status");
                    if is_reply
                        && let Some(tag) = call.and_then(|call| self.fencer_calls.remove(&call))
                    {
                        self.input(Input::FencerReply { tag, reply: &FencerReply::of(&event) });
                    }
                }
                Ok(None) => return,
                Err(error) if error.is_disconnect() => {
                    return self.on_connection_lost(Service::Fencer);
                }
                Err(error) => {
                    base::warning!(
                        "Ignoring an invalid message from the fencer: {error}. If this repeats, \
                         report it as a bug"
                    )
                }
            }
            self.drain();
        }
    }

    pub(super) fn on_scheduler(&mut self) {
        for () in batch() {
            let Some(client) = self.scheduler.as_mut() else { return };
            match client.try_event() {
                Ok(Some(event)) => self.input(Input::SchedulerMessage(&event)),
                Ok(None) => return,
                Err(error) if error.is_disconnect() => {
                    return self.on_connection_lost(Service::Scheduler);
                }
                Err(error) => {
                    base::warning!(
                        "Ignoring an invalid message from the scheduler: {error}. If this repeats, \
                         report it as a bug"
                    )
                }
            }
            self.drain();
        }
    }

    pub(super) fn on_metadata(&mut self) {
        while let Some((key, text)) = self.metadata.next() {
            self.input(Input::Metadata { key: &key, text: text.as_deref() });
            self.drain();
        }
    }

    pub(super) fn on_ipc(&mut self) {
        while let Some(event) = self.endpoint.as_mut().and_then(Endpoint::next) {
            let Some(endpoint) = self.endpoint.as_mut() else { return };
            match event {
                Event::Connected(_) => {}
                Event::Disconnected(_) => {
                    let mut alive: Vec<String> =
                        endpoint.clients().map(|(_, known)| known.uuid.clone()).collect();
                    alive.extend(self.own_sessions());
                    self.input(Input::ClientsRemaining(&alive));
                }
                Event::Request(client, request) => {
                    let Some(message) = &request.xml else {
                        // 76 is `CrmExit::Protocol`.
                        endpoint.acknowledge(client, &request, "dispatch_controller_ipc", 76);
                        continue;
                    };
                    // 112 is `CrmExit::Indeterminate`: the request has not been handled yet.
                    endpoint.acknowledge(client, &request, "dispatch_controller_ipc", 112);
                    let Some(known) = endpoint.client(client) else { continue };
                    let uuid = known.uuid.clone();
                    let user = known.acting_user(message, "crm_user");
                    self.input(Input::ClientMessage { client: &uuid, user: &user, message });
                    self.drain();
                }
            }
        }
    }
}
