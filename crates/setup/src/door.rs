//! The door through which machines join: who may come in, one after the other. Pure; the shell is
//! [`crate::porter`].
//!
//! ```text
//! new machine                      this machine
//! Join (secret, name, addresses) ▶ is the code right?   10 wrong ones close the door
//!        ◀ Take (files)             what its files would be
//! Ready                          ▶ all nodes take the new corosync.conf, or none
//!        ◀ Start
//! Online                         ▶ the code is spent
//!        ◀ Welcome (next code)
//! ```
//! A machine that gives up, or is not heard of, after `Ready` is taken out again. A remote node takes
//! the same way; no node changes a file for it, and the cluster connects to it once it is `Online`.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::time::Duration;

use base::Time;

use crate::code::Secret;
use crate::message::{Answer, Files, Joiner, PROTOCOL, Question, Role};

/// How long a code lets somebody in.
pub const LIFETIME: Duration = Duration::from_secs(600);
/// Wrong codes until the door closes. A guess is right once in 2^64.
pub const GUESSES: u32 = 10;
/// How long a machine may think about its files.
const THINKING: Duration = Duration::from_secs(60);
/// How long it may take to start; its own patience ends before.
pub const STARTING: Duration = Duration::from_secs(240);
/// How many spent codes are known again.
const SPENT_MAX: usize = 32;

/// A connection, by a number that does not come again.
pub type Caller = u64;

/// Computes the files for a host that presented a valid code from the given address.
pub type Planner<'a> = &'a dyn Fn(&Joiner, Role, IpAddr) -> Result<Plan, Obstacle>;

pub enum Input<'a> {
    /// Replaces the join code. The new one admits one host.
    NewCode(Secret),
    Request {
        caller: Caller,
        from: IpAddr,
        question: Question,
        plan: Planner<'a>,
    },
    /// The result of [`Output::AddNode`].
    NodeAdded(Result<(), Obstacle>),
    /// The result of [`Output::ConnectRemote`].
    RemoteConnected(Result<(), String>),
    Disconnected(Caller),
}

/// What the shell has to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Deed {
    /// Answer a question.
    Answer(Caller, Answer),
    /// Have all nodes take this file; then [`Door::changed`].
    Add {
        /// The machine.
        name: String,
        /// `corosync.conf` as it was when the new one was worked out.
        old: Vec<u8>,
        /// The new one.
        new: Vec<u8>,
    },
    /// Have the cluster connect to this remote node; then [`Door::connected`].
    Connect(String, IpAddr),
    /// Take the machine out again, and answer it, if it still listens.
    Remove(String, Option<Caller>),
    /// The machine is a node: make a code for the next one ([`Door::open`]) and answer with it.
    Welcome(Caller),
    /// Worth a line in the log.
    Note(String),
    /// Nobody can come in any more.
    Close,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    /// It thinks about its files.
    Offered,
    /// The nodes are taking the file.
    Adding,
    /// It starts its services.
    Starting,
    /// The cluster connects to it.
    Connecting,
}

/// What a machine is coming in as.
#[derive(Debug)]
enum Entry {
    /// With `corosync.conf` as it was, and with the machine in it.
    Node { old: Vec<u8>, new: Vec<u8> },
    /// From this address.
    Remote(IpAddr),
}

#[derive(Debug)]
struct Guest {
    caller: Caller,
    name: String,
    entry: Entry,
    step: Step,
    until: Time,
    is_gone: bool,
}

impl Guest {
    /// It may start its services.
    fn start(&mut self, now: Time) -> Vec<Deed> {
        self.step = Step::Starting;
        self.until = now + STARTING;
        vec![Deed::Answer(self.caller, Answer::Start)]
    }
}

/// What a machine would get.
#[derive(Clone, Debug)]
pub struct Plan {
    /// `corosync.conf` as it is.
    pub old: Vec<u8>,
    /// The machine's files.
    pub files: Files,
}

/// Why a machine cannot join now.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Obstacle {
    /// This machine is joining at another node: the next one has to wait for it.
    Joining(String),
    /// What has to be corrected first.
    Refused(String),
}

impl From<Obstacle> for Answer {
    fn from(obstacle: Obstacle) -> Answer {
        match obstacle {
            Obstacle::Joining(name) => Answer::Wait(name),
            Obstacle::Refused(why) => Answer::Refused(why),
        }
    }
}

/// The door.
#[derive(Debug, Default)]
pub struct Door {
    /// What opens it, and until when.
    code: Option<(Secret, Time)>,
    /// Codes that are used up, and who used them.
    spent: Vec<(Secret, String)>,
    wrong: u32,
    guest: Option<Guest>,
    outputs: VecDeque<Deed>,
}

