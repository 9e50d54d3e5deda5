//! One action of a transition, as the scheduler describes it.
//!
//! Source: `spec/pacemaker-cluster.md` §6.2.

use std::time::Duration;

use base::Time;
use cib::task::Task;
use xml::Element;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// An ordering point that completes immediately.
    Pseudo,
    /// An operation of a resource.
    Resource,
    /// Performed by a controller, such as fencing or shutdown.
    Cluster,
}

#[derive(Clone, Debug)]
pub struct GraphAction {
    pub id: i32,
    pub kind: Kind,
    /// What it does. Many pseudo-actions have names of their own, such as `running`.
    pub task: Task,
    pub xml: Element,
    /// How long it may take (start delay included).
    pub timeout: Duration,
    /// It was initiated.
    pub executed: bool,
    pub initiated_at: Time,
    /// Its result is known.
    pub confirmed: bool,
    pub failed: bool,
    /// The DC has stopped waiting for its result.
    pub timed_out: bool,
    /// A failure does not block dependent synapses of priority `INFINITY`.
    pub can_fail: bool,
}

/// A deletion from the operation history.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Removal {
    /// The node's id.
    pub node: String,
    pub rsc: String,
    pub what: Removed,
}

/// Which part of a resource's history was deleted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Removed {
    History,
    /// The record of the last failure.
    Failure,
}

impl GraphAction {
    /// Reads an element of an `<action_set>`.
    pub(super) fn read(xml: &Element) -> Option<GraphAction> {
        let kind = match xml.name() {
            "pseudo_event" => Kind::Pseudo,
            "rsc_op" => Kind::Resource,
            "crm_event" => Kind::Cluster,
            _ => return None,
        };
        let timeout = meta_ms(xml, "CRM_meta_timeout") + meta_ms(xml, "CRM_meta_start_delay");
        Some(GraphAction {
            id: i32::try_from(number(xml, "id")?).ok()?,
            kind,
            task: Task::from_attribute(xml.get("operation")),
            timeout: Duration::from_millis(timeout),
            executed: false,
            initiated_at: Time::ZERO,
            confirmed: false,
            failed: false,
            timed_out: false,
            can_fail: xml
                .child("attributes")
                .and_then(|attributes| attributes.get("CRM_meta_can_fail"))
                .is_some_and(|text| text == "true"),
            xml: xml.clone(),
        })
    }

    /// An attribute of the action's `<attributes>`.
    pub fn meta(&self, name: &str) -> Option<&str> {
        self.xml.child("attributes")?.get(name)
    }

    /// The id of its resource. That of an anonymous clone's instance has no number.
    pub fn resource(&self) -> Option<&str> {
        self.xml.child("primitive")?.id()
    }

    /// The target node's name.
    pub fn on_node(&self) -> &str {
        self.xml.get("on_node").unwrap_or("")
    }

    /// The target node's id in the CIB.
    pub fn on_node_uuid(&self) -> &str {
        self.xml.get("on_node_uuid").unwrap_or("")
    }

    /// The cluster node whose controller executes it.
    pub fn router(&self) -> &str {
        self.xml.get("router_node").filter(|node| !node.is_empty()).unwrap_or(self.on_node())
    }

    /// The operation key, `RESOURCE_TASK_INTERVAL`.
    pub fn key(&self) -> &str {
        self.xml.get("operation_key").unwrap_or("")
    }

    /// The operation key, including the instance number for a clone.
    pub fn full_key(&self) -> &str {
        self.xml.get("internal_operation_key").unwrap_or(self.key())
    }

    /// Whether it promotes or demotes, or notifies of that.
    pub fn changes_role(&self) -> bool {
        let notified = self.meta("CRM_meta_notify_operation").map(Task::from);
        matches!(notified.as_ref().unwrap_or(&self.task), Task::Promote | Task::Demote)
    }

    pub fn migrates(&self) -> bool {
        self.task.is_migration()
    }

    pub fn is_probe(&self) -> bool {
        self.kind == Kind::Resource
            && self.task == Task::Monitor
            && meta_ms(&self.xml, "CRM_meta_interval") == 0
    }

    pub fn clears_failures(&self) -> bool {
        self.task == Task::ClearFailcount
    }

    /// What the action removes from the history of its node, if it does.
    pub(super) fn removes(&self) -> Option<Removal> {
        let what = match self.task {
            Task::Delete | Task::DeleteHistory => Removed::History,
            Task::ClearFailcount => Removed::Failure,
            _ => return None,
        };
        let rsc = self.xml.children().find(|child| child.has("type"))?.id()?;
        Some(Removal { node: self.on_node_uuid().to_owned(), rsc: rsc.to_owned(), what })
    }

    /// Whether the action takes a node down when it is done.
    pub fn downs(&self, uuid: &str) -> bool {
        self.xml
            .child("downed")
            .is_some_and(|downed| downed.children_named("node").any(|n| n.id() == Some(uuid)))
    }

    /// The result code that means success.
    pub fn target_rc(&self) -> i32 {
        self.meta("CRM_meta_op_target_rc").and_then(|text| text.parse().ok()).unwrap_or(0)
    }
}

pub(super) fn number(element: &Element, name: &str) -> Option<i64> {
    element.get(name).and_then(|text| text.trim().parse().ok())
}

pub(super) fn span(text: Option<&str>) -> Option<Duration> {
    base::interval::parse(text?).ok()
}

/// A CRM_meta time: a number of milliseconds.
fn meta_ms(xml: &Element, name: &str) -> u64 {
    xml.child("attributes")
        .and_then(|attributes| attributes.get(name))
        .and_then(|text| text.trim().parse::<i64>().ok())
        .and_then(|ms| u64::try_from(ms).ok())
        .unwrap_or(0)
}
