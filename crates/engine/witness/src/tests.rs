//! The witness and its clients together.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;

use crate::client::{self, Client, Memory, Settings, Tests};
use crate::lease::Lease;
use crate::server::{self, Server};
use crate::wire::Algorithm::{self, Ffsplit, Lms};
use crate::wire::{Denial, Heuristics, Kind, Message, Revision, Ring, TieBreaker, Tls};

#[derive(Default)]
struct Node {
    client: Option<Client>,
    memory: Memory,
    membership: (Ring, Vec<u32>),
    /// The node's id and its node list, if they differ from the cluster's.
    old_file: Option<(u32, Vec<u32>)>,
    revision: Revision,
    is_cut: bool,
    /// The witness receives no confirmation of a vote from it.
    is_unconfirming: bool,
    test_time: Duration,
    /// When the running test ends, and its result.
    testing: Option<(Time, client::Input)>,
    /// The vote for the current ring, and whether the engine was ever polled without one.
    vote: Option<bool>,
    has_lost: bool,
    shares: bool,
    trouble: Option<String>,
}

/// The partition of node 2 runs the services. A connection has the id of its node.
struct Cluster {
    now: Time,
    settings: Settings,
    count: u32,
    nodes: BTreeMap<u32, Node>,
    server: Option<Server>,
    disk: Option<Lease>,
    is_disk_full: bool,
    /// If false, each side sees the other as one without leases.
    has_leases: bool,
    seq: u64,
}

impl Cluster {
    fn new(algorithm: Algorithm, count: u32) -> Cluster {
        Cluster::with(algorithm, count, |_| {})
    }

    fn with(algorithm: Algorithm, count: u32, change: impl Fn(&mut Cluster)) -> Cluster {
        let settings = Settings {
            cluster: "web".into(),
            node: 0,
            tls: Tls::Off,
            algorithm,
            tie_breaker: TieBreaker::Lowest,
            keeps_active: true,
            timeout: Duration::from_secs(3),
            settled: Duration::from_secs(19),
            tests: Tests::Services,
            waits_for_all: false,
            votes: (algorithm == Ffsplit).then_some(1),
        };
        let mut it = Cluster {
            now: Time::ZERO,
            settings,
            count,
            nodes: BTreeMap::new(),
            server: None,
            disk: Some(Lease::default()),
            is_disk_full: false,
            has_leases: true,
            seq: 0,
        };
        change(&mut it);
        it.start_witness();
        it.rings(&[&Vec::from_iter(1..=count)]);
        it.run(5);
        it
    }

    fn node(&mut self, id: u32) -> &mut Node {
        self.nodes.entry(id).or_default()
    }

    fn ids(&self) -> std::vec::IntoIter<u32> {
        Vec::from_iter(self.nodes.keys().copied()).into_iter()
    }

    /// Removes the last node while it is off.
    fn remove_last(&mut self) {
        self.power_off(self.count);
        self.count -= 1;
        let rest = Vec::from_iter(1..=self.count);
        self.rings(&[&rest]);
        self.ids().for_each(|id| self.input(id, client::Input::Configuration(rest.clone(), None)));
    }

    /// Boots a host alone, as the last of `count` nodes.
    fn boot_removed(&mut self, host: u32, count: u32) {
        let node = self.node(host);
        node.old_file = Some((count, Vec::from_iter(1..=count)));
        node.membership = (Ring { node: count, seq: 1002 }, vec![count]);
        self.restart_client(host);
    }

    fn trouble(&mut self, id: u32) -> &str {
        self.node(id).trouble.as_deref().unwrap_or_default()
    }

    fn input(&mut self, id: u32, input: client::Input) {
        if let Some(client) = self.nodes.get_mut(&id).and_then(|it| it.client.as_mut()) {
            client.handle_input(self.now, input);
        }
    }

    fn request(&mut self, input: server::Input) {
        if let Some(server) = &mut self.server {
            server.handle_input(self.now, input);
        }
    }

    fn start_witness(&mut self) {
        let server = self.server.insert(Server::new(Tls::Off));
        self.disk.iter().for_each(|it| server.restore(("web".into(), None), it.clone()));
    }

    fn stop_witness(&mut self) {
        self.server = None;
        self.ids().for_each(|id| self.input(id, client::Input::Closed("closed".into())));
    }

