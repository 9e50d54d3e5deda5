//! A service: an ordinary group that is described by its [`Parts`].
//!
//! A plan [asks](survey) the nodes, and [defines](define) the group. Its commit stores a
//! [trial](crate::jobs::trial), and the [tasks](crate::jobs::unit_tasks) that follow it on each node.

pub mod files;
mod group;
mod parts;
pub mod ready_command;
pub mod survey;
#[cfg(test)]
mod tests;

use std::path::Path;

use admin::review::Force;
use cib::document::primitives;
use cib::settings::{FENCING_ENABLED, Values};
use scheduler::ClusterState;
use status::model::NodeReadiness;
use status::secrets::Secrets;
use xml::Element;

pub use group::define;
pub use parts::{Mount, Parts, files_in, group_of};

use self::parts::Kind;
use crate::error::{Error, ErrorKind, Result};
use crate::jobs::relocation::Relocation;
use crate::jobs::unit_tasks::{Action, Task};
use crate::store::require_permission;
use crate::{ClusterSnapshot, Host, NotRunning};

/// What a plan has found out about the services that it defines.
#[derive(Clone, Debug, Default)]
pub struct Adoption {
    pub nodes: Vec<NodeReadiness>,
    /// The new resources.
    pub added: Vec<String>,
    pub tasks: Vec<Task>,
}

impl Adoption {
    /// Each new resource with each node on which a unit runs outside the cluster.
    pub(crate) fn copies(&self) -> impl Iterator<Item = (&str, &str)> {
        let nodes = self.tasks.iter().filter(|it| it.action == Action::Restore);
        nodes.flat_map(|task| self.added.iter().map(|id| (id.as_str(), task.node.as_str())))
    }

    /// The cluster would stop a unit that runs now, and no trial would bring it back.
    pub(crate) fn require_start(&self, stopped: &[NotRunning], end: &ClusterState) -> Result<()> {
        let is_enabled = |id: &str| end.find_resource(id).is_some_and(|it| !end.is_disabled(it));
        match stopped
            .iter()
            .find(|it| self.added.contains(&it.resource) && is_enabled(&it.resource))
        {
            Some(it) => Err(refused(format!("{} would not start: {}", it.resource, it.why))),
            None => Ok(()),
        }
    }
}

fn refused(why: impl Into<String>) -> Error {
    Error::new(ErrorKind::Refused, why)
}

/// The CIB in which the service has these parts, and warnings.
pub(crate) fn plan(
    host: &dyn Host,
    snapshot: &ClusterSnapshot,
    (name, parts): (&str, Parts),
    force: Force,
    adoption: &mut Option<Adoption>,
) -> Result<(Element, Vec<String>)> {
    let parts = parts.unmasked(Parts::of(&snapshot.cib, name).unwrap_or_default())?.parsed()?;
    if Parts::of(&snapshot.cib, name).as_ref() == Some(&parts) {
        return Ok((snapshot.cib.clone(), Vec::new()));
    }
    let draft = define(&snapshot.cib, name, &parts, &Default::default())?;
    if !host.location().is_local() {
        let note = "No node was asked, because this is not the CIB of the local cluster.";
        return Ok((draft, vec![note.into()]));
    }
    if force == Force::No && Parts::of(&snapshot.cib, name).is_none_or(|it| it.check != parts.check)
    {
        require_program(&parts)?;
    }
    if force == Force::No && Parts::of(&snapshot.cib, name).is_none_or(|it| it.mount != parts.mount)
    {
        require_fencing(&snapshot.cib, &parts)?;
    }
    if !snapshot.can_decide() {
        return Err(refused("The cluster has no quorum or no DC; see `quorate status`."));
    }
    if !ClusterSnapshot::new(draft.clone(), None, &Default::default()).is_managed(name) {
        return Err(refused(format!(
            "The cluster would not manage {name}, so it cannot try the change. End the maintenance first."
        )));
    }
    let ids = group_of(&draft, name).into_iter().flat_map(primitives).filter_map(Element::id);
    let ids = Vec::from_iter(ids);
    // The answers describe the nodes' files, which are not for a user who may only read.
    require_permission(host, (&snapshot.cib, &draft))?;
    let answers = survey::ask(&host.location(), name, &parts)?;
    let mut found = survey::judge(snapshot, (name, &ids), &parts.units, &answers, force)?;
    let adoption = adoption.get_or_insert_default();
    let added = ids.iter().filter(|id| snapshot.model.resource(id).is_none());
    adoption.added.extend(added.map(|id| (*id).to_owned()));
    adoption.nodes.extend(found.nodes);
    adoption.tasks.extend(found.tasks);
    let mut cib = define(&snapshot.cib, name, &parts, &found.limits)?;
    // The service starts where its units ran, and on a node that is ready.
    if found.best.is_some() && group_of(&snapshot.cib, name).is_none() {
        admin::moves::set_preference(&mut cib, name, found.best.as_deref(), false);
        found.warnings.extend(Relocation::begin(snapshot, &mut cib, name, &host.owner())?);
    }
    Ok((cib, found.warnings))
}

