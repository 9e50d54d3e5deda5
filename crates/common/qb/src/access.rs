//! The access rules of all IPC services: which users may connect, and which requests they may send.
//!
//! [`RULES`] has one row per service. Corosync's services admit users by `uidgid`, Pacemaker's by
//! membership in the cluster's group. The rules match the observed behaviour of Debian's daemons.
//! Those rely on the permissions of a connection's files; we reject a client before creating any.
//!
//! CIB ACLs are enforced separately, in `cib::acl`, for all callers that are not
//! [privileged](CallerRole::is_privileged).

use std::sync::OnceLock;

/// An IPC service of a local daemon.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum IpcService {
    /// Corosync's configuration map.
    Cmap,
    /// Corosync administration.
    Cfg,
    /// Process groups.
    Cpg,
    /// Quorum state.
    Quorum,
    /// Vote-based quorum.
    Votequorum,
    /// The CIB, for read-only clients. This is not a restriction: the same users may connect to the
    /// other CIB services.
    CibRo,
    /// The CIB, for reading and writing.
    CibRw,
    /// The CIB, for non-blocking clients.
    CibShm,
    /// Fencing.
    Fencer,
    /// The executor of agents.
    Executor,
    /// Node attributes.
    Attributes,
    /// The scheduler.
    Scheduler,
    /// The controller.
    Controller,
    /// `pacemakerd`.
    Pacemakerd,
}

/// The users that may connect to a service.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AllowedCallers {
    /// Root, root's group, and the users and primary groups listed under `uidgid`.
    UidGid,
    /// Root, the cluster's user, and members of its group, primary or not.
    ClusterGroup,
}

/// The requests that unprivileged clients may send.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Requests {
    /// All requests.
    All,
    /// All except these, which are reserved for root and the cluster's user.
    AllBut(&'static [&'static str]),
    /// Only these; all others are reserved for root and the cluster's user.
    Only(&'static [&'static str]),
}

/// The access rules of one service.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rule {
    /// The service.
    pub ipc_service: IpcService,
    /// The name of its socket.
    pub service: &'static str,
    /// The users that may connect.
    pub callers: AllowedCallers,
    /// The requests that they may send.
    pub requests: Requests,
}

const fn rule(
    ipc_service: IpcService,
    service: &'static str,
    callers: AllowedCallers,
    requests: Requests,
) -> Rule {
    Rule { ipc_service, service, callers, requests }
}

/// Fence devices and fencing levels registered directly, bypassing the CIB, would be unknown to
/// other nodes.
const FENCER_RESERVED: &[&str] =
    &["st_device_register", "st_device_remove", "st_level_add", "st_level_remove"];
/// The executor runs agents as root, so unprivileged clients may send only harmless requests.
const EXECUTOR_OPEN: &[&str] = &["register", "lrmd_rsc_poke"];

/// The rules of all services.
#[rustfmt::skip]
pub const RULES: [Rule; 14] = {
    use AllowedCallers::{ClusterGroup, UidGid};
    use Requests::{All, AllBut, Only};
    [
        rule(IpcService::Cmap,       "cmap",       UidGid,       All),
        rule(IpcService::Cfg,        "cfg",        UidGid,       All),
        rule(IpcService::Cpg,        "cpg",        UidGid,       All),
        rule(IpcService::Quorum,     "quorum",     UidGid,       All),
        rule(IpcService::Votequorum, "votequorum", UidGid,       All),
        rule(IpcService::CibRo,      "cib_ro",     ClusterGroup, All),
        rule(IpcService::CibRw,      "cib_rw",     ClusterGroup, All),
        rule(IpcService::CibShm,     "cib_shm",    ClusterGroup, All),
        rule(IpcService::Fencer,     "stonith-ng", ClusterGroup, AllBut(FENCER_RESERVED)),
        rule(IpcService::Executor,   "lrmd",       ClusterGroup, Only(EXECUTOR_OPEN)),
        rule(IpcService::Attributes, "attrd",      ClusterGroup, All),
        rule(IpcService::Scheduler,  "pengine",    ClusterGroup, All),
        rule(IpcService::Controller, "crmd",       ClusterGroup, AllBut(&["lrm_fail"])),
        rule(IpcService::Pacemakerd, "pacemakerd", ClusterGroup, AllBut(&["quit"])),
    ]
};

impl IpcService {
    /// The rules of this service.
    pub fn rule(self) -> &'static Rule {
        // The table is in enum order; a test checks that.
        &RULES[self as usize]
    }

    /// The name of the service's socket.
    pub fn service(self) -> &'static str {
        self.rule().service
    }

    /// Whether a connected client may send this request.
    pub fn allows(self, is_privileged: bool, request: &str) -> bool {
        match self.rule().requests {
            Requests::All => true,
            Requests::AllBut(reserved) => is_privileged || !reserved.contains(&request),
            Requests::Only(open) => is_privileged || open.contains(&request),
        }
    }
}

