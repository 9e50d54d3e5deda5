//! Clears the operation history and fail counts of resources, and injects failures.
//! Source: `spec/cli-pacemaker.md` §8.2, `spec/pacemaker-ipc.md` §7.3.

use std::ops::ControlFlow::{Break, Continue};
use std::time::{Duration, Instant};

use cib::ResultCode;
use pacemaker_client::attrd::Attrd;
use pacemaker_client::controld::Controld;
use programs::wait;
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::{NodeKind, Variant};
use xml::Element;

use crate::cluster::Cluster;
use crate::error::AdminError;
use crate::nodes::{self, Node};
use crate::nvpairs;
use crate::progress::{OnProgress, Progress};
use crate::source::{FEATURE_SET, STARTUP_TIMEOUT, result_code};
use crate::stale::{self, Pair};

const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

/// Selects the history to clear.
#[derive(Clone, Copy, Debug, Default)]
pub struct Cleanup<'a> {
    /// `None` selects all resources.
    pub resource: Option<&'a str>,
    /// `None` selects the fail counts of all nodes, and the history of those that are online.
    pub node: Option<&'a str>,
    /// An operation name and its interval; `None` selects all operations.
    pub operation: Option<(&'a str, &'a str)>,
    /// Keep the history of resources without failures: a cleanup rather than a refresh.
    pub failures_only: bool,
    /// Clear only the named resource, not the group or clone that contains it. Also forget a
    /// resource that was left active on an offline node.
    pub force: bool,
}

impl Cleanup<'_> {
    /// Whether the history of a selected node may be erased.
    ///
    /// No probe can restore the history of an offline node, and it may be the only record that a
    /// resource still runs there. As in Pacemaker, only a refresh that names the node erases it,
    /// which also ends a `shutdown-lock`.
    pub fn may_erase(&self, sched: &scheduler::Cluster, node: NodeIx) -> bool {
        sched.is_reachable(node) || self.node.is_some() && !self.failures_only
    }
}

/// Clears resource history, which makes the cluster probe the resources again.
///
/// # Errors
/// The resource or node does not exist, or a request to a daemon failed. Steps already reported as
/// progress remain in effect.
pub fn clear_history(
    cluster: &mut Cluster,
    selection: &Cleanup<'_>,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let node = selection.node.map(|name| cluster.node(name)).transpose()?;
    node.map_or(Ok(()), |node| require_inactive(cluster, selection, node))?;
    let attributes = FailureAttributes::of(cluster, selection, node)?;
    attributes.remove_unknown(cluster)?;
    record(cluster, selection)?;
    request_cleanup(cluster, selection, node, on_progress)?;
    attributes.wait_until_gone(cluster)
}

/// The cluster would forget a resource that a node was left with in maintenance, and start it again.
fn require_inactive(
    cluster: &Cluster,
    selection: &Cleanup<'_>,
    node: NodeIx,
) -> Result<(), AdminError> {
    let sched = &cluster.view.sched;
    let is_left = !sched.is_reachable(node) && !sched.nodes[node].unclean;
    if !is_left || selection.failures_only || selection.force {
        return Ok(());
    }
    let rsc = selection.resource.map(|it| resolve_resource(cluster, it, false)).transpose()?;
    let selected = rsc.map(|rsc| targets(cluster, rsc));
    let id = |it: &RscIx| sched.rscs[*it].xml.id();
    let is_selected =
        |it: &&RscIx| selected.as_ref().is_none_or(|all| all.iter().any(|leaf| id(leaf) == id(it)));
    match sched.nodes[node].running.iter().find(is_selected).and_then(id) {
        Some(id) => {
            Err(AdminError::LeftActive { resource: id.into(), node: cluster.name_of(node) })
        }
        None => Ok(()),
    }
}

/// The event ends the problem of a resource that ran twice. It precedes the new probes, which may
/// find the same again.
fn record(cluster: &Cluster, selection: &Cleanup<'_>) -> Result<(), AdminError> {
    let rsc =
        selection.resource.map(|it| resolve_resource(cluster, it, selection.force)).transpose()?;
    let leaves = rsc.into_iter().flat_map(|rsc| targets(cluster, rsc));
    let resources = Vec::from_iter(leaves.map(|leaf| resource_ids(cluster, leaf).0));
    if cluster.source.is_local() && resources.is_empty() == rsc.is_none() {
        events::submit(&events::Draft::new(events::EventData::Cleanup { resources }));
    }
    Ok(())
}

