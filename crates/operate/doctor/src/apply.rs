//! `quorate doctor --apply`: decides on a token timeout from the measurements of all nodes. The
//! I/O is behind [`Nodes`], which the crate `setup` implements.

use corosync_conf::timeouts::Timeouts;

use crate::checks::token::{CHECK, judge_timeout, measured, scheduling, virtualization};
use crate::facts::Facts;
use crate::finding::Problem;
use crate::token::{self, Advice, LAN_MS, Measurements, seconds};

/// What is known about one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeReport {
    Measured(Measurements),
    /// It is not a member of the ring.
    Offline,
    /// It runs upstream Corosync or an earlier release of Quorate, which measure no delays.
    OtherEngine,
    /// Its `quorate-member` daemon is not running, or belongs to an earlier release.
    NoReply,
}

/// The nodes of the local cluster.
pub trait Nodes {
    /// Returns the name and the report of each node in `corosync.conf`.
    fn reports(&mut self) -> Result<Vec<(String, NodeReport)>, String>;
    /// Writes the timeout to `corosync.conf` on all nodes, and waits until all engines use it.
    /// The timeouts of the witness, sbd and fencing change with it.
    fn set_timeout(&mut self, timeout_ms: u32) -> Result<(), String>;
    /// Gives sbd and fencing the timeouts that fit the current `corosync.conf`.
    fn adapt_fencing(&mut self) -> Result<(), String>;
    /// Checks and describes `set_timeout`, or without a timeout `adapt_fencing`. Changes nothing.
    fn plan(&mut self, timeout_ms: Option<u32>) -> Result<Vec<String>, String>;
}

#[derive(Debug, Default)]
pub(crate) struct Outcome {
    pub(crate) findings: Vec<Problem>,
    /// The measurements of all nodes before the change.
    pub(crate) measurements: Option<Measurements>,
    /// The timeout that was set, if any.
    pub(crate) applied_ms: Option<u32>,
    /// The lines of `--plan`.
    pub(crate) plan: Vec<String>,
}

/// Sets the timeout `chosen` with `--token`, or else the recommended one.
pub(crate) fn apply(facts: &Facts, chosen: Option<u32>, nodes: &mut dyn Nodes) -> Outcome {
    let measurements = match collect(facts, chosen, nodes) {
        Ok(measurements) => measurements,
        Err(problem) => return Outcome { findings: vec![*problem], ..Outcome::default() },
    };
    let (findings, applied_ms) = match change(facts, chosen, &measurements, nodes) {
        Ok(Some(ms)) => (changed(facts, &measurements, ms), Some(ms)),
        Ok(None) => (vec![judge_timeout(facts, &measurements)], None),
        Err(problem) => (vec![*problem], None),
    };
    Outcome { findings, measurements: Some(measurements), applied_ms, plan: Vec::new() }
}

/// What [`apply`] would do.
pub(crate) fn plan(facts: &Facts, chosen: Option<u32>, nodes: &mut dyn Nodes) -> Outcome {
    let planned = collect(facts, chosen, nodes).and_then(|measurements| {
        let timeout_ms = decide(facts, chosen, &measurements)?;
        let plan = nodes.plan(timeout_ms).map_err(|why| unchanged(&why, ""))?;
        let kept = timeout_ms.is_none().then(|| judge_timeout(facts, &measurements));
        let (findings, measurements) = (Vec::from_iter(kept), Some(measurements));
        Ok(Outcome { findings, measurements, applied_ms: None, plan })
    });
    planned.unwrap_or_else(|problem| Outcome { findings: vec![*problem], ..Outcome::default() })
}

fn unchanged(why: &str, advice: impl Into<String>) -> Box<Problem> {
    Problem::error(CHECK, format!("the timeout was not changed: {why}"), advice).into()
}

