//! Messages, output and prompts. Severity labels are coloured only on a terminal.

use std::io::{ErrorKind, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use crm_language::Note;
use status::problems::{Problem, Severity};

/// Prints `KEYWORD: text` on standard error. `colour` is an ANSI colour code.
fn line(keyword: &str, colour: &str, text: &str) {
    let mut stderr = std::io::stderr().lock();
    let text = base::text::escape_lines(text);
    // A failure to write to stderr cannot be reported.
    let _ = if stderr.is_terminal() && std::env::var_os("NO_COLOR").is_none() {
        writeln!(stderr, "\x1b[{colour}m{keyword}\x1b[0m: {text}")
    } else {
        writeln!(stderr, "{keyword}: {text}")
    };
}

/// `ERROR: …` on standard error.
pub fn error(text: &str) {
    line("ERROR", "31", text);
}

/// `WARNING: …` on standard error.
pub fn warning(text: &str) {
    line("WARNING", "33", text);
}

/// Prints each message with its severity.
pub fn notes(notes: Vec<Note>) {
    for note in notes {
        match note {
            Note::Info(text) => info(&text),
            Note::Warning(text) => warning(&text),
        }
    }
}

pub fn problems(problems: &[Problem]) {
    for it in problems {
        match it.severity {
            Severity::Good | Severity::Note => info(&it.text),
            Severity::Warning => warning(&it.text),
            Severity::Error => error(&it.text),
        }
    }
}

static QUIET: AtomicBool = AtomicBool::new(false);

/// Suppresses or re-enables [`info`] messages.
pub fn set_quiet(quiet: bool) {
    QUIET.store(quiet, Ordering::Relaxed);
}

/// `INFO: …` on standard error. Suppressed by `--quiet`, and by `--plan`, which changes nothing.
pub fn info(text: &str) {
    if !QUIET.load(Ordering::Relaxed) {
        line("INFO", "32", text);
    }
}

/// `INFO: …` on standard output, for results that crmsh prints there and scripts read.
pub fn info_stdout(text: &str) {
    out(&format!("INFO: {text}\n"));
}

/// Prints text on standard output, escaping control characters only on a terminal. Exits quietly if
/// the pipe is closed, as in `crm … | head`, and with an error if writing fails otherwise.
pub fn out(text: &str) {
    let mut stdout = std::io::stdout().lock();
    let text = if stdout.is_terminal() { base::text::escape_lines(text) } else { text.into() };
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Ok(()) => {}
        Err(why) if why.kind() == ErrorKind::BrokenPipe => std::process::exit(0),
        Err(why) => {
            admin::log::print_error(&format!("ERROR: could not write output: {why}"));
            std::process::exit(1);
        }
    }
}

/// Like [`out`], but always escapes control characters, as the Pacemaker tools do.
pub fn out_escaped(text: &str) {
    out(&base::text::escape_lines(text));
}

static ASSUME_NO: AtomicBool = AtomicBool::new(false);

/// Makes [`confirm`] answer no instead of prompting.
pub fn set_assume_no(assume_no: bool) {
    ASSUME_NO.store(assume_no, Ordering::Relaxed);
}

/// Asks a yes/no question. Returns `default` if stdin is not a terminal or is closed.
pub fn confirm(question: &str, default: bool) -> bool {
    if !std::io::stdin().is_terminal() {
        return default;
    }
    if ASSUME_NO.load(Ordering::Relaxed) {
        return false;
    }
    loop {
        out(&format!("{question} (y/n)? "));
        let mut answer = String::new();
        match std::io::stdin().read_line(&mut answer) {
            Ok(0) | Err(_) => return default,
            Ok(_) => match answer.trim().to_ascii_lowercase().as_str() {
                "y" | "yes" => return true,
                "n" | "no" => return false,
                _ => {}
            },
        }
    }
}
