//! The thread that checks this node's sbd, and publishes the result as a node attribute. It waits
//! for other programs, which the fencer's loop must not do.

use std::io;
use std::os::unix::net::UnixDatagram;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

use cib::fencing::sbd_flaw::{ATTRIBUTE, Flaw};
use pacemaker_client::attrd::{Attrd, Update, Which};
use pacemaker_client::sbd::running::{self, Device, Start};
use xml::Element;

use super::sbd_check::Facts;
use super::sbd_library::{self, Answer};

/// The time between two checks while the configuration is unchanged.
const INTERVAL: Duration = Duration::from_secs(10);
/// The least time between two checks.
const PAUSE: Duration = Duration::from_secs(1);

pub(super) struct Configuration {
    pub cib: Arc<Element>,
    /// How long the other nodes wait for this node's watchdog, if they rely on it.
    pub wait: Option<Duration>,
}

pub(super) struct SbdWatch {
    changes: Sender<Configuration>,
    /// Each datagram is the code of a flaw, or empty.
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

    pub(super) fn next_result(&self) -> io::Result<Option<Flaw>> {
        let mut code = [0; 512];
        let length = self.results.recv(&mut code)?;
        Ok((length > 0).then(|| Flaw::parse(&String::from_utf8_lossy(&code[..length]))))
    }
}

fn watch(node: &str, changes: &Receiver<Configuration>, results: &UnixDatagram) {
    let Ok(mut current) = changes.recv() else { return };
    let (mut trial, mut is_cleared) = (Trial::default(), false);
    loop {
        let flaw = pacemaker_client::sbd::pid().map_or(Some(Flaw::NoDevice), |pid| {
            let (start, device) = (Start::of(pid), Device::of(pid));
            Facts { start, device, reads_cib: trial.reads(pid, &current.cib) }
                .flaw(node, current.wait)
        });
        let code = flaw.as_ref().map(Flaw::code);
        if results.send(code.as_deref().unwrap_or_default().as_bytes()).is_err() {
            return;
        }
        // A flaw is repeated, because a node loses its attributes when it rejoins.
        if code.is_some() || !is_cleared {
            is_cleared = publish(code.as_deref()) && code.is_none();
        }
        std::thread::sleep(PAUSE);
        match changes.recv_timeout(INTERVAL) {
            Ok(next) => {
                (current, trial) = (changes.try_iter().last().unwrap_or(next), Trial::default())
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
    }
}

fn publish(value: Option<&str>) -> bool {
    let update = Update { value, ..Update::default() };
    let attrd = Attrd::connect("pacemaker-fenced");
    attrd.and_then(|mut it| it.update(Which::Name(ATTRIBUTE), &update)).is_ok()
}

/// Tries one configuration on sbd's libraries until they read it. An update of the schema files can
/// bring that about.
#[derive(Default)]
struct Trial {
    has_passed: bool,
    is_logged: bool,
}

impl Trial {
    fn reads(&mut self, pid: u32, cib: &Element) -> Option<bool> {
        if self.has_passed {
            return Some(true);
        }
        let (result, text) = match sbd_library::ask(&running::library(pid)?, cib) {
            Ok(Answer::Reads) => {
                self.has_passed = true;
                return Some(true);
            }
            Ok(Answer::Rejects(why)) => {
                let schema = cib.get("validate-with").unwrap_or_default();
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
