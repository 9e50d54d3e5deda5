//! `quorate --help`, which has the commands that a new user needs, and `--help-all`.

use base::{Applet, CrmExit};
use cli::Command;

use crate::own;

const USAGE: &str = "Usage: quorate COMMAND [ARGUMENTS]\n       quorate COMMAND --help\n";
/// The width of the list of cluster commands.
const LINE_WIDTH: usize = 90;

/// In the order in which a new user needs them.
const FIRST: &[(&str, &[&str])] = &[
    ("Set up", &["demo", "cluster", "service"]),
    ("Find out what is wrong", &["status", "incident", "explain", "doctor"]),
    ("Work on a running cluster", &["maintain", "jobs", "undo"]),
];

pub fn print(text: &str) -> ! {
    print!("{text}");
    std::process::exit(CrmExit::Ok.code())
}

fn group(title: &str, commands: impl IntoIterator<Item = Command>) -> String {
    let line = |it: Command| format!("  {:<11} {}\n", it.get_name(), own::about(&it));
    format!("\n{title}:\n{}", String::from_iter(commands.into_iter().map(line)))
}

pub fn first_screen() -> String {
    let all = Vec::from_iter(own::all());
    let find = |name: &&str| all.iter().find(|it| it.get_name() == *name).cloned();
    let groups = FIRST.iter().map(|(title, names)| group(title, names.iter().filter_map(find)));
    format!(
        "{USAGE}{}\n\
         Add --plan to a command to see what it would change. `quorate --help-all` lists all commands.\n\
         Manual: {}\n\
         Repairs: {}\n",
        String::from_iter(groups),
        base::program::manual("docs/contents.md"),
        base::program::manual("docs/troubleshooting.md"),
    )
}

/// First the commands that only Quorate has, then those that replace upstream's.
pub fn all(applets: &[Applet]) -> String {
    let mut text = USAGE.to_owned();
    text.extend(own::groups().into_iter().map(|(title, commands)| group(title, commands)));
    text += "\nCluster commands, also installed under their own names:\n";
    let mut line = String::new();
    for applet in applets.iter().filter(|applet| matches!(applet.dir, "sbin" | "bin")) {
        if line.len() + applet.name.len() > LINE_WIDTH {
            text += &format!(" {}\n", std::mem::take(&mut line));
        }
        line = format!("{line} {}", applet.name);
    }
    format!("{text} {line}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(text: &str) -> Vec<&str> {
        let lines = text.lines().filter_map(|it| it.strip_prefix("  "));
        lines.filter_map(|it| it.split(' ').next()).filter(|it| !it.is_empty()).collect()
    }

    #[test]
    fn the_first_screen_has_ten_commands_and_fits_a_terminal() {
        let text = first_screen();
        assert_eq!(listed(&text), FIRST.iter().flat_map(|it| it.1).copied().collect::<Vec<_>>());
        assert!(listed(&text).len() == 10 && text.lines().count() <= 24, "{text}");
    }

    #[test]
    fn the_long_form_has_every_command() {
        let text = all(&crate::applets());
        assert!(own::all().all(|it| listed(&text).contains(&it.get_name())), "{text}");
        assert!(text.contains(" crm_mon "), "{text}");
    }
}
