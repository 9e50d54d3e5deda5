//! Converts VRRP instances to services: groups of addresses, routes and scripts.

use super::context::{Context, Side};
use super::grammar::{Include, Statement};
use super::instance::{Group, Instance};
use super::placement::{self, Candidate};
use super::{Host, checks, network, notify, record_subtree};
use crate::draft::Draft;
use crate::input::ImportError;
use crate::ledger::{Ledger, Risk};
use crate::model::pair;

/// Instances that move together and become one service: those of a `vrrp_sync_group`, or a single
/// instance.
struct Unit<'a> {
    name: &'a str,
    /// Indexes into the list of all groups.
    groups: Vec<usize>,
    /// The `vrrp_sync_group` statements, each with the index of its node's file.
    sync: Vec<(usize, &'a Statement)>,
}

/// Adds all services and returns each one's resource ID and addresses.
pub(super) fn import(
    draft: &mut Draft,
    hosts: &[Host],
    groups: &[Group<'_>],
    include: Include<'_>,
) -> Result<Vec<(String, Vec<String>)>, ImportError> {
    let (addresses, destinations, clones) = Default::default();
    let mut context = Context { draft, hosts, include, addresses, destinations, clones };
    let mut targets = Vec::new();
    for unit in units(context.ledger(), hosts, groups) {
        let members: Vec<&Group<'_>> = unit.groups.iter().map(|at| &groups[*at]).collect();
        targets.extend(service(&mut context, &unit, &members)?);
    }
    for (id, allowed) in std::mem::take(&mut context.clones) {
        context.limit(&context.clone_of(&id), &allowed);
    }
    Ok(targets)
}

fn units<'a>(ledger: &mut Ledger, hosts: &'a [Host], groups: &'a [Group<'a>]) -> Vec<Unit<'a>> {
    let mut units: Vec<Unit<'a>> = Vec::new();
    for (host, file) in hosts.iter().enumerate() {
        for sync in file.all("vrrp_sync_group") {
            let members = sync_members(ledger, host, sync, groups);
            if members.is_empty() {
                continue;
            }
            let mut unit = Unit { name: sync.arg(0), groups: Vec::new(), sync: Vec::new() };
            let overlaps =
                |known: &mut Unit<'_>| members.iter().any(|at| known.groups.contains(at));
            for known in units.extract_if(.., overlaps) {
                unit.name = known.name;
                unit.groups.extend(known.groups);
                unit.sync.extend(known.sync);
            }
            let is_first = unit.groups.is_empty();
            let is_same = unit.groups.len() == members.len()
                && members.iter().all(|at| unit.groups.contains(at));
            let mut instances = members.iter().flat_map(|at| &groups[*at].instances);
            let is_in_sync = |one: &Instance<'_>| {
                let syncs = hosts[one.host].all("vrrp_sync_group");
                syncs
                    .flat_map(Statement::all)
                    .any(|line| line.words.iter().any(|it| it == one.name))
            };
            if !(is_first || is_same) || !instances.all(is_in_sync) {
                let what = format!(
                    "{}: the sync group is not the same in all files. Its instances now move \
                     together on all nodes",
                    unit.name
                );
                ledger.headline(Risk::Service, what);
            }
            for at in members {
                if !unit.groups.contains(&at) {
                    unit.groups.push(at);
                }
            }
            unit.sync.push((host, sync));
            units.push(unit);
        }
    }
    for (at, group) in groups.iter().enumerate() {
        if units.iter().all(|unit| !unit.groups.contains(&at)) {
            units.push(Unit { name: group.first().name, groups: vec![at], sync: Vec::new() });
        }
    }
    units
}

