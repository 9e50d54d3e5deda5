//! Detects configuration changes that would unintentionally stop a running service.
//!
//! The cluster stops a resource that is removed from the configuration. If the same service is
//! added under another id, the cluster finds it running and then stops it under the old id. A
//! resource in maintenance mode is also stopped when it is removed, because its maintenance flag is
//! removed with it.

use std::collections::BTreeSet;

use admin::cluster::Cluster;
use agents::class::Class;
use cib::settings::{MAINTENANCE_MODE, Values};
use scheduler::ids::RscIx;
use xml::Element;

use crate::InstalledAgents;
use crate::checks::{agent_of, parameters_of, primitives, template_of};
use crate::session::Session;

/// Agents that store their state by resource id, so that a renamed resource is independent of the
/// old one.
const STATE_BY_ID: [&str; 3] = ["Delay", "Dummy", "Stateful"];

/// Whether the cluster can stop a running resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Management {
    Managed,
    /// The resource is unmanaged or in maintenance mode.
    Unmanaged,
    /// The whole cluster, or the resource's node, is in maintenance mode.
    ClusterOrNodeMaintenance,
}

/// How a resource is managed, or `None` if it is not running.
pub fn management(cluster: &Cluster, id: &str) -> Option<Management> {
    let rsc = cluster.find(id)?;
    if cluster.running_on(id).ok()?.is_empty() {
        return None;
    }
    let sched = &cluster.view.sched;
    let parts: Vec<RscIx> = cluster.view.parts_of(rsc);
    let is_unmanaged = |part: &RscIx| {
        let part = &sched.rscs[*part];
        !part.active.is_empty() && (!part.managed || part.maintenance)
    };
    if !parts.iter().any(is_unmanaged) {
        return Some(Management::Managed);
    }
    let is_cluster_or_node_maintenance = Values::without_rules(&cluster.view.cib)
        .get(&MAINTENANCE_MODE)
        || parts
            .iter()
            .flat_map(|part| &sched.rscs[*part].active)
            .all(|node| sched.nodes[*node].maintenance);
    Some(if is_cluster_or_node_maintenance {
        Management::ClusterOrNodeMaintenance
    } else {
        Management::Unmanaged
    })
}

/// One error message for each running service that a commit would unintentionally stop.
pub fn unintended_stops(
    read_state: impl FnOnce() -> Option<Cluster>,
    session: &Session,
    agents: &InstalledAgents,
) -> Vec<String> {
    let (before, after) = (primitives(session.original()), primitives(session.cib()));
    let gone: Vec<&str> = before.keys().filter(|id| !after.contains_key(*id)).copied().collect();
    if gone.is_empty() {
        return Vec::new();
    }
    let Some(cluster) = read_state() else { return Vec::new() };
    let new: Vec<Service<'_>> = after
        .iter()
        .filter(|(id, _)| !before.contains_key(*id))
        .map(|(_, primitive)| Service::of(primitive, session.cib()))
        .collect();
    let mut reasons = Vec::new();
    for id in gone {
        let Some(management) = management(&cluster, id) else { continue };
        let old = Service::of(before[id], session.original());
        if let Some(successor) = new.iter().find(|new| old.is_same_service(new, agents)) {
            reasons.push(format!(
                "cannot rename a running resource ({id}): stopping the old id would also stop \
                 {}, because both control the same service; stop {id} first \
                 (`crm resource stop {id}`)",
                successor.id
            ));
        } else if management == Management::Unmanaged {
            reasons.push(unmanaged_error(id, "would be stopped if deleted"));
        }
    }
    reasons
}

/// The error for an attempt to delete a running resource that the cluster does not manage. `what`
/// states the consequence, such as "would be stopped if deleted".
pub fn unmanaged_error(id: &str, what: &str) -> String {
    format!(
        "resource {id} is running and is in maintenance or not managed: it {what}; return it to \
         cluster control first (`crm resource maintenance {id} off`, `crm resource manage {id}`). \
         If its node or the cluster is in maintenance mode, use `crm node ready NODE` or \
         `crm maintenance off`"
    )
}

