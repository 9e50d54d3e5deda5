//! `crm_ticket`: manages the tickets that allow one site of a multi-site cluster to run resources.
//! Source: `spec/cli-pacemaker.md` §8.6.

use admin::source::{Call, CibLocation, OpenMode, Source, call};
use base::CrmExit;
use base::options::{Arg, Parsed, Table, flag, hidden_alias, value};
use cib::ResultCode;
use status::clock::ctime;
use status::tickets::without_state;
use xml::Element;

use crate::output::{self, Fail, Out};

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "crm_ticket",
    summary: "perform tasks related to Pacemaker tickets",
    usage: "<query>|<command> [OPTION…]",
    groups: &[
        ("queries", "Queries:"),
        ("commands", "Commands:"),
        ("advanced", "Advanced Options:"),
        ("additional", "Additional Options:"),
        ("deprecated", "Deprecated Options:"),
    ],
    options: &[
        flag("info", 'l', "queries", "Display the information of ticket(s)"),
        flag("details", 'L', "queries", "Display the details of ticket(s)"),
        flag("raw", 'w', "queries", "Display the IDs of ticket(s)"),
        flag("query-xml", 'q', "queries", "Query the XML of ticket(s)"),
        flag("constraints", 'c', "queries", "Display the rsc_ticket constraints that apply to ticket(s)"),
        flag("grant", 'g', "commands", "Grant a ticket to this cluster site"),
        flag("revoke", 'r', "commands", "Revoke a ticket from this cluster site"),
        flag("standby", 's', "commands", "Tell this cluster site this ticket is standby"),
        flag("activate", 'a', "commands", "Tell this cluster site this ticket is active"),
        value("get-attr", 'G', "ATTR", "advanced", "Display the named attribute for a ticket"),
        value("set-attr", 'S', "ATTR", "advanced", "Set the named attribute for a ticket"),
        value("delete-attr", 'D', "ATTR", "advanced", "Delete the named attribute for a ticket"),
        flag("cleanup", 'C', "advanced", "Delete all state of a ticket at this cluster site"),
        value("attr-value", 'v', "VALUE", "additional", "Attribute value to use with -S"),
        value("default", 'd', "VALUE", "additional", "(Advanced) Default attribute value to display if none is found (for use with -G)"),
        flag("force", 'f', "additional", "(Advanced) Force the action to be performed"),
        value("ticket", 't', "ID", "additional", "Ticket ID"),
        value("set-name", 'n', "ID", "deprecated", "(Advanced) ID of the instance_attributes object to change"),
        value("nvpair", 'i', "ID", "deprecated", "(Advanced) ID of the nvpair object to change/delete"),
        hidden_alias("xml-file", 'x', "xml-file", Arg::Required("")),
        hidden_alias("quiet-", 'Q', "quiet", Arg::None),
    ],
    formats: &["text", "xml"],
    notes: "With --plan as the first option, the command only shows what would change.",
};

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run(&TABLE, args, |parsed, out| work(location, parsed, out))
}

fn failed(rc: ResultCode) -> Fail {
    Fail::new(rc.exit(), format!("Error performing operation: {rc}"))
}

