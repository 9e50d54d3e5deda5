//! The thread that performs the I/O of [`Check`]. It waits for other programs, which the fencer's
//! loop must not do.

use std::io;
use std::os::unix::net::UnixDatagram;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

use cib::fencing::sbd_flaw::{ATTRIBUTE, Flaw};
use cib::fencing::watchdog::{DERIVED, SbdTimeout};
use corosync_client::CsError;
use corosync_client::cmap::Cmap;
use corosync_conf::timeouts::Timeouts;
use pacemaker_client::attrd::{Attrd, Update, Which};
use pacemaker_client::sbd::running::{self, Device, Start};
use qb::mainloop::now;
use xml::Element;

use super::core;
use super::sbd_check::{Check, Derived, Facts, Input, Output};
use super::sbd_library::{self, Answer};

pub(super) struct Configuration {
    pub cib: Arc<Element>,
    /// How long the other nodes wait for this node's watchdog, if they rely on it.
    pub wait: Option<Duration>,
}

pub(super) struct SbdWatch {
    changes: Sender<Configuration>,
    /// Each datagram is the seconds of an extra wait, the code of a flaw, or empty.
    pub results: UnixDatagram,
}

impl SbdWatch {
    pub(super) fn start(node: String) -> io::Result<SbdWatch> {
        let ((changes, received), (results, sender)) = (channel(), UnixDatagram::pair()?);
        results.set_nonblocking(true)?;
        std::thread::Builder::new()
            .name("sbd-watch".into())
            .spawn(move || watch(&node, &received, &sender))?;
        Ok(SbdWatch { changes, results })
    }

    pub(super) fn configure(&self, configuration: Configuration) {
        // The thread ends only after this value is dropped.
        let _ = self.changes.send(configuration);
    }

    pub(super) fn next_result(&self) -> io::Result<core::Input<'static>> {
        let mut bytes = [0; 512];
        let length = self.results.recv(&mut bytes)?;
        let text = String::from_utf8_lossy(&bytes[..length]);
        Ok(match text.parse() {
            Ok(seconds) => core::Input::ExtraWait(seconds),
            Err(_) => core::Input::SbdChecked((length > 0).then(|| Flaw::parse(&text))),
        })
    }
}

fn watch(node: &str, changes: &Receiver<Configuration>, results: &UnixDatagram) {
    let (mut check, mut trial) = (Check::new(node), None);
    loop {
        let change = match check.next_deadline() {
            Some(at) => changes.recv_timeout(at.since(now())),
            None => changes.recv().map_err(RecvTimeoutError::from),
        };
        match change.map(|next| changes.try_iter().last().unwrap_or(next)) {
            Ok(Configuration { cib, wait }) => {
                trial = Some(Trial { cib, is_logged: false });
                check.handle_input(now(), Input::Configured(wait));
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
        check.handle_timeout(now());
        while let Some(output) = check.poll_output() {
            match output {
                Output::Inspect { tries_cib } => {
                    let facts = pacemaker_client::sbd::pid().map(|pid| Facts {
                        start: Start::of(pid),
                        device: Device::of(pid),
                        reads_cib: trial
                            .as_mut()
                            .filter(|_| tries_cib)
                            .and_then(|it| it.reads(pid)),
                        derived: derived(),
                    });
                    check.handle_input(now(), Input::Inspected(facts));
                }
                Output::Checked(flaw) => {
                    let code = flaw.as_ref().map(Flaw::code).unwrap_or_default();
                    if results.send(code.as_bytes()).is_err() {
                        return;
                    }
                }
                Output::ExtraWait(seconds) => {
                    if results.send(seconds.to_string().as_bytes()).is_err() {
                        return;
                    }
                }
                Output::Publish(code) => {
                    if publish(code.as_deref()) && code.is_none() {
                        check.handle_input(now(), Input::Cleared);
                    }
                }
            }
        }
    }
}

/// Pacemaker and sbd start together, and get their environment from the same file.
fn derived() -> Option<Derived> {
    let timeout = SbdTimeout::of_environment();
    if !timeout.is_derived(std::env::var(DERIVED).ok().as_deref()) {
        return None;
    }
    let (mut cmap, mut is_complete) = (Cmap::connect().ok()?, true);
    let engine = Timeouts::of_engine(|key| match cmap.get(key) {
        Ok(value) => value.to_text(),
        Err(error) => {
            is_complete &= error == CsError::NOT_EXIST;
            None
        }
    });
    is_complete.then_some(Derived { watchdog_s: timeout.seconds(), engine })
}

fn publish(value: Option<&str>) -> bool {
    let update = Update { value, ..Update::default() };
    let attrd = Attrd::connect("pacemaker-fenced");
    attrd.and_then(|mut it| it.update(Which::Name(ATTRIBUTE), &update)).is_ok()
}

/// Tries one configuration on sbd's libraries, and logs its first failure.
struct Trial {
    cib: Arc<Element>,
    is_logged: bool,
}

impl Trial {
    fn reads(&mut self, pid: u32) -> Option<bool> {
        let (result, text) = match sbd_library::ask(&running::library(pid)?, &self.cib) {
            Ok(Answer::Reads) => return Some(true),
            Ok(Answer::Rejects(why)) => {
                let schema = self.cib.get("validate-with").unwrap_or_default();
                (Some(false), format!("sbd's libraries reject the CIB with schema {schema}. {why}"))
            }
            Err(error) => (None, format!("Cannot try the CIB on sbd's libraries: {error}")),
        };
        if !std::mem::replace(&mut self.is_logged, true) {
            base::warning!("{text}");
        }
        result
    }
}
