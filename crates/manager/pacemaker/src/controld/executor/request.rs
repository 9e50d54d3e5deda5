//! Parses requests to an executor.
//!
//! Source: `spec/pacemaker-cluster.md` §7.1, `spec/pacemaker-ipc.md` §8.4.

use std::collections::BTreeMap;

use cib::task::Task;
use xml::Element;

use super::super::output::Requester;
use super::history::RscInfo;

/// What a request asks the executor to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RequestKind {
    /// Run a resource operation.
    Run(Task),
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

impl RequestKind {
    /// The request's name in logs and in the result that rejects it.
    pub fn task(&self) -> Task {
        match self {
            RequestKind::Run(task) => task.clone(),
            RequestKind::Cancel => Task::Cancel,
            RequestKind::Delete => Task::Delete,
            RequestKind::Reprobe => Task::Reprobe,
            RequestKind::Fail => Task::Fail,
            RequestKind::Complete => Task::ProbeComplete,
            RequestKind::Nothing => Task::from("nothing"),
        }
    }
}

#[derive(Debug, Clone)]
pub struct Request {
    pub kind: RequestKind,
    /// The graph action, or its equivalent from a tool.
    pub data: Element,
    pub info: Option<RscInfo>,
    pub requester: Requester,
    /// The user whose permissions must be checked; `None` for a privileged caller.
    pub user: Option<String>,
}

impl Request {
    /// `message_type` is the message's `crm_task`.
    pub fn read(
        message_type: &str,
        data: Element,
        requester: Requester,
        user: Option<String>,
    ) -> Request {
        let kind = match (Task::from(message_type), Task::from_attribute(data.get("operation"))) {
            _ if message_type == "lrm_fail" => RequestKind::Fail,
            (Task::Reprobe, _) | (_, Task::Reprobe) => RequestKind::Reprobe,
            (_, Task::ProbeComplete) => RequestKind::Complete,
            (Task::DeleteHistory, _) | (_, Task::Delete) => RequestKind::Delete,
            (_, Task::Cancel) => RequestKind::Cancel,
            (_, task) if task.as_str().is_empty() => RequestKind::Nothing,
            (_, task) => RequestKind::Run(task),
        };
        let info = rsc_info(&data);
        Request { kind, data, info, requester, user }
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
