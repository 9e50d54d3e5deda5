//! The state of the cluster at one time, as this node sees it.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use status::View;
use status::problems::{self, FirstSeen, Problem};
use xml::Element;

use crate::auth::{Account, Caller};
use crate::model::{Model, Time};
use status::secrets::Secrets;

pub use status::readings::{Engine, Member, Readings, Source, Survival};

/// Immutable, and shared by all requests.
pub struct Snapshot {
    /// Differs between the snapshots of one process.
    pub serial: u64,
    /// Whether the cluster runs on this node and has quorum.
    pub live: bool,
    /// What the daemons reported. It contains secrets, and no ACLs were applied.
    pub readings: Readings,
    /// Worst first. No ACLs were applied.
    pub problems: Vec<Problem>,
    pub secrets: Arc<Secrets>,
    /// The model of the whole cluster. Use [`Snapshot::visible`] for a caller.
    pub model: Arc<Model>,
    /// Caches the result of [`Snapshot::visible`] for each user restricted by ACLs.
    by_account: Mutex<HashMap<Account, Visible>>,
}

/// The part of a snapshot that a caller may see. Callers who see the same share the `model`.
#[derive(Clone)]
pub struct Visible {
    pub model: Arc<Model>,
    /// Whether ACLs hide nothing.
    pub is_complete: bool,
    /// Contains secrets.
    pub(crate) cib: Option<Arc<Element>>,
    pub(crate) readiness: Arc<status::readiness::Readiness>,
    pub secrets: Arc<Secrets>,
}

impl Snapshot {
    /// The snapshot of a running cluster with this CIB, as `node` sees it.
    pub fn of_cib(cib: Element, node: &str) -> Snapshot {
        Snapshot::new(Readings::of_cib(cib, node))
    }

    pub fn new(readings: Readings) -> Snapshot {
        Snapshot::stamped(readings, &mut FirstSeen::default())
    }

    /// Like [`new`](Self::new), but `first_seen` keeps the start times of problems between
    /// snapshots. New problems get the current time.
    pub fn stamped(readings: Readings, first_seen: &mut FirstSeen) -> Snapshot {
        static SERIAL: AtomicU64 = AtomicU64::new(1);
        let cib = readings.cib.as_deref();
        let secrets = cib.map(|cib| Secrets::new(cib, readings.private_parameters.clone()));
        let secrets = Arc::new(secrets.unwrap_or_default());
        let stamp = |list: &mut [Problem]| first_seen.stamp(list, Time::now().s());
        let (model, mut problems) = readings.evaluate(cib, &secrets, stamp);
        // Alert rules count the problems in the metrics.
        problems.retain(|it| !it.kind.is_hint());
        Snapshot {
            serial: SERIAL.fetch_add(1, Ordering::Relaxed),
            live: model.status.live,
            readings,
            problems,
            secrets,
            model: Arc::new(model),
            by_account: Mutex::default(),
        }
    }

    /// Unpacks the CIB; `None` while the cluster is down on this node. This takes milliseconds in a
    /// large cluster, so cache what you derive from it by `serial`. It contains secrets.
    pub fn view(&self) -> Option<View> {
        let cib = self.readings.cib.as_deref().filter(|_| self.readings.is_running())?;
        Some(self.readings.view_of(cib))
    }

    /// The result of [`visible`](Self::visible), if that needs no computation.
    pub fn visible_at_once(&self, caller: &Caller) -> Option<Visible> {
        match self.readings.cib.as_deref().and_then(|cib| caller.restricted(cib)) {
            None => Some(self.complete()),
            Some(account) => {
                self.by_account.lock().unwrap_or_else(PoisonError::into_inner).get(account).cloned()
            }
        }
    }

    /// Applies the caller's ACLs. The first call for a restricted user may run the scheduler.
    pub fn visible(&self, caller: &Caller) -> Visible {
        if let Some(known) = self.visible_at_once(caller) {
            return known;
        }
        let (Some(cib), Some(account)) = (&self.readings.cib, &caller.account) else {
            return self.complete();
        };
        let visible = match caller.readable(cib) {
            Some(readable) if cib::diff::same(&readable, cib) => self.complete(),
            readable => self.partial(readable),
        };
        let mut known = self.by_account.lock().unwrap_or_else(PoisonError::into_inner);
        known.entry(account.clone()).or_insert(visible).clone()
    }

    fn complete(&self) -> Visible {
        Visible {
            model: self.model.clone(),
            is_complete: true,
            cib: self.readings.cib.clone(),
            readiness: self.readings.readiness.clone(),
            secrets: self.secrets.clone(),
        }
    }

    /// Builds the model from the part of the CIB that ACLs let a caller read.
    fn partial(&self, readable: Option<Element>) -> Visible {
        let mut cib = readable.unwrap_or_else(|| Element::new("cib"));
        // Without these attributes, the scheduler would report a cluster without quorum and DC.
        for name in ["have-quorum", "dc-uuid", "crm_feature_set", "validate-with"] {
            if let Some(value) = self.readings.cib.as_ref().and_then(|all| all.get(name)) {
                cib.set(name, value);
            }
        }
        let (mut model, _) = self.readings.evaluate(Some(&cib), &self.secrets, |_| {});
        // A problem that only the partial view has is caused by the ACLs, not by the cluster.
        let real: BTreeMap<&str, Option<Time>> =
            self.model.problems_and_hints().map(|it| (it.id.as_str(), it.since)).collect();
        let nodes: BTreeSet<String> = model.node_names().map(str::to_owned).collect();
        model.problems.retain(|problem| {
            use problems::Subject::{Link, Node};
            real.contains_key(problem.id.as_str())
                && !matches!(&problem.typed.1, Node(name) | Link { peer: name, .. }
                    if !nodes.contains(name) && *name != self.readings.node)
        });
        model.problems.iter_mut().for_each(|it| it.since = real[it.id.as_str()]);
        model.status.silenced_hints.retain(|it| self.model.status.silenced_hints.contains(it));
        model.hints.retain(|it| real.contains_key(it.id.as_str()));
        model.status.level = model.problems.first().map(|worst| worst.level);
        model.status.headline = match model.problems.first() {
            Some(worst) => worst.text.clone(),
            None => "There is no problem in the part of the cluster that you may see.".into(),
        };
        model.status.at_rest = self.model.status.at_rest;
        let readiness = self.readings.readiness_of(&cib);
        let (cib, secrets) = (Some(Arc::new(cib)), self.secrets.clone());
        Visible { model: Arc::new(model), is_complete: false, cib, readiness, secrets }
    }
}
