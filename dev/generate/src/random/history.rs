//! Generates operation histories for a random cluster, with failures, migrations and changed
//! parameters.

use cib::digest::Escaping;
use xml::Element;

use super::{Generator, NOW, Pairs, pair};
use crate::parts::{Entry, PENDING};
use scheduler::Cluster;
use scheduler::digest::digest_of;
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::{Attrs, Role};
use scheduler::text::parse_interval;

#[derive(Clone)]
struct Operation {
    task: &'static str,
    interval_ms: u32,
    /// The exit status and the execution status.
    result: (i32, i32),
    /// The expected exit status.
    expected: i32,
    age_s: i64,
    /// It is recorded as `RSC_last_failure_0`.
    is_failure_entry: bool,
    has_digest: bool,
    /// The source and the target of a migration.
    migration_nodes: Option<(NodeIx, NodeIx)>,
}

impl Operation {
    fn new(task: &'static str, interval_ms: u32, rc: i32) -> Operation {
        Operation {
            task,
            interval_ms,
            result: (rc, 0),
            expected: rc,
            age_s: 20_000,
            is_failure_entry: false,
            has_digest: true,
            migration_nodes: None,
        }
    }

    fn pending(task: &'static str) -> Operation {
        let expected = if task == "monitor" { 7 } else { 0 };
        Operation {
            result: PENDING,
            age_s: 10,
            has_digest: false,
            ..Operation::new(task, 0, expected)
        }
    }
}

/// The history of one resource on one node.
pub(super) struct History {
    pub rsc: RscIx,
    pub node: NodeIx,
    pub name: String,
    /// The instance number under which an anonymous clone is recorded, as old releases did.
    pub number: Option<usize>,
    pub role: Role,
    pub fail_counts: Pairs,
    /// Oldest first.
    operations: Vec<Operation>,
}

impl History {
    pub(super) fn new(rsc: RscIx, node: NodeIx, name: String, role: Role) -> History {
        History {
            rsc,
            node,
            name,
            number: None,
            role,
            fail_counts: Pairs::new(),
            operations: Vec::new(),
        }
    }

    /// Replaces the entry of the last non-recurring operation.
    fn set_last(&mut self, operation: Operation) {
        self.operations.retain(|old| old.interval_ms != 0 || old.is_failure_entry);
        self.operations.push(operation);
    }
}

impl Generator<'_, '_> {
    pub(super) fn write_histories(&mut self, cluster: &Cluster, histories: &mut [History]) {
        for history in histories.iter_mut() {
            self.write_normal(cluster, history);
            while self.wildly(15) {
                self.add_arbitrary(cluster, history);
            }
        }
        for feature in [
            "monitor-failures",
            "start-failures",
            "stop-failures",
            "promote-failures",
            "probe-failures",
            "pending-ops",
            "fail-counts",
        ] {
            for _ in 0..if self.has(feature) { self.between(1, 4) } else { 0 } {
                let fits = |history: &History| match feature {
                    "monitor-failures" | "stop-failures" => history.role > Role::Stopped,
                    "promote-failures" => history.role > Role::Started,
                    "start-failures" | "probe-failures" => history.role == Role::Stopped,
                    _ => true,
                };
                let is_untouched = |history: &History| {
                    history.operations.iter().all(|op| !op.is_failure_entry && op.result != PENDING)
                };
                let may_repeat = self.percent(30);
                let places: Vec<usize> = (0..histories.len())
                    .filter(|at| fits(&histories[*at]))
                    .filter(|at| may_repeat || is_untouched(&histories[*at]))
                    .collect();
                if !places.is_empty() {
                    let at = self.dice.pick(&places);
                    self.add_incident(feature, &mut histories[at]);
                }
            }
        }
        for at in 0..histories.len() {
            let r = &cluster.rscs[histories[at].rsc];
            let may_migrate =
                r.migratable && r.clone_number.is_none() && histories[at].role == Role::Started;
            if may_migrate && self.has("live-migration") && self.uses("partial-migration", 50) {
                self.migrate(histories, at);
            }
        }
    }

