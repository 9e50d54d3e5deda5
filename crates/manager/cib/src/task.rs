//! The names of actions, and the operation keys that contain them.
//!
//! A *task* is what an action does, such as `start`. An *operation* is a task of one resource with
//! one interval. Its *key* is `RESOURCE_TASK_INTERVAL`, such as `web_monitor_10000`.
//!
//! Source: `spec/scheduler.md` §1, `spec/pacemaker-cluster.md` §6.2 and §7.1.

use std::fmt;

macro_rules! tasks {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)*) => {
        /// The name of an action in a transition graph, a request or a history entry.
        ///
        /// Every text converts to a task, and back to the same text. Case matters.
        #[derive(Clone, PartialEq, Eq, Debug)]
        pub enum Task {
            $($(#[$doc])* $variant,)*
            /// Any other name, such as that of an action which only one agent defines.
            Other(OtherName),
        }

        impl From<&str> for Task {
            #[inline]
            fn from(name: &str) -> Task {
                match name {
                    $($name => Task::$variant,)*
                    other => Task::Other(OtherName(other.into())),
                }
            }
        }

        impl Task {
            pub fn as_str(&self) -> &str {
                match self {
                    $(Task::$variant => $name,)*
                    Task::Other(name) => &name.0,
                }
            }
        }
    };
}

tasks! {
    // Actions of agents.
    Start = "start",
    Stop = "stop",
    Restart = "restart",
    Monitor = "monitor",
    /// The name of a monitor in init scripts.
    Status = "status",
    Promote = "promote",
    Demote = "demote",
    /// The first half of a live migration. It runs on the source node.
    MigrateTo = "migrate_to",
    /// The second half of a live migration. It runs on the target node.
    MigrateFrom = "migrate_from",
    /// Applies changed parameters without a restart, in agents before OCF 1.1.
    Reload = "reload",
    /// Applies changed parameters without a restart, since OCF 1.1.
    ReloadAgent = "reload-agent",
    /// Informs an instance of a clone before or after an action of any instance.
    Notify = "notify",
    MetaData = "meta-data",

    // Actions on a node's operations and history. They run no agent.
    /// Ends a recurring operation.
    Cancel = "cancel",
    /// Deletes a resource from the executor, with its history.
    Delete = "delete",
    /// The request to simulate a failure, as from `crm_resource --fail`.
    Fail = "fail",
    /// The history entry for such a failure.
    Asyncmon = "asyncmon",
    /// Deletes a node's whole history, so that every resource is probed again.
    Reprobe = "probe_again",
    /// Reports that all probes of a node are complete.
    ProbeComplete = "probe_complete",

    // Actions of a controller. Except for `Fence`, each is also the type of the message that
    // requests it.
    /// Fences or unfences a node.
    Fence = "stonith",
    /// Shuts down the cluster services of a node.
    Shutdown = "do_shutdown",
    /// Clears a resource's fail count and the record of its last failure.
    ClearFailcount = "clear_failcount",
    /// Like `Delete`, but addressed to the controller, which may only change the CIB.
    DeleteHistory = "lrm_delete",
    /// Announces which remote nodes enter or leave maintenance mode.
    MaintenanceNodes = "maintenance_nodes",
}

/// A name for which [`Task`] has no variant. Only `Task::from` creates one, so each name has exactly
/// one value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OtherName(Box<str>);

impl Task {
    /// The task in an attribute. A missing attribute counts as the empty name.
    #[inline]
    pub fn from_attribute(value: Option<&str>) -> Task {
        Task::from(value.unwrap_or(""))
    }

    /// Whether it checks a resource's state, under either name.
    pub fn is_monitor_or_status(&self) -> bool {
        matches!(self, Task::Monitor | Task::Status)
    }

    /// Whether it is one half of a live migration.
    pub fn is_migration(&self) -> bool {
        matches!(self, Task::MigrateTo | Task::MigrateFrom)
    }

    /// Whether it is a reload, under either name.
    pub fn is_reload(&self) -> bool {
        matches!(self, Task::Reload | Task::ReloadAgent)
    }

    /// Whether it is a step of stopping a resource on the node where it runs.
    pub fn is_stopping(&self) -> bool {
        matches!(self, Task::Stop | Task::Demote | Task::MigrateTo)
    }
}

impl Default for Task {
    /// The empty name.
    fn default() -> Task {
        Task::from("")
    }
}

impl fmt::Display for Task {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// An operation key, `RESOURCE_TASK_INTERVAL`, with the interval in milliseconds.
///
/// It stores the text, and compares and sorts as text. The parts would not identify it: resource ids
/// and the names of custom actions may both contain `_`, and a peer may send an invalid key.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct OpKey(String);

/// The parts of an [`OpKey`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OpKeyParts<'a> {
    pub resource: &'a str,
    pub task: Task,
    /// 0 unless the operation recurs.
    pub interval_ms: u32,
}

impl OpKey {
    pub fn new(resource: &str, task: &Task, interval_ms: u32) -> OpKey {
        let mut key = String::new();
        write_op_key(|part| key.push_str(part), resource, task.as_str(), interval_ms);
        OpKey(key)
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// `None` if the key is invalid. See [`split_op_key`].
    pub fn parts(&self) -> Option<OpKeyParts<'_>> {
        let (resource, task, interval_ms) = split_op_key(&self.0)?;
        Some(OpKeyParts { resource, task: Task::from(task), interval_ms })
    }
}

impl From<&str> for OpKey {
    /// Takes a key from a message or the CIB, without validating it.
    fn from(text: &str) -> OpKey {
        OpKey(text.to_owned())
    }
}

impl fmt::Display for OpKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

/// Passes the text of an operation key to `append`, piece by piece. The scheduler, which has its own
/// string type, uses this instead of [`OpKey::new`].
#[inline]
pub fn write_op_key(mut append: impl FnMut(&str), resource: &str, task: &str, interval_ms: u32) {
    // Avoid `format!`: a large transition has 100,000 keys, nearly all with interval 0.
    for part in [resource, "_", task, "_"] {
        append(part);
    }
    if interval_ms == 0 {
        append("0");
    } else {
        append(&interval_ms.to_string());
    }
}

/// Splits an operation key into the resource, the name of the task and the interval.
///
/// The name begins after the last `_` before the interval, unless it is that of a migration. So a
/// custom action with `_` in its name loses its beginning to the resource.
#[inline]
pub fn split_op_key(key: &str) -> Option<(&str, &str, u32)> {
    // This is a hot path, and for short keys a plain byte search is fastest.
    let last_separator = |text: &str| text.bytes().rposition(|byte| byte == b'_');
    let at = last_separator(key)?;
    let (rest, interval) = (&key[..at], &key[at + 1..]);
    let interval_ms: u32 = if interval == "0" { 0 } else { interval.parse().ok()? };
    let at = last_separator(rest)?;
    let resource = match (&rest[..at], &rest[at + 1..]) {
        (before, "to" | "from") => before.strip_suffix("_migrate").unwrap_or(before),
        (before, _) => before,
    };
    Some((resource, &rest[resource.len() + 1..], interval_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_survives_unchanged() {
        for name in ["start", "reload-agent", "stonith", "Start", "check_replica", " stop", ""] {
            assert_eq!(Task::from(name).to_string(), name);
        }
        assert_eq!(Task::from("migrate_to"), Task::MigrateTo);
        assert!(matches!(Task::from("Start"), Task::Other(_)));
        assert_ne!(Task::from("backup"), Task::from("vacuum"));
    }

    #[test]
    fn operation_keys_are_split_from_the_right() {
        for (text, resource, task, interval_ms) in [
            ("a_start_0", "a", Task::Start, 0),
            ("web_1_monitor_10000", "web_1", Task::Monitor, 10_000),
            ("x_migrate_to_0", "x", Task::MigrateTo, 0),
            ("x_migrate_from_0", "x", Task::MigrateFrom, 0),
            ("x_migrate_stop_0", "x_migrate", Task::Stop, 0),
            ("x_pre_notify_start_0", "x_pre_notify", Task::Start, 0),
            ("db_vacuum_60000", "db", Task::from("vacuum"), 60_000),
        ] {
            let key = OpKey::new(resource, &task, interval_ms);
            assert_eq!(key, OpKey::from(text));
            assert_eq!(key.parts(), Some(OpKeyParts { resource, task, interval_ms }));
        }
    }

    #[test]
    fn an_invalid_key_has_no_parts_and_keeps_its_text() {
        for text in ["", "x", "x_start_", "start_0", "x_start_soon", "x_start_4294967296"] {
            let key = OpKey::from(text);
            assert_eq!((key.parts(), key.as_str()), (None, text));
        }
    }
}
