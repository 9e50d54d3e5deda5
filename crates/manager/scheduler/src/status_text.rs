//! Formats the node and resource lists that `crm_mon`, `crm_resource` and `crm_simulate` show.
//! Source: `spec/scheduler-graph.md` §4 and §5, `spec/cli-pacemaker.md` §6.4 and §6.5.
//!
//! The functions return [`Line`]s, which [`render`] turns into a bulleted list. Where Pacemaker
//! versions differ, [`Style::v3`] selects the newer wording.

use std::collections::BTreeMap;
use std::fmt::Write;

use base::text::escape_line;
use cib::history::Entry;

use crate::Cluster;
use crate::ids::{NodeIx, RscIx};
use crate::model::{NodeKind, Role, Variant};
use crate::options::NoQuorum;
use crate::text::scan_int;

/// One line of a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// 0 for a list's title, 1 for its items, and so on.
    pub level: usize,
    /// The text, without bullet.
    pub text: String,
    /// Used to colour or filter lines.
    pub subject: LineSubject,
}

/// The object that a line describes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum LineSubject {
    #[default]
    Nothing,
    Node(String, Condition),
    Resource(Condition),
    /// A title and the names of several nodes or instances in the same state.
    Names(String, Vec<String>),
}

/// A coarse state that selects the colour of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    Online,
    /// A node that is offline or unclean.
    Offline,
    Standby,
    Maintenance,
    Running,
    /// A resource that failed or does not run.
    Down,
    FailureIgnored,
    Unmanaged,
    /// A resource that is active on more than one node.
    MultiplyActive,
}

impl Line {
    /// A line that describes no particular object.
    pub fn plain(level: usize, text: impl Into<String>) -> Line {
        Line { level, text: text.into(), subject: LineSubject::Nothing }
    }

    /// `TITLE: [ NAME NAME ]`
    pub fn names(level: usize, title: &str, names: Vec<String>) -> Line {
        let text = format!("{title}: [ {} ]", names.join(" "));
        Line { level, text, subject: LineSubject::Names(title.to_owned(), names) }
    }

    /// Keeps only the names that pass the filter, and returns `None` if none does. Lines without
    /// names are returned unchanged.
    pub fn only(self, is_wanted: impl Fn(&str) -> bool) -> Option<Line> {
        match self.subject {
            LineSubject::Names(title, mut names) => {
                names.retain(|name| is_wanted(name));
                (!names.is_empty()).then(|| Line::names(self.level, &title, names))
            }
            LineSubject::Node(ref name, _) if !is_wanted(name) => None,
            _ => Some(self),
        }
    }
}

/// Display options.
#[derive(Clone, Copy, Debug)]
pub struct Style {
    /// Include inactive resources.
    pub inactive: bool,
    /// Show pending operations instead of roles.
    pub pending: bool,
    /// Use the wording of Pacemaker 3 rather than 2.1.
    pub v3: bool,
    /// Show node ids, and each clone instance on its own line.
    pub detail: bool,
    /// Show descriptions. With `v3`, that of a resource on several nodes is always shown.
    pub description: bool,
    /// See [`Role::shown`].
    pub old_role_names: bool,
}

impl Default for Style {
    fn default() -> Style {
        Style {
            inactive: true,
            pending: true,
            v3: false,
            detail: false,
            description: false,
            old_role_names: false,
        }
    }
}

/// Renders a bulleted list, indented by two spaces per level. Level 0 has no bullet. Control
/// characters are escaped so that each item stays on one line.
pub fn render(lines: &[Line]) -> String {
    let mut out = String::new();
    for line in lines {
        if line.level == 0 {
            out.push_str(&escape_line(&line.text));
        } else {
            let _ =
                write!(out, "{:width$}* {}", "", escape_line(&line.text), width = 2 * line.level);
        }
        out.push('\n');
    }
    out
}

/// A node's health as shown: −1 red, 0 yellow, 1 green.
pub fn health(state: &Cluster, node: NodeIx) -> i32 {
    let options = &state.options;
    if options.health_strategy == "none" {
        return 1;
    }
    let mut health = 1;
    for (name, value) in &state.nodes[node].attrs {
        if !name.starts_with("#health") {
            continue;
        }
        let h = if value.eq_ignore_ascii_case("red") {
            -1
        } else if value.eq_ignore_ascii_case("yellow") {
            0
        } else if value.eq_ignore_ascii_case("green") {
            1
        } else {
            match scan_int(value) {
                Some(n) if n <= i64::from(options.health.red) => -1,
                Some(n)
                    if n <= i64::from(options.health.yellow)
                        && options.health.yellow != options.health.green =>
                {
                    0
                }
                _ => 1,
            }
        };
        health = health.min(h);
    }
    health
}

