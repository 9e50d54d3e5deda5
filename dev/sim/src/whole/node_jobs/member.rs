//! The disk and the units of a node, as far as jobs change them.

pub(super) mod process;
mod steps;

use std::sync::Arc;

use base::{NodeId, Time};
use corosync_conf::timeouts::reset_wait_s;
use member::job::{JobId, Record, Secret, SecretKind, Step};
use member::sbd::{self, Header, Report, Settings, Watchdog};
use member::service::State;
use pacemaker_client::sbd::DiskTimeouts;
use witness::voter::DesiredState;

use self::process::Process;
use super::Shared;
use super::command::{KEY_SIZE, with_link};
use super::layout::Layout;
use crate::files::Files;
use crate::whole::cluster::{Cluster, Event};
use crate::whole::coverage::Rare;
use crate::whole::facts::{has_joined, ring_of};
use crate::whole::machine::Units;
use crate::whole::mix::Fencing;
use crate::whole::voter::Voter;

/// Mirrors `setup::sbd::restart`.
#[derive(PartialEq)]
pub(super) enum Restart {
    Stopping(Option<Settings>),
    Starting,
    Ended,
}

/// The engine's files are those of the node in the `World`.
pub(super) struct Member {
    pub at: usize,
    /// What the service has stored.
    pub state: State,
    pub credentials: Secret,
    pub sbd: Option<Settings>,
    pub layout: Option<Layout>,
    pub process: Option<Process>,
    /// The last restart since the boot.
    pub restart: Option<(JobId, Restart)>,
}

pub(super) fn first_header(cluster: &Cluster) -> Option<DiskTimeouts> {
    let watchdog_s = cluster.timeouts.watchdog_s;
    let header =
        DiskTimeouts { watchdog_s, allocate_s: 2, loop_s: 1, msgwait_s: reset_wait_s(watchdog_s) };
    (cluster.mix.fencing == Fencing::SbdDisk).then_some(header)
}

impl Member {
    pub fn new(cluster: &mut Cluster, at: usize) -> Member {
        let mix = cluster.mix;
        let conf = (1..mix.links).fold(mix.conf().text(), |conf, link| with_link(&conf, link, 0));
        cluster.world.nodes[at].files =
            Some(Files { conf, key: vec![0; KEY_SIZE], accepted: Vec::new() });
        let sbd = cluster.setups[at].watchdog_s.map(|timeout_s| Settings {
            disks: Vec::from_iter(first_header(cluster).map(|_| "/dev/shared".into())),
            timeout_s,
            is_derived: true,
            ..Settings::default()
        });
        let credentials = Secret(Vec::from_iter(mix.has_witness().then_some(0)));
        Member { credentials, sbd, ..Member::blank(at) }
    }

    fn blank(at: usize) -> Member {
        let (state, credentials) = Default::default();
        Member { at, state, credentials, sbd: None, layout: None, process: None, restart: None }
    }

