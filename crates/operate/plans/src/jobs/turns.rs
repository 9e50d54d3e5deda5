//! Decides on the [turn](status::jobs::turn) for planned work: [`ask`] and [`take_for_job`] begin
//! it, and [`next`] returns each later step. Only [`DecidingHost::read`] and [`this_process`]
//! perform I/O.
//!
//! The record, [`Turn`](status::jobs::turn::Turn), is in the crate `status`, whose problems report it.

mod deciding_host;
mod ending;
mod for_job;
mod forced;
mod need;
mod standby;
mod steps;
mod taking;
#[cfg(test)]
mod tests;

pub use deciding_host::{DecidingHost, this_process};
pub use ending::{cancel, prospect, report, undrain};
pub use for_job::{drain_for_job, end_for_job, removal_obstacle, take_for_job};
pub use forced::{can_drain_by_force, drain_by_force, unmanaged_on};
pub use need::{Obstacle, TurnRefusal, is_online, obstacle, unready, warnings};
pub(crate) use need::{is_promotable_on, replicas};
pub use standby::{notes, plan_of_drain, stickiness_note};
pub use status::jobs::turn::Absence;
pub use steps::{missing, next};
pub use taking::{Answer, DEFAULT_TIMEOUT_S, Request, ask, delay, take};
