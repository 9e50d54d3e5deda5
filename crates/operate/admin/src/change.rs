//! Commits a change without overwriting concurrent changes.
//!
//! A commit reads the CIB, merges the change into it ([`cib::merge`]), and sends a patch that
//! applies only to the version it read. If another client wrote first, the commit is retried.

use cib::ResultCode;
use cib::merge::{self, Conflict};
use xml::Element;

use crate::review::{Consent, Refusal, Review};
use crate::source::{Call, Source, call};

/// The limit is high because every concurrent CIB update forces a retry, and a busy cluster records
/// many action results.
const TRIES_MAX: u32 = 200;
const JOB_RIGHTS: &str = "The cluster finishes planned work with full rights. So your roles must \
    allow writing the whole of each section that it changes, and all nodes must be online with this \
    release. A revert also needs roles without `deny`; `quorate apply --keep` does without it";

/// A CIB that can be read and patched.
pub trait CibStore {
    /// Returns the current CIB, or an error message for the user.
    fn read(&mut self) -> Result<Element, String>;

    /// Applies a patch to the CIB version that it names. On error, nothing is changed.
    fn patch(&mut self, patch: &Element) -> Result<(), PatchError>;
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PatchError {
    /// The CIB has changed since the patch was made.
    Outdated,
    /// An error message for the user.
    Other(String),
}

/// Why a commit failed. The CIB is unchanged.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum CommitError {
    #[error("conflicting change by another client (conflicts: {}); nothing was written. Repeat \
             your change on the current configuration", .0.len())]
    Conflicts(Vec<Conflict>),
    /// The CIB could not be read, or the patch was rejected.
    #[error("could not commit the changes: {0}")]
    Refused(String),
    #[error(
        "could not commit the changes: other clients changed the CIB during all {0} attempts. \
         Repeat the change when `crm_resource --wait` has returned"
    )]
    TooManyRetries(u32),
    #[error(
        "other planned work has begun or advanced meanwhile; nothing was written. Repeat the \
         change when `quorate jobs` no longer lists it"
    )]
    OtherJob,
    #[error(transparent)]
    NeedsForce(#[from] Refusal),
}

impl CibStore for Source {
    fn read(&mut self) -> Result<Element, String> {
        let query = Call { op: "cib_query", options: call::SCOPE_LOCAL, ..Call::default() };
        let failed = |rc: ResultCode| format!("cannot read the CIB: {rc}");
        let answer = self.call(&query).map_err(failed)?;
        match (answer.rc, answer.output) {
            (ResultCode::OK, Some(cib)) => Ok(cib),
            (ResultCode::OK, None) => {
                Err("cannot read the CIB: the CIB manager sent an empty reply; see \
                     /var/log/pacemaker/pacemaker.log"
                    .into())
            }
            (rc, _) => Err(failed(rc)),
        }
    }

    fn patch(&mut self, patch: &Element) -> Result<(), PatchError> {
        let call = Call { op: "cib_apply_diff", data: Some(patch), ..Call::default() };
        match self.call(&call).map_or_else(|rc| rc, |answer| answer.rc) {
            ResultCode::OK => Ok(()),
            ResultCode::OLD_DATA => Err(PatchError::Outdated),
            rc @ ResultCode::EACCES if status::jobs::is_in_patch(patch) => {
                Err(PatchError::Other(format!("{rc}. {JOB_RIGHTS}")))
            }
            rc => Err(PatchError::Other(rc.to_string())),
        }
    }
}

/// Asks the CIB manager whether it would accept the patch from this caller. Nothing is changed.
pub fn rehearse(source: &mut Source, patch: &Element) -> ResultCode {
    let options = call::DRYRUN;
    let call = Call { op: "cib_apply_diff", data: Some(patch), options, ..Call::default() };
    source.call(&call).map_or_else(|rc| rc, |answer| answer.rc)
}

/// Commits the difference between `read`, the CIB as the caller read it, and `wanted`, the caller's
/// edited copy. Changes that other clients have made in the meantime are preserved.
pub fn commit(
    store: &mut dyn CibStore,
    read: &Element,
    wanted: &Element,
) -> Result<(), CommitError> {
    commit_if(store, |now| merge_into(read, wanted, now), |_, _| Ok(()))
}

