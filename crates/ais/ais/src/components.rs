//! The Availability Management Framework (AMF) on one node. It passes the requests of the resource
//! agent `ocf:quorate:amf` to components as [`Callback`]s, and keeps their failures for the agent's
//! next monitor. The resource manager makes all decisions.
//!
//! A *component* is a program that is controlled through `libSaAmf`. A *proxy* is a component that
//! registers other components and receives their callbacks. A *CSI* (component service instance) is
//! the workload that is assigned to a component, for example as active or standby.
//!
//! Source: `spec/ais.md` §8.

mod component;

use std::collections::{BTreeMap, BTreeSet};

use base::Time;

use crate::error::Error;
use crate::ids::{Bytes, Session};
use crate::limits;
use crate::protocol::components::{
    Assignment, Callback, ComponentRequest, Control, HaState, Recovery, Response, Takeover,
};
use crate::protocol::{Notice, Outcome, Reply};
use crate::state::State;
use crate::state::protection::{Assignments, ProtectionGroup};
use component::{Component, Registration};

/// Identifies a request: the client's number and the call number.
pub(crate) type Caller = (u64, u64);

pub(crate) enum Action {
    Reply(Caller, Outcome),
    /// Queues a notice for the client with this number.
    Notify(u64, Notice),
}

/// A callback that awaits its response.
struct Invocation {
    component: Bytes,
    client: u64,
    callback: Callback,
    /// The resource agent's request that waits for the response. `None` for a health check.
    agent: Option<Caller>,
    /// The component has accepted the callback to quiesce, and has yet to report the end.
    is_quiescing: bool,
}

pub(crate) struct Components {
    /// Identifies this run of the local `quorate-ais`.
    session: Session,
    components: BTreeMap<Bytes, Component>,
    invocations: BTreeMap<u64, Invocation>,
    last_invocation: u64,
    /// By component name: the resource agent's request that waits for the component to register.
    awaited: BTreeMap<Bytes, Caller>,
    /// The replies and notices that the caller has yet to send to local clients.
    pub actions: Vec<Action>,
}

impl Components {
    pub fn new(session: Session) -> Components {
        let (components, invocations, awaited, actions) = Default::default();
        Components { session, components, invocations, last_invocation: 0, awaited, actions }
    }

    /// The HA state of each registered component that has one.
    pub fn assignments(&self) -> Assignments {
        let assigned = self.components.iter().filter_map(|(name, component)| {
            component.registration.as_ref()?;
            Some(((component.csi()?.clone(), name.clone()), component.state?))
        });
        assigned.collect()
    }

    /// The ids of the processes that components have asked to monitor.
    pub fn monitored(&self) -> BTreeSet<u32> {
        self.components.values().flat_map(Component::monitored).collect()
    }

    pub fn has_csi(&self, csi: &Bytes) -> bool {
        self.components.values().any(|component| component.csi() == Some(csi))
    }

    pub fn handle_request(
        &mut self,
        now: Time,
        caller: Caller,
        name: Bytes,
        request: ComponentRequest,
        state: Option<&State>,
    ) {
        let outcome = match request {
            ComponentRequest::Control(control) => self.control(caller, name, control, state),
            ComponentRequest::Register { proxy } => self.register(caller.0, name, proxy).map(Some),
            request => self.handle_library_request(now, caller.0, &name, request).map(Some),
        };
        self.actions.extend(outcome.transpose().map(|outcome| Action::Reply(caller, outcome)));
    }

    fn entry(&mut self, name: Bytes) -> Result<&mut Component, Error> {
        Error::NameTooLong.when(name.len() > limits::NAME_LEN)?;
        let is_full = self.components.len() >= limits::COMPONENTS;
        Error::NoResources.when(is_full && !self.components.contains_key(&name))?;
        Ok(self.components.entry(name).or_default())
    }

    fn register(&mut self, client: u64, name: Bytes, proxy: Option<Bytes>) -> Outcome {
        match proxy.as_ref().map(|proxy| self.components.get(proxy)) {
            None => Error::InvalidParam.when(!self.components.contains_key(&name))?,
            Some(found) => {
                let found = found.filter(|proxy| proxy.registration.is_some());
                // A proxy may register others from within the callback that makes it active.
                let activates = |it: &Invocation| {
                    Some(&it.component) == proxy.as_ref()
                        && matches!(&it.callback, Callback::Assign(to) if to.state == HaState::Active)
                };
                let is_active = found.ok_or(Error::NotExist)?.state == Some(HaState::Active);
                Error::BadOperation
                    .when(!is_active && !self.invocations.values().any(activates))?;
            }
        }
        let component = self.entry(name.clone())?;
        Error::Exist.when(component.registration.is_some())?;
        component.registration = Some(Registration { client, proxy });
        let agent = self.awaited.remove(&name);
        self.actions.extend(agent.map(|agent| Action::Reply(agent, Ok(Reply::Done))));
        Ok(Reply::Done)
    }

