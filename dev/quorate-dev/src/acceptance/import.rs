//! Tests `quorate import` end to end. For each format, a two-node cluster runs the imported
//! configuration, then loses and regains the preferred node. The service must move as it would have
//! under the old software.

use std::io;
use std::os::unix::fs::PermissionsExt as _;

use fs_err as fs;

use super::Runner;
use super::knet::KEY;

/// An old cluster of pacemaker01 and pacemaker02, whose service prefers the first.
struct OldCluster {
    name: &'static str,
    /// Names and contents of the old configuration files.
    files: &'static [(&'static str, &'static str)],
    /// The arguments of `quorate import`.
    args: &'static str,
    /// An address of the service.
    address: &'static str,
    /// Whether the service fails back when its preferred node returns.
    fails_back: bool,
    /// Additional checks to run while both nodes are up.
    extra_checks: fn(&mut Runner),
}

const HOSTS: (&str, &str) = ("hosts", "192.168.100.10 pacemaker01\n192.168.100.11 pacemaker02\n");

/// An init script for the test service.
const SERVICE: &str = "#!/bin/sh
case \"$1\" in
start) touch /run/oldweb ;;
stop) rm -f /run/oldweb ;;
status) test -f /run/oldweb || exit 3 ;;
*) exit 2 ;;
esac
";

const OLD: &[OldCluster] = &[
    OldCluster {
        name: "Heartbeat",
        files: &[
            HOSTS,
            (
                "ha.cf",
                "# saved on Windows\r\nkeepalive 500ms\r\ndeadtime 7\r\ninitdead 14\r\nbcast \
                 eth0\r\n\
                 auto_failback off\r\nnode pacemaker01 pacemaker02\r\n",
            ),
            ("authkeys", "auth 1\n1 sha1 secret\n"),
            ("haresources", "pacemaker01 192.168.100.91/16/eth0 oldweb\n"),
        ],
        args: "ha.cf authkeys haresources hosts",
        address: "192.168.100.91",
        fails_back: false,
        extra_checks: |_| {},
    },
    OldCluster {
        name: "cman",
        files: &[
            HOSTS,
            (
                "cluster.conf",
                "<cluster name=\"old\" config_version=\"3\"><totem token=\"3000\"/><clusternodes>\n\
                 <clusternode name=\"pacemaker01\" nodeid=\"1\"/><clusternode \
                 name=\"pacemaker02\" nodeid=\"2\"/>\n\
                 </clusternodes><cman two_node=\"1\" expected_votes=\"1\"/><rm><failoverdomains>\n\
                 <failoverdomain name=\"first\" ordered=\"1\"><failoverdomainnode \
                 name=\"pacemaker01\" priority=\"1\"/>\n\
                 <failoverdomainnode name=\"pacemaker02\" \
                 priority=\"2\"/></failoverdomain></failoverdomains>\n\
                 <service name=\"web\" domain=\"first\" recovery=\"relocate\"><script name=\"web\" \
                 file=\"/etc/init.d/oldweb\"/>\n<ip address=\"192.168.100.92/24\" \
                 monitor_link=\"0\"/></service></rm>\n\
                 </cluster>\n",
            ),
        ],
        args: "cluster.conf hosts",
        address: "192.168.100.92",
        fails_back: true,
        extra_checks: |_| {},
    },
    OldCluster {
        name: "keepalived",
        files: &[
            HOSTS,
            (
                "both.conf",
                "vrrp_script healthy {\n script \"test ! -e /run/ill\"\n interval \
                 1\n}\nvrrp_instance web {\n \
                 interface eth0\n virtual_router_id 7\n@pacemaker01 priority 150\n@pacemaker02 \
                 priority 100\n \
                 virtual_ipaddress {\n  192.168.100.93/16\n }\n track_script {\n  healthy\n }\n \
                 notify_master \
                 \"touch /run/is-master\"\n notify_fault \"rm -f /run/is-master\"\n}\n",
            ),
        ],
        args: "pacemaker01=both.conf pacemaker02=both.conf hosts",
        address: "192.168.100.93",
        fails_back: true,
        extra_checks: keepalived_checks,
    },
    OldCluster {
        // Corosync 1, with Pacemaker as its plug-in.
        name: "Corosync 1 with the plug-in",
        files: &[
            HOSTS,
            (
                "corosync.conf",
                "compatibility: whitetank\ntotem {\n version: 2\n token: 3000\n secauth: on\n \
                 interface {\n  \
                 ringnumber: 0\n  bindnetaddr: 192.168.0.0\n  mcastaddr: 226.94.1.1\n  mcastport: \
                 5405\n }\n}\nservice \
                 {\n name: pacemaker\n ver: 0\n}\n",
            ),
            (
                "old.crm",
                "node pacemaker01\nnode pacemaker02\nprimitive ip ocf:heartbeat:IPaddr2 \\\n  \
                 params \
                 ip=\"192.168.100.94\" cidr_netmask=\"16\" nic=\"eth0\" \\\n  op monitor \
                 interval=\"10s\"\nprimitive web \
                 lsb:oldweb\ngroup service ip web\nlocation home service 50: pacemaker01\nproperty \
                 stonith-enabled=\"false\" no-quorum-policy=\"ignore\" \
                 expected-quorum-votes=\"2\"\n",
            ),
        ],
        args: "corosync.conf old.crm hosts",
        address: "192.168.100.94",
        fails_back: true,
        extra_checks: |_| {},
    },
];

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    OLD.iter().try_for_each(|old| migrate(runner, old))
}

