//! The status, problems, nodes and resources.

use std::collections::BTreeMap;

use serde::Serialize;
use utoipa::ToSchema;

use super::time::Time;
use crate::jobs::JobSummary;
use crate::words;

/// The cluster as one caller may see it.
#[derive(Clone, Debug, PartialEq)]
pub struct Model {
    pub status: Status,
    /// Worst first.
    pub problems: Vec<Problem>,
    /// Likely mistakes in the configuration. They do not affect `status`.
    pub hints: Vec<Problem>,
    /// Sorted by name.
    pub nodes: Vec<Node>,
    /// In the order of the configuration. A group, clone or bundle precedes its members.
    pub resources: Vec<Resource>,
}

impl Model {
    pub fn problems_and_hints(&self) -> impl Iterator<Item = &Problem> + Clone {
        self.problems.iter().chain(&self.hints)
    }

    pub fn node(&self, name: &str) -> Option<&Node> {
        self.nodes.iter().find(|node| node.name == name)
    }

    pub fn resource(&self, id: &str) -> Option<&Resource> {
        self.resources.iter().find(|resource| resource.id == id)
    }

    pub fn node_names(&self) -> impl Iterator<Item = &str> {
        self.nodes.iter().map(|node| node.name.as_str())
    }

    pub fn resource_ids(&self) -> impl Iterator<Item = &str> {
        self.resources.iter().map(|resource| resource.id.as_str())
    }
}

/// A summary of the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Status {
    pub cluster: Option<String>,
    /// The node that responds.
    pub seen_from: String,
    /// False if the cluster is down on this node or has no quorum here. Resources may then run
    /// elsewhere.
    pub live: bool,
    /// When this state was read. If the cluster is down on this node, when it last ran.
    pub as_of: Time,
    /// The version of the configuration: `ADMIN_EPOCH.EPOCH.0`.
    pub version: Option<String>,
    pub headline: String,
    /// The level of the worst problem.
    pub level: Option<Level>,
    pub quorum: Quorum,
    pub dc: Option<String>,
    /// Whether the cluster has no action to execute.
    pub at_rest: bool,
    /// The number of nodes by state.
    pub nodes: BTreeMap<String, usize>,
    /// The number of primitives by state.
    pub resources: BTreeMap<String, usize>,
    pub fencing: Fencing,
    pub maintenance: bool,
    /// The planned work in progress.
    pub jobs: Vec<JobSummary>,
    /// The ids of the hints that apply, but that an administrator has silenced.
    pub silenced_hints: Vec<String>,
    /// Pass it to `/events?after=` to receive every later event.
    pub cursor: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, ToSchema)]
pub struct Quorum {
    pub has: Option<bool>,
    pub votes: Option<u32>,
    pub expected: Option<u32>,
    pub needed: Option<u32>,
    /// The quorum device, if the cluster has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub witness: Option<Witness>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, ToSchema)]
pub struct Witness {
    pub host: String,
    /// Whether all members have its vote.
    pub votes: bool,
}

impl Quorum {
    /// Such as ` (witness w votes)`; empty without a witness.
    pub fn witness_text(&self) -> String {
        let text = |it: &Witness| {
            format!(" (witness {} {})", it.host, if it.votes { "votes" } else { "is lost" })
        };
        self.witness.as_ref().map(text).unwrap_or_default()
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, ToSchema)]
pub struct Fencing {
    pub enabled: Option<bool>,
    pub devices: usize,
    /// The devices that run.
    pub answering: usize,
    /// Whether a node would be fenced by its watchdog, without a device.
    pub watchdog: bool,
}

words! {
    /// `act`: an administrator must act. `wait`: the cluster is recovering. `watch`: at risk.
    Level { Act = "act", Wait = "wait", Watch = "watch", }
}

/// Something that is wrong.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Problem {
    /// Stays the same while the problem lasts.
    pub id: String,
    pub level: Level,
    pub kind: String,
    pub subject: String,
    pub since: Option<Time>,
    pub text: String,
    /// The agent's exit reason.
    pub says: Option<String>,
    /// What the cluster is doing about it.
    pub now: Option<String>,
    /// What the administrator can do.
    pub help: String,
    pub command: Option<String>,
    /// The page or entry of the manual that says what to do, such as `docs/node-lost.md`.
    pub manual: String,
    /// The resources that are unavailable because of it.
    pub away: Vec<String>,
    /// The service that `subject` is, or is a part of.
    pub service: Option<String>,
    /// `away`, with each service once in place of its parts.
    pub services_down: Vec<String>,
    /// The kinds of the problems that follow from this one, and are therefore not listed.
    pub consequences: Vec<String>,
    /// `kind` and `subject` as types.
    #[serde(skip)]
    pub typed: (crate::problems::Kind, crate::problems::Subject),
}

impl Problem {
    /// Whether it has this kind, or includes a problem of this kind.
    pub fn includes(&self, kind: crate::problems::Kind) -> bool {
        self.typed.0 == kind || self.consequences.iter().any(|it| it == kind.word())
    }
}

words! {
    NodeKind { Member = "member", Remote = "remote", Guest = "guest", }
}

