use super::*;

const PROPOSER: Peer = Peer { node: NodeId(1), pid: 99 };

impl Keeper {
    fn feed(&mut self, input: Input) -> Option<Deed> {
        self.handle_input(Time::ZERO, input);
        self.poll_output()
    }
}

impl Round {
    fn feed(&mut self, input: CoordinatorInput) -> Option<Step> {
        self.handle_input(Time::ZERO, input);
        self.poll_output()
    }
}

/// Nodes with their files, and one proposer on node 1.
struct Cluster {
    keepers: BTreeMap<NodeId, (Keeper, String, Option<String>)>,
    /// Who refuses to stage, and who cannot take.
    refuses: Option<u32>,
    breaks: Option<u32>,
}

impl Cluster {
    fn new(count: u32) -> Cluster {
        let node = |id| (NodeId(id), (Keeper::new(NodeId(id)), "old".to_owned(), None));
        Cluster { keepers: (1..=count).map(node).collect(), refuses: None, breaks: None }
    }

    fn files(&self) -> Vec<&str> {
        self.keepers.values().map(|(_, file, _)| file.as_str()).collect()
    }

    /// Delivers to all; gives back what they say.
    fn tell(&mut self, say: &Say) -> Vec<(Peer, Say)> {
        let mut said = Vec::new();
        for (id, (keeper, file, before)) in &mut self.keepers {
            let mut deed = keeper.feed(Input::Message(PROPOSER, say.clone()));
            while let Some(now) = deed.take() {
                deed = match now {
                    Deed::Stage { .. } if self.refuses == Some(id.0) => {
                        keeper.feed(Input::Staged(Err("disk full".into())))
                    }
                    Deed::Stage { old, new } => {
                        assert_eq!(file.as_bytes(), old);
                        *before = Some(String::from_utf8(new).unwrap());
                        keeper.feed(Input::Staged(Ok(())))
                    }
                    Deed::Take if self.breaks == Some(id.0) => {
                        keeper.feed(Input::Taken(Err("torn".into())))
                    }
                    Deed::Take => {
                        std::mem::swap(file, before.as_mut().unwrap());
                        keeper.feed(Input::Taken(Ok(())))
                    }
                    Deed::Undo => {
                        if let Some(before) = before.take().filter(|before| before == "old") {
                            *file = before;
                        }
                        None
                    }
                    Deed::Settle => None,
                    Deed::Say(say) => {
                        said.push((Peer { node: *id, pid: 7 }, say));
                        None
                    }
                };
            }
        }
        said
    }

    /// The whole conversation.
    fn change(&mut self) -> Step {
        let names = self.keepers.keys().map(|id| (*id, format!("m{id}"))).collect();
        let mut round = Round::new(Time::ZERO, names);
        let (old, new) = (b"old".to_vec(), b"new".to_vec());
        let mut say = Say::Propose { old, new, but: None };
        loop {
            let said = self.tell(&say);
            let step = said
                .into_iter()
                .find_map(|(peer, say)| round.feed(CoordinatorInput::Message(peer, say)));
            match step.unwrap() {
                Step::Agreed => {
                    round.feed(CoordinatorInput::ApplySent);
                    say = Say::Take;
                }
                Step::Done => return Step::Done,
                Step::Off(why) => {
                    self.tell(&Say::Drop);
                    return Step::Off(why);
                }
            }
        }
    }
}

#[test]
fn all_files_change_when_all_agree() {
    let mut cluster = Cluster::new(3);
    assert_eq!(cluster.change(), Step::Done);
    assert_eq!(cluster.files(), ["new"; 3]);
}

#[test]
fn one_that_refuses_is_named_and_no_file_changes() {
    let mut cluster = Cluster::new(3);
    cluster.refuses = Some(2);
    assert_eq!(cluster.change(), Step::Off("m2: disk full".into()));
    assert_eq!(cluster.files(), ["old"; 3]);
}

#[test]
fn one_that_breaks_off_takes_the_change_back_everywhere() {
    let mut cluster = Cluster::new(3);
    cluster.breaks = Some(3);
    assert_eq!(cluster.change(), Step::Off("m3: torn".into()));
    assert_eq!(cluster.files(), ["old"; 3]);
}

#[test]
fn a_proposer_that_dies_leaves_nothing_half_done() {
    let propose = || Say::Propose { old: vec![], new: vec![], but: None };
    let mut keeper = Keeper::new(NodeId(1));
    assert!(matches!(keeper.feed(Input::Message(PROPOSER, propose())), Some(Deed::Stage { .. })));
    assert_eq!(keeper.feed(Input::Staged(Ok(()))), Some(Deed::Say(Say::Vote(Ok(())))));
    let other = Peer { pid: 3, ..PROPOSER };
    assert_eq!(keeper.feed(Input::PeerLeft(other)), None);
    // Only who proposed may decide, and nobody may propose meanwhile.
    assert_eq!(keeper.feed(Input::Message(other, Say::Take)), None);
    let refusal = keeper.feed(Input::Message(other, propose()));
    assert!(matches!(refusal, Some(Deed::Say(Say::Vote(Err(_))))), "{refusal:?}");
    assert_eq!(keeper.feed(Input::PeerLeft(PROPOSER)), Some(Deed::Undo));
    keeper.feed(Input::Message(PROPOSER, propose()));
    keeper.feed(Input::Staged(Ok(())));
    assert_eq!(keeper.feed(Input::Message(PROPOSER, Say::Take)), Some(Deed::Take));
    keeper.feed(Input::Taken(Ok(())));
    assert_eq!(keeper.feed(Input::PeerLeft(PROPOSER)), Some(Deed::Settle));
}

#[test]
fn who_leaves_gets_no_new_file_and_who_went_is_named() {
    let mut keeper = Keeper::new(NodeId(2));
    let leaving = Say::Propose { old: vec![], new: vec![], but: Some(2) };
    assert_eq!(keeper.feed(Input::Message(PROPOSER, leaving)), None);
    let mut round =
        Round::new(Time::ZERO, [(NodeId(1), "m1".into()), (NodeId(3), "m3".into())].into());
    assert_eq!(round.feed(CoordinatorInput::NodeLeft(NodeId(2))), None);
    assert_eq!(
        round.feed(CoordinatorInput::Message(Peer { node: NodeId(1), pid: 1 }, Say::Vote(Ok(())))),
        None
    );
    round.handle_timeout(Time::from_millis(19_999));
    assert_eq!(round.poll_output(), None);
    round.handle_timeout(round.next_deadline().unwrap());
    let Some(Step::Off(why)) = round.poll_output() else { panic!() };
    assert!(why.starts_with("no answer from m3:"), "{why}");
    assert_eq!(
        round.feed(CoordinatorInput::NodeLeft(NodeId(3))),
        Some(Step::Off("m3 went away meanwhile".into()))
    );
}
