//! What all packages of one build have in common: version, date, architecture and documents.

use std::io;
use std::process::Command;

use jiff::Timestamp;

use crate::architecture::Architecture;

/// Makes our versions sort above the distribution's.
pub const EPOCH: u32 = 1;
pub const MAINTAINER: &str = "Quorate <packages@quorate.invalid>";
pub const DESCRIPTION: &str = "\
Part of Quorate, a high-availability cluster stack that replaces Corosync,
Pacemaker and crmsh. It has their commands, reads their configuration, and
forms one cluster with their nodes.";
pub const CHANGELOG: &str = include_str!("../../../CHANGELOG.md");
pub const LICENSE_MIT: &str = include_str!("../../../LICENSE-MIT");
pub const LICENSE_APACHE: &str = include_str!("../../../LICENSE-APACHE");
/// Without optimization, compressing the executable takes many minutes.
pub const COMPRESSES: bool = !cfg!(debug_assertions);

#[derive(Clone, Debug)]
pub struct Release {
    /// Distinguishes packages of one version.
    pub revision: String,
    /// The date of the packages and of all their files, in seconds since 1970.
    pub time: u32,
    pub architecture: Architecture,
}

impl Release {
    pub const VERSION: &str = env!("CARGO_PKG_VERSION");

    pub fn new(revision: &str, architecture: Architecture) -> io::Result<Release> {
        Ok(Release { revision: revision.to_owned(), time: source_time()?, architecture })
    }

    /// The version and the revision, as in file names.
    pub fn name(&self) -> String {
        format!("{}-{}", Release::VERSION, self.revision)
    }

    /// The same with the epoch, as in dependencies.
    pub fn full_name(&self) -> String {
        format!("{EPOCH}:{}", self.name())
    }

    /// The date in the format of RFC 2822.
    pub fn date(&self) -> io::Result<String> {
        let time = Timestamp::from_second(self.time.into()).map_err(io::Error::other)?;
        Ok(time.strftime("%a, %d %b %Y %H:%M:%S +0000").to_string())
    }
}

/// A time that depends only on the source, so that the packages are reproducible:
/// `SOURCE_DATE_EPOCH`, the time of the last commit, or that of a file from a source archive.
fn source_time() -> io::Result<u32> {
    if let Ok(text) = std::env::var("SOURCE_DATE_EPOCH") {
        return text.parse().map_err(|_| {
            io::Error::other(format!("invalid SOURCE_DATE_EPOCH `{text}`: expected seconds"))
        });
    }
    let top = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
    let git = Command::new("git").args(["-C", top, "log", "-1", "--format=%ct"]).output();
    if let Some(time) =
        git.ok().and_then(|git| str::from_utf8(&git.stdout).ok()?.trim().parse().ok())
    {
        return Ok(time);
    }
    let path = format!("{top}/CHANGELOG.md");
    let modified = std::fs::metadata(&path)
        .and_then(|file| file.modified())
        .map_err(|error| io::Error::other(format!("{path}: {error}; set SOURCE_DATE_EPOCH")))?;
    let time = Timestamp::try_from(modified).map_err(io::Error::other)?;
    u32::try_from(time.as_second()).map_err(io::Error::other)
}

#[cfg(test)]
pub fn sample() -> Release {
    Release { revision: "1".into(), time: 1_700_000_000, architecture: crate::architecture::X86_64 }
}
