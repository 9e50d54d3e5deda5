//! Tests knet on three hosts with two encrypted links: link failover without a membership change,
//! rejection of a wrong key, and key rotation under load.

use std::io;
use std::process::Stdio;

use fs_err as fs;

use super::wait::{DEADLINE, wait_for};
use super::{KNET_CONF, Runner};

/// The key of all hosts.
pub(super) const KEY: [u8; 256] = [7; 256];

/// Powers a host on with both networks and a key.
pub(super) fn power_on(runner: &mut Runner, n: usize, key: &[u8]) -> io::Result<()> {
    runner.lab.power_on(n)?;
    runner.lab.second_cable(n)?;
    fs::write(runner.lab.host(n).disk().join("etc/corosync/authkey"), key)
}

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.reset(n, KNET_CONF)?;
        power_on(runner, n, &KEY)?;
        runner.lab.start_engine(n)?;
    }
    await_members(runner, "three nodes form a ring", 1, 3);
    both_links(runner);
    runner
        .step("cfgtool -n: the discovered MTU allows for encryption", 2, "corosync-cfgtool -n")
        .has(&[
            "Local node ID 2, transport knet",
            "nodeid: 3 reachable",
            "LINK: 0 udp (192.168.100.11->192.168.100.12) enabled connected mtu: 1397",
            "LINK: 1 udp (192.168.101.11->192.168.101.12) enabled connected mtu: 1397",
        ])
        .eventually()
        .check();
    runner
        .step("the log has upstream's messages", 2, "cat /var/log/corosync.out")
        .has(&[
            "notice*[TOTEM ] Initializing transport (Kronosnet).",
            "info*[TOTEM ] Configured link number 1: local addr: 192.168.101.11, port=5406",
            "warning*[KNET  ] host: host: 1 has no active links",
            "info*[KNET  ] rx: host: 1 link: 0 is up",
            "info*[KNET  ] host: host: 1 (passive) best link: 0 (pri: 2)",
            "info*[KNET  ] pmtud: Global data MTU changed to: 1397",
        ])
        .eventually()
        .check();
    load(runner, "messages of all three nodes arrive in the same order", "500", |_| Ok(()))?;
    load(runner, "large messages arrive in the same order", "60000", |_| Ok(()))?;
    // Senders at full speed (`-w 0`: no limit on messages in flight) must not overrun the readers.
    let words = ["-d", "3", "-w", "0", "-s", "60000"];
    load_with(runner, "a flood of large messages disconnects no client", &words, |_| Ok(()))?;
    runner
        .step("the engine logged no client that stopped reading", 1, "cat /var/log/corosync.out")
        .lacks(&["is not reading"])
        .check();
    // It measures throughput, and its flood would starve other scenarios.
    if super::wait::checks_time_limits() {
        fairness(runner)?;
    }
    lose_a_link(runner)?;
    change_the_key(runner)?;
    wrong_key(runner)?;
    runner.lab.power_off(2)?;
    await_members(runner, "a dead node leaves", 1, 2);
    runner
        .step("its links are down", 1, "corosync-cfgtool -s")
        .has(&["nodeid:*2:*disconnected", "nodeid:*3:*connected"])
        .eventually()
        .check();
    Ok(())
}

fn await_members(runner: &mut Runner, name: &str, host: usize, count: usize) {
    runner
        .step(name, host, "corosync-quorumtool -s")
        .has(&["Quorate:*Yes", &format!("Nodes:*{count}")])
        .any_status()
        .eventually()
        .check();
}

/// `cfgtool -s -b` prints one character per node for each link: `n` for the local node, 3 for
/// connected, 1 for enabled but not connected.
fn both_links(runner: &mut Runner) {
    runner
        .step("both links connect all nodes", 1, "corosync-cfgtool -s -b")
        .has(&["LINK ID 0 udp", "LINK ID 1 udp", "status*= n33"])
        .lacks(&["status*1"])
        .eventually()
        .check();
}

fn ring_id(runner: &Runner, host: usize) -> String {
    let output = runner.lab.sh(host, "corosync-quorumtool -s | grep 'Ring ID'");
    output.map_or_else(|error| error.to_string(), |output| output.text)
}

