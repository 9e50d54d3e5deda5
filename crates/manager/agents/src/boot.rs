//! Finds what starts a unit at boot, and removes only that.
//!
//! `UnitFileState` does not answer the question: generated and static units can start at boot too.
//! `systemctl disable` removes too much: also aliases, and the link that makes a unit known.
//!
//! Source: systemd.unit(5), systemd.generator(7), bootup(7).

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use programs::Program;

use crate::unit::Definition;
use crate::units::Units;
pub use crate::units::links::Cause;
use crate::units::links::{Link, Links};

/// A node reaches these before it starts the cluster, whatever its default target is.
const REACHED: [&str; 3] = ["sysinit.target", "basic.target", "multi-user.target"];
const SYSTEMCTL_TIMEOUT: Duration = Duration::from_secs(100);

/// One way in which a boot starts a unit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Start {
    /// The real name of the unit, or of the socket, timer or path unit that starts it.
    pub unit: String,
    /// The unit that starts `unit`, and starts at boot itself.
    pub by: String,
    pub cause: Cause,
}

impl Start {
    /// Whether [`disable`] removes it.
    pub fn is_removable(&self) -> bool {
        matches!(self.cause, Cause::Link(_) | Cause::InitScript)
    }
}

/// What systemd has loaded, and the links that it would read at the next boot.
struct Boot<'a> {
    get: &'a dyn Fn(&str) -> Result<Rc<Definition>, String>,
    links: &'a Links,
    /// The real names of units that count as disabled.
    disabled: &'a [String],
}

impl Boot<'_> {
    fn starts(&self, name: &str) -> Result<Vec<Start>, String> {
        let mut found = Vec::new();
        let (mut seen, mut open) = (BTreeSet::new(), vec![(self.get)(name)?]);
        while let Some(unit) = open.pop() {
            if unit.load_error.is_some() || !seen.insert(unit.id.clone()) {
                continue;
            }
            for parent in self.parents(&unit)? {
                if !self.is_reached(&parent, &seen)? {
                    continue;
                }
                let causes = if !unit.triggers.contains(&parent.id) {
                    self.causes(&unit, &parent)
                } else if parent.id.ends_with(".socket") && !unit.dependencies.contains(&parent.id)
                {
                    vec![Cause::Socket]
                } else {
                    open.push(parent);
                    continue;
                };
                let start = |cause| Start { unit: unit.id.clone(), by: parent.id.clone(), cause };
                found.extend(causes.into_iter().map(start));
            }
        }
        Ok(found)
    }

    /// The units that start this one. systemd does not know a link before its next reload.
    fn parents(&self, unit: &Definition) -> Result<Vec<Rc<Definition>>, String> {
        let known = unit.starters.iter().chain(&unit.triggers).map(|it| (self.get)(it));
        let mut all = known.collect::<Result<Vec<_>, _>>()?;
        // The name of a folder need not be that of a unit.
        all.extend(self.links.to(unit).iter().filter_map(|it| (self.get)(&it.owner).ok()));
        all.retain(|it| it.load_error.is_none() && !self.disabled.contains(&it.id));
        all.sort_by(|a, b| a.id.cmp(&b.id));
        all.dedup_by(|a, b| a.id == b.id);
        Ok(all)
    }

    /// Whether a boot starts this unit in another way than through one of `avoided`.
    fn is_reached(
        &self,
        unit: &Rc<Definition>,
        avoided: &BTreeSet<String>,
    ) -> Result<bool, String> {
        let (mut seen, mut open) = (avoided.clone(), vec![unit.clone()]);
        while let Some(unit) = open.pop() {
            if !seen.insert(unit.id.clone()) {
                continue;
            }
            // A device starts its units when it appears.
            if REACHED.contains(&&*unit.id)
                || unit.id.ends_with(".device")
                || unit.starters.iter().any(|it| REACHED.contains(&&**it))
                || unit.id == (self.get)("default.target")?.id
            {
                return Ok(true);
            }
            open.extend(self.parents(&unit)?);
        }
        Ok(false)
    }

    fn causes(&self, unit: &Definition, parent: &Definition) -> Vec<Cause> {
        let is_of_parent = |it: &Link| (self.get)(&it.owner).is_ok_and(|it| it.id == parent.id);
        let links = self.links.to(unit).into_iter().filter(is_of_parent);
        let causes = Vec::from_iter(links.map(|it| match it.cause {
            Cause::ForeignLink { .. } if unit.is_init_script => Cause::InitScript,
            cause => cause,
        }));
        if causes.is_empty() { vec![Cause::Dependency] } else { causes }
    }
}

