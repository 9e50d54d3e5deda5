//! The stages in which a trial waits for [stops](crate::jobs::stops): before its change, before the
//! first start of a service's units, and before its revert.

use admin::review::Force;
use admin::stop_marks;
use cib::document::primitives;
use serde::{Deserialize, Serialize};
use status::jobs::{self, Job};
use xml::Element;

use super::{Stage, Trial};
use crate::error::Result;
use crate::jobs::Step;
use crate::jobs::deferred::{Deferred, Next};
use crate::jobs::stops::{self, Progress, Stops};
use crate::{ClusterSnapshot, NotRunning};

/// What a trial stores while resources stop before its change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Preparation {
    pub change: Deferred,
    /// The resources that the change then commits as stopped.
    held: Vec<String>,
    /// The trial that this one replaces. It continues if the change is abandoned.
    replaced: Option<Trial>,
}

fn has_unit(cib: &Element, ids: &[String]) -> bool {
    let mut all = cib.at(&["configuration", "resources"]).into_iter().flat_map(primitives);
    all.any(|it| it.get("class") == Some("systemd") && ids.iter().any(|id| it.id() == Some(id)))
}

impl Trial {
    /// The CIB that begins this trial of `wanted`. `parts` are the new resources of a service: the
    /// change is also reverted if one of them does not run.
    ///
    /// # Errors
    /// The cluster cannot stop a resource that the change deletes.
    pub fn first_write(
        self,
        snapshot: &ClusterSnapshot,
        (wanted, parts): (&Element, &[String]),
        force: Force,
        owner: &str,
    ) -> Result<Element> {
        let trial = self.expecting(parts);
        let first = stops::needed(&snapshot.cib, wanted, snapshot.now)?;
        // A unit may already run on any node. Nothing starts until the probes have found each copy,
        // and the cluster has stopped it.
        let deleted = stops::missing_from(wanted, &snapshot.cib);
        let held = parts.iter().chain(first.iter().filter(|it| !deleted.contains(it)));
        let held = if has_unit(wanted, parts) { held.cloned().collect() } else { Vec::new() };
        let (stage, mut cib) = if first.is_empty() {
            trial.holding(snapshot, wanted, held)
        } else {
            let stops = Stops::new(first, &snapshot.cib, snapshot.now, trial.limits.timeout_s);
            let mut cib = stops.marked(&snapshot.cib);
            jobs::keep(wanted, &mut cib);
            let change = Deferred::new(stops, (&snapshot.cib, wanted), force);
            let replaced = Trial::of(&snapshot.cib)?;
            (Stage::Preparing(Box::new(Preparation { change, held, replaced })), cib)
        };
        Trial { stage, ..trial }.store_as(&mut cib, owner, snapshot.now);
        Ok(cib)
    }

    fn holding(
        &self,
        snapshot: &ClusterSnapshot,
        cib: &Element,
        held: Vec<String>,
    ) -> (Stage, Element) {
        if held.is_empty() {
            return (Stage::Checking, cib.clone());
        }
        let stops = Stops::new(held, cib, snapshot.now, self.limits.timeout_s);
        let cib = stops.marked(cib);
        (Stage::Holding(stops), cib)
    }

    /// The stops that the trial waits for.
    pub(super) fn stops(&self) -> Option<Stops> {
        match &self.stage {
            Stage::Preparing(it) => Some(it.change.stops.clone()),
            Stage::Holding(stops) | Stage::Reverting(stops) => Some(stops.clone()),
            _ if self.stopping => {
                Some(Stops::until(self.added.clone(), self.deadline, self.limits.timeout_s))
            }
            _ => None,
        }
    }

