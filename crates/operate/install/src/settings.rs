//! Creates the default settings in `/etc`, once.
//!
//! A missing file can be the administrator's decision, so only a first installation creates one.
//! This matters most for `corosync.conf`: with the one-node file, a retired node has quorum by
//! itself, and fences the nodes that its old CIB lists.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use crate::contents::{Content, Entry};
use crate::files::{self, below};
use crate::machine::{GROUP, Machine};
use crate::prefix::Prefix;
use crate::remote_key;

const COROSYNC_CONF: &str = "/etc/corosync/corosync.conf";
/// Only Quorate creates this folder, and `quorate uninstall` keeps it.
const QUORATE_STATE: &str = "/var/lib/pacemaker/events";
const REMOTE_UNIT: &str = "pacemaker_remote";

/// The settings that an installation creates if they are missing.
#[derive(Debug, Default)]
pub(crate) struct Selection {
    paths: Vec<PathBuf>,
    /// Why the one-node `corosync.conf` was left out of a first installation.
    pub no_cluster_because: Option<&'static str>,
}

impl Selection {
    /// Call this before anything is written. `listed` has the settings that a package's script asks
    /// for; the package manager knows whether its package is new. `enable` has the services that
    /// this installation enables.
    pub(crate) fn new(
        root: &Path,
        prefix: &Prefix,
        entries: &[Entry],
        listed: Option<&[PathBuf]>,
        enable: &[&str],
    ) -> io::Result<Selection> {
        let all = defaults(entries).map(|(path, _)| path.to_owned());
        let mut paths: Vec<PathBuf> = all.chain([remote_key::PATH.into()]).collect();
        let machine = Machine::at(root);
        let exists = |path: &str| below(root, Path::new(path)).exists();
        match (listed, &machine) {
            (Some(listed), _) => {
                if let Some(unknown) = listed.iter().find(|path| !paths.contains(path)) {
                    let unknown = unknown.display();
                    return Err(io::Error::other(format!("{unknown}: there is no default file")));
                }
                paths = listed.to_vec();
            }
            (None, Some(_)) if exists(QUORATE_STATE) => paths.clear(),
            (None, Some(machine)) => {
                // The distribution's package has created these before.
                let owned = |path: &PathBuf| !machine.owners(std::slice::from_ref(path)).is_empty();
                paths.retain(|path| below(root, path).exists() || !owned(path));
            }
            (None, None) if files::read_manifest(root, prefix)?.is_empty() => {}
            (None, None) => paths.clear(),
        }
        let mut no_cluster_because = None;
        if paths.iter().any(|path| path == Path::new(COROSYNC_CONF)) && !exists(COROSYNC_CONF) {
            no_cluster_because = reason_against_cluster(root, enable).or_else(|| {
                let had_corosync = listed.is_none() && exists("/var/lib/corosync");
                had_corosync.then_some("corosync was installed here before")
            });
        }
        paths.retain(|path| no_cluster_because.is_none() || path != Path::new(COROSYNC_CONF));
        Ok(Selection { paths, no_cluster_because })
    }

    /// Creates the selected files that are missing, and returns their paths.
    pub(crate) fn create(&self, root: &Path, entries: &[Entry]) -> io::Result<Vec<PathBuf>> {
        let is_selected = |path: &Path| self.paths.iter().any(|selected| selected == path);
        let mut created = Vec::new();
        for (path, text) in defaults(entries).filter(|(path, _)| is_selected(path)) {
            let path = on_this_system(root, path);
            if !is_there(root, &path) {
                files::write(&below(root, &path), text, false)?;
                created.push(path);
            }
        }
        let key = Path::new(remote_key::PATH);
        if let Some(machine) = Machine::at(root)
            && is_selected(key)
            && !is_there(root, key)
        {
            remote_key::create(&below(root, key), machine.gid(GROUP)?)?;
            created.push(key.to_owned());
        }
        Ok(created)
    }
}

/// The settings files that exist below `root`.
pub(crate) fn existing(root: &Path, entries: &[Entry]) -> Vec<PathBuf> {
    let all = defaults(entries).map(|(path, _)| on_this_system(root, path));
    all.filter(|path| is_there(root, path)).collect()
}

pub(crate) fn has_corosync_conf(root: &Path) -> bool {
    below(root, Path::new(COROSYNC_CONF)).exists()
}

/// Why this host must not become a one-node cluster.
fn reason_against_cluster(root: &Path, enable: &[&str]) -> Option<&'static str> {
    let path = |path: &str| below(root, Path::new(path));
    let has_files = |folder| fs::read_dir(path(folder)).is_ok_and(|mut all| all.next().is_some());
    let remote_unit = format!("/etc/systemd/system/multi-user.target.wants/{REMOTE_UNIT}.service");
    if has_files("/var/lib/pacemaker/cib") || has_files("/var/lib/corosync") {
        Some("this host has been a node of a cluster")
    } else if enable.contains(&REMOTE_UNIT) || is_there(root, Path::new(&remote_unit)) {
        Some("this host is a remote node")
    } else if path("/etc/pve").exists() {
        Some("Proxmox VE manages this file")
    } else if Machine::at(root).is_some_and(|machine| machine.uses_rpm()) {
        Some("on systems with RPM, pcs would regard this host as a node of a cluster")
    } else {
        None
    }
}

