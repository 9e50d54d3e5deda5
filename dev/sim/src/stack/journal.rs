//! A host's journal of events: the shipped observer and recorder, with a disk that loses nothing.
//!
//! It has the events from which the status derives outages and lost nodes. Those about changes, silent
//! nodes, single fence devices and resources that ran twice are missing.

use events::recorder::{Input, Output, Recorder};
use events::{At, Draft, EventData, Record};
use pacemaker::cluster::group::Group;
use pacemaker::journal::observer::Observer;
use scheduler::decision::Decision;

use super::clock::Clock;
use super::engine::id_of;
use super::host::{Env, Host, Supervision};

#[derive(Default)]
pub(crate) struct Journal {
    /// They run in the controller.
    cores: Option<(Observer, Recorder)>,
    pub(crate) records: Vec<Record>,
    /// The messages for the other recorders.
    pub(crate) unsent: Vec<Vec<u8>>,
    /// The last sign of life, until the controller exits in an orderly way.
    alive: Option<At>,
    pub(crate) was_reset: bool,
}

pub(crate) fn wall_time(clock: Clock, now: base::Time) -> At {
    At(clock.at(now).unix_seconds * 1000 + (now.as_millis() % 1000).cast_signed())
}

impl Host {
    /// Only whole nodes keep a journal.
    pub(crate) fn start_journal(&mut self, env: &Env<'_>) {
        if self.supervision == Supervision::Fixed {
            return;
        }
        let journal = &mut self.journal;
        let recorder = Recorder::new(env.now, id_of(self.at), &self.name, &journal.records);
        journal.cores = Some((Observer::default(), recorder));
        let was_reset = std::mem::take(&mut journal.was_reset);
        let unclean =
            |last_alive| Draft::new(EventData::UncleanStart { last_alive, watchdog: None });
        let draft = journal.alive.filter(|_| was_reset).map(unclean);
        self.record(env, draft);
    }

    pub(crate) fn stop_journal(&mut self, env: &Env<'_>) {
        self.observe(env, Observer::on_exit);
        self.feed_recorder(env, [Input::Shutdown]);
        self.journal.alive = None;
    }

    /// Call it before the controller reacts, so that causes come first.
    pub(crate) fn observe(
        &mut self,
        env: &Env<'_>,
        derive: impl FnOnce(&mut Observer, &Group) -> Vec<Input>,
    ) {
        let side = self.daemons.as_ref().and_then(|it| it.controld.as_ref());
        if let Some(((observer, _), side)) = self.journal.cores.as_mut().zip(side) {
            let inputs = derive(observer, &side.core.group);
            self.record_inputs(env, inputs);
        }
    }

    pub(crate) fn record(&mut self, env: &Env<'_>, draft: Option<Draft>) {
        self.record_inputs(env, Vec::from_iter(draft.map(Input::Draft)));
    }

    pub(crate) fn record_decision(
        &mut self,
        env: &Env<'_>,
        mut decision: Decision,
        transition: u32,
    ) {
        let settled = decision.settled.take();
        self.record(env, Some(Draft::new(decision.event(transition, None))));
        self.record(env, settled.map(Draft::new));
    }

    /// Drafts come with the time of the real clock.
    fn record_inputs(&mut self, env: &Env<'_>, inputs: Vec<Input>) {
        let at = wall_time(env.clock, env.now);
        let dated = |input| match input {
            Input::Draft(draft) => Input::Draft(Draft { at, ..draft }),
            other => other,
        };
        self.feed_recorder(env, inputs.into_iter().map(dated));
    }

    pub(crate) fn feed_recorder(&mut self, env: &Env<'_>, inputs: impl IntoIterator<Item = Input>) {
        let (runs, journal) = (self.controller().is_some(), &mut self.journal);
        let Some((_, recorder)) = journal.cores.as_mut().filter(|_| runs) else { return };
        journal.alive = Some(wall_time(env.clock, env.now));
        inputs.into_iter().for_each(|input| recorder.handle_input(env.now, input));
        recorder.handle_timeout(env.now);
        while let Some(output) = recorder.poll_output() {
            match output {
                Output::Store(line) => journal.records.extend(Record::decode(line.as_bytes())),
                Output::Send(message) => journal.unsent.push(message),
            }
        }
    }
}
