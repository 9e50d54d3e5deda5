//! Histories and failures are forgotten, or made up.
//! Source: `spec/cli-pacemaker.md` §8.2, `spec/pacemaker-ipc.md` §7.3.

use std::time::{Duration, Instant};

use cib::Rc;
use pacemaker_client::attrd::Attrd;
use pacemaker_client::controld::Controld;
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::{NodeKind, Variant};
use xml::Element;

use crate::cluster::Cluster;
use crate::error::AdminError;
use crate::nodes::{self, Node};
use crate::nvpairs;
use crate::progress::{OnProgress, Progress};
use crate::source::{FEATURE_SET, PATIENCE, result_code};
use crate::stale::{self, Pair};

/// How long a node may take to answer.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

/// What is to be forgotten.
#[derive(Clone, Copy, Debug, Default)]
pub struct Cleanup<'a> {
    /// Of this resource; none for all.
    pub resource: Option<&'a str>,
    /// On this node; none for all.
    pub node: Option<&'a str>,
    /// Of this operation only, with its interval.
    pub operation: Option<(&'a str, &'a str)>,
    /// Only where something failed.
    pub failures_only: bool,
    /// Of the resource itself, not of the collective it is in.
    pub force: bool,
}

/// Has the cluster forget what it knows of resources, and look again.
///
/// # Errors
/// The resource or the node is not there, or a daemon did not do its part; what was told before is
/// done.
pub fn clear_history(
    cluster: &mut Cluster,
    what: &Cleanup<'_>,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let node = what.node.map(|name| cluster.node(name)).transpose()?;
    let records = Records::of(cluster, what, node)?;
    records.remove_unknown(cluster)?;
    forget_known(cluster, what, node, tell)?;
    records.wait_until_gone(cluster)
}

fn forget_known(
    cluster: &mut Cluster,
    what: &Cleanup<'_>,
    node: Option<NodeIx>,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let mut requests = Requests::new(cluster.tool);
    let Some(name) = what.resource else {
        return forget_all(cluster, what, node, requests, tell);
    };
    let subject = subject(cluster, name, what.force)?;
    let sched = &cluster.view.sched;
    let nodes = node.map_or_else(|| sched.node_order.clone(), |node| vec![node]);
    for leaf in targets(cluster, subject) {
        for node in &nodes {
            // Each node is told of the instance it runs, if it runs one.
            let shared = sched.rscs[leaf].xml.id();
            let is_it = |rsc: &RscIx| {
                sched.rscs[*rsc].xml.id() == shared && sched.uber(*rsc) == sched.uber(leaf)
            };
            let here = sched.nodes[*node].running.iter().copied().find(is_it);
            forget_one(cluster, what, &mut requests, here.unwrap_or(leaf), *node, tell)?;
        }
    }
    requests.wait(tell)
}

/// How long the attribute managers may take to delete a fail count.
const DELETION: Duration = Duration::from_secs(10);

/// Fail counts and times of failures in the document that are to be forgotten.
struct Records {
    /// The nodes that have some, and what is recorded there.
    found: Vec<(Node, Vec<Pair>)>,
}

impl Records {
    fn of(
        cluster: &mut Cluster,
        what: &Cleanup<'_>,
        node: Option<NodeIx>,
    ) -> Result<Records, AdminError> {
        let mut found = Vec::new();
        if !cluster.source.is_live() {
            return Ok(Records { found });
        }
        let resources: Option<Vec<String>> = match what.resource {
            Some(name) => {
                let subject = subject(cluster, name, what.force)?;
                let targets = targets(cluster, subject).into_iter();
                Some(targets.map(|leaf| names(cluster, leaf).0).collect())
            }
            None => None,
        };
        let is_meant = |name: &str| is_record(name, resources.as_deref(), what.operation);
        let name = node.map(|node| cluster.name_of(node));
        for node in nodes::all(&cluster.view.cib) {
            if name.as_ref().is_none_or(|name| *name == node.name) {
                let pairs = stale::in_document(&mut cluster.source, &node, &is_meant);
                let pairs = pairs.map_err(in_attributes)?;
                if !pairs.is_empty() {
                    found.push((node, pairs));
                }
            }
        }
        Ok(Records { found })
    }

