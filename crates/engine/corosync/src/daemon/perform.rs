//! Performs the outputs of the ring and the engine: packets, responses, files and log lines.

use std::cell::RefCell;

use base::text::strerror;
use base::{NodeId, Time};
use events::{Draft, EventData};
use qb::log::blackbox;
use totem::{ConfigKind, QueueLevel};

use super::event_loop::{Daemon, members};
use super::ipc::Flow;
use super::names::{Reload, Resolved};
use super::stats::addresses;
use super::{logs, process, status, watchdog};
use crate::cmap::Map;
use crate::config::logging;
use crate::config::timing::Timing;
use crate::config::totem::{self as config, TotemConfig};
use crate::engine::{
    Admission, GROUP_SERVICES, GROUP_SYNC, GROUP_YKD, Input, Membership, Output, ServiceId, info,
};
use corosync_conf::machine::read_config;

/// The request buffer shrinks to this size when the ring is idle.
const REQUEST_KEPT: usize = 64 * 1024;

/// Up to this many bytes are delivered to local clients before the token is sent on. Waking a
/// client is faster than sending a datagram, and the datagram wakes an engine with a higher
/// scheduling priority. (`quorate bench engine knet:3`: 10 % more throughput with short messages.)
///
/// A client may therefore receive its own message microseconds before it is sent. The message is
/// already ordered and stored for retransmission. It is lost only if this node dies, which is
/// equally possible after sending.
const EARLY_DELIVERY_BYTES: usize = 4096;
/// The fixed cost of one delivery, expressed in bytes.
const DELIVERY_COST: usize = 500;

impl Daemon {
    /// Performs all pending outputs of the ring and the engine, then updates the flow control.
    pub(super) fn pump(&mut self, now: Time) {
        // A packet can bring dozens of messages: each client is woken once for all of them.
        self.ipc.defer_wakeups();
        loop {
            let mut busy = self.drain_ring(now);
            busy |= self.drain_engine(now);
            if !busy {
                break;
            }
        }
        self.retry_queued(now);
        if self.srp.is_flooded(now) {
            self.flush_ring();
        }
        self.ipc.flush_wakeups();
        self.flush_ring();
        self.srp.set_token_delay(self.ipc.token_delay(now));
        // Under load the memory would be needed again immediately; see `totem::Output::Idle`.
        if self.ipc.take_spare_memory() && self.srp.is_idle() {
            process::release_memory();
        }
        self.apply_changes(now);
        let is_full = !self.overflow.is_empty() || self.srp.queue_level() == QueueLevel::Critical;
        self.ipc.set_flow(match self.engine.is_syncing() {
            true => Flow::Syncing,
            false if is_full => Flow::Full,
            false => Flow::Open,
        });
    }

    /// Sends the transport's queued packets.
    fn flush_ring(&mut self) {
        if self.transport.is_flushed() {
            return;
        }
        let failed = self.transport.flush();
        self.send_failures =
            if failed == 0 { 0 } else { self.send_failures.saturating_add(failed as u32) };
    }

