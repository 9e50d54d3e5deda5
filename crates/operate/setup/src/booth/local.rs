//! Manages booth's files and service on the local host.

use std::fs::{self, File, Permissions};
use std::io::{ErrorKind, Read as _};
use std::net::IpAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use super::{CONF, KEY};
use crate::{layout, machine, units};
use base::os_error::with_remedy;
use member::Error;
use member::files::{self, FileTransaction};

/// The booth daemon, which is packaged separately.
const PROGRAM: &str = "/usr/sbin/boothd";
/// Runs booth on an arbitrator. At a site, booth runs as a cluster resource instead.
const UNIT: &str = "booth@booth.service";
/// Hex encoding doubles this to 64 characters, which is booth's limit.
const KEY_BYTES: usize = 32;

/// `booth.conf` and the optional key, which all sites and the arbitrator share.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Files {
    pub conf: Vec<u8>,
    pub key: Option<Vec<u8>>,
}

pub fn check_installed() -> Result<(), Error> {
    if Path::new(PROGRAM).exists() {
        return Ok(());
    }
    Err(Error::refused("booth is not installed: install the package booth"))
}

pub fn existing_files() -> Vec<&'static str> {
    [&*CONF, &*KEY].into_iter().filter(|path| Path::new(path).exists()).collect()
}

/// The local addresses that other hosts can reach.
pub fn addresses() -> Vec<IpAddr> {
    let all = machine::addresses();
    all.iter().filter(layout::is_usable).map(|address| address.ip).collect()
}

/// Generates a key. It is hex-encoded because booth strips leading and trailing whitespace.
pub fn new_key() -> Result<Vec<u8>, Error> {
    let mut bytes = [0; KEY_BYTES];
    File::open("/dev/urandom").and_then(|mut source| source.read_exact(&mut bytes)).map_err(
        |error| {
            Error::Refused(format!(
                "cannot generate the booth key: cannot read /dev/urandom: {}",
                with_remedy(&error)
            ))
        },
    )?;
    Ok(hex::encode(bytes).into_bytes())
}

/// Writes the files and runs `action`. If either fails, the previous files are restored.
pub fn with_files(files: &Files, action: impl FnOnce() -> Result<(), Error>) -> Result<(), Error> {
    // An existing file keeps its mode, and booth rejects a key that other users can read.
    match fs::set_permissions(&KEY, Permissions::from_mode(0o600)) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            return Err(Error::Refused(format!(
                "cannot set the mode of {KEY} to 0600, which booth requires: {}",
                with_remedy(&error)
            )));
        }
        _ => {}
    }
    let mut new_files = vec![files::NewFile::new(&*CONF, &files.conf, 0o644)];
    new_files.extend(files.key.as_ref().map(|key| files::NewFile::new(&*KEY, key, 0o600)));
    let change = FileTransaction::stage(&new_files)?.apply()?;
    action()?;
    change.commit();
    Ok(())
}

/// Starts booth as an arbitrator and enables it at boot.
pub fn start_arbitrator() -> Result<(), Error> {
    // Debian's unit has an alias that keeps systemd from enabling it.
    if units::systemctl(&["enable", "--quiet", UNIT]).is_err() {
        units::systemctl(&["add-wants", "--quiet", "multi-user.target", UNIT])?;
    }
    units::systemctl(&["restart", UNIT]).inspect_err(|_| {
        // Report the start failure, not a failure to clean up.
        let _ = units::systemctl(&["disable", "--quiet", UNIT]);
    })
}
