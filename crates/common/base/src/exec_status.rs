//! How the execution of an agent ended.
//!
//! Source: `spec/pacemaker-cluster.md` §16.2–16.4.

/// The status of the execution itself, as opposed to the agent's exit code (`pcmk_exec_status`).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[repr(i32)]
pub enum ExecStatus {
    /// No status is known.
    Unknown = -2,
    /// Still running.
    Pending = -1,
    /// The agent exited normally.
    Done = 0,
    /// Cancelled before or while it ran.
    Cancelled = 1,
    /// Killed because it took too long.
    Timeout = 2,
    /// The agent does not support the action.
    NotSupported = 3,
    /// It could not be executed or was killed.
    Error = 4,
    /// An error that bans the resource from this node.
    ErrorHard = 5,
    /// An error that bans the resource from all nodes.
    ErrorFatal = 6,
    /// The agent or what it needs is not installed.
    NotInstalled = 7,
    /// The executor could not be reached.
    NotConnected = 8,
    /// The request was invalid or not allowed.
    Invalid = 9,
    /// No fence device can fence the target.
    NoFenceDevice = 10,
    /// Secrets could not be read.
    NoSecrets = 11,
}

impl ExecStatus {
    const ALL: [ExecStatus; 14] = [
        ExecStatus::Unknown,
        ExecStatus::Pending,
        ExecStatus::Done,
        ExecStatus::Cancelled,
        ExecStatus::Timeout,
        ExecStatus::NotSupported,
        ExecStatus::Error,
        ExecStatus::ErrorHard,
        ExecStatus::ErrorFatal,
        ExecStatus::NotInstalled,
        ExecStatus::NotConnected,
        ExecStatus::Invalid,
        ExecStatus::NoFenceDevice,
        ExecStatus::NoSecrets,
    ];

    /// The number on the wire.
    pub const fn code(self) -> i32 {
        self as i32
    }

    /// The status with this number on the wire.
    pub fn from_code(code: i32) -> Option<ExecStatus> {
        ExecStatus::ALL.into_iter().find(|status| status.code() == code)
    }

    /// The text shown in status output.
    pub const fn description(self) -> &'static str {
        match self {
            ExecStatus::Unknown => "UNKNOWN!",
            ExecStatus::Pending => "pending",
            ExecStatus::Done => "complete",
            ExecStatus::Cancelled => "Cancelled",
            ExecStatus::Timeout => "Timed Out",
            ExecStatus::NotSupported => "NOT SUPPORTED",
            ExecStatus::Error => "Error",
            ExecStatus::ErrorHard => "Hard error",
            ExecStatus::ErrorFatal => "Fatal error",
            ExecStatus::NotInstalled => "Not installed",
            ExecStatus::NotConnected => "Internal communication failure",
            ExecStatus::Invalid => "Cannot execute now",
            ExecStatus::NoFenceDevice => "No fence device",
            ExecStatus::NoSecrets => "CIB secrets unavailable",
        }
    }
}
