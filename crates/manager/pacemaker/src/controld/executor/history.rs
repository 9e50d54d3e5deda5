//! Operation history entries, as stored in the CIB's status section and sent in direct
//! acknowledgements.
//!
//! Source: `spec/pacemaker-cluster.md` §7.3–7.4.

use std::collections::BTreeMap;

use cib::digest::{Escaping, ParameterDigest};
use cib::history::{Code, Entry};
use cib::task::{OpKey, Task};
use scheduler::text::notify_key;
use xml::Element;

use super::super::transition::key::Key;
use super::metadata::Metadata;

/// Execution status numbers.
pub mod status {
    pub const PENDING: i32 = -1;
    pub const DONE: i32 = 0;
    pub const CANCELLED: i32 = 1;
    pub const TIMEOUT: i32 = 2;
    pub const NOT_SUPPORTED: i32 = 3;
    pub const ERROR: i32 = 4;
    pub const NOT_INSTALLED: i32 = 7;
    /// The executor is not reachable.
    pub const NOT_CONNECTED: i32 = 8;
    /// The operation was not attempted.
    pub const INVALID: i32 = 9;
    /// No device can fence the target.
    pub const NO_FENCE_DEVICE: i32 = 10;

    /// The name used in logs.
    pub fn word(status: i32) -> &'static str {
        base::ExecStatus::from_code(status).unwrap_or(base::ExecStatus::Unknown).description()
    }
}

/// A resource as registered with the executor.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RscInfo {
    /// The resource id. For an anonymous clone, it has no instance number.
    pub id: String,
    /// The agent standard, such as `ocf`.
    pub class: String,
    /// Provider, for OCF.
    pub provider: Option<String>,
    pub agent: String,
    /// For the connection of a guest node or bundle: the resource that hosts the node.
    pub container: Option<String>,
}

impl RscInfo {
    /// `class[:provider]:type`.
    pub fn agent_key(&self) -> String {
        match &self.provider {
            Some(provider) => format!("{}:{provider}:{}", self.class, self.agent),
            None => format!("{}:{}", self.class, self.agent),
        }
    }
}

/// One operation and its result.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct OpRecord {
    pub rsc: String,
    pub task: Task,
    /// 0 for one-shot operations.
    pub interval_ms: u32,
    pub timeout_ms: u32,
    pub start_delay_ms: u32,
    /// Assigned by the executor.
    pub call_id: i32,
    /// The agent's result.
    pub rc: i32,
    /// Execution status.
    pub status: i32,
    /// The transition key.
    pub key: Option<String>,
    /// When the process started (epoch seconds).
    pub run_time: i64,
    /// When its result last changed.
    pub rc_change: i64,
    /// Execution time in milliseconds.
    pub exec_time: u32,
    /// Time in the queue in milliseconds.
    pub queue_time: u32,
    /// The failure reason given by the agent.
    pub exit_reason: String,
    /// What the agent printed.
    pub output: String,
    /// The parameters it was given, with meta attributes.
    pub params: BTreeMap<String, String>,
}

impl OpRecord {
    /// Parses an `<lrm_rsc_op>`. History entries do not contain parameters.
    pub fn from_history(rsc: &str, entry: &Element) -> OpRecord {
        let entry = Entry(entry);
        OpRecord {
            rsc: rsc.to_owned(),
            task: entry.task(),
            interval_ms: entry.interval_ms(),
            call_id: entry.call().and_then(|call| call.try_into().ok()).unwrap_or(-1),
            rc: entry.code().unwrap_or(Code::Error).number(),
            status: entry.status_number().unwrap_or(status::ERROR),
            key: entry.transition_key().map(str::to_owned),
            run_time: entry.changed().unwrap_or(0).max(0),
            exit_reason: entry.reason().unwrap_or("").to_owned(),
            ..OpRecord::default()
        }
    }

    pub fn op_key(&self) -> OpKey {
        OpKey::new(&self.rsc, &self.task, self.interval_ms)
    }

    pub fn is_probe(&self) -> bool {
        self.task == Task::Monitor && self.interval_ms == 0
    }

