//! An event and its kinds. The serialized form is that of the API and of the journal.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use base::author::Author;
use serde::{Deserialize, Serialize};

use crate::id::EventId;

/// Unix time in milliseconds. Serialized as RFC 3339 in UTC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct At(pub i64);

impl At {
    /// The time of this host's wall clock.
    pub fn now() -> At {
        At(jiff::Timestamp::now().as_millisecond())
    }
}

impl fmt::Display for At {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{:.3}", jiff::Timestamp::from_millisecond(self.0).unwrap_or_default())
    }
}

impl FromStr for At {
    type Err = jiff::Error;

    fn from_str(text: &str) -> Result<At, jiff::Error> {
        Ok(At(text.parse::<jiff::Timestamp>()?.as_millisecond()))
    }
}

impl From<At> for String {
    fn from(at: At) -> String {
        at.to_string()
    }
}

impl TryFrom<String> for At {
    type Error = jiff::Error;

    fn try_from(text: String) -> Result<At, jiff::Error> {
        text.parse()
    }
}

/// Something that happened in the cluster.
// `docs/kinds.md` is generated from this type, `EventData` and their comments.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Event {
    /// Unique in the cluster. Ids sort as text in causal order.
    pub id: EventId,
    /// The time on the clock of the node that recorded the event. Sort by `id`, not by this.
    pub at: At,
    /// The node where it happened.
    pub node: String,
    #[serde(flatten)]
    pub data: EventData,
    /// The event that caused this one. For a decision, it is the latest change, failure, fencing
    /// or change of membership in the minute before, unless the cluster has already reacted to it.
    pub because: Option<EventId>,
    /// A human-readable description in one sentence.
    pub text: String,
}

/// An event that has no id yet. The node's [recorder](crate::recorder) assigns one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Draft {
    pub at: At,
    /// The node where it happened; `None` for this node.
    pub node: Option<String>,
    #[serde(rename = "what")]
    pub data: EventData,
    /// `None` lets the recorder determine the cause.
    pub because: Option<EventId>,
    /// `None` for the standard sentence of `data`.
    pub text: Option<String>,
    /// Set for a fact that all nodes observe. Normally only one of them turns its draft into an
    /// event, which all nodes then store. If several do, the later events are repeats; see
    /// [`Key`].
    pub key: Option<Key>,
}

/// `Key(subject, state)` identifies a fact that several nodes observe, such as a node's loss. A
/// report of it is a repeat if the latest report about the subject has the same state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key(pub String, pub String);

impl Draft {
    /// An event that happens now, on this node.
    pub fn new(data: EventData) -> Draft {
        Draft { at: At::now(), node: None, data, because: None, text: None, key: None }
    }

    /// Replaces the standard sentence.
    #[must_use]
    pub fn with_text(self, text: impl Into<String>) -> Draft {
        Draft { text: Some(text.into()), ..self }
    }

    /// Names the node where it happened.
    #[must_use]
    pub fn on(self, node: impl Into<String>) -> Draft {
        Draft { node: Some(node.into()), ..self }
    }

    /// Marks a fact that all nodes observe.
    #[must_use]
    pub fn shared(self, subject: impl Into<String>, state: impl Into<String>) -> Draft {
        Draft { key: Some(Key(subject.into(), state.into())), ..self }
    }

    /// Builds the event. `own_node` is used if the draft names no node.
    pub fn into_event(self, id: EventId, own_node: &str) -> Event {
        let node = self.node.unwrap_or_else(|| own_node.to_owned());
        let text = self.text.unwrap_or_else(|| self.data.sentence(&node));
        Event { id, at: self.at, node, data: self.data, because: self.because, text }
    }
}

