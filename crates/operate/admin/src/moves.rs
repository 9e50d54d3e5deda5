//! Moves and bans resources by creating and removing `cli-*` location constraints.
//! Source: `spec/cli-pacemaker.md` §8.2.

use base::dates::{DateTime, Duration};
use cib::ResultCode;
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::Variant;
use status::clock;
use xml::Element;

use crate::cluster::Cluster;
use crate::error::AdminError;
use crate::progress::{OnProgress, Progress};
use crate::source::{Call, call};

/// The arguments of a move or ban.
#[derive(Clone, Copy, Debug, Default)]
pub struct Move<'a> {
    pub resource: &'a str,
    /// The node to move to or ban from. `None` bans the resource from its current node.
    pub node: Option<&'a str>,
    /// Apply only to the promoted role.
    pub promoted: bool,
    /// An ISO 8601 duration. With `None`, the constraint does not expire.
    pub lifetime: Option<&'a str>,
    /// When moving, also ban the resource from its current node.
    pub force: bool,
}

/// Selects the move and ban constraints to remove.
#[derive(Clone, Copy, Debug, Default)]
pub struct Clear<'a> {
    pub resource: Option<&'a str>,
    pub node: Option<&'a str>,
    /// Remove only expired constraints.
    pub expired: bool,
    /// Also remove preferences for nodes other than `node`.
    pub force: bool,
}

/// Bans a resource from the given node, or from its current one.
///
/// # Errors
/// The resource or node does not exist, the current node is ambiguous, or the change was rejected.
pub fn ban(
    cluster: &mut Cluster,
    request: &Move<'_>,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let rsc = resolve_resource(cluster, request.resource)?;
    match request.node {
        Some(node) => {
            let node = cluster.node(node)?;
            add_ban(cluster, request, node, on_progress)
        }
        None => ban_where_it_runs(cluster, request, rsc, on_progress),
    }
}

/// Moves a resource to the given node, or away from its current one.
///
/// # Errors
/// As for [`ban`]. Also fails if the resource is already there or is active on several nodes.
pub fn relocate(
    cluster: &mut Cluster,
    request: &Move<'_>,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let rsc = resolve_resource(cluster, request.resource)?;
    let Some(node) = request.node else {
        return ban_where_it_runs(cluster, request, rsc, on_progress);
    };
    let node = cluster.node(node)?;
    let name = request.resource;
    let sched = &cluster.view.sched;
    let active_on = cluster.places(rsc, false);
    let promotable = sched.rscs[rsc].promotable;
    let is_already_there = if request.promoted && promotable {
        cluster.places(rsc, true).contains(&node)
    } else {
        active_on.contains(&node) && active_on.len() == 1
    };
    if request.promoted && !promotable {
        on_progress(Progress::NotPromotable { resource: name.to_owned() });
    }
    let is_single = matches!(
        sched.rscs[sched.top_below_bundle(rsc)].variant,
        Variant::Primitive | Variant::Group
    );
    let is_in_several = |part: RscIx| sched.rscs[part].active.len() > 1;
    if is_single && cluster.view.parts_of(rsc).into_iter().any(is_in_several) {
        return Err(AdminError::MultipleActive(name.to_owned()));
    }
    // Moving a promotable clone means moving its promoted instance.
    let promoted_on = if promotable { cluster.places(rsc, true) } else { Vec::new() };
    let from = match (promoted_on.as_slice(), active_on.as_slice()) {
        ([from], _) | (_, [from]) => Some(*from),
        _ => None,
    };
    let to = cluster.name_of(node);
    if is_already_there && !request.force {
        return Err(AdminError::AlreadyOnNode(name.to_owned(), to));
    }
    // Remove earlier preferences, and any ban on the destination node.
    let is_selected =
        |id: &str, node: Option<&str>| id.starts_with(PREFER) || node == Some(to.as_str());
    remove(cluster, Some(name), false, &is_selected, &mut |_| {})?;
    add_preference(cluster, request, &to, promotable, on_progress)?;
    if request.force
        && let Some(from) = from.filter(|from| *from != node)
    {
        add_ban(cluster, request, from, on_progress)?;
    }
    Ok(())
}

/// Removes constraints created by moves and bans.
pub fn clear(
    cluster: &mut Cluster,
    which: &Clear<'_>,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    if let Some(name) = which.resource {
        resolve_resource(cluster, name)?;
    }
    let node = which.node.map(|name| cluster.node(name)).transpose()?;
    let node = node.map(|node| cluster.name_of(node));
    let is_selected = |id: &str, of: Option<&str>| {
        node.is_none() || of == node.as_deref() || which.force && id.starts_with(PREFER)
    };
    remove(cluster, which.resource, which.expired, &is_selected, on_progress)
}

