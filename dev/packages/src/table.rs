//! Assigns files to packages. The names and the split follow Debian, so that our packages replace
//! Debian's and satisfy the same dependencies.

#[derive(Debug)]
pub struct Package {
    /// The Debian package name.
    pub name: &'static str,
    /// The RPM package that contains these files.
    pub rpm: &'static str,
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
    /// Default files in `/etc`. The script of a Debian package creates them at the first
    /// installation; see [`crate::conffiles`].
    pub settings: &'static [&'static str],
    /// Further settings of the Debian package. RPM distributions have none.
    pub debian_settings: &'static [&'static str],
    /// Files without a default that the Debian package creates at the first installation.
    pub created: &'static [&'static str],
    /// Further paths to delete when the package is purged.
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

/// The package of `quorate-dev`. In Debian, that name would promise C headers.
pub const TESTS: &str = "quorate-tests";

const DEFAULTS: Package = Package {
    name: "",
    rpm: "",
    summary: "",
    files: &[],
    depends: &[],
    recommends: &[],
    suggests: &[],
    conflicts: &[],
    service: None,
    settings: &[],
    debian_settings: &[],
    created: &[],
    state: &[],
};

pub static PACKAGES: &[Package] = &[
    Package {
        name: PROGRAM,
        rpm: PROGRAM,
        summary: "executable behind all commands and daemons of the cluster",
        files: &[
            "/usr/bin/quorate",
            "/usr/libexec/quorate/*",
            "/usr/bin/quorate-alert-*",
            "/usr/sbin/quorate-ais",
            "/usr/share/bash-completion/completions/quorate",
            "/usr/share/zsh/site-functions/_quorate",
            "/usr/share/fish/vendor_completions.d/quorate.fish",
            "/usr/share/doc/quorate/*",
            "/usr/share/quorate/dashboard.json",
            "/usr/share/quorate/quorate.rules.yml",
            "/usr/lib/ocf/resource.d/quorate/*",
            "/usr/lib/sysusers.d/*",
            "/usr/lib/tmpfiles.d/*",
            "/usr/share/man/man8/quorate*",
        ],
        depends: &["passwd"],
        recommends: &[TESTS],
        suggests: &["pcs", "sbd", "corosync-qdevice"],
        settings: &["/etc/needrestart/conf.d/quorate.conf", "/etc/default/quorate-web"],
        ..DEFAULTS
    },
    Package {
        name: TESTS,
        rpm: TESTS,
        summary: "scenarios, simulator and benchmarks of the cluster",
        files: &["/usr/bin/quorate-dev"],
        ..DEFAULTS
    },
    Package {
        name: "corosync-notifyd",
        rpm: "corosync",
        summary: "reports membership and quorum changes over D-Bus and SNMP",
        files: &[
            "/usr/sbin/corosync-notifyd",
            "/usr/lib/systemd/system/corosync-notifyd.service",
            "/usr/share/man/man8/corosync-notifyd.8.gz",
            "/usr/share/snmp/mibs/COROSYNC-MIB.txt",
            "/usr/share/dbus-1/system.d/corosync-signals.conf",
        ],
        depends: &["corosync"],
        recommends: &["dbus"],
        service: Some(Service { name: "corosync-notifyd", starts_on_install: false }),
        settings: &["/etc/default/corosync-notifyd"],
        ..DEFAULTS
    },
    Package {
        name: "corosync-vqsim",
        rpm: "corosync-vqsim",
        summary: "simulates quorum without a cluster",
        files: &["/usr/bin/corosync-vqsim", "/usr/share/man/man8/corosync-vqsim.8.gz"],
        ..DEFAULTS
    },
    Package {
        name: "corosync",
        rpm: "corosync",
        summary: "cluster engine: membership, ordered messages, quorum",
        files: &[
            "/usr/sbin/corosync*",
            "/usr/bin/corosync*",
            "/usr/lib/systemd/system/corosync.service",
            "/usr/share/augeas/*",
            "/usr/share/man/man5/corosync*",
            "/usr/share/man/man5/votequorum.5.gz",
            "/usr/share/man/man7/cmap_keys.7.gz",
            "/usr/share/man/man7/corosync_overview.7.gz",
            "/usr/share/man/man8/corosync*",
        ],
        suggests: &["corosync-qdevice"],
        service: Some(Service { name: "corosync", starts_on_install: true }),
        settings: &[
            "/etc/corosync/corosync.conf.example",
            "/etc/corosync/corosync.conf.example.udpu",
            "/etc/default/corosync",
            "/etc/logrotate.d/corosync",
        ],
        debian_settings: &["/etc/corosync/corosync.conf"],
        state: &[
            "/etc/corosync/corosync.conf*",
            "/etc/corosync/authkey",
            "/var/lib/corosync",
            "/var/log/corosync",
        ],
        ..DEFAULTS
    },
    Package {
        name: "pacemaker",
        rpm: "pacemaker",
        summary: "cluster resource manager",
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
            "/usr/share/man/man8/pacemakerd.8.gz",
            "/usr/share/man/man8/crm_node.8.gz",
            "/usr/share/man/man7/pacemaker*",
        ],
        depends: &[
            "corosync",
            "dbus",
            "pacemaker-common",
            "pacemaker-resource-agents",
            "libgnutls30t64 | libgnutls30",
        ],
        recommends: &["fence-agents", "pacemaker-cli-utils", "psmisc"],
        suggests: &["crmsh | pcs", "sbd", "cluster-glue"],
        conflicts: &["pacemaker-remote"],
        service: Some(Service { name: "pacemaker", starts_on_install: true }),
        ..DEFAULTS
    },
    Package {
        name: "pacemaker-remote",
        rpm: "pacemaker-remote",
        summary: "runs cluster resources on a host that is not a cluster member",
        files: &[
            "/usr/sbin/pacemaker-remoted",
            "/usr/sbin/pacemaker_remoted",
            "/usr/sbin/crm_node",
            "/usr/share/man/man8/crm_node.8.gz",
            "/usr/lib/systemd/system/pacemaker_remote.service",
            "/usr/share/man/man8/pacemaker-remoted.8.gz",
            "/usr/share/man/man8/pacemaker_remoted.8.gz",
        ],
        depends: &[
            "dbus",
            "pacemaker-common",
            "pacemaker-resource-agents",
            "libgnutls30t64 | libgnutls30",
        ],
        recommends: &["pacemaker-cli-utils"],
        conflicts: &["pacemaker"],
        service: Some(Service { name: "pacemaker_remote", starts_on_install: true }),
        ..DEFAULTS
    },
    Package {
        name: "crmsh",
        rpm: "crmsh",
        summary: "command shell of the cluster: crm",
        files: &[
            "/usr/sbin/crm",
            "/usr/share/man/man8/crm.8.gz",
            "/usr/share/bash-completion/completions/crm",
            "/usr/share/zsh/site-functions/_crm",
            "/usr/share/fish/vendor_completions.d/crm.fish",
        ],
        depends: &["pacemaker-cli-utils"],
        recommends: &["pacemaker"],
        suggests: &["openssh-server"],
        settings: &["/etc/crm/crm.conf"],
        ..DEFAULTS
    },
    Package {
        name: "pacemaker-cli-utils",
        rpm: "pacemaker-cli",
        summary: "commands of the cluster resource manager",
        files: &[
            "/usr/sbin/*",
            "/usr/lib/systemd/system/crm_mon.service",
            "/usr/share/man/man8/*",
            "/usr/share/bash-completion/*",
            "/usr/share/zsh/*",
            "/usr/share/fish/*",
        ],
        depends: &["pacemaker | pacemaker-remote"],
        settings: &["/etc/default/crm_mon"],
        ..DEFAULTS
    },
    Package {
        name: "pacemaker-resource-agents",
        rpm: "pacemaker-cli",
        summary: "resource agents of the provider pacemaker",
        files: &["/usr/lib/ocf/resource.d/pacemaker/*", "/usr/lib/ocf/lib/*"],
        // Ubuntu has split the package of the agents.
        // `IPaddr2` needs `ip`, and `Filesystem` needs `fuser`.
        depends: &["iproute2", "procps", "psmisc", "resource-agents | resource-agents-base"],
        recommends: &["pacemaker-cli-utils"],
        ..DEFAULTS
    },
    Package {
        name: "pacemaker-common",
        rpm: "pacemaker-schemas",
        summary: "schemas and samples of the resource manager",
        files: &["/usr/share/pacemaker/*", "/usr/share/pkgconfig/*", "/usr/share/snmp/*"],
        settings: &["/etc/default/pacemaker", "/etc/logrotate.d/pacemaker"],
        created: &["/etc/pacemaker/authkey"],
        state: &["/etc/pacemaker/.authkey.mark", "/var/lib/pacemaker", "/var/log/pacemaker"],
        ..DEFAULTS
    },
];