/// Describes the exit status that [`Cluster::masked_failure`] returns, as Pacemaker 2.1 does.
fn exit_text(rc: i32) -> &'static str {
    match rc {
        2 => "invalid parameter",
        5 => "not installed",
        _ => "unknown error",
    }
}

impl Cluster {
    /// A node's state as shown in the node list.
    pub fn node_status(&self, node: NodeIx) -> &'static str {
        let n = &self.nodes[node];
        let busy = !n.running.is_empty();
        if n.unclean {
            if n.online {
                "UNCLEAN (online)"
            } else if n.pending {
                "UNCLEAN (pending)"
            } else {
                "UNCLEAN (offline)"
            }
        } else if n.pending {
            "pending"
        } else if n.fail_standby && n.online {
            "standby (on-fail)"
        } else if n.standby {
            if !n.online {
                "OFFLINE (standby)"
            } else if busy {
                "standby (with active resources)"
            } else {
                "standby"
            }
        } else if n.maintenance {
            if n.online { "maintenance" } else { "OFFLINE (maintenance)" }
        } else if n.online {
            "online"
        } else {
            "OFFLINE"
        }
    }

    pub fn node_condition(&self, node: NodeIx) -> Condition {
        let n = &self.nodes[node];
        if !n.online || n.unclean {
            Condition::Offline
        } else if n.standby || n.fail_standby {
            Condition::Standby
        } else if n.maintenance {
            Condition::Maintenance
        } else {
            Condition::Online
        }
    }

    pub fn resource_condition(&self, rsc: RscIx) -> Condition {
        let r = &self.rscs[rsc];
        if r.failed {
            if r.ignore_failure { Condition::FailureIgnored } else { Condition::Down }
        } else if !r.managed {
            Condition::Unmanaged
        } else if r.active.is_empty() {
            Condition::Down
        } else if r.active.len() > 1 {
            Condition::MultiplyActive
        } else {
            Condition::Running
        }
    }

    pub fn resource_line(&self, rsc: RscIx, level: usize, text: String) -> Line {
        Line { level, text, subject: LineSubject::Resource(self.resource_condition(rsc)) }
    }

    /// `Node`, `RemoteNode` or `GuestNode`.
    pub fn node_label(&self, node: NodeIx) -> &'static str {
        if self.is_guest(node) {
            "GuestNode"
        } else if self.nodes[node].kind == NodeKind::Remote {
            "RemoteNode"
        } else {
            "Node"
        }
    }

    /// The items of the node list. Nodes in an ordinary state share one line per state, and the
    /// others get a line each.
    pub fn node_lines(&self, level: usize) -> Vec<Line> {
        let (mut lines, mut lists) = (Vec::new(), BTreeMap::<u8, (&str, Vec<&str>)>::new());
        for node in self.node_order.iter().copied() {
            let n = &self.nodes[node];
            let node_health = health(self, node);
            let special = n.unclean
                || n.pending
                || (n.fail_standby && n.online)
                || n.standby
                || n.maintenance
                || node_health <= 0;
            let guest = self.is_guest(node);
            if special {
                let mut text =
                    format!("{} {}: {}", self.node_label(node), n.name, self.node_status(node));
                match node_health {
                    -1 => text.push_str(" (health is RED)"),
                    0 => text.push_str(" (health is YELLOW)"),
                    _ => {}
                }
                let about = LineSubject::Node(n.name.to_string(), self.node_condition(node));
                lines.push(Line { level, text, subject: about });
                continue;
            }
            let remote = n.kind == NodeKind::Remote;
            // `key` is the position of the list in the output.
            let (key, title) = match (n.online, remote, guest) {
                (true, false, _) => (0, "Online"),
                (false, false, _) => (1, "OFFLINE"),
                (true, true, false) => (2, "RemoteOnline"),
                (false, true, false) => (3, "RemoteOFFLINE"),
                (true, true, true) => (4, "GuestOnline"),
                (false, true, true) => continue,
            };
            lists.entry(key).or_insert((title, Vec::new())).1.push(&n.name);
        }
        for (title, names) in lists.into_values() {
            lines.push(Line::names(level, title, names.into_iter().map(str::to_owned).collect()));
        }
        lines
    }

    /// The items of the resource list.
    pub fn resource_lines(&self, level: usize, style: Style) -> Vec<Line> {
        let mut lines = Vec::new();
        for rsc in self.top.iter().copied() {
            let r = &self.rscs[rsc];
            if r.removed && !self.is_active(rsc, false) {
                continue;
            }
            if !style.inactive && !self.is_active(rsc, false) {
                continue;
            }
            lines.extend(self.lines_of(rsc, level, style));
        }
        lines
    }

    /// The block that `crm_simulate` prints for a state.
    pub fn status_block(&self, title: &str, style: Style) -> String {
        let mut out = format!("{title}:\n");
        let nodes = self.node_lines(2);
        if !nodes.is_empty() {
            out.push_str("  * Node List:\n");
            out.push_str(&render(&nodes));
            out.push('\n');
        }
        out.push_str("  * Full List of Resources:\n");
        let lines = self.resource_lines(2, style);
        if lines.is_empty() {
            out.push_str("    * No resources\n");
        }
        out.push_str(&render(&lines));
        out
    }

    /// Whether the cluster created the resource for its own use, like a guest node's connection.
    pub fn is_internal(&self, rsc: RscIx) -> bool {
        crate::text::is_true(self.rscs[rsc].meta.get("internal_rsc").map(|v| v.as_str()))
    }

    /// The lines of a resource and its descendants.
    pub fn lines_of(&self, rsc: RscIx, level: usize, style: Style) -> Vec<Line> {
        let r = &self.rscs[rsc];
        match r.variant {
            Variant::Primitive => {
                if self.is_internal(rsc) {
                    return Vec::new();
                }
                vec![self.resource_line(rsc, level, self.primitive_line(rsc, style))]
            }
            Variant::Group => self.group_lines(rsc, level, style),
            Variant::Clone => self.clone_lines(rsc, level, style),
            Variant::Bundle => self.bundle_lines(rsc, level, style),
        }
    }

    fn agent_text(&self, rsc: RscIx) -> String {
        let (class, provider, kind) = self.agent(rsc);
        match provider {
            Some(provider) => format!("{class}:{provider}:{kind}"),
            None => format!("{class}:{kind}"),
        }
    }

    /// The label for a pending operation.
    fn pending_text(&self, rsc: RscIx) -> Option<&'static str> {
        Some(match self.rscs[rsc].pending_action.as_deref()? {
            "start" => "Starting",
            "stop" => "Stopping",
            "migrate_to" | "migrate_from" => "Migrating",
            "promote" => "Promoting",
            "demote" => "Demoting",
            _ => return None,
        })
    }

    /// The line of a primitive without bullet.
    pub fn primitive_line(&self, rsc: RscIx, style: Style) -> String {
        let (current, count, _) = self.active_choice(rsc);
        let r = &self.rscs[rsc];
        let node =
            current.or(r.pending_node).or(if r.active.is_empty() { r.lock_node } else { None });
        let name = self.printable_id(rsc).to_owned();
        self.primitive_text(rsc, &name, node, count, style)
    }

    /// The line of a primitive under another name and on a given node. `count` is its number of
    /// active nodes; if it has several, they are listed instead of `node`.
    pub fn primitive_text(
        &self,
        rsc: RscIx,
        name: &str,
        node: Option<NodeIx>,
        count: usize,
        style: Style,
    ) -> String {
        let r = &self.rscs[rsc];
        let mut out = format!("{name}\t({}):\t", self.agent_text(rsc));
        if r.removed {
            out.push_str(" ORPHANED");
        }
        let promotable = self.rscs[self.top_below_bundle(rsc)].promotable;
        let role =
            if r.orig_role == Role::Started && promotable { Role::Unpromoted } else { r.orig_role };
        let pending = self.pending_text(rsc).filter(|_| style.pending && !r.failed);
        if r.failed {
            out.push_str(" FAILED");
            if r.orig_role > Role::Unpromoted {
                let _ = write!(out, " {}", r.orig_role.shown(style.old_role_names));
            }
        } else if let Some(pending) = pending {
            let _ = write!(out, " {pending}");
        } else {
            let _ = write!(out, " {}", role.shown(style.old_role_names));
        }
        let shown = if r.active.len() > 1 && count > 1 { None } else { node };
        if let Some(node) = shown {
            let _ = write!(out, " {}", self.nodes[node].name);
        }
        if r.orig_role == Role::Stopped
            && pending.is_none()
            && let Some(rc) = self.masked_failure(rsc, node)
        {
            let text = match base::CrmExit::from_code(rc) {
                Some(exit) if style.v3 => exit.description(),
                _ => exit_text(rc),
            };
            let _ = write!(out, " ({text}) ");
        }
        let flags = self.flags_of(rsc, shown, style);
        if !flags.is_empty() {
            let _ = write!(out, " ({})", flags.join(", "));
        }
        let is_on_several = r.active.len() > 1 && count > 1;
        let description = style.description || style.v3 && is_on_several;
        out.push_str(&self.description(rsc, Style { description, ..style }));
        if is_on_several {
            let names: Vec<&str> = r.active.iter().map(|n| self.nodes[*n].name.as_str()).collect();
            let _ = write!(out, " [ {} ]", names.join(" "));
        }
        out
    }

    /// The description as the end of a line; empty if there is none to show.
    fn description(&self, rsc: RscIx, style: Style) -> String {
        let text = self.rscs[rsc].xml.get("description").filter(|_| style.description);
        text.map(|text| format!(" ({text})")).unwrap_or_default()
    }

    /// The exit status of a *masked* probe failure: "invalid parameter" (2) or "not installed" (5),
    /// with which the resource counts as stopped instead of failed.
    fn masked_failure(&self, rsc: RscIx, node: Option<NodeIx>) -> Option<i32> {
        let outer = self.top_below_bundle(rsc);
        self.failed_ops
            .iter()
            .find(|failed| {
                let same = (failed.rsc == self.rscs[rsc].id
                    && self.rscs[outer].variant != Variant::Clone)
                    || (self.rscs[rsc].parent == Some(outer)
                        && !self.rscs[outer].unique
                        && self.rscs[outer].variant == Variant::Clone
                        && self.find_resource(&failed.rsc).is_some_and(|f| {
                            self.top_below_bundle(f) == outer
                                && self.rscs[f].xml.id() == self.rscs[rsc].xml.id()
                        }));
                same && matches!(failed.rc, 2 | 5)
                    && failed.xml.get("operation") == Some("monitor")
                    && Entry(&failed.xml).interval_ms() == 0
                    && node.is_none_or(|n| failed.node == self.nodes[n].name)
            })
            .map(|failed| failed.rc)
    }

    fn flags_of(&self, rsc: RscIx, node: Option<NodeIx>, style: Style) -> Vec<String> {
        let r = &self.rscs[rsc];
        let mut flags: Vec<String> = Vec::new();
        if let Some(node) = node {
            let n = &self.nodes[node];
            if !n.online && n.unclean {
                flags.push("UNCLEAN".into());
            }
            if r.lock_node == Some(node) {
                flags.push("LOCKED".into());
            }
        }
        if style.pending && r.pending_action.as_deref() == Some("monitor") {
            flags.push("Monitoring".into());
        }
        match self.target_role(rsc) {
            Some(Role::Stopped) => flags.push("disabled".into()),
            Some(Role::Unpromoted) if self.rscs[self.top_below_bundle(rsc)].promotable => {
                let value = r.meta.get("target-role").map_or("Unpromoted", |v| v.as_str());
                flags.push(format!("target-role:{value}"));
            }
            _ => {}
        }
        if r.blocked {
            flags.push("blocked".into());
        } else if r.maintenance && style.v3 {
            flags.push("maintenance".into());
        } else if !r.managed {
            flags.push("unmanaged".into());
        }
        if r.ignore_failure {
            flags.push("failure ignored".into());
        }
        flags
    }

    fn unmanaged_word(&self, rsc: RscIx, style: Style) -> Option<&'static str> {
        let r = &self.rscs[rsc];
        if r.maintenance && style.v3 {
            Some("maintenance")
        } else if !r.managed {
            Some("unmanaged")
        } else {
            None
        }
    }

    fn group_lines(&self, group: RscIx, level: usize, style: Style) -> Vec<Line> {
        let mut attrs: Vec<String> = Vec::new();
        let members = &self.rscs[group].children;
        if !style.inactive {
            let inactive = members.iter().filter(|m| !self.is_active(**m, true)).count();
            if inactive > 0 && inactive < members.len() {
                let s = if inactive == 1 { "" } else { "s" };
                attrs.push(format!("{inactive} member{s} inactive"));
            }
        }
        if self.is_disabled(group) {
            attrs.push("disabled".into());
        }
        attrs.extend(self.unmanaged_word(group, style).map(String::from));
        let mut text = format!("Resource Group: {}", self.rscs[group].id);
        if !attrs.is_empty() {
            let _ = write!(text, " ({})", attrs.join(", "));
        }
        let _ = write!(text, "{}:", self.description(group, style));
        let mut lines = vec![Line::plain(level, text)];
        for member in members {
            if style.inactive || self.is_active(*member, false) {
                lines.extend(self.lines_of(*member, level + 1, style));
            }
        }
        lines
    }

    fn clone_header(&self, clone: RscIx, style: Style) -> String {
        let r = &self.rscs[clone];
        let child = r.clone.child_xml.as_ref().and_then(|x| x.id()).unwrap_or("");
        let mut attrs: Vec<&str> = Vec::new();
        if r.promotable {
            attrs.push("promotable");
        }
        if r.unique {
            attrs.push("unique");
        }
        if self.is_disabled(clone) {
            attrs.push("disabled");
        }
        attrs.extend(self.unmanaged_word(clone, style));
        let mut text = format!("Clone Set: {} [{child}]", r.id);
        if !attrs.is_empty() {
            let _ = write!(text, " ({})", attrs.join(", "));
        }
        let _ = write!(text, "{}:", self.description(clone, style));
        text
    }

    /// Whether a clone instance gets its own line instead of appearing in a list of nodes.
    fn instance_in_full(&self, clone: RscIx, child: RscIx, style: Style) -> bool {
        let r = &self.rscs[child];
        let partially_active = self.is_active(child, false);
        if self.rscs[clone].unique {
            return partially_active || !self.rscs[clone].removed && style.inactive;
        }
        // Pending recurring monitors count here. Probes and the operations of group members do not.
        if style.pending && self.rscs[child].pending_action.is_some() {
            return true;
        }
        if !partially_active {
            return false;
        }
        let leaves = self.leaves(child);
        if r.removed
            || leaves.iter().any(|l| {
                let l = &self.rscs[*l];
                !l.managed || l.failed || l.removed
            })
        {
            return true;
        }
        let Some(node) = self.single_active_node(child) else { return true };
        let n = &self.nodes[node];
        if !n.online && n.unclean {
            return true;
        }
        !self.is_active(child, true)
    }

    fn clone_lines(&self, clone: RscIx, level: usize, style: Style) -> Vec<Line> {
        let mut lines = vec![Line::plain(level, self.clone_header(clone, style))];
        let (mut promoted, mut started): (Vec<NodeIx>, Vec<NodeIx>) = (Vec::new(), Vec::new());
        let mut stopped: Vec<String> = Vec::new();
        let mut full: Vec<Line> = Vec::new();
        for child in self.rscs[clone].children.iter().copied() {
            let in_full = self.instance_in_full(clone, child, style);
            // A group that does not run has no members to show.
            let hidden = !style.inactive
                && self.rscs[child].variant == Variant::Group
                && !self.is_active(child, false);
            if style.detail && !in_full && hidden {
                continue;
            }
            if in_full || style.detail {
                full.extend(self.lines_of(child, level + 1, style));
                continue;
            }
            if !self.is_active(child, false) {
                if !self.rscs[child].removed {
                    stopped.push(self.rscs[child].id.to_string());
                }
                continue;
            }
            let Some(node) = self.single_active_node(child) else { continue };
            if self.role(child, true) > Role::Unpromoted {
                promoted.push(node);
            } else {
                started.push(node);
            }
        }
        let names = |nodes: &[NodeIx]| {
            let listed: Vec<String> = self
                .node_order
                .iter()
                .filter(|n| nodes.contains(n))
                .map(|n| self.nodes[*n].name.to_string())
                .collect();
            listed
        };
        let listed = promoted.len() + started.len();
        let r = &self.rscs[clone];
        let mut lists: Vec<(String, Vec<String>)> = Vec::new();
        let (promoted_title, unpromoted_title) =
            if style.old_role_names { ("Masters", "Slaves") } else { ("Promoted", "Unpromoted") };
        if !promoted.is_empty() {
            lists.push((promoted_title.to_owned(), names(&promoted)));
        }
        if !started.is_empty() {
            let title = if !r.promotable {
                "Started".to_owned()
            } else if self.instances_target(clone) == Some(Role::Unpromoted) {
                format!("{unpromoted_title} (target-role)")
            } else {
                unpromoted_title.to_owned()
            };
            lists.push((title, names(&started)));
        }
        if style.inactive && !r.unique && !style.detail {
            let clone_max = usize::try_from(r.clone.clone_max).unwrap_or(0);
            if clone_max > listed {
                lists.extend(self.stopped_lists(clone));
            } else if !stopped.is_empty() {
                lists.push(("Stopped".to_owned(), stopped));
            }
        }
        lines.extend(lists.into_iter().map(|(title, all)| Line::names(level + 1, &title, all)));
        lines.splice(1..1, full);
        lines
    }

    /// The target role shown in instance lists: the clone's own, or else that of the cloned
    /// resource. The specification leaves this open; it matches Pacemaker 2.1.5.
    fn instances_target(&self, clone: RscIx) -> Option<Role> {
        let r = &self.rscs[clone];
        match r.children.first() {
            Some(child) if !r.meta.contains_key("target-role") => self.target_role(*child),
            _ => self.target_role(clone),
        }
    }

    /// The nodes on which a clone is not active, by the title of their list.
    fn stopped_lists(&self, clone: RscIx) -> BTreeMap<String, Vec<String>> {
        let r = &self.rscs[clone];
        let table = if r.allowed.is_empty() { &r.probed } else { &r.allowed };
        let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
        let disabled = self.instances_target(clone) == Some(Role::Stopped);
        for node in self.in_order(table) {
            if r.active.contains(&node) {
                continue;
            }
            let child = r.children.first().copied().unwrap_or(clone);
            let failure = self.masked_failure(child, Some(node));
            let state = match failure {
                Some(rc) => {
                    let text =
                        base::CrmExit::from_code(rc).map_or("Unknown", base::CrmExit::description);
                    format!("Stopped ({text})")
                }
                None if disabled => "Stopped (disabled)".to_owned(),
                None => "Stopped".to_owned(),
            };
            groups.entry(state).or_default().push(self.nodes[node].name.to_string());
        }
        groups
    }

    fn bundle_lines(&self, bundle: RscIx, level: usize, style: Style) -> Vec<Line> {
        let r = &self.rscs[bundle];
        let set = if r.bundle.replicas_max > 1 { " set" } else { "" };
        let mut text = format!("Container bundle{set}: {} [{}]", r.id, r.bundle.image);
        if r.unique {
            text.push_str(" (unique)");
        }
        if let Some(word) = self.unmanaged_word(bundle, style) {
            let _ = write!(text, " ({word})");
        }
        let _ = write!(text, "{}:", self.description(bundle, style));
        let mut lines = vec![Line::plain(level, text)];
        for replica in &r.bundle.replicas {
            let shown = replica.child.unwrap_or(replica.container);
            let mut name = match replica.remote {
                Some(remote) => self.rscs[remote].id.to_string(),
                None => self.rscs[replica.container].id.to_string(),
            };
            if let Some(ip) = &replica.ip_address {
                let _ = write!(name, " ({ip})");
            }
            let (node, count, _) = self.active_choice(replica.container);
            let count = if replica.child.is_some() { count.min(1) } else { count };
            let text = self.primitive_text(shown, &name, node, count, style);
            lines.push(self.resource_line(shown, level + 1, text));
        }
        lines
    }

    /// Describes cluster-wide conditions that override all scores, such as maintenance mode.
    pub fn cluster_notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if self.options.maintenance {
            notes.push(
                "The cluster is in maintenance mode (maintenance-mode=true): nothing is started, \
                 stopped or moved."
                    .to_owned(),
            );
        }
        if self.options.stop_all {
            notes.push("All resources are to be stopped (stop-all-resources=true).".to_owned());
        }
        if self.options.fencing && !self.have_fencing {
            notes.push(
                "Fencing is enabled (stonith-enabled), but no fence device is configured: the \
                 cluster starts and moves nothing."
                    .to_owned(),
            );
        }
        if !self.quorate {
            let consequence = match self.options.no_quorum {
                NoQuorum::Ignore => "keeps managing resources (no-quorum-policy=ignore)",
                NoQuorum::Freeze => {
                    "keeps active resources and starts no others (no-quorum-policy=freeze)"
                }
                NoQuorum::Stop => "stops everything (no-quorum-policy=stop)",
                NoQuorum::Demote => {
                    "demotes what is promoted and stops the rest (no-quorum-policy=demote)"
                }
                NoQuorum::Fence => "fences its own nodes (no-quorum-policy=fence)",
            };
            notes.push(format!("This partition of the cluster has no quorum: it {consequence}."));
        }
        notes
    }
}
