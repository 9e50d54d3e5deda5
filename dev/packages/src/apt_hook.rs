//! A hook with which apt refuses Debian's cluster packages while the cluster needs Quorate.
//!
//! No maintainer script can do that: if our `prerm` fails, dpkg asks the other package's instead.
//! Source: apt.conf(5), `Pre-Install-Pkgs`.

use cib::settings::CLUSTER;

use crate::tree::{Content, File};

const SCRIPT: &str = "/usr/libexec/quorate/apt-check";
const SETTINGS: &str = "/usr/share/quorate/apt.conf";
/// A link, because a conffile would outlast the script.
const LINK: &str = "/etc/apt/apt.conf.d/70quorate";

pub fn files() -> [File; 3] {
    let settings = format!(
        "DPkg::Pre-Install-Pkgs {{ \"{SCRIPT}\"; }};\nDPkg::Tools::Options::{SCRIPT}::Version \"2\";\n"
    );
    let bytes = script("/var/lib/pacemaker/cib/cib.xml", "/etc/corosync").into_bytes();
    [
        File { path: SCRIPT.into(), content: Content::Regular { bytes, is_executable: true } },
        File::text(SETTINGS.into(), settings),
        File { path: LINK.into(), content: Content::Link(SETTINGS.into()) },
    ]
}

/// apt writes its settings to the script, and then a line for each action: the package, its old
/// version, a comparison, the new version, and the file. Only our versions have an epoch.
fn script(cib_file: &str, corosync_folder: &str) -> String {
    let renamed =
        CLUSTER.iter().filter_map(|it| Some(format!("{}:{}", it.replaced_with?, it.name)));
    let renamed = Vec::from_iter(renamed).join(" ");
    format!(
        r#"#!/bin/sh
# Stops apt before it replaces Quorate with Debian's packages, if the cluster needs Quorate.
awk 'tolower($0) ~ /^quorate::force=(1|yes|true)$/ {{ forced = 1 }}
    $1 ~ /^(corosync|pacemaker)$/ && $2 ~ /^1:/ && $3 == ">" && $4 != "-" && $4 !~ /^1:/ {{ back = 1 }}
    END {{ exit forced || !back }}' || exit 0
status=0
refuse() {{
    echo "$*" >&2
    status=1
}}
has() {{ grep -qs "$1" {cib_file}; }}
if [ -s {corosync_folder}/witness.json ] && grep -Eqs '^[[:space:]]*device[[:space:]]*[{{]' {corosync_folder}/corosync.conf; then
    refuse "This node would lose the vote of Quorate's witness. Run: quorate cluster remove-witness"
fi
if has 'provider=.quorate.'; then
    refuse 'This node could no longer run the resources of the provider quorate. Change their agents.'
fi
if grep -s 'path=.*quorate-alert-' {cib_file} | grep -qv quorate-alert-jobs; then
    refuse 'This node could no longer send the alerts of "quorate alert list". Remove them.'
fi
for names in {renamed}; do
    if has "name=.${{names%:*}}.[ /]" && ! has "name=.${{names#*:}}.[ /]"; then
        refuse "Debian's Pacemaker may ignore the option ${{names%:*}}. Set ${{names#*:}} instead."
    fi
done
if [ $status != 0 ]; then
    echo "No package was changed, because the cluster needs Quorate; see /usr/share/doc/quorate/docs/replace-debian.md." >&2
    echo "To install Debian's packages anyway, add the option -o Quorate::Force=yes" >&2
fi
exit $status
"#
    )
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::*;

    const BACK: &str = "pacemaker 1:0.5.0-1 > 3.0.0-2 /var/cache/apt/archives/pacemaker.deb";
    const AGENT: &str = "<primitive id=\"ip\" class=\"ocf\" provider=\"quorate\" type=\"IPaddr\"/>";

    /// The script's messages, if it refuses.
    fn refusal(input: &str, cib: &str, conf: &str) -> Option<String> {
        let folder = tempfile::tempdir().unwrap();
        let input = format!("VERSION 2\nAPT::Architecture=amd64\n{input}\n");
        for (name, text) in
            [("input", &*input), ("cib.xml", cib), ("corosync.conf", conf), ("witness.json", "{}")]
        {
            fs::write(folder.path().join(name), text).unwrap();
        }
        let mut shell = Command::new("sh");
        shell.current_dir(&folder).args(["-c", &script("cib.xml", ".")]);
        let ran =
            shell.stdin(fs::File::open(folder.path().join("input")).unwrap()).output().unwrap();
        (!ran.status.success()).then(|| String::from_utf8(ran.stderr).unwrap())
    }

    #[test]
    fn debians_packages_are_refused_while_the_cluster_needs_quorate() {
        let option = |name: &str| format!("<nvpair id=\"o\" name=\"{name}\" value=\"1\"/>");
        for (cib, conf, word) in [
            (AGENT, "", "provider quorate"),
            ("<alert id=\"a\" path=\"/usr/bin/quorate-alert-mail\">", "", "alerts"),
            (&option("fencing-enabled"), "", "Set stonith-enabled"),
            ("", "quorum {\n\tdevice {\n", "remove-witness"),
        ] {
            assert!(refusal(BACK, cib, conf).unwrap().contains(word), "{word}");
        }
        assert_eq!(refusal(BACK, &option("stonith-enabled"), "quorum {\n}"), None);
    }

    #[test]
    fn other_work_of_apt_continues() {
        for input in [
            &format!("Quorate::Force=yes\n\n{BACK}"),
            "pacemaker 1:0.4.0-1 < 1:0.5.0-1 /packages/pacemaker.deb",
            "pacemaker 1:0.5.0-1 > 1:0.4.0-1 /packages/pacemaker.deb",
            "pacemaker 3.0.0-2 < 1:0.5.0-1 /packages/pacemaker.deb",
            "pacemaker 1:0.5.0-1 > - **REMOVE**",
            "nginx 1:2 > 1 /nginx.deb",
        ] {
            assert_eq!(refusal(input, AGENT, ""), None, "{input}");
        }
    }
}
