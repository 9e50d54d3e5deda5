//! Converts rgmanager's services and virtual machines.

use std::collections::BTreeMap;

use xml::Element;

use super::attributes::Attributes;
use super::domains::{self, Domain};
use super::exclusive;
use super::members::{Branch, Converted, Inherited, convert};
use super::outcome::{record_outcome, record_service_outcome};
use crate::draft::Draft;
use crate::input::ImportError;
use crate::ledger::{List, Risk};
use crate::model::{Condition, Failback, Primitive, Score, Settings, pair};
use crate::rules;

/// These child types start first, in this order. Others follow in file order.
const START_ORDER: &[&str] =
    &["lvm", "fs", "clusterfs", "netfs", "nfsexport", "nfsclient", "ip", "smb", "script"];

/// Attributes by which a `ref` finds its definition.
const PRIMARY: &[&str] = &["name", "address", "InstanceName", "SID"];

/// The resources and dependencies collected from the elements of one service.
#[derive(Default)]
struct ServiceBuilder {
    /// Resource IDs, in start order.
    members: Vec<String>,
    /// DRBD devices: the DRBD resource name, and the ID of its promotable clone.
    devices: Vec<(String, String)>,
    /// Clones that must run where the service does.
    required_clones: Vec<String>,
    /// Network interfaces whose link must be up where the service runs.
    interfaces: Vec<String>,
    /// Non-critical subtrees, whose failure does not affect the service: a preferred group ID, and
    /// the members.
    non_critical: Vec<(String, Vec<String>)>,
}

/// State shared by all services.
struct Shared<'a> {
    /// The children of `<resources>`, which services refer to with `ref`.
    definitions: Vec<&'a Element>,
    domains: Vec<Domain>,
    /// Resources already converted: agent, parameters, owning service.
    started: Vec<(String, Settings, String)>,
    /// File systems that several nodes mount: their clones, by mount point.
    mounted: BTreeMap<String, String>,
    /// Number of services that use each of these file systems.
    mounts: BTreeMap<String, usize>,
}

pub(super) fn import(
    draft: &mut Draft,
    attrs: &mut Attributes,
    root: &Element,
) -> Result<(), ImportError> {
    let none = Element::new("rm");
    let manager = root.child("rm").unwrap_or(&none);
    let all: Vec<&Element> =
        manager.children().filter(|one| matches!(one.name(), "service" | "vm")).collect();
    let used: Vec<&str> = all.iter().filter_map(|one| one.get("domain")).collect();
    let domains = domains::read(draft, attrs, manager, &used);
    let definitions: Vec<&Element> =
        manager.children_named("resources").flat_map(Element::children).collect();
    let mut shared = Shared {
        definitions,
        domains,
        started: Vec::new(),
        mounted: BTreeMap::new(),
        mounts: BTreeMap::new(),
    };
    let mut services = Vec::new();
    for element in all {
        let preferred_id = element.get("name").unwrap_or(element.name());
        let group = draft.cluster.names.claim(preferred_id, "service");
        let branch = shared.resolve(attrs, element)?;
        let parts = branch.children.iter();
        let mounts: Vec<String> = parts.flat_map(mount_points).collect();
        for mount in mounts {
            *shared.mounts.entry(mount).or_default() += 1;
        }
        services.push((group, branch));
    }
    services.retain(|(_, branch)| !only_starts_drbd(draft, attrs, branch, manager));
    let cloned_services = clones(draft, attrs, &mut shared, &services)?;
    let mut targets = BTreeMap::new();
    for (group, branch) in &services {
        if cloned_services.contains(group) {
            continue;
        }
        let target = service(draft, attrs, &mut shared, group, branch)?;
        if let Some(target) = target {
            targets.insert(branch.name().to_owned(), target);
        }
    }
    for (_, branch) in &services {
        depend(draft, attrs, branch, &targets);
    }
    let built: Vec<(&str, bool)> = services
        .iter()
        .filter_map(|(_, branch)| {
            Some((targets.get(branch.name())?.as_str(), branch.is_on("exclusive")))
        })
        .collect();
    exclusive::import(draft, &built);
    heuristics(draft, attrs, root);
    record_outcome(draft, attrs, manager, &shared.definitions);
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
    let has_agent = manager.descendants().any(|one| one.name() == "drbd");
    let has_only_scripts =
        has_agent && !branch.children.is_empty() && branch.children.iter().all(is_script);
    if has_only_scripts {
        let parts = branch.parts().chain(branch.children.iter().flat_map(Branch::parts));
        for part in parts {
            attrs.record_rest(&mut draft.ledger, part, |ledger, id| {
                ledger.not_needed(id, "the agent starts DRBD on all nodes")
            });
        }
    }
    has_only_scripts
}

