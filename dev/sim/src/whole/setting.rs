//! The administrator's settings. `commands` sets them, and reads them from a CIB.

/// Something that the administrator turns on for a while.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Setting {
    Maintenance,
    NodeMaintenance(usize),
    Standby(usize),
    /// These four apply to [`SERVICE`].
    Unmanaged,
    /// `is-managed=false`, with which the monitor keeps running.
    OnlyMonitored,
    Disabled,
    InvalidParameter,
    /// The job of a `quorate maintain` whose command hangs.
    Turn,
}
