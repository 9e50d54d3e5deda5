//! Notices a DC that is still a member but does not respond.
//!
//! A change of the CIB or the loss of a node may need the DC. If no message of the DC follows, this
//! node pings it. A ping counts as unanswered only when the next one has come back through the group,
//! so a node whose own messages are stuck accuses nobody.

use std::time::Duration;

use base::{NodeId, Time};
use corosync_client::votequorum::Info;

const PING_INTERVAL: Duration = Duration::from_secs(10);
/// The DC is reported with the second ping. It is fenced with the seventh: after a minute, when its
/// pacemakerd has had the time to restart a controller that hangs.
const PINGS_TO_REPORT: u32 = 2;
const PINGS_TO_FENCE: u32 = 7;
/// Stands for the local node in a request to votequorum.
const OWN: NodeId = NodeId(0);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Step {
    Wait,
    Report,
    Fence,
}

/// A DC that is to be fenced. The fencers would wait for its fencer, which probably hangs, too. So
/// its engine is ended: the node is then lost, and the next DC fences it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Removal {
    pub dc: String,
    pub node: NodeId,
}

/// The removal of a DC would cost quorum, or the engine has not said whether it would.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("Not fencing the DC {0}, which does not respond: quorum needs its vote")]
pub struct NeededVote(String);

impl Removal {
    /// The reason that the DC's engine logs.
    pub const REASON: &str = "the DC does not respond";

    /// Decides whether the engine may be asked to kill the node, and returns the message to log.
    /// `ask` returns the local votequorum's information about a node.
    pub fn decide(
        &self,
        mut ask: impl FnMut(NodeId) -> Option<Info>,
    ) -> Result<String, NeededVote> {
        let dc = &self.dc;
        // The total includes the quorum device only if it votes for the node that is asked about.
        let votes = ask(OWN).zip(ask(self.node));
        if votes.is_some_and(|(own, dc)| own.total_votes.saturating_sub(dc.votes) >= own.quorum) {
            Ok(format!("Removing the DC {dc} from the ring: it has not responded for a minute"))
        } else {
            Err(NeededVote(dc.clone()))
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct DcWatch {
    /// The DC from which a message is expected.
    dc: Option<String>,
    ping_at: Option<Time>,
    pings: u32,
}

impl DcWatch {
    pub(super) fn expect_message(&mut self, now: Time, dc: &str) {
        if self.dc.is_none() {
            *self =
                DcWatch { dc: Some(dc.to_owned()), ping_at: Some(now + PING_INTERVAL), pings: 0 };
        }
    }

    pub(super) fn dc(&self) -> Option<&str> {
        self.dc.as_deref()
    }

    /// The DC has sent a message, or is not the DC any more. Returns whether it was reported.
    pub(super) fn end(&mut self) -> bool {
        std::mem::take(self).pings >= PINGS_TO_REPORT
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.ping_at
    }

    pub(super) fn is_ping_due(&mut self, now: Time) -> bool {
        super::timers::due(&mut self.ping_at, now)
    }

    pub(super) fn ping_delivered(&mut self, now: Time) -> Step {
        if self.dc.is_none() || self.ping_at.is_some() {
            return Step::Wait;
        }
        (self.ping_at, self.pings) = (Some(now + PING_INTERVAL), self.pings + 1);
        match self.pings {
            PINGS_TO_REPORT => Step::Report,
            pings if pings % PINGS_TO_FENCE == 0 => Step::Fence,
            _ => Step::Wait,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dc_is_removed_only_if_the_others_keep_quorum() {
        let removal = Removal { dc: "n1".into(), node: NodeId(1) };
        for (votes, total_votes, is_removed) in [(1, 3, true), (1, 2, false), (2, 3, false)] {
            let info = Info {
                node: removal.node,
                state: 1,
                votes,
                expected_votes: 3,
                highest_expected: 3,
                total_votes,
                quorum: 2,
                flags: 0,
                qdevice_votes: 0,
                qdevice_name: String::new(),
            };
            let ask = |node| match node {
                OWN => Some(Info { votes: 1, ..info.clone() }),
                // The witness votes for the DC.
                _ => Some(Info { total_votes: total_votes + 1, ..info.clone() }),
            };
            assert_eq!(removal.decide(ask).is_ok(), is_removed, "{info:?}");
        }
        assert!(removal.decide(|_| None).is_err());
    }

    #[test]
    fn only_delivered_pings_count() {
        let (mut watch, mut now) = (DcWatch::default(), Time::ZERO);
        watch.expect_message(now, "n1");
        let steps: Vec<Step> = (0..7)
            .map(|_| {
                now = watch.next_deadline().unwrap();
                assert!(watch.is_ping_due(now) && watch.next_deadline().is_none());
                watch.ping_delivered(now)
            })
            .collect();
        assert_eq!((steps[1], steps[6], now.as_millis()), (Step::Report, Step::Fence, 70_000));
        assert_eq!(steps.iter().filter(|step| **step == Step::Wait).count(), 5);
        assert!(watch.end());
        assert_eq!(watch.ping_delivered(now), Step::Wait);
    }
}
