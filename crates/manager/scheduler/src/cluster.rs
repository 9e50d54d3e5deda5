//! [`Cluster`], the options, nodes and resources, and the general queries on them.
//! Source: `spec/scheduler.md` §2.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cib::FeatureSet;
use cib::presence::MembershipAttr;
use ecow::EcoString;
use hashbrown::HashMap;
use xml::Element;

use crate::constraints::Ticket;
use crate::history::HistoriesOfNode;
use crate::ids::{Arena, NodeIx, NodeTable, RscIx};
use crate::model::{
    Attrs, FailedOp, Message, MessageKind, Node, NodeKind, Resource, Role, Severity, Variant,
};
use crate::options::{NoQuorum, Options};
use crate::rules::{RuleInput, unpack_blocks};
use crate::text::{compare_names, parse_bool, parse_interval};

/// The results of the rules that have been evaluated so far.
#[derive(Clone, Default)]
pub(crate) struct Evaluated {
    /// When the scheduler must run again, in seconds since the epoch; 0 if never.
    recheck_by: Cell<i64>,
    params: RefCell<HashMap<(RscIx, Option<NodeIx>), Arc<Attrs>>>,
}

/// The options, nodes and resources of a cluster.
///
/// Other crates only get shared references: from a [`ClusterState`](crate::ClusterState) as
/// unpacked, and from a [`Plan`](crate::Plan) as planning left it.
#[derive(Clone, Default)]
pub struct Cluster {
    /// The input, upgraded to the newest schema.
    pub cib: Arc<Element>,
    pub options: Options,
    /// Effective time, seconds since the epoch.
    pub(crate) now: i64,
    /// Seconds east of UTC, for times that specify no offset.
    pub(crate) local_offset: i32,
    /// See [`Input::feature_set`](crate::Input::feature_set).
    pub(crate) feature_set: Option<FeatureSet>,
    pub quorate: bool,
    /// A fence device or watchdog fencing is configured.
    pub have_fencing: bool,
    pub nodes: Arena<NodeIx, Node>,
    /// Nodes in name order.
    pub node_order: Vec<NodeIx>,
    /// Nodes by lowercase id. For duplicate ids, the first node in name order.
    pub(crate) node_by_id: HashMap<String, NodeIx>,
    pub dc: Option<NodeIx>,
    pub rscs: Arena<RscIx, Resource>,
    /// Top-level resources by falling priority, and in document order among equals. Orphans come
    /// last. A `placement-strategy` other than the default sorts them again before placement.
    pub top: Vec<RscIx>,
    /// Resources by id. For duplicate ids, the first one created.
    pub(crate) by_id: HashMap<EcoString, RscIx>,
    /// Resources by [`Resource::history_id`].
    pub(crate) by_history_id: HashMap<EcoString, BTreeSet<RscIx>>,
    pub tickets: BTreeMap<EcoString, Ticket>,
    pub tags: BTreeMap<EcoString, Vec<EcoString>>,
    pub failed_ops: Vec<FailedOp>,
    /// The number of primitive instances that `target-role` disables.
    pub disabled: usize,
    /// The number of primitive instances that are blocked.
    pub blocked: usize,
    /// The number of primitive instances, without stopped orphans.
    pub instances: usize,
    pub messages: Vec<Message>,
    pub(crate) evaluated: Evaluated,
    /// Histories by node name and resource id, built on first use.
    pub(crate) history_index: OnceCell<HashMap<EcoString, HistoriesOfNode>>,
    pub(crate) op_defaults: Option<Arc<Element>>,
    /// The resources that belong to one node, each with its name. Built on first use.
    pub(crate) own_nodes: OnceCell<BTreeMap<EcoString, EcoString>>,
}

impl Cluster {
    /// True for nodes that run pacemaker-remoted.
    pub fn is_remote_kind(&self, node: NodeIx) -> bool {
        self.nodes[node].kind == NodeKind::Remote
    }

    /// True for Pacemaker Remote nodes that run inside a resource.
    pub fn is_guest(&self, node: NodeIx) -> bool {
        self.guest_launcher(node).is_some()
    }

