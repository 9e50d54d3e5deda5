//! Tests the engine alone: every generation of `corosync.conf`, ring formation, and tool output.

use std::io;

use super::{HANDBOOK_CONF, MODERN_CONF, Runner};

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    // The first four are named after their files in `dev/quorate-dev/conf`.
    for (name, conf) in [
        ("handbook.conf (Corosync 2.x)", HANDBOOK_CONF),
        ("details.conf (Corosync 2.x, secauth)", include_str!("../../conf/details.conf")),
        ("deployment.conf (Corosync 1.x, plug-in)", include_str!("../../conf/deployment.conf")),
        ("notes.conf (Corosync 1.x)", include_str!("../../conf/notes.conf")),
        ("modern.conf (Corosync 3.x, node list, udpu)", MODERN_CONF),
    ] {
        for n in 1..=3 {
            runner.lab.reset(n, conf)?;
            runner.lab.power_on(n)?;
            // `secauth: on` requires a key; all hosts share one.
            fs_err::write(runner.lab.host(n).disk().join("etc/corosync/authkey"), [7u8; 256])?;
            runner.lab.start_engine(n)?;
        }
        runner
            .step(
                &format!("{name}: three nodes form a ring"),
                1,
                "corosync-cmapctl runtime.members",
            )
            .has(&["members.*.status (str) = joined"])
            .eventually()
            .check();
        runner
            .step(
                &format!("{name}: all three are members"),
                1,
                "corosync-cmapctl | grep -c '^runtime.members.*status (str) = joined'",
            )
            .has(&["3"])
            .eventually()
            .check();
    }
    // The last configuration takes IDs and names from the node list.
    runner
        .step("quorumtool shows the IDs and names of the node list", 1, "corosync-quorumtool -l")
        .has(&["Nodeid*Votes*Name", "1*1*pacemaker01 (local)", "3*1*pacemaker03"])
        .eventually()
        .any_status()
        .check();

    for n in 1..=3 {
        runner.lab.reset(n, HANDBOOK_CONF)?;
        runner.lab.power_on(n)?;
        runner.lab.start_engine(n)?;
    }
    runner
        .step("handbook: the ring is quorate", 1, "corosync-quorumtool -s")
        .has(&["Quorate:*Yes", "Nodes:*3", "Expected votes:*3"])
        .any_status()
        .eventually()
        .check();
    // Without a node list, IDs are derived from addresses: 1084777482 is 192.168.100.10.
    runner
        .step("handbook: quorumtool -l", 1, "corosync-quorumtool -l")
        .has(&[
            "Membership information",
            "Nodeid*Votes*Name",
            "1084777482*1*pacemaker01 (local)",
            "1084777483*1*pacemaker02",
            "1084777484*1*pacemaker03",
        ])
        .check();
    runner
        .step("handbook: cfgtool -s -a, as the tutorial runs it", 1, "corosync-cfgtool -s -a")
        .has(&[
            "Local node ID 1084777482",
            "RING ID 0",
            "id*= 192.168.100.10",
            "status*= ring 0 active with no faults",
        ])
        .check();
    runner
        .step("handbook: cfgtool -s", 1, "corosync-cfgtool -s")
        .has(&[
            "Local node ID 1084777482, transport udp",
            "LINK ID 0",
            "addr*= 192.168.100.*",
            "nodeid:*1084777482:*localhost",
            "nodeid:*1084777483:*connected",
        ])
        .check();
    runner
        .step("handbook: cmapctl", 1, "corosync-cmapctl")
        .has(&[
            "aisexec.group (str) = root",
            "amf.mode (str) = disabled",
            "internal_configuration.service.0.name (str) = corosync_cmap",
            "internal_configuration.service.0.ver (u32) = 0",
            "logging.debug (str) = off",
            "logging.logger_subsys.AMF.debug (str) = off",
            "quorum.expected_votes (u32) = 3",
            "quorum.provider (str) = corosync_votequorum",
            "runtime.members.1084777482.ip (str) = r(0) ip(192.168.100.10)",
            "runtime.members.1084777482.join_count (u32) = 1",
            "runtime.members.1084777484.status (str) = joined",
            "service.name (str) = pacemaker",
            "totem.interface.0.bindnetaddr (str) = 192.168.100",
            "totem.interface.0.mcastaddr (str) = 239.255.100.0",
            "totem.interface.0.mcastport (u16) = 5405",
            "totem.token (u32) = 3000",
            "totem.rrp_mode (str) = active",
            "totem.secauth (str) = off",
            "totem.version (u32) = 2",
            "totem.vsftype (str) = none",
        ])
        .check();
    runner
        .step("handbook: the log has upstream's messages", 1, "cat /var/log/corosync.out")
        .has(&[
            "Corosync Cluster Engine",
            "notice*[TOTEM ] A new membership (*) was formed. Members joined: 1084777482",
            "notice*[QUORUM] Members[3]: 1084777482 1084777483 1084777484",
            "notice*[QUORUM] This node is within the primary component and will provide service.",
            "notice*[MAIN  ] Completed service synchronization, ready to provide service.",
        ])
        .check();
    runner.step("cmapctl sets, gets and deletes", 1, "corosync-cmapctl -s a.b u32 7 && corosync-cmapctl -g a.b && corosync-cmapctl -d a.b && ! corosync-cmapctl -g a.b")
        .has(&["a.b (u32) = 7"])
        .check();
    runner
        .step(
            "corosync-keygen writes a key that only its owner can read",
            1,
            "corosync-keygen -k /tmp/key && stat -c %a,%s /tmp/key",
        )
        .has(&["Writing corosync key to /tmp/key", "400,"])
        .check();
    runner.step("corosync-cpgtool succeeds", 1, "corosync-cpgtool").check();
    runner.lab.power_off(3)?;
    runner
        .step("a powered-off node leaves the membership", 1, "corosync-quorumtool -l")
        .has(&["1084777482*pacemaker01 (local)", "1084777483*pacemaker02"])
        .lacks(&["pacemaker03"])
        .eventually()
        .check();
    runner.lab.power_off(2)?;
    runner
        .step("one node of three has no quorum", 1, "corosync-quorumtool -s")
        .has(&["Quorate:*No", "Nodes:*1"])
        .any_status()
        .eventually()
        .check();
    Ok(())
}
