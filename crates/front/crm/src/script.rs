//! The `script` level: cluster scripts, which set up a service on all nodes and configure its
//! resources.
//! Source: `spec/crmsh-more.md` §4.5, and crmsh's observed behaviour.

mod fill;
mod model;
mod perform;
mod when;

use std::path::{Path, PathBuf};

use admin::source::CibLocation;
use serde_json::{Value, json};
use yaml_rust2::{Yaml, YamlLoader};

use crate::commands::ScriptCmd as Cmd;
use crate::console;
use crate::outcome::Outcome;
use crate::preferences;
use crm_language::InstalledAgents;
use fill::{FilledScript, PlannedAction};
use model::{Parameter, Script, Step};
use perform::Crm;

/// The scripts that come with the shell.
const BUILT_IN: &[(&str, &str)] = &[
    ("virtual-ip", include_str!("../scripts/virtual-ip.yml")),
    ("web-server", include_str!("../scripts/web-server.yml")),
];

/// Maximum line length of descriptions.
const LINE_WIDTH: usize = 78;

/// The search path for scripts. The first match wins.
#[derive(Debug, Clone, Default)]
pub struct SearchPath {
    /// The directories given with `--scriptdir`.
    pub named: Vec<PathBuf>,
}

impl SearchPath {
    fn all(&self) -> Vec<PathBuf> {
        let user = preferences::folder().map(|folder| folder.join("scripts"));
        let crmsh = PathBuf::from("/usr/share/crmsh/scripts");
        self.named.iter().cloned().chain(user).chain([crmsh]).collect()
    }

    /// Returns a script's text and, unless it is built in, its directory.
    fn find(&self, name: &str) -> Option<(String, Option<PathBuf>)> {
        if name.contains('/') || name.starts_with('.') {
            return None;
        }
        let mut folders = self.all().into_iter().map(|folder| folder.join(name));
        let found = folders.find_map(|folder| {
            let file = std::fs::File::open(folder.join("main.yml")).ok()?;
            Some((xml::read(file).ok()?, Some(folder)))
        });
        found.or_else(|| {
            let own = BUILT_IN.iter().find(|(known, _)| *known == name);
            own.map(|(_, text)| ((*text).to_owned(), None))
        })
    }

    fn names(&self) -> Vec<String> {
        let mut names: Vec<String> = BUILT_IN.iter().map(|(name, _)| (*name).to_owned()).collect();
        for folder in self.all() {
            let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
            let scripts = entries.filter(|entry| entry.path().join("main.yml").is_file());
            names.extend(scripts.map(|entry| entry.file_name().to_string_lossy().into_owned()));
        }
        names.sort();
        names.dedup();
        names
    }
}

/// The context needed to load and run scripts.
pub(crate) struct ScriptRunner<'a> {
    pub(crate) location: &'a CibLocation,
    pub(crate) search_path: &'a SearchPath,
    pub(crate) agents: &'a InstalledAgents,
    /// Runs a crm command.
    pub(crate) crm: Crm<'a>,
}

