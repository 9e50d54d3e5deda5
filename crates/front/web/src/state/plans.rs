//! Keeps plans until they expire. Their number and total size are limited.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use plans::Proposal;
use tokio::sync::watch;

use crate::auth::Caller;
use crate::error::Error;
use crate::model::{ChangeNumber, Commit, Plan, Time};

const PLANS_PER_CALLER_MAX: usize = 32;
const PLANS_MAX: usize = 256;
/// The limit on the configurations that all plans hold, in XML elements.
const ELEMENTS_MAX: usize = 200_000;
/// The number of committed plans whose results are kept.
const COMMITS_MAX: usize = 1000;

/// The state of a plan's commit.
#[derive(Clone)]
pub enum Progress {
    /// Not committed. Holds the error of the last attempt, if one failed without changing anything.
    Open(Arc<Proposal>, Option<Error>),
    Committing,
    /// The configuration is written. The result changes until `at_rest` is set.
    Committed(Box<Commit>),
}

pub struct Entry {
    pub owner: Caller,
    pub plan: Plan,
    pub progress: watch::Sender<Progress>,
    /// The size of the plan's configuration, in XML elements.
    elements: usize,
}

impl Entry {
    fn is_open(&self) -> bool {
        matches!(*self.progress.borrow(), Progress::Open(..))
    }
}

#[derive(Default)]
pub struct PlanStore {
    /// Oldest first.
    entries: Mutex<VecDeque<Arc<Entry>>>,
    /// Pairs of an undo and the change that it undid.
    undos: Mutex<VecDeque<(ChangeNumber, ChangeNumber)>>,
}

impl PlanStore {
    fn entries(&self) -> MutexGuard<'_, VecDeque<Arc<Entry>>> {
        let mut entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Time::now();
        entries.retain(|entry| entry.plan.ends_at > now);
        entries
    }

    /// Adds a plan, and drops the oldest ones that exceed a limit.
    pub fn add(&self, owner: &Caller, proposal: Proposal) {
        let entry = Arc::new(Entry {
            owner: owner.clone(),
            plan: proposal.plan.clone(),
            elements: proposal.wanted.descendants().count(),
            progress: watch::Sender::new(Progress::Open(Arc::new(proposal), None)),
        });
        let mut older = self.entries();
        // The counts start with the new plan. "Open" plans are those not yet committed.
        let (mut own, mut open, mut committed, mut elements) = (1, 1, 0, entry.elements);
        let mut kept = VecDeque::from([entry]);
        for entry in older.drain(..).rev() {
            let is_own = is_same_caller(&entry.owner, owner);
            if !entry.is_open() {
                committed += 1;
                if committed > COMMITS_MAX {
                    continue;
                }
            } else if is_own && own == PLANS_PER_CALLER_MAX
                || open == PLANS_MAX
                || elements + entry.elements > ELEMENTS_MAX
            {
                continue;
            } else {
                (own, open) = (own + usize::from(is_own), open + 1);
                elements += entry.elements;
            }
            kept.push_front(entry);
        }
        *older = kept;
    }

    /// Only its author can read or commit a plan.
    pub fn get(&self, caller: &Caller, id: &str) -> Option<Arc<Entry>> {
        let is_it = |it: &&Arc<Entry>| it.plan.id == id && is_same_caller(&it.owner, caller);
        self.entries().iter().find(is_it).cloned()
    }

    pub fn note_undo(&self, undo: ChangeNumber, undone: ChangeNumber) {
        let mut undos = self.undos.lock().unwrap_or_else(PoisonError::into_inner);
        undos.push_front((undo, undone));
        undos.truncate(COMMITS_MAX);
    }

    pub fn change_reverted_by(&self, undo: ChangeNumber) -> Option<ChangeNumber> {
        let undos = self.undos.lock().unwrap_or_else(PoisonError::into_inner);
        undos.iter().find(|(it, _)| *it == undo).map(|(_, undone)| *undone)
    }
}

fn is_same_caller(one: &Caller, other: &Caller) -> bool {
    (one.kind, &one.name, one.acting_user()) == (other.kind, &other.name, other.acting_user())
}
