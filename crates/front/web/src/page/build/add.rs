//! Adds a resource: the form from its agent's metadata.

use agents::class::AgentName;
use maud::html;
use xml::Element;

use super::{Input, group, load, operations};
use crate::error::{Error, Result};
use crate::model::{Agent, Op};
use crate::page::layout::View;
use crate::page::pairs::{self, Values};
use crate::page::widgets::checkbox;

/// The field that requests the agent's `validate-all`.
pub const VALIDATE: &str = "validate";

status::words! {
    Instances { One = "one", Clone = "clone", Promotable = "promotable", }
}

pub fn view(input: &Input<'_>, agent: &Agent) -> View {
    let mut choices =
        vec![(Instances::One.word(), "one"), (Instances::Clone.word(), "one on each node (clone)")];
    if agent.actions.iter().any(|it| it.name == "promote") {
        choices.push((Instances::Promotable.word(), "one on each node, one of them promoted"));
    }
    let content = html! {
        p { (agent.summary) }
        (input.text_field("Name of the resource", "id", None, ""))
        (pairs::fields(&Values::new(), &pairs::of_agent(agent), input.typed()))
        (input.text_field("Group (optional)", "group", None, &group::hint(input)))
        (input.choice("Instances", "instances", None, &choices))
        details open[input.typed().is_some()] {
            summary { "Operations, as the agent advises" }
            div { (operations::fields(input, &operations::advised(agent))) }
        }
        @if agent.name.starts_with("ocf:") && agent.actions.iter().any(|it| it.name == "validate-all") {
            (checkbox(VALIDATE, input.typed().is_none_or(|it| it.get(VALIDATE).is_some()), "Let the agent check the values on this node (validate-all)"))
        }
    };
    input.form(&format!("Add {}", agent.name), &["agent"], None, &content)
}

/// Whether the new resource has one instance.
pub fn is_single(input: &Input<'_>) -> bool {
    input.fields.get("instances").is_none_or(|it| it == Instances::One.word())
}

pub fn parameters(input: &Input<'_>) -> Values {
    pairs::edited(input.fields).filter_map(|(name, value)| Some((name, value?))).collect()
}

fn set(name: &str, pairs: &Values) -> Option<Element> {
    let pair = |(name, value)| Element::new("nvpair").with("name", name).with("value", value);
    (!pairs.is_empty())
        .then(|| pairs.iter().map(pair).fold(Element::new(name), Element::with_child))
}

pub fn operations(input: &Input<'_>, agent: &Agent) -> Result<Vec<Op>> {
    let id = input.new_id()?;
    let name: AgentName =
        agent.name.parse().map_err(|_| Error::unknown("agent", &agent.name, []))?;
    let is_chosen = |it: &&Instances| input.fields.get("instances") == Some(it.word());
    let instances = Instances::ALL.iter().find(is_chosen).copied().unwrap_or(Instances::One);
    let mut primitive =
        Element::new("primitive").with("id", id).with("class", name.class.to_string());
    super::set_or_unset(&mut primitive, "provider", name.provider.as_deref());
    primitive.set("type", &name.kind);
    set("instance_attributes", &parameters(input)).into_iter().for_each(|it| primitive.push(it));
    let mut ops = operations::submitted(input, &operations::advised(agent));
    let needs_promotion = |op: &Element| {
        op.get("role") == Some("Promoted") || matches!(op.get("name"), Some("promote" | "demote"))
    };
    ops.retain(|op| instances == Instances::Promotable || !needs_promotion(op));
    operations::set(&mut primitive, ops);
    let object = match (input.fields.get("group").map(str::trim), instances) {
        (None, Instances::One) => primitive,
        (Some(group), Instances::One) => {
            group::existing_or_new(input, group)?.with_child(primitive)
        }
        (Some(_), _) => {
            let error = Error::invalid("group", "A clone cannot be a member of a group.");
            return Err(error.with_help("Empty the group, or choose one instance."));
        }
        (None, _) => {
            let clone = format!("{id}-clone");
            input.require_free(&clone)?;
            let notifies = agent.actions.iter().any(|it| it.name == "notify");
            let meta = [
                ("promotable", instances == Instances::Promotable),
                ("notify", notifies),
                ("interleave", true),
            ];
            let meta = meta.into_iter().filter(|it| it.1).map(|it| (it.0.into(), "true".into()));
            let parts = set("meta_attributes", &meta.collect()).into_iter().chain([primitive]);
            parts.fold(Element::new("clone").with("id", clone), Element::with_child)
        }
    };
    Ok(vec![load("resources", object)])
}
