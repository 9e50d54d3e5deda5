//! A command that submits or cancels a job. It mirrors `member::watch`.

use corosync::engine::ConnId;
use member::job::{HostStep, JobId, Record, Step};
use member::message::{Force, JobMessage, Message, SealedKey};
use member::nodes::Node;

use super::Shared;
use super::command::{Command, Situation};
use super::member::Member;
use super::member::process::{self, Process};
use crate::stack::engine::id_of;
use crate::whole::cluster::{Cluster, Event};
use crate::whole::coverage::Rare;
use crate::whole::facts::ring_of;
use crate::whole::machine::Units;

pub(super) struct Terminal {
    pub at: usize,
    pub command: Command,
    id: JobId,
    /// The serial number of the job that it has submitted.
    serial: Option<u64>,
    conn: Option<ConnId>,
}

impl Terminal {
    pub fn new(at: usize, number: u32, command: Command) -> Terminal {
        Terminal { at, command, id: JobId(number), serial: None, conn: None }
    }

    pub fn disconnect(&mut self, cluster: &mut Cluster) {
        if let Some(conn) = self.conn.take() {
            cluster.world.with_services(self.at, |it| it.disconnect(conn));
        }
    }

    fn send(&mut self, cluster: &mut Cluster, own: &Member, message: &Message) {
        self.conn = process::join(cluster, self.at).map(|it| it.0);
        self.conn.into_iter().for_each(|conn| process::send(cluster, own, conn, message));
    }

    /// Returns whether it still runs.
    pub fn advance(
        &mut self,
        cluster: &mut Cluster,
        members: &mut [Member],
        shared: &Shared,
    ) -> bool {
        let own = &members[self.at];
        if cluster.machines[self.at].condition.is_paused {
            return true;
        } else if !own.process.as_ref().is_some_and(|it| it.has_joined) {
            return false;
        } else if self.serial.is_some_and(|it| it > own.state.rank().serial) {
            return true;
        }
        self.disconnect(cluster);
        match own.state.current() {
            Some(job) if self.command == Command::Cancel && self.serial.is_none() => {
                self.serial = Some(job.serial);
                self.send(cluster, own, &Message::Job(JobMessage::Cancel(job.id, Force::No)));
            }
            _ if self.command == Command::Cancel => return false,
            _ if own.state.ended.iter().any(|it| it.id == self.id) => return false,
            Some(job) if job.id != self.id => {
                cluster.found.reach(Rare::NodeJobsRace, self.serial.is_some());
            }
            Some(_) if matches!(own.step(), Some(Step::Host(HostStep::AwaitOnline(_)))) => {
                start_new_node(cluster, members, self.at);
                return false;
            }
            Some(_) => {}
            None => return self.submit(cluster, members, shared).is_some(),
        }
        true
    }

    fn submit(&mut self, cluster: &mut Cluster, members: &[Member], shared: &Shared) -> Option<()> {
        let (at, own, ring) = (self.at, &members[self.at], &ring_of(cluster, self.at));
        let replies = |it: &usize| {
            let is_reached = cluster.machines[*it].is_awake()
                && !cluster.world.network.blocked[*it][at]
                && !cluster.world.network.blocked[at][*it];
            members[*it].process.as_ref().filter(|it| it.has_joined && is_reached)
        };
        let services: Vec<&Process> = ring.iter().map(replies).collect::<Option<_>>()?;
        let order = ring.iter().filter(|it| **it != at).chain([&at]);
        let report = |it: &usize| (format!("n{}", it + 1), members[*it].report(cluster, shared));
        let reports = order.map(report).collect();
        let (conf, cib) = (&own.files(cluster).conf, cluster.hosts[at].document());
        let situation = Situation { cluster, conf, cib, ring, reports };
        let job = self.command.plan(&situation, self.id.0 as u8)?;
        job.nodes.iter().all(|it| ring.contains(&(it.id.0 as usize - 1))).then_some(())?;
        // A new certificate makes it a new cluster for the witness.
        if self.command == Command::Witness && cluster.machines.iter().all(|it| it.voter.is_none())
        {
            cluster.witness.forget(cluster.now());
        }
        let seal = |it: &Process| SealedKey {
            from: Vec::new(),
            to: it.share(),
            key: job.secret.0.clone(),
        };
        let sealed = services.into_iter().map(seal).collect();
        let origin = Node { id: id_of(at), name: cluster.hosts[at].name.clone() };
        let (serial, since) = (own.state.rank().serial + 1, status::model::Time::from_s(0));
        let record = Record::new(self.id, serial, "root".into(), origin, since, job);
        self.serial = Some(serial);
        self.send(cluster, own, &Message::Submit(Box::new(record), sealed));
        Some(())
    }
}

/// `quorate cluster join` on the last host gets the files of the node `from`.
fn start_new_node(cluster: &mut Cluster, members: &mut [Member], from: usize) {
    let at = members.len() - 1;
    if cluster.machines[at].is_awake() {
        cluster.world.nodes[at].files = Some(members[from].files(cluster).clone());
        members[at].credentials = members[from].credentials.clone();
        members[at].sbd = members[from].sbd.clone();
        members[at].follow_files(cluster);
        cluster.setups[at].units = Units::Enabled;
        cluster.events.push((at, Event::JobActs));
    }
}
