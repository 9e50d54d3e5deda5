//! Tab completion, for the interactive shell and for `--compgen`.

use std::collections::{BTreeMap, BTreeSet};

use agents::class::Class;
use agents::meta::{Action, Parameter};
use cib::settings::{CLONE, FENCING, GROUP, OPERATION, PRIMITIVE, Setting};
use xml::Element;

use crate::levels::{self, Command, Completion, Found, Level};
use crm_language::InstalledAgents;
use crm_language::session::Session;
use crm_language::show::is_resource;
use crm_language::words;

/// A possible completion.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Candidate {
    pub word: String,
    /// A short description; may be empty.
    pub about: String,
}

impl From<&str> for Candidate {
    fn from(word: &str) -> Candidate {
        Candidate { word: word.to_owned(), about: String::new() }
    }
}

/// A setting. It completes to `NAME=` first, and then to `NAME=VALUE` for each known value.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(crate) struct Key {
    pub name: String,
    /// A one-line description.
    pub about: String,
    pub default: Option<String>,
    /// The allowed values, if known.
    pub values: Vec<String>,
}

impl From<&Setting> for Key {
    fn from(setting: &Setting) -> Key {
        Key {
            name: setting.name.to_owned(),
            about: setting.short.to_owned(),
            default: setting.default.map(str::to_owned),
            values: setting.kind.values().iter().map(|value| (*value).to_owned()).collect(),
        }
    }
}

impl From<Parameter> for Key {
    fn from(parameter: Parameter) -> Key {
        let values = match parameter.content_type.as_str() {
            "boolean" => vec!["true".to_owned(), "false".to_owned()],
            _ => parameter.options,
        };
        let about = parameter.shortdesc.trim().to_owned();
        let about = if parameter.required { format!("{about} (required)") } else { about };
        Key { name: parameter.name, about, default: parameter.default, values }
    }
}

impl Key {
    fn candidates(&self, partial: &str) -> Vec<Candidate> {
        let Key { name, about, default, values } = self;
        let is_completing_value =
            partial.strip_prefix(name.as_str()).is_some_and(|rest| rest.starts_with('='));
        let default = default.as_deref().filter(|default| !default.is_empty());
        if !is_completing_value {
            let about = match default {
                Some(default) => format!("{about} [{default}]"),
                None => about.clone(),
            };
            return vec![Candidate { word: format!("{name}="), about: about.trim().to_owned() }];
        }
        let known = values.iter().map(String::as_str).chain(default.filter(|_| values.is_empty()));
        known
            .map(|value| Candidate {
                word: format!("{name}={}", words::quote(value)),
                about: if Some(value) == default { "the default".into() } else { String::new() },
            })
            .collect()
    }
}

