//! Writing a change so that nothing is lost that others did meanwhile.
//!
//! The document is read, the change merged into it ([`cib::merge`]), and the difference sent as a
//! patch that fits this version of the document only. When somebody was faster, all begins anew.

use cib::Rc;
use cib::merge::{self, Conflict};
use xml::Element;

use crate::source::{Call, Source, call};

/// Patches that are tried. Every refusal means that somebody else's change went through; on a busy
/// cluster these are mostly results of actions.
const TRIES_MAX: u32 = 200;

/// Who keeps the document.
pub trait CibStore {
    /// The document as it is now. `Err` is a sentence for people.
    fn read(&mut self) -> Result<Element, String>;

    /// Applies a patch to the version of the document that it names.
    ///
    /// # Errors
    /// Nothing was changed then.
    fn patch(&mut self, patch: &Element) -> Result<(), Refusal>;
}

/// Why a keeper did not apply a patch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refusal {
    /// The document is no longer the one that the patch is for.
    Outdated,
    /// Anything else, as a sentence for people.
    Other(String),
}

/// Why a change was not written. The document is as it was.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum CommitError {
    /// Somebody else changed the same things.
    #[error("somebody else changed the same meanwhile, in {} places", .0.len())]
    Conflicts(Vec<Conflict>),
    /// The document cannot be read, or the keeper refused.
    #[error("could not commit the changes: {0}")]
    Refused(String),
    /// Others were faster each time.
    #[error(
        "could not commit the changes: others changed the CIB before each of {0} tries; try again"
    )]
    Overtaken(u32),
}

impl CibStore for Source {
    fn read(&mut self) -> Result<Element, String> {
        let query = Call { op: "cib_query", options: call::SCOPE_LOCAL, ..Call::default() };
        let failed = |rc: Rc| format!("cannot read the CIB: {rc}");
        let answer = self.call(&query).map_err(failed)?;
        match (answer.rc, answer.output) {
            (Rc::OK, Some(cib)) => Ok(cib),
            (Rc::OK, None) => Err("cannot read the CIB: the manager's answer is empty".into()),
            (rc, _) => Err(failed(rc)),
        }
    }

    fn patch(&mut self, patch: &Element) -> Result<(), Refusal> {
        let call = Call { op: "cib_apply_diff", data: Some(patch), ..Call::default() };
        match self.call(&call).map_or_else(|rc| rc, |answer| answer.rc) {
            Rc::OK => Ok(()),
            Rc::OLD_DATA => Err(Refusal::Outdated),
            rc => Err(Refusal::Other(rc.to_string())),
        }
    }
}

/// Writes what changed from `read` to `wanted`. What others changed since `read` stays.
///
/// # Errors
/// See [`CommitError`]; nothing was written then.
pub fn commit(
    keeper: &mut dyn CibStore,
    read: &Element,
    wanted: &Element,
) -> Result<(), CommitError> {
    for _ in 0..TRIES_MAX {
        let now = keeper.read().map_err(CommitError::Refused)?;
        let merged = merge::merge(read, wanted, &now).map_err(CommitError::Conflicts)?;
        let Some(patch) = merge::patch(&now, &merged) else { return Ok(()) };
        match keeper.patch(&patch) {
            Ok(()) => return Ok(()),
            Err(Refusal::Outdated) => {}
            Err(Refusal::Other(why)) => return Err(CommitError::Refused(why)),
        }
    }
    Err(CommitError::Overtaken(TRIES_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A document that others change between reading and writing.
    struct Busy {
        cib: Element,
        others: u32,
        patches: u32,
    }

    fn set(cib: &mut Element, name: &str, value: &str) {
        let set = cib.at_mut(&["configuration", "crm_config", "cluster_property_set"]).unwrap();
        set.retain_children(|pair| pair.get("name") != Some(name));
        let pair = Element::new("nvpair").with("id", format!("o-{name}"));
        set.push(pair.with("name", name).with("value", value));
        let epoch: u32 = cib.get("epoch").unwrap().parse().unwrap();
        cib.set("epoch", (epoch + 1).to_string());
    }

    impl CibStore for Busy {
        fn read(&mut self) -> Result<Element, String> {
            Ok(self.cib.clone())
        }

        fn patch(&mut self, patch: &Element) -> Result<(), Refusal> {
            if self.others > 0 {
                self.others -= 1;
                set(&mut self.cib, &format!("other{}", self.others), "1");
            }
            self.patches += 1;
            self.cib = cib::patch::apply(&self.cib, patch).map_err(|_| Refusal::Outdated)?;
            Ok(())
        }
    }

    fn document() -> Element {
        xml::parse(
            "<cib epoch='1' num_updates='0' admin_epoch='0' validate-with='pacemaker-3.9' \
             crm_feature_set='3.16.1'><configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='o-mine' name='mine' value='1'/></cluster_property_set></crm_config><nodes/>\
             <resources/><constraints/></configuration><status/></cib>",
        )
        .unwrap()
    }

    fn value<'a>(cib: &'a Element, name: &str) -> Option<&'a str> {
        cib.descendants().find(|pair| pair.get("name") == Some(name))?.get("value")
    }

    #[test]
    fn whoever_was_overtaken_tries_again_and_keeps_all() {
        let read = document();
        let mut wanted = read.clone();
        set(&mut wanted, "mine", "2");
        let mut keeper = Busy { cib: read.clone(), others: 5, patches: 0 };
        commit(&mut keeper, &read, &wanted).unwrap();
        assert_eq!(keeper.patches, 6);
        assert_eq!(value(&keeper.cib, "mine"), Some("2"));
        for other in 0..5 {
            assert_eq!(value(&keeper.cib, &format!("other{other}")), Some("1"));
        }
        let mut endless = Busy { cib: read.clone(), others: u32::MAX, patches: 0 };
        let error = commit(&mut endless, &read, &wanted).unwrap_err();
        assert_eq!(error, CommitError::Overtaken(TRIES_MAX));
        assert_eq!(value(&endless.cib, "mine"), Some("1"));
    }

    #[test]
    fn a_conflict_writes_nothing() {
        let read = document();
        let (mut wanted, mut now) = (read.clone(), read.clone());
        set(&mut wanted, "mine", "2");
        set(&mut wanted, "more", "2");
        set(&mut now, "mine", "3");
        let mut keeper = Busy { cib: now.clone(), others: 0, patches: 0 };
        let error = commit(&mut keeper, &read, &wanted).unwrap_err();
        assert!(matches!(&error, CommitError::Conflicts(all) if all.len() == 1), "{error:?}");
        assert_eq!((keeper.patches, &keeper.cib), (0, &now));
    }
}
