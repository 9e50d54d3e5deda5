//! The small parts that all views share.

use maud::{Markup, Render, html};
use status::last_test::{LastTest, TestResult};
use status::problems::Kind;

use super::action::Action;
use super::{time, url};
use crate::auth::Role;
use crate::error::Error;
use crate::model::{Model, NodeReadiness, Time};

/// What every view needs. It does not name the user, so that users with the same permissions can
/// share a rendering.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    pub model: &'a Model,
    pub role: Role,
    pub now: Time,
    /// Whether ACLs keep the user from operating what the view shows.
    pub is_denied: bool,
}

impl Context<'_> {
    /// Whether the cluster is down on this node. The model then has its last known state.
    pub fn is_down(&self) -> bool {
        self.model.problems.iter().any(|problem| problem.typed.0 == Kind::ClusterDown)
    }

    /// Why the user cannot make a change that needs `role`.
    pub fn refusal(&self, role: Role) -> Option<String> {
        if self.role < role {
            Some(format!("needs the role {role}"))
        } else if self.is_denied && role == Role::Operate {
            Some("your ACLs do not allow it".into())
        } else if self.is_down() {
            Some("needs a running cluster".into())
        } else if !self.model.status.live {
            Some("needs quorum".into())
        } else {
            None
        }
    }

    /// A button that leads to the plan for `action`.
    pub fn button(&self, action: &Action, label: &str, weight: Weight) -> Markup {
        self.button_with(action, label, weight, &html! {})
    }

    /// Like [`Context::button`], with more form fields.
    pub fn button_with(
        &self,
        action: &Action,
        label: &str,
        weight: Weight,
        fields: &Markup,
    ) -> Markup {
        if let Some(reason) = self.refusal(action.role()) {
            return disabled_button(label, &reason);
        }
        html! {
            form method="post" action="/plan" {
                (hidden_fields(action))
                button.first[weight == Weight::Primary] { (label) "…" }
                (fields) (working())
            }
        }
    }

    /// A link to the form that edits the configuration.
    pub fn edit_button(&self, href: &str, label: &str) -> Markup {
        self.weighted_edit_button(href, label, Weight::Normal)
    }

    pub fn weighted_edit_button(&self, href: &str, label: &str, weight: Weight) -> Markup {
        match self.refusal(Role::Administer) {
            Some(reason) => disabled_button(label, &reason),
            None => link_button(href, &format!("{label}…"), weight),
        }
    }

    pub fn clock(&self, at: Option<Time>) -> Markup {
        at.map_or_else(|| html! { "unknown" }, |at| time::clock(at, self.now))
    }

    pub fn elapsed(&self, since: Time) -> Markup {
        time::elapsed(since, self.now)
    }
}

#[derive(Clone, Copy, PartialEq)]
pub enum Weight {
    Primary,
    Normal,
}

fn disabled_button(label: &str, reason: &str) -> Markup {
    html! { button type="button" disabled { span { (label) "… " small { "(" (reason) ")" } } } }
}

pub fn link_button(href: &str, label: &str, weight: Weight) -> Markup {
    html! { a.button.first[weight == Weight::Primary] href=(href) { (label) } }
}

pub fn hidden_fields(action: &Action) -> Markup {
    html! { @for (name, value) in action.fields() { input type="hidden" name=(name) value=(value); } }
}

pub fn checkbox(name: &str, is_checked: bool, label: &str) -> Markup {
    html! { label.check { input type="checkbox" name=(name) value="1" checked[is_checked]; span { (label) } } }
}

/// The script shows this note while its form is being submitted.
pub fn working() -> Markup {
    html! { small.working hidden { "Working…" } }
}

/// The symbols of `assets/icons.svg`. Their shapes differ, so they can be distinguished without
/// colour.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Icon {
    Run,
    Promoted,
    Unpromoted,
    /// The resource may run on this node.
    May,
    /// The node's checks cannot say whether it is ready.
    Unchecked,
    Off,
    /// A start, promotion, join or leave is planned or in progress.
    Next,
    Failed,
    Unknown,
    /// An intentional restriction: standby, maintenance mode or an unmanaged resource.
    Hold,
    Warn,
    Fine,
}

impl Icon {
    pub fn name(self) -> &'static str {
        match self {
            Icon::Run => "run",
            Icon::Promoted => "promoted",
            Icon::Unpromoted => "unpromoted",
            Icon::May => "may",
            Icon::Unchecked => "unchecked",
            Icon::Off => "off",
            Icon::Next => "next",
            Icon::Failed => "failed",
            Icon::Unknown => "unknown",
            Icon::Hold => "hold",
            Icon::Warn => "warn",
            Icon::Fine => "fine",
        }
    }

    /// The class that colours a text with this icon.
    pub fn colour(self) -> Option<&'static str> {
        match self {
            Icon::Failed => Some("is-bad"),
            Icon::Warn | Icon::Hold => Some("is-warn"),
            _ => None,
        }
    }
}

