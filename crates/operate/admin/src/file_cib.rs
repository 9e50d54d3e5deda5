//! Performs the CIB manager's operations on a file.
//!
//! The calling program may hold the file open, and other tools may use it concurrently. Each change
//! is therefore applied to the file's current content and written in place ([`in_place`]).
//!
//! Source: `spec/cli-pacemaker.md` §4, `spec/cib.md` §8.5.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use cib::ResultCode;
use cib::operation::{Op, call};
use cib::request::{self, Request};
use pacemaker_client::account;
use xml::Element;

use crate::in_place::{self, FileVersion, LockedFile};
use crate::log::print_error;
use crate::source::{self, Call, Reply};

pub struct FileCib {
    /// `None` for a CIB from stdin or in memory, which is not written back.
    path: Option<PathBuf>,
    document: Arc<Element>,
    /// The state of the file when `document` was read.
    version: FileVersion,
}

impl FileCib {
    /// Reads a CIB from a file, or from stdin if `path` is `-`.
    ///
    /// # Errors
    /// `ENXIO` if the file does not exist. `SCHEMA_VALIDATION` if it is unreadable or not a CIB;
    /// the reason is printed to stderr.
    pub fn open(path: &str) -> Result<FileCib, ResultCode> {
        if path == "-" {
            let text =
                source::read_stdin().map_err(|error| unreadable(Path::new("stdin"), &error))?;
            let document = document_of(Path::new("stdin"), &text)?;
            return Ok(FileCib { path: None, document, version: FileVersion::default() });
        }
        let path = PathBuf::from(path);
        source::preallocate_heap_for(&path);
        let (bytes, version) = in_place::read(&path).map_err(|error| unreadable(&path, &error))?;
        let document = parsed(&path, bytes)?;
        Ok(FileCib { path: Some(path), document, version })
    }

    /// A CIB whose changes are not saved.
    pub fn in_memory(document: Arc<Element>) -> FileCib {
        FileCib { path: None, document, version: FileVersion::default() }
    }

    /// Performs an operation and writes the file if the CIB changed. The ACLs of `user` apply.
    ///
    /// # Errors
    /// The file cannot be written; the reason is printed to stderr. The result of the operation
    /// itself is in the reply.
    pub fn call(
        &mut self,
        call: &Call<'_>,
        user: Option<&str>,
        client: &str,
    ) -> Result<Reply, ResultCode> {
        let Some(op) = Op::parse(call.op) else { return Err(ResultCode::EOPNOTSUPP) };
        let is_read_only = !op.modifies() || call.options & call::DRYRUN != 0;
        let mut locked = match &self.path {
            Some(path) if !is_read_only && !is_manager_file(path) => {
                Some(LockedFile::new(path).map_err(|error| unwritable(path, &error))?)
            }
            _ => None,
        };
        if let (Some(locked), Some(path)) = (&locked, &self.path)
            && !locked.is_unchanged(self.version)
        {
            let (bytes, version) = locked.read().map_err(|error| unreadable(path, &error))?;
            (self.document, self.version) = (parsed(path, bytes)?, version);
        }
        let user = user.unwrap_or("");
        // Only the CIB manager records the author and time of a change.
        let request = Request {
            section: call.section.unwrap_or(""),
            input: call.data,
            options: call.options | call::NO_MTIME,
            user,
            client: Some(client),
            groups_of: Some(account::groups_of_user),
            ..Request::default()
        };
        let outcome = request::perform(&self.document, op, &request);
        let rc = outcome.rc;
        if let (ResultCode::OK, Some(mut document), false) = (rc, outcome.document, is_read_only) {
            if op == Op::Upgrade {
                crate::log::schema_upgrade(&outcome.upgrade_steps, &document);
            }
            if op == Op::Erase {
                source::order_counters(Arc::make_mut(&mut document));
            }
            if let Some(path) = &self.path {
                match &mut locked {
                    Some(locked) => write_into(locked, path, &document)?,
                    None => save(path, &document)?,
                }
                // The default matches no file, so the next change reads the file again.
                self.version = FileVersion::default();
            }
            self.document = document;
        }
        Ok(Reply { rc, output: outcome.output.map(|output| (*output).clone()) })
    }
}