    /// Handles a request from `libSaAmf` about an existing component.
    fn handle_library_request(
        &mut self,
        now: Time,
        client: u64,
        name: &Bytes,
        request: ComponentRequest,
    ) -> Outcome {
        let component = self.components.get_mut(name).ok_or(Error::NotExist)?;
        match request {
            ComponentRequest::Control(_) | ComponentRequest::Register { .. } => {
                return Err(Error::BadOperation);
            }
            ComponentRequest::Unregister { proxy } => {
                let registration = component.registration.as_ref().ok_or(Error::NotExist)?;
                Error::BadOperation
                    .when((registration.client, &registration.proxy) != (client, &proxy))?;
                component.registration = None;
                if proxy.is_none() {
                    component.fail(Recovery::None, "it has unregistered".to_owned());
                }
            }
            ComponentRequest::StartMonitor { pids, exits, recovery } => {
                component.start_monitor(&pids, exits, recovery)?;
            }
            ComponentRequest::StopMonitor { pid, with_descendants, exits } => {
                component.stop_monitor(pid, with_descendants, exits)?;
            }
            ComponentRequest::StartHealthcheck { key, is_invoked, recovery } => {
                component.start_check(now, client, key, is_invoked, recovery)?;
            }
            ComponentRequest::ConfirmHealthcheck { key, is_healthy } => {
                component.confirm(now, client, &key, false, is_healthy)?;
            }
            ComponentRequest::StopHealthcheck { key } => component.stop_check(client, &key)?,
            ComponentRequest::HaState { csi } => {
                let is_assigned = component.registration.is_some() && component.csi() == Some(&csi);
                let state = component.state.filter(|_| is_assigned).ok_or(Error::NotExist)?;
                return Ok(Reply::Number(state as u64));
            }
            ComponentRequest::ReportError(recovery) => {
                component.fail(
                    recovery,
                    "an error was reported with saAmfComponentErrorReport".to_owned(),
                );
            }
            // The recovery of a reported error still takes place.
            ComponentRequest::ClearError => {}
        }
        Ok(Reply::Done)
    }

    /// Handles a request of the resource agent. Returns `None` if the reply follows later.
    fn control(
        &mut self,
        agent: Caller,
        name: Bytes,
        control: Control,
        state: Option<&State>,
    ) -> Result<Option<Reply>, Error> {
        if let Control::Define(_) | Control::Forget = control {
            self.abandon(|invocation| invocation.component == name);
            // Only a registration by a proxy survives a start or stop of the component's resource.
            let old = self.components.remove(&name).and_then(|old| old.registration);
            if let Some(registration) = old.filter(|old| old.proxy.is_some()) {
                self.entry(name.clone())?.registration = Some(registration);
            }
            if let Control::Define(definition) = control {
                Error::NameTooLong.when(definition.csi.len() > limits::NAME_LEN)?;
                self.entry(name)?.definition = Some(definition);
            }
            return Ok(Some(Reply::Done));
        }
        let component = self.components.get_mut(&name).ok_or(Error::NotExist)?;
        let csi = component.csi().ok_or(Error::NotExist)?.clone();
        let callback = match control {
            Control::Status => return Ok(Some(Reply::Component(component.status()))),
            Control::AwaitRegistration if component.registration.is_none() => {
                let earlier = self.awaited.insert(name, agent);
                self.actions.extend(earlier.map(|it| Action::Reply(it, Err(Error::Interrupt))));
                return Ok(None);
            }
            Control::AwaitRegistration | Control::Define(_) | Control::Forget => {
                return Ok(Some(Reply::Done));
            }
            Control::Assign(ha_state) => {
                let group = state.and_then(|state| state.protection_group(&csi));
                Callback::Assign(assignment(self.session, &name, component, ha_state, group))
            }
            Control::Unassign if component.state.is_none() => return Ok(Some(Reply::Done)),
            Control::Unassign => Callback::Unassign { csi },
            Control::Terminate => Callback::Terminate,
            Control::InstantiateProxied => Callback::InstantiateProxied,
            Control::CleanUpProxied => Callback::CleanUpProxied,
        };
        let client = component.registration.as_ref().ok_or(Error::NotExist)?.client;
        component.is_terminating |= callback == Callback::Terminate;
        self.invoke(name, client, callback, Some(agent));
        Ok(None)
    }

    fn invoke(&mut self, component: Bytes, client: u64, callback: Callback, agent: Option<Caller>) {
        self.last_invocation += 1;
        let invocation = self.last_invocation;
        let notice = Notice::Callback {
            invocation,
            component: component.clone(),
            callback: callback.clone(),
        };
        self.actions.push(Action::Notify(client, notice));
        self.invocations.insert(
            invocation,
            Invocation { component, client, callback, agent, is_quiescing: false },
        );
    }

