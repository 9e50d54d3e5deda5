//! Builds a lab host's root file system. The installation under test (the *tree*) is overlaid on
//! the machine's `/usr`; `/etc` and `/var` get private writable overlays; everything else is
//! created fresh.

use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use fs_err as fs;
use rustix::mount::{
    MountFlags, MountPropagationFlags, UnmountFlags, mount, mount_bind, mount_bind_recursive,
    mount_change, unmount,
};

/// Name of host number `n`.
pub fn name(n: usize) -> String {
    format!("pacemaker{n:02}")
}

/// Describes a host. All paths are as seen from the sandbox.
#[derive(Debug, Clone)]
pub struct Plan {
    pub name: String,
    /// Directory for the files that survive a power cycle.
    pub disk: PathBuf,
    /// The installed tree (`make install DESTDIR=…`) that goes over `/usr`.
    pub tree: PathBuf,
    /// A directory that all hosts share with the process that controls the lab. Hosts see it as
    /// `/run/lab`.
    pub shared: PathBuf,
    /// Whether to hide the upstream commands installed on the machine.
    pub hide: bool,
}

impl Plan {
    /// Directory of host-specific files, overlaid on `/usr` at power-on.
    pub fn own_usr(&self) -> PathBuf {
        self.disk.join("usr")
    }
}

/// Commands of the packages we replace. They are hidden so that a test cannot silently use
/// upstream's version of a command that we lack.
const REPLACED: &[&str] = &[
    "attrd_updater",
    "cibadmin",
    "cibsecret",
    "corosync",
    "corosync-blackbox",
    "corosync-cfgtool",
    "corosync-cmapctl",
    "corosync-cpgtool",
    "corosync-keygen",
    "corosync-notifyd",
    "corosync-quorumtool",
    "corosync-vqsim",
    "corosync-xmlproc",
    "crm",
    "crm_attribute",
    "crm_diff",
    "crm_error",
    "crm_failcount",
    "crm_master",
    "crm_mon",
    "crm_node",
    "crm_report",
    "crm_resource",
    "crm_rule",
    "crm_shadow",
    "crm_simulate",
    "crm_standby",
    "crm_ticket",
    "crm_verify",
    "crmadmin",
    "fence_legacy",
    "fence_watchdog",
    "iso8601",
    "pacemakerd",
    "pcs",
    "pcsd",
    "stonith_admin",
];

/// Cluster state directories. Hosts do not inherit the machine's, whose owners may not exist in the
/// host.
pub const CLUSTER_DIRS: [&str; 7] = [
    "etc/corosync",
    "etc/pacemaker",
    "var/lib/corosync",
    "var/lib/pacemaker",
    "var/log/corosync",
    "var/log/cluster",
    "var/log/pacemaker",
];

pub(crate) fn write_executable(path: &Path, text: &str) -> io::Result<()> {
    if let Some(dir) = path.parent() {
        fs::create_dir_all(dir)?;
    }
    fs::write(path, text)?;
    fs::set_permissions(path, std::fs::Permissions::from_mode(0o755))
}

/// The file on a host's disk that contains the path of an alternative root file system.
pub const SYSTEM: &str = "system";

/// The root file system that a host with this disk is based on. The default is the machine's `/`.
fn system_root(disk: &Path) -> PathBuf {
    fs::read_to_string(disk.join(SYSTEM)).map_or_else(|_| "/".into(), PathBuf::from)
}

