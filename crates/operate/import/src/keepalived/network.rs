//! Converts the addresses and routes of a VRRP instance.

use std::net::IpAddr;

use super::Host;
use super::context::Context;
use super::grammar::Statement;
use super::instance::{ADDRESS_LISTS, Group, Instance};
use crate::input::ImportError;
use crate::ledger::{Ledger, List, Risk};
use crate::model::{Primitive, Settings, pair};
use base::text::shell_word;

/// An address or a route in one node's file.
struct Entry<'a> {
    host: usize,
    statement: &'a Statement,
    /// The address, or the route's destination.
    key: String,
    params: Settings,
    /// The words that have no parameter.
    lost: Vec<&'a str>,
}

impl Entry<'_> {
    fn record(&self, ledger: &mut Ledger, id: &str) {
        if self.lost.is_empty() {
            self.statement.carry(ledger, self.statement.words.len(), id);
        } else {
            let what =
                format!("{id}, without `{}`, which the agent cannot set", self.lost.join(" "));
            ledger.different(self.statement.directive, Risk::Service, what);
        }
    }
}

/// Adds one node's entries to the resources of the nodes before it. A resource has at most one
/// entry for each node: the one with the same key, or else one that has no counterpart either.
fn align<'a>(resources: &mut Vec<Vec<Entry<'a>>>, entries: Vec<Entry<'a>>) {
    let keys: Vec<String> = entries.iter().map(|entry| entry.key.clone()).collect();
    for entry in entries {
        let is_free = |known: &[Entry<'_>]| known.iter().all(|one| one.host != entry.host);
        let has = |known: &[Entry<'_>], key: &String| known.iter().any(|one| one.key == *key);
        let same = resources.iter().position(|known| is_free(known) && has(known, &entry.key));
        let is_spare =
            |known: &Vec<Entry<'_>>| is_free(known) && !keys.iter().any(|key| has(known, key));
        match same.or_else(|| resources.iter().position(is_spare)) {
            Some(at) => resources[at].push(entry),
            None => resources.push(vec![entry]),
        }
    }
}

/// Adds a resource for each address, in the order of the files. Returns the IDs and the addresses.
/// `hosts` are the nodes that can have the service.
pub(super) fn addresses(
    context: &mut Context<'_>,
    group: &Group<'_>,
    hosts: &[usize],
) -> Result<Vec<(String, String)>, ImportError> {
    let mut resources = Vec::new();
    for one in &group.instances {
        let file = &context.hosts[one.host];
        let mut entries: Vec<Entry<'_>> = Vec::new();
        for statement in one.entries(ADDRESS_LISTS) {
            let mut entry = address(file, one, statement)?;
            if entries.iter().any(|known| known.key == entry.key) {
                let why = "the instance already has this address";
                context.ledger().dropped(statement.directive, Risk::Low, why);
            } else if context.addresses.contains(&entry.key) {
                let why = "another instance has the same address, and the cluster can manage it \
                           only once. It moves with the first of them";
                context.ledger().dropped_placement(statement.directive, why);
            } else {
                entry.params.extend(announcements(context.ledger(), file, one)?);
                entries.push(entry);
            }
        }
        if !entries.is_empty() {
            carry_lists(context.ledger(), one, ADDRESS_LISTS);
        }
        align(&mut resources, entries);
    }
    let mut added = Vec::new();
    for entries in resources {
        let (first, name) = (&entries[0], group.first().name);
        let own = |host: usize| entries.iter().find(|one| one.host == host);
        if hosts.iter().any(|host| own(*host).is_none()) {
            let what = format!(
                "{name}: only some files have the address {}. It is now set on whichever node has \
                 the service",
                first.key
            );
            context.ledger().headline(Risk::Service, what);
        }
        if let Some(other) = entries.iter().find(|one| one.key != first.key) {
            let what = format!(
                "{name}: the files have different addresses, {} and {}. Each node sets its own \
                 while it has the service. If that is a mistake, correct it and repeat the import",
                first.key, other.key
            );
            context.ledger().headline(Risk::Service, what);
        }
        let params = hosts.iter().map(|host| (*host, own(*host).unwrap_or(first).params.clone()));
        let agent = context.for_each_node("IPaddr2", params.collect()).monitor("10s");
        let id = context.draft.cluster.add(agent, &format!("ip-{}", first.key), "ip");
        for entry in &entries {
            entry.record(context.ledger(), &format!("{id} (IPaddr2), monitored every 10 s"));
            context.addresses.insert(entry.key.clone());
        }
        added.push((id, first.key.clone()));
    }
    Ok(added)
}

fn carry_lists(ledger: &mut Ledger, one: &Instance<'_>, names: &[&str]) {
    for list in &one.tree.block {
        if names.contains(&list.name()) && !list.block.is_empty() {
            list.carry(ledger, 0, "resources of the service");
        }
    }
}

/// The parameters for gratuitous ARP.
fn announcements(
    ledger: &mut Ledger,
    file: &Host,
    one: &Instance<'_>,
) -> Result<Settings, ImportError> {
    let setting = |name: &str| one.tree.get(name).or_else(|| file.global(&format!("vrrp_{name}")));
    let mut params = Vec::new();
    if let Some(line) = setting("garp_master_repeat") {
        params.push(pair("arp_count", line.number::<u32>()?));
        line.carry(ledger, 1, "arp_count");
    }
    let mut count = 1;
    if let Some(line) = setting("garp_master_refresh") {
        let what = "the addresses are announced at each monitor, every 10 s";
        ledger.different(line.directive, Risk::Low, what);
        if let Some(line) = setting("garp_master_refresh_repeat") {
            count = line.number::<u32>()?;
            line.carry(ledger, 1, "arp_count_refresh");
        }
    }
    // After a network cut, the node that keeps an address does not start it again. Its neighbours
    // may still have the other node's MAC address.
    params.push(pair("arp_count_refresh", count));
    ledger.note(
        List::Different,
        Risk::Low,
        "after a network cut, keepalived announced its IPv4 addresses at once. The cluster announces \
         them every 10 s (arp_count_refresh), and IPv6 addresses only when they start",
    );
    Ok(params)
}

fn address<'a>(
    file: &Host,
    one: &Instance<'_>,
    statement: &'a Statement,
) -> Result<Entry<'a>, ImportError> {
    let text = statement.name();
    let (ip, mask) = text.split_once('/').unwrap_or((text, ""));
    let Ok(ip) = ip.parse::<IpAddr>() else {
        return Err(statement.error_at(format!("`{text}` is not an IP address")));
    };
    // keepalived defaults to a host mask, whereas the agent defaults to the interface's mask.
    let mask = match (mask, ip) {
        ("", IpAddr::V4(_)) => 32,
        ("", IpAddr::V6(_)) => 128,
        (mask, _) => crate::heartbeat::netmask(mask).ok_or_else(|| {
            statement.error_at(format!("`{mask}` is not the length of a network mask"))
        })?,
    };
    let default = file.global("default_interface").map_or("", |line| line.arg(0));
    let mut nic = if one.interface.is_empty() { default } else { one.interface };
    // keepalived deprecates an IPv6 address with a host mask, so that packets do not come from it.
    let mut lifetime = if ip.is_ipv6() && mask == 128 { "0" } else { "" };
    let (mut more, mut lost) = (Primitive::default(), Vec::new());
    let mut words = statement.words[1..].iter().map(String::as_str);
    while let Some(word) = words.next() {
        let mut value = || words.next().unwrap_or("");
        match word {
            "dev" => nic = file.card(value()),
            "brd" | "broadcast" => match value() {
                // "Derive it", which is the agent's default.
                "+" => {}
                "-" => lost.extend([word, "-"]),
                address => more = more.param("broadcast", address),
            },
            "label" => more = more.param("iflabel", value().splitn(2, ':').last().unwrap_or("")),
            "noprefixroute" | "nodad" => more = more.param(word, "true"),
            // This turns the detection of duplicates on, which is the agent's default.
            "-nodad" => {}
            "preferred_lft" => lifetime = value(),
            "scope" => match value() {
                "global" => {}
                scope => lost.extend([word, scope]),
            },
            _ => lost.push(word),
        }
    }
    let mut params = Primitive::default()
        .param("ip", ip)
        .param("cidr_netmask", mask)
        .param("nic", nic)
        .param("preferred_lft", lifetime)
        .params;
    params.append(&mut more.params);
    Ok(Entry { host: one.host, statement, key: ip.to_string(), params, lost })
}