    /// The launcher of a guest node: the virtual machine or container resource that it runs in.
    pub fn guest_launcher(&self, node: NodeIx) -> Option<RscIx> {
        let node = &self.nodes[node];
        if node.kind != NodeKind::Remote {
            return None;
        }
        self.rscs[node.connection?].launcher
    }

    /// True for remote nodes other than guest nodes.
    pub fn is_remote_node(&self, node: NodeIx) -> bool {
        self.is_remote_kind(node) && !self.is_guest(node)
    }

    /// True for guests whose connection belongs to a bundle.
    pub fn is_bundle_node(&self, node: NodeIx) -> bool {
        self.is_guest(node) && self.nodes[node].connection.is_some_and(|c| self.is_bundled(c))
    }

    /// Whether resources may run on a node. A negative `score` also rules it out. Source:
    /// `spec/scheduler.md` §2.1.
    pub fn available(&self, node: NodeIx, score: Option<i32>) -> bool {
        let n = &self.nodes[node];
        if !n.online || n.shutdown || n.unclean || n.standby || n.maintenance {
            return false;
        }
        score.is_none_or(|score| score >= 0)
    }

    /// True if some node of the table may be used.
    pub(crate) fn any_available(&self, table: &NodeTable) -> bool {
        table.iter().any(|(node, entry)| self.available(node, Some(entry.score)))
    }

    /// Finds a node by id, falling back to its name.
    pub fn find_node(&self, id: Option<&str>, name: Option<&str>) -> Option<NodeIx> {
        let by_id = id.and_then(|id| self.node_by_id.get(&id.to_ascii_lowercase()));
        by_id.copied().or_else(|| {
            let name = name?;
            let at = self.node_position(name);
            let node = self.node_order.get(at).copied();
            node.filter(|node| self.nodes[*node].name.eq_ignore_ascii_case(name))
        })
    }

    /// The index at which to insert this name into `node_order`, before any equal names.
    pub(crate) fn node_position(&self, name: &str) -> usize {
        let is_before = |node: &NodeIx| compare_names(&self.nodes[*node].name, name).is_lt();
        self.node_order.partition_point(is_before)
    }

    pub fn node_by_name(&self, name: &str) -> Option<NodeIx> {
        self.find_node(None, Some(name))
    }

    /// Nodes of a table in name order.
    pub fn in_order(&self, table: &NodeTable) -> Vec<NodeIx> {
        self.node_order.iter().copied().filter(|n| table.get(*n).is_some()).collect()
    }

    /// The outermost ancestor, or the resource itself. Without `include_bundle`, the search stops
    /// below a bundle.
    pub fn top_of(&self, rsc: RscIx, include_bundle: bool) -> RscIx {
        let mut at = rsc;
        while let Some(parent) = self.rscs[at].parent {
            if !include_bundle && self.rscs[parent].variant == Variant::Bundle {
                break;
            }
            at = parent;
        }
        at
    }

    /// The outermost ancestor that is not a bundle, or the resource itself.
    pub fn top_below_bundle(&self, rsc: RscIx) -> RscIx {
        self.top_of(rsc, false)
    }

    /// True for a clone whose instances are interchangeable.
    pub fn is_anonymous_clone(&self, rsc: RscIx) -> bool {
        let r = &self.rscs[rsc];
        r.variant == Variant::Clone && !r.unique
    }

    /// True inside a bundle.
    pub fn is_bundled(&self, rsc: RscIx) -> bool {
        let mut at = self.rscs[rsc].parent;
        while let Some(parent) = at {
            if self.rscs[parent].variant == Variant::Bundle {
                return true;
            }
            at = self.rscs[parent].parent;
        }
        false
    }

    /// True if `ancestor` is `rsc` or contains it.
    pub fn is_ancestor(&self, ancestor: RscIx, rsc: RscIx) -> bool {
        let mut at = Some(rsc);
        while let Some(current) = at {
            if current == ancestor {
                return true;
            }
            at = self.rscs[current].parent;
        }
        false
    }

    /// A resource and its descendants, parents first.
    pub fn tree(&self, rsc: RscIx) -> Vec<RscIx> {
        let mut all = Vec::new();
        self.add_tree(rsc, &mut all);
        all
    }

