//! What a resource is configured with: instance attributes, meta-attributes, utilization, and the
//! attributes of its element. Source: `spec/cli-pacemaker.md` §8.2.

use cib::Rc;
use scheduler::ids::RscIx;
use scheduler::model::Variant;
use xml::Element;

use crate::cluster::Cluster;
use crate::error::AdminError;
use crate::nvpairs::sanitized_id;
use crate::progress::{OnProgress, Progress, Setting};
use crate::source::{Call, call};

/// Which kind of parameter.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Kind {
    /// For the agent.
    #[default]
    Instance,
    /// For the cluster.
    Meta,
    /// What it needs of a node.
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

/// A parameter of a resource.
#[derive(Clone, Copy, Debug, Default)]
pub struct Parameter<'a> {
    /// The resource.
    pub resource: &'a str,
    /// The kind.
    pub kind: Kind,
    /// The name.
    pub name: &'a str,
    /// The id of the set it is in.
    pub set: Option<&'a str>,
    /// Its own id.
    pub pair: Option<&'a str>,
    /// Also of what must be where the resource is (meta-attributes only).
    pub recursive: bool,
    /// Of the very resource, whatever the one it is in or the one in it has.
    pub force: bool,
}

/// The value of a parameter, if it has one.
///
/// # Errors
/// [`AdminError::NoResource`].
pub fn get(cluster: &Cluster, wanted: &Parameter<'_>) -> Result<Option<String>, AdminError> {
    let rsc = cluster.configured_as(wanted.resource)?;
    let name = wanted.name;
    let r = &cluster.view.sched.rscs[rsc];
    let own = |rsc: RscIx| {
        let all = cluster.view.parameters(rsc).into_iter();
        all.filter(|(key, _)| key == name).map(|(_, value)| value).next()
    };
    Ok(match wanted.kind {
        Kind::Element => cluster
            .configured(&cluster.config_id(rsc))
            .and_then(|element| element.get(name).map(str::to_owned)),
        Kind::Meta => r.meta.get(name).map(ToString::to_string),
        Kind::Instance => own(rsc).or_else(|| own(r.parent?)),
        Kind::Utilization => r.utilization.get(name).map(ToString::to_string),
    })
}

/// Sets a parameter.
///
/// # Errors
/// [`AdminError::NoResource`], [`AdminError::Refused`].
pub fn set(
    cluster: &mut Cluster,
    wanted: &Parameter<'_>,
    value: &str,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let rsc = cluster.configured_as(wanted.resource)?;
    let name = wanted.name;
    if wanted.kind == Kind::Element {
        replace_element(cluster, rsc, |element| element.set(name, value))?;
        tell(Progress::SetElement { name: name.to_owned(), value: value.to_owned() });
        return Ok(());
    }
    let target = better_target(cluster, rsc, wanted, "update", tell);
    // Members of a group that say otherwise are changed with it.
    let sched = &cluster.view.sched;
    if wanted.kind == Kind::Meta && sched.rscs[target].variant == Variant::Group && !wanted.force {
        for member in sched.rscs[target].children.clone() {
            if !pairs(cluster, &cluster.config_id(member), wanted, false).is_empty() {
                set_one(cluster, member, wanted, value, tell)?;
            }
        }
    }
    let mut queue = vec![target];
    let mut at = 0;
    while let Some(next) = queue.get(at).copied() {
        at += 1;
        set_one(cluster, next, wanted, value, tell)?;
        if wanted.recursive && wanted.kind == Kind::Meta {
            for follower in followers(cluster, next) {
                if !queue.contains(&follower) {
                    queue.push(follower);
                }
            }
        }
    }
    Ok(())
}

/// Removes a parameter; one that is not there is no error.
///
/// # Errors
/// [`AdminError::NoResource`], [`AdminError::Refused`].
pub fn delete(
    cluster: &mut Cluster,
    wanted: &Parameter<'_>,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let rsc = cluster.configured_as(wanted.resource)?;
    let name = wanted.name;
    if wanted.kind == Kind::Element {
        replace_element(cluster, rsc, |element| drop(element.unset(name)))?;
        tell(Progress::UnsetElement { name: name.to_owned() });
        return Ok(());
    }
    let target = better_target(cluster, rsc, wanted, "delete", tell);
    let id = cluster.config_id(target);
    let Some(pair) = pairs(cluster, &id, wanted, false).into_iter().next() else { return Ok(()) };
    let data = Element::new("nvpair").with("id", pair.id.as_str()).with("name", name);
    change(cluster, "cib_delete", &data)?;
    tell(Progress::Unset { resource: id, pair: pair.id, name: name.to_owned() });
    Ok(())
}

