//! Substitutes parameter values into a script, producing the actions to run.

use std::collections::BTreeMap;

use super::model::{Action, ActionKind, Parameter, Script, Step};
use super::when;

/// Maximum nesting of defaults that refer to other defaults. It breaks cycles.
const MAX_DEPTH: usize = 8;

/// Parameters that every script accepts without declaring them.
const COMMON: &[&str] =
    &["action", "dry_run", "nodes", "port", "statefile", "sudo", "timeout", "user"];

/// An action with all values substituted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlannedAction {
    pub title: String,
    /// The long description.
    pub long: String,
    /// The nodes to run on: a list of names, `local` or `all`. `None` means all.
    pub nodes: Option<String>,
    pub kind: ActionKind,
}

impl PlannedAction {
    /// Describes the action for `script verify`.
    pub fn text(&self) -> String {
        match &self.kind {
            ActionKind::Cib(text)
            | ActionKind::Crm(text)
            | ActionKind::Call(text)
            | ActionKind::Install(text) => text.clone(),
            ActionKind::Service(services) => {
                let lines = services.iter().map(|(name, verb)| format!("{name} -> {verb}"));
                lines.collect::<Vec<_>>().join("\n")
            }
            ActionKind::Copy { from, to, .. } => format!("{from} -> {to}"),
            // `Agent` actions have already been converted to `Cib` actions.
            ActionKind::Program(_) | ActionKind::Agent { .. } => String::new(),
        }
    }

    fn default_title(&self) -> &'static str {
        match self.kind {
            ActionKind::Cib(_) | ActionKind::Agent { .. } => "Configure cluster resources",
            ActionKind::Crm(_) => "Run crm command",
            ActionKind::Call(_) => "Run shell command",
            ActionKind::Install(_) => "Install packages",
            ActionKind::Service(_) => "Manage system services",
            ActionKind::Copy { .. } => "Install file on nodes",
            ActionKind::Program(_) => "Run program of the script",
        }
    }
}

/// A script with all values substituted.
#[derive(Debug, Clone, Default)]
pub struct FilledScript {
    pub actions: Vec<PlannedAction>,
    /// The values to substitute into the script's template files.
    pub values: BTreeMap<String, String>,
    /// Whether `dry_run` is set.
    pub dry_run: bool,
}

/// Resolves parameter names to values.
struct Values<'a> {
    parameters: Vec<&'a Parameter>,
    agents: &'a [(String, Action)],
    given: BTreeMap<String, String>,
    /// The name prefixes of optional steps that were omitted.
    absent: Vec<String>,
}

/// Substitutes values into a script. Fails if a parameter is missing, unknown or of the wrong type.
pub fn fill(script: &Script, pairs: &[(String, String)]) -> Result<FilledScript, String> {
    let mut parameters = Vec::new();
    script.steps.iter().for_each(|step| collect_parameters(step, &mut parameters));
    let mut given = BTreeMap::new();
    let mut common = BTreeMap::new();
    for (name, value) in pairs {
        match resolve_name(&parameters, name) {
            Some(path) => _ = given.insert(path, value.clone()),
            None if COMMON.contains(&name.as_str()) => _ = common.insert(name.as_str(), value),
            None => return Err(format!("Unknown parameter {name}")),
        }
    }
    let mut absent = Vec::new();
    script.steps.iter().for_each(|step| collect_omitted(step, &given, &mut absent));
    let values = Values { parameters, agents: &script.agents, given, absent };
    let is_required = |one: &&&Parameter| one.required && !values.is_absent(&one.path);
    let missing: Vec<&str> = values
        .parameters
        .iter()
        .filter(is_required)
        .filter(|one| values.value_of(one, 0).is_none_or(|value| value.is_empty()))
        .map(|one| one.path.as_str())
        .collect();
    if !missing.is_empty() {
        return Err(format!("Missing required parameter(s): {}", missing.join(", ")));
    }
    let mut all = BTreeMap::new();
    for one in &values.parameters {
        if let Some(value) = values.value_of(one, 0) {
            check(one, &value)?;
            all.insert(one.path.clone(), value);
        }
    }
    let nodes = common.get("nodes").map(|nodes| (*nodes).clone());
    let mut actions = Vec::new();
    for action in &script.actions {
        if values.is_absent(&format!("{}:", action.scope)) {
            continue;
        }
        if let Some(condition) = &action.when
            && !when::evaluate(condition, &|name| values.find(&action.scope, name))?
        {
            continue;
        }
        let planned = values.planned(action, nodes.as_deref());
        if planned.kind != ActionKind::Cib(String::new()) {
            actions.push(planned);
        }
    }
    let dry_run = common.get("dry_run").and_then(|value| scheduler::text::parse_bool(value));
    Ok(FilledScript {
        actions: merge_cib_actions(actions),
        values: all,
        dry_run: dry_run.unwrap_or(false),
    })
}

/// Substitutes values into one of the script's template files.
pub fn fill_file(text: &str, values: &BTreeMap<String, String>) -> String {
    render(text, &|name| values.get(name).cloned())
}

