//! The rules for the stop of a second copy.

#[derive(Default)]
pub(super) struct SecondCopy {}

impl super::Rules for SecondCopy {}
