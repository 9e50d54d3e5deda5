//! `configure assist`: generates definitions that are tedious to type.
//! Source: `spec/crmsh-more.md` §2.3.

use crate::commands::AssistCmd as Cmd;
use crate::console;
use crate::live;
use crate::outcome::Outcome;
use crm_language::InstalledAgents;
use crm_language::session::{Scope, Session};
use crm_language::text;

pub(crate) fn run(
    session: &mut Session,
    agents: &InstalledAgents,
    cmd: Cmd,
    name: &str,
    ids: &[String],
) -> Outcome {
    let done = match cmd {
        Cmd::WeakBond if ids.len() > 1 => weak_bond(session, agents, ids),
        Cmd::Template if !ids.is_empty() => template(session, ids),
        Cmd::Template | Cmd::WeakBond => return crate::usage("assist", name),
    };
    live::print_notes(session);
    match done {
        Ok(message) => {
            console::info(&message);
            Outcome::Done
        }
        Err(why) => {
            console::error(&format!("configure.assist.{name}: {why}"));
            Outcome::Failed
        }
    }
}

/// The lowest N such that the id `NAME-N` is unused for every NAME in `names`.
fn free_suffix(session: &Session, names: &[&str]) -> usize {
    let is_free =
        |n: &usize| names.iter().all(|name| session.object(&format!("{name}-{n}")).is_none());
    (1..).find(is_free).unwrap_or(1)
}

fn are_primitives(session: &Session, ids: &[String]) -> Result<(), String> {
    for id in ids {
        match session.object(id).map(xml::Element::name) {
            None => return Err(format!("Object not found: {id}")),
            Some("primitive") => {}
            Some(_) => return Err(format!("Object not primitive: {id}")),
        }
    }
    Ok(())
}

/// Keeps resources on one node without making them depend on each other, by colocating each with a
/// dummy resource.
fn weak_bond(
    session: &mut Session,
    agents: &InstalledAgents,
    ids: &[String],
) -> Result<String, String> {
    are_primitives(session, ids)?;
    let n = free_suffix(session, &["place-dummy", "place-constraint"]);
    let (dummy, constraint) = (format!("place-dummy-{n}"), format!("place-constraint-{n}"));
    let lines = format!(
        "primitive {dummy} ocf:heartbeat:Dummy\ncolocation {constraint} inf: ( {} ) {dummy}\n",
        ids.join(" ")
    );
    let definitions = text::definitions(&lines, agents)?;
    session.load(Scope::Update, definitions).map_err(|error| error.to_string())?;
    Ok(format!(
        "Created the colocation {constraint}, which keeps {} on the node of the new dummy resource \
         {dummy}",
        ids.join(", ")
    ))
}

/// Creates a resource template for primitives that use the same agent.
fn template(session: &mut Session, ids: &[String]) -> Result<String, String> {
    const AGENT: [&str; 3] = ["class", "provider", "type"];
    are_primitives(session, ids)?;
    let agent = |session: &Session, id: &str| {
        let primitive = session.object(id);
        AGENT.map(|name| primitive.and_then(|p| p.get(name)).map(str::to_owned))
    };
    let first = agent(session, &ids[0]);
    let Some(kind) = first[2].clone() else {
        return Err(format!("{} already uses a template; omit it", ids[0]));
    };
    if let Some(other) = ids.iter().find(|id| agent(session, id) != first) {
        return Err(format!(
            "{other} uses a different agent than {}; list only primitives with the same agent",
            ids[0]
        ));
    }
    let base = format!("template-{}", kind.to_lowercase());
    let id = format!("{base}-{}", free_suffix(session, &[&base]));
    let mut template = xml::Element::new("template").with("id", &id);
    for (name, value) in AGENT.iter().zip(&first) {
        value.iter().for_each(|value| template.set(name, value));
    }
    let definition =
        crm_language::grammar::Definition::Object { element: template, members: Vec::new() };
    session.define(definition).map_err(|error| error.to_string())?;
    for primitive in ids {
        session.change_resource(primitive, |element| {
            AGENT.iter().for_each(|name| drop(element.unset(name)));
            element.set("template", &id);
        });
    }
    Ok(format!("Template created: {id}"))
}
