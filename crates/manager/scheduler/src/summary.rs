//! Builds the transition summary: one line per changed resource and per fenced node.
//! Source: `spec/scheduler-graph.md` §6.

use crate::action::{Recovery, flag};
use crate::assignments::Assignments;
use crate::ids::{ActIx, Arena, NodeIx, RscIx};
use crate::model::{Role, Variant};
use crate::status_text::Line;
use crate::{Actions, Cluster};

/// One line of the summary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    /// An action on a node: `Fence (reboot)` or `Shutdown`.
    Node {
        task: String,
        /// The node's name, followed by its launcher if it is a guest.
        node: String,
        reason: String,
    },
    Rsc(Change),
}

/// What happens to a resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// `Start`, `Move`, ….
    pub verb: &'static str,
    pub rsc: String,
    /// The current node.
    pub from: Option<String>,
    /// The target node.
    pub to: Option<String>,
    /// Its role before and after.
    pub roles: (&'static str, &'static str),
    /// Whether the line includes the roles.
    pub show_roles: bool,
    pub reason: Option<String>,
    /// The action is required but cannot run.
    pub blocked: bool,
}

impl Change {
    pub fn same_role(&self) -> bool {
        self.roles.0 == self.roles.1
    }

    fn details(&self) -> String {
        let (old, new) = self.roles;
        match (self.from.as_deref(), self.to.as_deref()) {
            (None, Some(to)) if self.show_roles => format!("{old} -> {new} {to}"),
            (Some(from), None) if self.show_roles => format!("{old} {from}"),
            (None, Some(node)) | (Some(node), None) => node.to_owned(),
            (Some(from), Some(to)) => {
                let same_host = from == to;
                if self.same_role() && same_host {
                    if self.show_roles { format!("{old} {from}") } else { from.to_owned() }
                } else if self.same_role() {
                    let role = if self.show_roles { format!(" {old}") } else { String::new() };
                    format!("{from} -> {to}{role}")
                } else if same_host {
                    format!("{old} -> {new} {from}")
                } else {
                    format!("{old} {from} -> {new} {to}")
                }
            }
            (None, None) => String::new(),
        }
    }

    fn why(&self) -> String {
        match &self.reason {
            Some(reason) if self.blocked => format!("  due to {reason} (blocked)"),
            Some(reason) => format!("  due to {reason}"),
            None if self.blocked => "  blocked".into(),
            None => String::new(),
        }
    }
}

/// The summary as items of a list, aligned.
pub fn lines(items: &[Item], level: usize) -> Vec<Line> {
    // As in Pacemaker, the resource column grows to two more than any id that does not fit, so its
    // width depends on the order of the items.
    let (mut rsc_width, mut detail_width) = (5, 5);
    for item in items {
        let Item::Rsc(change) = item else { continue };
        if change.rsc.len() > rsc_width {
            rsc_width = change.rsc.len() + 2;
        }
        detail_width = detail_width.max(change.details().len());
    }
    let text = |item: &Item| match item {
        Item::Node { task, node, reason } => format!("{task} {node} '{reason}'"),
        Item::Rsc(c) => format!(
            "{:<10} {:<rsc_width$}   ( {:>detail_width$} ){}",
            c.verb,
            c.rsc,
            c.details(),
            c.why()
        ),
    };
    items.iter().map(|item| Line::plain(level, text(item))).collect()
}

/// The summary of a transition. It changes `actions`: as in Pacemaker, looking up an action on a
/// node assigns that node to a matching action that has none.
pub(crate) fn items(
    cluster: &mut Cluster,
    actions: &mut Actions,
    assignments: &Assignments,
    recovery: &Arena<RscIx, Recovery>,
) -> Vec<Item> {
    Summary { cluster, actions, assignments, recovery }.items()
}

struct Summary<'a> {
    cluster: &'a mut Cluster,
    actions: &'a mut Actions,
    assignments: &'a Assignments,
    recovery: &'a Arena<RscIx, Recovery>,
}

