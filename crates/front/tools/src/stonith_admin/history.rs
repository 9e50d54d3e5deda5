//! `--history` and `--last`: show the fencing history.

use base::CrmExit;
use base::options::Parsed;
use pacemaker_client::fenced::{Fenced, options};
use status::clock::{ctime, iso_local};
use status::xml_view::fence_event_xml;
use status::{FenceEvent, FenceState};
use xml::Element;

use super::client_failure;
use crate::output::{Fail, Out};

/// The fencing history of `target` (`*` or empty for all nodes): pending events, then newest first.
fn events(fencer: &mut Fenced, target: &str, timeout: u32) -> Result<Vec<FenceEvent>, Fail> {
    let target = (target != "*" && !target.is_empty()).then_some(target);
    let records = fencer.history(target, timeout).map_err(|error| client_failure(&error))?;
    let mut events: Vec<FenceEvent> = records.iter().map(FenceEvent::of).collect();
    events.sort_by_key(|event| {
        (
            event.state != FenceState::Pending,
            std::cmp::Reverse((event.completed, event.nanoseconds)),
        )
    });
    Ok(events)
}

/// Describes a fencing event in the format of `stonith_admin`. `last` labels its time as
/// `last-successful` or `last-failed` instead of `completed`.
fn describe(event: &FenceEvent, last: bool) -> String {
    let action = match event.action.as_str() {
        "off" => "turning off",
        "on" => "unfencing",
        other => other,
    };
    let (state, when) = match event.state {
        FenceState::Pending => ("pending", None),
        FenceState::Success if last => ("successful", Some("last-successful")),
        FenceState::Success => ("successful", Some("completed")),
        FenceState::Failed if last => ("failed", Some("last-failed")),
        FenceState::Failed => ("failed", Some("completed")),
    };
    let delegate =
        event.delegate.as_ref().map(|node| format!("delegate={node}, ")).unwrap_or_default();
    let when =
        when.map(|word| format!(", {word}='{}'", iso_local(event.completed))).unwrap_or_default();
    let reason = event.reason.as_ref().filter(|_| event.state == FenceState::Failed);
    let reason = reason.map(|reason| format!(" ({reason})")).unwrap_or_default();
    format!(
        "{action} of {} {state}{reason}: {delegate}client={}, origin={}{when}",
        event.target, event.client, event.origin
    )
}

pub(super) fn history(
    parsed: &Parsed,
    out: &mut Out,
    fencer: &mut Fenced,
    target: &str,
    timeout: u32,
) -> Result<CrmExit, Fail> {
    let shown = if target.is_empty() { "*" } else { target };
    if parsed.has("cleanup") {
        out.line(&format!("cleaning up fencing-history for node {shown}"));
        let target = (shown != "*").then_some(shown);
        fencer.clean_history(target).map_err(|error| client_failure(&error))?;
    }
    if parsed.has("broadcast") {
        out.line("gather fencing-history from all nodes");
        let data = Element::new("st_fence_history").with("st_origin", "stonith_api_history");
        fencer
            .command("st_fence_history", Some(data), options::BROADCAST, timeout)
            .map_err(|error| client_failure(&error))?;
    }
    if parsed.has("cleanup") {
        return Ok(CrmExit::Ok);
    }
    let all = events(fencer, shown, timeout)?;
    let show_all = parsed.has("verbose");
    let mut seen: Vec<(String, String, FenceState)> = Vec::new();
    let mut shown = Vec::new();
    for event in &all {
        if !show_all {
            // Keep only the newest success per action and target.
            let identity = (event.action.clone(), event.target.clone(), event.state);
            if event.state != FenceState::Success || seen.contains(&identity) {
                continue;
            }
            seen.push(identity);
        }
        if out.quiet {
            out.line(&event.completed.to_string());
        } else {
            out.line(&describe(event, !show_all));
            shown.push(fence_event_xml(event));
        }
    }
    // Upstream counts only the events that it prints in full, so none with --quiet.
    let count = shown.len();
    out.line(&format!("{count} event{} found", if count == 1 { "" } else { "s" }));
    out.xml(|| {
        let mut list =
            Element::new("list").with("name", "fencing history").with("count", count.to_string());
        for event in shown {
            list.push(event);
        }
        list
    });
    Ok(CrmExit::Ok)
}

pub(super) fn last(
    parsed: &Parsed,
    out: &mut Out,
    fencer: &mut Fenced,
    target: &str,
    timeout: u32,
) -> Result<CrmExit, Fail> {
    let records = match target.parse() {
        Ok(id) if parsed.has("as-node-id") => fencer.history_of_id(id, timeout),
        _ => fencer.history(Some(target).filter(|target| *target != "*"), timeout),
    };
    let records = records.map_err(|error| client_failure(&error))?;
    let all = records.iter().map(FenceEvent::of);
    let when = all.filter(FenceEvent::has_fenced).map(|event| event.completed).max();
    match when {
        Some(at) => out.line(&format!("Node {target} last fenced at: {}", ctime(at))),
        None => out.line(&format!("Node {target} has never been fenced")),
    }
    if let Some(at) = when {
        out.xml(|| Element::new("last-fenced").with("target", target).with("when", iso_local(at)));
    }
    Ok(CrmExit::Ok)
}
