//! Injects faults into the lab, and acts as its power switch and firmware. No method waits for a
//! daemon, so that fencing and observation go on while a command hangs.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use lab::{CommandOutput, Lab, name};
use rustix::process::Signal;

use super::facts::{Event, Facts, State};
use super::observe::{self, Logs, Process};
use super::plan::{Daemon, Nodes, Plan, Step};
use crate::gray::must;

/// Removes the rules from the lab's switch, whether or not there are any.
const NO_RULES: &str = "table bridge faults; delete table bridge faults;";

/// Removes the faults and the requests that a round or another scenario has left.
pub(super) fn clear(lab: &Lab) -> io::Result<()> {
    for folder in ["orders", "commands"].map(|it| lab.shared().join(it)) {
        if folder.exists() {
            fs_err::remove_dir_all(&folder)?;
        }
        fs_err::create_dir(folder)?;
    }
    fs_err::write(lab.shared().join("fence.log"), "")?;
    nft(NO_RULES)
}

/// This process is in the network namespace of the lab's switch.
fn nft(rules: &str) -> io::Result<()> {
    let output = Command::new("nft").arg(rules).output().map_err(|error| {
        io::Error::other(format!("cannot run nft: {error}; install the package nftables"))
    })?;
    let error = String::from_utf8_lossy(&output.stderr);
    output
        .status
        .success()
        .then_some(())
        .ok_or_else(|| io::Error::other(format!("nft failed: {error}")))
}

/// A command that runs on a host. Its result is in files, because a power cut in the lab collects
/// the exit status of every child.
pub(super) struct Job {
    pub host: usize,
    /// The host's first process, which differs after a boot.
    init: Option<u32>,
    output: PathBuf,
}

pub(super) struct Cluster<'a> {
    pub lab: &'a mut Lab,
    pub facts: Facts,
    boot_time: Duration,
    logs: Logs,
    /// When hosts boot or resume.
    returns: BTreeMap<usize, Instant>,
    /// Nodes that reboot as soon as Pacemaker has stopped.
    rebooting: Nodes,
    /// What the logs have reported since the last `observe`.
    events: Vec<Event>,
    job_count: usize,
}

