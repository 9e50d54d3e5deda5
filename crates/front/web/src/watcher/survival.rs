//! After each change, simulates the failure of each node to find the resources that would not
//! recover. The thread runs at the lowest CPU priority.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use scheduler::survive::{Baseline, Quorum};
use status::problems::NotSurvived;
use xml::Element;

use crate::model::{Time, build};
use crate::snapshot::{Snapshot, Survival};

/// A nice value.
const LOWEST_PRIORITY: i32 = 19;

#[derive(Default)]
struct Work {
    /// A hash of the cluster state for which a simulation was last requested.
    key: u64,
    request: Option<(Arc<Element>, Quorum)>,
    result: Option<Arc<Survival>>,
}

#[derive(Clone, Default)]
pub(super) struct Simulator(Arc<(Mutex<Work>, Condvar)>);

impl Simulator {
    pub fn start() -> io::Result<Simulator> {
        let simulator = Simulator::default();
        let own = simulator.clone();
        std::thread::Builder::new().name("survive".into()).spawn(move || own.run())?;
        Ok(simulator)
    }

    fn work(&self) -> MutexGuard<'_, Work> {
        self.0.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn result(&self) -> Option<Arc<Survival>> {
        self.work().result.clone()
    }

    /// Requests a simulation if the cluster is at rest in a new state.
    pub fn consider(&self, snapshot: &Snapshot) {
        let model = &snapshot.model;
        let Some(cib) =
            snapshot.readings.cib.as_ref().filter(|_| snapshot.live && model.status.at_rest)
        else {
            return;
        };
        let mut hasher = DefaultHasher::new();
        (&model.status.version, model.status.quorum.expected).hash(&mut hasher);
        for node in &model.nodes {
            (node.state, node.standby, &node.ran, node.attributes.len()).hash(&mut hasher);
        }
        model.resources.iter().for_each(|it| (it.failures.len(), &it.may_run).hash(&mut hasher));
        // The simulation derives quorum from the number of nodes, ignoring a quorum device and
        // nodes with other than one vote. So check with the real votes whether quorum survives the
        // loss of any one member.
        let members = snapshot.readings.engine.iter().flat_map(|engine| &engine.members);
        let most = members.map(|member| member.votes).max();
        let keeps_quorum = snapshot
            .readings
            .observed
            .votes
            .zip(most)
            .is_some_and(|(votes, most)| votes.total.saturating_sub(most) >= votes.needed);
        keeps_quorum.hash(&mut hasher);
        let mut work = self.work();
        if std::mem::replace(&mut work.key, hasher.finish()) != work.key {
            work.request =
                Some((cib.clone(), if keeps_quorum { Quorum::Always } else { Quorum::Count }));
            self.0.1.notify_one();
        }
    }

    fn run(&self) {
        // On Linux this affects only this thread and those that it starts. If it fails, the
        // simulation runs at the normal priority.
        let _ =
            rustix::process::setpriority_process(Some(rustix::thread::gettid()), LOWEST_PRIORITY);
        loop {
            let waited = self.0.1.wait_while(self.work(), |work| work.request.is_none());
            let request = waited.unwrap_or_else(PoisonError::into_inner).request.take();
            let Some((cib, quorum)) = request else { continue };
            match catch_unwind(AssertUnwindSafe(|| self.simulate(&cib, quorum))) {
                Ok(Some(survival)) => self.work().result = Some(Arc::new(survival)),
                Ok(None) => {}
                Err(_) => self.work().result = None,
            }
        }
    }

    /// `None` if a newer request arrived.
    fn simulate(&self, cib: &Arc<Element>, quorum: Quorum) -> Option<Survival> {
        let baseline = Baseline::new(cib, build::input(cib, Time::now().s()), quorum);
        let simulator = baseline.simulator();
        let mut survival = Survival::default();
        for set in baseline.sets(1) {
            if self.work().request.is_some() {
                return None;
            }
            let verdict = simulator.try_set(&set);
            let node = verdict.failed.first()?.to_string();
            survival.survived.insert(node.clone(), verdict.is_survived());
            if !verdict.is_survived() {
                let resources = verdict.lost.iter().map(|loss| loss.resource.to_string()).collect();
                survival.not_survived.push(NotSurvived { node, resources });
            }
        }
        Some(survival)
    }
}
