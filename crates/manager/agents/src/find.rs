//! Locates and lists the installed agents.
//!
//! Source: `spec/agents.md` §1, §2.1, §4, §10.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use base::paths;

use crate::class::{AgentName, Class};

/// The directories to search for agents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgentDirs {
    /// `OCF_ROOT`.
    pub ocf_root: PathBuf,
    /// Directories with a sub-directory for each OCF provider; the first hit wins.
    pub ocf: Vec<PathBuf>,
    /// Init scripts.
    pub init: PathBuf,
    /// Directories of systemd units.
    pub units: Vec<PathBuf>,
    /// Whether systemd is running and can be queried for units that have no file.
    pub has_systemd: bool,
    /// Directories of fence agents.
    pub fence: Vec<PathBuf>,
    /// Directories of cluster-glue's stonith plugins, which vary by distribution.
    pub plugins: Vec<PathBuf>,
}

impl AgentDirs {
    /// This host's directories. `OCF_ROOT` and `OCF_RA_PATH` override the defaults.
    pub fn system() -> AgentDirs {
        let root = std::env::var("OCF_ROOT").ok().filter(|root| root.starts_with('/'));
        let mut agent_dirs = AgentDirs::under(paths::root());
        if paths::is_relocated() {
            agent_dirs.share(AgentDirs::under(Path::new("/")));
        }
        agent_dirs.has_systemd = is_booted_with_systemd();
        if let Some(root) = root {
            agent_dirs.ocf_root = PathBuf::from(&root);
            agent_dirs.ocf = vec![agent_dirs.ocf_root.join("resource.d")];
        }
        if let Ok(path) = std::env::var("OCF_RA_PATH") {
            let dirs: Vec<_> =
                path.split(':').filter(|dir| !dir.is_empty()).map(PathBuf::from).collect();
            if !dirs.is_empty() {
                agent_dirs.ocf = dirs;
            }
        }
        agent_dirs
    }

    /// Makes the real machine's agents available to a simulated host, which has its own root
    /// directory (`QUORATE_ROOT`). Init scripts and units are not shared.
    fn share(&mut self, machine: AgentDirs) {
        if !self.ocf_root.is_dir() {
            self.ocf_root = machine.ocf_root;
        }
        self.plugins.extend(machine.plugins);
        self.ocf.extend(machine.ocf);
        self.fence.extend(machine.fence);
    }

    /// The default directories below `root`.
    pub fn under(root: &Path) -> AgentDirs {
        let at = |path: &str| root.join(path);
        AgentDirs {
            ocf_root: at("usr/lib/ocf"),
            ocf: vec![at("usr/lib/ocf/resource.d")],
            init: at("etc/init.d"),
            units: UNIT_DIRS.map(at).to_vec(),
            has_systemd: false,
            fence: vec![at("usr/sbin")],
            plugins: vec![at("usr/lib/stonith/plugins"), at("usr/lib64/stonith/plugins")],
        }
    }

    /// The path of an OCF agent in the first directory that has it. For a missing agent, returns
    /// the expected path for use in error messages.
    pub fn ocf_agent(&self, provider: &str, kind: &str) -> PathBuf {
        let candidates = self.ocf.iter().map(|dir| dir.join(provider).join(kind));
        let first = self.ocf.first().map(|dir| dir.join(provider).join(kind));
        candidates
            .into_iter()
            .find(|path| path.exists())
            .or(first)
            .unwrap_or_else(|| self.ocf_root.join("resource.d").join(provider).join(kind))
    }

    /// The path of an init script. An absolute name is used unchanged.
    pub fn init_script(&self, kind: &str) -> PathBuf {
        self.init.join(kind)
    }

    /// The file of a fence agent, if there is one.
    pub fn fence_agent(&self, kind: &str) -> Option<PathBuf> {
        // Anything else, such as `external/ssh`, names a plugin (see [`crate::plugin`]).
        if !kind.starts_with("fence_") || kind.contains('/') {
            return None;
        }
        self.fence.iter().map(|dir| dir.join(kind)).find(|path| is_executable(path))
    }

