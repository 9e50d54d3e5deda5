//! What the node service shows of its jobs. It is a file, because a job can restart the engine.

use std::io::ErrorKind;

use base::paths::NODE_JOB_SUMMARY;
use serde::{Deserialize, Serialize};
use status::jobs::JobSummary;

use crate::error::Error;
use crate::job::{JobId, Rank, Step};
use crate::nodes::Node;

/// It has no secrets. `quorate status` reads only `current`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Published {
    pub current: Option<JobSummary>,
    pub rank: Rank,
    pub step: Option<Step>,
    /// The nodes that the current job needs, and does not reach.
    pub absent: Vec<Node>,
    pub notes: Vec<String>,
    /// The most recent one is last.
    pub ended: Vec<Ended>,
    /// The service's process.
    pub pid: u32,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Ended {
    pub id: JobId,
    pub title: String,
    pub result: Result<(), Error>,
    pub notes: Vec<String>,
}

impl Published {
    /// Empty if the service has not run since the last boot.
    pub fn read() -> Result<Published, Error> {
        let read = match std::fs::read(NODE_JOB_SUMMARY.path()) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Published::default()),
            read => read.and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)),
        };
        read.map_err(|error| {
            Error::Unknown(format!(
                "cannot read {NODE_JOB_SUMMARY}: {error}; run `systemctl restart quorate-member`"
            ))
        })
    }

    pub(crate) fn has_service(&self) -> bool {
        std::path::Path::new("/proc").join(self.pid.to_string()).exists()
    }
}
