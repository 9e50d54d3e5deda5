//! The rules about the nodes' [readiness](crate::readiness).

use std::collections::BTreeMap;

use scheduler::unready::Unready;
use scheduler::whatif::Placement;

use super::{Checker, Setup};
use crate::View;
use crate::incident::time_of_day;
use crate::model::ReadyState;
use crate::problems::naming::Parts;
use crate::problems::table::{Finding, names, row};
use crate::problems::{Kind, Level, Problem, Service, Severity, Subject, services};
use crate::readiness::{CheckResult, Judge, LostAnswer, Note, Readiness, joined};

const CHECK_AGAIN: &str = "quorate doctor";

fn online(view: &View) -> impl Iterator<Item = &str> + Clone {
    let nodes = view.sched.node_order.iter().filter(|it| !view.sched.is_bundle_node(**it));
    nodes
        .map(|it| &view.sched.nodes[*it])
        .filter(|it| it.online && !it.unclean)
        .map(|it| it.name.as_str())
}

fn checked_services(view: &View) -> Vec<Service> {
    let mut all = if view.readiness.hosts.is_empty() { Vec::new() } else { services(view) };
    let is_wanted = |rsc: &_| !view.sched.is_disabled(*rsc);
    all.retain(|it| !it.is_fence_device(&view.sched) && it.instances.iter().any(is_wanted));
    all
}

fn warning(problem: Problem) -> Problem {
    Problem { severity: Severity::Warning, ..problem }
}

/// The nodes that have each value.
fn by_value<'a, T: Ord>(all: impl Iterator<Item = (&'a str, T)>) -> BTreeMap<T, Vec<String>> {
    let mut found: BTreeMap<T, Vec<String>> = BTreeMap::new();
    all.for_each(|(node, value)| found.entry(value).or_default().push(node.into()));
    found
}

/// The list has one problem of a kind for each subject.
fn merged(all: impl Iterator<Item = Problem>) -> Option<Problem> {
    all.reduce(|first, next| Problem { text: format!("{} {}", first.text, next.text), ..first })
}

fn not_ready(level: Level, id: &str, text: String) -> Problem {
    let problem = row(level, Kind::NotReady, Subject::Resource(id.into()), text)
        .help("Repair the node, or ban the resource from it. Then check again.");
    warning(problem.command(CHECK_AGAIN, None))
}

pub(super) fn takeovers(Setup { view, .. }: &Setup<'_>, checker: Checker) -> Vec<Problem> {
    let placement = std::cell::LazyCell::new(|| view.sched.placement());
    let (mut found, mut ready, mut unknown) = (Vec::new(), Vec::new(), Vec::new());
    let parts = std::cell::LazyCell::new(|| Parts::of(&view.sched));
    for Service { id, instances, failures, .. } in &checked_services(view) {
        let name = parts.name(id).chosen();
        let judge = view.readiness.judge(&placement, view.now);
        let nodes = online(view).filter(|node| !view.readiness.is_banned(id, node));
        let answers = Vec::from_iter(nodes.map(|node| judge.answer(id, node)));
        let is_active = |node: &str| placement.of(id).iter().any(|it| it.0 == node);
        let (bad, usable): (Vec<_>, Vec<_>) =
            answers.iter().partition(|it| it.state == ReadyState::NotReady);
        // A resource that is down has its own problem.
        let is_urgent = placement.of(id).len() == 1
            && instances.iter().all(|it| view.sched.rscs[*it].managed)
            && bad.iter().any(|it| !is_active(&it.node))
            && usable.iter().all(|it| is_active(&it.node));
        let causes = by_value(bad.iter().map(|it| (&*it.node, (is_active(&it.node), &it.reason))));
        let problem = merged(causes.into_iter().map(|((is_active, why), nodes)| {
            let (nodes, why) = (names(&nodes), why.as_deref().unwrap_or_default());
            let text = match is_active {
                true => {
                    format!("{name} is active on {nodes}, but lacks what it needs there: {why}.")
                }
                false => format!("{nodes} cannot run {name}: {why}."),
            };
            not_ready(if is_urgent { Level::Act } else { Level::Watch }, id, text)
        }));
        let now = is_urgent.then(|| "It runs, but no node could take it over.".into());
        match problem {
            Some(problem) => found.push(Problem { now, ..problem }),
            // The checks have missed the cause, and the failure has its own problem.
            None if failures.iter().any(|it| it.task == "start") => {}
            None if usable.iter().all(|it| it.state == ReadyState::Ready) => ready.push(id.clone()),
            None => unknown.push(id.clone()),
        }
    }
    if checker == Checker::Doctor && !ready.is_empty() {
        found.push(Problem::good(
            Kind::Readiness,
            format!("the online nodes are ready for {}", names(&ready)),
        ));
    }
    if checker == Checker::Doctor && !unknown.is_empty() {
        let text =
            format!("unknown for {}; `quorate status readiness` has the reasons", names(&unknown));
        found.push(Problem::note(Kind::Readiness, text));
    }
    found
}

