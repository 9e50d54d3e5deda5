//! `quorate import` converts the configuration of Heartbeat, cman with rgmanager, keepalived or
//! Corosync 1 into a `corosync.conf`, crm shell definitions, and a report.
//!
//! The conversion does no I/O and resolves no names, so its result is the same on every machine.
//! [`input`] detects each file's format. One module per format fills in the [`model`], using the
//! shared [`rules`]. [`texts`] and [`report`] render the result. The [`ledger`] tracks the outcome
//! of every directive (a line, statement or XML attribute of the input).
//!
//! [`command`] reads and writes the files. [`loads`] checks the result against the installed agents,
//! which can add to the report. [`trial`] checks it on a node before the change-over.

mod cman;
mod command;
mod draft;
mod heartbeat;
pub mod input;
mod keepalived;
pub mod ledger;
mod loads;
mod model;
mod plugin;
mod report;
mod rules;
mod storage;
mod texts;
mod trial;

use base::Applet;

use draft::{Draft, Hosts};
pub use input::{ImportError, Input, Kind};
pub use keepalived::Include;
use ledger::{Ledger, Risk};
pub use loads::Agents;
pub use report::System;

/// The commands this crate contributes to the `quorate` executable.
pub fn applets() -> Vec<Applet> {
    vec![Applet { name: "import", dir: "", run: command::run }]
}

/// The result of an import: the contents of the output files.
#[derive(Clone, Debug)]
pub struct Imported {
    /// The cluster's name, if it had one.
    pub name: Option<String>,
    /// `None` if the input does not identify the nodes.
    pub corosync_conf: Option<String>,
    /// The resources, constraints and properties, in crm shell syntax (`cluster.crm`).
    pub definitions: String,
    /// The outcome of each directive, and migration instructions.
    pub report: String,
    /// Other files: name and text.
    pub files: Vec<(String, String)>,
    /// The data behind the report.
    pub ledger: Ledger,
}

/// Imports files of any supported format. `include` reads the files that a `keepalived.conf`
/// includes.
///
/// # Errors
/// Invalid input, with the file and, if known, the line.
pub fn import(inputs: Vec<Input>, include: Include<'_>) -> Result<Imported, ImportError> {
    import_with(inputs, include, Agents::Ignored)
}

/// Like [`import`], and can check the result against the agents of this machine.
///
/// # Errors
/// Invalid input, with the file and, if known, the line.
pub fn import_with(
    inputs: Vec<Input>,
    include: Include<'_>,
    agents: Agents,
) -> Result<Imported, ImportError> {
    let mut draft = Draft::default();
    let inputs = detect_kinds(inputs, &mut draft.ledger)?;
    draft.hosts = Hosts::read(&inputs, &mut draft.ledger);
    let configuration = plugin::configuration(&mut draft, &inputs)?;
    let of = |wanted: &[Kind]| -> Vec<&Input> {
        inputs.iter().filter(|(kind, _)| wanted.contains(kind)).map(|(_, input)| input).collect()
    };
    let system = system(&inputs)?;
    let mut lacks_cib = false;
    match system {
        System::Heartbeat => heartbeat::import(&mut draft, &inputs, configuration.is_some())?,
        System::Cman => {
            let files = of(&[Kind::Cman]);
            if let Some((first, others)) = files.split_first() {
                let manager = cman::import(&mut draft, first, others, configuration.is_some())?;
                lacks_cib = manager == cman::Manager::Pacemaker && configuration.is_none();
            }
        }
        System::Keepalived => keepalived::import(&mut draft, &of(&[Kind::Keepalived]), include)?,
        System::Plugin => {
            plugin::import(&mut draft, &of(&[Kind::Corosync]), configuration.as_ref())?
        }
    }
    input::too_many_nodes(draft.cluster.nodes.len())
        .map_err(|why| ImportError::whole(&inputs[0].1.path, why))?;
    match &configuration {
        Some(configuration)
            if draft.cluster.resources.primitives.is_empty() || system == System::Heartbeat =>
        {
            plugin::resources(&mut draft, configuration)?;
            rules::quorum(&mut draft.cluster, &mut draft.ledger);
        }
        Some(configuration) => {
            let why = "this file defines resources, but the other files already do. Import it \
                       separately";
            return Err(ImportError::whole(&configuration.path, why));
        }
        // Fencing stays on, because the missing CIB has the devices.
        None if lacks_cib => rules::quorum(&mut draft.cluster, &mut draft.ledger),
        None => {
            let had_no_timeouts = system != System::Keepalived || has_script(&draft);
            rules::finish(&mut draft.cluster, &mut draft.ledger, had_no_timeouts);
        }
    }
    draft.hosts.record_outcome(&mut draft.ledger);
    rules::log_folder(&draft.cluster, &mut draft.ledger);
    let Draft { cluster, mut ledger, .. } = draft;
    let definitions = texts::definitions(&cluster);
    loads::report(&definitions, agents, &mut ledger);
    ledger.resolve_copies();
    Ok(Imported {
        corosync_conf: (!cluster.lacks_nodes).then(|| texts::corosync_conf(&cluster)),
        definitions,
        report: report::text(system, &cluster, &ledger),
        name: cluster.name,
        files: cluster.files,
        ledger,
    })
}

