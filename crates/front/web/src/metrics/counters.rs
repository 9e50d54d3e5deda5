//! The counters of downtime, recoveries and fencing. They start at 0 with the process, and are
//! updated from each snapshot.
//!
//! Each series exists before its first increase, because Prometheus cannot see an increase from a
//! missing series.

use std::collections::{BTreeMap, HashSet, VecDeque};
use std::time::{Duration, Instant};

use base::Score;
use scheduler::text::base_id;
use status::FenceState;
use xml::Element;

use super::exposition::Exposition;
use crate::model::{Incident, ResourceKind, Time};
use crate::snapshot::Snapshot;

/// A resource and a node.
type ResourceOnNode = (String, String);

/// How many of a resource's outages are kept, to compare them with incidents.
const OUTAGES_MAX: usize = 64;
/// An incident adds to the downtime until this many milliseconds after its last event.
const CORRECTION_MS: i64 = 600_000;

#[derive(Default)]
struct Downtime {
    total: Duration,
    /// When each outage began, and how much of it is in `total`.
    outages: VecDeque<(Time, Duration)>,
}

impl Downtime {
    fn add_outage(&mut self, since: Time, length: Duration) {
        self.total += length;
        self.outages.push_back((since, length));
        self.outages.drain(..self.outages.len().saturating_sub(OUTAGES_MAX));
    }

    /// Adds the part of an incident's downtime that no snapshot showed, such as the time until the
    /// failure was detected.
    fn complete(&mut self, incident: &Incident, down_s: f64) {
        let period = incident.since.ms()..=incident.until.ms() + 1000;
        let counted = self.outages.iter().filter(|(since, _)| period.contains(&since.ms()));
        let length = Duration::try_from_secs_f64(down_s).unwrap_or_default();
        let missing = length.saturating_sub(counted.map(|(_, length)| *length).sum());
        if !missing.is_zero() {
            self.add_outage(incident.since, missing);
        }
    }
}

#[derive(Default)]
pub struct Counters {
    downtime: BTreeMap<String, Downtime>,
    /// The latest incident.
    incident: Option<Incident>,
    /// The resources that are unavailable now, and the time up to which their downtime is counted.
    unavailable: Option<(HashSet<String>, Instant)>,
    recoveries: BTreeMap<ResourceOnNode, u32>,
    /// The fail counts of the last snapshot; `None` if the cluster was down or had no quorum.
    fail_counts: Option<BTreeMap<ResourceOnNode, i32>>,
    /// By target and result.
    fencings: BTreeMap<(String, &'static str), u32>,
    /// The completed fencings in the last history: target, seconds and nanoseconds.
    history: HashSet<(String, i64, i64)>,
    /// The time of the first snapshot, in seconds since 1970. Earlier fencings are not counted.
    begun_s: Option<i64>,
}

impl Counters {
    pub fn observe(&mut self, snapshot: &Snapshot, now: Instant) {
        self.count_time(now);
        self.count_fencings(snapshot);
        self.incident = snapshot.readings.incidents.last().cloned();
        // Without quorum, this node does not know what runs elsewhere.
        let Some(cib) = snapshot.readings.cib.as_deref().filter(|_| snapshot.live) else {
            (self.unavailable, self.fail_counts) = (None, None);
            return;
        };
        let unavailable =
            snapshot.problems.iter().flat_map(|problem| problem.unavailable.iter().cloned());
        let unavailable: HashSet<String> = unavailable.collect();
        let before = self.unavailable.take().map(|(ids, _)| ids).unwrap_or_default();
        let services = snapshot.model.resources.iter().filter(|resource| {
            matches!(resource.kind, ResourceKind::Primitive | ResourceKind::Bundle)
        });
        let mut ids = HashSet::new();
        for resource in services {
            ids.insert(&resource.id);
            if !resource.fence_device {
                self.downtime.entry(resource.id.clone()).or_default();
            }
            for instance in &resource.instances {
                self.recoveries.entry((resource.id.clone(), instance.node.clone())).or_default();
            }
        }
        let as_of = snapshot.readings.as_of;
        for id in unavailable.difference(&before) {
            self.downtime
                .get_mut(id)
                .into_iter()
                .for_each(|it| it.add_outage(as_of, Duration::ZERO));
        }
        for incident in snapshot.readings.incidents.iter() {
            let is_new = Some(incident.until.s()) >= self.begun_s
                && as_of.ms() - incident.until.ms() <= CORRECTION_MS;
            for (id, down_s) in
                incident.away_s.iter().filter(|(id, _)| is_new && !unavailable.contains(*id))
            {
                if let (Some(downtime), Some(down_s)) = (self.downtime.get_mut(id), down_s) {
                    downtime.complete(incident, *down_s);
                }
            }
        }
        self.unavailable = Some((unavailable, now));
        self.count_recoveries(cib);
        self.downtime.retain(|id, _| ids.contains(id));
        self.recoveries.retain(|(id, _), _| ids.contains(id));
    }

