//! Checks that `corosync.conf` exists, parses, and allows corosync to start.

use crate::facts::{Facts, StartBlocker};
use crate::finding::{Kind, Problem};

const CHECK: Kind = Kind::CorosyncConf;

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    let path = &facts.config_path;
    let mut found = Vec::new();
    match &facts.config {
        None => {
            found.push(Problem::error(
                CHECK,
                format!("{path} does not exist"),
                "copy it from another node of the cluster, create a new cluster with `quorate \
                 cluster create`, or write one from corosync.conf.example",
            ));
            return found;
        }
        Some(Err(reason)) => {
            found.push(Problem::error(
                CHECK,
                reason.clone(),
                format!("fix that line, then verify the file with `corosync -t -c {path}`"),
            ));
            return found;
        }
        Some(Ok(_)) => {}
    }
    for warning in &facts.config_warnings {
        found.push(Problem::note(CHECK, warning.clone()));
    }
    match &facts.validated_node_id {
        Some(Err(reason)) => found.push(Problem::error(
            CHECK,
            format!("corosync rejects {path}: {reason}"),
            "fix the file; corosync will not start until then",
        )),
        Some(Ok(id)) => {
            found.push(Problem::good(CHECK, format!("{path} is accepted; this is node {id}")));
        }
        None => {}
    }
    found.extend(facts.start_blockers.iter().map(start_blocker));
    if facts.text("totem.cluster_name").is_none() && facts.transport() != "udp" {
        found.push(Problem::note(
            CHECK,
            "totem.cluster_name is not set; it distinguishes clusters on the same network",
        ));
    }
    found
}

fn start_blocker(found: &StartBlocker) -> Problem {
    match found {
        StartBlocker::Folder { purpose, path } => Problem::error(
            CHECK,
            format!("corosync will not start: the folder for its {purpose}, {path}, is missing"),
            format!("mkdir -p {path}; `quorate install` creates the default folders"),
        ),
        StartBlocker::Port { address, port } => Problem::error(
            CHECK,
            format!("corosync will not start: another program uses UDP port {port} on {address}"),
            format!(
                "find it with `ss -lupn 'sport = :{port}'` and stop it, or set a different \
                 mcastport on all nodes"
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
                "PROBLEM: corosync will not start: the folder for its log, /var/log/cluster, is missing",
                "PROBLEM: corosync will not start: another program uses UDP port 5405 on 10.0.0.1",
            ]
        );
        broken.start_blockers.clear();
        broken.validated_node_id = Some(Err("no".into()));
        assert_eq!(messages(&check(&broken))[0], "PROBLEM: corosync rejects corosync.conf: no");
        broken.config = Some(Err("parser error: corosync.conf:3: what".into()));
        assert_eq!(messages(&check(&broken)), ["PROBLEM: parser error: corosync.conf:3: what"]);
        broken.config = None;
        assert_eq!(messages(&check(&broken)), ["PROBLEM: corosync.conf does not exist"]);
    }
}
