//! The files of a service that must be equal on all nodes.

use std::path::Path;

use serde::{Deserialize, Serialize};

/// Marks a path of `--files` as each node's own.
pub const EXCLUDED: char = '!';
/// The limits for each declared path.
pub const BYTES_MAX: u64 = 64 << 20;
pub const FILES_MAX: usize = 10_000;

/// The values of `--files`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileSet {
    pub paths: Vec<String>,
    /// Files and folders below `paths` that may differ between the nodes.
    pub excluded: Vec<String>,
}

impl FileSet {
    pub fn new(values: &[String]) -> FileSet {
        let mut set = FileSet::default();
        for value in values {
            match value.strip_prefix(EXCLUDED) {
                Some(path) => set.excluded.push(path.into()),
                None => set.paths.push(value.clone()),
            }
        }
        set
    }

    pub fn excludes(&self, path: &Path) -> bool {
        self.excluded.iter().any(|it| path.starts_with(it))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exclusion_covers_a_whole_name_and_what_is_below_it() {
        let set = FileSet::new(&["/etc/app".into(), "!/etc/app/own/".into()]);
        assert_eq!(set.paths, ["/etc/app"]);
        let excludes = |path: &str| set.excludes(path.as_ref());
        assert!(excludes("/etc/app/own") && excludes("/etc/app/own/key"));
        assert!(!excludes("/etc/app/owner") && !excludes("/etc/app"));
    }
}