/// Sends the requests to the attribute manager and the controllers, and waits for the controllers'
/// replies.
fn request_cleanup(
    cluster: &mut Cluster,
    selection: &Cleanup<'_>,
    node: Option<NodeIx>,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let mut requests = Requests::new(cluster.tool);
    let Some(name) = selection.resource else {
        return clear_all(cluster, selection, node, requests, on_progress);
    };
    let rsc = resolve_resource(cluster, name, selection.force)?;
    let sched = &cluster.view.sched;
    let nodes = node.map_or_else(|| sched.node_order.clone(), |node| vec![node]);
    for leaf in targets(cluster, rsc) {
        for node in &nodes {
            // If the node runs an instance of this resource, name that instance.
            let config_id = sched.rscs[leaf].xml.id();
            let is_match = |rsc: &RscIx| {
                sched.rscs[*rsc].xml.id() == config_id
                    && sched.top_below_bundle(*rsc) == sched.top_below_bundle(leaf)
            };
            let here = sched.nodes[*node].running.iter().copied().find(is_match);
            clear_resource(
                cluster,
                selection,
                &mut requests,
                here.unwrap_or(leaf),
                *node,
                on_progress,
            )?;
        }
    }
    requests.wait(on_progress)
}

/// How long to wait for the attribute managers to delete fail counts.
const DELETION_TIMEOUT: Duration = Duration::from_secs(10);

/// The `fail-count-*` and `last-failure-*` attributes that a cleanup must remove from the CIB.
struct FailureAttributes {
    found: Vec<(Node, Vec<Pair>)>,
}

impl FailureAttributes {
    fn of(
        cluster: &mut Cluster,
        selection: &Cleanup<'_>,
        node: Option<NodeIx>,
    ) -> Result<FailureAttributes, AdminError> {
        let mut found = Vec::new();
        if !cluster.source.is_live() {
            return Ok(FailureAttributes { found });
        }
        let resources: Option<Vec<String>> = match selection.resource {
            Some(name) => {
                let rsc = resolve_resource(cluster, name, selection.force)?;
                let targets = targets(cluster, rsc).into_iter();
                Some(targets.map(|leaf| resource_ids(cluster, leaf).0).collect())
            }
            None => None,
        };
        let is_selected =
            |name: &str| is_failure_attribute(name, resources.as_deref(), selection.operation);
        let name = node.map(|node| cluster.name_of(node));
        for node in nodes::all(&cluster.view.cib) {
            if name.as_ref().is_none_or(|name| *name == node.name) {
                let pairs = stale::in_document(&mut cluster.source, &node, &is_selected);
                let pairs = pairs.map_err(to_admin_error)?;
                if !pairs.is_empty() {
                    found.push((node, pairs));
                }
            }
        }
        Ok(FailureAttributes { found })
    }

    /// Deletes the attributes that the attribute managers do not hold directly from the CIB. See
    /// [`stale`].
    fn remove_unknown(&self, cluster: &mut Cluster) -> Result<(), AdminError> {
        self.found.iter().try_for_each(|(node, pairs)| {
            let is_selected = |name: &str| pairs.iter().any(|pair| pair.name == name);
            stale::remove(&mut cluster.source, cluster.tool, node, &is_selected)
                .map_err(to_admin_error)
        })
    }

    /// Waits until each attribute is deleted or overwritten by a new failure.
    fn wait_until_gone(&self, cluster: &mut Cluster) -> Result<(), AdminError> {
        let mut pending = || {
            let mut left = Vec::new();
            for (node, pairs) in &self.found {
                let now = stale::in_document(&mut cluster.source, node, &|_| true);
                let now = now.map_err(to_admin_error)?;
                // A new failure can produce the same count, so compare the failure time if there is
                // one.
                let is_pending = |pair: &&Pair| {
                    pair.name.starts_with("last-failure-") && now.contains(pair)
                        || pair.name.starts_with("fail-count-")
                            && now.contains(pair)
                            && !pairs.iter().any(|other| other.name.starts_with("last-failure-"))
                };
                let here = pairs.iter().filter(is_pending);
                left.extend(here.map(|pair| format!("{} on {}", pair.name, node.name)));
            }
            Ok(left)
        };
        wait::until(DELETION_TIMEOUT, Duration::from_millis(100), || match pending() {
            Ok(left) if !left.is_empty() => Continue(AdminError::StillRecorded(left)),
            result => Break(result.map(drop)),
        })?
    }
}

