//! Learns what a unit needs from the node on which it runs. An application's own configuration
//! decides most of that, and no check parses it.
//!
//! The active node [observes](observe) the unit, and each standby [compares](compare) itself with
//! that report.

pub(crate) mod compare;
pub(crate) mod observe;

use std::cell::LazyCell;

use crate::processes::{self, Listener, Process};

/// What runs on this node. It is read when a check first needs it.
pub(crate) struct Running {
    processes: LazyCell<Vec<Process>>,
    listeners: LazyCell<Vec<Listener>>,
}

impl Running {
    pub fn new() -> Running {
        Running {
            processes: LazyCell::new(processes::all),
            listeners: LazyCell::new(processes::listeners),
        }
    }
}
