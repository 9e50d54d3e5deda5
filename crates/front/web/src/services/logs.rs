//! Reads what a service's units have logged on all nodes.

use admin::history::unit_logs::{self, UnitLogs};
use plans::service::Parts;

use super::configuration;
use crate::auth::{Caller, Role};
use crate::error::{Error, ErrorKind, Result};
use crate::state::AppState;

pub const LINES: usize = 200;
/// An application's log may have its users' data, which is not for a wall screen.
pub const ROLE: Role = Role::Operate;

/// The last [`LINES`] lines, with masked secrets.
pub async fn read(state: &AppState, caller: &Caller, id: &str) -> Result<UnitLogs> {
    caller.require(ROLE)?;
    // The nodes apply this rule to a command, but they see only this server's own user.
    let real = state.snapshot().readings.cib.clone();
    if real.is_some_and(|it| caller.restricted(&it).is_some()) {
        let detail = "With ACLs enabled, only root and hacluster may read the logs of units.";
        return Err(Error::new(ErrorKind::Role, detail)
            .with_help("Ask an administrator to run `quorate service logs` as root."));
    }
    let visible = state.visible(caller).await?;
    let cib = configuration::cib_of(&visible)?;
    let parts = Parts::of(&cib, id).unwrap_or_default();
    if parts.units.is_empty() {
        let detail = format!("There is no service `{id:.100}` with a unit.");
        return Err(Error::new(ErrorKind::Unknown, detail).with_help("Only units have a log."));
    }
    let is_local = state.backend().cib.is_local();
    let read = move |_: &AppState, _: &_| {
        let logs = match is_local {
            true => unit_logs::read(&visible.model.nodes, &parts.units, LINES, 0, &visible.secrets),
            false => Err("this is not the CIB of the local cluster".into()),
        };
        let failed =
            |why| Error::new(ErrorKind::ClusterDown, format!("Cannot read the logs: {why}."));
        logs.map_err(failed)
    };
    state.compute(read).await
}
