//! Builds the model from a CIB and the facts that the daemons report.

use std::collections::{BTreeMap, BTreeSet};

use crate::coverage::{Coverage, Known, NodeCoverage, coverage};
use crate::problems::{self, Observed, Subject};
use crate::{FenceEvent, FenceState, View, clock};
use cib::CibVersion;
use scheduler::ids::NodeIx;
use scheduler::text::scan_int;
use scheduler::{Input, Plan};
use xml::Element;

use super::cluster::{
    Fencing, FencingState, Level, Link, Model, Node, NodeFencing, NodeKind, NodeState, Problem,
    Quorum, Resource, ResourceKind, ResourceState, Status,
};
use super::resources;
pub use super::resources::{history, operations, role_of};
use super::time::Time;
use crate::secrets::Secrets;

/// Everything that the model needs besides the CIB.
pub struct Context<'a> {
    pub node: &'a str,
    /// Whether the cluster runs on this node and has quorum.
    pub live: bool,
    pub as_of: Time,
    /// False for a CIB from disk, which has no status section.
    pub has_status: bool,
    pub observed: &'a Observed,
    /// The address of each link, by peer and link number.
    pub addresses: &'a BTreeMap<(String, u8), String>,
    /// The hints are last.
    pub problems: &'a [problems::Problem],
    pub secrets: &'a Secrets,
}

/// The scheduler's settings for a CIB of the running cluster.
pub fn input(cib: &Element, now: i64) -> Input {
    Input { now, local_offset: clock::local_offset(now), ..Input::default() }.in_cluster(cib)
}

/// The version of the configuration, without the counter of status updates.
pub fn version(cib: &Element) -> String {
    let version = CibVersion::of(cib);
    format!("{}.{}.0", version.admin_epoch, version.epoch)
}

/// `cluster` is `None` if this process has not seen a CIB, or the caller may read none of it.
pub fn model(cluster: Option<(&View, &Plan)>, context: &Context<'_>) -> Model {
    let mut resources =
        cluster.map(|(view, plan)| resources::all(view, plan, context.secrets)).unwrap_or_default();
    if !context.has_status {
        resources.iter_mut().for_each(|resource| resource.state = ResourceState::Unknown);
    }
    let coverage = cluster.map(|(view, _)| coverage(view, &Known::default())).unwrap_or_default();
    let nodes: Vec<Node> = cluster
        .into_iter()
        .flat_map(|(view, _)| view.sched.node_order.iter().map(move |node| (view, *node)))
        .map(|(view, ix)| node(view, ix, &resources, &coverage, context))
        .collect();
    let (listed, hints) =
        context.problems.split_at(context.problems.partition_point(|it| !it.kind.is_hint()));
    let [problems, hints] = [listed, hints]
        .map(|all| Vec::from_iter(all.iter().map(|it| problem(it, context.secrets))));
    let sched = cluster.map(|(view, _)| &view.sched);
    let votes = context.observed.votes;
    let primitives = resources.iter().filter(|it| it.kind == ResourceKind::Primitive);
    let devices = primitives.clone().filter(|it| it.fence_device);
    let status = Status {
        cluster: sched.and_then(|it| it.options.cluster_name.as_ref()).map(ToString::to_string),
        seen_from: context.node.to_owned(),
        live: context.live,
        as_of: context.as_of,
        version: cluster.map(|(view, _)| version(&view.cib)),
        headline: match (listed, cluster) {
            ([], _) if context.observed.is_engine_only => "All nodes are in the ring.".into(),
            ([], Some((view, plan))) => problems::all_clear(view, plan),
            (all, _) => context.secrets.redact(&problems::headline(all)),
        },
        level: problems.first().map(|worst| worst.level),
        quorum: Quorum {
            has: votes.map(|votes| votes.quorate).or(context.live.then_some(true)),
            votes: votes.map(|votes| votes.total),
            expected: votes.map(|votes| votes.expected),
            needed: votes.map(|votes| votes.needed),
            witness: context
                .observed
                .witness
                .as_ref()
                .map(|it| super::cluster::Witness { host: it.host.clone(), votes: !it.is_lost() }),
        },
        dc: nodes.iter().find(|node| node.dc).map(|node| node.name.clone()),
        at_rest: cluster.is_some_and(|(_, plan)| is_at_rest(plan)),
        nodes: count_by_word(
            NodeState::ALL.iter().map(|it| it.word()),
            nodes.iter().map(|it| it.state.word()),
        ),
        resources: count_by_word(
            ResourceState::ALL.iter().map(|it| it.word()),
            primitives.map(|it| it.state.word()),
        ),
        fencing: Fencing {
            enabled: sched.map(|it| it.options.fencing),
            devices: devices.clone().count(),
            answering: devices.filter(|it| it.state == ResourceState::Running).count(),
            watchdog: coverage.nodes.iter().any(NodeCoverage::relies_on_watchdog),
        },
        maintenance: sched.is_some_and(|it| it.options.maintenance),
        jobs: context.observed.jobs(cluster.map(|(view, _)| view)),
        silenced_hints: Vec::new(),
        cursor: None,
    };
    Model { status, problems, hints, nodes, resources }
}

/// Whether only pseudo-actions are planned, and no action is pending. The DC may disagree, so code
/// that waits passes this to `admin::idle`.
fn is_at_rest(plan: &Plan) -> bool {
    use scheduler::action::flag;
    let is_real = |it: &scheduler::action::Action| it.is(flag::ADDED) && it.not(flag::PSEUDO);
    !plan.actions.iter().any(is_real)
        && plan.cluster().rscs.iter().all(|rsc| rsc.pending_action.is_none())
}

