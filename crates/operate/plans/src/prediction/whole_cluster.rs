//! What the resources do after the commands of `quorate cluster` that are not jobs.

use admin::source::{Call, Source, call};
use cib::ResultCode;
use forecast::harm::Asked;
use status::model::build;
use status::secrets::Secrets;
use xml::Element;

use crate::{ClusterSnapshot, Prediction};

fn predict(
    snapshot: &ClusterSnapshot,
    after: &Element,
    asked: &Asked,
    secrets: &Secrets,
) -> Prediction {
    let known = (build::input(&snapshot.cib, snapshot.now.s()), snapshot.voters.clone());
    Prediction::with_goal(&[], (&snapshot.cib, after), (&[], asked), &[], known, secrets)
}

/// `after` has new fence devices or a new remote node, or enables fencing. That asks for no stop.
pub fn addition(snapshot: &ClusterSnapshot, after: &Element, secrets: &Secrets) -> Prediction {
    predict(snapshot, after, &Asked::default(), secrets)
}

/// A host joins as a cluster node, with this id in `corosync.conf`. It runs no resource yet.
pub fn new_node(snapshot: &ClusterSnapshot, id: u32, name: &str, secrets: &Secrets) -> Prediction {
    let (mut cib, id) = (snapshot.cib.clone(), id.to_string());
    let is_same = |it: &Element| it.id() == Some(&id) && it.get("uname") == Some(name);
    let is_other = |it: &Element| it.id() != Some(&id) && it.get("uname") != Some(name);
    // A host that has left by force still has its entry, and gets its attributes back.
    let nodes = cib.child_or_new("configuration").child_or_new("nodes");
    nodes.retain_children(|it| is_same(it) || is_other(it));
    if !nodes.children().any(is_same) {
        nodes.push(Element::new("node").with("id", &id).with("uname", name));
    }
    let state = Element::new("node_state").with("id", &id).with("uname", name);
    let state = state.with("in_ccm", "true").with("crmd", "online");
    let status = cib.child_or_new("status");
    status.retain_children(is_other);
    status.push(state.with("join", "member").with("expected", "member"));
    addition(snapshot, &cib, secrets)
}

/// The partition gets quorum.
pub fn forced_quorum(snapshot: &ClusterSnapshot, secrets: &Secrets) -> Prediction {
    predict(snapshot, &snapshot.cib.clone().with("have-quorum", "1"), &Asked::default(), secrets)
}

/// The cluster stops on all nodes.
///
/// # Errors
/// The CIB does not accept the standby.
pub fn stop(snapshot: &ClusterSnapshot, secrets: &Secrets) -> Result<Prediction, ResultCode> {
    let asked = Asked { stops: true, ..Asked::default() };
    Ok(predict(snapshot, &with_all_in_standby(&snapshot.cib)?, &asked, secrets))
}

/// The CIB after [`put_all_in_standby`].
///
/// # Errors
/// The CIB does not accept the standby.
pub fn with_all_in_standby(cib: &Element) -> Result<Element, ResultCode> {
    let mut copy = Source::in_memory(cib.clone().into());
    put_all_in_standby(&mut copy)?;
    let mut cib = cib.clone();
    cib.child_or_new("status").clone_from(copy.document()?.child_or_new("status"));
    Ok(cib)
}

/// The first step of a stop. Otherwise services would move to the node that begins last. It is a
/// single change, and of transient attributes, which each node's Pacemaker erases when it starts.
///
/// # Errors
/// The CIB manager rejects the change.
pub fn put_all_in_standby(source: &mut Source) -> Result<(), ResultCode> {
    let data = standby_of(&source.document()?);
    let call = Call {
        op: "cib_modify",
        section: Some("status"),
        data: Some(&data),
        options: call::QUORUM_OVERRIDE,
        host: None,
    };
    let rc = source.call(&call)?.rc;
    if rc == ResultCode::OK { Ok(()) } else { Err(rc) }
}

/// The resources of remote nodes stop together with their connections.
fn standby_of(cib: &Element) -> Element {
    let states = cib.child("status").into_iter().flat_map(|it| it.children_named("node_state"));
    let ids = states.filter(|it| it.get("remote_node") != Some("true")).filter_map(Element::id);
    let standby = |id: &str| {
        let pair = Element::new("nvpair").with("id", format!("status-{id}-standby"));
        let set = Element::new("instance_attributes").with("id", format!("status-{id}"));
        let set = set.with_child(pair.with("name", "standby").with("value", "on"));
        let attributes = Element::new("transient_attributes").with("id", id).with_child(set);
        Element::new("node_state").with("id", id).with_child(attributes)
    };
    ids.map(standby).fold(Element::new("status"), Element::with_child)
}
