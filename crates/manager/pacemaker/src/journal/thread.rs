//! Runs the [`Recorder`] of the journal of events in a thread of the controller. The thread has its
//! own connection to corosync, through which it exchanges events with the other nodes.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::os::fd::OwnedFd;
use std::sync::mpsc::{Receiver, SyncSender, channel, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use base::NodeId;
use corosync_client::cpg::{self, Cpg};
use corosync_client::{CsError, retry};
use events::recorder::{Input, Output, Recorder};
use events::signs::Urgency;
use events::{At, Draft, EventData, Inbox, Journal};
use qb::mainloop::{Interest, Loop, Token, now};
use rustix::event::EventfdFlags;

use super::{alive, disk};
use crate::cluster::wire::NodeList;

const GROUP: &[u8] = b"quorate-events";
/// The limit on each queue: to the recorder, the disk, the signs of life and corosync. The excess is dropped.
const QUEUE_MAX: usize = 8192;
/// How many of the newest records are read at startup, to recover event ids and open problems.
const TAIL: usize = 512;
/// The delay before retrying when corosync is busy or a submitted event has arrived only in part.
const RETRY: Duration = Duration::from_millis(10);
/// Corosync is busy while a ring forms. At one attempt per `RETRY`, this allows five minutes.
const JOIN_TRIES: u32 = 30_000;
/// How often the wall clock is compared with the monotonic one, and the smallest step to record.
const CLOCK_CHECK: Duration = Duration::from_secs(1);
/// How long the exiting controller waits for its last events to be written.
const EXIT_TIMEOUT: Duration = Duration::from_millis(500);

/// The recorder's inputs from this node. `inbox` is the socket on which other processes submit
/// events. It is read before each input from the controller, so that a scheduler decision or a
/// configuration change is recorded before its effects.
#[derive(Debug)]
struct Queue {
    inbox: Inbox,
    inputs: Vec<Input>,
}

impl Queue {
    fn collect(&mut self, inputs: impl IntoIterator<Item = Input>) {
        let room = QUEUE_MAX.saturating_sub(self.inputs.len());
        let drafts = self.inbox.receive().into_iter().map(Input::Draft);
        self.inputs.extend(drafts.chain(inputs).take(room));
    }
}

#[derive(Debug)]
struct Shared {
    /// Held only for calls that do not block.
    queue: Mutex<Queue>,
    /// An eventfd that wakes the recorder thread.
    wake: OwnedFd,
}

impl Shared {
    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn send(&self, inputs: impl IntoIterator<Item = Input>) {
        self.queue().collect(inputs);
        // The counter cannot overflow, because each read resets it.
        let _ = rustix::io::write(&self.wake, &1u64.to_ne_bytes());
    }
}

/// The controller's handle to the recorder.
#[derive(Debug)]
pub struct RecorderThread {
    shared: Arc<Shared>,
    /// Closed when the last record is written.
    written: Receiver<()>,
}

impl RecorderThread {
    /// # Errors
    /// The socket or a thread cannot be created.
    pub fn start(own: NodeId, name: &str) -> io::Result<RecorderThread> {
        // A boot empties the socket's folder. If the socket is there, only the controller crashed.
        let has_booted = !base::paths::EVENTS_SOCKET.path().exists();
        let inbox = Inbox::bind(base::paths::EVENTS_SOCKET.path())?;
        let wake = rustix::event::eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
        let lp = Loop::new()?;
        lp.add(inbox.fd(), Token(0), Interest::READ)?;
        lp.add(&wake, Token(0), Interest::READ)?;
        let shared =
            Arc::new(Shared { queue: Mutex::new(Queue { inbox, inputs: Vec::new() }), wake });
        let (disk, records) = sync_channel(QUEUE_MAX);
        let (writing, written) = channel();
        std::thread::Builder::new().name("events-disk".into()).spawn(move || {
            disk::write(&Journal::local(), &records);
            drop(writing);
        })?;
        let (name, inputs) = (name.to_owned(), Arc::clone(&shared));
        let (queue, node) = (Arc::clone(&shared), name.clone());
        let (signs, stored) = sync_channel(QUEUE_MAX);
        let answers = signs.clone();
        let engine = std::thread::Builder::new().name("events-engine".into());
        engine.spawn(move || alive::ask_engine(&answers))?;
        std::thread::Builder::new().name("events-alive".into()).spawn(move || {
            queue.send(has_booted.then(alive::unclean_start).flatten().map(Input::Draft));
            if let Err(error) = alive::keep(&node, &stored) {
                base::info!("A crash of this node will not be recorded with its time: {error}");
            }
        })?;
        std::thread::Builder::new().name("events".into()).spawn(move || {
            let cpg = join(&lp)
                .inspect_err(|error| {
                    base::warning!(
                        "Cannot join the journal's CPG group: {error}. Events are stored only on \
                         this node until the controller restarts"
                    );
                })
                .ok();
            let latest = Journal::local().tail(TAIL).unwrap_or_default();
            let core = Recorder::new(now(), own, &name, &latest);
            drop(latest);
            let (names, unsent) = (BTreeMap::new(), VecDeque::new());
            let shell = Shell { lp, own, core, cpg, names, unsent, disk, signs };
            if let Err(error) = shell.run(&inputs) {
                base::error!(
                    "The journal of events has stopped recording: {error}. Resources are not \
                     affected. To resume recording, restart Pacemaker on this node"
                );
            }
        })?;
        Ok(RecorderThread { shared, written })
    }

    /// Queues inputs for the recorder. Never blocks.
    pub fn send(&self, inputs: Vec<Input>) {
        if !inputs.is_empty() {
            self.shared.send(inputs);
        }
    }

    /// Ends the recorder, and waits a limited time until its last events are written.
    pub fn finish(self) {
        // From now on, other processes write to the journal themselves.
        let _ = std::fs::remove_file(base::paths::EVENTS_SOCKET.path());
        alive::end();
        self.send(vec![Input::Shutdown]);
        let _ = self.written.recv_timeout(EXIT_TIMEOUT);
    }
}

/// Compares two readings of the monotonic clock and the wall clock.
pub(super) fn clock_step(before: (base::Time, At), after: (base::Time, At)) -> Option<EventData> {
    let elapsed_s = (after.0 - before.0).as_secs_f64();
    let by_s = ((after.1.0 - before.1.0) as f64 - elapsed_s * 1000.0).round() / 1000.0;
    (by_s.abs() >= CLOCK_CHECK.as_secs_f64()).then_some(EventData::ClockStep { by_s })
}

fn join(lp: &Loop) -> io::Result<Cpg> {
    let mut cpg = retry(JOIN_TRIES, RETRY, Cpg::connect).map_err(io::Error::other)?;
    retry(JOIN_TRIES, RETRY, || cpg.join(GROUP, 0)).map_err(io::Error::other)?;
    lp.add(cpg.fd(), Token(0), Interest::READ)?;
    Ok(cpg)
}

struct Shell {
    lp: Loop,
    own: NodeId,
    core: Recorder,
    cpg: Option<Cpg>,
    names: BTreeMap<NodeId, String>,
    unsent: VecDeque<Vec<u8>>,
    disk: SyncSender<String>,
    signs: SyncSender<alive::Input>,
}

impl Shell {
    fn run(mut self, shared: &Shared) -> io::Result<()> {
        let (mut ready, mut clocks) = (Vec::new(), (now(), At::now()));
        loop {
            let _ = rustix::io::read(&shared.wake, &mut [0; 8]);
            let (inputs, expects_more) = {
                let mut queue = shared.queue();
                queue.collect([]);
                (std::mem::take(&mut queue.inputs), queue.inbox.expects_more())
            };
            // Receive the other nodes' events first, so that a cause gets a smaller id than its
            // effect.
            self.receive();
            let before = std::mem::replace(&mut clocks, (now(), At::now()));
            if let Some(step) = clock_step(before, clocks) {
                self.core.handle_input(now(), Input::Draft(Draft::new(step)));
            }
            let is_last = inputs.iter().any(|input| matches!(input, Input::Shutdown));
            for mut input in inputs {
                self.name_peer(&mut input);
                self.core.handle_input(now(), input);
            }
            self.core.handle_timeout(now());
            self.drain();
            if is_last {
                return Ok(());
            }
            let pause = if expects_more || !self.unsent.is_empty() { RETRY } else { CLOCK_CHECK };
            let deadline = self.core.next_deadline().into_iter().chain([now() + pause]).min();
            self.lp.wait(deadline, &mut ready)?;
        }
    }

    /// Replaces the peer's node id in a link event from the engine with the node's name.
    fn name_peer(&mut self, input: &mut Input) {
        if let Input::Draft(draft) = input
            && let EventData::Link { peer, .. } = &mut draft.data
            && let Ok(id) = peer.parse().map(NodeId)
        {
            if !self.names.contains_key(&id) {
                self.names = NodeList::read().unwrap_or_default().names;
            }
            peer.clone_from(self.names.entry(id).or_insert_with(|| format!("node {id}")));
        }
    }

    fn receive(&mut self) {
        for _ in 0..QUEUE_MAX {
            let Some(cpg) = &mut self.cpg else { return };
            let input = match cpg.dispatch() {
                Ok(Some(cpg::Event::Deliver { node, message, .. })) if node != self.own => {
                    Input::Message(message)
                }
                Ok(Some(cpg::Event::Confchg { members, .. })) => {
                    Input::Members(members.iter().map(|member| member.node).collect())
                }
                Ok(Some(_)) => continue,
                Ok(None) => return,
                Err(error) if error == CsError::TRY_AGAIN => return,
                // The controller exits too when corosync is gone.
                Err(error) => {
                    base::info!(
                        "Events are no longer shared with other nodes: the journal's connection to \
                         Corosync failed: {error}"
                    );
                    let _ = self.lp.remove(cpg.fd());
                    self.cpg = None;
                    Input::Members(vec![self.own])
                }
            };
            self.core.handle_input(now(), input);
        }
    }

    fn drain(&mut self) {
        while let Some(output) = self.core.poll_output() {
            match output {
                Output::Store(record) => {
                    let _ = self.signs.try_send(alive::Input::Stored(Urgency::of(&record)));
                    let _ = self.disk.try_send(record);
                }
                Output::Send(message) => {
                    self.unsent.extend((self.unsent.len() < QUEUE_MAX).then_some(message));
                }
            }
        }
        while let Some(message) = self.unsent.front() {
            if self.cpg.as_mut().is_some_and(|cpg| cpg.mcast(&[message]) == Err(CsError::TRY_AGAIN))
            {
                return;
            }
            self.unsent.pop_front();
        }
    }
}