    /// Performs the ring's pending outputs. Returns whether there were any.
    pub(super) fn drain_ring(&mut self, now: Time) -> bool {
        let mut busy = false;
        let mut delivered_bytes = 0;
        while let Some(output) = self.srp.poll_output() {
            busy = true;
            let links = self.transport.knet_mut().map(|knet| knet.core_mut());
            self.monitor.handle_input(now, &output, links);
            self.reporter.core.handle_input(&output);
            match output {
                totem::Output::Suspect(_) | totem::Output::Stalled => {}
                totem::Output::Multicast(packet) => self.transport.send_mcast(packet),
                totem::Output::Unicast { to, packet } => self.transport.send_token(to, packet),
                totem::Output::Persist { ring_seq } => self.disk.store_ring_seq(ring_seq),
                totem::Output::Deliver(delivery) => {
                    delivered_bytes += DELIVERY_COST + delivery.payload.len();
                    if delivered_bytes > EARLY_DELIVERY_BYTES || self.srp.is_flooded(now) {
                        self.flush_ring();
                    }
                    for group in [GROUP_SERVICES, GROUP_SYNC, GROUP_YKD] {
                        if delivery.groups.contains(group) {
                            let swapped = delivery.foreign_order;
                            let payload = &delivery.payload;
                            let input =
                                Input::Delivery { from: delivery.from, group, payload, swapped };
                            self.engine.handle_input(now, input);
                        }
                    }
                }
                totem::Output::Config(change) => self.membership(now, change),
                totem::Output::Idle => {
                    self.request.shrink_to(REQUEST_KEPT);
                    process::release_memory();
                }
                totem::Output::Processors(count) => self.is_alone = count <= 1,
                totem::Output::CheckInterface => self.check_interface(now),
                totem::Output::Event(event) => {
                    base::log!(event.priority(), sub: "TOTEM", "{event}");
                    if let totem::Event::TokenTimedOut { token_ms, .. } = event {
                        let after_s = token_ms as f64 / 1000.0;
                        self.record(Draft::new(EventData::TokenLost { after_s }));
                    }
                    self.record_membership(&event);
                }
                other => base::debug!(sub: "TOTEM", "nothing to do for {other:?}"),
            }
            // Drain after each delivery so that the engine's outputs do not pile up.
            self.drain_engine(now);
        }
        busy
    }

    fn membership(&mut self, now: Time, change: totem::ConfigChange) {
        self.obstacles.note_membership(now, &change, &self.config, self.engine.map());
        let change = Membership {
            ring: change.ring_id,
            members: change.members,
            left: change.left,
            joined: change.joined,
            is_transitional: change.kind == ConfigKind::Transitional,
        };
        let (config, transport) = (&self.config, &self.transport);
        let ip_text = |node: NodeId| {
            let all = addresses(config, transport, node);
            if all.is_empty() {
                return format!("r(0) ip({node}) ");
            }
            // As upstream, number the addresses consecutively instead of by link.
            all.iter().enumerate().map(|(nth, ip)| format!("r({nth}) ip({ip}) ")).collect()
        };
        self.engine.handle_input(now, Input::Membership { change: &change, ip_text: &ip_text });
    }

    /// Performs the engine's pending outputs. Returns whether there were any.
    pub(super) fn drain_engine(&mut self, now: Time) -> bool {
        let mut busy = false;
        while let Some(output) = self.engine.poll_output() {
            busy = true;
            self.perform(now, output);
        }
        busy
    }

    pub(super) fn perform(&mut self, now: Time, output: Output) {
        match output {
            Output::Send { group, payload } => self.multicast(now, group, payload),
            Output::Respond { conn, bytes } => self.ipc.respond(conn, &bytes),
            Output::Notify { conn, bytes } => self.ipc.event(conn, bytes),
            Output::SyncComplete => {
                self.srp.trans_ack(now);
                self.record_quorum();
                base::systemd::notify_ready();
            }
            Output::Loaded { service } => self.open_socket(service),
            Output::Log { priority, subsys, text } => base::log!(priority, sub: subsys, "{text}"),
            Output::ReadStats => self.poll_stats(now),
            Output::ReadLoad => self.engine.handle_input(now, Input::Sample(&watchdog::sample())),
            Output::ReadConfig => {
                if let Some(reload) = self.resolver.request(read_config(&self.config_path)) {
                    self.reload(now, reload);
                }
            }
            Output::Crypto(phase) => self.change_crypto(phase),
            Output::LogConfigChanged => self.log_changed = true,
            Output::TotemConfigChanged => self.totem_changed = true,
            Output::ReopenLogs { conn } => {
                let errors = self.logger.reopen();
                for error in &errors {
                    base::error!(sub: "MAIN", "{error}");
                }
                let input = Input::LogsReopened { conn, succeeded: errors.is_empty() };
                self.engine.handle_input(now, input);
            }
            Output::ForceGather => self.srp.interface_changed(now),
            Output::DumpBlackbox => self.dump_recorder(),
            Output::DumpState => self.log_state(),
            Output::Watchdog(command) => self.watchdog.perform(now, &command),
            Output::Shutdown => {
                // Defer the remaining outputs until the node has left the ring. A node that exits
                // during a synchronisation must not send its next barrier.
                let rest: Vec<Output> = std::iter::from_fn(|| self.engine.poll_output()).collect();
                self.shut_down();
                for output in rest {
                    self.perform(now, output);
                }
            }
            Output::ExitReason(reason) => self.exit_reason = Some(reason),
            Output::Exit { status } => self.exit = Some(status),
        }
    }

