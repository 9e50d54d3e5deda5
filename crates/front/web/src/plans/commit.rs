//! Commits a plan, and waits until the cluster is at rest (has no action left to execute).

use std::sync::Arc;
use std::time::{Duration, Instant};

use admin::change::{self, CibStore, CommitError, PatchError};
use admin::source::Source;
use cib::CibVersion;
use xml::Element;

use super::{access, configure, effects, propose, simulate};
use crate::auth::Caller;
use crate::error::{Error, ErrorKind, Result};
use crate::model::{ChangeNumber, Commit, Model, NotRunning, Op, Plan, ResourceRole, Time};
use crate::services::changes::{TOOL, author};
use crate::snapshot::Snapshot;
use crate::state::{AppState, Cancelled, Effect, Entry, Progress, Proposal, blocking};
use status::secrets::Secrets;

/// How long to wait for the cluster to be at rest. After this time the plan has expired, so no
/// client can request the result.
const REST_TIMEOUT: Duration = Duration::from_secs(600);

/// Reports each stage through `entry.progress`.
pub(super) async fn run(
    state: AppState,
    caller: Caller,
    entry: Arc<Entry>,
    proposal: Arc<Proposal>,
) {
    let (who, what) = (caller.clone(), proposal.clone());
    let number = match state.compute(move |state, _| write(state, &who, &what)).await {
        Ok(number) => number,
        Err(error) => {
            return drop(entry.progress.send_replace(Progress::Open(proposal, Some(error))));
        }
    };
    let began = Instant::now();
    let undoes = match proposal
        .ops
        .iter()
        .filter(|op| matches!(op, Op::Undo { .. }))
        .collect::<Vec<_>>()[..]
    {
        [Op::Undo { change }] => Some(*change),
        _ => None,
    };
    if let (Some(number), Some(undone)) = (number, undoes) {
        state.plans().note_undo(number, undone);
    }
    let mut commit = Commit {
        number,
        by: author(&caller),
        on: state.snapshot().readings.node.clone(),
        with: TOOL.to_owned(),
        at: Time::now(),
        undoes,
        objects: entry.plan.objects.clone(),
        at_rest: false,
        took_s: None,
        not_running: Vec::new(),
        errors: Vec::new(),
    };
    entry.progress.send_replace(Progress::Committed(commit.clone()));
    let requests = proposal.effects.clone();
    drop(proposal);
    let (shared, who) = (state.clone(), caller.clone());
    let performed = blocking(move || {
        let failed = requests.iter().find_map(|it| effects::perform(&shared, &who, it).err());
        Ok((failed, reached_version(&shared).ok()))
    });
    let (failed, version) = performed.await.unwrap_or_else(|error| (Some(error.detail), None));
    commit.errors.extend(failed.map(|text| state.snapshot().secrets.redact(&text)));
    entry.progress.send_replace(Progress::Committed(commit.clone()));
    let Some(version) = version else { return };
    let is_at_rest = |snapshot: &Arc<Snapshot>| {
        let has_change =
            snapshot.readings.cib.as_ref().is_some_and(|it| CibVersion::of(it) >= version);
        has_change && snapshot.live && snapshot.model.status.at_rest
    };
    let mut snapshots = state.subscribe();
    if tokio::time::timeout(REST_TIMEOUT, snapshots.wait_for(is_at_rest)).await.is_err() {
        return;
    }
    commit.at_rest = true;
    commit.took_s = Some(began.elapsed().as_millis() as f64 / 1000.0);
    if let Ok(visible) = state.visible(&caller).await {
        commit.not_running = not_running(&entry.plan, &visible.model);
    }
    entry.progress.send_replace(Progress::Committed(commit));
}

/// The CIB's current version. A CIB in a file sends no notifications, so in that case this also
/// publishes a new snapshot.
fn reached_version(state: &AppState) -> Result<CibVersion> {
    let mut source = access::open_complete(state)?;
    if !source.is_live() {
        let node = state.snapshot().readings.node.clone();
        state.publish(Snapshot::of_cib(source.document().map_err(access::unreachable)?, &node));
    }
    access::version(&mut source)
}

