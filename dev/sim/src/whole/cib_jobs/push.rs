//! Mirrors `quorate service push`, and what the worker does to a node's files.

use std::collections::{BTreeMap, BTreeSet};

use plans::ClusterSnapshot;
use plans::jobs::push::{Action, Push, PushId, Target, Task, TaskError, TaskResult};
use status::jobs::Job;
use status::model::{NodeKind, NodeState};
use xml::Element;

use crate::whole::mix::SERVICE;

/// The files of the service on one node. They survive its reset.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Files {
    /// The push that has written them.
    pub version: Option<PushId>,
    /// The version before it, until the node has kept or restored its files.
    old: Option<Option<PushId>>,
}

impl Files {
    pub fn saved(self) -> Option<PushId> {
        self.old.and(self.version)
    }

    fn restore(&mut self, push: PushId) {
        if self.saved() == Some(push) {
            self.version = self.old.take().flatten();
        }
    }
}

#[derive(Default)]
pub(super) struct Pushes {
    pub files: BTreeMap<usize, Files>,
    /// The pushes whose files the service has accepted on its node.
    pub activated: BTreeSet<PushId>,
}

/// The files of a broken push pass the ready command, but not the check.
fn is_broken(push: PushId) -> bool {
    push.0 % 2 == 1
}

pub(super) fn begin(
    snapshot: &ClusterSnapshot,
    pid: u32,
    is_broken: bool,
    owner: &str,
) -> Option<Element> {
    Push::require_none(snapshot).ok()?;
    let online = snapshot
        .model
        .nodes
        .iter()
        .filter(|it| (it.kind, it.state) == (NodeKind::Member, NodeState::Online));
    let targets = online
        .map(|it| Target::new(&it.name, it.name != snapshot.model.status.seen_from))
        .collect();
    let id = PushId(2 * u64::from(pid) + u64::from(is_broken));
    let mut cib = snapshot.cib.clone();
    Push::new(snapshot, id, SERVICE, targets, 0).store_as(&mut cib, owner, snapshot.now);
    Some(cib)
}

impl Pushes {
    pub fn saved(&self, at: usize) -> Option<PushId> {
        self.files.get(&at)?.saved()
    }

    /// Each task ends at once.
    pub fn perform(&mut self, at: usize, Task { push, action }: Task) -> TaskResult {
        let files = self.files.entry(at).or_default();
        if matches!(action, Action::Install | Action::Activate) && files.saved() != Some(push) {
            *files = Files { version: Some(push), old: Some(files.version) };
        }
        match action {
            Action::Activate if is_broken(push) => {
                files.restore(push);
                return Err(TaskError { why: "the check fails".into(), is_service_down: true });
            }
            Action::Activate => _ = self.activated.insert(push),
            Action::Install => {}
            Action::Keep if files.version != Some(push) => {
                return Err(String::from("it has its old files").into());
            }
            Action::Keep => files.old = None,
            Action::Restore => files.restore(push),
        }
        Ok(None)
    }

    /// What is still open at the end of a run.
    pub fn left_over(&self, is_up: impl Fn(usize) -> bool) -> impl Iterator<Item = String> {
        let open =
            self.files.iter().filter(move |(at, files)| files.saved().is_some() && is_up(**at));
        open.map(|(at, _)| format!("n{} has neither kept nor restored its files", at + 1))
    }
}