const COMMANDS: &[&str] = &[
    "info",
    "details",
    "raw",
    "query-xml",
    "constraints",
    "grant",
    "revoke",
    "standby",
    "activate",
    "get-attr",
    "set-attr",
    "delete-attr",
    "cleanup",
];

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    // Each change is an attribute's name and its new value; `None` deletes the attribute.
    let mut changes: Vec<(String, Option<String>)> = Vec::new();
    let mut command = "";
    let mut attribute = String::new();
    // -S and -v may come in either order, so hold each until the other is seen.
    let (mut name, mut value): (Option<String>, Option<String>) = (None, None);
    let without_value = || Fail::usage("Must supply attribute value with -v <value>");
    for item in &parsed.items {
        if COMMANDS.contains(&item.name) {
            command = item.name;
            attribute = item.value.clone().unwrap_or_default();
        }
        match item.name {
            "grant" => changes.push(("granted".into(), Some("true".into()))),
            "revoke" => changes.push(("granted".into(), Some("false".into()))),
            "standby" => changes.push(("standby".into(), Some("true".into()))),
            "activate" => changes.push(("standby".into(), Some("false".into()))),
            "set-attr" if name.is_some() => return Err(without_value()),
            "set-attr" => name = Some(attribute.clone()),
            "attr-value" => value.clone_from(&item.value),
            "delete-attr" => changes.push((attribute.clone(), None)),
            _ => {}
        }
        if name.is_some() && value.is_some() {
            changes.extend(name.take().map(|name| (name, value.take())));
        }
    }
    if name.is_some() {
        return Err(without_value());
    }
    if command.is_empty() {
        return Err(Fail::usage("Must supply a command; --help-all lists them"));
    }
    let writes = !changes.is_empty() || command == "cleanup";
    let mode = if writes { OpenMode::ReadWrite } else { OpenMode::ReadOnly };
    if parsed.has("xml-file") && admin::plan::is_dry_run(location) {
        return Err(Fail::usage("--plan cannot be used with --xml-file; set CIB_file instead"));
    }
    let mut source = crate::xml_input::location(location, parsed)
        .open("crm_ticket", mode)
        .map_err(|rc| Fail::new(rc.exit(), format!("Could not connect to the CIB: {rc}")))?;
    let document = source.document().map_err(failed)?;
    let ticket = parsed.value("ticket");
    let states: Vec<Element> = document
        .at(&["status", "tickets"])
        .into_iter()
        .flat_map(Element::children)
        .filter(|state| ticket.is_none_or(|id| state.id() == Some(id)))
        .cloned()
        .collect();
    if !writes {
        return query(parsed, out, command, &attribute, &document, &states);
    }
    let Some(id) = ticket else { return Err(Fail::usage("Must supply ticket ID with -t")) };
    let old = states.first();
    if command == "cleanup" {
        let is_known = || without_state(&document).iter().any(|state| state.id() == Some(id));
        if old.is_none() && (parsed.has("force") || is_known()) {
            // The ticket has no state to clean up.
            return Ok(CrmExit::Ok);
        }
        let exit = cleanup(parsed, id, old, &mut source)?;
        out.info(&format!("Cleaned up {id}"));
        return Ok(exit);
    }
    if old.is_none() && changes.iter().all(|(_, value)| value.is_none()) {
        // The ticket has no state, so it has no attributes to delete.
        return Ok(CrmExit::Ok);
    }
    require_force(parsed, id, old, &changes)?;
    change(id, old, &changes, &mut source)?;
    Ok(CrmExit::Ok)
}

/// Requires --force for granting and revoking, because this tool cannot check the other sites.
fn require_force(
    parsed: &Parsed,
    id: &str,
    old: Option<&Element>,
    changes: &[(String, Option<String>)],
) -> Result<(), Fail> {
    if parsed.has("force") {
        return Ok(());
    }
    let granted = old.is_some_and(|state| state.get("granted") == Some("true"));
    for (name, value) in changes.iter().filter(|(name, _)| name == "granted") {
        let text = match value.as_deref() {
            Some("true") => format!(
                "This command cannot help you verify whether '{id}' has been already granted elsewhere.\n\
                 If you really want to grant '{id}' to this site now, and you know what you are doing,\n\
                 please specify --force."
            ),
            Some(_) => format!(
                "Revoking '{id}' can trigger the specified 'loss-policy'(s) relating to '{id}'.\n\n\
                 You can check that with:\ncrm_ticket --ticket {id} --constraints\n\n\
                 Otherwise before revoking '{id}', you may want to make '{id}'standby with:\n\
                 crm_ticket --ticket {id} --standby\n\n\
                 If you really want to revoke '{id}' from this site now, and you know what you are doing,\n\
                 please specify --force."
            ),
            None if granted => format!(
                "Deleting '{name}' of the granted ticket '{id}' revokes it.\nIf you really want that, please specify \
                 --force."
            ),
            None => continue,
        };
        return Err(Fail::new(CrmExit::Unsafe, text));
    }
    Ok(())
}

