//! The job that runs `systemctl` on the nodes: after the trial of a new service, or for a reload.
//!
//! The worker of each node performs that node's tasks as root, and records their results in the job.

use std::time::Duration;

use agents::systemd::unit_name;
use programs::Program;
use serde::{Deserialize, Serialize};
use status::jobs::Job;
use status::model::Time;
use xml::Element;

use crate::ClusterSnapshot;
use crate::error::Result;
use crate::jobs::trial::Trial;
use crate::jobs::{OVERDUE_S, Step, Watch, after};

/// Above systemd's default limit for a start.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(100);
const TIMEOUT_S: u32 = 300;

/// What a task does to its unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// If the cluster has kept the unit: it must not start at boot.
    Disable,
    /// If the cluster has not kept the unit: it runs again, as it did before.
    Restore,
    Reload,
}

/// One `systemctl` command on one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Task {
    pub node: String,
    pub unit: String,
    pub action: Action,
    /// `None` until the node has reported it.
    pub result: Option<std::result::Result<(), String>>,
}

impl Task {
    pub fn new(node: &str, unit: &str, action: Action) -> Task {
        Task { node: node.into(), unit: unit.into(), action, result: None }
    }

    /// Whether the two differ at most in their results.
    pub fn is_like(&self, other: &Task) -> bool {
        (&self.node, &self.unit, self.action) == (&other.node, &other.unit, other.action)
    }

    fn is_needed(&self, cib: &Element) -> bool {
        let mut all =
            cib.at(&["configuration", "resources"]).into_iter().flat_map(cib::document::primitives);
        let has_unit = |it: &Element| {
            !it.has("provider") && it.get("type").map(unit_name) == Some(unit_name(&self.unit))
        };
        all.any(has_unit) != (self.action == Action::Restore)
    }

    fn verb(&self) -> &'static str {
        match self.action {
            Action::Disable => "disable",
            Action::Restore => "start",
            Action::Reload => "reload",
        }
    }

    /// Says in a sentence that the task has failed or has no result. `None` if it has succeeded.
    pub fn failure(&self) -> Option<String> {
        let (command, node) = (format!("systemctl {} {}", self.verb(), self.unit), &self.node);
        let unit = &self.unit;
        match &self.result {
            Some(Ok(())) => None,
            // `systemctl disable` can remove the unit, so the text does not advise it.
            result if self.action == Action::Disable => {
                let why = result.clone().and_then(|it| it.err());
                Some(format!(
                    "{unit} may still start at boot on {node}: {}. Run `quorate doctor`.",
                    why.as_deref().unwrap_or("the node has not answered")
                ))
            }
            Some(Err(why)) => {
                Some(format!("`{command}` has failed on {node}: {}.", why.trim_end_matches('.')))
            }
            None => Some(format!("{node} has not confirmed `{command}`. Check it there.")),
        }
    }

    /// Whether the task has failed because its unit has no reload.
    pub fn lacks_reload(&self) -> bool {
        matches!(&self.result, Some(Err(why)) if agents::unit::lacks_reload(why))
    }

    /// Runs `systemctl`, and waits for it. The error is a clause.
    pub fn run(&self, cib: &Element) -> std::result::Result<(), String> {
        if self.action == Action::Reload {
            return agents::unit::reload(&unit_name(&self.unit), COMMAND_TIMEOUT);
        }
        let program = Program::new("systemctl").args([self.verb(), "--", &unit_name(&self.unit)]);
        let short = |text: String| text.trim_end_matches(['.', '\n']).chars().take(300).collect();
        if self.action == Action::Disable {
            let all = cib.at(&["configuration", "resources"]).into_iter();
            let units = all.flat_map(cib::document::primitives).filter(|it| !it.has("provider"));
            let managed = Vec::from_iter(units.filter_map(|it| it.get("type")).map(unit_name));
            return agents::boot::disable(&unit_name(&self.unit), &managed).map_err(short);
        }
        program.text(COMMAND_TIMEOUT).map(drop).map_err(|it| short(it.cause.to_string()))
    }
}

/// The record of the job.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct UnitTasks {
    tasks: Vec<Task>,
    /// `None` until the trial has ended.
    deadline: Option<Time>,
}

