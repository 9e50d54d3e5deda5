//! Runs resource agents directly, bypassing the cluster, for `maintenance action`, `validate-all`,
//! `rsctest` and `ra validate`.

use std::collections::BTreeMap;
use std::time::Duration;

use admin::source::CibLocation;
use agents::call::Call;
use agents::class::{AgentName, Class};
use agents::find::AgentDirs;
use status::{View, clock};
use xml::Element;

use crate::console;

/// How long one action may take.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The parts of a primitive that are needed to run its agent.
pub(crate) struct Primitive {
    pub(crate) id: String,
    pub(crate) agent: AgentName,
    pub(crate) parameters: BTreeMap<String, String>,
}

/// Looks up a primitive, including the agent and parameters that it inherits from a template.
pub(crate) fn primitive(
    location: &CibLocation,
    cib: &Element,
    id: &str,
) -> Result<Primitive, String> {
    let view = View::new(cib.clone(), clock::now(), None);
    let rsc = view.sched.find_resource(id).ok_or_else(|| format!("Not found: {id}"))?;
    let element = &view.sched.rscs[rsc].xml;
    let class = element.get("class").and_then(Class::parse);
    let (Some(class), Some(kind)) = (class, element.get("type")) else {
        return Err(format!("Not a primitive: {id}"));
    };
    Ok(Primitive {
        id: id.to_owned(),
        agent: AgentName::new(class, element.get("provider"), kind),
        // The agent runs locally, so rules are evaluated for the local node.
        parameters: view
            .parameters_on(rsc, admin::nodes::on_this_host(location, &view))
            .into_iter()
            .collect(),
    })
}

/// Runs an action locally, prints the agent's output and returns its exit status.
pub(crate) fn run(primitive: &Primitive, action: &str, places: &AgentDirs) -> i32 {
    let mut params = primitive.parameters.clone();
    params.insert("crm_feature_set".into(), admin::source::FEATURE_SET.into());
    params.insert("CRM_meta_timeout".into(), TIMEOUT.as_millis().to_string());
    let call = Call {
        agent: primitive.agent.clone(),
        resource: primitive.id.clone(),
        action: action.to_owned(),
        params,
        timeout: TIMEOUT,
    };
    let result = agents::run::call(&call, places);
    let lines = result.stdout.lines().chain(result.stderr.lines());
    lines.filter(|line| !line.trim().is_empty()).for_each(console::info);
    result.outcome.rc
}
