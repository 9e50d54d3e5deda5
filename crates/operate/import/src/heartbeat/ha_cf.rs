//! Converts `ha.cf`: nodes, networks and timeouts.

use super::{HaCfSettings, Line, boolean, lines, stonith, time};
use crate::draft::Draft;
use crate::input::{ImportError, Input, too_many_nodes};
use crate::ledger::{Directive, File, List, Risk};
use crate::model::{Primitive, pair};
use crate::rules;

/// Heartbeat's default `deadtime`, in milliseconds.
const DEADTIME: u64 = 30_000;
/// Default of `dc-deadtime`, in milliseconds.
const DC_DEADTIME: u64 = 20_000;

/// A network interface that carried heartbeats.
struct Medium {
    directives: Vec<Directive>,
    interface: String,
    /// Peer addresses on this interface, each with the node whose file lists it.
    peers: Vec<(Option<String>, String)>,
}

/// Imports the `ha.cf` files of one or more nodes. The first file takes precedence; the others only
/// add networks, peer addresses and fence devices.
pub(super) fn import(
    draft: &mut Draft,
    inputs: &[&Input],
    has_cib: bool,
) -> Result<HaCfSettings, ImportError> {
    let mut config = HaCfSettings { fails_back: true, ..HaCfSettings::default() };
    let mut media: Vec<Medium> = Vec::new();
    let Some((first, others)) = inputs.split_first() else {
        draft.cluster.lacks_nodes = true;
        draft.ledger.to_do(
            Risk::Service,
            "ha.cf, which lists the nodes, is missing, so no corosync.conf was written. Repeat the \
             import with ha.cf",
        );
        return Ok(config);
    };
    let first_lines = lines(first, draft)?;
    names(draft, &first.file(), &first_lines)?;
    if draft.cluster.nodes.is_empty() {
        draft.cluster.lacks_nodes = true;
        draft.ledger.to_do(
            Risk::Service,
            format!(
                "{}: no `node` line names the nodes, so no corosync.conf was written. With \
                 `autojoin` their names are in /var/lib/heartbeat/hostcache: write them into \
                 ha.cf, then repeat the import",
                first.path
            ),
        );
    }
    for line in &first_lines {
        add_medium(&mut media, first, line);
    }
    let is_managed = |line: &Line| {
        let word = line.arg(0).to_ascii_lowercase();
        matches!(line.name.as_str(), "crm" | "pacemaker")
            && matches!(word.as_str(), "yes" | "on" | "true" | "y" | "1" | "respawn" | "manual")
    };
    config.uses_cib = first_lines.iter().any(is_managed);
    // Of the lines that make the same setting, the last one counts.
    let mut settings: Vec<&str> = Vec::new();
    for line in first_lines.iter().rev() {
        let Some(setting) = setting(&line.name) else { continue };
        if settings.contains(&setting) {
            draft.ledger.no_effect(line.directive, "a later line overrides it");
        } else {
            settings.push(setting);
        }
    }
    times(draft, &first.file(), &first_lines)?;
    for line in &first_lines {
        if setting(&line.name).is_some() && draft.ledger.has_outcome(line.directive) {
            continue;
        }
        directive(draft, &mut config, &first.file(), line, has_cib)?;
    }
    let mut devices = Vec::new();
    for other in others {
        compare(draft, &mut media, (first, &first_lines), other, config.uses_cib, &mut devices)?;
    }
    addresses(draft, &media);
    logging(draft, &first_lines);
    if draft.cluster.nodes.len() > 2 && !config.uses_cib {
        draft.ledger.note(
            List::Different,
            Risk::Service,
            "ha.cf names more than two nodes: all of them can take over the services now. To \
             exclude a node, use `crm configure location` with -inf",
        );
    }
    Ok(config)
}

/// The setting that a directive makes, if it can have only one value.
fn setting(name: &str) -> Option<&str> {
    match name {
        "auto_failback" | "failback" | "nice_failback" => Some("auto_failback"),
        "deadtime"
        | "warntime"
        | "initdead"
        | "deadping"
        | "logfile"
        | "logfacility"
        | "debug"
        | "watchdog"
        | "compression"
        | "compression_threshold" => Some(name),
        _ => None,
    }
}

