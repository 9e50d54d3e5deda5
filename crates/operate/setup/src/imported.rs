//! `quorate cluster create --from`: creates a cluster from the output of `quorate import`. It
//! starts with the local host only; the other nodes join afterwards.

use std::io::Write as _;
use std::net::IpAddr;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use admin::change::{self, CibStore as _};
use admin::review::Consent;
use admin::source::{CibLocation, OpenMode};
use corosync_conf::scratch::temp_file;
use crm_language::session::{Scope, Session};
use crm_language::{InstalledAgents, Note, checks, text};
use member::Error;
use status::problems::{Kind, Problem, texts};

use crate::create::{CreateOptions, Draft};
use crate::{layout, machine};

#[derive(Clone, Debug)]
pub struct Imported {
    /// The configuration, reduced to the local node.
    pub draft: Draft,
    /// The imported nodes that have yet to join.
    pub others: Vec<String>,
    /// crm shell definitions to load immediately.
    initial: String,
    /// Definitions of the other nodes, to load after they have joined.
    deferred: String,
    folder: PathBuf,
}

/// The file in the import folder to which the definitions of the other nodes are written.
const DEFERRED_FILE: &str = "nodes.crm";

fn read(path: &Path) -> Result<Vec<u8>, String> {
    std::fs::read(path).map_err(|error| {
        format!("cannot read {}: {error}; create it with `quorate import`", path.display())
    })
}

fn only_own_node(conf: &[u8]) -> Result<(Vec<u8>, Vec<String>), Error> {
    let own: Vec<String> =
        machine::addresses().iter().map(|address| address.ip.to_string()).collect();
    layout::only_own_node(conf, &machine::name(), &own)
}

/// The name that this host has in the cluster of an imported `corosync.conf`.
///
/// # Errors
/// This host is not in the nodelist.
pub fn local_node(conf: &[u8]) -> Result<String, Error> {
    only_own_node(conf).map(|_| machine::name())
}

/// Reads the folder. Host names used as link addresses are replaced with local IP addresses.
///
/// # Errors
/// A file is missing, this host is not in the nodelist, or the definitions do not load.
pub fn imported(folder: &Path, request: &CreateOptions) -> Result<Imported, Error> {
    let path = folder.join("corosync.conf");
    let conf = read(&path).map_err(Error::refused)?;
    let definitions = read(&folder.join("cluster.crm")).map_err(Error::refused)?;
    let refuse = |reason: Error| format!("{}: {reason}", path.display());
    let name = machine::name();
    let (conf, others) = only_own_node(&conf).map_err(refuse).map_err(Error::refused)?;
    let links = machine::links(&request.links, request.v6)
        .map_err(|error| error.to_string())
        .map_err(Error::refused)?;
    let (conf, links): (Vec<u8>, Vec<(IpAddr, String)>) =
        layout::with_own_addresses(&conf, &links, !request.links.is_empty())
            .map_err(refuse)
            .map_err(Error::refused)?;
    let conf = if request.cluster.is_empty() {
        conf
    } else {
        layout::renamed(&conf, &request.cluster)
            .map_err(|error| error.to_string())
            .map_err(Error::refused)?
    };
    let conf = String::from_utf8(conf)
        .map_err(|_| refuse(Error::refused("not valid UTF-8")))
        .map_err(Error::refused)?;
    let definitions = String::from_utf8_lossy(&definitions);
    try_loading(&definitions).map_err(|reason| {
        Error::Refused(format!(
            "nothing was changed: {} does not load: {reason}. `quorate import --check {}` names \
             the lines to correct",
            folder.join("cluster.crm").display(),
            folder.display()
        ))
    })?;
    let (initial, deferred) = split(&definitions, &name);
    let draft = Draft { conf, links, sbd: None };
    Ok(Imported { draft, others, initial, deferred, folder: folder.to_owned() })
}

/// Returns the definitions to load now and, separately, those of the nodes other than `own`. The
/// latter must wait: the cluster fences a node that is defined but has never been seen, and that
/// host may still be running the old cluster.
fn split(definitions: &str, own: &str) -> (String, String) {
    let (mut initial, mut deferred) = (String::new(), String::new());
    let mut is_continuation = false;
    let mut is_other = false;
    for line in definitions.lines() {
        let mut text = line.to_owned();
        if !is_continuation {
            is_other = false;
            if let Some(rest) = line.strip_prefix("node ") {
                // Drop the id from `node 2: name …`; it is assigned when the host joins.
                let rest = rest.split_once(": ").map_or(rest, |(_, rest)| rest);
                is_other = rest.split_whitespace().next() != Some(own);
                if is_other {
                    text = format!("node {rest}");
                }
            }
        }
        is_continuation = line.ends_with('\\');
        let to = if is_other { &mut deferred } else { &mut initial };
        to.push_str(&text);
        to.push('\n');
    }
    (initial, deferred)
}

/// A CIB to try definitions on. Without quorum, the shell would refuse nodes that it cannot fence.
pub fn empty_cib() -> xml::Element {
    cib::empty(1).with("have-quorum", "1")
}

/// Loads definitions into an empty CIB in a temporary file.
fn try_loading(definitions: &str) -> Result<(), String> {
    let folder = std::env::temp_dir();
    let file = temp_file(&folder, "cib.xml", empty_cib().to_pretty().as_bytes())
        .map_err(|error| format!("{}: {error}", folder.display()))?;
    load(definitions, Some(file.path()))
}