    /// The entry's `last-rc-change`.
    pub fn time(&self) -> i64 {
        if self.interval_ms > 0 && self.rc_change > 0 { self.rc_change } else { self.run_time }
    }

    /// The operation's name in logs.
    pub fn describe(&self) -> &str {
        if self.is_probe() { "probe" } else { self.task.as_str() }
    }

    /// The expected result.
    pub fn target_rc(&self) -> i32 {
        self.key.as_deref().and_then(Key::parse).map_or(0, |key| key.target_rc)
    }

    /// Whether the execution failed (status 11 is "CIB secrets unavailable"), or the result is not
    /// the expected one.
    pub fn did_fail(&self) -> bool {
        match self.status {
            status::NOT_SUPPORTED
            | status::TIMEOUT
            | status::ERROR
            | status::NOT_CONNECTED
            | status::NO_FENCE_DEVICE
            | 11
            | status::INVALID => true,
            status::CANCELLED | status::PENDING => false,
            _ => self.rc != self.target_rc() && !self.is_degraded_monitor(),
        }
    }

    /// Such a monitor keeps its own entry. As the last failure, it would outlast its cancellation,
    /// so the scheduler would not start it again after maintenance mode.
    fn is_degraded_monitor(&self) -> bool {
        let healthy = Code::from_number(self.rc).without_degradation().number();
        self.interval_ms > 0 && healthy != self.rc && healthy == self.target_rc()
    }

    /// A completed reload is recorded as a start, any other reload as a monitor.
    fn recorded_task(&self) -> &Task {
        match &self.task {
            task if !task.is_reload() => task,
            _ if self.status == status::DONE => &Task::Start,
            _ => &Task::Monitor,
        }
    }

    /// The operation key in its history entries.
    fn recorded_key(&self) -> OpKey {
        OpKey::new(&self.rsc, self.recorded_task(), self.interval_ms)
    }

    /// The `transition-magic` for a transition key.
    fn magic(&self, key: &str) -> String {
        format!("{}:{};{key}", self.status, self.rc)
    }

    /// The ids of its history entries.
    fn ids(&self) -> Vec<String> {
        let rsc = &self.rsc;
        if self.did_fail() {
            let mut ids = vec![format!("{rsc}_last_failure_0")];
            if self.interval_ms == 0 {
                ids.push(format!("{rsc}_last_0"));
            }
            return ids;
        }
        if self.interval_ms > 0 {
            return vec![self.recorded_key().to_string()];
        }
        vec![match self.task {
            Task::Notify => {
                let meta = |name: &str| self.params.get(name).map_or("", String::as_str);
                notify_key(rsc, meta("CRM_meta_notify_type"), meta("CRM_meta_notify_operation"))
                    .to_string()
            }
            Task::MigrateTo | Task::MigrateFrom => self.op_key().to_string(),
            _ => format!("{rsc}_last_0"),
        }]
    }

    /// The `<lrm_rsc_op>` entries of this operation.
    pub fn to_xml(
        &self,
        node: &str,
        origin: &str,
        metadata: Option<&Metadata>,
        escaping: Escaping,
    ) -> Vec<Element> {
        let key = match &self.key {
            Some(key) => key.clone(),
            None => Key {
                action: self.call_id,
                transition: -1,
                target_rc: 0,
                uuid: super::super::transition::key::NO_UUID.to_owned(),
            }
            .to_string(),
        };
        let has_reason = self.did_fail() || self.is_degraded_monitor();
        let mut op = Element::new("lrm_rsc_op")
            .with("id", "")
            .with("operation_key", self.recorded_key().as_str())
            .with("operation", self.recorded_task().as_str())
            .with("crm-debug-origin", origin)
            .with(
                "crm_feature_set",
                self.params.get("crm_feature_set").map_or(cib::FEATURE_SET, String::as_str),
            )
            .with("transition-key", key.as_str())
            .with("transition-magic", self.magic(&key))
            .with("exit-reason", if has_reason { self.exit_reason.as_str() } else { "" })
            .with("on_node", node)
            .with("call-id", self.call_id.to_string())
            .with("rc-code", self.rc.to_string())
            .with("op-status", self.status.to_string())
            .with("interval", self.interval_ms.to_string());
        if self.run_time > 0 || self.rc_change > 0 || self.exec_time > 0 || self.queue_time > 0 {
            op.set("last-rc-change", self.time().to_string());
            op.set("exec-time", self.exec_time.to_string());
            op.set("queue-time", self.queue_time.to_string());
        }
        if self.task.is_migration() {
            for (meta, name) in [
                ("CRM_meta_migrate_source", "migrate_source"),
                ("CRM_meta_migrate_target", "migrate_target"),
            ] {
                if let Some(value) = self.params.get(meta) {
                    op.set(name, value.as_str());
                }
            }
        }
        self.add_digests(&mut op, metadata, escaping);
        self.ids().into_iter().map(|id| op.clone().with("id", id)).collect()
    }

