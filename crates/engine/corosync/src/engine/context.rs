//! The engine's outputs, and the context through which services produce them.

use std::collections::VecDeque;

use base::log::Priority;
use base::{NodeId, Time};

use super::{ConnId, ServiceId};
use crate::cmap::Map;
use crate::wire::{CsError, Message};

/// The Totem group of the services' messages, named as upstream. Totem groups are not CPG groups.
pub const GROUP_SERVICES: &[u8] = b"a";
/// The Totem group of the synchronisation messages.
pub const GROUP_SYNC: &[u8] = b"sync";

/// The Totem group of the quorum provider `corosync_ykd`.
pub const GROUP_YKD: &[u8] = b"ykd";

/// A step of changing the transport's encryption key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CryptoPhase {
    /// Send with the new key.
    Activate,
    /// Forget the old key.
    CleanUp,
}

/// An action for the shell, which is the code that drives the engine and does its I/O.
#[derive(Debug, Clone, PartialEq)]
pub enum Output {
    /// Send to all nodes, in total order.
    Send {
        group: &'static [u8],
        payload: Vec<u8>,
    },
    /// Answer a request.
    Respond {
        conn: ConnId,
        bytes: Vec<u8>,
    },
    /// Send an event to a client.
    Notify {
        conn: ConnId,
        bytes: Vec<u8>,
    },
    /// All services agree on the new membership: the ring may carry application messages again,
    /// clients may connect.
    SyncComplete,
    /// A service was loaded: open its socket, if it has one.
    Loaded {
        service: ServiceId,
    },
    Log {
        priority: Priority,
        subsys: &'static str,
        text: String,
    },
    /// Read the configuration files again and respond with `Input::Reload`.
    ReadConfig,
    /// Tracked statistics are due to be polled: respond with `Input::Stats`.
    ReadStats,
    /// Measure memory use and load, and respond with `Input::Sample`.
    ReadLoad,
    /// Perform the next step of changing the encryption key.
    Crypto(CryptoPhase),
    /// The keys of `logging.` changed.
    LogConfigChanged,
    /// The keys of `totem.` changed.
    TotemConfigChanged,
    /// Close and open the log files, then respond with `Input::LogsReopened`.
    ReopenLogs {
        conn: ConnId,
    },
    /// Enter Totem's gather state to form a new ring (a debugging aid).
    ForceGather,
    /// Write the flight recorder to disk.
    DumpBlackbox,
    /// Write the services' state to the log.
    DumpState,
    Watchdog(Watchdog),
    /// Precedes an exit that no administrator of this node has requested.
    ExitReason(String),
    /// Leave the ring cleanly and exit.
    Shutdown,
    /// Exit immediately, without leaving the ring.
    Exit {
        status: i32,
    },
}

/// A command from the watchdog service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Watchdog {
    /// Open the device and feed it from now on.
    Open {
        device: String,
        /// In seconds.
        timeout: u32,
    },
    /// Change the timeout if the device is open.
    SetTimeout {
        /// In seconds.
        timeout: u32,
    },
    /// Stop feeding the device, so that it reboots the host.
    StopFeeding,
    /// Restart the machine at once.
    Reboot,
    PowerOff,
}

/// Counters of cluster messages, indexed by service and then by function (message type).
#[derive(Debug, Default)]
pub struct Counters {
    /// Multicast by this node.
    pub tx: [[u64; 8]; 8],
    /// Delivered.
    pub rx: [[u64; 8]; 8],
}

/// The engine's parts that every service may use.
pub struct Ctx<'a> {
    pub now: Time,
    pub me: NodeId,
    pub map: &'a mut Map,
    pub out: &'a mut VecDeque<Output>,
    pub counters: &'a mut Counters,
}

impl Ctx<'_> {
    /// Multicasts a service's message. `function`, the message type, only selects the counter; the
    /// payload's header must already contain it.
    pub fn mcast(&mut self, service: ServiceId, function: u16, payload: Vec<u8>) {
        if let Some(count) = self.counters.tx[service as usize].get_mut(usize::from(function)) {
            *count += 1;
        }
        self.out.push_back(Output::Send { group: GROUP_SERVICES, payload });
    }

    pub fn reply(&mut self, conn: ConnId, message: Message) {
        self.out.push_back(Output::Respond { conn, bytes: message.into_bytes() });
    }

    /// Answers a request with nothing but a header.
    pub fn reply_status(&mut self, conn: ConnId, id: i32, error: CsError) {
        self.reply(conn, Message::response(id, crate::wire::RESPONSE_HEADER, error));
    }

    pub fn event(&mut self, conn: ConnId, message: Message) {
        self.out.push_back(Output::Notify { conn, bytes: message.into_bytes() });
    }

    /// Logs a line. Debug text is only formatted if that priority is enabled.
    pub fn log(&mut self, priority: Priority, subsys: &'static str, text: impl FnOnce() -> String) {
        if priority <= Priority::Info || base::log::enabled(priority, subsys) {
            self.out.push_back(Output::Log { priority, subsys, text: text() });
        }
    }

    pub fn notice(&mut self, subsys: &'static str, text: impl Into<String>) {
        self.log(Priority::Notice, subsys, || text.into());
    }
}

/// The id in the header of a cluster message. It combines the service and the message type.
pub fn exec_id(service: ServiceId, function: u16) -> i32 {
    ((service as i32) << 16) | i32::from(function)
}
