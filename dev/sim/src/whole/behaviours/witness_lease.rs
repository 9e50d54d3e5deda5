//! The rules for the witness's lease.

#[derive(Default)]
pub(super) struct WitnessLease {}

impl super::Rules for WitnessLease {}
