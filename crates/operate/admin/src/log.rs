//! Logging to stderr for command line tools.
//!
//! Lines have upstream's format: `(function)` TAB `level: text`. By default only critical errors
//! are shown, or all errors with `PCMK_stderr=1`. Each `-V` adds a level.
//! Source: `spec/cli-pacemaker.md` §2.1.

use std::sync::atomic::{AtomicU8, Ordering};

use base::log::{Priority, Record, Sink, set_sink};
use base::text::escape_lines;

/// Prints a message to stderr, with terminal control characters escaped.
pub fn print_error(text: &str) {
    eprintln!("{}", escape_lines(text));
}

/// The least severe priority that is printed. Each command sets it, because the crm shell runs
/// several commands in one process.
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
    // Keep an existing sink: an earlier command or a daemon installed it.
    drop(set_sink(Box::new(Stderr)));
}

/// Whether `PCMK_trace_functions` enables all messages of this upstream function.
fn is_traced(function: &str) -> bool {
    std::env::var("PCMK_trace_functions")
        .is_ok_and(|names| names.split(',').any(|name| name == function))
}

/// Logs a schema upgrade as upstream does. The messages of the upgrade steps are shown with `-V`,
/// their debug messages with `-VV`.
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
            let shown_from = match message.level {
                Level::Warning | Level::Info => Priority::Error,
                Level::Debug => Priority::Warning,
            };
            if base::log::enabled(shown_from, "") {
                print_error(&message.to_string());
            }
        }
        let (from, to) = (name_of(step.from), name_of(step.to));
        info("apply_upgrade", &format!("Schema upgrade from {from} to {to} succeeded"));
    }
    let name = document.get("validate-with").unwrap_or("");
    info("pcmk__update_schema", &format!("Transformed the configuration schema to {name}"));
}

/// Logs a scheduler message under the name of the upstream function that emits it.
pub fn scheduler_message(message: &scheduler::model::Message) {
    problem(&status::problems::rules::of_message(message));
}

/// Logs a result of [`crate::verify`] as the scheduler would.
pub fn problem(problem: &status::problems::Problem) {
    use status::problems::Severity;
    let (priority, word) = match problem.severity {
        Severity::Error => (Priority::Error, "error"),
        Severity::Warning => (Priority::Warning, "warning"),
        Severity::Note | Severity::Good => (Priority::Notice, "notice"),
    };
    if base::log::enabled(priority, "") || is_traced(&problem.check) {
        print_error(&format!("({}) \t{word}: {}", problem.check, problem.text));
    }
}

pub fn scheduler_messages(view: &status::View) {
    view.messages().iter().for_each(scheduler_message);
}
