//! Writes a plan's change of the configuration.

use std::sync::Arc;

use admin::review::Force;
use status::jobs::Job;
use status::model::build;
use status::secrets::Secrets;
use xml::Element;

use crate::error::{Error, ErrorKind, Result};
use crate::jobs::deletion::{Begun, Deletion};
use crate::jobs::trial::{Limits, Trial};
use crate::jobs::unit_tasks::UnitTasks;
use crate::service::Adoption;
use crate::store::{require_permission, store};
use crate::{
    ChangeNumber, ClusterSnapshot, Effect, Host, NotRunning, Prediction, Proposal, propose,
};

#[derive(Clone, Debug, Default)]
pub struct Written {
    /// `None` if the configuration has not changed. An undo of it takes back the whole change, also
    /// if a job has committed that after its stops.
    pub number: Option<ChangeNumber>,
    /// The caller must follow it: the change is not made yet.
    pub deletion: Option<Begun>,
}

/// Writes the plan's change of the configuration, if it has one. If resources must stop first, it
/// writes only their marks and the job.
///
/// # Errors
/// The change conflicts with another, is no longer allowed, or would now have another effect.
pub fn write(host: &dyn Host, real: Arc<Element>, proposal: &Proposal) -> Result<Written> {
    if let Some(order) = &proposal.test {
        return Ok(Written { number: order.write(host, &real, proposal.force)?, deletion: None });
    }
    let secrets = host.secrets(&[&proposal.read, &proposal.wanted, &real]);
    let change = (&proposal.read, &proposal.wanted);
    let is_empty = !proposal.changes_configuration();
    let merged = match is_empty {
        true => Element::clone(&real),
        false => propose::merge_into(&real, change, host, &secrets)?,
    };
    for effect in &proposal.effects {
        if let Effect::Fence { node, .. } | Effect::ConfirmOff { node } = effect {
            host.require_fencing(&real, node)?;
        }
        if let Effect::ConfirmOff { node } = effect {
            host.require_absent(node)?;
        }
    }
    let stops = propose::stops_before(host, (&real, &merged), &proposal.ops, &proposal.effects)?;
    if is_outdated(proposal, &stops, (&host.readable(&real)?, &merged), host, &secrets) {
        let detail = "The cluster has changed since the plan was made, and would now react \
                      differently. Nothing was committed.";
        return Err(Error::new(ErrorKind::Outdated, detail));
    }
    if is_empty {
        return Ok(Written::default());
    }
    // Another change may have removed the node's other fence device since the plan was made.
    propose::review(host, (&real, &merged), proposal.force, &secrets)?;
    let number = match proposal.trial {
        Some(limits) => {
            if !stops.is_empty() {
                require_permission(host, (&real, &merged))?;
            }
            let wanted = on_trial(host, &real, &merged, limits, proposal)?;
            store(host, &real, (&real, &wanted))?
        }
        None if !stops.is_empty() => {
            return stop_first(host, stops, (&real, &merged), proposal.force);
        }
        None => store(host, &real, change)?,
    };
    Ok(Written { number, deletion: None })
}

/// Begins to stop these resources, for the change from `real` to `wanted`.
///
/// # Errors
/// The CIB manager would reject the change. Nothing is stopped then.
pub fn stop_first(
    host: &dyn Host,
    stops: Vec<String>,
    (real, wanted): (&Element, &Element),
    force: Force,
) -> Result<Written> {
    require_permission(host, (real, wanted))?;
    let (begun, cib) = first_write(host, stops, (real, wanted), force);
    Ok(Written { number: store(host, real, (real, &cib))?, deletion: Some(begun) })
}

/// The deletion, and the CIB that begins it. That has the job, if the caller can store it.
pub(crate) fn first_write(
    host: &dyn Host,
    stops: Vec<String>,
    (real, wanted): (&Element, &Element),
    force: Force,
) -> (Begun, Element) {
    let snapshot = ClusterSnapshot::new(real.clone(), host.voters(), &host.secrets(&[real]));
    let timeout_s = Limits::default().timeout_s;
    let (deletion, marked) = Deletion::begin(&snapshot, (stops, wanted), force, timeout_s);
    let mut with_job = marked.clone();
    deletion.store_as(&mut with_job, &host.owner(), snapshot.now);
    // As an alert, the job would show its passwords to the users of an older node.
    let is_private = !cib::acl::is_enabled(real) || cib::jobs::differ(real, &with_job);
    // Roles may allow the change, but not its job, which needs each changed section completely.
    // The caller then performs all steps.
    let mut changed_with_job = wanted.clone();
    deletion.store_as(&mut changed_with_job, &host.owner(), snapshot.now);
    let is_allowed = |cib| require_permission(host, (real, cib)).is_ok();
    let is_stored = Deletion::of(real) == Ok(None)
        && is_private
        && is_allowed(&with_job)
        && (!cib::acl::is_enabled(real) || is_allowed(&changed_with_job));
    (Begun { deletion, is_stored }, if is_stored { with_job } else { marked })
}

/// Adds the job to the change itself, so that no failure can separate the two.
fn on_trial(
    host: &dyn Host,
    real: &Element,
    merged: &Element,
    limits: Limits,
    proposal: &Proposal,
) -> Result<Element> {
    if host.restricted(real).is_some() {
        let detail = "The automatic revert is not available under access-control roles.";
        return Err(
            Error::new(ErrorKind::Denied, detail).with_help("Commit the change without it.")
        );
    }
    let snapshot = ClusterSnapshot::new(real.clone(), host.voters(), &host.secrets(&[real]));
    let Adoption { added, tasks, .. } = proposal.adoption.clone().unwrap_or_default();
    let (trial, owner) = (Trial::begin(&snapshot, merged, limits)?, host.owner());
    let mut cib = trial.first_write(&snapshot, (merged, &added), proposal.force, &owner)?;
    UnitTasks::add(&mut cib, &tasks, &owner, snapshot.now)?;
    Ok(cib)
}

/// Whether the cluster would now do something that the plan does not show, or end differently. It
/// may do less, because it may have completed some of the steps.
fn is_outdated(
    proposal: &Proposal,
    stops: &[String],
    (before, merged): (&Element, &Element),
    host: &dyn Host,
    secrets: &Secrets,
) -> bool {
    // If the change removes all of the caller's read access, no visible result is left to compare.
    let Ok(after) = host.readable(merged) else { return false };
    let plan = &proposal.plan;
    let input = build::input(before, host.now().s());
    let (change, known) = ((before, &after), (input, host.voters()));
    let Prediction { summary: now, forecast, harms, .. } =
        Prediction::new(stops, change, &proposal.ops, &proposal.effects, known, secrets);
    let was_expected =
        |it: &NotRunning| plan.not_running.iter().any(|old| old.resource == it.resource);
    let ends_elsewhere = |id: &str| forecast.placement.of(id) != proposal.placement.of(id);
    !harms.is_empty() && proposal.force == Force::No
        || !now.steps.iter().all(|step| plan.steps.contains(step))
        || !now.not_running.iter().all(was_expected)
        || plan.in_the_end.iter().any(|outcome| ends_elsewhere(&outcome.resource))
}
