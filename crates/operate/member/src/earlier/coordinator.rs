//! A command's requests in the earlier protocol.

use std::time::{Duration, Instant};

use base::NodeId;
use qb::mainloop::now;

use super::commit::{
    CommitMessage, Coordinator, CoordinatorInput, CoordinatorOutput, GROUP, ProposalId,
};
use crate::error::Error;
use crate::group::{self, GroupEvent, Replies, random};
use crate::job::{Secret, SecretKind};
use crate::key_exchange;
use crate::nodes::{Node, Peer};
use crate::question::{Answer, Question};
use crate::service::STEP_MAX;

pub(super) type Group = group::Group<CommitMessage>;

/// A node reads its disks before it replies.
pub(super) const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

fn request_for(question: &Question) -> Option<CommitMessage> {
    match question {
        Question::Measurements => Some(CommitMessage::RequestMeasurements),
        Question::Sbd(question) => Some(CommitMessage::InspectSbd(question.clone())),
        _ => None,
    }
}

pub(crate) fn has_question(question: &Question) -> bool {
    request_for(question).is_some()
}

pub(crate) fn ask(
    nodes: &[Node],
    question: &Question,
    limit: Duration,
) -> Result<Replies<Answer>, Error> {
    ask_in(&mut Group::join(GROUP)?, nodes, question, limit)
}

pub(super) fn ask_in(
    group: &mut Group,
    nodes: &[Node],
    question: &Question,
    limit: Duration,
) -> Result<Replies<Answer>, Error> {
    let request = request_for(question)
        .ok_or_else(|| Error::refused("a node runs an earlier release; update it"))?;
    let own = (group.own.node.0, group.own.pid);
    group.ask(nodes, &request, limit, |_, reply| match (reply, question) {
        (CommitMessage::Measurements(keys), Question::Measurements) => {
            Some(Answer::Measurements(keys))
        }
        (CommitMessage::SbdReport(node, pid, report), _) if (node, pid) == own => {
            Some(Answer::Sbd(report))
        }
        _ => None,
    })
}

/// One change of the files. The nodes commit it when this process leaves the group.
pub(super) struct Proposal<'a> {
    pub nodes: &'a [Node],
    pub old: &'a [u8],
    pub new: &'a [u8],
    pub secret: Option<(SecretKind, &'a Secret)>,
}

impl Proposal<'_> {
    /// Asks whether all nodes could make the change.
    pub fn test(&self, group: &mut Group) -> Result<(), Error> {
        let staged = self.stage(group).map(drop);
        group.send(&CommitMessage::Abort).and(staged)
    }

    /// After an error, all running nodes have their old files.
    pub fn apply(&self, group: &mut Group) -> Result<(), Error> {
        let result = self.stage(group).and_then(|mut coordinator| {
            group.send(&CommitMessage::Apply)?;
            coordinator.handle_input(now(), CoordinatorInput::ApplySent);
            // A node that is lost now may keep the new files.
            await_phase(group, &mut coordinator).map_err(Error::unknown)
        });
        result.or_else(|error| group.send(&CommitMessage::Abort).and(Err(error)))
    }

    fn stage(&self, group: &mut Group) -> Result<Coordinator, Error> {
        let receivers = self.send_secret(group)?;
        let id = ProposalId(u64::from_ne_bytes(random()?));
        let is_listed = |id: &NodeId| self.nodes.iter().any(|it| it.id == *id);
        let leaving = group.ring().iter().find(|id| !is_listed(id)).map(|id| id.0);
        let (old, new) = (self.old.to_vec(), self.new.to_vec());
        group.send(&CommitMessage::Propose { old, new, leaving, id: Some(id) })?;
        let nodes = self.nodes.iter().map(|it| (it.id, it.name.clone())).collect();
        let mut coordinator = Coordinator::new(now(), id, nodes);
        await_phase(group, &mut coordinator)?;
        // A restarted participant has lost the secret, and has staged only corosync.conf.
        if !receivers.iter().all(|peer| group.has_peer(*peer)) {
            return Err(Error::refused(
                "quorate-member has restarted on a node; repeat the command",
            ));
        }
        Ok(coordinator)
    }

    fn send_secret(&self, group: &mut Group) -> Result<Vec<Peer>, Error> {
        let Some((kind, secret)) = self.secret else { return Ok(Vec::new()) };
        group.old_key = Some(corosync_conf::key::current());
        let read =
            |from, it| if let CommitMessage::Share(it) = it { Some((from, it)) } else { None };
        let shares = group.ask(self.nodes, &CommitMessage::RequestShare, REPLY_TIMEOUT, read)?;
        let (peers, shares): (_, Vec<_>) = shares.all()?.into_iter().map(|(_, it)| it).unzip();
        let sealed = key_exchange::seal_for(&secret.0, &shares)?;
        group.send(&match kind {
            SecretKind::ClusterKey => CommitMessage::NewKey(sealed),
            SecretKind::WitnessCredentials => CommitMessage::NewWitness(sealed),
        })?;
        Ok(peers)
    }
}

fn await_phase(group: &mut Group, coordinator: &mut Coordinator) -> Result<(), Error> {
    loop {
        let left = coordinator.next_deadline().map_or(REPLY_TIMEOUT, |at| at.since(now()));
        match group.next(Instant::now() + left)? {
            Some(GroupEvent::Message(from, message)) => {
                coordinator.handle_input(now(), CoordinatorInput::Message(from, message));
            }
            Some(GroupEvent::PeersLeft(peers)) => {
                if let Some(lost) = peers.iter().find(|peer| !group.has_participant(peer.node)) {
                    coordinator.handle_input(now(), CoordinatorInput::NodeLeft(lost.node));
                }
            }
            Some(GroupEvent::RingChanged) => {}
            None => coordinator.handle_timeout(now()),
        }
        match coordinator.poll_output() {
            Some(CoordinatorOutput::Aborted(reason)) => return Err(Error::refused(reason)),
            Some(CoordinatorOutput::Agreed | CoordinatorOutput::Done) => return Ok(()),
            None => {}
        }
    }
}

/// Returns true if the node has left cleanly, and false if it was lost.
pub(super) fn await_departure(group: &mut Group, node: &Node) -> Result<bool, Error> {
    let (until, name, mut has_left) = (Instant::now() + STEP_MAX, &node.name, false);
    while group.ring().contains(&node.id) {
        match group.next(until)? {
            Some(GroupEvent::Message(_, CommitMessage::LeaveFailed(id, why)))
                if id == node.id.0 =>
            {
                return Err(Error::PartlyDone(format!("{name}: {why}")));
            }
            Some(GroupEvent::Message(_, CommitMessage::Left(id))) => has_left |= id == node.id.0,
            Some(_) => {}
            None => {
                return Err(Error::Unknown(format!(
                    "timed out waiting for {name} to stop its resources; `crm status` shows which \
                     are still active. Repeat the command when they have stopped"
                )));
            }
        }
    }
    Ok(has_left)
}

/// Makes the node `by` remove this one, whose engine stops before the files change. Returns when
/// that engine has stopped.
pub fn request_removal(own: &Node, by: &Node) -> Result<(), Error> {
    let mut group = Group::join(GROUP)?;
    group.send(&CommitMessage::Remove { by: by.id.0, name: own.name.clone() })?;
    match await_departure(&mut group, own) {
        Ok(_) | Err(Error::NotYet(_)) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Sends the error to the node that waits in [`request_removal`].
pub fn report_failed_removal(node: &Node, error: &Error) -> Result<(), Error> {
    Group::join(GROUP)?.send(&CommitMessage::LeaveFailed(node.id.0, error.to_string()))
}
