//! Reads and changes a resource's instance attributes, meta-attributes, utilization and XML
//! attributes.
//!
//! Source: `spec/cli-pacemaker.md` §8.2.

use cib::ResultCode;
use scheduler::ids::RscIx;
use scheduler::model::Variant;
use xml::Element;

use crate::cluster::Cluster;
use crate::error::AdminError;
use crate::nvpairs::sanitized_id;
use crate::progress::{OnProgress, Progress, Setting};
use crate::source::{Call, call};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Kind {
    /// Passed to the agent.
    #[default]
    Instance,
    /// Interpreted by the cluster.
    Meta,
    /// The node capacity that the resource requires.
    Utilization,
    /// An attribute of the resource's own element.
    Element,
}

impl Kind {
    fn tag(self) -> &'static str {
        match self {
            Kind::Instance | Kind::Element => "instance_attributes",
            Kind::Meta => "meta_attributes",
            Kind::Utilization => "utilization",
        }
    }
}

/// Selects the parameter to read, set or delete.
#[derive(Clone, Copy, Debug, Default)]
pub struct Parameter<'a> {
    pub resource: &'a str,
    pub kind: Kind,
    pub name: &'a str,
    /// The id of the enclosing set.
    pub set: Option<&'a str>,
    /// The id of the `<nvpair>`.
    pub pair: Option<&'a str>,
    /// Also set it on resources colocated with this one (meta-attributes only).
    pub recursive: bool,
    /// Set or delete the value on exactly this resource, never on its parent or child. Reading
    /// ignores this field.
    pub force: bool,
}

pub fn get(cluster: &Cluster, parameter: &Parameter<'_>) -> Result<Option<String>, AdminError> {
    let rsc = cluster.configured_as(parameter.resource)?;
    let name = parameter.name;
    let r = &cluster.view.sched.rscs[rsc];
    let own = |rsc: RscIx| {
        let all = cluster.view.parameters(rsc).into_iter();
        all.filter(|(key, _)| key == name).map(|(_, value)| value).next()
    };
    Ok(match parameter.kind {
        Kind::Element => cluster
            .configured(&cluster.config_id(rsc))
            .and_then(|element| element.get(name).map(str::to_owned))
            // What a template or a bundle defines is not in the resource's own element.
            .or_else(|| r.xml.get(name).map(str::to_owned)),
        Kind::Meta => r.meta.get(name).map(ToString::to_string),
        Kind::Instance => own(rsc).or_else(|| own(r.parent?)),
        Kind::Utilization => r.utilization.get(name).map(ToString::to_string),
    })
}

pub fn set(
    cluster: &mut Cluster,
    parameter: &Parameter<'_>,
    value: &str,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let rsc = cluster.configured_as(parameter.resource)?;
    let name = parameter.name;
    if parameter.kind == Kind::Element {
        replace_element(cluster, rsc, |element| element.set(name, value))?;
        on_progress(Progress::SetElement { name: name.to_owned(), value: value.to_owned() });
        return Ok(());
    }
    let target = resolve_target(cluster, rsc, parameter, "update", on_progress);
    // Also update group members that override the attribute.
    let sched = &cluster.view.sched;
    if parameter.kind == Kind::Meta
        && sched.rscs[target].variant == Variant::Group
        && !parameter.force
    {
        for member in sched.rscs[target].children.clone() {
            if !pairs(cluster, &cluster.config_id(member), parameter, false).is_empty() {
                set_one(cluster, member, parameter, value, on_progress)?;
            }
        }
    }
    let mut queue = vec![target];
    let mut at = 0;
    while let Some(next) = queue.get(at).copied() {
        at += 1;
        set_one(cluster, next, parameter, value, on_progress)?;
        if parameter.recursive && parameter.kind == Kind::Meta {
            for dependent in colocated_resources(cluster, next) {
                if !queue.contains(&dependent) {
                    queue.push(dependent);
                }
            }
        }
    }
    Ok(())
}

/// Deletes a parameter. Succeeds if it is not set.
pub fn delete(
    cluster: &mut Cluster,
    parameter: &Parameter<'_>,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let rsc = cluster.configured_as(parameter.resource)?;
    let name = parameter.name;
    if parameter.kind == Kind::Element {
        replace_element(cluster, rsc, |element| drop(element.unset(name)))?;
        on_progress(Progress::UnsetElement { name: name.to_owned() });
        return Ok(());
    }
    let target = resolve_target(cluster, rsc, parameter, "delete", on_progress);
    let id = cluster.config_id(target);
    let Some(pair) = pairs(cluster, &id, parameter, false).into_iter().next() else {
        return Ok(());
    };
    let data = Element::new("nvpair").with("id", pair.id.as_str()).with("name", name);
    change(cluster, "cib_delete", &data)?;
    on_progress(Progress::Unset { resource: id, pair: pair.id, name: name.to_owned() });
    Ok(())
}

/// The value configured on the resource itself, ignoring inherited values.
pub(crate) fn own_value(cluster: &Cluster, parameter: &Parameter<'_>) -> Option<String> {
    pairs(cluster, parameter.resource, parameter, false).into_iter().next().map(|pair| pair.value)
}

struct Pair {
    set: String,
    id: String,
    value: String,
}

