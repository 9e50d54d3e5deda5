//! Shadow CIBs: named copies of the CIB in which changes can be prepared and then committed.
//! Source: `spec/cli-pacemaker.md` §7.3.

use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use cib::ResultCode;
use rustix::fs::Mode;
use xml::Element;

use crate::file_cib;
use crate::source::{Call, CibLocation, OpenMode, call};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ShadowError {
    #[error("Could not access shadow instance '{0}': {1}")]
    ReadFailed(String, ResultCode),
    #[error(
        "Shadow instance '{0}' is not valid XML: {1}. Correct the file, or recreate it with \
         `crm_shadow --force --reset {0}`"
    )]
    InvalidXml(String, String),
    #[error("Couldn't create user-specific shadow directory {0}: {1}")]
    CreateDirFailed(String, ResultCode),
    #[error("Could not create shadow instance '{0}': {1}")]
    WriteFailed(String, ResultCode),
    #[error("Could not remove shadow instance '{0}': {1}")]
    RemoveFailed(String, ResultCode),
    #[error(
        "Shadow instance '{0}' holds no configuration section, so nothing was committed. Recreate \
         it with `crm_shadow --force --reset {0}`"
    )]
    Empty(String),
    #[error("Could not connect to CIB: {0}")]
    NoCluster(ResultCode),
    #[error("Could not commit shadow instance '{0}' to the CIB: {1}")]
    Refused(String, ResultCode),
}

/// The names of all shadow CIBs, sorted.
pub fn names(location: &CibLocation) -> Vec<String> {
    let files = std::fs::read_dir(location.effective_shadow_dir()).into_iter().flatten().flatten();
    let names = files
        .filter_map(|file| file.file_name().to_str()?.strip_prefix("shadow.").map(str::to_owned));
    let mut names: Vec<String> = names.collect();
    names.sort();
    names
}

pub fn read(location: &CibLocation, name: &str) -> Result<Element, ShadowError> {
    let text = std::fs::read_to_string(location.shadow_file(name))
        .map_err(|error| ShadowError::ReadFailed(name.to_owned(), ResultCode::of_io(&error)))?;
    xml::parse(&text).map_err(|error| ShadowError::InvalidXml(name.to_owned(), error.to_string()))
}

/// Creates or overwrites a shadow CIB.
pub fn save(location: &CibLocation, name: &str, document: &Element) -> Result<(), ShadowError> {
    let file = location.shadow_file(name);
    make_own_dir(location, &file)?;
    // The CIB may contain passwords, so it must not be world-readable regardless of the caller's
    // umask.
    rustix::process::umask(Mode::from_raw_mode(0o026));
    file_cib::save(&file, document).map_err(|rc| ShadowError::WriteFailed(name.to_owned(), rc))
}

/// Creates `~/.cib` with mode 0700 if needed. A directory named by `CIB_shadow_dir` is never
/// created.
fn make_own_dir(location: &CibLocation, file: &Path) -> Result<(), ShadowError> {
    let is_own = |dir: &Path| dir.file_name().is_some_and(|name| name == ".cib");
    let Some(dir) = file.parent().filter(|dir| is_own(dir) && !dir.exists()) else {
        return Ok(());
    };
    if location.shadow_dir.is_some() {
        return Ok(());
    }
    std::fs::DirBuilder::new().mode(0o700).create(dir).map_err(|error| {
        ShadowError::CreateDirFailed(dir.display().to_string(), ResultCode::of_io(&error))
    })
}

/// Deletes a shadow CIB. Succeeds if it does not exist.
pub fn remove(location: &CibLocation, name: &str) -> Result<(), ShadowError> {
    match std::fs::remove_file(location.shadow_file(name)) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(ShadowError::RemoveFailed(name.to_owned(), ResultCode::of_io(&error)))
        }
        _ => Ok(()),
    }
}

/// Replaces the cluster's configuration with the shadow CIB's. With `all`, also replaces the
/// status.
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
        ResultCode::OK => Ok(()),
        rc => Err(ShadowError::Refused(name.to_owned(), rc)),
    }
}
