//! The election algorithm. Controllers use it to elect the DC. Attribute managers use it to elect
//! the writer, which stores the attributes in the CIB.
//!
//! A candidate broadcasts a vote with its feature set and age (CPU time used). A better peer
//! responds with its own vote, a worse one concedes with a no-vote. A candidate wins once all
//! active peers have conceded. The oldest feature set is best, then the greatest age, then the
//! lowest name.
//!
//! Source: `spec/pacemaker-cluster.md` §3.

use std::collections::BTreeSet;
use std::time::Duration;

use base::Time;
use cib::FeatureSet;
use xml::Element;

use super::envelope::{self, References, Request};
use super::peers::PeerCache;

/// After losing, a node concedes to every vote for this long.
const LOSS_DAMPENING: Duration = Duration::from_secs(2);

/// How long the age is cached after its last use. Without caching, processing a vote would raise it, and two processes
/// of equal age would outbid each other endlessly.
/// Source: `spec/pacemaker-cluster.md` §3.1.
const AGE_CACHE_TIME: Duration = Duration::from_secs(2);

/// A node's election state. The numbers are upstream's and are sent as `attr_writer`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum Phase {
    /// No election has started, or we must vote.
    Start = 0,
    /// We have voted and wait for responses.
    InProgress = 1,
    /// A peer is the better candidate.
    Lost = 2,
    /// All peers conceded.
    Won = 3,
    /// A vote was invalid.
    Error = 4,
}

/// The age that votes compare: the CPU time that the process has used, in seconds and microseconds.
pub type Age = (u64, u64);

/// What the caller must do next.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Outcome {
    /// Broadcast this.
    pub vote: Option<Element>,
    /// Send this to the node of that name.
    pub no_vote: Option<(String, Element)>,
    /// The election has just been won.
    pub won: bool,
}

#[derive(Debug)]
pub struct Election {
    own_name: String,
    own_uuid: String,
    phase: Phase,
    round: u32,
    /// Whether the group has delivered the vote of this round.
    is_vote_delivered: bool,
    /// The lowercase names of the peers that conceded in this round, and ours once our vote is
    /// delivered.
    voted: BTreeSet<String>,
    period: Duration,
    deadline: Option<Time>,
    last_loss: Option<Time>,
    /// The cached age, and when it was last used.
    age: Option<(Time, Age)>,
    feature_set: FeatureSet,
    /// The feature set in our vote of this round, which peers compare with theirs.
    voted_as: FeatureSet,
    references: References,
}

fn lower(name: &str) -> String {
    name.to_ascii_lowercase()
}

/// The number of the next election or join. Upstream's daemons read it as a C `int`.
pub fn next_round(round: u32) -> u32 {
    round % 0x7fff_ffff + 1
}

impl Election {
    /// `period` is how long a round waits for responses.
    pub fn new(own_name: &str, own_uuid: &str, period: Duration) -> Election {
        Election {
            own_name: own_name.to_owned(),
            own_uuid: own_uuid.to_owned(),
            phase: Phase::Start,
            round: 0,
            is_vote_delivered: false,
            voted: BTreeSet::new(),
            period,
            deadline: None,
            last_loss: None,
            age: None,
            feature_set: FeatureSet::MIN,
            voted_as: FeatureSet::MIN,
            references: References::default(),
        }
    }

    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Only tests call this, to reach the wrap.
    pub fn set_round(&mut self, round: u32) {
        self.round = round;
    }

    /// Changes how long rounds wait.
    pub fn set_period(&mut self, period: Duration) {
        self.period = period;
    }

    pub fn set_feature_set(&mut self, feature_set: FeatureSet) {
        self.feature_set = feature_set;
    }

    pub fn feature_set(&self) -> FeatureSet {
        self.feature_set
    }

    /// Stops the timer and forgets the votes.
    pub fn reset(&mut self) {
        self.deadline = None;
        self.voted.clear();
    }

    pub fn stop_timer(&mut self) {
        self.deadline = None;
    }

    /// Ends the period after a lost election in which this node concedes to every vote.
    pub fn clear_dampening(&mut self) {
        self.last_loss = None;
    }

    /// Discards the response of a peer that has left.
    pub fn remove_voter(&mut self, name: &str) {
        self.voted.remove(&lower(name));
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.deadline
    }

    /// Returns the cached age, or caches the current one, `looked_up`.
    fn age(&mut self, now: Time, looked_up: Age) -> Age {
        let cached = self.age.filter(|(at, _)| now.since(*at) < AGE_CACHE_TIME);
        self.age.insert((now, cached.map_or(looked_up, |it| it.1))).1
    }

