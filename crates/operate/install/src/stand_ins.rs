//! The unit and the tool of the package `corosync-qdevice`, on hosts without it. pcs needs both in
//! every cluster with a quorum device.
//!
//! No package or manifest lists these files, so the distribution's package can overwrite them.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use crate::files::{self, below, with_path};

const TOOL: &str = "/usr/sbin/corosync-qdevice-tool";
const TOOL_TARGET: &str = "../bin/quorate";
const UNIT: &str = "/usr/lib/systemd/system/corosync-qdevice.service";
/// Identifies our unit, also that of another release.
const MARK: &str = "# Written by Quorate";
const UNIT_TEXT: &str = "\
# Written by Quorate, because pcs needs this unit. The package corosync-qdevice replaces it.
[Unit]
Description=Client of the quorum device
After=corosync.service

[Service]
Type=oneshot
ExecStart=/bin/sh -c 'echo This node has no /etc/corosync/witness.json. Copy it from another node, \
or install corosync-qdevice if the cluster uses corosync-qnetd.; exit 1'

[Install]
WantedBy=multi-user.target
";

/// Creates the missing files, and returns their paths.
pub(crate) fn create(root: &Path) -> io::Result<Vec<PathBuf>> {
    let is_missing = |path: &&str| below(root, Path::new(path)).symlink_metadata().is_err();
    // Without a merged /usr, the distribution's unit has another path.
    let has_unit = !is_missing(&UNIT.trim_start_matches("/usr"));
    let missing =
        [TOOL, UNIT].into_iter().filter(|it| is_missing(it) && !(*it == UNIT && has_unit));
    let make = |path: &str| {
        let file = below(root, Path::new(path));
        match path {
            TOOL => files::link(&file, Path::new(TOOL_TARGET)),
            _ => files::write(&file, UNIT_TEXT.as_bytes(), false),
        }
        .map(|()| path.into())
    };
    missing.map(make).collect()
}

pub(crate) fn remove(root: &Path) -> io::Result<()> {
    let [tool, unit] = [TOOL, UNIT].map(|path| below(root, Path::new(path)));
    let is_ours = [
        tool.read_link().is_ok_and(|target| target == Path::new(TOOL_TARGET)),
        fs::read(&unit).is_ok_and(|text| text.starts_with(MARK.as_bytes())),
    ];
    let mut ours = [tool, unit].into_iter().zip(is_ours).filter(|it| it.1);
    ours.try_for_each(|(path, _)| fs::remove_file(&path).map_err(with_path(&path)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_of_the_distribution_are_neither_replaced_nor_removed() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path();
        let [tool, unit] = [TOOL, UNIT].map(|path| below(root, Path::new(path)));
        assert_eq!(create(root).unwrap(), [TOOL, UNIT].map(PathBuf::from));
        assert!(create(root).unwrap().is_empty());
        remove(root).unwrap();
        assert!(!tool.is_symlink() && !unit.exists());
        for path in [&tool, &unit] {
            fs::write(path, "theirs").unwrap();
        }
        assert!(create(root).unwrap().is_empty());
        remove(root).unwrap();
        assert!([tool, unit].iter().all(|path| fs::read(path).unwrap() == b"theirs"));
    }
}
