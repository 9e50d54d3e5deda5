//! Converts VRRP instances to groups of addresses, routes and scripts.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::checks::{self, Track};
use super::grammar::Statement;
use super::instance::{Group, Instance, addresses};
use super::{Host, mail, record_subtree};
use crate::draft::Draft;
use crate::input::ImportError;
use crate::ledger::{List, Risk};
use crate::model::{Failback, Primitive, Score, pair};
use crate::rules::{self, RANK};

/// Instances that move together and become one service: those of a `vrrp_sync_group`, or a single
/// instance.
struct Unit<'a> {
    name: String,
    groups: Vec<&'a Group<'a>>,
    /// The `vrrp_sync_group` statements, each with the index of its node's file.
    sync: Vec<(usize, &'a Statement)>,
}

/// Adds all services and returns each one's resource ID and addresses.
pub(super) fn import(
    draft: &mut Draft,
    hosts: &[Host],
    groups: &[Group<'_>],
) -> Result<Vec<(String, Vec<String>)>, ImportError> {
    let mut targets = Vec::new();
    for unit in units(draft, hosts, groups) {
        if let Some(target) = service(draft, hosts, &unit)? {
            targets.push(target);
        }
    }
    let all: Vec<&Instance<'_>> = groups.iter().flat_map(|group| &group.instances).collect();
    mail(draft, hosts, &all);
    Ok(targets)
}

fn units<'a>(draft: &mut Draft, hosts: &'a [Host], groups: &'a [Group<'a>]) -> Vec<Unit<'a>> {
    let mut units: Vec<Unit<'a>> = Vec::new();
    let mut taken: Vec<usize> = Vec::new();
    for (host, file) in hosts.iter().enumerate() {
        for sync in file.all("vrrp_sync_group") {
            let names = sync.block.iter().filter(|one| one.name() == "group").flat_map(|group| {
                group
                    .block
                    .iter()
                    .flat_map(|one| one.words.iter())
                    .chain(group.words.iter().skip(1))
            });
            let mut members = Vec::new();
            for name in names {
                let is_match = |group: &Group<'_>| {
                    group.instances.iter().any(|one| one.host == host && one.name == name)
                };
                members.extend(groups.iter().position(is_match));
            }
            if members.is_empty() {
                continue;
            }
            let known = units.iter_mut().find(|unit| {
                members
                    .iter()
                    .any(|at| unit.groups.iter().any(|group| std::ptr::eq(*group, &groups[*at])))
            });
            match known {
                Some(unit) => unit.sync.push((host, sync)),
                None => {
                    members.retain(|at| !taken.contains(at));
                    taken.extend(&members);
                    let groups = members.iter().map(|at| &groups[*at]).collect();
                    units.push(Unit {
                        name: sync.arg(0).to_owned(),
                        groups,
                        sync: vec![(host, sync)],
                    });
                }
            }
            record_subtree(&mut draft.ledger, sync, |ledger, one| {
                if matches!(one.name(), "group" | "vrrp_sync_group") || one.words.len() == 1 {
                    ledger.carried(
                        one.directive,
                        "one group of resources: its instances moved together",
                    );
                }
            });
        }
    }
    for (at, group) in groups.iter().enumerate() {
        if !taken.contains(&at) {
            units.push(Unit {
                name: group.first().name.to_owned(),
                groups: vec![group],
                sync: Vec::new(),
            });
        }
    }
    units
}