/// An RPM package. It has the files of the Debian packages that name it.
#[derive(Debug)]
pub struct Rpm {
    pub name: &'static str,
    pub summary: &'static str,
    /// Our own packages are required in the same version.
    pub requires: &'static [&'static str],
    /// Being unversioned, these satisfy any version requirement.
    pub provides: &'static [&'static str],
}

/// Red Hat and SUSE name the package of this library differently.
const GNUTLS: &str = "libgnutls.so.30()(64bit)";

/// The split and the dependencies follow those of RPM distributions: pcs relies on `pacemaker` to
/// bring in the commands, and `pacemaker-cli` needs neither package with daemons.
pub static RPMS: &[Rpm] = &[
    Rpm {
        name: PROGRAM,
        summary: "Executable behind all commands and daemons of the cluster",
        requires: &["libgcc_s.so.1()(64bit)"],
        provides: &[],
    },
    Rpm {
        name: TESTS,
        summary: "Scenarios, simulator and benchmarks of the cluster",
        requires: &[PROGRAM, "libgcc_s.so.1()(64bit)"],
        provides: &[],
    },
    Rpm {
        name: "corosync",
        summary: "Cluster engine: membership, ordered messages, quorum",
        requires: &[PROGRAM],
        provides: &[],
    },
    Rpm {
        name: "corosync-vqsim",
        summary: "Simulates quorum without a cluster",
        requires: &[PROGRAM],
        provides: &[],
    },
    Rpm {
        name: "pacemaker",
        summary: "Cluster resource manager",
        requires: &[PROGRAM, "corosync", "pacemaker-cli", "resource-agents", GNUTLS],
        provides: &["pcmk-cluster-manager", "pacemaker-ticket-support"],
    },
    Rpm {
        name: "pacemaker-remote",
        summary: "Runs cluster resources on a host that is not a cluster member",
        requires: &[PROGRAM, "pacemaker-cli", "resource-agents", GNUTLS],
        provides: &["pcmk-cluster-manager"],
    },
    Rpm {
        name: "pacemaker-cli",
        summary: "Commands and agents of the cluster resource manager",
        // The agents need `fuser`, `killall` and `ps`.
        requires: &[PROGRAM, "pacemaker-schemas", "procps", "psmisc"],
        provides: &[],
    },
    Rpm {
        // pcs rejects output that does not match the installed schemas. The distribution's client
        // libraries require this package with their own version number.
        name: "pacemaker-schemas",
        summary: "Schemas and samples of the cluster resource manager",
        requires: &[PROGRAM],
        provides: &["pacemaker-schemas"],
    },
    Rpm {
        name: "crmsh",
        summary: "Command shell of the cluster: crm",
        requires: &[PROGRAM, "pacemaker-cli"],
        provides: &[],
    },
];

