//! The event loop. It passes packets, client requests, signals and timeouts to the ring and the
//! engine, and performs all their outputs before it waits again.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::time::Duration;

use base::Time;
use base::text::strerror;
use qb::log::Logger;
use qb::mainloop::{Event, Interest, Loop, Signals, Token, now};
use totem::Srp;

use super::death::Reporter;
use super::disk::Disk;
use super::files;
use super::ipc::Ipc;
use super::names::{Names, Resolver};
use super::nozzle::{self, Nozzle};
use super::watchdog::Watchdog;
use super::zero_copy::Buffers;
use super::{process, status};
use crate::cmap::Map;
use crate::config::totem::TotemConfig;
use crate::engine::{ConnId, Engine, Input};
use crate::transport::{Link, Member, Transport, Udp, UdpConfig, Udpu, UdpuConfig};

// A `Token` identifies a descriptor in the event loop. It is unrelated to the ring's token.
const RING: Token = Token(0);
const SIGNALS: Token = Token(1);
const NAMES: Token = Token(4);
/// The IPC servers use the `Token` values from this one upwards.
const FIRST_IPC: u64 = 16;

/// More consecutive gather rounds or send failures than this indicate a network fault.
const GATHERS_MAX: u32 = 3;
const SEND_FAILURES_MAX: u32 = 30;
const NETWORK_WARNING_EVERY: Duration = Duration::from_millis(1500);
/// Maximum number of packet batches per loop iteration.
const BATCHES_MAX: usize = 8;
/// Attempts to bind the ring's port. The pause grows by [`BIND_WAIT`] each time.
const BIND_ATTEMPTS: u32 = 10;
const BIND_WAIT: Duration = Duration::from_millis(100);
/// The number of scheduling pauses kept for the statistics.
const SCHED_MISSES_MAX: usize = 10;
const BAD_PACKET_LOG_INTERVAL: Duration = Duration::from_secs(1);

/// The arguments of [`Daemon::new`].
pub(super) struct Parts {
    pub(super) map: Map,
    pub(super) config: TotemConfig,
    pub(super) names: Names,
    pub(super) stored_ring_seq: u64,
    pub(super) state_dir: PathBuf,
    pub(super) config_path: PathBuf,
    pub(super) logger: Logger,
    pub(super) is_memory_locked: bool,
}

