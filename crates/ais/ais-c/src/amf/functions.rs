//! The functions of `libSaAmf` that a component calls.

use std::os::unix::ffi::OsStringExt;

use ais::protocol::components::{ComponentRequest, ProtectionChange, Response, exits};
use ais::protocol::{Outcome, Reply, Request, Topic};
use ais::{Bytes, Error};
use ais_client::processes::process_tree;

use super::callbacks::{Amf, Callbacks, Items, Key, item};
use crate::boundary::{
    Name, OK, Out, Status, answer, enumerated, guard, name, optional_name, required,
};
use crate::session::{Session, number};
use crate::tracking::{Buffer, Flags};

/// The name that the resource agent has given this process.
fn own_name() -> Option<Bytes> {
    std::env::var_os("SA_AMF_COMPONENT_NAME").map(|name| Bytes(name.into_vec()))
}

fn call(handle: u64, component: Option<&Name>, request: ComponentRequest) -> Outcome {
    let name = name(component)?;
    Session::<Amf>::get(handle)?.call(Request::Component { name, request })
}

/// The body of a function that sends one request about a component.
fn request(
    handle: u64,
    component: Option<&Name>,
    request: impl FnOnce() -> Result<ComponentRequest, Error>,
) -> Status {
    guard(|| call(handle, component, request()?).map(drop))
}

fn key(key: Option<&Key>) -> Result<Bytes, Error> {
    required(key.and_then(|key| key.bytes.get(..usize::from(key.len)))).map(Bytes::from)
}

/// Validates a `SaAmfPmErrorsT`: the ways of ending that count as a failure of a monitored process.
fn exit_kinds(bits: u32) -> Result<u32, Error> {
    Error::InvalidParam.when(bits == 0 || bits & !exits::ANY != 0).map(|()| bits)
}

#[unsafe(no_mangle)]
extern "C" fn saAmfComponentNameGet(handle: u64, component: Out<'_, Name>) -> Status {
    answer(component, || {
        Session::<Amf>::get(handle)?;
        own_name().map(|name| Name::new(&name)).ok_or(Error::NotExist)
    })
}

