//! Location constraints and node health. Source: `spec/scheduler-constraints.md` §2 and §3.

use std::sync::Arc;

use ecow::EcoString;
use regex_lite::Regex;
use xml::Element;

use super::{Location, LocationRule, Target};
use crate::ids::{Allowed, LocIx, NodeIx, ProbeMode, RscIx};
use crate::model::{Role, Severity, Variant};
use crate::rules::{RuleInput, expand_submatches, passes};
use crate::trace::Source;
use crate::{Scheduler, score};

impl Scheduler {
    /// Turns node health into location constraints. Runs before the configured constraints are
    /// unpacked.
    pub(crate) fn apply_node_health(&mut self) {
        let strategy = self.cluster.options.health_strategy.clone();
        if strategy == "none" {
            return;
        }
        let base = if strategy == "progressive" { self.cluster.options.health_base } else { 0 };
        for node in self.cluster.node_order.clone() {
            let sum = self.cluster.nodes[node]
                .attrs
                .iter()
                .filter(|(name, _)| name.starts_with("#health"))
                .filter_map(|(_, value)| score::parse(value, self.cluster.options.health))
                .fold(base, score::add);
            if sum == 0 {
                continue;
            }
            for rsc in self.cluster.top.clone() {
                if sum < 0 && self.meta_is_true(rsc, "allow-unhealthy-nodes") {
                    continue;
                }
                self.constraints.add_location(Location {
                    id: strategy.clone(),
                    rsc,
                    nodes: vec![(node, sum)],
                    role: Role::Unknown,
                    probe_mode: ProbeMode::Always,
                    health: true,
                    rule: None,
                });
            }
        }
    }

    fn new_location(
        &mut self,
        id: &str,
        rsc: RscIx,
        nodes: Vec<(NodeIx, i32)>,
        role: Role,
        probe_mode: ProbeMode,
        rule: Option<LocationRule>,
    ) {
        if probe_mode == ProbeMode::Exclusive {
            self.cluster.rscs[rsc].exclusive_probes = true;
        }
        self.constraints.add_location(Location {
            id: id.into(),
            rsc,
            nodes,
            role,
            probe_mode,
            health: false,
            rule: rule.map(Arc::new),
        });
    }

    pub(super) fn unpack_location(&mut self, xml: &Element) {
        let id = xml.id().unwrap_or("");
        if let Some(rsc) = xml.get("rsc") {
            match self.constraint_target(rsc) {
                Target::Resource(rsc) => self.location_of(xml, rsc, None, None, &[]),
                Target::Several(members) => {
                    for member in members {
                        if let Some(rsc) = self.cluster.constraint_rsc(&member) {
                            self.location_of(xml, rsc, None, None, &[]);
                        }
                    }
                }
                Target::Missing => {
                    let text = format!(
                        "Ignoring constraint '{id}' because resource '{rsc}' does not exist"
                    );
                    self.cluster.add_message(
                        Severity::ConfigWarning,
                        "unpack_simple_location",
                        text,
                    );
                }
            }
        }
        if let Some(pattern) = xml.get("rsc-pattern") {
            self.pattern_location(xml, pattern);
        }
        for set in self.expanded_sets(xml) {
            let role = set.get("role").map(EcoString::from);
            let score = set.get("score").map(EcoString::from);
            for rsc in self.set_members(&set).into_iter().flatten() {
                self.location_of(xml, rsc, role.as_deref(), score.as_deref(), &[]);
            }
        }
    }

    fn pattern_location(&mut self, xml: &Element, pattern: &str) {
        let (pattern, invert) = match pattern.strip_prefix('!') {
            Some(rest) => (rest, true),
            None => (pattern, false),
        };
        let Ok(regex) = Regex::new(pattern) else {
            let text = format!(
                "Ignoring constraint '{}' because rsc-pattern has invalid value '{pattern}'",
                xml.id().unwrap_or("")
            );
            self.cluster.add_message(Severity::ConfigError, "unpack_rsc_location", text);
            return;
        };
        for rsc in self.cluster.top.clone() {
            let id = self.cluster.rscs[rsc].id.clone();
            let captures = regex.captures(&id);
            if captures.is_some() == invert {
                continue;
            }
            let submatches: Vec<EcoString> = captures
                .map(|c| c.iter().map(|m| m.map_or("", |m| m.as_str()).into()).collect())
                .unwrap_or_default();
            self.location_of(xml, rsc, None, None, &submatches);
        }
    }

    /// Unpacks a location constraint for one resource. `role` and `score_text` come from a resource
    /// set and override the constraint's. `submatches` are the captures of `rsc-pattern`.
    fn location_of(
        &mut self,
        xml: &Element,
        rsc: RscIx,
        role: Option<&str>,
        score_text: Option<&str>,
        submatches: &[EcoString],
    ) {
        let id = xml.id().unwrap_or("");
        let probe_mode = match xml.get("resource-discovery").map(str::to_ascii_lowercase).as_deref()
        {
            None | Some("always") => ProbeMode::Always,
            Some("never") => ProbeMode::Never,
            Some("exclusive") => ProbeMode::Exclusive,
            Some(_) => ProbeMode::Always,
        };
        let read_role = |text: Option<&str>| match text {
            None => Some(Role::Unknown),
            Some(text) => Role::parse(text).map(|role| match role {
                Role::Started | Role::Unpromoted => Role::Unknown,
                role => role,
            }),
        };
        let node_name = xml.get("node");
        let score_text = score_text.or_else(|| xml.get("score"));
        if let (Some(node), Some(score)) = (node_name, score_text) {
            let Some(score) = score::parse(score, self.cluster.options.health) else {
                let text = format!(
                    "Ignoring location constraint {id} because '{score}' is not a valid score"
                );
                return self.cluster.add_message(
                    Severity::ConfigError,
                    "unpack_rsc_location",
                    text,
                );
            };
            let Some(node) = self.cluster.find_node(Some(node), Some(node)) else { return };
            let Some(role) = read_role(role.or_else(|| xml.get("role"))) else { return };
            self.new_location(id, rsc, vec![(node, score)], role, probe_mode, None);
            return;
        }
        if let Some(rule) = xml.child("rule") {
            // With a rule, Pacemaker ignores the role of the constraint and of its sets.
            let Some(role) = read_role(rule.get("role")) else {
                return;
            };
            let nodes = self.nodes_by_rule(rule, rsc, submatches);
            let rule = LocationRule { xml: rule.clone(), submatches: submatches.to_vec() };
            self.new_location(id, rsc, nodes, role, probe_mode, Some(rule));
        }
    }

