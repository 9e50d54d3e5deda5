//! The elements that generated CIBs consist of.

use xml::Element;

pub const DUMMY: &str = "ocf:pacemaker:Dummy";

/// The values of `in_ccm`, `crmd`, `join` and `expected`.
pub type Presence<'a> = [&'a str; 4];
pub const ONLINE: Presence<'_> = ["true", "online", "member", "member"];
pub const SHUT_DOWN: Presence<'_> = ["false", "offline", "down", "down"];

/// An element with these attributes.
pub fn element(name: &str, attributes: &[(&str, &str)]) -> Element {
    attributes.iter().fold(Element::new(name), |xml, (name, value)| xml.with(name, value))
}

/// An element with these children.
pub fn list(name: &str, children: impl IntoIterator<Item = Element>) -> Element {
    children.into_iter().fold(Element::new(name), Element::with_child)
}

/// A block of name/value pairs, such as `meta_attributes`.
pub fn pairs(kind: &str, id: &str, pairs: &[(&str, &str)]) -> Element {
    let pair = |(name, value): &(&str, &str)| {
        element("nvpair", &[("id", &format!("{id}-{name}")), ("name", name), ("value", value)])
    };
    list(kind, pairs.iter().map(pair)).with("id", id)
}

/// `agent` is `CLASS:PROVIDER:TYPE`. The provider may be empty.
pub fn with_agent(element: Element, agent: &str) -> Element {
    let parts = ["class", "provider", "type"].into_iter().zip(agent.split(':'));
    parts
        .filter(|(_, part)| !part.is_empty())
        .fold(element, |xml, (name, part)| xml.with(name, part))
}

/// A primitive. Each of `operations` is `NAME INTERVAL TIMEOUT [ROLE]`.
pub fn primitive(
    id: &str,
    agent: &str,
    parameters: &[(&str, &str)],
    meta: &[(&str, &str)],
    operations: &[&str],
) -> Element {
    let mut primitive = with_agent(Element::new("primitive").with("id", id), agent);
    for (kind, all) in [("instance_attributes", parameters), ("meta_attributes", meta)] {
        if !all.is_empty() {
            primitive.push(pairs(kind, &format!("{id}-{kind}"), all));
        }
    }
    for operation in operations {
        let words: Vec<&str> = operation.split(' ').collect();
        let mut op = Element::new("op").with("id", format!("{id}-{}", words[..2].join("-")));
        for (name, word) in ["name", "interval", "timeout", "role"].into_iter().zip(words) {
            op.set(name, word);
        }
        primitive.child_or_new("operations").push(op);
    }
    primitive
}

pub fn clone_of(id: &str, meta: &[(&str, &str)], inner: Element) -> Element {
    let meta = (!meta.is_empty()).then(|| pairs("meta_attributes", &format!("{id}-meta"), meta));
    list("clone", meta.into_iter().chain([inner])).with("id", id)
}

/// A location constraint with a rule of one expression.
pub fn ruled_location(
    id: &str,
    resource: &str,
    rule: &[(&str, &str)],
    expression: &[(&str, &str)],
) -> Element {
    let expression = element("expression", expression).with("id", format!("{id}-expression"));
    let rule = element("rule", rule).with("id", format!("{id}-rule")).with_child(expression);
    element("rsc_location", &[("id", id), ("rsc", resource)]).with_child(rule)
}

/// A CIB without status. Each of `sections` replaces the empty one of its name.
pub fn document(options: &[(&str, &str)], sections: impl IntoIterator<Item = Element>) -> Element {
    let mut cib = cib::document::empty(1);
    let configuration = cib.child_or_new("configuration");
    let options = pairs("cluster_property_set", "cib-bootstrap-options", options);
    for section in [Element::new("crm_config").with_child(options)].into_iter().chain(sections) {
        let place = configuration.child_or_new(section.name());
        *place = section;
    }
    cib
}

