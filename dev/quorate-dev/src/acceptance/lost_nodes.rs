//! A node fails in several ways, and `quorate incident` must name each of them.

use std::io;

use super::wait::wait_for;
use super::{Runner, fencing};

const UNKNOWN: &str = "unknown: run";

pub(crate) fn run(runner: &mut Runner) -> io::Result<()> {
    let conf = lab::demo::engine_conf_with_token(3, std::time::Duration::from_secs(5));
    (1..=3).try_for_each(|n| runner.lab.reset(n, &conf))?;
    fencing::agents_everywhere(runner)?;
    runner.start_all()?;
    let line = format!(
        "printf '%s\\n' 'primitive power stonith:fence_lab_switch params {}' \
         'location power-here power -inf: pacemaker03' 'property stonith-enabled=true' \
         'primitive app ocf:pacemaker:Dummy params state=/run/app op monitor interval=5s' \
         'location home app 100: pacemaker03' commit | crm configure && crm_resource --wait",
        fencing::NODES
    );
    runner.step("a service and a fence device are added", 1, &line).check();

    runner.lab.power_off(3)?;
    fence_and_return(
        runner,
        "a power cut",
        UNKNOWN,
        &["had stopped at once", "evidence*Last sign of life"],
    )?;
    runner.lab.partition(&[3])?;
    fence_and_return(
        runner,
        "a cut network",
        UNKNOWN,
        &["network or a firewall", "has received no token"],
    )?;
    runner.lab.sh(3, "kill -KILL $(pidof corosync)")?;
    fence_and_return(
        runner,
        "a dead engine",
        "evidence*as its host reports",
        &["engine of pacemaker03 had ended", "evidence*corosync"],
    )?;
    runner.lab.sh(3, "kill -STOP $(pidof corosync)")?;
    fence_and_return(
        runner,
        "an engine that hangs until the fencing",
        UNKNOWN,
        &["unknown: no record"],
    )?;
    ran_twice(runner);
    freeze(runner);
    Ok(())
}

fn fence_and_return(
    runner: &mut Runner,
    fault: &str,
    first: &str,
    expected: &[&str],
) -> io::Result<()> {
    wait_for(|| fencing::serve_power_requests(runner).is_ok_and(|it| it == [3]));
    let step =
        runner.step(&format!("{fault}: what the other nodes have recorded"), 1, "quorate incident");
    step.has(&["and fenced. app runs on", first]).eventually().check();
    runner.lab.heal()?;
    runner.start_all()?;
    let step =
        runner.step("  the node adds its records", 2, "crm_resource --wait; quorate incident");
    step.has(expected).eventually().check();
    Ok(())
}

fn ran_twice(runner: &mut Runner) {
    let line = "touch /run/app; crm_resource --refresh -r app -N pacemaker02; crm_resource --wait";
    runner.step("a second copy is started", 2, line).check();
    let twice = "app ran on pacemaker02 and pacemaker03 at once";
    for (line, expected) in [
        ("quorate incident", [twice, "down for"]),
        ("quorate timeline", ["app runs on 2 nodes", "app*(it runs on pacemaker02 and"]),
        ("quorate status problems", [twice, "systemctl disable"]),
        ("crm status problems", [twice, "crm resource cleanup app"]),
    ] {
        runner
            .step(&format!("  {line} says so"), 1, line)
            .has(&expected)
            .any_status()
            .eventually()
            .check();
    }
    runner.step("  it is cleaned up", 3, "crm resource cleanup app").check();
    let step =
        runner.step("  the problem is over", 1, "quorate status problems; crm status problems");
    step.lacks(&[twice]).eventually().check();
}

fn freeze(runner: &mut Runner) {
    let line = "crm_attribute -n stonith-enabled -v false && crm_resource --wait && kill -STOP $(pidof corosync)";
    runner.step("without fencing, an engine freezes", 3, line).check();
    runner
        .step("  its node is lost", 1, "quorate incident")
        .has(&["unknown: run", "app runs on"])
        .eventually()
        .check();
    runner.step("  it continues", 3, "kill -CONT $(pidof corosync)").check();
    let step = runner.step("  the freeze is named", 1, "quorate incident --list");
    step.has(&["pacemaker03 or its engine was frozen for"])
        .lacks(&["pacemaker01 was lost"])
        .eventually()
        .check();
}
