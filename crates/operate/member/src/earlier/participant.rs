//! Serves the requests of the earlier protocol, and does the I/O for [`Participant`].

use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use base::NodeId;
use base::paths::WITNESS_CREDENTIALS;
use corosync_conf::{file, key};
use qb::mainloop::now;

use super::commit::{CommitMessage, GROUP, Input, Output, Participant};
use super::coordinator::Group;
use crate::error::Error;
use crate::files::{self, FileTransaction, NewFile};
use crate::group::GroupEvent;
use crate::host::Host;
use crate::install;
use crate::job::{Attempt, HostStep, JobId, SecretKind};
use crate::key_exchange::{SealedKey, Share};
use crate::nodes::Peer;
use crate::published::Published;
use crate::question::{Answer, Question};

const POLL_INTERVAL: Duration = Duration::from_secs(3600);

/// A file that travels encrypted. Its contents are `None` if this node cannot decrypt them.
type Secret = (SecretKind, Option<Vec<u8>>);

/// This node's part in a change that comes with a secret.
struct Rotation {
    coordinator: Peer,
    share: Option<Share>,
    is_loaded: bool,
}

struct Server {
    host: &'static dyn Host,
    group: Group,
    participant: Participant,
    /// The uncommitted change of the files.
    staged: Option<FileTransaction>,
    rotation: Option<Rotation>,
    secrets: Vec<(Peer, Secret)>,
    /// The commands that have inspected sbd since the last restart began. Any other command has
    /// missed that restart, and must not start a second one.
    informed: Vec<Peer>,
}

/// Joins the group. The thread serves it until the connection to corosync is lost.
pub(crate) fn serve(host: &'static dyn Host) -> Result<JoinHandle<Result<(), Error>>, Error> {
    let group = Group::listen(GROUP)?;
    let (participant, secrets, informed) =
        (Participant::new(group.own.node), Vec::new(), Vec::new());
    let mut server =
        Server { host, group, participant, staged: None, rotation: None, secrets, informed };
    Ok(std::thread::spawn(move || {
        loop {
            match server.group.next(Instant::now() + POLL_INTERVAL)? {
                Some(GroupEvent::Message(from, message)) => server.on_message(from, message)?,
                Some(GroupEvent::PeersLeft(all)) => {
                    all.iter().try_for_each(|it| server.on_left(*it))?
                }
                Some(GroupEvent::RingChanged) | None => {}
            }
        }
    }))
}

impl Server {
    fn on_message(&mut self, from: Peer, message: CommitMessage) -> Result<(), Error> {
        let (host, own) = (self.host, self.group.own.node);
        match message {
            CommitMessage::Leave(node) if NodeId(node) == own => {
                if let Err(why) = self.leave() {
                    self.group.send(&CommitMessage::LeaveFailed(node, why.into()))?;
                }
            }
            CommitMessage::Remove { by, name } if NodeId(by) == own => {
                std::thread::spawn(move || host.remove_node(&name));
            }
            CommitMessage::RequestMeasurements => {
                if let Answer::Measurements(keys) = host.answer(&Question::Measurements) {
                    self.group.send(&CommitMessage::Measurements(keys))?;
                }
            }
            CommitMessage::InspectSbd(question) => {
                self.informed.push(from);
                if let Answer::Sbd(report) = host.answer(&Question::Sbd(question)) {
                    self.group.send(&CommitMessage::SbdReport(from.node.0, from.pid, report))?;
                }
            }
            CommitMessage::RestartSbd(node, wanted) => {
                let is_informed = std::mem::take(&mut self.informed).contains(&from);
                if NodeId(node) == own {
                    let begun = match is_informed {
                        true => require_no_job().and_then(|()| host.begin_restart(wanted.as_ref())),
                        false => Err(Error::refused("another command is restarting a node")),
                    };
                    self.group.send(&CommitMessage::SbdRestarts(begun.map_err(String::from)))?;
                }
            }
            // A second command gets no share until the first has ended, and so fails.
            CommitMessage::RequestShare if self.rotation.is_none() => {
                let Some(share) = Share::new() else { return Ok(()) };
                self.group.send(&CommitMessage::Share(share.public.clone()))?;
                self.group.old_key = Some(key::current());
                self.rotation =
                    Some(Rotation { coordinator: from, share: Some(share), is_loaded: false });
            }
            CommitMessage::NewKey(sealed) => self.on_secret(from, SecretKind::ClusterKey, &sealed),
            CommitMessage::NewWitness(sealed) => {
                self.on_secret(from, SecretKind::WitnessCredentials, &sealed)
            }
            CommitMessage::KeyLoaded => {
                self.rotation.iter_mut().for_each(|it| it.is_loaded |= it.coordinator == from);
            }
            message => self.perform(from, Input::Message(from, message))?,
        }
        Ok(())
    }