/// Bans a resource from a node until [`lift_temporary_ban`] is called. The constraint has a
/// distinct id, so an existing ban is neither replaced nor removed. `crm_resource --clear` still
/// finds it.
pub(crate) fn ban_temporarily(
    cluster: &mut Cluster,
    resource: &str,
    node: &str,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let id = temporary_ban_id(resource, node);
    let constraint = Element::new("rsc_location")
        .with("id", id.as_str())
        .with("rsc", resource)
        .with("role", "Started")
        .with("node", node)
        .with("score", "-INFINITY");
    change_constraint(cluster, "cib_modify", &constraint)?;
    on_progress(Progress::TemporarilyBanned {
        constraint: id,
        resource: resource.to_owned(),
        node: node.to_owned(),
    });
    Ok(())
}

pub(crate) fn lift_temporary_ban(
    cluster: &mut Cluster,
    resource: &str,
    node: &str,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let id = temporary_ban_id(resource, node);
    change_constraint(
        cluster,
        "cib_delete",
        &Element::new("rsc_location").with("id", id.as_str()),
    )?;
    on_progress(Progress::Removed { constraint: id });
    Ok(())
}

fn temporary_ban_id(resource: &str, node: &str) -> String {
    format!("{BAN}{resource}-on-{node}-restart")
}

const BAN: &str = "cli-ban-";
const PREFER: &str = "cli-prefer-";

/// Whether a move or ban has created this constraint.
pub fn is_temporary(constraint: &Element) -> bool {
    constraint.name() == "rsc_location"
        && constraint.id().is_some_and(|id| id.starts_with(BAN) || id.starts_with(PREFER))
}

/// Finds the resource to move. A single clone instance is rejected.
fn resolve_resource(cluster: &Cluster, name: &str) -> Result<RscIx, AdminError> {
    let rsc = cluster.resource(name)?;
    if cluster.is_instance_name(rsc, name) {
        return Err(AdminError::CloneInstance(name.to_owned()));
    }
    Ok(rsc)
}

/// Applies `cib_modify` or `cib_delete` to a constraint. A missing constraint is created by the
/// former and ignored by the latter.
fn change_constraint(cluster: &mut Cluster, op: &str, data: &Element) -> Result<(), AdminError> {
    let options = if op == "cib_modify" { call::CAN_CREATE } else { 0 };
    let call = Call { op, section: Some("constraints"), data: Some(data), options, host: None };
    match cluster.change(&call) {
        Err(AdminError::Refused(ResultCode::ENXIO)) if op == "cib_delete" => Ok(()),
        result => result,
    }
}

/// Calculates and reports when a constraint with this lifetime expires.
fn expiry_time(
    lifetime: Option<&str>,
    on_progress: OnProgress<'_>,
) -> Result<Option<String>, AdminError> {
    let Some(text) = lifetime else { return Ok(None) };
    let span = Duration::parse(text).ok_or_else(|| AdminError::InvalidLifetime(text.to_owned()))?;
    let end = span.after(DateTime::utc(clock::now())).to_utc_text();
    on_progress(Progress::Until { end: end.clone() });
    Ok(Some(end))
}

/// A location constraint. `rule`, `expression` and `date` are the ids of its child elements, which
/// exist only if the constraint expires.
struct Location<'a> {
    id: &'a str,
    rule: String,
    expression: String,
    date: String,
    resource: &'a str,
    node: &'a str,
    score: &'a str,
    promoted: bool,
}

impl Location<'_> {
    /// `end` is the expiry time, if any.
    fn element(&self, end: Option<&str>) -> Element {
        let role = if self.promoted { "Promoted" } else { "Started" };
        let location = Element::new("rsc_location")
            .with("id", self.id)
            .with("rsc", self.resource)
            .with("role", role);
        let Some(end) = end else {
            return location.with("node", self.node).with("score", self.score);
        };
        let expression = Element::new("expression")
            .with("id", self.expression.as_str())
            .with("attribute", "#uname")
            .with("operation", "eq")
            .with("value", self.node)
            .with("type", "string");
        let date = Element::new("date_expression")
            .with("id", self.date.as_str())
            .with("operation", "lt")
            .with("end", end);
        let rule = Element::new("rule")
            .with("id", self.rule.as_str())
            .with("score", self.score)
            .with("boolean-op", "and")
            .with_child(expression)
            .with_child(date);
        location.with_child(rule)
    }
}

