//! Decides when a sick node leaves the ring, and when it returns.
//!
//! Each member votes against a node that has made the ring lose its token twice in a minute. If all
//! do, the resource manager drains the node. When it is empty, it stops Pacemaker and leaves, and
//! the members bar it. It keeps asking to merge, so they alone decide on its return: when all of
//! them find its paths clean, or as soon as one of them needs it.
//!
//! Source: `spec/sick-nodes.md`.

#[cfg(test)]
pub(crate) mod tests;

use std::time::Duration;

use base::Time;
use totem::Contact;

use crate::drain::Drain;
use crate::judge::Reports;
use crate::report::{Stage, Vote};
use crate::verdict::{State, Symptom, Verdict};

const STALLS_MIN: u32 = 2;
/// How long the paths must be clean before the node returns. It doubles with each relapse.
const CLEAN_FIRST: Duration = Duration::from_secs(30);
const CLEAN_LONGEST: Duration = Duration::from_secs(600);
/// After this time without an exclusion, the next one counts as the first.
const RELAPSE_TIME: Duration = Duration::from_secs(3600);
/// An answer of the resource manager outlasts its report by this time, which covers an election.
const ANSWER_LIFETIME: Duration = Duration::from_secs(10);
/// How long the members wait for the leave message of a node that is ready to go.
const FAREWELL_TIME: Duration = Duration::from_millis(400);
/// The members have barred a node this long after it left.
const BARRING_TIME: Duration = Duration::from_secs(1);
/// A node that is silent for less than this time answers pings.
const SILENCE_MIN: Duration = Duration::from_millis(400);

pub(crate) struct Facts<'a> {
    pub me: u32,
    pub members: &'a [u32],
    pub reports: &'a Reports,
    /// False while the members' reports for a new ring are still arriving.
    pub is_settled: bool,
    /// The token is lost, and no new ring has formed yet.
    pub is_stalled: bool,
    pub verdicts: &'a [Verdict],
    pub acts: bool,
    pub is_quorate: bool,
    /// Whether the resource manager runs on a member.
    pub has_manager: &'a dyn Fn(u32) -> bool,
    /// Whether the other members keep quorum without this node.
    pub can_spare: &'a dyn Fn(u32) -> bool,
    /// How long no link to a node has answered.
    pub silent_for: &'a dyn Fn(u32) -> Duration,
    /// Whether a link to a node is without fault now, and this node has not just paused.
    pub is_clean: &'a dyn Fn(u32) -> bool,
    /// A node that is silent for this long has failed.
    pub detection_time: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Phase {
    #[default]
    Idle,
    /// All other members vote against the node, which may be this one.
    Agreed { node: u32, ready_since: Option<Time> },
    /// This member bars the node.
    Barring { node: u32, clean_since: Time },
    /// This node has left, and waits until the members admit it.
    Waiting { since: Time },
    /// This node has left members that cannot bar it, and decides on its return itself.
    Isolated { clean_since: Time },
}

#[derive(Debug, Default)]
pub(crate) struct Action {
    phase: Phase,
    vote: Option<Vote>,
    /// The resource manager's answer, and when it was last reported.
    answer: Option<(Drain, Time)>,
    /// The other members before this node left.
    peers: Vec<u32>,
    clean_time: Duration,
    /// The node of the last exclusion, and its end.
    last: Option<(u32, Time)>,
    /// The resource manager has run on a member.
    was_managed: bool,
}

impl Facts<'_> {
    /// Whether all members except `node` vote. One that admits the node would break the ring again
    /// and again.
    pub fn can_exclude(&self, node: u32) -> bool {
        let votes = |it: u32| self.reports.get(&it).is_some_and(|report| report.votes);
        self.acts
            && self.is_quorate
            && self.others(node).count() >= 2
            && self.others(node).all(votes)
    }

    fn others(&self, node: u32) -> impl Iterator<Item = u32> {
        self.members.iter().copied().filter(move |it| *it != node)
    }

    fn is_managed(&self) -> bool {
        self.members.iter().any(|it| (self.has_manager)(*it))
    }

    /// The other members' votes about a node, as far as their reports have arrived.
    fn stages(&self, node: u32) -> impl Iterator<Item = Option<Stage>> {
        let reports = self.others(node).filter_map(|it| self.reports.get(&it));
        reports.map(move |report| report.vote.filter(|it| it.node == node).map(|it| it.stage))
    }

    fn all_vote(&self, node: u32, stage: Stage) -> bool {
        self.can_exclude(node) && self.stages(node).all(|it| it == Some(stage))
    }

    /// Whether the members no longer agree to do without a node.
    fn is_vetoed(&self, node: u32) -> bool {
        !self.acts
            || !self.is_quorate
            || self.stages(node).any(|it| it.is_none())
            || self.is_settled && !(self.can_exclude(node) && (self.can_spare)(node))
    }

    fn guilty(&self) -> impl Iterator<Item = &Verdict> {
        self.verdicts.iter().filter(|verdict| {
            verdict.stalls >= STALLS_MIN
                && verdict.place.peer.is_none()
                && verdict.symptom != Symptom::Disk
                && (self.can_spare)(verdict.place.node)
        })
    }

    /// Members that do not vote cannot call this node back, so no service may depend on it.
    fn must_leave_alone(&self) -> bool {
        // A path between two nodes that do not report may be bad, too.
        let unknown = self.others(self.me).filter(|it| !self.reports.contains_key(it)).count();
        let is_certain = |it: &Verdict| unknown < 2 || matches!(it.symptom, Symptom::Pauses { .. });
        self.acts
            && self.is_settled
            && self.members.len() >= 3
            && self.guilty().any(|it| it.place.node == self.me && is_certain(it))
            && !self.can_exclude(self.me)
            && !self.is_managed()
    }

    fn has_failed(&self, node: u32) -> bool {
        (self.silent_for)(node) >= self.detection_time
    }
}

