//! Connects a [`Group`] to corosync's CPG service, and reads node names from cmap.
//!
//! ```ignore
//! let (mut wire, mut group) = Wire::connect("attrd", true)?;
//! lp.add(wire.fd(), CLUSTER, Interest::READ)?;
//! wire.join()?;
//! // readable:
//! for event in wire.dispatch(&mut group)? { … }
//! // after anything that may have sent:
//! wire.flush(&mut group)?;
//! ```
//!
//! Source: `spec/pacemaker-cluster.md` §1.1, §2.1.

use std::collections::BTreeMap;
use std::os::fd::BorrowedFd;
use std::time::Duration;

use base::NodeId;
use corosync_client::cmap::{Cmap, Value};
use corosync_client::cpg::{self, Cpg};
use corosync_client::{CsError, retry};

use super::election::Age;
use super::group::{Address, Event, Group};

/// Retries while corosync is busy: five minutes in total, enough for a large ring to form.
const TRIES: u32 = 6000;
/// The delay between retries.
const PAUSE: Duration = Duration::from_millis(50);

/// The nodes in corosync's configuration.
#[derive(Clone, Debug, Default)]
pub struct NodeList {
    /// Names by id.
    pub names: BTreeMap<NodeId, String>,
    /// How many nodes are configured: by the list, or by `quorum.expected_votes`.
    pub n_configured: Option<usize>,
    /// `last_man_standing`, or a quorum device with `lms`.
    pub minority_may_have_quorum: bool,
    /// `totem.cluster_name`.
    pub cluster_name: Option<String>,
}

impl NodeList {
    /// Reads the list from cmap.
    pub fn read() -> Result<NodeList, CsError> {
        let mut cmap = retry(TRIES, PAUSE, Cmap::connect)?;
        let entries: BTreeMap<String, Value> = cmap.entries("nodelist.")?.into_iter().collect();
        let mut list = NodeList::from_entries(&entries);
        if list.n_configured.is_none() {
            let votes = match cmap.get("quorum.expected_votes") {
                Ok(value) => value
                    .as_i128()
                    .or_else(|| value.as_str().and_then(|text| text.trim().parse().ok())),
                Err(_) => None,
            };
            list.n_configured = votes.and_then(|votes| usize::try_from(votes).ok());
        }
        list.minority_may_have_quorum =
            cmap.get("quorum.last_man_standing").is_ok_and(|it| it.as_i128() == Some(1))
                || cmap.get_str("quorum.device.net.algorithm")?.is_some_and(|it| it == "lms");
        list.cluster_name = cmap.get_str("totem.cluster_name")?.filter(|name| !name.is_empty());
        Ok(list)
    }

    /// Builds the list from the cmap keys below `nodelist.`.
    pub fn from_entries(entries: &BTreeMap<String, Value>) -> NodeList {
        let mut list = NodeList::default();
        for at in 0.. {
            let key = |field: &str| format!("nodelist.node.{at}.{field}");
            let known = ["ring0_addr", "nodeid", "name"]
                .iter()
                .any(|field| entries.contains_key(&key(field)));
            if !known {
                break;
            }
            list.n_configured = Some(at + 1);
            let id = entries
                .get(&key("nodeid"))
                .and_then(Value::as_i128)
                .and_then(|id| u32::try_from(id).ok())
                .and_then(NodeId::from_wire);
            let text = |field: &str| entries.get(&key(field)).and_then(Value::as_str);
            let name = text("name").or_else(|| text("ring0_addr").filter(|addr| !is_address(addr)));
            if let (Some(id), Some(name)) = (id, name) {
                list.names.insert(id, name.to_owned());
            }
        }
        list
    }
}

/// IP addresses are not used as node names.
fn is_address(text: &str) -> bool {
    text.contains(':')
        || (text.split('.').count() == 4 && text.split('.').all(|part| part.parse::<u32>().is_ok()))
}

/// The time limit for one [`Wire::dispatch`], so that other event sources are not starved.
const PASS_MAX: Duration = Duration::from_millis(20);
/// The approximate limit on events for one dispatch.
const EVENTS_MAX: usize = 64;

