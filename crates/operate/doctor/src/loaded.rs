//! Reads what the local engine has loaded, and compares `corosync.conf` with it.

use corosync_client::CsError;
use corosync_client::cmap::Cmap;
use corosync_conf::loaded::{self, Difference, Keys};
use corosync_conf::parse::Parsed;

/// # Errors
/// The engine does not respond.
pub fn differences_from_engine(file: &Parsed) -> Result<Vec<Difference>, CsError> {
    Ok(loaded::differences(&loaded::keys_of(file), &keys_of_engine()?))
}

/// # Errors
/// The engine does not respond.
pub fn keys_of_engine() -> Result<Keys, CsError> {
    let (mut cmap, mut engine) = (Cmap::connect()?, Keys::new());
    for section in loaded::SECTIONS {
        for (key, value) in cmap.entries(section)? {
            engine.extend(value.to_text().map(|text| (key, text)));
        }
    }
    Ok(engine)
}
