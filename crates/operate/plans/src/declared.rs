//! The configuration as a file: [`export`] writes it, and the operation `apply` makes the cluster
//! equal to it.
//!
//! Both work on the *declared* part of the configuration, which is all that [`owned`] and
//! [`agents`] leave.

mod agents;
mod exported;
mod owned;
mod placeholders;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use admin::review::Force;
use cib::merge;
use crm_language::embedded::{self, Scope};
use status::secrets::{Secrets, without_status};
use xml::Element;

use crate::error::{ErrorKind, Result};
use crate::{Host, changed_objects, configure};

pub use crm_language::embedded::Format;
pub use placeholders::{is_name as is_secret_name, names as secret_names};

const NODES: [&str; 2] = ["configuration", "nodes"];

/// The declared configuration, with a placeholder for each secret.
pub fn export(cib: &Element, format: Format, secrets: &Secrets) -> String {
    let declared = owned::without(&admin::stop_marks::without(cib));
    let declared = agents::without(&declared, &agents::omitted(cib, &declared));
    let (mut declared, _) = placeholders::mask(&declared, secrets);
    owned::remove_leftovers(&mut declared);
    // Another cluster has other node ids, and nodes add themselves.
    if let Some(nodes) = declared.at_mut(&NODES) {
        nodes.retain_children(|node| {
            !node.is_leaf() || node.has("description") || node.get("type") == Some("remote")
        });
        for node in nodes.children_mut() {
            if let Some(name) = node.get("uname").map(str::to_owned) {
                node.set("id", name);
            }
        }
    }
    let comment = exported::comment(cib, &declared, format);
    if format == Format::Text {
        return embedded::show(declared, &[], format).unwrap_or_default() + &comment;
    }
    let configuration = declared.child_or_new("configuration");
    // The order of resources decides ties in the scheduler, and that of sets their precedence.
    for name in ["nodes", "constraints", "tags"] {
        if let Some(section) = configuration.child_mut(name)
            && section.nodes().len() == section.children().count()
        {
            section.nodes_mut().sort_by_cached_key(|node| match node {
                xml::Node::Element(it) => it.id().map(str::to_owned),
                _ => None,
            });
        }
    }
    configuration.to_pretty() + &comment
}

/// A file to apply.
pub struct File<'a> {
    pub content: &'a str,
    pub prune: bool,
    /// The values of placeholders. One that is missing keeps its current value.
    pub secrets: &'a BTreeMap<String, String>,
    /// Whether to overwrite and prune what agents have written.
    pub force: Force,
}

/// Makes `cib` equal to the file. Returns the new CIB and warnings.
pub fn apply(
    host: &dyn Host,
    cib: &Element,
    file: &File<'_>,
    secrets: &Secrets,
) -> Result<(Element, Vec<String>)> {
    let refused = |errors: Vec<String>| {
        configure::refused("/text", errors.iter().map(|it| secrets.redact(it)).collect())
    };
    let is_xml = file.content.trim_start_matches('\u{feff}').trim_start().starts_with('<');
    let format = if is_xml { Format::Xml } else { Format::Text };
    let (content, exported) = exported::split(cib, file.content);
    let declared = owned::without(cib);
    let (mut base, mut current) = placeholders::mask(&declared, secrets);
    let load = |base: &Element, scope| {
        let (mut loaded, mut notes) =
            embedded::load_objects(base.clone(), &content, format, scope)?;
        notes.extend(keep_nodes(base, &mut loaded));
        Ok((owned::without(&loaded), notes))
    };
    let scope = if file.prune { Scope::All } else { Scope::Update };
    let (first, _) = load(&base, scope).map_err(refused)?;
    owned::remove_unnamed(&mut base, &first);
    let (left, left_notes) = match file.force {
        Force::Yes => (BTreeSet::new(), Vec::new()),
        Force::No => agents::left_alone(cib, (&base, &first), &exported),
    };
    if !left.is_empty() {
        // The names of placeholders and the order of sets must be those of an export.
        (base, current) = placeholders::mask(&agents::without_pairs(&declared, &left), secrets);
        owned::remove_unnamed(&mut base, &first);
    }
    let (wanted, mut notes) = load(&base, scope).map_err(refused)?;
    let mut wanted = agents::without(&wanted, &left);
    notes.extend(left_notes);
    // A file that needs objects of the cluster cannot be loaded alone, and then has no such note.
    if !file.prune
        && let Ok((pruned, _)) = load(&base, Scope::All)
        // A file without any of the cluster's options and defaults is meant as a part.
        && (has_options(&pruned) || !has_options(&base))
    {
        let (mut kept, mut pruned) = (wanted.clone(), agents::without(&pruned, &left));
        owned::remove_unnamed(&mut kept, &pruned);
        [&mut kept, &mut pruned].into_iter().for_each(owned::remove_empty_sets);
        let extra = changed_objects(&kept, &pruned);
        notes.extend((!extra.is_empty()).then(|| {
            let ids = extra.join(", ");
            format!("The file lacks these objects, or parts of them: {ids}. --prune removes those.")
        }));
    }
    let mut base = agents::without(&base, &left);
    let mut values = current.clone();
    values.extend(file.secrets.clone());
    placeholders::fill(&mut base, &current, None).map_err(refused)?;
    let new_secrets = host.secrets(&[&wanted]);
    placeholders::fill(&mut wanted, &values, Some(&new_secrets)).map_err(refused)?;
    configure::restore_addresses(cib, &mut wanted, secrets).map_err(refused)?;
    if is_same(&base, &wanted) {
        return Ok((cib.clone(), notes));
    }
    let mut now = cib.clone();
    owned::remove_those_of_deleted(&mut now, &base, &wanted);
    let merged = merge::merge(&base, &wanted, &now);
    Ok((merged.map_err(|all| configure::conflict(ErrorKind::Refused, &all, secrets))?, notes))
}

fn has_options(cib: &Element) -> bool {
    let sections = ["crm_config", "rsc_defaults", "op_defaults"].into_iter();
    let sections = sections.filter_map(|name| cib.at(&["configuration", name]));
    sections.flat_map(Element::descendants).any(|it| it.name() == "nvpair")
}

/// Ignores empty sets and sections, which the `crm` language cannot express.
fn is_same(a: &Element, b: &Element) -> bool {
    let [a, b] = [a, b].map(|cib| {
        let mut copy = without_status(cib);
        owned::remove_empty_sets(&mut copy);
        copy.child_or_new("configuration").retain_children(|section| !section.is_leaf());
        copy
    });
    cib::diff::same(&a, &b)
}

/// The cluster decides which nodes it has, and their ids. Returns a note for each unknown node.
fn keep_nodes(old: &Element, new: &mut Element) -> Vec<String> {
    let known = |name: Option<&str>| old.at(&NODES)?.children().find(|it| it.get("uname") == name);
    let (Some(nodes), mut notes) = (new.at_mut(&NODES), Vec::new()) else { return Vec::new() };
    nodes.retain_children(|node| {
        let is_kept = known(node.get("uname")).is_some() || node.get("type") == Some("remote");
        let name = node.get("uname").unwrap_or_default();
        notes.extend((!is_kept).then(|| format!("The cluster has no node {name}; it is ignored.")));
        is_kept
    });
    for node in nodes.children_mut().filter(|it| it.has("uname")) {
        if let Some(id) = known(node.get("uname")).and_then(Element::id) {
            node.set("id", id);
        }
    }
    notes
}
