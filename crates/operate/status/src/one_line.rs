//! The one-line status for Nagios-style monitoring. Source: `spec/cli-pacemaker.md` §6.8.

use std::fmt::{self, Display};

use scheduler::model::NodeKind;

use crate::View;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OneLine {
    Ok(String),
    Warning(String),
    /// The cluster is unreachable.
    Critical(String),
}

impl OneLine {
    pub fn unreachable(why: &dyn Display) -> OneLine {
        OneLine::Critical(format!("Connection to cluster failed: {why}"))
    }
}

impl Display for OneLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OneLine::Ok(text) => write!(f, "CLUSTER OK: {text}"),
            // Each warning already starts with a space.
            OneLine::Warning(text) => write!(f, "CLUSTER WARN:{text}"),
            OneLine::Critical(text) => write!(f, "CLUSTER CRIT: {text}"),
        }
    }
}

impl View {
    pub fn one_line(&self) -> OneLine {
        let sched = &self.sched;
        let mut warnings = String::new();
        if sched.dc.is_none() {
            warnings.push_str(" No DC");
        }
        let (mut online, mut standby, mut maintenance) = (0, 0, 0);
        for node in sched.node_order.iter().map(|node| &sched.nodes[*node]) {
            if node.kind != NodeKind::Cluster {
                continue;
            }
            if node.standby && node.online {
                standby += 1;
            } else if node.maintenance && node.online {
                maintenance += 1;
            } else if node.online {
                online += 1;
            } else {
                // The format has a comma after "No DC", but none between offline nodes.
                warnings.push_str(
                    if warnings.starts_with(" No DC") && !warnings.contains("offline") {
                        ","
                    } else {
                        ""
                    },
                );
                warnings.push_str(&format!(" offline node: {}", node.name));
            }
        }
        if !warnings.is_empty() {
            return OneLine::Warning(warnings);
        }
        let plural = |count: usize| if count == 1 { "" } else { "s" };
        let mut text = format!("{online} node{} online", plural(online));
        if standby > 0 {
            text.push_str(&format!(", {standby} standby node{}", plural(standby)));
        }
        if maintenance > 0 {
            text.push_str(&format!(", {maintenance} maintenance node{}", plural(maintenance)));
        }
        let instances = sched.instances;
        text.push_str(&format!(", {instances} resource instance{} configured", plural(instances)));
        OneLine::Ok(text)
    }
}