impl Render for Icon {
    fn render(&self) -> Markup {
        html! { svg.i aria-hidden="true" { use href={ "#i-" (self.name()) } {} } }
    }
}

pub fn resource_link(id: &str) -> Markup {
    html! { a href=(url::resource(id)) { (id) } }
}

pub fn node_link(name: &str) -> Markup {
    html! { a href=(url::node(name)) { (name) } }
}

/// The output of an agent or a command. The last lines of a unit's log get a block of their own.
pub fn quote(text: &str) -> Markup {
    let (text, lines) = agents::exit_status::split_last_lines(text);
    html! { span.quote { (text) } (last_lines(&lines)) }
}

pub fn last_lines(lines: &[&str]) -> Markup {
    html! {
        @if !lines.is_empty() {
            span.lines { small { " Its last lines: " } @for line in lines { samp { (line) " " } } }
        }
    }
}

pub fn readiness_table(context: Context<'_>, nodes: &[NodeReadiness]) -> Markup {
    html! {
        table.rows.readiness { tbody {
            @for it in nodes {
                tr {
                    th scope="row" { (node_link(&it.node)) }
                    td {
                        (it.state.text())
                        @if let Some(reason) = &it.reason { ": " (reason) }
                        @if it.checked_at.is_some() { " " small.soft { (context.clock(it.checked_at)) } }
                    }
                }
            }
        } }
    }
}

/// The result and the age of a failover test.
pub fn last_test(context: Context<'_>, test: LastTest) -> Markup {
    let text = match test.result {
        TestResult::Passed => "tested",
        TestResult::Incomplete => "tested in part",
        TestResult::Failed => "test failed",
    };
    html! { span.is-warn[test.result == TestResult::Failed] { (text) " " (context.elapsed(test.at)) " ago" } }
}

/// Formats a sentence: words with hyphens are kept on one line, and text in backticks becomes code.
pub fn sentence(text: &str) -> Markup {
    let has_pairs = text.matches('`').count().is_multiple_of(2);
    let parts = text.split(|c| c == '`' && has_pairs).enumerate();
    html! {
        @for (index, part) in parts {
            @if index % 2 == 1 { code { (part) } } @else {
                @for (index, word) in part.split(' ').enumerate() {
                    @if index > 0 { " " }
                    @if word.contains('-') { span.name { (word) } } @else { (word) }
                }
            }
        }
    }
}

/// The first few items, separated by commas, and the number of the others.
pub fn some_of<T: Render>(items: impl IntoIterator<Item = T>) -> Markup {
    const SHOWN: usize = 8;
    let mut items = items.into_iter();
    html! {
        @for (index, item) in items.by_ref().take(SHOWN).enumerate() {
            @if index > 0 { ", " } (item)
        }
        @match items.count() { 0 => {}, more => { " and " (more) " more" } }
    }
}

/// "1 node", "2 nodes".
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

pub fn numbered<T: Render>(steps: impl IntoIterator<Item = T>) -> Markup {
    html! {
        ol.plan {
            @for (index, step) in steps.into_iter().enumerate() {
                li { span aria-hidden="true" { (index + 1) } span { (step) } }
            }
        }
    }
}

/// What failed, why, and what to do.
pub fn error_box(error: &Error) -> Markup {
    let places = error.more.errors.iter();
    let near: Vec<&String> =
        error.more.near.iter().chain(places.clone().flat_map(|place| &place.near)).collect();
    let value =
        |value: &Option<String>| html! { td.mono { (value.as_deref().unwrap_or("not set")) } };
    html! {
        div.error role="alert" {
            p { b { (error.kind.title()) "." } " " (sentence(&error.detail)) }
            @for place in places.filter(|place| place.detail != error.detail) {
                p { (sentence(&place.detail)) }
            }
            @if !near.is_empty() { p { "Similar names: " (some_of(near)) "." } }
            @if !error.more.conflicts.is_empty() {
                table.rows {
                    thead { tr { th { "Setting" } th { "Yours" } th { "In the cluster" } th { "Before" } } }
                    tbody {
                        @for conflict in &error.more.conflicts {
                            tr {
                                th scope="row" { (conflict.object) " " (conflict.name.as_deref().unwrap_or("")) }
                                @if conflict.name.is_some() {
                                    (value(&conflict.yours)) (value(&conflict.theirs)) (value(&conflict.was))
                                } @else { td colspan="3" { (conflict.text) } }
                            }
                        }
                    }
                }
            }
            p { (sentence(&error.help)) }
        }
    }
}
