//! The daemon's connections to corosync.

use std::collections::{BTreeSet, VecDeque};
use std::os::fd::BorrowedFd;
use std::time::Duration;

use ais::Stamp;
use ais::ids::Process;
use ais::protocol::members::Identity;
use ais::replica::{ClusterInput, Configuration, Ring};
use base::NodeId;
use corosync_client::cmap::{self, Cmap};
use corosync_client::cpg::{self, Cpg};
use corosync_client::quorum::{self, Quorum};
use corosync_client::{CsError, TRACK_CHANGES, TRACK_CURRENT, retry};
use rustix::time::{ClockId, clock_gettime};

/// The name of the daemons' CPG group.
const GROUP: &[u8] = b"ais";
/// The most messages to read in one turn of the loop.
const BATCH: usize = 256;

/// The time in nanoseconds.
pub(crate) fn read_clock(clock: ClockId) -> i64 {
    let time = clock_gettime(clock);
    time.tv_sec.saturating_mul(1_000_000_000).saturating_add(time.tv_nsec)
}

const TWO_NODE: &str = "runtime.votequorum.two_node";

/// Retries a call for 30 s while the engine forms a ring.
fn with_retries<T>(call: impl FnMut() -> Result<T, CsError>) -> Result<T, CsError> {
    retry(600, Duration::from_millis(50), call)
}

pub(crate) struct Engine {
    cpg: Cpg,
    quorum: Quorum,
    cmap: Cmap,
    /// The last argument of [`Engine::publish_fencing`].
    has_fencing: Option<bool>,
    pub process: Process,
    booted: Stamp,
    /// Messages that the engine has not accepted yet.
    unsent: VecDeque<Vec<u8>>,
}

impl Engine {
    pub fn connect() -> Result<Engine, CsError> {
        let (mut cpg, mut quorum) = (Cpg::connect()?, Quorum::connect()?);
        let mut cmap = Cmap::connect()?;
        let changes =
            cmap::TRACK_ADD_EVENTS | cmap::TRACK_DELETE_EVENTS | cmap::TRACK_MODIFY_EVENTS;
        with_retries(|| cmap.track("nodelist.", changes | cmap::TRACK_PREFIX))?;
        with_retries(|| cmap.track(TWO_NODE, changes))?;
        let process = Process { node: with_retries(|| cpg.local_get())?, pid: std::process::id() };
        with_retries(|| quorum.track_start(TRACK_CURRENT | TRACK_CHANGES))?;
        with_retries(|| cpg.join(GROUP, cpg::DELIVER_INITIAL_TOTEM_CONF))?;
        let booted = Stamp(read_clock(ClockId::Realtime) - read_clock(ClockId::Boottime));
        Ok(Engine {
            cpg,
            quorum,
            cmap,
            has_fencing: None,
            process,
            booted,
            unsent: VecDeque::new(),
        })
    }

    pub fn fds(&self) -> [BorrowedFd<'_>; 3] {
        [self.cpg.fd(), self.quorum.fd(), self.cmap.fd()]
    }

    pub fn configuration(&mut self) -> Result<Configuration, CsError> {
        let (cmap, node) = (&mut self.cmap, self.process.node);
        let own = with_retries(|| cmap.get_u32("nodelist.local_node_pos"))?;
        let mut text = |key: String| with_retries(|| cmap.get_str(&key));
        let name = own.map(|own| text(format!("nodelist.node.{own}.name"))).transpose()?.flatten();
        // The value looks like `r(0) ip(10.0.0.1) r(1) ip(10.0.1.1)`.
        let links = text(format!("runtime.members.{node}.ip"))?.unwrap_or_default();
        let address = links.split("ip(").nth(1).and_then(|rest| rest.split(')').next());
        let identity = Identity {
            name: name.unwrap_or_else(base::paths::host_name),
            address: address.unwrap_or_default().to_owned(),
            booted: self.booted,
        };
        let entries = with_retries(|| cmap.entries("nodelist.node."))?;
        let ids = entries.iter().filter(|(key, _)| key.ends_with(".nodeid"));
        let ids = ids.filter_map(|(_, id)| NodeId::from_wire(id.as_i128()?.try_into().ok()?));
        let nodes: BTreeSet<NodeId> = ids.collect();
        let is_two_node = match with_retries(|| cmap.get(TWO_NODE)) {
            Err(CsError::NOT_EXIST) => false,
            value => value?.as_i128() == Some(1),
        };
        let has_quorum_provider = self.quorum.has_provider();
        Ok(Configuration { identity, nodes, has_quorum_provider, is_two_node })
    }

    /// Passes on the pending events of the connection with this index in [`Self::fds`].
    pub fn dispatch(
        &mut self,
        index: u64,
        mut handle: impl FnMut(ClusterInput<'_>),
    ) -> Result<(), CsError> {
        match index {
            0 => self.dispatch_group(handle)?,
            1 => {
                while let Some(event) = self.quorum.dispatch()? {
                    if let quorum::Event::Quorum { quorate, ring, .. } = event
                        && self.quorum.has_provider()
                    {
                        handle(ClusterInput::Quorum { ring: ring.seq, is_quorate: quorate });
                    }
                }
            }
            _ => {
                while self.cmap.dispatch()?.is_some() {}
                handle(ClusterInput::Configuration(self.configuration()?));
            }
        }
        Ok(())
    }

    /// Without fencing, the holders of locks need the ring's timeouts to end, so the host must not
    /// report the death of its engine.
    pub(crate) fn publish_fencing(&mut self, is_enabled: bool) -> Result<(), CsError> {
        if self.has_fencing.replace(is_enabled) == Some(is_enabled) {
            return Ok(());
        }
        let value = cmap::Value::U32(is_enabled.into());
        with_retries(|| self.cmap.set(corosync_client::LOCKS_FENCED_KEY, &value))
    }

    fn dispatch_group(&mut self, mut handle: impl FnMut(ClusterInput<'_>)) -> Result<(), CsError> {
        for _ in 0..BATCH {
            match self.cpg.dispatch()? {
                None => break,
                Some(cpg::Event::Deliver { node, pid, message, .. }) => {
                    handle(ClusterInput::Message { from: Process { node, pid }, bytes: &message });
                }
                Some(cpg::Event::Confchg { members, .. }) => {
                    let members = members.iter().map(|it| Process { node: it.node, pid: it.pid });
                    handle(ClusterInput::Group(members.collect()));
                }
                Some(cpg::Event::TotemConfchg { ring, members }) => {
                    let members = members.into_iter().collect();
                    handle(ClusterInput::Ring(Ring { number: ring.seq, members }));
                    // Without a provider, the engine sends no quorum event for a new ring.
                    if !self.quorum.has_provider() {
                        handle(ClusterInput::Quorum { ring: ring.seq, is_quorate: true });
                    }
                }
            }
        }
        Ok(())
    }

    pub fn send(&mut self, message: Vec<u8>) {
        self.unsent.push_back(message);
    }

    /// Returns false if the engine is busy and messages remain.
    pub fn flush(&mut self) -> Result<bool, CsError> {
        while let Some(message) = self.unsent.front() {
            match self.cpg.mcast(&[message]) {
                Err(CsError::TRY_AGAIN) => return Ok(false),
                other => other?,
            }
            self.unsent.pop_front();
        }
        Ok(true)
    }
}
