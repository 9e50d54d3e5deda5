//! Finds the files that configure a unit.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use plans::service::files::{EXCLUDED, FileSet};

use super::{Unit, base_name, package};
use crate::digests::{Digest, Digests};
use crate::files::{is_below, resolved};
use crate::unit_extras;
use crate::units::{has_input_ending, paths_in};

/// An option takes 32 values.
const PATHS_MAX: usize = 12;
const EXCLUSIONS_MAX: usize = 12;

/// The entries of `/etc` that a push may copy, but that usually describe the host.
const OF_HOST: &str = "NetworkManager adjtime iscsi localtime mailname mtab multipath nvme resolv.conf ssh sudoers sudoers.d";
/// The folders of `/etc` to which many packages add files. So are those that end with `.d`.
const SHARED: &str = "X11 alternatives apparmor apt avahi cron.daily cron.hourly cron.monthly \
    cron.weekly dbus-1 default dhcp dpkg emacs fail2ban firewalld init insserv ld.so.conf logcheck \
    logwatch monit munin pki ppp resolvconf runit security selinux services ssl sv sysconfig \
    systemd udev ufw vim xdg";
/// Parts of the names of files that an installation generates for each host.
const GENERATED: [&str; 10] = [
    "debian.cnf",
    "host_key",
    "localhost.",
    "nsd_control.",
    "nsd_server.",
    "rndc.key",
    "snakeoil",
    "ssh_host_",
    "unbound_control.",
    "unbound_server.",
];

fn is_in(list: &str, name: &str) -> bool {
    list.split(' ').any(|it| it == name)
}

/// Whether it is part of a host's identity, a file of the cluster, or data; also through a link.
fn is_own(path: &Path, mount: Option<&str>) -> bool {
    [path, &resolved(path)].into_iter().any(|path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        push::protected::reason(path).is_some()
            || OF_HOST.split(' ').any(|it| path.starts_with(Path::new("/etc").join(it)))
            || GENERATED.iter().any(|it| name.contains(it))
            || !is_below(path, &["/etc", "/opt", "/usr", "/lib"])
            || is_below(path, mount.as_slice())
    })
}

/// The application's own folder in `/etc` that has this path, or else the path. `None` if that
/// belongs to another application, or to all.
fn widened(path: &Path, unit: &Unit) -> Option<PathBuf> {
    let top = path.strip_prefix("/etc").ok()?.iter().next()?.to_str()?;
    let is_named = top.starts_with(unit.name());
    let is_common = ["default", "dhcp", "pki", "ssl", "sysconfig", "systemd"].contains(&top);
    if !is_common && is_named || !is_in(SHARED, top) && !top.ends_with(".d") {
        return Some(Path::new("/etc").join(top));
    }
    let is_setting = ["default", "sysconfig"].contains(&top)
        || top == "dhcp" && path.to_str().is_some_and(has_input_ending);
    (is_setting && path.is_file()).then(|| path.into())
}

fn of_unit(unit: &Unit) -> Vec<PathBuf> {
    let mut found = unit_extras::local_paths(&unit.definition);
    found.extend(unit.extras.environment_files.iter().map(PathBuf::from));
    let words = unit.definition.starts.iter().flat_map(|it| it.iter().skip(1));
    let named = words.chain(&unit.definition.environment).flat_map(|it| paths_in(it));
    let named = named.filter(|it| {
        it.starts_with("/etc/") || has_input_ending(it) && is_below(it, &["/opt", "/usr/local"])
    });
    let is_single = |it: &Path| it.is_file().then(|| it.to_owned());
    found.extend(named.map(Path::new).filter_map(|it| widened(it, unit).or_else(|| is_single(it))));
    let packaged = package::files(unit);
    // A package's script may have generated these.
    let names = [
        Some(unit.name()),
        unit.start().first().map(|it| base_name(it)).filter(|_| !packaged.is_empty()),
    ];
    let usual = names
        .into_iter()
        .flatten()
        .flat_map(|it| [format!("/etc/{it}"), format!("/etc/{it}.conf")]);
    found.extend(
        packaged.into_iter().chain(usual.map(PathBuf::from)).filter_map(|it| widened(&it, unit)),
    );
    found
}

