//! Looks up node names and ids, and purges removed nodes.

use std::time::Duration;

use cib::ResultCode;
use pacemaker_client::attrd::Attrd;
use pacemaker_client::client::{Client, ClientError};
use pacemaker_client::controld::Controld;
use pacemaker_client::envelope;
use scheduler::ids::NodeIx;
use status::View;
use xml::Element;

use crate::error::AdminError;
use crate::source::{Call, CibLocation, OpenMode, STARTUP_TIMEOUT, Source, result_code};

/// How long to wait for the controller's reply.
const TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    /// Runs the full cluster stack.
    Cluster,
    /// Runs inside a resource, such as a virtual machine or container.
    Guest,
    /// Runs only the remote executor.
    Remote,
}

/// A node listed in the configuration or the status section.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Node {
    pub kind: Kind,
    pub name: String,
    /// The Corosync node id of a cluster node; the name of any other node.
    pub id: String,
}

/// A meta-attribute of the operation, if a resource agent runs this program.
fn agent_variable(name: &str) -> Option<String> {
    std::env::var(format!("OCF_RESKEY_CRM_meta_{name}")).ok().filter(|value| !value.is_empty())
}

fn agent_node() -> Option<String> {
    agent_variable("on_node").or_else(|| agent_variable("on_node_uuid"))
}

/// The node whose attributes a command reads and writes: the one that it names, or else the one
/// that a resource agent's environment selects. That is the container's host with
/// `container-attribute-target=host`. `None` means the node with the [`local_name`].
pub fn attribute_target(named: Option<&str>) -> Option<String> {
    if let Some(name) = other_than_local(named) {
        return Some(name.to_owned());
    }
    let target = agent_variable("container_attribute_target");
    let is_for_host = target.is_some_and(|target| target.eq_ignore_ascii_case("host"));
    agent_variable("physical_host").filter(|_| is_for_host).or_else(agent_node)
}

/// The node that a command names, or else the [`local_name`]. Use it for a node's own state, such
/// as standby and fail counts, which `container-attribute-target` does not redirect.
pub fn named_or_local(named: Option<&str>) -> Result<String, ResultCode> {
    other_than_local(named).map_or_else(local_name, |name| Ok(name.to_owned()))
}

/// The name, unless it is empty or an alias for the local node.
fn other_than_local(named: Option<&str>) -> Option<&str> {
    named.filter(|name| !matches!(*name, "" | "localhost" | "auto"))
}

/// The local node's name, from a resource agent's environment or else from the controller.
pub fn local_name() -> Result<String, ResultCode> {
    if let Some(name) = agent_node() {
        return Ok(name);
    }
    let info = Controld::connect_patiently("crm_node", STARTUP_TIMEOUT)
        .and_then(|mut controller| controller.node_info(None, None, TIMEOUT))
        .map_err(result_code)?;
    info.uname.ok_or(ResultCode::ENXIO)
}

/// The node that has this host's name, or else the node with the [`local_name`].
pub fn on_this_host(location: &CibLocation, view: &View) -> Option<NodeIx> {
    let host = base::paths::host_name();
    let by_cluster = || {
        let name = location.is_local().then(local_name)?.ok()?;
        view.sched.node_by_name(&name)
    };
    view.sched.node_by_name(&host).or_else(by_cluster)
}

/// All nodes in a CIB: cluster nodes in document order, then guest and remote nodes.
pub fn all(cib: &Element) -> Vec<Node> {
    let mut nodes: Vec<Node> = Vec::new();
    let mut add = |kind, name: &str, id: &str| {
        if !name.is_empty() && !nodes.iter().any(|node| node.name == name) {
            nodes.push(Node { kind, name: name.to_owned(), id: id.to_owned() });
        }
    };
    for node in cib.at(&["configuration", "nodes"]).into_iter().flat_map(Element::children) {
        if node.get("type") != Some("remote") {
            add(Kind::Cluster, node.get("uname").unwrap_or(""), node.id().unwrap_or(""));
        }
    }
    let resources = cib.at(&["configuration", "resources"]);
    for nvpair in
        resources.into_iter().flat_map(Element::descendants).filter(|e| e.name() == "nvpair")
    {
        if nvpair.get("name") == Some("remote-node") {
            let name = nvpair.get("value").unwrap_or("");
            add(Kind::Guest, name, name);
        }
    }
    for primitive in
        resources.into_iter().flat_map(Element::descendants).filter(|e| e.name() == "primitive")
    {
        let is = |attr, value| primitive.get(attr) == Some(value);
        if is("class", "ocf") && is("provider", "pacemaker") && is("type", "remote") {
            add(Kind::Remote, primitive.id().unwrap_or(""), primitive.id().unwrap_or(""));
        }
    }
    for state in cib.child("status").into_iter().flat_map(Element::children) {
        if state.get("remote_node") == Some("true") {
            let name = state.get("uname").or(state.id()).unwrap_or("");
            add(Kind::Guest, name, state.id().unwrap_or(name));
        }
    }
    nodes
}

/// Finds a node by name, ignoring case, or else by id.
pub fn find<'a>(nodes: &'a [Node], name: &str) -> Option<&'a Node> {
    let named = nodes.iter().find(|node| node.name.eq_ignore_ascii_case(name));
    named.or_else(|| nodes.iter().find(|node| node.id == name))
}

/// Reads the CIB and looks up a node with [`find`].
pub fn of_name(source: &mut Source, name: &str) -> Result<Option<Node>, ResultCode> {
    let answer = source.call(&Call { op: "cib_query", ..Call::default() })?;
    if answer.rc != ResultCode::OK {
        return Err(answer.rc);
    }
    let Some(cib) = answer.output else { return Ok(None) };
    Ok(find(&all(&cib), name).cloned())
}

/// Removes a node that has left permanently from the CIB, the attribute managers and the daemons'
/// caches. `name` may also be a node id.
///
/// # Errors
/// A request to a daemon failed. Earlier steps remain in effect.
pub fn purge(location: &CibLocation, tool: &'static str, name: &str) -> Result<(), AdminError> {
    let id = name.parse::<u32>().ok();
    let attr = if id.is_some() { "id" } else { "uname" };
    let mut source = location.open(tool, OpenMode::ReadWrite).map_err(AdminError::NoCib)?;
    for (section, tag) in [("nodes", "node"), ("status", "node_state")] {
        let data = Element::new(tag).with(attr, name);
        let call =
            Call { op: "cib_delete", section: Some(section), data: Some(&data), ..Call::default() };
        let answer = source.call(&call).map_err(AdminError::Refused)?;
        if !matches!(answer.rc, ResultCode::OK | ResultCode::ENXIO) {
            return Err(AdminError::Refused(answer.rc));
        }
    }
    let refused = |error: ClientError| AdminError::Refused(result_code(error));
    Attrd::connect_patiently(tool, STARTUP_TIMEOUT)
        .and_then(|mut attrd| attrd.remove_node(Some(name), None))
        .map_err(refused)?;
    let mut controller = Controld::connect_patiently(tool, STARTUP_TIMEOUT)
        .map_err(|error| AdminError::NoController(result_code(error)))?;
    controller.forget_node(id, Some(name).filter(|_| id.is_none())).map_err(refused)?;
    let sender = envelope::sender(tool);
    for service in ["pacemakerd", "stonith-ng"] {
        let mut request = envelope::request("rm_node_cache", Some(service), &sender, None, None);
        request.set(attr, name);
        Client::connect(service)
            .and_then(|mut daemon| daemon.send(&request, 0))
            .map_err(refused)?;
    }
    Ok(())
}
