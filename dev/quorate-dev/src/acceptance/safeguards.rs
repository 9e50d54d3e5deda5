//! Tests the refusal of a watchdog timeout that would stop all daemons, the way out after it was
//! forced, and the report of a CIB that cannot be saved. No host runs sbd.

use std::io;

use super::Runner;

const FATAL: &str = "configure property stonith-watchdog-timeout=-1";
const CIB: &str = "/var/lib/pacemaker/cib";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    runner.start_all()?;
    runner
        .step(
            "a watchdog timeout is refused for each node without sbd",
            1,
            &format!("crm --plan {FATAL}"),
        )
        .has(&["*would stop Pacemaker on pacemaker01*", "*on pacemaker02*", "*on pacemaker03*"])
        .fails()
        .within(60)
        .check();
    undo(runner);
    unsaved(runner);
    way_out(runner)
}

fn undo(runner: &mut Runner) {
    let line =
        "crm_attribute -n dc-deadtime -v soon --force && crm_attribute -n dc-deadtime -v 20s";
    runner.step("an invalid value is forced, then corrected", 1, line).check();
    runner
        .step("  undo does not restore it", 1, "quorate undo")
        .has(&["*invalid value 'soon' for dc-deadtime*"])
        .fails()
        .check();
    runner.step("  unless it is forced", 1, "quorate undo --force && quorate undo").check();
}

fn unsaved(runner: &mut Runner) {
    let line = format!("mv {CIB} {CIB}.away && touch {CIB} && crm_attribute -n batch-limit -v 7");
    runner.step("a node loses the folder of its CIB", 2, &line).check();
    let problem = "*pacemaker02 cannot save the configuration*";
    runner
        .step("  another node lists that problem", 1, "crm status problems")
        .has(&[problem])
        .fails()
        .within(60)
        .check();
    runner.step("  the doctor reports it", 2, "quorate doctor").has(&[problem]).fails().check();
    runner.step("  the folder returns", 2, &format!("rm {CIB} && mv {CIB}.away {CIB}")).check();
    runner
        .step("  the problem ends", 1, "crm status problems")
        .lacks(&[problem])
        .any_status()
        .within(60)
        .check();
}

fn way_out(runner: &mut Runner) -> io::Result<()> {
    runner
        .step("the watchdog timeout is forced", 1, &format!("crm --force {FATAL}"))
        .any_status()
        .check();
    for n in 1..=3 {
        // The hosts inherit this machine's units, and the doctor expects an enabled sbd to start.
        runner.lab.sh(n, "rm -f /etc/systemd/system/*/sbd.service")?;
        runner.step("  Pacemaker exits", n, "cibadmin --query").fails().within(60).check();
        let line =
            "quorate doctor --json | grep -o 'CIB_file=[^`]*' | head -1 | tr -d '\\\\' | sh -x";
        runner.step("  the doctor's command runs", n, line).has(&["*cibadmin*"]).within(30).check();
    }
    for n in 1..=3 {
        runner.lab.power_off(n)?;
    }
    runner.start_all()?;
    runner
        .step(
            "  the cluster runs again, with the rest of its configuration",
            1,
            "crm configure show",
        )
        .has(&["*batch-limit=7*"])
        .lacks(&["*watchdog-timeout*"])
        .check();
    Ok(())
}