pub(super) struct Daemon {
    pub(super) lp: Loop,
    pub(super) signals: Signals,
    pub(super) srp: Srp,
    pub(super) transport: Transport,
    pub(super) engine: Engine,
    pub(super) monitor: health::Monitor,
    pub(super) obstacles: super::obstacles::Collector,
    pub(super) disk: Disk,
    pub(super) resolver: Resolver,
    /// The quorum that was last recorded.
    pub(super) was_quorate: Option<bool>,
    pub(super) ipc: Ipc,
    pub(super) buffers: Buffers,
    pub(super) config: TotemConfig,
    pub(super) state_dir: PathBuf,
    pub(super) config_path: PathBuf,
    pub(super) logger: Logger,
    /// Service messages that did not fit into the ring's queue.
    pub(super) overflow: VecDeque<(&'static [u8], Vec<u8>)>,
    /// Client multicasts that did not fit, or that arrived during a synchronisation.
    pub(super) parked: VecDeque<(ConnId, Vec<u8>)>,
    /// Consecutive datagrams that the kernel rejected.
    pub(super) send_failures: u32,
    /// The newest ring has no other member.
    pub(super) is_alone: bool,
    /// When to check the network interface next (`totem.downcheck`).
    pub(super) downcheck_at: Time,
    pub(super) bad_packet_logged_at: Option<Time>,
    /// The highest expected votes, as stored on disk for `expected_votes_tracking`.
    pub(super) barrier: u32,
    /// The exit status. Setting it ends the event loop.
    pub(super) exit: Option<i32>,
    /// `None` if an administrator has stopped the engine.
    pub(super) exit_reason: Option<String>,
    pub(super) is_leaving: bool,
    /// When a network fault was last logged.
    pub(super) network_warned_at: Option<Time>,
    /// `logging.*` keys changed and are not applied yet.
    pub(super) log_changed: bool,
    /// `totem.*` keys changed and are not applied yet.
    pub(super) totem_changed: bool,
    /// The reusable buffer for reading a client's request.
    pub(super) request: Vec<u8>,
    pub(super) watchdog: Watchdog,
    pub(super) nozzle: Nozzle,
    /// The last times the process was not scheduled: when (ms since 1970), how long (ms).
    pub(super) sched_misses: VecDeque<(u64, f32)>,
    pub(super) is_memory_locked: bool,
    /// Dropping it sends the report, so it is last: the sockets must close first.
    pub(super) reporter: Reporter,
}

impl Daemon {
    /// Opens the sockets. The error is a message and an exit status.
    pub(super) fn new(parts: Parts) -> Result<Daemon, (String, i32)> {
        let Parts {
            map,
            config,
            names,
            stored_ring_seq,
            state_dir,
            config_path,
            logger,
            is_memory_locked,
        } = parts;
        let fatal = |what: &str, error: std::io::Error| {
            let advice = "If the host is out of memory or file descriptors, free some and start \
                          corosync again; otherwise report this bug";
            (format!("{what}: {}. {advice}", strerror(&error)), status::FATAL)
        };
        let lp = Loop::new().map_err(|error| fatal("Can't create the event loop", error))?;
        let signals = Signals::new(&[libc::SIGTERM, libc::SIGINT, libc::SIGQUIT, libc::SIGUSR2])
            .map_err(|error| fatal("Can't set up signals", error))?;
        lp.add(&signals, SIGNALS, Interest::READ)
            .map_err(|error| fatal("Can't watch signals", error))?;
        let resolver = Resolver::new(names)
            .and_then(|it| lp.add(it.fd(), NAMES, Interest::READ).map(|()| it))
            .map_err(|error| fatal("Can't set up name resolution", error))?;
        let ring_config = config.timing.ring_config(config.net_mtu);
        let srp = Srp::new(ring_config, config.node_id, stored_ring_seq, files::seed());
        let transport = open_when_free(&config).map_err(|error| {
            let text = format!(
                "Can't open the transport {}: {}. Run `quorate doctor` to check the ring's \
                 addresses and ports",
                config.transport.as_str(),
                strerror(&error)
            );
            (text, status::FATAL)
        })?;
        if transport.link() == Link::Down {
            base::error!(
                sub: "TOTEM",
                "The local address {} is not assigned to an interface that is up. Bring the \
                 interface up, or correct this node's address in corosync.conf.",
                config.bind
            );
            return Err((
                "One of your ip addresses are now bound to localhost. Corosync would not work \
                 correctly."
                    .into(),
                status::FATAL,
            ));
        }
        let ipc = Ipc::new(map.get_text("system.qb_ipc_type").as_deref(), FIRST_IPC);
        let now = now();
        let sibling = |name| config_path.parent().unwrap_or(Path::new(".")).join(name);
        let nozzle = Nozzle::new(sibling("updown.d"));
        let engine = Engine::new(config.node_id, map);
        let reporter = Reporter::new(config.node_id)
            .map_err(|error| fatal("Can't read random numbers", error))?;
        let mut daemon = Daemon {
            lp,
            signals,
            srp,
            transport,
            engine,
            monitor: health::Monitor::default(),
            obstacles: Default::default(),
            disk: Disk::new(&state_dir, config.node_id, stored_ring_seq),
            resolver,
            was_quorate: None,
            ipc,
            buffers: Buffers::default(),
            downcheck_at: now + Duration::from_millis(config.timing.downcheck.into()),
            config,
            barrier: files::load_barrier(&state_dir),
            state_dir,
            config_path,
            logger,
            overflow: VecDeque::new(),
            parked: VecDeque::new(),
            send_failures: 0,
            is_alone: true,
            bad_packet_logged_at: None,
            exit: None,
            exit_reason: None,
            is_leaving: false,
            network_warned_at: None,
            log_changed: false,
            totem_changed: false,
            request: Vec::new(),
            watchdog: Watchdog::default(),
            nozzle,
            sched_misses: VecDeque::new(),
            is_memory_locked,
            reporter,
        };
        daemon.watch_ring();
        daemon.configure_nozzle();
        Ok(daemon)
    }

