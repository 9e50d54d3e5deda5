//! Assigns files to packages. The names and the split follow Debian, so that our packages replace
//! Debian's and satisfy the same dependencies.

#[derive(Debug)]
pub struct Package {
    /// The Debian package name.
    pub name: &'static str,
    /// The RPM package that contains these files.
    pub rpm: Option<&'static str>,
    /// Additional RPM `Provides`. Being unversioned, they satisfy any version requirement.
    pub rpm_provides: &'static [&'static str],
    pub summary: &'static str,
    /// Path patterns; a trailing `*` matches any suffix. A file goes into the first package that
    /// matches. It also goes into matching packages that conflict with that one, since those are
    /// never installed together.
    pub files: &'static [&'static str],
    /// Dependencies in addition to `quorate`.
    pub depends: &'static [&'static str],
    pub recommends: &'static [&'static str],
    pub suggests: &'static [&'static str],
    pub conflicts: &'static [&'static str],
    pub service: Option<Service>,
    /// Paths to delete when the package is purged.
    pub state: &'static [&'static str],
}

#[derive(Debug)]
pub struct Service {
    /// The systemd unit name without `.service`.
    pub name: &'static str,
    pub starts_on_install: bool,
}

/// The name of the first of the [`PACKAGES`]. It contains the executable and all files that no
/// other package matches.
pub const PROGRAM: &str = "quorate";

const DEFAULTS: Package = Package {
    name: "",
    rpm: None,
    rpm_provides: &[],
    summary: "",
    files: &[],
    depends: &[],
    recommends: &[],
    suggests: &[],
    conflicts: &[],
    service: None,
    state: &[],
};