impl Action {
    /// The node that is leaving or excluded.
    pub fn subject(&self, me: u32) -> Option<(u32, State)> {
        match self.phase {
            Phase::Idle => None,
            Phase::Agreed { node, ready_since } => {
                let is_drained = matches!(self.drain(), Some(Drain::Moving | Drain::Empty));
                (is_drained || ready_since.is_some()).then_some((node, State::Leaving))
            }
            Phase::Barring { node, .. } => Some((node, State::Excluded)),
            Phase::Waiting { .. } | Phase::Isolated { .. } => Some((me, State::Excluded)),
        }
    }

    /// The node about which the resource manager is asked.
    pub fn suspect(&self) -> Option<u32> {
        match self.phase {
            Phase::Agreed { node, .. } | Phase::Barring { node, .. } => Some(node),
            Phase::Idle | Phase::Waiting { .. } | Phase::Isolated { .. } => None,
        }
    }

    pub fn stops_manager(&self, me: u32) -> bool {
        match self.phase {
            Phase::Agreed { node, .. } => node == me && self.drain() == Some(Drain::Empty),
            Phase::Waiting { .. } | Phase::Isolated { .. } => true,
            Phase::Idle | Phase::Barring { .. } => false,
        }
    }

    pub fn vote(&self) -> Option<Vote> {
        self.vote
    }

    pub fn contact(&self, now: Time) -> Contact {
        match self.phase {
            Phase::Waiting { since } if now.since(since) >= BARRING_TIME => Contact::Waiting,
            Phase::Waiting { .. } | Phase::Isolated { .. } => Contact::Isolated,
            Phase::Idle | Phase::Agreed { .. } | Phase::Barring { .. } => Contact::Normal,
        }
    }

    /// Returns whether an exclusion has ended.
    pub fn update(&mut self, now: Time, facts: &Facts<'_>) -> bool {
        let before = self.subject(facts.me).filter(|(_, state)| *state == State::Excluded);
        self.was_managed |= facts.is_managed();
        if before.is_none() {
            self.accuse(facts);
        }
        if self.phase == Phase::Idle {
            self.phase = self.begin(now, facts);
        }
        self.read_answer(now, facts);
        self.phase = match self.phase {
            Phase::Idle => Phase::Idle,
            Phase::Agreed { node, .. } if node == facts.me => self.leave(now, facts),
            Phase::Agreed { node, ready_since } => self.await_leave(now, facts, node, ready_since),
            Phase::Barring { node, clean_since } => self.bar(now, facts, node, clean_since),
            Phase::Waiting { since } => self.wait(now.since(since), facts),
            Phase::Isolated { clean_since } => self.stay_away(now, facts, clean_since),
        };
        let ended = before.filter(|_| self.phase == Phase::Idle);
        if let Some((node, _)) = ended {
            (self.last, self.vote) = (Some((node, now)), None);
        }
        if self.suspect().is_none() {
            self.answer = None;
        }
        self.check_invariants(facts);
        ended.is_some()
    }

    fn check_invariants(&self, facts: &Facts<'_>) {
        debug_assert!(facts.acts || self.phase == Phase::Idle, "acts although it is off: {self:?}");
        debug_assert!(self.vote.is_none_or(|it| it.node != facts.me), "votes against itself");
        if let Phase::Barring { node, .. } = self.phase {
            debug_assert!(facts.is_quorate && self.may_go(facts), "bars a needed node: {self:?}");
            debug_assert!(self.vote.is_some_and(|it| it.node == node), "bars without a vote");
        }
    }

    fn drain(&self) -> Option<Drain> {
        self.answer.map(|(drain, _)| drain)
    }

    fn may_go(&self, facts: &Facts<'_>) -> bool {
        self.drain().map_or(!facts.is_managed(), |it| it == Drain::Empty)
    }

    /// Whether the resource manager is stopped on all other members. The administrator may start it
    /// on `node` first, and no DC would then call that node back.
    fn may_be_only_manager(&self, facts: &Facts<'_>, node: u32) -> bool {
        self.was_managed && facts.is_settled && !facts.others(node).any(facts.has_manager)
    }

