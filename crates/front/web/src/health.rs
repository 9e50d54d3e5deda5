//! Health checks for load balancers: 200 if this node should get traffic, otherwise 503.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use axum::routing::get;
use status::problems::{Kind, Level};
use tokio::sync::watch;

use crate::model::{Model, NodeState, Resource, ResourceRole, ResourceState};
use crate::snapshot::Snapshot;

type Snapshots = watch::Receiver<Arc<Snapshot>>;
type Reply = (StatusCode, &'static str);

pub(crate) fn router(snapshots: Snapshots) -> Router {
    Router::new()
        .route("/health", get(of_node))
        .route("/health/{resource}", get(of_resource))
        .with_state(snapshots)
}

async fn of_node(State(snapshots): State<Snapshots>, RawQuery(query): RawQuery) -> Reply {
    if query.is_some_and(|query| !query.is_empty()) {
        return (StatusCode::BAD_REQUEST, "invalid query: /health has no parameters\n");
    }
    let snapshot = snapshots.borrow().clone();
    reply(check_node(&snapshot).map(|()| "online\n"))
}

async fn of_resource(
    State(snapshots): State<Snapshots>,
    Path(id): Path<String>,
    RawQuery(query): RawQuery,
) -> Reply {
    // Ignoring a mistyped role would send writes to a replica.
    let (role, word) = match query.as_deref() {
        None | Some("") => (None, "running\n"),
        Some("role=promoted") => (Some(ResourceRole::Promoted), "promoted\n"),
        Some("role=unpromoted") => (Some(ResourceRole::Unpromoted), "unpromoted\n"),
        Some(_) => {
            let why = "invalid query: expected role=promoted or role=unpromoted\n";
            return (StatusCode::BAD_REQUEST, why);
        }
    };
    let snapshot = snapshots.borrow().clone();
    reply(check_resource(&snapshot, &id, role).map(|()| word))
}

fn reply(result: Result<&'static str, &'static str>) -> Reply {
    match result {
        Ok(word) => (StatusCode::OK, word),
        Err(word) => (StatusCode::SERVICE_UNAVAILABLE, word),
    }
}

/// The error is the body of the 503 response.
fn check_node(snapshot: &Snapshot) -> Result<(), &'static str> {
    if !snapshot.readings.is_running() {
        return Err("down\n");
    }
    // With `no-quorum-policy=ignore` the problem's level is `watch`, and the node keeps its
    // traffic.
    if snapshot.problems.iter().any(|it| it.kind == Kind::NoQuorum && it.level == Level::Act) {
        return Err("no-quorum\n");
    }
    let node = snapshot.model.node(&snapshot.readings.node);
    let is_online = |state| matches!(state, NodeState::Online | NodeState::Leaving);
    node.filter(|node| is_online(node.state) && node.clean).map(drop).ok_or("offline\n")
}

fn check_resource(
    snapshot: &Snapshot,
    id: &str,
    role: Option<ResourceRole>,
) -> Result<(), &'static str> {
    check_node(snapshot)?;
    let (model, node) = (&*snapshot.model, snapshot.readings.node.as_str());
    let resource = model.resource(id).ok_or("unknown\n")?;
    if !runs_on(model, resource, node, None) {
        return Err("stopped\n");
    }
    runs_on(model, resource, node, role).then_some(()).ok_or("other-role\n")
}

/// A group runs on a node if all its members do, except those that are disabled.
fn runs_on(model: &Model, resource: &Resource, node: &str, role: Option<ResourceRole>) -> bool {
    let members = resource.members.iter().filter_map(|id| model.resource(id));
    let mut members = members.filter(|member| member.wanted != ResourceRole::Stopped);
    let has_instance = resource.instances.iter().any(|instance| {
        instance.node == node
            && instance.state == ResourceState::Running
            && role.is_none_or(|role| instance.role == role)
    });
    has_instance && members.all(|member| runs_on(model, member, node, role))
}