    /// Removes those that the attribute managers cannot delete, as they do not know them.
    fn remove_unknown(&self, cluster: &mut Cluster) -> Result<(), AdminError> {
        self.found.iter().try_for_each(|(node, pairs)| {
            let is_meant = |name: &str| pairs.iter().any(|pair| pair.name == name);
            stale::remove(&mut cluster.source, cluster.tool, node, &is_meant).map_err(in_attributes)
        })
    }

    /// Waits until all are gone, or have been made anew by another failure.
    fn wait_until_gone(&self, cluster: &mut Cluster) -> Result<(), AdminError> {
        let deadline = Instant::now() + DELETION;
        loop {
            let mut left = Vec::new();
            for (node, pairs) in &self.found {
                let now = stale::in_document(&mut cluster.source, node, &|_| true);
                let now = now.map_err(in_attributes)?;
                // A count can be the same again; the time of the failure says whether it is.
                let is_left = |pair: &&Pair| {
                    pair.name.starts_with("last-failure-") && now.contains(pair)
                        || pair.name.starts_with("fail-count-")
                            && now.contains(pair)
                            && !pairs.iter().any(|other| other.name.starts_with("last-failure-"))
                };
                let here = pairs.iter().filter(is_left);
                left.extend(here.map(|pair| format!("{} on {}", pair.name, node.name)));
            }
            if left.is_empty() {
                return Ok(());
            }
            if Instant::now() >= deadline {
                return Err(AdminError::StillRecorded(left));
            }
            std::thread::sleep(Duration::from_millis(100));
        }
    }
}

fn in_attributes(trouble: nvpairs::AttributeError) -> AdminError {
    match trouble {
        nvpairs::AttributeError::Cib(rc) | nvpairs::AttributeError::Refused(rc) => {
            AdminError::NotForgotten(rc)
        }
        _ => AdminError::NotForgotten(Rc::ENXIO),
    }
}

/// Whether a node's attribute records failures: of these resources, or of all; of this operation, or
/// of all.
fn is_record(name: &str, resources: Option<&[String]>, operation: Option<(&str, &str)>) -> bool {
    let rest = name.strip_prefix("fail-count-").or_else(|| name.strip_prefix("last-failure-"));
    let Some(rest) = rest else { return false };
    let (resource, done) = match rest.rsplit_once('#') {
        Some((resource, done)) => (resource, Some(done)),
        None => (rest, None),
    };
    let is_wanted = |(task, interval): (&str, &str)| {
        let interval = base::interval::parse_ms(interval).unwrap_or(0);
        done == Some(format!("{task}_{interval}").as_str())
    };
    resources.is_none_or(|all| all.iter().any(|one| one == resource))
        && operation.is_none_or(is_wanted)
}

/// Tells the cluster that a resource failed on a node.
///
/// # Errors
/// As [`clear_history`].
pub fn fail(
    cluster: &Cluster,
    resource: &str,
    node: &str,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let node = cluster.node(node)?;
    let rsc = cluster.resource(resource)?;
    let leaf = cluster.view.parts_of(rsc).first().copied().unwrap_or(rsc);
    let mut requests = Requests::new(cluster.tool);
    requests.ask(cluster, "lrm_fail", leaf, node)?;
    requests.wait(tell)
}

/// Requests to controllers whose replies are still to come.
struct Requests {
    tool: &'static str,
    controller: Option<Controld>,
    open: usize,
}

