//! Tests Debian's own fencing programs: `fence_scsi` on a stand-in for `sg_persist`,
//! `fence_ipmilan` against the IPMI simulator `ipmi_sim`, and DLM's `dlm_stonith`.
//!
//! Host 1 is never fenced, and runs the simulator.

use std::io;
use std::path::Path;

use fs_err as fs;

use super::Runner;
use super::wait::{DEADLINE, wait_for};
use lab::{address, name};

const PROGRAMS: [&str; 5] = [
    "/usr/sbin/fence_ipmilan",
    "/usr/sbin/fence_scsi",
    "/usr/sbin/dlm_stonith",
    "/usr/bin/ipmi_sim",
    "/usr/bin/ipmitool",
];

/// The agent's own limit for a change of the power state. It queries the state once a second.
const POWER_TIMEOUT: usize = 2;

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    if let Some(missing) = PROGRAMS.iter().find(|path| !Path::new(path).exists()) {
        runner.score.skipped.push(format!(
            "fence-agents needs {missing}; install fence-agents, dlm-controld, openipmi and ipmitool"
        ));
        return Ok(());
    }
    for n in 1..=3 {
        runner.lab.reset(n, super::MODERN_CONF)?;
        runner.lab.add_to_usr(n, "bin/sg_persist", include_str!("../../agents/sg_persist"))?;
    }
    runner.start_all()?;
    messages(runner);
    shared_disk(runner)?;
    slow_controller(runner)?;
    dlm_after_a_restart(runner);
    stand_alone(runner)
}

/// Host 2 boots, but starts no cluster.
fn stand_alone(runner: &mut Runner) -> io::Result<()> {
    runner.power_on(2)?;
    runner.lab.start(2, &["/usr/lib/pacemaker/pacemaker-fenced", "-s"], "/var/log/fenced.out")?;
    runner.step("a stand-alone fencer answers", 2, "stonith_admin -L").eventually().check();
    let line = "stonith_admin -R dummy -a fence_dummy -o pcmk_host_list=other \
                -o status_file=/tmp/power && printf on >/tmp/power && \
                stonith_admin --fence other && cat /tmp/power";
    runner.step("a stand-alone fencer works without Corosync", 2, line).has(&["off"]).check();
    Ok(())
}

/// The command with which `dlm_controld` has a node fenced that failed at `since`, a Unix time.
pub(super) fn dlm_stonith(node_id: usize, since: &str) -> String {
    format!("timeout {DEADLINE} dlm_stonith -n {node_id} -t {since}")
}

fn messages(runner: &mut Runner) {
    let validate = "stonith_admin --validate -a fence_apc -o username=u -o password=p";
    runner
        .step(
            "a power switch is valid without an outlet",
            1,
            &format!("{validate} -o ip=127.0.0.1"),
        )
        .check();
    runner.step("  but not without an address", 1, validate).has(&["address"]).fails().check();
    for command in ["--validate", "--register wrong"] {
        let line = format!("stonith_admin {command} -a fence_apc -o pcmk_delay_base=soon");
        runner
            .step(&format!("stonith_admin {command} rejects an invalid delay"), 1, &line)
            .has(&["invalid value 'soon' for pcmk_delay_base"])
            .fails()
            .check();
    }
    for (agent, reason) in [
        ("fence_absent", "/usr/sbin/fence_absent: No such file or directory"),
        ("fence_ipmilan", "Failed: You have to enter fence address"),
    ] {
        let line = format!(
            "stonith_admin -R broken -a {agent} -o pcmk_host_list=other -o pcmk_off_retries=1 \
             -o pcmk_host_argument=none; stonith_admin --fence other; stonith_admin -D broken; \
             stonith_admin --history other --verbose"
        );
        runner
            .step(&format!("the error and the history say why {agent} failed"), 1, &line)
            .has(&[
                &format!("Couldn't fence other: *{reason}"),
                &format!("other failed (*{reason}"),
            ])
            .check();
    }
}

fn shared_disk(runner: &mut Runner) -> io::Result<()> {
    // The agent requires a block device. The stand-in never opens it.
    if !runner.lab.sh(1, "mknod /run/lab/block b 240 0")?.is_ok() {
        runner
            .score
            .skipped
            .push("fence_scsi needs a device node; run the scenario as root".into());
        return Ok(());
    }
    let line = "crm configure primitive disk stonith:fence_scsi params devices=/run/lab/block \
                sg_turs_path=/bin/true pcmk_host_list='pacemaker01 pacemaker02 pacemaker03' \
                meta provides=unfencing && crm configure property stonith-enabled=true";
    // DLM asks whether a node was fenced since this time. The unfencing must not count.
    let since = runner.step("the time is read", 1, "date +%s").check();
    runner.step("fence_scsi is configured", 1, line).check();
    let (keys, all) = ("ls /run/lab/disk/keys", ["pacemaker01", "pacemaker02", "pacemaker03"]);
    runner.step("  each node registers its key", 1, keys).has(&all).eventually().check();
    runner.step("  the device starts", 1, "crm_mon -1").has(&["disk*Started"]).eventually().check();
    runner.step("  the cluster settles", 1, "crm_resource --wait").check();
    runner
        .step("  an unfenced node does not count as fenced", 1, "stonith_admin --last pacemaker03")
        .has(&["has never been fenced"])
        .check();
    runner.lab.power_off(3)?;
    runner
        .step("dlm_stonith succeeds for a node that is lost", 1, &dlm_stonith(3, since.trim()))
        .check();
    runner
        .step("  only its key has left the disk", 1, keys)
        .has(&all[..2])
        .lacks(&all[2..])
        .check();
    is_fenced(runner, 3);
    runner.start_all()?;
    runner
        .step("  the node registers again when it returns", 1, keys)
        .has(&all)
        .eventually()
        .check();
    let line = "crm resource stop disk && crm_resource --wait && crm configure delete disk";
    runner.step("  the device is removed", 1, line).check();
    Ok(())
}

