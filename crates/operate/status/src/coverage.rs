//! Answers "what would fence this node now?" for every node.
//!
//! The problem list, `quorate doctor`, `add-fence` and the review of changes all use [`coverage`].
//! It follows the fencer's rules ([`cib::fencing`]), but calls no agent: it uses the nodes' last
//! checks of a device, and does not know which nodes a device finds by itself.

use std::collections::BTreeSet;

use cib::fencing::sbd_flaw::Flaw;
use cib::fencing::watchdog::{Sbd, TimeoutError};
use cib::fencing::{Delays, Topology, levels_of};
use scheduler::ids::NodeIx;
use scheduler::model::NodeKind;

use crate::View;
use crate::problems::Votes;

mod devices;
mod risks;
#[cfg(test)]
mod tests;
mod text;
mod watchdog;

use devices::Devices;
pub use devices::SBD_AGENTS;
pub(crate) use devices::bad_health;
use watchdog::Watchdog;

/// Whether a node can be fenced. A better answer sorts later.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fenceability {
    /// The configuration has no means to fence it.
    #[default]
    No,
    /// The means that it has are failing, or the nodes that may use them are offline.
    NotNow,
    /// That depends on something that shows only when the node is fenced.
    Unknown,
    Yes,
}

impl Fenceability {
    /// Whether fencing the node may succeed now.
    pub fn is_possible(self) -> bool {
        self >= Fenceability::Unknown
    }
}

/// Why a device, or the watchdog, does not count for a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    /// A level names a device that is not configured.
    Missing,
    NotListed,
    InvalidHostCheck,
    Stopped,
    /// The constraints allow it on no other node.
    Banned,
    /// Only their health keeps the other nodes from using it.
    UsersUnhealthy,
    /// It revokes a disk reservation that no node ever makes.
    NoUnfencing,
    /// It only waits for the kernel's crash dump, which a power cut or a hang does not begin.
    OnlyAfterCrash,
    NoSbd,
    /// [`Risk::FlawedSbd`] has the cause.
    FlawedSbd,
    NoWatchdogTimeout,
    /// The other nodes would not wait until the watchdog has reset the node.
    WaitTooShort,
    /// The node has levels, and none names this device.
    InNoLevel,
    UsersOffline,
    /// According to the nodes' [readiness](crate::readiness).
    Unreachable,
    Failed,
}

/// What a device, or the watchdog, would do for one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Means {
    /// The device's id, or `watchdog`.
    pub id: String,
    pub effect: Result<Effect, Obstacle>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    Device {
        /// False if the agent decides at run time which nodes it can fence.
        lists_node: bool,
        /// Includes the agent's own parameter `delay`.
        delays: Delays,
        /// It revokes access to storage, and restores it when the node joins.
        unfences: bool,
    },
    Watchdog {
        /// False if the node has not published whether sbd runs there, or could not check it.
        sbd_runs: bool,
    },
}

impl Means {
    pub fn verdict(&self) -> Fenceability {
        match self.effect {
            Ok(Effect::Device { lists_node: true, .. } | Effect::Watchdog { sbd_runs: true }) => {
                Fenceability::Yes
            }
            Ok(_) => Fenceability::Unknown,
            Err(Obstacle::UsersOffline | Obstacle::Unreachable | Obstacle::Failed) => {
                Fenceability::NotNow
            }
            Err(_) => Fenceability::No,
        }
    }
}

/// One attempt to fence a node. All of its means must succeed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attempt {
    /// `None` if the node has no levels.
    pub level: Option<u32>,
    pub means: Vec<Means>,
}