words! {
    NodeState {
        Online = "online",
        Joining = "joining",
        Leaving = "leaving",
        Offline = "offline",
        Lost = "lost",
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Node {
    pub name: String,
    /// The Corosync node id.
    pub id: Option<u32>,
    pub kind: NodeKind,
    pub state: NodeState,
    /// False while the node must be fenced.
    pub clean: bool,
    pub standby: bool,
    pub maintenance: bool,
    pub dc: bool,
    pub since: Option<Time>,
    /// The links from the responding node to this node.
    pub links: Vec<Link>,
    /// The latest fencing of this node.
    pub fencing: Option<NodeFencing>,
    /// The fence devices whose host list or host map includes this node, or that have neither.
    pub fence_devices: Vec<String>,
    /// The primitives that are active on the node, or were when it was lost.
    pub ran: Vec<String>,
    pub attributes: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Link {
    pub number: u8,
    pub address: Option<String>,
    pub up: bool,
}

words! {
    FencingState { Running = "running", Failed = "failed", Done = "done", }
}

#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct NodeFencing {
    /// The device, if the node has exactly one.
    pub device: Option<String>,
    /// `reboot`, `off` or `on`.
    pub action: String,
    pub state: FencingState,
    /// 1, plus the number of failures since the last success.
    #[serde(rename = "try")]
    pub attempt: usize,
    /// When it ended.
    pub at: Option<Time>,
    /// The exit reason of the last failure.
    pub says: Option<String>,
}

words! {
    ResourceKind { Primitive = "primitive", Group = "group", Clone = "clone", Bundle = "bundle", }
}

words! {
    /// `degraded`: only a part of it runs. `unknown`: its node is lost.
    ResourceState {
        Running = "running",
        Starting = "starting",
        Stopping = "stopping",
        Stopped = "stopped",
        Failed = "failed",
        Degraded = "degraded",
        Unknown = "unknown",
    }
}

words! {
    ResourceRole {
        Started = "started",
        Stopped = "stopped",
        Promoted = "promoted",
        Unpromoted = "unpromoted",
    }
}

/// A configured resource. A group, clone or bundle summarizes its members.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Resource {
    pub id: String,
    pub kind: ResourceKind,
    pub promotable: bool,
    /// The agent of a primitive, or of the only primitive in a clone or bundle.
    pub agent: Option<String>,
    pub fence_device: bool,
    /// Whether an administrator accepts that it stops.
    #[serde(skip)]
    pub is_expendable: bool,
    pub description: Option<String>,
    /// The group that contains it.
    pub group: Option<String>,
    /// The group, clone or bundle that directly contains it.
    pub parent: Option<String>,
    pub members: Vec<String>,
    /// The target role.
    pub wanted: ResourceRole,
    pub managed: bool,
    pub state: ResourceState,
    pub instances: Vec<Instance>,
    /// Where the next transition starts, promotes or demotes it.
    pub next: Vec<Location>,
    /// The online nodes that no location constraint or failure excludes.
    pub may_run: Vec<String>,
    /// For each online node that the constraints allow. Empty if no node publishes checks.
    pub readiness: Vec<super::NodeReadiness>,
    pub failures: Vec<Failure>,
    /// The parameters of `agent`. Secrets are `******`.
    pub parameters: BTreeMap<String, String>,
    /// Whether its health checks pass. Null if the cluster monitors none.
    pub answers: Option<bool>,
    pub last_test: Option<crate::last_test::LastTest>,
}

impl Resource {
    /// Whether it is a group at the top of the configuration: a service whose members are its parts.
    pub fn has_parts(&self) -> bool {
        self.kind == ResourceKind::Group && self.parent.is_none()
    }

    pub fn is_health_check(&self) -> bool {
        self.members.is_empty() && self.agent.as_deref() == Some("ocf:quorate:HealthCheck")
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Instance {
    pub node: String,
    pub role: ResourceRole,
    pub state: ResourceState,
    pub since: Option<Time>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ToSchema)]
pub struct Location {
    pub node: String,
    pub role: ResourceRole,
}

/// A failed operation that was not cleaned up.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Failure {
    /// The primitive that failed.
    pub resource: String,
    pub task: String,
    pub node: String,
    pub at: Option<Time>,
    /// The agent's exit status.
    pub code: i32,
    /// The meaning of `code`, or why the agent did not finish.
    pub name: String,
    /// The agent's exit reason.
    pub says: Option<String>,
    /// The fail count on this node.
    pub count: i32,
    /// The migration threshold.
    pub limit: i32,
    /// Whether the resource may not run on this node until a cleanup.
    #[serde(rename = "final")]
    pub is_final: bool,
}

/// A recorded operation of a resource.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Operation {
    pub resource: String,
    pub node: String,
    /// `start`, `monitor`, `probe`, ….
    pub task: String,
    pub interval_s: f64,
    pub at: Option<Time>,
    /// Null while it is pending.
    pub took_s: Option<f64>,
    pub code: i32,
    pub name: String,
    pub failed: bool,
    pub says: Option<String>,
}
