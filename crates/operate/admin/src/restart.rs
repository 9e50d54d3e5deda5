//! Restarts a resource and the resources that depend on it, and no others.
//!
//! The affected resources are determined on a copy of the CIB before anything is changed.
//! Source: `spec/cli-pacemaker.md` §8.2.

use std::collections::{BTreeMap, BTreeSet};
use std::iter;
use std::ops::ControlFlow::{Break, Continue};
use std::time::Instant;

use ecow::EcoString;
use scheduler::PlanOptions;
use scheduler::ids::RscIx;
use scheduler::model::Variant;
use scheduler::summary::Item;
use scheduler::whatif::{self, Placement, SettleOptions};
use status::{View, clock};
use xml::Element;

use crate::cluster::Cluster;
use crate::error::AdminError;
use crate::idle::Idle;
use crate::moves;
use crate::params::{self, Kind, Parameter};
use crate::progress::{OnProgress, Progress};
use crate::wait_idle::{self, IdleWatcher};

/// Give up on pending actions after the DC was idle for this time.
const REACTION_TIME: std::time::Duration = std::time::Duration::from_secs(10);

pub struct Restart<'a> {
    pub resource: &'a str,
    /// Restart only on this node.
    pub node: Option<&'a str>,
    pub deadline: Instant,
    /// Polled while waiting. If it returns `true`, the restart is abandoned.
    pub is_interrupted: &'a dyn Fn() -> bool,
}

/// Restarts a resource, or its instances on one node.
///
/// # Errors
/// It is not running there, the cluster would not stop it, or a resource failed to stop or start.
/// The temporary target role or ban is reverted even on error.
pub fn restart(
    cluster: &mut Cluster,
    request: &Restart<'_>,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let plan = Plan::of(cluster, request)?;
    let Plan { temporary_stop, while_stopped, stops, .. } = &plan;
    let names: Vec<String> = stops.iter().map(|(rsc_id, _)| rsc_id.to_string()).collect();
    let begun = temporary_stop.begin(cluster, on_progress);
    let stopped = begun.and_then(|()| {
        on_progress(Progress::Stopping { resources: names.clone() });
        let is_pending =
            |now: &InstanceCounts, place: &ResourceOnNode| now.at(place) > while_stopped.at(place);
        wait(cluster, request, stops, is_pending, AdminError::StillRunning)
    });
    temporary_stop.end(cluster, on_progress)?;
    stopped?;
    on_progress(Progress::Starting { resources: names });
    plan.await_start(cluster, request)
}

/// The resources that a restart would stop and start, each with its node. Changes nothing.
///
/// # Errors
/// The resource is not running, or the cluster would not stop it.
pub fn affected(cluster: &Cluster, resource: &str) -> Result<Vec<(String, String)>, AdminError> {
    let request =
        Restart { resource, node: None, deadline: Instant::now(), is_interrupted: &|| false };
    let stops = Plan::of(cluster, &request)?.stops;
    Ok(stops.iter().map(|(rsc_id, node)| (rsc_id.to_string(), node.to_string())).collect())
}

/// The CIB with the temporary change by which a restart stops the resource.
///
/// # Errors
/// The resource is not running.
pub fn while_stopped(cib: &Element, resource: &str) -> Result<Element, AdminError> {
    // A CIB from which ACLs have removed parts would not validate.
    let upgraded = Element::clone(&scheduler::upgrade::upgrade(&cib.clone().into()));
    let mut copy = Cluster::of_document(upgraded.with("validate-with", "none").into(), "plan")?;
    let request =
        Restart { resource, node: None, deadline: Instant::now(), is_interrupted: &|| false };
    TemporaryStop::for_restart(&copy, &request)?.0.begin(&mut copy, &mut |_| {})?;
    copy.refresh()?;
    let mut stopped = cib.clone();
    if let Some(changed) = copy.view.cib.child("configuration") {
        stopped.child_or_new("configuration").clone_from(changed);
    }
    Ok(stopped)
}

/// A resource that the caller restarts by setting its target role, and the checks of each step.
pub struct Restarted {
    name: String,
    /// The ids of its primitives.
    parts: BTreeSet<EcoString>,
    before: InstanceCounts,
}

