//! The connections to this node's daemons. Each may be missing at any time.

pub mod absence;
mod corosync;
mod quorum_options;

use std::os::fd::BorrowedFd;
use std::sync::Arc;
use std::time::{Duration, Instant};

use pacemaker_client::attrd::Attrd;
use pacemaker_client::cib::Live;
use pacemaker_client::client::Client;
use pacemaker_client::fenced::Fenced;
use pacemaker_client::retry_delay::{self, Notice};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use status::FenceEvent;
use xml::Element;

pub(crate) use corosync::{Corosync, Report};
use status::model::Time;
use status::problems::evidence::ConnectError;
use status::readings::{Readings, Source};

/// What this node's engine reports; nothing if it does not run.
pub fn observe_engine() -> status::problems::Observed {
    let report = Corosync::connect().and_then(|mut engine| engine.report(|_| None));
    let report = report.ok();
    let node = report.as_ref().and_then(|it| it.node.clone());
    let mut observed = status::problems::Observed { node, ..Default::default() };
    Report::store(report.as_ref(), &mut observed);
    observed
}

const CLIENT: &str = "quorate-status";
/// The daemons from which nothing is read: their process names and IPC service names. An open
/// connection shows that they run.
const OTHERS: [(&str, &str); 4] = [
    ("pacemakerd", "pacemakerd"),
    ("pacemaker-execd", "lrmd"),
    ("pacemaker-schedulerd", "pengine"),
    ("pacemaker-controld", "crmd"),
];
/// How often to poll the DC's notice of a retry delay, and the nodes' readiness. These are private
/// attributes, so their changes cause no notification.
const NOTICE_INTERVAL: Duration = Duration::from_secs(3);
/// A constant stream of changes must not keep the thread from publishing.
const EVENTS_PER_READ_MAX: usize = 10_000;

#[derive(Default)]
pub struct Daemons {
    corosync: Option<Corosync>,
    based: Option<Live>,
    fenced: Option<Fenced>,
    attrd: Option<Attrd>,
    others: [Option<Client>; OTHERS.len()],
    notice_read: Option<Instant>,
    /// Whether the fencing history must be read again.
    has_new_history: bool,
}

impl Daemons {
    /// Updates `readings`, and returns whether they changed. With `is_poll_due`, also reconnects
    /// and polls the values for which the daemons send no notifications.
    pub fn read(&mut self, readings: &mut Readings, is_poll_due: bool) -> bool {
        let mut is_changed =
            is_poll_due && replace(&mut readings.observed.connect_error, self.connect());
        is_changed |= self.read_cib(readings);
        is_changed |= self.read_corosync(readings, is_poll_due);
        is_changed |= self.read_fencing(readings);
        is_changed |= self.read_attributes(readings);
        if is_poll_due {
            is_changed |= replace(&mut readings.observed.node_job, crate::node_job::current());
        }
        let mut daemons = vec![
            ("corosync", self.corosync.is_some()),
            ("pacemaker-based", self.based.is_some()),
            ("pacemaker-fenced", self.fenced.is_some()),
            ("pacemaker-attrd", self.attrd.is_some()),
        ];
        for ((name, _), client) in OTHERS.iter().zip(&mut self.others) {
            client.take_if(|client| client.try_event().is_err());
            daemons.push((name, client.is_some()));
        }
        let down = daemons.iter().filter(|(_, is_up)| !is_up);
        readings.observed.daemons_down = down.map(|(name, _)| (*name).to_owned()).collect();
        is_changed | replace(&mut readings.daemons, daemons)
    }

    /// Returns the first error that does not mean that a daemon is down.
    fn connect(&mut self) -> Option<ConnectError> {
        let mut first = None;
        if self.corosync.is_none() {
            self.corosync = Corosync::connect().map_err(|it| first = absence::of_engine(it)).ok();
        }
        let mut note = |error| first = first.take().or(absence::of_manager(&error));
        if self.based.is_none() {
            let live = Live::connect("cib_ro", CLIENT).map_err(&mut note).ok();
            self.based = live.and_then(|mut live| live.keep_copy().is_ok().then_some(live));
        }
        if self.fenced.is_none() {
            let kinds = ["st_notify_fence", "st_notify_history", "st_notify_history_synced"];
            self.fenced = Fenced::connect(CLIENT).map_err(&mut note).ok().and_then(|mut fencer| {
                kinds.iter().all(|kind| fencer.subscribe(kind).is_ok()).then_some(fencer)
            });
            self.has_new_history = self.fenced.is_some();
        }
        if self.attrd.is_none() {
            self.attrd = Attrd::connect(CLIENT).map_err(&mut note).ok();
        }
        for ((_, service), client) in OTHERS.iter().zip(&mut self.others) {
            if client.is_none() {
                *client = Client::connect(service).map_err(&mut note).ok();
            }
        }
        first
    }

    /// Applies the pending changes to the copy of the CIB.
    fn drain_cib(&mut self) {
        self.based.take_if(|live| {
            let events = std::iter::from_fn(|| live.try_event().transpose());
            events.take(EVENTS_PER_READ_MAX).any(|event| event.is_err())
        });
    }

    fn read_cib(&mut self, readings: &mut Readings) -> bool {
        self.drain_cib();
        let Some(cib) = self.based.as_mut().and_then(|live| live.document().ok()) else {
            self.based = None;
            let was_running = readings.is_running();
            if was_running {
                readings.source = Source::LastKnown;
            }
            return was_running;
        };
        let is_same =
            readings.is_running() && readings.cib.as_ref().is_some_and(|it| Arc::ptr_eq(it, &cib));
        (readings.cib, readings.source, readings.as_of) = (Some(cib), Source::Cluster, Time::now());
        !is_same
    }

