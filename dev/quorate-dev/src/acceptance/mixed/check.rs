//! Checks the test clients' records against the engine's guarantees for a process group.
//!
//! A record lists the events that one *incarnation* of a client received, that is, one connection
//! to the engine.
//!
//! - *Integrity*: a message is delivered as it was sent, at most once.
//! - *Per sender*: a member's messages arrive without gaps, starting from its first if it joined
//!   after the receiver. Nothing is delivered from non-members.
//! - *Total order*: two clients deliver the messages they have in common in the same order.
//! - *Own messages*: a client that exits cleanly has delivered everything it sent.
//! - *Memberships*: a ring ID has the same members everywhere.
//! - *Virtual synchrony*: clients that move together from one membership to the next deliver the
//!   same events in between, in the same order. Messages fragmented by the client library are
//!   exempt, because a new member may miss the first fragment.
//!
//! One deviation is tolerated on Debian's engine. If a new membership interrupts its
//! synchronisation, it does not report nodes lost in between (`corosync-services.md` §5.8: the down
//! list covers only the last change). So where its record skips a ring number (they increase by
//! four), an apparently continuous member may have left and rejoined.
//!
//! This module does no I/O. Source: `spec/corosync-services.md` §5.5, §5.8, `spec/totem.md` §9.

use std::collections::BTreeMap;

use crate::helpers::talk::is_fragmented;

use super::record::{Cause, Event, MessageId, Record, Ring};

/// Maximum number of violations reported per kind.
const REPORTED_MAX: usize = 6;
/// How many messages from our engine a new member may miss: the one in transit when it joined, and
/// a few delivered before its join was announced.
const MISSED_MAX: usize = 4;

/// Returns the violations found in these records.
pub(crate) fn check(records: &[Record]) -> Vec<String> {
    let mut found = Vec::new();
    for record in records {
        found.extend(senders(record).into_iter().take(REPORTED_MAX));
        found.extend(own(record));
    }
    found.extend(order(records).into_iter().take(REPORTED_MAX));
    found.extend(memberships(records).into_iter().take(REPORTED_MAX));
    found.extend(synchrony(records).into_iter().take(REPORTED_MAX));
    found
}

/// The next message expected from a sender.
#[derive(Clone, Copy)]
enum Expect {
    /// The sender joined after this client: number 0 of a new incarnation.
    First,
    /// The sender was already a member, or arrived in a merge: any number.
    Any,
    /// The successor of this message.
    After(MessageId),
}

/// Checks the *integrity* and *per sender* guarantees.
fn senders(record: &Record) -> Vec<String> {
    let mut found = Vec::new();
    // Process ID and next expected message, by node.
    let mut present: BTreeMap<u32, (u32, Expect)> = BTreeMap::new();
    // Highest message number per incarnation, to check senders that rejoin.
    let mut highest: BTreeMap<(u32, u32), u32> = BTreeMap::new();
    for (at, event) in record.events.iter().enumerate() {
        match event {
            Event::Present { node, pid } => {
                present.insert(*node, (*pid, Expect::Any));
            }
            Event::Joined { node, pid, why } => {
                let expect = if *why == Cause::Process { Expect::First } else { Expect::Any };
                present.insert(*node, (*pid, expect));
            }
            Event::Left { node, pid, .. } => {
                // The node's next process may have joined already.
                if present.get(node).is_some_and(|(known, _)| known == pid) {
                    present.remove(node);
                }
            }
            Event::Garbled { node } => {
                found.push(format!("{record}: a message of node {node} is corrupted"));
            }
            Event::Ring { .. } => {}
            Event::Message(id) => {
                let known = highest.get(&(id.node, id.incarnation)).copied();
                let why = match present.get(&id.node).map(|(_, expect)| *expect) {
                    None => Some("was delivered, but its sender is not a member".to_owned()),
                    Some(Expect::First) if id.count != 0 => {
                        Some("is the first from a new sender; expected message 0".to_owned())
                    }
                    Some(Expect::First | Expect::Any) => known
                        .filter(|known| id.count <= *known)
                        .map(|k| format!("was delivered after message {k}")),
                    Some(Expect::After(last)) => {
                        let next = MessageId { count: last.count.wrapping_add(1), ..last };
                        let is_tolerated = || {
                            known.is_none_or(|known| id.count > known) && may_omit_leave(record, at)
                        };
                        (*id != next && !is_tolerated())
                            .then(|| format!("is out of sequence after {last}"))
                    }
                };
                if let Some(why) = why {
                    found.push(format!("{record}: {id} {why}"));
                }
                present.entry(id.node).and_modify(|(_, expect)| *expect = Expect::After(*id));
                highest
                    .insert((id.node, id.incarnation), known.map_or(id.count, |k| k.max(id.count)));
            }
        }
    }
    found
}

