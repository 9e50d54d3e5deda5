//! The `node` level: node states and attributes.

use std::time::Duration;

use admin::attributes::{Attributes, Lifetime, NodeMode};
use admin::cluster::Cluster;
use admin::nvpairs::{AttributeError, Found, Selector};
use admin::review::Rehearsal;
use admin::source::{CibLocation, OpenMode};
use cib::presence::MembershipAttr;
use plans::Op;
use programs::wait;

use crate::builtin;
use crate::commands::NodeCmd as Cmd;
use crate::console;
use crate::live;
use crate::node_attributes::{TOOL, report, with_attributes};
use crate::outcome::Outcome;
use crate::overrides;
use crate::shell::Shell;
use crm_language::session::Session;

/// How long the attribute manager may take to write an attribute to the CIB.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) fn run(shell: &mut Shell, cmd: Cmd, name: &str, args: &[String]) -> Outcome {
    match cmd {
        Cmd::Show => show(shell, args.first().map(String::as_str)),
        Cmd::Standby | Cmd::Online | Cmd::Maintenance | Cmd::Ready => {
            set_modes(shell, cmd, name, args)
        }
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
fn set_modes(shell: &mut Shell, cmd: Cmd, name: &str, args: &[String]) -> Outcome {
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let takes_several = matches!(cmd, Cmd::Standby | Cmd::Online);
    let (named, rest) = match &words[..] {
        [named @ .., "reboot" | "forever"]
            if cmd == Cmd::Standby || cmd == Cmd::Online && !named.is_empty() =>
        {
            words.split_at(named.len())
        }
        _ if takes_several => (&words[..], &[][..]),
        _ => words.split_at(words.len().min(1)),
    };
    let nodes = match named {
        [] => vec![crate::local_node()],
        [node] if *node != "--all" => vec![(*node).to_owned()],
        _ if !takes_several => return crate::usage("node", name),
        _ => match several_nodes(&shell.location, named) {
            Ok(nodes) => nodes,
            Err(why) => {
                console::error(&format!("node.{name}: {why}"));
                return Outcome::Failed;
            }
        },
    };
    let is_done = |node: &String| {
        set_mode(shell, name, &[&["node", name, node], rest].concat()) == Outcome::Done
    };
    let outcome = Outcome::of(nodes.iter().all(is_done));
    crate::wait_if_requested(shell, outcome)
}

/// Checks all names before the first node is changed. `--all` omits remote nodes, as in crmsh.
fn several_nodes(location: &CibLocation, named: &[&str]) -> Result<Vec<String>, String> {
    let cib = live::read(location)?;
    if named == ["--all"] {
        return Ok(crate::nodes::merge_node_lists(Some(&cib), None));
    }
    let all = admin::nodes::all(&cib);
    match named.iter().find(|name| admin::nodes::find(&all, name).is_none()) {
        Some(&"--all") => Err("--all cannot be combined with node names".into()),
        Some(node) => Err(unknown_node(node, &Session::new(cib).node_names().join(" "))),
        None => Ok(named.iter().map(|name| (*name).to_owned()).collect()),
    }
}

fn unknown_node(node: &str, names: &str) -> String {
    format!("{node} is not a node of this cluster (nodes: {names})")
}

/// Removes what would override the new mode, or outlast it.
fn remove_overrides(shell: &mut Shell, op: &Op, until_reboot: bool) -> Outcome {
    match op {
        Op::Standby { node, .. } if until_reboot => {
            let location = &shell.location;
            with_attributes(location, node, Lifetime::Forever, false, |all| {
                let name = NodeMode::Standby.attribute();
                let is_on = |it: &Found| scheduler::text::parse_bool(&it.value) == Some(true);
                // Resources would start on the node if the CIB had neither attribute.
                let is_replaced = || {
                    let transient = Attributes::open(location, TOOL, node, Lifetime::Reboot, false);
                    transient.and_then(|mut it| it.get(name)).is_ok_and(|it| it.iter().any(is_on))
                };
                if !all.has(name)? || !all.get(name)?.iter().any(is_on) {
                    return Ok(());
                }
                if !wait::until_true(WRITE_TIMEOUT, Duration::from_millis(100), is_replaced) {
                    console::warning(&format!(
                        "the standby of {node} stays permanent, because the cluster has not stored \
                         the temporary one; `crm node online {node}` ends both"
                    ));
                    return Ok(());
                }
                all.delete(name).map(drop)
            })
        }
        Op::Maintenance { node, .. } if shell.options.force || live::is_attended() => {
            let cluster = Cluster::open(&shell.location, TOOL).map_err(|error| error.report());
            let done = cluster.and_then(|cluster| {
                let found = overrides::of_node_maintenance(&cluster, node, shell.options);
                if found.is_empty() {
                    return Ok(());
                }
                crate::resource::commit_change(shell, shell.options.force.into(), |session| {
                    overrides::remove(session, &found);
                    Ok(())
                })
            });
            Outcome::of(
                done.map_err(|why| console::error(&format!("node.maintenance: {why}"))).is_ok(),
            )
        }
        _ => Outcome::Done,
    }
}

/// `words` are the whole command, for one node.
fn set_mode(shell: &mut Shell, name: &str, words: &[&str]) -> Outcome {
    let Some((op, options)) = Op::of_shell(words) else { return crate::usage("node", name) };
    let (node, verb) = (words[2], if matches!(op, Op::Ready { .. }) { "ready" } else { name });
    if matches!(op, Op::Ready { .. })
        && let Ok(before) = live::read(&shell.location)
    {
        let consent = live::consent(&shell.location, shell.options.force.into());
        let mut rehearsal = Rehearsal::new(before.into(), consent);
        // If it fails on the copy, the real request reports the error.
        let _ = op.run_on_node(&mut rehearsal.copy, TOOL, options);
        if rehearsal.permit().is_err() {
            console::error(&format!("node.{verb}: nothing was changed"));
            return Outcome::Failed;
        }
    }
    let source = shell.location.open(TOOL, OpenMode::ReadWrite).map_err(AttributeError::NoCib);
    let done = source.and_then(|mut source| op.run_on_node(&mut source, TOOL, options));
    if let Err(AttributeError::NoNode(_)) = done {
        let names = shell.session().map(|session| session.node_names().join(" "));
        shell.discard_session();
        let names = names.unwrap_or_default();
        console::error(&format!("node.{verb}: {}", unknown_node(node, &names)));
        return Outcome::Failed;
    }
    if report(done) != Outcome::Done {
        return Outcome::Failed;
    }
    console::info(&format!("{verb} node {node}"));
    remove_overrides(shell, &op, options.until_reboot)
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

/// The host that the connection resource of a remote node names.
fn server_parameter<'a>(session: &'a Session, node: &str) -> Option<&'a str> {
    let connection = session.resource(node).filter(|it| it.get("type") == Some("remote"))?;
    let mut pairs =
        connection.children_named("instance_attributes").flat_map(xml::Element::children);
    pairs.find(|pair| pair.get("name") == Some("server"))?.get("value")
}

/// Prints the nodes' host names.
fn server(shell: &mut Shell, wanted: &[String]) -> Outcome {
    let Some(session) = shell.session() else { return Outcome::Failed };
    let names: Vec<String> = session
        .node_names()
        .into_iter()
        .filter(|name| wanted.is_empty() || wanted.iter().any(|wanted| wanted == name))
        .map(|name| server_parameter(session, name).unwrap_or(name).to_owned())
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
