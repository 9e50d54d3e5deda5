//! The state machine above the ring: the services, their synchronisation and the map (cmap). It
//! takes [`Input`]s and the time, and returns [`Output`]s. It has no sockets, files or clock; those
//! belong to its caller, the *shell* (normally [`crate::daemon`]).
//!
//! Reading order: [`Input`], [`context`], [`sync`], then [`crate::services`].
//!
//! Source: `spec/corosync-services.md` §1–§4.

pub mod context;
mod environment;
mod input;
mod legacy_keys;
mod propagate;
mod reload;
mod requests;
pub mod sync;
mod table;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use base::log::Priority;
use base::{NodeId, Time};

pub use crate::services::mon::Sample;
pub use context::{
    Counters, CryptoPhase, Ctx, GROUP_SERVICES, GROUP_SYNC, GROUP_YKD, Output, Watchdog, exec_id,
};
pub use environment::{Environment, LinkStatus, NoEnvironment, NodeStatus};
pub use input::Input;
pub use requests::Admission;
use table::services_prefix;
pub use table::{SERVICES, ServiceId, ServiceInfo, info};

use crate::cmap::{Map, Value};
use crate::ring::RingId;
use crate::services::cfg::Cfg;
use crate::services::cmap::Cmap;
use crate::services::cpg::Cpg;
use crate::services::mon::Mon;
use crate::services::pload::Pload;
use crate::services::quorum::Quorum;
use crate::services::votequorum::Votequorum;
use crate::services::wd::Wd;
use crate::services::ykd::{self, Ykd};
use crate::wire::Fields;
use sync::{Step, Sync};

/// The output queue shrinks to this capacity when it is drained.
const OUTPUTS_KEPT: usize = 64;

/// One client connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ConnId(pub u64);

impl fmt::Display for ConnId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}", self.0)
    }
}

/// A membership change from the ring.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Membership {
    pub ring: RingId,
    pub members: Vec<NodeId>,
    /// Nodes that left since the last regular membership.
    pub left: Vec<NodeId>,
    pub joined: Vec<NodeId>,
    /// A transitional membership contains only the survivors of the old ring.
    pub is_transitional: bool,
}

impl Membership {
    /// The transitional and regular changes that Totem would deliver when `survivors` move from a
    /// ring of `before` to a ring of `members`. Used by simulations.
    pub fn changes(
        ring: RingId,
        before: &[NodeId],
        survivors: &[NodeId],
        members: &[NodeId],
    ) -> [Membership; 2] {
        let others =
            |all: &[NodeId]| all.iter().filter(|node| !survivors.contains(node)).copied().collect();
        let change = |members: &[NodeId], left, joined, is_transitional| Membership {
            ring,
            members: members.to_vec(),
            left,
            joined,
            is_transitional,
        };
        [
            change(survivors, others(before), Vec::new(), true),
            change(members, Vec::new(), others(members), false),
        ]
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("Service engine '{service}' failed to load for reason '{reason}'")]
pub struct LoadError {
    pub service: &'static str,
    pub reason: String,
}

pub struct Engine {
    me: NodeId,
    map: Map,
    sync: Sync,
    is_syncing: bool,
    is_ipc_allowed: bool,
    counters: Counters,
    conns: BTreeMap<ConnId, ServiceId>,
    out: VecDeque<Output>,
    cmap: Cmap,
    cfg: Cfg,
    cpg: Cpg,
    quorum: Quorum,
    votequorum: Option<Votequorum>,
    ykd: Option<Ykd>,
    mon: Mon,
    pload: Pload,
    wd: Wd,
    is_reloading: bool,
    /// When the keys with Corosync 2.x names were last refreshed.
    legacy_keys_at: Option<Time>,
}

/// Builds a [`Ctx`]. This is a macro so that it borrows individual fields only.
macro_rules! ctx {
    ($engine:expr, $now:expr) => {
        &mut Ctx {
            now: $now,
            me: $engine.me,
            map: &mut $engine.map,
            out: &mut $engine.out,
            counters: &mut $engine.counters,
        }
    };
}
pub(crate) use ctx;

impl Engine {
    pub fn new(me: NodeId, map: Map) -> Engine {
        Engine {
            me,
            map,
            sync: Sync::default(),
            is_syncing: true,
            is_ipc_allowed: false,
            counters: Counters::default(),
            conns: BTreeMap::new(),
            out: VecDeque::new(),
            cmap: Cmap::default(),
            cfg: Cfg::default(),
            cpg: Cpg::default(),
            quorum: Quorum::new(false),
            votequorum: None,
            ykd: None,
            mon: Mon::default(),
            pload: Pload::default(),
            wd: Wd::default(),
            is_reloading: false,
            legacy_keys_at: None,
        }
    }

