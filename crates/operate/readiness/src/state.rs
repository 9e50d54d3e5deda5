//! What one round leaves for the next, in files that only root reads. A reboot removes them.

use std::fs::OpenOptions;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;

use serde::Serialize;
use serde::de::DeserializeOwned;

fn path(name: &str) -> PathBuf {
    base::paths::RUN.path().join(format!("quorate-readiness-{name}.json"))
}

pub(crate) fn load<T: DeserializeOwned + Default>(name: &str) -> T {
    serde_json::from_slice(&std::fs::read(path(name)).unwrap_or_default()).unwrap_or_default()
}

pub(crate) fn store(name: &str, value: &impl Serialize) -> io::Result<()> {
    let new = path(name).with_extension("new");
    let mut file =
        OpenOptions::new().create(true).write(true).truncate(true).mode(0o600).open(&new)?;
    file.write_all(&serde_json::to_vec(value)?)?;
    std::fs::rename(new, path(name))
}

/// Identifies the input of a check.
pub(crate) fn key(input: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    input.hash(&mut hasher);
    hasher.finish()
}

/// The seconds since the boot. A step of the wall clock must not shorten a pause.
pub(crate) fn uptime_s() -> u64 {
    rustix::time::clock_gettime(rustix::time::ClockId::Boottime).tv_sec.unsigned_abs()
}
