//! The table of all default file and directory paths.
//!
//! `QUORATE_ROOT=DIR` relocates them all under DIR: state, logs, configuration, sockets and shared
//! memory. The host name then comes from `DIR/etc/hostname`, and the cluster belongs to the
//! invoking user. This lets several nodes run as ordinary processes on one machine. Without the
//! variable, the standard paths apply. Child processes inherit the setting.

use std::ffi::OsStr;
use std::fmt;
use std::net::IpAddr;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The environment variable that sets the host's root directory.
pub const ROOT_VARIABLE: &str = "QUORATE_ROOT";

/// Maximum length of the root, in bytes. Sockets are created under it, and the kernel limits socket
/// paths to 107 bytes.
const ROOT_MAX: usize = 80;

/// A standard path that is resolved under `QUORATE_ROOT`, if set.
pub struct HostPath {
    standard: &'static str,
    /// The path under the relocated root, computed at first use.
    here: OnceLock<String>,
}

impl HostPath {
    const fn new(standard: &'static str) -> HostPath {
        HostPath { standard, here: OnceLock::new() }
    }

    /// Its path on this host.
    pub fn path(&self) -> &Path {
        Path::new(&**self)
    }
}

impl Deref for HostPath {
    type Target = str;

    fn deref(&self) -> &str {
        match relocated_root() {
            None => self.standard,
            Some(root) => self.here.get_or_init(|| under(root, self.standard)),
        }
    }
}

impl AsRef<Path> for HostPath {
    fn as_ref(&self) -> &Path {
        self.path()
    }
}

impl AsRef<OsStr> for HostPath {
    fn as_ref(&self) -> &OsStr {
        OsStr::new(&**self)
    }
}

impl fmt::Display for HostPath {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self)
    }
}

impl fmt::Debug for HostPath {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&**self, out)
    }
}

