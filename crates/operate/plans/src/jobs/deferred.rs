//! A change that a job commits once its [stops](crate::jobs::stops) have ended.

use admin::review::{Force, Review};
use cib::{merge, schema};
use serde::{Deserialize, Serialize};
use status::jobs;
use xml::Element;

use crate::ClusterSnapshot;
use crate::jobs::stops::{Progress, Stops};
use crate::objects::differing;

/// The part of a record that holds a change, and the stops that precede it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Deferred {
    pub stops: Stops,
    /// The changed objects, as XML with their passwords.
    before: String,
    after: String,
    is_forced: bool,
}

/// What a deferred change needs next.
pub(crate) enum Next {
    /// The text says what the job waits for, such as "db to stop on n1".
    Wait(String),
    /// The CIB with the change, and without the marks.
    Commit(Element),
    /// Why the change cannot be made, in sentences.
    Abandon(String),
}

impl Deferred {
    /// The change from `cib` to `wanted`.
    pub fn new(stops: Stops, (cib, wanted): (&Element, &Element), force: Force) -> Deferred {
        let [old, new] = [cib, wanted]
            .map(|it| stops.unmarked(&status::secrets::without_status(&jobs::without(it))));
        let (before, after) = (differing(&old, &new), differing(&new, &old));
        let short = Deferred { stops, before, after, is_forced: force == Force::Yes };
        let is_exact = |it: Element| {
            it.child("configuration") == new.child("configuration")
                && it.get("validate-with") == new.get("validate-with")
        };
        // The changed objects alone do not say where they belong among the others.
        match short.merged(&old).is_some_and(is_exact) {
            true => short,
            false => Deferred { before: old.to_text(), after: new.to_text(), ..short },
        }
    }

    pub fn summary(&self) -> String {
        let then = if self.is_restart() { "start" } else { "change" };
        format!("The {then} follows the stop of {}.", self.stops.names())
    }

    /// Whether the job only stops the resources, and then lets them start again.
    pub fn is_restart(&self) -> bool {
        self.before == self.after
    }

    /// `None` if a later change conflicts.
    fn merged(&self, cib: &Element) -> Option<Element> {
        let (before, after) = (xml::parse(&self.before).ok()?, xml::parse(&self.after).ok()?);
        merge::merge(&before, &after, cib).ok()
    }

    pub fn is_committed(&self, cib: &Element) -> bool {
        self.merged(cib).is_some_and(|it| cib::diff::same(&it, cib))
    }

    pub fn next(&self, snapshot: &ClusterSnapshot) -> Next {
        match self.stops.progress(snapshot) {
            Progress::Waiting(what) => return Next::Wait(what),
            Progress::Blocked(it) | Progress::Enabled(it) => return Next::Abandon(it.why),
            Progress::Stopped => {}
        }
        let cib = self.stops.unmarked(&snapshot.cib);
        let is_valid =
            |it: &Element| schema::validate(it).is_ok() || schema::validate(&cib).is_err();
        let Some(merged) = self.merged(&cib).filter(is_valid) else {
            return Next::Abandon("Another change has edited the same objects meanwhile.".into());
        };
        // Another change may have removed a node's other fence device.
        match Review::of(&cib, &merged, None).permit(Force::from(self.is_forced)) {
            Ok(_) => Next::Commit(merged),
            Err(_) => Next::Abandon("After another change, this one would break fencing.".into()),
        }
    }

    /// What to report if the job has ended without the change. `why` is known if it was observed.
    pub fn failure(&self, why: Option<String>) -> String {
        let why =
            why.unwrap_or("Its job was cancelled, or another change has prevented it.".into());
        let result = if self.is_restart() { "" } else { "The change was not made. " };
        format!("{result}{why} The cluster may run {} again.", self.stops.names())
    }
}
