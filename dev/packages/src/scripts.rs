//! The packages' maintainer scripts. Most of the work is done by `quorate install --no-files`,
//! which is idempotent.

use cib::FeatureSet;

use crate::conffiles;
use crate::table::{PROGRAM, Package};

/// If the package is not installed yet, `preinst` creates the file with this path plus `-SERVICE`.
/// `postinst` cannot otherwise distinguish an update from an installation after a removal.
const FIRST_INSTALL_MARKER: &str = "/run/quorate-new";

/// A script that exits with 1 if this node could not rejoin its cluster with this release. It reads
/// the CIB from disk, because the running daemons may be of any version.
pub fn can_join() -> String {
    join_check("/var/lib/pacemaker/cib/cib.xml", "pacemakerd")
}

/// The script of [`can_join`]. The cluster counts as running if a process with the name in `daemon`
/// exists.
fn join_check(cib_file: &str, daemon: &str) -> String {
    let version = env!("CARGO_PKG_VERSION");
    let (min, max) = (FeatureSet::MIN, FeatureSet::MAX);
    format!(
        r#"set=$(grep -o 'crm_feature_set="[0-9.]*"' {cib_file} 2>/dev/null | head -n 1 | tr -dc 0-9.)
# Whether the first feature set is older than the second.
older() {{
    awk -v a="$1" -v b="$2" 'BEGIN {{ split(a, x, "."); split(b, y, "."); for (i = 1; i <= 3; i++)
        if (x[i] + 0 != y[i] + 0) exit !(x[i] + 0 < y[i] + 0); exit 1 }}'
}}
if [ -n "$set" ] && older {max} "$set"; then
    echo "Quorate {version} cannot join this node's cluster, so nothing was replaced: the cluster uses feature" >&2
    echo "set $set, Quorate {version} supports {min} to {max}. Install a newer version of Quorate. If this machine" >&2
    echo "is no longer in a cluster, remove {cib_file} and install again." >&2
    exit 1
elif [ -n "$set" ] && older "$set" {min} && grep -qsx {daemon} /proc/[0-9]*/comm; then
    echo "Quorate {version} cannot join this node's cluster while it runs, so nothing was replaced: the cluster uses" >&2
    echo "feature set $set, Quorate {version} supports {min} to {max}. Update the cluster to Pacemaker 2.1.5 or later" >&2
    echo "first, or stop the cluster on all nodes, install, and start it." >&2
    exit 1
elif [ -n "$set" ] && ! older "$set" {min}; then
    echo "This node's cluster uses feature set $set: Quorate {version} can join it."
fi
"#
    )
}

/// Fails if our engine or agents could not take over. It needs the package `quorate`, which replaces
/// nothing and is installed first.
pub const CAN_TAKE_OVER: &str = "quorate install --check >/dev/null";

/// The command that creates the user, the folders, and those of `settings` that are missing.
pub fn prepare(settings: &[&str]) -> String {
    format!("quorate install --no-files --settings={}\n", settings.join(","))
}

/// `preinst`. `defaults` has the path and text of each conffile.
pub fn before_install(package: &Package, defaults: &[(&str, String)]) -> Option<String> {
    let mut text = if package.name == PROGRAM { can_join() } else { String::new() };
    if let Some(service) = &package.service {
        let name = service.name;
        text += &format!("if [ \"$1\" = install ]; then : >{FIRST_INSTALL_MARKER}-{name}; fi\n");
    }
    text += &conffiles::divert(package, defaults);
    let start = "#!/bin/sh\nset -e\n[ \"$1\" != abort-upgrade ] || exit 0\n";
    (!text.is_empty()).then(|| format!("{start}{text}"))
}

