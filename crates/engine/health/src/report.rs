//! What one engine reports to the others. It lists only faults, and is sent when it changes and in
//! each new ring.

use serde::{Deserialize, Serialize};

use crate::drain::Answer;

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Report {
    /// Whether `totem.exclude_sick_nodes` is on.
    pub votes: bool,
    pub vote: Option<Vote>,
    /// The answer of this node's controller.
    pub answer: Option<Answer>,
    /// Release 0.3.0 sends this instead of `votes`. It bars a node without a vote if all other
    /// members set it, and at once if that node does not. So only a sick node sets it now.
    pub acts: bool,
    /// The engine's own pauses.
    pub pauses: u32,
    pub disk_hangs: bool,
    /// The configured nodes to which no link is up.
    pub unreachable: Vec<u32>,
    pub paths: Vec<Path>,
}

/// A member's consent to the exclusion of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Vote {
    pub node: u32,
    pub stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Stage {
    /// The node is to leave, or to stay out.
    Leave,
    /// This member's path to the node has been clean for long enough.
    Return,
}

impl Report {
    /// The part that is sent and handled without delay.
    pub fn decision(&self) -> (Option<Vote>, Option<Answer>) {
        (self.vote, self.answer)
    }
}

/// The faults of one link to one peer; see [`knet::Evidence`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Path {
    pub peer: u32,
    pub link: u8,
    pub lost_per_mille: u16,
    pub gaps: u16,
    pub outages: u16,
    pub pauses: u16,
    pub delay_ms: u16,
    pub mtu_limit: u16,
}

impl Path {
    /// `None` if the link has no fault.
    pub fn of(peer: u32, link: u8, evidence: &knet::Evidence) -> Option<Path> {
        let small = |number: u128| u16::try_from(number).unwrap_or(u16::MAX);
        let path = Path {
            peer,
            link,
            lost_per_mille: small((evidence.lost * 1000 / evidence.pings.max(1)).into()),
            gaps: small(evidence.gaps.into()),
            outages: small(evidence.outages.into()),
            pauses: small(evidence.pauses.into()),
            delay_ms: evidence.delay.map_or(0, |delay| small(delay.as_millis())),
            mtu_limit: evidence.mtu_limit.map_or(0, |size| small(size as u128)),
        };
        (path != Path { peer, link, ..Path::default() }).then_some(path)
    }
}
