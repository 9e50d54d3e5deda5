//! Tests `crm corosync link` on a running ring of three hosts with two networks.

use std::io;

use lab::name;

use super::{KNET_CONF, Runner, knet};
use crate::gray::must;

const RING: &str = "corosync-quorumtool -s | grep 'Ring ID'";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.reset(n, KNET_CONF)?;
        knet::power_on(runner, n, &knet::KEY)?;
        runner.lab.start_engine(n)?;
    }
    for n in 1..=3 {
        let mut step = runner.step("both links connect", n, "corosync-cfgtool -n");
        step = step.has(&["nodeid*", "LINK: 1*connected"]).lacks(&["disconnected", "enabled mtu"]);
        step.eventually().check();
        let members = runner.step("  in one ring", n, "corosync-quorumtool -s");
        members.has(&["Nodes:*3"]).eventually().check();
        runner.start_member(n)?;
    }
    let ring = must(&runner.lab, 3, RING)?;
    let link = |words: &str| format!("crm corosync link {words}");
    let (first, last) = (name(1), name(3));
    let add =
        format!("add {first}=192.168.100.10 {}=192.168.100.11 {last}=192.168.100.12", name(2));

    runner.step("link 0 is removed", 1, &link("remove 0")).has(&["was removed"]).check();
    runner
        .step("  on all nodes", 3, "corosync-cfgtool -s")
        .lacks(&["LINK ID 0"])
        .eventually()
        .check();
    runner.step("the last link stays", 2, &link("remove 1")).fails().has(&["only link"]).check();
    must(&runner.lab, 3, "ip address add 192.168.101.41/24 dev eth1")?;
    let only = link(&format!("update 1 {last}=192.168.101.41"));
    runner.step("  but a node gets a new address on it", 1, &only).has(&["was changed"]).check();
    runner
        .step("  in the engines", 2, "corosync-cfgtool -n")
        .has(&["LINK: 1*192.168.101.41) enabled connected"])
        .lacks(&["LINK: 0"])
        .check();
    let with_option = link(&format!("{add} options knet_link_priority=7"));
    runner.step("a link is added", 2, &with_option).has(&["link 0 was added"]).check();
    runner.step("  and shown", 3, &link("show")).has(&["Link 0:", "knet_link_priority=7"]).check();
    let options = link("update 0 options knet_link_priority= knet_pong_count=3");
    runner.step("options change", 1, &options).check();
    runner
        .step("  in the engines", 3, "corosync-cmapctl totem.interface.0")
        .has(&["knet_pong_count*= 3"])
        .lacks(&["priority*= 7"])
        .eventually()
        .check();
    let invalid = link("update 1 options mcastport=x");
    runner.step("an invalid value is rejected", 1, &invalid).fails().has(&["mcastport"]).check();

    must(&runner.lab, 3, "ip address add 192.168.101.42/24 dev eth1")?;
    let moved = link(&format!("update 1 {last}=192.168.101.42 options mcastport=6000"));
    runner.step("an address and the port change", 1, &moved).has(&["was changed"]).check();
    let uses_it = ["LINK: 1*192.168.101.42) enabled connected"];
    runner.step("  in the engines", 2, "corosync-cfgtool -n").has(&uses_it).eventually().check();
    let wrong = link(&format!("update 1 {last}=192.168.101.99"));
    runner
        .step("a wrong address is taken back", 1, &wrong)
        .fails()
        .has(&["was taken back"])
        .check();
    runner.step("  in the engines", 2, "corosync-cfgtool -n").has(&uses_it).eventually().check();

    must(&runner.lab, 3, "ip link set eth1 down")?;
    let state = runner.step("link 1 fails", 1, "corosync-cfgtool -s");
    state.any_status().has(&["nodeid:*3:*disconnected"]).eventually().check();
    runner.step("  so link 0 stays", 1, &link("remove 0")).fails().has(&["no other link"]).check();
    runner.step("the membership has never changed", 3, RING).has(&[ring.trim()]).check();
    Ok(())
}
