//! The `cib` level: manages shadow CIBs, which are copies for testing changes.
//! Source: `spec/crmsh-more.md` §4.1.

use std::path::{Path, PathBuf};

use admin::history::records::Node;
use admin::source::{self, CibLocation, OpenMode};
use admin::{plan, shadow};
use xml::Element;

use crate::builtin;
use crate::commands::CibCmd as Cmd;
use crate::console;
use crate::outcome::Outcome;
use crate::ra;

/// Name prefix of shadow CIBs created without a name. They are deleted on commit or exit.
const TEMPORARY_PREFIX: &str = "crmsh_";

/// The name of the CIB in use, as shown in the prompt.
pub(crate) fn in_use(location: &CibLocation) -> String {
    match location.shadow.clone() {
        Some(name) if name.starts_with(TEMPORARY_PREFIX) => "@tmp@".to_owned(),
        Some(name) => name,
        None => location.file.clone().unwrap_or_else(|| "live".into()),
    }
}

fn temporary_name() -> String {
    format!("{TEMPORARY_PREFIX}{}", std::process::id())
}

/// Deletes the shadow CIB that this process created without a name.
pub(crate) fn remove_temporary(location: &CibLocation) {
    // Usually none exists.
    let _ = shadow::remove(location, &temporary_name());
}

pub(crate) fn run(location: &mut CibLocation, cmd: Cmd, name: &str, args: &[String]) -> Outcome {
    if plan::is_dry_run(location) && cmd != Cmd::List {
        console::error(&format!(
            "cib.{name}: not available with --plan, which uses a temporary copy of the CIB; omit \
             --plan"
        ));
        return Outcome::Failed;
    }
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let done = match (cmd, &words[..]) {
        (Cmd::New, words) => new(location, words),
        (Cmd::Use, [] | ["live"]) => {
            location.shadow = None;
            Ok(None)
        }
        (Cmd::Use, [name] | [name, "withstatus"]) => read(location, name).map(|_| {
            location.shadow = Some((*name).to_owned());
            None
        }),
        (Cmd::Commit, [] | [_]) => commit(location, words.first().copied()),
        (Cmd::Diff, []) => {
            // Status 1 only means that there are differences.
            return Outcome::of(matches!(
                builtin::run_tool(location, &["crm_shadow", "--diff"]),
                0 | 1
            ));
        }
        (Cmd::Reset, [name]) => read(location, name)
            .and_then(|_| copy(location, name))
            .map(|()| Some(format!("copied live CIB to {name}"))),
        (Cmd::Delete, [name]) if location.shadow.as_deref() == Some(*name) => {
            Err(format!("{name} shadow CIB is in use"))
        }
        (Cmd::Delete, [name]) => shadow::remove(location, name)
            .map_err(|error| error.to_string())
            .map(|()| Some(format!("{name} shadow CIB deleted"))),
        (Cmd::List, []) => {
            console::out(&ra::columns(&shadow::names(location), crate::terminal_width()));
            Ok(None)
        }
        (Cmd::Import, [input] | [input, _]) => import(location, input, words.get(1).copied()),
        (
            Cmd::Commit | Cmd::Delete | Cmd::Diff | Cmd::Import | Cmd::List | Cmd::Reset | Cmd::Use,
            _,
        ) => return crate::usage("cib", name),
    };
    match done {
        Ok(message) => {
            message.iter().for_each(|text| console::info(&format!("cib.{name}: {text}")));
            Outcome::Done
        }
        Err(why) => {
            console::error(&format!("cib.{name}: {why}"));
            Outcome::Failed
        }
    }
}

fn read(location: &CibLocation, name: &str) -> Result<Element, String> {
    shadow::read(location, name).map_err(|error| match error {
        shadow::ShadowError::ReadFailed(_, cib::ResultCode::ENOENT) => {
            format!("{name}: no such shadow CIB")
        }
        error => error.to_string(),
    })
}

/// On success, the message to print, if any.
type CommandResult = Result<Option<String>, String>;

