//! The rules for the removal of a silent DC.

#[derive(Default)]
pub(super) struct SilentDc {}

impl super::Rules for SilentDc {}
