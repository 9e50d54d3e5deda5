//! Errors from reading and writing the CIB file.

use std::io;

use xml::{InputError, ParseError};

use crate::rc::ResultCode;

/// Why the CIB could not be read or written. Messages include the underlying I/O or parse error,
/// which the administrator needs for the repair.
#[derive(Debug, thiserror::Error)]
pub enum Trouble {
    #[error("no such file")]
    Missing,
    #[error("{0}")]
    System(io::Error),
    #[error("cannot be read as text: {0}")]
    NoText(io::Error),
    #[error("not well-formed: {0}")]
    NoDocument(#[from] ParseError),
    /// The signature does not match the document.
    #[error("{}", ResultCode::CIB_MODIFIED)]
    Modified,
    /// The previous document could not be backed up. Nothing was written.
    #[error("{what}: {0}", what = ResultCode::CIB_BACKUP)]
    Backup(io::Error),
    /// The new document could not be written. The previous one is intact.
    #[error("{what}: {0}", what = ResultCode::CIB_SAVE)]
    Save(io::Error),
}

impl Trouble {
    pub fn rc(&self) -> ResultCode {
        match self {
            Trouble::Missing => ResultCode::ENOENT,
            Trouble::System(error) => ResultCode::of_io(error),
            Trouble::NoText(_) | Trouble::NoDocument(_) => ResultCode::CIB_CORRUPT,
            Trouble::Modified => ResultCode::CIB_MODIFIED,
            Trouble::Backup(_) => ResultCode::CIB_BACKUP,
            Trouble::Save(_) => ResultCode::CIB_SAVE,
        }
    }

    /// Classifies a read error.
    pub(super) fn of_read(error: io::Error) -> Trouble {
        match error.kind() {
            io::ErrorKind::NotFound => Trouble::Missing,
            io::ErrorKind::InvalidData if error.get_ref().is_some_and(|e| e.is::<InputError>()) => {
                Trouble::NoText(error)
            }
            _ => Trouble::System(error),
        }
    }
}
