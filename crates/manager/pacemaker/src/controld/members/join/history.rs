//! What a controller knows about the quorum that its CIB has had, and how the join carries it.
//! [`super::candidates`] chooses a CIB by it.

use xml::Element;

use crate::controld::output::LastQuorum;

/// Join request attributes with the fields of a [`Claim`].
pub(super) const HAD_QUORUM: &str = "had-quorum";
const UNPROVEN: &str = "quorum-unproven";
/// Attributes of offers, requests and acknowledgements with the fields of a [`Record`].
pub(super) const LAST_QUORUM: &str = "last-quorum";
const STORED_QUORUM: &str = "stored-quorum";
const QUORATE_EPOCH: &str = "quorate-epoch";
/// Attribute of an acknowledgement: the nodes whose CIBs the DC has compared, if a node outside
/// them may have a newer one.
const COMPARED: &str = "compared-nodes";

/// How certain it is that a node's CIB has all acknowledged changes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) enum QuorumRank {
    /// The node comes from a partition without quorum, or has just started.
    #[default]
    Unknown,
    /// The node's previous ring was quorate, so it received the changes made there. Its CIB may
    /// still lack earlier ones, so this rank does not count if another node reports a later quorate
    /// ring.
    Majority,
    /// The node has had quorum since its last join, so it has every acknowledged change.
    Member,
}

impl QuorumRank {
    const ALL: [(QuorumRank, &'static str); 3] = [
        (QuorumRank::Unknown, "no"),
        (QuorumRank::Majority, "among-majority"),
        (QuorumRank::Member, "since-join"),
    ];

    fn parse(text: Option<&str>) -> QuorumRank {
        let known = QuorumRank::ALL.into_iter().find(|(_, word)| Some(*word) == text);
        known.map(|(quorum_rank, _)| quorum_rank).unwrap_or_default()
    }
}

/// When a CIB last had quorum.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Record {
    /// The last quorate ring that had the CIB.
    pub last: Option<u64>,
    /// The value of `last` before a restart.
    pub stored: Option<u64>,
    /// The CIB's epoch, less the changes that were made without quorum.
    pub epoch: Option<u64>,
}

impl Record {
    fn read(message: &Element) -> Record {
        let number = |name| message.get(name)?.parse().ok();
        Record {
            last: number(LAST_QUORUM),
            stored: number(STORED_QUORUM),
            epoch: number(QUORATE_EPOCH),
        }
    }

    fn write_to(self, message: &mut Element) {
        for (name, number) in
            [(LAST_QUORUM, self.last), (STORED_QUORUM, self.stored), (QUORATE_EPOCH, self.epoch)]
        {
            if let Some(number) = number {
                message.set(name, number.to_string());
            }
        }
    }

    /// See [`COMPARED`].
    pub fn write_ack(self, ack: &mut Element, compared: Option<&[u32]>) {
        self.write_to(ack);
        if let Some(nodes) = compared {
            ack.set(COMPARED, Vec::from_iter(nodes.iter().map(u32::to_string)).join(" "));
        }
    }

    pub fn ring(self) -> Option<u64> {
        self.last.or(self.stored)
    }
}

/// What a join request says about the sender's CIB.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Claim {
    pub rank: QuorumRank,
    /// The sender got its rank without a comparison with the CIBs of a majority.
    pub is_unproven: bool,
    pub record: Record,
}

impl Claim {
    /// `epoch` is that of the CIB. It limits the record, because the file may have been replaced.
    pub fn read(request: &Element, epoch: u64) -> Claim {
        let (rank, mut record) =
            (QuorumRank::parse(request.get(HAD_QUORUM)), Record::read(request));
        record.epoch = match rank {
            QuorumRank::Member if !request.has(UNPROVEN) => record.epoch.and(Some(epoch)),
            _ => record.epoch.map(|it| it.min(epoch)),
        };
        Claim { rank, is_unproven: request.has(UNPROVEN), record }
    }
}

/// This node's quorum history, from its joins and the notifications of the quorum service.
#[derive(Clone, Debug, Default)]
pub(super) struct QuorumHistory {
    ring: u64,
    members: Vec<u32>,
    is_quorate: bool,
    /// Whether the previous ring was quorate.
    was_quorate: bool,
    /// The members that have no newer CIB than this node, as its last join has shown.
    compared: Vec<u32>,
    /// That join has shown it for all nodes, and the quorum has lasted since.
    is_proven: bool,
    /// This node has had quorum since it knew that no member has a newer CIB.
    is_member: bool,
    record: Record,
}

impl QuorumHistory {
    pub fn after_restart(stored: Option<LastQuorum>) -> QuorumHistory {
        let record = Record {
            last: None,
            stored: stored.map(|it| it.ring),
            epoch: stored.and_then(|it| it.epoch),
        };
        QuorumHistory { record, ..QuorumHistory::default() }
    }

    #[cfg(test)]
    pub fn record(&self) -> Record {
        self.record
    }

    /// What to keep on disk for [`QuorumHistory::after_restart`].
    pub fn to_store(&self) -> Option<LastQuorum> {
        Some(LastQuorum { ring: self.record.ring()?, epoch: self.record.epoch })
    }

