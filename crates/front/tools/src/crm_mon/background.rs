//! `crm_mon` without a terminal: keeps an output file up to date and runs an external agent for
//! each event. `--daemonize` does this in the background.
//!
//! Rust cannot fork safely, so `--daemonize` runs the program again with the same arguments and
//! marks the new process with an environment variable.
//!
//! Source: `spec/cli-pacemaker.md` §6.1, §6.9.

use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use admin::source::CibLocation;
use base::CrmExit;
use base::options::Parsed;
use cib::ResultCode;
use cib::history::{Code, Entry, ExecStatus};
use pacemaker_client::cib::Event;
use pacemaker_client::fenced::Fenced;
use rustix::process::{Pid, Signal};
use status::html::{self, Page};
use status::{Show, View, document, text};
use xml::Element;

use super::screen::{self, Connection};
use crate::output::{Fail, Format};

/// Set in the environment of the background process.
const BACKGROUND: &str = "QUORATE_CRM_MON_BACKGROUND";

pub(super) fn is_background() -> bool {
    std::env::var_os(BACKGROUND).is_some()
}

fn pid_file(parsed: &Parsed) -> PathBuf {
    parsed.value("pid-file").unwrap_or(&base::paths::CRM_MON_PID).into()
}

/// The pid in a pid file, if it belongs to another running process.
fn running_pid(path: &Path) -> Option<i32> {
    let pid: i32 = std::fs::read_to_string(path).ok()?.trim().parse().ok()?;
    let alive = rustix::process::test_kill_process(Pid::from_raw(pid)?).is_ok();
    (alive && u32::try_from(pid).ok() != Some(std::process::id())).then_some(pid)
}

/// Starts the background process and returns without waiting.
pub(super) fn start(parsed: &Parsed, args: &[String]) -> Result<CrmExit, Fail> {
    let path = pid_file(parsed);
    if let Some(pid) = running_pid(&path) {
        return Err(Fail::new(
            CrmExit::Oserr,
            format!("already running [pid {pid} in {}]", path.display()),
        ));
    }
    let failed = |error: std::io::Error| {
        Fail::new(
            CrmExit::Oserr,
            format!(
                "cannot start the background process: {error}; run without --daemonize to stay in \
                 the foreground"
            ),
        )
    };
    #[expect(clippy::disallowed_methods, reason = "the daemon outlives this process")]
    base::program::command("crm_mon")
        .args(args.iter().skip(1))
        .env(BACKGROUND, "1")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .map_err(failed)?;
    Ok(CrmExit::Ok)
}

/// A pid file that is removed when dropped.
struct PidFile(PathBuf);

impl PidFile {
    fn take(path: PathBuf) -> Result<PidFile, Fail> {
        std::fs::write(&path, format!("{}\n", std::process::id())).map_err(|error| {
            Fail::new(
                CrmExit::Cantcreat,
                format!(
                    "cannot write the pid file {}: {error}; choose another with --pid-file",
                    path.display()
                ),
            )
        })?;
        Ok(PidFile(path))
    }
}

impl Drop for PidFile {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_file(&self.0) {
            base::info!("Cannot remove the pid file {}: {error}; leaving it", self.0.display());
        }
    }
}

/// An event to pass to the external agent. Each field becomes a `CRM_notify_*` variable.
#[derive(Debug, Default, PartialEq, Eq)]
struct AgentEvent {
    node: String,
    rsc: String,
    task: String,
    desc: String,
    rc: i64,
    target_rc: i64,
    status: i64,
}

