//! Checks what a systemd unit needs.

use std::collections::BTreeSet;
use std::time::Duration;

use agents::unit::Definition;
use agents::units::Units;
use status::readiness::CheckResult::{Fails, Passed, Risk, Unchecked};
use status::readiness::{Access, Note};

use crate::files::{self, Surroundings, guess, is_below};
use crate::results::Results;
use crate::unit_extras::Extras;
use crate::{Resource, commands, validation};

/// A service usually reads such files, and does not create them.
const INPUT_ENDINGS: &str = "cfg cnf conf crt env ini jar js key pem pl py rb sh toml yaml yml";
/// What is missing here is usually created at the start.
const VOLATILE: [&str; 7] =
    ["/run", "/var/run", "/tmp", "/var/tmp", "/var/log", "/var/lock", "/dev"];
/// A service usually writes to what it names here.
const DATA: [&str; 5] = ["/srv", "/var/cache", "/var/lib", "/var/log", "/var/spool"];

/// Checks a unit, and the services that it requires.
pub(crate) fn check(
    units: &Units,
    name: &str,
    around: Surroundings<'_>,
    results: &Results,
) -> Vec<Note> {
    let (mut found, mut seen, mut open) = (Vec::new(), BTreeSet::new(), vec![name.to_owned()]);
    while let Some(name) = open.pop() {
        let unit = match units.get(&name) {
            Ok(unit) => unit,
            Err(why) => return vec![Unchecked.note(format!("the unit {name}: {why}"))],
        };
        let is_own = |it: &&String| {
            [".service", ".socket"].iter().any(|end| it.ends_with(end))
                && !it.starts_with("systemd-")
        };
        let required = unit.required.iter().filter(is_own);
        let maker = required.clone().find(|it| units.get(it).is_ok_and(|it| it.is_oneshot));
        let unmounted = |name: &String| {
            let (_, folder) = units.get(name).ok().filter(|it| !it.is_active)?.mount.clone()?;
            Some((folder.into(), name.clone()))
        };
        let own = unit.required.iter().filter(|it| it.ends_with(".mount")).filter_map(unmounted);
        let mounts = &Vec::from_iter(around.mounts.iter().cloned().chain(own));
        let around = Surroundings { maker: around.maker.or(maker.map(|it| &**it)), mounts };
        let extras = unit.has_own_mounts.then(|| Extras::read(&name)).flatten();
        let notes = needs(&name, &unit, extras.as_ref(), around, results);
        // A required unit whose condition is false is skipped.
        let is_first = seen.is_empty() || unit.load_error.is_some();
        found.extend(notes.into_iter().map(|it| if is_first { it } else { guess(it) }));
        seen.insert(name);
        open.extend(required.filter(|it| !seen.contains(*it)).cloned());
    }
    found
}

/// The absolute paths in arguments such as `--config=/etc/a.conf`, except after `>`.
pub(crate) fn paths_in(text: &str) -> impl Iterator<Item = &str> + Clone {
    let words =
        text.split('>').take(1).flat_map(|it| it.split([' ', '\t', '=', ',', ';', '"', '\'']));
    words.filter(|it| it.starts_with('/') && !it.contains(['$', '*', '%', ':', '{', '(', ')']))
}

pub(crate) fn has_input_ending(path: &str) -> bool {
    path.rsplit_once('.').is_some_and(|(_, end)| INPUT_ENDINGS.split(' ').any(|it| it == end))
}

/// The files in the working folder that a command names, as in `python3 app.py`.
fn relative_inputs(unit: &Definition) -> Vec<String> {
    let Some(folder) = &unit.working_folder else { return Vec::new() };
    let is_input = |pair: &&[String]| {
        let is_script =
            commands::INTERPRETERS.iter().any(|it| pair[0].rsplit('/').next() == Some(it));
        !pair[1].starts_with(['/', '-'])
            && !pair[1].contains([' ', '=', '$', ':', '*'])
            && (is_script || has_input_ending(&pair[1]))
    };
    let pairs = unit.starts.iter().flat_map(|it| it.windows(2));
    pairs.filter(is_input).map(|pair| format!("{folder}/{}", pair[1])).collect()
}

/// A note if the unit's user cannot read this file.
pub(crate) fn denial(unit: &Definition, path: &str, around: Surroundings<'_>) -> Option<Note> {
    let user = unit.user.as_ref().filter(|_| around.hidden(path).is_none())?;
    let note = || guess(Fails.note(format!("the user {user} cannot read {path}")));
    files::is_denied(path, Access::Read, user, &unit.groups).then(note)
}

/// A note if the unit's user cannot write here. It counts only if the user can on the active node.
fn write_denial(unit: &Definition, path: &str, around: Surroundings<'_>) -> Option<Note> {
    let user = unit.user.as_ref().filter(|_| around.hidden(path).is_none())?;
    let text = format!("whether it writes to {path}, which the user {user} cannot do on this node");
    files::is_denied(path, Access::Write, user, &unit.groups)
        .then(|| Note { is_guess: true, ..Unchecked.note(text) })
}

