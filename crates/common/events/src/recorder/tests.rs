//! Tests of how the recorders of several nodes order, share and link events.

use super::*;
use crate::event::{ActionResult, At, Event, FencingResult, Step};
use crate::record::merge;

const HOUR: i64 = 3_600_000;

/// Three recorders whose messages arrive at once. Each node's clock is an hour behind that of the
/// previous node.
struct Cluster {
    recorders: Vec<Recorder>,
    journals: Vec<Vec<Record>>,
    members: Vec<usize>,
}

impl Cluster {
    fn new(members: &[usize]) -> Cluster {
        let recorder = |n| Recorder::new(Time::ZERO, NodeId(n), &format!("n{n}"), &[]);
        let recorders = (0..3).map(recorder).collect();
        let mut cluster = Cluster { recorders, journals: vec![Vec::new(); 3], members: Vec::new() };
        cluster.form(members);
        cluster
    }

    fn form(&mut self, members: &[usize]) {
        self.members = members.to_vec();
        self.input_to_all(&Input::Members(members.iter().map(|n| NodeId(*n as u32)).collect()));
    }

    fn input_to_all(&mut self, input: &Input) {
        self.members
            .iter()
            .for_each(|n| self.recorders[*n].handle_input(Time::ZERO, input.clone()));
        self.settle();
    }

    fn settle(&mut self) {
        while let Some((from, output)) =
            self.members.iter().find_map(|n| Some((*n, self.recorders[*n].poll_output()?)))
        {
            match output {
                Output::Store(line) => self.journals[from].extend(Record::decode(line.as_bytes())),
                Output::Send(message) => {
                    for to in self.members.iter().filter(|to| **to != from) {
                        self.recorders[*to]
                            .handle_input(Time::ZERO, Input::Message(message.clone()));
                    }
                }
            }
        }
    }

    fn observe(&mut self, nodes: &[usize], draft: &Draft) {
        for n in nodes {
            let at = At(crate::tests::NOW - HOUR * *n as i64);
            self.recorders[*n]
                .handle_input(Time::ZERO, Input::Draft(Draft { at, ..draft.clone() }));
        }
        self.settle();
    }

    fn timeline(&self) -> Vec<Event> {
        merge(self.journals.concat())
    }

    fn texts(&self) -> Vec<String> {
        self.timeline().into_iter().map(|event| event.text).collect()
    }
}

/// An event that only one node observes.
fn local(text: &str) -> Draft {
    Draft::new(EventData::Link { peer: "x".into(), link: 0, up: true }).with_text(text)
}

/// An event that all nodes observe.
fn shared(text: &str) -> Draft {
    local(text).shared(text, "")
}

#[test]
fn effects_follow_causes_although_clocks_differ() {
    let mut cluster = Cluster::new(&[0, 1]);
    cluster.observe(&[0], &local("a"));
    cluster.observe(&[1], &local("b"));
    // The node with the slowest clock has an event before it receives the latest id.
    cluster.observe(&[2], &local("c"));
    cluster.form(&[0, 1, 2]);
    cluster.observe(&[0], &local("d"));
    assert_eq!(cluster.texts(), ["a", "b", "c", "d"]);
    assert_eq!(cluster.journals.iter().map(Vec::len).collect::<Vec<_>>(), [4, 4, 2]);
}

#[test]
fn a_recorder_without_a_group_starts_after_a_timeout() {
    let mut recorder = Recorder::new(Time::ZERO, NodeId(1), "n1", &[]);
    recorder.handle_input(Time::ZERO, Input::Draft(shared("a")));
    for invalid in [&b""[..], b"R", b"R{}", b"Lx", b"?"] {
        recorder.handle_input(Time::ZERO, Input::Message(invalid.to_vec()));
    }
    assert_eq!(recorder.poll_output(), None);
    recorder.handle_timeout(recorder.next_deadline().unwrap());
    assert!(recorder.poll_output().is_some() && recorder.next_deadline().is_none());
}