impl ScriptRunner<'_> {
    fn load(&self, name: &str) -> Result<Script, String> {
        model::load(name, &|name| self.search_path.find(name), self.agents)
    }

    pub(crate) fn run(&mut self, cmd: Cmd, name: &str, args: &[String]) -> Outcome {
        let words: Vec<&str> = args.iter().map(String::as_str).collect();
        let done = match (cmd, &words[..]) {
            (Cmd::List, []) => Ok(self.list(false)),
            (Cmd::List, ["all"]) => Ok(self.list(true)),
            (Cmd::List, ["names"] | ["all", "names"] | ["names", "all"]) => {
                self.search_path.names().iter().for_each(|name| console::out(&format!("{name}\n")));
                Ok(true)
            }
            (Cmd::Show, [script]) => self.load(script).map(|script| print_script(&script, false)),
            (Cmd::Show, [script, "all"]) => {
                self.load(script).map(|script| print_script(&script, true))
            }
            (Cmd::Verify, [script, values @ ..]) => {
                self.filled(script, values).map(|filled| print_actions(&filled))
            }
            (Cmd::Run, [script, values @ ..]) => self.perform(script, values),
            (Cmd::Json, [request]) => {
                self.json_reply(request).iter().for_each(|line| console::out(&format!("{line}\n")));
                Ok(true)
            }
            (Cmd::Json | Cmd::List | Cmd::Run | Cmd::Show | Cmd::Verify, _) => {
                return crate::usage("script", name);
            }
        };
        match done {
            Ok(ok) => Outcome::of(ok),
            Err(why) => {
                console::error(&format!("script.{name}: {why}"));
                Outcome::Failed
            }
        }
    }

    /// Loads a script and substitutes the `NAME=VALUE` words into it.
    fn filled(&self, script: &str, values: &[&str]) -> Result<FilledScript, String> {
        let mut pairs = Vec::new();
        for word in values {
            let pair = word
                .split_once('=')
                .ok_or_else(|| format!("expected NAME=VALUE, found `{word}`"))?;
            pairs.push((pair.0.to_owned(), pair.1.to_owned()));
        }
        fill::fill(&self.load(script)?, &pairs)
    }

    fn perform(&mut self, script: &str, values: &[&str]) -> Result<bool, String> {
        let loaded = self.load(script)?;
        let filled = self.filled(script, values)?;
        if filled.dry_run {
            return Ok(print_actions(&filled));
        }
        console::info(&loaded.short);
        perform::run_all(
            self.location,
            &filled,
            loaded.folder.as_deref(),
            &mut self.crm,
            &mut |title, _| console::info(title),
        )
        .map(|()| true)
    }

    /// Lists scripts by category. The category "Script" holds helpers, which are listed only with
    /// `all`. Always returns `true`, the command's success.
    fn list(&self, all: bool) -> bool {
        let mut found: Vec<(String, String, String)> = Vec::new();
        for name in self.search_path.names() {
            match self.load(&name) {
                Ok(script) => found.push((script.category, name, script.short)),
                Err(why) => console::warning(&format!("{name}: {why}")),
            }
        }
        found.sort();
        let mut last = String::new();
        for (category, name, short) in found {
            if !all && category.eq_ignore_ascii_case("script") {
                continue;
            }
            if category != last {
                console::out(&format!(
                    "{}{category}:\n\n",
                    if last.is_empty() { "" } else { "\n" }
                ));
                last = category;
            }
            console::out(&format!("{name:<16} {short}\n"));
        }
        true
    }

    /// Handles `script json`. The reply has one JSON object per line.
    fn json_reply(&mut self, request: &str) -> Vec<String> {
        let answers = self
            .run_json_request(request)
            .unwrap_or_else(|why| vec![json!({ "error": why.as_str() })]);
        // JSON strings cannot contain raw newlines, so trimming removes only indentation.
        let line =
            |json: Value| base::json::pretty(&json).lines().map(str::trim).collect::<String>();
        answers.into_iter().map(line).collect()
    }

    /// Executes a JSON request, `[COMMAND, SCRIPT, {NAME: VALUE, …}]`, and returns the reply
    /// objects.
    fn run_json_request(&mut self, request: &str) -> Result<Vec<Value>, String> {
        // JSON is a subset of YAML.
        let read = |text: &str| YamlLoader::load_from_str(text).map_err(|error| error.to_string());
        let mut parsed = read(request)?;
        // crmsh requires the request to be quoted twice; accept that too.
        if let Some(inner) = parsed.first().and_then(Yaml::as_str).map(str::to_owned) {
            parsed = read(&inner)?;
        }
        let list = parsed
            .first()
            .and_then(Yaml::as_vec)
            .ok_or("expected a list, such as [\"show\", \"SCRIPT\"]")?;
        let word = |at: usize| list.get(at).and_then(Yaml::as_str);
        let values = || -> Vec<(String, String)> {
            let values = list.get(2).and_then(Yaml::as_hash);
            let pairs = values.into_iter().flatten();
            pairs
                .filter_map(|(key, value)| Some((model::scalar(key)?, model::scalar(value)?)))
                .collect()
        };
        match (word(0), word(1)) {
            (Some("list"), _) => Ok(self
                .search_path
                .names()
                .into_iter()
                .map(|name| match self.load(&name) {
                    Ok(script) => json!({
                        "name": name.as_str(),
                        "shortdesc": script.short.as_str(),
                        "longdesc": script.long.as_str(),
                        "category": script.category.to_lowercase().as_str(),
                    }),
                    Err(why) => json!({
                        "name": name.as_str(),
                        "error": why.as_str(),
                    }),
                })
                .collect()),
            (Some("show"), Some(name)) => {
                let script = self.load(name)?;
                Ok(vec![json!({
                    "name": name,
                    "shortdesc": script.short.as_str(),
                    "longdesc": script.long.as_str(),
                    "category": script.category.to_lowercase().as_str(),
                    "steps": Value::from_iter(script.steps.iter().map(step_json)),
                })])
            }
            (Some("verify"), Some(name)) => {
                let filled = fill::fill(&self.load(name)?, &values())?;
                Ok(filled.actions.iter().map(action_json).collect())
            }
            (Some("run"), Some(name)) => {
                let script = self.load(name)?;
                let filled = fill::fill(&script, &values())?;
                if filled.dry_run {
                    return Ok(filled.actions.iter().map(action_json).collect());
                }
                let mut replies = Vec::new();
                let done = perform::run_all(
                    self.location,
                    &filled,
                    script.folder.as_deref(),
                    &mut self.crm,
                    &mut |title, output| {
                        replies.push(json!({
                            "shortdesc": title,
                            "rc": true,
                            "output": output,
                        }));
                    },
                );
                if let Err(why) = done {
                    replies.push(json!({ "error": why.as_str() }));
                }
                Ok(replies)
            }
            (Some(other), _) => Err(format!("Unknown command: {other}")),
            (None, _) => {
                Err("expected a list that begins with a command: list, show, verify or run".into())
            }
        }
    }
}

