//! The rules of the services, on one node that receives its own messages.

mod stores;
mod two_node;

use std::collections::BTreeMap;
use std::time::Duration;

use base::NodeId;

use crate::ids::Process;
use crate::node::{Input, Node, Output};
use crate::protocol::checkpoints::{CheckpointCommand, CheckpointQuery, SectionChange, Target};
use crate::protocol::components::{ComponentRequest, Control, Definition, Healthcheck, Recovery};
use crate::protocol::events::{Content, EventCommand, LOST_ID};
use crate::protocol::locks::{LockCommand, LockStatus, Mode, Queueing, Terms};
use crate::protocol::queues::{Message, Policy, QueueAttributes, QueueCommand, QueueQuery};
use crate::protocol::{Command, Level, Notice, Outcome, Query, Reply, Request, Topic};
use crate::replica::{Availability, ClusterInput, Configuration, Ring};
use crate::{Bytes, Clock, Error, limits};

const PROCESS: Process = Process { node: NodeId(1), pid: 1 };
/// In nanoseconds.
const SECOND: i64 = 1_000_000_000;

/// A one-node cluster with clients 0 to 3, each of which may have four locks.
struct Alone {
    node: Node,
    now: Clock,
    last_call: u64,
    outcomes: BTreeMap<u64, Outcome>,
    /// All messages that the node has sent to its group.
    sent: Vec<Vec<u8>>,
    /// Whether its statuses arrive as those of [`Level::FIRST`] do, without the supplement.
    is_first_level: bool,
}

impl Alone {
    fn new() -> Alone {
        let (now, nodes) = (Clock::default(), [PROCESS.node].into());
        let configuration = Configuration {
            identity: Default::default(),
            nodes,
            has_quorum_provider: true,
            is_two_node: false,
        };
        let node = Node::new(now, PROCESS, configuration, 4);
        let mut alone = Alone {
            node,
            now,
            last_call: 0,
            outcomes: BTreeMap::new(),
            sent: Vec::new(),
            is_first_level: false,
        };
        alone.input(Input::Cluster(ClusterInput::Group([PROCESS].into())));
        alone.input(Input::Cluster(ClusterInput::Ring(Ring {
            number: 4,
            members: [PROCESS.node].into(),
        })));
        alone.set_quorum(true);
        (0..4).for_each(|client| alone.input(Input::Connected(client)));
        assert_eq!(alone.node.availability(), Availability::Serving);
        alone
    }

    fn set_quorum(&mut self, is_quorate: bool) {
        self.input(Input::Cluster(ClusterInput::Quorum { ring: 4, is_quorate }));
    }

    fn input(&mut self, input: Input<'_>) {
        self.node.handle_input(self.now, input);
        self.drain();
    }

    fn drain(&mut self) {
        while let Some(output) = self.node.poll_output() {
            match output {
                // The header has 9 bytes, and 3 is the tag of a piece.
                Output::Send(bytes) if self.is_first_level && bytes[9] == 3 => {}
                Output::Send(bytes) => {
                    let message = ClusterInput::Message { from: PROCESS, bytes: &bytes };
                    self.node.handle_input(self.now, Input::Cluster(message));
                    self.sent.push(bytes);
                }
                Output::Reply { call, outcome, .. } => drop(self.outcomes.insert(call, outcome)),
                _ => {}
            }
        }
    }

    fn wait(&mut self, seconds: u64) {
        self.now.mono = self.now.mono + Duration::from_secs(seconds);
        self.now.wall = self.now.wall.after(seconds as i64 * SECOND);
        self.node.handle_timeout(self.now);
        self.drain();
    }

    /// Sends a request and returns its call number, the key in `outcomes`.
    fn start(&mut self, client: u64, request: Request) -> u64 {
        self.last_call += 1;
        self.input(Input::Request { client, call: self.last_call, request });
        self.last_call
    }

    fn call(&mut self, client: u64, request: Request) -> Outcome {
        let call = self.start(client, request);
        self.outcomes.remove(&call).unwrap()
    }

    fn change(&mut self, client: u64, command: Command) -> Outcome {
        self.call(client, Request::Change { command, timeout: i64::MAX })
    }

    /// Requests the lock on a resource with a timeout of 5 s, and returns the call number.
    /// `resource` serves as both name and handle.
    fn lock(&mut self, client: u64, resource: u8, mode: Mode) -> u64 {
        let (handle, name) = (resource.into(), Bytes(vec![resource]));
        let _ =
            self.change(client, Command::Lock(LockCommand::Open { handle, name, create: true }));
        let terms = Terms { resource: handle, mode, becomes_orphan: false, reports_waiters: false };
        let (lock, queueing) = (self.last_call + 1000, Queueing::Blocking);
        let command = Command::Lock(LockCommand::Acquire { lock, terms, queueing, signal: 0 });
        self.start(client, Request::Change { command, timeout: 5 * SECOND })
    }

