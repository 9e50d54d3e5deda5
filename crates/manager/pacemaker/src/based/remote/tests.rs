//! Tests of [`RemoteSessions`] without sockets.

use std::net::{IpAddr, Ipv4Addr};

use base::Time;
use pacemaker_client::remote::frame::{Decoder, HEADER_LEN, encode};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use xml::Element;

use super::sessions::{AuthResult, Input, Output, RemoteSessions};

const LOGIN: &str =
    "<cib_command op='authenticate' user='hacluster' password='s3cret' hidden='password'/>";

fn t(millis: u64) -> Time {
    Time::from_millis(1_000_000 + millis)
}

fn address(last: u8) -> IpAddr {
    IpAddr::V4(Ipv4Addr::new(192, 0, 2, last))
}

fn sessions() -> RemoteSessions {
    RemoteSessions::new(|user| user == "hacluster" || user == "ann")
}

/// Drains the outputs as text, and checks that none leaks the password.
fn outputs(sessions: &mut RemoteSessions) -> Vec<String> {
    let mut words = Vec::new();
    while let Some(output) = sessions.poll_output() {
        assert!(!format!("{output:?}").contains("s3cret"), "{output:?}");
        match output {
            Output::Check { conn, user, password } => {
                words.push(format!("check {conn} {user} {}", password.reveal()));
            }
            Output::Authenticated { conn, uuid, user } => {
                words.push(format!("admitted {conn} {uuid} {user}"));
            }
            Output::Close { conn, was_client } => words.push(format!("close {conn} {was_client}")),
            Output::Log(..) => {}
        }
    }
    words
}

fn accept(sessions: &mut RemoteSessions, conn: u64) {
    assert!(sessions.accept(t(0), conn, format!("uuid{conn}"), address(conn as u8)));
}

/// Drains the send queue in chunks of at most `step` bytes, and returns the decoded messages.
fn written(sessions: &mut RemoteSessions, conn: u64, step: usize) -> Vec<String> {
    let (mut decoder, mut messages) = (Decoder::trusting(), Vec::new());
    while let Some(bytes) = sessions.to_write(conn) {
        let n = bytes.len().min(step);
        decoder.push(&bytes[..n]);
        sessions.wrote(conn, n);
        while let Some(text) = decoder.next().unwrap() {
            messages.push(text);
        }
    }
    messages
}

/// Connects and authenticates a client, and discards the outputs.
fn admit(sessions: &mut RemoteSessions, conn: u64) {
    accept(sessions, conn);
    sessions.handle_input(t(1), Input::Received(conn, &encode(1, LOGIN)));
    sessions.handle_input(t(2), Input::Checked(conn, AuthResult::Accepted));
    outputs(sessions);
    written(sessions, conn, usize::MAX);
}

#[test]
fn a_correct_password_is_accepted() {
    let mut sessions = sessions();
    accept(&mut sessions, 7);
    let login = encode(1, LOGIN);
    let (first, second) = login.split_at(50);
    sessions.handle_input(t(1), Input::Received(7, first));
    assert_eq!(outputs(&mut sessions), [""; 0]);
    sessions.handle_input(t(2), Input::Received(7, second));
    assert_eq!(outputs(&mut sessions), ["check 7 hacluster s3cret"]);
    assert!(!sessions.wants_bytes(7) && sessions.to_write(7).is_none());
    sessions.handle_input(t(3), Input::Checked(7, AuthResult::Accepted));
    assert_eq!(outputs(&mut sessions), ["admitted 7 uuid7 hacluster"]);
    // The header is written separately.
    assert_eq!(sessions.to_write(7).unwrap().len(), HEADER_LEN);
    let hello = written(&mut sessions, 7, 13);
    assert_eq!(hello, ["<cib_result cib_op=\"register\" cib_clientid=\"uuid7\"/>"]);
    assert!(sessions.next_request().is_none());
    assert!(sessions.wants_bytes(7) && sessions.next_deadline().is_none());
    sessions.handle_input(t(9), Input::Disconnected(7));
    assert_eq!(outputs(&mut sessions), ["close 7 true"]);
}

