//! The levels, kinds and subjects of problems. Their text forms are part of the HTTP API and the
//! metrics.

use std::fmt;

use serde::{Deserialize, Serialize};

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

/// Whether a check has passed, which decides on a checker's exit status. How urgent a problem is, is
/// its [`Level`]. The worst sorts last. Nodes exchange the names of the variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Severity {
    /// The check passed.
    Good,
    /// The check was skipped, or the result is informational.
    Note,
    /// The cluster works, but may not survive a failure.
    Warning,
    /// The cluster cannot work, or may lose data.
    #[serde(rename = "Problem")]
    Error,
}

macro_rules! kinds {
    ($($(#[$doc:meta])* $kind:ident = $word:literal $(in $check:literal)?,)*) => {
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

            /// The check under which `quorate doctor` lists it.
            pub fn check(self) -> &'static str {
                match self {
                    $($(Kind::$kind => $check,)?)*
                    _ => "cluster",
                }
            }
        }
    };
}

// `docs/kinds.md` is generated from these rows and their comments.
kinds! {
    /// The cluster does not run on the local node.
    ClusterDown = "cluster_down",
    /// Two machines send as the same node, with the transport `knet`. The second is not kept out.
    NodeIdConflict = "node_id_conflict" in "ring",
    /// The local partition has no quorum.
    NoQuorum = "no_quorum" in "ring",
    /// A node is unclean and not fenced yet.
    NodeLost = "node_lost",
    /// A daemon of the local node does not respond.
    DaemonDown = "daemon_down",
    /// The partition has no DC.
    NoDc = "no_dc",
    /// The user's role may not read whether the cluster has quorum and a DC.
    StateHidden = "state_hidden",
    /// A node is a member, but its controller does not respond, or has left managed resources running.
    NodeUnresponsive = "node_unresponsive",
    /// Fencing is enabled without a fence device, so no resource starts.
    NoFenceDevice = "no_fence_device" in "fencing",
    /// The cluster does not recover a resource, for example after a failed stop.
    ResourceBlocked = "resource_blocked",
    /// A resource is active on more than one node, or promoted on more nodes than it allows.
    MultipleActive = "multiple_active",
    /// A resource should be running, but is not running on any node.
    ResourceStopped = "resource_stopped",
    /// A promotable clone runs without a promoted instance.
    NotPromoted = "not_promoted",
    /// A resource stays down or unpromoted, because this site has lost its ticket or has put it in standby.
    TicketLost = "ticket_lost",
    /// The DC is delaying an action that keeps repeating.
    ActionRepeats = "action_repeats",
    /// Fencing is enabled, but nothing would fence a node now.
    NodeNotFenceable = "node_not_fenceable" in "fencing",
    /// The configured fencing fails in a split, reports success without fencing, or makes Pacemaker exit.
    FencingUnsafe = "fencing_unsafe" in "fencing",
    /// A node cannot write the CIB to its disk.
    CibNotSaved = "cib_not_saved",
    /// A write to a node's disk does not end.
    DiskHangs = "disk_hangs",
    /// A node's engine pauses repeatedly.
    NodePausing = "node_pausing",
    /// A link loses packets.
    LinkLossy = "link_lossy",
    /// A link fails repeatedly.
    LinkFlapping = "link_flapping",
    /// A link delays packets.
    LinkSlow = "link_slow",
    /// A link drops large packets without an error.
    PathMtu = "path_mtu",
    /// A job needs an administrator, such as the turn of a node whose work has failed.
    PlannedWorkStuck = "planned_work_stuck",
    /// A node has the turn for planned work.
    PlannedWork = "planned_work",
    /// A node is down, but not unclean.
    NodeOffline = "node_offline",
    /// A node is not in the ring, in a cluster without Pacemaker.
    NodeAbsent = "node_absent",
    /// A member does not have the vote of the quorum device.
    WitnessLost = "witness_lost",
    /// The loss of one more vote ends quorum.
    QuorumAtRisk = "quorum_at_risk",
    /// The resource of a fence device does not run.
    FenceDeviceDown = "fence_device_down",
    /// A link from the local node is down.
    LinkDown = "link_down" in "ring",
    /// A resource runs, but has failures that were not cleaned up, or its agent reports a problem.
    ResourceFailed = "resource_failed",
    /// A node's check of a fence device has failed.
    FenceDeviceUnusable = "fence_device_unusable" in "readiness",
    /// A node lacks something that a resource needs.
    NotReady = "not_ready" in "readiness",
    /// A resource works, but can do harm: its unit is enabled at boot or has longer timeouts, or
    /// its address is in use or has a wide netmask.
    ResourceUnsafe = "resource_unsafe" in "readiness",
    /// A node would not join the cluster after a reboot.
    WouldNotRejoin = "would_not_rejoin" in "readiness",
    /// A resource stays down if a certain node fails.
    NodeLossNotSurvived = "node_loss_not_survived",
    /// A join replaced a node's configuration by a different one that was not newer.
    ConfigurationDiscarded = "configuration_discarded",
    /// The configuration has an error.
    ConfigurationError = "configuration_error",
    /// An update has replaced the executable of local daemons that still run.
    RestartPending = "restart_pending",
    /// The whole cluster is in maintenance mode, or all resources are stopped by an option.
    Maintenance = "maintenance" in "fencing",
    /// A node is in maintenance mode.
    NodeMaintenance = "node_maintenance",
    /// A node is in standby.
    NodeStandby = "node_standby",
    /// The cluster does not manage a resource.
    ResourceUnmanaged = "resource_unmanaged",
    /// `stonith-enabled` is `false`.
    FencingDisabled = "fencing_disabled" in "fencing",

    // Hints: see `is_hint`.
    /// `no-quorum-policy=ignore` with more than two nodes: each partition would run the resources.
    QuorumIgnored = "quorum_ignored" in "fencing",
    /// A device can report success while the node runs: it has `method=cycle`, or only a query as
    /// its action.
    FencingUnconfirmed = "fencing_unconfirmed" in "fencing",
    /// A node lacks a mount folder, or does not start the cluster at boot.
    NotPrepared = "not_prepared" in "readiness",
    /// A resource, or one role of a promotable clone, has no recurring monitor. Fence devices,
    /// `Notify`, `SAPStartSrv`, and `Script` without `status` need none.
    NoMonitor = "no_monitor",
    /// A location constraint names a node that does not exist.
    UnknownNode = "unknown_node",

    // The checks of a change.
    SchemaViolation = "schema_violation",
    ConfigurationWarning = "configuration_warning",
    /// The scheduler complains about the cluster's state, not its configuration.
    SchedulerComplaint = "scheduler_complaint",
    SchedulerLog = "scheduler_log",
    UnknownAgent = "unknown_agent",
    /// The reason is the agent's name.
    NoMetadata = "no_metadata",
    MissingParameter = "missing_parameter",
    /// The reason is the parameter's name.
    UnknownParameter = "unknown_parameter",
    ParameterType = "parameter_type",
    NotUnique = "not_unique",
    ShortTimeout = "short_timeout",
    UnknownReference = "unknown_reference",
    Misspelt = "misspelt",
    UnintendedStop = "unintended_stop",
    /// The cluster will not act on the change now.
    Untested = "untested",
    /// The cluster will not do what an operation asks for.
    Unmet = "unmet",

    // The checks of a host. Each has one kind for all its results, good or bad.
    CorosyncConf = "corosync_conf" in "configuration",
    Names = "names" in "names",
    Network = "network" in "network",
    Key = "key" in "key",
    Votes = "votes" in "votes",
    Clock = "clock" in "clock",
    Disk = "disk" in "disk",
    Selinux = "selinux" in "selinux",
    Dlm = "dlm" in "dlm",
    Ring = "ring" in "ring",
    Token = "token" in "token",
    Version = "version" in "version",
    Peers = "peers" in "peers",
    Fencing = "fencing" in "fencing",
    Failover = "failover" in "failover",
    Remote = "remote" in "remote",
    Services = "services" in "services",
    Firewall = "firewall" in "firewall",
    Readiness = "readiness" in "readiness",
    HostInUse = "host_in_use",
    NodeUnchecked = "node_unchecked" in "nodes",
    /// Another node's doctor has found it, and sends no kind.
    Unknown = "unknown",
}