    /// Writes the flight recorder to the state directory.
    fn dump_recorder(&self) {
        let Some(recorder) = self.logger.recorder() else {
            base::warning!(
                sub: "MAIN",
                "Can't write flight data: logging.blackbox is off. To start recording, set it to \
                 on in corosync.conf and run `corosync-cfgtool -R`"
            );
            return;
        };
        let path = blackbox::file_name(&self.state_dir);
        let done =
            recorder.dump(&path).and_then(|()| blackbox::link_latest(&self.state_dir, &path));
        if let Err(error) = done {
            base::error!(
                sub: "MAIN",
                "Can't write flight data to {}: {}. Make sure that the directory is writable and \
                 has free space, then run `corosync-blackbox`",
                path.display(), strerror(&error)
            );
        }
    }

    fn open_socket(&mut self, service: ServiceId) {
        let Some(name) = info(service).and_then(|info| info.ipc) else { return };
        if let Err(error) = self.ipc.open(&self.lp, service, name) {
            base::error!(
                sub: "QB",
                "Can't open the IPC socket of the {name} service: {}; exiting. If the address is \
                 in use, stop the process that has it (`ss -xlp` shows which)",
                strerror(&error)
            );
            self.exit = Some(status::FATAL);
            self.exit_reason =
                Some(format!("Can't open the IPC socket of {name}: {}", strerror(&error)));
        }
    }

    fn multicast(&mut self, now: Time, group: &'static [u8], mut payload: Vec<u8>) {
        if !self.overflow.is_empty() || !self.send(now, group, &mut payload) {
            self.overflow.push_back((group, payload));
        }
    }

    /// Queues a message on the ring. Returns false if the queue is full; the payload is then
    /// unchanged.
    fn send(&mut self, now: Time, group: &[u8], payload: &mut Vec<u8>) -> bool {
        let sent = self.srp.multicast(now, totem::Guarantee::Agreed, group, payload);
        match sent {
            totem::Admission::Room(_) => true,
            totem::Admission::Full => false,
            totem::Admission::TooBig => {
                let size = payload.len();
                base::error!(
                    sub: "TOTEM",
                    "Dropping a message of {size} bytes: it is too big for the ring's send queue. \
                     Please report this bug"
                );
                true
            }
        }
    }

    /// Retries the messages that did not fit into the ring's queue.
    fn retry_queued(&mut self, now: Time) {
        while let Some((group, mut payload)) = self.overflow.pop_front() {
            if !self.send(now, group, &mut payload) {
                self.overflow.push_front((group, payload));
                return;
            }
        }
        if self.parked.is_empty() || self.engine.is_syncing() {
            return;
        }
        while let Some((conn, bytes)) = self.parked.pop_front() {
            if self.admission(bytes.len()) == Admission::Full {
                self.parked.push_front((conn, bytes));
                return;
            }
            self.dispatch_request(now, conn, &bytes);
            self.drain_engine(now);
        }
        self.ipc.release_held();
    }

