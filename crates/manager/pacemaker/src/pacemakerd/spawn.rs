//! Locates a daemon's executable and starts it with the right user and environment.

use std::collections::BTreeMap;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use super::Daemon;

const DAEMON_DIR: &str = "/usr/lib/pacemaker";

/// The path of a daemon: in `PREFIX/lib/pacemaker` if this executable is in `PREFIX/bin` or
/// `PREFIX/sbin`, otherwise in the default directory.
pub fn path_of(daemon: Daemon, own_exe: Option<&Path>) -> PathBuf {
    let standard = Path::new(DAEMON_DIR).join(daemon.name());
    let prefix = own_exe.and_then(Path::parent).and_then(Path::parent);
    let ours = prefix.map(|prefix| prefix.join("lib/pacemaker").join(daemon.name()));
    ours.filter(|path| path.exists()).unwrap_or(standard)
}

/// Starts a daemon in its own session, with stdio on `/dev/null`. Unless it needs root, it runs as
/// `user`, the uid and gid of the cluster user.
pub fn start(
    daemon: Daemon,
    env: &BTreeMap<String, String>,
    user: Option<(u32, u32)>,
) -> io::Result<Child> {
    let own_exe = std::fs::read_link("/proc/self/exe").ok();
    let path = path_of(daemon, own_exe.as_deref());
    // If the daemon's symlink is not installed, run this executable, which contains every daemon.
    let program = match &own_exe {
        Some(exe) if !path.exists() => exe.clone(),
        _ => path.clone(),
    };
    let mut command = Command::new(program);
    command
        .arg0(&path)
        .env_clear()
        .envs(env)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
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
        assert_eq!(path_of(Daemon::Based, None), standard);
        assert_eq!(path_of(Daemon::Based, Some(Path::new("/no/such/bin/quorate"))), standard);
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().join("root");
        std::fs::create_dir_all(root.join("lib/pacemaker")).unwrap();
        std::fs::write(root.join("lib/pacemaker/pacemaker-based"), "").unwrap();
        let ours = path_of(Daemon::Based, Some(&root.join("bin/quorate")));
        assert_eq!(ours, root.join("lib/pacemaker/pacemaker-based"));
    }
}
