//! Runs a script's actions on the nodes and on the configuration.

use std::path::Path;

use admin::source::CibLocation;
use corosync_conf::scratch::temp_file;

use super::fill::{self, FilledScript, PlannedAction};
use super::model::ActionKind;
use crate::live;
use crate::nodes::{self, Nodes};

/// Runs a crm command and returns whether it succeeded.
pub type Crm<'a> = &'a mut dyn FnMut(&[String]) -> bool;

/// Installs the packages in the shell variable `p` with the distribution's package manager.
const INSTALL: &str = "if command -v zypper >/dev/null; then zypper -n install $p; \
                       elif command -v dnf >/dev/null; then dnf -y install $p; \
                       else DEBIAN_FRONTEND=noninteractive apt-get install -y $p; fi";

/// Runs the actions in order, stopping at the first failure. Calls `progress` with the title and
/// output of each successful action. If any action is unsupported, none is run.
pub fn run_all(
    location: &CibLocation,
    filled: &FilledScript,
    folder: Option<&Path>,
    crm: &mut dyn FnMut(&[String]) -> bool,
    progress: &mut dyn FnMut(&str, &str),
) -> Result<(), String> {
    for action in &filled.actions {
        let on_nodes = match &action.kind {
            ActionKind::Cib(_) | ActionKind::Crm(_) | ActionKind::Agent { .. } => false,
            ActionKind::Program(name) => {
                return Err(format!(
                    "cannot run {name}: it requires crmsh's own library, which Quorate does not \
                     provide. No step was run. List the steps with `crm script verify` and run \
                     them by hand"
                ));
            }
            ActionKind::Call(_)
            | ActionKind::Install(_)
            | ActionKind::Service(_)
            | ActionKind::Copy { .. } => true,
        };
        if on_nodes && !live::is_live(location) {
            return Err(format!(
                "{}: this action requires the live cluster, not a CIB file or shadow CIB; no step \
                 was run",
                action.title
            ));
        }
    }
    for action in &filled.actions {
        let stdout = run_action(location, action, filled, folder, crm)
            .map_err(|why| format!("{}: {why}", action.title))?;
        progress(&action.title, &stdout);
    }
    Ok(())
}

fn run_action(
    location: &CibLocation,
    action: &PlannedAction,
    filled: &FilledScript,
    folder: Option<&Path>,
    crm: &mut dyn FnMut(&[String]) -> bool,
) -> Result<String, String> {
    match &action.kind {
        ActionKind::Cib(text) => {
            let file = temp_file(
                &std::env::temp_dir(),
                "crm-script",
                with_continuations(text).as_bytes(),
            )
            .map_err(|error| {
                format!(
                    "cannot write a temporary file in {}: {error}; set TMPDIR to a writable \
                     directory with free space",
                    std::env::temp_dir().display()
                )
            })?;
            let path = file.path().to_string_lossy();
            let line = ["configure", "load", "update", &path].map(str::to_owned);
            if crm(&line) {
                Ok(String::new())
            } else {
                Err("the configuration was not changed; fix the errors above".into())
            }
        }
        ActionKind::Crm(line) => {
            let words = crm_language::words::split(line).map_err(|error| error.to_string())?;
            if crm(&words) {
                Ok(String::new())
            } else {
                Err(format!("`crm {line}` failed; see the errors above"))
            }
        }
        ActionKind::Call(text) => on_nodes(location, action, text, None),
        ActionKind::Install(names) => {
            let names: Vec<String> = names.split_whitespace().map(base::text::shell_word).collect();
            on_nodes(
                location,
                action,
                &format!("set -- {}; p=\"$*\"; {INSTALL}", names.join(" ")),
                None,
            )
        }
        ActionKind::Service(all) => {
            let lines = all.iter().map(|(name, verb)| {
                format!(
                    "systemctl {} {}",
                    base::text::shell_word(verb),
                    base::text::shell_word(name)
                )
            });
            on_nodes(location, action, &lines.collect::<Vec<_>>().join(" && "), None)
        }
        ActionKind::Copy { from, to, template } => {
            let folder = folder.ok_or(
                "a built-in script has no files to copy; use the `copy` action only in a script \
                 that has its own directory",
            )?;
            let mut content = std::fs::read(folder.join(from))
                .map_err(|error| format!("cannot read {}: {error}", folder.join(from).display()))?;
            if *template {
                let text = std::str::from_utf8(&content).map_err(|error| {
                    format!(
                        "cannot fill in the template {from}: byte {} is not valid UTF-8; convert \
                         the file to UTF-8",
                        error.valid_up_to() + 1
                    )
                })?;
                content = fill::fill_file(text, &filled.values).into_bytes();
            }
            on_nodes(
                location,
                action,
                &format!("cat > {}", base::text::shell_word(to)),
                Some(&content),
            )
        }
        ActionKind::Agent { .. } | ActionKind::Program(_) => Ok(String::new()),
    }
}