    /// The file of a systemd unit. For an instance (`x@1`), that of its template (`x@.service`).
    pub fn unit_file(&self, kind: &str) -> Option<PathBuf> {
        let unit = crate::systemd::unit_name(kind);
        let template = match (unit.find('@'), unit.rfind('.')) {
            (Some(at), Some(dot)) if at < dot => Some(format!("{}{}", &unit[..=at], &unit[dot..])),
            _ => None,
        };
        [Some(unit), template]
            .into_iter()
            .flatten()
            .flat_map(|name| self.units.iter().map(move |dir| dir.join(&name)))
            .find(|path| path.is_file())
    }

    /// Resolves the class `service` for a name. An init script takes precedence over a unit.
    pub fn resolve_service(&self, kind: &str) -> Class {
        if is_executable(&self.init_script(kind)) {
            Class::Lsb
        } else if self.unit_file(kind).is_some() {
            Class::Systemd
        } else {
            Class::Lsb
        }
    }

    /// Resolves the class `service`; leaves other classes unchanged.
    pub fn resolve(&self, agent: &AgentName) -> AgentName {
        match agent.class {
            Class::Service => {
                AgentName { class: self.resolve_service(&agent.kind), ..agent.clone() }
            }
            _ => agent.clone(),
        }
    }

    /// Whether the agent is installed.
    pub fn exists(&self, agent: &AgentName) -> bool {
        match agent.class {
            Class::Ocf => {
                is_executable(&self.ocf_agent(agent.provider.as_deref().unwrap_or(""), &agent.kind))
            }
            Class::Lsb => is_executable(&self.init_script(&agent.kind)),
            Class::Systemd => {
                self.unit_file(&agent.kind).is_some()
                    || self.has_systemd
                        && crate::unit::is_known(&crate::systemd::unit_name(&agent.kind))
            }
            Class::Service => self.exists(&self.resolve(agent)),
            Class::Stonith => self.fence_program(&agent.kind).is_some(),
            Class::Upstart | Class::Nagios | Class::Heartbeat => false,
        }
    }

    /// The classes this host can run.
    pub fn classes(&self) -> Vec<Class> {
        let mut classes = vec![Class::Ocf, Class::Lsb, Class::Service];
        if is_booted_with_systemd() {
            classes.push(Class::Systemd);
        }
        classes.push(Class::Stonith);
        classes
    }

    /// The providers of OCF agents, sorted.
    pub fn providers(&self) -> Vec<String> {
        let mut found = BTreeSet::new();
        for dir in &self.ocf {
            found.extend(names_in(dir, |path| path.is_dir()));
        }
        found.into_iter().collect()
    }

    /// The providers that have an agent of that type, sorted.
    pub fn providers_of(&self, kind: &str) -> Vec<String> {
        let has = |provider: &String| is_executable(&self.ocf_agent(provider, kind));
        self.providers().into_iter().filter(has).collect()
    }

    /// The agents of a class, sorted and without duplicates. `provider` restricts OCF agents.
    /// cluster-glue plugins are listed before other fence agents.
    pub fn agents(&self, class: Class, provider: Option<&str>) -> Vec<String> {
        let mut found = BTreeSet::new();
        match class {
            Class::Ocf => {
                let providers = match provider {
                    Some(provider) => vec![provider.to_owned()],
                    None => self.providers(),
                };
                for dir in &self.ocf {
                    for provider in &providers {
                        found.extend(names_in(&dir.join(provider), is_executable));
                    }
                }
            }
            Class::Lsb => found.extend(names_in(&self.init, is_executable)),
            Class::Systemd => {
                for dir in &self.units {
                    let units = names_in(dir, |path| path.is_file()).into_iter();
                    found.extend(units.filter_map(|name| crate::systemd::agent_name(&name)));
                }
            }
            Class::Service => {
                found.extend(self.agents(Class::Lsb, None));
                if self.classes().contains(&Class::Systemd) {
                    found.extend(self.agents(Class::Systemd, None));
                }
            }
            Class::Stonith => {
                for dir in &self.fence {
                    found.extend(
                        names_in(dir, is_executable)
                            .into_iter()
                            .filter(|name| name.starts_with("fence_")),
                    );
                }
            }
            Class::Upstart | Class::Nagios | Class::Heartbeat => {}
        }
        let plugins = if class == Class::Stonith { self.plugins() } else { Vec::new() };
        plugins.into_iter().chain(found).collect()
    }
}

