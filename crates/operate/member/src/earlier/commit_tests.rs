use super::*;

const COORDINATOR: Peer = Peer { node: NodeId(1), pid: 99 };
const ID: ProposalId = ProposalId(1);

impl Participant {
    fn feed(&mut self, input: Input) -> Option<Output> {
        self.handle_input(Time::ZERO, input);
        self.poll_output()
    }
}

impl Coordinator {
    fn feed(&mut self, input: CoordinatorInput) -> Option<CoordinatorOutput> {
        self.handle_input(Time::ZERO, input);
        self.poll_output()
    }
}

/// Simulated participants with their files, and a coordinator on node 1.
struct Cluster {
    /// For each node: its participant, its file, and the other version of the file. That is the
    /// staged one before `Apply`, and the old one after it.
    participants: BTreeMap<NodeId, (Participant, String, Option<String>)>,
    /// The id of a node on which staging fails.
    fails_to_stage: Option<u32>,
    fails_to_apply: Option<u32>,
}

impl Cluster {
    fn new(count: u32) -> Cluster {
        let node = |id| (NodeId(id), (Participant::new(NodeId(id)), "old".to_owned(), None));
        Cluster {
            participants: (1..=count).map(node).collect(),
            fails_to_stage: None,
            fails_to_apply: None,
        }
    }

    fn files(&self) -> Vec<&str> {
        self.participants.values().map(|(_, file, _)| file.as_str()).collect()
    }

    /// Delivers a message to all participants and returns their replies.
    fn broadcast(&mut self, message: &CommitMessage) -> Vec<(Peer, CommitMessage)> {
        let mut replies = Vec::new();
        for (id, (participant, file, other_version)) in &mut self.participants {
            let mut output = participant.feed(Input::Message(COORDINATOR, message.clone()));
            while let Some(current) = output.take() {
                output = match current {
                    Output::Stage { .. } if self.fails_to_stage == Some(id.0) => {
                        participant.feed(Input::Staged(Err("disk full".into())))
                    }
                    Output::Stage { old, new } => {
                        assert_eq!(file.as_bytes(), old);
                        *other_version = Some(String::from_utf8(new).unwrap());
                        participant.feed(Input::Staged(Ok(())))
                    }
                    Output::Apply if self.fails_to_apply == Some(id.0) => {
                        participant.feed(Input::Applied(Err("torn".into())))
                    }
                    Output::Apply => {
                        std::mem::swap(file, other_version.as_mut().unwrap());
                        participant.feed(Input::Applied(Ok(())))
                    }
                    Output::RollBack => {
                        if let Some(other_version) =
                            other_version.take().filter(|other_version| other_version == "old")
                        {
                            *file = other_version;
                        }
                        None
                    }
                    Output::Commit => None,
                    Output::Send(message) => {
                        replies.push((Peer { node: *id, pid: 7 }, message));
                        None
                    }
                };
            }
        }
        replies
    }

    /// Runs the whole protocol.
    fn change(&mut self) -> CoordinatorOutput {
        let names = self.participants.keys().map(|id| (*id, format!("m{id}"))).collect();
        let mut coordinator = Coordinator::new(Time::ZERO, ID, names);
        let (old, new) = (b"old".to_vec(), b"new".to_vec());
        let mut message = CommitMessage::Propose { old, new, leaving: None, id: Some(ID) };
        coordinator.feed(CoordinatorInput::Message(COORDINATOR, message.clone()));
        loop {
            let replies = self.broadcast(&message);
            let outcome = replies.into_iter().find_map(|(peer, message)| {
                coordinator.feed(CoordinatorInput::Message(peer, message))
            });
            match outcome.unwrap() {
                CoordinatorOutput::Agreed => {
                    coordinator.feed(CoordinatorInput::ApplySent);
                    message = CommitMessage::Apply;
                }
                CoordinatorOutput::Done => return CoordinatorOutput::Done,
                CoordinatorOutput::Aborted(reason) => {
                    self.broadcast(&CommitMessage::Abort);
                    return CoordinatorOutput::Aborted(reason);
                }
            }
        }
    }
}

#[test]
fn all_files_change_when_all_agree() {
    let mut cluster = Cluster::new(3);
    assert_eq!(cluster.change(), CoordinatorOutput::Done);
    assert_eq!(cluster.files(), ["new"; 3]);
}

#[test]
fn a_negative_vote_aborts_the_change() {
    let mut cluster = Cluster::new(3);
    cluster.fails_to_stage = Some(2);
    assert_eq!(cluster.change(), CoordinatorOutput::Aborted("m2: disk full".into()));
    assert_eq!(cluster.files(), ["old"; 3]);
}

#[test]
fn a_failure_to_apply_rolls_back_all_nodes() {
    let mut cluster = Cluster::new(3);
    cluster.fails_to_apply = Some(3);
    assert_eq!(cluster.change(), CoordinatorOutput::Aborted("m3: torn".into()));
    assert_eq!(cluster.files(), ["old"; 3]);
}

