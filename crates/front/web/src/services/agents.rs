//! Lists the agents of this node, and lets one check its parameters.

mod description;

use std::collections::BTreeMap;
use std::time::Duration;

use admin::validate_all::{self, Rejection};
use agents::{AgentDirs, AgentName, Class};

use crate::error::Result;
use crate::model::Agent;
use crate::state::blocking;

const TIMEOUT: Duration = Duration::from_secs(20);

/// An agent of this node. Its texts are empty if its file does not have them.
pub struct Installed {
    /// `class:provider:type` or `class:type`.
    pub name: String,
    pub summary: String,
    pub description: String,
}

/// OCF agents come first.
pub async fn installed() -> Result<Vec<Installed>> {
    blocking(|| {
        let dirs = AgentDirs::system();
        let providers = dirs.providers().into_iter().map(|it| (Class::Ocf, Some(it)));
        let others =
            dirs.classes().into_iter().filter(|it| !matches!(it, Class::Ocf | Class::Service));
        let names =
            providers.chain(others.map(|class| (class, None))).flat_map(|(class, provider)| {
                let kinds = dirs.agents(class, provider.as_deref()).into_iter();
                kinds.map(move |kind| AgentName::new(class, provider.as_deref(), &kind))
            });
        let described = names.map(|name| {
            let [summary, description] = description::of(&name, &dirs).unwrap_or_default();
            Installed { name: name.to_string(), summary, description }
        });
        Ok(described.collect())
    })
    .await
}

/// Runs `validate-all` of an OCF agent. Returns a warning if it fails: the server has no root
/// rights, and a file may appear only when another resource has started.
pub async fn validate(
    agent: &Agent,
    resource: &str,
    params: BTreeMap<String, String>,
) -> Result<Option<String>> {
    let Some(name) = agent.name.parse::<AgentName>().ok().filter(|it| it.class == Class::Ocf)
    else {
        return Ok(None);
    };
    let secret =
        agent.parameters.iter().filter(|it| it.secret).filter_map(|it| params.get(&it.name));
    let (secrets, resource) = (Vec::from_iter(secret.cloned()), resource.to_owned());
    blocking(move || {
        let result = validate_all::run(&name, &resource, params, &AgentDirs::system(), TIMEOUT);
        let Err(Rejection { why, .. }) = result else { return Ok(None) };
        Ok(Some(format!(
            "The agent's check has failed: {:.500}. It ran without root rights, and before any other \
             new resource started, so the start may still succeed.",
            base::secrets::redact(why.trim_end_matches('.'), &secrets)
        )))
    })
    .await
}
