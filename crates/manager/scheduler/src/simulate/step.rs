//! The steps that a simulation reports, and their text form.
//! Source: `spec/scheduler-graph.md` §7 and §8.

use ecow::EcoString;

/// One injected event or executed action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    Quorum(EcoString),
    Watchdog(EcoString),
    /// A node joins (`Online`), leaves (`Offline`) or fails (`Failing`).
    Node {
        node: EcoString,
        action: &'static str,
    },
    /// A ticket changes: `Granting`, `Revoking`, `Standby`, `Activating`.
    Ticket {
        ticket: EcoString,
        action: &'static str,
    },
    /// An operation's result was put into the history.
    Spec(EcoString),
    /// A fail count or last-failure attribute was set.
    Attribute {
        name: EcoString,
        value: EcoString,
        path: EcoString,
        node: EcoString,
    },
    /// An invalid request, with the error message.
    Invalid(String),
    Pseudo {
        task: EcoString,
        node: Option<EcoString>,
    },
    Resource {
        rsc: EcoString,
        task: EcoString,
        interval: u32,
        node: EcoString,
    },
    /// An action that the controller executes, such as a shutdown or clearing a fail count.
    Cluster {
        task: EcoString,
        rsc: Option<EcoString>,
        node: EcoString,
    },
    /// A node was fenced.
    Fence {
        node: EcoString,
        op: EcoString,
    },
    /// An action was made to fail on request.
    InjectedFailure {
        id: i64,
        rc: i32,
    },
}

impl Step {
    /// The step as an item of a list.
    pub fn text(&self) -> String {
        match self {
            Step::Quorum(value) => format!("Setting quorum: {value}"),
            Step::Watchdog(value) => format!("Setting watchdog: {value}"),
            Step::Node { node, action: "Online" } => format!("Bringing node {node} online"),
            Step::Node { node, action: "Offline" } => format!("Taking node {node} offline"),
            Step::Node { node, action } => format!("{action} node {node}"),
            Step::Ticket { ticket, action: "Standby" } => {
                format!("Making ticket {ticket} standby")
            }
            Step::Ticket { ticket, action } => format!("{action} ticket {ticket}"),
            Step::Spec(spec) => format!("Injecting {spec} into the configuration"),
            Step::Attribute { name, value, path, node } => {
                format!("Injecting attribute {name}={value} into {path} '{node}'")
            }
            Step::Invalid(what) => what.clone(),
            Step::Pseudo { task, node: None } => format!("Pseudo action:   {task}"),
            Step::Pseudo { task, node: Some(node) } => {
                format!("Pseudo action:   {task} on {node}")
            }
            Step::Resource { rsc, task, interval: 0, node } => {
                format!("Resource action: {rsc:<15} {task} on {node}")
            }
            Step::Resource { rsc, task, interval, node } => {
                format!("Resource action: {rsc:<15} {task}={interval} on {node}")
            }
            Step::Cluster { task, rsc: None, node } => {
                format!("Cluster action:  {task} on {node}")
            }
            Step::Cluster { task, rsc: Some(rsc), node } => {
                format!("Cluster action:  {task} for {rsc} on {node}")
            }
            Step::Fence { node, op } => format!("Fencing {node} ({op})"),
            Step::InjectedFailure { id, rc } => {
                format!("Pretending action {id} failed with rc={rc}")
            }
        }
    }
}
