//! Simulates `ocf:pacemaker:attribute`, whose only work is to set the attribute that rules read.
//! `crm_simulate` does not, as upstream's does not.

use std::sync::Arc;

use xml::Element;

use super::Step;
use super::inject::set_attr;
use crate::Cluster;
use crate::text::base_id;

/// Sets the attributes for the starts and stops among `steps`. Returns whether there was one.
pub(crate) fn set_agent_attributes(
    cib: &mut Arc<Element>,
    cluster: &Cluster,
    steps: &[Step],
) -> bool {
    let agent = [Some("attribute"), Some("ocf"), Some("pacemaker")];
    let mut is_changed = false;
    for ix in cluster.primitives() {
        let resource = &cluster.rscs[ix];
        if resource.agent.iter().map(Option::as_deref).ne(agent) {
            continue;
        }
        let id = if resource.unique { &resource.id } else { base_id(&resource.id) };
        for step in steps {
            let Step::Resource { rsc, task, node, .. } = step else { continue };
            let (parameter, default) = match task.as_str() {
                _ if rsc != id && (resource.unique || base_id(rsc) != id) => continue,
                "start" | "migrate_from" => ("active_value", "1"),
                "stop" | "migrate_to" => ("inactive_value", "0"),
                _ => continue,
            };
            let params = cluster.params(ix, cluster.node_by_name(node));
            let name = params.get("name").map_or_else(|| format!("opa-{id}"), ToString::to_string);
            let value = params.get(parameter).map_or(default, |it| it.as_str());
            let mut states = Arc::make_mut(cib).child_or_new("status").children_mut();
            if let Some(state) = states.find(|it| it.get("uname") == Some(node)) {
                set_attr(state, &name, value);
                is_changed = true;
            }
        }
    }
    is_changed
}