    /// Call when the DC has accepted this node and synchronized its CIB.
    pub fn joined(&mut self, ack: &Element) {
        let ids = |text: &str| text.split(' ').filter_map(|id| id.parse().ok()).collect();
        self.compared = ack.get(COMPARED).map_or_else(|| self.members.clone(), ids);
        self.is_proven = !ack.has(COMPARED);
        self.was_quorate &= self.is_quorate;
        self.record = Record::read(ack);
        self.review(true);
    }

    /// On the DC: says in an offer that its CIB has all acknowledged changes, if that is known.
    pub fn write_offer(&self, offer: &mut Element) {
        if self.is_current() {
            self.record.write_to(offer);
        }
    }

    /// Whether this node's CIB is known to have all acknowledged changes.
    pub fn is_current(&self) -> bool {
        self.is_member && self.is_proven
    }

    /// Whether the offer shows that the DC's CIB will replace this node's, which has this epoch.
    pub fn is_behind(&self, offer: &Element, epoch: u64) -> bool {
        !self.is_member && Record::read(offer).epoch > Some(epoch)
    }

    /// Call when this node has fetched the CIB that the offer describes.
    pub fn fetched(&mut self, offer: &Element, epoch: u64) {
        if !self.is_member {
            self.record = Record { epoch: Some(epoch), ..Record::read(offer) };
        }
    }

    /// Records a quorum notification.
    pub fn update(&mut self, ring: u64, is_quorate: bool, members: &[u32]) {
        // No join follows a witness's late vote, the loss of a node that had not joined, or a new
        // ring of a lone node.
        let may_gain =
            ring == self.ring || members.len() < self.members.len() || members.len() == 1;
        if ring != self.ring {
            self.was_quorate = self.is_quorate;
        }
        (self.ring, self.is_quorate, self.members) = (ring, is_quorate, members.to_vec());
        self.compared.retain(|node| members.contains(node));
        self.review(may_gain);
    }

    fn review(&mut self, may_gain: bool) {
        let gains = may_gain && self.members.iter().all(|node| self.compared.contains(node));
        self.is_member = self.is_quorate && (self.is_member || gains);
        self.is_proven &= self.is_quorate;
        if self.is_member {
            (self.record.last, self.record.stored) = (Some(self.ring), None);
        }
    }

    /// Call when the CIB has changed. Earlier changes without quorum count only once the CIB is known
    /// to be the newest.
    pub fn on_epoch(&mut self, before: u64, epoch: u64) {
        if self.is_member && (self.is_proven || self.record.epoch.is_none()) {
            self.record.epoch = Some(epoch);
        } else if self.is_member && epoch > before {
            self.record.epoch = self.record.epoch.map(|it| it.saturating_add(1));
        }
    }

    /// Call instead while the join waits for the DC's transition. This node's disk may be one of
    /// the majority that stores the change.
    pub fn on_epoch_before_join(&mut self, before: u64, epoch: u64) {
        let is_next = self.record.epoch == Some(before) && epoch.checked_sub(before) == Some(1);
        match self.is_quorate && is_next {
            true => self.record.epoch = Some(epoch),
            false => self.on_epoch(before, epoch),
        }
    }

    /// Call instead if quorum alone makes the change count:
    ///
    /// - before this controller's first join, when it cannot be a member yet;
    /// - on the DC, while another node waits for its join. That node counts the change, and must not
    ///   overtake the DC by it.
    pub fn on_epoch_unproven(&mut self, before: u64, epoch: u64) {
        if self.is_member || !self.is_quorate {
            self.on_epoch(before, epoch);
        } else if epoch > before {
            self.record.epoch = self.record.epoch.map(|it| it.saturating_add(1));
        }
    }

    pub fn is_proven(&self) -> bool {
        self.is_proven
    }

    pub fn members(&self) -> &[u32] {
        &self.members
    }

    pub fn quorum_rank(&self) -> QuorumRank {
        if self.is_member {
            QuorumRank::Member
        } else if self.was_quorate {
            QuorumRank::Majority
        } else {
            QuorumRank::Unknown
        }
    }

