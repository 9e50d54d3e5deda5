//! Follows `update.md` and `replace-debian.md`.
//!
//! Lab hosts have neither packages nor systemd, so the output of apt is not compared here.
//! `tests/machines/update` and `tests/machines/rolling` run the pages' real apt and `systemctl`
//! commands.

use std::io;
use std::path::Path;

use super::follow::Reader;
use crate::acceptance::{MODERN_CONF, Runner, mixed, witness};
use crate::gray::must;

/// A writable installation, from which the daemons run during the update.
const PREFIX: &str = "/var/lib/prefix";
const WITNESS: usize = 3;

/// Replaces the executables under the running daemons, or fails while `/run/disk-full` exists. A new
/// link is enough for the kernel to mark the old one as deleted.
const APT_GET: &str = r#"#!/bin/sh -e
[ ! -e /run/disk-full ] || exit 100
cd /var/lib/prefix
for file in sbin/corosync sbin/pacemakerd; do rm $file; ln bin/quorate $file; done
"#;

/// Knows only the restarts of the page. They also start daemons that do not run yet.
const SYSTEMCTL: &str = r#"#!/bin/sh
cd /var/lib/prefix
end() {
    pid=$(cat "/run/started-$1" 2>/dev/null) || return 0
    kill "$pid"; while [ -e "/proc/$pid/exe" ]; do sleep 0.1; done
}
launch() {
    name=$1; shift
    setsid "$@" >>"/var/log/$name.out" 2>&1 </dev/null &
    echo $! >"/run/started-$name"
}
case $* in
'restart corosync pacemaker')
    end pacemakerd; end member; end corosync
    launch corosync "$PWD/sbin/corosync" -f
    until corosync-cmapctl -g totem.version >/dev/null 2>&1; do sleep 0.1; done
    launch member "$PWD/bin/quorate" cluster member
    launch pacemakerd "$PWD/sbin/pacemakerd" -f ;;
'restart quorate-witness') end witness; launch witness quorate witness run ;;
'try-restart quorate-web') ;;
*) exit 1 ;;
esac
"#;

/// Stops Pacemaker and then the engine, as systemd does before a restart.
const STOP: &str = "for daemon in pacemakerd corosync; do kill $(pidof $daemon); \
                    while pidof $daemon >/dev/null; do sleep 0.1; done; done";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    if runner.can("pages: update.md and replace-debian.md", "hosts with their own /usr") {
        update(runner)?;
        replace_debian(runner)?;
    }
    Ok(())
}

/// Takes examples that this test does not run, or for which it has no equivalent command.
fn pass_over(page: &mut Reader, runner: &mut Runner, commands: &[&str]) -> io::Result<()> {
    commands.iter().try_for_each(|begin| page.next(runner, begin).map(drop))
}

/// Resets a host, and gives it the agent of the fence device.
fn reset(runner: &mut Runner, n: usize, conf: &str) -> io::Result<()> {
    runner.lab.reset(n, conf)?;
    let agent = include_str!("../../../agents/fence_lab_switch");
    runner.lab.add_to_usr(n, "sbin/fence_lab_switch", agent)
}

/// Adds the service `web` on the first node, and a fence device on the second one.
fn configure(runner: &mut Runner) {
    let line = "crm configure load update - <<'END' && crm_resource --wait\n\
                primitive power stonith:fence_lab_switch params pcmk_host_list=\"pacemaker01 pacemaker02\" \
                op monitor interval=1h\n\
                primitive web ocf:pacemaker:Dummy op monitor interval=10s op readiness validate=true\n\
                location web-home web 10: pacemaker01\n\
                location power-home power 10: pacemaker02\n\
                rsc_defaults resource-stickiness=100\n\
                END";
    runner.step("a service and a fence device are configured", 1, line).check();
}

/// Starts two nodes from [`PREFIX`], and their witness.
fn start_pair(runner: &mut Runner) -> io::Result<()> {
    let conf = witness::two_node_conf().replace("cluster_name: two", "cluster_name: pair");
    let install = format!(
        "mkdir -p {PREFIX}/bin {PREFIX}/sbin {PREFIX}/libexec && cd {PREFIX} && \
         cp /usr/bin/quorate bin && ln bin/quorate sbin/corosync && ln bin/quorate sbin/pacemakerd && \
         cp -a /usr/lib/pacemaker libexec && (umask 277 && seq 100 >/etc/corosync/authkey)"
    );
    for n in 1..=3 {
        reset(runner, n, &conf)?;
        runner.lab.add_to_usr(n, "bin/apt-get", APT_GET)?;
        runner.lab.add_to_usr(n, "bin/systemctl", SYSTEMCTL)?;
        runner.lab.power_on(n)?;
        if n == WITNESS {
            must(&runner.lab, n, &format!("mkdir {PREFIX} && systemctl restart quorate-witness"))?;
        } else {
            must(&runner.lab, n, &install)?;
            runner.step("a node starts", n, "systemctl restart corosync pacemaker").check();
        }
    }
    let online = runner.step("two nodes are online", 1, "crm_mon -1");
    online.has(&["Online: [ pacemaker01 pacemaker02 ]"]).eventually().check();
    let members = r"corosync-cpgtool | sed -n '/^quorate-setup/,/^\S/p'";
    let addresses = [1, 2].map(|n| lab::address(n).to_string());
    let step = runner.step("  quorate-member runs on both", 1, members);
    step.has(&[&addresses[0], &addresses[1]]).eventually().check();
    runner.await_port("the witness", WITNESS, 5403);
    let code = must(&runner.lab, WITNESS, "quorate witness code")?;
    let add = code.lines().find(|line| line.contains("add-witness")).unwrap_or("false");
    runner.step("the witness is added", 1, add).check();
    configure(runner);
    Ok(())
}

