//! Finds another mount of a new service's device or folder, now or at the next boot.

use std::path::{Path, PathBuf};
use std::time::Duration;

use agents::boot;
use agents::units::Units;
use plans::service::Mount;
use programs::Program;
use serde::Deserialize;
use status::readiness::CheckResult::{Fails, Risk};
use status::readiness::Note;

use crate::checker::device_path;
use crate::files;

const TIMEOUT: Duration = Duration::from_secs(10);

/// The types that blkid(8) names as mount(8) does.
const DISK_TYPES: [&str; 9] =
    ["btrfs", "ext2", "ext3", "ext4", "f2fs", "gfs2", "ocfs2", "vfat", "xfs"];

#[derive(Deserialize)]
struct Table {
    filesystems: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    source: Option<String>,
    target: Option<String>,
    options: Option<String>,
}

impl Entry {
    fn is_manual(&self) -> bool {
        let has = |option| self.options.iter().flat_map(|it| it.split(',')).any(|it| it == option);
        has("noauto") && !has("x-systemd.automount")
    }
}

/// A table in the format of fstab(5), as mount(8) reads it.
fn table(file: &Path) -> Result<Vec<Entry>, String> {
    if !file.exists() {
        return Ok(Vec::new());
    }
    let options =
        ["--json", "--list", "--nofsroot", "--output=SOURCE,TARGET,OPTIONS", "--tab-file"];
    let findmnt = Program::new("findmnt").args(options).arg(file);
    let output = findmnt.output(TIMEOUT).map_err(|it| it.to_string())?;
    // It fails without a message if the table is empty.
    if output.stdout.is_empty() && output.status.code() == Some(1) && output.stderr.is_empty() {
        return Ok(Vec::new());
    }
    let table = serde_json::from_str::<Table>(&String::from_utf8_lossy(&output.stdout));
    table.map(|it| it.filesystems).map_err(|_| {
        format!("findmnt has failed: {}", String::from_utf8_lossy(&output.stderr).trim())
    })
}

/// The mount that a service is to get.
pub(crate) struct NewMount<'a> {
    mount: Mount<'a>,
    device: PathBuf,
    folder: PathBuf,
    /// The folder of the service's current mount.
    own: Option<PathBuf>,
}

