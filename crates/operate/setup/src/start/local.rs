//! One node's part of `quorate cluster start`. [`member::start`] decides when Pacemaker starts.

use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

use admin::review::Force;
use corosync_client::cpg::Cpg;
use member::Error;
use member::start::Ring;
use member::stop::State;
use programs::{Program, wait};
use status::jobs::Job;
use status::jobs::turn::Turn;

use crate::units::{self, COROSYNC, PACEMAKER};
use crate::{machine, stop};

/// Runs [`on_request`]. Nodes of later releases call it over ssh, so it must stay.
pub(crate) const SUBCOMMAND: &str = "start-here";
/// Runs [`start_when_complete`], in a transient unit of this name.
pub(crate) const WAITING_SUBCOMMAND: &str = "start-when-complete";
const WAITING_UNIT: &str = "quorate-start.service";
/// What [`SUBCOMMAND`] prints instead of starting a node that is out for planned work.
pub(super) const HAS_TURN: &str = "has-turn";
/// The controllers' process group. Its name includes the NUL.
const CONTROLLERS: &[u8] = b"crmd\0";
/// An engine that has just started finds the running ones within this time.
const MERGE_TIMEOUT: Duration = Duration::from_secs(10);
/// The last node of an interrupted stop waits 10 s for its command.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const WAITING_INTERVAL: Duration = Duration::from_secs(1);
const SYSTEMD_RUN_TIMEOUT: Duration = Duration::from_secs(60);

/// Answers the request of another node. With `is_plan`, it starts nothing.
pub(crate) fn on_request(force: Force, is_plan: bool) -> Result<(), Error> {
    if !units::is_active(PACEMAKER) && has_turn() {
        println!("{HAS_TURN}");
        return Ok(());
    }
    if is_plan { Ok(()) } else { start(force) }
}

/// Whether this node was drained when its cluster stopped. An administrator may be repairing it.
fn has_turn() -> bool {
    let stored = admin::daemons::stored_cib(base::paths::CIB.path());
    let turn = stored.and_then(|(cib, _)| Turn::of(&cib).ok().flatten());
    let own = corosync_conf::file::read().map(|text| machine::name_in(&text));
    turn.is_some_and(|it| own.is_ok_and(|own| it.node == own))
}

/// Starts the engine, and Pacemaker either now or when the missing nodes have joined the ring.
pub(crate) fn start(force: Force) -> Result<(), Error> {
    wait_for_stop()?;
    units::start_engine()?;
    if base::paths::is_engine_only() {
        // The command reports on the ring, which forms meanwhile.
        wait_for(|ring| ring.missing.is_empty())?;
        return Ok(());
    }
    if force == Force::Yes {
        return units::start_pacemaker();
    }
    // First, so that the node also starts if the terminal is lost.
    let waiting = keep_waiting();
    match wait_for(|ring| ring.awaited().is_empty())? {
        true => units::start_pacemaker(),
        false => waiting,
    }
}

/// A stop whose command was interrupted continues, and would end the engine after this start. If it
/// only waits for other nodes, the start of Pacemaker cancels it.
fn wait_for_stop() -> Result<(), Error> {
    let poll = || match stop::state_here() {
        None | Some(State::Running | State::Failed(_)) => Break(()),
        Some(state) => Continue(state),
    };
    match wait::until(STOP_TIMEOUT, POLL_INTERVAL, poll) {
        Err(State::StoppingPacemaker) => Err(Error::NotYet(
            "`quorate cluster stop` is still stopping the services. `quorate status` shows \
                 what it waits for; repeat the command when it has ended"
                .into(),
        )),
        _ => Ok(()),
    }
}

/// Whether the condition holds within [`MERGE_TIMEOUT`].
fn wait_for(holds: fn(&Ring) -> bool) -> Result<bool, Error> {
    let poll = || match ring() {
        Ok(ring) if holds(&ring) => Break(()),
        other => Continue(other),
    };
    wait::until(MERGE_TIMEOUT, POLL_INTERVAL, poll)
        .map_or_else(|last| last.map(|_| false), |()| Ok(true))
}

/// The unit ends together with the engine, so it starts nothing after a stop of the cluster.
fn keep_waiting() -> Result<(), Error> {
    if units::is_active(WAITING_UNIT) || units::is_active(PACEMAKER) {
        return Ok(());
    }
    let started = Program::new("systemd-run")
        .args(["--quiet", "--collect", "--unit", WAITING_UNIT])
        .args(["BindsTo", "After"].map(|name| format!("--property={name}={COROSYNC}")))
        .arg(base::program::path())
        .args(["cluster", WAITING_SUBCOMMAND])
        .text(SYSTEMD_RUN_TIMEOUT);
    match started {
        // The same command on another node may have been first.
        Err(why) if !units::is_active(WAITING_UNIT) => Err(Error::PartlyDone(format!(
            "cannot start the unit that waits for the other nodes: {why}"
        ))),
        _ => Ok(()),
    }
}

pub(crate) fn start_when_complete() -> Result<(), Error> {
    wait::until_true(Duration::MAX, WAITING_INTERVAL, || {
        ring().is_ok_and(|it| it.awaited().is_empty())
    });
    units::start_pacemaker()
}

pub(super) fn ring() -> Result<Ring, Error> {
    let silent = || {
        Error::Unknown(
            "corosync does not report its members and their votes. `journalctl -u corosync` and \
             `quorate doctor` show why; then repeat the command"
                .into(),
        )
    };
    let voters = admin::problems::voters().ok_or_else(silent)?;
    let controllers = Cpg::connect().and_then(|mut it| it.membership(CONTROLLERS));
    Ok(Ring {
        missing: voters.absent().to_vec(),
        has_controller: controllers.is_ok_and(|it| !it.is_empty()),
        needs_all: voters.wait_for_all_nodes(),
        fences_unseen: fences_unseen(),
    })
}

fn fences_unseen() -> bool {
    admin::daemons::stored_cib(base::paths::CIB.path()).is_none_or(|(cib, written)| {
        let view = status::View::new(xml::Element::clone(&cib), written.s(), None);
        view.sched.options.startup_fencing
    })
}
