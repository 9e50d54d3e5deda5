//! Lets the agents check the parameters of a change before it is committed.
//!
//! A check runs on this node, and before any resource has started or moved. So it may fail for
//! parameters that work, such as a path on a file system that another node has mounted. A failure
//! refuses the change only if no such cause is in sight; otherwise it is a warning.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use admin::review::Force;
use admin::validate_all::{self, Rejection};
use agents::exit_status::ocf;
use agents::{AgentDirs, AgentName, Class};
use scheduler::ids::RscIx;
use status::View;
use status::model::Time;
use xml::Element;

use crate::error::Result;
use crate::{Host, Proposal, configure};

const TIMEOUT: Duration = Duration::from_secs(20);
/// The value of a parameter that `cibsecret` keeps outside the CIB.
const SECRET: &str = "lrm://";

#[derive(PartialEq)]
struct Definition {
    agent: AgentName,
    params: BTreeMap<String, String>,
}

fn definition(view: &View, rsc: RscIx, node: &str) -> Option<Definition> {
    let xml = &view.sched.rscs[rsc].xml;
    let class = Class::parse(xml.get("class")?).filter(|it| *it == Class::Ocf)?;
    let params = view.parameters_on(rsc, view.sched.node_by_name(node)).into_iter().collect();
    Some(Definition { agent: AgentName::new(class, xml.get("provider"), xml.get("type")?), params })
}

/// One instance of each primitive outside a bundle, by its id in the configuration.
fn primitives(view: &View) -> BTreeMap<&str, RscIx> {
    let state = &view.sched;
    let tops = state.top.iter().filter(|it| state.rscs[**it].xml.name() != "bundle");
    let leaves = tops.flat_map(|top| state.leaves(*top));
    leaves.filter_map(|it| Some((state.rscs[it].xml.id()?, it))).collect()
}

/// Whether a resource is neither cloned nor started after another.
fn is_independent(view: &View, rsc: RscIx) -> bool {
    let state = &view.sched;
    let top = state.top_of(rsc, true);
    let is_own = |id: &str| [rsc, top].iter().any(|it| state.rscs[*it].id == id);
    let all =
        view.cib.at(&["configuration", "constraints"]).into_iter().flat_map(Element::children);
    let mut parts = all.filter(|it| it.name() != "rsc_location").flat_map(Element::descendants);
    matches!(state.rscs[top].xml.name(), "primitive" | "group")
        && state.leaves(top).first() == Some(&rsc)
        && !parts
            .any(|it| ["then", "rsc", "id"].iter().any(|name| it.get(name).is_some_and(is_own)))
}

/// Returns the refusals and the warnings. `check` returns `None` if it cannot run the agent.
fn judge(
    proposal: &Proposal,
    node: &str,
    check: impl Fn(&str, &Definition) -> Option<std::result::Result<(), Rejection>>,
) -> (Vec<String>, Vec<String>) {
    let [before, after] = [&proposal.read, &proposal.wanted].map(|cib| {
        View::new(cib.clone().with_child(Element::new("status")), Time::now().s(), None)
    });
    let (old, new) = (primitives(&before), primitives(&after));
    let outcomes = &proposal.plan.in_the_end;
    let moved = outcomes.iter().filter(|it| it.from != it.to).map(|it| &it.resource);
    let others: BTreeSet<&String> = proposal.plan.objects.iter().chain(moved.clone()).collect();
    let (mut refusals, mut warnings) = (Vec::new(), Vec::new());
    for (id, rsc) in new.iter().filter(|it| !proposal.placement.of(it.0).is_empty()) {
        let was = old.get(id).and_then(|it| definition(&before, *it, node));
        let is = definition(&after, *rsc, node).filter(|it| Some(it) != was.as_ref());
        let Some(Err(rejection)) = is.as_ref().and_then(|it| check(id, it)) else { continue };
        // The old parameters show whether the check can pass on this node at all.
        let was = was.filter(|was| is.is_some_and(|it| it.agent == was.agent));
        let has_passed = was.and_then(|it| check(id, &it)).map(|it| it.is_ok());
        let is_here = proposal.placement.of(id).iter().any(|it| it.0 == node);
        let stays_alone = moved.clone().all(|it| it != id)
            && others.iter().all(|it| it == id || !new.contains_key(it.as_str()));
        let is_independent = is_independent(&after, *rsc);
        let is_invalid = rejection.status == Some(ocf::NOT_CONFIGURED) && is_independent;
        let is_certain = match has_passed {
            Some(false) => continue,
            Some(true) => is_invalid || is_here && stays_alone && rejection.status.is_some(),
            None if !is_independent => continue,
            None => is_invalid && is_here,
        };
        let why = rejection.why.trim_end_matches('.');
        let text = format!("{id}: its agent rejects the parameters on {node}: {why}.");
        match is_certain {
            true => refusals.push(text),
            false => warnings.push(format!("{text} They may still work where it starts.")),
        }
    }
    (refusals, warnings)
}

