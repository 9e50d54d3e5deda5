//! `quorate cluster create --from`: the cluster that `quorate import` wrote into a folder begins
//! with this machine alone; the others join.

use std::io::Write as _;
use std::net::IpAddr;
use std::os::unix::fs::OpenOptionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::create::{Draft, Wish};
use crate::{layout, machine};

/// What the folder has.
#[derive(Clone, Debug)]
pub struct Imported {
    /// The cluster of this machine alone.
    pub draft: Draft,
    /// The other nodes of `corosync.conf`, which are still to join.
    pub others: Vec<String>,
    /// Definitions for the crm shell.
    initial: String,
    /// Those of the other nodes.
    deferred: String,
    folder: PathBuf,
}

/// Settings of nodes that have not joined yet.
const DEFERRED_FILE: &str = "nodes.crm";

fn read(path: &Path) -> Result<Vec<u8>, String> {
    std::fs::read(path).map_err(|error| {
        format!("cannot read {}: {error}; create it with `quorate import`", path.display())
    })
}

/// Reads the folder. Addresses are this machine's own where the old files have only names.
///
/// # Errors
/// Files that are missing, and a configuration that does not name this machine.
pub fn imported(folder: &Path, request: &Wish) -> Result<Imported, String> {
    let path = folder.join("corosync.conf");
    let conf = read(&path)?;
    let definitions = read(&folder.join("cluster.crm"))?;
    let refuse = |reason: String| format!("{}: {reason}", path.display());
    let own: Vec<String> =
        machine::addresses().iter().map(|address| address.ip.to_string()).collect();
    let name = machine::name();
    let (conf, others) = layout::only_own_node(&conf, &name, &own).map_err(refuse)?;
    let links = machine::links(&request.links, request.v6).map_err(|error| error.to_string())?;
    let (conf, links): (Vec<u8>, Vec<(IpAddr, String)>) =
        layout::with_own_addresses(&conf, &links, !request.links.is_empty()).map_err(refuse)?;
    let conf = if request.cluster.is_empty() {
        conf
    } else {
        layout::renamed(&conf, &request.cluster).map_err(|error| error.to_string())?
    };
    let conf = String::from_utf8(conf).map_err(|_| refuse("not valid UTF-8".into()))?;
    let (initial, deferred) = split(&String::from_utf8_lossy(&definitions), &name);
    let draft = Draft { conf, links, sbd: None };
    Ok(Imported { draft, others, initial, deferred, folder: folder.to_owned() })
}

/// Takes the definitions of other nodes out: a node that is defined and was never seen is fenced,
/// and the machine may still run the old cluster.
fn split(definitions: &str, own: &str) -> (String, String) {
    let (mut initial, mut deferred) = (String::new(), String::new());
    let mut is_continuation = false;
    let mut is_other = false;
    for line in definitions.lines() {
        let mut text = line.to_owned();
        if !is_continuation {
            is_other = false;
            if let Some(rest) = line.strip_prefix("node ") {
                // `node 2: name …`: the number will be that of the machine that joins.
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

impl Imported {
    /// Gives the running cluster its resources. The answer is what is to be loaded when the other
    /// nodes have joined, if there is anything.
    ///
    /// # Errors
    /// What the crm shell says.
    pub fn load(&self) -> Result<Option<PathBuf>, String> {
        let failed = |reason: String| {
            let file = self.folder.join("cluster.crm");
            format!(
                "the cluster is running, but its resources could not be loaded: {reason}. Fix \
                 {0}, then run `crm configure load update {0}`",
                file.display()
            )
        };
        let exe = std::env::current_exe().map_err(|error| failed(error.to_string()))?;
        let mut command = Command::new(exe);
        // Agents that are not installed here are named, and keep nothing from being loaded.
        command.arg0("crm").args(["-F", "configure", "load", "update", "-"]).stdin(Stdio::piped());
        let mut child = command.spawn().map_err(|error| failed(error.to_string()))?;
        if let Some(mut input) = child.stdin.take() {
            // The shell says what it lacks when it ends early.
            let _ = input.write_all(self.initial.as_bytes());
        }
        let status = child.wait().map_err(|error| failed(error.to_string()))?;
        if !status.success() {
            return Err(failed("see above".into()));
        }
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
