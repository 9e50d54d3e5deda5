//! Protection groups. A service instance (`csi`, component service instance) is a named workload.
//! Its protection group lists the components, on all nodes, that it is assigned to.
//!
//! Each daemon, identified by its [`Session`], is the authority on its own components and publishes
//! their states here.

use std::collections::BTreeMap;

use super::context::Context;
use crate::ids::{Bytes, Session};
use crate::limits;
use crate::protocol::Notice;
use crate::protocol::components::{HaState, ProtectionChange, ProtectionMember, Takeover};

/// The state of each of a node's components, by service instance and component.
pub(crate) type Assignments = BTreeMap<(Bytes, Bytes), HaState>;

fn is_active_or_quiescing(state: HaState) -> bool {
    matches!(state, HaState::Active | HaState::Quiescing)
}

wire! {
    #[derive(Default)]
    pub(crate) struct ProtectionGroup {
        members: BTreeMap<(Session, Bytes), ProtectionMember>,
        /// The component that last stopped being active or quiescing, and whether it stayed a
        /// member (`Quiesced`) or was removed (`NotQuiesced`).
        former: Option<(Bytes, Takeover)>,
    }
}

impl ProtectionGroup {
    pub fn members(&self) -> Vec<ProtectionMember> {
        self.members.values().cloned().collect()
    }

    /// A component's rank: the lowest number from 1 that was free when it joined the group. If it
    /// is not a member, the rank that it would get.
    pub fn rank(&self, session: Session, component: &Bytes) -> u32 {
        let is_free = |rank: &u32| self.members.values().all(|member| member.rank != *rank);
        let own = self.members.get(&(session, component.clone())).map(|member| member.rank);
        own.or_else(|| (1..).find(is_free)).unwrap_or(1)
    }

    /// A member other than `component` of `session` that is active or quiescing.
    pub fn other_active(&self, session: Session, component: &Bytes) -> Option<&Bytes> {
        let mut others =
            self.members.iter().filter(|((at, name), _)| (*at, name) != (session, component));
        others
            .find(|(_, member)| is_active_or_quiescing(member.state))
            .map(|(_, member)| &member.component)
    }

    pub fn former(&self) -> Option<&(Bytes, Takeover)> {
        self.former.as_ref()
    }

    /// Sets a member's state; a `state` of `None` removes the member. Returns the member and the
    /// kind of change, or `None` if nothing changed.
    fn set(
        &mut self,
        key: (Session, Bytes),
        state: Option<HaState>,
    ) -> Option<(ProtectionMember, ProtectionChange)> {
        let old = self.members.get(&key).map(|member| member.state);
        if old == state {
            return None;
        }
        if old.is_some_and(is_active_or_quiescing) && !state.is_some_and(is_active_or_quiescing) {
            let takeover = if state.is_some() { Takeover::Quiesced } else { Takeover::NotQuiesced };
            self.former = Some((key.1.clone(), takeover));
        }
        let Some(state) = state else {
            return Some((self.members.remove(&key)?, ProtectionChange::Removed));
        };
        let member =
            ProtectionMember { component: key.1.clone(), state, rank: self.rank(key.0, &key.1) };
        self.members.insert(key, member.clone());
        Some((
            member,
            if old.is_some() { ProtectionChange::State } else { ProtectionChange::Added },
        ))
    }
}

wire! {
    #[derive(Default)]
    pub(super) struct Protection {
        groups: BTreeMap<Bytes, ProtectionGroup>,
    }
}

impl Protection {
    pub fn group(&self, csi: &Bytes) -> Option<&ProtectionGroup> {
        self.groups.get(csi)
    }

    /// Replaces the assignments of one daemon.
    pub fn replace(&mut self, context: &mut Context<'_>, session: Session, new: Assignments) {
        let mut updates = BTreeMap::new();
        for (csi, group) in &self.groups {
            let own = group.members.keys().filter(|(owner, _)| *owner == session);
            updates.extend(own.map(|(_, component)| ((csi.clone(), component.clone()), None)));
        }
        updates.extend(new.into_iter().map(|(key, state)| (key, Some(state))));
        for ((csi, component), state) in updates {
            let group = self.groups.entry(csi.clone()).or_default();
            let key = (session, component);
            let Some(change) = group.set(key.clone(), state) else { continue };
            let others = group.members.iter().filter(|(other, _)| **other != key);
            let others = others.map(|(_, member)| (member.clone(), ProtectionChange::None));
            context
                .broadcast(Notice::Protection { csi, members: others.chain([change]).collect() });
        }
        // An empty group still holds `former`, so it is dropped only above the limit.
        if self.groups.len() > limits::OBJECTS {
            self.groups.retain(|_, group| !group.members.is_empty());
        }
    }
}
