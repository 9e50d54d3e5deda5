//! The steps that jobs consist of.

use std::fmt;
use std::time::Duration;

use corosync_client::measurements::Measurements;
use serde::{Deserialize, Serialize};
pub use status::jobs::turn::Absence;

use crate::nodes::Node;
use crate::question::{Answer, Question};
use crate::sbd;

/// A state of the engine's files. The default is the state before the job.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Files {
    /// The position of `corosync.conf` among the job's versions.
    pub conf: usize,
    pub has_new_secret: bool,
    /// The engine accepts packets with the old cluster key and with the new one.
    pub accepts_both_keys: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Step {
    /// Each node checks that it runs with the job's first `corosync.conf`, and could use the others.
    Check,
    Install(Files),
    Reload,
    /// `Install` and `Reload`, on a node that returns after the job has ended without it.
    CatchUp(Files),
    /// Each node waits until this link reaches all others.
    AwaitLink(u8),
    Await(Condition),
    /// The node leaves the cluster, or is fenced.
    Leave {
        node: Node,
        is_confirmed_off: bool,
    },
    Host(HostStep),
}

/// What must hold on each node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Condition {
    Token {
        ms: u32,
    },
    Vote {
        host: String,
        port: u16,
        limit: Duration,
    },
    /// Those of all nodes, and of the witness.
    AllVotes,
    Header(sbd::WantedHeader),
}

/// A step that one node performs, through its [`Host`](crate::Host).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum HostStep {
    /// Checks that the node could take the turn for a restart.
    CheckTurn(Node),
    TakeTurn(Node, Absence),
    /// Moves all resources off a node that has the turn.
    Drain(Node),
    /// What `Drain` means in a forced removal. No record has it, so that release 0.4.0 can read all.
    #[serde(skip)]
    DrainByForce(Node),
    EndTurn,
    AwaitOnline(Node),
    /// Waits until the node has stopped cleanly or is fenced.
    AwaitOffline(Node),
    /// On a leaving node: stops Pacemaker, and disables the cluster's services.
    StopServices,
    /// Removes the node from the CIB and from the daemons.
    Forget(Node),
    EditOptions(Box<sbd::Edit>),
    WriteHeader(sbd::WantedHeader),
    /// The node restarts its cluster services with these settings of sbd, or without sbd.
    Restart(Node, Option<sbd::Settings>),
}

/// The result of trying a step once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Attempt {
    /// With a line for the user, if any.
    Done(Option<String>),
    /// Other work is in progress, and has its own time limit.
    Busy(String),
    /// The step fails if this lasts for [`Step::limit`].
    NotYet(String),
    /// The step is retried until an administrator has removed the cause.
    Blocked(String),
    Failed(String),
}

impl Attempt {
    pub const DONE: Attempt = Attempt::Done(None);

    /// The node is off, but has not left by itself.
    pub fn lost(node: &Node) -> Attempt {
        Attempt::Done(Some(format!(
            "{} still has the cluster's files. Before it runs the cluster's services again, run \
             `quorate cluster leave --force` there",
            node.name
        )))
    }

    /// Judges the report of a node whose restart has begun.
    pub fn after_restart(
        node: &Node,
        wanted: Option<&sbd::Settings>,
        report: &sbd::Report,
    ) -> Attempt {
        let name = &node.name;
        match &report.failure {
            _ if report.is_restarting => Attempt::Busy(format!("{name} restarts")),
            Some(why) => Attempt::Failed(format!("{name}: {why}")),
            None if report.runs().then_some(&report.settings) == wanted => Attempt::DONE,
            None => Attempt::Failed(format!(
                "{name} does not use the new settings; see `journalctl -u quorate-sbd-restart` there"
            )),
        }
    }

    pub fn of(result: Result<(), impl ToString>) -> Attempt {
        result.map_or_else(|why| Attempt::Failed(why.to_string()), |()| Attempt::DONE)
    }
}

impl Step {
    /// How long [`Attempt::NotYet`] may last.
    pub fn limit(&self) -> Duration {
        Duration::from_secs(match self {
            Step::Await(Condition::Vote { limit, .. }) => return *limit,
            // A new link needs three answered pings, and the engine sends one each second.
            Step::AwaitLink(_)
            | Step::Await(Condition::Token { .. })
            | Step::Host(HostStep::CheckTurn(_) | HostStep::TakeTurn(_, Absence::Removal)) => 10,
            Step::Await(_) | Step::Host(HostStep::TakeTurn(..)) => 60,
            // Longer than the joining host's own limit.
            Step::Host(HostStep::AwaitOnline(_)) => 240,
            _ => 30,
        })
    }