/// Sends messages of `size` bytes from all hosts for five seconds, calls `meanwhile`, and checks
/// the content and order of the messages.
fn load(
    runner: &mut Runner,
    name: &str,
    size: &str,
    meanwhile: impl FnOnce(&mut Runner) -> io::Result<()>,
) -> io::Result<()> {
    load_with(runner, name, &["-w", "100", "-d", "5", "-s", size], meanwhile)
}

/// Like [`load`], with custom arguments for `cpg-load`.
fn load_with(
    runner: &mut Runner,
    name: &str,
    load_args: &[&str],
    meanwhile: impl FnOnce(&mut Runner) -> io::Result<()>,
) -> io::Result<()> {
    let words = ["timeout", &DEADLINE.to_string(), "quorate", "cpg-load", "-v", "-n", "3"];
    let output = on_all(runner, &[&words, load_args].concat(), 1, meanwhile)?;
    let order = |text: &String| text.split("\"order\":").nth(1).map(str::to_owned);
    let orders: Vec<Option<String>> = output.iter().map(order).collect();
    let is_equal = orders[0].is_some() && orders.iter().all(|one| *one == orders[0]);
    let is_correct = is_equal && output.iter().all(|text| text.contains("\"faults\":0"));
    runner.verdict(name, if is_correct { Ok(()) } else { Err(output.join("\n")) });
    Ok(())
}

/// Runs `times` copies of `cpg-load` on each host concurrently, and returns their outputs.
fn on_all(
    runner: &mut Runner,
    words: &[&str],
    times: usize,
    meanwhile: impl FnOnce(&mut Runner) -> io::Result<()>,
) -> io::Result<Vec<String>> {
    let mut running = Vec::new();
    for n in (1..=3).cycle().take(3 * times) {
        let mut command = runner.lab.command(n, words)?;
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        running.push(command.spawn()?);
    }
    // The load begins when all have joined.
    let joined = format!("[ $(corosync-cpgtool | grep -c 192.168) -ge {} ]", running.len());
    let waited = wait_for(|| {
        runner.lab.sh(1, &joined).is_ok_and(|output| output.is_ok())
            || running.iter_mut().any(|child| !matches!(child.try_wait(), Ok(None)))
    });
    waited.ok_or_else(|| io::Error::other("not all clients of the load joined their group"))?;
    meanwhile(runner)?;
    let outputs = running.into_iter().map(|child| {
        let output = child.wait_with_output()?;
        let mut text = String::from_utf8_lossy(&output.stdout).into_owned();
        text.push_str(&String::from_utf8_lossy(&output.stderr));
        Ok(text)
    });
    outputs.collect()
}

/// Checks fairness among six clients (more than most labs have CPUs) that send short messages at
/// full speed. They use real-time priority if permitted, which bypasses the kernel's fair
/// scheduling. Unless the ring waits for lagging clients, some get only 1% of the others'
/// throughput.
fn fairness(runner: &mut Runner) -> io::Result<()> {
    let line = "chrt -r 1 true 2>/dev/null && exec chrt -r 1 \"$@\"; exec \"$@\"";
    let load = ["quorate", "cpg-load", "-n", "6", "-w", "1000", "-d", "3"];
    let deadline = DEADLINE.to_string();
    let words = [&["timeout", &deadline, "/bin/sh", "-c", line, "sh"][..], &load].concat();
    let output = on_all(runner, &words, 2, |_| Ok(()))?;
    let sent = |text: &String| -> Option<u64> {
        text.split("\"sent\":").nth(1)?.split(',').next()?.parse().ok()
    };
    let sent: Vec<u64> = output.iter().filter_map(sent).collect();
    let (least, most) = (sent.iter().min().copied(), sent.iter().max().copied());
    let is_fair = least.unwrap_or(0) * 3 >= most.unwrap_or(1);
    let result =
        if sent.len() == output.len() && is_fair { Ok(()) } else { Err(output.join("\n")) };
    runner.verdict("no sender starves in a flood", result);
    Ok(())
}