#[unsafe(no_mangle)]
extern "C" fn saAmfComponentRegister(
    handle: u64,
    component: Option<&Name>,
    proxy: Option<&Name>,
) -> Status {
    request(handle, component, || {
        let (component, proxy) = (name(component)?, optional_name(proxy)?);
        let Callbacks { terminate, assign, unassign, instantiate, clean_up, .. } =
            Session::<Amf>::get(handle)?.service.callbacks;
        Error::Init.when(terminate.is_none() || assign.is_none() || unassign.is_none())?;
        Error::Init.when(proxy.is_some() && (instantiate.is_none() || clean_up.is_none()))?;
        Error::InvalidParam.when(proxy.is_none() && own_name() != Some(component))?;
        Ok(ComponentRequest::Register { proxy })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saAmfComponentUnregister(
    handle: u64,
    component: Option<&Name>,
    proxy: Option<&Name>,
) -> Status {
    request(handle, component, || Ok(ComponentRequest::Unregister { proxy: optional_name(proxy)? }))
}

#[unsafe(no_mangle)]
extern "C" fn saAmfPmStart(
    handle: u64,
    component: Option<&Name>,
    pid: u64,
    depth: i32,
    errors: u32,
    recovery: u32,
) -> Status {
    request(handle, component, || {
        let (exits, recovery) = (exit_kinds(errors)?, enumerated(recovery)?);
        Session::<Amf>::get(handle)?;
        // A negative depth includes all descendants.
        let depth = usize::try_from(depth).unwrap_or(usize::MAX);
        let pids = u32::try_from(pid).map(|pid| process_tree(pid, depth)).unwrap_or_default();
        Error::NotExist.when(pids.is_empty())?;
        Ok(ComponentRequest::StartMonitor { pids, exits, recovery })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saAmfPmStop(
    handle: u64,
    component: Option<&Name>,
    qualifier: u32,
    pid: i64,
    errors: u32,
) -> Status {
    request(handle, component, || {
        // 1 is `SA_AMF_PM_PROC`, 2 `SA_AMF_PM_PROC_AND_DESCENDENTS`, 3 `SA_AMF_PM_ALL_PROCESSES`.
        let pid = match qualifier {
            1 | 2 => Some(u32::try_from(pid).map_err(|_| Error::NotExist)?),
            3 => None,
            _ => return Err(Error::InvalidParam),
        };
        Ok(ComponentRequest::StopMonitor {
            pid,
            with_descendants: qualifier == 2,
            exits: exit_kinds(errors)?,
        })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saAmfHealthcheckStart(
    handle: u64,
    component: Option<&Name>,
    check: Option<&Key>,
    invoker: u32,
    recovery: u32,
) -> Status {
    request(handle, component, || {
        // 1 is `SA_AMF_HEALTHCHECK_AMF_INVOKED`, 2 `SA_AMF_HEALTHCHECK_COMPONENT_INVOKED`.
        let (key, recovery, is_invoked) = (key(check)?, enumerated(recovery)?, invoker == 1);
        Error::InvalidParam.when(!matches!(invoker, 1 | 2))?;
        let callback = Session::<Amf>::get(handle)?.service.callbacks.healthcheck;
        Error::Init.when(is_invoked && callback.is_none())?;
        Ok(ComponentRequest::StartHealthcheck { key, is_invoked, recovery })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saAmfHealthcheckConfirm(
    handle: u64,
    component: Option<&Name>,
    check: Option<&Key>,
    result: Status,
) -> Status {
    request(handle, component, || {
        Ok(ComponentRequest::ConfirmHealthcheck { key: key(check)?, is_healthy: result == OK })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saAmfHealthcheckStop(
    handle: u64,
    component: Option<&Name>,
    check: Option<&Key>,
) -> Status {
    request(handle, component, || Ok(ComponentRequest::StopHealthcheck { key: key(check)? }))
}

#[unsafe(no_mangle)]
extern "C" fn saAmfHAStateGet(
    handle: u64,
    component: Option<&Name>,
    csi: Option<&Name>,
    state: Out<'_, u32>,
) -> Status {
    answer(state, || {
        Ok(number(call(handle, component, ComponentRequest::HaState { csi: name(csi)? }))? as u32)
    })
}

#[unsafe(no_mangle)]
extern "C" fn saAmfComponentErrorReport(
    handle: u64,
    component: Option<&Name>,
    _detected: i64,
    recovery: u32,
    _notification: u64,
) -> Status {
    request(handle, component, || enumerated(recovery).map(ComponentRequest::ReportError))
}

#[unsafe(no_mangle)]
extern "C" fn saAmfComponentErrorClear(
    handle: u64,
    component: Option<&Name>,
    _notification: u64,
) -> Status {
    request(handle, component, || Ok(ComponentRequest::ClearError))
}

fn respond(handle: u64, invocation: u64, result: Status, ends_quiescing: bool) -> Status {
    let response = Response { invocation, is_ok: result == OK, ends_quiescing };
    guard(|| Session::<Amf>::get(handle)?.call(Request::Respond(response)).map(drop))
}

#[unsafe(no_mangle)]
extern "C" fn saAmfResponse(handle: u64, invocation: u64, result: Status) -> Status {
    respond(handle, invocation, result, false)
}

#[unsafe(no_mangle)]
extern "C" fn saAmfCSIQuiescingComplete(handle: u64, invocation: u64, result: Status) -> Status {
    respond(handle, invocation, result, true)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saAmfProtectionGroupTrack(
    handle: u64,
    csi: Option<&Name>,
    flags: u8,
    buffer: Option<&mut Items>,
) -> Status {
    guard(|| {
        let (csi, buffer) =
            (name(csi)?, buffer.map(|Items { count, items }| Buffer { count, items }));
        let (flags, session) =
            (Flags::parse(flags, buffer.as_ref())?, Session::<Amf>::get(handle)?);
        let Amf { callbacks, tracks } = &session.service;
        Error::Init.when(flags.needs_callback(buffer.is_some()) && callbacks.track.is_none())?;
        let (topic, query) =
            (Topic::Protection(csi.clone()), Request::ProtectionMembers { csi: csi.clone() });
        let Reply::ProtectionMembers(members) = tracks.start(&session, topic, query, flags)? else {
            return Err(Error::Library);
        };
        let items: Vec<_> = members.iter().map(|it| item(it, ProtectionChange::None)).collect();
        match buffer {
            _ if !flags.wants_current() => Ok(()),
            None => session.defer(move |amf| amf.report(&csi, items, members.len())),
            // SAFETY: by the contract in `lib.rs`, the array is NULL or has room for `count` items.
            Some(buffer) => unsafe { buffer.fill(&items) },
        }
    })
}

#[unsafe(no_mangle)]
extern "C" fn saAmfProtectionGroupTrackStop(handle: u64, csi: Option<&Name>) -> Status {
    guard(|| {
        let (topic, session) = (Topic::Protection(name(csi)?), Session::<Amf>::get(handle)?);
        session.service.tracks.stop(&session, topic)
    })
}
