//! `quorate-ais`, the daemon of the application services. This crate does the I/O for
//! [`ais::node::Node`], which has the logic.
//!
//! One loop (`daemon`) serves the `clients` and the `engine`. Two threads (`sources`) read what
//! could block it: the state of fencing from the CIB, and the journal of cluster events.

mod access;
mod clients;
mod daemon;
mod engine;
mod listener;
mod processes;
mod sources;

use base::options::{self, Opt, flag, value};
use base::{Applet, CrmExit};
use qb::log::{Config, Targets};

const NAME: &str = "quorate-ais";

pub const ABOUT: &str = "the daemon behind cluster-wide locks, shared data and events";

pub const OPTIONS: &[Opt] = &[
    value("max-locks", ' ', "N", "", "locks that one client may hold or wait for (default: 4096)"),
    value("max-clients", ' ', "N", "", "connections that one process may have (default: 256)"),
    flag("foreground", 'f', "", "log to standard error instead of syslog"),
    flag("help", 'h', "", "show this help"),
];

/// The limits that users can reach, for the manual page. A client is one connection; a process can
/// have several.
pub fn limits() -> [(&'static str, u64); 13] {
    use ais::limits::*;
    [
        ("bytes of a name", NAME_LEN as u64),
        ("bytes of a key", SECTION_ID_LEN as u64),
        ("bytes of a key with its value", REQUEST_LEN as u64),
        ("bytes of all stores and checkpoints", CHECKPOINT_BYTES),
        ("stores and checkpoints together; channels have the same limit", OBJECTS as u64),
        ("locks in the cluster", LOCKS as u64),
        ("bytes of one event or one message", EVENT_LEN as u64),
        ("bytes of all retained events", RETAINED_BYTES),
        ("bytes of all queued messages", MESSAGE_BYTES),
        ("clients on one node", CLIENTS as u64),
        ("clients of one process", PROCESS_CLIENTS as u64),
        ("open checkpoints, channels, queues and lock names of one client", HANDLES as u64),
        ("events that wait for one client", QUEUED_EVENTS as u64),
    ]
}

/// The commands of this crate.
pub fn applets() -> Vec<Applet> {
    vec![Applet { name: NAME, dir: "sbin", run: main }]
}

fn usage() -> String {
    let options = OPTIONS.iter().map(|option| format!("  --{:<12} {}\n", option.long, option.help));
    format!(
        "Usage: {NAME} [--max-locks N] [--max-clients N] [--foreground]\n\nRuns {ABOUT}.\n\n{}",
        options.collect::<String>()
    )
}

fn main(args: &[String]) -> i32 {
    let invalid = |why: &dyn std::fmt::Display| {
        eprintln!("{NAME}: {why}\n\n{}", usage());
        CrmExit::Usage.code()
    };
    let parsed = match options::parse(OPTIONS, &args[1..]) {
        Ok(parsed) => parsed,
        Err(error) => return invalid(&error),
    };
    if parsed.has("help") {
        print!("{}", usage());
        return CrmExit::Ok.code();
    } else if let Some(word) = parsed.rest.first() {
        return invalid(&format!("unexpected argument `{word}`"));
    }
    let number = |option: &str, default: usize, max: usize| {
        let number = parsed.value(option).map_or(Ok(default), str::parse).ok();
        let number = number.filter(|number| (1..=max).contains(number));
        number.ok_or_else(|| format!("--{option} needs a number from 1 to {max}"))
    };
    let (max_locks, max_clients) = match (
        number("max-locks", ais::limits::CLIENT_LOCKS, ais::limits::LOCKS),
        number("max-clients", ais::limits::PROCESS_CLIENTS, ais::limits::CLIENTS),
    ) {
        (Ok(locks), Ok(clients)) => (locks, clients),
        (Err(why), _) | (_, Err(why)) => return invalid(&why),
    };
    // Under systemd, standard error would repeat each line in the journal.
    let level = Some(base::log::Priority::Info);
    let targets = Targets {
        stderr: level.filter(|_| parsed.has("foreground") || !base::systemd::is_supervising()),
        syslog: level.filter(|_| !parsed.has("foreground")),
        file: None,
    };
    qb::log::install(Config { ident: NAME.to_owned(), targets, ..Config::corosync() });
    match daemon::run(max_locks, max_clients) {
        Ok(()) => CrmExit::Ok.code(),
        Err(error) => {
            base::log!(base::log::Priority::Error, sub: "AIS", "{error}");
            CrmExit::Error.code()
        }
    }
}
