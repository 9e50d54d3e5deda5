//! [`ClusterState`], the read-only result of unpacking a CIB.

use std::ops::Deref;

use crate::cluster::Evaluated;
use crate::{Cluster, Scheduler};

/// A cluster as its CIB describes it, returned by [`status`](crate::status).
///
/// It dereferences to [`Cluster`] for reading only, so nothing can change it after unpacking.
/// Planning works on its own copy and returns a [`Plan`](crate::Plan).
#[derive(Default)]
pub struct ClusterState {
    /// The cluster, and the work that its history left for planning, such as recovery actions.
    unpacked: Box<Scheduler>,
    /// The rule results right after unpacking. Later queries add to those in `unpacked`, and a plan
    /// must not depend on which queries preceded it.
    evaluated: Evaluated,
}

impl ClusterState {
    pub(crate) fn new(unpacked: Scheduler) -> ClusterState {
        let evaluated = unpacked.cluster.evaluated.clone();
        ClusterState { unpacked: Box::new(unpacked), evaluated }
    }

    /// The working data with which planning begins.
    pub(crate) fn working_copy(&self) -> Scheduler {
        let mut copy = Scheduler::clone(&self.unpacked);
        copy.cluster.evaluated = self.evaluated.clone();
        copy
    }
}

impl Deref for ClusterState {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.unpacked.cluster
    }
}
