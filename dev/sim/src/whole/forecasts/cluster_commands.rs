//! Mirrors the commands of `quorate cluster` on a site.

use std::collections::BTreeSet;

use ::admin::review::Force;
use base::NodeId;
use corosync_client::votequorum::FLAG_WAIT_FOR_ALL;
use member::sbd::{check_votes, options};
use member::start::Ring;
use pacemaker_client::cib::Op;
use plans::jobs::takeover;
use plans::jobs::turns::{self, DecidingHost};
use plans::prediction::whole_cluster;
use plans::refusal;
use status::View;
use witness::conf::is_configured;
use xml::Element;

use super::commands::TARGET;
use super::run::{Checked, Run};
use super::site::{ADDED_DEVICE, ROUND, Site};
use crate::stack::admin;
use crate::stack::document::{Device, Fencing};
use crate::stack::engine::id_of;
use crate::stack::host::ADMIN;
use crate::whole::driver::Driver;
use crate::whole::faults::Fault;
use crate::whole::mix::seconds;
use crate::whole::node_jobs::Command;
use crate::whole::report;
use crate::whole::watch::Watch;
use crate::whole::witness::State;

impl Run {
    /// A removal and a join move services, and the other jobs move none.
    pub fn on_all_nodes(&mut self, command: Command) -> Checked {
        let last = self.site.cluster.mix.nodes - 1;
        let spare = self.site.cluster.hosts.len() - 1;
        let spare_name = self.site.cluster.hosts[spare].name.clone();
        self.log_in(0);
        let running = self.running();
        let snapshot = self.site.snapshot().unwrap();
        let restarts = matches!(command, Command::Sbd | Command::SbdTimeout)
            || command == Command::Token && snapshot.model.status.fencing.watchdog;
        let (node, leaves) = (format!("n{}", last + 1), command == Command::Leave);
        if leaves && turns::removal_obstacle(snapshot, &node).is_some() {
            return self.refuse();
        }
        let drained = leaves.then(|| turns::drain_for_job(snapshot, &node, "j").ok().flatten());
        let joined = (command == Command::Join).then(|| {
            whole_cluster::new_node(snapshot, id_of(spare).0, &spare_name, &Default::default())
        });
        if joined.iter().any(|it| refusal::require_none(&it.harms, Force::No).is_err()) {
            return self.refuse();
        }
        let plan =
            joined.map(Into::into).or_else(|| drained.flatten().map(|cib| self.predict(&cib)));
        self.begin();
        self.site.node_jobs.start(&self.site.cluster, 0, command);
        self.site.run_for(ROUND);
        let mut has_lost_quorum = false;
        let has_ended = self.site.wait_for(|site| {
            let mut staying = site.cluster.all().filter(|at| restarts || *at == 0);
            has_lost_quorum |= !staying.any(|at| site.cluster.is_quorate(at));
            // The cluster ends the turn of a node that has restarted.
            let here =
                DecidingHost { node: TARGET.into(), boot: "0".into(), is_command_gone: false };
            match site.snapshot().map(|snapshot| takeover::due(snapshot, &here)) {
                Some(Some(step)) if restarts => site.watch.perform(&mut site.cluster, step),
                None if restarts && !site.watch.is_writing() => {
                    site.watch = Watch::new(&site.cluster, 0)
                }
                _ => {}
            }
            site.node_jobs.finish(&mut site.cluster).is_empty()
        });
        if has_lost_quorum || !has_ended {
            return Err(format!("the job has cost quorum ({has_lost_quorum}), or does not end"));
        }
        self.finish(|_| false)?;
        // A job that fails has undone its steps.
        let has_succeeded = self.site.node_jobs.has_last_succeeded();
        self.has_refused |= !has_succeeded;
        let plan = plan.filter(|_| has_succeeded || leaves);
        match restarts {
            true => self.check_services_run(&running),
            false => self.compare(&plan.unwrap_or_default()),
        }
    }

    /// Each restart for sbd has a plan of its own.
    fn check_services_run(&mut self, before: &BTreeSet<String>) -> Checked {
        let (now, site) = (self.running(), &self.site);
        let lost = Vec::from_iter(before.difference(&now));
        let is_harmless = lost.is_empty() && site.fenced.is_empty();
        is_harmless.then_some(()).ok_or(format!("{lost:?} stopped, {:?} fenced", site.fenced))
    }

    fn running(&self) -> BTreeSet<String> {
        let cluster = &self.site.cluster;
        let hosts = cluster.all().filter(|at| cluster.machines[*at].is_on());
        hosts.flat_map(|at| cluster.hosts[at].running.resources().clone()).collect()
    }

    fn has_witness(&self) -> bool {
        self.site.cluster.world.nodes[0].files.as_ref().is_some_and(|it| is_configured(&it.conf))
    }

    pub fn set_witness(&mut self, is_wanted: bool) -> Checked {
        match self.has_witness() == is_wanted {
            true => self.refuse(),
            false => self.on_all_nodes(Command::Witness),
        }
    }

    /// Mirrors `setup::fence::Tested::add`.
    pub fn add_device(&mut self, force: Force) -> Checked {
        let devices = Fencing { devices: vec![Device::new(ADDED_DEVICE)], ..Fencing::default() };
        let devices = devices.resources(self.site.cluster.mix.nodes);
        let snapshot = self.site.snapshot().unwrap();
        let mut cib = snapshot.cib.clone();
        let resources = cib.child_or_new("configuration").child_or_new("resources");
        devices.into_iter().for_each(|it| resources.push(it));
        options::set_option(&mut cib, ["stonith-enabled"; 2], Some("true"));
        let predicted = whole_cluster::addition(snapshot, &cib, &Default::default());
        if refusal::require_none(&predicted.harms, force).is_err() {
            return self.refuse();
        }
        self.begin();
        self.write(cib);
        self.site.run_for(seconds(2));
        self.finish(|_| false)?;
        self.compare(&predicted.into())
    }

