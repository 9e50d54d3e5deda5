//! The input for the problem list that the CIB does not contain, such as votes and link states.

use crate::jobs::JobSummary;
use crate::{FenceEvent, View};

/// What the daemons of one node report. The default means that nothing is known, as for a CIB read
/// from a file.
#[derive(Clone, Debug, Default)]
pub struct Observed {
    /// The name of the local node.
    pub node: Option<String>,
    /// `None` if votequorum does not respond.
    pub votes: Option<Votes>,
    /// The engine runs without `quorum.provider`.
    pub lacks_quorum_provider: bool,
    /// The quorum device, if one is configured.
    pub witness: Option<Witness>,
    /// The links from this node to each other node.
    pub links: Vec<Link>,
    /// The daemons of this node that do not respond, by process name, such as `pacemaker-fenced`.
    pub daemons_down: Vec<String>,
    /// The daemons of this node whose executable an update has replaced. Only root can see that.
    pub daemons_outdated: Vec<String>,
    /// The fencing history, in any order. If it is empty, that of [`View::live`](crate::View::live)
    /// is used.
    pub fencing: Vec<FenceEvent>,
    /// The node failures that the cluster would not survive, if they were simulated.
    pub not_survived: Vec<NotSurvived>,
    /// The nodes that an incident took away, latest first.
    pub lost: Vec<LostNode>,
    /// The services that have not run since an incident.
    pub outages: Vec<Outage>,
    /// The resources that ran on several nodes, and were not cleaned up since.
    pub ran_twice: Vec<crate::incident::RanTwice>,
    /// The nodes and links that the engine has found to be sick.
    pub sick: Vec<health::Verdict<String>>,
    /// The engine's evidence of why nodes stay out.
    pub obstacles: Vec<health::obstacle::Obstacle<String>>,
    /// Why the engine has exited, unless it was stopped.
    pub engine_exit: Option<String>,
    pub connect_error: Option<super::evidence::ConnectError>,
    /// The DC, while it does not answer this node's controller.
    pub silent_dc: Option<String>,
    /// The nodes from whose controllers the local one receives no heartbeats.
    pub silent_nodes: Vec<String>,
    /// The configured nodes that are not in the ring.
    pub absent: Vec<String>,
    /// Whether this node uses the engine without Pacemaker.
    pub is_engine_only: bool,
    /// The current job of the node service.
    pub node_job: Option<JobSummary>,
}

impl Observed {
    pub(super) fn fencing_history<'a>(&'a self, view: &'a View) -> &'a [FenceEvent] {
        match view.live.as_ref().map(|live| &live.fencing) {
            Some(Ok(history)) if self.fencing.is_empty() => history,
            _ => &self.fencing,
        }
    }

    /// The job of the node service, and those in the CIB.
    pub fn jobs(&self, view: Option<&View>) -> Vec<JobSummary> {
        let stored =
            view.map(|it| crate::jobs::summaries(&it.cib, crate::model::Time::from_s(it.now)));
        self.node_job.iter().cloned().chain(stored.into_iter().flatten()).collect()
    }
}

/// A quorum device: our witness, or corosync-qnetd.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Witness {
    pub host: String,
    pub votes: u32,
    /// Whether this node has its vote, so that [`Votes::total`] includes it.
    pub is_counted: bool,
    /// The members that do not have its vote.
    pub without_vote: Vec<String>,
    /// Why this node cannot use it, if that is known.
    pub trouble: Option<String>,
    /// Whether it remembers who has the vote, so that the members of a ring share it.
    pub has_leases: bool,
}

impl Witness {
    /// Whether the next ring may get no vote. The current one can keep its vote without the witness.
    pub fn is_lost(&self) -> bool {
        !self.without_vote.is_empty() || self.trouble.is_some()
    }
}

/// A node that was lost or fenced, and has not returned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostNode {
    pub node: String,
    /// Its last sign of life.
    pub since: crate::model::Time,
    pub is_fenced: bool,
    /// False if it was a member until it was fenced.
    pub was_lost: bool,
    /// The failed attempts to fence it that the journal has in the same incident.
    pub failed_fencings: usize,
}

/// The time since a service has failed. Failed attempts to start it do not end an outage, nor does a
/// start after which it soon fails again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    pub resource: String,
    pub since: crate::model::Time,
    /// The latest event of its incident, on the same clock as `since`.
    pub last_event: crate::model::Time,
}

/// The state of votequorum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Votes {
    pub quorate: bool,
    /// The votes in this partition.
    pub total: u32,
    pub expected: u32,
    pub highest_expected: u32,
    /// The votes that quorum requires.
    pub needed: u32,
}

/// One link from this node to another node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Link {
    /// The name of the other node.
    pub peer: String,
    pub number: u8,
    pub up: bool,
}

/// A node failure from which the cluster would not fully recover, according to the
/// forecast.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NotSurvived {
    pub node: String,
    /// The resources that stay down if the node fails. Empty if the recovery never ends instead.
    pub resources: Vec<String>,
}
