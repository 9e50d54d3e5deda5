//! Caches the metadata of agents, because reading it starts a process.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use agents::class::AgentName;
use agents::find::AgentDirs;
use agents::meta::Metadata;
use xml::Element;

#[derive(Default)]
pub struct Catalog {
    /// The private parameters of each installed agent that was looked up.
    private: Mutex<BTreeMap<AgentName, Arc<[String]>>>,
}

impl Catalog {
    /// Reads an agent's metadata; `None` if it is not installed. Blocks.
    pub fn read(&self, agent: &AgentName) -> Option<Result<Metadata, String>> {
        let places = AgentDirs::system();
        if !crm_language::embedded::is_plain_agent(agent) || !places.exists(agent) {
            return None;
        }
        let metadata = agents::run::metadata(agent, &places).map_err(|error| error.to_string());
        let parameters = metadata.iter().flat_map(|metadata| &metadata.parameters);
        let private = parameters.filter(|it| it.private).map(|it| it.name.clone()).collect();
        self.private.lock().unwrap_or_else(PoisonError::into_inner).insert(agent.clone(), private);
        Some(metadata)
    }

    /// The parameters that an agent in `cib`, or one seen earlier, marks as private. Blocks while
    /// it reads the metadata of agents that are not cached yet.
    pub fn private_parameters(&self, cib: &Element) -> BTreeSet<String> {
        let known = || self.private.lock().unwrap_or_else(PoisonError::into_inner);
        let resources = cib.at(&["configuration", "resources"]).into_iter();
        let agents: BTreeSet<(&str, Option<&str>, &str)> = resources
            .flat_map(Element::descendants)
            .filter_map(|it| Some((it.get("class")?, it.get("provider"), it.get("type")?)))
            .collect();
        for (class, provider, kind) in agents {
            let Some(class) = agents::class::Class::parse(class) else { continue };
            let agent = AgentName::new(class, provider, kind);
            if !known().contains_key(&agent) {
                self.read(&agent);
            }
        }
        known().values().flat_map(|names| names.iter().cloned()).collect()
    }
}
