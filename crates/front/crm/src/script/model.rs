//! Loads a script's `main.yml` and everything that it includes.
//!
//! An include is another script or a resource agent. Its parameters get a *scope*: a name prefix,
//! such as `virtual-ip` in `virtual-ip:ip`. The outermost script has the empty scope. An included
//! agent with the script's own name is the *main agent*, which shares the script's scope.
//!
//! The fields `short` and `long` hold the YAML keys `shortdesc` and `longdesc`.

use std::path::PathBuf;

use yaml_rust2::{Yaml, YamlLoader};

use crm_language::InstalledAgents;

/// Maximum nesting of includes. It breaks cycles.
const MAX_DEPTH: usize = 8;

/// A value that the user can pass to a script.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Parameter {
    /// The full name, including its scope: `virtual-ip:ip`.
    pub path: String,
    pub short: String,
    pub long: String,
    /// `string`, `integer`, `boolean`, `resource`, ….
    pub kind: String,
    pub required: bool,
    pub unique: bool,
    /// Listed only by `script show NAME all`.
    pub advanced: bool,
    /// May refer to other parameters.
    pub default: Option<String>,
    /// The scope in which names in `default` are resolved.
    pub scope: String,
    pub example: Option<String>,
    /// Whether the parameter is passed to the resource agent.
    pub is_agent_parameter: bool,
}

/// A group of related parameters.
#[derive(Debug, Clone, Default)]
pub struct Step {
    pub title: String,
    /// The common prefix of the parameters' names.
    pub prefix: String,
    /// An optional step is skipped if none of its parameters is given.
    pub required: bool,
    pub parameters: Vec<Parameter>,
    pub steps: Vec<Step>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ActionKind {
    /// Loads definitions into the configuration.
    Cib(String),
    /// Defines a primitive with the parameters in the action's scope.
    Agent { agent: String, ops: String },
    /// Runs a crm command.
    Crm(String),
    /// Runs a shell command on the nodes.
    Call(String),
    /// Installs packages.
    Install(String),
    /// Controls services: pairs of unit and `systemctl` verb.
    Service(Vec<(String, String)>),
    /// Copies one of the script's files to the nodes, substituting values if `template` is set.
    Copy { from: String, to: String, template: bool },
    /// Runs a program that needs crmsh's Python library. Not supported.
    Program(String),
}

#[derive(Debug, Clone)]
pub struct Action {
    pub short: String,
    pub long: String,
    pub scope: String,
    /// The condition under which the action runs.
    pub when: Option<String>,
    pub nodes: Option<String>,
    pub kind: ActionKind,
}

#[derive(Debug, Clone, Default)]
pub struct Script {
    pub name: String,
    pub short: String,
    pub long: String,
    pub category: String,
    pub steps: Vec<Step>,
    pub actions: Vec<Action>,
    /// The included agents by name. `{{name}}` expands to an agent's primitive definition.
    pub agents: Vec<(String, Action)>,
    /// The script's directory; `None` for built-in scripts.
    pub folder: Option<PathBuf>,
}

/// Looks up a script by name and returns its text and directory.
type Find<'a> = &'a dyn Fn(&str) -> Option<(String, Option<PathBuf>)>;

/// Converts a YAML string, number or boolean to text.
pub fn scalar(yaml: &Yaml) -> Option<String> {
    match yaml {
        Yaml::String(text) | Yaml::Real(text) => Some(text.clone()),
        Yaml::Integer(number) => Some(number.to_string()),
        Yaml::Boolean(value) => Some(value.to_string()),
        _ => None,
    }
}

fn text(yaml: &Yaml, key: &str) -> String {
    scalar(&yaml[key]).unwrap_or_default().trim().to_owned()
}

fn list<'a>(yaml: &'a Yaml, key: &str) -> &'a [Yaml] {
    yaml[key].as_vec().map_or(&[], Vec::as_slice)
}

fn is_true(yaml: &Yaml, key: &str, default: bool) -> bool {
    let value = scalar(&yaml[key]);
    value.map_or(default, |value| scheduler::text::parse_bool(&value).unwrap_or(default))
}

