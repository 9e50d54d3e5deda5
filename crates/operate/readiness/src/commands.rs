//! Looks for the programs of a shell command without running it.

use status::readiness::{CheckResult, Note};

use crate::files::Surroundings;

/// Programs whose first argument is a script.
pub(crate) const INTERPRETERS: &[&str] =
    &["sh", "bash", "dash", "ksh", "perl", "python", "python3"];

/// Words after which a command starts.
const OPENERS: &[&str] =
    &["&&", "||", "|", ";", "&", "!", "{", "(", "if", "then", "else", "elif", "do", "exec"];

/// Checks each program that `command` names.
pub(crate) fn check(command: &str, around: Surroundings<'_>) -> Vec<Note> {
    let Ok(words) = crm_language::words::split(command) else {
        return vec![CheckResult::Unchecked.note(format!("the programs of `{command}`"))];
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
            found.push(around.program(name));
            let arguments = &words[at + 1..];
            let base = name.rsplit('/').next().unwrap_or(name);
            match arguments {
                [option, inner, ..] if base.ends_with("sh") && option == "-c" => {
                    found.extend(check(inner, around))
                }
                [script, ..] if INTERPRETERS.contains(&base) && script.starts_with('/') => {
                    found.push(around.file(script.trim_end_matches(';')));
                }
                _ => {}
            }
        }
        is_first |= word.ends_with(';');
    }
    found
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
            let mut found = check(command, Surroundings::default());
            found.retain(|it| it.verdict == CheckResult::Fails);
            assert_eq!(found.len(), failing.len(), "{command}: {found:?}");
            assert!(
                found.iter().zip(failing).all(|(it, word)| it.text.contains(word)),
                "{found:?}"
            );
        }
        assert_eq!(check("$TOOL x", Surroundings::default())[0].verdict, CheckResult::Unchecked);
    }
}
