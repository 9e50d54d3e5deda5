//! Meta-attributes of resources, and the attributes of their operations.
//!
//! Each row is `setting(name, type, default, short description, long description)`. `SAME` means
//! that the long description equals the short one.
//!
//! Source: `spec/cib.md` §15.4, §15.6.

use super::{Kind, SAME, Setting, setting};

/// Meta-attributes of primitives, in the order of upstream's lists.
pub static PRIMITIVE: &[Setting] = &[
    setting(
        "priority",
        Kind::Score,
        Some("0"),
        "Resource assignment priority",
        "If not all resources can be active, the cluster will stop lower-priority resources in \
         order to keep higher-priority ones active.",
    ),
    setting(
        "critical",
        Kind::Boolean,
        Some("true"),
        "Default value for influence in colocation constraints",
        "Use this value as the default for influence in all colocation constraints involving this \
         resource, as well as in the implicit colocation constraints created if this resource is \
         in a group.",
    ),
    setting(
        "target-role",
        Kind::Select(&["Stopped", "Started", "Unpromoted", "Promoted"]),
        Some("Started"),
        "State the cluster should attempt to keep this resource in",
        "\"Stopped\" forces the resource to be stopped. \"Started\" allows the resource to be \
         started (and in the case of promotable clone resources, promoted if appropriate). \
         \"Unpromoted\" allows the resource to be started, but only in the unpromoted role if the \
         resource is promotable. \"Promoted\" is equivalent to \"Started\".",
    ),
    setting(
        "is-managed",
        Kind::Boolean,
        Some("true"),
        "Whether the cluster is allowed to actively change the resource's state",
        "If false, the cluster will not start, stop, promote, or demote the resource on any node. \
         Recurring actions for the resource are unaffected. If true, a true value for the \
         maintenance-mode cluster option, the maintenance node attribute, or the maintenance \
         resource meta-attribute overrides this.",
    ),
    setting(
        "maintenance",
        Kind::Boolean,
        Some("false"),
        "If true, the cluster will not schedule any actions involving the resource",
        "If true, the cluster will not start, stop, promote, or demote the resource on any node, \
         and will pause any recurring monitors (except those specifying role as \"Stopped\"). If \
         false, a true value for the maintenance-mode cluster option or maintenance node \
         attribute overrides this.",
    ),
    setting(
        "resource-stickiness",
        Kind::Score,
        None,
        "Score to add to the current node when a resource is already active",
        "Score to add to the current node when a resource is already active. This allows running \
         resources to stay where they are, even if they would be placed elsewhere if they were \
         being started from a stopped state. The default is 1 for individual clone instances, and \
         0 for all other resources.",
    ),
    setting(
        "requires",
        Kind::Select(&["nothing", "quorum", "fencing", "unfencing"]),
        None,
        "Conditions under which the resource can be started",
        "Conditions under which the resource can be started. \"nothing\" means the cluster can \
         always start this resource. \"quorum\" means the cluster can start this resource only if \
         a majority of the configured nodes are active. \"fencing\" means the cluster can start \
         this resource only if a majority of the configured nodes are active and any failed or \
         unknown nodes have been fenced. \"unfencing\" means the cluster can start this resource \
         only if a majority of the configured nodes are active and any failed or unknown nodes \
         have been fenced, and only on nodes that have been unfenced. The default is \"quorum\" \
         for resources with a class of stonith; otherwise, \"unfencing\" if unfencing is active \
         in the cluster; otherwise, \"fencing\" if the fencing-enabled cluster option is true; \
         otherwise, \"quorum\".",
    ),
    setting(
        "migration-threshold",
        Kind::Score,
        Some("INFINITY"),
        "Number of failures on a node before the resource becomes ineligible to run there.",
        "Number of failures that may occur for this resource on a node, before that node is \
         marked ineligible to host this resource. A value of 0 indicates that this feature is \
         disabled (the node will never be marked ineligible). By contrast, the cluster treats \
         \"INFINITY\" (the default) as a very large but finite number. This option has an effect \
         only if the failed operation specifies its on-fail attribute as \"restart\" (the \
         default), and additionally for failed start operations, if the start-failure-is-fatal \
         cluster property is set to false.",
    ),
    setting(
        "failure-timeout",
        Kind::Duration,
        Some("0"),
        "Number of seconds before acting as if a failure had not occurred",
        "Number of seconds after a failed action for this resource before acting as if the \
         failure had not occurred, and potentially allowing the resource back to the node on \
         which it failed. A value of 0 indicates that this feature is disabled.",
    ),
    setting(
        "multiple-active",
        Kind::Select(&["block", "stop_only", "stop_start", "stop_unexpected"]),
        Some("stop_start"),
        "What to do if the cluster finds the resource active on more than one node",
        "What to do if the cluster finds the resource active on more than one node. \"block\" \
         means to mark the resource as unmanaged. \"stop_only\" means to stop all active \
         instances of this resource and leave them stopped. \"stop_start\" means to stop all \
         active instances of this resource and start the resource in one location only. \
         \"stop_unexpected\" means to stop all active instances of this resource except where the \
         resource should be active. (This should be used only when extra instances are not \
         expected to disrupt existing instances, and the resource agent's monitor of an existing \
         instance is capable of detecting any problems that could be caused. Note that any \
         resources ordered after this one will still need to be restarted.)",
    ),
    setting(
        "allow-migrate",
        Kind::Boolean,
        None,
        "Whether the cluster should try to \"live migrate\" this resource when it needs to be \
         moved",
        "Whether the cluster should try to \"live migrate\" this resource when it needs to be \
         moved. The default is true for ocf:pacemaker:remote resources, and false otherwise.",
    ),
    setting(
        "allow-unhealthy-nodes",
        Kind::Boolean,
        Some("false"),
        "Whether the resource should be allowed to run on a node even if the node's health score \
         would otherwise prevent it",
        SAME,
    ),
    setting(
        "container-attribute-target",
        Kind::String,
        None,
        "Where to check user-defined node attributes",
        "Whether to check user-defined node attributes on the physical host where a container is \
         running or on the local node. This is usually set for a bundle resource and inherited by \
         the bundle's primitive resource. A value of \"host\" means to check user-defined node \
         attributes on the underlying physical host. Any other value means to check user-defined \
         node attributes on the local node (for a bundled primitive resource, this is the bundle \
         node).",
    ),
    setting(
        "remote-node",
        Kind::String,
        None,
        "Name of the Pacemaker Remote guest node this resource is associated with, if any",
        "Name of the Pacemaker Remote guest node this resource is associated with, if any. If \
         specified, this both enables the resource as a guest node and defines the unique name \
         used to identify the guest node. The guest must be configured to run the Pacemaker \
         Remote daemon when it is started. WARNING: This value cannot overlap with any resource \
         or node IDs.",
    ),
    setting(
        "remote-addr",
        Kind::String,
        None,
        "If remote-node is specified, the IP address or hostname used to connect to the guest via \
         Pacemaker Remote",
        "If remote-node is specified, the IP address or hostname used to connect to the guest via \
         Pacemaker Remote. The Pacemaker Remote daemon on the guest must be configured to accept \
         connections on this address. The default is the value of the remote-node meta-attribute.",
    ),
    setting(
        "remote-port",
        Kind::Port,
        Some("3121"),
        "If remote-node is specified, port on the guest used for its Pacemaker Remote connection",
        "If remote-node is specified, the port on the guest used for its Pacemaker Remote \
         connection. The Pacemaker Remote daemon on the guest must be configured to listen on \
         this port.",
    ),
    setting(
        "remote-connect-timeout",
        Kind::Timeout,
        Some("60s"),
        "If remote-node is specified, how long before a pending Pacemaker Remote guest connection \
         times out.",
        SAME,
    ),
    setting(
        "remote-allow-migrate",
        Kind::Boolean,
        Some("true"),
        "If remote-node is specified, this acts as the allow-migrate meta-attribute for the \
         implicit remote connection resource (ocf:pacemaker:remote).",
        SAME,
    ),
];