/// Whether any resource may take arbitrarily long to start or stop. Of the resources made from
/// keepalived, only those for notify scripts do.
fn has_script(draft: &Draft) -> bool {
    draft.cluster.resources.primitives.iter().any(model::Primitive::can_be_slow)
}

/// Detects the format of each file. Empty files are reported and left out.
fn detect_kinds(
    inputs: Vec<Input>,
    ledger: &mut Ledger,
) -> Result<Vec<(Kind, Input)>, ImportError> {
    let (empty, inputs): (Vec<Input>, Vec<Input>) =
        inputs.into_iter().partition(|input| input::is_empty(&input.text));
    if let (Some(first), []) = (empty.first(), inputs.as_slice()) {
        let why = "the file is empty or has only comments, so there is nothing to import";
        return Err(ImportError::whole(&first.path, why));
    }
    let mut found = Vec::new();
    for input in inputs {
        let Some(kind) = input::kind(&input.text) else {
            let why = "unknown format: neither a configuration of Heartbeat, cman, keepalived, \
                       Corosync or Pacemaker, nor a hosts file";
            return Err(ImportError::whole(&input.path, why));
        };
        if kind == Kind::O2cb {
            let why = "this is the cluster.conf of OCFS2, not of a cluster with services: there is \
                       nothing to import. /etc/ocfs2/cluster.conf stays as it is";
            return Err(ImportError::whole(&input.path, why));
        }
        found.push((kind, input));
    }
    for input in empty {
        let has = |wanted: Kind| found.iter().any(|(kind, _)| *kind == wanted);
        // Only the name can show what an empty file is.
        let name = input.path.rsplit('/').next().unwrap_or("");
        let mut what =
            format!("{} is empty or has only comments, so nothing is taken from it", input.path);
        if name.contains("haresources") && has(Kind::HaCf) && !has(Kind::Haresources) {
            found.push((Kind::Haresources, input));
        } else if let Some(node) = &input.node {
            what.push_str(&format!(". Check that the new cluster has the node {node}"));
        }
        ledger.headline(Risk::Service, what);
    }
    Ok(found)
}

/// Determines the source system. Files from different systems are an error.
fn system(inputs: &[(Kind, Input)]) -> Result<System, ImportError> {
    let mut found: Option<(System, &str)> = None;
    for (kind, input) in inputs {
        let system = match kind {
            Kind::Cman => System::Cman,
            Kind::Keepalived => System::Keepalived,
            Kind::Corosync => System::Plugin,
            Kind::HaCf | Kind::Haresources | Kind::Authkeys => System::Heartbeat,
            Kind::Cib | Kind::Crm | Kind::Hosts | Kind::O2cb => continue,
        };
        match found {
            Some((known, other)) if known != system => {
                let why = format!(
                    "this file belongs to {system}, but {other} belongs to {known}: import each \
                     cluster separately, into its own folder"
                );
                return Err(ImportError::whole(&input.path, why));
            }
            _ => found = Some((system, &input.path)),
        }
    }
    let has_resources = inputs.iter().any(|(kind, _)| matches!(kind, Kind::Cib | Kind::Crm));
    match found {
        Some((system, _)) => Ok(system),
        None if has_resources => Ok(System::Plugin),
        None => Err(ImportError::whole(
            inputs.first().map_or("import", |(_, input)| input.path.as_str()),
            "a hosts file only gives addresses: name the old cluster's files, too",
        )),
    }
}

/// The descriptions of the commands that only Quorate has.
pub fn commands() -> Vec<cli::Command> {
    vec![command::command()]
}