/// The starts and promotions of a plan on nodes that are not known to be ready.
pub fn of_arrivals(view: &View, judge: Judge<'_>, after: &Placement) -> Vec<Problem> {
    let parts = Parts::of(&view.sched);
    let all = judge.arrivals(after).into_iter().map(|(id, answer)| {
        let text = answer.sentence(parts.name(id).chosen());
        match answer.state {
            ReadyState::NotReady => not_ready(Level::Watch, id, text),
            _ => Problem::note(Kind::Readiness, text),
        }
    });
    all.collect()
}

/// The resources of `restarted` that would not start again on their node.
pub fn of_restarts(view: &View, judge: Judge<'_>, restarted: &[&str]) -> Vec<Problem> {
    let (parts, placement) = (Parts::of(&view.sched), view.sched.placement());
    let mut all = judge.unready();
    all.retain(|it| {
        it.fails_to_start
            && restarted.contains(&&*it.resource)
            && placement.of(&it.resource).iter().any(|at| at.0 == it.node)
    });
    let problem = |Unready { resource, node, why, .. }| {
        let name = parts.name(&resource).chosen();
        not_ready(
            Level::Watch,
            &resource,
            format!("{name} would not start again on {node}: {why}."),
        )
    };
    all.into_iter().map(problem).collect()
}

pub fn of_resource_risk(id: &str, nodes: &[String], note: &Note) -> Problem {
    risk(id, id, nodes, note)
}

fn risk(id: &str, name: &str, nodes: &[String], note: &Note) -> Problem {
    let kind =
        if note.verdict == CheckResult::Hint { Kind::NotPrepared } else { Kind::ResourceUnsafe };
    let text = format!("{name} on {}: {}.", names(nodes), note.text);
    let problem = row(Level::Watch, kind, Subject::Resource(id.into()), text);
    warning(problem.help("Correct this, then check again.").command(CHECK_AGAIN, None))
}

fn resource_notes(view: &View, verdict: CheckResult) -> impl Iterator<Item = Problem> {
    let placement = std::cell::LazyCell::new(|| view.sched.placement());
    let parts = std::cell::LazyCell::new(|| Parts::of(&view.sched));
    checked_services(view).into_iter().filter_map(move |Service { id, failures, .. }| {
        let judge = view.readiness.judge(&placement, view.now);
        let of = |node| {
            let host = &view.readiness.hosts.get(node)?.found;
            // The service may have failed or moved since the node asked it.
            let is_current = |it: &&LostAnswer| {
                failures.is_empty() && placement.of(&id).iter().any(|at| at.0 == it.server)
            };
            let lost = host.lost_answers.get(&id).filter(is_current).map(|it| it.note.clone());
            let own = host.resources.get(&id)?.iter().cloned().chain(lost);
            Some(own.chain(judge.differences(&id, node)).map(move |it| (node, it)))
        };
        let notes =
            by_value(online(view).filter_map(of).flatten().filter(|it| it.1.verdict == verdict));
        merged(notes.iter().map(|(note, nodes)| risk(&id, parts.name(&id).chosen(), nodes, note)))
    })
}

fn unsent_alerts(view: &View) -> Option<Problem> {
    let of =
        |node| Some(view.readiness.hosts.get(node)?.found.alerts.iter().map(move |it| (node, it)));
    // A role may hide the alerts, and one may have been deleted since the round.
    let alerts = view.cib.at(&["configuration", "alerts"])?;
    let is_known =
        |note: &Note| note.text.split(' ').any(|id| alerts.child_with_id("alert", id).is_some());
    let notes = by_value(online(view).filter_map(of).flatten().filter(|it| is_known(it.1)));
    merged(notes.into_iter().map(|(note, nodes)| {
        let text = format!("On {}, {}.", names(&nodes), note.text);
        let problem = row(Level::Watch, Kind::NotPrepared, Subject::Cluster, text);
        warning(problem.help("Correct this, then check again.").command(CHECK_AGAIN, None))
    }))
}

