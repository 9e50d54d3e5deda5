//! Tests remote nodes across releases: our `pacemaker-remoted` in a cluster of the other release,
//! and that release's daemon in our cluster.

use std::io;
use std::process::Command;

use fs_err as fs;

use super::{CONF, Cluster, Role};
use crate::acceptance::remote::{REMOTE_HOST, start_remoted};
use crate::acceptance::wait::DEADLINE;
use lab::name;

/// Where `tests/releases/systems` unpacks the other release's remote daemon, whose package conflicts with
/// `pacemaker`.
const THEIRS: &str = "/usr/local/lib/remoted/usr/sbin/pacemaker-remoted";

const REMOTE: &str = "<primitive id=\"far\" class=\"ocf\" provider=\"pacemaker\" type=\"remote\">\
    <instance_attributes id=\"far-i\"><nvpair id=\"far-s\" name=\"server\" value=\"192.168.100.12\"/>\
    </instance_attributes><operations><op id=\"far-m\" name=\"monitor\" interval=\"10s\" timeout=\"20s\"/>\
    </operations></primitive>";

/// Creates a certificate authority and one certificate for all hosts.
const CERTIFICATES: &str = "key='openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes' && \
    $key -x509 -days 2 -subj /CN=authority -keyout ca.key -out ca.pem && \
    $key -subj /CN=node -keyout node.key -out node.csr && \
    openssl x509 -req -in node.csr -CA ca.pem -CAkey ca.key -CAcreateserial -days 2 -out node.pem && \
    chmod 644 node.key";

#[derive(Clone, Copy, PartialEq)]
enum Credentials {
    Key,
    Certificates,
}

impl Credentials {
    /// A command line that runs `command` with these credentials.
    fn command<'a>(self, command: &[&'a str]) -> Vec<&'a str> {
        let settings: &[&str] = match self {
            Credentials::Key => &[],
            Credentials::Certificates => &[
                "PCMK_ca_file=/run/lab/ca.pem",
                "PCMK_cert_file=/run/lab/node.pem",
                "PCMK_key_file=/run/lab/node.key",
            ],
        };
        [&["env"], settings, command].concat()
    }
}

pub(super) fn with_key(cluster: &mut Cluster<'_>) -> io::Result<()> {
    both_ways(cluster, Credentials::Key)
}

pub(super) fn with_certificates(cluster: &mut Cluster<'_>) -> io::Result<()> {
    let folder = cluster.runner.lab.shared();
    let output = Command::new("sh").args(["-c", CERTIFICATES]).current_dir(folder).output()?;
    if !output.status.success() {
        let reason = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!("cannot create certificates: {reason}")));
    }
    both_ways(cluster, Credentials::Certificates)
}

fn both_ways(cluster: &mut Cluster<'_>, credentials: Credentials) -> io::Result<()> {
    let ours = "/usr/sbin/pacemaker-remoted";
    cluster_with_remote_node(
        cluster,
        "the other release forms a cluster for our remote node",
        Role::Theirs,
        ours,
        credentials,
    )?;
    cluster_with_remote_node(
        cluster,
        "our nodes form a cluster for the other release's remote node",
        Role::Ours,
        THEIRS,
        credentials,
    )
}

/// Hosts 1 and 2 form a cluster with the software `members`; the remote host runs `daemon`.
fn cluster_with_remote_node(
    cluster: &mut Cluster<'_>,
    what: &str,
    members: Role,
    daemon: &str,
    credentials: Credentials,
) -> io::Result<()> {
    let outside = if members == Role::Ours { Role::Theirs } else { Role::Ours };
    for n in 1..=3 {
        cluster.install(n, if n == REMOTE_HOST { outside } else { members }, true)?;
        let etc = cluster.runner.lab.host(n).disk().join("etc");
        fs::write(etc.join("corosync/corosync.conf"), two_nodes())?;
        if credentials == Credentials::Key {
            fs::write(etc.join("pacemaker/authkey"), "a key for tests, of no secrecy at all")?;
        }
    }
    for n in [1, 2] {
        let lab = &mut cluster.runner.lab;
        lab.power_on(n)?;
        lab.start_engine(n)?;
        lab.start(n, &credentials.command(&["pacemakerd", "-f"]), "/var/log/pacemakerd.out")?;
    }
    cluster.runner.lab.power_on(REMOTE_HOST)?;
    let command = credentials.command(&["PCMK_node_start_state=standby", daemon]);
    start_remoted(cluster.runner, &command)?;
    cluster.online(what, &[1, 2])?;
    cluster.configure(1)?;
    let line = format!("cibadmin --create --scope resources --xml-text '{REMOTE}'");
    cluster.runner.step("  the remote node is configured", 1, &line).check();
    // Pacemaker 2.1.5 neither sends nor reads the start state.
    if cluster.system.is_pacemaker_3() {
        cluster
            .runner
            .step("  it starts in standby", 1, "crm_mon -1")
            .has(&["RemoteNode far: standby"])
            .eventually()
            .check();
        cluster.runner.step("  it leaves standby", 1, "crm_attribute -N far -n standby -D").check();
    }
    let online = "RemoteOnline: [ far ]";
    cluster.runner.step("  it is online", 1, "crm_mon -1").has(&[online]).eventually().check();
    cluster
        .runner
        .step("  it runs resources", 1, "crm_mon -1")
        .has(&["*Started: [ far pacemaker01 pacemaker02 ]"])
        .eventually()
        .check();
    let keep = "attrd_updater -n kept -U 1 -N far";
    cluster.runner.step("  it has an attribute", 1, keep).check();
    for n in [2, 1] {
        let line = format!(
            "crm_resource --move -r far -N {node} && crm_resource --wait --timeout={DEADLINE} && \
             crm_resource --clear -r far && crm_mon -1 && attrd_updater -Q -n kept -N far",
            node = name(n)
        );
        cluster
            .runner
            .step(&format!("  its connection moves to {}", name(n)), 1, &line)
            .has(&[online, &format!("far*Started {}", name(n)), "value=\"1\""])
            .check();
    }
    cluster.nothing_fenced();
    Ok(())
}

/// The configuration without its third node.
fn two_nodes() -> String {
    let third = CONF.find("    node {\n        ring0_addr: 192.168.100.12").unwrap_or(CONF.len());
    let (nodes, rest) = CONF.split_at(third);
    let rest = rest.split_once("    }\n").map_or("", |(_, rest)| rest);
    format!("{nodes}{rest}")
        .replace("quorum {\n", "quorum {\n    two_node: 1\n    wait_for_all: 0\n")
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_remote_node_is_in_no_node_list() {
        let conf = super::two_nodes();
        assert_eq!(conf.matches("ring0_addr").count(), 2);
        assert_eq!(conf.matches('{').count(), conf.matches('}').count());
    }
}