/// Whether Debian's engine may have omitted a leave near this event: ring numbers were skipped at
/// or between the surrounding memberships.
fn may_omit_leave(record: &Record, at: usize) -> bool {
    let ring = |event: &Event| match event {
        Event::Ring { ring, .. } => Some(*ring),
        _ => None,
    };
    let mut before = record.events[..at].iter().rev().filter_map(ring);
    let (last, older) = (before.next(), before.next());
    let next = record.events[at..].iter().find_map(ring);
    record.is_debian
        && [(older, last), (last, next)]
            .iter()
            .any(|(from, to)| from.zip(*to).is_some_and(|(from, to)| skips(from, to)))
}

/// Whether there was a ring in between. Consecutive ring numbers differ by four.
fn skips(from: Ring, to: Ring) -> bool {
    to.seq > from.seq + 4
}

/// Checks the *own messages* guarantee.
fn own(record: &Record) -> Option<String> {
    let sent = record.ended?;
    let own = record
        .messages()
        .filter(|id| (id.node, id.incarnation) == (record.node, record.incarnation));
    let delivered = own.count();
    (delivered != sent as usize)
        .then(|| format!("{record}: sent {sent} messages, but received {delivered} of them"))
}

fn order(records: &[Record]) -> Vec<String> {
    let mut found = Vec::new();
    let places: Vec<BTreeMap<MessageId, usize>> = records
        .iter()
        .map(|record| record.messages().enumerate().map(|(at, id)| (id, at)).collect())
        .collect();
    for (a, record) in records.iter().enumerate() {
        for (other, places) in records.iter().zip(&places).take(a) {
            let mut last: Option<usize> = None;
            for (id, at) in record.messages().filter_map(|id| Some((id, *places.get(&id)?))) {
                if last.is_some_and(|last| at < last) {
                    found.push(format!(
                        "{record} and {other}: {id} is delivered in a different order"
                    ));
                    break;
                }
                last = Some(at);
            }
        }
    }
    found
}

fn memberships(records: &[Record]) -> Vec<String> {
    let mut found = Vec::new();
    let mut known: BTreeMap<Ring, (&Record, &[u32])> = BTreeMap::new();
    for record in records {
        for event in &record.events {
            let Event::Ring { ring, members } = event else { continue };
            let (who, expected) = known.entry(*ring).or_insert((record, members));
            if *expected != *members {
                found.push(format!(
                    "{record}: {ring} has the members {members:?}, but {who} recorded {expected:?}"
                ));
            }
        }
    }
    found
}

/// Two consecutive memberships and the members that moved between them together.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct ViewChange {
    from: Ring,
    to: Ring,
    survivors: Vec<u32>,
}

/// An event delivered between two memberships.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Delivery {
    Message(MessageId),
    Joined { node: u32, pid: u32 },
    Left { node: u32 },
}

fn describe(delivery: Option<&Delivery>) -> String {
    match delivery {
        Some(Delivery::Message(id)) => id.to_string(),
        Some(Delivery::Joined { node, pid }) => format!("process {pid} of node {node} joins"),
        Some(Delivery::Left { node }) => format!("the process of node {node} leaves"),
        None => "no event".to_owned(),
    }
}

/// What one client delivered between two consecutive memberships.
struct Interval<'a> {
    record: &'a Record,
    /// Whether the client joined during this interval.
    is_first: bool,
    /// Nodes that were not in the client's previous membership. The client may miss their first
    /// messages: it cannot reassemble one that was already partly sent, nor those that share its
    /// packets (`totem.md` §8.4).
    fresh: Vec<u32>,
    deliveries: Vec<Delivery>,
}

