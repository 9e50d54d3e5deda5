//! The crate table in each group's README must match the manifests.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// The groups, from the lowest to the highest.
const PAGES: [&str; 7] = [
    include_str!("../../../crates/common/README.md"),
    include_str!("../../../crates/engine/README.md"),
    include_str!("../../../crates/manager/README.md"),
    include_str!("../../../crates/ais/README.md"),
    include_str!("../../../crates/operate/README.md"),
    include_str!("../../../crates/front/README.md"),
    include_str!("../../README.md"),
];

/// The rows of the tables: a crate and the crates that it uses.
fn layers() -> Vec<(&'static str, BTreeSet<&'static str>)> {
    let row = |line: &'static str| {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        (cells[1].trim_matches('`'), cells[3].split(", ").filter(|name| *name != "–").collect())
    };
    let rows = |page: &'static str| {
        let (_, table) = page.split_once("| crate | purpose | uses |\n|---|---|---|\n").unwrap();
        table.lines().take_while(|line| !line.is_empty()).map(row)
    };
    PAGES.into_iter().flat_map(rows).collect()
}

/// The names in `[dependencies]`. Tests may use any crate.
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
    let read = |(name, folder): (String, PathBuf)| {
        Some((name, std::fs::read_to_string(folder.join("Cargo.toml")).ok()?))
    };
    let mut manifests: BTreeMap<String, String> =
        crate::crates().into_iter().filter_map(read).collect();
    // The executable is above all groups.
    manifests.remove("quorate");
    let layers = layers();
    let mut wrong = Vec::new();
    for name in manifests.keys().filter(|name| layers.iter().all(|(known, _)| known != name)) {
        wrong.push(format!("{name} is not in the table"));
    }
    for (name, allowed) in &layers {
        let Some(manifest) = manifests.get(*name) else {
            wrong.push(format!("{name} is in the table, but has no manifest"));
            continue;
        };
        let used: BTreeSet<&str> = dependencies(manifest)
            .into_iter()
            .filter(|used| manifests.contains_key(*used))
            .collect();
        wrong.extend(used.difference(allowed).map(|used| format!("{name} must not use {used}")));
        let gone = allowed.difference(&used);
        wrong.extend(
            gone.map(|gone| format!("{name} no longer uses {gone}: remove it from the table")),
        );
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn crates_use_only_earlier_rows() {
    let mut below = BTreeSet::new();
    for (name, allowed) in layers() {
        for used in allowed {
            assert!(below.contains(used), "{name} uses {used}, which is not listed before it");
        }
        below.insert(name);
    }
}

#[test]
fn manifests_are_read() {
    let text = "[package]\nname = \"a\"\n\n[dependencies]\nb.workspace = true\nc = { path = \"c\" }\n\
                # d\n\n[dev-dependencies]\ne.workspace = true\n";
    assert_eq!(dependencies(text), BTreeSet::from(["b", "c"]));
}
