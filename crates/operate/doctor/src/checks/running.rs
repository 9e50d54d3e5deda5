//! Checks the membership, links and quorum that the running corosync reports.

use status::problems::evidence::ConnectError;

use crate::facts::{Engine, Facts};
use crate::finding::{Kind, Problem};

const CHECK: Kind = Kind::Ring;

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    if facts.engine_access_denied {
        return vec![Problem::note(
            CHECK,
            "the ring was not checked: permission denied by corosync; run this as root",
        )];
    }
    if let Some(error) = &facts.engine_error {
        let (error, advice) = match error {
            ConnectError::NoSpace => ("No space left on device", "free space in /dev/shm"),
            ConnectError::Other(error) => (error.as_str(), "see `journalctl -u corosync`"),
        };
        let what = format!("corosync runs, but the connection to it fails: {error}");
        return vec![Problem::error(CHECK, what, advice)];
    }
    let Some(engine) = &facts.engine else {
        return vec![Problem::note(CHECK, "the ring was not checked: corosync is not running")];
    };
    let mut found = Vec::new();
    let listed = facts.listed();
    let missing: Vec<&str> = listed
        .iter()
        .filter(|node| !engine.members.contains(&node.id))
        .map(|node| node.name.as_str())
        .collect();
    if missing.is_empty() {
        let count = engine.members.len();
        found.push(Problem::good(CHECK, format!("{count} members, all listed nodes are present")));
    } else {
        found.push(Problem::error(
            CHECK,
            format!("listed, but not in the ring: {}", missing.join(", ")),
            "check that the host is up and runs corosync (systemctl status corosync). If so, run \
             `quorate doctor --answer` there and `quorate doctor --peers` here to find out which \
             packets are lost",
        ));
    }
    let unlisted: Vec<String> = engine
        .members
        .iter()
        .filter(|id| !listed.is_empty() && !listed.iter().any(|node| node.id == **id))
        .map(ToString::to_string)
        .collect();
    if !unlisted.is_empty() {
        found.push(Problem::error(
            CHECK,
            format!("in the ring, but not in this node's nodelist: {}", unlisted.join(", ")),
            "corosync.conf differs between the nodes: copy the correct one to all, then run \
             corosync-cfgtool -R",
        ));
    }
    for (name, status) in &engine.links {
        let Some(what) = link_fault(facts, engine, status) else { continue };
        found.push(Problem::error(
            Kind::LinkDown,
            format!("link {name}: {what}"),
            "see corosync-cfgtool -s; check cable, switch and firewall of that link",
        ));
    }
    if engine.quorate == Some(false) {
        found.push(Problem::error(
            Kind::NoQuorum,
            "this partition has no quorum",
            "check on another node whether the services run there; then start the missing nodes or \
             repair the network. To go on without them, see docs/no-quorum.md",
        ));
    }
    found
}

/// Describes a link's fault, if any. With knet, the status has one character per node in id order:
/// `n` is the local node and `3` means connected. Nodes outside the ring are reported separately.
fn link_fault(facts: &Facts, engine: &Engine, status: &str) -> Option<String> {
    if !status.is_empty() && status.chars().all(|c| "nd?0123".contains(c)) {
        let mut listed = facts.listed();
        listed.sort_by_key(|node| node.id);
        let lost = listed.iter().zip(status.chars()).filter(|(node, state)| {
            !matches!(state, 'n' | '3') && engine.members.contains(&node.id)
        });
        let lost: Vec<&str> = lost.map(|(node, _)| node.name.as_str()).collect();
        return (!lost.is_empty()).then(|| format!("no connection to {}", lost.join(", ")));
    }
    let lowercase = status.to_lowercase();
    (lowercase.contains("fault") && !lowercase.contains("no faults")).then(|| status.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::{conf, facts, messages};
    use base::NodeId;

    #[test]
    fn members_links_quorum() {
        let mut facts = facts(&conf(3, ""));
        facts.engine = Some(Engine {
            quorate: Some(false),
            members: vec![NodeId(1), NodeId(9)],
            addresses: vec![],
            measurements: None,
            links: vec![
                ("0 10.0.0.1".into(), "OK".into()),
                ("1 10.1.0.1".into(), "ring 1 FAULTY".into()),
                ("2 10.1.0.1".into(), "ring 0 active with no faults".into()),
            ],
        });
        assert_eq!(
            messages(&check(&facts)),
            [
                "PROBLEM: listed, but not in the ring: n2, n3",
                "PROBLEM: in the ring, but not in this node's nodelist: 9",
                "PROBLEM: link 1 10.1.0.1: ring 1 FAULTY",
                "PROBLEM: this partition has no quorum",
            ]
        );
    }
    #[test]
    fn links_of_knet_have_a_character_for_each_node() {
        let mut facts = facts(&conf(3, ""));
        for (members, status, expected) in [
            (vec![1, 2, 3], "n33", None),
            (vec![1, 2, 3], "n31", Some("PROBLEM: link 0 10.0.0.1: no connection to n3")),
            (vec![1, 2, 3], "n11", Some("PROBLEM: link 0 10.0.0.1: no connection to n2, n3")),
            // A missing node is not also reported as a link fault.
            (vec![1, 2], "n31", Some("PROBLEM: listed, but not in the ring: n3")),
        ] {
            facts.engine = Some(Engine {
                members: members.into_iter().map(NodeId).collect(),
                links: vec![("0 10.0.0.1".into(), status.into())],
                ..Engine::default()
            });
            let reported = messages(&check(&facts));
            assert_eq!(reported, expected.into_iter().collect::<Vec<_>>(), "{status}");
        }
    }
}