    fn read_corosync(&mut self, readings: &mut Readings, is_poll_due: bool) -> bool {
        let name_in_cib = |id: u32| {
            let nodes = readings.cib.as_deref()?.at(&["configuration", "nodes"])?;
            Some(nodes.child_with_id("node", &id.to_string())?.get("uname")?.to_owned())
        };
        let report = match self.corosync.as_mut().map(|it| (it.drain(), it)) {
            Some((Ok(false), _)) if !is_poll_due => return false,
            Some((Ok(_), corosync)) => match corosync.report(name_in_cib) {
                // Corosync rejects requests while a membership forms.
                Err(corosync_client::CsError::TRY_AGAIN) => return false,
                report => report.ok(),
            },
            Some((Err(_), _)) | None => None,
        };
        let observed = &mut readings.observed;
        let is_changed = Report::store(report.as_ref(), observed);
        let Some(report) = report else {
            self.corosync = None;
            return is_changed | replace(&mut readings.engine, None);
        };
        let node = report.node.unwrap_or_else(|| readings.node.clone());
        observed.node = Some(node.clone());
        replace(&mut readings.node, node)
            | is_changed
            | replace(&mut readings.engine, Some(report.engine))
    }

    fn read_fencing(&mut self, readings: &mut Readings) -> bool {
        let Some(fencer) = &mut self.fenced else { return false };
        let mut history = || -> Result<Option<Vec<Element>>, _> {
            while fencer.try_event()?.is_some() {
                self.has_new_history = true;
            }
            std::mem::take(&mut self.has_new_history).then(|| fencer.history(None, 0)).transpose()
        };
        match history() {
            Ok(None) => return false,
            Ok(Some(all)) => readings.observed.fencing = all.iter().map(FenceEvent::of).collect(),
            Err::<_, pacemaker_client::client::ClientError>(_) => self.fenced = None,
        }
        true
    }

    fn read_attributes(&mut self, readings: &mut Readings) -> bool {
        if self.notice_read.is_some_and(|at| at.elapsed() < NOTICE_INTERVAL) {
            return false;
        }
        self.notice_read = Some(Instant::now());
        let values = self.attribute(retry_delay::ATTRIBUTE);
        let mut notices = values.iter().filter_map(|value| Notice::parse(value));
        let notice = notices.find(|it| it.is_current(Time::now().s()));
        let reason = notice.as_ref().and_then(|notice| {
            let values = self.attribute(retry_delay::REASON_ATTRIBUTE);
            values.iter().find_map(|value| notice.decode_reason(value).map(str::to_owned))
        });
        let readiness = self.attrd.as_mut().map(crate::readiness::read_from).unwrap_or_default();
        replace(&mut readings.readiness, readiness.into())
            | replace(&mut readings.retry_notice, notice)
            | replace(&mut readings.retry_reason, reason)
    }

    /// The values of a node attribute on all nodes.
    fn attribute(&mut self, name: &str) -> Vec<String> {
        let values = self.attrd.as_mut().map(|attrd| attrd.query(name, None));
        if matches!(values, Some(Err(_))) {
            self.attrd = None;
        }
        let values = values.and_then(Result::ok).flatten().into_iter().flatten();
        values.filter_map(|(_, value)| value).collect()
    }

    /// Waits for a notification or a disconnection.
    pub fn wait(&self, timeout: Duration) {
        let others = self.others.iter().flatten().map(Client::fd);
        let own = [
            self.corosync.as_ref().map(Corosync::fd),
            self.based.as_ref().map(Live::fd),
            self.fenced.as_ref().map(Fenced::fd),
        ];
        wait_for(own.into_iter().flatten().chain(others), timeout);
    }

    /// Waits for all of `time`, even if notifications arrive. Keeps reading CIB updates meanwhile,
    /// because the CIB manager disconnects a client that does not read them.
    pub fn pause(&mut self, time: Duration) {
        let end = Instant::now() + time;
        while let Some(left) = end.checked_duration_since(Instant::now()) {
            wait_for(self.based.as_ref().map(Live::fd).into_iter(), left);
            self.drain_cib();
        }
    }
}

fn wait_for<'a>(fds: impl Iterator<Item = BorrowedFd<'a>>, timeout: Duration) {
    let mut fds: Vec<PollFd<'_>> =
        fds.map(|fd| PollFd::from_borrowed_fd(fd, PollFlags::IN)).collect();
    // After an error, such as a signal, the caller reads and waits again.
    let _ = poll(&mut fds, Timespec::try_from(timeout).ok().as_ref());
}

/// Stores `new`, and returns whether it differs from the old value.
fn replace<T: PartialEq>(place: &mut T, new: T) -> bool {
    let differs = *place != new;
    *place = new;
    differs
}

/// The configuration on disk, and when it was written.
pub fn stored_cib(folder: &std::path::Path) -> Option<(Arc<Element>, Time)> {
    let path = folder.join("cib.xml");
    let mut cib = xml::parse(&std::fs::read_to_string(&path).ok()?).ok()?;
    cib.child_or_new("status");
    let written = jiff::Timestamp::try_from(path.metadata().ok()?.modified().ok()?).ok()?;
    Some((Arc::new(cib), Time::from_ms(written.as_millisecond())))
}