/// A package that matches no files is not built.
pub static PACKAGES: &[Package] = &[
    Package {
        name: PROGRAM,
        rpm: Some(PROGRAM),
        summary: "the executable behind all commands and daemons of the cluster",
        files: &[
            "/usr/bin/quorate",
            "/usr/bin/quorate-alert-*",
            "/usr/sbin/quorate-ais",
            "/usr/share/bash-completion/completions/quorate",
            "/usr/share/zsh/site-functions/_quorate",
            "/usr/share/fish/vendor_completions.d/quorate.fish",
            "/usr/share/quorate/dashboard.json",
            "/usr/share/quorate/quorate.rules.yml",
            "/usr/lib/ocf/resource.d/quorate/*",
            "/usr/lib/sysusers.d/*",
            "/usr/lib/tmpfiles.d/*",
            "/usr/share/man/man8/quorate*",
        ],
        recommends: &["resource-agents", "fence-agents", "dbus"],
        suggests: &["pcs", "sbd", "corosync-qdevice"],
        state: &["/etc/needrestart/conf.d/quorate.conf", "/etc/default/quorate-web"],
        ..DEFAULTS
    },
    Package {
        name: "corosync-notifyd",
        rpm: Some("corosync"),
        summary: "reports membership and quorum changes over D-Bus and SNMP",
        files: &[
            "/usr/sbin/corosync-notifyd",
            "/usr/lib/systemd/system/corosync-notifyd.service",
            "/usr/share/man/man8/corosync-notifyd.8",
            "/usr/share/snmp/mibs/COROSYNC-MIB.txt",
            "/usr/share/dbus-1/system.d/corosync-signals.conf",
        ],
        depends: &["corosync"],
        recommends: &["dbus"],
        service: Some(Service { name: "corosync-notifyd", starts_on_install: false }),
        state: &["/etc/default/corosync-notifyd"],
        ..DEFAULTS
    },
    Package {
        name: "corosync-vqsim",
        rpm: Some("corosync-vqsim"),
        summary: "simulates quorum without a cluster",
        files: &["/usr/bin/corosync-vqsim", "/usr/share/man/man8/corosync-vqsim.8"],
        ..DEFAULTS
    },
    Package {
        name: "corosync",
        rpm: Some("corosync"),
        summary: "the cluster engine: membership, ordered messages, quorum",
        files: &[
            "/usr/sbin/corosync*",
            "/usr/bin/corosync*",
            "/usr/lib/systemd/system/corosync.service",
            "/usr/share/man/man5/corosync*",
            "/usr/share/man/man5/votequorum.5",
            "/usr/share/man/man7/cmap_keys.7",
            "/usr/share/man/man7/corosync_overview.7",
            "/usr/share/man/man8/corosync*",
        ],
        suggests: &["corosync-qdevice"],
        service: Some(Service { name: "corosync", starts_on_install: true }),
        state: &[
            "/etc/corosync/corosync.conf*",
            "/etc/corosync/authkey",
            "/etc/default/corosync",
            "/etc/logrotate.d/corosync",
            "/var/lib/corosync",
            "/var/log/corosync",
        ],
        ..DEFAULTS
    },
    Package {
        name: "pacemaker",
        rpm: Some("pacemaker"),
        rpm_provides: &["pcmk-cluster-manager", "pacemaker-ticket-support"],
        summary: "the cluster resource manager",
        files: &[
            "/usr/sbin/pacemakerd",
            "/usr/sbin/crm_node",
            "/usr/sbin/fence_legacy",
            "/usr/sbin/fence_watchdog",
            "/usr/lib/pacemaker/*",
            "/usr/lib/ocf/resource.d/pacemaker/controld",
            "/usr/lib/ocf/resource.d/pacemaker/o2cb",
            "/usr/lib/ocf/resource.d/pacemaker/remote",
            "/usr/lib/systemd/system/pacemaker.service",
            "/usr/share/man/man8/pacemakerd.8",
            "/usr/share/man/man8/crm_node.8",
            "/usr/share/man/man7/pacemaker*",
        ],
        depends: &[
            "corosync",
            "pacemaker-common",
            "pacemaker-resource-agents",
            "libgnutls30t64 | libgnutls30",
        ],
        recommends: &["fence-agents", "pacemaker-cli-utils", "dbus", "psmisc"],
        suggests: &["crmsh | pcs", "sbd", "cluster-glue"],
        conflicts: &["pacemaker-remote"],
        service: Some(Service { name: "pacemaker", starts_on_install: true }),
        ..DEFAULTS
    },
    Package {
        name: "pacemaker-remote",
        rpm: Some("pacemaker-remote"),
        summary: "runs cluster resources on a host that is not a cluster member",
        files: &[
            "/usr/sbin/pacemaker-remoted",
            "/usr/sbin/pacemaker_remoted",
            "/usr/sbin/crm_node",
            "/usr/share/man/man8/crm_node.8",
            "/usr/lib/systemd/system/pacemaker_remote.service",
            "/usr/share/man/man8/pacemaker-remoted.8",
            "/usr/share/man/man8/pacemaker_remoted.8",
        ],
        depends: &["pacemaker-common", "pacemaker-resource-agents", "libgnutls30t64 | libgnutls30"],
        conflicts: &["pacemaker"],
        service: Some(Service { name: "pacemaker_remote", starts_on_install: true }),
        ..DEFAULTS
    },
    Package {
        name: "crmsh",
        rpm: Some("crmsh"),
        summary: "the crm shell",
        files: &[
            "/usr/sbin/crm",
            "/usr/share/man/man8/crm.8",
            "/usr/share/bash-completion/completions/crm",
            "/usr/share/zsh/site-functions/_crm",
            "/usr/share/fish/vendor_completions.d/crm.fish",
        ],
        depends: &["pacemaker-cli-utils"],
        recommends: &["pacemaker"],
        suggests: &["openssh-server"],
        ..DEFAULTS
    },
    Package {
        name: "pacemaker-cli-utils",
        rpm: Some("pacemaker-cli"),
        summary: "the resource manager's commands",
        files: &[
            "/usr/sbin/*",
            "/usr/lib/systemd/system/crm_mon.service",
            "/usr/share/man/man8/*",
            "/usr/share/bash-completion/*",
            "/usr/share/zsh/*",
            "/usr/share/fish/*",
        ],
        depends: &["pacemaker | pacemaker-remote"],
        recommends: &["resource-agents"],
        state: &["/etc/default/crm_mon"],
        ..DEFAULTS
    },
    Package {
        name: "pacemaker-resource-agents",
        rpm: Some("pacemaker"),
        summary: "resource agents of the provider pacemaker",
        files: &["/usr/lib/ocf/resource.d/pacemaker/*", "/usr/lib/ocf/lib/*"],
        recommends: &["resource-agents"],
        ..DEFAULTS
    },
    Package {
        name: "pacemaker-common",
        // pcs rejects output that does not match the installed schemas. The distribution's client
        // libraries require `pacemaker-schemas` with their own version number, which the
        // unversioned `Provides` satisfies.
        rpm: Some("pacemaker-schemas"),
        rpm_provides: &["pacemaker-schemas"],
        summary: "schemas and samples of the resource manager",
        files: &["/usr/share/pacemaker/*", "/usr/share/pkgconfig/*", "/usr/share/snmp/*"],
        state: &[
            "/etc/pacemaker/authkey",
            "/etc/default/pacemaker",
            "/etc/logrotate.d/pacemaker",
            "/var/lib/pacemaker",
            "/var/log/pacemaker",
        ],
        ..DEFAULTS
    },
];

