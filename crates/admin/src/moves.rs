//! Moving resources: location constraints whose ids begin with `cli-`, made and removed.
//! Source: `spec/cli-pacemaker.md` §8.2.

use base::dates::{DateTime, Duration};
use cib::Rc;
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::Variant;
use status::clock;
use xml::Element;

use crate::cluster::Cluster;
use crate::error::AdminError;
use crate::progress::{OnProgress, Progress};
use crate::source::{Call, call};

/// What is to be moved, and how.
#[derive(Clone, Copy, Debug, Default)]
pub struct Move<'a> {
    /// The resource.
    pub resource: &'a str,
    /// The node it shall be on, or not be on; none for where it runs.
    pub node: Option<&'a str>,
    /// Only the promoted role counts.
    pub promoted: bool,
    /// For how long, as ISO 8601 has it; none for ever.
    pub lifetime: Option<&'a str>,
    /// Also away from where it runs, whatever speaks against it.
    pub force: bool,
}

/// Which constraints of earlier moves are to go.
#[derive(Clone, Copy, Debug, Default)]
pub struct Clear<'a> {
    /// Those of this resource.
    pub resource: Option<&'a str>,
    /// Those about this node.
    pub node: Option<&'a str>,
    /// Only those whose time is over.
    pub expired: bool,
    /// Preferences for other nodes, too.
    pub force: bool,
}

/// Keeps a resource off a node, or off the one it runs on.
///
/// # Errors
/// The resource or the node is not there, it is not clear which node is meant, or the change was
/// refused.
pub fn ban(cluster: &mut Cluster, wish: &Move<'_>, tell: OnProgress<'_>) -> Result<(), AdminError> {
    let rsc = subject(cluster, wish.resource)?;
    match wish.node {
        Some(node) => {
            let node = cluster.node(node)?;
            forbid(cluster, wish, node, tell)
        }
        None => ban_where_it_runs(cluster, wish, rsc, tell),
    }
}

/// Moves a resource to a node, or away from where it is.
///
/// # Errors
/// As [`ban`]; besides, it is there already, or in several places at once.
pub fn relocate(
    cluster: &mut Cluster,
    wish: &Move<'_>,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let rsc = subject(cluster, wish.resource)?;
    let Some(node) = wish.node else { return ban_where_it_runs(cluster, wish, rsc, tell) };
    let node = cluster.node(node)?;
    let name = wish.resource;
    let sched = &cluster.view.sched;
    let here = cluster.places(rsc, false);
    let promotable = sched.rscs[rsc].promotable;
    let there = if wish.promoted && promotable {
        cluster.places(rsc, true).contains(&node)
    } else {
        here.contains(&node) && here.len() == 1
    };
    if wish.promoted && !promotable {
        tell(Progress::NotPromotable { resource: name.to_owned() });
    }
    let is_single =
        matches!(sched.rscs[sched.uber(rsc)].variant, Variant::Primitive | Variant::Group);
    let is_in_several = |part: RscIx| sched.rscs[part].active.len() > 1;
    if is_single && cluster.view.parts_of(rsc).into_iter().any(is_in_several) {
        return Err(AdminError::TooActive(name.to_owned()));
    }
    // What moves of a promotable clone is its primary.
    let primaries = if promotable { cluster.places(rsc, true) } else { Vec::new() };
    let from = match (primaries.as_slice(), here.as_slice()) {
        ([from], _) | (_, [from]) => Some(*from),
        _ => None,
    };
    let to = cluster.name_of(node);
    if there && !wish.force {
        return Err(AdminError::ThereAlready(name.to_owned(), to));
    }
    // Earlier wishes for the resource are forgotten, and that it shall not be there.
    let about = |id: &str, node: Option<&str>| id.starts_with(PREFER) || node == Some(to.as_str());
    remove(cluster, Some(name), false, &about, &mut |_| {})?;
    prefer(cluster, wish, &to, promotable, tell)?;
    if wish.force
        && let Some(from) = from.filter(|from| *from != node)
    {
        forbid(cluster, wish, from, tell)?;
    }
    Ok(())
}

/// Removes constraints that moves and bans have made.
///
/// # Errors
/// The resource or the node is not there, or the change was refused.
pub fn clear(
    cluster: &mut Cluster,
    which: &Clear<'_>,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    if let Some(name) = which.resource {
        subject(cluster, name)?;
    }
    let node = which.node.map(|name| cluster.node(name)).transpose()?;
    let node = node.map(|node| cluster.name_of(node));
    let about = |id: &str, of: Option<&str>| {
        node.is_none() || of == node.as_deref() || which.force && id.starts_with(PREFER)
    };
    remove(cluster, which.resource, which.expired, &about, tell)
}

/// Keeps a resource off a node until [`let_back`]. The constraint has an id of its own, so that a ban
/// that stands already is neither replaced nor removed; `crm_resource --clear` finds it all the same.
///
/// # Errors
/// [`AdminError::Refused`].
pub(crate) fn hold_off(
    cluster: &mut Cluster,
    resource: &str,
    node: &str,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let id = held_id(resource, node);
    let constraint = Element::new("rsc_location")
        .with("id", id.as_str())
        .with("rsc", resource)
        .with("role", "Started")
        .with("node", node)
        .with("score", "-INFINITY");
    put(cluster, "cib_modify", &constraint)?;
    tell(Progress::HeldOff {
        constraint: id,
        resource: resource.to_owned(),
        node: node.to_owned(),
    });
    Ok(())
}

