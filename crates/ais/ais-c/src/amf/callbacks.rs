//! The handles and callbacks of `libSaAmf`, the Availability Management Framework (AMF).
//!
//! A CSI (component service instance) is a workload that is assigned to a component, for example
//! as active or standby. The components that have the same CSI form its protection group.

use std::sync::Arc;

use ais::Bytes;
use ais::protocol::components::{
    Assignment, Callback, HaState, ProtectionChange, ProtectionMember,
};
use ais::protocol::{Notice, Topic};

use crate::boundary::{Name, OK, Out, Status, Version, assert_sizes, fixed, guard};
use crate::session::{Service, Session, export_life_cycle, initialize};
use crate::table::Table;
use crate::tracking::Tracks;

/// `SA_AMF_CSI_ADD_ONE`: the CSI is new to the component.
const ADD_ONE: u32 = 1;
/// `SA_AMF_CSI_TARGET_ONE`: the callback is about one CSI that the component already has.
const TARGET_ONE: u32 = 2;

/// `SaAmfHealthcheckKeyT`.
#[repr(C)]
pub struct Key {
    pub bytes: [u8; 32],
    pub len: u16,
}

/// `SaAmfCSIActiveDescriptorT`.
#[repr(C)]
#[derive(Clone, Copy)]
struct Active {
    takeover: u32,
    component: Name,
}

/// `SaAmfCSIStandbyDescriptorT`.
#[repr(C)]
#[derive(Clone, Copy)]
struct Standby {
    component: Name,
    rank: u32,
}

/// `SaAmfCSIStateDescriptorT`.
#[repr(C)]
union StateDescriptor {
    active: Active,
    standby: Standby,
}

/// `SaAmfCSIAttributeListT`.
#[repr(C)]
struct Attributes {
    /// Pairs of a name and a value.
    pairs: *mut [*mut u8; 2],
    count: u32,
}

/// `SaAmfCSIDescriptorT`.
#[repr(C)]
pub struct Descriptor {
    flags: u32,
    csi: Name,
    state: StateDescriptor,
    attributes: Attributes,
}

/// `SaAmfProtectionGroupNotificationT`: a member of a protection group, and how it has changed.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct Item {
    component: Name,
    state: u32,
    rank: u32,
    change: u32,
}

/// `SaAmfProtectionGroupNotificationBufferT`.
#[repr(C)]
pub struct Items {
    pub count: u32,
    pub items: *mut Item,
}

type ByPointer = extern "C" fn(u64, &Name, u32, &mut Descriptor);
type ByValue = extern "C" fn(u64, &Name, u32, Descriptor);
/// A callback whose only arguments are the invocation and the component's name.
type ComponentCallback = Option<extern "C" fn(u64, &Name)>;

/// `SaAmfCallbacksT`. `A` is the type of the callback that assigns a CSI: OpenAIS passes its
/// descriptor by pointer ([`ByPointer`]), and the standard by value ([`ByValue`]).
#[repr(C)]
#[derive(Clone, Copy)]
pub struct Callbacks<A> {
    pub healthcheck: Option<extern "C" fn(u64, &Name, &mut Key)>,
    pub terminate: ComponentCallback,
    pub assign: Option<A>,
    pub unassign: Option<extern "C" fn(u64, &Name, &Name, u32)>,
    pub track: Option<extern "C" fn(&Name, &mut Items, u32, Status)>,
    pub instantiate: ComponentCallback,
    pub clean_up: ComponentCallback,
}

assert_sizes!(Key = 34, StateDescriptor = 264, Descriptor = 544, Item = 272, Items = 16, Callbacks<ByValue> = 56);

impl<A> Default for Callbacks<A> {
    fn default() -> Self {
        let (healthcheck, terminate, assign, unassign, track, instantiate, clean_up) =
            Default::default();
        Callbacks { healthcheck, terminate, assign, unassign, track, instantiate, clean_up }
    }
}

#[derive(Clone, Copy)]
pub enum Assign {
    Pointer(ByPointer),
    Value(ByValue),
}

pub struct Amf {
    pub callbacks: Callbacks<Assign>,
    pub tracks: Tracks,
}

impl From<Callbacks<ByPointer>> for Amf {
    fn from(callbacks: Callbacks<ByPointer>) -> Amf {
        Amf::new(callbacks, Assign::Pointer)
    }
}

pub fn item(member: &ProtectionMember, change: ProtectionChange) -> Item {
    let (state, change) = (member.state as u32, change as u32);
    Item { component: Name::new(&member.component), state, rank: member.rank, change }
}

