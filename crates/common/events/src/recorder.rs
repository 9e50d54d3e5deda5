//! The state machine of a node's recorder, which runs in the controller. It gives ids to drafts
//! (new events) and exchanges the resulting records with the other nodes. No I/O.
//!
//! The recorders form a process group. Facts that all nodes observe are recorded by one of them,
//! the reporter. That is the DC if it has a recorder, so that causes, decisions and results get
//! their ids from one clock. The others keep such drafts until the reporter's record arrives, and
//! record them if the reporter leaves before that.

use std::collections::VecDeque;
use std::time::Duration;

use base::{NodeId, Time};

use crate::causes::Causes;
use crate::event::{ActionResult, Draft, EventData, NodeState};
use crate::id::{Clock, EventId};
use crate::record::{Record, Repeats};
use crate::settling::Settling;

/// How long a new recorder waits for the group's latest id before it issues ids of its own.
const JOIN_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a draft waits for the reporter. Exceeds the time to detect a node failure.
const HOLD_TIME: Duration = Duration::from_secs(120);
/// How long this node's failed operation waits for the reporter. A reporter that hangs would record
/// it with the time at which it continues.
const FAILURE_HOLD_TIME: Duration = Duration::from_secs(5);
/// The most drafts that are queued while joining, or while waiting for the reporter.
const WAITING_MAX: usize = 4096;
/// The first byte of a message that carries a record.
const RECORD: u8 = b'R';
/// The first byte of a message with the sender's latest id. Messages of other types are ignored.
const LATEST: u8 = b'L';

#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "most inputs are drafts")]
pub enum Input {
    /// From this node.
    Draft(Draft),
    /// The DC according to the CIB.
    Dc(Option<NodeId>),
    /// The nodes that run a recorder.
    Members(Vec<NodeId>),
    /// From another node's recorder.
    Message(Vec<u8>),
    /// The process is about to exit. Drafts that were queued while joining are processed now.
    Shutdown,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Append this encoded record to the journal.
    Store(String),
    /// Send to all recorders.
    Send(Vec<u8>),
}

#[derive(Debug)]
enum Phase {
    /// This node's clock may be behind the group's ids, so its drafts wait.
    Joining {
        until: Time,
        drafts: Vec<Draft>,
    },
    Running,
}

#[derive(Debug)]
pub struct Recorder {
    own: NodeId,
    name: String,
    phase: Phase,
    clock: Clock,
    repeats: Repeats,
    causes: Causes,
    settling: Settling,
    dc: Option<NodeId>,
    members: Vec<NodeId>,
    /// Shared facts that the reporter has not recorded yet, and when they arrived.
    held: VecDeque<(Time, Draft)>,
    outputs: VecDeque<Output>,
}

/// Whether a node records this about itself if the reporter does not.
fn is_urgent(data: &EventData) -> bool {
    matches!(data, EventData::Action { result, .. } if *result != ActionResult::Ok)
}

impl Recorder {
    /// `latest` has the last records of this node's journal.
    pub fn new(now: Time, own: NodeId, name: &str, latest: &[Record]) -> Recorder {
        let mut clock = Clock::new(name);
        latest.iter().for_each(|record| clock.observe(record.event.id));
        let mut repeats = Repeats::default();
        // Skip records with a key. A key can recur after a cluster restart, and the new event must
        // not count as a repeat.
        for record in latest.iter().filter(|record| record.key.is_none()) {
            repeats.note(record);
        }
        Recorder {
            own,
            name: name.to_owned(),
            phase: Phase::Joining { until: now + JOIN_TIMEOUT, drafts: Vec::new() },
            clock,
            repeats,
            causes: Causes::default(),
            settling: Settling::default(),
            dc: None,
            members: Vec::new(),
            held: VecDeque::new(),
            outputs: VecDeque::new(),
        }
    }

    pub fn handle_input(&mut self, now: Time, input: Input) {
        match input {
            Input::Draft(draft) => self.on_draft(now, draft),
            Input::Dc(dc) => self.dc = dc,
            Input::Members(members) => self.on_members(now, members),
            Input::Message(message) => self.on_message(now, &message),
            Input::Shutdown => self.finish_joining(now),
        }
    }

