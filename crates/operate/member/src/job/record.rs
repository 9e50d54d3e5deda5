//! What the nodes store of a job, and the function that advances it.

use std::fmt;

use base::NodeId;
use serde::{Deserialize, Serialize};
use status::model::Time;

use super::step::{Absence, Condition, Files, HostStep, Step};
use crate::error::Error;
use crate::nodes::Node;

/// A random number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct JobId(pub u32);

impl fmt::Display for JobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08x}", self.0)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SecretKind {
    ClusterKey,
    WitnessCredentials,
}

/// The contents of a private file; empty if the file does not exist.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secret(pub Vec<u8>);

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

/// What the job does instead of its remaining steps, when a step fails or is cancelled.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Fallback {
    pub way: Way,
    pub steps: Vec<Step>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Way {
    /// The steps restore the state before the job.
    #[default]
    Undo,
    /// The nodes stay in a safe state, from which the same command continues.
    Stop,
    /// The job has done what cannot be undone, and so cannot be cancelled.
    Finish,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Job {
    pub title: String,
    /// The nodes that take part.
    pub nodes: Vec<Node>,
    /// The versions of `corosync.conf`, from the current one. Empty if the job changes no file.
    pub confs: Vec<Vec<u8>>,
    pub secret_kind: Option<SecretKind>,
    /// Only the command has it here. It reaches each node encrypted.
    #[serde(skip)]
    pub secret: Secret,
    pub steps: Vec<(Step, Fallback)>,
}

impl Job {
    /// What the host must do for one of the job's steps.
    pub(crate) fn for_host(&self, step: &HostStep) -> HostStep {
        let is_forced = |it: &(Step, _)| matches!(it.0, Step::Leave { is_confirmed_off: true, .. });
        match step {
            HostStep::Drain(node) if self.steps.iter().any(is_forced) => {
                HostStep::DrainByForce(node.clone())
            }
            other => other.clone(),
        }
    }
}

/// A node's final result of a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StepResult {
    /// The step has succeeded. The text, if any, is a line for the user.
    Done(Option<String>),
    Failed(String),
    Cancelled,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Phase {
    Running,
    /// The fallback of the step at this position runs.
    FallingBack {
        from: usize,
        why: String,
    },
    Ended(Result<(), Error>),
}

/// Orders all records of a cluster. A node replaces its record with any that ranks higher.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Rank {
    pub serial: u64,
    skipped: usize,
    pub position: usize,
    /// Two partitions can accept different jobs, but neither gets past its first step.
    pub id: JobId,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Record {
    pub id: JobId,
    /// One more than that of the previous job.
    pub serial: u64,
    pub user: String,
    /// The node of the command.
    pub origin: Node,
    pub since: Time,
    pub job: Job,
    /// How many steps have ended.
    position: usize,
    phase: Phase,
    /// The absent nodes without which an administrator has made the job continue.
    pub skipped: Vec<Node>,
    /// The nodes whose [`Step::Leave`] has succeeded.
    pub removed: Vec<Node>,
    /// What all nodes have written last.
    pub installed: Files,
    /// Lines for the user about the steps that have ended.
    pub notes: Vec<String>,
}

impl Record {
    pub fn new(
        id: JobId,
        serial: u64,
        user: String,
        origin: Node,
        since: Time,
        job: Job,
    ) -> Record {
        Record {
            id,
            serial,
            user,
            origin,
            since,
            job,
            position: 0,
            phase: Phase::Running,
            skipped: Vec::new(),
            removed: Vec::new(),
            installed: Files::default(),
            notes: Vec::new(),
        }
    }

    pub fn rank(&self) -> Rank {
        let Record { serial, position, id, .. } = *self;
        Rank { serial, skipped: self.skipped.len(), position, id }
    }

    /// `None` while the job runs.
    pub fn result(&self) -> Option<&Result<(), Error>> {
        if let Phase::Ended(result) = &self.phase { Some(result) } else { None }
    }

    pub fn step(&self) -> Option<&Step> {
        match self.phase {
            Phase::Running => self.job.steps.get(self.position).map(|(step, _)| step),
            Phase::FallingBack { from, .. } => {
                self.fallback(from)?.steps.get(self.position.checked_sub(from + 1)?)
            }
            Phase::Ended(_) => None,
        }
    }

    fn fallback(&self, position: usize) -> Option<&Fallback> {
        self.job.steps.get(position).map(|(_, fallback)| fallback)
    }

    pub fn describe_step(&self) -> Option<String> {
        let (step, count) = (self.step()?, self.job.steps.len());
        Some(match self.phase {
            Phase::Running => format!("step {} of {count}: {step}", self.position + 1),
            _ => format!("undoing: {step}"),
        })
    }

    /// The nodes whose verdicts count.
    pub fn participants(&self) -> impl Iterator<Item = &Node> {
        self.job.nodes.iter().filter(|it| !self.skipped.contains(it))
    }

    /// The node that performs the current step, if one does that for all.
    pub fn performer(&self) -> Option<NodeId> {
        let wanted = self.step().and_then(Step::restarts).unwrap_or(&self.origin);
        self.participants().min_by_key(|it| it.id != wanted.id).map(|it| it.id)
    }

    /// Whether a failure of the current step leaves the nodes in agreement.
    pub fn can_fall_back(&self) -> bool {
        self.phase == Phase::Running
            && self.fallback(self.position).is_some_and(|it| it.way != Way::Finish)
    }

    /// A node that has begun to stop does not turn back.
    pub fn can_cancel(&self) -> bool {
        let stops_node = |it: &Step| it.restarts().is_some() || matches!(it, Step::Leave { .. });
        self.can_fall_back() && !self.step().is_some_and(stops_node)
    }

    /// The record after the current step. `None` until all participants have a verdict.
    pub fn next<'a>(
        &self,
        verdict_of: impl Fn(NodeId) -> Option<&'a StepResult>,
    ) -> Option<Record> {
        let step = self.step()?;
        let verdicts = self.participants().map(|node| Some((node, verdict_of(node.id)?)));
        let verdicts = verdicts.collect::<Option<Vec<_>>>()?;
        let mut failures = verdicts.iter().filter_map(|(node, verdict)| match verdict {
            StepResult::Done(_) => None,
            StepResult::Cancelled => Some("the job was cancelled".to_owned()),
            StepResult::Failed(why) if step.is_for_one_node() => Some(why.clone()),
            StepResult::Failed(why) => Some(format!("{}: {why}", node.name)),
        });
        let notes = verdicts.iter().filter_map(|(_, verdict)| match verdict {
            StepResult::Done(note) => note.clone(),
            _ => None,
        });
        Some(self.after(failures.next().map_or_else(|| Ok(notes.collect()), Err)))
    }

    /// The record after the current step has ended with these notes, or has failed.
    pub(crate) fn after(&self, result: Result<Vec<String>, String>) -> Record {
        let mut next = Record { position: self.position + 1, ..self.clone() };
        match (result.map_err(|why| why.trim_end_matches('.').to_owned()), &self.phase) {
            (Ok(notes), _) => {
                next.notes.extend(notes.into_iter().chain(self.step().and_then(note_after)));
                match self.step() {
                    Some(Step::Install(files)) => next.installed = *files,
                    Some(Step::Leave { node, .. }) => next.removed.push(node.clone()),
                    _ => {}
                }
            }
            (Err(second), Phase::FallingBack { why, .. }) => {
                let text = format!("{why}. The change could not be taken back: {second}");
                next.phase = Phase::Ended(Err(Error::PartlyDone(text)));
            }
            (Err(why), _) => next.phase = Phase::FallingBack { from: self.position, why },
        }
        if next.step().is_none() {
            next.phase = Phase::Ended(next.conclusion());
        }
        next
    }

    fn conclusion(&self) -> Result<(), Error> {
        let (fallback, why) = match &self.phase {
            Phase::Running => return Ok(()),
            Phase::Ended(result) => return result.clone(),
            Phase::FallingBack { from, why } => (self.fallback(*from), why),
        };
        let mut steps = fallback.iter().flat_map(|it| &it.steps);
        Err(match fallback.map_or(Way::Finish, |it| it.way) {
            Way::Undo if steps.any(|it| matches!(it, Step::Install(_))) => {
                Error::Refused(format!("{why}. The change was taken back"))
            }
            Way::Undo => Error::Refused(why.clone()),
            Way::Stop => Error::PartlyDone(format!(
                "{why}. The change is not complete; repeat the command to finish it"
            )),
            Way::Finish => Error::PartlyDone(format!("{why}. The change is not complete")),
        })
    }
}

fn note_after(step: &Step) -> Option<String> {
    Some(match step {
        Step::Host(HostStep::TakeTurn(node, Absence::Restart)) => {
            format!("{}: moving its resources away, and restarting the cluster services", node.name)
        }
        Step::Host(HostStep::Restart(node, Some(_))) => format!("{}: online, with sbd", node.name),
        Step::Host(HostStep::Restart(node, None)) => format!("{}: online, without sbd", node.name),
        Step::Await(Condition::Header(it)) if it.is_new => format!(
            "{}: all nodes see its header, with a watchdog timeout of {} s and a msgwait of {} s",
            it.disk, it.timeouts.watchdog_s, it.timeouts.msgwait_s
        ),
        _ => return None,
    })
}