impl Door {
    pub fn handle_input(&mut self, now: Time, input: Input<'_>) {
        let outputs = match input {
            Input::NewCode(secret) => {
                self.code = Some((secret, now + LIFETIME));
                self.wrong = 0;
                return;
            }
            Input::Request { caller, from, question, plan } => {
                self.on_request(caller, from, question, now, plan)
            }
            Input::NodeAdded(result) => self.on_node_added(result, now),
            Input::RemoteConnected(result) => self.on_remote_connected(result),
            Input::Disconnected(caller) => self.on_disconnected(caller),
        };
        self.outputs.extend(outputs);
    }

    pub fn handle_timeout(&mut self, now: Time) {
        let outputs = self.expire(now);
        self.outputs.extend(outputs);
    }

    pub fn poll_output(&mut self) -> Option<Deed> {
        self.outputs.pop_front()
    }

    /// Who is coming in.
    pub fn guest(&self) -> Option<&str> {
        self.guest.as_ref().map(|guest| guest.name.as_str())
    }

    /// A question. `plan` works out the files of a machine that may come in.
    fn on_request(
        &mut self,
        caller: Caller,
        from: IpAddr,
        question: Question,
        now: Time,
        plan: Planner<'_>,
    ) -> Vec<Deed> {
        let refuse = |why: &str| vec![Deed::Answer(caller, Answer::Refused(why.to_owned()))];
        match &question {
            Question::Join(joiner) => {
                return self.on_join(caller, from, joiner, Role::Node, now, plan);
            }
            Question::JoinRemote(joiner) => {
                return self.on_join(caller, from, joiner, Role::Remote, now, plan);
            }
            _ => {}
        }
        let Some(guest) = self.guest.as_mut().filter(|guest| guest.caller == caller) else {
            return refuse("this was not expected now: run `quorate cluster join` again");
        };
        match (guest.step, question) {
            (Step::Offered, Question::Ready) => match &guest.entry {
                Entry::Node { old, new } => {
                    guest.step = Step::Adding;
                    let (old, new) = (old.clone(), new.clone());
                    vec![Deed::Add { name: guest.name.clone(), old, new }]
                }
                Entry::Remote(_) => guest.start(now),
            },
            (Step::Offered, Question::Cannot(why)) => {
                let note = Deed::Note(format!("{} cannot join: {why}", guest.name));
                self.guest = None;
                [vec![note], refuse("nothing was changed")].concat()
            }
            (Step::Starting, Question::Online) => match guest.entry {
                Entry::Node { .. } => self.welcome(),
                Entry::Remote(address) => {
                    guest.step = Step::Connecting;
                    vec![Deed::Connect(guest.name.clone(), address)]
                }
            },
            (Step::Starting, Question::Failed(why)) => {
                let note = Deed::Note(format!("{} did not start: {why}", guest.name));
                let after = match guest.entry {
                    Entry::Node { .. } => vec![Deed::Remove(guest.name.clone(), Some(caller))],
                    Entry::Remote(_) => refuse("the cluster is as it was"),
                };
                self.guest = None;
                [vec![note], after].concat()
            }
            _ => refuse("this was not expected now: run `quorate cluster join` again"),
        }
    }

    /// The guest is in, and the code used up.
    fn welcome(&mut self) -> Vec<Deed> {
        let Some(guest) = self.guest.take() else { return Vec::new() };
        let note = Deed::Note(format!("{} has joined", guest.name));
        if let Some((secret, _)) = self.code.take() {
            self.spent.push((secret, guest.name));
            self.spent.truncate(SPENT_MAX);
        }
        vec![note, Deed::Welcome(guest.caller)]
    }