/// Adds the nodes. A `node` line may list several names, sometimes separated by commas.
fn names(draft: &mut Draft, file: &File<'_>, first_lines: &[Line]) -> Result<(), ImportError> {
    let Draft { cluster, ledger, hosts } = draft;
    for line in first_lines.iter().filter(|line| line.name == "node") {
        let words = line.args.iter().flat_map(|word| word.split(','));
        let mut added = Vec::new();
        for name in words.filter(|name| !name.is_empty()) {
            if !cluster.has_node(name) {
                let address = hosts.address_or_name(name);
                cluster.add_node(name, &address);
                added.push(name);
                too_many_nodes(cluster.nodes.len())
                    .map_err(|why| ImportError::at(file, line.number, why))?;
            }
        }
        if added.is_empty() {
            ledger
                .no_effect(line.directive, "the node is already listed, or the line names no node");
        } else {
            let text =
                format!("node {}; `uname -n` must print the same name there", added.join(", "));
            ledger.carried(line.directive, text);
        }
    }
    Ok(())
}

/// Adds the interfaces and the peer address of a `bcast`, `mcast` or `ucast` line to `media`.
fn add_medium(media: &mut Vec<Medium>, input: &Input, line: &Line) {
    let (interfaces, peer) = match line.name.as_str() {
        "bcast" => (line.args.as_slice(), None),
        "mcast" | "mcast6" => (line.args.get(..1).unwrap_or_default(), None),
        "ucast" | "ucast6" => (line.args.get(..1).unwrap_or_default(), line.args.get(1)),
        _ => return,
    };
    let words = interfaces.iter().flat_map(|word| word.split(','));
    for interface in words.filter(|word| !word.is_empty()) {
        let at =
            media.iter().position(|medium| medium.interface == interface).unwrap_or_else(|| {
                let interface = interface.to_owned();
                media.push(Medium { directives: Vec::new(), interface, peers: Vec::new() });
                media.len() - 1
            });
        let medium = &mut media[at];
        if !medium.directives.contains(&line.directive) {
            medium.directives.push(line.directive);
        }
        medium.peers.extend(peer.map(|peer| (input.node.clone(), peer.clone())));
    }
}

/// Compares another node's file, which should differ only in the peer addresses and the fence
/// devices. `devices` collects the devices that the first file lacks.
fn compare(
    draft: &mut Draft,
    media: &mut Vec<Medium>,
    (first, first_lines): (&Input, &[Line]),
    other: &Input,
    uses_cib: bool,
    devices: &mut Vec<Line>,
) -> Result<(), ImportError> {
    const PLACING: &[&str] = &[
        "auto_failback",
        "crm",
        "failback",
        "nice_failback",
        "node",
        "pacemaker",
        "ping",
        "ping6",
        "ping_group",
        "respawn",
    ];
    for line in lines(other, draft)? {
        let mut known = first_lines.iter().chain(devices.iter());
        let same = known.rfind(|known| known.name == line.name && known.args == line.args);
        let is_known_node =
            line.name == "node" && line.args.iter().all(|name| draft.cluster.has_node(name));
        let why = format!("{} does not have this line, and takes precedence", first.path);
        if matches!(line.name.as_str(), "bcast" | "mcast" | "mcast6" | "ucast" | "ucast6") {
            add_medium(media, other, &line);
        } else if let Some(same) = same {
            draft.ledger.same_as(line.directive, same.directive);
        } else if line.name == "stonith_host" && !uses_cib {
            stonith::host(draft, &line);
            devices.push(line);
        } else if is_known_node {
            draft.ledger.not_needed(line.directive, &format!("{} has the same nodes", first.path));
        } else if PLACING.contains(&line.name.as_str()) {
            draft.ledger.dropped_placement(line.directive, why);
        } else {
            draft.ledger.dropped(line.directive, Risk::Low, why);
        }
    }
    Ok(())
}