    /// Runs until shutdown and returns the exit status.
    pub(super) fn run(&mut self) -> i32 {
        if let Err(error) = self.engine.load(now(), self.barrier) {
            self.pump(now());
            base::error!(sub: "SERV", "{error}");
            self.exit_reason = Some(error.to_string());
            return status::SERVICE;
        }
        self.srp.interface_changed(now());
        self.pump(now());
        let mut events: Vec<Event> = Vec::new();
        while self.exit.is_none() {
            let deadline = self.next_deadline();
            self.wait_for_ring_only(deadline);
            if let Err(error) = self.lp.wait(deadline, &mut events) {
                base::error!(
                    sub: "MAIN",
                    "The event loop failed: {}; exiting. Please report this bug",
                    strerror(&error)
                );
                self.exit_reason = Some(format!("The event loop failed: {}", strerror(&error)));
                return status::FATAL;
            }
            let woken = now();
            self.warn_if_scheduled_late(deadline, woken);
            self.srp.note_wakeup(woken, deadline.unwrap_or(woken));
            // Read requests first, so that their messages can leave with a token that has just
            // arrived. "Flooded" means that this node's messages pile up in the ring's queue;
            // requests are then read in whole batches instead of on the fast path.
            let has_ring_packets = events.iter().any(|event| event.token == RING);
            let is_flooded = self.srp.is_flooded(woken);
            if !is_flooded && (has_ring_packets || self.ipc.has_client_events(&events)) {
                self.serve_fast_path();
                if has_ring_packets {
                    self.receive();
                } else {
                    self.pump(woken);
                }
            }
            for event in &events {
                if let Some(index) = self.ipc.index_of(event.token) {
                    self.serve(index, has_ring_packets && is_flooded);
                }
            }
            if has_ring_packets && is_flooded {
                self.receive();
            }
            if events.iter().any(|event| event.token == SIGNALS) {
                self.signal();
            }
            if events.iter().any(|event| event.token == nozzle::SCRIPT) {
                self.nozzle.reap(&self.lp);
            }
            if events.iter().any(|event| event.token == nozzle::DEVICE)
                && let Some(knet) = self.transport.knet_mut()
            {
                self.nozzle.send(knet);
            }
            if events.iter().any(|event| event.token == NAMES) {
                self.resolver.collect();
            }
            if !self.engine.is_syncing()
                && !self.is_leaving
                && let Some(reload) = self.resolver.take_ready()
            {
                self.reload(now(), reload);
            }
            self.run_timers();
        }
        self.exit.unwrap_or(status::OK)
    }

    fn next_deadline(&self) -> Option<Time> {
        let downcheck = self.needs_downcheck().then_some(self.downcheck_at);
        let (ring, engine) = (self.srp.next_deadline(), self.engine.next_deadline());
        let links = self.transport.next_deadline();
        let (clients, wake) = (self.ipc.recheck_at, self.srp.wake_deadline());
        let health = Some(self.monitor.next_deadline());
        [links, ring, engine, health, clients, self.watchdog.next_deadline(), downcheck, wake]
            .into_iter()
            .flatten()
            .min()
    }

    fn needs_downcheck(&self) -> bool {
        match &self.transport {
            Transport::Knet(_) => false,
            Transport::Udp(_) => true,
            Transport::Udpu(_) => self.is_cut_off(),
        }
    }

    fn is_cut_off(&self) -> bool {
        self.is_alone || self.transport.link() == Link::Down
    }

