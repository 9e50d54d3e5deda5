//! What a unit uses on the node where it runs. The other nodes look for the same.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Usage {
    /// It listens at these.
    pub ports: BTreeSet<Port>,
    /// Its processes run as these, by name.
    pub users: BTreeMap<String, Account>,
    pub groups: BTreeMap<String, Account>,
    pub paths: BTreeMap<String, UsedPath>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Port {
    Tcp(SocketAddr),
    Udp(SocketAddr),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Account {
    pub id: u32,
    /// The folder of a file system that moves with the unit, if the account owns data there.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owns: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct UsedPath {
    /// The unit probably creates it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_optional: bool,
    /// One of the unit's users, and what that user may do with it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access: Option<(String, Access)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Access {
    Read,
    Write,
}