impl Restarted {
    /// Records the state before the restart. The resource need not be running.
    ///
    /// # Errors
    /// The resource does not exist, or the cluster would not stop it.
    pub fn check(cluster: &Cluster, name: &str) -> Result<Restarted, AdminError> {
        let rsc = cluster.resource(name)?;
        let sched = &cluster.view.sched;
        let parts = shared_ids(cluster, rsc);
        let mut instances =
            sched.rscs.iter().filter(|r| r.xml.id().is_some_and(|id| parts.contains(id)));
        if !instances.any(|instance| instance.managed && !instance.blocked) {
            return Err(AdminError::Unstoppable(name.to_owned()));
        }
        let before = InstanceCounts::of(&sched.placement());
        Ok(Restarted { name: name.to_owned(), parts, before })
    }

    /// Whether no part is active or has a running action, whatever other resources do.
    pub fn is_inactive(&self, cluster: &Cluster) -> bool {
        let all = cluster.view.sched.rscs.iter();
        let mut parts = all.filter(|r| r.xml.id().is_some_and(|id| self.parts.contains(id)));
        parts.all(|r| r.active.is_empty() && r.pending_action.is_none())
    }

    /// # Errors
    /// A part of the resource is still running.
    pub fn has_stopped(&self, cluster: &Cluster) -> Result<(), AdminError> {
        let now = InstanceCounts::of(&cluster.view.sched.placement());
        let running = now.0.keys().filter(|(id, _)| self.parts.contains(id));
        let running: Vec<String> = running.map(|(id, node)| format!("{id} ({node})")).collect();
        if running.is_empty() { Ok(()) } else { Err(AdminError::StillRunning(running)) }
    }

    /// # Errors
    /// No part of the resource is running, or a part has fewer instances than before.
    pub fn has_started(&self, cluster: &Cluster) -> Result<(), AdminError> {
        let now = InstanceCounts::of(&cluster.view.sched.placement());
        if self.parts.iter().all(|id| now.total(id) == 0) {
            return Err(AdminError::NotStarted(vec![self.name.clone()]));
        }
        let missing = self.parts.iter().filter(|id| now.total(id) < self.before.total(id));
        let missing: Vec<String> = missing.map(ToString::to_string).collect();
        if missing.is_empty() { Ok(()) } else { Err(AdminError::NotStarted(missing)) }
    }
}

/// The ids of a resource's primitives, without instance numbers.
fn shared_ids(cluster: &Cluster, rsc: RscIx) -> BTreeSet<EcoString> {
    let id = |part: RscIx| cluster.view.sched.rscs[part].xml.id().map(EcoString::from);
    cluster.view.parts_of(rsc).into_iter().filter_map(id).collect()
}

/// One warning for each resource that will restart because of the configuration changes made since
/// `cluster` was last read. The list is empty if the CIB cannot be read.
pub fn warnings(cluster: &mut Cluster) -> Vec<String> {
    let Ok(mut changed) = cluster.source.document() else { return Vec::new() };
    // Use the old status: the cluster may already be stopping the resources.
    if let Some(status) = cluster.view.cib.child("status") {
        changed.child_or_new("status").clone_from(status);
    }
    let before = scheduled_restarts(&cluster.view);
    let after = scheduled_restarts(&View::new(changed, cluster.view.now, None));
    let mut nodes: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (resource, node) in after.difference(&before) {
        nodes.entry(resource).or_default().push(node);
    }
    nodes
        .iter()
        .map(|(resource, nodes)| format!("this restarts {resource} on {}", nodes.join(", ")))
        .collect()
}

fn scheduled_restarts(view: &View) -> BTreeSet<ResourceOnNode> {
    let options = PlanOptions { input: scheduler_input(view), ..PlanOptions::default() };
    let changes = scheduler::schedule(&view.cib, options).changes;
    let restarts = changes.iter().filter_map(|item| match item {
        Item::Rsc(change) if change.verb == "Restart" && !change.blocked => {
            Some((scheduler::text::base_id(&change.rsc).into(), change.from.as_deref()?.into()))
        }
        _ => None,
    });
    restarts.collect()
}

fn scheduler_input(view: &View) -> scheduler::Input {
    let (now, local_offset) = (view.now, clock::local_offset(view.now));
    scheduler::Input { now, local_offset, ..Default::default() }.in_cluster(&view.cib)
}

/// The predicted effect of a restart.
pub struct Plan {
    temporary_stop: TemporaryStop,
    /// The requested primitives and bundles that stop, for a caller that stops them itself.
    pub stopping_parts: Vec<String>,
    /// The current placement.
    before: InstanceCounts,
    /// The placement that the cluster would reach without the restart.
    baseline: InstanceCounts,
    /// The placement while the resource is kept stopped.
    while_stopped: InstanceCounts,
    /// What stops, and where.
    stops: Vec<ResourceOnNode>,
}