fn scoped_name(scope: &str, name: &str) -> String {
    if scope.is_empty() { name.to_owned() } else { format!("{scope}:{name}") }
}

pub fn load(name: &str, find: Find<'_>, agents: &InstalledAgents) -> Result<Script, String> {
    load_scoped(name, "", find, agents, MAX_DEPTH)
}

fn load_scoped(
    name: &str,
    scope: &str,
    find: Find<'_>,
    agents: &InstalledAgents,
    depth: usize,
) -> Result<Script, String> {
    let (source, folder) = find(name).ok_or_else(|| format!("Script not found: {name}"))?;
    let load_error = |why: String| format!("Error when loading script {name}: {why}");
    if depth == 0 {
        return Err(load_error(format!(
            "it includes itself, or includes are nested {MAX_DEPTH} deep; remove the circular or \
             deepest `include` from main.yml"
        )));
    }
    let documents =
        YamlLoader::load_from_str(&source).map_err(|error| load_error(error.to_string()))?;
    let main = documents.first().ok_or_else(|| load_error("its main.yml is empty".into()))?;
    let mut script = Script {
        name: name.to_owned(),
        short: text(main, "shortdesc"),
        long: text(main, "longdesc"),
        category: text(main, "category"),
        folder,
        ..Script::default()
    };
    if script.category.is_empty() {
        "Script".clone_into(&mut script.category);
    }
    let own: Vec<Parameter> =
        list(main, "parameters").iter().map(|one| parameter(one, scope)).collect();
    if !own.is_empty() {
        script.steps.push(Step {
            title: "Parameters".into(),
            prefix: scope.to_owned(),
            required: true,
            parameters: own,
            steps: Vec::new(),
        });
    }
    let mut includes: Vec<(String, Vec<Action>)> = Vec::new();
    for include in list(main, "include") {
        let Included { key, step, actions, agents, long } =
            included(include, name, scope, find, agents, depth).map_err(&load_error)?;
        includes.push((key, actions));
        script.agents.extend(agents);
        let is_main_agent = step.prefix == scope;
        if script.long.is_empty() && (is_main_agent || script.steps.is_empty()) {
            script.long = long;
            if script.short.is_empty() {
                script.short.clone_from(&step.title);
            }
        }
        match script.steps.first_mut() {
            Some(own) if is_main_agent && own.prefix == scope => merge_steps(own, step),
            _ => script.steps.push(step),
        }
    }
    // A script without `actions` runs those of its includes.
    if main["actions"].is_badvalue() {
        script.actions.extend(includes.iter().flat_map(|(_, actions)| actions.iter().cloned()));
    }
    for one in list(main, "actions") {
        if let Some(wanted) = one["include"].as_str() {
            let found = includes.iter().find(|(key, _)| key == wanted);
            let (_, actions) = found.ok_or_else(|| {
                let known: Vec<&str> = includes.iter().map(|(key, _)| key.as_str()).collect();
                load_error(format!(
                    "Script references '{wanted}', but only includes: {}",
                    known.join(", ")
                ))
            })?;
            script.actions.extend(actions.iter().cloned());
        } else {
            script.actions.push(action(one, scope).map_err(&load_error)?);
        }
    }
    Ok(script)
}

fn parameter(yaml: &Yaml, scope: &str) -> Parameter {
    let kind = match text(yaml, "type") {
        kind if kind.is_empty() => "string".to_owned(),
        kind => kind,
    };
    let default = scalar(&yaml["value"]).or_else(|| scalar(&yaml["default"]));
    Parameter {
        path: scoped_name(scope, &text(yaml, "name")),
        short: text(yaml, "shortdesc"),
        long: text(yaml, "longdesc"),
        required: is_true(yaml, "required", false),
        unique: is_true(yaml, "unique", false),
        advanced: is_true(yaml, "advanced", false),
        // A false boolean is the same as an unset one.
        default: default.filter(|value| !(kind == "boolean" && value == "false")),
        scope: scope.to_owned(),
        example: scalar(&yaml["example"]),
        is_agent_parameter: false,
        kind,
    }
}

