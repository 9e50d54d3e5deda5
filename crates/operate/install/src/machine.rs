//! Prepares the target system: the cluster's user and group, its folders, and systemd.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::time::Duration;

use base::distribution::Distribution;
use nix::unistd::{Group, User};
use programs::Program;

use crate::contents::{Content, Entry};
use crate::files::{below, with_path};
use crate::folders;

/// `systemctl` may wait until a node's services have stopped.
const TOOL_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// The user that most daemons run as, and the group that may connect to them.
const USER: &str = "hacluster";
pub(crate) const GROUP: &str = "haclient";
/// The group that may use only locks, stores and events.
const AIS_GROUP: &str = "quorate-ais";
const HOME: &str = "/var/lib/pacemaker";

/// The target system: either the running one, or one mounted in a folder.
#[derive(Clone, Debug)]
pub struct Machine {
    root: PathBuf,
}

impl Machine {
    /// Returns `None` if `root` has no `etc/passwd`, as in a staging folder for packages.
    pub fn at(root: &Path) -> Option<Machine> {
        let is_system = below(root, Path::new("/etc/passwd")).exists();
        is_system.then(|| Machine { root: root.to_owned() })
    }

    /// Whether this is the system that we run on.
    pub fn is_this_host(&self) -> bool {
        self.root == Path::new("/")
    }

    /// Creates the missing folders, after [`Machine::make_account`]. Returns a description of each.
    pub(crate) fn make_folders(&self, entries: &[Entry]) -> io::Result<Vec<String>> {
        let mut created = Vec::new();
        for folder in wanted_folders(entries) {
            // Folders under /run are created at boot.
            if !self.is_this_host() && folder.path.starts_with("/run") {
                continue;
            }
            let path = below(&self.root, &folder.path);
            let is_new = !path.is_dir();
            if !is_new && folder.keeps_existing {
                continue;
            }
            fs::DirBuilder::new()
                .recursive(true)
                .mode(0o755)
                .create(&path)
                .map_err(with_path(&path))?;
            let (uid, gid) = (self.uid(&folder.user)?, self.gid(&folder.group)?);
            // Keep the group and mode that the administrator gave a folder of the right owner.
            if !is_new && fs::metadata(&path).map_err(with_path(&path))?.uid() == uid {
                continue;
            }
            chown(&path, Some(uid), Some(gid)).map_err(with_path(&path))?;
            let mode = fs::Permissions::from_mode(folder.mode);
            fs::set_permissions(&path, mode).map_err(with_path(&path))?;
            if is_new {
                created.push(format!("folder {}", folder.path.display()));
            }
        }
        Ok(created)
    }

    fn distribution(&self) -> Distribution {
        let read = |path| fs::read_to_string(below(&self.root, Path::new(path))).ok();
        let release = read("/etc/os-release").or_else(|| read("/usr/lib/os-release"));
        Distribution::parse(&release.unwrap_or_default())
    }

    /// A new file has the SELinux type of its folder, but the daemons need that of their paths. The
    /// doctor reports a failure.
    pub(crate) fn relabel(&self, files: &[PathBuf]) {
        if self.is_this_host() && Path::new("/sys/fs/selinux/enforce").exists() && !files.is_empty()
        {
            let _ = Program::new("restorecon").args(files).output(TOOL_TIMEOUT);
        }
    }

    /// Whether the distribution's packages are RPM packages.
    pub(crate) fn uses_rpm(&self) -> bool {
        let has = |path| below(&self.root, Path::new(path)).exists();
        let has_database = has("/var/lib/rpm") || has("/usr/lib/sysimage/rpm");
        self.distribution() != Distribution::Other || has_database && !has("/var/lib/dpkg/status")
    }