fn defaults(entries: &[Entry]) -> impl Iterator<Item = (&Path, &[u8])> {
    entries.iter().filter_map(|entry| match &entry.content {
        Content::Settings(text) => Some((entry.path.as_path(), &text[..])),
        _ => None,
    })
}

/// Uses `/etc/sysconfig` instead of `/etc/default` on distributions that have it.
fn on_this_system(root: &Path, path: &Path) -> PathBuf {
    let sysconfig = Path::new("/etc/sysconfig");
    match path.strip_prefix("/etc/default") {
        Ok(name) if below(root, sysconfig).is_dir() => sysconfig.join(name),
        _ => path.to_owned(),
    }
}

/// A link counts even if its target is missing.
fn is_there(root: &Path, path: &Path) -> bool {
    fs::symlink_metadata(below(root, path)).is_ok()
}

#[cfg(test)]
mod tests {
    use std::borrow::Cow;

    use super::*;
    use crate::files::tests::Root;

    const DEFAULT: &str = "/etc/default/corosync";
    const ALL: [&str; 3] = [COROSYNC_CONF, DEFAULT, remote_key::PATH];
    const NONE: [&str; 0] = [];

    /// A system root with these further files. A path that ends with `/` is a folder.
    fn system(name: &str, files: &[(&str, &str)]) -> Root {
        let root = Root::new(name);
        let group = format!("haclient:x:{}:\n", rustix::process::getegid().as_raw());
        for (path, text) in [("etc/passwd", ""), ("etc/group", &group[..])].iter().chain(files) {
            match path.ends_with('/') {
                true => fs::create_dir_all(root.0.join(path)).unwrap(),
                false => files::write(&root.0.join(path), text.as_bytes(), false).unwrap(),
            }
        }
        root
    }

    fn install(root: &Root, listed: Option<&[&str]>, enable: &[&str]) -> Vec<String> {
        let entries = [COROSYNC_CONF, DEFAULT].map(|path| Entry {
            path: path.into(),
            content: Content::Settings(Cow::Borrowed(b"default")),
        });
        let listed: Option<Vec<PathBuf>> = listed.map(|all| all.iter().map(Into::into).collect());
        let selection =
            Selection::new(&root.0, &Prefix::default(), &entries, listed.as_deref(), enable);
        let created = selection.unwrap().create(&root.0, &entries).unwrap();
        created.iter().map(|path| path.display().to_string()).collect()
    }

    #[test]
    fn a_first_installation_creates_what_is_missing() {
        assert_eq!(install(&system("first", &[]), None, &[]), ALL);
        let root = system("edited", &[("etc/default/corosync", "mine")]);
        assert_eq!(install(&root, None, &[]), [COROSYNC_CONF, remote_key::PATH]);
        assert_eq!(root.read("etc/default/corosync").as_deref(), Some("mine"));
    }

    #[test]
    fn an_update_restores_no_deleted_file() {
        let root = system("again", &[("var/lib/pacemaker/events/", "")]);
        assert_eq!(install(&root, None, &[]), NONE);
        assert_eq!(install(&system("package-again", &[]), Some(&[]), &[]), NONE);
        let staged = Root::new("staged");
        files::write(&staged.0.join("usr/share/quorate/installed"), b"0  /x\n", false).unwrap();
        assert_eq!(install(&staged, None, &[]), NONE);
    }

    #[test]
    fn only_a_new_host_becomes_a_one_node_cluster() {
        for file in [
            ("var/lib/pacemaker/cib/cib.xml", "<cib"),
            ("var/lib/pacemaker/cib/cib-3.raw", "<cib/>"),
            ("var/lib/corosync/ringid_1", ""),
            ("etc/systemd/system/multi-user.target.wants/pacemaker_remote.service", ""),
            ("etc/pve/", ""),
            ("etc/os-release", "ID=rocky\nID_LIKE=\"rhel centos\"\n"),
            ("usr/lib/sysimage/rpm/", ""),
        ] {
            for listed in [None, Some(&ALL[..])] {
                assert_eq!(install(&system("used", &[file]), listed, &[]), ALL[1..], "{file:?}");
            }
        }
        assert_eq!(install(&system("remote", &[]), None, &[REMOTE_UNIT]), ALL[1..]);
        // The package `quorate` creates the empty folder before the package `corosync` is set up.
        let root = system("folder", &[("var/lib/corosync/", "")]);
        assert_eq!(install(&root, None, &[]), ALL[1..]);
        assert_eq!(install(&root, Some(&[COROSYNC_CONF]), &[]), [COROSYNC_CONF]);
    }

    #[test]
    fn settings_go_to_sysconfig_if_it_exists() {
        let root = system("sysconfig", &[("etc/sysconfig/", "")]);
        assert_eq!(install(&root, Some(&[DEFAULT]), &[]), ["/etc/sysconfig/corosync"]);
        assert!(!root.0.join("etc/default").exists());
    }
}