    fn add_digests(&self, op: &mut Element, metadata: Option<&Metadata>, escaping: Escaping) {
        let all = self.digest_params();
        op.set("op-digest", digest(&all, escaping));
        let Some(metadata) = metadata else { return };
        if self.interval_ms == 0
            && let Some(names) = metadata.restart_parameters()
        {
            let restart: BTreeMap<&str, &str> = all
                .iter()
                .filter(|(name, _)| names.contains(*name))
                .map(|(n, v)| (*n, *v))
                .collect();
            op.set("op-force-restart", padded_list(names.iter().copied()));
            op.set("op-restart-digest", digest(&restart, escaping));
        }
        // The executor has masked the secrets that it knows by name.
        if self.did_fail() || self.is_degraded_monitor() {
            let marked = metadata.marked_private().filter_map(|name| all.get(name));
            op.set(
                "exit-reason",
                base::secrets::redact(&self.exit_reason, &Vec::from_iter(marked)),
            );
        }
        let private: Vec<&str> = metadata.private_parameters();
        if !private.is_empty() {
            let secure: BTreeMap<&str, &str> = all
                .iter()
                .filter(|(name, _)| !private.contains(name))
                .map(|(n, v)| (*n, *v))
                .collect();
            op.set("op-secure-params", padded_list(private.iter().copied()));
            op.set("op-secure-digest", digest(&secure, escaping));
        }
    }

    /// The parameters that make up the digest.
    fn digest_params(&self) -> BTreeMap<&str, &str> {
        self.params
            .iter()
            .filter(|(name, _)| {
                let keep_timeout = self.interval_ms > 0 && *name == "CRM_meta_timeout";
                keep_timeout
                    || !(name.starts_with("CRM_meta_")
                        || matches!(
                            name.as_str(),
                            "id" | "crm_feature_set"
                                | "op-digest"
                                | "on_node"
                                | "on_node_uuid"
                                | "pcmk_external_ip"
                        ))
            })
            .map(|(name, value)| (name.as_str(), value.as_str()))
            .collect()
    }
}

/// Whether an operation is recorded in the CIB.
pub fn is_recordable(task: &Task) -> bool {
    !matches!(task, Task::Cancel | Task::Delete | Task::Notify | Task::MetaData)
}

/// Formats a list like `"  a b  "`, as Pacemaker 2.1.5 does.
fn padded_list<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let mut list = String::from(" ");
    for name in names {
        list.push(' ');
        list.push_str(name);
    }
    list.push_str("  ");
    list
}

