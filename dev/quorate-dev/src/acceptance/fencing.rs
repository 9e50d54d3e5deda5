//! Tests fencing levels, an originator that is also the target, unfencing, and slow devices.
//!
//! The lab's fence agents (`dev/quorate-dev/agents`) request a power cut by creating the file
//! `/run/lab/orders/HOST`. The scenario powers that host off and removes the file; then the agent
//! reports success.

use std::io;

use super::Runner;
use super::wait::wait_for;
use lab::name;

const AGENT: &str = include_str!("../../agents/fence_lab_switch");
const SWITCH: &str = include_str!("../../agents/switch");
pub(super) const NODES: &str = "pcmk_host_list=\"pacemaker01 pacemaker02 pacemaker03\"";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    agents_everywhere(runner)?;
    runner.start_all()?;
    for line in [
        format!(
            "crm configure primitive broken stonith:fence_lab_switch params tag=broken fail=1 {NODES}"
        ),
        format!(
            "crm configure primitive power stonith:fence_lab_switch params tag=power slow=6 {NODES}"
        ),
        "crm configure fencing_topology broken power".to_owned(),
        "crm configure primitive d ocf:pacemaker:Dummy".to_owned(),
        "crm configure property stonith-enabled=true".to_owned(),
    ] {
        runner.step(&line, 1, &line).check();
    }
    runner
        .step("both fence devices and the resource run", 1, "crm_mon -1")
        .has(&["broken*Started", "power*Started", "d*Started"])
        .eventually()
        .check();
    for n in 1..=3 {
        runner.step("a device answers on every node", n, "stonith_admin --query power").check();
    }
    let target = dc_fences_itself(runner)?;
    unfencing(runner, target)
}

/// Installs the fence agents on the powered-off hosts.
pub(super) fn agents_everywhere(runner: &Runner) -> io::Result<()> {
    runner.lab.share("switch", SWITCH)?;
    for n in 1..=runner.lab.hosts().len() {
        for name in ["fence_lab_switch", "fence_lab_disk"] {
            runner.lab.add_to_usr(n, &format!("sbin/{name}"), AGENT)?;
        }
    }
    Ok(())
}

/// The DC requests its own fencing from a device that cuts the power at once but replies late. The
/// new DC requests fencing of the same node; one operation must serve both requests. Returns the
/// fenced host.
fn dc_fences_itself(runner: &mut Runner) -> io::Result<usize> {
    let dc =
        runner.dc(1).ok_or_else(|| io::Error::other("`crmadmin -D` on pacemaker01 names no DC"))?;
    let other = if dc == 1 { 2 } else { 1 };
    let line = format!("stonith_admin --reboot {} >/dev/null 2>&1 &", name(dc));
    runner.step("the DC requests its own fencing", dc, &line).check();
    let power_request = runner.lab.shared().join("orders").join(name(dc));
    let asked = wait_for(|| power_request.exists());
    runner.verdict(
        "  after the first level failed, the second one cuts its power",
        asked.map(|_| ()).ok_or_else(|| "no fence agent requested the power cut".into()),
    );
    runner.lab.power_off(dc)?;
    fs_err::remove_file(&power_request)?;
    runner
        .step("  the other nodes keep running", other, "crm_mon -1")
        .has(&[&format!("OFFLINE: [ {} ]", name(dc)), "d*Started"])
        .lacks(&["UNCLEAN"])
        .eventually()
        .check();
    runner.step("  the cluster settles", other, "crm_resource --wait").check();
    let switched = format!("reboot {} by", name(dc));
    let log = runner
        .step("  the log of the fence agents is read", other, "cat /run/lab/fence.log")
        .check();
    let lines: Vec<&str> = log.lines().filter(|line| line.contains(&switched)).collect();
    let tags: Vec<&str> = lines.iter().filter_map(|line| line.split(' ').next_back()).collect();
    // The device `broken` is tried twice.
    let good = tags == ["broken", "broken", "power"];
    runner.verdict(
        "  the first device is tried twice, and the second reboots the node once",
        if good { Ok(()) } else { Err(lines.join("\n")) },
    );
    runner
        .step(
            "  the reboot is in the fencing history",
            other,
            &format!("stonith_admin --history {}", name(dc)),
        )
        .has(&[&format!("reboot of {} successful", name(dc)), "1 event found"])
        .check();
    Ok(dc)
}

