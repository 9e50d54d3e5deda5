//! Reads fail counts: the node attributes that record how often and when an operation failed.
//! Source: `spec/scheduler-history.md` §9.

use cib::history::{Code, Entry, Task};
use cib::presence::MembershipAttr;
use xml::Element;

use crate::Cluster;
use crate::ids::{NodeIx, RscIx};
use crate::score::{self, INFINITY};
use crate::text::{base_id, ms_to_s, parse_interval, scan_int};

impl Cluster {
    /// The fail count and the time of the last failure as recorded, expired or not.
    pub fn raw_failcount(&self, rsc: RscIx, node: NodeIx) -> (i32, i64) {
        let r = &self.rscs[rsc];
        let name = self.history_name(rsc);
        let name = if r.unique { name } else { base_id(name) };
        // The names have the form `PREFIX` + `RESOURCE[:INSTANCE]#TASK_INTERVAL`.
        let matches = |attr: &str, prefix: &str| {
            let Some(rest) = attr.strip_prefix(prefix).and_then(|rest| rest.strip_prefix(name))
            else {
                return false;
            };
            let Some((instance, op)) = rest.split_once('#') else { return false };
            let instance_fits = instance.is_empty()
                || (!r.unique
                    && instance.strip_prefix(':').is_some_and(|digits| {
                        !digits.is_empty() && digits.bytes().all(|c| c.is_ascii_digit())
                    }));
            let op_fits = op.rsplit_once('_').is_some_and(|(task, interval)| {
                !task.is_empty()
                    && !interval.is_empty()
                    && interval.bytes().all(|c| c.is_ascii_digit())
            });
            instance_fits && op_fits
        };
        let (mut count, mut last) = (0, 0);
        // This runs for every resource and node, so skip the attributes that cannot match.
        for (attr, value) in self.nodes[node].attrs.beginning_at("fail-count-") {
            if matches(attr, "fail-count-") {
                count = score::add(count, score::parse(value, self.options.health).unwrap_or(0));
            } else if matches(attr, "last-failure-") {
                last = last.max(scan_int(value).unwrap_or(0));
            }
        }
        (count, last)
    }

    /// Whether a failed stop of any instance has a fail count, expired or not.
    pub(crate) fn counts_failed_stop(&self, rsc: RscIx, node: NodeIx) -> bool {
        let names = self.nodes[node].attrs.beginning_at("fail-count-");
        let mut ids =
            names.filter_map(|it| it.0.strip_prefix("fail-count-")?.strip_suffix("#stop_0"));
        ids.any(|id| base_id(id) == base_id(self.history_name(rsc)))
    }

    /// The effective fail count (0 once expired) and the time of the last failure. `launched` adds
    /// the failures of the resources that run inside this one.
    pub fn failcount(&self, rsc: RscIx, node: NodeIx, launched: bool) -> (i32, i64) {
        self.failcount_for(rsc, node, launched, None)
    }

    /// If `entry` is given, no other history entry counts as a blocking failure.
    fn failcount_for(
        &self,
        rsc: RscIx,
        node: NodeIx,
        launched: bool,
        entry: Option<&Element>,
    ) -> (i32, i64) {
        let (mut count, mut last) = self.raw_failcount(rsc, node);
        // Starts wait while a remote node's state is unknown. So a node that has failed to connect
        // must not try again until the others have, or the wait would never end.
        if last > 0
            && self.rscs[rsc].is_connection
            && let Some(remote) = self.node_by_name(&self.rscs[rsc].id)
            && !self.is_known_down(remote)
        {
            last = self.failed_connects(remote).filter(|at| *at <= self.now).fold(last, i64::max);
        }
        let timeout = ms_to_s(self.rscs[rsc].failure_timeout_ms);
        if timeout > 0
            && last > 0
            && self.now > last.saturating_add(timeout)
            && !(count > 0 && self.failure_blocks(rsc, entry))
        {
            count = 0;
        }
        // Failures of a bundle's connection do not count against its container.
        if launched && !self.is_bundled(rsc) {
            for inner in self.rscs[rsc].launched.iter().copied() {
                let (inner_count, inner_last) = self.failcount_for(inner, node, false, entry);
                count = score::add(count, inner_count);
                last = last.max(inner_last);
            }
        }
        (count.min(INFINITY), last)
    }

    /// The times of the failed starts of a remote node's connection, if they expire in a running
    /// cluster. The attempts then continue until the host is back.
    fn failed_connects(&self, remote: NodeIx) -> impl Iterator<Item = i64> {
        let connection = self.nodes[remote].connection.map(|it| &self.rscs[it]).filter(|it| {
            self.feature_set.is_some() && it.failure_timeout_ms > 0 && it.launcher.is_none()
        });
        let histories = connection.into_iter().flat_map(|connection| {
            self.histories().values().filter_map(|it| it.get(&connection.id)).flatten()
        });
        let entries = histories.flat_map(|it| it.children()).map(Entry);
        entries.filter(|it| it.is_last_failure() && it.task() == Task::Start).map(|it| {
            it.changed().unwrap_or(0).saturating_add(it.exec_ms().unwrap_or(0).max(0) / 1000)
        })
    }

