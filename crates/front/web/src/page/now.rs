//! The overview, in the tab "Now": the headline, the table of resources by node (the board), the
//! section "Safety" (quorum, fencing, links, failures) and the latest events.

use std::collections::{BTreeMap, BTreeSet};

use admin::leftovers::Leftover;
use events::Event;
use maud::{Markup, html};
use status::problems::Kind;

use super::build::Form;
use super::layout::{Tab, View};
use super::widgets::{Context, Icon, Weight, count, resource_link, sentence, some_of};
use super::{board, failover, headline};
use crate::auth::Role;
use crate::model::{
    Change, Failure, FencingState, NodeFencing, NodeKind, NodeState, ResourceKind, Time,
};

/// What the overview shows in addition to the model.
#[derive(Default)]
pub struct Extras<'a> {
    /// Newest first.
    pub changes: &'a [Change],
    /// Newest first.
    pub events: &'a [Event],
    /// Whether the failure of each node was simulated, and all resources recovered.
    pub survives_any_node: bool,
    /// The constraints that moves and bans have left.
    pub moves: &'a [Leftover],
    pub port: u16,
}

/// `open` are the groups whose parts the user has asked for.
pub fn view(context: Context<'_>, open: &BTreeSet<String>, extras: &Extras<'_>) -> View {
    let model = context.model;
    let (top, others) = match model.problems.split_first() {
        Some((worst, others)) => {
            (headline::block(context, worst, extras.changes, extras.port), others)
        }
        None => (healthy_headline(context, extras), &[][..]),
    };
    View::new(context, Tab::Now, &model.status.headline, |fragments| {
        html! {
            (fragments.add("headline", top))
            (fragments.add("problems", html! {
                (headline::short_list(context, &[others, &model.hints].concat()))
                @if !model.status.silenced_hints.is_empty() { p.soft { "Silenced hints: " (model.status.silenced_hints.len()) "." } }
            }))
            div.now.wide[model.nodes.len() > 4] {
                section aria-label="Nodes and resources" { (fragments.add("board", board(context, open))) (fragments.add("jobs", jobs(context))) (fragments.add("moves", moves(context, extras.moves))) }
                div.aside {
                    section { h2 { "Safety" } (fragments.add("safety", safety(context))) }
                    section { h2 { "Latest events" } (fragments.add("latest", latest(context, extras.events))) }
                }
            }
        }
    })
}

/// The headline of a cluster without problems.
fn healthy_headline(context: Context<'_>, extras: &Extras<'_>) -> Markup {
    let model = context.model;
    let nodes = model.nodes.iter().filter(|node| node.state == NodeState::Online);
    let members = nodes.filter(|node| node.kind == NodeKind::Member).count();
    let moved = BTreeSet::from_iter(extras.moves.iter().map(|it| &it.resource));
    html! {
        section.headline {
            h1 { (sentence(&model.status.headline)) }
            @if !model.status.at_rest {
                p.lead { "The cluster is executing a transition." }
            } @else if extras.survives_any_node && !model.resources.is_empty() {
                p.lead { "If any one of the " (members) " nodes fails, all resources recover automatically." }
            }
            @if !moved.is_empty() {
                p.soft { "A move or ban is still in force for " (some_of(moved.iter().map(|id| resource_link(id)))) "." }
            }
        }
    }
}

fn board(context: Context<'_>, open: &BTreeSet<String>) -> Markup {
    let model = context.model;
    let has_service = model.resources.iter().any(|resource| !resource.fence_device);
    html! {
        @if model.nodes.is_empty() {
            p.old {
                @if context.is_down() { "The nodes and resources are not known until the cluster runs on this node." }
                @else { "Your ACLs do not allow you to see any node." }
            }
        } @else {
            @if context.is_down() && model.resources.iter().all(|it| it.instances.is_empty()) {
                p.old { "This is the stored configuration. Where the resources run is not known here." }
            } @else if context.is_down() {
                p.old { "This is the last known state, from " (context.clock(Some(model.status.as_of))) "." }
            } @else if !model.status.live {
                p.old { "This is the view of a partition without quorum. The resources may run on the other nodes." }
            }
            @if has_service && context.refusal(Role::Administer).is_none() {
                div.buttons { (context.edit_button(&Form::Service.url(&[]), "Add a service")) }
            }
            (board::overview(context, open))
            @if !has_service && model.status.live {
                div.empty {
                    h2 { "No service yet" }
                    p { "A service is an application that the cluster keeps running, such as nginx with its address." }
                    div.buttons {
                        (context.weighted_edit_button(&Form::Service.url(&[]), "Add a service", Weight::Primary))
                        (context.edit_button(&Form::Agents.url(&[]), "Add a resource"))
                    }
                }
            }
        }
    }
}

fn jobs(context: Context<'_>) -> Markup {
    let jobs = &context.model.status.jobs;
    html! {
        @if !jobs.is_empty() {
            h2.then { "Jobs" }
            @for it in jobs {
                p {
                    b { (it.title) @if it.stuck { ", stuck" } } ": " (it.progress()) " "
                    small.soft { "(" (it.id) ", started by " (it.owner) ", " (context.elapsed(it.since)) " ago)" }
                }
                @if it.id == cib::jobs::Kind::Test.name() { div.buttons { (failover::cancel_button(context)) } }
            }
        }
    }
}

