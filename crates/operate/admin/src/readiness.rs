//! Reads the nodes' [readiness](status::readiness), and asks them to check it again.

use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

use pacemaker_client::ClientError;
use pacemaker_client::attrd::{Attrd, Update, Which};
use pacemaker_client::readiness::{Part, REQUESTS, Requests};
use scheduler::model::Node;
use status::View;
use status::readiness::Readiness;

use crate::source::{CibLocation, OpenMode};

const TOOL: &str = "quorate";
/// Enough for one program that runs into its default timeout of 20 s, after a round that did.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);

/// What to check again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    Hosts,
    /// Also the fence devices, except those that have just failed.
    Devices,
    FailedDevices,
}

pub fn read_from(attrd: &mut Attrd) -> Readiness {
    Readiness::read(|name| {
        let values = attrd.query(name, None).ok().flatten().into_iter().flatten();
        values.filter_map(|(node, value)| Some((node, value?))).collect()
    })
}

fn connect(location: &CibLocation) -> Option<Attrd> {
    location.is_local().then(|| Attrd::connect(TOOL))?.ok()
}

/// The latest reports. Empty unless `location` is the running local cluster.
pub fn read(location: &CibLocation) -> Readiness {
    connect(location).map(|mut it| read_from(&mut it)).unwrap_or_default()
}

/// Raises the counters to at least `wanted`. They are stored with the DC, because this may be a
/// remote node.
fn raise(attrd: &mut Attrd, view: &View, wanted: Requests) -> Result<(), ClientError> {
    let stored = Requests::read(attrd)?;
    if stored.merge(wanted) == stored {
        return Ok(());
    }
    let value = stored.merge(wanted).to_string();
    let node = view.sched.dc.map(|dc| view.sched.nodes[dc].name.as_str());
    let update = Update { value: Some(&value), node, is_private: true, ..Update::default() };
    attrd.update(Which::Name(REQUESTS), &update)
}

/// Asks all nodes to check again. Returns the counters that their new reports reach.
pub fn request(attrd: &mut Attrd, view: &View, scope: Scope) -> Result<Requests, ClientError> {
    let (old, reports) = (Requests::read(attrd)?, read_from(attrd));
    // The counters are lost with their node, but the answers are not.
    let answers = reports.hosts.values().map(|it| it.answers);
    let answers = answers.chain(reports.fencing.values().map(|it| it.answers));
    // An attribute manager of 0.4.0 accepts the largest number from any user.
    let next = answers.fold(old.host, u64::max).checked_add(1).ok_or_else(|| {
        ClientError::Protocol(format!("the counter in {REQUESTS} cannot be raised"))
    })?;
    let from = |least| if scope >= least { next } else { 0 };
    let wanted =
        Requests { host: next, fencing: from(Scope::Devices), logins: from(Scope::FailedDevices) };
    raise(attrd, view, wanted).map(|()| wanted)
}

/// Lets the local cluster's nodes begin a round now. If that fails, they begin it a little later.
pub fn hurry(cib: &xml::Element) {
    let view = View::new(cib.clone(), status::clock::now(), None);
    _ = Attrd::connect(TOOL).and_then(|mut attrd| request(&mut attrd, &view, Scope::Hosts));
}

/// Asks all nodes to check again, and waits for their reports. If it cannot ask, all are late.
pub fn refresh(location: &CibLocation, scope: Scope) -> Readiness {
    let read = || location.open(TOOL, OpenMode::ReadOnly).and_then(|mut it| it.document());
    let Some(Ok(cib)) = location.is_local().then(read) else { return Readiness::default() };
    let view = View::new(cib, status::clock::now(), None);
    try_refresh(location, &view, scope).unwrap_or_else(|| Readiness {
        late: online(&view).map(|it| it.name.to_string()).collect(),
        ..Readiness::default()
    })
}

fn online(view: &View) -> impl Iterator<Item = &Node> {
    view.sched.nodes.iter().filter(|it| it.online && !it.unclean && !it.shutdown)
}

fn try_refresh(location: &CibLocation, view: &View, scope: Scope) -> Option<Readiness> {
    let mut attrd = connect(location)?;
    let before = read_from(&mut attrd);
    let wanted = request(&mut attrd, view, scope).ok()?;
    let end = programs::wait::until(ANSWER_TIMEOUT, Duration::from_millis(200), || {
        let mut now = read_from(&mut attrd);
        let is_late = |node: &Node, part| {
            // A node of this release that has just joined has no report yet.
            let checks = node.attrs.contains_key(cib::jobs::SUPPORT_ATTRIBUTE);
            match now.answered(&node.name, part) {
                Some(answered) => answered < wanted.of(part),
                None => {
                    checks && wanted.of(part) > 0 && before.answered(&node.name, part).is_none()
                }
            }
        };
        let awaited_for = |part| {
            let first = |node| Part::ALL.into_iter().find(|it| is_late(node, *it));
            online(view)
                .filter(|it| first(it) == Some(part))
                .map(|it| it.name.to_string())
                .collect()
        };
        (now.late, now.asking) = (awaited_for(Part::Host), awaited_for(Part::Fencing));
        let is_complete = now.late.is_empty() && now.asking.is_empty();
        // Another command may have overwritten the request.
        match is_complete || raise(&mut attrd, view, wanted).is_err() {
            true => Break(now),
            false => Continue(now),
        }
    });
    Some(end.unwrap_or_else(|late| late))
}
