//! What the command sends to each node to describe a push.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use agents::builtin::HEALTH_CHECK;
use agents::systemd::unit_name;
use plans::ClusterSnapshot;
use plans::service::files::FileSet;
use plans::service::{Parts, ready_command};
use scheduler::candidates::{Candidate, candidates};
use serde::{Deserialize, Serialize};
use status::model::build;

use crate::Result;
use crate::entry::Content;
use crate::scan::{Scope, Tree};

/// What a node needs to know about the service.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Service {
    pub name: String,
    pub(crate) scope: Scope,
    pub ready_command: Option<String>,
    pub command_timeout: Duration,
    /// The folder of its file system. The ready command runs only where that is mounted.
    pub mount: Option<String>,
    /// Its units of the type service.
    pub units: Vec<String>,
    /// The parameters of its health check.
    pub check: Option<BTreeMap<String, String>>,
    /// Values that no message may contain.
    pub(crate) secrets: Vec<String>,
}

fn on_node(snapshot: &ClusterSnapshot, node: &str) -> Vec<Candidate> {
    candidates(&snapshot.cib, node, build::input(&snapshot.cib, snapshot.now.s()))
}

impl Service {
    /// `None` if the resource does not exist, or declares no files.
    pub fn of(snapshot: &ClusterSnapshot, name: &str, node: &str) -> Option<Service> {
        let element = snapshot.cib.at(&["configuration", "resources"])?.find_id(name)?;
        let (parts, all) = (Parts::within(element), on_node(snapshot, node));
        let of_type = |kind| all.iter().filter(move |it| it.xml.get("type") == Some(kind));
        let is_own = |it: &&Candidate| element.find_id(&it.id).is_some() || it.id == name;
        let folder =
            |it: &Candidate| it.params.get("directory").filter(|it| it.starts_with('/')).cloned();
        let mounts =
            of_type("Filesystem").filter_map(|it| Some((folder(it)?.into(), it.id.clone())));
        let readiness = element
            .descendants()
            .find(|it| it.name() == "op" && it.get("name") == Some("readiness"));
        let files = Some(FileSet::new(&parts.files)).filter(|it| !it.paths.is_empty())?;
        let units = parts.units.iter().map(|it| unit_name(it));
        Some(Service {
            name: name.into(),
            scope: Scope { files, mounts: mounts.collect() },
            ready_command: parts.ready_command,
            command_timeout: ready_command::timeout_of(readiness),
            mount: of_type("Filesystem").find(is_own).and_then(folder),
            units: units.filter(|it| it.ends_with(".service")).collect(),
            check: of_type(HEALTH_CHECK).find(is_own).map(|it| it.params.clone()),
            secrets: admin::secrets::of(&[&snapshot.cib]).values().to_vec(),
        })
    }

    /// Whether the constraints let the service run on the node.
    pub fn is_allowed(snapshot: &ClusterSnapshot, name: &str, node: &str) -> bool {
        let parts = plans::jobs::push::parts(snapshot, name);
        let all = on_node(snapshot, node);
        all.iter().filter(|it| parts.iter().any(|part| part.id == it.id)).all(|it| it.is_allowed)
    }
}

/// The service, and the files that all its nodes should have.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Manifest {
    pub service: Service,
    /// Above that of every earlier push that one of the nodes knows.
    pub serial: u64,
    pub(crate) tree: Tree,
}

impl Manifest {
    /// Describes this node's files.
    pub fn read(service: Service) -> Result<Manifest> {
        let mut tree = service.scope.scan()?;
        tree.entries.retain(|_, it| it.content != Content::Special);
        let is_missing =
            |it: &&std::path::PathBuf| !tree.entries.contains_key(*it) && !tree.own.contains(it);
        // A misspelt path, or a node without the package, must not empty the other nodes.
        match tree.tops.iter().find(is_missing) {
            Some(top) => Err(format!(
                "{} does not exist; create it, or remove it from --files",
                top.display()
            )),
            None => Ok(Manifest { service, serial: 0, tree }),
        }
    }

    /// A sentence about each declared link whose target is not copied.
    pub fn warnings(&self) -> Vec<String> {
        let entries = &self.tree.entries;
        let warning = |top: &Path| {
            let Content::Link(target) = &entries.get(top)?.content else { return None };
            let is_copied = top.canonicalize().is_ok_and(|it| entries.contains_key(&it));
            (!is_copied).then(|| {
                let (top, target) = (top.display(), target.display());
                format!(
                    "{top} is a link, and its target {target} is not copied. Add that to --files."
                )
            })
        };
        self.tree.tops.iter().filter_map(|it| warning(it)).collect()
    }
}