/// Adds the resources and constraints of a unit. Returns its resource ID and addresses, or `None`
/// if it has no resources.
fn service(
    draft: &mut Draft,
    hosts: &[Host],
    unit: &Unit<'_>,
) -> Result<Option<(String, Vec<String>)>, ImportError> {
    let group = draft.cluster.names.claim(&unit.name, "instance");
    let mut members = Vec::new();
    let mut routes = Vec::new();
    let mut ips = Vec::new();
    for of_unit in &unit.groups {
        address_resources(draft, hosts, of_unit, &mut members, &mut ips)?;
        route_resources(draft, of_unit, &mut routes)?;
    }
    members.append(&mut routes);
    members.extend(script(draft, hosts, unit, &group));
    let tracks = tracks(draft, hosts, unit)?;
    let best = unit.groups.iter().max_by_key(|group| group.best().priority);
    let Some(best) = best else { return Ok(None) };
    let has_weights = tracks.iter().any(|track| track.weight != 0);
    let failback = failback(draft, best, has_weights);
    let Some(target) = draft.cluster.add_service(group.clone(), members, failback, Vec::new())
    else {
        for one in unit.groups.iter().flat_map(|group| &group.instances) {
            record_subtree(&mut draft.ledger, one.tree, |ledger, statement| {
                ledger.no_effect(
                    statement.directive,
                    "the instance has neither addresses nor scripts",
                );
            });
        }
        return Ok(None);
    };
    place(draft, hosts, best, &group, &target, has_weights);
    for track in &tracks {
        let (score, test) = track.rule();
        draft.cluster.add_location_rule(&format!("{group}-{}", track.name), &target, score, test);
        check_weight(draft, best, track);
    }
    for one in unit.groups.iter().flat_map(|group| &group.instances) {
        one.tree.block.iter().for_each(|statement| record_outcome(draft, one, statement, &target));
        draft.ledger.carried(one.tree.directive, target.clone());
    }
    for (_, sync) in &unit.sync {
        record_subtree(&mut draft.ledger, sync, |ledger, one| {
            ledger.not_needed(one.directive, "a group of resources moves as a whole");
        });
    }
    Ok(Some((target, ips)))
}

/// Adds a resource for each address, in the order of the file. Appends the resource IDs to
/// `members` and the addresses to `ips`.
fn address_resources(
    draft: &mut Draft,
    hosts: &[Host],
    group: &Group<'_>,
    members: &mut Vec<String>,
    ips: &mut Vec<String>,
) -> Result<(), ImportError> {
    let first = group.first();
    let interfaces_differ = group.instances.iter().any(|one| one.interface != first.interface);
    for other in &group.instances {
        if addresses(other.tree) != addresses(first.tree) {
            draft.ledger.note(
                List::Different,
                Risk::Service,
                format!(
                    "{}: the files of {} and {} have different addresses; all nodes now use those \
                     of {}",
                    first.name,
                    hosts[first.host].name,
                    hosts[other.host].name,
                    hosts[first.host].name
                ),
            );
        }
    }
    let repeat = |name: &str| {
        let own =
            first.tree.get(name).or_else(|| hosts[first.host].global(&format!("vrrp_{name}")));
        own.map_or("", |one| one.arg(0)).to_owned()
    };
    let (count, refresh) = (repeat("garp_master_repeat"), repeat("garp_master_refresh"));
    for name in ["virtual_ipaddress", "virtual_ipaddress_excluded"] {
        for block in first.tree.block.iter().filter(|one| one.name() == name) {
            for entry in &block.block {
                let (mut agent, ip) = address(entry)?;
                if agent.get("nic").is_none() && !interfaces_differ && !first.interface.is_empty() {
                    agent.params.insert(2, pair("nic", first.interface));
                }
                let agent = agent.param("arp_count", &count).param("arp_count_refresh", &refresh);
                members.push(draft.cluster.add(agent.monitor("10s"), &format!("ip-{ip}"), "ip"));
                ips.push(ip);
            }
        }
    }
    Ok(())
}

fn address(entry: &Statement) -> Result<(Primitive, String), ImportError> {
    let text = entry.name();
    let (ip, mask) = text.split_once('/').unwrap_or((text, ""));
    let Ok(parsed) = ip.parse::<IpAddr>() else {
        return Err(entry.error_at(format!("`{text}` is not an IP address")));
    };
    // keepalived defaults to a host mask, whereas the agent defaults to the interface's mask.
    let mask = match (mask, parsed) {
        ("", IpAddr::V4(_)) => 32,
        ("", IpAddr::V6(_)) => 128,
        (mask, _) => crate::heartbeat::netmask(mask).ok_or_else(|| {
            entry.error_at(format!("`{mask}` is not the length of a network mask"))
        })?,
    };
    let (mut nic, mut broadcast, mut label) = (String::new(), String::new(), String::new());
    let mut more = Vec::new();
    let mut words = entry.words.iter().skip(1);
    while let Some(word) = words.next() {
        let mut value = || words.next().cloned().unwrap_or_default();
        match word.as_str() {
            "dev" => nic = value(),
            "brd" | "broadcast" => broadcast = value(),
            "label" => {
                let text = value();
                label = text.split_once(':').map_or(text.as_str(), |(_, label)| label).to_owned();
            }
            "noprefixroute" => more.push(pair("noprefixroute", "true")),
            "-nodad" | "nodad" => more.push(pair("nodad", "true")),
            "preferred_lft" => more.push(pair("preferred_lft", value())),
            "scope" | "peer" => {
                value();
            }
            _ => {}
        }
    }
    // `brd +` means "derive it", which is the agent's default.
    let broadcast = if matches!(broadcast.as_str(), "+" | "-") { String::new() } else { broadcast };
    let mut agent = Primitive::new("IPaddr2")
        .param("ip", ip)
        .param("cidr_netmask", mask)
        .param("nic", nic)
        .param("broadcast", broadcast)
        .param("iflabel", label);
    agent.params.append(&mut more);
    Ok((agent, ip.to_owned()))
}

