//! Filters incoming udp and udpu packets by source address and node id.
//!
//! Two clusters may share a multicast group by mistake. Upstream filters only with `udpu` and
//! `knet`; with `udp`, an unlisted node blocks its ring permanently. On any transport, a node that
//! uses another node's id keeps the ring from stabilising. Both cases are logged once per address.
//!
//! Source: `spec/totem.md` §10; an experiment with two rings of Debian's corosync 3.1.7 in one
//! multicast group.

use super::Member;
use base::{NodeId, Time};
use knet::signs::{DOCTOR, Series, Sign};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use totem::wire::{Header, Kind};

/// Limits the remembered addresses, since source addresses can be forged.
const LOGGED_MAX: usize = 32;

/// Why a packet is dropped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Refusal {
    /// Its sender is not in the node list.
    Unlisted,
    /// Its sender uses another node's id.
    WrongId {
        claimed: NodeId,
        /// The id for that address in the nodelist; `None` if it is unlisted and uses our id.
        known: Option<NodeId>,
    },
}

#[derive(Debug, Default)]
pub(super) struct SourceFilter {
    logged: BTreeSet<IpAddr>,
    /// Addresses whose last join or merge-detect message had a wrong id.
    wrong: BTreeSet<IpAddr>,
    refused: u64,
    /// The listed ids that were used from another address, with the latest such address.
    claims: BTreeMap<NodeId, (IpAddr, Series)>,
}

/// Checks a packet. Returns `Ok(true)` if it confirms that its sender uses the right id, and
/// `Ok(false)` if it has no id to check. If `members` is empty, every address is allowed.
fn check_source(
    me: Member,
    members: &[Member],
    block_unlisted: bool,
    from: IpAddr,
    data: &[u8],
) -> Result<bool, Refusal> {
    let listed = members.iter().find(|member| member.addr == from).map(|member| member.node);
    if listed.is_none() && block_unlisted && !members.is_empty() {
        return Err(Refusal::Unlisted);
    }
    // Only join and merge-detect messages are checked; byte 3 is the type. They identify their
    // sender, are rare, and precede all other traffic.
    if !matches!(data.get(3), Some(kind) if [Kind::Join as u8, Kind::MergeDetect as u8].contains(kind))
    {
        return Ok(false);
    }
    let Some(claimed) =
        Header::decode(data).ok().and_then(|header| NodeId::from_wire(header.nodeid))
    else {
        return Ok(false);
    };
    let is_wrong = match listed {
        Some(known) => known != claimed,
        None => claimed == me.node && from != me.addr,
    };
    if is_wrong { Err(Refusal::WrongId { claimed, known: listed }) } else { Ok(true) }
}

impl SourceFilter {
    /// Whether to accept a packet. All packets of a node with a wrong id are dropped, or its ring
    /// would keep disturbing this one.
    pub(super) fn admit(
        &mut self,
        me: Member,
        members: &[Member],
        block_unlisted: bool,
        from: IpAddr,
        data: &[u8],
    ) -> bool {
        if data.starts_with(DOCTOR) {
            return false;
        }
        match check_source(me, members, block_unlisted, from, data) {
            Ok(has_valid_id) => {
                if has_valid_id {
                    self.wrong.remove(&from);
                }
                let is_wrong = !self.wrong.is_empty() && self.wrong.contains(&from);
                self.refused += u64::from(is_wrong);
                !is_wrong
            }
            Err(refusal) => {
                if matches!(refusal, Refusal::WrongId { .. }) && self.wrong.len() < LOGGED_MAX {
                    self.wrong.insert(from);
                }
                if let Refusal::WrongId { claimed: id, .. } = refusal
                    && (id == me.node || members.iter().any(|it| it.node == id))
                {
                    let (address, series) =
                        self.claims.entry(id).or_insert((from, Series::default()));
                    *address = from;
                    series.add(qb::mainloop::now());
                }
                self.refuse(from, refusal);
                false
            }
        }
    }

    /// Counts a rejected packet, and logs the first one from each address.
    fn refuse(&mut self, from: IpAddr, refusal: Refusal) {
        self.refused += 1;
        if self.logged.len() >= LOGGED_MAX || !self.logged.insert(from) {
            base::debug!(sub: "TOTEM", "Packet rejected from {from}");
            return;
        }
        match refusal {
            Refusal::Unlisted => base::warning!(
                sub: "TOTEM",
                "Packets from {from} are ignored: the address is not in the nodelist. Add the node \
                 to corosync.conf and reload (corosync-cfgtool -R). If it belongs to another \
                 cluster, give that cluster a different mcastport."
            ),
            Refusal::WrongId { claimed, known: Some(known) } => base::warning!(
                sub: "TOTEM",
                "Packets from {from} are ignored: the sender uses node id {claimed}, but the local \
                 nodelist gives its address id {known}. Make corosync.conf the same on both nodes."
            ),
            Refusal::WrongId { claimed, known: None } => base::warning!(
                sub: "TOTEM",
                "Packets from {from} are ignored: the sender uses this node's id {claimed}. Give \
                 each node its own nodeid in corosync.conf."
            ),
        }
    }

