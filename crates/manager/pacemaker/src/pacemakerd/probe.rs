//! Checks a daemon's health by connecting to its IPC service. Each check runs in its own thread,
//! because connecting to a busy daemon blocks.

use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};

use pacemaker_client::account;
use qb::{ipc, progress};
use rustix::event::EventfdFlags;

use super::Daemon;
use super::core::{Activity, HealthCheck};

/// The process that serves a daemon's IPC endpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Listener {
    /// A trusted process, with its pid.
    Trusted(u32),
    Untrusted,
    Absent,
}

/// Connects to a service and identifies its server. May block for a long time.
pub fn find_listener(service: &str) -> Listener {
    let Ok(client) = ipc::Client::connect(service, 0) else { return Listener::Absent };
    let server = client.server();
    if account::is_trusted_server(server.uid, server.gid) {
        Listener::Trusted(server.pid)
    } else {
        Listener::Untrusted
    }
}

/// The CPU time and the progress counter ([`qb::progress`]) of a process.
pub fn activity_of(pid: u32) -> Activity {
    Activity { steps: progress::steps_of(pid), cpu: progress::cpu_time_of(pid) }
}

/// Runs health checks in the background.
#[derive(Debug)]
pub struct Prober {
    answered: Sender<(Daemon, Listener)>,
    answers: Receiver<(Daemon, Listener)>,
    /// An eventfd that becomes readable when a check has completed.
    wake: Arc<OwnedFd>,
}

impl Prober {
    /// Creates a prober with no pending checks.
    ///
    /// # Errors
    /// The system has no descriptors left.
    pub fn new() -> io::Result<Prober> {
        let wake = rustix::event::eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
        let (answered, answers) = channel();
        Ok(Prober { answered, answers, wake: Arc::new(wake) })
    }

    /// Starts a check. Returns false if that fails.
    pub fn check(&self, daemon: Daemon) -> bool {
        let (answered, wake) = (self.answered.clone(), Arc::clone(&self.wake));
        let thread = std::thread::Builder::new().name("probe".into()).spawn(move || {
            // Fails only when pacemakerd is exiting.
            if answered.send((daemon, find_listener(daemon.service()))).is_ok() {
                // The eventfd counter cannot overflow: each read resets it.
                let _ = rustix::io::write(&*wake, &1u64.to_ne_bytes());
            }
        });
        if let Err(error) = &thread {
            base::warning!(
                "Cannot start a thread for the health check of {}: {error}; skipping this check",
                daemon.name()
            );
        }
        thread.is_ok()
    }

    /// Returns the results of completed checks.
    pub fn take(&self) -> Vec<(Daemon, HealthCheck)> {
        let mut count = [0; 8];
        let _ = rustix::io::read(&*self.wake, &mut count);
        let mut checks = Vec::new();
        while let Ok((daemon, answer)) = self.answers.try_recv() {
            let check = match answer {
                Listener::Trusted(_) => HealthCheck::Healthy,
                Listener::Untrusted => HealthCheck::Untrusted,
                Listener::Absent => HealthCheck::Refused,
            };
            checks.push((daemon, check));
        }
        checks
    }
}

impl AsFd for Prober {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.wake.as_fd()
    }
}