/// Adds a resource for each entry of `virtual_routes`: `[src SOURCE] [to] NETWORK via GATEWAY dev
/// DEVICE table TABLE`.
fn route_resources(
    draft: &mut Draft,
    group: &Group<'_>,
    members: &mut Vec<String>,
) -> Result<(), ImportError> {
    let tree = group.first().tree;
    for entry in tree
        .block
        .iter()
        .filter(|one| one.name() == "virtual_routes")
        .flat_map(|block| &block.block)
    {
        let mut agent = Primitive::new("Route");
        let (mut destination, mut rest, mut source) = (String::new(), Vec::new(), String::new());
        let mut unsupported = Vec::new();
        let mut words = entry.words.iter();
        while let Some(word) = words.next() {
            let mut value = || words.next().cloned().unwrap_or_default();
            match word.as_str() {
                "src" => source = value(),
                "to" => destination = value(),
                "via" | "gw" => rest.push(("gateway", value())),
                "dev" => rest.push(("device", value())),
                "table" => rest.push(("table", value())),
                word if destination.is_empty()
                    && (word == "default" || word.contains(['.', ':'])) =>
                {
                    word.clone_into(&mut destination);
                }
                word => unsupported.push(word.to_owned()),
            }
        }
        if destination.is_empty() {
            draft.ledger.by_hand(
                entry.directive,
                Risk::Service,
                "no agent sets such a route: add an ocf:quorate:Script resource that runs `ip \
                 route add …` and `ip route del …`",
            );
            continue;
        }
        agent = agent.param("destination", &destination);
        for (name, value) in rest {
            agent = agent.param(name, value);
        }
        agent = agent.param("source", &source).monitor("10s");
        if destination.contains(':') {
            agent = agent.param("family", "ip6");
        }
        let id =
            draft.cluster.add(agent, &format!("route-{}", destination.replace('/', "-")), "route");
        if unsupported.is_empty() {
            draft.ledger.carried(entry.directive, id.clone());
        } else {
            let what =
                format!("{id}, without `{}`, which the agent cannot set", unsupported.join(" "));
            draft.ledger.different(entry.directive, Risk::Service, what);
        }
        members.push(id);
    }
    Ok(())
}