/// Loads definitions into a CIB file, or into the running cluster.
pub(crate) fn load(definitions: &str, file: Option<&Path>) -> Result<(), String> {
    let file = file.map(|path| path.to_string_lossy().into_owned());
    let location = CibLocation { file, ..CibLocation::local() };
    let store = location.open("crm", OpenMode::ReadWrite);
    let mut store = store.map_err(|rc| format!("cannot read the CIB: {rc}"))?;
    let (mut session, agents) = (Session::new(store.read()?), InstalledAgents::system());
    let definitions = text::definitions(definitions, &agents)?;
    session.load(Scope::Update, definitions).map_err(|error| error.to_string())?;
    session.resolve_all_shared();
    let (errors, findings) = (verify(session.cib()), checks::semantic(&session, &agents));
    let notes = session.take_notes().into_iter().map(Note::into_text).chain(texts(&findings));
    if !admin::verify::is_clean(&findings) || !errors.is_empty() {
        return Err(texts(&errors).into_iter().chain(notes).collect::<Vec<_>>().join("; "));
    }
    // The real load prints the warnings, so the trial on a file does not.
    let is_live = location.file.is_none();
    let consent = if is_live { Consent::WARN } else { Consent::Ask(|_| true) };
    let review = change::commit_reviewed(&mut store, session.original(), session.cib(), consent);
    let review = review.map_err(|error| error.to_string())?;
    if is_live {
        notes.chain(review.warnings()).for_each(|text| eprintln!("WARNING: {text}"));
    }
    Ok(())
}

fn fencing_warning(definitions: &str) -> Option<Problem> {
    let lines = definitions.lines().filter(|it| !it.trim_start().starts_with('#'));
    lines.flat_map(str::split_whitespace).any(|it| it == "stonith-enabled=false").then(|| {
        Problem::warning(
            Kind::Fencing,
            "cluster.crm turns fencing off, so a network failure lets services run twice, and can \
             destroy the data on a shared disk",
            "add a fence device to cluster.crm, and set stonith-enabled=true (docs/fencing.md)",
        )
    })
}

/// The findings of the schema and the scheduler for which the shell would refuse a CIB.
pub fn verify(cib: &xml::Element) -> Vec<Problem> {
    let mut found = admin::verify::verify(cib.clone());
    // The shell accepts the scheduler's complaints while there are no resources.
    let has_resources = cib.at(&["configuration", "resources"]).is_some_and(|all| !all.is_leaf());
    found.retain(|it| it.kind == Kind::SchemaViolation || has_resources && it.needs_action());
    found
}

impl Imported {
    /// `quorate import` turns fencing off if the old files have no device. That is not the
    /// administrator's choice: cman waited for a confirmation instead.
    pub fn fencing_warning(&self) -> Option<Problem> {
        fencing_warning(&self.initial)
    }

    /// Loads the resources into the running cluster. Returns the file to load after the other nodes
    /// have joined, if any.
    pub fn load(&self) -> Result<Option<PathBuf>, Error> {
        let failed = |reason: String| {
            let file = self.folder.join("cluster.crm");
            format!(
                "the cluster is running, but its resources could not be loaded: {reason}. Fix {0} \
                 and add the other nodes (`quorate cluster code`), then run `crm configure load \
                 update {0}`",
                file.display()
            )
        };
        load(&self.initial, None).map_err(failed).map_err(Error::PartlyDone)?;
        if self.deferred.trim().is_empty() {
            return Ok(None);
        }
        let path = self.folder.join(DEFERRED_FILE);
        let mut options = std::fs::OpenOptions::new();
        let file = options.write(true).create(true).truncate(true).mode(0o600).open(&path);
        file.and_then(|mut file| file.write_all(self.deferred.as_bytes())).map_err(|error| {
            Error::PartlyDone(format!("cannot write {}: {error}", path.display()))
        })?;
        Ok(Some(path))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_why_definitions_do_not_load_is_in_the_error() {
        assert_eq!(try_loading(crate::create::RESOURCE_DEFAULTS), Ok(()));
        for (definitions, reason) in [
            ("frob x", "1: syntax in frob"),
            ("primitive a ocf:none:None", "no such resource agent"),
            ("property no-quorum-policy=maybe", "maybe"),
        ] {
            let error = try_loading(definitions).unwrap_err();
            assert!(error.contains(reason), "{error}");
        }
    }

    #[test]
    fn definitions_of_other_nodes_are_deferred() {
        let text = "node 1: a \\\n\tattributes x=1\nnode 2: b \\\n\tattributes x=2\nprimitive \
                    node Dummy\n";
        let (initial, deferred) = split(text, "a");
        assert_eq!(initial, "node 1: a \\\n\tattributes x=1\nprimitive node Dummy\n");
        assert_eq!(deferred, "node b \\\n\tattributes x=2\n");
    }

    #[test]
    fn a_file_without_fencing_needs_a_confirmation() {
        assert!(fencing_warning("property a=b \\\n    stonith-enabled=false\n").is_some());
        assert!(
            fencing_warning("# stonith-enabled=false\nproperty stonith-enabled=true").is_none()
        );
    }
}
