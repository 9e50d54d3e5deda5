//! Tests of the controller's connection against a mock remote node on loopback.

use super::*;
use crate::remote::key::Key;
use qb::mainloop::now;
use std::net::TcpListener;
use std::time::Duration;

/// A mock remote node that accepts one controller.
struct Node {
    listener: TcpListener,
    identity: Identity,
    link: Option<Link>,
}

fn key(text: &str) -> Identity {
    Key::new(text.as_bytes().to_vec()).unwrap().into()
}

impl Node {
    /// Listens with `text` as the Pacemaker Remote key. Returns the node and its port.
    fn new(text: &str) -> (Node, u16) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let port = listener.local_addr().unwrap().port();
        (Node { listener, identity: key(text), link: None }, port)
    }

    /// Reads the available messages. Drops the connection on an error.
    fn turn(&mut self) -> Vec<Element> {
        self.read().unwrap_or_else(|_| {
            self.link = None;
            Vec::new()
        })
    }

    fn read(&mut self) -> Result<Vec<Element>, LinkError> {
        if self.link.is_none()
            && let Ok((stream, _)) = self.listener.accept()
        {
            let credentials = self.identity.credentials(Side::Server, 0)?;
            let session = Session::new(Side::Server, stream, &credentials)?;
            self.link = Some(Link::new(Channel::Tls(session)));
        }
        let mut got = Vec::new();
        if let Some(link) = &mut self.link {
            link.advance()?;
            while let Some(message) = link.next()? {
                got.push(message);
            }
        }
        Ok(got)
    }

    fn send(&mut self, message: Element) {
        let link = self.link.as_mut().unwrap();
        link.send(&message);
        link.advance().unwrap();
    }
}

fn reply(to: &Element) -> Element {
    Element::new("lrmd_reply")
        .with("lrmd_rc", "0")
        .with("lrmd_remote_msg_id", to.get("lrmd_remote_msg_id").unwrap())
        .with("lrmd_remote_msg_type", "reply")
}

/// Drives both ends until the controller has an event or an error.
fn next(
    controller: &mut RemoteExecutor,
    node: &mut Node,
    mut answer: impl FnMut(&mut Node, Element),
) -> Result<Event, Failure> {
    let end = now() + needs::DEADLINE;
    while now() < end {
        for message in node.turn() {
            answer(node, message);
        }
        if let Some(event) = controller.next(now())? {
            return Ok(event);
        }
        let mut events = Vec::new();
        let outer = Loop::new().unwrap();
        outer.add(controller.fd(), Token(1), Interest::READ).unwrap();
        outer.wait(Some(now() + Duration::from_millis(5)), &mut events).unwrap();
    }
    panic!("timed out");
}

/// A controller that has registered with a mock node. Both use `text` as the key.
fn registered(text: &str) -> (RemoteExecutor, Node) {
    let (mut node, port) = Node::new(text);
    let limit = now() + needs::DEADLINE;
    let mut controller = RemoteExecutor::begin_as(key(text), "127.0.0.1", port, limit).unwrap();
    assert!(controller.next_deadline().is_some() && !controller.is_registered());
    let event = next(&mut controller, &mut node, |node, hello| {
        assert_eq!(hello.get("lrmd_op"), Some("register"));
        assert_eq!(hello.get("lrmd_is_ipc_provider"), Some("true"));
        // A notification that precedes the reply is not mistaken for it.
        node.send(Element::new("lrmd_notify").with("lrmd_op", "lrmd_rsc_new_client"));
        let answer = reply(&hello).with("lrmd_clientid", "token");
        node.send(answer.with("uptime", "61").with("node_start_state", "standby"));
    });
    let uptime = Some(Duration::from_secs(61));
    let report = Report { uptime, start_state: Some("standby".into()) };
    assert_eq!(event.unwrap(), Event::Registered(report));
    assert!(controller.next_deadline().is_none() && controller.is_registered());
    (controller, node)
}