fn to_admin_error(error: nvpairs::AttributeError) -> AdminError {
    match error {
        nvpairs::AttributeError::Cib(rc) | nvpairs::AttributeError::Refused(rc) => {
            AdminError::CleanupFailed(rc)
        }
        _ => AdminError::CleanupFailed(ResultCode::ENXIO),
    }
}

/// Whether a node attribute records failures of the given resources and operation. `None` matches
/// all.
fn is_failure_attribute(
    name: &str,
    resources: Option<&[String]>,
    operation: Option<(&str, &str)>,
) -> bool {
    let rest = name.strip_prefix("fail-count-").or_else(|| name.strip_prefix("last-failure-"));
    let Some(rest) = rest else { return false };
    let (resource, operation_key) = match rest.rsplit_once('#') {
        Some((resource, operation_key)) => (resource, Some(operation_key)),
        None => (rest, None),
    };
    let is_wanted = |(task, interval): (&str, &str)| {
        let interval = base::interval::parse_ms(interval).unwrap_or(0);
        operation_key == Some(format!("{task}_{interval}").as_str())
    };
    resources.is_none_or(|all| all.iter().any(|one| one == resource))
        && operation.is_none_or(is_wanted)
}

/// Makes the cluster treat a resource as failed on a node.
pub fn fail(
    cluster: &Cluster,
    resource: &str,
    node: &str,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let node = cluster.node(node)?;
    let rsc = cluster.resource(resource)?;
    let leaf = cluster.view.parts_of(rsc).first().copied().unwrap_or(rsc);
    let mut requests = Requests::new(cluster.tool);
    requests.ask(cluster, "lrm_fail", leaf, node)?;
    requests.wait(on_progress)
}

/// Sends requests to controllers and counts the outstanding replies.
struct Requests {
    tool: &'static str,
    controller: Option<Controld>,
    outstanding: usize,
}

impl Requests {
    fn new(tool: &'static str) -> Requests {
        Requests { tool, controller: None, outstanding: 0 }
    }

    /// Sends `task` to the subsystem `to` (`crmd` or `lrmd`) of the controller on `host`.
    fn send(
        &mut self,
        task: &str,
        to: &str,
        host: Option<&str>,
        data: Element,
    ) -> Result<(), AdminError> {
        let controller = match &mut self.controller {
            Some(controller) => controller,
            none => none.insert(
                Controld::connect_patiently(self.tool, STARTUP_TIMEOUT)
                    .map_err(|error| AdminError::NoController(result_code(error)))?,
            ),
        };
        controller
            .send(task, to, host, Some(data))
            .map_err(|error| AdminError::ControllerRequestFailed(result_code(error)))?;
        self.outstanding += 1;
        Ok(())
    }

    /// Sends a request about a resource to a node's controller.
    fn ask(
        &mut self,
        cluster: &Cluster,
        task: &str,
        rsc: RscIx,
        node: NodeIx,
    ) -> Result<(), AdminError> {
        let sched = &cluster.view.sched;
        let n = &sched.nodes[node];
        let (executor_id, scheduler_id) = resource_ids(cluster, rsc);
        let (class, provider, kind) = sched.agent(rsc);
        let router = router_of(cluster, node);
        let pid = std::process::id();
        // The request belongs to no transition, so its key has crm_resource's placeholder UUID.
        let mut data = Element::new("rsc_op")
            .with("transition-key", format!("0:{pid}:0:xxxxxxxx-xrsc-opxx-xcrm-resourcexxxx"))
            .with("on_node", n.name.as_str());
        if router != n.name.as_str() {
            data.set("router_node", router.as_str());
        }
        // For an offline node, the local controller only erases the history from the CIB.
        if !n.online {
            data.set("mode", "cib");
        }
        let mut primitive = Element::new("primitive").with("id", executor_id.as_str());
        if executor_id != scheduler_id {
            primitive.set("long-id", scheduler_id);
        }
        primitive.set("class", class);
        if let Some(provider) = provider {
            primitive.set("provider", provider);
        }
        primitive.set("type", kind);
        data.push(primitive);
        data.push(
            Element::new("attributes")
                .with("crm_feature_set", FEATURE_SET)
                .with("CRM_meta_timeout", "60000"),
        );
        match n.online {
            true => self.send(task, "lrmd", Some(&router), data),
            false => self.send(task, "crmd", None, data),
        }
    }

