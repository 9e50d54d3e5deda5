//! After each change, simulates the failure of each node to find the resources that would not
//! recover. The thread runs at the lowest CPU priority.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use forecast::Facts;
use xml::Element;

use crate::snapshot::{Snapshot, Survival};

/// A nice value.
const LOWEST_PRIORITY: i32 = 19;

#[derive(Default)]
struct Work {
    /// A hash of the cluster state for which a simulation was last requested.
    key: u64,
    request: Option<(Arc<Element>, Facts)>,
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
        let facts = Facts::of_readings(&snapshot.readings);
        facts.voters.hash(&mut hasher);
        // Each node reports every few minutes, and a new request cancels the running simulation.
        facts.readiness.hash_findings(&mut hasher);
        let mut work = self.work();
        if std::mem::replace(&mut work.key, hasher.finish()) != work.key {
            work.request = Some((cib.clone(), facts));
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
            let Some((cib, facts)) = request else { continue };
            match catch_unwind(AssertUnwindSafe(|| {
                forecast::survival::of_each_node(&cib, facts, || self.work().request.is_some())
            })) {
                Ok(Some(survival)) => self.work().result = Some(Arc::new(survival)),
                Ok(None) => {}
                Err(_) => self.work().result = None,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use status::readiness::{CheckResult, Device, Host, Readiness, Report};

    use super::*;
    use crate::snapshot::Readings;

    const CIB: &str = "<cib have-quorum='1' dc-uuid='1'><configuration><crm_config/>\
        <nodes><node id='1' uname='a'/></nodes><resources/><constraints/></configuration><status>\
        <node_state id='1' uname='a' in_ccm='true' crmd='online' join='member' expected='member'/>\
        </status></cib>";

    fn report<T>(at: i64, found: T) -> (String, Report<T>) {
        ("a".into(), Report { at, answers: at.unsigned_abs(), found })
    }

    #[test]
    fn only_a_report_with_other_findings_restarts_the_simulation() {
        let simulator = Simulator::default();
        let restarts = |at, host: CheckResult, device: CheckResult| {
            let resources = [("web".into(), vec![host.note("")])].into();
            let host = Host { resources, programs_at: Some(at), ..Host::default() };
            let device = Device { asked_at: 0, targets: [("b".into(), device.note(""))].into() };
            let readiness = Arc::new(Readiness {
                hosts: [report(at, host)].into(),
                fencing: [report(at, [("pdu".into(), device)].into())].into(),
                ..Readiness::default()
            });
            let readings = Readings::of_cib(xml::parse(CIB).unwrap(), "a");
            simulator.consider(&Snapshot::new(Readings { readiness, ..readings }));
            simulator.work().request.take().is_some()
        };
        assert!(restarts(1, CheckResult::Hint, CheckResult::Passed));
        assert!(!restarts(2, CheckResult::Hint, CheckResult::Passed));
        assert!(restarts(3, CheckResult::Fails, CheckResult::Passed));
        assert!(restarts(4, CheckResult::Fails, CheckResult::Fails));
    }
}