    /// Warns if the process woke up late enough to risk a token timeout.
    fn warn_if_scheduled_late(&mut self, deadline: Option<Time>, woken: Time) {
        let Some(late) = deadline.filter(|at| *at > Time::ZERO).map(|at| woken.since(at)) else {
            return;
        };
        let token = Duration::from_millis(self.config.timing.token.into());
        // Integer arithmetic, because this runs on every iteration.
        let threshold = token * 4 / 5;
        if late > threshold {
            let epoch = std::time::SystemTime::now()
                .duration_since(std::time::UNIX_EPOCH)
                .map_or(0, |since| since.as_millis());
            base::warning!(
                sub: "MAIN",
                "Corosync main process was not scheduled (@{epoch}) for {:.4} ms (threshold is \
                 {:.4} ms). Consider token timeout increase.",
                late.as_secs_f64() * 1000.0,
                threshold.as_secs_f64() * 1000.0
            );
            let for_s = late.as_millis() as f64 / 1000.0;
            self.record(events::Draft::new(events::EventData::Paused { for_s }));
            self.sched_misses.truncate(SCHED_MISSES_MAX - 1);
            let epoch = u64::try_from(epoch).unwrap_or(u64::MAX);
            self.sched_misses.push_front((epoch, late.as_secs_f32() * 1000.0));
        }
    }

    /// Warns if the ring cannot form. The cause is nearly always a firewall.
    fn warn_on_network_fault(&mut self, now: Time) {
        let is_gathering = self.srp.state() == totem::State::Gather;
        let reason = if is_gathering && self.srp.stats(now).continuous_gather > GATHERS_MAX {
            "totem is continuously in gather state"
        } else if self.send_failures > SEND_FAILURES_MAX {
            "number of multicast sendmsg failures is above threshold"
        } else {
            return;
        };
        if self.network_warned_at.is_some_and(|at| now.since(at) < NETWORK_WARNING_EVERY) {
            return;
        }
        self.network_warned_at = Some(now);
        base::warning!(
            sub: "MAIN",
            "Totem is unable to form a cluster because of an operating system or network fault \
             (reason: {reason}). The most common cause of this message is that the local firewall \
             is configured improperly."
        );
    }

    fn run_timers(&mut self) {
        let now = now();
        if self.transport.next_deadline().is_some_and(|at| at <= now) {
            self.transport.handle_timeout(now);
            if self.transport.knet_mut().is_some_and(|knet| knet.core_mut().take_link_failure()) {
                self.srp.note_link_failure();
            }
        }
        if self.srp.next_deadline().is_some_and(|at| at <= now) {
            self.srp.handle_timeout(now);
        }
        if self.engine.next_deadline().is_some_and(|at| at <= now) {
            self.engine.handle_timeout(now);
        }
        self.check_health(now);
        self.record_links();
        self.watchdog.handle_timeout(now);
        self.warn_on_network_fault(now);
        if self.needs_downcheck() && self.downcheck_at <= now {
            // While the token circulates, a temporarily missing address is harmless.
            if self.is_cut_off() || self.transport.has_lost_group() {
                self.check_interface(now);
            } else {
                self.schedule_downcheck(now);
            }
        }
        self.pump(now);
    }

    // --- The ring's sockets ---

    /// Adds the transport's sockets to the event loop.
    fn watch_ring(&mut self) {
        self.watch(&self.transport.fds());
    }

    pub(super) fn watch(&self, fds: &[std::os::fd::RawFd]) {
        for fd in fds {
            if let Err(error) = self.lp.add(process::borrow_fd(*fd), RING, Interest::READ) {
                base::error!(
                    sub: "TOTEM",
                    "Can't watch a socket of the ring: {}. Its packets will not be received; \
                     restart corosync on this node",
                    strerror(&error)
                );
            }
        }
    }

    fn schedule_downcheck(&mut self, now: Time) {
        self.downcheck_at = now + Duration::from_millis(self.config.timing.downcheck.into());
    }

