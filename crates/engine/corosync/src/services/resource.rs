//! The state and poll period of a resource, shared by the services `mon` (system monitor) and `wd`
//! (watchdog).
//!
//! A resource here is not a cluster resource. It is something that the engine watches through cmap
//! keys below `resources.`: memory use, load, or a process that uses libsam.
//!
//! Source: `spec/corosync-services.md` §10.

use std::time::Duration;

use base::log::Priority;

use crate::cmap::{Map, Value};
use crate::engine::Ctx;

/// The valid range of `poll_period`.
const PERIOD_MS: std::ops::RangeInclusive<u64> = 500..=120_000;
pub(super) const PERIOD_DEFAULT_MS: u64 = 3000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Stopped,
    Running,
    Failed,
}

impl State {
    pub(super) fn word(self) -> &'static str {
        match self {
            State::Stopped => "stopped",
            State::Running => "running",
            State::Failed => "failed",
        }
    }
}

/// Changes a resource's state and logs the change, with `event` as its cause.
pub(super) fn enter(
    ctx: &mut Ctx<'_>,
    subsys: &'static str,
    name: &str,
    state: &mut State,
    event: &str,
    new: State,
) {
    let old = std::mem::replace(state, new);
    ctx.log(Priority::Info, subsys, || {
        format!("Fsm:{name} event \"{event}\", state \"{}\" --> \"{}\"", old.word(), new.word())
    });
}

/// Reads the cmap key `{base}.poll_period`: milliseconds, as a u64 or a string. A missing or
/// unparsable value gives the default. A number that is out of range is returned as the error.
pub(super) fn period(map: &Map, base: &str) -> Result<Duration, u64> {
    let key = format!("{base}.poll_period");
    let wanted = match map.get(&key) {
        Some(Value::U64(ms)) => *ms,
        Some(Value::Str(_)) => {
            let text = map.get_text(&key).unwrap_or_default();
            text.trim().parse().unwrap_or(PERIOD_DEFAULT_MS)
        }
        _ => PERIOD_DEFAULT_MS,
    };
    if PERIOD_MS.contains(&wanted) { Ok(Duration::from_millis(wanted)) } else { Err(wanted) }
}

pub(super) fn warn_invalid_period(
    ctx: &mut Ctx<'_>,
    subsys: &'static str,
    name: &str,
    wanted: u64,
) {
    ctx.log(Priority::Warning, subsys, || {
        format!("Could NOT use poll_period:{wanted} ms for resource {name}")
    });
}