/// The mount points of the cluster file systems in a subtree.
fn mount_points(branch: &Branch<'_>) -> Vec<String> {
    let own =
        (branch.kind() == "clusterfs").then(|| branch.get("mountpoint").unwrap_or("").to_owned());
    own.into_iter().chain(branch.children.iter().flat_map(mount_points)).collect()
}

impl<'a> Shared<'a> {
    /// Resolves the references of an element and its descendants.
    fn resolve(&self, attrs: &Attributes, element: &'a Element) -> Result<Branch<'a>, ImportError> {
        self.resolve_within(attrs, element, &[])
    }

    /// `enclosing` has the definitions that are being resolved around `element`.
    fn resolve_within(
        &self,
        attrs: &Attributes,
        element: &'a Element,
        enclosing: &[&'a Element],
    ) -> Result<Branch<'a>, ImportError> {
        let definition = match element.get("ref") {
            None => None,
            Some(wanted) => {
                let is_referenced = |known: &&&Element| {
                    known.name() == element.name()
                        && PRIMARY.iter().any(|primary| known.get(primary) == Some(wanted))
                };
                let found =
                    self.definitions.iter().find(is_referenced).copied().ok_or_else(|| {
                        let why = format!(
                            "no `{}` in <resources> is called \"{wanted}\"; correct `ref`, or add \
                             the definition",
                            element.name()
                        );
                        attrs.error_at(element, why)
                    })?;
                if enclosing.iter().any(|outer| std::ptr::eq(*outer, found)) {
                    let why = format!(
                        "the definition of \"{wanted}\" contains itself; remove this `ref`"
                    );
                    return Err(attrs.error_at(element, why));
                }
                Some(found)
            }
        };
        let within_definition: Vec<&Element> =
            enclosing.iter().copied().chain(definition).collect();
        let own = element.children().map(|child| (child, enclosing));
        let defined = definition.into_iter().flat_map(Element::children);
        let children = own
            .chain(defined.map(|child| (child, within_definition.as_slice())))
            .filter(|(child, _)| child.name() != "action")
            .map(|(child, enclosing)| self.resolve_within(attrs, child, enclosing))
            .collect::<Result<_, _>>()?;
        Ok(Branch { element, definition, children })
    }
}

/// Finds identical services that are each pinned to a different node, rgmanager's idiom for a
/// clone, and merges them into one clone. Returns the IDs of the merged services.
fn clones(
    draft: &mut Draft,
    attrs: &Attributes,
    shared: &mut Shared<'_>,
    services: &[(String, Branch<'_>)],
) -> Result<Vec<String>, ImportError> {
    // Services with equal fingerprints, each as its ID, its element and its only node.
    let mut kinds: Vec<(Vec<String>, Vec<(&String, &Branch<'_>, String)>)> = Vec::new();
    for (group, branch) in services {
        let domain = branch
            .get("domain")
            .and_then(|name| shared.domains.iter().find(|one| one.name == name));
        let Some(node) = domain.and_then(Domain::only_node) else { continue };
        let content: Vec<String> = branch.children.iter().map(fingerprint).collect();
        let is_plain =
            branch.children.iter().all(|one| one.kind() == "script" && one.children.is_empty());
        if content.is_empty() || !is_plain {
            continue;
        }
        let one = (group, branch, node.to_owned());
        match kinds.iter_mut().find(|(known, _)| *known == content) {
            Some((_, of_kind)) => of_kind.push(one),
            None => kinds.push((content, vec![one])),
        }
    }
    let mut done = Vec::new();
    for (_, same) in kinds.into_iter().filter(|(_, same)| same.len() > 1) {
        let Some((group, branch, _)) = same.first() else { continue };
        let mut build = ServiceBuilder::default();
        for child in &branch.children {
            add_subtree(draft, attrs, shared, group, child, &Inherited::default(), &mut build)?;
        }
        let Draft { cluster, ledger, .. } = draft;
        let member = match build.members.as_slice() {
            [only] => only.clone(),
            _ => {
                let id = cluster.names.claim(&format!("{group}-all"), "group");
                let members = build.members.clone();
                cluster.resources.groups.push(crate::model::Container {
                    id: id.clone(),
                    members,
                    meta: Vec::new(),
                });
                id
            }
        };
        let clone = cluster.add_clone(&member, recovery(branch));
        let nodes: Vec<String> = cluster.nodes.iter().map(|node| node.name.clone()).collect();
        for node in nodes.iter().filter(|name| same.iter().all(|(.., node)| node != *name)) {
            cluster.add_location(&format!("{clone}-not-on-{node}"), &clone, Score::Never, node);
        }
        for (group, branch, node) in same {
            done.push(group.clone());
            let what = format!(
                "the instance of {clone} on {node}: services that ran the same script on different \
                 nodes are one clone now"
            );
            branch.parts().for_each(|part| {
                attrs.record_rest(ledger, part, |ledger, id| {
                    ledger.different(id, Risk::Low, what.clone())
                });
            });
            for part in branch.children.iter().flat_map(Branch::parts) {
                attrs.record_rest(ledger, part, |ledger, id| ledger.carried(id, clone.clone()));
            }
        }
    }
    Ok(done)
}

/// Describes an element without its names, for comparison.
fn fingerprint(branch: &Branch<'_>) -> String {
    let mut attributes: Vec<String> = branch
        .parts()
        .flat_map(Element::attrs)
        .filter(|(name, _)| !matches!(*name, "name" | "ref"))
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    attributes.sort();
    format!("{} {}", branch.kind(), attributes.join(" "))
}

/// Adds a service with its constraints. `group` is the ID reserved for it. Returns the ID that
/// constraints refer to, or `None` if the service has no resources.
fn service(
    draft: &mut Draft,
    attrs: &Attributes,
    shared: &mut Shared<'_>,
    group: &str,
    branch: &Branch<'_>,
) -> Result<Option<String>, ImportError> {
    let mut build = ServiceBuilder::default();
    let above = Inherited { has_locks: branch.is_on("nfslock"), ..Inherited::default() };
    if branch.kind() == "vm" {
        add_subtree(draft, attrs, shared, group, branch, &above, &mut build)?;
    } else {
        let mut children: Vec<&Branch<'_>> = branch.children.iter().collect();
        children.sort_by_key(|child| {
            START_ORDER.iter().position(|kind| *kind == child.kind()).unwrap_or(START_ORDER.len())
        });
        let mut above = above;
        let address = children
            .iter()
            .find(|child| child.kind() == "ip")
            .and_then(|child| child.get("address"));
        address
            .and_then(|text| text.split('/').next())
            .unwrap_or("")
            .clone_into(&mut above.address);
        for child in children {
            add_subtree(draft, attrs, shared, group, child, &above, &mut build)?;
        }
    }
    let ledger = &mut draft.ledger;
    let domain = branch.get("domain").filter(|name| !name.is_empty());
    let known = domain.and_then(|name| shared.domains.iter().find(|one| one.name == name));
    let failback = known.map_or(Failback::Stays, |domain| domain.failback);
    let mut meta = recovery(branch);
    if branch.get("autostart").is_some_and(|text| rules::boolean(text) == Some(false)) {
        meta.push(pair("target-role", "Stopped"));
        attrs.record_one(ledger, branch.element, "autostart", |ledger, id| {
            let what = "target-role=Stopped: `crm resource start` starts the service; from then on \
                        it starts after a restart of the whole cluster, too";
            ledger.different(id, Risk::Service, what);
        });
    }
    let members = build.members.clone();
    on_fail(draft, branch, &members);
    let Draft { cluster, ledger, .. } = draft;
    let Some(target) = cluster.add_service(group.to_owned(), members, failback, meta) else {
        record_service_outcome(draft, attrs, branch, known, None);
        return Ok(None);
    };
    match known {
        Some(domain) => domain.place(cluster, group, &target),
        None => attrs.record_one(ledger, branch.element, "domain", |ledger, id| {
            let why = "no such failover domain is defined: the service stays where it is until \
                       its node fails";
            ledger.no_effect(id, why);
        }),
    }
    for (resource, clone) in &build.devices {
        rules::follow_drbd(cluster, &target, &format!("drbd-{resource}"), clone);
    }
    for base in &build.required_clones {
        cluster.add_colocation(&format!("{target}-with-{base}"), &target, base);
        cluster.add_order(&format!("{base}-before-{target}"), base, &target, true);
    }
    for interface in &build.interfaces {
        let attribute = rules::watch_link(cluster, interface);
        let test = Condition::Is(attribute, "eq", "0".into());
        cluster.add_location_rule(&format!("{target}-{interface}"), &target, Score::Never, test);
    }
    for (name, members) in build.non_critical {
        let id = match members.as_slice() {
            [] => continue,
            [only] => only.clone(),
            _ => {
                let id = cluster.names.claim(&name, "branch");
                let meta = Vec::new();
                cluster.resources.groups.push(crate::model::Container {
                    id: id.clone(),
                    members,
                    meta,
                });
                id
            }
        };
        cluster.add_colocation(&format!("{id}-with-{target}"), &id, &target);
        cluster.add_order(&format!("{target}-before-{id}"), &target, &id, true);
    }
    record_service_outcome(draft, attrs, branch, known, Some(&target));
    Ok(Some(target))
}

/// Meta attributes for what happens after a failure.
fn recovery(branch: &Branch<'_>) -> Settings {
    let restarts =
        branch.get("max_restarts").and_then(|text| text.parse::<u64>().ok()).filter(|n| *n > 0);
    match branch.get("recovery").unwrap_or("restart") {
        "relocate" => vec![pair("migration-threshold", 1), pair("failure-timeout", "60s")],
        "restart" => restarts
            .map_or(Vec::new(), |restarts| threshold(restarts, branch.get("restart_expire_time"))),
        _ => Vec::new(),
    }
}

/// Allows `restarts` local restarts; the next failure moves the resource.
fn threshold(restarts: u64, expires: Option<&str>) -> Settings {
    let mut meta = vec![pair("migration-threshold", restarts.saturating_add(1))];
    if let Some(time) = expires.and_then(rules::milliseconds).filter(|time| *time > 0) {
        meta.push(pair("failure-timeout", rules::interval(time)));
    }
    meta
}

/// Converts the recovery policies that leave a failed service stopped.
fn on_fail(draft: &mut Draft, branch: &Branch<'_>, members: &[String]) {
    let stops_at = match branch.get("recovery") {
        Some("disable") => ["monitor", "start"].as_slice(),
        Some("restart-disable") => &["start"],
        _ => return,
    };
    for id in members {
        if let Some(member) = draft.cluster.primitive(id) {
            stop_on_fail(member, stops_at);
        }
    }
}

fn stop_on_fail(member: &mut Primitive, operations: &[&str]) {
    let stop = pair("on-fail", "stop");
    for name in operations {
        let mut is_there = false;
        for (_, settings) in member.ops.iter_mut().filter(|(known, _)| known == name) {
            is_there = true;
            let at = settings
                .iter()
                .position(|(name, _)| name == "OCF_CHECK_LEVEL")
                .unwrap_or(settings.len());
            settings.insert(at, stop.clone());
        }
        if !is_there && *name == "start" {
            member.ops.push(("start".to_owned(), vec![pair("interval", 0), stop.clone()]));
        }
    }
}

/// Adds an element and its descendants, depth first.
fn add_subtree(
    draft: &mut Draft,
    attrs: &Attributes,
    shared: &mut Shared<'_>,
    group: &str,
    branch: &Branch<'_>,
    above: &Inherited,
    build: &mut ServiceBuilder,
) -> Result<(), ImportError> {
    // The value 2 marks a non-critical subtree.
    if branch.get("__independent_subtree") == Some("2") && branch.kind() != "vm" {
        let mut own = ServiceBuilder::default();
        let mut plain = branch.clone();
        let mut without = plain.element.clone();
        without.unset("__independent_subtree");
        // The copy keeps its source position, so its directives can still be looked up.
        plain.element = &without;
        let definition = plain.definition.cloned().map(|mut definition| {
            definition.unset("__independent_subtree");
            definition
        });
        plain.definition = definition.as_ref();
        add_subtree(draft, attrs, shared, group, &plain, above, &mut own)?;
        for id in &own.members {
            if let Some(member) = draft.cluster.primitive(id) {
                stop_on_fail(member, &["monitor"]);
            }
        }
        build.devices.append(&mut own.devices);
        build.required_clones.append(&mut own.required_clones);
        build.interfaces.append(&mut own.interfaces);
        build.non_critical.push((format!("{group}-{}", branch.name()), own.members));
        build.non_critical.append(&mut own.non_critical);
        return Ok(());
    }
    let converted = convert(branch, above, &mut draft.ledger)
        .map_err(|why| attrs.error_at(branch.element, why))?;
    match converted {
        Converted::Nothing => {
            for part in branch.parts() {
                attrs.record_rest(&mut draft.ledger, part, |ledger, id| {
                    ledger.carried(id, "the resources nested in it are exported")
                });
            }
        }
        Converted::Unknown => {
            let Draft { ledger, .. } = draft;
            for part in branch.parts() {
                attrs.record_rest(ledger, part, |ledger, id| {
                    let what = format!(
                        "`{}` is an agent of your own in /usr/share/cluster, so the new cluster \
                         does not start {}. Add a resource for it to {group}, for instance with \
                         ocf:quorate:Script",
                        branch.kind(),
                        branch.name()
                    );
                    ledger.by_hand(id, Risk::Service, what);
                });
            }
        }
        Converted::Drbd(resource) => {
            let clone = rules::drbd(&mut draft.cluster, &mut draft.ledger, &resource);
            build.devices.push((resource, clone.clone()));
            for part in branch.parts() {
                attrs.record_rest(&mut draft.ledger, part, |ledger, id| {
                    ledger.carried(id, format!("{clone}, promoted where {group} runs"))
                });
            }
        }
        Converted::Shared(agent, name) => mount(draft, attrs, shared, branch, agent, &name, build),
        Converted::Resources(resources) => {
            for (mut agent, preferred_id, kind) in resources {
                own_settings(&mut agent, branch);
                let same = |(known, params, _): &&(String, Settings, String)| {
                    *known == agent.agent && *params == agent.params
                };
                if let Some((.., other)) = shared.started.iter().find(same) {
                    let why = format!(
                        "{} is in the service {other} already, and a resource can be in only one \
                         group. Give it a service of its own that both depend on, then repeat the \
                         import",
                        branch.name()
                    );
                    return Err(attrs.error_at(branch.element, why));
                }
                shared.started.push((agent.agent.clone(), agent.params.clone(), group.to_owned()));
                let name = agent.agent.clone();
                let id = draft.cluster.add(agent, &preferred_id, kind);
                convert_monitor_link(draft, attrs, branch, build, &id);
                for part in branch.parts() {
                    not_needed(draft, attrs, part);
                    // A virtual machine is also a service; its other attributes are reported there.
                    if branch.kind() != "vm" {
                        let what = format!("{id} ({name})");
                        attrs.record_rest(&mut draft.ledger, part, |ledger, id| {
                            ledger.carried(id, what.clone())
                        });
                    }
                }
                build.members.push(id);
            }
        }
    }
    let mut inner = above.clone();
    for (name, value) in [("mountpoint", &mut inner.path), ("fsid", &mut inner.fsid)] {
        if let Some(text) = branch.get(name) {
            text.clone_into(value);
        }
    }
    if let Some(address) = branch.get("address").filter(|_| branch.kind() == "ip") {
        address.split('/').next().unwrap_or("").clone_into(&mut inner.address);
    }
    for child in &branch.children {
        add_subtree(draft, attrs, shared, group, child, &inner, build)?;
    }
    Ok(())
}

/// Reports the attributes that only rgmanager needed.
fn not_needed(draft: &mut Draft, attrs: &Attributes, part: &Element) {
    const NOT_NEEDED: &[&str] = &[
        "service_name",
        "shutdown_wait",
        "startup_wait",
        "use_findmnt",
        "sleeptime",
        "family",
        "disable_rdisc",
        "nfs_client_cache",
    ];
    for name in NOT_NEEDED {
        attrs.record_one(&mut draft.ledger, part, name, |ledger, id| {
            ledger.not_needed(id, "the agent does this automatically");
        });
    }
    attrs.record_one(&mut draft.ledger, part, "self_fence", |ledger, id| {
        ledger.carried(id, "with fencing, a node where a stop fails is fenced");
    });
    for name in ["__max_failures", "__failure_expire_time"] {
        attrs.record_one(&mut draft.ledger, part, name, |ledger, id| {
            let why = "ignoring a number of failed checks has no counterpart. A longer `op \
                       monitor` interval has a similar effect";
            ledger.dropped(id, Risk::Service, why);
        });
    }
    attrs.record_one(&mut draft.ledger, part, "__enforce_timeouts", |ledger, id| {
        let what = "set the timeouts that the agent of rgmanager had in its meta-data: `op start \
                    timeout=…`, `op stop timeout=…`; without them the timeout is 180 s";
        ledger.by_hand(id, Risk::Low, what);
    });
}

/// Converts the link monitoring of an IP address.
fn convert_monitor_link(
    draft: &mut Draft,
    attrs: &Attributes,
    branch: &Branch<'_>,
    build: &mut ServiceBuilder,
    id: &str,
) {
    if branch.kind() != "ip" {
        return;
    }
    let is_watched =
        branch.get("monitor_link").is_none_or(|text| rules::boolean(text) != Some(false));
    let ledger = &mut draft.ledger;
    match branch.get("prefer_interface").filter(|name| !name.is_empty()) {
        Some(interface) if is_watched => {
            if !build.interfaces.iter().any(|known| known == interface) {
                build.interfaces.push(interface.to_owned());
            }
            for part in branch.parts() {
                attrs.carried(
                    ledger,
                    part,
                    &["monitor_link"],
                    "a clone of ethmonitor, and a rule for the service",
                );
            }
        }
        None if is_watched => ledger.to_do(
            Risk::Service,
            format!(
                "{id}: rgmanager moved the service when the network card lost its link. The file \
                 does not name the card: add a clone of ocf:heartbeat:ethmonitor for that card \
                 with `name=NAME`, and `location … rule -inf: NAME eq 0` (docs/import.md)"
            ),
        ),
        _ => {}
    }
}

/// Converts an element's monitor and restart settings.
fn own_settings(agent: &mut Primitive, branch: &Branch<'_>) {
    let restarts =
        branch.get("__max_restarts").and_then(|text| text.parse::<u64>().ok()).filter(|n| *n > 0);
    if let Some(restarts) = restarts {
        agent.meta.extend(threshold(restarts, branch.get("__restart_expire_time")));
    }
    let actions = branch.parts().flat_map(|part| part.children_named("action"));
    let checks: Vec<&Element> =
        actions.filter(|action| matches!(action.get("name"), Some("status" | "monitor"))).collect();
    if checks.is_empty() {
        return;
    }
    let time = |text: Option<&str>| text.and_then(rules::milliseconds).map(rules::interval);
    let is_all = |check: &&Element| check.get("depth").is_none_or(|depth| depth == "*");
    if let Some(check) = checks.iter().copied().find(|check| is_all(check)) {
        for (_, settings) in agent.ops.iter_mut().filter(|(name, _)| name == "monitor") {
            for (name, value) in
                [("interval", time(check.get("interval"))), ("timeout", time(check.get("timeout")))]
            {
                let Some(value) = value else { continue };
                match settings.iter_mut().find(|(known, _)| known == name) {
                    Some((_, old)) => *old = value,
                    None => settings.insert(1.min(settings.len()), (name.to_owned(), value)),
                }
            }
        }
        return;
    }
    agent.ops.retain(|(name, _)| name != "monitor");
    let mut intervals: Vec<u64> = Vec::new();
    for check in checks {
        let mut interval =
            check.get("interval").and_then(rules::milliseconds).unwrap_or(30_000).max(1000);
        // Two monitors must differ in their interval.
        while intervals.contains(&interval) {
            interval += 1000;
        }
        intervals.push(interval);
        let mut settings = vec![pair("interval", rules::interval(interval))];
        settings.extend(time(check.get("timeout")).map(|timeout| ("timeout".to_owned(), timeout)));
        let depth = check.get("depth").unwrap_or("0");
        if depth != "0" {
            settings.push(pair("OCF_CHECK_LEVEL", depth));
        }
        agent.ops.push(("monitor".to_owned(), settings));
    }
}

/// Adds a cluster file system, ordered after dlm. It is cloned if several services use it.
fn mount(
    draft: &mut Draft,
    attrs: &Attributes,
    shared: &mut Shared<'_>,
    branch: &Branch<'_>,
    agent: Primitive,
    name: &str,
    build: &mut ServiceBuilder,
) {
    let Draft { cluster, ledger, .. } = draft;
    const DLM_AGENT: &str = "ocf:pacemaker:controld";
    let known = cluster
        .resources
        .primitives
        .iter()
        .find(|one| one.agent == DLM_AGENT)
        .map(|one| one.id.clone());
    let locks = known.map(|id| format!("{id}-clone")).unwrap_or_else(|| {
        let id = cluster.add(Primitive::new(DLM_AGENT).monitor("30s"), "dlm", "locks");
        cluster.add_clone(&id, vec![pair("interleave", "true")])
    });
    let mount = agent.get("directory").unwrap_or("").to_owned();
    let is_common = shared.mounts.get(&mount).is_some_and(|count| *count > 1);
    let base = if is_common {
        let clone = shared.mounted.get(&mount).cloned().unwrap_or_else(|| {
            let id = cluster.add(agent, name, "fs");
            let clone = cluster.add_clone(&id, vec![pair("interleave", "true")]);
            cluster.add_colocation(&format!("{clone}-with-{locks}"), &clone, &locks);
            cluster.add_order(&format!("{locks}-before-{clone}"), &locks, &clone, true);
            shared.mounted.insert(mount, clone.clone());
            clone
        });
        ledger.note(
            List::Different,
            Risk::Low,
            format!("{clone}: the file system is mounted on all nodes, as several services use it"),
        );
        clone
    } else {
        let id = cluster.add(agent, name, "fs");
        build.members.push(id);
        locks
    };
    if !build.required_clones.contains(&base) {
        build.required_clones.push(base);
    }
    for part in branch.parts() {
        attrs.record_rest(ledger, part, |ledger, id| {
            ledger.carried(id, format!("{name} (Filesystem), started after dlm"))
        });
    }
}

/// Converts a service's `depend` attribute to an order constraint. `targets` maps service names to
/// resource IDs.
fn depend(
    draft: &mut Draft,
    attrs: &Attributes,
    branch: &Branch<'_>,
    targets: &BTreeMap<String, String>,
) {
    let Some(text) = branch.element.get("depend") else { return };
    let other = text.split_once(':').map_or(text, |(_, name)| name);
    let Draft { cluster, ledger, .. } = draft;
    if let (Some(first), Some(then)) = (targets.get(other), targets.get(branch.name())) {
        let is_hard = branch.element.get("depend_mode") != Some("soft");
        cluster.add_order(&format!("{first}-before-{then}"), first, then, is_hard);
        attrs.carried(ledger, branch.element, &["depend", "depend_mode"], "an order constraint");
    } else {
        attrs.record_one(ledger, branch.element, "depend", |ledger, id| {
            ledger.dropped(
                id,
                Risk::Service,
                format!(
                    "there is no service {other} to order this one after; if one is needed, use \
                     `crm configure order`"
                ),
            );
        });
    }
}

/// Converts quorum disk heuristics: checks that a node had to pass to keep the disk's votes.
fn heuristics(draft: &mut Draft, attrs: &Attributes, root: &Element) {
    let Draft { cluster, ledger, .. } = draft;
    let targets: Vec<String> =
        cluster.resources.services.iter().map(|one| one.target.clone()).collect();
    for disk in root.children_named("quorumd") {
        let what = "a quorum disk has no counterpart: when the nodes lose contact, only fencing \
                    now decides which one continues. Safer: a third machine as quorum device \
                    (corosync-qnetd, section `device` in `quorum` of corosync.conf), or sbd on the \
                    same disk (docs/fencing.md)";
        ledger.headline(Risk::Data, what);
        attrs.record_rest(ledger, disk, |ledger, id| {
            ledger.dropped(
                id,
                Risk::Data,
                "a quorum disk has no counterpart; see the top of this report",
            )
        });
        for (n, heuristic) in disk.children_named("heuristic").enumerate() {
            let program = heuristic.get("program").unwrap_or("");
            if program.is_empty() {
                attrs.record_rest(ledger, heuristic, |ledger, id| {
                    ledger.no_effect(id, "it names no program")
                });
                continue;
            }
            let interval = heuristic.get("interval").and_then(rules::milliseconds).unwrap_or(2000);
            let name = if n == 0 { "heuristic".to_owned() } else { format!("heuristic-{}", n + 1) };
            let agent = Primitive::new("ocf:quorate:Check")
                .param("command", program)
                .param("name", &name)
                .param("fall", heuristic.get("tko").unwrap_or(""))
                .monitor(&rules::interval(interval.max(1000)));
            let id = cluster.add(agent, &name, "check");
            cluster.add_clone(&id, Vec::new());
            for target in &targets {
                let test = Condition::Is(name.clone(), "eq", "0".into());
                cluster.add_location_rule(&format!("{target}-{name}"), target, Score::Never, test);
            }
            let what = format!(
                "{id}: services move away from a node where this check fails; rgmanager rebooted \
                 that node"
            );
            attrs.record_rest(ledger, heuristic, |ledger, id| {
                ledger.different(id, Risk::Service, what.clone())
            });
        }
    }
}