    pub fn write_to(&self, request: &mut Element) {
        let quorum_rank = self.quorum_rank();
        let word = QuorumRank::ALL.into_iter().find(|(known, _)| *known == quorum_rank);
        request.set(HAD_QUORUM, word.map_or("no", |(_, word)| word));
        if quorum_rank != QuorumRank::Unknown && !self.is_proven {
            request.set(UNPROVEN, "true");
        }
        self.record.write_to(request);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cib_keeps_its_last_quorate_ring() {
        let mut history = QuorumHistory::default();
        let announced = |history: &QuorumHistory| {
            let mut request = Element::new("r");
            history.write_to(&mut request);
            Record::read(&request).last
        };
        history.update(4, true, &[1, 2]);
        assert_eq!(announced(&history), None, "it has only just started");
        history.joined(&Element::new("ack"));
        history.update(8, true, &[1, 2]);
        assert_eq!(announced(&history), Some(8));
        history.update(12, false, &[1, 2]);
        assert_eq!(announced(&history), Some(8));
        // The node joins a partition with a more recent CIB.
        history.joined(&Element::new("ack").with(LAST_QUORUM, "10"));
        assert_eq!(announced(&history), Some(10));
        history.update(16, true, &[1, 2]);
        assert_eq!(announced(&history), Some(10), "not joined yet");
    }

    #[test]
    fn a_node_that_lost_quorum_must_rejoin_to_rank_as_member() {
        // Events: `q` is a quorate ring, `-` a ring without quorum, `j` a join.
        let quorum_rank = |events: &str| {
            let mut history = QuorumHistory::default();
            for (ring, event) in events.chars().enumerate() {
                match event {
                    'j' => history.joined(&Element::new("ack")),
                    event => history.update(ring as u64 + 1, event == 'q', &[1, 2]),
                }
            }
            history.quorum_rank()
        };
        for (events, expected) in [
            ("", QuorumRank::Unknown),
            // The node has just started in a running cluster.
            ("q", QuorumRank::Unknown),
            ("-q", QuorumRank::Unknown),
            ("-qj", QuorumRank::Member),
            ("-qjqq", QuorumRank::Member),
            ("-qj-q", QuorumRank::Unknown),
            // It may still have its CIB from the time without quorum, but it has been in a majority
            // since.
            ("-qj-qq", QuorumRank::Majority),
            ("-qj-qj", QuorumRank::Member),
            // The membership changed before any DC was elected.
            ("-qqq", QuorumRank::Majority),
            ("-q-j", QuorumRank::Unknown),
            ("-q-jq", QuorumRank::Unknown),
        ] {
            assert_eq!(quorum_rank(events), expected, "{events}");
        }
    }

    #[test]
    fn a_vote_after_the_join_counts_unless_a_node_has_entered() {
        for (members, stored) in
            [(&[1][..], Some(LastQuorum { ring: 8, epoch: Some(3) })), (&[1, 3], None)]
        {
            let mut history = QuorumHistory::default();
            history.update(4, false, &[1, 2]);
            history.joined(&Element::new("ack"));
            history.update(8, false, members);
            history.update(8, true, members);
            history.on_epoch(2, 3);
            history.update(12, false, members);
            history.on_epoch(3, 4);
            assert_eq!(history.to_store(), stored);
        }
    }

    #[test]
    fn a_change_with_quorum_counts_before_the_join() {
        for (is_quorate, before, stored) in [(true, 5, 6), (false, 5, 5), (true, 7, 5)] {
            let mut history =
                QuorumHistory::after_restart(Some(LastQuorum { ring: 4, epoch: Some(5) }));
            history.update(8, is_quorate, &[1, 2]);
            history.on_epoch_before_join(before, before + 1);
            assert_eq!(history.record().epoch, Some(stored), "{is_quorate} {before}");
        }
    }

    #[test]
    fn quorum_does_not_make_earlier_changes_count() {
        let mut history = QuorumHistory::default();
        history.update(8, false, &[2]);
        history.joined(&Element::new("ack").with(QUORATE_EPOCH, "7").with(COMPARED, "2"));
        history.on_epoch(7, 8);
        history.update(8, true, &[2]);
        history.on_epoch(8, 8);
        history.on_epoch(8, 9);
        let mut request = Element::new("r");
        history.write_to(&mut request);
        let claim = Claim::read(&request, 9);
        assert_eq!((claim.rank, claim.record.epoch), (QuorumRank::Member, Some(8)));
    }

    #[test]
    fn changes_during_a_join_leave_an_outdated_node_behind() {
        let [mut dc, mut outdated] = [15, 13].map(|epoch| {
            QuorumHistory::after_restart(Some(LastQuorum { ring: epoch, epoch: Some(epoch) }))
        });
        for history in [&mut dc, &mut outdated] {
            history.update(20, true, &[1, 2, 3]);
        }
        for step in 0..3 {
            dc.on_epoch_unproven(15 + step, 16 + step);
            outdated.on_epoch_before_join(13 + step, 14 + step);
        }
        assert_eq!([dc, outdated].map(|it| it.record().epoch), [Some(18), Some(16)]);
    }

    #[test]
    fn a_change_before_the_first_join_counts_only_with_quorum() {
        for (is_quorate, epoch) in [(true, 8), (false, 7)] {
            let stored = LastQuorum { ring: 4, epoch: Some(7) };
            let mut history = QuorumHistory::after_restart(Some(stored));
            history.update(8, is_quorate, &[1]);
            history.on_epoch_unproven(7, 8);
            assert_eq!(history.to_store(), Some(LastQuorum { epoch: Some(epoch), ..stored }));
        }
    }

    #[test]
    fn the_changes_of_a_lone_node_count_once_a_new_ring_gives_it_quorum() {
        let mut it = QuorumHistory::default();
        it.update(4, false, &[1]);
        it.joined(&Element::new("ack").with(COMPARED, "1").with(QUORATE_EPOCH, "8"));
        it.update(12, true, &[1]);
        it.on_epoch(8, 9);
        assert_eq!(it.record(), Record { last: Some(12), stored: None, epoch: Some(9) });
    }
}
