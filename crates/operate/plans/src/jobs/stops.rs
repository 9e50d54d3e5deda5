//! Stops resources before a change deletes them, or mounts a file system under them.
//!
//! The cluster stops a deleted resource without its order and with the default timeout. That stop
//! may fail, and the node is then fenced. So a job first [marks](admin::stop_marks) the resources as
//! stopped, and waits.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use admin::stop_marks;
use cib::settings::{FENCING_ENABLED, Values};
use crm_language::checks::{agent_of, parameters_of, primitives, template_of};
use scheduler::ids::RscIx;
use scheduler::text::base_id;
use scheduler::{Cluster, ClusterState, PlanOptions};
use serde::{Deserialize, Serialize};
use status::model::{ResourceState, Time, build};
use xml::Element;

use crate::error::{Error, ErrorKind, Result};
use crate::jobs::{OVERDUE_S, after, before};
use crate::{ClusterSnapshot, NotRunning, prediction};

/// A resource that is still active after the cluster has been idle for this time cannot stop.
const BLOCKED_AFTER: Duration = Duration::from_secs(5);
/// From the DC's request of an action to its entry in the CIB.
const RECORDED_AFTER_S: u32 = 10;
const MOUNT_AGENT: &str = "ocf:heartbeat:Filesystem";
const RUNTIMES: [&str; 3] = ["docker", "podman", "rkt"];

/// The agent of each primitive, and the runtime of each bundle. The stop of a fence device only
/// unregisters it, so devices are left out.
fn agents(cib: &Element) -> BTreeMap<&str, String> {
    let agent = |it: &Element| match it.name() {
        "primitive" => agent_of(template_of(it, cib).unwrap_or(it)),
        "bundle" => RUNTIMES.into_iter().find(|name| it.child(name).is_some()).map(Into::into),
        _ => None,
    };
    let all = cib.at(&["configuration", "resources"]).into_iter().flat_map(Element::descendants);
    let all = all.filter_map(|it| Some((it.id()?, agent(it)?)));
    all.filter(|it| !it.1.starts_with("stonith:")).collect()
}

/// The resources of `cib` that `other` lacks.
pub(crate) fn missing_from(other: &Element, cib: &Element) -> Vec<String> {
    let known = agents(other);
    agents(cib).into_keys().filter(|id| !known.contains_key(id)).map(Into::into).collect()
}

/// The device and the folder of each file system.
fn mounts(cib: &Element) -> BTreeSet<(&str, &str, &str)> {
    let agents = agents(cib);
    let all = primitives(cib).into_iter();
    let all = all.filter(|(id, _)| agents.get(id).is_some_and(|it| it == MOUNT_AGENT));
    let pairs = all.flat_map(|(id, it)| {
        parameters_of(it, cib).into_iter().map(move |(name, value)| (id, name, value))
    });
    pairs.filter(|it| matches!(it.1, "device" | "directory")).collect()
}

/// The resources that must not run when `cib` becomes `changed`.
pub(crate) fn affected(cib: &Element, changed: &Element, now: Time) -> Vec<String> {
    let (old, new) = (agents(cib), agents(changed));
    let mut all = BTreeSet::from_iter(missing_from(changed, cib));
    let is_replaced = |id: &&str| new.get(id).is_some_and(|it| Some(it) != old.get(id));
    let replaced = Vec::from_iter(old.keys().copied().filter(is_replaced));
    if !replaced.is_empty() {
        // An unmanaged one keeps its order and its timeouts until the cluster restarts it.
        let state = scheduler::status(&Arc::new(cib.clone()), build::input(cib, now.s()));
        let is_managed =
            |id: &&str| parts(&state, &[(*id).to_owned()]).all(|it| state.rscs[it].managed);
        all.extend(replaced.into_iter().filter(is_managed).map(Into::into));
    }
    if !mounts(changed).is_subset(&mounts(cib)) {
        // An order constraint lets the file system start while its user is still stopping.
        let restarted = prediction::settled(changed.clone(), &[], now).restarted;
        let ids = restarted.iter().map(|it| base_id(it));
        all.extend(ids.filter(|id| old.contains_key(id)).map(Into::into));
    }
    Vec::from_iter(all)
}

