//! Tests of the cfg service. Request ids are those of `corosync_client::request::cfg`, and `error`
//! returns the number of a `CsError` (1 is `Ok`).

use super::*;
use crate::engine::tests::{Cluster, error, id};

fn u32_request(id: i32, value: u32) -> Vec<u8> {
    let mut request = Message::request(id, 24);
    request.put_u32(16, value);
    request.into_bytes()
}

fn empty_request(id: i32) -> Vec<u8> {
    Message::request(id, 16).into_bytes()
}

/// Two nodes, with clients 7, 8 and 9 on node 1.
fn two_nodes() -> Cluster {
    let mut cluster = Cluster::new(2, &[]);
    cluster.form(&[&[1, 2]]);
    for conn in 7..=9 {
        cluster.connect(1, conn, ServiceId::Cfg);
    }
    cluster
}

#[test]
fn without_trackers_a_shutdown_is_granted_at_once() {
    let mut cluster = two_nodes();
    assert_eq!(error(&cluster.ask(1, 9, u32_request(3, 0))), 1);
    assert!(cluster.seen[0].contains(&Output::Shutdown));
    assert!(!cluster.seen[1].contains(&Output::Shutdown));
    assert!(cluster.lines(2).contains(&"Node 1 was shut down by sysadmin".into()));
}

#[test]
fn trackers_vote_about_a_shutdown() {
    for (votes, flags, wanted) in [([1, 1], 0, 1), ([1, 0], 0, 10), ([0, 0], FLAG_REGARDLESS, 1)] {
        let mut cluster = two_nodes();
        for conn in [7, 8] {
            assert_eq!(error(&cluster.ask(1, conn, u32_request(10, 0))), 1);
        }
        assert_eq!(cluster.ask(1, 9, u32_request(3, flags)).len(), 0, "no answer yet");
        assert_eq!(error(&cluster.ask(1, 8, u32_request(3, 0))), 14);
        for (conn, vote) in [7, 8].into_iter().zip(votes) {
            let event = cluster.events(1, conn).remove(0);
            assert_eq!((id(&event), Fields::new(&event).u32(24)), (10, Some(flags)));
            assert_eq!(error(&cluster.ask(1, conn, u32_request(4, vote))), 1);
        }
        assert_eq!(error(&cluster.replies(1, 9)), wanted, "{votes:?}");
        assert_eq!(cluster.seen[0].contains(&Output::Shutdown), wanted == 1);
        assert_eq!(error(&cluster.ask(1, 7, u32_request(4, 1))), 11, "nothing to vote about");
    }
}

#[test]
fn a_timeout_vetoes_and_a_disconnect_agrees() {
    let mut cluster = two_nodes();
    cluster.ask(1, 7, u32_request(10, 0));
    cluster.ask(1, 9, u32_request(3, 0));
    cluster.events(1, 7);
    let later = cluster.engine(1).next_deadline().unwrap();
    assert_eq!(later.as_millis(), 5000);
    cluster.engine(1).handle_timeout(later);
    cluster.run();
    assert_eq!(error(&cluster.replies(1, 9)), 10);
    assert!(cluster.events(1, 7).is_empty(), "trackers are not notified");

    cluster.ask(1, 9, u32_request(3, 0));
    cluster.disconnect(1, 7);
    assert_eq!(error(&cluster.replies(1, 9)), 1);
}

#[test]
fn only_members_can_be_killed() {
    let mut cluster = two_nodes();
    let kill = |node: u32| {
        let mut request = Message::request(2, 288);
        request.put_u32(16, node);
        request.put_u16(24, 4);
        request.put(26, b"why?");
        request.into_bytes()
    };
    assert_eq!(error(&cluster.ask(1, 9, kill(5))), 12);
    assert_eq!(error(&cluster.ask(1, 9, kill(2))), 1);
    assert!(cluster.seen[1].contains(&Output::Exit { status: -1 }));
    assert!(cluster.lines(2).contains(&"Killed by node 1 : why?".into()));
}

#[test]
fn states_and_addresses_are_answered() {
    let mut cluster = two_nodes();
    let ring = cluster.ask(1, 9, empty_request(0)).remove(0);
    assert_eq!(
        (ring.len(), &ring[32..42], &ring[2080..2082]),
        (10_272, &b"0 10.0.0.1"[..], &b"OK"[..])
    );
    assert_eq!(error(&cluster.ask(1, 9, empty_request(1))), 19);
    let local = cluster.ask(1, 9, empty_request(6)).remove(0);
    assert_eq!(Fields::new(&local).u32(24), Some(1));
    let address = cluster.ask(1, 9, u32_request(5, 2)).remove(0);
    let fields = Fields::new(&address);
    assert_eq!(
        (fields.u32(24), fields.u32(28), &address[32..36]),
        (Some(2), Some(1), &[10, 0, 0, 2][..])
    );
    assert_eq!(error(&cluster.ask(1, 9, u32_request(5, 99))), 12);
    let status = |node: u32, version: u32| {
        let mut request = Message::request(9, 32);
        request.put_u32(16, node);
        request.put_u32(24, version);
        request.into_bytes()
    };
    assert_eq!(cluster.ask(1, 9, status(2, 1)).remove(0).len(), 4200);
    assert_eq!(error(&cluster.ask(1, 9, status(99, 1))), 21);
    assert_eq!(error(&cluster.ask(1, 9, status(2, 7))), 19);
}