impl Plan {
    /// # Errors
    /// The resource is not running, or the cluster would not stop it.
    pub fn of(cluster: &Cluster, request: &Restart<'_>) -> Result<Plan, AdminError> {
        let (temporary_stop, parts) = TemporaryStop::for_restart(cluster, request)?;
        let before = InstanceCounts::of(&cluster.view.sched.placement());
        let mut copy = cluster.in_memory()?;
        let baseline = settled_counts(&copy);
        temporary_stop.begin(&mut copy, &mut |_| {})?;
        copy.refresh()?;
        let while_stopped = settled_counts(&copy);
        let stops = before.lost_in(&while_stopped);
        if !stops.iter().any(|(rsc_id, _)| parts.contains(rsc_id)) {
            return Err(AdminError::Unstoppable(request.resource.to_owned()));
        }
        let requested = cluster.config_id(cluster.configured_as(request.resource)?);
        let requested = cluster.configured(&requested).into_iter();
        let stopping_parts = (requested.flat_map(|it| iter::once(it).chain(it.descendants())))
            .filter(|it| it.name() == "bundle" || stops.iter().any(|(id, _)| it.id() == Some(id)))
            .filter_map(|it| Some(it.id()?.to_owned()));
        let stopping_parts = Vec::from_iter(BTreeSet::from_iter(stopping_parts));
        Ok(Plan { temporary_stop, stopping_parts, before, baseline, while_stopped, stops })
    }

    /// Call it when nothing keeps the resource stopped any more. Returns when the cluster is idle.
    ///
    /// # Errors
    /// A resource has not started again.
    pub fn await_start(
        &self,
        cluster: &mut Cluster,
        request: &Restart<'_>,
    ) -> Result<(), AdminError> {
        // Expect only as many instances as ran before and would also run without the restart.
        let is_missing = |now: &InstanceCounts, (rsc_id, _): &ResourceOnNode| {
            now.total(rsc_id) < self.before.total(rsc_id).min(self.baseline.total(rsc_id))
        };
        wait(cluster, request, &self.stops, is_missing, AdminError::NotStarted)?;
        wait_idle::until_idle(
            &mut cluster.source,
            cluster.tool,
            request.deadline,
            request.is_interrupted,
        )
    }
}

/// A resource id, without instance number, and a node name.
type ResourceOnNode = (EcoString, EcoString);

/// The number of active instances per resource and node.
struct InstanceCounts(BTreeMap<ResourceOnNode, usize>);

impl InstanceCounts {
    fn of(placement: &Placement) -> InstanceCounts {
        let mut count = BTreeMap::new();
        for (rsc_id, places) in &placement.0 {
            for (node, _) in places {
                *count.entry((rsc_id.clone(), node.clone())).or_default() += 1;
            }
        }
        InstanceCounts(count)
    }

    fn at(&self, place: &ResourceOnNode) -> usize {
        self.0.get(place).copied().unwrap_or(0)
    }

    fn total(&self, rsc_id: &str) -> usize {
        self.0.iter().filter(|((other, _), _)| other == rsc_id).map(|(_, times)| times).sum()
    }

    /// The entries that have fewer instances in `other`.
    fn lost_in(&self, other: &InstanceCounts) -> Vec<ResourceOnNode> {
        self.0
            .iter()
            .filter(|(at, times)| other.at(at) < **times)
            .map(|(at, _)| at.clone())
            .collect()
    }
}

/// The placement after all scheduled actions have completed.
fn settled_counts(cluster: &Cluster) -> InstanceCounts {
    let input = scheduler_input(&cluster.view);
    let settled = whatif::settle(
        &cluster.view.cib,
        SettleOptions { input, stop_when_placed: true, ..SettleOptions::default() },
    );
    InstanceCounts::of(&settled.placement())
}

