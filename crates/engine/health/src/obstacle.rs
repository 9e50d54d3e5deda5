//! Why a node stays out of the ring, as far as this engine has evidence. It is only reported.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use base::Time;
use knet::Sign;
use serde::{Deserialize, Serialize};

/// The cmap key with the current obstacles.
pub const KEY: &str = "runtime.quorate.obstacles";
/// How an engine's exit reason begins if its configuration is too old to join.
pub const OUTDATED: &str = "This node has config_version";
/// The same cause of the same node is recorded at most once in this time.
const RECORD_INTERVAL: Duration = Duration::from_secs(600);

/// `N` identifies a node: its id, or its name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Obstacle<N = u32> {
    pub node: N,
    pub cause: Cause,
}

/// Why the node stays out. The first five are what its packets show; [`Sign`] explains them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    Undecryptable(IpAddr),
    Unreadable(IpAddr),
    OtherAddress(IpAddr),
    OneWay,
    TwoSenders,
    /// It left right after joining, and its `config_version` was not the highest.
    OldConfiguration {
        version: u64,
        highest: u64,
    },
    /// This host lacks the address of the node that it runs as.
    AddressMissing(IpAddr),
}

impl From<Sign> for Cause {
    fn from(sign: Sign) -> Cause {
        match sign {
            Sign::Undecryptable(from) => Cause::Undecryptable(from),
            Sign::Unreadable(from) => Cause::Unreadable(from),
            Sign::OtherAddress(from) => Cause::OtherAddress(from),
            Sign::OneWay => Cause::OneWay,
            Sign::TwoSenders => Cause::TwoSenders,
        }
    }
}

impl Cause {
    /// The field `cause` of an event.
    pub fn name(self) -> &'static str {
        match self {
            Cause::Undecryptable(_) => "undecryptable",
            Cause::Unreadable(_) => "unreadable",
            Cause::OtherAddress(_) => "other_address",
            Cause::OneWay => "one_way",
            Cause::TwoSenders => "two_senders",
            Cause::OldConfiguration { .. } => "old_configuration",
            Cause::AddressMissing(_) => "address_missing",
        }
    }
}

impl Obstacle {
    /// Reads the value of [`KEY`], except for causes that a later release added.
    pub fn parse_all(text: &str) -> Vec<Obstacle> {
        let all: Vec<serde_json::Value> = serde_json::from_str(text).unwrap_or_default();
        all.into_iter().filter_map(|it| serde_json::from_value(it).ok()).collect()
    }

    pub fn named(&self, name: impl Fn(u32) -> String) -> Obstacle<String> {
        Obstacle { node: name(self.node), cause: self.cause }
    }
}

impl Obstacle<String> {
    /// What the node `observer` has seen.
    pub fn sentence(&self, observer: &str) -> String {
        let node = &self.node;
        match self.cause {
            Cause::Undecryptable(from) => {
                format!("{observer} cannot decrypt the packets from {from}, the address of {node}.")
            }
            Cause::Unreadable(from) => {
                format!("{observer} cannot parse the packets from {from}, the address of {node}.")
            }
            Cause::OtherAddress(from) => format!(
                "{observer} rejects packets with the node id of {node} from {from}, which is not \
                 that node's address."
            ),
            Cause::OneWay => {
                format!("{observer} receives the pings of {node}, but no answer to its own.")
            }
            Cause::TwoSenders => {
                format!("{observer} receives pings from two machines with the node id of {node}.")
            }
            Cause::OldConfiguration { version, highest } => format!(
                "{node} left right after joining: its config_version was {version}, and that of \
                 the cluster {highest}."
            ),
            Cause::AddressMissing(address) => format!(
                "This host runs as {node}, but does not have that node's address {address}."
            ),
        }
    }
}

/// Keeps the current obstacles, and limits how often they are recorded.
#[derive(Debug, Default)]
pub struct Obstacles {
    current: Vec<Obstacle>,
    joined_at: BTreeMap<u32, Time>,
    /// These last until the node joins again.
    outdated: BTreeMap<u32, Cause>,
    recorded_at: BTreeMap<(u32, &'static str), Time>,
}

impl Obstacles {
    pub fn joined(&mut self, now: Time, node: u32) {
        self.joined_at.insert(node, now);
        self.outdated.remove(&node);
    }

    /// An engine checks its `config_version` only when it joins, and only if it has one. The others
    /// notice its exit within `notice_time`.
    pub fn left(
        &mut self,
        now: Time,
        node: u32,
        version: u64,
        highest: u64,
        notice_time: Duration,
    ) {
        let is_new = self.joined_at.remove(&node).is_some_and(|at| now.since(at) <= notice_time);
        if is_new && (1..highest).contains(&version) {
            self.outdated.insert(node, Cause::OldConfiguration { version, highest });
        }
    }

    /// Takes what is observed now. If the obstacles have changed, returns those to record.
    pub fn update(
        &mut self,
        now: Time,
        observed: impl IntoIterator<Item = (u32, Cause)>,
    ) -> Option<Vec<Obstacle>> {
        let mut all = self.outdated.clone();
        all.extend(observed.into_iter().filter(|(node, cause)| {
            !self.joined_at.contains_key(node)
                || matches!(
                    cause,
                    Cause::OtherAddress(_) | Cause::TwoSenders | Cause::AddressMissing(_)
                )
        }));
        let all = Vec::from_iter(all.into_iter().map(|(node, cause)| Obstacle { node, cause }));
        if all == self.current {
            return None;
        }
        self.recorded_at.retain(|_, at| now.since(*at) < RECORD_INTERVAL);
        let key = |it: &Obstacle| (it.node, it.cause.name());
        let mut new = all.clone();
        new.retain(|it| !self.current.contains(it) && !self.recorded_at.contains_key(&key(it)));
        self.recorded_at.extend(new.iter().map(|it| (key(it), now)));
        self.current = all;
        Some(new)
    }

    /// The value of [`KEY`].
    pub fn value(&self) -> Option<String> {
        serde_json::to_string(&self.current).ok().filter(|_| !self.current.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Time {
        Time::ZERO + Duration::from_secs(seconds)
    }

    #[test]
    fn changing_addresses_do_not_flood_the_journal() {
        let mut all = Obstacles::default();
        let cause = |n| Cause::OtherAddress([10, 0, 0, n as u8].into());
        let recorded = (0..1000).flat_map(|n| all.update(at(n), [(2, cause(n))]).unwrap());
        assert_eq!(recorded.count(), 2);
        assert_eq!(
            Obstacle::parse_all(&all.value().unwrap()),
            [Obstacle { node: 2, cause: cause(999) }]
        );
    }

    #[test]
    fn undecryptable_packets_say_nothing_about_a_member() {
        let mut all = Obstacles::default();
        all.joined(at(0), 2);
        assert_eq!(all.update(at(1), [(2, Cause::Undecryptable([10, 0, 0, 2].into()))]), None);
    }

    #[test]
    fn an_old_version_explains_only_an_immediate_exit() {
        for (left, version, is_named) in
            [(1, 4, true), (60, 4, false), (1, 0, false), (1, 5, false)]
        {
            let mut all = Obstacles::default();
            all.joined(at(0), 2);
            all.left(at(left), 2, version, 5, Duration::from_secs(10));
            assert_eq!(all.update(at(left), []).is_some(), is_named, "{left} {version}");
            all.joined(at(99), 2);
            all.update(at(99), []);
            assert_eq!(all.value(), None);
        }
    }
}
