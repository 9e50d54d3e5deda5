//! Finds and masks the secrets of a configuration.

use std::collections::{BTreeMap, BTreeSet};

pub use base::secrets::HIDDEN;
use base::secrets::{labelled_values, mask_labelled};
use events::{Event, EventData};
use xml::Element;

/// The secret names and values of a configuration.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Secrets {
    /// The parameters that an agent marks as private.
    marked: BTreeSet<String>,
    values: Vec<String>,
    /// The values that contain a secret, such as a command with a password, and their masked forms.
    containing: BTreeMap<String, String>,
}

impl Secrets {
    pub fn new(cib: &Element, marked: BTreeSet<String>) -> Secrets {
        Secrets { marked, ..Secrets::default() }.and_those_of(cib)
    }

    /// Adds the values of another version of the configuration.
    #[must_use]
    pub fn and_those_of(mut self, cib: &Element) -> Secrets {
        let all = cib.child("configuration").into_iter().flat_map(Element::descendants);
        for element in all {
            let Some((value, masked)) = element.get("value").zip(self.masked_value(element)) else {
                continue;
            };
            if element.name() == "nvpair" && masked != HIDDEN {
                self.values.extend(labelled_values(value).into_iter().map(str::to_owned));
                self.containing.insert(value.to_owned(), masked);
            } else {
                self.values.push(value.to_owned());
            }
        }
        self.values.sort();
        self.values.dedup();
        self
    }

    /// Whether the value of a parameter or attribute with this name is secret.
    pub fn is_secret(&self, name: &str) -> bool {
        base::secrets::is_secret(name) || self.marked.contains(name)
    }

    /// The value to show for a parameter or attribute.
    pub fn shown(&self, name: &str, value: &str) -> String {
        self.masked(name, value).unwrap_or_else(|| value.to_owned())
    }

    fn masked(&self, name: &str, value: &str) -> Option<String> {
        match self.is_secret(name) && !value.is_empty() {
            true => Some(HIDDEN.to_owned()),
            false => mask_labelled(value),
        }
    }

    /// Masks the secret values in free text, such as an agent's exit reason.
    pub fn redact(&self, text: &str) -> String {
        // Within the value that labels it, even a very short secret can be found.
        let all = self.containing.iter();
        let text = all.fold(text.to_owned(), |text, (real, masked)| text.replace(real, masked));
        base::secrets::redact(&text, &self.values)
    }

    pub fn values(&self) -> &[String] {
        &self.values
    }

    /// The values that contain a secret, and their masked forms.
    pub fn containing(&self) -> &BTreeMap<String, String> {
        &self.containing
    }

    pub fn redact_event(&self, event: &mut Event) {
        let redact = |text: &mut String| *text = self.redact(text);
        redact(&mut event.text);
        match &mut event.data {
            EventData::Action { says, .. }
            | EventData::EngineExit { says, .. }
            | EventData::Fencing { says, .. }
            | EventData::Problem { says, .. }
            | EventData::Alert { says, .. } => says.iter_mut().for_each(redact),
            EventData::Resource { says, details, .. } => {
                says.iter_mut().chain(details).for_each(redact)
            }
            EventData::Decision { steps, .. } => {
                steps.iter_mut().filter_map(|step| step.reason.as_mut()).for_each(redact);
            }
            _ => {}
        }
    }

    pub fn redact_problem(&self, problem: &mut crate::problems::Problem) {
        for text in problem.reason.iter_mut().chain(&mut problem.now) {
            *text = self.redact(text);
        }
    }

    /// What replaces the element's `value`, if that is a secret or contains one.
    pub fn masked_value(&self, element: &Element) -> Option<String> {
        let value = element.get("value").filter(|value| !value.is_empty())?;
        match element.name() {
            "nvpair" => self.masked(element.get("name")?, value),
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
