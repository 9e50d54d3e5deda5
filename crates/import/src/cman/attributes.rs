//! Maps the attributes of `cluster.conf` to their ledger entries.

use std::collections::BTreeMap;

use xml::Element;

use crate::input::{ImportError, Input, placeholder};
use crate::ledger::{Directive, Ledger, mask_secret};

/// Line, column and name of an attribute. The name is empty for an element without attributes.
type Location = (u32, u32, String);

/// Attributes with user-chosen values, which are exempt from placeholder detection.
const FREE_TEXT: &[&str] = &["name", "domain", "ref", "label", "passwd", "login", "alias"];

/// The ledger handles of all attributes in the file. The methods select attributes, and call
/// `record` to store the outcome of each. "Remaining" attributes are those without an outcome yet.
pub(super) struct Attributes {
    path: String,
    ids: BTreeMap<Location, Directive>,
}

fn location(element: &Element, name: &str) -> Location {
    (element.line().unwrap_or(0), element.column().unwrap_or(0), name.to_owned())
}

impl Attributes {
    /// Registers each attribute, and each element that has neither attributes nor children.
    pub(super) fn new(
        input: &Input,
        root: &Element,
        ledger: &mut Ledger,
    ) -> Result<Attributes, ImportError> {
        let mut attrs = Attributes { path: input.path.clone(), ids: BTreeMap::new() };
        for element in root.descendants() {
            let line = usize::try_from(element.line().unwrap_or(0)).unwrap_or(0);
            for (name, value) in element.attrs() {
                if !FREE_TEXT.contains(&name)
                    && let Some(why) = placeholder(value)
                {
                    return Err(ImportError::at(&input.file(), line, format!("{name}: {why}")));
                }
                let text = format!("{name}=\"{}\"", mask_secret(name, value));
                let id = ledger.read(&input.file(), line, element.name(), &text);
                attrs.ids.insert(location(element, name), id);
            }
            if element.attrs().len() == 0 && element.is_leaf() {
                let id = ledger.read(&input.file(), line, element.name(), "");
                attrs.ids.insert(location(element, ""), id);
            }
        }
        Ok(attrs)
    }

    pub(super) fn error_at(&self, element: &Element, why: impl Into<String>) -> ImportError {
        let line = element.line().and_then(|line| usize::try_from(line).ok());
        ImportError { file: self.path.clone(), line, why: why.into() }
    }

    /// Records the outcome of an attribute, if present.
    pub(super) fn record_one(
        &self,
        ledger: &mut Ledger,
        element: &Element,
        name: &str,
        record: impl FnOnce(&mut Ledger, Directive),
    ) {
        if let Some(id) = self.ids.get(&location(element, name)) {
            record(ledger, *id);
        }
    }

    /// Records attributes as carried over.
    pub(super) fn carried(
        &self,
        ledger: &mut Ledger,
        element: &Element,
        names: &[&str],
        what: &str,
    ) {
        for name in names {
            self.record_one(ledger, element, name, |ledger, id| ledger.carried(id, what));
        }
    }

    /// Records the outcome of an element's remaining attributes.
    pub(super) fn record_rest(
        &self,
        ledger: &mut Ledger,
        element: &Element,
        record: impl Fn(&mut Ledger, Directive),
    ) {
        let (line, column, _) = location(element, "");
        let from = (line, column, String::new());
        for ((at, start, _), id) in self.ids.range(from..) {
            if (*at, *start) != (line, column) {
                break;
            }
            if !ledger.has_outcome(*id) {
                record(ledger, *id);
            }
        }
    }

    /// Like [`record_rest`](Self::record_rest), including all descendants.
    pub(super) fn record_subtree(
        &self,
        ledger: &mut Ledger,
        element: &Element,
        record: impl Fn(&mut Ledger, Directive),
    ) {
        for part in element.descendants() {
            self.record_rest(ledger, part, &record);
        }
    }

    /// Records the outcome of all remaining directives.
    pub(super) fn record_all(&self, ledger: &mut Ledger, record: impl Fn(&mut Ledger, Directive)) {
        for id in self.ids.values() {
            if !ledger.has_outcome(*id) {
                record(ledger, *id);
            }
        }
    }
}
