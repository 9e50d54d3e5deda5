//! Calls every function of Corosync's client libraries from a C program (`dev/quorate-dev/c`) linked
//! with Debian's `libcpg`, `libcmap`, `libcfg`, `libquorum`, `libvotequorum` and `libsam`. The
//! output must match `c/clients.expected`, which was recorded with Debian's engine. If that engine
//! is installed, the recording is verified too (`QUORATE_CLIENTS_DEBIAN=0` skips this and saves a
//! minute). `QUORATE_CLIENTS_OUT=DIR` saves a new recording in `DIR`.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use fs_err as fs;

use super::Runner;
use super::wait::{DEADLINE, wait_for};

const CONF: &str = include_str!("../../conf/clients.conf");
const DEVICE_CONF: &str = include_str!("../../conf/clients-device.conf");
const KNET_CONF: &str = include_str!("../../conf/clients-knet.conf");
const EXPECTED: &str = include_str!("../../c/clients.expected");

const SOURCES: &[(&str, &str)] = &[
    ("clients.h", include_str!("../../c/clients.h")),
    ("main.c", include_str!("../../c/main.c")),
    ("cpg.c", include_str!("../../c/cpg.c")),
    ("cmap.c", include_str!("../../c/cmap.c")),
    ("cfg.c", include_str!("../../c/cfg.c")),
    ("quorum.c", include_str!("../../c/quorum.c")),
    ("load.c", include_str!("../../c/load.c")),
    ("sam.c", include_str!("../../c/sam.c")),
];

/// The parts of the C program; its argument selects one. The order matters: each part leaves the
/// engine in the state that the next one needs.
const PARTS: &[&str] = &[
    "keys",
    "stats",
    "cpg",
    "cpg-more",
    "cmap",
    "access",
    "cfg",
    "quorum",
    "votequorum",
    "sam",
    "flood",
    "selfish",
    "live",
];

/// The parts that depend on the transport, and so run again on knet.
const KNET_PARTS: &[&str] = &["keys", "stats", "cfg"];

/// The program's path on the hosts.
const PROGRAM: &str = "/run/lab/clients";

/// Memory that a stalled client may cost the engine, in kB.
const STALLED_KB: u64 = 160_000;

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let compiled = compile(&runner.lab.shared());
    let is_compiled = compiled.is_ok();
    runner.verdict("the C program compiles", compiled);
    if !is_compiled {
        return Ok(());
    }
    let tree = runner.lab.tree(1).to_owned();
    let ours = run_all_parts(runner, &tree, true)?;
    for (part, output) in &ours {
        runner.verdict(
            &format!("clients: {part} prints the same as with Debian's engine"),
            compare(part, output),
        );
    }
    stalled(runner)?;
    let is_asked = std::env::var_os("QUORATE_CLIENTS_DEBIAN").is_none_or(|word| word != "0");
    if is_asked && Path::new("/usr/sbin/corosync").exists() {
        // With an empty tree in place of our installation, the hosts run Debian's engine.
        let bare = runner.lab.shared().join("bare");
        fs::create_dir_all(bare.join("usr/bin"))?;
        let debian = run_all_parts(runner, &bare, false)?;
        if let Some(dir) = std::env::var_os("QUORATE_CLIENTS_OUT") {
            let all: String = debian.iter().map(|(_, output)| output.as_str()).collect();
            fs::write(Path::new(&dir).join("clients.expected"), all)?;
        }
        let wrong: Vec<String> = debian
            .iter()
            .filter_map(|(part, output)| {
                compare(part, output).err().map(|why| format!("{part}:\n{why}"))
            })
            .collect();
        let result = if wrong.is_empty() { Ok(()) } else { Err(wrong.join("\n")) };
        runner.verdict("clients: Debian's engine matches clients.expected", result);
    }
    for n in 1..=3 {
        runner.lab.power_off(n)?;
        runner.lab.set_tree(n, &tree, true);
    }
    Ok(())
}