    fn is_granted(&self, call: u64) -> bool {
        matches!(self.outcomes.get(&call), Some(Ok(Reply::Lock(LockStatus::Granted { .. }))))
    }

    fn put(&mut self, key: &str, len: usize, lifetime: i64) -> Outcome {
        let (name, id, data) = ("s".into(), key.into(), Bytes(vec![1; len]));
        self.change(0, Command::Checkpoint(CheckpointCommand::Put { name, id, data, lifetime }))
    }

    fn get(&mut self, key: &str) -> Outcome {
        let (target, id) = (Target::Name("s".into()), key.into());
        self.call(
            0,
            Request::Query(Query::Checkpoint(CheckpointQuery::Read {
                target,
                id,
                offset: 0,
                len: 9,
            })),
        )
    }

    /// Creates a queue whose name and handle are `number`, with notices for its reader.
    fn open_queue(&mut self, client: u64, number: u8, size: u64) {
        let create = Some(QueueAttributes { is_persistent: true, sizes: [size; 4], retention: 0 });
        let (handle, name) = (number.into(), Bytes(vec![number]));
        let open = QueueCommand::Open { handle, name, create, notifies: true, empties: false };
        self.change(client, Command::Queue(open)).unwrap();
    }

    fn send(&mut self, to: u8, len: usize) -> Outcome {
        let message = Message { data: Bytes(vec![0; len]), ..Message::default() };
        let send = QueueCommand::Send { to: Bytes(vec![to]), message, reply_capacity: None };
        self.change(0, Command::Queue(send))
    }

    fn queued(&mut self, number: u8) -> u64 {
        let query = Query::Queue(QueueQuery::Status { name: Bytes(vec![number]) });
        let status = self.call(0, Request::Query(query));
        let Ok(Reply::QueueStatus(status)) = status else { panic!("{status:?}") };
        status.messages[0]
    }

    fn notices(&mut self, client: u64) -> Vec<Notice> {
        let next = || match self.call(client, Request::NextNotice) {
            Ok(Reply::Notice { notice, .. }) => Some((*notice).clone()),
            _ => None,
        };
        std::iter::from_fn(next).collect()
    }
}

#[test]
fn shared_requests_do_not_pass_an_exclusive_one() {
    let mut alone = Alone::new();
    let modes = [Mode::Shared, Mode::Exclusive, Mode::Shared, Mode::Shared];
    let calls: Vec<u64> =
        (0..).zip(modes).map(|(client, mode)| alone.lock(client, 0, mode)).collect();
    let granted =
        |alone: &Alone| calls.iter().map(|call| alone.is_granted(*call)).collect::<Vec<_>>();
    assert_eq!(granted(&alone), [true, false, false, false]);
    alone.input(Input::Disconnected(0));
    assert_eq!(granted(&alone), [true, true, false, false]);
    alone.input(Input::Disconnected(1));
    assert_eq!(granted(&alone), [true; 4]);
}

#[test]
fn a_cycle_of_three_clients_is_a_deadlock() {
    let mut alone = Alone::new();
    for client in 0..3 {
        alone.lock(client, client as u8, Mode::Exclusive);
    }
    let waiting = [alone.lock(0, 1, Mode::Exclusive), alone.lock(1, 2, Mode::Shared)];
    let last = alone.lock(2, 0, Mode::Exclusive);
    assert_eq!(alone.outcomes[&last], Ok(Reply::Lock(LockStatus::Deadlock)));
    alone.wait(5);
    assert!(waiting.iter().all(|call| alone.outcomes[call] == Err(Error::Timeout)));
}

#[test]
fn requests_that_timed_out_do_not_count_as_locks() {
    let mut alone = Alone::new();
    alone.lock(0, 0, Mode::Exclusive);
    for _ in 0..2 {
        let calls = [(); 5].map(|()| alone.lock(1, 0, Mode::Shared));
        alone.wait(5);
        let errors = calls.map(|call| alone.outcomes[&call].clone().unwrap_err());
        assert_eq!(errors[3..], [Error::Timeout, Error::NoResources]);
    }
}

