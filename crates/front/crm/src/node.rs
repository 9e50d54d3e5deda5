//! The `node` level: node states and attributes.

use admin::attributes::{Attributes, Lifetime};
use admin::log;
use admin::nvpairs::{AttributeError, Selector};
use admin::source::{CibLocation, OpenMode};
use cib::presence::MembershipAttr;
use plans::Op;

use crate::builtin;
use crate::commands::NodeCmd as Cmd;
use crate::console;
use crate::outcome::Outcome;
use crate::shell::Shell;
use crm_language::session::Session;

/// The client name that is recorded with changes.
const TOOL: &str = "crm_attribute";

pub(crate) fn run(shell: &mut Shell, cmd: Cmd, name: &str, args: &[String]) -> Outcome {
    match cmd {
        Cmd::Show => show(shell, args.first().map(String::as_str)),
        Cmd::Standby | Cmd::Online | Cmd::Maintenance | Cmd::Ready => set_mode(shell, name, args),
        Cmd::Attribute => manage(&shell.location, name, args, Lifetime::Forever, false),
        Cmd::Server => server(shell, args),
        Cmd::Delete => match args {
            [node] => delete(shell, node),
            _ => crate::usage("node", name),
        },
        Cmd::Clearstate => match args {
            [] => clear_state(shell, &crate::local_node()),
            [node] => clear_state(shell, node),
            _ => crate::usage("node", name),
        },
        Cmd::Fence => match args {
            [node] => fence(shell, node),
            _ => crate::usage("node", name),
        },
        Cmd::StatusAttr => manage(&shell.location, name, args, Lifetime::Reboot, false),
        Cmd::Utilization => manage(&shell.location, name, args, Lifetime::Forever, true),
    }
}

/// Runs `standby`, `online`, `maintenance` or `ready`.
fn set_mode(shell: &mut Shell, name: &str, args: &[String]) -> Outcome {
    let mut words = vec!["node", name];
    words.extend(args.iter().map(String::as_str));
    let local;
    // The node is optional, also before the lifetime of a standby.
    if let [_, _] | [_, "standby", "reboot" | "forever"] = words[..] {
        local = crate::local_node();
        words.insert(2, &local);
    }
    let Some((op, options)) = Op::of_shell(&words) else {
        let [_, "standby", _, other] = words[..] else { return crate::usage("node", name) };
        console::error(&format!("node.standby: expected reboot or forever, found `{other}`"));
        return Outcome::Failed;
    };
    let (node, verb) = (words[2], if matches!(op, Op::Ready { .. }) { "ready" } else { name });
    let source = shell.location.open(TOOL, OpenMode::ReadWrite).map_err(AttributeError::NoCib);
    let done = source.and_then(|mut source| op.run_on_node(&mut source, TOOL, options));
    if let Err(AttributeError::NoNode(_)) = done {
        let names = shell.session().map(|session| session.node_names().join(" "));
        shell.discard_session();
        let names = names.unwrap_or_default();
        console::error(&format!(
            "node.{verb}: {node} is not a node of this cluster (nodes: {names})"
        ));
        return Outcome::Failed;
    }
    let outcome = report(done);
    if outcome == Outcome::Done {
        console::info(&format!("{verb} node {node}"));
    }
    crate::wait_if_requested(shell, outcome)
}

/// A node's membership state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Presence {
    /// A ring member whose controller is running.
    Online,
    /// A ring member without a controller.
    InRing,
    /// Not in the ring.
    Offline,
}

/// Reads a node's state from the current CIB. Returns `None` for an unknown node.
fn presence(shell: &mut Shell, node: &str) -> Option<Presence> {
    shell.discard_session();
    let session = shell.session()?;
    let known = session.node(node).is_some();
    let state = session.cib().child("status").and_then(|status| {
        status.children_named("node_state").find(|state| state.get("uname") == Some(node))
    });
    let is_in = |place: MembershipAttr| state.is_some_and(|state| place.is_member(state));
    let presence = match (is_in(MembershipAttr::Ring), is_in(MembershipAttr::Controllers)) {
        (true, true) => Presence::Online,
        (true, false) => Presence::InRing,
        (false, _) => Presence::Offline,
    };
    known.then_some(presence)
}

/// Prints the nodes' host names.
fn server(shell: &mut Shell, wanted: &[String]) -> Outcome {
    let Some(session) = shell.session() else { return Outcome::Failed };
    let names: Vec<String> = session
        .node_names()
        .into_iter()
        .filter(|name| wanted.is_empty() || wanted.iter().any(|wanted| wanted == name))
        .map(str::to_owned)
        .collect();
    shell.discard_session();
    names.iter().for_each(|name| console::out(&format!("{name}\n")));
    Outcome::of(wanted.is_empty() || names.len() == wanted.len())
}

/// Removes a node that has left the cluster permanently. Does not change `corosync.conf`.
fn delete(shell: &mut Shell, node: &str) -> Outcome {
    match presence(shell, node) {
        None => {
            console::error(&format!("node {node} not found in the CIB"));
            return Outcome::Failed;
        }
        Some(Presence::Online | Presence::InRing) if !shell.options.force => {
            console::error(&format!(
                "cannot delete node {node}: it is still active; stop its daemons first \
                 (`crm cluster stop {node}`)"
            ));
            return Outcome::Failed;
        }
        Some(_) => {}
    }
    shell.discard_session();
    if let Err(error) = admin::nodes::purge(&shell.location, "crm_node", node) {
        console::error(&format!("node {node} was not deleted: {}", error.report()));
        return Outcome::Failed;
    }
    console::info(&format!("node {node} deleted"));
    Outcome::Done
}

