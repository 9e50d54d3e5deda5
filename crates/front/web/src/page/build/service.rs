//! The form that adds a service, or changes its parts.

use maud::html;
use plans::service::Parts;
use xml::Element;

use super::{Form, Input};
use crate::error::{Error, Result};
use crate::model::{Op, Resource};
use crate::page::layout::View;

/// The name and the group of the service; `None` for a new one.
fn edited<'a>(input: &Input<'a>) -> Result<Option<(&'a str, &'a Element)>> {
    let Some(id) = input.fields.get("resource") else { return Ok(None) };
    let group = input.resource(id)?;
    match input.context.model.resource(id).is_some_and(Resource::has_parts) {
        true => Ok(Some((id, group))),
        false => Err(Error::invalid("resource", format!("{id} is not a group, or is cloned."))
            .with_help("Open it, and choose Change.")),
    }
}

pub fn view(input: &Input<'_>) -> Result<View> {
    let (name, group) = edited(input)?.unzip();
    let parts = group.map(Parts::within).unwrap_or_default();
    let (units, addresses) = (parts.units.join(" "), parts.addresses.join(" "));
    let files = parts.files.join(", ");
    let usual = [
        (
            "Unit",
            "units",
            Some(&*units),
            "A systemd unit or timer that is installed on all nodes, such as nginx. Several start in the given order.",
        ),
        (
            "Address",
            "addresses",
            Some(&addresses),
            "One or more unused IP addresses that move with the service, such as 10.0.0.100/24",
        ),
        (
            "Health check",
            "check",
            parts.check.as_deref(),
            "http://:80/health, https://:443/, tcp://:5432, or a command. Without a check, a hang is not noticed.",
        ),
    ];
    let rare = [
        (
            "File system",
            "mount",
            parts.mount.as_deref(),
            "DEVICE:FOLDER:TYPE, on a disk that all nodes can reach",
        ),
        (
            "Readiness command",
            "ready_command",
            parts.ready_command.as_deref(),
            "It must succeed on each node, such as nginx -t",
        ),
        (
            "Equal files",
            "files",
            Some(&files),
            "Files and folders that must be equal on all nodes, separated by commas. !PATH excludes a file that each node has for itself.",
        ),
    ];
    let limits = [
        (
            "Start timeout",
            "start_timeout",
            parts.start_timeout.as_deref(),
            "How long it may need until it runs and its check passes, such as 90s",
        ),
        (
            "Stop timeout",
            "stop_timeout",
            parts.stop_timeout.as_deref(),
            "How long each unit may need to stop, such as 2min. If a stop fails, the cluster fences the node.",
        ),
        (
            "Accepted statuses",
            "accept_status",
            parts.accept_status.as_deref(),
            "The HTTP statuses with which the check passes, such as 200-299,401",
        ),
    ];
    let sections = [("File system and readiness", rare), ("Timeouts and HTTP statuses", limits)];
    let field = |(label, name, current, hint)| input.text_field(label, name, current, hint);
    let content = html! {
        p {
            "The parts of a service run on one node, and move together. Leave out those that you do not need. For other parts, "
            a href=(Form::Agents.url(&[])) { "add a resource" } " to its group."
        }
        @if name.is_none() { (input.text_field("Name", "id", None, "Such as web")) }
        @for it in usual { (field(it)) }
        @for (summary, fields) in sections {
            details open[fields.iter().any(|(_, name, current, _)| !input.value(name, *current).is_empty())] {
                summary { (summary) }
                div { @for it in fields { (field(it)) } }
            }
        }
    };
    let title = name.map_or("Add a service".into(), |name| format!("Change {name}"));
    Ok(input.form(&title, &["resource"], group, &content))
}

pub fn operations(input: &Input<'_>) -> Result<Vec<Op>> {
    let name = match edited(input)? {
        Some((name, group)) => input.require_unchanged(group).map(|()| name)?,
        // The operation would redefine a service that has this name.
        None => input.new_id()?,
    };
    let one = |name| input.fields.get(name).map(str::to_owned);
    let several = |name, separators: &[char]| {
        let all = input.fields.get(name).unwrap_or_default().split(separators).map(str::trim);
        all.filter(|it| !it.is_empty()).map(str::to_owned).collect()
    };
    let parts = Parts {
        units: several("units", &[' ', ',']),
        addresses: several("addresses", &[' ', ',']),
        mount: one("mount"),
        check: one("check"),
        ready_command: one("ready_command"),
        files: several("files", &[',']),
        start_timeout: one("start_timeout"),
        stop_timeout: one("stop_timeout"),
        accept_status: one("accept_status"),
    };
    Ok(vec![parts.operation(name)])
}
