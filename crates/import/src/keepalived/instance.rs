//! Collects each VRRP instance from the files of all nodes.

use super::Host;
use super::grammar::Statement;
use crate::input::ImportError;
use crate::rules::milliseconds;

/// An instance in the file of one node.
pub(super) struct Instance<'a> {
    /// Index of the node's file.
    pub host: usize,
    pub name: &'a str,
    /// The `vrrp_instance` statement with its block.
    pub tree: &'a Statement,
    pub interface: &'a str,
    /// `virtual_router_id`.
    router: &'a str,
    pub priority: i64,
    pub is_master: bool,
    /// Milliseconds of silence after which another router takes over.
    pub silence: u64,
}

/// One virtual router: the same instance in the files of all nodes. This is neither a
/// `vrrp_sync_group` nor a resource group.
pub(super) struct Group<'a> {
    pub instances: Vec<Instance<'a>>,
}

impl<'a> Group<'a> {
    /// The instance on the first node that defines it, which supplies the names.
    pub(super) fn first(&self) -> &Instance<'a> {
        &self.instances[0]
    }

    /// The instance with the highest priority.
    pub(super) fn best(&self) -> &Instance<'a> {
        let best = self.instances.iter().rev().max_by_key(|one| one.priority);
        best.unwrap_or_else(|| self.first())
    }
}

/// keepalived's default `priority`.
const PRIORITY: i64 = 100;
/// By default, a backup router takes over after three missed advertisements plus a skew time. Both
/// constants are in tenths of the advertisement interval.
const ADVERTS: u64 = 30;
const SKEW: u64 = 5;

/// Groups the instances of all files. Instances in different files belong together if they have the
/// same `virtual_router_id`, and the same interface or the same addresses.
pub(super) fn read(hosts: &[Host]) -> Result<Vec<Group<'_>>, ImportError> {
    let mut groups: Vec<Group<'_>> = Vec::new();
    for (host, file) in hosts.iter().enumerate() {
        for tree in file.all("vrrp_instance") {
            let one = instance(host, tree)?;
            let is_same = |group: &&mut Group<'_>| {
                let first = group.first();
                let own = group.instances.iter().any(|known| known.host == host);
                !own && first.router == one.router
                    && (first.interface == one.interface
                        || addresses(first.tree) == addresses(tree))
            };
            match groups.iter_mut().find(is_same) {
                Some(group) => group.instances.push(one),
                None => groups.push(Group { instances: vec![one] }),
            }
        }
    }
    Ok(groups)
}

fn instance(host: usize, tree: &Statement) -> Result<Instance<'_>, ImportError> {
    let name = tree.arg(0);
    if name.is_empty() {
        return Err(tree.error_at("the vrrp_instance has no name; expected `vrrp_instance NAME`"));
    }
    let word = |name: &str| tree.get(name).map_or("", |one| one.arg(0));
    let priority = tree.get("priority").map(Statement::number).transpose()?.unwrap_or(PRIORITY);
    if !(1..=255).contains(&priority) {
        let place = tree.get("priority").unwrap_or(tree);
        return Err(place.error_at(format!("priority {priority} is not a number from 1 to 255")));
    }
    let advert = match tree.get("advert_int") {
        None => 1000,
        Some(one) => milliseconds(one.arg(0)).filter(|time| *time > 0).ok_or_else(|| {
            one.error_at(format!("advert_int needs a number of seconds, not `{}`", one.arg(0)))
        })?,
    };
    let adverts = tree.get("down_timer_adverts").map(Statement::number::<u64>).transpose()?;
    let tenths = adverts.map_or(ADVERTS, |count| count.min(100) * 10) + SKEW;
    Ok(Instance {
        host,
        name,
        tree,
        interface: word("interface"),
        router: word("virtual_router_id"),
        priority,
        is_master: word("state") == "MASTER",
        silence: advert * tenths / 10,
    })
}

/// The entries of an instance's `virtual_ipaddress` and `virtual_ipaddress_excluded` blocks, each
/// as its words.
pub(super) fn addresses(tree: &Statement) -> Vec<Vec<&str>> {
    let mut found = Vec::new();
    for name in ["virtual_ipaddress", "virtual_ipaddress_excluded"] {
        for block in tree.block.iter().filter(|one| one.name() == name) {
            found.extend(
                block.block.iter().map(|one| one.words.iter().map(String::as_str).collect()),
            );
        }
    }
    found
}