    /// Writes the history of a resource that reached its role without failures. The exit statuses
    /// are 7 (not running), 8 (promoted), 190 (degraded) and 191 (degraded and promoted).
    fn write_normal(&mut self, cluster: &Cluster, history: &mut History) {
        let probe = Operation::new("monitor", 0, 7);
        let found = |rc| Operation { result: (rc, 0), ..probe.clone() };
        history.operations = match history.role {
            Role::Stopped if self.percent(26) => vec![Operation::new("stop", 0, 0)],
            Role::Stopped => vec![probe.clone()],
            Role::Promoted if self.percent(25) => vec![found(8)],
            Role::Promoted => vec![Operation::new("promote", 0, 0)],
            Role::Unpromoted if self.percent(20) => vec![Operation::new("demote", 0, 0)],
            _ if self.uses("found-active", 20) => {
                vec![found(0), Operation { is_failure_entry: true, ..found(0) }]
            }
            _ => vec![Operation::new("start", 0, 0)],
        };
        for op in cluster.ops(history.rsc) {
            let (interval, role) =
                (parse_interval(op.get("interval")), op.get("role").and_then(Role::parse));
            let fits = role.map_or(history.role > Role::Stopped, |role| role == history.role);
            let percent = if history.role == Role::Stopped { 30 } else { 90 };
            if interval == 0 || !fits || !self.percent(percent) {
                continue;
            }
            let (rc, degraded) = match history.role {
                Role::Stopped => (7, 7),
                Role::Promoted => (8, 191),
                _ => (0, 190),
            };
            let result = (if self.uses("degraded", 30) { degraded } else { rc }, 0);
            history
                .operations
                .push(Operation { result, ..Operation::new("monitor", interval, rc) });
        }
        let age_s = self.dice.pick(&[2500, 8000, 20_000, 90_000]);
        for operation in &mut history.operations {
            operation.has_digest = self.percent(99);
            operation.age_s = age_s;
        }
    }

    /// Adds any operation with any result.
    fn add_arbitrary(&mut self, cluster: &Cluster, history: &mut History) {
        let task = self.word("monitor monitor start stop promote demote migrate_to migrate_from");
        let interval_ms = if task == "monitor" { self.dice.pick(&[0, 10_000]) } else { 0 };
        // Execution statuses: 1 cancelled, 2 timed out, 4 error.
        let results = [(0, 0), (0, 0), (7, 0), (1, 0), (8, 0), (9, 0), (190, 0), (1, 1), (1, 2)];
        let other = self.dice.pick(&cluster.nodes.ids().collect::<Vec<_>>());
        let operation = Operation {
            result: if self.percent(10) { PENDING } else { self.dice.pick(&results) },
            is_failure_entry: self.percent(30),
            has_digest: self.percent(50),
            migration_nodes: match task {
                "migrate_to" => Some((history.node, other)),
                "migrate_from" => Some((other, history.node)),
                _ => None,
            },
            ..Operation::new(task, interval_ms, self.dice.pick(&[0, 0, 7]))
        };
        let place = |it: &Operation| (!it.is_failure_entry).then_some(it.interval_ms);
        history.operations.retain(|old| place(old) != place(&operation));
        history.operations.push(operation);
    }

