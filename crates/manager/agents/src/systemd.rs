//! systemd resources: unit names, metadata, and the exit statuses of the helper
//! process ([`crate::unit`]).
//!
//! Source: `spec/pacemaker-cluster.md` §16.4, `spec/agents.md` §4.

use std::collections::BTreeMap;

use crate::exit_status::{ExecStatus, Outcome, ocf};
use crate::unit;
pub use crate::unit::{FIND_COPY, WATCH, WATCH_TIME};

/// The meta attributes of a start or stop that replace systemd's timeouts for a service unit.
pub const START_TIMEOUT: &str = "service-start-timeout";
pub const STOP_TIMEOUT: &str = "service-stop-timeout";

const SUFFIXES: [&str; 5] = [".service", ".socket", ".mount", ".timer", ".path"];

/// The unit for an agent name. Appends `.service` unless the name has a known suffix.
pub fn unit_name(kind: &str) -> String {
    if SUFFIXES.iter().any(|suffix| kind.ends_with(suffix)) {
        kind.to_owned()
    } else {
        format!("{kind}.service")
    }
}

/// The inverse of [`unit_name`]; `None` for unsupported unit types.
pub fn agent_name(unit: &str) -> Option<String> {
    let is_known = SUFFIXES.iter().any(|suffix| unit.ends_with(suffix));
    is_known.then(|| unit.strip_suffix(".service").unwrap_or(unit).to_owned())
}

/// The seconds that this meta attribute of an action gives systemd, which would otherwise end a slow
/// start or stop before the cluster does. 0 if it is not set.
pub(crate) fn timeout_s(params: &BTreeMap<String, String>, meta: &str) -> u32 {
    let time = params.get(&format!("CRM_meta_{}", meta.replace('-', "_")));
    time.and_then(|it| base::interval::parse_ms(it).ok()).map_or(0, |ms| ms.div_ceil(1000))
}

/// Interprets an exit status of [`crate::unit`].
pub fn outcome_of(code: i32, reason: Option<String>) -> Outcome {
    let (rc, status) = match code {
        ocf::OK | ocf::UNKNOWN_ERROR | ocf::UNIMPLEMENTED | ocf::NOT_RUNNING => {
            (code, ExecStatus::Done)
        }
        ocf::NOT_INSTALLED => (code, ExecStatus::NotInstalled),
        // The unit is starting or stopping; the executor polls again.
        unit::PENDING => (ocf::UNKNOWN_ERROR, ExecStatus::Pending),
        unit::TIMED_OUT => (ocf::UNKNOWN_ERROR, ExecStatus::Timeout),
        _ => (ocf::UNKNOWN_ERROR, ExecStatus::Error),
    };
    Outcome { rc, status, reason }
}

/// Whether a stop has failed in a way that systemd does not remember.
pub fn has_stop_command_failed(outcome: &Outcome) -> bool {
    outcome.reason.as_ref().is_some_and(|it| it.starts_with(unit::STOP_COMMAND_FAILED))
}

/// Generates the metadata of a unit.
pub fn metadata(kind: &str, description: &str) -> String {
    let (mut name, mut text) = (String::new(), String::new());
    xml::escape_attr(kind, &mut name);
    xml::escape_text(description, &mut text);
    format!(
        "<?xml version=\"1.0\"?>\n\
         <resource-agent name=\"{name}\" version=\"0.1\">\n\
         \x20 <version>1.1</version>\n\
         \x20 <longdesc lang=\"en\">\n    {text}\n  </longdesc>\n\
         \x20 <shortdesc lang=\"en\">systemd unit file for {name}</shortdesc>\n\
         \x20 <parameters/>\n\
         \x20 <actions>\n\
         \x20   <action name=\"start\"     timeout=\"100\" />\n\
         \x20   <action name=\"stop\"      timeout=\"100\" />\n\
         \x20   <action name=\"status\"    timeout=\"100\" />\n\
         \x20   <action name=\"monitor\"   timeout=\"100\" interval=\"60\"/>\n\
         \x20   <action name=\"meta-data\" timeout=\"5\"   />\n\
         \x20 </actions>\n\
         \x20 <special tag=\"systemd\"/>\n\
         </resource-agent>\n"
    )
}

/// The value of the first `Description=` of a unit file.
pub fn description_of(unit_file: &str) -> Option<&str> {
    unit_file.lines().find_map(|line| line.trim().strip_prefix("Description=")).map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_names_and_exit_statuses_are_mapped() {
        assert_eq!(unit_name("nginx"), "nginx.service");
        assert_eq!(unit_name("x.timer"), "x.timer");
        for (code, rc, status) in [
            (0, 0, ExecStatus::Done),
            (1, 1, ExecStatus::Done),
            (7, 7, ExecStatus::Done),
            (5, 5, ExecStatus::NotInstalled),
            (unit::PENDING, 1, ExecStatus::Pending),
            (unit::TIMED_OUT, 1, ExecStatus::Timeout),
            (unit::NO_BUS, 1, ExecStatus::Error),
            (101, 1, ExecStatus::Error),
        ] {
            let outcome = outcome_of(code, Some("why".into()));
            assert_eq!((outcome.rc, outcome.status), (rc, status), "{code}");
            assert_eq!(outcome.reason.as_deref(), Some("why"));
        }
    }

    #[test]
    fn metadata_is_well_formed() {
        let text = metadata("a&b", "x < y");
        assert_eq!(crate::Metadata::parse(&text).map(|m| m.actions.len()).ok(), Some(5));
    }
}
