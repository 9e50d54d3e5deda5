//! Incremental validation: if the previous document was valid, only the elements that the new one
//! does not share with it are checked.
//!
//! Ids and references are document-wide. If the changed elements keep theirs, no duplicate id or
//! dangling reference can have appeared. Otherwise the whole document is validated.

use std::cell::RefCell;
use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Weak};

use xml::Element;

use super::{Check, Problem, Type, Version, conditions, rule, validate, version_of};

thread_local! {
    /// The last document found valid. This only caches the result of [`validate`].
    static KNOWN_VALID: RefCell<Weak<Element>> = const { RefCell::new(Weak::new()) };
}

/// Remembers a document as valid by the schema it names.
pub fn remember_valid(cib: &Arc<Element>) {
    KNOWN_VALID.with_borrow_mut(|known| *known = Arc::downgrade(cib));
}

/// Whether this is the document that was [remembered](remember_valid) last.
pub fn is_known_valid(cib: &Arc<Element>) -> bool {
    KNOWN_VALID.with_borrow(|known| known.upgrade().is_some_and(|known| Arc::ptr_eq(&known, cib)))
}

/// Like [`validate`], but skips subtrees shared with `old` if that is [known to be
/// valid](remember_valid).
///
/// # Errors
/// All problems, in document order.
pub fn validate_after(old: &Arc<Element>, new: &Element) -> Result<(), Vec<Problem>> {
    let name = new.get("validate-with").unwrap_or("");
    let same_schema = old.get("validate-with") == Some(name);
    match version_of(name) {
        Some(version) if same_schema && is_known_valid(old) => {
            if is_change_valid(old, new, version) { Ok(()) } else { validate(new) }
        }
        _ => validate(new),
    }
}

/// Whether a change to a valid document is certainly valid. If false, full validation is needed.
fn is_change_valid(old: &Element, new: &Element, version: Version) -> bool {
    let mut change = Change { check: Check { version, ..Check::default() }, before: Vec::new() };
    if !change.pair(old, new, None) || !change.check.problems.is_empty() {
        return false;
    }
    let mut before = change.before;
    // Ids (true) and references (false) of the new elements.
    let mut after: Vec<(bool, &str)> = change.check.ids.keys().map(|id| (true, *id)).collect();
    after.extend(change.check.refs.iter().map(|(_, _, id)| (false, *id)));
    before.sort_unstable();
    after.sort_unstable();
    before == after
}

struct Change<'a> {
    /// Collects problems, ids and references of the new elements.
    check: Check<'a>,
    /// Ids (true) and references (false) of the old elements that were changed or removed.
    before: Vec<(bool, &'a str)>,
}

impl<'a> Change<'a> {
    /// Compares two versions of an element. Returns false if full validation is needed.
    fn pair(&mut self, old: &'a Element, new: &'a Element, parent: Option<&'a Element>) -> bool {
        if std::ptr::eq(old, new) || new.name() == "status" {
            return true;
        }
        let Some(rule) = rule(new.name()) else { return false };
        self.check.attributes(new, rule);
        self.check.children(new, rule);
        let (version, problems) = (self.check.version, &mut self.check.problems);
        conditions::check(new, parent, version, &mut |what| {
            problems.push(super::problem(new, what));
        });
        self.collect(old);

        let kept: HashSet<*const Element> = new.shared_children().map(Arc::as_ptr).collect();
        let mut gone: HashMap<(&str, Option<&str>), &'a Element> = HashMap::new();
        let mut old_children: HashSet<*const Element> = HashSet::new();
        for child in old.shared_children() {
            old_children.insert(Arc::as_ptr(child));
            if !kept.contains(&Arc::as_ptr(child))
                && gone.insert((child.name(), child.id()), child).is_some()
            {
                // Siblings with the same name and id cannot be paired.
                return false;
            }
        }
        for child in
            new.shared_children().filter(|child| !old_children.contains(&Arc::as_ptr(child)))
        {
            match gone.remove(&(child.name(), child.id())) {
                Some(counterpart) => {
                    if !self.pair(counterpart, child, Some(new)) {
                        return false;
                    }
                }
                None => self.check.element(child, Some(new)),
            }
        }
        for child in gone.into_values().filter(|child| child.name() != "status") {
            child.descendants().for_each(|element| self.collect(element));
        }
        true
    }

    /// Adds the id and references of an old element to `before`.
    fn collect(&mut self, element: &'a Element) {
        let Some(rule) = rule(element.name()) else { return };
        for (name, value) in element.attrs() {
            let attr = rule.attrs.iter().find(|attr| {
                attr.name == name
                    && attr.since <= self.check.version
                    && self.check.version <= attr.until
            });
            match attr.map(|attr| attr.ty) {
                Some(Type::Id) => self.before.push((true, value)),
                Some(Type::IdRef) => self.before.push((false, value)),
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use generate::sample;

    /// Makes a change and compares incremental with full validation. `quick` is true if the
    /// incremental check alone must accept the change.
    fn agree(cib: &Arc<Element>, quick: bool, edit: impl FnOnce(&mut Element)) {
        let mut new = Element::clone(cib);
        edit(&mut new);
        remember_valid(cib);
        assert_eq!(is_change_valid(cib, &new, 309), quick);
        assert_eq!(validate_after(cib, &new), validate(&new));
    }

    #[test]
    fn incremental_validation_agrees_with_full() {
        let cib = Arc::new(sample::document(30, 3));
        validate(&cib).unwrap();
        agree(&cib, true, |cib| {
            let rsc = cib.at_mut(&["configuration", "resources", "primitive"]).unwrap();
            rsc.set("description", "x");
        });
        agree(&cib, false, |cib| {
            let rsc = cib.at_mut(&["configuration", "resources", "primitive"]).unwrap();
            rsc.set("colour", "x");
        });
        agree(&cib, false, |cib| {
            let rsc = cib.at_mut(&["configuration", "resources", "primitive"]).unwrap();
            rsc.set("id", "rsc0");
        });
        agree(&cib, false, |cib| {
            let rsc = cib.at_mut(&["configuration", "resources", "primitive"]).unwrap();
            rsc.clear_children();
        });
        agree(&cib, false, |cib| {
            let location = cib.at_mut(&["configuration", "constraints", "rsc_location"]).unwrap();
            location.set("rsc", "nowhere");
        });
        agree(&cib, false, |cib| {
            let resources = cib.at_mut(&["configuration", "resources"]).unwrap();
            resources.push(Element::new("group").with("id", "empty"));
        });
        agree(&cib, false, |cib| {
            let resources = cib.at_mut(&["configuration", "resources"]).unwrap();
            let copy = resources.child("primitive").unwrap().clone();
            resources.push(copy);
        });
        agree(&cib, true, |cib| cib.child_mut("status").unwrap().clear_children());
        agree(&cib, true, |cib| {
            let resources = cib.at_mut(&["configuration", "resources"]).unwrap();
            resources.nodes_mut().reverse();
        });
        agree(&cib, false, |cib| cib.set("epoch", "x"));
    }

    #[test]
    fn only_the_remembered_document_counts() {
        let cib = Arc::new(sample::document(3, 2));
        remember_valid(&cib);
        assert!(is_known_valid(&cib));
        let other = Arc::new(Element::clone(&cib));
        assert!(!is_known_valid(&other));
        drop(cib);
        assert!(!is_known_valid(&other));
    }
}
