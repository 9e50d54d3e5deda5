//! Mirrors `plans::jobs::Watch`: what a process on a node sees of the cluster, and its writes.

use ::admin::idle::{DcState, Idle};
use base::Time;
use cib::{CibVersion, merge};
use pacemaker::controld::fsm::State;
use plans::jobs::Step;
use plans::jobs::ages::Ages;
use plans::{ClusterSnapshot, Effect};
use xml::Element;

use super::cluster::{Cluster, Event};
use super::facts::ring_of;
use super::mix::seconds;
use super::report::voters;
use crate::stack::admin;

/// A write that the CIB manager has not answered yet.
struct Write {
    client: u64,
    sent: Time,
    requests: Vec<Effect>,
}

/// Drop it when its process ends.
pub(super) struct Watch {
    pub at: usize,
    idle: Idle,
    pub ages: Ages,
    snapshot: Option<(Time, ClusterSnapshot)>,
    write: Option<Write>,
}

fn ask_dc(cluster: &Cluster, at: usize) -> DcState {
    let blocked = &cluster.world.network.blocked;
    let answers = |it: &usize| {
        cluster.hosts[*it].is_dc()
            && cluster.responds(*it)
            && !blocked[at][*it]
            && !blocked[*it][at]
    };
    let dc = ring_of(cluster, at).into_iter().find(answers);
    match dc.and(cluster.hosts[at].controller()).and_then(|_| cluster.hosts[dc?].controller()) {
        Some(dc) if dc.may_replace_cib_of(&cluster.hosts[at].name, cluster.now()) => {
            DcState::Unknown
        }
        Some(dc) if dc.state() == State::Idle => DcState::Idle,
        Some(_) => DcState::Busy,
        None => DcState::Unknown,
    }
}

impl Watch {
    pub fn new(cluster: &Cluster, at: usize) -> Watch {
        let ages = cluster.machines[at].ages.clone();
        Watch { at, idle: Idle::default(), ages, snapshot: None, write: None }
    }

    /// `None` if Pacemaker does not respond on the node, and until [`reply`](Self::reply) has ended
    /// a write.
    pub fn update(&mut self, cluster: &mut Cluster) -> Option<&ClusterSnapshot> {
        let (at, now) = (self.at, cluster.now());
        if !cluster.responds(at) || self.write.is_some() {
            self.snapshot = None;
            return None;
        }
        let host = &cluster.hosts[at];
        let ms = host.clock.at(now).unix_seconds * 1000 + (now.as_millis() % 1000).cast_signed();
        let (wall, version) = (status::model::Time::from_ms(ms), CibVersion::of(host.document()?));
        let is_current = |it: &(Time, ClusterSnapshot)| {
            CibVersion::of(&it.1.cib) == version && now.since(it.0) < seconds(5)
        };
        if !self.snapshot.as_ref().is_some_and(is_current) {
            let (name, cib) = (host.name.clone(), host.document()?.clone());
            let snapshot =
                ClusterSnapshot::at(&name, wall, cib, voters(cluster, at), &Default::default());
            self.snapshot = Some((now, snapshot));
        }
        let (_, snapshot) = self.snapshot.as_mut()?;
        snapshot.now = wall;
        snapshot.observe(&mut self.idle, now, ask_dc(cluster, at));
        snapshot.observe_ages(&mut self.ages, now);
        Some(snapshot)
    }

    /// Sends a change of the CIB that `update` has returned.
    pub fn perform(&mut self, cluster: &mut Cluster, step: Step) {
        let (Step::Change(requests, cib), Some((_, snapshot))) = (step, &self.snapshot) else {
            return;
        };
        let Some(patch) = merge::patch(&snapshot.cib, &portable(cib)) else { return };
        cluster.events.push((self.at, Event::JobActs));
        let client = cluster.with_host(self.at, |host, env| admin::patch(host, env, patch));
        self.write = Some(Write { client, sent: cluster.now(), requests });
    }

    pub fn is_writing(&self) -> bool {
        self.write.is_some()
    }

    /// Once a write has ended, returns whether it was acknowledged, and sends the step's requests.
    pub fn reply(&mut self, cluster: &mut Cluster) -> Option<bool> {
        let write = self.write.as_ref()?;
        let is_late = cluster.now().since(write.sent) > seconds(30);
        let answer = cluster.hosts[self.at].patch_replies.remove(&write.client);
        let is_written = answer.or(is_late.then_some(false))?;
        let Write { client, requests, .. } = self.write.take()?;
        if is_written {
            self.idle = Idle::default();
            cluster.events.push((self.at, Event::JobActs));
        }
        if cluster.responds(self.at) {
            cluster.with_host(self.at, |host, env| {
                host.client_gone(env, client);
                for request in requests.iter().filter(|_| is_written) {
                    let Effect::Cleanup { resource: Some(id), node: Some(node) } = request else {
                        panic!("{request:?} is not simulated");
                    };
                    admin::clean_up(host, env, id, node);
                }
            });
        }
        Some(is_written)
    }
}

/// The path of this program must not change the run.
fn portable(mut cib: Element) -> Element {
    let alerts = cib.at_mut(&["configuration", "alerts"]).into_iter();
    alerts.flat_map(Element::children_mut).for_each(|it| it.set("path", "/jobs"));
    cib
}