impl Attempt {
    pub fn verdict(&self) -> Fenceability {
        self.means.iter().map(Means::verdict).min().unwrap_or_default()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeCoverage {
    pub node: String,
    /// The attempts in order, including those that cannot succeed.
    pub attempts: Vec<Attempt>,
}

impl NodeCoverage {
    pub fn verdict(&self) -> Fenceability {
        self.attempts.iter().map(Attempt::verdict).max().unwrap_or_default()
    }

    /// The attempts that may succeed now.
    pub fn possible(&self) -> impl Iterator<Item = &Attempt> {
        self.attempts.iter().filter(|attempt| attempt.verdict().is_possible())
    }

    /// Whether only its watchdog may fence the node now.
    pub fn relies_on_watchdog(&self) -> bool {
        self.verdict().is_possible() && self.devices().is_empty()
    }

    /// The ids of the devices that may fence the node now.
    pub fn devices(&self) -> BTreeSet<&str> {
        let means = self.possible().flat_map(|attempt| &attempt.means);
        let devices = means.filter(|means| matches!(means.effect, Ok(Effect::Device { .. })));
        devices.map(|means| means.id.as_str()).collect()
    }
}

/// A way in which the configured fencing is unsafe.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Risk {
    /// Pacemaker exits on this node, because its sbd cannot meet `stonith-watchdog-timeout`.
    DaemonsStop { node: String, error: TimeoutError },
    /// The node's sbd runs, but might not reset it.
    FlawedSbd { node: String, flaw: Flaw },
    /// Only a watchdog fences a node, and the cluster has two votes. `votes_known` is false if this
    /// is inferred from the number of nodes.
    WatchdogWithTwoVotes { votes_known: bool },
    /// Only a watchdog fences a node, and `no-quorum-policy=ignore` keeps sbd from using it.
    WatchdogIgnoresQuorum,
    /// Two nodes that lose contact fence each other at the same time. A delay of `device` for
    /// `node` would let that node survive.
    Race { device: String, node: String, votes_known: bool },
    /// The device controls one host, but accepts several nodes as its target.
    WrongHost { device: String },
    /// The fencer may prefer a device that has [`Obstacle::NoUnfencing`] to one that works.
    NoUnfencing { device: String },
}

/// What is known besides the CIB.
#[derive(Clone, Debug, Default)]
pub struct Known {
    pub votes: Option<Votes>,
    /// A node and its sbd. This applies if the node has not published that state.
    pub sbd: Option<(String, Sbd)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// `stonith-enabled`. If it is false, the other fields say what would apply.
    pub is_enabled: bool,
    /// Cluster nodes and remote nodes. A guest is fenced by stopping its resource.
    pub nodes: Vec<NodeCoverage>,
    /// The devices that some node may use, whichever nodes they fence.
    pub usable_devices: BTreeSet<String>,
    pub risks: Vec<Risk>,
}

impl Coverage {
    pub fn node(&self, name: &str) -> Option<&NodeCoverage> {
        self.nodes.iter().find(|known| known.node == name)
    }
}

/// Works out what would fence each node.
pub fn coverage(view: &View, known: &Known) -> Coverage {
    let sched = &view.sched;
    let input = View::input(&view.cib, view.now, view.live.is_some());
    let (devices, watchdog) = (Devices::of(view, input), Watchdog::of(view, input, known));
    let topology = view.cib.child("configuration").map(Topology::read).unwrap_or_default();
    let of_node = |node: NodeIx| {
        let name = sched.nodes[node].name.to_string();
        let users = Users::of(view, node);
        let mut means = devices.means(node, &users, watchdog.published(node));
        means.extend(watchdog.means(node, &users));
        let levels = levels_of(topology.levels.iter(), &name, &topology.node_attributes);
        NodeCoverage { node: name, attempts: attempts(means, levels.into_iter().collect()) }
    };
    let is_target = |node: &NodeIx| is_member(view, *node) || sched.is_remote_node(*node);
    let nodes: Vec<NodeCoverage> =
        sched.node_order.iter().copied().filter(is_target).map(of_node).collect();
    let mut risks = watchdog.failures();
    if sched.options.fencing {
        risks.extend(watchdog.flaws());
        risks.extend(devices.false_successes(&nodes));
        risks.extend(risks::of_partitions(view, &nodes, known.votes));
    }
    Coverage { is_enabled: sched.options.fencing, nodes, usable_devices: devices.usable(), risks }
}

fn is_member(view: &View, node: NodeIx) -> bool {
    view.sched.nodes[node].kind == NodeKind::Cluster
}

/// The nodes that would run a fence agent for a target.
struct Users {
    /// The other cluster nodes; the target itself if there is none.
    all: Vec<NodeIx>,
    /// Those that are online; all of them if none is, because then no node is waiting to fence.
    present: Vec<NodeIx>,
}

impl Users {
    fn of(view: &View, target: NodeIx) -> Users {
        let nodes = view.sched.node_order.iter().copied();
        let mut all: Vec<NodeIx> =
            nodes.filter(|at| *at != target && is_member(view, *at)).collect();
        if all.is_empty() {
            all.push(target);
        }
        let online: Vec<NodeIx> =
            all.iter().copied().filter(|at| view.sched.nodes[*at].online).collect();
        Users { present: if online.is_empty() { all.clone() } else { online }, all }
    }
}

/// Without levels, any one device suffices. With levels, only the devices that they name are used.
fn attempts(means: Vec<Means>, levels: Vec<(u32, Vec<String>)>) -> Vec<Attempt> {
    let alone = |means| Attempt { level: None, means: vec![means] };
    let relevant = means.iter().filter(|it| it.effect != Err(Obstacle::NotListed)).cloned();
    if levels.is_empty() {
        return relevant.map(alone).collect();
    }
    let named = |id: &String| {
        let missing = || Means { id: id.clone(), effect: Err(Obstacle::Missing) };
        means.iter().find(|means| means.id == *id).cloned().unwrap_or_else(missing)
    };
    let unused = relevant
        .filter(|it| it.effect.is_ok() && !levels.iter().any(|(_, ids)| ids.contains(&it.id)))
        .map(|it| alone(Means { effect: Err(Obstacle::InNoLevel), ..it }));
    let level = |(index, ids): &(u32, Vec<String>)| Attempt {
        level: Some(*index),
        means: ids.iter().map(named).collect(),
    };
    levels.iter().map(level).chain(unused).collect()
}