fn new(location: &mut CibLocation, words: &[&str]) -> CommandResult {
    const OPTIONS: [&str; 3] = ["withstatus", "force", "empty"];
    // Some scripts write `--force` instead of `force`.
    let words: Vec<&str> =
        words.iter().map(|word| word.strip_prefix("--").unwrap_or(word)).collect();
    let has = |option: &str| words.contains(&option);
    let names: Vec<&str> = words.iter().copied().filter(|word| !OPTIONS.contains(word)).collect();
    let name = match names[..] {
        [] => temporary_name(),
        ["live"] => return Err("Shadow name 'live' is not allowed".into()),
        [name] if is_name(name) => name.to_owned(),
        [name] => {
            return Err(format!(
                "`{name}` is not a valid shadow CIB name; use one that has no `/` and does not \
                 start with `-` or `.`"
            ));
        }
        [_, more, ..] => {
            return Err(format!(
                "unexpected argument `{more}`; expected one name and any of {}",
                OPTIONS.join(", ")
            ));
        }
    };
    if shadow::names(location).contains(&name) && !has("force") {
        return Err(format!(
            "a shadow CIB {name} exists already; select it with `cib use {name}` or overwrite it \
             with `cib new {name} force`"
        ));
    }
    if has("empty") {
        // The cluster could not commit a shadow CIB with a newer schema than its nodes support.
        let real = location.open_real("crm", OpenMode::ReadOnly).and_then(|mut it| it.document());
        let schema = real.as_ref().ok().and_then(|cib| cib.get("validate-with"));
        let empty = source::empty_cib(schema)
            .or_else(|| source::empty_cib(None))
            .ok_or("cannot create an empty CIB: no schema is available; please report this bug")?;
        shadow::save(location, &name, &empty).map_err(|error| error.to_string())?;
    } else {
        copy(location, &name)?;
    }
    location.shadow = Some(name.clone());
    Ok(Some(format!("{name} shadow CIB created")))
}

/// Whether `name` is a plain file name that stays inside the shadow directory.
fn is_name(name: &str) -> bool {
    !name.is_empty() && !name.starts_with(['-', '.']) && !name.contains(['/', '\0'])
}

/// Copies the live CIB (or `CIB_file`) to a shadow CIB, even if another shadow is in use.
fn copy(location: &CibLocation, name: &str) -> Result<(), String> {
    let document =
        location.open_real("crm", OpenMode::ReadOnly).and_then(|mut real| real.document());
    let document = document.map_err(|rc| {
        format!(
            "cannot read the cluster's CIB: {rc}; `crm cluster status` shows whether the \
             cluster is running"
        )
    })?;
    shadow::save(location, name, &document).map_err(|error| error.to_string())
}

fn commit(location: &mut CibLocation, name: Option<&str>) -> CommandResult {
    let in_use = location.shadow.clone();
    let Some(name) = name.map(str::to_owned).or_else(|| in_use.clone()) else {
        return Err("There is nothing to commit".into());
    };
    shadow::commit(location, "crm", &name, false)
        .map_err(|error| format!("failed to commit the {name} shadow CIB: {error}"))?;
    if name.starts_with(TEMPORARY_PREFIX) {
        if in_use.as_ref() == Some(&name) {
            location.shadow = None;
        }
        shadow::remove(location, &name).map_err(|error| error.to_string())?;
    }
    Ok(Some(format!("committed '{name}' shadow CIB to the cluster")))
}

/// Creates a shadow CIB from a scheduler input, including its status, and switches to it.
fn import(location: &mut CibLocation, input: &str, name: Option<&str>) -> CommandResult {
    let path = match input.parse::<u64>() {
        Ok(number) => input_by_number(number)?,
        Err(_) if Path::new(input).is_file() => PathBuf::from(input),
        Err(_) => return Err(format!("{input}: no such file")),
    };
    let document = read_input(&path)?;
    let file = path.file_name().unwrap_or_default().to_string_lossy();
    let name = name.unwrap_or_else(|| file.split('.').next().unwrap_or(&file));
    save_shadow(location, name, &document)?;
    location.shadow = Some(name.to_owned());
    Ok(Some(format!("{name} shadow CIB created from {}", path.display())))
}

/// Reads a CIB from a file, such as a scheduler input.
pub(crate) fn read_input(path: &Path) -> Result<Element, String> {
    let named = |why: String| format!("{}: {why}", path.display());
    let text = source::read_file(&path.to_string_lossy()).map_err(|e| named(e.to_string()))?;
    let document = xml::parse(&text).map_err(|error| named(error.to_string()))?;
    if document.name() != "cib" {
        return Err(named(format!("expected <cib>, found <{}>", document.name())));
    }
    Ok(document)
}

pub(crate) fn save_shadow(
    location: &CibLocation,
    name: &str,
    document: &Element,
) -> Result<(), String> {
    if !is_name(name) || name == "live" {
        return Err(format!(
            "`{name}` is not a valid shadow CIB name; use one that is not `live`, has no `/` and \
             does not start with `-` or `.`"
        ));
    }
    shadow::save(location, name, document).map_err(|error| error.to_string())
}

/// Finds the local scheduler input file with this sequence number.
fn input_by_number(number: u64) -> Result<PathBuf, String> {
    let all = Node::of_host(base::paths::root(), "").inputs;
    let has_number = |name: &str| admin::history::records::number_of(name) == Some(number);
    let found: Vec<_> = all.into_iter().filter(|input| has_number(&input.name)).collect();
    match &found[..] {
        [] => Err(format!("no {number} pe input file")),
        [one] => Ok(one.path.clone()),
        many => {
            let names: Vec<&str> = many.iter().map(|input| input.name.as_str()).collect();
            Err(format!("more than one {number} pe input file: {}", names.join(", ")))
        }
    }
}