/// Makes each medium a link, and sets the nodes' addresses on it if the files contain them.
fn addresses(draft: &mut Draft, media: &[Medium]) {
    let Draft { cluster, ledger, .. } = draft;
    let names: Vec<String> = cluster.nodes.iter().map(|node| node.name.clone()).collect();
    let mut link = 0;
    for medium in media {
        let has_peers =
            |from: &Option<String>| medium.peers.iter().filter(|(node, _)| node == from).count();
        // With two nodes, the only address in a node's file is the other one's.
        let address_of = |name: &String| {
            let other = names.iter().find(|other| *other != name).filter(|_| names.len() == 2)?;
            let from = Some(other.clone());
            let mut of_other = medium.peers.iter().filter(|(node, _)| *node == from);
            of_other.next().filter(|_| has_peers(&from) == 1).map(|(_, peer)| peer.clone())
        };
        let found: Vec<Option<String>> = names.iter().map(address_of).collect();
        let has_all_addresses = !found.is_empty() && found.iter().all(Option::is_some);
        let interface = &medium.interface;
        if link == 0 || has_all_addresses {
            for (node, address) in cluster.nodes.iter_mut().zip(&found) {
                match (address, link) {
                    (Some(address), 0) => node.addresses[0].clone_from(address),
                    (Some(address), _) => node.addresses.push(address.clone()),
                    (None, _) => {}
                }
            }
        }
        for directive in &medium.directives {
            if has_all_addresses {
                ledger.carried(
                    *directive,
                    format!("ring{link}_addr: the nodes' addresses on {interface}"),
                );
                continue;
            }
            let peers: Vec<&str> = medium.peers.iter().map(|(_, peer)| peer.as_str()).collect();
            let known = match peers.as_slice() {
                [] => String::new(),
                peers => format!(
                    " (ha.cf lists {} without node names)",
                    match peers {
                        [one] => format!("the address {one}"),
                        more => format!("the addresses {}", more.join(", ")),
                    }
                ),
            };
            let text = if link == 0 {
                format!(
                    "{interface} was the network for heartbeats: in corosync.conf, replace each \
                     node's name in ring0_addr with its address on {interface}{known}"
                )
            } else {
                format!(
                    "{interface} was a second network for heartbeats: add each node's address on \
                     {interface} to corosync.conf, as ring{link}_addr{known}"
                )
            };
            ledger.by_hand(*directive, Risk::Low, text);
        }
        if link == 0 || has_all_addresses || !medium.directives.is_empty() {
            link += 1;
        }
    }
}

/// Converts `deadtime` and `warntime` together, since the warning is a percentage of the token
/// timeout.
fn times(draft: &mut Draft, file: &File<'_>, first_lines: &[Line]) -> Result<(), ImportError> {
    let Draft { cluster, ledger, .. } = draft;
    let last = |name: &str| first_lines.iter().rev().find(|line| line.name == name);
    let dead = last("deadtime");
    let silence = dead.map(|line| time(file, line)).transpose()?.unwrap_or(DEADTIME);
    let (token, was_raised) = rules::token(silence, cluster.nodes.len());
    cluster.totem.push(pair("token", token));
    let consensus = token * 6 / 5;
    match dead {
        Some(line) if was_raised => ledger.different(
            line.directive,
            Risk::Low,
            format!(
                "token: {token}: a silent node counts as dead after {} ms, not {silence} ms. \
                 Shorter timeouts cause false failures under load",
                token + consensus
            ),
        ),
        Some(line) => ledger.carried(
            line.directive,
            format!(
                "token: {token}; together with consensus (1.2 × token), a failed node is detected \
                 after the same time as before"
            ),
        ),
        None => ledger.note(
            List::Carried,
            Risk::Low,
            format!("no deadtime: Heartbeat's default was 30 s, so token: {token}"),
        ),
    }
    if let Some(line) = last("warntime") {
        let percent = (time(file, line)? * 100 / silence.max(1)).clamp(1, 99);
        cluster.totem.push(pair("token_warning", percent));
        ledger.carried(
            line.directive,
            format!("token_warning: {percent} (percent of the token timeout)"),
        );
    }
    Ok(())
}

