//! Shows, loads and checks `crm configure` text for callers without a shell, such as the web server.
//!
//! Text is parsed as definitions only, so it cannot reach a command of the shell. The only programs
//! that run are installed agents, for their metadata.

use admin::cluster::Cluster;
use admin::review::Force;
use agents::class::{AgentName, Class, is_file_name};
use agents::find::AgentDirs;
use status::problems::{Kind, Problem, Severity};
use xml::Element;

use crate::InstalledAgents;
use crate::grammar::AgentResolver;
use crate::session::Session;
use crate::{Note, as_xml, checks, running, show, text};

pub use crate::session::Scope;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// The syntax of `crm configure`.
    Text,
    Xml,
}

/// An object that is not in the configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Missing {
    pub name: String,
    /// The ids of the objects that do exist.
    pub known: Vec<String>,
}

/// Resolves installed agents, but never searches for a name that is a path.
struct PlainAgents(InstalledAgents);

impl AgentResolver for PlainAgents {
    fn resolve_agent(&self, agent: &str) -> Option<(String, Option<String>, String)> {
        let is_lookup = agent.split(':').count() < 3 && !agent.starts_with("stonith:");
        if is_lookup && !agent.split(':').all(is_file_name) {
            return None;
        }
        self.0.resolve_agent(agent)
    }
}

/// Renders the named objects (default: all). Passwords are not masked.
pub fn show(mut cib: Element, objects: &[String], format: Format) -> Result<String, Missing> {
    cib.child_or_new("configuration");
    let session = Session::new(cib);
    if let Some(name) = objects.iter().find(|name| !session.has(name)) {
        return Err(Missing { name: name.clone(), known: session.object_ids() });
    }
    Ok(match format {
        Format::Xml => as_xml::xml_text(&session, objects),
        // Rendering fails only without a configuration section.
        Format::Text => {
            show::render(&session, objects, &InstalledAgents::system()).unwrap_or_default()
        }
    })
}

/// Loads definitions into a CIB, as `crm configure load` does. XML replaces the configuration if
/// `scope` is `All`, and updates it otherwise. Returns the new CIB and messages for the user.
///
/// # Errors
/// One message per error.
pub fn load(
    cib: Element,
    content: &str,
    format: Format,
    scope: Scope<'_>,
) -> Result<(Element, Vec<String>), Vec<String>> {
    let mut session = Session::new(cib);
    let loaded = match format {
        Format::Xml => xml::parse(content.trim_start_matches('\u{feff}'))
            .map_err(|error| error.to_string())
            .and_then(|xml| as_xml::load_xml(&mut session, xml, !matches!(scope, Scope::All))),
        Format::Text => text::definitions(content, &PlainAgents(InstalledAgents::system()))
            .and_then(|all| session.load(scope, all).map_err(|error| error.to_string())),
    };
    loaded.map_err(|errors| errors.lines().map(str::to_owned).collect::<Vec<_>>())?;
    session.resolve_all_shared();
    let notes = session.take_notes().into_iter().map(Note::into_text);
    Ok((session.cib().clone(), notes.collect()))
}

/// Like [`load`], but XML is loaded object by object in every scope, as text is. So nodes are never
/// removed, and the order of the objects does not matter.
///
/// # Errors
/// One message per error.
pub fn load_objects(
    cib: Element,
    content: &str,
    format: Format,
    scope: Scope<'_>,
) -> Result<(Element, Vec<String>), Vec<String>> {
    if format == Format::Text {
        return load(cib, content, format, scope);
    }
    let document = xml::parse(content.trim_start_matches('\u{feff}'));
    let document = document.map_err(|error| vec![error.to_string()])?;
    let configuration = as_xml::configuration_of(&document).map_err(|error| vec![error])?;
    let mut session = Session::new(cib);
    session.load(scope, as_xml::objects_of(configuration)).map_err(|it| vec![it.to_string()])?;
    let notes = session.take_notes().into_iter().map(Note::into_text);
    Ok((session.cib().clone(), notes.collect()))
}