    pub fn map(&self) -> &Map {
        &self.map
    }

    /// Lets the shell change the map. It must pass [`Input::MapChanged`] afterwards.
    pub fn map_mut(&mut self) -> &mut Map {
        &mut self.map
    }

    pub fn handle_input(&mut self, now: Time, input: Input<'_>) {
        match input {
            Input::Membership { change, ip_text } => self.on_membership(now, change, ip_text),
            Input::Delivery { from, group, payload, swapped } => {
                self.on_delivery(now, from, group, payload, swapped)
            }
            Input::Connect { conn, service } => self.on_connect(conn, service),
            Input::Disconnect(conn) => self.on_disconnect(now, conn),
            Input::Request { env, conn, bytes, admission } => {
                self.on_request(now, env, conn, bytes, admission)
            }
            Input::ZeroCopy { conn, bytes, admission } => {
                self.on_zero_copy(now, conn, bytes, admission)
            }
            Input::Reload { read, check } => self.on_reload(now, read, check),
            Input::CryptoLoaded => self.on_crypto_loaded(now),
            Input::LogsReopened { conn, succeeded } => self.on_logs_reopened(now, conn, succeeded),
            Input::Stats(env) => self.cmap.handle_stats(ctx!(self, now), env),
            Input::StatsKey { key, value, is_new } => self.on_stats_key(now, key, value, is_new),
            Input::Sample(sample) => self.on_sample(now, sample),
            Input::MapChanged => self.propagate(now),
            Input::Exit => self.on_exit(now),
        }
    }

    /// Call this until it returns `None` after every input and timeout.
    pub fn poll_output(&mut self) -> Option<Output> {
        let output = self.out.pop_front();
        if output.is_none() && self.out.capacity() > OUTPUTS_KEPT {
            self.out.shrink_to(OUTPUTS_KEPT);
        }
        output
    }

    /// Clients may connect once the first synchronisation is complete.
    pub fn is_ipc_allowed(&self) -> bool {
        self.is_ipc_allowed
    }

    pub fn is_syncing(&self) -> bool {
        self.is_syncing
    }

    pub fn is_quorate(&self) -> bool {
        self.quorum.is_quorate()
    }

    /// Whether the partition is quorate, and stays so without a member. Without votequorum, that is
    /// not known.
    pub fn keeps_quorum_without(&self, node: NodeId) -> bool {
        self.is_quorate() && self.votequorum.as_ref().is_some_and(|it| it.can_spare(node))
    }

    /// Whether a process of a member is in a CPG group.
    pub fn has_process(&self, node: NodeId, group: &[u8]) -> bool {
        self.cpg.has_process(node, group)
    }

    /// Names an invariant that does not hold. Only tests call this: a faulty peer can break one,
    /// and that must not end the daemon.
    pub fn broken_invariant(&self) -> Option<&'static str> {
        if self.is_syncing {
            return None;
        }
        let votes = || self.votequorum.as_ref()?.broken_invariant(self.is_quorate());
        self.cpg.broken_invariant().or_else(votes)
    }

    pub fn members(&self) -> &[NodeId] {
        self.sync.members()
    }

