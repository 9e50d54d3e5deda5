//! Every command that changes a running cluster, as a case for a site.

use plans::Op;
use serde_json::json;

use super::configurations::Configuration;
use crate::whole::node_jobs;

/// The node that commands name. The services start there.
pub(super) const TARGET: &str = "n1";

#[derive(Clone, Debug)]
pub(super) enum Command {
    /// An operation of the page and the API, which the terminal's commands also use. The first ones
    /// prepare for the last.
    Plan(Vec<Op>),
    Maintain {
        reboots: bool,
    },
    /// Of a drain.
    CancelJob,
    OnAllNodes(node_jobs::Command),
}

/// The operations whose work is I/O. The scenario `plans` and the tests on machines run them.
const ON_TEST_HOSTS: [&str; 3] = ["restart", "service", "undo"];

/// The names of all operations, from the message about an unknown one.
fn operations() -> Vec<String> {
    let error = serde_json::from_value::<Op>(json!({ "op": "" })).unwrap_err().to_string();
    let (_, names) = error.split_once("expected one of").unwrap();
    names.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

fn operation(name: &str, configuration: &Configuration) -> Vec<Op> {
    let (resource, primitive) = configuration.subject;
    let last = format!("n{}", configuration.mix.nodes);
    let ban = format!("location away {resource} -inf: {TARGET}");
    let (earlier, mut fields) = match name {
        "stop" | "unmanage" | "relocate" => (None, json!({ "resource": resource })),
        "start" => (Some("stop"), json!({ "resource": resource })),
        "manage" => (Some("unmanage"), json!({ "resource": resource })),
        "move" => (None, json!({ "resource": resource, "to": "n2" })),
        "ban" => (None, json!({ "resource": resource, "node": TARGET })),
        "clear" => (Some("ban"), json!({ "resource": resource })),
        "cleanup" => (None, json!({})),
        "standby" | "drain" | "maintenance" => (None, json!({ "node": TARGET })),
        "online" => (Some("standby"), json!({ "node": TARGET })),
        "undrain" => (Some("drain"), json!({ "node": TARGET })),
        "ready" => (Some("maintenance"), json!({ "node": TARGET })),
        "fence" => (None, json!({ "node": TARGET, "sure": TARGET, "action": "off" })),
        "confirm_off" => (None, json!({ "node": last, "sure": last })),
        "set" if primitive.contains("podman") => {
            (None, json!({ "name": "batch-limit", "value": "9" }))
        }
        "set" => (None, json!({ "resource": primitive, "name": "fake", "value": "new" })),
        "configure" | "apply" => (None, json!({ "text": ban })),
        "delete" => (None, json!({ "objects": [resource] })),
        _ => panic!("the operation {name} needs a case here"),
    };
    fields["op"] = name.into();
    let mut all = earlier.map(|it| operation(it, configuration)).unwrap_or_default();
    all.push(serde_json::from_value(fields).unwrap());
    all
}

pub(super) fn all(configuration: &Configuration) -> Vec<Command> {
    let names = operations().into_iter().filter(|it| !ON_TEST_HOSTS.contains(&it.as_str()));
    let mut all = Vec::from_iter(names.map(|it| Command::Plan(operation(&it, configuration))));
    assert!(all.len() >= 20, "{all:?}");
    all.extend([false, true].map(|reboots| Command::Maintain { reboots }));
    all.push(Command::CancelJob);
    use node_jobs::Command::{Key, Leave, Link, Token, Witness};
    all.extend([Key, Link, Token, Witness, Leave].map(Command::OnAllNodes));
    all
}
