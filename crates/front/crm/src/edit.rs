//! `configure edit` and `filter`: pass the configuration as text through an external program.

use crate::console;
use crate::editor;
use crate::live;
use crate::outcome::Outcome;
use crate::shell::Shell;
use crm_language::as_xml::{load_xml, replace_objects, xml_text};
use crm_language::select;
use crm_language::session::Scope;
use crm_language::show;
use crm_language::text;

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
    let before = if as_xml {
        xml_text(session, ids)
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
            let parse = |text| xml::parse(text).map_err(|error| error.to_string());
            parse(&text).and_then(|document| match ids.is_empty() {
                true => load_xml(session, document, false),
                false => replace_objects(session, &parse(&before)?, &document),
            })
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
