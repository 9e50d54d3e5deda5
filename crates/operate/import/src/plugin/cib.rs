//! Reads the old cluster's CIB, upgrades it to the current schema, and renders it as crm shell
//! text.

use base::limits::NODES_MAX;
use cib::upgrade::Level;
use crm_language::grammar::AgentResolver;
use crm_language::session::Session;
use crm_language::show;
use xml::Element;

use super::outcome::{GENERATED_OPTIONS, record_outcome, script_words};
use crate::draft::Draft;
use crate::heartbeat::{Script, script};
use crate::input::{ImportError, Input, is_bracketed, placeholder};
use crate::ledger::{List, Risk, mask_secret};
use crate::model::Cluster;

/// The old cluster's CIB.
#[derive(Clone, Debug)]
pub struct Configuration {
    /// IDs and names of the nodes.
    pub nodes: Vec<(String, String)>,
    pub document: Element,
    /// The input file.
    pub path: String,
}

/// Leaves agent names unresolved, so that the result does not depend on what is installed.
/// [`with_provider`] then qualifies them.
pub(super) struct NoResolver;

impl AgentResolver for NoResolver {
    fn resolve_agent(&self, _: &str) -> Option<(String, Option<String>, String)> {
        None
    }
}

pub(super) fn read(draft: &mut Draft, input: &Input) -> Result<Configuration, ImportError> {
    let parsed = xml::parse(&input.text).map_err(|error| {
        let line = usize::try_from(error.line).unwrap_or(1);
        ImportError::at(&input.file(), line, format!("column {}: {}", error.column, error.what))
    })?;
    // The file may contain only the `configuration` section.
    let document = if parsed.name() == "configuration" {
        Element::new("cib")
            .with("validate-with", "pacemaker-1.0")
            .with_child(parsed)
            .with_child(Element::new("status"))
    } else {
        parsed
    };
    let Some(configuration) = document.child("configuration") else {
        return Err(ImportError::whole(
            &input.path,
            "the CIB has no <configuration> element; export a whole CIB with `cibadmin --query`",
        ));
    };
    for section in configuration.children() {
        for object in section.children() {
            let is_options =
                matches!(section.name(), "crm_config" | "rsc_defaults" | "op_defaults");
            let parts: Vec<&Element> = if is_options {
                object.descendants().filter(|part| part.name() == "nvpair").collect()
            } else {
                vec![object]
            };
            for part in parts {
                register_object(draft, input, section.name(), part)?;
            }
        }
    }
    if document.child("status").is_some_and(|status| !status.is_leaf()) {
        let line = document
            .child("status")
            .and_then(Element::line)
            .and_then(|line| usize::try_from(line).ok());
        let id = draft.ledger.read(&input.file(), line.unwrap_or(1), "", "status");
        draft.ledger.not_needed(id, "the cluster probes the resources' state");
    }
    Ok(Configuration { nodes: nodes(&document), document, path: input.path.clone() })
}

/// Collects node IDs and names from the node list and the constraints. The ID is empty for a node
/// that only a constraint names.
pub(super) fn nodes(document: &Element) -> Vec<(String, String)> {
    let mut found: Vec<(String, String)> = Vec::new();
    let mut add = |id: &str, name: Option<&str>| {
        if let Some(name) = name.filter(|name| !name.is_empty())
            && found.len() <= NODES_MAX
            && !found.iter().any(|(_, known)| known == name)
        {
            found.push((id.to_owned(), name.to_owned()));
        }
    };
    for part in document.descendants() {
        match part.name() {
            "node" if part.get("type").is_none_or(|kind| matches!(kind, "normal" | "member")) => {
                add(part.id().unwrap_or(""), part.get("uname"));
            }
            "expression" if part.get("attribute") == Some("#uname") => add("", part.get("value")),
            "rsc_location" => add("", part.get("node")),
            _ => {}
        }
    }
    found
}

