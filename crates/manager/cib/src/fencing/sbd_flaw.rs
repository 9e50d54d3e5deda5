//! Why an sbd that runs might not reset its node.

use std::fmt;

/// The transient attribute in which a node publishes its [`Flaw`], if it has one.
pub const ATTRIBUTE: &str = "#sbd-flaw";
/// Agents that leave a request on a disk, which only the target's sbd carries out.
pub const DISK_AGENTS: [&str; 2] = ["fence_sbd", "external/sbd"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Flaw {
    /// sbd takes this name for that of its node.
    WrongName(String),
    NoDevice,
    /// The device's timeout in seconds is longer than the other nodes wait.
    TooSlow(u32),
    IgnoresPacemaker,
    UnreadableCib,
    /// Pacemaker has shut down and left resources active.
    LeftActive,
    /// It may have done so while no other fencer could hear of that.
    MaybeLeftActive,
    /// A check could not be made. Also stands for the flaws of later releases.
    Unchecked,
}

impl Flaw {
    /// Reads a [`Flaw::code`].
    pub fn parse(code: &str) -> Flaw {
        match code.split_once(':').unwrap_or((code, "")) {
            ("name", name) => Flaw::WrongName(name.to_owned()),
            ("device", _) => Flaw::NoDevice,
            ("timeout", seconds) => seconds.parse().map_or(Flaw::Unchecked, Flaw::TooSlow),
            ("pacemaker", _) => Flaw::IgnoresPacemaker,
            ("cib", _) => Flaw::UnreadableCib,
            ("left", _) => Flaw::LeftActive,
            _ => Flaw::Unchecked,
        }
    }

    /// The form for [`ATTRIBUTE`] and for messages between fencers.
    pub fn code(&self) -> String {
        match self {
            Flaw::WrongName(name) => format!("name:{name}"),
            Flaw::NoDevice => "device".into(),
            Flaw::TooSlow(seconds) => format!("timeout:{seconds}"),
            Flaw::IgnoresPacemaker => "pacemaker".into(),
            Flaw::UnreadableCib => "cib".into(),
            Flaw::LeftActive | Flaw::MaybeLeftActive => "left".into(),
            Flaw::Unchecked => "unchecked".into(),
        }
    }

    pub fn is_certain(&self) -> bool {
        *self != Flaw::Unchecked
    }

    /// Whether sbd might miss a request in this slot of a disk.
    pub fn misses_slot(&self, slot: &str) -> bool {
        match self {
            Flaw::WrongName(name) => !name.eq_ignore_ascii_case(slot),
            // sbd stops with the engine, and no peer can see whether the host is still on.
            Flaw::LeftActive | Flaw::MaybeLeftActive => true,
            _ => false,
        }
    }

    /// What to do about it, as sentences without the last full stop.
    pub fn advice(&self, node: &str) -> String {
        let restart = format!("run `crm cluster restart` on {node}");
        match self {
            Flaw::WrongName(_) => format!(
                "Repeat `quorate cluster add-fence` for sbd. Or put `-n {node}` into SBD_OPTS, and \
                 {restart}"
            ),
            Flaw::NoDevice => format!("Set SBD_WATCHDOG_DEV to a watchdog, and {restart}"),
            Flaw::TooSlow(seconds) => {
                format!("Set stonith-watchdog-timeout={}", seconds.saturating_mul(2))
            }
            Flaw::IgnoresPacemaker => format!("Set SBD_PACEMAKER=yes, and {restart}"),
            Flaw::UnreadableCib => format!(
                "`journalctl -u pacemaker -g libraries` on {node} says why. Undo that change, or \
                 set the CIB's validate-with to a numbered schema"
            ),
            Flaw::LeftActive | Flaw::MaybeLeftActive => format!("Start Pacemaker on {node}"),
            Flaw::Unchecked => format!("To check it again, {restart}"),
        }
    }
}

/// Continues "sbd on NODE".
impl fmt::Display for Flaw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Flaw::WrongName(name) => write!(f, "watches the node name {name}"),
            Flaw::NoDevice => f.write_str("has no watchdog device open"),
            Flaw::TooSlow(seconds) => {
                write!(f, "needs {seconds} s for a reset, longer than the other nodes wait")
            }
            Flaw::IgnoresPacemaker => f.write_str("does not watch Pacemaker and quorum"),
            Flaw::UnreadableCib => f.write_str("cannot read the CIB"),
            Flaw::LeftActive => f.write_str("saw a clean shutdown, which left resources active"),
            Flaw::MaybeLeftActive => f.write_str(
                "may have seen a clean shutdown in maintenance, which leaves resources active",
            ),
            Flaw::Unchecked => f.write_str("could not be checked"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_stable() {
        for code in ["name:a.b", "device", "timeout:60", "pacemaker", "cib", "left", "unchecked"] {
            assert_eq!(Flaw::parse(code).code(), code);
        }
        assert_eq!(Flaw::parse("later:1"), Flaw::Unchecked);
    }
}