/// The numeric ids of the cluster's user and its primary group (`hacluster`, `haclient`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClusterIds {
    /// The user.
    pub uid: u32,
    /// The group.
    pub gid: u32,
}

/// How Pacemaker's services classify a caller.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CallerRole {
    /// User 0.
    Root,
    /// The user that the daemons themselves run as.
    ClusterUser,
    /// A member of the cluster's group. CIB ACLs apply, if enabled.
    Member,
    /// Any other user.
    Unauthorized,
}

impl CallerRole {
    /// Classifies a process by its credentials. `groups` are its supplementary groups.
    pub fn of(cluster: ClusterIds, uid: u32, gid: u32, groups: &[u32]) -> CallerRole {
        if uid == 0 {
            CallerRole::Root
        } else if uid == cluster.uid {
            CallerRole::ClusterUser
        } else if gid == cluster.gid || groups.contains(&cluster.gid) {
            CallerRole::Member
        } else {
            CallerRole::Unauthorized
        }
    }

    /// Whether the caller may connect to Pacemaker's services.
    pub fn may_connect(self) -> bool {
        self != CallerRole::Unauthorized
    }

    /// Whether the caller may send reserved requests and is exempt from ACLs.
    pub fn is_privileged(self) -> bool {
        matches!(self, CallerRole::Root | CallerRole::ClusterUser)
    }
}

/// An entry of `uidgid`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UidGidEntry {
    /// A user id.
    User(u32),
    /// A group id.
    Group(u32),
}

/// Whether a caller may connect to corosync's services. Only the primary group counts. `has`
/// returns whether an entry is configured.
pub fn is_listed(uid: u32, gid: u32, has: impl Fn(UidGidEntry) -> bool) -> bool {
    uid == 0 || gid == 0 || has(UidGidEntry::User(uid)) || has(UidGidEntry::Group(gid))
}

/// Why the first service that denied access to this process did so.
static REFUSAL: OnceLock<Refusal> = OnceLock::new();

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Refusal {
    /// The service does not admit this user.
    NotAmong(AllowedCallers),
    /// The service admits this user, so something else has denied the access.
    SecurityPolicy,
}

impl Refusal {
    /// `is_member` means that the process has the cluster's group.
    fn of(callers: AllowedCallers, uid: u32, gid: u32, is_member: bool) -> Refusal {
        let is_admitted = match callers {
            AllowedCallers::UidGid => is_listed(uid, gid, |_| false),
            AllowedCallers::ClusterGroup => uid == 0 || is_member,
        };
        if is_admitted { Refusal::SecurityPolicy } else { Refusal::NotAmong(callers) }
    }

    fn advice(self) -> &'static str {
        match self {
            Refusal::NotAmong(AllowedCallers::UidGid) => {
                "Only root may use corosync by default. Other users need a `uidgid` entry in \
                 corosync.conf or, once Pacemaker has started, haclient as their primary group."
            }
            Refusal::NotAmong(AllowedCallers::ClusterGroup) => {
                "Only root and members of group haclient may use the cluster. Ask an administrator \
                 to run `usermod -aG haclient USER`, then log in again."
            }
            Refusal::SecurityPolicy => {
                "This user may use the cluster, so a security policy such as SELinux or AppArmor \
                 has denied the access. Find the denial with `ausearch -m avc -ts recent` or \
                 `journalctl -k`, and allow the access in the policy."
            }
        }
    }
}

/// Whether this process has the cluster's group. Logging in again adds a new group to a process.
fn is_in_cluster_group() -> bool {
    use nix::unistd::{Group, getegid, getgroups};
    let Ok(Some(group)) = Group::from_name("haclient") else { return false };
    getegid() == group.gid || getgroups().is_ok_and(|all| all.contains(&group.gid))
}

/// Records that access to a service was denied to this process, for [`advice`].
pub(crate) fn note_refusal(service: &str) {
    if let Some(rule) = RULES.iter().find(|rule| rule.service == service) {
        let (uid, gid) = (rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw());
        // Keep the first rejection, which is the cause of the failure.
        REFUSAL.get_or_init(|| Refusal::of(rule.callers, uid, gid, is_in_cluster_group()));
    }
}