    /// Resets the state after a nodelist change, so that rejections are logged again.
    pub(super) fn reset(&mut self) {
        self.logged.clear();
        self.wrong.clear();
    }

    pub(super) fn signs(&self, now: Time) -> Vec<(NodeId, Sign)> {
        let current = self.claims.iter().filter(|(_, (_, series))| series.lasts(now));
        current.map(|(id, (from, _))| (*id, Sign::OtherAddress(*from))).collect()
    }

    /// Packets refused so far.
    pub(super) fn refused(&self) -> u64 {
        self.refused
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(node: u32) -> Member {
        Member { node: NodeId(node), addr: IpAddr::from([10, 0, 0, node as u8]) }
    }

    /// A little-endian Totem header (magic, version, type, encapsulation, sender), padded with
    /// zeros.
    fn message(kind: Kind, node: u32) -> Vec<u8> {
        let mut data = vec![0x70, 0xc0, 3, kind as u8, 0];
        data.extend_from_slice(&node.to_le_bytes());
        data.extend_from_slice(&[0; 40]);
        data
    }

    #[test]
    fn unlisted_addresses_and_wrong_ids_are_rejected() {
        let list = [member(1), member(2), member(3)];
        let wrong = |claimed, known: Option<u32>| {
            Err(Refusal::WrongId { claimed: NodeId(claimed), known: known.map(NodeId) })
        };
        for (members, block, from, kind, claimed, expected) in [
            (&list[..], true, 2, Kind::Join, 2, Ok(true)),
            (&list, true, 4, Kind::Join, 4, Err(Refusal::Unlisted)),
            (&list, true, 4, Kind::Token, 4, Err(Refusal::Unlisted)),
            (&list, false, 4, Kind::Join, 4, Ok(true)),
            (&list, false, 4, Kind::Join, 1, wrong(1, None)),
            (&list, true, 3, Kind::Join, 2, wrong(2, Some(3))),
            // A leave message has no sender id, and other nodes may retransmit multicasts.
            (&list, true, 3, Kind::Join, 0, Ok(false)),
            (&list, true, 3, Kind::Mcast, 2, Ok(false)),
            // No nodelist, as with Corosync 1 and 2.
            (&[], true, 2, Kind::Join, 2, Ok(true)),
            (&[], true, 2, Kind::MergeDetect, 1, wrong(1, None)),
            // Our own broadcasts are looped back.
            (&[], true, 1, Kind::Join, 1, Ok(true)),
        ] {
            let from = member(from).addr;
            let verdict = check_source(member(1), members, block, from, &message(kind, claimed));
            assert_eq!(verdict, expected, "{from} as {claimed}, {kind:?}");
        }
    }

    #[test]
    fn a_corrected_id_is_accepted() {
        let list = [member(1), member(2), member(3)];
        let mut source_filter = SourceFilter::default();
        let mut admit = |kind, claimed| {
            source_filter.admit(member(1), &list, true, member(3).addr, &message(kind, claimed))
        };
        assert!(admit(Kind::Mcast, 3));
        assert!(!admit(Kind::Join, 2));
        assert!(!admit(Kind::Mcast, 2));
        assert!(admit(Kind::Join, 3));
        assert!(admit(Kind::Mcast, 3));
        assert!(
            !source_filter.admit(member(1), &list, true, member(2).addr, b"QDOC...")
                && source_filter.refused() == 2
        );
    }

    #[test]
    fn invalid_packets_are_left_to_the_ring() {
        for length in 0..20 {
            let data = vec![3; length];
            assert_eq!(check_source(member(1), &[], true, member(2).addr, &data), Ok(false));
        }
    }

    #[test]
    fn remembered_addresses_are_bounded() {
        let mut source_filter = SourceFilter::default();
        for number in 0..10_000u32 {
            source_filter.refuse(IpAddr::from(number.to_be_bytes()), Refusal::Unlisted);
        }
        assert_eq!((source_filter.refused(), source_filter.logged.len()), (10_000, LOGGED_MAX));
    }
}
