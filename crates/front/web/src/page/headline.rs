//! Shows the cluster's problems. The worst one is the headline, with what the cluster does about it
//! and what the administrator can do.

use maud::{Markup, html};
use status::problems::{Kind, Subject};

use super::action::{Action, Verb};
use super::build::Form;
use super::layout::{self, is_outage};
use super::widgets::{Context, Icon, Weight, link_button, quote, resource_link, sentence, some_of};
use super::{time, url};
use crate::model::{Change, Level, NodeState, Problem, Resource, ResourceState, Time};

/// A change this recent may have caused a failure.
const RECENT_MS: i64 = 600_000;
const OTHERS_MAX: usize = 12;

/// The change that may have caused a resource's failures, and the time of the first failure. It is
/// the last manual change of the resource, if that was made shortly before. `changes` are newest
/// first.
pub fn suspect<'a>(resource: &Resource, changes: &'a [Change]) -> Option<(&'a Change, Time)> {
    let failed = resource.failures.iter().filter_map(|failure| failure.at).min()?;
    let is_related = |id: &String| {
        *id == resource.id
            || resource.parent.as_ref() == Some(id)
            || resource.failures.iter().any(|failure| failure.resource == *id)
    };
    // Failures are recorded in whole seconds.
    let is_before = |at: Time| at.s() <= failed.s() && failed.ms() - at.ms() <= RECENT_MS;
    // A start or restart lets a fault show, but is not its cause.
    let is_start = |it: &Change| it.changes.iter().all(|line| is_about_role(line));
    let is_suspect = |it: &&Change| it.manual && it.objects.iter().any(is_related) && !is_start(it);
    // Only the newest change is considered, because undoing an older one would conflict with it.
    let change = changes.iter().find(is_suspect).filter(|it| it.at.is_some_and(is_before))?;
    Some((change, failed))
}

/// Whether a line of a change only sets or removes `target-role`, or an empty set for it.
fn is_about_role(line: &str) -> bool {
    let what = line.split_once(": ").map_or("", |(_, what)| what);
    what.starts_with("meta_attributes ")
        || what.starts_with("target-role=") && what.matches('=').count() == 1
}

pub fn suspect_text(change: &Change, failed: Time) -> Markup {
    let earlier = change.at.map_or(0, |at| failed.s() - at.s());
    html! {
        (change.by) " made " a href=(url::change(change.number)) { "change " (change.number) }
        @if earlier > 0 { ", " (time::duration(earlier)) } @else { " just" } " before the failure: "
        (some_of(change.changes.iter().map(|line| html! { code { (line) } })))
    }
}

/// The undo that may repair a resource with failures.
pub fn repairing_undo(
    context: Context<'_>,
    resource: &Resource,
    changes: &[Change],
) -> Option<Action> {
    // An undo could stop or restart what runs, so it is offered only if nothing does.
    let runs = |id: &String| {
        let instances = context.model.resource(id).into_iter().flat_map(|it| &it.instances);
        let is_whole = context.model.resource(id).is_some_and(|it| it.members.is_empty());
        is_whole && { instances }.any(|it| it.state == ResourceState::Running)
    };
    let suspect = suspect(resource, changes).filter(|(change, _)| {
        !change.objects.iter().chain([&resource.id]).chain(&resource.members).any(runs)
    });
    suspect.map(|(change, _)| Action::undo(change.number, Some(&resource.id)))
}

fn repair_buttons(context: Context<'_>, resource: &Resource, changes: &[Change]) -> Markup {
    let (retry, label) = Action::retry(context.model, resource);
    html! {
        @if let Some(undo) = repairing_undo(context, resource, changes) {
            (context.button(&undo, &undo.title(), Weight::Primary))
        }
        @if !resource.failures.is_empty() {
            (context.button(&retry, label, Weight::Normal))
        }
    }
}

/// Whether the administrator must act, and how.
pub fn advice(problem: &Problem) -> Markup {
    html! {
        @if problem.level == Level::Act { "You need to act. " }
        (sentence(&problem.help))
    }
}

fn manual(problem: &Problem) -> Markup {
    html! { code.path { (base::program::manual(&problem.manual)) } }
}

/// The block for the worst problem.
pub fn block(context: Context<'_>, problem: &Problem, changes: &[Change], port: u16) -> Markup {
    let resource = match &problem.typed.1 {
        Subject::Resource(id) => context.model.resource(id),
        _ => None,
    };
    let mut rows: Vec<(&str, Markup)> = Vec::new();
    let away = some_of(problem.services_down.iter().map(|id| resource_link(id)));
    match (problem.away.is_empty(), problem.since) {
        // They may run in another partition.
        (false, _) if !context.model.status.live => rows.push(("Not running here", away)),
        (false, Some(since)) => {
            rows.push(("Down", html! { (away) ", for " (context.elapsed(since)) }))
        }
        (false, None) => rows.push(("Down", away)),
        (true, Some(since)) => rows.push((
            "Since",
            html! { (context.clock(Some(since))) ", " (context.elapsed(since)) " ago" },
        )),
        (true, None) => {}
    }
    rows.extend(problem.says.as_deref().map(|says| ("Reason", quote(says))));
    rows.extend(problem.now.as_deref().map(|now| ("Now", sentence(now))));
    rows.extend(next_steps(context, problem).map(|steps| ("Next", steps)));
    let suspect = resource.and_then(|resource| suspect(resource, changes));
    rows.extend(suspect.map(|(change, failed)| ("Last change", suspect_text(change, failed))));
    rows.extend(problem.command.as_ref().map(|command| ("Command", html! { code { (command) } })));
    rows.extend([("Level", html! { (problem.level.word()) }), ("Manual", manual(problem))]);
    html! {
        section.headline.(if is_outage(problem) { "bad" } else { "warn" }) {
            h1 { span.unseen { "Problem: " } (sentence(&context.model.status.headline)) }
            p.lead { (advice(problem)) }
            @if !rows.is_empty() { dl { @for (name, value) in rows { dt { (name) } dd { (value) } } } }
            div.buttons {
                @if let Some(resource) = resource { (repair_buttons(context, resource, changes)) }
                (buttons(context, problem, port))
            }
        }
    }
}

