//! The table of cluster options (`crm_config`). Add new options here, in this format:
//!
//! ```text
//! KEY: value type = "name" formerly "listed alias" once "unlisted alias", default;
//!     Daemon whose metadata lists it [readers] flags;
//!     "short description", "long description";
//! ```
//!
//! Both kinds of alias are accepted in the CIB, but only a `formerly` alias gets its own row in
//! option lists. `readers` are the components that read the option ([`Reader`]). The flags are
//! `advanced`, `generated` and `deprecated`.
//!
//! Code reads an option by its key ([`super::Values::get`]). Names, types, defaults and
//! descriptions are a public interface, since front ends display them.
//! Source: `spec/cib.md` §15.2.

use std::time::Duration;

use base::Score;

use super::choices::{FencingAction, FencingReaction, HealthStrategy, NoQuorum, Placement};
use super::read::{Integer, Key, Natural, Percentage, Timeout, Value, Version};
use super::{Daemon, Reader, Setting, former, setting};

macro_rules! options {
    ($(
        $key:ident: $type:ty = $name:literal $(formerly $former:literal)? $(once $once:literal)?,
            $default:expr;
            $daemon:ident [$($reader:ident),+] $($mark:ident)*;
            $short:literal $(, $long:literal)?;
    )+) => {
        $(
            #[doc = concat!("`", $name, "`: ", $short, ".")]
            pub const $key: Key<$type> = Key::new(&Setting {
                aliases: &[$($former,)? $($once)?],
                daemon: Some(Daemon::$daemon),
                readers: &[$(Reader::$reader),+],
                ..setting($name, <$type as Value>::KIND, $default, $short, concat!($($long)?))
                    $(.$mark())*
            });
        )+

        /// The options of the cluster, in the order of upstream's lists, each followed by its
        /// former name.
        pub static CLUSTER: &[Setting] = &[$(
            *$key.setting(),
            $(former($former, concat!("Deprecated alias for ", $name), $key.setting()),)?
        )+];
    };
}

