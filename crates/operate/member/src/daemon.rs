//! `quorate-member`: the I/O of [`Service`]. Steps and answers run in threads.

use std::io::ErrorKind;
use std::sync::mpsc::{Sender, channel};
use std::time::{Duration, Instant};

use base::NodeId;
use base::paths::{NODE_JOB, NODE_JOB_SUMMARY};
use corosync_conf::{accepted, file};
use qb::mainloop::now;

use crate::error::Error;
use crate::files::{self, NewFile};
use crate::group::{self, Group, GroupEvent};
use crate::host::Host;
use crate::job::{Attempt, HostStep, Record, Secret, Step};
use crate::key_exchange::{SealedKey, Share};
use crate::message::{GROUP, Message, RequestId};
use crate::nodes::Peer;
use crate::published::Published;
use crate::question::{Answer, Question};
use crate::service::{Input, Output, Secrets, Service, State, Task};
use crate::{earlier, install, stop_warnings};

/// How often to look for the results of threads, and for changed files.
const BUSY_INTERVAL: Duration = Duration::from_millis(10);
const IDLE_INTERVAL: Duration = Duration::from_secs(1);

enum Finished {
    Answer(RequestId, Answer),
    Attempt(Attempt),
}

struct Daemon {
    host: &'static dyn Host,
    group: Group<Message>,
    service: Service,
    /// For each command that may submit a job.
    shares: Vec<(Peer, Share)>,
    results: Sender<Finished>,
    threads: usize,
    published: Option<Published>,
    has_left: bool,
}

/// Runs until the connection to corosync is lost, or this node has left the cluster.
pub fn run(host: &'static dyn Host) -> Result<(), Error> {
    let state = load();
    // No process can join a group while a new ring waits for the witness's vote.
    host.follow_files(true, state.changing_witness());
    let group = Group::listen(GROUP)?;
    let mut service = Service::new(now(), group.own.node, state);
    service.handle_input(now(), Input::Ring(group.ring().to_vec()));
    let (results, finished) = channel();
    let (shares, published) = (Vec::new(), None);
    let mut daemon =
        Daemon { host, group, service, shares, results, threads: 0, published, has_left: false };
    daemon.perform()?;
    let earlier = earlier::serve(host)?;
    std::thread::spawn(|| {
        if let Err(error) = stop_warnings::listen() {
            eprintln!(
                "cannot hear the fencers any more ({error}); check `systemctl status corosync`"
            );
        }
    });
    // The witness's client needs no key, and the node may depend on its vote.
    group::check_key().unwrap_or_else(|why| eprintln!("{why}"));
    base::systemd::notify_ready();
    while !daemon.has_left {
        if earlier.is_finished() {
            let bug = || Error::unknown("a thread has crashed. This is a bug; please report it");
            return earlier.join().unwrap_or_else(|_| Err(bug()));
        }
        match finished.try_recv() {
            Ok(result) => daemon.on_finished(result)?,
            Err(_) => daemon.receive()?,
        }
        daemon.perform()?;
        daemon.service.handle_timeout(now());
        daemon.perform()?;
        daemon.follow_files();
    }
    host.erase()
}

/// For a host that leaves its cluster, or begins a new one.
pub fn forget_jobs() -> Result<(), Error> {
    [&NODE_JOB, &NODE_JOB_SUMMARY, &accepted::PATH]
        .iter()
        .try_for_each(|it| files::remove(it.path()))
}

/// The service must run in any case, because it carries the witness's vote.
fn load() -> State {
    let read = std::fs::read(NODE_JOB.path()).and_then(|it| Ok(serde_json::from_slice(&it)?));
    read.unwrap_or_else(|error| {
        if error.kind() != ErrorKind::NotFound {
            eprintln!("cannot read {NODE_JOB}: {error}. The other nodes will send their record");
        }
        State::default()
    })
}

fn store(path: &std::path::Path, value: &impl serde::Serialize, mode: u32) -> Result<(), Error> {
    NewFile::new(path, &serde_json::to_vec(value).map_err(Error::refused)?, mode).write()
}

impl Daemon {
    fn receive(&mut self) -> Result<(), Error> {
        let interval = if self.threads > 0 { BUSY_INTERVAL } else { IDLE_INTERVAL };
        let limit =
            self.service.next_deadline().map_or(interval, |it| it.since(now()).min(interval));
        let input = match self.group.next(Instant::now() + limit)? {
            None => return Ok(()),
            Some(GroupEvent::Message(from, message)) => return self.on_message(from, message),
            Some(GroupEvent::RingChanged) => Input::Ring(self.group.ring().to_vec()),
            Some(GroupEvent::PeersLeft(left)) => {
                self.shares.retain(|(peer, _)| !left.contains(peer));
                Input::Group { left }
            }
        };
        self.service.handle_input(now(), input);
        Ok(())
    }

