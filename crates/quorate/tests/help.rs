//! Every command listed by `quorate --help` must support `--help` without side effects.
#![allow(clippy::unwrap_used, reason = "a test that cannot be set up fails")]

use std::path::Path;
use std::process::{Command, Output};

fn quorate(words: &[&str]) -> Output {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("help");
    std::fs::create_dir_all(&folder).unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .args(words)
        .current_dir(&folder)
        .output()
        .unwrap();
    let left: Vec<_> = std::fs::read_dir(&folder).unwrap().collect();
    assert!(left.is_empty(), "{words:?} leaves {left:?}");
    output
}

#[test]
fn every_command_of_our_own_has_help() {
    let listed = String::from_utf8(quorate(&["--help"]).stdout).unwrap();
    // Our own commands have one line each; the others are listed several per line.
    let names: Vec<&str> = listed
        .lines()
        .filter_map(|line| line.strip_prefix("  "))
        .filter(|line| !line.starts_with(' ') && line.contains("  "))
        .filter_map(|line| line.split_whitespace().next())
        .collect();
    for name in ["demo", "install", "doctor", "explain", "docs"] {
        assert!(names.contains(&name), "{name} is not listed:\n{listed}");
    }
    assert!(!listed.contains("lab-init"), "internal commands must not be listed");
    for name in names {
        let output = quorate(&[name, "--help"]);
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && text.contains("Usage:"), "{name}: {output:?}");
    }
}
