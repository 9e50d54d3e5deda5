//! Plain hosts, which need no namespaces: each is a directory, a loopback address and ordinary
//! processes. They run the usual daemons, with paths relocated by `QUORATE_ROOT` (see
//! `base::paths`).
//!
//! There is no PID namespace to clean up processes, so a supervisor (`lab-guardian`) runs as the
//! parent of the director (the process that controls the lab) and adopts all orphans. When the
//! director or the user's command exits, the supervisor kills the remaining processes and removes
//! the lab's directory. If the supervisor itself is killed, its lock on the directory is released,
//! and [`sweep`] removes the directory later.
#![allow(unsafe_code)]

use std::fs::File;
use std::io::{self, Read};
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicI32, Ordering};

use base::{paths, processes};
use fs_err as fs;
use rustix::fs::{FlockOperation, StatVfsMountFlags, flock};
use rustix::process::{Pid, Signal, WaitOptions, WaitStatus, kill_process, wait};

use crate::root::{Plan, name, write_executable};
use crate::sandbox::{reexec, spawn_attached, spawn_detached};

/// Environment variable with the lab's directory. If it is set, the director uses plain hosts.
const FOLDER: &str = "QUORATE_LAB";
/// Name prefix of lab directories.
const PREFIX: &str = "quorate-lab-";
/// The ring's UDP port unless a configuration says otherwise.
const RING_PORT: u16 = 5405;
/// Free bytes needed to keep a lab in memory, including IPC buffers.
const FREE_SPACE_MIN: u64 = 1 << 30;
/// Candidates for N in the network 127.0.N.0/24. Each lab on a machine needs its own.
const NETWORKS: std::ops::Range<u8> = 0..100;

/// The directory and loopback network of a plain lab.
#[derive(Debug)]
pub(crate) struct PlainLab {
    folder: PathBuf,
    /// The third octet of its addresses.
    network: u8,
    /// Reserves the network for this lab.
    _claim: TcpListener,
}

static CURRENT: OnceLock<PlainLab> = OnceLock::new();

/// Returns `None` unless this process's lab uses plain hosts.
pub(crate) fn current() -> Option<&'static PlainLab> {
    CURRENT.get()
}

/// In the director: adopts the directory that the supervisor created and reserves a network.
/// Returns false if there is no supervisor, which means that the lab uses namespaces.
pub(crate) fn init() -> io::Result<bool> {
    let Some(folder) = std::env::var_os(FOLDER) else { return Ok(false) };
    let (network, claim) = NETWORKS
        .into_iter()
        .find_map(|network| Some((network, claim(network)?)))
        .ok_or_else(|| {
            io::Error::other(
                "no loopback network is free for plain hosts: port 5405 cannot be bound in any \
                 of 127.0.0.0/24 to 127.0.99.0/24; `ss -tulpn` shows which process uses it",
            )
        })?;
    let current = PlainLab { folder: folder.into(), network, _claim: claim };
    CURRENT
        .set(current)
        .map_err(|_| io::Error::other("this process already has a lab; please report this bug"))?;
    Ok(true)
}

/// Reserves a network, unless another lab has it or the ring's port is in use.
fn claim(network: u8) -> Option<TcpListener> {
    let listener = TcpListener::bind((Ipv4Addr::new(127, 0, network, 254), RING_PORT)).ok()?;
    let is_free = |n| UdpSocket::bind((Ipv4Addr::new(127, 0, network, n), RING_PORT)).is_ok();
    (1..=3).all(is_free).then_some(listener)
}

impl PlainLab {
    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// The address in the lab's network with this last octet. Host N has the octet N.
    pub(crate) fn address(&self, last: u8) -> Ipv4Addr {
        Ipv4Addr::new(127, 0, self.network, last)
    }

    /// Rewrites the paths and addresses in a command, configuration or expected output for plain
    /// host `n`.
    pub(crate) fn translate(&self, n: usize, text: &str) -> String {
        self.with_addresses(&with_paths(text, &self.folder.to_string_lossy(), &name(n)))
    }

