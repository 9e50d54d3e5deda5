//! Tests of the votequorum service through raw IPC messages. `spec/corosync-services.md` has the
//! layouts.
//!
//! Result codes (`CsError`): 1 `Ok`, 7 `InvalidParam`, 11 `Access`, 14 `Exist`, 17 `NameNotFound`,
//! 22 `MessageError` (wrong ring id).

use super::*;
use crate::engine::tests::{Cluster, error, id};
use crate::engine::{Input, Membership};
use crate::wire::{Fields, Message};

fn on(key: &'static str) -> (&'static str, Value) {
    (key, Value::U8(1))
}

/// What `corosync-quorumtool -s` shows: expected votes, highest expected, total votes, quorum and
/// flags.
fn info(cluster: &mut Cluster, node: u32) -> [u32; 5] {
    cluster.connect(node, 5, ServiceId::Votequorum);
    let answer = cluster.ask(node, 5, Message::request(0, 24).into_bytes()).remove(0);
    let fields = Fields::new(&answer);
    [36, 40, 44, 48, 52].map(|at| fields.u32(at).unwrap())
}

fn wait(cluster: &mut Cluster, node: u32, ms: u64) {
    cluster.now = Time::from_nanos(cluster.now.as_nanos() + ms * 1_000_000);
    let now = cluster.now;
    cluster.engine(node).handle_timeout(now);
    cluster.run();
}

const QUORATE: u32 = info_flag::QUORATE;

#[test]
fn a_majority_of_the_listed_votes_is_needed() {
    let mut cluster = Cluster::new(3, &[]);
    assert_eq!(info(&mut cluster, 1), [3, 3, 1, 2, 0]);
    cluster.form(&[&[1, 2, 3]]);
    assert_eq!(info(&mut cluster, 1), [3, 3, 3, 2, QUORATE]);
    cluster.form(&[&[1, 2]]);
    assert_eq!(info(&mut cluster, 1), [3, 3, 2, 2, QUORATE]);
}

#[test]
fn two_nodes_wait_for_each_other_once() {
    let mut cluster = Cluster::new(2, &[on("quorum.two_node")]);
    let flags = info_flag::TWONODE | info_flag::WAIT_FOR_ALL;
    assert_eq!(info(&mut cluster, 1)[4], flags);
    assert!(
        cluster.lines(1).contains(
            &"Waiting for all cluster members. Current votes: 1 expected_votes: 2".into()
        )
    );
    cluster.form(&[&[1, 2]]);
    assert_eq!(info(&mut cluster, 1), [2, 2, 2, 1, flags | QUORATE]);
    assert_eq!(cluster.engine(1).map().get_u8("runtime.votequorum.wait_for_all_status"), Some(0));
    cluster.form(&[&[1]]);
    assert_eq!(info(&mut cluster, 1), [2, 2, 1, 1, flags | QUORATE]);
}

#[test]
fn two_nodes_without_waiting_start_alone() {
    let keys = [on("quorum.two_node"), ("quorum.wait_for_all", Value::U8(0))];
    let mut cluster = Cluster::new(2, &keys);
    assert!(cluster.engine(1).is_quorate());
}

#[test]
fn waiting_for_all_can_be_cancelled() {
    let mut cluster = Cluster::new(3, &[on("quorum.wait_for_all")]);
    cluster.form(&[&[1, 2]]);
    assert!(!cluster.engine(1).is_quorate());
    cluster.engine(1).map_mut().put("quorum.cancel_wait_for_all", Value::U8(1));
    wait(&mut cluster, 1, 1);
    assert!(cluster.engine(1).is_quorate() && cluster.engine(2).is_quorate());
    assert_eq!(cluster.engine(1).map().get_u8("quorum.cancel_wait_for_all"), Some(0));
}

#[test]
fn a_late_node_learns_quorum_from_the_quorate() {
    let mut cluster = Cluster::new(3, &[on("quorum.wait_for_all")]);
    cluster.form(&[&[1, 2, 3]]);
    cluster.form(&[&[1, 2]]);
    assert!(cluster.engine(1).is_quorate());
    // Node 3 loses quorum and regains it from the others.
    cluster.form(&[&[1, 2], &[3]]);
    assert!(!cluster.engine(3).is_quorate());
    cluster.form(&[&[1, 2, 3]]);
    assert!(cluster.engine(3).is_quorate());
}

