//! Waits until the cluster has no pending actions.

use std::sync::Arc;
use std::time::{Duration, Instant};

use cib::ResultCode;
use pacemaker_client::controld::Controld;
use scheduler::{Input, PlanOptions};
use status::clock;
use xml::Element;

use crate::error::AdminError;
use crate::source::{CibLocation, OpenMode, STARTUP_TIMEOUT, Source, result_code};

pub const POLL_INTERVAL: Duration = Duration::from_millis(500);
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(3600);
/// Ignore pending actions after the controller was idle for this many consecutive polls.
const IDLE_POLLS_MAX: u32 = 4;

/// Opens the CIB and calls [`until_idle`].
pub fn wait(
    location: &CibLocation,
    tool: &'static str,
    timeout: Duration,
) -> Result<(), AdminError> {
    let deadline = Instant::now() + timeout;
    let mut source = location.open(tool, OpenMode::ReadOnly).map_err(AdminError::Refused)?;
    until_idle(&mut source, tool, deadline)
}

/// Waits until the DC is idle and the scheduler has no actions left.
///
/// # Errors
/// [`AdminError::NotIdle`] on timeout, or the error of a failed query.
pub fn until_idle(
    source: &mut Source,
    tool: &'static str,
    deadline: Instant,
) -> Result<(), AdminError> {
    let mut watcher = IdleWatcher::watch(source, tool, IDLE_POLLS_MAX)?;
    while !watcher.is_finished(source)? {
        if Instant::now() >= deadline {
            return Err(AdminError::NotIdle(watcher.pending));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// Polls the DC's state and runs the scheduler on the current CIB. Neither is enough alone: an idle
/// DC may not have received a CIB change yet, and some scheduled actions are never executed.
pub(crate) struct IdleWatcher {
    /// `None` if the CIB is a file.
    controller: Option<Controld>,
    /// The number of consecutive polls at which the DC was idle.
    idle_polls: u32,
    idle_polls_max: u32,
    /// The pending actions at the last poll.
    pub(crate) pending: Vec<String>,
}

impl IdleWatcher {
    /// Pending actions are ignored once the DC has been idle for `idle_polls_max` consecutive
    /// polls.
    pub(crate) fn watch(
        source: &Source,
        tool: &'static str,
        idle_polls_max: u32,
    ) -> Result<IdleWatcher, AdminError> {
        let controller = match source.is_live() {
            true => Some(
                Controld::connect_patiently(tool, STARTUP_TIMEOUT)
                    .map_err(|error| AdminError::ControllerRequestFailed(result_code(error)))?,
            ),
            false => None,
        };
        Ok(IdleWatcher { controller, idle_polls: 0, idle_polls_max, pending: Vec::new() })
    }

    /// Polls once. Returns whether the cluster has finished all actions that it is going to
    /// execute.
    pub(crate) fn is_finished(&mut self, source: &mut Source) -> Result<bool, AdminError> {
        let ping = self.controller.as_mut().map(|controller| {
            controller
                .ping(None, Duration::from_secs(5))
                .map(|ping| ping.state)
                .map_err(result_code)
        });
        let is_idle = match ping {
            None => true,
            Some(Ok(state)) => state == "S_IDLE",
            // The cluster has no DC; an election will follow.
            Some(Err(ResultCode::ETIMEDOUT)) => false,
            Some(Err(rc)) => return Err(AdminError::ControllerRequestFailed(rc)),
        };
        self.idle_polls = if is_idle { self.idle_polls + 1 } else { 0 };
        self.pending = pending_actions(source.document().map_err(AdminError::ReadFailed)?);
        let has_given_up = source.is_live() && self.idle_polls >= self.idle_polls_max;
        Ok(is_idle && (self.pending.is_empty() || has_given_up))
    }
}

/// The actions that the scheduler would plan now, one per line, highest id first.
fn pending_actions(cib: Element) -> Vec<String> {
    let now = clock::now();
    let input = Input { now, local_offset: clock::local_offset(now), ..Input::default() };
    let input = input.in_cluster(&cib);
    let options = PlanOptions { input, compat_2_1: true, ..PlanOptions::default() };
    let graph = scheduler::schedule(&Arc::new(cib), options).graph_element();
    let mut actions: Vec<(u32, String)> = (graph.children_named("synapse"))
        .flat_map(|synapse| synapse.children_named("action_set"))
        .flat_map(Element::children)
        .filter(|action| matches!(action.name(), "rsc_op" | "crm_event"))
        .filter_map(|action| {
            let id = action.id()?;
            let key = action.get("internal_operation_key").or(action.get("operation_key"))?;
            let node = action.get("on_node").map(|node| format!("\ton {node}"));
            let text = format!("\tAction {id}: {key}{}", node.unwrap_or_default());
            Some((id.parse().ok()?, text))
        })
        .collect();
    actions.sort_by_key(|(id, _)| std::cmp::Reverse(*id));
    actions.into_iter().map(|(_, text)| text).collect()
}
