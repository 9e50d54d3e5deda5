//! Performs the effects of a plan while the command follows the cluster.
//!
//! A restart keeps the service stopped by a setting, which it removes if a signal ends the command.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;

use plans::{Effect, Local};
use qb::mainloop::Signals;

use crate::crm_resource::INTERRUPTS;
use crate::output::Fail;
use crate::work::failed;

pub(super) struct Effects {
    /// Returns the first error.
    thread: Option<JoinHandle<Option<String>>>,
    is_interrupted: Arc<AtomicBool>,
    /// Holds the signals back during a restart.
    signals: Option<Signals>,
}

impl Effects {
    pub fn begin(host: Local, all: Vec<Effect>) -> Result<Effects, Fail> {
        let restarts = all.iter().any(|it| matches!(it, Effect::Restart { .. }));
        let signals = restarts.then(|| Signals::new(&INTERRUPTS)).transpose().map_err(|error| {
            failed(format!(
                "cannot set up signal handling: {error}; nothing was restarted. Check the limit \
                 of open files (ulimit -n)"
            ))
        })?;
        let is_interrupted = Arc::new(AtomicBool::new(false));
        let flag = is_interrupted.clone();
        let thread = std::thread::spawn(move || {
            let is_set = || flag.load(Ordering::Relaxed);
            all.iter().find_map(|it| plans::effects::perform_until(&host, it, &is_set).err())
        });
        Ok(Effects { thread: Some(thread), is_interrupted, signals })
    }

    pub fn is_finished(&self) -> bool {
        self.thread.as_ref().is_none_or(JoinHandle::is_finished)
    }

    /// # Errors
    /// A signal has arrived. The cluster may then start the service again.
    pub fn check_interrupt(&mut self) -> Result<(), Fail> {
        match self.signals.as_ref().and_then(Signals::read) {
            Some(_) => Err(failed(self.end().unwrap_or_else(|| "interrupted".into()))),
            None => Ok(()),
        }
    }

    /// Interrupts a restart that has not finished, and returns the first error.
    pub fn end(&mut self) -> Option<String> {
        self.is_interrupted.store(true, Ordering::Relaxed);
        self.thread.take()?.join().ok()?
    }
}

impl Drop for Effects {
    fn drop(&mut self) {
        if let Some(signals) = self.signals.take() {
            self.end();
            signals.release(&INTERRUPTS);
        }
    }
}
