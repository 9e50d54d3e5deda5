//! The status, problems, nodes, resources and agents.

use axum::extract::{Path, State};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use status::problems::Kind;

use super::conventions::{Accepted, XML};
use super::paging::{List, Paging, page};
use super::query::{Query, passes};
use crate::auth::Caller;
use crate::error::{Error, Result};
use crate::model::{
    Agent, Level, Node, NodeState, Operation, Problem, Resource, ResourceKind, ResourceState,
    Status,
};
use crate::services::configuration;
use crate::state::AppState;

/// A summary of the cluster.
///
/// With `Accept: application/xml`, what `crm_mon --output-as=xml` prints.
#[utoipa::path(get, path = "/status", responses((status = 200, description = "The status",
    content((Status = "application/json"), (String = "application/xml")))))]
pub(super) async fn status(
    State(state): State<AppState>,
    caller: Caller,
    Extension(Accepted(format)): Extension<Accepted>,
) -> Result<Response> {
    Ok(match format {
        XML => ([(CONTENT_TYPE, XML)], configuration::status_xml(&state, &caller).await?)
            .into_response(),
        _ => Json(&state.visible(&caller).await?.model.status).into_response(),
    })
}

/// What is wrong, worst first.
#[utoipa::path(get, path = "/problems", params(Paging,
    ("level" = Option<Vec<Level>>, Query, description = "act, wait or watch"),
    ("kind" = Option<Vec<String>>, Query, description = "Such as node_lost")),
    responses((status = 200, description = "A page of problems", body = List<Problem>)))]
pub(super) async fn problems(
    State(state): State<AppState>,
    caller: Caller,
    query: Query,
) -> Result<Response> {
    let levels = query.words("level", Level::ALL, Level::word)?;
    let kinds = query.words("kind", Kind::ALL, Kind::word)?;
    let model = state.visible(&caller).await?.model;
    let wanted = |it: &&Problem| {
        passes(&levels, &it.level)
            && (kinds.is_empty() || kinds.iter().any(|kind| it.includes(*kind)))
    };
    page(&query, model.problems_and_hints().filter(wanted), |it| it.id.clone())
}

/// The nodes, by name.
#[utoipa::path(get, path = "/nodes", params(Paging,
    ("state" = Option<Vec<NodeState>>, Query, description = "Such as online or lost")),
    responses((status = 200, description = "A page of nodes", body = List<Node>)))]
pub(super) async fn nodes(
    State(state): State<AppState>,
    caller: Caller,
    query: Query,
) -> Result<Response> {
    let states = query.words("state", NodeState::ALL, NodeState::word)?;
    let model = state.visible(&caller).await?.model;
    page(&query, model.nodes.iter().filter(|it| passes(&states, &it.state)), |it| it.name.clone())
}

/// One node.
#[utoipa::path(get, path = "/nodes/{name}", params(("name" = String, Path, example = "node1")),
    responses((status = 200, description = "The node", body = Node)))]
pub(super) async fn node(
    State(state): State<AppState>,
    caller: Caller,
    Path(name): Path<String>,
) -> Result<Response> {
    let model = state.visible(&caller).await?.model;
    let node =
        model.node(&name).ok_or_else(|| Error::unknown("node", &name, model.node_names()))?;
    Ok(Json(node).into_response())
}

/// The resources, in the order of the configuration.
///
/// A group, clone or bundle precedes its members.
#[utoipa::path(get, path = "/resources", params(Paging,
    ("state" = Option<Vec<ResourceState>>, Query, description = "Such as running or failed"),
    ("node" = Option<Vec<String>>, Query, description = "Active on this node"),
    ("kind" = Option<Vec<ResourceKind>>, Query, description = "primitive, group, clone or bundle"),
    ("agent" = Option<Vec<String>>, Query, description = "Such as ocf:heartbeat:IPaddr2"),
    ("find" = Option<Vec<String>>, Query, description = "An id, in which * matches any text")),
    responses((status = 200, description = "A page of resources", body = List<Resource>)))]
