//! The options that apply to every command.

#[derive(Debug, Clone, Copy, Default)]
pub struct Options {
    /// `-F`: do not ask for confirmation, and treat semantic errors as warnings.
    pub force: bool,
    /// `-w`: after a change, wait until the cluster is idle.
    pub wait: bool,
    /// `-n`: the answer to every question is no.
    pub assume_no: bool,
}