/// The groups whose instances a `vrrp_sync_group` names.
fn sync_members(
    ledger: &mut Ledger,
    host: usize,
    sync: &Statement,
    groups: &[Group<'_>],
) -> Vec<usize> {
    const WHAT: &str = "one group of resources: its instances move together";
    let mut members = Vec::new();
    for list in sync.block.iter().filter(|one| one.name() == "group") {
        let lines = std::iter::once((list, &list.words[1..]));
        for (line, names) in lines.chain(list.block.iter().map(|line| (line, &line.words[..]))) {
            let find = |name: &String| {
                let is_it = |one: &Instance<'_>| one.host == host && one.name == name;
                groups.iter().position(|group| group.instances.iter().any(is_it))
            };
            let found: Vec<usize> = names.iter().filter_map(find).collect();
            if found.len() < names.len() {
                let why = "the files that were given do not define this instance";
                ledger.dropped_placement(line.directive, why);
            }
            if !found.is_empty() {
                line.carry(ledger, names.len(), WHAT);
                list.carry(ledger, list.words.len(), WHAT);
                sync.carry(ledger, 1, WHAT);
            }
            members.extend(found);
        }
    }
    members
}

/// Each node's part of a unit. The group with the highest priority comes first.
fn sides<'a>(hosts: &[Host], unit: &Unit<'a>, groups: &[&'a Group<'a>]) -> Vec<Side<'a>> {
    let mut groups = groups.to_vec();
    groups.sort_by_key(|group| -group.highest_priority());
    let side = |host: usize| {
        let all = groups.iter().flat_map(|group| &group.instances);
        let instances: Vec<_> = all.filter(|one| one.host == host).collect();
        let sync = unit.sync.iter().find(|(of, _)| *of == host).map(|(_, sync)| *sync);
        (!instances.is_empty()).then_some(Side { host, instances, sync })
    };
    (0..hosts.len()).filter_map(side).collect()
}

/// Reports the instances of a sync group that prefer other nodes than the one that decides.
fn report_other_priorities(ledger: &mut Ledger, groups: &[&Group<'_>], sides: &[Side<'_>]) {
    let lead = |one: &Instance<'_>| sides.iter().find(|side| side.host == one.host).map(Side::lead);
    for group in groups {
        for one in &group.instances {
            let Some(own) = lead(one).filter(|own| !std::ptr::eq(*own, one)) else { continue };
            let agrees = |other: &Instance<'_>| {
                let order = lead(other).map(|theirs| own.priority.cmp(&theirs.priority));
                order == Some(one.priority.cmp(&other.priority))
            };
            let why = format!("the sync group has the settings of {}", own.name);
            for name in ["priority", "nopreempt"] {
                let Some(line) = one.tree.get(name) else { continue };
                let is_same = match name {
                    "priority" => group.instances.iter().all(agrees),
                    _ => own.tree.get(name).is_some(),
                };
                match is_same {
                    true => ledger.not_needed(line.directive, &why),
                    false => ledger.dropped_placement(line.directive, why.clone()),
                }
            }
        }
    }
}

/// Adds the resources and constraints of a unit. Returns its resource ID and addresses, or `None`
/// if it has no resources.
fn service(
    context: &mut Context<'_>,
    unit: &Unit<'_>,
    groups: &[&Group<'_>],
) -> Result<Option<(String, Vec<String>)>, ImportError> {
    let name = context.draft.cluster.names.claim(unit.name, "instance");
    let sides = sides(context.hosts, unit, groups);
    let hosts: Vec<usize> = sides.iter().map(|side| side.host).collect();
    let (mut members, mut ips): (Vec<String>, Vec<String>) = Default::default();
    for group in groups {
        for (id, ip) in network::addresses(context, group, &hosts)? {
            members.push(id);
            ips.push(ip);
        }
    }
    for group in groups {
        members.extend(network::routes(context, group, &hosts));
    }
    let instances = || groups.iter().flat_map(|group| &group.instances);
    let has_scripts = sides.iter().any(notify::is_used);
    if members.is_empty() && !has_scripts {
        for one in instances() {
            record_subtree(context.ledger(), one.tree, |ledger, line| {
                let why = "the instance has no address, route or script that the cluster can move";
                ledger.dropped(line.directive, Risk::Service, why);
            });
        }
        return Ok(None);
    }
    let mut candidates = Vec::new();
    for side in &sides {
        candidates.push(Candidate { instance: side.lead(), tracks: checks::read(context, side)? });
    }
    let mut clone = None;
    if has_scripts {
        let (member, of_nodes) = notify::import(context, &name, &sides, &candidates)?;
        members.push(member);
        clone = of_nodes;
    }
    let failback = placement::failback(context.ledger(), &name, &candidates);
    // When a cut network heals, only the node that loses the service stops it, as in keepalived.
    let meta = vec![pair("multiple-active", "stop_unexpected")];
    let Some(target) = context.draft.cluster.add_service(name.clone(), members, failback, meta)
    else {
        return Ok(None);
    };
    placement::place(context, &name, &target, &candidates);
    if let Some(clone) = clone {
        context.draft.cluster.add_optional_order(&clone, &target);
    }
    report_other_priorities(context.ledger(), groups, &sides);
    instances().for_each(|one| one.tree.carry(context.ledger(), 1, target.clone()));
    Ok(Some((target, ips)))
}