fn is_fenced(runner: &mut Runner, n: usize) {
    runner
        .step("  the cluster reports the node as offline", 1, "crm_mon -1")
        .has(&[&format!("OFFLINE: [ {} ]", name(n))])
        .eventually()
        .check();
}

/// Starts host 2's controller, and returns the agent's parameters for it.
fn start_controller(runner: &mut Runner) -> io::Result<String> {
    let conf = format!(
        "name \"bmc\"\nset_working_mc 0x20\nstartlan 1\naddr {} 9002\npriv_limit admin\n\
         allowed_auths_admin md5\nguid a123456789abcdefa123456789abcdef\nendlan\n\
         chassis_control \"/run/lab/bmc/chassis pacemaker02\"\n\
         user 2 true \"ha\" \"secret\" admin 10 md5\n",
        address(1)
    );
    let board = "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\n\
                 mc_enable 0x20\n";
    runner.lab.share("bmc/chassis", include_str!("../../agents/chassis"))?;
    runner.lab.share("bmc/lan.conf", &conf)?;
    runner.lab.share("bmc/board", board)?;
    let line = "cd /run/lab/bmc && exec ipmi_sim -n -c lan.conf -f board -s .";
    runner.lab.start(1, &["/bin/sh", "-c", line], "/var/log/bmc.log")?;
    Ok(format!(
        "ip={} ipport=9002 username=ha password=secret lanplus=1 cipher=3 \
         power_timeout={POWER_TIMEOUT}",
        address(1)
    ))
}

/// The controller needs longer than the agent's own timeout. Only the fencer's timeout may count.
fn slow_controller(runner: &mut Runner) -> io::Result<()> {
    let params = start_controller(runner)?;
    let by_hand = |action: &str| format!("printf '%s\\n' {params} action={action} | fence_ipmilan");
    runner
        .step("fence_ipmilan reaches the controller", 3, &by_hand("status"))
        .has(&["Status: ON"])
        .eventually()
        .check();
    runner
        .step("  run by hand, it times out while the host is on", 3, &by_hand("off"))
        .has(&["Timed out waiting to power OFF"])
        .fails()
        // The same limit applies to each query, which a busy machine can exceed.
        .eventually()
        .check();
    let line = format!(
        "rm /run/lab/bmc/pacemaker02.* && crm configure primitive bmc stonith:fence_ipmilan \
         params {params} pcmk_host_list=pacemaker02 pcmk_off_timeout={DEADLINE} pcmk_off_retries=1 \
         pcmk_delay_base=PT1S op monitor interval=600s && \
         crm configure location bmc-on-1 bmc inf: pacemaker01 && \
         crm configure property stonith-enabled=true && crm_resource --wait"
    );
    runner.step("  it is configured as a device", 1, &line).check();
    let line = "stonith_admin --fence pacemaker02; echo status $?";
    runner.lab.start(1, &["/bin/sh", "-c", line], "/var/log/fence.out")?;
    let state = runner.lab.shared().join("bmc");
    let queries = || fs::read(state.join("pacemaker02.queries")).map_or(0, |lines| lines.len());
    let waited = wait_for(|| queries() > 3 * POWER_TIMEOUT);
    runner.verdict(
        "  run by the fencer, it waits beyond its own timeout",
        waited.map(|_| ()).ok_or_else(|| format!("it stopped after {} queries", queries())),
    );
    let result = "cat /var/log/fence.out";
    runner.step("  there is no result while the host is on", 1, result).lacks(&["status"]).check();
    runner.lab.power_off(2)?;
    fs::write(state.join("pacemaker02.off"), "")?;
    runner
        .step("  fencing succeeds once it is off", 1, result)
        .has(&["status 0"])
        .eventually()
        .check();
    is_fenced(runner, 2);
    runner
        .step("  the delay in ISO 8601 was applied", 1, "cat /var/log/pacemaker/pacemaker.log")
        .has(&["Delaying 'off' using bmc for 1s"])
        .check();
    Ok(())
}

/// Host 2 is still off. A new fencer on host 1 has never seen it as a peer.
fn dlm_after_a_restart(runner: &mut Runner) {
    let line = "kill -9 $(pgrep -o -x pacemaker-fence)";
    runner.step("kill -9 pacemaker-fenced", 1, line).check();
    runner
        .step("  the device's monitor fails at once", 1, "crm_failcount -G -r bmc -N pacemaker01")
        .has(&["value=1"])
        .eventually()
        .check();
    runner
        .step("  the device is recovered", 1, "crm_resource --wait && stonith_admin -L")
        .has(&["bmc"])
        .eventually()
        .check();
    // The failure must be later than the last fencing, which would otherwise satisfy the request.
    let line = format!("sleep 1; {}", dlm_stonith(2, "$(date +%s)"));
    runner.step("dlm_stonith has a new fencer reboot the lost node", 1, &line).check();
    let line = "ls /run/lab/bmc; stonith_admin --history pacemaker02 --verbose; \
                stonith_admin --last 2 --as-node-id";
    runner
        .step("  the controller and the history confirm it", 1, line)
        .has(&[
            "pacemaker02.switched-on",
            "reboot of pacemaker02 successful*client=stonith-api",
            "Node 2 last fenced at",
        ])
        .check();
}
