//! The selectors of `show`, `save`, `edit` and `filter`: ids, patterns, `type:`, `tag:`, `related:`
//! and `changed`, joined by `or` (the default) and `and`.

use std::collections::BTreeSet;

use xml::Element;

use crate::grammar::DefaultsKind;
use crate::secrets;
use crate::session::{Session, keyword_of, section_of};
use crate::show;

/// The ids and section keywords that the words select, read from left to right. No words give an
/// empty list, which means everything. `None` means that nothing matches.
pub fn objects(session: &Session, words: &[String]) -> Result<Option<Vec<String>>, String> {
    let mut ids: Vec<String> = Vec::new();
    let mut is_after_and = false;
    for word in words {
        if matches!(word.as_str(), "and" | "or") && !session.has(word) {
            is_after_and = word == "and";
        } else if std::mem::take(&mut is_after_and) {
            let others = single_objects(session, matching(session, word)?);
            ids = single_objects(session, ids);
            ids.retain(|id| others.contains(id));
        } else {
            ids.extend(matching(session, word)?);
        }
    }
    Ok((words.is_empty() || !ids.is_empty()).then_some(ids))
}

/// Like [`objects`], but it is an error if nothing matches.
pub fn at_least_one(session: &Session, words: &[String]) -> Result<Vec<String>, String> {
    objects(session, words)?.ok_or_else(|| format!("no object matches `{}`", words.join(" ")))
}

/// Whether `word` selects a whole section.
pub fn is_section(word: &str) -> bool {
    matches!(word, "property" | "rsc_defaults" | "op_defaults" | "fencing_topology")
}

fn matching(session: &Session, word: &str) -> Result<Vec<String>, String> {
    Ok(if word == "changed" {
        changed(session)
    } else if let Some(kind) = word.strip_prefix("type:") {
        of_type(session, &kind.replace('-', "_"))
    } else if let Some(tag) = word.strip_prefix("tag:") {
        let tag = session.object(tag).filter(|object| object.name() == "tag");
        let members = tag.into_iter().flat_map(Element::children).filter_map(Element::id);
        members.filter(|id| session.has(id)).map(str::to_owned).collect()
    } else if let Some(id) = word.strip_prefix("related:") {
        related(session, id)
    } else if session.has(word) {
        vec![word.to_owned()]
    } else if word.contains(['*', '?']) {
        session.object_ids().into_iter().filter(|id| secrets::glob_matches(word, id)).collect()
    } else {
        return Err(format!("object {word} does not exist"));
    })
}

/// Gives each object one name, so that selections can be compared: a section of options becomes
/// the ids of its sets, and a node's id becomes its name.
fn single_objects(session: &Session, ids: Vec<String>) -> Vec<String> {
    let kinds = [DefaultsKind::Property, DefaultsKind::Resources, DefaultsKind::Operations];
    let names = |id: String| match kinds.iter().find(|kind| kind.keyword() == id) {
        Some(kind) => {
            let sets = session.cib().at(&["configuration", kind.section()]).into_iter();
            sets.flat_map(Element::children).filter_map(Element::id).map(str::to_owned).collect()
        }
        None => {
            let name = session.object(&id).and_then(|object| object.get("uname"));
            vec![name.map_or(id, str::to_owned)]
        }
    };
    ids.into_iter().flat_map(names).collect()
}

fn of_type(session: &Session, kind: &str) -> Vec<String> {
    if is_section(kind) {
        return if session.has_section(kind) { vec![kind.to_owned()] } else { Vec::new() };
    }
    let is_of_kind =
        |id: &String| session.object(id).is_some_and(|object| keyword_of(object.name()) == kind);
    session.object_ids().into_iter().filter(is_of_kind).collect()
}

/// The ids of the objects that were added or modified since the CIB was read.
fn changed(session: &Session) -> Vec<String> {
    const LEVELS: &str = "fencing_topology";
    let before = Session::new(session.original().clone());
    let is_level =
        |id: &String| session.object(id).is_some_and(|one| one.name() == "fencing-level");
    let mut ids = session.object_ids();
    ids.retain(|id| before.object(id) != session.object(id) && !is_level(id));
    let levels = |cib: &Element| cib.at(&["configuration", "fencing-topology"]).cloned();
    if session.has_section(LEVELS) && levels(session.original()) != levels(session.cib()) {
        ids.push(LEVELS.to_owned());
    }
    ids
}

/// An object, the containers and tags that it is in, and the constraints on it. Any other word
/// selects the primitives whose agent's name contains it.
fn related(session: &Session, id: &str) -> Vec<String> {
    let part = (!id.is_empty() && !session.has(id)).then(|| id.to_lowercase());
    let has_agent = |element: &Element| {
        let agent = crate::checks::agent_of(element);
        agent.zip(part.as_ref()).is_some_and(|(agent, part)| agent.to_lowercase().contains(part))
    };
    let refers_to_id = |element: &Element| {
        has_agent(element)
            || element.attrs().any(|(name, value)| name != "id" && value == id)
            || element.descendants().skip(1).any(|inner| {
                inner.id() == Some(id)
                    && (show::is_resource(inner.name())
                        || matches!(inner.name(), "resource_ref" | "obj_ref"))
            })
    };
    let mut seen = BTreeSet::new();
    let all = session.configuration().into_iter().flat_map(Element::descendants);
    all.filter(|element| section_of(element.name()).is_some() && element.name() != "node")
        .filter(|element| element.id() == Some(id) || refers_to_id(element))
        .filter_map(|element| element.id().map(str::to_owned))
        .filter(|id| seen.insert(id.clone()))
        .collect()
}