fn add_ban(
    cluster: &mut Cluster,
    request: &Move<'_>,
    node: NodeIx,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let (name, node) = (request.resource, cluster.name_of(node));
    let end = expiry_time(request.lifetime, on_progress)?;
    let id = format!("{BAN}{name}-on-{node}");
    on_progress(Progress::Banned {
        constraint: id.clone(),
        resource: name.to_owned(),
        node: node.clone(),
        only_promoted: request.promoted,
    });
    let location = Location {
        id: &id,
        rule: format!("{id}-rule"),
        expression: format!("{id}-expr"),
        date: format!("{id}-lifetime"),
        resource: name,
        node: &node,
        score: "-INFINITY",
        promoted: request.promoted,
    };
    change_constraint(cluster, "cib_modify", &location.element(end.as_deref()))
}

fn add_preference(
    cluster: &mut Cluster,
    request: &Move<'_>,
    node: &str,
    is_promotable: bool,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let name = request.resource;
    let end = expiry_time(request.lifetime, on_progress)?;
    let id = format!("{PREFER}{name}");
    // Delete the old constraint first, so that forms with and without a rule are not merged.
    change_constraint(
        cluster,
        "cib_delete",
        &Element::new("rsc_location").with("id", id.as_str()),
    )?;
    let location = preference(name, node, request.promoted && is_promotable, end.as_deref());
    change_constraint(cluster, "cib_modify", &location)
}

/// The constraint that a move of the resource has left.
pub fn preference_of<'a>(cib: &'a Element, name: &str) -> Option<&'a Element> {
    cib.at(&["configuration", "constraints"])?
        .child_with_id("rsc_location", &format!("{PREFER}{name}"))
}

/// Replaces or removes that constraint, without any check.
pub fn set_preference(cib: &mut Element, name: &str, node: Option<&str>, promoted: bool) {
    let all = cib.child_or_new("configuration").child_or_new("constraints");
    all.retain_children(|it| it.id().and_then(|id| id.strip_prefix(PREFER)) != Some(name));
    if let Some(node) = node {
        all.push(preference(name, node, promoted, None));
    }
}

fn preference(name: &str, node: &str, promoted: bool, end: Option<&str>) -> Element {
    let location = Location {
        id: &format!("{PREFER}{name}"),
        rule: format!("{PREFER}rule-{name}"),
        expression: format!("{PREFER}expr-{name}"),
        date: format!("{PREFER}lifetime-end-{name}"),
        resource: name,
        node,
        score: "INFINITY",
        promoted,
    };
    location.element(end)
}

/// Fails unless the resource is active on exactly one node or promoted on exactly one.
fn ban_where_it_runs(
    cluster: &mut Cluster,
    request: &Move<'_>,
    rsc: RscIx,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let all = cluster.places(rsc, false);
    let promoted = cluster.view.sched.rscs[rsc].promotable.then(|| cluster.places(rsc, true));
    let node = match (all.as_slice(), promoted.as_deref()) {
        ([node], _) | (_, Some([node])) => *node,
        (all, promoted) => {
            return Err(AdminError::Ambiguous {
                resource: request.resource.to_owned(),
                active: all.len(),
                promoted: promoted.map(<[NodeIx]>::len),
            });
        }
    };
    add_ban(cluster, request, node, on_progress)
}

/// Removes the `cli-*` constraints of one or all resources whose id and node satisfy the predicate.
/// With `expired`, removes only those that have expired.
fn remove(
    cluster: &mut Cluster,
    resource: Option<&str>,
    expired: bool,
    is_selected: &dyn Fn(&str, Option<&str>) -> bool,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let cib = cluster.view.cib.clone();
    let all = cib.at(&["configuration", "constraints"]);
    for constraint in all.into_iter().flat_map(Element::children) {
        let id = constraint.id().unwrap_or("");
        if constraint.name() != "rsc_location"
            || !(id.starts_with(BAN) || id.starts_with(PREFER))
            || resource.is_some_and(|name| constraint.get("rsc") != Some(name))
            || !is_selected(id, node_of(constraint))
            || expired && !is_expired(constraint)
        {
            continue;
        }
        change_constraint(cluster, "cib_delete", &Element::new("rsc_location").with("id", id))?;
        on_progress(Progress::Removed { constraint: id.to_owned() });
    }
    Ok(())
}

fn node_of(constraint: &Element) -> Option<&str> {
    let in_rule = || constraint.descendants().find(|e| e.name() == "expression")?.get("value");
    constraint.get("node").or_else(in_rule)
}

pub(crate) fn is_expired(constraint: &Element) -> bool {
    let now = clock::now();
    let end = constraint.descendants().find(|e| e.name() == "date_expression");
    let end = end
        .and_then(|date| date.get("end"))
        .and_then(|text| DateTime::parse(text, now, clock::local_offset(now)));
    end.is_some_and(|end| end.epoch < now)
}