/// A CPG event that has not been applied to the [`Group`] yet.
pub struct CpgEvent(cpg::Event);

/// The CPG connection.
pub struct Wire {
    cpg: Cpg,
    name: Vec<u8>,
    lost: bool,
    /// The memberships that have not been taken. `None` unless the daemon follows them.
    rings: Option<Vec<Vec<NodeId>>>,
}

/// Repeats a call while the engine is busy, as it is until a new ring has formed.
pub(crate) fn patiently<T>(mut call: impl FnMut() -> Result<T, CsError>) -> Result<T, CsError> {
    retry(TRIES, PAUSE, || {
        qb::progress::step();
        call()
    })
}

impl Wire {
    /// Connects to corosync. `group` is the CPG group's name (`attrd`, `cib`, …). With `autoreap`,
    /// this group is the only source of membership, and peers that leave it are removed from the
    /// peer cache.
    pub fn connect(group: &str, autoreap: bool) -> Result<(Wire, Group), CsError> {
        let mut cpg = patiently(Cpg::connect)?;
        let node = cpg.local_get()?;
        let list = NodeList::read().unwrap_or_default();
        let own_name = list.names.get(&node).cloned().unwrap_or_else(host_name);
        let own = Address { node, pid: std::process::id() };
        let mut core = Group::new(own, &own_name, autoreap);
        core.set_names(list.names);
        // Upstream includes the terminating NUL in the name.
        let mut name = group.as_bytes().to_vec();
        name.push(0);
        Ok((Wire { cpg, name, lost: false, rings: None }, core))
    }

    /// Keeps the ring's memberships for [`take_rings`](Self::take_rings). Call it before the join.
    pub fn follow_rings(&mut self) {
        self.rings = Some(Vec::new());
    }

    /// The members of each ring since the last call, including nodes that are not in the group.
    pub fn take_rings(&mut self) -> Vec<Vec<NodeId>> {
        self.rings.as_mut().map(std::mem::take).unwrap_or_default()
    }

    pub fn join(&mut self) -> Result<(), CsError> {
        let flags = if self.rings.is_some() { cpg::DELIVER_INITIAL_TOTEM_CONF } else { 0 };
        let (cpg, name) = (&mut self.cpg, &self.name);
        patiently(|| cpg.join(name, flags))
    }

    pub fn leave(&mut self) {
        if let Err(error) = self.cpg.leave() {
            base::debug!("Leaving the group: {error}");
        }
    }

