//! The log of a command line tool: stderr, and only as loud as `-V` asks.
//!
//! Lines look like upstream's: `(function)` TAB `level: text`. Without `-V` only critical errors
//! show; each `-V` adds a level. `PCMK_stderr=1` shows errors even without.
//! Source: `spec/cli-pacemaker.md` §2.1.

use std::sync::atomic::{AtomicU8, Ordering};

use base::log::{Priority, Record, Sink, set_sink};
use base::text::shown_lines;

/// Writes a message for people to stderr, as [`shown_lines`] has it.
pub fn print_error(text: &str) {
    eprintln!("{}", shown_lines(text));
}

/// As loud as the last command of this process wants it: the shell runs several.
static THRESHOLD: AtomicU8 = AtomicU8::new(Priority::Crit as u8);

struct Stderr;

impl Sink for Stderr {
    fn enabled(&self, priority: Priority, _subsys: &str) -> bool {
        priority as u8 <= THRESHOLD.load(Ordering::Relaxed)
    }

    fn write(&self, record: &Record<'_>) {
        let (function, word) = (record.function, record.priority.as_str());
        print_error(&format!("({function}) \t{word}: {}", record.message));
    }
}

/// Starts logging; `verbosity` is the number of `-V`.
pub fn start(verbosity: usize) {
    let to_stderr = std::env::var("PCMK_stderr")
        .is_ok_and(|value| matches!(value.as_str(), "1" | "yes" | "true" | "on"));
    let base = if to_stderr { Priority::Error } else { Priority::Crit };
    let threshold = (base as u8).saturating_add(u8::try_from(verbosity).unwrap_or(u8::MAX));
    THRESHOLD.store(threshold, Ordering::Relaxed);
    // One that is there already is ours, or that of a daemon that has its own.
    drop(set_sink(Box::new(Stderr)));
}

/// True if the environment wants every line of an upstream function (`PCMK_trace_functions`).
fn is_traced(function: &str) -> bool {
    std::env::var("PCMK_trace_functions")
        .is_ok_and(|names| names.split(',').any(|name| name == function))
}

/// Tells what a schema upgrade did: the messages of its transformations from the first `-V` (those
/// for debugging from the second), the rest as upstream's routines would log it.
pub fn schema_upgrade(steps: &[cib::upgrade::Step], document: &xml::Element) {
    use cib::schema::name_of;
    use cib::upgrade::Level;
    let info = |function: &str, text: &str| {
        if is_traced(function) || base::log::enabled(Priority::Info, "") {
            print_error(&format!("({function}) \tinfo: {text}"));
        }
    };
    for step in steps {
        for message in &step.messages {
            let enough = match message.level {
                Level::Warning | Level::Info => Priority::Error,
                Level::Debug => Priority::Warning,
            };
            if base::log::enabled(enough, "") {
                print_error(&message.to_string());
            }
        }
        let (from, to) = (name_of(step.from), name_of(step.to));
        info("apply_upgrade", &format!("Schema upgrade from {from} to {to} succeeded"));
    }
    let name = document.get("validate-with").unwrap_or("");
    info("pcmk__update_schema", &format!("Transformed the configuration schema to {name}"));
}

/// Logs what the scheduler found, as its routines would.
pub fn scheduler_message(message: &scheduler::model::Message) {
    use scheduler::model::Severity;
    let (priority, word) = match message.severity {
        Severity::ConfigError | Severity::Error => (Priority::Error, "error"),
        Severity::ConfigWarning | Severity::Warning | Severity::Caution => {
            (Priority::Warning, "warning")
        }
        Severity::Notice => (Priority::Notice, "notice"),
    };
    if base::log::enabled(priority, "") || is_traced(message.source) {
        print_error(&format!("({}) \t{word}: {}", message.source, message.text));
    }
}

/// Logs what the scheduler found in the document of a view.
pub fn scheduler_messages(view: &status::View) {
    view.messages().iter().for_each(scheduler_message);
}
