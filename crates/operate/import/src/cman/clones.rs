//! Merges identical services that are each pinned to a different node, rgmanager's idiom for a
//! clone, into one clone.

use xml::Element;

use super::branch::{Branch, Reader};
use super::domains::Domain;
use super::recovery;
use super::subtree::{Builder, group};
use crate::draft::Draft;
use crate::input::ImportError;
use crate::ledger::Risk;
use crate::model::{Score, pair};

/// A service that can run on one node only.
pub(super) struct Pinned<'a> {
    /// The ID that is reserved for it.
    pub id: &'a str,
    pub service: &'a Branch<'a>,
    node: &'a str,
}

/// The sets of services that have the same resources, all of which can run on several nodes at once.
pub(super) fn find<'a>(
    services: &'a [(String, Branch<'a>)],
    domains: &'a [Domain],
) -> Vec<Vec<Pinned<'a>>> {
    let can_be_cloned = |one: &&Branch<'_>| {
        matches!(one.kind(), "script" | "clusterfs" | "netfs")
            && one.get("__independent_subtree") != Some("2")
    };
    let mut sets: Vec<(String, Vec<Pinned<'a>>)> = Vec::new();
    for (id, service) in services {
        let Some(node) = Domain::of(service, domains).and_then(Domain::only_node) else { continue };
        let members = service.subtree();
        if service.kind() == "vm" || members.len() < 2 || !members[1..].iter().all(can_be_cloned) {
            continue;
        }
        let content: String = members[1..].iter().map(|one| fingerprint(one)).collect();
        let one = Pinned { id, service, node };
        match sets.iter_mut().find(|(known, _)| *known == content) {
            Some((_, set)) => set.push(one),
            None => sets.push((content, vec![one])),
        }
    }
    sets.into_iter().map(|(_, set)| set).filter(|set| set.len() > 1).collect()
}

/// Describes an element without its names, for comparison.
fn fingerprint(branch: &Branch<'_>) -> String {
    let mut attributes: Vec<(&str, &str)> = (branch.parts().flat_map(Element::attrs))
        .filter(|(name, _)| !matches!(*name, "name" | "ref"))
        .collect();
    attributes.sort_unstable();
    format!("{} {attributes:?}\n", branch.kind())
}

/// Adds the clone for a set of services, and returns its ID.
pub(super) fn add(builder: &mut Builder<'_>, set: &[Pinned<'_>]) -> Result<String, ImportError> {
    let (first, attrs) = (&set[0], builder.attrs);
    // The file systems are members of this clone, in their place in the start order. Other services
    // that use them follow the clone.
    let mounts: Vec<&str> = (first.service.subtree().iter())
        .filter(|one| one.kind() == "clusterfs")
        .filter_map(|one| one.get("mountpoint"))
        .filter(|mount| builder.common_mounts.get(*mount).is_none_or(Option::is_none))
        .collect();
    builder.common_mounts.retain(|mount, _| !mounts.contains(&mount.as_str()));
    let parts = builder.add(first.id, first.service)?;
    let Draft { cluster, ledger, .. } = &mut *builder.draft;
    let clone = match (parts.members.as_slice(), parts.required_clones.first()) {
        ([], Some(mounted)) => mounted.clone(),
        (members, _) => {
            let mut from = Reader::new(first.service, attrs, ledger);
            let mut meta = recovery::of_service(&mut from, cluster, members, false);
            if !parts.required_clones.is_empty() || !mounts.is_empty() {
                meta.push(pair("interleave", "true"));
            }
            let member = group(cluster, &format!("{}-all", first.id), members);
            let clone = cluster.add_clone(&member, meta);
            parts.constrain(cluster, &clone);
            let nodes: Vec<String> = cluster.nodes.iter().map(|node| node.name.clone()).collect();
            for node in nodes.iter().filter(|name| set.iter().all(|one| one.node != *name)) {
                cluster.add_location(&format!("{clone}-not-on-{node}"), &clone, Score::Never, node);
            }
            clone
        }
    };
    builder
        .common_mounts
        .extend(mounts.iter().map(|mount| ((*mount).to_owned(), Some(clone.clone()))));
    for one in set {
        let mut from = Reader::new(one.service, attrs, ledger);
        let what = format!(
            "the instance of {clone} on {}: services that ran the same resources on different nodes \
             are one clone now",
            one.node
        );
        ["name", "ref", "domain"].iter().for_each(|name| from.different(name, Risk::Low, &what));
        if !one.service.is_on("exclusive") {
            from.carried("exclusive", "the default");
        }
    }
    for one in &set[1..] {
        for (copy, original) in one.service.subtree().into_iter().zip(first.service.subtree()) {
            for (name, value) in copy.parts().flat_map(Element::attrs) {
                let mut from = Reader::new(copy, attrs, ledger);
                let equal = original.parts().find(|part| part.get(name) == Some(value));
                match equal.and_then(|part| attrs.directive(part, name)) {
                    Some(equal) => from.record(name, |ledger, id| ledger.same_as(id, equal)),
                    None if matches!(name, "name" | "ref") => from.carried(name, &clone),
                    None if name == "depend" => {}
                    None => from.dropped_placement(
                        name,
                        &format!("all instances of {clone} have the settings of {}", first.id),
                    ),
                }
            }
        }
    }
    Ok(clone)
}
