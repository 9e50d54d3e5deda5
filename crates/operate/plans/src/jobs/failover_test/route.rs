//! Decides whether a service can be tested now, and on which nodes.

use admin::moves;
use scheduler::candidates::candidates;
use serde::{Deserialize, Serialize};
use status::model::{Failure, Node, Resource, ResourceRole, ResourceState, build};

use crate::ClusterSnapshot;
use crate::error::{Error, ErrorKind, Result};
use crate::jobs::turns;

/// Why a node has failed the test, or is left out.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Finding {
    pub node: String,
    pub why: String,
}

impl Finding {
    pub fn new(node: &str, why: impl Into<String>) -> Finding {
        Finding { node: node.into(), why: why.into() }
    }

    pub(super) fn of(it: &Failure) -> Finding {
        let reason = it.says.as_ref().unwrap_or(&it.name).trim_end_matches('.');
        Finding::new(&it.node, format!("The {} of {} has failed: {reason}.", it.task, it.resource))
    }
}

/// It has no node that the constraints exclude.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Route {
    /// The outermost group or clone.
    pub resource: String,
    pub origin: String,
    pub others: Vec<String>,
    /// The nodes on which the service has already failed.
    pub broken: Vec<Finding>,
    pub left_out: Vec<Finding>,
}

/// The primitives of a resource.
pub(super) fn leaves<'a>(snapshot: &'a ClusterSnapshot, id: &str) -> Vec<&'a Resource> {
    match snapshot.enabled(id) {
        Some(it) if !it.members.is_empty() => {
            it.members.iter().flat_map(|id| leaves(snapshot, id)).collect()
        }
        other => Vec::from_iter(other),
    }
}

/// The one node on which all of the service runs, or is promoted.
pub fn active_node<'a>(snapshot: &'a ClusterSnapshot, id: &str) -> Option<&'a str> {
    let node = |it: &'a Resource| {
        let all =
            it.instances.iter().filter(|at| !it.promotable || at.role == ResourceRole::Promoted);
        match Vec::from_iter(all)[..] {
            [only] if only.state == ResourceState::Running => Some(&*only.node),
            _ => None,
        }
    };
    leaves(snapshot, id).into_iter().map(node).reduce(|a, b| a.filter(|_| a == b))?
}

pub(super) fn can_take(snapshot: &ClusterSnapshot, id: &str, node: &str) -> bool {
    let all = leaves(snapshot, id);
    let is_promotable =
        |it: &&Resource| !it.promotable || turns::is_promotable_on(snapshot, it, node);
    all.iter().all(|it| it.may_run.iter().any(|it| it == node)) && all.iter().any(is_promotable)
}

impl Route {
    /// # Errors
    /// The service does not run steadily on one node, or other planned work is in progress.
    pub fn of(snapshot: &ClusterSnapshot, name: &str) -> Result<Route> {
        let model = &snapshot.model;
        let parents =
            std::iter::successors(model.resource(name), |it| model.resource(it.parent.as_ref()?));
        let known = model.resources.iter().map(|it| &*it.id);
        let top = parents.last().ok_or_else(|| Error::unknown("resource", name, known))?;
        let id = &top.id;
        let refused =
            |why: &str| Err(Error::new(ErrorKind::Refused, format!("Cannot test {id}: {why}.")));
        if let Some(job) = status::jobs::summaries(&snapshot.cib, snapshot.now).first() {
            return refused(&format!(
                "other planned work is in progress ({}). Repeat when `quorate jobs` lists none",
                job.step
            ));
        }
        let origin = match active_node(snapshot, id) {
            _ if !snapshot.can_decide() => {
                return refused(&format!("the cluster waits for {}", snapshot.activity()));
            }
            _ if !snapshot.is_managed(id) => {
                return refused("the cluster does not manage it. End the maintenance first");
            }
            _ if moves::preference_of(&snapshot.cib, id).is_some() => {
                return refused(&format!(
                    "an earlier move holds it on its node. Run `crm resource clear {id}` first"
                ));
            }
            Some(node) if top.next.is_empty() => node,
            None if top.instances.len() > 1 && !top.promotable => {
                return refused("it runs on several nodes, so it does not fail over");
            }
            _ => {
                return refused(
                    "it does not run completely, or is about to move; see `quorate status`",
                );
            }
        };
        let mut route = Route { resource: id.clone(), origin: origin.into(), ..Route::default() };
        model
            .nodes
            .iter()
            .filter(|it| it.name != origin)
            .for_each(|it| route.add(snapshot, top, it));
        if route.others.is_empty() && route.broken.is_empty() {
            return refused(&format!("no other node can take it; see `quorate explain {id}`"));
        }
        Ok(route)
    }

    fn add(&mut self, snapshot: &ClusterSnapshot, top: &Resource, node: &Node) {
        let (name, members) = (&node.name, leaves(snapshot, &top.id));
        if can_take(snapshot, &top.id, name) && !node.maintenance {
            return self.others.push(name.clone());
        }
        if let Some(failure) = top.failures.iter().find(|it| it.node == *name) {
            return self.broken.push(Finding::of(failure));
        }
        let all = candidates(&snapshot.cib, name, build::input(&snapshot.cib, snapshot.now.s()));
        let why = match () {
            () if all
                .iter()
                .any(|it| !it.is_allowed && members.iter().any(|own| own.id == it.id)) =>
            {
                return;
            }
            () if !turns::is_online(snapshot, name) => "It is not online.",
            () if node.standby => "It is in standby.",
            () if node.maintenance => "It is in maintenance.",
            () if top.promotable => "The agent allows no promotion there.",
            () => "A ban or a rule keeps the service off it.",
        };
        self.left_out.push(Finding::new(name, why));
    }
}
