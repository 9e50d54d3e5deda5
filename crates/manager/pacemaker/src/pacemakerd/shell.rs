//! pacemakerd's command line and event loop. Connects the core to the child processes, the cluster
//! engine's cfg service and IPC clients.

mod ipc;

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base::options::{Arg, Opt, VERSION, flag, hidden_alias, value};
use base::{CrmExit, Time};
use corosync_client::cfg::{Cfg, Shutdown};
use corosync_client::cmap::Cmap;
use pacemaker_client::FEATURES;
use pacemaker_client::account;
use pacemaker_client::pacemakerd::Pacemakerd;
use qb::access::IpcService;
use qb::mainloop::{ChildExit, ChildWatch, Interest, Loop, Signals, Token};
use rustix::process::Signal;
use xml::Element;

use super::core::{Core, Event, ExitStatus, HealthCheck, Input, Output, State};
use super::panic::{self, Action};
use super::prepare::{allow_cluster_group, prepare_dirs, prepare_env, wait_for_engine};
use super::probe::{Listener, Prober};
use super::sbd::SbdSync;
use super::{Daemon, ends, env, probe, sick, spawn};
use crate::cluster::envelope;
use crate::daemon::{self, BUILD, FEATURE_SET};
use crate::service::{self, Request, Service};
use crate::watchdog;

/// Interval between attempts to reconnect to the engine.
const RECONNECT: Duration = Duration::from_secs(1);

/// How often to check that sbd is still running while the exit waits for it.
const SBD_CHECK_INTERVAL: Duration = Duration::from_secs(1);

const IPC: Token = Token(1);
const SIGNALS: Token = Token(2);
const CFG: Token = Token(3);
const PROBES: Token = Token(4);
const LEAVING: Token = Token(5);
/// The first event loop token for the daemons' processes.
const CHILDREN: u64 = 100;

type Env = BTreeMap<String, String>;

/// The options specific to pacemakerd. Their help texts are in [`OPTIONS`].
const OPTION_TABLE: &[Opt] = &[
    flag("features", 'F', "", ""),
    flag("shutdown", 'S', "", ""),
    flag("standby", 's', "", ""),
    flag("help", 'h', "", ""),
    flag("help", '?', "", ""),
    flag("help-all", ' ', "", ""),
    hidden_alias("help-output", ' ', "help-all", Arg::None),
    value("output-as", ' ', "FORMAT", "", ""),
    value("output-to", ' ', "DEST", "", ""),
    // Accepted for compatibility, and ignored.
    flag("foreground", 'f', "", ""),
    flag("text-fancy", ' ', "", ""),
    value("pid-file", 'p', "FILE", "", ""),
];

/// `pacemakerd`.
pub fn main(args: &[String]) -> i32 {
    let (parsed, rest) = daemon::extract_options(OPTION_TABLE, args);
    if let Some(item) = parsed.items.iter().find(|item| matches!(item.name, "help" | "help-all")) {
        return help(item.name == "help-all");
    }
    let format = parsed.value("output-as");
    if let Some(format) = format.filter(|format| !matches!(*format, "text" | "xml")) {
        eprintln!(
            "pacemakerd: Invalid value for \"--output-as\": \"{format}\". Allowed values: text, xml"
        );
        return CrmExit::Usage.code();
    }
    if parsed.has("features") {
        return show_features(args, format == Some("xml"), parsed.value("output-to"));
    }
    let options = match daemon::parse_options("pacemakerd", &rest) {
        Ok(options) => options,
        Err(exit) => return exit,
    };
    if parsed.has("shutdown") {
        return request_shutdown();
    }
    let mut env = env::load();
    env.insert("LC_ALL".into(), "C".into());
    if parsed.has("standby") {
        env::set_option(&mut env, "node_start_state", "standby");
    }
    daemon::restrict_files();
    let logger = crate::logging::open("pacemakerd", &options, &|name| env.get(name).cloned());
    let exit = loop {
        match run(env.clone(), logger.clone()) {
            // The node may be returning because a service needs it.
            Ok(None) => env::set_option(&mut env, "node_start_state", "default"),
            Ok(Some(exit)) => break exit,
            Err((exit, text)) => {
                base::crit!("{text}");
                eprintln!("pacemakerd: {text}");
                break exit;
            }
        }
    };
    crate::worker::stop();
    exit.code()
}

