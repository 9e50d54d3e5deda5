//! The file itself: is it there, can it be read, does the engine accept it.

use crate::facts::{Facts, StartBlocker};
use crate::finding::Finding;

const CHECK: &str = "configuration";

pub(super) fn check(facts: &Facts) -> Vec<Finding> {
    let path = &facts.config_path;
    let mut found = Vec::new();
    match &facts.config {
        None => {
            found.push(Finding::problem(
                CHECK,
                format!("there is no {path}"),
                "copy it from another node of the cluster, or write one from \
                 corosync.conf.example",
            ));
            return found;
        }
        Some(Err(reason)) => {
            found.push(Finding::problem(
                CHECK,
                reason.clone(),
                format!("mend that line; `corosync -t -c {path}` tells when it is right"),
            ));
            return found;
        }
        Some(Ok(_)) => {}
    }
    for warning in &facts.config_warnings {
        found.push(Finding::note(CHECK, warning.clone()));
    }
    match &facts.validated_node_id {
        Some(Err(reason)) => found.push(Finding::problem(
            CHECK,
            format!("the engine refuses {path}: {reason}"),
            "the engine will not start before that is mended",
        )),
        Some(Ok(id)) => {
            found.push(Finding::good(CHECK, format!("{path} is accepted; this is node {id}")));
        }
        None => {}
    }
    found.extend(facts.start_blockers.iter().map(start_blocker));
    if facts.text("totem.cluster_name").is_none() && facts.transport() != "udp" {
        found.push(Finding::note(
            CHECK,
            "totem.cluster_name is not set; clusters in one network are told apart by it",
        ));
    }
    found
}

/// What the engine would stumble over.
fn start_blocker(found: &StartBlocker) -> Finding {
    match found {
        StartBlocker::Folder { purpose, path } => Finding::problem(
            CHECK,
            format!("the engine will not start: the folder for its {purpose}, {path}, is missing"),
            format!("mkdir -p {path}; `quorate install` makes the usual ones"),
        ),
        StartBlocker::Port { address, port } => Finding::problem(
            CHECK,
            format!("the engine will not start: another program has UDP port {port} of {address}"),
            format!(
                "`ss -lupn 'sport = :{port}'` names it; end it, or set another mcastport on all nodes"
            ),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::{conf, facts, messages};

    #[test]
    fn configuration_errors_are_reported() {
        let mut broken = facts(&conf(3, ""));
        broken.start_blockers = vec![
            StartBlocker::Folder { purpose: "log", path: "/var/log/cluster".into() },
            StartBlocker::Port { address: [10, 0, 0, 1].into(), port: 5405 },
        ];
        assert_eq!(
            messages(&check(&broken))[..2],
            [
                "PROBLEM: the engine will not start: the folder for its log, /var/log/cluster, is missing",
                "PROBLEM: the engine will not start: another program has UDP port 5405 of 10.0.0.1",
            ]
        );
        broken.start_blockers.clear();
        broken.validated_node_id = Some(Err("no".into()));
        assert_eq!(messages(&check(&broken))[0], "PROBLEM: the engine refuses corosync.conf: no");
        broken.config = Some(Err("parser error: corosync.conf:3: what".into()));
        assert_eq!(messages(&check(&broken)), ["PROBLEM: parser error: corosync.conf:3: what"]);
        broken.config = None;
        assert_eq!(messages(&check(&broken)), ["PROBLEM: there is no corosync.conf"]);
    }
}