/// Counts how often each of `words` occurs in `found`, including those that do not occur.
fn count_by_word<'a>(
    words: impl Iterator<Item = &'a str>,
    found: impl Iterator<Item = &'a str> + Clone,
) -> BTreeMap<String, usize> {
    words.map(|word| (word.to_owned(), found.clone().filter(|it| *it == word).count())).collect()
}

pub fn problem(problem: &problems::Problem, secrets: &Secrets) -> Problem {
    Problem {
        id: problem.id.clone(),
        level: match problem.level {
            problems::Level::Act => Level::Act,
            problems::Level::Wait => Level::Wait,
            problems::Level::Watch => Level::Watch,
        },
        kind: problem.kind.word().to_owned(),
        subject: problem.subject.to_string(),
        since: problem.since.map(Time::from_s),
        text: secrets.redact(&problem.text),
        says: problem.reason.as_deref().map(|text| secrets.redact(text)),
        now: problem.now.as_deref().map(|text| secrets.redact(text)),
        help: problem.help.clone(),
        command: problem.command.clone(),
        manual: problem.kind.manual(),
        away: problem.unavailable.clone(),
        service: problem.service.clone(),
        services_down: problem.down().to_vec(),
        consequences: Vec::from_iter(BTreeSet::from_iter(
            problem.consequences.iter().map(|(kind, _)| kind.word().to_owned()),
        )),
        typed: (problem.kind, problem.subject.clone()),
    }
}

fn node(
    view: &View,
    ix: NodeIx,
    resources: &[Resource],
    coverage: &Coverage,
    context: &Context<'_>,
) -> Node {
    let sched = &view.sched;
    let n = &sched.nodes[ix];
    let name = n.name.to_string();
    let state = match (n.online, n.unclean) {
        _ if !context.has_status => NodeState::Offline,
        (false, true) => NodeState::Lost,
        _ if n.pending => NodeState::Joining,
        (true, _) if n.shutdown => NodeState::Leaving,
        (true, _) => NodeState::Online,
        (false, false) => NodeState::Offline,
    };
    // Newer controllers store the time of the join in `crmd`, instead of `online`. 0 and 1 are not
    // times.
    let joined = n.state.as_ref().and_then(|state| scan_int(state.get("crmd")?));
    let subject = Subject::Node(name.clone());
    let absent = context.problems.iter().find(|it| it.subject == subject).and_then(|it| it.since);
    let primitives = resources.iter().filter(|it| it.kind == ResourceKind::Primitive);
    let devices = coverage.node(&name).map(NodeCoverage::devices).unwrap_or_default();
    let fence_devices: Vec<String> =
        primitives.clone().map(|it| it.id.clone()).filter(|id| devices.contains(&**id)).collect();
    let ran = primitives.filter(|it| it.instances.iter().any(|instance| instance.node == name));
    let links = context.observed.links.iter().filter(|link| link.peer == name).map(|link| Link {
        number: link.number,
        address: context.addresses.get(&(name.clone(), link.number)).cloned(),
        up: link.up,
    });
    let shown = |(name, value, _): (String, String, _)| {
        let value = context.secrets.shown(&name, &value);
        (name, value)
    };
    Node {
        id: n.id.parse().ok().filter(|_| !sched.is_remote_kind(ix)),
        kind: match (sched.is_guest(ix), sched.is_remote_kind(ix)) {
            (true, _) => NodeKind::Guest,
            (false, true) => NodeKind::Remote,
            (false, false) => NodeKind::Member,
        },
        state,
        clean: !(n.unclean && context.has_status),
        standby: n.standby,
        maintenance: n.maintenance,
        dc: sched.dc == Some(ix),
        since: if n.online { joined.filter(|at| *at > 1) } else { absent }.map(Time::from_s),
        links: links.collect(),
        fencing: fencing(&name, &fence_devices, context),
        fence_devices,
        ran: ran.map(|it| it.id.clone()).collect(),
        attributes: view.attributes(ix).into_iter().map(shown).collect(),
        name,
    }
}

/// The node's pending fencing operation, or else its latest one.
fn fencing(node: &str, devices: &[String], context: &Context<'_>) -> Option<NodeFencing> {
    let mut history: Vec<&FenceEvent> =
        context.observed.fencing.iter().filter(|event| event.target == node).collect();
    history.sort_by_key(|it| (it.state == FenceState::Pending, it.completed, it.nanoseconds));
    let (last, earlier) = history.split_last()?;
    let failed = earlier.iter().rev().take_while(|event| event.state == FenceState::Failed);
    let says = match last.state {
        FenceState::Success => None,
        FenceState::Failed => last.reason.as_deref(),
        FenceState::Pending => failed.clone().next().and_then(|event| event.reason.as_deref()),
    };
    Some(NodeFencing {
        device: devices.first().filter(|_| devices.len() == 1).cloned(),
        action: last.action.clone(),
        state: match last.state {
            FenceState::Success => FencingState::Done,
            FenceState::Failed => FencingState::Failed,
            FenceState::Pending => FencingState::Running,
        },
        attempt: failed.count() + 1,
        at: Some(Time::from_s(last.completed)).filter(|_| last.state != FenceState::Pending),
        says: says.map(|text| context.secrets.redact(text)),
    })
}