#[test]
fn an_even_split_is_decided_by_the_tie_breaker() {
    let flags = info_flag::AUTO_TIE_BREAKER;
    let lowest = [on("quorum.auto_tie_breaker")];
    let mut cluster = Cluster::new(2, &lowest);
    cluster.form(&[&[1, 2]]);
    cluster.form(&[&[1], &[2]]);
    assert_eq!(info(&mut cluster, 1), [2, 2, 1, 2, flags | QUORATE]);
    assert_eq!(info(&mut cluster, 2), [2, 2, 1, 2, flags]);
    for (word, winner) in [("highest", 2), ("2 1", 2), ("1 2", 1)] {
        let keys = [on("quorum.auto_tie_breaker"), ("quorum.auto_tie_breaker_node", word.into())];
        let mut cluster = Cluster::new(2, &keys);
        cluster.form(&[&[1, 2]]);
        cluster.form(&[&[1], &[2]]);
        for node in [1, 2] {
            assert_eq!(cluster.engine(node).is_quorate(), node == winner, "{word}: node {node}");
        }
    }
}

#[test]
fn the_last_man_stands_after_the_window() {
    let keys =
        [on("quorum.last_man_standing"), ("quorum.last_man_standing_window", Value::U32(2000))];
    let flags = info_flag::LAST_MAN_STANDING | QUORATE;
    let mut cluster = Cluster::new(3, &keys);
    cluster.form(&[&[1, 2, 3]]);
    cluster.form(&[&[1, 2]]);
    assert_eq!(info(&mut cluster, 1), [3, 3, 2, 2, flags]);
    wait(&mut cluster, 1, 2000);
    wait(&mut cluster, 2, 0);
    assert_eq!(info(&mut cluster, 1), [2, 2, 2, 2, flags]);
    cluster.form(&[&[1]]);
    assert_eq!(info(&mut cluster, 1), [2, 2, 1, 2, info_flag::LAST_MAN_STANDING]);
}

#[test]
fn with_all_options_one_node_remains() {
    let keys =
        [on("quorum.last_man_standing"), on("quorum.wait_for_all"), on("quorum.auto_tie_breaker")];
    let mut cluster = Cluster::new(3, &keys);
    cluster.form(&[&[1, 2, 3]]);
    cluster.form(&[&[1, 2]]);
    wait(&mut cluster, 1, 10_000);
    wait(&mut cluster, 2, 0);
    assert_eq!(info(&mut cluster, 1)[..4], [2, 2, 2, 2]);
    cluster.form(&[&[1]]);
    wait(&mut cluster, 1, 10_000);
    assert_eq!(info(&mut cluster, 1)[..4], [1, 1, 1, 1]);
    assert!(cluster.engine(1).is_quorate());
}

#[test]
fn expected_votes_and_votes_can_be_set() {
    let mut cluster = Cluster::new(3, &[]);
    cluster.form(&[&[1, 2, 3]]);
    cluster.connect(1, 6, ServiceId::Votequorum);
    // Request 1 sets the expected votes; request 2 sets the votes of `node`.
    let set = |id: i32, value: u32, node: u32| {
        let mut request = Message::request(id, 24);
        request.put_u32(16, value);
        request.put_u32(20, node);
        request.into_bytes()
    };
    assert_eq!(error(&cluster.ask(1, 6, set(1, 2, 0))), 7, "fewer than are here");
    assert_eq!(error(&cluster.ask(1, 6, set(1, 6, 0))), 7, "would block");
    assert_eq!(error(&cluster.ask(1, 6, set(1, 5, 0))), 1);
    assert_eq!(info(&mut cluster, 2)[..4], [5, 5, 3, 3]);
    assert_eq!(error(&cluster.ask(1, 6, set(2, 1, 9))), 17);
    assert_eq!(error(&cluster.ask(1, 6, set(2, 2, 3))), 1);
    assert_eq!(info(&mut cluster, 2)[..4], [5, 5, 4, 3]);
}

