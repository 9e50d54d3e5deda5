//! Tests locks with `two_node`, where both nodes have quorum after a split.

use std::io;

use lab::name;

use super::{eventually, expect, prints, spawn, start_daemon};
use crate::acceptance::wait::wait_for;
use crate::acceptance::{Runner, fencing, witness};
use crate::gray::must;

const JOB: &str = "quorate lock job sh -c 'echo running; sleep 600'";
const BOTH: [&str; 1] = ["Online: [*01*02 ]"];

pub(in crate::acceptance) fn run(runner: &mut Runner) -> io::Result<()> {
    (1..=3).try_for_each(|n| runner.lab.reset(n, &witness::two_node_conf()))?;
    fencing::agents_everywhere(runner)?;
    for n in 1..=2 {
        runner.power_on(n)?;
        runner.lab.start_cluster(n)?;
        start_daemon(runner, n)?;
    }
    eventually(runner, "two nodes are online", 1, "crm_mon -1", &BOTH);
    let line = "crm configure primitive power stonith:fence_lab_switch params \
                pcmk_host_list='pacemaker01 pacemaker02' && crm_resource --wait";
    expect(runner, "a fence device is configured", 1, line, &[]);
    without_pacemaker(runner)?;
    lost_dc(runner)
}

fn without_pacemaker(runner: &mut Runner) -> io::Result<()> {
    spawn(runner, 2, "job", JOB)?;
    prints(runner, "a command runs under a lock on pacemaker02", 2, "job", &["running"]);
    must(&runner.lab, 2, "pkill -x pacemakerd")?;
    eventually(runner, "  Pacemaker stops there", 2, "! pgrep -x pacemakerd", &[]);
    runner.lab.partition(&[2])?;
    prints(runner, "  after a split, the command is stopped", 2, "job", &["lost the lock"]);
    prints(runner, "  the log says why", 2, "ais", &["Pacemaker has not joined"]);
    expect(runner, "  the other node gets the lock", 1, "quorate lock job true", &[]);
    let line = "kill -KILL $(cat /run/ais.pid); while quorate kv stores; [ $? != 102 ]; do :; done";
    must(&runner.lab, 2, line)?;
    start_daemon(runner, 2)?;
    let line = "quorate lock -w 1h job true; echo status $?";
    eventually(runner, "  a restarted daemon does not grant it", 2, line, &["status 106"]);
    runner.lab.heal()?;
    eventually(runner, "  it does after the split", 2, "quorate lock -w 1h job true", &[]);
    runner.lab.start(2, &["pacemakerd", "-f"], "/var/log/pacemakerd.out")?;
    eventually(runner, "  Pacemaker joins again", 2, "crm_mon -1", &BOTH);
    must(&runner.lab, 1, "crm_resource --wait").map(drop)
}

/// The election must not look like a node that has not joined.
fn lost_dc(runner: &mut Runner) -> io::Result<()> {
    let dc = runner.dc(1).ok_or_else(|| io::Error::other("the cluster has no DC"))?;
    let survivor = 3 - dc;
    spawn(runner, survivor, "kept", JOB)?;
    prints(runner, "a command runs under a lock", survivor, "kept", &["running"]);
    runner.lab.power_off(dc)?;
    let order = runner.lab.shared().join("orders").join(name(dc));
    let asked = wait_for(|| order.exists()).map(drop);
    runner.verdict("  the DC is lost", asked.ok_or_else(|| "it is not being fenced".to_owned()));
    fs_err::remove_file(&order)?;
    expect(runner, "  locks are granted after its fencing", survivor, "quorate lock b true", &[]);
    expect(runner, "  the command still runs", survivor, "quorate lock --list", &["job\theld"]);
    Ok(())
}
