//! The commands that only Quorate has, in the order of `quorate --help-all`. Internal commands are
//! omitted.

use cli::Command;

const PLANNED_WORK: &[&str] = &["apply", "export", "maintain", "drain", "undrain", "move", "jobs"];

const GROUPS: &[(&str, &[&str])] = &[
    (
        "Getting started",
        &["demo", "install", "uninstall", "cluster", "service", "witness", "import", "doctor"],
    ),
    ("What is wrong, and what happened", &["status", "incident", "timeline", "alert"]),
    ("Analysis and change history", &["explain", "whatif", "survive", "changes", "undo"]),
    ("Planned work", PLANNED_WORK),
    ("Web page, API and monitoring", &["web", "token"]),
    ("Locks, shared data and events", &["lock", "kv", "events"]),
    ("Development", &["lab", "acceptance", "sim", "bench", "docs", "schemas"]),
];

/// Whether the command itself says why a user cannot reach the cluster.
pub fn explains_access(name: &str) -> bool {
    name == "service" || PLANNED_WORK.contains(&name)
}

/// Whether `--plan` is an option of the command, or of one of its subcommands.
pub fn parses_plan(name: &str) -> bool {
    let has_option = |it: &&Command| it.get_arguments().any(|it| it.get_id() == "plan");
    all().any(|it| it.get_name() == name && tree(&it).iter().any(has_option))
}

/// Each heading with its commands.
pub fn groups() -> Vec<(&'static str, Vec<Command>)> {
    let all = [
        lab::control::commands().to_vec(),
        install::commands().to_vec(),
        setup::commands(),
        import::commands(),
        tools::commands(),
        alerts::commands(),
        web::commands(),
        ais_tools::commands(),
        crate::dev::commands(),
    ]
    .concat();
    let find =
        |name: &&str| all.iter().find(|it| it.get_name() == *name).cloned().map(cli::complete);
    GROUPS.iter().map(|(title, names)| (*title, names.iter().filter_map(find).collect())).collect()
}

pub fn all() -> impl Iterator<Item = Command> {
    groups().into_iter().flat_map(|(_, commands)| commands)
}

pub fn about(command: &Command) -> String {
    command.get_about().map(ToString::to_string).unwrap_or_default()
}

pub fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|it| !it.is_hide_set())
}

/// A command and all its subcommands.
pub fn tree(command: &Command) -> Vec<&Command> {
    std::iter::once(command).chain(subcommands(command).flat_map(tree)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The commands that change no running cluster, or only applications' data in it. A name also
    /// covers its subcommands.
    #[rustfmt::skip]
    const WITHOUT_PLAN: &[&str] = &[
        // They read.
        "status", "incident", "timeline", "explain", "whatif", "survive", "changes", "export",
        "service list", "alert list", "alert test", "token list", "web",
        // They work on a host that is not in a cluster, or on files.
        "install", "uninstall", "import", "cluster create", "witness",
        // It starts a server. `join` changes the cluster.
        "cluster code",
        "lock", "kv", "events",
        "demo", "lab", "acceptance", "sim", "bench", "docs", "schemas",
    ];

    fn without_plan(path: &str, command: &Command) -> Vec<String> {
        if WITHOUT_PLAN.contains(&path) || command.get_arguments().any(|it| it.get_id() == "plan") {
            return Vec::new();
        }
        match Vec::from_iter(subcommands(command))[..] {
            [] => vec![path.to_owned()],
            ref all => all
                .iter()
                .flat_map(|it| without_plan(&format!("{path} {}", it.get_name()), it))
                .collect(),
        }
    }

    #[test]
    fn every_command_that_changes_a_running_cluster_has_a_plan() {
        let missing = Vec::from_iter(all().flat_map(|it| without_plan(it.get_name(), &it)));
        assert_eq!(missing, [""; 0]);
    }
}