    fn wait(mut self, on_progress: OnProgress<'_>) -> Result<(), AdminError> {
        let Some(mut controller) = self.controller else { return Ok(()) };
        on_progress(Progress::Waiting { replies: self.outstanding });
        let deadline = Instant::now() + REPLY_TIMEOUT;
        while self.outstanding > 0 {
            let left = deadline.saturating_duration_since(Instant::now());
            match controller.next_reply(left) {
                Ok(Some(_)) => {
                    self.outstanding -= 1;
                    on_progress(Progress::Answered { left: self.outstanding });
                }
                Ok(None) => return Err(AdminError::NoReply(REPLY_TIMEOUT.as_secs())),
                Err(error) => return Err(AdminError::ControllerRequestFailed(result_code(error))),
            }
        }
        Ok(())
    }
}

/// The resource's id in the executor, and its id in the scheduler. They differ for an instance of
/// an anonymous clone: `x` and `x:0`.
fn resource_ids(cluster: &Cluster, rsc: RscIx) -> (String, String) {
    let sched = &cluster.view.sched;
    let scheduler_id = sched.rscs[rsc].id.to_string();
    let anonymous =
        sched.rscs[rsc].parent.is_some() && sched.is_anonymous_clone(sched.top_below_bundle(rsc));
    let executor_id = if anonymous {
        sched.rscs[rsc].xml.id().unwrap_or(&scheduler_id).to_owned()
    } else {
        scheduler_id.clone()
    };
    (executor_id, scheduler_id)
}

/// The resource to clean up: the group or clone containing `name`, or with `force` the
/// named resource itself.
fn resolve_resource(cluster: &Cluster, name: &str, force: bool) -> Result<RscIx, AdminError> {
    let rsc = cluster.resource(name)?;
    if force {
        return Ok(rsc);
    }
    let sched = &cluster.view.sched;
    let whole = sched.top_below_bundle(rsc);
    let group = sched.rscs[whole].parent.filter(|p| sched.rscs[*p].variant == Variant::Group);
    Ok(group.unwrap_or(whole))
}

/// The primitives to clean up. For an anonymous clone, one instance represents all of them.
fn targets(cluster: &Cluster, rsc: RscIx) -> Vec<RscIx> {
    let sched = &cluster.view.sched;
    let mut chosen: Vec<RscIx> = Vec::new();
    for leaf in cluster.view.parts_of(rsc) {
        let config_id = sched.rscs[leaf].xml.id();
        let anonymous = sched.rscs[leaf].parent.is_some()
            && sched.is_anonymous_clone(sched.top_below_bundle(leaf));
        if anonymous && chosen.iter().any(|other| sched.rscs[*other].xml.id() == config_id) {
            continue;
        }
        chosen.push(leaf);
    }
    chosen
}

/// Whether the resource has failures on the node that have not been cleared.
fn has_failures(cluster: &Cluster, rsc: RscIx, node: NodeIx) -> bool {
    let sched = &cluster.view.sched;
    let (count, last) = sched.raw_failcount(rsc, node);
    let executor_id = resource_ids(cluster, rsc).0;
    // A failed probe has no fail count, and may belong to any instance of an anonymous clone.
    let is_same = |id: &str| {
        let instance = sched.rscs.ids().find(|it| sched.rscs[*it].id == id);
        id == executor_id || instance.is_some_and(|it| resource_ids(cluster, it).0 == executor_id)
    };
    count > 0
        || last > 0
        || sched.failed_ops.iter().any(|it| it.node == sched.nodes[node].name && is_same(&it.rsc))
}

/// Asks the attribute manager to clear fail counts.
fn clear_fail_counts(
    cluster: &Cluster,
    selection: &Cleanup<'_>,
    node: Option<&str>,
    resource: Option<&str>,
) -> Result<(), AdminError> {
    let operation = selection.operation.map(|(name, interval)| (name, Some(interval)));
    Attrd::connect_patiently(cluster.tool, STARTUP_TIMEOUT)
        .and_then(|mut attrd| attrd.clear_failures(node, resource, operation, None, false))
        .map_err(|error| AdminError::CleanupFailed(result_code(error)))
}

