//! Which crate may use which. A new arrow is a decision: it belongs into this table and into
//! ARCHITECTURE.md, or the code belongs elsewhere.
#![allow(clippy::unwrap_used, reason = "a test that cannot be set up fails")]

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// From the ground up: a crate, and those it uses. Each stands below the crates that use it, so no
/// arrow points up.
const LAYERS: &[(&str, &[&str])] = &[
    ("base", &[]),
    ("xml", &["base"]),
    ("qb", &["base"]),
    ("dbus", &["base"]),
    // cores
    ("totem", &["base"]),
    ("knet", &["base"]),
    ("cib", &["base", "xml"]),
    ("scheduler", &["base", "xml", "cib"]),
    // what talks to daemons, and what runs agents
    ("agents", &["base", "qb", "xml", "dbus"]),
    ("corosync-client", &["base", "qb"]),
    ("pacemaker-client", &["base", "xml", "qb", "cib"]),
    // the daemons
    ("corosync-conf", &["base", "totem", "knet"]),
    (
        "corosync",
        &["base", "xml", "qb", "dbus", "totem", "knet", "corosync-client", "corosync-conf"],
    ),
    (
        "pacemaker",
        &["base", "xml", "qb", "cib", "scheduler", "agents", "corosync-client", "pacemaker-client"],
    ),
    // what people's programs stand on
    ("status", &["base", "xml", "cib", "scheduler", "pacemaker-client"]),
    ("admin", &["base", "xml", "cib", "scheduler", "pacemaker-client", "status"]),
    ("doctor", &["base", "xml", "cib", "corosync-client", "corosync-conf", "corosync", "admin"]),
    (
        "setup",
        &[
            "base",
            "xml",
            "qb",
            "cib",
            "agents",
            "corosync-client",
            "corosync-conf",
            "corosync",
            "pacemaker-client",
            "status",
            "admin",
            "doctor",
        ],
    ),
    // faces: they know the libraries, and not each other
    (
        "tools",
        &["base", "xml", "qb", "cib", "scheduler", "agents", "pacemaker-client", "status", "admin"],
    ),
    (
        "crm",
        &[
            "base",
            "xml",
            "cib",
            "scheduler",
            "agents",
            "corosync-client",
            "corosync-conf",
            "corosync",
            "status",
            "admin",
            "doctor",
            "setup",
        ],
    ),
    ("import", &["base", "xml", "cib", "corosync-conf", "crm"]),
    ("install", &["base"]),
    ("packages", &["cib"]),
    ("needs", &[]),
    ("lab", &["base", "xml", "dbus", "scheduler", "agents", "corosync-client", "install"]),
    (
        "sim",
        &[
            "base",
            "xml",
            "totem",
            "knet",
            "cib",
            "scheduler",
            "agents",
            "pacemaker-client",
            "pacemaker",
        ],
    ),
    (
        "quorate",
        &[
            "base",
            "qb",
            "corosync",
            "pacemaker",
            "tools",
            "crm",
            "doctor",
            "setup",
            "import",
            "install",
            "lab",
            "sim",
        ],
    ),
];

/// The names in a manifest's table of dependencies. (Those of tests alone bind nobody.)
fn dependencies(manifest: &str) -> BTreeSet<&str> {
    let mut lines = manifest.lines().map(str::trim);
    lines.by_ref().find(|line| *line == "[dependencies]");
    lines
        .take_while(|line| !line.starts_with('['))
        .filter_map(|line| line.split(['.', '=', ' ']).next())
        .filter(|name| !name.is_empty() && !name.starts_with('#'))
        .collect()
}

#[test]
fn crates_use_only_what_the_table_allows() {
    let crates = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let mut manifests = BTreeMap::new();
    for entry in std::fs::read_dir(crates).unwrap() {
        let entry = entry.unwrap();
        if let Ok(text) = std::fs::read_to_string(entry.path().join("Cargo.toml")) {
            manifests.insert(entry.file_name().into_string().unwrap(), text);
        }
    }
    let mut wrong = Vec::new();
    for name in manifests.keys().filter(|name| LAYERS.iter().all(|(known, _)| known != name)) {
        wrong.push(format!("{name} is not in the table"));
    }
    for (name, allowed) in LAYERS {
        let Some(manifest) = manifests.get(*name) else {
            wrong.push(format!("{name} is in the table, and not in {}", crates.display()));
            continue;
        };
        let used: BTreeSet<&str> = dependencies(manifest)
            .into_iter()
            .filter(|used| manifests.contains_key(*used))
            .collect();
        let allowed: BTreeSet<&str> = allowed.iter().copied().collect();
        wrong.extend(used.difference(&allowed).map(|used| format!("{name} must not use {used}")));
        let gone = allowed.difference(&used);
        wrong.extend(gone.map(|gone| format!("{name} no longer uses {gone}: take it out")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn no_arrow_of_the_table_points_up() {
    let mut below = BTreeSet::new();
    for (name, allowed) in LAYERS {
        for used in *allowed {
            assert!(below.contains(used), "{name} uses {used}, which does not stand below it");
        }
        below.insert(*name);
    }
}

#[test]
fn manifests_are_read() {
    let text = "[package]\nname = \"a\"\n\n[dependencies]\nb.workspace = true\nc = { path = \"c\" }\n\
                # d\n\n[dev-dependencies]\ne.workspace = true\n";
    assert_eq!(dependencies(text), BTreeSet::from(["b", "c"]));
}
