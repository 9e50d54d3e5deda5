//! The command table of the `cluster` level.

use super::Completes::{Node, Nothing, Words};
use super::{Command, Level, command};

const NODES: &str = "[--all | NODE...]";

/// A command that controls the cluster's systemd units on the given nodes.
const fn services(name: &'static str, help: &'static str) -> Command {
    command(name, NODES, help, &[Node])
}

pub(crate) const CLUSTER: Level = Level {
    name: "cluster",
    help: "Cluster management\n\nMakes clusters, starts and stops their services (pacemaker, corosync, the quorum device) and\nruns commands on their nodes. Other nodes are reached by ssh, without a password.",
    commands: &[
        command("copy", "FILE [NODE...]", "Copy file to other cluster nodes", &[Nothing, Node]),
        command(
            "crash_test",
            "[-f] {--kill-sbd | --kill-corosync | --kill-pacemakerd} [-l] | --fence-node NODE | --split-brain-iptables",
            "Breaks something and tells whether the cluster copes with it, before it goes into production",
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
        command(
            "diff",
            "FILE [--checksum] [NODE...]",
            "Diff file across cluster",
            &[Nothing, Node],
        ),
        services("disable", "Disable cluster services (at boot)"),
        services("enable", "Enable cluster services (at boot)"),
        command(
            "geo_init",
            "[-y] [-a ARBITRATOR-IP] -s \"NAME=IP NAME=IP...\" [-t \"TICKET...\"]",
            "Makes this cluster the first of several that share tickets (booth); each NAME is a cluster's, each IP one that moves with its booth",
            &[Words(&["--arbitrator", "--clusters", "--tickets", "--yes"])],
        ),
        command(
            "geo_init_arbitrator",
            "[-y] -c HOST",
            "Makes this machine the arbitrator of clusters that share tickets (HOST is reached by ssh)",
            &[Words(&["--cluster-node", "--yes"])],
        ),
        command(
            "geo_join",
            "[-y] -c HOST -s \"NAME=IP NAME=IP...\"",
            "Adds this cluster to those that share tickets (HOST is reached by ssh)",
            &[Words(&["--cluster-node", "--clusters", "--yes"])],
        ),
        command("health", "", "Cluster health check: `quorate doctor` on all nodes", &[]),
        command(
            "init",
            "[-y] [-n NAME] [-i INTERFACE]... [-M] [-t TRANSPORT] [-I] [-A ADMIN-IP] [-s DISK]... [-S] [-w WATCHDOG] [-N NODE]... [STAGE]",
            "Initializes a new HA cluster (stages: corosync, cluster, admin)",
            &[Nothing],
        ),
        command(
            "join",
            "[-y] -c HOST [-i INTERFACE]...",
            "Join existing cluster (HOST is reached by ssh; `quorate cluster join` needs none)",
            &[Nothing],
        ),
        Command {
            aliases: &["delete"],
            ..command(
                "remove",
                "[-y] [-F] [-c HOST] NODE...",
                "Remove node(s) from the cluster",
                &[Node],
            )
        },
        command("rename", "NAME", "Rename the cluster", &[Nothing]),
        services("restart", "Restart cluster services"),
        command(
            "run",
            "COMMAND [NODE...]",
            "Execute an arbitrary command on all nodes/specific node",
            &[Nothing, Node],
        ),
        services("start", "Start cluster services"),
        command("status", "", "Cluster status check", &[]),
        services("stop", "Stop cluster services"),
        command(
            "wait_for_startup",
            "[SECONDS]",
            "Wait for cluster to start (120 seconds unless told otherwise)",
            &[Nothing],
        ),
    ],
    levels: &[],
};

/// The alternative to suggest for an unsupported crmsh command.
pub(super) fn instead(word: &str) -> Option<&'static str> {
    (word == "add").then_some("to add a machine, run `crm cluster join -c HOST` on it")
}