/// The resources to stop before `cib` becomes `changed`. Empty if none of them runs or may start.
///
/// # Errors
/// The cluster would not stop one of them.
pub fn needed(cib: &Element, changed: &Element, now: Time) -> Result<Vec<String>> {
    let ids = affected(cib, changed, now);
    let Some(first) = ids.first() else { return Ok(ids) };
    let refused =
        |detail: String, help| Err(Error::new(ErrorKind::Refused, detail).with_help(help));
    if cib.has("dc-uuid") && cib.at(&["status", "node_state"]).is_none() {
        return refused(
            format!("Cannot determine whether {first} runs, because your roles hide the status."),
            "Ask an administrator for read access to the status.",
        );
    }
    if !is_in_use(cib, &ids, now) {
        return Ok(Vec::new());
    }
    if !ClusterSnapshot::at("", now, cib.clone(), None, &Default::default()).can_decide() {
        return refused(
            format!("The change must stop {first} first, but the cluster has no quorum or no DC."),
            "Retry when `quorate status` shows both.",
        );
    }
    let end = after_stops(cib, &ids, now);
    let stays = ids.iter().find(|id| runs(&end, id));
    match stays.map(String::as_str).or_else(|| unmanaged_user(cib, &ids, &end, now)) {
        None => Ok(ids),
        Some(id) => refused(
            format!(
                "The change must stop {id} first, but the cluster cannot: {id} is unmanaged or in \
                 maintenance, or a failed stop blocks it."
            ),
            "End the maintenance, or clean up the failure. Then repeat the change.",
        ),
    }
}

fn after_stops(cib: &Element, ids: &[String], now: Time) -> ClusterState {
    let mut marked = cib.clone();
    stop_marks::add(&mut marked, ids);
    prediction::settled(marked, &[], now).state
}

fn runs(cluster: &Cluster, id: &str) -> bool {
    parts(cluster, &[id.to_owned()]).any(|it| !cluster.rscs[it].active.is_empty())
}

/// An unmanaged resource that depends on one of `ids`. The cluster would stop those under it, and
/// that stop may fail. `end` is the state after their stops.
fn unmanaged_user<'a>(
    cib: &Element,
    ids: &[String],
    end: &'a Cluster,
    now: Time,
) -> Option<&'a str> {
    let unmanaged = end.rscs.iter().filter(|it| !it.managed && !it.active.is_empty());
    let mut unmanaged = unmanaged.filter_map(|it| it.xml.id()).peekable();
    unmanaged.peek()?;
    let mut managed = cib.clone();
    managed.for_each_mut(&mut |it| {
        if it.name() == "meta_attributes" {
            it.retain_children(|it| !matches!(it.get("name"), Some("is-managed" | "maintenance")));
        }
    });
    let [with, without] = [ids, &[]].map(|ids| after_stops(&managed, ids, now));
    unmanaged.find(|id| runs(&without, id) && !runs(&with, id))
}

/// The instances of these resources, and the containers and addresses of these bundles.
fn parts<'a>(cluster: &'a Cluster, ids: &'a [String]) -> impl Iterator<Item = RscIx> + 'a {
    let is_listed = |it: RscIx| ids.iter().any(|id| cluster.rscs[it].xml.id() == Some(id));
    let ancestors = |it| std::iter::successors(Some(it), |it| cluster.rscs[*it].parent);
    cluster.rscs.ids().filter(move |it| ancestors(*it).any(is_listed))
}

/// Whether one of the resources is active, or the cluster has an action for it, such as a probe.
fn is_in_use(cib: &Element, ids: &[String], now: Time) -> bool {
    let options = PlanOptions { input: build::input(cib, now.s()), ..PlanOptions::default() };
    let plan = scheduler::schedule(&Arc::new(cib.clone()), options);
    let (cluster, graph) = (plan.cluster(), plan.graph_element());
    let actions = graph.children().flat_map(|it| it.children_named("action_set"));
    let actions = actions.flat_map(|it| it.children_named("rsc_op"));
    let targets =
        BTreeSet::from_iter(actions.filter_map(|it| it.child("primitive")?.id()).map(base_id));
    parts(cluster, ids).map(|it| &cluster.rscs[it]).any(|it| {
        !it.active.is_empty() || it.pending_action.is_some() || targets.contains(base_id(&it.id))
    })
}

/// The resources that a job has marked, and waits for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Stops {
    pub resources: Vec<String>,
    since: Time,
    /// The job counts as stuck after this time, but goes on: no clock may delete what still runs.
    pub deadline: Time,
}

/// How far the stops are.
#[derive(Debug, PartialEq)]
pub(crate) enum Progress {
    /// The text says what the job waits for, such as "db to stop on n1".
    Waiting(String),
    Stopped,
    /// The cluster does not stop this resource.
    Blocked(NotRunning),
    /// Another change has removed the mark of this resource.
    Enabled(NotRunning),
}