/// Registers a child of a configuration section, or a single option, and records its outcome.
fn register_object(
    draft: &mut Draft,
    input: &Input,
    section: &str,
    part: &Element,
) -> Result<(), ImportError> {
    let line = part.line().and_then(|line| usize::try_from(line).ok()).unwrap_or(1);
    for pair in part.descendants().filter(|pair| pair.name() == "nvpair") {
        let (name, value) = (pair.get("name").unwrap_or(""), pair.get("value").unwrap_or(""));
        let at = pair.line().and_then(|line| usize::try_from(line).ok()).unwrap_or(line);
        check_placeholder(draft, input, at, name, value)?;
    }
    let text = match part.name() {
        "nvpair" => {
            let (name, value) = (part.get("name").unwrap_or(""), part.get("value").unwrap_or(""));
            format!("{name}={}", mask_secret(name, value))
        }
        "node" => format!("node {}", part.get("uname").unwrap_or("")),
        kind => format!("{kind} {}", part.id().unwrap_or("")),
    };
    let id = draft.ledger.read(&input.file(), line, "", &text);
    record_outcome(&mut draft.ledger, id, section, &[part]);
    Ok(())
}

/// Rejects template placeholders, and warns about values that look like one.
pub(super) fn check_placeholder(
    draft: &mut Draft,
    input: &Input,
    line: usize,
    name: &str,
    value: &str,
) -> Result<(), ImportError> {
    if let Some(why) = placeholder(value) {
        return Err(ImportError::at(&input.file(), line, format!("{name}: {why}")));
    }
    if is_bracketed(value) {
        let value = mask_secret(name, value);
        draft.ledger.to_do(
            Risk::Service,
            format!(
                "{}:{line} {name}: `{value}` looks like a placeholder that was never filled in: \
                 put the real value into cluster.crm",
                input.path
            ),
        );
    }
    Ok(())
}

/// Renders the configuration as crm shell text, with the new node IDs.
///
/// # Errors
/// The CIB is not valid under any schema version.
pub(super) fn text(
    draft: &mut Draft,
    configuration: &Configuration,
) -> Result<String, ImportError> {
    let mut document = configuration.document.clone();
    let refuse = |why: String| ImportError::whole(&configuration.path, why);
    if let Some(status) = document.child_mut("status") {
        status.retain_children(|_| false);
    }
    let old = configuration.nodes.clone();
    let mut review_notes = Vec::new();
    document.for_each_mut(&mut |part| modernize(part, &old, &mut review_notes));
    for note in review_notes {
        draft.ledger.to_do(Risk::Service, note);
    }
    renumber(&mut document, &draft.cluster);
    let has_all_names =
        !draft.cluster.lacks_nodes && draft.cluster.nodes.iter().all(|node| !node.name.is_empty());
    for (_, name) in old.iter().filter(|(_, name)| has_all_names && !draft.cluster.has_node(name)) {
        let what = "is in the resource configuration, but not in corosync.conf. Rules for it apply to \
                    no node: correct the name in cluster.crm, or remove its lines";
        draft.ledger.headline(Risk::Service, format!("the node {name} {what}"));
    }
    for script in document.descendants().filter(|part| part.get("class") == Some("heartbeat")) {
        let what = format!(
            "no agent does what the Heartbeat script `{}` did. Replace it, for example with \
             ocf:quorate:Script, or DRBD's with a promotable clone of ocf:linbit:drbd",
            script_words(script).join(" ")
        );
        draft.ledger.incomplete(script.id().unwrap_or(""), what);
    }
    // Text for the shell names no schema, and may have options that only an old one allows.
    if document.get("validate-with").is_none_or(|name| cib::schema::version_of(name).is_none())
        || cib::schema::validate(&document).is_err()
    {
        document.set("validate-with", "pacemaker-1.0");
    }
    let upgraded = cib::upgrade::upgrade_to(&document, cib::schema::DEFAULT).map_err(|_| {
        let found = cib::schema::validate(&document).err().unwrap_or_default();
        let first = found.first().map(ToString::to_string).unwrap_or_default();
        refuse(format!(
            "the CIB is not valid under any schema version: {first}; correct that, then repeat the \
             import"
        ))
    })?;
    for message in upgraded.steps.iter().flat_map(|step| &step.messages) {
        let what = format!("the upgrade to today's schema: {}", message.text);
        match message.level {
            Level::Warning => draft.ledger.headline(Risk::Service, what),
            Level::Info => draft.ledger.note(List::Different, Risk::Low, what),
            Level::Debug => {}
        }
    }
    let mut document = upgraded.document;
    document.for_each_mut(&mut promotable);
    if let Some(all) =
        document.child_mut("configuration").and_then(|all| all.child_mut("constraints"))
    {
        split_location_rules(all);
    }
    let is_off = |pair: &Element| {
        pair.get("name") == Some("stonith-enabled")
            && pair.get("value").is_some_and(|value| crate::rules::boolean(value) == Some(false))
    };
    if document.descendants().any(is_off) {
        let holds_data = document.descendants().any(|one| {
            one.name() == "primitive"
                && matches!(
                    one.get("type"),
                    Some("Filesystem" | "drbd" | "LVM" | "LVM-activate" | "mdraid")
                )
        });
        let (risk, danger) = if holds_data {
            (
                Risk::Data,
                "DATA CAN BE LOST: when the network between the nodes is cut, several nodes can \
                 write to the same disk",
            )
        } else {
            (
                Risk::Service,
                "a node that hangs can keep its services while another node starts them",
            )
        };
        let advice = "Add a fence device with `quorate cluster add-fence` (docs/fencing.md), then \
                      `crm configure property stonith-enabled=true`";
        draft.ledger.headline(
            risk,
            format!("fencing is off (stonith-enabled=false), as before: {danger}. {advice}"),
        );
    }
    let session = Session::new(document);
    let text =
        show::render(&session, &[], &NoResolver).map_err(|error| refuse(error.to_string()))?;
    Ok(text.lines().map(|line| with_provider(line) + "\n").collect())
}