/// Converts all notify scripts to one resource.
fn script(draft: &mut Draft, hosts: &[Host], unit: &Unit<'_>, group: &str) -> Option<String> {
    let (mut start, mut stop): (Vec<String>, Vec<String>) = (Vec::new(), Vec::new());
    let mut user = String::new();
    let mut named_users = BTreeSet::new();
    let mut at_stop = Vec::new();
    let of_sync = unit.sync.first().map(|(host, tree)| (*host, "GROUP", unit.name.as_str(), *tree));
    let of_instances = unit.groups.iter().map(|group| {
        let first = group.first();
        (first.host, "INSTANCE", first.name, first.tree)
    });
    let priority = unit.groups.iter().map(|group| group.best().priority).max().unwrap_or(100);
    for (host, kind, name, tree) in of_sync.into_iter().chain(of_instances) {
        let command = |of: &str| {
            // A user and group may follow the command.
            let one = tree.get(of)?;
            Some((one.words.get(1)?.clone(), one.words.get(2).cloned()))
        };
        let mut add =
            |list: &mut Vec<String>, found: Option<(String, Option<String>)>, more: &str| {
                let Some((command, own_user)) = found else { return };
                let command = format!("{command}{more}");
                if !list.contains(&command) {
                    list.push(command);
                }
                if let Some(own) = own_user {
                    named_users.insert(own.clone());
                    user = own;
                }
            };
        add(&mut start, command("notify_master"), "");
        add(&mut stop, command("notify_backup"), "");
        add(&mut at_stop, command("notify_stop"), "");
        add(&mut start, command("notify"), &format!(" {kind} {name} MASTER {priority}"));
        add(&mut stop, command("notify"), &format!(" {kind} {name} BACKUP {priority}"));
        if user.is_empty() {
            user = hosts[host].global("script_user").map_or("", |one| one.arg(0)).to_owned();
        }
    }
    let has_backup = !stop.is_empty();
    if !has_backup {
        stop = at_stop;
    }
    if start.is_empty() && stop.is_empty() {
        return None;
    }
    let joined =
        |list: &[String]| if list.is_empty() { "true".to_owned() } else { list.join(" && ") };
    let agent = Primitive::new("ocf:quorate:Script")
        .param("start", joined(&start))
        .param("stop", joined(&stop))
        .param("user", user.as_str())
        .monitor("30s");
    let id = draft.cluster.add(agent, &format!("{group}-notify"), "script");
    if named_users.len() > 1 {
        let users = Vec::from_iter(named_users).join(", ");
        let text =
            format!("{id}: its scripts ran as different users ({users}). All run as {user} now");
        draft.ledger.note(List::Different, Risk::Service, text);
    }
    draft.ledger.note(
        List::Different,
        Risk::Service,
        format!(
            "{id}: if a notify script fails, the service now counts as failed, and a failed stop \
             can get the node fenced. If the script's result does not matter, end the command with \
             `|| true`: `crm resource param {id} set stop '… || true'`"
        ),
    );
    Some(id)
}

/// The instances' checks, without duplicates.
fn tracks(draft: &mut Draft, hosts: &[Host], unit: &Unit<'_>) -> Result<Vec<Track>, ImportError> {
    let mut tracks: Vec<Track> = Vec::new();
    let best = unit.groups.iter().map(|group| group.best().priority).max().unwrap_or(0);
    let mut add = |found: Vec<Track>, has_weights: bool| {
        for track in found {
            let is_known = tracks.iter().any(|known| known.attribute == track.attribute);
            // A service has only one priority per node, that of its highest instance. So only the
            // weights of that instance and of the sync group apply.
            if !is_known && (track.weight == 0 || has_weights) {
                tracks.push(track);
            }
        }
    };
    for group in &unit.groups {
        for one in &group.instances {
            let found = checks::read(draft, hosts, one.tree, one.host)?;
            add(found, group.best().priority == best);
        }
    }
    for (host, sync) in &unit.sync {
        add(checks::read(draft, hosts, sync, *host)?, true);
    }
    // keepalived implicitly tracks an instance's own interface.
    for one in unit.groups.iter().flat_map(|group| &group.instances) {
        let is_own = one.tree.get("dont_track_primary").is_none();
        if is_own && !one.interface.is_empty() && one.interface != "lo" {
            let attribute = rules::watch_link(&mut draft.cluster, one.interface);
            let name = one.interface.to_owned();
            add(vec![Track { attribute, weight: 0, is_reversed: false, name }], true);
        }
    }
    Ok(tracks)
}

/// Derives failback from `nopreempt`, which applies only on the node with the highest priority, and
/// only with `state BACKUP`.
fn failback(draft: &mut Draft, group: &Group<'_>, has_weights: bool) -> Failback {
    let best = group.best();
    let mut failback = Failback::Returns;
    for one in &group.instances {
        let Some(statement) = one.tree.get("nopreempt") else { continue };
        let ledger = &mut draft.ledger;
        if one.is_master {
            let why = "with `state MASTER` it has no effect: the addresses go back to the node \
                       with the highest priority. To keep them where they are: `crm configure \
                       rsc_defaults resource-stickiness=1000`";
            ledger.no_effect(statement.directive, why);
        } else if one.priority < best.priority {
            let why = "nopreempt only matters on the node with the highest priority";
            ledger.no_effect(statement.directive, why);
        } else {
            failback = if has_weights { Failback::AlwaysStays } else { Failback::Stays };
            ledger.carried(
                statement.directive,
                "resource-stickiness: the addresses stay until their node fails",
            );
        }
    }
    failback
}

