//! The options of `report` and of the `cluster` commands, for their parsers and for `crm help`.

use base::options::{Arg, Opt, flag, hidden_alias, value};

use crate::commands::ClusterCmd;

/// The options of a `cluster` command. Empty if it has no table.
pub(crate) fn of_cluster(cmd: ClusterCmd) -> &'static [Opt] {
    match cmd {
        ClusterCmd::Init => INIT,
        ClusterCmd::Join => JOIN,
        ClusterCmd::Remove => REMOVE,
        ClusterCmd::CrashTest => CRASH_TEST,
        ClusterCmd::GeoInit => GEO_INIT,
        ClusterCmd::GeoJoin => GEO_JOIN,
        ClusterCmd::GeoInitArbitrator => GEO_INIT_ARBITRATOR,
        _ => &[],
    }
}

/// A crmsh flag that is accepted but not needed.
const fn ignored(long: &'static str, short: char) -> Opt {
    hidden_alias(long, short, "ignored", Arg::None)
}

// In these tables, a short name of ' ' means that the option has none. The empty string is the
// help group: `crm help` lists only the options without one.
const YES: Opt = flag("yes", 'y', "", "ask no questions");
const QUIET: Opt = flag("quiet", 'q', "", "print no progress messages");
const HOST: Opt = value("cluster-node", 'c', "HOST", "", "a node of the existing cluster");
const INTERFACE: Opt = value(
    "interface",
    'i',
    "INTERFACE",
    "",
    "use this interface or address for the cluster's traffic",
);
const AGENT: Opt = ignored("use-ssh-agent", ' ');
const NO_AGENT: Opt = ignored("no-use-ssh-agent", ' ');
const CLUSTERS: Opt = value("clusters", 's', "SITES", "", "all sites, as 'NAME=IP NAME=IP'");

pub(crate) const INIT: &[Opt] = &[
    YES,
    QUIET,
    value("name", 'n', "NAME", "", "the cluster's name"),
    value("node", 'N', "NODE", "", "also add this node, over ssh"),
    hidden_alias("nodes", ' ', "node", Arg::Required("")),
    INTERFACE,
    flag("multi-heartbeats", 'M', "", "use more than one link between the nodes"),
    flag("unicast", 'u', "", "the same as -t udpu, which does not encrypt; knet for several links"),
    flag("multicast", 'U', "", "the same as -t udp"),
    value("transport", 't', "TRANSPORT", "", "knet (default), udpu or udp"),
    flag("ipv6", 'I', "", "use IPv6 addresses"),
    value("admin-ip", 'A', "IP", "", "add a virtual IP address for administration"),
    value("sbd-device", 's', "DISK", "", "fence with sbd on this shared disk, which must be blank"),
    flag("enable-sbd", 'S', "", "fence with sbd and the watchdog, without a disk"),
    value("watchdog", 'w', "DEVICE", "", "sbd's watchdog device"),
    value("gfs2-device", 'g', "DISK", "", "create and mount GFS2 on this blank shared disk"),
    value("ocfs2-device", 'o', "DISK", "", "create and mount OCFS2 on this blank shared disk"),
    flag("cluster-lvm2", 'C', "", "put that file system on a shared LVM volume of all these disks"),
    value("mount-point", 'm', "FOLDER", "", "mount it here (default /srv/clusterfs)"),
    value(
        "qnetd-hostname",
        ' ',
        "[USER@]HOST",
        "",
        "set up a witness on this host, over ssh, and use it",
    ),
    value("qnetd-port", ' ', "PORT", "", "the witness's TCP port (default 5403)"),
    hidden_alias("qdevice-port", ' ', "qnetd-port", Arg::Required("")),
    value("qdevice-algo", ' ', "ALGORITHM", "", "ffsplit (default) or lms"),
    value("qdevice-tie-breaker", ' ', "NODE", "", "lowest (default), highest or a node id"),
    value(
        "qdevice-tls",
        ' ',
        "TLS",
        "",
        "on (default), required, or off for a running corosync-qnetd",
    ),
    value(
        "qdevice-heuristics",
        ' ',
        "COMMANDS",
        "",
        "prefer the half where these succeed, as 'A;B'",
    ),
    value("qdevice-heuristics-mode", ' ', "MODE", "", "sync (default), on or off"),
    ignored("skip-csync2-sync", 'x'),
    ignored("no-overwrite-sshkey", ' '),
    ignored("force", 'F'),
    AGENT,
    NO_AGENT,
];

