//! Extracts the data shared by text and XML output: operation history, failures, attributes and
//! bans.

use cib::history::{Code, Entry, Task};
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::Resource;
use scheduler::model::Variant;
use scheduler::rules::{self, RuleInput};
use scheduler::text::scan_int;
use xml::Element;

use super::{Show, View};

/// A resource's history on one node.
pub struct ResourceHistory {
    /// The id in the status section.
    pub id: String,
    /// The resource is no longer configured.
    pub orphan: bool,
    pub migration_threshold: i32,
    pub fail_count: i32,
    /// In seconds since 1970; 0 if it has not failed.
    pub last_failure: i64,
    /// Oldest first.
    pub operations: Vec<Operation>,
}

/// One entry of a resource's history.
pub struct Operation {
    /// The call id; negative while the operation is pending.
    pub call: i64,
    pub task: String,
    pub interval_ms: i64,
    pub rc: i32,
    pub last_rc_change: Option<i64>,
    pub exec_ms: Option<String>,
    pub queue_ms: Option<String>,
}

/// A failed operation.
pub struct Failure {
    pub op_key: String,
    /// The record has no operation key, so `op_key` holds its id.
    pub no_key: bool,
    pub rsc: String,
    pub task: String,
    pub interval_ms: i64,
    pub node: String,
    pub rc: i32,
    /// The execution status (`op-status`): 0 if the agent ran to completion.
    pub status: i32,
    pub reason: String,
    pub call: String,
    pub last_rc_change: Option<i64>,
    pub queue_ms: i64,
    pub exec_ms: i64,
}

/// A constraint that keeps a resource off a node.
pub struct Ban {
    pub id: String,
    pub resource: String,
    pub node: String,
    pub node_id: String,
    pub score: i32,
    pub promoted_only: bool,
}

impl View {
    /// The histories on all selected nodes, in the order of the status section.
    pub fn histories(&mut self, show: &Show) -> Vec<(NodeIx, Vec<ResourceHistory>)> {
        let cib = self.cib.clone();
        let mut all = Vec::new();
        for state in cib
            .child("status")
            .into_iter()
            .flat_map(Element::children)
            .filter(|e| e.name() == "node_state")
        {
            let Some(node) = self.sched.find_node(state.id(), state.get("uname")) else { continue };
            if !self.sched.nodes[node].online || !self.is_node_selected(show, node) {
                continue;
            }
            let mut resources = Vec::new();
            for entry in state.at(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::children)
            {
                if let Some(history) = self.history(show, node, entry) {
                    resources.push(history);
                }
            }
            all.push((node, resources));
        }
        all
    }

    fn history(&mut self, show: &Show, node: NodeIx, entry: &Element) -> Option<ResourceHistory> {
        let id = entry.id()?;
        let rsc = self.recorded_resource(id, node)?;
        if !self.is_history_selected(show, rsc) {
            return None;
        }
        let (fail_count, last_failure) = self.sched.failcount(rsc, node, false);
        let r = &self.sched.rscs[rsc];
        let mut operations: Vec<Operation> = entry.children().filter_map(operation).collect();
        // Pending operations have no call id yet; sort them last.
        operations.sort_by_key(|op| if op.call < 0 { i64::MAX } else { op.call });
        // A failed operation has two entries: its own, and a copy as the resource's last failure.
        operations.dedup_by(|a, b| {
            a.call == b.call && a.task == b.task && a.interval_ms == b.interval_ms
        });
        Some(ResourceHistory {
            id: id.to_owned(),
            orphan: r.removed,
            migration_threshold: r.ban_after_failures,
            fail_count,
            last_failure,
            operations,
        })
    }