fn parameter_json(parameter: &Parameter) -> Value {
    let mut object = json!({
        "name": parameter.path,
        "type": parameter.kind,
        "required": parameter.required,
        "unique": parameter.unique,
        "advanced": parameter.advanced,
        "shortdesc": parameter.short,
        "longdesc": parameter.long,
    });
    for (name, value) in [("value", &parameter.default), ("example", &parameter.example)] {
        if let Some(value) = value {
            object[name] = json!(value);
        }
    }
    object
}

fn step_json(step: &Step) -> Value {
    json!({
        "name": step.prefix.as_str(),
        "shortdesc": step.title.as_str(),
        "required": step.required,
        "parameters": Value::from_iter(step.parameters.iter().map(parameter_json)),
        "steps": Value::from_iter(step.steps.iter().map(step_json)),
    })
}

fn action_json(action: &PlannedAction) -> Value {
    json!({
        "shortdesc": action.title.as_str(),
        "longdesc": action.long.as_str(),
        "text": action.text().as_str(),
        "nodes": action.nodes.as_deref().unwrap_or(""),
    })
}

/// Prints a script's description and parameters, with `all` also the advanced ones. Always returns
/// `true`, the command's success.
fn print_script(script: &Script, all: bool) -> bool {
    let mut text = format!("{} ({})\n{}\n\n", script.name, script.category, script.short);
    if !script.long.is_empty() {
        text.push_str(&format!("{}\n\n", wrapped(&script.long)));
    }
    for (n, step) in script.steps.iter().enumerate() {
        show_step(&mut text, &format!("{}.", n + 1), step, all);
    }
    console::out(&text);
    true
}

/// Wraps text at [`LINE_WIDTH`].
fn wrapped(text: &str) -> String {
    let mut wrapped = String::new();
    let mut width = 0;
    for piece in text.split_inclusive([' ', '\n']) {
        if width + piece.trim_end().chars().count() > LINE_WIDTH {
            wrapped.truncate(wrapped.trim_end_matches(' ').len());
            wrapped.push('\n');
            width = 0;
        }
        wrapped.push_str(piece);
        width = if piece.ends_with('\n') { 0 } else { width + piece.chars().count() };
    }
    wrapped
}

fn show_step(text: &mut String, number: &str, step: &Step, all: bool) {
    let optional = if step.required { "" } else { " (optional)" };
    text.push_str(&format!("{number} {}{optional}\n\n", step.title));
    for parameter in step.parameters.iter().filter(|parameter| all || !parameter.advanced) {
        text.push_str(&format!("  {}", parameter.path));
        if parameter.required && parameter.default.is_none() {
            text.push_str(" (required)");
        }
        if parameter.unique {
            text.push_str(" (unique)");
        }
        if let Some(default) = &parameter.default {
            text.push_str(&format!(" (default: '{default}')"));
        }
        text.push_str(&format!("\n      {}\n", parameter.short));
    }
    if !step.parameters.is_empty() {
        text.push('\n');
    }
    for (n, inner) in step.steps.iter().enumerate() {
        show_step(text, &format!("{number}{}.", n + 1), inner, all);
    }
}

/// Prints the actions that a script would run. Always returns `true`, the command's success.
fn print_actions(filled: &FilledScript) -> bool {
    for (n, action) in filled.actions.iter().enumerate() {
        let mut page = format!("{}. {}\n\n", n + 1, action.title);
        for text in [&action.long, &action.text()].into_iter().filter(|text| !text.is_empty()) {
            page.extend(text.lines().map(|line| format!("\t{line}\n")));
            page.push('\n');
        }
        console::out(&page);
    }
    true
}

/// Parses the argument of `--scriptdir`.
pub(crate) fn parse_search_path(list: &str) -> SearchPath {
    SearchPath {
        named: list
            .split(';')
            .filter(|name| !name.is_empty())
            .map(|name| Path::new(name).into())
            .collect(),
    }
}
