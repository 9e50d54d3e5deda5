//! Checks what each resource needs on this node.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use admin::validate_all;
use agents::builtin::{Network, address_in};
use agents::secrets::{self, SECRETS_DIR};
use agents::systemd::unit_name;
use agents::unit::Definition;
use agents::units::Units;
use agents::{AgentDirs, AgentName, Class};
use status::problems::Problem;
use status::readiness::CheckResult::{Fails, Hint, Passed, Risk, Unchecked};
use status::readiness::{Note, definitions};
use xml::Element;

use crate::files::{self, Surroundings, guess};
use crate::results::Results;
use crate::{Resource, addresses, boot, commands, resources, units, validation};

/// Agents that make block devices appear.
const ACTIVATORS: &str = "LVM LVM-activate Raid1 crypt drbd iscsi mdraid";
/// Agents that create no file for other resources, apart from a mount or a device.
const SELF_CONTAINED: &str = "Check Dummy Filesystem HealthCheck IPaddr IPaddr2 IPsrcaddr IPv6addr Route Web controld ping portblock";
/// The parameters of usual agents, by what they name.
const FILES: &str = "binfile config config_file conffile configfile drbdconf identity_file \
                     mdadm_conf named_config password_script";
const FOLDERS: &str = "catalina_home datadir java_home pgdata workdir";
const PROGRAMS: &str = "bin binary binpath httpd pgctl psql";
const USERS: &str = "pgdba tomcat_user user";
const OUR_COMMANDS: &str = "start stop status master backup fault";

fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it == word)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// The cluster runs.
    Round,
    /// The cluster does not exist yet, so the tests that it would run are tried, too.
    Import,
}

pub struct Checker<'a> {
    all: &'a [Resource],
    purpose: Purpose,
    installed: AgentDirs,
    pub(crate) units: Units,
    pub(crate) network: std::io::Result<Network>,
    pub(crate) results: Results,
    /// The folders of the resources that are mounted here, and of those that are not.
    pub(crate) mounted: Vec<(PathBuf, String)>,
    pub(crate) unmounted: Vec<(PathBuf, String)>,
    /// For each resource, one that starts before it and is not active here: any, a mount, and one
    /// whose effects are unknown.
    earlier: Vec<Option<&'a str>>,
    storage: Vec<Option<&'a str>>,
    makers: Vec<Option<&'a str>>,
    interface_maker: Option<&'a str>,
    defaults: RefCell<BTreeMap<AgentName, Vec<(String, String)>>>,
}

/// For each resource, a selected one that starts before it and is not active here.
fn predecessors(all: &[Resource], is_selected: impl Fn(&Resource) -> bool) -> Vec<Option<&str>> {
    let mut found = vec![None; all.len()];
    for first in all.iter().filter(|it| !it.is_active && is_selected(it)) {
        let mut open = first.config.followers.clone();
        while let Some(at) = open.pop() {
            if found[at].is_none() {
                found[at] = Some(first.id());
                open.extend(&all[at].config.followers);
            }
        }
    }
    found
}

fn unit_of(it: &Resource, installed: &AgentDirs) -> Option<String> {
    (installed.resolve(&it.agent).class == Class::Systemd).then(|| unit_name(it.kind()))
}

impl<'a> Checker<'a> {
    pub fn new(all: &'a [Resource], purpose: Purpose) -> Checker<'a> {
        let installed = AgentDirs::system();
        let units = Units::new(installed.has_systemd);
        let unit = |it: &Resource| units.get(&unit_of(it, &installed)?).ok();
        let folder = |it: &Resource| {
            let path = match it.kind() {
                "Filesystem" => it.get("directory")?.to_owned(),
                "symlink" => it.get("link")?.to_owned(),
                _ => unit(it)?.mount.clone()?.1,
            };
            Some((files::resolved(path), it.id().to_owned()))
        };
        let folders = |is_active| {
            all.iter().filter(|it| it.is_active == is_active).filter_map(folder).collect()
        };
        let is_opaque = |it: &Resource| match unit(it) {
            Some(unit) => unit.is_oneshot,
            None => !is_in(SELF_CONTAINED, it.kind()) && !is_in(ACTIVATORS, it.kind()),
        };
        let makes_interface = |it: &&Resource| !it.is_active && it.kind().starts_with("iface-");
        Checker {
            all,
            purpose,
            network: Network::read(),
            results: Results::default(),
            mounted: folders(true),
            unmounted: folders(false),
            earlier: predecessors(all, |_| true),
            storage: predecessors(all, |it| it.kind() == "ZFS" || folder(it).is_some()),
            makers: predecessors(all, is_opaque),
            interface_maker: all.iter().find(makes_interface).map(Resource::id),
            defaults: RefCell::default(),
            installed,
            units,
        }
    }

    /// The notes for the resource at this position, worst first. They may contain secrets of the CIB.
    pub fn check(&self, at: usize) -> Vec<Note> {
        let it = &self.all[at];
        if !it.options.is_enabled {
            return vec![Unchecked.note("anything: its operation `readiness` is disabled")];
        }
        let mut found = risks(it, &self.units, &self.installed);
        found.extend(self.network.iter().filter_map(|network| addresses::configured(it, network)));
        if it.config.is_allowed {
            found.extend(self.needs(at));
            // A program would repeat a failure in other words.
            if found.iter().all(|it| it.verdict != Fails || it.is_guess) {
                found.extend(self.run_programs(at));
            }
        }
        found.sort_by_key(|it| it.verdict);
        let mut seen = std::collections::HashSet::new();
        found.retain(|it| seen.insert(it.text.clone()));
        found
    }

    pub(crate) fn around(&self, at: usize) -> Surroundings<'_> {
        Surroundings { mounts: &self.unmounted, maker: self.makers[at] }
    }