/// systemd's unit search path, in order (systemd.unit(5)). Includes the directories of runtime and
/// generated units, such as mounts from `/etc/fstab`.
const UNIT_DIRS: [&str; 13] = [
    "etc/systemd/system.control",
    "run/systemd/system.control",
    "run/systemd/transient",
    "run/systemd/generator.early",
    "etc/systemd/system",
    "etc/systemd/system.attached",
    "run/systemd/system",
    "run/systemd/system.attached",
    "run/systemd/generator",
    "usr/local/lib/systemd/system",
    "usr/lib/systemd/system",
    "lib/systemd/system",
    "run/systemd/generator.late",
];

/// The same check as sd_booted(3).
fn is_booted_with_systemd() -> bool {
    paths::SYSTEMD.path().is_dir()
}

/// Whether a path is a regular file with any execute bit set.
pub(crate) fn is_executable(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|meta| meta.is_file() && meta.permissions().mode() & 0o111 != 0)
}

/// Names in a directory that are not hidden and pass a test. A missing directory has none.
fn names_in(dir: &Path, keep: impl Fn(&Path) -> bool) -> Vec<String> {
    let Ok(entries) = fs::read_dir(dir) else { return Vec::new() };
    entries
        .flatten()
        .filter_map(|entry| entry.file_name().into_string().ok())
        .filter(|name| !name.starts_with('.') && keep(&dir.join(name)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(path: &Path, mode: u32) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "#!/bin/sh\n").unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    }

    #[test]
    fn agents_are_listed_and_resolved() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().join("root");
        let agent_dirs = AgentDirs::under(&root);
        for (path, mode) in [
            ("usr/lib/ocf/resource.d/a/X", 0o755),
            ("usr/lib/ocf/resource.d/b/X", 0o755),
            ("usr/lib/ocf/resource.d/b/Y", 0o755),
            ("usr/lib/ocf/resource.d/b/readme", 0o644),
            ("usr/lib/ocf/resource.d/b/.hidden", 0o755),
            ("etc/init.d/web", 0o755),
            ("usr/lib/systemd/system/web.service", 0o644),
            ("usr/lib/systemd/system/db@.service", 0o644),
            ("run/systemd/generator/srv-data.mount", 0o644),
            ("run/systemd/transient/job.service", 0o644),
            ("usr/sbin/fence_x", 0o755),
            ("usr/sbin/other", 0o755),
        ] {
            file(&root.join(path), mode);
        }
        assert_eq!(agent_dirs.providers(), ["a", "b"]);
        assert_eq!(agent_dirs.agents(Class::Ocf, Some("b")), ["X", "Y"]);
        assert_eq!(agent_dirs.agents(Class::Ocf, None), ["X", "Y"]);
        assert_eq!(agent_dirs.providers_of("X"), ["a", "b"]);
        assert_eq!(agent_dirs.agents(Class::Stonith, None), ["fence_x"]);
        assert_eq!(
            agent_dirs.agents(Class::Systemd, None),
            ["db@", "job", "srv-data.mount", "web"]
        );
        assert_eq!(agent_dirs.resolve_service("web"), Class::Lsb);
        assert_eq!(agent_dirs.resolve_service("db@1"), Class::Systemd);
        assert_eq!(agent_dirs.resolve_service("nothing"), Class::Lsb);
        assert!(agent_dirs.exists(&"ocf:a:X".parse().unwrap()));
        assert!(!agent_dirs.exists(&"ocf:a:Y".parse().unwrap()));
        assert!(agent_dirs.exists(&"systemd:srv-data.mount".parse().unwrap()));
        assert!(agent_dirs.fence_agent("external/ssh").is_none());
    }
}
