//! The fencing history, and its synchronization between fencers.
//!
//! Source: `spec/pacemaker-cluster.md` §15.7, `spec/pacemaker-ipc.md` §9.7.

use std::collections::BTreeSet;

use agents::exit_status::ExecStatus;
use base::Now;
use xml::Element;

use super::core::{Core, ReplyTo};
use super::operation::{Operation, Requester, Role, State};
use super::wire::{self, options};

/// Above `ENTRIES_MAX`, the history is trimmed to `ENTRIES_KEPT`.
const ENTRIES_MAX: usize = 500;
const ENTRIES_KEPT: usize = 250;

/// Pacemaker's library connects under this name when DLM asks for a node's last fencing. It takes
/// any successful entry for a fencing, so DLM would recover while an unfenced node can still write.
fn mistakes_unfencing(client: &str) -> bool {
    client.starts_with("stonith-api.")
}

impl Core {
    pub(super) fn on_history_request(&mut self, to: &ReplyTo, request: &Element) {
        let callopt = wire::number(request, "st_callopt");
        let target = request
            .descendants()
            .skip(1)
            .find_map(|element| element.get("st_target"))
            .filter(|target| !target.is_empty())
            .map(|target| self.names.resolve(target, callopt).unwrap_or(target).to_owned());
        if callopt & options::CLEANUP != 0 {
            let mut data = Element::new("st_fence_history");
            if let Some(target) = &target {
                data.set("st_target", target.as_str());
            }
            let options = options::CLEANUP | options::DISCARD_REPLY;
            self.send(None, history_message(options, data));
            return self.answer(to, request, &wire::done(), None);
        }
        if callopt & options::BROADCAST != 0 {
            self.notify("st_notify_history_synced", &wire::done(), None);
            self.share_history(None);
            return self.answer(to, request, &wire::done(), None);
        }
        let hides_unfencing = request.get("st_clientname").is_some_and(mistakes_unfencing);
        let mut list = Element::new("st_history");
        for op in self.operations.values().filter(|op| !op.is_shadow()) {
            let wanted =
                target.as_ref().is_none_or(|target| target.eq_ignore_ascii_case(&op.target));
            if wanted && !(hides_unfencing && op.action == "on") {
                list.push(op.history_entry(false));
            }
        }
        self.answer(to, request, &wire::done(), Some(list));
    }

    /// Broadcasts the whole history, or the given operations as a differential update.
    pub(super) fn share_history(&mut self, only: Option<&[String]>) {
        let mut list = Element::new("st_history");
        if only.is_some() {
            list.set("st_differential", "true");
        }
        for op in self.operations.values().filter(|op| !op.is_shadow()) {
            if only.is_none_or(|only| only.contains(&op.id)) {
                list.push(op.history_entry(true));
            }
        }
        let data = Element::new("stonith_send_broadcast_history").with_child(list);
        let options = options::BROADCAST | options::DISCARD_REPLY;
        self.send(None, history_message(options, data));
    }

