//! Semantic checks for mistakes that the schema does not catch (`spec/crmsh.md` §7, `verify`).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use agents::class::Class;
use agents::meta::{Metadata, Parameter};
use base::interval;
use status::problems::{Kind, Level, Problem, Subject, rules};
use xml::Element;

use crate::InstalledAgents;
use crate::session::{REFERENCES, Session, dangling};
use crate::show;
use crate::spelling;

/// Pacemaker's default operation timeout.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(20);

/// A warning about the object `id`, whose text begins with that id.
pub(crate) fn warning(kind: Kind, id: &str, text: &str) -> Problem {
    Problem::warning(kind, format!("{id}: {text}"), "").about(Subject::Resource(id.into()))
}

pub(crate) fn error(kind: Kind, id: &str, text: &str) -> Problem {
    Problem::error(kind, format!("{id}: {text}"), "").about(Subject::Resource(id.into()))
}

/// `class:provider:type` of a primitive, or `None` if it uses a template.
pub fn agent_of(primitive: &Element) -> Option<String> {
    let (class, kind) = (primitive.get("class")?, primitive.get("type")?);
    Some(match primitive.get("provider") {
        Some(provider) => format!("{class}:{provider}:{kind}"),
        None => format!("{class}:{kind}"),
    })
}

fn is_installed(agent: &str, agents: &InstalledAgents) -> bool {
    agents.name(agent).is_some_and(|name| agents.places().exists(&name))
}

/// The warnings about a definition that appear when it is entered, before any commit.
pub fn warnings_about(element: &Element, members: &[String], session: &Session) -> Vec<Problem> {
    let mut notes = Vec::new();
    if element.name() == "master" {
        let sets = element.children_named("meta_attributes");
        let pairs = sets.flat_map(|set| set.children_named("nvpair")).filter_map(|pair| {
            Some(format!("{}={} ", pair.get("name")?, crate::words::quote(pair.get("value")?)))
        });
        let text = format!(
            "\"ms\" is deprecated. Please use \"clone {} {} meta {}promotable=true\"",
            element.id().unwrap_or("ID"),
            members.join(" "),
            pairs.collect::<String>()
        );
        notes.push(Problem::warning(Kind::ConfigurationWarning, text, ""));
    }
    if let Some(problem) = rules::unknown_node(element, &session.node_names()) {
        let node = element.get("node").unwrap_or("");
        let text = format!("{}: referenced node {node} does not exist", problem.subject);
        notes.push(Problem { text, ..problem });
    }
    notes
}

/// Checks the whole edited configuration. A result with the level `act` prevents a commit.
pub fn semantic(session: &Session, agents: &InstalledAgents) -> Vec<Problem> {
    let mut notes = Vec::new();
    check_all(session, agents, &mut notes);
    notes
}

fn check_all(session: &Session, agents: &InstalledAgents, notes: &mut Vec<Problem>) {
    let Some(configuration) = session.configuration() else { return };
    let targets = Targets::of(session);
    for constraint in configuration.child("constraints").into_iter().flat_map(Element::children) {
        check_references(constraint, &targets, notes);
    }
    check_fencing_levels(session, &targets, notes);
    check_id_refs(session, configuration, notes);
    let before = session.original().at(&["configuration", "resources"]);
    let before: BTreeMap<&str, &Element> = before
        .into_iter()
        .flat_map(Element::descendants)
        .filter(|element| element.name() == "primitive")
        .filter_map(|primitive| Some((primitive.id()?, primitive)))
        .collect();
    let resources = configuration.child("resources").into_iter().flat_map(Element::descendants);
    let before_all = session.original().child("configuration");
    notes.extend(misspelt(before_all, configuration));
    // The agent of a bundled primitive is installed in the container, not on this host.
    let in_bundles: BTreeSet<&str> = (configuration.child("resources").into_iter())
        .flat_map(|all| all.children_named("bundle"))
        .flat_map(Element::children)
        .filter_map(Element::id)
        .collect();
    // Reading metadata runs the agent, so cache the result.
    let mut cache = BTreeMap::new();
    for primitive in resources.filter(|element| element.name() == "primitive") {
        // Unchanged primitives were checked when they were added.
        let old = primitive.id().and_then(|id| before.get(id).copied());
        if old == Some(primitive) {
            continue;
        }
        if let Some(agent) = agent_of(primitive)
            && !primitive.id().is_some_and(|id| in_bundles.contains(id))
            && !is_installed(&agent, agents)
        {
            let id = primitive.id().unwrap_or("");
            let text = format!(
                "{agent}: no such resource agent on this node; install its package, or look \
                 up the name with `crm ra list CLASS`"
            );
            notes.push(error(Kind::UnknownAgent, id, &text));
        }
        check_monitors(primitive, notes);
        check_parameters(primitive, old, configuration, agents, &mut cache, notes);
    }
    check_uniqueness(session, agents, &mut cache, notes);
}

