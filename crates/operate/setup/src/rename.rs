//! `quorate cluster rename`.

use member::Error;
use member::job::recipes;

use crate::{jobs, layout};

/// Writes the new cluster name to `corosync.conf` on all nodes. It takes effect at the next start.
pub fn rename(name: &str) -> Result<(), Error> {
    let renamed = |conf: &[u8]| layout::renamed(conf, name).map_err(Error::refused);
    renamed(&corosync_conf::file::read()?)?;
    let title = format!("rename the cluster to {name}");
    jobs::run(|cluster| Ok(recipes::change(&title, cluster.start(), renamed(&cluster.conf)?)))
}