/// An agent's parameters and operations, from its metadata.
#[derive(Debug, Default, Clone)]
pub(crate) struct AgentInfo {
    pub parameters: Vec<Key>,
    /// Each operation's name, with the advised `interval` and `timeout` as `(attribute, value)`.
    pub operations: Vec<(String, Vec<(&'static str, String)>)>,
}

impl AgentInfo {
    /// Runs the agent to read its metadata.
    pub(crate) fn of(agent: &str, installed: &InstalledAgents) -> AgentInfo {
        let metadata = installed
            .name(agent)
            .and_then(|name| agents::run::metadata(&name, installed.places()).ok().zip(Some(name)));
        let Some((metadata, name)) = metadata else { return AgentInfo::default() };
        let common: &[Setting] = if name.class == Class::Stonith { FENCING } else { &[] };
        let is_configurable = |action: &Action| {
            !matches!(action.name.as_str(), "meta-data" | "metadata" | "validate-all")
        };
        let operation = |action: Action| {
            let times = [("interval", action.interval), ("timeout", action.timeout)];
            let times = times.into_iter().filter_map(|(name, time)| Some((name, time?)));
            (action.name, times.collect())
        };
        AgentInfo {
            parameters: metadata
                .parameters
                .into_iter()
                .map(Key::from)
                .chain(common.iter().map(Key::from))
                .collect(),
            operations: metadata
                .actions
                .into_iter()
                .filter(is_configurable)
                .map(operation)
                .collect(),
        }
    }
}

/// The names that can be offered as completions.
#[derive(Debug, Default)]
pub(crate) struct Names {
    pub resources: Vec<String>,
    pub nodes: Vec<String>,
    pub objects: Vec<String>,
    /// Installed agents, as `class:[provider:]type`.
    pub agents: Vec<String>,
    /// The names of the configured node attributes.
    pub attributes: BTreeSet<String>,
    /// The names of each resource's configured attributes and parameters.
    pub pairs: BTreeMap<String, BTreeSet<String>>,
}

impl Names {
    /// Collects the installed agents and, if a CIB is given, the names in it.
    pub(crate) fn of(installed: &InstalledAgents, cib: Option<Element>) -> Names {
        let mut names = Names { agents: agents_of(installed), ..Names::default() };
        if let Some(cib) = cib {
            names.add_configured(&Session::new(cib));
        }
        names
    }

    fn add_configured(&mut self, session: &Session) {
        self.objects = session.object_ids();
        self.nodes = session.node_names().into_iter().map(str::to_owned).collect();
        let resources = session.cib().at(&["configuration", "resources"]);
        let all = resources.into_iter().flat_map(Element::descendants);
        for resource in all.filter(|element| is_resource(element.name())) {
            let id = resource.id().unwrap_or("").to_owned();
            self.pairs.insert(id.clone(), names_in(resource));
            self.resources.push(id);
        }
        let nodes = session.cib().at(&["configuration", "nodes"]);
        self.attributes =
            nodes.into_iter().flat_map(Element::children).flat_map(names_in).collect();
    }
}

/// The nvpair names of an object, excluding those of nested resources.
fn names_in(object: &Element) -> BTreeSet<String> {
    let sets = object.children().filter(|child| !is_resource(child.name()));
    let pairs = sets.flat_map(|set| set.children_named("nvpair"));
    pairs.filter_map(|pair| pair.get("name").map(str::to_owned)).collect()
}

fn agents_of(installed: &InstalledAgents) -> Vec<String> {
    let places = installed.places();
    let mut names: Vec<String> = places
        .providers()
        .iter()
        .flat_map(|provider| {
            places
                .agents(Class::Ocf, Some(provider))
                .into_iter()
                .map(move |kind| format!("ocf:{provider}:{kind}"))
        })
        .collect();
    for class in [Class::Lsb, Class::Systemd, Class::Stonith] {
        names.extend(places.agents(class, None).into_iter().map(|kind| format!("{class}:{kind}")));
    }
    names
}

/// Completions for the last word of `line`, which ends at the cursor. `agent_info` looks up the
/// agent named in a definition.
pub(crate) fn candidates(
    level: &'static Level,
    line: &str,
    names: &Names,
    agent_info: &dyn Fn(&str) -> AgentInfo,
) -> Vec<Candidate> {
    let ends_blank = line.is_empty() || line.ends_with(char::is_whitespace);
    let mut words: Vec<&str> = line.split_whitespace().collect();
    let partial = if ends_blank { "" } else { words.pop().unwrap_or("") };
    let mut level = level;
    // The command, and the number of complete arguments after it.
    let mut command: Option<(&Command, usize)> = None;
    for (n, word) in words.iter().enumerate() {
        match levels::find(level, word) {
            Some(Found::Level(below)) => level = below,
            Some(Found::Command(found, _)) => {
                command = Some((found, words.len() - n - 1));
                break;
            }
            None => return Vec::new(),
        }
    }
    let all = |common: &'static [Command]| -> Vec<Candidate> {
        let commands = level.commands.iter().chain(common);
        let commands = commands
            .map(|command| Candidate { word: command.name.into(), about: command.help.into() });
        commands.chain(level.levels.iter().map(|name| Candidate::from(*name))).collect()
    };
    let mut found: Vec<Candidate> = match command {
        None => all(levels::COMMON),
        Some((command, _)) if command.name == "help" => all(&[]),
        Some((command, position)) if position >= 2 && has_lists(command.name) => {
            let rest = &words[words.len() - position..];
            in_definition(command, rest, partial, agent_info)
        }
        Some((command, position)) => {
            let kind = command.completions.get(position).or(command.completions.last());
            let first = words.get(words.len() - position).copied().unwrap_or("");
            kind.map_or_else(Vec::new, |kind| argument_candidates(*kind, names, first, partial))
        }
    };
    found.retain(|candidate| candidate.word.starts_with(partial));
    found.sort();
    found.dedup_by(|a, b| a.word == b.word);
    found
}

/// Whether the command accepts lists such as `params …`, `meta …` or `op …`.
fn has_lists(command: &str) -> bool {
    matches!(command, "primitive" | "rsc_template" | "clone" | "group" | "ms")
}

/// Completions inside a definition. `words` are its id, its agent or members, and the lists so far.
fn in_definition(
    command: &Command,
    words: &[&str],
    partial: &str,
    agent_info: &dyn Fn(&str) -> AgentInfo,
) -> Vec<Candidate> {
    const LISTS: &[&str] = &["params", "meta", "op", "utilization"];
    let is_primitive = matches!(command.name, "primitive" | "rsc_template");
    let lists = if is_primitive { LISTS } else { &LISTS[..2] };
    let at = words.iter().rposition(|word| lists.contains(word));
    let list_len = at.map_or(0, |at| words.len() - at - 1);
    let given = |name: &str| {
        let own = at.map_or(&[][..], |at| &words[at..]);
        own.iter().any(|word| word.strip_prefix(name).is_some_and(|rest| rest.starts_with('=')))
    };
    let pairs = |keys: Vec<Key>| -> Vec<Candidate> {
        let keys = keys.iter().filter(|key| !given(&key.name));
        keys.flat_map(|key| key.candidates(partial)).collect()
    };
    let of = |tables: &[&[Setting]]| -> Vec<Key> {
        tables.iter().flat_map(|table| table.iter()).map(Key::from).collect()
    };
    let mut found = match at.and_then(|at| words.get(at).copied()) {
        Some("params") if is_primitive => pairs(agent_info(words[1]).parameters),
        Some("meta") if is_primitive => pairs(of(&[PRIMITIVE])),
        Some("meta") if command.name == "group" => pairs(of(&[PRIMITIVE, GROUP])),
        Some("meta") => pairs(of(&[PRIMITIVE, CLONE])),
        Some("op") if list_len == 0 => {
            let operations = agent_info(words[1]).operations.into_iter();
            let about = |times: Vec<(&str, String)>| -> String {
                let times = times.iter().map(|(name, time)| format!("{name}={time}"));
                times.collect::<Vec<_>>().join(" ")
            };
            return operations
                .map(|(word, times)| Candidate { word, about: about(times) })
                .collect();
        }
        Some("op") => {
            let own = at.and_then(|at| words.get(at + 1)).copied().unwrap_or("");
            let advised = agent_info(words[1]).operations.into_iter().find(|(name, _)| name == own);
            let advised = advised.map(|(_, times)| times).unwrap_or_default();
            // The first setting is the operation's name.
            let mut keys: Vec<Key> = OPERATION.iter().skip(1).map(Key::from).collect();
            for key in &mut keys {
                if let Some((_, time)) = advised.iter().find(|(name, _)| *name == key.name) {
                    key.default = Some(time.clone());
                }
            }
            pairs(keys)
        }
        _ => Vec::new(),
    };
    // Offer the list keywords, except directly after one of them.
    if at.is_none() || list_len > 0 {
        found.extend(lists.iter().map(|word| Candidate::from(*word)));
    }
    if at.is_none() {
        found.push("description=".into());
    }
    found
}

/// Completions for an argument of this kind. `first` is the command's first argument.
fn argument_candidates(
    kind: Completion,
    names: &Names,
    first: &str,
    partial: &str,
) -> Vec<Candidate> {
    let plain = |words: &mut dyn Iterator<Item = &str>| words.map(Candidate::from).collect();
    let settings = |table: &[Setting]| -> Vec<Candidate> {
        let known = table.iter().filter(|setting| !setting.generated);
        known.flat_map(|setting| Key::from(setting).candidates(partial)).collect()
    };
    match kind {
        Completion::Nothing => Vec::new(),
        Completion::Resource => plain(&mut names.resources.iter().map(String::as_str)),
        Completion::Node => plain(&mut names.nodes.iter().map(String::as_str)),
        Completion::Object => plain(&mut names.objects.iter().map(String::as_str)),
        Completion::Agent => plain(&mut names.agents.iter().map(String::as_str)),
        Completion::Attribute => plain(&mut names.attributes.iter().map(String::as_str)),
        Completion::Pair => {
            plain(&mut names.pairs.get(first).into_iter().flatten().map(String::as_str))
        }
        Completion::Class => {
            plain(&mut ["lsb", "ocf", "service", "stonith", "systemd"].into_iter())
        }
        Completion::Property => settings(cib::settings::CLUSTER),
        Completion::ResourceDefault => settings(PRIMITIVE),
        Completion::OperationDefault => settings(&OPERATION[1..]),
        Completion::Words(words) => plain(&mut words.iter().copied()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(candidates: Vec<Candidate>) -> Vec<String> {
        candidates.into_iter().map(|candidate| candidate.word).collect()
    }

    #[test]
    fn the_word_at_the_end_is_completed() {
        let names = Names {
            resources: vec!["WebSite".into(), "ClusterIP".into()],
            nodes: vec!["pacemaker01".into()],
            objects: vec!["WebSite".into(), "pacemaker01".into()],
            agents: vec!["ocf:heartbeat:IPaddr2".into(), "ocf:heartbeat:apache".into()],
            attributes: ["site".to_owned()].into(),
            pairs: [("WebSite".to_owned(), ["port".to_owned()].into())].into(),
        };
        let resource = levels::level("resource").unwrap();
        for (level, line, found) in [
            (&levels::ROOT, "conf", vec!["configure"]),
            (&levels::ROOT, "resource mo", vec!["move"]),
            (&levels::ROOT, "resource move W", vec!["WebSite"]),
            (resource, "move WebSite ", vec!["pacemaker01"]),
            (&levels::ROOT, "configure primitive x ocf:heartbeat:I", vec!["ocf:heartbeat:IPaddr2"]),
            (&levels::ROOT, "configure property stonith-en", vec!["stonith-enabled="]),
            (
                &levels::ROOT,
                "configure property stonith-enabled=",
                vec!["stonith-enabled=false", "stonith-enabled=true"],
            ),
            (&levels::ROOT, "configure op_defaults timeo", vec!["timeout="]),
            (&levels::ROOT, "node attribute pacemaker01 show ", vec!["site"]),
            (resource, "param WebSite show ", vec!["port"]),
            (&levels::ROOT, "nosuch x", vec![]),
        ] {
            assert_eq!(
                words(candidates(level, line, &names, &|_| AgentInfo::default())),
                found,
                "{line}"
            );
        }
    }

    #[test]
    fn definitions_are_completed_from_agent_metadata() {
        let agent_info = |agent: &str| {
            assert_eq!(agent, "ocf:heartbeat:IPaddr2");
            let key = |name: &str, default: Option<&str>| Key {
                name: name.into(),
                default: default.map(str::to_owned),
                ..Key::default()
            };
            let operation = |name: &str| (name.to_owned(), vec![("timeout", "20s".to_owned())]);
            AgentInfo {
                parameters: vec![
                    key("ip", None),
                    key("iflabel", None),
                    key("cidr_netmask", Some("24")),
                ],
                operations: ["start", "stop", "monitor"].map(operation).into(),
            }
        };
        let names = Names::default();
        for (rest, found) in [
            ("params ", &["cidr_netmask=", "iflabel=", "ip="][..]),
            ("params ip=1 i", &["iflabel="]),
            ("params ip=1 o", &["op"]),
            ("op ", &["monitor", "start", "stop"]),
            ("op monitor int", &["interval-origin=", "interval="]),
            ("meta target", &["target-role="]),
            ("p", &["params"]),
            ("params cidr_netmask=", &["cidr_netmask=24"]),
            ("op monitor timeout=", &["timeout=20s"]),
            ("meta target-role=Sta", &["target-role=Started"]),
        ] {
            let line = format!("configure primitive x ocf:heartbeat:IPaddr2 {rest}");
            assert_eq!(
                words(candidates(&levels::ROOT, &line, &names, &agent_info)),
                found,
                "{line}"
            );
        }
        let line = "configure clone c x meta interl";
        assert_eq!(words(candidates(&levels::ROOT, line, &names, &agent_info)), ["interleave="]);
        let line = "configure primitive x ocf:heartbeat:IPaddr2 params cidr";
        assert_eq!(candidates(&levels::ROOT, line, &names, &agent_info)[0].about, "[24]");
    }
}