/// Meta-attributes specific to groups. Groups also accept [`PRIMITIVE`], which members inherit.
pub static GROUP: &[Setting] = &[
    setting(
        "ordered",
        Kind::Boolean,
        Some("true"),
        "Whether members start one after the other",
        "If false, the members of the group need not wait for each other.",
    )
    .deprecated(),
    setting(
        "collocated",
        Kind::Boolean,
        Some("true"),
        "Whether members run on the same node",
        "If false, the members of the group may run on different nodes.",
    )
    .deprecated(),
];

/// Meta-attributes specific to clones. Clones also accept [`PRIMITIVE`].
#[rustfmt::skip]
pub static CLONE: &[Setting] = &[
    setting(
        "clone-max",
        Kind::NonnegativeInteger,
        None,
        "Maximum number of instances",
        "Maximum number of instances of the resource in the cluster. The default is the \
         number of nodes.",
    ),
    setting(
        "clone-node-max",
        Kind::NonnegativeInteger,
        Some("1"),
        "How many instances one node may run",
        "How many instances one node may run. A value above 1 needs globally-unique=true.",
    ),
    setting("clone-min", Kind::NonnegativeInteger, None, "How many instances must run before resources ordered after the clone may start", SAME),
    setting("globally-unique", Kind::Boolean, Some("false"), "Whether each instance performs a distinct function", SAME),
    setting("notify", Kind::Boolean, Some("false"), "Whether instances are notified before and after others start or stop", SAME),
    setting("ordered", Kind::Boolean, Some("false"), "Whether instances start one after the other", SAME),
    setting("interleave", Kind::Boolean, Some("false"), "Whether ordering between clones applies only to instances on the same node", SAME),
    setting("promotable", Kind::Boolean, Some("false"), "Whether instances can be promoted", SAME),
    setting("promoted-max", Kind::NonnegativeInteger, Some("1"), "How many instances may be promoted", SAME),
    setting("promoted-node-max", Kind::NonnegativeInteger, Some("1"), "How many instances may be promoted on one node", SAME),
];

#[rustfmt::skip]
pub static OPERATION: &[Setting] = &[
    setting("name", Kind::String, None, "The action to perform", SAME),
    setting("interval", Kind::Duration, Some("0"), "How often to repeat the action", "How often to repeat the action; 0 means that it is not repeated."),
    setting("timeout", Kind::Duration, Some("20s"), "How long the action may take", SAME),
    setting(
        "on-fail",
        Kind::Select(&[
            "ignore",
            "block",
            "stop",
            "restart",
            "demote",
            "standby",
            "fence",
            "restart-container",
        ]),
        None,
        "What to do when the action fails",
        "What to do when the action fails. For stop actions, the default is \"fence\" if fencing \
         is enabled, and otherwise \"block\". For other actions, it is \"restart-container\" if \
         the resource runs in a container, and otherwise \"restart\".",
    ),
    setting("role", Kind::Select(&["Stopped", "Started", "Unpromoted", "Promoted"]), None, "The resource role in which a recurring action runs", SAME),
    setting("enabled", Kind::Boolean, Some("true"), "Whether a recurring action runs", SAME),
    setting("record-pending", Kind::Boolean, Some("true"), "Whether the action is recorded as pending while it runs", SAME),
    setting("start-delay", Kind::Duration, Some("0"), "How long to wait before the first execution", SAME),
    setting("interval-origin", Kind::String, None, "The date that a recurring action's repetitions are counted from", SAME),
];
