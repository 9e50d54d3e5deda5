//! Remembers the parameters that a resource was started with.
//!
//! A parameter change restarts the resource. The running instance still uses the old address, mount
//! point or pid file, so it must be stopped with the old parameters.
//!
//! Source: `spec/pacemaker-cluster.md` §7.2.

use std::collections::BTreeMap;

use cib::task::Task;

use super::history::{OpRecord, status};
use super::request::is_meta;

/// `None` while nothing is known to run; an empty map is a start without parameters.
#[derive(Debug, Default)]
pub(super) struct StartParams(Option<BTreeMap<String, String>>);

fn instance_params(op: &OpRecord) -> Option<BTreeMap<String, String>> {
    let instance_params = op.params.iter().filter(|(name, _)| !is_meta(name));
    Some(instance_params.map(|(name, value)| (name.clone(), value.clone())).collect())
}

impl StartParams {
    /// Saves the parameters of a start, and restores them for a stop or demote.
    pub(super) fn prepare(&mut self, op: &mut OpRecord) {
        match op.task {
            // Even a failed start may leave something that has to be stopped.
            Task::Start | Task::MigrateFrom => self.0 = instance_params(op),
            Task::Stop | Task::Demote => {
                if let Some(start_params) = &self.0 {
                    op.params.retain(|name, _| is_meta(name));
                    op.params.extend(start_params.clone());
                }
            }
            _ => {}
        }
    }

    pub(super) fn record_result(&mut self, op: &OpRecord) {
        if op.status != status::DONE {
            return;
        }
        match (&op.task, op.rc) {
            (Task::Reload | Task::ReloadAgent, 0) => self.0 = instance_params(op),
            // A probe found a resource running (0) or promoted (8) that this controller did not
            // start.
            (Task::Monitor, 0 | 8) if op.interval_ms == 0 && self.0.is_none() => {
                self.0 = instance_params(op)
            }
            (Task::Stop, 0) => self.0 = None,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs `steps` (task, exit status, parameter names). Returns the names of the parameters that
    /// the task `last` then runs with, if the configuration has only the parameter `new`.
    fn executed(steps: &[(&str, i32, &str)], last: &str) -> String {
        let op = |task: &str, params: &str| OpRecord {
            task: task.into(),
            params: params
                .split_whitespace()
                .map(|name| (name.to_owned(), "x".to_owned()))
                .chain([("CRM_meta_timeout".to_owned(), task.to_owned())])
                .collect(),
            ..OpRecord::default()
        };
        let mut start_params = StartParams::default();
        for (task, rc, params) in steps {
            let mut op = op(task, params);
            start_params.prepare(&mut op);
            start_params.record_result(&OpRecord { rc: *rc, ..op });
        }
        let mut op = op(last, "new");
        start_params.prepare(&mut op);
        assert_eq!(op.params.remove("CRM_meta_timeout").as_deref(), Some(last));
        op.params.keys().cloned().collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn an_instance_is_stopped_with_what_it_was_started_with() {
        for (steps, expected) in [
            (&[][..], "new"),
            (&[("start", 0, "")], ""),
            (&[("start", 0, "old")], "old"),
            (&[("start", 1, "old")], "old"),
            (&[("migrate_from", 0, "old")], "old"),
            (&[("start", 0, "old"), ("promote", 0, "other")], "old"),
            (&[("start", 0, "old"), ("reload", 0, "reloaded")], "reloaded"),
            (&[("start", 0, "old"), ("reload", 1, "reloaded")], "old"),
            (&[("start", 0, ""), ("monitor", 0, "probed")], ""),
            (&[("monitor", 0, "")], ""),
            (&[("monitor", 8, "probed")], "probed"),
            (&[("monitor", 7, "probed")], "new"),
            (&[("start", 0, "old"), ("stop", 0, "")], "new"),
            (&[("start", 0, "old"), ("stop", 1, "")], "old"),
        ] {
            assert_eq!(executed(steps, "stop"), expected, "{steps:?}");
            assert_eq!(executed(steps, "demote"), expected, "{steps:?}");
        }
        assert_eq!(executed(&[("start", 0, "old")], "monitor"), "new");
        assert_eq!(executed(&[("start", 0, "old")], "start"), "new");
    }
}
