//! The `configure` level: object definitions, and commands that work on the edited configuration.

use cib::settings::Values;
use scheduler::rules::{self, RuleInput};

use crate::commands::ConfigureCmd as Cmd;
use crate::console;
use crate::edit;
use crate::graph;
use crate::live;
use crate::modify;
use crate::outcome::Outcome;
use crate::overrides;
use crate::preferences;
use crate::ra;
use crate::run_agent;
use crate::shell::Shell;
use crate::simulate::{self, Depth};
use crm_language::InstalledAgents;
use crm_language::as_xml::xml_text;
use crm_language::checks;
use crm_language::grammar::{self, DefaultsKind, Definition, Keyword};
use crm_language::running::{self, Management};
use crm_language::secrets;
use crm_language::select::{self, is_section};
use crm_language::session::{self, Scope, Session};
use crm_language::show as language;
use crm_language::text;

pub(crate) fn run(shell: &mut Shell, cmd: Cmd, name: &str, args: &[String]) -> Outcome {
    let location = &shell.location.clone();
    if shell.session().is_none() {
        return Outcome::Failed;
    }
    if !matches!(cmd, Cmd::Define(_)) && apply_deferred(shell) != Outcome::Done {
        return Outcome::Failed;
    }
    match cmd {
        Cmd::Show => show(shell, args),
        Cmd::Delete => delete(shell, args),
        Cmd::Verify => verify(shell),
        Cmd::Commit => {
            let force = args.iter().any(|arg| arg == "force") || shell.options.force;
            commit(shell, force)
        }
        Cmd::Edit => edit::edit(shell, args),
        Cmd::Load => load(shell, args),
        Cmd::Save => save(shell, args),
        Cmd::Refresh => refresh(shell),
        Cmd::Rename => match args {
            [old, new] => with_session(shell, name, |session, _| {
                // The cluster would stop the old id as an orphan. That would also stop the service
                // that now runs under the new id.
                let is_primitive_or_bundle =
                    |one: &xml::Element| matches!(one.name(), "primitive" | "bundle");
                if session.resource(old).is_some_and(is_primitive_or_bundle)
                    && live::cluster(location)
                        .is_some_and(|state| running::management(&state, old).is_some())
                {
                    return Err(format!(
                        "cannot rename a running resource ({old}): stop it first (`crm resource \
                         stop {old}`)"
                    ));
                }
                session.rename(old, new).map_err(|error| error.to_string())
            }),
            _ => crate::usage("configure", name),
        },
        Cmd::Modgroup => modgroup(shell, args),
        Cmd::Set => match args {
            [path, value] => {
                with_session(shell, name, |session, _| modify::set(session, path, value))
            }
            _ => crate::usage("configure", name),
        },
        Cmd::Schema => match args {
            [] => with_session(shell, name, |session, _| {
                console::out(&format!(
                    "{}\n",
                    session.cib().get("validate-with").unwrap_or("none")
                ));
                Ok(())
            }),
            [schema] => with_session(shell, name, |session, _| modify::set_schema(session, schema)),
            _ => crate::usage("configure", name),
        },
        Cmd::Erase => erase(shell, args),
        Cmd::Filter => match args {
            [program, rest @ ..] => {
                let is_xml = rest.first().is_some_and(|word| word == "xml");
                // A filter works on lines, so each object is on one.
                let joined =
                    |text: &str| if is_xml { text.into() } else { text.replace(" \\\n\t", " ") };
                edit::change(shell, name, rest, &|text| {
                    let input = joined(text);
                    let output = modify::filtered(program, &input)?;
                    Ok(if output == input { text.to_owned() } else { output })
                })
            }
            [] => crate::usage("configure", name),
        },
        Cmd::DefaultTimeouts if !args.is_empty() => with_session(shell, name, |session, agents| {
            modify::default_timeouts(session, agents, args)
        }),
        Cmd::Upgrade => match args {
            [] if !shell.options.force => Outcome::Done,
            _ if args.is_empty() || args == ["force"] => with_session(shell, name, |session, _| {
                session.upgrade().map_err(|error| error.to_string())
            }),
            _ => crate::usage("configure", name),
        },
        Cmd::GetProperty => get_property(shell, args),
        Cmd::Graph => with_session(shell, name, |session, _| {
            let words: Vec<&str> = args.iter().map(String::as_str).collect();
            graph::show(session, &words).map(drop)
        }),
        Cmd::ValidateAll => match args {
            [id] => with_session(shell, name, |session, agents| {
                let primitive = run_agent::primitive(location, session.cib(), id)?;
                match run_agent::run(&primitive, "validate-all", agents.places()) {
                    0 => Ok(()),
                    status => Err(format!(
                        "{id}: the agent's validate-all action failed with exit status {status}; \
                         `crm ra info {}` describes the parameters",
                        primitive.agent
                    )),
                }
            }),
            _ => crate::usage("configure", name),
        },
        Cmd::Rsctest if !args.is_empty() => with_session(shell, name, |session, agents| {
            crate::rsctest::run(location, session, agents, args)
        }),
        Cmd::Ptest => ptest(shell, args),
        Cmd::Define(keyword) => define(shell, keyword, &[&[name.to_owned()], args].concat()),
        Cmd::DefaultTimeouts | Cmd::Rsctest => crate::usage("configure", name),
    }
}