    pub(crate) fn unit(&self, it: &Resource) -> Option<Rc<Definition>> {
        self.units.get(&unit_of(it, &self.installed)?).ok()
    }

    fn needs(&self, at: usize) -> Vec<Note> {
        let (it, agent) = (&self.all[at], &self.all[at].agent);
        let around = self.around(at);
        let mut found = vec![match agent.class {
            _ if agent.is_plain() && self.installed.exists(agent) => {
                Passed.note(format!("{agent} is installed"))
            }
            Class::Systemd if self.installed.has_systemd => Passed.note("systemd runs"),
            Class::Service | Class::Systemd => {
                Fails.note(format!("this node has no init script or unit {}", agent.kind))
            }
            Class::Lsb if agent.kind.starts_with('/') => around.program(&agent.kind),
            Class::Lsb => {
                Fails.note(format!("the script {} is missing or not executable", agent.kind))
            }
            // The controller has this agent built in.
            _ if it.kind() == "remote" => Unchecked.note("whether it reaches the remote node"),
            _ => Fails.note(format!("the agent {agent} is missing; install its package")),
        }];
        if let Some(name) = unit_of(it, &self.installed) {
            found.extend(units::check(&self.units, &name, around, &self.results));
            let unit = self.units.get(&name).unwrap_or_default();
            found.extend(unit.mount.as_ref().and_then(|(device, _)| self.device(device, at)));
            found.extend(it.options.compared().filter_map(|it| units::denial(&unit, it, around)));
        }
        match &self.network {
            Ok(network) => {
                let maker =
                    self.interface_maker.or(around.maker.filter(|_| it.get("nic").is_some()));
                found.extend(addresses::check(it, network, maker.filter(|id| *id != it.id())));
            }
            Err(error) => found.push(Unchecked.note(format!("the network cards: {error}"))),
        }
        let devices = ["device", "devices"].into_iter().filter_map(|name| it.get(name));
        found.extend(devices.flat_map(|it| it.split(',')).filter_map(|it| self.device(it, at)));
        if it.kind() == "Filesystem" {
            found.extend(it.get("directory").and_then(|path| mount_folder(path, around)));
            let is_bind = it.get("options").is_some_and(|it| it.contains("bind"));
            found.extend(it.get("device").filter(|_| is_bind).map(|path| around.file(path)));
        }
        for (name, value) in &it.config.params {
            let is_needed = name == "needs" && self.purpose == Purpose::Import
                || name == "command" && it.kind() == agents::builtin::HEALTH_CHECK;
            if it.is_ours() && (is_in(OUR_COMMANDS, name) || is_needed) {
                found.extend(commands::check(value, around));
            }
            found.extend(parameter(it, name, value.trim(), around));
        }
        let (replaced, mut defaults): (Vec<_>, Vec<_>) =
            self.defaults_of(it).into_iter().partition(|(name, _)| it.get(name).is_some());
        // An agent derives such a default from the other parameter.
        defaults.retain(|it| {
            !replaced.iter().any(|(_, top)| top.starts_with('/') && it.1.starts_with(top))
        });
        let defaults = defaults.into_iter();
        found.extend(
            defaults.filter_map(|(name, value)| parameter(it, &name, &value, around)).map(guess),
        );
        found
    }

