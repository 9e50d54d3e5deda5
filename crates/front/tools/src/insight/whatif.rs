//! `quorate whatif`: simulates events and shows the resulting actions and placement.

use std::sync::Arc;

use admin::source::CibLocation;
use base::CrmExit;
use cli::{Command, Parsed, flag, value};
use ecow::EcoString;
use forecast::json::whatif_json;
use forecast::{Facts, Forecast, Forecaster, Voters};
use scheduler::explain::list;
use scheduler::model::Role;
use scheduler::simulate::OpSpec;
use scheduler::whatif::{Change, EventError, Events};
use xml::Element;

use super::{State, common_options, read_document};
use crate::output::{self, Fail, Out};

pub fn command() -> Command {
    output::with_old_options(
        cli::command("whatif", "predict how the cluster would react to an event")
            .args([
                value("node-down", 'd', "NODE", "the node leaves cleanly"),
                value("node-fail", 'f', "NODE", "the node fails"),
                value("standby", 's', "NODE", "the node is put into standby"),
                value("online", 'u', "NODE", "the node comes online and leaves standby")
                    .alias("node-up"),
                value(
                    "resource-fail",
                    'r',
                    "RSC[@NODE]",
                    "a monitor finds the resource not running",
                ),
                value("op-fail", 'F', "OPSPEC", "this action fails: RSC_TASK_INTERVAL@NODE=RC"),
                value(
                    "cib",
                    'c',
                    "FILE",
                    "use the configuration in this file with the current status",
                ),
                value("quorum", 'q', "yes|no", "the partition gains or loses quorum"),
                flag("witness-fail", ' ', "the witness fails"),
                value("ticket-grant", 'g', "TICKET", "the ticket is granted"),
                value("ticket-revoke", ' ', "TICKET", "the ticket is revoked"),
                flag("all", 'a', "list where all resources end, not only those that change"),
            ])
            .args(common_options())
            .after_help("Exit status: 0 all that should run would run, 1 something would not."),
    )
}

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run_own("quorate whatif", command(), args, |parsed, out| work(location, parsed, out))
}

fn parse_events(parsed: &Parsed) -> Result<Events, Fail> {
    let list = |name: &'static str| parsed.values(name).map(str::to_owned).collect();
    let quorum = match parsed.value("quorum") {
        None => None,
        Some(word) => Some(
            scheduler::text::parse_bool(word)
                .ok_or_else(|| Fail::usage(format!("`{word}` is neither yes nor no (--quorum)")))?,
        ),
    };
    let resource_fail = parsed
        .values("resource-fail")
        .map(|word| match word.split_once('@') {
            Some((rsc, node)) => (rsc.to_owned(), Some(node.to_owned())),
            None => (word.to_owned(), None),
        })
        .collect();
    let configuration = parsed
        .value("cib")
        .map(|path| -> Result<Element, Fail> {
            let document = read_document(path)?;
            Ok(match document.name() {
                "cib" => document,
                "configuration" => Element::new("cib").with_child(document),
                other => {
                    let message = format!(
                        "{path}: the root element is <{other}>, not <cib> or <configuration>; \
                         --cib needs a complete configuration"
                    );
                    return Err(Fail::new(CrmExit::Dataerr, message));
                }
            })
        })
        .transpose()?;
    let op_fail = parsed.values("op-fail").map(OpSpec::parse);
    let op_fail = op_fail.collect::<Result<Vec<_>, _>>().map_err(Fail::usage)?;
    Ok(Events {
        node_down: list("node-down"),
        node_fail: list("node-fail"),
        standby: list("standby"),
        online: list("online"),
        resource_fail,
        leaving: Vec::new(),
        witness_fails: parsed.has("witness-fail"),
        op_fail,
        quorum,
        ticket_grant: list("ticket-grant"),
        ticket_revoke: list("ticket-revoke"),
        configuration: configuration.map(Into::into),
    })
}

