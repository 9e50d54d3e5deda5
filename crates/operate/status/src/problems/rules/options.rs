//! The rules about invalid values and cluster options.

use scheduler::model::{self, Message, MessageKind, NodeKind};
use scheduler::options::NoQuorum;
use xml::Element;

use super::Checker::{self, Doctor};
use super::Setup;
use crate::problems::Level::{Act, Watch};
use crate::problems::Severity::{Error, Note, Warning};
use crate::problems::nodes::unless_absent;
use crate::problems::table::{END_MAINTENANCE, row};
use crate::problems::{Kind, Problem, Subject};
use crate::secrets::Secrets;

/// The [`Problem::check`] of a value that does not parse.
pub const INVALID_VALUE: &str = "check_values";

/// The invalid values that the scheduler does not report.
pub fn invalid_values(cib: &Element) -> impl Iterator<Item = Problem> {
    let advice = "correct it with `crm configure edit`";
    cib::invalid::stored(cib).into_iter().map(move |it| Problem {
        check: INVALID_VALUE.into(),
        ..Problem::error(Kind::ConfigurationError, it.to_string(), advice)
    })
}

/// A message of the scheduler. It has the level `act` if it makes `crm_verify` fail.
pub fn of_message(message: &Message) -> Problem {
    let (level, severity, kind) = match message.severity {
        _ if message.kind == MessageKind::NoFencing => (Act, Error, Kind::NoFenceDevice),
        model::Severity::ConfigError => (Act, Error, Kind::ConfigurationError),
        model::Severity::ConfigWarning => (Act, Warning, Kind::ConfigurationWarning),
        model::Severity::Error => (Watch, Error, Kind::SchedulerComplaint),
        model::Severity::Warning => (Watch, Warning, Kind::SchedulerComplaint),
        model::Severity::LogWarning => (Watch, Warning, Kind::SchedulerLog),
        model::Severity::Notice => (Watch, Note, Kind::SchedulerLog),
    };
    Problem { level, check: message.source.into(), ..Problem::new(severity, kind, &message.text) }
}

pub(super) fn errors(setup: &Setup<'_>, checker: Checker) -> Vec<Problem> {
    let mut messages = setup.view.sched.messages.iter().map(of_message);
    let first = messages.find(|it| it.kind == Kind::ConfigurationError);
    let word = |error: Problem| match checker {
        Doctor if error.check == INVALID_VALUE => {
            Problem { check: Kind::Fencing.check().into(), ..error }
        }
        _ => Problem {
            reason: Some(Secrets::new(&setup.view.cib, Default::default()).redact(&error.text)),
            ..row(Watch, error.kind, Subject::Cluster, "The configuration has errors.")
                .help("List the errors and fix them.")
                .command("crm_verify --live-check --verbose", None)
        },
    };
    first.into_iter().chain(invalid_values(&setup.view.cib)).map(word).collect()
}

pub(super) fn quorum_ignored(setup: &Setup<'_>, checker: Checker) -> Vec<Problem> {
    let sched = &setup.view.sched;
    let members = sched.nodes.iter().filter(|it| it.kind == NodeKind::Cluster).count();
    if sched.options.no_quorum_configured != NoQuorum::Ignore
        || setup.node_count.unwrap_or(members) <= 2
    {
        return Vec::new();
    }
    let text = "no-quorum-policy=ignore with more than two nodes: after a split, every partition \
                runs all resources";
    let problem = row(Watch, Kind::QuorumIgnored, Subject::Cluster, format!("{text}."))
        .help("Return to the default.")
        .command("crm configure property no-quorum-policy=stop", None);
    vec![match checker {
        Doctor => problem.worded(Error, text, "set no-quorum-policy=stop (the default)"),
        _ => problem,
    }]
}

pub(super) fn maintenance(setup: &Setup<'_>, checker: Checker) -> Vec<Problem> {
    let sched = &setup.view.sched;
    let options = &sched.options;
    let row = |text| row(Watch, Kind::Maintenance, Subject::Cluster, text);
    vec![match (options.maintenance, checker) {
        (true, Doctor) => row("maintenance-mode is on: resources are not managed").help(""),
        (true, _) => {
            let problem = row("The cluster is in maintenance mode and recovers nothing.")
                .help(END_MAINTENANCE)
                .command("crm maintenance off", None);
            let nodes = sched.node_order.iter().copied();
            unless_absent(problem, sched, nodes.filter(|at| !sched.nodes[*at].running.is_empty()))
        }
        _ if options.stop_all => row("stop-all-resources keeps all resources stopped.")
            .help("Set the option to false to start them.")
            .command("crm configure property stop-all-resources=false", None),
        _ => return Vec::new(),
    }]
}