pub(super) async fn resources(
    State(state): State<AppState>,
    caller: Caller,
    query: Query,
) -> Result<Response> {
    let states = query.words("state", ResourceState::ALL, ResourceState::word)?;
    let kinds = query.words("kind", ResourceKind::ALL, ResourceKind::word)?;
    let (nodes, agents, patterns) = (query.list("node"), query.list("agent"), query.list("find"));
    let model = state.visible(&caller).await?.model;
    if let Some(name) = nodes.iter().find(|name| model.node(name).is_none()) {
        return Err(Error::unknown("node", name, model.node_names()).at("node"));
    }
    let wanted = |it: &&Resource| {
        passes(&states, &it.state)
            && passes(&kinds, &it.kind)
            && (nodes.is_empty() || it.instances.iter().any(|it| nodes.contains(&it.node)))
            && (agents.is_empty() || it.agent.as_ref().is_some_and(|it| agents.contains(it)))
            && (patterns.is_empty() || patterns.iter().any(|pattern| matches(pattern, &it.id)))
    };
    page(&query, model.resources.iter().filter(wanted), |it| it.id.clone())
}

/// Matches a pattern with the wildcard `*`, without backtracking.
fn matches(pattern: &str, id: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == id };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = id.strip_prefix(first).and_then(|id| id.strip_suffix(last));
    let find_all =
        |inner| middle.split('*').try_fold(inner, |left: &str, it| Some(left.split_once(it)?.1));
    inner.and_then(find_all).is_some()
}

/// One resource.
#[utoipa::path(get, path = "/resources/{id}", params(("id" = String, Path, example = "web")),
    responses((status = 200, description = "The resource", body = Resource)))]
pub(super) async fn resource(
    State(state): State<AppState>,
    caller: Caller,
    Path(id): Path<String>,
) -> Result<Response> {
    let model = state.visible(&caller).await?.model;
    let found =
        model.resource(&id).ok_or_else(|| Error::unknown("resource", &id, model.resource_ids()))?;
    Ok(Json(found).into_response())
}

/// The recorded operations of a resource, newest first.
#[utoipa::path(get, path = "/resources/{id}/operations", params(Paging,
    ("id" = String, Path, example = "web"),
    ("failed" = Option<bool>, Query, description = "true: only failures; false: only successes"),
    ("node" = Option<Vec<String>>, Query, description = "On this node")),
    responses((status = 200, description = "A page of operations", body = List<Operation>)))]
pub(super) async fn operations(
    State(state): State<AppState>,
    caller: Caller,
    Path(id): Path<String>,
    query: Query,
) -> Result<Response> {
    let (failed, nodes) = (query.one::<bool>("failed")?, query.list("node"));
    let all = configuration::operations(&state, &caller, &id).await?;
    let wanted = |it: &Operation| passes(failed.as_slice(), &it.failed) && passes(&nodes, &it.node);
    let key = |it: &Operation| {
        format!("{} {} {} {} {}", it.resource, it.node, it.task, it.interval_s, it.failed)
    };
    page(&query, all.into_iter().filter(wanted), key)
}

/// The parameters and actions of an agent.
#[utoipa::path(get, path = "/agents/{agent}", params(("agent" = String, Path,
    description = "class:provider:type or class:type", example = "ocf:pacemaker:Dummy")),
    responses((status = 200, description = "The agent's metadata", body = Agent)))]
pub(super) async fn agent(
    State(state): State<AppState>,
    _: Caller,
    Path(name): Path<String>,
) -> Result<Json<Agent>> {
    configuration::agent(&state, &name).await.map(Json)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_star_matches_any_text() {
        for (pattern, id, expected) in [
            ("vm-*", "vm-1", true),
            ("vm-*", "avm-1", false),
            ("vm", "vm-1", false),
            ("*-1", "vm-1", true),
            ("a*b*c*d", "axcbycd", true),
            ("a*b*c*d", "acbd", false),
            ("ab*ba", "aba", false),
            ("**", "", true),
        ] {
            assert_eq!(super::matches(pattern, id), expected, "{pattern} {id}");
        }
    }
}