    pub fn handle_response(&mut self, now: Time, caller: Caller, response: &Response) {
        let outcome = self.respond(now, caller.0, response).map(|()| Reply::Done);
        self.actions.push(Action::Reply(caller, outcome));
    }

    fn respond(&mut self, now: Time, client: u64, response: &Response) -> Result<(), Error> {
        let Response { invocation: id, is_ok, ends_quiescing } = *response;
        let invocation = self.invocations.get_mut(&id).filter(|it| it.client == client);
        let invocation = invocation.ok_or(Error::InvalidParam)?;
        let component =
            self.components.get_mut(&invocation.component).ok_or(Error::InvalidParam)?;
        let quiesces =
            matches!(&invocation.callback, Callback::Assign(to) if to.state == HaState::Quiescing);
        Error::InvalidParam.when(if ends_quiescing {
            !quiesces
        } else {
            invocation.is_quiescing
        })?;
        match &invocation.callback {
            // The check may have been stopped since.
            Callback::Healthcheck { key } => {
                component.confirm(now, client, key, true, is_ok).unwrap_or(())
            }
            _ if !is_ok => component
                .fail(Recovery::None, "it responded to a callback with an error".to_owned()),
            Callback::Assign(_) if quiesces && !ends_quiescing => {
                (component.state, invocation.is_quiescing) = (Some(HaState::Quiescing), true);
                return Ok(());
            }
            Callback::Assign(_) if quiesces => component.state = Some(HaState::Quiesced),
            Callback::Assign(assignment) => component.state = Some(assignment.state),
            Callback::Unassign { .. } | Callback::Terminate | Callback::CleanUpProxied => {
                component.state = None
            }
            Callback::InstantiateProxied => {}
        }
        let outcome = Error::FailedOperation.when(!is_ok).map(|()| Reply::Done);
        let agent = self.invocations.remove(&id).and_then(|invocation| invocation.agent);
        self.actions.extend(agent.map(|agent| Action::Reply(agent, outcome)));
        Ok(())
    }

    /// Drops the matching callbacks, which will get no response, and fails the requests of the
    /// resource agent that wait for them.
    fn abandon(&mut self, is_abandoned: impl Fn(&Invocation) -> bool) {
        let agents = self
            .invocations
            .extract_if(.., |_, it| is_abandoned(it))
            .filter_map(|(_, it)| it.agent);
        self.actions.extend(agents.map(|agent| Action::Reply(agent, Err(Error::NotExist))));
    }

    pub fn handle_disconnect(&mut self, client: u64) {
        self.abandon(|invocation| invocation.client == client);
        self.awaited.retain(|_, (agent, _)| *agent != client);
        self.components.retain(|_, component| {
            component.on_disconnect(client);
            component.definition.is_some() || component.registration.is_some()
        });
    }

    /// A monitored process has ended. `exits` says how, as bits of `protocol::components::exits`;
    /// all bits are set if that is unknown.
    pub fn handle_exit(&mut self, pid: u32, exits: u32) {
        self.components.values_mut().for_each(|component| component.on_exit(pid, exits));
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.components.values().filter_map(Component::next_deadline).min()
    }

    pub fn handle_timeout(&mut self, now: Time) {
        let mut due = Vec::new();
        for (name, component) in &mut self.components {
            due.extend(component.run_checks(now).into_iter().map(|check| (name.clone(), check)));
        }
        for (name, (client, key)) in due {
            let callback = Callback::Healthcheck { key };
            self.invocations.retain(|_, old| (&old.component, &old.callback) != (&name, &callback));
            self.invoke(name, client, callback, None);
        }
    }
}

/// Builds the arguments of the callback that assigns `state` to a component. `group` is the
/// protection group: all components in the cluster that have the same CSI.
fn assignment(
    session: Session,
    name: &Bytes,
    component: &Component,
    state: HaState,
    group: Option<&ProtectionGroup>,
) -> Assignment {
    let definition = component.definition.clone().unwrap_or_default();
    let active = group.and_then(|group| group.other_active(session, name)).cloned();
    let former = group.and_then(ProtectionGroup::former).filter(|_| state == HaState::Active);
    let (active, takeover) = match (active, former) {
        (Some(active), _) if definition.is_multi_active => (active, Takeover::StillActive),
        // A standby is only given the active component's name, and ignores `takeover`. For a newly
        // active component, this means that the resource manager has replaced the old one, but
        // `quorate-ais` on the old one's node has not yet reported it as stopped.
        (Some(active), _) => (active, Takeover::NotQuiesced),
        (None, Some(former)) => former.clone(),
        (None, None) => (Bytes::default(), Takeover::NewAssignment),
    };
    Assignment {
        csi: definition.csi,
        state,
        attributes: component.state.is_none().then_some(definition.attributes),
        takeover,
        active,
        rank: group.map_or(1, |group| group.rank(session, name)),
    }
}