/// Converts one directive, unless it concerns nodes, media, `deadtime`, `warntime` or the log
/// destination. Other functions convert those.
fn directive(
    draft: &mut Draft,
    config: &mut HaCfSettings,
    file: &File<'_>,
    line: &Line,
    has_cib: bool,
) -> Result<(), ImportError> {
    let id = line.directive;
    let Draft { cluster, ledger, .. } = draft;
    match line.name.as_str() {
        "serial" | "baud" => ledger.dropped(
            id,
            Risk::Service,
            "a ring needs a network, not a serial line. If the only network between the nodes \
             fails, the cluster splits: connect a second network, and add its addresses as \
             ring1_addr",
        ),
        "udpport" => ledger.by_hand(
            id,
            Risk::Low,
            "the ring uses port 5405/udp instead, so that it does not conflict with Heartbeat: \
             open 5405/udp in the firewall between the nodes",
        ),
        "keepalive" => {
            ledger.not_needed(id, "the token circulates continuously and replaces heartbeats")
        }
        "initdead" if has_cib && time(file, line)? != DC_DEADTIME => {
            let wait = rules::interval(time(file, line)?);
            let what = format!(
                "the imported CIB's options take precedence. To keep this value, run `crm \
                 configure property dc-deadtime={wait}`"
            );
            ledger.by_hand(id, Risk::Low, what);
        }
        "initdead" => {
            let wait = time(file, line)?;
            if wait != DC_DEADTIME {
                cluster.resources.properties.push(pair("dc-deadtime", rules::interval(wait)));
            }
            let wait = rules::interval(wait);
            ledger.carried(
                id,
                format!("dc-deadtime={wait}: how long a node that starts waits for others"),
            );
        }
        "auto_failback" | "failback" | "nice_failback" if config.uses_cib => {
            ledger.no_effect(id, "with `crm` on, the CIB's resource-stickiness decided");
        }
        "stonith_host" | "stonith" if config.uses_cib => {
            ledger.no_effect(id, "with `crm` on, only the fence devices of the CIB were used");
        }
        "auto_failback" | "failback" => {
            config.fails_back = match line.arg(0).to_ascii_lowercase().as_str() {
                "legacy" => true,
                _ => boolean(file, line)?,
            };
            ledger.carried(id, stickiness(config.fails_back));
        }
        "nice_failback" => {
            // This directive is the inverse of `auto_failback`.
            config.fails_back = !boolean(file, line)?;
            ledger.carried(id, stickiness(config.fails_back));
        }
        "ping" | "ping6" => config.pings.push((id, line.args.clone())),
        "ping_group" => {
            let members = line.args.get(1..).unwrap_or_default().to_vec();
            config.ping_groups.push((id, line.arg(0).to_owned(), members));
        }
        "deadping" => config.deadping = Some((id, time(file, line)?)),
        "hbaping" => ledger.no_effect(id, "hbaping worked only in a patched Heartbeat"),
        "respawn" => respawn(draft, config, line),
        "stonith_host" => stonith::host(draft, line),
        "stonith" => stonith::from_file(draft, line),
        "watchdog" => {
            let device = if line.arg(0).is_empty() { "/dev/watchdog" } else { line.arg(0) };
            cluster.sections.push(("resources".to_owned(), vec![pair("watchdog_device", device)]));
            ledger.different(
                id,
                Risk::Service,
                "watchdog_device: corosync feeds the watchdog, which resets the machine 6 s after \
                 corosync hangs instead of after a minute. The watchdog's kernel module must be \
                 loaded at boot",
            );
        }
        "crm" | "pacemaker" => {
            let text = if config.uses_cib {
                "the resources are in the CIB, as before"
            } else {
                "the resources are in haresources"
            };
            ledger.carried(id, text);
        }
        "autojoin" => match line.arg(0).to_ascii_lowercase().as_str() {
            "any" | "other" => ledger.dropped(
                id,
                Risk::Service,
                "a machine joins with a code now (`quorate cluster code`, `quorate cluster join`). \
                 All current nodes must be in corosync.conf: compare it with \
                 /var/lib/heartbeat/hostcache",
            ),
            "none" => ledger.carried(id, "only nodes of corosync.conf are in the cluster"),
            _ => ledger.dropped(id, Risk::Low, "expected `none`, `other` or `any`"),
        },
        "debug" => {
            if line.arg(0).parse::<u32>().is_ok_and(|level| level > 0)
                || rules::boolean(line.arg(0)) == Some(true)
            {
                cluster.logging.push(pair("debug", "on"));
                ledger.carried(id, "debug: on");
            } else {
                ledger.carried(id, "debug: off, the default");
            }
        }
        "compression" | "compression_threshold" if config.uses_cib => compression(draft, line),
        "compression" | "compression_threshold" => {
            ledger.not_needed(id, "compression was for large CIBs, and this cluster had no CIB");
        }
        "logfile" | "logfacility" | "node" | "deadtime" | "warntime" | "bcast" | "mcast"
        | "mcast6" | "ucast" | "ucast6" => {}
        "debugfile" | "use_logd" | "conn_logd_time" => {
            ledger.not_needed(id, "there is only one log file")
        }
        "apiauth"
        | "hopfudge"
        | "hbgenmethod"
        | "uuidfrom"
        | "msgfmt"
        | "realtime"
        | "rtprio"
        | "coredumps"
        | "traditional_compression"
        | "crm_daemon_dir"
        | "crmd_spawns_pengine"
        | "env"
        | "memreserve" => {
            ledger.not_needed(id, "it only affected Heartbeat's own processes");
        }
        other => {
            ledger.dropped(id, Risk::Low, format!("`{other}` is not a known Heartbeat directive"))
        }
    }
    Ok(())
}