impl Amf {
    fn new<A>(callbacks: Callbacks<A>, form: fn(A) -> Assign) -> Amf {
        let Callbacks { healthcheck, terminate, assign, unassign, track, instantiate, clean_up } =
            callbacks;
        let assign = assign.map(form);
        let callbacks =
            Callbacks { healthcheck, terminate, assign, unassign, track, instantiate, clean_up };
        Amf { callbacks, tracks: Tracks::default() }
    }

    /// Calls the `track` callback. `members` is the size of the whole protection group; `items` may
    /// list only the members that changed.
    pub fn report(&self, csi: &[u8], mut items: Vec<Item>, members: usize) {
        let mut buffer = Items { count: items.len() as u32, items: items.as_mut_ptr() };
        if let Some(callback) = self.callbacks.track {
            callback(&Name::new(csi), &mut buffer, members as u32, OK);
        }
    }

    /// Runs a callback. Returns `None` if the program has not registered it.
    fn invoke(&self, invocation: u64, component: &Name, callback: Callback) -> Option<()> {
        let callbacks = &self.callbacks;
        match callback {
            Callback::Healthcheck { key } => {
                let (bytes, len) = fixed(&key);
                callbacks.healthcheck?(invocation, component, &mut Key { bytes, len });
            }
            Callback::Assign(assignment) => {
                assign(callbacks.assign?, invocation, component, assignment)
            }
            Callback::Unassign { csi } => {
                callbacks.unassign?(invocation, component, &Name::new(&csi), TARGET_ONE)
            }
            Callback::Terminate => callbacks.terminate?(invocation, component),
            Callback::InstantiateProxied => callbacks.instantiate?(invocation, component),
            Callback::CleanUpProxied => callbacks.clean_up?(invocation, component),
        }
        Some(())
    }
}

fn assign(callback: Assign, invocation: u64, component: &Name, assignment: Assignment) {
    let Assignment { csi, state: ha_state, attributes, takeover, active, rank } = assignment;
    let flags = if attributes.is_some() { ADD_ONE } else { TARGET_ONE };
    let string = |bytes: Bytes| [&bytes[..], &[0]].concat();
    let pairs = attributes.into_iter().flatten().map(|(name, value)| [string(name), string(value)]);
    let mut strings: Vec<[Vec<u8>; 2]> = pairs.collect();
    let mut pairs: Vec<_> =
        strings.iter_mut().map(|pair| pair.each_mut().map(Vec::as_mut_ptr)).collect();
    let count = pairs.len() as u32;
    let pairs = if count == 0 { std::ptr::null_mut() } else { pairs.as_mut_ptr() };
    let state = match (ha_state, Name::new(&active)) {
        (HaState::Standby, component) => StateDescriptor { standby: Standby { component, rank } },
        (_, component) => {
            StateDescriptor { active: Active { takeover: takeover as u32, component } }
        }
    };
    let mut descriptor =
        Descriptor { flags, csi: Name::new(&csi), state, attributes: Attributes { pairs, count } };
    match callback {
        Assign::Pointer(callback) => {
            callback(invocation, component, ha_state as u32, &mut descriptor)
        }
        Assign::Value(callback) => callback(invocation, component, ha_state as u32, descriptor),
    }
}

impl Service for Amf {
    const VERSION: Version = Version { release: b'B', major: 1, minor: 1 };

    fn sessions() -> &'static Table<Session<Amf>> {
        static SESSIONS: Table<Session<Amf>> = Table::new();
        &SESSIONS
    }

    fn deliver(session: &Arc<Session<Amf>>, notice: Notice) {
        let amf = &session.service;
        match notice {
            Notice::Callback { invocation, component, callback } => {
                amf.invoke(invocation, &Name::new(&component), callback);
            }
            Notice::Protection { csi, members } => {
                let count =
                    members.iter().filter(|(_, it)| *it != ProtectionChange::Removed).count();
                let all = members.iter().map(|(member, change)| item(member, *change)).collect();
                let has_changed = |item: &Item| item.change != ProtectionChange::None as u32;
                if let Some(items) =
                    amf.tracks.select(&Topic::Protection(csi.clone()), all, has_changed)
                {
                    amf.report(&csi, items, count);
                }
            }
            _ => {}
        }
    }
}

export_life_cycle!(Amf, Callbacks<ByPointer>: saAmfInitialize, saAmfSelectionObjectGet, saAmfDispatch, saAmfFinalize);

/// `saAmf.h` maps `saAmfInitialize` to this function if `SA_AMF_CSI_DESCRIPTOR_BY_VALUE` is
/// defined.
#[unsafe(no_mangle)]
extern "C" fn saAmfInitializeByValue(
    handle: Out<'_, u64>,
    callbacks: Option<&Callbacks<ByValue>>,
    version: Option<&mut Version>,
) -> Status {
    guard(|| {
        initialize(handle, Amf::new(callbacks.copied().unwrap_or_default(), Assign::Value), version)
    })
}
