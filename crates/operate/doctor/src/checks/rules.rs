//! Applies the shared rules to the CIB, also while Pacemaker is down.

use status::View;
use status::problems::rules::{Checker, Setup, of_rejoin};
use status::readiness::CheckResult;

use crate::facts::Facts;
use crate::finding::{Kind, Problem, Severity};

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    let Some(cluster) = &facts.cluster else {
        return vec![Problem::note(
            Kind::Fencing,
            "fencing was not checked: cannot read the CIB; run this as root on a node where \
             Pacemaker has been started",
        )];
    };
    let view = View {
        readiness: facts.readiness.clone(),
        ..View::new(cluster.cib.clone(), cluster.read_at, None)
    };
    let setup = Setup {
        node_count: Some(cluster.nodes.len().max(facts.listed().len())),
        history: &facts.fence_history,
        coverage: cluster.coverage.clone().into(),
        ..Setup::new(&view)
    };
    let mut found = setup.check(Checker::Doctor);
    // The exit status judges this host, so the same finding on another node is a warning.
    let id = facts.validated_node_id.clone().and_then(Result::ok).map(|it| it.to_string());
    let here = view.sched.nodes.iter().find(|it| id.as_deref() == Some(&it.id));
    let name = here.map_or(facts.node.as_str(), |it| &it.name);
    if let Some(own) = of_rejoin(&view.readiness, name, CheckResult::Fails) {
        found.iter_mut().filter(|it| it.id == own.id).for_each(|it| it.severity = Severity::Error);
    }
    found.into_iter().map(super::problems::in_two_lines).collect()
}

#[cfg(test)]
mod tests {
    use cib::fencing::watchdog::{Sbd, SbdTimeout};
    use status::coverage::Known;

    use super::*;
    use crate::checks::tests::{conf, facts, messages};

    /// The findings on `n1`, whose daemons are down. `params` are those of a device.
    fn findings(nodes: u8, options: &str, params: Option<&str>, sbd: Sbd) -> Vec<Problem> {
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
        assert!(findings(2, options, None, runs())[0].text.contains("with two votes"));
        let stopped = findings(3, options, None, Sbd::Absent).remove(0);
        assert!(stopped.text.starts_with("Pacemaker exits on n1"), "{stopped:?}");
        assert!(stopped.help.contains("CIB_file="), "{stopped:?}");
    }
}
