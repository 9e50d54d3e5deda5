//! The two functions that DLM's `dlm_stonith` loads from `libstonithd.so.26`. GFS2 and OCFS2 stay
//! frozen after a node failure until they succeed.
//!
//! sbd needs the whole of Pacemaker's library, so this one must never hide it. It has its own
//! soname, which keeps `libstonithd.so.26` out of the loader's cache. That name is only a link in
//! `/usr/lib`, the last folder that the loader searches.
//!
//! Source: `spec/pacemaker-ipc.md` §9.9.
#![allow(unsafe_code)]

use std::ffi::{CStr, c_char, c_int};
use std::time::UNIX_EPOCH;

use cib::ResultCode;
use pacemaker_client::fenced::{Fence, Fenced, options};
use status::{FenceEvent, FenceState};

const CLIENT: &str = "stonith-api";
/// In seconds.
const DEFAULT_TIMEOUT: u32 = 120;

/// Fences the node `name`, or else `node_id`, within `timeout` seconds. Returns 0 on success, and
/// otherwise a negative error number.
///
/// # Safety
/// `name` is null or NUL-terminated.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn stonith_api_kick(
    node_id: u32,
    name: *const c_char,
    timeout: c_int,
    off: bool,
) -> c_int {
    // SAFETY: the caller's guarantee.
    let (target, by_id) = match unsafe { text(name) } {
        Some(name) => (name, 0),
        None => (node_id.to_string(), options::NODE_ID),
    };
    let fence = Fence {
        target: &target,
        action: if off { "off" } else { "reboot" },
        timeout: u32::try_from(timeout).unwrap_or(DEFAULT_TIMEOUT),
        tolerance: 0,
        delay: 0,
        options: options::ALLOW_SELF | by_id,
    };
    let failure = match Fenced::connect(CLIENT).and_then(|mut fencer| fencer.fence(&fence)) {
        Ok(outcome) if outcome.is_ok() => return 0,
        Ok(outcome) => outcome.legacy,
        Err(error) => error.rc(),
    };
    if failure.is_ok() { ResultCode::EIO.wire() } else { failure.wire() }
}

/// The Unix time at which the node was last fenced. With `in_progress`, the current time if it is
/// being fenced. Returns 0 otherwise, and if the fencer does not respond.
///
/// # Safety
/// `name` is null or NUL-terminated.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn stonith_api_time(
    node_id: u32,
    name: *const c_char,
    in_progress: bool,
) -> libc::time_t {
    // SAFETY: the caller's guarantee.
    let name = unsafe { text(name) };
    let history = Fenced::connect(CLIENT).and_then(|mut fencer| match &name {
        Some(name) => fencer.history(Some(name), DEFAULT_TIMEOUT),
        None => fencer.history_of_id(node_id, DEFAULT_TIMEOUT),
    });
    let events: Vec<FenceEvent> = history.unwrap_or_default().iter().map(FenceEvent::of).collect();
    if !in_progress {
        return latest(&events, FenceState::Success).unwrap_or(0);
    }
    let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs().cast_signed();
    latest(&events, FenceState::Pending).map_or(0, |_| now)
}

fn latest(events: &[FenceEvent], state: FenceState) -> Option<i64> {
    let matching = events.iter().filter(|event| event.state == state && !event.is_unfencing());
    matching.map(|event| event.completed).max()
}

/// # Safety
/// `pointer` is null or NUL-terminated.
unsafe fn text(pointer: *const c_char) -> Option<String> {
    // SAFETY: the caller's guarantee.
    (!pointer.is_null()).then(|| unsafe { CStr::from_ptr(pointer) }.to_string_lossy().into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_successful_fencing_counts() {
        let events = [
            ("reboot", FenceState::Success, 2),
            ("off", FenceState::Success, 1),
            ("on", FenceState::Success, 3),
            ("reboot", FenceState::Failed, 4),
        ]
        .map(|(action, state, completed)| FenceEvent {
            action: action.into(),
            state,
            completed,
            ..FenceEvent::default()
        });
        assert_eq!(latest(&events, FenceState::Success), Some(2));
        assert_eq!(latest(&events[2..], FenceState::Success), None);
    }
}
