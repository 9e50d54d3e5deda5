//! `-Y`: shows why resources are not running. Source: `spec/cli-pacemaker.md` §8.2.

use base::CrmExit;
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::Role;
use xml::Element;

use super::Job;
use crate::output::Fail;

/// Conditions that keep a resource from starting or being promoted.
#[derive(Default)]
struct Reasons {
    remain_stopped: bool,
    unpromotable: bool,
    unmanaged: bool,
    /// The node to which a shutdown lock ties the resource.
    locked: Option<String>,
    /// The `node-health-strategy`, if it excludes the given node.
    unhealthy: Option<String>,
}

fn reasons(job: &Job<'_>, rsc: RscIx, node: Option<NodeIx>) -> Reasons {
    let sched = &job.cluster.view.sched;
    let parent = sched.top_below_bundle(rsc);
    let target = sched.target_role(rsc).or_else(|| sched.target_role(parent));
    let mut found = Reasons::default();
    match target {
        Some(Role::Stopped) => found.remain_stopped = true,
        Some(Role::Unpromoted) if sched.rscs[parent].promotable => found.unpromotable = true,
        _ => {}
    }
    found.unmanaged = !sched.rscs[rsc].managed;
    found.locked = sched.rscs[rsc].lock_node.map(|node| sched.nodes[node].name.to_string());
    let strategy = &sched.options.health_strategy;
    if let Some(node) = node
        && strategy != "none"
        && !strategy.is_empty()
    {
        let health = scheduler::status_text::health(sched, node);
        if health < 0 || health == 0 && strategy == "only-green" {
            found.unhealthy = Some(strategy.to_string());
        }
    }
    found
}

/// Prints the reasons as text, and returns them as a `<check>` element.
fn print_reasons(job: &mut Job<'_>, rsc: RscIx, node: Option<NodeIx>) -> Element {
    let found = reasons(job, rsc, node);
    // A member of a group or clone is reported under its top-level parent.
    let id =
        job.cluster.view.sched.rscs[job.cluster.view.sched.top_below_bundle(rsc)].id.to_string();
    let mut check = Element::new("check").with("id", id.as_str());
    if found.remain_stopped {
        job.out.line(&format!("Configuration specifies '{id}' should remain stopped"));
        check.set("remain_stopped", "true");
    }
    if found.unpromotable {
        job.out.line(&format!("Configuration specifies '{id}' should not be promoted"));
        check.set("promotable", "false");
    }
    if found.unmanaged {
        job.out.line(&format!(
            "Configuration prevents cluster from stopping or starting unmanaged '{id}'"
        ));
        check.set("unmanaged", "true");
    }
    if let Some(node) = &found.locked {
        job.out.line(&format!("'{id}' is locked to node {node} due to shutdown"));
        check.set("locked-to", node.as_str());
    }
    if let Some(strategy) = &found.unhealthy {
        job.out.line(&format!(
            "'{id}' cannot run on unhealthy nodes due to node-health-strategy='{strategy}'"
        ));
        check.set("unhealthy", "true");
    }
    check
}

/// Whether any instance or member is active.
fn runs(job: &Job<'_>, rsc: RscIx) -> bool {
    !job.cluster.view.sched.active_nodes(rsc).is_empty()
}

fn runs_on(job: &Job<'_>, rsc: RscIx, node: NodeIx) -> bool {
    job.cluster
        .view
        .parts_of(rsc)
        .into_iter()
        .any(|part| job.cluster.view.sched.rscs[part].active.contains(&node))
}

/// Prints whether each resource is running, and any settings that prevent it.
pub(super) fn show(job: &mut Job<'_>) -> Result<CrmExit, Fail> {
    let node = job.node()?;
    let host = node.map(|node| job.cluster.view.sched.nodes[node].name.to_string());
    let mut reason = Element::new("reason");
    if job.name().is_some() {
        let rsc = job.resource()?;
        let id = job.cluster.view.sched.rscs[rsc].id.to_string();
        match (node, &host) {
            (Some(node), Some(host)) => {
                if runs_on(job, rsc, node) {
                    job.out.line(&format!("Resource {id} is running on host {host}"));
                    reason.set("running_on", host.as_str());
                } else {
                    job.out.line(&format!("Resource {id} is not running on host {host}"));
                }
            }
            _ => {
                let running = runs(job, rsc);
                job.out.line(&format!(
                    "Resource {id} is {}running",
                    if running { "" } else { "not " }
                ));
                reason.set("running", if running { "true" } else { "false" });
            }
        }
        let check = print_reasons(job, rsc, node);
        reason.push(check);
        job.out.xml(|| reason);
        return Ok(CrmExit::Ok);
    }
    let mut all = Element::new("resources");
    let list: Vec<(RscIx, bool)> = match node {
        Some(node) => {
            let running = &job.cluster.view.sched.nodes[node].running;
            running.iter().map(|rsc| (*rsc, true)).collect()
        }
        None => {
            let sched = &job.cluster.view.sched;
            sched.top.iter().map(|rsc| (*rsc, runs(job, *rsc))).collect()
        }
    };
    for (rsc, running) in list {
        let id = job.cluster.view.sched.rscs[rsc].id.to_string();
        let mut element = Element::new("resource").with("id", id.as_str());
        element.set("running", if running { "true" } else { "false" });
        match &host {
            Some(host) => {
                job.out.line(&format!("Resource {id} is running on host {host}"));
                element.set("host", host.as_str());
            }
            None => {
                job.out.line(&format!(
                    "Resource {id} is {}running",
                    if running { "" } else { "not " }
                ));
            }
        }
        element.push(print_reasons(job, rsc, node));
        all.push(element);
    }
    reason.push(all);
    job.out.xml(|| reason);
    Ok(CrmExit::Ok)
}
