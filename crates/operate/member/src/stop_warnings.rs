//! While this node runs no fencer, stores the [`StopWarning`]s of the others, and repeats its own.

use std::time::Duration;

use base::paths::{LEFT_ACTIVE, STOP_WARNING};
use cib::fencing::stop_warning::{GROUP, StopWarning};
use corosync_client::cpg::{Cpg, Event};
use corosync_client::{CsError, retry};

use crate::files::NewFile;

/// The engine is busy until a new ring has formed, however long that takes.
const PAUSE: Duration = Duration::from_millis(50);

/// Runs until the connection to corosync is lost, which also ends the service.
pub(crate) fn listen() -> Result<(), CsError> {
    let mut cpg = Cpg::connect()?;
    let own = cpg.local_get()?;
    retry(u32::MAX, PAUSE, || cpg.join(GROUP, 0))?;
    let mut runs_fencer = false;
    loop {
        match cpg.dispatch()? {
            Some(Event::Confchg { members, .. }) => {
                runs_fencer =
                    members.iter().any(|it| it.node == own && it.pid != std::process::id());
                if !runs_fencer && let Ok(last) = std::fs::read(&STOP_WARNING) {
                    retry(u32::MAX, PAUSE, || cpg.mcast(&[&last]))?;
                }
            }
            Some(Event::Deliver { node, message, .. }) if !runs_fencer && node != own => {
                StopWarning::parse(&message).iter().for_each(store);
            }
            Some(_) => {}
            None => _ = cpg.wait(None)?,
        }
    }
}

fn store(warning: &StopWarning) {
    let stored = std::fs::read_to_string(&LEFT_ACTIVE).unwrap_or_default();
    if let Some(text) = warning.apply(&stored)
        && let Err(why) = NewFile::new(LEFT_ACTIVE.path(), text.as_bytes(), 0o644).write()
    {
        let node = &warning.node;
        eprintln!("{why}. Pacemaker on this node will not know whether sbd would reset {node}");
    }
}