    /// Creates the groups and the user with `groupadd` and `useradd`, or BusyBox's equivalents.
    pub(crate) fn make_account(&self) -> io::Result<Vec<String>> {
        let (has_group, has_user) = (self.gid(GROUP).is_ok(), self.uid(USER).is_ok());
        // The reserved id keeps the owner of shared files the same on all nodes.
        let id = &self.distribution().account_id().map(|id| id.to_string()).unwrap_or_default();
        let mut created = Vec::new();
        if !has_group {
            self.run_with_id(
                &[&["groupadd", "--system", GROUP], &["addgroup", "-S", GROUP]],
                "--gid",
                id,
            )?;
            self.gid(GROUP)?;
            created.push(format!("group {GROUP}"));
        }
        if !has_user {
            let nologin = "/usr/sbin/nologin";
            let commands: [&[&str]; 2] = [
                &[
                    "useradd",
                    "--system",
                    "--gid",
                    GROUP,
                    "--home-dir",
                    HOME,
                    "--no-create-home",
                    "--shell",
                    nologin,
                    "--comment",
                    "cluster user",
                    USER,
                ],
                &["adduser", "-S", "-D", "-H", "-h", HOME, "-s", nologin, "-G", GROUP, USER],
            ];
            self.run_with_id(&commands, "--uid", id)?;
            self.uid(USER)?;
            created.push(format!("user {USER}"));
        }
        if self.gid(AIS_GROUP).is_err() {
            let commands: [&[&str]; 2] =
                [&["groupadd", "--system", AIS_GROUP], &["addgroup", "-S", AIS_GROUP]];
            // The cluster works without this group, so the installation continues.
            match self.run_first_available(&commands) {
                Ok(()) => created.push(format!("group {AIS_GROUP}")),
                Err(_) => eprintln!(
                    "warning: cannot create the group {AIS_GROUP}. If service accounts are to use \
                     locks and stores, run `groupadd --system {AIS_GROUP}`"
                ),
            }
        }
        Ok(created)
    }

    /// Tries the first command with `option` set to the reserved `id`. If that fails or `id` is
    /// empty, lets the system choose the id.
    fn run_with_id(&self, commands: &[&[&str]], option: &str, id: &str) -> io::Result<()> {
        if let Some((first, _)) = commands.split_first().filter(|_| !id.is_empty()) {
            let mut words = vec![first[0], option, id];
            words.extend(&first[1..]);
            if self.run_first_available(&[&words]).is_ok() {
                return Ok(());
            }
        }
        self.run_first_available(commands)
    }

    /// A program that changes the target system.
    fn tool(&self, name: &str) -> Program {
        let program = Program::new(name);
        if self.is_this_host() { program } else { program.arg("--root").arg(&self.root) }
    }

    /// Runs the first of these commands that is installed.
    fn run_first_available(&self, commands: &[&[&str]]) -> io::Result<()> {
        for words in commands {
            let output = match self.tool(words[0]).args(&words[1..]).output(TOOL_TIMEOUT) {
                Err(error) if error.is_missing() => continue,
                other => other?,
            };
            if output.status.success() {
                return Ok(());
            }
            let text = String::from_utf8_lossy(&output.stderr);
            return Err(io::Error::other(format!("{}: {}", words.join(" "), text.trim())));
        }
        let names: Vec<&str> = commands.iter().map(|words| words[0]).collect();
        Err(io::Error::other(format!(
            "cannot create the user {USER} and the group {GROUP}: none of the commands {} was \
             found. Create both manually and try again",
            names.join(", ")
        )))
    }

    fn uid(&self, name: &str) -> io::Result<u32> {
        if self.is_this_host() {
            let user = User::from_name(name).map_err(|error| in_file("/etc/passwd", error))?;
            return user.map(|user| user.uid.as_raw()).ok_or_else(|| missing("user", name));
        }
        self.id_in("/etc/passwd", name).ok_or_else(|| missing("user", name))
    }

    pub(crate) fn gid(&self, name: &str) -> io::Result<u32> {
        if self.is_this_host() {
            let group = Group::from_name(name).map_err(|error| in_file("/etc/group", error))?;
            return group.map(|group| group.gid.as_raw()).ok_or_else(|| missing("group", name));
        }
        self.id_in("/etc/group", name).ok_or_else(|| missing("group", name))
    }

    /// Looks up the numeric id of `name` in the target's `/etc/passwd` or `/etc/group`.
    fn id_in(&self, file: &str, name: &str) -> Option<u32> {
        let text = fs::read_to_string(below(&self.root, Path::new(file))).ok()?;
        let mut lines = text.lines().map(|line| line.split(':'));
        lines.find_map(|mut fields| {
            (fields.next() == Some(name)).then(|| fields.nth(1)?.parse().ok()).flatten()
        })
    }

    /// Whether the target is the running system and was booted with systemd.
    pub fn has_systemd(&self) -> bool {
        self.is_this_host() && Path::new("/run/systemd/system").is_dir()
    }

    /// Runs `systemctl` for the target system. An error includes its stderr.
    pub fn systemctl(&self, words: &[&str]) -> io::Result<()> {
        let output = self.tool("systemctl").args(words).output(TOOL_TIMEOUT)?;
        if output.status.success() {
            return Ok(());
        }
        let text = String::from_utf8_lossy(&output.stderr);
        Err(io::Error::other(format!("systemctl {}: {}", words.join(" "), text.trim())))
    }

