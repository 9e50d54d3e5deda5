//! The view of a plan: the configuration changes, the cluster's actions, and the expected result.

use maud::{Markup, html};
use plans::Proposal;
use plans::service_test::Order;

use super::action::{Action, Fields};
use super::build::group;
use super::layout::{self, Tab, View};
use super::time;
use super::widgets::{
    Context, Weight, checkbox, count, error_box, hidden_fields, link_button, numbered,
    readiness_table, resource_link, sentence, some_of, working,
};
use crate::auth::Role;
use crate::error::Error;
use crate::model::{Location, NotRunning, Op, Outcome, Plan, ResourceRole};

const LINES_MAX: usize = 200;
/// The form field that requests a plan despite a refusal.
pub const FORCE: &str = "force";
/// The form field that requests the automatic revert.
pub const REVERT: &str = "revert";

/// The button that submits a refused form again, with force.
pub fn force_button(error: &Error) -> Markup {
    html! { @if error.more.needs_force { button name=(FORCE) value="1" { "Preview it anyway…" } } }
}

/// An action that is refused unless an administrator forces it.
pub fn refused(context: Context<'_>, fields: &Fields, error: &Error) -> View {
    let may_force = context.role >= Role::Administer;
    View::new(context, Tab::Changes, error.kind.title(), |_| {
        html! {
            div.head { h1 { (sentence(error.kind.title())) } }
            section.sheet {
                form method="post" action="/plan" {
                    @for (name, value) in &fields.0 { input type="hidden" name=(name) value=(value); }
                    div.fields { (error_box(error)) }
                    div.buttons.commit {
                        (link_button("/", "Cancel", Weight::Normal))
                        @if may_force { (force_button(error)) }
                    }
                }
            }
        }
    })
}

/// `action` is `None` for an edit of the configuration. `error` is that of a failed commit.
pub fn view(
    context: Context<'_>,
    plan: &Plan,
    proposal: Option<&Proposal>,
    action: Option<&Action>,
    error: Option<&Error>,
    port: u16,
) -> View {
    let title = match (action, proposal.map(|it| &it.ops[..]), &plan.objects[..]) {
        (Some(action), ..) => action.title(),
        (_, Some([Op::Service { name, .. }]), _) if context.model.resource(name).is_none() => {
            format!("Add the service {name}")
        }
        (_, Some([Op::Service { name, .. }]), _) | (.., [name]) => format!("Change {name}"),
        _ => "Change the configuration".into(),
    };
    let test = proposal.and_then(|it| it.test.as_ref());
    let danger = action.and_then(|action| Some((action.danger()?, &action.subject)));
    // The warning of a dangerous action is shown once, directly above the form.
    let is_new = |warning: &&String| danger.as_ref().is_none_or(|(text, _)| text != *warning);
    let is_empty = plan.changes.is_empty() && plan.steps.is_empty() && danger.is_none();
    View::new(context, Tab::Changes, &title, |_| {
        html! {
            div.head {
                p.path { a href="/changes" { "Changes" } " / plan. Nothing has changed yet." }
                h1 { (sentence(&title)) }
            }
            div.columns {
                section.sheet {
                    @if !plan.changes.is_empty() { h2 { "Configuration changes" } (diff(&plan.changes)) }
                    h2.then[!plan.changes.is_empty()] { "Actions of the cluster" }
                    (steps(&plan.steps))
                    @if let Some(adoption) = proposal.and_then(|it| it.adoption.as_ref()) {
                        h2.then { "Readiness" } (readiness_table(context, &adoption.nodes))
                    }
                }
                section.sheet {
                    h2 { "Result" }
                    @if is_empty { p.outcome { "There is nothing to commit." } }
                    @else if let Some(Order::Begin(route)) = test {
                        p.outcome { (resource_link(&route.resource)) " is down during each move, and ends on " (route.origin) "." }
                        p { "At the first failure, or if you cancel the test, the cluster returns it there." }
                    }
                    @else if let Some(Order::Cancel(test)) = test {
                        p.outcome { (resource_link(&test.resource)) " returns to " (test.origin) "." }
                    }
                    @else { (outcome(&plan.in_the_end, &plan.not_running)) }
                    @if !plan.away_s.is_empty() {
                        p { "Expected downtime" @if test.is_some() { " for each move" } ": " (some_of(plan.away_s.iter().map(downtime))) "." }
                    }
                    @for warning in plan.warnings.iter().filter(is_new) { p.warning { (sentence(warning)) } }
                    @if let Some(text) = action.and_then(|it| group::left_behind(context.model, it, plan)) { p.warning { (sentence(&text)) } }
                    @if let Some((text, _)) = &danger { p.warning { (text) } }
                    @if danger.as_ref().is_some_and(|(_, node)| **node == context.model.status.seen_from) {
                        div.buttons { (layout::open_buttons(layout::other_nodes(context), port)) }
                    }
                    form method="post" action="/commit" {
                        input type="hidden" name="plan" value=(plan.id);
                        @if let Some(action) = action { (hidden_fields(action)) }
                        div.fields {
                            @if let Some((_, node)) = &danger {
                                label { "Type " (node) " to continue" input.mono name="sure" required autocomplete="off" autocapitalize="off" spellcheck="false"; }
                            }
                            @if proposal.is_some_and(|it| it.trial.is_some()) {
                                p { "If the service does not start, the cluster reverts the change." }
                            } @else if plan.undoable && action.is_none() {
                                (checkbox(REVERT, false, "Revert automatically if a service stops and this plan does not say so"))
                            }
                            @if let Some(error) = error { (error_box(error)) }
                        }
                        div.buttons.commit {
                            @if !is_empty { button.first { @if danger.is_some() { "Confirm" } @else { "Commit" } } }
                            (link_button("/", "Cancel", Weight::Normal)) (working())
                        }
                    }
                    @if !is_empty {
                        p.soft {
                            @if plan.undoable { "It can be undone." } @else { "It cannot be undone." }
                            @if !plan.commands.is_empty() { " The equivalent commands:" }
                        }
                        pre.commands { (plan.commands.join("\n")) }
                    }
                }
            }
        }
    })
}

