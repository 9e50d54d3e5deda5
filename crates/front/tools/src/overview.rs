//! `quorate status`: is everything running, what is wrong, and what to do. It reads the same daemons
//! into the same model as the API.

mod readiness;
mod row;
mod screen;
mod services;

use std::io::IsTerminal;
use std::sync::Arc;
use std::time::Duration;

use admin::daemons::{Daemons, stored_cib};
use admin::history::timeline;
use admin::leftovers::{self, Leftover};
use admin::source::{CibLocation, OpenMode};
use cib::store::{DIRECTORY, Store};
use cli::{Command, Parsed, flag, operand};
use events::{Filter, Journal};
use serde_json::json;
use status::incident;
use status::model::{Level, Model};
use status::problems::Problem;
use status::readings::Readings;

use crate::output::{self, Fail, print_error};
use services::Selection;

pub(crate) use row::resource_row;

/// The exit statuses of monitoring plugins.
const OK: i32 = 0;
const WARNING: i32 = 1;
const CRITICAL: i32 = 2;
const UNKNOWN: i32 = 3;

const PARTS: [&str; 5] = ["problems", "nodes", "resources", "moves", "readiness"];

const WATCH_INTERVAL: Duration = Duration::from_secs(1);
/// With `--watch`, the status is computed at least every so many intervals, because rules and
/// failure timeouts depend on the time.
const RECHECK_INTERVALS: u32 = 60;

pub fn command() -> Command {
    cli::command("status", "show whether everything runs, what is wrong, and what to do")
        .args([
            operand("PART", "show only this, in full: the name of a service, or problems, nodes, resources, moves or readiness"),
            flag("watch", 'w', "keep showing the current status; end with Ctrl-C"),
            cli::json().help("print JSON, as the API's /status or /PART does"),
        ])
        .after_help(
            "Exit status: 0 no problem, 1 the cluster is recovering or at risk, 2 you need to act,\n\
             3 the status cannot be read. Set NO_COLOR to turn colour off.",
        )
}

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    cli::run(command(), args, |parsed| {
        show(location, parsed).unwrap_or_else(|why| {
            print_error(&format!("quorate status: {why}"));
            UNKNOWN
        })
    })
}

fn show(location: &CibLocation, parsed: &Parsed) -> Result<i32, String> {
    let is_terminal = std::io::stdout().is_terminal();
    let has_colour = is_terminal && std::env::var_os("NO_COLOR").is_none_or(|it| it.is_empty());
    let part = parsed.rest.first().map(String::as_str);
    let (mut daemons, mut readings) = (Daemons::default(), Readings::default());
    for round in 0_u32.. {
        if read(location, &mut daemons, &mut readings)? || round.is_multiple_of(RECHECK_INTERVALS) {
            let (model, problems) = evaluate(location, &mut readings);
            let journal =
                || location.is_local().then(|| Store::new(DIRECTORY.path(), None).journal())?;
            let moves = readings
                .cib
                .as_deref()
                .map(|cib| leftovers::list(cib, journal))
                .unwrap_or_default();
            let selection = match part.filter(|it| !PARTS.contains(it)) {
                Some(name) => match Selection::of(&model, name) {
                    None => return Ok(reject(&model, name)),
                    found => found,
                },
                None => None,
            };
            let screen = screen::Screen {
                model: &model,
                problems: &problems,
                readings: &readings,
                moves: &moves,
                has_colour,
            };
            let text = match (parsed.has("json"), part) {
                (true, None) => format!("{}\n", json!(model.status)),
                (true, Some("problems")) => {
                    items(json!(Vec::from_iter(model.problems_and_hints())))
                }
                (true, Some("nodes")) => items(json!(model.nodes)),
                (true, Some("moves")) => items(moves.iter().map(move_json).collect()),
                (true, Some("readiness")) => items(readiness::json(&model, &readings.readiness)),
                (true, Some(_)) => items(
                    selection.as_ref().map_or_else(|| json!(model.resources), |it| json!(it.0)),
                ),
                (false, _) => match &selection {
                    Some(it) => screen.of_selection(it),
                    None => screen.text(part, readings.incidents.last()),
                },
            };
            if !parsed.has("watch") {
                output::print_best_effort(&text);
                let level = selection.map_or(model.status.level, |it| it.level(&model, &problems));
                return Ok(match level {
                    None => OK,
                    Some(Level::Wait | Level::Watch) => WARNING,
                    Some(Level::Act) => CRITICAL,
                });
            }
            let clear = if is_terminal && !parsed.has("json") { "\x1b[H\x1b[2J" } else { "" };
            output::print(&format!("{clear}{text}"))
                .map_err(|error| format!("could not write output: {error}"))?;
        }
        daemons.pause(WATCH_INTERVAL);
    }
    Ok(OK)
}