/// Converts to crm syntax: an indented line continues a definition, so the line before it gets a
/// trailing backslash. Drops empty lines.
fn with_continuations(text: &str) -> String {
    let mut whole = String::new();
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        if !whole.is_empty() {
            whole.push_str(if line.starts_with([' ', '\t']) { " \\\n" } else { "\n" });
        }
        whole.push_str(line);
    }
    whole + "\n"
}

/// Runs a shell command on the action's nodes (default: all) and returns their output.
fn on_nodes(
    location: &CibLocation,
    action: &PlannedAction,
    line: &str,
    input: Option<&[u8]>,
) -> Result<String, String> {
    let cluster = Nodes::new(location);
    let named = action.nodes.as_deref().unwrap_or("");
    let named: Vec<String> = match named {
        "all" => Vec::new(),
        "local" => vec![cluster.here.clone()],
        names => {
            names.split([' ', ',']).filter(|name| !name.is_empty()).map(str::to_owned).collect()
        }
    };
    let all = cluster.named_or_all(&named)?;
    let results = nodes::on_each(&all, |node| match input {
        Some(input) => cluster.feed(node, line, input),
        None => cluster.run(node, line),
    });
    let failed = results.iter().filter(|(_, output)| !output.is_ok());
    let failed: Vec<String> = failed
        .map(|(node, output)| format!("{node}: {}", nodes::describe_failure(output)))
        .collect();
    if !failed.is_empty() {
        return Err(failed.join("; "));
    }
    let stdout = results.iter().filter(|(_, output)| !output.stdout.trim().is_empty());
    Ok(stdout
        .map(|(node, output)| format!("{node}: {}", output.stdout.trim()))
        .collect::<Vec<_>>()
        .join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indented_lines_continue_a_definition() {
        let text = "primitive a Dummy\n\tfake=\"1\"\n\ngroup g\n  a\n";
        assert_eq!(
            with_continuations(text),
            "primitive a Dummy \\\n\tfake=\"1\"\ngroup g \\\n  a\n"
        );
    }

    fn local_action(kind: ActionKind) -> PlannedAction {
        PlannedAction { title: "t".into(), long: String::new(), nodes: Some("local".into()), kind }
    }

    #[test]
    fn local_actions_run_locally() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        std::fs::write(dir.join("web.conf"), "port {{port}}\n").unwrap();
        let mut filled = FilledScript::default();
        filled.values.insert("port".into(), "80".into());
        let mut crm = |_: &[String]| false;
        let mut done = |kind| {
            run_action(&CibLocation::local(), &local_action(kind), &filled, Some(&dir), &mut crm)
        };
        let to = dir.join("it's here").to_string_lossy().into_owned();
        let copy = ActionKind::Copy { from: "web.conf".into(), to: to.clone(), template: true };
        assert_eq!(done(copy).unwrap(), "");
        assert_eq!(std::fs::read_to_string(&to).unwrap(), "port 80\n");
        std::fs::write(dir.join("old.conf"), b"caf\xe9 {{port}}\n").unwrap();
        let copy = ActionKind::Copy { from: "old.conf".into(), to: to.clone(), template: true };
        assert!(done(copy).unwrap_err().contains("byte 4 is not valid UTF-8"));
        assert_eq!(std::fs::read_to_string(&to).unwrap(), "port 80\n");
        assert!(done(ActionKind::Call("echo said".into())).unwrap().ends_with(": said"));
        let failed = done(ActionKind::Call("echo why >&2; exit 3".into())).unwrap_err();
        assert!(failed.contains("error code 3") && failed.contains("why"), "{failed}");
        assert!(done(ActionKind::Crm("resource stop a".into())).is_err());
    }
}