/// Runs `change` on the edited configuration and prints its messages. An error gets the prefix
/// `configure.NAME:`, unless `name` is empty.
fn with_session(
    shell: &mut Shell,
    name: &str,
    change: impl FnOnce(&mut Session, &InstalledAgents) -> Result<(), String>,
) -> Outcome {
    let Some((session, agents)) = shell.session_and_agents() else { return Outcome::Failed };
    let result = change(session, agents);
    live::print_notes(session);
    match result {
        Ok(()) => Outcome::Done,
        Err(error) => {
            if name.is_empty() {
                console::error(&error);
            } else {
                console::error(&format!("configure.{name}: {error}"));
            }
            Outcome::Failed
        }
    }
}

fn define(shell: &mut Shell, keyword: Keyword, words: &[String]) -> Outcome {
    let (may_defer, options) = (shell.is_batch, shell.options);
    let Some((session, agents)) = shell.session_and_agents() else { return Outcome::Failed };
    let definition = match grammar::parse_as(keyword, words, agents) {
        Ok(definition) => definition,
        Err(error) => {
            console::error(&error.to_string());
            return Outcome::Failed;
        }
    };
    // An unset variable in a script must not silently reset an option to its default.
    if let Definition::Defaults { kind, set } = &definition
        && let Some(pair) = set.children_named("nvpair").find(|pair| pair.get("value") == Some(""))
    {
        let (keyword, name) = (kind.keyword(), pair.get("name").unwrap_or(""));
        let line = words.join(" ");
        console::error(&format!(
            "syntax in {keyword}: Empty value for {name} is not allowed parsing '{line}'"
        ));
        return Outcome::Failed;
    }
    // Nor must a space that is typed instead of `=`.
    if let Definition::Defaults { kind, set } = &definition
        && let Some(option) = kind.options().find(|option| {
            set.children().any(|pair| {
                pair.get("name") == Some(option.name) && !pair.has("value") && !pair.has("id-ref")
            })
        })
    {
        console::error(&format!(
            "syntax in {}: Expected a value: {}=…",
            kind.keyword(),
            option.name
        ));
        return Outcome::Failed;
    }
    if let Definition::Object { element, members } = &definition {
        console::problems(&checks::warnings_about(element, members, session));
    }
    if may_defer && session.has_forward_reference(&definition) {
        shell.deferred.push(definition);
        return Outcome::Done;
    }
    let begins_maintenance = begins_maintenance(&definition);
    let outcome = apply(session, definition);
    if begins_maintenance && outcome == Outcome::Done {
        let found = overrides::of_cluster_maintenance(session.cib(), options);
        overrides::remove(session, &found);
    }
    outcome
}

