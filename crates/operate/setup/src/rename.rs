//! `quorate cluster rename`.

use corosync_conf::file;

use crate::group::Group;
use crate::{layout, remove};

/// Writes the new cluster name to `corosync.conf` on all nodes. It takes effect at the next start.
pub fn rename(name: &str) -> Result<(), String> {
    let old = file::read()?;
    let new = layout::renamed(&old, name).map_err(|error| error.to_string())?;
    let mut group = Group::join()?;
    remove::change_and_reload(&mut group, &old, &new, &[], &mut |_| Ok(()))
}
