//! The `resource` level: starts, stops, moves and cleans up resources, and changes their
//! attributes.

use admin::cleanup::{self, Cleanup};
use admin::cluster::Cluster;
use admin::error::AdminError;
use admin::params::{self, Kind, Parameter};
use admin::progress::{OnProgress, Progress};
use admin::restart::Restarted;
use admin::review::Force;
use admin::source::CibLocation;
use admin::{log, wait_idle};
use plans::{Op, Options, Section};

use crate::builtin;
use crate::commands::ResourceCmd as Cmd;
use crate::console;
use crate::live;
use crate::outcome::Outcome;
use crate::overrides;
use crate::shell::Shell;
use crate::trace;
use crm_language::session::Session;

/// The client name that is recorded with changes.
const TOOL: &str = "crm_resource";

/// Opens the CIB, runs `action` and prints any error.
fn with_cluster(
    location: &CibLocation,
    progress: OnProgress<'_>,
    action: impl FnOnce(&mut Cluster, OnProgress<'_>) -> Result<(), AdminError>,
) -> Outcome {
    let done = Cluster::open(location, TOOL).and_then(|mut cluster| action(&mut cluster, progress));
    match done {
        Ok(()) => Outcome::Done,
        Err(error) => {
            log::print_error(&format!("{TOOL}: {}", error.report()));
            Outcome::Failed
        }
    }
}

/// Prints progress as `crm_resource` does.
fn print_progress(message: Progress) {
    console::out_escaped(&format!("{message}\n"));
}

/// For commands that print their own messages.
fn ignore_progress(_: Progress) {}

pub(crate) fn run(shell: &mut Shell, cmd: Cmd, name: &str, args: &[String]) -> Outcome {
    let location = &shell.location.clone();
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let tool = |words: &[&str]| Outcome::of(builtin::run_tool(location, words) == 0);
    let set = |shell: &mut Shell, ids: &[&str], attribute, value| {
        let outcome = set_meta(shell, name, ids, attribute, value);
        crate::wait_if_requested(shell, outcome)
    };
    let op_of = |words: &[_]| Op::of_shell(&[&["resource", name], words].concat());
    if let Some((op, options)) = op_of(&words) {
        match op {
            Op::Move { .. } | Op::Ban { .. } => return relocate(shell, &op, options, &words),
            Op::Clear { .. } | Op::Cleanup { .. } | Op::Set { .. } => {
                return perform(shell, &op, options);
            }
            // These take several resources, and commit them together.
            _ => {}
        }
    }
    match (cmd, &words[..]) {
        (Cmd::Status | Cmd::Locate, ids) if !ids.is_empty() => {
            ids.iter().map(|id| locate(location, id)).fold(Outcome::Done, first_failure)
        }
        (Cmd::Status | Cmd::Locate, _) => tool(&["crm_resource", "--list"]),
        (Cmd::Start | Cmd::Stop | Cmd::Manage | Cmd::Unmanage, [_, ..]) => {
            let outcome = edit_each(shell, name, name, &words);
            crate::wait_if_requested(shell, outcome)
        }
        (Cmd::Promote, [_, ..]) => set(shell, &words, "target-role", "Promoted"),
        (Cmd::Demote, [_, ..]) => set(shell, &words, "target-role", "Unpromoted"),
        (Cmd::Maintenance, [id] | [id, "on" | "true"]) => set(shell, &[id], "maintenance", "true"),
        (Cmd::Maintenance, [id, "off" | "false"]) => set(shell, &[id], "maintenance", "false"),
        (Cmd::Restart, ids) if !ids.is_empty() => restart(shell, ids),
        (Cmd::Trace | Cmd::Untrace, [id, rest @ ..]) => trace(shell, name, id, rest),
        (Cmd::Refresh, rest) => {
            let (rest, force) = match rest {
                [rest @ .., "force"] => (rest, true),
                rest => (rest, false),
            };
            if rest.len() > 2 {
                return crate::usage("resource", name);
            }
            clear_history(
                location,
                &Cleanup {
                    resource: rest.first().copied(),
                    node: rest.get(1).copied(),
                    force,
                    ..Cleanup::default()
                },
            )
        }
        (Cmd::Failcount, [id, "show", node]) => {
            tool(&["crm_failcount", "-G", "-r", id, "-N", node])
        }
        (Cmd::Failcount, [id, "set", node, value, which @ ..]) if which.len() <= 2 => {
            crate::failcount::set(location, id, node, value, which)
        }
        (Cmd::Constraints, [id]) => tool(&["crm_resource", "-a", "-r", id]),
        (Cmd::Operations, []) => tool(&["crm_resource", "-O"]),
        (Cmd::Operations, [id]) => tool(&["crm_resource", "-O", "-r", id]),
        (Cmd::Operations, [id, node]) => tool(&["crm_resource", "-O", "-r", id, "-N", node]),
        (Cmd::Scores, _) => tool(&["crm_simulate", "-sUL"]),
        (Cmd::Secret, [id, "set", parameter, value]) => {
            tool(&["cibsecret", "set", id, parameter, value])
        }
        (
            Cmd::Secret,
            [id, what @ ("stash" | "unstash" | "delete" | "show" | "check"), parameter],
        ) => {
            let what = if *what == "show" { "get" } else { what };
            tool(&["cibsecret", what, id, parameter])
        }
        (Cmd::Param | Cmd::Meta | Cmd::Utilization, [id, what, parameter, value @ ..]) => {
            let kind = match cmd {
                Cmd::Meta => Kind::Meta,
                Cmd::Utilization => Kind::Utilization,
                _ => Kind::Instance,
            };
            let wanted = Parameter { resource: id, kind, name: parameter, ..Parameter::default() };
            match (*what, value) {
                // The other kinds are operations.
                ("set", [value]) => with_cluster(location, &mut print_progress, |c, progress| {
                    c.guard(
                        id,
                        Some(parameter),
                        live::consent(&shell.location, shell.options.force.into()),
                    );
                    params::set(c, &wanted, value, progress)
                }),
                ("delete", []) => with_cluster(location, &mut print_progress, |c, progress| {
                    c.guard(id, None, live::consent(&shell.location, shell.options.force.into()));
                    params::delete(c, &wanted, progress)
                }),
                ("show", []) => {
                    with_cluster(location, &mut print_progress, |c, _| show(c, &wanted))
                }
                _ => crate::usage("resource", name),
            }
        }
        (
            Cmd::Ban
            | Cmd::Cleanup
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

/// Runs `clear` or `cleanup`, or sets a parameter or meta-attribute.
fn perform(shell: &mut Shell, op: &Op, options: Options<'_>) -> Outcome {
    let mut progress =
        if matches!(op, Op::Clear { .. }) { ignore_progress } else { print_progress };
    let outcome = with_cluster(&shell.location, &mut progress, |cluster, progress| {
        if let Op::Set { resource: Some(id), name, value, .. } = op {
            cluster.guard(
                id,
                value.as_ref().map(|_| name.as_str()),
                live::consent(&shell.location, shell.options.force.into()),
            );
        }
        op.run_on_resource(cluster, options, progress)?;
        let is_parameter = matches!(op, Op::Set { section: Some(Section::Parameter), .. });
        if is_parameter && cluster.source.is_live() {
            admin::restart::warnings(cluster).iter().for_each(|text| console::info(text));
        }
        Ok(())
    });
    let Op::Clear { resource, .. } = op else { return outcome };
    if outcome == Outcome::Done {
        console::info(&format!("Removed migration constraints for {resource}"));
    }
    crate::wait_if_requested(shell, outcome)
}

fn show(cluster: &Cluster, wanted: &Parameter<'_>) -> Result<(), AdminError> {
    match params::get(cluster, wanted)? {
        Some(value) => console::out(&format!("{value}\n")),
        None => log::print_error(&format!(
            "Attribute '{}' not found for '{}'",
            wanted.name, wanted.resource
        )),
    }
    Ok(())
}

fn locate(location: &CibLocation, id: &str) -> Outcome {
    with_cluster(location, &mut ignore_progress, |cluster, _| {
        let places = cluster.running_on(id)?;
        if places.is_empty() {
            log::print_error(&format!("resource {id} is NOT running"));
        }
        for place in places {
            console::out_escaped(&format!("resource {id} is running on: {place}\n"));
        }
        Ok(())
    })
}

/// Clears failures or operation history.
fn clear_history(location: &CibLocation, what: &Cleanup<'_>) -> Outcome {
    with_cluster(location, &mut print_progress, |cluster, progress| {
        cleanup::clear_history(cluster, what, progress)
    })
}

fn first_failure(a: Outcome, b: Outcome) -> Outcome {
    if a == Outcome::Done { b } else { a }
}

/// Commits only `change`, so that edits pending in `configure` stay pending. If `change` depends on
/// such edits, it becomes pending too.
pub(crate) fn commit_change<T>(
    shell: &mut Shell,
    force: Force,
    change: impl Fn(&mut Session) -> Result<T, String>,
) -> Result<T, String> {
    let location = shell.location.clone();
    let mut current = Session::new(live::read(&location)?);
    let Some(session) = shell.pending_session() else {
        shell.discard_session();
        let value = change(&mut current)?;
        return live::commit(&location, &mut current, force).map(|()| value);
    };
    let mut edited = session.clone();
    let value = change(&mut edited)?;
    if change(&mut current).is_ok() {
        live::commit(&location, &mut current, force)?;
        // On conflict the pending edits are kept, and the user's next `commit` reports it.
        let _ = edited.rebase(current.cib().clone());
    } else {
        console::info("this change depends on uncommitted edits; it takes effect with `commit`");
    }
    *session = edited;
    Ok(value)
}

/// Sets a meta-attribute of resources in one commit.
fn set_meta(shell: &mut Shell, command: &str, ids: &[&str], name: &str, value: &str) -> Outcome {
    commit_each(shell, command, ids, (name, value), |session, id| {
        if matches!(command, "promote" | "demote") && !is_promotable(session, id) {
            return Err(format!("{id} is not a promotable resource"));
        }
        session.set_meta(id, name, value).map_err(|error| error.to_string())
    })
}

/// Runs the operation `verb` for each resource, in one commit.
fn edit_each(shell: &mut Shell, command: &str, verb: &str, ids: &[&str]) -> Outcome {
    let setting = match verb {
        "start" => ("target-role", "Started"),
        "stop" => ("target-role", "Stopped"),
        "manage" => ("is-managed", "true"),
        _ => ("is-managed", "false"),
    };
    commit_each(shell, command, ids, setting, |session, id| {
        Op::of_shell(&["resource", verb, id]).map_or(Ok(()), |(op, _)| op.run_in_session(session))
    })
}

/// Replaces each tag with its members.
fn without_tags(session: &Session, ids: &[&str]) -> Vec<String> {
    let members = |id: &&str| match session.object(id).filter(|it| it.name() == "tag") {
        Some(tag) => tag.children().filter_map(xml::Element::id).map(str::to_owned).collect(),
        None => vec![(*id).to_owned()],
    };
    ids.iter().flat_map(members).collect()
}

/// Looks at the pending edits if there are any, and otherwise at the current CIB.
fn inspect<T>(shell: &mut Shell, look: impl FnOnce(&Session) -> T) -> Result<T, String> {
    match shell.pending_session() {
        Some(session) => Ok(look(session)),
        None => Ok(look(&Session::new(live::read(&shell.location)?))),
    }
}

/// `setting` has the name and value of the meta-attribute that `change` sets.
fn commit_each(
    shell: &mut Shell,
    command: &str,
    ids: &[&str],
    setting: (&str, &str),
    change: impl Fn(&mut Session, &str) -> Result<(), String>,
) -> Outcome {
    // A restart stops a fence device only until it starts it again.
    let force = Force::from(shell.options.force || command == "restart");
    let options = shell.options;
    let selected = inspect(shell, |session| {
        let ids = without_tags(session, ids);
        let found = ids.iter().flat_map(|id| overrides::of_meta(session, id, setting, options));
        (Vec::from_iter(found), ids)
    });
    let result = selected.and_then(|(unwanted, ids)| {
        commit_change(shell, force, |session| {
            overrides::remove(session, &unwanted);
            for id in &ids {
                if session.resource(id).is_none() {
                    return Err(format!("resource {id} does not exist"));
                }
                change(session, id)?;
            }
            Ok(())
        })
    });
    match result {
        Ok(()) => Outcome::Done,
        Err(problem) => {
            console::error(&format!("resource.{command}: {problem}"));
            Outcome::Failed
        }
    }
}

/// Whether the resource is itself a promotable clone.
fn is_promotable(session: &Session, id: &str) -> bool {
    session.promotable(id).is_some_and(|clone| clone.id() == Some(id))
}

/// Enables or disables agent tracing.
fn trace(shell: &mut Shell, name: &str, id: &str, words: &[&str]) -> Outcome {
    let change = if name == "trace" { trace::trace } else { trace::untrace };
    match commit_change(shell, Force::No, |session| change(session, id, words)) {
        Ok(None) => crate::usage("resource", name),
        Ok(Some(messages)) => {
            messages.iter().for_each(|line| console::info(line));
            Outcome::Done
        }
        Err(why) => {
            console::error(&format!("resource.{name}: {why}"));
            Outcome::Failed
        }
    }
}

/// Waits until the cluster is idle, and returns `false` on failure. On timeout, prints the pending
/// actions.
pub(crate) fn wait(location: &CibLocation) -> bool {
    wait_unless(location, &|| false)
}

fn wait_unless(location: &CibLocation, is_done: &dyn Fn() -> bool) -> bool {
    let Err(error) = wait_idle::wait_unless(location, TOOL, wait_idle::DEFAULT_TIMEOUT, is_done)
    else {
        return true;
    };
    if let AdminError::NotIdle(pending) = &error
        && !pending.is_empty()
    {
        console::out_escaped(&format!("Pending actions:\n{}\n", pending.join("\n")));
    }
    log::print_error(&format!("{TOOL}: {}", error.report()));
    false
}

fn restart(shell: &mut Shell, ids: &[&str]) -> Outcome {
    let location = &shell.location.clone();
    let is_live = live::is_live(location);
    // If the CIB cannot be read, the next step reports that.
    let members = inspect(shell, |session| without_tags(session, ids)).unwrap_or_default();
    // Resources that exist only in pending edits are not in the cluster's state.
    let mut before = Vec::new();
    let mut outcome = with_cluster(location, &mut ignore_progress, |cluster, _| {
        for id in members.iter().filter(|id| cluster.find(id).is_some()) {
            before.push(Restarted::check(cluster, id)?);
        }
        Ok(())
    });
    if outcome != Outcome::Done {
        return outcome;
    }
    // A slow action of another resource must not keep these stopped.
    let are_inactive = || {
        let mut result = false;
        with_cluster(location, &mut ignore_progress, |cluster, _| {
            result = before.iter().all(|it| it.is_inactive(cluster));
            Ok(())
        });
        result
    };
    let settle = |check: fn(&Restarted, &Cluster) -> Result<(), AdminError>,
                  is_done: &dyn Fn() -> bool| match is_live {
        false => Outcome::Done,
        true if !wait_unless(location, is_done) => Outcome::Failed,
        true => with_cluster(location, &mut ignore_progress, |cluster, _| {
            before.iter().try_for_each(|resource| check(resource, cluster))
        }),
    };
    console::info(&format!("ordering {} to stop", ids.join(", ")));
    if edit_each(shell, "restart", "stop", ids) != Outcome::Done {
        return Outcome::Failed;
    }
    outcome = settle(Restarted::has_stopped, &are_inactive);
    if outcome != Outcome::Done {
        console::error(
            "resource.restart: the stop may be incomplete (see above); requesting the start anyway",
        );
    }
    console::info(&format!("ordering {} to start", ids.join(", ")));
    outcome = first_failure(edit_each(shell, "restart", "start", ids), outcome);
    if outcome == Outcome::Done { settle(Restarted::has_started, &|| false) } else { outcome }
}

/// Moves a resource, or bans it from a node.
fn relocate(shell: &mut Shell, op: &Op, options: Options<'_>, words: &[&str]) -> Outcome {
    let (Op::Move { resource: id, to: node, .. } | Op::Ban { resource: id, node, .. }) = op else {
        return Outcome::Failed;
    };
    let is_move = matches!(op, Op::Move { .. });
    // crmsh's manual also writes a duration without its `P`, as in `3D`.
    let short = options.lifetime.filter(|it| it.starts_with(|c: char| c.is_ascii_digit()));
    let full = short.map(|it| format!("P{it}"));
    let full = full
        .filter(|it| it.ends_with(['D', 'W', 'Y']) && base::dates::Duration::parse(it).is_some());
    let mut options = Options { lifetime: full.as_deref().or(options.lifetime), ..options };
    options.force |= shell.options.force && is_move && words.len() == 1;
    if is_move && node.is_none() && !options.force {
        console::error(
            "resource.move: No target node: Move requires either a target node or 'force'",
        );
        return Outcome::Failed;
    }
    let outcome = with_cluster(&shell.location, &mut print_progress, |cluster, progress| {
        cluster.guard(id, None, live::consent(&shell.location, shell.options.force.into()));
        op.run_on_resource(cluster, options, progress)
    });
    if outcome == Outcome::Done {
        let (what, to) = if is_move { ("Move", "to") } else { ("Ban", "on") };
        let target = node.as_ref().map_or(String::new(), |node| format!(" {to} {node}"));
        console::info(&format!("{what} constraint created for {id}{target}"));
        console::info(&format!("Use `crm resource clear {id}` to remove this constraint"));
    }
    crate::wait_if_requested(shell, outcome)
}
