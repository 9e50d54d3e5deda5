//! What the status, the page and `quorate jobs` show of any job.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::model::Time;

/// Work with several steps that the cluster finishes or undoes by itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct JobSummary {
    /// The argument of `quorate jobs cancel`.
    pub id: String,
    /// What the job does, such as "replace the cluster key".
    pub title: String,
    /// The user and the node that started it, such as "root on m1".
    pub owner: String,
    pub since: Time,
    /// The current step, such as "step 2 of 7: write the files".
    pub step: String,
    /// Why the step has not ended, such as "m3 is not running".
    pub delay: Option<String>,
    /// An administrator must act before the job can continue.
    pub stuck: bool,
}

impl JobSummary {
    /// The step, and why it has not ended.
    pub fn progress(&self) -> String {
        match &self.delay {
            Some(delay) => format!("{} ({})", self.step, delay.trim_end_matches('.')),
            None => self.step.clone(),
        }
    }
}