/// Waits until `is_pending` is false for all `places`. If the cluster goes idle first, `to_error`
/// builds the error from the remaining ones.
fn wait(
    cluster: &mut Cluster,
    request: &Restart<'_>,
    places: &[ResourceOnNode],
    is_pending: impl Fn(&InstanceCounts, &ResourceOnNode) -> bool,
    to_error: fn(Vec<String>) -> AdminError,
) -> Result<(), AdminError> {
    let idle = Idle::with_reaction_time(REACTION_TIME);
    let mut watcher = IdleWatcher::watch(&cluster.source, cluster.tool, idle)?;
    let mut attempt = || {
        // Check for idleness before reading the CIB, so that no final action is missed.
        let is_finished = watcher.is_finished(&mut cluster.source)?;
        cluster.refresh()?;
        let now = InstanceCounts::of(&cluster.view.sched.placement());
        let rest: Vec<String> = (places.iter())
            .filter(|place| is_pending(&now, place))
            .map(|(rsc_id, node)| format!("{rsc_id} ({node})"))
            .collect();
        if rest.is_empty() {
            return Ok(Break(Ok(())));
        }
        if (request.is_interrupted)() {
            return Err(AdminError::Interrupted);
        }
        if is_finished {
            return Err(to_error(rest));
        }
        Ok(Continue(()))
    };
    let limit = request.deadline.saturating_duration_since(Instant::now());
    let attempt = || attempt().unwrap_or_else(|error| Break(Err(error)));
    programs::wait::until(limit, wait_idle::POLL_INTERVAL, attempt)
        .map_err(|()| AdminError::NotIdle(watcher.pending))?
}

/// The temporary change that makes the cluster stop a resource.
enum TemporaryStop {
    /// `target-role=Stopped` on these resources, each listed with its previous value.
    Role(Vec<(String, Option<String>)>),
    /// A ban, for a restart on a single node.
    Ban { resource: String, node: String },
}

impl TemporaryStop {
    /// Chooses a change that stops only what was requested. Also returns the ids of the requested
    /// primitives.
    fn for_restart(
        cluster: &Cluster,
        request: &Restart<'_>,
    ) -> Result<(TemporaryStop, BTreeSet<EcoString>), AdminError> {
        let name = request.resource;
        let not_running = |node| AdminError::NotRunning { resource: name.to_owned(), node };
        let rsc = cluster.configured_as(name)?;
        let sched = &cluster.view.sched;
        let parts = shared_ids(cluster, rsc);
        let placement = sched.placement();
        let runs_on = |node: Option<&str>| {
            let places = parts.iter().flat_map(|part| placement.of(part));
            places.into_iter().any(|(at, _)| node.is_none_or(|node| at == node))
        };
        let is_clone_or_bundle =
            |rsc: &RscIx| matches!(sched.rscs[*rsc].variant, Variant::Clone | Variant::Bundle);
        let outermost =
            iter::successors(Some(rsc), |rsc| sched.rscs[*rsc].parent).filter(is_clone_or_bundle);
        let outermost = outermost.last();
        let node = match request.node {
            Some(node) => Some(cluster.name_of(cluster.node(node)?)),
            // Naming a clone instance selects the node that it runs on.
            None if outermost.is_some() && cluster.is_instance_name(rsc, name) => {
                let place = sched.current_node(rsc).map(|node| cluster.name_of(node));
                Some(place.ok_or_else(|| not_running(None))?)
            }
            None => None,
        };
        if !runs_on(node.as_deref()) {
            return Err(not_running(node));
        }
        let temporary_stop = match (outermost, node) {
            (Some(outermost), Some(node)) => {
                TemporaryStop::Ban { resource: cluster.config_id(outermost), node }
            }
            _ => TemporaryStop::Role(own_roles(cluster, &cluster.config_id(rsc))),
        };
        Ok((temporary_stop, parts))
    }

    fn begin(&self, cluster: &mut Cluster, on_progress: OnProgress<'_>) -> Result<(), AdminError> {
        match self {
            TemporaryStop::Role(all) => all.iter().try_for_each(|(id, _)| {
                params::set(cluster, &target_role(id), "stopped", on_progress)
            }),
            TemporaryStop::Ban { resource, node } => {
                moves::ban_temporarily(cluster, resource, node, on_progress)
            }
        }
    }

    /// Reverts all changes, continuing after errors.
    fn end(&self, cluster: &mut Cluster, on_progress: OnProgress<'_>) -> Result<(), AdminError> {
        // The pairs are looked up in `cluster.view`, which must be current.
        cluster.refresh()?;
        match self {
            TemporaryStop::Role(all) => {
                let mut result = Ok(());
                for (id, old) in all {
                    let restored = match old {
                        Some(old) => params::set(cluster, &target_role(id), old, on_progress),
                        None => params::delete(cluster, &target_role(id), on_progress),
                    };
                    result = result.and(restored);
                }
                result
            }
            TemporaryStop::Ban { resource, node } => {
                moves::lift_temporary_ban(cluster, resource, node, on_progress)
            }
        }
    }
}

