//! Commits a plan, and waits until the cluster is at rest (has no action left to execute).

use std::sync::Arc;
use std::time::{Duration, Instant};

use admin::idle::{DcState, Idle};
use admin::wait_idle::{Dc, POLL_INTERVAL};
use cib::CibVersion;
use plans::commit::Written;
use plans::comparison::{Comparison, Reader};
use plans::jobs::Watch;
use plans::jobs::trial::{self, TrialOutcome};
use plans::service_test::{Guide, Order, TestReport};
use plans::{Host, Proposal, effects};

use super::access::{self, Request};
use crate::auth::Caller;
use crate::error::{Error, ErrorKind, Result};
use crate::model::{Commit, Model, NotRunning, Op, Plan, ResourceRole, Time};
use crate::services::changes::{TOOL, author};
use crate::snapshot::Snapshot;
use crate::state::{AppState, Cancelled, Entry, Progress, blocking};

/// How long to wait for the cluster to be at rest. After this time the plan has expired, so no
/// client can request the result.
const REST_TIMEOUT: Duration = Duration::from_secs(600);

/// Long enough for an election and its join.
const JOIN_WAIT: Duration = Duration::from_secs(10);

/// Reports each stage through `entry.progress`.
pub(super) async fn run(
    state: AppState,
    caller: Caller,
    entry: Arc<Entry>,
    proposal: Arc<Proposal>,
) {
    let (who, what) = (caller.clone(), proposal.clone());
    let (Written { number, deletion }, reader) =
        match state.compute(move |state, _| write(state, &who, &what)).await {
            Ok(written) => written,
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
        errors: entry.plan.unmet.clone(),
        differences: Vec::new(),
        reverted: false,
        reverted_because: Vec::new(),
        test: None,
    };
    let guide = match &proposal.test {
        Some(Order::Begin(route)) => Some(Guide::new(route.clone(), &commit.on)),
        Some(Order::Cancel(_)) | None => None,
    };
    commit.test = guide.as_ref().map(|it| it.report.clone());
    entry.progress.send_replace(Progress::Committed(commit.clone().into()));
    if let Some(order) = proposal.test.clone().filter(|_| Request(&state, &caller).is_live()) {
        commit = follow_test(&state, &entry, commit, (order, guide)).await;
    }
    let requests = proposal.effects.clone();
    let on_trial = Some(proposal).filter(|it| it.trial.is_some());
    let (shared, who) = (state.clone(), caller.clone());
    let performed = blocking(move || {
        let deleted =
            deletion.map(|it| it.follow(&mut Watch::open(&shared.backend().cib)?, &mut |_| {}));
        let failed = deleted.and_then(|it| Some(it.err()?.detail)).or_else(|| {
            requests.iter().find_map(|it| effects::perform(&Request(&shared, &who), it).err())
        });
        Ok((failed, reached_version(&shared).ok()))
    });
    let (failed, version) = performed.await.unwrap_or_else(|error| (Some(error.detail), None));
    commit.errors.extend(failed.map(|text| state.snapshot().secrets.redact(&text)));
    entry.progress.send_replace(Progress::Committed(commit.clone().into()));
    let Some(mut version) = version else { return };
    if let Some(proposal) = on_trial {
        let shared = state.clone();
        let followed = blocking(move || {
            let mut watch = Watch::open(&shared.backend().cib)?;
            let verdict = trial::follow(&mut watch, &proposal, &mut |_| {})?;
            Ok((verdict, CibVersion::of(&watch.snapshot.cib)))
        });
        match followed.await {
            Ok((verdict, last)) => {
                version = last;
                match verdict {
                    TrialOutcome::Kept => {}
                    TrialOutcome::Abandoned(why) => commit.errors.push(why),
                    TrialOutcome::Replaced => commit.errors.push(trial::REPLACED.into()),
                    TrialOutcome::Reverted { lost, .. } => {
                        (commit.reverted, commit.reverted_because) = (true, lost)
                    }
                    TrialOutcome::NotReverted(_) => commit.errors.push(
                        "Cannot revert the change: a later change has edited the same settings."
                            .into(),
                    ),
                }
            }
            Err(error) => {
                commit.errors.push(format!("Cannot follow the automatic revert. {}", error.detail))
            }
        }
    }
    if !matches!(tokio::time::timeout(REST_TIMEOUT, until_idle(&state, version)).await, Ok(Ok(())))
    {
        return;
    }
    commit.at_rest = true;
    commit.took_s = Some(began.elapsed().as_millis() as f64 / 1000.0);
    let comparison = blocking(move || Ok(reader.map(|it| it.compare()))).await;
    let Comparison { failures, differences } = comparison.ok().flatten().unwrap_or_default();
    commit.errors.extend(failures);
    if let Ok(visible) = state.visible(&caller).await {
        // They may name what the caller's roles hide. After a revert, they are its actions.
        if visible.is_complete && !commit.reverted {
            commit.differences = differences;
        }
        commit.not_running = not_running(&entry.plan, &visible.model);
    }
    entry.progress.send_replace(Progress::Committed(commit.into()));
}

