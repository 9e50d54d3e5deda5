//! Names and ids of nodes, as tools need them.

use std::time::Duration;

use cib::Rc;
use pacemaker_client::attrd::Attrd;
use pacemaker_client::client::{Client, ClientError};
use pacemaker_client::controld::Controld;
use pacemaker_client::envelope;
use scheduler::ids::NodeIx;
use status::View;
use xml::Element;

use crate::error::AdminError;
use crate::source::{Call, CibLocation, OpenMode, PATIENCE, Source, result_code};

/// How long the controller may take to answer.
const TIMEOUT: Duration = Duration::from_secs(30);

/// What kind of member a node is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    /// Runs the cluster's daemons.
    Cluster,
    /// A resource's inside.
    Guest,
    /// Runs only the remote executor.
    Remote,
}

/// A node the configuration or the status knows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Node {
    /// Its kind.
    pub kind: Kind,
    /// Its name.
    pub name: String,
    /// Its id: the ring's number for cluster nodes, the name for others.
    pub id: String,
}

/// The local node's name: what an agent's environment says, else what the controller says.
pub fn local_name() -> Result<String, Rc> {
    for variable in ["OCF_RESKEY_CRM_meta_on_node", "OCF_RESKEY_CRM_meta_on_node_uuid"] {
        if let Ok(name) = std::env::var(variable)
            && !name.is_empty()
        {
            return Ok(name);
        }
    }
    let info = Controld::connect_patiently("crm_node", PATIENCE)
        .and_then(|mut controller| controller.node_info(None, None, TIMEOUT))
        .map_err(result_code)?;
    info.uname.ok_or(Rc::ENXIO)
}

/// This host among the nodes of a state.
pub fn on_this_host(location: &CibLocation, view: &View) -> Option<NodeIx> {
    let host = base::paths::host_name();
    let by_cluster = || {
        let name = location.is_local().then(local_name)?.ok()?;
        view.sched.node_by_name(&name)
    };
    view.sched.node_by_name(&host).or_else(by_cluster)
}

/// Whether a word stands for the node that the command runs on.
pub fn is_here(word: &str) -> bool {
    matches!(word, "localhost" | "auto")
}

/// All nodes of a document: cluster nodes in its order, then guests, then remotes.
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

/// A node by its name (in any case of letters), or the node whose id it is.
pub fn find<'a>(nodes: &'a [Node], name: &str) -> Option<&'a Node> {
    let named = nodes.iter().find(|node| node.name.eq_ignore_ascii_case(name));
    named.or_else(|| nodes.iter().find(|node| node.id == name))
}

/// A node of the CIB by its name or id, see [`find`].
pub fn of_name(source: &mut Source, name: &str) -> Result<Option<Node>, Rc> {
    let answer = source.call(&Call { op: "cib_query", ..Call::default() })?;
    if answer.rc != Rc::OK {
        return Err(answer.rc);
    }
    let Some(cib) = answer.output else { return Ok(None) };
    Ok(find(&all(&cib), name).cloned())
}

/// Makes Pacemaker forget a node that left the ring for good, called by its name or id: its entries
/// in the CIB, its attributes, what the daemons remember.
///
/// # Errors
/// A daemon did not do its part; those before it did.
pub fn purge(location: &CibLocation, tool: &'static str, name: &str) -> Result<(), AdminError> {
    let id = name.parse::<u32>().ok();
    let attr = if id.is_some() { "id" } else { "uname" };
    let mut source = location.open(tool, OpenMode::ReadWrite).map_err(AdminError::NoCib)?;
    for (section, tag) in [("nodes", "node"), ("status", "node_state")] {
        let data = Element::new(tag).with(attr, name);
        let call =
            Call { op: "cib_delete", section: Some(section), data: Some(&data), ..Call::default() };
        let answer = source.call(&call).map_err(AdminError::Refused)?;
        if !matches!(answer.rc, Rc::OK | Rc::ENXIO) {
            return Err(AdminError::Refused(answer.rc));
        }
    }
    let refused = |error: ClientError| AdminError::Refused(result_code(error));
    Attrd::connect_patiently(tool, PATIENCE)
        .and_then(|mut attrd| attrd.remove_node(Some(name), None))
        .map_err(refused)?;
    let mut controller = Controld::connect_patiently(tool, PATIENCE)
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
