//! The rules for the wait for a watchdog.

#[derive(Default)]
pub(super) struct WatchdogWait {}

impl super::Rules for WatchdogWait {}
