//! Checks that the cluster is healthy after all faults have ended.

use std::sync::Arc;

use base::Time;
use cib::presence::MembershipAttr;
use pacemaker::controld::fsm::State;
use scheduler::summary::Item;
use scheduler::{Input, PlanOptions};
use xml::Element;

use super::admin::has_node_attribute;
use super::document::{GUEST, REMOTE};
use super::host::Host;
use super::remotes::Remotes;

pub(crate) struct Nodes<'a> {
    pub hosts: &'a mut [Host],
    pub remotes: &'a Remotes,
    pub now: Time,
    pub has_remote: bool,
    pub has_guest: bool,
}

/// The nodes on which the clone is promoted.
pub(crate) fn promoted<'a>(
    hosts: &'a [Host],
    remotes: &'a Remotes,
) -> impl Iterator<Item = &'a str> {
    let hosts = hosts.iter().map(|host| (&host.name, &host.running));
    let remotes = remotes.hosts.iter().map(|(name, remote)| (name, &remote.running));
    hosts.chain(remotes).filter(|(_, it)| it.is_promoted()).map(|(name, _)| name.as_str())
}

/// Returns the problems found.
pub(crate) fn check(cluster: &mut Nodes<'_>) -> Vec<String> {
    let mut problems = Vec::new();
    for host in cluster.hosts.iter_mut() {
        problems.append(&mut host.errors);
    }
    controllers(cluster, &mut problems);
    if documents(cluster, &mut problems) {
        nodes(cluster, &mut problems);
        let dc = cluster.hosts.iter().position(Host::is_dc).unwrap_or(0);
        resources(cluster, dc, &mut problems);
    }
    problems
}

/// There is exactly one DC, and all other controllers have joined it.
fn controllers(cluster: &mut Nodes<'_>, problems: &mut Vec<String>) {
    let mut dcs = Vec::new();
    for host in cluster.hosts.iter_mut() {
        let name = host.name.clone();
        let Some(side) = host.controld() else {
            problems.push(format!("{name}: the controller is not running"));
            continue;
        };
        match (side.core.state(), side.core.is_dc()) {
            (State::Idle, true) => dcs.push(name),
            (State::NotDc, false) => {}
            (state, is_dc) => {
                let (role, wanted) =
                    if is_dc { ("DC", "S_IDLE") } else { ("controller", "S_NOT_DC") };
                problems.push(format!("{name}: the {role} is in {}, not {wanted}", state.as_str()));
            }
        }
    }
    if dcs.len() != 1 {
        problems.push(format!("expected one idle DC, found {dcs:?}"));
    }
}

/// All nodes have the same CIB. Returns whether that holds.
fn documents(cluster: &Nodes<'_>, problems: &mut Vec<String>) -> bool {
    let digests: Vec<Option<String>> =
        cluster.hosts.iter().map(|host| host.document().map(cib::digest::v2)).collect();
    if digests.iter().any(|digest| digest.is_none() || *digest != digests[0]) {
        let versions: Vec<String> = cluster
            .hosts
            .iter()
            .map(|host| match host.document() {
                None => format!("{}: no CIB manager", host.name),
                Some(cib) => format!(
                    "{}: {}.{}.{}",
                    host.name,
                    cib.get("admin_epoch").unwrap_or("?"),
                    cib.get("epoch").unwrap_or("?"),
                    cib.get("num_updates").unwrap_or("?")
                ),
            })
            .collect();
        problems.push(format!("the nodes' CIBs differ; versions: {}", versions.join(", ")));
        for host in &cluster.hosts[1..] {
            if let (Some(a), Some(b)) = (cluster.hosts[0].document(), host.document())
                && let Some(where_) = difference(a, b, "")
            {
                problems.push(format!("  n1 and {}: {where_}", host.name));
            }
        }
        return false;
    }
    true
}

/// Describes the first difference between two elements.
pub(crate) fn difference(a: &Element, b: &Element, path: &str) -> Option<String> {
    let path = format!("{path}/{}[{}]", a.name(), a.id().unwrap_or(""));
    let without_children = |element: &Element| {
        let mut bare = element.clone();
        bare.clear_children();
        // These attributes may differ between nodes.
        for name in ["cib-last-written", "update-origin", "update-client", "update-user"] {
            bare.unset(name);
        }
        bare.to_text()
    };
    let (bare_a, bare_b) = (without_children(a), without_children(b));
    if bare_a != bare_b {
        return Some(format!("{path}: {bare_a} | {bare_b}"));
    }
    let (mut of_a, mut of_b) = (a.children(), b.children());
    loop {
        match (of_a.next(), of_b.next()) {
            (None, None) => return None,
            (Some(a), Some(b)) => {
                if let Some(found) = difference(a, b, &path) {
                    return Some(found);
                }
            }
            (Some(one), None) | (None, Some(one)) => {
                return Some(format!("{path}: only one node has {}", without_children(one)));
            }
        }
    }
}