    fn on_join(
        &mut self,
        caller: Caller,
        from: IpAddr,
        joiner: &Joiner,
        role: Role,
        now: Time,
        plan: Planner<'_>,
    ) -> Vec<Deed> {
        let refuse = |why: String| vec![Deed::Answer(caller, Answer::Refused(why))];
        let mut deeds = self.expire(now);
        if let Some((_, by)) = self.spent.iter().find(|(secret, _)| secret.is(&joiner.secret)) {
            deeds.extend(refuse(format!(
                "this code let {by} in, and works once; {by} printed the next one, and `quorate \
                 cluster code` makes another"
            )));
            return deeds;
        }
        if !self.code.as_ref().is_some_and(|(secret, _)| secret.is(&joiner.secret)) {
            self.wrong += 1;
            deeds.push(Deed::Note(format!("{from} came with a wrong code ({})", self.wrong)));
            deeds.extend(refuse(
                "the code is wrong or too old; `quorate cluster code` on a node makes a new one"
                    .to_owned(),
            ));
            if self.wrong >= GUESSES {
                deeds.push(Deed::Note("too many wrong codes: nobody can join now".into()));
                self.code = None;
                deeds.extend(self.end());
            }
            return deeds;
        }
        if joiner.protocol != PROTOCOL {
            deeds.extend(refuse(format!(
                "this node speaks version {PROTOCOL} of joining, the new one version {}: install \
                 the same Quorate on both",
                joiner.protocol
            )));
            return deeds;
        }
        if let Some(guest) = &self.guest {
            deeds.push(Deed::Answer(caller, Answer::Wait(guest.name.clone())));
            return deeds;
        }
        match plan(joiner, role, from) {
            Err(obstacle) => deeds.push(Deed::Answer(caller, obstacle.into())),
            Ok(Plan { old, files }) => {
                let entry = match role {
                    Role::Node => Entry::Node { old, new: files.conf.clone() },
                    Role::Remote => Entry::Remote(from),
                };
                self.guest = Some(Guest {
                    caller,
                    name: joiner.name.clone(),
                    entry,
                    step: Step::Offered,
                    until: now + THINKING,
                    is_gone: false,
                });
                deeds.push(Deed::Answer(caller, Answer::Take(files)));
            }
        }
        deeds
    }

    /// [`Deed::Add`] has ended.
    fn on_node_added(&mut self, result: Result<(), Obstacle>, now: Time) -> Vec<Deed> {
        let Some(guest) = &mut self.guest else { return Vec::new() };
        let (caller, name) = (guest.caller, guest.name.clone());
        match result {
            Err(obstacle) => {
                self.guest = None;
                let note = match &obstacle {
                    Obstacle::Joining(other) => format!("{name} waits until {other} has joined"),
                    Obstacle::Refused(why) => format!("{name} was not accepted: {why}"),
                };
                vec![Deed::Note(note), Deed::Answer(caller, obstacle.into())]
            }
            Ok(()) if guest.is_gone => {
                self.guest = None;
                vec![Deed::Remove(name, None)]
            }
            Ok(()) => guest.start(now),
        }
    }

    /// [`Deed::Connect`] has ended.
    fn on_remote_connected(&mut self, result: Result<(), String>) -> Vec<Deed> {
        let Some(guest) = self.guest.as_ref().filter(|guest| guest.step == Step::Connecting) else {
            return Vec::new();
        };
        let Err(why) = result else { return self.welcome() };
        let note = Deed::Note(format!("there is no connection to {}: {why}", guest.name));
        let answer = Deed::Answer(guest.caller, Answer::Refused(why));
        self.guest = None;
        vec![note, answer]
    }

    /// A connection ended.
    fn on_disconnected(&mut self, caller: Caller) -> Vec<Deed> {
        let Some(guest) = self.guest.as_mut().filter(|guest| guest.caller == caller) else {
            return Vec::new();
        };
        match guest.step {
            Step::Offered => self.guest = None,
            Step::Adding => guest.is_gone = true,
            Step::Starting => {
                let name = guest.name.clone();
                let is_node = matches!(guest.entry, Entry::Node { .. });
                self.guest = None;
                let mut deeds = vec![Deed::Note(format!("{name} went away before it was online"))];
                deeds.extend(is_node.then_some(Deed::Remove(name, None)));
                return deeds;
            }
            // It runs; whether it is a remote node is not for the conversation to say.
            Step::Connecting => {}
        }
        Vec::new()
    }

    /// When to call [`Door::tick`].
    pub fn next_deadline(&self) -> Option<Time> {
        let guest = self.guest.as_ref().map(|guest| guest.until);
        guest.or(self.code.as_ref().map(|(_, until)| *until))
    }

    /// Time passes: what is too old goes.
    fn expire(&mut self, now: Time) -> Vec<Deed> {
        let mut deeds = Vec::new();
        if let Some(guest) = self.guest.as_ref().filter(|guest| guest.until <= now) {
            deeds = self.on_disconnected(guest.caller);
        }
        // A code does not grow old while somebody comes in with it.
        if self.guest.is_none() && self.code.as_ref().is_some_and(|(_, until)| *until <= now) {
            self.code = None;
        }
        deeds.extend(self.end());
        deeds
    }

    fn end(&self) -> Option<Deed> {
        (self.guest.is_none() && self.code.is_none()).then_some(Deed::Close)
    }
}

#[cfg(test)]
#[path = "door_tests.rs"]
mod tests;