    /// Starts a round with our own vote, unless we are not an active member. `epoch` is in seconds
    /// since 1970.
    pub fn vote(&mut self, now: Time, epoch: u64, age: Age, peers: &PeerCache) -> Outcome {
        if !peers.is_active(&self.own_name) {
            return Outcome::default();
        }
        let age = self.age(now, age);
        // While a peer hangs, the others keep asking for a DC. That must not postpone the result.
        let deadline = self.deadline.unwrap_or(now + self.period);
        self.reset();
        self.phase = Phase::InProgress;
        self.voted_as = self.feature_set;
        self.round = next_round(self.round);
        self.is_vote_delivered = false;
        self.deadline = Some(deadline);
        let mut vote = self.envelope("vote", None, epoch);
        vote.set("election-owner", self.own_uuid.as_str());
        vote.set("election-id", self.round.to_string());
        vote.set("election-age-sec", age.0.to_string());
        // Despite the name, the value is in microseconds.
        vote.set("election-age-nano-sec", age.1.to_string());
        Outcome { vote: Some(vote), ..Outcome::default() }
    }

    fn envelope(&mut self, task: &str, host_to: Option<&str>, epoch: u64) -> Element {
        let reference = self.references.next(task, "crmd", epoch);
        let version = self.feature_set;
        let what = Request { task, host_to, sys_to: "crmd", sys_from: "crmd", version };
        envelope::request("election_vote", &what, &reference, None)
    }

    /// Counts a vote or no-vote. Check [`phase`](Self::phase) afterwards: `Start` means that the
    /// caller must call [`vote`](Self::vote), `Lost` that we conceded to the sender.
    pub fn count(
        &mut self,
        now: Time,
        epoch: u64,
        own_age: Age,
        peers: &PeerCache,
        message: &Element,
        can_win: bool,
    ) -> Outcome {
        let Some(ballot) = Ballot::read(message) else {
            self.phase = Phase::Error;
            return Outcome::default();
        };
        let ours = ballot.owner == self.own_uuid;
        let lost = if !can_win || !peers.is_active(&self.own_name) {
            true
        } else if (ours && ballot.round != self.round) || !peers.is_active(ballot.src) {
            return Outcome::default();
        } else if ballot.age.is_none() || ours {
            self.is_vote_delivered |= ballot.age.is_some();
            if !ours {
                self.phase = Phase::Error;
            } else if self.phase == Phase::InProgress {
                self.voted.insert(lower(ballot.src));
            }
            return Outcome::default();
        } else {
            let own_age = self.age(now, own_age);
            self.loses_to(&ballot, own_age)
        };
        if !lost && self.phase == Phase::InProgress && !self.is_vote_delivered {
            // Our pending vote is delivered after this one and already answers it. Voting again
            // would flood the group when many nodes start together.
            return Outcome::default();
        }
        if !lost && self.last_loss.is_none_or(|at| now.since(at) > LOSS_DAMPENING) {
            self.last_loss = None;
            self.phase = Phase::Start;
            return Outcome::default();
        }
        // Otherwise two candidates could concede to each other indefinitely.
        if lost {
            self.last_loss = Some(now);
        }
        self.reset();
        self.phase = Phase::Lost;
        let src = ballot.src.to_owned();
        let mut answer = self.envelope("no-vote", Some(&src), epoch);
        answer.set("election-owner", ballot.owner);
        answer.set("election-id", ballot.round.to_string());
        Outcome { no_vote: Some((src, answer)), ..Outcome::default() }
    }

    fn loses_to(&self, ballot: &Ballot<'_>, own_age: Age) -> bool {
        use std::cmp::Ordering::{Equal, Greater, Less};
        let is_running = self.phase == Phase::InProgress;
        let ours = if is_running { self.voted_as } else { self.feature_set };
        match ballot.version.cmp(&ours) {
            Less => return true,
            Greater => return false,
            Equal => {}
        }
        match own_age.cmp(&ballot.age.unwrap_or_default()) {
            Less => true,
            Greater => false,
            Equal => lower(&self.own_name) > lower(ballot.src),
        }
    }

    /// Wins the election if all active peers have conceded.
    pub fn check(&mut self, peers: &PeerCache) -> Outcome {
        if self.phase != Phase::InProgress
            || self.voted.is_empty()
            || self.voted.len() < peers.n_active()
        {
            return Outcome::default();
        }
        self.win()
    }

