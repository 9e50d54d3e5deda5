//! Adds a resource: the search for an agent, and the form from its metadata.

use agents::class::AgentName;
use maud::html;
use xml::Element;

use super::{Form, Input, load, operations};
use crate::error::{Error, Result};
use crate::model::{Agent, Op, ResourceKind};
use crate::page::layout::View;
use crate::page::pairs::{self, Values};
use crate::page::widgets::{checkbox, count};

const AGENTS_MAX: usize = 100;
/// The field that requests the agent's `validate-all`.
pub const VALIDATE: &str = "validate";

status::words! {
    Instances { One = "one", Clone = "clone", Promotable = "promotable", }
}

/// `installed` are the full names of this node's agents.
pub fn search(input: &Input<'_>, installed: &[String]) -> View {
    let pattern = input.fields.get("q").unwrap_or_default();
    let words = pattern.to_lowercase();
    let matches =
        |name: &&String| words.split_whitespace().all(|it| name.to_lowercase().contains(it));
    let found: Vec<&String> = installed.iter().filter(matches).collect();
    let content = html! {
        form method="get" action="/edit" {
            input type="hidden" name="form" value=(Form::Agents.word());
            div.fields {
                label {
                    span { "Agent" }
                    small.soft { "A part of its name, such as IPaddr, Filesystem, nginx, or stonith: for fence devices" }
                    input.mono type="search" name="q" value=(pattern) autocapitalize="off" spellcheck="false";
                }
            }
            div.buttons.commit { button.first { "Search the agents" } }
        }
        h2 { (count(found.len(), "agent")) " on " (input.context.model.status.seen_from) }
        @if found.is_empty() {
            p { "Install the package that has the agent, such as resource-agents or fence-agents, on all nodes." }
        } @else {
            table.rows { tbody {
                @for name in found.iter().take(AGENTS_MAX) {
                    tr { th scope="row" { a.row href=(Form::Add.url(&[("agent", name)])) { (name) } } }
                }
            } }
        }
        @if found.len() > AGENTS_MAX { p { "and " (found.len() - AGENTS_MAX) " more" } }
    };
    input.page("Add a resource", &content)
}

pub fn view(input: &Input<'_>, agent: &Agent) -> View {
    let resources = input.context.model.resources.iter();
    let groups = Vec::from_iter(
        resources.filter(|it| it.kind == ResourceKind::Group).map(|it| it.id.as_str()),
    );
    let known = if groups.is_empty() {
        String::new()
    } else {
        format!(" Existing groups: {}.", groups.join(", "))
    };
    let hint = format!(
        "A new or existing group. Its members run together, and start in the order of their addition.{known}"
    );
    let mut choices =
        vec![(Instances::One.word(), "one"), (Instances::Clone.word(), "one on each node (clone)")];
    if agent.actions.iter().any(|it| it.name == "promote") {
        choices.push((Instances::Promotable.word(), "one on each node, one of them promoted"));
    }
    let content = html! {
        p { (agent.summary) }
        (input.text_field("Name of the resource", "id", None, ""))
        (pairs::fields(&Values::new(), &pairs::of_agent(agent), input.typed()))
        (input.text_field("Group (optional)", "group", None, &hint))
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
        (Some(group), Instances::One) => match input.resource(group) {
            Ok(existing) if existing.name() == "group" => existing.clone().with_child(primitive),
            _ => {
                input.require_free(group)?;
                Element::new("group").with("id", group).with_child(primitive)
            }
        },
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
