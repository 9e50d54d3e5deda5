//! The data types of a cluster: nodes, resources, failures and messages.
//! Source: `spec/scheduler.md` §2.
//!
//! [`Cluster`](crate::Cluster) owns them. Lists whose order affects the result are kept
//! in creation order, and are read backwards where the specification says "newest first".
//!
//! A *launcher* is a resource, such as a virtual machine or a container, inside which other
//! resources run. A *connection* is the `ocf:pacemaker:remote` resource of a remote or guest node.

use std::collections::BTreeMap;
use std::sync::Arc;

use ecow::{EcoString, EcoVec};
use xml::Element;

use crate::ids::{Allowed, NodeIx, NodeTable, RscIx};

pub use crate::attrs::Attrs;

/// The role of a resource. Comparisons rely on the order of the variants.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum Role {
    #[default]
    Unknown,
    Stopped,
    Started,
    Unpromoted,
    Promoted,
}

impl Role {
    /// The name used in output and in the configuration.
    pub fn name(self) -> &'static str {
        match self {
            Role::Unknown => "Unknown",
            Role::Stopped => "Stopped",
            Role::Started => "Started",
            Role::Unpromoted => "Unpromoted",
            Role::Promoted => "Promoted",
        }
    }

    /// The name in a status. Before Pacemaker 2.1, two roles had other names.
    pub fn shown(self, has_old_names: bool) -> &'static str {
        match self {
            Role::Unpromoted if has_old_names => "Slave",
            Role::Promoted if has_old_names => "Master",
            _ => self.name(),
        }
    }

    /// Parses a role, including the legacy names.
    pub fn parse(text: &str) -> Option<Role> {
        let is = |word: &str| text.eq_ignore_ascii_case(word);
        Some(if is("Stopped") {
            Role::Stopped
        } else if is("Started") {
            Role::Started
        } else if is("Unpromoted") || is("Slave") {
            Role::Unpromoted
        } else if is("Promoted") || is("Master") {
            Role::Promoted
        } else if is("Unknown") {
            Role::Unknown
        } else {
            return None;
        })
    }
}

/// Full cluster member, or a node reached through a resource.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeKind {
    /// Runs the cluster stack.
    Cluster,
    /// Runs pacemaker-remoted: remote and guest nodes.
    Remote,
}

/// A cluster, remote or guest node. Source: `spec/scheduler.md` §2.1.
#[derive(Clone, Debug)]
pub struct Node {
    pub id: EcoString,
    pub name: EcoString,
    pub kind: NodeKind,
    pub attrs: Attrs,
    pub utilization: BTreeMap<EcoString, i64>,
    /// The initial value of this node's entry in [`Resource::allowed`].
    pub base: Allowed,
    pub online: bool,
    pub unclean: bool,
    /// The node is joining the cluster and cannot run resources yet.
    pub pending: bool,
    pub shutdown: bool,
    pub maintenance: bool,
    pub standby: bool,
    /// The node is in standby because of `on-fail=standby`.
    pub fail_standby: bool,
    /// The node's state is known. While this is unset, a remote node can avoid fencing if its
    /// connection is recovered.
    pub seen: bool,
    /// Its resource history has been read.
    pub unpacked: bool,
    /// Its `expected` state is `member`, and it has not requested a shutdown.
    pub expected_up: bool,
    /// It has no `expected` state: it has neither joined nor been fenced since the cluster started.
    pub never_joined: bool,
    pub probes_allowed: bool,
    /// This remote or guest node must be fenced or recovered before it is used again.
    pub remote_reset: bool,
    /// The status section records that this remote node was fenced (`node_fenced`).
    pub remote_fenced: bool,
    /// The maintenance state last recorded for this remote node (`node_in_maintenance`).
    pub remote_maint: bool,
    pub is_dc: bool,
    /// The sum of the priorities of its active resources, for `priority-fencing-delay`.
    pub priority: i32,
    /// Active primitives.
    pub running: Vec<RscIx>,
    /// The connection resource of a remote or guest node.
    pub connection: Option<RscIx>,
    /// Its `node_state` element.
    pub state: Option<Arc<Element>>,
    /// One item per `lrm_resource` in `state`. It is `Some` if a probe found the resource stopped
    /// and its agent is unchanged, so that the check for configuration changes can skip it.
    pub absent: Vec<Option<RscIx>>,
}

/// The kind of a resource. Colocations are sorted by the order of the variants.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Variant {
    /// One agent instance.
    Primitive,
    /// Members that start in order, together.
    Group,
    /// Copies of a primitive or group.
    Clone,
    /// Containers with networking, storage and an inner clone.
    Bundle,
}

/// What to do about a resource found active on several nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum MultipleActive {
    /// Stop everywhere, start once.
    #[default]
    StopStart,
    /// Stop everywhere.
    StopOnly,
    /// Do nothing until an administrator intervenes.
    Block,
    /// Stop everywhere except on the assigned node.
    StopUnexpected,
}

/// Settings of a clone.
#[derive(Clone, Debug, Default)]
pub struct CloneData {
    pub promoted_max: i32,
    pub promoted_node_max: i32,
    pub clone_max: i32,
    pub clone_node_max: i32,
    pub ordered: bool,
    pub instances_created: i32,

    /// Template that instances are made from.
    pub child_xml: Option<Arc<Element>>,
}

/// One replica of a bundle (`spec/scheduler-unpack.md` §6.8).
#[derive(Clone, Debug)]
pub struct Replica {
    pub index: usize,
    pub ip_address: Option<EcoString>,
    pub container: RscIx,
    pub ip: Option<RscIx>,
    /// The connection to the Pacemaker Remote daemon in the container.
    pub remote: Option<RscIx>,
    /// The instance of the bundled primitive that runs in the container.
    pub child: Option<RscIx>,
    /// The guest node it provides.
    pub node: Option<NodeIx>,
}

