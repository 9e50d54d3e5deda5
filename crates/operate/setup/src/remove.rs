//! Removes nodes from the cluster: `quorate cluster remove` and `leave`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use admin::source::CibLocation;
use base::NodeId;
use corosync_client::quorum::Quorum;
use corosync_conf::{file, proxmox};

use crate::conf_commit::CommitMessage;
use crate::group::{self, Group, GroupEvent};
use crate::machine::{self, TOOL};
use crate::{existing, layout, units, witness};

/// How long to wait for a lost node to be fenced.
const FENCING_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a node may take to stop its resources. Longer than systemd's stop timeout.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(31 * 60);

/// Changes `corosync.conf` on all nodes ([`Group::change`]) and reloads it.
pub(crate) fn change_and_reload(
    group: &mut Group,
    old: &[u8],
    new: &[u8],
    without: &[NodeId],
    before_apply: &mut dyn FnMut(&mut Group) -> Result<(), String>,
) -> Result<(), String> {
    group.change(old, new, without, before_apply)?;
    group::reload()
}

/// What [`remove_nodes`] reports while it runs.
#[derive(Clone, Copy, Debug)]
pub enum Progress<'a> {
    /// The name of a node that is no longer in the cluster.
    Removed(&'a str),
    Warning(&'a str),
}

/// One change of `corosync.conf`.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Step {
    removed: Vec<NodeId>,
    /// Nodes that stay in the cluster, but are down and keep the old file.
    skipped: Vec<NodeId>,
}

/// The state of the cluster that decides how nodes are removed.
struct Situation<'a> {
    listed: &'a BTreeMap<NodeId, String>,
    running: &'a [NodeId],
    is_quorate: bool,
}

impl Situation<'_> {
    fn names(&self, ids: &[NodeId]) -> Vec<&str> {
        ids.iter().filter_map(|id| self.listed.get(id)).map(String::as_str).collect()
    }

    /// Removes all named nodes that are down in one step, then the running ones one by one.
    fn plan(&self, named: &BTreeSet<NodeId>, force: bool) -> Result<Vec<Step>, String> {
        let all_down = self.listed.keys().copied().filter(|id| !self.running.contains(id));
        let (down, skipped): (Vec<NodeId>, Vec<NodeId>) =
            all_down.partition(|id| named.contains(id));
        let up: Vec<NodeId> = named.iter().copied().filter(|id| !down.contains(id)).collect();
        // Nodes with the old file are harmless only as long as they are too few to have quorum.
        let can_skip = self.is_quorate && up.is_empty();
        if !(skipped.is_empty() || can_skip && force) {
            let all: Vec<NodeId> = named.iter().chain(&skipped).copied().collect();
            let others = self.names(&skipped).join(", ");
            let or_force = if can_skip { ". With --force, the old file stays there" } else { "" };
            return Err(format!(
                "cannot change corosync.conf on all nodes: {others} is not running. Run `systemctl \
                 start pacemaker` there, or remove all that are down with `quorate cluster remove \
                 {}`{or_force}",
                self.names(&all).join(" ")
            ));
        }
        if down.len() > 1 && !self.is_quorate && !force {
            return Err(format!(
                "this partition has no quorum, so {} may be running as a cluster of their own. Make \
                 sure that they are powered off, then repeat with --force",
                self.names(&down).join(", ")
            ));
        }
        let first = (!down.is_empty()).then_some(Step { removed: down, skipped });
        let rest = up.into_iter().map(|id| Step { removed: vec![id], skipped: Vec::new() });
        Ok(first.into_iter().chain(rest).collect())
    }
}