impl Stops {
    pub fn new(resources: Vec<String>, cib: &Element, now: Time, timeout_s: u32) -> Stops {
        let all = primitives(cib);
        let ops = resources.iter().filter_map(|id| all.get(&**id)?.child("operations"));
        let stops = ops.flat_map(Element::children).filter(|it| it.get("name") == Some("stop"));
        let ms = stops.filter_map(|it| base::interval::parse_ms(it.get("timeout")?).ok());
        let sum_s = ms.fold(0, u32::saturating_add) / 1000;
        Stops { resources, since: now, deadline: after(now, timeout_s.max(sum_s)) }
    }

    /// The stops of release 0.4.0, which stores only their deadline.
    pub fn until(resources: Vec<String>, deadline: Time, timeout_s: u32) -> Stops {
        Stops { resources, since: before(deadline, timeout_s), deadline }
    }

    fn limit_s(&self) -> u32 {
        self.deadline.s().abs_diff(self.since.s()).try_into().unwrap_or(u32::MAX)
    }

    /// Release 0.4.0 stores only the deadline.
    fn age_s(&self, snapshot: &ClusterSnapshot) -> u64 {
        snapshot.age_before(self.deadline, self.limit_s()).as_secs()
    }

    pub fn is_overdue(&self, snapshot: &ClusterSnapshot) -> bool {
        self.age_s(snapshot) > self.limit_s().saturating_add(OVERDUE_S).into()
    }

    pub fn names(&self) -> String {
        scheduler::explain::list(&self.resources)
    }

    pub fn marked(&self, cib: &Element) -> Element {
        let mut cib = cib.clone();
        stop_marks::add(&mut cib, &self.resources);
        cib
    }

    pub fn unmarked(&self, cib: &Element) -> Element {
        let mut cib = cib.clone();
        stop_marks::remove(&mut cib, &self.resources);
        cib
    }

    pub fn progress(&self, snapshot: &ClusterSnapshot) -> Progress {
        if !snapshot.can_decide() {
            return Progress::Waiting(snapshot.activity());
        }
        if let Some(id) = self.resources.iter().find(|id| snapshot.enabled(id).is_some()) {
            let why = format!("Another change has enabled {id} again.");
            return Progress::Enabled(NotRunning { resource: id.clone(), why });
        }
        let all = self.resources.iter().filter_map(|id| snapshot.model.resource(id));
        let active = all.filter(|it| !it.instances.is_empty());
        // The resource whose stop runs or has failed keeps the others active.
        let first =
            active.max_by_key(|it| (it.state == ResourceState::Stopping, !it.failures.is_empty()));
        match first {
            Some(it) if snapshot.is_idle_for(BLOCKED_AFTER) => {
                let id = &it.id;
                let cause = match it.failures.is_empty() {
                    true => "It is unmanaged or in maintenance, or a failed stop blocks it.".into(),
                    false => snapshot.explain(it).why,
                };
                let why = format!("The cluster cannot stop {id}. {cause}");
                Progress::Blocked(NotRunning { resource: id.clone(), why })
            }
            Some(it) => Progress::Waiting(format!("{} to stop", it.id)),
            None if snapshot.idle_for.is_some() || self.is_busy_with_others(snapshot) => {
                Progress::Stopped
            }
            None => Progress::Waiting("the cluster to become idle".into()),
        }
    }

    /// Whether each resource that is still active has failed to stop, and cannot get its node fenced.
    pub fn has_only_failed_stops(&self, snapshot: &ClusterSnapshot) -> bool {
        let all = self.resources.iter().filter_map(|id| snapshot.model.resource(id));
        let mut active = all.filter(|it| !it.instances.is_empty());
        !Values::without_rules(&snapshot.cib).get(&FENCING_ENABLED)
            && active.all(|it| it.failures.iter().any(|it| it.task == "stop"))
    }

    /// Whether the CIB proves that no start or probe of these resources is in progress.
    fn is_busy_with_others(&self, snapshot: &ClusterSnapshot) -> bool {
        const OPTION: &str = "record-pending";
        let mut settings =
            snapshot.cib.child("configuration").into_iter().flat_map(Element::descendants);
        self.age_s(snapshot) >= RECORDED_AFTER_S.into()
            && !settings.any(|it| it.has(OPTION) || it.get("name") == Some(OPTION))
            && !is_in_use(&snapshot.cib, &self.resources, snapshot.now)
    }
}
