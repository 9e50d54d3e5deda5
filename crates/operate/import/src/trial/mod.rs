//! `quorate import --check`: finds out what would fail if this node ran the imported cluster. It
//! starts and stops nothing, and writes no file.

mod commands;
mod finding;
mod resource;

use std::sync::Arc;

use agents::AgentDirs;
use scheduler::simulate::{Injections, inject};
use scheduler::{Input, PlanOptions};
use xml::Element;

use crate::loads;
pub use finding::{Finding, Verdict};
use resource::Resource;

/// Checks an import's results on this host. `conf` is `None` if there is no `corosync.conf`. The
/// findings are sorted with the failures first.
pub fn run(conf: Option<&str>, definitions: &str) -> Vec<Finding> {
    let node = conf
        .ok_or_else(|| {
            "it is missing; report.txt says what the import needs to write it".to_owned()
        })
        .and_then(|conf| setup::imported::local_node(conf.as_bytes()).map_err(String::from));
    let mut found = Vec::new();
    if let Err(why) = &node {
        found.push((Verdict::Fails, format!("corosync.conf: {why}")));
    }
    let cib = loads::parse(definitions);
    match &cib {
        Ok(cib) => found.extend(loads::check(cib).errors.into_iter().map(|error| {
            let error = error.text;
            (
                Verdict::Fails,
                format!("{} does not load: {error}", loads::place(definitions, &error)),
            )
        })),
        Err(errors) => found.extend(errors.iter().map(|error| {
            (Verdict::Fails, format!("{} does not load: {error}", loads::DEFINITIONS))
        })),
    }
    match (node, cib) {
        (Ok(node), Ok(cib)) => found.extend(on_node(&node, cib, definitions)),
        _ => found.push((Verdict::Unchecked, "what the resources need on this node".to_owned())),
    }
    let network = "the key, the firewall and the other nodes: `quorate doctor` checks those";
    found.push((Verdict::Unchecked, network.to_owned()));
    found.sort_by_key(|(verdict, _)| *verdict);
    found
}

fn on_node(node: &str, cib: Element, definitions: &str) -> Vec<Finding> {
    let alerts = cib.descendants().filter(|part| part.name() == "alert");
    let mut found: Vec<(String, Finding)> = alerts
        .filter_map(|alert| Some((alert.id()?.to_owned(), commands::program(alert.get("path")?))))
        .collect();
    let all = resources(node, cib);
    let installed = AgentDirs::system();
    for one in &all {
        found.extend(
            one.check(&all, &installed).into_iter().map(|finding| (one.id.clone(), finding)),
        );
    }
    // What has passed takes one line for each resource.
    found.dedup_by(|(id, (verdict, what)), (earlier_id, (earlier_verdict, earlier))| {
        let continues = id == earlier_id && [*verdict, *earlier_verdict] == [Verdict::Passed; 2];
        if continues {
            *earlier = format!("{earlier}; {what}");
        }
        continues
    });
    let with_place = |(id, (verdict, what)): (String, Finding)| {
        (verdict, format!("{} {id}: {what}", loads::place(definitions, &id)))
    };
    found.into_iter().map(with_place).collect()
}

/// The primitives with their parameters on `node`. The scheduler evaluates the rules.
fn resources(node: &str, mut cib: Element) -> Vec<Resource> {
    // Attributes that agents set are unknown now, and keep a resource off a node only for a time.
    let is_lasting = |part: &Element| {
        part.name() != "expression"
            || part.get("attribute").is_some_and(|name| name.starts_with('#'))
    };
    if let Some(constraints) = cib.at_mut(&["configuration", "constraints"]) {
        constraints.retain_children(|constraint| {
            let is_ban =
                |part: &Element| part.get("score").is_some_and(|score| score.starts_with('-'));
            constraint.descendants().all(is_lasting) || !constraint.descendants().any(is_ban)
        });
    }
    let input = Input { now: status::clock::now(), ..Input::default() };
    let mut cib = Arc::new(cib);
    let online = Injections {
        node_up: vec![node.into()],
        quorum: Some("true".into()),
        ..Injections::default()
    };
    let before = scheduler::status(&cib, input);
    inject(&mut cib, &online, &before, input.now);
    let plan = scheduler::schedule(&cib, PlanOptions { input, ..PlanOptions::default() });
    let cluster = plan.cluster();
    let here = cluster.node_by_name(node);
    let resource = |primitive: &Element| {
        let id = primitive.id()?;
        // The instances of a clone have numbers.
        let rsc =
            cluster.find_resource(id).or_else(|| cluster.find_resource(&format!("{id}:0")))?;
        let params = cluster.params(rsc, here);
        let params = params.iter().map(|(name, value)| (name.to_string(), value.to_string()));
        let is_eligible = |rsc| here.is_none_or(|here| plan.eligible_nodes(rsc).contains(&here));
        Some(Resource {
            id: id.to_owned(),
            // The scheduler's copy has the agent of the template.
            agent: loads::agent_of(&cluster.rscs[rsc].xml)?,
            params: params.collect(),
            runs_here: is_eligible(rsc) && is_eligible(cluster.top_of(rsc, false)),
        })
    };
    let all = cib.at(&["configuration", "resources"]).into_iter().flat_map(Element::descendants);
    all.filter(|part| part.name() == "primitive").filter_map(resource).collect()
}