pub(crate) const JOIN: &[Opt] = &[
    YES,
    QUIET,
    HOST,
    INTERFACE,
    value("watchdog", 'w', "DEVICE", "", "accepted and ignored"),
    AGENT,
    NO_AGENT,
];

pub(crate) const REMOVE: &[Opt] = &[
    YES,
    QUIET,
    flag(
        "force",
        'F',
        "",
        "allow removing this node, or an unfenced lost node (power it off first)",
    ),
    value("cluster-node", 'c', "HOST", "", "the node to remove; with NODE, the node that does it"),
    flag("qdevice", ' ', "", "remove the witness instead of a node"),
];

pub(crate) const GEO_INIT: &[Opt] = &[
    YES,
    QUIET,
    value("arbitrator", 'a', "IP", "", "the arbitrator's address"),
    CLUSTERS,
    value("tickets", 't', "TICKETS", "", "create these tickets, separated by spaces"),
];

pub(crate) const GEO_JOIN: &[Opt] = &[YES, QUIET, HOST, CLUSTERS, AGENT, NO_AGENT];

pub(crate) const GEO_INIT_ARBITRATOR: &[Opt] = &[YES, QUIET, HOST, AGENT, NO_AGENT];

pub(crate) const CRASH_TEST: &[Opt] = &[
    flag("kill-sbd", ' ', "", "kill sbd on this node"),
    flag("kill-corosync", ' ', "", "kill corosync on this node"),
    flag("kill-pacemakerd", ' ', "", "kill pacemakerd on this node"),
    value("fence-node", ' ', "NODE", "", "let the cluster fence NODE"),
    flag("split-brain-iptables", ' ', "", "block this node's corosync ports"),
    flag("kill-loop", 'l', "", "kill the daemon again each time it restarts"),
    hidden_alias("loop", ' ', "kill-loop", Arg::None),
    flag("force", 'f', "", "do not ask for confirmation"),
];

/// The options of `crm report`, with crmsh's short names. An option that is passed on to
/// `crm_report` has the long name that `crm_report` uses.
pub(crate) const REPORT: &[Opt] = &[
    value("from", 'f', "TIME", "", "start of the period (default: 12 hours ago)"),
    value("to", 't', "TIME", "", "end of the period (default: now)"),
    value("nodes", 'n', "NODES", "", "collect from these nodes (default: all)"),
    value("user", 'u', "USER", "", "log in to the other nodes as this user"),
    value("ssh-options", 'X', "OPTIONS", "", "pass these options to ssh"),
    value("logfile", 'l', "FILE", "", "also collect this log file"),
    value("logfile", 'E', "FILE", "", "the same as -l"),
    value("mask", 'p', "REGEX", "", "also mask parameters whose names match REGEX"),
    value("log-pattern", 'L', "REGEX", "", "also list matching log lines in the report's analysis"),
    flag("single-node", 'S', "", "collect from this node only"),
    flag("no-search", 'M', "", "do not search for log files"),
    flag("as-directory", 'd', "", "create a directory instead of an archive"),
    flag("quick", 'Q', "", "collect only logs, configuration and scheduler inputs"),
    flag("overwrite", 'Z', "", "also replace a directory DEST"),
    flag("help", 'h', "", "print this help"),
    flag("version", 'V', "", "print the version"),
    // Ignored: the report's description can be edited in the finished report instead.
    hidden_alias("editor", 'e', "ignored", Arg::Required("")),
    // Ignored: secrets are always masked, there are no prompts, and there is only one cluster
    // stack.
    hidden_alias("sanitize", 's', "ignored", Arg::None),
    hidden_alias("no-description", 'D', "ignored", Arg::None),
    hidden_alias("openais", 'A', "ignored", Arg::None),
    hidden_alias("verbose", 'v', "ignored", Arg::None),
    // Ignored: the directory is always removed after it was packed.
    hidden_alias("clean", 'C', "ignored", Arg::None),
];