fn collect_parameters<'a>(step: &'a Step, all: &mut Vec<&'a Parameter>) {
    all.extend(&step.parameters);
    step.steps.iter().for_each(|inner| collect_parameters(inner, all));
}

/// Finds a parameter by its full name or an unambiguous abbreviation.
fn resolve_name(parameters: &[&Parameter], name: &str) -> Option<String> {
    let exact = parameters.iter().find(|one| one.path == name);
    let mut others = parameters.iter().filter(|one| is_short_for(name, &one.path));
    let only = exact.or_else(|| others.next().filter(|_| others.next().is_none()))?;
    Some(only.path.clone())
}

/// Whether `name` abbreviates `path` by omitting components other than the last, such as `vip:ip`
/// for `vip:address:ip`.
fn is_short_for(name: &str, path: &str) -> bool {
    let mut parts = path.split(':');
    let is_last_same = name.rsplit(':').next() == path.rsplit(':').next();
    is_last_same && name.split(':').all(|wanted| parts.any(|part| part == wanted))
}

/// Adds to `absent` the name prefix of each optional step for which no value was given.
fn collect_omitted(step: &Step, given: &BTreeMap<String, String>, absent: &mut Vec<String>) {
    let start = format!("{}:", step.prefix);
    if !step.required
        && !step.prefix.is_empty()
        && !given.keys().any(|name| name.starts_with(&start))
    {
        absent.push(start);
    } else {
        step.steps.iter().for_each(|inner| collect_omitted(inner, given, absent));
    }
}

/// Checks that a value has the parameter's type.
fn check(parameter: &Parameter, value: &str) -> Result<(), String> {
    let (is_valid, kind) = match parameter.kind.as_str() {
        _ if value.is_empty() => return Ok(()),
        "integer" => (value.trim().parse::<i64>().is_ok(), "an integer"),
        "boolean" => (scheduler::text::parse_bool(value).is_some(), "a boolean (true or false)"),
        "resource" => (is_id(value), "a valid id (a letter or _, then letters, digits, _, - or .)"),
        _ => return Ok(()),
    };
    let name = &parameter.path;
    if is_valid { Ok(()) } else { Err(format!("{name}={value} is not {kind}")) }
}

fn is_id(value: &str) -> bool {
    let starts = |c: char| c.is_alphabetic() || c == '_';
    value.starts_with(starts)
        && value.chars().all(|c| starts(c) || c.is_numeric() || "-.".contains(c))
}

impl Values<'_> {
    fn is_absent(&self, path: &str) -> bool {
        self.absent.iter().any(|start| path.starts_with(start))
    }

    /// A parameter's value: the given one, or else its expanded default. `depth` counts the
    /// defaults that are being expanded.
    fn value_of(&self, parameter: &Parameter, depth: usize) -> Option<String> {
        if self.is_absent(&parameter.path) || depth == MAX_DEPTH {
            return None;
        }
        let given = self.given.get(&parameter.path).cloned();
        given.or_else(|| {
            let default = parameter.default.as_deref()?;
            Some(render(default, &|name| self.look_up(&parameter.scope, name, depth + 1)))
        })
    }

    fn find(&self, scope: &str, name: &str) -> Option<String> {
        self.look_up(scope, name, 0)
    }

    /// Looks up a name in `scope`, then in nested scopes, then in enclosing ones. The name of an
    /// included agent expands to its primitive definition. A false boolean counts as unset.
    fn look_up(&self, scope: &str, name: &str, depth: usize) -> Option<String> {
        let mut scope = scope;
        loop {
            let start = if scope.is_empty() { String::new() } else { format!("{scope}:") };
            let exact = format!("{start}{name}");
            let is_below =
                |path: &str| path.strip_prefix(&start).is_some_and(|path| is_short_for(name, path));
            let found = self.parameters.iter().find(|one| one.path == exact);
            let found = found.or_else(|| self.parameters.iter().find(|one| is_below(&one.path)));
            if let Some(parameter) = found {
                let value = self.value_of(parameter, depth)?;
                let is_false = parameter.kind == "boolean"
                    && scheduler::text::parse_bool(&value) == Some(false);
                return Some(value).filter(|_| !is_false);
            }
            if let Some((path, action)) = self.agents.iter().find(|(path, _)| *path == exact) {
                return Some(self.definition(action))
                    .filter(|_| !self.is_absent(&format!("{path}:")));
            }
            if scope.is_empty() {
                return None;
            }
            scope = scope.rsplit_once(':').map_or("", |(outer, _)| outer);
        }
    }

    /// The primitive definition for an included agent, with all parameters that have a value.
    fn definition(&self, action: &Action) -> String {
        let ActionKind::Agent { agent, ops } = &action.kind else { return String::new() };
        let start =
            if action.scope.is_empty() { String::new() } else { format!("{}:", action.scope) };
        let mut id = String::new();
        let mut text = String::new();
        for parameter in &self.parameters {
            let Some(name) = parameter.path.strip_prefix(&start) else { continue };
            let Some(value) = self.value_of(parameter, 0) else { continue };
            if name == "id" {
                id = value;
            } else if parameter.is_agent_parameter && !name.contains(':') {
                text.push_str(&format!("\n\t{name}={}", quoted(&value)));
            }
        }
        let ops = render(ops, &|name| self.find(&action.scope, name));
        let ops = ops.lines().filter(|line| !line.trim().is_empty());
        text.extend(ops.map(|line| format!("\n\t{}", line.trim())));
        format!("primitive {id} {agent}{text}")
    }

    fn planned(&self, action: &Action, nodes: Option<&str>) -> PlannedAction {
        let fill = |text: &str| render(text, &|name| self.find(&action.scope, name));
        let kind = match &action.kind {
            ActionKind::Agent { .. } => ActionKind::Cib(self.definition(action)),
            ActionKind::Cib(text) => ActionKind::Cib(tidy(&fill(text))),
            ActionKind::Crm(line) => ActionKind::Crm(fill(line).trim().to_owned()),
            ActionKind::Call(text) => ActionKind::Call(fill(text).trim().to_owned()),
            ActionKind::Install(names) => ActionKind::Install(fill(names)),
            ActionKind::Service(all) => ActionKind::Service(
                all.iter().map(|(name, verb)| (fill(name), fill(verb))).collect(),
            ),
            ActionKind::Copy { from, to, template } => {
                ActionKind::Copy { from: fill(from), to: fill(to), template: *template }
            }
            ActionKind::Program(name) => ActionKind::Program(name.clone()),
        };
        PlannedAction {
            title: fill(&action.short),
            long: fill(&action.long),
            nodes: action.nodes.as_deref().map(fill).or_else(|| nodes.map(str::to_owned)),
            kind,
        }
    }
}

