//! Keeps `corosync-cfgtool -R` from loading a `corosync.conf` that does not fit sbd's timeout.

use corosync_conf::machine::read_config;
use corosync_conf::timeouts::Timeouts;
use corosync_conf::{file, loaded};
use member::sbd::check_growth;

use super::local;

pub(crate) fn check_reload() -> Result<(), String> {
    if pacemaker_client::sbd::pid().is_none() {
        return Ok(());
    }
    // The reload itself reports an engine that does not respond, and an invalid file.
    let (Ok(old), Ok(new)) = (doctor::keys_of_engine(), read_config(file::PATH.path())) else {
        return Ok(());
    };
    let [old, new] = [old, loaded::keys_of(&new)].map(|keys| Timeouts::of_keys(&keys));
    check_growth(&local::settings(), &old, &new).map_err(|why| {
        format!(
            "{why}.\nBefore that, undo the change of {} on all nodes, because a node that restarts \
             would load it. After `pcs quorum device add`, run `pcs quorum device remove`.\n\
             `corosync-cfgtool -R --force` reloads anyway, and sbd may then reset healthy nodes.",
            file::PATH
        )
    })
}