/// `--features`: prints the version and the supported features.
fn show_features(args: &[String], as_xml: bool, to: Option<&str>) -> i32 {
    let text = if as_xml {
        let mut features = Element::new("pacemakerd")
            .with("version", VERSION)
            .with("build", BUILD)
            .with("feature_set", FEATURE_SET);
        let mut list = Element::new("features");
        for feature in FEATURES.split_whitespace() {
            let mut item = Element::new("feature");
            item.push_text(feature);
            list.push(item);
        }
        features.push(list);
        Element::new("pacemaker-result")
            .with("api-version", "2.38")
            .with("request", args.join(" "))
            .with_child(features)
            .with_child(Element::new("status").with("code", "0").with("message", "OK"))
            .to_pretty()
    } else {
        format!("Pacemaker {VERSION} (Build: {BUILD})\n Supporting v{FEATURE_SET}: {FEATURES}\n")
    };
    match to {
        None | Some("-") => print!("{text}"),
        Some(path) => {
            if let Err(error) = std::fs::write(path, text) {
                eprintln!("pacemakerd: cannot write {path}: {error}");
                return CrmExit::Cantcreat.code();
            }
        }
    }
    CrmExit::Ok.code()
}

/// The summary for `--help` and the manual page.
pub const ABOUT: &str =
    "primary Pacemaker daemon that launches and monitors all subsidiary Pacemaker daemons";

/// A group of options: its title, and each option with what it does.
type Group = (&'static str, &'static [(&'static str, &'static str)]);

/// The options as listed in `--help` and the manual page.
pub const OPTIONS: [Group; 3] = [
    (
        "Help Options",
        &[
            ("-h, --help", "Show help options"),
            ("--help-all", "Show all help options"),
            ("--help-output", "Show output help"),
        ],
    ),
    (
        "Output Options",
        &[
            ("--output-as=FORMAT", "Specify output format as one of: text (default), xml"),
            ("--output-to=DEST", "Specify file name for output (or \"-\" for stdout)"),
            ("--text-fancy", "Use more highly formatted output (requires --output-as=text)"),
        ],
    ),
    (
        "Application Options",
        &[
            ("-$, --version", "Display software version and exit"),
            ("-V, --verbose", "Increase debug output (may be specified multiple times)"),
            ("-F, --features", "Display full version and list of features"),
            ("-f, --foreground", "(Ignored) Pacemaker always runs in the foreground"),
            ("-p, --pid-file=FILE", "(Ignored) Daemon pid file location"),
            ("-S, --shutdown", "Instruct Pacemaker to shutdown on this machine"),
            ("-s, --standby", "Start node in standby state"),
        ],
    ),
];

fn help(all: bool) -> i32 {
    println!("Usage:\n  pacemakerd [OPTION…]\n\npacemakerd - {ABOUT}");
    for (title, options) in OPTIONS.iter().filter(|(title, _)| all || *title != "Output Options") {
        println!("\n{title}:");
        for (option, what) in *options {
            println!("  {option:<23} {what}");
        }
    }
    CrmExit::Ok.code()
}

/// `pacemakerd -S`: asks the running instance to stop and waits until it has.
fn request_shutdown() -> i32 {
    let Listener::Trusted(pid) = probe::find_listener("pacemakerd") else {
        eprintln!(
            "pacemakerd: cannot request shutdown: no instance is running, or this user may not \
             connect to it. Check `systemctl status pacemaker`; if it is active, repeat the \
             command as root"
        );
        return CrmExit::Disconnect.code();
    };
    let gone = ChildWatch::new(pid);
    let requested = Pacemakerd::connect("pacemakerd")
        .and_then(|mut running| running.shutdown(Duration::from_secs(30)));
    if let Err(error) = requested {
        eprintln!(
            "pacemakerd: cannot request shutdown of the running instance: {error}. Run `systemctl \
             stop pacemaker` as root"
        );
        return CrmExit::Error.code();
    }
    if let (Ok(gone), Ok(lp)) = (gone, Loop::new())
        && lp.add(&gone, Token(1), Interest::READ).is_ok()
    {
        let _ = lp.wait(None, &mut Vec::new());
    }
    CrmExit::Ok.code()
}

