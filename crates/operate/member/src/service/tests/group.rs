//! Node services in a process group that splits, and on hosts that lose power.

use std::collections::VecDeque;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;

#[derive(Default)]
pub struct Host {
    pub service: Option<Service>,
    pid: u32,
    pub disk: State,
    pub is_disk_full: bool,
    /// The job that has written the files, and what it has written.
    pub files: (JobId, Files),
    /// What the engine uses.
    pub loaded: (JobId, Files),
    pub fails: Option<Step>,
    side: bool,
    inbox: VecDeque<Event>,
    task: Option<Box<Task>>,
}

enum Event {
    Input(Input),
    Reload,
}

pub struct Group {
    pub hosts: Vec<Host>,
    pub random: StdRng,
    pub now: Time,
}

pub fn node(at: usize) -> Node {
    Node { id: NodeId(at as u32 + 1), name: format!("n{}", at + 1) }
}

impl Group {
    pub fn new(count: usize, seed: u64) -> Group {
        let hosts = (0..count).map(|_| Host::default()).collect();
        let mut group = Group { hosts, random: StdRng::seed_from_u64(seed), now: Time::ZERO };
        group.repair();
        group
    }

    pub fn start(&self) -> Start {
        Start { nodes: (0..self.hosts.len()).map(node).collect(), conf: b"old".to_vec() }
    }

    pub fn published(&self, at: usize) -> Published {
        self.hosts[at].service.as_ref().map(|it| it.published(self.now, 0)).unwrap_or_default()
    }

    pub fn result(&self, at: usize, id: u32) -> Option<Result<(), Error>> {
        self.published(at).ended.into_iter().find(|it| it.id == JobId(id)).map(|it| it.result)
    }

    fn ring(&self, at: usize) -> Vec<Peer> {
        let is_with = |it: &Host| it.service.is_some() && it.side == self.hosts[at].side;
        let hosts = self.hosts.iter().enumerate().filter(|(_, it)| is_with(it));
        hosts.map(|(at, it)| Peer { node: node(at).id, pid: it.pid }).collect()
    }

    fn multicast(&mut self, from: usize, event: impl Fn() -> Event) {
        for peer in self.ring(from) {
            self.hosts[peer.node.0 as usize - 1].inbox.push_back(event());
        }
    }

    pub fn send(&mut self, at: usize, message: &JobMessage) {
        let from = Peer { node: node(at).id, pid: self.hosts[at].pid };
        let has_new_key = self.hosts[at].files.1.has_new_secret;
        for peer in self.ring(at) {
            let host = &mut self.hosts[peer.node.0 as usize - 1];
            // Otherwise the signature is invalid there.
            if host.files.1.accepts_both_keys || host.files.1.has_new_secret == has_new_key {
                host.inbox.push_back(Event::Input(Input::Message(from, message.clone())));
            }
        }
    }

    pub fn submit(&mut self, at: usize, id: u32, job: Job) {
        let serial = self.published(at).rank.serial + 1;
        let record =
            Record::new(JobId(id), serial, "root".into(), node(at), Default::default(), job);
        self.multicast(at, || {
            Event::Input(Input::Submit(record.clone().into(), Some(Secrets::default())))
        });
    }

    /// A host that loses others may have missed their last messages.
    fn change(&mut self, edit: impl FnOnce(&mut [Host])) {
        let before = Vec::from_iter((0..self.hosts.len()).map(|at| self.ring(at)));
        edit(&mut self.hosts);
        for (at, before) in before.into_iter().enumerate() {
            let after = self.ring(at);
            let left = Vec::from_iter(before.into_iter().filter(|it| !after.contains(it)));
            let inbox = &mut self.hosts[at].inbox;
            while !left.is_empty()
                && self.random.random_bool(0.8)
                && !matches!(inbox.back(), Some(Event::Input(Input::Group { .. })))
            {
                inbox.pop_back();
            }
            let ring = Input::Ring(after.iter().map(|it| it.node).collect());
            inbox.extend([ring, Input::Group { left }].map(Event::Input));
        }
    }

    pub fn split(&mut self, at: usize) {
        self.change(|hosts| hosts[at].side ^= true);
    }

    pub fn cut(&mut self, at: usize) {
        self.change(|hosts| (hosts[at].service, hosts[at].task) = (None, None));
    }

    pub fn repair(&mut self) {
        let now = self.now;
        self.change(|hosts| {
            for (at, host) in hosts.iter_mut().enumerate() {
                (host.side, host.is_disk_full) = (false, false);
                if host.service.is_none() {
                    host.service = Some(Service::new(now, node(at).id, host.disk.clone()));
                    (host.pid, host.loaded) = (host.pid + 1, host.files);
                    host.inbox.clear();
                }
            }
        });
    }

    /// One host does one thing, so a fault can come between any two.
    pub fn step(&mut self) {
        self.now = self.now + Duration::from_millis(10);
        let (at, now) = (self.random.random_range(0..self.hosts.len()), self.now);
        let host = &mut self.hosts[at];
        let Some(service) = &mut host.service else { return };
        match service.poll_output() {
            Some(Output::Store) if host.is_disk_full => {
                service.handle_input(now, Input::Stored(Err("the disk is full".into())));
            }
            Some(Output::Store) => {
                host.disk = service.state().clone();
                service.handle_input(now, Input::Stored(Ok(())));
            }
            Some(Output::Send(message)) => self.send(at, &message),
            Some(Output::Try(task)) => host.task = Some(task),
            Some(Output::Erase) => self.cut(at),
            Some(Output::Log(_)) => {}
            None if host.task.is_some() && self.random.random() => self.attempt(at),
            None => match host.inbox.pop_front() {
                Some(Event::Input(input)) => service.handle_input(now, input),
                Some(Event::Reload) => host.loaded = host.files,
                None => service.handle_timeout(now),
            },
        }
    }

    fn attempt(&mut self, at: usize) {
        let host = &mut self.hosts[at];
        let Task { step, record, .. } = *host.task.take().unwrap();
        let fails = host.fails.as_ref() == Some(&step);
        let attempt = if fails { Attempt::Failed("broken".into()) } else { Attempt::DONE };
        host.service.as_mut().unwrap().handle_input(self.now, Input::Attempted(attempt));
        if let (Step::Install(files) | Step::CatchUp(files), false) = (&step, fails) {
            host.files = (record.id, *files);
        }
        if matches!(step, Step::Reload | Step::CatchUp(_)) {
            host.loaded = host.files;
            self.multicast(at, || Event::Reload);
        }
    }

    #[track_caller]
    pub fn until(&mut self, holds: impl Fn(&Group) -> bool) {
        for _ in 0..50_000 {
            if holds(self) {
                return;
            }
            self.step();
        }
        panic!("{:#?}", Vec::from_iter((0..self.hosts.len()).map(|at| self.published(at))));
    }

    /// No running host has a job, or anything left to process.
    pub fn is_idle(&self) -> bool {
        self.hosts.iter().all(|host| {
            host.service.as_ref().is_none_or(|it| {
                it.deadline.is_none()
                    && it.outputs.is_empty()
                    && it.trying.is_none()
                    && host.inbox.is_empty()
            })
        })
    }
}
