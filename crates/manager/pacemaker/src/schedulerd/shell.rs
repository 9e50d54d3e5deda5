//! `pacemaker-schedulerd`: the event loop for IPC, signals and the worker thread.

use std::io;

use base::CrmExit;
use pacemaker_client::envelope::data;
use qb::access::IpcService;
use qb::mainloop::{Interest, Loop, Signals, Token};

use super::queue::Queue;
use super::worker::Worker;
use crate::daemon;
use crate::service::{Event, Request, Service};
use cib::settings::Daemon;

const IPC: Token = Token(1);
const SIGNALS: Token = Token(2);
const WORKER: Token = Token(3);

struct Shell {
    service: Service,
    worker: Worker,
    queue: Queue,
}

/// `pacemaker-schedulerd`.
pub fn main(args: &[String]) -> i32 {
    if args.get(1).is_some_and(|word| word == "metadata") {
        print!("{}", daemon::metadata(Daemon::Schedulerd));
        return CrmExit::Ok.code();
    }
    match daemon::start("pacemaker-schedulerd", args) {
        Ok(_) => {}
        Err(exit) => return exit,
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
    let service = Service::bind(IpcService::Scheduler)?;
    let lp = Loop::new()?;
    lp.add(service.fd(), IPC, Interest::READ)?;
    lp.add(&signals, SIGNALS, Interest::READ)?;
    let worker = Worker::start()?;
    lp.add(&worker, WORKER, Interest::READ)?;
    let mut shell = Shell { service, worker, queue: Queue::default() };
    base::notice!("Pacemaker scheduler successfully started and accepting connections");
    let mut events = Vec::new();
    let mut trimmer = qb::heap::Trimmer::default();
    loop {
        trimmer.wait(&lp, None, &mut events)?;
        for event in &events {
            match event.token {
                IPC => shell.on_ipc(),
                WORKER => shell.on_worker(),
                SIGNALS => {
                    while let Some((signal, _)) = signals.read() {
                        if matches!(signal, libc::SIGTERM | libc::SIGINT) {
                            base::notice!("Shutting down");
                            return Ok(());
                        }
                    }
                }
                Token(_) => {}
            }
        }
    }
}

/// The local time zone's offset at `now`, in seconds east of UTC.
pub fn local_offset(now: i64) -> i32 {
    jiff::Timestamp::from_second(now)
        .map_or(0, |time| jiff::tz::TimeZone::system().to_offset(time).seconds())
}

impl Shell {
    fn on_ipc(&mut self) {
        while let Some(event) = self.service.next() {
            match event {
                Event::Connected(_) => {}
                Event::Disconnected(client) => self.queue.remove_client(client),
                Event::Request(client, request) => self.on_request(client, request),
            }
        }
        self.dispatch();
    }

    fn on_request(&mut self, client: u64, request: Request) {
        let Some(message) = &request.xml else {
            self.service.acknowledge(client, &request, "pe_ipc_dispatch", 76);
            return;
        };
        let for_us = message.get("subt") != Some("response")
            && message.get("crm_sys_to").is_none_or(|to| to.eq_ignore_ascii_case("pengine"));
        // `CrmExit` codes: 112 (indeterminate) because any reply follows as an event, and 2
        // (invalid parameter).
        let status = match message.get("crm_task") {
            _ if !for_us => 112,
            Some("hello" | "pe_calc") => 112,
            _ => 2,
        };
        self.service.acknowledge(client, &request, "pe_ipc_dispatch", status);
        if for_us && message.get("crm_task") == Some("pe_calc") {
            if data(message).is_none() {
                base::error!(
                    "Ignoring a scheduling request without a CIB. Report this as a bug in the \
                     client"
                );
            } else if let Some(request) = request.xml
                && self.queue.put(client, request)
            {
                base::info!("Replacing a queued scheduling request with a newer one");
            }
        }
    }

    /// Passes the next request to the worker if it is idle.
    fn dispatch(&mut self) {
        if let Some((client, request)) = self.queue.next() {
            self.worker.begin(client, request);
        }
    }

    fn on_worker(&mut self) {
        for (client, reply) in self.worker.take() {
            self.service.event(client, &reply);
            self.queue.done();
        }
        self.dispatch();
    }
}
