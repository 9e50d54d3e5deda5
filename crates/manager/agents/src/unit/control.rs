//! Puts a unit under the cluster's control for its start, and releases it after its stop.
//!
//! A reload of systemd takes longer than most starts, and grows with the number of units. systemd
//! needs none for a unit that is not in its memory, and drops an inactive one unless that has failed
//! or another unit names it. So a start or stop waits for a reload only if systemd would otherwise
//! use outdated files.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use dbus::{CallError, Value};

use super::drop_ins::DropIns;
use super::service::{elements, number};
use super::{Exit, Progress, Systemd};

/// The action that follows the stop of a unit that stays in systemd's memory.
pub(super) const RELEASE: &str = "release";
/// A recovery starts the unit again within this time, and needs no reload then.
pub(super) const RELEASE_DELAY: Duration = Duration::from_secs(1);

/// Only a reload runs the generators again, such as those for init scripts and `/etc/fstab`.
fn is_generated(unit: &str) -> bool {
    let folder = |name| base::paths::RUN.path().join("systemd").join(name);
    let template = unit.split_once('@').zip(Path::new(unit).extension());
    let template = template.map(|((name, _), kind)| format!("{name}@.{}", kind.display()));
    let mut folders = ["generator", "generator.early", "generator.late"].map(folder).into_iter();
    folders.any(|it| it.join(unit).exists() || template.iter().any(|name| it.join(name).exists()))
}

fn release_later(unit: &str) -> std::io::Result<()> {
    let mut helper = base::program::command("systemd-unit");
    helper.args([RELEASE, unit]).process_group(0);
    helper.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().map(drop)
}

impl Systemd<'_> {
    /// Reloads systemd if the start needs that. Returns the result if it has performed the start, too:
    /// each question about a unit that is not in memory would make systemd read its files again.
    pub(super) fn take_control(&mut self, files: &DropIns<'_>) -> Result<Option<Exit>, CallError> {
        let unit = files.unit;
        // The start reports an invalid name, or an unreachable systemd.
        if let Ok(Some(path)) = self.path_in_memory(unit) {
            if self.is_current(&path, files)? {
                return Ok(None);
            }
        } else if !is_generated(unit)
            && let Ok(job) = self.queue_job("StartUnit", unit)
        {
            let path = self.load(unit)?;
            // systemd finds a new folder by its parent's date, which may be that of the change before.
            if !self.has_loaded(&path, files)? {
                self.try_reload();
            }
            return self.result_of_job(&job, unit, &path, false).map(Some);
        }
        self.try_reload();
        Ok(None)
    }

    /// No error with a file fails the stop, because a node with a full disk would be fenced.
    pub(super) fn stop_and_release(
        &mut self,
        files: &DropIns<'_>,
        path: &str,
        progress: &mut Progress<'_>,
    ) -> Result<Exit, CallError> {
        let is_current = self.is_current(path, files).unwrap_or(false);
        let _ = files.remove_mark();
        if !is_current {
            self.try_reload();
        }
        let end = self.stop(files.unit, path, progress)?;
        let _ = files.remove_all();
        // No process of ours may outlast Pacemaker.
        if self.has_outdated(files).unwrap_or(true)
            && (self.pacemaker_jobs().is_ok_and(|it| !it.is_empty())
                || release_later(files.unit).is_err())
        {
            self.try_reload();
        }
        Ok(end)
    }

    pub(super) fn release(&mut self, files: &DropIns<'_>) -> Result<(), CallError> {
        if self.has_outdated(files)? { self.reload() } else { Ok(()) }
    }

    pub(super) fn reload(&mut self) -> Result<(), CallError> {
        self.manager("Reload", &[]).map(drop)
    }

    /// Waiting out `ReloadLimitBurst` would use up the time of the start or stop.
    fn try_reload(&mut self) {
        let _ = self.reload();
    }

    fn has_loaded(&mut self, path: &str, files: &DropIns<'_>) -> Result<bool, CallError> {
        let loaded = self.property(path, "DropInPaths")?;
        Ok(files.are_loaded(elements(&loaded).iter().filter_map(Value::text)))
    }

    /// Whether a reload would leave the unit as it is.
    fn is_current(&mut self, path: &str, files: &DropIns<'_>) -> Result<bool, CallError> {
        Ok(!is_generated(files.unit)
            && self.has_loaded(path, files)?
            && self.property(path, "LoadState")?.text() == Some("loaded")
            && number(&self.property(path, "NeedDaemonReload")?) == Some(0))
    }

    /// Whether the unit is in systemd's memory, with other drop-ins of ours than those that exist.
    fn has_outdated(&mut self, files: &DropIns<'_>) -> Result<bool, CallError> {
        match self.path_in_memory(files.unit)? {
            Some(path) => self.has_loaded(&path, files).map(|it| !it),
            None => Ok(false),
        }
    }
}