/// Adds a resource for each entry of `virtual_routes`, and returns the IDs.
pub(super) fn routes(context: &mut Context<'_>, group: &Group<'_>, hosts: &[usize]) -> Vec<String> {
    const LISTS: &[&str] = &["virtual_routes"];
    let mut resources = Vec::new();
    for one in &group.instances {
        let mut entries = Vec::new();
        for statement in one.entries(LISTS) {
            match route(&context.hosts[one.host], one.host, statement) {
                Some(entry) => entries.push(entry),
                None => context.ledger().by_hand(
                    statement.directive,
                    Risk::Service,
                    "no agent sets such a route: add an ocf:quorate:Script resource that runs `ip \
                     route add …` and `ip route del …`",
                ),
            }
        }
        if !entries.is_empty() {
            carry_lists(context.ledger(), one, LISTS);
        }
        align(&mut resources, entries);
    }
    let mut ids = Vec::new();
    for entries in resources {
        let own = |host: &usize| entries.iter().find(|one| one.host == *host);
        // The agent `Route` needs a route on every node, and a destination that no other has.
        let fits = hosts.iter().all(|host| own(host).is_some())
            && entries.iter().all(|one| !context.destinations.contains(&one.key));
        let params = |host: &usize| match own(host) {
            Some(entry) if fits => (*host, entry.params.clone()),
            Some(entry) => (*host, route_commands(&entry.params)),
            None => (*host, vec![pair("start", "true"), pair("stop", "true")]),
        };
        let agent = if fits { "Route" } else { "ocf:quorate:Script" };
        let agent = context.for_each_node(agent, hosts.iter().map(params).collect());
        let name = format!("route-{}", entries[0].key.replace('/', "-"));
        let id = context.draft.cluster.add(agent.monitor("10s"), &name, "route");
        for entry in &entries {
            entry.record(context.ledger(), &id);
            context.destinations.insert(entry.key.clone());
        }
        ids.push(id);
    }
    ids
}

