//! `quorate cluster create --from`: creates a cluster from the output of `quorate import`. It
//! starts with the local host only; the other nodes join afterwards.

use std::io::Write as _;
use std::net::IpAddr;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use corosync_conf::scratch::temp_file;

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

fn only_own_node(conf: &[u8]) -> Result<(Vec<u8>, Vec<String>), String> {
    let own: Vec<String> =
        machine::addresses().iter().map(|address| address.ip.to_string()).collect();
    layout::only_own_node(conf, &machine::name(), &own)
}

/// The name that this host has in the cluster of an imported `corosync.conf`.
///
/// # Errors
/// This host is not in the nodelist.
pub fn local_node(conf: &[u8]) -> Result<String, String> {
    only_own_node(conf).map(|_| machine::name())
}

/// Reads the folder. Host names used as link addresses are replaced with local IP addresses.
///
/// # Errors
/// A file is missing, this host is not in the nodelist, or the definitions do not load.
pub fn imported(folder: &Path, request: &CreateOptions) -> Result<Imported, String> {
    let path = folder.join("corosync.conf");
    let conf = read(&path)?;
    let definitions = read(&folder.join("cluster.crm"))?;
    let refuse = |reason: String| format!("{}: {reason}", path.display());
    let name = machine::name();
    let (conf, others) = only_own_node(&conf).map_err(refuse)?;
    let links = machine::links(&request.links, request.v6).map_err(|error| error.to_string())?;
    let (conf, links): (Vec<u8>, Vec<(IpAddr, String)>) =
        layout::with_own_addresses(&conf, &links, !request.links.is_empty()).map_err(refuse)?;
    let conf = if request.cluster.is_empty() {
        conf
    } else {
        layout::renamed(&conf, &request.cluster).map_err(|error| error.to_string())?
    };
    let conf = String::from_utf8(conf).map_err(|_| refuse("not valid UTF-8".into()))?;
    let definitions = String::from_utf8_lossy(&definitions);
    try_loading(&definitions).map_err(|reason| {
        format!(
            "nothing was changed: {} does not load: {reason}. `quorate import --check {}` names \
             the lines to correct",
            folder.join("cluster.crm").display(),
            folder.display()
        )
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
    let mut command = base::program::command("crm");
    command.args(["configure", "load", "update", "-"]).stdin(Stdio::piped());
    if let Some(file) = file {
        // The real load prints the same warnings again.
        command.env("CIB_file", file).stdout(Stdio::null()).stderr(Stdio::piped());
    }
    let mut child = command.spawn().map_err(|error| error.to_string())?;
    if let Some(mut input) = child.stdin.take() {
        // If crm exits early, it prints its own error.
        let _ = input.write_all(definitions.as_bytes());
    }
    let ended = child.wait_with_output().map_err(|error| error.to_string())?;
    if ended.status.success() {
        return Ok(());
    }
    eprint!("{}", String::from_utf8_lossy(&ended.stderr));
    Err("crm reported the errors above".into())
}

impl Imported {
    /// Loads the resources into the running cluster. Returns the file to load after the other nodes
    /// have joined, if any.
    pub fn load(&self) -> Result<Option<PathBuf>, String> {
        let failed = |reason: String| {
            let file = self.folder.join("cluster.crm");
            format!(
                "the cluster is running, but its resources could not be loaded: {reason}. Fix {0} \
                 and add the other nodes (`quorate cluster code`), then run `crm configure load \
                 update {0}`",
                file.display()
            )
        };
        load(&self.initial, None).map_err(failed)?;
        if self.deferred.trim().is_empty() {
            return Ok(None);
        }
        let path = self.folder.join(DEFERRED_FILE);
        let mut options = std::fs::OpenOptions::new();
        let file = options.write(true).create(true).truncate(true).mode(0o600).open(&path);
        file.and_then(|mut file| file.write_all(self.deferred.as_bytes()))
            .map_err(|error| format!("cannot write {}: {error}", path.display()))?;
        Ok(Some(path))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn definitions_of_other_nodes_are_deferred() {
        let text = "node 1: a \\\n\tattributes x=1\nnode 2: b \\\n\tattributes x=2\nprimitive \
                    node Dummy\n";
        let (initial, deferred) = split(text, "a");
        assert_eq!(initial, "node 1: a \\\n\tattributes x=1\nprimitive node Dummy\n");
        assert_eq!(deferred, "node b \\\n\tattributes x=2\n");
    }
}
