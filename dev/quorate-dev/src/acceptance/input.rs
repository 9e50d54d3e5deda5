//! Tests that invalid configurations, invalid CIB updates and random bytes are rejected.

use std::io;
use std::net::{Ipv4Addr, UdpSocket};
use std::time::{Duration, Instant};

use super::wait::{DEADLINE, wait_for};
use super::{HANDBOOK_CONF, MODERN_CONF, Runner};
use lab::xorshift::Xorshift;
use lab::{address, client_address};

/// The names of the IPC servers of all daemons.
const IPC_NAMES: &str = "cmap cfg cpg quorum votequorum cib_rw cib_ro cib_shm crmd attrd lrmd \
                         stonith-ng pengine pacemakerd";

/// Prints the process IDs of a host's eight daemons: the engine, `pacemakerd` and its six children.
const DAEMON_PIDS: &str = "pgrep -f '^(corosync|pacemakerd|/[^ ]*/lib/pacemaker/)'";

/// How long random bytes are sent. `QUORATE_NOISE_SECONDS` overrides it; a full run uses 600.
const NOISE_DURATION: Duration = Duration::from_secs(20);

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    broken_configurations(runner)?;
    runner.lab.reset(1, HANDBOOK_CONF)?;
    runner.start_all()?;
    broken_updates(runner);
    noise(runner)
}

fn broken_configurations(runner: &mut Runner) -> io::Result<()> {
    runner.lab.power_on(1)?;
    for (what, conf, patterns) in [
        (
            "a non-numeric value",
            MODERN_CONF.replace("token: 3000", "token: banana"),
            vec!["totem.token", "banana"],
        ),
        (
            "an unclosed section",
            MODERN_CONF.replace("timestamp: hires\n}", "timestamp: hires\n"),
            vec!["corosync.conf", "closing"],
        ),
        ("a wrong version", MODERN_CONF.replace("version: 2", "version: 3"), vec!["version"]),
        (
            "a line without key and value",
            MODERN_CONF.replace("transport: udpu", "transport udpu"),
            vec!["corosync.conf:4", "transport udpu"],
        ),
    ] {
        fs_err::write(runner.lab.host(1).disk().join("etc/corosync/corosync.conf"), conf)?;
        runner
            .step(&format!("corosync -t refuses {what}"), 1, "corosync -t")
            .fails()
            .has(&patterns)
            .check();
        runner
            .step(
                &format!("corosync -f refuses {what}"),
                1,
                &format!("timeout {DEADLINE} corosync -f; s=$?; echo status $s; exit $s"),
            )
            .fails()
            .has(&patterns)
            .lacks(&["status 124"])
            .check();
    }
    Ok(())
}

fn broken_updates(runner: &mut Runner) {
    runner
        .step(
            "fencing is disabled",
            1,
            "crm configure property stonith-enabled=false && crm_resource --wait",
        )
        .check();
    let before = runner
        .lab
        .sh(1, "cibadmin -Q -o configuration")
        .map(|output| output.text)
        .unwrap_or_default();
    for (what, xml) in [
        ("an unknown element", "<nonsense id=\"x\"/>"),
        ("a primitive without a class", "<primitive id=\"x\" type=\"Dummy\"/>"),
        (
            "an invalid ID",
            "<primitive id=\"1 2\" class=\"ocf\" provider=\"pacemaker\" type=\"Dummy\"/>",
        ),
        ("a truncated element", "<primitive id=\"x\" class=\"ocf\""),
    ] {
        runner
            .step(
                &format!("cibadmin refuses {what}"),
                1,
                &format!("cibadmin -C -o resources -X '{xml}'"),
            )
            .fails()
            .check();
    }
    runner.step("cibadmin refuses a dangling reference", 1, "cibadmin -C -o constraints -X '<rsc_location id=\"l\" rsc=\"nosuch\" node=\"pacemaker01\" score=\"1\"/>'")
        .fails()
        .check();
    let after = runner
        .lab
        .sh(1, "cibadmin -Q -o configuration")
        .map(|output| output.text)
        .unwrap_or_default();
    let same = if before == after && !after.is_empty() {
        Ok(())
    } else {
        Err("the configuration changed".to_owned())
    };
    runner.verdict("the rejected updates changed nothing", same);
}