#[test]
fn trackers_get_nodes_and_quorum() {
    let mut cluster = Cluster::new(2, &[]);
    cluster.connect(1, 6, ServiceId::Votequorum);
    let mut track = Message::request(3, 32);
    track.put_u64(16, 0xabc);
    track.put_u32(24, TRACK_CHANGES);
    let track = track.into_bytes();
    assert_eq!(error(&cluster.ask(1, 6, track.clone())), 1);
    // Event 5 is the node list notification; event 3 is the quorum notification.
    assert_eq!(cluster.events(1, 6).iter().map(|e| id(e)).collect::<Vec<_>>(), [5, 3]);
    assert_eq!(error(&cluster.ask(1, 6, track)), 14);
    cluster.events(1, 6);
    cluster.form(&[&[1, 2]]);
    let events = cluster.events(1, 6);
    let last = Fields::new(events.last().unwrap());
    assert_eq!((last.i32(0), last.u32(24), last.u64(32)), (Some(3), Some(1), Some(0xabc)));
    // The second node is listed first, as upstream does.
    assert_eq!((last.u32(40), last.u32(48), last.u32(56)), (Some(2), Some(2), Some(1)));
}

#[test]
fn conflicts_refuse_to_start() {
    let device = ("quorum.device.model", Value::text("net"));
    for (keys, wanted) in [
        (
            vec![on("quorum.two_node"), device.clone()],
            "configuration error: two_node and quorum device cannot be configured at the same time!",
        ),
        (
            vec![on("quorum.last_man_standing"), device.clone()],
            "configuration error: quorum.device is not compatible with last_man_standing",
        ),
        (
            vec![device.clone(), ("quorum.expected_votes", Value::U32(3))],
            "configuration error: quorum.device.votes must be specified when quorum.expected_votes is set",
        ),
    ] {
        let mut map = crate::cmap::Map::new();
        map.put("quorum.provider", "corosync_votequorum".into());
        map.put("nodelist.node.0.nodeid", Value::U32(1));
        map.put("nodelist.node.1.nodeid", Value::U32(2));
        map.put("nodelist.local_node_pos", Value::U32(0));
        for (key, value) in keys {
            map.put(key, value);
        }
        let error = crate::engine::Engine::new(NodeId(1), map).load(Time::ZERO, 0).unwrap_err();
        assert_eq!((error.service, error.reason.as_str()), ("corosync_quorum", wanted));
    }
}

#[test]
fn a_quorum_device_brings_a_vote() {
    let keys =
        [("quorum.device.model", Value::text("net")), ("quorum.device.votes", Value::U32(1))];
    let mut cluster = Cluster::new(2, &keys);
    cluster.form(&[&[1, 2]]);
    assert_eq!(info(&mut cluster, 1)[..4], [3, 3, 2, 2]);
    cluster.connect(1, 6, ServiceId::Votequorum);
    let register = |name: &[u8]| {
        let mut request = Message::request(5, 272);
        request.put(16, name);
        request.into_bytes()
    };
    assert_eq!(error(&cluster.ask(1, 6, register(b"mydev"))), 1);
    assert_eq!(error(&cluster.ask(1, 6, register(b"mydev"))), 1);
    assert_eq!(error(&cluster.ask(1, 6, register(b"other"))), 14);
    // The current ring's sequence number: it starts at 4, and each of the two rings so far added 4.
    let seq = cluster.seen.len() as u64 * 4 + 4;
    let poll = |name: &[u8], cast: u32, seq: u64| {
        let mut request = Message::request(8, 296);
        request.put(16, name);
        request.put_u32(272, cast);
        request.put_u32(280, 1);
        request.put_u64(288, seq);
        request.into_bytes()
    };
    assert_eq!(error(&cluster.ask(1, 6, poll(b"mydev", 1, 999))), 22);
    assert_eq!(error(&cluster.ask(1, 6, poll(b"other", 1, seq))), 7);
    assert_eq!(error(&cluster.ask(1, 6, poll(b"mydev", 1, seq))), 1);
    let flags = QUORATE
        | info_flag::QDEVICE_REGISTERED
        | info_flag::QDEVICE_ALIVE
        | info_flag::QDEVICE_CAST_VOTE;
    assert_eq!(info(&mut cluster, 1), [3, 3, 3, 2, flags]);
    wait(&mut cluster, 1, 10_000);
    let lost = info_flag::QDEVICE_REGISTERED | QUORATE;
    assert_eq!(info(&mut cluster, 1), [3, 3, 2, 2, lost]);
    // The node's own message from the time with the vote arrives late.
    let had = flag::QDEVICE_REGISTERED | flag::QDEVICE_ALIVE | flag::QDEVICE_CAST_VOTE;
    let (now, payload, group) =
        (cluster.now, &wire::nodeinfo(1, 1, 3, had), crate::engine::GROUP_SERVICES);
    for node in [1, 2] {
        let input = Input::Delivery { from: NodeId(1), group, payload, swapped: false };
        cluster.engine(node).handle_input(now, input);
    }
    assert_eq!(info(&mut cluster, 1), [3, 3, 2, 2, lost]);
    // The other member must not keep counting that vote either.
    cluster.connect(2, 5, ServiceId::Votequorum);
    let answer = cluster.ask(2, 5, corosync_client::votequorum::info_request(NodeId(1))).remove(0);
    assert_eq!(Fields::new(&answer).u32(52), Some(lost));
}

