//! Creates or edits the group of a service. What the parts do not describe stays as it is.

use std::collections::{BTreeMap, BTreeSet};

use admin::nvpairs::sanitized_id;
use agents::builtin::{HEALTH_CHECK, address_in};
use agents::systemd::{START_TIMEOUT, STOP_TIMEOUT};
use cib::document::primitives;
use status::readiness::UnitLimits;
use xml::Element;

use super::parts::{Kind, Mount, Parts, group_of, is_url, readiness_of};
use super::refused;
use crate::error::{Error, Result};
use crate::pairs::{META, PARAMS, get, put};

const NAME_MAX: usize = 64;
/// How long an application may need for its first answer, unless its unit says more.
const FIRST_ANSWER_S: u32 = 30;
/// A check gives up shortly before its timeout, but must use all of `--start-timeout`.
const CHECK_MARGIN_S: u32 = 5;
/// Failures expire soon, and a usual preference must not then return the service to a broken node.
const STICKINESS: u32 = 100;

/// The CIB in which the group `name` has these parts. `limits` are those of its new units.
pub fn define(
    cib: &Element,
    name: &str,
    parts: &Parts,
    limits: &BTreeMap<String, UnitLimits>,
) -> Result<Element> {
    let objects = cib.child("configuration").into_iter().flat_map(Element::descendants);
    let ids: BTreeSet<String> = objects.filter_map(Element::id).map(Into::into).collect();
    let is_id =
        name.is_ascii() && sanitized_id(name) == name && !name.starts_with(char::is_numeric);
    if !(1..=NAME_MAX).contains(&name.len()) || !is_id {
        let detail = "A name begins with a letter, and has up to 64 letters, digits or -_.";
        return Err(Error::invalid("/name", detail));
    }
    let mut group = match group_of(cib, name) {
        Some(group) => group.clone(),
        None if ids.contains(name) => {
            let detail =
                format!("{name} exists, and is not a group of its own. Choose another name.");
            return Err(Error::invalid("/name", detail));
        }
        None => Element::new("group").with("id", name),
    };
    let (old, is_new) = (Parts::within(&group), group.is_leaf());
    let members = group.children_named("primitive").cloned().collect();
    let mut editor = Editor { name, old: &old, parts, limits, ids, members };
    for kind in [Kind::Mount, Kind::Address, Kind::Unit, Kind::Check] {
        require_unused(cib, name, kind, (old.of_kind(kind), parts.of_kind(kind)))?;
        editor.replace(kind, old.of_kind(kind), parts.of_kind(kind));
    }
    editor.connect_check();
    editor.set_readiness();
    editor.update_timeouts();
    editor.record_timeouts();
    let gets_check = old.check.is_none() && parts.check.is_some();
    if old.check.is_some() && parts.check.is_some() && old.start_s() != parts.start_s() {
        update_expiry(&mut group, cib, editor.first_answer_s());
    }
    if is_new || gets_check {
        set_recovery(&mut group, cib, gets_check.then(|| editor.first_answer_s()));
    }
    // The members keep their place before or after the group's own sets.
    let at = group.children().position(|it| it.name() == "primitive").unwrap_or(0);
    group.retain_children(|it| it.name() != "primitive");
    let members = editor.members.into_iter().map(|it| xml::Node::Element(it.into()));
    group.nodes_mut().splice(at..at, members);
    let mut cib = cib.clone();
    let all = cib.child_or_new("configuration").child_or_new("resources");
    match all.child_with_id_mut("group", name) {
        Some(old) => *old = group,
        None => all.push(group),
    }
    Ok(cib)
}

/// Two resources for one thing would stop each other.
fn require_unused(
    cib: &Element,
    name: &str,
    kind: Kind,
    (old, new): (&[String], &[String]),
) -> Result<()> {
    let tops = cib.at(&["configuration", "resources"]).into_iter().flat_map(Element::children);
    for part in new.iter().filter(|it| !old.contains(it)) {
        let has_it = |it: &Element| {
            Kind::of(it) == Some(kind) && kind.text(it).is_some_and(|it| kind.overlaps(&it, part))
        };
        let mut owners =
            tops.clone().filter(|it| primitives(it).any(has_it)).filter_map(Element::id);
        if let Some(owner) = owners.find(|it| *it != name) {
            return Err(refused(format!("{part} is in use by {owner}. Remove it there first.")));
        }
        if new.iter().any(|it| it != part && kind.overlaps(it, part)) {
            return Err(refused(format!("{part} is named twice. Name it once.")));
        }
    }
    Ok(())
}

