//! The objects behind the handles of one kind. A handle is never reused.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use ais::Error;
use ais_client::connection::lock;

pub struct Table<T>(Mutex<BTreeMap<u64, Arc<T>>>);

impl<T> Table<T> {
    pub const fn new() -> Table<T> {
        Table(Mutex::new(BTreeMap::new()))
    }

    pub fn insert(&self, handle: u64, object: T) {
        lock(&self.0).insert(handle, Arc::new(object));
    }

    pub fn get(&self, handle: u64) -> Result<Arc<T>, Error> {
        lock(&self.0).get(&handle).cloned().ok_or(Error::BadHandle)
    }

    pub fn remove(&self, handle: u64) -> Result<Arc<T>, Error> {
        lock(&self.0).remove(&handle).ok_or(Error::BadHandle)
    }

    /// Removes the matching objects and returns their handles.
    pub fn remove_if(&self, matches: impl Fn(&T) -> bool) -> Vec<u64> {
        lock(&self.0)
            .extract_if(.., |_, object| matches(object))
            .map(|(handle, _)| handle)
            .collect()
    }
}
