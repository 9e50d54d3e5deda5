//! Performs a job's steps from the command, with the requests of the earlier protocol.

use std::ops::ControlFlow::{Break, Continue};
use std::time::{Duration, Instant};

use corosync_client::votequorum::{FLAG_QDEVICE_CAST_VOTE, Votequorum};
use programs::wait;

use super::commit::{CommitMessage, GROUP};
use super::coordinator::{Group, Proposal, REPLY_TIMEOUT, ask, ask_in, await_departure};
use crate::error::Error;
use crate::host::Host;
use crate::job::{Attempt, Condition, Files, HostStep, Progress, Record, Secret, Step};
use crate::nodes::Node;
use crate::question::{Answer, Question};
use crate::service::STEP_MAX;
use crate::{install, sbd};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A note for the user, or why the step has failed.
type Outcome = Result<Option<String>, Error>;

struct Runner<'a> {
    host: &'a dyn Host,
    record: Record,
    progress: &'a dyn Fn(Progress<'_>),
    /// The connection that has changed the files, until the next step.
    changed_by: Option<Group>,
    needs_reload: bool,
}

pub(crate) fn run(
    host: &dyn Host,
    record: Record,
    progress: &dyn Fn(Progress<'_>),
) -> Result<(), Error> {
    let old_secret = record.job.secret_kind.map(install::read_secret).transpose()?;
    let mut runner = Runner { host, record, progress, changed_by: None, needs_reload: false };
    while let Some(step) = runner.record.step().cloned() {
        let outcome = runner.perform(&step, old_secret.as_ref());
        let next = runner.record.after(outcome.map(Vec::from_iter).map_err(String::from));
        next.notes
            .iter()
            .skip(runner.record.notes.len())
            .for_each(|it| progress(Progress::Note(it)));
        runner.record = next;
    }
    runner.record.result().cloned().unwrap_or(Ok(()))
}

impl Runner<'_> {
    fn perform(&mut self, step: &Step, old_secret: Option<&Secret>) -> Outcome {
        let changed_by = self.changed_by.take().filter(|_| *step == Step::Reload);
        let (id, job) = (self.record.id, &self.record.job);
        match step {
            // Only a removal does something before the commit has checked the file.
            Step::Check => match &job.confs[..] {
                [old, new] if job.steps.iter().any(|it| matches!(it.0, Step::Leave { .. })) => {
                    let proposal = Proposal { nodes: &job.nodes, old, new, secret: None };
                    proposal.test(&mut Group::join(GROUP)?).map(|()| None)
                }
                _ => Ok(None),
            },
            Step::Install(files) | Step::CatchUp(files) => self.install(*files, old_secret),
            Step::Reload if !std::mem::take(&mut self.needs_reload) => Ok(None),
            Step::Reload => {
                self.repeat(step, install::reload)?;
                let sent = changed_by.map_or(Ok(()), |mut it| it.send(&CommitMessage::KeyLoaded));
                sent.map_err(Error::after_change)?;
                Ok(None)
            }
            Step::AwaitLink(link) => self.repeat(step, || {
                install::link_reaches(*link, self.record.origin.id, job.nodes.iter())
            }),
            Step::Await(condition) => {
                // A witness's client that has just got new timeouts is about to reconnect.
                let mut is_early = *condition == Condition::AllVotes;
                self.repeat(step, || match self.judge(condition) {
                    _ if std::mem::take(&mut is_early) => Attempt::NotYet(String::new()),
                    attempt => attempt,
                })
            }
            Step::Leave { node, is_confirmed_off } => self.leave(step, node, *is_confirmed_off),
            Step::Host(HostStep::Restart(node, wanted)) => {
                self.restart(step, node, wanted.as_ref())
            }
            // The join server removes a host that fails.
            Step::Host(HostStep::AwaitOnline(_)) => Ok(None),
            Step::Host(local) => self.repeat(step, || self.host.attempt(id, &job.for_host(local))),
        }
    }

    fn repeat(&self, step: &Step, mut attempt: impl FnMut() -> Attempt) -> Outcome {
        let (mut since, mut shown) = (Instant::now(), String::new());
        let waited = wait::until(STEP_MAX, POLL_INTERVAL, || match attempt() {
            Attempt::Done(note) => Break(Ok(note)),
            Attempt::Busy(why) => {
                since = Instant::now();
                if std::mem::replace(&mut shown, why.clone()) != why {
                    (self.progress)(Progress::Waiting(&format!("{step}: {why}")));
                }
                Continue(why)
            }
            Attempt::NotYet(why) if since.elapsed() < step.limit() => Continue(why),
            Attempt::NotYet(why) | Attempt::Blocked(why) | Attempt::Failed(why) => Break(Err(why)),
        });
        waited.flatten().map_err(Error::Unknown)
    }

    /// Those engines accept only one key, and those services remove unused credentials themselves.
    fn install(&mut self, files: Files, old_secret: Option<&Secret>) -> Outcome {
        let (job, from) = (&self.record.job, self.record.installed);
        let secret = if files.has_new_secret { Some(&job.secret) } else { old_secret };
        let secret =
            secret.filter(|it| files.has_new_secret != from.has_new_secret && !it.0.is_empty());
        if let (Some(old), Some(new)) = (job.confs.get(from.conf), job.confs.get(files.conf))
            && from.conf != files.conf
        {
            let mut group = Group::join(GROUP)?;
            Proposal { nodes: &job.nodes, old, new, secret: job.secret_kind.zip(secret) }
                .apply(&mut group)?;
            (self.changed_by, self.needs_reload) = (Some(group), true);
        }
        Ok(None)
    }

    fn judge(&self, condition: &Condition) -> Attempt {
        let nodes = &self.record.job.nodes;
        let vote_of = |node: &Node| {
            let info = Votequorum::connect().and_then(|mut engine| engine.info(node.id));
            (
                node.clone(),
                Answer::Vote(info.is_ok_and(|it| it.flags & FLAG_QDEVICE_CAST_VOTE != 0)),
            )
        };
        let answers = match condition.question() {
            Question::Vote => Ok(nodes.iter().map(vote_of).collect()),
            question => ask(nodes, &question, REPLY_TIMEOUT).and_then(|it| it.all()),
        };
        match answers {
            Ok(answers) => condition.judge_all(&answers),
            Err(error) => Attempt::NotYet(error.into()),
        }
    }

    fn leave(&self, step: &Step, node: &Node, is_confirmed_off: bool) -> Outcome {
        let mut group = Group::join(GROUP)?;
        group.send(&CommitMessage::Leave(node.id.0))?;
        if await_departure(&mut group, node)? {
            return Ok(None);
        }
        self.repeat(step, || match is_confirmed_off {
            true => Attempt::lost(node),
            false => self.host.attempt(self.record.id, &HostStep::AwaitOffline(node.clone())),
        })
    }

    fn restart(&self, step: &Step, node: &Node, wanted: Option<&sbd::Settings>) -> Outcome {
        let (nodes, question) = (std::slice::from_ref(node), Question::Sbd(Default::default()));
        let mut group = Group::join(GROUP)?;
        // A node restarts only for a command that has inspected it.
        ask_in(&mut group, nodes, &question, REPLY_TIMEOUT)?.all()?;
        let request = CommitMessage::RestartSbd(node.id.0, wanted.cloned());
        let read = |_, it| if let CommitMessage::SbdRestarts(it) = it { Some(it) } else { None };
        let replies = group.ask(nodes, &request, REPLY_TIMEOUT, read)?.all()?;
        replies.into_iter().try_for_each(|(_, result)| result).map_err(Error::Unknown)?;
        drop(group);
        self.repeat(step, || {
            // The local engine may be the one that is down.
            let answer = match *node == self.record.origin {
                true => Some(self.host.answer(&question)),
                false => (ask(nodes, &question, REPLY_TIMEOUT).ok())
                    .and_then(|mut it| Some(it.received.pop()?.1)),
            };
            match answer {
                Some(Answer::Sbd(report)) => Attempt::after_restart(node, wanted, &report),
                _ => Attempt::Busy(format!("{} restarts", node.name)),
            }
        })
    }
}
