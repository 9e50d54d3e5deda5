//! Errors from reading and writing the CIB file.

use std::io;

use xml::{InputError, ParseError};

use crate::rc::ResultCode;

/// Why the CIB could not be read or written. Messages include the underlying I/O or parse error,
/// which the administrator needs for the repair.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("no such file")]
    Missing,
    #[error("{0}")]
    Io(io::Error),
    #[error("cannot be read as text: {0}")]
    Encoding(io::Error),
    #[error("not well-formed: {0}")]
    Malformed(#[from] ParseError),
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

impl StoreError {
    pub fn rc(&self) -> ResultCode {
        match self {
            StoreError::Missing => ResultCode::ENOENT,
            StoreError::Io(error) => ResultCode::of_io(error),
            StoreError::Encoding(_) | StoreError::Malformed(_) => ResultCode::CIB_CORRUPT,
            StoreError::Modified => ResultCode::CIB_MODIFIED,
            StoreError::Backup(_) => ResultCode::CIB_BACKUP,
            StoreError::Save(_) => ResultCode::CIB_SAVE,
        }
    }

    pub(super) fn of_read(error: io::Error) -> StoreError {
        match error.kind() {
            io::ErrorKind::NotFound => StoreError::Missing,
            io::ErrorKind::InvalidData if error.get_ref().is_some_and(|e| e.is::<InputError>()) => {
                StoreError::Encoding(error)
            }
            _ => StoreError::Io(error),
        }
    }
}
