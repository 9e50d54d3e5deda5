//! Records in the journal of events why a daemon ended. It bypasses the recorder, which may be
//! ending too.

use std::time::Duration;

use events::{Draft, EventData, Journal};
use qb::background::Background;

use super::core::ExitStatus;

static WRITER: Background = Background::new("events", 16);
const EXIT_TIMEOUT: Duration = Duration::from_millis(500);

/// Does not block.
pub(super) fn record(daemon: &str, end: ExitStatus) {
    let (signal, status) = match end {
        ExitStatus::Code(0) => return,
        ExitStatus::Code(code) => (None, Some(code)),
        ExitStatus::Signal(it) => {
            (Some(format!("{it} ({})", agents::exit_status::signal_name(it))), None)
        }
        ExitStatus::Gone => (None, None),
    };
    let draft =
        Draft::new(EventData::DaemonEnded { daemon: daemon.into(), signal, status, result: None });
    WRITER.run(move || {
        if let Err(error) = Journal::local().append_synced(draft) {
            base::info!("Could not record the end of a daemon in the journal of events: {error}");
        }
    });
}

pub(super) fn flush() {
    WRITER.flush(EXIT_TIMEOUT);
}