/// Removes the nodes with these names or addresses.
///
/// A running node first stops its resources and services. A lost node must be fenced, because its
/// resources start elsewhere once it is removed. With `force`, the administrator confirms that it
/// is powered off.
///
/// # Errors
/// The cluster is unchanged, except for what `report` and the message say.
pub fn remove_nodes(
    words: &[String],
    force: bool,
    report: &dyn Fn(Progress<'_>),
) -> Result<(), String> {
    let conf = file::read()?;
    let listed = crate::nodes::from_conf(&conf)?;
    let mut named = BTreeSet::new();
    for word in words {
        let new = layout::without_node(&conf, word).map_err(|error| error.to_string())?;
        let after = crate::nodes::from_conf(&new)?;
        named.insert(*listed.keys().find(|id| !after.contains_key(id)).ok_or_else(|| {
            format!("{word} is not a node of this cluster; `crm_node -l` lists the nodes")
        })?);
    }
    let mut group = Group::join()?;
    let running: Vec<NodeId> = listed.keys().copied().filter(|id| group.has_node(*id)).collect();
    let is_quorate = Quorum::connect().and_then(|mut quorum| quorum.is_quorate()) == Ok(true);
    let situation = Situation { listed: &listed, running: &running, is_quorate };
    if named.contains(&group.own.node) {
        let name = situation.names(&[group.own.node]).concat();
        return Err(format!("{name} is the local node; use `quorate cluster leave` instead"));
    }
    let leaves_two_votes = listed.len() - named.len() == 2 && !witness::is_configured(&conf);
    if leaves_two_votes
        && !force
        && pacemaker_client::sbd::pid().is_some()
        && witness::fences_by_watchdog()?
    {
        return Err(
            "two nodes would remain, and a watchdog alone is not safe with two votes. Join \
                    another node or run `quorate cluster add-witness` first. To accept the risk, \
                    run `quorate cluster remove --force`"
                .into(),
        );
    }
    for step in situation.plan(&named, force)? {
        let names = situation.names(&step.removed);
        let lost = remove_from_conf(&mut group, &step, &names, force)?;
        let mut failures = Vec::new();
        for name in &names {
            match admin::nodes::purge(&CibLocation::from_environment(), TOOL, name) {
                Ok(_) => report(Progress::Removed(name)),
                Err(error) => failures.push(format!(
                    "{name} was removed from corosync.conf, but not from the CIB: {error}. Run \
                     `crm_node --force --remove {name}`"
                )),
            }
        }
        for name in lost {
            report(Progress::Warning(&format!(
                "{name} still has the cluster's files. Before it runs the cluster's services \
                 again, run `quorate cluster leave --force` there"
            )));
        }
        for name in situation.names(&step.skipped) {
            report(Progress::Warning(&format!(
                "{name} is down and keeps the old corosync.conf. Before it runs the cluster's \
                 services again, run `crm corosync push {name}` here"
            )));
        }
        if !failures.is_empty() {
            return Err(failures.join("\n"));
        }
    }
    Ok(())
}

/// Carries out a step whose removed nodes have these `names`. Returns those that did not leave by
/// themselves.
fn remove_from_conf<'a>(
    group: &mut Group,
    step: &Step,
    names: &[&'a str],
    force: bool,
) -> Result<Vec<&'a str>, String> {
    let old = file::read()?;
    let new = names.iter().try_fold(old.clone(), |conf, name| layout::without_node(&conf, name));
    let new = new.map_err(|error| error.to_string())?;
    let without = [&step.removed[..], &step.skipped[..]].concat();
    let mut lost = Vec::new();
    change_and_reload(group, &old, &new, &without, &mut |group| {
        for (id, name) in step.removed.iter().zip(names) {
            if group.has_node(*id) {
                group.send(&CommitMessage::Leave(id.0))?;
                if await_departure(group, *id, name)? {
                    continue;
                }
            }
            if !force {
                await_fencing(name)?;
            }
            lost.push(*name);
        }
        Ok(())
    })?;
    Ok(lost)
}

/// Returns true if the node left cleanly, false if it was lost.
fn await_departure(group: &mut Group, id: NodeId, name: &str) -> Result<bool, String> {
    let until = Instant::now() + LEAVE_TIMEOUT;
    let mut has_left = false;
    while group.has_node(id) {
        match group.next(Some(until))? {
            Some(GroupEvent::Message(_, CommitMessage::LeaveFailed(node, reason)))
                if node == id.0 =>
            {
                return Err(format!("{name}: {reason}"));
            }
            Some(GroupEvent::Message(_, CommitMessage::Left(node))) => has_left |= node == id.0,
            Some(_) => {}
            None => {
                return Err(format!(
                    "timed out waiting for {name} to stop its resources; `crm status` shows which \
                     are still active. Repeat the command when they have stopped"
                ));
            }
        }
    }
    Ok(has_left)
}

/// Waits until the cluster regards the node as cleanly offline.
fn await_fencing(name: &str) -> Result<(), String> {
    let until = Instant::now() + FENCING_TIMEOUT;
    loop {
        let view =
            admin::query::cluster_state(&CibLocation::from_environment(), TOOL).map_err(|rc| {
                format!(
                    "cannot determine whether {name} is powered off ({rc}). Check it, then repeat \
                 with --force"
                )
            })?;
        if !view.has_joined(name) && !view.is_unclean(name) {
            return Ok(());
        }
        if Instant::now() > until {
            return Err(format!(
                "{name} was lost and not fenced, so it may still run its resources. Make sure \
                 that it is powered off, then run `stonith_admin --confirm {name}` or repeat with \
                 --force"
            ));
        }
        std::thread::sleep(Duration::from_millis(500));
    }
}