/// Sends random bytes to the Totem port of every host, and to the IPC sockets of host 1.
fn noise(runner: &mut Runner) -> io::Result<()> {
    let span = std::env::var("QUORATE_NOISE_SECONDS")
        .ok()
        .and_then(|text| text.parse().ok())
        .map_or(NOISE_DURATION, Duration::from_secs);
    let pids = |runner: &Runner| {
        let output = runner.lab.sh(1, &format!("{DAEMON_PIDS} | sort"));
        output.map(|output| output.text).unwrap_or_default()
    };
    let before = pids(runner);
    let memory_before = memory(runner);
    let seconds = span.as_secs();
    let until = Instant::now() + span;
    let udp = std::thread::spawn(move || udp_noise(until));
    let storm = format!("quorate ipc-storm -d {seconds} {IPC_NAMES}");
    runner
        .step(&format!("random bytes are sent to the IPC sockets for {seconds} s"), 1, &storm)
        .takes(seconds)
        .check();
    let packets = udp.join().unwrap_or(0);
    let enough =
        if packets > 100 { Ok(()) } else { Err(format!("only {packets} packets were sent")) };
    runner.verdict(&format!("{packets} random packets are sent to the Totem ports"), enough);
    let after = pids(runner);
    let alive = if before == after && before.lines().count() >= 8 {
        Ok(())
    } else {
        Err(format!("process IDs before:\n{before}after:\n{after}"))
    };
    runner.verdict("all daemons survived", alive);
    let grown = check_growth(&memory_before, &memory(runner));
    runner.verdict("daemon memory stayed bounded", grown);
    let formed = wait_for(|| {
        runner.lab.sh(1, "crm_mon -1").is_ok_and(|output| {
            output.text.contains("Online: [ pacemaker01 pacemaker02 pacemaker03 ]")
        })
    });
    runner.verdict(
        "all nodes are online",
        formed.map(|_| ()).ok_or_else(|| "crm_mon did not list three online nodes".into()),
    );
    Ok(())
}

/// The command line and the private dirty memory, in KiB, of each daemon on host 1.
fn memory(runner: &Runner) -> Vec<(String, u64)> {
    let line = format!(
        "for d in $({DAEMON_PIDS}); do \
         k=$(awk '/^Private_Dirty:/ {{print $2}}' /proc/$d/smaps_rollup); \
         echo \"$k $(tr '\\0' ' ' </proc/$d/cmdline)\"; done"
    );
    let text = runner.lab.sh(1, &line).map(|output| output.text).unwrap_or_default();
    text.lines()
        .filter_map(|line| {
            let (kilobytes, command) = line.split_once(' ')?;
            Some((command.trim().to_owned(), kilobytes.parse().ok()?))
        })
        .collect()
}

/// Allowed growth in KiB: daemons may keep the memory that a burst of clients needed.
const GROWTH_MAX: u64 = 8 * 1024;

fn check_growth(before: &[(String, u64)], after: &[(String, u64)]) -> Result<(), String> {
    let mut transcript = String::new();
    let mut is_bounded = before.len() >= 8;
    for (daemon, kilobytes) in after {
        let was = before.iter().find(|(known, _)| known == daemon).map_or(0, |(_, was)| *was);
        transcript.push_str(&format!("{daemon}: {was} KiB before, {kilobytes} KiB after\n"));
        is_bounded &= kilobytes.saturating_sub(was) <= GROWTH_MAX;
    }
    println!("     ({})", transcript.trim().replace('\n', "; ").replace("/usr/lib/pacemaker/", ""));
    if is_bounded { Ok(()) } else { Err(transcript) }
}

/// Returns random bytes, half of the time prefixed with `header`.
fn random_packet(rng: &mut Xorshift, header: &[u8]) -> Vec<u8> {
    let length = (rng.draw() % 1400) as usize;
    let mut bytes: Vec<u8> =
        if rng.draw().is_multiple_of(2) { header.to_vec() } else { Vec::new() };
    bytes.extend((0..length).map(|_| (rng.draw() >> 24) as u8));
    bytes
}

/// A totem header: magic, version, type, no encapsulation, node id, target (`spec/totem.md` §2.1).
fn totem_header(kind: u8) -> Vec<u8> {
    let mut header = vec![0x70, 0xc0, 0x03, kind, 0];
    // The node ID that is derived from host 2's address.
    header.extend(1_084_777_483u32.to_le_bytes());
    header.extend(0u32.to_le_bytes());
    header
}

/// Sends random packets to the hosts and their multicast address. Returns how many were sent.
fn udp_noise(until: Instant) -> u64 {
    let Ok(socket) = UdpSocket::bind((client_address(), 0)) else { return 0 };
    let mut noise = Xorshift(0x9e37_79b9_7f4a_7c15);
    let mut sent = 0;
    while Instant::now() < until {
        let header = totem_header((noise.draw() % 8) as u8);
        let bytes = random_packet(&mut noise, &header);
        let target = match noise.draw() % 4 {
            0 => Ipv4Addr::new(239, 255, 100, 0),
            n => address(n as usize),
        };
        sent += u64::from(socket.send_to(&bytes, (target, 5405)).is_ok());
        std::thread::sleep(Duration::from_micros(500));
    }
    sent
}