/// Quotes a value even if it needs no quotes, to match the established output of `script verify`.
fn quoted(value: &str) -> String {
    if value.contains(['"', '\\']) {
        crm_language::words::quote(value)
    } else {
        format!("\"{value}\"")
    }
}

/// Separates definitions with empty lines and indents their continuation lines with a tab.
fn tidy(text: &str) -> String {
    let mut tidy = String::new();
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        let continues = line.starts_with(char::is_whitespace);
        if !tidy.is_empty() {
            tidy.push_str(if continues { "\n\t" } else { "\n\n" });
        }
        tidy.push_str(line.trim());
    }
    tidy
}

/// Merges consecutive `cib` actions into one, which gets the last non-empty title.
fn merge_cib_actions(actions: Vec<PlannedAction>) -> Vec<PlannedAction> {
    let mut all: Vec<PlannedAction> = Vec::new();
    for action in actions {
        match (all.last_mut(), &action.kind) {
            (
                Some(PlannedAction { title, long, kind: ActionKind::Cib(text), .. }),
                ActionKind::Cib(more),
            ) => {
                text.push_str(&format!("\n\n{more}"));
                if !action.title.is_empty() {
                    *title = action.title;
                    *long = action.long;
                }
            }
            _ => all.push(action),
        }
    }
    for action in all.iter_mut().filter(|action| action.title.is_empty()) {
        action.title = action.default_title().to_owned();
    }
    all
}

/// Expands `{{name}}`. Keeps `{{#name}}…{{/name}}` only if the name has a value, and
/// `{{^name}}…{{/name}}` only if it has none.
fn render(text: &str, find: &dyn Fn(&str) -> Option<String>) -> String {
    // A line that holds only a section tag produces no output.
    let mut joined = String::new();
    for line in text.split_inclusive('\n') {
        let bare = line.trim();
        let is_mark = ["{{#", "{{^", "{{/"].iter().any(|mark| bare.starts_with(mark));
        let is_alone = is_mark && bare.ends_with("}}") && bare.matches("{{").count() == 1;
        joined.push_str(if is_alone { bare } else { line });
    }
    expand_tags(&joined, find)
}

fn expand_tags(text: &str, find: &dyn Fn(&str) -> Option<String>) -> String {
    let mut filled = String::new();
    let mut rest = text;
    while let Some((before, (tag, after))) =
        rest.split_once("{{").and_then(|(before, tag)| Some((before, tag.split_once("}}")?)))
    {
        filled.push_str(before);
        rest = after;
        let tag = tag.trim();
        let Some(name) = tag.strip_prefix(['#', '^']) else {
            filled.push_str(&find(tag.trim_start_matches('&').trim()).unwrap_or_default());
            continue;
        };
        let end = format!("{{{{/{name}}}}}");
        let (inner, after) = rest.split_once(&end).unwrap_or((rest, ""));
        let has_value = find(name.trim()).is_some_and(|value| !value.is_empty());
        if has_value == tag.starts_with('#') {
            filled.push_str(&expand_tags(inner, find));
        }
        rest = after;
    }
    filled + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_are_expanded() {
        let find = |name: &str| (name == "a").then(|| "1".to_owned());
        let text =
            "x {{a}}{{b}}\n  {{#a}}\n  y={{ a }}\n  {{/a}}\n{{^a}}\nno\n{{/a}}\n{{#b}}z{{/b}}end";
        assert_eq!(render(text, &find), "x 1\n  y=1\nend");
        assert_eq!(render("{{open", &find), "{{open");
    }
}