/// Prints a read error and returns the result code for it.
fn unreadable(path: &Path, error: &io::Error) -> ResultCode {
    if error.kind() == io::ErrorKind::NotFound {
        // Print nothing: the caller may only be testing whether the file exists.
        return ResultCode::ENXIO;
    }
    print_error(&format!("Cannot read {}: {}", path.display(), reason(error)));
    ResultCode::SCHEMA_VALIDATION
}

/// Prints a write error and returns the result code for it.
fn unwritable(path: &Path, error: &io::Error) -> ResultCode {
    print_error(&format!("Cannot write {}: {}", path.display(), reason(error)));
    ResultCode::of_io(error)
}

/// The error text without the "(os error N)" suffix.
fn reason(error: &io::Error) -> String {
    error
        .raw_os_error()
        .map_or_else(|| error.to_string(), |errno| ResultCode::from_standard(errno).description())
}

fn parsed(path: &Path, bytes: Vec<u8>) -> Result<Arc<Element>, ResultCode> {
    let text = source::decode_file(path, bytes).map_err(|error| unreadable(path, &error))?;
    document_of(path, &text)
}

fn document_of(path: &Path, text: &str) -> Result<Arc<Element>, ResultCode> {
    let invalid = |why: String| {
        print_error(&format!("{}: {why}", path.display()));
        ResultCode::SCHEMA_VALIDATION
    };
    let mut document =
        xml::parse(text).map_err(|error| invalid(format!("not well-formed: {error}")))?;
    if document.name() != "cib" {
        let why = format!("the root element is <{}>, not <cib>", document.name());
        return Err(invalid(why));
    }
    // A file may omit the status section, but operations on the status need it.
    document.child_or_new("status");
    Ok(Arc::new(document))
}

/// Whether `path` is the local CIB manager's own `cib.xml`.
fn is_manager_file(path: &Path) -> bool {
    let live = cib::store::DIRECTORY.path().join("cib.xml");
    path.canonicalize().is_ok_and(|path| live.canonicalize().is_ok_and(|live| path == live))
}

/// Saves a CIB so that a crash leaves either the old or the new content. Updates the signature file
/// if one exists. Errors are also printed to stderr.
pub fn save(path: &Path, document: &Element) -> Result<(), ResultCode> {
    if is_manager_file(path) {
        return save_manager_file(path, document);
    }
    let locked = LockedFile::new(path);
    match locked {
        Ok(mut locked) => write_into(&mut locked, path, document),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let bytes = source::encode_file(path, document.to_stored());
            bytes
                .and_then(|bytes| in_place::create(path, &bytes))
                .map_err(|error| unwritable(path, &error))
        }
        Err(error) => Err(unwritable(path, &error)),
    }
}

fn write_into(locked: &mut LockedFile, path: &Path, document: &Element) -> Result<(), ResultCode> {
    source::encode_file(path, document.to_stored())
        .and_then(|bytes| locked.replace(&bytes))
        .and_then(|()| sign(path, document))
        .map_err(|error| unwritable(path, &error))
}

/// Updates the `.sig` file, if there is one. An administrator can then edit a copy of the CIB
/// manager's files, and the CIB manager still accepts that copy.
fn sign(path: &Path, document: &Element) -> io::Result<()> {
    let mut signature = path.as_os_str().to_owned();
    signature.push(".sig");
    match LockedFile::new(Path::new(&signature)) {
        Ok(mut locked) => {
            let escaping = cib::digest::Escaping::of_writer(document);
            locked.replace(cib::digest::v1(document, escaping).as_bytes())
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

/// Writes the CIB manager's own file in the same way as the CIB manager: signed, owned by the
/// daemon user, and with a backup of the previous version.
fn save_manager_file(path: &Path, document: &Element) -> Result<(), ResultCode> {
    let store = cib::store::Store::new(cib::store::DIRECTORY.path(), account::daemon_ids());
    store.write(document, &status::clock::ctime(status::clock::now())).map_err(|error| {
        print_error(&format!("Cannot write {}: {error}", path.display()));
        error.rc()
    })
}