#[test]
fn a_device_is_not_lost_while_other_services_delay_the_synchronization() {
    let keys =
        [("quorum.device.model", Value::text("net")), ("quorum.device.votes", Value::U32(1))];
    let mut cluster = Cluster::new(2, &keys);
    cluster.form(&[&[1, 2]]);
    register(&mut cluster, 1, b"A");
    let seq = cluster.seen.len() as u64 * 4 + 4;
    let ring = |seq| corosync_client::RingId { node: NodeId(1), seq };
    let poll = corosync_client::votequorum::poll_request("A", true, ring(seq)).unwrap();
    assert_eq!(error(&cluster.ask(1, 6, poll)), 1);
    // Node 2 does not take part.
    let (now, all) = (cluster.now, [NodeId(1), NodeId(2)]);
    for change in Membership::changes(RingId { rep: all[0], seq: seq + 1 }, &all, &all, &all) {
        let input = Input::Membership { change: &change, ip_text: &|_| String::new() };
        cluster.engine(1).handle_input(now, input);
    }
    wait(&mut cluster, 1, 31_000);
    cluster.form(&[&[1]]);
    assert!(cluster.engine(1).is_syncing(), "it waits for the vote");
    wait(&mut cluster, 1, 31_000);
    assert!(!cluster.engine(1).is_syncing() && !cluster.engine(1).is_quorate());
}

#[test]
fn new_rings_prolong_the_wait_for_a_poll_only_while_the_client_runs() {
    let keys =
        [("quorum.device.model", Value::text("net")), ("quorum.device.votes", Value::U32(1))];
    for is_running in [true, false] {
        let mut cluster = Cluster::new(2, &keys);
        cluster.form(&[&[1, 2]]);
        register(&mut cluster, 1, b"A");
        let seq = cluster.seen.len() as u64 * 4 + 4;
        let ring = corosync_client::RingId { node: NodeId(1), seq };
        let poll = corosync_client::votequorum::poll_request("A", true, ring).unwrap();
        assert_eq!(error(&cluster.ask(1, 6, poll)), 1);
        if !is_running {
            cluster.disconnect(1, 6);
        }
        for _ in 0..8 {
            cluster.form(&[&[1]]);
            wait(&mut cluster, 1, 4000);
        }
        assert_eq!(cluster.engine(1).is_syncing(), is_running);
        assert_eq!(cluster.engine(1).is_quorate(), is_running);
    }
}

/// Registers the device `name` on a node. Returns the status and the node's log lines.
fn register(cluster: &mut Cluster, node: u32, name: &[u8]) -> (i32, Vec<String>) {
    cluster.lines(node);
    cluster.connect(node, 6, ServiceId::Votequorum);
    let mut request = Message::request(5, 272);
    request.put(16, name);
    let answer = error(&cluster.ask(node, 6, request.into_bytes()));
    (answer, cluster.lines(node))
}

