//! Reads the local cluster's current problems ([`status::problems`]), for commands and alert
//! programs.

use std::time::Duration;

use cib::ResultCode;
use events::Filter;
use forecast::{Facts, Voters};
use pacemaker_client::client::Client;
use scheduler::model::NodeKind;
use status::problems::{Kind, Level, Observed, Problem, Votes, problems};
use status::readings::Readings;
use status::{View, incident};

use crate::daemons::{Corosync, Report, absence};
use crate::history::timeline;
use crate::source::CibLocation;

/// The daemons to check, with their IPC services. The CIB manager and pacemakerd are not listed,
/// because the cluster state cannot be read without them.
const DAEMONS: [(&str, &str); 5] = [
    ("pacemaker-fenced", "stonith-ng"),
    ("pacemaker-execd", "lrmd"),
    ("pacemaker-attrd", "attrd"),
    ("pacemaker-schedulerd", "pengine"),
    ("pacemaker-controld", "crmd"),
];
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long before and after a double run the journal is searched for a fencing that explains it.
const FENCING_BEFORE_MS: i64 = 3_600_000;
const FENCING_AFTER_MS: i64 = 60_000;

/// Reads the cluster state and lists its problems.
///
/// # Errors
/// The CIB cannot be read.
pub fn read(
    location: &CibLocation,
    tool: &'static str,
) -> Result<(View, Vec<Problem>), ResultCode> {
    let view = crate::query::cluster_state(location, tool)?;
    let found = of(&view);
    Ok((view, found))
}

/// Lists the problems in `view`, without secrets. For the running local cluster, this also queries
/// the daemons.
pub fn of(view: &View) -> Vec<Problem> {
    list_with_incidents(view, &mut observe(view).observed)
}

/// Like [`of`]. In a quorate cluster that is not recovering, it also simulates the loss of each node.
pub fn with_node_losses(view: &View) -> Vec<Problem> {
    let mut readings = observe(view);
    let found = list_with_incidents(view, &mut readings.observed);
    let outages = &readings.observed.outages;
    let is_recovering = |it: &Problem| {
        it.level == Level::Wait
            || outages.iter().any(|down| it.unavailable.contains(&down.resource))
    };
    if found.iter().any(|it| is_recovering(it) || it.kind == Kind::NoQuorum) {
        return found;
    }
    let survival = forecast::survival::of_each_node(
        &view.cib,
        Facts { readiness: view.readiness.clone(), ..Facts::of_readings(&readings) },
        || false,
    );
    readings.observed.not_survived = survival.unwrap_or_default().not_survived;
    list(view, &readings.observed)
}

/// A remote node has neither corosync nor daemons of its own.
fn has_local_daemons(view: &View) -> bool {
    view.live.as_ref().is_some_and(|live| live.pacemakerd.is_some())
}

fn observe(view: &View) -> Readings {
    let (mut observed, mut engine) = (Observed::default(), None);
    if has_local_daemons(view) {
        // The CIB identifies a cluster node by its corosync id.
        let name = |id: u32| {
            let node = view.sched.nodes.iter().find(|node| node.id == id.to_string())?;
            Some(node.name.to_string())
        };
        let report = Corosync::connect().and_then(|mut it| it.report(name));
        Report::store(report.as_ref().ok(), &mut observed);
        observed.node = report.as_ref().ok().and_then(|it| it.node.clone());
        engine = report.ok().map(|it| it.engine);
        check_daemons(&mut observed);
        observed.ran_twice = ran_twice();
        observed.node_job = crate::node_job::current();
        observed.daemons_outdated = daemons_outdated();
    }
    Readings { observed, engine, ..Readings::default() }
}

/// Reading the journals of all nodes is slow, so this does it only if a node or a service is down.
fn list_with_incidents(view: &View, observed: &mut Observed) -> Vec<Problem> {
    let found = list(view, observed);
    let lacks_node = view.sched.nodes.iter().any(|it| !it.online && it.kind == NodeKind::Cluster);
    if !has_local_daemons(view) || !lacks_node && !found.iter().any(Problem::awaits_recovery) {
        return found;
    }
    let incidents = incident::all(&timeline::read(&Filter::default()).unwrap_or_default().events);
    observed.lost = incident::lost_nodes(&incidents);
    observed.outages = incident::outages(&incidents);
    list(view, observed)
}

