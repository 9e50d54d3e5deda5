//! Daemon startup: options, configuration, logging and the event loop, with the message and exit
//! status of each failure.
//!
//! Source: `spec/corosync-conf-and-tools.md` §2.

use std::path::{Path, PathBuf};
use std::time::Duration;

use base::text::strerror;
use base::{paths, systemd};

use super::event_loop::{Daemon, Parts};
use super::files::{self, PidFile};
use super::names::{Names, Resolved, is_host_name};
use super::{command_line, crash, death, exit_reason, logs, process, status};
use crate::cmap::Map;
use crate::config::host::Host;
use crate::config::logging;
use crate::config::parse::Parsed;
use crate::config::totem;
use corosync_conf::machine::{Machine, read_config};

/// The Corosync version that we report to tools.
const COMPATIBLE: &str = "3.1.7";
const FEATURES: &str = "dbus monitoring watchdog systemd xmlconf vqsim nozzle snmp knet udp udpu";
const LOOKUP_INTERVAL: Duration = Duration::from_secs(2);
/// How long systemd is asked to wait for each lookup.
const LOOKUP_TIME_MAX: Duration = Duration::from_secs(300);

/// The command `corosync`.
pub(super) fn run(args: &[String]) -> i32 {
    if args.last().is_some_and(|it| it == super::unit_result::OPTION) {
        super::unit_result::record();
        // systemd may have killed the waiting process together with the engine.
        death::send::run();
        return status::OK;
    }
    if args.last().is_some_and(|it| it == death::send::OPTION) {
        death::send::run();
        return status::OK;
    }
    let options = match command_line::parse(args) {
        Ok(options) => options,
        Err(text) => {
            eprint!("{text}");
            return status::OPTIONS;
        }
    };
    if options.version {
        println!("Corosync Cluster Engine, version '{COMPATIBLE}'");
        println!("Quorate {}", env!("CARGO_PKG_VERSION"));
        println!();
        println!("Built-in features: {FEATURES}");
        println!("Available crypto models: nss openssl");
        println!("Available compression models: zlib lz4 lz4hc lzo2 lzma bzip2 zstd");
        return status::OK;
    }
    let Err(Failure { code, reason }) = start(&options) else { return status::OK };
    if !options.test && code != status::ALREADY_RUNNING {
        exit_reason::record(code, &reason);
    }
    code
}

/// An exit that was not requested.
struct Failure {
    code: i32,
    reason: String,
}

fn fail(reason: String, code: i32, line: u32) -> Failure {
    base::error!(sub: "MAIN", "{reason}");
    log_exit(reason, code, line)
}

/// Logs the exit status and the source line that caused it.
fn log_exit(reason: String, code: i32, line: u32) -> Failure {
    base::error!(sub: "MAIN", "Corosync Cluster Engine exiting with status {code} at start.rs:{line}.");
    Failure { code, reason }
}

/// Reads the file and resolves its names. Under systemd, this repeats until all names resolve: at
/// boot the name server may be late, and systemd would not start Pacemaker after a failure.
fn read_and_resolve(options: &command_line::Options) -> Result<(Parsed, Names), String> {
    let retries = systemd::is_supervising() && !options.test;
    let mut reported = None;
    loop {
        let parsed = read_config(&options.config)?;
        let mut names = Names::of(&parsed);
        names.look_up(|name| {
            systemd::notify(&format!("EXTEND_TIMEOUT_USEC={}", LOOKUP_TIME_MAX.as_micros()));
            Machine.resolve(name)
        });
        let Some(name) = names.first_unresolved().filter(|it| retries && is_host_name(it)) else {
            if reported.is_some() {
                systemd::notify("STATUS=");
            }
            return Ok((parsed, names));
        };
        if reported.as_deref() != Some(name) {
            let text = format!(
                "Cannot resolve the node address '{name}'; retrying. Check the name server, add \
                 the name to /etc/hosts, or correct it in corosync.conf"
            );
            eprintln!("{text}");
            to_syslog_only(&text);
            systemd::notify(&format!("STATUS={text}"));
            reported = Some(name.to_owned());
        }
        std::thread::sleep(LOOKUP_INTERVAL);
    }
}