    /// The highest expected votes so far, which the shell must store. `None` if
    /// `expected_votes_tracking` is off.
    pub fn tracked_expected_votes(&self) -> Option<u32> {
        self.votequorum.as_ref()?.tracked_expected_votes()
    }

    /// Loads all services. `tracked_expected_votes` is the value of [`Engine::tracked_expected_votes`] that the
    /// previous run stored.
    ///
    /// # Errors
    /// A service failed to load. The engine must not be used afterwards.
    pub fn load(&mut self, now: Time, tracked_expected_votes: u32) -> Result<(), LoadError> {
        for key in ["runtime.blackbox.dump_flight_data", "runtime.blackbox.dump_state"] {
            self.map.put(key, "no".into());
        }
        self.map.put("runtime.force_gather", "no".into());
        for id in [
            ServiceId::Cmap,
            ServiceId::Cfg,
            ServiceId::Cpg,
            ServiceId::Pload,
            ServiceId::Mon,
            ServiceId::Wd,
        ] {
            match id {
                ServiceId::Mon => self.mon.load(ctx!(self, now)),
                ServiceId::Wd => self.wd.load(ctx!(self, now)),
                _ => {}
            }
            self.announce(now, id);
        }
        self.load_quorum(now, tracked_expected_votes)?;
        // Discard the initial changes: the services have just read the map, and there are no
        // trackers yet.
        self.map.take_changes();
        self.propagate(now);
        Ok(())
    }

    fn load_quorum(&mut self, now: Time, tracked_expected_votes: u32) -> Result<(), LoadError> {
        if let Some(provider) = self.map.get_text("quorum.provider") {
            ctx!(self, now).notice("QUORUM", format!("Using quorum provider {provider}"));
            if provider == "corosync_ykd" {
                self.quorum = Quorum::new(true);
                self.ykd = Some(Ykd::new(self.me));
                self.announce(now, ServiceId::Quorum);
                return Ok(());
            }
            let loaded = if provider == "corosync_votequorum" {
                self.quorum = Quorum::new(true);
                Votequorum::load(ctx!(self, now), tracked_expected_votes)
            } else {
                Err("Invalid quorum provider".into())
            };
            let votequorum = loaded.map_err(|reason| {
                ctx!(self, now).log(Priority::Crit, "QUORUM", || {
                    format!("Quorum provider: {provider} failed to initialize.")
                });
                LoadError { service: "corosync_quorum", reason }
            })?;
            self.votequorum = Some(votequorum);
            self.publish_quorum(now);
            self.announce(now, ServiceId::Votequorum);
        }
        self.announce(now, ServiceId::Quorum);
        Ok(())
    }

    /// Creates a loaded service's cmap keys, logs it and reports it to the shell.
    fn announce(&mut self, now: Time, id: ServiceId) {
        let Some(info) = info(id) else { return };
        let number = id as usize;
        let base = format!("internal_configuration.service.{number}");
        self.map.put(&format!("{base}.name"), info.name.into());
        self.map.put(&format!("{base}.ver"), Value::U32(0));
        let base = services_prefix(info);
        self.map.put(&format!("{base}.service_id"), Value::U16(number as u16));
        for function in 0..info.functions {
            self.map.put(&format!("{base}.{function}.tx"), Value::U64(0));
            self.map.put(&format!("{base}.{function}.rx"), Value::U64(0));
        }
        let ctx = ctx!(self, now);
        ctx.notice("SERV", format!("Service engine loaded: {} [{number}]", info.title));
        ctx.out.push_back(Output::Loaded { service: id });
    }

    pub fn is_loaded(&self, id: ServiceId) -> bool {
        id != ServiceId::Votequorum || self.votequorum.is_some()
    }