/// Like [`commit`], but also commits the changed [records of jobs](cib::jobs).
pub fn commit_with_jobs(
    store: &mut dyn CibStore,
    read: &Element,
    wanted: &Element,
) -> Result<(), CommitError> {
    let merge = |now: &Element| {
        let mut merged = merge_into(read, wanted, now)?;
        let is_merged = cib::jobs::merge(read, wanted, &mut merged);
        is_merged.then_some(merged).ok_or(CommitError::OtherJob)
    };
    commit_if(store, merge, |_, _| Ok(()))
}

/// Like [`commit`], but reviews the change as merged with those of other clients: two changes may
/// each remove one of a node's two fence devices.
pub fn commit_reviewed(
    store: &mut dyn CibStore,
    read: &Element,
    wanted: &Element,
    consent: Consent,
) -> Result<Review, CommitError> {
    commit_if(
        store,
        |now| merge_into(read, wanted, now),
        |now, merged| Review::of(now, merged, None).permit(consent),
    )
}

fn merge_into(read: &Element, wanted: &Element, now: &Element) -> Result<Element, CommitError> {
    merge::merge(read, wanted, now).map_err(CommitError::Conflicts)
}

fn commit_if<T: Default>(
    store: &mut dyn CibStore,
    merge: impl Fn(&Element) -> Result<Element, CommitError>,
    check: impl Fn(&Element, &Element) -> Result<T, Refusal>,
) -> Result<T, CommitError> {
    // The configuration that was checked, and the result. On a busy cluster, most retries follow a
    // change of the status, and checking again would only lose the next race too.
    let mut checked: Option<(Option<Element>, T)> = None;
    for _ in 0..TRIES_MAX {
        let now = store.read().map_err(CommitError::Refused)?;
        let merged = merge(&now)?;
        let Some(patch) = merge::patch(&now, &merged) else { return Ok(T::default()) };
        let configuration = now.child("configuration");
        let result = match checked.take() {
            Some((known, result)) if known.as_ref() == configuration => result,
            _ => check(&now, &merged)?,
        };
        match store.patch(&patch) {
            Ok(()) => return Ok(result),
            Err(PatchError::Outdated) => checked = Some((configuration.cloned(), result)),
            Err(PatchError::Other(why)) => return Err(CommitError::Refused(why)),
        }
    }
    Err(CommitError::TooManyRetries(TRIES_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A CIB that other clients change between a read and the following patch.
    struct Busy {
        cib: Element,
        /// How many more patches are preceded by another client's change.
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

        fn patch(&mut self, patch: &Element) -> Result<(), PatchError> {
            if self.others > 0 {
                self.others -= 1;
                set(&mut self.cib, &format!("other{}", self.others), "1");
            }
            self.patches += 1;
            self.cib = cib::patch::apply(&self.cib, patch).map_err(|_| PatchError::Outdated)?;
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
    fn commit_retries_and_preserves_concurrent_changes() {
        let read = document();
        let mut wanted = read.clone();
        set(&mut wanted, "mine", "2");
        let mut store = Busy { cib: read.clone(), others: 5, patches: 0 };
        commit(&mut store, &read, &wanted).unwrap();
        assert_eq!(store.patches, 6);
        assert_eq!(value(&store.cib, "mine"), Some("2"));
        for other in 0..5 {
            assert_eq!(value(&store.cib, &format!("other{other}")), Some("1"));
        }
        let mut endless = Busy { cib: read.clone(), others: u32::MAX, patches: 0 };
        let error = commit(&mut endless, &read, &wanted).unwrap_err();
        assert_eq!(error, CommitError::TooManyRetries(TRIES_MAX));
        assert_eq!(value(&endless.cib, "mine"), Some("1"));
    }

    #[test]
    fn a_conflict_writes_nothing() {
        let read = document();
        let (mut wanted, mut now) = (read.clone(), read.clone());
        set(&mut wanted, "mine", "2");
        set(&mut wanted, "more", "2");
        set(&mut now, "mine", "3");
        let mut store = Busy { cib: now.clone(), others: 0, patches: 0 };
        let error = commit(&mut store, &read, &wanted).unwrap_err();
        assert!(matches!(&error, CommitError::Conflicts(all) if all.len() == 1), "{error:?}");
        assert_eq!((store.patches, &store.cib), (0, &now));
    }
}
