//! What a reload would change on this node, and whether that fits its sbd.

use corosync_conf::machine::read_config;
use corosync_conf::timeouts::Timeouts;
use corosync_conf::{file, loaded};
use member::sbd::{Reload, Settings, check_growth};

/// The values of the engine, and those of the file.
pub(super) enum Pending {
    Change(Timeouts, Timeouts),
    /// The engine will reject it.
    InvalidFile,
    Unknown,
}

impl Pending {
    pub(super) fn read() -> Pending {
        match (doctor::keys_of_engine(), read_config(file::PATH.path())) {
            (_, Err(_)) => Pending::InvalidFile,
            (Err(_), _) => Pending::Unknown,
            (Ok(old), Ok(new)) => {
                Pending::Change(Timeouts::of_keys(&old), Timeouts::of_keys(&loaded::keys_of(&new)))
            }
        }
    }

    /// `settings` are those of this node's sbd, if it runs.
    pub(super) fn verdict(&self, settings: Option<&Settings>) -> Reload {
        let Some(settings) = settings else { return Reload::Fits };
        match self {
            Pending::Change(old, new) => {
                check_growth(settings, old, new).map_or_else(Reload::Harms, |()| Reload::Fits)
            }
            Pending::InvalidFile => Reload::Fits,
            Pending::Unknown => Reload::Unknown,
        }
    }
}
