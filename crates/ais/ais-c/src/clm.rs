//! `libSaClm`: cluster membership.

use std::sync::Arc;

use ais::Error;
use ais::protocol::members::{Change, Member, View};
use ais::protocol::{Notice, Outcome, Reply, Request, Topic};

use crate::boundary::{
    Name, OK, Out, Status, Version, assert_sizes, fixed, guard, required, status,
};
use crate::session::{Service, Session, export_life_cycle};
use crate::table::Table;
use crate::tracking::{Buffer, Flags, Tracks};

/// `SA_CLM_LOCAL_NODE_ID`
const LOCAL_NODE: u32 = u32::MAX;

/// `SaClmNodeAddressT`
#[repr(C)]
#[derive(Clone, Copy)]
struct Address {
    family: u32,
    length: u16,
    value: [u8; 64],
}

/// `SaClmClusterNodeT`
#[repr(C)]
#[derive(Clone, Copy)]
struct Node {
    id: u32,
    address: Address,
    name: Name,
    is_member: u32,
    booted: i64,
    initial_view: u64,
}

/// `SaClmClusterNotificationT`
#[repr(C)]
#[derive(Clone, Copy)]
struct Item {
    node: Node,
    change: u32,
}

/// `SaClmClusterNotificationBufferT`
#[repr(C)]
struct Items {
    view: u64,
    count: u32,
    items: *mut Item,
}

/// `SaClmCallbacksT`
#[repr(C)]
#[derive(Clone, Copy, Default)]
struct Callbacks {
    node_get: Option<extern "C" fn(u64, &Node, Status)>,
    track: Option<extern "C" fn(&Items, u32, Status)>,
}

assert_sizes!(Address = 72, Node = 360, Item = 368, Items = 24, Callbacks = 16);

fn item(member: &Member, change: Change) -> Item {
    let identity = &member.identity;
    let (value, length) = fixed(identity.address.as_bytes());
    // The family is 1 for IPv4 (`SA_CLM_AF_INET`) and 2 for IPv6 (`SA_CLM_AF_INET6`).
    let node = Node {
        id: member.node.0,
        address: Address { family: 1 + u32::from(identity.address.contains(':')), length, value },
        name: Name::new(identity.name.as_bytes()),
        is_member: (change != Change::Left).into(),
        booted: identity.booted.0,
        initial_view: member.since,
    };
    Item { node, change: change as u32 }
}

struct Clm {
    callbacks: Callbacks,
    tracks: Tracks,
}

impl From<Callbacks> for Clm {
    fn from(callbacks: Callbacks) -> Clm {
        Clm { callbacks, tracks: Tracks::default() }
    }
}

impl Clm {
    fn report(&self, view: u64, mut items: Vec<Item>) {
        let count = items.len() as u32;
        if let Some(callback) = self.callbacks.track {
            callback(&Items { view, count, items: items.as_mut_ptr() }, count, OK);
        }
    }
}

impl Service for Clm {
    const VERSION: Version = Version { release: b'B', major: 1, minor: 1 };

    fn sessions() -> &'static Table<Session<Clm>> {
        static SESSIONS: Table<Session<Clm>> = Table::new();
        &SESSIONS
    }

    fn deliver(session: &Arc<Session<Clm>>, notice: Notice) {
        let Notice::Members { view, changes } = notice else { return };
        let items = changes.iter().map(|it| item(&it.member, it.change)).collect();
        let has_changed = |item: &Item| item.change != Change::None as u32;
        if let Some(items) = session.service.tracks.select(&Topic::Members, items, has_changed) {
            session.service.report(view, items);
        }
    }
}

export_life_cycle!(Clm, Callbacks: saClmInitialize, saClmSelectionObjectGet, saClmDispatch, saClmFinalize);

/// Extracts the local node's id and the view, which is the current membership, from a reply.
fn view(outcome: Outcome) -> Result<(u32, View), Error> {
    match outcome? {
        Reply::View { local, view } => Ok((local.0, view)),
        _ => Err(Error::Library),
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saClmClusterTrack(
    handle: u64,
    flags: u8,
    buffer: Option<&mut Items>,
) -> Status {
    guard(|| {
        let split = buffer.map(|Items { view, count, items }| (view, Buffer { count, items }));
        let session = Session::<Clm>::get(handle)?;
        let flags = Flags::parse(flags, split.as_ref().map(|(_, buffer)| buffer))?;
        let Clm { callbacks, tracks } = &session.service;
        Error::Init.when(flags.needs_callback(split.is_some()) && callbacks.track.is_none())?;
        let (_, view) = view(tracks.start(&session, Topic::Members, Request::View, flags))?;
        let items: Vec<Item> = view.members.iter().map(|it| item(it, Change::None)).collect();
        match split {
            _ if !flags.wants_current() => Ok(()),
            None => session.defer(move |clm| clm.report(view.number, items)),
            Some((number, buffer)) => {
                *number = view.number;
                // SAFETY: the contract in `lib.rs` covers these pointers.
                unsafe { buffer.fill(&items) }
            }
        }
    })
}

#[unsafe(no_mangle)]
extern "C" fn saClmClusterTrackStop(handle: u64) -> Status {
    guard(|| Session::<Clm>::get(handle).and_then(|it| it.service.tracks.stop(&it, Topic::Members)))
}

fn find(session: &Session<Clm>, id: u32) -> Result<Option<Node>, Error> {
    let (local, view) = view(session.call(Request::View))?;
    let id = if id == LOCAL_NODE { local } else { id };
    Ok(view.members.iter().find(|it| it.node.0 == id).map(|it| item(it, Change::None).node))
}

#[unsafe(no_mangle)]
extern "C" fn saClmClusterNodeGet(
    handle: u64,
    id: u32,
    timeout: i64,
    node: Out<'_, Node>,
) -> Status {
    guard(|| {
        let (out, session) = (required(node)?, Session::<Clm>::get(handle)?);
        Error::Timeout.when(timeout == 0)?;
        out.write(find(&session, id)?.ok_or(Error::NotExist)?);
        Ok(())
    })
}

#[unsafe(no_mangle)]
extern "C" fn saClmClusterNodeGetAsync(handle: u64, invocation: u64, id: u32) -> Status {
    guard(|| {
        let session = Session::<Clm>::get(handle)?;
        let callback = session.service.callbacks.node_get.ok_or(Error::Init)?;
        let node = find(&session, id)?.ok_or(Error::NotExist);
        // Callbacks read their node argument even after an error, so they then get an empty node.
        let unknown = Member { node: Default::default(), identity: Default::default(), since: 0 };
        let unknown = item(&unknown, Change::Left).node;
        session.defer(move |_| callback(invocation, &node.unwrap_or(unknown), status(&node)))
    })
}
