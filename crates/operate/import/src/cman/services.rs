//! Converts rgmanager's services and virtual machines.

use std::collections::BTreeMap;

use xml::Element;

use super::attributes::Attributes;
use super::branch::{Branch, Reader};
use super::domains::{self, Domain};
use super::outcome::record_outcome;
use super::subtree::Builder;
use super::{clones, exclusive, recovery};
use crate::draft::Draft;
use crate::input::ImportError;
use crate::ledger::Risk;
use crate::model::{Condition, Failback, Score};
use crate::rules;

/// The services and virtual machines of a file.
pub(super) fn all(root: &Element) -> impl Iterator<Item = &Element> {
    let parts = root.child("rm").into_iter().flat_map(Element::children);
    parts.filter(|one| matches!(one.name(), "service" | "vm"))
}

pub(super) fn import(
    draft: &mut Draft,
    attrs: &Attributes,
    root: &Element,
) -> Result<(), ImportError> {
    let Some(manager) = root.child("rm") else { return Ok(()) };
    let definitions: Vec<&Element> =
        manager.children_named("resources").flat_map(Element::children).collect();
    let mut services = Vec::new();
    for element in all(root) {
        let service = Branch::resolve(attrs, &definitions, element)?;
        services.push((draft.cluster.names.claim(service.name(), "service"), service));
    }
    let used: Vec<&str> = services.iter().filter_map(|(_, one)| one.get("domain")).collect();
    let domains = domains::read(draft, attrs, manager, &used);
    services.retain(|(_, service)| !only_starts_drbd(draft, attrs, service, manager));
    let common_mounts = common_mounts(&services);
    let mut builder = Builder { draft: &mut *draft, attrs, common_mounts, started: Vec::new() };
    // The resource that constraints refer to, by the service's name.
    let mut targets: BTreeMap<&str, String> = BTreeMap::new();
    let mut cloned: Vec<&str> = Vec::new();
    for set in clones::find(&services, &domains) {
        let clone = clones::add(&mut builder, &set)?;
        targets.extend(set.iter().map(|one| (one.service.name(), clone.clone())));
        cloned.extend(set.iter().map(|one| one.id));
    }
    let mut built = Vec::new();
    for (group, service) in services.iter().filter(|(group, _)| !cloned.contains(&group.as_str())) {
        if let Some(target) = add(&mut builder, group, service, Domain::of(service, &domains))? {
            built.push((target.clone(), service.is_on("exclusive")));
            targets.insert(service.name(), target);
        }
    }
    for (_, service) in &services {
        depend(draft, attrs, service, &targets);
    }
    exclusive::import(draft, &built);
    let is_used = |definition: &&Element| {
        let mut branches = services.iter().flat_map(|(_, service)| service.subtree());
        branches.any(|one| one.definition.is_some_and(|used| std::ptr::eq(used, *definition)))
    };
    let unused: Vec<&Element> = definitions.into_iter().filter(|one| !is_used(one)).collect();
    record_outcome(draft, attrs, manager, &unused);
    Ok(())
}

/// Whether a service only runs DRBD's init script, which the DRBD agent makes redundant. If so,
/// reports the service as not needed.
fn only_starts_drbd(
    draft: &mut Draft,
    attrs: &Attributes,
    branch: &Branch<'_>,
    manager: &Element,
) -> bool {
    let is_script = |one: &Branch<'_>| {
        one.kind() == "script"
            && one.get("file").is_some_and(|file| file.ends_with("/drbd"))
            && one.children.is_empty()
    };
    let has_only_scripts = !branch.children.is_empty()
        && branch.children.iter().all(is_script)
        && manager.descendants().any(|one| one.name() == "drbd");
    if has_only_scripts {
        for part in branch.subtree().into_iter().flat_map(Branch::parts) {
            attrs.record_subtree(&mut draft.ledger, part, |ledger, id| {
                ledger.not_needed(id, "the agent starts DRBD on all nodes")
            });
        }
    }
    has_only_scripts
}