    pub(super) fn check_interface(&mut self, now: Time) {
        self.schedule_downcheck(now);
        match self.transport.check_interface() {
            Ok(None) => {}
            Ok(Some(_)) => {
                self.watch_ring();
                self.srp.interface_changed(now);
            }
            Err(error) => {
                base::warning!(
                    sub: "TOTEM",
                    "Can't open the ring's sockets on {}: {}; retrying in {} ms",
                    self.config.bind, strerror(&error), self.config.timing.downcheck
                );
            }
        }
    }

    fn receive(&mut self) {
        // Bounded, so that a flood cannot starve clients and timers.
        for _ in 0..BATCHES_MAX {
            let count = self.transport.recv_batch();
            if let Some(knet) = self.transport.knet() {
                self.nozzle.receive(knet);
            }
            if count == 0 {
                return;
            }
            self.process_batch(count);
            if self.transport.is_drained() {
                return;
            }
        }
    }

    /// Passes the last batch of packets to the ring and performs the outputs.
    fn process_batch(&mut self, count: usize) {
        let now = now();
        if self.srp.next_deadline().is_some_and(|at| at <= now) {
            self.srp.handle_timeout(now);
        }
        let mut reports = Vec::new();
        for index in 0..count {
            let (packet, from) = self.transport.packet(index);
            if health::death::subject(packet).is_some() {
                reports.push(packet.to_vec());
            } else if let Err(error) = self.srp.handle_packet(now, packet)
                && self
                    .bad_packet_logged_at
                    .is_none_or(|at| now.since(at) >= BAD_PACKET_LOG_INTERVAL)
            {
                self.bad_packet_logged_at = Some(now);
                if error.is_complete_line() {
                    base::warning!(sub: "TOTEM", "{error}");
                } else {
                    base::warning!(sub: "TOTEM", "Message received from {from} {error}");
                }
            }
        }
        self.pump(now);
        reports.iter().for_each(|report| self.on_death_report(now, report));
    }

    fn signal(&mut self) {
        while let Some((signal, _)) = self.signals.read() {
            if signal == libc::SIGUSR2 {
                self.log_state();
            } else {
                base::notice!(sub: "MAIN", "Node was shut down by a signal");
                self.shut_down();
            }
        }
    }

    pub(super) fn log_state(&self) {
        let state = match self.srp.state() {
            totem::State::Operational => "OPERATIONAL",
            totem::State::Gather => "GATHER",
            totem::State::Commit => "COMMIT",
            totem::State::Recovery => "RECOVERY",
        };
        let ids: Vec<String> = self.srp.members().iter().map(ToString::to_string).collect();
        let quorum = if self.engine.is_quorate() { "quorate" } else { "not quorate" };
        base::notice!(
            sub: "MAIN",
            "Totem state {state}, ring {}, member ids {}, {quorum}, {} frames free in the send \
             queue",
            self.srp.ring_id(), ids.join(" "), self.srp.queue_available()
        );
    }

    /// Unloads the services and leaves the ring cleanly.
    pub(super) fn shut_down(&mut self) {
        if self.is_leaving {
            return;
        }
        self.is_leaving = true;
        base::notice!(sub: "SERV", "Unloading all Corosync service engines.");
        let now = now();
        self.engine.handle_input(now, Input::Exit);
        self.pump(now);
        self.flush_unsent(now);
        for service in self.engine.unload_order() {
            if service.ipc.is_some() {
                base::info!(sub: "QB", "withdrawing server sockets");
            }
            base::notice!(sub: "SERV", "Service engine unloaded: {}", service.title);
        }
        self.watchdog.close();
        self.ipc.endpoints.clear();
        self.srp.leave(now);
        self.drain_ring(now);
        self.transport.flush();
        self.reporter.cancel();
        self.exit = Some(status::OK);
    }