pub(crate) fn misspelt(before: Option<&Element>, now: &Element) -> Vec<Problem> {
    let all = spelling::new_warnings(before, now).into_iter();
    all.map(|text| Problem::warning(Kind::Misspelt, text, "")).collect()
}

/// Metadata by agent name; `None` if it could not be read.
type MetadataCache = BTreeMap<String, Option<Metadata>>;

/// Returns an agent's metadata, running the agent only on the first call.
fn metadata_of<'a>(
    text: &str,
    agents: &InstalledAgents,
    cache: &'a mut MetadataCache,
    notes: &mut Vec<Problem>,
) -> Option<&'a Metadata> {
    let read = || {
        let name = agents.name(text).filter(|name| agents.places().exists(name))?;
        agents.metadata(&name).map_err(|why| notes.extend(why)).ok()
    };
    cache.entry(text.to_owned()).or_insert_with(read).as_ref()
}

/// Warns about fencing levels that refer to unknown nodes or devices.
fn check_fencing_levels(session: &Session, targets: &Targets<'_>, notes: &mut Vec<Problem>) {
    let levels = |cib: &Element| -> Vec<Element> {
        let all = cib.at(&["configuration", "fencing-topology"]);
        all.into_iter().flat_map(Element::children).cloned().collect()
    };
    let now = levels(session.cib());
    if now == levels(session.original()) {
        return;
    }
    let names: BTreeSet<&str> = now.iter().filter_map(|level| level.get("target")).collect();
    for target in names.into_iter().filter(|name| !session.node_names().contains(name)) {
        let text = format!("fencing_topology: target {target} not a node");
        notes.push(Problem::warning(Kind::UnknownNode, text, ""));
    }
    let devices = now.iter().filter_map(|level| level.get("devices"));
    let devices: BTreeSet<&str> = devices.flat_map(|all| all.split(',')).map(str::trim).collect();
    for device in devices.into_iter().filter(|device| !targets.all.contains(device)) {
        let text = format!("fencing_topology: resource {device} does not exist");
        notes.push(Problem::warning(Kind::UnknownReference, text, ""));
    }
}

/// Reports new `id-ref` references whose target does not exist.
fn check_id_refs(session: &Session, configuration: &Element, notes: &mut Vec<Problem>) {
    let before = session.original().child("configuration");
    let old = before.map(|before| dangling(before, before)).unwrap_or_default();
    for section in configuration.children() {
        for object in section.children() {
            for missing in dangling(object, configuration) {
                if !old.contains(&missing) {
                    let id = object.id().unwrap_or("");
                    let (kind, reference) = missing;
                    let text = format!(
                        "Reference not found: {reference} (expected the id of a {kind} \
                         element, or of an object that contains such an element)"
                    );
                    notes.push(error(Kind::UnknownReference, id, &text));
                }
            }
        }
    }
}