/// The values for `--files`, without the exclusions that are `given`.
pub(super) fn of(units: &[Unit], given: &FileSet, mount: Option<&str>) -> Vec<String> {
    select(units.iter().flat_map(of_unit).collect(), given, mount)
}

fn select(all: BTreeSet<PathBuf>, given: &FileSet, mount: Option<&str>) -> Vec<String> {
    let mounts = Vec::from_iter(mount.map(|it| (resolved(it), String::new())));
    // Only the names and the limits matter, so any key will do.
    let mut digests = Digests::new(b"proposal", mounts);
    let is_valid =
        |it: &str| !it.contains([',', '"', '\'', '\\']) && !it.contains(char::is_control);
    let mut read = |path: &Path| {
        let text = path
            .to_str()
            .filter(|it| is_valid(it) && !is_own(path, mount) && !given.excludes(path))?;
        Some((text.to_owned(), digests.of(text, given).ok()?))
    };
    let mut found: Vec<(String, Digest)> = Vec::new();
    let mut add = |found: &mut Vec<(String, Digest)>, path: &Path| {
        let is_new = !found.iter().any(|it| path.starts_with(&it.0));
        found.extend((is_new && found.len() < PATHS_MAX).then(|| read(path)).flatten());
    };
    all.iter().for_each(|path| add(&mut found, path));
    let named = BTreeSet::from_iter(found.iter().flat_map(|it| it.1.named.iter().cloned()));
    named.iter().filter(|it| is_certificate(it)).for_each(|path| add(&mut found, path.as_ref()));
    let (mut paths, mut exclusions) = (Vec::new(), Vec::new());
    for (top, digest) in found {
        let mut own: Vec<String> = Vec::new();
        for path in digest.listing.paths(&top).filter(|it| is_own(it.as_ref(), mount)) {
            own.extend((!is_below(&path, &own) && !given.excludes(path.as_ref())).then_some(path));
        }
        if exclusions.len() + own.len() <= EXCLUSIONS_MAX && own.iter().all(|it| is_valid(it)) {
            paths.push(top);
            exclusions.extend(own.iter().map(|it| format!("{EXCLUDED}{it}")));
        }
    }
    [paths, exclusions].concat()
}

/// One of the service, and not the system's list of authorities, nor that of this host.
fn is_certificate(path: &str) -> bool {
    let (name, host) = (base_name(path), base::paths::host_name());
    let host = host.split('.').next().unwrap_or_default();
    [".crt", ".key", ".pem"].iter().any(|end| name.ends_with(end))
        && path.starts_with("/etc/")
        && resolved(path).starts_with("/etc")
        && !["ca-certificates", "ca-bundle"].iter().any(|it| name.contains(it))
        && !path.split(['/', '.', '_']).any(|it| it == host)
}

#[cfg(test)]
mod tests {
    use agents::unit::Definition;

    use super::*;

    #[test]
    fn identity_cluster_files_and_data_are_never_proposed() {
        let all = [
            "/etc/passwd",
            "/etc/hostname",
            "/etc/corosync",
            "/var/lib",
            "/etc/no-such",
            "/etc/shells",
        ];
        let select = |mount| select(all.map(PathBuf::from).into(), &FileSet::default(), mount);
        assert_eq!(select(None), ["/etc/shells"]);
        assert_eq!(select(Some("/etc")), [""; 0]);
        for path in ["/etc/ssh/sshd_config", "/etc/bind/rndc.key", "/etc/default/pacemaker"] {
            assert!(is_own(path.as_ref(), None), "{path}");
        }
    }

    #[test]
    fn only_the_folder_of_the_application_is_proposed_as_a_whole() {
        let definition = Definition { id: "shop.service".into(), ..Definition::default() };
        let unit = Unit::new(definition, Default::default());
        for (path, expected) in [
            ("/etc/store/conf.d/a.conf", Some("/etc/store")),
            ("/etc/shop.d/a", Some("/etc/shop.d")),
            ("/etc/logrotate.d/shop", None),
            ("/etc/ssl", None),
            ("/etc/default", None),
            ("/etc", None),
        ] {
            assert_eq!(widened(path.as_ref(), &unit), expected.map(PathBuf::from), "{path}");
        }
    }
}
