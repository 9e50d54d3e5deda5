//! `quorate cluster member`, which `quorate-member.service` runs on every node. Does the I/O for
//! [`crate::conf_commit::Participant`] and carries out requests to leave, to remove a node or to
//! send the corosync statistics from which a token timeout is chosen ("measurements"). It also
//! runs the witness's client, and reports on and restarts sbd.

use std::process::Stdio;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use base::NodeId;
use corosync_conf::file;
use qb::mainloop::now;

use crate::conf_commit::{CommitMessage, Input, Output, Participant, Peer, SealedKey};
use crate::files::{FileTransaction, NewFile};
use crate::group::{Group, GroupEvent};
use crate::key_exchange::Share;
use crate::message::Files;
use crate::witness::voter::Voter;
use crate::{machine, sbd};

/// How often to check for failed background removals.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The uncommitted change to `corosync.conf`, if any.
#[derive(Default)]
struct StagedConf(Option<FileTransaction>);

/// A file that travels encrypted. The value is `None` if this node cannot decrypt it.
enum Secret {
    Key(Option<Vec<u8>>),
    Witness(Option<Vec<u8>>),
}

/// This node's part in a change that comes with a secret.
struct Rotation {
    coordinator: Peer,
    share: Option<Share>,
    is_loaded: bool,
}

/// Only the command that has this node's share can send it a secret.
fn decrypt(rotation: &mut Option<Rotation>, from: Peer, sealed: &[SealedKey]) -> Option<Vec<u8>> {
    rotation.as_mut().filter(|it| it.coordinator == from)?.share.take()?.open(sealed)
}

impl StagedConf {
    fn stage(&mut self, old: &[u8], new: Vec<u8>, secret: Option<&Secret>) -> Result<(), String> {
        self.0 = None;
        if file::read()? != old {
            return Err(format!(
                "{} differs between the nodes. If another command has just changed it, repeat this \
                 one. Otherwise compare the copies with `crm corosync diff`, then run `crm \
                 corosync push` on a node with the correct one",
                file::PATH
            ));
        }
        let mut files = Files { conf: new, ..machine::files()? };
        let mut new_files = vec![NewFile::new(file::PATH.path(), &files.conf, 0o644)];
        match secret {
            Some(Secret::Key(Some(key))) => {
                files.ring_key.clone_from(key);
                new_files.push(NewFile::new(machine::key_path(&files.conf), key, 0o400));
            }
            Some(Secret::Witness(Some(text))) => new_files.push(machine::witness_file(text)),
            Some(_) => {
                return Err(
                    "cannot decrypt the new key; repeat the command when no other one runs".into(),
                );
            }
            None => {}
        }
        machine::check(&files)?;
        self.0 = Some(FileTransaction::stage(&new_files)?);
        Ok(())
    }

    fn apply(&mut self) -> Result<(), String> {
        let change = self.0.take().ok_or(
            "cannot apply the new corosync.conf, because it was not staged. This is a bug; please \
             report it",
        )?;
        self.0 = Some(change.apply()?);
        Ok(())
    }
}

/// Passes an input to the participant and carries out all resulting outputs.
fn perform(
    group: &mut Group,
    participant: &mut Participant,
    staged: &mut StagedConf,
    secrets: &[(Peer, Secret)],
    input: Input,
) -> Result<(), String> {
    let is_sender = |peer: &Peer| matches!(&input, Input::Message(from, _) if from == peer);
    let secret = secrets.iter().rfind(|(peer, _)| is_sender(peer)).map(|(_, secret)| secret);
    participant.handle_input(now(), input);
    while let Some(output) = participant.poll_output() {
        match output {
            Output::Stage { old, new } => {
                let result = staged.stage(&old, new, secret);
                participant.handle_input(now(), Input::Staged(result));
            }
            Output::Apply => participant.handle_input(now(), Input::Applied(staged.apply())),
            Output::RollBack => staged.0 = None,
            Output::Commit => {
                if let Some(change) = staged.0.take() {
                    change.commit();
                    machine::remove_unused_witness_file().unwrap_or_else(|why| eprintln!("{why}"));
                }
            }
            Output::Send(message) => group.send(&message)?,
        }
    }
    Ok(())
}

/// Runs `quorate cluster remove` in the background. On failure, sends (node name, reason).
fn spawn_removal(name: String, failures: Sender<(String, String)>) {
    std::thread::spawn(move || {
        let ran = base::program::command("quorate")
            .args(["cluster", "remove", "--yes", "--", &name])
            .stdin(Stdio::null())
            .output();
        let reason = match ran {
            Ok(output) if output.status.success() => return,
            Ok(output) => String::from_utf8_lossy(&output.stderr).trim().to_owned(),
            Err(error) => error.to_string(),
        };
        eprintln!("cannot remove {name}: {reason}");
        // The receiver is gone if corosync has stopped.
        let _ = failures.send((name, reason));
    });
}

