//! What a node service keeps on its disk.

use serde::{Deserialize, Serialize};

use crate::job::{Rank, Record, Secret, SecretKind, Step, StepResult};
use crate::published::Ended;

/// A command that was suspended still finds the result of its job among these.
const ENDED_MAX: usize = 16;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Secrets {
    pub old: Secret,
    pub new: Secret,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct State {
    /// The current job, or the last one.
    pub record: Option<Record>,
    /// This node's verdict on the record's step.
    pub verdict: Option<StepResult>,
    /// `None` unless the node has received the job from its command, and still needs them.
    pub secrets: Option<Secrets>,
    pub is_cancelled: bool,
    pub ended: Vec<Ended>,
}

impl State {
    pub fn rank(&self) -> Rank {
        self.record.as_ref().map(Record::rank).unwrap_or_default()
    }

    /// The job that has not ended.
    pub fn current(&self) -> Option<&Record> {
        self.record.as_ref().filter(|it| it.step().is_some())
    }

    /// While a job adds or removes the witness, the `corosync.conf` that has it. Each engine may
    /// then use either file, so the witness's client follows this one.
    pub fn changing_witness(&self) -> Option<&[u8]> {
        let job = &self.current()?.job;
        let is_change = job.secret_kind == Some(SecretKind::WitnessCredentials)
            && !job.confs.iter().all(|it| witness::conf::is_configured(it));
        job.confs.iter().find(|it| is_change && witness::conf::is_configured(it)).map(Vec::as_slice)
    }

    /// False while other nodes may lack the files that a job installs.
    pub fn are_files_final(&self) -> bool {
        !matches!(self.current().and_then(Record::step), Some(Step::Install(_)))
    }

    pub(super) fn adopt(&mut self, record: Record) {
        let (old, new) = (self.rank(), record.rank());
        if (old.serial, old.id) != (new.serial, new.id) {
            (self.secrets, self.is_cancelled, self.verdict) = (None, false, None);
        }
        let old_step = self.record.as_ref().and_then(Record::step);
        if (old.position, old_step) != (new.position, record.step()) {
            self.verdict = None;
        }
        if let Some(result) = record.result() {
            let (id, title, notes) = (record.id, record.job.title.clone(), record.notes.clone());
            self.ended.retain(|it| it.id != id);
            self.ended.push(Ended { id, title, result: result.clone(), notes });
            self.ended.drain(..self.ended.len().saturating_sub(ENDED_MAX));
        }
        self.record = Some(record);
    }
}