/// Combines the measurements of all nodes. Fails unless every node has some.
fn collect(
    facts: &Facts,
    chosen: Option<u32>,
    nodes: &mut dyn Nodes,
) -> Result<Measurements, Box<Problem>> {
    let local = facts.engine.as_ref().and_then(|engine| engine.measurements);
    let by_hand = by_hand(facts, chosen, local);
    let reports = nodes.reports().map_err(|why| unchanged(&why, ""))?;
    let names = |wanted: NodeReport| {
        let found = reports.iter().filter(|(_, report)| *report == wanted);
        let names: Vec<&str> = found.map(|(name, _)| name.as_str()).collect();
        (!names.is_empty()).then(|| names.join(", "))
    };
    if let Some(names) = names(NodeReport::Offline) {
        let advice = "start the missing nodes, or remove them with `quorate cluster remove`";
        return Err(unchanged(&format!("not in the ring: {names}"), advice));
    }
    if let Some(names) = names(NodeReport::OtherEngine) {
        let why = format!(
            "the engine on {names} is Corosync's or that of an earlier Quorate release, and \
             measures no delays"
        );
        return Err(unchanged(&why, format!("upgrade all nodes first, or {by_hand}")));
    }
    if let Some(names) = names(NodeReport::NoReply) {
        let advice = format!(
            "on nodes with this release of Quorate, run `systemctl enable --now quorate-member`. \
             If a node runs Corosync or an earlier release, {by_hand}"
        );
        return Err(unchanged(&format!("no reply from quorate-member on {names}"), advice));
    }
    let all = reports.iter().filter_map(|(_, report)| match report {
        NodeReport::Measured(measurements) => Some(*measurements),
        NodeReport::Offline | NodeReport::OtherEngine | NodeReport::NoReply => None,
    });
    all.reduce(token::worst).ok_or_else(|| unchanged("corosync.conf has no node list", by_hand))
}

/// Instructions for changing the timeout by hand, for a cluster in which `--apply` cannot do it.
fn by_hand(facts: &Facts, chosen: Option<u32>, local: Option<Measurements>) -> String {
    let recommended = local.and_then(|local| token::advise(&local, facts).timeout());
    let value = match chosen.or(recommended) {
        Some(ms) => format!("`token: {ms}`"),
        None => format!("`token` ({LAN_MS} on a quiet LAN)"),
    };
    let remove = match token::overridden_keys(facts).join(", ") {
        keys if keys.is_empty() => keys,
        keys => format!(" remove {keys},"),
    };
    format!(
        "change the timeout by hand in maintenance-mode: set {value} and `token_coefficient: 0` in \
         corosync.conf on all nodes,{remove} then run `corosync-cfgtool -R`"
    )
}

/// Sets the new timeout on all nodes and returns it. Returns `None` if no change is needed.
fn change(
    facts: &Facts,
    chosen: Option<u32>,
    measurements: &Measurements,
    nodes: &mut dyn Nodes,
) -> Result<Option<u32>, Box<Problem>> {
    let Some(timeout_ms) = decide(facts, chosen, measurements)? else {
        return nodes.adapt_fencing().map(|()| None).map_err(|why| {
            Problem::error(CHECK, format!("adapting the timeouts of sbd failed: {why}"), "").into()
        });
    };
    nodes.set_timeout(timeout_ms).map_err(|why| {
        Problem::error(CHECK, format!("setting the timeout to {timeout_ms} ms failed: {why}"), "")
    })?;
    Ok(Some(timeout_ms))
}

/// The new timeout, if one is needed.
fn decide(
    facts: &Facts,
    chosen: Option<u32>,
    measurements: &Measurements,
) -> Result<Option<u32>, Box<Problem>> {
    let timeout_ms = match (chosen, token::advise(measurements, facts)) {
        (Some(ms), _) | (None, Advice::Shorten(ms) | Advice::Raise(ms)) => ms,
        (None, Advice::Keep) => return Ok(None),
        (None, Advice::TooFewMeasurements) => {
            let advice = "repeat `quorate doctor --apply` when the ring has run that long, or \
                          choose a timeout with --token";
            return Err(unchanged(&judge_timeout(facts, measurements).text, advice));
        }
        (None, Advice::FixDelay | Advice::FixLink) => {
            let finding = judge_timeout(facts, measurements);
            return Err(unchanged(&finding.text, finding.help));
        }
    };
    // Only a longer timeout can newly exceed that of the quorum device.
    if u64::from(timeout_ms) > measurements.timeout_ms
        && let Some(limit) = token::blocking_limit(facts, timeout_ms)
    {
        let why = format!(
            "with {timeout_ms} ms, a new membership would take longer to form than the \
             quorum device waits"
        );
        return Err(unchanged(&why, limit));
    }
    Ok(Some(timeout_ms))
}

