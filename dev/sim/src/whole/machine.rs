//! The power, the units and the processes of a node, apart from its engine and Pacemaker's daemons.

use std::collections::VecDeque;

use base::Time;
use cib::fencing::watchdog::{self, SbdTimeout};
use corosync::engine::ConnId;
use plans::jobs::ages::Ages;
use witness::client::Memory;
use witness::conf::Device;
use witness::voter::DesiredState;

use super::locks::Locks;
use super::mix::Votes;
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

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Units {
    Enabled,
    /// A job stops Pacemaker.
    Stopping,
    /// Neither the engine nor Pacemaker starts.
    Disabled,
}

/// What a node's files say. Only jobs change it.
#[derive(Clone)]
pub(super) struct Setup {
    pub units: Units,
    /// The number of nodes, and how they count.
    pub votes: (usize, Votes),
    /// Whether a job adds or removes the witness.
    pub has_mixed_votes: bool,
    pub device: Option<Device>,
    pub desired: DesiredState<Vec<u8>>,
    /// False while other nodes may lack the files that a job installs.
    pub are_files_final: bool,
    /// `None` without sbd.
    pub watchdog_s: Option<u32>,
}

impl Setup {
    pub fn sbd(&self) -> watchdog::Sbd {
        let runs = |it| watchdog::Sbd::Runs(SbdTimeout::Ms(i64::from(it) * 1000));
        self.watchdog_s.map_or(watchdog::Sbd::Absent, runs)
    }
}

/// The events of the engine for a process that a driver runs.
pub(super) struct Inbox {
    pub conn: ConnId,
    pub events: VecDeque<Vec<u8>>,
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
    pub member: Option<Inbox>,
    pub sbd: Option<Sbd>,
    pub keys: Keys,
    /// What the worker has stored for the commands.
    pub ages: Ages,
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
            member: None,
            sbd: None,
            keys: Keys::default(),
            ages: Ages::default(),
        }
    }

    pub fn is_on(&self) -> bool {
        matches!(self.power, Power::On)
    }

    pub fn is_awake(&self) -> bool {
        self.is_on() && !self.condition.is_paused
    }
}