/// Cleans up the resources of an online node, or confirms that an offline node is powered off.
fn clear_state(shell: &mut Shell, node: &str) -> Outcome {
    let words = match presence(shell, node) {
        None => {
            console::error(&format!("node {node} not found in the CIB"));
            return Outcome::Failed;
        }
        Some(Presence::Online) => ["crm_resource", "--cleanup", "--node", node],
        Some(Presence::InRing) => {
            console::error(&format!(
                "cannot clear the state of node {node}: it runs Corosync but not Pacemaker; stop \
                 Corosync there first (`crm cluster stop {node}`)"
            ));
            return Outcome::Failed;
        }
        Some(Presence::Offline) => ["stonith_admin", "--confirm", node, "--quiet"],
    };
    let question = format!("Do you really want to drop state for node {node}");
    if !shell.options.force && !console::confirm(&question, false) {
        console::error(&format!(
            "not confirmed, so nothing was done; use -F to skip the confirmation \
             (`crm -F node clearstate {node}`)"
        ));
        return Outcome::Failed;
    }
    Outcome::of(builtin::run_tool(&shell.location, &words) == 0)
}

/// Fences a node by rebooting it.
fn fence(shell: &mut Shell, node: &str) -> Outcome {
    let question =
        format!("Fencing reboots {node} and moves its resources. Do you really want to do that");
    if !shell.options.force && !console::confirm(&question, false) {
        console::error(&format!(
            "not confirmed, so nothing was done; use -F to skip the confirmation \
             (`crm -F node fence {node}`)"
        ));
        return Outcome::Failed;
    }
    Outcome::of(builtin::run_applet(&["stonith_admin", "--reboot", node]) == 0)
}

fn show(shell: &mut Shell, wanted: Option<&str>) -> Outcome {
    let Some(session) = shell.session() else { return Outcome::Failed };
    let text = describe(session, wanted);
    shell.discard_session();
    match text {
        Some(text) => {
            console::out(&text);
            Outcome::Done
        }
        None => {
            console::error(&format!(
                "node.show: node {} not found; `crm node show` lists the nodes",
                wanted.unwrap_or("")
            ));
            Outcome::Failed
        }
    }
}

/// Formats each node as `uname(id): type`, followed by its attributes.
fn describe(session: &Session, wanted: Option<&str>) -> Option<String> {
    let nodes = session.cib().at(&["configuration", "nodes"])?;
    let mut text = String::new();
    for node in nodes.children_named("node") {
        let (id, uname) = (node.id().unwrap_or(""), node.get("uname").unwrap_or(""));
        if wanted.is_some_and(|wanted| wanted != uname) {
            continue;
        }
        let kind = node.get("type").unwrap_or("member");
        text.push_str(&format!("{uname}({id}): {kind}\n"));
        for set in node.children_named("instance_attributes") {
            for pair in set.children_named("nvpair") {
                let (name, value) =
                    (pair.get("name").unwrap_or(""), pair.get("value").unwrap_or(""));
                text.push_str(&format!("\t{name}={}\n", base::text::escape_for_terminal(value)));
            }
        }
    }
    (wanted.is_none() || !text.is_empty()).then_some(text)
}

/// Runs `NODE {set|show|delete} NAME [VALUE]` for `attribute`, `status-attr` and `utilization`.
fn manage(
    location: &CibLocation,
    command: &str,
    args: &[String],
    lifetime: Lifetime,
    utilization: bool,
) -> Outcome {
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let (node, action): (&str, &dyn Fn(&mut Attributes) -> Result<(), AttributeError>) = match words
        [..]
    {
        [node, "set", name, value] => (node, &move |all| all.set(name, value)),
        [node, "show", name] => (node, &move |all| {
            let found = all.get(name)?;
            for pair in found {
                console::out_escaped(&format!("{}\n", all.section().line(&pair.name, &pair.value)));
            }
            Ok(())
        }),
        [node, "delete", name] => (node, &move |all| {
            for pair in all.delete(name)? {
                let line = all.section().deleted_line(&pair, &Selector::default());
                console::out_escaped(&format!("{line}\n"));
            }
            Ok(())
        }),
        _ => return crate::usage("node", command),
    };
    with_attributes(location, node, lifetime, utilization, action)
}

/// Runs `action` on a node's attributes and reports any error. `utilization` selects the
/// utilization attributes instead of the ordinary ones.
pub(crate) fn with_attributes(
    location: &CibLocation,
    node: &str,
    lifetime: Lifetime,
    utilization: bool,
    action: impl FnOnce(&mut Attributes) -> Result<(), AttributeError>,
) -> Outcome {
    report(
        Attributes::open(location, TOOL, node, lifetime, utilization)
            .and_then(|mut all| action(&mut all)),
    )
}

/// Prints the error, if any, as `crm_attribute` does.
fn report(result: Result<(), AttributeError>) -> Outcome {
    let Err(error) = result else { return Outcome::Done };
    log::print_error(&format!("{TOOL}: {error}"));
    if let AttributeError::MultipleMatches(found) = error {
        for pair in found {
            console::out_escaped(&format!("  Value: {} \t(id={})\n", pair.value, pair.id));
        }
    }
    Outcome::Failed
}