/// Where the plan puts the resources that are down.
fn next_steps(context: Context<'_>, problem: &Problem) -> Option<Markup> {
    let resources = context.model.resources.iter().filter(|it| problem.away.contains(&it.id));
    let steps = resources.filter_map(|resource| {
        let next = resource.next.first().filter(|_| context.model.status.live)?;
        Some(format!("{} will be {} on {}", resource.id, next.role.word(), next.node))
    });
    // While fencing needs an administrator, nothing starts.
    let steps: Vec<String> = steps.filter(|_| problem.level != Level::Act).collect();
    (!steps.is_empty()).then(|| html! { (some_of(steps)) "." })
}

fn buttons(context: Context<'_>, problem: &Problem, port: u16) -> Markup {
    let button = |verb, subject: &str| {
        let action = Action::new(verb, subject);
        context.button(&action, &action.title(), Weight::Normal)
    };
    let more = |href: String, name: &str| {
        link_button(&href, &format!("More about {name}"), Weight::Normal)
    };
    match &problem.typed {
        (Kind::ClusterDown | Kind::NoQuorum, _) => {
            layout::open_buttons(layout::other_nodes(context), port)
        }
        (Kind::NodeLost, Subject::Node(node)) => html! {
            @if problem.level == Level::Act { (link_button(&url::node(node), "See why fencing fails", Weight::Primary)) }
            @else { (link_button("/timeline", "Follow the recovery", Weight::Primary)) }
            // A node that is still online must be fenced instead.
            @if context.model.node(node).is_some_and(|it| it.state == NodeState::Lost) {
                (button(Verb::ConfirmOff, node))
            }
        },
        (Kind::NodeOffline, Subject::Node(node))
            if problem.since.is_some() && problem.command.is_some() =>
        {
            html! {
                (link_button("/timeline", "What happened", Weight::Primary)) (more(url::node(node), node))
            }
        }
        (Kind::NodeStandby, Subject::Node(node)) => button(Verb::Online, node),
        (Kind::PlannedWork | Kind::PlannedWorkStuck, Subject::Node(node))
            if problem.command.is_some() =>
        {
            button(Verb::Undrain, node)
        }
        (Kind::NodeMaintenance, Subject::Node(node)) => button(Verb::Ready, node),
        (Kind::ResourceUnmanaged, Subject::Resource(id)) => button(Verb::Manage, id),
        (Kind::NoFenceDevice, _) => {
            context.edit_button(&Form::Agents.url(&[("q", "stonith:")]), "Add a fence device")
        }
        (_, Subject::Resource(id)) => {
            let id = problem.service.as_ref().unwrap_or(id);
            more(url::resource(id), id)
        }
        (_, Subject::Node(node) | Subject::Link { peer: node, .. }) => more(url::node(node), node),
        (_, Subject::Cluster) if !context.is_down() => {
            context.edit_button("/edit", "Change the configuration")
        }
        _ => html! {},
    }
}

/// One row for each problem.
pub fn list(context: Context<'_>, problems: &[Problem]) -> Markup {
    let target = |problem: &Problem| match &problem.typed.1 {
        Subject::Resource(id) => Some(url::resource(problem.service.as_ref().unwrap_or(id))),
        Subject::Node(node) | Subject::Link { peer: node, .. } => Some(url::node(node)),
        Subject::Cluster | Subject::Daemon(_) => None,
    };
    let icon = |problem: &Problem| match problem {
        _ if is_outage(problem) => html! { span.is-bad { (Icon::Failed) } },
        _ if problem.typed.0.is_intentional() => html! { span.is-warn { (Icon::Hold) } },
        _ if problem.typed.0.is_hint() => html! { span.soft { (Icon::Warn) } },
        _ => html! { span.is-warn { (Icon::Warn) } },
    };
    html! {
        @if !problems.is_empty() {
            ul.also aria-label="Problems" {
                @for problem in problems {
                    li {
                        (icon(problem))
                        span {
                            b {
                                @match target(problem) {
                                    Some(href) => a.row href=(href) { (problem.text) },
                                    None => (problem.text),
                                }
                            }
                            @if let Some(says) = &problem.says { " " (quote(says)) }
                            " " (sentence(&problem.help))
                            " " small.soft { "Manual: " (manual(problem)) }
                        }
                        small.soft { (problem.level.word()) @if let Some(since) = problem.since { ", for " (context.elapsed(since)) } }
                    }
                }
            }
        }
    }
}

/// Like [`list`], but lists only the first few and links to the others.
pub fn short_list(context: Context<'_>, problems: &[Problem]) -> Markup {
    let (shown, rest) = problems.split_at(problems.len().min(OTHERS_MAX));
    html! {
        (list(context, shown))
        @if !rest.is_empty() { p.old { a href="/find?problems=1" { "and " (rest.len()) " more" } } }
    }
}