fn stickiness(fails_back: bool) -> &'static str {
    if fails_back {
        "resource-stickiness=1: services move back when their node returns"
    } else {
        "resource-stickiness=1000: services stay until their node fails"
    }
}

fn compression(draft: &mut Draft, line: &Line) {
    let Draft { cluster, ledger, .. } = draft;
    let (key, value) = match (line.name.as_str(), line.arg(0)) {
        ("compression", "bz2") => ("knet_compression_model", "bzip2".to_owned()),
        ("compression", "zlib") => ("knet_compression_model", "zlib".to_owned()),
        ("compression", _) => {
            return ledger.dropped(line.directive, Risk::Low, "expected `zlib` or `bz2`");
        }
        (_, size) => {
            // Heartbeat's threshold is in KiB, knet's in bytes.
            let Ok(size) = size.parse::<u16>() else {
                return ledger.dropped(line.directive, Risk::Low, "expected a number of KiB");
            };
            ("knet_compression_threshold", (u32::from(size) * 1024).to_string())
        }
    };
    ledger.carried(line.directive, format!("{key}: {value}"));
    cluster.totem.push((key.to_owned(), value));
}

/// `respawn USER PROGRAM ARG…`: programs that ran on every node.
fn respawn(draft: &mut Draft, config: &mut HaCfSettings, line: &Line) {
    let Draft { cluster, ledger, .. } = draft;
    let id = line.directive;
    let program = line.arg(1);
    let name = program.rsplit('/').next().unwrap_or(program);
    match name {
        "" => ledger.no_effect(id, "it names no program"),
        "ipfail" if config.ipfail.is_some() => {
            ledger.no_effect(id, "an earlier line already starts ipfail")
        }
        "ipfail" => config.ipfail = Some(id),
        "pingd" => ledger.dropped_placement(
            id,
            "pingd set the node attribute that location rules use. Add a clone of \
             ocf:pacemaker:ping to cluster.crm, with the ping nodes in host_list, and pingd's \
             options -m and -d as multiplier and dampen",
        ),
        "dopd" => ledger.by_hand(
            id,
            Risk::Data,
            "dopd notified DRBD that its peer is out of date. To replace dopd, add to the DRBD \
             resource `fencing resource-only;`, and the handlers `fence-peer \
             \"/usr/lib/drbd/crm-fence-peer.9.sh\";` and `unfence-peer \
             \"/usr/lib/drbd/crm-unfence-peer.9.sh\";`, which come with DRBD",
        ),
        "ccm" | "cib" | "crmd" | "lrmd" | "stonithd" | "attrd" | "pengine" | "mgmtd" => {
            ledger.not_needed(id, "the resource manager starts its own daemons");
        }
        _ => {
            let agent = Primitive::new("anything")
                .param("binfile", program)
                .param("cmdline_options", line.args.get(2..).unwrap_or_default().join(" "))
                .param("user", line.arg(0))
                .monitor("30s");
            let resource = cluster.add(agent, name, "program");
            cluster.add_clone(&resource, Vec::new());
            ledger.different(
                id,
                Risk::Low,
                format!(
                    "clone of {resource}. It is always restarted; under Heartbeat, exit status 100 \
                     prevented that"
                ),
            );
        }
    }
}

/// Converts the logging directives, emitting the keys in their customary order.
fn logging(draft: &mut Draft, first_lines: &[Line]) {
    let Draft { cluster, ledger, .. } = draft;
    let mut keys = Vec::new();
    let facility = first_lines.iter().rfind(|line| line.name == "logfacility");
    let quiet = facility.is_some_and(|line| line.arg(0).eq_ignore_ascii_case("none"));
    keys.push(pair("to_syslog", if quiet { "no" } else { "yes" }));
    for name in ["logfacility", "logfile"] {
        let Some(line) = first_lines.iter().rfind(|line| line.name == name) else { continue };
        let value = line.arg(0);
        if name == "logfile" {
            keys.extend([pair("to_logfile", "yes"), pair("logfile", value)]);
            ledger.carried(line.directive, format!("logfile: {value}"));
        } else if quiet {
            ledger.carried(line.directive, "to_syslog: no");
        } else {
            keys.push(pair("syslog_facility", value));
            ledger.carried(line.directive, format!("syslog_facility: {value}"));
        }
    }
    keys.append(&mut cluster.logging);
    cluster.logging = keys;
}
