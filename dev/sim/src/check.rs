//! Checks the ring's invariants against what the nodes delivered.
//!
//! - *Integrity*: a message is delivered unchanged, and at most once per incarnation of a node.
//! - *Total order*: two nodes deliver the messages they have in common in the same order.
//! - *Own messages*: a node that does not crash delivers everything it sent, in order.
//! - *No gap*: within a configuration, none of a sender's messages is skipped.
//! - *Agreement*: a ring id means the same members everywhere.
//! - *Virtual synchrony*: nodes that move together from one configuration to the next deliver the
//!   same messages in between, with the transitional configuration at the same position.
//! - *Convergence*: after the last fault, all nodes form one ring. `run` checks this.
//!
//! An *incarnation* is a node's run from one start to the next crash.
//!
//! If sender and receiver come into the same ring only after the first fragment of a message was
//! sent, the receiver cannot deliver it: upstream's format cannot repeat that fragment. The checker
//! does not know when fragments were sent. So *No gap* allows any fragmented message to be missing
//! if the receiver has seen its sender join, and *Virtual synchrony* ignores fragmented messages.

use crate::node::{Incarnation, MessageId, Seen};
use base::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use totem::{ConfigKind, RingId};

/// A violated invariant, with a description of where it occurred.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // The module documentation lists the invariants.
pub enum Violation {
    Garbled(String),
    Twice(String),
    Order(String),
    OwnMissing(String),
    Gap(String),
    Members(String),
    Synchrony(String),
    NotConverged(String),
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (what, details) = match self {
            Violation::Garbled(details) => ("a corrupted message was delivered", details),
            Violation::Twice(details) => ("a message was delivered twice", details),
            Violation::Order(details) => ("messages were delivered in different orders", details),
            Violation::OwnMissing(details) => ("own messages are missing or out of order", details),
            Violation::Gap(details) => ("a sender's messages are out of sequence", details),
            Violation::Members(details) => ("a ring ID was used for two memberships", details),
            Violation::Synchrony(details) => ("deliveries between two rings differ", details),
            Violation::NotConverged(details) => ("the nodes did not form one ring", details),
        };
        write!(f, "{what}: {details}")
    }
}

/// Returns all violations.
pub fn check(incarnations: &[Incarnation]) -> Vec<Violation> {
    let mut found = Vec::new();
    let unfragmented = incarnations.iter().flat_map(messages).filter(|id| !id.long).collect();
    for incarnation in incarnations {
        check_incarnation(incarnation, &unfragmented, &mut found);
    }
    check_order(incarnations, &mut found);
    check_members(incarnations, &mut found);
    check_synchrony(incarnations, &mut found);
    found
}

fn name(incarnation: &Incarnation) -> String {
    format!("node {} (incarnation {})", incarnation.node, incarnation.number)
}

fn message_name(id: MessageId) -> String {
    let kind = if id.long { "fragmented message" } else { "message" };
    format!("{kind} {} of node {} (incarnation {})", id.count, id.sender, id.incarnation)
}

fn messages(incarnation: &Incarnation) -> impl Iterator<Item = MessageId> {
    incarnation.seen.iter().filter_map(|seen| match seen {
        Seen::Message(id) => Some(*id),
        Seen::Garbled | Seen::Config(_) => None,
    })
}

/// `unfragmented` has the unfragmented messages that any node delivered.
fn check_incarnation(
    incarnation: &Incarnation,
    unfragmented: &BTreeSet<MessageId>,
    found: &mut Vec<Violation>,
) {
    let mut all = BTreeSet::new();
    // The last message number of each (sender, incarnation).
    let mut last: BTreeMap<(u32, u32), u32> = BTreeMap::new();
    let mut together: BTreeSet<NodeId> = BTreeSet::new();
    // Senders that have joined this node's ring. Their fragmented messages may be missing.
    let mut joined_senders = BTreeSet::new();
    for seen in &incarnation.seen {
        match seen {
            Seen::Garbled => found.push(Violation::Garbled(name(incarnation))),
            Seen::Config(change) if change.kind == ConfigKind::Transitional => {
                together = change.members.iter().copied().collect();
            }
            Seen::Config(change) => {
                // A new member may have sent messages that this node never received.
                last.retain(|(sender, _), _| together.contains(&NodeId(*sender)));
                joined_senders.extend(change.joined.iter().map(|id| id.0));
            }
            Seen::Message(id) => {
                if !all.insert(*id) {
                    let text = format!("{}: {}", name(incarnation), message_name(*id));
                    found.push(Violation::Twice(text));
                }
                let key = (id.sender, id.incarnation);
                let previous = last.insert(key, id.count);
                let may_be_missing = |count| {
                    joined_senders.contains(&id.sender)
                        && !unfragmented.contains(&MessageId { count, long: false, ..*id })
                };
                if let Some(previous) = previous
                    && !(id.count > previous && (previous + 1..id.count).all(may_be_missing))
                {
                    found.push(Violation::Gap(format!(
                        "{}: message {previous} was followed by {}",
                        name(incarnation),
                        message_name(*id)
                    )));
                }
            }
        }
    }
    let own: Vec<u32> = messages(incarnation)
        .filter(|id| id.sender == incarnation.node && id.incarnation == incarnation.number)
        .map(|id| id.count)
        .collect();
    let complete = own.iter().copied().eq(0..own.len() as u32);
    if !complete || (incarnation.survived && own.len() != incarnation.sent as usize) {
        let text = format!(
            "{}: sent {}, delivered {} of them",
            name(incarnation),
            incarnation.sent,
            own.len()
        );
        found.push(Violation::OwnMissing(text));
    }
}

