//! Carries the trials of a plan out on one stack, and records their harm.

use std::io::{self, Read, Seek};
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use lab::{CommandOutput, DEADLINE};
use rustix::process::Signal;

use super::super::observe::PACEMAKER_LOG;
use super::super::plan::{Layout, Nodes};
use super::super::setup::all_are_online;
use super::cib::{self, ADMINISTRATOR};
use super::outcome::{Harm, Outcome};
use super::plan::{Phase, Plan, Routine, Service, Setting};
use super::site::{self, Placement, Site, Stack};
use super::steps::{self, Step};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
const OBSERVATION_INTERVAL: Duration = Duration::from_millis(300);
/// Half of the token timeout.
const PAUSE: Duration = Duration::from_secs(5);
const START_ATTEMPTS: u32 = 4;
/// Succeeds once the scheduler has nothing left to do.
const NO_ACTIONS: &str = "crm_resource --wait";
/// Pacemaker's DC can stay idle until its next recheck although the scheduler has actions left, for
/// example after it has fenced the node of an unmanaged resource. Ours must not.
const NO_ACTIONS_OR_IDLE: &str = "timeout 30 crm_resource --wait || \
    { [ $? = 124 ] && crmadmin -S \"$(crmadmin -D | awk '{print $NF}')\" | grep S_IDLE; }";

/// Prints the CIB, and fails unless the cluster is at rest. The CIB must stay the same during the
/// wait, and for at least a second, because a fail count arrives after its result.
fn rest_query(stack: Stack) -> String {
    let wait = if stack == Stack::Debian { NO_ACTIONS_OR_IDLE } else { NO_ACTIONS };
    format!(
        "cib=$(cibadmin -Q) || exit; sleep 1 & {{ {wait}; }} >/dev/null 2>&1 && wait && \
         [ \"$cib\" = \"$(cibadmin -Q)\" ] && printf %s \"$cib\""
    )
}

pub(super) struct Cluster<'a> {
    site: &'a mut dyn Site,
    stack: Stack,
    plan: &'a Plan,
    /// The nodes on which the cluster has been started, and neither stopped nor fenced since.
    members: Nodes,
    monitor_count: usize,
    /// Whether the cluster is as it was after its start, so that the next trial can use it.
    is_as_new: bool,
    is_node_1_dc: bool,
    has_failures: bool,
    seen: (Placement, Instant),
    begun: Instant,
    pub outcome: Outcome,
}

