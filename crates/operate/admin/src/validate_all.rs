//! Lets an OCF agent check its parameters on this node.

use std::collections::BTreeMap;
use std::time::Duration;

use agents::{AgentDirs, AgentName, Call, ExecStatus};

/// The agents of resource-agents and Pacemaker whose `validate-all` is known to write nothing.
/// Others do: pgsql's edits its configuration, and apache's creates a folder.
#[rustfmt::skip]
const READ_ONLY: &[&str] = &[
    "Filesystem", "IPaddr2", "IPsrcaddr", "MailTo", "Route", "SendArp", "controld", "exportfs",
    "mysql", "ping", "portblock",
];

/// Whether the check may change files. `None` for an agent of another provider.
pub fn may_write(agent: &AgentName) -> Option<bool> {
    match agent.provider.as_deref()? {
        "quorate" => Some(false),
        "heartbeat" | "pacemaker" => Some(!READ_ONLY.contains(&agent.kind.as_str())),
        _ => None,
    }
}

#[derive(Clone, Debug)]
pub struct Rejection {
    /// `None` if the agent did not finish.
    pub status: Option<i32>,
    /// It may contain secrets.
    pub why: String,
}

/// Returns what the agent has printed.
pub fn run(
    agent: &AgentName,
    resource: &str,
    mut params: BTreeMap<String, String>,
    installed: &AgentDirs,
    timeout: Duration,
) -> Result<String, Rejection> {
    params.insert("CRM_meta_timeout".into(), timeout.as_millis().to_string());
    params.insert("crm_feature_set".into(), crate::source::FEATURE_SET.into());
    let (agent, resource) = (agent.clone(), resource.to_owned());
    let call = Call { agent, resource, action: "validate-all".into(), params, timeout };
    // Agents log to syslog and the cluster's log unless these variables switch that off.
    let quiet =
        [("HA_LOGFACILITY", "none"), ("HA_LOGFILE", ""), ("HA_logfile", ""), ("HA_DEBUGLOG", "")];
    let result = agents::run::call_with(&call, installed, &quiet);
    let outcome = result.outcome;
    let status = (outcome.status == ExecStatus::Done).then_some(outcome.rc);
    if status == Some(0) {
        return Ok(result.stdout);
    }
    let last_line = result.stderr.lines().map(str::trim).rfind(|line| !line.is_empty());
    let why = (outcome.reason.or(last_line.map(str::to_owned)))
        .unwrap_or_else(|| format!("the agent's check ends with status {}", outcome.rc));
    Err(Rejection { status, why })
}