/// Converts priorities to location constraints. If checks have weights, the scores are proportional
/// to the priorities, so that weights can be added. Otherwise only the order of the priorities
/// matters.
fn place(
    draft: &mut Draft,
    hosts: &[Host],
    group: &Group<'_>,
    name: &str,
    target: &str,
    has_weights: bool,
) {
    let mut ranks: Vec<i64> = group.instances.iter().map(|one| one.priority).collect();
    ranks.sort_unstable();
    ranks.dedup();
    for one in &group.instances {
        let rank = ranks.iter().position(|rank| *rank == one.priority).unwrap_or(0);
        let score = match (has_weights, one.priority) {
            // Priority 255 marks the address owner, to which weights do not apply.
            (true, 255) => Score::Always,
            (true, priority) => Score::Points(RANK * priority),
            (false, _) => Score::Points(RANK * i64::try_from(rank).unwrap_or(0)),
        };
        draft.cluster.add_location(
            &format!("{name}-priority"),
            target,
            score,
            &hosts[one.host].name,
        );
    }
}

/// Reports a weight that is too small to change the order of two nodes.
fn check_weight(draft: &mut Draft, group: &Group<'_>, track: &Track) {
    let mut priorities: Vec<i64> = group.instances.iter().map(|one| one.priority).collect();
    priorities.sort_unstable();
    let [.., second, first] = priorities.as_slice() else { return };
    if track.weight != 0 && first - second > track.weight.abs() {
        draft.ledger.note(
            List::NoEffect,
            Risk::Service,
            format!(
                "{}: its weight {} never moves anything: the priorities {first} and {second} \
                 differ by more than that. To move the addresses, the weight's absolute value must \
                 be more than {}",
                track.name,
                track.weight,
                first - second
            ),
        );
    }
}