/// Checks the objects that differ between two CIBs against their agents and each other, as
/// `crm configure commit` does. Returns the warnings. With force, a missing agent is one of them.
///
/// # Errors
/// The reasons for a refusal.
pub fn check(
    before: &Element,
    after: &Element,
    force: Force,
) -> Result<Vec<Problem>, Vec<Problem>> {
    let known = agents_with_paths(before);
    let paths = agents_with_paths(after).into_iter().filter(|agent| !known.contains(agent));
    let refused: Vec<Problem> = paths
        .map(|(id, agent)| {
            let text = format!("invalid agent `{agent}`; use CLASS:[PROVIDER:]TYPE, not a path");
            checks::error(Kind::UnknownAgent, id, &text)
        })
        .collect();
    if !refused.is_empty() {
        return Err(refused);
    }
    let mut session = Session::new(before.clone());
    *session.cib_mut() = after.clone();
    let agents = InstalledAgents::system();
    let state = || Cluster::of_document(before.clone().into(), "crm").ok();
    let stops = running::unintended_stops(state, &session, &agents);
    let mut errors: Vec<Problem> =
        stops.into_iter().map(|text| Problem::error(Kind::UnintendedStop, text, "")).collect();
    let findings = checks::semantic(&session, &agents);
    let is_valid = (admin::verify::is_clean(&findings) || force == Force::Yes) && errors.is_empty();
    let mut warnings = Vec::new();
    for note in findings {
        match note.severity {
            Severity::Error => errors.push(note),
            Severity::Warning => warnings.push(note),
            Severity::Note | Severity::Good => {}
        }
    }
    if !is_valid {
        // A violation of a parameter's uniqueness fails the check, but is worded as a warning.
        return Err(if errors.is_empty() { warnings } else { errors });
    }
    warnings.append(&mut errors);
    Ok(warnings)
}

/// The misspelt names and the parameters of the wrong type that a change adds.
pub fn mistakes(before: &Element, after: &Element) -> Vec<Problem> {
    let Some(configuration) = after.child("configuration") else { return Vec::new() };
    let mut found = checks::misspelt(before.child("configuration"), configuration);
    let old = before.at(&["configuration", "resources"]).into_iter().flat_map(Element::descendants);
    let old: std::collections::HashMap<_, _> =
        old.filter(|it| it.name() == "primitive").map(|it| (it.id(), it)).collect();
    let primitives = configuration.descendants().filter(|it| it.name() == "primitive");
    let mut known = std::collections::BTreeMap::new();
    for primitive in primitives.filter(|it| old.get(&it.id()) != Some(it)) {
        let Some((class, kind)) =
            primitive.get("class").and_then(Class::parse).zip(primitive.get("type"))
        else {
            continue;
        };
        let agent = AgentName::new(class, primitive.get("provider"), kind);
        let read = |agent: &AgentName| {
            agent.is_plain().then(|| agents::run::metadata(agent, &AgentDirs::system()).ok())?
        };
        let Some(metadata) = known.entry(agent).or_insert_with_key(read) else { continue };
        for (name, value) in checks::parameters_of(primitive, after) {
            // Agents declare times as integers, too, and accept a unit.
            let is_number =
                value.trim_start_matches(['-', '+']).starts_with(|c: char| c.is_ascii_digit());
            let expected = match metadata.parameter(name).map(|it| it.content_type.as_str()) {
                _ if value.is_empty() || value == "lrm://" => continue,
                Some("integer")
                    if !is_number && !value.to_ascii_uppercase().ends_with("INFINITY") =>
                {
                    "an integer"
                }
                Some("boolean") if scheduler::text::parse_bool(value).is_none() => "true or false",
                _ => continue,
            };
            let id = primitive.id().unwrap_or_default();
            let text = format!("the agent expects {expected} for {name}, not `{value}`");
            found.push(checks::warning(Kind::ParameterType, id, &text));
        }
    }
    found
}

/// The resources whose agent name could lead out of the agent directories, as `(id, agent)`.
fn agents_with_paths(cib: &Element) -> Vec<(&str, String)> {
    let resources = cib.at(&["configuration", "resources"]).into_iter();
    let with_path = |element: &Element| {
        let name = checks::agent_of(element)?;
        // The semantic checks split this name at colons, even those inside `type`. So check each
        // part of the name rather than each XML attribute.
        let is_plain = |part: &str| match element.get("class") {
            Some("stonith") => part.split('/').all(is_file_name),
            _ => is_file_name(part),
        };
        (!name.split(':').all(is_plain)).then_some(name)
    };
    let all = resources.flat_map(Element::descendants);
    all.filter_map(|element| Some((element.id()?, with_path(element)?))).collect()
}
