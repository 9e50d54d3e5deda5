//! Passes actions on fence devices to the fencer. `start` registers the device and monitors it
//! once, `stop` unregisters it, and `monitor` makes the fencer run the agent.
//!
//! Requests are asynchronous: replies arrive as events that carry the request's call id.
//!
//! Source: `spec/pacemaker-ipc.md` §9, `spec/pacemaker-cluster.md` §16.5.

use std::collections::BTreeMap;
use std::io;
use std::os::fd::BorrowedFd;
use std::time::Duration;

use agents::exit_status::{ExecStatus, ocf};
use agents::{Call, Outcome};
use cib::task::Task;
use pacemaker_client::frame::{self, flags};
use qb::ipc;
use xml::Element;

use super::command::JobId;
use super::wire;

const REGISTER_TIMEOUT: Duration = Duration::from_secs(5);

/// A request that is waiting for its reply.
#[derive(Debug)]
enum Pending {
    /// The device's registration; monitor it next.
    Registration(JobId, Call),
    /// The job's final request, with the name of its action.
    Last(JobId, Task),
}

/// What to do after a reply.
#[derive(Debug)]
pub enum Next {
    Ended(JobId, Outcome),
    /// Send the job's next request.
    Send(Element),
}

/// Outstanding requests to the fencer. Does no I/O, so the simulator can use it too.
#[derive(Debug)]
pub struct Requests {
    last_call: u32,
    pending: BTreeMap<u32, Pending>,
}

impl Default for Requests {
    fn default() -> Requests {
        Requests { last_call: 1, pending: BTreeMap::new() }
    }
}

impl Requests {
    /// The request that registers the executor as a client.
    pub fn registration() -> Element {
        Element::new("stonith_command")
            .with("t", "stonith-ng")
            .with("st_op", "register")
            .with("st_clientname", "pacemaker-execd")
    }

    /// The first request of a job.
    ///
    /// # Errors
    /// The job's outcome, if the action needs no request.
    pub fn start(&mut self, job: JobId, call: Call) -> Result<Element, Outcome> {
        match Task::from(call.action.as_str()) {
            Task::Start => {
                let mut device = Element::new("st_device_id")
                    .with("id", call.resource.as_str())
                    .with("st_origin", "stonith_api_register_device")
                    .with("agent", call.agent.kind.as_str());
                if let Some(provides) = call.params.get("CRM_meta_provides") {
                    device.set("rsc_provides", provides.as_str());
                }
                device.push(wire::params_to(&call.params));
                Ok(self.build_request(
                    "st_device_register",
                    device,
                    0,
                    Pending::Registration(job, call),
                ))
            }
            Task::Stop => {
                let device = Element::new("st_device_id")
                    .with("st_origin", "stonith_api_remove_device")
                    .with("id", call.resource.as_str());
                Ok(self.build_request(
                    "st_device_remove",
                    device,
                    0,
                    Pending::Last(job, Task::Stop),
                ))
            }
            Task::Monitor | Task::Status => Ok(self.monitor(job, call)),
            _ => Err(Outcome::new(ocf::UNIMPLEMENTED, ExecStatus::NotSupported)),
        }
    }

    /// Handles a reply. Returns `None` if it matches no outstanding request.
    pub fn handle_reply(&mut self, reply: &Element) -> Option<Next> {
        match self.pending.remove(&wire::number(reply, "st_callid"))? {
            Pending::Last(job, action) => Some(Next::Ended(job, outcome_of(reply, &action))),
            Pending::Registration(job, call) => {
                let outcome = outcome_of(reply, &Task::Start);
                if outcome.rc == ocf::OK && outcome.status == ExecStatus::Done {
                    Some(Next::Send(self.monitor(job, call)))
                } else {
                    Some(Next::Ended(job, outcome))
                }
            }
        }
    }

    /// Drops a request that could not be sent, and returns its job.
    fn discard(&mut self, request: &Element) -> Option<JobId> {
        self.pending.remove(&wire::number(request, "st_callid")).map(Pending::job)
    }

