//! Finds the files and the ready command that `quorate service add` proposes, on this node.

mod command;
mod files;
mod package;

use agents::AgentDirs;
use agents::systemd::unit_name;
use agents::unit::Definition;
use agents::units::Units;
use plans::service::files::FileSet;
use plans::service::{Mount, Parts};

use crate::unit_extras::Extras;

/// Values for `--files` and `--ready-command`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Proposals {
    pub files: Vec<String>,
    pub ready_command: Option<String>,
}

/// A unit, with the variables in its commands replaced.
struct Unit {
    definition: Definition,
    extras: Extras,
}

/// It proposes only what `parts` lacks. The command has passed here.
pub fn proposals(parts: &Parts) -> Proposals {
    let systemd = Units::new(AgentDirs::system().has_systemd);
    let read = |name: &String| {
        let definition = systemd.get(&unit_name(name)).ok().filter(|it| it.load_error.is_none())?;
        let extras = Extras::read(&definition.id).filter(|it| !it.has_own_root)?;
        Some(Unit::new(Definition::clone(&definition), extras))
    };
    let units = Vec::from_iter(parts.units.iter().filter_map(read));
    let (mut found, given) = (Proposals::default(), FileSet::new(&parts.files));
    if given.paths.is_empty() {
        let mount = parts.mount.as_deref().and_then(Mount::parse);
        found.files = files::of(&units, &given, mount.map(|it| it.folder));
    }
    if parts.ready_command.is_none() {
        let mut tests = Vec::new();
        for test in units.iter().filter_map(command::of) {
            tests.extend((!tests.contains(&test)).then_some(test));
        }
        found.ready_command = (!tests.is_empty()).then(|| tests.join(" && "));
    }
    found
}

fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl Unit {
    fn new(mut definition: Definition, mut extras: Extras) -> Unit {
        let files =
            extras.environment_files.iter().filter_map(|it| std::fs::read_to_string(it).ok());
        let text = Vec::from_iter(definition.environment.iter().cloned().chain(files)).join("\n");
        let commands = definition.starts.iter_mut().chain(&mut definition.preparations);
        for command in commands.chain(&mut extras.reloads) {
            *command = command.iter().flat_map(|word| expanded(word, &text)).collect();
        }
        Unit { definition, extras }
    }

    /// `nginx` for `nginx.service` and `nginx@shop.service`.
    fn name(&self) -> &str {
        let id = &self.definition.id;
        let name = id.rsplit_once('.').map_or(&**id, |it| it.0);
        name.split('@').next().unwrap_or(name)
    }

    fn start(&self) -> &[String] {
        self.definition.starts.first().map_or(&[], Vec::as_slice)
    }
}

/// The words for `$NAME` or `${NAME}`. `variables` has one assignment in each line.
fn expanded(word: &str, variables: &str) -> Vec<String> {
    let Some(name) = word.strip_prefix('$').map(|it| it.trim_matches(['{', '}'])) else {
        return vec![word.into()];
    };
    let mut pairs = variables.lines().filter_map(|it| it.split_once('='));
    match pairs.rfind(|it| it.0.trim() == name) {
        Some((_, value)) => {
            value.trim().trim_matches(['"', '\'']).split_whitespace().map(Into::into).collect()
        }
        None if name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_') => Vec::new(),
        None => vec![word.into()],
    }
}
