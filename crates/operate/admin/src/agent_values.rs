//! Finds the parameters of a change that our agents would reject, by the agents' own rules.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use agents::builtin::{self, Invalid, OwnAddresses, Params};
use base::score::Score;
use cib::invalid::pairs;
use xml::Element;

/// The value of a parameter that `cibsecret` keeps outside the CIB.
const SECRET: &str = "lrm://";

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Agent<'a> {
    Ours(&'a str),
    /// An address agent of the package resource-agents.
    OtherAddress,
}

impl<'a> Agent<'a> {
    /// The agent of a primitive or template, if its parameters are checked.
    pub(crate) fn of(element: &'a Element) -> Option<Agent<'a>> {
        match (element.get("provider")?, element.get("type")?) {
            ("quorate", name) => Some(Agent::Ours(name)),
            ("heartbeat", "IPaddr" | "IPaddr2") => Some(Agent::OtherAddress),
            _ => None,
        }
    }
}

/// The parameters that a resource can get. With rules, a resource has several variants.
struct Variant<'a> {
    id: &'a str,
    agent: Agent<'a>,
    params: Params,
    /// Whether other rules or its operations may add parameters.
    is_partial: bool,
}

impl Variant<'_> {
    fn error(&self) -> Option<Invalid> {
        let Agent::Ours(name) = self.agent else { return None };
        let error = builtin::validate(name, &self.params).err()?;
        let is_unknown = self.params.get(error.name).map_or(self.is_partial, |it| it == SECRET);
        (!is_unknown).then_some(error)
    }

    fn address(&self) -> Option<std::net::IpAddr> {
        let is_address = matches!(self.agent, Agent::Ours("IPaddr") | Agent::OtherAddress);
        builtin::address_in(&self.params.get("ip").filter(|_| is_address)?)
    }
}

/// The errors that `after` has and `before` lacks, each with its resource's agent.
pub(crate) fn entered<'a>(before: &Element, after: &'a Element) -> BTreeSet<(Agent<'a>, String)> {
    let old = variants(before);
    let unchanged: BTreeSet<_> = old.iter().map(|it| (it.agent, &it.params)).collect();
    let addresses: BTreeSet<_> = old.iter().filter_map(Variant::address).collect();
    let own = OwnAddresses::default();
    let mut found = BTreeSet::new();
    for new in variants(after) {
        if unchanged.contains(&(new.agent, &new.params)) {
            continue;
        }
        // An agent reports only its first error, so a repair may uncover an old one.
        let is_old = |error: &Invalid| {
            old.iter().any(|it| {
                it.id == new.id
                    && it.params.get(error.name) == new.params.get(error.name)
                    && it.error().is_some()
            })
        };
        let own_address = || {
            let address = new.address().filter(|it| !addresses.contains(it))?;
            let must_be_free =
                new.agent != Agent::OtherAddress && !may_be_floating(before, address);
            own.check_new(address)
                .err()
                .or_else(|| must_be_free.then(|| own.check_unused(address).err())?)
        };
        let error = new.error().filter(|error| !is_old(error)).or_else(own_address);
        found.extend(error.map(|error| (new.agent, format!("{}: {error}", new.id))));
    }
    found
}

/// Whether an agent may have added the address to this host.
fn may_be_floating(cib: &Element, address: std::net::IpAddr) -> bool {
    let Some(resources) = cib.at(&["configuration", "resources"]) else { return true };
    let names_it = |it: &Element| it.get("value").and_then(builtin::address_in) == Some(address);
    // A resource that is deleted while it is unmanaged keeps its address.
    let is_orphan = |it: &Element| {
        it.name() == "lrm_resource"
            && it.get("type").is_some_and(|it| it.starts_with("IP"))
            && it.id().is_some_and(|id| resources.find_id(id).is_none())
    };
    // A file without a DC, such as an import's, does not describe what runs here.
    !cib.has("dc-uuid")
        || resources.descendants().any(names_it)
        || cib.child("status").is_some_and(|it| it.descendants().any(is_orphan))
}

fn variants(cib: &Element) -> Vec<Variant<'_>> {
    let Some(resources) = cib.at(&["configuration", "resources"]) else { return Vec::new() };
    let templates: Vec<&Element> = resources.children_named("template").collect();
    let mut found = Vec::new();
    // Each resource inherits the sets of its parents.
    let mut pending = vec![(resources, Vec::new())];
    while let Some((parent, inherited)) = pending.pop() {
        for child in parent.children() {
            if matches!(child.name(), "group" | "clone" | "master" | "bundle") {
                pending.push((child, [sets(cib, &[child]), inherited.clone()].concat()));
            } else if child.name() == "primitive" {
                let template =
                    templates.iter().copied().find(|it| it.id() == child.get("template"));
                let Some(agent) = Agent::of(template.unwrap_or(child)) else { continue };
                let owners: Vec<&Element> = [child].into_iter().chain(template).collect();
                let all = [sets(cib, &owners), inherited.clone()].concat();
                found.extend(variants_of(cib, child, agent, &all));
            }
        }
    }
    found
}

/// The parameter sets of some elements, by precedence.
fn sets<'a>(cib: &'a Element, owners: &[&'a Element]) -> Vec<&'a Element> {
    let target = |set: &Element| cib.child("configuration")?.find_id(set.get("id-ref")?);
    let all = owners.iter().flat_map(|it| it.children_named("instance_attributes"));
    let mut all: Vec<&Element> = all.map(|set| target(set).unwrap_or(set)).collect();
    all.sort_by_key(|set| Reverse(set.get("score").and_then(Score::parse).map_or(0, Score::value)));
    all
}

fn variants_of<'a>(
    cib: &Element,
    primitive: &'a Element,
    agent: Agent<'a>,
    sets: &[&Element],
) -> Vec<Variant<'a>> {
    let has_rule = |set: &Element| set.child("rule").is_some();
    let ruled: Vec<Option<&str>> =
        sets.iter().filter(|it| has_rule(it)).map(|it| it.id()).collect();
    let mut operations = primitive.child("operations").into_iter().flat_map(Element::children);
    let is_partial =
        !ruled.is_empty() || operations.any(|op| op.child("instance_attributes").is_some());
    let variant = |chosen: Option<&str>| {
        let applying = sets.iter().filter(|set| !has_rule(set) || set.id() == chosen);
        let params = applying.flat_map(|set| pairs(cib, set)).collect();
        Variant { id: primitive.id().unwrap_or_default(), agent, params, is_partial }
    };
    ruled.into_iter().chain([None]).map(variant).collect()
}
