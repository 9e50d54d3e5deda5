//! Applies hypothetical events to a CIB, then simulates transitions until the cluster is stable.
//!
//! XML trees are copy-on-write, so trying many scenarios from one state costs little more than
//! planning them. The scheduler knows neither votes nor what a fence device can do, so commands
//! use this through `forecast`.

use std::collections::BTreeMap;
use std::sync::Arc;

use ecow::EcoString;
use xml::Element;

use crate::ids::RscIx;
use crate::model::{Node, NodeKind, Role, Variant};
use crate::simulate::{
    History, Injections, OpSpec, Step, execute_with_fencing, inject, set_agent_attributes,
};
use crate::status_text::Line;
use crate::{Cluster, ClusterState, Input, Plan, PlanOptions, schedule, status};

/// A cluster that has not settled after this many transitions is considered unstable.
const ROUNDS_MAX: usize = 8;

/// The events to simulate.
#[derive(Clone, Debug, Default)]
pub struct Events {
    /// Nodes that leave cleanly.
    pub node_down: Vec<String>,
    /// Nodes that fail.
    pub node_fail: Vec<String>,
    /// Nodes that are put into standby.
    pub standby: Vec<String>,
    /// Nodes that rejoin and leave standby.
    pub online: Vec<String>,
    /// Resources that fail, on the node given or where they run.
    pub resource_fail: Vec<(String, Option<String>)>,
    /// Nodes that stop the cluster after it has reacted to the other events. Only their votes count.
    pub leaving: Vec<String>,
    pub witness_fails: bool,
    /// Operations that fail when they are executed.
    pub op_fail: Vec<OpSpec>,
    /// Overrides whether the partition has quorum.
    pub quorum: Option<bool>,
    pub ticket_grant: Vec<String>,
    pub ticket_revoke: Vec<String>,
    /// A CIB whose configuration replaces the current one.
    pub configuration: Option<Arc<Element>>,
}

/// Why an event cannot be simulated.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum EventError {
    #[error("there is no node `{0}` in the CIB; `crm status` lists the nodes")]
    NoNode(String),
    #[error("there is no resource `{0}` in the CIB; `crm resource status` lists the resources")]
    NoResource(String),
    /// A resource that does not run cannot fail.
    #[error("resource `{0}` does not run, so it cannot fail (name a node: {0}@NODE)")]
    NotRunning(String),
    /// Only primitives can fail.
    #[error(
        "cannot simulate a failure of `{0}`: it is a group, a bundle, a cloned group, or a clone \
         with no running instance to fail; name one of its primitives as PRIMITIVE@NODE"
    )]
    Collective(String),
}

/// The nodes on which a resource runs, with its role on each.
pub type Locations = Vec<(EcoString, Role)>;

/// The locations of all primitives, by *unit*: the id of a primitive without an instance number.
/// All instances of a cloned primitive thus share one entry. The second map has the bundles without
/// a primitive, whose containers are units of their own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Placement(pub BTreeMap<EcoString, Locations>, pub(crate) BTreeMap<EcoString, Locations>);

/// A difference between two placements.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    pub resource: EcoString,
    /// `starts`, `stops`, `moves`, `promotes`, `demotes` or `changes` (a clone's nodes).
    pub what: &'static str,
    pub from: Locations,
    pub to: Locations,
}

/// An executed operation other than a monitor or notification.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ExecutedAction {
    pub node: EcoString,
    /// `start`, `stop`, `promote`, `demote`, `migrate_to`, `migrate_from`.
    pub task: EcoString,
    /// The resource id, including any instance number.
    pub resource: EcoString,
}

/// A node that nothing can fence. The scheduler only knows whether any fence device exists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unfenceable {
    pub node: String,
    pub why: String,
}

impl std::fmt::Display for Unfenceable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Nothing can fence {}: {}.", self.node, self.why)
    }
}

/// The final result of a simulation.
pub struct Settled {
    pub cib: Arc<Element>,
    pub state: ClusterState,
    /// The summary of each transition.
    pub transitions: Vec<Vec<Line>>,
    /// Nodes that were fenced, in order. Unfencing is not included.
    pub fenced: Vec<EcoString>,
    /// Nodes that had to be fenced, but could not be.
    pub not_fenced: Vec<Unfenceable>,
    /// The number of operations executed.
    pub operations: usize,
    /// The operations that changed a resource's state, in order.
    pub executed: Vec<ExecutedAction>,
    /// Resources that were restarted where they are: stopped and started on the same node.
    pub restarted: Vec<EcoString>,
    /// False if a transition could not be completed or the cluster never settled.
    pub stable: bool,
    input: Input,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct SettleOptions<'a> {
    pub input: Input,
    /// Operations that fail when they are executed.
    pub op_fail: &'a [OpSpec],
    /// Stop once the placement matches the plan, without planning again to confirm it.
    pub stop_when_placed: bool,
}