/// Qualifies agent names, because the meaning of a short name depends on what is installed.
fn with_provider(line: &str) -> String {
    let mut words = line.splitn(4, ' ');
    let (Some(keyword @ ("primitive" | "rsc_template")), Some(id), Some(agent)) =
        (words.next(), words.next(), words.next())
    else {
        return line.to_owned();
    };
    if agent.contains(':') || agent.starts_with('@') {
        return line.to_owned();
    }
    let rest = words.next().map(|rest| format!(" {rest}")).unwrap_or_default();
    format!("{keyword} {id} ocf:heartbeat:{agent}{rest}")
}

/// Removes generated options, and replaces `#id` expressions and obsolete agents in one element.
/// `nodes` has the old node IDs and names.
fn modernize(part: &mut Element, nodes: &[(String, String)], review_notes: &mut Vec<String>) {
    match part.name() {
        "cluster_property_set" => part.retain_children(|pair| {
            !pair.get("name").is_some_and(|name| GENERATED_OPTIONS.contains(&name))
        }),
        "expression" if part.get("attribute") == Some("#id") => {
            let name = nodes
                .iter()
                .find(|(id, _)| Some(id.as_str()) == part.get("value"))
                .map(|(_, name)| name.clone());
            if let Some(name) = name {
                part.set("attribute", "#uname");
                part.set("value", name);
            }
        }
        "primitive" | "template" => match part.get("class") {
            Some("upstart") => part.set("class", "service"),
            Some("ocf") if part.get("type") == Some("pingd") => {
                part.set("provider", "pacemaker");
                part.set("type", "ping");
            }
            Some("heartbeat") => convert_heartbeat_script(part, review_notes),
            _ => {}
        },
        _ => {}
    }
}