/// Applies `changes` to the ticket's `<ticket_state>` element `old`, and writes it to the CIB.
fn change(
    id: &str,
    old: Option<&Element>,
    changes: &[(String, Option<String>)],
    source: &mut Source,
) -> Result<(), Fail> {
    let mut state = old.cloned().unwrap_or_else(|| Element::new("ticket_state").with("id", id));
    for (name, value) in changes {
        match value {
            Some(value) => {
                let is_newly_granted =
                    name == "granted" && value == "true" && state.get("granted") != Some("true");
                state.set(name, value.as_str());
                if is_newly_granted {
                    state.set("last-granted", status::clock::now().to_string());
                }
            }
            None => drop(state.unset(name)),
        }
    }
    // Replace an existing element, since a modification cannot remove attributes.
    let (op, data) = if old.is_some() {
        ("cib_replace", state)
    } else {
        ("cib_modify", Element::new("tickets").with_child(state))
    };
    let wrapped = Element::new("status").with_child(data.clone());
    let (section, data) =
        if old.is_some() { (Some("status"), data) } else { (Some("status"), wrapped) };
    let answer = source
        .call(&Call { op, section, data: Some(&data), options: call::CAN_CREATE, host: None })
        .map_err(failed)?;
    if answer.rc == ResultCode::OK { Ok(()) } else { Err(failed(answer.rc)) }
}

fn cleanup(
    parsed: &Parsed,
    id: &str,
    old: Option<&Element>,
    source: &mut Source,
) -> Result<CrmExit, Fail> {
    let Some(state) = old else {
        return Err(Fail::new(CrmExit::Nosuch, format!("No such ticket '{id}'")));
    };
    if !parsed.has("force") && state.get("granted") == Some("true") {
        return Err(Fail::new(
            CrmExit::Unsafe,
            format!(
                "The ticket '{id}' is granted here.\nIf you really want to delete its state, \
                 please specify --force."
            ),
        ));
    }
    let data = Element::new("ticket_state").with("id", id);
    let call =
        Call { op: "cib_delete", section: Some("status"), data: Some(&data), ..Call::default() };
    let answer = source.call(&call).map_err(failed)?;
    if answer.rc == ResultCode::OK { Ok(CrmExit::Ok) } else { Err(failed(answer.rc)) }
}

fn is_true(state: &Element, name: &str) -> bool {
    matches!(state.get(name), Some("true" | "1" | "yes" | "on"))
}

fn last_granted(state: &Element) -> Option<String> {
    state.get("last-granted").and_then(|stamp| stamp.parse().ok()).map(ctime)
}

fn ticket_xml(state: &Element) -> Element {
    let mut element = Element::new("ticket")
        .with("id", state.id().unwrap_or(""))
        .with("status", if is_true(state, "granted") { "granted" } else { "revoked" })
        .with("standby", if is_true(state, "standby") { "true" } else { "false" });
    for (name, value) in state.attrs().filter(|(name, _)| !matches!(*name, "id" | "standby")) {
        let value = if name == "last-granted" {
            last_granted(state).unwrap_or_default()
        } else {
            value.to_owned()
        };
        element.set(name, value);
    }
    element
}