#[test]
fn a_shared_fact_is_recorded_once_even_if_the_dc_is_lost() {
    let mut cluster = Cluster::new(&[0, 1, 2]);
    cluster.input_to_all(&Input::Dc(Some(NodeId(1))));
    cluster.observe(&[0, 1], &shared("a"));
    cluster.observe(&[2], &shared("a"));
    assert_eq!(cluster.timeline()[0].node, "n1");
    cluster.observe(&[0, 2], &shared("b"));
    assert_eq!(cluster.texts(), ["a"]);
    cluster.form(&[0, 2]);
    cluster.form(&[2]);
    assert_eq!(cluster.texts(), ["a", "b"]);
    assert_eq!(cluster.journals[2].len(), 2);
}

#[test]
fn events_name_their_causes() {
    let decision = |transition, action: Option<&str>| {
        let step = |action: &str| Step {
            action: action.into(),
            resource: None,
            from: None,
            node: Some("n2".into()),
            reason: None,
        };
        EventData::Decision {
            transition,
            input: None,
            steps: Vec::from_iter(action.map(step)),
            omitted: 0,
            ran: Vec::new(),
        }
    };
    let fencing = |device: Option<&str>, result| EventData::Fencing {
        target: "n2".into(),
        action: "off".into(),
        device: device.map(str::to_owned),
        result,
        says: None,
    };
    let action = |result, interval_s| EventData::Action {
        resource: "web".into(),
        task: "start".into(),
        interval_s,
        result,
        code: 0,
        says: None,
        took_s: None,
        transition: Some(2),
    };
    let change = |with: &str| EventData::Change {
        number: 1,
        by: None,
        with: Some(with.into()),
        objects: Vec::new(),
    };
    // Each event with its node and the position of its cause.
    let incident = [
        (0, EventData::Node { state: NodeState::Lost }, None),
        (0, EventData::Dc {}, Some(0)),
        (0, decision(1, Some("fence")), Some(0)),
        (0, fencing(None, FencingResult::Requested), Some(2)),
        (1, fencing(Some("f"), FencingResult::Ok), Some(3)),
        (0, fencing(None, FencingResult::Ok), Some(3)),
        (0, decision(2, Some("start")), Some(5)),
        (0, action(ActionResult::Ok, 0.0), Some(6)),
        (0, decision(3, Some("start")), None),
        (0, action(ActionResult::Failed, 10.0), None),
        (0, change("crm_attribute@db"), None),
        (0, decision(4, Some("recover")), Some(9)),
        (0, change("crm"), None),
    ];
    let mut cluster = Cluster::new(&[0, 1]);
    incident
        .iter()
        .for_each(|(node, data, _)| cluster.observe(&[*node], &Draft::new(data.clone())));
    // An empty transition is not recorded, and later transitions no longer name the change as their
    // cause.
    cluster.observe(&[0], &Draft::new(decision(5, None)));
    cluster.observe(&[0], &Draft::new(decision(6, Some("start"))));
    let events = cluster.timeline();
    let cause = |event: &Event| events.iter().position(|other| Some(other.id) == event.because);
    let expected: Vec<_> = incident.iter().map(|(.., cause)| *cause).chain([None]).collect();
    assert_eq!(events.iter().map(cause).collect::<Vec<_>>(), expected);
}

#[test]
fn a_node_records_its_own_failure_while_the_dc_hangs() {
    let mut cluster = Cluster::new(&[0, 1, 2]);
    let data = EventData::Action {
        resource: "web".into(),
        task: "monitor".into(),
        interval_s: 5.0,
        result: ActionResult::Failed,
        code: 7,
        says: None,
        took_s: None,
        transition: None,
    };
    let failure = Draft::new(data).on("n1").shared("web n1", "7");
    cluster.observe(&[1, 2], &failure);
    assert!(cluster.texts().is_empty() && cluster.recorders[2].next_deadline().is_none());
    let due = cluster.recorders[1].next_deadline().unwrap();
    cluster.recorders[1].handle_timeout(due);
    cluster.settle();
    cluster.observe(&[0], &failure);
    assert!(matches!(&cluster.timeline()[..], [one] if one.id.is_from("n1")));
}

#[test]
fn the_view_of_a_node_that_was_away_is_not_recorded_later() {
    let mut cluster = Cluster::new(&[0, 1]);
    for state in [NodeState::Lost, NodeState::Online] {
        let draft = Draft::new(EventData::Node { state }).on("n0");
        cluster.observe(&[1], &draft.shared("node n0", format!("{state:?}")));
    }
    cluster.form(&[1]);
    assert!(cluster.texts().is_empty());
}