macro_rules! host_paths {
    ($($(#[$doc:meta])* $name:ident = $path:literal;)*) => {
        $($(#[$doc])* pub static $name: HostPath = HostPath::new($path);)*
        /// The whole table.
        pub static ALL: &[&HostPath] = &[$(&$name),*];
    };
}

host_paths! {
    /// The host name. Read only if the root is relocated.
    HOST_NAME = "/etc/hostname";
    /// The name and version of the distribution.
    OS_RELEASE = "/etc/os-release";
    /// Names and addresses of hosts.
    HOSTS = "/etc/hosts";
    /// Run-time files, lost at reboot.
    RUN = "/run";
    /// The log daemon's socket.
    SYSLOG = "/dev/log";
    /// Shared memory.
    SHARED_MEMORY = "/dev/shm";
    /// The directory for daemon sockets, if they are file system sockets.
    SOCKETS = "/tmp";
    /// If this file exists, daemons use file system sockets.
    FORCE_SOCKET_FILES = "/etc/libqb/force-filesystem-sockets";
    /// The system's message bus.
    SYSTEM_BUS = "/run/dbus/system_bus_socket";
    /// Exists on hosts that were booted with systemd.
    SYSTEMD = "/run/systemd/system";
    /// Local systemd units.
    UNITS = "/etc/systemd/system";
    /// Local systemd units whose links do not count as enabling them.
    INSTALLED_UNITS = "/usr/local/lib/systemd/system";

    /// Corosync's configuration.
    COROSYNC_CONF = "/etc/corosync/corosync.conf";
    /// On Proxmox VE, the original of Corosync's configuration.
    PROXMOX_CONF = "/etc/pve/corosync.conf";
    /// The installed engine, ours or the distribution's.
    COROSYNC_PROGRAM = "/usr/sbin/corosync";
    /// It is missing if only the engine is installed.
    PACEMAKERD = "/usr/sbin/pacemakerd";
    /// The key that the ring's nodes share.
    COROSYNC_KEY = "/etc/corosync/authkey";
    /// Corosync's state.
    COROSYNC_STATE = "/var/lib/corosync";
    /// The record of the node service's current job, with its secrets.
    NODE_JOB = "/var/lib/corosync/quorate-job.json";
    /// The new and the old files of a service, during `quorate service push`.
    PUSHES = "/var/lib/corosync/quorate-push";
    /// What the node service shows of its jobs to all users.
    NODE_JOB_SUMMARY = "/run/quorate-job.json";
    /// Exists while the cluster key is replaced: what the engine also accepts.
    SECOND_KEY = "/var/lib/corosync/quorate-second-key";
    /// The stopped nodes that sbd would not reset. Only root can write to this folder.
    LEFT_ACTIVE = "/var/lib/corosync/quorate-left-active";
    /// Exists from a stop of Pacemaker that has left resources active until its next start.
    STOP_WARNING = "/run/quorate-stop-warning";
    /// Corosync's process id.
    COROSYNC_PID = "/run/corosync.pid";
    /// What this host sends to its peers if the engine dies.
    DEATH_REPORT = "/run/quorate-death-report";
    /// Why the engine has exited, unless it was stopped or has started since.
    COROSYNC_EXIT = "/run/corosync.exit";
    /// On a node: the certificates of the cluster and of its witness.
    WITNESS_CREDENTIALS = "/etc/corosync/witness.json";
    /// The NSS database with the certificates of `corosync-qdevice`.
    QDEVICE_CERTIFICATES = "/etc/corosync/qdevice/net/nssdb";
    /// The distribution's client of a quorum device.
    QDEVICE_PROGRAM = "/usr/sbin/corosync-qdevice";
    /// The running client of the quorum device holds a lock on this file.
    QDEVICE_LOCK = "/run/corosync-qdevice/corosync-qdevice.pid";
    /// Where that client answers `corosync-qdevice-tool`.
    QDEVICE_SOCKET = "/run/corosync-qdevice/corosync-qdevice.sock";
    /// On the witness's host.
    WITNESS_STATE = "/var/lib/quorate-witness";

    /// Settings of Pacemaker's daemons (Debian).
    PACEMAKER_DEFAULT = "/etc/default/pacemaker";
    /// Settings of Pacemaker's daemons (Red Hat).
    PACEMAKER_SYSCONFIG = "/etc/sysconfig/pacemaker";
    /// The key that cluster nodes and remote nodes share.
    REMOTE_KEY = "/etc/pacemaker/authkey";
    /// Environment variables for all processes in a container.
    CONTAINER_VARIABLES = "/etc/pacemaker/pcmk-init.env";
    /// Run-time files of the daemons.
    CRM_RUN = "/run/crm";
    /// State of the resource manager.
    PACEMAKER_STATE = "/var/lib/pacemaker";
    /// Working folder of the daemons.
    CORES = "/var/lib/pacemaker/cores";
    /// Flight recorder dumps: the last log records of a daemon.
    BLACKBOX = "/var/lib/pacemaker/blackbox";
    /// The CIB and its earlier versions.
    CIB = "/var/lib/pacemaker/cib";
    /// The scheduler's inputs.
    SCHEDULER_INPUTS = "/var/lib/pacemaker/pengine";
    /// The journal of events.
    EVENTS = "/var/lib/pacemaker/events";
    /// The socket at which the controller receives events for the journal.
    EVENTS_SOCKET = "/run/crm/events";
    /// Parameters that are kept out of the CIB.
    SECRETS = "/var/lib/pacemaker/lrm/secrets";
    /// Logs of all programs.
    LOGS = "/var/log";
    /// Logs of the resource manager.
    PACEMAKER_LOGS = "/var/log/pacemaker";
    /// The daemons' detail log.
    DETAIL_LOG = "/var/log/pacemaker/pacemaker.log";
    /// The process id of `crm_mon --daemonize`.
    CRM_MON_PID = "/tmp/ClusterMon.pid";

    /// Run-time files of agents (`HA_RSCTMP`).
    AGENTS_RUN = "/run/resource-agents";
    /// Persistent state of agents (`HA_VARLIB`).
    AGENT_STATE = "/var/lib/heartbeat";
    /// Traces of agents.
    AGENT_TRACES = "/var/lib/heartbeat/trace_ra";
    /// Init scripts.
    INIT_SCRIPTS = "/etc/init.d";

    /// The process id of sbd.
    SBD_PID = "/run/sbd.pid";
    /// Settings of sbd (Debian).
    SBD_DEFAULT = "/etc/default/sbd";
    /// Settings of sbd (Red Hat).
    SBD_SYSCONFIG = "/etc/sysconfig/sbd";
    /// What Quorate adds to sbd's unit.
    SBD_UNIT_ADDITION = "/etc/systemd/system/sbd.service.d/quorate.conf";
    /// Why the last restart with new settings of sbd was taken back.
    SBD_FAILURE = "/run/quorate-sbd/failure";
    /// The id of the job that began the last restart with new settings of sbd.
    SBD_RESTART_JOB = "/run/quorate-sbd/job";
    /// Exists if sbd was configured after the last boot, which therefore did not come from fencing.
    SBD_CONFIGURED = "/run/quorate-sbd/configured";
    /// Booth's configuration.
    BOOTH_CONF = "/etc/booth/booth.conf";
    /// Booth's key.
    BOOTH_KEY = "/etc/booth/authkey";

    /// The administrator's own certificate chain for `quorate web`.
    WEB_CERTIFICATE = "/etc/quorate/web/cert.pem";
    /// The private key of that certificate.
    WEB_KEY = "/etc/quorate/web/key.pem";
    /// Further names and addresses for the certificate that the cluster issues.
    WEB_NAMES = "/etc/quorate/web/names";
    /// While one of these files exists, PAM lets only root log in.
    NOLOGIN = "/run/nologin";
    /// See [`NOLOGIN`].
    NOLOGIN_PERMANENT = "/etc/nologin";
    /// The file systems that the host mounts at boot.
    FSTAB = "/etc/fstab";
    /// The network configuration of ifupdown.
    INTERFACES = "/etc/network/interfaces";
    /// The network configuration of systemd-networkd.
    NETWORKD = "/etc/systemd/network";
    /// The generated part of [`NETWORKD`].
    NETWORKD_RUNTIME = "/run/systemd/network";
    /// The profiles of NetworkManager.
    NETWORK_MANAGER = "/etc/NetworkManager/system-connections";
    /// The generated part of [`NETWORK_MANAGER`].
    NETWORK_MANAGER_RUNTIME = "/run/NetworkManager/system-connections";
    /// The `ifcfg` files of Red Hat's distributions.
    IFCFG_RED_HAT = "/etc/sysconfig/network-scripts";
    /// The `ifcfg` files of SUSE's distributions.
    IFCFG_SUSE = "/etc/sysconfig/network";
    /// The PAM service of `quorate web`, if the administrator has created one.
    WEB_PAM_SERVICE = "/etc/pam.d/quorate-web";
    /// The socket of the privileged part of `quorate web`.
    WEB_AUTH_SOCKET = "/run/quorate-web/auth";

    /// The code that admits a machine to the cluster.
    JOIN_CODE = "/run/quorate/join-code";
    /// The record of the host that is currently joining.
    JOIN_PENDING_NODE = "/run/quorate/guest";
    /// The crm shell's settings for all users.
    CRM_CONF = "/etc/crm/crm.conf";
    /// Results of `crm cluster crash_test`.
    CRASH_TEST = "/var/lib/crmsh/crash_test/crash_test.json";
}

/// The value of `QUORATE_ROOT`, without trailing slashes.
fn relocated_root() -> Option<&'static str> {
    static ROOT: OnceLock<Option<String>> = OnceLock::new();
    let read = || {
        let root =
            std::env::var_os(ROOT_VARIABLE)?.to_string_lossy().trim_end_matches('/').to_owned();
        (!root.is_empty()).then_some(root)
    };
    ROOT.get_or_init(read).as_deref()
}

/// Whether `QUORATE_ROOT` relocates this host's files.
pub fn is_relocated() -> bool {
    relocated_root().is_some()
}

/// The host's root directory: `/` unless relocated.
pub fn root() -> &'static Path {
    Path::new(relocated_root().unwrap_or("/"))
}

/// Resolves a configured path, such as `logfile` in `corosync.conf`, under the host's root.
/// Relative paths, and paths under `/dev`, `/proc` or the root itself, are returned unchanged.
pub fn resolve(path: &str) -> PathBuf {
    relocated_root().map_or_else(|| path.into(), |root| resolve_under(root, path))
}

fn resolve_under(root: &str, path: &str) -> PathBuf {
    let is_device = path.starts_with("/dev/") || path.starts_with("/proc/");
    let is_below = path.strip_prefix(root).is_some_and(|rest| rest.starts_with('/'));
    if !path.starts_with('/') || is_device || is_below {
        path.into()
    } else {
        under(root, path).into()
    }
}

fn under(root: &str, path: &str) -> String {
    format!("{root}{path}")
}

/// The host name from the relocated `/etc/hostname`, or else from the kernel.
pub fn host_name() -> String {
    let own = is_relocated().then(|| std::fs::read_to_string(&HOST_NAME).unwrap_or_default());
    let own = own.as_deref().and_then(|text| text.split_whitespace().next());
    own.map_or_else(
        || rustix::system::uname().nodename().to_string_lossy().into_owned(),
        str::to_owned,
    )
}

/// Looks up a name in the relocated `/etc/hosts`. Empty if the root is not relocated, since the
/// system resolver reads the file then.
pub fn addresses_of(name: &str) -> Vec<IpAddr> {
    if !is_relocated() {
        return Vec::new();
    }
    listed(&std::fs::read_to_string(&HOSTS).unwrap_or_default(), name)
}

fn listed(hosts: &str, name: &str) -> Vec<IpAddr> {
    let lines = hosts.lines().map(|line| line.split('#').next().unwrap_or_default());
    lines
        .filter_map(|line| {
            let mut words = line.split_whitespace();
            let address = words.next()?.parse().ok()?;
            words.any(|word| word == name).then_some(address)
        })
        .collect()
}

/// Looks up an address in the relocated `/etc/hosts`. `None` if the root is not relocated.
pub fn name_of(address: IpAddr) -> Option<String> {
    let text = is_relocated().then(|| std::fs::read_to_string(&HOSTS).ok()).flatten()?;
    first_name(&text, address)
}

fn first_name(hosts: &str, address: IpAddr) -> Option<String> {
    let mut lines = hosts.lines().map(str::split_whitespace);
    let mut words =
        lines.find_map(|mut words| (words.next()?.parse() == Ok(address)).then_some(words))?;
    words.next().map(str::to_owned)
}

/// Validates `QUORATE_ROOT`.
///
/// # Errors
/// Returns a message for the user if the value is invalid.
pub fn check() -> Result<(), String> {
    std::env::var_os(ROOT_VARIABLE).map_or(Ok(()), |root| validate_root(&root))
}

fn validate_root(root: &OsStr) -> Result<(), String> {
    let shown = root.to_string_lossy();
    let what = match root.to_str() {
        None => "is not valid UTF-8".to_owned(),
        Some("") => return Ok(()),
        Some(root) if !root.starts_with('/') => "is not an absolute path".to_owned(),
        Some(root) if root.len() > ROOT_MAX => {
            format!("has {} bytes, too long for socket paths (limit: {ROOT_MAX})", root.len())
        }
        Some(root) if !Path::new(root).is_dir() => "is not a folder".to_owned(),
        Some(_) => return Ok(()),
    };
    Err(format!("{ROOT_VARIABLE}={shown} {what}: set it to a node's root folder, or unset it"))
}

/// Whether this node uses the engine without Pacemaker, as Proxmox VE does.
pub fn is_engine_only() -> bool {
    // A node below `QUORATE_ROOT` runs the programs of its host.
    let is_installed = PACEMAKERD.path().exists() || root() != Path::new("/");
    !CIB.path().join("cib.xml").exists() && (!is_installed || PROXMOX_CONF.path().exists())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::os::unix::ffi::OsStrExt;

    use super::*;

    #[test]
    fn tests_do_not_use_the_paths_of_this_machine() {
        assert!(is_relocated(), "run the tests with cargo, or through dev/isolate");
        assert!(ALL.iter().all(|place| place.path().starts_with(root())));
    }

    #[test]
    fn default_paths_are_standard() {
        needs::standard_paths(|| {
            assert_eq!(&*COROSYNC_CONF, "/etc/corosync/corosync.conf");
            assert_eq!(CIB.path(), Path::new("/var/lib/pacemaker/cib"));
            assert_eq!(format!("{DETAIL_LOG}"), "/var/log/pacemaker/pacemaker.log");
            assert_eq!((root(), is_relocated()), (Path::new("/"), false));
            let kernel = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
            assert_eq!(host_name(), kernel.trim());
            assert_eq!(resolve("/var/log/x"), Path::new("/var/log/x"));
        });
    }

    #[test]
    fn the_table_has_each_absolute_path_once() {
        let paths: BTreeSet<&str> = ALL.iter().map(|place| place.standard).collect();
        assert_eq!(paths.len(), ALL.len());
        assert!(paths.iter().all(|path| path.starts_with('/') && !path.ends_with('/')));
    }

    #[test]
    fn configured_paths_resolve_under_the_root() {
        for (path, there) in [
            ("/var/log/x", "/n1/var/log/x"),
            ("/n1/var/log/x", "/n1/var/log/x"),
            ("/n1x/y", "/n1/n1x/y"),
            ("/dev/null", "/dev/null"),
            ("x/y", "x/y"),
            ("", ""),
        ] {
            assert_eq!(resolve_under("/n1", path), Path::new(there), "{path}");
        }
    }

    #[test]
    fn hosts_file_resolves_names() {
        let text = "127.0.0.1 localhost\n127.0.0.2\tn2 n2.x # n3\n\nbad n2\n127.0.1.2 n2\n";
        let found =
            |name: &str| listed(text, name).iter().map(IpAddr::to_string).collect::<Vec<_>>();
        assert_eq!(found("n2"), ["127.0.0.2", "127.0.1.2"]);
        assert!(found("n3").is_empty() && found("").is_empty());
        assert_eq!(first_name(text, "127.0.1.2".parse().unwrap()).as_deref(), Some("n2"));
        assert_eq!(first_name(text, "127.0.1.3".parse().unwrap()), None);
    }

    #[test]
    fn invalid_root_is_reported() {
        let long = format!("/{}", "x".repeat(ROOT_MAX));
        for (root, reason) in [
            (OsStr::new("/"), None),
            (OsStr::new(""), None),
            (OsStr::new("x"), Some("=x is not an absolute path")),
            (OsStr::new("/no/such"), Some("=/no/such is not a folder")),
            (OsStr::new(&long), Some("has 81 bytes")),
            (OsStr::from_bytes(b"/\xff"), Some("is not valid UTF-8")),
        ] {
            let message = validate_root(root).err();
            assert_eq!(message.is_some(), reason.is_some(), "{root:?}");
            assert!(message.unwrap_or_default().contains(reason.unwrap_or("")), "{root:?}");
        }
    }
}