options! {
    DC_VERSION: Version = "dc-version", None;
        Controld [Scheduler] generated;
        "Pacemaker version on cluster node elected Designated Controller (DC)",
        "Includes a hash which identifies the exact revision the code was built from. Used for \
         diagnostic purposes.";

    CLUSTER_INFRASTRUCTURE: String = "cluster-infrastructure", None;
        Controld [Scheduler] generated;
        "The messaging layer on which Pacemaker is currently running",
        "Used for informational and diagnostic purposes.";

    CLUSTER_NAME: String = "cluster-name", None;
        Controld [Scheduler];
        "An arbitrary name for the cluster",
        "This optional value is mostly for users' convenience as desired in administration, but \
         may also be used in Pacemaker configuration rules via the #cluster-name node attribute, \
         and by higher-level tools and resource agents.";

    DC_DEADTIME: Duration = "dc-deadtime", Some("20s");
        Controld [Controller];
        "How long to wait for a response from other nodes during start-up",
        "The optimal value will depend on the speed and load of your network and the type of \
         switches used.";

    CLUSTER_RECHECK_INTERVAL: Duration = "cluster-recheck-interval", Some("15min");
        Controld [Controller];
        "Polling interval to recheck cluster state and evaluate rules with date specifications",
        "Pacemaker is primarily event-driven, and looks ahead to know when to recheck cluster \
         state for failure-timeout settings and most time-based rules. However, it will also \
         recheck the cluster after this amount of inactivity, to evaluate rules with date \
         specifications and serve as a fail-safe for certain types of scheduler bugs. A value of 0 \
         disables polling. A positive value sets an interval in seconds, unless other units are \
         specified (for example, \"5min\").";

    ELECTION_TIMEOUT: Duration = "election-timeout", Some("2min");
        Controld [Controller] advanced;
        "Declare an election failed if it is not decided within this much time. If you need to \
         adjust this value, it probably indicates the presence of a bug.";

    SHUTDOWN_ESCALATION: Duration = "shutdown-escalation", Some("20min");
        Controld [Controller] advanced;
        "Exit immediately if shutdown does not complete within this much time. If you need to \
         adjust this value, it probably indicates the presence of a bug.";

    JOIN_INTEGRATION_TIMEOUT: Duration = "join-integration-timeout" once "crmd-integration-timeout", Some("3min");
        Controld [Controller] advanced;
        "If you need to adjust this value, it probably indicates the presence of a bug.";

    JOIN_FINALIZATION_TIMEOUT: Duration = "join-finalization-timeout" once "crmd-finalization-timeout", Some("30min");
        Controld [Controller] advanced;
        "If you need to adjust this value, it probably indicates the presence of a bug.";

    TRANSITION_DELAY: Duration = "transition-delay" once "crmd-transition-delay", Some("0s");
        Controld [Controller] advanced;
        "Enabling this option will slow down cluster recovery under all conditions",
        "Delay cluster recovery for this much time to allow for additional events to occur. Useful \
         if your configuration is sensitive to the order in which ping updates arrive.";

    NO_QUORUM_POLICY: NoQuorum = "no-quorum-policy", Some("stop");
        Schedulerd [Scheduler, Controller];
        "What to do when the cluster does not have quorum";

    SHUTDOWN_LOCK: bool = "shutdown-lock", Some("false");
        Schedulerd [Scheduler, Controller];
        "Whether to lock resources to a cleanly shut down node",
        "When true, resources active on a node when it is cleanly shut down are kept \"locked\" to \
         that node (not allowed to run elsewhere) until they start again on that node after it \
         rejoins (or for at most shutdown-lock-limit, if set). Stonith resources and Pacemaker \
         Remote connections are never locked. Clone and bundle instances and the promoted role of \
         promotable clones are currently never locked, though support could be added in a future \
         release.";

    SHUTDOWN_LOCK_LIMIT: Duration = "shutdown-lock-limit", Some("0");
        Schedulerd [Scheduler];
        "Do not lock resources to a cleanly shut down node longer than this",
        "If shutdown-lock is true and this is set to a nonzero time duration, shutdown locks will \
         expire after this much time has passed since the shutdown was initiated, even if the node \
         has not rejoined.";

    ENABLE_ACL: bool = "enable-acl", Some("false");
        Based [AccessControl];
        "Enable Access Control Lists (ACLs) for the CIB";

    SYMMETRIC_CLUSTER: bool = "symmetric-cluster", Some("true");
        Schedulerd [Scheduler];
        "Whether resources can run on any node by default";

    MAINTENANCE_MODE: bool = "maintenance-mode", Some("false");
        Schedulerd [Scheduler, Controller];
        "Whether the cluster should refrain from monitoring, starting, and stopping resources";

    START_FAILURE_IS_FATAL: bool = "start-failure-is-fatal", Some("true");
        Schedulerd [Scheduler];
        "Whether a start failure should prevent a resource from being recovered on the same node",
        "When true, the cluster will immediately ban a resource from a node if it fails to start \
         there. When false, the cluster will instead check the resource's fail count against its \
         migration-threshold.";

    ENABLE_STARTUP_PROBES: bool = "enable-startup-probes", Some("true");
        Schedulerd [Scheduler] deprecated;
        "Whether the cluster should check for active resources during start-up";

    FENCE_REMOTE_WITHOUT_QUORUM: bool = "fence-remote-without-quorum", Some("false");
        Schedulerd [Scheduler] advanced;
        "Whether remote nodes can be fenced without quorum",
        "By default, an inquorate node can not fence Pacemaker Remote nodes that are part of its \
         partition as long as the cluster thinks they can be restarted.  If true, inquorate nodes \
         will be able to fence remote nodes regardless.";

    FENCING_ENABLED: bool = "fencing-enabled" formerly "stonith-enabled", Some("true");
        Schedulerd [Scheduler, Controller, Doctor] advanced;
        "Whether nodes may be fenced as part of recovery",
        "If false, unresponsive nodes are immediately assumed to be harmless, and resources that \
         were active on them may be recovered elsewhere. This can result in a \"split-brain\" \
         situation, potentially leading to data loss and/or service unavailability.";

    FENCING_ACTION: FencingAction = "fencing-action" formerly "stonith-action", Some("reboot");
        Schedulerd [Scheduler];
        "Action to send to fence device when a node needs to be fenced";

    FENCING_REACTION: FencingReaction = "fencing-reaction" formerly "fence-reaction", Some("stop");
        Controld [Controller];
        "How a cluster node should react if notified of its own fencing",
        "A cluster node may receive notification of a \"succeeded\" fencing that targeted it if \
         fencing is misconfigured, or if fabric fencing is in use that doesn't cut cluster \
         communication. Use \"stop\" to attempt to immediately stop Pacemaker and stay stopped, or \
         \"panic\" to attempt to immediately reboot the local node, falling back to stop on \
         failure.";

    FENCING_TIMEOUT: Duration = "fencing-timeout" formerly "stonith-timeout", Some("60s");
        Schedulerd [Scheduler];
        "How long to wait for on, off, and reboot fence actions to complete by default";

    HAVE_WATCHDOG: bool = "have-watchdog", Some("false");
        Schedulerd [Scheduler, Doctor] generated;
        "Whether watchdog integration is enabled",
        "This is set automatically by the cluster according to whether SBD is detected to be in \
         use. User-configured values are ignored. The value `true` is meaningful if diskless SBD is \
         used and `fencing-watchdog-timeout` is nonzero. In that case, if fencing is required, \
         watchdog-based self-fencing will be performed via SBD without requiring a fencing resource \
         explicitly configured.";

    FENCING_WATCHDOG_TIMEOUT: Timeout = "fencing-watchdog-timeout" formerly "stonith-watchdog-timeout", Some("0");
        Controld [Controller, Fencer];
        "How long before nodes can be assumed to be safely down when watchdog-based self-fencing \
         via SBD is in use",
        "If this is set to a positive value, lost nodes are assumed to achieve self-fencing using \
         watchdog-based SBD within this much time. This does not require a fencing resource to be \
         explicitly configured, though a fence_watchdog resource can be configured, to limit use to \
         specific nodes. If this is set to 0 (the default), the cluster will never assume \
         watchdog-based self-fencing. If this is set to a negative value, the cluster will use \
         twice the local value of the `SBD_WATCHDOG_TIMEOUT` environment variable if that is \
         positive, or otherwise treat this as 0. WARNING: When used, this timeout must be larger \
         than `SBD_WATCHDOG_TIMEOUT` on all nodes that use watchdog-based SBD, and Pacemaker will \
         refuse to start on any of those nodes where this is not true for the local value or SBD is \
         not active. When this is set to a negative value, `SBD_WATCHDOG_TIMEOUT` must be set to \
         the same value on all nodes that use SBD, otherwise data corruption or loss could occur.";

    FENCING_MAX_ATTEMPTS: Score = "fencing-max-attempts" formerly "stonith-max-attempts", Some("10");
        Controld [Controller];
        "How many times fencing can fail before it will no longer be immediately re-attempted on a \
         target";

    CONCURRENT_FENCING: bool = "concurrent-fencing", Some("true");
        Schedulerd [Scheduler] deprecated;
        "Allow performing fencing operations in parallel";

    STARTUP_FENCING: bool = "startup-fencing", Some("true");
        Schedulerd [Scheduler] advanced;
        "Whether to fence unseen nodes at start-up",
        "Setting this to false may lead to a \"split-brain\" situation, potentially leading to \
         data loss and/or service unavailability.";

    PRIORITY_FENCING_DELAY: Duration = "priority-fencing-delay", Some("0");
        Schedulerd [Scheduler];
        "Apply fencing delay targeting the lost nodes with the highest total resource priority",
        "Apply specified delay for the fencings that are targeting the lost nodes with the highest \
         total resource priority in case we don't have the majority of the nodes in our cluster \
         partition, so that the more significant nodes potentially win any fencing match, which is \
         especially meaningful under split-brain of 2-node cluster. A promoted resource instance \
         takes the base priority + 1 on calculation if the base priority is not 0. Any \
         static/random delays that are introduced by `pcmk_delay_base/max` configured for the \
         corresponding fencing resources will be added to this delay. This delay should be \
         significantly greater than, safely twice, the maximum `pcmk_delay_base/max`. By default, \
         priority fencing delay is disabled.";

    NODE_PENDING_TIMEOUT: Duration = "node-pending-timeout", Some("0");
        Schedulerd [Controller, Scheduler];
        "How long to wait for a node that has joined the cluster to join the controller process \
         group",
        "Fence nodes that do not join the controller process group within this much time after \
         joining the cluster, to allow the cluster to continue managing resources. A value of 0 \
         means never fence pending nodes. Setting the value to 2h means fence nodes after 2 hours.";

    CLUSTER_DELAY: Duration = "cluster-delay", Some("60s");
        Schedulerd [Scheduler];
        "Maximum time for node-to-node communication",
        "The node elected Designated Controller (DC) will consider an action failed if it does not \
         get a response from the node executing the action within this time (after considering the \
         action's own timeout). The \"correct\" value will depend on the speed and load of your \
         network and cluster nodes.";

    LOAD_THRESHOLD: Percentage = "load-threshold", Some("80%");
        Controld [Controller];
        "Maximum amount of system load that should be used by cluster nodes",
        "The cluster will slow down its recovery process when the amount of system resources used \
         (currently CPU) approaches this limit";

    NODE_ACTION_LIMIT: Integer = "node-action-limit", Some("0");
        Controld [Controller];
        "Maximum number of jobs that can be scheduled per node (defaults to 2x cores)";

    BATCH_LIMIT: Integer = "batch-limit", Some("0");
        Schedulerd [Scheduler];
        "Maximum number of jobs that the cluster may execute in parallel across all nodes",
        "The \"correct\" value will depend on the speed and load of your network and cluster \
         nodes. If set to 0, the cluster will impose a dynamically calculated limit when any node \
         has a high load.";

    MIGRATION_LIMIT: Integer = "migration-limit", Some("-1");
        Schedulerd [Scheduler];
        "The number of live migration actions that the cluster is allowed to execute in parallel \
         on a node (-1 means no limit)";

    CLUSTER_IPC_LIMIT: Natural = "cluster-ipc-limit", None;
        Based [CibManager] deprecated;
        "Ignored";

    STOP_ALL_RESOURCES: bool = "stop-all-resources", Some("false");
        Schedulerd [Scheduler];
        "Whether the cluster should stop all active resources";

    STOP_REMOVED_RESOURCES: bool = "stop-removed-resources" formerly "stop-orphan-resources", Some("true");
        Schedulerd [Scheduler] deprecated;
        "Whether to stop resources that were removed from the configuration";

    CANCEL_REMOVED_ACTIONS: bool = "cancel-removed-actions" formerly "stop-orphan-actions", Some("true");
        Schedulerd [Scheduler] deprecated;
        "Whether to cancel recurring actions removed from the configuration";

    PE_ERROR_SERIES_MAX: Integer = "pe-error-series-max", Some("-1");
        Schedulerd [Scheduler];
        "The number of scheduler inputs resulting in errors to save",
        "Zero to disable, -1 to store unlimited.";

    PE_WARN_SERIES_MAX: Integer = "pe-warn-series-max", Some("5000");
        Schedulerd [Scheduler];
        "The number of scheduler inputs resulting in warnings to save",
        "Zero to disable, -1 to store unlimited.";

    PE_INPUT_SERIES_MAX: Integer = "pe-input-series-max", Some("4000");
        Schedulerd [Scheduler];
        "The number of scheduler inputs without errors or warnings to save",
        "Zero to disable, -1 to store unlimited.";

    NODE_HEALTH_STRATEGY: HealthStrategy = "node-health-strategy", Some("none");
        Schedulerd [Scheduler];
        "How cluster should react to node health attributes",
        "Requires external entities to create node attributes (named with the prefix \"#health\") \
         with values \"red\", \"yellow\", or \"green\".";

    NODE_HEALTH_BASE: Score = "node-health-base", Some("0");
        Schedulerd [Scheduler];
        "Base health score assigned to a node",
        "Only used when \"node-health-strategy\" is set to \"progressive\".";

    NODE_HEALTH_GREEN: Score = "node-health-green", Some("0");
        Schedulerd [Scheduler];
        "The score to use for a node health attribute whose value is \"green\"",
        "Only used when \"node-health-strategy\" is set to \"custom\" or \"progressive\".";

    NODE_HEALTH_YELLOW: Score = "node-health-yellow", Some("0");
        Schedulerd [Scheduler];
        "The score to use for a node health attribute whose value is \"yellow\"",
        "Only used when \"node-health-strategy\" is set to \"custom\" or \"progressive\".";

    NODE_HEALTH_RED: Score = "node-health-red", Some("-INFINITY");
        Schedulerd [Scheduler];
        "The score to use for a node health attribute whose value is \"red\"",
        "Only used when \"node-health-strategy\" is set to \"custom\" or \"progressive\".";

    PLACEMENT_STRATEGY: Placement = "placement-strategy", Some("default");
        Schedulerd [Scheduler];
        "How the cluster should allocate resources to nodes";

    // Quorate's own options come last.
    CONCURRENT_TRANSITIONS: bool = "concurrent-transitions", Some("true");
        Controld [Controller] advanced;
        "Whether a recovery may begin while slow actions of other resources run",
        "If false, an aborted transition waits for all its running actions before the next one \
         is planned. Only a DC that runs Quorate reads this option.";
}

const OWN_OPTIONS: usize = 1;

/// The options in `--list-options` and in the daemons' metadata, which must equal Pacemaker's.
pub static UPSTREAM_CLUSTER: &[Setting] = CLUSTER.split_at(CLUSTER.len() - OWN_OPTIONS).0;