/// Sends each failed removal to the group, where the node that asked to leave waits for it.
fn report_failures(group: &mut Group, failures: &Receiver<(String, String)>) -> Result<(), String> {
    for (name, reason) in failures.try_iter() {
        let nodes = crate::nodes::from_conf(&file::read()?)?;
        if let Some((id, _)) = nodes.iter().find(|(_, known)| **known == name) {
            group.send(&CommitMessage::LeaveFailed(id.0, reason))?;
        }
    }
    Ok(())
}

/// Runs until the connection to corosync is lost.
pub(crate) fn run() -> Result<(), String> {
    // No process can join a group while a new ring waits for the vote.
    let mut voter = Voter::default();
    voter.update(true);
    let mut group = Group::listen()?;
    // The witness's client needs no key, and the node may depend on its vote.
    crate::group::check_key().unwrap_or_else(|why| eprintln!("{why}"));
    base::systemd::notify_ready();
    let own = group.own.node;
    let mut participant = Participant::new(own);
    let mut staged = StagedConf::default();
    let mut rotation: Option<Rotation> = None;
    let mut secrets: Vec<(Peer, Secret)> = Vec::new();
    let (failed, failures) = channel();
    // The commands that have inspected sbd since the last restart began. Any other command does not
    // know of that restart, and must not start a second one.
    let mut informed: Vec<Peer> = Vec::new();
    loop {
        voter.update(staged.0.is_none());
        let group_event = group.next(Some(Instant::now() + POLL_INTERVAL))?;
        report_failures(&mut group, &failures)?;
        match group_event {
            Some(GroupEvent::Message(_, CommitMessage::Leave(node))) if NodeId(node) == own => {
                let left = sbd::local::check_can_stop().and_then(|()| {
                    machine::leave(true, &mut || group.send(&CommitMessage::Left(node)))
                });
                if let Err(reason) = left {
                    group.send(&CommitMessage::LeaveFailed(node, reason))?;
                }
            }
            Some(GroupEvent::Message(_, CommitMessage::Remove { by, name }))
                if NodeId(by) == own =>
            {
                spawn_removal(name, failed.clone());
            }
            Some(GroupEvent::Message(_, CommitMessage::RequestMeasurements)) => {
                group.send(&CommitMessage::Measurements(doctor::measurements_keys()))?;
            }
            Some(GroupEvent::Message(_, CommitMessage::InspectVote)) => {
                group.send(&CommitMessage::HasVote(voter.has_vote()))?;
            }
            Some(GroupEvent::Message(_, CommitMessage::ForceVote(members))) => voter.force(members),
            Some(GroupEvent::Message(from, CommitMessage::InspectSbd(question))) => {
                informed.push(from);
                let report = Box::new(sbd::local::report(&question));
                group.send(&CommitMessage::SbdReport(from.node.0, from.pid, report))?;
            }
            Some(GroupEvent::Message(from, CommitMessage::RestartSbd(node, wanted))) => {
                let is_informed = std::mem::take(&mut informed).contains(&from);
                if NodeId(node) == own {
                    group.send(&CommitMessage::SbdRestarts(match is_informed {
                        true => sbd::restart::spawn(wanted.as_ref()),
                        false => Err("another command is restarting a node".into()),
                    }))?;
                }
            }
            // A second command gets no share until the first has ended, and so fails.
            Some(GroupEvent::Message(coordinator, CommitMessage::RequestShare))
                if rotation.is_none() =>
            {
                let share = Share::new();
                share
                    .iter()
                    .try_for_each(|it| group.send(&CommitMessage::Share(it.public.clone())))?;
                group.old_key = Some(machine::ring_key());
                rotation = Some(Rotation { coordinator, share, is_loaded: false });
            }
            Some(GroupEvent::Message(from, CommitMessage::NewKey(sealed))) => {
                secrets.push((from, Secret::Key(decrypt(&mut rotation, from, &sealed))));
            }
            Some(GroupEvent::Message(from, CommitMessage::NewWitness(sealed))) => {
                secrets.push((from, Secret::Witness(decrypt(&mut rotation, from, &sealed))));
            }
            Some(GroupEvent::Message(from, CommitMessage::KeyLoaded)) => {
                rotation.iter_mut().for_each(|it| it.is_loaded |= it.coordinator == from);
            }
            Some(GroupEvent::Message(from, message)) => {
                let input = Input::Message(from, message);
                perform(&mut group, &mut participant, &mut staged, &secrets, input)?;
            }
            Some(GroupEvent::PeersLeft(peers)) => {
                informed.retain(|peer| !peers.contains(peer));
                secrets.retain(|(peer, _)| !peers.contains(peer));
                for peer in peers {
                    let input = Input::PeerLeft(peer);
                    perform(&mut group, &mut participant, &mut staged, &[], input)?;
                    if let Some(ended) = rotation.take_if(|it| it.coordinator == peer) {
                        // If the files had a key that the engines do not use, a node could not
                        // rejoin after a restart.
                        let is_replaced = group.old_key.take() != Some(machine::ring_key());
                        if is_replaced && !ended.is_loaded {
                            crate::group::reload().unwrap_or_else(|why| eprintln!("{why}"));
                        }
                    }
                }
            }
            Some(GroupEvent::RingChanged) | None => {}
        }
    }
}
