//! Answers the [questions](plans::service::survey) about services that are not committed yet.

use std::collections::BTreeMap;
use std::time::Duration;

use agents::AgentDirs;
use agents::builtin::{Endpoint, HEALTH_CHECK, Network, address_in};
use agents::systemd::unit_name;
use agents::unit::Definition;
use plans::service::survey::{Question, questions};
use plans::service::{Mount, Parts, define, group_of};
use status::readiness::Verdict::{Fails, Risk};
use status::readiness::{Note, Survey, Unit, UnitLimits};

use crate::checker::device_path;
use crate::results::Results;
use crate::round::Round;
use crate::units::{Units, enabled_at_boot};
use crate::{Resource, addresses, files, host, resources};

/// Replaces a timeout of infinity.
const UNLIMITED_S: u32 = 1200;

pub(crate) fn answers(round: &mut Round) -> BTreeMap<String, Survey> {
    let all = questions(&mut round.attrd).into_iter();
    all.filter_map(|it| Some((it.id.clone(), answer(round, &it)?))).collect()
}

fn answer(round: &Round, question: &Question) -> Option<Survey> {
    let (cib, name) = (&round.view.cib, &question.name);
    let (old, parts) = (Parts::of(cib, name).unwrap_or_default(), question.trusted_parts(cib));
    let mut survey = of_units(&old, &parts);
    let limits = survey.units.iter().map(|(name, it)| (name.clone(), it.limits)).collect();
    let draft = define(cib, name, &parts, &limits).ok()?;
    let group = group_of(&draft, name)?;
    let is_member = |it: &Resource| group.child_with_id("primitive", it.id()).is_some();
    let new_address = |it: &Resource| {
        let address = address_in(it.get("ip").filter(|_| it.is_address() && is_member(it))?);
        address.filter(|_| !old.addresses.iter().any(|it| address_in(it) == address))
    };
    let (mut all, active) = (resources(&draft, &round.node, round.input()), round.active());
    all.iter_mut()
        .for_each(|it| it.is_active = active.contains(it.id()) && new_address(it).is_none());
    survey.found = host::check_resources(round, &all, is_member, &mut Results::default());
    survey.found.rejoin.clear();
    let network = Network::read().ok()?;
    for (id, note) in
        addresses::conflicts(all.iter().filter(|it| new_address(it).is_some()), &network)
    {
        match note.verdict {
            Risk => survey.refusals.push(note),
            _ => survey.found.resources.entry(id.into()).or_default().push(note),
        }
    }
    let held = all.iter().filter_map(new_address).filter(|it| network.has(*it));
    survey.refusals.extend(
        held.map(|it| Fails.note(format!("{it} is in use by this node; choose a free address"))),
    );
    let checks = all.iter().filter(|it| is_member(it) && it.kind() == HEALTH_CHECK);
    survey
        .refusals
        .extend(checks.filter_map(|it| asks_this_node(it, &parts, &round.node, &network)));
    let [was, mount] = [&old, &question.parts].map(|it| Mount::parse(it.mount.as_ref()?));
    for (table, effect) in [
        ("/proc/self/mounts", "is mounted; unmount it first"),
        (&*base::paths::FSTAB, "is in fstab, and a second mount destroys data; remove it there"),
    ] {
        let text = String::from_utf8_lossy(&std::fs::read(table).unwrap_or_default()).into_owned();
        let used = mount.filter(|_| was != mount).and_then(|it| listed(&text, it, was));
        survey.refusals.extend(used.map(|it| Fails.note(format!("{it} {effect}"))));
    }
    let enabled = survey.units.iter().filter(|it| it.1.is_enabled);
    let solved: Vec<Note> = enabled.map(|it| enabled_at_boot(&unit_name(it.0))).collect();
    survey.found.resources.values_mut().for_each(|notes| notes.retain(|it| !solved.contains(it)));
    round.mask(survey.refusals.iter_mut().chain(survey.found.resources.values_mut().flatten()));
    Some(survey)
}

