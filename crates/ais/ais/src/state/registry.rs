//! Named objects with their handles and retention times. The services for locks, checkpoints,
//! events and queues each have one such registry.
//!
//! As with files, *unlinking* removes an object's name, and the object remains until its last
//! handle is closed. An object that has a name remains for its *retention time* after that close.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use crate::error::Error;
use crate::ids::{Bytes, ClientId, Handle, Id, Nanos, Stamp, handles_of};
use crate::limits;

wire! {
    pub(super) struct Object<T> {
        /// `None` once it is unlinked.
        name: Option<Bytes>,
        openers: BTreeSet<Handle>,
        expires: Option<Stamp>,
        pub value: T,
    }
}

impl<T> Object<T> {
    pub fn name(&self) -> Option<&Bytes> {
        self.name.as_ref()
    }

    pub fn openers(&self) -> &BTreeSet<Handle> {
        &self.openers
    }
}

wire! {
    pub(super) struct Registry<T> {
        objects: BTreeMap<Id, Object<T>>,
        names: BTreeMap<Bytes, Id>,
        handles: BTreeMap<Handle, Id>,
        expiry: BTreeSet<(Stamp, Id)>,
    }
}

impl<T> Default for Registry<T> {
    fn default() -> Self {
        let (objects, names, handles, expiry) = Default::default();
        Registry { objects, names, handles, expiry }
    }
}

impl<T> Registry<T> {
    pub fn find(&self, name: &Bytes) -> Result<Id, Error> {
        self.names.get(name).copied().ok_or(Error::NotExist)
    }

    pub fn resolve(&self, handle: Handle) -> Result<Id, Error> {
        self.handles.get(&handle).copied().ok_or(Error::BadHandle)
    }

    pub fn get(&self, id: Id) -> Result<&Object<T>, Error> {
        self.objects.get(&id).ok_or(Error::BadHandle)
    }

    pub fn get_mut(&mut self, id: Id) -> Result<&mut Object<T>, Error> {
        self.objects.get_mut(&id).ok_or(Error::BadHandle)
    }

    pub fn ids(&self) -> Vec<Id> {
        self.objects.keys().copied().collect()
    }

    /// The objects that have a name, in the order of their names.
    pub fn named(&self) -> impl Iterator<Item = (&Bytes, &T)> {
        self.names.iter().filter_map(|(name, id)| Some((name, &self.objects.get(id)?.value)))
    }

    pub fn handles(&self, clients: &RangeInclusive<ClientId>) -> impl Iterator<Item = Handle> {
        self.handles.range(handles_of(clients)).map(|(handle, _)| *handle)
    }

    /// Adds an object under an unused name, unless `limit` objects exist.
    pub fn create(&mut self, id: Id, name: Bytes, value: T, limit: usize) -> Result<Id, Error> {
        Error::NameTooLong.when(name.len() > limits::NAME_LEN)?;
        Error::NoResources.when(self.objects.len() >= limit)?;
        self.names.insert(name.clone(), id);
        let object = Object { name: Some(name), openers: BTreeSet::new(), expires: None, value };
        self.objects.insert(id, object);
        Ok(id)
    }

    /// Adds a handle and stops the retention timer.
    pub fn open(&mut self, handle: Handle, id: Id) -> Result<(), Error> {
        Error::BadHandle.when(self.handles.contains_key(&handle))?;
        self.get_mut(id)?.openers.insert(handle);
        self.handles.insert(handle, id);
        self.set_expiry(id, None);
        Ok(())
    }

    pub fn close(&mut self, handle: Handle) -> Option<Id> {
        let id = self.handles.remove(&handle)?;
        self.objects.get_mut(&id)?.openers.remove(&handle);
        Some(id)
    }

    pub fn unlink(&mut self, name: &Bytes) -> Result<Id, Error> {
        let id = self.names.remove(name).ok_or(Error::NotExist)?;
        self.get_mut(id)?.name = None;
        Ok(id)
    }

    /// Starts the retention timer of an object without handles. Returns true if the object is
    /// to be removed now.
    pub fn retire(&mut self, id: Id, now: Stamp, retention: Nanos) -> bool {
        let Some(object) = self.objects.get(&id).filter(|object| object.openers.is_empty()) else {
            return false;
        };
        let is_due = object.name.is_none() || retention <= 0;
        self.set_expiry(id, Some(now.after(retention)).filter(|at| *at != Stamp::NEVER));
        is_due
    }

    /// Removes an object without handles.
    pub fn remove(&mut self, id: Id) -> Option<Object<T>> {
        self.set_expiry(id, None);
        let object = self.objects.remove(&id)?;
        if let Some(name) = &object.name {
            self.names.remove(name);
        }
        Some(object)
    }

    pub fn next_expiry(&self) -> Option<Stamp> {
        self.expiry.first().map(|(at, _)| *at)
    }

    /// The objects whose retention time has ended.
    pub fn expired(&self, now: Stamp) -> Vec<Id> {
        self.expiry.range(..=(now, Id::MAX)).map(|(_, id)| *id).collect()
    }

    fn set_expiry(&mut self, id: Id, expires: Option<Stamp>) {
        let Some(object) = self.objects.get_mut(&id) else { return };
        if let Some(old) = std::mem::replace(&mut object.expires, expires) {
            self.expiry.remove(&(old, id));
        }
        self.expiry.extend(expires.map(|at| (at, id)));
    }
}
