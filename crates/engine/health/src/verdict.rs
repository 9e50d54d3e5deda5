//! A verdict: what is sick, how, and what the engine does about it.

use serde::{Deserialize, Serialize};

/// The key in cmap that holds the verdicts as a JSON list. It exists only while there are any.
pub const KEY: &str = "runtime.quorate.sick";

/// The finding that a node or a link is sick. `N` identifies a node: its id, or its name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Verdict<N = u32> {
    pub place: Place<N>,
    pub symptom: Symptom,
    /// How often it has made the ring lose its token in the last minute.
    pub stalls: u32,
    pub state: State,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Place<N = u32> {
    pub node: N,
    /// Set if only the path between two nodes is known to be bad. Either end may be the cause.
    pub peer: Option<N>,
    /// `None` if the fault is not that of one link.
    pub link: Option<u8>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Symptom {
    /// The share of the pings without an answer.
    Loss {
        per_mille: u16,
    },
    Flapping {
        outages: u16,
    },
    Delay {
        round_trip_ms: u16,
    },
    /// The largest packet that arrives.
    Mtu {
        bytes: u16,
    },
    /// Two nodes do not reach each other, although others reach them.
    Cut,
    Pauses {
        count: u32,
    },
    Disk,
}

/// The state of the node that a verdict names.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Member,
    /// Its services move, and then it leaves the ring.
    Leaving,
    /// It stays out of the ring until its paths have been clean for a while.
    Excluded,
    /// It is not in the ring. The symptom is the last that was known.
    Gone,
}

impl Symptom {
    /// The kind of problem, as the problem list and the journal name it.
    pub fn kind(self) -> &'static str {
        match self {
            Symptom::Loss { .. } | Symptom::Cut => "link_lossy",
            Symptom::Flapping { .. } => "link_flapping",
            Symptom::Delay { .. } => "link_slow",
            Symptom::Mtu { .. } => "path_mtu",
            Symptom::Pauses { .. } => "node_pausing",
            Symptom::Disk => "disk_hangs",
        }
    }
}

impl<N> Verdict<N> {
    pub fn is_about_link(&self) -> bool {
        !matches!(self.symptom, Symptom::Pauses { .. } | Symptom::Disk)
    }

    /// Whether an administrator must act, instead of only watch.
    pub fn is_urgent(&self) -> bool {
        self.stalls > 0
            || matches!(self.symptom, Symptom::Disk | Symptom::Cut)
            || matches!(self.state, State::Leaving | State::Excluded)
    }
}

impl Verdict {
    /// Reads the value of [`KEY`]. A value that this release does not know gives no verdict.
    pub fn parse_all(text: &str) -> Vec<Verdict> {
        let all: Vec<serde_json::Value> = serde_json::from_str(text).unwrap_or_default();
        all.into_iter().filter_map(|it| serde_json::from_value(it).ok()).collect()
    }

    /// The value of [`KEY`].
    pub fn format_all(all: &[Verdict]) -> String {
        serde_json::to_string(all).unwrap_or_default()
    }

    pub fn named(&self, name: impl Fn(u32) -> String) -> Verdict<String> {
        let Place { node, peer, link } = self.place;
        let place = Place { node: name(node), peer: peer.map(name), link };
        Verdict { place, symptom: self.symptom, stalls: self.stalls, state: self.state }
    }
}

impl Verdict<String> {
    /// Identifies the problem, equally on all nodes.
    pub fn id(&self) -> String {
        let Place { node, peer, link } = &self.place;
        let peer = peer.as_ref().map(|peer| format!("-{peer}")).unwrap_or_default();
        let link = link.map(|link| format!("/{link}")).unwrap_or_default();
        format!("{}:{node}{peer}{link}", self.symptom.kind())
    }

    /// What has followed from the fault, if anything.
    pub fn consequence(&self) -> Option<String> {
        let node = &self.place.node;
        Some(match (self.state, self.stalls) {
            (State::Leaving, _) => format!("{node} stops its resources and leaves the ring."),
            (State::Excluded, _) => {
                format!("{node} stays out of the ring until the fault has ended.")
            }
            (State::Gone, _) => format!("{node} is not in the ring any more."),
            (State::Member, 0) => return None,
            (State::Member, 1) => "This has blocked the cluster once in the last minute.".into(),
            (State::Member, count) => {
                format!("This has blocked the cluster {count} times in the last minute.")
            }
        })
    }

    /// One sentence that names the culprit.
    pub fn sentence(&self) -> String {
        let Place { node, peer, link } = &self.place;
        let link = link.unwrap_or(0);
        let place = match peer {
            Some(peer) => format!("Link {link} between {node} and {peer}"),
            None => format!("Link {link} of {node}"),
        };
        let tense = |now, then| if self.state == State::Gone { then } else { now };
        match self.symptom {
            Symptom::Loss { per_mille } => format!(
                "{place} {} packets: {} % of the pings got no answer.",
                tense("loses", "lost"),
                per_mille.div_ceil(10)
            ),
            Symptom::Flapping { outages } => {
                format!("{place} {} failing: {outages} outages in 30 s.", tense("keeps", "kept"))
            }
            Symptom::Delay { round_trip_ms } => {
                format!(
                    "{place} {} slow: a round trip took {round_trip_ms} ms.",
                    tense("is", "was")
                )
            }
            Symptom::Mtu { bytes } => {
                format!("{place} {} packets of more than {bytes} bytes.", tense("drops", "dropped"))
            }
            Symptom::Cut => format!(
                "{node} and {} {} reach each other, although other nodes {} both.",
                peer.as_deref().unwrap_or_default(),
                tense("cannot", "could not"),
                tense("reach", "reached")
            ),
            Symptom::Pauses { count } => {
                format!("{node} {} pausing: {count} times in 30 s.", tense("keeps", "kept"))
            }
            Symptom::Disk => format!("Writes to the disk of {node} {}.", tense("hang", "hung")),
        }
    }
}