impl<'a> Cluster<'a> {
    pub(super) fn new(lab: &'a mut Lab, plan: &Plan) -> Cluster<'a> {
        let (facts, boot_time) = (Facts::new(plan.layout), plan.boot_time);
        let (logs, returns, rebooting, events, job_count) = Default::default();
        Cluster { lab, facts, boot_time, logs, returns, rebooting, events, job_count }
    }

    pub(super) fn apply(&mut self, step: &Step) -> io::Result<()> {
        match *step {
            Step::Cut(ref cut) => {
                self.facts.cuts.push(cut.clone());
                self.set_network()
            }
            Step::Heal => {
                self.facts.cuts.clear();
                self.set_network()
            }
            Step::PowerCut(host) => self.power_off(host),
            Step::Boot(host) => self.boot_or_resume(host),
            Step::Reboot(host) if self.facts.is_running(host) => {
                self.rebooting.insert(host);
                self.signal(Signal::TERM, |it| it.host == host && it.is(Daemon::Pacemakerd))
            }
            Step::Pause(host, time) if self.facts.is_running(host) => {
                self.facts.hosts.insert(host, State::Paused);
                self.returns.insert(host, Instant::now() + time);
                self.signal(Signal::STOP, |it| it.host == host)
            }
            Step::Hang(host) if self.facts.is_running(host) => {
                self.facts.hosts.insert(host, State::Hung);
                let is_pacemaker = |it: &Process| Daemon::OF_PACEMAKER.iter().any(|d| it.is(*d));
                self.signal(Signal::STOP, |it| it.host == host && is_pacemaker(it))
            }
            Step::Kill(host, daemon) => {
                self.signal(Signal::KILL, |it| it.host == host && it.is(daemon))
            }
            Step::KillService(service) => self
                .signal(Signal::KILL, |it| it.instance().is_some_and(|it| it.service == service)),
            // The host is off or paused.
            Step::Reboot(_) | Step::Pause(..) | Step::Hang(_) => Ok(()),
            // The round does these.
            Step::Change(..) | Step::Wait(_) | Step::Settle => Ok(()),
        }
    }

    fn signal(&self, signal: Signal, is_chosen: impl FnMut(&Process) -> bool) -> io::Result<()> {
        observe::processes(self.lab)?
            .into_iter()
            .filter(is_chosen)
            .for_each(|it| it.signal(signal));
        Ok(())
    }

    /// The rules are in the switch, so that they also hold for a host that boots.
    fn set_network(&self) -> io::Result<()> {
        let hosts = || 1..=self.facts.layout.hosts();
        let mut rules = String::new();
        for (from, to) in hosts().flat_map(|from| hosts().map(move |to| (from, to))) {
            if let Some(last) = self.facts.loss(from, to).checked_sub(1) {
                rules += &format!(
                    "iifname p{from} oifname p{to} ether type ip numgen random mod 100 le {last} drop; "
                );
            }
        }
        nft(&format!(
            "{NO_RULES} table bridge faults {{ chain paths {{ \
             type filter hook forward priority 0; {rules}}}; }}"
        ))
    }

    fn boot_or_resume(&mut self, host: usize) -> io::Result<()> {
        self.returns.remove(&host);
        if self.facts.hosts.insert(host, State::Running).is_some() {
            return self.signal(Signal::CONT, |it| it.host == host);
        }
        self.lab.power_on(host)?;
        // Otherwise a series of datagrams crosses the switch as one large packet.
        let line = "ip link set eth0 gso_max_segs 1 && umask 077 && seq 100 >/etc/corosync/authkey";
        must(self.lab, host, line)?;
        let is_witness = self.facts.layout.witness() == Some(host);
        for daemon in Daemon::UNITS.into_iter().filter(|it| (*it == Daemon::Witness) == is_witness)
        {
            let order = match daemon {
                Daemon::Engine | Daemon::Witness => "",
                _ => "until corosync-cfgtool -s >/dev/null 2>&1; do sleep 0.2; done;",
            };
            let line = format!("{order} exec /run/lab/unit {}", daemon.command());
            self.lab.start(host, &["sh", "-c", &line], &format!("/{}", observe::log_of(daemon)))?;
        }
        Ok(())
    }

    fn power_off(&mut self, host: usize) -> io::Result<()> {
        self.lab.power_off(host)?;
        self.facts.hosts.remove(&host);
        self.returns.remove(&host);
        self.rebooting.remove(&host);
        // Its last lines must not count for its next boot.
        self.events.extend(self.logs.read(self.lab, &mut self.facts));
        Ok(())
    }

    /// A host without power stays off.
    fn reset(&mut self, host: usize) -> io::Result<()> {
        if self.facts.hosts.contains_key(&host) {
            self.power_off(host)?;
            self.returns.insert(host, Instant::now() + self.boot_time);
        }
        Ok(())
    }

    /// Whether a host is about to boot or resume.
    pub(super) fn expects_host(&self) -> bool {
        !self.returns.is_empty()
    }

    /// Lets the hosts return whose time has come, and updates the facts.
    pub(super) fn observe(&mut self) -> io::Result<Vec<Event>> {
        lab::sandbox::reap(false);
        for (host, time) in self.returns.clone() {
            if time <= Instant::now() {
                self.boot_or_resume(host)?;
            }
        }
        // The logs come second, so that they have the cause of each stop that is seen here.
        let processes = observe::processes(self.lab)?;
        for event in self.logs.read(self.lab, &mut self.facts) {
            if let Event::Exited { host, daemon: Daemon::Pacemakerd, .. } = event
                && self.rebooting.contains(&host)
            {
                self.reset(host)?;
            }
            self.events.push(event);
        }
        let running = processes.iter().filter(|it| self.facts.hosts.contains_key(&it.host));
        self.facts.instances = running.filter_map(Process::instance).collect();
        Ok(std::mem::take(&mut self.events))
    }

    fn order(&self, target: usize) -> PathBuf {
        self.lab.shared().join("orders").join(name(target))
    }

    /// The node whose fence agent waits for the reset of `target`.
    pub(super) fn fencer_of(&self, target: usize) -> io::Result<Option<usize>> {
        if !self.order(target).exists() {
            return Ok(None);
        }
        let log = fs_err::read_to_string(self.lab.shared().join("fence.log"))?;
        let line = log.lines().rfind(|it| it.contains(&format!(" {} by", name(target))));
        let is_author = |n: &usize| line.is_some_and(|line| line.starts_with(&name(*n)));
        Ok(self.facts.layout.nodes().into_iter().find(is_author))
    }

    pub(super) fn fence(&mut self, target: usize) -> io::Result<()> {
        self.reset(target)?;
        fs_err::remove_file(self.order(target))
    }

    pub(super) fn spawn(&mut self, host: usize, line: &str) -> io::Result<Job> {
        self.job_count += 1;
        let file = format!("commands/{}", self.job_count);
        let script = format!("timeout 60 sh -c \"$0\"; echo $? >/run/lab/{file}.status");
        self.lab.start(host, &["sh", "-c", &script, line], &format!("/run/lab/{file}"))?;
        Ok(Job { host, init: self.lab.host(host).pid(), output: self.lab.shared().join(file) })
    }

    /// `None` while the command runs.
    pub(super) fn result(&self, job: &Job) -> Option<CommandOutput> {
        let read = |path| std::fs::read_to_string(path).unwrap_or_default();
        let status = read(job.output.with_extension("status")).trim().parse().ok();
        let status = status.or((self.lab.host(job.host).pid() != job.init).then_some(255))?;
        Some(CommandOutput { status, text: read(job.output.clone()) })
    }
}
