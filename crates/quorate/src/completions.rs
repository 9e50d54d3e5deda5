//! Generates the shell completions of `quorate`. They complete the names of its commands. For the
//! commands in [`COMMANDS`] (`lock`, `kv`, `events`), they also complete subcommands and options.

use ais_tools::COMMANDS;
use ais_tools::command::Command;

use crate::own::OWN;

/// The path below `/usr/share` and the content of each script.
pub fn installed() -> Vec<(String, String)> {
    vec![
        ("bash-completion/completions/quorate".into(), bash()),
        ("zsh/site-functions/_quorate".into(), zsh()),
        ("fish/vendor_completions.d/quorate.fish".into(), fish()),
    ]
}

fn names() -> String {
    let names = OWN.iter().flat_map(|(_, commands)| commands.iter().map(|(name, _)| *name));
    names.collect::<Vec<_>>().join(" ")
}

/// A command's subcommands and long options, separated by spaces.
fn words(command: &Command) -> String {
    let options = command.options.iter().map(|option| format!("--{}", option.long));
    let subcommands = command.subcommands.iter().map(|word| (*word).to_owned());
    subcommands.chain(options).collect::<Vec<_>>().join(" ")
}

fn bash() -> String {
    let cases = COMMANDS.map(|it| format!("        *:{}) words='{}' ;;\n", it.name, words(it)));
    format!(
        "_quorate() {{\n    local words=--help\n    case $COMP_CWORD:${{COMP_WORDS[1]}} in\n        \
         1:*) words='{}' ;;\n{}    esac\n    \
         COMPREPLY=($(compgen -W \"$words\" -- \"${{COMP_WORDS[COMP_CWORD]}}\"))\n}}\n\
         complete -o default -F _quorate quorate\n",
        names(),
        cases.concat()
    )
}

fn zsh() -> String {
    let cases =
        COMMANDS.map(|it| format!("    *:{}) compadd -- {} || _files ;;\n", it.name, words(it)));
    format!(
        "#compdef quorate\ncase $CURRENT:$words[2] in\n    2:*) compadd -- {} ;;\n{}    *) _files ;;\nesac\n",
        names(),
        cases.concat()
    )
}

fn fish() -> String {
    let line = |condition: &str, words: String| {
        format!("complete -c quorate -f -n '{condition}' -a '{words}'\n")
    };
    let commands =
        COMMANDS.map(|it| line(&format!("__fish_seen_subcommand_from {}", it.name), words(it)));
    line("__fish_use_subcommand", names()) + &commands.concat()
}

#[cfg(test)]
mod tests {
    #[test]
    fn bash_completes_commands_and_their_words() {
        if !needs::program("bash") {
            return;
        }
        for (line, expected) in
            [("quorate k", "kv"), ("quorate kv wa", "watch"), ("quorate lock --no", "--no-wait")]
        {
            let last = line.split(' ').count() - 1;
            let script = format!(
                "{}COMP_WORDS=({line}) COMP_CWORD={last}; _quorate; echo ${{COMPREPLY[*]}}",
                super::bash()
            );
            let output = std::process::Command::new("bash").args(["-c", &script]).output().unwrap();
            assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), expected, "{line}");
        }
    }
}