/// The exit status and the error message.
type Failure = (CrmExit, String);

/// The failure of a system call that fails only when the host is short of resources.
fn fail<E: std::fmt::Display>(exit: CrmExit, what: &'static str) -> impl FnOnce(E) -> Failure {
    move |error| {
        let text = format!(
            "{what}: {error}. Check that the node has enough memory, threads and file descriptors"
        );
        (exit, text)
    }
}

/// Returns `None` if the daemons have stopped only because the node is sick, and must start again.
fn run(mut env: Env, logger: qb::log::Logger) -> Result<Option<CrmExit>, Failure> {
    if let Listener::Trusted(pid) = probe::find_listener("pacemakerd") {
        return Err((
            CrmExit::Fatal,
            format!("Aborting start-up because active Pacemaker instance found (process {pid})"),
        ));
    }
    base::notice!("Starting Pacemaker {VERSION} | build={BUILD} features:{FEATURES}");
    let signals =
        Signals::new(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGQUIT, libc::SIGPIPE])
            .map_err(fail(CrmExit::Oserr, "Cannot set up signal handling"))?;
    let user = account::daemon_ids();
    if user.is_none() {
        let text = format!("Cluster user {} does not exist", account::DAEMON_USER);
        return Err((CrmExit::Fatal, text));
    }
    prepare_dirs(user);
    // The log directory may have only just been created.
    logger.reopen();
    let Some(mut cmap) = wait_for_engine(&signals)? else {
        base::notice!("Shutdown requested before Corosync responded");
        return Ok(Some(CrmExit::Ok));
    };
    let is_tracked = sick::track(&mut cmap).is_ok();
    if !sick::wait_for_return(&mut cmap, &signals) {
        return Ok(Some(CrmExit::Ok));
    }
    prepare_env(&mut env, &mut cmap);
    if matches!(cmap.get_str("quorum.provider"), Ok(None)) {
        if corosync_client::quorum::engine_lacks_provider() != Ok(false) {
            return Err((CrmExit::Fatal, daemon::NO_QUORUM_PROVIDER.to_owned()));
        }
        base::warning!(
            "This corosync.conf of Corosync 1 has no quorum provider, so every partition has \
             quorum. Convert it with `quorate import`"
        );
    }
    allow_cluster_group(&mut cmap, user);
    let service = Service::bind(IpcService::Pacemakerd)
        .map_err(|error| (CrmExit::Oserr, format!("Cannot accept clients: {error}")))?;
    let prober =
        Prober::new().map_err(fail(CrmExit::Oserr, "Cannot set up the daemons' health checks"))?;
    let lp = Loop::new().map_err(fail(CrmExit::Oserr, "Cannot create an event loop"))?;
    let watch = || {
        lp.add(service.fd(), IPC, Interest::READ)?;
        lp.add(&signals, SIGNALS, Interest::READ)?;
        if is_tracked {
            lp.add(cmap.fd(), LEAVING, Interest::READ)?;
        }
        lp.add(&prober, PROBES, Interest::READ)
    };
    watch().map_err(fail(CrmExit::Oserr, "Cannot add file descriptors to the event loop"))?;
    let fail_fast = env::option(&env, "fail_fast").is_some_and(env::is_true);
    let setting = env.get("SBD_SYNC_RESOURCE_STARTUP").map(|word| env::is_true(word));
    let sbd = SbdSync::new(watchdog::sbd_pid().is_some(), setting);
    let wait_for_sbd = sbd.waits_for_ping();
    let mut shell = Shell {
        lp,
        signals,
        service,
        prober,
        core: Core::new(fail_fast),
        env,
        user,
        cmap,
        cfg: None,
        reconnect_at: None,
        children: BTreeMap::new(),
        sbd,
        sbd_client: None,
        exit: None,
        last_good_epoch: unix_seconds(),
    };
    crate::worker::start(&[], shell.env.clone());
    shell.connect_cfg();
    let adopted = shell.adopt();
    shell.input(Input::Begin { adopted, wait_for_sbd });
    let exit =
        shell.run().map_err(fail(CrmExit::Oserr, "Exiting because the event loop failed"))?;
    if let Some(delay) = env::option(&shell.env, "shutdown_delay")
        && let Ok(delay) = base::interval::parse(delay)
    {
        std::thread::sleep(delay);
    }
    ends::flush();
    base::notice!("Shutdown complete");
    Ok(Some(exit).filter(|exit| *exit != CrmExit::Ok || !shell.core.restarts()))
}

