//! Converts the `<action>` elements of a resource: the intervals and timeouts of its operations.

use xml::Element;

use super::branch::Reader;
use crate::ledger::Risk;
use crate::model::{Primitive, Settings, pair};
use crate::rules::milliseconds;
use crate::{rules, storage};

/// The timeout that the import gives to operations, in milliseconds.
const DEFAULT_TIMEOUT: u64 = 180_000;

pub(super) fn convert(from: &mut Reader<'_, '_>, agent: &mut Primitive) {
    let is_enforced = from.branch.is_on("__enforce_timeouts");
    from.record("__enforce_timeouts", |ledger, id| {
        let what = "all timeouts are enforced now; they are 180 s unless an <action> sets them. For \
                    others, add `op start timeout=…` and `op stop timeout=…` in cluster.crm";
        ledger.different(id, Risk::Low, what);
    });
    // The element's own actions override those of its definition.
    let actions: Vec<&Element> =
        from.branch.parts().flat_map(|part| part.children_named("action")).collect();
    for name in ["start", "stop"] {
        let Some(action) = actions.iter().find(|one| one.get("name") == Some(name)) else {
            continue;
        };
        let Some(timeout) = action.get("timeout").and_then(milliseconds) else { continue };
        // A guest was switched off after its stop timeout. Other timeouts were only advice.
        let applied = is_enforced || (name, from.branch.kind()) == ("stop", "vm");
        if timeout > 0 && (applied || timeout > DEFAULT_TIMEOUT) {
            let settings = vec![pair("interval", 0), pair("timeout", rules::interval(timeout))];
            agent.ops.push((name.to_owned(), settings));
            from.attrs.carried(from.ledger, action, &["name"], &format!("op {name}"));
            record_timeout(from, action, applied);
        } else {
            from.attrs.record_rest(from.ledger, action, |ledger, id| {
                ledger.no_effect(id, "rgmanager did not enforce this timeout");
            });
        }
    }
    let mut checks = actions;
    checks.retain(|action| matches!(action.get("name"), Some("status" | "monitor")));
    if checks.is_empty() {
        return;
    }
    let default = agent.ops.iter().find(|(name, _)| name == "monitor").map(|(_, all)| all.clone());
    let default = default.unwrap_or_default();
    agent.ops.retain(|(name, _)| name != "monitor");
    let is_for_all = |check: &&Element| check.get("depth").is_none_or(|depth| depth == "*");
    if let Some(check) = checks.iter().copied().find(is_for_all) {
        checks = vec![check];
    }
    for check in checks {
        monitor(from, agent, check, &default, is_enforced);
    }
}

/// Adds a monitor. `default` has the settings of the one that the resource would have otherwise.
fn monitor(
    from: &mut Reader<'_, '_>,
    agent: &mut Primitive,
    check: &Element,
    default: &Settings,
    is_enforced: bool,
) {
    let of_default = |name: &str| default.iter().find(|(known, _)| known == name).map(|one| &one.1);
    let time = |name: &str| check.get(name).and_then(milliseconds);
    if time("interval") == Some(0) {
        from.attrs.carried(from.ledger, check, &["name", "interval"], "no monitor, as before");
        from.attrs.record_rest(from.ledger, check, |ledger, id| {
            ledger.no_effect(id, "the interval 0 switched the check off");
        });
        return;
    }
    let usual = of_default("interval").and_then(|text| milliseconds(text));
    let mut interval = time("interval").or(usual).unwrap_or(30_000).max(1000);
    // Two monitors must differ in their interval.
    let setting = |interval: u64| pair("interval", rules::interval(interval));
    while agent.ops.iter().any(|(_, settings)| settings.contains(&setting(interval))) {
        interval += 1000;
    }
    let mut settings = vec![setting(interval)];
    let what = format!("op monitor interval={}", rules::interval(interval));
    from.attrs.carried(from.ledger, check, &["name"], &what);
    if time("interval").is_some() {
        from.attrs.carried(from.ledger, check, &["interval"], &what);
    }
    if let Some(timeout) = time("timeout").filter(|timeout| *timeout > 0) {
        settings.push(pair("timeout", rules::interval(timeout)));
        record_timeout(from, check, is_enforced);
    }
    match check.get("depth").unwrap_or("*").parse::<u32>() {
        Ok(0) => from.attrs.carried(from.ledger, check, &["depth"], &what),
        Ok(depth) if agent.agent == "Filesystem" => {
            let level = (depth / 10 * 10).min(storage::check_level(agent));
            settings.push(pair("OCF_CHECK_LEVEL", level));
            from.attrs.carried(from.ledger, check, &["depth"], &format!("OCF_CHECK_LEVEL={level}"));
        }
        Ok(depth) => {
            settings.push(pair("OCF_CHECK_LEVEL", depth));
            from.attrs.record_one(from.ledger, check, "depth", |ledger, id| {
                let what = "OCF_CHECK_LEVEL, but the new agent has its own tests, or only one";
                ledger.different(id, Risk::Low, what);
            });
        }
        Err(_) => {
            settings
                .extend(of_default("OCF_CHECK_LEVEL").map(|level| pair("OCF_CHECK_LEVEL", level)));
            if check.get("depth") == Some("*") {
                from.attrs.carried(from.ledger, check, &["depth"], &what);
            }
        }
    }
    agent.ops.push(("monitor".to_owned(), settings));
}

fn record_timeout(from: &mut Reader<'_, '_>, action: &Element, was_enforced: bool) {
    from.attrs.record_one(from.ledger, action, "timeout", |ledger, id| {
        if was_enforced {
            ledger.carried(id, "the operation's timeout");
        } else {
            let what = "the operation fails after this time; rgmanager did not enforce it";
            ledger.different(id, Risk::Service, what);
        }
    });
}