fn downtime((id, seconds): (&String, &f64)) -> String {
    format!("{id} about {}", time::precise((seconds * 1000.0) as i64))
}

pub fn diff(lines: &[String]) -> Markup {
    html! {
        ul.diff {
            @for line in lines.iter().take(LINES_MAX) { li { span.new { (line) } } }
            @if lines.len() > LINES_MAX { li { "and " (lines.len() - LINES_MAX) " more" } }
        }
    }
}

pub fn steps(steps: &[String]) -> Markup {
    html! {
        @if steps.is_empty() { p { "No action is needed." } }
        @else { (numbered(steps.iter().take(LINES_MAX))) }
        @if steps.len() > LINES_MAX { p { "and " (count(steps.len() - LINES_MAX, "more action")) } }
    }
}

fn outcome(outcomes: &[Outcome], not_running: &[NotRunning]) -> Markup {
    let place = |it: &Location| match it.role {
        ResourceRole::Promoted => format!("{} (promoted)", it.node),
        _ => it.node.clone(),
    };
    let has_start = outcomes.iter().any(|it| !it.to.is_empty());
    html! {
        @if outcomes.is_empty() && not_running.is_empty() {
            p.outcome { "All resources stay where they are." }
        }
        @for it in outcomes.iter().take(LINES_MAX) {
            p.outcome {
                (resource_link(&it.resource))
                @if it.to.is_empty() { " is stopped." }
                @else { " runs on " (some_of(it.to.iter().map(place))) "." }
            }
        }
        @if outcomes.len() > LINES_MAX { p { "and " (outcomes.len() - LINES_MAX) " more" } }
        @for it in not_running.iter().take(LINES_MAX) {
            p.warning { (resource_link(&it.resource)) " does not run: " (it.why) }
        }
        @if has_start { p.soft { "The plan assumes that every action succeeds." } }
    }
}
