//! The `maintenance` level: maintenance mode for the cluster or for one resource.
//! Source: `spec/crmsh-more.md` §3.2.

use admin::source::CibLocation;
use status::{View, clock};

use crate::builtin;
use crate::commands::MaintenanceCmd as Cmd;
use crate::console;
use crate::live;
use crate::nodes::{self, Nodes};
use crate::outcome::Outcome;
use crate::run_agent;
use crm_language::InstalledAgents;

pub(crate) fn run(
    location: &CibLocation,
    cmd: Cmd,
    name: &str,
    args: &[String],
    agents: &InstalledAgents,
    force: bool,
) -> Outcome {
    let value = if cmd == Cmd::On { "true" } else { "false" };
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let line = match (cmd, &words[..]) {
        (Cmd::Action, [id, action] | [id, action, "ssh"]) => {
            return match run_action(location, id, action, words.len() == 3, agents, force) {
                Ok(ok) => Outcome::of(ok),
                Err(why) => {
                    console::error(&format!("maintenance.action: {why}"));
                    Outcome::Failed
                }
            };
        }
        (Cmd::On | Cmd::Off, []) => {
            vec!["crm_attribute", "-t", "crm_config", "-n", "maintenance-mode", "-v", value]
        }
        (Cmd::On | Cmd::Off, [id]) => {
            vec!["crm_resource", "-r", id, "--meta", "-p", "maintenance", "-v", value]
        }
        (Cmd::Action | Cmd::Off | Cmd::On, _) => return crate::usage("maintenance", name),
    };
    Outcome::of(builtin::run_tool(location, &line) == 0)
}

/// The `crm_resource` option that runs this action directly.
fn force_option(action: &str) -> Option<&'static str> {
    Some(match action {
        "monitor" => "--force-check",
        "start" => "--force-start",
        "stop" => "--force-stop",
        "promote" => "--force-promote",
        "demote" => "--force-demote",
        _ => return None,
    })
}

/// Runs an agent action for a resource in maintenance mode. `everywhere` (the `ssh` argument) runs
/// it on all nodes, except that `start`, `promote` and `demote` always run only on this node.
fn run_action(
    location: &CibLocation,
    id: &str,
    action: &str,
    everywhere: bool,
    agents: &InstalledAgents,
    force: bool,
) -> Result<bool, String> {
    let cib = live::read(location)?;
    let primitive = run_agent::primitive(location, &cib, id)?;
    let view = View::new(cib, clock::now(), None);
    let rsc = view.sched.find_resource(id).ok_or_else(|| format!("Not found: {id}"))?;
    let in_maintenance = view.sched.rscs[rsc].maintenance;
    if !in_maintenance && !force {
        return Err("Not in maintenance mode.".into());
    }
    let metadata = crate::ra::metadata(agents, &primitive.agent);
    if metadata.is_none_or(|metadata| metadata.action(action).is_none()) {
        return Err(format!("action '{action}' not supported by {}", primitive.agent));
    }
    let cluster = Nodes::new(location);
    let here = cluster.here.clone();
    let runs_here =
        view.sched.rscs[rsc].active.iter().any(|node| view.sched.nodes[*node].name == here);
    if everywhere && !matches!(action, "start" | "promote" | "demote") {
        let option = force_option(action)
            .ok_or_else(|| format!("{action} can only run on the local node; omit `ssh`"))?;
        if !live::is_live(location) {
            return Err("`ssh` requires the live cluster, not a CIB file or shadow CIB; omit \
                        `ssh` to run the action on this node"
                .into());
        }
        let line = format!("crm_resource {option} -r {}", base::text::shell_word(id));
        let mut ok = true;
        for (node, output) in nodes::on_each(&cluster.all()?, |node| cluster.run(node, &line)) {
            output.stdout.lines().for_each(|line| console::info(&format!("[{node}] {line}")));
            if !output.is_ok() {
                console::error(&format!("{action} failed with rc={} on {node}", output.status));
                ok = false;
            }
        }
        return Ok(ok);
    }
    if !everywhere && !runs_here && !matches!(action, "start" | "monitor") {
        return Err(format!("Resource {id} must be running on this node ({here})"));
    }
    match run_agent::run(&primitive, action, agents.places()) {
        0 => Ok(true),
        status => Err(format!("{action} failed with rc={status} on {here}")),
    }
}