    /// The jobs that were still waiting for a reply.
    pub fn abandoned(self) -> Vec<JobId> {
        self.pending.into_values().map(Pending::job).collect()
    }

    fn monitor(&mut self, job: JobId, call: Call) -> Element {
        let data = Element::new("st_device_id")
            .with("st_origin", "stonith_api_call")
            .with("st_device_id", call.resource.as_str())
            .with("st_device_action", Task::Monitor.as_str());
        let seconds = call.timeout.as_secs().clamp(1, 24 * 3600);
        self.build_request(
            "st_execute",
            data,
            seconds,
            Pending::Last(job, Task::from(call.action.as_str())),
        )
    }

    fn build_request(
        &mut self,
        op: &str,
        data: Element,
        timeout: u64,
        pending: Pending,
    ) -> Element {
        self.last_call += 1;
        self.pending.insert(self.last_call, pending);
        Element::new("stonith_command")
            .with("__name__", "stonith_command")
            .with("t", "stonith-ng")
            .with("st_async_id", format!("execd-{}", self.last_call))
            .with("st_op", op)
            .with("st_callid", self.last_call.to_string())
            .with("st_callopt", "0")
            .with("st_timeout", timeout.to_string())
            .with_child(Element::new("st_calldata").with_child(data))
    }
}

impl Pending {
    fn job(self) -> JobId {
        match self {
            Pending::Registration(job, _) | Pending::Last(job, _) => job,
        }
    }
}

/// A connection to the fencer, with its outstanding requests.
#[derive(Debug)]
pub struct Fencer {
    client: ipc::Client,
    /// The IPC message id of the last request.
    last_id: i32,
    requests: Requests,
}

impl Fencer {
    pub fn connect() -> io::Result<Fencer> {
        let size = u32::try_from(frame::DEFAULT_BUFFER).unwrap_or(u32::MAX);
        let mut client = ipc::Client::connect("stonith-ng", size)?;
        let bytes = encode(1, flags::CLIENT_RESPONSE, &Requests::registration())?;
        client.send(&[&bytes])?;
        let mut answer = Vec::new();
        client.recv(&mut answer, Some(REGISTER_TIMEOUT))?;
        let answer = frame::decode(&answer).map_err(io::Error::other)?;
        let answer = xml::parse(&answer.text).map_err(io::Error::other)?;
        if answer.get("st_op") != Some("register") || answer.get("st_clientid").is_none() {
            return Err(io::Error::from_raw_os_error(libc::EPROTO));
        }
        Ok(Fencer { client, last_id: 1, requests: Requests::default() })
    }

    /// The descriptor to watch for reading.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.client.fd()
    }

    /// Sends a job to the fencer. Returns the outcome if the job ends immediately.
    pub fn start(&mut self, job: JobId, call: Call) -> Option<Outcome> {
        match self.requests.start(job, call) {
            Err(outcome) => Some(outcome),
            Ok(request) => self.send(&request).map(|(_, outcome)| outcome),
        }
    }

    /// Reads replies and returns the jobs that ended. An error means that the connection is lost.
    pub fn advance(&mut self) -> io::Result<Vec<(JobId, Outcome)>> {
        let mut ended = Vec::new();
        let mut bytes = Vec::new();
        while self.client.try_event(&mut bytes)? {
            let Some(reply) = frame::decode(&bytes).ok().and_then(|f| xml::parse(&f.text).ok())
            else {
                continue;
            };
            match self.requests.handle_reply(&reply) {
                None => {}
                Some(Next::Ended(job, outcome)) => ended.push((job, outcome)),
                Some(Next::Send(request)) => ended.extend(self.send(&request)),
            }
        }
        if !self.client.is_connected() {
            return Err(io::Error::from_raw_os_error(libc::ENOTCONN));
        }
        Ok(ended)
    }

    /// The jobs that were still waiting for a reply.
    pub fn abandoned(self) -> Vec<JobId> {
        self.requests.abandoned()
    }

    /// Sends a request. On failure, returns its job and the job's outcome.
    fn send(&mut self, request: &Element) -> Option<(JobId, Outcome)> {
        self.last_id = self.last_id.wrapping_add(1).max(1);
        let sent = encode(self.last_id, 0, request).and_then(|bytes| self.client.send(&[&bytes]));
        let error = sent.err()?;
        Some((self.requests.discard(request)?, not_connected(&error)))
    }
}

