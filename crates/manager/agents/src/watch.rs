//! Reports the ends of the resources' processes, and the states of their systemd units.
//!
//! Links, addresses and mounts are not watched. They change mostly in the middle of an
//! administrator's command, and a recovery at that time does harm.
//!
//! Each source has a thread that starts with its first subject: the bus, a pid file and parts of
//! `/proc` can block, and the executor must not.

mod daemons;
mod exits;
mod report;
mod subject;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use base::Time;
use qb::mainloop::{Interest, Loop, Token};

use crate::unit::signals::{self, Activity};
use daemons::{Origin, Search};
use exits::Exits;
use report::{Inbox, Report, Reporter};
pub use subject::{Change, Subject};

/// Other tokens are process ids.
const INBOX: Token = Token(0);
/// A daemon may write its pid file after its first monitors.
const PID_FILE_TRIES: u8 = 3;
const RETRY_MAX: Duration = Duration::from_secs(60);

#[derive(Default)]
struct Watched {
    subjects: Vec<Subject>,
    origin: Origin,
    /// The searches for its processes since its start, or since one of them has ended.
    searches: u8,
}

pub struct Watcher {
    lp: Loop,
    inbox: Inbox,
    resources: BTreeMap<String, Watched>,
    by_subject: BTreeMap<Subject, BTreeSet<String>>,
    exits: Exits,
    units: Option<Sender<String>>,
    searches: Option<Sender<Search>>,
}

impl Watcher {
    /// # Errors
    /// Out of file descriptors.
    pub fn new() -> io::Result<Watcher> {
        let (lp, inbox) = (Loop::new()?, Inbox::new()?);
        lp.add(&inbox, INBOX, Interest::READ)?;
        Ok(Watcher {
            lp,
            inbox,
            resources: BTreeMap::new(),
            by_subject: BTreeMap::new(),
            exits: Exits::within_limit(),
            units: None,
            searches: None,
        })
    }

    /// Replaces the subjects of a resource.
    pub fn set(&mut self, resource: &str, subjects: Vec<Subject>) {
        let before = self.resources.remove(resource).unwrap_or_default();
        for subject in before.subjects.iter().filter(|it| !subjects.contains(it)) {
            let users = self.by_subject.get_mut(subject);
            if users.is_some_and(|users| users.remove(resource) && users.is_empty()) {
                self.by_subject.remove(subject);
            }
        }
        for subject in subjects.iter().filter(|it| !before.subjects.contains(it)) {
            self.subscribe(resource, subject);
        }
        if subjects.iter().all(|it| it.pid_files().is_none()) {
            self.exits.forget(resource);
        }
        if !subjects.is_empty() {
            self.resources.insert(resource.to_owned(), Watched { subjects, ..before });
        }
    }

    /// Call when a start has just succeeded. `agent` was its process.
    pub fn note_start(&mut self, resource: &str, agent: u32) {
        let watched = self.resources.entry(resource.to_owned()).or_default();
        (watched.origin, watched.searches) = (Origin::start_by(agent), 0);
    }

    /// Call when a monitor has found the resource running.
    pub fn note_running(&mut self, resource: &str) {
        let Some(watched) = self.resources.get_mut(resource) else { return };
        let Some(files) = watched.subjects.iter().find_map(Subject::pid_files) else { return };
        let awaits_file = !files.configured.is_empty() && !self.exits.has_any(resource);
        if watched.searches >= if awaits_file { PID_FILE_TRIES } else { 1 } {
            return;
        }
        watched.searches += 1;
        let search =
            Search { resource: resource.to_owned(), files: files.clone(), origin: watched.origin };
        let searches = self.searches.get_or_insert_with(|| {
            let (sender, receiver) = channel();
            start(&self.inbox, "processes", move |reporter| daemons::serve(&receiver, reporter));
            sender
        });
        // This fails only without the thread, and `start` has logged that.
        _ = searches.send(search);
    }

    /// When to call [`take`](Self::take) even if the descriptor is not readable.
    pub fn next_deadline(&self) -> Option<Time> {
        self.exits.next_deadline()
    }

    /// The changes since the last call, with their resources.
    ///
    /// # Errors
    /// Polling failed.
    pub fn take(&mut self, now: Time) -> io::Result<Vec<(String, Change)>> {
        let (mut events, mut changes) = (Vec::new(), Vec::new());
        self.lp.wait(Some(Time::ZERO), &mut events)?;
        let ready = events.iter().filter_map(|event| u32::try_from(event.token.0).ok());
        for resource in self.exits.take_ended(now, ready) {
            if let Some(watched) = self.resources.get_mut(&resource) {
                (watched.origin, watched.searches) = (Origin::Successor, 0);
            }
            changes.push((resource, Change::ProcessEnded));
        }
        for report in self.inbox.take() {
            match report {
                Report::Changed(subject, change) => {
                    let users = self.by_subject.get(&subject).into_iter().flatten();
                    changes.extend(users.map(|resource| (resource.clone(), change)));
                }
                Report::Found(resource, pids) if self.resources.contains_key(&resource) => {
                    base::debug!("Processes of {resource}: {pids:?}");
                    pids.into_iter().for_each(|pid| self.exits.add(&self.lp, &resource, pid));
                }
                Report::Found(..) => {}
            }
        }
        Ok(changes)
    }

    fn subscribe(&mut self, resource: &str, subject: &Subject) {
        let Subject::Unit(name) = subject else { return };
        _ = self.units.get_or_insert_with(|| follow_units(&self.inbox)).send(name.clone());
        self.by_subject.entry(subject.clone()).or_default().insert(resource.to_owned());
    }
}

impl AsFd for Watcher {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.lp.as_fd()
    }
}

fn follow_units(inbox: &Inbox) -> Sender<String> {
    let (sender, added) = channel();
    let mut names = BTreeSet::new();
    start(inbox, "units", move |reporter| {
        let report = |name: &str, activity| {
            let change = match activity {
                Activity::Active => Change::UnitActive,
                Activity::Inactive => Change::UnitInactive,
                Activity::Failed => Change::UnitFailed,
            };
            reporter.send(Report::Changed(Subject::Unit(name.to_owned()), change))
        };
        loop {
            signals::follow(&mut names, &added, &report).map_err(io::Error::other)?;
        }
    });
    sender
}

/// Runs a source in a thread, and again after each error.
fn start(
    inbox: &Inbox,
    name: &'static str,
    mut source: impl FnMut(&Reporter) -> io::Result<()> + Send + 'static,
) {
    let warn = move |error: io::Error| {
        base::warning!(
            "Cannot watch the {name} of this host: {error}. Meanwhile, monitors find such failures \
             only at their intervals"
        );
    };
    let reporter = inbox.reporter();
    let run = move || {
        let (mut delay, mut begun) = (Duration::ZERO, qb::mainloop::now());
        while let Err(error) = source(&reporter) {
            if !reporter.has_inbox() {
                return;
            }
            if delay.is_zero() || qb::mainloop::now().since(begun) > RETRY_MAX {
                warn(error);
                delay = Duration::from_millis(500);
            }
            std::thread::sleep(delay);
            (delay, begun) = (RETRY_MAX.min(delay * 2), qb::mainloop::now());
        }
    };
    let thread = std::thread::Builder::new().name(name.into());
    if let Err(error) = qb::mainloop::without_signals(|| thread.spawn(run)) {
        warn(error);
    }
}