/// The kind of an event, with the fields of that kind.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum EventData {
    /// The membership of the event's node changed.
    Node { state: NodeState },
    /// The partition of the event's node gained or lost quorum.
    Quorum { quorate: bool, members: Vec<String> },
    /// The event's node became DC.
    Dc {},
    /// A link from the event's node to `peer` went up or down.
    Link { peer: String, link: u8, up: bool },
    /// The engine of the event's node has evidence of why `peer` stays out of the ring. Each
    /// cause is recorded once in 10 minutes.
    Obstacle { peer: String, cause: String },
    /// The engine of the event's node has exited or failed to start, for the reason in `says`.
    EngineExit { status: i32, says: Option<String> },
    /// The scheduler planned a transition that changes something.
    Decision {
        transition: u32,
        /// The saved scheduler input, such as `pe-input-12`.
        input: Option<String>,
        steps: Vec<Step>,
        /// The number of steps that were left out to keep the event within its size limit.
        omitted: u32,
        /// Where the resources of `steps` ran before.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        ran: Vec<Ran>,
    },
    /// An operation of a resource ended on the event's node. Recurring monitors and probes are
    /// recorded only if they fail.
    Action {
        resource: String,
        task: String,
        /// 0 unless the operation recurs.
        interval_s: f64,
        result: ActionResult,
        /// The agent's exit status.
        code: i32,
        /// The exit reason.
        says: Option<String>,
        took_s: Option<f64>,
        /// The transition that requested the operation.
        transition: Option<u32>,
    },
    /// A step in fencing `target`. With `device`, the event's node ran the fence agent; otherwise
    /// it requested the fencing, or reports the result of the whole operation.
    Fencing {
        target: String,
        /// `reboot`, `off` or `on`.
        action: String,
        /// `None` if the event is about the whole operation.
        device: Option<String>,
        result: FencingResult,
        /// The exit reason or error text.
        says: Option<String>,
    },
    /// Something other than an operation's result happened to a resource on the event's node.
    Resource {
        resource: String,
        state: ResourceState,
        says: Option<String>,
        /// For a timeout: the agent's processes, its last output and the host's load (Linux's
        /// pressure stall information).
        details: Vec<String>,
    },
    /// The configuration was changed from the event's node. Values are never recorded.
    Change {
        /// The CIB's epoch after the change.
        number: u64,
        /// The user.
        by: Option<String>,
        /// The program.
        with: Option<String>,
        /// The ids of the changed objects.
        objects: Vec<String>,
    },
    /// A join replaced the configuration of the event's node by a different one that was not newer.
    Discarded {
        /// The epoch of the discarded configuration.
        number: u64,
        /// The node whose configuration was kept.
        kept: String,
    },
    /// A problem (see `crm status problems`) began. Several nodes may report it. While it lasts,
    /// further reports with the same `problem` and level are repeats, and are not shown.
    Problem {
        /// The problem's id, which is the same on all nodes.
        problem: String,
        problem_kind: String,
        level: String,
        subject: String,
        /// The exit reason of the resource agent or fence agent.
        says: Option<String>,
    },
    /// A problem ended.
    ProblemOver { problem: String, subject: String, lasted_s: Option<f64> },
    /// An alert program sent a message, or failed to. `says` is the message's first line, or the
    /// error.
    Alert {
        alert: String,
        delivered: bool,
        says: Option<String>,
        /// The incidents that the message reported.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        incidents: Vec<EventId>,
    },
    /// The engine of the event's node lost the token, which had last arrived `after_s` earlier.
    TokenLost { after_s: f64 },
    /// The event's node has started, and its previous run did not end with a shutdown.
    UncleanStart {
        /// The last sign of life of that run.
        last_alive: At,
        /// The run ended within so many seconds after that. `None` means 1.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        within_s: Option<u32>,
        /// Whether a watchdog reset the machine; `None` if no watchdog device reports that.
        watchdog: Option<bool>,
    },
    /// A daemon of the event's node ended without a request to stop. `signal` and `status` are both
    /// `None` if only the loss of the connection to it is known.
    DaemonEnded {
        daemon: String,
        /// The signal's name or description.
        signal: Option<String>,
        /// The exit status.
        status: Option<i32>,
        /// systemd's result for the unit, if it adds something, such as `oom-kill`.
        result: Option<String>,
    },
    /// The engine of the event's node runs again, after it was not scheduled for `for_s`, which is
    /// at least 80 % of the token timeout.
    Paused { for_s: f64 },
    /// The controller of the event's node is a member, but has sent nothing for up to `for_s`.
    Unresponsive { for_s: f64 },
    /// The controller of the event's node sends again.
    Responsive {},
    /// The scheduler found a resource that may run only once running on all of `nodes`.
    RanTwice { resource: String, nodes: Vec<String> },
    /// An administrator cleaned up or refreshed `resources`, or all if that is empty.
    Cleanup { resources: Vec<String> },
    /// A partition with quorum has done all that it can do.
    Settled {
        /// For each node, the services that it provides.
        running: BTreeMap<String, Vec<String>>,
        /// The services that should run, but do not.
        down: Vec<String>,
    },
    /// The wall clock of the event's node jumped forward, or back if `by_s` is negative.
    ClockStep { by_s: f64 },
    /// A kind that a later release added.
    #[serde(other)]
    Other,
}

/// What happened to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NodeState {
    /// It joined the cluster.
    Online,
    /// Its controller stopped or, for a remote node, its connection ended.
    Offline,
    /// It left the ring while its controller was running.
    Lost,
}

/// How an operation ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ActionResult {
    Ok,
    Failed,
    Timeout,
}

/// The progress of fencing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FencingResult {
    Requested,
    Ok,
    Failed,
}

/// What happened to a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ResourceState {
    /// The executor is about to kill the agent.
    TimedOut,
}

/// One part of a decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// Such as `start`, `stop`, `move`, `recover`, `promote` or `fence`.
    pub action: String,
    /// `None` if the step is about a node.
    pub resource: Option<String>,
    /// The node that the resource leaves.
    pub from: Option<String>,
    /// The node where the step takes effect.
    pub node: Option<String>,
    pub reason: Option<String>,
}

