//! Collects each VRRP instance from the files of all nodes.

use std::collections::BTreeSet;

use super::Host;
use super::grammar::Statement;
use crate::input::ImportError;
use crate::rules::milliseconds;

/// The blocks of an instance that list its addresses.
pub(super) const ADDRESS_LISTS: &[&str] = &["virtual_ipaddress", "virtual_ipaddress_excluded"];
/// The most instances, and the most addresses and routes, in one node's configuration.
const ENTRIES_MAX: usize = 2000;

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
    /// Its addresses, without their masks.
    addresses: BTreeSet<&'a str>,
    pub priority: i64,
    pub is_master: bool,
    /// Milliseconds of silence after which another router takes over.
    pub silence: u64,
}

impl<'a> Instance<'a> {
    /// Whether it is the "address owner", whose priority no weight changes.
    pub(super) fn is_owner(&self) -> bool {
        self.priority == OWNER
    }

    /// The lines in its blocks with these names.
    pub(super) fn entries(
        &self,
        lists: &'static [&'static str],
    ) -> impl Iterator<Item = &'a Statement> + use<'a> {
        let tree = self.tree;
        lists.iter().flat_map(move |name| {
            tree.block.iter().filter(move |one| one.name() == *name).flat_map(|list| &list.block)
        })
    }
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

    pub(super) fn highest_priority(&self) -> i64 {
        self.instances.iter().map(|one| one.priority).max().unwrap_or(PRIORITY)
    }
}

/// keepalived's default `priority`.
const PRIORITY: i64 = 100;
const OWNER: i64 = 255;
/// By default, a backup router takes over after three missed advertisements plus a skew time. Both
/// constants are in tenths of the advertisement interval.
const ADVERTS: u64 = 30;
const SKEW: u64 = 5;

/// Groups the instances of all files. Instances in different files belong together if they have the
/// same `virtual_router_id`, and share an address or, failing that, their name or their interface.
pub(super) fn read(hosts: &[Host]) -> Result<Vec<Group<'_>>, ImportError> {
    let mut groups: Vec<Group<'_>> = Vec::new();
    for (host, file) in hosts.iter().enumerate() {
        let mut open = Vec::new();
        let mut entries = 0;
        for tree in file.all("vrrp_instance") {
            let one = instance(host, file, tree)?;
            entries +=
                one.entries(ADDRESS_LISTS).chain(one.entries(&["virtual_routes"])).count().max(1);
            if entries > ENTRIES_MAX {
                return Err(tree.error_at(format!(
                    "too many instances, addresses and routes: the limit is {ENTRIES_MAX}. Split \
                     them into several clusters"
                )));
            }
            open.push(one);
        }
        let tests: [fn(&Instance<'_>, &Instance<'_>) -> bool; 3] = [
            |one, other| one.addresses.iter().any(|address| other.addresses.contains(*address)),
            |one, other| one.name == other.name,
            |one, other| one.interface == other.interface,
        ];
        for is_same in tests {
            for one in std::mem::take(&mut open) {
                let fits = |group: &&mut Group<'_>| {
                    group.first().router == one.router
                        && group.instances.iter().all(|known| known.host != host)
                        && is_same(group.first(), &one)
                };
                match groups.iter_mut().find(fits) {
                    Some(group) => group.instances.push(one),
                    None => open.push(one),
                }
            }
        }
        groups.extend(open.into_iter().map(|one| Group { instances: vec![one] }));
    }
    Ok(groups)
}

fn instance<'a>(
    host: usize,
    file: &Host,
    tree: &'a Statement,
) -> Result<Instance<'a>, ImportError> {
    let name = tree.arg(0);
    if name.is_empty() {
        return Err(tree.error_at("the vrrp_instance has no name; expected `vrrp_instance NAME`"));
    }
    let word = |name: &str| tree.get(name).map_or("", |one| one.arg(0));
    let is_master = word("state") == "MASTER";
    // By experiment, `state MASTER` changes the default.
    let default = if is_master { OWNER } else { PRIORITY };
    let priority = tree.get("priority").map(Statement::number).transpose()?.unwrap_or(default);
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
    let adverts = tree.get("down_timer_adverts").or_else(|| file.global("vrrp_down_timer_adverts"));
    let adverts = adverts.map(Statement::number::<u64>).transpose()?;
    let tenths = adverts.map_or(ADVERTS, |count| count.min(100) * 10) + SKEW;
    let mut one = Instance {
        host,
        name,
        tree,
        interface: word("interface"),
        router: word("virtual_router_id"),
        priority,
        addresses: BTreeSet::new(),
        is_master,
        silence: advert * tenths / 10,
    };
    one.addresses =
        one.entries(ADDRESS_LISTS).filter_map(|line| line.name().split('/').next()).collect();
    Ok(one)
}