    /// Ends the round at the next timeout, if all of these peers have conceded.
    pub fn wait_only_for<'a>(&mut self, now: Time, mut peers: impl Iterator<Item = &'a str>) {
        if self.phase == Phase::InProgress && peers.all(|it| self.voted.contains(&lower(it))) {
            self.deadline = self.deadline.map(|_| now);
        }
    }

    /// Wins the election at the deadline, ignoring peers that did not respond.
    pub fn handle_timeout(&mut self, now: Time) -> Outcome {
        if self.deadline.is_none_or(|deadline| now < deadline) {
            return Outcome::default();
        }
        self.win()
    }

    fn win(&mut self) -> Outcome {
        self.reset();
        self.phase = Phase::Won;
        Outcome { won: true, ..Outcome::default() }
    }
}

/// A parsed vote or no-vote.
struct Ballot<'a> {
    src: &'a str,
    version: FeatureSet,
    /// The id of the candidate whose round this is.
    owner: &'a str,
    round: u32,
    /// `None` in a no-vote.
    age: Option<Age>,
}

impl<'a> Ballot<'a> {
    fn read(message: &'a Element) -> Option<Ballot<'a>> {
        let text = |name| message.get(name).filter(|value: &&str| !value.is_empty());
        let number = |name| text(name).and_then(|value: &str| value.parse::<u64>().ok());
        let age = match text("crm_task")? {
            "vote" => Some((number("election-age-sec")?, number("election-age-nano-sec")?)),
            "no-vote" => None,
            _ => return None,
        };
        Some(Ballot {
            src: text("src")?,
            version: text("version")?.parse().ok()?,
            owner: text("election-owner")?,
            round: u32::try_from(number("election-id")?).ok()?,
            age,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use base::NodeId;

    use super::*;
    use crate::cluster::peers::State;

    fn ms(at: u64) -> Time {
        Time::from_millis(at)
    }

    #[test]
    fn rounds_stay_positive_as_a_c_int() {
        assert_eq!([0, 0x7fff_fffe, 0x7fff_ffff].map(next_round), [1, 0x7fff_ffff, 1]);
    }

    /// Nodes that receive all broadcasts in the same order, as with CPG.
    struct Cluster {
        nodes: Vec<(String, Election, Age, PeerCache)>,
        /// Undelivered messages: the sender's index, the recipient (`None` for all), and the XML.
        wire: VecDeque<(usize, Option<String>, Element)>,
        winner: Option<usize>,
        /// Every message read adds to the reader's age.
        reading_costs: bool,
    }

    impl Cluster {
        fn new(ages: &[u64]) -> Cluster {
            let names: Vec<String> = (1..=ages.len()).map(|n| format!("n{n}")).collect();
            let nodes = ages.iter().enumerate().map(|(at, age)| {
                let mut peers = PeerCache::new(false);
                for (other, name) in names.iter().enumerate() {
                    let id = NodeId(other as u32 + 1);
                    peers.ensure(id, Some(name));
                    peers.set_online(id, true);
                    peers.set_state(id, State::Member);
                }
                let uuid = (at + 1).to_string();
                let election = Election::new(&names[at], &uuid, Duration::from_secs(120));
                (names[at].clone(), election, (*age, 0), peers)
            });
            Cluster {
                nodes: nodes.collect(),
                wire: VecDeque::new(),
                winner: None,
                reading_costs: false,
            }
        }

        fn put(&mut self, at: usize, outcome: Outcome) {
            if let Some(vote) = outcome.vote {
                self.wire.push_back((at, None, vote));
            }
            if let Some((to, no_vote)) = outcome.no_vote {
                self.wire.push_back((at, Some(to), no_vote));
            }
            if outcome.won {
                assert_eq!(self.winner, None, "one winner only");
                self.winner = Some(at);
            }
        }

        fn call(&mut self, at: usize, now: Time) {
            let (_, election, age, peers) = &mut self.nodes[at];
            let outcome = election.vote(now, 0, *age, peers);
            self.put(at, outcome);
        }

        fn run(&mut self, now: Time) {
            let mut n_messages = 0;
            while let Some((from, to, mut message)) = self.wire.pop_front() {
                n_messages += 1;
                assert!(n_messages < 100, "election storm");
                message.set("src", self.nodes[from].0.as_str());
                for at in 0..self.nodes.len() {
                    if to.as_ref().is_some_and(|name| *name != self.nodes[at].0) {
                        continue;
                    }
                    let (_, election, age, peers) = &mut self.nodes[at];
                    age.1 += u64::from(self.reading_costs);
                    let outcome = election.count(now, 0, *age, peers, &message, true);
                    let again = election.phase() == Phase::Start && outcome.no_vote.is_none();
                    self.put(at, outcome);
                    if again {
                        self.call(at, now);
                    }
                    let (_, election, _, peers) = &mut self.nodes[at];
                    let outcome = election.check(peers);
                    self.put(at, outcome);
                }
            }
        }
    }

    #[test]
    fn the_greatest_age_always_wins() {
        for (ages, winner) in
            [(vec![5, 9, 1], 1), (vec![5, 5, 5], 0), (vec![0, 0], 0), (vec![1, 2, 3, 4], 3)]
        {
            for caller in 0..ages.len() {
                let mut cluster = Cluster::new(&ages);
                cluster.call(caller, ms(0));
                cluster.run(ms(1));
                assert_eq!(cluster.winner, Some(winner), "ages {ages:?}, called by {caller}");
            }
        }
    }

    #[test]
    fn simultaneous_votes_elect_one_winner() {
        let mut cluster = Cluster::new(&[3, 7, 5]);
        for at in 0..3 {
            cluster.call(at, ms(0));
        }
        cluster.run(ms(1));
        assert_eq!(cluster.winner, Some(1));
    }

    /// The third peer hangs. The peer that has conceded votes again after 0.8 s, as a controller does.
    #[test]
    fn an_election_ends_although_a_peer_hangs_and_the_loser_retries() {
        for have_lost in [false, true] {
            let mut cluster = Cluster::new(&[5, 5, 9]);
            if have_lost {
                cluster.call(2, ms(0));
                cluster.run(ms(0));
            }
            cluster.nodes.pop();
            cluster.winner = None;
            for now in (1..160).map(|round| ms(round * 800)) {
                for at in 0..2 {
                    let outcome = cluster.nodes[at].1.handle_timeout(now);
                    cluster.put(at, outcome);
                }
                let waits = |at: &usize| cluster.nodes[*at].1.phase() != Phase::InProgress;
                if let Some(loser) = (0..2).find(waits).filter(|_| cluster.winner.is_none()) {
                    cluster.nodes[loser].2.1 += 1;
                    cluster.call(loser, now);
                    cluster.run(now);
                }
            }
            assert!(cluster.winner.is_some(), "{have_lost}");
        }
    }

    /// Two processes have nearly the same age, and each vote that one reads raises its age.
    #[test]
    fn an_election_ends_although_votes_raise_the_age() {
        let mut cluster = Cluster::new(&[0, 0]);
        cluster.reading_costs = true;
        cluster.call(0, ms(0));
        cluster.run(ms(1));
        assert!(cluster.winner.is_some());
    }

    #[test]
    fn silent_peers_are_ignored_after_the_timeout() {
        let mut cluster = Cluster::new(&[3, 7]);
        cluster.call(0, ms(0));
        let election = &mut cluster.nodes[0].1;
        assert_eq!(election.next_deadline(), Some(ms(120_000)));
        assert!(!election.handle_timeout(ms(119_999)).won);
        assert!(election.handle_timeout(ms(120_000)).won);
    }

    #[test]
    fn an_older_feature_set_beats_age() {
        let mut cluster = Cluster::new(&[100, 0]);
        let (_, election, age, peers) = &mut cluster.nodes[0];
        let vote = xml::parse(
            "<v crm_task='vote' src='n2' version='3.15.9' election-owner='2' election-id='1' \
             election-age-sec='0' election-age-nano-sec='0'/>",
        )
        .unwrap();
        assert!(election.count(ms(0), 0, *age, peers, &vote, true).no_vote.is_some());
        let newer = vote.with("version", "3.20.0");
        election.clear_dampening();
        assert!(election.count(ms(0), 0, (0, 0), peers, &newer, true).no_vote.is_none());
        assert_eq!(election.phase(), Phase::Start);
    }

    /// The peer compared its feature set with the one in our vote. Both nodes must find the same
    /// winner, even if our feature set has changed since.
    #[test]
    fn a_round_uses_the_feature_set_of_our_vote() {
        let mut cluster = Cluster::new(&[0, 100]);
        cluster.nodes[0].1.set_feature_set(FeatureSet::MIN);
        cluster.nodes[1].1.set_feature_set(FeatureSet::MAX);
        cluster.call(0, ms(0));
        cluster.call(1, ms(0));
        cluster.nodes[0].1.set_feature_set(FeatureSet::MAX);
        cluster.run(ms(1));
        assert_eq!(cluster.winner, Some(0));
    }

    #[test]
    fn an_invalid_vote_is_an_error() {
        let mut cluster = Cluster::new(&[1, 1]);
        let (_, election, age, peers) = &mut cluster.nodes[0];
        for text in [
            "<v crm_task='vote'/>",
            "<v crm_task='vote' src='n2' version='3.16.1' election-owner='2' election-id='-1'/>",
            "<v crm_task='dance' src='n2' version='3' election-owner='2' election-id='1'/>",
        ] {
            let message = xml::parse(text).unwrap();
            assert_eq!(election.count(ms(0), 0, *age, peers, &message, true), Outcome::default());
            assert_eq!(election.phase(), Phase::Error);
        }
    }
}
