//! The job that replaces a service's files on all nodes: the standbys one by one, then the active
//! node.
//!
//! The record has neither paths nor contents. Each node has received those from root's command, and
//! stored them under the job's [`PushId`]. A node keeps its old files until the record says that the
//! push has succeeded. In every other case it restores them, also if the record is gone. So a push
//! that fails never waits for a node that is off.

mod participant;
mod rescue;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};
use status::jobs::Job;
use status::model::{NodeState, Resource, ResourceRole, ResourceState, Time};
use xml::Element;

use super::{ClusterSnapshot, OVERDUE_S, Step, Watch, after};
use crate::error::{Error, ErrorKind, Result};

pub use participant::{Participant, Work};

/// The limit for one node's step, without its ready command. It also covers a failover.
const STEP_S: u32 = 300;

/// A random number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PushId(pub u64);

/// What a node does with its files. Each action can be repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Saves the old files, writes the new ones, and runs the ready command. If that fails, the
    /// node restores the old files at once.
    Install,
    /// As `Install`, followed by the reload and the check.
    Activate,
    /// Deletes the saved files.
    Keep,
    /// Writes the saved files back, and reloads the units that run.
    Restore,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Task {
    pub push: PushId,
    pub action: Action,
}

/// With success, a sentence about what the node has left out, if anything.
pub type TaskResult = std::result::Result<Option<String>, TaskError>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskError {
    /// A clause, which may be followed by lines that a program has printed.
    pub why: String,
    /// The service has accepted the reload, and has then stopped or failed its check.
    pub is_service_down: bool,
}

impl From<String> for TaskError {
    fn from(why: String) -> TaskError {
        TaskError { why, is_service_down: false }
    }
}

/// How far a node is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Progress {
    Waiting,
    Installed,
    Activated,
    /// It was lost before it had confirmed the new files.
    LeftOut,
    /// It has kept or restored its files, as the [`Stage`] says.
    Done,
    /// Why it could not do that.
    Failed(String),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Target {
    pub node: String,
    pub has_changes: bool,
    pub progress: Progress,
    pub remark: Option<String>,
}

impl Target {
    pub fn new(node: &str, has_changes: bool) -> Target {
        Target { node: node.into(), has_changes, progress: Progress::Waiting, remark: None }
    }

    fn has_new_files(&self) -> bool {
        matches!(self.progress, Progress::Installed | Progress::Activated)
    }

    /// Whether it has yet to keep or restore its files.
    pub fn is_open(&self) -> bool {
        self.has_new_files() || self.progress == Progress::Waiting
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    Copying,
    Keeping,
    /// With the reason, as a clause.
    Undoing(String),
}

/// The record of the job.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Push {
    pub id: PushId,
    pub service: String,
    /// The node that the files come from is the first.
    pub targets: Vec<Target>,
    pub stage: Stage,
    /// The node on which the service is down, and has no old files to return to.
    #[serde(default)]
    pub down_on: Option<String>,
    /// The administrator has seen that the cluster does not manage the service, and used `--force`.
    #[serde(default)]
    pub accepts_unmanaged: bool,
    /// If it was down, the files may be its repair, so its failures do not count against them.
    was_running: bool,
    known_failures: Vec<String>,
    limit_s: u32,
    deadline: Time,
}

impl Job for Push {
    const KIND: cib::jobs::Kind = cib::jobs::Kind::Push;

    fn stuck_at(&self) -> Option<Time> {
        Some(after(self.deadline, OVERDUE_S))
    }

    fn summary(&self) -> String {
        let (service, all) = (&self.service, self.targets.len());
        let open = Vec::from_iter(self.open().map(|it| &*it.node)).join(", ");
        match &self.stage {
            Stage::Copying => {
                let count = self.targets.iter().filter(|it| it.has_new_files()).count();
                format!("{count} of {all} nodes have checked the new files of {service}.")
            }
            _ if open.is_empty() => format!("The push of {service} ends."),
            Stage::Keeping => format!("The new files of {service} work; {open} must confirm."),
            Stage::Undoing(_) => format!("The push of {service} is undone on {open}."),
        }
    }
}

fn is_online(snapshot: &ClusterSnapshot, node: &str) -> bool {
    snapshot.model.node(node).is_some_and(|it| it.state == NodeState::Online)
}

