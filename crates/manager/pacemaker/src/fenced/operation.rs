//! The record of a fencing operation, as every fencer keeps it.
//!
//! Source: `spec/pacemaker-cluster.md` §15.1.

use agents::Outcome;
use agents::exit_status::ExecStatus;
use base::Time;
use xml::Element;

use super::plan::Plan;

/// The state of an operation (`st_state`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum State {
    /// Querying peers for capable devices.
    Query = 0,
    /// A device is running, or the target's watchdog timeout is being awaited.
    Exec = 1,
    Done = 2,
    /// Merged with an equivalent operation.
    Duplicate = 3,
    Failed = 4,
}

impl State {
    pub const fn is_final(self) -> bool {
        matches!(self, State::Done | State::Failed)
    }

    pub fn from_code(code: u32) -> State {
        match code {
            0 => State::Query,
            1 => State::Exec,
            2 => State::Done,
            3 => State::Duplicate,
            _ => State::Failed,
        }
    }
}

/// The client that requested an operation.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Requester {
    /// The client's id at its fencer.
    pub client_id: String,
    /// The name shown in logs and in the history.
    pub client_name: String,
    pub call_id: String,
    /// The request's `st_callopt` bits.
    pub options: u32,
    /// The node from which the request came.
    pub node: String,
}

impl Requester {
    /// Compares name and id, since all requests relayed by one fencer have the same client name.
    pub fn is_same(&self, other: &Requester) -> bool {
        self.client_name == other.client_name && self.client_id == other.client_id
    }
}

/// This fencer's part in an operation.
#[derive(Clone, Debug)]
pub enum Role {
    /// A peer is the originator, or the operation has ended.
    Follower {
        /// When the originator was lost. A step that it started may still succeed.
        orphaned: Option<Time>,
        /// The total timeout in seconds, if the originator announced it.
        announced_timeout_s: Option<u32>,
    },
    /// This fencer coordinates the operation.
    Originator(Box<Plan>),
    /// This node is the target, so the request was relayed to a peer.
    Relayed {
        to: String,
        request: Element,
        /// When the request times out.
        until: Time,
        /// The id of the peer's operation, once it has started.
        peer_operation: Option<String>,
    },
    /// Merged with another operation for the same target and action.
    Duplicate {
        /// The other operation's id.
        of: String,
        /// Kept in case this fencer has to take over.
        request: Element,
    },
}

impl Role {
    /// A follower whose originator is alive.
    pub const FOLLOWER: Role = Role::Follower { orphaned: None, announced_timeout_s: None };
}

#[derive(Clone, Debug)]
pub struct Operation {
    /// Unique in the cluster.
    pub id: String,
    pub target: String,
    pub action: String,
    /// The node whose fencer coordinates the operation.
    pub originator: String,
    pub requester: Requester,
    pub state: State,
    /// The node that ran the device.
    pub delegate: Option<String>,
    /// The completion time in seconds since 1970; 0 while pending.
    pub completed: i64,
    pub outcome: Outcome,
    pub role: Role,
    /// This fencer missed the start of the operation. If this node is the target, it may have
    /// rebooted since, so its controller need not stop when it receives the result.
    pub unseen: bool,
    /// The target's fencer has rejoined since this record was created.
    pub target_is_back: bool,
    /// The target is known to have been powered off after it last rejoined.
    pub off_after_rejoin: bool,
    /// Another operation has fenced the target meanwhile, and the target can return unnoticed.
    pub is_overtaken: bool,
}

impl Operation {
    /// Creates a record in the follower role.
    pub fn new(
        id: String,
        target: &str,
        action: &str,
        originator: &str,
        requester: Requester,
    ) -> Operation {
        Operation {
            id,
            target: target.to_owned(),
            action: action.to_owned(),
            originator: originator.to_owned(),
            requester,
            state: State::Query,
            delegate: None,
            completed: 0,
            outcome: Outcome::new(1, ExecStatus::Pending),
            role: Role::FOLLOWER,
            unseen: false,
            target_is_back: false,
            off_after_rejoin: false,
            is_overtaken: false,
        }
    }

    /// Whether `action` on the same target satisfies this operation.
    pub fn is_done_by(&self, action: &str) -> bool {
        // A controller that requests `reboot` only needs the node to have been off. The client that
        // requested `off` may need it to stay off, which a reboot would undo.
        let is_safe = action == "off" && self.action == "reboot";
        action == self.action || (is_safe && is_controller(&self.requester.client_name))
    }

