//! The configuration as text, the status as XML, operation histories and agent metadata.

use std::sync::Arc;

use agents::class::AgentName;
use status::{Show, View};
use xml::Element;

use crate::auth::Caller;
use crate::error::{Error, ErrorKind, Result};
use crate::model::{Agent, AgentAction, AgentParameter, Operation, build};
use crate::snapshot::Visible;
use crate::state::AppState;
use status::secrets::without_status;

pub use crm_language::embedded::Format;

pub(crate) fn cib_of(visible: &Visible) -> Result<Arc<Element>> {
    let none = || Error::new(ErrorKind::ClusterDown, "This node has no configuration yet.");
    visible.cib.clone().ok_or_else(none)
}

/// The named objects (default: all), as `crm configure show` prints them.
pub async fn show(
    state: &AppState,
    caller: &Caller,
    objects: Vec<String>,
    format: Format,
) -> Result<String> {
    let visible = state.visible(caller).await?;
    let cib = cib_of(&visible)?;
    let work = move |_: &AppState, _: &_| {
        let masked = visible.secrets.mask(&without_status(&cib));
        crm_language::embedded::show(masked, &objects, format).map_err(|missing| {
            let known = missing.known.iter().map(String::as_str);
            Error::unknown("object", &missing.name, known)
        })
    };
    state.compute(work).await
}

/// What `crm_mon --output-as=xml` prints.
pub async fn status_xml(state: &AppState, caller: &Caller) -> Result<String> {
    let visible = state.visible(caller).await?;
    let cib = cib_of(&visible)?;
    let work = move |state: &AppState, _: &_| {
        let readings = &state.snapshot().readings;
        let mut fencing = readings.observed.fencing.clone();
        fencing.retain(|event| visible.is_complete || visible.model.node(&event.target).is_some());
        for event in &mut fencing {
            event.reason = event.reason.as_deref().map(|text| visible.secrets.redact(text));
        }
        let node = Some(readings.node.clone());
        let live = status::Live {
            pacemakerd: None,
            node,
            fencing: Ok(fencing),
            retry_notice: None,
            retry_reason: None,
        };
        let mut view = View::new(visible.secrets.mask(&cib), readings.as_of.s(), Some(live));
        let elements = view.elements(&Show::everything());
        Ok(status::document::result("crm_mon --output-as=xml", &elements, base::CrmExit::Ok, &[]))
    };
    state.compute(work).await
}

/// The recorded operations of a resource and its members, newest first.
pub async fn operations(state: &AppState, caller: &Caller, id: &str) -> Result<Vec<Operation>> {
    let visible = state.visible(caller).await?;
    if visible.model.resource(id).is_none() {
        return Err(Error::unknown("resource", id, visible.model.resource_ids()));
    }
    let (cib, id) = (cib_of(&visible)?, id.to_owned());
    let work = move |_: &AppState, _: &_| {
        let view = View::new(Element::clone(&cib), visible.model.status.as_of.s(), None);
        let parts = view.sched.find_resource(&id).map(|rsc| view.parts_of(rsc)).unwrap_or_default();
        let mut ids: Vec<&str> =
            parts.iter().filter_map(|it| view.sched.rscs[*it].xml.id()).collect();
        ids.push(&id);
        Ok(build::operations(&view, &ids, &visible.secrets))
    };
    state.compute(work).await
}

/// The metadata of an agent on this node. `name` is `class:provider:type` or `class:type`.
pub async fn agent(state: &AppState, name: &str) -> Result<Agent> {
    let missing = Error::unknown("agent", name, []).with_help("`crm ra list ocf` lists agents.");
    let Ok(agent) = name.parse::<AgentName>() else { return Err(missing) };
    let work = move |state: &AppState, _: &_| {
        let metadata = state.catalog().read(&agent).ok_or(missing)?.map_err(|why| {
            Error::new(ErrorKind::Unknown, format!("{agent} has no valid metadata: {why}"))
                .with_help(format!("Run `crm ra info {agent}` on this node."))
        })?;
        let seconds =
            |text: Option<String>| Some(base::interval::parse(&text?).ok()?.as_secs_f64());
        let parameters = metadata.parameters.into_iter().map(|it| AgentParameter {
            secret: it.private || base::secrets::is_secret(&it.name),
            name: it.name,
            kind: it.content_type,
            required: it.required,
            reloadable: it.reloadable,
            deprecated: it.deprecated,
            default: it.default,
            options: it.options,
            summary: it.shortdesc,
            description: it.longdesc,
        });
        let actions = metadata.actions.into_iter().map(|it| AgentAction {
            name: it.name,
            role: it.role,
            timeout_s: seconds(it.timeout),
            interval_s: seconds(it.interval),
        });
        Ok(Agent {
            name: agent.to_string(),
            summary: metadata.shortdesc,
            description: metadata.longdesc,
            parameters: parameters.collect(),
            actions: actions.collect(),
        })
    };
    state.compute(work).await
}
