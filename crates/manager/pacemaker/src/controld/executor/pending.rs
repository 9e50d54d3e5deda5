//! Pending operations, indexed by call id and by resource. A recurring monitor stays pending, so
//! there can be many, and lookups must not scan them all.

use std::collections::{BTreeMap, BTreeSet};

use cib::task::OpKey;

use super::Pending;

#[derive(Debug, Default)]
pub(super) struct InProgress {
    by_call: BTreeMap<i32, Pending>,
    by_resource: BTreeMap<String, BTreeSet<i32>>,
}

impl InProgress {
    pub(super) fn get(&self, call: i32) -> Option<&Pending> {
        self.by_call.get(&call)
    }

    pub(super) fn get_mut(&mut self, call: i32) -> Option<&mut Pending> {
        self.by_call.get_mut(&call)
    }

    pub(super) fn insert(&mut self, call: i32, pending: Pending) {
        self.remove(call);
        self.by_resource.entry(pending.op.rsc.clone()).or_default().insert(call);
        self.by_call.insert(call, pending);
    }

    pub(super) fn remove(&mut self, call: i32) -> Option<Pending> {
        let pending = self.by_call.remove(&call)?;
        if let Some(calls) = self.by_resource.get_mut(&pending.op.rsc) {
            calls.remove(&call);
            if calls.is_empty() {
                self.by_resource.remove(&pending.op.rsc);
            }
        }
        Some(pending)
    }

    pub(super) fn into_all(self) -> Vec<Pending> {
        self.by_call.into_values().collect()
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Pending> {
        self.by_call.values()
    }

    pub(super) fn of(&self, rsc: &str) -> impl Iterator<Item = &Pending> {
        let calls = self.by_resource.get(rsc).into_iter().flatten();
        calls.filter_map(|call| self.by_call.get(call))
    }

    pub(super) fn find_mut(&mut self, rsc: &str, key: &OpKey) -> Option<&mut Pending> {
        let call = self.call_of(rsc, key)?;
        self.by_call.get_mut(&call)
    }

    pub(super) fn remove_key(&mut self, rsc: &str, key: &OpKey) -> Option<Pending> {
        self.remove(self.call_of(rsc, key)?)
    }

    pub(super) fn remove_resource(&mut self, rsc: &str) -> Vec<Pending> {
        let calls = self.by_resource.remove(rsc).unwrap_or_default();
        calls.iter().filter_map(|call| self.by_call.remove(call)).collect()
    }

    fn call_of(&self, rsc: &str, key: &OpKey) -> Option<i32> {
        let mut calls = self.by_resource.get(rsc)?.iter();
        calls
            .find(|call| self.by_call.get(call).is_some_and(|pending| pending.op.op_key() == *key))
            .copied()
    }
}
