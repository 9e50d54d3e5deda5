//! The `configure template` level. Templates are combined into a *form*: a text file in which the
//! user fills in values to generate a configuration. `list configs` lists the forms.
//!
//! Source: `spec/crmsh-more.md` §4.6, and crmsh's observed behaviour.

mod form;

use std::path::{Path, PathBuf};

use crate::commands::TemplateCmd as Cmd;
use crate::console;
use crate::editor;
use crate::live;
use crate::outcome::Outcome;
use crate::preferences;
use crate::ra;
use crm_language::InstalledAgents;
use crm_language::session::{Scope, Session};
use crm_language::text;

/// The templates that come with the shell.
const BUILT_IN: &[(&str, &str)] = &[
    ("apache", include_str!("../templates/apache")),
    ("filesystem", include_str!("../templates/filesystem")),
    ("virtual-ip", include_str!("../templates/virtual-ip")),
];

const CRMSH_TEMPLATES: &str = "/usr/share/crmsh/templates";

/// Where forms are kept.
fn folder() -> Result<PathBuf, String> {
    preferences::folder().map(|folder| folder.join("crmconf")).ok_or_else(|| {
        "cannot locate the forms: HOME is not set; set HOME or XDG_CONFIG_HOME".into()
    })
}

fn file(name: &str) -> Result<PathBuf, String> {
    if name.is_empty() || name.starts_with(['.', '-']) || name.contains('/') {
        return Err(format!(
            "`{name}` is not a valid form name: it must not be empty, start with `.` or `-`, or \
             contain `/`"
        ));
    }
    Ok(folder()?.join(name))
}

fn names_in(folder: &Path) -> Vec<String> {
    let files = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut names: Vec<String> =
        files.map(|file| file.file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

fn template(name: &str) -> Option<String> {
    let own = BUILT_IN.iter().find(|(known, _)| *known == name).map(|(_, text)| (*text).to_owned());
    let is_plain = !name.contains('/') && !name.starts_with('.');
    own.or_else(|| {
        std::fs::read_to_string(Path::new(CRMSH_TEMPLATES).join(name)).ok().filter(|_| is_plain)
    })
}

fn read(name: &str) -> Result<String, String> {
    let file = file(name)?;
    std::fs::File::open(&file).and_then(xml::read).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => {
            format!("there is no form {name}; create it with `new {name} TEMPLATE`")
        }
        _ => format!("cannot read {}: {error}", file.display()),
    })
}

/// Runs a command. `current` is the selected form.
pub(crate) fn run(
    current: &mut Option<String>,
    session: &mut Session,
    agents: &InstalledAgents,
    cmd: Cmd,
    name: &str,
    args: &[String],
) -> Outcome {
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let named = |words: &[&str]| -> Result<String, String> {
        let name = words.first().map(|name| (*name).to_owned()).or_else(|| current.clone());
        name.ok_or_else(|| "no form is selected; specify one from `list configs`".into())
    };
    let done = match (cmd, &words[..]) {
        (Cmd::List, [] | ["configs" | "templates"]) => list(words.first().copied()),
        (Cmd::New, [name, rest @ ..]) => {
            new(name, rest).map(|()| *current = Some((*name).to_owned()))
        }
        (Cmd::Load, [name]) => read(name).map(|_| *current = Some((*name).to_owned())),
        (Cmd::Delete, [name] | [name, "force"]) => file(name).and_then(|file| {
            std::fs::remove_file(file)
                .map_err(|error| format!("cannot delete form {name}: {error}"))
        }),
        (Cmd::Edit, [] | [_]) => named(&words).and_then(|name| {
            let text = editor::change(&read(&name)?)?;
            std::fs::write(file(&name)?, text)
                .map_err(|error| format!("cannot save form {name}: {error}"))
        }),
        (Cmd::Show, [] | [_]) => named(&words)
            .and_then(|name| form::filled(&read(&name)?))
            .map(|text| console::out(&text)),
        (Cmd::Apply, words) if words.len() <= 2 => {
            let (scope, rest) = match words {
                ["replace", rest @ ..] => (Scope::All, rest),
                ["update", rest @ ..] => (Scope::Update, rest),
                rest => (Scope::Update, rest),
            };
            let done = named(rest).and_then(|name| form::filled(&read(&name)?)).and_then(|text| {
                let definitions = text::definitions(&text, agents)?;
                session.load(scope, definitions).map_err(|error| error.to_string())
            });
            live::print_notes(session);
            done
        }
        (
            Cmd::Apply | Cmd::Delete | Cmd::Edit | Cmd::List | Cmd::Load | Cmd::New | Cmd::Show,
            _,
        ) => return crate::usage("template", name),
    };
    if let Err(why) = done {
        why.lines().for_each(|line| console::error(&format!("configure.template.{name}: {line}")));
        return Outcome::Failed;
    }
    Outcome::Done
}

fn list(only: Option<&str>) -> Result<(), String> {
    let width = crate::terminal_width();
    if only != Some("configs") {
        let mut names = names_in(Path::new(CRMSH_TEMPLATES));
        names.extend(BUILT_IN.iter().map(|(name, _)| (*name).to_owned()));
        names.sort();
        names.dedup();
        let title = if only.is_none() { "Templates:\n" } else { "" };
        console::out(&format!("{title}{}", ra::columns(&names, width)));
    }
    if only != Some("templates") {
        let title = if only.is_none() { "\nConfigurations:\n" } else { "" };
        console::out(&format!("{title}{}", ra::columns(&names_in(&folder()?), width)));
    }
    Ok(())
}

/// Creates a form: `new NAME TEMPLATE… [params NAME=VALUE…]`.
fn new(name: &str, words: &[&str]) -> Result<(), String> {
    let split = words.iter().position(|word| *word == "params").unwrap_or(words.len());
    let (templates, params) = (&words[..split], words.get(split + 1..).unwrap_or(&[]));
    // With a single argument, the form is named after its template.
    let templates = if templates.is_empty() { &[name] } else { templates };
    let file = file(name)?;
    if file.exists() {
        return Err(format!(
            "form {name} already exists; choose another name, or remove it with `delete {name}`"
        ));
    }
    let mut values = Vec::new();
    for word in params {
        values.push(
            word.split_once('=').ok_or_else(|| format!("expected NAME=VALUE, found `{word}`"))?,
        );
    }
    let mut parts: Vec<(String, String)> = Vec::new();
    for wanted in templates {
        add_with_dependencies(wanted, &mut parts)?;
    }
    let text = form::new(name, &parts, &values)?;
    let named = |error: std::io::Error| format!("cannot create {}: {error}", file.display());
    std::fs::create_dir_all(folder()?).map_err(named)?;
    std::fs::write(&file, text).map_err(named)
}

/// Appends a template's name and text to `parts`, after the templates that it depends on.
fn add_with_dependencies(name: &str, parts: &mut Vec<(String, String)>) -> Result<(), String> {
    if parts.iter().any(|(known, _)| known == name) {
        return Ok(());
    }
    let text = template(name)
        .ok_or_else(|| format!("there is no template {name}; see `list templates`"))?;
    console::info(&format!("pulling in template {name}"));
    // Add it before recursing, so that circular dependencies terminate.
    parts.push((name.to_owned(), text.clone()));
    for line in text.lines().filter_map(|line| line.strip_prefix("%depends_on")) {
        for other in line.split_whitespace() {
            add_with_dependencies(other, parts)?;
        }
    }
    let own = parts.iter().position(|(known, _)| known == name).unwrap_or(0);
    let part = parts.remove(own);
    parts.push(part);
    Ok(())
}