    fn read_answer(&mut self, now: Time, facts: &Facts<'_>) {
        let answers = facts.reports.values().filter_map(|report| report.answer);
        let drain = answers.filter(|it| Some(it.node) == self.suspect()).map(|it| it.drain).max();
        let earlier = self.answer.filter(|(_, at)| now.since(*at) < ANSWER_LIFETIME);
        self.answer = drain.map(|drain| (drain, now)).or(earlier);
    }

    /// Renews this member's vote. It is kept while a new ring settles.
    fn accuse(&mut self, facts: &Facts<'_>) {
        if facts.is_settled {
            let mut guilty = facts.guilty().map(|it| it.place.node);
            let node = guilty.find(|it| *it != facts.me && facts.can_exclude(*it));
            let node = node.filter(|it| !self.may_be_only_manager(facts, *it));
            self.vote = node.map(|node| Vote { node, stage: Stage::Leave });
        }
    }

    fn begin(&mut self, now: Time, facts: &Facts<'_>) -> Phase {
        self.peers = facts.others(facts.me).collect();
        let mut candidates = self.vote.map(|it| it.node).into_iter().chain([facts.me]);
        let is_agreed = |it: &u32| facts.can_exclude(*it) && !facts.is_vetoed(*it);
        if let Some(node) = candidates.find(is_agreed) {
            Phase::Agreed { node, ready_since: None }
        } else if facts.must_leave_alone() {
            self.set_clean_time(now, facts.me);
            Phase::Isolated { clean_since: now }
        } else {
            Phase::Idle
        }
    }

    fn set_clean_time(&mut self, now: Time, node: u32) {
        let is_relapse =
            self.last.is_some_and(|(it, at)| it == node && now.since(at) < RELAPSE_TIME);
        let longer = if is_relapse { self.clean_time * 2 } else { Duration::ZERO };
        self.clean_time = longer.clamp(CLEAN_FIRST, CLEAN_LONGEST);
    }

    fn leave(&self, now: Time, facts: &Facts<'_>) -> Phase {
        let is_ready = facts.acts && self.may_go(facts) && !(facts.has_manager)(facts.me);
        let is_vetoed = facts.is_vetoed(facts.me);
        // If this node is alone, the members have barred it first.
        if is_ready && (!is_vetoed || facts.members.len() == 1) {
            Phase::Waiting { since: now }
        } else if is_vetoed {
            Phase::Idle
        } else {
            self.phase
        }
    }

    fn await_leave(
        &mut self,
        now: Time,
        facts: &Facts<'_>,
        node: u32,
        since: Option<Time>,
    ) -> Phase {
        if facts.is_vetoed(node) || self.vote.is_none_or(|it| it.node != node) {
            return Phase::Idle;
        }
        let leaves_itself = facts.reports.get(&node).is_some_and(|it| it.votes || it.acts);
        let is_due = !facts.members.contains(&node) || facts.is_settled && !leaves_itself;
        let is_ready = self.may_go(facts) && (is_due || !(facts.has_manager)(node));
        let ready_since = is_ready.then(|| since.unwrap_or(now));
        if ready_since.is_some_and(|at| is_due || now.since(at) >= FAREWELL_TIME) {
            self.set_clean_time(now, node);
            return Phase::Barring { node, clean_since: now };
        }
        Phase::Agreed { node, ready_since }
    }

    fn bar(&mut self, now: Time, facts: &Facts<'_>, node: u32, clean_since: Time) -> Phase {
        // Another member may have failed. If the node is part of the next ring, quorum is not lost.
        let has_new_fault = facts.is_stalled && !facts.members.contains(&node);
        let is_needed = has_new_fault
            || facts.is_vetoed(node)
            || !self.may_go(facts)
            || self.may_be_only_manager(facts, node);
        if is_needed || facts.all_vote(node, Stage::Return) {
            return Phase::Idle;
        }
        let clean_since = if (facts.is_clean)(node) { clean_since } else { now };
        let is_well = now.since(clean_since) >= self.clean_time;
        self.vote = Some(Vote { node, stage: if is_well { Stage::Return } else { Stage::Leave } });
        Phase::Barring { node, clean_since }
    }

    fn wait(&self, waited: Duration, facts: &Facts<'_>) -> Phase {
        let is_admitted = waited >= BARRING_TIME && facts.members.len() > 1;
        // Until then, the quorum may still be that of the old ring.
        let is_last = waited >= facts.detection_time
            && (facts.is_quorate || self.peers.iter().all(|it| facts.has_failed(*it)));
        if is_admitted || is_last || !facts.acts { Phase::Idle } else { self.phase }
    }

    fn stay_away(&self, now: Time, facts: &Facts<'_>, clean_since: Time) -> Phase {
        let peers = || self.peers.iter().copied();
        // If another node has failed, the rest may lack this node's vote.
        let is_needed = peers().any(|it| facts.has_failed(it))
            && peers().any(|it| (facts.silent_for)(it) < SILENCE_MIN);
        let clean_since = if peers().all(facts.is_clean) { clean_since } else { now };
        if is_needed || !facts.acts || now.since(clean_since) >= self.clean_time {
            return Phase::Idle;
        }
        Phase::Isolated { clean_since }
    }
}
