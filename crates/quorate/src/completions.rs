//! The shell completions of `quorate`. The scripts call `quorate --complete`, which takes a
//! command's subcommands and options from its `--help`.

use std::process::Command;

use crate::own::OWN;

/// Prints the candidates that may follow its arguments, which are the words before the cursor.
pub const OPTION: &str = "--complete";

const BASH: &str = r#"_quorate() {
    local words
    words=$(quorate --complete "${COMP_WORDS[@]:1:COMP_CWORD-1}" 2>/dev/null)
    COMPREPLY=($(compgen -W "$words" -- "${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _quorate quorate
"#;

const ZSH: &str = "#compdef quorate
compadd -- $(quorate --complete ${words[2,CURRENT-1]} 2>/dev/null) || _files
";

const FISH: &str = "complete -c quorate -f -n __fish_use_subcommand
complete -c quorate -a '(quorate --complete (commandline -opc)[2..] 2>/dev/null)'
";

/// The path below `/usr/share` and the content of each script.
pub fn installed() -> Vec<(String, String)> {
    vec![
        ("bash-completion/completions/quorate".into(), BASH.into()),
        ("zsh/site-functions/_quorate".into(), ZSH.into()),
        ("fish/vendor_completions.d/quorate.fish".into(), FISH.into()),
    ]
}

/// The candidates after `typed`, one per line.
pub fn candidates(typed: &[String]) -> String {
    let mut names = OWN.iter().flat_map(|(_, commands)| commands.iter().map(|(name, _)| *name));
    let Some((command, rest)) = typed.split_first() else { return lines(names) };
    // Only our own commands are known to do nothing else for `--help`.
    let help = names.find(|name| name == command).and_then(|name| {
        Command::new(std::env::current_exe().ok()?).args([name, "--help"]).output().ok()
    });
    let help = help.map(|output| String::from_utf8_lossy(&output.stdout).into_owned());
    let help = help.unwrap_or_default();
    let rest: Vec<&str> = rest.iter().map(String::as_str).collect();
    lines(subcommands(&help, command, &rest).into_iter().chain(options(&help)))
}

fn lines<'a>(words: impl Iterator<Item = &'a str>) -> String {
    let unique: std::collections::BTreeSet<&str> = words.collect();
    unique.into_iter().map(|word| format!("{word}\n")).collect()
}

fn is_word(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_lowercase())
        && text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
}

/// The words that follow `typed` in the usage lines (`quorate token add NAME`). If the usage ends
/// in `COMMAND` or `[SCENARIO...]`, the indented list below it counts, too.
fn subcommands<'a>(help: &'a str, command: &str, typed: &[&str]) -> Vec<&'a str> {
    let prefix = format!("quorate {command} ");
    let has_list = help
        .lines()
        .next()
        .is_some_and(|usage| usage.ends_with(" COMMAND") || usage.ends_with(" [SCENARIO...]"));
    let usage = |line: &'a str| {
        let listed = || {
            // The second column can hold a mark, such as `*`.
            let rest = line.strip_prefix(' ')?.strip_prefix([' ', '*', '+'])?;
            (has_list && !rest.starts_with(' ')).then_some(rest)
        };
        line.trim_start_matches("Usage:").trim_start().strip_prefix(&prefix).or_else(listed)
    };
    let next = |usage: &'a str| {
        // Two spaces separate a usage from its description.
        let words = usage.split("  ").next()?.split(' ');
        let mut words = words.filter(|word| *word != "[OPTIONS]");
        let mut typed = typed.iter().filter(|word| !word.starts_with('-'));
        typed.all(|word| words.next() == Some(*word)).then(|| words.next())?
    };
    help.lines().filter_map(usage).filter_map(next).filter(|word| is_word(word)).collect()
}

/// The long options at the start of the lines of the option list.
fn options(help: &str) -> impl Iterator<Item = &str> {
    let rows = help.lines().filter(|line| line.starts_with(' ')).map(str::trim_start);
    let rows = rows.filter(|line| line.starts_with('-'));
    let long = rows.filter_map(|row| {
        row.split([' ', '=', '[', ','])
            .take(3)
            .find(|word| word.strip_prefix("--").is_some_and(is_word))
    });
    // Some commands name their options only in the usage line.
    let usage = help.lines().take(1).flat_map(|line| line.split([' ', '[', ']']));
    long.chain(usage.filter(|word| word.strip_prefix("--").is_some_and(is_word))).chain(["--help"])
}

#[cfg(test)]
mod tests {
    #[test]
    fn bash_passes_the_words_before_the_cursor() {
        if !needs::program("bash") {
            return;
        }
        let script = format!(
            "{}quorate() {{ IFS=+; echo \"add$* list\"; }}; COMP_WORDS=(quorate token a b) \
             COMP_CWORD=2; _quorate; echo ${{COMPREPLY[*]}}",
            super::BASH
        );
        let output = std::process::Command::new("bash").args(["-c", &script]).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stdout), "add--complete+token\n");
    }
}
