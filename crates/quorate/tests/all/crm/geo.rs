//! Tests the geo cluster commands and `crash_test` without a running cluster. `/etc` and booth's
//! programs are faked, and the directory `elsewhere` represents `/etc/booth` on the other hosts.

use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::PathBuf;
use std::process::Command;

use super::{EMPTY, Fixture};

const SITES: &str = "paris=10.1.0.9 rome=10.2.0.9";

/// A fake `ssh` that runs the command locally, on another directory instead of `/etc/booth`.
const SSH: &str = "#!/bin/sh\nfor line; do :; done\n\
                   exec sh -c \"$(printf %s \"$line\" | sed \"s#/etc/booth#$ELSEWHERE#g\")\"\n";

struct Host(Fixture);

impl Host {
    /// A node of the named cluster, with booth installed.
    fn new(folder: &str, cluster: &str) -> Host {
        let host = Host(Fixture::new(folder));
        for dir in ["etc/booth", "sbin", "bin", "elsewhere", "agents/pacemaker", "agents/heartbeat"]
        {
            std::fs::create_dir_all(host.path(dir)).unwrap();
        }
        let agent = std::fs::read_to_string(host.path("agents/test/Counted")).unwrap();
        for (path, text) in [
            ("bin/ssh", SSH),
            ("sbin/boothd", ""),
            ("agents/pacemaker/booth-site", &agent.replace("password", "config")),
            ("agents/heartbeat/IPaddr2", &agent.replace("password", "ip")),
        ] {
            std::fs::write(host.path(path), text).unwrap();
            let mode = std::fs::Permissions::from_mode(0o755);
            std::fs::set_permissions(host.path(path), mode).unwrap();
        }
        let name = format!("<nvpair id=\"name\" name=\"cluster-name\" value=\"{cluster}\"/>");
        let cib =
            EMPTY.replace("</cluster_property_set>", &format!("{name}</cluster_property_set>"));
        std::fs::write(host.path("cib.xml"), cib).unwrap();
        host
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.0.join(name)
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    /// Runs `crm cluster WORDS`. Returns the exit status and standard error.
    fn cluster(&self, words: &[&str]) -> (i32, String) {
        // The namespaces keep the command away from the machine's daemons.
        let line = "mount -n --bind etc /etc && mount -n --bind sbin /usr/sbin && \
                    mount -n -t tmpfs run /run && exec ./crm cluster \"$@\"";
        let output = Command::new("unshare")
            .args(["--map-root-user", "--mount", "--net", "sh", "-c", line, "crm"])
            .args(words)
            .env("CIB_file", self.path("cib.xml"))
            .env("OCF_RA_PATH", self.path("agents"))
            .env("HOME", &self.0.0)
            .env("ELSEWHERE", self.path("elsewhere"))
            .env("PATH", format!("{}:/usr/bin:/bin", self.path("bin").display()))
            .env_remove(base::paths::ROOT_VARIABLE)
            .current_dir(&self.0.0)
            .stdin(std::process::Stdio::null())
            .output()
            .unwrap();
        (output.status.code().unwrap(), String::from_utf8(output.stderr).unwrap())
    }
}

/// Whether bind mounts in a user namespace are available.
fn can_mount() -> bool {
    let line = ["--map-root-user", "--mount", "--net", "mount", "-n", "--bind", "/tmp", "/tmp"];
    let can = Command::new("unshare").args(line).output().is_ok_and(|out| out.status.success());
    needs::check(can, "user namespaces")
}

#[test]
fn geo_init_configures_the_first_site() {
    if !can_mount() {
        return;
    }
    let paris = Host::new("geo-init", "paris");
    let line = ["geo_init", "-a", "10.3.0.9", "-s", SITES, "-t", "T1 T2"];
    let (status, output) = paris.cluster(&line);
    assert_eq!(status, 0, "{output}");
    assert!(output.contains("crm cluster geo_join -c"), "{output}");
    let conf = paris.read("etc/booth/booth.conf");
    for entry in ["arbitrator=\"10.3.0.9\"", "site=\"10.1.0.9\"", "ticket=\"T2\""] {
        assert!(conf.contains(entry), "{conf}");
    }
    let key = paris.path("etc/booth/authkey").metadata().unwrap();
    assert_eq!((key.len(), key.mode() & 0o777), (64, 0o600));
    // The files were copied to the other nodes.
    assert_eq!(paris.read("elsewhere/booth.conf"), conf);
    assert_eq!(paris.read("elsewhere/authkey"), paris.read("etc/booth/authkey"));
    let shown = paris.0.show(&["booth-ip", "booth-site", "g-booth"]);
    for line in [
        "rule #cluster-name eq paris ip=10.1.0.9",
        "rule #cluster-name eq rome ip=10.2.0.9",
        "primitive booth-site ocf:pacemaker:booth-site",
        "group g-booth booth-ip booth-site",
        "target-role=Stopped",
    ] {
        assert!(shown.contains(line), "{shown}");
    }
    assert!(paris.read("cib.xml").contains(" epoch=\"2\""), "it is one change");

    let (status, output) = paris.cluster(&line);
    assert!(
        status == 1 && output.contains("/etc/booth/authkey, g-booth: already present"),
        "{output}"
    );
    assert_eq!(paris.read("elsewhere/authkey"), paris.read("etc/booth/authkey"));
    let before = paris.read("etc/booth/authkey");
    assert_eq!(paris.cluster(&[&line[..], &["-y"]].concat()).0, 0);
    assert_ne!(paris.read("etc/booth/authkey"), before);
}

#[test]
fn geo_join_fetches_the_booth_files() {
    if !can_mount() {
        return;
    }
    let rome = Host::new("geo-join", "rome");
    let join = |sites| rome.cluster(&["geo-join", "-c", "10.1.0.1", "-s", sites]);
    let (status, output) = join(SITES);
    assert!(status == 1 && output.contains("crm cluster geo_init creates it"), "{output}");
    let conf = "site=\"10.1.0.9\"\nsite=\"10.2.0.9\"\nauthfile=\"/etc/booth/authkey\"\n";
    std::fs::write(rome.path("elsewhere/booth.conf"), conf).unwrap();
    std::fs::write(rome.path("elsewhere/authkey"), b"\xff\0secret").unwrap();
    let (status, output) = join("paris=10.1.0.9 rome=10.2.0.8");
    assert!(status == 1 && output.contains("no site 10.2.0.8 (rome)"), "{output}");
    assert_eq!(rome.read("etc/booth/booth.conf"), "");
    let (status, output) = rome.cluster(&["geo_init_arbitrator", "-c", "10.1.0.1"]);
    assert!(status == 1 && output.contains("lists no arbitrator"), "{output}");
    let (status, output) = join(SITES);
    assert_eq!(status, 0, "{output}");
    // The key was fetched from the directory that represents the other host.
    assert_eq!(std::fs::read(rome.path("etc/booth/authkey")).unwrap(), b"\xff\0secret");
    assert!(rome.0.show(&["g-booth"]).contains("target-role=Stopped"));
}

#[test]
fn missing_prerequisites_change_nothing() {
    if !can_mount() {
        return;
    }
    let milan = Host::new("geo-refused", "milan");
    let before = milan.read("cib.xml");
    let refused = |words: &[&str], status: i32, why: &str| {
        let (found, output) = milan.cluster(words);
        assert!(found == status && output.contains(why), "{words:?}: {found} {output}");
    };
    refused(&["geo_init", "-s", SITES], 1, "Local cluster name is milan, expected paris|rome");
    refused(&["geo_init"], 2, "-s \"NAME=IP NAME=IP\" is missing");
    refused(&["geo_init", "-s", "paris rome"], 2, "expected NAME=IP for each cluster");
    refused(&["geo_init", "-s", SITES, "-t", "a'b"], 2, "expected the name of a ticket");
    refused(&["geo_init", "-s", SITES, "-a", "10.1.0.9"], 2, "is the address of paris");
    refused(&["geo_join", "-s", SITES], 2, "-c IP is missing");
    refused(
        &["geo_join", "--cluster-node=-oProxyCommand=x", "-s", SITES],
        2,
        "expected the name of a node",
    );
    std::fs::remove_file(milan.path("sbin/boothd")).unwrap();
    for command in ["geo_join", "geo_init_arbitrator"] {
        let sites = if command == "geo_join" { &["-s", SITES][..] } else { &[] };
        refused(&[&[command, "-c", "10.1.0.1"], sites].concat(), 1, "install the package booth");
    }
    assert_eq!(milan.read("cib.xml"), before);
    assert_eq!(std::fs::read_dir(milan.path("etc/booth")).unwrap().count(), 0);
}

/// These errors occur before any daemon is touched. With a CIB file, no crash test is ever run.
#[test]
fn crash_test_rejects_invalid_use() {
    let fixture = Fixture::new("crash");
    for (line, status, why) in [
        ("", 1, "expected one of --kill-sbd"),
        ("--fence-node n2 -l", 2, "-l requires --kill-sbd"),
        ("--kill-sbd --kill-corosync", 2, "cannot be combined with another test"),
        ("--fence-node", 2, "--fence-node requires a value"),
        ("--fence-node n2", 1, "a running cluster"),
    ] {
        let words: Vec<&str> =
            "cluster crash_test".split(' ').chain(line.split_terminator(' ')).collect();
        let (found, _, output) = fixture.crm(&words, "");
        assert!(found == status && output.contains(why), "{line}: {found} {output}");
    }
}