fn unix_seconds() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO).as_secs()
}

struct Shell {
    lp: Loop,
    signals: Signals,
    service: Service,
    prober: Prober,
    core: Core,
    env: Env,
    /// The uid and gid of the cluster user.
    user: Option<(u32, u32)>,
    /// Tracks whether the node is leaving the ring.
    cmap: Cmap,
    cfg: Option<Cfg>,
    reconnect_at: Option<Time>,
    children: BTreeMap<Daemon, ChildWatch>,
    sbd: SbdSync,
    /// The connection on which sbd was sent `shutdown_complete`.
    sbd_client: Option<u64>,
    exit: Option<CrmExit>,
    /// Wall-clock time of the last passed health check.
    last_good_epoch: u64,
}

impl Shell {
    fn run(&mut self) -> io::Result<CrmExit> {
        let mut events = Vec::new();
        loop {
            let now = qb::mainloop::now();
            let may_exit = || self.sbd.may_exit(now, || watchdog::sbd_pid().is_some());
            if let Some(exit) = self.exit
                && (exit != CrmExit::Ok || may_exit())
            {
                return Ok(exit);
            }
            let recheck_at = self.exit.map(|_| now + SBD_CHECK_INTERVAL);
            let deadline = self.core.next_deadline().into_iter();
            let deadline = deadline.chain(self.reconnect_at).chain(recheck_at).min();
            self.lp.wait(deadline, &mut events)?;
            for event in &events {
                match event.token {
                    IPC => self.on_ipc(),
                    SIGNALS => self.on_signal(),
                    CFG => self.on_cfg(),
                    LEAVING => self.on_leaving(),
                    PROBES => {
                        for (daemon, check) in self.prober.take() {
                            self.input(Input::HealthChecked(daemon, check));
                        }
                    }
                    Token(token) => self.on_child(token),
                }
            }
            let now = qb::mainloop::now();
            if self.reconnect_at.is_some_and(|at| at <= now) {
                self.connect_cfg();
            }
            self.core.handle_timeout(now);
            self.drain();
        }
    }

    fn on_leaving(&mut self) {
        match sick::has_begun(&mut self.cmap) {
            Ok(true) => self.input(Input::Leave),
            Ok(false) => {}
            // The engine has stopped, which `on_cfg` handles.
            Err(_) => _ = self.lp.remove(self.cmap.fd()),
        }
    }

    fn input(&mut self, input: Input) {
        let before = self.core.last_good();
        self.core.handle_input(qb::mainloop::now(), input);
        if self.core.last_good() != before {
            self.last_good_epoch = unix_seconds();
        }
        self.drain();
    }

    fn drain(&mut self) {
        while let Some(output) = self.core.poll_output() {
            match output {
                Output::Spawn(daemon) => self.spawn(daemon),
                Output::Terminate(daemon) => self.signal(daemon, Signal::TERM),
                Output::Kill(daemon) => self.signal(daemon, Signal::KILL),
                Output::Abort(daemon) => self.signal(daemon, Signal::SEGV),
                Output::CheckHealth(daemon) => {
                    if !self.prober.check(daemon) {
                        self.input(Input::HealthChecked(daemon, HealthCheck::Skipped));
                    }
                }
                Output::ReadActivity(daemon, pid) => {
                    self.input(Input::Activity(daemon, probe::activity_of(pid)));
                }
                Output::FirstStartDone => env::set_option(&mut self.env, "respawned", "true"),
                Output::StopCluster => stop_engine(),
                Output::Panic => {
                    let action = Action::parse(env::option(&self.env, "panic_action"));
                    let cause = "a daemon requested it or failed with PCMK_fail_fast set; see the \
                                 preceding log lines";
                    self.exit = Some(panic::panic(action, cause));
                }
                Output::Exit(exit) => self.exit = Some(exit),
                Output::Event(event) => log(event),
            }
        }
    }