impl Requests {
    fn new(tool: &'static str) -> Requests {
        Requests { tool, controller: None, open: 0 }
    }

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
                Controld::connect_patiently(self.tool, PATIENCE)
                    .map_err(|error| AdminError::NoController(result_code(error)))?,
            ),
        };
        controller
            .send(task, to, host, Some(data))
            .map_err(|error| AdminError::Unasked(result_code(error)))?;
        self.open += 1;
        Ok(())
    }

    /// Asks the controller of a node to do something to a resource there.
    fn ask(
        &mut self,
        cluster: &Cluster,
        task: &str,
        rsc: RscIx,
        node: NodeIx,
    ) -> Result<(), AdminError> {
        let sched = &cluster.view.sched;
        let n = &sched.nodes[node];
        let (known, own) = names(cluster, rsc);
        let (class, provider, kind) = sched.agent(rsc);
        // A node without controller is reached through the node that holds its connection.
        let router = match n.kind {
            NodeKind::Cluster => Some(node),
            NodeKind::Remote => n.connection.and_then(|connection| sched.current_node(connection)),
        };
        let router = router.map_or(n.name.to_string(), |ix| sched.nodes[ix].name.to_string());
        let pid = std::process::id();
        let mut data = Element::new("rsc_op")
            .with("transition-key", format!("0:{pid}:0:xxxxxxxx-xrsc-opxx-xcrm-resourcexxxx"))
            .with("on_node", n.name.as_str());
        if router != n.name.as_str() {
            data.set("router_node", router.as_str());
        }
        if !n.online {
            data.set("mode", "cib");
        }
        let mut primitive = Element::new("primitive").with("id", known.as_str());
        if known != own {
            primitive.set("long-id", own);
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

    fn wait(mut self, tell: OnProgress<'_>) -> Result<(), AdminError> {
        let Some(mut controller) = self.controller else { return Ok(()) };
        tell(Progress::Waiting { replies: self.open });
        let deadline = Instant::now() + REPLY_TIMEOUT;
        while self.open > 0 {
            let left = deadline.saturating_duration_since(Instant::now());
            match controller.next_reply(left) {
                Ok(Some(_)) => {
                    self.open -= 1;
                    tell(Progress::Answered { left: self.open });
                }
                Ok(None) => return Err(AdminError::NoReply(REPLY_TIMEOUT.as_secs())),
                Err(error) => return Err(AdminError::Unasked(result_code(error))),
            }
        }
        Ok(())
    }
}

/// The id under which the executor knows a resource, and its own.
fn names(cluster: &Cluster, rsc: RscIx) -> (String, String) {
    let sched = &cluster.view.sched;
    let own = sched.rscs[rsc].id.to_string();
    let anonymous = sched.rscs[rsc].parent.is_some() && sched.is_anonymous_clone(sched.uber(rsc));
    let known =
        if anonymous { sched.rscs[rsc].xml.id().unwrap_or(&own).to_owned() } else { own.clone() };
    (known, own)
}

/// What a name stands for: the collective it is in, unless it shall be the resource alone.
fn subject(cluster: &Cluster, name: &str, force: bool) -> Result<RscIx, AdminError> {
    let rsc = cluster.resource(name)?;
    if force {
        return Ok(rsc);
    }
    let sched = &cluster.view.sched;
    let whole = sched.uber(rsc);
    let group = sched.rscs[whole].parent.filter(|p| sched.rscs[*p].variant == Variant::Group);
    Ok(group.unwrap_or(whole))
}

/// The primitives to be cleaned: every instance where it is active, and one of an anonymous
/// clone's on each node.
fn targets(cluster: &Cluster, rsc: RscIx) -> Vec<RscIx> {
    let sched = &cluster.view.sched;
    let mut chosen: Vec<RscIx> = Vec::new();
    for leaf in cluster.view.parts_of(rsc) {
        let shared = sched.rscs[leaf].xml.id();
        let anonymous =
            sched.rscs[leaf].parent.is_some() && sched.is_anonymous_clone(sched.uber(leaf));
        if anonymous && chosen.iter().any(|other| sched.rscs[*other].xml.id() == shared) {
            continue;
        }
        chosen.push(leaf);
    }
    chosen
}

/// Whether something failed there that was not forgotten.
fn has_failures(cluster: &Cluster, rsc: RscIx, node: NodeIx) -> bool {
    let sched = &cluster.view.sched;
    let (count, last) = sched.raw_failcount(rsc, node);
    let (known, own) = names(cluster, rsc);
    count > 0
        || last > 0
        || sched.failed_ops.iter().any(|failed| {
            failed.node == sched.nodes[node].name
                && (failed.rsc == own.as_str() || failed.rsc == known.as_str())
        })
}

/// Has the attribute manager forget failures.
fn forget_failures(
    cluster: &Cluster,
    what: &Cleanup<'_>,
    node: Option<&str>,
    resource: Option<&str>,
) -> Result<(), AdminError> {
    let operation = what.operation.map(|(name, interval)| (name, Some(interval)));
    Attrd::connect_patiently(cluster.tool, PATIENCE)
        .and_then(|mut attrd| attrd.clear_failures(node, resource, operation, None, false))
        .map_err(|error| AdminError::NotForgotten(result_code(error)))
}

fn forget_one(
    cluster: &Cluster,
    what: &Cleanup<'_>,
    requests: &mut Requests,
    rsc: RscIx,
    node: NodeIx,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let (known, own) = names(cluster, rsc);
    let name = cluster.name_of(node);
    if !cluster.source.is_live() {
        tell(Progress::DryRun { what: format!("{own} on {name}") });
        return Ok(());
    }
    forget_failures(cluster, what, Some(&name), Some(&known))?;
    if !what.failures_only || has_failures(cluster, rsc, node) {
        requests.ask(cluster, "lrm_delete", rsc, node)?;
    }
    tell(Progress::Cleaned { resource: own, node: name });
    Ok(())
}

fn forget_all(
    cluster: &Cluster,
    what: &Cleanup<'_>,
    node: Option<NodeIx>,
    mut requests: Requests,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let name = node.map(|node| cluster.name_of(node));
    let place = name.clone().unwrap_or_else(|| "all nodes".to_owned());
    if !cluster.source.is_live() {
        tell(Progress::DryRun { what: place });
        return Ok(());
    }
    forget_failures(cluster, what, name.as_deref(), None)?;
    if !what.failures_only {
        let mut data = Element::new("data_for_probe_again");
        if let Some(name) = &name {
            data.set("on_node", name.as_str());
        }
        requests.send("probe_again", "crmd", name.as_deref(), data)?;
        return requests.wait(tell);
    }
    let sched = &cluster.view.sched;
    let mut failed: Vec<(RscIx, NodeIx)> = Vec::new();
    for failure in &sched.failed_ops {
        let (Some(rsc), Some(at)) =
            (sched.find_resource(&failure.rsc), sched.node_by_name(&failure.node))
        else {
            continue;
        };
        if node.is_none_or(|node| node == at) && !failed.contains(&(rsc, at)) {
            failed.push((rsc, at));
        }
    }
    for (rsc, at) in failed {
        requests.ask(cluster, "lrm_delete", rsc, at)?;
    }
    tell(Progress::CleanedAll { place });
    requests.wait(tell)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_known_by_their_names() {
        let mine = ["d".to_owned()];
        let monitor = Some(("monitor", "5s"));
        for (name, of_all, of_mine, of_monitor) in [
            ("fail-count-d#monitor_5000", true, true, true),
            ("last-failure-d#start_0", true, true, false),
            ("fail-count-d", true, true, false),
            ("fail-count-d2#monitor_5000", true, false, false),
            ("master-d", false, false, false),
        ] {
            assert_eq!(is_record(name, None, None), of_all, "{name}");
            assert_eq!(is_record(name, Some(&mine), None), of_mine, "{name}");
            assert_eq!(is_record(name, Some(&mine), monitor), of_monitor, "{name}");
        }
    }
}
