//! The operations that a plan can contain, and what a plan predicts.
//!
//! An operation is an administrator's request here, not an agent's action. The cluster is "at rest"
//! when it has no action to execute.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::ChangeNumber;
use crate::service_test::TestReport;
use status::model::{Location, Problem, ResourceRole, Time};
use status::words;

words! {
    FenceAction { Reboot = "reboot", Off = "off", }
}

words! {
    /// The kind of a resource's setting.
    Section { Parameter = "parameter", Meta = "meta", }
}

/// One thing to do. `set`, `configure`, `delete`, `apply`, `service` and `undo` need the role `administer`, all others `operate`.
#[derive(Clone, Debug, PartialEq, Deserialize, ToSchema)]
#[serde(tag = "op", rename_all = "snake_case", deny_unknown_fields)]
pub enum Op {
    Start {
        resource: String,
    },
    Stop {
        resource: String,
    },
    Restart {
        resource: String,
    },
    Manage {
        resource: String,
    },
    Unmanage {
        resource: String,
    },
    /// Without `to`, moves the resource away from its node. `role` is `started` or `promoted`.
    /// The constraint expires at `until`.
    Move {
        resource: String,
        to: Option<String>,
        role: Option<ResourceRole>,
        until: Option<Time>,
    },
    /// Like `move`, but the cluster removes the constraint when the resource has arrived. It is refused
    /// if the resource would then move back. A promotable clone moves its promoted role.
    Relocate {
        resource: String,
        to: Option<String>,
    },
    /// Without `node`, bans the resource from its current node.
    Ban {
        resource: String,
        node: Option<String>,
        until: Option<Time>,
    },
    /// Removes the constraints of `move` and `ban`.
    Clear {
        resource: String,
        node: Option<String>,
    },
    /// Clears failures. The defaults are all resources and all nodes.
    Cleanup {
        resource: Option<String>,
        node: Option<String>,
    },
    /// `reason` is stored as the node attribute `standby-reason`.
    Standby {
        node: String,
        reason: Option<String>,
    },
    /// Ends the node's standby.
    Online {
        node: String,
    },
    /// Takes the turn for planned work and puts the node in standby, if the cluster can do without it.
    /// It is refused while another node has the turn.
    Drain {
        node: String,
    },
    /// Ends the node's standby. Its turn ends when its replicas are healthy.
    Undrain {
        node: String,
    },
    /// `reason` is stored as the node attribute `maintenance-reason`.
    Maintenance {
        node: String,
        reason: Option<String>,
    },
    /// Ends the node's maintenance.
    Ready {
        node: String,
    },
    /// `sure` must repeat the node's name. The default `action` is `reboot`.
    Fence {
        node: String,
        sure: String,
        action: Option<FenceAction>,
    },
    /// Declares that a lost or offline node, which is not in the ring, is powered off. `sure` must
    /// repeat its name.
    ConfirmOff {
        node: String,
        sure: String,
    },
    /// Sets a resource's parameter or meta-attribute, a node attribute or a cluster option. The
    /// value `null` deletes it.
    Set {
        resource: Option<String>,
        node: Option<String>,
        section: Option<Section>,
        name: String,
        // A forgotten value must not delete the setting.
        #[serde(deserialize_with = "Option::deserialize")]
        #[schema(required = true)]
        value: Option<String>,
    },
    /// Loads `text` (as `crm configure show` prints it) or `xml`.
    Configure {
        text: Option<String>,
        xml: Option<String>,
        /// Makes it the whole configuration.
        #[serde(default)]
        replace: bool,
        /// With `text`: replaces these objects, and deletes those that `text` does not define.
        #[serde(default)]
        objects: Vec<String>,
    },
    /// Deletes objects. A resource is stopped first; its members and constraints are deleted with it.
    Delete {
        objects: Vec<String>,
    },
    /// Makes the configuration equal to `text`, in the `crm` language or XML, as `quorate apply` does.
    Apply {
        text: String,
        /// Also removes what `text` lacks.
        #[serde(default)]
        prune: bool,
        /// The value of each `${secret:NAME}`. One that is missing keeps its current value.
        #[serde(default)]
        secrets: BTreeMap<String, String>,
    },
    /// Adds the group `name`, or gives it exactly these parts. The plan asks every node. The commit
    /// always has the automatic revert; afterwards, the nodes disable the units at boot.
    Service {
        name: String,
        /// systemd units or timers, in the order of their start.
        #[serde(default)]
        units: Vec<String>,
        /// Floating addresses, such as `10.0.0.100/24`.
        #[serde(default)]
        addresses: Vec<String>,
        /// A file system, as `DEVICE:FOLDER:TYPE`.
        mount: Option<String>,
        /// The health check: a URL such as `http://:80/health` or `tcp://:5432`, or a command.
        check: Option<String>,
        /// A command that succeeds on each node that could run the service.
        ready_command: Option<String>,
        /// Files and folders that must be equal on all nodes. `!` before a path excludes it.
        #[serde(default)]
        files: Vec<String>,
        /// How long the service may need until it runs and its check passes, such as `90s`.
        start_timeout: Option<String>,
        /// How long each unit may need to stop.
        stop_timeout: Option<String>,
        /// The HTTP statuses with which the check passes, such as `200-299,401`.
        accept_status: Option<String>,
    },
    /// The failover test: moves the resource to each other node and back. The commit's `test` has
    /// the progress and the result. It must be the plan's only operation.
    Test {
        resource: String,
    },
    /// Ends the job with this id, which must be `test`. The tested resource returns to its node. It
    /// must be the plan's only operation.
    Cancel {
        job: String,
    },
    /// Reverts the change with this number of `quorate changes`, such as 43, `"1.7"` or `"43+1"`.
    Undo {
        change: ChangeNumber,
    },
}