    /// The loaded services, in the order they are unloaded.
    pub fn unload_order(&self) -> Vec<&'static ServiceInfo> {
        let mut order: Vec<&ServiceInfo> =
            SERVICES.iter().filter(|service| self.is_loaded(service.id)).collect();
        order.sort_by_key(|service| (service.id != ServiceId::Votequorum, service.id));
        order
    }

    // --- From the ring ---

    fn on_membership(
        &mut self,
        now: Time,
        change: &Membership,
        ip_text: &dyn Fn(NodeId) -> String,
    ) {
        self.is_syncing = true;
        for node in &change.left {
            self.map.put(&format!("runtime.members.{node}.status"), "left".into());
        }
        for node in &change.joined {
            self.member_joined(*node, ip_text);
        }
        if let Some(service) = self.sync.interrupt()
            && service == ServiceId::Cpg as u32
        {
            self.cpg.sync_abort();
        }
        if change.is_transitional {
            self.sync.set_transitional(&change.members);
        } else {
            self.start_sync(now, change);
        }
        self.propagate(now);
    }

    fn member_joined(&mut self, node: NodeId, ip_text: &dyn Fn(NodeId) -> String) {
        let base = format!("runtime.members.{node}");
        let count = self.map.get_u32(&format!("{base}.join_count"));
        if count.is_none() {
            self.map.put(&format!("{base}.ip"), Value::text(ip_text(node)));
        }
        let count = count.unwrap_or(0).wrapping_add(1);
        self.map.put(&format!("{base}.join_count"), Value::U32(count));
        self.map.put(&format!("{base}.status"), "joined".into());
    }

    fn start_sync(&mut self, now: Time, change: &Membership) {
        let services: Vec<u32> = {
            let mut ids: Vec<u32> = SERVICES
                .iter()
                .filter(|service| service.syncs && self.is_loaded(service.id))
                .map(|service| service.id as u32)
                .collect();
            ids.sort_unstable();
            ids
        };
        if let Some(ykd) = &mut self.ykd {
            let state = ykd.configuration(&change.members);
            self.quorum.set_quorum(ctx!(self, now), &change.members, false, change.ring);
            self.out.push_back(Output::Send { group: GROUP_YKD, payload: state });
        }
        let build = self.sync.start(&change.members, change.ring, &services);
        self.out.push_back(Output::Send { group: GROUP_SYNC, payload: build });
        let trans = self.sync.transitional().to_vec();
        let (members, ring) = (&change.members, change.ring);
        self.cmap.sync_init(&self.map);
        self.cpg.sync_init(&trans, members, ring);
        self.quorum.sync_init(ctx!(self, now), &trans, members, ring);
        if let Some(votequorum) = &mut self.votequorum {
            votequorum.sync_init(ctx!(self, now), members, ring);
        }
    }

    fn on_delivery(
        &mut self,
        now: Time,
        from: NodeId,
        group: &[u8],
        payload: &[u8],
        swapped: bool,
    ) {
        let message = Fields::from_peer(payload, swapped);
        if group == GROUP_SYNC {
            let steps = self.sync.handle_delivery(from, &message);
            self.run_sync_steps(now, steps);
        } else if group == GROUP_SERVICES {
            self.deliver(now, from, &message);
        } else if group == GROUP_YKD {
            self.deliver_ykd(now, from, &message);
        }
        self.propagate(now);
    }

    fn deliver_ykd(&mut self, now: Time, from: NodeId, message: &Fields<'_>) {
        let Some(ykd) = &mut self.ykd else { return };
        match ykd.handle_delivery(from, message) {
            Some(ykd::Output::Send(payload)) => {
                self.out.push_back(Output::Send { group: GROUP_YKD, payload });
            }
            Some(ykd::Output::Primary) => {
                let ctx = ctx!(self, now);
                ctx.notice("YKD", "This processor is within the primary component.");
                self.quorum.set_quorum(ctx, ykd.view(), true, self.sync.ring());
            }
            None => {}
        }
    }

    /// Routes a cluster message to its service. The id has the format of [`exec_id`].
    fn deliver(&mut self, now: Time, from: NodeId, message: &Fields<'_>) {
        let Some(id) = message.i32(0).and_then(|id| u32::try_from(id).ok()) else { return };
        let (service, function) = (id >> 16, (id & 0xffff) as u16);
        let Some(info) =
            SERVICES.iter().find(|info| info.id as u32 == service && self.is_loaded(info.id))
        else {
            return;
        };
        if function >= info.functions {
            let count = info.functions;
            ctx!(self, now).log(Priority::Warning, "SERV", || {
                format!(
                    "discarded unknown message {function} for service {service} (max id {count})"
                )
            });
            return;
        }
        if let Some(count) = self.counters.rx[service as usize].get_mut(usize::from(function)) {
            *count += 1;
        }
        match info.id {
            ServiceId::Cmap => self.cmap.handle_delivery(ctx!(self, now), from, message),
            ServiceId::Cfg => self.cfg.handle_delivery(ctx!(self, now), from, function, message),
            ServiceId::Cpg => self.cpg.handle_delivery(ctx!(self, now), from, function, message),
            ServiceId::Votequorum => {
                if let Some(votequorum) = &mut self.votequorum {
                    votequorum.handle_delivery(ctx!(self, now), from, function, message);
                }
            }
            ServiceId::Pload => {
                self.pload.handle_delivery(ctx!(self, now), from, function, message)
            }
            ServiceId::Quorum | ServiceId::Mon | ServiceId::Wd => {}
        }
    }

    fn run_sync_steps(&mut self, now: Time, steps: Vec<Step>) {
        for step in steps {
            match step {
                Step::Process(service) => self.process(now, service),
                Step::Activate(service) => self.activate(now, service),
                Step::Complete => self.complete(now),
            }
        }
    }

    /// Lets a service send its state, and sends the barrier once it is done. `service` is the
    /// number of a [`ServiceId`]: 0 cmap, 2 cpg, 3 quorum, 5 votequorum.
    fn process(&mut self, now: Time, service: u32) {
        let done = match service {
            0 => {
                self.cmap.sync_process(ctx!(self, now));
                true
            }
            2 => {
                self.cpg.sync_process(ctx!(self, now));
                true
            }
            5 => match &mut self.votequorum {
                Some(votequorum) => votequorum.sync_process(ctx!(self, now)),
                None => true,
            },
            // Nothing to send, or a service that only other nodes have.
            _ => true,
        };
        if done {
            let barrier = self.sync.processed();
            self.out.push_back(Output::Send { group: GROUP_SYNC, payload: barrier });
        }
    }

    /// Lets a service apply the synchronised state. `service` is numbered as in `process`.
    fn activate(&mut self, now: Time, service: u32) {
        match service {
            0 => {
                let trans = self.sync.transitional().to_vec();
                self.cmap.sync_activate(ctx!(self, now), &trans);
            }
            2 => self.cpg.sync_activate(ctx!(self, now)),
            3 => self.quorum.sync_activate(ctx!(self, now)),
            5 => {
                if let Some(votequorum) = &mut self.votequorum {
                    votequorum.sync_activate(ctx!(self, now));
                }
                self.publish_quorum(now);
            }
            _ => {}
        }
    }

    fn complete(&mut self, now: Time) {
        self.is_syncing = false;
        self.is_ipc_allowed = true;
        ctx!(self, now)
            .notice("MAIN", "Completed service synchronization, ready to provide service.");
        self.out.push_back(Output::SyncComplete);
    }

    /// Passes votequorum's decisions on to the quorum service.
    fn publish_quorum(&mut self, now: Time) {
        let Some(votequorum) = &mut self.votequorum else { return };
        while let Some(update) = votequorum.poll_output() {
            self.quorum.set_quorum(
                ctx!(self, now),
                &update.members,
                update.is_quorate,
                update.ring,
            );
        }
    }
}

#[cfg(test)]
#[path = "tests.rs"]
pub(crate) mod tests;
