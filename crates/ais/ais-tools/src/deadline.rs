//! Limits the wait for the daemon. It answers no request while the membership changes or it hangs.

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use base::CrmExit;
use base::os_error::with_remedy;

use crate::failure::Failure;

/// Runs `work`. Returns `None` after the limit; the caller must then exit, which ends the request.
pub(crate) fn within<T: Send + 'static>(
    limit: Option<Duration>,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<Option<T>, Failure> {
    let Some(limit) = limit else { return Ok(Some(work())) };
    let (sender, result) = channel();
    let start = || std::thread::Builder::new().spawn(move || drop(sender.send(work())));
    let failed = |why| Failure::new(CrmExit::Oserr, format!("cannot wait for quorate-ais: {why}"));
    qb::mainloop::without_signals(start).map_err(|error| failed(with_remedy(&error)))?;
    match result.recv_timeout(limit) {
        Ok(value) => Ok(Some(value)),
        Err(RecvTimeoutError::Timeout) => Ok(None),
        Err(RecvTimeoutError::Disconnected) => Err(failed("a thread has failed".to_owned())),
    }
}