/// Checks that no two primitives share a value that their agent declares unique, such as an IP
/// address.
fn check_uniqueness(
    session: &Session,
    agents: &InstalledAgents,
    cache: &mut MetadataCache,
    notes: &mut Vec<Problem>,
) {
    let (before, now) = (primitives(session.original()), primitives(session.cib()));
    let mut by_agent: BTreeMap<String, Vec<&Element>> = BTreeMap::new();
    for primitive in now.values() {
        let of = template_of(primitive, session.cib()).unwrap_or(primitive);
        if of.get("class").and_then(Class::parse) == Some(Class::Ocf)
            && let Some(agent) = agent_of(of)
        {
            by_agent.entry(agent).or_default().push(primitive);
        }
    }
    let is_new = |one: &&Element| one.id().is_none_or(|id| before.get(id) != Some(one));
    for (agent, all) in by_agent {
        if all.len() < 2 || !all.iter().any(is_new) {
            continue;
        }
        let Some(metadata) = metadata_of(&agent, agents, cache, notes) else { continue };
        // For a `unique-group`, only the combination of values must be unique.
        let mut groups: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for parameter in &metadata.parameters {
            let own = parameter.unique.then_some(parameter.name.as_str());
            if let Some(group) = parameter.unique_group.as_deref().or(own) {
                groups.entry(group).or_default().push(&parameter.name);
            }
        }
        for names in groups.values() {
            let mut users: BTreeMap<Vec<Option<String>>, Vec<&Element>> = BTreeMap::new();
            for one in &all {
                let given = parameters_of(one, session.cib());
                let value = |name: &&str| {
                    let (_, value) = given.iter().find(|(n, _)| n == name)?;
                    // This agent takes several spellings of one address.
                    let address = agents::builtin::address_in(value)
                        .filter(|_| agent == "ocf:quorate:IPaddr");
                    Some(address.map_or_else(|| (*value).to_owned(), |it| it.to_string()))
                };
                let values: Vec<Option<String>> = names.iter().map(value).collect();
                if values.iter().any(Option::is_some) {
                    users.entry(values).or_default().push(one);
                }
            }
            for (values, users) in users {
                if users.len() < 2 || !users.iter().any(is_new) {
                    continue;
                }
                let ids: Vec<&str> = users.iter().filter_map(|one| one.id()).collect();
                let has_reference = |one: &Element| {
                    let sets = one.children_named("instance_attributes");
                    sets.flat_map(Element::descendants).any(|it| it.has("id-ref"))
                };
                let unshared = users.iter().filter(|one| !has_reference(one)).count();
                let of = names
                    .iter()
                    .zip(&values)
                    .filter_map(|(name, value)| Some((name, value.as_ref()?)));
                for (name, value) in of {
                    let text = format!(
                        "Resources {} violate uniqueness for parameter \"{name}\": \"{value}\"",
                        ids.join(",")
                    );
                    let problem = Problem::warning(Kind::NotUnique, text, "");
                    // crmsh words it as a warning, but refuses it unless a reference shares it.
                    let level = if unshared < 2 { problem.level } else { Level::Act };
                    notes.push(Problem { level, ..problem });
                }
            }
        }
    }
}

/// All primitives of a document by id.
pub fn primitives(cib: &Element) -> BTreeMap<&str, &Element> {
    let resources = cib.at(&["configuration", "resources"]);
    let all = resources.into_iter().flat_map(Element::descendants);
    all.filter(|one| one.name() == "primitive").filter_map(|one| Some((one.id()?, one))).collect()
}

pub fn template_of<'a>(primitive: &Element, cib: &'a Element) -> Option<&'a Element> {
    let template = primitive.get("template")?;
    cib.at(&["configuration", "resources"])?.child_with_id("template", template)
}

/// A primitive's parameters as `(name, value)`, including those from its template and from
/// referenced sets.
pub fn parameters_of<'a>(primitive: &'a Element, cib: &'a Element) -> BTreeSet<(&'a str, &'a str)> {
    let mut found: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    // The primitive's own values override the template's.
    for one in [Some(primitive), template_of(primitive, cib)].into_iter().flatten() {
        let mut own_values: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for set in one.children_named("instance_attributes") {
            let shared = set.get("id-ref").and_then(|id| cib.child("configuration")?.find_id(id));
            for pair in shared.unwrap_or(set).children_named("nvpair") {
                if let (Some(name), Some(value)) = (pair.get("name"), pair.get("value")) {
                    own_values.entry(name).or_default().insert(value);
                }
            }
        }
        for (name, values) in own_values {
            found.entry(name).or_insert(values);
        }
    }
    found.into_iter().flat_map(|(name, all)| all.into_iter().map(move |v| (name, v))).collect()
}

/// The ids that constraints and fencing levels may refer to.
struct Targets<'a> {
    /// Resources, templates and tags.
    all: BTreeSet<&'a str>,
    /// The resources that are members of a group.
    grouped: BTreeSet<&'a str>,
    /// The constraints before the edit.
    before: BTreeMap<&'a str, &'a Element>,
}

