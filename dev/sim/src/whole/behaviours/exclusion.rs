//! The rules for the exclusion of a sick node.

#[derive(Default)]
pub(super) struct Exclusion {}

impl super::Rules for Exclusion {}
