//! The actions of a resource: the one that its state calls for, and the others in a closed list.

use std::collections::BTreeSet;

use maud::{Markup, html};
use xml::Element;

use super::Extras;
use crate::model::{Resource, ResourceKind, ResourceRole};
use crate::page::action::{Action, Verb};
use crate::page::build::Form;
use crate::page::widgets::{Context, Weight, link_button};
use crate::page::{headline, url};
use crate::services::logs;

enum Target {
    /// The plan of an action, with more form fields.
    Plan(Action, Markup),
    Form(String),
    View(String),
}

struct Offer {
    target: Target,
    label: String,
    effect: &'static str,
}

impl Offer {
    fn new(target: Target, label: &str, effect: &'static str) -> Offer {
        Offer { target, label: label.into(), effect }
    }

    fn button(&self, context: Context<'_>, weight: Weight) -> Markup {
        match &self.target {
            Target::Plan(action, fields) => {
                context.button_with(action, &self.label, weight, fields)
            }
            Target::Form(href) => context.weighted_edit_button(href, &self.label, weight),
            Target::View(href) => link_button(href, &self.label, weight),
        }
    }
}

pub fn view(context: Context<'_>, resource: &Resource, extras: &Extras<'_>) -> Markup {
    html! {
        @if let Some((main, others)) = offers(context, resource, extras).split_first() {
            div.buttons { (main.button(context, Weight::Primary)) }
            details.others {
                summary { "Other actions" }
                ul {
                    @for it in others {
                        li { div.buttons { (it.button(context, Weight::Normal)) } span.soft { (it.effect) } }
                    }
                }
            }
        }
    }
}

/// The actions that apply. The first is the main one.
fn offers(context: Context<'_>, resource: &Resource, extras: &Extras<'_>) -> Vec<Offer> {
    let id = &resource.id;
    let plan =
        |action, label: &str, effect| Offer::new(Target::Plan(action, html! {}), label, effect);
    let offer = |verb, label, effect| plan(Action::new(verb, id), label, effect);
    let is_disabled = resource.wanted == ResourceRole::Stopped;
    let mut all = Vec::new();
    if extras.test_step.is_some() && !extras.is_restricted {
        all.push(plan(Action::cancel_test(), "Cancel the test", "Returns it to its node."));
    }
    if !resource.managed {
        all.push(offer(Verb::Manage, "Manage", "Lets the cluster start and stop it again."));
    }
    if let Some(undo) = headline::repairing_undo(context, resource, extras.changes) {
        all.push(plan(undo.clone(), &undo.title(), "Undoes the change before its failure."));
    }
    if is_disabled {
        all.push(offer(Verb::Start, "Start", "Lets it run again."));
    }
    if !resource.failures.is_empty() {
        let (retry, label) = Action::retry(context.model, resource);
        all.push(plan(retry, label, "Clears its failures on all nodes."));
    }
    let (relocate, pin) = movements(context, resource).unzip();
    // A move without a constraint and a test are refused under ACLs.
    let may_test = relocate.is_some()
        && resource.parent.is_none()
        && !resource.fence_device
        && !extras.is_restricted
        && extras.test_step.is_none();
    let [early, late] = match (resource.fence_device, extras.is_restricted) {
        (true, _) => [None, pin],
        (_, true) => [pin, None],
        _ => [relocate, pin],
    };
    all.extend(early);
    let form = match resource.has_parts() && !extras.is_restricted {
        true => Form::Service.url(&[("resource", id)]),
        false => url::of("/edit", "resource", id),
    };
    all.push(Offer::new(Target::Form(form), "Change", "Edits its configuration and constraints."));
    if !resource.instances.is_empty() {
        all.push(offer(Verb::Restart, "Restart", "Stops it, and starts it again."));
    }
    if !is_disabled {
        all.push(offer(Verb::Stop, "Stop", "Keeps it stopped on all nodes."));
    }
    if may_test {
        all.push(offer(Verb::Test, "Test", "Moves it to each other node and back."));
    }
    all.extend(late);
    // A ban of a group's member affects the whole group.
    let is_own = |it: &&str| it == id || resource.members.iter().any(|member| member == it);
    for pinned in pinned(extras.constraints).into_iter().filter(is_own) {
        let label = if pinned == id { "Unpin".into() } else { format!("Unpin {pinned}") };
        let effect = "Removes the constraints that pins, moves and bans have left.";
        all.push(plan(Action::new(Verb::Clear, pinned), &label, effect));
    }
    if resource.managed {
        all.push(offer(Verb::Unmanage, "Unmanage", "Leaves it as it is, even if it fails."));
    }
    all.push(offer(Verb::Delete, "Delete", "Stops it, and removes it from the cluster."));
    if !extras.parts.units.is_empty() && context.role >= logs::ROLE && !extras.is_restricted {
        let target = Target::View(url::logs(id));
        all.push(Offer::new(target, "Logs", "Shows what its units have logged on all nodes."));
    }
    let events = Target::View(url::of("/events", "resource", id));
    all.push(Offer::new(events, "Events", "Lists its starts, stops and failures."));
    all
}

/// The move without a constraint and the one with it, if another node may run the resource.
fn movements(context: Context<'_>, resource: &Resource) -> Option<(Offer, Offer)> {
    // The instances of a clone cannot move; only the promoted role can.
    let is_clone = |it: &Resource| matches!(it.kind, ResourceKind::Clone | ResourceKind::Bundle);
    let mut family =
        std::iter::successors(Some(resource), |it| context.model.resource(it.parent.as_ref()?));
    let (pin, label) = match (family.any(is_clone), resource.promotable && is_clone(resource)) {
        _ if resource.instances.is_empty() => return None,
        (_, true) => (Verb::MovePromoted, "Move the promoted role"),
        (false, _) => (Verb::Move, "Move"),
        (true, false) => return None,
    };
    let is_there = |node: &&String| {
        resource.instances.iter().any(|it| {
            it.node == **node && (it.role == ResourceRole::Promoted || !resource.promotable)
        })
    };
    let nodes = Vec::from_iter(resource.may_run.iter().filter(|node| !is_there(node)));
    let target = |verb, name: &str, any: &str| {
        let select = html! {
            select name="extra" aria-label=(name) {
                option value="" { (any) }
                @for node in &nodes { option value=(node) { "to " (node) } }
            }
        };
        Target::Plan(Action::new(verb, &resource.id), select)
    };
    let relocate = target(Verb::Relocate, "Destination", "to the best other node");
    let pin = target(pin, "Node to pin it to", "to the other nodes");
    (!nodes.is_empty()).then(|| {
        (
            Offer::new(relocate, label, "Runs it on another node, and leaves no constraint."),
            Offer::new(pin, "Pin", "Keeps it there with a constraint, until you unpin it."),
        )
    })
}

/// The resources that have a constraint from a move or ban. Its id starts with `cli-`.
fn pinned(constraints: Option<&Element>) -> BTreeSet<&str> {
    let all = constraints.into_iter().flat_map(Element::children);
    all.filter(|it| it.id().is_some_and(|id| id.starts_with("cli-")))
        .filter_map(|it| it.get("rsc"))
        .collect()
}
