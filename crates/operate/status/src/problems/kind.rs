//! The levels, kinds and subjects of problems. Their text forms are part of the HTTP API and the
//! metrics.

use std::fmt;

/// Whether an administrator must act. The worst level sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Level {
    /// The cluster cannot solve the problem.
    Act,
    /// The cluster is solving the problem.
    Wait,
    /// No action is urgent: services are at risk, or an administrator set this state on purpose.
    Watch,
}

impl Level {
    pub const ALL: [Level; 3] = [Level::Act, Level::Wait, Level::Watch];

    pub fn word(self) -> &'static str {
        match self {
            Level::Act => "act",
            Level::Wait => "wait",
            Level::Watch => "watch",
        }
    }

    pub fn parse(word: &str) -> Option<Level> {
        Level::ALL.into_iter().find(|level| level.word() == word)
    }
}

macro_rules! kinds {
    ($($(#[$doc:meta])* $kind:ident = $word:literal,)*) => {
        /// What is wrong. Within a level, problems sort in this order: causes before consequences.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Kind {
            $($(#[$doc])* $kind,)*
        }

        impl Kind {
            pub const ALL: &[Kind] = &[$(Kind::$kind,)*];

            pub fn word(self) -> &'static str {
                match self {
                    $(Kind::$kind => $word,)*
                }
            }
        }
    };
}

kinds! {
    /// The cluster does not run on the local node.
    ClusterDown = "cluster_down",
    /// The local partition has no quorum.
    NoQuorum = "no_quorum",
    /// A node is unclean and not fenced yet.
    NodeLost = "node_lost",
    DaemonDown = "daemon_down",
    NoDc = "no_dc",
    /// The DC is a member, but does not respond.
    NodeUnresponsive = "node_unresponsive",
    /// Fencing is enabled without a fence device, so no resource starts.
    NoFenceDevice = "no_fence_device",
    /// The cluster does not recover a resource, for example after a failed stop.
    ResourceBlocked = "resource_blocked",
    /// A resource is active on more than one node.
    MultipleActive = "multiple_active",
    /// A resource should be running, but is not running on any node.
    ResourceStopped = "resource_stopped",
    /// A promotable clone runs without a promoted instance.
    NotPromoted = "not_promoted",
    /// The DC is delaying an action that keeps repeating.
    ActionRepeats = "action_repeats",
    /// Fencing is enabled, but nothing would fence a node now.
    NodeNotFenceable = "node_not_fenceable",
    /// The configured fencing fails in a split, or makes Pacemaker exit.
    FencingUnsafe = "fencing_unsafe",
    /// A node cannot write the CIB to its disk.
    CibNotSaved = "cib_not_saved",
    DiskHangs = "disk_hangs",
    NodePausing = "node_pausing",
    LinkLossy = "link_lossy",
    LinkFlapping = "link_flapping",
    LinkSlow = "link_slow",
    /// A link drops large packets without an error.
    PathMtu = "path_mtu",
    /// A job needs an administrator, such as the turn of a node whose work has failed.
    PlannedWorkStuck = "planned_work_stuck",
    /// A node has the turn for planned work.
    PlannedWork = "planned_work",
    NodeOffline = "node_offline",
    /// Like `NodeOffline`, in a cluster without Pacemaker.
    NodeAbsent = "node_absent",
    /// A member does not have the vote of the quorum device.
    WitnessLost = "witness_lost",
    /// The loss of one more vote ends quorum.
    QuorumAtRisk = "quorum_at_risk",
    FenceDeviceDown = "fence_device_down",
    LinkDown = "link_down",
    /// A resource runs, but has failures that were not cleaned up.
    ResourceFailed = "resource_failed",
    /// A resource stays down if a certain node fails.
    NodeLossNotSurvived = "node_loss_not_survived",
    /// A join replaced a node's configuration by a different one that was not newer.
    ConfigurationDiscarded = "configuration_discarded",
    ConfigurationError = "configuration_error",
    /// An update has replaced the executable of local daemons that still run.
    RestartPending = "restart_pending",
    /// The whole cluster is in maintenance mode, or all resources are stopped by an option.
    Maintenance = "maintenance",
    NodeMaintenance = "node_maintenance",
    NodeStandby = "node_standby",
    ResourceUnmanaged = "resource_unmanaged",
    FencingDisabled = "fencing_disabled",
}

impl Kind {
    pub fn parse(word: &str) -> Option<Kind> {
        Kind::ALL.iter().copied().find(|kind| kind.word() == word)
    }

    /// Whether the engine has found a node or link to be sick but not dead.
    pub fn is_sickness(self) -> bool {
        (Kind::DiskHangs..=Kind::PathMtu).contains(&self)
    }

    /// Whether an administrator set this state on purpose.
    pub fn is_intentional(self) -> bool {
        use Kind::{Maintenance, NodeMaintenance, NodeStandby, PlannedWork, ResourceUnmanaged};
        matches!(
            self,
            Maintenance | NodeMaintenance | NodeStandby | PlannedWork | ResourceUnmanaged
        )
    }
}

/// What a problem is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Subject {
    Cluster,
    Node(String),
    /// A configured id, without an instance number.
    Resource(String),
    /// A link from the local node.
    Link {
        peer: String,
        number: u8,
    },
    /// A daemon of the local node.
    Daemon(String),
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Subject::Cluster => f.write_str("cluster"),
            Subject::Node(name) | Subject::Resource(name) | Subject::Daemon(name) => {
                f.write_str(name)
            }
            Subject::Link { peer, number } => write!(f, "{peer}/{number}"),
        }
    }
}