/// Whether the definition sets `maintenance-mode`, and has no rule that limits it.
fn begins_maintenance(definition: &Definition) -> bool {
    let Definition::Defaults { kind: DefaultsKind::Property, set } = definition else {
        return false;
    };
    let is_on = |pair: &xml::Element| {
        pair.get("name") == Some("maintenance-mode")
            && pair.get("value").and_then(scheduler::text::parse_bool) == Some(true)
    };
    set.child("rule").is_none() && set.children().any(is_on)
}

fn apply(session: &mut Session, definition: Definition) -> Outcome {
    let done = session.define(definition);
    live::print_notes(session);
    match done {
        Ok(()) => Outcome::Done,
        Err(error) => {
            console::error(&error.to_string());
            Outcome::Failed
        }
    }
}

/// Applies the definitions from a file or pipe that were deferred because of forward references.
pub(crate) fn apply_deferred(shell: &mut Shell) -> Outcome {
    let mut deferred = std::mem::take(&mut shell.deferred);
    let mut outcome = Outcome::Done;
    while !deferred.is_empty() {
        let Some(session) = shell.session() else { return Outcome::Failed };
        let (blocked, ready): (Vec<_>, Vec<_>) =
            deferred.into_iter().partition(|definition| session.has_forward_reference(definition));
        // If none is ready, apply the rest anyway so that each reports its error.
        let (now, later) = if ready.is_empty() { (blocked, Vec::new()) } else { (ready, blocked) };
        for definition in now {
            if apply(session, definition) != Outcome::Done {
                outcome = Outcome::Failed;
            }
        }
        deferred = later;
    }
    outcome
}

fn show(shell: &mut Shell, args: &[String]) -> Outcome {
    with_session(shell, "", |session, agents| {
        let (as_xml, mut wanted) = match args.split_first() {
            Some((first, rest)) if first == "xml" => (true, rest.to_vec()),
            _ => (false, args.to_vec()),
        };
        let hidden = preferences::secret_patterns(&wanted);
        wanted.retain(|word| !word.starts_with("obscure:"));
        let Some(wanted) = select::objects(session, &wanted)? else { return Ok(()) };
        let shown = secrets::masked(session, &hidden);
        console::out(&if as_xml {
            xml_text(&shown, &wanted)
        } else {
            language::render(&shown, &wanted, agents).map_err(|error| error.to_string())?
        });
        Ok(())
    })
}

fn delete(shell: &mut Shell, args: &[String]) -> Outcome {
    let location = &shell.location.clone();
    let is_force = |arg: &String| matches!(arg.as_str(), "--force" | "-f");
    let force = args.iter().any(is_force) || shell.options.force;
    let ids: Vec<String> = args.iter().filter(|arg| !is_force(arg)).cloned().collect();
    if ids.is_empty() {
        return crate::usage("configure", "delete");
    }
    let Some(session) = shell.session() else { return Outcome::Failed };
    // Delete the existing objects even if others are missing: cleanup scripts rely on this.
    let (ids, missing): (Vec<String>, Vec<String>) =
        ids.into_iter().partition(|id| session.has(id) && !is_set_of_options(id));
    let report = if force { console::warning } else { console::error };
    missing.iter().for_each(|id| report(&format!("object {id} does not exist")));
    // Deleting a template also deletes the primitives that use it.
    let users = ids.iter().flat_map(|id| session.users_of(id));
    let resources: Vec<String> =
        ids.iter().cloned().chain(users).filter(|id| session.resource(id).is_some()).collect();
    if !resources.is_empty()
        && let Some(mut cluster) = live::cluster(location)
    {
        let mut running: Vec<&String> = Vec::new();
        for id in &resources {
            match running::management(&cluster, id) {
                None => {}
                Some(_) if !force => {
                    console::error(&format!("resource {id} is running, can't delete it"));
                    return Outcome::Failed;
                }
                Some(Management::Managed) => running.push(id),
                Some(Management::Unmanaged | Management::ClusterOrNodeMaintenance) => {
                    console::error(&running::unmanaged_error(
                        id,
                        "cannot be stopped, and was not deleted",
                    ));
                    return Outcome::Failed;
                }
            }
        }
        for id in running {
            console::info(&format!("stopping {id} first"));
            if let Err(why) = live::stop_resource(location, &mut cluster, id) {
                console::error(&format!(
                    "resource {id} could not be stopped, so it was not deleted: {why}"
                ));
                return Outcome::Failed;
            }
            // Pick up the new target-role without committing the other pending changes.
            let now = live::read(location);
            let Some(session) = shell.session() else { return Outcome::Failed };
            if let Err(why) = now.and_then(|now| live::rebase(session, now)) {
                console::error(&why);
                return Outcome::Failed;
            }
        }
    }
    let done = with_session(shell, "", |session, _| {
        session.delete(&ids).map_err(|error| error.to_string())
    });
    if missing.is_empty() || force { done } else { Outcome::Failed }
}