    pub fn files<'a>(&self, cluster: &'a Cluster) -> &'a Files {
        cluster.world.nodes[self.at].files.as_ref().expect("the host is a node")
    }

    pub fn secret(&self, cluster: &Cluster, kind: SecretKind) -> Secret {
        match kind {
            SecretKind::ClusterKey => Secret(self.files(cluster).key.clone()),
            SecretKind::WitnessCredentials => self.credentials.clone(),
        }
    }

    pub fn next_event(&self, cluster: &Cluster) -> Option<Time> {
        let machine = &cluster.machines[self.at];
        let inbox = machine.member.as_ref().filter(|_| machine.is_awake())?;
        self.process.as_ref()?.next_event(!inbox.events.is_empty())
    }

    pub fn run(&mut self, cluster: &mut Cluster, shared: &mut Shared) {
        self.process.take_if(|_| cluster.machines[self.at].member.is_none());
        if self.next_event(cluster).is_some_and(|it| it <= cluster.now())
            && let Some(mut process) = self.process.take()
        {
            process.step(cluster, self, shared);
            self.process = Some(process).filter(|_| cluster.machines[self.at].member.is_some());
        }
    }

    pub fn on_reset(&mut self, cluster: &mut Cluster) {
        cluster.found.reach(Rare::ResetInNodeJob, self.state.current().is_some());
        (self.process, self.restart) = (None, None);
        let units = &mut cluster.setups[self.at].units;
        *units = match *units {
            Units::Enabled | Units::Stopping => Units::Enabled,
            Units::Disabled => Units::Disabled,
        };
        self.follow_files(cluster);
    }

    /// `is_stopped` says that an administrator has stopped Pacemaker.
    pub fn run_units(&mut self, cluster: &mut Cluster, is_stopped: bool) {
        let at = self.at;
        if cluster.setups[at].has_mixed_votes != self.state.changing_witness().is_some() {
            self.follow_files(cluster);
        }
        if cluster.machines[at].is_awake() {
            self.continue_restart(cluster);
            self.run_service(cluster);
        }
        cluster.machines[at].condition.is_stopped =
            is_stopped || cluster.setups[at].units != Units::Enabled;
    }

    /// The witness's client is a thread of the service, so one fault stops both.
    fn run_service(&mut self, cluster: &mut Cluster) {
        let at = self.at;
        if cluster.machines[at].condition.lacks_voter {
            if let Some(inbox) = cluster.machines[at].member.take() {
                cluster.world.with_services(at, |it| it.disconnect(inbox.conn));
            }
        } else if cluster.engine(at).is_some_and(|it| it.is_ipc_allowed()) {
            if cluster.machines[at].member.is_none() {
                cluster
                    .found
                    .reach(Rare::StartWithTwoKeys, !self.files(cluster).accepted.is_empty());
                self.process = Process::start(cluster, self);
                self.follow_files(cluster);
            }
            cluster.setups[at].are_files_final = self.state.are_files_final();
        }
    }

    pub fn follow_files(&self, cluster: &mut Cluster) {
        let files = cluster.world.nodes[self.at].files.as_ref();
        let watchdog_s = self.sbd.as_ref().map(Settings::reset_s);
        let changing = self.state.changing_witness();
        let desired = match files.filter(|_| !self.credentials.0.is_empty()) {
            Some(files) => {
                let (conf, credentials) =
                    (changing.unwrap_or(&files.conf), self.credentials.0.clone());
                DesiredState::read(conf, credentials, watchdog_s.unwrap_or(0))
                    .expect("the device is valid")
            }
            None => DesiredState::without_credentials(changing.is_some()),
        };
        let setup = &mut cluster.setups[self.at];
        (setup.device, setup.are_files_final) =
            (desired.wanted().map(|it| it.device.clone()), self.state.are_files_final());
        if let Some(voter) = &mut cluster.machines[self.at].voter {
            voter.follow_files(&desired, setup.are_files_final);
        }
        setup.desired = desired;
        (setup.watchdog_s, setup.has_mixed_votes) = (watchdog_s, changing.is_some());
        cluster.hosts[self.at].sbd = Some(setup.sbd());
    }

    /// Returns whether Pacemaker has stopped.
    pub fn stop_pacemaker(&self, cluster: &mut Cluster) -> bool {
        if cluster.setups[self.at].units == Units::Enabled {
            cluster.setups[self.at].units = Units::Stopping;
            cluster.machines[self.at].condition.is_stopped = true;
            cluster.events.push((self.at, Event::JobActs));
        }
        cluster.machines[self.at].pacemakerd.is_none()
    }

    fn stop_engine(&self, cluster: &mut Cluster) {
        cluster.events.push((self.at, Event::JobActs));
        cluster.world.leave(self.at);
        cluster.end_engine(self.at);
        let (now, machine) = (cluster.now(), &mut cluster.machines[self.at]);
        (machine.sbd, machine.engine_at) = (None, now);
    }

    fn continue_restart(&mut self, cluster: &mut Cluster) {
        let Some((job, stage)) = self.restart.take() else { return };
        let has_others = ring_of(cluster, self.at).len() > 1;
        let next = match stage {
            Restart::Stopping(wanted) if self.stop_pacemaker(cluster) => {
                self.stop_engine(cluster);
                cluster.found.reach(Rare::SbdRestarted, true);
                (self.sbd, cluster.setups[self.at].units) = (wanted, Units::Enabled);
                self.follow_files(cluster);
                Restart::Starting
            }
            Restart::Starting if has_others && has_joined(cluster, self.at) => Restart::Ended,
            stage => stage,
        };
        self.restart = Some((job, next));
    }

    pub fn erase(&mut self, cluster: &mut Cluster) {
        cluster.log(format_args!("n{} erases its files", self.at + 1));
        self.stop_engine(cluster);
        *self = Member::blank(self.at);
        cluster.world.nodes[self.at].files = None;
        cluster.setups[self.at].units = Units::Disabled;
        let host = &mut cluster.hosts[self.at];
        host.disk = Arc::new(cib::document::empty(0));
        (host.last_quorum, host.synced_last_quorum) = (None, None);
        self.follow_files(cluster);
    }

    pub fn step(&self) -> Option<&Step> {
        self.state.current().and_then(Record::step)
    }

    pub fn has_vote(&self, cluster: &Cluster) -> bool {
        cluster.machines[self.at].voter.as_ref().is_some_and(Voter::has_vote)
    }

    pub fn report(&self, cluster: &mut Cluster, shared: &Shared) -> Report {
        let nodes = Vec::from_iter((1..=cluster.mix.nodes).map(|id| format!("n{id}")));
        let header = shared.header.map(|timeouts| Header { uuid: "1".into(), timeouts, nodes });
        let votes = cluster.votes(self.at, NodeId(0));
        let voter = cluster.machines[self.at].voter.as_ref();
        Report {
            state: if self.sbd.is_some() { sbd::State::Running } else { sbd::State::Stopped },
            settings: self.sbd.clone().unwrap_or_default(),
            has_agent: true,
            watchdog: Ok(Watchdog::default()),
            disks: header.into_iter().map(|it| Ok(Some(it))).collect(),
            is_restarting: self.restart.as_ref().is_some_and(|it| it.1 != Restart::Ended),
            failure: None,
            has_all_votes: votes.is_some_and(|it| it.total_votes >= it.expected_votes)
                && voter.map_or(cluster.setups[self.at].device.is_none(), |it| !it.lacks_vote()),
            has_wrong_name: false,
            stays_armed: false,
            reload: None,
        }
    }
}
