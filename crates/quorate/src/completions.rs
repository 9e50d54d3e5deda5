//! The shell completions of `quorate`. The scripts call `quorate --complete`, which takes
//! subcommands and options from the commands' descriptions.

use std::time::Duration;

use programs::Program;

use crate::own;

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
    let typed = typed.strip_prefix(&["help".to_owned()]).unwrap_or(typed);
    let Some((name, rest)) = typed.split_first() else {
        return lines(own::all().map(|it| it.get_name().to_owned()));
    };
    let Some(top) = own::all().find(|it| it.get_name() == name) else { return "--help\n".into() };
    if crate::dev::commands().iter().any(|it| it.get_name() == name) {
        return lines(of_quorate_dev(name).into_iter());
    }
    let command =
        rest.iter().fold(&top, |command, word| command.find_subcommand(word).unwrap_or(command));
    // An option may precede its subcommand.
    let arguments = own::tree(command).into_iter().flat_map(|it| it.get_arguments());
    let options = arguments.filter(|it| !it.is_hide_set()).filter_map(|it| it.get_long());
    let values = command.get_positionals().flat_map(|it| it.get_possible_values());
    let words = own::subcommands(command).map(|it| it.get_name().to_owned());
    lines(
        words
            .chain(values.map(|it| it.get_name().to_owned()))
            .chain(options.map(|it| format!("--{it}"))),
    )
}

fn lines(words: impl Iterator<Item = String>) -> String {
    std::collections::BTreeSet::from_iter(words).into_iter().map(|word| word + "\n").collect()
}

/// Only `quorate-dev` has the lists of its options and scenarios.
fn of_quorate_dev(name: &str) -> Vec<String> {
    let words =
        Program::new(crate::dev::program()).args([OPTION, name]).text(Duration::from_secs(60));
    words.unwrap_or_default().lines().chain(["--help"]).map(str::to_owned).collect()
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