fn target_role(id: &str) -> Parameter<'_> {
    let kind = Kind::Meta;
    Parameter { resource: id, kind, name: "target-role", force: true, ..Parameter::default() }
}

/// The id and configured target role of the resource, and of each descendant that sets its own
/// target role to anything but `Stopped`.
fn own_roles(cluster: &Cluster, id: &str) -> Vec<(String, Option<String>)> {
    let own = |id: &str| (id.to_owned(), params::own_value(cluster, &target_role(id)));
    let inner = cluster.configured(id).into_iter().flat_map(|element| element.descendants());
    let inner = inner.filter(|part| matches!(part.name(), "primitive" | "group"));
    let inner = inner.filter_map(|part| part.id()).filter(|part| *part != id).map(own);
    let is_stopped = |role: &str| role.eq_ignore_ascii_case("stopped");
    let inner = inner.filter(|(_, role)| role.as_deref().is_some_and(|role| !is_stopped(role)));
    iter::once(own(id)).chain(inner).collect()
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;
    use std::sync::Arc;

    use super::*;
    use crate::moves::{Move, relocate};

    /// Three nodes. Group `g` (`a`, `b`, `c`) and `w` (ordered after `b`) run on n1. Clone `k` of
    /// `kk` and promotable clone `m` of `s` run on all nodes, promoted on n1. `free` is unmanaged.
    fn cluster() -> Cluster {
        // The resource, its last operation, and the node's number.
        let runs = [
            ("a", "start", 1),
            ("b", "start", 1),
            ("c", "start", 1),
            ("w", "start", 1),
            ("free", "start", 1),
            ("kk", "start", 1),
            ("kk", "start", 2),
            ("kk", "start", 3),
            ("s", "promote", 1),
            ("s", "start", 2),
            ("s", "start", 3),
        ];
        let mut states = String::new();
        for node in 1..4 {
            let mut history = String::new();
            for (call, (id, task, _)) in runs.iter().enumerate().filter(|(_, run)| run.2 == node) {
                let key = format!("{call}:1:0:0c0de000-0000-4000-8000-000000000001");
                write!(
                    history,
                    "<lrm_resource id='{id}' class='ocf' provider='pacemaker' type='Stateful'>\
                     <lrm_rsc_op id='{id}_last_0' operation_key='{id}_{task}_0' operation='{task}' \
                     transition-key='{key}' transition-magic='0:0;{key}' call-id='{call}' rc-code='0' \
                     op-status='0' interval='0' op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8'/>\
                     </lrm_resource>"
                )
                .unwrap();
            }
            write!(
                states,
                "<node_state id='{node}' uname='n{node}' in_ccm='true' crmd='online' join='member' \
                 expected='member'><transient_attributes id='{node}'><instance_attributes \
                 id='t{node}'><nvpair id='t{node}-m' name='master-s' value='5'/></instance_attributes>\
                 </transient_attributes><lrm id='{node}'><lrm_resources>{history}</lrm_resources></lrm>\
                 </node_state>"
            )
            .unwrap();
        }
        let primitive = |id: &str, inside: &str| {
            format!(
                "<primitive id='{id}' class='ocf' provider='pacemaker' type='Stateful'>{inside}\
                 </primitive>"
            )
        };
        let text = format!(
            "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.8' have-quorum='1' \
             admin_epoch='0' epoch='1' num_updates='1' dc-uuid='1'><configuration><crm_config>\
             <cluster_property_set id='o'><nvpair id='o-f' name='stonith-enabled' value='false'/>\
             </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/><node id='2' \
             uname='n2'/><node id='3' uname='n3'/></nodes><resources><group id='g'>{}{}{}</group>{}{}\
             <clone id='k'>{}</clone><clone id='m'><meta_attributes id='m-m'><nvpair id='m-p' \
             name='promotable' value='true'/></meta_attributes>{}</clone></resources><constraints>\
             <rsc_order id='o1' first='b' then='w'/></constraints><rsc_defaults>\
             <meta_attributes id='d'><nvpair id='d-s' name='resource-stickiness' value='1'/>\
             </meta_attributes></rsc_defaults></configuration><status>{states}\
             </status></cib>",
            primitive("a", ""),
            primitive("b", ""),
            primitive("c", ""),
            primitive("w", ""),
            primitive(
                "free",
                "<meta_attributes id='f-m'><nvpair id='f-u' name='is-managed' value='false'/>\
                 </meta_attributes>"
            ),
            primitive("kk", ""),
            primitive("s", ""),
        );
        Cluster::of_document(Arc::new(xml::parse(&text).unwrap()), "test").unwrap()
    }

    /// What a restart would stop, as "resource node".
    fn stops(resource: &str, node: Option<&str>) -> Result<Vec<String>, AdminError> {
        let (cluster, deadline) = (cluster(), Instant::now());
        let plan =
            Plan::of(&cluster, &Restart { resource, node, deadline, is_interrupted: &|| false })?;
        Ok(plan.stops.iter().map(|(rsc_id, node)| format!("{rsc_id} {node}")).collect())
    }

    #[test]
    fn only_the_resource_and_its_dependents_stop() {
        for (resource, node, want) in [
            ("a", None, &["a n1", "b n1", "c n1", "w n1"][..]),
            ("b", None, &["b n1", "c n1", "w n1"]),
            ("c", None, &["c n1"]),
            ("g", None, &["a n1", "b n1", "c n1", "w n1"]),
            ("w", Some("n1"), &["w n1"]),
            ("k", None, &["kk n1", "kk n2", "kk n3"]),
            ("k", Some("n2"), &["kk n2"]),
            ("kk", Some("n3"), &["kk n3"]),
            ("m", Some("n1"), &["s n1"]),
        ] {
            assert_eq!(stops(resource, node).unwrap(), want, "{resource} {node:?}");
        }
    }

    #[test]
    fn a_job_stops_only_the_requested_parts() {
        for (resource, parts) in [("g", &["a", "b", "c"][..]), ("b", &["b"]), ("m", &["s"])] {
            let deadline = Instant::now();
            let request = Restart { resource, node: None, deadline, is_interrupted: &|| false };
            assert_eq!(Plan::of(&cluster(), &request).unwrap().stopping_parts, parts);
        }
    }

    #[test]
    fn impossible_restarts_are_rejected() {
        let elsewhere = AdminError::NotRunning { resource: "w".into(), node: Some("n2".into()) };
        assert_eq!(stops("w", Some("n2")), Err(elsewhere));
        assert_eq!(stops("free", None), Err(AdminError::Unstoppable("free".into())));
        assert_eq!(stops("w", Some("n9")), Err(AdminError::NoNode("n9".into())));
    }

    #[test]
    fn a_restart_leaves_the_configuration_as_it_was() {
        for (resource, node) in [("b", None), ("m", Some("n1"))] {
            let mut cluster = cluster();
            let ban = Move { resource: "m", node: Some("n1"), promoted: true, ..Move::default() };
            moves::ban(&mut cluster, &ban, &mut |_| {}).unwrap();
            cluster.refresh().unwrap();
            let constraints = |cluster: &Cluster| {
                cluster.view.cib.at(&["configuration", "constraints"]).unwrap().to_text()
            };
            let before = constraints(&cluster);
            let deadline = Instant::now();
            let request = Restart { resource, node, deadline, is_interrupted: &|| false };
            let (temporary_stop, _) = TemporaryStop::for_restart(&cluster, &request).unwrap();
            temporary_stop.begin(&mut cluster, &mut |_| {}).unwrap();
            temporary_stop.end(&mut cluster, &mut |_| {}).unwrap();
            cluster.refresh().unwrap();
            assert_eq!(constraints(&cluster), before);
            assert!(!cluster.view.cib.to_text().contains("target-role"));
        }
    }

    #[test]
    fn a_forced_move_of_a_promotable_clone_bans_the_promoted_node() {
        let mut cluster = cluster();
        let request = Move { resource: "m", node: Some("n2"), force: true, ..Move::default() };
        relocate(&mut cluster, &request, &mut |_| {}).unwrap();
        cluster.refresh().unwrap();
        let text = cluster.view.cib.at(&["configuration", "constraints"]).unwrap().to_text();
        assert!(text.contains("cli-ban-m-on-n1") && text.contains("cli-prefer-m"), "{text}");
    }

    #[test]
    fn a_parameter_change_warns_of_the_restarts_it_causes() {
        for (resource, kind, expected) in [
            ("kk", Kind::Instance, &["this restarts kk on n1, n2, n3"][..]),
            ("c", Kind::Instance, &["this restarts c on n1"]),
            ("c", Kind::Meta, &[]),
            ("free", Kind::Instance, &[]),
        ] {
            let mut cluster = cluster();
            let parameter = Parameter { resource, kind, name: "port", ..Parameter::default() };
            params::set(&mut cluster, &parameter, "80", &mut |_| {}).unwrap();
            assert_eq!(warnings(&mut cluster), expected, "{resource}");
        }
    }
}
