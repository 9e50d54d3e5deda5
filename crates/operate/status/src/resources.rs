//! Renders resources as text: full or filtered lists, counts per agent, and lists per node.
//!
//! `level` is the indentation level of a line.

use std::collections::BTreeMap;

use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::{Role, Variant};
use scheduler::status_text::{Line, Style};

use super::{Show, View, replica_members};

impl View {
    /// Whether a resource is active on a selected node.
    fn is_shown_active(&self, show: &Show, rsc: RscIx) -> bool {
        if !self.sched.is_active(rsc, false) {
            return false;
        }
        if show.only_nodes.is_none() {
            return true;
        }
        self.parts_of(rsc).into_iter().any(|leaf| {
            self.sched.rscs[leaf].active.iter().any(|node| self.is_node_selected(show, *node))
        })
    }

    /// Whether all parts of a resource are active, including a bundle's implicit ones.
    pub(super) fn is_fully_active(&self, rsc: RscIx) -> bool {
        match self.sched.rscs[rsc].variant {
            Variant::Bundle => {
                self.parts_of(rsc).into_iter().all(|part| self.sched.is_active(part, true))
            }
            Variant::Primitive | Variant::Group | Variant::Clone => self.sched.is_active(rsc, true),
        }
    }

    /// The lines of the resources section.
    pub fn resource_items(&self, show: &Show, level: usize) -> Vec<Line> {
        let mut lines = Vec::new();
        if show.brief && !show.by_node {
            lines.extend(self.brief_items(&self.top_level_primitives(show), level, show.inactive));
        }
        for rsc in self.sched.top.iter().copied() {
            let r = &self.sched.rscs[rsc];
            let active = self.is_shown_active(show, rsc);
            if r.removed && !self.sched.is_active(rsc, false) {
                continue;
            }
            // When grouping by node, active resources have already been listed.
            if show.by_node {
                if self.is_fully_active(rsc) || !show.inactive {
                    continue;
                }
            } else if show.brief && r.variant == Variant::Primitive {
                continue;
            }
            if !active
                && !(show.inactive
                    && (show.only_nodes.is_none() || !self.sched.is_active(rsc, false)))
            {
                continue;
            }
            if self.is_resource_selected(show, rsc) {
                lines.extend(self.resource_lines(rsc, level, show));
            }
        }
        lines
    }

    /// The selected top-level primitives.
    fn top_level_primitives(&self, show: &Show) -> Vec<RscIx> {
        let top = self.sched.top.iter().copied();
        top.filter(|rsc| {
            self.sched.rscs[*rsc].variant == Variant::Primitive
                && self.is_resource_selected(show, *rsc)
        })
        .collect()
    }

    /// The lines of one resource, after applying the resource filter.
    pub fn resource_lines(&self, rsc: RscIx, level: usize, show: &Show) -> Vec<Line> {
        let style = self.style(show);
        let r = &self.sched.rscs[rsc];
        let whole = self.names_resource(show, rsc) || self.has_selected_ancestor(show, rsc);
        match r.variant {
            Variant::Group if show.brief && whole => {
                let mut lines = self.sched.lines_of(rsc, level, style);
                lines.truncate(1);
                lines.extend(self.brief_items(&r.children, level + 1, true));
                lines
            }
            Variant::Bundle if show.detail || !whole => self.bundle_lines(rsc, level, show, whole),
            Variant::Clone if !whole => {
                let named = |instance: &RscIx| {
                    self.sched
                        .tree(*instance)
                        .into_iter()
                        .any(|below| self.names_resource(show, below))
                };
                let children: Vec<RscIx> = r.children.iter().copied().filter(named).collect();
                // An id without instance number selects all instances, so use the normal layout.
                let by_base = children.len() == r.children.len();
                if by_base && !show.detail {
                    return self.sched.lines_of(rsc, level, style);
                }
                self.header_and_children(rsc, level, children, show)
            }
            Variant::Group if !whole => {
                let children: Vec<RscIx> = r
                    .children
                    .iter()
                    .copied()
                    .filter(|child| self.names_resource(show, *child))
                    .collect();
                self.header_and_children(rsc, level, children, show)
            }
            Variant::Primitive | Variant::Group | Variant::Clone | Variant::Bundle => {
                self.on_wanted_nodes(rsc, self.sched.lines_of(rsc, level, style), show)
            }
        }
    }

    /// Applies the node filter to a resource's lines.
    fn on_wanted_nodes(&self, rsc: RscIx, lines: Vec<Line>, show: &Show) -> Vec<Line> {
        let Some(only) = &show.only_nodes else { return lines };
        let r = &self.sched.rscs[rsc];
        if r.variant == Variant::Bundle {
            // The heading is followed by one line per replica.
            let here = |at: usize| {
                let Some(replica) = at.checked_sub(1).and_then(|at| r.bundle.replicas.get(at))
                else {
                    return true;
                };
                let active = &self.sched.rscs[replica.container].active;
                active.is_empty() || active.iter().any(|node| self.is_node_selected(show, *node))
            };
            return lines
                .into_iter()
                .enumerate()
                .filter(|(at, _)| here(*at))
                .map(|(_, line)| line)
                .collect();
        }
        lines
            .into_iter()
            .filter_map(|line| line.only(|name| only.iter().any(|wanted| wanted == name)))
            .collect()
    }