    /// The nodes on which the rule passes, with their scores.
    fn nodes_by_rule(
        &mut self,
        rule: &Element,
        rsc: RscIx,
        submatches: &[EcoString],
    ) -> Vec<(NodeIx, i32)> {
        let (fixed, attribute) = match (rule.get("score"), rule.get("score-attribute")) {
            (Some(text), _) => (score::parse(text, self.cluster.options.health).or(Some(0)), None),
            (None, Some(name)) => (None, Some(expand_submatches(name, submatches))),
            (None, None) => (Some(0), None),
        };
        let mut nodes = Vec::new();
        let mut change = 0;
        for node in self.cluster.node_order.clone() {
            let params = self.cluster.params(rsc, Some(node));
            let input = RuleInput {
                node_attrs: Some(&self.cluster.nodes[node].attrs),
                agent: Some(self.cluster.agent(rsc)),
                params: Some(&params),
                meta: Some(&self.cluster.rscs[rsc].meta),
                submatches,
                ..self.cluster.rule_input()
            };
            let passed = passes(rule, &input);
            let next = input.next_change.get();
            if next != 0 && (change == 0 || next < change) {
                change = next;
            }
            if !passed {
                continue;
            }
            let score = match (&attribute, fixed) {
                (Some(name), _) => {
                    let target =
                        self.cluster.rscs[rsc].meta.get("container-attribute-target").cloned();
                    match self.assignments.node_attr(
                        &self.cluster,
                        node,
                        name,
                        target.as_deref(),
                        false,
                    ) {
                        Some(value) => score::parse(value, self.cluster.options.health),
                        // Pacemaker 2 bans a node without the attribute; 3 skips the rule.
                        None => self.cluster.is_pacemaker_2().then_some(-score::INFINITY),
                    }
                }
                (None, fixed) => fixed,
            };
            if let Some(score) = score {
                nodes.insert(0, (node, score));
            }
        }
        self.cluster.recheck_at(change);
        nodes
    }

    /// Applies all location constraints, the newest first.
    pub(crate) fn apply_locations(&mut self) {
        for location in self.constraints.locations().rev() {
            let rsc = self.constraints[location].rsc;
            self.apply_location(rsc, location);
        }
    }

    /// Applies a location constraint to a resource and its descendants.
    pub(crate) fn apply_location(&mut self, rsc: RscIx, location: LocIx) {
        match self.cluster.rscs[rsc].variant {
            Variant::Primitive => self.apply_location_to(rsc, location, false),
            Variant::Group => {
                self.apply_location_to(rsc, location, false);
                let colocated = self.cluster.rscs[rsc].colocated;
                for (i, member) in self.cluster.rscs[rsc].children.clone().into_iter().enumerate() {
                    // Only the first member of a colocated group gets the score.
                    self.apply_location_to(member, location, colocated && i > 0);
                }
            }
            Variant::Clone => {
                self.apply_location_to(rsc, location, false);
                for child in self.cluster.rscs[rsc].children.clone() {
                    self.apply_location(child, location);
                }
            }
            Variant::Bundle => {
                self.apply_location_to(rsc, location, false);
                for replica in self.cluster.rscs[rsc].bundle.replicas.clone() {
                    self.apply_location(replica.container, location);
                    if let Some(ip) = replica.ip {
                        self.apply_location(ip, location);
                    }
                }
                let role = self.constraints[location].role;
                if matches!(role, Role::Promoted | Role::Unpromoted)
                    && let Some(inner) = self.cluster.rscs[rsc].bundle.inner
                {
                    self.apply_location(inner, location);
                    self.constraints.share_location(inner, location);
                }
            }
        }
    }

    fn apply_location_to(&mut self, rsc: RscIx, location: LocIx, without_score: bool) {
        let Location { role, probe_mode, nodes, .. } = self.constraints[location].clone();
        if role != Role::Unknown && role != self.cluster.rscs[rsc].next_role {
            return;
        }
        for (node, score) in nodes {
            let score = if without_score { 0 } else { score };
            let mut exclusive = false;
            let base = self.cluster.nodes[node].base;
            let table = &mut self.cluster.rscs[rsc].allowed;
            match table.get_mut(node) {
                Some(entry) => entry.score = score::add(entry.score, score),
                None => table.insert(node, Allowed { score, count: 0, ..base }),
            }
            if let Some(entry) = table.get_mut(node)
                && entry.probe_mode < probe_mode
            {
                entry.probe_mode = probe_mode;
                exclusive = probe_mode == ProbeMode::Exclusive;
            }
            if exclusive {
                self.cluster.rscs[rsc].exclusive_probes = true;
            }
            self.trace_addition(rsc, node, score, |_| Source::Location(location));
        }
    }
}