/// After all nodes have tried, the cluster then rests for about as long as one attempt takes.
fn expiry(cib: &Element, first_answer_s: u32) -> String {
    let nodes = u32::try_from(admin::nodes::all(cib).len()).unwrap_or(u32::MAX);
    format!("{}s", first_answer_s.saturating_mul(nodes.max(2)))
}

/// Lets `failure-timeout` follow the check's start timeout, unless an administrator has changed it.
fn update_expiry(group: &mut Element, cib: &Element, first_answer_s: u32) {
    let check = primitives(group).find(|it| Kind::of(it) == Some(Kind::Check));
    let old_ms = check.and_then(|it| base::interval::parse_ms(timeout_of(it, "start")?).ok());
    if get(group, META, "failure-timeout") == old_ms.map(|it| expiry(cib, it / 1000)).as_deref() {
        put(group, META, "failure-timeout", Some(&expiry(cib, first_answer_s)));
    }
}

pub(super) fn timeout_of<'a>(member: &'a Element, task: &str) -> Option<&'a str> {
    member.child("operations")?.children().find(|it| it.get("name") == Some(task))?.get("timeout")
}

/// Adds the settings that neither the group nor the defaults have.
fn set_recovery(group: &mut Element, cib: &Element, first_answer_s: Option<u32>) {
    const USUAL_EXPIRY: &str = "15min";
    let default = |name| get(cib.at(&["configuration", "rsc_defaults"])?, META, name);
    let is_loose = default("resource-stickiness")
        .is_none_or(|it| it.parse().is_ok_and(|it: u32| it < STICKINESS));
    let expiry = first_answer_s.map(|it| expiry(cib, it));
    for (name, value) in [
        ("resource-stickiness", is_loose.then(|| STICKINESS.to_string())),
        ("migration-threshold", default("migration-threshold").is_none().then(|| "3".into())),
        (
            "failure-timeout",
            expiry.or(default("failure-timeout").is_none().then(|| USUAL_EXPIRY.into())),
        ),
    ] {
        if value.is_some() && get(group, META, name).is_none_or(|it| it == USUAL_EXPIRY) {
            put(group, META, name, value.as_deref());
        }
    }
}

struct Editor<'a> {
    name: &'a str,
    old: &'a Parts,
    parts: &'a Parts,
    limits: &'a BTreeMap<String, UnitLimits>,
    /// Those in use.
    ids: BTreeSet<String>,
    members: Vec<Element>,
}

