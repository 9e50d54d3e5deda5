//! `configure rsctest`: starts and stops resources on each node in turn, bypassing the cluster.
//! Source: `spec/crmsh-more.md` §2.3.

use admin::source::CibLocation;
use status::{View, clock};

use crate::console;
use crate::live;
use crate::nodes::{self, Nodes};
use crate::run_agent;
use crm_language::InstalledAgents;
use crm_language::session::Session;

/// The `crm_resource` options that start and then check a resource.
const START_OPTIONS: [&str; 2] = ["--force-start", "--force-check"];
const STOP_OPTION: &str = "--force-stop";

/// Starts the resources in the given order and stops them in reverse. `words` are resource ids and
/// node names; without node names, all nodes are tested.
pub(crate) fn run(
    location: &CibLocation,
    session: &Session,
    agents: &InstalledAgents,
    words: &[String],
) -> Result<(), String> {
    let (ids, named): (Vec<String>, Vec<String>) =
        words.iter().cloned().partition(|word| session.node(word).is_none());
    let view = View::new(session.original().clone(), clock::now(), None);
    let mut running = Vec::new();
    for id in &ids {
        let primitive = run_agent::primitive(location, session.original(), id)?;
        if !agents.places().exists(&primitive.agent) {
            return Err(format!(
                "{id}: {}: no such resource agent on this node; install the agent, or run the test \
                 from a node that has it",
                primitive.agent
            ));
        }
        let active = view.sched.find_resource(id).map(|rsc| &view.sched.rscs[rsc].active);
        for node in active.into_iter().flatten() {
            running.push(format!("{id} runs on {}", view.sched.nodes[*node].name));
        }
    }
    if !running.is_empty() {
        return Err(format!("Stop all resources before testing! ({})", running.join(", ")));
    }
    if !live::is_live(location) {
        return Err(
            "this test requires the nodes of a running cluster, not a CIB file or shadow CIB"
                .into(),
        );
    }
    let cluster = Nodes::new(location);
    let all = cluster.named_or_all(&named)?;
    let mut failures = Vec::new();
    for node in &all {
        console::info(&format!("testing on {node}: {}", ids.join(" ")));
        let mut act = |id: &str, option: &str| {
            let output = cluster
                .run(node, &format!("crm_resource {option} -r {}", base::text::shell_word(id)));
            if !output.is_ok() {
                let action = option.trim_start_matches("--force-");
                failures.push(format!(
                    "{action} of {id} on {node} failed: {}",
                    nodes::describe_failure(&output)
                ));
            }
            output.is_ok()
        };
        // Also stop a resource that failed to start, since it may be partly running.
        let first_failed =
            ids.iter().position(|id| !START_OPTIONS.iter().all(|option| act(id, option)));
        let until = first_failed.map_or(ids.len(), |at| at + 1);
        for id in ids[..until].iter().rev() {
            act(id, STOP_OPTION);
        }
    }
    if failures.is_empty() { Ok(()) } else { Err(failures.join("; ")) }
}
