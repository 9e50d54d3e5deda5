//! Prepares the report of this engine's death, which [`send`] sends from another process.
//!
//! Source: `spec/engine-death.md` §3.

mod file;
pub(super) mod send;

use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use base::{NodeId, Time, paths};
use health::death::Runs;
use totem::Srp;

use self::file::ReportFile;
use super::{files, process};
use crate::death::Reports;
use crate::engine::Engine;
use crate::transport::{Route, Transport};

/// Waits until its input closes. A shell needs less memory than a second copy of this executable.
/// The command is in variables, so that a search for the engine's process does not find the shell.
const WAITER: &str = r#"trap '' HUP INT TERM; read -r _; exec "$PROGRAM" $ARGUMENTS"#;

pub(super) struct Reporter {
    pub(super) core: Reports,
    /// `None` until the first attempt to write the file.
    routes: Option<Vec<Route>>,
    file: Option<ReportFile>,
    waiter: Option<Child>,
}

impl Reporter {
    pub(super) fn new(me: NodeId) -> io::Result<Reporter> {
        Ok(Reporter {
            core: Reports::new(Runs::new(me, files::secret_seed()?), send::has_watchdog()),
            routes: None,
            file: None,
            waiter: None,
        })
    }

    /// Keeps the file up to date with the members, the links and the settings.
    pub(super) fn check(
        &mut self,
        now: Time,
        engine: &Engine,
        ring: &mut Srp,
        transport: &Transport,
        feeds_watchdog: bool,
    ) {
        let before = self.core.why_disabled();
        self.core.check(now, engine, ring, feeds_watchdog || paths::SBD_PID.path().exists());
        let why_disabled = self.core.why_disabled();
        if why_disabled != before {
            match why_disabled {
                Some(why) => base::info!(
                    sub: "MAIN",
                    "If this engine dies, its peers will wait for the timeouts: {why}"
                ),
                None => base::info!(sub: "MAIN", "If this engine dies, this host will report it"),
            }
        }
        if why_disabled.is_some() && self.routes.is_none() {
            return;
        }
        let routes = self.core.recipients().flat_map(|node| transport.routes(node)).collect();
        if let Err(error) = self.store(routes) {
            self.cancel();
            base::warning!(
                sub: "MAIN",
                "Cannot prepare the report of this engine's death: {error}. Its peers would wait \
                 for the timeouts. Check that /bin/sh runs and {} can be written, then restart \
                 corosync",
                &*paths::DEATH_REPORT
            );
        }
        if self.waiter.take_if(|it| !matches!(it.try_wait(), Ok(None))).is_some() {
            base::warning!(
                sub: "MAIN",
                "The process that waits for this engine's death has ended. Until corosync is \
                 restarted, only its systemd unit can send the report"
            );
        }
    }

    fn store(&mut self, routes: Vec<Route>) -> io::Result<()> {
        if self.routes.as_ref() == Some(&routes) {
            return Ok(());
        }
        let is_first = self.routes.is_none();
        let routes = self.routes.insert(routes);
        // Only once: starting a process may wait for the disk, and the token with it.
        if is_first {
            self.file = Some(ReportFile::create(paths::DEATH_REPORT.path())?);
            self.waiter = Some(start_waiter()?);
        }
        self.file.as_ref().map_or(Ok(()), |file| file.write(self.core.report(), routes))
    }

    /// No report will be sent for this run.
    pub(super) fn cancel(&mut self) {
        self.routes = Some(Vec::new());
        if let Some(file) = self.file.take() {
            // Either is enough.
            let _ = (file.clear(), std::fs::remove_file(&paths::DEATH_REPORT));
        }
        if let Some(mut waiter) = self.waiter.take() {
            // This fails only if it has ended already.
            let _ = waiter.kill().and_then(|()| waiter.wait());
        }
    }
}

fn start_waiter() -> io::Result<Child> {
    let waiter = Command::new("/bin/sh")
        .args(["-c", WAITER, "engine-death-reporter"])
        .env("PROGRAM", base::program::path())
        .env("ARGUMENTS", format!("corosync {}", send::OPTION))
        .current_dir("/")
        .process_group(0)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()?;
    process::reset_scheduling(waiter.id());
    Ok(waiter)
}
