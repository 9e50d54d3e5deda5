//! The `site` level: manages the tickets of geo clusters. Source: `spec/crmsh-more.md` §4.7.

use admin::source::CibLocation;

use crate::builtin;
use crate::console;
use crate::outcome::Outcome;

/// `ticket ACTION TICKET`. Actions that could start resources at two sites require `force`.
pub(crate) fn run(location: &CibLocation, args: &[String], force: bool) -> Outcome {
    let [action, ticket] = args else { return crate::usage("site", "ticket") };
    let action: &[&str] = match action.as_str() {
        "grant" => &["-g"],
        "revoke" => &["-r"],
        "standby" => &["-s"],
        "activate" => &["-a"],
        "delete" => &["-D", "granted"],
        "show" => return show(location, ticket, "granted"),
        "time" => return show(location, ticket, "last-granted"),
        _ => {
            console::error(
                "site.ticket: Expected one of grant|revoke|delete|standby|activate|show|time",
            );
            return Outcome::Failed;
        }
    };
    let mut line = vec!["crm_ticket", "-t", ticket];
    line.extend(action);
    if force {
        line.push("--force");
    }
    Outcome::of(builtin::run_tool(location, &line) == 0)
}

fn show(location: &CibLocation, ticket: &str, attribute: &str) -> Outcome {
    let cib = match crate::live::read(location) {
        Ok(cib) => cib,
        Err(why) => {
            console::error(&why);
            return Outcome::Failed;
        }
    };
    let state = cib.at(&["status", "tickets"]).and_then(|all| all.find_id(ticket));
    let value = state.and_then(|state| state.get(attribute));
    let message = match (attribute, value) {
        ("granted", Some(value)) => {
            let is_granted = scheduler::text::parse_bool(value) == Some(true);
            format!("ticket {ticket} is {}", if is_granted { "granted" } else { "revoked" })
        }
        (_, Some(time)) => {
            let time = time.parse().map_or_else(|_| time.to_owned(), status::clock::ctime);
            format!("ticket {ticket} last time granted on {time}")
        }
        (_, None) => {
            console::error(&format!("site.ticket: apparently nothing to show for ticket {ticket}"));
            return Outcome::Failed;
        }
    };
    console::out_escaped(&format!("{message}\n"));
    Outcome::Done
}
