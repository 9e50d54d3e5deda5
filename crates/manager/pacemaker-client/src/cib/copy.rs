//! A local copy of the CIB, kept current by change notifications. It saves clients from fetching
//! the whole document after each change.
//!
//! Each full query is still checked with the manager, by querying only the root element. That reply
//! arrives after the notifications of all earlier changes. If the versions match, the copy answers
//! the full query.

use std::sync::Arc;

use ::cib::{CibVersion, ResultCode, patch};
use xml::Element;

/// Empty until the document is first fetched, and again after a missed change.
#[derive(Debug, Default)]
pub struct Copy {
    document: Option<Arc<Element>>,
    /// The status section stays empty, and its changes need not be notified.
    skips_status: bool,
}

impl Copy {
    /// A copy for a client that needs only the configuration.
    pub fn without_status() -> Copy {
        Copy { document: None, skips_status: true }
    }

    pub fn is_whole(&self) -> bool {
        !self.skips_status
    }

    /// The cached document, if any.
    pub fn document(&self) -> Option<&Arc<Element>> {
        self.document.as_ref()
    }

    /// Replaces the copy with a fetched document.
    pub fn set(&mut self, mut document: Arc<Element>) -> &Arc<Element> {
        if self.skips_status {
            ::cib::document::clear_status(Arc::make_mut(&mut document));
        }
        self.document.insert(document)
    }

    /// Applies a change. A change without a patch invalidates the copy.
    pub fn follow(&mut self, change: Option<&Element>) {
        let (Some(document), Some(change)) = (self.document.take(), change) else { return };
        let version = CibVersion::of(&document);
        // The fetched copy already includes this change. This does not apply to a patch that targets
        // our exact version: it may repair the content.
        if patch::check_version(&document, change) == Err(ResultCode::OLD_DATA)
            && target_version(change) < Some(version)
        {
            self.document = Some(document);
            return;
        }
        let mut document = Arc::unwrap_or_clone(document);
        let mut change = change.clone();
        if self.skips_status {
            change.unset("digest");
            change.retain_children(|it| {
                !it.get("path").is_some_and(|at| at.starts_with("/cib/status/"))
                    && it.child(::cib::jobs::ELEMENT).is_none()
            });
            if let Some((source, _)) = patch::versions(&change)
                && source == (CibVersion { num_updates: source.num_updates, ..version })
                && source > version
            {
                source.store(&mut document);
            }
        }
        self.document = patch::apply_to(document, &change).ok().map(Arc::new);
    }

    /// Returns the document if it has the version of `root`, the manager's current root element.
    /// Otherwise invalidates the copy. Takes over the attributes of `root`, because patches omit
    /// the author and time of the last change.
    pub fn at(&mut self, root: &Element) -> Option<Arc<Element>> {
        let document = self.document.as_mut()?;
        if root.name() != document.name() || CibVersion::of(root) != CibVersion::of(document) {
            self.document = None;
            return None;
        }
        let mut current = Element::clone(document);
        current.retain_attrs(|_, _| false);
        for (name, value) in root.attrs() {
            current.set(name, value);
        }
        *document = Arc::new(current);
        Some(Arc::clone(document))
    }
}

fn target_version(change: &Element) -> Option<CibVersion> {
    patch::versions(change).map(|(_, target)| target)
}

#[cfg(test)]
mod tests {
    use ::cib::Op;
    use ::cib::request::{Outcome, Request, perform};

    use super::*;

    fn change(document: &Arc<Element>, section: &str, input: &str) -> Outcome {
        let input = xml::parse(input).unwrap();
        let request = Request {
            section,
            input: Some(&input),
            options: ::cib::operation::call::CAN_CREATE,
            now: "today",
            feature_set: Some(::cib::FeatureSet::MIN),
            ..Request::default()
        };
        let outcome = perform(document, Op::Modify, &request);
        assert!(outcome.rc.is_ok(), "{:?}", outcome.rc);
        outcome
    }

    fn root_of(document: &Element) -> Element {
        let mut root = document.clone();
        root.clear_children();
        root
    }

    #[test]
    fn patches_keep_the_copy_current() {
        let mut document = Arc::new(::cib::document::empty(0));
        let mut copy = Copy::default();
        assert_eq!(copy.at(&root_of(&document)), None);
        copy.set(Arc::clone(&document));
        let mut old = Vec::new();
        for at in 0..20 {
            let (section, input) = if at % 2 == 0 {
                ("nodes", format!("<node id='{at}' uname='n{at}'/>"))
            } else {
                ("status", format!("<node_state id='{at}' uname='n{at}'/>"))
            };
            let outcome = change(&document, section, &input);
            document = outcome.document.unwrap();
            copy.follow(outcome.diff.as_ref());
            old.extend(outcome.diff);
            assert_eq!(copy.at(&root_of(&document)).as_ref(), Some(&document), "{at}");
        }
        // A late notification for a change that is already included.
        copy.follow(old.get(7));
        assert_eq!(copy.document(), Some(&document));
    }

    #[test]
    fn a_missed_change_invalidates_the_copy() {
        let first = Arc::new(::cib::document::empty(0));
        let second = change(&first, "nodes", "<node id='1' uname='a'/>").document.unwrap();
        let third = change(&second, "nodes", "<node id='2' uname='b'/>");
        let mut copy = Copy::default();
        copy.set(Arc::clone(&first));
        copy.follow(third.diff.as_ref());
        assert_eq!(copy.document(), None);
        copy.set(Arc::clone(&first));
        assert_eq!(copy.at(&root_of(&second)), None);
        copy.set(Arc::clone(&first));
        copy.follow(None);
        assert_eq!(copy.document(), None);
        // A patch whose source and target versions are equal.
        copy.set(Arc::clone(&second));
        let mut odd = third.diff.unwrap();
        let version = CibVersion::of(&second);
        for name in ["source", "target"] {
            version.store(odd.at_mut(&["version", name]).unwrap());
        }
        copy.follow(Some(&odd));
        assert_eq!(copy.document(), None);
    }

    #[test]
    fn a_copy_without_status_may_miss_its_changes() {
        let state =
            |n: u32| format!("<node_state id='1' uname='a'><lrm id='1' n='{n}'/></node_state>");
        let mut document = Arc::new(::cib::document::empty(0));
        let mut copy = Copy::without_status();
        for n in 0..12 {
            let outcome = match n % 3 {
                2 => change(&document, "nodes", &format!("<node id='{n}' uname='n{n}'/>")),
                _ => change(&document, "status", &state(n)),
            };
            document = outcome.document.unwrap();
            match n {
                0 => assert!(copy.set(Arc::clone(&document)).has("epoch")),
                _ if n % 3 == 1 => assert!(patch::is_only_history(&outcome.diff.unwrap())),
                _ => copy.follow(outcome.diff.as_ref()),
            }
            let kept = copy.document().unwrap();
            assert_eq!(kept.child("configuration"), document.child("configuration"));
            assert!(kept.child("status").unwrap().is_leaf());
        }
    }
}