/// Sets up and runs the daemon.
fn start(options: &command_line::Options) -> Result<(), Failure> {
    let (parsed, names) = match read_and_resolve(options) {
        Ok(read) => read,
        Err(text) => {
            eprintln!("{text}");
            to_syslog_only(&text);
            return Err(Failure { code: status::MAIN_CONFIG, reason: text });
        }
    };
    let Parsed { keys, warnings } = parsed;
    let mut map = Map::new();
    for (key, value) in keys {
        map.put(&key, value);
    }
    let logger = set_up_log(&map)?;
    if !options.test {
        base::notice!(
            sub: "MAIN",
            "Corosync Cluster Engine {COMPATIBLE} (Quorate {}) starting up",
            env!("CARGO_PKG_VERSION")
        );
        base::info!(sub: "MAIN", "Corosync built-in features: {FEATURES}");
        base::info!(
            sub: "MAIN",
            "Successfully read main configuration file '{}'.",
            options.config.display()
        );
    }
    for warning in &warnings {
        base::warning!(sub: "MAIN", "{warning}");
    }
    let state_dir =
        map.get_text("system.state_dir").unwrap_or_else(|| paths::COROSYNC_STATE.to_owned());
    let state_dir = absolute(&paths::resolve(&state_dir));
    // Change to the state directory so that core files go there. Reloads then need the absolute
    // path of the configuration file.
    let config_path = absolute(&options.config);
    if let Err(error) = std::env::set_current_dir(&state_dir) {
        let text = format!(
            "Cannot chdir to state directory {}. {}",
            state_dir.display(),
            strerror(&error)
        );
        return Err(fail(text, status::NO_STATE_DIR, line!()));
    }
    let mut warnings = Vec::new();
    let config = totem::read(&mut map, &Resolved { names: &names, own: None }, &mut warnings);
    for warning in &warnings {
        base::warning!(sub: "MAIN", "{warning}");
    }
    let config = config.map_err(|text| fail(text, status::MAIN_CONFIG, line!()))?;
    if options.test {
        base::notice!(sub: "MAIN", "Corosync Cluster Engine exiting normally");
        return Ok(());
    }
    process::set_scheduling(options.scheduling.as_ref(), &map)
        .map_err(|text| fail(text, status::MAIN_CONFIG, line!()))?;
    if !options.foreground {
        process::go_to_background().map_err(|error| {
            let text = format!(
                "Cannot go to the background: {}. Use -f to run in the foreground",
                strerror(&error)
            );
            fail(text, status::FORK, line!())
        })?;
    }
    crash::prepare(&logger, &state_dir);
    let is_memory_locked = process::lock_memory();
    process::keep_memory();
    process::raise_file_limit();
    log_timing(&config);
    let _pid_file = PidFile::create().map_err(|(text, code)| fail(text, code, line!()))?;
    logger.write_in_background();
    let stored = files::load_ring_seq(&state_dir, config.node_id).and_then(|seq| {
        let ahead = seq.saturating_add(super::disk::RING_SEQ_AHEAD);
        files::store_ring_seq(&state_dir, config.node_id, ahead).map(|()| seq)
    });
    let stored = stored.map_err(|error| {
        let text = format!(
            "Couldn't create {}/ringid_{}: {}",
            state_dir.display(),
            config.node_id,
            strerror(&error)
        );
        base::error!(sub: "TOTEM", "{text}");
        log_exit(text, status::RING_ID, line!())
    })?;
    let parts = Parts {
        map,
        config,
        names,
        stored_ring_seq: stored,
        state_dir,
        config_path,
        logger,
        is_memory_locked,
    };
    let mut daemon = Daemon::new(parts).map_err(|(text, code)| fail(text, code, line!()))?;
    exit_reason::clear();
    let code = daemon.run();
    // A second engine may have failed meanwhile.
    exit_reason::clear();
    let reason = daemon.exit_reason.take();
    match code {
        status::OK => {
            base::notice!(sub: "MAIN", "Corosync Cluster Engine exiting normally");
            reason.map_or(Ok(()), |reason| Err(Failure { code, reason }))
        }
        code => {
            Err(log_exit(reason.unwrap_or_else(|| format!("Exit status {code}")), code, line!()))
        }
    }
}

/// Logs the ring's timers to help diagnose token timeouts.
fn log_timing(config: &totem::TotemConfig) {
    let t = &config.timing;
    base::debug!(sub: "TOTEM", "Token Timeout ({} ms) retransmit timeout ({} ms)", t.token, t.token_retransmit);
    if t.token_warning == 0 {
        base::debug!(sub: "TOTEM", "Token warnings disabled");
    } else {
        let every = u64::from(t.token) * u64::from(t.token_warning) / 100;
        base::debug!(sub: "TOTEM", "Token warning every {every} ms ({}% of Token Timeout)", t.token_warning);
    }
    base::debug!(
        sub: "TOTEM",
        "token hold ({} ms) retransmits before loss ({} retrans)",
        t.hold, t.token_retransmits_before_loss_const
    );
    base::debug!(
        sub: "TOTEM",
        "join ({} ms) send_join ({} ms) consensus ({} ms) merge ({} ms)",
        t.join, t.send_join, t.consensus, t.merge
    );
    base::debug!(
        sub: "TOTEM",
        "downcheck ({} ms) fail to recv const ({} msgs)", t.downcheck, t.fail_recv_const
    );
    base::debug!(
        sub: "TOTEM",
        "seqno unchanged const ({} rotations) Maximum network MTU {}",
        t.seqno_unchanged_const, config.net_mtu
    );
    base::debug!(
        sub: "TOTEM",
        "window size per rotation ({} messages) maximum messages per rotation ({} messages)",
        t.window_size, t.max_messages
    );
    base::debug!(sub: "TOTEM", "missed count const ({} messages)", t.miss_count_const);
    base::debug!(sub: "TOTEM", "heartbeat_failures_allowed ({})", t.heartbeat_failures_allowed);
    base::debug!(sub: "TOTEM", "max_network_delay ({} ms)", t.max_network_delay);
}

fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

fn set_up_log(map: &Map) -> Result<qb::log::Logger, Failure> {
    let failed = |text: &str| {
        let text = format!("parse error in config: {text}.");
        eprintln!("{text}");
        to_syslog_only(&text);
        Failure { code: status::LOG_CONFIG, reason: text }
    };
    let settings = logging::read(map).map_err(|text| failed(&text))?;
    let (logger, errors) = qb::log::install(logs::config(&settings, false));
    logger.set_recording(settings.blackbox);
    if let Some(error) = errors.first() {
        return Err(failed(&error.to_string()));
    }
    for warning in &settings.warnings {
        base::warning!(sub: "MAIN", "{warning}");
    }
    Ok(logger)
}

/// Copies a line that was printed to stderr to syslog, before logging is configured.
fn to_syslog_only(text: &str) {
    qb::log::SyslogLine::new("corosync", qb::log::Facility::DAEMON)
        .send(base::log::Priority::Error, text);
}
