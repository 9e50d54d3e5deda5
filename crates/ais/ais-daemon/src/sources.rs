//! Two threads that follow the resource manager: one reads the state of fencing from the CIB, the
//! other the journal of cluster events. They may block, so they are not in the main loop.

use std::io::{self, Read, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;
use std::time::{Duration, Instant};

use ais::Fencing;
use ais::protocol::events::Content;
use events::{Journal, JournalUpdate};
use pacemaker_client::cib::Live;
use qb::access::IpcService;

/// The pause before another attempt to reach the CIB manager or the journal.
const RETRY: Duration = Duration::from_millis(500);
/// The shortest interval between two evaluations of the CIB.
const EVALUATION_PAUSE: Duration = Duration::from_millis(200);
/// How long fencing still counts as enabled without the CIB manager. This covers its restart.
const CIB_OUTAGE: Duration = Duration::from_secs(30);
/// How long the daemon's start waits for the first state of fencing.
const FIRST_READ: Duration = Duration::from_secs(5);

pub(crate) enum Update {
    Fencing(Fencing),
    Event(Content),
}

#[derive(Clone)]
struct Sender {
    updates: SyncSender<Update>,
    wake: Arc<UnixStream>,
}

impl Sender {
    fn send(&self, update: Update) {
        // `send` fails only while the daemon exits, and `write` only if a wakeup is pending anyway.
        let _ = self.updates.send(update);
        let _ = (&*self.wake).write(&[1]);
    }
}

pub(crate) struct Sources {
    updates: Receiver<Update>,
    wake: UnixStream,
}

impl Sources {
    /// Starts the threads. Also returns the current state of fencing.
    pub fn start() -> io::Result<(Sources, Fencing)> {
        let (wake, waker) = UnixStream::pair()?;
        [&wake, &waker].into_iter().try_for_each(|socket| socket.set_nonblocking(true))?;
        let (updates, receiver) = sync_channel(1024);
        let sender = Sender { updates, wake: Arc::new(waker) };
        let other = sender.clone();
        thread::Builder::new().name("fencing".into()).spawn(move || follow_fencing(&other))?;
        let fencing = match receiver.recv_timeout(FIRST_READ) {
            Ok(Update::Fencing(fencing)) => fencing,
            // The CIB manager runs but does not answer. Assume that fencing is enabled, so that no
            // lock is released too early.
            _ => Fencing { is_enabled: true, ..Fencing::default() },
        };
        thread::Builder::new().name("journal".into()).spawn(move || follow_journal(&sender))?;
        Ok((Sources { updates: receiver, wake }, fencing))
    }

    pub fn fd(&self) -> BorrowedFd<'_> {
        self.wake.as_fd()
    }

    pub fn take(&self) -> Vec<Update> {
        // The bytes only wake the loop.
        let _ = (&self.wake).read(&mut [0; 1024]);
        self.updates.try_iter().collect()
    }
}

fn follow_fencing(sender: &Sender) {
    let mut last: Option<Fencing> = None;
    let mut report = |fencing: Fencing| {
        if last.replace(fencing.clone()).as_ref() != Some(&fencing) {
            sender.send(Update::Fencing(fencing));
        }
    };
    let mut enabled_until = None;
    loop {
        let mut is_enabled = None;
        follow_cib(|fencing| {
            is_enabled = Some(fencing.is_enabled);
            report(fencing);
        });
        if let Some(is_enabled) = is_enabled {
            enabled_until = is_enabled.then(|| Instant::now() + CIB_OUTAGE);
        }
        let is_enabled = enabled_until.is_some_and(|until| Instant::now() < until);
        report(Fencing { is_enabled, ..Fencing::default() });
        thread::sleep(RETRY);
    }
}

/// Reports the state of fencing after changes of the CIB, until the connection fails.
fn follow_cib(mut report: impl FnMut(Fencing)) -> Option<()> {
    let mut cib = Live::connect(IpcService::CibRo.service(), "quorate-ais").ok()?;
    cib.keep_copy().ok()?;
    loop {
        let mut document = Arc::unwrap_or_clone(cib.document().ok()?);
        let down = cib::presence::confirmed_down(&document).collect();
        // Only the cluster options are needed from here on, and the rest is costly to unpack.
        document.child_mut("status").into_iter().for_each(|status| status.clear_children());
        let resources =
            document.child_mut("configuration").and_then(|it| it.child_mut("resources"));
        resources.into_iter().for_each(|resources| resources.clear_children());
        let now = events::At::now().0 / 1000;
        let state =
            scheduler::status(&Arc::new(document), scheduler::Input { now, ..Default::default() });
        report(Fencing { is_enabled: state.options.fencing, down });
        thread::sleep(EVALUATION_PAUSE);
        while cib.event(Duration::from_secs(60)).ok()?.is_none() {}
        while cib.try_event().ok()?.is_some() {}
    }
}

fn follow_journal(sender: &Sender) {
    let mut cursor = None;
    loop {
        if let Ok(mut follower) = Journal::local().follow(cursor) {
            while let Ok(update) = follower.wait(RETRY) {
                cursor = follower.cursor();
                let JournalUpdate::Events(events) = update else { continue };
                events.iter().for_each(|event| sender.send(Update::Event(content(event))));
            }
        }
        thread::sleep(RETRY);
    }
}

/// A cluster event for the channel: its kind and node as patterns, and its JSON as data.
fn content(event: &events::Event) -> Content {
    Content {
        patterns: vec![event.kind().name().into(), event.node.as_str().into()],
        publisher: "quorate".into(),
        data: ais::Bytes(serde_json::to_vec(event).unwrap_or_default()),
        ..Content::default()
    }
}
