//! A model of the new cluster, independent of the input format.

use std::collections::BTreeSet;

/// Names with their values, in order.
pub type Settings = Vec<(String, String)>;

/// Builds one entry of [`Settings`].
pub fn pair(name: &str, value: impl ToString) -> (String, String) {
    (name.to_owned(), value.to_string())
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Node {
    /// The name that constraints use.
    pub name: String,
    pub id: u32,
    /// An address for each link; a name where the old files have no address.
    pub addresses: Vec<String>,
    /// `quorum_votes`; `None` for the default of 1.
    pub votes: Option<u32>,
}

/// The contents of the new `corosync.conf` and CIB.
#[derive(Clone, Debug, Default)]
pub struct Cluster {
    /// The old cluster's name, if it had one.
    pub name: Option<String>,
    pub nodes: Vec<Node>,
    /// The input does not name all nodes, so no `corosync.conf` is written.
    pub lacks_nodes: bool,
    /// Keys of the section `totem`.
    pub totem: Settings,
    pub is_encrypted: bool,
    /// Keys of `totem.interface`, by the link's number.
    pub links: Vec<(u8, Settings)>,
    /// Keys of `quorum`, except `provider`.
    pub quorum: Settings,
    /// Keys of `logging`.
    pub logging: Settings,
    /// Keys of each `logging.logger_subsys`.
    pub subsystems: Vec<Settings>,
    /// Other sections, by name.
    pub sections: Vec<(String, Settings)>,
    pub resources: Resources,
    /// Ids that are taken.
    pub names: Names,
    /// Output files other than `corosync.conf`, `cluster.crm` and `report.txt`: name and text.
    pub files: Vec<(String, String)>,
}

#[derive(Clone, Debug, Default)]
pub struct Resources {
    /// Resources and fence devices.
    pub primitives: Vec<Primitive>,
    pub groups: Vec<Container>,
    /// Clones: one member each.
    pub clones: Vec<Container>,
    pub constraints: Vec<Constraint>,
    /// Fencing levels: a node, and the devices of each level.
    pub topology: Vec<(String, Vec<Vec<String>>)>,
    /// Recipients of mail about events.
    pub alerts: Vec<Alert>,
    /// Each node's capacity in the utilization attribute `services`. It is set only for rgmanager's
    /// exclusive services, which need a node to themselves.
    pub capacity: Option<u32>,
    pub properties: Settings,
    pub rsc_defaults: Settings,
    pub op_defaults: Settings,
    /// All services, for rules that apply to each of them.
    pub services: Vec<Service>,
    /// Ready-made crm shell text, if the old cluster ran Pacemaker.
    pub text: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Alert {
    pub id: String,
    pub path: String,
    /// Parameters of the agent.
    pub attributes: Settings,
    pub recipients: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Primitive {
    pub id: String,
    /// The agent, as the crm shell names it. A name without a colon is in `ocf:heartbeat`.
    pub agent: String,
    pub params: Settings,
    /// Parameters that differ between nodes, by node name. They are not in `params`.
    pub node_params: Vec<(String, Settings)>,
    pub meta: Settings,
    /// Operations: a name and its settings.
    pub ops: Vec<(String, Settings)>,
    /// How much of a node's capacity it uses; see [`Resources::capacity`].
    pub load: Option<u32>,
}

impl Primitive {
    /// A resource without an id yet.
    pub fn new(agent: &str) -> Primitive {
        Primitive { agent: agent.to_owned(), ..Primitive::default() }
    }

    /// Adds a parameter, unless its value is empty.
    #[must_use]
    pub fn param(mut self, name: &str, value: impl ToString) -> Primitive {
        let value = value.to_string();
        if !value.is_empty() {
            self.params.push((name.to_owned(), value));
        }
        self
    }

    #[must_use]
    pub fn monitor(self, interval: &str) -> Primitive {
        self.op("monitor", &[("interval", interval)])
    }

    /// Adds an operation.
    #[must_use]
    pub fn op(mut self, name: &str, settings: &[(&str, &str)]) -> Primitive {
        let settings = settings.iter().map(|(name, value)| pair(name, value)).collect();
        self.ops.push((name.to_owned(), settings));
        self
    }

    /// A parameter's value.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.params.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Whether it works on a disk that several nodes can reach.
    pub fn holds_data(&self) -> bool {
        let is_local =
            matches!(self.get("fstype"), Some("nfs" | "nfs4" | "cifs" | "none" | "tmpfs"));
        match self.agent.as_str() {
            "Filesystem" => !is_local,
            agent => matches!(agent, "ocf:linbit:drbd" | "LVM-activate" | "mdraid"),
        }
    }

    /// Whether its start or stop may take arbitrarily long.
    pub fn can_be_slow(&self) -> bool {
        const QUICK: &[&str] =
            &["IPaddr2", "ethmonitor", "ocf:quorate:Check", "ocf:pacemaker:ping", "Route"];
        !QUICK.contains(&self.agent.as_str()) && !self.agent.starts_with("stonith:")
    }
}

/// A group or a clone.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Container {
    pub id: String,
    pub members: Vec<String>,
    pub meta: Settings,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Score {
    Points(i64),
    /// `INFINITY`.
    Always,
    /// `-INFINITY`.
    Never,
    /// The value of a node attribute.
    Attribute(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition {
    /// Node attribute, comparison (`eq`, `ne`, `gt`), value.
    Is(String, &'static str, String),
    /// The node attribute is set.
    Defined(String),
    /// The node attribute is not set.
    NotDefined(String),
    /// All of these hold. The crm shell cannot nest `All` and `Any`.
    All(Vec<Condition>),
    /// One of these holds.
    Any(Vec<Condition>),
}

#[derive(Clone, Debug, PartialEq)]
pub enum Constraint {
    Location {
        id: String,
        resource: String,
        score: Score,
        node: String,
    },
    /// A preference for the nodes that match a condition.
    Rule {
        id: String,
        resource: String,
        score: Score,
        test: Condition,
    },
    /// A resource runs only where the other one does.
    Colocation {
        id: String,
        /// The dependent resource.
        resource: String,
        /// The primary resource, optionally with a role.
        other: String,
    },
    /// One starts after the other.
    Order {
        id: String,
        /// The first resource, optionally with an action.
        first: String,
        /// The resource that starts after it.
        then: String,
        /// Whether they also stop in reverse order.
        is_symmetrical: bool,
    },
    /// If both start, `then` starts after `first`, and stops before it. Neither needs the other.
    OptionalOrder {
        id: String,
        first: String,
        then: String,
    },
}

/// What a service does when a more preferred node returns.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Failback {
    /// It fails back.
    Returns,
    /// It stays until its node fails.
    Stays,
    /// Like `Stays`, but with infinite stickiness, so that the weights of keepalived's checks
    /// cannot move it either.
    AlwaysStays,
}

/// Resources that move together: an rgmanager service, a line of `haresources`, or a VRRP instance
/// or sync group.
#[derive(Clone, Debug, PartialEq)]
pub struct Service {
    /// The ID that constraints refer to: that of the group, or of the only member.
    pub target: String,
    /// Number of members.
    pub size: usize,
    pub failback: Failback,
}

/// IDs in use. Resources, constraints and nodes share one namespace in the crm shell.
#[derive(Clone, Debug, Default)]
pub struct Names(BTreeSet<String>);

impl Names {
    /// Reserves a name unchanged, because other objects refer to it.
    pub fn reserve(&mut self, name: &str) {
        self.0.insert(name.to_owned());
    }

    /// Derives a valid, unique ID from `preferred_id`, and reserves it. `kind`, such as `ip` or
    /// `fs`, becomes a prefix if the name is taken or starts with neither a letter nor `_`.
    pub fn claim(&mut self, preferred_id: &str, kind: &str) -> String {
        let mut id = sanitize(preferred_id, kind);
        if self.0.contains(&id) && !id.starts_with(&format!("{kind}-")) {
            id = format!("{kind}-{id}");
        }
        self.numbered(id)
    }

    /// Like [`claim`](Self::claim), but a name that is taken gets a number instead of the prefix.
    pub fn claim_numbered(&mut self, preferred_id: &str, kind: &str) -> String {
        let id = sanitize(preferred_id, kind);
        self.numbered(id)
    }

    fn numbered(&mut self, first: String) -> String {
        let mut id = first.clone();
        let mut number = 2;
        while !self.0.insert(id.clone()) {
            id = format!("{first}-{number}");
            number += 1;
        }
        id
    }
}

/// Sanitizes a name for use as an ID.
fn sanitize(preferred_id: &str, kind: &str) -> String {
    let is_fit = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.');
    let id: String = preferred_id.trim().chars().map(|c| if is_fit(c) { c } else { '-' }).collect();
    if id.starts_with(|c: char| c.is_alphabetic() || c == '_') {
        id
    } else {
        format!("{kind}-{id}")
    }
}

impl Cluster {
    /// Adds a resource and returns its ID, which comes from [`Names::claim`].
    pub fn add(&mut self, mut primitive: Primitive, preferred_id: &str, kind: &str) -> String {
        let id = self.names.claim(preferred_id, kind);
        primitive.id.clone_from(&id);
        self.resources.primitives.push(primitive);
        id
    }

    /// Clones the existing resource or group `member`, and returns the clone's ID.
    pub fn add_clone(&mut self, member: &str, meta: Settings) -> String {
        let id = self.names.claim(&format!("{member}-clone"), "clone");
        let members = vec![member.to_owned()];
        self.resources.clones.push(Container { id: id.clone(), members, meta });
        id
    }

    /// Adds a service, as a group with the ID `group` unless it has only one member. Returns the ID
    /// to use in constraints, or `None` if there are no members.
    pub fn add_service(
        &mut self,
        group: String,
        members: Vec<String>,
        failback: Failback,
        meta: Settings,
    ) -> Option<String> {
        let target = match members.as_slice() {
            [] => return None,
            [only] => {
                let only = only.clone();
                if let Some(member) = self.primitive(&only) {
                    for setting in meta {
                        if member.meta.iter().all(|(name, _)| *name != setting.0) {
                            member.meta.push(setting);
                        }
                    }
                }
                only
            }
            _ => {
                let id = group.clone();
                self.resources.groups.push(Container { id, members: members.clone(), meta });
                group
            }
        };
        self.resources.services.push(Service {
            target: target.clone(),
            size: members.len(),
            failback,
        });
        Some(target)
    }

    pub fn primitive(&mut self, id: &str) -> Option<&mut Primitive> {
        self.resources.primitives.iter_mut().find(|primitive| primitive.id == id)
    }

    /// The meta attributes of a resource, a group or a clone.
    pub fn meta(&mut self, id: &str) -> Option<&mut Settings> {
        let resources = &mut self.resources;
        let containers = resources.groups.iter_mut().chain(&mut resources.clones);
        let containers = containers.map(|one| (&one.id, &mut one.meta));
        let primitives = resources.primitives.iter_mut().map(|one| (&one.id, &mut one.meta));
        containers.chain(primitives).find(|(known, _)| *known == id).map(|(_, meta)| meta)
    }

    /// Adds a location constraint for a node, unless the score is 0.
    pub fn add_location(&mut self, preferred_id: &str, resource: &str, score: Score, node: &str) {
        if score == Score::Points(0) {
            return;
        }
        let id = self.names.claim(preferred_id, "location");
        let (resource, node) = (resource.to_owned(), node.to_owned());
        self.resources.constraints.push(Constraint::Location { id, resource, score, node });
    }

    /// Adds a location constraint with a rule.
    pub fn add_location_rule(
        &mut self,
        preferred_id: &str,
        resource: &str,
        score: Score,
        test: Condition,
    ) {
        let id = self.names.claim(preferred_id, "location");
        let resource = resource.to_owned();
        self.resources.constraints.push(Constraint::Rule { id, resource, score, test });
    }

    /// Adds a mandatory colocation.
    pub fn add_colocation(&mut self, preferred_id: &str, resource: &str, other: &str) {
        let id = self.names.claim(preferred_id, "colocation");
        let (resource, other) = (resource.to_owned(), other.to_owned());
        self.resources.constraints.push(Constraint::Colocation { id, resource, other });
    }

    /// Adds an order constraint.
    pub fn add_order(&mut self, preferred_id: &str, first: &str, then: &str, is_symmetrical: bool) {
        let id = self.names.claim(preferred_id, "order");
        let (first, then) = (first.to_owned(), then.to_owned());
        self.resources.constraints.push(Constraint::Order { id, first, then, is_symmetrical });
    }

    /// Adds an order constraint that applies only if both resources start, or both stop.
    pub fn add_optional_order(&mut self, first: &str, then: &str) {
        let id = self.names.claim(&format!("{first}-before-{then}"), "order");
        let (first, then) = (first.to_owned(), then.to_owned());
        self.resources.constraints.push(Constraint::OptionalOrder { id, first, then });
    }

    /// Adds a node with the next node ID.
    pub fn add_node(&mut self, name: &str, address: &str) {
        self.names.reserve(name);
        let id = u32::try_from(self.nodes.len()).unwrap_or(0) + 1;
        let addresses = vec![address.to_owned()];
        self.nodes.push(Node { name: name.to_owned(), id, addresses, votes: None });
    }

    pub fn has_node(&self, name: &str) -> bool {
        self.nodes.iter().any(|node| node.name == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_unique_and_valid() {
        let mut names = Names::default();
        names.reserve("db1");
        assert_eq!(names.claim("MySQL", "service"), "MySQL");
        assert_eq!(names.claim("MySQL", "script"), "script-MySQL");
        assert_eq!(names.claim("MySQL", "script"), "script-MySQL-2");
        assert_eq!(names.claim("Assign EIP", "script"), "Assign-EIP");
        assert_eq!(names.claim("1", "fs"), "fs-1");
        assert_eq!(names.claim("db1", "service"), "service-db1");
        assert_eq!(names.claim("", "group"), "group-");
    }
}