fn intervals(record: &Record) -> Vec<(ViewChange, Interval<'_>)> {
    let mut found = Vec::new();
    let mut from: Option<(Ring, Vec<u32>)> = None;
    let mut deliveries = Vec::new();
    let mut lost = Vec::new();
    // New nodes in this interval and in the next.
    let (mut fresh, mut next_fresh) = (Vec::new(), Vec::new());
    let mut is_first = true;
    // Clients receive membership events even before they join a group.
    let is_own =
        |event: &Event| matches!(event, Event::Joined { node, .. } if *node == record.node);
    let start = record.events.iter().position(is_own).unwrap_or(record.events.len());
    for event in &record.events[start..] {
        match event {
            Event::Present { .. } | Event::Garbled { .. } => {}
            Event::Message(id) if is_fragmented(id.count) => {}
            Event::Message(id) => deliveries.push(Delivery::Message(*id)),
            Event::Joined { node, pid, why: Cause::Process } => {
                deliveries.push(Delivery::Joined { node: *node, pid: *pid });
            }
            Event::Left { node, why: Cause::Process, .. } => {
                deliveries.push(Delivery::Left { node: *node })
            }
            Event::Joined { node, .. } => next_fresh.push(*node),
            Event::Left { node, .. } => lost.push(*node),
            Event::Ring { ring, members } => {
                let deliveries = std::mem::take(&mut deliveries);
                let lost = std::mem::take(&mut lost);
                // A node counts as new until a message from it is delivered.
                let has_sent = |node: &u32| {
                    deliveries.iter().any(
                        |delivery| matches!(delivery, Delivery::Message(id) if id.node == *node),
                    )
                };
                next_fresh.extend(fresh.iter().filter(|node| !has_sent(node)));
                let was_fresh = std::mem::replace(&mut fresh, std::mem::take(&mut next_fresh));
                let is_repeated = from.as_ref().is_some_and(|(from, _)| from == ring);
                if from.is_none() || is_repeated {
                    fresh.clone_from(members);
                }
                if is_repeated {
                    // A client that joins during synchronisation gets the membership twice, at once
                    // and on completion. Start at the second.
                    is_first = false;
                    continue;
                }
                if let Some((from, mut survivors)) = from.replace((*ring, members.clone())) {
                    if record.is_debian && skips(from, *ring) {
                        is_first = false;
                        continue;
                    }
                    survivors.retain(|node| !lost.contains(node) && members.contains(node));
                    let view_change = ViewChange { from, to: *ring, survivors };
                    found.push((
                        view_change,
                        Interval { record, is_first, fresh: was_fresh, deliveries },
                    ));
                    is_first = false;
                }
            }
        }
    }
    found
}

fn synchrony(records: &[Record]) -> Vec<String> {
    let mut together: BTreeMap<ViewChange, Vec<Interval<'_>>> = BTreeMap::new();
    for (view_change, interval) in records.iter().flat_map(intervals) {
        together.entry(view_change).or_default().push(interval);
    }
    let is_ours = |id: &MessageId| {
        let is_match =
            |record: &&Record| (record.node, record.incarnation) == (id.node, id.incarnation);
        records.iter().find(is_match).is_some_and(|record| !record.is_debian)
    };
    let mut found = Vec::new();
    for (view_change, intervals) in &together {
        for (at, one) in intervals.iter().enumerate() {
            for other in &intervals[..at] {
                let (mine, theirs) = (since_join(one, other), since_join(other, one));
                found.extend(too_many_missed(mine, theirs, other, is_ours));
                found.extend(too_many_missed(theirs, mine, one, is_ours));
                let (mine, theirs) =
                    (without_missable(mine, theirs, other), without_missable(theirs, mine, one));
                if mine == theirs {
                    continue;
                }
                let place = mine.iter().zip(&theirs).take_while(|(a, b)| a == b).count();
                found.push(format!(
                    "{} and {} received {} and {} events between {} and {}; the first that \
                     differs is number {place}: {} instead of {}",
                    one.record,
                    other.record,
                    mine.len(),
                    theirs.len(),
                    view_change.from,
                    view_change.to,
                    describe(mine.get(place)),
                    describe(theirs.get(place))
                ));
            }
        }
    }
    found
}

/// The events of `one` since `other` joined; all of them if `other` was already a member.
fn since_join<'a>(one: &'a Interval<'_>, other: &Interval<'_>) -> &'a [Delivery] {
    let (node, pid) = (other.record.node, other.record.pid);
    let joined =
        one.deliveries.iter().rposition(|delivery| *delivery == Delivery::Joined { node, pid });
    match joined {
        // The new member starts at the membership event that directly follows its own join.
        Some(at) if other.is_first => &one.deliveries[at + 1..],
        _ => &one.deliveries,
    }
}

/// Omits the initial messages that `other` may have missed from new nodes.
fn without_missable(
    deliveries: &[Delivery],
    theirs: &[Delivery],
    other: &Interval<'_>,
) -> Vec<Delivery> {
    deliveries
        .iter()
        .filter(|delivery| missable(delivery, theirs, other).is_none())
        .copied()
        .collect()
}

