//! Adds to the problems what is known about why a node stays out or a daemon is unreachable.
//!
//! Rejected packets can come from any machine. So they only explain a problem that exists anyway.

use health::obstacle::{Cause, OUTDATED, Obstacle};

use super::table::row;
use super::{Kind, Level, Observed, Problem, Severity, Subject};

/// Why a local daemon cannot be used, although it has not refused the connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConnectError {
    NoSpace,
    Other(String),
}

fn own_name(observed: &Observed) -> &str {
    observed.node.as_deref().unwrap_or("this node")
}

fn advice(Obstacle { node, cause }: &Obstacle<String>, own: &str) -> String {
    match cause {
        Cause::Undecryptable(_) | Cause::Unreadable(_) => format!(
            "Give {node} and {own} the same /etc/corosync/authkey, and the same transport, \
             crypto_cipher and crypto_hash in corosync.conf. Then restart the cluster on the node \
             that you changed."
        ),
        Cause::OtherAddress(from) => format!(
            "If the machine at {from} is a copy of {node}, stop the cluster on it. Otherwise make \
             the node list in corosync.conf the same on all nodes."
        ),
        Cause::OneWay => format!(
            "Check that the firewall of {node} accepts the ring's UDP ports from {own}, and that \
             {own} can send there. quorate status on {node} shows whether it rejects the packets."
        ),
        Cause::TwoSenders => format!(
            "Power off the copy of {node}, such as a cloned or restored machine. Services may run \
             on both, and fencing reaches only one."
        ),
        Cause::OldConfiguration { .. } => {
            format!("Copy corosync.conf from {own} to {node}. Then start the cluster there.")
        }
        Cause::AddressMissing(_) => format!(
            "If this host is {node}, bring up the interface with that address. Otherwise correct \
             its host name, and restart the cluster on it."
        ),
    }
}

fn conflict(obstacle: &Obstacle<String>, own: &str) -> Problem {
    let node = &obstacle.node;
    let text = format!("Two machines claim to be {node}.");
    let row = row(Level::Act, Kind::NodeIdConflict, Subject::Node(node.clone()), text);
    Problem { reason: Some(obstacle.sentence(own)), ..row.help(advice(obstacle, own)) }
}

fn unreachable(kind: Kind, error: &ConnectError, own: &str) -> Problem {
    let text = format!("The cluster's daemons on {own} cannot be queried. Services may still run.");
    let row = row(Level::Act, kind, Subject::Node(own.into()), text);
    let (reason, help, command) = match error {
        ConnectError::NoSpace => (
            "No space left on device",
            "Free space in /dev/shm, which each connection to a daemon needs.",
            "df -h /dev/shm",
        ),
        ConnectError::Other(error) => (
            error.as_str(),
            "Read the status on another node, and the logs on this one.",
            "journalctl -u corosync -u pacemaker",
        ),
    };
    Problem { reason: Some(reason.into()), command: Some(command.into()), ..row.help(help) }
}

/// The caller sorts the list afterwards.
pub(super) fn add(problems: &mut Vec<Problem>, observed: &Observed) {
    let own = own_name(observed);
    let is_about =
        |problem: &Problem, node: &str| matches!(&problem.subject, Subject::Node(it) if it == node);
    for obstacle in observed.obstacles.iter().filter(|it| it.cause == Cause::TwoSenders) {
        // Each machine gets only some of the packets, which looks like a bad link.
        let verdicts = observed
            .sick
            .iter()
            .filter(|it| it.place.link.is_some() && involves(it, &obstacle.node));
        verdicts.for_each(|verdict| problems.retain(|it| it.id != verdict.id()));
        problems.push(conflict(obstacle, own));
    }
    let explains_absence = |it: &&Obstacle<String>| {
        observed.absent.contains(&it.node) || matches!(it.cause, Cause::AddressMissing(_))
    };
    for problem in problems.iter_mut().filter(|it| it.reason.is_none()) {
        let mut obstacles = observed.obstacles.iter().filter(explains_absence);
        let obstacle = match problem.kind {
            Kind::NodeOffline | Kind::NodeAbsent | Kind::NodeLost => {
                obstacles.find(|it| is_about(problem, &it.node))
            }
            Kind::NoQuorum if is_about(problem, own) => obstacles.next(),
            _ => None,
        };
        let Some(obstacle) = obstacle else { continue };
        problem.reason = Some(obstacle.sentence(own));
        // A lost node must be fenced first.
        if problem.kind != Kind::NodeLost {
            (problem.help, problem.command) = (advice(obstacle, own), None);
        }
    }
    if let Some(down) = problems.iter_mut().find(|it| it.kind == Kind::ClusterDown) {
        if let Some(error) = &observed.connect_error {
            *down = unreachable(Kind::ClusterDown, error, own);
        } else if observed.engine_exit.is_some() {
            down.reason.clone_from(&observed.engine_exit);
            down.help =
                "Corosync has exited for this reason. Fix it, then start the cluster on this node."
                    .into();
        }
    } else if let Some(error @ ConnectError::NoSpace) = &observed.connect_error {
        problems.retain(|it| it.kind != Kind::DaemonDown);
        problems.push(unreachable(Kind::DaemonDown, error, own));
    }
}