/// In the host's mount namespace: builds its root and moves into it.
pub fn become_host(plan: &Plan) -> io::Result<()> {
    let context = |what: &str| {
        let what = what.to_owned();
        move |error: io::Error| io::Error::other(format!("cannot mount {what}: {error}"))
    };
    mount_change("/", MountPropagationFlags::PRIVATE | MountPropagationFlags::REC)?;
    let root = plan.disk.join("root");
    let system = system_root(&plan.disk);
    fs::create_dir_all(&root)?;
    mount("lab-root", &root, "tmpfs", MountFlags::empty(), Some(c"mode=0755"))
        .map_err(io::Error::from)
        .map_err(context("the root file system"))?;
    for dir in ["usr", "etc", "var", "run", "dev", "proc", "sys", "tmp", "root", "mnt", "opt"] {
        fs::create_dir(root.join(dir))?;
    }
    fs::set_permissions(root.join("tmp"), std::fs::Permissions::from_mode(0o1777))?;
    for dir in ["bin", "sbin", "lib", "lib32", "lib64", "libx32"] {
        copy_top(&system, &root, dir)?;
    }
    usr(plan, &system, &root).map_err(context("/usr"))?;
    layered(plan, &system, &root, "etc").map_err(context("/etc"))?;
    layered(plan, &system, &root, "var").map_err(context("/var"))?;
    for dir in CLUSTER_DIRS {
        mount_bind(plan.disk.join(dir), root.join(dir))
            .map_err(io::Error::from)
            .map_err(context(dir))?;
    }
    devices(&root).map_err(context("/dev"))?;
    mount("proc", root.join("proc"), "proc", MountFlags::empty(), None)
        .map_err(io::Error::from)
        .map_err(context("/proc"))?;
    // Ignore failure: a sandbox without root may be unable to mount sysfs, and few agents read it.
    let _ = mount("sysfs", root.join("sys"), "sysfs", MountFlags::RDONLY, None);
    let run = root.join("run");
    mount("lab-run", &run, "tmpfs", MountFlags::empty(), Some(c"mode=0755"))?;
    for (dir, mode) in [("lock", 0o1777), ("lab", 0o755), ("netns", 0o755)] {
        fs::create_dir(run.join(dir))?;
        fs::set_permissions(run.join(dir), std::fs::Permissions::from_mode(mode))?;
    }
    mount_bind_recursive(&plan.shared, run.join("lab"))?;
    // Debian links these to /run. Create the links on other systems.
    for (path, target) in [("var/run", "/run"), ("var/lock", "/run/lock")] {
        let path = root.join(path);
        if !path.exists() && fs::symlink_metadata(&path).is_err() {
            symlink(target, &path)?;
        }
    }
    fs::create_dir(root.join("mnt/old"))?;
    rustix::process::pivot_root(&root, root.join("mnt/old"))?;
    std::env::set_current_dir("/")?;
    unmount("/mnt/old", UnmountFlags::DETACH)?;
    fs::remove_dir("/mnt/old")?;
    rustix::system::sethostname(plan.name.as_bytes())?;
    Ok(())
}

/// Recreates a top-level entry such as `/bin`: as a link if the system has a merged `/usr`,
/// otherwise as a bind mount.
fn copy_top(system: &Path, root: &Path, dir: &str) -> io::Result<()> {
    let here = system.join(dir);
    match fs::symlink_metadata(&here) {
        Ok(meta) if meta.file_type().is_symlink() => symlink(fs::read_link(&here)?, root.join(dir)),
        Ok(_) => {
            fs::create_dir(root.join(dir))?;
            Ok(mount_bind_recursive(&here, root.join(dir))?)
        }
        Err(_) => Ok(()),
    }
}

/// Mounts `/usr`. Layers from top to bottom: host-specific files, the tree, whiteouts, the system's
/// `/usr`.
fn usr(plan: &Plan, system: &Path, root: &Path) -> io::Result<()> {
    let below = system.join("usr");
    let hidden = plan.disk.join("hidden");
    if !hidden.exists() {
        fs::create_dir_all(&hidden)?;
        if plan.hide {
            hide(&below, &plan.tree.join("usr"), &hidden)?;
        }
    }
    let own = plan.own_usr();
    fs::create_dir_all(&own)?;
    let tree = plan.tree.join("usr");
    let lower =
        format!("{}:{}:{}:{}", own.display(), tree.display(), hidden.display(), below.display());
    overlay(&lower, None, &root.join("usr"))
}

/// Hides upstream's files that the tree does not replace, by creating overlayfs whiteouts
/// (character devices 0/0) in `hidden`.
fn hide(usr: &Path, tree: &Path, hidden: &Path) -> io::Result<()> {
    use rustix::fs::{CWD, FileType, Mode, makedev, mknodat};
    let white_out =
        |path: &Path| mknodat(CWD, path, FileType::CharacterDevice, Mode::empty(), makedev(0, 0));
    fs::create_dir_all(hidden)?;
    for (dir, names) in [("sbin", REPLACED), ("bin", REPLACED)] {
        fs::create_dir_all(hidden.join(dir))?;
        for name in names.iter().filter(|name| usr.join(dir).join(name).exists()) {
            if !tree.join(dir).join(name).exists() {
                white_out(&hidden.join(dir).join(name))?;
            }
        }
    }
    // Directories that contain only upstream's files.
    for dir in ["lib/pacemaker", "libexec/pacemaker", "lib/ocf/resource.d/pacemaker"] {
        let Ok(entries) = fs::read_dir(usr.join(dir)) else { continue };
        fs::create_dir_all(hidden.join(dir))?;
        for entry in entries {
            let name = entry?.file_name();
            if !tree.join(dir).join(&name).exists() {
                white_out(&hidden.join(dir).join(&name))?;
            }
        }
    }
    Ok(())
}