fn erase(shell: &mut Shell, args: &[String]) -> Outcome {
    let location = &shell.location.clone();
    let only_nodes = match args {
        [] => false,
        [what] if what == "nodes" => true,
        [what, ..] => {
            console::error(&format!("configure.erase: Expected 'nodes' (found '{what}')"));
            return Outcome::Failed;
        }
    };
    let Some(session) = shell.session() else { return Outcome::Failed };
    let ids = session.object_ids();
    let resources = ids.iter().filter(|id| session.resource(id).is_some());
    let state = if only_nodes { None } else { live::cluster(location) };
    let is_running = |id: &&String| {
        state.as_ref().is_some_and(|cluster| running::management(cluster, id).is_some())
    };
    let running: Vec<&String> = resources.filter(is_running).collect();
    if !running.is_empty() {
        for id in running {
            console::warning(&format!("resource {id} is running, can't delete it"));
        }
        console::error("CIB erase aborted (nothing was deleted)");
        return Outcome::Failed;
    }
    with_session(shell, "erase", |session, _| {
        modify::erase(session, only_nodes);
        Ok(())
    })
}

/// Whether `word` is `property`, `rsc_defaults` or `op_defaults`. Their sets can only be deleted by
/// id.
fn is_set_of_options(word: &str) -> bool {
    is_section(word) && !session::is_topology(word)
}

/// Prints the findings of the semantic checks. Returns `false` if there are errors.
fn passes_checks(session: &Session, agents: &InstalledAgents) -> bool {
    let mut findings = checks::semantic(session, agents);
    if preferences::is_on("core.ignore_missing_metadata") {
        findings.retain(|it| it.kind != status::problems::Kind::UnknownAgent);
    }
    console::problems(&findings);
    admin::verify::is_clean(&findings) || preferences::has("core.check_mode", "relaxed")
}

fn verify(shell: &mut Shell) -> Outcome {
    let Some((session, agents)) = shell.session_and_agents() else { return Outcome::Failed };
    session.resolve_all_shared();
    let valid = live::verify(session.cib());
    let semantically_valid = passes_checks(session, agents);
    Outcome::of(valid && semantically_valid)
}

/// Verifies and commits the pending changes. `force` overrides semantic errors.
pub(crate) fn commit(shell: &mut Shell, force: bool) -> Outcome {
    let location = &shell.location.clone();
    let interactive = shell.interactive && !shell.options.assume_no;
    let Some((session, agents)) = shell.session_and_agents() else { return Outcome::Failed };
    if !session.is_changed() {
        console::info("apparently there is nothing to commit");
        console::info("try changing something first");
        return Outcome::Done;
    }
    session.resolve_all_shared();
    let valid = live::verify_for_commit(session.original(), session.cib())
        & (preferences::has("core.check_frequency", "never") || passes_checks(session, agents));
    if !valid && !force {
        let anyway = interactive && console::confirm("Do you still want to commit", false);
        if !anyway {
            if !interactive {
                console::error(
                    "nothing was committed; fix the errors above, or use `commit force`",
                );
                session.mark_rejected();
            }
            return Outcome::Failed;
        }
    }
    let stops = running::unintended_stops(|| live::cluster(location), session, agents);
    if !stops.is_empty() {
        stops.iter().for_each(|why| console::error(why));
        console::error("nothing was committed");
        session.mark_rejected();
        return Outcome::Failed;
    }
    let outcome = match live::commit(location, session, force.into()) {
        Ok(()) => {
            if force && !valid {
                console::info("commit forced");
            }
            Outcome::Done
        }
        Err(why) => {
            console::error(&why);
            session.mark_rejected();
            Outcome::Failed
        }
    };
    crate::wait_if_requested(shell, outcome)
}

