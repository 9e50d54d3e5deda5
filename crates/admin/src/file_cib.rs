//! A CIB in a file: the same operations as the daemon's, on a document on disk.
//!
//! The program that names the file may hold it open, and others may work on it at the same time: each
//! change is made to what is in the file then, and written into it ([`in_place`]).
//!
//! Source: `spec/cli-pacemaker.md` §4, `spec/cib.md` §8.5.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use cib::Rc;
use cib::operation::{Op, call};
use cib::request::{self, Request};
use pacemaker_client::account;
use xml::Element;

use crate::in_place::{self, Open, Seen};
use crate::log::print_error;
use crate::source::{self, Answer, Call};

/// An open file.
pub struct FileCib {
    /// None: the document came on stdin and is not written back.
    path: Option<PathBuf>,
    document: Arc<Element>,
    /// The file as the document was read from it.
    seen: Seen,
}

impl FileCib {
    /// Reads the document. `-` is stdin. What is wrong with it is said.
    ///
    /// # Errors
    /// `ENXIO` when there is no such file, a code of schema trouble when it holds no CIB.
    pub fn open(path: &str) -> Result<FileCib, Rc> {
        if path == "-" {
            let text =
                source::read_stdin().map_err(|error| unreadable(Path::new("stdin"), &error))?;
            let document = document_of(Path::new("stdin"), &text)?;
            return Ok(FileCib { path: None, document, seen: Seen::default() });
        }
        let path = PathBuf::from(path);
        source::make_room_for(&path);
        let (bytes, seen) = in_place::read(&path).map_err(|error| unreadable(&path, &error))?;
        let document = parsed(&path, bytes)?;
        Ok(FileCib { path: Some(path), document, seen })
    }

    /// A document that is in no file: what is done to it is only tried.
    pub fn on_paper(document: Arc<Element>) -> FileCib {
        FileCib { path: None, document, seen: Seen::default() }
    }

    /// Performs an operation and writes the file when it changed.
    ///
    /// # Errors
    /// The file cannot be written, which is said; what the operation itself came to is in the answer.
    pub fn call(&mut self, call: &Call<'_>, user: Option<&str>) -> Result<Answer, Rc> {
        let Some(op) = Op::parse(call.op) else { return Err(Rc::EOPNOTSUPP) };
        let stays = !op.modifies() || call.options & call::DRYRUN != 0;
        let mut open = match &self.path {
            Some(path) if !stays && !is_live(path) => {
                Some(Open::new(path).map_err(|error| unwritable(path, &error))?)
            }
            _ => None,
        };
        if let (Some(open), Some(path)) = (&open, &self.path)
            && !open.is_as_seen(self.seen)
        {
            let (bytes, seen) = open.read().map_err(|error| unreadable(path, &error))?;
            (self.document, self.seen) = (parsed(path, bytes)?, seen);
        }
        let user = user.unwrap_or("");
        // Only the daemon says who wrote when.
        let request = Request {
            section: call.section.unwrap_or(""),
            input: call.data,
            options: call.options | call::NO_MTIME,
            user,
            groups_of: Some(account::groups_of_user),
            ..Request::default()
        };
        let outcome = request::perform(&self.document, op, &request);
        let rc = outcome.rc;
        if let (Rc::OK, Some(mut document), false) = (rc, outcome.document, stays) {
            if op == Op::Upgrade {
                crate::log::schema_upgrade(&outcome.upgrade_steps, &document);
            }
            if op == Op::Erase {
                source::order_counters(Arc::make_mut(&mut document));
            }
            if let Some(path) = &self.path {
                match &mut open {
                    Some(open) => write_into(open, path, &document)?,
                    None => save(path, &document)?,
                }
                self.seen = Seen::default();
            }
            self.document = document;
        }
        Ok(Answer { rc, output: outcome.output.map(|output| (*output).clone()) })
    }
}

fn unreadable(path: &Path, error: &io::Error) -> Rc {
    if error.kind() == io::ErrorKind::NotFound {
        // Who looks whether there is one need not hear that there is none.
        return Rc::ENXIO;
    }
    print_error(&format!("Cannot read {}: {}", path.display(), reason(error)));
    Rc::SCHEMA_VALIDATION
}

fn unwritable(path: &Path, error: &io::Error) -> Rc {
    print_error(&format!("Cannot write {}: {}", path.display(), reason(error)));
    Rc::of_io(error)
}

/// The system's words for an error of its own.
fn reason(error: &io::Error) -> String {
    error
        .raw_os_error()
        .map_or_else(|| error.to_string(), |errno| Rc::from_standard(errno).description())
}

fn parsed(path: &Path, bytes: Vec<u8>) -> Result<Arc<Element>, Rc> {
    let text = source::text_of(path, bytes).map_err(|error| unreadable(path, &error))?;
    document_of(path, &text)
}

fn document_of(path: &Path, text: &str) -> Result<Arc<Element>, Rc> {
    let no_document = |why: String| {
        print_error(&format!("{}: {why}", path.display()));
        Rc::SCHEMA_VALIDATION
    };
    let mut document =
        xml::parse(text).map_err(|error| no_document(format!("not well-formed: {error}")))?;
    if document.name() != "cib" {
        let why = format!("the root element is <{}>, not <cib>", document.name());
        return Err(no_document(why));
    }
    // A file may leave its status out; operations on the status need the section.
    document.child_or_new("status");
    Ok(Arc::new(document))
}

/// Whether this is the document that the daemon of this host keeps.
fn is_live(path: &Path) -> bool {
    let live = cib::store::DIRECTORY.path().join("cib.xml");
    path.canonicalize().is_ok_and(|path| live.canonicalize().is_ok_and(|live| path == live))
}

/// Writes a document into its file, so that the old or the new one is there whatever happens. One that
/// has a signature beside it gets a new one.
///
/// # Errors
/// What the system says; it was also said in words.
pub fn save(path: &Path, document: &Element) -> Result<(), Rc> {
    if is_live(path) {
        return save_live(path, document);
    }
    let open = Open::new(path);
    match open {
        Ok(mut open) => write_into(&mut open, path, document),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let bytes = source::packed(path, document.to_pretty());
            bytes
                .and_then(|bytes| in_place::create(path, &bytes))
                .map_err(|error| unwritable(path, &error))
        }
        Err(error) => Err(unwritable(path, &error)),
    }
}

fn write_into(open: &mut Open, path: &Path, document: &Element) -> Result<(), Rc> {
    source::packed(path, document.to_pretty())
        .and_then(|bytes| open.replace(&bytes))
        .and_then(|()| sign(path, document))
        .map_err(|error| unwritable(path, &error))
}

/// A copy of the daemon's files is to stay one that a daemon accepts.
fn sign(path: &Path, document: &Element) -> io::Result<()> {
    let mut signature = path.as_os_str().to_owned();
    signature.push(".sig");
    match Open::new(Path::new(&signature)) {
        Ok(mut open) => {
            let escaping = cib::digest::Escaping::of_writer(document);
            open.replace(cib::digest::v1(document, escaping).as_bytes())
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

/// Writes the daemon's own document as the daemon does: signed, with the former one as a backup, and
/// its own.
fn save_live(path: &Path, document: &Element) -> Result<(), Rc> {
    let store = cib::store::Store::new(cib::store::DIRECTORY.path(), account::daemon_ids());
    store.write(document, &status::clock::ctime(status::clock::now())).map_err(|trouble| {
        print_error(&format!("Cannot write {}: {trouble}", path.display()));
        trouble.rc()
    })
}
