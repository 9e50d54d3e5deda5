//! The cluster gets another name.

use corosync_conf::file;

use crate::group::Group;
use crate::{layout, remove};

/// Writes it into all nodes' files. The ring goes by the name when it starts.
///
/// # Errors
/// What went wrong; the name is the old one.
pub fn rename(name: &str) -> Result<(), String> {
    let old = file::read()?;
    let new = layout::renamed(&old, name).map_err(|error| error.to_string())?;
    let mut group = Group::join()?;
    remove::change_and_reload(&mut group, &old, &new, None, &mut |_| Ok(()))
}