    /// Where sbd runs already, this changes its timeout.
    pub fn add_watchdog(&mut self) -> Checked {
        let (mix, votes) = (self.site.cluster.mix, self.site.facts().voters.unwrap().votes);
        match check_votes(mix.nodes, votes, false) {
            Err(_) => self.refuse(),
            Ok(()) if mix.has_sbd() => self.on_all_nodes(Command::SbdTimeout),
            Ok(()) => self.on_all_nodes(Command::Sbd),
        }
    }

    /// The witness and half of the nodes fail first.
    pub fn force_quorum(&mut self) -> Checked {
        let nodes = self.site.cluster.mix.nodes;
        let members = BTreeSet::from_iter(0..nodes / 2);
        self.site.inject(Fault::Witness(State::Off));
        self.site.run_for(seconds(30));
        (nodes / 2..nodes).for_each(|at| self.site.inject(Fault::PowerCut(at)));
        // A watchdog may reset the others.
        self.site.run_for(seconds(120));
        self.site.watch = Watch::new(&self.site.cluster, 0);
        if !self.has_witness() || self.site.cluster.is_quorate(0) {
            return self.refuse();
        }
        // With sbd, Pacemaker may wait for quorum. The command then calls the reaction unknown.
        let snapshot = self.site.snapshot().filter(|it| it.model.status.dc.is_some());
        let predicted = snapshot.map(|it| whole_cluster::forced_quorum(it, &Default::default()));
        self.begin();
        let (now, cluster) = (self.site.cluster.now(), &mut self.site.cluster);
        for at in members.iter().copied() {
            let voter = cluster.machines[at].voter.as_mut().unwrap();
            voter.force(now, &members, &mut cluster.witness.paths[at]);
        }
        self.site.run_for(seconds(5));
        self.finish(|_| false)?;
        self.compare(&predicted.ok_or("the partition has no DC")?.into())
    }

    /// Mirrors `setup::stop`, up to the stop of the engines.
    pub fn stop_cluster(&mut self) -> Checked {
        let snapshot = self.site.snapshot().unwrap();
        let predicted = whole_cluster::stop(snapshot, &Default::default()).unwrap();
        let cib = whole_cluster::with_all_in_standby(&snapshot.cib).unwrap();
        if refusal::require_none(&predicted.harms, Force::No).is_err() {
            return self.refuse();
        }
        self.begin();
        let (at, status) = (self.site.watch.at, cib.child("status").unwrap().clone());
        self.site.cluster.with_host(at, |host, env| {
            admin::configure(host, env, ADMIN, Op::Modify, "status", status)
        });
        self.site.run_for(ROUND);
        self.site.cluster.all().for_each(|at| self.site.inject(Fault::PacemakerStopped(at)));
        let has_stopped =
            self.site.wait_for(|it| it.cluster.machines.iter().all(|it| it.pacemakerd.is_none()));
        has_stopped.then_some(()).ok_or("Pacemaker does not stop")?;
        self.compare(&predicted.into())
    }

    /// Mirrors `setup::start` without ssh. The administrator needs a minute to reach the next node.
    pub fn start_cluster(&mut self) -> Checked {
        if self.has_refused {
            return Ok(());
        }
        let site = &mut self.site;
        let all =
            Vec::from_iter(site.cluster.all().filter(|at| site.cluster.machines[*at].is_on()));
        all.iter().for_each(|at| site.inject(Fault::EngineStopped(*at)));
        site.run_for(seconds(10));
        site.forget();
        for (count, at) in all.iter().enumerate() {
            site.repair(&Fault::EngineStopped(*at));
            let end = site.cluster.now() + seconds(60);
            while site.cluster.now() < end {
                site.run_for(ROUND);
                for at in &all[..=count] {
                    if ring_at_start(site, *at).is_some_and(|it| it.awaited().is_empty()) {
                        site.repair(&Fault::PacemakerStopped(*at));
                    }
                }
            }
        }
        if !site.fenced.is_empty() {
            return Err(format!("the start has fenced {:?}", site.fenced));
        }
        let is_complete = all.len() == site.cluster.machines.len();
        let waits = all.iter().any(|at| site.cluster.machines[*at].pacemakerd.is_none());
        (!is_complete || !waits).then_some(()).ok_or("Pacemaker does not start on all nodes".into())
    }
}

/// Mirrors `setup::start::local::ring`.
fn ring_at_start(site: &mut Site, at: usize) -> Option<Ring> {
    let cluster = &mut site.cluster;
    let own = cluster.votes(at, NodeId(0))?;
    let missing = report::voters(cluster, at)?.absent().to_vec();
    let is_member = |at: &usize| !missing.contains(&cluster.hosts[*at].name);
    let stored = View::new(Element::clone(&cluster.hosts[at].disk), 0, None);
    Some(Ring {
        has_controller: cluster
            .all()
            .filter(is_member)
            .any(|at| cluster.machines[at].pacemakerd.is_some()),
        needs_all: own.flags & FLAG_WAIT_FOR_ALL != 0 && !cluster.is_quorate(at),
        fences_unseen: stored.sched.options.startup_fencing,
        missing,
    })
}
