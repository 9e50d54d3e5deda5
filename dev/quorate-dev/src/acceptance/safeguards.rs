//! Tests the refusal of a watchdog timeout that would stop all daemons, the way out after it was
//! forced, and the report of a CIB that cannot be saved. No host runs sbd. Also tests invalid
//! addresses, and the removal of the last fence device.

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
        .eventually()
        .check();
    addresses(runner);
    last_device(runner);
    undo(runner);
    unsaved(runner);
    way_out(runner)
}

fn addresses(runner: &mut Runner) {
    const OWN: &str = "192.168.100.11";
    const WAIT: &str = "crm_resource --wait";
    let primitive = "primitive ip ocf:quorate:IPaddr params";
    runner.step("fencing is off", 1, "crm configure property stonith-enabled=false").check();
    for (ip, reason) in
        [("192.168.100.1000", "*the parameter `ip` must be*"), (OWN, "*own address of*")]
    {
        for line in [
            format!("crm configure {primitive} ip={ip}"),
            format!("echo {primitive} ip={ip} | quorate apply --yes -"),
            format!(
                "crm_resource --validate --class ocf --provider quorate --agent IPaddr --option ip={ip}"
            ),
        ] {
            runner
                .step(&format!("the address {ip} is refused"), 1, &line)
                .has(&[reason])
                .fails()
                .check();
        }
        let line = format!(
            "cibadmin -C -o resources -X '<primitive id=\"ip\" class=\"ocf\" provider=\"quorate\" \
             type=\"IPaddr\"><instance_attributes id=\"i\"><nvpair id=\"p\" name=\"ip\" \
             value=\"{ip}\"/></instance_attributes></primitive>' && {WAIT} && crm_mon -1 --output-as xml"
        );
        runner
            .step("  through cibadmin, only its start fails", 1, &line)
            .has(&["*ip_start_0*", reason])
            .lacks(&["*ip_stop_0*", "*ip_monitor_0*"])
            .check();
        let line =
            format!("quorate undo && {WAIT} && crm_resource --refresh && {WAIT} && ip address");
        runner
            .step("  after an undo, the node has its address", 2, &line)
            .has(&[&format!("*{OWN}/*")])
            .check();
    }
    let line = format!("crm configure {primitive} ip=192.168.100.77/24 && {WAIT} && crm_mon -1");
    runner
        .step("an address with a prefix length starts", 1, &line)
        .has(&["*IPaddr*Started*"])
        .check();
    let line = format!("crm_resource -r ip -p ip -v wrong --force && {WAIT}");
    runner.step("  an invalid value is forced", 1, &line).check();
    for n in 1..=3 {
        runner.step("  the address is gone", n, "ip address").lacks(&["*.100.77*"]).check();
    }
}

fn last_device(runner: &mut Runner) {
    const LOSS: &str = "*nothing can fence pacemaker01*";
    // In maintenance mode the device does not start, so it needs no agent.
    let line = "crm configure property maintenance-mode=true && crm -F configure primitive f stonith:fence_x \
                params pcmk_host_list=pacemaker01 && crm_attribute -n stonith-enabled -v true";
    runner.step("a node has one fence device", 1, line).check();
    for line in ["crm resource stop f", "cibadmin -D -X '<primitive id=\"f\"/>'"] {
        runner.step("  a script removes it, with a warning", 1, line).has(&[LOSS]).check();
        runner.step("  it is restored", 1, "quorate undo").check();
        runner
            .step("  quorate refuses to remove it", 1, "quorate undo")
            .has(&[LOSS])
            .fails()
            .check();
    }
    let line = "crm configure property stonith-enabled=false && crm_resource -D -r f -t primitive && \
                crm_resource -D -r ip -t primitive && crm_attribute -n maintenance-mode -D";
    runner.step("  the resources are deleted", 1, line).check();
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
        .eventually()
        .check();
    runner.step("  the doctor reports it", 2, "quorate doctor").has(&[problem]).fails().check();
    runner.step("  the folder returns", 2, &format!("rm {CIB} && mv {CIB}.away {CIB}")).check();
    runner
        .step("  the problem ends", 1, "crm status problems")
        .lacks(&[problem])
        .any_status()
        .eventually()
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
        runner.step("  Pacemaker exits", n, "cibadmin --query").fails().eventually().check();
        let advice = runner.step("  the doctor names a repair", n, "quorate doctor --json");
        advice.has(&["CIB_file="]).any_status().eventually().check();
        let line =
            "quorate doctor --json | grep -o 'CIB_file=[^`]*' | head -1 | tr -d '\\\\' | sh -x";
        runner.step("  the doctor's command runs", n, line).has(&["*cibadmin*"]).check();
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
