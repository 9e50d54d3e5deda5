//! Checks that all built-in paths are defined in `base::paths`. Otherwise a node under
//! `QUORATE_ROOT` would use the machine's files.

use std::path::{Path, PathBuf};

/// Exempt files, with the reason.
const OTHERS: &[(&str, &str)] = &[
    ("base/src/paths.rs", "the table"),
    ("admin/src/source.rs", "the user's folder for temporary files"),
    ("crm/src/script/model.rs", "the machine's distribution"),
    ("quorate/src/pages.rs", "texts"),
    ("agents/src/unit/definition.rs", "systemd's folders for services"),
    ("push/src/protected.rs", "the paths of services"),
    ("readiness/src/files.rs", "the paths of services"),
    ("readiness/src/proposals/files.rs", "the paths of services"),
    ("readiness/src/proposals/package.rs", "the paths of services"),
    ("readiness/src/unit_extras.rs", "the paths of services"),
    ("readiness/src/usage/observe.rs", "the paths of services"),
    ("readiness/src/units.rs", "the paths of services"),
    ("scheduler/src/bundle.rs", "paths in containers"),
    ("tools/src/crm_report/collect.rs", "the machine's distribution"),
];
/// Exempt crates, which do not run as part of a node.
const CRATES: [&str; 3] = ["import", "install", "lab"];
/// System folders. A path below one of them must come from `base::paths`.
const FOLDERS: [&str; 5] = ["/etc/", "/var/", "/run/", "/tmp/", "/dev/shm/"];

pub(crate) fn sources(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap();
        let is_test_code = name.contains("test");
        if path.is_dir() && !is_test_code {
            sources(&path, found);
        } else if name.ends_with(".rs") && !is_test_code {
            found.push(path);
        }
    }
}

/// Returns the string literals in a line that are paths under [`FOLDERS`].
fn paths_in(line: &str) -> impl Iterator<Item = &str> {
    let is_path = |text: &&str| {
        let is_plain = text.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c));
        is_plain && FOLDERS.iter().any(|folder| format!("{text}/").starts_with(folder))
    };
    line.split('"').skip(1).step_by(2).filter(is_path)
}

#[test]
fn paths_are_in_the_table() {
    let mut files = Vec::new();
    for (name, folder) in crate::crates() {
        if !CRATES.contains(&name.as_str()) && !folder.starts_with(crate::repository().join("dev"))
        {
            sources(&folder.join("src"), &mut files);
        }
    }
    assert!(files.len() > 200, "only {} files were found", files.len());
    let mut unlisted = Vec::new();
    for file in files {
        let name = file.strip_prefix(crate::repository()).unwrap().to_str().unwrap();
        if OTHERS.iter().any(|(other, _)| name.ends_with(other)) {
            continue;
        }
        let text = std::fs::read_to_string(&file).unwrap();
        let lines = text.lines().take_while(|line| !line.starts_with("#[cfg(test)]"));
        let code = lines.filter(|line| !line.trim_start().starts_with("//"));
        unlisted.extend(code.flat_map(paths_in).map(|path| format!("{name}: {path}")));
    }
    assert!(unlisted.is_empty(), "make these rows of base::paths:\n{}", unlisted.join("\n"));
}