impl Editor<'_> {
    fn position(&self, kind: Kind, part: &str) -> Option<usize> {
        let is_part = |it| Kind::of(it) == Some(kind) && kind.text(it).as_deref() == Some(part);
        self.members.iter().position(is_part)
    }

    /// A changed part keeps its resource, so that the cluster restarts the group in order.
    fn replace(&mut self, kind: Kind, old: &[String], new: &[String]) {
        if old == new {
            return;
        }
        let members = self.members.clone();
        let places =
            BTreeMap::from_iter(old.iter().filter_map(|it| Some((self.position(kind, it)?, it))));
        let is_same = |a: &str, b: &str| a == b || kind.overlaps(a, b);
        let mut spare = (places.iter())
            .filter(|it| kind != Kind::Unit && !new.iter().any(|part| is_same(it.1, part)));
        let mut wanted = Vec::new();
        for part in new {
            let known = places.iter().find(|it| is_same(it.1, part)).or_else(|| spare.next());
            let mut member =
                known.map_or_else(|| self.create(kind, part), |it| members[*it.0].clone());
            if known.is_none_or(|it| *it.1 != part) {
                set_params(&mut member, kind, part);
            }
            wanted.push(member);
        }
        let later = members.iter().position(|it| Kind::of(it).unwrap_or(Kind::Unit) > kind);
        let end = places.keys().last().map(|it| it + 1).or(later).unwrap_or(members.len());
        let mut wanted = wanted.into_iter();
        let exchange = |(at, it): (usize, &Element)| match places.contains_key(&at) {
            true => wanted.next(),
            false => Some(it.clone()),
        };
        self.members = members[..end].iter().enumerate().filter_map(exchange).collect();
        self.members.extend(wanted.chain(members[end..].iter().cloned()));
    }

    /// The check's start timeout.
    fn first_answer_s(&self) -> u32 {
        // The active node reports the former `--start-timeout` as its unit's own.
        let own = self.limits.values().filter_map(|it| it.own_start_s);
        let usual = own.filter(|it| Some(*it) != self.old.start_s()).fold(FIRST_ANSWER_S, u32::max);
        self.parts.start_s().map_or(usual, |it| it + CHECK_MARGIN_S)
    }

    /// The cluster's timeouts for the start and the stop of a unit. systemd enforces the service's
    /// own. These stay above systemd's usual ones too, which apply to the units that stop with it.
    fn unit_timeouts_s(&self, unit: &str) -> (u32, u32) {
        let UnitLimits { start_s, stop_s, .. } = self.limits.get(unit).copied().unwrap_or_default();
        let start_s = start_s.max(self.parts.start_s().unwrap_or(0));
        let stop_s = stop_s.max(self.parts.stop_s().unwrap_or(0));
        // systemd applies its limit to ExecStop, to the signal, and to ExecStopPost.
        (start_s.saturating_add(20), stop_s.saturating_mul(3).saturating_add(20))
    }

    /// Gives the members that exist a changed start or stop timeout.
    fn update_timeouts(&mut self) {
        let (old, parts) = (self.old, self.parts);
        let mut changes = Vec::new();
        for unit in &parts.units {
            let (at, (start_s, stop_s)) =
                (self.position(Kind::Unit, unit), self.unit_timeouts_s(unit));
            if old.start_s() != parts.start_s() {
                changes.extend([(at, "start", start_s), (at, "monitor", start_s)]);
            }
            if old.stop_s() != parts.stop_s() {
                changes.push((at, "stop", stop_s));
            }
        }
        if let Some(check) = parts.check.as_ref().filter(|_| old.start_s() != parts.start_s()) {
            changes.push((self.position(Kind::Check, check), "start", self.first_answer_s()));
        }
        for (at, task, timeout_s) in changes {
            at.into_iter().for_each(|at| set_timeout(&mut self.members[at], task, timeout_s));
        }
    }

    /// Stores the timeouts as they were typed. The executor passes those of a unit on to systemd, and
    /// receives only the meta attributes of an operation.
    fn record_timeouts(&mut self) {
        let (start, stop) =
            (self.parts.start_timeout.as_deref(), self.parts.stop_timeout.as_deref());
        for member in &mut self.members {
            let settings: &[_] = match Kind::of(member) {
                Some(Kind::Unit) => &[
                    ("start", START_TIMEOUT, start),
                    ("start", STOP_TIMEOUT, stop),
                    ("stop", STOP_TIMEOUT, stop),
                ],
                Some(Kind::Check) => &[("start", START_TIMEOUT, start)],
                _ => &[],
            };
            for (task, name, value) in settings {
                operations(member, task).for_each(|op| put(op, META, name, *value));
            }
        }
    }

    fn create(&mut self, kind: Kind, part: &str) -> Element {
        let (start_s, stop_s) = self.unit_timeouts_s(part);
        let (suffix, provider, agent, [start, stop, monitor, interval]) = match kind {
            Kind::Mount => ("files", Some("heartbeat"), "Filesystem", [120, 120, 40, 20]),
            Kind::Address => ("ip", Some("quorate"), "IPaddr", [20, 20, 20, 10]),
            // A monitor waits for `systemctl restart`.
            Kind::Unit => (part, None, part, [start_s, stop_s, start_s, 10]),
            Kind::Check => {
                ("check", Some("quorate"), HEALTH_CHECK, [self.first_answer_s(), 20, 10, 5])
            }
        };
        let base = sanitized_id(&format!("{}-{suffix}", self.name));
        let mut ids = std::iter::once(base.clone()).chain((2_u64..).map(|n| format!("{base}{n}")));
        let id = ids.find(|it| self.ids.insert(it.clone())).unwrap_or_default();
        let member = Element::new("primitive").with("id", &id);
        let member = match provider {
            Some(provider) => member.with("class", "ocf").with("provider", provider),
            None => member.with("class", "systemd"),
        };
        let all = [("start", 0, start), ("stop", 0, stop), ("monitor", interval, monitor)];
        let all = all.map(|(name, interval, timeout)| operation(&id, name, interval, timeout));
        let operations = all.into_iter().fold(Element::new("operations"), Element::with_child);
        let mut member = member.with("type", agent).with_child(operations);
        put(&mut member, PARAMS, "move_after", (kind == Kind::Check).then_some("3"));
        member
    }

    /// Lets the check ask the first address, and restart the first unit with all that follow it.
    fn connect_check(&mut self) {
        let (old, parts) = (self.old, self.parts);
        let unit = parts.units.first().and_then(|it| self.position(Kind::Unit, it));
        let unit = unit.and_then(|at| self.members[at].id()).map(str::to_owned);
        let Some(text) = &parts.check else { return };
        let Some(at) = self.position(Kind::Check, text) else { return };
        if old.check.is_none() || old.units.first() != parts.units.first() {
            put(&mut self.members[at], META, "container", unit.as_deref());
        }
        if old.check.is_none() || old.units != parts.units {
            let units = Some(parts.units.join(" ")).filter(|it| !it.is_empty());
            put(&mut self.members[at], PARAMS, "units", units.as_deref());
        }
        put(&mut self.members[at], PARAMS, "accept_status", parts.accept_status.as_deref());
        if old.check != parts.check || old.addresses.first() != parts.addresses.first() {
            let address = parts.addresses.first().filter(|_| leaves_address_open(text));
            let address = address.and_then(|it| address_in(it)).map(|it| it.to_string());
            put(&mut self.members[at], PARAMS, "address", address.as_deref());
        }
    }

    fn set_readiness(&mut self) {
        let parts = self.parts;
        let now = Parts::within(
            &self.members.iter().cloned().fold(Element::new("group"), Element::with_child),
        );
        if (&now.ready_command, &now.files) == (&parts.ready_command, &parts.files) {
            return;
        }
        let unit = self.members.iter().position(|it| Kind::of(it) == Some(Kind::Unit));
        let at = self.members.iter().position(|it| readiness_of(it).is_some()).or(unit);
        let Some(member) = self.members.get_mut(at.unwrap_or(0)) else { return };
        let new = || operation(member.id().unwrap_or_default(), "readiness", 0, 30);
        let mut op = readiness_of(member).cloned().unwrap_or_else(new);
        let files =
            Vec::from_iter(parts.files.iter().map(|it| base::text::shell_word(it))).join(" ");
        put(&mut op, PARAMS, "command", parts.ready_command.as_deref());
        put(&mut op, PARAMS, "files", Some(&*files).filter(|it| !it.is_empty()));
        let all = member.child_or_new("operations");
        all.retain_children(|it| it.id() != op.id());
        if !op.is_leaf() || op.has("enabled") {
            all.push(op);
        }
    }
}