fn involves(verdict: &health::Verdict<String>, node: &str) -> bool {
    verdict.place.node == node || verdict.place.peer.as_deref() == Some(node)
}

/// What the local engine has seen of a node that stays out.
pub fn about(node: &str, observed: &Observed) -> Option<String> {
    Some(observed.obstacles.iter().find(|it| it.node == node)?.sentence(own_name(observed)))
}

/// The engine's evidence by itself, for the doctor.
pub fn of_engine(observed: &Observed) -> Vec<Problem> {
    let own = own_name(observed);
    let obstacles = observed.obstacles.iter().map(|it| match it.cause {
        Cause::TwoSenders => {
            Problem::error(Kind::NodeIdConflict, it.sentence(own), advice(it, own))
        }
        _ => Problem::warning(Kind::Ring, it.sentence(own), advice(it, own)),
    });
    let exit = observed.engine_exit.iter().map(|reason| {
        // Any other cause may have been fixed since.
        let severity =
            if reason.starts_with(OUTDATED) { Severity::Error } else { Severity::Warning };
        let text = format!("corosync has exited: {reason}");
        Problem {
            help: "fix that, then start the cluster on this node".into(),
            ..Problem::new(severity, Kind::Ring, text)
        }
    });
    obstacles.chain(exit).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::problems::{Votes, problems};

    fn seeing(cause: Cause, absent: &[&str]) -> Vec<Problem> {
        let observed = Observed {
            node: Some("n1".into()),
            votes: Some(Votes { quorate: absent.is_empty(), ..Votes::default() }),
            absent: absent.iter().map(|it| (*it).into()).collect(),
            obstacles: vec![Obstacle { node: "n2".into(), cause }],
            is_engine_only: true,
            ..Observed::default()
        };
        problems(None, &observed)
    }

    #[test]
    fn evidence_explains_only_its_own_node() {
        let found = seeing(Cause::Undecryptable([10, 0, 0, 2].into()), &["n2", "n3"]);
        let reason = Some("n1 cannot decrypt the packets from 10.0.0.2, the address of n2.");
        assert_eq!(
            Vec::from_iter(found.iter().map(|it| (it.id.as_str(), it.reason.as_deref()))),
            [("no_quorum:n1", reason), ("node_absent:n2", reason), ("node_absent:n3", None)]
        );
        assert!(found[1].help.contains("authkey"));
    }

    #[test]
    fn rejected_packets_cause_no_problem() {
        assert_eq!(seeing(Cause::OtherAddress([10, 0, 0, 9].into()), &[]), []);
        assert_eq!(seeing(Cause::TwoSenders, &[])[0].id, "node_id_conflict:n2");
    }

    #[test]
    fn a_failed_connection_is_not_a_stopped_cluster() {
        let observed =
            Observed { connect_error: Some(ConnectError::NoSpace), ..Observed::default() };
        let text = crate::problems::text(&problems(None, &observed));
        assert!(text.contains("/dev/shm") && !text.contains("does not run"), "{text}");
    }
}