    fn add_tree(&self, rsc: RscIx, all: &mut Vec<RscIx>) {
        all.push(rsc);
        for child in &self.rscs[rsc].children {
            self.add_tree(*child, all);
        }
    }

    /// The primitives below a resource (itself, if it is one), in order.
    pub fn leaves(&self, rsc: RscIx) -> Vec<RscIx> {
        self.tree(rsc).into_iter().filter(|r| self.rscs[*r].variant == Variant::Primitive).collect()
    }

    /// The id to display. It has an instance number only for globally unique clones.
    pub fn printable_id(&self, rsc: RscIx) -> &str {
        let r = &self.rscs[rsc];
        if r.unique { &r.id } else { r.xml.id().unwrap_or(&r.id) }
    }

    /// The id under which the resource's history is recorded.
    pub fn history_name(&self, rsc: RscIx) -> &str {
        let r = &self.rscs[rsc];
        r.history_id.as_deref().unwrap_or(&r.id)
    }

    /// Class, provider and type.
    pub fn agent(&self, rsc: RscIx) -> (&str, Option<&str>, &str) {
        let [kind, class, provider] = self.rscs[rsc].agent.each_ref().map(Option::as_deref);
        (class.unwrap_or(""), provider, kind.unwrap_or(""))
    }

    /// Returns the node on which the resource is considered active, the number of its active nodes,
    /// and how many of those are online and clean. For a bundle, the nodes are those of its
    /// containers.
    /// Source: `spec/scheduler.md` §2.2.
    pub fn active_choice(&self, rsc: RscIx) -> (Option<NodeIx>, usize, usize) {
        let r = &self.rscs[rsc];
        let nodes: Vec<NodeIx> = if r.variant == Variant::Bundle {
            let mut all: Vec<NodeIx> = Vec::new();
            for replica in &r.bundle.replicas {
                for node in &self.rscs[replica.container].active {
                    if !all.contains(node) {
                        all.push(*node);
                    }
                }
            }
            all
        } else {
            r.active.clone()
        };
        let (mut chosen, mut clean, mut keep_looking) = (None, 0, true);
        for node in &nodes {
            let n = &self.nodes[*node];
            let is_clean = n.online && !n.unclean;
            clean += usize::from(is_clean);
            if !keep_looking {
                continue;
            }
            if r.partial_source == Some(*node) {
                chosen = Some(*node);
                keep_looking = false;
            } else if r.needs_fencing {
                // Use the first node, unless the source of a partial migration follows.
                if chosen.is_none() {
                    chosen = Some(*node);
                }
                keep_looking = r.partial_source.is_some();
            } else {
                let have_clean = chosen.is_some_and(|c: NodeIx| {
                    let c = &self.nodes[c];
                    c.online && !c.unclean
                });
                if chosen.is_none() || (is_clean && !have_clean) {
                    chosen = Some(*node);
                }
                if is_clean && r.partial_source.is_none() {
                    keep_looking = false;
                }
            }
        }
        (chosen, nodes.len(), clean)
    }

    /// The node a resource is considered to run on.
    pub fn current_node(&self, rsc: RscIx) -> Option<NodeIx> {
        self.active_choice(rsc).0
    }

    /// The nodes on which a resource and its descendants are active, without duplicates.
    pub fn active_nodes(&self, rsc: RscIx) -> Vec<NodeIx> {
        let mut all = Vec::new();
        self.add_active_nodes(rsc, &mut all);
        all
    }

    fn add_active_nodes(&self, rsc: RscIx, all: &mut Vec<NodeIx>) {
        let r = &self.rscs[rsc];
        if r.variant != Variant::Primitive {
            return r.children.iter().for_each(|child| self.add_active_nodes(*child, all));
        }
        for node in &r.active {
            if !all.contains(node) {
                all.push(*node);
            }
        }
    }

    /// The only one of [`active_nodes`](Self::active_nodes); `None` for none or several.
    pub fn single_active_node(&self, rsc: RscIx) -> Option<NodeIx> {
        match self.active_nodes(rsc)[..] {
            [only] => Some(only),
            _ => None,
        }
    }

