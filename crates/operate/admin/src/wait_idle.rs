//! Waits until the cluster is [idle](crate::idle).

use std::ops::ControlFlow::{Break, Continue};
use std::sync::Arc;
use std::time::{Duration, Instant};

use cib::ResultCode;
use pacemaker_client::ClientError;
use pacemaker_client::controld::Controld;
use scheduler::{Input, PlanOptions};
use status::clock;
use xml::Element;

use crate::error::AdminError;
use crate::idle::{DcState, Idle};
use crate::source::{CibLocation, OpenMode, STARTUP_TIMEOUT, Source, result_code};

pub const POLL_INTERVAL: Duration = Duration::from_millis(500);
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(3600);
const PING_TIMEOUT: Duration = Duration::from_secs(5);

/// Opens the CIB and calls [`until_idle`].
pub fn wait(
    location: &CibLocation,
    tool: &'static str,
    timeout: Duration,
) -> Result<(), AdminError> {
    wait_unless(location, tool, timeout, &|| false)
}

/// Like [`wait`], but also ends as soon as `is_done`.
pub fn wait_unless(
    location: &CibLocation,
    tool: &'static str,
    timeout: Duration,
    is_done: &dyn Fn() -> bool,
) -> Result<(), AdminError> {
    let deadline = Instant::now() + timeout;
    let mut source = location.open(tool, OpenMode::ReadOnly).map_err(AdminError::Refused)?;
    until_idle(&mut source, tool, deadline, is_done)
}

/// Waits until the DC is idle and the scheduler has no actions left, or until `is_done`.
///
/// # Errors
/// [`AdminError::NotIdle`] on timeout, or the error of a failed query.
pub fn until_idle(
    source: &mut Source,
    tool: &'static str,
    deadline: Instant,
    is_done: &dyn Fn() -> bool,
) -> Result<(), AdminError> {
    let mut watcher = IdleWatcher::watch(source, tool, Idle::default())?;
    let limit = deadline.saturating_duration_since(Instant::now());
    let ended = programs::wait::until(limit, POLL_INTERVAL, || match watcher.is_finished(source) {
        Ok(false) if !is_done() => Continue(()),
        result => Break(result.map(drop)),
    });
    ended.unwrap_or(Err(AdminError::NotIdle(watcher.pending)))
}

/// Asks the DC for its state, through the local controller.
pub struct Dc {
    is_asked: bool,
    controller: Option<Controld>,
}

impl Dc {
    /// `is_asked` is false for a CIB that is not the local cluster's.
    pub fn new(is_asked: bool) -> Dc {
        Dc { is_asked, controller: None }
    }

    /// The monotonic time for [`Idle::observe`]. All processes of a host share its origin.
    pub fn now(&self) -> base::Time {
        let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
        base::Time::ZERO + Duration::try_from(now).unwrap_or_default()
    }

    /// # Errors
    /// The controller does not run. The next call connects again.
    pub fn ask(&mut self) -> Result<DcState, ResultCode> {
        self.ask_with(|it| Ok(Some(it.ping(None, PING_TIMEOUT)?.state)))
    }

    /// Like [`ask`](Self::ask), but the state is unknown while a join may replace the local CIB.
    pub fn ask_after_join(&mut self) -> Result<DcState, ResultCode> {
        self.ask_with(|it| it.dc_state_after_join(PING_TIMEOUT))
    }

    /// Whether this node has quorum, and so accepts changes, although a join may replace its CIB.
    pub fn is_join_pending(&mut self) -> bool {
        let state = self.ask_with(|it| match it.node_info(None, None, PING_TIMEOUT)?.has_quorum {
            true => it.dc_state_after_join(PING_TIMEOUT),
            false => Ok(Some(String::new())),
        });
        state == Ok(DcState::Unknown)
    }

    fn ask_with(
        &mut self,
        ask: fn(&mut Controld) -> Result<Option<String>, ClientError>,
    ) -> Result<DcState, ResultCode> {
        if !self.is_asked {
            return Ok(DcState::NotAsked);
        }
        let connected = self.controller.take().map_or_else(|| Controld::connect("quorate"), Ok);
        let mut controller = connected.map_err(result_code)?;
        let state = match ask(&mut controller).map_err(result_code) {
            Ok(Some(state)) if state == "S_IDLE" => DcState::Idle,
            Ok(Some(_)) => DcState::Busy,
            // The request times out until a DC is elected.
            Ok(None) | Err(ResultCode::ETIMEDOUT) => DcState::Unknown,
            Err(rc) => return Err(rc),
        };
        self.controller = Some(controller);
        Ok(state)
    }
}

/// Polls the DC's state and runs the scheduler on the current CIB.
pub(crate) struct IdleWatcher {
    dc: Dc,
    idle: Idle,
    /// The pending actions at the last poll.
    pub(crate) pending: Vec<String>,
}

impl IdleWatcher {
    pub(crate) fn watch(
        source: &Source,
        tool: &'static str,
        idle: Idle,
    ) -> Result<IdleWatcher, AdminError> {
        let mut dc = Dc::new(source.is_live());
        let connected = dc.is_asked.then(|| Controld::connect_patiently(tool, STARTUP_TIMEOUT));
        dc.controller = (connected.transpose())
            .map_err(|error| AdminError::ControllerRequestFailed(result_code(error)))?;
        Ok(IdleWatcher { dc, idle, pending: Vec::new() })
    }

    /// Polls once. Returns whether the cluster has finished all actions that it is going to
    /// execute.
    pub(crate) fn is_finished(&mut self, source: &mut Source) -> Result<bool, AdminError> {
        let state = self.dc.ask().map_err(AdminError::ControllerRequestFailed)?;
        let cib = source.document().map_err(AdminError::ReadFailed)?;
        self.pending = pending_actions(cib.clone());
        Ok(self.idle.observe(self.dc.now(), state, &cib, !self.pending.is_empty()).is_some())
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
