//! Finds out whether the crm shell would load the definitions, and names the lines that it would
//! refuse.

use agents::{AgentDirs, AgentName, Class};
use crm_language::embedded::{self, Format, Scope};
use status::problems::{Kind, Problem};
use xml::Element;

use crate::ledger::{Ledger, Risk};

pub const DEFINITIONS: &str = "cluster.crm";

/// What the shell's checks have found.
#[derive(Default, Debug)]
pub struct ShellFindings {
    /// Why the shell would refuse the definitions. Most messages start with a resource's ID.
    pub errors: Vec<Problem>,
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
pub fn check(cib: &Element) -> ShellFindings {
    let installed = AgentDirs::system();
    let mut verdict = ShellFindings::default();
    // The shell checks only what has changed, so these go into the earlier CIB.
    let mut exempt = cib::empty(0);
    for primitive in cib.descendants().filter(|one| one.name() == "primitive") {
        let Some(agent) = agent_of(primitive) else { continue };
        let has_metadata = matches!(agent.class, Class::Ocf | Class::Stonith);
        if has_metadata && installed.exists(&agent) {
            continue;
        }
        verdict.unchecked.extend(has_metadata.then(|| agent.to_string()));
        exempt.child_or_new("configuration").child_or_new("resources").push(primitive.clone());
    }
    match embedded::check(&exempt, cib, admin::review::Force::No) {
        Ok(notes) => verdict.unchecked.extend(
            notes.into_iter().filter_map(|it| it.reason.filter(|_| it.kind == Kind::NoMetadata)),
        ),
        Err(errors) => verdict.errors = errors,
    }
    verdict.unchecked.sort();
    verdict.unchecked.dedup();
    verdict.errors.extend(setup::imported::verify(cib));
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
    let ShellFindings { errors, unchecked } = match agents {
        Agents::Installed => parse(definitions).map_or_else(
            |errors| ShellFindings {
                errors: errors
                    .into_iter()
                    .map(|it| Problem::error(Kind::ConfigurationError, it, ""))
                    .collect(),
                ..ShellFindings::default()
            },
            |cib| check(&cib),
        ),
        Agents::Ignored => {
            let what = "the parameters were not checked against the agents' metadata";
            return ledger.to_do(
                Risk::Service,
                format!("{what}. Run `quorate import --check` on each node"),
            );
        }
    };
    for error in errors {
        let id = error.subject.to_string();
        match (error.kind, &error.reason) {
            (Kind::MissingParameter, _) if incomplete.iter().any(|(known, _)| *known == id) => {
                continue;
            }
            (Kind::UnknownParameter, Some(name)) => ledger.reject_parameter(&id, name),
            _ => {}
        }
        let error = error.text;
        let place = place(definitions, &error);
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