/// The agent and parameters that identify the service behind a primitive.
struct Service<'a> {
    id: &'a str,
    /// The element that names the agent: the primitive or its template.
    agent: &'a Element,
    parameters: BTreeSet<(&'a str, &'a str)>,
}

impl<'a> Service<'a> {
    fn of(primitive: &'a Element, cib: &'a Element) -> Service<'a> {
        let agent = template_of(primitive, cib).unwrap_or(primitive);
        let parameters = parameters_of(primitive, cib);
        let id = primitive.id().unwrap_or("");
        Service { id, agent, parameters }
    }

    /// Whether both primitives control the same service, so that stopping one stops the other.
    fn is_same_service(&self, other: &Service<'_>, agents: &InstalledAgents) -> bool {
        let same_agent = agent_of(self.agent) == agent_of(other.agent);
        let kind = self.agent.get("type").unwrap_or("");
        match self.agent.get("class").and_then(Class::parse) {
            // The fencer registers a device under its resource id, so two ids are two devices.
            None | Some(Class::Stonith) => false,
            Some(Class::Ocf) if STATE_BY_ID.contains(&kind) => {
                same_agent
                    && self
                        .parameters
                        .iter()
                        .any(|pair| pair.0 == "state" && other.parameters.contains(pair))
            }
            Some(Class::Ocf) => {
                same_agent && self.parameters == other.parameters
                    || self.shares_unique_value(other, agents)
            }
            // For systemd and LSB, the name identifies the service.
            Some(_) => same_agent,
        }
    }

    /// Whether both have the same value for a parameter that the agent declares unique.
    fn shares_unique_value(&self, other: &Service<'_>, agents: &InstalledAgents) -> bool {
        let common: Vec<&str> =
            self.parameters.intersection(&other.parameters).map(|(name, _)| *name).collect();
        if common.is_empty() {
            return false;
        }
        let name = agent_of(self.agent).and_then(|agent| agents.name(&agent));
        let metadata = name.filter(|name| agents.places().exists(name));
        let metadata = metadata.and_then(|name| agents.metadata(&name).ok());
        metadata.is_some_and(|metadata| {
            common.iter().any(|name| {
                let parameter = metadata.parameter(name);
                parameter.is_some_and(|one| one.unique || one.unique_group.is_some())
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_same_as_old(cib: &Element, id: &str) -> bool {
        let all = primitives(cib);
        let (old, new) = (Service::of(all["old"], cib), Service::of(all[id], cib));
        old.is_same_service(&new, &InstalledAgents::system())
    }

    fn cib(old: &str, new: &str) -> Element {
        let text = format!(
            "<cib><configuration><resources><primitive id='old' {old}</primitive>\
             <primitive id='new' {new}</primitive><template id='t' class='ocf' provider='x' \
             type='Web'><instance_attributes id='ti'><nvpair id='tp' name='port' value='80'/>\
             </instance_attributes></template></resources></configuration></cib>"
        );
        xml::parse(&text).unwrap()
    }

    #[test]
    fn renamed_service_is_recognised() {
        let web = |port: &str| {
            format!(
                "class='ocf' provider='x' type='Web'><instance_attributes id='i{port}'>\
                 <nvpair id='p{port}' name='port' value='{port}'/></instance_attributes>"
            )
        };
        let dummy = "class='ocf' provider='x' type='Dummy'>";
        for (old, new, same) in [
            (web("80"), web("80"), true),
            (web("80"), web("81"), false),
            (web("80"), "template='t'>".to_owned(), true),
            (
                "class='systemd' type='nginx'>".to_owned(),
                "class='systemd' type='nginx'>".to_owned(),
                true,
            ),
            (
                "class='systemd' type='nginx'>".to_owned(),
                "class='systemd' type='sshd'>".to_owned(),
                false,
            ),
            (dummy.to_owned(), dummy.to_owned(), false),
            ("class='stonith' type='f'>".to_owned(), "class='stonith' type='f'>".to_owned(), false),
        ] {
            assert_eq!(is_same_as_old(&cib(&old, &new), "new"), same, "{old} {new}");
        }
    }
}