    /// Whether any part of the resource is active, or with `all`, every part.
    pub fn is_active(&self, rsc: RscIx, all: bool) -> bool {
        let r = &self.rscs[rsc];
        match r.variant {
            Variant::Primitive => r.active.iter().any(|node| {
                let n = &self.nodes[*node];
                n.unclean || n.online || !r.managed || r.maintenance || n.maintenance
            }),
            Variant::Bundle => {
                for replica in &r.bundle.replicas {
                    let parts =
                        [replica.ip, replica.child, Some(replica.container), replica.remote];
                    for part in parts.into_iter().flatten() {
                        let active = self.is_active(part, all);
                        if active != all {
                            return active;
                        }
                    }
                }
                all
            }
            Variant::Group | Variant::Clone => {
                for child in &r.children {
                    let active = self.is_active(*child, all);
                    if active != all {
                        return active;
                    }
                }
                all
            }
        }
    }

    /// The current or next role. A collective has the highest role of its members.
    pub fn role(&self, rsc: RscIx, current: bool) -> Role {
        let r = &self.rscs[rsc];
        match r.variant {
            Variant::Primitive => {
                if current {
                    r.orig_role
                } else {
                    r.next_role
                }
            }
            Variant::Group | Variant::Clone => r
                .children
                .iter()
                .map(|child| self.role(*child, current))
                .max()
                .unwrap_or(Role::Unknown),
            Variant::Bundle => r
                .bundle
                .replicas
                .iter()
                .map(|replica| self.role(replica.container, current))
                .max()
                .unwrap_or(Role::Unknown),
        }
    }

    /// Whether the resource or any descendant passes `test`.
    pub fn any_in(&self, rsc: RscIx, test: &dyn Fn(&Resource) -> bool) -> bool {
        test(&self.rscs[rsc]) || self.rscs[rsc].children.iter().any(|c| self.any_in(*c, test))
    }

    /// Requests another scheduler run at `when`. The earliest future time is kept.
    pub(crate) fn recheck_at(&self, when: i64) {
        let known = self.evaluated.recheck_by.get();
        if when > self.now && (known == 0 || known > when) {
            self.evaluated.recheck_by.set(when);
        }
    }

    /// The earliest time passed to [`recheck_at`](Self::recheck_at).
    pub(crate) fn recheck_by(&self) -> Option<i64> {
        Some(self.evaluated.recheck_by.get()).filter(|at| *at != 0)
    }

    pub(crate) fn add_message(
        &mut self,
        severity: Severity,
        source: &'static str,
        text: impl Into<String>,
    ) {
        self.messages.push(Message {
            kind: MessageKind::Other,
            severity,
            source,
            text: text.into(),
        });
    }

    /// The target role, where it has an effect. Source: `spec/scheduler-unpack.md` §6.4.
    pub fn target_role(&self, rsc: RscIx) -> Option<Role> {
        let r = &self.rscs[rsc];
        let value = r.meta.get("target-role")?;
        if value.eq_ignore_ascii_case("started") || value.eq_ignore_ascii_case("default") {
            return None;
        }
        let role = Role::parse(value)?;
        match role {
            Role::Unknown => None,
            Role::Unpromoted | Role::Promoted => {
                let promotable = self.rscs[self.top_below_bundle(rsc)].promotable;
                (promotable && role == Role::Unpromoted).then_some(role)
            }
            _ => Some(role),
        }
    }

    /// Whether `target-role` keeps the resource stopped or unpromoted.
    pub fn is_disabled(&self, rsc: RscIx) -> bool {
        self.target_role(rsc).is_some_and(|role| {
            role == Role::Stopped
                || (role == Role::Unpromoted && self.rscs[self.top_below_bundle(rsc)].promotable)
        })
    }

    /// Resolves an id in a constraint to a resource.
    pub(crate) fn constraint_rsc(&self, id: &str) -> Option<RscIx> {
        if let Some(rsc) = self.find_resource(id) {
            return Some(rsc);
        }
        Some(self.top_below_bundle(self.find_by_history_id(id)?))
    }