/// The mount points of the cluster file systems that occur more than once.
fn common_mounts(services: &[(String, Branch<'_>)]) -> BTreeMap<String, Option<String>> {
    let mut mounts: Vec<&str> = (services.iter().flat_map(|(_, service)| service.subtree()))
        .filter(|one| one.kind() == "clusterfs")
        .filter_map(|one| one.get("mountpoint"))
        .collect();
    mounts.sort_unstable();
    mounts.windows(2).filter(|two| two[0] == two[1]).map(|two| (two[0].to_owned(), None)).collect()
}

/// Adds a service with its constraints. `group` is the ID reserved for it. Returns the ID that
/// constraints refer to, or `None` if the service has no resources.
fn add(
    builder: &mut Builder<'_>,
    group: &str,
    service: &Branch<'_>,
    domain: Option<&Domain>,
) -> Result<Option<String>, ImportError> {
    let mut parts = builder.add(group, service)?;
    let attrs = builder.attrs;
    let Draft { cluster, ledger, .. } = &mut *builder.draft;
    if parts.members.is_empty() {
        // Without a critical resource, the last non-critical subtree stands for the service.
        parts.members = parts.non_critical.pop().map(|(_, members)| members).unwrap_or_default();
    }
    let mut from = Reader::new(service, attrs, ledger);
    if parts.members.is_empty() {
        if !service.children.is_empty() {
            let why = "the service has no resource of its own, so its domain and its recovery \
                       policy apply to nothing";
            from.dropped_placement("name", why);
        }
        for part in service.parts() {
            attrs.record_rest(ledger, part, |ledger, id| {
                if service.children.is_empty() {
                    ledger.no_effect(id, "the service starts nothing");
                } else {
                    ledger.dropped(id, Risk::Service, "the service has no resource of its own");
                }
            });
        }
        return Ok(None);
    }
    let failback = domain.map_or(Failback::Stays, |domain| domain.failback);
    let meta =
        recovery::of_service(&mut from, cluster, &parts.members, failback == Failback::Returns);
    let Some(target) = cluster.add_service(group.to_owned(), parts.members.clone(), failback, meta)
    else {
        return Ok(None);
    };
    match domain {
        Some(domain) => {
            domain.place(cluster, group, &target);
            from.carried("domain", "location constraints and stickiness");
        }
        None => from.no_effect(
            "domain",
            "no such failover domain is defined: the service stays where it is until its node fails",
        ),
    }
    parts.constrain(cluster, &target);
    for interface in &parts.interfaces {
        let attribute = rules::watch_link(cluster, interface);
        let test = Condition::Is(attribute, "eq", "0".into());
        cluster.add_location_rule(&format!("{target}-{interface}"), &target, Score::Never, test);
    }
    record_settings(&mut from);
    from.finish(&target);
    Ok(Some(target))
}

/// Records the attributes of a service that its resources or other services evaluate.
fn record_settings(from: &mut Reader<'_, '_>) {
    let service = from.branch;
    if service.subtree().iter().any(|one| one.kind() == "nfsclient") {
        from.carried("nfslock", "unlock_on_stop of exportfs");
    } else {
        from.not_needed("nfslock", "the service has no nfsclient");
    }
    from.dropped("nfs_client_cache", Risk::Low, "the agent keeps the list of clients itself");
    let is_exclusive = service.is_on("exclusive");
    from.carried(
        "exclusive",
        if is_exclusive { "the service has its node to itself" } else { "the default" },
    );
    if service.get("priority").is_some_and(|priority| priority != "0") {
        let why = "it decided which service gave way to another. Set `meta priority=` in \
                   cluster.crm, where the higher number wins";
        from.dropped_placement("priority", why);
    }
    from.no_effect("priority", "0 means that the service has no priority");
}

/// Converts a service's `depend` attribute to an order constraint.
fn depend(
    draft: &mut Draft,
    attrs: &Attributes,
    service: &Branch<'_>,
    targets: &BTreeMap<&str, String>,
) {
    let mut from = Reader::new(service, attrs, &mut draft.ledger);
    let Some(text) = service.get("depend") else {
        from.no_effect("depend_mode", "the service depends on no other");
        return;
    };
    let other = text.split_once(':').map_or(text, |(_, name)| name);
    match (targets.get(other), targets.get(service.name())) {
        (Some(first), Some(then)) if first != then => {
            let is_hard = service.get("depend_mode") != Some("soft");
            let is_clone = draft.cluster.resources.clones.iter().any(|clone| clone.id == *first);
            draft.cluster.add_order(&format!("{first}-before-{then}"), first, then, is_hard);
            if is_clone {
                let what =
                    format!("the service starts after {first}, but needs no certain instance");
                from.different("depend", Risk::Service, &what);
            }
            from.carried("depend", "an order constraint");
            from.carried("depend_mode", "an order constraint");
        }
        _ => {
            let why = format!(
                "there is no service {other} to order this one after; if one is needed, add an \
                 `order` to cluster.crm"
            );
            from.dropped_placement("depend", &why);
            from.dropped("depend_mode", Risk::Low, &why);
        }
    }
}
