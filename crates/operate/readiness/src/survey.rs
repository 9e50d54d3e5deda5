//! Answers the [questions](plans::service::survey) about services that are not committed yet.

use std::collections::BTreeMap;
use std::time::Duration;

use agents::AgentDirs;
use agents::builtin::{Endpoint, HEALTH_CHECK, Network, address_in};
use agents::class::Class;
use agents::systemd::unit_name;
use agents::unit::Definition;
use agents::units::Units;
use plans::service::survey::{Question, questions};
use plans::service::{Mount, Parts, define, group_of};
use status::readiness::CheckResult::{Fails, Risk};
use status::readiness::{Note, Survey, Unit, UnitLimits};

use crate::mounts::NewMount;
use crate::results::Results;
use crate::round::Round;
use crate::{Resource, addresses, boot, host, resources};

/// Replaces a timeout of infinity.
const UNLIMITED_S: u32 = 1200;
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) fn answers(round: &mut Round) -> BTreeMap<String, Survey> {
    let all = questions(&mut round.attrd).into_iter();
    all.filter_map(|it| Some((it.id.clone(), answer(round, &it)?))).collect()
}

fn answer(round: &Round, question: &Question) -> Option<Survey> {
    let (cib, name) = (&round.view.cib, &question.name);
    let (old, parts) = (Parts::of(cib, name).unwrap_or_default(), question.trusted_parts(cib));
    let has_systemd = AgentDirs::system().has_systemd;
    let units = Units::new(has_systemd);
    let mut survey = of_units(&units, &old, &parts);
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
    let private = question.private_units(cib, &survey);
    let is_checked = |it: &Resource| is_member(it) && !private.iter().any(|unit| unit == it.kind());
    survey.found = host::check_resources(round, &all, is_checked, &mut Results::default());
    survey.found.rejoin.clear();
    survey.found.usage.clear();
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
    let absent = all.iter().filter(|it| new_address(it).is_some_and(|it| !network.has(it)));
    survey.refusals.extend(absent.filter_map(|it| addresses::configured(it, &network)));
    let checks = all.iter().filter(|it| is_member(it) && it.kind() == HEALTH_CHECK);
    for check in checks {
        survey.refusals.extend(asks_this_node(check, &parts, &round.node, &network));
        if let Some(note) = (old.check != parts.check).then(|| unknown_host(check)).flatten() {
            survey.found.resources.entry(check.id().into()).or_default().push(note);
        }
    }
    let [was, mount] = [&old, &question.parts].map(|it| Mount::parse(it.mount.as_ref()?));
    let mut members = all.iter().filter(|it| is_member(it));
    if let Some(mount) = mount.filter(|_| was != mount) {
        let new = NewMount::new(mount, was);
        let (refusals, errors) = new.conflicts(has_systemd.then_some(&units));
        let is_trusted = parts.mount == question.parts.mount;
        survey.refusals.extend(is_trusted.then(|| new.other_type()).flatten());
        survey.refusals.extend(refusals);
        survey.second_copies.extend(errors.iter().cloned());
        // With roles, the draft lacks the mount.
        let member = members.clone().find(|it| it.kind() == "Filesystem").or(members.next());
        match member {
            Some(it) => {
                let notes =
                    errors.into_iter().chain(is_trusted.then(|| new.hidden_files()).flatten());
                survey.found.resources.entry(it.id().into()).or_default().extend(notes);
            }
            None => survey.refusals.extend(errors),
        }
    }
    // If systemd gives no answer, the unit may be installed.
    let may_exist = |it: &&String| {
        survey.units.contains_key(*it) || has_systemd && units.get(&unit_name(it)).is_err()
    };
    let new = parts.units.iter().filter(|it| !old.units.contains(it));
    let new = Vec::from_iter(new.filter(may_exist).cloned());
    let new_names = Vec::from_iter(new.iter().map(|it| unit_name(it)));
    for (key, name) in new.iter().zip(&new_names) {
        survey.refusals.extend(used_under_another_name(&units, name, &all));
        let (is_enabled, notes) = boot::takeover(&units, name, &new_names);
        survey.units.entry(key.clone()).and_modify(|it| it.is_enabled = is_enabled);
        survey.second_copies.extend(notes.iter().filter(|it| it.verdict == Fails).cloned());
        let replaced = boot::risks(&units, name);
        let Some(member) = all.iter().find(|it| is_member(it) && unit_name(it.kind()) == *name)
        else {
            survey.refusals.extend(notes.into_iter().filter(|it| it.verdict == Fails));
            continue;
        };
        let found = survey.found.resources.entry(member.id().into()).or_default();
        found.retain(|it| !replaced.contains(it));
        found.extend(notes);
        found.sort_by_key(|it| (it.is_guess, it.verdict));
    }
    // The question has the check also where roles keep this node from running it.
    let loses_check = |unit: &&String| old.check.is_some() || !old.units.contains(unit);
    for unit in parts.units.iter().filter(|_| question.parts.check.is_none()).filter(loses_check) {
        let member = all.iter().find(|it| is_member(it) && unit_name(it.kind()) == unit_name(unit));
        if let Some((member, note)) = member.zip(unwatched_parts(&units, unit, &parts)) {
            survey.found.resources.entry(member.id().into()).or_default().insert(0, note);
        }
    }
    survey.accepts_statuses = true;
    let notes = survey.refusals.iter_mut().chain(&mut survey.second_copies);
    round.mask(notes.chain(survey.found.resources.values_mut().flatten()));
    Some(survey)
}

/// A unit such as Debian's postgresql.service has no process, and stays active if its parts crash.
fn unwatched_parts(units: &Units, name: &str, service: &Parts) -> Option<Note> {
    let unit = units.get(&unit_name(name)).ok().filter(|it| it.is_oneshot)?;
    let is_unwatched = |part: &&String| {
        part.ends_with(".service")
            && service.units.iter().all(|it| unit_name(it) != **part)
            && units.get(part).is_ok_and(|it| !it.is_oneshot)
    };
    let part = unit.parts.iter().filter(is_unwatched).min()?;
    Some(Fails.note(format!(
        "{name} has no process of its own, so the cluster would not notice a crash of {part}; \
         name that unit instead, or add --check"
    )))
}

/// Two resources for one unit would stop each other, or run it on two nodes. Only systemd knows
/// which names belong to the same unit.
fn used_under_another_name(units: &Units, name: &str, all: &[Resource]) -> Option<Note> {
    let unit = units.get(name).ok()?;
    let is_same = |it: &&Resource| {
        let other = unit_name(it.kind());
        matches!(it.agent.class, Class::Systemd | Class::Service | Class::Lsb)
            && other != name
            && unit.names.contains(&other)
    };
    let other = all.iter().find(is_same)?;
    Some(Fails.note(format!(
        "{name} is another name of {}, which {} runs; use the unit only once",
        unit_name(other.kind()),
        other.id()
    )))
}

/// A check whose host is misspelt fails no start, so the trial would not find that mistake.
fn unknown_host(check: &Resource) -> Option<Note> {
    let endpoint = Endpoint::of(&check.config.params.iter().collect()).ok()??;
    endpoint.look_up(LOOKUP_TIMEOUT).err().map(|why| Fails.note(why))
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

fn of_units(units: &Units, old: &Parts, parts: &Parts) -> Survey {
    let mut survey = Survey::default();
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
        let is_active = unit.is_active && !old.units.contains(name);
        let limits = UnitLimits { stop_s, ..limits(&unit) };
        survey.units.insert(name.clone(), Unit { is_active, limits, ..Unit::default() });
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
