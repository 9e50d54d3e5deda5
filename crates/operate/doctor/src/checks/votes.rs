//! Checks the quorum settings: the cluster should survive the loss of a node, and two partitions
//! must never both be quorate.

use corosync_client::quorum::is_provider_missing;

use crate::facts::Facts;
use crate::finding::{Kind, Problem};

const CHECK: Kind = Kind::Votes;

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    let mut found = Vec::new();
    let Some(map) = facts.map() else { return found };
    let listed = facts.listed().len() as u32;
    if facts.text("quorum.provider").as_deref() != Some("corosync_votequorum") {
        let stops_pacemaker =
            facts.cluster.is_some() && is_provider_missing(map.iter("").map(|(key, _)| key));
        let level = if stops_pacemaker { Problem::error } else { Problem::warning };
        let harm = match stops_pacemaker {
            true => "Pacemaker does not start without a provider",
            false => "otherwise both halves of a split cluster run the same services",
        };
        found.push(level(
            CHECK,
            "no quorum.provider is configured: every partition counts as quorate",
            format!(
                "add the line `provider: corosync_votequorum` to the section `quorum`, and restart \
                 corosync; {harm}"
            ),
        ));
        return found;
    }
    let number = |key: &str| facts.text(key).and_then(|text| text.parse::<u32>().ok());
    let on = |key: &str| number(key).is_some_and(|value| value == 1);
    let expected = number("quorum.expected_votes");
    let device = facts.map().is_some_and(|map| map.iter("quorum.device.").next().is_some());
    let two_node = on("quorum.two_node");
    let votes: u32 =
        (0..listed).map(|n| number(&format!("nodelist.node.{n}.quorum_votes")).unwrap_or(1)).sum();
    let total = expected.unwrap_or(votes);
    if total == 0 {
        found.push(Problem::error(
            CHECK,
            "the number of votes is unknown: neither a nodelist nor quorum.expected_votes is set",
            "set quorum.expected_votes to the number of nodes",
        ));
        return found;
    }
    if let Some(expected) = expected
        && listed > 0
        && !device
        && expected != votes
    {
        found.push(Problem::warning(
            CHECK,
            format!("expected_votes is {expected}, but the listed nodes have {votes}"),
            "remove expected_votes; it is derived from the nodelist",
        ));
    }
    match total {
        _ if two_node && total != 2 => found.push(Problem::error(
            CHECK,
            format!("two_node is set, but there are {total} votes"),
            "remove two_node",
        )),
        _ if device => found.push(Problem::good(CHECK, "a quorum device is configured")),
        1 => found.push(Problem::note(CHECK, "a single node is not highly available")),
        2 if !two_node => found.push(Problem::error(
            CHECK,
            "two nodes without two_node: if one fails, the other loses quorum and stops all \
             resources",
            "set quorum.two_node: 1 (requires fencing), or add a quorum device or a third node",
        )),
        2 if facts.text("quorum.wait_for_all").as_deref() == Some("0") => {
            found.push(Problem::warning(
                CHECK,
                "two_node with wait_for_all: 0: nodes that boot without contact fence each other \
                 in a loop",
                "remove wait_for_all: 0",
            ));
        }
        _ if total.is_multiple_of(2) && !two_node && !on("quorum.auto_tie_breaker") => {
            found.push(Problem::warning(
                CHECK,
                format!("{total} votes: in a split into equal halves neither has quorum"),
                "add a quorum device or one more node, or set quorum.auto_tie_breaker: 1",
            ));
        }
        _ => {
            found.push(Problem::good(CHECK, format!("{total} votes, quorum is {}", total / 2 + 1)))
        }
    }
    if on("quorum.last_man_standing") && !on("quorum.wait_for_all") && !two_node {
        found.push(Problem::warning(
            CHECK,
            "last_man_standing without wait_for_all",
            "also set quorum.wait_for_all: 1; otherwise a shrunken partition and a newly started \
             one may both have quorum",
        ));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::{conf, facts, messages};

    #[test]
    fn votes() {
        let quorum = |more: &str| format!("quorum {{\nprovider: corosync_votequorum\n{more}}}\n");
        for (nodes, more, expected) in [
            (3, quorum(""), ""),
            (2, quorum("two_node: 1\n"), ""),
            (2, quorum(""), "PROBLEM: two nodes without two_node"),
            (3, quorum("two_node: 1\n"), "PROBLEM: two_node is set, but there are 3 votes"),
            (4, quorum(""), "warning: 4 votes: in a split into equal halves"),
            (4, quorum("auto_tie_breaker: 1\n"), ""),
            (3, quorum("expected_votes: 5\n"), "warning: expected_votes is 5, but"),
            (3, String::new(), "warning: no quorum.provider"),
            (3, quorum("last_man_standing: 1\n"), "warning: last_man_standing without"),
            (1, quorum(""), "note: a single node"),
            (2, quorum("two_node: 1\nwait_for_all: 0\n"), "warning: two_node with wait_for_all"),
            (2, quorum("device {\nmodel: net\n}\n"), ""),
        ] {
            let reported = messages(&check(&facts(&conf(nodes, &more))));
            let text = reported.first().map_or("", String::as_str);
            assert!(
                text.starts_with(expected) && text.is_empty() == expected.is_empty(),
                "{reported:?}"
            );
        }
    }
}