impl Kind {
    pub fn parse(word: &str) -> Option<Kind> {
        Kind::ALL.iter().copied().find(|kind| kind.word() == word)
    }

    /// Whether the engine has found a node or link to be sick but not dead.
    pub fn is_sickness(self) -> bool {
        (Kind::DiskHangs..=Kind::PathMtu).contains(&self)
    }

    /// Whether it is a likely mistake in a configuration that works. A hint affects neither the
    /// headline nor the level of the status, and causes no alert.
    pub fn is_hint(self) -> bool {
        (Kind::QuorumIgnored..=Kind::UnknownNode).contains(&self)
    }

    /// Whether the problem list can have it, as opposed to the checks of a change or a host.
    pub fn is_listed(self) -> bool {
        self <= Kind::UnknownNode
    }

    /// The page or entry of the manual that says what to do.
    pub fn manual(self) -> String {
        match self {
            Kind::ResourceStopped
            | Kind::ResourceBlocked
            | Kind::ResourceFailed
            | Kind::ActionRepeats => "docs/service-down.md".into(),
            Kind::NodeLost | Kind::NodeOffline => "docs/node-lost.md".into(),
            Kind::NoQuorum => "docs/no-quorum.md".into(),
            Kind::PlannedWorkStuck => "docs/job-stuck.md".into(),
            Kind::NotReady | Kind::Readiness => "docs/node-not-ready.md".into(),
            Kind::RestartPending => "docs/update.md".into(),
            _ if self.is_listed() => format!("docs/problems.md#{}", self.word()),
            _ => "docs/troubleshooting.md".into(),
        }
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
