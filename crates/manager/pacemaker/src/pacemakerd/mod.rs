//! pacemakerd: starts the daemons, watches them, restarts them, stops them in order.
//!
//! [`core`] is the state machine that supervises the six [`Daemon`]s, and [`shell`] is its event
//! loop. [`env`] and [`prepare`] set up the environment and directories, and [`spawn`] starts the
//! processes. [`probe`] runs health checks, and [`liveness`] distinguishes busy daemons from hung
//! ones. [`sbd`] synchronizes startup and shutdown with sbd. [`panic`] resets the host as a last
//! resort.
//!
//! Source: `spec/pacemaker-cluster.md` §11, §19; `spec/pacemaker-ipc.md` §6.

pub mod core;
#[cfg(test)]
mod core_tests;
mod ends;
pub mod env;
mod liveness;
pub mod panic;
mod prepare;
pub mod probe;
pub mod sbd;
pub mod shell;
mod sick;
pub mod spawn;

/// The daemons, in the order they are started.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Daemon {
    /// The CIB manager.
    Based,
    Fenced,
    Execd,
    Attrd,
    Schedulerd,
    Controld,
}

impl Daemon {
    /// All, in starting order.
    pub const ALL: [Daemon; 6] = [
        Daemon::Based,
        Daemon::Fenced,
        Daemon::Execd,
        Daemon::Attrd,
        Daemon::Schedulerd,
        Daemon::Controld,
    ];

    pub const fn name(self) -> &'static str {
        match self {
            Daemon::Based => "pacemaker-based",
            Daemon::Fenced => "pacemaker-fenced",
            Daemon::Execd => "pacemaker-execd",
            Daemon::Attrd => "pacemaker-attrd",
            Daemon::Schedulerd => "pacemaker-schedulerd",
            Daemon::Controld => "pacemaker-controld",
        }
    }

    /// The IPC service used for health checks.
    pub const fn service(self) -> &'static str {
        match self {
            Daemon::Based => "cib_ro",
            Daemon::Fenced => "stonith-ng",
            Daemon::Execd => "lrmd",
            Daemon::Attrd => "attrd",
            Daemon::Schedulerd => "pengine",
            Daemon::Controld => "crmd",
        }
    }

    /// Whether the daemon runs as root. The others run as the cluster user.
    pub const fn is_root(self) -> bool {
        matches!(self, Daemon::Fenced | Daemon::Execd)
    }

    /// Whether the daemon needs the cluster engine.
    pub const fn needs_cluster(self) -> bool {
        !matches!(self, Daemon::Execd | Daemon::Schedulerd)
    }
}
