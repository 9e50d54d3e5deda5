//! A job: a change of all nodes, as a list of steps. No I/O.
//!
//! Each node stores the job's [`Record`], performs its part of the current step, stores its
//! [`StepResult`] and then reports it. [`Record::next`] needs the verdicts of all nodes, and a node
//! never changes a verdict. So all nodes take the same path without a leader, and no two are more
//! than one step apart. The [`recipes`] order the steps so that such nodes can form a ring.

pub mod recipes;
mod record;
mod step;

pub use record::{Fallback, Job, JobId, Rank, Record, Secret, SecretKind, StepResult, Way};
pub use step::{Absence, Attempt, Condition, Files, HostStep, Step};

/// A line for the user who follows a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress<'a> {
    /// About a step that has ended.
    Note(&'a str),
    Waiting(&'a str),
}
