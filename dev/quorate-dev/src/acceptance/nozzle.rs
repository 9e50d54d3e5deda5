//! Tests the nozzle, a network device tunnelled over the knet links: its scripts, link failover,
//! reloads, and interoperation with Debian's engine.

use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use fs_err as fs;

use super::wait::DEADLINE;
use super::{KNET_CONF, Runner, knet, mixed};

const SECTION: &str = "\nnozzle {\n    name: noz0\n    ipaddr: 192.168.50.0\n    ipprefix: 24\n}\n";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    if std::fs::OpenOptions::new().read(true).write(true).open("/dev/net/tun").is_err() {
        println!("SKIPPED: /dev/net/tun cannot be opened here, so NO nozzle device is tested");
        println!("         (load the kernel module `tun`, and run as root)");
        return Ok(());
    }
    let conf = format!("{KNET_CONF}{SECTION}");
    for n in 1..=3 {
        start(runner, n, &conf)?;
    }
    for n in 1..=3 {
        runner
            .step("the device has the node's addresses", n, "ip address show noz0")
            .has(&[&format!("54:54:01:00:00:0{n}"), &format!("inet 192.168.50.{n}/24")])
            .eventually()
            .check();
    }
    runner
        .step("the scripts in pre-up.d and up.d ran in order", 2, "cat /var/log/nozzle-scripts")
        .has(&["pre-up.d state DOWN", "up.d state UNKNOWN"])
        .eventually()
        .check();
    transfer(runner, "data is transferred over the device", 1, 2);
    transfer(runner, "data is transferred in the other direction", 2, 1);
    // Disconnect link 0 of host 2.
    runner.lab.plug_link(2, 0, false)?;
    transfer(runner, "the transfer works after one link fails", 1, 2);
    runner.lab.plug_link(2, 0, true)?;
    reloads(runner, &conf)?;
    with_debian_node(runner, &conf)
}

/// Starts a host and its engine, with up/down scripts that log their calls.
fn start(runner: &mut Runner, n: usize, conf: &str) -> io::Result<()> {
    runner.lab.reset(n, conf)?;
    knet::power_on(runner, n, &knet::KEY)?;
    let scripts = runner.lab.host(n).disk().join("etc/corosync/updown.d");
    for hook in ["pre-up.d", "up.d", "down.d", "post-down.d"] {
        script(&scripts.join(hook), hook)?;
    }
    runner.lab.start_engine(n)?;
    runner.lab.start(n, &["quorate-dev", "lab-sshd"], "/var/log/sshd.out")
}

fn script(dir: &Path, hook: &str) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    let file = dir.join("noz0");
    let command = "$(ip -o link show noz0 | grep -o 'state [A-Z]*')";
    fs::write(&file, format!("#!/bin/sh\necho {hook} {command} >> /var/log/nozzle-scripts\n"))?;
    fs::set_permissions(file, std::fs::Permissions::from_mode(0o755))
}

/// Transfers a few megabytes between two hosts over the nozzle device.
fn transfer(runner: &mut Runner, name: &str, from: usize, to: usize) {
    let line = format!(
        "head -c 5000000 /dev/urandom > /tmp/sent && md5sum < /tmp/sent > /tmp/sum && \
         timeout {DEADLINE} quorate-dev lab-ssh 192.168.50.{to} 'hostname; md5sum' < /tmp/sent > /tmp/said && \
         grep -F \"$(cat /tmp/sum)\" /tmp/said && cat /tmp/said"
    );
    let reach = format!("quorate-dev lab-ssh 192.168.50.{to} true </dev/null");
    runner.step("  the other host answers", from, &reach).eventually().check();
    runner.step(name, from, &line).has(&[&lab::name(to)]).check();
}

/// Reloads host 1 with `conf`, and checks that the output of `command` has the patterns `has`.
fn reload(
    runner: &mut Runner,
    name: &str,
    conf: &str,
    command: &str,
    has: &[&str],
) -> io::Result<()> {
    fs::write(runner.lab.host(1).disk().join("etc/corosync/corosync.conf"), conf)?;
    // A link failure can make the ring re-form. Meanwhile the engine rejects a reload.
    runner.step("  the ring delivers messages", 1, "quorate cpg-load -n 1 -d 1 -r 1").check();
    runner.step("the configuration is reloaded", 1, "corosync-cfgtool -R").has(&["Done"]).check();
    runner.step(name, 1, command).has(has).any_status().eventually().check();
    Ok(())
}

fn reloads(runner: &mut Runner, conf: &str) -> io::Result<()> {
    let (device, log) = ("ip address show noz0 2>&1", "tail -n 25 /var/log/corosync.out");
    let moved = conf.replace("192.168.50.0", "192.168.60.0");
    reload(
        runner,
        "  the reload changes the device's address",
        &moved,
        device,
        &["inet 192.168.60.1/24"],
    )?;
    let wrong = conf.replace("ipprefix: 24", "ipprefix: 31");
    let text = "error*[TOTEM ] nozzle IP address prefix must be >= 8 and <= 30 (got 31)";
    reload(runner, "  an invalid prefix is logged as an error", &wrong, log, &[text])?;
    runner.step("  the device keeps its address", 1, device).has(&["inet 192.168.60.1/24"]).check();
    reload(runner, "  the reload removes the device", KNET_CONF, device, &["does not exist"])?;
    runner
        .step("  the scripts in down.d and post-down.d ran", 1, "tail -n 2 /var/log/nozzle-scripts")
        .has(&["down.d state UNKNOWN", "post-down.d state DOWN"])
        .eventually()
        .check();
    reload(runner, "  the reload recreates the device", conf, device, &["inet 192.168.50.1/24"])?;
    transfer(runner, "data is transferred again", 2, 1);
    Ok(())
}

fn with_debian_node(runner: &mut Runner, conf: &str) -> io::Result<()> {
    let Some(debian) = mixed::debian_tree(runner)? else { return Ok(()) };
    let ours = runner.lab.tree(3).to_owned();
    runner.lab.power_off(3)?;
    // Switch host 3 to Debian's engine.
    runner.lab.set_tree(3, &debian, false);
    start(runner, 3, conf)?;
    runner
        .step("Debian's engine joins, with its device", 3, "corosync -v; ip address show noz0")
        .has(&["Corosync Cluster Engine, version '3", "inet 192.168.50.3/24"])
        .lacks(&["Quorate"])
        .eventually()
        .check();
    transfer(runner, "data is transferred from our node to Debian's", 1, 3);
    transfer(runner, "data is transferred from Debian's node to ours", 3, 2);
    runner.lab.power_off(3)?;
    runner.lab.set_tree(3, &ours, true);
    Ok(())
}
