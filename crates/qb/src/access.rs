//! Who may connect to what, and what he may ask there: the one place that every daemon reads.
//!
//! [`DOORS`] has a row for each service. The engine's know people by `uidgid`, the resource
//! manager's by the cluster's group. Everything here is what Debian's daemons were seen to do for
//! each kind of person; they leave it to the modes of the files of a connection, so they let in
//! whom the kernel lets open those. We say no before any file is made.
//!
//! What a person with access-control roles may read and change in the CIB is judged there
//! (`cib::acl`), for everybody but [`Person::is_privileged`].

use std::sync::OnceLock;

/// A service of a daemon of this host.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Door {
    /// The engine's configuration map.
    Cmap,
    /// The engine's administration.
    Cfg,
    /// Process groups.
    Cpg,
    /// Is this partition quorate?
    Quorum,
    /// Votes.
    Votequorum,
    /// The CIB, for callers that only read. (Nobody is held to it: who is let in here is let in at
    /// the others, too.)
    CibRo,
    /// The CIB.
    CibRw,
    /// The CIB, for callers that do not wait.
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
    Launcher,
}

/// Whom a door lets in.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AllowedCallers {
    /// Root, the group of root, and whom `uidgid` lists, by user or primary group.
    UidGid,
    /// Root, the cluster's user, and members of its group, primary or not.
    ClusterGroup,
}

/// What those who are let in may ask.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Requests {
    /// Everything.
    All,
    /// Everything but these, which are for root and the cluster's user.
    AllBut(&'static [&'static str]),
    /// These; all others are for root and the cluster's user.
    Only(&'static [&'static str]),
}

/// The rules of one door.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rule {
    /// Which door.
    pub ipc_service: Door,
    /// The name its socket has.
    pub service: &'static str,
    /// Who gets in.
    pub callers: AllowedCallers,
    /// What is done there for whom.
    pub requests: Requests,
}

const fn rule(
    ipc_service: Door,
    service: &'static str,
    callers: AllowedCallers,
    requests: Requests,
) -> Rule {
    Rule { ipc_service, service, callers, requests }
}

/// Devices and levels that are registered past the CIB would be unknown to the other nodes.
const FENCER_RESERVED: &[&str] =
    &["st_device_register", "st_device_remove", "st_level_add", "st_level_remove"];
/// The executor runs as root whatever it is told to.
const EXECUTOR_OPEN: &[&str] = &["register", "lrmd_rsc_poke"];

/// All doors.
#[rustfmt::skip]
pub const RULES: [Rule; 14] = [
    rule(Door::Cmap,       "cmap",       AllowedCallers::UidGid,       Requests::All),
    rule(Door::Cfg,        "cfg",        AllowedCallers::UidGid,       Requests::All),
    rule(Door::Cpg,        "cpg",        AllowedCallers::UidGid,       Requests::All),
    rule(Door::Quorum,     "quorum",     AllowedCallers::UidGid,       Requests::All),
    rule(Door::Votequorum, "votequorum", AllowedCallers::UidGid,       Requests::All),
    rule(Door::CibRo,      "cib_ro",     AllowedCallers::ClusterGroup, Requests::All),
    rule(Door::CibRw,      "cib_rw",     AllowedCallers::ClusterGroup, Requests::All),
    rule(Door::CibShm,     "cib_shm",    AllowedCallers::ClusterGroup, Requests::All),
    rule(Door::Fencer,     "stonith-ng", AllowedCallers::ClusterGroup, Requests::AllBut(FENCER_RESERVED)),
    rule(Door::Executor,   "lrmd",       AllowedCallers::ClusterGroup, Requests::Only(EXECUTOR_OPEN)),
    rule(Door::Attributes, "attrd",      AllowedCallers::ClusterGroup, Requests::All),
    rule(Door::Scheduler,  "pengine",    AllowedCallers::ClusterGroup, Requests::All),
    rule(Door::Controller, "crmd",       AllowedCallers::ClusterGroup, Requests::AllBut(&["lrm_fail"])),
    rule(Door::Launcher,   "pacemakerd", AllowedCallers::ClusterGroup, Requests::AllBut(&["quit"])),
];

impl Door {
    /// The rules of this door.
    pub fn rule(self) -> &'static Rule {
        // The table is in the order of the doors; a test sees to that.
        &RULES[self as usize]
    }

    /// The name of its service.
    pub fn service(self) -> &'static str {
        self.rule().service
    }

    /// Whether a request is done for somebody who was let in.
    pub fn allows(self, is_privileged: bool, request: &str) -> bool {
        match self.rule().requests {
            Requests::All => true,
            Requests::AllBut(reserved) => is_privileged || !reserved.contains(&request),
            Requests::Only(open) => is_privileged || open.contains(&request),
        }
    }
}

/// The cluster's user and its primary group (`hacluster`, `haclient`), by number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClusterIds {
    /// The user.
    pub uid: u32,
    /// The group.
    pub gid: u32,
}

/// Who somebody is to the resource manager.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Person {
    /// User 0.
    Root,
    /// The user that the daemons themselves run as.
    ClusterUser,
    /// A member of the cluster's group. With access control he may do what his roles say.
    Member,
    /// Anybody else.
    Stranger,
}