    fn power_off(&mut self, id: u32) {
        self.nodes.remove(&id);
        self.request(server::Input::Closed(id.into()));
    }

    fn restart_client(&mut self, id: u32) {
        self.request(server::Input::Closed(id.into()));
        let file = (id, Vec::from_iter(1..=self.count));
        let (node, configured) = self.node(id).old_file.clone().unwrap_or(file);
        let settings = Settings { node, ..self.settings.clone() };
        let node = self.node(id);
        node.client = Some(Client::resume(settings, node.memory.clone()));
        let (ring, members) = node.membership.clone();
        self.input(id, client::Input::Configuration(configured, None));
        self.input(id, client::Input::Membership(ring, members));
    }

    /// Nodes that are off boot.
    fn rings(&mut self, all: &[&[u32]]) {
        self.seq += 4;
        for (members, id) in all.iter().flat_map(|it| it.iter().map(move |id| (*it, *id))) {
            let ring = Ring { node: members[0], seq: self.seq };
            let node = self.node(id);
            (node.membership, node.vote) = ((ring, members.to_vec()), None);
            match node.client {
                None => self.restart_client(id),
                Some(_) => self.input(id, client::Input::Membership(ring, members.to_vec())),
            }
        }
    }

    fn set_cib(&mut self, id: u32, epoch: u64, last_quorum: u64) {
        let revision = Revision { version: (0, epoch), last_quorum };
        self.node(id).revision = revision;
        self.input(id, client::Input::Revision(revision));
    }

    /// Returns the nodes that have the vote after this time.
    fn run(&mut self, seconds: u64) -> Vec<u32> {
        for _ in 0..=seconds * 10 {
            self.now = self.now + Duration::from_millis(100);
            self.server.iter_mut().for_each(|it| it.handle_timeout(self.now));
            let clients = self.nodes.values_mut().flat_map(|it| &mut it.client);
            clients.for_each(|it| it.handle_timeout(self.now));
            while self.step_witness().is_some() || self.ids().any(|id| self.step(id).is_some()) {}
        }
        self.nodes.iter().filter(|(_, it)| it.vote == Some(true)).map(|(id, _)| *id).collect()
    }

    fn step_witness(&mut self) -> Option<()> {
        match self.server.as_mut()?.poll_output()? {
            server::Output::Send(id, it) => self.input(
                id as u32,
                client::Input::Message(Message::take(&mut it.encode())?.map(Box::new)),
            ),
            server::Output::Close(id)
                if self.nodes.get(&(id as u32)).is_some_and(|it| !it.is_cut) =>
            {
                self.input(id as u32, client::Input::Closed("closed".into()))
            }
            server::Output::Store(cluster, lease) => {
                if !self.is_disk_full {
                    self.disk = Some(lease);
                }
                self.request(server::Input::Stored(cluster, !self.is_disk_full));
            }
            _ => {}
        }
        Some(())
    }

    fn step(&mut self, id: u32) -> Option<()> {
        let node = self.nodes.get_mut(&id)?;
        if let Some((_, result)) = node.testing.take_if(|it| it.0 <= self.now) {
            node.client.as_mut()?.handle_input(self.now, result);
        }
        match node.client.as_mut()?.poll_output()? {
            client::Output::Connect if node.is_cut || self.server.is_none() => {
                self.input(id, client::Input::Closed("refused".into()))
            }
            client::Output::Connect => {
                self.request(server::Input::Connected(id.into()));
                self.input(id, client::Input::Connected);
            }
            client::Output::Send(it) if node.is_unconfirming && it.kind == Kind::VoteReply => {}
            client::Output::Send(mut it) if !node.is_cut => {
                it.has_leases.take_if(|_| !self.has_leases);
                let message = Message::take(&mut it.encode())?.map(Box::new);
                self.request(server::Input::Message(id.into(), message));
            }
            client::Output::Test(ring, members) => {
                let result = if members.contains(&2) { Heuristics::Pass } else { Heuristics::Fail };
                node.testing =
                    Some((self.now + node.test_time, client::Input::Tested(ring, result)));
                let revision = node.revision;
                self.input(id, client::Input::Revision(revision));
            }
            client::Output::Poll(ring, vote) if ring == node.membership.0 => {
                (node.vote, node.has_lost) = (Some(vote), node.has_lost || !vote);
            }
            client::Output::Share(shares) => node.shares = shares,
            client::Output::Remember(memory) => node.memory = memory,
            client::Output::Trouble(why) => node.trouble = why,
            _ => {}
        }
        Some(())
    }

