//! Finds out whether the crm shell would load the definitions, and names the lines that it would
//! refuse.

use agents::{AgentDirs, AgentName, Class};
use crm_language::embedded::{self, Format, Scope};
use scheduler::model::Severity;
use status::Wording;
use xml::Element;

use crate::ledger::{Ledger, Risk};

pub const DEFINITIONS: &str = "cluster.crm";

/// What the shell's checks have found.
#[derive(Default, Debug)]
pub struct Verdict {
    /// Why the shell would refuse the definitions. Most messages start with a resource's ID.
    pub errors: Vec<String>,
    /// The agents whose metadata are not available here, so that their resources were not checked.
    pub unchecked: Vec<String>,
}

/// Converts the definitions to a CIB.
///
/// # Errors
/// One message for each syntax error.
pub fn parse(definitions: &str) -> Result<Element, Vec<String>> {
    embedded::load(setup::imported::empty_cib(), definitions, Format::Text, Scope::Update)
        .map(|(cib, _)| cib)
}

/// The agent of a primitive or template.
pub fn agent_of(resource: &Element) -> Option<AgentName> {
    let class = Class::parse(resource.get("class")?)?;
    Some(AgentName::new(class, resource.get("provider"), resource.get("type")?))
}

/// Checks a CIB as the shell does before a commit. Missing agents are not errors.
pub fn check(cib: &Element) -> Verdict {
    let installed = AgentDirs::system();
    let mut verdict = Verdict::default();
    // The shell checks only what has changed, so these go into the earlier CIB.
    let mut exempt = cib::empty(0);
    let mut checked = Vec::new();
    for primitive in cib.descendants().filter(|one| one.name() == "primitive") {
        let Some(agent) = agent_of(primitive) else { continue };
        let has_metadata = matches!(agent.class, Class::Ocf | Class::Stonith);
        if has_metadata && installed.exists(&agent) {
            checked.push(agent.to_string());
            continue;
        }
        verdict.unchecked.extend(has_metadata.then(|| agent.to_string()));
        exempt.child_or_new("configuration").child_or_new("resources").push(primitive.clone());
    }
    match embedded::check(&exempt, cib) {
        Ok(warnings) => verdict.unchecked.extend(checked.into_iter().filter(|agent| {
            warnings.iter().any(|warning| warning.starts_with(&format!("{agent}: ")))
        })),
        Err(errors) => verdict.errors = errors,
    }
    verdict.unchecked.sort();
    verdict.unchecked.dedup();
    let found = admin::verify::verify(cib.clone(), Wording::of(cib), cib::FeatureSet::of(cib));
    verdict.errors.extend(found.problems.iter().map(ToString::to_string));
    // The shell accepts the scheduler's complaints while there are no resources.
    if cib.at(&["configuration", "resources"]).is_some_and(|all| !all.is_leaf()) {
        let is_refused =
            |severity| matches!(severity, Severity::ConfigError | Severity::ConfigWarning);
        let refused = found.messages.iter().filter(|message| is_refused(message.severity));
        verdict.errors.extend(refused.map(|message| message.text.to_string()));
    }
    verdict
}

/// `cluster.crm:LINE` of the first definition that a message names, or only the file's name.
pub fn place(definitions: &str, message: &str) -> String {
    let line_of = |id: &str| {
        definitions
            .lines()
            .position(|line| !line.starts_with(['\t', ' ']) && line.split(' ').nth(1) == Some(id))
    };
    match message.split([' ', ',', ':']).filter(|word| !word.is_empty()).find_map(line_of) {
        Some(at) => format!("{DEFINITIONS}:{}", at + 1),
        None => DEFINITIONS.to_owned(),
    }
}

/// Whether an import may run this machine's agents, for their metadata.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Agents {
    Installed,
    /// The result is not checked, and the report does not depend on the machine.
    Ignored,
}

/// Reports each line of the definitions that the user must complete.
pub fn report(definitions: &str, agents: Agents, ledger: &mut Ledger) {
    let incomplete = ledger.take_incomplete();
    for (id, what) in &incomplete {
        let place = place(definitions, id);
        ledger.headline(
            Risk::Service,
            format!("{place} does not work until you complete {id}: {what}"),
        );
    }
    let Verdict { errors, unchecked } = match agents {
        Agents::Installed => parse(definitions)
            .map_or_else(|errors| Verdict { errors, ..Verdict::default() }, |cib| check(&cib)),
        Agents::Ignored => {
            let what = "the parameters were not checked against the agents' metadata";
            return ledger.to_do(
                Risk::Service,
                format!("{what}. Run `quorate import --check` on each node"),
            );
        }
    };
    for error in &errors {
        let (id, what) = error.split_once(": ").unwrap_or(("", error));
        if what.starts_with("required parameter") && incomplete.iter().any(|(known, _)| known == id)
        {
            continue;
        }
        let unknown =
            what.strip_prefix("parameter ").and_then(|rest| rest.strip_suffix(" does not exist"));
        if let Some(name) = unknown {
            ledger.reject_parameter(id, name);
        }
        let place = place(definitions, error);
        ledger.headline(
            Risk::Service,
            format!("{place} does not load until you correct it: {error}"),
        );
    }
    if !unchecked.is_empty() {
        ledger.to_do(
            Risk::Service,
            format!(
                "the parameters of {} were not checked, because this machine lacks these agents or \
                 their metadata. Install them on all nodes, and run `quorate import --check` there",
                unchecked.join(", ")
            ),
        );
    }
}