/// Ends what [`hold_off`] began.
///
/// # Errors
/// [`AdminError::Refused`].
pub(crate) fn let_back(
    cluster: &mut Cluster,
    resource: &str,
    node: &str,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let id = held_id(resource, node);
    put(cluster, "cib_delete", &Element::new("rsc_location").with("id", id.as_str()))?;
    tell(Progress::Removed { constraint: id });
    Ok(())
}

fn held_id(resource: &str, node: &str) -> String {
    format!("{BAN}{resource}-on-{node}-restart")
}

const BAN: &str = "cli-ban-";
const PREFER: &str = "cli-prefer-";

/// The resource a constraint is about: the collective of an inner one.
fn subject(cluster: &Cluster, name: &str) -> Result<RscIx, AdminError> {
    let rsc = cluster.resource(name)?;
    if cluster.is_instance_name(rsc, name) {
        return Err(AdminError::Instance(name.to_owned()));
    }
    Ok(rsc)
}

fn put(cluster: &mut Cluster, op: &str, data: &Element) -> Result<(), AdminError> {
    let options = if op == "cib_modify" { call::CAN_CREATE } else { 0 };
    let call = Call { op, section: Some("constraints"), data: Some(data), options, host: None };
    match cluster.change(&call) {
        Err(AdminError::Refused(Rc::ENXIO)) if op == "cib_delete" => Ok(()),
        result => result,
    }
}

/// When a constraint with a lifetime ends.
fn end_of_life(lifetime: Option<&str>, tell: OnProgress<'_>) -> Result<Option<String>, AdminError> {
    let Some(text) = lifetime else { return Ok(None) };
    let span = Duration::parse(text).ok_or_else(|| AdminError::Lifetime(text.to_owned()))?;
    let end = span.after(DateTime::utc(clock::now())).to_utc_text();
    tell(Progress::Until { end: end.clone() });
    Ok(Some(end))
}

/// A location constraint and the ids of its parts.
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

fn forbid(
    cluster: &mut Cluster,
    wish: &Move<'_>,
    node: NodeIx,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let (name, node) = (wish.resource, cluster.name_of(node));
    let end = end_of_life(wish.lifetime, tell)?;
    let id = format!("{BAN}{name}-on-{node}");
    tell(Progress::Banned {
        constraint: id.clone(),
        resource: name.to_owned(),
        node: node.clone(),
        only_promoted: wish.promoted,
    });
    let location = Location {
        id: &id,
        rule: format!("{id}-rule"),
        expression: format!("{id}-expr"),
        date: format!("{id}-lifetime"),
        resource: name,
        node: &node,
        score: "-INFINITY",
        promoted: wish.promoted,
    };
    put(cluster, "cib_modify", &location.element(end.as_deref()))
}

fn prefer(
    cluster: &mut Cluster,
    wish: &Move<'_>,
    node: &str,
    is_promotable: bool,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let name = wish.resource;
    let end = end_of_life(wish.lifetime, tell)?;
    let id = format!("{PREFER}{name}");
    // A constraint of the other form must not stay beside its successor's parts.
    put(cluster, "cib_delete", &Element::new("rsc_location").with("id", id.as_str()))?;
    let location = Location {
        id: &id,
        rule: format!("{PREFER}rule-{name}"),
        expression: format!("{PREFER}expr-{name}"),
        date: format!("{PREFER}lifetime-end-{name}"),
        resource: name,
        node,
        score: "INFINITY",
        promoted: wish.promoted && is_promotable,
    };
    put(cluster, "cib_modify", &location.element(end.as_deref()))
}

/// Bans a resource from where it runs, if that is one place.
fn ban_where_it_runs(
    cluster: &mut Cluster,
    wish: &Move<'_>,
    rsc: RscIx,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let all = cluster.places(rsc, false);
    let promoted = cluster.view.sched.rscs[rsc].promotable.then(|| cluster.places(rsc, true));
    let node = match (all.as_slice(), promoted.as_deref()) {
        ([node], _) | (_, Some([node])) => *node,
        (all, promoted) => {
            return Err(AdminError::Ambiguous {
                resource: wish.resource.to_owned(),
                active: all.len(),
                promoted: promoted.map(<[NodeIx]>::len),
            });
        }
    };
    forbid(cluster, wish, node, tell)
}

/// Removes the constraints that moves have made, of one resource or all, if `is_meant` says so of
/// the id and the node they are about.
fn remove(
    cluster: &mut Cluster,
    resource: Option<&str>,
    expired: bool,
    is_meant: &dyn Fn(&str, Option<&str>) -> bool,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let cib = cluster.view.cib.clone();
    let all = cib.at(&["configuration", "constraints"]);
    for constraint in all.into_iter().flat_map(Element::children) {
        let id = constraint.id().unwrap_or("");
        if constraint.name() != "rsc_location"
            || !(id.starts_with(BAN) || id.starts_with(PREFER))
            || resource.is_some_and(|name| constraint.get("rsc") != Some(name))
            || !is_meant(id, node_of(constraint))
            || expired && !is_over(constraint)
        {
            continue;
        }
        put(cluster, "cib_delete", &Element::new("rsc_location").with("id", id))?;
        tell(Progress::Removed { constraint: id.to_owned() });
    }
    Ok(())
}

fn node_of(constraint: &Element) -> Option<&str> {
    let in_rule = || constraint.descendants().find(|e| e.name() == "expression")?.get("value");
    constraint.get("node").or_else(in_rule)
}

fn is_over(constraint: &Element) -> bool {
    let now = clock::now();
    let end = constraint.descendants().find(|e| e.name() == "date_expression");
    let end = end
        .and_then(|date| date.get("end"))
        .and_then(|text| DateTime::parse(text, now, clock::local_offset(now)));
    end.is_some_and(|end| end.epoch < now)
}