impl Summary<'_> {
    fn items(&mut self) -> Vec<Item> {
        let mut items = Vec::new();
        for ix in self.actions.ids().rev() {
            let action = &self.actions[ix];
            if action.rsc.is_some() || action.is(flag::OPTIONAL) {
                continue;
            }
            let (Some(node), Some(reason)) = (action.node, &action.reason) else { continue };
            let mut name = self.cluster.nodes[node].name.to_string();
            let task = match action.task.as_str() {
                "do_shutdown" => "Shutdown".to_owned(),
                "stonith" => {
                    if let Some(launcher) = self.cluster.guest_launcher(node) {
                        name.push_str(&format!(" (resource: {})", self.cluster.rscs[launcher].id));
                    }
                    let op = action.meta.get("stonith_action").map_or("", |op| op.as_str());
                    format!("Fence ({op})")
                }
                _ => continue,
            };
            items.push(Item::Node { task, node: name, reason: reason.to_string() });
        }
        let mut changes = Vec::new();
        for rsc in self.cluster.top.clone() {
            self.summarize(rsc, &mut changes);
        }
        items.extend(changes.into_iter().map(Item::Rsc));
        items
    }

    fn summarize(&mut self, rsc: RscIx, out: &mut Vec<Change>) {
        match self.cluster.rscs[rsc].variant {
            Variant::Primitive => self.summarize_primitive(rsc, out),
            Variant::Group | Variant::Clone => {
                for child in self.cluster.rscs[rsc].children.clone() {
                    self.summarize(child, out);
                }
            }
            Variant::Bundle => {
                for replica in self.cluster.rscs[rsc].bundle.replicas.clone() {
                    let parts =
                        [replica.ip, Some(replica.container), replica.remote, replica.child];
                    for part in parts.into_iter().flatten() {
                        self.summarize(part, out);
                    }
                }
            }
        }
    }

    fn task_on(&mut self, rsc: RscIx, task: &str, node: Option<NodeIx>) -> Option<ActIx> {
        let key = crate::text::op_key(&self.cluster.rscs[rsc].id, task, 0);
        self.actions.claim(rsc, &key, node).first().copied()
    }

    /// Whether the action exists and does not have the flag.
    fn lacks_flag(&self, ix: Option<ActIx>, which: u32) -> bool {
        ix.is_some_and(|ix| self.actions[ix].not(which))
    }

    fn summarize_primitive(&mut self, rsc: RscIx, out: &mut Vec<Change>) {
        let next = self.assignments.node(rsc);
        let current = self.cluster.current_node(rsc);
        if current.is_some() && self.cluster.rscs[rsc].orig_role == Role::Stopped {
            self.cluster.rscs[rsc].orig_role = Role::Started;
        }
        let r = &self.cluster.rscs[rsc];
        if (current.is_none() && next.is_none() && r.removed) || !r.managed {
            return;
        }
        if current.is_none() && next.is_none() {
            return;
        }
        let (stop_unexpected, same_role) =
            (self.recovery[rsc].stop_unexpected, r.orig_role == r.next_role);
        let moving = current.is_some() && next.is_some() && current != next;
        let start = self.task_on(rsc, "start", next);
        let unstartable = start.is_none_or(|s| self.actions[s].not(flag::RUNNABLE));
        let mut stop = if unstartable {
            self.task_on(rsc, "stop", None)
        } else {
            self.task_on(rsc, "stop", current)
        };
        if stop.is_none() && stop_unexpected {
            stop = self.task_on(rsc, "stop", None);
        }
        let promote = next.and_then(|n| self.task_on(rsc, "promote", Some(n)));
        let demote = next.and_then(|n| self.task_on(rsc, "demote", Some(n)));
        if same_role {
            self.summarize_same_role(rsc, current, next, moving, start, stop, promote, demote, out);
        } else {
            self.summarize_new_role(rsc, current, next, moving, start, stop, promote, demote, out);
        }
    }

    fn summarize_same_role(
        &mut self,
        rsc: RscIx,
        current: Option<NodeIx>,
        next: Option<NodeIx>,
        moving: bool,
        start: Option<ActIx>,
        stop: Option<ActIx>,
        promote: Option<ActIx>,
        demote: Option<ActIx>,
        out: &mut Vec<Change>,
    ) {
        let migrate = next.and_then(|n| self.task_on(rsc, "migrate_from", Some(n)));
        let r = &self.cluster.rscs[rsc];
        let mut line = |verb, from, to, action: Option<ActIx>, reason_from: Option<ActIx>| {
            out.extend(self.change(verb, rsc, from, to, action, reason_from));
        };
        if migrate.is_some_and(|m| self.actions[m].is(flag::RUNNABLE)) && current.is_some() {
            line("Migrate", current, next, start, None);
        } else if self.recovery[rsc].reload {
            line("Reload", current, next, start, None);
        } else if start.is_none_or(|s| self.actions[s].is(flag::OPTIONAL)) {
            if self.lacks_flag(demote, flag::OPTIONAL) && self.lacks_flag(promote, flag::OPTIONAL) {
                line("Re-promote", current, next, promote, demote);
            }
        } else if self.lacks_flag(start, flag::RUNNABLE) {
            let reason_from = stop.filter(|s| self.actions[*s].reason.is_some()).or(start);
            line("Stop", current, None, stop, reason_from);
        } else if moving {
            line(if r.failed { "Recover" } else { "Move" }, current, next, stop, None);
        } else if r.failed {
            line("Recover", current, None, stop, None);
        } else {
            line("Restart", current, next, start, None);
        }
    }

    fn summarize_new_role(
        &mut self,
        rsc: RscIx,
        current: Option<NodeIx>,
        next: Option<NodeIx>,
        moving: bool,
        start: Option<ActIx>,
        stop: Option<ActIx>,
        promote: Option<ActIx>,
        demote: Option<ActIx>,
        out: &mut Vec<Change>,
    ) {
        let r = &self.cluster.rscs[rsc];
        let stopping = stop.is_some()
            && (r.next_role == Role::Stopped || self.lacks_flag(start, flag::RUNNABLE));
        if stopping {
            for node in r.active.clone() {
                let stop = self.task_on(rsc, "stop", Some(node));
                let reason_from = stop.filter(|s| self.actions[*s].reason.is_some()).or(start);
                out.extend(self.change("Stop", rsc, Some(node), None, stop, reason_from));
            }
            return;
        }
        let mut line = |verb, from, to, action: Option<ActIx>, reason_from: Option<ActIx>| {
            out.extend(self.change(verb, rsc, from, to, action, reason_from));
        };
        if stop.is_some() && r.failed && r.stop_if_failed {
            line("Recover", current, next, stop, start);
        } else if moving {
            line("Move", current, next, stop, None);
        } else if self.recovery[rsc].reload {
            line("Reload", current, next, start, None);
        } else if self.lacks_flag(stop, flag::OPTIONAL) {
            line("Restart", current, next, start, None);
        } else if r.orig_role == Role::Promoted {
            line("Demote", current, next, demote, None);
        } else if r.next_role == Role::Promoted {
            line("Promote", current, next, promote, None);
        } else if r.orig_role == Role::Stopped && r.next_role > Role::Stopped {
            line("Start", current, next, start, None);
        }
    }

    /// Builds one line. It is marked as blocked if `action` cannot run. The reason comes from
    /// `reason_from`, which defaults to `action`.
    fn change(
        &self,
        verb: &'static str,
        rsc: RscIx,
        from: Option<NodeIx>,
        to: Option<NodeIx>,
        action: Option<ActIx>,
        reason_from: Option<ActIx>,
    ) -> Option<Change> {
        let r = &self.cluster.rscs[rsc];
        if from.is_none() && to.is_none() {
            return None;
        }
        let name = |node: NodeIx| self.cluster.nodes[node].name.to_string();
        let reason_from = reason_from.or(action);
        Some(Change {
            verb,
            rsc: r.id.to_string(),
            from: from.map(name),
            to: to.map(name),
            roles: (r.orig_role.name(), r.next_role.name()),
            show_roles: r.orig_role > Role::Started || r.next_role > Role::Unpromoted,
            reason: reason_from
                .and_then(|s| self.actions[s].reason.as_ref())
                .map(ToString::to_string),
            blocked: action.is_some_and(|a| self.actions[a].not(flag::RUNNABLE)),
        })
    }
}