impl Rpm {
    /// Whether a file outside `/etc` is in this package. A file that conflicting Debian packages
    /// share is in `pacemaker-cli`.
    pub fn has(&self, path: &str) -> bool {
        // In `/usr/lib64`, the name that DLM loads belongs to the distribution's library.
        if path.starts_with("/usr/lib/libstonithd") {
            return false;
        }
        let mut owners = PACKAGES.iter().filter(|package| package.has(path));
        match (owners.next(), owners.next()) {
            (Some(only), None) => only.rpm == self.name,
            (Some(_), Some(_)) => self.name == "pacemaker-cli",
            (None, _) => false,
        }
    }
}

/// The package that a file belongs to. [`Package::settings`] belong to none.
pub fn package_of(path: &str) -> Option<&'static Package> {
    if !path.starts_with("/usr/") || path == MANIFEST {
        return None;
    }
    PACKAGES.iter().find(|package| package.matches_path(path)).or(PACKAGES.first())
}

impl Package {
    pub fn conffiles(&self) -> Vec<&'static str> {
        [self.settings, self.debian_settings].concat()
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
            ("/usr/libexec/quorate/quorate", "quorate"),
            ("/usr/lib/systemd/system/corosync-qdevice.service.d/quorate.conf", "quorate"),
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
            ("/usr/share/man/man8/quorate-web.8.gz", "quorate"),
            ("/usr/share/doc/quorate/docs/fencing.md", "quorate"),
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
        let rpms = |path| RPMS.iter().filter(move |rpm| rpm.has(path)).map(|rpm| rpm.name);
        for path in ["/usr/sbin/crm_node", "/usr/lib/ocf/resource.d/pacemaker/ping"] {
            assert!(rpms(path).eq(["pacemaker-cli"]), "{path}");
        }
        assert!(package_of("/etc/default/pacemaker").is_none());
        assert!(package_of(MANIFEST).is_none());
    }
}
