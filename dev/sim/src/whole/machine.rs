//! The power, the units and the processes of a node, apart from its engine and Pacemaker's daemons.

use base::Time;
use witness::client::Memory;

use super::locks::Locks;
use super::pacemakerd::Pacemakerd;
use super::sbd::Sbd;
use super::voter::Voter;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Power {
    On,
    /// It boots at this time, unless a fault keeps it off.
    Off {
        until: Time,
    },
}

/// What the faults that last do to a node.
#[derive(Clone, Copy, Default)]
pub(super) struct Condition {
    pub is_unplugged: bool,
    pub is_paused: bool,
    /// An administrator has stopped Pacemaker.
    pub is_stopped: bool,
    pub lacks_voter: bool,
}

/// What the controller and the witness's client leave in cmap.
#[derive(Default)]
pub(super) struct Keys {
    pub silent_dc: Option<String>,
    pub silent_nodes: Vec<String>,
    pub witness_memory: Memory,
}

pub(super) struct Machine {
    pub power: Power,
    pub condition: Condition,
    /// The earliest start of the engine, and of sbd and Pacemaker.
    pub engine_at: Time,
    pub pacemaker_at: Time,
    pub pacemakerd: Option<Pacemakerd>,
    pub has_stopped_cleanly: bool,
    pub voter: Option<Voter>,
    pub locks: Option<Locks>,
    pub sbd: Option<Sbd>,
    pub keys: Keys,
}

impl Machine {
    pub fn off(until: Time, condition: Condition) -> Machine {
        Machine {
            power: Power::Off { until },
            condition,
            engine_at: Time::ZERO,
            pacemaker_at: Time::ZERO,
            pacemakerd: None,
            has_stopped_cleanly: false,
            voter: None,
            locks: None,
            sbd: None,
            keys: Keys::default(),
        }
    }

    pub fn is_on(&self) -> bool {
        matches!(self.power, Power::On)
    }

    pub fn is_awake(&self) -> bool {
        self.is_on() && !self.condition.is_paused
    }
}