/// A loaded include.
struct Included {
    /// The name by which an `include` action refers to it.
    key: String,
    step: Step,
    actions: Vec<Action>,
    agents: Vec<(String, Action)>,
    long: String,
}

/// Merges the main agent's parameters into the script's own, which take precedence.
fn merge_steps(own: &mut Step, mut agents: Step) {
    for one in &mut own.parameters {
        let same = agents.parameters.iter().position(|agents| agents.path == one.path);
        one.is_agent_parameter =
            same.is_some_and(|at| agents.parameters.remove(at).is_agent_parameter);
    }
    own.parameters.append(&mut agents.parameters);
    own.title = agents.title;
}

/// Loads one entry of the `include` list. `depth` is the number of nesting levels left.
fn included(
    yaml: &Yaml,
    script_name: &str,
    scope: &str,
    find: Find<'_>,
    agents: &InstalledAgents,
    depth: usize,
) -> Result<Included, String> {
    let named = yaml["name"].as_str().map(str::to_owned);
    let required = is_true(yaml, "required", true);
    if let Some(agent) = yaml["agent"].as_str() {
        let kind = agent.rsplit(':').next().unwrap_or(agent).to_owned();
        let key = named.unwrap_or(kind);
        // An agent with the same name as the script shares the script's scope.
        let own_scope =
            if key == script_name { scope.to_owned() } else { scoped_name(scope, &key) };
        let (step, long) = agent_step(yaml, agent, &own_scope, scope, agents)?;
        let kind = ActionKind::Agent { agent: agent.to_owned(), ops: text(yaml, "ops") };
        let action = Action {
            short: String::new(),
            long: String::new(),
            scope: own_scope,
            when: None,
            nodes: None,
            kind,
        };
        return Ok(Included {
            agents: vec![(scoped_name(scope, &key), action.clone())],
            step: Step { required, ..step },
            actions: vec![action],
            key,
            long,
        });
    }
    let script =
        yaml["script"].as_str().ok_or("an include must have an `agent` or `script` key")?;
    let key = named.unwrap_or_else(|| script.to_owned());
    let inner_scope = scoped_name(scope, &key);
    let mut inner = load_scoped(script, &inner_scope, find, agents, depth - 1)?;
    for change in list(yaml, "parameters") {
        let name = text(change, "name");
        inner.steps.iter_mut().for_each(|step| apply_override(step, &name, change, scope));
    }
    let step = Step {
        title: inner.short,
        prefix: inner_scope,
        required,
        parameters: Vec::new(),
        steps: inner.steps,
    };
    Ok(Included { key, step, actions: inner.actions, agents: inner.agents, long: String::new() })
}

/// Applies the including script's settings to the included parameter `name`. Names in the new
/// default are resolved in `scope`, that of the including script.
fn apply_override(step: &mut Step, name: &str, change: &Yaml, scope: &str) {
    for parameter in &mut step.parameters {
        if parameter.path.rsplit(':').next() != Some(name) {
            continue;
        }
        let short = text(change, "shortdesc");
        if !short.is_empty() {
            parameter.short = short;
        }
        parameter.required = is_true(change, "required", parameter.required);
        if let Some(value) = scalar(&change["value"]) {
            parameter.default = Some(value);
            scope.clone_into(&mut parameter.scope);
        }
    }
    step.steps.iter_mut().for_each(|inner| apply_override(inner, name, change, scope));
}

