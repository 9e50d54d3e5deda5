//! The requests that an administrator's commands send to the daemons of a host.

use generate::parts::{element, pairs};
use pacemaker::controld::core::Input;
use pacemaker_client::cib::{Op, Request, call};
use pacemaker_client::fenced::options;
use xml::Element;

use super::host::{ADMIN, Env, Host, PATCHING, Port, Queued, WAITING};

/// `cibadmin`, as the client `who`.
pub(crate) fn configure(
    host: &mut Host,
    env: &mut Env<'_>,
    who: u64,
    op: Op,
    section: &str,
    data: Element,
) {
    let Some(mut calls) = host.connect_cib(env, who, "cibadmin", &[]) else { return };
    let request = Request {
        section: Some(section),
        data: Some(data),
        options: call::CAN_CREATE,
        ..Request::default()
    };
    let (_, command) = calls.command(op, &request, request.options);
    host.put(env, Port::ToCib(who), Queued::Xml(command));
}

/// Sends a patch as a new client, and returns that client.
pub(crate) fn patch(host: &mut Host, env: &mut Env<'_>, patch: Element) -> u64 {
    host.next_pid += 1;
    let client = PATCHING + u64::from(host.next_pid);
    if let Some(mut calls) = host.connect_cib(env, client, "quorate", &[]) {
        let request = Request { data: Some(patch), ..Request::default() };
        let (_, command) = calls.command(Op::Patch, &request, request.options);
        host.put(env, Port::ToCib(client), Queued::Xml(command));
    }
    client
}

/// Adds a constraint with score 0, which affects no resource, and waits for the reply.
pub(crate) fn change(host: &mut Host, env: &mut Env<'_>, number: u64) {
    let data = Element::new("rsc_location")
        .with("id", format!("change-{}", WAITING + number))
        .with("rsc", "a")
        .with("node", "n1")
        .with("score", "0");
    let data = Element::new("constraints").with_child(data);
    configure(host, env, WAITING + number, Op::Modify, "constraints", data);
}

/// Whether the CIB has the constraint of a [`change`].
pub(crate) fn has_change(cib: &Element, id: &str) -> bool {
    cib.at(&["configuration", "constraints"])
        .is_some_and(|constraints| constraints.children().any(|element| element.id() == Some(id)))
}

/// `stonith_admin`. Returns false if the fencer is not running.
pub(crate) fn fence(
    host: &mut Host,
    env: &mut Env<'_>,
    target: usize,
    action: &str,
    is_confirmed: bool,
) -> bool {
    let bits = if is_confirmed { options::MANUAL_ACK } else { options::ALLOW_SELF };
    let fence = Element::new("st_fence")
        .with("st_target", format!("n{}", target + 1))
        .with("st_device_action", action)
        .with("st_timeout", "120")
        .with("st_tolerance", "0")
        .with("st_delay", "0");
    host.next_pid += 1;
    let pid = host.next_pid;
    if !host.connect_fencer(env, ADMIN, "stonith_admin", pid, &[]) {
        return false;
    }
    let command = Element::new("stonith_command")
        .with("__name__", "stonith_command")
        .with("t", "stonith-ng")
        .with("st_async_id", format!("admin-{pid}"))
        .with("st_op", "st_fence")
        .with("st_callid", "2")
        .with("st_callopt", (bits | options::SYNC).to_string())
        .with("st_timeout", "120")
        .with("st_delay", "0")
        .with_child(Element::new("st_calldata").with_child(fence));
    host.put(env, Port::ToFencer(ADMIN), Queued::Xml(command));
    true
}

/// `attrd_updater`, for the host itself. Returns false if the attribute manager is not running.
pub(crate) fn set_attribute(host: &mut Host, env: &mut Env<'_>, name: &str, value: &str) -> bool {
    let update = Element::new("attrd_update")
        .with("t", "attrd")
        .with("src", "attrd_updater")
        .with("task", "update")
        .with("attr_name", name)
        .with("attr_value", value)
        .with("attr_is_private", "0")
        .with("attr_is_remote", "0");
    host.update_attribute(env, &update)
}

/// The first step of a refresh.
pub(crate) fn clear_failures(host: &mut Host, env: &mut Env<'_>, resource: &str) {
    let request = [("t", "attrd"), ("task", "clear-failure"), ("attr_resource", resource)];
    host.update_attribute(env, &element("create_attrd_op", &request));
}

/// `crm_resource --cleanup` of a Dummy resource that has failed on one node.
pub(crate) fn clean_up(host: &mut Host, env: &mut Env<'_>, resource: &str, node: &str) {
    let request = [("t", "attrd"), ("task", "clear-failure"), ("attr_resource", resource)];
    host.update_attribute(env, &element("create_attrd_op", &request).with("attr_host", node));
    refresh(host, env, resource, node, true);
}

/// `crm_resource --refresh` of a Dummy resource on one node.
pub(crate) fn refresh(
    host: &mut Host,
    env: &mut Env<'_>,
    resource: &str,
    node: &str,
    is_online: bool,
) {
    let primitive = Element::new("primitive")
        .with("id", resource)
        .with("class", "ocf")
        .with("provider", "heartbeat")
        .with("type", "Dummy");
    let mut data = Element::new("rsc_op")
        .with("transition-key", "0:1:0:xxxxxxxx-xrsc-opxx-xcrm-resourcexxxx")
        .with("on_node", node)
        .with_child(primitive);
    if !is_online {
        data.set("mode", "cib");
    }
    let mut message = Element::new("create_request_adv")
        .with("t", "crmd")
        .with("subt", "request")
        .with("reference", "refresh")
        .with("crm_task", "lrm_delete")
        .with("crm_sys_to", if is_online { "lrmd" } else { "crmd" })
        .with_child(Element::new("crm_xml").with_child(data));
    if is_online {
        message.set("crm_host_to", node);
    }
    let input = Input::ClientMessage { client: "crm_resource", user: "root", message: &message };
    host.controld_input(env, input);
}

/// Sets a permanent attribute of the host with the index `node`.
pub(crate) fn set_node_attribute(
    host: &mut Host,
    env: &mut Env<'_>,
    node: usize,
    name: &str,
    on: bool,
) {
    let (id, value) = ((node + 1).to_string(), if on { "on" } else { "off" });
    let set = pairs("instance_attributes", &format!("nodes-{id}"), &[(name, value)]);
    let data = element("node", &[("id", &id), ("uname", &format!("n{id}"))]).with_child(set);
    configure(host, env, ADMIN, Op::Modify, "nodes", data);
}

/// Whether [`set_node_attribute`] has turned an attribute on.
pub(crate) fn has_node_attribute(cib: &Element, node: &str, name: &str) -> bool {
    let mut nodes = cib.at(&["configuration", "nodes"]).into_iter().flat_map(Element::children);
    value_in(nodes.find(|it| it.get("uname") == Some(node)), name) == Some("on")
}

/// The value of a name in the attribute sets of `owner`.
pub(crate) fn value_in<'a>(owner: Option<&'a Element>, name: &str) -> Option<&'a str> {
    owner?
        .children()
        .flat_map(Element::children)
        .find(|it| it.get("name") == Some(name))?
        .get("value")
}