/// Mounts an overlay. `upper` is the upper and the work directory; without it, the mount is
/// read-only.
fn overlay(lower: &str, upper: Option<(&Path, &Path)>, target: &Path) -> io::Result<()> {
    let mut options = format!("lowerdir={lower}");
    if let Some((upper, work)) = upper {
        options.push_str(&format!(",upperdir={},workdir={}", upper.display(), work.display()));
    }
    let text = |options: String| std::ffi::CString::new(options).map_err(io::Error::other);
    // Without root, only `user.` extended attributes are available.
    let with_user = text(format!("{options},userxattr"))?;
    let flags = MountFlags::empty();
    mount("lab", target, "overlay", flags, Some(text(options)?.as_c_str()))
        .or_else(|_| mount("lab", target, "overlay", flags, Some(with_user.as_c_str())))
        .map_err(io::Error::from)
}

/// Mounts `/etc` or `/var` as an overlay of the system's directory. Changes go to the host's disk.
fn layered(plan: &Plan, system: &Path, root: &Path, top: &str) -> io::Result<()> {
    let (upper, work) = (plan.disk.join(top), plan.disk.join(format!("{top}.work")));
    fs::create_dir_all(&upper)?;
    fs::create_dir_all(&work)?;
    match overlay(&system.join(top).display().to_string(), Some((&upper, &work)), &root.join(top)) {
        // Without root, a directory that contains mounts cannot be a lower layer.
        Err(error) if error.raw_os_error() == Some(libc::EINVAL) => {
            if top == "etc" {
                copy_missing(Path::new("/etc"), &upper)?;
            } else {
                for dir in ["cache", "lib", "log", "spool", "tmp"] {
                    fs::create_dir_all(upper.join(dir))?;
                }
            }
            Ok(mount_bind(&upper, root.join(top))?)
        }
        other => other,
    }
}

/// Copies the readable files that are missing from the destination.
fn copy_missing(from: &Path, to: &Path) -> io::Result<()> {
    let entries = match fs::read_dir(from) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => return Ok(()),
        other => other?,
    };
    for entry in entries {
        let entry = entry?;
        let (path, copy) = (entry.path(), to.join(entry.file_name()));
        let kind = entry.file_type()?;
        if kind.is_dir() {
            fs::create_dir_all(&copy)?;
            copy_missing(&path, &copy)?;
        } else if fs::symlink_metadata(&copy).is_ok() {
            continue;
        } else if kind.is_symlink() {
            symlink(fs::read_link(&path)?, &copy)?;
        } else if kind.is_file() {
            match fs::copy(&path, &copy) {
                Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {}
                other => drop(other?),
            }
        }
    }
    Ok(())
}

fn devices(root: &Path) -> io::Result<()> {
    let dev = root.join("dev");
    mount("lab-dev", &dev, "tmpfs", MountFlags::empty(), Some(c"mode=0755"))?;
    fs::create_dir(dev.join("net"))?;
    for name in ["null", "zero", "full", "random", "urandom", "tty", "net/tun"] {
        let from = Path::new("/dev").join(name);
        if from.exists() {
            fs::write(dev.join(name), "")?;
            mount_bind_recursive(&from, dev.join(name))?;
        }
    }
    fs::create_dir(dev.join("shm"))?;
    mount("lab-shm", dev.join("shm"), "tmpfs", MountFlags::empty(), Some(c"mode=1777"))?;
    for (name, target) in [
        ("fd", "/proc/self/fd"),
        ("stdin", "/proc/self/fd/0"),
        ("stdout", "/proc/self/fd/1"),
        ("stderr", "/proc/self/fd/2"),
    ] {
        symlink(target, dev.join(name))?;
    }
    Ok(())
}
