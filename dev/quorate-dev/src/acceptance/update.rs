//! Tests a node with the RPMs' folders and a hardened unit, whose executable is replaced while its
//! daemons run.

use std::io;

use super::Runner;
use crate::gray::must;

/// A writable installation.
const PREFIX: &str = "/var/lib/prefix";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let conf = format!(
        "totem {{\n version: 2\n cluster_name: one\n}}\nnodelist {{\n node {{\n  ring0_addr: {}\n  \
         name: {}\n  nodeid: 1\n }}\n}}\nquorum {{\n provider: corosync_votequorum\n}}\n",
        lab::address(1),
        lab::name(1)
    );
    runner.lab.reset(1, &conf)?;
    runner.lab.power_on(1)?;
    let install = format!(
        "mkdir -p {PREFIX}/bin {PREFIX}/sbin {PREFIX}/libexec && cd {PREFIX} && \
         cp /usr/sbin/pacemakerd sbin && ln sbin/pacemakerd bin/quorate && cp -a /usr/lib/pacemaker libexec"
    );
    must(&runner.lab, 1, &install)?;
    runner.lab.start_engine(1)?;
    let pacemakerd = format!("{PREFIX}/sbin/pacemakerd");
    let hardened = ["setpriv", "--bounding-set", "-fowner", &pacemakerd, "-f"];
    runner.lab.start(1, &hardened, "/var/log/pacemakerd.out")?;
    runner
        .step("a node joins without CAP_FOWNER", 1, "crm_mon -1")
        .has(&["Online:"])
        .eventually()
        .check();
    let status = format!("{PREFIX}/bin/quorate status");
    runner
        .step("  it needs no restart", 1, &status)
        .any_status()
        .has(&["online"])
        .lacks(&["update"])
        .check();

    must(&runner.lab, 1, &format!("cd {PREFIX}/sbin && cp pacemakerd new && mv new pacemakerd"))?;
    for command in ["status", "doctor"] {
        runner
            .step(
                &format!("after an update, {command} names the old daemon"),
                1,
                &format!("{PREFIX}/bin/quorate {command}"),
            )
            .any_status()
            .has(&["still runs pacemakerd from before an update"])
            .check();
    }
    let old = must(&runner.lab, 1, "pgrep -x pacemaker-sched && pkill -KILL -x pacemaker-sched")?;
    let new = format!("pgrep -ax pacemaker-sched | grep -v '^{} '", old.trim());
    runner
        .step("a daemon that dies returns", 1, &new)
        .has(&["prefix/libexec/"])
        .eventually()
        .check();
    Ok(())
}
