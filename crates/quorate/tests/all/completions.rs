//! Tests the completions from `quorate docs` in the real shells: each file must parse, and must
//! complete sample command lines.
//!
//! The test of a shell that is not installed is skipped.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

/// Writes the completions to a temporary directory, if the shell is installed.
fn written_for(shell: &str) -> Option<tempfile::TempDir> {
    if !needs::program(shell) {
        return None;
    }
    let scratch = tempfile::tempdir().ok()?;
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
    let written = command.arg("docs").arg(scratch.path()).status().expect("the binary runs");
    assert!(written.success());
    Some(scratch)
}

/// Runs a script in a shell and returns its output.
fn shell_output(shell: &str, args: &[&str], home: &Path) -> String {
    let mut command = Command::new(shell);
    command.args(args).env("HOME", home).env("TERM", "dumb").env_remove("ZDOTDIR");
    let output = command.stdin(std::process::Stdio::null()).output().expect("the shell runs");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{shell} {args:?}: {text}{output:?}");
    text
}

/// Checks that every file in a directory parses, and that there are at least 21.
fn check(shell: &str, dir: &Path, home: &Path) {
    let mut count = 0;
    for entry in std::fs::read_dir(dir).expect("completions were written") {
        let path = entry.expect("the directory can be read").path();
        shell_output(shell, &["-n", &path.display().to_string()], home);
        count += 1;
    }
    assert!(count >= 21, "{count} files in {}", dir.display());
}

/// A command line, completions that must be offered, and one that must not.
const CASES: [(&str, &[&str], &str); 5] = [
    ("crm_mon --output-", &["--output-as", "--output-to"], "--version"),
    ("crm_resource --list-opt", &["--list-options"], "--version"),
    ("cibadmin --qu", &["--query", "--quiet"], "--version"),
    ("cibsecret st", &["stash"], "unstash"),
    ("crm_attribute --lifetime re", &["reboot"], "forever"),
];

fn assert_offered(line: &str, words: &BTreeSet<String>, wanted: &[&str], other: &str) {
    for word in wanted {
        assert!(words.contains(*word), "{line}: no {word} in {words:?}");
    }
    assert!(!words.contains(other), "{line}: {other} in {words:?}");
}

#[test]
fn bash_completes() {
    let Some(scratch) = written_for("bash") else { return };
    let dir = scratch.path().join("bash-completion/completions");
    check("bash", &dir, scratch.path());
    for (line, wanted, other) in CASES {
        let tool = line.split(' ').next().unwrap();
        let script = format!(
            "source {}; COMP_WORDS=({line}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1)); \
             _{tool}; printf '%s\\n' \"${{COMPREPLY[@]}}\"",
            dir.join(tool).display()
        );
        let text = shell_output("bash", &["--norc", "-c", &script], scratch.path());
        let words = text.lines().map(str::to_owned).collect();
        assert_offered(line, &words, wanted, other);
    }
}

#[test]
fn bash_completes_behind_colons_and_equal_signs() {
    if !needs::program("bash") {
        return;
    }
    let file = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../share/usr/share/bash-completion/completions/crm");
    for (line, whole, part) in [
        ("crm ra info ocf:pace", "ocf:pacemaker:Dummy", "pacemaker:Dummy"),
        ("crm configure property x=t", "x=true", "true"),
        ("crm configure property x", "x=", "x="),
    ] {
        let script = format!(
            "crm() {{ echo '{whole}'; }}; source {}; COMP_LINE='{line}'; COMP_POINT={}; _crm; \
             printf '%s\\n' \"${{COMPREPLY[@]}}\"",
            file.display(),
            line.len()
        );
        assert_eq!(
            shell_output("bash", &["--norc", "-c", &script], &std::env::temp_dir()),
            format!("{part}\n")
        );
    }
}

#[test]
fn fish_completes() {
    let Some(scratch) = written_for("fish") else { return };
    let dir = scratch.path().join("fish/vendor_completions.d");
    check("fish", &dir, scratch.path());
    for (line, wanted, other) in CASES {
        let tool = line.split(' ').next().unwrap();
        let file = dir.join(format!("{tool}.fish"));
        let script = format!("source {}; complete -C '{line}'", file.display());
        let text = shell_output("fish", &["-N", "-c", &script], scratch.path());
        // Each line is `WORD<tab>DESCRIPTION`. Values are prefixed with their option.
        let word = |line: &str| line.split('\t').next().unwrap_or("").to_owned();
        let words = text.lines().map(word).map(|w| w.trim_end_matches('=').to_owned()).collect();
        assert_offered(line, &words, wanted, other);
    }
}

/// zsh completes only in its line editor, so this types the line and a tab into a second zsh on a
/// pseudo-terminal. It captures the candidates from the completion builtin.
const ZSH_DRIVER: &str = r#"
zmodload zsh/zpty || exit 2
zpty z zsh -f -i
() {
    local word
    zpty -w z 'PROMPT=; RPROMPT=; unsetopt prompt_cr prompt_sp; stty -echo'
    zpty -w z "fpath=($1 \$fpath); autoload -Uz compinit; compinit -D -u"
    zpty -w z 'compadd() { local -a found; builtin compadd -O found "$@"; print -r -- "OFFERED ${(j: :)found}"; builtin compadd "$@" }'
    zpty -w z 'comppostfuncs=(finished); finished() { print -r -- "ASKED" }'
    zpty -w z 'print READ""Y'
    while zpty -r z word; do [[ $word == *READY* ]] && break; done
    zpty -w -n z "$2"$'\t'
    while zpty -r z word; do
        [[ $word == *OFFERED* ]] && print -r -- "${word#*OFFERED }"
        [[ $word == *ASKED* ]] && break
    done
} "$@"
zpty -d z
"#;

#[test]
fn zsh_completes() {
    let Some(scratch) = written_for("zsh") else { return };
    let dir = scratch.path().join("zsh/site-functions");
    check("zsh", &dir, scratch.path());
    for (line, wanted, other) in CASES {
        // Use a timeout, because the script blocks if the terminal prints nothing.
        let place = dir.display().to_string();
        let args = ["120", "zsh", "-f", "-c", ZSH_DRIVER, "ask", &place, line];
        let text = shell_output("timeout", &args, scratch.path());
        let words = text.split_whitespace().map(|w| w.trim_end_matches('=').to_owned()).collect();
        assert_offered(line, &words, wanted, other);
    }
}