fn list(view: &View, observed: &Observed) -> Vec<Problem> {
    let mut found = problems(Some(view), observed);
    if found.iter().any(|problem| problem.reason.is_some()) {
        let secrets = crate::secrets::of(&[&view.cib]);
        found.iter_mut().for_each(|problem| secrets.redact_problem(problem));
    }
    found
}

/// The problems of this node while Pacemaker does not run on it.
pub fn without_pacemaker() -> Vec<Problem> {
    let report = Corosync::connect().and_then(|mut it| it.report(|_| None));
    let connect_error = report.as_ref().err().copied().and_then(absence::of_engine);
    let report = report.ok();
    let node =
        report.as_ref().and_then(|it| it.node.clone()).or_else(|| Some(base::paths::host_name()));
    let mut observed = Observed {
        node,
        connect_error,
        daemons_outdated: daemons_outdated(),
        node_job: crate::node_job::current(),
        ..Observed::default()
    };
    Report::store(report.as_ref(), &mut observed);
    problems(None, &observed)
}

/// The state of the local votequorum, if it responds.
pub fn votes() -> Option<Votes> {
    Corosync::connect().ok()?.votes().ok()
}

/// Who votes in this node's partition, if the engine responds.
pub fn voters() -> Option<Voters> {
    let report = Corosync::connect().ok()?.report(|_| None).ok()?;
    let mut observed = Observed { node: report.node.clone(), ..Observed::default() };
    Report::store(Some(&report), &mut observed);
    Voters::of_readings(&Readings { observed, engine: Some(report.engine), ..Readings::default() })
}

/// See [`Observed::daemons_outdated`]. The other daemons restart together with these two.
pub fn daemons_outdated() -> Vec<String> {
    let outdated = base::program::outdated_processes(&base::program::path());
    let name_of = |pid: &u32| std::fs::read_to_string(format!("/proc/{pid}/comm")).ok();
    let is_outdated =
        |name: &&str| outdated.iter().filter_map(name_of).any(|it| it.trim() == *name);
    ["corosync", "pacemakerd"].into_iter().filter(is_outdated).map(str::to_owned).collect()
}

/// Asks the other nodes only if this one knows of a case: it may have missed the cleanup.
fn ran_twice() -> Vec<incident::RanTwice> {
    let filter =
        Filter { kinds: vec![events::Kind::RanTwice, events::Kind::Cleanup], ..Filter::default() };
    if events::Journal::local().read(&filter).is_ok_and(|it| incident::ran_twice(&it).is_empty()) {
        return Vec::new();
    }
    let read = |filter| incident::ran_twice(&timeline::read(&filter).unwrap_or_default().events);
    let open = read(filter);
    // Whether a fencing has missed its target shows in the other events of that time. A double run
    // stays open for long, so reading all later ones would make each status slow.
    let times = || open.iter().map(|it| it.at.ms());
    let Some((first, last)) = times().min().zip(times().max()) else { return open };
    let (since, until) =
        (events::At(first - FENCING_BEFORE_MS), events::At(last + FENCING_AFTER_MS));
    let explained = read(Filter { since: Some(since), until: Some(until), ..Filter::default() });
    let explain = |it: &incident::RanTwice| {
        let same =
            explained.iter().find(|other| (&other.resource, other.at) == (&it.resource, it.at));
        same.unwrap_or(it).clone()
    };
    open.iter().map(explain).collect()
}

fn check_daemons(observed: &mut Observed) {
    for (daemon, service) in DAEMONS {
        if let Err(error) = Client::connect_within(service, CONNECT_TIMEOUT) {
            observed.daemons_down.push(daemon.to_owned());
            observed.connect_error = observed.connect_error.take().or(absence::of_manager(&error));
        }
    }
}
