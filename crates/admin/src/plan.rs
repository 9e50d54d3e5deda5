//! Trying a command without changing anything: it works on a copy of the configuration, and what the
//! cluster would do about the difference is for the scheduler to say.

use std::fs::{DirBuilder, OpenOptions};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::{io, process};

use cib::Rc;
use xml::Element;

use crate::file_cib;
use crate::source::{self, Source, Wish};

/// The copies' names begin with this.
const PREFIX: &str = "plan-";

/// Whether this process only tries.
pub fn is_on() -> bool {
    source::shadow().is_some_and(|name| name.starts_with(PREFIX))
}

/// A trial under way. The copy goes with it.
pub struct Trial {
    before: Element,
    is_live: bool,
    file: PathBuf,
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

impl Trial {
    /// From now on this process works on a copy.
    ///
    /// # Errors
    /// The document cannot be read, or there is no room for a copy.
    pub fn begin() -> Result<Trial, Rc> {
        let mut source = Source::open(&Wish { tool: "quorate", user: None, writes: false })?;
        let before = source.document()?;
        let name = format!("{PREFIX}{}", process::id());
        let file = source::shadow_file(&name);
        make_private(&file).map_err(|error| Rc::of_io(&error))?;
        file_cib::save(&file, &before)?;
        source::use_shadow(&name);
        Ok(Trial { before, is_live: source.is_live(), file })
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

impl Drop for Trial {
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