    fn leave(&mut self) -> Result<(), Error> {
        if let Attempt::Failed(why) = self.host.attempt(JobId::default(), &HostStep::StopServices) {
            return Err(Error::Unknown(why));
        }
        let announced = self.group.send(&CommitMessage::Left(self.group.own.node.0));
        announced.and_then(|()| self.host.erase()).map_err(Error::after_change)
    }

    /// Only the command that has this node's share can send it a secret.
    fn on_secret(&mut self, from: Peer, kind: SecretKind, sealed: &[SealedKey]) {
        let rotation = self.rotation.as_mut().filter(|it| it.coordinator == from);
        self.secrets.push((from, (kind, rotation.and_then(|it| it.share.take()?.open(sealed)))));
    }

    fn on_left(&mut self, peer: Peer) -> Result<(), Error> {
        self.informed.retain(|it| *it != peer);
        self.secrets.retain(|(it, _)| *it != peer);
        self.perform(peer, Input::PeerLeft(peer))?;
        // If the files had a key that the engines do not use, a node could not rejoin after a restart.
        if let Some(ended) = self.rotation.take_if(|it| it.coordinator == peer)
            && self.group.old_key.take() != Some(key::current())
            && !ended.is_loaded
            && let Attempt::Failed(why) | Attempt::NotYet(why) = install::reload()
        {
            eprintln!("{why}");
        }
        Ok(())
    }

    fn perform(&mut self, from: Peer, input: Input) -> Result<(), Error> {
        self.participant.handle_input(now(), input);
        while let Some(output) = self.participant.poll_output() {
            match output {
                Output::Stage { old, new } => {
                    let result = self.stage(from, &old, &new).map_err(String::from);
                    self.participant.handle_input(now(), Input::Staged(result));
                }
                Output::Apply => {
                    let applied = self.staged.take().map(FileTransaction::apply).transpose();
                    let result = applied.map(|it| self.staged = it).map_err(String::from);
                    self.participant.handle_input(now(), Input::Applied(result));
                }
                Output::RollBack => self.staged = None,
                Output::Commit => {
                    self.staged.take().into_iter().for_each(FileTransaction::commit);
                    remove_unused_credentials().unwrap_or_else(|why| eprintln!("{why}"));
                }
                Output::Send(message) => self.group.send(&message)?,
            }
        }
        Ok(())
    }

    fn stage(&mut self, from: Peer, old: &[u8], new: &[u8]) -> Result<(), Error> {
        self.staged = None;
        require_no_job()?;
        install::require_conf(old)?;
        let (mut files, mut key) =
            (vec![NewFile::new(file::PATH.path(), new, 0o644)], key::current());
        if let Some((_, (kind, secret))) = self.secrets.iter().rfind(|(peer, _)| *peer == from) {
            let secret = (secret.as_ref()).ok_or_else(|| {
                Error::refused(
                    "cannot decrypt the new key; repeat the command when no other one runs",
                )
            })?;
            files.push(NewFile::new(install::secret_path(*kind, new), secret, 0o400));
            if *kind == SecretKind::ClusterKey {
                key.clone_from(secret);
            }
        }
        self.host.check(new, &key)?;
        self.staged = Some(FileTransaction::stage(&files)?);
        Ok(())
    }
}

fn require_no_job() -> Result<(), Error> {
    Published::read()?.current.map_or(Ok(()), |job| {
        Err(Error::NotYet(format!("another job runs ({}); repeat the command later", job.title)))
    })
}

fn remove_unused_credentials() -> Result<(), Error> {
    let is_used = witness::conf::is_configured(&file::read().map_err(Error::refused)?);
    if is_used { Ok(()) } else { files::remove(WITNESS_CREDENTIALS.path()) }
}