/// Simulates a disk reservation device: each node unfences itself. Host `fenced` is still off.
fn unfencing(runner: &mut Runner, fenced: usize) -> io::Result<()> {
    let line = format!(
        "crm configure primitive disk stonith:fence_lab_disk params tag=disk {NODES} \
         meta provides=unfencing"
    );
    let other = if fenced == 1 { 2 } else { 1 };
    runner.step(&line, other, &line).check();
    runner.start_all()?;
    let every: Vec<String> =
        (1..=3).map(|n| format!("{}: on {} by disk", name(n), name(n))).collect();
    let every: Vec<&str> = every.iter().map(String::as_str).collect();
    let log = runner
        .step("each node unfences itself", other, "cat /run/lab/fence.log")
        .has(&every)
        .eventually()
        .check();
    let unexpected = log.lines().find(|line| line.ends_with("by disk") && !every.contains(line));
    runner.verdict(
        "  no node unfences another",
        unexpected.map_or(Ok(()), |line| Err(line.to_owned())),
    );
    Ok(())
}

/// Powers off the hosts that fence agents have asked for. Returns these hosts.
pub(super) fn serve_power_requests(runner: &mut Runner) -> io::Result<Vec<usize>> {
    let folder = runner.lab.shared().join("orders");
    let hosts: Vec<usize> = (1..=3).filter(|n| folder.join(name(*n)).exists()).collect();
    for n in &hosts {
        runner.lab.power_off(*n)?;
        fs_err::remove_file(folder.join(name(*n)))?;
    }
    Ok(hosts)
}

/// A host is back from its reset before the token timeout has expired on the others.
pub(super) fn quick_reset(runner: &mut Runner) -> io::Result<()> {
    (1..=3).try_for_each(|n| runner.lab.reset(n, super::MODERN_CONF))?;
    agents_everywhere(runner)?;
    runner.start_all()?;
    let configure = format!(
        "crm configure primitive power stonith:fence_lab_switch params {NODES} && \
         crm configure rsc_defaults migration-threshold=1 && \
         crm configure primitive d ocf:pacemaker:Dummy op monitor interval=5s && \
         crm configure location here d 100: pacemaker03 && crm_resource --wait && \
         crm_resource --fail -r d -N pacemaker03 && attrd_updater -N pacemaker03 -n mine -U 1"
    );
    runner.step("a resource fails on pacemaker03, which gets an attribute", 1, &configure).check();
    let traces = ["fail-count=", "mine*: 1"];
    runner.step("  the status shows both", 1, "crm_mon -1fA").has(&traces).eventually().check();
    let fence = "stonith_admin --reboot pacemaker03 >/dev/null 2>&1 &";
    runner.step("pacemaker03 is fenced", 1, fence).check();
    let is_off = || serve_power_requests(runner).is_ok_and(|hosts| hosts == [3]);
    wait_for(is_off).ok_or_else(|| io::Error::other("no fence agent requested the power cut"))?;
    runner.start_all()?;
    runner
        .step("  the reset leaves no fail count and no attribute", 1, "crm_mon -1fA")
        .has(&["d*Started pacemaker03"])
        .lacks(&traces)
        .eventually()
        .check();
    let cleanup =
        "crm_resource --cleanup -r d -N pacemaker03 && crm_resource --wait && crm_mon -1fA";
    runner.step("  a cleanup does not restore them", 1, cleanup).lacks(&traces).check();
    Ok(())
}