impl<'a> NewMount<'a> {
    pub fn new(mount: Mount<'a>, own: Option<Mount<'_>>) -> NewMount<'a> {
        NewMount {
            mount,
            device: files::resolved(device_path(mount.device)),
            folder: files::resolved(mount.folder),
            own: own.map(|it| files::resolved(it.folder)),
        }
    }

    /// The folder or block device that it shares with another mount.
    fn shared(&self, source: &str, target: &str) -> Option<&'a str> {
        // Resolving the folder of an unrelated mount could hang.
        let (source, target) = (device_path(source), Path::new(target));
        if self.own.as_deref() == Some(target) {
            None
        } else if target == self.folder || target == Path::new(self.mount.folder) {
            Some(self.mount.folder)
        } else {
            (source.starts_with("/dev/") && files::resolved(source) == self.device)
                .then_some(self.mount.device)
        }
    }

    fn listed(&self, file: &Path) -> Result<Option<&'a str>, String> {
        let mut all = table(file)?.into_iter().filter(|it| !it.is_manual());
        Ok(all.find_map(|it| self.shared(&it.source?, &it.target?)))
    }

    fn in_unit(&self, units: &Units) -> Result<Option<String>, String> {
        for name in units.mounts()? {
            let Some((source, target)) = &units.get(&name)?.mount else { continue };
            if let Some(shared) = self.shared(source, target)
                && !boot::starts(units, &name, &[])?.is_empty()
            {
                return Ok(Some(format!(
                    "{name} mounts {shared} at boot, and a second mount destroys data; disable or \
                     remove that unit, and run `systemctl daemon-reload`"
                )));
            }
        }
        Ok(None)
    }

    /// A refusal if the device has another type. A device that this node cannot read gets none.
    pub fn other_type(&self) -> Option<Note> {
        let Mount { device, kind, .. } = self.mount;
        DISK_TYPES.contains(&kind).then_some(())?;
        let options = ["--probe", "--output=value", "--match-tag=TYPE", "--"];
        let found = Program::new("blkid").args(options).arg(&self.device).text(TIMEOUT).ok()?;
        let found = found.trim();
        let fits = found.is_empty() || found == kind || kind == "ext4" && found.starts_with("ext");
        (!fits).then(|| {
            Fails
                .note(format!("{device} contains {found}, not {kind}; correct the type in --mount"))
        })
    }

    /// A warning if the mount would hide files. They may be the data, or a package's empty database.
    pub fn hidden_files(&self) -> Option<Note> {
        (self.own.as_ref() != Some(&self.folder)).then_some(())?;
        std::fs::read_dir(&self.folder).ok()?.next()?.ok()?;
        let Mount { device, folder, .. } = self.mount;
        Some(Risk.note(format!(
            "the mount hides the files in {folder}; if the service needs them, copy them to \
             {device} first"
        )))
    }

    /// The reasons to refuse it, and the errors of the checks that gave no answer.
    pub fn conflicts(&self, units: Option<&Units>) -> (Vec<Note>, Vec<Note>) {
        let listed = |file: &Path, effect: &str| {
            Ok(self.listed(file)?.map(|shared| format!("{shared} {effect}")))
        };
        let now = listed("/proc/self/mounts".as_ref(), "is mounted; unmount it first");
        // systemd has no unit for a line that was added after its last reload.
        let effect = "is in fstab, and a second mount destroys data; remove it there";
        let at_boot = match (listed(base::paths::FSTAB.path(), effect), units) {
            (Ok(None), Some(units)) => self.in_unit(units),
            (found, _) => found,
        };
        let (mut refusals, mut errors) = (Vec::new(), Vec::new());
        for result in [now, at_boot] {
            match result {
                Ok(found) => refusals.extend(found.map(|it| Fails.note(it))),
                Err(why) => errors.push(Fails.note(format!(
                    "cannot check for a second mount of {}: {why}",
                    self.mount.device
                ))),
            }
        }
        (refusals, errors)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_type_of_file_system_is_refused() {
        let disk = tempfile::NamedTempFile::new().unwrap();
        disk.as_file().set_len(4 << 20).unwrap();
        let refusal = |kind: &str| {
            let text = format!("{}:/mnt:{kind}", disk.path().display());
            NewMount::new(Mount::parse(&text).unwrap(), None).other_type()
        };
        assert_eq!(refusal("xfs"), None);
        Program::new("mkfs.ext3").arg("-q").arg(disk.path()).text(TIMEOUT * 6).unwrap();
        assert!(refusal("xfs").unwrap().text.contains("contains ext3, not xfs"));
        assert_eq!(["ext3", "ext4", "auto"].map(refusal), [None, None, None]);
    }

    #[test]
    fn files_below_a_new_mount_are_reported() {
        let folder = tempfile::tempdir().unwrap();
        let text = format!("/dev/sdz:{}:ext4", folder.path().display());
        let note = |own| NewMount::new(Mount::parse(&text).unwrap(), own).hidden_files();
        assert_eq!(note(None), None);
        std::fs::write(folder.path().join("data"), "").unwrap();
        assert!(note(None).unwrap().text.starts_with("the mount hides the files in"));
        assert_eq!(note(Mount::parse(&text)), None);
    }

    #[test]
    fn a_second_mount_is_found_in_any_spelling() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let listed = |line: &str, device: &str, own: &str| {
            std::fs::write(&file, format!("{line}\n")).unwrap();
            let text = format!("{device}:/no where:ext4");
            let mount = NewMount::new(Mount::parse(&text).unwrap(), Mount::parse(own));
            mount.listed(file.path()).unwrap().map(str::to_owned)
        };
        for (line, device) in [
            ("LABEL=\"shop\"\t/mnt ext4 defaults 0 2\r", "/dev/disk/by-label/shop"),
            ("LABEL=my\\040shop /mnt ext4 defaults", "/dev/disk/by-label/my\\x20shop"),
            ("PARTUUID=0a1b-01 /mnt ext4 nofail", "/dev/disk/by-partuuid/0a1b-01"),
            ("PARTLABEL=shop /mnt ext4 nofail", "/dev/disk/by-partlabel/shop"),
            ("ID=wwn-1 /mnt ext4 nofail", "/dev/disk/by-id/wwn-1"),
            ("/dev/disk/by-uuid/77aa /mnt ext4 noauto,x-systemd.automount", "UUID=77aa"),
        ] {
            assert_eq!(listed(line, device, "").as_deref(), Some(device), "{line}");
        }
        for (line, own, found) in [
            ("/dev/sdz /no\\040where/ xfs", "", Some("/no where")),
            ("LABEL=shop /mnt ext4 ro,noauto", "", None),
            ("#LABEL=shop /no\\040where ext4", "", None),
            ("LABEL=shop /old ext4", "LABEL=shop:/old:ext4", None),
        ] {
            assert_eq!(listed(line, "LABEL=shop", own).as_deref(), found, "{line}");
        }
    }
}