/// Plans and simulates transitions until nothing is left to do.
pub fn settle(cib: &Arc<Element>, settings: SettleOptions<'_>) -> Settled {
    settle_with_fencing(cib, settings, &|_| None)
}

/// Like [`settle`], but the fencing of a node fails if `unfenceable` returns a reason.
pub fn settle_with_fencing(
    cib: &Arc<Element>,
    settings: SettleOptions<'_>,
    unfenceable: &dyn Fn(&str) -> Option<Unfenceable>,
) -> Settled {
    let mut cib = cib.clone();
    let mut settled = Settled {
        cib: cib.clone(),
        state: ClusterState::default(),
        transitions: Vec::new(),
        fenced: Vec::new(),
        not_fenced: Vec::new(),
        operations: 0,
        executed: Vec::new(),
        restarted: Vec::new(),
        stable: false,
        input: settings.input,
    };
    let options = PlanOptions { input: settings.input, ..PlanOptions::default() };
    // The result of the latest transition.
    let mut before: Option<(Placement, ClusterState)> = None;
    for _ in 0..ROUNDS_MAX {
        let plan = schedule(&cib, options);
        let can_fence = &mut |node: &str| {
            let Some(found) = unfenceable(node) else { return true };
            if !settled.not_fenced.contains(&found) {
                settled.not_fenced.push(found);
            }
            false
        };
        let done = execute_with_fencing(
            &mut cib,
            &plan,
            settings.op_fail,
            settings.input.now,
            History::Replaced,
            can_fence,
        );
        if settled.not_fenced.is_empty()
            && done.steps.iter().all(|step| matches!(step, Step::Pseudo { .. }))
        {
            // Pseudo actions change nothing.
            settled.stable = !done.invalid;
            break;
        }
        settled.record_steps(&done.steps);
        mark_fenced_remote_nodes(&mut cib, plan.cluster(), &done.steps);
        let visible = !plan.summary.is_empty();
        let is_last = !set_agent_attributes(&mut cib, plan.cluster(), &done.steps);
        let wanted =
            (settings.stop_when_placed && is_last).then(|| planned_placement(&plan)).flatten();
        settled.transitions.push(plan.summary);
        if done.invalid {
            before = Some((Placement::default(), status(&cib, settings.input)));
            break;
        }
        let after = status(&cib, settings.input);
        let placement = after.placement();
        let fulfilled = wanted.is_some_and(|wanted| wanted.0 == placement.0);
        // Stop after a transition that has an empty summary and leaves the placement unchanged.
        // Actions whose results the simulation does not record would be repeated indefinitely.
        let is_unchanged = !visible && before.as_ref().is_some_and(|(was, _)| *was == placement);
        before = Some((placement, after));
        if fulfilled || is_unchanged {
            settled.stable = true;
            break;
        }
    }
    // Reuse the last unpacked state, since only pseudo actions can have run after it.
    settled.state = before.map_or_else(|| status(&cib, settings.input), |(_, state)| state);
    settled.cib = cib;
    settled
}

/// The controller records when it has fenced a remote node, but `crm_simulate` does not. Without
/// that record, a connection with `reconnect_interval` has its node fenced in every transition.
fn mark_fenced_remote_nodes(cib: &mut Arc<Element>, cluster: &Cluster, steps: &[Step]) {
    for step in steps {
        let Step::Fence { node, op } = step else { continue };
        if op == "on" || !cluster.node_by_name(node).is_some_and(|it| cluster.is_remote_node(it)) {
            continue;
        }
        let is_target = |state: &&mut Element| state.get("uname") == Some(node);
        let states = Arc::make_mut(cib).child_or_new("status");
        if let Some(state) = states.children_mut().find(is_target) {
            state.set("node_fenced", cluster.now.max(1).to_string());
        }
    }
}

/// The placement after which another transition would be empty. `None` if an unclean node is
/// online.
fn planned_placement(plan: &Plan) -> Option<Placement> {
    let cluster = plan.cluster();
    let mut wanted = Placement::default();
    for rsc in cluster.primitives() {
        let places = wanted.0.entry(cluster.unit(rsc)).or_default();
        let is_managed = cluster.rscs[rsc].managed;
        let node = if is_managed { plan.assigned_node(rsc) } else { cluster.current_node(rsc) };
        if let Some(node) = node
            && plan.next_role(rsc) > Role::Stopped
        {
            places.push((cluster.nodes[node].name.clone(), normalize_role(plan.next_role(rsc))));
        }
    }
    cluster.nodes.iter().all(|node| !node.unclean || !node.online).then(|| wanted.sorted())
}