/// Runs a read-only command. `attribute` is the argument of `--get-attr`, and `states` are the
/// `<ticket_state>` elements that `--ticket` selects.
fn query(
    parsed: &Parsed,
    out: &mut Out,
    command: &str,
    attribute: &str,
    document: &Element,
    states: &[Element],
) -> Result<CrmExit, Fail> {
    let ticket = parsed.value("ticket");
    let mut xml = Element::new("tickets");
    if command == "get-attr" {
        let Some(id) = ticket else { return Err(Fail::usage("Must supply ticket ID with -t")) };
        let value =
            states.first().and_then(|state| state.get(attribute)).or(parsed.value("default"));
        let Some(value) = value else { return Err(failed(ResultCode::ENXIO)) };
        out.value(value);
        let found = Element::new("attribute").with("name", attribute).with("value", value);
        xml.push(Element::new("ticket").with("id", id).with_child(found));
        out.xml(|| xml);
        return Ok(CrmExit::Ok);
    }
    if command == "constraints" {
        return constraints(out, ticket, document);
    }
    // Tickets that appear only in constraints count as revoked.
    let mut states = states.to_vec();
    if command != "query-xml" {
        states.extend(
            without_state(document)
                .into_iter()
                .filter(|state| ticket.is_none_or(|id| state.id() == Some(id))),
        );
    }
    let states = states.as_slice();
    if let Some(id) = ticket
        && states.is_empty()
    {
        return Err(Fail::new(CrmExit::Nosuch, format!("No such ticket '{id}'")));
    }
    if command == "query-xml" {
        out.line("State XML:\n");
    }
    for state in states {
        let id = state.id().unwrap_or("");
        let status = if is_true(state, "granted") { "granted" } else { "revoked" };
        let standby = if is_true(state, "standby") { " [standby]" } else { "" };
        match command {
            "raw" => out.line(id),
            "query-xml" => out.element(state),
            "details" => {
                let details: Vec<String> = state
                    .attrs()
                    .filter(|(name, _)| *name != "id")
                    .map(|(name, value)| match name {
                        "last-granted" => {
                            format!("last-granted={}", last_granted(state).unwrap_or_default())
                        }
                        _ => format!("{name}={}", base::text::escape_for_terminal(value)),
                    })
                    .collect();
                let details = if details.is_empty() {
                    String::new()
                } else {
                    format!("\t({})", details.join(", "))
                };
                out.line(&format!("{id}\t{status}{standby} {details}").replace(" \t", "\t"));
            }
            _ => {
                let when = last_granted(state)
                    .map(|at| format!(" last-granted=\"{at}\""))
                    .unwrap_or_default();
                out.line(&format!("{id}\t{status}{standby}{when}"));
            }
        }
        if command == "query-xml" {
            let mut element = Element::new("ticket");
            for (name, value) in state.attrs() {
                element.set(name, value);
            }
            xml.push(element);
        } else {
            xml.push(ticket_xml(state));
        }
    }
    out.xml(|| xml);
    Ok(CrmExit::Ok)
}

fn constraints(out: &mut Out, ticket: Option<&str>, document: &Element) -> Result<CrmExit, Fail> {
    let all =
        document.at(&["configuration", "constraints"]).into_iter().flat_map(Element::children);
    let found: Vec<&Element> = all
        .filter(|child| {
            child.name() == "rsc_ticket" && ticket.is_none_or(|id| child.get("ticket") == Some(id))
        })
        .collect();
    if found.is_empty() {
        let why = format!("Could not show ticket constraints: {}", ResultCode::ENXIO);
        return Err(Fail::new(ResultCode::ENXIO.exit(), why));
    }
    out.line("Constraints XML:\n");
    let (mut tickets, mut resources) = (Element::new("tickets"), Element::new("resources"));
    for constraint in &found {
        out.element(constraint);
        let holder = Element::new("constraints").with_child((*constraint).clone());
        let id = constraint.get("ticket").unwrap_or("");
        tickets.push(Element::new("ticket").with("id", id).with_child(holder));
        if let Some(rsc) = constraint.get("rsc") {
            resources.push(Element::new("resource").with("id", rsc));
        }
    }
    out.xml(|| tickets);
    if !resources.is_leaf() {
        out.xml(|| resources);
    }
    Ok(CrmExit::Ok)
}
