//! Shows and loads a session's configuration as XML.

use xml::Element;

use crate::grammar::{DefaultsKind, Definition};
use crate::ids;
use crate::select::is_section;
use crate::session::{Scope, Session};

/// The XML of the `wanted` objects or, if there are none, of the CIB without its status section.
pub fn xml_text(session: &Session, wanted: &[String]) -> String {
    let mut text = String::from("<?xml version=\"1.0\" ?>\n");
    if wanted.is_empty() {
        let mut cib = session.cib().clone();
        cib.retain_children(|section| section.name() != "status");
        text.push_str(&cib.to_pretty());
        return text;
    }
    let mut cib = session.cib().clone();
    cib.retain_children(|section| section.name() == "configuration");
    if let Some(configuration) = cib.child_mut("configuration") {
        let is_wanted = |e: &Element| {
            let own = e.descendants().filter(|e| !ids::is_reference(e.name()));
            own.filter_map(Element::id).any(|id| wanted.iter().any(|w| w == id))
                || e.get("uname").is_some_and(|name| wanted.iter().any(|w| w == name))
        };
        for section in configuration.children_mut() {
            let keyword = match section.name() {
                "crm_config" => "property".to_owned(),
                name => name.replace('-', "_"),
            };
            if !(is_section(&keyword) && wanted.contains(&keyword)) {
                section.retain_children(is_wanted);
            }
        }
        configuration.retain_children(|section| !section.is_leaf());
    }
    text.push_str(&cib.to_pretty());
    text
}

/// Replaces the session's configuration with the document's or, with `update`, merges the two.
pub fn load_xml(session: &mut Session, document: Element, update: bool) -> Result<(), String> {
    let configuration = configuration_of(&document)?;
    if update {
        let definitions = objects_of(configuration);
        return session.load(Scope::Update, definitions).map_err(|error| error.to_string());
    }
    session.set_configuration(configuration.clone()).map_err(|error| error.to_string())
}

/// Replaces the objects of `shown`, a result of [`xml_text`], with those of `document`.
pub fn replace_objects(
    session: &mut Session,
    shown: &Element,
    document: &Element,
) -> Result<(), String> {
    let mut ids = Session::new(shown.clone()).object_ids();
    let sections = configuration_of(shown)?.children().map(|it| it.name().replace('-', "_"));
    ids.extend(sections.filter(|name| is_section(name)));
    let definitions = objects_of(configuration_of(document)?);
    session.load(Scope::Objects(&ids), definitions).map_err(|error| error.to_string())
}

pub(crate) fn configuration_of(document: &Element) -> Result<&Element, String> {
    let configuration = match document.name() {
        "configuration" => Some(document),
        _ => document.child("configuration"),
    };
    configuration
        .ok_or_else(|| format!("expected <cib> with <configuration>, found <{}>", document.name()))
}

/// Converts each object of a configuration to a definition.
pub(crate) fn objects_of(configuration: &Element) -> Vec<Definition> {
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
