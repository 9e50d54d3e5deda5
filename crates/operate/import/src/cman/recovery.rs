//! Converts what rgmanager did at the start of the cluster and after a failure.

use super::branch::Reader;
use crate::ledger::Risk;
use crate::model::{Cluster, Primitive, Settings, pair};
use crate::rules;
use crate::rules::milliseconds;

/// Converts the policy of a service, and returns its meta attributes. `fails_back` is true if the
/// service returns to a node that it prefers.
pub(super) fn of_service(
    from: &mut Reader<'_, '_>,
    cluster: &mut Cluster,
    members: &[String],
    fails_back: bool,
) -> Settings {
    const LIMITS: [&str; 2] = ["max_restarts", "restart_expire_time"];
    let policy = from.get("recovery").to_ascii_lowercase();
    let mut meta = Settings::new();
    let mut stops_at: &[&str] = &[];
    match policy.as_str() {
        "relocate" => {
            meta.extend([pair("migration-threshold", 1), pair("failure-timeout", "60s")]);
            if fails_back {
                let what = "the service moves at the first failure (migration-threshold=1), and may \
                            use the node again after 60 s (failure-timeout). It prefers that node, \
                            so it returns then, and may fail again, at most once a minute; rgmanager \
                            went back only when a node joined";
                from.different("recovery", Risk::Service, what);
            }
            from.carried("recovery", "migration-threshold=1 failure-timeout=60s");
        }
        "disable" => {
            stops_at = &["monitor", "start"];
            let what = "on-fail=stop: a failed service stays stopped until `crm resource cleanup`";
            from.carried("recovery", what);
        }
        "restart-disable" => {
            stops_at = &["start"];
            from.carried("recovery", "a failed start leaves the service stopped (on-fail=stop)");
            if limit(from, LIMITS[0]).is_some() {
                let why = "stopping a service after a number of restarts has no counterpart, so it \
                           is restarted without a limit";
                from.dropped_placement(LIMITS[0], why);
                from.dropped(LIMITS[1], Risk::Low, why);
            }
        }
        _ => {
            meta = restarts(from, LIMITS);
            let what = "a failed resource and those after it are restarted on the same node; if \
                        that fails, the service moves";
            from.carried("recovery", what);
        }
    }
    LIMITS.iter().for_each(|name| from.no_effect(name, "the recovery policy counts no restarts"));
    for id in members {
        cluster.primitive(id).into_iter().for_each(|member| stop_on_fail(member, stops_at));
    }
    if from.branch.is_off("autostart") {
        meta.push(pair("target-role", "Stopped"));
        let what = "target-role=Stopped: `crm resource start` starts the service; from then on it \
                    starts after a restart of the whole cluster, too";
        from.different("autostart", Risk::Service, what);
    }
    from.carried("autostart", "the service starts with the cluster");
    if from.branch.is_on("hardrecovery") {
        let why = "rgmanager rebooted the node when the service failed. For that, add \
                   `on-fail=fence` to the monitors in cluster.crm";
        from.dropped_placement("hardrecovery", why);
    }
    from.carried("hardrecovery", "a failure of the service does not reboot the node");
    from.no_effect("__max_restarts", "a service counts its restarts with max_restarts");
    from.no_effect("__restart_expire_time", "a service counts its restarts with max_restarts");
    ignored_failures(from);
    meta
}

/// Converts the policy of one resource.
pub(super) fn of_member(from: &mut Reader<'_, '_>, agent: &mut Primitive) {
    agent.meta.extend(restarts(from, ["__max_restarts", "__restart_expire_time"]));
    match from.get("__independent_subtree") {
        "1" => from.different(
            "__independent_subtree",
            Risk::Service,
            "a failure also restarts the resources after this one, and counts for the service's \
             recovery policy, which may move or stop the service",
        ),
        "2" => from.carried(
            "__independent_subtree",
            "a failure stops this resource and those below it; the service runs on",
        ),
        _ => from.carried("__independent_subtree", "a failure counts for the whole service"),
    }
    ignored_failures(from);
}

fn ignored_failures(from: &mut Reader<'_, '_>) {
    if limit(from, "__max_failures").is_some() {
        let why = "the cluster cannot ignore a number of failed checks, so the first one starts \
                   the recovery";
        from.dropped_placement("__max_failures", why);
        from.dropped("__failure_expire_time", Risk::Low, why);
    }
    for name in ["__max_failures", "__failure_expire_time"] {
        from.no_effect(name, "no failed check was ignored");
    }
}

/// A number of restarts or failures. 0 means that none is set.
fn limit(from: &Reader<'_, '_>, name: &str) -> Option<u32> {
    from.get(name).parse().ok().filter(|count| *count > 0)
}

/// Allows a number of local restarts; the next failure moves the resource. The arguments name the
/// attributes with that number and with the time after which a restart is forgotten.
fn restarts(from: &mut Reader<'_, '_>, [count, expiry]: [&str; 2]) -> Settings {
    let Some(restarts) = limit(from, count) else {
        from.carried(count, "restarts have no limit");
        from.no_effect(expiry, "restarts had no limit");
        return Settings::new();
    };
    let mut meta = vec![pair("migration-threshold", u64::from(restarts) + 1)];
    if let Some(time) = milliseconds(from.get(expiry)).filter(|time| *time > 0) {
        meta.push(pair("failure-timeout", rules::interval(time)));
    }
    let what = "migration-threshold and failure-timeout, counted for each resource, not for the \
                service";
    from.different(count, Risk::Low, what);
    from.different(expiry, Risk::Low, what);
    meta
}

/// Leaves a resource stopped when one of these operations fails.
pub(super) fn stop_on_fail(member: &mut Primitive, operations: &[&str]) {
    let stop = pair("on-fail", "stop");
    if operations.contains(&"start") && member.ops.iter().all(|(name, _)| name != "start") {
        member.ops.push(("start".to_owned(), vec![pair("interval", 0)]));
    }
    for (name, settings) in &mut member.ops {
        if operations.contains(&name.as_str()) && !settings.contains(&stop) {
            // The check level is a parameter of the agent, and follows the operation's own settings.
            let level = settings.iter().position(|(name, _)| name == "OCF_CHECK_LEVEL");
            settings.insert(level.unwrap_or(settings.len()), stop.clone());
        }
    }
}