    fn count_time(&mut self, now: Instant) {
        let Some((ids, counted_until)) = &mut self.unavailable else { return };
        for id in ids.iter() {
            if let Some(Downtime { total, outages }) = self.downtime.get_mut(id) {
                let elapsed = now.saturating_duration_since(*counted_until);
                *total += elapsed;
                outages.back_mut().into_iter().for_each(|(_, length)| *length += elapsed);
            }
        }
        *counted_until = now;
    }

    fn count_recoveries(&mut self, cib: &Element) {
        let counts = fail_counts(cib);
        for (place, count) in &counts {
            let Some(before) = &self.fail_counts else { break };
            let failures = match count.saturating_sub(before.get(place).copied().unwrap_or(0)) {
                ..=0 => continue,
                // A failed start sets the count to infinity.
                _ if *count >= Score::INFINITY.value() => 1,
                more => more.unsigned_abs(),
            };
            let total = self.recoveries.entry(place.clone()).or_default();
            *total = total.saturating_add(failures);
        }
        self.fail_counts = Some(counts);
    }

    fn count_fencings(&mut self, snapshot: &Snapshot) {
        let begun_s = *self.begun_s.get_or_insert_with(status::clock::now);
        for node in &snapshot.model.nodes {
            for result in ["ok", "failed"] {
                self.fencings.entry((node.name.clone(), result)).or_default();
            }
        }
        let events = &snapshot.readings.observed.fencing;
        // The history is empty while the fencer restarts, and then returns from the other nodes.
        if events.is_empty() {
            return;
        }
        let before = std::mem::take(&mut self.history);
        for event in events.iter().filter(|it| !it.is_unfencing() && it.completed >= begun_s) {
            let result = match event.state {
                FenceState::Success => "ok",
                FenceState::Failed => "failed",
                FenceState::Pending => continue,
            };
            let key = (event.target.clone(), event.completed, event.nanoseconds);
            if !before.contains(&key) {
                *self.fencings.entry((event.target.clone(), result)).or_default() += 1;
            }
            self.history.insert(key);
        }
    }

    pub fn write(&mut self, out: &mut Exposition, now: Instant) {
        self.count_time(now);
        let help = "How long a resource that should run ran nowhere, or had no promoted instance.";
        let mut family = out.counter("quorate_resource_away_seconds_total", help);
        for (resource, Downtime { total, .. }) in &self.downtime {
            family.add(&[("resource", resource)], total.as_millis() as f64 / 1000.0);
        }
        if let Some(incident) = &self.incident {
            let help = "The last sign of life of what failed in the latest incident.";
            let mut family = out.gauge("quorate_incident_start_timestamp_seconds", help);
            family.add(&[], incident.since.ms() as f64 / 1000.0);
            let help = "How long a resource was down in the latest incident, once it runs again.";
            let mut family = out.gauge("quorate_incident_downtime_seconds", help);
            for (resource, down_s) in &incident.away_s {
                down_s.iter().for_each(|seconds| family.add(&[("resource", resource)], *seconds));
            }
        }
        let help = "The failures of a resource on a node, each of which starts a recovery.";
        let mut family = out.counter("quorate_resource_recoveries_total", help);
        for ((resource, node), count) in &self.recoveries {
            family.add(&[("node", node), ("resource", resource)], *count);
        }
        let mut family = out.counter("quorate_fencing_total", "The attempts to fence a node.");
        for ((target, result), count) in &self.fencings {
            family.add(&[("result", result), ("target", target)], *count);
        }
    }
}

/// Sums the attributes `fail-count-RESOURCE#OPERATION`. Reading them from the XML costs less than
/// having the scheduler unpack each snapshot.
fn fail_counts(cib: &Element) -> BTreeMap<ResourceOnNode, i32> {
    let mut counts = BTreeMap::<ResourceOnNode, i32>::new();
    for state in cib.child("status").into_iter().flat_map(Element::children) {
        let (Some(node), Some(sets)) = (state.get("uname"), state.child("transient_attributes"))
        else {
            continue;
        };
        for pair in sets.descendants() {
            let name = pair.get("name").and_then(|name| name.strip_prefix("fail-count-"));
            let count = pair.get("value").and_then(Score::parse);
            if let (Some((resource, _)), Some(count)) =
                (name.and_then(|n| n.split_once('#')), count)
            {
                let sum = counts.entry((base_id(resource).into(), node.into())).or_default();
                *sum = sum.saturating_add(count.value());
            }
        }
    }
    counts
}