fn compile(dir: &Path) -> Result<(), String> {
    let make = || -> io::Result<std::process::Output> {
        let sources = dir.join("c");
        fs::create_dir_all(&sources)?;
        for (name, text) in SOURCES {
            fs::write(sources.join(name), text)?;
        }
        let files: Vec<PathBuf> = SOURCES
            .iter()
            .filter(|(name, _)| name.ends_with(".c"))
            .map(|(name, _)| sources.join(name))
            .collect();
        Command::new("cc")
            .args(["-Wall", "-Wextra", "-Werror", "-O1", "-o"])
            .arg(dir.join("clients"))
            .args(files)
            .args(["-lcpg", "-lcmap", "-lcfg", "-lquorum", "-lvotequorum", "-lsam"])
            .arg("-lcorosync_common")
            .output()
    };
    let output = make().map_err(|error| {
        format!(
            "cannot compile the C program with cc: {error}; install gcc and libcpg-dev \
             libcmap-dev libcfg-dev libquorum-dev libvotequorum-dev libsam-dev"
        )
    })?;
    if output.status.success() {
        return Ok(());
    }
    Err(String::from_utf8_lossy(&output.stderr).into_owned())
}

/// Starts the engines of two hosts with this configuration, and waits until they form a ring.
/// `tree` is overlaid on `/usr`; `hide` hides the upstream commands that it does not replace.
fn start_two_nodes(runner: &mut Runner, conf: &str, tree: &Path, hide: bool) -> io::Result<()> {
    for n in 1..=2 {
        runner.lab.reset(n, conf)?;
        runner.lab.set_tree(n, tree, hide);
        runner.lab.power_on(n)?;
        if conf.contains("ring1_addr") {
            runner.lab.second_cable(n)?;
            fs::write(runner.lab.host(n).disk().join("etc/corosync/authkey"), [7u8; 256])?;
        }
        runner.lab.start_engine(n)?;
    }
    let status = format!("{PROGRAM} formed");
    wait_for(|| {
        runner.lab.sh(1, &status).is_ok_and(|output| output.is_ok())
            && runner.lab.sh(2, &status).is_ok_and(|output| output.is_ok())
    })
    .ok_or_else(|| io::Error::other("the two nodes did not form a ring"))?;
    Ok(())
}

/// Returns the name and the output of each part. See [`start_two_nodes`] for `tree` and `hide`.
fn run_all_parts(
    runner: &mut Runner,
    tree: &Path,
    hide: bool,
) -> io::Result<Vec<(String, String)>> {
    let mut all = Vec::new();
    start_two_nodes(runner, CONF, tree, hide)?;
    runner.lab.start(2, &[PROGRAM, "echo"], "/var/log/echo.out")?;
    // A user namespace that was created without root maps only one user ID.
    let is_single_user = fs::read_to_string("/proc/self/uid_map")?
        .lines()
        .any(|line| line.split_whitespace().nth(2) == Some("1"));
    for part in PARTS {
        if *part == "access" && is_single_user {
            println!("SKIPPED: `access` needs root to switch users");
            continue;
        }
        let output = runner.lab.run(1, &["timeout", &DEADLINE.to_string(), PROGRAM, part])?;
        all.push(((*part).to_owned(), output.text));
    }
    // Record the notifications when the other node dies.
    runner.lab.start(1, &[PROGRAM, "watch"], "/var/log/watch.out")?;
    runner.step("a client watches", 1, "grep watching /var/log/watch.out").eventually().check();
    runner.lab.power_off(2)?;
    let step = runner.step("  it notices a power cut", 1, "cat /var/log/watch.out");
    all.push(("watch".into(), step.has(&["node 2 state"]).eventually().check()));
    all.push((
        "shutdown".into(),
        runner.lab.run(1, &["timeout", &DEADLINE.to_string(), PROGRAM, "shutdown"])?.text,
    ));
    start_two_nodes(runner, DEVICE_CONF, tree, hide)?;
    all.push((
        "qdevice".into(),
        runner.lab.run(1, &["timeout", &DEADLINE.to_string(), PROGRAM, "qdevice"])?.text,
    ));
    // Repeat the transport-dependent parts on knet.
    start_two_nodes(runner, KNET_CONF, tree, hide)?;
    runner
        .step("both links know their MTU", 1, "corosync-cfgtool -n")
        .has(&["LINK: 0*connected mtu: 1397", "LINK: 1*connected mtu: 1397"])
        .eventually()
        .check();
    for part in KNET_PARTS {
        let output = runner.lab.run(1, &["timeout", &DEADLINE.to_string(), PROGRAM, part])?;
        let text = output.text.replacen("=== ", "=== knet ", 1);
        all.push((format!("knet {part}"), text));
    }
    Ok(all)
}

