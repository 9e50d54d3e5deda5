//! `configure edit` and `filter`: pass the configuration as text through an external program.

use xml::Element;

use crate::configure::xml_text;
use crate::console;
use crate::editor;
use crate::grammar::{DefaultsKind, Definition};
use crate::live;
use crate::outcome::Outcome;
use crate::select;
use crate::session::{Scope, Session};
use crate::shell::Shell;
use crate::show;
use crate::text;

/// Opens the given objects (default: all) in an editor and loads the result. The session changes
/// only if the whole text is valid.
pub(crate) fn edit(shell: &mut Shell, args: &[String]) -> Outcome {
    change(shell, "edit", args, &editor::change)
}

/// Passes the text of the given objects (default: all) through `transform` and loads the result.
pub(crate) fn change(
    shell: &mut Shell,
    name: &str,
    args: &[String],
    transform: &dyn Fn(&str) -> Result<String, String>,
) -> Outcome {
    let (as_xml, ids) = match args.split_first() {
        Some((first, rest)) if first == "xml" => (true, rest),
        _ => (false, args),
    };
    let interactive = shell.interactive;
    let Some((session, agents)) = shell.session_and_agents() else { return Outcome::Failed };
    let ids = &match select::at_least_one(session, ids) {
        Ok(ids) => ids,
        Err(why) => {
            console::error(&why);
            return Outcome::Failed;
        }
    };
    // XML always covers the whole configuration, even if ids are given.
    let before = if as_xml {
        xml_text(session, &[])
    } else {
        match show::render(session, ids, agents) {
            Ok(text) => text,
            Err(error) => {
                console::error(&format!("configure.{name}: {error}"));
                return Outcome::Failed;
            }
        }
    };
    let mut text = before.clone();
    loop {
        text = match transform(&text) {
            Ok(text) => text,
            Err(why) => {
                console::error(&format!("configure.{name}: {why}"));
                return Outcome::Failed;
            }
        };
        if text == before {
            return Outcome::Done;
        }
        let loaded = if as_xml {
            xml::parse(&text)
                .map_err(|error| error.to_string())
                .and_then(|document| load_xml(session, document, false))
        } else {
            text::definitions(&text, agents).and_then(|definitions| {
                let scope = if ids.is_empty() { Scope::All } else { Scope::Objects(ids) };
                session.load(scope, definitions).map_err(|error| error.to_string())
            })
        };
        live::print_notes(session);
        match loaded {
            Ok(()) => return Outcome::Done,
            Err(why) => console::error(&why),
        }
        if !interactive || !console::confirm("Edit again", true) {
            return Outcome::Failed;
        }
    }
}

/// Replaces the session's configuration with the document's or, with `update`, merges the two.
pub(crate) fn load_xml(
    session: &mut Session,
    document: Element,
    update: bool,
) -> Result<(), String> {
    let configuration = match document.name() {
        "configuration" => Some(&document),
        _ => document.child("configuration"),
    };
    let Some(configuration) = configuration else {
        return Err(format!("expected <cib> with <configuration>, found <{}>", document.name()));
    };
    if update {
        let definitions = objects_of(configuration);
        return session.load(Scope::Update, definitions).map_err(|error| error.to_string());
    }
    session.set_configuration(configuration.clone()).map_err(|error| error.to_string())
}

/// Converts each object of a configuration to a definition.
fn objects_of(configuration: &Element) -> Vec<Definition> {
    let kinds = [DefaultsKind::Property, DefaultsKind::Resources, DefaultsKind::Operations];
    let mut definitions = Vec::new();
    for section in configuration.children() {
        if section.name() == "fencing-topology" {
            definitions.push(Definition::Object { element: section.clone(), members: Vec::new() });
            continue;
        }
        let kind = kinds.into_iter().find(|kind| kind.section() == section.name());
        definitions.extend(section.children().cloned().map(|element| match kind {
            Some(kind) => Definition::Defaults { kind, set: element },
            None => Definition::Object { element, members: Vec::new() },
        }));
    }
    definitions
}