/// Splits location constraints with several rules, because newer schemas allow only one.
fn split_location_rules(constraints: &mut Element) {
    let mut split = Vec::new();
    for constraint in constraints.shared_children() {
        let rules: Vec<&Element> = constraint.children_named("rule").collect();
        if constraint.name() != "rsc_location" || rules.len() < 2 {
            split.push(constraint.as_ref().clone());
            continue;
        }
        for (at, rule) in rules.into_iter().enumerate() {
            let mut one = constraint.as_ref().clone();
            one.retain_children(|child| child.name() != "rule" || child == rule);
            if at > 0 {
                one.set("id", format!("{}-{}", constraint.id().unwrap_or(""), at + 1));
            }
            split.push(one);
        }
    }
    constraints.retain_children(|_| false);
    split.into_iter().for_each(|one| constraints.push(one));
}

/// Converts `master` to a promotable clone, with the current role and option names.
fn promotable(part: &mut Element) {
    let current_name = |word: &str| match word {
        "Master" => Some("Promoted"),
        "Slave" => Some("Unpromoted"),
        _ => None,
    };
    for name in ["role", "rsc-role", "with-rsc-role"] {
        if let Some(role) = part.get(name).and_then(current_name) {
            part.set(name, role);
        }
    }
    match part.name() {
        "nvpair" => {
            let name = match part.get("name") {
                Some("master-max") => "promoted-max",
                Some("master-node-max") => "promoted-node-max",
                Some("target-role") => {
                    if let Some(role) = part.get("value").and_then(current_name) {
                        part.set("value", role);
                    }
                    return;
                }
                _ => return,
            };
            part.set("name", name);
        }
        "master" => {
            part.rename("clone");
            let id = part.id().unwrap_or("").to_owned();
            let pair = Element::new("nvpair").with("id", format!("{id}-promotable"));
            let pair = pair.with("name", "promotable").with("value", "true");
            match part.child_mut("meta_attributes") {
                Some(set) => set.nodes_mut().insert(0, xml::Node::Element(pair.into())),
                None => {
                    let set = Element::new("meta_attributes").with("id", format!("{id}-meta"));
                    part.nodes_mut().insert(0, xml::Node::Element(set.with_child(pair).into()));
                }
            }
        }
        _ => {}
    }
}

/// Replaces a resource of class `heartbeat` with an agent.
fn convert_heartbeat_script(part: &mut Element, review_notes: &mut Vec<String>) {
    let words = script_words(part);
    let id = part.id().unwrap_or("").to_owned();
    let agent = match script(&words) {
        Script::Agent(agent, note) => {
            review_notes.extend(note.map(|note| format!("{id}: {note}")));
            agent
        }
        Script::None => return,
    };
    let full = if agent.agent.contains(':') {
        agent.agent.clone()
    } else {
        format!("ocf:heartbeat:{}", agent.agent)
    };
    let mut names = full.splitn(3, ':');
    part.set("class", names.next().unwrap_or("ocf"));
    match (names.next(), names.next()) {
        (Some(provider), Some(kind)) => {
            part.set("provider", provider);
            part.set("type", kind);
        }
        (Some(kind), None) => {
            part.unset("provider");
            part.set("type", kind);
        }
        _ => {}
    }
    part.retain_children(|child| child.name() != "instance_attributes");
    let mut set = Element::new("instance_attributes").with("id", format!("{id}-params"));
    for (name, value) in &agent.params {
        let pair = Element::new("nvpair").with("id", format!("{id}-params-{name}"));
        set.push(pair.with("name", name).with("value", value));
    }
    if !set.is_leaf() {
        part.nodes_mut().insert(0, xml::Node::Element(set.into()));
    }
}

/// Replaces the old node IDs with those of the new `corosync.conf`. Nodes that it does not list get
/// the next unused IDs.
fn renumber(document: &mut Element, cluster: &Cluster) {
    let Some(nodes) = document.child_mut("configuration").and_then(|all| all.child_mut("nodes"))
    else {
        return;
    };
    let number =
        |name: &str| cluster.nodes.iter().find(|node| node.name == name).map(|node| node.id);
    let mut free = cluster.nodes.iter().map(|node| node.id).max().unwrap_or(0);
    for node in nodes.children_mut() {
        let id = node.get("uname").and_then(number).unwrap_or_else(|| {
            free += 1;
            free
        });
        node.set("id", id.to_string());
        node.unset("type");
    }
}