/// The resource operations recorded by a CIB patch. `name_of` maps a node id to its name.
fn operations(patch: &Element, name_of: &dyn Fn(&str) -> String) -> Vec<AgentEvent> {
    let mut found = Vec::new();
    for change in patch.children_named("change") {
        let path = change.get("path").unwrap_or("");
        let node = path
            .split("node_state[@id='")
            .nth(1)
            .and_then(|rest| rest.split('\'').next())
            .map(name_of);
        let holder = match change.get("operation") {
            Some("create") => Some(change),
            Some("modify") => change.child("change-result"),
            _ => None,
        };
        let ops = holder.into_iter().flat_map(Element::descendants);
        for op in ops.filter(|element| element.name() == "lrm_rsc_op") {
            found.extend(operation(op, node.as_deref()));
        }
    }
    found
}

fn operation(op: &Element, node: Option<&str>) -> Option<AgentEvent> {
    let entry = Entry(op);
    let (rsc, task, _) = scheduler::text::parse_op_key(entry.key()?)?;
    let status = entry.status_number().unwrap_or(0);
    let rc = entry.code().map_or(0, Code::number);
    let desc = match entry.status() {
        Some(ExecStatus::Pending) => "pending".to_owned(),
        Some(ExecStatus::Done) | None => CrmExit::from_code(rc)
            .map_or_else(|| rc.to_string(), |exit| exit.description().to_owned()),
        Some(_) => status::Wording::Newest.status(status).to_owned(),
    };
    Some(AgentEvent {
        node: op.get("on_node").or(node).unwrap_or("").to_owned(),
        rsc: rsc.to_owned(),
        task: task.to_owned(),
        desc,
        rc: rc.into(),
        target_rc: entry.expected().map_or(0, Code::number).into(),
        status: status.into(),
    })
}

/// Converts a notification from the fencer.
fn fencing_event(event: &Element) -> Option<AgentEvent> {
    let notify = event.descendants().find(|element| element.name() == "st_notify_fence")?;
    let get = |name: &str| notify.get(name).unwrap_or("");
    let (action, target, origin) = (get("st_device_action"), get("st_target"), get("st_origin"));
    let (client, reference) = (get("st_clientname"), get("st_remote_op"));
    // Fencing state 2 is "done". -201 is the legacy code `pcmk_err_generic`.
    let done = get("state") == "2";
    let rc = get("st_rc").parse().unwrap_or(if done { 0 } else { -201 });
    let delegate = notify.get("st_delegate").unwrap_or("the cluster");
    let result = match notify.get("exit-reason").filter(|reason| !reason.is_empty()) {
        _ if rc == 0 => "OK".to_owned(),
        Some(reason) => reason.to_owned(),
        None => i32::try_from(rc)
            .ok()
            .filter(|rc| *rc <= 0)
            .map_or(ResultCode::GENERIC, ResultCode::from_wire)
            .description(),
    };
    Some(AgentEvent {
        node: target.to_owned(),
        rsc: String::new(),
        task: "st_notify_fence".to_owned(),
        desc: format!(
            "Operation {action} of {target} by {delegate} for {client}@{origin}: {result} \
             (ref={reference})"
        ),
        rc,
        target_rc: 0,
        status: 0,
    })
}

/// The program given with `--external-agent`.
struct Agent<'a> {
    program: &'a str,
    recipient: &'a str,
    children: Vec<Child>,
}

impl Agent<'_> {
    fn notify(&mut self, what: &AgentEvent) {
        // Reap the children that have exited.
        self.children.retain_mut(|child| matches!(child.try_wait(), Ok(None)));
        #[expect(clippy::disallowed_methods, reason = "crm_mon never waits for the agent")]
        let started = Command::new(self.program)
            .env("CRM_notify_recipient", self.recipient)
            .env("CRM_notify_node", &what.node)
            .env("CRM_notify_rsc", &what.rsc)
            .env("CRM_notify_task", &what.task)
            .env("CRM_notify_desc", &what.desc)
            .env("CRM_notify_rc", what.rc.to_string())
            .env("CRM_notify_target_rc", what.target_rc.to_string())
            .env("CRM_notify_status", what.status.to_string())
            .stdin(Stdio::null())
            .spawn();
        match started {
            Ok(child) => self.children.push(child),
            Err(error) => base::error!(
                "Cannot run the external agent {}: {error}; skipping this event. Check the \
                 program given with --external-agent",
                self.program
            ),
        }
    }
}