    /// Node 2 wins against node 1, without any wait.
    fn split(mut self) -> Cluster {
        self.rings(&[&[1], &[2]]);
        assert_eq!(self.run(0), [2]);
        self
    }
}

const NO_NODE: [u32; 0] = [];

#[test]
fn an_outdated_node_gets_no_vote_alone() {
    for (algorithm, has_leases) in [(Ffsplit, true), (Ffsplit, false), (Lms, true)] {
        let mut it = Cluster::with(algorithm, 2, |it| it.has_leases = has_leases).split();
        (1..=2).for_each(|id| it.power_off(id));
        it.start_witness();
        it.rings(&[&[1]]);
        assert_eq!(it.run(60), NO_NODE);
        assert_eq!(
            it.node(1).trouble.as_deref(),
            has_leases.then(|| Denial::Outdated.explanation())
        );
        it.rings(&[&[2]]);
        assert_eq!(it.run(0), [2]);
    }
}

#[test]
fn the_survivor_keeps_the_vote_while_either_end_restarts() {
    let mut it = Cluster::new(Ffsplit, 2).split();
    it.restart_client(2);
    assert_eq!(it.run(1), [2]);
    it.stop_witness();
    it.restart_client(2);
    assert_eq!(it.run(60), [2]);
    it.node(2).is_cut = true;
    it.start_witness();
    assert_eq!(it.run(60), [2]);
    assert!(!it.node(2).has_lost && it.node(2).trouble.is_some());
    it.rings(&[&[2]]);
    assert_eq!(it.run(0), NO_NODE, "the lease ends with its ring");
}

#[test]
fn a_split_waits_for_a_restarting_witness_but_not_for_a_lost_one() {
    for (seconds, has_lost) in [(1, false), (4, true)] {
        let mut it = Cluster::new(Ffsplit, 2);
        it.stop_witness();
        it.rings(&[&[1], &[2]]);
        it.run(seconds);
        it.start_witness();
        assert_eq!((it.run(1), it.node(2).has_lost), (vec![2], has_lost));
    }
}

#[test]
fn the_first_node_to_reconnect_does_not_win_against_a_majority() {
    let mut it = Cluster::new(Lms, 3);
    it.stop_witness();
    it.rings(&[&[2], &[1, 3]]);
    (it.node(1).is_cut, it.node(3).is_cut) = (true, true);
    it.start_witness();
    assert_eq!(it.run(2), NO_NODE);
    (it.node(1).is_cut, it.node(3).is_cut) = (false, false);
    assert_eq!(it.run(1), [1, 3]);
}

#[test]
fn a_change_at_the_moment_of_a_split_does_not_let_one_node_win_against_two() {
    let mut it = Cluster::new(Lms, 3);
    it.set_cib(2, 7, 4);
    it.run(0);
    it.rings(&[&[2], &[1, 3]]);
    assert_eq!(it.run(1), [1, 3]);
}

#[test]
fn a_node_that_has_booted_does_not_win_by_its_services() {
    let mut it = Cluster::with(Ffsplit, 2, |it| it.settings.tie_breaker = TieBreaker::Highest);
    it.power_off(2);
    it.rings(&[&[2]]);
    it.run(0);
    it.rings(&[&[1]]);
    assert_eq!(it.run(0), [1]);
}

#[test]
fn a_node_that_has_rejoined_the_ring_needs_the_cib_too() {
    for (epoch, last_quorum, wins) in [(5, 4, false), (9, 4, false), (5, 0, false), (7, 12, true)] {
        let mut it = Cluster::new(Ffsplit, 2).split();
        it.set_cib(1, 5, 4);
        it.set_cib(2, 7, 8);
        it.rings(&[&[1, 2]]);
        assert_eq!(it.run(1), [1, 2]);
        it.power_off(2);
        it.rings(&[&[1]]);
        it.set_cib(1, epoch, last_quorum);
        assert_eq!(it.run(0) == [1], wins, "{epoch} {last_quorum}");
    }
}

