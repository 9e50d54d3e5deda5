//! Removes nodes from the cluster: `quorate cluster remove` and `leave`.

use std::time::{Duration, Instant};

use admin::source::CibLocation;
use base::NodeId;
use corosync_conf::file;

use crate::conf_commit::CommitMessage;
use crate::group::{self, Group, GroupEvent};
use crate::machine::{self, TOOL};
use crate::{layout, units};

/// How long to wait for a lost node to be fenced.
const FENCING_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a node may take to stop its resources. Longer than systemd's stop timeout.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(31 * 60);

/// Changes `corosync.conf` on all nodes ([`Group::change`]) and reloads it.
pub(crate) fn change_and_reload(
    group: &mut Group,
    old: &[u8],
    new: &[u8],
    leaving: Option<NodeId>,
    before_apply: &mut dyn FnMut(&mut Group) -> Result<(), String>,
) -> Result<(), String> {
    group.change(old, new, leaving, before_apply)?;
    group::reload()
}

/// Removes the node with this name or address, and returns its name.
///
/// A running node first stops its resources and services. A lost node must be fenced, because its
/// resources start elsewhere once it is removed. With `force`, the administrator confirms that it
/// is powered off.
///
/// # Errors
/// The cluster is unchanged unless the message says otherwise.
pub fn remove_node(word: &str, force: bool) -> Result<String, String> {
    let old = file::read()?;
    let new = layout::without_node(&old, word).map_err(|error| error.to_string())?;
    let after = crate::nodes::from_conf(&new, None)?;
    let leaving =
        crate::nodes::from_conf(&old, None)?.into_iter().find(|(id, _)| !after.contains_key(id));
    let (id, name) = leaving.ok_or_else(|| {
        format!("{word} is not a node of this cluster; `crm_node -l` lists the nodes")
    })?;
    let mut group = Group::join()?;
    if id == group.own.node {
        return Err(format!("{name} is the local node; use `quorate cluster leave` instead"));
    }
    let is_running = group.has_node(id);
    change_and_reload(&mut group, &old, &new, Some(id), &mut |group| {
        if is_running {
            group.send(&CommitMessage::Leave(id.0))?;
            if await_departure(group, id, &name)? {
                return Ok(());
            }
        }
        if force { Ok(()) } else { await_fencing(&name) }
    })?;
    admin::nodes::purge(&CibLocation::from_environment(), TOOL, &name).map_err(|error| {
        format!(
            "{name} was removed from corosync.conf, but not from the CIB: {error}. Run \
             `crm_node --force --remove {name}`"
        )
    })?;
    Ok(name)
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
    let own = machine::name();
    let conf = file::read()?;
    let nodes = crate::nodes::from_conf(&conf, None);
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