/// Leads a test to its end, or waits for the end of one that is cancelled.
async fn follow_test(
    state: &AppState,
    entry: &Arc<Entry>,
    before: Commit,
    (order, guide): (Order, Option<Guide>),
) -> Commit {
    let (shared, entry, mut commit) = (state.clone(), entry.clone(), before.clone());
    let followed = blocking(move || {
        let mut watch = Watch::open(&shared.backend().cib)?;
        let Some(mut guide) = guide else {
            return Ok(order.await_end(&mut watch).map(|()| commit)?);
        };
        let mut publish = |report: &TestReport| {
            commit.test = Some(report.redacted(&shared.snapshot().secrets));
            entry.progress.send_replace(Progress::Committed(commit.clone().into()));
        };
        guide.run(&mut watch, &mut publish)?;
        publish(&guide.report);
        Ok(commit)
    });
    followed.await.unwrap_or_else(|error| {
        let mut commit = before;
        commit.test.iter_mut().for_each(|it| it.step = None);
        commit.errors.push(format!(
            "Cannot follow the test, so the cluster ends it and returns the service. {}",
            error.detail
        ));
        commit
    })
}

/// Waits until a snapshot has `version`, and the cluster is idle.
async fn until_idle(state: &AppState, version: CibVersion) -> Result<()> {
    let (mut dc, mut idle) = (Dc::new(state.backend().cib.is_local()), Idle::default());
    let mut snapshots = state.subscribe();
    loop {
        let answer;
        (answer, dc) = blocking(move || Ok((dc.ask(), dc))).await?;
        let snapshot = snapshots.borrow_and_update().clone();
        let answer = answer.ok().filter(|_| snapshot.live).unwrap_or(DcState::Unknown);
        if let Some(cib) = snapshot.readings.cib.as_ref().filter(|it| CibVersion::of(it) >= version)
            && idle.observe(dc.now(), answer, cib, !snapshot.model.status.at_rest).is_some()
        {
            return Ok(());
        }
        // The DC becomes idle without a change of the CIB.
        _ = tokio::time::timeout(POLL_INTERVAL, snapshots.changed()).await;
    }
}

/// The CIB's current version. A CIB in a file sends no notifications, so in that case this also
/// publishes a new snapshot.
fn reached_version(state: &AppState) -> Result<CibVersion> {
    let mut source = access::open_complete(state)?;
    if !source.is_live() {
        let node = state.snapshot().readings.node.clone();
        state.publish(Snapshot::of_cib(
            source.document().map_err(plans::Error::unreachable)?,
            &node,
        ));
    }
    access::version(&mut source)
}

fn write(
    state: &AppState,
    caller: &Caller,
    proposal: &Proposal,
) -> Result<(Written, Option<Reader>)> {
    // The caller's role may have changed since the plan was made.
    access::require_roles(caller, &proposal.ops)?;
    access::require_live(state)?;
    if proposal.trial.is_some()
        || proposal.test.is_some()
        || status::jobs::differ(&proposal.read, &proposal.wanted)
    {
        plans::jobs::await_join(&state.backend().cib, JOIN_WAIT, &mut |_| {})?;
    }
    let location = &state.backend().cib;
    // The test judges its own moves.
    let is_compared = location.is_local() && proposal.test.is_none();
    let reader = is_compared.then(|| Reader::begin(location, proposal.announced.clone()));
    let written = plans::commit::write(&Request(state, caller), access::current(state)?, proposal);
    match written.map_err(Error::from) {
        Err(mut error) if error.kind == ErrorKind::PlanOutdated => {
            let (ops, force) = (proposal.ops.clone(), proposal.force);
            error.more.plan =
                Some(super::propose(state, caller, ops, force, &Cancelled::default())?);
            Err(error)
        }
        result => Ok((result?, reader)),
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
