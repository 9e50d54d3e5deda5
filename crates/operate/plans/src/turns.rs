//! Decides when a node may take the [turn](status::turn) for planned work, and when it has returned.

use std::time::Duration;

use admin::source::Source;
use scheduler::whatif::Placement;
use status::jobs::Job;
use status::model::{Level, NodeKind, NodeState, Resource, ResourceRole};
use status::problems::{Kind, Subject};
use status::turn::{Replicas, Stage, Turn};
use xml::Element;

use crate::TOOL;
use crate::error::{Error, ErrorKind, Result};
use crate::jobs::Step;
use crate::seen::Count;
use crate::{Op, Options, Seen, staying};

pub const DEFAULT_TIMEOUT_S: u32 = 1800;
/// Agents report the state of their replicas in the first monitors after a start.
const HEALTHY_FOR: Duration = Duration::from_secs(2);

/// Begins or ends the standby of a node.
fn set_standby(cib: &mut Element, node: &str, is_on: bool) -> Result<()> {
    let refused = |why: &dyn std::fmt::Display| Error::new(ErrorKind::Refused, why.to_string());
    let node = node.to_owned();
    let op = if is_on { Op::Standby { node, reason: None } } else { Op::Online { node } };
    let mut source = Source::in_memory(cib.clone().with("validate-with", "none").into());
    op.run_on_node(&mut source, TOOL, Options::default()).map_err(|it| refused(&it))?;
    let mut changed = source.document().map_err(|it| refused(&it))?;
    std::mem::swap(cib.child_or_new("configuration"), changed.child_or_new("configuration"));
    Ok(())
}

/// Where the resources would run without the node.
pub fn placement_without(seen: &Seen, node: &str) -> Result<Placement> {
    let mut cib = seen.cib.clone();
    set_standby(&mut cib, node, true)?;
    Ok(staying::reaction(&cib).placement)
}

/// Why the cluster cannot do without the node now. `votes` are those of the node.
pub fn obstacle(seen: &Seen, node: &str, votes: u32) -> Option<String> {
    let is_blocking = |it: &&status::model::Problem| match &it.typed {
        (Kind::PlannedWork | Kind::PlannedWorkStuck, Subject::Node(_)) => false,
        (Kind::NodeStandby, Subject::Node(name)) => name != node,
        (Kind::NodeOffline | Kind::NodeMaintenance | Kind::Maintenance, _) => true,
        (kind, _) => it.level != Level::Watch || *kind == Kind::FenceDeviceDown,
    };
    if let Some(problem) = seen.model.problems.iter().find(is_blocking) {
        return Some(problem.text.clone());
    }
    if seen.idle_for.is_none() {
        return Some("The cluster is not idle.".into());
    }
    let is_member = seen.model.node(node).is_some_and(|it| it.kind == NodeKind::Member);
    let quorum = &seen.model.status.quorum;
    if is_member
        && quorum
            .votes
            .zip(quorum.needed)
            .is_some_and(|(all, needed)| all.saturating_sub(votes) < needed)
    {
        return Some(format!("The cluster would lose quorum without {node}."));
    }
    let placement = match placement_without(seen, node) {
        Ok(placement) => placement,
        Err(error) => return Some(error.detail),
    };
    seen.services().find_map(|service| {
        let (id, planned) = (&service.id, Count::planned(&service.id, &placement));
        if placement.of(id).iter().any(|(at, _)| at == node) {
            Some(format!("{id} would stay on {node}."))
        } else if service.fence_device || !planned.is_down_compared_with(&Count::of(service)) {
            None
        } else if planned.running > 0 {
            Some(format!("No other node can promote {id}."))
        } else {
            // A bundle without a primitive is not in the placement.
            placement.0.contains_key(id.as_str()).then(|| format!("No other node can run {id}."))
        }
    })
}

/// For how long the turn must be free before the node takes it. Among nodes that wait together,
/// those without services go first and one with a promoted instance last, so that services move as
/// rarely as possible.
pub fn delay(seen: &Seen, node: &str) -> Duration {
    let delay = |service: &Resource| match service.instances.iter().find(|it| it.node == node) {
        Some(instance) if instance.role == ResourceRole::Promoted => 10,
        Some(_) if service.instances.len() == 1 && !service.fence_device => 3,
        _ => 0,
    };
    Duration::from_secs(seen.services().map(delay).max().unwrap_or(0))
}

fn replicas(seen: &Seen, service: &Resource) -> Replicas {
    let name = format!("master-{}", service.id);
    let score = |it: &status::model::Instance| {
        let text = seen.model.node(&it.node)?.attributes.get(&name)?;
        Some(!text.starts_with('-') && text != "0")
    };
    Replicas {
        resource: service.id.clone(),
        running: Count::of(service).running,
        promotable: service.instances.iter().filter(|it| score(it) == Some(true)).count(),
    }
}

