//! Checks interfaces and floating addresses.

use std::collections::BTreeMap;
use std::net::IpAddr;

use agents::Class;
use agents::builtin::{Network, Place, address_in};
use status::readiness::CheckResult::{Fails, Passed, Risk, Unchecked};
use status::readiness::Note;

use crate::Resource;

fn place(it: &Resource, network: &Network) -> Option<Place> {
    it.is_address().then(|| network.place(&it.config.params.clone().into_iter().collect()))?
}

/// `maker` is a resource that may create an interface, or give it an address.
pub(crate) fn check(it: &Resource, network: &Network, maker: Option<&str>) -> Vec<Note> {
    let named = match it.kind() {
        // `interface` of a fence device is a protocol.
        _ if it.agent.class != Class::Ocf => None,
        "Route" => it.get("device"),
        "Check" => it.get("link"),
        _ => it.get("nic").or(it.get("interface")),
    };
    let fails = |why: String| match maker {
        Some(id) => Unchecked.note(format!("it may need {id} to run first: {why}")),
        None => Fails.note(why),
    };
    let card = |name: &str| match network.is_up(name) {
        None => fails(format!("this node has no network card {name}")),
        Some(false) if it.is_address() => fails(format!("the network card {name} is down")),
        Some(_) => Passed.note(format!("the network card {name} exists")),
    };
    match (place(it, network), named.and_then(|it| it.split(':').next())) {
        (Some(Place::On { interface, wider, .. }), _) => {
            let route = wider.map(|(own, net)| {
                Risk.note(format!(
                    "its netmask /{own} is wider than the /{net} of {interface}, so it adds a \
                     route to other networks; set cidr_netmask={net}"
                ))
            });
            route.into_iter().chain([card(&interface)]).collect()
        }
        // Other agents also use routes, and their validation reports this.
        (Some(Place::Nowhere(address)), None) if it.is_ours() => {
            vec![fails(format!("no network card is in the network of {address}"))]
        }
        // An unknown agent's `interface` can be anything.
        (_, Some(name)) if it.get("interface").is_some() => vec![crate::files::guess(card(name))],
        (_, named) => named.map(card).into_iter().collect(),
    }
}

/// A note if this node adds the resource's address at boot.
pub(crate) fn configured(it: &Resource, network: &Network) -> Option<Note> {
    let address = address_in(it.get("ip").filter(|_| it.is_address() && !it.config.is_cloned)?)?;
    let file = network.configured_in(address)?.display();
    Some(Risk.note(format!(
        "{address} is a static address in {file}; remove it there, or choose a free address"
    )))
}

/// Finds other hosts that use the addresses of these resources. No other node may be running them.
pub(crate) fn conflicts<'a>(
    all: impl Iterator<Item = &'a Resource>,
    network: &Network,
) -> Vec<(&'a str, Note)> {
    let mut by_interface: BTreeMap<String, BTreeMap<IpAddr, &str>> = BTreeMap::new();
    for it in all.filter(|it| !it.config.is_cloned && it.options.is_enabled) {
        if let Some(Place::On { address, interface, .. }) = place(it, network) {
            by_interface.entry(interface).or_default().insert(address, it.id());
        }
    }
    let mut found = Vec::new();
    for (interface, ids) in by_interface {
        let holders = network.holders(&interface, &Vec::from_iter(ids.keys().copied()));
        if let Err(error) = &holders {
            let note = Unchecked.note(format!("whether another host uses its address: {error}"));
            found.extend(ids.values().map(|id| (*id, note.clone())));
        }
        for (address, mac) in holders.unwrap_or_default() {
            let mac = mac.map(|it| hex::encode([it])).join(":");
            let text =
                format!("{address} is in use by another host ({mac}); choose a free address");
            found.extend(ids.get(&address).map(|id| (*id, Risk.note(text))));
        }
    }
    found
}
