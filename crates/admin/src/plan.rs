//! Trying a command without changing anything: it works on a copy of the configuration, and what the
//! cluster would do about the difference is for the scheduler to say.

use std::fs::{DirBuilder, OpenOptions};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::{io, process};

use cib::Rc;
use xml::Element;

use crate::file_cib;
use crate::source::{CibLocation, OpenMode, Source};

/// The copies' names begin with this.
const PREFIX: &str = "plan-";
/// Keeps the names of concurrent copies in one process distinct.
static NEXT_SERIAL: AtomicU64 = AtomicU64::new(0);

/// Whether this process only tries.
pub fn is_dry_run(location: &CibLocation) -> bool {
    location.shadow.as_ref().is_some_and(|name| name.starts_with(PREFIX))
}

/// A trial under way. The copy goes with it.
pub struct DryRun {
    before: Element,
    is_live: bool,
    file: PathBuf,
    location: CibLocation,
}

/// What a trial came to.
pub struct Outcome {
    /// The document as it is.
    pub before: Element,
    /// As the command would have left it.
    pub after: Element,
    /// It is a cluster's, not a file's.
    pub is_live: bool,
}

impl DryRun {
    /// From now on this process works on a copy.
    ///
    /// # Errors
    /// The document cannot be read, or there is no room for a copy.
    pub fn begin(location: &CibLocation) -> Result<DryRun, Rc> {
        let mut source = location.open("quorate", OpenMode::ReadOnly)?;
        let before = source.document()?;
        let serial = NEXT_SERIAL.fetch_add(1, Ordering::Relaxed);
        let name = format!("{PREFIX}{}-{serial}", process::id());
        let file = location.shadow_file(&name);
        make_private(&file).map_err(|error| Rc::of_io(&error))?;
        file_cib::save(&file, &before)?;
        let location = location.with_shadow(Some(&name));
        Ok(DryRun { before, is_live: source.is_live(), file, location })
    }

    /// The copy, for the command to work on.
    pub fn location(&self) -> &CibLocation {
        &self.location
    }

    /// The command is over.
    ///
    /// # Errors
    /// The copy cannot be read any more.
    pub fn end(self) -> Result<Outcome, Rc> {
        let mut copy = Source::open_file(&self.file.to_string_lossy(), None)?;
        let after = copy.document()?;
        Ok(Outcome { before: self.before.clone(), after, is_live: self.is_live })
    }
}

/// An empty file that nobody else reads: configurations hold passwords.
fn make_private(file: &Path) -> io::Result<()> {
    if let Some(dir) = file.parent() {
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
    }
    // One of a process that was killed and had the same number.
    match std::fs::remove_file(file) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    OpenOptions::new().write(true).create_new(true).mode(0o600).open(file).map(drop)
}

impl Drop for DryRun {
    fn drop(&mut self) {
        // Whatever is left of it is only a copy.
        let _ = std::fs::remove_file(&self.file);
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_copy_is_read_by_nobody_else() {
        let dir = std::env::temp_dir().join(format!("quorate-plan-{}", process::id()));
        let file = dir.join("shadow.plan-1");
        for _ in 0..2 {
            make_private(&file).unwrap();
            file_cib::save(&file, &cib::empty(1)).unwrap();
            let mode = |path: &Path| path.metadata().unwrap().permissions().mode() & 0o777;
            assert_eq!((mode(&dir), mode(&file)), (0o700, 0o600));
        }
        std::fs::remove_dir_all(&dir).unwrap();
    }
}
