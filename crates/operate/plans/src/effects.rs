//! Sends the requests of a plan that are not changes of the configuration.

use crate::{FenceAction, Host, Op, Options, commands, jobs};
use std::time::{Duration, Instant};

use admin::attributes::{self, Lifetime};
use admin::cluster::Cluster;
use admin::nvpairs::Selector;
use admin::restart::Restart;
use pacemaker_client::fenced::{Fence, Fenced, options};

/// The client name for requests to the controller and the attribute manager.
const TOOL: &str = "quorate";
const RESTART_TIMEOUT: Duration = Duration::from_secs(3600);
const FENCING_TIMEOUT_S: u32 = 120;

/// A request to a daemon that a commit sends after it has written the configuration.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    Cleanup { resource: Option<String>, node: Option<String> },
    Restart { resource: String },
    Fence { node: String, action: FenceAction },
    ConfirmOff { node: String },
    DeleteTransient { node: String, name: &'static str },
}

/// Blocks until the effect is complete. The error is a message for the user.
pub fn perform(host: &dyn Host, effect: &Effect) -> Result<(), String> {
    perform_until(host, effect, &|| false)
}

/// Like [`perform`]. Once `is_interrupted` holds, a restart lets the cluster start the resources
/// again, and fails.
pub fn perform_until(
    host: &dyn Host,
    effect: &Effect,
    is_interrupted: &dyn Fn() -> bool,
) -> Result<(), String> {
    let text = |error: &dyn std::fmt::Display| error.to_string();
    let open = || host.open_as_caller().map_err(|error| text(&error));
    let cluster = || Cluster::of_source(open()?, TOOL).map_err(|error| text(&error));
    base::notice!("{} requests {}", host.author(), describe(effect));
    match effect {
        Effect::Cleanup { resource, node } => {
            let op = Op::Cleanup { resource: resource.clone(), node: node.clone() };
            let mut cluster = cluster()?;
            op.run_on_resource(&mut cluster, Options::default(), &mut |_| {}).map_err(|error| {
                let command = commands::command(&op, &cluster.view.sched.cib, &Default::default());
                format!("The cleanup failed: {error}. To retry, run `{command}`")
            })
        }
        Effect::Restart { resource } => {
            let deadline = Instant::now() + RESTART_TIMEOUT;
            let request = Restart { resource, node: None, deadline, is_interrupted };
            jobs::restart::perform(host, &mut cluster()?, &request).map_err(|error| {
                format!(
                    "The restart of {resource} failed: {error}. `quorate explain {resource}` \
                     shows where the resource runs now, or why it does not run"
                )
            })
        }
        Effect::DeleteTransient { node, name } => {
            let mut source = open()?;
            let selector = Selector { name: Some((*name).to_owned()), ..Selector::default() };
            attributes::section_of(&mut source, Some(node), Lifetime::Reboot, false)
                .and_then(|section| attributes::delete(&mut source, TOOL, &section, &selector))
                .map(drop)
                .map_err(|error| {
                    format!(
                        "Cannot end the {name} of {node}: {error}. To retry, run `crm_attribute \
                         --node {node} --name {name} --lifetime reboot --delete`"
                    )
                })
        }
        Effect::Fence { node, action } => fence(host, node, action.word(), options::ALLOW_SELF),
        Effect::ConfirmOff { node } => fence(host, node, "off", options::MANUAL_ACK),
    }
}

/// An effect in words, for the log.
fn describe(effect: &Effect) -> String {
    match effect {
        Effect::Cleanup { resource, node } => format!(
            "a cleanup of {} on {}",
            resource.as_deref().unwrap_or("all resources"),
            node.as_deref().unwrap_or("all nodes")
        ),
        Effect::Restart { resource } => format!("a restart of {resource}"),
        Effect::DeleteTransient { node, name } => {
            format!("the deletion of the transient attribute {name} of {node}")
        }
        Effect::Fence { node, action } => format!("fencing ({}) of {node}", action.word()),
        Effect::ConfirmOff { node } => format!("that {node} be recorded as powered off"),
    }
}

fn fence(host: &dyn Host, target: &str, action: &str, options: u32) -> Result<(), String> {
    let failed = |why: String| {
        format!(
            "Fencing {target} failed: {why}. `stonith_admin --history {target}` lists the \
             attempts"
        )
    };
    let mut location = host.location();
    let user = location.user.take();
    if !location.is_local() {
        return Err(failed(
            "the CIB is a file, a shadow CIB or a remote CIB, not that of this node's cluster"
                .into(),
        ));
    }
    let client = match user {
        Some(user) => format!("{}/{user}", host.client()),
        None => host.client(),
    };
    let request =
        Fence { target, action, timeout: FENCING_TIMEOUT_S, tolerance: 0, delay: 0, options };
    let outcome = Fenced::connect(&client).and_then(|mut fencer| fencer.fence(&request));
    match outcome.map_err(|error| failed(error.to_string()))? {
        outcome if outcome.is_ok() => Ok(()),
        outcome => Err(failed(outcome.reason.unwrap_or_else(|| outcome.legacy.to_string()))),
    }
}