#[test]
fn a_cluster_has_one_quorum_device() {
    let keys =
        [("quorum.device.model", Value::text("net")), ("quorum.device.votes", Value::U32(1))];
    let mut cluster = Cluster::new(2, &keys);
    cluster.form(&[&[1, 2]]);
    assert_eq!(register(&mut cluster, 1, b"A").0, 1);
    let refused = |what: &str| {
        let line = "A new qdevice with different name (new: B old: A) is trying to";
        (14, vec![format!("{line} {what}!")])
    };
    assert_eq!(register(&mut cluster, 1, b"B"), refused("re-register"));
    assert_eq!(register(&mut cluster, 2, b"B"), refused("register"));
}

#[test]
fn a_disabled_device_is_rejected_and_logged() {
    let mut cluster = Cluster::new(2, &[on("quorum.two_node")]);
    cluster.form(&[&[1, 2]]);
    cluster.engine(1).map_mut().put("quorum.device.model", "net".into());
    wait(&mut cluster, 1, 1);
    let line = "Registration of quorum device is disabled by incorrect corosync.conf. See logs \
                for more information";
    assert_eq!(register(&mut cluster, 1, b"A"), (11, vec![line.to_owned()]));
}

/// Changes cmap keys of a running node. `Value::U32(0)` deletes the key.
fn change(cluster: &mut Cluster, node: u32, keys: &[(&str, Value)]) {
    for (key, value) in keys {
        match value {
            Value::U32(0) => assert!(cluster.engine(node).map_mut().delete(key).is_ok()),
            value => cluster.engine(node).map_mut().put(key, value.clone()),
        }
        wait(cluster, node, 1);
    }
}

/// Reloads the node with a `corosync.conf` whose nodelist has only the first `listed` nodes.
fn reload(cluster: &mut Cluster, node: u32, listed: u32) {
    let keys = (0..listed).map(|at| (format!("nodelist.node.{at}.nodeid"), Value::U32(at + 1)));
    let parsed = crate::config::parse::Parsed { keys: keys.collect(), warnings: Vec::new() };
    let now = cluster.now;
    let input = Input::Reload {
        read: Ok(parsed),
        check: &|map| {
            map.put("nodelist.local_node_pos", Value::U32(node - 1));
            Ok(())
        },
    };
    cluster.engine(node).handle_input(now, input);
}

/// A removed node's votes count while it is a member, and are no longer expected after it leaves.
#[test]
fn a_removed_node_is_no_longer_expected() {
    for (rest, quorum) in [(3, 2), (2, 2)] {
        let mut cluster = Cluster::new(4, &[]);
        cluster.form(&[&[1, 2, 3, 4]]);
        (1..=rest).for_each(|node| reload(&mut cluster, node, rest));
        cluster.run();
        assert_eq!(info(&mut cluster, 1), [4, 4, 4, 3, QUORATE]);
        cluster.lines(1);
        let (stay, go): (Vec<u32>, Vec<u32>) = (1..=4).partition(|node| *node <= rest);
        cluster.form(&[&stay, &go]);
        for node in stay {
            assert_eq!(info(&mut cluster, node), [rest, rest, rest, quorum, QUORATE]);
        }
        // Quorum was never lost in between.
        let lines = cluster.lines(1);
        assert!(!lines.iter().any(|line| line.contains("non-primary")), "{lines:#?}");
        assert!(!cluster.engine(4).is_quorate());
    }
}

