//! The files that must never be copied from one node to another.

use std::path::Path;

/// Each entry is a file, a folder, or with `*` at its end, the beginning of a path.
const CLUSTER: &[&str] = &[
    "/etc/booth",
    "/etc/corosync",
    "/etc/default/corosync*",
    "/etc/default/pacemaker",
    "/etc/default/sbd",
    "/etc/pacemaker",
    "/etc/pve",
    "/etc/quorate",
    "/etc/sysconfig/corosync*",
    "/etc/sysconfig/pacemaker",
    "/etc/sysconfig/sbd",
    "/usr/bin/quorate",
    "/usr/lib/ocf/resource.d/quorate",
    "/usr/lib/pacemaker",
    "/usr/libexec/pacemaker",
    "/usr/sbin/corosync*",
    "/usr/sbin/pacemaker*",
    "/var/lib/corosync",
    "/var/lib/heartbeat",
    "/var/lib/pacemaker",
    "/var/lib/pcsd",
    "/var/lib/quorate*",
    "/var/log/corosync",
    "/var/log/pacemaker",
];

/// Their files, additions and links are in several folders of systemd.
const CLUSTER_UNITS: &[&str] = &["corosync", "pacemaker", "quorate-", "sbd."];

const IDENTITY: &[&str] = &[
    "/etc/NetworkManager/system-connections",
    "/etc/crypttab",
    "/etc/fstab",
    "/etc/group",
    "/etc/gshadow",
    "/etc/hostid",
    "/etc/hostname",
    "/etc/hosts",
    "/etc/iscsi/initiatorname.iscsi",
    "/etc/krb5.keytab",
    "/etc/lvm",
    "/etc/machine-id",
    "/etc/netplan",
    "/etc/network",
    "/etc/nvme/hostid",
    "/etc/nvme/hostnqn",
    "/etc/passwd",
    "/etc/shadow",
    "/etc/ssh/ssh_host_*",
    "/etc/sysconfig/network*",
    "/etc/systemd/network",
    "/var/lib/dbus/machine-id",
];

const SYSTEM: &[&str] = &[
    "/boot",
    "/dev",
    "/proc",
    "/run",
    "/sys",
    "/var/lib/dpkg",
    "/var/lib/rpm",
    "/var/log/journal",
];

fn is_in(list: &[&str], path: &Path) -> bool {
    list.iter().any(|it| match it.strip_suffix('*') {
        Some(beginning) => path.as_os_str().as_encoded_bytes().starts_with(beginning.as_bytes()),
        None => path.starts_with(it),
    })
}

fn is_cluster_unit(path: &Path) -> bool {
    let text = path.to_string_lossy();
    let mut names = text.split_once("/systemd/system/").into_iter().flat_map(|it| it.1.split('/'));
    names.any(|name| CLUSTER_UNITS.iter().any(|it| name.starts_with(it)))
}

/// Why the file must stay on its node, as a predicate such as "belongs to the cluster".
pub fn reason(path: &Path) -> Option<&'static str> {
    if is_in(CLUSTER, path) || is_cluster_unit(path) {
        Some("belongs to the cluster")
    } else if is_in(IDENTITY, path) {
        Some("is part of a host's identity")
    } else {
        is_in(SYSTEM, path).then_some("describes the state of one host")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_names_and_marked_beginnings_match() {
        let is_protected = |path: &str| reason(path.as_ref()).is_some();
        for path in [
            "/etc/corosync/authkey",
            "/etc/ssh/ssh_host_rsa_key.pub",
            "/etc/hosts",
            "/etc/systemd/system/multi-user.target.wants/pacemaker.service",
            "/etc/systemd/system/sbd.service.d/quorate.conf",
        ] {
            assert!(is_protected(path), "{path}");
        }
        for path in ["/etc/hosts.allow", "/etc/ssh/sshd_config", "/etc/systemd/system/shop.service"]
        {
            assert!(!is_protected(path), "{path}");
        }
    }
}
