//! A simulated cluster with a terminal, and the truth about what its hosts have done.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use ::admin::source::CibLocation;
use base::Time;
use cib::journal::Journal;
use crm_language::embedded::{self, Format, Scope};
use forecast::{Facts, Voters};
use plans::ClusterSnapshot;
use rand::SeedableRng;
use rand::rngs::StdRng;
use scheduler::model::Role;
use scheduler::whatif::Placement;
use status::secrets::Secrets;

use crate::stack::document::CLONED;
use crate::whole::cluster::{Cause, Cluster, Event};
use crate::whole::driver::{Driver, Judged};
use crate::whole::faults::{self, Fault, Planned};
use crate::whole::mix::{Mix, millis, seconds};
use crate::whole::node_jobs::NodeJobs;
use crate::whole::report;
use crate::whole::watch::Watch;

pub(super) const ROUND: Duration = millis(500);
/// The id of the device that `add-fence` adds.
pub(super) const ADDED_DEVICE: &str = "added";
const LIMIT: Duration = seconds(400);

pub(super) struct Site {
    pub cluster: Cluster,
    pub node_jobs: NodeJobs,
    /// The node with the terminal.
    pub watch: Watch,
    active: Vec<Planned>,
    /// The nodes that a device or a watchdog has reset, since [`forget`](Self::forget).
    pub fenced: BTreeSet<String>,
    /// Action, resource and node of what the agents have done since then.
    pub acted: BTreeSet<(String, String, String)>,
}

impl Site {
    /// An idle cluster that has the resources of `mix` and `text`.
    pub fn new(mix: Mix, text: &str, terminal: usize) -> Site {
        let verbose = std::env::var_os("QUORATE_SIM_TALK").is_some();
        let mut cluster = Cluster::new(mix, StdRng::seed_from_u64(0), verbose);
        let text = text.replace("DUMMY", "ocf:heartbeat:Dummy op monitor interval=10");
        cluster.has_jobs = true;
        for host in &mut cluster.hosts {
            host.finishes_jobs = true;
            if !text.is_empty() {
                let loaded = embedded::load(
                    xml::Element::clone(&host.disk),
                    &text,
                    Format::Text,
                    Scope::Update,
                );
                host.disk = loaded.unwrap().0.into();
            }
        }
        let mut node_jobs = NodeJobs::default();
        node_jobs.prepare(&mut cluster);
        faults::apply(&mut cluster, &[]);
        let (watch, (active, fenced, acted)) = (Watch::new(&cluster, terminal), Default::default());
        let mut site = Site { cluster, node_jobs, watch, active, fenced, acted };
        site.run_for(seconds(10));
        site.await_idle();
        site
    }

    pub fn forget(&mut self) {
        (self.fenced, self.acted) = Default::default();
    }

    /// The fault does not end.
    pub fn inject(&mut self, fault: Fault) {
        let planned = Planned::new(fault, self.cluster.now(), Duration::from_secs(86_400));
        faults::begin(&mut self.cluster, &planned);
        self.active.push(planned);
        faults::apply(&mut self.cluster, &self.active);
        self.take_events();
    }

    /// Ends a fault, if it was injected.
    pub fn repair(&mut self, fault: &Fault) {
        if self.active.extract_if(.., |it| it.fault == *fault).count() > 0 {
            faults::end(&mut self.cluster, fault);
            faults::apply(&mut self.cluster, &self.active);
            self.take_events();
        }
    }

    pub fn run_for(&mut self, span: Duration) {
        let end = self.cluster.now() + span;
        while self.cluster.now() < end {
            self.run_until(self.cluster.now() + ROUND);
            self.cluster.all().for_each(|at| self.cluster.run_units(at));
            self.take_events();
            let judged = Judged { is_calm: false, owing: Default::default(), has_unwatched: false };
            self.node_jobs.before_round(&mut self.cluster, &judged);
            self.node_jobs.on_round(&mut self.cluster, &self.active);
            self.take_events();
            report::exchange_records(&mut self.cluster);
            self.watch.reply(&mut self.cluster);
        }
    }

    pub fn run_until(&mut self, until: Time) {
        loop {
            let due = self.node_jobs.next_event(&self.cluster).filter(|it| *it < until);
            if !self.cluster.step(due.unwrap_or(until)) && due.is_none() {
                return;
            }
            self.take_events();
        }
    }

    fn take_events(&mut self) {
        self.node_jobs.on_event(&mut self.cluster);
        for (at, event) in std::mem::take(&mut self.cluster.events) {
            let node = self.cluster.hosts[at].name.clone();
            match event {
                Event::Reset(Cause::Device | Cause::Sbd | Cause::Panic) => {
                    _ = self.fenced.insert(node)
                }
                Event::Fences(target) => _ = self.fenced.insert(format!("n{}", target + 1)),
                Event::Acted(one, other) => _ = self.acted.insert((one, other, node)),
                _ => {}
            }
        }
    }

