//! What can go wrong between the document and its file.

use std::io;

use xml::{InputError, ParseError};

use crate::rc::ResultCode;

/// Why a document could not be read or written. The system's and the parser's own reasons are part
/// of the text: whoever repairs the disk or the file needs them.
#[derive(Debug, thiserror::Error)]
pub enum Trouble {
    /// There is no such file.
    #[error("no such file")]
    Missing,
    /// The system does not give it out.
    #[error("{0}")]
    System(io::Error),
    /// Its bytes are no text.
    #[error("cannot be read as text: {0}")]
    NoText(io::Error),
    /// Its text is no document.
    #[error("not well-formed: {0}")]
    NoDocument(#[from] ParseError),
    /// Its signature is that of another document.
    #[error("{}", ResultCode::CIB_MODIFIED)]
    Modified,
    /// The former document cannot be kept. Nothing was written.
    #[error("{what}: {0}", what = ResultCode::CIB_BACKUP)]
    Backup(io::Error),
    /// The new document cannot be written. The former one is in place.
    #[error("{what}: {0}", what = ResultCode::CIB_SAVE)]
    Save(io::Error),
}

impl Trouble {
    /// The result code that tools end with.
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

    /// What a failed reading means.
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