    /// Adds the failure, pending operation or fail count that `feature` names.
    fn add_incident(&mut self, feature: &str, history: &mut History) {
        let monitor = history.operations.iter().find(|op| op.interval_ms != 0).cloned();
        let (mut failed, results): (Operation, &[i32]) = match feature {
            "monitor-failures" => (
                monitor.unwrap_or(Operation::new("monitor", 10_000, 0)),
                &[1, 1, 1, 1, 7, 7, 2, 5, 6, 8, 9],
            ),
            "start-failures" => (Operation::new("start", 0, 0), &[1, 1, 1, 1, 1, 2, 5, 6, 7]),
            "stop-failures" => (Operation::new("stop", 0, 0), &[1, 1, 2]),
            "promote-failures" => {
                (Operation::new(self.word("promote promote demote"), 0, 0), &[1, 1, 7, 9])
            }
            "probe-failures" => (Operation::new("monitor", 0, 7), &[1, 1, 5, 5, 2, 3, 6]),
            "pending-ops" => {
                let tasks = if history.role == Role::Stopped { "start monitor" } else { "stop" };
                return history.set_last(Operation::pending(self.word(tasks)));
            }
            _ => {
                return self.count_failure(
                    history,
                    &Operation { age_s: 2000, ..Operation::new("monitor", 10_000, 0) },
                );
            }
        };
        let (rc, is_probe) = (self.dice.pick(results), feature == "probe-failures");
        // Execution statuses: 0 done, 2 timed out, 4 error, 7 not installed.
        let status = match rc {
            5 if self.percent(30) => 7,
            _ if is_probe => 0,
            _ => self.dice.pick(&[0, 0, 0, 4, 4, 2]),
        };
        (failed.result, failed.age_s, failed.has_digest) =
            ((rc, status), 30 + self.dice.roll(7000) as i64, self.percent(10));
        if failed.interval_ms == 0 {
            history.set_last(failed.clone());
        } else if self.percent(25) {
            history.operations.retain(|op| op.interval_ms != failed.interval_ms);
        }
        if !is_probe || self.percent(50) {
            history.operations.retain(|old| !old.is_failure_entry);
            history.operations.push(Operation { is_failure_entry: true, ..failed.clone() });
        }
        if !is_probe && self.percent(90) {
            self.count_failure(history, &failed);
        }
        if failed.task == "start" && self.percent(30) {
            history.set_last(Operation { age_s: failed.age_s - 5, ..Operation::new("stop", 0, 0) });
        } else if failed.interval_ms != 0 && self.percent(20) {
            // The resource has been recovered since.
            history.operations.rotate_right(1);
        }
    }

    fn count_failure(&mut self, history: &mut History, failed: &Operation) {
        let key = format!("{}#{}_{}", history.name, failed.task, failed.interval_ms);
        history.fail_counts = vec![
            pair(format!("fail-count-{key}"), self.word("1 1 2 3 INFINITY INFINITY")),
            pair(format!("last-failure-{key}"), NOW - failed.age_s),
        ];
    }

    /// Records a migration that is running, has failed, or lacks only the stop on the source.
    fn migrate(&mut self, histories: &mut [History], from: usize) {
        let is_target = |at: &usize| {
            histories[*at].rsc == histories[from].rsc && histories[*at].role == Role::Stopped
        };
        let targets: Vec<usize> = (0..histories.len()).filter(is_target).collect();
        if targets.is_empty() {
            return;
        }
        let to = self.dice.pick(&targets);
        let migration_nodes = Some((histories[from].node, histories[to].node));
        let step = |task, result| Operation {
            migration_nodes,
            result,
            age_s: 8,
            has_digest: false,
            ..Operation::new(task, 0, 0)
        };
        let outcomes = [PENDING, (0, 0), (0, 0), (0, 0), (1, 0)];
        let sent = self.dice.pick(&outcomes);
        histories[from].set_last(step("migrate_to", sent));
        if sent == (0, 0) && self.percent(65) {
            let received = self.dice.pick(&outcomes);
            histories[to].set_last(Operation {
                has_digest: true,
                age_s: 6,
                ..step("migrate_from", received)
            });
            if received == (0, 0) && self.percent(40) {
                histories[from].set_last(Operation { age_s: 4, ..Operation::new("stop", 0, 0) });
            }
        }
    }