    /// Clone instances share one history id, so selecting one instance selects all. Selecting part
    /// of a bundle selects the bundle.
    fn is_history_selected(&self, show: &Show, rsc: RscIx) -> bool {
        if self.is_resource_selected(show, rsc) {
            return true;
        }
        let Some(only) = &show.only_resources else { return true };
        let base = |id: &str| {
            let digits = |tail: &str| !tail.is_empty() && tail.bytes().all(|c| c.is_ascii_digit());
            id.rsplit_once(':')
                .filter(|(_, tail)| digits(tail))
                .map_or(id.to_owned(), |(head, _)| head.to_owned())
        };
        let mut own = Some(rsc);
        while let Some(ix) = own {
            let r = &self.sched.rscs[ix];
            if only.iter().any(|wanted| Some(base(wanted).as_str()) == r.xml.id()) {
                return true;
            }
            own = r.parent;
        }
        let bundle = self.sched.top_of(rsc, true);
        self.sched.rscs[bundle].variant == Variant::Bundle
            && self.is_resource_selected(show, bundle)
    }

    /// Finds the resource for a history id. Anonymous clone instances are recorded under their
    /// shared id.
    fn recorded_resource(&self, id: &str, node: NodeIx) -> Option<RscIx> {
        let shared = |rsc: &RscIx| {
            let r = &self.sched.rscs[*rsc];
            r.variant == Variant::Primitive && r.xml.id() == Some(id)
        };
        let running = self.sched.nodes[node].running.iter().copied().find(shared);
        running
            .or_else(|| self.sched.find_resource(id))
            .or_else(|| self.sched.rscs.ids().find(shared))
    }

    /// The failed operations that have not been cleaned up.
    pub fn failures(&self, show: &Show) -> Vec<Failure> {
        self.failures_with(show, |r| r.is_connection && r.active.is_empty())
    }

    /// Like [`failures`](Self::failures), with the probes that explain why a resource runs nowhere.
    /// It omits degraded results, which must not fail a move or revert a change.
    pub fn failures_and_causes(&self) -> Vec<Failure> {
        let sched = &self.sched;
        let runs = |id: &str| {
            let is_it = |r: &Resource| scheduler::text::base_id(&r.id) == id;
            sched.rscs.iter().any(|r| is_it(r) && !r.active.is_empty())
        };
        let mut failures =
            self.failures_with(&Show::everything(), |r| !runs(scheduler::text::base_id(&r.id)));
        let is_degraded = |code| matches!(code, Code::Degraded | Code::DegradedPromoted);
        failures.retain(|it| !is_degraded(Code::from_number(it.rc)));
        failures
    }

    /// A probe that returns 2 (invalid parameter) or 5 (not installed) only rules out the node. It
    /// is listed if `lists_probe` accepts its resource.
    fn failures_with(&self, show: &Show, lists_probe: impl Fn(&Resource) -> bool) -> Vec<Failure> {
        let mut failures = Vec::new();
        for failed in &self.sched.failed_ops {
            let op = &failed.xml;
            let node = failed.node.to_string();
            if show.only_nodes.as_ref().is_some_and(|only| !only.contains(&node)) {
                continue;
            }
            if show.only_resources.is_some()
                && !self
                    .sched
                    .find_resource(&failed.rsc)
                    .is_some_and(|rsc| self.names_resource(show, rsc))
            {
                continue;
            }
            let attr = |name: &str| op.get(name).unwrap_or("").to_owned();
            let entry = Entry(op);
            let (task, interval_ms) = (attr("operation"), entry.interval_ms().into());
            if entry.is_probe()
                && matches!(
                    Code::from_number(failed.rc),
                    Code::InvalidParameter | Code::NotInstalled
                )
                && !self
                    .sched
                    .find_resource(&failed.rsc)
                    .is_some_and(|rsc| lists_probe(&self.sched.rscs[rsc]))
            {
                continue;
            }
            let key = entry.key().unwrap_or("").to_owned();
            failures.push(Failure {
                op_key: key,
                no_key: !op.has("operation_key"),
                rsc: failed.rsc.to_string(),
                task,
                interval_ms,
                node,
                rc: failed.rc,
                status: entry.status_number().unwrap_or(0),
                reason: attr("exit-reason"),
                call: attr("call-id"),
                last_rc_change: entry.changed().filter(|at| *at > 0),
                queue_ms: entry.queue_ms().unwrap_or(0),
                exec_ms: entry.exec_ms().unwrap_or(0),
            });
        }
        failures
    }