#[test]
fn invalid_logins_are_rejected() {
    let messages = [
        "<cib_command op='authenticate' user='hacluster'/>",
        "<cib_command op='authenticate' user='' password='s3cret'/>",
        "<cib_command op='authenticate' user='bob' password='s3cret'/>",
        "<cib_command op='register' user='hacluster' password='s3cret'/>",
        "<other op='authenticate' user='hacluster' password='s3cret'/>",
        "<cib_command t='cib' cib_op='cib_query'/>",
        "no XML at all: s3cret",
        "",
    ];
    for message in messages {
        let mut sessions = sessions();
        accept(&mut sessions, 1);
        sessions.handle_input(t(1), Input::Received(1, &encode(1, message)));
        assert_eq!(outputs(&mut sessions), ["close 1 false"], "{message}");
        assert!(sessions.next_request().is_none() && sessions.to_write(1).is_none());
    }
    for auth_result in [AuthResult::Rejected, AuthResult::Unavailable] {
        let mut sessions = sessions();
        accept(&mut sessions, 1);
        sessions.handle_input(t(1), Input::Received(1, &encode(1, LOGIN)));
        outputs(&mut sessions);
        sessions.handle_input(t(2), Input::Checked(1, auth_result));
        assert_eq!(outputs(&mut sessions), ["close 1 false"]);
    }
    // An oversized login is rejected as soon as its header arrives.
    let mut sessions = sessions();
    accept(&mut sessions, 1);
    let long = encode(1, &LOGIN.replace("s3cret", &"x".repeat(5000)));
    sessions.handle_input(t(1), Input::Received(1, &long[..HEADER_LEN]));
    assert_eq!(outputs(&mut sessions), ["close 1 false"]);
}

#[test]
fn requests_sent_ahead_of_the_answer_wait_for_it() {
    let mut sessions = sessions();
    accept(&mut sessions, 1);
    let mut ahead = encode(1, LOGIN);
    ahead.extend(encode(2, "<cib_command cib_op='cib_erase'/>"));
    sessions.handle_input(t(1), Input::Received(1, &ahead));
    assert!(sessions.next_request().is_none());
    outputs(&mut sessions);
    sessions.handle_input(t(2), Input::Checked(1, AuthResult::Rejected));
    assert!(sessions.next_request().is_none());
    accept(&mut sessions, 2);
    sessions.handle_input(t(3), Input::Received(2, &ahead));
    outputs(&mut sessions);
    sessions.handle_input(t(4), Input::Checked(2, AuthResult::Accepted));
    assert_eq!(sessions.next_request().unwrap().1.get("cib_op"), Some("cib_erase"));
}

#[test]
fn logins_and_password_checks_time_out() {
    let mut sessions = sessions();
    accept(&mut sessions, 1);
    // A client that sends one byte a second does not extend the deadline.
    for (second, byte) in (1..10).zip(encode(1, LOGIN)) {
        sessions.handle_input(t(second * 1000), Input::Received(1, &[byte]));
    }
    assert_eq!(sessions.next_deadline(), Some(t(10_000)));
    sessions.handle_timeout(t(9_999));
    assert_eq!(outputs(&mut sessions), [""; 0]);
    sessions.handle_timeout(t(10_000));
    assert_eq!(outputs(&mut sessions), ["close 1 false"]);
    accept(&mut sessions, 2);
    sessions.handle_input(t(5_000), Input::Received(2, &encode(1, LOGIN)));
    outputs(&mut sessions);
    assert_eq!(sessions.next_deadline(), Some(t(35_000)));
    sessions.handle_timeout(t(35_000));
    assert_eq!(outputs(&mut sessions), ["close 2 false"]);
    // A late result is ignored.
    sessions.handle_input(t(36_000), Input::Checked(2, AuthResult::Accepted));
    assert_eq!(outputs(&mut sessions), [""; 0]);
}