/// Clears one primitive's fail counts and history on one node.
fn clear_resource(
    cluster: &Cluster,
    selection: &Cleanup<'_>,
    requests: &mut Requests,
    rsc: RscIx,
    node: NodeIx,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let (executor_id, scheduler_id) = resource_ids(cluster, rsc);
    let name = cluster.name_of(node);
    if !cluster.source.is_live() {
        on_progress(Progress::DryRun { what: format!("{scheduler_id} on {name}") });
        return Ok(());
    }
    clear_fail_counts(cluster, selection, Some(&name), Some(&executor_id))?;
    let may_erase = selection.may_erase(&cluster.view.sched, node);
    if may_erase && (!selection.failures_only || has_failures(cluster, rsc, node)) {
        requests.ask(cluster, "lrm_delete", rsc, node)?;
    }
    if may_erase || selection.node.is_some() {
        on_progress(Progress::Cleaned { resource: scheduler_id, node: name });
    }
    Ok(())
}

/// The node whose controller handles requests for `node`. A remote node has no controller, so it is
/// the node that hosts its connection.
fn router_of(cluster: &Cluster, node: NodeIx) -> String {
    let sched = &cluster.view.sched;
    let host = match sched.nodes[node].kind {
        NodeKind::Cluster => None,
        NodeKind::Remote => sched.nodes[node].connection.and_then(|it| sched.current_node(it)),
    };
    sched.nodes[host.unwrap_or(node)].name.to_string()
}

