//! Converts keepalived's virtual servers (IPVS load balancing). It generates both a
//! `keepalived.conf` without VRRP and an `ldirectord.cf`, so the user can keep keepalived as the
//! load balancer or switch to ldirectord.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use super::grammar::Statement;
use super::{Host, record_subtree};
use crate::draft::Draft;
use crate::ledger::Risk;

/// Whether the cluster takes over this block, so that it must be removed from `keepalived.conf`.
fn is_replaced(name: &str) -> bool {
    name.starts_with("vrrp_") || matches!(name, "track_file" | "bfd_instance" | "garp_group")
}

/// Generates the files, if there are virtual servers. `targets` has the resource ID and addresses
/// of each service.
pub(super) fn import(draft: &mut Draft, hosts: &[Host], targets: &[(String, Vec<String>)]) {
    let is_server = |one: &&Statement| one.name() == "virtual_server";
    if !hosts.iter().any(|host| host.top.iter().any(|one| is_server(&one))) {
        return;
    }
    let kept: Vec<String> = hosts.iter().map(kept).collect();
    let is_same = kept.iter().all(|text| *text == kept[0]);
    let mut names = Vec::new();
    for (host, text) in hosts.iter().zip(kept) {
        let name = if is_same {
            "keepalived.conf".to_owned()
        } else {
            format!("{}.keepalived.conf", host.name)
        };
        if !names.contains(&name) {
            draft.cluster.files.push((name.clone(), text));
            names.push(name);
        }
    }
    let table = ldirectord(draft, &hosts[0]);
    draft.cluster.files.push(("ldirectord.cf".to_owned(), table));
    let target = |ip: &str| targets.iter().find(|(_, ips)| ips.iter().any(|known| known == ip));
    let first =
        hosts[0].all("virtual_server").find_map(|one| target(one.arg(0))).or(targets.first());
    let service = first
        .map_or("the service that has the virtual server's address", |(target, _)| target.as_str());
    draft.ledger.to_do(
        Risk::Service,
        format!(
            "set up the load balancer in one of two ways. (1) Keep keepalived as the load balancer: \
             copy {} to /etc/keepalived/keepalived.conf on each node (a file named after a node is \
             for that node only). The copy has no vrrp blocks, as the cluster moves the addresses. \
             Make the service run `keepalived --check`, which starts only the load balancer. When \
             the cluster runs, start and enable that service again on all nodes. (2) Add an \
             ocf:heartbeat:ldirectord resource, colocate it with {service}, and copy ldirectord.cf \
             to /etc/ha.d/ldirectord.cf on all nodes. Then only the node with the address has the \
             IPVS table, and connections are lost when the address moves",
            names.join(" and ")
        ),
    );
    let included: BTreeSet<&str> = hosts
        .iter()
        .flat_map(|host| host.top.iter().filter(|one| one.path != host.path))
        .filter(|one| is_replaced(one.name()))
        .map(|one| one.path.as_str())
        .collect();
    for path in included {
        draft.ledger.to_do(
            Risk::Service,
            format!(
                "if you keep keepalived, remove the vrrp blocks from {path}, which keepalived.conf \
                 includes. Otherwise keepalived and the cluster both move the addresses"
            ),
        );
    }
    for host in hosts {
        let stays = host.top.iter().filter(|one| {
            matches!(one.name(), "virtual_server" | "virtual_server_group" | "real_server_group")
        });
        for one in stays {
            for line in one
                .all()
                .into_iter()
                .filter(|it| matches!(it.name(), "notify_down" | "quorum_down"))
            {
                let why = "if this script stops keepalived to move the addresses, that no longer \
                           works, and the cluster has no check for this server. Add a vrrp_script \
                           that tests the server, track it, and repeat the import";
                draft.ledger.dropped_placement(line.directive, why);
            }
            record_subtree(&mut draft.ledger, one, |ledger, one| {
                let why = "the cluster does not balance load; it stays in keepalived.conf";
                ledger.dropped(one.directive, Risk::Low, why);
            });
        }
    }
}

/// The original text without the blocks that the cluster replaces.
fn kept(host: &Host) -> String {
    let gone: Vec<(usize, usize)> = host
        .top
        .iter()
        .filter(|one| is_replaced(one.name()) && one.path == host.path)
        .map(|one| (one.line, one.end))
        .collect();
    let mut out = String::new();
    for (n, line) in host.text.lines().enumerate() {
        if !gone.iter().any(|(from, to)| (*from..=*to).contains(&(n + 1))) {
            out.push_str(line);
            out.push('\n');
        }
    }
    out
}