/// Such a check passes here, and stops the service after every failover.
fn asks_this_node(check: &Resource, parts: &Parts, node: &str, network: &Network) -> Option<Note> {
    let endpoint =
        Endpoint::of(&check.config.params.iter().collect()).ok()?.filter(Endpoint::is_shared)?;
    let (host, short) =
        (endpoint.host(), |name: &str| name.split('.').next().map(str::to_lowercase));
    let is_own = match address_in(host) {
        Some(it) => {
            !it.is_loopback()
                && network.has(it)
                && !parts.addresses.iter().any(|own| address_in(own) == Some(it))
        }
        None => [node, &base::paths::host_name()].into_iter().any(|it| short(it) == short(host)),
    };
    is_own.then(|| {
        Fails.note(format!(
            "the check asks {host}, which stays on this node; leave the host out, as in http://:80/"
        ))
    })
}

fn of_units(old: &Parts, parts: &Parts) -> Survey {
    let (units, mut survey) = (Units::new(AgentDirs::system().has_systemd), Survey::default());
    for name in &parts.units {
        let Some(unit) = units.get(&unit_name(name)).ok().filter(|it| it.load_error.is_none())
        else {
            continue;
        };
        if unit.is_oneshot && !unit.remains_after_exit {
            survey.refusals.push(Fails.note(format!(
                "{name} ends after its start; name its timer instead, or set RemainAfterExit=yes"
            )));
        }
        let others = unit.stopped_with_it.iter().filter_map(|it| units.get(it).ok());
        let stop_s = others.map(|it| limits(&it).stop_s).fold(limits(&unit).stop_s, u32::max);
        let is_new = !old.units.contains(name);
        let (is_active, is_enabled) = (is_new && unit.is_active, is_new && unit.is_enabled);
        let limits = UnitLimits { stop_s, ..limits(&unit) };
        survey.units.insert(name.clone(), Unit { is_active, is_enabled, limits });
    }
    survey
}

fn limits(unit: &Definition) -> UnitLimits {
    let finite = |time: Duration| u32::try_from(time.as_secs()).ok();
    let [start, stop] = unit.default_timeouts;
    UnitLimits {
        start_s: finite(unit.start_timeout.unwrap_or(start)).unwrap_or(UNLIMITED_S),
        stop_s: finite(unit.stop_timeout.unwrap_or(stop)).unwrap_or(UNLIMITED_S),
        own_start_s: unit
            .start_timeout
            .or(unit.names_start_timeout.then_some(start))
            .and_then(finite),
    }
}

/// The mount's folder or block device, if a table in the format of fstab(5) has it. `own` is the
/// service's current mount.
fn listed<'a>(table: &str, mount: Mount<'a>, own: Option<Mount<'_>>) -> Option<&'a str> {
    let path =
        |name: &str| files::resolved(device_path(&name.replace("\\040", " ").replace('"', "")));
    let (device, folder) = (path(mount.device), path(mount.folder));
    table.lines().find_map(|line| {
        let fields = Vec::from_iter(line.split_whitespace());
        let [source, target, rest @ ..] = &fields[..] else { return None };
        // Resolving the folder of an unrelated mount could hang.
        let target = target.replace("\\040", " ");
        let is_at = |it: &std::path::Path| it == std::path::Path::new(&target);
        let is_manual = rest.get(1).is_some_and(|it| it.split(',').any(|it| it == "noauto"));
        match () {
            () if source.starts_with('#') || is_manual => None,
            () if own.is_some_and(|it| is_at(&path(it.folder))) => None,
            () if is_at(&folder) || is_at(mount.folder.as_ref()) => Some(mount.folder),
            () => (device.starts_with("/dev") && path(source) == device).then_some(mount.device),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_mount_is_found_in_any_spelling() {
        let mount = Mount::parse("/dev/disk/by-label/shop:/no where:ext4").unwrap();
        for (line, found) in [
            ("LABEL=\"shop\"\t/mnt ext4 defaults 0 2\r", Some(mount.device)),
            ("/dev/sdz /no\\040where/ xfs", Some(mount.folder)),
            ("LABEL=shop /mnt ext4 ro,noauto", None),
            ("#LABEL=shop /no\\040where", None),
        ] {
            assert_eq!(listed(line, mount, None), found, "{line}");
        }
        assert_eq!(listed("LABEL=shop /old", mount, Mount::parse("LABEL=shop:/old:ext4")), None);
    }
}