/// Clears the fail counts and history of all resources, on `node` or on all nodes.
fn clear_all(
    cluster: &Cluster,
    selection: &Cleanup<'_>,
    node: Option<NodeIx>,
    mut requests: Requests,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let name = node.map(|node| cluster.name_of(node));
    let place = name.clone().unwrap_or_else(|| "all nodes".to_owned());
    if !cluster.source.is_live() {
        on_progress(Progress::DryRun { what: place });
        return Ok(());
    }
    clear_fail_counts(cluster, selection, name.as_deref(), None)?;
    if !selection.failures_only {
        let mut data = Element::new("data_for_probe_again");
        if let Some(name) = &name {
            data.set("on_node", name.as_str());
        }
        let router = node.map(|node| router_of(cluster, node));
        if let Some(router) = router.as_deref().filter(|_| router != name) {
            data.set("router_node", router);
        }
        requests.send("probe_again", "crmd", router.as_deref(), data)?;
        return requests.wait(on_progress);
    }
    let sched = &cluster.view.sched;
    let mut failed: Vec<(RscIx, NodeIx)> = Vec::new();
    for failure in &sched.failed_ops {
        let (Some(rsc), Some(at)) =
            (sched.find_resource(&failure.rsc), sched.node_by_name(&failure.node))
        else {
            continue;
        };
        let is_selected = node.is_none_or(|node| node == at) && selection.may_erase(sched, at);
        if is_selected && !failed.contains(&(rsc, at)) {
            failed.push((rsc, at));
        }
    }
    for (rsc, at) in failed {
        requests.ask(cluster, "lrm_delete", rsc, at)?;
    }
    on_progress(Progress::CleanedAll { place });
    requests.wait(on_progress)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The connection of `far` is recorded on n2, whose Pacemaker was stopped in maintenance.
    #[test]
    fn only_a_refresh_that_names_an_offline_node_erases_its_history() {
        for in_ccm in ["true", "false"] {
            let cib = xml::parse(&format!(
                "<cib have-quorum='1'><configuration><nodes><node id='1' uname='n1'/>\
                 <node id='2' uname='n2'/></nodes><resources>\
                 <primitive id='far' class='ocf' provider='pacemaker' type='remote'/>\
                 <primitive id='off' class='ocf' provider='pacemaker' type='remote'/></resources>\
                 </configuration><status><node_state id='1' uname='n1' in_ccm='true' \
                 crmd='online' join='member' expected='member'/><node_state id='2' uname='n2' \
                 in_ccm='{in_ccm}' crmd='offline' join='down' expected='down'><lrm><lrm_resources>\
                 <lrm_resource id='far' class='ocf' provider='pacemaker' type='remote'>\
                 <lrm_rsc_op id='far_last_0' operation='start' call-id='1' rc-code='0' \
                 op-status='0' interval='0' transition-key='1:1:0:x'/></lrm_resource>\
                 </lrm_resources></lrm></node_state></status></cib>"
            ));
            let sched = status::View::new(cib.unwrap(), 1000, None).sched;
            for name in ["n1", "n2", "far", "off"] {
                let erases = |node, failures_only| {
                    let selection = Cleanup { node, failures_only, ..Cleanup::default() };
                    selection.may_erase(&sched, sched.node_by_name(name).unwrap())
                };
                let others = [erases(None, false), erases(None, true), erases(Some(name), true)];
                assert_eq!(others, [name == "n1"; 3], "{name} {in_ccm}");
                assert!(erases(Some(name), false));
            }
        }
    }

    #[test]
    fn forgetting_what_runs_on_an_offline_node_needs_force() {
        let cib = xml::parse(
            "<cib have-quorum='1' validate-with='none'><configuration><crm_config>\
             <cluster_property_set id='o'><nvpair id='m' name='maintenance-mode' value='true'/>\
             </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/>\
             <node id='2' uname='n2'/></nodes><resources>\
             <primitive id='web' class='ocf' provider='t' type='A'/>\
             <primitive id='idle' class='ocf' provider='t' type='A'/></resources></configuration>\
             <status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' \
             expected='member'/><node_state id='2' uname='n2' in_ccm='false' crmd='offline' \
             join='down' expected='down'><lrm><lrm_resources>\
             <lrm_resource id='web' class='ocf' provider='t' type='A'>\
             <lrm_rsc_op id='web_last_0' operation='start' call-id='1' rc-code='0' op-status='0' \
             interval='0' transition-key='1:1:0:x'/></lrm_resource></lrm_resources></lrm>\
             </node_state></status></cib>",
        );
        let cluster = Cluster::of_document(cib.unwrap().into(), "test").unwrap();
        let is_refused = |node, selection| {
            require_inactive(&cluster, &selection, cluster.node(node).unwrap()).is_err()
        };
        let web = Cleanup { resource: Some("web"), ..Cleanup::default() };
        assert!(is_refused("n2", web) && is_refused("n2", Cleanup::default()));
        assert!(!is_refused("n1", web));
        for allowed in [
            Cleanup { force: true, ..web },
            Cleanup { failures_only: true, ..web },
            Cleanup { resource: Some("idle"), ..web },
        ] {
            assert!(!is_refused("n2", allowed), "{allowed:?}");
        }
    }

    #[test]
    fn a_cleanup_finds_the_failed_probe_of_any_instance() {
        let state = |id: u8, task: &str, rc: u8, expected: u8| {
            let key = format!("1:1:{expected}:0c0de000-0000-4000-8000-000000000001");
            format!(
                "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' \
                 expected='member'><lrm><lrm_resources><lrm_resource id='db' class='ocf' \
                 provider='t' type='A'><lrm_rsc_op id='db_last_0' operation='{task}' call-id='1' \
                 rc-code='{rc}' op-status='0' interval='0' transition-key='{key}'/></lrm_resource>\
                 </lrm_resources></lrm></node_state>"
            )
        };
        let cib = xml::parse(&format!(
            "<cib have-quorum='1' validate-with='none'><configuration><nodes>\
             <node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources><clone id='all'>\
             <primitive id='db' class='ocf' provider='t' type='A'/></clone></resources>\
             </configuration><status>{}{}</status></cib>",
            state(1, "start", 0, 0),
            state(2, "monitor", 2, 7)
        ));
        let cluster = Cluster::of_document(cib.unwrap().into(), "test").unwrap();
        let first = targets(&cluster, cluster.resource("all").unwrap())[0];
        let found = ["n1", "n2"].map(|it| has_failures(&cluster, first, cluster.node(it).unwrap()));
        assert_eq!(found, [false, true]);
    }

    #[test]
    fn failure_attributes_are_matched_by_name() {
        let mine = ["d".to_owned()];
        let monitor = Some(("monitor", "5s"));
        for (name, of_all, of_mine, of_monitor) in [
            ("fail-count-d#monitor_5000", true, true, true),
            ("last-failure-d#start_0", true, true, false),
            ("fail-count-d", true, true, false),
            ("fail-count-d2#monitor_5000", true, false, false),
            ("master-d", false, false, false),
        ] {
            assert_eq!(is_failure_attribute(name, None, None), of_all, "{name}");
            assert_eq!(is_failure_attribute(name, Some(&mine), None), of_mine, "{name}");
            assert_eq!(is_failure_attribute(name, Some(&mine), monitor), of_monitor, "{name}");
        }
    }
}