    fn header_and_children(
        &self,
        rsc: RscIx,
        level: usize,
        children: Vec<RscIx>,
        show: &Show,
    ) -> Vec<Line> {
        let style = self.style(show);
        let mut lines = self.sched.lines_of(rsc, level, style);
        lines.truncate(1);
        for child in children {
            if show.inactive || self.sched.is_active(child, false) {
                lines.extend(self.resource_lines(child, level + 1, show));
            }
        }
        lines
    }

    /// Lists the resources of each replica: all with `whole`, otherwise those that the resource
    /// filter names.
    fn bundle_lines(&self, rsc: RscIx, level: usize, show: &Show, whole: bool) -> Vec<Line> {
        let style = self.style(show);
        let mut lines = self.sched.lines_of(rsc, level, style);
        lines.truncate(1);
        let replicas = &self.sched.rscs[rsc].bundle.replicas;
        for replica in replicas {
            let members: Vec<RscIx> = replica_members(replica)
                .filter(|member| whole || self.names_resource(show, *member))
                .filter(|member| {
                    show.inactive || show.detail || self.sched.is_active(*member, false)
                })
                .collect();
            if members.is_empty() {
                continue;
            }
            // A single replica has no heading, but its members keep their indentation.
            if replicas.len() > 1 {
                lines.push(Line::plain(level + 1, format!("Replica[{}]", replica.index)));
            }
            for member in members {
                let text = self.sched.primitive_line(member, style);
                lines.push(self.sched.resource_line(member, level + 2, text));
            }
        }
        lines
    }

    /// One line per agent and node: `ACTIVE/TOTAL (AGENT): Active NODE`, separated by tabs. Without
    /// `with_total`, the total and the agents without active resources are omitted.
    fn brief_items(&self, resources: &[RscIx], level: usize, with_total: bool) -> Vec<Line> {
        let mut total: BTreeMap<String, usize> = BTreeMap::new();
        let mut active: BTreeMap<String, BTreeMap<String, usize>> = BTreeMap::new();
        for rsc in resources.iter().copied() {
            let r = &self.sched.rscs[rsc];
            if r.variant != Variant::Primitive || r.removed && r.active.is_empty() {
                continue;
            }
            let agent = self.agent_text(rsc);
            *total.entry(agent.clone()).or_default() += 1;
            let nodes = active.entry(agent).or_default();
            if r.orig_role != Role::Stopped {
                for node in &r.active {
                    *nodes.entry(self.sched.nodes[*node].name.to_string()).or_default() += 1;
                }
            }
        }
        let mut lines = Vec::new();
        for (agent, nodes) in active {
            let all = total.get(&agent).copied().unwrap_or(0);
            for (node, count) in &nodes {
                let numbers = if with_total { format!("{count}/{all}") } else { count.to_string() };
                lines.push(Line::plain(level, format!("{numbers}\t({agent}):\tActive {node}")));
            }
            if nodes.is_empty() && with_total {
                lines.push(Line::plain(level, format!("0/{all}\t({agent}):\tActive")));
            }
        }
        lines
    }

    /// The agent of a resource: `class:provider:type`.
    pub fn agent_text(&self, rsc: RscIx) -> String {
        let (class, provider, kind) = self.sched.agent(rsc);
        match provider {
            Some(provider) => format!("{class}:{provider}:{kind}"),
            None => format!("{class}:{kind}"),
        }
    }

    /// The resources active on a node, for grouping by node.
    pub fn running_items(&self, node: NodeIx, show: &Show, level: usize) -> Vec<Line> {
        let running = self.sched.nodes[node].running.iter().copied();
        let running: Vec<RscIx> =
            running.filter(|rsc| self.is_resource_selected(show, *rsc)).collect();
        if show.brief {
            let mut counts: BTreeMap<String, usize> = BTreeMap::new();
            for rsc in running {
                *counts.entry(self.agent_text(rsc)).or_default() += 1;
            }
            return counts
                .into_iter()
                .map(|(agent, count)| Line::plain(level, format!("{count}\t({agent}):\tActive ")))
                .collect();
        }
        let style = Style { description: true, ..self.style(show) };
        running
            .into_iter()
            .filter(|rsc| show.detail || !self.sched.is_internal(*rsc))
            .map(|rsc| {
                let name = self.sched.printable_id(rsc).to_owned();
                let text = self.sched.primitive_text(rsc, &name, None, 1, style);
                self.sched.resource_line(rsc, level, text)
            })
            .collect()
    }
}
