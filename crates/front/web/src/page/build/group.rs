//! The form that changes a resource's group, and the warnings about an address that is in none.

use maud::html;
use xml::Element;

use super::{Input, load_all};
use crate::error::{Error, Result};
use crate::model::{Agent, Model, Op, Plan, Resource, ResourceKind};
use crate::page::action::{Action, Verb};
use crate::page::layout::View;
use crate::page::widgets::checkbox;

/// The field that puts the resource before the other members.
const FIRST: &str = "first";

/// Whether it is a primitive outside any clone or bundle.
pub fn can_change(model: &Model, resource: &Resource) -> bool {
    let parent = resource.parent.as_ref().and_then(|id| model.resource(id));
    resource.kind == ResourceKind::Primitive
        && !resource.fence_device
        && parent.is_none_or(|it| it.has_parts())
}

pub(super) fn hint(input: &Input<'_>) -> String {
    let groups = input.context.model.resources.iter().filter(|it| it.kind == ResourceKind::Group);
    let text = "A new or existing group. Its members run on one node, move together, and start in \
                the order of their addition.";
    match Vec::from_iter(groups.map(|it| it.id.as_str())).join(", ") {
        known if known.is_empty() => text.into(),
        known => format!("{text} Existing groups: {known}."),
    }
}

pub(super) fn existing_or_new(input: &Input<'_>, id: &str) -> Result<Element> {
    match input.resource(id) {
        Ok(existing) if existing.name() == "group" => Ok(existing.clone()),
        _ => input.require_free(id).map(|()| Element::new("group").with("id", id)),
    }
}

fn edited<'a>(input: &Input<'a>) -> Result<&'a Resource> {
    let (model, id) = (input.context.model, input.fields.require("resource")?);
    let found =
        model.resource(id).ok_or_else(|| Error::unknown("resource", id, model.resource_ids()))?;
    can_change(model, found).then_some(found).ok_or_else(|| {
        Error::invalid("resource", format!("This form cannot change the group of {id}."))
            .with_help("Change the configuration as text.")
    })
}

pub fn view(input: &Input<'_>) -> Result<View> {
    let resource = edited(input)?;
    let content = html! {
        (input.text_field("Group (empty for none)", "group", resource.group.as_deref(), &hint(input)))
        (checkbox(FIRST, input.fields.get(FIRST).is_some(), "Start it before the other members, as an address or a file system needs"))
    };
    Ok(input.form(&format!("Change {}", resource.id), &["resource"], None, &content))
}

pub fn operations(input: &Input<'_>) -> Result<Vec<Op>> {
    let resource = edited(input)?;
    let primitive = input.resource(&resource.id)?.clone();
    let old = resource.group.as_deref();
    let new = input.fields.get("group").map(str::trim).filter(|it| !it.is_empty());
    let is_first = input.fields.get(FIRST).is_some();
    if old == new && !is_first {
        return super::require_change(Vec::new());
    }
    let without_it = |id| {
        let mut group = existing_or_new(input, id)?;
        group.retain_children(|it| it.id() != Some(&resource.id));
        Ok::<_, Error>(group)
    };
    let (mut all, mut objects) = (Vec::new(), Vec::new());
    if let Some(id) = old.filter(|_| old != new) {
        match without_it(id)? {
            rest if rest.child("primitive").is_some() => objects.push(rest),
            // Unlike `Op::Delete`, this keeps the member.
            _ => all.push(Op::Configure {
                text: Some(String::new()),
                xml: None,
                replace: false,
                objects: vec![id.to_owned()],
            }),
        }
    }
    objects.push(match new.map(without_it).transpose()? {
        Some(mut group) if is_first => {
            group.nodes_mut().insert(0, xml::Node::Element(primitive.into()));
            group
        }
        Some(group) => group.with_child(primitive),
        None => primitive,
    });
    all.push(load_all("resources", objects));
    Ok(all)
}

fn is_address_agent(agent: &str) -> bool {
    matches!(agent.rsplit(':').next(), Some("IPaddr" | "IPaddr2" | "IPv6addr"))
}

fn is_address(resource: &Resource) -> bool {
    resource.agent.as_deref().is_some_and(is_address_agent)
}

fn is_alone(resource: &Resource) -> bool {
    resource.kind == ResourceKind::Primitive && resource.parent.is_none() && !resource.fence_device
}

/// The addresses that have no other resource in their group, if they have a group.
fn lone_addresses(model: &Model) -> impl Iterator<Item = &Resource> {
    model.resources.iter().filter(|it| is_address(it)).filter(|it| {
        let group = it.group.as_ref().and_then(|id| model.resource(id));
        is_alone(it) || group.is_some_and(|it| it.members.len() == 1)
    })
}

const ADVICE: &str =
    "If they belong together, put both into one group: open each, and choose Change, then Group.";

/// The warning for a new resource without a group, if an address and an application are then apart.
pub fn added_alone(input: &Input<'_>, agent: &Agent) -> Option<String> {
    let (model, fields) = (input.context.model, input.fields);
    if fields.get("group").is_some() || agent.name.starts_with("stonith:") {
        return None;
    }
    let other = match is_address_agent(&agent.name) {
        true => model.resources.iter().find(|it| is_alone(it) && !is_address(it))?,
        false => lone_addresses(model).next()?,
    };
    let (id, other) = (fields.get("id")?.trim(), &other.id);
    Some(format!("{id} is in no group, so it may run on another node than {other}. {ADVICE}"))
}

/// The warning for a move that takes a resource without a group away from an address.
pub fn left_behind(model: &Model, action: &Action, plan: &Plan) -> Option<String> {
    let moved = model.resource(&action.subject).filter(|it| is_alone(it))?;
    let mut changed = plan
        .in_the_end
        .iter()
        .filter(|it| it.from != it.to)
        .filter_map(|it| model.resource(&it.resource));
    if !matches!(action.verb, Verb::Move | Verb::Relocate) || changed.any(is_address) {
        return None;
    }
    let node = &moved.instances.first()?.node;
    let is_there =
        |it: &&Resource| it.id != moved.id && it.instances.iter().any(|it| it.node == *node);
    let (address, id) = (&lone_addresses(model).find(is_there)?.id, &moved.id);
    Some(format!("The address {address} stays on {node}, without {id}. {ADVICE}"))
}