#[test]
fn without_quorum_reads_continue_and_held_locks_survive() {
    let mut alone = Alone::new();
    alone.put("k", 1, i64::MAX).unwrap();
    let calls = [alone.lock(0, 0, Mode::Exclusive), alone.lock(1, 0, Mode::Exclusive)];
    alone.set_quorum(false);
    assert_eq!(alone.outcomes[&calls[1]], Err(Error::TryAgain));
    assert_eq!(alone.put("k", 2, i64::MAX), Err(Error::TryAgain));
    assert_eq!(alone.get("k"), Ok(Reply::Data(Bytes(vec![1]))));
    alone.set_quorum(true);
    let again = alone.lock(1, 0, Mode::Exclusive);
    assert!(!alone.is_granted(again));
    alone.input(Input::Disconnected(0));
    assert!(alone.is_granted(again));
}

#[test]
fn quorum_is_reported_only_after_the_locks_are_restored() {
    let mut alone = Alone::new();
    alone.call(0, Request::Watch(Topic::Health)).unwrap();
    alone.set_quorum(false);
    assert_eq!(alone.notices(0), [Notice::Quorum(false)]);
    let regained = ClusterInput::Quorum { ring: 4, is_quorate: true };
    alone.node.handle_input(alone.now, Input::Cluster(regained));
    while let Some(output) = alone.node.poll_output() {
        match output {
            Output::Send(bytes) => {
                let message = ClusterInput::Message { from: PROCESS, bytes: &bytes };
                alone.node.handle_input(alone.now, Input::Cluster(message));
            }
            Output::HasNotices { .. } => {
                assert_eq!(alone.node.availability(), Availability::Serving);
            }
            _ => {}
        }
    }
    assert_eq!(alone.notices(0), [Notice::Quorum(true)]);
}

#[test]
fn after_a_partition_each_queued_message_has_one_notice() {
    let mut alone = Alone::new();
    alone.open_queue(1, 7, 100);
    alone.send(7, 1).unwrap();
    assert_eq!(alone.notices(1).len(), 1);
    alone.send(7, 1).unwrap();
    alone.set_quorum(false);
    alone.set_quorum(true);
    assert_eq!(alone.notices(1), vec![Notice::Received { handle: 7 }; 2]);
}

#[test]
fn an_unread_queue_leaves_room_for_the_others() {
    let mut alone = Alone::new();
    (1..=2).for_each(|number| alone.open_queue(1, number, limits::PRIORITY_AREA));
    (0..limits::QUEUE_MESSAGES).for_each(|_| drop(alone.send(1, 1).unwrap()));
    assert_eq!(alone.send(1, 1), Err(Error::QueueFull));
    assert_eq!(alone.send(2, 1), Ok(Reply::Done));
}

#[test]
fn a_group_selects_queues_by_its_policy() {
    for (policy, expected) in [
        (Policy::RoundRobin, [2, 2]),
        (Policy::LocalRoundRobin, [2, 2]),
        (Policy::LocalBestQueue, [0, 4]),
        // A full queue does not stop the others.
        (Policy::Broadcast, [3, 4]),
    ] {
        let (mut alone, group) = (Alone::new(), Bytes(vec![9]));
        let create = QueueCommand::CreateGroup { name: group.clone(), policy };
        alone.change(0, Command::Queue(create)).unwrap();
        assert_eq!(alone.send(9, 10), Err(Error::QueueNotAvailable));
        for (number, size) in [(1, 30), (2, 100)] {
            alone.open_queue(1, number, size);
            let insert = QueueCommand::Insert { group: group.clone(), queue: Bytes(vec![number]) };
            alone.change(0, Command::Queue(insert)).unwrap();
        }
        (0..4).for_each(|_| drop(alone.send(9, 10).unwrap()));
        assert_eq!([alone.queued(1), alone.queued(2)], expected, "{policy:?}");
    }
}

#[test]
fn a_flood_of_large_changes_does_not_reject_locks() {
    let mut alone = Alone::new();
    let (name, id, data) = ("s".into(), "k".into(), Bytes(vec![1; 1 << 19]));
    let put = Command::Checkpoint(CheckpointCommand::Put { name, id, data, lifetime: i64::MAX });
    let open = Command::Lock(LockCommand::Open { handle: 1, name: "l".into(), create: true });
    // Client 0 sends 140 large changes, then client 1 opens a lock. Outputs are not drained in
    // between, so the changes form a backlog.
    for (call, command) in (1..).zip(std::iter::repeat_n(put, 140).chain([open])) {
        let (client, request) = (call / 141, Request::Change { command, timeout: i64::MAX });
        alone.node.handle_input(alone.now, Input::Request { client, call, request });
    }
    assert!(!alone.node.is_ready_for(1) && alone.node.is_ready_for(2));
    alone.drain();
    assert_eq!(alone.outcomes[&140], Err(Error::NoResources));
    assert!(matches!(alone.outcomes[&141], Ok(Reply::Opened(_))));
}

