//! The words for what would fence a node. They are clauses without a full stop.

use std::fmt::{self, Display};

use cib::fencing::watchdog::way_out;

use super::{Attempt, Effect, Fenceability, Means, NodeCoverage, Obstacle, Risk};

impl Obstacle {
    fn words(self) -> &'static str {
        match self {
            Obstacle::Missing => "is not configured",
            Obstacle::NotListed => "does not list the node",
            Obstacle::InvalidHostCheck => "has an invalid pcmk_host_check",
            Obstacle::Stopped => "is stopped",
            Obstacle::Banned => "is not allowed on any other node",
            Obstacle::UsersUnhealthy => "is kept off the other nodes by a rule on their health",
            Obstacle::NoUnfencing => {
                "cuts nothing off without the meta-attribute provides=unfencing"
            }
            Obstacle::OnlyAfterCrash => {
                "only confirms a kernel crash, and cannot switch the node off"
            }
            Obstacle::NoSbd => "needs sbd, which does not run on the node",
            Obstacle::FlawedSbd => "needs sbd, which might not reset the node",
            Obstacle::NoWatchdogTimeout => {
                "is not used, because stonith-watchdog-timeout is not set"
            }
            Obstacle::WaitTooShort => {
                "would reset the node too late: set stonith-watchdog-timeout to twice the node's \
                 SBD_WATCHDOG_TIMEOUT"
            }
            Obstacle::InNoLevel => "is in none of the node's fencing levels",
            Obstacle::UsersOffline => "is allowed only on nodes that are offline",
            Obstacle::Unreachable => "has failed its check on each node that would use it",
            Obstacle::Failed => "has failed",
        }
    }
}

impl Display for Means {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.id)?;
        match self.effect {
            Err(obstacle) => write!(f, " {}", obstacle.words()),
            Ok(Effect::Watchdog { sbd_runs: true }) => Ok(()),
            Ok(Effect::Watchdog { sbd_runs: false }) => {
                f.write_str(" (unknown whether sbd would reset the node)")
            }
            Ok(Effect::Device { lists_node, delays, unfences }) => {
                let (base, max) = (delays.base.as_secs_f64(), delays.max.as_secs_f64());
                if delays.max > delays.base {
                    write!(f, " after {base} to {max} s")?;
                } else if !delays.base.is_zero() {
                    write!(f, " after {base} s")?;
                }
                if unfences {
                    f.write_str(" with unfencing")?;
                }
                if !lists_node {
                    f.write_str(" (unknown whether its agent finds the node)")?;
                }
                Ok(())
            }
        }
    }
}

impl Display for Attempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(level) = self.level {
            write!(f, "level {level}: ")?;
        }
        f.write_str(&joined(&self.means, " and "))
    }
}

fn joined<T: ToString>(all: impl IntoIterator<Item = T>, separator: &str) -> String {
    all.into_iter().map(|it| it.to_string()).collect::<Vec<_>>().join(separator)
}

impl NodeCoverage {
    /// Why nothing can fence the node.
    pub fn obstacles(&self) -> String {
        let means = self.attempts.iter().flat_map(|attempt| &attempt.means);
        let mut blocked: Vec<&Means> = means.filter(|means| means.effect.is_err()).collect();
        blocked.dedup();
        if blocked.is_empty() { "no device lists the node".into() } else { joined(blocked, "; ") }
    }
}

impl Display for NodeCoverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (node, attempts) = (&self.node, joined(self.possible(), ", or else "));
        match self.verdict() {
            Fenceability::Yes => write!(f, "{node} would be fenced by {attempts}"),
            Fenceability::Unknown => write!(f, "{node} may be fenced by {attempts}"),
            Fenceability::NotNow | Fenceability::No => {
                write!(f, "nothing can fence {node}: {}", self.obstacles())
            }
        }
    }
}

impl Display for Risk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let unless = |votes_known: bool| match votes_known {
            true => "",
            false => ", unless a quorum device gives a third vote",
        };
        match self {
            Risk::DaemonsStop { node, error } => write!(f, "Pacemaker exits on {node}: {error}"),
            Risk::FlawedSbd { node, flaw } => write!(f, "sbd on {node} {flaw}"),
            Risk::WatchdogWithTwoVotes { votes_known } => write!(
                f,
                "a watchdog alone cannot fence safely with two votes: after a split, both nodes \
                 may run the resources, or neither does{}",
                unless(*votes_known)
            ),
            Risk::WatchdogIgnoresQuorum => f.write_str(
                "a watchdog alone cannot fence with no-quorum-policy=ignore: a node that is cut \
                 off does not reset itself",
            ),
            Risk::WrongHost { device } => write!(
                f,
                "{device} controls one host but accepts several nodes, so it would reset the wrong \
                 host and report success"
            ),
            Risk::NoUnfencing { device } => {
                write!(f, "{device} {}, but reports success", Obstacle::NoUnfencing.words())
            }
            Risk::Race { votes_known, .. } => write!(
                f,
                "if the two nodes lose contact, they fence each other at the same time{}",
                unless(*votes_known)
            ),
        }
    }
}

impl Risk {
    /// What to do about it, as sentences without the last full stop.
    pub fn advice(&self) -> String {
        match self {
            Risk::DaemonsStop { .. } => way_out(),
            Risk::FlawedSbd { node, flaw } => flaw.advice(node),
            Risk::WatchdogWithTwoVotes { .. } => "Add a third node, a quorum device, or a fence \
                                                  device for each node"
                .into(),
            Risk::WatchdogIgnoresQuorum => "Set no-quorum-policy=stop".into(),
            Risk::WrongHost { .. } => "Create one device for each node, with the address of that \
                                       node's controller and only its name in pcmk_host_list"
                .into(),
            Risk::NoUnfencing { device } => {
                format!("Set it: crm resource meta {device} set provides unfencing")
            }
            Risk::Race { device, node, .. } => format!(
                "Delay the fencing of the node that should survive: crm resource param {device} \
                 set pcmk_delay_base {node}:5s"
            ),
        }
    }
}
