//! Ends a command whose output cannot be written.

use std::process::exit;

/// Exit status for a closed output pipe, as a shell reports termination by SIGPIPE.
const BROKEN_PIPE: i32 = 141;

/// Why `println!` or `eprintln!` failed, if that caused the panic with this message.
fn write_error(message: &str) -> Option<&str> {
    Some(message.strip_prefix("failed printing to std")?.split_once(": ")?.1)
}

/// `println!` panics if it cannot write. Makes `crm_mon -1 | head -1` end without a message, as a C
/// program does on SIGPIPE, and reports other write errors as such.
pub fn exit_on_write_errors() {
    let default_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| match info.payload_as_str().and_then(write_error) {
        Some(error) if error.contains("Broken pipe") => exit(BROKEN_PIPE),
        Some(error) => exit(super::report_lost_output("quorate", &error, 0)),
        None => default_hook(info),
    }));
}