/// The matching pairs of a resource and, with `deep`, of its descendants.
fn pairs(cluster: &Cluster, id: &str, parameter: &Parameter<'_>, deep: bool) -> Vec<Pair> {
    let Some(element) = cluster.configured(id) else { return Vec::new() };
    let is_id = |element: &Element, id: Option<&str>| id.is_none() || element.id() == id;
    let sets: Vec<&Element> =
        if deep { element.descendants().collect() } else { element.children().collect() };
    sets.into_iter()
        .filter(|set| set.name() == parameter.kind.tag() && is_id(set, parameter.set))
        .flat_map(|set| set.children().map(move |pair| (set, pair)))
        .filter(|(_, pair)| pair.get("name") == Some(parameter.name) && is_id(pair, parameter.pair))
        .map(|(set, pair)| Pair {
            set: set.id().unwrap_or("").to_owned(),
            id: pair.id().unwrap_or("").to_owned(),
            value: pair.get("value").unwrap_or("").to_owned(),
        })
        .collect()
}

fn change(cluster: &mut Cluster, op: &str, data: &Element) -> Result<(), AdminError> {
    cluster.change(&Call { op, section: Some("resources"), data: Some(data), ..Call::default() })
}

fn replace_element(
    cluster: &mut Cluster,
    rsc: RscIx,
    edit: impl FnOnce(&mut Element),
) -> Result<(), AdminError> {
    let id = cluster.config_id(rsc);
    let mut element =
        cluster.configured(&id).ok_or(AdminError::Refused(ResultCode::ENXIO))?.clone();
    edit(&mut element);
    let xpath = format!("//{}[@id='{id}']", element.name());
    cluster.change(&Call {
        op: "cib_replace",
        section: Some(&xpath),
        data: Some(&element),
        options: call::XPATH,
        host: None,
    })
}

/// Chooses whether to change a meta-attribute on a clone or on its child, which inherits it. The
/// child is chosen if it has a value of its own. `action` is the verb for progress reports.
fn resolve_target(
    cluster: &Cluster,
    rsc: RscIx,
    parameter: &Parameter<'_>,
    action: &'static str,
    on_progress: OnProgress<'_>,
) -> RscIx {
    if parameter.force || parameter.kind != Kind::Meta {
        return rsc;
    }
    let (id, name) = (cluster.config_id(rsc), parameter.name.to_owned());
    let sched = &cluster.view.sched;
    let parent =
        sched.rscs[rsc].parent.filter(|parent| sched.rscs[*parent].variant == Variant::Clone);
    let child = match sched.rscs[rsc].variant {
        Variant::Clone => sched.rscs[rsc].children.first().copied(),
        Variant::Primitive | Variant::Group | Variant::Bundle => None,
    };
    let scope = parent.map_or_else(|| id.clone(), |parent| cluster.config_id(parent));
    if parent.is_some() || child.is_some() {
        let all = pairs(cluster, &scope, parameter, true);
        if all.len() > 1 {
            let pairs = all.into_iter().map(|pair| (pair.id, pair.value)).collect();
            on_progress(Progress::MultipleMatches { name: name.clone(), pairs });
        }
    }
    if let Some(parent) = parent
        && pairs(cluster, &id, parameter, false).is_empty()
    {
        let to = cluster.config_id(parent);
        on_progress(Progress::OnParent { action, name, parent: to, resource: id });
        return parent;
    }
    if let Some(child) = child {
        let inner = cluster.config_id(child);
        if !pairs(cluster, &inner, parameter, false).is_empty() {
            on_progress(Progress::OnChild { action, name, child: inner, resource: id });
            return child;
        }
    }
    rsc
}

/// The resources that are colocated with this one, as `with-rsc`, by a positive score.
fn colocated_resources(cluster: &Cluster, rsc: RscIx) -> Vec<RscIx> {
    let id = cluster.config_id(rsc);
    let constraints = cluster.view.cib.at(&["configuration", "constraints"]);
    let colocations = constraints.into_iter().flat_map(Element::children).filter(|child| {
        let score = child.get("score").and_then(base::Score::parse).map_or(0, base::Score::value);
        child.name() == "rsc_colocation" && child.get("with-rsc") == Some(id.as_str()) && score > 0
    });
    let mut ids: Vec<&str> = colocations.filter_map(|constraint| constraint.get("rsc")).collect();
    ids.sort_unstable();
    ids.into_iter().filter_map(|id| cluster.find(id)).collect()
}

fn set_one(
    cluster: &mut Cluster,
    rsc: RscIx,
    parameter: &Parameter<'_>,
    value: &str,
    on_progress: OnProgress<'_>,
) -> Result<(), AdminError> {
    let (resource, element) = (cluster.config_id(rsc), cluster.element_name(rsc));
    let (kind, name) = (parameter.kind.tag(), parameter.name);
    let existing = pairs(cluster, &resource, parameter, false).into_iter().next();
    let is_new = existing.is_none();
    let (set, pair) = match existing {
        Some(pair) => (pair.set, pair.id),
        None => {
            let set = parameter.set.map_or_else(|| format!("{resource}-{kind}"), str::to_owned);
            let default_id = || sanitized_id(&format!("{set}-{name}"));
            let pair = parameter.pair.map_or_else(default_id, str::to_owned);
            (set, pair)
        }
    };
    let nvpair =
        Element::new("nvpair").with("id", pair.as_str()).with("name", name).with("value", value);
    let attributes = Element::new(kind).with("id", set.as_str()).with_child(nvpair);
    let data = Element::new(element.as_str()).with("id", resource.as_str()).with_child(attributes);
    change(cluster, "cib_modify", &data)?;
    let (name, value) = (name.to_owned(), value.to_owned());
    on_progress(Progress::Set(Setting { element, resource, kind, set, pair, name, value, is_new }));
    Ok(())
}
