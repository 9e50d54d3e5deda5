//! `--plan`: what a command would change, and what the cluster would do about it.

use admin::describe::describe;
use admin::plan::{DryRun, Outcome};
use admin::review::Review;
use admin::source::{CibCommand, CibLocation};
use base::CrmExit;

use crate::insight::whatif;

/// The option that requests a dry run. It must be the command's first option.
pub const OPTION: &str = "--plan";

/// The commands that support `--plan`.
const COMMANDS: [&str; 8] = [
    "cibadmin",
    "crm",
    "crm_attribute",
    "crm_master",
    "crm_resource",
    "crm_standby",
    "crm_ticket",
    "undo",
];

/// The crm shell commands that change only the CIB, by level (command group). An empty list means
/// all commands of that level.
const SHELL: [(&str, &[&str]); 3] = [
    ("configure", &[]),
    (
        "resource",
        &[
            "ban",
            "clear",
            "constraints",
            "demote",
            "maintenance",
            "manage",
            "meta",
            "migrate",
            "move",
            "param",
            "promote",
            "start",
            "stop",
            "unban",
            "unmanage",
            "unmigrate",
            "unmove",
            "utilization",
        ],
    ),
    ("node", &["attribute", "maintenance", "online", "ready", "standby", "utilization"]),
];

/// An error message if the command does not support `--plan`.
fn unsupported_reason(name: &str, args: &[String]) -> Option<String> {
    if !COMMANDS.contains(&name) {
        return Some(format!(
            "{name} does not support {OPTION}; only these commands do: {}",
            COMMANDS.join(", ")
        ));
    }
    if name != "crm" {
        return None;
    }
    let mut words = args.iter().skip(1).map(String::as_str).filter(|word| !word.starts_with('-'));
    let (level, command) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    let known = SHELL.iter().find(|(known, _)| *known == level);
    let is_known = known.is_some_and(|(_, commands)| {
        !command.is_empty() && (commands.is_empty() || commands.contains(&command))
    });
    (!is_known).then(|| {
        format!(
            "`crm {level} {command}` does not support {OPTION}, which is for commands that change \
             the configuration, like `crm {OPTION} resource move web node2`"
        )
    })
}

/// Runs the command `name` on a copy of the CIB. `args` exclude `--plan`; `shell` is the entry
/// point of `crm`.
pub fn run(name: &str, args: &[String], shell: CibCommand) -> i32 {
    if let Some(unsupported_reason) = unsupported_reason(name, args) {
        eprintln!("{name}: {unsupported_reason}");
        return CrmExit::Usage.code();
    }
    let dry_run = match DryRun::begin(&CibLocation::from_environment()) {
        Ok(dry_run) => dry_run,
        Err(rc) => {
            eprintln!(
                "{name}: cannot make a copy of the configuration for {OPTION}: {rc}. Run this as \
                 root on a node where the cluster is running"
            );
            return rc.exit().code();
        }
    };
    // `crm` is the only one of `COMMANDS` that is not in this crate.
    let command = crate::cib_command(name).unwrap_or(shell);
    let status = command(dry_run.location(), args);
    if status != 0 {
        return status;
    }
    match dry_run.end() {
        Ok(outcome) => {
            crate::output::print_escaped(&report(outcome));
            0
        }
        Err(rc) => {
            eprintln!(
                "{name}: cannot show the plan: its temporary copy of the configuration is \
                 unreadable: {rc}. The cluster was not changed"
            );
            rc.exit().code()
        }
    }
}

fn report(outcome: Outcome) -> String {
    let lines = describe(
        &outcome.before,
        &outcome.after,
        &admin::secrets::of(&[&outcome.before, &outcome.after]),
    );
    if lines.is_empty() {
        return "This would change nothing in the configuration.\n".to_owned();
    }
    let mut text = "This would change (nothing was changed now):\n".to_owned();
    lines.iter().for_each(|line| text.push_str(&format!("  {line}\n")));
    text.push('\n');
    let Review { refusals, warnings, fencing } = Review::of(&outcome.before, &outcome.after, None);
    for (title, lines) in [("Dangers", refusals), ("Warnings", warnings), ("Fencing", fencing)] {
        if !lines.is_empty() {
            text += &format!("{title}:\n  {}\n\n", lines.join("\n  "));
        }
    }
    text + &whatif::of_configuration(outcome)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_configuration_changes_support_plan() {
        let refused = |line: &str| {
            let args: Vec<String> = line.split(' ').map(str::to_owned).collect();
            unsupported_reason(&args[0], &args).is_some()
        };
        for line in [
            "crm resource move web n2",
            "crm -F configure property a=b",
            "crm node standby n1",
            "cibadmin -R",
        ] {
            assert!(!refused(line), "{line}");
        }
        for line in [
            "crm",
            "crm configure",
            "crm resource restart web",
            "crm node fence n1",
            "crm cluster stop",
            "stonith_admin --reboot n1",
        ] {
            assert!(refused(line), "{line}");
        }
    }
}
