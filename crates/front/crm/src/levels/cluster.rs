//! The command table of the `cluster` level.

use super::Completion::{Node, Nothing, Words};
use super::{Command, Level, command};
use crate::commands::{Action, ClusterCmd, ServicesCmd};

/// A command that controls the cluster's systemd units on the given nodes.
const fn services(name: &'static str, cmd: ServicesCmd, help: &'static str) -> Command {
    let usage = match cmd {
        ServicesCmd::Enable | ServicesCmd::Disable => "[--now] [--all | NODE...]",
        _ => "[--all | NODE...]",
    };
    command(name, Action::Services(cmd), usage, help, &[Node])
}

#[rustfmt::skip]
pub(crate) const CLUSTER: Level = Level {
    name: "cluster",
    help: "Cluster management\n\nCreates clusters, starts and stops their services (pacemaker, corosync, the quorum device) and\nruns commands on their nodes. Other nodes are reached by ssh, without a password.",
    commands: &[
        command("copy", Action::Cluster(ClusterCmd::Copy), "FILE [NODE...]", "Copy file to other cluster nodes", &[Nothing, Node]),
        command(
            "crash_test",
            Action::Cluster(ClusterCmd::CrashTest),
            "[-f] {--kill-sbd | --kill-corosync | --kill-pacemakerd} [-l] | --fence-node NODE | --split-brain-iptables",
            "Inject a fault and check that the cluster recovers (not for use in production)",
            &[Words(&[
                "--fence-node",
                "--force",
                "--kill-corosync",
                "--kill-loop",
                "--kill-pacemakerd",
                "--kill-sbd",
                "--split-brain-iptables",
            ])],
        ),
        command("diff", Action::Cluster(ClusterCmd::Diff), "FILE [--checksum] [NODE...]", "Diff file across cluster", &[Nothing, Node]),
        services("disable", ServicesCmd::Disable, "Disable cluster services (at boot); --now also stops them"),
        services("enable", ServicesCmd::Enable, "Enable cluster services (at boot); --now also starts them"),
        command(
            "geo_init",
            Action::Cluster(ClusterCmd::GeoInit),
            "[-y] [-a ARBITRATOR-IP] -s \"NAME=IP NAME=IP...\" [-t \"TICKET...\"]",
            "Set up the first site of a geo cluster (NAME is a site's cluster name, IP its \
             virtual address for booth)",
            &[Words(&["--arbitrator", "--clusters", "--tickets", "--yes"])],
        ),
        command(
            "geo_init_arbitrator",
            Action::Cluster(ClusterCmd::GeoInitArbitrator),
            "[-y] -c HOST",
            "Set up this host as the arbitrator of a geo cluster (HOST is reached by ssh)",
            &[Words(&["--cluster-node", "--yes"])],
        ),
        command(
            "geo_join",
            Action::Cluster(ClusterCmd::GeoJoin),
            "[-y] -c HOST -s \"NAME=IP NAME=IP...\"",
            "Add this cluster to a geo cluster (HOST is reached by ssh)",
            &[Words(&["--cluster-node", "--clusters", "--yes"])],
        ),
        command("health", Action::Cluster(ClusterCmd::Health), "[sbd]", "Cluster health check: `quorate doctor` on all nodes; `sbd` also requires that sbd runs", &[Words(&["sbd"])]),
        command(
            "init",
            Action::Cluster(ClusterCmd::Init),
            "[-y] [-n NAME] [-i INTERFACE]... [-M] [-t TRANSPORT] [-I] [-A ADMIN-IP] [-s DISK]... [-S] [-w WATCHDOG] [-N NODE]... [-g DISK | -o DISK]... [-C] [-m FOLDER] [STAGE]",
            "Initializes a new HA cluster (stages: corosync, sbd, cluster, admin, qdevice, gfs2, ocfs2)",
            &[Nothing],
        ),
        command(
            "join",
            Action::Cluster(ClusterCmd::Join),
            "[-y] -c HOST [-i INTERFACE]...",
            "Join existing cluster (HOST is reached by ssh; `quorate cluster join` works without \
             ssh)",
            &[Nothing],
        ),
        Command {
            aliases: &["delete"],
            ..command(
                "remove",
                Action::Cluster(ClusterCmd::Remove),
                "[-y] [-F] [-c HOST] [NODE...]",
                "Remove node(s) from the cluster",
                &[Node],
            )
        },
        command("rename", Action::Cluster(ClusterCmd::Rename), "NAME", "Rename the cluster", &[Nothing]),
        services("restart", ServicesCmd::Restart, "Restart cluster services"),
        command("run", Action::Cluster(ClusterCmd::Run), "COMMAND [NODE...]", "Execute an arbitrary command on all nodes/specific node", &[Nothing, Node]),
        services("start", ServicesCmd::Start, "Start cluster services"),
        command("status", Action::Cluster(ClusterCmd::Status), "", "Cluster status check", &[]),
        services("stop", ServicesCmd::Stop, "Stop cluster services"),
        command("wait_for_startup", Action::Cluster(ClusterCmd::WaitForStartup), "[SECONDS]", "Wait for cluster to start (default: 120 seconds)", &[Nothing]),
    ],
    levels: &[],
};

/// The alternative to suggest for an unsupported crmsh command.
pub(super) fn alternative(word: &str) -> Option<&'static str> {
    (word == "add").then_some("to add a host, run `crm cluster join -c HOST` on it")
}