/// The content of the output file. Without a connection it says so, because the last status would
/// look current.
fn content(
    parsed: &Parsed,
    format: Format,
    (connection, show): (&mut Connection, &Show),
    interval: Duration,
) -> String {
    let view = match connection {
        Connection::Connected(watch) => Ok(&mut watch.view),
        Connection::Disconnected(why) => Err(format!("Not connected to the cluster. {why}")),
    };
    let mut show = show.clone();
    if let Ok(view) = &view {
        super::restrict(parsed, view, &mut show);
    }
    let blocks = |view: Result<&mut View, String>| match view {
        Ok(view) => view.blocks(&show),
        Err(why) => vec![text::Block::Plain(format!("{why}\n"))],
    };
    match (format, view) {
        (Format::Xml, Ok(view)) => {
            document::result("crm_mon", &view.elements(&show), CrmExit::Ok, &[])
        }
        (Format::Xml, Err(why)) => document::result("crm_mon", &[], CrmExit::Disconnect, &[why]),
        (Format::Html, view) => {
            let refresh = Some(interval.as_secs().max(1));
            html::page(&blocks(view), &Page { refresh, ..super::page(parsed) })
        }
        (Format::Text | Format::Console | Format::None, view) => text::render(&blocks(view)),
    }
}

/// Replaces the output file atomically, so that readers never see partial content.
fn write_file(path: &str, content: &str) -> std::io::Result<()> {
    let temporary = format!("{path}.{}", std::process::id());
    std::fs::write(&temporary, content)?;
    std::fs::rename(&temporary, path)
}

/// Updates the file and notifies the agent until a signal arrives.
pub(super) fn run(
    location: &CibLocation,
    parsed: &Parsed,
    show: &Show,
    interval: Duration,
    format: Format,
) -> Result<CrmExit, Fail> {
    let _pid_file = match is_background() {
        true => {
            // Detach from the controlling terminal.
            if let Err(error) = rustix::process::setsid() {
                base::info!("Cannot detach from the terminal: {error}; continuing attached");
            }
            Some(PidFile::take(pid_file(parsed))?)
        }
        false => None,
    };
    let wanted = [Signal::INT, Signal::TERM, Signal::HUP, Signal::QUIT].map(Signal::as_raw);
    let signals = super::watch::signals(&wanted)?;
    let file = parsed.value("output-to").filter(|file| *file != "-");
    let mut agent = parsed.value("external-agent").map(|program| Agent {
        program,
        recipient: parsed.value("external-recipient").unwrap_or(""),
        children: Vec::new(),
    });
    let mut connection = screen::connect(location);
    let mut fencer = watch_fencing(parsed);
    loop {
        if let Some(path) = file {
            let content = content(parsed, format, (&mut connection, show), interval);
            if let Err(error) = write_file(path, &content) {
                return Err(Fail::new(
                    CrmExit::Cantcreat,
                    format!(
                        "cannot write the status to {path}: {error}; its directory must be \
                         writable and have free space"
                    ),
                ));
            }
        }
        let until = Instant::now()
            + match connection {
                Connection::Disconnected(_) => screen::RECONNECT_DELAY,
                Connection::Connected(..) => interval,
            };
        let mut fds = vec![signals.as_fd()];
        if let Connection::Connected(watch) = &mut connection {
            fds.extend(watch.fds());
        }
        fds.extend(fencer.as_ref().map(Fenced::fd));
        let left = until.saturating_duration_since(Instant::now());
        if screen::wait(&fds, left).first() == Some(&true) && signals.read().is_some() {
            return Ok(CrmExit::Ok);
        }
        let mut lost = false;
        if let Some(client) = &mut fencer {
            loop {
                match client.try_event() {
                    Ok(Some(event)) => {
                        if let (Some(agent), Some(what)) = (&mut agent, fencing_event(&event)) {
                            agent.notify(&what);
                        }
                    }
                    Ok(None) => break,
                    Err(_) => {
                        lost = true;
                        break;
                    }
                }
            }
        }
        if lost || fencer.is_none() {
            fencer = watch_fencing(parsed);
        }
        connection = match connection {
            Connection::Disconnected(_) => screen::connect(location),
            Connection::Connected(mut watch) => {
                match watch.drain_events(|view, event| notify_operations(view, event, &mut agent)) {
                    Ok(()) => {
                        screen::refresh_or_reconnect(location, Connection::Connected(watch), true)
                    }
                    Err(_) => screen::connect(location),
                }
            }
        };
    }
}

