//! Builds the resources of the model, and their operations.

use std::collections::{BTreeMap, HashMap};

use crate::View;
use cib::history::{Code, Entry, Task};
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::{Role, Variant};
use scheduler::services::Exempt;
use scheduler::summary::Item;
use scheduler::text::base_id;
use scheduler::{ClusterState, Plan};
use xml::Element;

use super::cluster::{
    Failure, Instance, Location, Operation, Resource, ResourceKind, ResourceRole, ResourceState,
};
use super::time::Time;
use crate::secrets::Secrets;

/// All configured resources, each followed by its members.
pub fn all(view: &View, plan: &Plan, secrets: &Secrets) -> Vec<Resource> {
    let builder = Builder {
        view,
        plan,
        secrets,
        next: next_locations(plan),
        failures: failures(view, secrets),
        since: role_changes(view),
    };
    let sched = &view.sched;
    let configured = view.cib.at(&["configuration", "resources"]);
    let ids = configured.into_iter().flat_map(Element::children).filter_map(Element::id);
    let mut all = Vec::new();
    for top in ids.filter_map(|id| sched.find_resource(id)) {
        builder.add(&[top], None, &mut all);
    }
    super::readiness::fill(&mut all, view);
    all
}

/// The id in the configuration. The instances of a clone share it.
pub fn configured_id(sched: &ClusterState, rsc: RscIx) -> &str {
    sched.rscs[rsc].xml.id().unwrap_or(&sched.rscs[rsc].id)
}

pub fn role_of(role: Role) -> ResourceRole {
    match role {
        Role::Promoted => ResourceRole::Promoted,
        Role::Unpromoted => ResourceRole::Unpromoted,
        Role::Stopped => ResourceRole::Stopped,
        Role::Started | Role::Unknown => ResourceRole::Started,
    }
}

struct Builder<'a> {
    view: &'a View,
    plan: &'a Plan,
    secrets: &'a Secrets,
    /// Where the next transition puts each resource. The key is the configured id, as in
    /// `failures`.
    next: HashMap<&'a str, Vec<Location>>,
    failures: HashMap<String, Vec<Failure>>,
    /// When a resource last changed its role on a node, in seconds since 1970. The key is the
    /// node's name and the configured id.
    since: HashMap<(&'a str, &'a str), i64>,
}

