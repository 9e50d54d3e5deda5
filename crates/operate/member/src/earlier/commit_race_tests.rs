//! Concurrent changes, with processes that read the group's messages at random speeds.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::*;

/// The group's messages, in their agreed order.
type Log = Vec<(Peer, CommitMessage)>;

struct Node {
    core: Participant,
    reads_ids: bool,
    read: usize,
    file: Vec<u8>,
    /// The old and the new file of the change in progress.
    staged: Option<(Vec<u8>, Vec<u8>)>,
}

impl Node {
    fn step(&mut self, log: &mut Log) {
        let Some((from, mut message)) = log.get(self.read).cloned() else { return };
        self.read += 1;
        if let CommitMessage::Propose { id, .. } = &mut message {
            *id = id.filter(|_| self.reads_ids);
        }
        self.core.handle_input(Time::ZERO, Input::Message(from, message));
        while let Some(output) = self.core.poll_output() {
            match output {
                Output::Stage { old, new } => {
                    self.staged = (old == self.file).then_some((old, new));
                    let result = self.staged.as_ref().map(|_| ()).ok_or("differs".into());
                    self.core.handle_input(Time::ZERO, Input::Staged(result));
                }
                Output::Apply => {
                    self.file = self.staged.clone().unwrap().1;
                    self.core.handle_input(Time::ZERO, Input::Applied(Ok(())));
                }
                Output::RollBack => self.file = self.staged.take().unwrap().0,
                Output::Commit => self.staged = None,
                Output::Send(reply) => log.push((Peer { node: self.core.own, pid: 1 }, reply)),
            }
        }
    }
}

/// A command that appends its number to the file.
enum Command {
    New,
    Joined(usize),
    Running(usize, Coordinator),
    Succeeded,
    Failed,
}

impl Command {
    fn step(&mut self, number: u8, file: &[u8], log: &mut Log) {
        let (own, id) = (Peer { node: NodeId(number.into()), pid: 2 }, ProposalId(number.into()));
        match self {
            Command::New => *self = Command::Joined(log.len()),
            Command::Joined(read) => {
                let (old, new) = (file.to_vec(), [file, &[number]].concat());
                log.push((own, CommitMessage::Propose { old, new, leaving: None, id: Some(id) }));
                let nodes = (0..3).map(|it| (NodeId(it), String::new())).collect();
                *self = Command::Running(*read, Coordinator::new(Time::ZERO, id, nodes));
            }
            Command::Running(read, core) => {
                let Some((from, message)) = log.get(*read).cloned() else { return };
                *read += 1;
                core.handle_input(Time::ZERO, CoordinatorInput::Message(from, message));
                match core.poll_output() {
                    Some(CoordinatorOutput::Agreed) => {
                        log.push((own, CommitMessage::Apply));
                        core.handle_input(Time::ZERO, CoordinatorInput::ApplySent);
                    }
                    Some(CoordinatorOutput::Done) => *self = Command::Succeeded,
                    Some(CoordinatorOutput::Aborted(_)) => {
                        log.push((own, CommitMessage::Abort));
                        *self = Command::Failed;
                    }
                    None => {}
                }
            }
            Command::Succeeded | Command::Failed => {}
        }
    }
}

#[test]
fn of_two_concurrent_changes_exactly_the_acknowledged_ones_are_on_all_nodes() {
    for seed in 0..2000 {
        let (earlier_nodes, delay) = (seed % 4, seed / 4 % 100);
        let mut nodes = [0, 1, 2].map(|id| Node {
            core: Participant::new(NodeId(id)),
            reads_ids: id >= earlier_nodes,
            read: 0,
            file: Vec::new(),
            staged: None,
        });
        let (mut commands, mut log) = ([Command::New, Command::New], Log::new());
        let mut random = DefaultHasher::new();
        for step in 0..500 {
            seed.hash(&mut random);
            match (random.finish() % 5) as usize {
                1 if step < delay => {}
                at @ 0..2 => commands[at].step(at as u8, &nodes[at].file, &mut log),
                at => nodes[at - 2].step(&mut log),
            }
        }
        for (number, command) in (0..).zip(&commands) {
            assert!(matches!(command, Command::Succeeded | Command::Failed), "seed {seed}");
            let has_it = nodes.each_ref().map(|it| it.file.contains(&number));
            assert_eq!(has_it, [matches!(command, Command::Succeeded); 3], "seed {seed}: {log:?}");
        }
        assert!(earlier_nodes > 0 || !nodes[0].file.is_empty(), "seed {seed}: both have failed");
    }
}