fn lose_a_link(runner: &mut Runner) -> io::Result<()> {
    let before = ring_id(runner, 1);
    load(runner, "messages arrive in order while a link fails", "500", |runner| {
        // Disconnect link 0 of host 2.
        runner.lab.plug_link(2, 0, false)
    })?;
    runner
        .step("link 0 is down, and link 1 is up", 1, "corosync-cfgtool -s -b")
        .has(&["status*= n13", "status*= n33"])
        .eventually()
        .check();
    runner
        .step("link 1 carries the data", 1, "grep 'best link: 1' /var/log/corosync.out")
        .has(&["host: host: 2 (passive) best link: 1 (pri: 1)"])
        .eventually()
        .check();
    let after = ring_id(runner, 1);
    let result =
        if before == after { Ok(()) } else { Err(format!("before: {before}after: {after}")) };
    runner.verdict("the membership did not change", result);
    runner.lab.plug_link(2, 0, true)?;
    both_links(runner);
    Ok(())
}

fn change_the_key(runner: &mut Runner) -> io::Result<()> {
    let before = ring_id(runner, 1);
    let mut output = None;
    load(runner, "messages arrive in order while key and cipher change", "500", |runner| {
        for n in 1..=3 {
            let etc = runner.lab.host(n).disk().join("etc/corosync");
            fs::write(etc.join("authkey"), [9u8; 256])?;
            let conf = KNET_CONF.replace("sha256", "sha512").replace("aes256", "aes128");
            fs::write(etc.join("corosync.conf"), conf)?;
        }
        output = Some(runner.lab.sh(1, "corosync-cfgtool -R")?);
        Ok(())
    })?;
    let output = output.map_or_else(String::new, |output| output.text);
    let result = if output.contains("Done") { Ok(()) } else { Err(output) };
    runner.verdict("cfgtool -R succeeds", result);
    let after = ring_id(runner, 1);
    let result =
        if before == after { Ok(()) } else { Err(format!("before: {before}after: {after}")) };
    runner.verdict("the reload did not change the membership", result);
    runner
        .step("packets have the new size", 3, "corosync-cfgtool -n")
        .has(&["enabled connected mtu: 1365"])
        .lacks(&["1397"])
        .eventually()
        .check();
    Ok(())
}

fn decryption_failures(runner: &Runner, host: usize) -> u64 {
    let line = "corosync-cmapctl -m stats -q -g stats.knet.handle.rx_crypt_failures";
    runner.lab.sh(host, line).ok().and_then(|output| output.text.trim().parse().ok()).unwrap_or(0)
}

fn wrong_key(runner: &mut Runner) -> io::Result<()> {
    runner.lab.power_off(3)?;
    await_members(runner, "the other two nodes keep quorum", 1, 2);
    let conf = KNET_CONF.replace("sha256", "sha512").replace("aes256", "aes128");
    runner.lab.reset(3, &conf)?;
    // The other hosts have had the key `[9; 256]` since `change_the_key`.
    power_on(runner, 3, &[8; 256])?;
    let before = decryption_failures(runner, 1);
    runner.lab.start_engine(3)?;
    let counted = wait_for(|| decryption_failures(runner, 1) >= before + 5);
    let result = counted
        .map(|_| ())
        .ok_or_else(|| format!("only {} are counted", decryption_failures(runner, 1)));
    runner.verdict("packets with a wrong key are counted", result);
    runner
        .step(
            "the node with the wrong key cannot join",
            1,
            "corosync-quorumtool -s; corosync-cfgtool -s",
        )
        .has(&["Nodes:*2", "nodeid:*3:*disconnected"])
        .any_status()
        .check();
    runner
        .step("the log reports the decryption failure", 1, "cat /var/log/corosync.out")
        .has(&["error*[KNET  ] rx: Unable to decrypt packet from 192.168.10*.12"])
        .check();
    runner.lab.power_off(3)?;
    power_on(runner, 3, &[9; 256])?;
    runner.lab.start_engine(3)?;
    await_members(runner, "the node joins with the right key", 3, 3);
    Ok(())
}
