//! Parses requests to an executor.
//!
//! Source: `spec/pacemaker-cluster.md` §7.1, `spec/pacemaker-ipc.md` §8.4.

use std::collections::BTreeMap;
use std::fmt;

use xml::Element;

use super::super::output::Requester;
use super::history::RscInfo;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Task {
    /// Run a resource operation.
    Run(String),
    /// Cancel a recurring operation.
    Cancel,
    /// Delete a resource and its history.
    Delete,
    /// Delete all history, so that every resource is probed again.
    Reprobe,
    /// Simulate a failure.
    Fail,
    /// All probes are complete.
    Complete,
    /// The request names no operation.
    Nothing,
}

impl fmt::Display for Task {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Task::Run(operation) => operation,
            Task::Cancel => "cancel",
            Task::Delete => "delete",
            Task::Reprobe => "probe_again",
            Task::Fail => "fail",
            Task::Complete => "probe_complete",
            Task::Nothing => "nothing",
        })
    }
}

#[derive(Debug, Clone)]
pub struct Request {
    pub task: Task,
    /// The graph action, or its equivalent from a tool.
    pub data: Element,
    pub info: Option<RscInfo>,
    pub requester: Requester,
    /// The user whose permissions must be checked; `None` for a privileged caller.
    pub user: Option<String>,
}

impl Request {
    /// `task` is the message's `crm_task`.
    pub fn read(task: &str, data: Element, requester: Requester, user: Option<String>) -> Request {
        let task = match (task, data.get("operation").unwrap_or("")) {
            ("lrm_fail", _) => Task::Fail,
            ("probe_again", _) | (_, "probe_again") => Task::Reprobe,
            (_, "probe_complete") => Task::Complete,
            ("lrm_delete", _) | (_, "delete") => Task::Delete,
            (_, "cancel") => Task::Cancel,
            (_, "") => Task::Nothing,
            (_, operation) => Task::Run(operation.to_owned()),
        };
        let info = rsc_info(&data);
        Request { task, data, info, requester, user }
    }
}

/// The resource that a request is about.
fn rsc_info(data: &Element) -> Option<RscInfo> {
    let rsc = data.children().find(|child| child.has("type"))?;
    let mut info = RscInfo {
        id: rsc.id()?.to_owned(),
        class: rsc.get("class")?.to_owned(),
        provider: rsc.get("provider").map(str::to_owned),
        agent: rsc.get("type")?.to_owned(),
        container: None,
    };
    if info.is_connection() {
        let meta = data.child("attributes");
        info.container = meta.and_then(|meta| meta.get("CRM_meta_container")).map(str::to_owned);
    }
    Some(info)
}

/// Parameters of an `<attributes>` element.
pub(super) fn parameters(attributes: Option<&Element>) -> BTreeMap<String, String> {
    attributes.map(pacemaker_client::execd::params_of).unwrap_or_default()
}

/// A parameter in milliseconds; 0 if it is missing, negative or invalid.
pub(super) fn meta_ms(params: &BTreeMap<String, String>, name: &str) -> u32 {
    params
        .get(name)
        .and_then(|text| text.trim().parse::<i64>().ok())
        .map_or(0, |ms| u32::try_from(ms.max(0)).unwrap_or(u32::MAX))
}

/// Whether the cluster added this parameter, as opposed to an instance attribute of the resource.
pub(super) fn is_meta(name: &str) -> bool {
    name.starts_with("CRM_meta_") || name == "crm_feature_set"
}