/// Whether the check is a URL whose host is missing, or only names the site.
fn leaves_address_open(check: &str) -> bool {
    let authority = check.split_once("://").and_then(|it| it.1.split(['/', '?']).next());
    let host = authority.and_then(|it| it.rsplit('@').next()?.split(':').next());
    let is_fixed = |it: &str| it == "localhost" || it.starts_with('[') || address_in(it).is_some();
    is_url(check) && !host.is_some_and(is_fixed)
}

fn set_params(member: &mut Element, kind: Kind, part: &str) {
    let values = match (kind, Mount::parse(part), part.split_once('/')) {
        (Kind::Mount, Some(it), _) => {
            vec![
                ("device", Some(it.device)),
                ("directory", Some(it.folder)),
                ("fstype", Some(it.kind)),
            ]
        }
        (Kind::Address, _, Some((ip, mask))) => {
            vec![("ip", Some(ip)), ("cidr_netmask", Some(mask))]
        }
        (Kind::Address, ..) => vec![("ip", Some(part)), ("cidr_netmask", None)],
        (Kind::Check, ..) if is_url(part) => vec![("url", Some(part)), ("command", None)],
        (Kind::Check, ..) => vec![("command", Some(part)), ("url", None)],
        _ => Vec::new(),
    };
    values.into_iter().for_each(|(name, value)| put(member, PARAMS, name, value));
}

/// Adds the operation if it is missing, unless it is a monitor.
fn set_timeout(member: &mut Element, task: &str, timeout_s: u32) {
    let new = operation(member.id().unwrap_or_default(), task, 0, timeout_s);
    if task != "monitor" && operations(member, task).next().is_none() {
        member.child_or_new("operations").push(new);
    }
    operations(member, task).for_each(|op| op.set("timeout", format!("{timeout_s}s")));
}

fn operations<'a>(member: &'a mut Element, task: &'a str) -> impl Iterator<Item = &'a mut Element> {
    let all = member.children_mut().filter(|it| it.name() == "operations");
    all.flat_map(Element::children_mut).filter(move |it| it.get("name") == Some(task))
}

fn operation(resource: &str, name: &str, interval_s: u32, timeout_s: u32) -> Element {
    Element::new("op")
        .with("id", format!("{resource}-{name}-{interval_s}s"))
        .with("name", name)
        .with("interval", format!("{interval_s}s"))
        .with("timeout", format!("{timeout_s}s"))
}
