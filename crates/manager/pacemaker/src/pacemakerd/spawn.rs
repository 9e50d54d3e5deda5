//! Locates a daemon's executable and starts it with the right user and environment.

use std::collections::BTreeMap;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use super::Daemon;

/// Debian's folder of the daemons, and that of RPM distributions.
const FOLDERS: [&str; 2] = ["lib/pacemaker", "libexec/pacemaker"];

/// The path of a daemon: below `PREFIX` if the executable is in `PREFIX/bin` or `PREFIX/sbin`,
/// otherwise in the default directory.
fn path_of(daemon: Daemon, executable: &Path) -> PathBuf {
    let below = |prefix: &Path| FOLDERS.map(|folder| prefix.join(folder).join(daemon.name()));
    let [standard, _] = below(Path::new("/usr"));
    let prefix = executable.parent().and_then(Path::parent);
    prefix.into_iter().flat_map(below).find(|path| path.exists()).unwrap_or(standard)
}

/// Starts a daemon in its own session, with stdio on `/dev/null`. Unless it needs root, it runs as
/// `user`, the uid and gid of the cluster user.
pub fn start(
    daemon: Daemon,
    env: &BTreeMap<String, String>,
    user: Option<(u32, u32)>,
) -> io::Result<Child> {
    let path = path_of(daemon, &base::program::path());
    // If the daemon's symlink is not installed, run this executable, which contains every daemon.
    let mut command = if path.exists() { Command::new(path) } else { base::program::command(path) };
    command.env_clear().envs(env).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    if daemon == Daemon::Controld {
        command.env(cib::jobs::HAS_WORKER, "1");
    }
    if !daemon.is_root() {
        let (uid, gid) = user.ok_or_else(|| {
            io::Error::other("this host has no user hacluster. Run `quorate install`")
        })?;
        command.uid(uid).gid(gid);
    }
    agents::start::with_default_signals(&mut command);
    agents::start::in_own_session(&mut command);
    command.spawn()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_follow_the_prefix() {
        let standard = Path::new("/usr/lib/pacemaker/pacemaker-based");
        assert_eq!(path_of(Daemon::Based, Path::new("/no/such/bin/quorate")), standard);
        for folder in ["lib/pacemaker", "libexec/pacemaker"] {
            let root = tempfile::tempdir().unwrap();
            let daemon = root.path().join(folder).join("pacemaker-based");
            std::fs::create_dir_all(root.path().join(folder)).unwrap();
            std::fs::write(&daemon, "").unwrap();
            assert_eq!(path_of(Daemon::Based, &root.path().join("bin/quorate")), daemon);
        }
    }
}