impl<'a> Targets<'a> {
    fn of(session: &'a Session) -> Targets<'a> {
        let section = |cib: &'a Element, name: &str| {
            cib.at(&["configuration", name]).into_iter().flat_map(Element::children)
        };
        let resources = section(session.cib(), "resources").flat_map(Element::descendants);
        let resources: Vec<&Element> = resources
            .filter(|one| show::is_resource(one.name()) || one.name() == "template")
            .collect();
        let groups = resources.iter().filter(|one| one.name() == "group");
        let before = section(session.original(), "constraints");
        Targets {
            all: resources
                .iter()
                .copied()
                .chain(section(session.cib(), "tags"))
                .filter_map(Element::id)
                .collect(),
            grouped: groups.flat_map(|group| group.children()).filter_map(Element::id).collect(),
            before: before.filter_map(|one| Some((one.id()?, one))).collect(),
        }
    }
}

/// Warns about references to unknown resources, and about colocations with a group member instead
/// of its group.
fn check_references(constraint: &Element, targets: &Targets<'_>, notes: &mut Vec<Problem>) {
    let id = constraint.id().unwrap_or("");
    let named: Vec<&str> = REFERENCES.iter().filter_map(|name| constraint.get(name)).collect();
    let in_sets = constraint
        .children_named("resource_set")
        .flat_map(Element::children)
        .filter_map(Element::id);
    let all: BTreeSet<&str> = named.iter().copied().chain(in_sets).collect();
    for rsc in all.iter().filter(|rsc| !targets.all.contains(*rsc)) {
        let text = format!("resource {rsc} does not exist");
        notes.push(warning(Kind::UnknownReference, id, &text));
    }
    // Do not repeat the warning for unchanged constraints.
    let is_new = targets.before.get(id) != Some(&constraint);
    if is_new && constraint.name() == "rsc_colocation" {
        for rsc in all.iter().filter(|rsc| targets.grouped.contains(*rsc)) {
            let text = format!("resource {rsc} is grouped, constraints should apply to the group");
            notes.push(warning(Kind::ConfigurationWarning, id, &text));
        }
    }
}

/// Warns about duplicate or zero monitor intervals. The cluster identifies a monitor by its
/// interval, and does not repeat one whose interval is 0.
fn check_monitors(primitive: &Element, notes: &mut Vec<Problem>) {
    let id = primitive.id().unwrap_or("");
    let mut seen = BTreeSet::new();
    for op in primitive.children_named("operations").flat_map(Element::children) {
        let interval = op.get("interval").unwrap_or("0");
        let Ok(ms) = interval::parse_ms(interval) else { continue };
        if op.get("name") != Some("monitor") {
            continue;
        }
        if ms == 0 {
            notes.push(warning(Kind::NoMonitor, id, "interval in monitor should be larger than 0"));
        }
        if !seen.insert(ms) {
            let text = format!(
                "monitor interval {interval} is used twice; the second monitor is ignored. \
                 Use different intervals"
            );
            notes.push(warning(Kind::ConfigurationWarning, id, &text));
        }
    }
}

/// Checks for missing and unknown parameters, and for timeouts below those that the agent advises.
fn check_parameters(
    primitive: &Element,
    old: Option<&Element>,
    configuration: &Element,
    agents: &InstalledAgents,
    cache: &mut MetadataCache,
    notes: &mut Vec<Problem>,
) {
    let (Some(id), Some(class), Some(text)) =
        (primitive.id(), primitive.get("class"), agent_of(primitive))
    else {
        return;
    };
    if !matches!(Class::parse(class), Some(Class::Ocf | Class::Stonith)) {
        return;
    }
    let Some(metadata) = metadata_of(&text, agents, cache, notes) else { return };
    let sets: Vec<&Element> = primitive.children_named("instance_attributes").collect();
    if sets.iter().any(|set| set.has("id-ref")) {
        return;
    }
    let given: Vec<&str> = sets
        .iter()
        .flat_map(|set| set.children_named("nvpair"))
        .filter_map(|pair| pair.get("name"))
        .collect();
    for name in missing(metadata, &given, class == "stonith") {
        notes.push(error(
            Kind::MissingParameter,
            id,
            &format!("required parameter {name} not defined"),
        ));
    }
    // A parameter that was forced earlier must not block other changes of its resource.
    let old = old.filter(|old| agent_of(old).as_ref() == Some(&text));
    let old_sets = old.into_iter().flat_map(|old| old.children_named("instance_attributes"));
    let accepted =
        Vec::from_iter(old_sets.flat_map(Element::children).filter_map(|it| it.get("name")));
    for name in given.into_iter().filter(|name| !accepted.contains(name)) {
        let is_common = name.starts_with("pcmk_")
            || matches!(
                name,
                "trace_ra" | "trace_dir" | "provides" | "stonith-timeout" | "priority"
            );
        if metadata.parameter(name).is_none() && !is_common {
            let unknown =
                error(Kind::UnknownParameter, id, &format!("parameter {name} does not exist"));
            notes.push(Problem { reason: Some(name.into()), ..unknown });
        }
    }
    check_timeouts(primitive, configuration, metadata, notes);
}