    /// The next step of a trial that waits for these stops.
    pub(super) fn after_stops(&self, snapshot: &ClusterSnapshot, stops: &Stops) -> Step {
        let enter = |(stage, mut cib)| {
            Trial::confine(&snapshot.cib, &mut cib);
            Trial { stage, ..self.clone() }.advanced(snapshot, cib, Vec::new())
        };
        if let Stage::Preparing(it) = &self.stage {
            return match it.change.next(snapshot) {
                Next::Wait(what) => Step::Wait(what),
                Next::Commit(cib) => enter(self.holding(snapshot, &cib, it.held.clone())),
                Next::Abandon(_) => self.abandon(snapshot),
            };
        }
        match (self.progress(snapshot, stops), self.is_reverted()) {
            (Progress::Waiting(what), _) => Step::Wait(what),
            (Progress::Stopped, false) => enter((Stage::Checking, stops.unmarked(&snapshot.cib))),
            (Progress::Blocked(it) | Progress::Enabled(it), false) => {
                match self.reverted(&snapshot.cib) {
                    Some(cib) => self.reverting(snapshot, vec![it], cib),
                    None => self.abandon(snapshot),
                }
            }
            (Progress::Stopped, true) => match self.reverted(&snapshot.cib) {
                Some(cib) => self.reverted_to(snapshot, self.lost.clone(), cib),
                None => self.abandon(snapshot),
            },
            // Once deleted, a resource that has failed to stop could get its node fenced.
            (Progress::Blocked(it), true) => Step::Wait(format!("{} to stop", it.resource)),
            (Progress::Enabled(_), true) => self.abandon(snapshot),
        }
    }

    /// A new resource with wrong parameters may never stop. That must not keep the wrong change.
    fn progress(&self, snapshot: &ClusterSnapshot, stops: &Stops) -> Progress {
        match stops.progress(snapshot) {
            Progress::Blocked(_) if self.is_reverted() && stops.has_only_failed_stops(snapshot) => {
                Progress::Stopped
            }
            other => other,
        }
    }

    /// Ends the trial, and changes nothing but its marks.
    pub(super) fn abandon(&self, snapshot: &ClusterSnapshot) -> Step {
        let mut cib =
            self.stops().map_or_else(|| snapshot.cib.clone(), |it| it.unmarked(&snapshot.cib));
        Trial::confine(&snapshot.cib, &mut cib);
        match &self.stage {
            Stage::Preparing(it) if it.replaced.is_some() => {
                it.replaced.iter().for_each(|it| it.store(&mut cib));
            }
            _ => Trial::remove(&mut cib),
        }
        Step::Change(Vec::new(), cib)
    }

    /// Begins the revert to `reverted`. `lost` is its reason.
    pub(super) fn reverting(
        &self,
        snapshot: &ClusterSnapshot,
        lost: Vec<NotRunning>,
        reverted: Element,
    ) -> Step {
        let mut first = stops::affected(&snapshot.cib, &reverted, snapshot.now);
        if first.is_empty() {
            return self.reverted_to(snapshot, lost, reverted);
        }
        first.extend(self.stops().into_iter().flat_map(|it| it.resources));
        first.sort();
        first.dedup();
        let mut cib = self.partly_reverted(&snapshot.cib, &reverted, &first);
        stop_marks::add(&mut cib, &first);
        Trial::confine(&snapshot.cib, &mut cib);
        let stage = Stage::Reverting(Stops::new(first, &cib, snapshot.now, self.limits.timeout_s));
        Trial { stage, lost, ..self.clone() }.advanced(snapshot, cib, Vec::new())
    }

    /// Restores the primitives that need not stop. With its wrong parameters, a service would stay
    /// down during the stops, or fail to stop on one node after another.
    fn partly_reverted(&self, cib: &Element, reverted: &Element, stopping: &[String]) -> Element {
        let mut old = crm_language::checks::primitives(reverted);
        old.retain(|id, _| !stopping.iter().any(|it| it == id));
        let mut partly = cib.clone();
        partly.child_or_new("configuration").child_or_new("resources").for_each_mut(&mut |it| {
            if let Some(old) = it.id().and_then(|id| old.get(id)) {
                it.clone_from(old);
            }
        });
        let is_usable = cib::schema::validate(&partly).is_ok() && self.reverted(&partly).is_some();
        if is_usable { partly } else { cib.clone() }
    }

    fn reverted_to(&self, snapshot: &ClusterSnapshot, lost: Vec<NotRunning>, cib: Element) -> Step {
        let next = Trial { stage: Stage::Reverted, lost, stopping: false, ..self.clone() };
        next.advanced(snapshot, cib, Vec::new())
    }

    /// Why the trial cannot go on without an administrator, in sentences.
    pub(super) fn obstacle(&self, snapshot: &ClusterSnapshot) -> Option<String> {
        let stops = self.stops()?;
        match self.progress(snapshot, &stops) {
            Progress::Blocked(it) if self.is_reverted() => {
                Some(format!("The revert waits. {}", it.why))
            }
            Progress::Waiting(what) if stops.is_overdue(snapshot) => {
                Some(format!("The cluster is still waiting for {what}."))
            }
            _ => None,
        }
    }
}
