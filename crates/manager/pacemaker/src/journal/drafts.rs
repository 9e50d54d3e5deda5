//! Converts the daemons' messages and results to drafts: journal events that have no id yet.

use ::cib::history::{Code, Entry};
use ::cib::patch;
use ::cib::task::Task;
use agents::Ended;
use agents::exit_status::ExecStatus;
use agents::fence::FenceCall;
use events::{ActionResult, Draft, EventData, FencingResult, ResourceState};
use pacemaker_client::fenced::Outcome;
use xml::Element;

/// The limit on the text of a change's objects, in bytes.
const LIST_MAX: usize = 16 << 10;
/// The limit on an exit reason, in characters.
const REASON_MAX: usize = 500;

fn truncated(text: Option<&str>) -> Option<String> {
    text.filter(|text| !text.is_empty()).map(|text| text.chars().take(REASON_MAX).collect())
}

/// The ids in the XPath of a change in a CIB patch, outermost first.
pub(super) fn ids_in(path: &str) -> impl Iterator<Item = &str> {
    path.split("[@id='").skip(1).filter_map(|step| Some(step.split_once("']")?.0))
}

/// The event for an operation result (`lrm_rsc_op`). `None` for a pending or cancelled operation,
/// and for probes and monitors that found nothing wrong.
pub(super) fn action(entry: &Element, node: &str) -> Option<Draft> {
    let recorded = Entry(entry);
    let op_key = entry.get("operation_key")?;
    let (resource, task, interval_ms) = scheduler::text::parse_op_key(op_key)?;
    let task = Task::from(task);
    recorded.transition_key()?;
    let (code, status) = (recorded.code()?, ExecStatus::from_code(recorded.status_number()?)?);
    let is_expected = match (&task, interval_ms) {
        (Task::Monitor, 0) => {
            matches!(code, Code::Ok | Code::NotInstalled | Code::NotRunning | Code::Promoted)
        }
        _ => Some(code) == recorded.expected(),
    };
    let is_degraded = matches!(code, Code::Degraded | Code::DegradedPromoted);
    let code = code.number();
    let result = match status {
        ExecStatus::Pending | ExecStatus::Cancelled => return None,
        ExecStatus::Timeout => ActionResult::Timeout,
        // The scheduler treats a degraded result as a success.
        ExecStatus::Done | ExecStatus::NotInstalled if is_expected || is_degraded => {
            ActionResult::Ok
        }
        _ => ActionResult::Failed,
    };
    if task == Task::Monitor && result == ActionResult::Ok {
        return None;
    }
    let data = EventData::Action {
        resource: resource.to_owned(),
        task: task.to_string(),
        interval_s: f64::from(interval_ms) / 1000.0,
        result,
        code,
        says: truncated(entry.get("exit-reason")),
        took_s: recorded.exec_ms().map(|ms| ms as f64 / 1000.0),
        transition: recorded.transition().and_then(|number| number.try_into().ok()),
    };
    let [call, changed] = ["call-id", "last-rc-change"].map(|name| entry.get(name).unwrap_or(""));
    let state = format!("{call} {changed} {code} {}", recorded.transition().unwrap_or(-1));
    Some(Draft::new(data).on(node).shared(format!("{op_key} {node}"), state))
}

/// The ids of the outermost changed objects, or the names of changed cluster options.
fn objects<'a>(change: &patch::Change<'a>, cib: &'a Element) -> Vec<&'a str> {
    let Some(path) = change.path.strip_prefix("/cib/configuration") else { return Vec::new() };
    let named =
        |element: &'a Element| element.get("uname").or(element.get("name")).or(element.id());
    let mut ids = ids_in(path);
    match (path.split('/').nth(1), ids.next(), change.element) {
        (Some("crm_config"), _, Some(changed)) => {
            let all = std::iter::once(changed).chain(changed.children());
            all.filter(|one| one.name() == "nvpair").filter_map(named).collect()
        }
        (Some("crm_config"), set, None) => ids.last().or(set).into_iter().collect(),
        (Some("nodes"), Some(id), _) => {
            let mut nodes =
                cib.at(&["configuration", "nodes"]).into_iter().flat_map(Element::children);
            vec![nodes.find(|node| node.id() == Some(id)).and_then(named).unwrap_or(id)]
        }
        (_, Some(id), _) => {
            // A member of a group or clone is named, too.
            let member = path.rsplit_once("/primitive").and_then(|(_, rest)| ids_in(rest).next());
            std::iter::once(id).chain(member).collect()
        }
        (_, None, Some(new)) => vec![named(new).unwrap_or(new.name())],
        (section, None, None) => section.into_iter().collect(),
    }
}

