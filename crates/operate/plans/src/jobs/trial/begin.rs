//! Puts a change on trial.

use std::collections::BTreeSet;

use scheduler::ClusterState;
use status::jobs::{self, Job};
use status::model::{Resource, ResourceRole};
use xml::Element;

use super::{Limits, Stage, Trial};
use crate::error::{Error, ErrorKind, Result};
use crate::jobs::snapshot::Count;
use crate::jobs::{after, stops};
use crate::objects::differing;
use crate::{ClusterSnapshot, affected, changed_objects, prediction};

/// The default settle time does not wait for a rarer monitor.
const MONITOR_MAX_S: u32 = 120;
/// From the start of a monitor to its result in the CIB.
const MONITOR_TIME_S: u32 = 2;

/// The time in which a monitor checks each of the selected services.
fn monitor_time_s(state: &ClusterState, is_selected: impl Fn(&str) -> bool) -> u32 {
    let services = state.rscs.iter().filter(|it| it.managed && !it.fence_device);
    let intervals = services.filter(|it| it.xml.id().is_some_and(&is_selected)).filter_map(|it| {
        let all = it.xml.child("operations")?.children();
        let monitors = all.filter(|op| op.get("name") == Some("monitor"));
        let ms = monitors.filter_map(|op| base::interval::parse_ms(op.get("interval")?).ok());
        ms.map(|ms| ms.div_ceil(1000)).filter(|s| (1..=MONITOR_MAX_S).contains(s)).min()
    });
    intervals.max().map_or(0, |it| it + MONITOR_TIME_S)
}

fn busy() -> Error {
    Error::new(ErrorKind::Busy, "Another change is still on trial. Nothing was committed.")
        .with_help("Retry when the cluster is idle.")
}

impl Trial {
    /// The trial of the change from `snapshot` to `wanted`. It replaces a trial of the same objects, and
    /// then reverts to the configuration from before both.
    ///
    /// # Errors
    /// An unrelated change is on trial.
    pub fn begin(
        snapshot: &ClusterSnapshot,
        wanted: &Element,
        mut limits: Limits,
    ) -> Result<Trial> {
        let (now, new) = (jobs::without(&snapshot.cib), jobs::without(wanted));
        let mut end = prediction::settled(new.clone(), &[], snapshot.now);
        let is_busy = !snapshot.model.status.at_rest;
        let anyway = is_busy.then(|| prediction::settled(now.clone(), &[], snapshot.now));
        let affected = affected::resources((&now, &new), &end, anyway.as_ref());
        let first = Trial::of(&snapshot.cib)?;
        let mut scope = first.as_ref().and_then(|it| it.scope.clone()).unwrap_or_default();
        let (mut old, mut to_clear) = (now.clone(), BTreeSet::new());
        if let Some(first) = &first {
            let objects = first.objects();
            let is_same = changed_objects(&now, &new).iter().any(|id| objects.contains(id));
            // A correction inherits the limits of the role that began the trial.
            let mut confined = wanted.clone();
            Trial::confine(&snapshot.cib, &mut confined);
            let exceeds_role = !changed_objects(&confined, wanted).is_empty();
            if exceeds_role
                || first.stops().is_some()
                || !is_same && scope.affected.is_disjoint(&affected)
            {
                return Err(busy());
            }
            if first.stage == Stage::Checking {
                old = first.reverted(&now).unwrap_or(old);
            }
            let mut later = scope.clone();
            later.add(&now, objects.into_iter().collect());
            to_clear = &(&later.earlier - &scope.earlier) | &first.to_clear;
            end = first.simulate(snapshot, new.clone(), to_clear.iter());
            scope = later;
        }
        scope.add(&now, affected);
        for service in snapshot.services().filter(|it| scope.affected.contains(&it.id)) {
            let promoted = service.instances.iter().filter(|it| it.role == ResourceRole::Promoted);
            scope.promoted.extend(promoted.map(|it| (service.id.clone(), it.node.clone())));
        }
        let placement = end.state.placement();
        let expect = |now: Count| {
            let mut earlier = first.iter().flat_map(|it| &it.expected);
            let was = earlier.find(|it| it.resource == now.resource).cloned().unwrap_or(now);
            // The plan starts nothing in maintenance, but that may end during the trial.
            let planned = match snapshot.model.resource(&was.resource) {
                Some(service) if first.is_some() && !service.managed => was.clone(),
                _ => Count::planned(&was.resource, &placement),
            };
            let (running, promoted) =
                (was.running.min(planned.running), was.promoted.min(planned.promoted));
            (running > 0).then_some(Count { running, promoted, ..was })
        };
        // A healthy service may be between its stop on one node and its start on another.
        let arriving = anyway.as_ref().map(|it| it.state.placement());
        let count = |service: &Resource| match &arriving {
            Some(placement) if service.failures.is_empty() => {
                Count::planned(&service.id, placement)
            }
            _ => Count::of(service),
        };
        let expected: Vec<Count> = snapshot.services().map(count).filter_map(expect).collect();
        if std::mem::take(&mut limits.covers_monitors) {
            let is_judged = |id: &str| {
                scope.affected.contains(id) && expected.iter().any(|it| it.resource == id)
            };
            limits.settle_s = limits.settle_s.max(monitor_time_s(&end.state, is_judged));
        }
        let failures = snapshot.services().flat_map(|it| &it.failures);
        let failures = failures.filter(|it| {
            !to_clear.iter().any(|run| run.resource == it.resource && run.node == it.node)
        });
        Ok(Trial {
            stage: Stage::Checking,
            limits,
            deadline: after(snapshot.now, limits.timeout_s),
            expected,
            failures: failures.map(|it| (it.resource.clone(), it.node.clone(), it.count)).collect(),
            before: differing(&old, &new),
            after: differing(&new, &old),
            lost: Vec::new(),
            scope: Some(scope),
            to_clear,
            cleanups: 0,
            is_correction: first.is_some(),
            is_extended: false,
            added: stops::missing_from(&old, &new),
            stopping: false,
        })
    }

    /// Also reverts the change if one of these new resources does not run.
    pub(super) fn expecting(mut self, added: &[String]) -> Trial {
        let counts = added.iter().map(|id| Count { resource: id.clone(), running: 1, promoted: 0 });
        self.expected.extend(counts);
        self
    }

    /// The ids of the changed objects.
    fn objects(&self) -> Vec<String> {
        let [before, after] =
            [&self.before, &self.after].map(|it| xml::parse(it).unwrap_or_default());
        changed_objects(&before, &after)
    }
}