/// A lost, listed node could form a majority together with the removed nodes.
#[test]
fn a_removed_node_counts_while_a_listed_one_is_missing() {
    // `was_alone`: the removed nodes 4 and 5 leave first, but are not blocked from rejoining node
    // 3.
    for was_alone in [false, true] {
        let mut cluster = Cluster::new(5, &[]);
        cluster.form(&[&[1, 2, 3, 4, 5]]);
        for node in 1..=3 {
            reload(&mut cluster, node, 3);
            let is_closed = Value::U32(u32::from(!was_alone));
            let map = cluster.engine(node).map_mut();
            map.put("runtime.config.totem.block_unlisted_ips", is_closed);
        }
        cluster.run();
        if was_alone {
            cluster.form(&[&[1, 2, 3], &[4, 5]]);
        }
        cluster.form(&[&[1, 2], &[3, 4, 5]]);
        assert!(!cluster.engine(1).is_quorate() && cluster.engine(4).is_quorate());
    }
}

#[test]
fn a_tie_breaker_refused_for_odd_votes_works_once_they_are_even() {
    let mut cluster = Cluster::new(3, &[on("quorum.auto_tie_breaker")]);
    cluster.form(&[&[1, 2, 3]]);
    assert_eq!(info(&mut cluster, 1)[4], QUORATE);
    change(&mut cluster, 1, &[("nodelist.node.2.quorum_votes", Value::U32(2))]);
    assert_eq!(info(&mut cluster, 1)[4], QUORATE | info_flag::AUTO_TIE_BREAKER);
}

#[test]
fn a_device_in_conflict_keeps_its_votes_and_stays_refused() {
    let keys = [("quorum.device.model", "net".into()), ("quorum.device.votes", Value::U32(2))];
    let mut cluster = Cluster::new(3, &keys);
    cluster.form(&[&[1, 2, 3]]);
    assert_eq!(info(&mut cluster, 1)[..4], [5, 5, 3, 3]);
    let conflict =
        [("nodelist.node.0.quorum_votes", Value::U32(2)), ("quorum.device.votes", Value::U32(0))];
    change(&mut cluster, 1, &conflict);
    // Deleting a key does not reread the settings, but setting one does.
    change(&mut cluster, 1, &[("quorum.device.timeout", Value::U32(9000))]);
    assert_eq!(info(&mut cluster, 1)[..4], [6, 6, 4, 4]);
    assert_eq!(register(&mut cluster, 1, b"A").0, 11);
    change(&mut cluster, 1, &[("quorum.device.model", "".into())]);
    assert_eq!(register(&mut cluster, 1, b"A").0, 11);
    change(&mut cluster, 1, &[("nodelist.node.0.quorum_votes", Value::U32(1))]);
    change(&mut cluster, 1, &[("quorum.device.model", "net".into())]);
    assert_eq!(register(&mut cluster, 1, b"A").0, 1);
}

#[test]
fn a_clean_leave_downscales_without_losing_quorum() {
    let mut cluster = Cluster::new(3, &[on("quorum.allow_downscale")]);
    cluster.form(&[&[1, 2, 3]]);
    for node in [1, 2] {
        cluster.lines(node);
    }
    let now = cluster.now;
    cluster.engine(1).handle_input(now, Input::Exit);
    cluster.run();
    assert_eq!(cluster.lines(1), [""; 0]);
    assert_eq!(info(&mut cluster, 2)[..4], [2, 2, 2, 2]);
}

#[test]
fn vote_tracking_starts_at_the_nodelist_total() {
    let few = ("quorum.expected_votes", Value::U32(2));
    for (keys, expected) in [
        (vec![few.clone()], 2),
        (vec![few.clone(), on("quorum.expected_votes_tracking")], 4),
        (vec![few, on("quorum.allow_downscale")], 4),
    ] {
        let mut cluster = Cluster::new(4, &keys);
        assert_eq!(info(&mut cluster, 1)[0], expected, "{keys:?}");
    }
}

#[test]
fn startup_reads_the_configuration_once() {
    let mut cluster = Cluster::new(2, &[on("quorum.two_node")]);
    let lines = cluster.lines(1);
    let at_start = lines.iter().take_while(|line| !line.starts_with("Sync members"));
    let waits = at_start.filter(|line| line.starts_with("Waiting for all")).count();
    assert_eq!(waits, 1, "{lines:?}");
}

