//! Looks for the programs of a shell command without running it.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use programs::Program;

use super::finding::{Finding, Verdict};

/// Programs whose first argument is a script.
const INTERPRETERS: &[&str] = &["sh", "bash", "dash", "ksh", "perl", "python", "python3"];

/// Words after which a command starts.
const OPENERS: &[&str] =
    &["&&", "||", "|", ";", "&", "!", "{", "(", "if", "then", "else", "elif", "do", "exec"];

/// Checks each program that `command` names.
pub fn check(command: &str) -> Vec<Finding> {
    let Ok(words) = crm_language::words::split(command) else {
        return vec![(Verdict::Unchecked, format!("the programs of `{command}`"))];
    };
    let mut found = Vec::new();
    let mut is_first = true;
    for (at, word) in words.iter().enumerate() {
        let name = word.trim_end_matches(';').trim_start_matches('(');
        let is_assignment = name.split_once('=').is_some_and(|(name, _)| !name.contains('/'));
        if OPENERS.contains(&word.as_str()) {
            is_first = is_first || !word.starts_with(char::is_alphabetic) && word != "!";
            continue;
        }
        if is_first && !is_assignment && name != ")" {
            is_first = false;
            found.push(program(name));
            let arguments = &words[at + 1..];
            let base = name.rsplit('/').next().unwrap_or(name);
            match arguments {
                [option, inner, ..] if base.ends_with("sh") && option == "-c" => {
                    found.extend(check(inner))
                }
                [script, ..] if INTERPRETERS.contains(&base) && script.starts_with('/') => {
                    found.push(file(script.trim_end_matches(';')));
                }
                _ => {}
            }
        }
        is_first |= word.ends_with(';');
    }
    found
}

/// Checks that a program can be started.
pub fn program(name: &str) -> Finding {
    if name.is_empty() || name.contains(['$', '`', '*', '~', '<', '>', '|', '&', ';', ')']) {
        return (Verdict::Unchecked, format!("the program `{name}`, which only a shell can find"));
    }
    let is_there = if name.contains('/') {
        match Path::new(name).metadata() {
            Ok(file) if file.is_file() && file.permissions().mode() & 0o111 != 0 => true,
            Ok(_) => return (Verdict::Fails, format!("{name} is not executable; run `chmod +x`")),
            Err(_) => false,
        }
    } else {
        // The shell also knows its built-in commands.
        let shell = Program::shell("command -v -- \"$1\"").args(["sh", name]);
        shell.text(Duration::from_secs(60)).is_ok()
    };
    if is_there {
        (Verdict::Passed, format!("{name} exists"))
    } else {
        (Verdict::Fails, format!("the program {name} is missing; install it on this node"))
    }
}

pub fn file(path: &str) -> Finding {
    match Path::new(path).try_exists() {
        Ok(true) => (Verdict::Passed, format!("{path} exists")),
        Ok(false) => (Verdict::Fails, format!("{path} is missing on this node")),
        Err(error) => (Verdict::Unchecked, format!("{path}: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_program_of_a_command_is_looked_for() {
        for (command, failing) in [
            ("true && cd / || exit 1", vec![]),
            (
                "A=1 /no/up a=b && /no/down; no-such-program x",
                vec!["/no/up", "/no/down", "no-such"],
            ),
            ("if test -e /no/file; then echo then /no/word; fi", vec![]),
            ("/bin/sh /no/script.sh MASTER", vec!["/no/script.sh"]),
            ("sh -c '/no/inner x'", vec!["/no/inner"]),
            ("/etc/passwd", vec!["not executable"]),
            ("$TOOL x", vec![]),
        ] {
            let mut found = check(command);
            found.retain(|(verdict, _)| *verdict == Verdict::Fails);
            assert_eq!(found.len(), failing.len(), "{command}: {found:?}");
            assert!(
                found.iter().zip(failing).all(|((_, what), word)| what.contains(word)),
                "{found:?}"
            );
        }
        assert_eq!(check("$TOOL x")[0].0, Verdict::Unchecked);
    }
}