    /// Rewrites host addresses and the node IDs derived from them.
    fn with_addresses(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for n in 1..=9u8 {
            let (old, new) = (Ipv4Addr::new(192, 168, 100, 9 + n), self.address(n));
            text = replace_word(&text, &old.to_string(), &new.to_string());
            let id = |address: Ipv4Addr| (address.to_bits() & 0x7fff_ffff).to_string();
            text = replace_word(&text, &id(old), &id(new));
        }
        text.replace("192.168.100", &format!("127.0.{}", self.network))
    }
}

/// Replaces `old` where no digit follows.
fn replace_word(text: &str, old: &str, new: &str) -> String {
    let mut parts = text.split(old);
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_longer = part.starts_with(|c: char| c.is_ascii_digit());
        result.push_str(if is_longer { old } else { new });
        result.push_str(part);
    }
    result
}

/// Directories that are private to each host.
const PRIVATE_DIRS: [&str; 6] = ["/etc", "/var", "/run", "/tmp", "/mnt", "/dev/shm"];
/// The folder that all hosts share.
const SHARED: &str = "/run/lab";

/// Prefixes each host-private path with the host's directory. `s/etc/x/` and `$DIR/tmp` are left
/// alone.
fn with_paths(text: &str, lab: &str, host: &str) -> String {
    let mut result = String::with_capacity(text.len());
    let mut before = ' ';
    let mut translated = 0;
    for (at, c) in text.char_indices() {
        let begins = c == '/'
            && !(before.is_alphanumeric() || "/.$}*~_-".contains(before))
            // Skip paths that are already inside the lab's directory.
            && !text[at..].starts_with(lab);
        let is_own = |folder: &&str| {
            text[at..].strip_prefix(*folder).is_some_and(|rest| {
                !rest.starts_with(|c: char| c.is_alphanumeric() || "_-.".contains(c))
            })
        };
        if begins && is_own(&SHARED) {
            result.push_str(lab);
            result.push_str("/shared");
            translated = at + SHARED.len();
        } else if begins && PRIVATE_DIRS.iter().any(is_own) {
            result.push_str(&format!("{lab}/{host}"));
        }
        if at >= translated {
            result.push(c);
        }
        before = c;
    }
    result
}

/// Clears a host's volatile directories and starts its first process, whose environment all later
/// processes copy. Returns its PID.
pub(crate) fn power_on(plan: &Plan) -> io::Result<u32> {
    let root = &plan.disk;
    for (folder, mode) in
        [("run", 0o755), ("tmp", 0o1777), ("dev", 0o755), ("mnt", 0o755), ("root", 0o700)]
    {
        remove(&root.join(folder))?;
        fs::create_dir_all(root.join(folder))?;
        fs::set_permissions(root.join(folder), std::fs::Permissions::from_mode(mode))?;
    }
    fs::create_dir_all(root.join("dev/shm"))?;
    fs::create_dir_all(root.join("run/lock"))?;
    symlink(&plan.shared, root.join("run/lab"))?;
    populate_usr(plan)?;
    let mut first = reexec("lab-node");
    first.arg(&plan.name).env_clear().envs(environment(plan)).current_dir(root);
    first.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    Ok(spawn_detached(&mut first)?.id())
}

/// The environment of all processes of a host.
fn environment(plan: &Plan) -> Vec<(&'static str, String)> {
    let at = |path: &Path| path.display().to_string();
    let tree = plan.tree.join("usr");
    let folders = [
        at(&plan.own_usr().join("sbin")),
        at(&plan.own_usr().join("bin")),
        at(&tree.join("sbin")),
        at(&tree.join("bin")),
        "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin".to_owned(),
    ];
    let user = if rustix::process::geteuid().is_root() {
        "root".to_owned()
    } else {
        std::env::var("USER").unwrap_or_else(|_| "nobody".to_owned())
    };
    vec![
        (paths::ROOT_VARIABLE, at(&plan.disk)),
        ("PATH", folders.join(":")),
        ("HOME", at(&plan.disk.join("root"))),
        ("TMPDIR", at(&plan.disk.join("tmp"))),
        ("USER", user.clone()),
        ("LOGNAME", user),
        ("HOSTNAME", plan.name.clone()),
    ]
}

