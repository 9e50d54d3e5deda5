//! `pacemaker-execd`: the event loop for the [`runner`](super::runner), IPC and signals.

use std::io;

use base::CrmExit;
use qb::access::IpcService;
use qb::mainloop::{Interest, Loop, Signals, Token};

use super::core::Input;
use super::runner::{Output, Runner};
use crate::daemon;
use crate::service::{Event, Request, Service};

const IPC: Token = Token(1);
const SIGNALS: Token = Token(2);
const RUNNER: Token = Token(3);

struct Shell {
    service: Service,
    runner: Runner,
}

/// `pacemaker-execd`.
pub fn main(args: &[String]) -> i32 {
    if let Err(exit) = daemon::start("pacemaker-execd", args) {
        return exit;
    }
    match run() {
        Ok(()) => CrmExit::Ok.code(),
        Err(error) => {
            base::error!("{}", daemon::fatal_error(&error));
            CrmExit::Fatal.code()
        }
    }
}

fn run() -> io::Result<()> {
    let signals = Signals::new(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGPIPE])?;
    let mut shell =
        Shell { service: Service::bind(IpcService::Executor)?, runner: Runner::of_cluster_node()? };
    let lp = Loop::new()?;
    lp.add(shell.service.fd(), IPC, Interest::READ)?;
    lp.add(&signals, SIGNALS, Interest::READ)?;
    lp.add(&shell.runner, RUNNER, Interest::READ)?;
    base::notice!("Pacemaker local executor successfully started and accepting connections");
    let mut events = Vec::new();
    let mut trimmer = qb::heap::Trimmer::default();
    loop {
        trimmer.wait(&lp, shell.runner.next_deadline(), &mut events)?;
        for event in &events {
            match event.token {
                IPC => shell.on_ipc(),
                SIGNALS => {
                    while let Some((signal, _)) = signals.read() {
                        if matches!(signal, libc::SIGTERM | libc::SIGINT) {
                            base::notice!(
                                "Shutting down ({})",
                                agents::exit_status::signal_name(signal)
                            );
                            return shell.runner.finish_alerts();
                        }
                    }
                }
                Token(_) => {}
            }
        }
        shell.runner.handle_ready()?;
        shell.drain_runner(None);
    }
}

impl Shell {
    fn on_ipc(&mut self) {
        while let Some(event) = self.service.next() {
            match event {
                Event::Connected(client) => {
                    let Some(known) = self.service.client(client) else { continue };
                    let (uuid, privileged) = (known.uuid.clone(), known.privileged);
                    if privileged {
                        self.service.set_backlog_limit(client, crate::service::DAEMON_BACKLOG);
                    }
                    self.runner.handle_input(Input::Connected { client, uuid, privileged });
                }
                Event::Disconnected(client) => {
                    self.runner.handle_input(Input::Disconnected { client })
                }
                Event::Request(client, request) => self.on_request(client, &request),
            }
            self.drain_runner(None);
        }
    }

    fn on_request(&mut self, client: u64, request: &Request) {
        let Some(message) = &request.xml else {
            // 76 is `CrmExit::Protocol`.
            self.service.acknowledge(client, request, "lrmd_ipc_dispatch", 76);
            return;
        };
        if !request.wants_response() {
            base::warning!(
                "Ignoring a request without the IPC response flag, which the executor requires. \
                 Report this as a bug in the client"
            );
            return;
        }
        self.runner.handle_input(Input::Request { client, request: message });
        self.drain_runner(Some(request));
    }

    /// Sends the runner's outputs to clients. A response belongs to the given request.
    fn drain_runner(&mut self, request: Option<&Request>) {
        while let Some(output) = self.runner.poll_output() {
            match (output, request) {
                (Output::Respond { client, reply }, Some(request)) => {
                    self.service.respond(client, request.id, request.flags, &reply);
                }
                (Output::Notify { client, event }, _) => self.service.event(client, &event),
                _ => base::error!(
                    "Internal error (please report this bug): dropping a reply that matches no \
                     request, or a message that only Pacemaker Remote handles"
                ),
            }
        }
    }
}