    /// Handles a peer's history or cleanup request.
    pub(super) fn on_history_message(&mut self, now: Now, from: &str, message: &Element) {
        if wire::number(message, "st_callopt") & options::CLEANUP != 0 {
            let target = message.descendants().skip(1).find_map(|element| element.get("st_target"));
            let before = self.operations.len();
            self.operations.retain(|_, op| {
                !op.state.is_final()
                    || target.is_some_and(|target| !target.eq_ignore_ascii_case(&op.target))
            });
            if self.operations.len() != before {
                self.notify("st_notify_history", &wire::done(), None);
            }
            return;
        }
        let list = message.descendants().find(|element| element.name() == "st_history");
        let Some(list) = list.filter(|_| from != self.own) else { return };
        let is_difference = list.get("st_differential").is_some_and(|value| value == "true");
        let mut peer_ids = Vec::new();
        // The operations for which the sender's record is missing or outdated.
        let mut ids_to_send = Vec::new();
        let mut changed_targets = BTreeSet::new();
        let mut ended = Vec::new();
        for entry in list.children() {
            let Some(theirs) = read_entry(entry) else { continue };
            peer_ids.push(theirs.id.clone());
            match self.operations.get_mut(&theirs.id) {
                None => {
                    changed_targets.insert(theirs.target.clone());
                    let mut theirs = theirs;
                    if !theirs.state.is_final() && theirs.originator == self.own {
                        // An unknown operation with this node as originator belongs to an earlier
                        // process.
                        theirs.state = State::Failed;
                        theirs.completed = now.unix_seconds;
                        theirs.outcome = wire::invalid(
                            110,
                            "Initiated by earlier fencer process and presumed failed",
                        );
                        ids_to_send.push(theirs.id.clone());
                    }
                    self.operations.insert(theirs.id.clone(), theirs);
                }
                // A peer presumes that an operation failed when it loses the originator. Only the
                // originator has the real state, and its agent may still succeed.
                Some(ours)
                    if matches!(ours.role, Role::Originator(_))
                        && theirs.state == State::Failed => {}
                // This node presumed the failure, and the originator has succeeded since.
                Some(ours) if ours.state == State::Failed && theirs.state == State::Done => {
                    changed_targets.insert(theirs.target);
                    ours.end(theirs.outcome, theirs.completed);
                    ours.delegate = theirs.delegate;
                }
                Some(ours) if ours.state == State::Done && theirs.state == State::Failed => {
                    ids_to_send.push(theirs.id);
                }
                Some(ours) if !ours.state.is_final() && theirs.state.is_final() => {
                    ended.push(theirs);
                }
                Some(ours) if ours.state.is_final() && !theirs.state.is_final() => {
                    ids_to_send.push(ours.id.clone());
                }
                Some(_) => {}
            }
        }
        // The history does not show which of two partitions fenced a target first, so assume that
        // the other one did.
        changed_targets.iter().for_each(|target| self.mark_overtaken(target));
        // This node missed these results during a partition.
        for theirs in ended {
            self.finish_from_history(&theirs);
            self.mark_overtaken(&theirs.target);
            changed_targets.insert(theirs.target);
        }
        if !is_difference {
            let missing = self.operations.values().filter(|op| !peer_ids.contains(&op.id));
            ids_to_send.extend(missing.map(|op| op.id.clone()));
            if !ids_to_send.is_empty() {
                self.share_history(Some(&ids_to_send));
            }
        }
        if !changed_targets.is_empty() {
            self.trim_history();
            self.notify("st_notify_history", &wire::done(), None);
        }
    }

    /// Drops the oldest finished operations if the history exceeds `ENTRIES_MAX`.
    pub(super) fn trim_history(&mut self) {
        if self.operations.len() <= ENTRIES_MAX {
            return;
        }
        let mut finished: Vec<(i64, String)> = self
            .operations
            .values()
            .filter(|op| op.state.is_final())
            .map(|op| (op.completed, op.id.clone()))
            .collect();
        finished.sort();
        let surplus = self.operations.len() - ENTRIES_KEPT;
        for (_, id) in finished.into_iter().take(surplus) {
            self.operations.remove(&id);
        }
    }
}

fn history_message(options: u32, data: Element) -> Element {
    Element::new("stonith_command")
        .with("__name__", "stonith_command")
        .with("t", "stonith-ng")
        .with("subt", "broadcast")
        .with("st_op", "st_fence_history")
        .with("st_callopt", options.to_string())
        .with_child(Element::new("st_calldata").with_child(data))
}

fn read_entry(entry: &Element) -> Option<Operation> {
    let id = entry.get("st_remote_op").filter(|id| !id.is_empty())?;
    let get = |name: &str| entry.get(name).unwrap_or_default();
    let requester =
        Requester { client_name: get("st_clientname").to_owned(), ..Requester::default() };
    let mut op = Operation::new(
        id.to_owned(),
        get("st_target"),
        get("st_device_action"),
        get("st_origin"),
        requester,
    );
    op.unseen = true;
    op.state = State::from_code(wire::number(entry, "st_state"));
    op.completed = get("st_date").parse().unwrap_or(0);
    op.delegate = entry.get("st_delegate").map(str::to_owned);
    op.outcome = wire::outcome_of(entry);
    if op.state.is_final() && op.outcome.status == ExecStatus::Pending {
        op.outcome.status = ExecStatus::Error;
    }
    Some(op)
}