/// Settings of a bundle.
#[derive(Clone, Debug, Default)]
pub struct BundleData {
    pub image: EcoString,
    /// `docker` or `podman`.
    pub runtime: EcoString,
    pub promoted_max: i32,
    pub replicas_max: i32,
    pub replicas_per_host: i32,
    /// The implicit clone of the bundled primitive, if the bundle has one.
    pub inner: Option<RscIx>,
    pub replicas: Vec<Replica>,
}

/// A primitive, or a collective (group, clone or bundle). Source: `spec/scheduler.md` §2.2.
#[derive(Clone, Debug)]
pub struct Resource {
    pub id: EcoString,
    /// The element, template expanded. Its id has no instance number.
    pub xml: Arc<Element>,
    pub variant: Variant,
    pub parent: Option<RscIx>,
    pub children: EcoVec<RscIx>,
    /// Type, class and provider.
    pub agent: [Option<EcoString>; 3],
    pub clone_number: Option<EcoString>,
    pub meta: Attrs,
    pub utilization: BTreeMap<EcoString, i64>,

    pub managed: bool,
    pub blocked: bool,
    /// An orphan: it has a history, but is no longer configured.
    pub removed: bool,
    /// An orphan whose history names a launcher (`container`).
    pub removed_launched: bool,
    pub failed: bool,
    /// Recovery from its failure requires a stop. With `on-fail=demote`, for example, it does not.
    pub stop_if_failed: bool,
    /// False for anonymous clones and bundles, and for their instances (`globally-unique`).
    pub unique: bool,
    pub promotable: bool,
    pub notify: bool,
    pub needs_quorum: bool,
    pub needs_fencing: bool,
    pub needs_unfencing: bool,
    pub fence_device: bool,
    pub is_connection: bool,
    /// Connection of a remote (not guest) node.
    pub is_remote: bool,
    /// Set for a bundle's connection: its container may itself run on a remote node.
    pub remote_nesting_allowed: bool,
    /// It is the container of a bundle replica.
    pub replica_container: bool,
    pub migratable: bool,
    pub critical: bool,
    pub maintenance: bool,
    /// It is probed only on nodes with `resource-discovery=exclusive`.
    pub exclusive_probes: bool,
    /// An operation has failed, but `on-fail` treats the failure as a success.
    pub ignore_failure: bool,
    pub start_pending: bool,
    /// The members of this group start in sequence.
    pub ordered: bool,
    /// The members of this group run on the same node.
    pub colocated: bool,

    /// The current role, according to the history.
    pub orig_role: Role,
    /// The role that `target-role` or a failure requires. For the planned role, see
    /// [`Plan::next_role`](crate::Plan::next_role).
    pub next_role: Role,
    pub multiple_active: MultipleActive,
    pub priority: i32,
    pub stickiness: i32,
    /// `migration-threshold`
    pub ban_after_failures: i32,
    pub failure_timeout_ms: u32,
    /// `reconnect_interval` of a remote connection; 0 if unset.
    pub remote_reconnect_ms: u32,

    /// The candidate nodes with their scores, which may be negative.
    pub allowed: NodeTable,
    /// The nodes on which its state is known.
    pub probed: NodeTable,
    pub active: Vec<NodeIx>,
    /// The node to which `shutdown-lock` ties it since `lock_time`.
    pub lock_node: Option<NodeIx>,
    pub lock_time: i64,
    /// The id used in the history, if it differs from `id` (as for clone instances).
    pub history_id: Option<EcoString>,
    pub pending_action: Option<EcoString>,
    pub pending_node: Option<NodeIx>,
    /// The source of a partial migration: `migrate_to` has succeeded, and `migrate_from` has no
    /// result yet.
    pub partial_source: Option<NodeIx>,
    pub partial_target: Option<NodeIx>,
    /// The source nodes of migrations after which the resource has yet to be stopped there.
    pub dangling_sources: Vec<NodeIx>,
    /// The virtual machine or container that it runs in or connects to.
    pub launcher: Option<RscIx>,
    /// The resources whose launcher it is.
    pub launched: Vec<RscIx>,
    pub clone: CloneData,
    pub bundle: BundleData,
}

/// A failed operation, for display.
#[derive(Clone, Debug)]
pub struct FailedOp {
    /// The history entry.
    pub xml: Arc<Element>,
    /// Name of the node.
    pub node: EcoString,
    /// Id of the resource it was found to belong to.
    pub rsc: EcoString,
    /// The exit status to show. It is the recorded one even where the scheduler treats it as
    /// another, such as "degraded" as success.
    pub rc: i32,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Severity {
    /// The configuration is wrong.
    ConfigError,
    /// The configuration is suspicious.
    ConfigWarning,
    /// The cluster cannot reach its configured state.
    Error,
    /// The cluster is degraded, for example by an unclean node.
    Warning,
    /// Logged as a warning, but does not mark the transition as having warnings.
    LogWarning,
    Notice,
}

/// Identifies messages whose wording differs between Pacemaker versions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MessageKind {
    #[default]
    Other,
    /// Fencing is enabled without a fence device. Older versions report this in three messages.
    NoFencing,
}

/// A diagnostic for the log or for `crm_verify`.
#[derive(Clone, Debug)]
pub struct Message {
    pub kind: MessageKind,
    pub severity: Severity,
    /// The function name that `crm_verify` 2.1 prints before the text.
    pub source: &'static str,
    pub text: String,
}

/// The XML attributes that identify a resource's agent.
pub(crate) const AGENT: [&str; 3] = ["type", "class", "provider"];
