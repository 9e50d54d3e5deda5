//! Finds the cluster that a host already belongs to, which `create` and `join` must not replace.

use std::fs;
use std::io;
use std::path::Path;

use corosync_conf::file;
use corosync_conf::text::{Conf, Node};

use crate::cib_backup;

/// Why a host cannot be used for another cluster, and what to do about it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Conflict {
    pub what: String,
    pub advice: &'static str,
}

/// Packages install a default cluster with one node and no resources, which may be replaced. A file
/// that cannot be read may describe any cluster.
pub(crate) fn conflict() -> Option<Conflict> {
    conflict_in(file::PATH.path(), cib::store::DIRECTORY.path())
}

fn conflict_in(conf_file: &Path, cib_folder: &Path) -> Option<Conflict> {
    let conf = match read(conf_file, |bytes| Conf::parse(bytes).map_err(|it| it.to_string())) {
        Ok(conf) => conf,
        Err(what) => {
            let advice = "repair the file, or run `quorate cluster leave --force` first";
            return Some(Conflict { what, advice });
        }
    };
    let name = conf.as_ref().and_then(|conf| conf.get("totem.cluster_name").ok()?.pop());
    let name = name.unwrap_or_default();
    let name_of = |node: Node| node.name.or(node.addresses.into_iter().next().map(|(_, it)| it));
    let nodes: Vec<String> = conf.iter().flat_map(Conf::nodes).filter_map(name_of).collect();
    let what = match count_resources(cib_folder) {
        _ if nodes.len() > 1 => {
            format!("it is a node of the cluster `{name}` ({})", nodes.join(", "))
        }
        Ok(0) => return None,
        Ok(count) if conf.is_none() => {
            format!("it has the CIB of a cluster, with {count} resources")
        }
        Ok(count) => format!("it runs the cluster `{name}`, with {count} resources"),
        Err(what) => what,
    };
    Some(Conflict { what, advice: "run `quorate cluster leave` first" })
}

fn count_resources(folder: &Path) -> Result<usize, String> {
    let path = folder.join("cib.xml");
    let parse = |bytes: &[u8]| {
        xml::parse(&String::from_utf8_lossy(bytes)).map_err(|error| error.to_string())
    };
    match read(&path, parse)? {
        Some(cib) => {
            Ok(cib.at(&["configuration", "resources"]).map_or(0, |it| it.children().count()))
        }
        None if cib_backup::has_revisions(folder) => {
            Err(format!("{} is missing, but its earlier revisions exist", path.display()))
        }
        None => Ok(0),
    }
}

/// Returns `None` if the file does not exist.
fn read<T>(path: &Path, parse: impl Fn(&[u8]) -> Result<T, String>) -> Result<Option<T>, String> {
    let parsed = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => Err(error.to_string()),
        Ok(bytes) => parse(&bytes),
    };
    parsed
        .map(Some)
        .map_err(|why| format!("it has a {} that cannot be read ({why})", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The conflict on a host with these files.
    fn reason(files: &[(&str, &str)]) -> Option<String> {
        let folder = tempfile::TempDir::with_prefix("used-").unwrap().keep();
        for (name, text) in files {
            fs::write(folder.join(name), text).unwrap();
        }
        let found = conflict_in(&folder.join("conf"), &folder);
        fs::remove_dir_all(&folder).unwrap();
        found.map(|conflict| conflict.what)
    }

    fn conf(addresses: &[&str]) -> String {
        let nodes: String =
            addresses.iter().map(|it| format!("node {{\nring0_addr: {it}\n}}\n")).collect();
        format!("totem {{\ncluster_name: web\n}}\nnodelist {{\n{nodes}}}\n")
    }

    fn cib(resources: &str) -> String {
        format!("<cib><configuration><resources>{resources}</resources></configuration></cib>")
    }

    #[test]
    fn the_packaged_default_cluster_is_not_a_conflict() {
        let one = conf(&["127.0.0.1"]);
        assert_eq!(reason(&[]), None);
        assert_eq!(reason(&[("conf", &one), ("cib.xml", &cib(""))]), None);
        let busy = reason(&[("conf", &one), ("cib.xml", &cib("<primitive id='a'/>"))]).unwrap();
        assert_eq!(busy, "it runs the cluster `web`, with 1 resources");
        let busy = reason(&[("conf", &conf(&["a", "b"]))]).unwrap();
        assert_eq!(busy, "it is a node of the cluster `web` (a, b)");
    }

    #[test]
    fn a_damaged_file_is_a_conflict() {
        let (cib, conf) = (cib("<primitive id='a'/>"), conf(&["a", "b"]));
        for (file, words) in [
            (("cib.xml", &cib[..cib.len() - 20]), "cib.xml that cannot be read"),
            (("cib.xml", ""), "cib.xml that cannot be read"),
            (("cib-4.raw", &cib[..]), "earlier revisions"),
            (("conf", &conf[..conf.len() - 20]), "conf that cannot be read"),
        ] {
            let found = reason(&[file]);
            assert!(found.as_ref().is_some_and(|it| it.contains(words)), "{file:?}: {found:?}");
        }
    }
}