impl Builder<'_> {
    /// Adds one configured resource, followed by its members. `copies` are its instances in the
    /// scheduler: several inside a clone or bundle, otherwise one.
    fn add(&self, copies: &[RscIx], parent: Option<&Resource>, all: &mut Vec<Resource>) {
        let sched = &self.view.sched;
        let Some(first) = copies.first().copied() else { return };
        let r = &sched.rscs[first];
        let mut resource = Resource {
            id: configured_id(sched, first).to_owned(),
            kind: match r.variant {
                Variant::Primitive => ResourceKind::Primitive,
                Variant::Group => ResourceKind::Group,
                Variant::Clone => ResourceKind::Clone,
                Variant::Bundle => ResourceKind::Bundle,
            },
            promotable: r.promotable
                || r.bundle.promoted_max > 0
                || parent.is_some_and(|parent| parent.promotable),
            agent: None,
            fence_device: r.fence_device,
            is_expendable: sched.why_dispensable(first) == Some(Exempt::Expendable),
            description: r.xml.get("description").map(str::to_owned),
            group: parent.filter(|it| it.kind == ResourceKind::Group).map(|it| it.id.clone()),
            parent: parent.map(|parent| parent.id.clone()),
            members: Vec::new(),
            wanted: match sched.is_disabled(first) {
                true => ResourceRole::Stopped,
                false => sched.target_role(first).map_or(ResourceRole::Started, role_of),
            },
            managed: r.managed,
            state: ResourceState::Stopped,
            instances: Vec::new(),
            next: Vec::new(),
            may_run: Vec::new(),
            readiness: Vec::new(),
            failures: Vec::new(),
            parameters: BTreeMap::new(),
            answers: None,
            last_test: crate::last_test::LastTest::of(&r.xml),
        };
        let mut below: Vec<Resource> = Vec::new();
        for member in self.members(copies) {
            self.add(&member, Some(&resource), &mut below);
        }
        if r.variant == Variant::Group && r.colocated {
            // A member runs only where the members before it run.
            for at in 1..below.len() {
                let earlier = below[at - 1].may_run.clone();
                below[at].may_run.retain(|node| earlier.contains(node));
            }
        }
        let is_direct = |it: &&Resource| it.parent.as_ref() == Some(&resource.id);
        let members: Vec<&Resource> = below.iter().filter(is_direct).collect();
        if r.variant == Variant::Primitive {
            resource.agent = Some(self.view.agent_text(first));
            let shown = |(name, value): (String, String)| {
                let value = self.secrets.shown(&name, &value);
                (name, value)
            };
            resource.parameters = self.view.parameters(first).into_iter().map(shown).collect();
            self.fill_state(&mut resource, copies);
            resource.answers = self.answers(&resource);
        } else if members.is_empty() {
            // A bundle without a primitive has the state of its containers.
            let containers: Vec<RscIx> = r.bundle.replicas.iter().map(|it| it.container).collect();
            self.fill_state(&mut resource, &containers);
        } else {
            summarize(&mut resource, &members);
        }
        all.push(resource);
        all.append(&mut below);
    }

    /// Without a recurring monitor, a check that has passed once says nothing about now.
    fn answers(&self, resource: &Resource) -> Option<bool> {
        if !resource.is_health_check() || !resource.managed {
            return None;
        }
        let is_monitor = |(node, id, entry): (&str, &str, &Element)| {
            id == resource.id
                && Entry(entry).interval_ms() > 0
                && Entry(entry).code() == Some(Code::Ok)
                && resource.instances.iter().any(|it| it.node == node)
        };
        match resource.state {
            ResourceState::Running => history(&self.view.cib).any(is_monitor).then_some(true),
            _ => Some(false),
        }
    }

    /// The instances of each direct member.
    fn members(&self, copies: &[RscIx]) -> Vec<Vec<RscIx>> {
        let sched = &self.view.sched;
        let mut members: Vec<Vec<RscIx>> = Vec::new();
        let mut position: HashMap<&str, usize> = HashMap::new();
        for r in copies.iter().map(|copy| &sched.rscs[*copy]) {
            let children: Vec<RscIx> = match r.variant {
                Variant::Bundle => r.bundle.replicas.iter().filter_map(|it| it.child).collect(),
                _ => r.children.to_vec(),
            };
            for child in children {
                let at = *position.entry(configured_id(sched, child)).or_insert(members.len());
                match members.get_mut(at) {
                    Some(member) => member.push(child),
                    None => members.push(vec![child]),
                }
            }
        }
        members
    }

    /// Fills in the state of a resource from its primitive instances.
    fn fill_state(&self, resource: &mut Resource, copies: &[RscIx]) {
        let sched = &self.view.sched;
        let mut ids: Vec<&str> = copies.iter().map(|copy| configured_id(sched, *copy)).collect();
        ids.dedup();
        for id in ids {
            resource.next.extend(self.next.get(id).into_iter().flatten().cloned());
            resource.failures.extend(self.failures.get(id).into_iter().flatten().cloned());
        }
        for copy in copies {
            let nodes = sched.rscs[*copy].active.iter();
            resource.instances.extend(nodes.map(|node| self.instance(*copy, *node)));
        }
        resource.instances.sort_by(|a, b| a.node.cmp(&b.node));
        if resource.promotable {
            // The scheduler's role is `Started` until a monitor has reported another.
            let current = resource.instances.iter_mut().map(|it| &mut it.role);
            let roles = current.chain(resource.next.iter_mut().map(|it| &mut it.role));
            for role in roles.filter(|role| **role == ResourceRole::Started) {
                *role = ResourceRole::Unpromoted;
            }
        }
        // The scheduler may renumber the instances of a clone, which changes nothing on the node.
        resource.next.retain(|to| {
            !resource.instances.iter().any(|it| {
                it.state == ResourceState::Running && (&it.node, it.role) == (&to.node, to.role)
            })
        });
        resource.may_run = self.may_run(copies, &resource.instances);
        let has_failed = resource.wanted != ResourceRole::Stopped && !resource.failures.is_empty();
        resource.state = match combined(resource.instances.iter().map(|it| it.state)) {
            ResourceState::Stopped if !resource.next.is_empty() => ResourceState::Starting,
            ResourceState::Stopped if has_failed => ResourceState::Failed,
            ResourceState::Running if has_lost_instance(resource, copies.len()) => {
                ResourceState::Degraded
            }
            state => state,
        };
    }

    fn instance(&self, rsc: RscIx, node: NodeIx) -> Instance {
        let sched = &self.view.sched;
        let (r, n) = (&sched.rscs[rsc], &sched.nodes[node]);
        let state = match r.pending_action.as_deref().filter(|_| r.pending_node == Some(node)) {
            _ if !n.online => ResourceState::Unknown,
            _ if r.failed && !r.ignore_failure => ResourceState::Failed,
            Some("start" | "migrate_from") => ResourceState::Starting,
            Some("stop") => ResourceState::Stopping,
            _ => ResourceState::Running,
        };
        let since = self.since.get(&(n.name.as_str(), configured_id(sched, rsc)));
        Instance {
            node: n.name.to_string(),
            role: role_of(r.orig_role.max(Role::Started)),
            state,
            since: since.map(|at| Time::from_s(*at)),
        }
    }

    fn may_run(&self, copies: &[RscIx], instances: &[Instance]) -> Vec<String> {
        let sched = &self.view.sched;
        // A failure bans the whole clone from a node, not only one instance.
        let whole = copies.first().map(|first| match copies.len() {
            1 => *first,
            _ => sched.top_below_bundle(*first),
        });
        let planned = self.plan.cluster();
        let whole = whole.and_then(|rsc| planned.find_resource(&sched.rscs[rsc].id));
        let eligible = whole.map_or(&[][..], |rsc| self.plan.eligible_nodes(rsc));
        let is_possible = |node: &NodeIx| {
            let n = &planned.nodes[*node];
            let is_usable = n.online && !n.unclean && !n.standby && !n.shutdown;
            let runs = |it: &Instance| it.node == n.name && it.state == ResourceState::Running;
            is_usable && (eligible.contains(node) || instances.iter().any(runs))
        };
        let nodes = planned.node_order.iter().copied().filter(is_possible);
        nodes.map(|node| planned.nodes[node].name.to_string()).collect()
    }
}