impl<'a> Cluster<'a> {
    pub(super) fn new(site: &'a mut dyn Site, stack: Stack, plan: &'a Plan) -> Cluster<'a> {
        Cluster {
            site,
            stack,
            plan,
            members: Nodes::new(),
            monitor_count: 0,
            is_as_new: false,
            is_node_1_dc: false,
            has_failures: false,
            seen: (Placement::new(), Instant::now()),
            begun: Instant::now(),
            outcome: Outcome::default(),
        }
    }

    /// Each trial begins with all services at home, so that no earlier harm excuses a later one.
    pub(super) fn try_out(&mut self, routine: Routine, phase: Phase) -> io::Result<()> {
        (self.outcome, self.has_failures, self.begun) = (Outcome::default(), false, Instant::now());
        // An election goes by processor time, so a node that joins sometimes becomes the DC.
        let mut attempts = 0..START_ATTEMPTS;
        while !(self.is_as_new && self.is_node_1_dc) {
            attempts.next().ok_or_else(|| io::Error::other("node 1 never stayed the DC"))?;
            self.start()?;
        }
        if self.plan.services.contains(&Service::Nginx) {
            // On both stacks, a unit that ends within this time has failed to start. Only Debian's
            // is still busy meanwhile, so a routine that began at once would be earlier on ours.
            self.watch(agents::unit::WATCH_TIME)?;
        }
        let steps = steps::of(self.plan, routine, phase, |node| self.site.name(node));
        for (number, step) in steps.iter().enumerate() {
            self.note(format!("{number}: {step:?}"));
            self.take(number, step)?;
            // Otherwise this phase would silently become a copy of the other.
            let is_gap = phase == Phase::InGap && *step == Step::Rest;
            if is_gap && !self.has_failures && self.outcome.harms.is_empty() {
                return Err(io::Error::other("no monitor has failed in the gap"));
            }
        }
        Ok(())
    }

    fn take(&mut self, number: usize, step: &Step) -> io::Result<()> {
        match step {
            Step::On(node, line) => self.must(*node, line),
            Step::Ask(line) if self.plan.has(Setting::Acls) => {
                self.must(self.any_member()?, &format!("runuser -u {ADMINISTRATOR} -- {line}"))
            }
            Step::Ask(line) => self.must(self.any_member()?, line),
            Step::Wait => self.watch(self.plan.gap),
            Step::Monitor => {
                self.monitor_count += 1;
                self.must(self.any_member()?, &cib::monitor(self.plan, self.monitor_count))
            }
            Step::Rest => self.rest(),
            Step::Check => {
                self.rest()?;
                let down = self.seen.0.iter().filter(|(_, nodes)| nodes.is_empty());
                let down = down.map(|(service, _)| Harm::Down { service: *service, step: number });
                self.outcome.harms.extend(down);
                Ok(())
            }
            Step::Pause(node) => {
                self.signal(*node, Signal::STOP)?;
                std::thread::sleep(PAUSE);
                self.signal(*node, Signal::CONT)
            }
            Step::StopCluster(node) => {
                self.members.remove(node);
                self.must(*node, &self.site.commands(*node).stop)
            }
            Step::Rejoin => self.rejoin(),
        }
    }

    fn start(&mut self) -> io::Result<()> {
        self.site.replace(self.stack, self.plan)?;
        (self.members, self.monitor_count) = (Nodes::new(), 0);
        for node in self.plan.nodes.iter().copied() {
            fs_err::write(self.site.disk(node).join("etc/corosync/corosync.conf"), self.conf())?;
        }
        // Node 1 starts alone, so that both stacks have the same DC.
        self.boot(1)?;
        let first = format!(
            "cd /var/lib/pacemaker && mkdir -p cib && echo \"{}\" >cib/cib.xml && \
             chown -R hacluster:haclient cib",
            cib::FIRST
        );
        self.must(1, &first)?;
        self.join(1)?;
        self.await_success("cibadmin -Q | grep -q 'join=.member'")?;
        self.must(1, "crm_attribute -n dc-deadtime -v 60s")?;
        self.join_all()?;
        let names = Vec::from_iter(self.plan.nodes.iter().map(|it| self.site.name(*it)));
        self.must(1, &cib::configure(self.plan, &names, self.site.commands(1).fence_agent))?;
        self.rest()?;
        match self.is_as_new {
            true => Ok(()),
            false => Err(io::Error::other("the services did not all start on their first node")),
        }
    }

    fn conf(&self) -> String {
        let node = |n| {
            let (address, name) = (self.site.address(n), self.site.name(n));
            format!(" node {{\n  ring0_addr: {address}\n  name: {name}\n  nodeid: {n}\n }}\n")
        };
        format!(
            "totem {{\n version: 2\n cluster_name: twin\n token: 10000\n}}\nnodelist {{\n{}}}\n\
             quorum {{\n provider: corosync_votequorum\n{}}}\n\
             logging {{\n to_stderr: yes\n to_syslog: no\n timestamp: hires\n}}\n",
            (1..=self.plan.nodes.len()).map(node).collect::<String>(),
            if self.plan.nodes.len() == 2 { " two_node: 1\n" } else { "" },
        )
    }

    fn boot(&mut self, node: usize) -> io::Result<()> {
        self.site.power_on(node)?;
        let user = format!("id {ADMINISTRATOR} || useradd -G haclient {ADMINISTRATOR}");
        self.must(node, &format!("{{ {user}; }} && {}", self.site.commands(node).prepare))
    }

    fn join(&mut self, node: usize) -> io::Result<()> {
        self.members.insert(node);
        self.must(node, &self.site.commands(node).start)
    }

    fn join_all(&mut self) -> io::Result<()> {
        for node in 1..=self.plan.nodes.len() {
            if self.site.init(node).is_none() {
                self.boot(node)?;
            }
            if !self.members.contains(&node) {
                self.join(node)?;
            }
        }
        self.await_success(&all_are_online(Layout::Plain(self.plan.nodes.len()))).map(drop)
    }

    fn rejoin(&mut self) -> io::Result<()> {
        if self.members.len() == self.plan.nodes.len() {
            return Ok(());
        }
        self.join_all()?;
        self.rest()
    }

    /// Prefers the node that the routines disturb least.
    fn any_member(&self) -> io::Result<usize> {
        let member = self.plan.nodes.iter().rfind(|it| self.members.contains(it));
        member.copied().ok_or_else(|| io::Error::other("all nodes are fenced or stopped"))
    }

    fn rest(&mut self) -> io::Result<()> {
        let text = self.await_success(&rest_query(self.stack))?;
        let cib =
            xml::parse(&text).map_err(|error| io::Error::other(format!("{error}: {text}")))?;
        for node in self.members.clone() {
            for (resource, count) in cib::fail_counts(&cib, node) {
                self.note(format!("  {resource} has the fail count {count} on {node}"));
                self.has_failures = true;
                if count >= cib::threshold(self.plan) {
                    self.outcome.harms.insert(Harm::Banned { resource, node });
                }
            }
        }
        self.observe()?;
        self.observe()?;
        let home = Nodes::from([self.plan.home()]);
        self.is_node_1_dc = cib.get("dc-uuid") == Some("1");
        self.is_as_new = self.seen.0.values().all(|nodes| *nodes == home)
            && self.outcome.harms.is_empty()
            && !self.has_failures;
        Ok(())
    }

    /// Repeats a query on a member until it succeeds, and returns its output.
    fn await_success(&mut self, line: &str) -> io::Result<String> {
        let begun = Instant::now();
        loop {
            match self.run(self.any_member()?, line)? {
                Some(output) if output.is_ok() => return Ok(output.text),
                output if begun.elapsed() > DEADLINE => {
                    return Err(io::Error::other(format!("`{line}` kept failing: {output:?}")));
                }
                _ => self.watch(OBSERVATION_INTERVAL)?,
            }
        }
    }

    fn must(&mut self, node: usize, line: &str) -> io::Result<()> {
        match self.run(node, line)?.filter(|output| !output.is_ok()) {
            Some(output) => Err(io::Error::other(format!("`{line}` failed on {node}: {output:?}"))),
            None => Ok(()),
        }
    }

    /// `None` if the node is off, or is fenced meanwhile.
    fn run(&mut self, node: usize, line: &str) -> io::Result<Option<CommandOutput>> {
        if self.site.init(node).is_none() {
            return Ok(None);
        }
        // The status is in the output, because a power cut in the lab collects that of every child.
        let script = "sh -c \"$0\" 2>&1; printf '\\nstatus %s' $?";
        let mut file = tempfile::tempfile()?;
        let mut command = self.site.command(node, &["sh", "-c", script, line])?;
        let mut child = command.stdin(Stdio::null()).stdout(file.try_clone()?).spawn()?;
        let begun = Instant::now();
        while self.site.init(node).is_some() {
            if begun.elapsed() > DEADLINE {
                return Err(io::Error::other(format!("`{line}` did not end on {node}")));
            }
            if !matches!(child.try_wait(), Ok(None)) {
                let mut text = String::new();
                file.rewind()?;
                file.read_to_string(&mut text)?;
                if let Some((text, status)) = text.rsplit_once("\nstatus ") {
                    let status = status.parse().map_err(io::Error::other)?;
                    return Ok(Some(CommandOutput { status, text: text.to_owned() }));
                }
            }
            self.watch(POLL_INTERVAL)?;
        }
        // A host does not end until its processes are collected.
        _ = child.wait();
        Ok(None)
    }

    fn signal(&self, node: usize, signal: Signal) -> io::Result<()> {
        let processes = site::processes(self.site, self.plan)?;
        processes.iter().filter(|it| it.host == node).for_each(|it| it.signal(signal));
        Ok(())
    }

    /// Acts as the power switch, and observes the services.
    fn watch(&mut self, time: Duration) -> io::Result<()> {
        let begun = Instant::now();
        while begun.elapsed() < time {
            std::thread::sleep(POLL_INTERVAL);
            for node in self.site.serve_fencing()? {
                self.note(format!("  {node} is fenced"));
                self.members.remove(&node);
                self.outcome.add_fencing(node);
            }
            if self.seen.1.elapsed() > OBSERVATION_INTERVAL {
                self.observe()?;
            }
        }
        Ok(())
    }

    fn observe(&mut self) -> io::Result<()> {
        let now = site::placement(self.site, self.plan)?;
        self.outcome.add_copies(&self.seen.0, &now);
        if now != self.seen.0 {
            self.note(format!("  {now:?}"));
        }
        self.seen = (now, Instant::now());
        Ok(())
    }

    fn note(&mut self, text: String) {
        self.outcome.history.push(format!("{:6.1} s: {text}", self.begun.elapsed().as_secs_f64()));
    }

    /// Copies the logs now, because the next trial may get new hosts.
    pub(super) fn keep_logs(&self, folder: &Path) -> io::Result<()> {
        fs_err::create_dir_all(folder)?;
        for node in self.plan.nodes.iter().copied() {
            for (log, name) in [(PACEMAKER_LOG, "pacemaker"), ("var/log/corosync.out", "engine")] {
                let from = self.site.disk(node).join(log);
                if from.exists() {
                    fs_err::copy(from, folder.join(format!("{:?}-{node}-{name}.log", self.stack)))?;
                }
            }
        }
        Ok(())
    }
}
