//! Adds up the time from a node's crash to the recovery of its resources, and checks that sbd's
//! timeouts fit the others.

use cib::fencing::watchdog::SbdTimeout;
use corosync_conf::timeouts::Timeouts;
use status::coverage::{Effect, Means};

use crate::facts::{Cluster, Facts};
use crate::finding::{Kind, Problem};
use crate::token::seconds;

const CHECK: Kind = Kind::Failover;

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    let (Some(cluster), Some(timeouts)) = (&facts.cluster, facts.timeouts()) else {
        return Vec::new();
    };
    if facts.node_count() < 2 {
        return Vec::new();
    }
    let sbd = sbd_margins(facts, &timeouts).into_iter().chain(short_limits(facts, cluster));
    sbd.chain(sum(facts, cluster, &timeouts)).collect()
}

fn short_limits(facts: &Facts, cluster: &Cluster) -> impl Iterator<Item = Problem> {
    cluster.sbd_limits.iter().filter_map(|(device, name, limit_s)| {
        let msgwait_s = facts.sbd_msgwait_s.filter(|it| it >= limit_s)?;
        let what = format!(
            "{device} has {name}={limit_s}, but sbd's msgwait is {msgwait_s} s: fencing times out"
        );
        let needed_s = corosync_conf::timeouts::fencing_s(msgwait_s);
        let advice = format!("run `crm resource param {device} set {name} {needed_s}`");
        Some(Problem::error(CHECK, what, advice))
    })
}

fn sbd_margins(facts: &Facts, timeouts: &Timeouts) -> Option<Problem> {
    let watchdog_s = facts.sbd_watchdog_s?;
    let blocked = timeouts.blocked_ms();
    let advice = format!("run `quorate doctor --apply --token {}`", timeouts.token);
    if let Some(msgwait_s) = facts.sbd_msgwait_s.filter(|it| *it <= watchdog_s) {
        let what = format!(
            "sbd's msgwait of {msgwait_s} s is not longer than its watchdog timeout of {watchdog_s} \
             s: a node may count as reset while it still runs"
        );
        return Some(Problem::error(CHECK, what, advice));
    }
    (watchdog_s.saturating_mul(1000) <= blocked).then(|| {
        let what = format!(
            "sbd's watchdog timeout is {watchdog_s} s, but a new membership can take {}: sbd may \
             reset a healthy node",
            seconds(blocked)
        );
        Problem::warning(CHECK, what, advice)
    })
}

/// The delay and the wait in ms. The wait is `None` if it depends on a device.
fn fencing_ms(facts: &Facts, cluster: &Cluster, means: &Means) -> (u64, Option<u64>) {
    let ms = |seconds: u32| i64::from(seconds) * 1000;
    match means.effect {
        Ok(Effect::Device { delays, .. }) => {
            let msgwait = facts.sbd_msgwait_s.filter(|_| cluster.sbd_devices.contains(&means.id));
            let delay = u64::try_from(delays.max.as_millis()).unwrap_or(u64::MAX);
            (delay, msgwait.map(|it| ms(it).unsigned_abs()))
        }
        _ => {
            let own = facts.sbd_watchdog_s.map_or(SbdTimeout::Unset, |it| SbdTimeout::Ms(ms(it)));
            (0, Some(own.wait_ms(cluster.watchdog_wait_ms).unsigned_abs()))
        }
    }
}

/// For the node whose fencing takes longest. `None` if a node cannot be fenced.
fn sum(facts: &Facts, cluster: &Cluster, timeouts: &Timeouts) -> Option<Problem> {
    let mut parts = vec![("detection", u64::from(timeouts.detection))];
    if facts.has_witness() {
        // The witness drops a silent node after this time, which begins with the crash.
        let drop = u64::from(timeouts.witness) * 6 / 5;
        parts.push(("witness", drop.saturating_sub(timeouts.detection.into())));
    }
    let mut unknown = "the start of the resources";
    if cluster.options.fencing {
        let nodes = cluster.coverage.nodes.iter();
        let first = nodes
            .map(|node| Some(fencing_ms(facts, cluster, node.possible().next()?.means.first()?)));
        let all = first.collect::<Option<Vec<_>>>()?;
        let (delay, wait) =
            all.iter().max_by_key(|(delay, wait)| delay.saturating_add(wait.unwrap_or(0)))?;
        parts.extend([("fencing delay", *delay), ("wait for the reset", wait.unwrap_or(0))]);
        if all.iter().any(|(_, wait)| wait.is_none()) {
            unknown = "the time of the fence device and the start of the resources";
        }
    }
    parts.retain(|(_, ms)| *ms > 0);
    let total = parts.iter().fold(0, |sum: u64, (_, ms)| sum.saturating_add(*ms));
    let parts = Vec::from_iter(parts.iter().map(|(name, ms)| format!("{name} {}", seconds(*ms))));
    let what = format!(
        "expected after a crash: {} = {}, plus {unknown}",
        parts.join(" + "),
        seconds(total)
    );
    Some(Problem::note(CHECK, what))
}

#[cfg(test)]
mod tests {
    use status::coverage::Known;

    use super::*;
    use crate::checks::tests::{conf, facts, messages};

    fn findings(quorum: &str, option: &str, device: &str, sbd: (u32, Option<u32>)) -> Vec<String> {
        let cib = format!(
            "<cib><configuration><crm_config><cluster_property_set id='o'><nvpair id='h' \
             name='have-watchdog' value='true'/>{option}</cluster_property_set></crm_config><nodes>\
             <node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>{device}\
             </resources></configuration><status/></cib>"
        );
        let cib = xml::parse(&cib).unwrap();
        let cluster = Some(crate::gather::summarize_cib(&cib, String::new(), &Known::default()));
        let (sbd_watchdog_s, sbd_msgwait_s) = (Some(sbd.0), sbd.1);
        messages(&check(&Facts {
            cluster,
            sbd_watchdog_s,
            sbd_msgwait_s,
            ..facts(&conf(2, quorum))
        }))
    }

    #[test]
    fn the_parts_are_added_up_and_short_timeouts_are_named() {
        let witness = "quorum {\ndevice {\nmodel: net\ntimeout: 6000\nsync_timeout: 12000\n}\n}\n";
        let wait = "<nvpair id='w' name='stonith-watchdog-timeout' value='42'/>";
        assert_eq!(
            findings(witness, wait, "", (21, None)),
            ["note: expected after a crash: detection 6.6 s + witness 0.6 s + wait for the reset \
              42.0 s = 49.2 s, plus the start of the resources"]
        );
        assert!(findings(witness, wait, "", (15, None))[0].contains("can take 18.6 s"));
        let device = "<primitive id='d' class='stonith' type='fence_sbd'><instance_attributes \
                      id='i'><nvpair id='p' name='pcmk_delay_base' value='n1:5s'/>\
                      </instance_attributes></primitive>";
        let found = findings("", "", device, (21, Some(20)));
        assert!(found[0].starts_with("PROBLEM: sbd's msgwait of 20 s"), "{found:?}");
        assert!(found[1].contains("delay 5.0 s + wait for the reset 20.0 s = 31.6 s"), "{found:?}");
        let hasty = device.replace("pcmk_delay_base", "pcmk_reboot_timeout").replace("n1:5s", "60");
        let found = findings("", "", &hasty, (21, Some(120)));
        assert!(found[0].starts_with("PROBLEM: d has pcmk_reboot_timeout=60"), "{found:?}");
    }
}