impl Job for UnitTasks {
    const KIND: cib::jobs::Kind = cib::jobs::Kind::Units;

    fn stuck_at(&self) -> Option<Time> {
        self.deadline.map(|it| after(it, OVERDUE_S))
    }

    fn summary(&self) -> String {
        match (self.deadline, self.open().next()) {
            (None, _) => "The nodes wait for the end of the trial.".into(),
            (_, Some(it)) if it.action == Action::Disable => {
                format!("{} disables {} at boot.", it.node, it.unit)
            }
            (_, Some(it)) => format!("{} runs systemctl {} {}.", it.node, it.verb(), it.unit),
            _ => "The nodes have run systemctl.".into(),
        }
    }
}

impl UnitTasks {
    pub fn add(cib: &mut Element, tasks: &[Task], owner: &str, now: Time) -> Result<()> {
        if !tasks.is_empty() {
            let mut all = UnitTasks::of(cib)?.unwrap_or_default().tasks;
            all.retain(|old| !tasks.iter().any(|it| it.is_like(old)));
            all.extend_from_slice(tasks);
            UnitTasks { tasks: all, deadline: None }.store_as(cib, owner, now);
        }
        Ok(())
    }

    /// Each [`add`](Self::add) leads to a new deadline, so it also identifies the request.
    pub fn deadline(&self) -> Option<Time> {
        self.deadline
    }

    fn open(&self) -> impl Iterator<Item = &Task> {
        self.tasks.iter().filter(|it| it.result.is_none())
    }

    pub fn next(&self, snapshot: &ClusterSnapshot) -> Step {
        match (self.deadline, self.open().next()) {
            _ if !snapshot.can_decide() => Step::Wait(snapshot.activity()),
            (None, _) if Trial::of(&snapshot.cib) != Ok(None) => {
                Step::Wait("the end of the trial".into())
            }
            (None, _) => {
                let tasks =
                    self.tasks.iter().filter(|it| it.is_needed(&snapshot.cib)).cloned().collect();
                let job = UnitTasks { tasks, deadline: Some(after(snapshot.now, TIMEOUT_S)) };
                Step::edit(snapshot, |cib| job.store(cib))
            }
            (Some(deadline), Some(it)) if !snapshot.has_passed(deadline, TIMEOUT_S) => {
                Step::Wait(format!("the nodes to {} {}", it.verb(), it.unit))
            }
            _ => Step::edit(snapshot, UnitTasks::remove),
        }
    }

    /// What the node must do now. A user who may write resources can run any program as root anyway.
    pub fn due(cib: &Element, node: &str) -> Option<Task> {
        let job = UnitTasks::of(cib).ok()?.filter(|it| it.deadline.is_some())?;
        let task = job.open().find(|it| it.node == node && it.is_needed(cib));
        task.filter(|_| UnitTasks::may_write(cib, "resources")).cloned()
    }

    /// The CIB that records the task's result.
    pub fn report(cib: &Element, task: &Task) -> Element {
        let mut cib = cib.clone();
        if let Ok(Some(mut job)) = UnitTasks::of(&cib) {
            job.tasks.iter_mut().filter(|it| it.is_like(task)).for_each(|it| it.clone_from(task));
            job.store(&mut cib);
        }
        cib
    }
}

/// Carries out the job. Returns those of `tasks` that were needed, with their results.
pub fn follow(
    watch: &mut Watch,
    tasks: &[Task],
    waiting: &mut dyn FnMut(&str),
) -> Result<Vec<Task>> {
    let (mut tasks, mut has_asked) = (tasks.to_vec(), false);
    while let Some(job) = UnitTasks::of(&watch.snapshot.cib)?.filter(|_| !tasks.is_empty()) {
        for task in &mut tasks {
            task.result =
                job.tasks.iter().find(|it| it.is_like(task)).and_then(|it| it.result.clone());
        }
        // A node of release 0.4.0 performs its tasks only when it checks its readiness.
        if job.deadline.is_some() && !std::mem::replace(&mut has_asked, true) {
            admin::readiness::hurry(&watch.snapshot.cib);
        }
        watch.perform(job.next(&watch.snapshot), waiting)?;
        watch.update()?;
    }
    tasks.retain(|it| it.is_needed(&watch.snapshot.cib));
    Ok(tasks)
}
