//! Compares `corosync.conf` with the settings that a running engine has loaded.
//!
//! Source: `spec/planned-work.md` §1.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::cmap::Value;
use crate::parse::Parsed;

/// The sections that are compared. The others have no effect on the ring or on quorum.
pub const SECTIONS: [&str; 5] = ["nodelist.", "quorum.", "totem.", "nozzle.", "system."];

/// Keys that a reload cannot change.
pub const FIXED: &[&str] = &[
    "totem.version",
    "totem.threads",
    "totem.ip_dscp",
    "totem.ip_version",
    "totem.rrp_mode",
    "totem.netmtu",
    "totem.transport",
    "totem.cluster_name",
    "quorum.provider",
    "system.move_to_root_cgroup",
    "system.allow_knet_handle_fallback",
    "system.sched_rr",
    "system.priority",
    "system.qb_ipc_type",
    "system.state_dir",
];

const VERSION: &str = "totem.config_version";

/// Keys with their values as text.
pub type Keys = BTreeMap<String, String>;

/// A setting whose value in the file is not the one in use.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Difference {
    /// Only the engine has this node.
    MissingNode(String),
    /// Only the file has this node.
    NewNode(String),
    OfNode {
        node: String,
        key: String,
    },
    /// A key, or the whole section `quorum.device`.
    Setting(String),
}

impl Difference {
    /// Whether a node that starts with the file stays out of the ring, or counts other votes than
    /// its peers.
    pub fn affects_membership(&self) -> bool {
        let Difference::Setting(key) = self else { return true };
        key.starts_with("quorum.") && !key.starts_with("quorum.device.")
            || [VERSION, "totem.transport"].contains(&key.as_str())
    }

    /// Whether a reload would put the file's value into effect.
    pub fn is_reloaded(&self) -> bool {
        !matches!(self, Difference::Setting(key) if FIXED.contains(&key.as_str()))
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Difference::MissingNode(node) => write!(f, "the node list (it lacks {node})"),
            Difference::NewNode(node) => write!(f, "the node list (it adds {node})"),
            Difference::OfNode { node, key } => write!(f, "{key} of {node}"),
            Difference::Setting(key) => f.write_str(key),
        }
    }
}

/// The keys of a file. An engine's keys must have the same form.
pub fn keys_of(file: &Parsed) -> Keys {
    let text = |value: &Value| match value {
        Value::U8(it) => Some(it.to_string()),
        Value::U16(it) => Some(it.to_string()),
        Value::U32(it) => Some(it.to_string()),
        Value::U64(it) => Some(it.to_string()),
        Value::I32(it) => Some(it.to_string()),
        other => other.as_text().map(Into::into),
    };
    file.keys.iter().filter_map(|(key, value)| Some((key.clone(), text(value)?))).collect()
}

/// Where the file differs from the engine's keys.
pub fn differences(file: &Keys, engine: &Keys) -> Vec<Difference> {
    let mut found = of_nodes(&nodes(file), nodes(engine));
    let has_device = |keys: &Keys| keys.keys().any(|it| it.starts_with("quorum.device."));
    for key in file.keys().chain(engine.keys()).filter(|it| is_compared(it, file)) {
        let is_device = key.starts_with("quorum.device.") && has_device(file) != has_device(engine);
        if differs(key, file.get(key), engine.get(key)) {
            found.insert(Difference::Setting(if is_device { "quorum.device" } else { key }.into()));
        }
    }
    Vec::from_iter(found)
}

/// False for the keys that an engine adds to those of its file, or replaces.
fn is_compared(key: &str, file: &Keys) -> bool {
    let is_legacy = file.contains_key("totem.rrp_mode") || nodes(file).is_empty();
    let is_derived = match key.strip_prefix("totem.interface.").and_then(|it| it.split_once('.')) {
        Some((_, "bindnetaddr")) => !nodes(file).is_empty() || !file.contains_key(key),
        Some((_, "mcastaddr" | "mcastport")) => !file.contains_key(key),
        _ => is_legacy && matches!(key, "totem.transport" | "totem.link_mode"),
    };
    // A new name takes effect at the next start by design.
    let is_ignored = matches!(key, "totem.cluster_name" | "quorum.cancel_wait_for_all")
        || key.starts_with("nodelist.");
    SECTIONS.iter().any(|it| key.starts_with(it)) && !is_derived && !is_ignored
}

fn differs(key: &str, file: Option<&String>, engine: Option<&String>) -> bool {
    if key == VERSION {
        // Only an engine with a lower version than its peers exits.
        let [file, engine] = [file, engine].map(|it| it.and_then(|it| it.parse::<u64>().ok()));
        return file.is_some_and(|it| it > 0) && file < engine;
    }
    let default = match key {
        "quorum_votes" => Some("1"),
        "quorum.two_node" => Some("0"),
        "totem.transport" => Some("knet"),
        _ => None,
    };
    file.map(String::as_str).or(default) != engine.map(String::as_str).or(default)
}