    /// Waits until the final messages are sent; with `allow_downscale`, they lower the other nodes'
    /// expected votes. Gives up after one token timeout, since the ring is then broken.
    fn flush_unsent(&mut self, since: Time) {
        let until = since + Duration::from_millis(self.config.timing.token.into());
        while self.srp.has_unsent() && now() < until {
            let deadline = self.next_deadline().map_or(until, |at| at.min(until));
            self.wait_for_ring(deadline.since(now()));
            self.srp.note_wakeup(now(), deadline);
            self.receive();
            self.run_timers();
        }
    }
}

/// The nodes of the nodelist.
pub(super) fn members(config: &TotemConfig) -> Vec<Member> {
    config.nodes.iter().map(|node| Member { node: node.id, addr: node.addr }).collect()
}

/// Opens the transport. As upstream, retries for a few seconds while the port is in use, for
/// example by `quorate doctor` or by an engine that is exiting.
fn open_when_free(config: &TotemConfig) -> std::io::Result<Transport> {
    for attempt in 1..BIND_ATTEMPTS {
        match open_transport(config) {
            Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => {
                base::warning!(
                    sub: "TOTEM",
                    "The ring's UDP port is in use by another program (`ss -ulpn` shows which); \
                     retrying in {} ms",
                    (BIND_WAIT * attempt).as_millis()
                );
                std::thread::sleep(BIND_WAIT * attempt);
            }
            other => return other,
        }
    }
    open_transport(config)
}

fn open_transport(config: &TotemConfig) -> std::io::Result<Transport> {
    if let Some(knet) = &config.knet {
        base::notice!(sub: "TOTEM", "Initializing transport (Kronosnet).");
        return super::knet::open(config, knet).map(Transport::Knet);
    }
    match config.mcast {
        Some(mcastaddr) => {
            base::notice!(sub: "TOTEM", "Initializing transport (UDP/IP Multicast).");
            Udp::new(UdpConfig {
                me: config.node_id,
                bindnet: config.bind,
                mcastaddr,
                dscp: config.dscp,
                port: config.port,
                ttl: config.ttl.into(),
                members: members(config),
                block_unlisted_ips: config.timing.block_unlisted_ips,
            })
            .map(Transport::Udp)
        }
        None => {
            base::notice!(sub: "TOTEM", "Initializing transport (UDP/IP Unicast).");
            Udpu::new(UdpuConfig {
                me: config.node_id,
                bindnet: config.bind,
                dscp: config.dscp,
                port: config.port,
                members: members(config),
                block_unlisted_ips: config.timing.block_unlisted_ips,
            })
            .map(Transport::Udpu)
        }
    }
}

/// How long clients are ignored during a flood. (`quorate bench engine udpu:3`, 64 B: 1.7 times the
/// throughput.)
const RING_ONLY_WAIT: Duration = Duration::from_micros(100);

impl Daemon {
    /// During a flood, when this node's messages pile up in the ring's queue, ignores clients for up
    /// to [`RING_ONLY_WAIT`]. This batches their requests, each of which would wake the engine.
    fn wait_for_ring_only(&self, deadline: Option<Time>) {
        let now = now();
        if !self.srp.is_flooded(now) {
            return;
        }
        let limit = deadline.map_or(RING_ONLY_WAIT, |at| at.since(now).min(RING_ONLY_WAIT));
        if !limit.is_zero() {
            self.wait_for_ring(limit);
        }
    }

    /// Waits for packets and for nothing else.
    pub(super) fn wait_for_ring(&self, limit: Duration) {
        use rustix::event::{PollFd, PollFlags, Timespec, poll};
        let limit = Timespec {
            tv_sec: i64::try_from(limit.as_secs()).unwrap_or(i64::MAX),
            tv_nsec: limit.subsec_nanos().into(),
        };
        let fds = self.transport.fds();
        let watch = |fd: &std::os::fd::RawFd| {
            PollFd::from_borrowed_fd(process::borrow_fd(*fd), PollFlags::IN)
        };
        let mut poll_fds: Vec<PollFd<'_>> = fds.iter().map(watch).collect();
        // The result does not matter: the caller polls its sockets next.
        let _ = poll(&mut poll_fds, Some(&limit));
    }
}