/// Whether a clone has fewer instances because one failed.
fn has_lost_instance(resource: &Resource, copies: usize) -> bool {
    let is_lost = |failure: &Failure| !resource.instances.iter().any(|it| it.node == failure.node);
    resource.instances.len() < copies && resource.failures.iter().any(is_lost)
}

/// The state of a resource whose parts are in these states.
fn combined(states: impl Iterator<Item = ResourceState> + Clone) -> ResourceState {
    use ResourceState::{Degraded, Failed, Running, Starting, Stopped, Stopping, Unknown};
    let has = |wanted: ResourceState| states.clone().any(|state| state == wanted);
    if has(Degraded) || has(Running) && (has(Failed) || has(Unknown)) {
        return Degraded;
    }
    match [Failed, Unknown, Starting, Stopping].into_iter().find(|state| has(*state)) {
        Some(state) => state,
        None if has(Running) && has(Stopped) => Degraded,
        None if has(Running) => Running,
        None => Stopped,
    }
}

/// Fills in the state of a group, clone or bundle from its direct members.
fn summarize(resource: &mut Resource, members: &[&Resource]) {
    resource.members = members.iter().map(|member| member.id.clone()).collect();
    resource.state = combined(members.iter().map(|member| member.state));
    // The check's last result is outdated if another member has failed since.
    let answers = members.iter().filter_map(|member| member.answers).min();
    resource.answers = answers.filter(|it| !it || resource.state == ResourceState::Running);
    resource.failures = members.iter().flat_map(|member| member.failures.clone()).collect();
    resource.next = members.iter().flat_map(|member| member.next.clone()).collect();
    resource.next.sort();
    resource.next.dedup();
    let on = |node: &String, member: &Resource| member.may_run.contains(node);
    resource.may_run = members.first().map(|first| first.may_run.clone()).unwrap_or_default();
    resource.may_run.retain(|node| members.iter().all(|member| on(node, member)));
    if let ([only], false) = (members, resource.kind == ResourceKind::Group) {
        resource.agent.clone_from(&only.agent);
        resource.parameters.clone_from(&only.parameters);
        resource.instances.clone_from(&only.instances);
        resource.fence_device = only.fence_device;
        return;
    }
    let mut by_node: BTreeMap<&str, Vec<&Instance>> = BTreeMap::new();
    for instance in members.iter().flat_map(|member| &member.instances) {
        by_node.entry(&instance.node).or_default().push(instance);
    }
    let merged = by_node.into_iter().map(|(node, parts)| Instance {
        node: node.to_owned(),
        role: parts.first().map_or(ResourceRole::Started, |part| part.role),
        state: combined(parts.iter().map(|part| part.state)),
        since: parts.iter().filter_map(|part| part.since).max(),
    });
    resource.instances = merged.collect();
}

fn next_locations(plan: &Plan) -> HashMap<&str, Vec<Location>> {
    let mut next: HashMap<&str, Vec<Location>> = HashMap::new();
    for item in &plan.changes {
        let Item::Rsc(change) = item else { continue };
        let role = Role::parse(change.roles.1).map_or(ResourceRole::Started, role_of);
        if let (Some(node), false) = (&change.to, change.blocked || role == ResourceRole::Stopped) {
            let location = Location { node: node.clone(), role };
            next.entry(base_id(&change.rsc)).or_default().push(location);
        }
    }
    next
}