impl Settled {
    fn record_steps(&mut self, steps: &[Step]) {
        let mut stopped: Vec<(&EcoString, &EcoString)> = Vec::new();
        for step in steps {
            match step {
                Step::Fence { node, op } if op != "on" => self.fenced.push(node.clone()),
                Step::Resource { rsc, task, node, .. } => {
                    self.operations += 1;
                    if !matches!(task.as_str(), "monitor" | "notify" | "delete" | "meta-data") {
                        self.executed.push(ExecutedAction {
                            node: node.clone(),
                            task: task.clone(),
                            resource: rsc.clone(),
                        });
                    }
                    match task.as_str() {
                        "stop" => stopped.push((rsc, node)),
                        "start"
                            if stopped.contains(&(rsc, node)) && !self.restarted.contains(rsc) =>
                        {
                            self.restarted.push(rsc.clone());
                        }
                        _ => {}
                    }
                }
                _ => {}
            }
        }
    }

    pub fn placement(&self) -> Placement {
        self.state.placement()
    }

    /// Explains in one sentence each why these resources do not run in the final state.
    pub fn reasons(&self, units: &[EcoString]) -> BTreeMap<EcoString, String> {
        let input =
            Input { now: self.state.now, local_offset: self.state.local_offset, ..self.input };
        crate::not_running::reasons(&self.cib, input, units)
    }
}

/// Treats `Unpromoted` and `Unknown` as `Started`, for comparing placements.
pub(crate) fn normalize_role(role: Role) -> Role {
    if role == Role::Unpromoted || role == Role::Unknown { Role::Started } else { role }
}

impl Placement {
    pub(crate) fn sorted(mut self) -> Placement {
        self.0.values_mut().chain(self.1.values_mut()).for_each(|places| places.sort());
        self
    }

    /// Where a unit runs, or a bundle without a primitive.
    pub fn of(&self, unit: &str) -> &[(EcoString, Role)] {
        self.0.get(unit).or_else(|| self.1.get(unit)).map_or(&[], Vec::as_slice)
    }

    pub fn is_promoted(&self, unit: &str) -> bool {
        self.of(unit).iter().any(|(_, role)| *role == Role::Promoted)
    }

    /// Removes everything that runs on the node.
    pub fn clear_node(&mut self, node: &str) {
        let all = self.0.values_mut().chain(self.1.values_mut());
        all.for_each(|places| places.retain(|(at, _)| at != node));
    }

    /// The differences from this placement to `after`.
    pub fn changes(&self, after: &Placement) -> Vec<Change> {
        let mut units: Vec<&EcoString> = self.0.keys().chain(after.0.keys()).collect();
        units.sort();
        units.dedup();
        let mut changes = Vec::new();
        for unit in units {
            let (from, to) = (self.of(unit), after.of(unit));
            if from == to {
                continue;
            }
            let nodes = |places: &[(EcoString, Role)]| -> Vec<EcoString> {
                places.iter().map(|(node, _)| node.clone()).collect()
            };
            let promoted = |places: &[(EcoString, Role)]| {
                places.iter().filter(|(_, role)| *role == Role::Promoted).count()
            };
            let what = match (from, to) {
                ([], _) => "starts",
                (_, []) => "stops",
                _ if nodes(from) == nodes(to) && promoted(to) > promoted(from) => "promotes",
                _ if nodes(from) == nodes(to) && promoted(to) < promoted(from) => "demotes",
                ([_], [_]) => "moves",
                _ => "changes",
            };
            changes.push(Change {
                resource: unit.clone(),
                what,
                from: from.to_vec(),
                to: to.to_vec(),
            });
        }
        changes
    }
}