    /// The result of a failed operation, with the agent's exit reason.
    pub fn outcome(&self, failure: &Failure) -> String {
        // With execution status 0, the agent ran to completion and its exit code is the result.
        let result = match failure.status {
            0 => base::agent_status_text(failure.rc).to_owned(),
            status => self.wording().status(status).to_lowercase(),
        };
        if failure.reason.is_empty() { result } else { format!("{result} ({})", failure.reason) }
    }

    /// A node's attributes, except internal ones, as `(name, value, expected)`. `expected` is set
    /// only for the attribute of a ping resource: it is the value when all hosts are reachable.
    pub fn attributes(&self, node: NodeIx) -> Vec<(String, String, Option<i64>)> {
        let hidden = |name: &str| {
            ["shutdown", "terminate", "standby"].contains(&name)
                || ["fail-count", "last-failure", "#"].iter().any(|p| name.starts_with(p))
        };
        let n = &self.sched.nodes[node];
        let mut list: Vec<(String, String, Option<i64>)> = n
            .attrs
            .iter()
            .filter(|(name, _)| !hidden(name))
            .map(|(name, value)| {
                (name.to_string(), value.to_string(), self.expected_connectivity(node, name))
            })
            .collect();
        list.sort();
        list
    }

    /// The value of a connectivity attribute when the node's ping resource reaches all hosts.
    fn expected_connectivity(&self, node: NodeIx, attribute: &str) -> Option<i64> {
        for rsc in &self.sched.nodes[node].running {
            let (_, _, agent) = self.sched.agent(*rsc);
            if !matches!(agent, "ping" | "pingd") {
                continue;
            }
            let params = self.parameters_on(*rsc, Some(node));
            let param = |name: &str| {
                params.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
            };
            if param("name").unwrap_or("pingd") != attribute {
                continue;
            }
            let hosts = param("host_list").map_or(0, |list| list.split_whitespace().count());
            let each = param("multiplier").and_then(scan_int).unwrap_or(1);
            return Some(i64::try_from(hosts).unwrap_or(0) * each);
        }
        None
    }

    /// A resource's parameters, with rules evaluated for its current node, or without a node if it
    /// is stopped.
    pub fn parameters(&self, rsc: RscIx) -> Vec<(String, String)> {
        self.parameters_on(rsc, self.sched.rscs[rsc].active.first().copied())
    }

    /// A resource's parameters, with rules evaluated for `node`.
    pub fn parameters_on(&self, rsc: RscIx, node: Option<NodeIx>) -> Vec<(String, String)> {
        let params = match node {
            Some(_) => self.sched.params(rsc, node),
            None => self.sched.params_of_cluster(rsc).into(),
        };
        params.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
    }

    /// One entry for each node to which a location constraint currently gives a negative score.
    pub fn bans(&self, show: &Show) -> Vec<Ban> {
        let mut bans = Vec::new();
        for constraint in
            self.cib.at(&["configuration", "constraints"]).into_iter().flat_map(Element::children)
        {
            let (Some(id), Some(resource)) = (constraint.id(), constraint.get("rsc")) else {
                continue;
            };
            if constraint.name() != "rsc_location" || !id.starts_with(&show.ban_prefix) {
                continue;
            }
            if show.only_resources.is_some()
                && !self
                    .sched
                    .find_resource(resource)
                    .is_some_and(|rsc| self.is_resource_selected(show, rsc))
            {
                continue;
            }
            let role = constraint.get("role").unwrap_or("");
            let promoted_only =
                role.eq_ignore_ascii_case("promoted") || role.eq_ignore_ascii_case("master");
            for (node, score) in self.location_scores(constraint) {
                if score >= 0 {
                    continue;
                }
                let n = &self.sched.nodes[node];
                bans.push(Ban {
                    id: id.to_owned(),
                    resource: resource.to_owned(),
                    node: n.name.to_string(),
                    node_id: n.id.to_string(),
                    score,
                    promoted_only,
                });
            }
        }
        bans
    }

