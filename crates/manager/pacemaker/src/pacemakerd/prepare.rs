//! Startup: waits for the cluster engine, and prepares the daemons' directories and environment.
//!
//! Source: `spec/pacemaker-cluster.md` §11.1.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt, chown};
use std::path::Path;
use std::time::{Duration, Instant};

use base::CrmExit;
use base::paths::{self, HostPath};
use corosync_client::cmap::{Cmap, Value};
use qb::mainloop::Signals;

use super::env;
use crate::watchdog;

/// How long the cluster engine may take to answer.
const ENGINE_TIMEOUT: Duration = Duration::from_secs(15);
const ENGINE_RETRY: Duration = Duration::from_millis(100);
/// Directories owned by the cluster user, and the modes to create them with.
static DIRS: [(&HostPath, u32); 6] = [
    (&paths::CRM_RUN, 0o750),
    (&paths::PACEMAKER_STATE, 0o750),
    (&paths::CORES, 0o750),
    (&paths::BLACKBOX, 0o750),
    (&paths::CIB, 0o750),
    (&paths::SCHEDULER_INPUTS, 0o750),
];
/// Group-writable, as in the distributions' packages.
static LOG_DIR: (&HostPath, u32) = (&paths::PACEMAKER_LOGS, 0o770);

type Env = BTreeMap<String, String>;

/// Connects with retries, because the engine may still be starting. Returns `None` if a signal
/// requests shutdown first.
pub(super) fn wait_for_engine(signals: &Signals) -> Result<Option<Cmap>, (CrmExit, String)> {
    let begun = Instant::now();
    let mut logged = false;
    loop {
        match Cmap::connect() {
            Ok(cmap) => return Ok(Some(cmap)),
            Err(error) if begun.elapsed() > ENGINE_TIMEOUT => {
                let text = format!(
                    "Could not connect to Corosync: {error}. Start it with `systemctl start \
                     corosync`; if that fails, run `quorate doctor`"
                );
                return Err((CrmExit::Unavailable, text));
            }
            Err(error) => {
                if !logged {
                    base::notice!(
                        "Waiting for Corosync, for {} seconds at most: {error}",
                        ENGINE_TIMEOUT.as_secs()
                    );
                    logged = true;
                }
                std::thread::sleep(ENGINE_RETRY);
                while let Some((signal, _)) = signals.read() {
                    if matches!(signal, libc::SIGTERM | libc::SIGINT | libc::SIGQUIT) {
                        return Ok(None);
                    }
                }
            }
        }
    }
}

/// Grants the cluster group access to the engine's IPC. Most of the daemons run in that group.
/// `user` is the uid and gid of the cluster user.
pub(super) fn allow_cluster_group(cmap: &mut Cmap, user: Option<(u32, u32)>) {
    let Some((_, gid)) = user else { return };
    if let Err(error) = cmap.set(&format!("uidgid.gid.{gid}"), &Value::U8(1)) {
        base::warning!(
            "Could not grant group {gid} access to Corosync: {error}. Daemons that run as \
             hacluster may be unable to connect; add a uidgid section with this gid to \
             corosync.conf"
        );
    }
}

/// Adds the variables that the daemons and resource agents expect from pacemakerd.
pub(super) fn prepare_env(env: &mut Env, cmap: &mut Cmap) {
    env::set_option(env, "cluster_type", "corosync");
    env::set_option(env, "quorum_type", "corosync");
    env::set_option(env, "mcp", "true");
    let debug = match env::option(env, "debug") {
        Some(value) => value.to_owned(),
        None => {
            let value = cmap.get_str("logging.debug").ok().flatten();
            let on = value.is_some_and(|value| value == "on" || env::is_true(&value));
            if on { "1" } else { "0" }.to_owned()
        }
    };
    env::set_option(env, "debug", &debug);
    let facility = env::option(env, "logfacility").unwrap_or("daemon").to_owned();
    env::set_option(env, "logfacility", &facility);
    // Used for logging by the resource agents' shell library.
    env.insert("HA_LOGFACILITY".into(), facility);
    let logfile = env::option(env, "logfile").unwrap_or(&paths::DETAIL_LOG).to_owned();
    if logfile != "none" {
        env.insert("HA_LOGFILE".into(), paths::resolve(&logfile).to_string_lossy().into_owned());
    }
    let sbd = watchdog::sbd_pid().is_some();
    env::set_option(env, "watchdog", if sbd { "true" } else { "false" });
}

/// Creates missing directories. For existing ones, fixes the owner but keeps the mode, which the
/// administrator may have chosen.
pub(super) fn prepare_dirs(user: Option<(u32, u32)>) {
    for (dir, mode) in DIRS.into_iter().chain([LOG_DIR]) {
        if let Err(error) = prepare_dir(dir.path(), mode, user) {
            base::warning!(
                "Could not create directory {dir} or set its owner and mode: {error}. Make sure \
                 that it exists and belongs to hacluster:haclient"
            );
        }
    }
}

fn prepare_dir(dir: &Path, mode: u32, user: Option<(u32, u32)>) -> io::Result<()> {
    let is_new = !dir.is_dir();
    fs::DirBuilder::new().recursive(true).mode(mode).create(dir)?;
    if is_new {
        // Restore the bits that the umask removed.
        fs::set_permissions(dir, fs::Permissions::from_mode(mode))?;
    }
    let (uid, gid) = user.unzip();
    chown(dir, uid, gid)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt;

    use super::*;

    #[test]
    fn missing_directories_are_made_and_others_keep_their_mode() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().join("root");
        let (fresh, known) = (root.join("fresh"), root.join("known"));
        fs::create_dir_all(&known).unwrap();
        fs::set_permissions(&known, fs::Permissions::from_mode(0o711)).unwrap();
        for dir in [&fresh, &known] {
            prepare_dir(dir, 0o770, None).unwrap();
        }
        let mode = |dir: &Path| fs::metadata(dir).unwrap().mode() & 0o7777;
        assert_eq!((mode(&fresh), mode(&known)), (0o770, 0o711));
    }
}
