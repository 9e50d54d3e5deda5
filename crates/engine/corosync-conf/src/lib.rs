//! Reads `corosync.conf` in the formats of Corosync 1, 2 and 3. [`parse`] turns the text into
//! [`cmap`] keys. [`totem`], [`timing`], [`identity`] and [`logging`] turn the keys into settings.
//! [`text`] edits a file while preserving comments and layout, [`file`](mod@file) replaces it, and
//! [`key`] generates the cluster key. [`timeouts`] derives those of the witness and of fencing.
//! [`loaded`] compares a file with a running engine.
//!
//! The reading code does no I/O. It gets files and host information through traits and arguments,
//! which [`machine`] implements for the real host.
//!
//! Source: `spec/corosync-conf-and-tools.md` §1–§5.

pub mod accepted;
pub mod cmap;
pub mod device_client;
pub mod dscp;
pub mod file;
pub mod fingerprint;
pub mod host;
pub mod identity;
pub mod interfaces;
pub mod key;
pub mod keys;
pub mod knet;
pub mod lexer;
pub mod loaded;
pub mod logging;
pub mod machine;
pub mod nozzle;
pub mod parse;
pub mod proxmox;
pub mod scratch;
pub mod text;
pub mod timeouts;
pub mod timing;
pub mod totem;

use cmap::Map;
use host::Host;
use parse::Parsed;

/// Checks whether the engine would start on this host with a configuration, and returns the
/// warnings.
///
/// # Errors
/// The message with which the engine would exit.
pub fn check(parsed: Parsed, host: &dyn Host) -> Result<Vec<String>, String> {
    let Parsed { keys, mut warnings } = parsed;
    let mut map = Map::new();
    for (key, value) in keys {
        map.put(&key, value);
    }
    logging::read(&map).map_err(|text| format!("parse error in config: {text}."))?;
    totem::read(&mut map, host, &mut warnings)?;
    Ok(warnings)
}
