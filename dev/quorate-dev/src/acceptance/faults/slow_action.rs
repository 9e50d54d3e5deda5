//! A start that lasts as long as the test wants delays only what depends on it.

use std::io;

use super::Runner;

const AGENT: &str = "#!/bin/sh
while [ \"$1\" = start ] && [ ! -e /run/gate-open ]; do sleep 0.2; done
exec /usr/lib/ocf/resource.d/pacemaker/Dummy \"$@\"
";

/// Call it before the hosts start.
pub(super) fn install_agent(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.add_to_usr(n, "lib/ocf/resource.d/lab/Gate", AGENT)?;
    }
    Ok(())
}

pub(super) fn run(runner: &mut Runner) {
    // On a busy machine, the DC would otherwise run one action at a time.
    let create = "printf '%s\\n' 'property load-threshold=0%' \
        'primitive free ocf:pacemaker:Dummy params state=/run/free op monitor interval=1s' \
        'primitive first ocf:pacemaker:Dummy params state=/run/first op monitor interval=1s' \
        'primitive gate ocf:lab:Gate op start timeout=600s meta target-role=Stopped' \
        'order first-then-gate Mandatory: first gate' 'location gate-home gate inf: pacemaker02' \
        'location free-home free inf: pacemaker01' 'location first-home first inf: pacemaker01' \
        | crm configure load update - && crm_resource --wait && crm_resource -r gate -m -d target-role";
    runner.step("three resources are added, one with a slow start", 1, create).check();
    runner.step("  that start runs", 1, "crm_mon -1").has(&["gate*Starting"]).eventually().check();
    runner.step("  the other two are made to fail", 1, "rm /run/first /run/free").check();
    runner.step("  the independent one is restarted", 1, "ls /run/free").eventually().check();
    runner
        .step("  the status says what the other waits for", 3, "quorate status")
        .has(&["first is recovering", "That waits for the start of gate on pacemaker02."])
        .any_status()
        .eventually()
        .check();
    let restart = "echo old >/run/free; crm resource restart free >/dev/null 2>&1 </dev/null &";
    runner.step("  an administrator restarts the independent one", 1, restart).check();
    let is_new = "test -e /run/free && ! grep old /run/free";
    runner.step("  it stops and starts", 1, is_new).eventually().check();
    runner.step("  the other has not been restarted", 1, "test ! -e /run/first").check();
    runner.step("  the slow start ends", 2, "touch /run/gate-open").check();
    runner.step("  now it is restarted", 1, "ls /run/first").eventually().check();
    let remove = "crm resource stop free first gate && crm_resource --wait \
        && crm configure delete free first gate && crm_resource --wait";
    runner.step("  all three are removed", 1, remove).check();
}