/// Required parameters that are not set under their current or deprecated name. A fence device's
/// `port` (or `plug`) is exempt, because the fencer supplies it.
fn missing<'a>(metadata: &'a Metadata, given: &[&str], is_fencing: bool) -> Vec<&'a str> {
    let is_missing = |parameter: &&Parameter| {
        let names = metadata.names_of(&parameter.name);
        let is_deprecated_alias = parameter.deprecated && names.len() > 1;
        let is_given = names.iter().any(|name| given.contains(name));
        let is_target = is_fencing && names.contains(&"port");
        parameter.required && !(is_deprecated_alias || is_given || is_target)
    };
    let missing = metadata.parameters.iter().filter(is_missing);
    missing.map(|parameter| parameter.name.as_str()).collect()
}

fn check_timeouts(
    primitive: &Element,
    configuration: &Element,
    metadata: &Metadata,
    notes: &mut Vec<Problem>,
) {
    let id = primitive.id().unwrap_or("");
    let op_defaults_timeout = configuration
        .child("op_defaults")
        .into_iter()
        .flat_map(Element::descendants)
        .find(|pair| pair.get("name") == Some("timeout"))
        .and_then(|pair| pair.get("value"))
        .and_then(|value| interval::parse(value).ok());
    for name in ["start", "stop", "monitor"] {
        let Some(advised) = metadata.action(name).and_then(|action| action.timeout.as_deref())
        else {
            continue;
        };
        let Ok(advised_timeout) = interval::parse(advised) else { continue };
        let ops: Vec<&Element> = primitive
            .children_named("operations")
            .flat_map(Element::children)
            .filter(|op| op.get("name") == Some(name))
            .collect();
        if ops.is_empty() && name == "monitor" {
            continue;
        }
        let own = ops.iter().find_map(|op| op.get("timeout"));
        match own.and_then(|value| interval::parse(value).ok()) {
            Some(timeout) if timeout < advised_timeout => {
                let text = format!(
                    "specified timeout {} for {name} is smaller than the advised {advised}",
                    own.unwrap_or("")
                );
                notes.push(warning(Kind::ShortTimeout, id, &text));
            }
            None if op_defaults_timeout.unwrap_or(DEFAULT_TIMEOUT) < advised_timeout => {
                let text = format!(
                    "default timeout {}s for {name} is smaller than the advised {advised}",
                    op_defaults_timeout.unwrap_or(DEFAULT_TIMEOUT).as_secs()
                );
                notes.push(warning(Kind::ShortTimeout, id, &text));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn required_parameter_is_accepted_under_any_alias() {
        let metadata = Metadata::parse(
            "<resource-agent><parameters><parameter name='ip' required='1' obsoletes='ipaddr'/>\
             <parameter name='ipaddr' required='1' deprecated='1'/>\
             <parameter name='plug' required='1' obsoletes='port'/>\
             <parameter name='port' required='1' deprecated='1'/></parameters></resource-agent>",
        )
        .unwrap();
        assert!(missing(&metadata, &["ip"], true).is_empty());
        assert!(missing(&metadata, &["ipaddr"], true).is_empty());
        assert_eq!(missing(&metadata, &[], true), ["ip"]);
        assert_eq!(missing(&metadata, &["ip"], false), ["plug"]);
    }
}
