//! The checks: pure functions from facts to findings. They run in the order in which an
//! administrator should read the results, since early findings often cause later ones.

mod clock;
mod configuration;
pub(crate) mod disk;
pub(crate) mod dlm;
mod failover;
mod key;
mod names;
mod network;
mod peers;
mod problems;
mod remote;
mod rules;
mod running;
mod selinux;
pub(crate) mod token;
pub(crate) mod version;
mod votes;

use crate::facts::Facts;
use crate::finding::Problem;

pub(crate) use key::is_secure as needs_key;
pub(crate) use network::{port as ring_port, used as ring_addresses};
pub(crate) use peers::{HEADERS_V4, HEADERS_V6};

pub fn all(facts: &Facts) -> Vec<Problem> {
    let mut found: Vec<Problem> = [
        configuration::check,
        names::check,
        network::check,
        key::check,
        votes::check,
        clock::check,
        disk::check,
        selinux::check,
        dlm::check,
        running::check,
        |facts: &Facts| facts.evidence.clone(),
        token::check,
        version::check,
        peers::check,
        rules::check,
        failover::check,
        remote::check,
    ]
    .iter()
    .flat_map(|check| check(facts))
    .collect();
    found.extend(problems::check(facts, &found));
    let is_live = facts.cluster.as_ref().is_some_and(|it| it.is_live);
    // Otherwise nothing runs here, so a failed check is more than a risk.
    if facts.engine.is_some() || facts.engine_access_denied || !facts.problems.is_empty() || is_live
    {
        crate::scale::apply(&mut found, &facts.problems);
    }
    found
}

/// The checks that apply to a host before it becomes a node.
pub fn machine(facts: &Facts) -> Vec<Problem> {
    [names::check, network::check, clock::check, disk::check]
        .iter()
        .flat_map(|check| check(facts))
        .collect()
}

/// Settings of the configuration that must be the same on all nodes: `(key, value)`.
pub fn common_settings(facts: &Facts) -> Vec<(String, String)> {
    let Some(map) = facts.map() else { return Vec::new() };
    let is_skipped = |key: &str| {
        // Skip keys that are per node, derived or secret.
        key.ends_with(".bindnetaddr")
            || key.starts_with("totem.key")
            || matches!(key, "totem.nodeid" | "nodelist.local_node_pos")
    };
    ["totem.", "nodelist.", "quorum."]
        .iter()
        .flat_map(|prefix| map.iter(prefix))
        .filter(|(key, _)| !is_skipped(key))
        .map(|(key, value)| (key.to_owned(), value.to_string()))
        .collect()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use base::NodeId;
    use corosync_conf::cmap::Map;
    use corosync_conf::parse::{Accounts, Parsed, parse};

    struct NoAccounts;

    impl Accounts for NoAccounts {
        fn uid(&self, _: &str) -> Option<u32> {
            None
        }
        fn gid(&self, _: &str) -> Option<u32> {
            None
        }
    }

    /// The facts of a healthy node `n1` at 10.0.0.1 with this configuration.
    pub(crate) fn facts(conf: &str) -> Facts {
        let mut parsed = Parsed::default();
        parse("corosync.conf", conf.as_bytes(), &NoAccounts, &mut parsed).expect("configuration");
        let mut map = Map::new();
        for (key, value) in parsed.keys {
            map.put(&key, value);
        }
        let address = |last: u8, interface: &str| corosync_conf::host::LocalAddress {
            interface: interface.into(),
            index: 1,
            ip: [10, 0, 0, last].into(),
            netmask: [255, 255, 255, 0].into(),
            is_up: true,
        };
        let mut facts = Facts {
            node: "n1".into(),
            config_path: "corosync.conf".into(),
            config: Some(Ok(map)),
            validated_node_id: Some(Ok(NodeId(1))),
            addresses: vec![address(1, "eth0")],
            mtus: [("eth0".to_owned(), 1500)].into(),
            clock_synchronised: Some(true),
            ..Facts::default()
        };
        facts.names.insert("n1".into(), vec![[10, 0, 0, 1].into()]);
        facts
    }

    /// A configuration with `count` nodes `nX` at 10.0.0.X, followed by `more`.
    pub(crate) fn conf(count: u8, more: &str) -> String {
        let nodes: String = (1..=count)
            .map(|n| format!("node {{\nring0_addr: 10.0.0.{n}\nname: n{n}\nnodeid: {n}\n}}\n"))
            .collect();
        format!("totem {{\nversion: 2\ntransport: udpu\n}}\nnodelist {{\n{nodes}}}\n{more}")
    }

    /// Formats all findings except passed checks as `level: text`.
    pub(crate) fn messages(findings: &[Problem]) -> Vec<String> {
        findings
            .iter()
            .filter(|finding| finding.severity > crate::finding::Severity::Good)
            .map(|finding| format!("{}: {}", crate::finding::label(finding.severity), finding.text))
            .collect()
    }

    const QUORUM: &str = "quorum {\nprovider: corosync_votequorum\n}\n";

    #[test]
    fn a_sound_cluster_has_no_finding() {
        let reported = messages(&all(&facts(&conf(3, QUORUM))));
        assert!(reported.iter().all(|text| text.starts_with("note: ")), "{reported:?}");
    }

    #[test]
    fn common_settings_omit_per_node_keys() {
        let facts = facts("totem {\nversion: 2\nnodeid: 4\nkey: secret\ntoken: 3000\n}\n");
        let keys: Vec<String> = common_settings(&facts).into_iter().map(|(key, _)| key).collect();
        assert_eq!(keys, ["totem.token", "totem.version"]);
    }
}
