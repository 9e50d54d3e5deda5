//! Checks that fencing and the related cluster options are configured safely.

use base::text::escape_line;
use cib::settings::NoQuorum;
use status::coverage::{Coverage, NodeCoverage, Risk, Verdict};

use crate::facts::Facts;
use crate::finding::Finding;

const CHECK: &str = "fencing";

pub(super) fn check(facts: &Facts) -> Vec<Finding> {
    let Some(cluster) = &facts.cluster else {
        return vec![Finding::note(
            CHECK,
            "fencing was not checked: cannot read the CIB; run this as root on a node where \
             Pacemaker has been started",
        )];
    };
    let nodes = cluster.nodes.len().max(facts.listed().len());
    let options = &cluster.options;
    let mut found: Vec<Finding> = cluster.coverage.risks.iter().map(of_risk).collect();
    found.extend(cluster.invalid_values.iter().map(|invalid| {
        let advice = "correct it with `crm configure edit`";
        Finding::problem(CHECK, escape_line(&invalid.to_string()), advice)
    }));
    if options.fencing {
        found.extend(of_nodes(&cluster.coverage, options.watchdog));
    }
    if !options.fencing && nodes > 1 {
        let is_two_node = nodes == 2;
        let what = if is_two_node {
            "two nodes without fencing: if they lose contact, both run all resources"
        } else {
            "fencing is off: an unresponsive node may keep running resources and corrupt shared \
             data"
        };
        let advice = "configure fencing devices and set stonith-enabled=true before production use";
        found.push(if is_two_node {
            Finding::problem(CHECK, what, advice)
        } else {
            Finding::warning(CHECK, what, advice)
        });
    }
    if options.no_quorum == NoQuorum::Ignore && nodes > 2 {
        found.push(Finding::problem(
            CHECK,
            "no-quorum-policy=ignore with more than two nodes: after a split, every partition \
             runs all resources",
            "set no-quorum-policy=stop (the default)",
        ));
    }
    if options.maintenance {
        found.push(Finding::note(CHECK, "maintenance-mode is on: resources are not managed"));
    }
    if found.is_empty() {
        found.push(Finding::good(CHECK, "fencing is off, which is safe with one node"));
    }
    found
}

fn of_risk(risk: &Risk) -> Finding {
    let (what, advice) = (risk.to_string(), risk.advice());
    match risk {
        Risk::Race { .. } | Risk::WatchdogWithTwoVotes { votes_known: false } => {
            Finding::warning(CHECK, what, advice)
        }
        Risk::FlawedSbd { flaw, .. } if !flaw.is_certain() => Finding::warning(CHECK, what, advice),
        _ => Finding::problem(CHECK, what, advice),
    }
}

fn of_nodes(coverage: &Coverage, have_watchdog: bool) -> Vec<Finding> {
    let has_attempts = coverage.nodes.iter().any(|node| !node.attempts.is_empty());
    if !has_attempts && coverage.usable_devices.is_empty() && !have_watchdog {
        return vec![Finding::problem(
            CHECK,
            "stonith-enabled is true, but there is no fencing device: no resource will start",
            "configure a fencing device with `quorate cluster add-fence`; on test clusters only: \
             crm configure property stonith-enabled=false",
        )];
    }
    let of_node = |node: &NodeCoverage| {
        let what = escape_line(&node.to_string()).into_owned();
        match node.verdict() {
            Verdict::Yes => Finding::good(CHECK, what),
            Verdict::Unknown => Finding::note(CHECK, what),
            Verdict::NotNow | Verdict::No => Finding::problem(
                CHECK,
                what,
                "repair the node's fence device, or add one with `quorate cluster add-fence`",
            ),
        }
    };
    coverage.nodes.iter().map(of_node).collect()
}

#[cfg(test)]
mod tests {
    use cib::fencing::watchdog::{Sbd, SbdTimeout};
    use status::coverage::Known;

    use super::*;
    use crate::checks::tests::{conf, facts, messages};

    /// The findings on `n1`, whose daemons are down. `params` are those of a device.
    fn findings(nodes: u8, options: &str, params: Option<&str>, sbd: Sbd) -> Vec<Finding> {
        let pairs = |words: &str| -> String {
            let pairs = words.split_whitespace().filter_map(|word| word.split_once('='));
            pairs.map(|(n, v)| format!("<nvpair id='{n}' name='{n}' value='{v}'/>")).collect()
        };
        let device = params.map(|params| {
            format!(
                "<primitive id='f' class='stonith' type='x'><instance_attributes id='i'>{}\
                 </instance_attributes></primitive>",
                pairs(params)
            )
        });
        let text = format!(
            "<cib><configuration><crm_config><cluster_property_set id='o'>{}\
             </cluster_property_set></crm_config><nodes>{}</nodes><resources>{}</resources>\
             </configuration></cib>",
            pairs(options),
            (1..=nodes).map(|n| format!("<node id='{n}' uname='n{n}'/>")).collect::<String>(),
            device.unwrap_or_default()
        );
        let known = Known { votes: None, sbd: Some(("n1".into(), sbd)) };
        let cluster = crate::gather::summarize_cib(&xml::parse(&text).unwrap(), "".into(), &known);
        check(&Facts { cluster: Some(cluster), ..facts(&conf(nodes, "")) })
    }

    #[test]
    fn devices_and_options() {
        let all = Some("pcmk_host_list=n1,n2,n3");
        for (nodes, options, params, expected) in [
            (3, "", all, ""),
            (3, "", None, "PROBLEM: stonith-enabled is true, but"),
            (3, "", Some("pcmk_host_list=n1,n2"), "PROBLEM: nothing can fence n3"),
            (3, "", Some(""), "note: n1 may be fenced by f (unknown"),
            (3, "", Some("pcmk_delay_max=soon"), "PROBLEM: f: invalid value 'soon'"),
            (2, "", all, "warning: if the two nodes lose contact"),
            (3, "stonith-enabled=false", None, "warning: fencing is off"),
            (2, "stonith-enabled=false", None, "PROBLEM: two nodes without fencing"),
            (3, "no-quorum-policy=ignore", all, "PROBLEM: no-quorum-policy=ignore"),
        ] {
            let reported = messages(&findings(nodes, options, params, Sbd::Absent));
            let text = reported.first().map_or("", String::as_str);
            assert!(
                text.starts_with(expected) && text.is_empty() == expected.is_empty(),
                "{reported:?}"
            );
        }
    }

    #[test]
    fn watchdog_fencing() {
        let runs = || Sbd::Runs(SbdTimeout::Unset);
        let unused = findings(3, "have-watchdog=true", None, runs());
        assert!(messages(&unused)[0].starts_with("PROBLEM: nothing can fence n1: watchdog is not"));
        let options = "have-watchdog=true stonith-watchdog-timeout=10";
        assert!(findings(2, options, None, runs())[0].what.contains("with two votes"));
        let stopped = findings(3, options, None, Sbd::Absent).remove(0);
        assert!(stopped.what.starts_with("Pacemaker exits on n1"), "{stopped:?}");
        assert!(stopped.advice.contains("CIB_file="), "{stopped:?}");
    }
}