    /// Whether a remote node without a connection counts as running nothing: it was fenced, or it
    /// has no active resources and the cluster would not fence it.
    fn is_known_down(&self, remote: NodeIx) -> bool {
        let is_stopped = |op: &Element| match Entry(op).task() {
            _ if !op.id().is_some_and(|id| id.ends_with("_last_0")) => true,
            Task::Stop => Entry(op).ended_with(Code::Ok),
            _ => Entry(op).ended_with(Code::NotRunning),
        };
        let node = &self.nodes[remote];
        let Some(state) = node.state.as_deref() else { return !self.options.startup_fencing };
        let ring = MembershipAttr::Ring;
        let has_left = state.has(ring.attribute()) && !ring.is_member(state);
        let mut history = state.descendants().filter(|it| it.name() == "lrm_rsc_op");
        node.remote_fenced || (has_left || !self.options.fencing) && history.all(is_stopped)
    }

    /// Whether the plan treats a remote node as offline although it starts its connection. Otherwise
    /// each start would wait for a probe there, for as long as the host is off.
    pub(crate) fn is_retried_in_background(&self, remote: NodeIx) -> bool {
        let node = &self.nodes[remote];
        let is_connecting = node.connection.is_some_and(|it| self.rscs[it].start_pending);
        (!node.online || is_connecting)
            && !node.unclean
            && node.running.is_empty()
            && self.failed_connects(remote).next().is_some()
            && self.is_known_down(remote)
    }

    /// Whether an operation of this resource with `on-fail=block` has failed.
    fn failure_blocks(&self, rsc: RscIx, entry: Option<&Element>) -> bool {
        let base = base_id(&self.rscs[rsc].id);
        let blocking: Vec<(String, u32)> = self
            .ops(rsc)
            .iter()
            .filter(|op| {
                let on_fail = op.get("on-fail").map(str::to_owned).or_else(|| {
                    let mut meta = crate::model::Attrs::new();
                    crate::rules::unpack_blocks(
                        op,
                        "meta_attributes",
                        None,
                        &self.rule_input(),
                        false,
                        &mut meta,
                    );
                    meta.get("on-fail").map(ToString::to_string)
                });
                on_fail.is_some_and(|v| v.eq_ignore_ascii_case("block"))
            })
            .map(|op| (op.get("name").unwrap_or("").to_owned(), parse_interval(op.get("interval"))))
            .collect();
        if blocking.is_empty() {
            return false;
        }
        let blocks = |op: &Element| {
            let interval = Entry(op).interval_ms();
            let failed = op.id().is_some_and(|id| id.contains("_last_failure_0"))
                || Entry(op)
                    .code()
                    .zip(Entry(op).expected())
                    .is_some_and(|(code, expected)| expected.number() >= 0 && code != expected);
            failed
                && blocking
                    .iter()
                    .any(|(task, ms)| Some(task.as_str()) == op.get("operation") && *ms == interval)
        };
        if let Some(entry) = entry {
            return !entry.id().is_some_and(|id| id.ends_with("_last_0")) && blocks(entry);
        }
        self.histories().values().flatten().any(|(id, histories)| {
            base_id(id) == base && histories.iter().flat_map(|h| h.children()).any(blocks)
        })
    }

    /// Like [`Cluster::failcount`], but a blocking failure also disables the resource's
    /// failure timeout for the rest of the run.
    pub(crate) fn check_failcount(
        &mut self,
        rsc: RscIx,
        node: NodeIx,
        launched: bool,
    ) -> (i32, i64) {
        self.check_failcount_for(rsc, node, launched, None)
    }

    /// If `entry` is given, no other history entry counts as a blocking failure.
    pub(crate) fn check_failcount_for(
        &mut self,
        rsc: RscIx,
        node: NodeIx,
        launched: bool,
        entry: Option<&Element>,
    ) -> (i32, i64) {
        self.disable_timeout_if_blocked(rsc, node, entry);
        if launched && !self.is_bundled(rsc) {
            for inner in self.rscs[rsc].launched.clone() {
                self.disable_timeout_if_blocked(inner, node, entry);
            }
        }
        self.failcount_for(rsc, node, launched, entry)
    }

    fn disable_timeout_if_blocked(&mut self, rsc: RscIx, node: NodeIx, entry: Option<&Element>) {
        if self.rscs[rsc].failure_timeout_ms > 0
            && self.raw_failcount(rsc, node).0 > 0
            && self.failure_blocks(rsc, entry)
        {
            self.rscs[rsc].failure_timeout_ms = 0;
        }
    }
}