    /// Applies pending configuration changes once, however many keys changed.
    fn apply_changes(&mut self, now: Time) {
        if std::mem::take(&mut self.log_changed) {
            match logging::read(self.engine.map()) {
                Ok(settings) => {
                    self.logger.set_recording(settings.blackbox);
                    for error in self.logger.configure(logs::config(&settings, false)) {
                        base::error!(sub: "MAIN", "{error}");
                    }
                }
                Err(text) => base::error!(sub: "MAIN", "parse error in config: {text}."),
            }
        }
        if std::mem::take(&mut self.totem_changed) {
            let timing = Timing::read(self.engine.map(), self.config.nodes.len());
            if let Err(text) = timing.validate() {
                base::error!(sub: "MAIN", "parse error in config: {text}");
            }
            timing.publish(self.engine.map_mut());
            self.engine.handle_input(now, Input::MapChanged);
            self.drain_engine(now);
            self.config.timing = timing;
            let block = self.config.timing.block_unlisted_ips;
            self.transport.set_members(&members(&self.config), block);
            self.srp.set_config(now, self.config.timing.ring_config(self.config.net_mtu));
            self.tune_links(now);
        }
        if let Some(votes) = self.engine.tracked_expected_votes()
            && votes != self.barrier
        {
            self.barrier = votes;
            self.disk.store_barrier(votes);
        }
    }

    pub(super) fn reload(&mut self, now: Time, Reload { read, names }: Reload) {
        if let Ok(parsed) = &read {
            for warning in &parsed.warnings {
                base::warning!(sub: "MAIN", "{warning}");
            }
        }
        let fresh: RefCell<Option<TotemConfig>> = RefCell::new(None);
        let current = &self.config;
        let machine = Resolved { names: &names, own: Some(current.node_id) };
        let check = |map: &mut Map| {
            let invalid = |text: String| format!("Configuration is not valid: {text}");
            if let Some(name) = names.first_unresolved() {
                return Err(invalid(format!(
                    "failed to parse node address '{name}': it does not resolve. Correct it, or \
                     add it to /etc/hosts, then reload again"
                )));
            }
            let mut warnings = Vec::new();
            let read = config::read(map, &machine, &mut warnings).map_err(invalid)?;
            for warning in warnings {
                base::warning!(sub: "MAIN", "{warning}");
            }
            // With knet, any link may be added or removed, including the first.
            let has_moved = current.knet.is_none() && read.bind != current.bind;
            if read.node_id != current.node_id || has_moved {
                let text = "The local node's id and address cannot be changed at run-time; \
                            restore them in corosync.conf, or restart corosync on this node";
                return Err(invalid(text.into()));
            }
            super::knet::check_change(current, &read)
                .and_then(|()| check_addresses(current, &read))
                .map_err(|text| format!("Cannot configure new interface definitions: {text}"))?;
            logging::read(map).map_err(invalid)?;
            *fresh.borrow_mut() = Some(read);
            Ok(())
        };
        self.engine.handle_input(now, Input::Reload { read, check: &check });
        if let Some(new) = fresh.into_inner() {
            self.resolver.keep(names);
            self.config.nodes = new.nodes;
            self.config.timing = new.timing;
            let block = self.config.timing.block_unlisted_ips;
            self.transport.set_members(&members(&self.config), block);
            self.srp.set_config(now, self.config.timing.ring_config(self.config.net_mtu));
            if let Some(knet) = new.knet {
                self.change_links(now, knet);
                self.configure_nozzle();
            }
        }
    }
}

/// Rejects a changed node address. The node must be removed in one reload and added in another.
fn check_addresses(current: &TotemConfig, new: &TotemConfig) -> Result<(), String> {
    if current.knet.is_some() {
        // `knet::check_change` checks the addresses of knet links.
        return Ok(());
    }
    let moved = current.nodes.iter().find_map(|old| {
        let same = new.nodes.iter().find(|node| node.id == old.id && node.addr != old.addr)?;
        Some((old.addr, same.addr))
    });
    let Some((old, new)) = moved else { return Ok(()) };
    base::error!(
        sub: "TOTEM",
        "new config has different address for link 0 (addr changed from {old} to {new}). Internal \
         value was NOT changed."
    );
    Err("To reconfigure an interface it must be deleted and recreated. A working interface needs \
         to be available to corosync at all times"
        .into())
}
