//! The forms for a resource's operations and meta attributes, and for the cluster options.

use cib::settings;
use maud::html;
use xml::Element;

use super::{Input, load, operations, require_change};
use crate::error::Result;
use crate::model::{AgentParameter, Op, Section};
use crate::page::layout::View;
use crate::page::pairs::{self, Values};

/// The values of the sets without a rule. The first set that has a name counts.
fn values<'a>(sets: impl DoubleEndedIterator<Item = &'a Element>) -> Values {
    let pairs = sets.rev().filter(|set| set.child("rule").is_none()).flat_map(Element::children);
    pairs.filter_map(|it| Some((it.get("name")?.to_owned(), it.get("value")?.to_owned()))).collect()
}

fn current_operations(resource: &Element) -> Vec<Element> {
    resource.child("operations").into_iter().flat_map(Element::children).cloned().collect()
}

pub fn resource_view(input: &Input<'_>) -> Result<View> {
    let id = input.fields.require("resource")?;
    let resource = input.resource(id)?;
    let own = match resource.name() {
        "group" => settings::GROUP,
        "clone" | "master" => settings::CLONE,
        _ => &[],
    };
    let inherited = pairs::described(settings::PRIMITIVE)
        .filter(|it| own.iter().all(|own| own.name != it.name));
    let known: Vec<AgentParameter> = pairs::described(own).chain(inherited).collect();
    let meta = values(resource.children().filter(|it| it.name() == "meta_attributes"));
    let content = html! {
        @if resource.name() == "primitive" {
            h2 { "Operations" }
            (operations::fields(input, &current_operations(resource)))
        }
        h2 { "Meta attributes" }
        (pairs::fields(&meta, &known, input.typed()))
    };
    Ok(input.form(&format!("Change {id}"), &["resource"], Some(resource), &content))
}

pub fn resource_operations(input: &Input<'_>) -> Result<Vec<Op>> {
    let id = input.fields.require("resource")?;
    let resource = input.resource(id)?;
    input.require_unchanged(resource)?;
    let (mut all, shown) = (Vec::new(), current_operations(resource));
    let submitted = operations::submitted(input, &shown);
    if resource.name() == "primitive" && submitted != shown {
        let mut edited = resource.clone();
        operations::set(&mut edited, submitted);
        all.push(load("resources", edited));
    }
    all.extend(pairs::edited(input.fields).map(|(name, value)| Op::Set {
        resource: Some(id.to_owned()),
        node: None,
        section: Some(Section::Meta),
        name,
        value,
    }));
    require_change(all)
}

pub fn options_view(input: &Input<'_>) -> View {
    let known: Vec<AgentParameter> = pairs::described(settings::CLUSTER).collect();
    let mut current =
        values(input.configuration.child("crm_config").into_iter().flat_map(Element::children));
    // The sets also hold what the cluster, its agents and the API's tokens store there.
    current.retain(|name, _| known.iter().any(|it| it.name == *name));
    input.form("Cluster options", &[], None, &pairs::fields(&current, &known, input.typed()))
}

pub fn options_operations(input: &Input<'_>) -> Result<Vec<Op>> {
    let set = |(name, value)| Op::Set { resource: None, node: None, section: None, name, value };
    require_change(pairs::edited(input.fields).map(set).collect())
}
