//! Drains a running node for its removal with `--force`, although a service may need it.

use status::jobs::turn::{Absence, Holder, Stage, Turn};
use status::jobs::{Job, Unreadable};
use status::model::Resource;
use xml::Element;

use super::for_job::{is_held_by, is_off};
use super::need::{TurnRefusal, is_online};
use super::standby;
use super::taking::DEFAULT_TIMEOUT_S;
use crate::ClusterSnapshot;

fn services_on<'a>(
    snapshot: &'a ClusterSnapshot,
    node: &'a str,
) -> impl Iterator<Item = &'a Resource> {
    snapshot
        .services()
        .filter(move |it| !it.fence_device && it.instances.iter().any(|at| at.node == node))
}

/// The services that keep running when Pacemaker stops on the node.
pub fn unmanaged_on<'a>(
    snapshot: &'a ClusterSnapshot,
    node: &'a str,
) -> impl Iterator<Item = &'a str> {
    let is_frozen = snapshot.model.status.maintenance
        || snapshot.model.node(node).is_some_and(|it| it.maintenance);
    services_on(snapshot, node).filter(move |it| is_frozen || !it.managed).map(|it| it.id.as_str())
}

/// `--force` must also work in a cluster that cannot drain the node.
pub fn can_drain_by_force(snapshot: &ClusterSnapshot, node: &str) -> bool {
    snapshot.can_decide()
        && is_online(snapshot, node)
        && Turn::of(&snapshot.cib) == Ok(None)
        && unmanaged_on(snapshot, node).next().is_none()
}

/// The CIB in which `job` has the turn and the node is in standby, or `None` once it runs nothing.
pub fn drain_by_force(
    snapshot: &ClusterSnapshot,
    node: &str,
    job: &str,
) -> Result<Option<Element>, TurnRefusal> {
    if is_off(snapshot, node) {
        return Ok(None);
    }
    let turn = Turn::of(&snapshot.cib)
        .map_err(|it| TurnRefusal::Needed(format!("{it} {}", Unreadable::HELP)))?;
    match (turn, services_on(snapshot, node).next()) {
        (None, _) => take(snapshot, node, job).map(Some),
        (Some(turn), _) if !is_held_by(&turn, job) => Err(TurnRefusal::Needed(turn.summary())),
        (_, None) => Ok(None),
        (_, Some(it)) if snapshot.idle_for.is_none() => {
            Err(TurnRefusal::Busy(format!("{} has yet to stop on {node}.", it.id)))
        }
        (_, Some(Resource { id, .. })) => Err(TurnRefusal::Needed(format!(
            "{id} would keep running there; `quorate explain {id}` shows why."
        ))),
    }
}

fn take(snapshot: &ClusterSnapshot, node: &str, job: &str) -> Result<Element, TurnRefusal> {
    let turn = Turn {
        node: node.to_owned(),
        since: snapshot.now,
        timeout_s: DEFAULT_TIMEOUT_S,
        keeps_standby: standby::is_on(snapshot, node),
        holder: Holder::Job { id: job.to_owned(), absence: Absence::Removal, earlier: None },
        is_forced: true,
        ..Turn::default()
    };
    let mut cib = snapshot.cib.clone();
    standby::set(&mut cib, node, true).map_err(|it| TurnRefusal::Needed(it.detail))?;
    turn.at(Stage::Working, snapshot.now).store_as(&mut cib, &format!("job {job}"), snapshot.now);
    Ok(cib)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{load, running, settled, snapshot};
    use crate::jobs::Step;
    use crate::jobs::turns::{DecidingHost, end_for_job, next};

    const PINNED: &str = "primitive a ocf:t:A\nlocation l a rule -inf: #uname ne n1";

    fn drain(cib: &Element) -> Result<Option<Element>, TurnRefusal> {
        drain_by_force(&snapshot(cib), "n1", "j")
    }

    #[test]
    fn a_service_that_needs_the_node_stops() {
        let moving = drain(&running(PINNED)).unwrap().unwrap();
        assert!(matches!(drain(&moving), Err(TurnRefusal::Busy(_))));
        let stopped = settled(&moving, &[]);
        assert_eq!(drain(&stopped), Ok(None));
        let turn = Turn::of(&stopped).unwrap().unwrap();
        assert!(matches!(
            next(&turn, &snapshot(&stopped), &DecidingHost::default()),
            Step::Wait(_)
        ));
    }

    #[test]
    fn maintenance_that_begins_meanwhile_ends_the_removal() {
        let before = running(PINNED);
        let moving = drain(&before).unwrap().unwrap();
        let frozen = |cib| settled(&load(cib, "property maintenance-mode=true"), &[]);
        assert!(matches!(drain(&frozen(&moving)), Err(TurnRefusal::Needed(_))));
        assert!(!standby::is_on(&snapshot(&end_for_job(&snapshot(&frozen(&moving)), "j")), "n1"));
        assert!(can_drain_by_force(&snapshot(&before), "n1"));
        assert!(!can_drain_by_force(&snapshot(&frozen(&before)), "n1"));
    }
}