    // --- children ---------------------------------------------------------------------------

    fn spawn(&mut self, daemon: Daemon) {
        let started = spawn::start(daemon, &self.env, self.user).and_then(|child| {
            let watch = ChildWatch::new(child.id())?;
            self.lp.add(&watch, token_of(daemon), Interest::READ)?;
            Ok(watch)
        });
        match started {
            Ok(watch) => {
                let pid = watch.pid();
                base::info!("Forked child {pid} for process {}", daemon.name());
                self.children.insert(daemon, watch);
                self.input(Input::Spawned(daemon, pid));
            }
            Err(error) => {
                base::error!("Could not start {}: {error}", daemon.name());
                self.input(Input::NotSpawned(daemon));
            }
        }
    }

    /// Finds daemons that survived an earlier pacemakerd.
    fn adopt(&mut self) -> Vec<(Daemon, u32)> {
        let mut found = Vec::new();
        for daemon in Daemon::ALL {
            let Listener::Trusted(pid) = probe::find_listener(daemon.service()) else { continue };
            let watched = ChildWatch::new(pid).and_then(|watch| {
                self.lp.add(&watch, token_of(daemon), Interest::READ)?;
                Ok(watch)
            });
            match watched {
                Ok(watch) => {
                    self.children.insert(daemon, watch);
                    found.push((daemon, pid));
                }
                Err(error) => base::warning!(
                    "Cannot track the existing {} process (pid={pid}): {error}. Starting another \
                     one, which will fail until you stop the existing process",
                    daemon.name()
                ),
            }
        }
        found
    }

    fn on_child(&mut self, token: u64) {
        let Some(daemon) = Daemon::ALL.into_iter().find(|daemon| token_of(*daemon).0 == token)
        else {
            return;
        };
        let Some(watch) = self.children.get(&daemon) else { return };
        let end = match watch.try_reap() {
            Ok(None) => return,
            Ok(Some(ChildExit::Code(code))) => ExitStatus::Code(code),
            Ok(Some(ChildExit::Signal(signal))) => ExitStatus::Signal(signal),
            // An adopted daemon is not our child, so its exit status is unavailable.
            Err(_) => ExitStatus::Gone,
        };
        self.children.remove(&daemon);
        self.input(Input::Ended(daemon, end));
    }

    fn signal(&self, daemon: Daemon, signal: Signal) {
        if let Some(watch) = self.children.get(&daemon)
            && let Err(error) = watch.kill(signal)
        {
            base::warning!(
                "Could not send a signal to stop {}: {error}. If it is still running, kill it",
                daemon.name()
            );
        }
    }

    fn on_signal(&mut self) {
        while let Some((signal, _)) = self.signals.read() {
            match signal {
                libc::SIGTERM | libc::SIGINT => {
                    base::notice!("Shutting down Pacemaker");
                    self.input(Input::Stop);
                }
                libc::SIGQUIT => {
                    let action = Action::parse(env::option(&self.env, "panic_action"));
                    self.exit = Some(panic::panic(action, "pacemakerd received SIGQUIT"));
                }
                _ => {}
            }
        }
    }

    // --- the cluster engine -----------------------------------------------------------------

    fn connect_cfg(&mut self) {
        self.reconnect_at = None;
        let connected = Cfg::connect().and_then(|mut cfg| {
            cfg.track_start()?;
            Ok(cfg)
        });
        match connected {
            Ok(cfg) if self.lp.add(cfg.fd(), CFG, Interest::READ).is_ok() => {
                if let Ok(mut cmap) = Cmap::connect() {
                    allow_cluster_group(&mut cmap, self.user);
                }
                self.cfg = Some(cfg);
                self.input(Input::Cluster(true));
            }
            _ => self.reconnect_at = Some(qb::mainloop::now() + RECONNECT),
        }
    }