    /// Readable when there is something to [`dispatch`](Self::dispatch).
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.cpg.fd()
    }

    /// Applies pending CPG events to `group` and returns the results. Events left after
    /// [`PASS_MAX`] keep [`fd`](Self::fd) readable. An error means that the connection is lost.
    pub fn dispatch(&mut self, group: &mut Group) -> Result<Vec<Event>, CsError> {
        let mut events = Vec::new();
        let began = qb::mainloop::now();
        loop {
            if events.len() >= EVENTS_MAX || qb::mainloop::now().since(began) >= PASS_MAX {
                return Ok(events);
            }
            qb::progress::step();
            match self.receive() {
                Ok(Some(arrival)) => events.extend(self.apply(arrival, group)),
                Ok(None) => return Ok(events),
                Err(error) if events.is_empty() => return Err(error),
                Err(_) => return Ok(events),
            }
        }
    }

    /// Receives one event without applying it, so that the caller can handle other input before
    /// [`apply`](Self::apply). An error means that the connection is lost.
    pub fn receive(&mut self) -> Result<Option<CpgEvent>, CsError> {
        loop {
            match self.cpg.dispatch() {
                Ok(Some(cpg::Event::TotemConfchg { members, .. })) => {
                    if let Some(rings) = &mut self.rings {
                        rings.push(members);
                    }
                }
                Ok(Some(event)) => return Ok(Some(CpgEvent(event))),
                Ok(None) => return Ok(None),
                Err(error) if is_busy(error) => return Ok(None),
                Err(error) => {
                    self.lost = true;
                    return Err(error);
                }
            }
        }
    }

    /// Applies an event from [`receive`](Self::receive) to `group`.
    pub fn apply(&mut self, arrival: CpgEvent, group: &mut Group) -> Vec<Event> {
        match arrival.0 {
            cpg::Event::Deliver { node, message, .. } => {
                self.learn_name(group, node);
                group.deliver(node, &message)
            }
            cpg::Event::Confchg { members, left, .. } => {
                for member in &members {
                    self.learn_name(group, member.node);
                }
                let addresses = |list: &[cpg::Member]| -> Vec<Address> {
                    list.iter().map(|m| Address { node: m.node, pid: m.pid }).collect()
                };
                let down = left.iter().filter(|member| member.reason == cpg::Reason::NodeDown);
                group.nodes_down(&down.map(|member| member.node).collect::<Vec<_>>());
                group.confchg(qb::mainloop::now(), &addresses(&members), &addresses(&left))
            }
            cpg::Event::TotemConfchg { .. } => Vec::new(),
        }
    }

    pub fn is_lost(&self) -> bool {
        self.lost
    }

    /// Marks the connection as lost after an eviction from the group.
    pub fn evicted(&mut self) {
        self.lost = true;
    }

    /// Rereads the nodelist for an unknown node, which may have been added since.
    fn learn_name(&self, group: &mut Group, node: NodeId) {
        if group.name_of(node).is_none()
            && let Ok(list) = NodeList::read()
            && list.names.contains_key(&node)
        {
            group.set_names(list.names);
        }
    }

    /// Sends queued messages until corosync is busy.
    pub fn flush(&mut self, group: &mut Group) {
        let cpg = &mut self.cpg;
        let mut lost = false;
        group.flush(qb::mainloop::now(), |bytes| match cpg.mcast(&[bytes]) {
            Ok(()) => true,
            Err(error) => {
                lost |= !is_busy(error);
                false
            }
        });
        self.lost |= lost;
    }
}

fn is_busy(error: CsError) -> bool {
    error == CsError::TRY_AGAIN || error == CsError::QUEUE_FULL
}

pub use base::paths::host_name;

/// CPU time of this process, as elections compare it: seconds and microseconds.
pub fn cpu_time() -> Age {
    let spent = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    (u64::try_from(spent.tv_sec).unwrap_or(0), u64::try_from(spent.tv_nsec / 1000).unwrap_or(0))
}

/// Reads the monotonic clock and the wall clock.
pub fn now() -> base::Now {
    base::Now {
        mono: qb::mainloop::now(),
        unix_seconds: i64::try_from(unix_seconds()).unwrap_or(i64::MAX),
    }
}

/// Seconds since 1970.
pub fn unix_seconds() -> u64 {
    std::time::SystemTime::now()
        .duration_since(std::time::UNIX_EPOCH)
        .map_or(0, |since| since.as_secs())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_come_from_the_list_but_never_from_addresses() {
        let text = |text: &str| Value::Str(text.to_owned());
        let entries: BTreeMap<String, Value> = [
            ("nodelist.node.0.nodeid", Value::U32(1)),
            ("nodelist.node.0.name", text("a")),
            ("nodelist.node.0.ring0_addr", text("10.0.0.1")),
            ("nodelist.node.1.nodeid", Value::U32(2)),
            ("nodelist.node.1.ring0_addr", text("host-b")),
            ("nodelist.node.2.nodeid", Value::U32(3)),
            ("nodelist.node.2.ring0_addr", text("10.0.0.3")),
            ("nodelist.node.4.nodeid", Value::U32(5)),
        ]
        .into_iter()
        .map(|(key, value)| (key.to_owned(), value))
        .collect();
        let list = NodeList::from_entries(&entries);
        assert_eq!(list.n_configured, Some(3));
        let names: Vec<_> = list.names.iter().map(|(id, name)| (id.0, name.as_str())).collect();
        assert_eq!(names, [(1, "a"), (2, "host-b")]);
        assert!(is_address("fe80::1") && !is_address("a.b.c.d"));
    }
}
