//! Converts each finding about the cluster or a node to a [`Problem`], with its level, headline and
//! advice. The texts about resources are in [`super::resource_table`], and those about the
//! configuration in [`super::rules`].

use health::{Symptom, Verdict};
use pacemaker_client::controld::DISCARDED_ATTRIBUTE;

use super::{Kind, Level, Link, LostNode, Problem, Severity, Subject, Votes};
use crate::incident::time_of_day;
use crate::jobs::turn::{Stage, Turn};
use crate::jobs::{Job, JobSummary, Unreadable};

/// The state of the fencing of an unclean node.
#[derive(Clone, Copy)]
pub(super) enum Fencing {
    /// Fencing is in progress. `has_failed` is set if an earlier attempt failed.
    Running {
        has_failed: bool,
    },
    KeepsFailing {
        failures: usize,
    },
    /// The cluster is in maintenance mode.
    Suspended,
    NothingManaged,
    Disabled,
}

/// The data of a problem, without its texts. `unavailable` lists services, and
/// `links_up` counts the links to the same peer that still work.
pub(super) enum Finding<'a> {
    ClusterDown { node: Option<&'a str> },
    NoQuorum { node: Option<&'a str>, votes: Option<Votes>, witness: Option<&'a super::Witness> },
    DcWithoutVote { dc: &'a str },
    NoQuorumProvider { node: Option<&'a str> },
    QuorumIgnored,
    QuorumAtRisk(Votes),
    WitnessLost(&'a super::Witness),
    NoDc,
    StateHidden { unavailable: &'a [String] },
    DaemonDown { daemon: &'a str, node: Option<&'a str> },
    CibNotSaved { node: &'a str },
    NodeLost { node: &'a str, online: bool, unavailable: &'a [String], fencing: Fencing },
    NodeOffline { node: &'a str },
    NodeExcluded { node: &'a str },
    NodeGone(&'a LostNode),
    NodeStandby { node: &'a str, after_failure: bool },
    NodeMaintenance { node: &'a str },
    JobStuck(&'a JobSummary),
    Turn { turn: &'a Turn, is_stuck: bool },
    UnreadableJob(Unreadable),
    RestartPending { node: Option<&'a str>, daemons: &'a [String] },
    ConfigurationDiscarded { node: &'a str, epoch: &'a str },
    LinkDown { link: &'a Link, links_up: usize },
    NotSurvived { node: &'a str, resources: Vec<String> },
    Sick(&'a Verdict<String>),
    SilentNode { node: &'a str },
    LeftRunning { node: &'a str, resources: Vec<String> },
    SilentDc { node: &'a str, is_fenced: bool },
    NodeAbsent { node: &'a str },
}

pub(super) const NOTHING_YET: &str = "Nothing to do yet.";
/// Without a new probe, the cluster would start a second copy of what was moved by hand.
pub(super) const END_MAINTENANCE: &str = "End maintenance mode when the work is done. If you have \
    started or stopped a resource by hand, first run crm resource refresh for it.";

impl Finding<'_> {
    #[rustfmt::skip]
    pub(super) fn problem(&self) -> Problem {
        use Level::{Act, Wait, Watch};
        let cluster = || Subject::Cluster;
        let on = |node: &str| Subject::Node(node.into());
        match *self {
            Finding::ClusterDown { node } => {
                row(Act, Kind::ClusterDown, node.map_or_else(cluster, on),
                    format!("The cluster does not run on {}.", node.unwrap_or("this node")))
                    .help("Check on another node whether the services run there. Then start the \
                           cluster on this node. If it stops again, quorate doctor looks for the cause.")
                    .command("quorate cluster start", None)
            }
            Finding::NoQuorumProvider { node } => {
                row(Act, Kind::ClusterDown, node.map_or_else(cluster, on),
                    format!("The cluster does not run on {}: corosync was started without \
                             quorum.provider.", node.unwrap_or("this node")))
                    .help("Add the line \"provider: corosync_votequorum\" to the section quorum of \
                           corosync.conf. Then restart the cluster on this node.")
                    .command("crm cluster restart", None)
            }
            // Only `wait_for_all`, which `two_node` implies, withholds quorum despite enough votes.
            Finding::NoQuorum { node, votes: Some(votes), .. } if votes.needed > 0 && votes.total >= votes.needed => {
                row(Act, Kind::NoQuorum, node.map_or_else(cluster, on),
                    format!("{} has no quorum: after a start, it waits for all nodes (wait_for_all), \
                             and has {} of {} votes.", node.unwrap_or("The partition"), votes.total, votes.expected))
                    .now("This partition starts no resource and fences no node.")
                    .help("Start the missing nodes. Only if they are certainly powered off, end the wait.")
                    .command("corosync-cmapctl -s quorum.cancel_wait_for_all u8 1", None)
            }
            Finding::NoQuorum { node, votes, witness } => {
                let count = votes.map(|votes| format!(": {}", votes_text(votes))).unwrap_or_default();
                let last_resort = witness.map_or("", |_| " Only if they are certainly powered off, run \
                                                          `quorate cluster force-quorum`.");
                row(Act, Kind::NoQuorum, node.map_or_else(cluster, on),
                    format!("{} has no quorum{count}.", node.unwrap_or("The partition")))
                    .now("This partition starts no resource and fences no node.")
                    .help(format!("Check on another node whether the services run there. Then start the \
                                   missing nodes or repair the network.{last_resort}"))
                    .command("quorate doctor", None)
            }
            Finding::DcWithoutVote { dc } => {
                row(Act, Kind::NoQuorum, on(dc), format!("The DC {dc} has no quorum: it lacks the witness's vote."))
                    .now("This partition starts no resource and fences no node.")
                    .help(format!("Check that {dc} runs quorate-member, and reaches the witness's TCP port."))
                    .command("quorate doctor", None)
            }
            Finding::QuorumIgnored => {
                row(Watch, Kind::NoQuorum, cluster(), "The partition runs resources without quorum.")
                    .help("Make sure that no other partition runs the same resources: \
                           no-quorum-policy=ignore does not prevent that.")
            }
            Finding::QuorumAtRisk(votes) => {
                row(Watch, Kind::QuorumAtRisk, cluster(),
                    format!("One more failure ends quorum: {}.", votes_text(votes)))
                    .help("Bring back the missing nodes or the quorum device.")
                    .command("corosync-quorumtool", None)
            }
            Finding::WitnessLost(witness) => {
                let why = witness.trouble.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
                let text = match witness.without_vote.join(", ").as_str() {
                    "" => format!("The witness {} is lost{why}. Its vote counts only until the membership changes.", witness.host),
                    names => format!("The witness {} gives no vote to {names}{why}.", witness.host),
                };
                row(Watch, Kind::WitnessLost, cluster(), text)
                    .help("Check that the witness runs, and that each node runs quorate-member and \
                           reaches its TCP port. The command runs on the witness's host. Only if that \
                           host is gone, use `quorate cluster replace-witness`.")
                    .command("quorate witness status", None)
            }
            Finding::NoDc => {
                row(Wait, Kind::NoDc, cluster(), "The cluster has no DC.")
                    .now("The nodes are electing one.")
                    .help(NOTHING_YET)
            }
            Finding::StateHidden { unavailable } => {
                let (level, text) = match unavailable {
                    [] => (Watch, "Your role cannot read the whole state, so problems may be missing.".into()),
                    [one] => (Act, format!("{one} is unavailable. Your role cannot read why.")),
                    all => (Act, format!("{} are unavailable. Your role cannot read why.", names(all))),
                };
                row(level, Kind::StateHidden, cluster(), text)
                    .help("Look as root, or with a role that may read the whole configuration.")
            }
            Finding::DaemonDown { daemon, node } => {
                let down = |level| row(level, Kind::DaemonDown, Subject::Daemon(daemon.into()),
                    format!("{daemon} does not respond on {}.", node.unwrap_or("this node")));
                match daemon {
                    "corosync" | "pacemakerd" => down(Act)
                        .help("Read its log, then run crm cluster restart on that node.")
                        .command("journalctl -u corosync -u pacemaker", None),
                    _ => down(Wait).now("pacemakerd restarts it.").help(NOTHING_YET),
                }
            }
            Finding::CibNotSaved { node } => {
                row(Act, Kind::CibNotSaved, on(node), format!("{node} cannot save the configuration."))
                    .now("It has the latest changes in memory only.")
                    .help("Keep a copy from cibadmin --query. Then read the log of pacemaker-based \
                           on that node, and check the free space and the owner of the CIB's folder. \
                           If another program has changed cib.xml, restart Pacemaker there.")
            }
            Finding::NodeLost { node, online, unavailable, fencing } => {
                let state = if online { "must be fenced" } else { "is lost" };
                let consequence = match unavailable {
                    [] => String::new(),
                    [one] => format!(" {one} is unavailable."),
                    _ => format!(" {} are unavailable.", names(unavailable)),
                };
                let lost = |level| row(level, Kind::NodeLost, on(node), format!("{node} {state}.{consequence}"));
                let by_hand = |now: String| lost(Act).now(now)
                    .help(format!("Power {node} off by hand, then confirm to the cluster that \
                                  the node is off."))
                    .command("stonith_admin --confirm", Some(node));
                match fencing {
                    Fencing::Running { has_failed: false } => {
                        lost(Wait).now(format!("The cluster is fencing {node}.")).help(NOTHING_YET)
                    }
                    Fencing::Running { has_failed: true } => {
                        lost(Wait).now(format!("Fencing {node} failed once; the cluster is retrying.")).help(NOTHING_YET)
                    }
                    Fencing::KeepsFailing { failures } => by_hand(format!("Fencing {node} failed {failures} times.")),
                    Fencing::Suspended => by_hand("The cluster fences no node in maintenance mode.".into()),
                    Fencing::NothingManaged => by_hand("The cluster fences no node while it manages no resource.".into()),
                    Fencing::Disabled => {
                        lost(Wait).now("Fencing is disabled; the cluster assumes that the node is off.").help(NOTHING_YET)
                    }
                }
            }
            Finding::NodeOffline { node } => {
                row(Watch, Kind::NodeOffline, on(node), format!("{node} is offline."))
                    .help(format!("Run crm cluster start on {node}."))
            }
            Finding::NodeExcluded { node } => {
                row(Watch, Kind::NodeOffline, on(node), format!("{node} is offline."))
                    .now("It has left the ring because it is sick, and returns by itself when it has recovered.")
                    .help("Remove the cause of its sickness. Do not start it by hand.")
            }
            Finding::NodeGone(LostNode { node, since, is_fenced, was_lost, .. }) => {
                let (time, end) = (time_of_day(since.ms()), if *is_fenced { " and fenced" } else { "" });
                let (how, end) = if *was_lost { ("lost", end) } else { ("fenced", "") };
                let row = row(Watch, Kind::NodeOffline, on(node), format!("{node} was {how} at {time:.5}{end}."));
                Problem { since: Some(since.s()), ..row
                    .help(format!("Find out why {node} is offline. Then power it on, and run crm cluster \
                                   start there unless the cluster starts at boot."))
                    .command("quorate incident", None) }
            }
            Finding::NodeStandby { node, after_failure: false } => {
                row(Watch, Kind::NodeStandby, on(node), format!("{node} is in standby."))
                    .help("Set it online when the work is done.")
                    .command("quorate undrain", Some(node))
            }
            Finding::NodeStandby { node, after_failure: true } => {
                row(Watch, Kind::NodeStandby, on(node), format!("{node} is in standby after a resource failed."))
                    .help("Fix the cause, then clean up the failures on the node.")
                    .command("crm_resource --cleanup --node", Some(node))
            }
            Finding::Turn { turn, is_stuck: true } => {
                let node = &turn.node;
                let late = if matches!(turn.stage, Stage::Failed { .. }) { "has failed" } else { "takes too long" };
                row(Act, Kind::PlannedWorkStuck, on(node), format!("The planned work on {node} {late}: {}.", turn.activity()))
                    .now("No other node starts its planned work.")
                    .help("Repair the node, then end its turn. To let the other nodes continue without \
                           it, run quorate maintain --release, and repeat their commands with --force.")
                    .command("quorate undrain", Some(node))
            }
            Finding::Turn { turn, is_stuck: false } => {
                let row = row(Watch, Kind::PlannedWork, on(&turn.node), turn.summary());
                match turn.stage {
                    Stage::Drained => row.help("End its turn when the work is done.").command("quorate undrain", Some(&turn.node)),
                    _ => row.help(NOTHING_YET),
                }
            }
            Finding::JobStuck(job) => {
                let row = row(Act, Kind::PlannedWorkStuck, cluster(), format!("The job to {} is stuck: {}.", job.title, job.progress()));
                Problem { since: Some(job.since.s()), ..row
                    .help("Remove the cause, and the job continues. Otherwise, cancel it.")
                    .command("quorate jobs cancel", Some(&job.id)) }
            }
            Finding::UnreadableJob(ref job) => {
                row(Act, Kind::PlannedWorkStuck, cluster(), job.to_string())
                    .now("No node starts its planned work.")
                    .help(Unreadable::HELP)
            }
            Finding::RestartPending { node, daemons } => {
                row(Watch, Kind::RestartPending, node.map_or_else(cluster, on),
                    format!("{} still runs {} from before an update.", node.unwrap_or("This node"), daemons.join(" and ")))
                    .help(format!("Restart the cluster services: run the command on {}. It waits until the \
                                   other nodes can run the resources.", node.unwrap_or("this node")))
                    .command("quorate maintain -- systemctl restart corosync pacemaker", None)
            }
            Finding::ConfigurationDiscarded { node, epoch } => {
                row(Watch, Kind::ConfigurationDiscarded, on(node),
                    format!("The configuration of {node} (change {epoch}) was discarded when it joined."))
                    .help("Find its last changes with quorate timeline, and repeat those that are \
                           missing. Then delete this notice.")
                    .command(&format!("attrd_updater --delete --name '{DISCARDED_ATTRIBUTE}' --node"), Some(node))
            }
            Finding::NodeMaintenance { node } => {
                row(Watch, Kind::NodeMaintenance, on(node), format!("{node} is in maintenance mode."))
                    .help(END_MAINTENANCE)
                    .command("crm node ready", Some(node))
            }
            Finding::LinkDown { link: Link { peer, number, .. }, links_up } => {
                let risk = if links_up == 1 { " Only one link is left." } else { "" };
                row(Watch, Kind::LinkDown, Subject::Link { peer: peer.clone(), number: *number },
                    format!("Link {number} to {peer} is down.{risk}"))
                    .help("Check the cable, switch and firewall of that link.")
                    .command("corosync-cfgtool -n", None)
            }
            Finding::Sick(verdict) => {
                let (kind, help) = match verdict.symptom {
                    Symptom::Loss { .. } => (Kind::LinkLossy, "Check the firewalls, the cable, the switch port and the load of that link."),
                    Symptom::Cut => (Kind::LinkLossy, "Check the firewalls and the routes between the two nodes."),
                    Symptom::Flapping { .. } => (Kind::LinkFlapping, "Check the cable, the switch port and the driver of that link."),
                    Symptom::Delay { .. } => (Kind::LinkSlow, "Check the route of that link, and whether other traffic fills it."),
                    Symptom::Mtu { .. } => (Kind::PathMtu, "Give the interfaces and switches of that link the same MTU."),
                    Symptom::Pauses { .. } => (Kind::NodePausing, "Check that node for swapping and snapshots, and the load of its hypervisor."),
                    Symptom::Disk => (Kind::DiskHangs, "Check the storage of /var/lib on that node, and its kernel log."),
                };
                let level = if verdict.is_urgent() { Act } else { Watch };
                let problem = row(level, kind, on(&verdict.place.node), verdict.sentence()).help(help);
                Problem { id: verdict.id(), now: verdict.consequence(), ..problem }
            }
            Finding::SilentNode { node } => {
                row(Act, Kind::NodeUnresponsive, on(node), format!("Pacemaker on {node} does not respond."))
                    .now("The state of its resources is unknown, and their failures are not recovered.")
                    .help(format!("Check the daemons and the disks of that node. Only if the other nodes keep quorum \
                                   without it, you can fence it: crm node fence {}.", base::text::shell_word(node)))
                    .command("quorate survive", None)
            }
            Finding::LeftRunning { node, ref resources } => {
                row(Act, Kind::NodeUnresponsive, on(node),
                    format!("Pacemaker has stopped on {node}, and left {} running.", names(resources)))
                    .now("Nothing monitors or stops resources there. A recovery that needs such a stop waits.")
                    .help(format!("Run crm cluster start on {node}."))
            }
            Finding::SilentDc { node, is_fenced } => {
                row(Act, Kind::NodeUnresponsive, on(node), format!("The DC {node} does not respond."))
                    .now(match is_fenced {
                        true => "Nothing is recovered. After a minute it is fenced, unless quorum needs its vote.",
                        false => "Nothing is recovered until it responds or leaves.",
                    })
                    .help(format!("Check the daemons and the disks of that node. Only if the other nodes keep quorum \
                                   without it, you can fence it: crm node fence {}.", base::text::shell_word(node)))
                    .command("quorate survive", None)
            }
            Finding::NodeAbsent { node } => {
                row(Watch, Kind::NodeAbsent, on(node), format!("{node} is not in the ring."))
                    .help("Check that node and its network, then start Corosync there.")
                    .command("quorate timeline", None)
            }
            Finding::NotSurvived { node, ref resources } => {
                let text = if resources.is_empty() {
                    format!("If {node} fails, the recovery never ends.")
                } else {
                    format!("If {node} fails, the cluster cannot recover {}.", names(resources))
                };
                row(Watch, Kind::NodeLossNotSurvived, on(node), text)
                    .help("Simulate the failure to see why, and fix that.")
                    .command("quorate whatif --node-fail", Some(node))
            }
        }
    }
}

/// A problem that still lacks its advice.
pub(super) struct Row(Problem);

pub(super) fn row(level: Level, kind: Kind, subject: Subject, text: impl Into<String>) -> Row {
    // Scripts judge a host by the doctor's exit status, so the cluster's state is never an error.
    let is_warning = level == Level::Act || kind.is_sickness() || kind.is_hint();
    Row(Problem {
        id: format!("{}:{subject}", kind.word()),
        level,
        severity: if is_warning { Severity::Warning } else { Severity::Note },
        check: kind.check().into(),
        kind,
        subject,
        since: None,
        text: text.into(),
        reason: None,
        now: None,
        help: String::new(),
        command: None,
        unavailable: Vec::new(),
        service: None,
        services_down: Vec::new(),
        causes: Vec::new(),
        consequences: Vec::new(),
    })
}

impl Row {
    pub(super) fn now(self, now: impl Into<String>) -> Row {
        Row(Problem { now: Some(now.into()), ..self.0 })
    }

    pub(super) fn help(self, help: impl Into<String>) -> Problem {
        Problem { help: help.into(), ..self.0 }
    }
}

impl Problem {
    /// A checker's result without advice. Only an error has the level `act`.
    pub fn new(severity: Severity, kind: Kind, text: impl Into<String>) -> Problem {
        let level = if severity == Severity::Error { Level::Act } else { Level::Watch };
        Problem { severity, ..row(level, kind, Subject::Cluster, text).0 }
    }

    pub fn good(kind: Kind, text: impl Into<String>) -> Problem {
        Problem::new(Severity::Good, kind, text)
    }

    pub fn note(kind: Kind, text: impl Into<String>) -> Problem {
        Problem::new(Severity::Note, kind, text)
    }

    pub fn warning(kind: Kind, text: impl Into<String>, help: impl Into<String>) -> Problem {
        Row(Problem::new(Severity::Warning, kind, text)).help(help)
    }

    pub fn error(kind: Kind, text: impl Into<String>, help: impl Into<String>) -> Problem {
        Row(Problem::new(Severity::Error, kind, text)).help(help)
    }

    pub fn about(self, subject: Subject) -> Problem {
        Problem { id: format!("{}:{subject}", self.kind.word()), subject, ..self }
    }

    /// Sets the suggested command to `words`, followed by `name`. Administrators paste it into a
    /// root shell, so a name with special characters is quoted.
    pub(super) fn command(self, words: &str, name: Option<&str>) -> Problem {
        let name = name.map(|name| format!(" {}", base::text::shell_word(name)));
        let command = format!("{words}{}", name.unwrap_or_default());
        Problem { command: Some(command), ..self }
    }

    /// For a command whose names are quoted already.
    pub(super) fn with_command(self, command: impl Into<Option<String>>) -> Problem {
        Problem { command: command.into(), ..self }
    }
}

fn votes_text(votes: Votes) -> String {
    format!("{} of {} votes, {} needed", votes.total, votes.expected, votes.needed)
}

/// Lists names in a sentence. A long list ends with a count.
pub fn names(names: &[String]) -> String {
    const SHOWN: usize = 3;
    match names.split_at_checked(SHOWN) {
        Some((shown, rest @ [_, _, ..])) => format!("{} and {} more", shown.join(", "), rest.len()),
        _ => scheduler::explain::list(names),
    }
}