    pub(super) fn lrm_resources(
        &mut self,
        cluster: &Cluster,
        node: NodeIx,
        own: &[&History],
    ) -> Element {
        let mut list = Element::new("lrm_resources");
        for history in own {
            let r = &cluster.rscs[history.rsc];
            let id = history
                .number
                .map_or_else(|| history.name.clone(), |n| format!("{}:{n}", history.name));
            let mut resource = Element::new("lrm_resource").with("id", &id);
            for name in ["type", "class", "provider"] {
                r.xml.get(name).into_iter().for_each(|value| resource.set(name, value));
            }
            if r.launcher.is_none() && !r.is_connection && self.uses("agent-change", 3) {
                resource.set("type", "Former");
            }
            if let Some(launcher) = r.launcher {
                resource.set("container", &cluster.rscs[launcher].id);
            }
            if r.parent.is_none() && self.uses("shutdown-lock", 2) {
                resource.set("shutdown-lock", (NOW - 1500).to_string());
            }
            for operation in &history.operations {
                let mut entry = self.entry(cluster, node, &id, operation);
                if operation.has_digest {
                    self.add_digests(cluster, history, operation, &mut entry);
                }
                resource.push(entry);
            }
            list.push(resource);
        }
        if !own.is_empty() && self.uses("orphans", 40) {
            let id = format!("gone{}", self.dice.roll(4));
            let mut orphan = Element::new("lrm_resource").with("id", &id).with("type", "Dummy");
            for operation in [Operation::new("start", 0, 0), Operation::new("monitor", 10_000, 0)] {
                orphan.push(self.entry(cluster, node, &id, &operation));
            }
            list.push(orphan.with("class", "ocf").with("provider", "pacemaker"));
        }
        list
    }

    fn entry(
        &mut self,
        cluster: &Cluster,
        node: NodeIx,
        id: &str,
        operation: &Operation,
    ) -> Element {
        self.serial += 1;
        let Operation { task, interval_ms, result, expected, is_failure_entry, .. } = *operation;
        let mut entry = Entry {
            resource: id,
            node: &cluster.nodes[node].name,
            task,
            interval_ms,
            result,
            expected,
            is_failure_entry,
            call: self.serial,
            transition: if result == PENDING { 9 } else { self.between(1, 8) },
            time: NOW - operation.age_s,
            feature_set: cluster.cib.get("crm_feature_set").unwrap_or(""),
        }
        .element();
        if let Some((source, target)) = operation.migration_nodes {
            entry.set("migrate_source", &cluster.nodes[source].name);
            entry.set("migrate_target", &cluster.nodes[target].name);
        }
        entry
    }

    fn add_digests(
        &mut self,
        cluster: &Cluster,
        history: &History,
        operation: &Operation,
        entry: &mut Element,
    ) {
        let digest = |parameters: &Attrs| digest_of(parameters).escaped(Escaping::New).to_owned();
        let mut recorded = Attrs::new();
        if cluster.is_uname_connection(history.rsc) {
            recorded.insert("addr".into(), cluster.nodes[history.node].name.clone());
        }
        let is_changed = self.uses("params-change", 12) || self.uses("reload", 12);
        if is_changed {
            recorded.insert(self.word("fake passwd port").into(), "old".into());
        }
        let is_start = operation.interval_ms == 0 && history.role > Role::Stopped;
        if is_start && self.uses("reload", if is_changed { 90 } else { 20 }) {
            entry.set("op-force-restart", " port ");
        }
        let task = if operation.interval_ms == 0 { "start" } else { "monitor" };
        let which = (task, operation.interval_ms);
        let report =
            cluster.digest_report(history.rsc, history.node, which, &recorded, Some(entry));
        entry.set("op-digest", digest(&report.all));
        if let Some(parameters) = &report.nonreloadable {
            entry.set("op-restart-digest", digest(parameters));
        }
        if report.all.contains_key("passwd") && self.percent(30) {
            let mut public = report.all;
            public.retain(|name, _| name != "passwd" && name != "CRM_meta_timeout");
            entry.set("op-secure-params", " passwd ");
            entry.set("op-secure-digest", digest(&public));
        }
    }
}
