//! Evaluates the results of probing the other nodes (`--peers`).

use super::key::is_secure;
use super::network::{is_sctp, port};
use crate::facts::Facts;
use crate::finding::{Kind, Problem};
use crate::packet::Signature;
use crate::session::PeerResult;

const CHECK: Kind = Kind::Peers;
/// In microseconds. Clocks synchronised by NTP practically never differ this much.
const MAX_CLOCK_SKEW: u64 = 1_000_000;
/// The size of the IPv4 and UDP headers, in bytes.
pub(crate) const HEADERS_V4: usize = 28;
/// The size of the IPv6 and UDP headers, in bytes.
pub(crate) const HEADERS_V6: usize = 48;

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    if !facts.peers_probed {
        return vec![Problem::note(
            CHECK,
            "the other nodes were not checked; run `quorate doctor --answer` on them first, then \
             `quorate doctor --peers` here",
        )];
    }
    facts.peers.iter().flat_map(|peer| check_peer(facts, peer)).collect()
}

fn check_peer(facts: &Facts, peer: &PeerResult) -> Vec<Problem> {
    let (name, address, port) = (&peer.name, peer.address, port(facts));
    let headers = if address.is_ipv6() { HEADERS_V6 } else { HEADERS_V4 };
    let mut found = Vec::new();
    let in_ring = facts.engine.as_ref().is_some_and(|engine| engine.members.contains(&peer.node));
    if peer.replies == 0 {
        found.push(if in_ring && peer.requests == 0 {
            Problem::note(
                CHECK,
                format!(
                    "{name} is in the ring, but did not reply: its configuration, clock and MTU \
                     were not compared (run `quorate doctor --answer` there)"
                ),
            )
        } else if is_sctp(facts) {
            // The firewall may allow SCTP and block UDP.
            Problem::note(
                CHECK,
                format!(
                    "no reply from {name} ({address}) on UDP port {port}; link 0 uses SCTP and \
                     may still work (check with corosync-cfgtool -n)"
                ),
            )
        } else if peer.requests > 0 {
            Problem::error(
                CHECK,
                format!(
                    "{name}'s packets arrive here, but packets from this node do not reach {name}"
                ),
                format!(
                    "one-way link: allow UDP port {port} inbound on {name} and outbound on this \
                     host"
                ),
            )
        } else {
            Problem::error(
                CHECK,
                format!("no reply from {name} ({address}, UDP port {port})"),
                format!(
                    "check that `quorate doctor --answer` is running there. If it is, the network \
                     or a firewall blocks UDP port {port}: try `ping {address}`, then check \
                     nft/iptables on both hosts"
                ),
            )
        });
        return found;
    }
    // The peer's first requests may have been sent before any reply reached it.
    if peer.requests > 2 && peer.acknowledged == 0 {
        found.push(Problem::error(
            CHECK,
            format!("{name} does not receive this node's replies"),
            format!("open UDP port {port} in {name}'s firewall for this host"),
        ));
    }
    if let Some(too_long) = peer.too_long {
        let fits = peer.largest + headers;
        let what = format!(
            "packets of {} bytes get to {name} and back, those of {} do not",
            fits,
            too_long + headers
        );
        found.push(if facts.transport() == "knet" {
            Problem::note(CHECK, format!("{what}; knet detects this and sends smaller packets"))
        } else {
            Problem::error(
                CHECK,
                what,
                format!(
                    "the path has a smaller MTU: fix the network, or set totem.netmtu: {fits} on \
                     all nodes"
                ),
            )
        });
    }
    match peer.signature {
        Signature::SameKey => found.push(Problem::good(CHECK, format!("{name} has the same key"))),
        Signature::DifferentKey if is_secure(facts) => found.push(Problem::error(
            CHECK,
            format!("{name} has a different key"),
            "copy the key file from one node to all others (mode 0400)",
        )),
        Signature::DifferentKey => found.push(Problem::error(
            CHECK,
            format!("{name} authenticates its packets, this node does not"),
            "make secauth/crypto_cipher/crypto_hash the same on all nodes",
        )),
        Signature::None if is_secure(facts) => found.push(Problem::error(
            CHECK,
            format!("this node authenticates its packets, {name} does not, or has no key"),
            "make secauth/crypto_cipher/crypto_hash the same on all nodes, and copy the key",
        )),
        Signature::None => {}
    }
    let mut differences = Vec::new();
    for (settings, how) in [
        (&peer.differing, "differ"),
        (&peer.only_on_peer, "set only there"),
        (&peer.only_local, "set only here"),
    ] {
        if !settings.is_empty() {
            differences.push(format!("{} {how}", settings.join(", ")));
        }
    }
    if peer.unnamed > 0 {
        differences.push(format!("{} more set only there", peer.unnamed));
    }
    if !differences.is_empty() {
        let what = format!("{name} has a different configuration: {}", differences.join("; "));
        found.push(Problem::error(
            CHECK,
            what,
            "copy the correct corosync.conf to all nodes, then run corosync-cfgtool -R",
        ));
    }
    let skew = peer.clock_offset.unsigned_abs();
    if skew > MAX_CLOCK_SKEW + peer.round_trip {
        let direction = if peer.clock_offset > 0 { "ahead of" } else { "behind" };
        found.push(Problem::warning(
            CHECK,
            format!("{name}'s clock is {} s {direction} ours", skew / 1_000_000),
            "run chrony or systemd-timesyncd on all nodes",
        ));
    }
    let wants_multicast = facts.group.is_some() && facts.engine.is_none();
    if wants_multicast && !peer.engine && !peer.multicast {
        found.push(Problem::error(
            CHECK,
            format!("multicasts do not reach {name}, but unicast packets do"),
            "enable the IGMP querier of the switch or turn its snooping off, or use transport \
             knet or udpu",
        ));
    }
    if found.iter().all(|finding| finding.severity <= crate::finding::Severity::Note) {
        found.push(Problem::good(
            CHECK,
            format!(
                "{name} answers in {}.{:03} ms, packets up to {} bytes pass",
                peer.round_trip / 1000,
                peer.round_trip % 1000,
                peer.largest + headers
            ),
        ));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::{conf, facts, messages};
    use base::NodeId;

    #[test]
    fn each_fault_has_its_own_message() {
        let good = PeerResult {
            node: NodeId(2),
            name: "n2".into(),
            address: [10, 0, 0, 2].into(),
            replies: 9,
            requests: 9,
            acknowledged: 8,
            largest: 1472,
            too_long: None,
            multicast: true,
            signature: Signature::None,
            clock_offset: 20,
            round_trip: 200,
            differing: vec![],
            only_local: vec![],
            only_on_peer: vec![],
            unnamed: 0,
            engine: false,
        };
        let mut facts = facts(&conf(2, ""));
        assert!(messages(&check(&facts))[0].starts_with("note: the other nodes were not checked"));
        facts.peers_probed = true;
        for (peer, expected) in [
            (good.clone(), ""),
            (PeerResult { replies: 0, ..good.clone() }, "PROBLEM: n2's packets arrive here, but"),
            (PeerResult { replies: 0, requests: 0, ..good.clone() }, "PROBLEM: no reply from n2"),
            (PeerResult { acknowledged: 0, ..good.clone() }, "PROBLEM: n2 does not receive"),
            (
                PeerResult { largest: 1300, too_long: Some(1308), ..good.clone() },
                "PROBLEM: packets of 1328 bytes get to n2 and back, those of 1336 do not",
            ),
            (
                PeerResult { signature: Signature::DifferentKey, ..good.clone() },
                "PROBLEM: n2 authenticates its",
            ),
            (
                PeerResult {
                    differing: vec!["totem.token".into()],
                    only_on_peer: vec!["totem.join".into()],
                    unnamed: 2,
                    ..good.clone()
                },
                "PROBLEM: n2 has a different configuration: totem.token differ; totem.join set only \
                 there; 2 more set only there",
            ),
            (
                PeerResult { clock_offset: -9_000_000, ..good.clone() },
                "warning: n2's clock is 9 s behind",
            ),
        ] {
            facts.peers = vec![peer];
            let reported = messages(&check(&facts));
            let text = reported.first().map_or("", String::as_str);
            assert!(
                text.starts_with(expected) && text.is_empty() == expected.is_empty(),
                "{reported:?}"
            );
        }
        // A ring member that does not reply is not a problem.
        facts.peers = vec![PeerResult { replies: 0, requests: 0, ..good.clone() }];
        let members = vec![NodeId(1), NodeId(2)];
        facts.engine = Some(crate::facts::Engine { members, ..Default::default() });
        assert!(
            messages(&check(&facts))[0].starts_with("note: n2 is in the ring, but did not reply")
        );
        // The doctor cannot test SCTP.
        let sctp = "interface {\nlinknumber: 0\nknet_transport: sctp\n}\n";
        let text =
            conf(2, "").replace("udpu", "knet").replace("totem {\n", &format!("totem {{\n{sctp}"));
        let mut silent = crate::checks::tests::facts(&text);
        silent.peers_probed = true;
        silent.peers = vec![PeerResult { replies: 0, requests: 0, ..good.clone() }];
        assert!(messages(&check(&silent))[0].starts_with("note: no reply from n2"));
        // knet does its own path MTU discovery.
        let mut knet = crate::checks::tests::facts(&conf(2, "").replace("udpu", "knet"));
        knet.peers_probed = true;
        knet.peers = vec![PeerResult { largest: 1300, too_long: Some(1308), ..good }];
        assert!(messages(&check(&knet))[0].starts_with("note: packets of 1328 bytes get to n2"));
    }
}
