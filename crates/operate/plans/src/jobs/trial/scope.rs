//! Separates the results of a change from other events.

use std::collections::{BTreeMap, BTreeSet};

use cib::history::Entry;
use serde::{Deserialize, Serialize};
use status::model::build::history;
use xml::Element;

/// One run of an action.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Run {
    pub resource: String,
    pub node: String,
    /// The transition key.
    key: String,
}

fn runs(cib: &Element) -> impl Iterator<Item = (Run, &Element)> {
    let is_kept = |it: Entry<'_>| it.is_last_failure() || it.is_pending() && it.interval_ms() == 0;
    history(cib).filter(move |it| is_kept(Entry(it.2))).map(|(node, resource, entry)| {
        let key = Entry(entry).transition_key().unwrap_or_default().to_owned();
        (Run { resource: resource.to_owned(), node: node.to_owned(), key }, entry)
    })
}

/// The last failure of each resource on each node, with its history entry.
pub(super) fn failed(cib: &Element) -> impl Iterator<Item = (Run, &Element)> {
    runs(cib).filter(|it| Entry(it.1).is_last_failure())
}

/// Which resources and which actions the trial attributes to its change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Scope {
    pub affected: BTreeSet<String>,
    /// The actions that had failed or begun before the change.
    pub earlier: BTreeSet<Run>,
    /// The resource and node of each instance that was promoted before the change.
    pub promoted: BTreeSet<(String, String)>,
    /// By node, the transient attributes through which an affected agent can stop a service.
    attributes: BTreeMap<String, BTreeMap<String, String>>,
}

impl Scope {
    /// Adds a change that is made to `cib`. The attributes from before an earlier one stay.
    pub fn add(&mut self, cib: &Element, affected: BTreeSet<String>) {
        self.affected.extend(affected);
        let all = runs(cib).map(|it| it.0);
        self.earlier = all.filter(|it| self.affected.contains(&it.resource)).collect();
        let is_input = self.inputs(cib);
        for state in cib.child("status").into_iter().flat_map(Element::children) {
            let Some((node, sets)) = state.get("uname").zip(state.child("transient_attributes"))
            else {
                continue;
            };
            let known = self.attributes.entry(node.to_owned()).or_default();
            let pairs = sets.descendants().filter_map(|it| it.get("name").zip(it.get("value")));
            for (name, value) in pairs.filter(|it| is_input(it.0)) {
                known.entry(name.to_owned()).or_insert_with(|| value.to_owned());
            }
        }
    }

    /// Selects the attributes that the scheduler reads, and that an affected agent may write. The
    /// CIB does not record the writer.
    fn inputs(&self, cib: &Element) -> impl Fn(&str) -> bool + use<> {
        let rules = cib.at(&["configuration", "constraints"]).into_iter();
        let rules = rules.flat_map(Element::descendants);
        let read = rules.filter_map(|it| it.get("attribute").or(it.get("score-attribute")));
        let scores = self.affected.iter().map(|id| format!("master-{id}"));
        let names: BTreeSet<String> = read.map(str::to_owned).chain(scores).collect();
        let has_agents = !self.affected.is_empty();
        move |name| has_agents && (names.contains(name) || name.starts_with("#health"))
    }

    /// Sets those attributes as they were before the change.
    pub fn restore_attributes(&self, cib: &mut Element) {
        let is_input = self.inputs(cib);
        for state in cib.child_or_new("status").children_mut() {
            let Some(old) = state.get("uname").and_then(|it| self.attributes.get(it)) else {
                continue;
            };
            let set =
                state.child_or_new("transient_attributes").child_or_new("instance_attributes");
            set.retain_children(|pair| !pair.get("name").is_some_and(&is_input));
            for (name, value) in old {
                set.push(
                    Element::new("nvpair").with("id", name).with("name", name).with("value", value),
                );
            }
        }
    }
}