/// Without fencing, a partition mounts a disk that a lost node may still write to.
fn require_fencing(cib: &Element, parts: &Parts) -> Result<()> {
    let disk = parts.mount.as_deref().and_then(Mount::parse).filter(Mount::is_on_disk);
    let Some(disk) = disk.filter(|_| !Values::without_rules(cib).get(&FENCING_ENABLED)) else {
        return Ok(());
    };
    let mut error = refused(format!(
        "Fencing is off, so after a network failure two nodes can mount {}, which destroys its \
         data. Nothing was changed.",
        disk.device
    ));
    error.more.needs_force = true;
    Err(error.with_help(
        "Set up fencing first, with `quorate cluster add-fence`. An administrator can also force this.",
    ))
}

/// The nodes would take the path of a page for a missing program, and advise installing it.
fn require_program(parts: &Parts) -> Result<()> {
    let Some(check) = parts.check.as_deref().filter(|it| !it.contains(' ')) else { return Ok(()) };
    let Some(top) = check.strip_prefix('/').and_then(|it| it.split('/').next()) else {
        return Ok(());
    };
    let mount = parts.mount.as_deref().and_then(Mount::parse);
    let is_mounted = mount.is_some_and(|it| Path::new(check).starts_with(it.folder));
    if is_mounted || !top.is_empty() && Path::new("/").join(top).exists() {
        return Ok(());
    }
    let detail = format!(
        "The check `{check}` is not a program on this node. For a page, write http://:80{check} \
         with its port."
    );
    Err(Error::invalid("/check", detail))
}

/// A new group with one line for each member, for a reader who does not know resources yet.
pub(crate) fn describe(cib: &Element, name: &str, secrets: &Secrets) -> Vec<String> {
    let parts = Parts::of(cib, name).unwrap_or_default();
    let line = |member: &Element| {
        let (kind, timeout) = (Kind::of(member)?, |task| group::timeout_of(member, task));
        let part = kind.text(member)?;
        let start = parts.start_timeout.as_deref().or(timeout("start"))?;
        let stop = parts.stop_timeout.as_deref().or(timeout("stop"))?;
        let status = parts.accept_status.as_ref().map(|it| format!(" with status {it}"));
        let status = status.unwrap_or_default();
        let what = match kind {
            Kind::Mount => format!("the file system {part}"),
            Kind::Address => format!("the address {part}"),
            Kind::Unit => format!("the unit {part}, with {start} to start and {stop} to stop"),
            Kind::Check => {
                format!("the check {part}, which must pass{status} within {start} of a start")
            }
        };
        Some(format!("+ {}: {what}", member.id()?))
    };
    let Parts { ready_command, files, .. } = parts.clone();
    let mut lines = vec![format!("+ group {name}")];
    lines.extend(group_of(cib, name).into_iter().flat_map(primitives).filter_map(line));
    lines.extend(ready_command.map(|it| format!("+ readiness: the command {it}")));
    lines.extend(files.iter().map(|it| format!("+ readiness: the same {it} on all nodes")));
    lines.iter().map(|it| secrets.redact(it)).collect()
}
