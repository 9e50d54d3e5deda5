//! Sends the core's requests to the CIB manager, executor, fencer, scheduler and attribute manager.

use super::super::fencing::FencerReply;
use super::super::output::cib_option;
use super::*;

impl Shell {
    pub(super) fn send_to_cib(&mut self, tag: u64, request: &CibRequest) {
        let (Some(cib), Some(op)) = (self.cib.as_mut(), Op::parse(request.op)) else {
            // -107 is `-ENOTCONN`.
            self.input(Input::CibReply { tag, rc: -107, output: None });
            return;
        };
        let sent = cib.send(
            op,
            &cib::Request {
                section: request.section.as_deref(),
                data: request.data.clone(),
                options: request.options,
                user: request.user.as_deref(),
                host: request.host.as_deref(),
            },
        );
        match sent {
            Ok(_) if request.options & cib_option::DISCARD_REPLY != 0 => {}
            Ok(call) => {
                self.cib_calls.insert(call, tag);
            }
            Err(error) => {
                base::error!(
                    "Could not send {} to the CIB manager: {error}. Check the log of \
                     pacemaker-based",
                    request.op
                );
                self.input(Input::CibReply { tag, rc: error.rc().wire(), output: None });
            }
        }
    }

    pub(super) fn send_to_executor(&mut self, tag: u64, command: Element) {
        let command = command.with("lrmd_async_id", self.executor_client_id.as_str());
        // -71 is `-EPROTO`, -107 is `-ENOTCONN`.
        let rc = match self.executor.as_mut().map(|client| client.call(&command, CALL_TIMEOUT)) {
            Some(Ok(reply)) => {
                reply.get("lrmd_rc").and_then(|text| text.parse().ok()).unwrap_or(-71)
            }
            Some(Err(error)) => {
                base::error!(
                    "Could not send a command to the executor: {error}. Check the log of \
                     pacemaker-execd"
                );
                error.rc().wire()
            }
            None => -107,
        };
        self.input(Input::ExecutorReply { tag, rc });
    }

    pub(super) fn run_alert(&mut self, call: &alerts::Call) {
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let command = alerts::executor_command(call.request(wall))
            .with("lrmd_async_id", self.executor_client_id.as_str());
        let Some(executor) = self.executor.as_mut() else { return };
        let rc =
            executor.call(&command, CALL_TIMEOUT).map(|reply| reply.get("lrmd_rc") == Some("0"));
        match rc {
            Ok(true) => {}
            Ok(false) => base::warning!(
                "The executor refused to run alert {}, so this notification is lost. Report this \
                 as a bug",
                call.id()
            ),
            Err(error) => base::warning!(
                "Alert {} could not be sent to the executor: {error}. This notification is lost; \
                 check the log of pacemaker-execd",
                call.id()
            ),
        }
    }

    pub(super) fn send_to_scheduler(&mut self, request: &Element) {
        let sent = self.scheduler.as_mut().map(|client| client.send(request, 0));
        if let Some(Err(error)) = sent {
            base::error!(
                "Could not send a request to the scheduler: {error}. Check the log of \
                 pacemaker-schedulerd"
            );
            self.on_connection_lost(Service::Scheduler);
        }
    }

    pub(super) fn send_to_fencer(&mut self, tag: u64, command: &Element) {
        self.record(drafts::fencing_request(command));
        let number = |name: &str| command.get(name).and_then(|text| text.parse::<u32>().ok());
        let data = command.child("st_calldata").and_then(|data| data.children().next()).cloned();
        let delay = command.get("st_delay").and_then(|text| text.parse().ok());
        let sent = self.fencer.as_mut().map(|fencer| {
            fencer.send(
                command.get("st_op").unwrap_or(""),
                data,
                number("st_callopt").unwrap_or(0),
                number("st_timeout").unwrap_or(0),
                delay,
            )
        });
        // Execution status 8 is "not connected".
        match sent {
            Some(Ok(call)) => {
                self.fencer_calls.insert(call, tag);
            }
            Some(Err(error)) => {
                base::error!(
                    "Could not send a request to the fencer: {error}. Check the log of \
                     pacemaker-fenced"
                );
                let answer = FencerReply::failure(8, "the fencer is not reachable");
                self.input(Input::FencerReply { tag, reply: &answer });
            }
            None => {
                let answer = FencerReply::failure(8, "the fencer is not connected");
                self.input(Input::FencerReply { tag, reply: &answer });
            }
        }
    }

    /// Fails the calls that the fencer did not answer in time.
    pub(super) fn expire_fencer_calls(&mut self) {
        let expired = self.fencer.as_mut().map(Fenced::given_up).unwrap_or_default();
        for call in expired {
            let Some(tag) = self.fencer_calls.remove(&call) else { continue };
            // Execution status 2 is "timed out".
            let answer = FencerReply::failure(2, "the fencer did not answer in time");
            self.input(Input::FencerReply { tag, reply: &answer });
        }
    }

    pub(super) fn send_attributes(&mut self) {
        if self.attrd_retry.is_some_and(|at| qb::mainloop::now() < at) {
            return;
        }
        self.attrd_retry = None;
        while !self.attrd_queue.is_empty() {
            if self.attrd.is_none()
                && let Err(error) = self.connect_attributes()
            {
                base::debug!("The attribute manager cannot be reached yet: {error}");
                self.attrd_retry = Some(qb::mainloop::now() + ATTRD_RETRY);
                return;
            }
            let (Some(client), Some(update)) = (&mut self.attrd, self.attrd_queue.front()) else {
                return;
            };
            match client.call(update, Duration::from_secs(5)) {
                Ok(_) => {
                    self.attrd_queue.pop_front();
                }
                Err(error) => {
                    base::info!("Could not send an update to the attribute manager: {error}");
                    self.attrd = None;
                    self.attrd_retry = Some(qb::mainloop::now() + ATTRD_RETRY);
                    if !error.is_disconnect() {
                        // Do not retry: the update may have been applied, and a failure must not
                        // count twice.
                        self.attrd_queue.pop_front();
                    }
                    return;
                }
            }
        }
    }
}