#[test]
fn a_member_must_have_the_newest_version_that_exists() {
    // The epoch 0 stands for a cluster without Pacemaker, or a restored configuration.
    for (epoch_of_2, wins) in [(7, false), (0, true)] {
        let mut it = Cluster::new(Ffsplit, 2).split();
        it.rings(&[&[1, 2]]);
        it.run(0);
        it.set_cib(2, 6, 0);
        it.set_cib(2, epoch_of_2, 0);
        it.run(0);
        it.power_off(2);
        it.rings(&[&[1]]);
        assert_eq!(it.run(0) == [1], wins);
    }
}

#[test]
fn the_old_ring_of_a_paused_node_gets_no_vote() {
    let mut it = Cluster::new(Ffsplit, 2);
    it.node(1).is_cut = true;
    it.rings(&[&[2]]);
    assert_eq!(it.run(4), [2]);
    (it.node(1).is_cut, it.node(2).is_cut) = (false, true);
    assert_eq!(it.run(10), [2]);
    it.rings(&[&[1]]);
    assert_eq!(it.run(10), [2]);
}

#[test]
fn no_vote_is_granted_before_it_is_stored() {
    let mut it = Cluster::new(Ffsplit, 2);
    it.is_disk_full = true;
    it.rings(&[&[1], &[2]]);
    assert_eq!(it.run(5), NO_NODE);
    it.is_disk_full = false;
    assert_eq!(it.run(2), [2]);
}

#[test]
fn a_new_witness_decides_no_split_before_it_has_seen_all_nodes() {
    // An earlier release has stored no lease for its clusters.
    for (disk, wins) in [(Some(Lease::default()), false), (None, true)] {
        let mut it =
            Cluster::with(Ffsplit, 2, |it| (it.node(1).is_cut, it.disk) = (true, disk.clone()));
        assert_eq!(it.run(0), [2]);
        it.rings(&[&[1], &[2]]);
        assert_eq!(it.run(10) == [2], wins);
    }
}

#[test]
fn an_administrator_overrules_only_a_holder_that_is_gone() {
    let mut it = Cluster::new(Ffsplit, 2).split();
    it.input(1, client::Input::Force(vec![1]));
    assert_eq!(it.run(1), [2]);
    it.power_off(2);
    it.input(1, client::Input::Force(vec![1, 2]));
    assert_eq!(it.run(10), NO_NODE);
    it.input(1, client::Input::Force(vec![1]));
    assert_eq!(it.run(0), [1]);
    it.rings(&[&[2]]);
    assert_eq!(it.run(10), [1]);
}

#[test]
fn a_forced_vote_outlasts_the_return_of_the_others() {
    let mut it = Cluster::new(Ffsplit, 2).split();
    it.stop_witness();
    it.power_off(2);
    it.input(1, client::Input::Force(vec![1]));
    assert_eq!(it.run(0), [1]);
    it.restart_client(1);
    assert_eq!(it.run(0), [1]);
    it.start_witness();
    it.rings(&[&[2]]);
    assert_eq!(it.run(10), [1]);
}

#[test]
fn a_minority_needs_the_administrator_while_the_others_may_count_without_the_witness() {
    let mut it = Cluster::new(Lms, 3);
    (1..=3).for_each(|id| it.input(id, client::Input::MixedVotes(true)));
    it.power_off(3);
    it.rings(&[&[1, 2]]);
    assert_eq!(it.run(10), [1, 2]);
    assert!(!it.node(1).shares, "its engine may not count the vote yet");
    it.power_off(1);
    it.rings(&[&[2]]);
    assert_eq!(it.run(10), NO_NODE);
    assert!(it.node(2).trouble.as_ref().unwrap().starts_with("a job adds or removes"));
    it.input(2, client::Input::Force(vec![2]));
    assert_eq!(it.run(10), [2]);
}

#[test]
fn one_of_two_nodes_waits_after_a_boot_while_the_other_may_have_two_node() {
    for algorithm in [Ffsplit, Lms] {
        let mut it = Cluster::new(algorithm, 2);
        (1..=2).for_each(|id| it.input(id, client::Input::MixedVotes(true)));
        it.power_off(1);
        it.rings(&[&[2]]);
        assert_eq!(it.run(10), [2], "a survivor continues");
        it.power_off(2);
        it.rings(&[&[2]]);
        it.input(2, client::Input::MixedVotes(true));
        assert_eq!(it.run(30), NO_NODE, "the other node may have fenced it");
        it.input(2, client::Input::Force(vec![2]));
        assert_eq!(it.run(10), [2]);
    }
}