    pub fn snapshot(&mut self) -> Option<&ClusterSnapshot> {
        self.watch.update(&mut self.cluster)
    }

    /// Runs until the condition holds. Returns false if it does not in time.
    pub fn wait_for(&mut self, mut holds: impl FnMut(&mut Site) -> bool) -> bool {
        let end = self.cluster.now() + LIMIT;
        while !holds(self) {
            if self.cluster.now() > end {
                return false;
            }
            self.run_for(ROUND);
        }
        true
    }

    /// Agents change their scores in the next monitor, so a shorter rest says too little.
    pub fn is_idle(&mut self) -> bool {
        self.snapshot().is_some_and(|it| it.is_idle_for(seconds(8)))
    }

    #[track_caller]
    pub fn await_idle(&mut self) {
        assert!(self.wait_for(Site::is_idle), "the cluster does not become idle");
    }

    pub fn facts(&mut self) -> Facts {
        Facts::of_voters(report::voters(&mut self.cluster, self.watch.at))
    }

    pub fn host(&mut self) -> Terminal {
        let now = self.snapshot().unwrap().now;
        Terminal { voters: self.facts().voters, now, journal: None }
    }

    /// Where the hosts differ from `placement`. Only the cluster nodes count, and no fence device
    /// or connection, because no agent runs for them.
    pub fn differences(&self, placement: &Placement) -> Vec<String> {
        let mut found = Vec::new();
        let has_agent = |id: &str| {
            !["f", "f1", "f2", "f3", "f4", "f5", ADDED_DEVICE, "dump", "n9"].contains(&id)
        };
        for (host, machine) in self.cluster.hosts.iter().zip(&self.cluster.machines) {
            let is_here = |id: &&str| placement.of(id).iter().any(|at| at.0 == host.name);
            let planned = placement.0.keys().map(|it| it.as_str()).filter(|id| has_agent(id));
            let planned = BTreeSet::from_iter(planned.filter(is_here));
            let running = host.running.resources().iter().filter(|_| machine.is_on());
            let running = BTreeSet::from_iter(running.map(String::as_str));
            let is_promoted =
                placement.of(CLONED).contains(&(host.name.as_str().into(), Role::Promoted));
            if (&planned, is_promoted) != (&running, host.running.is_promoted() && machine.is_on())
            {
                found.push(format!(
                    "{} runs {running:?}, not {planned:?} ({is_promoted})",
                    host.name
                ));
            }
        }
        found
    }
}

/// A command on a node of the site.
pub(super) struct Terminal {
    voters: Option<Voters>,
    now: status::model::Time,
    /// For an undo, with the current CIB.
    pub journal: Option<(Journal, Arc<xml::Element>)>,
}

impl plans::Host for Terminal {
    /// Nothing opens it.
    fn location(&self) -> CibLocation {
        CibLocation { file: Some(String::new()), ..CibLocation::default() }
    }

    fn is_live(&self) -> bool {
        true
    }

    fn now(&self) -> status::model::Time {
        self.now
    }

    fn client(&self) -> String {
        "quorate".into()
    }

    fn owner(&self) -> String {
        "root".into()
    }

    fn secrets(&self, _: &[&xml::Element]) -> Secrets {
        Secrets::default()
    }

    fn voters(&self) -> Option<Voters> {
        self.voters.clone()
    }

    fn journal(&self) -> plans::error::Result<Option<(Journal, Arc<xml::Element>)>> {
        Ok(self.journal.clone())
    }

    fn may_be_member(&self, node: &str) -> bool {
        self.voters.as_ref().is_none_or(|it| it.of(node).is_some())
    }
}

/// Runs the cases on all cores, and panics with those that return a complaint or panic.
pub(super) fn check_all<T: Sync>(cases: &[T], check: impl Fn(&T) -> Result<(), String> + Sync) {
    let next = std::sync::atomic::AtomicUsize::new(0);
    let work = || {
        let mut wrong = Vec::new();
        while let Some(case) = cases.get(next.fetch_add(1, std::sync::atomic::Ordering::Relaxed)) {
            wrong.extend(check(case).err());
        }
        wrong
    };
    let wrong = std::thread::scope(|scope| {
        let count = std::thread::available_parallelism().map_or(1, usize::from);
        let threads = Vec::from_iter((0..count).map(|_| scope.spawn(work)));
        Vec::from_iter(threads.into_iter().flat_map(|it| it.join().unwrap()))
    });
    assert!(wrong.is_empty(), "{} of {} cases:\n{}", wrong.len(), cases.len(), wrong.join("\n"));
}