#[test]
fn replies_match_commands_despite_notifications() {
    if !needs::check(crate::remote::gnutls::available().is_ok(), "GnuTLS") {
        return;
    }
    let (mut controller, mut node) = registered("key");
    let poke = || Element::new("lrmd_command").with("lrmd_op", "lrmd_rsc_poke");
    let (first, second) = (controller.send(poke()), controller.send(poke()));
    assert_ne!(first, second);
    let mut events = Vec::new();
    while events.len() < 4 {
        events.push(
            next(&mut controller, &mut node, |node, command| {
                assert_eq!(command.get("lrmd_async_id"), Some("token"));
                node.send(Element::new("lrmd_notify").with("lrmd_op", "lrmd_rsc_poke"));
                node.send(reply(&command));
            })
            .unwrap(),
        );
    }
    let numbers: Vec<u32> = events
        .iter()
        .filter_map(|event| match event {
            Event::Reply { command, .. } => Some(*command),
            _ => None,
        })
        .collect();
    assert_eq!(numbers, [first, second]);
    assert!(
        matches!(&events[0], Event::Notify(notification) if notification.get("lrmd_op").is_some())
    );
}

#[test]
fn a_whole_document_travels_through_the_proxy_both_ways() {
    if !needs::check(crate::remote::gnutls::available().is_ok(), "GnuTLS") {
        return;
    }
    let (mut controller, mut node) = registered("key");
    let document = Element::new("cib").with("big", "x".repeat(20_000_000));
    let session = || "s".to_owned();
    controller.forward(&ToRemote::Event { session: session(), message: document.clone() });
    let event = next(&mut controller, &mut node, |node, got| {
        let Some(ToRemote::Event { message, .. }) = ToRemote::parse(&got) else {
            panic!("{got:?}")
        };
        node.send(
            ToCluster::Request {
                session: session(),
                client: "c".into(),
                user: "root".into(),
                id: 1,
                flags: 0,
                message,
            }
            .to_xml(),
        );
    });
    let Ok(Event::Proxy(ToCluster::Request { message, .. })) = event else { panic!("no request") };
    assert!(message == document);
}

#[test]
fn wrong_key_closed_port_and_lost_connection_differ() {
    if !needs::check(crate::remote::gnutls::available().is_ok(), "GnuTLS") {
        return;
    }
    let (mut node, port) = Node::new("one key");
    let limit = now() + needs::DEADLINE;
    let begin = |text: &str| RemoteExecutor::begin_as(key(text), "127.0.0.1", port, limit);
    let mut controller = begin("another key").unwrap();
    let refused = next(&mut controller, &mut node, |_, _| {});
    assert!(matches!(refused, Err(Failure::Tls { .. })), "{refused:?}");
    assert!(matches!(controller.next(now()), Ok(None)));
    drop(node);
    let unreachable = begin("one key").and_then(|mut controller| {
        let (mut other, _) = Node::new("one key");
        next(&mut controller, &mut other, |_, _| {})
    });
    assert!(matches!(unreachable, Err(Failure::Connect(_))), "{unreachable:?}");
    let (mut controller, mut node) = registered("key");
    node.link = None;
    let lost = next(&mut controller, &mut node, |_, _| {});
    assert!(matches!(lost, Err(Failure::Lost(_))), "{lost:?}");
}

#[test]
fn an_unresponsive_node_times_out() {
    if !needs::check(crate::remote::gnutls::available().is_ok(), "GnuTLS") {
        return;
    }
    let (_node, port) = Node::new("key");
    let limit = now() + Duration::from_millis(30);
    let mut controller = RemoteExecutor::begin_as(key("key"), "127.0.0.1", port, limit).unwrap();
    let outer = Loop::new().unwrap();
    outer.add(controller.fd(), Token(1), Interest::READ).unwrap();
    let end = now() + needs::DEADLINE;
    loop {
        outer.wait(controller.next_deadline(), &mut Vec::new()).unwrap();
        match controller.next(now()) {
            Ok(None) => assert!(now() < end),
            other => break assert!(matches!(other, Err(Failure::Connect(_))), "{other:?}"),
        }
    }
    assert!(now() >= limit);
}