#[test]
fn a_forced_vote_ends_when_a_node_leaves() {
    let mut it = Cluster::new(Lms, 3);
    it.stop_witness();
    it.rings(&[&[1]]);
    it.input(1, client::Input::Force(vec![1]));
    it.rings(&[&[1, 2]]);
    assert_eq!(it.run(5), [1]);
    it.rings(&[&[1], &[2]]);
    assert_eq!(it.run(5), NO_NODE);
}

#[test]
fn without_leases_only_a_watchdog_bars_a_node_and_a_restart_keeps_the_bar() {
    for settled in [0, 19].map(Duration::from_secs) {
        let mut it =
            Cluster::with(Ffsplit, 2, |it| (it.has_leases, it.settings.settled) = (false, settled))
                .split();
        it.stop_witness();
        assert_eq!(it.run(0), NO_NODE);
        it.start_witness();
        assert_eq!(it.run(2) == [2], settled.is_zero());
        it.restart_client(2);
        assert_eq!(it.run(2) == [2], settled.is_zero());
        assert_eq!(it.run(19), [2]);
    }
}

#[test]
fn the_same_members_get_the_vote_although_each_ring_ends_before_their_tests() {
    let mut it = Cluster::new(Ffsplit, 2);
    it.node(2).test_time = Duration::from_secs(3);
    let mut short_ring = |all: &[&[u32]]| {
        it.rings(all);
        it.run(1).contains(&2)
    };
    assert_eq!([(); 9].map(|()| short_ring(&[&[1], &[2]])), std::array::from_fn(|it| it >= 2));
    assert!(!short_ring(&[&[1, 2]]), "other members need their own tests");
}

#[test]
fn members_share_only_a_lease_that_decides_their_quorum() {
    fn sharing(it: &mut Cluster) -> Vec<u32> {
        it.run(10);
        it.nodes.iter().filter(|(_, node)| node.shares).map(|(id, _)| *id).collect()
    }
    for has_leases in [true, false] {
        let mut it = Cluster::with(Ffsplit, 6, |it| it.has_leases = has_leases);
        assert_eq!(sharing(&mut it), NO_NODE);
        it.rings(&[&[1, 2, 3], &[4, 5, 6]]);
        assert_eq!(sharing(&mut it), if has_leases { vec![1, 2, 3] } else { vec![] });
        (3..=6).for_each(|id| it.power_off(id));
        it.rings(&[&[1, 2]]);
        it.run(10);
        (1..=2).for_each(|id| it.input(id, client::Input::Force(vec![1, 2])));
        assert_eq!((sharing(&mut it), it.run(0).is_empty()), (vec![], !has_leases));
    }
}

#[test]
fn a_minority_that_may_not_use_the_vote_leaves_it_to_the_others() {
    let mut it = Cluster::new(Lms, 3);
    (1..=3).for_each(|id| it.input(id, client::Input::MixedVotes(true)));
    it.rings(&[&[1], &[2], &[3]]);
    assert_eq!(it.run(10), NO_NODE);
    it.rings(&[&[1, 3]]);
    assert_eq!(it.run(10), [1, 3]);
    it.input(2, client::Input::Force(vec![2]));
    assert!((0..50).all(|_| it.run(0) == [1, 3]), "the witness still rejects the command");
}

#[test]
fn the_nodes_learn_that_the_witness_cannot_write() {
    let mut it = Cluster::new(Ffsplit, 2);
    it.request(server::Input::DiskFailure(Some("I/O\n error".into())));
    assert_eq!(it.run(1), [1, 2]);
    let why = "it cannot pass the vote on, because it cannot write to its disk";
    assert_eq!(it.trouble(1), format!("{why}: I/O error"));
    it.request(server::Input::DiskFailure(None));
    it.run(1);
    assert_eq!(it.trouble(1), "");
    // The test of the disk may pass although a longer lease has no room.
    it.is_disk_full = true;
    (1..=2).for_each(|id| it.set_cib(id, 7, 4));
    assert_eq!((it.run(1), it.trouble(2)), (vec![1, 2], why));
    it.is_disk_full = false;
    assert_eq!((it.run(2), it.trouble(2)), (vec![1, 2], ""));
}

