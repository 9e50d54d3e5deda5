//! Checks that this node has the key for connecting to Pacemaker Remote nodes.

use crate::facts::Facts;
use crate::finding::{Kind, Problem};

const CHECK: Kind = Kind::Remote;

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    let Some(cluster) = &facts.cluster else { return Vec::new() };
    let Some(reason) = &cluster.remote_key_error else { return Vec::new() };
    let wanted: Vec<String> = cluster.connections.iter().map(ToString::to_string).collect();
    let text = format!("this node cannot connect to {}: {reason}", wanted.join(", "));
    let advice = "copy /etc/pacemaker/authkey from another node: all cluster nodes and remote \
                  nodes need the same key. If none has one, create a file of random bytes. The \
                  group haclient must be able to read it";
    vec![Problem::error(CHECK, text, advice)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::{conf, facts, messages};
    use crate::facts::Cluster;
    use cib::connections::Connection;

    #[test]
    fn a_missing_key_is_a_problem_where_one_is_needed() {
        let mut facts = facts(&conf(3, ""));
        assert_eq!(check(&facts), []);
        let connections = vec![Connection::Remote { node: "rem".into() }];
        let mut cluster = Cluster { connections, ..Cluster::default() };
        facts.cluster = Some(cluster.clone());
        assert_eq!(check(&facts), []);
        cluster.remote_key_error = Some("no key".to_owned());
        facts.cluster = Some(cluster);
        let reported = messages(&check(&facts));
        let want = "PROBLEM: this node cannot connect to remote node rem: no key";
        assert!(reported[0].starts_with(want), "{reported:?}");
        assert_eq!(reported.len(), 1);
    }
}
