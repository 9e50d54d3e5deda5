//! Maps the attributes of `cluster.conf` to their ledger entries.

use std::collections::BTreeMap;

use xml::Element;

use crate::input::{ImportError, Input, placeholder};
use crate::ledger::{Directive, Ledger, Risk, mask_secret};
use crate::rules;

/// Line, column and name of an attribute. The name is empty for an element without attributes.
type Location = (u32, u32, String);

/// Attributes with user-chosen values, which are exempt from placeholder detection.
const FREE_TEXT: &[&str] = &["name", "domain", "ref", "label", "passwd", "login", "alias"];

/// Attributes that are true or false.
#[rustfmt::skip]
const BOOLEANS: &[&str] = &[
    "autostart", "clean_start", "disabled", "exclusive", "force_fsck", "force_unmount",
    "hardrecovery", "monitor_link", "nfslock", "no_kill", "no_unmount", "nofailback", "ordered",
    "quick_status", "restricted", "secauth", "self_fence", "tunnelled", "two_node",
];

/// Attributes that are whole numbers, 0 or more.
#[rustfmt::skip]
const COUNTS: &[&str] = &[
    "__max_failures", "__max_restarts", "expected_votes", "max_restarts", "post_fail_delay",
    "priority", "votes",
];

/// Elements whose attributes decide where a service runs.
const PLACING: &[&str] = &["service", "failoverdomain", "failoverdomainnode"];

/// Whether an attribute is true.
pub(super) fn is_on(element: &Element, name: &str) -> bool {
    element.get(name).and_then(rules::boolean) == Some(true)
}

/// What an attribute's value should be, if it is something else.
fn expected(name: &str, value: &str) -> Option<&'static str> {
    let is_one_of = |words: &[&str]| words.contains(&value);
    let (is_valid, expected) = match name {
        _ if BOOLEANS.contains(&name) => (rules::boolean(value).is_some(), "0 or 1"),
        _ if COUNTS.contains(&name) => (value.parse::<u32>().is_ok(), "a number, 0 or more"),
        "post_join_delay" => (value == "-1" || value.parse::<u32>().is_ok(), "seconds, or -1"),
        "restart_expire_time" | "__restart_expire_time" => {
            (rules::milliseconds(value).is_some(), "seconds")
        }
        "__independent_subtree" => (is_one_of(&["0", "1", "2"]), "0, 1 or 2"),
        "depend_mode" => (is_one_of(&["hard", "soft"]), "hard or soft"),
        "migrate" => (is_one_of(&["live", "pause"]), "live or pause"),
        "recovery" => (
            ["restart", "relocate", "disable", "restart-disable"]
                .iter()
                .any(|word| word.eq_ignore_ascii_case(value)),
            "restart, relocate, disable or restart-disable",
        ),
        _ => return None,
    };
    (!is_valid).then_some(expected)
}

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

    pub(super) fn directive(&self, element: &Element, name: &str) -> Option<Directive> {
        self.ids.get(&location(element, name)).copied()
    }

    /// Records the outcome of an attribute, if present.
    pub(super) fn record_one(
        &self,
        ledger: &mut Ledger,
        element: &Element,
        name: &str,
        record: impl FnOnce(&mut Ledger, Directive),
    ) {
        if let Some(id) = self.directive(element, name) {
            record(ledger, id);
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

    /// Gives each directive the outcome of its equal in `original`, a file with the same content.
    pub(super) fn record_as_copy_of(&self, ledger: &mut Ledger, original: &Attributes) {
        for (copy, original) in self.ids.values().zip(original.ids.values()) {
            ledger.same_as(*copy, *original);
        }
    }

    /// Records the attributes whose values are empty or invalid. The conversion uses their defaults.
    pub(super) fn record_invalid_values(&self, ledger: &mut Ledger, root: &Element) {
        // Each fence agent interprets its own parameters.
        for part in root.descendants().filter(|one| !matches!(one.name(), "fencedevice" | "device"))
        {
            for (name, value) in part.attrs() {
                self.record_one(ledger, part, name, |ledger, id| {
                    if value.is_empty() {
                        ledger.no_effect(id, "it is empty");
                    } else if let Some(expected) = expected(name, value) {
                        let why = format!("the import expects {expected}, and uses the default");
                        ledger.dropped_placement(id, why);
                    }
                });
            }
        }
    }

    /// Records all remaining directives as not carried over.
    pub(super) fn record_untranslated(&self, ledger: &mut Ledger, root: &Element) {
        const WHY: &str = "the import does not translate it. Find out what it did, and whether the \
                           new cluster needs it";
        for part in root.descendants() {
            self.record_one(ledger, part, "", |ledger, id| ledger.no_effect(id, "it is empty"));
            self.record_rest(ledger, part, |ledger, id| {
                if PLACING.contains(&part.name()) {
                    ledger.dropped_placement(id, WHY);
                } else {
                    ledger.dropped(id, Risk::Service, WHY);
                }
            });
        }
    }
}