fn refresh(shell: &mut Shell) -> Outcome {
    let drop_changes = !shell.has_pending_changes()
        || shell.options.force
        || console::confirm("All changes will be dropped. Do you want to proceed", true);
    if drop_changes {
        shell.discard_session();
    }
    Outcome::of(shell.session().is_some())
}

fn save(shell: &mut Shell, args: &[String]) -> Outcome {
    let (as_xml, rest) = match args.split_first() {
        Some((first, rest)) if first == "xml" => (true, rest),
        _ => (false, args),
    };
    let Some((file, ids)) = rest.split_last() else { return crate::usage("configure", "save") };
    let force = shell.options.force;
    with_session(shell, "save", |session, agents| {
        let ids = &select::at_least_one(session, ids)?;
        let text = if as_xml {
            xml_text(session, ids)
        } else {
            language::render(session, ids, agents).map_err(|error| error.to_string())?
        };
        if file == "-" {
            console::out(&text);
            return Ok(());
        }
        let exists = std::path::Path::new(file).exists();
        if exists && !force && !console::confirm(&format!("Overwrite {file}"), true) {
            return Ok(());
        }
        std::fs::write(file, text).map_err(|error| format!("cannot write {file}: {error}"))
    })
}

fn load(shell: &mut Shell, args: &[String]) -> Outcome {
    let (as_xml, rest) = match args.split_first() {
        Some((first, rest)) if first == "xml" => (true, rest),
        _ => (false, args),
    };
    let [method, file] = rest else { return crate::usage("configure", "load") };
    if !matches!(method.as_str(), "replace" | "update" | "push") {
        return crate::usage("configure", "load");
    }
    let read = if file == "-" {
        xml::read(std::io::stdin())
    } else {
        std::fs::File::open(file).and_then(xml::read)
    };
    let content = match read {
        Ok(content) => content,
        Err(error) => {
            console::error(&format!("configure.load: cannot read {file}: {error}"));
            return Outcome::Failed;
        }
    };
    with_session(shell, "load", |session, agents| {
        if as_xml || content.trim_start().starts_with('<') {
            let document = xml::parse(&content).map_err(|error| format!("{file}: {error}"))?;
            return crm_language::as_xml::load_xml(session, document, method == "update");
        }
        let definitions = text::definitions(&content, agents)?;
        let scope = if method == "update" { Scope::Update } else { Scope::All };
        session.load(scope, definitions).map_err(|error| error.to_string())
    })
}

