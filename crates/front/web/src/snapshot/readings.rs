//! What the daemons of this node report.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use events::EventId;
use pacemaker_client::retry_delay::Notice;
use status::problems::{NotSurvived, Observed};
use xml::Element;

use crate::model::Time;

/// Where the CIB comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Source {
    /// The running CIB manager.
    Cluster,
    /// The last copy received before the CIB manager stopped or a daemon hung.
    LastKnown,
    /// `cib.xml`, which has no status section. The cluster has not run since this process started.
    #[default]
    Disk,
}

#[derive(Clone, Debug, Default)]
pub struct Readings {
    /// The name of this node.
    pub node: String,
    /// `None` if this node has never had a configuration.
    pub cib: Option<Arc<Element>>,
    pub source: Source,
    /// When `cib` was last known to be current.
    pub as_of: Time,
    /// Votes, links, the daemons that are down, and the fencing history.
    pub observed: Observed,
    /// `None` while Corosync is down.
    pub engine: Option<Engine>,
    /// Each daemon of this node by process name, and whether it accepts connections.
    pub daemons: Vec<(&'static str, bool)>,
    /// Set while the DC delays the retries of an action.
    pub retry_notice: Option<Notice>,
    /// The exit reason of that action, if it is a notification.
    pub retry_reason: Option<String>,
    /// `None` until the first simulation has ended, and without quorum.
    pub survival: Option<Arc<Survival>>,
    /// The parameters that the configured agents mark as private.
    pub private_parameters: BTreeSet<String>,
    /// The last event before these readings.
    pub cursor: EventId,
}

impl Readings {
    /// The readings of a running cluster of which only the CIB is known.
    pub fn of_cib(cib: Element, node: &str) -> Readings {
        Readings {
            node: node.to_owned(),
            cib: Some(Arc::new(cib)),
            source: Source::Cluster,
            as_of: Time::now(),
            observed: Observed { node: Some(node.to_owned()), ..Observed::default() },
            ..Readings::default()
        }
    }

    /// Whether the cluster runs on this node, with or without quorum.
    pub fn is_running(&self) -> bool {
        self.source == Source::Cluster
    }
}

/// What Corosync reports besides votes and link states.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Engine {
    pub node_id: u32,
    /// The current ring, as `REPRESENTATIVE.SEQUENCE` in hexadecimal.
    pub ring_id: Option<String>,
    /// The members of this partition.
    pub members: Vec<Member>,
    /// This node's address on each link.
    pub own_addresses: BTreeMap<u8, String>,
    /// The other nodes' addresses, by node name and link number.
    pub addresses: BTreeMap<(String, u8), String>,
    pub token_timeout_ms: Option<u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    pub id: u32,
    pub name: String,
    pub votes: u32,
}

/// The result of simulating the failure of each online node, when the cluster was last at rest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Survival {
    /// The nodes whose failure was simulated, and whether the cluster survives it.
    pub survived: BTreeMap<String, bool>,
    /// What happens after the failures that it does not survive.
    pub not_survived: Vec<NotSurvived>,
}
