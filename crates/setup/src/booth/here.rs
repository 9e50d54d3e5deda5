//! booth's files and its service on this machine.

use std::fs::{self, File, Permissions};
use std::io::{ErrorKind, Read as _};
use std::net::IpAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use super::{CONF, KEY};
use crate::files::{self, FileTransaction};
use crate::{layout, machine, units};

/// The daemon, which is a package of its own.
const PROGRAM: &str = "/usr/sbin/boothd";
/// The service of [`CONF`] where no cluster runs it.
const UNIT: &str = "booth@booth.service";
/// Random bytes of a key: twice as many digits, and booth takes 64 characters.
const KEY_BYTES: usize = 32;

/// What the members share.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Files {
    /// `booth.conf`.
    pub conf: Vec<u8>,
    /// The secret, if they have one.
    pub key: Option<Vec<u8>>,
}

/// Whether this machine can run it.
///
/// # Errors
/// What to do about it.
pub fn check_installed() -> Result<(), String> {
    if Path::new(PROGRAM).exists() {
        return Ok(());
    }
    Err("booth is not installed: install the package booth".into())
}

/// Those of its files that are there.
pub fn present() -> Vec<&'static str> {
    [&*CONF, &*KEY].into_iter().filter(|path| Path::new(path).exists()).collect()
}

/// This machine's addresses that others can reach.
pub fn addresses() -> Vec<IpAddr> {
    let all = machine::addresses();
    all.iter().filter(layout::is_usable).map(|address| address.ip).collect()
}

/// A new secret. Digits, because booth takes blanks at the ends of a key for none of it.
///
/// # Errors
/// The system has no random numbers.
pub fn new_key() -> Result<Vec<u8>, String> {
    let mut bytes = [0; KEY_BYTES];
    File::open("/dev/urandom")
        .and_then(|mut source| source.read_exact(&mut bytes))
        .map_err(|error| format!("cannot read /dev/urandom: {error}"))?;
    Ok(bytes.iter().flat_map(|byte| format!("{byte:02x}").into_bytes()).collect())
}

/// Writes the files, and does what they are for. When that fails they are as before.
///
/// # Errors
/// What went wrong.
pub fn with(files: &Files, action: impl FnOnce() -> Result<(), String>) -> Result<(), String> {
    // A file that is there keeps its mode, and booth refuses a key that others can read.
    match fs::set_permissions(&KEY, Permissions::from_mode(0o600)) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            return Err(format!("cannot make {KEY} private: {error}"));
        }
        _ => {}
    }
    let new_file = |path, bytes, mode| files::NewFile { path: Path::new(path), bytes, mode };
    let mut new_files = vec![new_file(&CONF, &files.conf[..], 0o644)];
    new_files.extend(files.key.as_ref().map(|key| new_file(&KEY, &key[..], 0o600)));
    let change = FileTransaction::stage(&new_files)?.apply()?;
    action()?;
    change.commit();
    Ok(())
}

/// Runs booth as an arbitrator, now and when the machine boots.
///
/// # Errors
/// What systemd says.
pub fn serve() -> Result<(), String> {
    // Debian's unit has an alias that keeps systemd from enabling it.
    if units::systemctl(&["enable", "--quiet", UNIT]).is_err() {
        units::systemctl(&["add-wants", "--quiet", "multi-user.target", UNIT])?;
    }
    units::systemctl(&["restart", UNIT]).inspect_err(|_| {
        // The reason why it does not start is what matters.
        let _ = units::systemctl(&["disable", "--quiet", UNIT]);
    })
}
