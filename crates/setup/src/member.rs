//! `quorate cluster member`: each node's part when `corosync.conf` changes. The shell of
//! [`crate::pact::Keeper`]; `quorate-member.service` runs it.

use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use base::NodeId;
use corosync_conf::file;
use qb::mainloop::now;

use crate::files::{Change, Wish};
use crate::group::{Group, News};
use crate::machine;
use crate::message::Files;
use crate::pact::{Deed, Input, Keeper, Say};

/// How often what was done beside the group is looked for.
const TURN: Duration = Duration::from_secs(1);

/// The new file, as far as it is.
#[derive(Default)]
struct Draft(Option<Change>);

impl Draft {
    fn stage(&mut self, old: &[u8], new: Vec<u8>) -> Result<(), String> {
        self.0 = None;
        if file::read()? != old {
            return Err(format!(
                "its {} is not the same: `crm corosync diff` shows where, `crm corosync push` from \
                 a node that has the right one mends it",
                file::PATH
            ));
        }
        let files = Files { conf: new, ..machine::files()? };
        machine::check(&files)?;
        let wish = Wish { path: file::PATH.path(), bytes: &files.conf, mode: 0o644 };
        self.0 = Some(Change::stage(&[wish])?);
        Ok(())
    }

    fn take(&mut self) -> Result<(), String> {
        let change = self.0.take().ok_or("there is no new file")?;
        self.0 = Some(change.take()?);
        Ok(())
    }
}

/// Does what a keeper wants done, and what it wants done next.
fn perform(
    group: &mut Group,
    keeper: &mut Keeper,
    draft: &mut Draft,
    input: Input,
) -> Result<(), String> {
    keeper.handle_input(now(), input);
    while let Some(deed) = keeper.poll_output() {
        match deed {
            Deed::Stage { old, new } => {
                let result = draft.stage(&old, new);
                keeper.handle_input(now(), Input::Staged(result));
            }
            Deed::Take => keeper.handle_input(now(), Input::Taken(draft.take())),
            Deed::Undo => draft.0 = None,
            Deed::Settle => {
                if let Some(change) = draft.0.take() {
                    change.settle();
                }
            }
            Deed::Say(say) => group.say(&say)?,
        }
    }
    Ok(())
}

/// Takes another node out, as if somebody had typed it here; tells when that did not go.
fn take_out(name: String, failures: Sender<(String, String)>) {
    std::thread::spawn(move || {
        let ran = std::env::current_exe().and_then(|program| {
            Command::new(program)
                .args(["cluster", "remove", "--yes", "--", &name])
                .stdin(Stdio::null())
                .output()
        });
        let why = match ran {
            Ok(output) if output.status.success() => return,
            Ok(output) => String::from_utf8_lossy(&output.stderr).trim().to_owned(),
            Err(error) => error.to_string(),
        };
        eprintln!("{name} was not taken out: {why}");
        // Nobody listens any more when the engine is gone.
        let _ = failures.send((name, why));
    });
}

fn tell_failures(group: &mut Group, failures: &Receiver<(String, String)>) -> Result<(), String> {
    for (name, why) in failures.try_iter() {
        let nodes = crate::nodes::of(&file::read()?, None)?;
        if let Some((id, _)) = nodes.iter().find(|(_, known)| **known == name) {
            group.say(&Say::Stays(id.0, why))?;
        }
    }
    Ok(())
}

/// Serves until the engine ends.
///
/// # Errors
/// Why it cannot.
pub(crate) fn run() -> Result<(), String> {
    let mut group = Group::join()?;
    corosync::daemon::notify_ready();
    let own = group.own.node;
    let mut keeper = Keeper::new(own);
    let mut draft = Draft::default();
    let (failed, failures) = channel();
    loop {
        let news = group.next(Some(Instant::now() + TURN))?;
        tell_failures(&mut group, &failures)?;
        match news {
            Some(News::Said(_, Say::Leave(node))) if NodeId(node) == own => {
                let left = machine::leave(true, &mut || group.say(&Say::Left(node)));
                if let Err(why) = left {
                    group.say(&Say::Stays(node, why))?;
                }
            }
            Some(News::Said(_, Say::Remove { by, name })) if NodeId(by) == own => {
                take_out(name, failed.clone());
            }
            Some(News::Said(from, say)) => {
                let input = Input::Message(from, say);
                perform(&mut group, &mut keeper, &mut draft, input)?;
            }
            Some(News::Gone(peers)) => {
                for peer in peers {
                    let input = Input::PeerLeft(peer);
                    perform(&mut group, &mut keeper, &mut draft, input)?;
                }
            }
            Some(News::Other) | None => {}
        }
    }
}
