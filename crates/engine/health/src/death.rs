//! Verifies a host's report that its engine has ended, and then takes that node out of the ring.
//!
//! Each run of an engine has a random secret, and announces its digest in the ring. The report is
//! that secret, which leaves the host only after the run has ended. It therefore needs no key, and
//! is worthless against any other run.
//!
//! Source: `spec/engine-death.md`.

use std::collections::BTreeMap;

use base::{NodeId, Time};
use ring::digest::{SHA256, digest};
use totem::{Admission, ConfigKind, Guarantee, Output, Srp};

/// The Totem group of the announcements.
const GROUP: &[u8] = b"quorate-run";
const MAGIC: &[u8] = b"QUORDEAD";
const SECRET_LEN: usize = 32;
pub const REPORT_LEN: usize = MAGIC.len() + size_of::<u32>() + SECRET_LEN;

/// The node that a datagram reports as dead, if it has the form of a report.
pub fn subject(datagram: &[u8]) -> Option<NodeId> {
    let body = datagram.strip_prefix(MAGIC).filter(|_| datagram.len() == REPORT_LEN)?;
    Some(NodeId(u32::from_be_bytes(*body.first_chunk()?)))
}

/// This run of the engine, and those of the other members.
pub struct Runs {
    me: NodeId,
    report: Vec<u8>,
    /// Whether the current ring has this run's digest.
    is_announced: bool,
    digests: BTreeMap<NodeId, [u8; 32]>,
}

/// Omits the secret.
impl std::fmt::Debug for Runs {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.recipients()).finish()
    }
}

impl Runs {
    /// `secret` must come from the system's random source.
    pub fn new(me: NodeId, secret: [u8; SECRET_LEN]) -> Runs {
        let report = [MAGIC, &me.0.to_be_bytes(), &secret].concat();
        Runs { me, report, is_announced: false, digests: BTreeMap::new() }
    }

    /// The datagram to send after this run has ended, and never before.
    pub fn report(&self) -> &[u8] {
        &self.report
    }

    /// The members that understand a report. Any other would log it as an invalid packet.
    pub fn recipients(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.digests.keys().copied()
    }

    /// Call this with each output of the ring.
    pub fn handle_input(&mut self, output: &Output) {
        match output {
            // A node that has restarted is missing here, even if it is in the next ring.
            Output::Config(change) if change.kind == ConfigKind::Transitional => {
                self.digests.retain(|node, _| change.members.contains(node));
                self.is_announced = false;
            }
            Output::Deliver(it) if it.from != self.me && it.groups.contains(GROUP) => {
                self.digests.extend(it.payload.first_chunk().map(|digest| (it.from, *digest)));
            }
            _ => {}
        }
    }

    /// Announces this run once in each ring. Drain the outputs of `ring` afterwards.
    pub fn announce(&mut self, now: Time, ring: &mut Srp) {
        let is_open = ring.state() == totem::State::Operational && !ring.waiting_trans_ack();
        if is_open && !self.is_announced && ring.members().len() > 1 {
            let mut payload = digest(&SHA256, &self.report).as_ref().to_vec();
            let admission = ring.multicast(now, Guarantee::Agreed, GROUP, &mut payload);
            self.is_announced = matches!(admission, Admission::Room(_));
        }
    }

    /// Returns the dead node if the report counts. Drain the outputs of `ring` before, because they
    /// may end the reported run's membership, and afterwards.
    pub fn handle_packet(&mut self, now: Time, ring: &mut Srp, datagram: &[u8]) -> Option<NodeId> {
        let node = subject(datagram)?;
        let is_genuine = self.digests.get(&node)? == digest(&SHA256, datagram).as_ref();
        (is_genuine && ring.fail_member(now, node)).then(|| {
            self.digests.remove(&node);
            node
        })
    }
}