#[test]
fn pending_logins_and_checks_are_limited() {
    let mut sessions = sessions();
    for conn in 0..16 {
        assert!(sessions.accept(t(0), conn, "u".into(), address(1)));
    }
    assert!(!sessions.accept(t(0), 16, "u".into(), address(1)), "too many from one place");
    for conn in 100..148 {
        assert!(sessions.accept(t(0), conn, "u".into(), address(conn as u8)));
    }
    assert!(!sessions.accept(t(0), 200, "u".into(), address(200)), "too many");
    outputs(&mut sessions);
    for conn in 0..6 {
        sessions.handle_input(t(1), Input::Received(conn, &encode(1, LOGIN)));
    }
    let checking = |sessions: &mut RemoteSessions| outputs(sessions).len();
    assert_eq!(checking(&mut sessions), 4);
    sessions.handle_input(t(2), Input::Checked(0, AuthResult::Accepted));
    // The finished check frees a slot for the fifth.
    assert_eq!(checking(&mut sessions), 2);
    sessions.handle_input(t(3), Input::Disconnected(1));
    assert_eq!(checking(&mut sessions), 2);
    assert!(sessions.accept(t(4000), 300, "u".into(), address(1)));
}

#[test]
fn connections_and_log_lines_are_rate_limited() {
    let mut sessions = sessions();
    let (mut n_in, mut n_lines) = (0, 0);
    // One failing connection per millisecond, for ten seconds.
    for millis in 0..10_000 {
        if sessions.accept(t(millis), millis, "u".into(), address(1)) {
            n_in += 1;
            sessions.handle_input(t(millis), Input::Failed(millis, "no TLS"));
        }
        while let Some(output) = sessions.poll_output() {
            n_lines += usize::from(matches!(output, Output::Log(..)));
        }
    }
    // A burst of 64 connections, then 32 per second.
    assert!((64 + 315..=64 + 320).contains(&n_in), "{n_in}");
    // After the burst, each line comes with a count of the suppressed ones.
    assert!(n_lines <= 100 + 2 * 20, "{n_lines}");
    assert!(sessions.accept(t(11_000), 99_999, "u".into(), address(1)), "calm again");
}

#[test]
fn clients_take_turns_and_wait_while_they_do_not_read() {
    let mut sessions = sessions();
    admit(&mut sessions, 1);
    admit(&mut sessions, 2);
    let request = |id: u32| encode(1, &format!("<r id='{id}'/>"));
    sessions.handle_input(t(5), Input::Received(1, &[request(1), request(2), request(3)].concat()));
    sessions.handle_input(t(5), Input::Received(2, &request(4)));
    assert!(!sessions.wants_bytes(1), "buffered requests come first");
    let mut order = Vec::new();
    while let Some((conn, request)) = sessions.next_request() {
        order.push((conn, request.get("id").unwrap().to_owned()));
        if order.len() == 2 {
            let answer = Element::new("a").with("x", "y".repeat(2 * 1024 * 1024));
            sessions.send(1, &answer);
        }
    }
    assert_eq!(order, [(1, "1".into()), (2, "4".into())]);
    assert!(!sessions.wants_bytes(1) && sessions.wants_bytes(2));
    assert_eq!(written(&mut sessions, 1, 10_000).len(), 1);
    assert_eq!(sessions.next_request().unwrap().1.get("id"), Some("2"));
    assert_eq!(sessions.next_request().unwrap().1.get("id"), Some("3"));
    assert!(sessions.next_request().is_none() && sessions.wants_bytes(1));
    // A client that never reads is evicted.
    let event = Element::new("notify").with("x", "y".repeat(8 * 1024 * 1024));
    for _ in 0..9 {
        sessions.send(2, &event);
    }
    assert_eq!(outputs(&mut sessions), ["close 2 true"]);
}

#[test]
fn corrupt_input_neither_authenticates_nor_panics() {
    let mut rng = StdRng::seed_from_u64(1);
    let mut next = || rng.random::<u64>();
    for round in 0..3000_u64 {
        let mut sessions = sessions();
        accept(&mut sessions, 1);
        if round % 3 == 0 {
            sessions.handle_input(t(1), Input::Received(1, &encode(1, LOGIN)));
            sessions.handle_input(t(1), Input::Checked(1, AuthResult::Accepted));
        }
        let mut bytes = encode(2, "<cib_command t='cib' cib_op='cib_query' cib_callid='2'/>");
        let n = bytes.len() as u64;
        for _ in 0..next() % 4 {
            let at = (next() % n) as usize;
            bytes[at] = next() as u8;
        }
        for part in bytes.chunks(1 + (next() % 60) as usize) {
            sessions.handle_input(t(2), Input::Received(1, part));
            while sessions.next_request().is_some() {
                assert_eq!(round % 3, 0, "request before authentication");
            }
        }
        sessions.handle_timeout(t(60_000));
    }
}
