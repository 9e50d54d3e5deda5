//! What commands contribute to a turn that has begun: the result of the work, or its end.

use status::jobs::Job;
use status::jobs::turn::{Holder, Progress, Stage, Turn};
use xml::Element;

use super::standby;
use crate::ClusterSnapshot;
use crate::error::{Error, ErrorKind, Result};

/// The CIB that records the end of a program of `quorate maintain`. `failure` is a clause.
pub fn report(turn: &Turn, snapshot: &ClusterSnapshot, failure: Option<&str>) -> Result<Element> {
    let reported = match failure {
        None => {
            Turn { progress: Progress::Succeeded, ..turn.clone().at(Stage::Working, snapshot.now) }
        }
        Some(why) => turn.clone().at(Stage::Failed { why: why.to_owned() }, snapshot.now),
    };
    // Only the reboot has failed, so the node can run services.
    if failure.is_some() && turn.progress == Progress::Succeeded {
        return standby::ended_with(snapshot, &reported);
    }
    let mut cib = snapshot.cib.clone();
    reported.store(&mut cib);
    Ok(cib)
}

/// Services must not start on a node that a command or a job is changing.
fn require_no_work(turn: &Turn, snapshot: &ClusterSnapshot, is_forced: bool) -> Result<()> {
    let is_at_work = turn.stage == Stage::Working
        && match turn.holder {
            Holder::Command { .. } => turn.progress == Progress::Begun,
            Holder::Job { .. } | Holder::Test => true,
            Holder::Unknown | Holder::Hand => !snapshot.is_stuck(turn),
        };
    if is_forced || !is_at_work {
        return Ok(());
    }
    let detail =
        format!("{} That work must end first; `quorate jobs` shows its owner.", turn.summary());
    let mut error = Error::new(ErrorKind::Refused, detail);
    error.more.needs_force = true;
    Err(error)
}

/// The CIB in which the node's standby has ended. Its turn, if it has one, waits for its replicas.
pub fn undrain(snapshot: &ClusterSnapshot, node: &str, is_forced: bool) -> Result<Element> {
    let Some(turn) = Turn::of(&snapshot.cib)?.filter(|it| it.node == node) else {
        return standby::ended(snapshot, node);
    };
    require_no_work(&turn, snapshot, is_forced)?;
    standby::ended_with(snapshot, &turn.at(Stage::Returning, snapshot.now))
}

/// Says whether the node runs services after its turn. Each way of ending a turn prints this.
pub fn prospect(snapshot: &ClusterSnapshot, node: &str, keeps_standby: bool) -> String {
    let is_online = super::is_online(snapshot, node);
    let is_frozen = snapshot.model.status.maintenance
        || snapshot.model.node(node).is_some_and(|it| it.maintenance);
    match (keeps_standby && standby::is_on(snapshot, node), is_online) {
        (true, _) => format!("{node} stays in standby, and will run no services."),
        (false, false) => {
            format!("{node} is offline, and will run services as soon as it is back.")
        }
        (false, true) if is_frozen => {
            format!("{node} will run services when the maintenance mode ends.")
        }
        (false, true) => format!("{node} will run services again."),
    }
}

/// The CIB without the turn, and without the standby that it has set.
pub fn cancel(turn: &Turn, snapshot: &ClusterSnapshot, is_forced: bool) -> Result<Element> {
    require_no_work(turn, snapshot, is_forced)?;
    let mut cib = standby::ended_with(snapshot, turn)?;
    Turn::remove(&mut cib);
    Ok(cib)
}