fn record_outcome(draft: &mut Draft, one: &Instance<'_>, statement: &Statement, target: &str) {
    let ledger = &mut draft.ledger;
    let name = statement.name();
    let carried = match name {
        "interface" => {
            "the network card of its addresses, monitored by a clone of ethmonitor".to_owned()
        }
        "priority" => "the score of a location constraint".to_owned(),
        "virtual_ipaddress" | "virtual_ipaddress_excluded" => {
            for entry in &statement.block {
                let unsupported_words: Vec<&str> = entry
                    .words
                    .iter()
                    .map(String::as_str)
                    .filter(|word| {
                        matches!(
                            *word,
                            "scope" | "peer" | "home" | "mngtmpaddr" | "autojoin" | "no_track"
                        )
                    })
                    .collect();
                let ip = entry.name().split('/').next().unwrap_or("");
                if unsupported_words.is_empty() {
                    ledger.carried(
                        entry.directive,
                        format!("ip-{ip} (IPaddr2), monitored every 10 s"),
                    );
                } else {
                    let what = format!(
                        "ip-{ip} (IPaddr2), without `{}`, which the agent cannot set",
                        unsupported_words.join(" ")
                    );
                    ledger.different(entry.directive, Risk::Low, what);
                }
            }
            format!("resources of {target}")
        }
        "virtual_routes" => format!("resources of {target}"),
        "virtual_rules" => {
            record_subtree(ledger, statement, |ledger, one| {
                let why = "no agent sets routing rules: add an ocf:quorate:Script resource that \
                           runs `ip rule add …` and `ip rule del …`";
                ledger.by_hand(one.directive, Risk::Service, why);
            });
            return;
        }
        "notify_master" | "notify_backup" | "notify" => {
            "ocf:quorate:Script, the last resource of the service".to_owned()
        }
        "notify_stop" if one.tree.get("notify_backup").is_none() => "ocf:quorate:Script".to_owned(),
        "notify_stop" => {
            ledger.dropped(
                statement.directive,
                Risk::Low,
                "the notify_backup script runs instead: it is called at every stop, also when the \
                 cluster is stopped on a node",
            );
            return;
        }
        "notify_fault" => {
            let why = "after a fault, the cluster stops the service on that node and runs the \
                       notify_backup script instead";
            ledger.dropped(statement.directive, Risk::Low, why);
            return;
        }
        "smtp_alert" => "an alert of the cluster, if notification_email has a recipient".to_owned(),
        "garp_master_repeat" | "garp_master_refresh" if !statement.arg(0).is_empty() => {
            "arp_count, arp_count_refresh".to_owned()
        }
        "dont_track_primary" => "the instance's own network card is not monitored".to_owned(),
        "preempt" => "the addresses go back to the node with the highest priority".to_owned(),
        "state" => {
            let word = statement.arg(0);
            if matches!(word, "MASTER" | "BACKUP") {
                ledger.not_needed(
                    statement.directive,
                    "it only set the initial state; the priorities decide",
                );
            } else {
                let why =
                    format!("`{word}` is neither MASTER nor BACKUP, and was treated as BACKUP");
                ledger.no_effect(statement.directive, why);
            }
            return;
        }
        "preempt_delay" => {
            let why = "the addresses return as soon as the node is back. If that is too early: \
                       `crm configure rsc_defaults \
                       resource-stickiness=1000`, and move them manually with `crm resource move`";
            ledger.dropped(statement.directive, Risk::Service, why);
            return;
        }
        "use_vmac" | "use_ipvlan" | "vmac_xmit_base" | "vmac_addr" => {
            let id = one
                .tree
                .get("virtual_router_id")
                .and_then(|id| id.number::<u8>().ok())
                .unwrap_or(0);
            let what = format!(
                "the addresses have the node's own MAC address now, and gratuitous ARP notifies \
                 the network of a move. If devices ignore gratuitous ARP, add an \
                 ocf:heartbeat:iface-macvlan resource with mac=00:00:5e:00:01:{id:02x} before the \
                 addresses"
            );
            record_subtree(ledger, statement, |ledger, one| {
                ledger.different(one.directive, Risk::Service, what.clone())
            });
            return;
        }
        "no_accept" => {
            ledger.dropped(
                statement.directive,
                Risk::Low,
                "the node now accepts packets for the virtual addresses; to prevent that, add a \
                 firewall rule",
            );
            return;
        }
        "lvs_sync_daemon_interface" | "lvs_sync_daemon" => {
            let why = "the kernel's sync daemon keeps connections during a failover: start it at \
                       boot on all nodes, `ipvsadm --start-daemon master` and `… backup`";
            ledger.by_hand(statement.directive, Risk::Service, why);
            return;
        }
        "authentication" => {
            record_subtree(ledger, statement, |ledger, one| {
                ledger.not_needed(one.directive, "the ring has a key of its own")
            });
            return;
        }
        "virtual_router_id"
        | "version"
        | "check_unicast_src"
        | "unicast_ttl"
        | "mcast_dst_ip"
        | "old_unicast_checksum"
        | "unicast_fault_no_peer" => {
            ledger.not_needed(statement.directive, "packets go from node to node over the ring");
            return;
        }
        "accept"
        | "promote_secondaries"
        | "strict_mode"
        | "native_ipv6"
        | "skip_check_adv_addr"
        | "debug"
        | "track_src_ip"
        | "higher_prio_send_advert"
        | "thread_timer_expired"
        | "kernel_rx_buf_size"
        | "linkbeat_use_polling"
        | "garp_master_repeat"
        | "garp_master_refresh"
        | "notify_master_rx_lower_pri"
        | "notify_priority_changes"
        | "notify_deleted"
        | "vmac_garp_intvl"
        | "garp_master_delay"
        | "garp_master_refresh_repeat"
        | "garp_lower_prio_delay"
        | "garp_lower_prio_repeat"
        | "garp_interval"
        | "gna_interval"
        | "garp_extra_if"
        | "lower_prio_no_advert"
        | "rotate_mac"
        | "mcast_src_ip"
        | "preempt_mode" => {
            record_subtree(ledger, statement, |ledger, one| {
                ledger
                    .not_needed(one.directive, "the agents and the ring handle this automatically")
            });
            return;
        }
        _ => {
            record_subtree(ledger, statement, |ledger, one| {
                let why = format!(
                    "`{name}` is not a known keepalived keyword: keepalived logs and ignores it"
                );
                ledger.no_effect(one.directive, why);
            });
            return;
        }
    };
    record_subtree(ledger, statement, |ledger, one| ledger.carried(one.directive, carried.clone()));
}