/// Writes the plan's change of the configuration, if it has one.
fn write(state: &AppState, caller: &Caller, proposal: &Proposal) -> Result<Option<ChangeNumber>> {
    // The caller's role may have changed since the plan was made.
    access::require_roles(caller, &proposal.ops)?;
    access::require_live(state)?;
    let real = access::current(state)?;
    let secrets = propose::secrets_of(state, &proposal.read, &proposal.wanted).and_those_of(&real);
    let change = (&proposal.read, &proposal.wanted);
    let is_empty = cib::diff::same(&proposal.read, &proposal.wanted);
    let merged = match is_empty {
        true => Element::clone(&real),
        false => propose::merge_into(&real, change, caller, &secrets)?,
    };
    for effect in &proposal.effects {
        if let Effect::Fence { node, .. } | Effect::ConfirmOff { node } = effect {
            caller.require_fencing(&real, node)?;
        }
        if let Effect::ConfirmOff { node } = effect {
            simulate::require_absent(state, node)?;
        }
    }
    if is_outdated(proposal, &access::readable(caller, &real)?, &merged, caller, &secrets) {
        let detail = "The cluster has changed since the plan was made, and would now react \
                      differently. Nothing was committed.";
        let mut error = Error::new(ErrorKind::PlanOutdated, detail);
        let ops = proposal.ops.clone();
        error.more.plan =
            Some(propose::propose(state, caller, ops, proposal.force, &Cancelled::default())?);
        return Err(error);
    }
    if is_empty {
        return Ok(None);
    }
    // Another change may have removed the node's other fence device since the plan was made.
    propose::review(state, caller, (&real, &merged), proposal.force, &secrets)?;
    let (reader, writer) = (access::open_complete(state)?, access::open_as(state, caller)?);
    let mut store =
        Store { reader, writer, first: Some(real), read: CibVersion::default(), written: None };
    change::commit(&mut store, &proposal.read, &proposal.wanted).map_err(|error| match error {
        CommitError::Conflicts(all) if caller.restricted(&merged).is_none() => {
            configure::conflict(ErrorKind::Conflict, &all, &secrets)
        }
        CommitError::Conflicts(_) => Error::new(ErrorKind::Conflict, error.to_string()),
        CommitError::Refused(_) | CommitError::NeedsForce(_) => {
            Error::new(ErrorKind::Refused, error.to_string())
        }
        CommitError::TooManyRetries(_) => Error::new(ErrorKind::Busy, error.to_string()),
    })?;
    Ok(store.written.map(ChangeNumber))
}

/// Whether the cluster would now do something that the plan does not show, or end differently. It
/// may do less, because it may have completed some of the steps.
fn is_outdated(
    proposal: &Proposal,
    before: &Element,
    merged: &Element,
    caller: &Caller,
    secrets: &Secrets,
) -> bool {
    // If the change removes all of the caller's read access, no visible result is left to compare.
    let Ok(after) = access::readable(caller, merged) else { return false };
    let plan = &proposal.plan;
    let (now, placement) =
        simulate::forecast(before, &after, &proposal.effects, &plan.objects, secrets);
    let was_expected =
        |it: &NotRunning| plan.not_running.iter().any(|old| old.resource == it.resource);
    let ends_elsewhere = |id: &str| placement.of(id) != proposal.placement.of(id);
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

/// The resources that the plan affects, and that should run but do not, with the reasons.
fn not_running(plan: &Plan, model: &Model) -> Vec<NotRunning> {
    let is_affected = |id: &String| {
        plan.objects.contains(id)
            || plan.in_the_end.iter().any(|it| it.resource == *id)
            || plan.not_running.iter().any(|it| it.resource == *id)
    };
    let stopped = model.resources.iter().filter(|it| {
        it.members.is_empty() && it.instances.is_empty() && it.wanted != ResourceRole::Stopped
    });
    let explained = stopped.filter(|it| is_affected(&it.id)).filter_map(|resource| {
        let id = &resource.id;
        let problem = model.problems.iter().find(|it| it.subject == *id || it.away.contains(id));
        let predicted = plan.not_running.iter().find(|it| it.resource == *id);
        let why = match problem {
            Some(it) => [Some(it.text.as_str()), it.says.as_deref()]
                .into_iter()
                .flatten()
                .collect::<Vec<_>>()
                .join(" "),
            None => predicted?.why.clone(),
        };
        Some(NotRunning { resource: id.clone(), why })
    });
    explained.collect()
}