fn modgroup(shell: &mut Shell, args: &[String]) -> Outcome {
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    // `member` is the resource to add. `anchor` is `(insert after it, existing member)`; for
    // `remove`, it holds the member to remove.
    let (group, member, anchor) = match words[..] {
        [group, "add", member] => (group, Some(member), None),
        [group, "add", member, how @ ("after" | "before"), other] => {
            (group, Some(member), Some((how == "after", other)))
        }
        [group, "remove", member] => (group, None, Some((false, member))),
        _ => return crate::usage("configure", "modgroup"),
    };
    with_session(shell, "modgroup", |session, agents| {
        let Some(element) = session.object(group).filter(|object| object.name() == "group") else {
            return Err(format!("group {group} does not exist"));
        };
        let mut members: Vec<String> = element
            .children()
            .filter(|child| crm_language::show::is_resource(child.name()))
            .filter_map(|child| child.id().map(str::to_owned))
            .collect();
        let position = |id: &str| {
            members
                .iter()
                .position(|member| member == id)
                .ok_or_else(|| format!("{id} is not in group {group}"))
        };
        if let Some(member) = member
            && members.iter().any(|known| known == member)
        {
            return Err(format!("{member} is in group {group} already"));
        }
        match (member, anchor) {
            (Some(member), None) => members.push(member.to_owned()),
            (Some(member), Some((after, other))) => {
                let at = position(other)? + usize::from(after);
                members.insert(at, member.to_owned());
            }
            (None, Some((_, gone))) => {
                let at = position(gone)?;
                members.remove(at);
                if members.is_empty() {
                    return Err(format!(
                        "{gone} is the last member of {group}; remove the group with `delete \
                         {group}`"
                    ));
                }
            }
            (None, None) => {}
        }
        let text = language::render(session, &[group.to_owned()], agents)
            .map_err(|error| error.to_string())?;
        let mut definitions = text::definitions(&text, agents)?;
        for definition in &mut definitions {
            if let Definition::Object { members: old, .. } = definition {
                *old = members.clone();
            }
        }
        session
            .load(Scope::Objects(&[group.to_owned()]), definitions)
            .map_err(|error| error.to_string())
    })
}

/// `property NAME --help`.
pub(crate) fn describe_property(name: &str) -> Outcome {
    let Some(setting) = cib::settings::CLUSTER.iter().find(|it| it.name == name) else {
        console::error(&format!(
            "configure.property: unknown cluster option {name}; `crm ra info cluster` lists them"
        ));
        return Outcome::Failed;
    };
    console::out(&ra::setting(setting));
    Outcome::Done
}

/// `[-t] [NAME…]`: prints each property's value or default; with `-t`, as `true` or `false`.
fn get_property(shell: &mut Shell, args: &[String]) -> Outcome {
    let (options, names): (Vec<&String>, Vec<&String>) =
        args.iter().partition(|arg| arg.starts_with('-'));
    let Some(session) = shell.session() else { return Outcome::Failed };
    if names.is_empty() {
        let known = cib::settings::CLUSTER.iter().map(|setting| setting.name.to_owned());
        console::out(&ra::columns(&known.collect::<Vec<_>>(), crate::terminal_width()));
        return Outcome::Done;
    }
    let now = status::clock::now();
    let local_offset = status::clock::local_offset(now);
    let input = RuleInput { now, local_offset, ..RuleInput::default() };
    let values = Values::of(session.cib(), |rule| rules::passes(rule, &input));
    let pairs: Vec<(&str, &str)> = values.iter().collect();
    let mut outcome = Outcome::Done;
    for name in names {
        let has_name = |setting: &&cib::settings::Setting| {
            setting.name == name || setting.aliases.contains(&name.as_str())
        };
        let setting = cib::settings::CLUSTER.iter().find(has_name);
        let is_match = |other: &str| {
            other == name
                || setting.is_some_and(|one| one.name == other || one.aliases.contains(&other))
        };
        let value = pairs.iter().find(|(name, _)| is_match(name)).map(|(_, value)| *value);
        let value = value.or_else(|| setting.and_then(|setting| setting.default));
        if !options.is_empty() {
            let is_true = value.and_then(scheduler::text::parse_bool) == Some(true);
            console::out(&format!("{is_true}\n"));
        } else if let Some(value) = value {
            console::out(&format!("{value}\n"));
        } else {
            console::error(&format!("configure.get_property: {name}: Property not set"));
            outcome = Outcome::Failed;
        }
    }
    outcome
}

fn ptest(shell: &mut Shell, args: &[String]) -> Outcome {
    if shell.session().is_none() {
        return Outcome::Failed;
    }
    // Use the simulated status from `cibstatus`, if any.
    let cib = shell.session().map(|session| session.cib().clone()).unwrap_or_default();
    match simulate::document(
        &shell.location,
        &shell.simulated_status.apply_to(&cib),
        Depth::Execution,
        args,
    ) {
        Ok(ok) => Outcome::of(ok),
        Err(why) => {
            console::error(&format!("configure.ptest: {why}"));
            Outcome::Failed
        }
    }
}
