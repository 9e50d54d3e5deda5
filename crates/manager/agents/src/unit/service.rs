//! What systemd reports about a service, and whether that shows a complete stop. No I/O.
//!
//! systemd ends a stop job with "done" even if it has given up, and calls the unit `failed` both
//! then and after a harmless crash. A failed stop gets the node fenced, so the two must differ.
//!
//! Source: org.freedesktop.systemd1(5), systemd.kill(5).

use dbus::Value;

/// The properties of a unit at one instant: the reply to `GetAll`.
#[derive(Debug, Default)]
pub(super) struct Properties(pub(super) Vec<Value>);

/// The elements of an array or structure.
pub(super) fn elements(value: &Value) -> &[Value] {
    match value {
        Value::Array(elements) | Value::Struct(elements) => elements,
        Value::Variant(inner) => elements(inner),
        _ => &[],
    }
}

pub(super) fn number(value: &Value) -> Option<u64> {
    match value {
        Value::U32(number) => Some((*number).into()),
        Value::U64(number) => Some(*number),
        Value::Variant(inner) => number(inner),
        _ => None,
    }
}

/// The `si_code` of a process that has exited. Higher ones stand for signals.
const EXITED: u64 = 1;
/// The properties with a service's commands, in the order in which they run.
pub(super) const COMMANDS: [&str; 5] =
    ["ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop", "ExecStopPost"];

impl Properties {
    pub(super) fn get(&self, name: &str) -> Option<&Value> {
        self.0.iter().flat_map(elements).find_map(|entry| match elements(entry) {
            [key, value] if key.text() == Some(name) => Some(value),
            _ => None,
        })
    }

    pub(super) fn text(&self, name: &str) -> &str {
        self.get(name).and_then(Value::text).unwrap_or_default()
    }

    pub(super) fn list(&self, name: &str) -> &[Value] {
        self.get(name).map_or(&[], elements)
    }

    pub(super) fn texts(&self, name: &str) -> impl Iterator<Item = &str> {
        self.list(name).iter().filter_map(Value::text)
    }

    pub(super) fn number(&self, name: &str) -> u64 {
        self.get(name).and_then(number).unwrap_or(0)
    }

    /// Why the unit has failed, such as "result exit-code, status 2".
    pub(super) fn failure(&self) -> Option<String> {
        let result = Some(self.text("Result")).filter(|it| !matches!(*it, "" | "success"))?;
        let started = self.number("InactiveExitTimestamp");
        // systemd keeps the statuses of earlier runs.
        let end = |at: u64, code, status| {
            let kind = if code == EXITED { "status" } else { "signal" };
            let explains = status != 0 && (code == EXITED || result != "exit-code");
            (explains && at >= started).then(|| format!(", {kind} {status}"))
        };
        let of_command = |name| {
            self.list(name).iter().find_map(|command| match elements(command) {
                [_, _, may_fail, _, _, ended, .., code, status] if number(may_fail) != Some(1) => {
                    Some(end(number(ended)?, number(code)?, number(status)?)? + " of " + name)
                }
                _ => None,
            })
        };
        let [at, code, status] =
            ["ExecMainExitTimestamp", "ExecMainCode", "ExecMainStatus"].map(|it| self.number(it));
        let how = end(at, code, status).or_else(|| COMMANDS.into_iter().find_map(of_command));
        Some(format!("result {result}{}", how.unwrap_or_default()))
    }

    /// Whether every `ExecStop` command is known to have succeeded, or may fail (prefix `-`).
    fn have_stop_commands_succeeded(&self) -> bool {
        self.get("ExecStop").into_iter().flat_map(elements).all(|command| match elements(command) {
            [_, _, may_fail, .., code, status] => {
                number(may_fail) == Some(1)
                    || (number(code), number(status)) == (Some(EXITED), Some(0))
            }
            _ => false,
        })
    }
}

#[derive(Debug, Default)]
pub(super) struct Service {
    /// The ids of the processes in its control group.
    pub(super) processes: Vec<u64>,
    pub(super) properties: Properties,
}

/// Why a service that systemd no longer calls active may still be in effect.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Incomplete {
    Process(u64),
    /// `ExecStop` has failed, and there was no process to kill instead.
    StopCommand,
}

impl Service {
    /// A process that a stop should have ended. `KillMode=process` leaves all but the main process
    /// on purpose, such as the sessions of sshd.
    pub(super) fn remaining_process(&self) -> Option<u64> {
        let only_main = self.properties.text("KillMode") == "process";
        let main = self.properties.number("ExecMainPID");
        self.processes.iter().copied().find(|pid| !only_main || *pid == main)
    }

    /// Judges the state after a stop job.
    pub(super) fn check_stop(&self, before: &Service) -> Result<(), Incomplete> {
        if let Some(pid) = self.remaining_process() {
            return Err(Incomplete::Process(pid));
        }
        let has_command_failed = before.properties.text("ActiveState") == "active"
            && self.properties.text("ActiveState") == "failed"
            && !self.properties.have_stop_commands_succeeded();
        if !has_command_failed || before.properties.number("MainPID") != 0 {
            return Ok(());
        }
        match self.processes.first() {
            // The unit of an init script has no main process, so systemd kills nothing.
            Some(pid) => Err(Incomplete::Process(*pid)),
            None if before.processes.is_empty()
                && before.properties.text("SubState") == "exited" =>
            {
                Err(Incomplete::StopCommand)
            }
            None => Ok(()),
        }
    }
}