/// Removes the local host from its cluster. With `force`, the other nodes are not notified.
pub fn leave(force: bool) -> Result<(), String> {
    let own = machine::node_name();
    if !force {
        crate::sbd::local::check_can_stop()?;
    }
    proxmox::check_change(None)?;
    // A retired node has no corosync.conf, but may still have its CIB.
    let is_retired = !file::PATH.path().exists() && existing::conflict().is_some();
    if is_retired && (force || !units::is_active("corosync.service")) {
        return machine::leave(false, &mut || Ok(()));
    }
    let conf = file::read()?;
    let nodes = crate::nodes::from_conf(&conf);
    if force || nodes.as_ref().is_ok_and(|nodes| nodes.len() < 2) {
        return machine::leave(false, &mut || Ok(()));
    }
    let nodes = nodes?;
    if !units::is_active("corosync.service") {
        return Err(format!(
            "cannot notify the other nodes: corosync is not running on this host. Start it \
             (`systemctl start pacemaker`), or run `quorate cluster remove {own}` on another node \
             and `quorate cluster leave --force` here"
        ));
    }
    let mut group = Group::join()?;
    let id = group.own.node;
    // Another node must coordinate the removal, because corosync on this one stops before the
    // change is applied.
    let by = nodes.keys().find(|node| **node != id && group.has_node(**node)).ok_or_else(|| {
        "no other node is running. Start one, or run `quorate cluster leave --force` to leave \
         without notifying the others"
            .to_owned()
    })?;
    let name = nodes.get(&id).cloned().unwrap_or(own);
    group.send(&CommitMessage::Remove { by: by.0, name })?;
    let until = Instant::now() + LEAVE_TIMEOUT;
    loop {
        match group.next(Some(until)) {
            Ok(Some(GroupEvent::Message(_, CommitMessage::LeaveFailed(node, reason))))
                if node == id.0 =>
            {
                return Err(reason);
            }
            Ok(Some(_)) => {}
            Ok(None) => {
                return Err("timed out waiting for this node to stop its resources; `crm status` \
                            on another node shows which are still active"
                    .into());
            }
            // Losing the connection is expected: stopping corosync is the last step of leaving.
            Err(_) => return check_has_left(),
        }
    }
}

/// Leaving deletes `corosync.conf`. If the file still exists, corosync stopped for another reason.
fn check_has_left() -> Result<(), String> {
    if file::PATH.path().exists() {
        return Err(
            "corosync stopped before this node had left the cluster; run `systemctl start \
             pacemaker`, then repeat `quorate cluster leave`"
                .into(),
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plans a removal from five nodes, of which the first `up` are running. Returns the removed and
    /// the skipped nodes of each step.
    fn plan(up: u32, named: &[u32], force: bool) -> Result<Vec<[Vec<u32>; 2]>, String> {
        let listed = (1..=5).map(|id| (NodeId(id), format!("n{id}"))).collect();
        let running: Vec<NodeId> = (1..=up).map(NodeId).collect();
        let situation = Situation { listed: &listed, running: &running, is_quorate: up >= 3 };
        let steps = situation.plan(&named.iter().copied().map(NodeId).collect(), force)?;
        let numbers = |ids: Vec<NodeId>| ids.iter().map(|id| id.0).collect();
        Ok(steps.into_iter().map(|step| [step.removed, step.skipped].map(numbers)).collect())
    }

    #[test]
    fn nodes_that_are_down_are_removed_together_and_first() {
        assert_eq!(plan(3, &[5, 4], false), Ok(vec![[vec![4, 5], vec![]]]));
        assert_eq!(plan(3, &[2, 4, 5], false), Ok(vec![[vec![4, 5], vec![]], [vec![2], vec![]]]));
        assert_eq!(plan(5, &[2, 3], false), Ok(vec![[vec![2], vec![]], [vec![3], vec![]]]));
    }

    #[test]
    fn a_node_keeps_the_old_file_only_by_force_and_in_a_minority() {
        let refusal = plan(3, &[4], false).unwrap_err();
        assert!(refusal.contains("`quorate cluster remove n4 n5`. With --force"), "{refusal}");
        assert_eq!(plan(3, &[4], true), Ok(vec![[vec![4], vec![5]]]));
        assert!(plan(2, &[4, 5], true).unwrap_err().ends_with("remove n4 n5 n3`"));
        assert!(plan(3, &[3], true).is_err());
    }

    #[test]
    fn a_minority_removes_the_majority_only_by_force() {
        assert!(plan(2, &[3, 4, 5], false).unwrap_err().contains("no quorum"));
        assert_eq!(plan(2, &[3, 4, 5], true), Ok(vec![[vec![3, 4, 5], vec![]]]));
    }
}