/// Reports that `name` is neither a service nor a part of the status, and returns the exit status.
fn reject(model: &Model, name: &str) -> i32 {
    let near = base::spelling::nearest(name, model.resource_ids().chain(PARTS));
    let near = near.map(|it| format!(" Did you mean {it}?")).unwrap_or_default();
    print_error(&format!(
        "quorate status: there is no service {name}.{near} Name a service, or one of {}.",
        PARTS.join(", ")
    ));
    base::CrmExit::Usage.code()
}

/// The model, with the nodes' readiness.
pub(crate) fn current_model(location: &CibLocation) -> Result<Model, Fail> {
    let mut readings = Readings::default();
    read(location, &mut Daemons::default(), &mut readings)
        .map_err(|why| Fail::new(base::CrmExit::Error, why))?;
    Ok(evaluate(location, &mut readings).0)
}

fn move_json(it: &Leftover) -> serde_json::Value {
    let Leftover { id, resource, node, is_ban, since, until, is_expired } = it;
    json!({ "id": id, "resource": resource, "node": node, "ban": is_ban, "since": since, "until": until, "expired": is_expired })
}

fn items(items: serde_json::Value) -> String {
    format!("{}\n", json!({ "items": items, "next": null }))
}

/// Updates the readings, and returns whether they have changed.
fn read(
    location: &CibLocation,
    daemons: &mut Daemons,
    readings: &mut Readings,
) -> Result<bool, String> {
    if !location.is_local() {
        let cib = location.open("quorate", OpenMode::ReadOnly).and_then(|mut it| it.document());
        let cib = cib.map_err(|rc| format!("cannot read the CIB: {rc}"))?;
        let is_changed = readings.cib.as_deref() != Some(&cib);
        *readings = Readings::of_cib(cib, &base::paths::host_name());
        return Ok(is_changed);
    }
    if readings.node.is_empty() {
        readings.node = base::paths::host_name();
        readings.observed.node = Some(readings.node.clone());
    }
    let is_changed = daemons.read(readings, true);
    if !readings.is_running() && qb::access::advice().is_some() {
        return Err("the cluster's daemons have denied access".into());
    }
    if readings.cib.is_none()
        && let Some((cib, written)) = stored_cib(base::paths::CIB.path())
    {
        (readings.cib, readings.as_of) = (Some(cib), written);
    }
    readings.observed.daemons_outdated = admin::problems::daemons_outdated();
    // A remote node has none of these daemons, and Corosync admits only some users.
    if readings.engine.is_none() && readings.is_running() {
        readings.observed.daemons_down.clear();
    }
    Ok(is_changed)
}

/// Adds what the web server works out in the background: incidents and simulated failures.
fn evaluate(location: &CibLocation, readings: &mut Readings) -> (Model, Vec<Problem>) {
    let cib = readings.cib.clone();
    let secrets = admin::secrets::of(&Vec::from_iter(cib.as_deref()));
    if location.is_local() {
        let mut events = timeline::read(&Filter::default()).unwrap_or_default().events;
        events.iter_mut().for_each(|event| secrets.redact_event(event));
        readings.incidents = Arc::new(incident::all(&events));
        readings.observed.ran_twice = incident::ran_twice(&events);
        readings.observed.lost = incident::lost_nodes(&readings.incidents);
        readings.observed.outages = incident::outages(&readings.incidents);
        let last = Journal::local().tail(1).unwrap_or_default().pop();
        readings.cursor = last.map(|record| record.event.id).unwrap_or_default();
    }
    let mask = |all: &mut [Problem]| all.iter_mut().for_each(|it| secrets.redact_problem(it));
    readings.observed.not_survived.clear();
    let (model, problems) = readings.evaluate(cib.as_deref(), &secrets, mask);
    let idle = cib.as_ref().filter(|_| model.status.live && model.status.at_rest);
    match idle.and_then(|cib| {
        forecast::survival::of_each_node(cib, forecast::Facts::of_readings(readings), || false)
    }) {
        Some(survival) if !survival.not_survived.is_empty() => {
            readings.observed.not_survived = survival.not_survived;
            readings.evaluate(cib.as_deref(), &secrets, mask)
        }
        _ => (model, problems),
    }
}
