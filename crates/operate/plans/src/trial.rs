//! A change on trial: the job that reverts it if a service stops running against the plan.

use std::collections::BTreeSet;
use std::time::Duration;

use cib::merge;
use scheduler::whatif::Placement;
use serde::{Deserialize, Serialize};
use status::jobs::{self, Job};
use status::model::{Failure, Time};
use xml::Element;

use crate::error::Result;
use crate::jobs::{QUIET, Step, Watch, after};
use crate::seen::Count;
use crate::{Effect, NotRunning, Proposal, Seen};

/// A service that fails this often counts as not running, even between its restarts.
const FAILURES_MAX: i32 = 3;
/// How long the services get to start again after their failures were cleared.
const RESTART_WAIT: Duration = Duration::from_secs(3);
/// How long the nodes may need to take over a step, in each of the [`STAGES`].
const TAKEOVER_S: u32 = 30;
const STAGES: u32 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Limits {
    /// The change is kept once the cluster has been idle for this time.
    pub settle_s: u32,
    /// The change is judged after this time, even if the cluster is not idle.
    pub timeout_s: u32,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { settle_s: 5, timeout_s: 600 }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Stage {
    Checking,
    Reverted,
    /// The failures that the change caused are cleared, too.
    Cleared,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Trial {
    stage: Stage,
    limits: Limits,
    deadline: Time,
    /// What ran before the change, and should still run according to the plan.
    expected: Vec<Count>,
    /// The resource, node and fail count of each earlier failure.
    failures: Vec<(String, String, i32)>,
    /// The changed objects, as XML. The change journal would not restore a password.
    before: String,
    after: String,
    /// Why the change was reverted.
    lost: Vec<NotRunning>,
}

impl Job for Trial {
    const NAME: &str = "trial";
    // The tools of all releases mask a value whose name begins with `passw`.
    const ATTRIBUTE: &str = "password_state";

    fn summary(&self) -> String {
        let reasons =
            self.lost.iter().map(|it| format!(" {} did not run. {}", it.resource, it.why));
        match self.stage {
            Stage::Checking => "The change is on trial.".into(),
            _ => format!("The change was reverted.{}", String::from_iter(reasons)),
        }
    }
}

/// How a trial has ended. The lists name the services that the change stopped.
#[derive(Clone, Debug, PartialEq)]
pub enum Verdict {
    Kept,
    Reverted {
        lost: Vec<NotRunning>,
        still_lost: Vec<NotRunning>,
    },
    /// A later change of the same settings prevented the revert.
    NotReverted(Vec<NotRunning>),
}

/// The objects of `cib` that `other` lacks or has in another form.
fn differing(cib: &Element, other: &Element) -> String {
    let mut configuration = cib.child("configuration").cloned().unwrap_or_default();
    for section in configuration.children_mut() {
        let known = other.at(&["configuration", section.name()]);
        let is_same = |it: &Element| {
            let same_id = known.and_then(|all| all.child_with_id(it.name(), it.id()?));
            same_id == Some(it)
        };
        section.retain_children(|it| !is_same(it));
    }
    Element::new("cib").with_child(configuration).to_text()
}

impl Trial {
    /// `wanted` is the CIB of `seen` with the change, and `placement` the plan's result.
    pub(crate) fn new(
        seen: &Seen,
        wanted: &Element,
        placement: &Placement,
        limits: Limits,
    ) -> Trial {
        let expect = |was: Count| {
            let planned = Count::planned(&was.resource, placement);
            let (running, promoted) =
                (was.running.min(planned.running), was.promoted.min(planned.promoted));
            (running > 0).then_some(Count { running, promoted, ..was })
        };
        let failures = seen.services().flat_map(|it| &it.failures);
        let (old, new) = (jobs::without(&seen.cib), jobs::without(wanted));
        Trial {
            stage: Stage::Checking,
            limits,
            deadline: after(seen.now, limits.timeout_s),
            expected: seen.services().map(Count::of).filter_map(expect).collect(),
            failures: failures.map(|it| (it.resource.clone(), it.node.clone(), it.count)).collect(),
            before: differing(&old, &new),
            after: differing(&new, &old),
            lost: Vec::new(),
        }
    }

    /// How often this has failed since the change.
    fn new_failures(&self, failure: &Failure) -> i32 {
        let is_same =
            |it: &&(String, String, i32)| it.0 == failure.resource && it.1 == failure.node;
        match self.failures.iter().find(is_same) {
            Some((.., count)) => failure.count.saturating_sub(*count),
            None => failure.count.max(1),
        }
    }

    fn lost(&self, seen: &Seen) -> Vec<NotRunning> {
        let check = |expected: &Count| {
            let service = seen.enabled(&expected.resource)?;
            let now = Count::of(service);
            let has_failed = service.failures.iter().any(|it| self.new_failures(it) > 0);
            let is_lost = now.is_down_compared_with(expected)
                || now.running < expected.running && has_failed
                || self.keeps_failing(&service.failures);
            is_lost.then(|| seen.explain(service))
        };
        self.expected.iter().filter_map(check).collect()
    }

    /// A final failure does not repeat: the service moves, and may run well on another node.
    fn keeps_failing(&self, failures: &[Failure]) -> bool {
        failures.iter().any(|it| !it.is_final && self.new_failures(it) >= FAILURES_MAX)
    }

    /// `None` if a later change conflicts.
    fn reverted(&self, cib: &Element) -> Option<Element> {
        merge::merge(&xml::parse(&self.after).ok()?, &xml::parse(&self.before).ok()?, cib).ok()
    }

    pub(crate) fn next(&self, seen: &Seen) -> Step {
        let is_late = seen.now >= self.deadline;
        let is_due = |idle: Duration| is_late || seen.is_idle_for(idle);
        let end = || Step::edit(seen, Trial::remove);
        let advanced = |stage, lost, mut cib: Element, requests| {
            let deadline = after(seen.now, self.limits.timeout_s);
            Trial { stage, lost, deadline, ..self.clone() }.store(&mut cib);
            Step::Change(requests, cib)
        };
        let lost = self.lost(seen);
        let is_looping = || {
            let mut services = self.expected.iter().filter_map(|it| seen.enabled(&it.resource));
            services.any(|it| self.keeps_failing(&it.failures))
        };
        let settle = Duration::from_secs(self.limits.settle_s.into());
        match self.stage {
            // A partition without quorum knows nothing about the services.
            _ if !seen.model.status.live => Step::Wait(seen.activity()),
            Stage::Checking if lost.is_empty() && is_due(settle.max(QUIET)) => end(),
            Stage::Checking if !lost.is_empty() && (is_due(QUIET) || is_looping()) => {
                let reverted = self.reverted(&seen.cib);
                reverted.map_or_else(end, |cib| advanced(Stage::Reverted, lost, cib, Vec::new()))
            }
            Stage::Checking if seen.idle_for.is_some() => {
                Step::Wait(format!("the services to keep running for {} s", self.limits.settle_s))
            }
            Stage::Reverted if is_due(Duration::ZERO) => {
                let failures = seen.services().flat_map(|it| &it.failures);
                let new: BTreeSet<_> = (failures.filter(|it| self.new_failures(it) > 0))
                    .map(|it| (Some(it.resource.clone()), Some(it.node.clone())))
                    .collect();
                let requests =
                    new.into_iter().map(|(resource, node)| Effect::Cleanup { resource, node });
                advanced(Stage::Cleared, self.lost.clone(), seen.cib.clone(), requests.collect())
            }
            Stage::Cleared if is_due(if lost.is_empty() { QUIET } else { RESTART_WAIT }) => end(),
            _ => Step::Wait(seen.activity()),
        }
    }
}

/// Carries out the trial that the commit of `proposal` began. `waiting` receives the progress.
///
/// # Errors
/// The connection to the cluster is lost. The other nodes then finish the trial.
pub fn follow(
    watch: &mut Watch,
    proposal: &Proposal,
    waiting: &mut dyn FnMut(&str),
) -> Result<Verdict> {
    let mut last: Option<Trial> = None;
    let is_same = |a: &Trial, b: &Trial| (&a.before, &a.after) == (&b.before, &b.after);
    let timeout_s = proposal.trial.unwrap_or_default().timeout_s;
    let deadline =
        after(watch.seen.now, timeout_s.saturating_add(TAKEOVER_S).saturating_mul(STAGES));
    loop {
        match Trial::of(&watch.seen.cib) {
            Ok(Some(trial)) if last.as_ref().is_none_or(|last| is_same(&trial, last)) => {
                watch.perform(trial.next(&watch.seen), waiting)?;
                last = Some(trial);
            }
            Ok(_) => break,
            // Access control hides the trial from a user who may not read all objects.
            Err(_) if watch.seen.now < deadline => waiting("the cluster to finish the trial"),
            Err(job) => return Err(job.into()),
        }
        watch.update()?;
    }
    let seen = &watch.seen;
    let (lost, still_lost) = last.map(|it| (it.lost.clone(), it.lost(seen))).unwrap_or_default();
    // Another node may have done all steps while this process was suspended.
    let is_gone = merge::merge(&proposal.wanted, &proposal.read, &seen.cib)
        .is_ok_and(|reverted| cib::diff::same(&reverted, &seen.cib));
    Ok(match () {
        () if is_gone || !lost.is_empty() => Verdict::Reverted { lost, still_lost },
        () if still_lost.is_empty() => Verdict::Kept,
        () => Verdict::NotReverted(still_lost),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{load, running, seen, settled};

    const CLUSTER: &str = "primitive a ocf:t:A\nprimitive web ocf:t:Web params password=old\n\
                           primitive z ocf:t:Z";
    /// The simulator does not restart a resource for its parameters, so the change also moves it.
    const TYPO: &str = "primitive web ocf:t:Web params password=new\nlocation l web 100: n3";
    const FAILING: [&str; 1] = ["web_start_0@n3=6"];

    /// The old CIB, and the CIB right after the commit.
    fn committed(change: &str) -> (Element, Element) {
        let old = running(CLUSTER);
        let mut new = load(&old, change);
        let input = status::model::build::input(&new, Time::now().s());
        let predicted = crate::Prediction::new((&old, &new), &[], &[], input, &Default::default());
        let placement = predicted.report.placement;
        Trial::new(&seen(&old), &new, &placement, Limits::default()).store(&mut new);
        assert!(Trial::of(&new).unwrap().unwrap().expected.len() >= 2);
        (old, new)
    }

    fn next(cib: &Element, idle_s: u64) -> Step {
        let mut seen = seen(cib);
        seen.idle_for = seen.idle_for.map(|_| Duration::from_secs(idle_s));
        Trial::of(cib).unwrap().unwrap().next(&seen)
    }

    fn changed(step: Step) -> Element {
        let Step::Change(_, cib) = step else { panic!("{step:?}") };
        cib
    }

    #[test]
    fn a_change_that_stops_a_service_is_reverted_with_its_password() {
        let (old, new) = committed(TYPO);
        assert!(matches!(next(&new, 9), Step::Wait(_)));
        let reverted = changed(next(&settled(&new, &FAILING), 1));
        assert_eq!(jobs::without(&reverted).child("configuration"), old.child("configuration"));
        let summary = Trial::of(&reverted).unwrap().unwrap().summary();
        assert!(summary.contains("web did not run. Its start failed"), "{summary}");
    }

    #[test]
    fn a_good_change_and_a_planned_stop_are_kept() {
        for change in [TYPO, "location nowhere web rule -inf: defined #uname"] {
            let idle = settled(&committed(change).1, &[]);
            assert!(matches!(next(&idle, 4), Step::Wait(_)));
            assert_eq!(changed(next(&idle, 5)), jobs::without(&idle));
        }
    }

    #[test]
    fn a_revert_keeps_later_changes() {
        let broken = settled(&committed(TYPO).1, &FAILING);
        let later = settled(&load(&broken, "rsc_defaults priority=7"), &FAILING);
        let reverted = jobs::without(&changed(next(&later, 1))).to_text();
        assert!(reverted.contains("\"old\"") && reverted.contains("priority"), "{reverted}");
        let later = settled(&load(&broken, &TYPO.replace("new", "third")), &FAILING);
        let late = Seen { now: after(Time::now(), 9999), ..seen(&later) };
        assert_eq!(changed(Trial::of(&later).unwrap().unwrap().next(&late)), jobs::without(&later));
    }

    #[test]
    fn a_partition_without_quorum_decides_nothing() {
        let alone = settled(&committed(TYPO).1, &FAILING).with("have-quorum", "0");
        let mut seen = seen(&alone);
        seen.now = after(seen.now, 9999);
        assert_eq!(
            Trial::of(&alone).unwrap().unwrap().next(&seen),
            Step::Wait("quorum and a DC".into())
        );
    }

    #[test]
    fn a_trial_shows_its_objects_only_to_users_who_may_read_all() {
        for (rules, may_read) in [
            ("read xpath:/cib", true),
            ("write xpath:/cib/configuration", true),
            ("deny xpath:\"//nvpair[@name='password']\" read xpath:/cib", false),
            ("deny xpath:\"//nvpair[@value='old']\" write xpath:/cib", false),
            ("read xpath://alerts//nvpair", false),
        ] {
            let cib = load(&committed(TYPO).1, &format!("role r {rules}\nacl_target ann r"));
            let shown = cib::acl::readable(&cib, "ann", &[]).unwrap();
            assert_eq!(shown.to_text().contains("&quot;old"), may_read, "{rules}");
            assert_eq!(Trial::of(&shown).is_ok(), may_read, "{rules}");
        }
    }
}
