//! Finds the secrets of a configuration, including the parameters that agents mark as private.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use agents::class::AgentName;
use agents::find::AgentDirs;
use agents::meta::Metadata;
use status::secrets::Secrets;
use xml::Element;

use crate::source::{CibLocation, OpenMode};

/// Caches the metadata of agents, because reading it starts a process.
#[derive(Default)]
pub struct Catalog {
    /// The private parameters of each installed agent that was looked up.
    private: Mutex<BTreeMap<AgentName, Arc<[String]>>>,
}

static CATALOG: Catalog = Catalog { private: Mutex::new(BTreeMap::new()) };

/// Makes [`of`] run the agents again. An update of an agent can mark another parameter as private.
pub fn forget_agents() {
    CATALOG.private.lock().unwrap_or_else(PoisonError::into_inner).clear();
}

/// The secrets of these versions of a configuration. Runs each of its agents once.
pub fn of(versions: &[&Element]) -> Secrets {
    CATALOG.secrets(versions)
}

/// The secrets of this node's configuration, whether or not the cluster runs.
pub fn of_this_node() -> Secrets {
    let live = CibLocation::local().open("quorate", OpenMode::ReadOnly);
    let stored = || {
        let text = std::fs::read_to_string(base::paths::CIB.path().join("cib.xml")).ok()?;
        xml::parse(&text).ok()
    };
    let cib = live.and_then(|mut source| source.document()).ok().or_else(stored);
    of(&Vec::from_iter(&cib))
}

impl Catalog {
    /// The secrets of these versions of a configuration.
    pub fn secrets(&self, versions: &[&Element]) -> Secrets {
        let marked = versions.iter().flat_map(|cib| self.private_parameters(cib)).collect();
        let none = Secrets::new(&Element::new("cib"), marked);
        versions.iter().fold(none, |secrets, cib| secrets.and_those_of(cib))
    }

    /// Reads an agent's metadata; `None` if it is not installed. Blocks.
    pub fn read(&self, agent: &AgentName) -> Option<Result<Metadata, String>> {
        let places = AgentDirs::system();
        if !agent.is_plain() || !places.exists(agent) {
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