/// `postinst`. Its second argument is the version that was configured before, also that of Debian's
/// package. An update never restarts services: that could move resources on all nodes at once.
pub fn after_install(package: &Package) -> Option<String> {
    let settings = [&package.conffiles(), package.created].concat();
    if settings.is_empty() && package.service.is_none() {
        return None;
    }
    let is_first = match package.name {
        // Earlier releases did not have this package's settings.
        PROGRAM => "dpkg --compare-versions \"$2\" lt 1:0.2.0",
        _ => "[ -z \"$2\" ]",
    };
    let mut first = format!("    {}", prepare(&settings));
    let mut last = String::new();
    if let Some(service) = &package.service {
        let (name, new) = (service.name, format!("{FIRST_INSTALL_MARKER}-{}", service.name));
        let mut start = String::from("    systemctl daemon-reload || :\n");
        if service.starts_on_install {
            first += &format!("    deb-systemd-helper enable {name}.service\n");
            // This command starts no disabled unit.
            start += &format!(
                "    if [ -e {new} ]; then deb-systemd-invoke start {name}.service || :; fi\n"
            );
        }
        last = format!("if [ -d /run/systemd/system ]; then\n{start}fi\nrm -f {new}\n");
    } else if package.name == PROGRAM {
        last += "if [ -d /run/systemd/system ] && systemctl is-active --quiet corosync; then\n    \
                 echo \"The cluster's daemons on this node keep running as they are. Switch to the new version\"\n    \
                 echo \"with: systemctl restart corosync pacemaker (one node at a time)\"\n    \
                 echo \"First drain the node, as /usr/share/doc/quorate/docs/update.md describes.\"\nfi\n";
    }
    // dpkg unpacks no other package until this one is configured. A refusal in their `preinst`
    // would make Debian's scripts restart the cluster.
    let (triggered, check) = match package.name {
        PROGRAM => (
            format!("if [ \"$1\" = triggered ]; then\n    {}fi\n", prepare(&[])),
            format!(
                "if ! {CAN_TAKE_OVER}; then\n    \
                 echo 'Then repeat the installation, or give up with: apt remove quorate' >&2\n    \
                 exit 1\nfi\n"
            ),
        ),
        _ => Default::default(),
    };
    Some(format!(
        "#!/bin/sh\nset -e\n{triggered}[ \"$1\" = configure ] || exit 0\n{}{check}if {is_first}; then\n{first}else\n    \
         # Recreate the empty folders that were removed with the previous package.\n    \
         {}fi\n{last}",
        conffiles::restore(package),
        prepare(&[])
    ))
}

/// Before the executable is removed: warns about the witness, removes the stand-ins for
/// `corosync-qdevice`, and disables the optional services, which only administrators enable.
pub const UNINSTALL: &str = "\
if [ -s /etc/corosync/witness.json ]; then
    echo \"Warning: if the cluster uses Quorate's witness, this node now lacks its vote. Before you stop\" >&2
    echo \"another node, install Quorate again and run: quorate cluster remove-witness\" >&2
fi
if grep -qs 'provider=.quorate.' /var/lib/pacemaker/cib/cib.xml; then
    echo \"Warning: the cluster has resources of the provider quorate, which this node can no longer run.\" >&2
    echo \"Before you change another node, replace their agents, or install Quorate again.\" >&2
fi
quorate uninstall --no-files || :
if [ -d /run/systemd/system ]; then systemctl disable --now --quiet quorate-web.service quorate-ais.service quorate-witness.service || :; fi";

/// `prerm`.
pub fn before_removal(package: &Package) -> Option<String> {
    if package.name == PROGRAM {
        return Some(format!("#!/bin/sh\nset -e\n[ \"$1\" = remove ] || exit 0\n{UNINSTALL}\n"));
    }
    let name = package.service.as_ref()?.name;
    Some(format!(
        "#!/bin/sh\nset -e\nif [ \"$1\" = remove ] && [ -d /run/systemd/system ]; then\n    \
         deb-systemd-invoke stop {name}.service\nfi\n"
    ))
}

