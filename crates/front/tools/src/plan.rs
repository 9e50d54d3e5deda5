//! `--plan`: what a command would change, and what the cluster would do about it.

use admin::describe::{self, Detail};
use admin::plan::{DryRun, Outcome};
use admin::review::{Force, Review};
use admin::source::{CibCommand, CibLocation};
use base::CrmExit;
use forecast::Facts;
use forecast::harm::Harm;
use plans::{Effect, Op, Prediction};
use status::model::Time;
use status::problems::texts;

use crate::insight::{State, whatif};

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

fn shell_words(args: &[String]) -> Vec<&str> {
    args.iter().skip(1).map(String::as_str).filter(|word| !word.starts_with('-')).collect()
}

/// What the command is meant to achieve, if that is known.
fn operation(name: &str, args: &[String]) -> Option<Op> {
    Op::of_shell(&shell_words(args)).filter(|_| name == "crm").map(|(op, _)| op)
}

/// Whether the operation is a request to a daemon. Its command cannot run on a copy of the CIB.
fn is_request(op: &Op) -> bool {
    matches!(op, Op::Cleanup { .. } | Op::Restart { .. } | Op::Fence { .. })
}

/// An error message if the command does not support `--plan`.
fn unsupported_reason(name: &str, args: &[String]) -> Option<String> {
    if !COMMANDS.contains(&name) {
        return Some(format!(
            "{name} does not support {OPTION}; only these commands do: {}, and those of \
             `quorate --help` that change a running cluster",
            COMMANDS.join(", ")
        ));
    }
    if name != "crm" {
        return None;
    }
    let mut words = shell_words(args).into_iter();
    let (level, command) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    let known = SHELL.iter().find(|(known, _)| *known == level);
    let is_known = known.is_some_and(|(_, commands)| {
        !command.is_empty() && (commands.is_empty() || commands.contains(&command))
    });
    (!is_known && !operation(name, args).is_some_and(|op| is_request(&op))).then(|| {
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
    // `crm` is the only one of `COMMANDS` that is not in this crate.
    let command = crate::cib_command(name).unwrap_or(shell);
    preview(name, operation(name, args), |copy| command(copy, args))
}

/// Runs `command` on a copy of the CIB, and prints the plan. `op` is what it is meant to achieve.
pub(crate) fn preview(
    name: &str,
    op: Option<Op>,
    command: impl FnOnce(&CibLocation) -> i32,
) -> i32 {
    let location = CibLocation::from_environment();
    let dry_run = match DryRun::begin(&location) {
        Ok(dry_run) => dry_run,
        Err(rc) => {
            let remedy = match location.file {
                Some(_) => {
                    "Check CIB_file, and that CIB_shadow_dir or else TMPDIR names a writable folder"
                }
                None => "Run this as root on a node where the cluster is running",
            };
            eprintln!(
                "{name}: cannot make a copy of the configuration for {OPTION}: {rc}. {remedy}"
            );
            return rc.exit().code();
        }
    };
    let status = if op.as_ref().is_some_and(is_request) { 0 } else { command(dry_run.location()) };
    if status != 0 {
        return status;
    }
    match dry_run.end() {
        Ok(outcome) => {
            let ops = Vec::from_iter(op);
            let (host, requests) =
                (plans::Local(CibLocation::from_environment()), ops.iter().any(is_request));
            let proposed = requests
                .then(|| plans::propose(&host, &outcome.before, ops.clone(), Force::No, &|| false));
            match proposed.transpose() {
                Ok(proposal) => {
                    // Upstream's commands delete a resource at once.
                    let stops = (name == "undo").then(|| {
                        plans::jobs::stops::needed(&outcome.before, &outcome.after, Time::now())
                    });
                    let stops = stops.and_then(Result::ok).unwrap_or_default();
                    let effects = proposal.map(|it| it.effects).unwrap_or_default();
                    crate::output::print_escaped(&report(
                        &location, outcome, &stops, &ops, &effects,
                    ));
                    0
                }
                Err(error) => {
                    crate::output::print_error(&format!("{name}: {error}"));
                    CrmExit::Error.code()
                }
            }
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

fn report(
    location: &CibLocation,
    outcome: Outcome,
    stops: &[String],
    ops: &[Op],
    effects: &[Effect],
) -> String {
    let Outcome { before, after, is_live } = outcome;
    let secrets = admin::secrets::of(&[&before, &after]);
    let changes = describe::lines(&before, &after, &secrets, Detail::Whole);
    if changes.is_empty() && effects.is_empty() {
        return "This would change nothing in the configuration.\n".to_owned();
    }
    let review = Review::of(&before, &after, None);
    let state = State::new(before, is_live);
    let Facts { voters, readiness } = state.facts(location);
    let (change, known) = ((&*state.cib, &after), (state.input(), voters));
    let predicted = Prediction::new(stops, change, ops, effects, known, &secrets);
    let dangers = review.obstacles().into_iter().chain(predicted.harms.iter().map(Harm::reason));
    let arrivals = plans::arrivals::check(
        std::sync::Arc::unwrap_or_clone(readiness),
        (&state.cib, &after),
        &predicted.forecast.placement,
        &[],
    );
    let is_requested =
        |step: &&String| ["clear ", "restart ", "fence "].iter().any(|it| step.starts_with(it));
    let requests =
        predicted.summary.steps.iter().filter(is_requested).filter(|_| !effects.is_empty());
    // The estimate is 0 if no earlier action shows how long one takes.
    let away = predicted.summary.away_s.iter().filter(|(_, seconds)| **seconds >= 0.05);
    let sections = [
        ("This would change (nothing was changed now)", changes),
        ("This would be done (nothing was done now)", requests.cloned().collect()),
        ("Dangers", dangers.map(|text| secrets.redact(&text)).collect()),
        ("Not achieved", texts(&predicted.unmet)),
        ("Warnings", [review.warnings(), texts(&predicted.warnings), texts(&arrivals)].concat()),
        ("Fencing", review.fencing()),
        (
            "Expected downtime",
            away.map(|(id, seconds)| format!("{id}: about {seconds:.1} s")).collect(),
        ),
    ];
    let sections = sections.iter().filter(|(_, lines)| !lines.is_empty());
    let text = sections.map(|(title, lines)| format!("{title}:\n  {}\n\n", lines.join("\n  ")));
    text.collect::<String>() + &whatif::text(&predicted.forecast, false)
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
            "crm resource cleanup",
            "crm node fence n1",
            "cibadmin -R",
        ] {
            assert!(!refused(line), "{line}");
        }
        for line in [
            "crm",
            "crm configure",
            "crm resource refresh web",
            "crm cluster stop",
            "stonith_admin --reboot n1",
        ] {
            assert!(refused(line), "{line}");
        }
    }
}
