//! The list of constraints, and the form for one without rules and resource sets.

use maud::{Markup, html};
use xml::Element;

use super::{Form, Input, load, set_or_unset};
use crate::error::{Error, Result};
use crate::model::Op;
use crate::page::action::{Action, Verb};
use crate::page::layout::View;
use crate::page::url;
use crate::page::widgets::Weight;

/// What a field offers.
enum Choices {
    Resources,
    Nodes,
    Score,
    Words(&'static [(&'static str, &'static str)]),
}

/// A kind of constraint: its element, its name, and each attribute with its label and choices.
struct Kind(&'static str, &'static str, &'static [(&'static str, &'static str, Choices)]);

const ROLES: Choices =
    Choices::Words(&[("", "any"), ("Promoted", "promoted"), ("Unpromoted", "unpromoted")]);
const ACTIONS: &[(&str, &str)] = &[
    ("", "default"),
    ("start", "start"),
    ("stop", "stop"),
    ("promote", "promote"),
    ("demote", "demote"),
];
const KINDS: [Kind; 3] = [
    Kind(
        "rsc_location",
        "location",
        &[
            ("rsc", "Resource", Choices::Resources),
            ("role", "In the role", ROLES),
            ("node", "Node", Choices::Nodes),
            ("score", "Score", Choices::Score),
        ],
    ),
    Kind(
        "rsc_colocation",
        "colocation",
        &[
            ("rsc", "Resource", Choices::Resources),
            ("rsc-role", "In the role", ROLES),
            ("with-rsc", "Runs with", Choices::Resources),
            ("with-rsc-role", "Whose role is", ROLES),
            ("score", "Score", Choices::Score),
        ],
    ),
    Kind(
        "rsc_order",
        "order",
        &[
            ("first", "First resource", Choices::Resources),
            ("first-action", "Its action", Choices::Words(ACTIONS)),
            ("then", "Next resource", Choices::Resources),
            ("then-action", "The next action", Choices::Words(ACTIONS)),
            (
                "kind",
                "Kind",
                Choices::Words(&[
                    ("", "default (mandatory)"),
                    ("Mandatory", "mandatory"),
                    ("Optional", "optional"),
                    ("Serialize", "never at the same time"),
                ]),
            ),
        ],
    ),
];

/// `None` if the form cannot show the constraint.
fn kind_of(constraint: &Element) -> Option<&'static Kind> {
    let is_simple = constraint.children().next().is_none() && !constraint.has("rsc-pattern");
    KINDS.iter().find(|kind| is_simple && kind.0 == constraint.name())
}

fn all<'a>(input: &Input<'a>) -> impl Iterator<Item = &'a Element> + use<'a> {
    input.configuration.child("constraints").into_iter().flat_map(Element::children)
}

/// All constraints, or those that name the resource in the request.
pub fn list(input: &Input<'_>) -> View {
    let (context, resource) = (input.context, input.fields.get("resource"));
    let names = |part: &Element| {
        let is_reference = |name: &&str| *name != "id" || part.name() == "resource_ref";
        ["rsc", "with-rsc", "first", "then", "id"]
            .into_iter()
            .filter(is_reference)
            .any(|it| part.get(it) == resource)
    };
    let shown =
        Vec::from_iter(all(input).filter(|it| resource.is_none() || it.descendants().any(names)));
    let content = html! {
        div.buttons {
            @for Kind(_, word, _) in &KINDS {
                @let href = Form::Constraint.url(&[("type", word), ("resource", resource.unwrap_or_default())]);
                (context.edit_button(&href, &format!("Add {} {word}", if *word == "order" { "an" } else { "a" })))
            }
        }
        @if shown.is_empty() { p { "No constraint." } }
        @for constraint in shown {
            @let id = constraint.id().unwrap_or_default();
            @let href = match kind_of(constraint) {
                Some(_) => Form::Constraint.url(&[("edit", id)]),
                None => url::of("/edit", "resource", id),
            };
            h2.then { (id) }
            p { (crm_language::session::keyword_of(constraint.name())) ": " code { (summary(constraint)) } }
            div.buttons {
                (context.edit_button(&href, &format!("Change {id}")))
                (context.button(&Action::new(Verb::Delete, id), &format!("Delete {id}"), Weight::Normal))
            }
        }
    };
    input
        .page(&resource.map_or("Constraints".into(), |id| format!("Constraints of {id}")), &content)
}

fn summary(constraint: &Element) -> String {
    let attributes =
        constraint.attrs().filter(|it| it.0 != "id").map(|(name, value)| format!("{name}={value}"));
    let parts = constraint.children().map(|it| format!("with a {}", it.name().replace('_', " ")));
    Vec::from_iter(attributes.chain(parts.take(1))).join(" ")
}

/// The kind, and the existing constraint unless the request adds one.
fn subject<'a>(input: &Input<'a>) -> Result<(&'static Kind, Option<&'a Element>)> {
    let Some(id) = input.fields.get("edit") else {
        let word = input.fields.require("type")?;
        let unknown = || Error::unknown("kind of constraint", word, KINDS.iter().map(|it| it.1));
        return Ok((KINDS.iter().find(|it| it.1 == word).ok_or_else(unknown)?, None));
    };
    let found =
        all(input).find(|it| it.id() == Some(id)).and_then(|it| Some((kind_of(it)?, Some(it))));
    found.ok_or_else(|| Error::unknown("simple constraint", id, []))
}

fn named<'a>(names: impl Iterator<Item = &'a str>) -> Vec<(&'a str, &'a str)> {
    names.map(|name| (name, name)).collect()
}

pub fn view(input: &Input<'_>) -> Result<View> {
    let (Kind(_, word, attributes), existing) = subject(input)?;
    let model = input.context.model;
    let field = |at: usize, name: &str, label: &str, choices: &Choices| -> Markup {
        let offered = input.fields.get("resource").filter(|_| at == 0);
        let current = existing.map_or(offered, |it| it.get(name));
        match choices {
            Choices::Resources => input.choice(label, name, current, &named(model.resource_ids())),
            Choices::Nodes => input.choice(label, name, current, &named(model.node_names())),
            Choices::Words(words) => input.choice(label, name, current, words),
            Choices::Score => input.text_field(
                label,
                name,
                current,
                "INFINITY always, -INFINITY never, or a number such as 100 for a preference",
            ),
        }
    };
    let content = html! {
        @if existing.is_none() { (input.text_field("Name of the constraint", "id", None, "")) }
        @for (at, (name, label, choices)) in attributes.iter().enumerate() { (field(at, name, label, choices)) }
    };
    let title =
        existing.and_then(Element::id).map_or(format!("New {word}"), |id| format!("Change {id}"));
    Ok(input.form(&title, &["type", "edit"], existing, &content))
}

pub fn operations(input: &Input<'_>) -> Result<Vec<Op>> {
    let (Kind(element, _, attributes), existing) = subject(input)?;
    let mut constraint = match existing {
        Some(existing) => input.require_unchanged(existing).map(|()| existing.clone())?,
        None => Element::new(*element).with("id", input.new_id()?),
    };
    for (name, label, choices) in *attributes {
        set_or_unset(&mut constraint, name, input.fields.get(name));
        if !constraint.has(name) && !matches!(choices, Choices::Words(_)) {
            return Err(Error::invalid(*name, format!("The field {label} is empty."))
                .with_help("Fill it in."));
        }
    }
    Ok(vec![load("constraints", constraint)])
}