/// The event for the configuration change in a notification of the CIB manager. `cib` is the
/// document after the change. Updates and CIB synchronizations that a controller requested are not
/// recorded.
pub fn change(notification: &Element, cib: &Element) -> Option<Draft> {
    let client = notification.get("cib_clientname").filter(|client| *client != "crmd")?;
    let patch = notification.at(&["cib_update_result", "diff"])?;
    if notification.get("cib_rc") != Some("0") {
        return None;
    }
    let (mut names, mut size): (Vec<String>, usize) = (Vec::new(), 0);
    for name in patch::changes(patch).flat_map(|change| objects(&change, cib)) {
        if size + name.len() <= LIST_MAX && !names.iter().any(|known| known == name) {
            // JSON adds two quotes and a comma.
            size += name.len() + 3;
            names.push(name.to_owned());
        }
    }
    let (_, version) = patch::versions(patch).filter(|_| !names.is_empty())?;
    let data = EventData::Change {
        number: version.epoch.try_into().ok()?,
        by: truncated(cib.get("update-user")),
        with: truncated(Some(client)),
        objects: names,
    };
    let node = notification.get("src").or(cib.get("update-origin"))?;
    Some(Draft::new(data).on(node).shared(format!("change {node}"), version.to_string()))
}

fn fencing(data: &Element, result: FencingResult, reason: Option<&str>) -> Option<Draft> {
    let (target, action) = (data.get("st_target")?.into(), data.get("st_device_action")?.into());
    Some(Draft::new(EventData::Fencing {
        target,
        action,
        device: None,
        result,
        says: truncated(reason),
    }))
}

/// The event for the controller's fencing request; `None` if `command` is another fencer command.
pub fn fencing_request(command: &Element) -> Option<Draft> {
    fencing(command.at(&["st_calldata", "st_fence"])?, FencingResult::Requested, None)
}

/// The end of a fencing operation, if the fencer's notification reports one.
pub fn fencing_result(notification: &Element) -> Option<Draft> {
    let data = notification.child("st_calldata")?.children().next()?;
    if notification.get("subt") != Some("st_notify_fence") {
        return None;
    }
    let outcomes = [Outcome::of(data), Outcome::of(notification)];
    let failure = outcomes.iter().find(|outcome| outcome.status != 0 || outcome.rc != 0);
    let result = if failure.is_some() { FencingResult::Failed } else { FencingResult::Ok };
    let draft = fencing(data, result, failure.and_then(|outcome| outcome.reason.as_deref()))?;
    let node = data.get("st_delegate").or(data.get("st_origin")).map(str::to_owned);
    Some(Draft { node, ..draft }.shared(format!("fencing {}", data.get("st_remote_op")?), ""))
}

/// A device's attempt to fence or unfence a node.
#[derive(Debug)]
pub struct DeviceAttempt {
    device: String,
    action: String,
    target: String,
}

impl DeviceAttempt {
    /// `None` for other calls, such as a monitor.
    pub fn of(device: &str, call: &FenceCall) -> Option<DeviceAttempt> {
        let (device, action, target) = (device.into(), call.action.clone(), call.target.clone()?);
        matches!(&*action, "reboot" | "off" | "on").then_some(DeviceAttempt {
            device,
            action,
            target,
        })
    }

    pub fn ended(self, ended: &Ended, stderr: &str) -> Draft {
        let DeviceAttempt { device, action, target } = self;
        let is_ok = *ended == Ended::Exited(0);
        let result = if is_ok { FencingResult::Ok } else { FencingResult::Failed };
        let says = truncated(agents::fence::outcome_of(ended, stderr).reason.as_deref());
        Draft::new(EventData::Fencing { target, action, device: Some(device), result, says })
    }
}

/// The event for a resource agent that has timed out and is about to be killed.
pub fn timeout(resource: &str, task: &str, summary: &str, details: Vec<String>) -> Draft {
    let (resource, says) = (resource.to_owned(), Some(format!("{task} timed out {summary}")));
    Draft::new(EventData::Resource { resource, state: ResourceState::TimedOut, says, details })
}