/// The keys of each node, without their prefix.
pub(crate) fn nodes(keys: &Keys) -> Vec<Keys> {
    let mut nodes: BTreeMap<&str, Keys> = BTreeMap::new();
    for (key, value) in keys {
        if let Some((at, key)) =
            key.strip_prefix("nodelist.node.").and_then(|it| it.split_once('.'))
        {
            nodes.entry(at).or_default().insert(key.into(), value.clone());
        }
    }
    nodes.into_values().collect()
}

/// The order of the nodes does not matter. An engine derives a missing id from the address.
fn of_nodes(file: &[Keys], mut engine: Vec<Keys>) -> BTreeSet<Difference> {
    let name = |node: &Keys| {
        let names = ["name", "ring0_addr", "nodeid"].into_iter().find_map(|it| node.get(it));
        names.cloned().unwrap_or_default()
    };
    let mut found = BTreeSet::new();
    for node in file {
        let is_same = |it: &Keys| match node.get("nodeid") {
            Some(id) => it.get("nodeid") == Some(id),
            None => name(it) == name(node),
        };
        let Some(at) = engine.iter().position(is_same) else {
            found.insert(Difference::NewNode(name(node)));
            continue;
        };
        let loaded = engine.remove(at);
        for key in node.keys().chain(loaded.keys()) {
            if key != "nodeid" && differs(key, node.get(key), loaded.get(key)) {
                found.insert(Difference::OfNode { node: name(&loaded), key: key.clone() });
            }
        }
    }
    found.extend(engine.iter().map(|it| Difference::MissingNode(name(it))));
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::Machine;

    const A: &str = "node {\nname: a\nnodeid: 1\nring0_addr: 10.0.0.1\n}\n";
    const B: &str = "node {\nname: b\nnodeid: 2\nring0_addr: 10.0.0.2\n}\n";
    const DEVICE: &str = "device {\nmodel: net\nvotes: 1\nnet {\nhost: w\n}\n}\n";

    fn keys(text: &str) -> Keys {
        let mut parsed = Parsed::default();
        crate::parse::parse("test", text.as_bytes(), &Machine, &mut parsed).unwrap();
        keys_of(&parsed)
    }

    /// The differences after an edit of the file. `!` marks those that affect the membership.
    fn after(old: &str, new: &str) -> String {
        let file = format!(
            "totem {{\nversion: 2\ncluster_name: c\ntoken: 3000\nconfig_version: 5\n}}\n\
             quorum {{\nprovider: corosync_votequorum\n{DEVICE}}}\nnodelist {{\n{A}{B}}}\n\
             logging {{\ndebug: off\n}}\n"
        );
        assert!(file.contains(old), "{old}");
        let mut engine = keys(&file);
        for added in [
            "nodelist.local_node_pos",
            "totem.interface.0.bindnetaddr",
            "quorum.cancel_wait_for_all",
        ] {
            engine.insert(added.into(), "0".into());
        }
        let found = differences(&keys(&file.replace(old, new)), &engine);
        let text =
            |it: &Difference| format!("{it}{}", if it.affects_membership() { "!" } else { "" });
        Vec::from_iter(found.iter().map(text)).join(", ")
    }

    #[test]
    fn each_setting_that_differs_is_named() {
        for (old, new, expected) in [
            (B, "", "the node list (it lacks b)!"),
            ("nodeid: 2", "nodeid: 3", "the node list (it lacks b)!, the node list (it adds b)!"),
            ("name: b", "name: c", "name of b!"),
            ("name: b", "name: b\nquorum_votes: 2", "quorum_votes of b!"),
            (DEVICE, "two_node: 1\n", "quorum.device!, quorum.two_node!"),
            ("host: w", "host: x", "quorum.device.net.host"),
            ("token: 3000", "token: 1000", "totem.token"),
            ("token: 3000\n", "", "totem.token"),
            ("config_version: 5", "config_version: 4", "totem.config_version!"),
        ] {
            assert_eq!(after(old, new), expected);
        }
    }

    #[test]
    fn an_edit_without_an_effect_on_the_ring_is_ignored() {
        for (old, new) in [
            (&*format!("{A}{B}"), &*format!("# Sorted.\n{B}{A}")),
            ("nodeid: 2\n", ""),
            ("name: b", "name: b\nquorum_votes: 1"),
            ("cluster_name: c", "cluster_name: d\ntransport: knet"),
            ("config_version: 5", "config_version: 6"),
            ("debug: off", "debug: on"),
        ] {
            assert_eq!(after(old, new), "", "{new}");
        }
    }
}
