//! Keeps the plans of the page and the API, and commits them. The crate `plans` makes them.

mod access;
mod commit;

use std::sync::Arc;
use std::time::Duration;

pub use access::{Request, role_for};

use ::plans::Proposal;
use ::plans::jobs::trial::Limits;
use admin::review::Force;
use ring::rand::SystemRandom;

use crate::auth::Caller;
use crate::error::{Error, ErrorKind, Result};
use crate::model::{Commit, Op, Plan};
use crate::state::{AppState, Cancelled, Entry, Progress};

pub const OPS_MAX: usize = 100;
/// The longest time that a commit's response can be delayed.
pub const WAIT_MAX: Duration = Duration::from_secs(600);

/// Makes a plan for the operations. Errors locate their cause in the API's request body, with the
/// JSON pointer `/do/INDEX/FIELD`.
pub async fn plan(state: &AppState, caller: &Caller, ops: Vec<Op>, force: Force) -> Result<Plan> {
    access::require_roles(caller, &ops)?;
    if force == Force::Yes {
        caller.require(crate::auth::Role::Administer)?;
    }
    if !(1..=OPS_MAX).contains(&ops.len()) {
        return Err(Error::invalid("/do", format!("Expected 1 to {OPS_MAX} operations.")));
    }
    let caller = caller.clone();
    state.compute(move |state, cancelled| propose(state, &caller, ops, force, cancelled)).await
}

/// A plan that this caller made on this node in the last ten minutes.
pub fn get(state: &AppState, caller: &Caller, id: &str) -> Result<Plan> {
    Ok(entry(state, caller, id)?.plan.clone())
}

/// What a plan was made from, until it is committed.
pub fn proposal(state: &AppState, caller: &Caller, id: &str) -> Option<Arc<Proposal>> {
    match &*state.plans().get(caller, id)?.progress.borrow() {
        Progress::Open(proposal, _) => Some(proposal.clone()),
        Progress::Committing | Progress::Committed(_) => None,
    }
}

/// The current result of a plan's commit; `None` if it is not committed.
pub fn result(state: &AppState, caller: &Caller, id: &str) -> Result<Option<Commit>> {
    Ok(match &*entry(state, caller, id)?.progress.borrow() {
        Progress::Committed(commit) => Some(Commit::clone(commit)),
        Progress::Open(..) | Progress::Committing => None,
    })
}

/// Commits a plan, then waits up to `wait` until the cluster is at rest. Committing it again
/// changes nothing. The commit continues if the client disconnects.
/// With `trial`, the cluster reverts the change if a service stops against the plan.
pub async fn commit(
    state: &AppState,
    caller: &Caller,
    id: &str,
    wait: Duration,
    trial: Option<Limits>,
) -> Result<Commit> {
    if trial.is_some() {
        caller.require(crate::auth::Role::Administer)?;
    }
    caller.require(crate::auth::Role::Operate)?;
    let entry = entry(state, caller, id)?;
    if trial.is_some() && !entry.plan.undoable {
        return Err(Error::invalid(
            "revert",
            "This plan cannot be undone, so it cannot be reverted.",
        ));
    }
    let mut progress = entry.progress.subscribe();
    let mut claimed = None;
    entry.progress.send_if_modified(|now| {
        if let Progress::Open(proposal, _) = now {
            let trial = proposal.trial.or(trial);
            claimed = Some(Arc::new(Proposal { trial, ..Proposal::clone(proposal) }));
            *now = Progress::Committing;
        }
        claimed.is_some()
    });
    if let Some(proposal) = claimed {
        tokio::spawn(commit::run(state.clone(), caller.clone(), entry.clone(), proposal));
    }
    // `entry` keeps the sender alive, so waiting cannot fail.
    drop(progress.wait_for(|now| !matches!(now, Progress::Committing)).await);
    let is_final = |now: &Progress| !matches!(now, Progress::Committed(it) if !it.at_rest);
    drop(tokio::time::timeout(wait.min(WAIT_MAX), progress.wait_for(is_final)).await);
    let now = progress.borrow().clone();
    match now {
        Progress::Committed(commit) => Ok(*commit),
        Progress::Open(_, Some(error)) => Err(error),
        _ => Err(Error::new(ErrorKind::Busy, "Another request is committing this plan.")),
    }
}

fn entry(state: &AppState, caller: &Caller, id: &str) -> Result<Arc<Entry>> {
    state.plans().get(caller, id).ok_or_else(|| match is_id(id) {
        true => Error::new(
            ErrorKind::PlanEnded,
            "The plan has expired, or was made on another node or by another caller.",
        ),
        false => Error::unknown("plan", id, []),
    })
}

/// Makes a plan and stores it.
fn propose(
    state: &AppState,
    caller: &Caller,
    ops: Vec<Op>,
    force: Force,
    cancelled: &Cancelled,
) -> Result<Plan> {
    access::require_live(state)?;
    let real = access::current(state)?;
    let mut proposal =
        ::plans::propose(&Request(state, caller), &real, ops, force, &|| cancelled.is_set())?;
    proposal.plan.id = new_id()?;
    let here = &state.snapshot().readings.node;
    if proposal.ops.iter().any(|op| matches!(op, Op::Fence { node, .. } if node == here)) {
        let text = format!(
            "{here} serves this request, so it will get no reply. Continue on another node."
        );
        proposal.plan.warnings.push(text);
    }
    let plan = proposal.plan.clone();
    state.plans().add(caller, proposal);
    Ok(plan)
}

const ID_DIGITS: usize = 16;

fn is_id(text: &str) -> bool {
    text.len() == ID_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn new_id() -> Result<String> {
    let failed = |_| Error::new(ErrorKind::Internal, "The kernel gives no random numbers.");
    let bytes = ring::rand::generate(&SystemRandom::new()).map_err(failed)?.expose();
    Ok(format!("{:0ID_DIGITS$x}", u64::from_le_bytes(bytes)))
}