/// The value that the very resource has in the configuration, whatever it inherits.
pub(crate) fn own_value(cluster: &Cluster, wanted: &Parameter<'_>) -> Option<String> {
    pairs(cluster, wanted.resource, wanted, false).into_iter().next().map(|pair| pair.value)
}

/// A pair that is set in the configuration.
struct Pair {
    set: String,
    id: String,
    value: String,
}

/// The pairs of a name that a resource has itself, or (`deep`) it or what is in it.
fn pairs(cluster: &Cluster, id: &str, wanted: &Parameter<'_>, deep: bool) -> Vec<Pair> {
    let Some(element) = cluster.configured(id) else { return Vec::new() };
    let is_id = |element: &Element, id: Option<&str>| id.is_none() || element.id() == id;
    let sets: Vec<&Element> =
        if deep { element.descendants().collect() } else { element.children().collect() };
    sets.into_iter()
        .filter(|set| set.name() == wanted.kind.tag() && is_id(set, wanted.set))
        .flat_map(|set| set.children().map(move |pair| (set, pair)))
        .filter(|(_, pair)| pair.get("name") == Some(wanted.name) && is_id(pair, wanted.pair))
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

/// Replaces a resource's element by an edited one.
fn replace_element(
    cluster: &mut Cluster,
    rsc: RscIx,
    edit: impl FnOnce(&mut Element),
) -> Result<(), AdminError> {
    let id = cluster.config_id(rsc);
    let mut element = cluster.configured(&id).ok_or(AdminError::Refused(Rc::ENXIO))?.clone();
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

/// Which resource a meta-attribute of another is better set on: a clone and what it holds share
/// them.
fn better_target(
    cluster: &Cluster,
    rsc: RscIx,
    wanted: &Parameter<'_>,
    doing: &'static str,
    tell: OnProgress<'_>,
) -> RscIx {
    if wanted.force || wanted.kind != Kind::Meta {
        return rsc;
    }
    let (id, name) = (cluster.config_id(rsc), wanted.name.to_owned());
    let sched = &cluster.view.sched;
    let parent =
        sched.rscs[rsc].parent.filter(|parent| sched.rscs[*parent].variant == Variant::Clone);
    let child = match sched.rscs[rsc].variant {
        Variant::Clone => sched.rscs[rsc].children.first().copied(),
        Variant::Primitive | Variant::Group | Variant::Bundle => None,
    };
    let scope = parent.map_or_else(|| id.clone(), |parent| cluster.config_id(parent));
    if parent.is_some() || child.is_some() {
        let all = pairs(cluster, &scope, wanted, true);
        if all.len() > 1 {
            let pairs = all.into_iter().map(|pair| (pair.id, pair.value)).collect();
            tell(Progress::Several { name: name.clone(), pairs });
        }
    }
    if let Some(parent) = parent
        && pairs(cluster, &id, wanted, false).is_empty()
    {
        let to = cluster.config_id(parent);
        tell(Progress::OnParent { doing, name, parent: to, resource: id });
        return parent;
    }
    if let Some(child) = child {
        let inner = cluster.config_id(child);
        if !pairs(cluster, &inner, wanted, false).is_empty() {
            tell(Progress::OnChild { doing, name, child: inner, resource: id });
            return child;
        }
    }
    rsc
}

/// Resources that must be where this one is, in the order of the constraints.
fn followers(cluster: &Cluster, rsc: RscIx) -> Vec<RscIx> {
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
    wanted: &Parameter<'_>,
    value: &str,
    tell: OnProgress<'_>,
) -> Result<(), AdminError> {
    let (resource, element) = (cluster.config_id(rsc), cluster.element_name(rsc));
    let (kind, name) = (wanted.kind.tag(), wanted.name);
    let existing = pairs(cluster, &resource, wanted, false).into_iter().next();
    let is_new = existing.is_none();
    let (set, pair) = match existing {
        Some(pair) => (pair.set, pair.id),
        None => {
            let set = wanted.set.map_or_else(|| format!("{resource}-{kind}"), str::to_owned);
            let usual = || sanitized_id(&format!("{set}-{name}"));
            let pair = wanted.pair.map_or_else(usual, str::to_owned);
            (set, pair)
        }
    };
    let nvpair =
        Element::new("nvpair").with("id", pair.as_str()).with("name", name).with("value", value);
    let attributes = Element::new(kind).with("id", set.as_str()).with_child(nvpair);
    let data = Element::new(element.as_str()).with("id", resource.as_str()).with_child(attributes);
    change(cluster, "cib_modify", &data)?;
    let (name, value) = (name.to_owned(), value.to_owned());
    tell(Progress::Set(Setting { element, resource, kind, set, pair, name, value, is_new }));
    Ok(())
}