fn update(runner: &mut Runner) -> io::Result<()> {
    start_pair(runner)?;
    let mut page = Reader::new(page!("update.md"));
    page.next(runner, "quorate --version")?.change();
    page.next(runner, "quorate status")?.query();
    pass_over(&mut page, runner, &["apt-get update"])?;

    page.next(runner, "quorate drain")?.change();
    pass_over(&mut page, runner, &["apt-get dist-upgrade"])?;
    must(&runner.lab, 1, "apt-get dist-upgrade")?;
    // The status looks for old daemons of its own installation.
    page.next(runner, "quorate status")?.instead(&format!("{PREFIX}/bin/quorate status")).query();
    page.next(runner, "systemctl restart corosync")?.change();
    page.next(runner, "systemctl try-restart")?.change();
    page.next(runner, "quorate undrain")?.change();
    page.next(runner, "quorate maintain")?.change();

    pass_over(&mut page, runner, &["apt-get install"])?;
    page.next(runner, "systemctl restart quorate-witness")?.change();
    page.next(runner, "quorate witness status")?.query();
    page.next(runner, "quorate --version")?.change();
    page.next(runner, "quorate status")?.instead(&format!("{PREFIX}/bin/quorate status")).query();

    let line = "touch /run/disk-full && quorate maintain -- sh -c 'apt-get -y dist-upgrade'";
    runner.step("the next update fails on a node", 2, line).fails().check();
    page.next(runner, "quorate jobs")?.query();
    page.next(runner, "quorate undrain")?.change();
    page.finish(runner);
    Ok(())
}

fn replace_debian(runner: &mut Runner) -> io::Result<()> {
    if !Path::new("/usr/sbin/pacemakerd").exists() {
        println!("SKIPPED: Debian's pacemaker is not installed here, so replace-debian.md is NOT");
        println!("         tested (apt-get install pacemaker)");
        return Ok(());
    }
    let Some(debian) = mixed::debian_tree(runner)? else { return Ok(()) };
    let ours = runner.lab.tree(1).to_owned();
    let result = replace_and_go_back(runner, &ours, &debian);
    for n in 1..=3 {
        runner.lab.reset(n, MODERN_CONF)?;
        runner.lab.set_tree(n, &ours, true);
    }
    result
}

/// The lab's equivalent of an installation and a restart. A host's `/usr` can change only while the
/// host is off.
fn restart_from(runner: &mut Runner, n: usize, tree: &Path) -> io::Result<()> {
    runner.step(&format!("{} stops, and gets other programs", lab::name(n)), n, STOP).check();
    runner.lab.power_off(n)?;
    runner.lab.set_tree(n, tree, false);
    runner.start_all()
}

fn replace_and_go_back(runner: &mut Runner, ours: &Path, debian: &Path) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.set_tree(n, debian, false);
        reset(runner, n, MODERN_CONF)?;
    }
    runner.start_all()?;
    // Debian's tree has no `crm`.
    let line = "cibadmin --create --scope resources --xml-text '<primitive id=\"power\" \
                class=\"stonith\" type=\"fence_lab_switch\"><instance_attributes id=\"all\"><nvpair \
                id=\"list\" name=\"pcmk_host_list\" value=\"pacemaker01 pacemaker02 pacemaker03\"/>\
                </instance_attributes></primitive>' && \
                cibadmin --create --scope resources --xml-text '<primitive id=\"web\" class=\"ocf\" \
                provider=\"pacemaker\" type=\"Dummy\"/>' && crm_resource --wait";
    runner.step("Debian's cluster gets a fence device and a service", 1, line).check();

    let mut page = Reader::new(page!("replace-debian.md"));
    page.next(runner, "crm_mon")?.query();
    page.next(runner, "cibadmin --query")?.change();
    let commands = ["echo 'deb", "apt-get update", "apt-get dist-upgrade", "systemctl restart"];
    pass_over(&mut page, runner, &commands)?;
    // The package runs this check. It reads the CIB's file, which Pacemaker writes a little later.
    let check = runner.step("the node could rejoin with Quorate", 1, "quorate install --check");
    check.has(&["can join it"]).eventually().check();
    restart_from(runner, 1, ours)?;
    page.next(runner, "crm_mon")?.query();
    page.next(runner, "crm_resource --wait")?.change();
    (2..=3).try_for_each(|n| restart_from(runner, n, ours))?;
    page.next(runner, "pacemakerd --version")?.change();
    page.next(runner, "quorate status")?.query();

    let address = lab::floating_address();
    let line = format!("crm -w configure primitive web-ip ocf:quorate:IPaddr params ip={address}");
    runner.step("a resource uses an agent of Quorate", 1, &line).check();
    page.next(runner, "cibadmin --query")?.change();
    let line = "crm -w resource stop web-ip && crm configure delete web-ip";
    runner.step("the administrator deletes it", 1, line).check();
    page.next(runner, "quorate jobs")?.query();
    pass_over(&mut page, runner, &["rm ", "apt-get install", "systemctl restart"])?;
    restart_from(runner, 1, debian)?;
    page.next(runner, "pacemakerd --version")?.change();
    page.next(runner, "crm_mon")?.query();
    page.finish(runner);
    Ok(())
}
