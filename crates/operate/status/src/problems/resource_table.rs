//! Converts each finding about a resource to a [`Problem`], with its level, headline and advice. The
//! texts and commands for a part of a service name that service.

use base::text::shell_word;
use pacemaker_client::retry_delay::Notice;
use scheduler::model::Role;

use super::exclusions::{Barrier, Exclusions};
use super::naming::{Name, Parts};
use super::table::{NOTHING_YET, Row, names, row};
use super::tickets::Lack;
use super::{Cause, Kind, Level, Problem, Subject};
use crate::facts::Failure;
use crate::incident::time_of_day;

/// The data of a problem, without its texts. A resource that `runs` only lacks its promoted instance.
pub(super) enum ResourceFinding<'a> {
    Starting { node: &'a str, failure: Option<&'a Failure> },
    StartsNowhere(&'a Failure),
    StartsLater { failure: &'a Failure, at: i64, is_soon: bool },
    StaysDown { runs: bool },
    NotAllowed { runs: bool, causes: &'a [Cause], exclusions: &'a Exclusions },
    TicketLost { ticket: &'a str, lack: Lack, runs: bool },
    Promoting { node: Option<&'a str> },
    Blocked(Option<&'a Failure>),
    MultipleActive { nodes: &'a [String], role: Role, is_managed: bool, fenced: Option<&'a str> },
    ActionRepeats(&'a Notice),
    FenceDeviceDown,
    FenceDeviceNotAllowed { causes: &'a [Cause], exclusions: &'a Exclusions },
    Failed(&'a Failure),
    FailsRepeatedly { failure: &'a Failure, count: i32, threshold: Option<i32> },
    Unmanaged { maintenance: bool },
}

const CLEAN_UP: &str = "Fix the cause, then clean up the failures so that the cluster retries.";
const TRY_AGAIN: &str = "Then let the cluster try again.";

impl ResourceFinding<'_> {
    #[rustfmt::skip]
    pub(super) fn problem(&self, name: Name<'_>) -> Problem {
        use Level::{Act, Wait, Watch};
        let row = |level, kind, text: String| row(level, kind, Subject::Resource(name.id.into()), text);
        let device_down = || row(Watch, Kind::FenceDeviceDown, format!("The fence device {name} does not run."));
        // `then` is for a service, and `plain` for another resource.
        let retry = |row: Row, failure: &Failure, then: &str, plain: &str| {
            let help = match (name.service(), name.logs_about(&failure.rsc)) {
                (None, _) => plain.to_owned(),
                (_, Some(logs)) => format!("Find the cause with `{logs}`, and fix it. {then}"),
                (_, None) => format!("Fix the cause. {then}"),
            };
            row.help(help).with_command(name.retry())
        };
        match *self {
            Self::Starting { node, failure } => {
                let text = match failure {
                    Some(failure) => format!("{name} is recovering: {}.", name.clause(failure)),
                    None => format!("{name} does not run yet."),
                };
                row(Wait, Kind::ResourceStopped, text)
                    .now(format!("The cluster is starting it on {node}."))
                    .help(NOTHING_YET)
            }
            Self::StartsNowhere(failure) => {
                let row = row(Act, Kind::ResourceStopped, format!("{name} cannot start on any node."))
                    .now(format!("The cluster stopped retrying after {}.", name.clause(failure)));
                retry(row, failure, TRY_AGAIN, CLEAN_UP)
            }
            Self::StartsLater { failure, at, is_soon } => {
                let row = row(if is_soon { Wait } else { Act }, Kind::ResourceStopped,
                    format!("{name} does not run: {}.", name.clause(failure)))
                    .now(format!("The cluster tries again at {}.", time_of_day(at.saturating_mul(1000))));
                // A service that has failed on every node is unlikely to heal before that attempt.
                if is_soon && name.service().is_none() { row.help(NOTHING_YET) }
                else { retry(row, failure, "Then wait, or let the cluster try again at once.", CLEAN_UP) }
            }
            Self::StaysDown { runs } => {
                let (kind, text) = match runs {
                    true => (Kind::NotPromoted, format!("{name} stays without a promoted instance.")),
                    false => (Kind::ResourceStopped, format!("{name} stays down.")),
                };
                let late = "The recovery has not succeeded within two minutes. Find out what fails or takes so much time, and fix it.";
                match name.logs() {
                    Some(logs) => row(Act, kind, text).help(format!("{late} Then run `{}`.", name.retry())).with_command(logs),
                    None => row(Act, kind, text).help(late).command("quorate incident", None),
                }
            }
            Self::NotAllowed { runs, causes, exclusions } => not_allowed(name, runs, causes, exclusions),
            Self::TicketLost { ticket, lack, runs } => {
                let state = if runs { "has no promoted instance" } else { "does not run" };
                let (why, help) = match lack {
                    Lack::Standby => (format!("the ticket {ticket} is in standby"),
                        "Grant the ticket to another site, or activate it here again."),
                    Lack::Lost | Lack::NeverGranted => (format!("it has lost the ticket {ticket}"),
                        "Check that another site has the ticket, and runs the service. Otherwise grant it again."),
                };
                row(Watch, Kind::TicketLost, format!("{name} {state} at this site: {why}."))
                    .now("This cluster cannot see whether it runs at another site.")
                    .help(help)
                    .command("booth list", None)
            }
            Self::Promoting { node } => {
                row(Wait, Kind::NotPromoted, format!("{name} has no promoted instance yet."))
                    .now(match node {
                        Some(node) => format!("The cluster is promoting it on {node}."),
                        None => "The cluster is starting its instances.".into(),
                    })
                    .help(NOTHING_YET)
            }
            Self::Blocked(failure) => {
                let cause = failure.map(|failure| format!(": {}", name.clause(failure))).unwrap_or_default();
                let help = match name.part(name.id) {
                    Some(part) => format!("Stop {part} by hand and fix the cause. {TRY_AGAIN}"),
                    None => "Stop it by hand and fix the cause, then clean up the failures.".into(),
                };
                row(Act, Kind::ResourceBlocked, format!("{name} is blocked{cause}."))
                    .now("The cluster neither stops nor starts it.")
                    .help(help)
                    .with_command(name.retry())
            }
            Self::MultipleActive { nodes, role, is_managed, fenced } => {
                let (state, doing, remedy, cause) = match role {
                    Role::Promoted => ("promoted", "demoting or stopping", "Demote", "Check its data. Make sure that only the cluster promotes it."),
                    _ => ("active", "stopping", "Stop", "Make sure that only the cluster starts it: for example, disable its systemd unit."),
                };
                let part = name.part(name.id).map(|it| format!(": {it}")).unwrap_or_default();
                let active = |level| row(level, Kind::MultipleActive, format!("{name} is {state} on {} at once{part}.", names(nodes)));
                let missed = fenced.map(|node| format!(" {node} was fenced within the last hour. If its uptime shows no restart \
                                                        since, the fencing missed its target: check the device's plugs."));
                if is_managed {
                    active(Wait).now(format!("The cluster is {doing} it on some or all of these nodes."))
                        .help(format!("{cause}{}", missed.unwrap_or_default()))
                } else {
                    active(Act).help(format!("{remedy} it by hand on all nodes but one, then probe it again. Also check its data.{}", missed.unwrap_or_default()))
                        .command("crm resource refresh", Some(name.id))
                }
            }
            Self::ActionRepeats(notice) => {
                let row = row(Watch, Kind::ActionRepeats, format!("{}.", notice.description()))
                    .now("The cluster is delaying the retries.");
                match (name.service(), name.logs_about(name.id)) {
                    (_, Some(logs)) => row.help("Read the service's log and fix the cause.").with_command(logs),
                    (Some(_), None) => row.help(format!("Fix the cause. {TRY_AGAIN}")).with_command(name.retry()),
                    (None, None) => row.help("Read the log of that node and fix the cause.").command("crm history log", Some(&notice.node)),
                }
            }
            Self::FenceDeviceDown => {
                device_down()
                    .help("Check the device and its parameters, then clean up its failures.")
                    .with_command(name.retry())
            }
            Self::FenceDeviceNotAllowed { causes, exclusions } => {
                let Problem { now, help, command, .. } = not_allowed(name, false, causes, exclusions);
                Problem { now, command, ..device_down().help(help) }
            }
            Self::Failed(failure) => retry(
                row(Watch, Kind::ResourceFailed, format!("{name} runs, but {}.", name.clause(failure))),
                failure,
                "Then let the cluster forget the failure, which can keep the service off that node.",
                "Find the cause, then clean up: failures can keep a resource off a node.",
            ),
            Self::FailsRepeatedly { failure, count, threshold } => {
                let node = &failure.node;
                let now = match (threshold, name.part(name.id)) {
                    (Some(limit), Some(part)) if count >= limit => format!("The failures of {part} keep it off {node}."),
                    (Some(limit), Some(part)) => format!("It may stay there until {part} has failed {limit} times."),
                    (Some(limit), None) if count >= limit => format!("migration-threshold={limit} keeps it off {node}."),
                    (Some(limit), None) => format!("It may stay there until it reaches migration-threshold={limit}."),
                    (None, _) => "It has no migration-threshold, so these failures do not move it to another node.".into(),
                };
                let row = row(Act, Kind::ResourceFailed, format!("{name} has failed {count} times on {node}.")).now(now);
                retry(row, failure, "Then let the cluster forget the failures.", "Fix the cause, then clean up the failures.")
            }
            Self::Unmanaged { maintenance } => {
                let (state, command) = match maintenance {
                    true => ("in maintenance mode", "crm maintenance off"),
                    false => ("unmanaged", "crm resource manage"),
                };
                row(Watch, Kind::ResourceUnmanaged, format!("{} is {state}, so the cluster will not recover it.", name.id))
                    .help("Let the cluster manage it again when the work is done. If you have started or stopped it by hand, first run crm resource refresh for it.")
                    .command(command, Some(name.id))
            }
        }
    }
}

/// Replaces the command that cleans up a part by that for its service.
pub(super) fn with_retry(problem: Problem, parts: &Parts<'_>) -> Problem {
    let retry = match &problem.subject {
        Subject::Resource(id) => parts.name(id).verb("retry"),
        _ => None,
    };
    Problem { command: retry.or(problem.command), ..problem }
}

/// The problem of a resource that the plan leaves down or, if it `runs`, unpromoted. The advice is
/// for the first of the `causes`.
#[rustfmt::skip]
fn not_allowed(name: Name<'_>, runs: bool, causes: &[Cause], exclusions: &Exclusions) -> Problem {
    let is_unknown = causes == [Cause::Configuration] && exclusions.barrier.is_none();
    let (kind, text) = match (runs, causes.first()) {
        (true, _) => (Kind::NotPromoted, format!("{name} has no promoted instance.")),
        (false, Some(Cause::Probe(node))) if name.service().is_some() => (Kind::ResourceStopped, format!("{name} waits until the cluster runs on {node}.")),
        (false, Some(Cause::Probe(node))) => (Kind::ResourceStopped, format!("{name} waits for a probe on {node}.")),
        (false, _) if is_unknown => (Kind::ResourceStopped, format!("{name} does not run.")),
        (false, _) => (Kind::ResourceStopped, format!("{name} cannot run on any node.")),
    };
    let mut row = row(Level::Act, kind, Subject::Resource(name.id.into()), text);
    if let Some(now) = sentences(causes, exclusions, name.parts) {
        row = row.now(now);
    }
    let explain = |problem: Problem| problem.command("quorate explain", Some(name.id));
    let is_part = name.service().is_some();
    let start = if is_part { "systemctl start pacemaker" } else { "crm cluster start" };
    match causes.first() {
        Some(Cause::Probe(node)) => row.help(format!("Run {start} on {node}. Only if the others keep quorum, you can stop Corosync there instead.")),
        Some(Cause::Stop(node) | Cause::Offline(node)) => row.help(format!("Run {start} on {node}.")),
        Some(Cause::Fencing(node)) => explain(row.help(format!("Make sure that {node} is fenced."))),
        Some(Cause::Resource(other)) => match name.parts.service(other).or(name.parts.is_service(other).then_some(other)) {
            Some(service) if Some(service) != name.service() => {
                row.help(format!("Find out why {service} does not run, and fix that.")).command("quorate status", Some(service))
            }
            _ => row.help(format!("Find out what prevents {other}, and fix that.")).command("quorate explain", Some(other)),
        },
        Some(Cause::Lock(node)) if is_part => row.help(format!("Run {start} on {node}.")),
        Some(Cause::Lock(node)) => row.help(format!("Run {start} on {node}, or end the lock."))
            .command(&format!("crm_resource --refresh --resource {} --node", shell_word(name.id)), Some(node)),
        Some(Cause::Failure(_)) if is_part => row.help(format!("Fix the cause. {TRY_AGAIN}")).with_command(name.retry()),
        Some(Cause::Failure(_)) => row.help(CLEAN_UP).with_command(name.retry()),
        Some(Cause::Standby(node)) => row.help("End the standby of a node.")
            .command(if is_part { "quorate undrain" } else { "crm node online" }, Some(node)),
        // The node's own problem has the command.
        Some(Cause::Maintenance(_)) if is_part => row.help("End the maintenance mode of a node."),
        Some(Cause::Maintenance(node)) => row.help("End the maintenance mode of a node.").command("crm node ready", Some(node)),
        Some(Cause::PromotionScore(_)) => explain(row.help("Check the promotion scores that its agent sets.")),
        _ => explain(row.help(match exclusions.barrier {
            Some(Barrier::Health) => "Repair what has made a node unhealthy. It returns when its #health attributes are green.",
            Some(Barrier::Capacity) => "Free or add capacity on a node.",
            Some(Barrier::Constraint) => "Change that constraint, or what its rule depends on.",
            None => "The cause is unknown. The command shows what the scheduler has considered.",
        })),
    }
}

/// One sentence for each kind of the sorted `causes`, and then the `exclusions`.
#[rustfmt::skip]
pub(super) fn sentences(causes: &[Cause], exclusions: &Exclusions, parts: &Parts<'_>) -> Option<String> {
    let mut all: Vec<(&str, Vec<String>)> = Vec::new();
    for cause in causes {
        let (pattern, name) = match cause {
            Cause::Probe(it) => ("It starts only after a probe on {}, where Corosync runs but Pacemaker has not joined.", &**it),
            Cause::Stop(it) => ("It waits for a stop on {}, where Corosync runs but Pacemaker has not joined.", &**it),
            Cause::Fencing(it) => ("It waits for the fencing of {}.", &**it),
            Cause::Resource(it) => ("It waits for {}.", parts.service(it).unwrap_or(it)),
            Cause::Lock(it) => ("shutdown-lock ties it to {}.", &**it),
            Cause::Failure(it) => ("Failures keep it off {}.", &**it),
            Cause::Standby(it) => ("Standby keeps it off {}.", &**it),
            Cause::Maintenance(it) => ("Maintenance mode keeps it off {}.", &**it),
            Cause::Offline(it) => ("Pacemaker is not online on {}.", &**it),
            Cause::PromotionScore(it) => ("Its agent allows no promotion on {}.", &**it),
            Cause::Configuration => continue,
        };
        match all.last_mut().filter(|it| it.0 == pattern) {
            Some((_, listed)) if listed.iter().any(|it| it == name) => {}
            Some((_, listed)) => listed.push(name.into()),
            None => all.push((pattern, vec![name.into()])),
        }
    }
    let mut all = Vec::from_iter(all.iter().map(|(pattern, listed)| pattern.replace("{}", &names(listed))));
    all.extend(Some(exclusions.text.clone()).filter(|it| !it.is_empty()));
    (!all.is_empty()).then(|| all.join(" "))
}