fn check_order(incarnations: &[Incarnation], found: &mut Vec<Violation>) {
    let places: Vec<BTreeMap<MessageId, usize>> = incarnations
        .iter()
        .map(|incarnation| messages(incarnation).enumerate().map(|(n, id)| (id, n)).collect())
        .collect();
    for (a, incarnation) in incarnations.iter().enumerate() {
        for (b, other) in incarnations.iter().enumerate().take(a) {
            let common =
                messages(incarnation).filter_map(|id| places[b].get(&id).map(|place| (id, *place)));
            let mut last = None;
            for (id, place) in common {
                if last.is_some_and(|last| place < last) {
                    let text =
                        format!("{} and {}: {}", name(incarnation), name(other), message_name(id));
                    found.push(Violation::Order(text));
                    break;
                }
                last = Some(place);
            }
        }
    }
}

fn check_members(incarnations: &[Incarnation], found: &mut Vec<Violation>) {
    let mut rings: BTreeMap<RingId, &[NodeId]> = BTreeMap::new();
    for incarnation in incarnations {
        let mut mine = BTreeSet::new();
        for seen in &incarnation.seen {
            let Seen::Config(change) = seen else { continue };
            if change.kind != ConfigKind::Regular {
                continue;
            }
            let known = rings.entry(change.ring_id).or_insert(&change.members);
            if **known != *change.members || !mine.insert(change.ring_id) {
                let members: Vec<u32> = change.members.iter().map(|id| id.0).collect();
                let text = format!(
                    "{}: members {members:?} in ring {}",
                    name(incarnation),
                    change.ring_id
                );
                found.push(Violation::Members(text));
            }
        }
    }
}

fn check_synchrony(incarnations: &[Incarnation], found: &mut Vec<Violation>) {
    // (old ring, new ring, survivors) -> the first node that made this change, and what it
    // delivered between the two rings. `None` marks the transitional configuration.
    let mut known: BTreeMap<(RingId, RingId, Vec<NodeId>), (String, Vec<Option<MessageId>>)> =
        BTreeMap::new();
    for incarnation in incarnations {
        let mut from: Option<RingId> = None;
        let mut survivors = Vec::new();
        let mut between = Vec::new();
        for seen in &incarnation.seen {
            match seen {
                Seen::Garbled => {}
                Seen::Message(id) if id.long => {}
                Seen::Message(id) => between.push(Some(*id)),
                Seen::Config(change) if change.kind == ConfigKind::Transitional => {
                    survivors.clone_from(&change.members);
                    between.push(None);
                }
                Seen::Config(change) => {
                    let between = std::mem::take(&mut between);
                    if let Some(from) = from {
                        let key = (from, change.ring_id, survivors.clone());
                        let (who, expected) = known
                            .entry(key)
                            .or_insert_with(|| (name(incarnation), between.clone()));
                        if *expected != between {
                            let text = format!(
                                "{} and {who}, from ring {from} to {}: {} and {} deliveries, of \
                                 which the first {} match",
                                name(incarnation),
                                change.ring_id,
                                between.len(),
                                expected.len(),
                                between
                                    .iter()
                                    .zip(expected.iter())
                                    .take_while(|(a, b)| a == b)
                                    .count(),
                            );
                            found.push(Violation::Synchrony(text));
                        }
                    }
                    from = Some(change.ring_id);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use totem::ConfigChange;

    use super::*;

    /// The gaps that are reported if node 2 joins node 1, which then misses its message 1.
    fn gaps_after_missing_a_message(long: bool) -> usize {
        let message = |count| Seen::Message(MessageId { sender: 2, incarnation: 0, count, long });
        let joined = Seen::Config(ConfigChange {
            kind: ConfigKind::Regular,
            members: vec![NodeId(1), NodeId(2)],
            joined: vec![NodeId(2)],
            left: Vec::new(),
            ring_id: RingId::default(),
        });
        let node = |node, seen| Incarnation { node, seen, ..Incarnation::default() };
        let found = check(&[
            node(1, vec![joined, message(0), message(2)]),
            node(2, vec![message(0), message(1), message(2)]),
        ]);
        found.iter().filter(|violation| matches!(violation, Violation::Gap(_))).count()
    }

    #[test]
    fn only_fragmented_messages_of_a_joined_sender_may_be_missing() {
        assert_eq!(gaps_after_missing_a_message(true), 0);
        assert_eq!(gaps_after_missing_a_message(false), 1);
    }
}
