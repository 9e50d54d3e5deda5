//! The conformance cases of the command line tools, run with the real executable.
//!
//! The cases and their runner are kept outside this repository (see the crate `needs`). All must
//! pass.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Creates a directory with a symlink for every command (applet) of the multi-call executable.
fn links() -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("cli-cases-bin");
    if dir.exists() {
        std::fs::remove_dir_all(&dir).expect("the old links can be removed");
    }
    std::fs::create_dir_all(&dir).expect("a directory can be made");
    let binary = env!("CARGO_BIN_EXE_quorate");
    let applets = Command::new(binary).arg("--list-applets").output().expect("the binary runs");
    for line in String::from_utf8_lossy(&applets.stdout).lines() {
        let (_, name) = line.split_once('\t').expect("directory and name");
        symlink(binary, dir.join(name)).expect("a link can be made");
    }
    dir
}

#[test]
fn all_cases_pass() {
    check("cli", 725);
    check("cli-2", 56);
}

fn check(cases: &str, at_least: usize) {
    // The cases of the suite `agents` run this agent.
    const AGENT: &str = "/usr/lib/ocf/resource.d/pacemaker/Dummy";
    let Some(cases) = needs::cases(cases) else { return };
    if !needs::program("python3") || !needs::check(Path::new(AGENT).exists(), AGENT) {
        return;
    }
    let run = Command::new("python3")
        .arg(needs::shared().join("tools/run-cli-cases"))
        .arg("--cases")
        .arg(cases)
        .arg("--diff")
        .arg("--bin")
        .arg(links())
        .output()
        .expect("python3 runs the cases");
    let output = String::from_utf8_lossy(&run.stdout);
    let errors = String::from_utf8_lossy(&run.stderr);
    assert!(run.status.success(), "{output}{errors}");
    // The runner also succeeds if it finds no cases.
    let passed = output.lines().last().and_then(|line| line.split_once(" passed, 0 failed"));
    let count: usize = passed.and_then(|(count, _)| count.parse().ok()).unwrap_or(0);
    assert!(count >= at_least, "only {count} cases were run: {output}");
}
