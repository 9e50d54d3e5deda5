//! Computes an operation's meta attributes from its definition and the operation defaults.
//! Source: `spec/scheduler-actions.md` §2.

use std::sync::Arc;

use ecow::{EcoString, eco_format};
use xml::Element;

use crate::Cluster;
use crate::ids::{NodeIx, RscIx};
use crate::model::{Attrs, Role};
use crate::rules::{RuleInput, unpack_blocks};
use crate::text::{parse_bool, parse_interval};

/// `interval` is in milliseconds, and `op` is the configured `op` element. The result always has a
/// `timeout` in milliseconds.
pub(crate) fn action_meta(
    state: &Cluster,
    rsc: RscIx,
    node: Option<NodeIx>,
    task: &str,
    interval: u32,
    op: Option<&Element>,
) -> Attrs {
    let mut meta = Attrs::new();
    let probe = task == "monitor" && interval == 0;
    let input = RuleInput {
        node_attrs: node.map(|n| &state.nodes[n].attrs),
        agent: Some(state.agent(rsc)),
        op: Some((task, interval)),
        ..state.rule_input()
    };
    if let Some(op) = op {
        unpack_blocks(op, "meta_attributes", None, &input, false, &mut meta);
        for (name, value) in op.attrs() {
            meta.insert(name.into(), value.into());
        }
    }
    if probe
        && !meta.contains_key("timeout")
        && let Some(monitor) = quickest_monitor(state, rsc)
        && let Some(timeout) = monitor.get("timeout")
    {
        meta.insert("timeout".into(), timeout.into());
    }
    if let Some(defaults) = &state.op_defaults {
        unpack_blocks(defaults, "meta_attributes", None, &input, false, &mut meta);
    }
    state.recheck_at(input.next_change.get());
    meta.remove("id");
    if interval > 0 {
        meta.insert("interval".into(), eco_format!("{interval}"));
    } else {
        meta.remove("interval");
    }
    if state.rscs[rsc].fence_device
        && (task == "start" || probe)
        && let Some(timeout) = state.params(rsc, node).get("pcmk_monitor_timeout")
    {
        meta.insert("timeout".into(), timeout.clone());
    }
    let timeout = meta
        .get("timeout")
        .and_then(|t| crate::text::parse_ms(t))
        .filter(|ms| *ms > 0)
        .unwrap_or_else(|| default_timeout_ms(state, rsc, task))
        .min(i64::from(i32::MAX));
    meta.insert("timeout".into(), eco_format!("{timeout}"));
    validate_on_fail(state, rsc, task, interval, op, &mut meta);
    normalize_start_delay(state, interval, &mut meta);
    meta
}

/// Pacemaker's is always 20 s. But systemd gives a unit 90 s to stop, and a stop that times out gets
/// the node fenced. A file is evaluated as Pacemaker does.
fn default_timeout_ms(state: &Cluster, rsc: RscIx, task: &str) -> i64 {
    let is_unit = matches!(state.agent(rsc).0, "systemd" | "service");
    if task == "stop" && is_unit && state.feature_set.is_some() { 100_000 } else { 20_000 }
}

/// The timeout of an operation that does not recur.
pub(crate) fn timeout_ms(state: &Cluster, rsc: RscIx, node: NodeIx, task: &str) -> Option<u32> {
    let op = state.find_op(rsc, task, 0, false);
    action_meta(state, rsc, Some(node), task, 0, op.as_deref()).get("timeout")?.parse().ok()
}

/// The enabled recurring monitor with the shortest interval.
pub(crate) fn quickest_monitor(state: &Cluster, rsc: RscIx) -> Option<Arc<Element>> {
    state
        .ops(rsc)
        .into_iter()
        .filter(|op| {
            op.get("name") == Some("monitor")
                && op.get("enabled").and_then(parse_bool) != Some(false)
                && parse_interval(op.get("interval")) > 0
        })
        .min_by_key(|op| parse_interval(op.get("interval")))
}

/// Removes an `on-fail` value that is invalid for the task, and sets the implied value for `demote`
/// and `lrm_delete`.
fn validate_on_fail(
    state: &Cluster,
    rsc: RscIx,
    task: &str,
    interval: u32,
    op: Option<&Element>,
    meta: &mut Attrs,
) {
    let value = meta.get("on-fail").map(|v| v.to_ascii_lowercase());
    match (task, value.as_deref()) {
        ("stop", Some("standby" | "demote" | "stop")) => {
            meta.remove("on-fail");
            return;
        }
        ("demote", None) => {
            for monitor in state.ops(rsc) {
                let promoted = monitor.get("role").and_then(Role::parse) == Some(Role::Promoted);
                let enabled = monitor.get("enabled").and_then(parse_bool) != Some(false);
                if monitor.get("name") != Some("monitor")
                    || !promoted
                    || !enabled
                    || parse_interval(monitor.get("interval")) == 0
                {
                    continue;
                }
                if let Some(on_fail) = monitor.get("on-fail")
                    && !on_fail.eq_ignore_ascii_case("demote")
                {
                    meta.insert("on-fail".into(), on_fail.into());
                }
            }
            return;
        }
        ("lrm_delete", _) => {
            meta.insert("on-fail".into(), "ignore".into());
            return;
        }
        _ => {}
    }
    if value.as_deref() == Some("demote") {
        let role = op
            .and_then(|op| op.get("role"))
            .map(EcoString::from)
            .or_else(|| meta.get("role").cloned());
        let promoted = role.and_then(|r| Role::parse(&r)) == Some(Role::Promoted);
        if task != "promote" && !(task == "monitor" && interval > 0 && promoted) {
            meta.remove("on-fail");
        }
    }
}

/// Converts `start-delay` to milliseconds, or derives it from `interval-origin`.
fn normalize_start_delay(state: &Cluster, interval: u32, meta: &mut Attrs) {
    if let Some(delay) = meta.get("start-delay").cloned() {
        let ms = parse_interval(Some(&delay));
        meta.insert("start-delay".into(), eco_format!("{ms}"));
    } else if let Some(origin) = meta.get("interval-origin").cloned()
        && interval > 0
    {
        let Some(origin) = base::dates::DateTime::parse(&origin, state.now, state.local_offset)
        else {
            return;
        };
        let interval_s = i64::from(interval / 1000);
        if interval_s == 0 {
            return;
        }
        let rest = (state.now - origin.epoch) % interval_s;
        let delay = if rest <= 0 { 0 } else { interval_s } - rest;
        meta.insert("start-delay".into(), eco_format!("{}", delay * 1000));
    }
}