    /// The defaults of an agent whose own validation is not run.
    fn defaults_of(&self, it: &Resource) -> Vec<(String, String)> {
        if it.agent.class != Class::Ocf || may_validate(it) || !it.agent.is_plain() {
            return Vec::new();
        }
        let read = || {
            let all = agents::run::metadata(&it.agent, &self.installed).into_iter();
            all.flat_map(|it| it.parameters).filter_map(|it| Some((it.name, it.default?))).collect()
        };
        self.defaults.borrow_mut().entry(it.agent.clone()).or_insert_with(read).clone()
    }

    fn device(&self, name: &str, at: usize) -> Option<Note> {
        let path = device_path(name);
        let note = path.starts_with("/dev/").then(|| files::file(&path))?;
        let is_disk = ["/dev/sd", "/dev/vd", "/dev/nvme"].iter().any(|it| path.starts_with(it));
        let activates =
            |it: &&Resource| it.kind() == "iscsi" || is_in(ACTIVATORS, it.kind()) && !is_disk;
        let activator = || self.all.iter().find(activates).map(Resource::id).or(self.makers[at]);
        Some(match (note.verdict == Fails).then(activator).flatten() {
            Some(id) => Unchecked.note(format!("{path}, which may appear when {id} starts")),
            None => note,
        })
    }

    fn run_programs(&self, at: usize) -> Vec<Note> {
        let (it, is_import) = (&self.all[at], self.purpose == Purpose::Import);
        let mut params = it.config.params.clone();
        let names = secrets::names(&params);
        if let Err(error) = secrets::substitute(SECRETS_DIR.path(), it.id(), &mut params) {
            return vec![Fails.note(error.to_string())];
        }
        let values = Vec::from_iter(names.iter().filter_map(|it| params.get(it).cloned()));
        let masked =
            |it: Note| Note { text: base::secrets::redact_output(&it.text, &values), ..it };
        let storage = self.storage[at].filter(|_| !it.is_address());
        let mut found = Vec::from_iter(storage.map(|id| {
            Unchecked.note(format!("what it needs from {id}, which is not mounted on this node"))
        }));
        // Without the storage, a command could create files below the mount folder.
        if let Some(line) = it.options.command.as_ref().filter(|_| storage.is_none()) {
            let run = || masked(validation::of_command(line, it.options.timeout));
            found.push(self.results.get((line, it.options.timeout), run));
        }
        match it.agent.class {
            Class::Stonith if is_import => found.extend(validation::of_device(it, &self.installed)),
            Class::Stonith => {}
            Class::Ocf if may_validate(it) => {
                let runs_test = is_import && it.is_ours() && it.kind() == "Check";
                let run = || masked(validation::of_agent(it, params, runs_test, &self.installed));
                let note = self.results.get((&it.agent, &it.config.params), run);
                found.push(match (note.verdict == Fails).then(|| self.provider(at)).flatten() {
                    Some(id) => {
                        Unchecked.note(format!("it may need {id} to run first: {}", note.text))
                    }
                    None => note,
                });
            }
            _ if it.options.command.is_some() => {}
            Class::Ocf => found.push(
                Unchecked
                    .note("the values of its parameters: the agent's own check may change files"),
            ),
            _ if !is_import && unit_of(it, &self.installed).is_some() => {}
            _ => found.push(Unchecked.note("whether it starts, stops and reports its status")),
        }
        found
    }

    /// A resource without which the agent can fail here, and work later.
    fn provider(&self, at: usize) -> Option<&str> {
        let it = &self.all[at];
        let words = it.config.params.values().flat_map(|it| it.split(' '));
        let mut mounts = words.filter_map(|path| files::mounted_by(&self.unmounted, path));
        mounts.find(|id| *id != it.id()).or_else(|| match it.kind() {
            "Route" | "IPsrcaddr" => {
                self.all.iter().find(|it| it.is_address() && !it.is_active).map(Resource::id)
            }
            _ if it.is_address() => self.interface_maker.or(self.makers[at]),
            _ if it.is_ours() || it.kind() == "Filesystem" => self.makers[at],
            _ if it.options.validates => self.storage[at].or(self.makers[at]),
            _ => self.earlier[at],
        })
    }
}

/// The path of a device that may be named by a tag, as in fstab(5).
pub(crate) fn device_path(name: &str) -> String {
    let forms = [
        ("UUID=", "uuid"),
        ("-U", "uuid"),
        ("LABEL=", "label"),
        ("-L", "label"),
        ("PARTUUID=", "partuuid"),
        ("PARTLABEL=", "partlabel"),
        ("ID=", "id"),
    ];
    // udev escapes the other characters in the names of its links.
    let escape = |it: char| match it {
        _ if it.is_ascii_alphanumeric() || !it.is_ascii() || "#+-.:=@_".contains(it) => it.into(),
        _ => format!("\\x{:02x}", u32::from(it)),
    };
    let link = |(start, by)| {
        let value = name.strip_prefix(start)?.trim().trim_matches(['"', '\'']);
        Some(format!("/dev/disk/by-{by}/{}", String::from_iter(value.chars().map(escape))))
    };
    forms.into_iter().find_map(link).unwrap_or_else(|| name.trim().into())
}