/// The ways in which a boot starts the unit, once those in `disabled` no longer start.
///
/// # Errors
/// systemd does not answer.
pub fn starts(units: &Units, name: &str, disabled: &[String]) -> Result<Vec<Start>, String> {
    let real = disabled.iter().map(|it| Ok(units.get(it)?.id.clone()));
    let disabled = &real.collect::<Result<Vec<_>, String>>()?;
    Boot { get: &|name| units.get(name), links: units.links()?, disabled }.starts(name)
}

/// Whether `systemctl disable` would remove a name by which systemd finds the unit.
pub fn is_known_by_link(unit: &Definition) -> bool {
    let file = unit.file.rsplit('/').next().unwrap_or_default();
    let names = || unit.names.iter().map(String::as_str).chain([&*unit.id, file]);
    // The alias of an instance may be a link for its template.
    unit.id.contains('@') && unit.names.len() > 1
        || [&base::paths::UNITS, &base::paths::SYSTEMD]
            .iter()
            .any(|folder| names().any(|name| folder.path().join(name).is_symlink()))
}

/// The aliases that `systemctl enable` has created for a package's unit. They alone make
/// `systemctl is-enabled` true, so an update of the package would start the unit on every node.
pub fn enabling_aliases(unit: &Definition) -> Vec<&str> {
    let is_link = |name: &str| base::paths::UNITS.path().join(name).is_symlink();
    let is_packaged = ["/usr/lib/", "/lib/"].iter().any(|it| unit.file.starts_with(it));
    let aliases = unit.names.iter().map(String::as_str).filter(|it| *it != unit.id);
    aliases.filter(|it| unit.is_enabled && is_packaged && is_link(it)).collect()
}

/// Moves the link to a folder in which it only names the unit.
fn move_alias(unit: &Definition, alias: &str) -> Result<(), String> {
    let folder = base::paths::INSTALLED_UNITS.path();
    let (old, new) = (base::paths::UNITS.path().join(alias), folder.join(alias));
    let moved = || {
        std::fs::create_dir_all(folder)?;
        if !new.read_link().is_ok_and(|it| it.as_os_str() == &*unit.file) {
            std::os::unix::fs::symlink(&unit.file, &new)?;
        }
        std::fs::remove_file(&old)
    };
    moved().map_err(|error| format!("cannot move {} to {}: {error}", old.display(), new.display()))
}

fn systemctl(args: &[&str]) -> Result<(), String> {
    let done = Program::new("systemctl").args(args).text(SYSTEMCTL_TIMEOUT);
    done.map(drop).map_err(|it| format!("`systemctl {}` has failed: {}", args.join(" "), it.cause))
}

/// Removes the [removable](Start::is_removable) starts of a unit. It also stops the sockets, timers
/// and path units among them, which could start the unit until the next boot. It leaves those
/// in `managed`, the units of the cluster's resources, running. The [`enabling_aliases`] remain
/// names of the unit, but no longer enable it.
///
/// # Errors
/// A step has failed, or has had no effect.
pub fn disable(name: &str, managed: &[String]) -> Result<(), String> {
    let units = Units::new(true);
    let mut all = starts(&units, name, &[])?;
    all.retain(Start::is_removable);
    for start in &all {
        if let Cause::Link(link) = &start.cause
            && let Err(error) = std::fs::remove_file(link)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            return Err(format!("cannot remove {}: {error}", link.display()));
        }
    }
    let unit = units.get(name)?;
    enabling_aliases(&unit).into_iter().try_for_each(|alias| move_alias(&unit, alias))?;
    // Debian's package scripts start a service whose runlevels have links, even if it has a unit.
    let script =
        unit.id.strip_suffix(".service").map(|it| base::paths::INIT_SCRIPTS.path().join(it));
    if unit.is_init_script || script.is_some_and(|it| it.exists()) && !is_known_by_link(&unit) {
        // systemctl calls the distribution's tool for runlevels.
        systemctl(&["disable", "--no-reload", "--", &unit.id])?;
    }
    systemctl(&["daemon-reload"])?;
    let units = Units::new(true);
    let unit = units.get(name)?;
    for trigger in BTreeSet::from_iter(all.iter().map(|it| &it.unit).filter(|it| **it != unit.id)) {
        let is_managed = managed.iter().any(|it| units.get(it).is_ok_and(|it| it.id == *trigger));
        let is_needed = unit.dependencies.contains(trigger) || unit.stops_with.contains(trigger);
        if !(is_managed || unit.is_active && is_needed) {
            // The job mode protects a unit that the cluster is starting.
            systemctl(&["stop", "--job-mode=fail", "--", trigger])?;
        }
    }
    let is_left = |it: &Start| all.iter().any(|old| (&old.unit, &old.by) == (&it.unit, &it.by));
    match starts(&units, name, &[])?.into_iter().find(is_left) {
        Some(Start { unit, by, .. }) => Err(format!("{by} still starts {unit}")),
        None => Ok(()),
    }
}