/// The primitives of a resource.
pub fn parts<'a>(snapshot: &'a ClusterSnapshot, id: &str) -> Vec<&'a Resource> {
    match snapshot.model.resource(id) {
        Some(it) if it.members.is_empty() => vec![it],
        Some(it) => it.members.iter().flat_map(|id| parts(snapshot, id)).collect(),
        None => Vec::new(),
    }
}

/// Whether any part of the service is active on the node.
pub fn is_active(snapshot: &ClusterSnapshot, service: &str, node: &str) -> bool {
    parts(snapshot, service).iter().flat_map(|it| &it.instances).any(|it| it.node == node)
}

/// Whether all its parts run, and none is about to move.
pub fn is_running(snapshot: &ClusterSnapshot, service: &str) -> bool {
    let runs = |part: &&Resource| {
        let states = || part.instances.iter().map(|it| it.state);
        part.next.is_empty()
            && states().next().is_some()
            && states().all(|it| matches!(it, ResourceState::Running | ResourceState::Degraded))
    };
    let all = parts(snapshot, service);
    !all.is_empty() && all.iter().all(runs)
}

/// Whether a push could move the service to one of `nodes`, if it were down after the reload.
pub fn can_rescue<'a>(
    snapshot: &ClusterSnapshot,
    service: &str,
    nodes: impl Iterator<Item = &'a str>,
) -> bool {
    rescue::with_move(snapshot, &snapshot.cib, (service, &parts(snapshot, service)), nodes)
        .is_some()
}

/// Identifies each failure of the service, and names its node.
fn failures<'a>(
    snapshot: &'a ClusterSnapshot,
    service: &str,
) -> Vec<(String, &'a Resource, &'a str)> {
    let of_part = |part: &'a Resource| {
        part.failures.iter().map(move |it| {
            let at = it.at.map_or(0, Time::s);
            (format!("{} {} {} {at}", it.resource, it.node, it.task), part, &*it.node)
        })
    };
    parts(snapshot, service).into_iter().flat_map(of_part).collect()
}

impl Push {
    /// `command_s` is the limit of the ready command.
    pub fn new(
        snapshot: &ClusterSnapshot,
        id: PushId,
        service: &str,
        targets: Vec<Target>,
        command_s: u32,
    ) -> Push {
        let limit_s = STEP_S.saturating_add(command_s);
        Push {
            id,
            service: service.into(),
            targets,
            stage: Stage::Copying,
            down_on: None,
            accepts_unmanaged: false,
            was_running: is_running(snapshot, service),
            known_failures: failures(snapshot, service).into_iter().map(|it| it.0).collect(),
            limit_s,
            deadline: after(snapshot.now, limit_s),
        }
    }

    /// # Errors
    /// Another push is in progress. One that waits only for nodes that are off may be replaced.
    pub fn require_none(snapshot: &ClusterSnapshot) -> Result<()> {
        match Push::of(&snapshot.cib)? {
            Some(other) if !other.has_ended(snapshot) => {
                let detail =
                    format!("Nothing was changed: a push of {} is in progress.", other.service);
                Err(Error::new(ErrorKind::Busy, detail).with_help("`quorate jobs` shows it."))
            }
            _ => Ok(()),
        }
    }

    fn open(&self) -> impl Iterator<Item = &Target> {
        self.targets.iter().filter(|it| it.is_open())
    }

    /// Whether all nodes that are online have kept or restored their files.
    fn has_ended(&self, snapshot: &ClusterSnapshot) -> bool {
        self.stage != Stage::Copying && !self.open().any(|it| is_online(snapshot, &it.node))
    }

    /// Whether the service must run with the new files before the push counts as a success.
    fn awaits_service(&self, snapshot: &ClusterSnapshot) -> bool {
        let is_wanted = |it: &Resource| it.wanted != ResourceRole::Stopped;
        self.was_running
            && parts(snapshot, &self.service).into_iter().all(is_wanted)
            && snapshot.is_managed(&self.service)
            && !is_running(snapshot, &self.service)
    }

    /// The node whose turn it is while the files are copied.
    fn current(&self, snapshot: &ClusterSnapshot) -> Option<(&Target, Action)> {
        let is_active = |it: &Target| is_active(snapshot, &self.service, &it.node);
        let online = || self.open().filter(|it| is_online(snapshot, &it.node));
        let waiting = || online().filter(|it| it.progress == Progress::Waiting);
        if let Some(standby) = waiting().find(|it| !is_active(it)) {
            return Some((standby, Action::Install));
        }
        match is_running(snapshot, &self.service) {
            true => online()
                .find(|it| is_active(it) && it.progress != Progress::Activated)
                .map(|it| (it, Action::Activate)),
            false if self.awaits_service(snapshot) => None,
            false => waiting().next().map(|it| (it, Action::Install)),
        }
    }