    /// The plan, while this fencer coordinates the operation.
    pub fn plan(&mut self) -> Option<&mut Plan> {
        match &mut self.role {
            Role::Originator(plan) if !self.state.is_final() => Some(plan),
            _ => None,
        }
    }

    /// Whether this is a relayed request for which the peer has started its own operation. Such a
    /// record only serves the waiting client, and is omitted from the history.
    pub fn is_shadow(&self) -> bool {
        matches!(self.role, Role::Relayed { peer_operation: Some(_), .. })
    }

    /// The next timeout that this fencer must handle.
    pub fn next_deadline(&self) -> Option<Time> {
        match &self.role {
            _ if self.state.is_final() => None,
            Role::Originator(plan) => plan.next_deadline(),
            Role::Relayed { until, peer_operation: None, .. } => Some(*until),
            Role::Relayed { .. } | Role::Follower { .. } | Role::Duplicate { .. } => None,
        }
    }

    /// The total timeout in seconds, if known.
    pub fn announced_timeout_s(&self) -> Option<u32> {
        match &self.role {
            Role::Follower { announced_timeout_s, .. } => *announced_timeout_s,
            Role::Originator(plan) => plan.announced_timeout_s,
            Role::Relayed { .. } | Role::Duplicate { .. } => None,
        }
    }

    /// Whether the target may have rebooted and rejoined before the result arrived. The result then
    /// does not cover a later loss of the node.
    pub fn target_may_have_rejoined(&self) -> bool {
        self.is_overtaken || (self.target_is_back && !self.off_after_rejoin)
    }

    /// Whether the operation has powered its target off or rebooted it.
    pub fn has_fenced(&self) -> bool {
        self.state == State::Done && self.action != "on"
    }

    /// Whether the operation is pending and this fencer is responsible for it.
    pub fn is_ours(&self) -> bool {
        !self.state.is_final() && !matches!(self.role, Role::Follower { .. })
    }

    /// Records the final result.
    pub fn end(&mut self, outcome: Outcome, completed: i64) {
        self.state = if is_good(&outcome) { State::Done } else { State::Failed };
        self.outcome = outcome;
        self.completed = completed;
        self.role = Role::FOLLOWER;
    }

    /// The operation as a history entry. Peers need its id (`with_id`); clients do not get it.
    pub fn history_entry(&self, with_id: bool) -> Element {
        let mut entry = Element::new("st_execute");
        if with_id {
            entry.set("st_remote_op", self.id.as_str());
        }
        entry.set("st_target", self.target.as_str());
        entry.set("st_device_action", self.action.as_str());
        entry.set("st_origin", self.originator.as_str());
        if let Some(delegate) = &self.delegate {
            entry.set("st_delegate", delegate.as_str());
        }
        entry.set("st_clientname", self.requester.client_name.as_str());
        entry.set("st_date", self.completed.to_string());
        entry.set("st_date_nsec", "0");
        entry.set("st_state", (self.state as u8).to_string());
        super::wire::put_outcome(&mut entry, &self.outcome, None);
        entry
    }

    /// The result as sent to peers and subscribers.
    pub fn result_element(&self) -> Element {
        let mut element = Element::new("st_notify_fence")
            .with("state", (self.state as u8).to_string())
            .with("st_target", self.target.as_str())
            .with("st_device_action", self.action.as_str());
        if let Some(delegate) = &self.delegate {
            element.set("st_delegate", delegate.as_str());
        }
        element.set("st_remote_op", self.id.as_str());
        element.set("st_origin", self.originator.as_str());
        element.set("st_clientid", self.requester.client_id.as_str());
        element.set("st_clientname", self.requester.client_name.as_str());
        if self.off_after_rejoin {
            element.set("st_struck_last", "true");
        }
        super::wire::put_outcome(&mut element, &self.outcome, None);
        element
    }
}

/// Whether a client of this name is a controller.
pub fn is_controller(client: &str) -> bool {
    client.starts_with("pacemaker-controld.")
}

/// Whether the outcome is a success.
pub fn is_good(outcome: &Outcome) -> bool {
    outcome.rc == 0 && outcome.status == ExecStatus::Done
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_are_identified_by_name_and_id() {
        let requester = |name: &str, id: &str| Requester {
            client_name: name.into(),
            client_id: id.into(),
            ..Requester::default()
        };
        let first = requester("pacemaker-fenced.45", "a");
        assert!(first.is_same(&first));
        assert!(!first.is_same(&requester("pacemaker-fenced.45", "b")));
        assert!(!first.is_same(&requester("pacemaker-controld.49", "a")));
    }
}