/// Reads `[src SOURCE] [to] NETWORK via GATEWAY dev DEVICE table TABLE`. Returns `None` for a route
/// that leads nowhere, such as a black hole.
fn route<'a>(file: &Host, host: usize, statement: &'a Statement) -> Option<Entry<'a>> {
    let (mut key, mut source, mut lost) = ("", "", Vec::new());
    let mut more = Primitive::default();
    let mut words = statement.words.iter().map(String::as_str);
    while let Some(word) = words.next() {
        let mut value = || words.next().unwrap_or("");
        match word {
            "src" => source = value(),
            "to" => key = value(),
            "via" | "gw" if more.get("gateway").is_none() => more = more.param("gateway", value()),
            "dev" if more.get("device").is_none() => {
                more = more.param("device", file.card(value()))
            }
            "table" => more = more.param("table", value()),
            _ if key.is_empty() && (word == "default" || word.contains(['.', ':'])) => key = word,
            _ => lost.push(word),
        }
    }
    if key.is_empty() || more.get("gateway").or(more.get("device")).is_none() {
        return None;
    }
    let is_ipv6 = key.contains(':') || more.get("gateway").is_some_and(|ip| ip.contains(':'));
    let more = more.param("source", source).param("family", if is_ipv6 { "ip6" } else { "" });
    let params = [vec![pair("destination", key)], more.params].concat();
    Some(Entry { host, statement, key: key.to_owned(), params, lost })
}

/// The parameters of a `Script` that does the work of a `Route` with these parameters.
fn route_commands(params: &Settings) -> Settings {
    let (mut program, mut route) = ("ip", String::new());
    for (name, value) in params {
        let word = match name.as_str() {
            "destination" => "to",
            "gateway" => "via",
            "device" => "dev",
            "source" => "src",
            "family" => {
                program = "ip -6";
                continue;
            }
            other => other,
        };
        route.push_str(&format!(" {word} {}", shell_word(value)));
    }
    let remove = format!("{program} route del{route} 2>/dev/null");
    // keepalived also puts its route before others to the same destination.
    let start = format!("{remove}; {program} route prepend{route}");
    vec![pair("start", start), pair("stop", format!("{remove} || true"))]
}
