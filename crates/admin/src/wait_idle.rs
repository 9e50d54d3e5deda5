//! Waiting until the cluster is where it was told to go.

use std::sync::Arc;
use std::time::{Duration, Instant};

use cib::Rc;
use pacemaker_client::controld::Controld;
use scheduler::{Input, PlanOptions};
use status::clock;
use xml::Element;

use crate::error::AdminError;
use crate::source::{CibLocation, OpenMode, PATIENCE, Source, result_code};

/// How often the cluster is asked.
pub const STEP: Duration = Duration::from_millis(500);
/// How long people wait who do not say how long.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(3600);
/// So often in a row the controller is idle, whatever there might be to do.
const IDLE_ENOUGH: u32 = 4;

/// Waits until the cluster that the environment names has nothing left to do.
///
/// # Errors
/// [`AdminError::Unsettled`] after that time; what keeps from asking.
pub fn wait(location: &CibLocation, tool: &'static str, span: Duration) -> Result<(), AdminError> {
    let deadline = Instant::now() + span;
    let mut source = location.open(tool, OpenMode::ReadOnly).map_err(AdminError::Refused)?;
    until_idle(&mut source, tool, deadline)
}

/// Waits until the designated controller is idle and the scheduler finds nothing left to do.
///
/// # Errors
/// As [`wait`].
pub fn until_idle(
    source: &mut Source,
    tool: &'static str,
    deadline: Instant,
) -> Result<(), AdminError> {
    let mut work = Work::watch(source, tool, IDLE_ENOUGH)?;
    while !work.is_over(source)? {
        if Instant::now() >= deadline {
            return Err(AdminError::Unsettled(work.pending));
        }
        std::thread::sleep(STEP);
    }
    Ok(())
}

/// What a cluster has to do. A change may have reached the CIB and not the controller yet; on the
/// other hand there are actions that an idle controller will never do.
pub(crate) struct Work {
    /// A file has none: no cluster works on it.
    controller: Option<Controld>,
    idle: u32,
    idle_enough: u32,
    /// What was left to do when it was asked last.
    pub(crate) pending: Vec<String>,
}

impl Work {
    /// Begins to watch; a controller that was idle `idle_enough` times in a row will do nothing more.
    ///
    /// # Errors
    /// [`AdminError::Unasked`].
    pub(crate) fn watch(
        source: &Source,
        tool: &'static str,
        idle_enough: u32,
    ) -> Result<Work, AdminError> {
        let controller = match source.is_live() {
            true => Some(
                Controld::connect_patiently(tool, PATIENCE)
                    .map_err(|error| AdminError::Unasked(result_code(error)))?,
            ),
            false => None,
        };
        Ok(Work { controller, idle: 0, idle_enough, pending: Vec::new() })
    }

    /// Whether nothing is left to do, or nothing that the cluster will do.
    ///
    /// # Errors
    /// [`AdminError::Unasked`], [`AdminError::Unread`].
    pub(crate) fn is_over(&mut self, source: &mut Source) -> Result<bool, AdminError> {
        let ping = self.controller.as_mut().map(|controller| {
            controller
                .ping(None, Duration::from_secs(5))
                .map(|ping| ping.state)
                .map_err(result_code)
        });
        let is_idle = match ping {
            None => true,
            Some(Ok(state)) => state == "S_IDLE",
            // No DC now: there will be an election.
            Some(Err(Rc::ETIMEDOUT)) => false,
            Some(Err(rc)) => return Err(AdminError::Unasked(rc)),
        };
        self.idle = if is_idle { self.idle + 1 } else { 0 };
        self.pending = pending_actions(source.document().map_err(AdminError::Unread)?);
        let has_given_up = source.is_live() && self.idle >= self.idle_enough;
        Ok(is_idle && (self.pending.is_empty() || has_given_up))
    }
}

/// What the scheduler would have done now, a line each, the last first.
fn pending_actions(cib: Element) -> Vec<String> {
    let now = clock::now();
    let input = Input { now, local_offset: clock::local_offset(now), ..Input::default() };
    let input = input.in_cluster(&cib);
    let options = PlanOptions { input, compat_2_1: true, ..PlanOptions::default() };
    let graph = scheduler::schedule(&Arc::new(cib), options).sched.graph_element();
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
