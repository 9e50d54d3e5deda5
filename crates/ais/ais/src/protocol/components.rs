//! Requests and notices of the Availability Management Framework (AMF). The resource agent
//! `ocf:quorate:amf` controls a *component*, a program that uses `libSaAmf`, through the daemon on
//! its node.
//!
//! A *component service instance* (`csi`) is the workload that is assigned to a component. A
//! *proxy* is a component that registers other, *proxied* components and receives their callbacks.

use crate::ids::{Bytes, Nanos};

wire! {
    /// The numbers are those of `SaAmfHAStateT`.
    #[derive(Copy)]
    pub enum HaState {
        Active = 1,
        Standby = 2,
        Quiesced = 3,
        Quiescing = 4,
    }
}

wire! {
    /// What became of the previously active component. The numbers are those of
    /// `SaAmfCSITransitionDescriptorT`.
    #[derive(Copy)]
    pub enum Takeover {
        NewAssignment = 1,
        Quiesced = 2,
        NotQuiesced = 3,
        StillActive = 4,
    }
}

wire! {
    /// The numbers are those of `SaAmfRecommendedRecoveryT`.
    #[derive(Copy)]
    pub enum Recovery {
        None = 1,
        ComponentRestart = 2,
        ComponentFailover = 3,
        NodeSwitchover = 4,
        NodeFailover = 5,
        NodeFailfast = 6,
        ClusterReset = 7,
        ApplicationRestart = 8,
    }
}

impl Recovery {
    /// A recovery with a higher rank replaces one with a lower rank.
    pub(crate) fn rank(self) -> u8 {
        match self {
            Recovery::None => 0,
            Recovery::ComponentRestart => 1,
            Recovery::ComponentFailover => 2,
            Recovery::ApplicationRestart => 3,
            Recovery::NodeSwitchover => 4,
            Recovery::NodeFailover => 5,
            Recovery::NodeFailfast => 6,
            Recovery::ClusterReset => 7,
        }
    }
}

/// The ways in which a process can end, as bits.
pub mod exits {
    pub const ZERO: u32 = 1;
    pub const NON_ZERO: u32 = 2;
    pub const ABNORMAL: u32 = 4;
    pub const ANY: u32 = 7;
}

wire! {
    pub struct Healthcheck {
        pub key: Bytes,
        pub period: Nanos,
        /// The time that a component has for its answer.
        pub duration: Nanos,
    }
}

wire! {
    /// The parameters of a component's resource.
    #[derive(Default)]
    pub struct Definition {
        /// The name of its component service instance.
        pub csi: Bytes,
        /// The names and values of the service instance's attributes.
        pub attributes: Vec<(Bytes, Bytes)>,
        pub healthchecks: Vec<Healthcheck>,
        /// Whether several components are active for this service instance at once.
        pub is_multi_active: bool,
    }
}

wire! {
    /// A request of the resource agent.
    pub enum Control {
        /// Creates the component, or replaces it and clears its recorded failure.
        Define(Definition) = 0,
        /// Is answered once the component has registered.
        AwaitRegistration = 1,
        /// This and the next four are answered once the component has responded.
        Assign(HaState) = 2,
        Unassign = 3,
        Terminate = 4,
        InstantiateProxied = 5,
        CleanUpProxied = 6,
        Status = 7,
        /// Removes the component. Only a registration by a proxy remains.
        Forget = 8,
    }
}

wire! {
    /// A request about one component.
    pub enum ComponentRequest {
        Control(Control) = 0,
        Register { proxy: Option<Bytes> } = 1,
        Unregister { proxy: Option<Bytes> } = 2,
        /// Monitors processes: the first of `pids` and its descendants, which follow it. The
        /// component fails if one of them ends in one of the ways in `exits`.
        StartMonitor { pids: Vec<u32>, exits: u32, recovery: Recovery } = 3,
        /// Without a pid, it applies to all processes.
        StopMonitor { pid: Option<u32>, with_descendants: bool, exits: u32 } = 4,
        /// With `is_invoked`, the daemon sends [`Callback::Healthcheck`] periodically. Otherwise
        /// the component must send `ConfirmHealthcheck` periodically.
        StartHealthcheck { key: Bytes, is_invoked: bool, recovery: Recovery } = 5,
        ConfirmHealthcheck { key: Bytes, is_healthy: bool } = 6,
        StopHealthcheck { key: Bytes } = 7,
        /// Replies with the component's [`HaState`] as a number.
        HaState { csi: Bytes } = 8,
        ReportError(Recovery) = 9,
        ClearError = 10,
    }
}

wire! {
    /// A component's answer to a callback.
    pub struct Response {
        pub invocation: u64,
        pub is_ok: bool,
        /// Set by `saAmfCSIQuiescingComplete`, which follows the ordinary response to a callback
        /// that assigns [`HaState::Quiescing`].
        pub ends_quiescing: bool,
    }
}

wire! {
    /// The arguments of the callback that gives a component an HA state.
    pub struct Assignment {
        pub csi: Bytes,
        pub state: HaState,
        /// The service instance's attributes. `None` if the component already has an HA state.
        pub attributes: Option<Vec<(Bytes, Bytes)>>,
        pub takeover: Takeover,
        /// The component that is or was active.
        pub active: Bytes,
        pub rank: u32,
    }
}

wire! {
    /// A callback that a component has to respond to.
    pub enum Callback {
        Healthcheck { key: Bytes } = 0,
        Assign(Assignment) = 1,
        Unassign { csi: Bytes } = 2,
        Terminate = 3,
        InstantiateProxied = 4,
        CleanUpProxied = 5,
    }
}

wire! {
    pub struct Failure {
        pub recovery: Recovery,
        pub reason: String,
    }
}

wire! {
    pub struct ComponentStatus {
        pub is_registered: bool,
        pub state: Option<HaState>,
        pub failure: Option<Failure>,
    }
}

wire! {
    /// A member of a protection group: a component that has a service instance.
    pub struct ProtectionMember {
        pub component: Bytes,
        pub state: HaState,
        pub rank: u32,
    }
}

wire! {
    /// The numbers are those of `SaAmfProtectionGroupChangesT`.
    #[derive(Copy)]
    pub enum ProtectionChange {
        None = 1,
        Added = 2,
        Removed = 3,
        State = 4,
    }
}