    pub fn handle_timeout(&mut self, now: Time) {
        if self.next_deadline().is_some_and(|deadline| deadline <= now) {
            self.finish_joining(now);
        }
        while let Some((at, _)) = self.held_failure().filter(|(_, due)| *due <= now)
            && let Some((_, draft)) = self.held.remove(at)
        {
            self.record(now, draft);
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        match self.phase {
            Phase::Joining { until, .. } => Some(until),
            Phase::Running => self.held_failure().map(|(_, due)| due),
        }
    }

    /// The position in `held` of this node's first failed operation, and when to record it.
    fn held_failure(&self) -> Option<(usize, Time)> {
        self.held.iter().enumerate().find_map(|(at, (since, draft))| {
            (is_urgent(&draft.data) && draft.node.as_ref() == Some(&self.name))
                .then(|| (at, *since + FAILURE_HOLD_TIME))
        })
    }

    fn reporter(&self) -> NodeId {
        let dc = self.dc.filter(|dc| self.members.contains(dc));
        dc.or_else(|| self.members.iter().copied().min()).unwrap_or(self.own)
    }

    /// Whether the draft is about this node coming online. A node records that itself, because the
    /// reporter misses it if the reporter's controller joins later.
    fn is_own_join(&self, draft: &Draft) -> bool {
        draft.data == EventData::Node { state: NodeState::Online }
            && draft.node.as_ref() == Some(&self.name)
    }

    fn finish_joining(&mut self, now: Time) {
        if let Phase::Joining { drafts, .. } = std::mem::replace(&mut self.phase, Phase::Running) {
            drafts.into_iter().for_each(|draft| self.on_draft(now, draft));
        }
    }

    /// Drops the held loss of a node that has returned. The reporter did not see that loss, so it
    /// was this node that was away. Returns whether there was one.
    fn cancel_held_loss(&mut self, draft: &Draft) -> bool {
        let before = self.held.len();
        if draft.data == (EventData::Node { state: NodeState::Online }) {
            let lost = EventData::Node { state: NodeState::Lost };
            self.held.retain(|(_, held)| held.data != lost || held.node != draft.node);
        }
        self.held.len() < before
    }

    fn on_draft(&mut self, now: Time, draft: Draft) {
        if let Phase::Joining { drafts, .. } = &mut self.phase {
            drafts.extend((drafts.len() < WAITING_MAX).then_some(draft));
        } else if draft.key.as_ref().is_some_and(|key| self.repeats.contains(key)) {
            // The reporter's record of this fact has already arrived.
        } else if draft.key.is_none() || self.reporter() == self.own || self.is_own_join(&draft) {
            self.record(now, draft);
        } else if !self.cancel_held_loss(&draft) {
            while self.held.len() >= WAITING_MAX
                || self.held.front().is_some_and(|(since, _)| *since + HOLD_TIME <= now)
            {
                self.held.pop_front();
            }
            self.held.push_back((now, draft));
        }
    }

    fn on_members(&mut self, now: Time, members: Vec<NodeId>) {
        let has_grown = members.iter().any(|member| !self.members.contains(member));
        let has_lost_reporter = !members.contains(&self.reporter());
        self.members = members;
        if has_grown {
            let latest = self.clock.latest().to_string();
            self.outputs.push_back(Output::Send([&[LATEST], latest.as_bytes()].concat()));
        }
        if self.members == [self.own] {
            self.finish_joining(now);
        }
        if has_lost_reporter && self.reporter() == self.own {
            for (_, draft) in
                std::mem::take(&mut self.held).into_iter().filter(|held| now < held.0 + HOLD_TIME)
            {
                self.on_draft(now, draft);
            }
        }
    }

    fn on_message(&mut self, now: Time, message: &[u8]) {
        match message.split_first() {
            Some((&LATEST, id)) => {
                if let Ok(id) = String::from_utf8_lossy(id).parse::<EventId>() {
                    self.clock.observe(id);
                    self.finish_joining(now);
                }
            }
            Some((&RECORD, line)) if !line.contains(&b'\n') => {
                let (Some(record), Ok(line)) = (Record::decode(line), str::from_utf8(line)) else {
                    return;
                };
                self.clock.observe(record.event.id);
                if self.repeats.note(&record).is_none() {
                    self.causes.note(now, &record.event);
                    self.settling.note(&record.event.data);
                }
                // Drop the earlier drafts too: the reporter has already observed them.
                if let Some(at) = self.held.iter().position(|(_, held)| held.key == record.key) {
                    let is_reporter = !is_urgent(&record.event.data);
                    self.held.drain(if is_reporter { 0 } else { at }..=at);
                }
                // Repeats are stored too, so that all journals have the same checksums.
                self.outputs.push_back(Output::Store(line.to_owned()));
            }
            _ => {}
        }
    }

    fn record(&mut self, now: Time, mut draft: Draft) {
        if matches!(&draft.data, EventData::Decision { steps, .. } if steps.is_empty()) {
            return self.causes.note_idle();
        }
        if self.settling.is_redundant(&draft.data) {
            return;
        }
        draft.because = draft.because.or_else(|| self.causes.of(now, &draft.data));
        let id = self.clock.issue(draft.at.0);
        let record = Record { key: draft.key.clone(), event: draft.into_event(id, &self.name) };
        if let Some(line) = record.encode()
            && self.repeats.note(&record).is_none()
        {
            self.causes.note(now, &record.event);
            self.settling.note(&record.event.data);
            self.outputs.push_back(Output::Send([&[RECORD], line.as_bytes()].concat()));
            self.outputs.push_back(Output::Store(line));
        }
    }
}

#[cfg(test)]
mod tests;