fn digest(params: &BTreeMap<&str, &str>, escaping: Escaping) -> String {
    let digest = ParameterDigest::of(params.iter().map(|(name, value)| (*name, *value)));
    digest.escaped(escaping).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn op(task: &str, interval_ms: u32, rc: i32) -> OpRecord {
        OpRecord {
            rsc: "D".into(),
            task: task.into(),
            interval_ms,
            rc,
            call_id: 9,
            run_time: 100,
            exec_time: 5,
            key: Some("3:2:0:6786b6a2-3f80-428f-b0a3-a1a9af40dbae".into()),
            ..OpRecord::default()
        }
    }

    fn params(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect()
    }

    #[test]
    fn digests_match_upstream() {
        for (pairs, interval, expected) in [
            (&[][..], 0, "f2317cad3d54cec5d7d7aa7d0bf35cf8"),
            (&[("fake", "x y"), ("passwd", "secret")], 0, "89d6c0465e9ea30362ccbe2b3b2e7a3f"),
            (&[("CRM_meta_timeout", "20000")], 10, "4811cef7f7f94e3a35a70be7916cb2fd"),
            (
                &[("CRM_meta_timeout", "20000"), ("fake", "x y"), ("passwd", "secret")],
                10,
                "07887748f556b04e96d2d5a76043b9aa",
            ),
            (
                &[("CRM_meta_timeout", "20000"), ("fake", "x y"), ("id", "q")],
                10,
                "57dfecd19a91becedc421279cb5cb348",
            ),
        ] {
            let mut op = op("monitor", interval, 0);
            op.params = params(pairs);
            assert_eq!(digest(&op.digest_params(), Escaping::Old), expected, "{pairs:?}");
        }
    }

    /// The DC compares the digests with those that it computes.
    #[test]
    fn digests_use_the_escaping_of_the_dc() {
        for (escaping, expected) in [
            (Escaping::Old, "4e9bbf1c872f78a4ddd6a0f9c00a7766"),
            (Escaping::New, "c1b4c5023554bec42ca6ffd39399bcef"),
        ] {
            let mut op = op("start", 0, 0);
            op.params = params(&[("fake", "it's")]);
            assert_eq!(op.to_xml("n1", "t", None, escaping)[0].get("op-digest"), Some(expected));
        }
    }

    #[test]
    fn entries_have_upstreams_ids() {
        let ids = |op: &OpRecord| -> Vec<String> {
            op.to_xml("n1", "t", None, Escaping::Old)
                .iter()
                .map(|e| e.id().unwrap().to_owned())
                .collect()
        };
        assert_eq!(ids(&op("start", 0, 0)), ["D_last_0"]);
        assert_eq!(ids(&op("start", 0, 1)), ["D_last_failure_0", "D_last_0"]);
        assert_eq!(ids(&op("monitor", 10000, 0)), ["D_monitor_10000"]);
        assert_eq!(ids(&op("monitor", 10000, 7)), ["D_last_failure_0"]);
        assert_eq!(ids(&op("monitor", 10000, 191)), ["D_last_failure_0"]);
        assert_eq!(ids(&op("migrate_to", 0, 0)), ["D_migrate_to_0"]);
        let mut notify = op("notify", 0, 0);
        notify.params =
            params(&[("CRM_meta_notify_type", "pre"), ("CRM_meta_notify_operation", "stop")]);
        assert_eq!(ids(&notify), ["D_pre_notify_stop_0"]);
    }

    #[test]
    fn a_degraded_monitor_keeps_its_entry_and_its_reason() {
        let degraded = OpRecord { exit_reason: "no TLS".into(), ..op("monitor", 10000, 190) };
        let entries = degraded.to_xml("n1", "t", None, Escaping::Old);
        let found = Vec::from_iter(entries.iter().map(|it| (it.id(), it.get("exit-reason"))));
        assert_eq!(found, [(Some("D_monitor_10000"), Some("no TLS"))]);
    }

    #[test]
    fn attributes_are_in_upstreams_order() {
        let entry = &op("start", 0, 0).to_xml("n1", "do_update_resource", None, Escaping::Old)[0];
        let names: Vec<&str> = entry.attrs().map(|(name, _)| name).collect();
        assert_eq!(
            names,
            [
                "id",
                "operation_key",
                "operation",
                "crm-debug-origin",
                "crm_feature_set",
                "transition-key",
                "transition-magic",
                "exit-reason",
                "on_node",
                "call-id",
                "rc-code",
                "op-status",
                "interval",
                "last-rc-change",
                "exec-time",
                "queue-time",
                "op-digest",
            ]
        );
        assert_eq!(
            entry.get("transition-magic"),
            Some("0:0;3:2:0:6786b6a2-3f80-428f-b0a3-a1a9af40dbae")
        );
    }
}