fn failures(view: &View, secrets: &Secrets) -> HashMap<String, Vec<Failure>> {
    let sched = &view.sched;
    let mut all: HashMap<String, Vec<Failure>> = HashMap::new();
    for failure in view.failures_and_causes() {
        let id = base_id(&failure.rsc);
        let shared = || sched.rscs.ids().find(|rsc| configured_id(sched, *rsc) == id);
        let Some(rsc) = sched.find_resource(&failure.rsc).or_else(shared) else { continue };
        let node = sched.node_by_name(&failure.node);
        let count = node.map_or(0, |node| sched.failcount(rsc, node, false).0);
        let limit = sched.rscs[rsc].ban_after_failures;
        all.entry(id.to_owned()).or_default().push(Failure {
            resource: id.to_owned(),
            task: task_name(&failure.task, failure.interval_ms),
            at: failure.last_rc_change.map(Time::from_s),
            code: failure.rc,
            name: result_name(view, failure.status, failure.rc),
            says: Some(secrets.redact(&failure.reason)).filter(|says| !says.is_empty()),
            node: failure.node,
            count,
            limit,
            is_final: limit > 0 && count >= limit,
        });
    }
    all
}

fn task_name(task: &str, interval_ms: i64) -> String {
    if task == "monitor" && interval_ms == 0 { "probe" } else { task }.to_owned()
}

/// The text for the agent's exit code `rc` if the execution `status` is 0 (done). Otherwise the
/// text for that status, such as a timeout.
fn result_name(view: &View, status: i32, rc: i32) -> String {
    match status {
        0 => base::exit::agent_status_text(rc),
        _ => view.wording().status(status),
    }
    .to_lowercase()
}

/// Each history entry of a CIB, with its node's name and its resource's configured id.
pub fn history(cib: &Element) -> impl Iterator<Item = (&str, &str, &Element)> {
    cib.child("status").into_iter().flat_map(Element::children).flat_map(|state| {
        let node = state.get("uname").unwrap_or_default();
        let resources = state.at(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::children);
        resources.flat_map(move |resource| {
            let id = base_id(resource.id().unwrap_or_default());
            resource.children().map(move |entry| (node, id, entry))
        })
    })
}

/// The time of the last start, promotion, demotion or migration, by node name and configured id.
fn role_changes(view: &View) -> HashMap<(&str, &str), i64> {
    let mut since = HashMap::new();
    for (node, id, entry) in history(&view.cib) {
        if matches!(
            Entry(entry).task(),
            Task::Start | Task::Promote | Task::Demote | Task::MigrateFrom
        ) && let Some(at) = Entry(entry).changed().filter(|at| *at > 0)
        {
            since.entry((node, id)).and_modify(|it| *it = at.max(*it)).or_insert(at);
        }
    }
    since
}

/// The recorded operations of these primitives, newest first. Probes that found the resource
/// stopped are omitted.
pub fn operations(view: &View, ids: &[&str], secrets: &Secrets) -> Vec<Operation> {
    let is_failure = |node: &str, entry: &Element| {
        let is_same = |other: &Element| other.get("call-id") == entry.get("call-id");
        view.sched.failed_ops.iter().any(|failed| failed.node == node && is_same(&failed.xml))
    };
    // Each operation with its call id, for sorting. A pending one has none and counts as the
    // highest.
    let mut all: Vec<(i64, Operation)> = Vec::new();
    for (node, id, entry) in history(&view.cib).filter(|(_, id, _)| ids.contains(id)) {
        let entry = Entry(entry);
        let interval_ms = i64::from(entry.interval_ms());
        let (code, status) = (entry.code().unwrap_or(Code::Ok), entry.status_number().unwrap_or(0));
        let operation = Operation {
            resource: id.to_owned(),
            node: node.to_owned(),
            task: task_name(entry.task_name().unwrap_or_default(), interval_ms),
            interval_s: interval_ms as f64 / 1000.0,
            at: entry.changed().filter(|at| *at > 0).map(Time::from_s),
            took_s: entry.exec_ms().filter(|_| status >= 0).map(|ms| ms as f64 / 1000.0),
            code: code.number(),
            name: result_name(view, status, code.number()),
            failed: is_failure(node, entry.0),
            says: entry.reason().map(|it| secrets.redact(it)),
        };
        if !entry.is_probe() || code != Code::NotRunning {
            all.push((entry.call().filter(|it| *it >= 0).unwrap_or(i64::MAX), operation));
        }
    }
    all.sort_by(|(a_call, a), (b_call, b)| (b.at, &b.node, b_call).cmp(&(a.at, &a.node, a_call)));
    // A failed operation is recorded twice.
    all.dedup();
    all.into_iter().map(|(_, operation)| operation).collect()
}
