//! Runs the shell sessions in `tests/snapshots` and compares their whole output. The README of that
//! folder describes the format.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Stdio};

const QUORATE: &str = env!("CARGO_BIN_EXE_quorate");
const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Runs the commands of a session in an empty folder, and returns the session with their output.
fn replay(session: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let (bin, work) = (folder.path().join("bin"), folder.path().join("work"));
    [&bin, &work].iter().for_each(|path| fs::create_dir(path).unwrap());
    let applets = Command::new(QUORATE).arg("--list-applets").output().unwrap().stdout;
    let applets = String::from_utf8(applets).unwrap();
    for name in applets.lines().filter_map(|line| line.split_once("bin\t")).map(|(_, name)| name) {
        symlink(QUORATE, bin.join(name)).unwrap();
    }
    symlink(QUORATE, bin.join("quorate")).unwrap();
    symlink(format!("{REPOSITORY}/tests/snapshots/inputs"), work.join("inputs")).unwrap();
    // These change from run to run.
    let varying = regex_lite::Regex::new(
        r#"(cib-last-written="|Last updated: |Last change: +|last_(update|change) time=")[^"\n]*"#,
    )
    .unwrap();
    let mut replayed = String::new();
    for line in session.lines().filter_map(|line| line.strip_prefix("$ ")) {
        let output = Command::new("/bin/sh")
            .args(["-c", &format!("exec 2>&1; {line}")])
            .current_dir(&work)
            .env_clear()
            .env(base::paths::ROOT_VARIABLE, base::paths::root())
            .env("TMPDIR", std::env::temp_dir())
            .env("PATH", format!("{}:/usr/bin:/bin", bin.display()))
            .env("OCF_ROOT", format!("{REPOSITORY}/share/usr/lib/ocf"))
            .envs([("HOME", &work), ("CIB_shadow_dir", &work)])
            .envs([("CIB_file", "cib.xml"), ("TZ", "UTC")])
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&output.stdout).replace(work.to_str().unwrap(), "WORK");
        let text = text.replace(env!("CARGO_PKG_VERSION"), "VERSION");
        replayed += &format!("$ {line}\n");
        for line in varying.replace_all(&text, "${1}TIME").lines() {
            replayed += &format!("  {line}\n");
        }
        if !output.status.success() {
            replayed += &format!("[{}]\n", output.status);
        }
    }
    replayed
}

fn check(name: &str) {
    let file = Path::new(REPOSITORY).join(format!("tests/snapshots/{name}.txt"));
    let recorded = fs::read_to_string(&file).unwrap();
    assert!(recorded.starts_with("$ "), "{name} has no commands");
    let found = replay(&recorded);
    if std::env::var_os("QUORATE_RECORD").is_some() {
        return fs::write(file, found).unwrap();
    }
    let difference = similar::TextDiff::from_lines(&recorded, &found).unified_diff().to_string();
    assert!(difference.is_empty(), "{name}.txt (QUORATE_RECORD=1 accepts this):\n{difference}");
}

#[test]
fn status() {
    check("status");
}

#[test]
fn changes() {
    check("changes");
}

#[test]
fn documents() {
    check("documents");
}

#[test]
fn shell() {
    check("shell");
}

#[test]
fn crmsh() {
    check("crmsh");
}

#[test]
fn upgrades() {
    check("upgrades");
}

#[test]
fn plans() {
    check("plans");
}

#[test]
fn import() {
    check("import");
}