/// Runs `validate-all` for each new or changed resource that the plan runs. Returns the warnings.
/// `node` is the name of this host in the cluster.
///
/// # Errors
/// An agent rejects its parameters, and the change is not forced.
pub fn with_agents(host: &dyn Host, proposal: &Proposal, node: &str) -> Result<Vec<String>> {
    let installed = AgentDirs::system();
    let (refusals, warnings) = judge(proposal, node, |id, Definition { agent, params }| {
        let is_safe = agent.is_plain() && validate_all::may_write(agent) != Some(true);
        if !is_safe || params.values().any(|it| it == SECRET) {
            return None;
        }
        agents::run::metadata(agent, &installed).ok()?.action("validate-all")?;
        Some(validate_all::run(agent, id, params.clone(), &installed, TIMEOUT).map(drop))
    });
    let secrets = host.secrets(&[&proposal.read, &proposal.wanted]);
    let redacted = |all: &[String]| all.iter().map(|it| secrets.redact(it)).collect();
    if refusals.is_empty() || proposal.force == Force::Yes {
        return Ok(redacted(&[refusals, warnings].concat()));
    }
    let mut error = configure::refused("/do", redacted(&refusals));
    error.more.needs_force = true;
    Err(error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{proposed, running};

    #[test]
    fn only_a_failure_that_the_start_would_repeat_refuses_a_change() {
        let cib = running(
            "primitive fs ocf:t:A\nprimitive db ocf:t:A\nprimitive old ocf:t:A params rc=5\n\
             group g fs db old\nlocation l g inf: n1",
        );
        // The agent exits with its parameter `rc`.
        let check = |_: &str, it: &Definition| {
            let status = it.params.get("rc").map(|rc| rc.parse().ok());
            Some(status.map_or(Ok(()), |status| Err(Rejection { status, why: "no".into() })))
        };
        for (change, on_n1, on_n2) in [
            ("fs ocf:t:A params rc=6", (1, 0), (1, 0)),
            ("fs ocf:t:A params rc=5", (1, 0), (0, 1)),
            ("fs ocf:t:A params rc=timeout", (0, 1), (0, 1)),
            ("db ocf:t:A params rc=6", (1, 0), (0, 1)),
            ("db ocf:t:A params rc=6\nprimitive fs ocf:t:A params to=b", (0, 1), (0, 1)),
            ("old ocf:t:A params rc=6", (0, 0), (0, 0)),
            ("new ocf:t:A params rc=6\nlocation m new inf: n1", (1, 0), (0, 1)),
            ("new ocf:t:A params rc=6\norder o Mandatory: g new", (0, 0), (0, 0)),
            ("new ocf:t:A params rc=6 meta target-role=Stopped", (0, 0), (0, 0)),
        ] {
            let proposal = proposed(&cib, &format!("primitive {change}"), false);
            let found = ["n1", "n2"].map(|node| judge(&proposal, node, check));
            assert_eq!(found.map(|it| (it.0.len(), it.1.len())), [on_n1, on_n2], "{change}");
        }
    }
}