/// Applies events to `cib`, whose unpacked form is `state`, and returns a description of each.
///
/// # Errors
/// Fails if an event names an unknown node, or a resource that is unknown or cannot fail.
pub fn apply(
    cib: &mut Arc<Element>,
    events: &Events,
    state: &Cluster,
    now: i64,
) -> Result<Vec<String>, EventError> {
    let name_of = |word: &String| -> Result<EcoString, EventError> {
        let node = state.find_node(Some(word), Some(word));
        node.map(|node| state.nodes[node].name.clone())
            .ok_or_else(|| EventError::NoNode(word.clone()))
    };
    let names = |words: &[String]| words.iter().map(name_of).collect::<Result<Vec<_>, _>>();
    let mut descriptions = Vec::new();
    let mut op_inject = Vec::new();
    for (word, node) in &events.resource_fail {
        let node = node.as_ref().map(name_of).transpose()?;
        op_inject.push(failure_of(state, word, node)?);
    }
    // A remote node fails through its connection, a guest node through its machine or container.
    let asked = op_inject.len();
    let mut unreachable = Vec::new();
    for node in events.node_fail.iter().filter_map(|word| state.find_node(Some(word), Some(word))) {
        let (name, launcher) = (&state.nodes[node].name, state.guest_launcher(node));
        if state.is_remote_kind(node) && state.nodes[node].online {
            op_inject.push(failure_of(
                state,
                launcher.map_or(name, |it| &state.rscs[it].id),
                None,
            )?);
            unreachable.extend(launcher.is_none().then_some(name));
        }
    }
    let implied = op_inject[asked..].to_vec();
    let injections = Injections {
        quorum: events.quorum.map(|quorum| if quorum { "true" } else { "false" }.into()),
        node_up: names(&events.online)?,
        node_down: names(&events.node_down)?,
        node_fail: names(&events.node_fail)?,
        ticket_grant: events.ticket_grant.iter().map(Into::into).collect(),
        ticket_revoke: events.ticket_revoke.iter().map(Into::into).collect(),
        op_inject,
        ..Injections::default()
    };
    if let Some(configuration) = &events.configuration {
        let status = cib.child("status").cloned();
        let mut changed = (**configuration).clone();
        for name in ["have-quorum", "dc-uuid", "execution-date"] {
            if let Some(value) = cib.get(name).map(EcoString::from) {
                changed.set(name, value);
            }
        }
        changed.retain_children(|child| child.name() != "status");
        changed.push(status.unwrap_or_else(|| Element::new("status")));
        *cib = Arc::new(changed);
        descriptions.push("the configuration is replaced".to_owned());
    }
    for word in &events.standby {
        let name = name_of(word)?;
        set_standby(cib, state, &name, "on");
        descriptions.push(format!("{name} goes into standby"));
    }
    for word in &events.online {
        set_standby(cib, state, &name_of(word)?, "off");
    }
    let steps = inject(cib, &injections, state, now);
    replace_absent_dc(cib, state, &[injections.node_fail, injections.node_down].concat());
    let is_asked = |step: &&Step| !matches!(step, Step::Spec(text) if implied.contains(text));
    descriptions.extend(steps.iter().filter(is_asked).filter_map(event_text));
    unreachable.into_iter().for_each(|name| disable(cib, name));
    Ok(descriptions)
}

/// If the DC is among the `absent` nodes, makes the first remaining node the DC.
fn replace_absent_dc(cib: &mut Arc<Element>, state: &Cluster, absent: &[EcoString]) {
    let is_dc_absent = state.dc.is_some_and(|dc| absent.contains(&state.nodes[dc].name));
    let mut nodes = state.node_order.iter().map(|it| &state.nodes[*it]);
    let remains = |it: &&Node| {
        it.kind == NodeKind::Cluster && it.online && !it.unclean && !absent.contains(&it.name)
    };
    if let Some(next) = nodes.find(remains).filter(|_| is_dc_absent) {
        Arc::make_mut(cib).set("dc-uuid", next.id.clone());
    }
}

/// Keeps the connection to a failed remote node from starting again.
fn disable(cib: &mut Arc<Element>, id: &str) {
    let resources = Arc::make_mut(cib).child_or_new("configuration").child_or_new("resources");
    resources.for_each_mut(&mut |element| {
        if element.name() == "primitive" && element.id() == Some(id) {
            let role = Element::new("nvpair").with("name", "target-role").with("value", "Stopped");
            let set = Element::new("meta_attributes").with("id", format!("{id}-is-down"));
            element.push(
                set.with("score", "INFINITY").with_child(role.with("id", format!("{id}-down"))),
            );
        }
    });
}

/// A short description of an event.
fn event_text(step: &Step) -> Option<String> {
    Some(match step {
        Step::Quorum(value) if value == "true" => "the partition has quorum".into(),
        Step::Quorum(_) => "the partition loses quorum".into(),
        Step::Node { node, action: "Online" } => format!("{node} comes back"),
        Step::Node { node, action: "Offline" } => format!("{node} leaves cleanly"),
        Step::Node { node, .. } => format!("{node} fails"),
        Step::Ticket { ticket, action: "Granting" } => format!("ticket {ticket} is granted"),
        Step::Ticket { ticket, .. } => format!("ticket {ticket} is revoked"),
        Step::Spec(text) => match OpSpec::parse(text) {
            Ok(spec) => format!("{} fails on {}", spec.rsc, spec.node),
            Err(_) => text.to_string(),
        },
        Step::Attribute { .. } => return None,
        other => other.text(),
    })
}