/// If access to a daemon was denied to this process, explains how to get it. Tools print this after
/// their error message.
pub fn advice() -> Option<&'static str> {
    REFUSAL.get().map(|it| it.advice())
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: ClusterIds = ClusterIds { uid: 102, gid: 105 };

    /// Description, uid, gid, supplementary groups, expected role, and whether corosync accepts the
    /// caller if `uidgid` lists only the cluster's group. Observed with Debian's daemons.
    const CALLERS: &[(&str, u32, u32, &[u32], CallerRole, bool)] = &[
        ("root", 0, 0, &[], CallerRole::Root, true),
        ("root in another group", 0, 2001, &[], CallerRole::Root, true),
        ("the cluster's user", 102, 105, &[], CallerRole::ClusterUser, true),
        ("a member by primary group", 1001, 105, &[], CallerRole::Member, true),
        ("a member by another group", 1002, 2001, &[27, 105], CallerRole::Member, false),
        ("another user", 1005, 2001, &[], CallerRole::Unauthorized, false),
        ("another user in many groups", 1005, 2001, &[4, 27, 100], CallerRole::Unauthorized, false),
        ("another user in root's group", 1005, 0, &[], CallerRole::Unauthorized, true),
        ("root's group as a supplementary one", 1005, 2001, &[0], CallerRole::Unauthorized, false),
    ];

    #[test]
    fn access_matches_debian_for_every_caller_and_service() {
        for (name, uid, gid, groups, role, engine) in CALLERS {
            let found = CallerRole::of(CLUSTER, *uid, *gid, groups);
            assert_eq!(found, *role, "{name}");
            for rule in &RULES {
                let is_allowed = match rule.callers {
                    AllowedCallers::UidGid => {
                        is_listed(*uid, *gid, |entry| entry == UidGidEntry::Group(105))
                    }
                    AllowedCallers::ClusterGroup => found.may_connect(),
                };
                let wanted = match rule.callers {
                    AllowedCallers::UidGid => *engine,
                    AllowedCallers::ClusterGroup => *role != CallerRole::Unauthorized,
                };
                assert_eq!(is_allowed, wanted, "{name} at {}", rule.service);
            }
        }
        assert!(is_listed(7, 8, |entry| entry == UidGidEntry::User(7)));
        assert!(!is_listed(7, 8, |entry| entry == UidGidEntry::User(8)));
    }

    #[test]
    fn a_user_whom_the_service_admits_is_not_advised_to_join_a_group() {
        for (name, uid, gid, groups, role, _) in CALLERS {
            let is_member = *gid == CLUSTER.gid || groups.contains(&CLUSTER.gid);
            let advice = Refusal::of(AllowedCallers::ClusterGroup, *uid, *gid, is_member).advice();
            assert_eq!(advice.contains("security policy"), role.may_connect(), "{name}");
            assert_eq!(advice.contains("usermod"), !role.may_connect(), "{name}");
        }
        assert_eq!(Refusal::of(AllowedCallers::UidGid, 0, 0, false), Refusal::SecurityPolicy);
        assert!(Refusal::of(AllowedCallers::UidGid, 7, 7, true).advice().contains("uidgid"));
    }

    #[test]
    fn the_table_is_in_enum_order() {
        for (at, rule) in RULES.iter().enumerate() {
            assert_eq!(rule.ipc_service as usize, at, "{}", rule.service);
            assert_eq!(rule.ipc_service.rule(), rule);
        }
    }

    #[test]
    fn reserved_requests_are_for_the_privileged() {
        // Service, request, and whether an unprivileged client may send it.
        let cases: &[(IpcService, &str, bool)] = &[
            (IpcService::Fencer, "st_device_register", false),
            (IpcService::Fencer, "st_device_remove", false),
            (IpcService::Fencer, "st_level_add", false),
            (IpcService::Fencer, "st_level_remove", false),
            (IpcService::Fencer, "st_fence", true),
            (IpcService::Fencer, "st_query", true),
            (IpcService::Executor, "register", true),
            (IpcService::Executor, "lrmd_rsc_poke", true),
            (IpcService::Executor, "lrmd_rsc_exec", false),
            (IpcService::Executor, "lrmd_rsc_info", false),
            (IpcService::Executor, "", false),
            (IpcService::Pacemakerd, "ping", true),
            (IpcService::Pacemakerd, "quit", false),
            (IpcService::Controller, "lrm_fail", false),
            (IpcService::Controller, "lrm_delete", true),
            (IpcService::Attributes, "update", true),
            (IpcService::Scheduler, "pe_calc", true),
            (IpcService::CibRw, "cib_replace", true),
        ];
        for (ipc_service, request, member) in cases {
            assert_eq!(ipc_service.allows(false, request), *member, "{ipc_service:?} {request}");
            assert!(ipc_service.allows(true, request), "{ipc_service:?} {request}");
        }
    }
}