/// Subscribes to fencing results if `--watch-fencing` was given and the fencer is available.
fn watch_fencing(parsed: &Parsed) -> Option<Fenced> {
    if !parsed.has("watch-fencing") {
        return None;
    }
    let mut fencer = Fenced::connect("crm_mon").ok()?;
    fencer.subscribe("st_notify_fence").ok()?;
    Some(fencer)
}

/// Runs the agent for each operation in a CIB change notification.
fn notify_operations(view: &View, event: &Event, agent: &mut Option<Agent<'_>>) {
    let name_of = |id: &str| {
        let states = view.cib.child("status").into_iter().flat_map(Element::children);
        let found = states.into_iter().find(|state| state.id() == Some(id));
        found.and_then(|state| state.get("uname")).unwrap_or(id).to_owned()
    };
    if let (Event::Diff { rc, patch: Some(patch), .. }, Some(agent)) = (event, agent.as_mut())
        && rc.is_ok()
    {
        operations(patch, &name_of).iter().for_each(|what| agent.notify(what));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_are_found_in_changes() {
        let patch = xml::parse(
            "<diff format='2'><change operation='create' \
             path=\"/cib/status/node_state[@id='1']/lrm[@id='1']/lrm_resources/lrm_resource[@id='a']\" \
             position='0'><lrm_rsc_op id='a_last_0' operation_key='a_start_0' operation='start' \
             transition-key='3:1:0:x' rc-code='1' op-status='0' exit-reason='broken'/></change>\
             <change operation='modify' path=\"/cib/status/node_state[@id='1']/x\"><change-list/>\
             <change-result><lrm_rsc_op id='b_monitor_10000' operation_key='b_monitor_10000' \
             operation='monitor' transition-key='4:1:0:x' rc-code='193' op-status='-1'/>\
             </change-result></change><change operation='delete' path='/cib/x'/></diff>",
        )
        .unwrap();
        let found = operations(&patch, &|id| format!("n{id}"));
        assert_eq!(
            found,
            [
                AgentEvent {
                    node: "n1".to_owned(),
                    rsc: "a".to_owned(),
                    task: "start".to_owned(),
                    desc: "Error occurred".to_owned(),
                    rc: 1,
                    target_rc: 0,
                    status: 0,
                },
                AgentEvent {
                    node: "n1".to_owned(),
                    rsc: "b".to_owned(),
                    task: "monitor".to_owned(),
                    desc: "pending".to_owned(),
                    rc: 193,
                    target_rc: 0,
                    status: -1,
                }
            ]
        );
    }

    #[test]
    fn fencing_notifications_are_converted() {
        let event = xml::parse(
            "<notify><st_calldata><st_notify_fence state='2' st_target='n2' \
             st_device_action='reboot' st_origin='n1' st_clientname='x' rc-code='0'/>\
             </st_calldata></notify>",
        )
        .unwrap();
        let what = fencing_event(&event).unwrap();
        assert_eq!((what.node.as_str(), what.task.as_str(), what.rc), ("n2", "st_notify_fence", 0));
    }
}