/// Builds the step for an included agent, and returns it with the agent's long description.
/// Optional parameters that the script does not list are marked as advanced.
fn agent_step(
    yaml: &Yaml,
    agent: &str,
    own_scope: &str,
    scope: &str,
    agents: &InstalledAgents,
) -> Result<(Step, String), String> {
    let name = agents.name(agent).filter(|name| agents.places().exists(name));
    let metadata = name.and_then(|name| agents::run::metadata(&name, agents.places()).ok());
    let metadata = metadata.ok_or_else(|| format!("No meta-data for agent: {agent}"))?;
    let id = Parameter {
        path: scoped_name(own_scope, "id"),
        short: "Identifier for the cluster resource".into(),
        kind: "resource".into(),
        required: true,
        unique: true,
        scope: scope.to_owned(),
        ..Parameter::default()
    };
    let mut parameters = vec![id];
    let known = metadata.parameters.iter().map(|one| Parameter {
        path: scoped_name(own_scope, &one.name),
        short: one.shortdesc.trim().to_owned(),
        long: one.longdesc.trim().to_owned(),
        kind: one.content_type.clone(),
        required: one.required,
        unique: one.unique,
        advanced: !one.required,
        is_agent_parameter: true,
        scope: scope.to_owned(),
        ..Parameter::default()
    });
    parameters.extend(known);
    for one in list(yaml, "parameters") {
        let mut declared = parameter(one, own_scope);
        scope.clone_into(&mut declared.scope);
        match parameters.iter_mut().find(|known| known.path == declared.path) {
            Some(known) => {
                known.advanced = declared.advanced;
                known.required = is_true(one, "required", known.required);
                known.default = declared.default;
                if !declared.short.is_empty() {
                    known.short = declared.short;
                }
            }
            None => parameters.push(declared),
        }
    }
    let step = Step {
        title: metadata.shortdesc.trim().to_owned(),
        prefix: own_scope.to_owned(),
        required: true,
        parameters,
        steps: Vec::new(),
    };
    Ok((step, metadata.longdesc.trim().to_owned()))
}

fn action(yaml: &Yaml, scope: &str) -> Result<Action, String> {
    let of = |key: &str| scalar(&yaml[key]);
    let programs = ["collect", "validate", "apply", "apply_local", "report"];
    let kind = if let Some(text) = of("cib") {
        ActionKind::Cib(text)
    } else if let Some(line) = of("crm") {
        ActionKind::Crm(line)
    } else if let Some(line) = of("call") {
        ActionKind::Call(line)
    } else if let Some(from) = of("copy") {
        ActionKind::Copy { from, to: text(yaml, "to"), template: is_true(yaml, "template", false) }
    } else if !yaml["install"].is_badvalue() {
        ActionKind::Install(packages(&yaml["install"]))
    } else if !yaml["service"].is_badvalue() {
        let services = list(yaml, "service").iter().filter_map(Yaml::as_hash).flatten();
        ActionKind::Service(
            services.filter_map(|(name, kind)| Some((scalar(name)?, scalar(kind)?))).collect(),
        )
    } else if let Some(program) = programs.iter().find_map(|key| of(key)) {
        ActionKind::Program(program)
    } else {
        let keys = yaml.as_hash().into_iter().flatten().filter_map(|(key, _)| key.as_str());
        let keys: Vec<&str> = keys.collect();
        return Err(format!(
            "unknown action type (keys: {}); expected one of the keys cib, crm, call, copy, \
             install, service or include",
            keys.join(", ")
        ));
    };
    Ok(Action {
        short: text(yaml, "shortdesc"),
        long: text(yaml, "longdesc"),
        scope: scope.to_owned(),
        when: of("when"),
        nodes: of("nodes"),
        kind,
    })
}

/// Reads a package list, which may be given per distribution.
fn packages(yaml: &Yaml) -> String {
    let names = |list: &Yaml| -> String {
        let names = list.as_vec().into_iter().flatten().filter_map(scalar);
        names.collect::<Vec<_>>().join(" ")
    };
    match yaml.as_hash() {
        None => scalar(yaml).unwrap_or_else(|| names(yaml)),
        Some(all) => {
            let release = std::fs::read_to_string("/etc/os-release").unwrap_or_default();
            let is_this_distribution =
                |name: &str| release.to_lowercase().contains(&name.to_lowercase());
            let own = all.iter().find(|(name, _)| name.as_str().is_some_and(is_this_distribution));
            own.map_or_else(String::new, |(_, list)| names(list))
        }
    }
}