/// The package that a file belongs to. Settings belong to none: the packages' installation scripts
/// create missing ones, so the package manager never asks whether to overwrite them. For the
/// exception on RPM systems, see [`Package::has_settings`].
pub fn package_of(path: &str) -> Option<&'static Package> {
    if !path.starts_with("/usr/") || path == MANIFEST {
        return None;
    }
    PACKAGES.iter().find(|package| package.matches_path(path)).or(PACKAGES.first())
}

impl Package {
    /// Whether this is an editable settings file that the package must own on RPM systems.
    pub fn has_settings(&self, path: &str) -> bool {
        let is_kind =
            ["/etc/default/", "/etc/logrotate.d/"].iter().any(|dir| path.starts_with(dir));
        is_kind && self.state.contains(&path)
    }

    fn matches_path(&self, path: &str) -> bool {
        self.files.iter().any(|file| matches(file, path))
    }

    /// Whether a file is in this package.
    pub fn has(&self, path: &str) -> bool {
        package_of(path).is_some_and(|first| {
            std::ptr::eq(first, self)
                || first.conflicts.contains(&self.name) && self.matches_path(path)
        })
    }
}

/// The manifest of `quorate install`, which packages do not need.
const MANIFEST: &str = "/usr/share/quorate/installed";

fn matches(pattern: &str, path: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some(start) => path.starts_with(start),
        None => path == pattern,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_where_debian_has_them() {
        for (path, name) in [
            ("/usr/bin/quorate", "quorate"),
            ("/usr/sbin/corosync", "corosync"),
            ("/usr/sbin/corosync-notifyd", "corosync-notifyd"),
            ("/usr/bin/corosync-vqsim", "corosync-vqsim"),
            ("/usr/sbin/crm", "crmsh"),
            ("/usr/sbin/crm_mon", "pacemaker-cli-utils"),
            ("/usr/sbin/crm_node", "pacemaker"),
            ("/usr/lib/ocf/resource.d/pacemaker/remote", "pacemaker"),
            ("/usr/sbin/pacemaker-remoted", "pacemaker-remote"),
            ("/usr/lib/systemd/system/pacemaker_remote.service", "pacemaker-remote"),
            ("/usr/lib/ocf/resource.d/pacemaker/ping", "pacemaker-resource-agents"),
            ("/usr/lib/ocf/resource.d/quorate/IPaddr", "quorate"),
            ("/usr/share/pacemaker/pacemaker.rng", "pacemaker-common"),
            ("/usr/lib/tmpfiles.d/quorate.conf", "quorate"),
            ("/usr/lib/systemd/system/quorate-web.service", "quorate"),
            ("/usr/share/man/man8/quorate-web.8", "quorate"),
            ("/usr/sbin/quorate-ais", "quorate"),
            ("/usr/lib/libSaLck.so.3", "quorate"),
            ("/usr/include/openais/saLck.h", "quorate"),
        ] {
            assert_eq!(package_of(path).map(|package| package.name), Some(name), "{path}");
        }
        let has = |name: &str, path: &str| {
            PACKAGES.iter().any(|package| package.name == name && package.has(path))
        };
        // Agents also call crm_node on remote nodes.
        assert!(
            has("pacemaker", "/usr/sbin/crm_node") && has("pacemaker-remote", "/usr/sbin/crm_node")
        );
        assert!(!has("pacemaker-cli-utils", "/usr/sbin/crm_node"));
        let settings = |path: &str| {
            let of = PACKAGES.iter().filter(|package| package.has_settings(path));
            of.filter_map(|package| package.rpm).collect::<Vec<_>>()
        };
        assert_eq!(settings("/etc/default/pacemaker"), ["pacemaker-schemas"]);
        assert_eq!(settings("/etc/logrotate.d/corosync"), ["corosync"]);
        assert_eq!(settings("/etc/corosync/corosync.conf"), Vec::<&str>::new());
        assert!(package_of("/etc/default/pacemaker").is_none());
        assert!(package_of(MANIFEST).is_none());
    }
}
