//! Finds and masks the secrets of a configuration.

use std::collections::{BTreeMap, BTreeSet};

pub use cib::journal::HIDDEN;
use xml::Element;

/// The minimum length of a secret that is masked in free text. Shorter values occur there by chance
/// too often.
const SEARCHED_MIN: usize = 4;

/// The secret names and values of a configuration.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Secrets {
    /// The parameters that an agent marks as private.
    marked: BTreeSet<String>,
    /// Longest first, because one value may contain another.
    values: Vec<String>,
}

impl Secrets {
    pub fn new(cib: &Element, marked: BTreeSet<String>) -> Secrets {
        Secrets { marked, values: Vec::new() }.and_those_of(cib)
    }

    /// Adds the values of another version of the configuration.
    #[must_use]
    pub fn and_those_of(mut self, cib: &Element) -> Secrets {
        let all = cib.child("configuration").into_iter().flat_map(Element::descendants);
        let secret = all.filter(|element| self.masked_value(element).is_some());
        let values = secret.filter_map(|element| element.get("value"));
        let values: Vec<String> =
            values.filter(|value| value.len() >= SEARCHED_MIN).map(str::to_owned).collect();
        self.values.extend(values);
        self.values.sort_by(|a, b| b.len().cmp(&a.len()).then_with(|| a.cmp(b)));
        self.values.dedup();
        self
    }

    /// Whether the value of a parameter or attribute with this name is secret.
    pub fn is_secret(&self, name: &str) -> bool {
        cib::journal::is_secret(name) || self.marked.contains(name)
    }

    /// The value to show for a parameter or attribute.
    pub fn shown(&self, name: &str, value: &str) -> String {
        if self.is_secret(name) && !value.is_empty() { HIDDEN } else { value }.to_owned()
    }

    /// Masks the secret values in free text, such as an agent's exit reason.
    pub fn redact(&self, text: &str) -> String {
        let found = self.values.iter().filter(|value| text.contains(value.as_str()));
        found.fold(text.to_owned(), |text, value| text.replace(value.as_str(), HIDDEN))
    }

    /// What replaces the element's `value`, if that is secret.
    pub fn masked_value(&self, element: &Element) -> Option<String> {
        let value = element.get("value").filter(|value| !value.is_empty())?;
        match element.name() {
            "nvpair" => self.is_secret(element.get("name")?).then(|| HIDDEN.to_owned()),
            "recipient" => masked_address(value),
            _ => None,
        }
    }

    /// A copy of a CIB without secrets. The copy is for display only: the scheduler would restart
    /// resources whose parameters were masked.
    pub fn mask(&self, element: &Element) -> Element {
        let mut copy = element.clone();
        if let Some(masked) = self.masked_value(element) {
            copy.set("value", masked);
        }
        if let Some(reason) = element.get("exit-reason") {
            copy.set("exit-reason", self.redact(reason));
        }
        let has_secret = |part: &Element| {
            self.masked_value(part).is_some()
                || part.get("exit-reason").is_some_and(|reason| !reason.is_empty())
        };
        // Subtrees without secrets stay shared with the original.
        for node in copy.nodes_mut() {
            if let xml::Node::Element(child) = node
                && child.descendants().any(has_secret)
            {
                *child = self.mask(child).into();
            }
        }
        copy
    }

    /// Masks a CIB except for the parameters of resources, which the scheduler compares with those
    /// in use. Explanations and simulations never quote a parameter.
    pub fn mask_for_scheduler(&self, cib: &Element) -> Element {
        let mut masked = self.mask(cib);
        for name in ["resources", "rsc_defaults", "op_defaults"] {
            let path = ["configuration", name];
            if let (Some(real), Some(copy)) = (cib.at(&path), masked.at_mut(&path)) {
                copy.clone_from(real);
            }
        }
        masked
    }

    /// Describes a change of the configuration, one line per object.
    pub fn describe(&self, before: &Element, after: &Element) -> Vec<String> {
        // Appended to the mask of a changed secret, so that the comparison detects the change. XML
        // cannot contain this character.
        const CHANGED: &str = "\u{1}";
        fn secret_values<'a>(all: &Secrets, cib: &'a Element) -> BTreeMap<&'a str, &'a str> {
            let secret = cib.descendants().filter(|it| all.masked_value(it).is_some());
            secret.filter_map(|it| Some((it.id()?, it.get("value")?))).collect()
        }
        let (before, after) = (without_status(before), without_status(after));
        let (old, new) = (secret_values(self, &before), secret_values(self, &after));
        let is_changed = |id: &str| new.contains_key(id) && new.get(id) != old.get(id);
        let mut masked = self.mask(&after);
        if new.keys().any(|id| is_changed(id)) {
            masked.for_each_mut(&mut |it| {
                if it.id().is_some_and(is_changed) {
                    it.set("value", format!("{}{CHANGED}", it.get("value").unwrap_or_default()));
                }
            });
        }
        let lines = admin::undo::describe(&self.mask(&before), &masked);
        lines.iter().map(|line| line.trim_start().replace(CHANGED, "")).collect()
    }
}

/// The root element and the configuration of a CIB.
pub fn without_status(cib: &Element) -> Element {
    let mut copy = cib.clone();
    copy.retain_children(|section| section.name() != "status");
    copy
}

/// The credentials, path and query of a webhook's address are secret.
fn masked_address(address: &str) -> Option<String> {
    let (scheme, rest) = address.split_once("://")?;
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let host = authority.rsplit('@').next().unwrap_or_default();
    Some(format!("{scheme}://{host}/…"))
}
