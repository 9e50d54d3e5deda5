//! Checks whether a unit runs without the cluster, and can be stopped without harm to others.

use std::collections::BTreeSet;

use dbus::CallError;

use super::drop_ins::has_mark;
use super::stop::PARTS;
use super::{Exit, Systemd, done};
use crate::exit_status::ocf;

/// These units would stop with it, or start it again.
const USERS: [&str; 4] = ["RequiredBy", "RequisiteOf", "TriggeredBy", "UpheldBy"];

impl Systemd<'_> {
    pub(super) fn find_copy(&mut self, unit: &str, path: &str) -> Result<Exit, CallError> {
        let state = self.state(path)?;
        if state.0 != ocf::OK {
            return Ok(state);
        }
        let stays = |why: String| Ok((ocf::UNKNOWN_ERROR, format!("not stopping {unit}: {why}")));
        let (mut stopped, mut users) = (BTreeSet::new(), BTreeSet::new());
        let mut pending = vec![unit.to_owned()];
        while let Some(name) = pending.pop() {
            let path = self.load(&name)?;
            if self.state(&path)?.0 == ocf::NOT_RUNNING || !stopped.insert(path.clone()) {
                continue;
            }
            let properties = self.properties(&path)?;
            if has_mark(properties.texts("DropInPaths")) {
                return stays(format!("the cluster or crm_resource has started {name}"));
            }
            let parts = PARTS.iter().chain(&["Triggers"]);
            pending.extend(parts.flat_map(|it| properties.texts(it)).map(str::to_owned));
            users.extend(USERS.iter().flat_map(|it| properties.texts(it)).map(str::to_owned));
        }
        for name in users {
            let path = self.load(&name)?;
            if !stopped.contains(&path) && self.state(&path)?.0 != ocf::NOT_RUNNING {
                return stays(format!("{name} uses it"));
            }
        }
        Ok(done())
    }
}
