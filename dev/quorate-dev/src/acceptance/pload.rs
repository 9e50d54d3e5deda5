//! Runs the built-in `pload` test on two of our engines and, if installed, one of Debian's. Each
//! engine exits after the configured number of messages.

use std::io;

use super::{KNET_CONF, Runner, knet, mixed};

/// The value of `pload.start` that starts the test.
const PHRASE: &str = "i_totally_understand_pload_will_crash_my_cluster_and_kill_corosync_on_exit";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let ours = runner.lab.tree(3).to_owned();
    let debian = mixed::debian_tree(runner)?;
    for n in 1..=3 {
        if let Some(debian) = debian.as_ref().filter(|_| n == 3) {
            // Switch this host to Debian's engine.
            runner.lab.set_tree(n, debian, false);
        }
        runner.lab.reset(n, KNET_CONF)?;
        knet::power_on(runner, n, &knet::KEY)?;
        runner.lab.start_engine(n)?;
    }
    runner
        .step("three nodes form a ring", 1, "corosync-quorumtool -s")
        .has(&["Nodes:*3"])
        .any_status()
        .eventually()
        .check();
    let set = |key: &str, value: &str| format!("corosync-cmapctl -s pload.{key} {value}");
    let (count, size) = (set("count", "u32 50000"), set("size", "u32 400"));
    runner
        .step(
            "pload is configured, and pload.start=yes does not start it",
            1,
            &format!(
                "{count} && {size} && {} && sleep 1 && corosync-cmapctl runtime.services.pload",
                set("start", "str yes")
            ),
        )
        .has(&["runtime.services.pload.0.tx (u64) = 0", "runtime.services.pload.1.rx (u64) = 0"])
        .check();
    runner
        .step("the confirmation phrase starts pload", 1, &set("start", &format!("str {PHRASE}")))
        .any_status()
        .check();
    for n in 1..=3 {
        runner
            .step(
                "each engine logs its throughput and exits",
                n,
                "cat /var/log/corosync.out; pidof corosync",
            )
            .has(&[
                "notice*[PLOAD ] 50000 Writes 400 bytes per write*seconds runtime*TP/S*MB/S.",
                "warning*[PLOAD ] Stopping corosync the hard way",
            ])
            .fails()
            .eventually()
            .check();
    }
    runner.lab.power_off(3)?;
    runner.lab.set_tree(3, &ours, true);
    Ok(())
}
