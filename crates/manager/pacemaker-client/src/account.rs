//! Looks up users and groups, and decides which users are privileged.
//!
//! Lookups go through the C library, so accounts may come from LDAP or SSSD. Permission to connect
//! is checked in `qb::access` instead, using the process's groups as reported by the kernel.
//!
//! Source: `spec/pacemaker-ipc.md` §3.1, §3.3.

use std::ffi::CString;
use std::path::PathBuf;

use base::paths;
use nix::unistd::{Gid, Group, Uid, User as Entry, getgrouplist};
use qb::access::ClusterIds;

/// The user that unprivileged daemons run as.
pub const DAEMON_USER: &str = "hacluster";

/// The group that may use the daemons' sockets.
pub const DAEMON_GROUP: &str = "haclient";

/// An entry of the user database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    /// Login name.
    pub name: String,
    /// User id.
    pub uid: u32,
    /// Primary group id.
    pub gid: u32,
}

impl From<Entry> for User {
    fn from(entry: Entry) -> User {
        User { name: entry.name, uid: entry.uid.as_raw(), gid: entry.gid.as_raw() }
    }
}

/// On a simulated host, which has its own root directory (`QUORATE_ROOT`), the current user acts as
/// [`DAEMON_USER`].
fn simulated_host_user() -> Option<User> {
    let id = || (rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw());
    paths::is_relocated().then(id).map(|(uid, gid)| User { name: DAEMON_USER.to_owned(), uid, gid })
}

/// Looks up a user by name.
pub fn user(name: &str) -> Option<User> {
    if name == DAEMON_USER
        && let Some(user) = simulated_host_user()
    {
        return Some(user);
    }
    Entry::from_name(name).ok().flatten().map(User::from)
}

/// The name of a user id.
pub fn user_name(uid: u32) -> Option<String> {
    if let Some(user) = simulated_host_user().filter(|user| user.uid == uid && uid != 0) {
        return Some(user.name);
    }
    Entry::from_uid(Uid::from_raw(uid)).ok().flatten().map(|entry| entry.name)
}

/// The home directory of a user id.
pub fn home(uid: u32) -> Option<PathBuf> {
    Entry::from_uid(Uid::from_raw(uid)).ok().flatten().map(|entry| entry.dir)
}

/// Looks up a group's id by name.
pub fn group_id(name: &str) -> Option<u32> {
    if name == DAEMON_GROUP
        && let Some(user) = simulated_host_user()
    {
        return Some(user.gid);
    }
    Group::from_name(name).ok().flatten().map(|group| group.gid.as_raw())
}

/// The name of a group id.
pub fn group_name(gid: u32) -> Option<String> {
    Group::from_gid(Gid::from_raw(gid)).ok().flatten().map(|group| group.name)
}

/// The groups a user belongs to, by primary group and membership.
pub fn groups_of_user(name: &str) -> Vec<String> {
    let Some(user) = user(name) else { return Vec::new() };
    let Ok(c_name) = CString::new(name) else { return Vec::new() };
    let groups = getgrouplist(&c_name, Gid::from_raw(user.gid)).unwrap_or_default();
    groups
        .into_iter()
        .filter_map(|gid| Group::from_gid(gid).ok().flatten())
        .map(|group| group.name)
        .collect()
}

/// User and primary group id of the cluster's user, if this host has it.
pub fn daemon_ids() -> Option<(u32, u32)> {
    user(DAEMON_USER).map(|user| (user.uid, user.gid))
}

/// True for the users that no access control applies to.
pub fn is_privileged(name: &str) -> bool {
    name == "root" || name == DAEMON_USER
}

/// Whether a server with these ids can be trusted to be a cluster daemon.
pub fn is_trusted_server(uid: u32, gid: u32) -> bool {
    uid == 0 || daemon_ids().is_some_and(|(user, group)| uid == user || gid == group)
}

/// The ids of the cluster user and group, for `qb::access`. Falls back to the ids of this process
/// on hosts without them, such as build machines.
pub fn cluster_ids() -> ClusterIds {
    let own = || (rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw());
    let (uid, gid) = daemon_ids().unwrap_or_else(own);
    ClusterIds { uid, gid }
}

/// The user whose permissions apply to a request: the client's own user, unless the client is
/// privileged and names another one.
///
/// Source: `spec/pacemaker-ipc.md` §3.2.
pub fn acting_user(client_user: &str, requested: Option<&str>) -> String {
    match requested.filter(|user| !user.is_empty()) {
        Some(requested) if is_privileged(client_user) => requested.to_owned(),
        _ => client_user.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_accounts_are_found() {
        assert_eq!(user("root"), Some(User { name: "root".into(), uid: 0, gid: 0 }));
        assert_eq!(user_name(0).as_deref(), Some("root"));
        assert_eq!(group_id("root"), Some(0));
        assert!(groups_of_user("root").iter().any(|group| group == "root"));
        assert!(is_trusted_server(0, 0));
    }

    #[test]
    fn unknown_users_have_no_groups() {
        for name in ["", "no such user", "nul\0byte"] {
            assert_eq!(user(name), None, "{name:?}");
            assert!(groups_of_user(name).is_empty(), "{name:?}");
        }
        assert_eq!(user_name(u32::MAX - 7), None);
        assert_eq!(group_id("no such group"), None);
    }

    #[test]
    fn only_privileged_users_may_act_as_others() {
        assert_eq!(acting_user("root", Some("alice")), "alice");
        assert_eq!(acting_user("hacluster", Some("alice")), "alice");
        assert_eq!(acting_user("bob", Some("root")), "bob");
        assert_eq!(acting_user("root", Some("")), "root");
        assert_eq!(acting_user("bob", None), "bob");
    }
}