/// What a commit would do.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Plan {
    pub id: String,
    pub by: String,
    /// The version of the configuration that the plan is based on.
    pub on_version: String,
    pub ends_at: Time,
    /// The changes of the configuration.
    pub changes: Vec<String>,
    /// The resources, nodes, constraints and option sets that change.
    pub objects: Vec<String>,
    /// What the cluster then does, in order.
    pub steps: Vec<String>,
    pub in_the_end: Vec<Outcome>,
    pub not_running: Vec<NotRunning>,
    /// The expected downtime of resources whose actions were measured before.
    pub away_s: BTreeMap<String, f64>,
    /// What was asked for and will not happen, with the reason. These are in `warnings`, too.
    pub unmet: Vec<String>,
    pub warnings: Vec<String>,
    /// The warnings that come from a check, with their kinds.
    pub problems: Vec<Problem>,
    pub undoable: bool,
    /// Shell commands with the same effect.
    pub commands: Vec<String>,
}

/// A resource that ends on other nodes or in another role.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Outcome {
    pub resource: String,
    /// `starts`, `stops`, `moves`, `promotes`, `demotes`, `restarts` or `changes`.
    pub what: String,
    pub from: Vec<Location>,
    pub to: Vec<Location>,
}

/// A resource that should run but does not.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NotRunning {
    pub resource: String,
    pub why: String,
}

/// The result of committing a plan.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Commit {
    /// Null if the plan did not change the configuration.
    pub number: Option<ChangeNumber>,
    pub by: String,
    pub on: String,
    pub with: String,
    pub at: Time,
    pub undoes: Option<ChangeNumber>,
    pub objects: Vec<String>,
    /// Whether the cluster has finished its actions.
    pub at_rest: bool,
    /// The time until `at_rest`.
    pub took_s: Option<f64>,
    /// Once `at_rest`: the resources that the plan affected, and that should run but do not.
    pub not_running: Vec<NotRunning>,
    /// The cleanups, restarts and fencing operations that failed, and the plan's `unmet`. Once
    /// `at_rest`, also the plan's actions that failed, and the fencing that followed.
    pub errors: Vec<String>,
    /// Once `at_rest`: what else the cluster has done otherwise than planned.
    pub differences: Vec<String>,
    /// Once `at_rest`: whether the automatic revert has taken the change back.
    pub reverted: bool,
    /// The services that the reverted change had stopped.
    pub reverted_because: Vec<NotRunning>,
    /// Null unless the operation is `test`.
    pub test: Option<TestReport>,
}