impl Person {
    /// Who a process is, by the kernel's word. `groups` are those it has besides `gid`.
    pub fn of(cluster: ClusterIds, uid: u32, gid: u32, groups: &[u32]) -> Person {
        if uid == 0 {
            Person::Root
        } else if uid == cluster.uid {
            Person::ClusterUser
        } else if gid == cluster.gid || groups.contains(&cluster.gid) {
            Person::Member
        } else {
            Person::Stranger
        }
    }

    /// Whether doors of the resource manager let him in.
    pub fn is_welcome(self) -> bool {
        self != Person::Stranger
    }

    /// Whether he may do everything: no request is reserved, no access control applies.
    pub fn is_privileged(self) -> bool {
        matches!(self, Person::Root | Person::ClusterUser)
    }
}

/// An entry of `uidgid`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Listed {
    /// A user's.
    User(u32),
    /// A group's.
    Group(u32),
}

/// Whether the engine's doors let somebody in. Only the primary group counts.
pub fn is_listed(uid: u32, gid: u32, has: impl Fn(Listed) -> bool) -> bool {
    uid == 0 || gid == 0 || has(Listed::User(uid)) || has(Listed::Group(gid))
}

/// Whose door did not let this process in; the first one.
static REFUSED_BY: OnceLock<AllowedCallers> = OnceLock::new();

/// A service did not let this process in.
pub(crate) fn note_refusal(service: &str) {
    if let Some(rule) = RULES.iter().find(|rule| rule.service == service) {
        // Later ones are of no interest: the first is what the program failed by.
        let _ = REFUSED_BY.set(rule.callers);
    }
}

/// What somebody can do whose program was not let in by a daemon of this host; for the end of its
/// messages. Nothing, if it was.
pub fn advice() -> Option<&'static str> {
    REFUSED_BY.get().map(|callers| match callers {
        AllowedCallers::UidGid => {
            "Only root may use corosync by default. Other users need a `uidgid` entry in \
             corosync.conf, or haclient as their primary group."
        }
        AllowedCallers::ClusterGroup => {
            "Only root and members of group haclient may use the cluster. Ask an administrator to \
             run `usermod -aG haclient USER`, then log in again."
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: ClusterIds = ClusterIds { uid: 102, gid: 105 };

    /// User, primary group, other groups; who that is; whether the engine lets him in when only the
    /// cluster's group is listed. As seen at Debian's doors.
    const CALLERS: &[(&str, u32, u32, &[u32], Person, bool)] = &[
        ("root", 0, 0, &[], Person::Root, true),
        ("root in another group", 0, 2001, &[], Person::Root, true),
        ("the cluster's user", 102, 105, &[], Person::ClusterUser, true),
        ("a member by primary group", 1001, 105, &[], Person::Member, true),
        ("a member by another group", 1002, 2001, &[27, 105], Person::Member, false),
        ("another user", 1005, 2001, &[], Person::Stranger, false),
        ("another user in many groups", 1005, 2001, &[4, 27, 100], Person::Stranger, false),
        ("another user in root's group", 1005, 0, &[], Person::Stranger, true),
        ("root's group as a supplementary one", 1005, 2001, &[0], Person::Stranger, false),
    ];

    #[test]
    fn access_matches_debian_for_every_caller_and_service() {
        for (name, uid, gid, groups, role, engine) in CALLERS {
            let found = Person::of(CLUSTER, *uid, *gid, groups);
            assert_eq!(found, *role, "{name}");
            for rule in &RULES {
                let is_allowed = match rule.callers {
                    AllowedCallers::UidGid => {
                        is_listed(*uid, *gid, |entry| entry == Listed::Group(105))
                    }
                    AllowedCallers::ClusterGroup => found.is_welcome(),
                };
                let wanted = match rule.callers {
                    AllowedCallers::UidGid => *engine,
                    AllowedCallers::ClusterGroup => *role != Person::Stranger,
                };
                assert_eq!(is_allowed, wanted, "{name} at {}", rule.service);
            }
        }
        assert!(is_listed(7, 8, |entry| entry == Listed::User(7)));
        assert!(!is_listed(7, 8, |entry| entry == Listed::User(8)));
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
        let cases: &[(Door, &str, bool)] = &[
            (Door::Fencer, "st_device_register", false),
            (Door::Fencer, "st_device_remove", false),
            (Door::Fencer, "st_level_add", false),
            (Door::Fencer, "st_level_remove", false),
            (Door::Fencer, "st_fence", true),
            (Door::Fencer, "st_query", true),
            (Door::Executor, "register", true),
            (Door::Executor, "lrmd_rsc_poke", true),
            (Door::Executor, "lrmd_rsc_exec", false),
            (Door::Executor, "lrmd_rsc_info", false),
            (Door::Executor, "", false),
            (Door::Launcher, "ping", true),
            (Door::Launcher, "quit", false),
            (Door::Controller, "lrm_fail", false),
            (Door::Controller, "lrm_delete", true),
            (Door::Attributes, "update", true),
            (Door::Scheduler, "pe_calc", true),
            (Door::CibRw, "cib_replace", true),
        ];
        for (ipc_service, request, member) in cases {
            assert_eq!(ipc_service.allows(false, request), *member, "{ipc_service:?} {request}");
            assert!(ipc_service.allows(true, request), "{ipc_service:?} {request}");
        }
    }
}