#[test]
fn a_client_without_leases_gets_upstreams_echo() {
    let mut it = Cluster::with(Ffsplit, 2, |it| it.has_leases = false);
    it.request(server::Input::DiskFailure(Some("I/O error".into())));
    assert_eq!((it.run(2), it.trouble(1)), (vec![1, 2], ""));
}

#[test]
fn the_nodes_learn_that_their_lists_differ_for_longer_than_a_change_takes() {
    let mut it = Cluster::new(Ffsplit, 2);
    it.input(2, client::Input::Configuration(vec![1, 2, 3], None));
    assert_eq!((it.run(2), it.trouble(1)), (vec![1, 2], ""));
    it.run(3);
    assert!(it.trouble(1).contains("ids 1 and 2 report different node lists"));
    it.input(1, client::Input::Configuration(vec![1, 2, 3], None));
    assert_eq!((it.run(1), it.trouble(1)), (vec![1, 2], ""));
}

#[test]
fn a_removed_node_neither_blocks_the_vote_nor_gets_it() {
    for (algorithm, has_leases) in [(Ffsplit, true), (Ffsplit, false), (Lms, true)] {
        for misses_removal in [false, true] {
            let mut it = Cluster::with(algorithm, 3, |it| it.has_leases = has_leases);
            if misses_removal {
                it.stop_witness();
            }
            it.remove_last();
            it.run(1);
            it.boot_removed(3, 3);
            if misses_removal {
                it.start_witness();
            }
            assert_eq!((it.run(25), it.trouble(1)), (vec![1, 2], ""));
            it.power_off(2);
            it.rings(&[&[1]]);
            assert_eq!(it.run(0), [1], "{algorithm:?} {has_leases} {misses_removal}");
            it.input(3, client::Input::Force(vec![3]));
            assert_eq!(it.run(5), [1]);
            it.power_off(1);
            assert_eq!(it.run(30), NO_NODE);
        }
    }
}

#[test]
fn an_outdated_survivor_can_be_forced_next_to_a_removed_node() {
    let mut it = Cluster::new(Ffsplit, 3);
    it.remove_last();
    it.run(1);
    let mut it = it.split();
    it.power_off(2);
    it.boot_removed(3, 3);
    assert_eq!(it.run(10), NO_NODE);
    it.input(1, client::Input::Force(vec![1]));
    assert_eq!(it.run(0), [1]);
}

#[test]
fn a_removed_node_that_connects_first_does_not_keep_the_others_out() {
    // It has other settings, or the id of a node that has joined since.
    for (algorithm, id) in [(Lms, 3), (Ffsplit, 2)] {
        let mut it = Cluster::new(Ffsplit, 2);
        it.stop_witness();
        (it.node(1).is_cut, it.node(2).is_cut, it.settings.algorithm) = (true, true, algorithm);
        it.boot_removed(9, id);
        it.start_witness();
        assert_eq!(it.run(1), NO_NODE);
        (it.node(1).is_cut, it.node(2).is_cut) = (false, false);
        assert_eq!(it.run(5), [1, 2], "{algorithm:?}");
    }
}

#[test]
fn the_only_node_keeps_its_vote_until_a_new_witness_grants_it() {
    let mut it = Cluster::new(Ffsplit, 1);
    it.stop_witness();
    it.disk = Some(Lease::default());
    it.restart_client(1);
    let is_granted = |it: &mut Cluster| it.node(1).client.as_ref().unwrap().is_granted();
    assert_eq!((it.run(10), is_granted(&mut it)), (vec![1], false));
    it.start_witness();
    assert_eq!((it.run(1), is_granted(&mut it), it.node(1).has_lost), (vec![1], true, false));
}

#[test]
fn a_grant_waits_only_for_a_loser_that_had_the_vote() {
    for (has_lost_before, unconfirming, winners) in
        [(false, 1, &NO_NODE[..]), (false, 2, &[2]), (true, 1, &[2])]
    {
        let mut it = Cluster::new(Ffsplit, 2);
        if has_lost_before {
            it = it.split();
        }
        it.node(unconfirming).is_unconfirming = true;
        // The second ring shows that an unconfirmed grant delays nothing.
        for _ in 0..2 {
            it.rings(&[&[1], &[2]]);
            assert_eq!(it.run(1), winners, "{has_lost_before} {unconfirming}");
        }
    }
}