/// The findings to print after the timeout was set to `timeout_ms`.
fn changed(facts: &Facts, before: &Measurements, timeout_ms: u32) -> Vec<Problem> {
    let after = Measurements { timeout_ms: timeout_ms.into(), ..*before };
    let mut found = vec![Problem::good(
        CHECK,
        format!(
            "all nodes now use {timeout_ms} ms instead of {} ms; a failed node is detected \
             after {}",
            before.timeout_ms,
            seconds(Timeouts::of_token(timeout_ms).detection)
        ),
    )];
    let removed = token::overridden_keys(facts).join(", ");
    if !removed.is_empty() {
        let what = format!(
            "removed from corosync.conf, so that these timers are derived from the token timeout: \
             {removed}"
        );
        found.push(Problem::note(CHECK, what));
    }
    found.push(match token::advise(&after, facts) {
        Advice::Keep | Advice::Shorten(_) => {
            Problem::good(CHECK, measured(&after, facts.node_count()))
        }
        Advice::TooFewMeasurements | Advice::Raise(_) | Advice::FixDelay | Advice::FixLink => {
            judge_timeout(facts, &after)
        }
    });
    found.extend(scheduling(&after));
    found.extend(virtualization(facts.is_virtual, after.timeout_ms));
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::{conf, facts};
    use crate::finding::{self, Severity};
    use crate::token::tests::measurements;

    struct FakeNodes {
        reports: Vec<NodeReport>,
        set: Vec<u32>,
    }

    impl Nodes for FakeNodes {
        fn reports(&mut self) -> Result<Vec<(String, NodeReport)>, String> {
            Ok((1..).map(|n| format!("n{n}")).zip(self.reports.iter().copied()).collect())
        }

        fn set_timeout(&mut self, timeout_ms: u32) -> Result<(), String> {
            self.set.push(timeout_ms);
            Ok(())
        }

        fn adapt_fencing(&mut self) -> Result<(), String> {
            Ok(())
        }

        fn plan(&mut self, timeout_ms: Option<u32>) -> Result<Vec<String>, String> {
            Ok(Vec::from_iter(timeout_ms.map(|it| it.to_string())))
        }
    }

    /// Runs `--apply` on two nodes, of which the first has only short delays. Returns the timeouts
    /// that were set, the worst level of the findings, and the output.
    fn run(facts: &Facts, chosen: Option<u32>, second: NodeReport) -> (Vec<u32>, Severity, String) {
        let reports = vec![NodeReport::Measured(measurements(3000, 10)), second];
        let mut nodes = FakeNodes { reports, set: Vec::new() };
        let planned = plan(facts, chosen, &mut nodes);
        let outcome = apply(facts, chosen, &mut nodes);
        assert_eq!(planned.plan, Vec::from_iter(nodes.set.iter().map(u32::to_string)));
        assert_eq!(outcome.applied_ms, nodes.set.first().copied());
        let worst = outcome.findings.iter().map(|finding| finding.severity).max().unwrap();
        (nodes.set, worst, finding::text(&outcome.findings, true))
    }

    #[test]
    fn the_slowest_node_decides() {
        let facts = facts(&conf(2, ""));
        for (silence, chosen, set, level) in [
            (10, None, vec![1000], Severity::Good),
            (400, None, vec![2000], Severity::Good),
            (700, None, vec![], Severity::Note),
            (900, None, vec![4000], Severity::Good),
            (60_000, None, vec![], Severity::Error),
            (900, Some(1000), vec![1000], Severity::Warning),
        ] {
            let (found, worst, text) =
                run(&facts, chosen, NodeReport::Measured(measurements(3000, silence)));
            assert_eq!((found, worst), (set, level), "{text}");
        }
    }

    #[test]
    fn nothing_changes_unless_all_nodes_have_measurements() {
        let barely_observed =
            NodeReport::Measured(Measurements { observed_ms: 9000, ..measurements(3000, 1) });
        for (second, chosen, expected) in [
            (barely_observed, None, "too few measurements"),
            (NodeReport::Offline, Some(1000), "not in the ring: n2"),
            (NodeReport::OtherEngine, Some(1500), "set `token: 1500` and `token_coefficient: 0`"),
            (NodeReport::NoReply, None, "systemctl enable --now quorate-member"),
        ] {
            let (set, worst, text) = run(&facts(&conf(2, "")), chosen, second);
            assert_eq!((set, worst), (vec![], Severity::Error));
            assert!(text.contains(expected), "{text}");
        }
    }

    #[test]
    fn a_foreign_quorum_device_blocks_only_a_longer_timeout() {
        let facts = facts(&conf(2, "quorum {\ndevice {\nmodel: net\nsync_timeout: 5000\n}\n}\n"));
        let second = NodeReport::Measured(measurements(3000, 10));
        assert_eq!(run(&facts, Some(2500), second).0, [2500]);
        let (set, _, text) = run(&facts, Some(4000), second);
        assert!(set.is_empty() && text.contains("sync_timeout"), "{text}");
    }
}