#[test]
fn effective_options_are_published() {
    let text = |text: &str| Value::text(text);
    let barrier = "runtime.votequorum.ev_tracking_barrier";
    // The tie breaker in effect: 0 is none, 1 is the lowest node id.
    let atb = "runtime.votequorum.atb_type";
    for (nodes, keys, key, wanted) in [
        (2, vec![], atb, None),
        (2, vec![on("quorum.auto_tie_breaker")], atb, Some(1)),
        // Refused without wait_for_all.
        (3, vec![on("quorum.auto_tie_breaker")], atb, Some(0)),
        (
            2,
            vec![on("quorum.auto_tie_breaker"), ("quorum.auto_tie_breaker_node", text("x"))],
            atb,
            Some(0),
        ),
        (2, vec![], barrier, None),
        (2, vec![on("quorum.expected_votes_tracking")], barrier, Some(2)),
        (3, vec![on("quorum.allow_downscale")], barrier, Some(3)),
    ] {
        let mut cluster = Cluster::new(nodes, &keys);
        assert_eq!(cluster.engine(1).map().get_u32(key), wanted, "{nodes} nodes, {keys:?}");
    }
}

fn request(id: i32, fields: &[(usize, u32)]) -> Vec<u8> {
    let mut request = Message::request(id, if id == request::TRACK_START { 32 } else { 24 });
    fields.iter().for_each(|(at, value)| request.put_u32(*at, *value));
    request.into_bytes()
}

#[test]
fn the_highest_expected_votes_are_stored_only_with_tracking_and_never_fall() {
    for is_tracking in [false, true] {
        let keys = [("quorum.expected_votes_tracking", Value::U8(is_tracking.into()))];
        let mut cluster = Cluster::new(3, &keys);
        cluster.form(&[&[1, 2, 3]]);
        cluster.connect(1, 6, ServiceId::Votequorum);
        for (set, highest) in [(3, 3), (5, 5), (4, 5)] {
            assert_eq!(error(&cluster.ask(1, 6, request(request::SET_EXPECTED, &[(16, set)]))), 1);
            let stored = cluster.engine(2).tracked_expected_votes();
            assert_eq!(stored, is_tracking.then_some(highest));
            assert_eq!(info(&mut cluster, 2)[0], stored.unwrap_or(set));
        }
    }
}

#[test]
fn stored_expected_votes_keep_a_restarted_node_from_quorum() {
    for (is_tracking, stored, is_quorate) in [(1, 1, true), (1, 3, false), (0, 3, true)] {
        let mut map = crate::cmap::Map::new();
        map.put("quorum.provider", "corosync_votequorum".into());
        map.put("quorum.expected_votes", Value::U32(1));
        map.put("quorum.expected_votes_tracking", Value::U8(is_tracking));
        let mut cluster = Cluster::new(1, &[]);
        cluster.form(&[]);
        *cluster.engine(1) = crate::engine::Engine::new(NodeId(1), map);
        cluster.engine(1).load(Time::ZERO, stored).unwrap();
        cluster.form(&[&[1]]);
        assert_eq!(cluster.engine(1).is_quorate(), is_quorate, "{is_tracking} {stored}");
    }
}

#[test]
fn a_tracker_gets_what_its_flags_select_until_it_stops() {
    for (flags, gets_current, gets_changes) in [
        (TRACK_CURRENT, true, false),
        (TRACK_CHANGES, true, true),
        (TRACK_CHANGES_ONLY, false, true),
    ] {
        let mut cluster = Cluster::new(2, &[]);
        for conn in [6, 7] {
            cluster.connect(1, conn, ServiceId::Votequorum);
            assert_eq!(
                error(&cluster.ask(1, conn, request(request::TRACK_START, &[(24, flags)]))),
                1
            );
            assert_eq!(!cluster.events(1, conn).is_empty(), gets_current, "{flags}");
        }
        let stopped = error(&cluster.ask(1, 7, request(request::TRACK_STOP, &[])));
        assert_eq!(stopped, if gets_changes { CsError::Ok } else { CsError::NotExist } as i32);
        cluster.form(&[&[1, 2]]);
        let has_events = [6, 7].map(|conn| !cluster.events(1, conn).is_empty());
        assert_eq!(has_events, [gets_changes, false], "{flags}");
    }
}