    /// Whether one node performs it for all. Such steps need Pacemaker, and their messages name the
    /// node that they are about.
    pub fn is_for_one_node(&self) -> bool {
        matches!(self, Step::Leave { .. } | Step::Host(_))
    }

    pub fn changes_cib(&self) -> bool {
        use HostStep::{Drain, EditOptions, EndTurn, Forget, TakeTurn};
        matches!(self, Step::Host(TakeTurn(..) | Drain(_) | EndTurn | EditOptions(_) | Forget(_)))
    }

    /// The node that is out of the ring for a part of this step.
    pub fn restarts(&self) -> Option<&Node> {
        if let Step::Host(HostStep::Restart(node, _)) = self { Some(node) } else { None }
    }
}

impl Condition {
    pub fn question(&self) -> Question {
        match self {
            Condition::Token { .. } => Question::Measurements,
            Condition::Vote { .. } => Question::Vote,
            Condition::AllVotes => Question::Sbd(sbd::Question::default()),
            Condition::Header(wanted) => Question::Sbd(wanted.question()),
        }
    }

    /// The first node for which the condition does not hold decides, and is named.
    pub(crate) fn judge_all(&self, answers: &[(Node, Answer)]) -> Attempt {
        let lack = |(Node { name, .. }, answer): &(Node, Answer)| match self.judge(name, answer) {
            Attempt::NotYet(why) => Some(Attempt::NotYet(format!("{name}: {why}"))),
            Attempt::Failed(why) => Some(Attempt::Failed(format!("{name}: {why}"))),
            _ => None,
        };
        answers.iter().find_map(lack).unwrap_or(Attempt::DONE)
    }

    /// Judges a node by its answer to [`Condition::question`].
    pub fn judge(&self, node: &str, answer: &Answer) -> Attempt {
        let unless = |holds, why: String| if holds { Attempt::DONE } else { Attempt::NotYet(why) };
        match (self, answer) {
            (Condition::Token { ms }, Answer::Measurements(keys)) => unless(
                Measurements::from_keys(keys).is_some_and(|it| it.timeout_ms == u64::from(*ms)),
                "the new token timeout is not in use; see `journalctl -u corosync` there".into(),
            ),
            (Condition::Vote { host, port, .. }, Answer::Vote(has_vote)) => unless(
                *has_vote,
                format!(
                    "got no vote from the witness. `journalctl -u quorate-member` there says why; \
                     each node must reach TCP port {port} of {host}"
                ),
            ),
            (Condition::AllVotes, Answer::Sbd(report)) => unless(
                report.has_all_votes && !report.is_restarting,
                "lacks a vote of a node or the witness, or restarts; see `quorate status`".into(),
            ),
            (Condition::Header(wanted), Answer::Sbd(report)) => match wanted.lack(node, report) {
                Ok(lack) => lack.map_or(Attempt::DONE, Attempt::NotYet),
                Err(why) => Attempt::Failed(why),
            },
            _ => Attempt::Failed("unexpected answer. This is a bug; please report it".into()),
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Check => write!(f, "check all nodes"),
            Step::Install(_) | Step::CatchUp(_) => write!(f, "write the files"),
            Step::Reload => write!(f, "reload corosync"),
            Step::AwaitLink(link) => write!(f, "wait for link {link}"),
            Step::Await(Condition::Token { .. }) => write!(f, "wait for the new token timeout"),
            Step::Await(Condition::Vote { host, .. }) => write!(f, "wait for the vote of {host}"),
            Step::Await(Condition::AllVotes) => write!(f, "wait for all votes"),
            Step::Await(Condition::Header(it)) => write!(f, "check the header of {}", it.disk),
            Step::Leave { node, .. } => write!(f, "wait until {} has left", node.name),
            Step::Host(step) => step.fmt(f),
        }
    }
}

impl fmt::Display for HostStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HostStep::CheckTurn(node) => write!(f, "check that {} can restart", node.name),
            HostStep::Drain(node) | HostStep::DrainByForce(node) => {
                write!(f, "drain {}", node.name)
            }
            HostStep::TakeTurn(node, _) => write!(f, "take the turn for {}", node.name),
            HostStep::EndTurn => write!(f, "end the turn"),
            HostStep::AwaitOnline(node) => write!(f, "wait until {} is online", node.name),
            HostStep::AwaitOffline(node) => write!(f, "wait until {} is offline", node.name),
            HostStep::StopServices => write!(f, "stop the cluster services"),
            HostStep::Forget(node) => write!(f, "remove {} from the CIB", node.name),
            HostStep::EditOptions(_) => write!(f, "change the fencing options"),
            HostStep::WriteHeader(it) => write!(f, "write the header of {}", it.disk),
            HostStep::Restart(node, _) => write!(f, "restart the services on {}", node.name),
        }
    }
}
