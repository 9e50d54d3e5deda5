//! Decides who may change what, and reads the CIB that a change is based on.
//!
//! The "complete" CIB, `real`, is the one that no ACLs have filtered.

use std::sync::Arc;
use std::time::{Duration, Instant};

use admin::source::{Call, CibLocation, OpenMode, Source, call};
use cib::{CibVersion, ResultCode};
use xml::Element;

use crate::auth::{Caller, Role};
use crate::error::{Error, ErrorKind, Result};
use crate::model::Op;
use crate::services::changes::{TOOL, client_name};
use crate::state::AppState;

/// How long [`current`] waits for the snapshot to catch up before it fetches the CIB itself.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_millis(500);
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// The role that an operation needs.
pub fn role_for(op: &Op) -> Role {
    match op {
        Op::Set { .. } | Op::Configure { .. } | Op::Undo { .. } => Role::Administer,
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

pub(super) fn denied() -> Error {
    Error::new(ErrorKind::Role, "Your access-control roles do not allow this change.")
        .with_help("Ask an administrator for write access to these objects.")
}

/// Whether the caller's ACLs allow the change from `real` to `changed`.
pub(super) fn may_change(caller: &Caller, real: &Element, changed: &Element) -> bool {
    caller.restricted(real).is_none_or(|account| {
        cib::acl::check_change(real, changed, &account.name, &account.groups).is_ok()
    })
}

pub(super) fn unreachable(rc: ResultCode) -> Error {
    Error::new(ErrorKind::ClusterDown, format!("Cannot use the CIB manager: {rc}."))
}

/// Opens the CIB in the caller's name. The CIB manager applies the caller's ACLs again.
pub(super) fn open_as(state: &AppState, caller: &Caller) -> Result<Source> {
    let user = caller.acting_user().map(str::to_owned);
    let location = CibLocation { user, ..state.backend().cib.clone() };
    let mut source =
        location.open(&client_name(caller), OpenMode::ReadWrite).map_err(unreachable)?;
    source.set_timeout(REPLY_TIMEOUT);
    Ok(source)
}

/// Opens the CIB for reading, without ACLs.
pub(super) fn open_complete(state: &AppState) -> Result<Source> {
    let mut source = state.backend().cib.open(TOOL, OpenMode::ReadOnly).map_err(unreachable)?;
    source.set_timeout(REPLY_TIMEOUT);
    Ok(source)
}

pub(super) fn version(source: &mut Source) -> Result<CibVersion> {
    let query = Call { op: "cib_query", options: call::NO_CHILDREN, ..Call::default() };
    let reply = source.call(&query).map_err(unreachable)?;
    reply.output.as_ref().map(CibVersion::of).ok_or_else(|| unreachable(reply.rc))
}

/// The complete CIB, with every change made before this call. The snapshot's copy is used if
/// possible, because a second copy of a large status section needs megabytes.
pub(super) fn current(state: &AppState) -> Result<Arc<Element>> {
    let mut source = open_complete(state)?;
    let (wanted, deadline) = (version(&mut source)?, Instant::now() + SNAPSHOT_TIMEOUT);
    while source.is_local() && Instant::now() < deadline {
        match &state.snapshot().readings.cib {
            Some(cib) if CibVersion::of(cib) >= wanted && cib.has("dc-uuid") => {
                return Ok(cib.clone());
            }
            _ => std::thread::sleep(Duration::from_millis(10)),
        }
    }
    source.document().map(Arc::new).map_err(unreachable)
}

/// The part of `real` that the caller may read, with the attributes that the scheduler needs.
pub(super) fn readable(caller: &Caller, real: &Element) -> Result<Element> {
    let mut cib = caller.readable(real).ok_or_else(denied)?;
    real.attrs().for_each(|(name, value)| cib.set(name, value));
    cib.child_or_new("configuration");
    cib.child_or_new("status");
    Ok(cib)
}