/// The notes with this verdict on the node's next boot.
pub fn of_rejoin(readiness: &Readiness, node: &str, verdict: CheckResult) -> Option<Problem> {
    let why = joined(&readiness.hosts.get(node)?.found.rejoin, verdict)?;
    let (kind, claim) = match verdict {
        CheckResult::Fails => (Kind::WouldNotRejoin, "would not rejoin"),
        CheckResult::Risk => (Kind::WouldNotRejoin, "may not rejoin"),
        CheckResult::Hint => (Kind::NotPrepared, "would not rejoin by itself"),
        _ => return Some(Problem::note(Kind::Readiness, format!("not checked on {node}: {why}"))),
    };
    let text = format!("{node} {claim} after a reboot: {why}.");
    let problem = row(Level::Watch, kind, Subject::Node(node.into()), text)
        .help("Correct this before the node restarts. Then check again.");
    Some(warning(problem.command(CHECK_AGAIN, None)))
}

pub(super) fn hosts(Setup { view, .. }: &Setup<'_>, checker: Checker) -> Vec<Problem> {
    let mut found = Vec::from_iter(resource_notes(view, CheckResult::Risk));
    for node in online(view) {
        found.extend(merged(
            [CheckResult::Fails, CheckResult::Risk]
                .into_iter()
                .filter_map(|it| of_rejoin(&view.readiness, node, it)),
        ));
        found.extend(
            of_rejoin(&view.readiness, node, CheckResult::Unchecked)
                .filter(|_| checker == Checker::Doctor),
        );
        let outdated = view.readiness.hosts.get(node).map(|it| &it.found.outdated);
        let problem = |daemons| Finding::RestartPending { node: Some(node), daemons }.problem();
        found.extend(outdated.map(Vec::as_slice).filter(|it| !it.is_empty()).map(problem));
    }
    found.extend(of_late_nodes(&view.readiness));
    found
}

pub fn of_late_nodes(Readiness { late, .. }: &Readiness) -> Option<Problem> {
    let text = format!("The readiness of {} is unknown: no new results have arrived.", names(late));
    let help = "look for a command or mount that hangs";
    (!late.is_empty()).then(|| Problem::warning(Kind::Readiness, text, help))
}

pub(super) fn hints(Setup { view, .. }: &Setup<'_>, _: Checker) -> Vec<Problem> {
    let nodes = online(view).filter_map(|node| of_rejoin(&view.readiness, node, CheckResult::Hint));
    nodes.chain(resource_notes(view, CheckResult::Hint)).chain(unsent_alerts(view)).collect()
}

pub(super) fn devices(Setup { view, .. }: &Setup<'_>, _: Checker) -> Vec<Problem> {
    let mut found: BTreeMap<&str, Vec<Problem>> = BTreeMap::new();
    for node in online(view).filter(|_| view.sched.options.fencing) {
        for (id, device) in view.readiness.fencing.get(node).into_iter().flat_map(|it| &it.found) {
            let bad = device.targets.iter().filter(|it| it.1.verdict <= CheckResult::Risk);
            let at = time_of_day(device.asked_at.saturating_mul(1000));
            for (note, targets) in by_value(bad.map(|(target, note)| (&**target, note))) {
                let verb =
                    if note.verdict == CheckResult::Fails { "cannot" } else { "may fail to" };
                let text =
                    format!("{node} {verb} fence {} with {id}: {}.", names(&targets), note.text);
                let problem = row(
                    Level::Watch,
                    Kind::FenceDeviceUnusable,
                    Subject::Resource(id.clone()),
                    text,
                )
                .now(format!("{node} asked the device at {at}."))
                .help(
                    "Check the device's login, plug and network from that node. Then ask it \
                           again: a node waits 15 minutes or more after a failure.",
                )
                .command("quorate doctor --fence-devices", None);
                found.entry(id).or_default().push(warning(problem));
            }
        }
    }
    let found = found.into_values().filter_map(|all| merged(all.into_iter()));
    found.chain(unfinished_devices(view)).collect()
}

fn unfinished_devices(View { readiness, now, .. }: &View) -> impl Iterator<Item = Problem> {
    let all = readiness.asking.iter().map(|it| (&**it, readiness.has_old_fencing_report(it, *now)));
    by_value(all).into_iter().map(|(is_old, nodes)| {
        let unknown = format!("unknown whether {} can reach the fence devices", names(&nodes));
        if is_old {
            let text = format!("It is {unknown}: the checks do not finish, or a clock is wrong.");
            return Problem::warning(Kind::Readiness, text, "look for a fence agent that hangs");
        }
        let text = format!(
            "{unknown} now; the nodes ask them in turn, so run `quorate status readiness` in a \
             few minutes"
        );
        Problem::note(Kind::Readiness, text)
    })
}