    fn on_cfg(&mut self) {
        let Some(cfg) = &mut self.cfg else { return };
        loop {
            match cfg.dispatch() {
                Ok(Some(request)) if request.asking => {
                    // Veto Corosync's shutdown while resources may be running.
                    if let Err(error) = cfg.reply_to_shutdown(false) {
                        base::warning!(
                            "Could not reject a request to shut down Corosync: {error}. Corosync \
                             may stop while resources run here; always stop Pacemaker first"
                        );
                    }
                }
                Ok(Some(_)) => {}
                Ok(None) if cfg.is_connected() => return,
                Ok(None) | Err(_) => break,
            }
        }
        base::crit!("Lost connection to cluster layer");
        ends::record("corosync", ExitStatus::Gone);
        self.cfg = None;
        self.reconnect_at = Some(qb::mainloop::now() + RECONNECT);
        self.input(Input::Cluster(false));
    }
}

fn token_of(daemon: Daemon) -> Token {
    Token(CHILDREN + daemon as u64)
}

/// Stops the cluster engine after a fatal failure of a daemon.
fn stop_engine() {
    let stopped = Cfg::connect().and_then(|mut cfg| cfg.try_shutdown(Shutdown::Immediate));
    if let Err(error) = stopped {
        base::warning!(
            "Could not stop Corosync after a daemon's fatal error: {error}. Run `systemctl stop \
             corosync`"
        );
    }
}

fn log(event: Event) {
    match event {
        Event::AwaitingSbd => {
            base::notice!(
                "Waiting for startup trigger from SBD: no daemon starts until sbd pings pacemakerd"
            );
        }
        Event::Adopted(daemon, pid) => {
            base::notice!("Tracking existing {} process (pid={pid})", daemon.name());
        }
        Event::Died(daemon, pid, end) => {
            ends::record(daemon.name(), end);
            let pid = pid.map(|pid| format!("[{pid}]")).unwrap_or_default();
            let name = format!("{}{pid}", daemon.name());
            match end {
                ExitStatus::Code(0) => base::info!("{name} exited with status 0 (OK)"),
                ExitStatus::Code(code) => {
                    let text = CrmExit::from_code(code)
                        .map_or("Unknown exit status", CrmExit::description);
                    base::error!("{name} exited with status {code} ({text})");
                }
                ExitStatus::Signal(signal) => base::error!(
                    "{name} terminated with signal {signal} ({})",
                    agents::exit_status::signal_name(signal)
                ),
                ExitStatus::Gone => base::error!(
                    "{name} is not running; its exit status is unknown. Look for the cause in the \
                     preceding log lines"
                ),
            }
        }
        Event::Respawning(daemon) => {
            base::notice!("Respawning {} subdaemon after unexpected exit", daemon.name());
        }
        Event::GivenUp(daemon) => {
            base::error!("Child respawn count exceeded by {}", daemon.name());
        }
        Event::Postponed(daemon) => {
            base::notice!("Not respawning {} subdaemon until cluster returns", daemon.name())
        }
        Event::Busy(daemon, report) => {
            base::notice!("{} is busy: {report}", daemon.name());
        }
        Event::Hung(daemon, report) => {
            base::error!("{} is unresponsive to ipc, killing it: {report}", daemon.name());
        }
        Event::Untrusted(daemon) => base::crit!(
            "Exiting because a process that runs as neither root nor hacluster serves the IPC \
             endpoint of {}. Find it with `ss -xlp` and stop it",
            daemon.name()
        ),
        Event::Stopping(daemon) => base::notice!("Stopping {}", daemon.name()),
        Event::StillStopping(daemon) => {
            base::notice!("Still waiting for {} to terminate", daemon.name());
        }
        Event::Leaving => {
            base::warning!("Shutting down Pacemaker until this sick node returns to the ring")
        }
        Event::AllStopped => base::info!("All daemons are stopped"),
    }
}