#[test]
fn the_most_drastic_reported_recovery_is_kept() {
    let mut alone = Alone::new();
    let mut request = |request| alone.call(0, Request::Component { name: "c".into(), request });
    request(ComponentRequest::Control(Control::Define(Definition::default()))).unwrap();
    for recovery in [Recovery::NodeFailfast, Recovery::ApplicationRestart] {
        request(ComponentRequest::ReportError(recovery)).unwrap();
    }
    request(ComponentRequest::ClearError).unwrap();
    let status = request(ComponentRequest::Control(Control::Status));
    let Ok(Reply::Component(status)) = status else { panic!("{status:?}") };
    assert_eq!(status.failure.map(|failure| failure.recovery), Some(Recovery::NodeFailfast));
}

#[test]
fn expired_sections_free_their_space() {
    let mut alone = Alone::new();
    let grow = |alone: &mut Alone, offset| {
        let (target, change) =
            (Target::Name("s".into()), SectionChange::Write { offset, data: "x".into() });
        alone.change(
            0,
            Command::Checkpoint(CheckpointCommand::Section { target, id: "big".into(), change }),
        )
    };
    alone.put("big", 0, 3 * SECOND).unwrap();
    assert_eq!(grow(&mut alone, u64::MAX), Err(Error::InvalidParam));
    assert_eq!(grow(&mut alone, limits::CHECKPOINT_BYTES - 1000), Ok(Reply::Done));
    assert_eq!(alone.put("k", 1000, i64::MAX), Err(Error::NoResources));
    alone.wait(3);
    assert_eq!(alone.get("big"), Err(Error::NotExist));
    assert_eq!(alone.put("k", 1000, i64::MAX), Ok(Reply::Done));
}

#[test]
fn a_watcher_that_never_reads_gets_one_notice_of_the_gap() {
    let mut alone = Alone::new();
    alone
        .call(1, Request::Watch(Topic::Sections { name: "s".into(), prefix: "k".into() }))
        .unwrap();
    (0..40).for_each(|_| drop(alone.put("k", 1 << 19, i64::MAX)));
    let notices = alone.notices(1);
    assert_eq!((notices.len(), notices.last()), (33, Some(&Notice::SectionsMissed)));
}

#[test]
fn a_slow_subscriber_keeps_the_most_important_events() {
    let mut alone = Alone::new();
    alone
        .change(0, Command::Event(EventCommand::Open { handle: 1, name: "c".into(), create: true }))
        .unwrap();
    alone.call(0, Request::Subscribe { handle: 1, id: 7, filters: Vec::new() }).unwrap();
    for priority in [3; 1100].into_iter().chain([1]) {
        let content = Content { priority, ..Content::default() };
        alone.change(0, Command::Event(EventCommand::Publish { handle: 1, content })).unwrap();
    }
    let describe = |notice: &Notice| match notice {
        Notice::Event { event, .. } => (event.id == LOST_ID, event.content.priority),
        other => panic!("{other:?}"),
    };
    let events: Vec<_> = alone.notices(0).iter().map(describe).collect();
    assert_eq!((events.len(), &events[..3]), (1001, &[(true, 0), (false, 1), (false, 3)][..]));
}

#[test]
fn an_unanswered_health_check_fails_its_component() {
    let mut alone = Alone::new();
    let mut request = |request| alone.call(0, Request::Component { name: "c".into(), request });
    let healthchecks = vec![Healthcheck { key: "k".into(), period: SECOND, duration: SECOND }];
    request(ComponentRequest::Control(Control::Define(Definition {
        healthchecks,
        ..Default::default()
    })))
    .unwrap();
    let (key, recovery) = ("k".into(), Recovery::NodeFailover);
    request(ComponentRequest::StartHealthcheck { key, is_invoked: true, recovery }).unwrap();
    for expected in [None, Some(recovery)] {
        alone.wait(1);
        let request = ComponentRequest::Control(Control::Status);
        let status = alone.call(1, Request::Component { name: "c".into(), request });
        let Ok(Reply::Component(status)) = status else { panic!("{status:?}") };
        assert_eq!(status.failure.map(|failure| failure.recovery), expected);
    }
    assert_eq!(alone.notices(0).len(), 1);
}
