//! Decides who may change what, and reads the CIB that a change is based on.
//!
//! The "complete" CIB, `real`, is the one that no ACLs have filtered.

use std::ops::ControlFlow::{Break, Continue};
use std::sync::Arc;
use std::time::Duration;

use admin::source::{Call, CibLocation, OpenMode, Source, call};
use cib::CibVersion;
use cib::journal::Journal;
use forecast::Voters;
use status::secrets::Secrets;
use xml::Element;

use crate::auth::{Caller, Role};
use crate::error::{Error, ErrorKind, Result};
use crate::model::{NodeState, Op};
use crate::services::changes::{self, TOOL, author, client_name};
use crate::state::AppState;

/// How long [`current`] waits for the snapshot to catch up before it fetches the CIB itself.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_millis(500);
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// The role that an operation needs.
pub fn role_for(op: &Op) -> Role {
    match op {
        Op::Set { .. }
        | Op::Configure { .. }
        | Op::Delete { .. }
        | Op::Apply { .. }
        | Op::Service { .. }
        | Op::Undo { .. } => Role::Administer,
        _ => Role::Operate,
    }
}

pub(super) fn require_roles(caller: &Caller, ops: &[Op]) -> Result<()> {
    Ok(caller.require(ops.iter().map(role_for).max().unwrap_or(Role::Operate))?)
}

/// Changes need a running cluster with quorum.
pub(super) fn require_live(state: &AppState) -> Result<()> {
    let snapshot = state.snapshot();
    let node = &snapshot.readings.node;
    match (snapshot.readings.is_running(), snapshot.live) {
        (true, true) => Ok(()),
        (true, false) => Err(Error::new(ErrorKind::NoQuorum, format!("{node} has no quorum."))),
        (false, _) => {
            Err(Error::new(ErrorKind::ClusterDown, format!("The cluster does not run on {node}.")))
        }
    }
}

/// Opens the CIB for reading, without ACLs.
pub(super) fn open_complete(state: &AppState) -> Result<Source> {
    let mut source =
        state.backend().cib.open(TOOL, OpenMode::ReadOnly).map_err(plans::Error::unreachable)?;
    source.set_timeout(REPLY_TIMEOUT);
    Ok(source)
}

pub(super) fn version(source: &mut Source) -> Result<CibVersion> {
    let query = Call { op: "cib_query", options: call::NO_CHILDREN, ..Call::default() };
    let reply = source.call(&query).map_err(plans::Error::unreachable)?;
    reply
        .output
        .as_ref()
        .map(CibVersion::of)
        .ok_or_else(|| plans::Error::unreachable(reply.rc).into())
}

/// The complete CIB, with every change made before this call. The snapshot's copy is used if
/// possible, because a second copy of a large status section needs megabytes.
pub(super) fn current(state: &AppState) -> Result<Arc<Element>> {
    let mut source = open_complete(state)?;
    let wanted = version(&mut source)?;
    let caught_up = || match &state.snapshot().readings.cib {
        Some(cib) if CibVersion::of(cib) >= wanted && cib.has("dc-uuid") => Break(cib.clone()),
        _ => Continue(()),
    };
    if source.is_local()
        && let Ok(cib) =
            programs::wait::until(SNAPSHOT_TIMEOUT, Duration::from_millis(10), caught_up)
    {
        return Ok(cib);
    }
    Ok(Arc::new(source.document().map_err(plans::Error::unreachable)?))
}

/// One caller's request to this server.
pub struct Request<'a>(pub &'a AppState, pub &'a Caller);

impl plans::Host for Request<'_> {
    fn location(&self) -> CibLocation {
        CibLocation {
            user: self.1.acting_user().map(str::to_owned),
            ..self.0.backend().cib.clone()
        }
    }

    fn node(&self) -> String {
        self.0.snapshot().readings.node.clone()
    }

    fn client(&self) -> String {
        client_name(self.1)
    }

    fn author(&self) -> String {
        author(self.1)
    }

    fn restricted(&self, real: &Element) -> Option<(&str, &[String])> {
        self.1.restricted(real).map(|account| (&*account.name, &*account.groups))
    }

    fn is_administrator(&self) -> bool {
        self.1.may(Role::Administer)
    }

    fn may_fence(&self, real: &Element, node: &str) -> bool {
        self.1.may_fence(real, node)
    }

    fn secrets(&self, versions: &[&Element]) -> Secrets {
        self.0.catalog().secrets(versions)
    }

    fn voters(&self) -> Option<Voters> {
        Voters::of_readings(&self.0.snapshot().readings)
    }

    fn may_be_member(&self, node: &str) -> bool {
        let snapshot = self.0.snapshot();
        let mut members = snapshot.readings.engine.iter().flat_map(|engine| &engine.members);
        let is_absent = |state| matches!(state, NodeState::Lost | NodeState::Offline);
        snapshot.model.node(node).is_some_and(|it| !is_absent(it.state))
            || members.any(|member| member.name == node)
    }

    fn journal(&self) -> plans::error::Result<Option<(Journal, Arc<Element>)>> {
        changes::journal(self.0, || current(self.0).map(Some))
            .map_err(|error| plans::Error::new(plans::ErrorKind::Busy, error.detail))
    }
}
