//! A resource as this node would run it.

use std::time::Duration;

use agents::{AgentName, Class};
use plans::service::files::FileSet;
use scheduler::Input;
use scheduler::candidates::{Candidate, candidates};
use scheduler::text::parse_bool;
use xml::Element;

pub struct Resource {
    pub config: Candidate,
    pub agent: AgentName,
    pub(crate) options: Options,
    /// The cluster has started it on this node.
    pub(crate) is_active: bool,
}

/// The operation `readiness`. Root runs its command, so neither meta attributes nor defaults count:
/// a user who may only start and stop resources can set those.
#[derive(Debug, PartialEq)]
pub(crate) struct Options {
    pub is_enabled: bool,
    pub command: Option<String>,
    pub files: FileSet,
    /// The administrator has seen that the agent's validation is harmless.
    pub validates: bool,
    pub timeout: Duration,
    /// The names that are not options.
    pub unknown: Vec<String>,
}

impl Options {
    /// The paths that must be equal on all nodes.
    pub fn compared(&self) -> impl Iterator<Item = &String> {
        self.files.paths.iter().filter(|it| !self.files.excludes(it.as_ref()))
    }

    fn of(primitive: &Element) -> Options {
        let mut all = primitive.children_named("operations").flat_map(Element::children);
        let op = all.find(|it| it.get("name") == Some("readiness"));
        let sets = op.into_iter().flat_map(|it| it.children_named("instance_attributes"));
        let pairs = sets.flat_map(Element::children);
        let pairs = Vec::from_iter(pairs.filter_map(|it| it.get("name").zip(it.get("value"))));
        let get = |name| pairs.iter().find(|it| it.0 == name).map(|it| it.1.trim());
        let names = pairs.iter().map(|it| it.0.to_owned());
        Options {
            is_enabled: op.and_then(|it| parse_bool(it.get("enabled")?)) != Some(false),
            command: get("command").filter(|it| !it.is_empty()).map(str::to_owned),
            files: FileSet::new(&plans::service::files_in(get("files").unwrap_or_default())),
            validates: get("validate").and_then(parse_bool) == Some(true),
            timeout: plans::service::ready_command::timeout_of(op),
            unknown: names
                .filter(|it| !matches!(&**it, "command" | "files" | "validate"))
                .collect(),
        }
    }
}

/// The primitives of `cib`, with their parameters on `node`.
pub fn resources(cib: &Element, node: &str, input: Input) -> Vec<Resource> {
    let read = |config: Candidate| {
        let get = |name| config.xml.get(name);
        // No agent of that class is installed.
        let class = get("class").and_then(Class::parse).unwrap_or(Class::Heartbeat);
        let agent = AgentName::new(class, get("provider"), get("type").unwrap_or_default());
        Resource { agent, options: Options::of(&config.xml), config, is_active: false }
    };
    candidates(cib, node, input).into_iter().map(read).collect()
}

impl Resource {
    pub fn id(&self) -> &str {
        &self.config.id
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.config.params.get(name).map(|it| it.trim()).filter(|it| !it.is_empty())
    }

    pub(crate) fn kind(&self) -> &str {
        &self.agent.kind
    }

    pub(crate) fn is_ours(&self) -> bool {
        self.agent.provider.as_deref() == Some("quorate")
    }

    /// The node that runs it connects to a remote or guest node.
    pub(crate) fn needs_remote_key(&self) -> bool {
        let get = |name| self.config.xml.get(name);
        cib::connections::is_agent(get("class").unwrap_or_default(), get("provider"), self.kind())
    }

    pub(crate) fn is_address(&self) -> bool {
        self.agent.class == Class::Ocf && matches!(self.kind(), "IPaddr" | "IPaddr2")
    }
}