/// The nodes that provided a service, including lost nodes and those on which it has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ran {
    /// The id in the configuration, without an instance number.
    pub resource: String,
    pub nodes: Vec<String>,
    #[serde(rename = "as")]
    pub provision: Provision,
    /// The top-level group that it is a part of.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    /// Set if the decision interrupts it although neither it nor its node has failed. The `reason`
    /// of its step has the details.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<Cause>,
}

/// Why the scheduler stops, moves or demotes a healthy resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// A rule about a node attribute.
    Attribute,
    /// A rule about the date or time.
    Date,
    /// The health attributes of its node.
    Health,
    Ticket,
    /// The lifetime of a move or ban has ended.
    MoveEnded,
    /// It returns to a node on which its failures have expired.
    FailuresExpired,
    /// None of these. An administrator's change may be the cause.
    #[serde(other)]
    Unknown,
}

/// What it takes for a resource to provide its service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Provision {
    /// Any instance runs.
    #[default]
    Started,
    /// An instance is promoted.
    Promoted,
    /// It provides no service to users.
    FenceDevice,
}

macro_rules! kinds {
    ($($kind:ident = $name:literal,)*) => {
        /// The kind of an event, without its fields.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Kind {
            $($kind,)*
        }

        impl Kind {
            pub const ALL: &[Kind] = &[$(Kind::$kind,)*];

            /// The value of the JSON field `kind`.
            pub fn name(self) -> &'static str {
                match self {
                    $(Kind::$kind => $name,)*
                }
            }
        }

        impl EventData {
            pub fn kind(&self) -> Kind {
                match self {
                    $(EventData::$kind { .. } => Kind::$kind,)*
                }
            }
        }
    };
}

kinds! {
    Node = "node",
    Quorum = "quorum",
    Dc = "dc",
    Link = "link",
    Obstacle = "obstacle",
    EngineExit = "engine_exit",
    Decision = "decision",
    Action = "action",
    Fencing = "fencing",
    Resource = "resource",
    Change = "change",
    Discarded = "discarded",
    Problem = "problem",
    ProblemOver = "problem_over",
    Alert = "alert",
    TokenLost = "token_lost",
    UncleanStart = "unclean_start",
    DaemonEnded = "daemon_ended",
    Paused = "paused",
    Unresponsive = "unresponsive",
    Responsive = "responsive",
    RanTwice = "ran_twice",
    Cleanup = "cleanup",
    Settled = "settled",
    ClockStep = "clock_step",
    Other = "other",
}

impl Kind {
    /// The inverse of [`Kind::name`].
    pub fn parse(name: &str) -> Option<Kind> {
        Kind::ALL.iter().copied().find(|kind| kind.name() == name)
    }
}

impl Event {
    /// Whether this is a change of the configuration, other than a resource agent's write.
    pub fn is_deliberate_change(&self) -> bool {
        matches!(&self.data, EventData::Change { with, .. }
            if with.as_deref().map(Author::of) != Some(Author::Agent))
    }

    pub fn kind(&self) -> Kind {
        self.data.kind()
    }

    /// The nodes that the event is about. A name may repeat.
    pub fn nodes(&self) -> Vec<&str> {
        let mut nodes = vec![self.node.as_str()];
        match &self.data {
            EventData::Link { peer: other, .. }
            | EventData::Obstacle { peer: other, .. }
            | EventData::Discarded { kept: other, .. }
            | EventData::Fencing { target: other, .. }
            | EventData::Problem { subject: other, .. }
            | EventData::ProblemOver { subject: other, .. } => nodes.push(other),
            EventData::RanTwice { nodes: all, .. } => nodes.extend(all.iter().map(String::as_str)),
            EventData::Decision { steps, .. } => nodes.extend(
                steps
                    .iter()
                    .flat_map(|step| [&step.from, &step.node])
                    .flatten()
                    .map(String::as_str),
            ),
            _ => {}
        }
        nodes
    }

    /// The resources that the event is about. Includes a change's objects and a problem's subject,
    /// which may be other things.
    pub fn resources(&self) -> Vec<&str> {
        match &self.data {
            EventData::Action { resource, .. }
            | EventData::Resource { resource, .. }
            | EventData::RanTwice { resource, .. }
            | EventData::Fencing { device: Some(resource), .. }
            | EventData::Problem { subject: resource, .. }
            | EventData::ProblemOver { subject: resource, .. } => vec![resource],
            EventData::Decision { steps, .. } => {
                steps.iter().filter_map(|step| step.resource.as_deref()).collect()
            }
            EventData::Change { objects: ids, .. }
            | EventData::Cleanup { resources: ids }
            | EventData::Settled { down: ids, .. } => ids.iter().map(String::as_str).collect(),
            _ => Vec::new(),
        }
    }
}