/// The CIB shows every node as a full member.
fn nodes(cluster: &Nodes<'_>, problems: &mut Vec<String>) {
    let Some(cib) = cluster.hosts[0].document() else { return };
    for host in cluster.hosts.iter() {
        let state = cib.child("status").and_then(|status| {
            status.children_named("node_state").find(|s| s.get("uname") == Some(&host.name))
        });
        let is_in = |place: MembershipAttr| state.is_some_and(|state| place.is_member(state));
        let join = state.and_then(|state| state.get("join")).unwrap_or("-");
        let found = (is_in(MembershipAttr::Ring), is_in(MembershipAttr::Controllers), join);
        if found != (true, true, "member") {
            let (in_ring, is_online, _) = found;
            problems.push(format!(
                "{} is not a full member in the CIB: in the ring: {in_ring}, controller online: \
                 {is_online}, join: {join}",
                host.name
            ));
        }
    }
}

/// No actions are pending, and each resource has the right number of instances.
fn resources(cluster: &Nodes<'_>, dc: usize, problems: &mut Vec<String>) {
    let Some(cib) = cluster.hosts[0].document() else { return };
    let now = cluster.hosts[dc].clock.at(cluster.now).unix_seconds;
    let plan = scheduler::schedule(
        &Arc::new(cib.clone()),
        PlanOptions {
            input: Input { now, ..Input::default() }.in_cluster(cib),
            transition_id: 0,
            compat_2_1: true,
        },
    );
    let in_service =
        cluster.hosts.iter().filter(|host| !has_node_attribute(cib, &host.name, "standby")).count();
    for (line, change) in plan.summary.iter().zip(&plan.changes) {
        // Resources of a guest node are blocked until a member can run its virtual machine.
        let waits = in_service == 0 && matches!(change, Item::Rsc(change) if change.blocked);
        if !waits {
            problems.push(format!("an action is still pending: {}", line.text));
        }
    }
    // A remote or guest node is connected only if some member is not in standby.
    let connected = [(cluster.has_remote, REMOTE), (cluster.has_guest, GUEST)]
        .into_iter()
        .filter_map(|(is_there, node)| (is_there && in_service > 0).then_some(node));
    let connected: Vec<&str> = connected.collect();
    let in_service = in_service + connected.len();
    for node in connected {
        let links = cluster.remotes.n_links(node);
        if links != 1 {
            problems.push(format!("{node} has {links} connections from controllers; expected 1"));
        }
    }
    let is_promotable = cib.descendants().any(|pair| pair.get("name") == Some("promotable"));
    let promoted: Vec<&str> = promoted(cluster.hosts, cluster.remotes).collect();
    if is_promotable && in_service > 0 && promoted.len() != 1 {
        problems.push(format!("the clone is promoted on {promoted:?}; expected 1 node"));
    }
    for id in expected(cib) {
        if in_service == 0 {
            continue;
        }
        let places: Vec<&str> = cluster
            .hosts
            .iter()
            .filter(|host| host.running.resources().contains(&id.0))
            .map(|host| host.name.as_str())
            .chain(cluster.remotes.runs(&id.0))
            .collect();
        if places.len() != id.1.unwrap_or(in_service) {
            let wanted = id.1.unwrap_or(in_service);
            problems
                .push(format!("resource {} runs on {places:?}; expected {wanted} node(s)", id.0));
        }
    }
}

/// The id and expected instance count of each primitive; `None` means one per node. Fence devices
/// and remote connections are excluded.
fn expected(cib: &Element) -> Vec<(String, Option<usize>)> {
    let Some(resources) = cib.at(&["configuration", "resources"]) else { return Vec::new() };
    let mut found = Vec::new();
    for resource in resources.children() {
        let times = if resource.name() == "clone" { None } else { Some(1) };
        let primitives = resource
            .descendants()
            .filter(|e| e.name() == "primitive" && e.get("class") != Some("stonith"))
            .filter(|e| e.get("type") != Some("remote"));
        found.extend(primitives.filter_map(|e| Some((e.id()?.to_owned(), times))));
    }
    found
}