/// The CIB in which the node has the turn and is in standby. A turn that it has already continues.
pub fn take(seen: &Seen, node: &str, stage: Stage, timeout_s: u32) -> Result<Element> {
    let is_here = |it: &&Resource| it.instances.iter().any(|at| at.node == node);
    let turn = match Turn::of(&seen.cib)? {
        Some(turn) if turn.node == node => Turn { timeout_s, ..turn.at(stage, seen.now) },
        Some(turn) => {
            let error = Error::new(ErrorKind::Refused, turn.summary());
            return Err(error.with_help("Only one node at a time can be drained."));
        }
        None => Turn {
            node: node.to_owned(),
            since: seen.now,
            keeps_standby: stage != Stage::Drained
                && seen.model.node(node).is_some_and(|it| it.standby),
            stage,
            stage_since: seen.now,
            timeout_s,
            replicas: seen.services().filter(is_here).map(|it| replicas(seen, it)).collect(),
        },
    };
    let mut cib = seen.cib.clone();
    if !turn.keeps_standby {
        set_standby(&mut cib, node, true)?;
    }
    turn.store(&mut cib);
    Ok(cib)
}

/// The CIB in which the node's standby has ended and its turn has this stage, and notes for the user.
pub fn end_standby(seen: &Seen, node: &str, stage: Stage) -> Result<(Element, Vec<String>)> {
    let (mut cib, mut notes) = (seen.cib.clone(), Vec::new());
    let turn = Turn::of(&cib)?.filter(|it| it.node == node);
    if !turn.as_ref().is_some_and(|it| it.keeps_standby) {
        set_standby(&mut cib, node, false)?;
        notes.extend(staying::hold(&mut cib).then(|| staying::NOTE.to_owned()));
        notes.extend(staying::moves(&cib).into_iter().map(|(id, to)| {
            format!(
                "{id} moves to {to}, because its scores there outweigh its resource-stickiness."
            )
        }));
    }
    if let Some(turn) = turn {
        turn.at(stage, seen.now).store(&mut cib);
    }
    Ok((cib, notes))
}

pub fn is_online(seen: &Seen, node: &str) -> bool {
    seen.model.status.live && seen.model.node(node).is_some_and(|it| it.state == NodeState::Online)
}

/// What the returning node still lacks, to follow "Waiting for".
fn lack(turn: &Turn, seen: &Seen) -> Option<String> {
    if !is_online(seen, &turn.node) {
        return Some(format!("{} to join the cluster", turn.node));
    }
    if seen.idle_for.is_none() {
        return Some(seen.activity());
    }
    turn.replicas.iter().find_map(|was| {
        let (id, now) = (&was.resource, replicas(seen, seen.enabled(&was.resource)?));
        if now.running < was.running {
            return Some(format!(
                "{id} to run on {} nodes again, not {}",
                was.running, now.running
            ));
        }
        (now.promotable < was.promotable).then(|| {
            format!(
                "{id} to be promotable on {} nodes again, not {}",
                was.promotable, now.promotable
            )
        })
    })
}

/// The steps that need no command. `own` is the name and the boot id of the node that decides.
pub fn next(turn: &Turn, seen: &Seen, own: (&str, &str)) -> Step {
    match &turn.stage {
        Stage::Rebooting { boot } if own.0 == turn.node && own.1 != boot => {
            // Until the node's resources are probed, the cluster is not idle.
            let is_ready = is_online(seen, &turn.node) && seen.idle_for.is_some();
            match is_ready.then(|| end_standby(seen, &turn.node, Stage::Returning)) {
                Some(Ok((cib, _))) => Step::Change(Vec::new(), cib),
                _ => Step::Wait(seen.activity()),
            }
        }
        Stage::Returning => match lack(turn, seen) {
            Some(what) => Step::Wait(what),
            None if seen.is_idle_for(HEALTHY_FOR) => Step::edit(seen, Turn::remove),
            None => Step::Wait("the cluster to stay idle".into()),
        },
        _ => Step::Wait(format!("{}: {}", turn.node, turn.activity())),
    }
}

/// Changes with each boot of this host. Empty if it is not known.
pub fn boot_id() -> String {
    std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default().trim().to_owned()
}

#[cfg(test)]
mod tests {
    use status::problems::Votes;

    use super::*;
    use crate::fixture::{load, running, seen, settled};

    const DATABASE: &str = "primitive db ocf:t:Db\nclone db-ha db meta promotable=true\n\
        node n1 attributes master-db=100\nnode n2 attributes master-db=10";

