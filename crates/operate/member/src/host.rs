//! What the node service needs from its host, apart from the engine and its files.

use crate::error::Error;
use crate::job::{Attempt, HostStep, JobId};
use crate::question::{Answer, Question};
use crate::sbd;

/// Several threads call it, so a slow disk or a stopping resource delays no other request.
pub trait Host: Sync {
    fn answer(&self, question: &Question) -> Answer;

    /// Tries a step once. A step can be repeated after it has succeeded, and after a power cut.
    fn attempt(&self, job: JobId, step: &HostStep) -> Attempt;

    /// Performs only the checks of a step, and changes nothing.
    fn rehearse(&self, step: &HostStep) -> Attempt;

    /// Checks that the engine would start with this `corosync.conf` and this key.
    fn check(&self, conf: &[u8], key: &[u8]) -> Result<(), Error>;

    /// Passes the current files to the witness's client. Unless `is_on_all_nodes`, it must not move
    /// to another witness. `changing` is the `corosync.conf` with the witness, while a job adds
    /// or removes it.
    fn follow_files(&self, is_on_all_nodes: bool, changing: Option<&[u8]>);

    /// Deletes the cluster's files and stops the engine, after [`HostStep::StopServices`].
    fn erase(&self) -> Result<(), Error>;

    /// For a command of an earlier release: begins the restart of this node.
    fn begin_restart(&self, settings: Option<&sbd::Settings>) -> Result<(), Error>;

    /// For a node that leaves a cluster with earlier releases: removes it, in another process.
    fn remove_node(&self, name: &str);
}
