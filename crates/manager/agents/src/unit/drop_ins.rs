//! The drop-in files of a unit that the cluster runs.
//!
//! The name of each file determines its content. So the names that systemd has loaded show whether
//! it needs a reload.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use super::PACEMAKER_UNITS;

/// The file that marks a unit as started by the cluster.
const MARK: &str = "50-pacemaker.conf";
/// The last name has precedence, also over `override.conf`.
const TIMEOUTS: &str = "zz-quorate-";
const START_TIMEOUT: &str = "zz-quorate-start-";

/// Whether the cluster runs a unit for which systemd has loaded these drop-ins. systemd may still
/// list those of a unit that has just stopped.
pub(super) fn has_mark<'a>(mut loaded: impl Iterator<Item = &'a str>) -> bool {
    loaded.any(|it| it.ends_with(MARK) && Path::new(it).exists())
}

pub(super) struct DropIns<'a> {
    pub unit: &'a str,
    folder: PathBuf,
}

fn is_ours(name: &str) -> bool {
    name == MARK || name.starts_with(TIMEOUTS) && name.ends_with(".conf")
}

impl<'a> DropIns<'a> {
    /// `units` is systemd's folder for the units of this boot.
    pub fn new(units: &Path, unit: &'a str) -> DropIns<'a> {
        DropIns { unit, folder: units.join(format!("{unit}.d")) }
    }

    /// The name and content of the file for a timeout. To systemd, 0 would mean no limit.
    fn timeout(&self, job: &str, seconds: u32) -> Option<(String, String)> {
        (seconds > 0 && self.unit.ends_with(".service")).then(|| {
            let name = format!("{TIMEOUTS}{}-{seconds}.conf", job.to_lowercase());
            (name, format!("[Service]\nTimeout{job}Sec={seconds}\n"))
        })
    }

    pub fn set_for_start(&self, start_s: u32, stop_s: u32) -> Result<(), String> {
        let unit = self.unit;
        let mut text =
            format!("[Unit]\nDescription=Cluster Controlled {unit}\nBefore={PACEMAKER_UNITS}\n");
        if unit.ends_with(".service") {
            text.push_str("\n[Service]\nRestart=no\n");
        }
        let timeouts =
            self.timeout("Start", start_s).into_iter().chain(self.timeout("Stop", stop_s));
        self.set(&timeouts.chain([(MARK.into(), text)]).collect(), |_| false)
    }

    /// The stop timeout may have changed since the start.
    pub fn set_for_stop(&self, stop_s: u32) -> Result<(), String> {
        let stays = |name: &str| name == MARK || name.starts_with(START_TIMEOUT);
        self.set(&self.timeout("Stop", stop_s).into_iter().collect(), stays)
    }

    pub fn remove_mark(&self) -> Result<(), String> {
        self.set(&BTreeMap::new(), |name| name != MARK)
    }

    pub fn remove_all(&self) -> Result<(), String> {
        self.set(&BTreeMap::new(), |_| false)
    }

    /// Whether our files among these paths are exactly those that exist.
    pub fn are_loaded<'p>(&self, loaded: impl Iterator<Item = &'p str>) -> bool {
        let name = |path: &'p str| Path::new(path).strip_prefix(&self.folder).ok()?.to_str();
        let ours = BTreeSet::from_iter(loaded.filter_map(name).filter(|it| is_ours(it)));
        ours.into_iter().eq(self.names().iter().map(String::as_str))
    }

    fn names(&self) -> BTreeSet<String> {
        let entries = fs::read_dir(&self.folder).into_iter().flatten().flatten();
        entries
            .filter_map(|it| it.file_name().into_string().ok())
            .filter(|it| is_ours(it))
            .collect()
    }

    fn set(
        &self,
        files: &BTreeMap<String, String>,
        stays: impl Fn(&str) -> bool,
    ) -> Result<(), String> {
        let explain = |name: &str, error: io::Error| {
            let text = error.raw_os_error().map(crate::exit_status::error_text);
            format!("{}: {}", self.folder.join(name).display(), text.unwrap_or(error.to_string()))
        };
        for name in self.names().iter().filter(|it| !files.contains_key(*it) && !stays(it)) {
            match fs::remove_file(self.folder.join(name)) {
                Err(error) if error.kind() != ErrorKind::NotFound => {
                    return Err(explain(name, error));
                }
                _ => {}
            }
        }
        files
            .iter()
            .try_for_each(|(name, text)| self.write(name, text).map_err(|it| explain(name, it)))
    }

    fn write(&self, name: &str, text: &str) -> io::Result<()> {
        let (path, new) = (self.folder.join(name), self.folder.join(format!("{name}.new")));
        let old = fs::read(&path).ok();
        if old.as_deref() == Some(text.as_bytes()) {
            return Ok(());
        }
        fs::create_dir_all(&self.folder)?;
        let mut file = File::create(&new)?;
        file.write_all(text.as_bytes())?;
        // systemd warns of a file that not everybody can read.
        file.set_permissions(fs::Permissions::from_mode(0o644))?;
        // systemd may still have the file of the last start. A newer one would make it ask for a reload.
        if old.is_none() {
            file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(1))?;
        }
        // systemd must not load a part of it.
        fs::rename(new, path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(files: &DropIns<'_>) -> String {
        Vec::from_iter(files.names()).join(" ")
    }

    #[test]
    fn a_unit_has_its_timeouts_until_its_stop_has_ended() {
        let units = tempfile::tempdir().unwrap();
        let files = DropIns::new(units.path(), "a b\\x2d.service");
        files.set_for_start(120, 300).unwrap();
        let read = |name: &str| fs::read_to_string(files.folder.join(name)).unwrap();
        assert_eq!(read("zz-quorate-stop-300.conf"), "[Service]\nTimeoutStopSec=300\n");
        assert!(read(MARK).ends_with("Restart=no\n"));
        // Release 0.4.0 wrote the first, and an administrator the second.
        for name in ["zz-quorate-timeouts.conf", "override.conf"] {
            fs::write(files.folder.join(name), "own").unwrap();
        }
        files.set_for_stop(60).unwrap();
        files.remove_mark().unwrap();
        assert_eq!(names(&files), "zz-quorate-start-120.conf zz-quorate-stop-60.conf");
        files.remove_all().unwrap();
        assert_eq!((names(&files), read("override.conf")), (String::new(), "own".into()));

        let timer = DropIns::new(units.path(), "x.timer");
        timer.set_for_start(120, 300).unwrap();
        assert_eq!(names(&timer), MARK);
    }

    #[test]
    fn systemd_must_have_exactly_the_files_that_exist() {
        let units = tempfile::tempdir().unwrap();
        let files = DropIns::new(units.path(), "x.service");
        let [mark, stop, own] = [MARK, "zz-quorate-stop-60.conf", "override.conf"]
            .map(|name| files.folder.join(name).display().to_string());
        let are_loaded = |paths: &[&String]| files.are_loaded(paths.iter().map(|it| it.as_str()));
        assert!(are_loaded(&[&own]) && !are_loaded(&[&mark]) && !has_mark([&*mark].into_iter()));
        files.set_for_start(0, 60).unwrap();
        assert!(are_loaded(&[&mark, &own, &stop]) && has_mark([&*mark].into_iter()));
        assert!(!are_loaded(&[&mark]));
        files.set_for_start(0, 61).unwrap();
        assert!(!are_loaded(&[&mark, &stop]));
    }
}