fn encode(id: i32, flags: u32, message: &Element) -> io::Result<Vec<u8>> {
    frame::encode(id, flags, &message.to_text(), frame::DEFAULT_BUFFER).map_err(io::Error::other)
}

/// The outcome of an action when the fencer cannot be reached.
pub fn not_connected(error: &io::Error) -> Outcome {
    Outcome::new(ocf::UNKNOWN_ERROR, ExecStatus::NotConnected)
        .with_reason(format!("Could not reach the fencer: {error}"))
}

/// Converts a fencer reply into the outcome of an action.
fn outcome_of(reply: &Element, action: &Task) -> Outcome {
    let legacy = reply.get("st_rc").and_then(|rc| rc.parse::<i32>().ok());
    let exit = reply.get("rc-code").and_then(|rc| rc.parse::<i32>().ok());
    let status = reply.get("op-status").and_then(|code| code.parse::<i32>().ok());
    let (exit, status) = match (exit, status) {
        (Some(exit), Some(status)) => {
            (exit, ExecStatus::from_code(status).unwrap_or(ExecStatus::Error))
        }
        // Only a negative errno is available: -19 is `ENODEV`, -62 `ETIME`, -95 `EOPNOTSUPP`.
        _ => match legacy.unwrap_or(0) {
            0 => (0, ExecStatus::Done),
            -19 => (1, ExecStatus::NoFenceDevice),
            -62 => (1, ExecStatus::Timeout),
            -95 => (1, ExecStatus::NotSupported),
            _ => (1, ExecStatus::Error),
        },
    };
    let rc = if exit == 0 { ocf::OK } else { ocf::UNKNOWN_ERROR };
    let mut outcome = match (status, action) {
        (ExecStatus::NotConnected | ExecStatus::Invalid, _) => {
            Outcome::new(ocf::UNKNOWN_ERROR, ExecStatus::Error)
        }
        (ExecStatus::NoFenceDevice, Task::Monitor | Task::Status) => {
            Outcome::new(ocf::NOT_RUNNING, ExecStatus::Error)
        }
        (ExecStatus::NoFenceDevice, Task::Stop) => Outcome::new(ocf::OK, ExecStatus::Done),
        (ExecStatus::NoFenceDevice, _) => Outcome::new(ocf::NOT_INSTALLED, ExecStatus::Error),
        (ExecStatus::NotSupported, _) => Outcome::new(ocf::UNIMPLEMENTED, status),
        _ => Outcome::new(rc, status),
    };
    if outcome.rc != ocf::OK {
        outcome.reason = reply.get("exit-reason").map(str::to_owned);
    }
    outcome
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_map_to_outcomes() {
        for (text, action, rc, status) in [
            ("<r rc-code='0' op-status='0'/>", "monitor", 0, ExecStatus::Done),
            ("<r rc-code='1' op-status='10'/>", "monitor", 7, ExecStatus::Error),
            ("<r rc-code='1' op-status='10'/>", "start", 5, ExecStatus::Error),
            ("<r rc-code='1' op-status='10'/>", "stop", 0, ExecStatus::Done),
            ("<r rc-code='124' op-status='2'/>", "start", 1, ExecStatus::Timeout),
            ("<r st_rc='-19'/>", "monitor", 7, ExecStatus::Error),
            ("<r st_rc='0'/>", "start", 0, ExecStatus::Done),
            ("<r/>", "stop", 0, ExecStatus::Done),
        ] {
            let outcome = outcome_of(&xml::parse(text).unwrap(), &action.into());
            assert_eq!((outcome.rc, outcome.status), (rc, status), "{text} {action}");
        }
    }
}
