//! Writes a plan's change of the configuration.

use std::sync::Arc;

use admin::change::{self, CibStore, CommitError, PatchError};
use admin::source::Source;
use cib::CibVersion;
use status::jobs::Job;
use status::model::{Time, build};
use status::secrets::Secrets;
use xml::Element;

use crate::error::{Error, ErrorKind, Result};
use crate::service::Adoption;
use crate::trial::{Limits, Trial};
use crate::unit_tasks::UnitTasks;
use crate::{
    ChangeNumber, Effect, Host, NotRunning, Prediction, Proposal, Seen, configure, propose,
};

/// Writes the plan's change of the configuration, if it has one.
///
/// # Errors
/// The change conflicts with another, is no longer allowed, or would now have another effect.
pub fn write(
    host: &dyn Host,
    real: Arc<Element>,
    proposal: &Proposal,
) -> Result<Option<ChangeNumber>> {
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
    if is_outdated(proposal, &host.readable(&real)?, &merged, host, &secrets) {
        let detail = "The cluster has changed since the plan was made, and would now react \
                      differently. Nothing was committed.";
        return Err(Error::new(ErrorKind::Outdated, detail));
    }
    if is_empty {
        return Ok(None);
    }
    // Another change may have removed the node's other fence device since the plan was made.
    propose::review(host, (&real, &merged), proposal.force, &secrets)?;
    let (read, wanted) = match proposal.trial {
        Some(limits) => {
            (Element::clone(&real), on_trial(host, &real, merged.clone(), limits, proposal)?)
        }
        None => (proposal.read.clone(), proposal.wanted.clone()),
    };
    let (reader, writer) = (host.open_complete()?, host.open_as_caller()?);
    let mut store =
        Store { reader, writer, first: Some(real), read: CibVersion::default(), written: None };
    change::commit_with_jobs(&mut store, &read, &wanted).map_err(|error| match error {
        CommitError::Conflicts(all) if host.restricted(&merged).is_none() => {
            configure::conflict(ErrorKind::Conflict, &all, &secrets)
        }
        CommitError::Conflicts(_) => Error::new(ErrorKind::Conflict, error.to_string()),
        CommitError::Refused(_) | CommitError::NeedsForce(_) => {
            Error::new(ErrorKind::Refused, error.to_string())
        }
        CommitError::TooManyRetries(_) | CommitError::OtherJob => {
            Error::new(ErrorKind::Busy, error.to_string())
        }
    })?;
    Ok(store.written.map(ChangeNumber))
}

/// Adds the job to the change itself, so that no failure can separate the two.
fn on_trial(
    host: &dyn Host,
    real: &Element,
    mut merged: Element,
    limits: Limits,
    proposal: &Proposal,
) -> Result<Element> {
    if host.restricted(real).is_some() {
        let detail = "The automatic revert is not available under access-control roles.";
        return Err(
            Error::new(ErrorKind::Denied, detail).with_help("Commit the change without it.")
        );
    }
    let seen = Seen::new(real.clone(), host.votes(), &host.secrets(&[real]));
    let Adoption { added, tasks, .. } = proposal.adoption.clone().unwrap_or_default();
    let trial = Trial::begin(&seen, &merged, limits)?.expecting(added);
    trial.store_as(&mut merged, &host.owner(), seen.now);
    UnitTasks::add(&mut merged, &tasks, &host.owner(), seen.now)?;
    Ok(merged)
}

/// Whether the cluster would now do something that the plan does not show, or end differently. It
/// may do less, because it may have completed some of the steps.
fn is_outdated(
    proposal: &Proposal,
    before: &Element,
    merged: &Element,
    host: &dyn Host,
    secrets: &Secrets,
) -> bool {
    // If the change removes all of the caller's read access, no visible result is left to compare.
    let Ok(after) = host.readable(merged) else { return false };
    let plan = &proposal.plan;
    let input = build::input(before, Time::now().s());
    let Prediction { forecast: now, report, .. } =
        Prediction::new((before, &after), &[], &proposal.effects, input, secrets);
    let was_expected =
        |it: &NotRunning| plan.not_running.iter().any(|old| old.resource == it.resource);
    let ends_elsewhere = |id: &str| report.placement.of(id) != proposal.placement.of(id);
    !now.steps.iter().all(|step| plan.steps.contains(step))
        || !now.not_running.iter().all(was_expected)
        || plan.in_the_end.iter().any(|outcome| ends_elsewhere(&outcome.resource))
}

/// Reads the complete CIB, and writes as the caller.
struct Store {
    reader: Source,
    writer: Source,
    /// A CIB that is already loaded, used instead of the first read.
    first: Option<Arc<Element>>,
    read: CibVersion,
    written: Option<CibVersion>,
}

impl CibStore for Store {
    fn read(&mut self) -> std::result::Result<Element, String> {
        let cib = self
            .first
            .take()
            .map_or_else(|| self.reader.read(), |it| Ok(Arc::unwrap_or_clone(it)))?;
        self.read = CibVersion::of(&cib);
        Ok(cib)
    }

    fn patch(&mut self, patch: &Element) -> std::result::Result<(), PatchError> {
        self.writer.patch(patch)?;
        // A patch applies only to the version that was read, so the result has the next epoch.
        self.written = Some(CibVersion { epoch: self.read.epoch + 1, num_updates: 0, ..self.read });
        Ok(())
    }
}
