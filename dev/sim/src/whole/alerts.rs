//! An alert with the default level, and its receiver.
//!
//! The shipped sender runs on each node while the controller does. Claims reach the ring at once, and
//! every message is delivered.

use std::collections::{BTreeMap, BTreeSet};

use base::Time;
use events::{At, Draft, EventData};
use status::alerts::ledger::{Decision, Ledger, ProblemChanges, Receiver};
use status::alerts::{Reading, Sender, Subscription};
use status::problems::Level;

use super::cluster::Cluster;
use super::facts::ring_of;
use super::report::{read, timeline};
use crate::stack::journal::wall_time;

const ALERT: Subscription<'_> = Subscription {
    name: "chat",
    levels: &[Level::Act],
    incidents_since: Some(At(0)),
    receiver: Receiver::Reader,
};

struct Process {
    sender: Sender,
    started: Time,
    /// How many records of the node's journal it has seen.
    followed: usize,
    /// The copy in the node's attribute manager.
    shared: Ledger,
}

#[derive(Default)]
pub(super) struct Alerts {
    processes: BTreeMap<usize, Process>,
    /// Each node's copy on its disk.
    saved: BTreeMap<usize, Ledger>,
    /// The ids of the problems of which the receiver has got the beginning, but not the end.
    pub open: BTreeSet<String>,
    /// When a message last said that each service is down.
    pub named: BTreeMap<String, Time>,
}

impl Alerts {
    /// Since when the sender of a node has been able to work.
    pub fn runs_since(&self, at: usize) -> Option<Time> {
        self.processes.get(&at).map(|it| it.started)
    }

    pub fn on_round(&mut self, cluster: &mut Cluster) {
        let now = cluster.now();
        self.processes.retain(|at, _| cluster.hosts[*at].controller().is_some());
        for at in cluster.all() {
            let Some(records) =
                cluster.hosts[at].controller().map(|_| &cluster.hosts[at].journal.records)
            else {
                continue;
            };
            let process = self.processes.entry(at).or_insert_with(|| Process {
                sender: Sender::new(now),
                started: now,
                followed: 0,
                shared: Ledger::default(),
            });
            if !cluster.responds(at) {
                process.started = now;
                continue;
            }
            let new = &records[std::mem::replace(&mut process.followed, records.len())..];
            if new.iter().any(|it| it.event.kind() != events::Kind::Alert) {
                process.sender.on_event(now);
            }
            if process.sender.next_deadline() <= now {
                self.run_sender(cluster, at);
            }
        }
    }

    fn run_sender(&mut self, cluster: &mut Cluster, at: usize) -> Option<()> {
        let (view, problems) = read(cluster, at)?;
        let (host, now, ring) = (&cluster.hosts[at], cluster.now(), ring_of(cluster, at));
        let (node, wall) = (host.name.clone(), wall_time(host.clock, now));
        let reading = Reading { node: &node, view: &view, problems: &problems, now, at: wall };
        let sender = &mut self.processes.get_mut(&at)?.sender;
        let selection = sender.select(&ALERT, &reading, || timeline(cluster, at))?;
        let copies = ring.iter().filter_map(|it| self.processes.get(it));
        let shared = copies.map(|it| it.shared.clone()).fold(Ledger::default(), Ledger::merge);
        let mut ledger = shared.restore(self.saved.remove(&at).unwrap_or_default(), ALERT.receiver);
        let sender = &mut self.processes.get_mut(&at)?.sender;
        let decision = sender.decide(&ALERT, &reading, &selection, &mut ledger);
        if let Decision::Send(claim) = &decision {
            self.deliver(cluster, at, ledger.confirm(claim));
            ledger.complete(claim, wall.0);
        }
        if !matches!(decision, Decision::Nothing) {
            let holders = self.processes.iter_mut().filter(|it| ring.contains(it.0));
            holders.for_each(|(_, it)| it.shared = ledger.clone());
        }
        self.saved.insert(at, ledger);
        Some(())
    }

    fn deliver(&mut self, cluster: &mut Cluster, at: usize, changes: ProblemChanges) {
        let ProblemChanges { begun, over, incidents, .. } = changes;
        let (new, ended) = (begun.iter().map(|it| &it.id), over.iter().map(|it| &it.0));
        let (new, ended) = (Vec::from_iter(new), Vec::from_iter(ended));
        let count = incidents.len();
        cluster
            .log(format_args!("n{} alerts: {new:?}; over: {ended:?}; {count} incidents", at + 1));
        self.open.retain(|id| !ended.contains(&id));
        self.open.extend(new.into_iter().cloned());
        let down = incidents.iter().flat_map(|it| &it.services).filter(|it| it.down_s.is_none());
        let named = down.map(|it| &it.resource).chain(begun.iter().flat_map(|it| &it.unavailable));
        self.named.extend(named.map(|id| (id.clone(), cluster.now())));
        let incidents = incidents.iter().filter_map(|it| it.id.parse().ok()).collect();
        let data =
            EventData::Alert { alert: ALERT.name.into(), delivered: true, says: None, incidents };
        cluster.with_host(at, |host, env| host.record(env, Some(Draft::new(data))));
    }
}
