//! Two threads that follow the resource manager: one reads the state of fencing from the CIB, the
//! other the journal of cluster events. They may block, so they are not in the main loop.

use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;
use std::time::{Duration, Instant};

use ais::Fencing;
use ais::node::Input;
use ais::protocol::events::Content;
use ais::replica::{ClusterInput, Manager};
use base::NodeId;
use events::{Journal, JournalUpdate};
use pacemaker_client::cib::Live;
use qb::access::IpcService;
use xml::Element;

/// The pause before another attempt to reach the CIB manager or the journal.
const RETRY: Duration = Duration::from_millis(500);
/// The shortest interval between two evaluations of the CIB.
const EVALUATION_PAUSE: Duration = Duration::from_millis(200);
/// How long fencing still counts as enabled without the CIB manager. This covers its restart.
const CIB_OUTAGE: Duration = Duration::from_secs(30);
/// How long the daemon's start waits for the first state of fencing.
const FIRST_READ: Duration = Duration::from_secs(5);

/// What this node's CIB says about fencing.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Reading {
    fencing: Fencing,
    /// Fencing is enabled, and has a device or a watchdog.
    can_fence: bool,
    expected: BTreeSet<NodeId>,
}

impl Reading {
    pub(crate) fn is_enabled(&self) -> bool {
        self.fencing.is_enabled
    }

    fn of(mut cib: Element) -> Reading {
        let down = cib::presence::confirmed_down(&cib).collect();
        let expected = cib::presence::expected(&cib).collect();
        let has_device = cib.at(&["configuration", "resources"]).is_some_and(|resources| {
            resources.descendants().any(|it| it.get("class") == Some("stonith"))
        });
        // Only the cluster options are needed from here on, and the rest is costly to unpack.
        cib.child_mut("status").into_iter().for_each(|status| status.clear_children());
        let resources = cib.child_mut("configuration").and_then(|it| it.child_mut("resources"));
        resources.into_iter().for_each(|resources| resources.clear_children());
        let now = events::At::now().0 / 1000;
        let input = scheduler::Input { now, ..Default::default() };
        let options = &scheduler::status(&Arc::new(cib), input).options;
        let can_fence = options.fencing && (has_device || options.have_watchdog);
        Reading { fencing: Fencing { is_enabled: options.fencing, down }, can_fence, expected }
    }

    /// While the CIB manager does not answer.
    fn without_cib(is_enabled: bool, can_fence: bool) -> Reading {
        let fencing = Fencing { is_enabled, ..Fencing::default() };
        Reading { fencing, can_fence, expected: BTreeSet::new() }
    }

    fn manager(&self, node: NodeId) -> Manager {
        Manager::new(self.can_fence, self.expected.contains(&node))
    }

    /// The inputs for the daemon of `node`.
    pub fn inputs(self, node: NodeId) -> impl Iterator<Item = Input<'static>> {
        let manager = ClusterInput::Manager(self.manager(node));
        [manager, ClusterInput::Fencing(self.fencing)].into_iter().map(Input::Cluster)
    }
}

pub(crate) enum Update {
    Fencing(Reading),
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
    pub fn start() -> io::Result<(Sources, Reading)> {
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
            _ => Reading::without_cib(true, true),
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
    let mut last: Option<Reading> = None;
    let mut report = |reading: Reading| {
        if last.replace(reading.clone()).as_ref() != Some(&reading) {
            sender.send(Update::Fencing(reading));
        }
    };
    let (mut enabled_until, mut can_fence) = (None, None);
    loop {
        let mut is_enabled = None;
        follow_cib(|cib| {
            let reading = Reading::of(cib);
            (is_enabled, can_fence) = (Some(reading.fencing.is_enabled), Some(reading.can_fence));
            report(reading);
        });
        if let Some(is_enabled) = is_enabled {
            enabled_until = is_enabled.then(|| Instant::now() + CIB_OUTAGE);
        }
        let is_enabled = enabled_until.is_some_and(|until| Instant::now() < until);
        report(Reading::without_cib(is_enabled, *can_fence.get_or_insert_with(stored_can_fence)));
        thread::sleep(RETRY);
    }
}

/// Reads the CIB on disk, because the resource manager starts after this daemon.
fn stored_can_fence() -> bool {
    may_fence(std::fs::read_to_string(base::paths::CIB.path().join("cib.xml")))
}

/// A file that cannot be read may have fencing: the CIB manager would load its backup.
fn may_fence(stored: io::Result<String>) -> bool {
    match stored {
        Ok(text) => xml::parse(&text).map_or(true, |cib| Reading::of(cib).can_fence),
        Err(error) => error.kind() != io::ErrorKind::NotFound,
    }
}

/// Reports the CIB after its changes, until the connection fails.
fn follow_cib(mut report: impl FnMut(Element)) -> Option<()> {
    let mut cib = Live::connect(IpcService::CibRo.service(), "quorate-ais").ok()?;
    cib.keep_copy().ok()?;
    loop {
        report(Arc::unwrap_or_clone(cib.document().ok()?));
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_configuration_that_can_fence_counts() {
        let device = "<primitive id='f' class='stonith' type='fence_x'/>";
        for (option, resource, expected, manager) in [
            ("stonith-enabled' value='true", device, "member", Manager::Joined),
            ("stonith-enabled' value='true", device, "down", Manager::NotJoined),
            ("have-watchdog' value='true", "", "down", Manager::NotJoined),
            ("stonith-enabled' value='true", "", "down", Manager::WithoutFencing),
            ("stonith-enabled' value='false", device, "member", Manager::WithoutFencing),
        ] {
            let cib = format!(
                "<cib><configuration><crm_config><cluster_property_set id='s'>\
                 <nvpair id='o' name='{option}'/></cluster_property_set></crm_config><nodes/>\
                 <resources>{resource}</resources><constraints/></configuration><status>\
                 <node_state id='1' expected='{expected}'/><node_state id='2' expected='member'/>\
                 </status></cib>"
            );
            assert_eq!(Reading::of(xml::parse(&cib).unwrap()).manager(NodeId(1)), manager, "{cib}");
        }
    }

    #[test]
    fn a_damaged_file_may_have_fencing() {
        assert!(may_fence(Ok("<cib><configur".into())));
        assert!(may_fence(Err(io::ErrorKind::PermissionDenied.into())));
        assert!(!may_fence(Err(io::ErrorKind::NotFound.into())));
        assert!(!may_fence(Ok("<cib><configuration/><status/></cib>".into())));
    }
}