fn event_failure(error: EventError) -> Fail {
    let exit = match error {
        EventError::NoNode(_) | EventError::NoResource(_) => CrmExit::Nosuch,
        EventError::NotRunning(_) | EventError::Collective(_) => CrmExit::Usage,
    };
    Fail::new(exit, error.to_string())
}

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let events = parse_events(parsed)?;
    let state = State::read(location, "whatif", parsed)?;
    let Facts { voters, readiness } = state.facts(location);
    if events.witness_fails && !voters.as_ref().is_some_and(Voters::has_witness) {
        return Err(Fail::usage("--witness-fail needs a node of a running cluster with a witness"));
    }
    let readiness = match &events.configuration {
        Some(changed) => Arc::unwrap_or_clone(readiness).valid_for(&state.cib, changed).into(),
        None => readiness,
    };
    let (before, facts) =
        (scheduler::status(&state.cib, state.input()), Facts { voters, readiness });
    let forecaster = Forecaster::new(&before, state.input(), &facts);
    let mut forecast = forecaster.predict(&state.cib, &events).map_err(event_failure)?;
    forecaster.add_earlier_outages(&mut forecast);
    if parsed.has("json") {
        out.line(&base::json::pretty(&whatif_json(&forecast)));
    } else {
        out.text(&text(&forecast, parsed.has("all")));
    }
    let all_well = forecast.end.stable && forecast.lost.is_empty();
    Ok(if all_well { CrmExit::Ok } else { CrmExit::Error })
}

/// Lists the nodes on which a resource runs, such as "n1 (Promoted)", or returns "nowhere".
fn places(places: &[(EcoString, Role)]) -> String {
    let words: Vec<String> = places
        .iter()
        .map(|(node, role)| match role {
            Role::Promoted => format!("{node} (Promoted)"),
            _ => node.to_string(),
        })
        .collect();
    if words.is_empty() { "nowhere".into() } else { list(&words) }
}

/// Formats the forecast. `all` adds the final placement of every resource.
pub(crate) fn text(forecast: &Forecast, all: bool) -> String {
    let mut lines: Vec<String> = Vec::new();
    if !forecast.events.is_empty() {
        lines.push("If this happens:".into());
        lines.extend(forecast.events.iter().map(|event| format!("  {event}")));
        lines.push(String::new());
    }
    if forecast.end.transitions.is_empty() {
        lines.push("The cluster has nothing to do.".into());
    }
    for (n, summary) in forecast.end.transitions.iter().enumerate() {
        lines.push(if n == 0 { "the cluster does this:".into() } else { "and then:".to_owned() });
        lines.extend(summary.iter().map(|line| format!("  {}", line.text)));
        if summary.is_empty() {
            lines.push("  (only checks and monitors)".into());
        }
    }
    lines.push(String::new());
    if forecast.changes.is_empty() {
        lines.push("Everything runs where it runs now.".into());
    } else {
        lines.push("In the end:".into());
        for change in &forecast.changes {
            let Change { resource, what, from, to } = change;
            lines.push(match *what {
                "starts" => format!("  {resource} starts on {}", places(to)),
                "stops" => format!("  {resource} no longer runs (was on {})", places(from)),
                "moves" => {
                    format!("  {resource} moves from {} to {}", places(from), places(to))
                }
                "promotes" | "demotes" => format!("  {resource} is on {}", places(to)),
                _ => format!("  {resource} was on {}, is on {}", places(from), places(to)),
            });
        }
    }
    if !forecast.end.restarted.is_empty() {
        let names: Vec<String> = forecast.end.restarted.iter().map(ToString::to_string).collect();
        lines.push(format!("Restarted where they are: {}", list(&names)));
    }
    if !forecast.end.fenced.is_empty() {
        let names: Vec<String> = forecast.end.fenced.iter().map(ToString::to_string).collect();
        lines.push(format!("Fenced: {}", list(&names)));
    }
    if !forecast.reset.is_empty() {
        let names: Vec<String> = forecast.reset.iter().map(ToString::to_string).collect();
        lines.push(format!("Reset by the watchdog, for lack of quorum: {}", list(&names)));
    }
    lines.extend(forecast.end.not_fenced.iter().map(ToString::to_string));
    lines.extend(forecast.readiness.iter().cloned());
    if !forecast.lost.is_empty() {
        lines.push(String::new());
        lines.push("These should run and do not:".into());
        lines.extend(forecast.lost.iter().map(|it| format!("  {}: {}", it.resource, it.why)));
    }
    if !forecast.end.stable {
        lines.push(String::new());
        lines.push("The cluster does not become idle: a transition cannot be completed, or the transitions never end.".into());
    }
    if all {
        lines.push(String::new());
        lines.push("Where everything runs then:".into());
        for (rsc, at) in &forecast.placement.0 {
            lines.push(format!("  {rsc}: {}", places(at)));
        }
    }
    lines.push(String::new());
    lines.join("\n")
}