/// The message's ID, if `delivery` is an initial message that `other` may have missed: it is from a
/// new node, and precedes that node's first message in `theirs`, the deliveries of `other`.
fn missable(delivery: &Delivery, theirs: &[Delivery], other: &Interval<'_>) -> Option<MessageId> {
    let message = |delivery: &Delivery| match delivery {
        Delivery::Message(id) => Some(*id),
        Delivery::Joined { .. } | Delivery::Left { .. } => None,
    };
    let id = message(delivery).filter(|id| other.fresh.contains(&id.node))?;
    let first = theirs.iter().filter_map(message).find(|there| there.node == id.node);
    let is_missable =
        first.is_none_or(|first| first.incarnation == id.incarnation && id.count < first.count);
    is_missable.then_some(id)
}

/// Reports a violation if `other` missed more than [`MISSED_MAX`] initial messages from our
/// engines. They send the rest of a partly sent message in separate packets, so no later message is
/// lost with it. `is_ours` selects the senders that use our engine.
fn too_many_missed(
    deliveries: &[Delivery],
    theirs: &[Delivery],
    other: &Interval<'_>,
    is_ours: impl Fn(&MessageId) -> bool,
) -> Option<String> {
    let has_sent = |id: &MessageId| {
        theirs
            .iter()
            .any(|delivery| matches!(delivery, Delivery::Message(there) if there.node == id.node))
    };
    let missed = deliveries.iter().filter_map(|delivery| missable(delivery, theirs, other));
    let missed: Vec<MessageId> = missed.filter(|id| is_ours(id) && has_sent(id)).collect();
    (missed.len() > MISSED_MAX).then(|| {
        let (record, count) = (other.record, missed.len());
        format!("{record}: lacks {count} messages after its join, starting with {}", missed[0])
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a record from comma-separated events, in the format that `record.rs` describes. The
    /// process ID is ten times the node ID.
    fn record(node: u32, incarnation: u32, line: &str) -> Record {
        let text = format!("me {node} {incarnation} {}\n{}\n", node * 10, line.replace(", ", "\n"));
        Record::parse(&text).unwrap()
    }

    /// Builds two consistent records, then modifies the second.
    fn two(change: impl Fn(&str) -> String) -> Vec<String> {
        let line = "p 1 10, j 2 20 1, r 1 4 1 2, m 1 0 0, m 2 0 0, m 1 0 1, l 1 10 0, r 2 8 2, m 2 0 1, \
                    j 1 10 0, r 1 12 1 2, m 1 0 5, m 2 0 2, l 3 30 0, r 1 16 1 2, end 3";
        let first = "j 1 10 1, r 1 4 1 2, j 2 20 1, m 1 0 0, m 2 0 0, m 1 0 1, l 2 20 0, r 1 8 1, \
                     m 1 0 2, m 1 0 3, m 1 0 4, j 2 20 0, r 1 12 1 2, m 1 0 5, m 2 0 2, l 3 30 0, \
                     r 1 16 1 2, end 6";
        check(&[record(1, 0, first), record(2, 0, &change(line))])
    }

    #[test]
    fn consistent_records_pass() {
        assert_eq!(two(str::to_owned), Vec::<String>::new());
        assert_eq!(check(&[]), Vec::<String>::new());
    }

    #[test]
    fn every_violation_is_reported() {
        let cases = [
            ("m 2 0 1, ", "", "out of sequence"), // a gap
            ("m 2 0 0, m 1 0 1", "m 1 0 1, m 2 0 0", "different order"), // reordered
            ("m 2 0 1, ", "m 2 0 1, m 2 0 1, ", "after"), // a duplicate
            ("m 2 0 1, ", "m 2 0 1, m 1 0 2, ", "is not a member"),
            ("m 1 0 5", "m 1 0 1", "after message 1"), // an old message after a rejoin
            ("m 1 0 0, ", "bad 1, ", "is corrupted"),
            ("end 3", "end 4", "sent 4 messages, but received 3"),
            ("r 1 12 1 2", "r 1 12 1 2 3", "recorded [1, 2]"),
            ("m 2 0 2, l 3", "l 3", "between ring"), // same view change, one message missing
        ];
        for (from, to, what) in cases {
            let found = two(|line| {
                assert!(line.contains(from), "{from}");
                line.replacen(from, to, 1)
            });
            assert!(found.iter().any(|text| text.contains(what)), "{from} -> {to}: {found:?}");
        }
    }

    /// Only Debian's engine may omit a leave.
    #[test]
    fn omitted_leave_is_tolerated_on_debian() {
        let line = "p 1 10, j 2 20 1, r 1 4 1 2, m 1 0 0, m 1 0 4, l 3 30 0, r 1 16 1 2, m 1 0 7";
        let ours = record(2, 0, line);
        assert_eq!(check(std::slice::from_ref(&ours)).len(), 2);
        assert_eq!(check(&[Record { is_debian: true, ..ours }]).len(), 0);
        let steady = record(2, 0, &line.replace("r 1 16", "r 1 8"));
        assert_eq!(check(&[Record { is_debian: true, ..steady }]).len(), 2);
    }

    #[test]
    fn new_sender_must_start_at_zero() {
        let one = "j 1 10 1, r 1 4 1 2, j 2 20 1, m 2 7 1, end 0";
        let found = check(&[record(1, 0, one)]);
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].contains("expected message 0"), "{found:?}");
    }

    #[test]
    fn late_member_is_compared_from_its_join() {
        let old = "j 1 10 1, r 1 4 1 2, m 1 0 0, j 2 20 1, m 1 0 1, m 1 0 2, r 1 8 1 2";
        let new = "r 1 4 1 2, p 1 10, j 2 20 1, r 1 4 1 2, m 1 0 1, m 1 0 2, r 1 8 1 2";
        assert_eq!(check(&[record(1, 0, old), record(2, 0, new)]), Vec::<String>::new());
        // The client joined before the ring was synchronised.
        let early = "p 1 10, j 2 20 1, r 1 4 1 2, m 1 0 0, r 1 4 1 2, m 1 0 1, m 1 0 2, r 1 8 1 2";
        let before = "j 1 10 1, j 2 20 1, m 1 0 0, r 1 4 1 2, m 1 0 1, m 1 0 2, r 1 8 1 2";
        assert_eq!(check(&[record(1, 0, before), record(2, 0, early)]), Vec::<String>::new());
        let short = new.replace("m 1 0 2, ", "");
        let found = check(&[record(1, 0, old), record(2, 0, &short)]);
        assert!(found.iter().any(|text| text.contains("1 and 2 events")), "{found:?}");
    }

    #[test]
    fn the_first_messages_of_the_others_may_be_missing_after_a_merge() {
        let one = "j 1 10 1, r 1 4 1, j 2 20 0, r 1 8 1 2, m 1 0 0, m 1 0 1, m 2 0 3, m 1 0 2, r 1 12 1 2";
        let two = "j 2 20 1, r 2 4 2, m 2 0 0, m 2 0 1, m 2 0 2, j 1 10 0, r 1 8 1 2, m 1 0 1, m 2 0 3, m 1 0 2, r 1 12 1 2";
        let of = |two: &str| check(&[record(1, 0, one), record(2, 0, two)]);
        assert_eq!(of(two), Vec::<String>::new());
        // Only initial messages from other nodes may be missing.
        assert!(!of(&two.replace("m 1 0 2, ", "")).is_empty());
        assert!(!of(&two.replace("m 2 0 3, ", "")).is_empty());
        // Later nothing may be missing.
        let late = |line: &str| line.replace("m 1 0 1", "r 1 10 1 2, m 1 0 1");
        let one = record(1, 0, &late(one).replace("m 1 0 0, ", ""));
        let two = record(2, 0, &late(two).replace("m 1 0 1, ", ""));
        assert!(!check(&[one, two]).is_empty());
    }

    #[test]
    fn missed_messages_are_limited() {
        let many = |from: u32| (from..9).map(|n| format!("m 1 0 {n}, ")).collect::<String>();
        let one = format!("j 1 10 1, r 1 4 1, j 2 20 0, r 1 8 1 2, {}r 1 12 1 2", many(0));
        let two = |from| {
            record(
                2,
                0,
                &format!("j 2 20 1, r 2 4 2, j 1 10 0, r 1 8 1 2, {}r 1 12 1 2", many(from)),
            )
        };
        assert_eq!(check(&[record(1, 0, &one), two(1)]), Vec::<String>::new());
        let found = check(&[record(1, 0, &one), two(7)]);
        assert!(found.iter().any(|text| text.contains("lacks 7")), "{found:?}");
        // The limit does not apply to Debian's engine.
        let debian = Record { is_debian: true, ..record(1, 0, &one) };
        assert_eq!(check(&[debian, two(7)]), Vec::<String>::new());
    }

    #[test]
    fn partitioned_members_are_not_compared() {
        // Node 2 lost node 1 in between, so their deliveries may differ.
        let one = "j 1 10 1, r 1 4 1 2, j 2 20 1, m 2 0 0, r 1 8 1 2";
        let two = "j 2 20 1, r 1 4 1 2, m 2 0 0, m 2 0 1, l 1 10 0, j 1 10 0, r 1 8 1 2";
        assert_eq!(check(&[record(1, 0, one), record(2, 0, two)]), Vec::<String>::new());
    }
}