    fn on_message(&mut self, from: Peer, message: Message) -> Result<(), Error> {
        match message {
            Message::Ask(_, Question::Reach { observer, .. })
                if observer.id != self.group.own.node => {}
            Message::Ask(_, Question::Push { receivers, .. })
                if receivers.iter().all(|it| it.id != self.group.own.node) => {}
            Message::Ask(id, question) => {
                self.spawn(move |host| Finished::Answer(id, host.answer(&question)));
            }
            Message::RequestShare(id) => {
                let Some(share) = Share::new() else { return Ok(()) };
                self.group.send(&Message::Share(id, share.public.clone()))?;
                self.shares.retain(|(peer, _)| *peer != from);
                self.shares.push((from, share));
            }
            Message::Submit(record, sealed) => {
                let secrets = self.secrets(from, &record, &sealed);
                self.service.handle_input(now(), Input::Submit(record, secrets));
            }
            Message::Job(message) => {
                self.service.handle_input(now(), Input::Message(from, message))
            }
            Message::Answer(..) | Message::Share(..) => {}
        }
        Ok(())
    }

    /// Only the command that has this node's share can submit a job, and only once.
    fn secrets(&mut self, from: Peer, record: &Record, sealed: &[SealedKey]) -> Option<Secrets> {
        let (_, share) = self.shares.extract_if(.., |(peer, _)| *peer == from).next()?;
        let old = record.job.secret_kind.map(install::read_secret).transpose().ok()?;
        Some(Secrets { old: old.unwrap_or_default(), new: Secret(share.open(sealed)?) })
    }

    fn spawn(&mut self, work: impl FnOnce(&dyn Host) -> Finished + Send + 'static) {
        let (host, results) = (self.host, self.results.clone());
        self.threads += 1;
        // The receiver is gone if corosync has stopped.
        std::thread::spawn(move || drop(results.send(work(host))));
    }

    fn on_finished(&mut self, result: Finished) -> Result<(), Error> {
        self.threads -= 1;
        match result {
            Finished::Answer(id, answer) => self.group.send(&Message::Answer(id, answer))?,
            Finished::Attempt(attempt) => {
                self.service.handle_input(now(), Input::Attempted(attempt))
            }
        }
        Ok(())
    }

    fn follow_files(&self) {
        let state = self.service.state();
        self.host.follow_files(state.are_files_final(), state.changing_witness());
    }

    fn perform(&mut self) -> Result<(), Error> {
        while let Some(output) = self.service.poll_output() {
            match output {
                Output::Store => {
                    let result = store(NODE_JOB.path(), self.service.state(), 0o600);
                    self.service.handle_input(now(), Input::Stored(result.map_err(String::from)));
                }
                Output::Send(message) => self.group.send(&Message::Job(message))?,
                Output::Try(task) => {
                    // The vote of the previous witness must not count.
                    self.follow_files();
                    let own = self.group.own.node;
                    self.spawn(move |host| Finished::Attempt(attempt(host, own, &task)));
                }
                Output::Erase => self.has_left = true,
                Output::Log(line) => eprintln!("{}", base::text::escape_line(&line)),
            }
        }
        let published = Some(self.service.published(now(), std::process::id()));
        // A failed write is retried. Until then, a command reports that it cannot follow its job.
        if published != self.published && store(NODE_JOB_SUMMARY.path(), &published, 0o644).is_ok()
        {
            self.published = published;
        }
        Ok(())
    }
}

fn attempt(host: &dyn Host, own: NodeId, Task { step, record, secrets }: &Task) -> Attempt {
    let (job, secrets) = (&record.job, secrets.as_ref());
    let is_edited =
        || !job.confs.is_empty() && !file::read().is_ok_and(|it| job.confs.contains(&it));
    match step {
        Step::Check => Attempt::of(install::check(host, job, secrets)),
        Step::Install(_) | Step::CatchUp(_) if is_edited() => Attempt::Blocked(format!(
            "{} was edited during the job; take that edit back",
            file::PATH
        )),
        Step::Install(files) => Attempt::of(install::write(job, *files, secrets)),
        Step::CatchUp(files) => match install::write(job, *files, secrets) {
            Ok(()) => install::reload(),
            failed => Attempt::of(failed),
        },
        Step::Reload => install::reload(),
        Step::AwaitLink(link) => install::link_reaches(*link, own, record.participants()),
        Step::Await(condition) => {
            let name = job.nodes.iter().find(|it| it.id == own).map_or("", |it| &it.name);
            condition.judge(name, &host.answer(&condition.question()))
        }
        Step::Leave { node, .. } => host.attempt(record.id, &HostStep::AwaitOffline(node.clone())),
        Step::Host(step) => host.attempt(record.id, &job.for_host(step)),
    }
}
