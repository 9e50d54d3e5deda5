//! Forgets attributes that no node has a value of.
//!
//! As in Pacemaker, a deleted attribute keeps its delay, its set and whether it is private, and a query
//! shows it without a value. That holds for the most recent ones. An agent that keeps making up new
//! names would otherwise fill the memory.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;

use super::values::Attribute;

const KEPT: usize = 256;
/// A node that is not the writer does not learn when a deletion is in the CIB, and would have to
/// write it if the writer failed before that. The writer needs far less than this time.
const AGE_MIN: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct Deleted {
    due: Option<Time>,
}

impl Deleted {
    /// Call when values may have been deleted, with the number of all attributes.
    pub(super) fn note(&mut self, now: Time, attributes: usize) {
        self.due = self.due.or((attributes > KEPT).then(|| now + AGE_MIN));
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.due
    }

    pub(super) fn handle_timeout(
        &mut self,
        now: Time,
        attributes: &mut BTreeMap<String, Attribute>,
        is_writer: bool,
    ) {
        if self.due.take_if(|due| *due <= now).is_none() {
            return;
        }
        let is_deleted = |it: &&Attribute| it.values.values().all(|it| it.current.is_none());
        let mut deleted = Vec::from_iter(attributes.values().filter(is_deleted));
        deleted.sort_by_key(|it| it.updated);
        deleted.truncate(deleted.len().saturating_sub(KEPT));
        let is_settled = |it: &&Attribute| {
            let awaits_write = is_writer && !it.is_private && (it.changed || it.unknown_peer);
            it.updated + AGE_MIN + it.dampening <= now && it.in_flight.is_none() && !awaits_write
        };
        let names =
            Vec::from_iter(deleted.iter().copied().filter(is_settled).map(|it| it.name.clone()));
        self.due = (names.len() < deleted.len()).then(|| now + AGE_MIN);
        names.iter().for_each(|name| drop(attributes.remove(name)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_old_deletions_beyond_the_limit_are_forgotten() {
        let attribute = |number: u64| {
            let (name, updated) = (format!("a{number:04}"), Time::from_millis(number));
            let mut it = Attribute {
                name: name.clone(),
                updated,
                changed: number == 1,
                ..Attribute::default()
            };
            it.entry("n1").current = (number == 0).then(|| "1".into());
            (name, it)
        };
        let (mut all, mut deleted) =
            (BTreeMap::from_iter((0..1000).map(attribute)), Deleted::default());
        deleted.note(Time::ZERO, KEPT);
        assert_eq!(deleted.next_deadline(), None);
        deleted.note(Time::ZERO, all.len());
        deleted.handle_timeout(Time::ZERO + AGE_MIN, &mut all, true);
        assert_eq!(all.len(), 1000);
        deleted.handle_timeout(deleted.next_deadline().unwrap(), &mut all, true);
        // One has a value, and the deletion of another is not written yet.
        assert_eq!(Vec::from_iter(all.keys().take(3)), ["a0000", "a0001", "a0744"]);
        deleted.handle_timeout(deleted.next_deadline().unwrap(), &mut all, false);
        assert_eq!((all.len(), deleted.next_deadline()), (KEPT + 1, None));
    }
}