/// Sets a node's permanent `standby` attribute and removes the transient one.
pub(crate) fn set_standby(cib: &mut Arc<Element>, state: &Cluster, name: &str, value: &str) {
    let Some(node) = state.node_by_name(name) else { return };
    let id = state.nodes[node].id.clone();
    let document = Arc::make_mut(cib);
    let of_node = |element: &Element| element.id() == Some(id.as_str());
    let states = document.child_or_new("status");
    for state in states.children_mut().filter(|state| of_node(state)) {
        for attributes in state.children_mut().filter(|c| c.name() == "transient_attributes") {
            for set in attributes.children_mut() {
                set.retain_children(|pair| pair.get("name") != Some("standby"));
            }
        }
    }
    let nodes = document.child_or_new("configuration").child_or_new("nodes");
    if !nodes.children().any(of_node) {
        nodes.push(Element::new("node").with("id", id.clone()).with("uname", name));
    }
    let Some(node) = nodes.children_mut().find(|node| of_node(node)) else { return };
    let set = node.child_or_new("instance_attributes");
    if set.id().is_none() {
        set.set("id", format!("nodes-{id}"));
    }
    for pair in set.children_mut() {
        if pair.get("name") == Some("standby") {
            pair.set("value", value);
            return;
        }
    }
    let pair = Element::new("nvpair")
        .with("id", format!("nodes-{id}-standby"))
        .with("name", "standby")
        .with("value", value);
    set.push(pair);
}

/// Builds the [`OpSpec`] text for a monitor that finds the resource stopped.
fn failure_of(
    state: &Cluster,
    word: &str,
    node: Option<EcoString>,
) -> Result<EcoString, EventError> {
    let rsc = state
        .find_resource(word)
        .or_else(|| state.constraint_rsc(word))
        .or_else(|| state.rscs.ids().find(|rsc| state.rscs[*rsc].xml.id() == Some(word)))
        .ok_or_else(|| EventError::NoResource(word.to_owned()))?;
    let on_node = |rsc: RscIx| match &node {
        Some(name) => state.rscs[rsc].active.iter().any(|n| state.nodes[*n].name == *name),
        None => !state.rscs[rsc].active.is_empty(),
    };
    // For a clone, use the instance that runs on the node.
    let instances: Vec<RscIx> = state
        .primitives()
        .filter(|instance| {
            *instance == rsc || state.rscs[*instance].xml.id() == state.rscs[rsc].xml.id()
        })
        .collect();
    let rsc = match state.rscs[rsc].variant {
        Variant::Primitive if on_node(rsc) => rsc,
        Variant::Primitive => {
            instances.into_iter().find(|instance| on_node(*instance)).unwrap_or(rsc)
        }
        Variant::Clone => {
            let leaves = state.leaves(rsc);
            let same = leaves.windows(2).all(|pair| state.unit(pair[0]) == state.unit(pair[1]));
            let found = leaves.into_iter().find(|leaf| on_node(*leaf));
            found.filter(|_| same).ok_or_else(|| EventError::Collective(word.to_owned()))?
        }
        _ => return Err(EventError::Collective(word.to_owned())),
    };
    let place = match (&node, state.current_node(rsc)) {
        (Some(name), _) => name.clone(),
        (None, Some(current)) => state.nodes[current].name.clone(),
        (None, None) => return Err(EventError::NotRunning(word.to_owned())),
    };
    let role = state.rscs[rsc].orig_role;
    let interval = state
        .ops(rsc)
        .iter()
        .filter(|op| op.get("name") == Some("monitor"))
        .filter(|op| match op.get("role").and_then(Role::parse) {
            Some(wanted) => normalize_role(wanted) == normalize_role(role),
            None => role != Role::Promoted,
        })
        .map(|op| crate::text::parse_interval(op.get("interval")))
        .find(|interval| *interval > 0)
        .unwrap_or(UNCONFIGURED_MONITOR_MS);
    let name = state.history_name(rsc);
    let name = if state.rscs[rsc].unique { name } else { crate::text::base_id(name) };
    Ok(ecow::eco_format!("{name}_monitor_{interval}@{place}={NOT_RUNNING}"))
}

/// The monitor interval to assume if the resource has no monitor.
const UNCONFIGURED_MONITOR_MS: u32 = 10_000;

/// OCF's "not running".
const NOT_RUNNING: i32 = 7;