/// Generates the equivalent `ldirectord.cf`.
fn ldirectord(draft: &mut Draft, host: &Host) -> String {
    let mut out = String::new();
    for server in host.all("virtual_server") {
        let group = (server.arg(0) == "group")
            .then(|| host.all("virtual_server_group").find(|group| group.arg(0) == server.arg(1)));
        let heads: Vec<String> = match group.flatten() {
            Some(group) => {
                group.block.iter().map(|one| virtual_address(one.name(), one.arg(0))).collect()
            }
            None => vec![virtual_address(server.arg(0), server.arg(1))],
        };
        for head in heads {
            let _ = writeln!(out, "virtual={head}");
            for line in settings(draft, server) {
                let _ = writeln!(out, "\t{line}");
            }
            out.push('\n');
        }
    }
    out
}

/// Converts `IP PORT` or `fwmark MARK` to the value of `virtual=`.
fn virtual_address(first: &str, second: &str) -> String {
    if first == "fwmark" { second.to_owned() } else { endpoint(first, second) }
}

/// Formats an address and port, with brackets for IPv6.
fn endpoint(ip: &str, port: &str) -> String {
    if ip.contains(':') { format!("[{ip}]:{port}") } else { format!("{ip}:{port}") }
}

/// The lines of `ldirectord.cf` for one virtual server.
fn settings(draft: &mut Draft, server: &Statement) -> Vec<String> {
    let value = |names: &[&str]| {
        names.iter().find_map(|name| server.get(name)).map_or("", |one| one.arg(0)).to_owned()
    };
    let method = match value(&["lb_kind", "lvs_method"]).as_str() {
        "TUN" => "ipip",
        "NAT" => "masq",
        _ => "gate",
    };
    let mut lines = Vec::new();
    let reals: Vec<&Statement> =
        server.block.iter().filter(|one| one.name() == "real_server").collect();
    for real in &reals {
        let weight = real.get("weight").map_or("1", |one| one.arg(0));
        lines.push(format!("real={} {method} {weight}", endpoint(real.arg(0), real.arg(1))));
    }
    if let Some(sorry) = server.get("sorry_server") {
        lines.push(format!("fallback={}", endpoint(sorry.arg(0), sorry.arg(1))));
    }
    let mut add = |name: &str, value: String| {
        if !value.is_empty() {
            lines.push(format!("{name}={value}"));
        }
    };
    add("scheduler", value(&["lb_algo", "lvs_sched"]));
    let protocol = value(&["protocol"]).to_lowercase();
    let is_mark = server.arg(0) == "fwmark";
    add("protocol", if is_mark { "fwm".to_owned() } else { protocol });
    add(
        "persistent",
        Some(value(&["persistence_timeout"])).filter(|time| time != "0").unwrap_or_default(),
    );
    add("checkinterval", value(&["delay_loop"]));
    add("virtualhost", value(&["virtualhost"]));
    let is_quiet = reals.iter().any(|real| real.get("inhibit_on_failure").is_some());
    add("quiescent", if is_quiet { "yes" } else { "no" }.to_owned());
    let check = reals
        .iter()
        .flat_map(|real| &real.block)
        .find(|one| one.name().ends_with("_CHECK") || one.name().ends_with("_GET"));
    let Some(check) = check else {
        add("checktype", "on".to_owned());
        return lines;
    };
    let of_check = |names: &[&str]| {
        names.iter().find_map(|name| check.get(name)).map_or("", |one| one.arg(0)).to_owned()
    };
    match check.name() {
        "TCP_CHECK" => add("checktype", "connect".to_owned()),
        "HTTP_GET" | "SSL_GET" => {
            add("checktype", "negotiate".to_owned());
            add("service", if check.name() == "HTTP_GET" { "http" } else { "https" }.to_owned());
            let url = check.get("url");
            let path = url.and_then(|url| url.get("path")).map_or("", |one| one.arg(0));
            add("request", if path.is_empty() { String::new() } else { format!("\"{path}\"") });
            if url.is_some_and(|url| url.get("digest").is_some()) {
                let what = "ldirectord.cf: ldirectord cannot compare a digest; add \
                            `receive=\"TEXT\"` to check for a text in the reply instead";
                draft.ledger.to_do(Risk::Low, what);
            }
        }
        "SMTP_CHECK" | "DNS_CHECK" => {
            add("checktype", "negotiate".to_owned());
            add("service", check.name().trim_end_matches("_CHECK").to_lowercase());
        }
        "PING_CHECK" => add("checktype", "ping".to_owned()),
        "MISC_CHECK" => {
            add("checktype", "external".to_owned());
            let script = check.get("misc_path").map(Statement::rest).unwrap_or_default();
            add("checkcommand", script);
            let what = "ldirectord.cf: the checkcommand gets four arguments (address and port of \
                        the virtual and of the real server), and is the same for all real servers. \
                        Adapt the script to that";
            draft.ledger.to_do(Risk::Low, what);
        }
        _ => add("checktype", "connect".to_owned()),
    }
    add("checkport", of_check(&["connect_port"]));
    add("checktimeout", of_check(&["connect_timeout", "misc_timeout"]));
    add("failurecount", of_check(&["retry", "nb_get_retry"]));
    lines
}
