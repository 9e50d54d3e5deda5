//! `quorate incident`: what failed, how the cluster reacted, and how long the services were down.

use base::CrmExit;
use base::text::escape_line;
use cli::{Command, Parsed, flag, operand};
use events::At;
use serde_json::json;

use crate::output::{self, Fail, Out};

pub fn command() -> Command {
    cli::command("incident", "show what failed last, what moved, and how long it was down")
        .before_help("`crm history` adds the scheduler's reasons, and reads reports.")
        .args([
            operand("ID", "an id from --list (default: the latest incident)"),
            flag("list", 'l', "list all recorded incidents, newest first").conflicts_with("ID"),
            cli::json().help("print JSON, as the API's /incidents does"),
        ])
        .after_help(
            "Exit status: 0 success, 66 the events cannot be read, 105 there is no such incident.",
        )
}

pub fn main(args: &[String]) -> i32 {
    output::run_own("quorate incident", command(), args, work)
}

fn work(parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let (mut all, unreachable) =
        admin::history::incident::read().map_err(|why| Fail::new(CrmExit::Noinput, why))?;
    all.reverse();
    let id = parsed.rest.first();
    match (all.iter().find(|it| id.is_none_or(|id| it.id == *id)), id) {
        _ if parsed.has("list") && parsed.has("json") => {
            out.value(&json!({ "items": all, "next": null }).to_string());
        }
        (None, Some(id)) => {
            let message = format!("there is no incident `{id}`; --list shows the ids");
            return Err(Fail::new(CrmExit::Nosuch, message));
        }
        (found, _) if parsed.has("json") => out.value(&json!(found).to_string()),
        (None, _) => out.line("The journal of events has no incident."),
        _ if parsed.has("list") => {
            for incident in &all {
                let time = status::clock::iso_local(incident.since.s());
                out.line(&escape_line(&format!("{}  {time}  {}", incident.id, incident.summary)));
            }
        }
        (Some(incident), _) => {
            out.line(&format!("{}\n", escape_line(&incident.summary)));
            incident.report(None, At::now().0).iter().for_each(|line| out.line(&escape_line(line)));
        }
    }
    // An offline node shared its events with the others while it ran.
    for skipped in unreachable.iter().filter(|it| it.why != admin::history::timeline::OFFLINE) {
        out.err(&format!("The journal of {} was not read: {}", skipped.node, skipped.why));
    }
    Ok(CrmExit::Ok)
}
