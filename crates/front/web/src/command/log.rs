//! Logs to standard error, which systemd passes to its journal.

use std::io::Write;

use base::log::{Priority, Record, Sink};

struct Stderr;

impl Sink for Stderr {
    fn enabled(&self, priority: Priority, _: &str) -> bool {
        priority <= Priority::Info
    }

    fn write(&self, record: &Record<'_>) {
        // Control characters are replaced, so that text from a client cannot forge a log line.
        let message = record.message.to_string().replace(char::is_control, "\u{fffd}");
        let line = format!("{}: {message}\n", record.priority.as_str());
        let _ = std::io::stderr().write_all(line.as_bytes());
    }
}

pub fn install() {
    // Fails only if a sink is installed already.
    let _ = base::log::set_sink(Box::new(Stderr));
}
