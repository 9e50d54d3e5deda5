//! The list of configuration changes, one change, and the result of a commit.

use agents::exit_status::split_last_lines;
use events::Event;
use maud::{Markup, html};

use super::action::Action;
use super::build::Form;
use super::layout::{Tab, View};
use super::widgets::{Context, Weight, last_lines, link_button, quote, sentence};
use super::{failover, plan, time, timeline, url};
use crate::auth::Role;
use crate::model::{Change, ChangeNumber, Commit, Plan};

pub const PAGE_SIZE: usize = 25;
/// The number of lines that the list shows for each change.
const LINES_SHOWN: usize = 4;

pub fn list(context: Context<'_>, changes: &[Change]) -> View {
    let older = changes.last().filter(|_| changes.len() == PAGE_SIZE);
    let content = html! {
        div.head {
            h1 { "Changes" }
            p.soft { "The changes of the configuration, made with any tool. The last 200 are shown." }
            div.buttons {
                (context.weighted_edit_button(&Form::Service.url(&[]), "Add a service", Weight::Primary))
                (context.edit_button(&Form::Agents.url(&[]), "Add a resource"))
                (context.edit_button(&Form::Agents.url(&[("q", "stonith:")]), "Add a fence device"))
                (context.edit_button(&Form::Constraints.url(&[]), "Constraints"))
                (context.edit_button(&Form::Options.url(&[]), "Cluster options"))
                (context.edit_button("/edit", "Change the configuration"))
            }
        }
        div.columns.one {
            div.sheet {
                @if changes.is_empty() { p { "No change is recorded." } }
                @else { (table(context, &changes.iter().collect::<Vec<_>>())) }
                @if let Some(last) = older {
                    @let href = url::of("/changes", "before", &last.number.to_string());
                    div.buttons { (link_button(&href, "Older changes", Weight::Normal)) }
                }
            }
        }
    };
    View::new(context, Tab::Changes, "Changes", |fragments| fragments.add("changes", content))
}

pub fn table(context: Context<'_>, changes: &[&Change]) -> Markup {
    let may_undo = context.refusal(Role::Administer).is_none();
    html! {
        table.rows.ops.changes {
            thead { tr { th { "When" } th { "Change" } @if may_undo { th { span.unseen { "Undo" } } } } }
            tbody {
                @for change in changes {
                    tr {
                        td.soft { (context.clock(change.at)) }
                        td {
                            a.row href=(url::change(change.number)) { b { "Change " (change.number) } }
                            " " span.soft { (author(change)) }
                            @for line in change.changes.iter().take(LINES_SHOWN) { br; code { (line) } }
                            @if change.changes.len() > LINES_SHOWN {
                                br; "and " (change.changes.len() - LINES_SHOWN) " more"
                            }
                        }
                        @if may_undo {
                            @let undo = Action::undo(change.number, None);
                            td { @if change.manual { (context.button(&undo, "Undo", Weight::Normal)) } }
                        }
                    }
                }
            }
        }
    }
}

fn author(change: &Change) -> Markup {
    html! {
        "by " (change.by) " on " (change.on) " with " (change.with)
        @if let Some(undone) = change.undoes { ", undoes change " (undone) }
    }
}

fn undo_button(context: Context<'_>, number: ChangeNumber) -> Markup {
    let undo = Action::undo(number, None);
    context.button(&undo, &undo.title(), Weight::Normal)
}

/// `events` are those that followed the change.
pub fn one(context: Context<'_>, change: &Change, events: &[Event]) -> View {
    let title = format!("Change {}", change.number);
    let content = html! {
        div.head {
            p.path { a href="/changes" { "Changes" } " / " (change.number) }
            div {
                h1 { (title) }
                p.lead.soft { "Made " (author(change)) @if let Some(at) = change.at { ", " (time::full(at)) } "." }
            }
            div.buttons { (undo_button(context, change.number)) }
        }
        div.columns {
            section.sheet {
                h2 { "Events in the minute after the change" }
                (timeline::events(context, events, change.at))
            }
            section.sheet { h2 { "Configuration changes" } (plan::diff(&change.changes)) }
        }
    };
    View::new(context, Tab::Changes, &title, |fragments| fragments.add("change", content))
}

/// `events` are those since the commit.
pub fn result(context: Context<'_>, plan: &Plan, commit: &Commit, events: &[Event]) -> View {
    let title = match &commit.not_running[..] {
        _ if commit.reverted => {
            "The change was reverted, because a service did not run.".to_owned()
        }
        _ if !commit.errors.is_empty() && commit.errors == plan.unmet => {
            "Committed, but without the intended effect.".to_owned()
        }
        // A service that is down matters more than the action that has failed.
        down if !commit.errors.is_empty() && (down.is_empty() || !commit.at_rest) => {
            "The commit failed in part.".to_owned()
        }
        _ if !commit.at_rest => "Committed. The cluster is executing the plan.".to_owned(),
        [] => "Done.".to_owned(),
        [only] => format!("Committed, but {} does not run.", only.resource),
        several => format!("Committed, but {} resources do not run.", several.len()),
    };
    let title = commit.test.as_ref().map_or(title, failover::title);
    let reason = |id: &str| {
        let failures = &context.model.resource(id)?.failures;
        failures.iter().max_by_key(|failure| failure.at)?.says.as_deref()
    };
    let head = html! {
        div.head {
            p.path { a href="/changes" { "Changes" } " / result" }
            div {
                h1 { (sentence(&title)) }
                p.lead.soft {
                    @if let Some(number) = commit.number { "Change " (number) ", " }
                    (context.clock(Some(commit.at))) ", by " (commit.by) "."
                    @if let Some(took) = commit.took_s { " It took " (time::precise((took * 1000.0) as i64)) "." }
                }
            }
            @if let Some(test) = &commit.test { (failover::report(test)) }
            @for error in &commit.errors { p.error { (sentence(error)) } }
            @if !commit.differences.is_empty() { div.reason { "Differences from the plan:" ul { @for line in &commit.differences { li { (line) } } } } }
            @for it in &commit.reverted_because { div.reason { (it.resource) " did not run. " @let (why, lines) = split_last_lines(&it.why); (why) (last_lines(&lines)) } }
            @for it in &commit.not_running {
                div.reason {
                    (it.why) " " a href=(url::resource(&it.resource)) { "More about " (it.resource) }
                    @if let Some(says) = reason(&it.resource).filter(|says| !it.why.contains(says)) { br; (quote(says)) }
                }
            }
        }
    };
    let buttons = html! {
        div.buttons {
            @if let Some(number) = commit.number.filter(|_| plan.undoable && !commit.reverted) {
                // Failures would keep the resource stopped after the undo.
                @let failed = commit.not_running.iter().find(|it| reason(&it.resource).is_some());
                @let undo = Action::undo(number, failed.map(|it| it.resource.as_str()));
                (context.button(&undo, &undo.title(), Weight::Normal))
            }
            @if commit.test.as_ref().is_some_and(|it| it.step.is_some()) { (failover::cancel_button(context)) }
            (link_button("/", "Go to the overview", Weight::Primary))
        }
    };
    View::new(context, Tab::Changes, &title, |fragments| {
        html! {
            (fragments.add("head", head))
            (fragments.add("actions", buttons))
            div.columns {
                section.sheet {
                    h2 { "Events" }
                    (fragments.add("events", timeline::events(context, events, Some(commit.at))))
                }
                @if !plan.changes.is_empty() {
                    section.sheet { h2 { "Configuration changes" } (plan::diff(&plan.changes)) }
                }
            }
        }
    })
}
