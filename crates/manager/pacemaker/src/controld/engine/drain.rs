//! Asks the scheduler about the node that the cluster engine would exclude, and keeps the answer.
//!
//! Source: `spec/sick-nodes.md`.

use base::NodeId;
use health::{Answer, Drain};
use xml::Element;

use crate::schedulerd::{DRAIN_ANSWER, DRAIN_NODE, PARTIAL};

#[derive(Debug, Default)]
pub(in crate::controld) struct SickNode {
    suspect: Option<NodeId>,
    drain: Option<Drain>,
}

impl SickNode {
    /// Returns whether the scheduler has to run.
    pub fn set_suspect(&mut self, suspect: Option<NodeId>) -> bool {
        let has_changed = self.suspect != suspect;
        if has_changed {
            *self = SickNode { suspect, drain: None };
        }
        has_changed
    }

    /// A refusal lasts until the next ring, so that services do not move back and forth. Returns
    /// whether the scheduler has to run.
    pub fn on_new_ring(&mut self) -> bool {
        self.drain.take_if(|it| *it == Drain::Needed).is_some()
    }

    pub fn forget_answer(&mut self) {
        self.drain = None;
    }

    fn question(&self) -> Option<NodeId> {
        self.suspect.filter(|_| self.drain != Some(Drain::Needed))
    }

    pub fn add_question(&self, request: &mut Element) {
        if let Some(node) = self.question() {
            request.set(DRAIN_NODE, node.to_string());
        }
    }

    /// Returns whether the reply's transition drains the node.
    pub fn read_reply(&mut self, reply: &Element) -> bool {
        if let Some(node) = self.question() {
            let answer = reply.get(DRAIN_ANSWER).and_then(Answer::parse);
            // A running action may be about to start a resource on the node.
            let is_early = reply.has(PARTIAL) && self.drain != Some(Drain::Empty);
            self.drain = answer.filter(|it| it.node == node.0).map(|it| match it.drain {
                Drain::Empty if is_early => Drain::Moving,
                drain => drain,
            });
        }
        self.drain == Some(Drain::Moving)
    }

    /// While a peer does not respond, the CIB is outdated, and fencing the peer may need the vote of
    /// the sick node.
    pub fn answer(&self, is_dc: bool, has_silent_peer: bool) -> Option<Answer> {
        debug_assert!(
            self.suspect.is_some() || self.drain.is_none(),
            "an answer without a question"
        );
        let drain = if has_silent_peer { Drain::Needed } else { self.drain.filter(|_| is_dc)? };
        Some(Answer { node: self.suspect?.0, drain })
    }
}