    fn changed(turn: &Element, own: (&str, &str)) -> Option<Element> {
        let seen = Seen { idle_for: seen(turn).idle_for.map(|_| HEALTHY_FOR), ..seen(turn) };
        match next(&Turn::of(turn).unwrap().unwrap(), &seen, own) {
            Step::Change(_, cib) => Some(cib),
            Step::Wait(_) => None,
        }
    }

    #[test]
    fn a_node_waits_while_the_cluster_needs_it() {
        let of = |text: &str| obstacle(&seen(&running(text)), "n1", 1);
        assert_eq!(of(DATABASE), None);
        assert_eq!(
            of(&DATABASE.replace("n2 attributes master-db=10", "n2")).unwrap(),
            "No other node can promote db."
        );
        let pinned = "primitive a ocf:t:A\nlocation l a rule -inf: #uname ne n1";
        assert_eq!(of(pinned).unwrap(), "No other node can run a.");
        assert_eq!(of("node n2 attributes standby=on").unwrap(), "n2 is in standby.");
        let votes = Votes { quorate: true, total: 4, expected: 4, highest_expected: 4, needed: 3 };
        let weighted = Seen::new(running(""), Some(votes), &Default::default());
        assert_eq!(obstacle(&weighted, "n1", 1), None);
        assert!(obstacle(&weighted, "n1", 2).unwrap().contains("quorum"));
    }

    #[test]
    fn the_promoted_node_goes_last_and_only_one_has_the_turn() {
        let idle = seen(&running(DATABASE));
        assert!(delay(&idle, "n1") > delay(&idle, "n2"));
        let taken = seen(&take(&idle, "n2", Stage::Draining, 60).unwrap());
        assert!(
            take(&taken, "n3", Stage::Draining, 60).unwrap_err().detail.contains("n2 has the turn")
        );
    }

    #[test]
    fn the_turn_ends_after_the_reboot_when_the_replicas_are_back() {
        let stage = Stage::Rebooting { boot: "old".into() };
        let out = settled(&take(&seen(&running(DATABASE)), "n2", stage, 60).unwrap(), &[]);
        assert_eq!(changed(&out, ("n2", "old")), None);
        assert_eq!(changed(&out, ("n3", "new")), None);
        let returning = changed(&out, ("n2", "new")).unwrap();
        assert_eq!(changed(&returning, ("n1", "")), None);
        assert_eq!(changed(&settled(&returning, &["db_start_0@n2=1"]), ("n1", "")), None);
        let behind = settled(&load(&returning, "node n2 attributes master-db=-1"), &[]);
        assert_eq!(changed(&behind, ("n1", "")), None);
        assert_eq!(Turn::of(&changed(&settled(&returning, &[]), ("n1", "")).unwrap()), Ok(None));
    }

    #[test]
    fn a_node_that_does_not_return_is_a_problem() {
        let mut cib =
            settled(&take(&seen(&running(DATABASE)), "n2", Stage::Working, 60).unwrap(), &[]);
        assert_eq!(seen(&cib).model.problems[0].id, "planned_work:n2");
        let turn = Turn::of(&cib).unwrap().unwrap();
        let long_ago = status::model::Time::from_s(turn.since.s() - 61);
        turn.at(Stage::Rebooting { boot: String::new() }, long_ago).store(&mut cib);
        let worst = &seen(&cib).model.problems[0];
        assert_eq!((&*worst.id, worst.level), ("planned_work_stuck:n2", Level::Act));
    }

    #[test]
    fn services_do_not_move_back_for_balance() {
        let idle = seen(&running("primitive a ocf:t:A\nprimitive b ocf:t:B\nprimitive c ocf:t:C"));
        let out = settled(&take(&idle, "n1", Stage::Drained, 60).unwrap(), &[]);
        let (back, notes) = end_standby(&seen(&out), "n1", Stage::Returning).unwrap();
        assert_eq!((staying::moves(&back), notes), (vec![], vec![staying::NOTE.to_owned()]));
        let preferred = load(&out, "location l a 100: n1");
        let (_, notes) = end_standby(&seen(&preferred), "n1", Stage::Returning).unwrap();
        assert!(notes.iter().any(|it| it.starts_with("a moves to n1")), "{notes:?}");
    }

    #[test]
    fn an_unreadable_turn_is_reported_and_not_free() {
        let drained = take(&seen(&running(DATABASE)), "n3", Stage::Drained, 60).unwrap();
        let later = seen(&xml::parse(&drained.to_text().replace("Drained", "Unknown")).unwrap());
        let why = obstacle(&later, "n1", 1).unwrap();
        assert!(why.starts_with("Cannot read the job quorate-job-turn"), "{why}");
        assert_eq!(take(&later, "n1", Stage::Drained, 60).unwrap_err().detail, why);
        assert_eq!(end_standby(&later, "n3", Stage::Returning).unwrap_err().detail, why);
    }
}