pub(crate) fn needs(
    name: &str,
    unit: &Definition,
    extras: Option<&Extras>,
    around: Surroundings<'_>,
    results: &Results,
) -> Vec<Note> {
    match unit.load_error.as_deref() {
        None => {}
        Some("not-found") => return vec![Fails.note(format!("no unit {name}"))],
        Some("masked") => return vec![Fails.note(format!("the unit {name} is masked"))],
        Some(_) => {
            return vec![Fails.note(format!("the unit {name} is invalid; see `systemctl status`"))];
        }
    }
    let mut found = Vec::from_iter(unit.user.as_deref().map(files::user));
    found.extend(unit.groups.iter().map(|it| files::group(it)));
    if unit.has_own_mounts && extras.is_none_or(|it| it.has_own_root) {
        found.push(Unchecked.note(format!("the files of {name}, which has its own mounts")));
        return found;
    }
    let sources = extras.iter().flat_map(|it| &it.bind_sources);
    let sources = sources.filter(|it| !is_below(it, &VOLATILE) && !is_below(it, &unit.created));
    found.extend(sources.map(|it| around.file(it)));
    let targets = extras.iter().flat_map(|it| &it.bind_targets);
    let own = targets.map(|it| (files::resolved(it), format!("{it} of {name}")));
    let mounts = &Vec::from_iter(around.mounts.iter().cloned().chain(own));
    let around = Surroundings { mounts, ..around };
    for program in &unit.programs {
        found.push(match around.program(program) {
            note if note.verdict != Passed || !program.starts_with('/') => note,
            // The unit's environment may name more folders.
            _ => {
                let user = unit.user.as_deref();
                guess(results.get((program, user), || validation::of_libraries(program, user)))
            }
        });
    }
    let is_created = |path: &str| {
        let is_folder = |it: &String| it.starts_with("/etc") && it != path;
        is_below(path, &VOLATILE)
            || unit.created.iter().any(|it| is_below(path, &[it]) && !is_folder(it))
    };
    found.extend(unit.paths.iter().filter(|it| !is_created(it)).map(|it| around.file(it)));
    let folder = unit.working_folder.as_ref().filter(|it| !is_created(it));
    found.extend(folder.and_then(|it| denial(unit, it, around)));
    found.extend(folder.and_then(|it| write_denial(unit, it, around)));
    // systemd opens these files before it runs any command of the unit.
    let outputs = unit.outputs.iter().filter_map(|it| Some(it.rsplit_once('/')?.0));
    let is_needed = |it: &&str| !it.is_empty() && !is_below(it, &unit.created);
    found.extend(outputs.filter(is_needed).map(|it| around.file(it)));
    for command in unit.starts.iter().chain(&unit.preparations) {
        if let [shell, option, line, ..] = &command[..]
            && shell.ends_with("sh")
            && option == "-c"
        {
            let notes = commands::check(line, around).into_iter();
            found.extend(notes.filter(|it| it.verdict == Fails).map(guess));
        }
    }
    let is_test = |it: &&Vec<String>| {
        it.iter().any(|it| it.ends_with("test") || it.contains("check") || it == "-t")
    };
    let (tests, makers): (Vec<_>, Vec<_>) = unit.preparations.iter().partition(is_test);
    let words = unit.starts.iter().chain(tests).flatten().chain(&unit.environment);
    let relative = relative_inputs(unit);
    let paths = words.flat_map(|it| paths_in(it)).chain(relative.iter().map(String::as_str));
    let is_data = |it: &&str| {
        is_below(it, &DATA)
            && !is_below(it, &unit.created)
            && !has_input_ending(it)
            && makers.is_empty()
    };
    found.extend(paths.clone().filter(is_data).filter_map(|it| write_denial(unit, it, around)));
    for path in paths.filter(|it| !is_created(it)) {
        let is_input = is_below(path, &["/etc", "/usr"]) && !unit.is_oneshot
            || has_input_ending(path)
            || relative.iter().any(|it| it == path);
        let is_input = is_input && !makers.iter().copied().flatten().any(|it| it.contains(path));
        let note = around.file(path);
        found.push(match (note.verdict, denial(unit, path, around)) {
            (Passed, Some(denial)) => denial,
            _ if unit.programs.iter().any(|it| it == path) => continue,
            (Fails, _) if !is_input => Note {
                is_guess: true,
                ..Unchecked.note(format!("whether it creates {path}, which is missing"))
            },
            _ => guess(note),
        });
    }
    found
}

/// What does not prevent a start, but does harm if a start or a stop is slow.
pub(crate) fn risks(name: &str, units: &Units, it: &Resource) -> Vec<Note> {
    let Ok(unit) = units.get(name) else { return Vec::new() };
    let (config, mut found) = (&it.config, Vec::new());
    // A unit of type oneshot has no start timeout by default.
    let start = unit.start_timeout.filter(|it| *it != Duration::MAX);
    for (task, setting, own, limit, effect) in [
        ("stop", "TimeoutStopSec", unit.stop_timeout, config.stop_timeout, "gets the node fenced"),
        ("start", "TimeoutStartSec", start, config.start_timeout, "fails"),
    ] {
        // No timeout can match infinity, so any that an administrator has raised will do.
        let needed = |own| if own == Duration::MAX { Duration::from_secs(60) } else { own };
        let Some(own) = own.filter(|it| config.is_allowed && needed(*it) > limit) else { continue };
        let value =
            if own == Duration::MAX { "infinity".into() } else { own.as_secs().to_string() };
        found.push(Risk.note(format!(
            "{name} has {setting}={value}, but a {task} that takes over {} s {effect}; set `op \
             {task} timeout={}s` or more",
            limit.as_secs(),
            needed(own).as_secs().saturating_add(10)
        )));
    }
    found
}