/// The expected output of a part, from its heading `=== PART` to the next heading.
fn expected(part: &str) -> Option<&'static str> {
    let heading = format!("=== {part}\n");
    let start = EXPECTED.find(&heading)?;
    let end = EXPECTED[start + 4..].find("\n=== ").map_or(EXPECTED.len(), |at| start + 5 + at);
    Some(&EXPECTED[start..end])
}

/// Compares line by line and reports the first differences.
fn compare(part: &str, output: &str) -> Result<(), String> {
    let wanted = expected(part).ok_or(
        "clients.expected has no output for this part; record it with QUORATE_CLIENTS_OUT=DIR",
    )?;
    let (wanted, output): (Vec<&str>, Vec<&str>) =
        (wanted.lines().collect(), output.lines().collect());
    if wanted == output {
        return Ok(());
    }
    let at = wanted.iter().zip(&output).take_while(|(a, b)| a == b).count();
    let show = |lines: &[&str], mark: &str| -> String {
        lines.iter().skip(at).take(6).map(|line| format!("{mark} {line}\n")).collect()
    };
    Err(format!(
        "line {} of {} differs; expected (-), printed (+):\n{}{}",
        at + 1,
        wanted.len(),
        show(&wanted, "-"),
        show(&output, "+")
    ))
}

/// One client never reads while another floods the group. The sender must not be blocked, and the
/// engine's queue for the stalled client must stay bounded.
fn stalled(runner: &mut Runner) -> io::Result<()> {
    let tree = runner.lab.tree(1).to_owned();
    start_two_nodes(runner, CONF, &tree, true)?;
    runner.lab.start(1, &[PROGRAM, "stalled"], "/var/log/stalled.out")?;
    runner.step("a client stalls", 1, "grep joined /var/log/stalled.out").eventually().check();
    for round in 1..=3 {
        runner
            .step(
                &format!("a stalled client does not block others (round {round})"),
                1,
                &format!("{PROGRAM} flood"),
            )
            .has(&["sent 5000, received 5000, out of order 0"])
            .check();
    }
    let memory = "awk '/^VmRSS/ {print $2}' /proc/$(cat /run/corosync.pid)/status";
    let output = runner.lab.sh(1, memory)?.text;
    let result = match output.trim().parse::<u64>() {
        Ok(kb) if kb < STALLED_KB => Ok(()),
        _ => {
            Err(format!("the engine uses {} kB; expected less than {STALLED_KB} kB", output.trim()))
        }
    };
    runner.verdict("the queue of a stalled client is bounded", result);
    runner
        .step(
            "a client that never reads is disconnected with an error",
            1,
            "cat /var/log/stalled.out",
        )
        .has(&["read *, out of order 0, then CS_ERR_LIBRARY"])
        .eventually()
        .check();
    let is_small =
        "awk '/^RssAnon/ {print; exit $2 > 10000}' /proc/$(cat /run/corosync.pid)/status";
    runner.step("the engine returns that memory", 1, is_small).eventually().check();
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_part_has_its_expected_text() {
        let knet: Vec<String> = KNET_PARTS.iter().map(|part| format!("knet {part}")).collect();
        let others =
            ["watch", "shutdown", "qdevice"].into_iter().chain(knet.iter().map(String::as_str));
        for part in PARTS.iter().copied().chain(others) {
            let text = expected(part).unwrap_or("");
            assert!(text.lines().count() > 4, "{part}");
            assert!(compare(part, text).is_ok(), "{part}");
            assert!(compare(part, &text.replacen('s', "x", 1)).is_err(), "{part}");
        }
    }
}