/// Wrapper that makes `uname -n` and `hostname` print the host's name.
const UNAME: &str = "#!/bin/sh\ncase ${0##*/}:$* in\nhostname: | hostname:-s | uname:-n) \
                    exec cat \"$QUORATE_ROOT/etc/hostname\" ;;\nesac\nname=${0##*/}\n\
                    PATH=/usr/bin:/bin exec \"$name\" \"$@\"\n";

/// Wrapper that limits `pgrep` to the host's processes.
const PGREP: &str = "#!/bin/sh
# The command line of this wrapper matches the pattern too, so its own pid is excluded.
count='' oldest=''
for word; do
	shift
	case $word in
	-c) count=1 ;;
	-o) oldest=1 ;;
	*) set -- \"$@\" \"$word\" ;;
	esac
done
all=$(PATH=/usr/bin:/bin; pgrep \"$@\")
own=$(for pid in $all; do
	[ \"$pid\" != $$ ] || continue
	tr '\\0' '\\n' 2>/dev/null <\"/proc/$pid/environ\" | grep -qx \"QUORATE_ROOT=$QUORATE_ROOT\" && echo \"$pid\"
done 2>/dev/null)
[ -z \"$oldest\" ] || own=$(echo \"$own\" | head -n 1)
if [ -n \"$count\" ]; then
	echo \"$own\" | grep -c .
elif [ -n \"$own\" ]; then
	echo \"$own\"
fi
[ -n \"$own\" ]
";

/// Wrapper that limits `pidof` to the host's processes.
const PIDOF: &str = "#!/bin/sh
own=''
for name; do
	own=\"$own $(pgrep -x -- \"$(printf %.15s \"${name##*/}\")\")\"
done
set -- $own
[ $# -gt 0 ] && echo \"$*\"
";

/// Stub that rejects service and power commands.
const BLOCKED_STUB: &str = "#!/bin/sh
echo \"${0##*/}: not available on a plain lab host, because it would affect the real machine\" >&2
exit 1
";
/// Commands that would affect the real machine.
const BLOCKED_COMMANDS: [&str; 6] =
    ["systemctl", "service", "reboot", "poweroff", "shutdown", "halt"];

/// Populates a host's `/usr` with the wrappers and with links to the agents of the tree and the
/// machine.
fn populate_usr(plan: &Plan) -> io::Result<()> {
    let own = plan.own_usr();
    for (name, text) in [("uname", UNAME), ("hostname", UNAME), ("pgrep", PGREP), ("pidof", PIDOF)]
    {
        write_executable(&own.join("bin").join(name), text)?;
    }
    for name in BLOCKED_COMMANDS {
        write_executable(&own.join("bin").join(name), BLOCKED_STUB)?;
    }
    let machine = Path::new("/usr");
    for usr in [&plan.tree.join("usr"), machine] {
        link_all(&usr.join("lib/ocf/resource.d"), &own.join("lib/ocf/resource.d"), |_| true)?;
        link_all(&usr.join("lib/ocf/lib"), &own.join("lib/ocf/lib"), |_| true)?;
        link_all(&usr.join("sbin"), &own.join("sbin"), |name| name.starts_with("fence_"))?;
    }
    Ok(())
}

/// Links every entry of a directory, skipping names that already exist.
fn link_all(from: &Path, to: &Path, is_wanted: impl Fn(&str) -> bool) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from).into_iter().flatten().flatten() {
        let link = to.join(entry.file_name());
        if is_wanted(&entry.file_name().to_string_lossy()) && fs::symlink_metadata(&link).is_err() {
            symlink(entry.path(), link)?;
        }
    }
    Ok(())
}

fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

pub(crate) fn power_off(plan: &Plan) {
    processes::kill(&plan.disk);
}

/// `lab-node NAME`: the first process of a host. It only sleeps.
pub(crate) fn node() -> i32 {
    loop {
        std::thread::park();
    }
}

/// The director's PID, for the signal handler.
static DIRECTOR: AtomicI32 = AtomicI32::new(0);

/// Kills the director, after which the supervisor cleans up.
extern "C" fn kill_director(_: libc::c_int) {
    let pid = DIRECTOR.load(Ordering::Relaxed);
    if pid > 0 {
        // SAFETY: kill(2) is async-signal-safe, and the supervisor has not yet reaped its child.
        unsafe { libc::kill(pid, libc::SIGKILL) };
    }
}

/// `lab-guardian WHAT TREE keep|end ARGS…`: starts the director and cleans up after it. Without
/// `keep`, the lab stops at EOF on standard input.
pub(crate) fn supervise(args: &[String]) -> io::Result<i32> {
    // SAFETY: the second argument of this option is a number; the kernel reads no memory.
    if unsafe { libc::prctl(libc::PR_SET_CHILD_SUBREAPER, 1) } < 0 {
        return Err(io::Error::last_os_error());
    }
    for signal in [libc::SIGTERM, libc::SIGINT, libc::SIGHUP] {
        let handler = kill_director as extern "C" fn(libc::c_int);
        // SAFETY: the handler makes one system call, and lives as long as the process.
        unsafe { libc::signal(signal, handler as libc::sighandler_t) };
    }
    sweep();
    let (folder, lock) = make_folder()?;
    let mut command = reexec("lab-director");
    command.args(args).env(FOLDER, &folder).stdin(Stdio::null());
    let status = spawn_attached(&mut command).and_then(|director| {
        let pid = i32::try_from(director.id()).map_err(io::Error::other)?;
        DIRECTOR.store(pid, Ordering::Relaxed);
        if args.get(2).is_none_or(|stay| stay != "keep") {
            std::thread::spawn(|| {
                let _ = io::stdin().read_to_end(&mut Vec::new());
                kill_director(0);
            });
        }
        Ok(wait_for(pid))
    });
    DIRECTOR.store(0, Ordering::Relaxed);
    kill_children();
    let removed = remove(&folder);
    drop(lock);
    removed?;
    status
}

/// Reaps orphans until the director exits, and returns its exit status.
fn wait_for(director: i32) -> i32 {
    loop {
        match wait(WaitOptions::empty()) {
            Ok(Some((pid, status))) if pid.as_raw_nonzero().get() == director => {
                return exit_code(status);
            }
            Ok(_) | Err(rustix::io::Errno::INTR) => {}
            Err(_) => return 1,
        }
    }
}

fn exit_code(status: WaitStatus) -> i32 {
    status.exit_status().unwrap_or(1)
}

/// Kills children, including newly adopted orphans, until none is left.
fn kill_children() {
    let own = std::process::id();
    loop {
        for pid in children_of(own) {
            // The PID cannot have been reused: we have not reaped the child yet.
            let _ = kill_process(pid, Signal::KILL);
        }
        match wait(WaitOptions::empty()) {
            Ok(_) | Err(rustix::io::Errno::INTR) => {}
            Err(_) => return,
        }
    }
}

fn children_of(parent: u32) -> Vec<Pid> {
    let parent_of = |pid: i32| -> Option<u32> {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        // The name in parentheses may have any characters.
        stat.rsplit_once(')')?.1.split_whitespace().nth(1)?.parse().ok()
    };
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .filter(|pid| parent_of(*pid) == Some(parent))
        .filter_map(Pid::from_raw)
        .collect()
}

/// Candidate locations for labs: shared memory, then the temporary directory.
fn places() -> [PathBuf; 2] {
    ["/dev/shm".into(), std::env::temp_dir()]
}

fn make_folder() -> io::Result<(PathBuf, File)> {
    // In containers, /dev/shm is often small or mounted noexec.
    let is_usable = |place: &&PathBuf| {
        rustix::fs::statvfs(place.as_path()).is_ok_and(|disk| {
            let may_execute = !disk.f_flag.contains(StatVfsMountFlags::NOEXEC);
            may_execute && disk.f_bavail.saturating_mul(disk.f_frsize) >= FREE_SPACE_MIN
        })
    };
    let places = places();
    let place = places.iter().find(is_usable).unwrap_or(&places[1]);
    let folder = place.join(format!("{PREFIX}{}", std::process::id()));
    std::fs::DirBuilder::new().mode(0o755).create(&folder)?;
    let lock = File::create(folder.join("lock"))?;
    flock(&lock, FlockOperation::NonBlockingLockExclusive)?;
    Ok((folder, lock))
}

/// Cleans up unlocked labs, whose supervisor was killed.
pub(crate) fn sweep() {
    for place in places() {
        for entry in fs::read_dir(place).into_iter().flatten().flatten() {
            let folder = entry.path();
            if entry.file_name().to_string_lossy().starts_with(PREFIX) && is_abandoned(&folder) {
                for host in fs::read_dir(&folder).into_iter().flatten().flatten() {
                    processes::kill(&host.path());
                }
                // This fails for other users' directories, which their next run removes.
                let _ = fs::remove_dir_all(&folder);
            }
        }
    }
}

fn is_abandoned(folder: &Path) -> bool {
    let Ok(lock) = File::options().write(true).open(folder.join("lock")) else { return false };
    flock(&lock, FlockOperation::NonBlockingLockExclusive).is_ok()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn host_paths_are_relocated() {
        for (text, wanted) in [
            ("cat /var/log/x >/tmp/y", "cat /l/n/var/log/x >/l/n/tmp/y"),
            ("find /run /var/run '/tmp'", "find /l/n/run /l/n/var/run '/l/n/tmp'"),
            ("s/etc/x/; $DIR/tmp/a; a/run/b", "s/etc/x/; $DIR/tmp/a; a/run/b"),
            (
                "/usr/bin/x /dev/null /dev/shm /runner /etc.d",
                "/usr/bin/x /dev/null /l/n/dev/shm /runner /etc.d",
            ),
            ("PATH=/run/lab/bin:$PATH /run/labs", "PATH=/l/shared/bin:$PATH /l/n/run/labs"),
            ("cat /l/n/var/x /l/shared/y", "cat /l/n/var/x /l/shared/y"),
            ("/etc", "/l/n/etc"),
            ("é/tmp /tmp", "é/tmp /l/n/tmp"),
            ("", ""),
        ] {
            assert_eq!(with_paths(text, "/l", "n"), wanted, "{text}");
        }
    }

    #[test]
    fn addresses_and_node_ids_are_translated() {
        let current = PlainLab {
            folder: "/lab".into(),
            network: 4,
            _claim: TcpListener::bind("127.0.0.1:0").unwrap(),
        };
        let text =
            "192.168.100.10 192.168.100.100 192.168.100.0 1084777483 10847774830 /run/lab/x /run/x";
        let wanted = "127.0.4.1 127.0.4.100 127.0.4.0 2130707458 10847774830 /lab/shared/x /lab/pacemaker02/run/x";
        assert_eq!(current.translate(2, text), wanted);
    }

    #[test]
    fn children_of_lists_only_children() {
        let mut child = Command::new("sleep").arg("60").spawn().unwrap();
        let pid = Pid::from_raw(i32::try_from(child.id()).unwrap()).unwrap();
        assert!(children_of(std::process::id()).contains(&pid));
        assert!(!children_of(child.id()).contains(&pid));
        child.kill().unwrap();
        child.wait().unwrap();
    }
}
