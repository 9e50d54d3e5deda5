use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;

const SECRET: [u8; 8] = [7; 8];

fn at(seconds: u64) -> Time {
    Time::from_millis(seconds * 1000)
}

fn server() -> JoinServer {
    let mut server = JoinServer::default();
    server.handle_input(at(0), Input::NewCode(Secret::new(SECRET)));
    server
}

fn join_request(name: &str, secret: [u8; 8]) -> Request {
    Request::Join(JoinRequest {
        protocol: PROTOCOL,
        secret: Secret::new(secret),
        name: name.into(),
        addresses: vec![],
        links: vec![],
        sets_up_qdevice: true,
        forecast: crate::message::Forecast::RefuseHarm,
    })
}

fn files() -> Files {
    Files { conf: b"with it".to_vec(), ring_key: vec![1], ..Files::default() }
}

fn send(server: &mut JoinServer, conn: ConnectionId, request: Request, now: Time) -> Vec<Output> {
    let plan = |_: &JoinRequest, _, _| {
        Ok(Plan { old: b"old".to_vec(), files: files(), reaction: vec!["start".into()] })
    };
    server.feed(now, request_input(conn, request, &plan))
}

fn request_input(conn: ConnectionId, request: Request, plan: Planner<'_>) -> Input<'_> {
    Input::Request { conn, from: [10, 0, 0, 2].into(), request, plan }
}

impl JoinServer {
    fn feed(&mut self, now: Time, input: Input<'_>) -> Vec<Output> {
        self.handle_input(now, input);
        std::iter::from_fn(|| self.poll_output()).collect()
    }

    fn advance_to(&mut self, now: Time) -> Vec<Output> {
        self.handle_timeout(now);
        std::iter::from_fn(|| self.poll_output()).collect()
    }
}

/// A server that is adding `m2` to `corosync.conf`.
fn adding() -> JoinServer {
    let mut server = server();
    let offer = Output::Reply(1, Reply::Offer(files()));
    assert_eq!(send(&mut server, 1, join_request("m2", SECRET), at(1)), [offer]);
    let add = Output::AddNode { name: "m2".into(), old: b"old".to_vec(), new: files().conf };
    assert_eq!(send(&mut server, 1, Request::Ready, at(2)), [add]);
    server
}

#[test]
fn a_preview_needs_the_code_and_leaves_it_valid() {
    let preview = |secret| match join_request("m2", secret) {
        Request::Join(joiner) => Request::Preview(joiner, Role::Node),
        other => other,
    };
    let mut server = server();
    assert!(refused(&send(&mut server, 1, preview([8; 8]), at(1))).contains("is invalid"));
    let lines = Output::Reply(2, Reply::Preview(vec!["start".into()]));
    assert_eq!(send(&mut server, 2, preview(SECRET), at(1)), [lines]);
    assert_eq!(server.pending_name(), None);
    let offer = Output::Reply(3, Reply::Offer(files()));
    assert_eq!(send(&mut server, 3, join_request("m2", SECRET), at(1)), [offer]);
    let wait = Output::Reply(4, Reply::Wait("m2".into()));
    assert_eq!(send(&mut server, 4, preview(SECRET), at(1)), [wait]);
}

fn refused(outputs: &[Output]) -> &str {
    outputs
        .iter()
        .find_map(|output| match output {
            Output::Reply(_, Reply::Refused(reason)) => Some(reason.as_str()),
            _ => None,
        })
        .unwrap_or_else(|| panic!("{outputs:?}"))
}

#[test]
fn a_slow_host_is_told_which_step_timed_out() {
    let mut server = server();
    send(&mut server, 1, join_request("m2", SECRET), at(1));
    server.advance_to(at(61));
    let outputs = send(&mut server, 1, Request::Ready, at(62));
    assert!(refused(&outputs).contains("over 60 s to check"), "{outputs:?}");

    let mut server = adding();
    server.feed(at(3), Input::NodeAdded(Ok(())));
    server.advance_to(at(243));
    let outputs = send(&mut server, 1, Request::Online, at(244));
    assert!(refused(&outputs).contains("over 240 s to start"), "{outputs:?}");
}

#[test]
fn a_successful_join_uses_up_the_code() {
    let mut server = adding();
    assert_eq!(server.feed(at(3), Input::NodeAdded(Ok(()))), [Output::Reply(1, Reply::Start)]);
    let outputs = send(&mut server, 1, Request::Online, at(9));
    assert_eq!(outputs, [Output::Log("m2 has joined".into()), Output::Welcome(1)]);
    server.handle_input(at(9), Input::NewCode(Secret::new([8; 8])));
    // A replayed or retyped code is rejected.
    let outputs = send(&mut server, 2, join_request("m3", SECRET), at(10));
    assert!(refused(&outputs).starts_with("this join code was already used by m2"), "{outputs:?}");
    let outputs = send(&mut server, 3, join_request("m3", [8; 8]), at(11));
    assert_eq!(outputs, [Output::Reply(3, Reply::Offer(files()))]);
}

#[test]
fn a_remote_node_changes_no_file() {
    let remote = |server: &mut JoinServer| {
        let Request::Join(joiner) = join_request("far", SECRET) else { panic!() };
        send(server, 1, Request::JoinRemote(joiner), at(1));
        assert_eq!(send(server, 1, Request::Ready, at(2)), [Output::Reply(1, Reply::Start)]);
    };
    let connect = Output::ConnectRemote("far".into(), [10, 0, 0, 2].into());

    let mut joined = server();
    remote(&mut joined);
    assert_eq!(send(&mut joined, 1, Request::Online, at(3)), [connect]);
    let outputs = joined.feed(at(4), Input::RemoteConnected(Ok(())));
    assert_eq!(outputs, [Output::Log("far has joined".into()), Output::Welcome(1)]);

    let mut unreachable = server();
    remote(&mut unreachable);
    send(&mut unreachable, 1, Request::Online, at(3));
    assert_eq!(
        refused(&unreachable.feed(at(4), Input::RemoteConnected(Err("port 3121".into())))),
        "port 3121"
    );

    let mut failed = server();
    remote(&mut failed);
    let outputs = send(&mut failed, 1, Request::Failed("no unit".into()), at(3));
    assert_eq!(refused(&outputs), "the cluster is unchanged");

    let mut gone = server();
    remote(&mut gone);
    assert_eq!(gone.feed(at(3), Input::Disconnected(1)).len(), 1, "nothing is to be removed");
    // After each failure, the same code is accepted again.
    for server in [&mut unreachable, &mut failed, &mut gone] {
        remote(server);
    }
}

#[test]
fn ten_invalid_codes_disable_joining() {
    let mut server = server();
    for guess in 1..=INVALID_CODES_MAX {
        let outputs = send(&mut server, 1, join_request("x", [guess as u8 + 10; 8]), at(1));
        assert!(refused(&outputs).starts_with("the join code is invalid"), "{outputs:?}");
        assert_eq!(outputs.contains(&Output::Close), guess == INVALID_CODES_MAX);
    }
    assert!(
        refused(&send(&mut server, 1, join_request("m2", SECRET), at(2)))
            .starts_with("the join code is invalid")
    );
}

#[test]
fn a_code_expires() {
    let mut server = server();
    assert_eq!(server.next_deadline(), Some(at(600)));
    assert_eq!(server.advance_to(at(599)), []);
    let outputs = send(&mut server, 1, join_request("m2", SECRET), at(600));
    assert_eq!(outputs[0], Output::Close);
    refused(&outputs);
}

#[test]
fn hosts_join_one_at_a_time() {
    let mut server = adding();
    let wait = Output::Reply(2, Reply::Wait("m2".into()));
    assert_eq!(send(&mut server, 2, join_request("m3", SECRET), at(3)), [wait]);
    // Other connections cannot act on behalf of the joining host.
    refused(&send(&mut server, 2, Request::Online, at(3)));
    refused(&send(&mut server, 3, Request::Failed("x".into()), at(3)));
    assert_eq!(server.feed(at(4), Input::NodeAdded(Ok(()))), [Output::Reply(1, Reply::Start)]);
}

#[test]
fn a_failed_join_is_rolled_back_and_can_be_retried() {
    let removed = Output::RemoveNode("m2".into(), Some(1));
    let mut failed = adding();
    failed.feed(at(3), Input::NodeAdded(Ok(())));
    assert_eq!(send(&mut failed, 1, Request::Failed("no".into()), at(4))[1], removed);

    let mut gone = adding();
    assert_eq!(gone.feed(at(3), Input::Disconnected(1)), []);
    assert_eq!(gone.feed(at(3), Input::NodeAdded(Ok(()))), [Output::RemoveNode("m2".into(), None)]);

    let mut silent = adding();
    silent.feed(at(3), Input::NodeAdded(Ok(())));
    assert_eq!(silent.advance_to(at(242)), []);
    assert_eq!(silent.advance_to(at(243))[1], Output::RemoveNode("m2".into(), None));

    let mut refused_by_a_node = adding();
    let outputs = refused_by_a_node
        .feed(at(3), Input::NodeAdded(Err(Rejection::Refused("m3: disk full".into()))));
    assert_eq!(refused(&outputs), "m3: disk full");

    let mut declined = server();
    send(&mut declined, 1, join_request("m2", SECRET), at(1));
    send(&mut declined, 1, Request::Decline("no".into()), at(2));
    for server in [&mut failed, &mut gone, &mut refused_by_a_node, &mut declined] {
        let offer = Output::Reply(5, Reply::Offer(files()));
        assert_eq!(send(server, 5, join_request("m2", SECRET), at(5)), [offer]);
    }
}

#[test]
fn a_rejected_host_gets_the_reason_and_can_retry() {
    let mut server = server();
    let plan = |_: &JoinRequest, _, _| Err(Rejection::Refused("no link".to_owned()));
    let outputs = server.feed(at(1), request_input(1, join_request("m2", SECRET), &plan));
    assert_eq!(refused(&outputs), "no link");
    assert_eq!(send(&mut server, 2, join_request("m2", SECRET), at(2)).len(), 1);
}

#[test]
fn a_host_waits_while_another_joins_through_a_different_node() {
    let wait = Output::Reply(1, Reply::Wait("m3".into()));
    let mut server = server();
    let plan = |_: &JoinRequest, _, _| Err(Rejection::Joining("m3".to_owned()));
    let outputs = server.feed(at(1), request_input(1, join_request("m2", SECRET), &plan));
    assert_eq!(outputs, std::slice::from_ref(&wait));
    // Another node admitted a host first, while this change was being voted on.
    let mut server = adding();
    let outputs = server.feed(at(3), Input::NodeAdded(Err(Rejection::Joining("m3".into()))));
    assert_eq!(outputs, [Output::Log("m2 waits until m3 has joined".into()), wait]);
    assert_eq!(server.pending_name(), None);
}

#[test]
fn another_version_is_refused() {
    let Request::Join(joiner) = join_request("m2", SECRET) else { panic!() };
    let outputs =
        send(&mut server(), 1, Request::Join(JoinRequest { protocol: 2, ..joiner }), at(1));
    assert!(refused(&outputs).contains("protocol version 1"), "{outputs:?}");
}

#[test]
fn random_inputs_leave_the_server_usable() {
    let mut rng = StdRng::seed_from_u64(1);
    let mut below = |bound: u64| rng.random_range(0..bound);
    let mut server = server();
    for step in 0..20_000 {
        let now = at(step);
        let conn = below(4);
        let mut outputs = match below(9) {
            0 | 1 => send(&mut server, conn, join_request("m", SECRET), now),
            2 => send(&mut server, conn, join_request("m", [below(256) as u8; 8]), now),
            3 => send(&mut server, conn, Request::Ready, now),
            4 => send(&mut server, conn, Request::Online, now),
            5 => send(&mut server, conn, Request::Failed("x".into()), now),
            6 => server.feed(now, Input::Disconnected(conn)),
            7 => server.feed(
                now,
                Input::NodeAdded(if below(2) == 0 {
                    Ok(())
                } else {
                    Err(Rejection::Refused("x".into()))
                }),
            ),
            _ => server.advance_to(now),
        };
        outputs.extend(server.advance_to(now));
        // Issue a new code whenever the old one is used up or invalidated.
        if outputs.iter().any(|output| matches!(output, Output::Close | Output::Welcome(_))) {
            server.used_codes.clear();
            server.handle_input(now, Input::NewCode(Secret::new(SECRET)));
        }
        assert!(outputs.len() <= 5, "{outputs:?}");
        assert!(server.next_deadline().is_some());
    }
}

#[test]
fn the_latest_used_codes_are_remembered() {
    let mut server = adding();
    server.used_codes = (0..USED_CODES_MAX).map(|_| (Secret::new([1; 8]), "old".into())).collect();
    server.feed(at(3), Input::NodeAdded(Ok(())));
    send(&mut server, 1, Request::Online, at(9));
    server.handle_input(at(9), Input::NewCode(Secret::new([8; 8])));
    let outputs = send(&mut server, 2, join_request("m3", SECRET), at(10));
    assert!(refused(&outputs).starts_with("this join code was already used by m2"), "{outputs:?}");
}
