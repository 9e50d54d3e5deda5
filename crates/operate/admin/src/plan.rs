//! Dry runs for `--plan`: the command works on a temporary shadow CIB, which is then compared with
//! the original.

use std::fs::{DirBuilder, OpenOptions, Permissions};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::{io, process};

use cib::ResultCode;
use tempfile::TempDir;
use xml::Element;

use crate::file_cib;
use crate::source::{CibLocation, OpenMode, Source};

/// The name prefix of the temporary shadow CIBs.
const PREFIX: &str = "plan-";
/// Keeps the names of concurrent copies in one process distinct.
static NEXT_SERIAL: AtomicU64 = AtomicU64::new(0);

/// Whether `location` is the temporary copy of a dry run.
pub fn is_dry_run(location: &CibLocation) -> bool {
    location.shadow.as_ref().is_some_and(|name| name.starts_with(PREFIX))
}

/// A dry run in progress. Dropping it deletes the copy.
pub struct DryRun {
    before: Element,
    is_live: bool,
    file: PathBuf,
    location: CibLocation,
    _folder: Option<TempDir>,
}

/// The CIB before and after a dry run.
pub struct Outcome {
    pub before: Element,
    pub after: Element,
    /// Whether the original came from a running cluster rather than a file.
    pub is_live: bool,
}

impl DryRun {
    /// Copies the CIB at `location` to a temporary shadow CIB.
    pub fn begin(location: &CibLocation) -> Result<DryRun, ResultCode> {
        let mut source = location.open("quorate", OpenMode::ReadOnly)?;
        let before = source.document()?;
        let serial = NEXT_SERIAL.fetch_add(1, Ordering::Relaxed);
        let name = format!("{PREFIX}{}-{serial}", process::id());
        let mut location = location.with_shadow(Some(&name));
        // The host of a file need not be a node, so the cluster's folder may be missing or read-only.
        let is_apart = location.file.is_some() && location.shadow_dir.is_none();
        let folder = is_apart.then(private_folder).and_then(Result::ok);
        if let Some(folder) = &folder {
            location.shadow_dir = Some(folder.path().to_owned());
        }
        let file = location.shadow_file(&name);
        make_private(&file).map_err(|error| ResultCode::of_io(&error))?;
        file_cib::save(&file, &before)?;
        Ok(DryRun { before, is_live: source.is_live(), file, location, _folder: folder })
    }

    /// The copy, for the command to work on.
    pub fn location(&self) -> &CibLocation {
        &self.location
    }

    /// Reads the result and deletes the copy.
    pub fn end(self) -> Result<Outcome, ResultCode> {
        let mut copy = Source::open_file(&self.file.to_string_lossy(), None)?;
        let after = copy.document()?;
        Ok(Outcome { before: self.before.clone(), after, is_live: self.is_live })
    }
}

fn private_folder() -> io::Result<TempDir> {
    tempfile::Builder::new().prefix("quorate-").permissions(Permissions::from_mode(0o700)).tempdir()
}

/// Creates an empty file that only its owner can read, because a CIB can contain passwords.
fn make_private(file: &Path) -> io::Result<()> {
    if let Some(dir) = file.parent() {
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
    }
    // A killed process with the same pid may have left this file behind.
    match std::fs::remove_file(file) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    OpenOptions::new().write(true).create_new(true).mode(0o600).open(file).map(drop)
}

impl Drop for DryRun {
    fn drop(&mut self) {
        // A leftover copy is harmless.
        let _ = std::fs::remove_file(&self.file);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_copy_is_private() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().join("dir");
        let file = dir.join("shadow.plan-1");
        for _ in 0..2 {
            make_private(&file).unwrap();
            file_cib::save(&file, &cib::empty(1)).unwrap();
            let mode = |path: &Path| path.metadata().unwrap().permissions().mode() & 0o777;
            assert_eq!((mode(&dir), mode(&file)), (0o700, 0o600));
        }
    }
}
