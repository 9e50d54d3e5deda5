//! One node's part in a stop of the whole cluster. It runs in the node service, and stores nothing.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use admin::source::{CibLocation, OpenMode};
use base::NodeId;
use corosync_client::CsError;
use corosync_conf::file;
use member::Error;
use member::nodes::{self, names};
use member::stop::{Request, State};
use plans::prediction::whole_cluster::put_all_in_standby;

use super::STOP_TIMEOUT;
use super::barrier::Barrier;
use crate::machine::TOOL;
use crate::sbd;
use crate::units::{self, COROSYNC, PACEMAKER};

/// For the other engines to stop. systemd gives them 60 s, after the units that depend on them.
const ENGINES_TIMEOUT: Duration = Duration::from_secs(300);
/// For the command to fetch the result, and to stop the last engine itself.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);

struct Progress {
    state: State,
    /// The node of the latest command.
    last: Option<NodeId>,
}

fn progress() -> MutexGuard<'static, Progress> {
    static PROGRESS: Mutex<Progress> = Mutex::new(Progress { state: State::Running, last: None });
    PROGRESS.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn answer(request: &Request) -> State {
    match request {
        Request::Check => check().map_or_else(|why| State::Failed(why.into()), |()| State::Running),
        Request::Begin { last } => begin(last.id),
        Request::Report => progress().state.clone(),
    }
}

fn check() -> Result<(), Error> {
    if !units::is_active(COROSYNC) {
        return Err(Error::refused("systemd has not started corosync; stop the daemons by hand"));
    }
    sbd::local::check_can_stop()
}

fn begin(last: NodeId) -> State {
    let mut now = progress();
    now.last = Some(last);
    if matches!(now.state, State::Running | State::Failed(_)) {
        let started = std::thread::Builder::new().spawn(|| {
            if let Err(why) = stop() {
                eprintln!("cannot stop the cluster services: {why}");
                progress().state = State::Failed(why.into());
            }
        });
        now.state = match started {
            Ok(_) => State::StoppingPacemaker,
            Err(error) => State::Failed(format!("cannot start a thread: {error}")),
        };
    }
    now.state.clone()
}

/// An engine that stopped early could cost the other nodes their quorum while they run resources.
fn stop() -> Result<(), Error> {
    eprintln!("stopping the cluster services, together with all other nodes");
    let nodes = nodes::from_conf(&file::read().map_err(Error::refused)?)?;
    let listed =
        |ids: &[NodeId]| Vec::from_iter(nodes.iter().filter(|it| ids.contains(&it.id)).cloned());
    stop_pacemaker()?;
    progress().state = State::WaitingForOthers;
    let lost = |error: CsError| Error::PartlyDone(format!("cannot reach corosync ({error})"));
    let mut barrier = Barrier::join().map_err(lost)?;
    let mut follow = |limit, holds: fn(&Barrier) -> bool| {
        let is_reached =
            barrier.follow(limit, |it| holds(it) || units::is_active(PACEMAKER)).map_err(lost)?;
        if units::is_active(PACEMAKER) {
            return Err(Error::partly_done("Pacemaker was started again"));
        }
        Ok((is_reached, listed(&barrier.ring), barrier.own))
    };
    let (true, stopped, own) = follow(STOP_TIMEOUT, Barrier::is_complete)? else {
        return Err(Error::partly_done("Pacemaker has not stopped on all nodes within one hour"));
    };
    if progress().last == Some(own) {
        let (_, ring, _) = follow(ENGINES_TIMEOUT, |it| it.ring == [it.own])?;
        if let Some(names) = names(ring.iter().filter(|it| it.id != own)) {
            return Err(Error::PartlyDone(format!("corosync still runs on {names}")));
        }
        progress().state = State::Last { stopped };
        follow(COMMAND_TIMEOUT, |_| false)?;
    }
    // systemd stops this process together with corosync, so waiting would deadlock.
    units::systemctl(&["--no-block", "stop", COROSYNC])
}

fn stop_pacemaker() -> Result<(), Error> {
    let open = || CibLocation::local().open(TOOL, OpenMode::ReadWrite);
    if units::is_active(PACEMAKER)
        && let Err(rc) = open().and_then(|mut it| put_all_in_standby(&mut it))
    {
        eprintln!("cannot put the nodes in standby: {rc}. Services may move before they stop");
    }
    units::systemctl(&["stop", PACEMAKER])?;
    // systemctl also succeeds if it has given up, or if systemd has not started the daemons.
    match CibLocation::local().open(TOOL, OpenMode::ReadOnly) {
        Ok(_) => Err(Error::partly_done(
            "Pacemaker still runs; `quorate status` shows what it waits for",
        )),
        Err(_) => Ok(()),
    }
}
