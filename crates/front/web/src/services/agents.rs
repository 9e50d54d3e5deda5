//! Lists the agents of this node, and lets one check its parameters.

use std::collections::BTreeMap;
use std::time::Duration;

use agents::{AgentDirs, AgentName, Call, Class, ExecStatus};

use crate::error::Result;
use crate::model::Agent;
use crate::state::blocking;

const TIMEOUT: Duration = Duration::from_secs(20);

/// The full names, OCF agents first.
pub async fn installed() -> Result<Vec<String>> {
    blocking(|| {
        let dirs = AgentDirs::system();
        let providers = dirs.providers().into_iter().map(|it| (Class::Ocf, Some(it)));
        let others =
            dirs.classes().into_iter().filter(|it| !matches!(it, Class::Ocf | Class::Service));
        let names =
            providers.chain(others.map(|class| (class, None))).flat_map(|(class, provider)| {
                let kinds = dirs.agents(class, provider.as_deref()).into_iter();
                kinds.map(move |kind| AgentName::new(class, provider.as_deref(), &kind).to_string())
            });
        Ok(names.collect())
    })
    .await
}

/// Runs `validate-all` of an OCF agent. Returns a warning if it fails: the server has no root
/// rights, and a file may appear only when another resource has started.
pub async fn validate(
    agent: &Agent,
    resource: &str,
    mut params: BTreeMap<String, String>,
) -> Result<Option<String>> {
    let Some(name) = agent.name.parse::<AgentName>().ok().filter(|it| it.class == Class::Ocf)
    else {
        return Ok(None);
    };
    let secret =
        agent.parameters.iter().filter(|it| it.secret).filter_map(|it| params.get(&it.name));
    let (secrets, resource) = (Vec::from_iter(secret.cloned()), resource.to_owned());
    params.insert("CRM_meta_timeout".into(), TIMEOUT.as_millis().to_string());
    params.insert("crm_feature_set".into(), admin::source::FEATURE_SET.into());
    blocking(move || {
        let call = Call { agent: name, resource, action: "validate-all".into(), params, timeout: TIMEOUT };
        // Agents log to syslog unless this variable switches that off.
        let result = agents::run::call_with(&call, &AgentDirs::system(), &[("HA_LOGFACILITY", "none")]);
        let outcome = result.outcome;
        if outcome.status == ExecStatus::Done && outcome.rc == 0 {
            return Ok(None);
        }
        let last_line = result.stderr.lines().rfind(|it| !it.trim().is_empty()).map(str::to_owned);
        let why = outcome.reason.or(last_line).unwrap_or_else(|| format!("status {}", outcome.rc));
        Ok(Some(format!(
            "The agent's check has failed: {:.500}. It ran without root rights, and before any other \
             new resource started, so the start may still succeed.",
            base::secrets::redact(why.trim_end_matches('.'), &secrets)
        )))
    })
    .await
}