/// `postrm`. The user `hacluster` is kept, since it may own files anywhere.
pub fn after_removal(package: &Package) -> Option<String> {
    let state = [package.created, package.state].concat();
    let restore = conffiles::restore(package);
    if package.service.is_none() && state.is_empty() && restore.is_empty() {
        return None;
    }
    let mut text = String::from("#!/bin/sh\nset -e\n");
    if let Some(service) = &package.service {
        text += "if [ \"$1\" = remove ] && [ -d /run/systemd/system ]; then systemctl daemon-reload || :; fi\n";
        text += &format!(
            "if [ \"$1\" = purge ]; then deb-systemd-helper purge {}.service || :; fi\n",
            service.name
        );
    }
    if !state.is_empty() {
        let state = state.join(" ");
        text += &format!("if [ \"$1\" = purge ]; then rm -rf {state}; fi\n");
    }
    if !restore.is_empty() {
        // In an upgrade to one of our versions, the diversions are those of its `preinst`.
        text += "case $1 in\n    failed-upgrade) exit 0 ;;\n    \
                 upgrade) dpkg --compare-versions \"$2\" lt 1:0 || exit 0 ;;\nesac\n";
        text += &restore;
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// Runs the check on a CIB with this feature set. Returns the exit status and the output.
    fn run_check(set: &str, daemon: &str) -> (Option<i32>, String) {
        let folder = tempfile::TempDir::with_prefix("can-join-").unwrap().keep();
        let cib_file = folder.join("cib.xml");
        let text = format!("<cib crm_feature_set=\"{set}\" epoch=\"1\">\n</cib>\n");
        std::fs::write(&cib_file, text).unwrap();
        let script = join_check(cib_file.to_str().unwrap(), daemon);
        let ran = Command::new("sh").args(["-e", "-c", &script]).output().unwrap();
        std::fs::remove_dir_all(&folder).unwrap();
        let output = [ran.stdout, ran.stderr].concat();
        (ran.status.code(), String::from_utf8(output).unwrap())
    }

    /// Runs a package's `postinst configure PREVIOUS`, and returns the commands that it called.
    fn configure(name: &str, previous: &str) -> String {
        let package = crate::table::PACKAGES.iter().find(|package| package.name == name).unwrap();
        let mut script = after_install(package).unwrap().replace("deb-systemd-", "deb_");
        script = script.replace(&conffiles::restore(package), "");
        script = script.replace(FIRST_INSTALL_MARKER, "/no/marker");
        for command in ["quorate", "systemctl", "deb_helper", "deb_invoke"] {
            script = format!("{command}() {{ echo {command} \"$@\"; }}\n{script}");
        }
        let ran =
            Command::new("sh").args(["-c", &script, "postinst", "configure", previous]).output();
        String::from_utf8(ran.unwrap().stdout).unwrap()
    }

    #[test]
    fn only_a_first_installation_creates_settings_and_enables_a_unit() {
        let first = configure("corosync", "");
        assert!(first.contains(",/etc/corosync/corosync.conf\n"), "{first}");
        assert!(first.contains("enable corosync.service"), "{first}");
        assert!(configure("pacemaker-common", "").contains("/etc/pacemaker/authkey"));
        assert!(!configure("pacemaker-remote", "").contains("corosync.conf"));
        for (name, previous) in [("corosync", "3.1.7-1"), ("pacemaker-common", "1:0.2.0-1")] {
            let later = configure(name, previous);
            assert!(later.contains("--settings=\n") && !later.contains("/etc"), "{later}");
            assert!(!later.contains("enable"), "{later}");
        }
    }

    #[test]
    fn a_removal_warns_that_the_node_loses_the_vote_of_the_witness() {
        for (credentials, warns) in [("/proc/self/exe", true), ("/no/such/file", false)] {
            let script = UNINSTALL.replace("/etc/corosync/witness.json", credentials);
            let script = format!("quorate() {{ :; }}; systemctl() {{ :; }}\n{script}");
            let ran = Command::new("sh").args(["-e", "-c", &script]).output().unwrap();
            assert!(ran.status.success(), "{ran:?}");
            assert_eq!(String::from_utf8_lossy(&ran.stderr).contains("remove-witness"), warns);
        }
    }

    #[test]
    fn installation_fails_if_the_node_could_not_rejoin() {
        // The daemon `sh` simulates a running cluster, and `none` a stopped one.
        for (set, daemon, status, word) in [
            ("3.16.1", "sh", 0, "can join it"),
            ("3.20.5", "sh", 0, "can join it"),
            ("3.20.6", "none", 1, "Install a newer version"),
            ("3.21.0", "none", 1, "Install a newer version"),
            ("4.0", "none", 1, "Install a newer version"),
            ("3.2.0", "sh", 1, "stop the cluster on all nodes"),
            // A stopped cluster can be upgraded on all nodes at once.
            ("3.2.0", "none", 0, ""),
        ] {
            let (found, output) = run_check(set, daemon);
            assert_eq!(found, Some(status), "{set}: {output}");
            assert!(output.contains(word), "{set}: {output}");
        }
    }
}
