//! Shadow copies: documents to try things on, each in a file of its own.
//! Source: `spec/cli-pacemaker.md` §7.3.

use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use cib::Rc;
use rustix::fs::Mode;
use xml::Element;

use crate::file_cib;
use crate::source::{Call, CibLocation, OpenMode, call};

/// Why a shadow copy was not read or written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ShadowError {
    /// Its file cannot be read.
    #[error("Could not access shadow instance '{0}': {1}")]
    Unread(String, Rc),
    /// There is something else in its file.
    #[error("Shadow instance '{0}' is no XML: {1}")]
    NoXml(String, String),
    /// There is no place for it.
    #[error("Couldn't create user-specific shadow directory {0}: {1}")]
    NoFolder(String, Rc),
    /// Its file cannot be written.
    #[error("Could not create shadow instance '{0}': {1}")]
    Unwritten(String, Rc),
    /// Its file cannot be removed.
    #[error("Could not remove shadow instance '{0}': {1}")]
    Kept(String, Rc),
    /// It has nothing that could be the cluster's.
    #[error("Shadow instance '{0}' holds no configuration")]
    Empty(String),
    /// The cluster cannot be reached.
    #[error("Could not connect to CIB: {0}")]
    NoCluster(Rc),
    /// The cluster does not want it.
    #[error("Could not commit shadow instance '{0}' to the CIB: {1}")]
    Refused(String, Rc),
}

/// The names of all.
pub fn names(location: &CibLocation) -> Vec<String> {
    let files = std::fs::read_dir(location.effective_shadow_dir()).into_iter().flatten().flatten();
    let names = files
        .filter_map(|file| file.file_name().to_str()?.strip_prefix("shadow.").map(str::to_owned));
    let mut names: Vec<String> = names.collect();
    names.sort();
    names
}

/// Reads one.
///
/// # Errors
/// [`ShadowError::Unread`], [`ShadowError::NoXml`].
pub fn read(location: &CibLocation, name: &str) -> Result<Element, ShadowError> {
    let text = std::fs::read_to_string(location.shadow_file(name))
        .map_err(|error| ShadowError::Unread(name.to_owned(), Rc::of_io(&error)))?;
    xml::parse(&text).map_err(|error| ShadowError::NoXml(name.to_owned(), error.to_string()))
}

/// Writes one, new or not.
///
/// # Errors
/// [`ShadowError::NoFolder`], [`ShadowError::Unwritten`].
pub fn save(location: &CibLocation, name: &str, document: &Element) -> Result<(), ShadowError> {
    let file = location.shadow_file(name);
    make_own_dir(location, &file)?;
    // The configuration may hold passwords: whatever the caller's umask, it is not for everybody.
    rustix::process::umask(Mode::from_raw_mode(0o026));
    file_cib::save(&file, document).map_err(|rc| ShadowError::Unwritten(name.to_owned(), rc))
}

/// Makes the user's own directory for shadow copies, which nobody else looks into. One that
/// `CIB_shadow_dir` names is for whoever named it to make.
fn make_own_dir(location: &CibLocation, file: &Path) -> Result<(), ShadowError> {
    let is_own = |dir: &Path| dir.file_name().is_some_and(|name| name == ".cib");
    let Some(dir) = file.parent().filter(|dir| is_own(dir) && !dir.exists()) else {
        return Ok(());
    };
    if location.shadow_dir.is_some() {
        return Ok(());
    }
    std::fs::DirBuilder::new()
        .mode(0o700)
        .create(dir)
        .map_err(|error| ShadowError::NoFolder(dir.display().to_string(), Rc::of_io(&error)))
}

/// Removes one. That there is none is no error.
///
/// # Errors
/// [`ShadowError::Kept`].
pub fn remove(location: &CibLocation, name: &str) -> Result<(), ShadowError> {
    match std::fs::remove_file(location.shadow_file(name)) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(ShadowError::Kept(name.to_owned(), Rc::of_io(&error)))
        }
        _ => Ok(()),
    }
}

/// Makes the configuration of one that of the cluster; with `all` also the status.
///
/// # Errors
/// It cannot be read, is empty, or the cluster refuses it.
pub fn commit(
    location: &CibLocation,
    tool: &'static str,
    name: &str,
    all: bool,
) -> Result<(), ShadowError> {
    let document = read(location, name);
    let mut real = location.open_real(tool, OpenMode::ReadWrite).map_err(ShadowError::NoCluster)?;
    let document = document?;
    let (section, data) = match all {
        true => (None, Some(&document)),
        false => (Some("configuration"), document.child("configuration")),
    };
    let data = data.ok_or_else(|| ShadowError::Empty(name.to_owned()))?;
    let call =
        Call { op: "cib_replace", section, data: Some(data), options: call::VERBOSE, host: None };
    match real.call(&call).map_or_else(|rc| rc, |answer| answer.rc) {
        Rc::OK => Ok(()),
        rc => Err(ShadowError::Refused(name.to_owned(), rc)),
    }
}