#[test]
fn a_dead_coordinators_change_is_committed_only_if_applied() {
    let propose = || CommitMessage::Propose { old: vec![], new: vec![], leaving: None, id: None };
    let mut participant = Participant::new(NodeId(1));
    assert!(matches!(
        participant.feed(Input::Message(COORDINATOR, propose())),
        Some(Output::Stage { .. })
    ));
    assert_eq!(
        participant.feed(Input::Staged(Ok(()))),
        Some(Output::Send(CommitMessage::Vote(Ok(()))))
    );
    let other = Peer { pid: 3, ..COORDINATOR };
    assert_eq!(participant.feed(Input::PeerLeft(other)), None);
    // Other processes can neither apply the pending change nor propose another.
    assert_eq!(participant.feed(Input::Message(other, CommitMessage::Apply)), None);
    let refusal = participant.feed(Input::Message(other, propose()));
    assert!(matches!(refusal, Some(Output::Send(CommitMessage::Vote(Err(_))))), "{refusal:?}");
    assert_eq!(participant.feed(Input::PeerLeft(COORDINATOR)), Some(Output::RollBack));
    participant.feed(Input::Message(COORDINATOR, propose()));
    participant.feed(Input::Staged(Ok(())));
    assert_eq!(
        participant.feed(Input::Message(COORDINATOR, CommitMessage::Apply)),
        Some(Output::Apply)
    );
    participant.feed(Input::Applied(Ok(())));
    assert_eq!(participant.feed(Input::PeerLeft(COORDINATOR)), Some(Output::Commit));
}

#[test]
fn a_leaving_node_is_skipped_and_a_lost_node_is_reported() {
    let mut participant = Participant::new(NodeId(2));
    let leaving =
        CommitMessage::Propose { old: vec![], new: vec![], leaving: Some(2), id: Some(ID) };
    assert_eq!(participant.feed(Input::Message(COORDINATOR, leaving.clone())), None);
    let mut coordinator = Coordinator::new(
        Time::ZERO,
        ID,
        [(NodeId(1), "m1".into()), (NodeId(3), "m3".into())].into(),
    );
    coordinator.feed(CoordinatorInput::Message(COORDINATOR, leaving));
    assert_eq!(coordinator.feed(CoordinatorInput::NodeLeft(NodeId(2))), None);
    assert_eq!(
        coordinator.feed(CoordinatorInput::Message(
            Peer { node: NodeId(1), pid: 1 },
            CommitMessage::Vote(Ok(()))
        )),
        None
    );
    coordinator.handle_timeout(Time::from_millis(19_999));
    assert_eq!(coordinator.poll_output(), None);
    coordinator.handle_timeout(coordinator.next_deadline().unwrap());
    let Some(CoordinatorOutput::Aborted(reason)) = coordinator.poll_output() else { panic!() };
    assert!(reason.starts_with("no reply from m3:"), "{reason}");
    assert_eq!(
        coordinator.feed(CoordinatorInput::NodeLeft(NodeId(3))),
        Some(CoordinatorOutput::Aborted(
            "lost contact with m3 during the change; check `systemctl status corosync \
             quorate-member` there, then repeat the command"
                .into()
        ))
    );
}

#[test]
fn the_next_proposal_commits_an_applied_change() {
    let propose = |old: &str, new: &str| CommitMessage::Propose {
        old: old.into(),
        new: new.into(),
        leaving: None,
        id: None,
    };
    for next in [COORDINATOR, Peer { node: NodeId(2), pid: 5 }] {
        let mut participant = Participant::new(NodeId(3));
        participant.feed(Input::Message(COORDINATOR, propose("a", "b")));
        participant.feed(Input::Staged(Ok(())));
        participant.feed(Input::Message(COORDINATOR, CommitMessage::Apply));
        participant.feed(Input::Applied(Ok(())));
        let first = participant.feed(Input::Message(next, propose("b", "c")));
        assert_eq!(first, Some(Output::Commit));
        let stage = Output::Stage { old: "b".into(), new: "c".into() };
        assert_eq!(participant.poll_output(), Some(stage));
    }
}

/// Released versions write these.
#[test]
fn group_messages() {
    assert_eq!(GROUP, b"quorate-setup");
    let propose = |id| CommitMessage::Propose { old: vec![1], new: vec![2], leaving: Some(3), id };
    for (message, recorded) in [
        (propose(Some(ProposalId(7))), r#"{"propose":{"old":[1],"new":[2],"but":3,"id":7}}"#),
        (CommitMessage::VoteOn(ProposalId(7), Ok(())), r#"{"vote-on":[7,{"Ok":null}]}"#),
        (CommitMessage::AppliedFor(ProposalId(7), Ok(())), r#"{"applied-for":[7,{"Ok":null}]}"#),
        (propose(None), r#"{"propose":{"old":[1],"new":[2],"but":3}}"#),
        (CommitMessage::Vote(Ok(())), r#"{"vote":{"Ok":null}}"#),
        (CommitMessage::Vote(Err("x".into())), r#"{"vote":{"Err":"x"}}"#),
        (CommitMessage::Apply, r#""take""#),
        (CommitMessage::Applied(Ok(())), r#"{"taken":{"Ok":null}}"#),
        (CommitMessage::Applied(Err("x".into())), r#"{"taken":{"Err":"x"}}"#),
        (CommitMessage::Abort, r#""drop""#),
        (CommitMessage::Leave(2), r#"{"leave":2}"#),
        (CommitMessage::Left(2), r#"{"left":2}"#),
        (CommitMessage::LeaveFailed(2, "x".into()), r#"{"stays":[2,"x"]}"#),
        (CommitMessage::Remove { by: 1, name: "m2".into() }, r#"{"remove":{"by":1,"name":"m2"}}"#),
        (CommitMessage::RequestMeasurements, r#""request-measurements""#),
        (CommitMessage::Measurements([("a".into(), 1)].into()), r#"{"measurements":{"a":1}}"#),
    ] {
        assert_eq!(serde_json::to_string(&message).unwrap(), recorded);
        assert_eq!(serde_json::from_str::<CommitMessage>(recorded).unwrap(), message);
    }
}
