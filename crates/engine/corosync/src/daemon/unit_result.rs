//! Records how the engine ended. Only systemd sees a SIGKILL, so the unit's `ExecStopPost` calls
//! this.

use events::{Draft, EventData, Journal};

pub(super) const OPTION: &str = "--record-unit-result";

/// The arguments are systemd's `SERVICE_RESULT`, `EXIT_CODE` and `EXIT_STATUS`.
fn event(result: &str, code: &str, status: &str) -> Option<EventData> {
    let (signal, status) = match code {
        _ if result == "success" => return None,
        "killed" | "dumped" => (Some(status.to_owned()), None),
        _ => (None, Some(status.parse().ok().filter(|it| *it != 0)?)),
    };
    let result = (!matches!(result, "signal" | "exit-code")).then(|| result.to_owned());
    Some(EventData::DaemonEnded { daemon: "corosync".into(), signal, status, result })
}

pub(super) fn record() {
    let [result, code, status] = ["SERVICE_RESULT", "EXIT_CODE", "EXIT_STATUS"]
        .map(|it| std::env::var(it).unwrap_or_default());
    if let Some(data) = event(&result, &code, &status) {
        // This fails where Pacemaker has never run. systemd's own log has the same facts.
        let _ = Journal::local().append_synced(Draft::new(data));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_failure_is_recorded() {
        let text = |data| Draft::new(data).into_event(events::EventId::default(), "n1").text;
        assert_eq!(
            event("oom-kill", "killed", "KILL").map(text).unwrap(),
            "corosync on n1 was ended by signal KILL (systemd: oom-kill)."
        );
        assert_eq!(event("success", "exited", "0").or(event("", "", "")), None);
    }
}