fn may_validate(it: &Resource) -> bool {
    it.options.validates || validate_all::may_write(&it.agent) == Some(false)
}

fn parameter(it: &Resource, name: &str, value: &str, around: Surroundings<'_>) -> Option<Note> {
    let is_path = value.starts_with('/') && !value.contains([' ', '$']);
    let is_name = it.agent.class == Class::Ocf && !value.is_empty() && !value.contains(':');
    Some(match name {
        _ if is_path && is_in(FILES, name) => around.file(value),
        _ if is_path && is_in(PROGRAMS, name) => around.program(value),
        _ if is_path && is_in(FOLDERS, name) => guess(around.file(value)),
        "user" if is_name && it.is_ours() => files::user(value),
        // It may be a login of a database.
        _ if is_name && is_in(USERS, name) => guess(files::user(value)),
        "group" if is_name => guess(files::group(value)),
        _ => return None,
    })
}

fn mount_folder(path: &str, around: Surroundings<'_>) -> Option<Note> {
    let folder = Path::new(path);
    if folder.is_dir() || around.hidden(folder.parent()?.to_str()?).is_some() {
        return None;
    }
    Some(match folder.symlink_metadata() {
        Ok(_) => Fails.note(format!("{path} is not a folder")),
        Err(_) => {
            Hint.note(format!("the mount folder {path} is missing, so the agent must create it"))
        }
    })
}

fn risks(it: &Resource, units: &Units, installed: &AgentDirs) -> Vec<Note> {
    let unknown = it.options.unknown.iter().map(|name| {
        Risk.note(format!(
            "its operation `readiness` ignores `{name}`; use command, files or validate"
        ))
    });
    let unit = unit_of(it, installed);
    // systemd makes a unit of each init script.
    let is_script = installed.resolve(&it.agent).class == Class::Lsb && !it.kind().contains('/');
    let booted = unit.clone().or_else(|| is_script.then(|| unit_name(it.kind())));
    let may_run_twice = it.config.is_cloned && it.config.is_allowed;
    let booted = booted.filter(|name| !may_run_twice && units.get(name).is_ok());
    let at_boot = booted.into_iter().flat_map(|name| boot::risks(units, &name));
    let timeouts = unit.into_iter().flat_map(|name| units::risks(&name, units, it));
    unknown.chain(at_boot).chain(timeouts).collect()
}

/// The risks that this node sees in the new or changed resources, before they are committed.
pub fn of_change(before: &Element, after: &Element) -> Vec<Problem> {
    let (old, mut new) = (definitions(before), definitions(after));
    new.retain(|id, it| old.get(id) != Some(it));
    let has_checks = |it: &Element| {
        it.get("class") != Some("ocf") || it.get("type").is_some_and(|it| it.starts_with("IPaddr"))
    };
    let Some(Ok(node)) = new.values().any(has_checks).then(admin::nodes::local_name) else {
        return Vec::new();
    };
    let mut all = resources(after, &node, status::model::build::input(after, status::clock::now()));
    all.retain(|it| new.contains_key(it.id()) && it.options.is_enabled);
    let (installed, network) = (AgentDirs::system(), Network::read().ok());
    let units = Units::new(installed.has_systemd);
    // Another node may have an address that was configured before.
    let pairs = old.values().flat_map(Element::descendants);
    let known: std::collections::BTreeSet<_> =
        pairs.filter_map(|it| address_in(it.get("value")?)).collect();
    let is_new =
        |it: &&Resource| it.get("ip").and_then(address_in).is_some_and(|it| !known.contains(&it));
    let mut found: Vec<_> =
        network.iter().flat_map(|it| addresses::conflicts(all.iter().filter(is_new), it)).collect();
    for it in &all {
        let notes = network.iter().flat_map(|network| addresses::check(it, network, None));
        let notes = notes.chain(network.iter().filter_map(|all| addresses::configured(it, all)));
        found.extend(notes.chain(risks(it, &units, &installed)).map(|note| (it.id(), note)));
    }
    found.retain(|(_, note)| note.verdict == Risk);
    found
        .iter()
        .map(|(id, note)| {
            status::problems::rules::of_resource_risk(id, std::slice::from_ref(&node), note)
        })
        .collect()
}
