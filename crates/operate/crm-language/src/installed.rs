//! Finds the agents that are installed on this host.

use agents::class::{AgentName, Class};
use agents::find::AgentDirs;
use agents::meta::Metadata;
use status::problems::{Kind, Level, Problem};

use crate::grammar::AgentResolver;

#[derive(Debug, Clone)]
pub struct InstalledAgents {
    places: AgentDirs,
}

impl InstalledAgents {
    /// Uses the system's default agent directories.
    pub fn system() -> InstalledAgents {
        InstalledAgents { places: AgentDirs::system() }
    }

    /// The directories that are searched.
    pub fn places(&self) -> &AgentDirs {
        &self.places
    }

    /// Resolves `[class:[provider:]]type` to a full name, looking up the omitted parts.
    pub fn name(&self, agent: &str) -> Option<AgentName> {
        let parts: Vec<&str> = agent.split(':').collect();
        match parts[..] {
            [class, provider, kind] => {
                Some(AgentName::new(Class::parse(class)?, Some(provider), kind))
            }
            [class, kind] if !class.eq_ignore_ascii_case("ocf") => {
                Some(AgentName::new(Class::parse(class)?, None, kind))
            }
            [_, kind] | [kind] => self.find(kind, parts.len() == 1),
            _ => None,
        }
    }

    /// Finds an agent by its type. Searches `ocf:heartbeat` first, then other OCF providers, then,
    /// with `any_class`, the other classes.
    fn find(&self, kind: &str, any_class: bool) -> Option<AgentName> {
        let providers = self.places.providers_of(kind);
        let provider = providers.iter().find(|p| *p == "heartbeat").or(providers.first());
        if let Some(provider) = provider {
            return Some(AgentName::new(Class::Ocf, Some(provider), kind));
        }
        let classes = [Class::Stonith, Class::Lsb, Class::Systemd];
        classes
            .into_iter()
            .filter(|_| any_class)
            .map(|class| AgentName::new(class, None, kind))
            .find(|name| self.places.exists(name))
    }

    /// Whether the agent `[class:[provider:]]type` is installed.
    pub fn has(&self, agent: &str) -> bool {
        self.name(agent).is_some_and(|name| self.places.exists(&name))
    }

    /// The agent to use for virtual IP addresses.
    pub fn virtual_ip_agent(&self) -> &'static str {
        const PREFERRED: &str = "ocf:heartbeat:IPaddr2";
        if self.has(PREFERRED) { PREFERRED } else { "ocf:quorate:IPaddr" }
    }

    /// Reads an agent's metadata.
    pub fn metadata(&self, name: &AgentName) -> Result<Metadata, Vec<Problem>> {
        agents::run::metadata(name, &self.places).map_err(|error| {
            let text = format!("{name}: got no meta-data, does this RA exist?");
            let (level, reason) = (Level::Watch, Some(name.to_string()));
            let missing = Problem { level, reason, ..Problem::error(Kind::NoMetadata, text, "") };
            // That line is crmsh's, and explains only a missing agent.
            let reason = self
                .places
                .exists(name)
                .then(|| Problem::note(Kind::NoMetadata, error.to_string()));
            [missing].into_iter().chain(reason).collect()
        })
    }
}

impl AgentResolver for InstalledAgents {
    fn resolve_agent(&self, agent: &str) -> Option<(String, Option<String>, String)> {
        let name = self.name(agent)?;
        Some((name.class.to_string(), name.provider, name.kind))
    }
}