    /// Returns the services that are active.
    pub fn running<'a>(&self, services: &[&'a str]) -> Vec<&'a str> {
        if !self.has_systemd() {
            return Vec::new();
        }
        let is_active = |name: &str| self.systemctl(&["is-active", "--quiet", name]).is_ok();
        services.iter().copied().filter(|name| is_active(name)).collect()
    }

    /// The topmost ancestor of `path` that is not world-searchable. Such a folder would keep the
    /// unprivileged daemons from running.
    pub fn inaccessible_folder(&self, path: &Path) -> Option<PathBuf> {
        let mut above: Vec<&Path> = path.ancestors().skip(1).collect();
        above.reverse();
        let is_inaccessible = |folder: &Path| {
            fs::metadata(below(&self.root, folder)).is_ok_and(|found| found.mode() & 0o001 == 0)
        };
        above.into_iter().find(|folder| is_inaccessible(folder)).map(Path::to_owned)
    }

    /// The distribution's packages that these files belong to.
    pub fn owners(&self, files: &[PathBuf]) -> BTreeSet<String> {
        if files.is_empty() {
            return BTreeSet::new();
        }
        let query = |program: &str, words: &[&str]| {
            let query = Program::new(program).args(words).args(files).env("LC_ALL", "C");
            let output = query.output(TOOL_TIMEOUT).ok()?;
            Some(String::from_utf8_lossy(&output.stdout).into_owned())
        };
        let dpkg_database = below(&self.root, Path::new("/var/lib/dpkg"));
        let mut owners = BTreeSet::new();
        if dpkg_database.is_dir() {
            let folder = format!("--admindir={}", dpkg_database.display());
            let text = query("dpkg-query", &[&folder, "--search"]).unwrap_or_default();
            owners.extend(text.lines().flat_map(packages_in).map(str::to_owned));
        }
        if below(&self.root, Path::new("/var/lib/rpm")).is_dir() && self.is_this_host() {
            let text = query("rpm", &["-qf", "--qf", "%{NAME}: \n"]).unwrap_or_default();
            owners.extend(text.lines().flat_map(packages_in).map(str::to_owned));
        }
        owners
    }
}

/// Parses the package names from a line of `dpkg-query --search`: `NAME, NAME:ARCH: /path`. Lines
/// about diversions yield none.
fn packages_in(line: &str) -> Vec<&str> {
    match line.rsplit_once(": ") {
        Some((names, _)) if !names.contains(' ') || names.contains(", ") => {
            names.split(", ").map(|name| name.split(':').next().unwrap_or(name)).collect()
        }
        _ => Vec::new(),
    }
}

fn in_file(path: &str, error: nix::Error) -> io::Error {
    with_path(Path::new(path))(error.into())
}

fn missing(kind: &str, name: &str) -> io::Error {
    io::Error::new(
        io::ErrorKind::NotFound,
        format!("this system has no {kind} {name}; create it, then repeat the command"),
    )
}

/// The folders that the `tmpfiles.d` files among the entries list.
fn wanted_folders(entries: &[Entry]) -> Vec<folders::Folder> {
    let lists = entries.iter().filter_map(|entry| match &entry.content {
        Content::File { text, .. } if entry.path.parent()?.ends_with("tmpfiles.d") => {
            std::str::from_utf8(text).ok()
        }
        _ => None,
    });
    lists.flat_map(folders::parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn package_names_are_parsed_from_dpkg_output() {
        assert_eq!(packages_in("corosync: /usr/sbin/corosync"), ["corosync"]);
        assert_eq!(packages_in("a:amd64, b: /usr/lib/x"), ["a", "b"]);
        assert!(packages_in("diversion by x from: /usr/sbin/y").is_empty());
        assert!(packages_in("file /usr/bin/x is not owned by any package").is_empty());
    }

    #[test]
    fn a_folder_without_passwd_is_not_a_system_root() {
        assert!(Machine::at(Path::new("/no/such/root")).is_none());
        assert!(Machine::at(Path::new("/")).is_some_and(|machine| machine.is_this_host()));
    }

    #[test]
    fn ids_of_another_root_are_read_from_its_files() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().join("root");
        fs::create_dir_all(root.join("etc")).unwrap();
        fs::write(root.join("etc/passwd"), "root:x:0:0::/:/bin/sh\nhacluster:x:189:189:::\n")
            .unwrap();
        fs::write(root.join("etc/group"), "haclient:x:190:\n").unwrap();
        let machine = Machine::at(&root).unwrap();
        assert_eq!((machine.uid(USER).unwrap(), machine.gid(GROUP).unwrap()), (189, 190));
        assert!(machine.uid("alice").unwrap_err().to_string().contains("no user alice"));
    }
}
