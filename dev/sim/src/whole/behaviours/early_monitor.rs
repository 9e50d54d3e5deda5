//! The rules for early monitors.

#[derive(Default)]
pub(super) struct EarlyMonitor {}

impl super::Rules for EarlyMonitor {}
