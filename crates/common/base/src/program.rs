//! Finds and starts our own executable, also after a package update has replaced its file.

use std::ffi::{CString, OsStr};
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use crate::paths::ROOT_VARIABLE;

const RUNNING: &str = "/proc/self/exe";
const DEFAULT: &str = "/usr/bin/quorate";

/// The executable under its own name, below the prefix. It also runs our own services and agents.
pub const MAIN: &str = "bin/quorate";
/// The daemons' copies of the executable. SELinux gives a file its domain by its path, and `pidof`
/// and `start-stop-daemon` select all processes that run a file.
pub const DAEMONS: [&str; 3] = ["sbin/corosync", "sbin/pacemakerd", "sbin/pacemaker-remoted"];
/// The copy for upstream's commands, so that `killall /usr/sbin/crm_mon` reaches no daemon.
pub const COMMANDS: &str = "libexec/quorate/quorate";
/// The folder of the manual, below the prefix.
pub const MANUAL: &str = "share/doc/quorate";

/// A command that runs the applet `name`, in the release of this process.
pub fn command(name: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(RUNNING);
    command.arg0(name);
    command
}

/// Names a process that [`command`] has started. `ps` and `pgrep` would call it `exe`.
pub fn name_process(name: &str) {
    if rustix::thread::name().is_ok_and(|it| it.as_bytes() == b"exe") {
        rename_process(name);
    }
}

/// Sets the name that `ps` and `pgrep` show. Call it in the main thread.
pub fn rename_process(name: &str) {
    if let Ok(name) = CString::new(name) {
        let _ = rustix::thread::set_name(&name);
    }
}

/// Where the executable is installed under its own name, for other programs that start it. After an
/// update, that file is the new release.
pub fn path() -> PathBuf {
    let link = fs::read_link(RUNNING).unwrap_or_else(|_| DEFAULT.into());
    main_file(replaced(&link).unwrap_or(&link))
}

/// The path of a page of the manual, such as `docs/fencing.md`, in this installation.
pub fn manual(page: &str) -> String {
    static FOLDER: LazyLock<String> = LazyLock::new(|| {
        let own = path().ancestors().nth(2).map(|prefix| prefix.join(MANUAL));
        // A host below `QUORATE_ROOT` imitates a standard installation.
        let own = own.filter(|it| it.is_dir() && std::env::var_os(ROOT_VARIABLE).is_none());
        own.unwrap_or_else(|| Path::new("/usr").join(MANUAL)).display().to_string()
    });
    format!("{}/{page}", *FOLDER)
}

/// [`MAIN`] in the installation that has this copy. Any other file stays as it is.
pub fn main_file(file: &Path) -> PathBuf {
    let prefix = |copy: &&str| {
        file.ancestors().nth(Path::new(copy).components().count()).filter(|_| file.ends_with(copy))
    };
    let found = DAEMONS.iter().chain([&COMMANDS]).find_map(prefix);
    found.map_or_else(|| file.to_owned(), |prefix| prefix.join(MAIN))
}

/// The path of a process's executable, if the kernel has marked its file as replaced.
fn replaced(link: &Path) -> Option<&Path> {
    let path = link.as_os_str().as_bytes().strip_suffix(b" (deleted)")?;
    Some(Path::new(OsStr::from_bytes(path)))
}

/// The processes that still run a file which `installed`, a copy or a link has replaced. Only root
/// sees those of other users.
pub fn outdated_processes(installed: &Path) -> Vec<u32> {
    let is_outdated = |pid: &u32| {
        let link = fs::read_link(format!("/proc/{pid}/exe")).unwrap_or_default();
        replaced(&link)
            .is_some_and(|it| it.canonicalize().is_ok_and(|it| main_file(&it) == installed))
    };
    let all = fs::read_dir("/proc").into_iter().flatten().flatten();
    all.filter_map(|it| it.file_name().to_str()?.parse().ok()).filter(is_outdated).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mark_of_a_replaced_file_is_not_part_of_its_path() {
        assert_eq!(replaced(Path::new("/opt/a b (deleted)")), Some(Path::new("/opt/a b")));
        assert_eq!(replaced(Path::new("/opt/a b")), None);
        assert!(path().is_file() && outdated_processes(&path()).is_empty());
    }

    #[test]
    fn each_copy_leads_to_the_main_file() {
        for copy in DAEMONS.iter().chain([&COMMANDS, &MAIN]) {
            assert_eq!(main_file(&Path::new("/opt/q").join(copy)), Path::new("/opt/q/bin/quorate"));
        }
        assert_eq!(main_file(Path::new("/a/debug/quorate")), Path::new("/a/debug/quorate"));
    }
}