    /// Why the push cannot succeed any more.
    fn obstacle(&self, snapshot: &ClusterSnapshot) -> Option<String> {
        let service = &self.service;
        let has_new_files = |node| {
            self.targets.iter().any(|it| it.node == node && it.has_changes && it.has_new_files())
        };
        let failed = failures(snapshot, service).into_iter().find(|(key, _, node)| {
            self.was_running && !self.known_failures.contains(key) && has_new_files(*node)
        });
        if let Some((_, part, _)) = failed {
            let why = snapshot.explain(part).why;
            return Some(format!(
                "{service} has failed with the new files. {}",
                why.trim_end_matches('.')
            ));
        }
        let mut active =
            snapshot.model.nodes.iter().filter(|it| {
                it.state == NodeState::Online && is_active(snapshot, service, &it.name)
            });
        if let Some(other) = active.find(|node| self.open().all(|it| it.node != node.name)) {
            return Some(format!("{service} now runs on {}, which was left out", other.name));
        }
        if let Some((active, Action::Activate)) = self.current(snapshot)
            && !active.has_changes
            && !self.accepts_unmanaged
            && !snapshot.is_managed(service)
        {
            return Some(format!(
                "the cluster no longer manages {service}, so it would stay down if it failed after \
                 the reload on {}. Wait until the cluster manages it again",
                active.node
            ));
        }
        snapshot.has_passed(self.deadline, self.limit_s).then(|| match self.current(snapshot) {
            Some((it, _)) => format!(
                "{} has not answered. Check that its Pacemaker was restarted after the last update",
                it.node
            ),
            None => format!("{service} does not run any more"),
        })
    }

    /// The CIB with this record, in which the next step has its whole time.
    fn stored(mut self, snapshot: &ClusterSnapshot) -> Element {
        let mut cib = snapshot.cib.clone();
        self.deadline = after(snapshot.now, self.limit_s);
        self.store(&mut cib);
        cib
    }

    fn enter(&self, snapshot: &ClusterSnapshot, stage: Stage) -> Step {
        Step::Change(Vec::new(), Push { stage, ..self.clone() }.stored(snapshot))
    }

    pub fn next(&self, snapshot: &ClusterSnapshot) -> Step {
        if !snapshot.can_decide() {
            return Step::Wait(snapshot.activity());
        }
        let verb = match self.stage {
            Stage::Copying => return self.next_copy(snapshot),
            Stage::Keeping => "keep the new",
            Stage::Undoing(_) => "restore the old",
        };
        // Without the record, a node that returns restores its old files.
        let is_awaited =
            |it: &&Target| self.stage == Stage::Keeping || is_online(snapshot, &it.node);
        match self.open().any(|it| is_awaited(&it))
            && !snapshot.has_passed(self.deadline, self.limit_s)
        {
            true => Step::Wait(format!("the nodes to {verb} files")),
            false => Step::Change(Vec::new(), self.ended(snapshot)),
        }
    }

    /// The CIB without the record. If the service is still [down](Self::down_on), it moves to a node
    /// that has restored its old files.
    fn ended(&self, snapshot: &ClusterSnapshot) -> Element {
        let mut cib = snapshot.cib.clone();
        Push::remove(&mut cib);
        let is_down =
            self.down_on.as_ref().is_some_and(|it| is_active(snapshot, &self.service, it));
        if !is_down || !Push::may_write(&snapshot.cib, "constraints") {
            return cib;
        }
        let restored =
            self.targets.iter().filter(|it| it.has_changes && it.progress == Progress::Done);
        rescue::with_move(
            snapshot,
            &cib,
            (&self.service, &parts(snapshot, &self.service)),
            restored.map(|it| &*it.node),
        )
        .unwrap_or(cib)
    }