fn migrate(runner: &mut Runner, old: &OldCluster) -> io::Result<()> {
    let name = old.name;
    runner.lab.reset(1, super::MODERN_CONF)?;
    runner.lab.power_on(1)?;
    let folder = runner.lab.host(1).disk().join("etc/old");
    fs::create_dir_all(&folder)?;
    for (file, text) in old.files {
        fs::write(folder.join(file), text)?;
    }
    let line =
        format!("cd /etc/old && quorate import --output new {} && cat new/report.txt", old.args);
    runner
        .step(&format!("{name}: its files are imported"), 1, &line)
        .has(&["Read new/report.txt first", "How to change over"])
        .check();
    let result = |file: &str| fs::read_to_string(folder.join("new").join(file));
    let (conf, definitions) = (result("corosync.conf")?, result("cluster.crm")?);
    for n in [1, 2] {
        runner.lab.reset(n, &conf)?;
        power_on_node(runner, n)?;
    }
    fs::write(runner.lab.host(1).disk().join("etc/cluster.crm"), definitions)?;
    runner
        .step("  two nodes form a cluster", 1, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 ]"])
        .eventually()
        .check();
    let check = "mkdir -p /etc/new && cp /etc/corosync/corosync.conf /etc/cluster.crm /etc/new && \
                 quorate import --check /etc/new";
    runner.step("  nothing would fail on the first", 1, check).has(&["0 would fail"]).check();
    let load = "crm configure load update /etc/cluster.crm && crm_verify -L && corosync -t";
    runner.step("  the result loads and is valid", 1, load).check();
    expect_service_on(runner, 1, 1, "  the service runs on the node that it prefers", old);
    (old.extra_checks)(runner);
    runner.lab.power_off(1)?;
    expect_service_on(
        runner,
        2,
        2,
        "  that node's power is cut: the service moves to the other node",
        old,
    );
    power_on_node(runner, 1)?;
    runner
        .step("  the node is back", 2, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 ]"])
        .eventually()
        .check();
    if old.fails_back {
        expect_service_on(runner, 2, 1, "  the service fails back", old);
    } else {
        runner.step("  the cluster is idle", 2, "crm_resource --wait").check();
        expect_service_on(runner, 2, 2, "  the service stays where it is", old);
    }
    for n in [1, 2] {
        runner.lab.power_off(n)?;
    }
    Ok(())
}

/// Powers a host on, with the authkey and the init script installed.
fn power_on_node(runner: &mut Runner, n: usize) -> io::Result<()> {
    runner.lab.power_on(n)?;
    let etc = runner.lab.host(n).disk().join("etc");
    fs::write(etc.join("corosync/authkey"), KEY)?;
    fs::create_dir_all(etc.join("init.d"))?;
    let script = etc.join("init.d/oldweb");
    fs::write(&script, SERVICE)?;
    fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755))?;
    runner.lab.start_cluster(n)
}

/// Checks, by a query on host `asked`, that all resources run on `host`. That host's interface must
/// also have the address.
fn expect_service_on(runner: &mut Runner, asked: usize, host: usize, what: &str, old: &OldCluster) {
    let other = 3 - host;
    let elsewhere = format!("Started {}", lab::name(other));
    let here = format!("IPaddr2):*Started {}", lab::name(host));
    runner.step(what, asked, "crm_mon -1").has(&[&here]).lacks(&[&elsewhere]).eventually().check();
    let line = "ip -4 -br address show eth0";
    runner
        .step("    that node has the service's address", host, line)
        .has(&[old.address])
        .eventually()
        .check();
}

/// The address moves away while a tracked check fails, and returns when it recovers.
fn keepalived_checks(runner: &mut Runner) {
    const LIST_ADDRESSES: &str = "ip -4 -br address show eth0";
    const SERVICE_ADDRESS: &str = "192.168.100.93";
    runner.step("  notify_master was called", 1, "test -e /run/is-master").eventually().check();
    runner
        .step("  the tracked script is made to fail on the active node", 1, "touch /run/ill")
        .check();
    runner
        .step("    the address moves", 2, LIST_ADDRESSES)
        .has(&[SERVICE_ADDRESS])
        .eventually()
        .check();
    runner.step("    notify_fault was called", 1, "test ! -e /run/is-master").check();
    runner.step("  the tracked script succeeds again", 1, "rm /run/ill").check();
    runner
        .step("    the address returns", 1, LIST_ADDRESSES)
        .has(&[SERVICE_ADDRESS])
        .eventually()
        .check();
}
