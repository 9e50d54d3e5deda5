//! The `resource` level: starts, stops, moves and cleans up resources, and changes their
//! attributes.

use admin::attributes::{Attributes, Lifetime};
use admin::cleanup::{self, Cleanup};
use admin::cluster::Cluster;
use admin::error::AdminError;
use admin::moves::{self, Clear, Move};
use admin::params::{self, Kind, Parameter};
use admin::progress::{OnProgress, Progress};
use admin::source::CibLocation;
use admin::{log, wait_idle};
use base::dates::Duration;

use crate::commands::ResourceCmd as Cmd;
use crate::live;
use crate::programs;
use crate::say;
use crate::session::Session;
use crate::shell::Shell;
use crate::trace;
use crate::verdict::Verdict;

/// The client name that is recorded with changes.
const TOOL: &str = "crm_resource";

/// Opens the CIB, runs `action` and prints any error.
fn act(
    location: &CibLocation,
    tell: OnProgress<'_>,
    deed: impl FnOnce(&mut Cluster, OnProgress<'_>) -> Result<(), AdminError>,
) -> Verdict {
    let done = Cluster::open(location, TOOL).and_then(|mut cluster| deed(&mut cluster, tell));
    match done {
        Ok(()) => Verdict::Done,
        Err(trouble) => {
            log::print_error(&format!("{TOOL}: {}", trouble.report()));
            Verdict::Failed
        }
    }
}

/// Prints progress as `crm_resource` does.
fn aloud(told: Progress) {
    say::page(&format!("{told}\n"));
}

/// For commands that print their own messages.
fn silently(_: Progress) {}

pub(crate) fn run(shell: &mut Shell, cmd: Cmd, name: &str, args: &[String]) -> Verdict {
    let location = &shell.location.clone();
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let page = |words: &[&str]| Verdict::of(programs::run_tool(location, words) == 0);
    let set = |shell: &mut Shell, ids: &[&str], attribute, value| {
        let verdict = set_meta(shell, name, ids, attribute, value);
        crate::wait_if_wanted(shell, verdict)
    };
    match (cmd, &words[..]) {
        (Cmd::Status | Cmd::Locate, ids) if !ids.is_empty() => {
            ids.iter().map(|id| locate(location, id)).fold(Verdict::Done, worse)
        }
        (Cmd::Status | Cmd::Locate, _) => page(&["crm_resource", "--list"]),
        (Cmd::Start, [_, ..]) => set(shell, &words, "target-role", "Started"),
        (Cmd::Stop, [_, ..]) => set(shell, &words, "target-role", "Stopped"),
        (Cmd::Promote, [_, ..]) => set(shell, &words, "target-role", "Promoted"),
        (Cmd::Demote, [_, ..]) => set(shell, &words, "target-role", "Unpromoted"),
        (Cmd::Manage, [_, ..]) => set(shell, &words, "is-managed", "true"),
        (Cmd::Unmanage, [_, ..]) => set(shell, &words, "is-managed", "false"),
        (Cmd::Maintenance, [id] | [id, "on" | "true"]) => set(shell, &[id], "maintenance", "true"),
        (Cmd::Maintenance, [id, "off" | "false"]) => set(shell, &[id], "maintenance", "false"),
        (Cmd::Restart, ids) if !ids.is_empty() => restart(shell, ids),
        (Cmd::Trace | Cmd::Untrace, [id, rest @ ..]) => trace(shell, name, id, rest),
        (Cmd::Move, [id, rest @ ..]) => relocate(shell, id, rest, true),
        (Cmd::Ban, [id, rest @ ..]) => relocate(shell, id, rest, false),
        (Cmd::Clear, [id, rest @ ..]) => {
            let node = rest.iter().copied().find(|word| *word != "force");
            let which = Clear { resource: Some(id), node, ..Clear::default() };
            let verdict =
                act(location, &mut silently, |cluster, tell| moves::clear(cluster, &which, tell));
            if verdict == Verdict::Done {
                say::info(&format!("Removed migration constraints for {id}"));
            }
            crate::wait_if_wanted(shell, verdict)
        }
        (Cmd::Cleanup | Cmd::Refresh, rest) => {
            let (rest, force) = match rest {
                [rest @ .., "force"] => (rest, true),
                rest => (rest, false),
            };
            if rest.len() > 2 {
                return crate::usage("resource", name);
            }
            forget(
                location,
                &Cleanup {
                    resource: rest.first().copied(),
                    node: rest.get(1).copied(),
                    failures_only: cmd == Cmd::Cleanup,
                    force,
                    ..Cleanup::default()
                },
            )
        }
        (Cmd::Failcount, [id, "show", node]) => {
            page(&["crm_failcount", "-G", "-r", id, "-N", node])
        }
        (Cmd::Failcount, [id, "delete", node]) => forget(
            location,
            &Cleanup {
                resource: Some(id),
                node: Some(node),
                failures_only: true,
                ..Cleanup::default()
            },
        ),
        (Cmd::Failcount, [id, "set", node, value]) => {
            let name = format!("fail-count-{id}");
            crate::node::with_attributes(
                location,
                node,
                Lifetime::Reboot,
                false,
                |all: &mut Attributes| all.set(&name, value),
            )
        }
        (Cmd::Constraints, [id]) => page(&["crm_resource", "-a", "-r", id]),
        (Cmd::Operations, []) => page(&["crm_resource", "-O"]),
        (Cmd::Operations, [id]) => page(&["crm_resource", "-O", "-r", id]),
        (Cmd::Operations, [id, node]) => page(&["crm_resource", "-O", "-r", id, "-N", node]),
        (Cmd::Scores, _) => page(&["crm_simulate", "-sUL"]),
        (Cmd::Secret, [id, "set", parameter, value]) => {
            page(&["cibsecret", "set", id, parameter, value])
        }
        (
            Cmd::Secret,
            [id, what @ ("stash" | "unstash" | "delete" | "show" | "check"), parameter],
        ) => {
            let what = if *what == "show" { "get" } else { what };
            page(&["cibsecret", what, id, parameter])
        }
        (Cmd::Param | Cmd::Meta | Cmd::Utilization, [id, what, parameter, value @ ..]) => {
            let kind = match cmd {
                Cmd::Meta => Kind::Meta,
                Cmd::Utilization => Kind::Utilization,
                _ => Kind::Instance,
            };
            let wanted = Parameter { resource: id, kind, name: parameter, ..Parameter::default() };
            match (*what, value) {
                ("set", [value]) => {
                    act(location, &mut aloud, |c, tell| params::set(c, &wanted, value, tell))
                }
                ("delete", []) => {
                    act(location, &mut aloud, |c, tell| params::delete(c, &wanted, tell))
                }
                ("show", []) => act(location, &mut aloud, |c, _| show(c, &wanted)),
                _ => crate::usage("resource", name),
            }
        }
        (
            Cmd::Ban
            | Cmd::Clear
            | Cmd::Constraints
            | Cmd::Demote
            | Cmd::Failcount
            | Cmd::Maintenance
            | Cmd::Manage
            | Cmd::Meta
            | Cmd::Move
            | Cmd::Operations
            | Cmd::Param
            | Cmd::Promote
            | Cmd::Restart
            | Cmd::Secret
            | Cmd::Start
            | Cmd::Stop
            | Cmd::Trace
            | Cmd::Unmanage
            | Cmd::Untrace
            | Cmd::Utilization,
            _,
        ) => crate::usage("resource", name),
    }
}

fn show(cluster: &Cluster, wanted: &Parameter<'_>) -> Result<(), AdminError> {
    match params::get(cluster, wanted)? {
        Some(value) => say::out(&format!("{value}\n")),
        None => log::print_error(&format!(
            "Attribute '{}' not found for '{}'",
            wanted.name, wanted.resource
        )),
    }
    Ok(())
}

fn locate(location: &CibLocation, id: &str) -> Verdict {
    act(location, &mut silently, |cluster, _| {
        let places = cluster.running_on(id)?;
        if places.is_empty() {
            log::print_error(&format!("resource {id} is NOT running"));
        }
        for place in places {
            say::page(&format!("resource {id} is running on: {place}\n"));
        }
        Ok(())
    })
}

/// Clears failures or operation history.
fn forget(location: &CibLocation, what: &Cleanup<'_>) -> Verdict {
    act(location, &mut aloud, |cluster, tell| cleanup::clear_history(cluster, what, tell))
}

fn worse(a: Verdict, b: Verdict) -> Verdict {
    if a == Verdict::Done { b } else { a }
}

/// Sets a meta-attribute of resources in one commit.
fn set_meta(shell: &mut Shell, command: &str, ids: &[&str], name: &str, value: &str) -> Verdict {
    let location = &shell.location.clone();
    let Some(session) = shell.session() else { return Verdict::Failed };
    let mut problem = None;
    for id in ids {
        if session.resource(id).is_none() {
            problem = Some(format!("resource {id} does not exist"));
        } else if matches!(command, "promote" | "demote") && !is_promotable(session, id) {
            problem = Some(format!("{id} is not a promotable resource"));
        } else if let Err(error) = session.set_meta(id, name, value) {
            problem = Some(error.to_string());
        }
    }
    let problem = match problem {
        Some(problem) => Err(problem),
        None => live::commit(location, session),
    };
    shell.forget_session();
    match problem {
        Ok(()) => Verdict::Done,
        Err(problem) => {
            say::error(&format!("resource.{command}: {problem}"));
            Verdict::Failed
        }
    }
}

/// Whether the resource is itself a promotable clone.
fn is_promotable(session: &Session, id: &str) -> bool {
    session.promotable(id).is_some_and(|clone| clone.id() == Some(id))
}

/// Enables or disables agent tracing.
fn trace(shell: &mut Shell, name: &str, id: &str, words: &[&str]) -> Verdict {
    let location = &shell.location.clone();
    let Some(session) = shell.session() else { return Verdict::Failed };
    let change = if name == "trace" { trace::trace } else { trace::untrace };
    let done = match change(session, id, words) {
        Ok(Some(told)) => live::commit(location, session).map(|()| told),
        Ok(None) => {
            shell.forget_session();
            return crate::usage("resource", name);
        }
        Err(why) => Err(why),
    };
    shell.forget_session();
    match done {
        Ok(told) => {
            told.iter().for_each(|line| say::info(line));
            Verdict::Done
        }
        Err(why) => {
            say::error(&format!("resource.{name}: {why}"));
            Verdict::Failed
        }
    }
}

/// Waits until the cluster is idle. On timeout, prints the pending actions.
pub(crate) fn wait(location: &CibLocation) -> bool {
    let Err(trouble) = wait_idle::wait(location, TOOL, wait_idle::DEFAULT_TIMEOUT) else {
        return true;
    };
    if let AdminError::Unsettled(pending) = &trouble
        && !pending.is_empty()
    {
        say::page(&format!("Pending actions:\n{}\n", pending.join("\n")));
    }
    log::print_error(&format!("{TOOL}: {}", trouble.report()));
    false
}

fn restart(shell: &mut Shell, ids: &[&str]) -> Verdict {
    say::info(&format!("ordering {} to stop", ids.join(", ")));
    if set_meta(shell, "restart", ids, "target-role", "Stopped") != Verdict::Done {
        return Verdict::Failed;
    }
    let stopped = !live::is_live(&shell.location) || wait(&shell.location);
    if !stopped {
        say::error("resource.restart: the cluster did not settle after the stop; starting again");
    }
    say::info(&format!("ordering {} to start", ids.join(", ")));
    let started = set_meta(shell, "restart", ids, "target-role", "Started");
    if started == Verdict::Done && stopped && live::is_live(&shell.location) {
        return Verdict::of(wait(&shell.location));
    }
    worse(started, Verdict::of(stopped))
}

/// Moves a resource, or bans it from a node.
fn relocate(shell: &mut Shell, id: &str, rest: &[&str], moves: bool) -> Verdict {
    let force = rest.contains(&"force") || shell.options.force && moves && rest.is_empty();
    let rest: Vec<&str> = rest.iter().copied().filter(|word| *word != "force").collect();
    let is_lifetime = |word: &str| word.starts_with('P') && Duration::parse(word).is_some();
    // A lifetime may be given without a node.
    let (node, lifetime) = match rest[..] {
        [] => (None, None),
        [lifetime] if is_lifetime(lifetime) => (None, Some(lifetime)),
        [node] => (Some(node), None),
        [node, lifetime] => (Some(node), Some(lifetime)),
        _ => return crate::usage("resource", if moves { "move" } else { "ban" }),
    };
    if moves && node.is_none() && !force {
        say::error("resource.move: No target node: Move requires either a target node or 'force'");
        return Verdict::Failed;
    }
    let wish = Move { resource: id, node, lifetime, force, promoted: false };
    let verdict = act(&shell.location, &mut silently, |cluster, tell| match moves {
        true => moves::relocate(cluster, &wish, tell),
        false => moves::ban(cluster, &wish, tell),
    });
    if verdict == Verdict::Done {
        let (what, to) = if moves { ("Move", "to") } else { ("Ban", "on") };
        let target = node.map_or(String::new(), |node| format!(" {to} {node}"));
        say::info(&format!("{what} constraint created for {id}{target}"));
        say::info(&format!("Use `crm resource clear {id}` to remove this constraint"));
    }
    crate::wait_if_wanted(shell, verdict)
}
