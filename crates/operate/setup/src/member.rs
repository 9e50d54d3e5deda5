//! `quorate cluster member`, which `quorate-member.service` runs on every node. Does the I/O for
//! [`crate::conf_commit::Participant`] and carries out requests to leave, to remove a node or to
//! send the corosync statistics from which a token timeout is chosen ("measurements").

use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use base::NodeId;
use corosync_conf::file;
use qb::mainloop::now;

use crate::conf_commit::{CommitMessage, Input, Output, Participant};
use crate::files::{FileTransaction, NewFile};
use crate::group::{Group, GroupEvent};
use crate::machine;
use crate::message::Files;

/// How often to check for failed background removals.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The uncommitted change to `corosync.conf`, if any.
#[derive(Default)]
struct StagedConf(Option<FileTransaction>);

impl StagedConf {
    fn stage(&mut self, old: &[u8], new: Vec<u8>) -> Result<(), String> {
        self.0 = None;
        if file::read()? != old {
            return Err(format!(
                "{} differs between the nodes. Compare the copies with `crm corosync diff`, then \
                 run `crm corosync push` on a node with the correct one",
                file::PATH
            ));
        }
        let files = Files { conf: new, ..machine::files()? };
        machine::check(&files)?;
        let new_file = NewFile::new(file::PATH.path(), &files.conf, 0o644);
        self.0 = Some(FileTransaction::stage(&[new_file])?);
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
    input: Input,
) -> Result<(), String> {
    participant.handle_input(now(), input);
    while let Some(output) = participant.poll_output() {
        match output {
            Output::Stage { old, new } => {
                let result = staged.stage(&old, new);
                participant.handle_input(now(), Input::Staged(result));
            }
            Output::Apply => participant.handle_input(now(), Input::Applied(staged.apply())),
            Output::RollBack => staged.0 = None,
            Output::Commit => {
                if let Some(change) = staged.0.take() {
                    change.commit();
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
        let ran = std::env::current_exe().and_then(|program| {
            Command::new(program)
                .args(["cluster", "remove", "--yes", "--", &name])
                .stdin(Stdio::null())
                .output()
        });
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
    let mut group = Group::join()?;
    base::systemd::notify_ready();
    let own = group.own.node;
    let mut participant = Participant::new(own);
    let mut staged = StagedConf::default();
    let (failed, failures) = channel();
    loop {
        let group_event = group.next(Some(Instant::now() + POLL_INTERVAL))?;
        report_failures(&mut group, &failures)?;
        match group_event {
            Some(GroupEvent::Message(_, CommitMessage::Leave(node))) if NodeId(node) == own => {
                let left = machine::leave(true, &mut || group.send(&CommitMessage::Left(node)));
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
            Some(GroupEvent::Message(from, message)) => {
                let input = Input::Message(from, message);
                perform(&mut group, &mut participant, &mut staged, input)?;
            }
            Some(GroupEvent::PeersLeft(peers)) => {
                for peer in peers {
                    let input = Input::PeerLeft(peer);
                    perform(&mut group, &mut participant, &mut staged, input)?;
                }
            }
            Some(GroupEvent::RingChanged) | None => {}
        }
    }
}