pub fn node_state(id: &str, name: &str, presence: Presence<'_>) -> Element {
    let facts = ["in_ccm", "crmd", "join", "expected"].into_iter().zip(presence);
    let state = element("node_state", &[("id", id), ("uname", name)]);
    facts.fold(state, |state, (name, value)| state.with(name, value))
}

/// Adds a node with the histories of its resources.
pub(crate) fn add_node(
    cib: &mut Element,
    (id, name): (&str, &str),
    presence: Presence<'_>,
    histories: impl IntoIterator<Item = Element>,
) {
    let node = element("node", &[("id", id), ("uname", name)]);
    cib.child_or_new("configuration").child_or_new("nodes").push(node);
    let lrm = Element::new("lrm").with("id", id).with_child(list("lrm_resources", histories));
    cib.child_or_new("status").push(node_state(id, name, presence).with_child(lrm));
}

/// The exit status and the execution status of an operation that has not finished.
pub(crate) const PENDING: (i32, i32) = (193, -1);

/// An entry of a resource's history.
pub(crate) struct Entry<'a> {
    pub resource: &'a str,
    pub node: &'a str,
    pub task: &'a str,
    pub interval_ms: u32,
    /// The exit status and the execution status.
    pub result: (i32, i32),
    /// The expected exit status.
    pub expected: i32,
    /// It is recorded as `RSC_last_failure_0`.
    pub is_failure_entry: bool,
    pub call: usize,
    pub transition: usize,
    pub time: i64,
    pub feature_set: &'a str,
}

impl Entry<'_> {
    pub fn element(&self) -> Element {
        let Entry { resource, task, interval_ms, result: (rc, status), call, .. } = *self;
        let key = format!("{resource}_{task}_{interval_ms}");
        let id = match interval_ms {
            _ if self.is_failure_entry => format!("{resource}_last_failure_0"),
            0 => format!("{resource}_last_0"),
            _ => key.clone(),
        };
        let transition = format!(
            "{call}:{}:{}:0c0de000-0000-4000-8000-000000000001",
            self.transition, self.expected
        );
        Element::new("lrm_rsc_op")
            .with("id", id)
            .with("operation_key", key)
            .with("operation", task)
            .with("crm_feature_set", self.feature_set)
            .with("transition-key", &transition)
            .with("transition-magic", format!("{status}:{rc};{transition}"))
            .with("on_node", self.node)
            .with("call-id", if self.result == PENDING { "-1".into() } else { call.to_string() })
            .with("rc-code", rc.to_string())
            .with("op-status", status.to_string())
            .with("interval", interval_ms.to_string())
            .with("last-rc-change", self.time.to_string())
    }
}

/// The history of a resource that runs on `node` with a monitor of 10 s, or else was probed there.
/// `digests` are those of the start and of the monitor. `call` is the node's last call id.
pub(crate) fn history(
    (resource, agent): (&str, &str),
    node: &str,
    is_active: bool,
    digests: [&str; 2],
    call: &mut usize,
) -> Element {
    let operations: &[_] =
        if is_active { &[("start", 0, 0), ("monitor", 10_000, 0)] } else { &[("monitor", 0, 7)] };
    let entries = operations.iter().zip(digests).map(|(&(task, interval_ms, rc), digest)| {
        *call += 1;
        let entry = Entry {
            resource,
            node,
            task,
            interval_ms,
            result: (rc, 0),
            expected: rc,
            is_failure_entry: false,
            call: *call,
            transition: 1,
            time: 1_700_000_000,
            feature_set: "3.16.1",
        };
        // The controller writes these, too. They make up a third of the size.
        let rest = [
            ("crm-debug-origin", "synthetic"),
            ("exit-reason", ""),
            ("exec-time", "10"),
            ("queue-time", "0"),
            ("op-digest", digest),
        ];
        rest.iter().fold(entry.element(), |xml, (name, value)| xml.with(name, value))
    });
    with_agent(list("lrm_resource", entries).with("id", resource), agent)
}