fn moves(context: Context<'_>, moves: &[Leftover]) -> Markup {
    html! {
        @if !moves.is_empty() {
            h2.then { "Moves and bans" }
            @for it in moves {
                p {
                    (resource_link(&it.resource)) " " (it.effect()) " "
                    small.soft {
                        "(" (it.id) ", "
                        @if let Some(since) = it.since { "set " (context.elapsed(since)) " ago" } @else { "age unknown" }
                        ")"
                    }
                }
            }
        }
    }
}

fn safety(context: Context<'_>) -> Markup {
    let known = |fact: fn(Context<'_>) -> Option<(Icon, Markup)>| {
        let fact = fact(context).filter(|_| !context.is_down());
        fact.unwrap_or_else(|| (Icon::Unknown, html! { "not known" }))
    };
    let facts = [
        ("Quorum", known(quorum)),
        ("Fencing", known(fencing)),
        ("Links", known(links)),
        ("Failures", known(failures)),
    ];
    html! {
        dl.facts {
            @for (name, (icon, text)) in facts {
                div { dt { span class=[icon.colour()] { (icon) } (name) } dd { (text) } }
            }
        }
    }
}

fn quorum(context: Context<'_>) -> Option<(Icon, Markup)> {
    let quorum = &context.model.status.quorum;
    let (votes, expected, needed) = (quorum.votes?, quorum.expected?, quorum.needed?);
    let is_at_risk = context.model.problems.iter().any(|it| it.includes(Kind::QuorumAtRisk));
    let icon = match quorum.has? {
        false => Icon::Failed,
        true if is_at_risk => Icon::Warn,
        true => Icon::Fine,
    };
    Some((
        icon,
        html! { (votes) " of " (expected) " votes, " (needed) " needed" (quorum.witness_text()) },
    ))
}

fn fencing(context: Context<'_>) -> Option<(Icon, Markup)> {
    let model = context.model;
    let fencing = &model.status.fencing;
    let lost = model.nodes.iter().filter(|node| !node.clean);
    let has_failed = |it: &NodeFencing| it.attempt > 1 || it.state == FencingState::Failed;
    let failed: Vec<&str> = lost
        .filter(|node| node.fencing.as_ref().is_some_and(has_failed))
        .map(|node| node.name.as_str())
        .collect();
    let has = |kind| model.problems.iter().any(|it| it.typed.0 == kind);
    Some(match (fencing.enabled?, fencing.devices, fencing.answering) {
        (false, ..) => (Icon::Warn, html! { "disabled" }),
        _ if !failed.is_empty() => (Icon::Failed, html! { "failed for " (some_of(failed)) }),
        _ if has(Kind::NoFenceDevice) => (Icon::Failed, html! { "no device" }),
        _ if has(Kind::NodeNotFenceable) => (Icon::Failed, html! { "not for every node" }),
        _ if has(Kind::FencingUnsafe) => (Icon::Warn, html! { "unsafe" }),
        (_, 0, _) => (Icon::Fine, html! { "enabled" }),
        (_, all, running) => (
            if running < all { Icon::Warn } else { Icon::Fine },
            html! { (running) " of " (count(all, "device")) " running" },
        ),
    })
}

fn links(context: Context<'_>) -> Option<(Icon, Markup)> {
    let nodes = context.model.nodes.iter().filter(|node| !node.links.is_empty());
    let most = nodes.clone().map(|node| node.links.len()).max()?;
    let reduced = nodes.filter_map(|node| {
        let up = node.links.iter().filter(|link| link.up).count();
        (up < node.links.len()).then(|| format!("{up} of {} to {}", node.links.len(), node.name))
    });
    let reduced: Vec<String> = reduced.collect();
    Some(match reduced.is_empty() {
        true => (Icon::Fine, html! { (most) " of " (most) " to every node" }),
        false => (Icon::Warn, some_of(reduced)),
    })
}

fn failures(context: Context<'_>) -> Option<(Icon, Markup)> {
    let primitives = context.model.resources.iter().filter(|it| it.kind == ResourceKind::Primitive);
    let failed: Vec<Markup> = primitives
        .filter(|resource| !resource.failures.is_empty())
        .map(|it| html! { (resource_link(&it.id)) " (" (failure_count(&it.failures)) ")" })
        .collect();
    Some(match failed.is_empty() {
        true => (Icon::Fine, html! { "none" }),
        false => (Icon::Warn, some_of(failed)),
    })
}

/// The history keeps only a node's last failure, so the number comes from its fail count. That is
/// infinite after one failed start or stop.
fn failure_count(failures: &[Failure]) -> i64 {
    let by_node = BTreeMap::from_iter(failures.iter().map(|it| (&it.node, it.count)));
    let counted = |count| if (1..scheduler::score::INFINITY).contains(&count) { count } else { 1 };
    by_node.into_values().map(counted).map(i64::from).sum()
}

fn latest(context: Context<'_>, events: &[Event]) -> Markup {
    html! {
        @if events.is_empty() { p.old { "No event is recorded." } } @else {
            ol.log {
                @for event in events {
                    li { (context.clock(Some(Time::from_ms(event.at.0)))) span { (event.text) } }
                }
            }
        }
    }
}