    /// All primitives, in the order of `top`.
    pub(crate) fn primitives(&self) -> impl Iterator<Item = RscIx> + '_ {
        self.top.iter().flat_map(|top| self.leaves(*top))
    }

    /// Whether the resource or an ancestor has `target-role=Stopped`.
    pub(crate) fn is_disabled_above(&self, rsc: RscIx) -> bool {
        let mut at = Some(rsc);
        while let Some(current) = at {
            if self.target_role(current) == Some(Role::Stopped) {
                return true;
            }
            at = self.rscs[current].parent;
        }
        false
    }

    pub(crate) fn node_name(&self, node: NodeIx) -> String {
        self.nodes[node].name.to_string()
    }

    pub(crate) fn rsc_name(&self, rsc: RscIx) -> String {
        self.rscs[rsc].id.to_string()
    }

    pub(crate) fn names(&self, nodes: &[NodeIx]) -> Vec<String> {
        nodes.iter().map(|node| self.node_name(*node)).collect()
    }

    /// Finds the first resource with this history id.
    pub(crate) fn find_by_history_id(&self, id: &str) -> Option<RscIx> {
        self.by_history_id.get(id)?.first().copied()
    }

    /// All histories by node name and resource id. Built on first use, because few inputs need it.
    pub(crate) fn histories(&self) -> &HashMap<EcoString, HistoriesOfNode> {
        self.history_index.get_or_init(|| {
            let mut index = HashMap::<EcoString, HistoriesOfNode>::new();
            let status = self.cib.child("status");
            for state in status.into_iter().flat_map(|s| s.children_named("node_state")) {
                let Some(name) = state.get("uname") else { continue };
                let of_node = index.entry(name.into()).or_default();
                let lists = state.children_named("lrm");
                for history in lists
                    .flat_map(|lrm| lrm.children_named("lrm_resources"))
                    .flat_map(Element::shared_children)
                {
                    if let Some(id) = history.id() {
                        of_node.entry(id.into()).or_default().push(history.clone());
                    }
                }
            }
            index
        })
    }

    pub(crate) fn is_primitive(&self, rsc: RscIx) -> bool {
        self.rscs[rsc].variant == Variant::Primitive
    }

    /// Rule input that provides only the time.
    pub(crate) fn rule_input(&self) -> RuleInput<'static> {
        RuleInput {
            now: self.now,
            local_offset: self.local_offset,
            is_pacemaker_2: self.is_pacemaker_2(),
            ..RuleInput::default()
        }
    }

    /// Whether the cluster's feature set requires the behaviour of Pacemaker 2.
    pub(crate) fn is_pacemaker_2(&self) -> bool {
        self.feature_set.is_some_and(|set| !set.is_pacemaker_3())
    }

    /// The instance attributes of a resource, with rules evaluated for `node`. Without a node,
    /// every node attribute is undefined.
    pub fn params(&self, rsc: RscIx, node: Option<NodeIx>) -> Arc<Attrs> {
        if let Some(known) = self.evaluated.params.borrow().get(&(rsc, node)) {
            return known.clone();
        }
        let found =
            Arc::new(self.params_with(rsc, node.map_or(&Attrs::new(), |n| &self.nodes[n].attrs)));
        self.evaluated.params.borrow_mut().insert((rsc, node), found.clone());
        found
    }

    /// Lowers [`recheck_by`](Self::recheck_by) to the next time at which a rule changes the
    /// instance attributes of the resource.
    pub(crate) fn evaluate_param_rules(&self, rsc: RscIx, node: Option<NodeIx>) {
        let mut ancestry = std::iter::successors(Some(rsc), |rsc| self.rscs[*rsc].parent);
        let has_rules = ancestry.any(|rsc| {
            let mut blocks = self.rscs[rsc].xml.children_named("instance_attributes");
            blocks.any(|block| block.child("rule").is_some())
        });
        if has_rules {
            self.params(rsc, node);
        }
    }

    /// The instance attributes of a resource, with `#cluster-name` as the only node attribute for
    /// rules.
    pub fn params_of_cluster(&self, rsc: RscIx) -> Attrs {
        let name = self.options.cluster_name.clone().unwrap_or_default();
        self.params_with(rsc, &Attrs::from([("#cluster-name".into(), name)]))
    }

    fn params_with(&self, rsc: RscIx, node_attrs: &Attrs) -> Attrs {
        let node_attrs = Some(node_attrs);
        let mut found = Attrs::new();
        let input = RuleInput { node_attrs, agent: Some(self.agent(rsc)), ..self.rule_input() };
        let mut at = Some(rsc);
        while let Some(current) = at {
            let r = &self.rscs[current];
            unpack_blocks(&r.xml, "instance_attributes", None, &input, false, &mut found);
            at = r.parent;
        }
        self.recheck_at(input.next_change.get());
        found
    }

    /// Configured operations of a resource in document order.
    pub fn ops(&self, rsc: RscIx) -> Vec<Arc<Element>> {
        self.rscs[rsc]
            .xml
            .child("operations")
            .map(|ops| ops.shared_children().filter(|op| op.name() == "op").cloned().collect())
            .unwrap_or_default()
    }

    /// The configured operation of that name and interval.
    pub(crate) fn find_op(
        &self,
        rsc: RscIx,
        name: &str,
        interval_ms: u32,
        include_disabled: bool,
    ) -> Option<Arc<Element>> {
        let ops = self.rscs[rsc].xml.child("operations")?;
        ops.shared_children()
            .find(|op| {
                op.get("name") == Some(name)
                    && parse_interval(op.get("interval")) == interval_ms
                    && (include_disabled || op.get("enabled").and_then(parse_bool) != Some(false))
            })
            .cloned()
    }

    pub fn find_resource(&self, id: &str) -> Option<RscIx> {
        self.by_id.get(id).copied()
    }

    /// Whether a controller runs actions on the node. Unlike `online`, this excludes a member
    /// without Pacemaker, and a remote node whose connection is recorded on such a member.
    pub fn is_reachable(&self, node: NodeIx) -> bool {
        let has_controller = |node: NodeIx| {
            let n = &self.nodes[node];
            n.online
                && n.state.as_deref().is_some_and(|it| MembershipAttr::Controllers.is_member(it))
        };
        match self.nodes[node].connection {
            Some(it) => {
                self.nodes[node].online && self.current_node(it).is_some_and(has_controller)
            }
            None => has_controller(node),
        }
    }

    /// Whether the node could be fenced if necessary. Source: `spec/scheduler-unpack.md` §4.
    pub(crate) fn can_fence(&self, node: Option<NodeIx>) -> bool {
        self.can_fence_below(node, 0)
    }

    /// A guest can be fenced if each of its hosts is online or can be fenced. This recurses to
    /// the hosts below the guest. `depth` limits it, in case the history has a container running
    /// inside itself.
    fn can_fence_below(&self, node: Option<NodeIx>, depth: u32) -> bool {
        if let Some(node) = node
            && let Some(launcher) = self.guest_launcher(node)
        {
            return self.rscs[launcher].active.iter().all(|host| {
                self.nodes[*host].online
                    || (depth < 8 && self.can_fence_below(Some(*host), depth + 1))
            });
        }
        if !self.options.fencing || !self.have_fencing {
            return false;
        }
        if self.quorate || self.options.no_quorum == NoQuorum::Ignore {
            return true;
        }
        let Some(node) = node else { return false };
        if !self.nodes[node].online {
            return false;
        }
        if self.is_remote_kind(node) && !self.options.fence_remote_without_quorum {
            return self.nodes[node]
                .connection
                .is_none_or(|c| self.rscs[c].allowed.keys().all(|n| self.nodes[n].online));
        }
        true
    }

    /// Otherwise the scheduler fences no node.
    pub fn manages_any(&self) -> bool {
        self.top.iter().any(|rsc| self.rscs[*rsc].managed)
    }

    pub(crate) fn parent_is_bundle(&self, rsc: RscIx) -> bool {
        self.rscs[rsc].parent.is_some_and(|p| self.rscs[p].variant == Variant::Bundle)
    }
}
