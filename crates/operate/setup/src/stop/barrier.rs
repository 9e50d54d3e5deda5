//! A process group that each node joins when its Pacemaker has stopped. All members get the same
//! events in the same order, so each sees the complete group before the first one leaves it.

use std::time::{Duration, Instant};

use base::NodeId;
use corosync_client::cpg::{Cpg, DELIVER_INITIAL_TOTEM_CONF, Event};
use corosync_client::{CsError, retry};

const GROUP: &[u8] = b"quorate-stop";
/// No process can join while a ring forms. These add up to two minutes.
const JOIN_ATTEMPTS: u32 = 1200;
const JOIN_INTERVAL: Duration = Duration::from_millis(100);
/// For conditions that no event announces.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct Barrier {
    cpg: Cpg,
    pub own: NodeId,
    pub ring: Vec<NodeId>,
    arrived: Vec<NodeId>,
}

impl Barrier {
    pub fn join() -> Result<Barrier, CsError> {
        let mut cpg = Cpg::connect()?;
        let own = retry(JOIN_ATTEMPTS, JOIN_INTERVAL, || cpg.local_get())?;
        retry(JOIN_ATTEMPTS, JOIN_INTERVAL, || cpg.join(GROUP, DELIVER_INITIAL_TOTEM_CONF))?;
        Ok(Barrier { cpg, own, ring: Vec::new(), arrived: Vec::new() })
    }

    pub fn is_complete(&self) -> bool {
        !self.ring.is_empty() && self.ring.iter().all(|node| self.arrived.contains(node))
    }

    /// Follows the group until the condition holds. Returns `false` at the limit.
    pub fn follow(
        &mut self,
        limit: Duration,
        holds: impl Fn(&Barrier) -> bool,
    ) -> Result<bool, CsError> {
        let started = Instant::now();
        while !holds(self) {
            match self.cpg.dispatch()? {
                Some(Event::TotemConfchg { members, .. }) => self.ring = members,
                Some(Event::Confchg { members, .. }) => {
                    self.arrived = members.iter().map(|it| it.node).collect();
                }
                Some(Event::Deliver { .. }) => {}
                None if started.elapsed() >= limit => return Ok(false),
                None => drop(self.cpg.wait(Some(CHECK_INTERVAL))?),
            }
        }
        Ok(true)
    }
}