    fn next_copy(&self, snapshot: &ClusterSnapshot) -> Step {
        if let Some(why) = self.obstacle(snapshot) {
            return self.enter(snapshot, Stage::Undoing(why));
        }
        let is_lost =
            |it: &Target| it.progress == Progress::Waiting && !is_online(snapshot, &it.node);
        if self.targets.iter().any(is_lost) {
            let mut job = self.clone();
            job.targets
                .iter_mut()
                .filter(|it| is_lost(it))
                .for_each(|it| it.progress = Progress::LeftOut);
            return Step::Change(Vec::new(), job.stored(snapshot));
        }
        let service = &self.service;
        match self.current(snapshot) {
            Some((it, Action::Activate)) => {
                Step::Wait(format!("{} to reload and check {service}", it.node))
            }
            Some((it, _)) => Step::Wait(format!("{} to check the new files", it.node)),
            None if self.awaits_service(snapshot) => Step::Wait(format!("{service} to run")),
            // The DC has not yet noticed that the service's node is lost.
            None if self.open().any(|it| {
                it.progress != Progress::Activated && is_active(snapshot, service, &it.node)
            }) && is_running(snapshot, service) =>
            {
                Step::Wait(snapshot.activity())
            }
            None => self.enter(snapshot, Stage::Keeping),
        }
    }

    /// `None` once the nodes have begun to delete their old files.
    pub(super) fn cancel(&self, snapshot: &ClusterSnapshot) -> Option<Step> {
        let why = || Stage::Undoing("an administrator has cancelled it".into());
        (self.stage == Stage::Copying).then(|| self.enter(snapshot, why()))
    }

    /// What the node must do now. `saved` is the push for which it has saved old files.
    fn due(snapshot: &ClusterSnapshot, node: &str, saved: Option<PushId>) -> Option<Task> {
        // A node that has just booted may have an outdated record.
        let job = Push::of(&snapshot.cib).ok().filter(|_| snapshot.can_decide())?;
        let job = job.filter(|it| it.open().any(|it| it.node == node));
        if let Some(push) = saved.filter(|id| job.as_ref().is_none_or(|it| it.id != *id)) {
            return Some(Task { push, action: Action::Restore });
        }
        let job = job?;
        let action = match job.stage {
            Stage::Copying if job.obstacle(snapshot).is_some() => return None,
            Stage::Copying => job.current(snapshot).filter(|(it, _)| it.node == node)?.1,
            Stage::Keeping => Action::Keep,
            Stage::Undoing(_) => Action::Restore,
        };
        Some(Task { push: job.id, action })
    }

    /// The CIB that records the result of a task. `None` if it has it, or no longer needs it.
    fn report(
        snapshot: &ClusterSnapshot,
        node: &str,
        task: Task,
        result: &TaskResult,
    ) -> Option<Element> {
        let old = Push::of(&snapshot.cib).ok()?.filter(|it| it.id == task.push)?;
        let mut job = old.clone();
        let own = job.targets.iter_mut().find(|it| it.node == node && it.is_open())?;
        match (&old.stage, task.action, result.clone()) {
            (Stage::Copying, Action::Install | Action::Activate, Err(error)) => {
                job.down_on = (error.is_service_down && !own.has_changes).then(|| node.into());
                job.stage = Stage::Undoing(format!("on {node}, {}", error.why));
            }
            (Stage::Copying, Action::Install, Ok(remark)) if !own.has_new_files() => {
                (own.progress, own.remark) = (Progress::Installed, remark);
            }
            (Stage::Copying, Action::Activate, Ok(remark)) => {
                (own.progress, own.remark) = (Progress::Activated, remark);
            }
            (Stage::Keeping, Action::Keep, result)
            | (Stage::Undoing(_), Action::Restore, result) => {
                own.progress =
                    result.map_or_else(|it| Progress::Failed(it.why), |_| Progress::Done);
            }
            _ => {}
        }
        (job != old).then(|| job.stored(snapshot))
    }
}

/// Carries out the job that was just stored, until it waits only for nodes that are off. Returns its
/// last known state.
pub fn follow(watch: &mut Watch, mut last: Push, waiting: &mut dyn FnMut(&str)) -> Result<Push> {
    while let Some(job) = Push::of(&watch.snapshot.cib)?.filter(|it| it.id == last.id) {
        last = job;
        match last.next(&watch.snapshot) {
            Step::Wait(_) if watch.snapshot.can_decide() && last.has_ended(&watch.snapshot) => {
                break;
            }
            step => watch.perform(step, waiting)?,
        }
        watch.update()?;
    }
    Ok(last)
}
