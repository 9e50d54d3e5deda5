//! The rules for the report of a dead engine.

#[derive(Default)]
pub(super) struct DeathReport {}

impl super::Rules for DeathReport {}