    /// The nodes and scores of a location constraint: the named node, or those that its rule
    /// currently matches.
    pub fn location_scores(&self, constraint: &Element) -> Vec<(NodeIx, i32)> {
        let score_of = |element: &Element| {
            element.get("score").and_then(base::Score::parse).map_or(0, base::Score::value)
        };
        if let Some(name) = constraint.get("node") {
            return self
                .sched
                .node_by_name(name)
                .map(|node| (node, score_of(constraint)))
                .into_iter()
                .collect();
        }
        let Some(rule) = constraint.child("rule") else { return Vec::new() };
        let resource = constraint.get("rsc").and_then(|rsc| self.sched.find_resource(rsc));
        let mut found = Vec::new();
        for node in self.sched.node_order.iter().copied() {
            let attributes = &self.sched.nodes[node].attrs;
            let input = RuleInput {
                now: self.now,
                local_offset: crate::clock::local_offset(self.now),
                node_attrs: Some(attributes),
                meta: resource.map(|rsc| &self.sched.rscs[rsc].meta),
                ..RuleInput::default()
            };
            if !rules::passes(rule, &input) {
                continue;
            }
            match rule.get("score-attribute") {
                Some(name) if !rule.has("score") => {
                    let value = attributes.get(name).and_then(|value| base::Score::parse(value));
                    found.extend(value.map(|score| (node, score.value())));
                }
                _ => found.push((node, score_of(rule))),
            }
        }
        found
    }
}

fn operation(op: &Element) -> Option<Operation> {
    let entry = Entry(op);
    let recorded = entry.task_name()?;
    let (code, probe) = (entry.code().unwrap_or(Code::Ok), entry.is_probe());
    if entry.task() == Task::Notify || probe && code == Code::NotRunning {
        return None;
    }
    let time = |name: &str| op.get(name).map(str::to_owned);
    Some(Operation {
        call: entry.call().unwrap_or(0),
        task: if probe { "probe".to_owned() } else { recorded.to_owned() },
        interval_ms: entry.interval_ms().into(),
        rc: code.number(),
        last_rc_change: entry.changed().filter(|at| *at > 0),
        exec_ms: time("exec-time"),
        queue_ms: time("queue-time"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expired_location_matches_no_node() {
        let document = |end: &str| {
            xml::parse(&format!(
                "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.1'><configuration>\
                 <crm_config/><nodes><node id='1' uname='a'/><node id='2' uname='b'/></nodes>\
                 <resources><primitive id='r' class='ocf' provider='pacemaker' type='Dummy'/>\
                 </resources><constraints><rsc_location id='l' rsc='r'>\
                 <rule id='u' score='-INFINITY' boolean-op='and'>\
                 <expression id='e' attribute='#uname' operation='eq' value='a'/>\
                 <date_expression id='d' operation='lt' end='{end}'/></rule></rsc_location>\
                 </constraints></configuration><status/></cib>"
            ))
            .unwrap()
        };
        let bans = |end: &str| {
            let view = View::new(document(end), 1_700_000_000, None);
            let all = view.cib.at(&["configuration", "constraints"]).unwrap();
            view.location_scores(all.child("rsc_location").unwrap()).len()
        };
        assert_eq!(bans("2020-01-01 00:00:00Z"), 0);
        assert_eq!(bans("2030-01-01 00:00:00Z"), 1);
    }
}
