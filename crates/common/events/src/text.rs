//! The standard sentence of each kind of event.

use std::fmt;

use crate::event::{ActionResult, EventData, FencingResult, NodeState, ResourceState, Step};

/// A sentence names at most this many steps or objects.
pub const NAMED_MAX: usize = 3;

impl fmt::Display for Step {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.action)?;
        if let Some(resource) = &self.resource {
            write!(out, " {resource}")?;
        }
        match (&self.from, &self.node) {
            (Some(from), Some(to)) => write!(out, " from {from} to {to}")?,
            (None, Some(node)) if self.resource.is_none() => write!(out, " {node}")?,
            (None, Some(node)) | (Some(node), None) => write!(out, " on {node}")?,
            (None, None) => {}
        }
        self.reason.iter().try_for_each(|reason| write!(out, " ({reason})"))
    }
}

fn list(items: &[impl ToString], omitted: usize) -> String {
    let named: Vec<String> = items.iter().take(NAMED_MAX).map(ToString::to_string).collect();
    match items.len() - named.len() + omitted {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}

impl EventData {
    /// Describes the event that happened on `node`. The exit reason is not part of it.
    pub fn sentence(&self, node: &str) -> String {
        match self {
            EventData::Node { state: NodeState::Online } => format!("{node} joined the cluster."),
            EventData::Node { state: NodeState::Offline } => format!("{node} left the cluster."),
            EventData::Node { state: NodeState::Lost } => format!("{node} is lost."),
            EventData::Quorum { quorate, members } => {
                let has = if *quorate { "has quorum" } else { "has no quorum" };
                format!("The partition of {} {has}.", list(members, 0))
            }
            EventData::Dc {} => format!("{node} is the DC."),
            EventData::Link { peer, link, up } => {
                format!("Link {link} from {node} to {peer} is {}.", if *up { "up" } else { "down" })
            }
            EventData::Obstacle { peer, cause } => {
                format!("{peer} cannot join {node}: {}.", cause.replace('_', " "))
            }
            EventData::EngineExit { .. } => format!("The engine of {node} has exited."),
            EventData::Decision { transition, steps, omitted, .. } => {
                format!("Transition {transition}: {}.", list(steps, *omitted as usize))
            }
            EventData::Action { resource, task, result, .. } => {
                let ended = match result {
                    ActionResult::Ok => "succeeded",
                    ActionResult::Failed => "failed",
                    ActionResult::Timeout => "timed out",
                };
                format!("The {task} of {resource} on {node} {ended}.")
            }
            EventData::Fencing { target, action, device, result, .. } => match (device, result) {
                (_, FencingResult::Requested) => {
                    format!("{node} requested fencing ({action}) of {target}.")
                }
                (Some(device), FencingResult::Ok) => {
                    format!("{device} completed '{action}' for {target}.")
                }
                (Some(device), FencingResult::Failed) => {
                    format!("The action '{action}' of {device} for {target} failed.")
                }
                (None, FencingResult::Ok) if action == "on" => format!("{target} was unfenced."),
                (None, FencingResult::Ok) => format!("{target} was fenced ({action})."),
                (None, FencingResult::Failed) => format!("Fencing ({action}) of {target} failed."),
            },
            EventData::Resource { resource, state: ResourceState::TimedOut, .. } => {
                format!("The agent of {resource} on {node} exceeded its timeout and is killed.")
            }
            EventData::Change { number, by, with, objects } => {
                let author = by.as_deref().unwrap_or("an unknown user");
                let what =
                    if objects.is_empty() { "the configuration".into() } else { list(objects, 0) };
                let with = with.as_ref().map(|with| format!(" with {with}")).unwrap_or_default();
                format!("Change {number}: {author} changed {what}{with}.")
            }
            EventData::Discarded { number, kept } => format!(
                "The configuration of {node} (change {number}) was discarded for that of {kept}."
            ),
            EventData::Problem { problem_kind, subject, .. } => {
                format!("{subject} has a problem: {}.", problem_kind.replace('_', " "))
            }
            EventData::ProblemOver { subject, .. } => {
                format!("The problem with {subject} is resolved.")
            }
            EventData::Alert { alert, delivered: true, .. } => {
                format!("Alert {alert} was delivered.")
            }
            EventData::Alert { alert, .. } => format!("Alert {alert} could not be delivered."),
            EventData::TokenLost { after_s } => {
                format!("{node} has received no token for {after_s:.1} s.")
            }
            EventData::UncleanStart { last_alive, within_s, watchdog } => {
                let how = match watchdog {
                    Some(true) => "a reset by its watchdog",
                    _ => "a crash, a reset or a power cut",
                };
                let later =
                    within_s.filter(|it| *it > 1).map(|it| format!(", or up to {it} s later"));
                let later = later.unwrap_or_default();
                format!("{node} has started after {how}. It last ran at {last_alive}{later}.")
            }
            EventData::DaemonEnded { daemon, signal, status, result } => {
                let how = match (signal, status) {
                    (Some(signal), _) => format!("was ended by signal {signal}"),
                    (None, Some(status)) => format!("exited with status {status}"),
                    (None, None) => "ended while Pacemaker was running".to_owned(),
                };
                let result = result.as_ref().map(|it| format!(" (systemd: {it})"));
                format!("{daemon} on {node} {how}{}.", result.unwrap_or_default())
            }
            EventData::Paused { for_s } => {
                format!("The engine of {node} was not scheduled for {for_s:.1} s.")
            }
            EventData::Unresponsive { .. } => format!("Pacemaker on {node} does not respond."),
            EventData::Responsive {} => format!("Pacemaker on {node} responds again."),
            EventData::RanTwice { resource, nodes } => {
                format!("{resource} runs on {} nodes at once: {}.", nodes.len(), list(nodes, 0))
            }
            EventData::Cleanup { resources } if resources.is_empty() => {
                "Cleanup of all resources.".to_owned()
            }
            EventData::Cleanup { resources } => format!("Cleanup of {}.", list(resources, 0)),
            EventData::Settled { down, .. } if down.is_empty() => {
                "No resource needs to change.".to_owned()
            }
            EventData::Settled { down, .. } => {
                format!("No further step is possible. Still down: {}.", list(down, 0))
            }
            EventData::ClockStep { by_s } => {
                let direction = if *by_s < 0.0 { "back" } else { "forward" };
                format!("The clock of {node} was set {direction} by {:.1} s.", by_s.abs())
            }
            EventData::Other => {
                "An event of a kind that this release of Quorate cannot show.".to_owned()
            }
        }
    }

    /// The exit reason or error text, if the event has any.
    pub fn says(&self) -> Option<&str> {
        match self {
            EventData::Action { says, .. }
            | EventData::EngineExit { says, .. }
            | EventData::Fencing { says, .. }
            | EventData::Resource { says, .. }
            | EventData::Problem { says, .. }
            | EventData::Alert { says, .. } => says.as_deref(),
            _ => None,
        }
    }
}
